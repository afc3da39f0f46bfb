/*
 * Read-back, on the real state, diff and merge of rosters. An operator changes logs, nodes miss
 * changes, and the control log is lost or rewound.
 */
#include "control/daemon/reconciler/missing.h"

#include "consensus/base/prng.h"
#include "control/daemon/state/archive.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES 3
#define NAMES 3
#define STEPS 60
#define ROWS_MAX ((size_t)3 * STEPS)
#define SEEDS 60
#define FIRST CTL_STATE_GROUP_FIRST

struct node {
	struct store_roster roster;
	struct store_roster_log logs[ROWS_MAX];
	struct store_roster_range closed[ROWS_MAX];
	bool is_behind;
	uint64_t layout;
	uint64_t compared; /* by its daemon */
};

/* What the operator was told of a log. */
struct truth {
	qr_group first; /* 0: there is none */
	uint32_t partitions;
	uint64_t retention_bytes;
};

static struct world {
	struct ctl_state *state;
	int version;
	uint64_t now_ms;
	struct node nodes[NODES];
	struct truth truths[NAMES];
	qr_group next_group;
	struct ctl_cluster cluster;
	struct dp_config config;
	bool may_upgrade; /* as of the latest read-back */
} world;

static const char *const names[NAMES] = {"a", "b", "c"};

static int set_up(void **context)
{
	(void)context;
	world = (struct world){.state = ctl_state_create(), .version = 8, .next_group = FIRST};
	for (struct node *node = world.nodes; node < world.nodes + NODES; node++)
		node->roster = (struct store_roster){.logs = node->logs, .closed = node->closed};
	return 0;
}

static int tear_down(void **context)
{
	(void)context;
	ctl_state_destroy(world.state);
	return 0;
}

/* Takes the arguments. */
static bool submit(const char *type, json_t *args)
{
	json_t *record =
		json_pack("{s:i, s:s, s:o, s:s, s:I, s:o}", "v", world.version, "type", type, "id",
			  json_sprintf("%llu", (unsigned long long)world.now_ms), "by", "", "at_ms",
			  (json_int_t)world.now_ms + 1000, "args", args);
	char *text = ctl_json_text(record, JSON_COMPACT);
	struct ctl_outcome outcome;

	world.now_ms++;
	ctl_state_apply(world.state, ctl_state_next(world.state), text, strlen(text), &outcome);
	free(text);
	json_decref(record);
	assert_null(ctl_state_broken(world.state));
	return outcome.accepted;
}

static void command(const char *type, const char *args)
{
	char *text = ctl_heap_print("%s", args);

	for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;)
		*quote = '"';
	assert_true(submit(type, json_loads(text, 0, NULL)));
	free(text);
}

static void replace_state(const json_t *saved)
{
	ctl_state_destroy(world.state);
	for (struct node *node = world.nodes; node < world.nodes + NODES; node++)
		node->compared = 0;
	if (saved != NULL) {
		assert_int_equal(ctl_state_restore(saved, &world.state), QR_OK);
	} else {
		world.state = ctl_state_create();
	}
}

/* ---- a daemon and its node ---- */

static struct ctl_listing list(const struct node *node)
{
	struct ctl_listing listing = {.count = node->roster.log_count,
				      .logs = ctl_heap_take(ROWS_MAX, sizeof(struct dp_log_view))};

	for (uint32_t i = 0; i < listing.count; i++)
		listing.logs[i].log = node->logs[i];
	return listing;
}

static struct ctl_missing find(const struct node *node)
{
	struct ctl_listing listing = list(node);
	const struct ctl_node_layout layout = {&listing,
					       &world.cluster,
					       {node->closed, node->roster.closed_count},
					       node->roster.timeline,
					       world.version,
					       !node->is_behind,
					       node->layout,
					       node->compared,
					       &world.config};
	struct ctl_missing missing = ctl_missing_find(world.state, &layout);

	free(listing.logs);
	return missing;
}

/* Returns the number of records. Each comes twice, as from two daemons. */
static size_t read_back(struct node *node)
{
	size_t total = 0;

	for (size_t count = 1; count != 0; total += count) {
		struct ctl_missing missing = find(node);

		count = json_array_size(missing.records);
		for (size_t i = 0; i < 2 * count; i++) {
			const json_t *record = json_array_get(missing.records, i % count);

			assert_true(submit(json_string_value(json_array_get(record, 0)),
					   json_incref(json_array_get(record, 1))) ||
				    i >= count);
		}
		world.may_upgrade = missing.may_upgrade;
		json_decref(missing.records);
		assert_in_range(total, 0, 100);
	}
	if (node->compared == 0)
		node->compared = ctl_state_next(world.state);
	return total;
}

/* As a node takes `log open`. */
static void open_log(struct node *node, const struct store_roster_log *offered)
{
	struct store_roster_log *known = store_roster_log_of(&node->roster, offered->group);

	assert_true(world.version == 8 || offered->revision == 0);
	if (known != NULL) {
		assert_string_equal(known->name, offered->name);
		assert_true(offered->revision >= known->revision);
		if (known->revision == 0)
			known->settings = offered->settings;
		store_roster_take_newer(known, offered);
		return;
	}
	for (uint32_t i = 0; i < node->roster.log_count; i++) {
		if (strcmp(node->logs[i].name, offered->name) == 0 &&
		    node->logs[i].partition == offered->partition)
			return;
	}
	if (!store_roster_is_closed(&node->roster, offered->group))
		store_roster_add(&node->roster, offered);
}

static void apply_diff(struct node *node)
{
	struct ctl_listing listing = list(node);
	struct store_roster_range range;
	struct ctl_diff diff;

	ctl_diff_find(world.state, NULL, &listing, &diff);
	for (uint32_t i = 0; i < diff.close_count; i++)
		store_roster_close(&node->roster, diff.close[i]);
	for (uint32_t i = 0; i < diff.open_count; i++)
		open_log(node, &diff.open[i]);
	for (uint32_t i = 0; ctl_state_deleted(world.state, i, &range.first, &range.last); i++)
		(void)store_roster_close_range(&node->roster, range);
	node->layout = ctl_diff_layout_version(node->layout, diff.next);
	ctl_diff_fini(&diff);
	free(listing.logs);
}

static void reconcile(struct node *node)
{
	(void)read_back(node);
	if (world.may_upgrade)
		command("cluster.upgrade", "{}");
	apply_diff(node);
}

static void fetch_layouts(struct node *node)
{
	for (const struct node *peer = world.nodes; peer < world.nodes + NODES; peer++) {
		if (peer != node)
			assert_true(store_roster_merge(&node->roster, &peer->roster));
	}
	node->is_behind = false;
}

/* ---- the operator ---- */

static void change_log(struct qr_prng *prng, struct node *node)
{
	uint64_t which = qr_prng_below(prng, NAMES);
	struct truth *truth = &world.truths[which];
	json_t *args = json_pack("{s:s}", "name", names[which]);
	uint64_t choice = qr_prng_below(prng, 4);
	const char *type = truth->first == 0 ? "log.create" : "log.alter";

	fetch_layouts(node);
	reconcile(node);
	if (truth->first != 0 && choice == 0) {
		type = "log.delete";
		*truth = (struct truth){0};
	} else if (truth->first == 0 || choice == 1) {
		world.next_group += 10;
		type = truth->first != 0 ? "log.grow" : type;
		truth->first = truth->first != 0 ? truth->first : world.next_group;
		(void)json_object_update_new(
			args, json_pack("{s:i, s:i, s:[[i]]}", "group", (int)world.next_group,
					"partitions", (int)++truth->partitions, "placement", 1));
	}
	if (truth->first != 0 && choice > 1) {
		truth->retention_bytes = qr_prng_below(prng, 5) * 1000;
		ctl_json_set(args, "retention_bytes", ctl_json_whole(truth->retention_bytes));
	}
	assert_true(submit(type, args));
	for (struct node *other = world.nodes; other < world.nodes + NODES; other++) {
		other->is_behind = other != node && world.version == 8;
		if (!other->is_behind)
			apply_diff(other);
	}
}

static void assert_truth(const struct node *node)
{
	uint32_t rows = 0;

	for (unsigned n = 0; n < NAMES; n++) {
		const struct ctl_state_log *log = ctl_state_find_log(world.state, names[n]);
		const struct truth *truth = &world.truths[n];

		assert_int_equal(log != NULL ? log->partitions[0].group : 0, truth->first);
		assert_int_equal(log != NULL ? log->partition_count : 0, truth->partitions);
		for (uint32_t p = 0; log != NULL && p < truth->partitions; p++, rows++) {
			const struct store_roster_log wanted = ctl_diff_row(log, p);
			const struct store_roster_log *row =
				store_roster_log_of(&node->roster, wanted.group);

			assert_non_null(row);
			assert_true(dp_lines_is_same_log(row, &wanted));
			assert_int_equal(row->settings.retention_bytes, truth->retention_bytes);
			assert_int_equal(row->revision != 0, world.version == 8);
		}
	}
	assert_int_equal(node->roster.log_count, rows);
}

static void calm_down(void)
{
	for (unsigned i = 0; i < 2 * NODES; i++) {
		fetch_layouts(&world.nodes[i % NODES]);
		reconcile(&world.nodes[i % NODES]);
	}
	for (unsigned i = 0; i < NODES; i++) {
		assert_int_equal(read_back(&world.nodes[i]), 0);
		assert_truth(&world.nodes[i]);
	}
}

/* Release 0.5.0 must read the state, and whatever is read back after its loss. */
static void run_unconfirmed(struct qr_prng *prng, json_t *backups)
{
	world.version = 7;
	for (unsigned step = 0; step < STEPS / 6; step++) {
		json_t *saved;
		char *text;

		change_log(prng, &world.nodes[qr_prng_below(prng, NODES)]);
		if (qr_prng_below(prng, 4) == 0)
			replace_state(NULL);
		calm_down();
		saved = ctl_state_save(world.state);
		text = ctl_json_text(saved, JSON_COMPACT);
		assert_in_range(ctl_json_number(saved, "v"), 1, 7);
		assert_null(strstr(text, "revision"));
		assert_null(strstr(text, "timeline"));
		free(text);
		ctl_json_append(backups, saved);
	}
}

static void run_confirmed(struct qr_prng *prng, json_t *backups)
{
	world.version = 8;
	calm_down();
	for (unsigned step = 0; step < STEPS; step++) {
		struct node *node = &world.nodes[qr_prng_below(prng, NODES)];
		uint64_t choice = qr_prng_below(prng, 10);

		if (choice < 4) {
			change_log(prng, node);
			assert_truth(node);
		} else if (choice < 7) { /* even a node that is behind */
			reconcile(node);
		} else if (choice == 7) {
			ctl_json_append(backups, ctl_state_save(world.state));
		} else { /* beyond the last backup, the control log is empty */
			replace_state(json_array_get(
				backups, qr_prng_below(prng, json_array_size(backups) + 2)));
		}
	}
	calm_down();
}

static void losing_or_rewinding_the_control_log_changes_no_log(void **context)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		json_t *backups = json_array();
		struct qr_prng prng;

		(void)tear_down(context);
		(void)set_up(context);
		qr_prng_init(&prng, seed);
		run_unconfirmed(&prng, backups);
		run_confirmed(&prng, backups);
		json_decref(backups);
	}
}

/* ---- single cases ---- */

static struct store_roster_log *add_row(qr_group group, const char *name)
{
	struct store_roster_log row = {.group = group, .hosts = 2, .founders = 2};

	row.settings = qr_settings_unset(row.settings, group);
	memcpy(row.name, name, strlen(name) + 1);
	store_roster_add(&world.nodes[0].roster, &row);
	return store_roster_log_of(&world.nodes[0].roster, group);
}

/* A cluster that was restored from a backup of 0.5.0 is confirmed, and has no revisions. */
static void a_tie_keeps_what_either_side_keeps(void **context)
{
	struct store_roster_log *row = add_row(FIRST, "a");

	(void)context;
	world.version = 7;
	command("log.create",
		"{'name':'a','placement':[[1]],'retention_bytes':300,"
		"'local_bytes':900,'tombstone_age_ms':5,'compaction':'with-retention'}");
	row->settings = (struct qr_log_settings){
		.retention_bytes = 1000, .retention_age_ms = 7, .local_bytes = 100};
	world.version = 8;
	reconcile(world.nodes);
	assert_int_equal(row->revision, 1);
	assert_memory_equal(
		&row->settings,
		&((struct qr_log_settings){.retention_bytes = 1000, .local_bytes = 900}),
		sizeof(row->settings));

	command("log.alter", "{'name':'a','compaction':'on'}");
	row->revision = ctl_state_find_log(world.state, "a")->revision;
	reconcile(world.nodes);
	assert_int_equal(row->settings.compaction, QR_COMPACTION_OFF);
	assert_int_equal(row->settings.retention_bytes, 0);
}

static void before_revisions_only_a_later_command_keeps_less(void **context)
{
	struct node *node = world.nodes;
	json_t *older;

	(void)context;
	world.version = 7;
	command("log.create", "{'name':'a','placement':[[1]],'retention_bytes':300}");
	command("log.alter", "{'name':'a','retention_bytes':200}");
	older = ctl_state_save(world.state);
	command("log.alter", "{'name':'a','retention_bytes':900}");
	reconcile(node);
	replace_state(older);
	json_decref(older);
	for (unsigned i = 0; i < 5; i++) /* The state overtakes the node's layout. */
		command("balance", "{'on':true}");
	reconcile(node);
	assert_int_equal(node->logs[0].settings.retention_bytes, 900);
	command("log.alter", "{'name':'a','retention_bytes':100}");
	reconcile(node);
	assert_int_equal(node->logs[0].settings.retention_bytes, 100);
}

static void a_node_without_a_version_keeps_less_only_with_proof(void **context)
{
	struct ctl_replica voter = {.node = 2, .group.group = FIRST, .tells_settings = true};
	struct node *node = world.nodes;

	(void)context;
	world.version = 7;
	world.cluster.replicas = &voter;
	world.cluster.replica_count = 1;
	command("log.create", "{'name':'a','placement':[[1,2]],'retention_bytes':300}");
	command("log.alter", "{'name':'a','retention_bytes':200}");
	/* The nodes have the settings of a later command, which the control log has lost. */
	add_row(FIRST, "a")->settings.retention_bytes = 900;
	node->logs[0].hosts = node->logs[0].founders = qr_nodes_of(1) | qr_nodes_of(2);
	voter.settings_sum = qr_settings_sum(&node->logs[0].settings);
	reconcile(node);
	assert_int_equal(node->logs[0].settings.retention_bytes, 900);

	/* The daemon misses a command, but the other voter has got it. */
	command("log.alter", "{'name':'a','retention_bytes':100}");
	node->compared = 0;
	voter.settings_sum = qr_settings_sum(&ctl_state_find_log(world.state, "a")->settings);
	reconcile(node);
	assert_int_equal(node->logs[0].settings.retention_bytes, 100);
}

static void only_a_changed_log_of_the_file_is_read_back(void **context)
{
	(void)add_row(1, "plain");
	add_row(2, "changed")->settings.retention_age_ms = 7;
	for (world.version = 7; world.version <= 8; world.version++) {
		replace_state(NULL);
		assert_int_equal(read_back(world.nodes), 2);
		assert_null(ctl_state_find_log(world.state, "plain"));
		assert_memory_equal(&ctl_state_find_log(world.state, "changed")->settings,
				    &world.nodes[0].logs[1].settings,
				    sizeof(struct qr_log_settings));
	}
	(void)context;
}

static void a_moved_log_of_the_file_is_read_back_whole(void **context)
{
	const struct ctl_state_log *log;

	(void)context;
	world.config.log_count = 2;
	world.config.logs[0] = (struct dp_log_config){
		.name = "moved", .first_group = 1, .partitions = 2, .replicas = 2};
	world.config.logs[1] = (struct dp_log_config){
		.name = "standby", .first_group = 3, .partitions = 1, .replicas = 2, .standby = 4};
	(void)add_row(1, "moved");
	add_row(2, "moved")->partition = 1;
	world.nodes[0].logs[1].hosts = 6;
	add_row(3, "standby")->hosts = 6;
	assert_int_equal(read_back(world.nodes), 1);
	assert_null(ctl_state_find_log(world.state, "standby"));
	log = ctl_state_find_log(world.state, "moved");
	assert_int_equal(log->partition_count, 2);
	assert_int_equal(log->partitions[1].hosts, 6);
}

static void many_logs_take_few_searches(void **context)
{
	enum { LOGS = 16384 };
	struct ctl_listing listing = {.count = LOGS,
				      .logs = ctl_heap_take(LOGS, sizeof(struct dp_log_view))};
	struct ctl_missing missing;

	(void)context;
	for (uint32_t i = 0; i < LOGS; i++) {
		struct store_roster_log *row = &listing.logs[i].log;

		*row = (struct store_roster_log){.group = FIRST + i, .hosts = 2, .founders = 2};
		(void)snprintf(row->name, sizeof(row->name), "log%u", i);
	}
	missing = ctl_missing_find(
		world.state, &(struct ctl_node_layout){&listing, &world.cluster, .version = 8});
	assert_in_range(json_array_size(missing.records), LOGS / 8, LOGS / 4);
	json_decref(missing.records);
	free(listing.logs);
}

static void a_late_deletion_spares_a_namesake(void **context)
{
	struct ctl_missing missing;

	(void)context;
	command("log.create", "{'name':'a','placement':[[1]]}");
	store_roster_close(&world.nodes[0].roster, FIRST);
	(void)add_row(FIRST + 9, "a");
	missing = find(world.nodes);
	assert_int_equal(read_back(world.nodes), 2);
	assert_false(submit("log.delete",
			    json_incref(json_array_get(json_array_get(missing.records, 0), 1))));
	assert_int_equal(ctl_state_find_log(world.state, "a")->partitions[0].group, FIRST + 9);
	json_decref(missing.records);
}

static void one_closed_partition_deletes_no_log(void **context)
{
	(void)context;
	command("log.create", "{'name':'a','placement':[[1],[1]]}");
	store_roster_close(&world.nodes[0].roster, FIRST);
	assert_int_equal(read_back(world.nodes), 0);
	store_roster_close(&world.nodes[0].roster, FIRST + 1);
	assert_int_equal(read_back(world.nodes), 1);
}

static void a_restore_that_has_ended_since_does_not_delete_its_log(void **context)
{
	(void)context;
	command("log.restore", "{'log':'a','partitions':1,'nodes':[1]}");
	(void)add_row(FIRST, "a");
	assert_int_equal(read_back(world.nodes), 1);
	assert_int_equal(ctl_state_operation(world.state, 0)->state, CTL_OPERATION_DONE);
	assert_false(ctl_state_is_deleted(world.state, FIRST));
}

static void a_timeline_is_held_until_a_command_ends_it(void **context)
{
	struct ctl_missing missing;
	json_t *saved;

	(void)context;
	command("archive.enable",
		"{'url':'u','cluster':'c','key':'k','timeline':'0000000000000005'}");
	world.nodes[0].roster.timeline = 6;
	world.nodes[0].is_behind = true;
	missing = find(world.nodes);
	assert_true(missing.lacks_timeline && json_array_size(missing.records) == 0);
	json_decref(missing.records);
	world.nodes[0].is_behind = false;
	assert_int_equal(read_back(world.nodes), 1);
	saved = ctl_state_save(world.state);
	replace_state(saved);
	json_decref(saved);
	assert_null(ctl_state_archive(world.state));
	assert_int_equal(ctl_state_held_timeline(world.state), 6);
	assert_true(ctl_state_knows_timeline(world.state, 5));
	command("archive.disable", "{}");
	assert_int_equal(read_back(world.nodes), 0);
	assert_int_equal(ctl_state_held_timeline(world.state), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(losing_or_rewinding_the_control_log_changes_no_log),
		TEST(a_tie_keeps_what_either_side_keeps),
		TEST(before_revisions_only_a_later_command_keeps_less),
		TEST(a_node_without_a_version_keeps_less_only_with_proof),
		TEST(only_a_changed_log_of_the_file_is_read_back),
		TEST(a_moved_log_of_the_file_is_read_back_whole),
		TEST(many_logs_take_few_searches),
		TEST(a_late_deletion_spares_a_namesake),
		TEST(one_closed_partition_deletes_no_log),
		TEST(a_restore_that_has_ended_since_does_not_delete_its_log),
		TEST(a_timeline_is_held_until_a_command_ends_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
