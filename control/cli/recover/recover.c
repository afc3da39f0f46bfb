/*
 * `quorate recover`: all that one machine needs after a disaster. quorate-log restores into a work
 * folder, whose contents then replace the node's (place.c). It prints what would be lost before
 * the operator confirms, and nothing changes until then.
 */
#include "control/cli/command.h"
#include "control/cli/recover/exchange.h"
#include "control/cli/recover/place.h"
#include "control/cli/terminal/confirm.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/programs.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/access.h"
#include "control/shared/cluster/history.h"
#include "control/shared/cluster/query.h"
#include "control/shared/records/moment.h"

#include "consensus/base/assert.h"
#include "dataplane/config/hosts.h"
#include "dataplane/host/listener.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define PATIENCE_NS 1000000000u
#define WORDS_MAX 40

struct own_arguments {
	const char *directories[CTL_DIRECTORIES_MAX]; /* the backups */
	size_t directory_count;
	const char *archive;
	const char *key;
	const char *timeline;
	const char *cut;
	uint64_t at_ns; /* 0: the newest time */
	qr_nodes survivors;
	bool is_incomplete;
	bool is_trial;
	bool accepts_damage;
	bool is_control_log;
};

static const char doc[] =
	"Rebuild this machine's node from an archive, from backups, or from the survivors of a "
	"lost majority. Run the same command on each machine, and then start the services in any "
	"order. With --control-log, replace only the control log: stop all nodes, and start them "
	"once the command has run on all machines.\v"
	"The node and its control daemon must be stopped. Their old files are moved aside, and "
	"nothing is deleted. The command prints what would be lost before it asks. If it is "
	"interrupted, repeat it; with --survivors, on all survivors. Nodes that were recovered "
	"from different data lock each other out, and 'quorate status' says so.\n\n"
	"The command finds a bucket's credentials as the control daemon does.\n\n"
	"Examples:\n"
	"  quorate recover --archive URL --archive-key archive.key --at '2027-01-31 12:00'\n"
	"  quorate recover prod.backup --trial\n"
	"  quorate recover --survivors 1,2\n"
	"  quorate recover --control-log prod.backup";

struct recovery {
	const struct ctl_arguments *arguments;
	const struct own_arguments *choices;
	const struct ctl_target *target;
	const struct dp_node_config *node;
	struct ctl_place place;
	size_t word_count; /* of the next command line of quorate-log */
	char *words[WORDS_MAX + 1];
};

/* ---- quorate-log ---- */

static void add(struct recovery *recovery, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

static void add(struct recovery *recovery, const char *format, ...)
{
	va_list values;

	QR_ASSERT(recovery->word_count < WORDS_MAX);
	va_start(values, format);
	recovery->words[recovery->word_count++] = ctl_heap_vprint(format, values);
	va_end(values);
}

static void add_option(struct recovery *recovery, const char *name, const char *value)
{
	if (value != NULL)
		add(recovery, "--%s=%s", name, value);
}

static void add_flag(struct recovery *recovery, const char *name, bool is_set)
{
	if (is_set)
		add(recovery, "--%s", name);
}

static void begin_command(struct recovery *recovery, const char *verb)
{
	add(recovery, "quorate-log");
	add(recovery, "%s", verb);
}

static bool run_command(struct recovery *recovery)
{
	int status = -1;
	pid_t child;

	recovery->words[recovery->word_count] = NULL;
	(void)fflush(stdout);
	child = ctl_programs_fork(SIGKILL);
	if (child == 0)
		_exit((int)ctl_launch_program("storage", (const char *const *)recovery->words));
	if (child < 0 || waitpid(child, &status, 0) < 0)
		ctl_complain("quorate-log cannot be run: %s", strerrordesc_np(errno));
	while (recovery->word_count != 0)
		free(recovery->words[--recovery->word_count]);
	return status == 0;
}

/** The cluster's key encrypts what survivors exchange. Returns NULL if it has none. */
static const char *cluster_key(const struct recovery *recovery)
{
	const char *path = recovery->target->config->security_key;

	QR_ASSERT(path != NULL);
	return access(path, F_OK) == 0 ? path : NULL;
}

/** The caller adds the source. */
static void begin_restore(struct recovery *recovery, bool only_checks)
{
	const struct own_arguments *choices = recovery->choices;

	begin_command(recovery, "restore");
	add(recovery, "--node=%u", recovery->node->node);
	add_option(recovery, "cluster", recovery->target->config->cluster);
	add_option(recovery, "cut", choices->cut);
	add_flag(recovery, "incomplete", choices->is_incomplete);
	add_flag(recovery, "trial", choices->is_trial);
	add_flag(recovery, "check", only_checks);
}

static bool restore(struct recovery *recovery)
{
	const struct ctl_arguments *arguments = recovery->arguments;
	const struct own_arguments *choices = recovery->choices;
	const struct dp_config *config = recovery->target->config;
	char *credentials = ctl_target_bucket_credentials(config);
	qr_nodes known = 0;

	for (uint32_t i = 0; i < config->node_count; i++)
		known |= qr_nodes_of(config->nodes[i].node);
	begin_restore(recovery, arguments->dry_run);
	add_option(recovery, "known", ctl_units_nodes(known).text);
	add_option(recovery, "archive", choices->archive);
	add_option(recovery, "archive-key", choices->key);
	add_option(recovery, "timeline", choices->timeline);
	if (choices->at_ns != 0)
		add(recovery, "--at=%llu", (unsigned long long)choices->at_ns);
	add_option(recovery, "credentials", credentials);
	free(credentials);
	add(recovery, "--");
	for (size_t i = 0; i < arguments->own->directory_count; i++)
		add(recovery, "%s", arguments->own->directories[i]);
	if (!arguments->dry_run)
		add(recovery, "%s", recovery->place.fresh);
	return run_command(recovery);
}

/* ---- a lost majority ---- */

/** Ask the nodes for their status, except those in `skipped`, whose asks are done at once. */
static bool ask_nodes(const struct recovery *recovery, qr_nodes skipped, struct dp_ask *asks,
		      dp_take_fn take)
{
	const struct ctl_target *target = recovery->target;

	for (uint32_t i = 0; i < target->node_count; i++) {
		asks[i] = (struct dp_ask){target->nodes[i].ip,
					  target->nodes[i].port,
					  target->nodes[i].node,
					  WIRE_STATUS,
					  .first = WIRE_REPLICA_ROWS,
					  .done = qr_nodes_has(skipped, target->nodes[i].node)};
	}
	ctl_history_follow(target->config, recovery->node->node);
	ctl_access_init(target, 0);
	return ctl_query(target->cluster, asks, target->node_count, PATIENCE_NS, take) == QR_OK;
}

/** A node that answers is not lost, and its cluster may be serving. */
static bool are_others_silent(const struct recovery *recovery)
{
	const struct ctl_target *target = recovery->target;
	struct dp_ask asks[CTL_TARGET_NODES_MAX];

	if (!ask_nodes(recovery, recovery->choices->survivors, asks, NULL))
		return false;
	for (uint32_t i = 0; i < target->node_count; i++) {
		if (asks[i].done && !qr_nodes_has(recovery->choices->survivors, asks[i].node)) {
			ctl_complain(
				"node %u runs: name it among the survivors if it has its data, "
				"and stop it in either case",
				asks[i].node);
			return false;
		}
	}
	return true;
}

static bool back_up(struct recovery *recovery, const struct ctl_exchange *exchange, const char *own)
{
	char *path = ctl_exchange_path(exchange, exchange->own);

	begin_command(recovery, "backup");
	add_flag(recovery, "majority-lost", true);
	add_flag(recovery, "local-only", true); /* The cluster keeps its archive. */
	add_flag(recovery, "up-to-damage", recovery->choices->accepts_damage);
	add_option(recovery, "archive-key", cluster_key(recovery));
	add_option(recovery, "output", path);
	add(recovery, "--");
	add(recovery, "%s", own);
	free(path);
	return run_command(recovery);
}

/** The options without which the survivors would end differently; to free(). */
static char *print_shared_options(const struct recovery *recovery)
{
	const struct own_arguments *choices = recovery->choices;

	return ctl_heap_print("--survivors %s%s%s%s%s", ctl_units_nodes(choices->survivors).text,
			      choices->cut != NULL ? " --cut=" : "",
			      choices->cut != NULL ? choices->cut : "",
			      choices->is_incomplete ? " --incomplete" : "",
			      recovery->arguments->dry_run ? " --dry-run" : "");
}

/** Even a dry run restores, because only that shows what each log loses. */
static bool restore_survivors(struct recovery *recovery)
{
	char *own = ctl_place_find_own(&recovery->place, recovery->choices->survivors);
	char *options = print_shared_options(recovery);
	struct ctl_exchange exchange = {recovery->target->config, recovery->node->node,
					recovery->choices->survivors, recovery->place.work,
					.options = options};
	bool is_done;

	if (strcmp(own, recovery->place.data) != 0) {
		ctl_complain("node %u is recovered already. If all survivors are, interrupt this "
			     "command and start them. It now begins again from %s",
			     exchange.own, own);
	}
	is_done = ctl_exchange_open(&exchange) && back_up(recovery, &exchange, own) &&
		  ctl_exchange_run(&exchange);
	ctl_exchange_close(&exchange);
	if (is_done) {
		begin_restore(recovery, false);
		add_option(recovery, "archive-key", cluster_key(recovery));
		add_option(recovery, "members", ctl_units_nodes(exchange.survivors).text);
		add_option(recovery, "survivor", own);
		add(recovery, "--");
		for (qr_nodes left = exchange.survivors; left != 0;) {
			recovery->words[recovery->word_count++] =
				ctl_exchange_path(&exchange, qr_nodes_take(&left));
		}
		add(recovery, "%s", recovery->place.fresh);
		is_done = run_command(recovery);
	}
	free(options);
	free(own);
	return is_done;
}

/* ---- all of it ---- */

static bool is_survivor(const struct recovery *recovery)
{
	return qr_nodes_has(recovery->choices->survivors, recovery->node->node);
}

static bool must_ask(const struct recovery *recovery)
{
	return recovery->place.has_logs && !recovery->arguments->yes &&
	       !recovery->arguments->dry_run;
}

static bool may_begin(const struct recovery *recovery)
{
	const struct dp_config *config = recovery->target->config;
	const struct ctl_place *place = &recovery->place;

	for (qr_nodes left = recovery->choices->survivors; left != 0;) {
		qr_node node = qr_nodes_take(&left);

		if (dp_config_node(config, node) == NULL) {
			ctl_complain(
				"%s lacks [node %u]: copy that section from the node's own file",
				config->source, node);
			return false;
		}
	}
	if (config->security_mode != SEAL_MODE_OFF && cluster_key(recovery) == NULL) {
		ctl_complain("%s is missing: put your copy of the cluster's key file there",
			     config->security_key);
		return false;
	}
	if (is_survivor(recovery) && !place->has_logs) {
		ctl_complain("%s has no logs: mount its disk, or leave node %u out of --survivors. "
			     "If an earlier recovery has emptied it, see 'Undoing a recovery' "
			     "in " QUORATE_DOCDIR "/operations/recovery.md",
			     place->data, recovery->node->node);
		return false;
	}
	if (must_ask(recovery) && !ctl_confirm_can()) {
		ctl_complain("%s has logs: see with --dry-run what would be lost, and accept that "
			     "with --yes",
			     place->data);
		return false;
	}
	return !is_survivor(recovery) || are_others_silent(recovery);
}

/** Fill the work folder, as far as the run needs it, and print what would be lost. */
static bool prepare(struct recovery *recovery)
{
	bool has_source = recovery->choices->survivors == 0;
	bool is_dry = recovery->arguments->dry_run;

	if ((!is_dry || is_survivor(recovery)) && !ctl_place_begin(&recovery->place, has_source))
		return false;
	if (has_source || is_survivor(recovery)) {
		if (!(has_source ? restore(recovery) : restore_survivors(recovery)))
			return false;
		(void)printf(
			"Offsets and fencing epochs beyond the restored ends will be given out "
			"again: reset what other systems have stored of them.\n");
		return true;
	}
	(void)printf("Node %u is no survivor, so it starts empty: the records that only it has are "
		     "lost.\n",
		     recovery->node->node);
	return is_dry || ctl_place_declare_lost(&recovery->place);
}

static void print_next_steps(const struct recovery *recovery, const char *when)
{
	qr_node node = recovery->node->node;

	if (recovery->place.aside != NULL)
		(void)printf("The old files are in %s.\n", recovery->place.aside);
	(void)printf("Node %u is %s. Start it %s:\n"
		     "  systemctl start quorated@%u quorate-controld@%u\n",
		     node,
		     recovery->choices->survivors != 0 && !is_survivor(recovery) ? "empty"
										 : "recovered",
		     when, node, node);
	if (recovery->choices->survivors != 0) {
		(void)printf("Once three nodes run, add replicas again: quorate cluster rebalance "
			     "--replicas 3\n");
	}
}

static bool recover(struct recovery *recovery)
{
	struct ctl_place *place = &recovery->place;
	bool is_prepared;

	if (!may_begin(recovery))
		return false;
	is_prepared = prepare(recovery);
	if (is_prepared && !recovery->arguments->dry_run &&
	    (!must_ask(recovery) ||
	     ctl_confirm(NULL, "Accept these losses, and move the old files in %s aside? [y/N] ",
			 place->data))) {
		if (!ctl_place_replace(place))
			return false;
		print_next_steps(recovery,
				 is_survivor(recovery)
					 ? "once the command has finished on all survivors"
					 : "now or later");
		return true;
	}
	/* Only an unfinished restore of a source is worth keeping. */
	if (is_survivor(recovery) || (is_prepared && !recovery->arguments->dry_run))
		ctl_place_abandon(place);
	if (is_prepared && recovery->arguments->dry_run)
		(void)printf("Dry run: node %u is unchanged.\n", recovery->node->node);
	return is_prepared && recovery->arguments->dry_run;
}

/* ---- the control log alone ---- */

/** Sets the ask's context if its node follows a leader of the control log, or is that leader. */
static void take_control_row(struct dp_ask *ask, const struct dp_answer *answer)
{
	struct wire_rows rows = wire_rows_over(answer->status.rows);
	struct wire_replica_row row;

	ask->done = true;
	if (wire_next_replica_row(&rows, &row) && row.status.group == 0 && row.status.leader != 0)
		ask->context = ask;
}

/**
 * With `voters`, the control log begins again with those. Without, this node's replica is emptied
 * for its leader to fill.
 */
static bool run_control_tool(struct recovery *recovery, qr_nodes voters, bool only_checks)
{
	const struct dp_config *config = recovery->target->config;

	begin_command(recovery, "restore-control");
	add(recovery, "--node=%u", recovery->node->node);
	add(recovery, "--segment=%llu", (unsigned long long)config->segment_bytes);
	add(recovery, "--stride=%llu", (unsigned long long)config->stride_bytes);
	add_option(recovery, "cluster", config->cluster);
	add_option(recovery, "members", voters != 0 ? ctl_units_nodes(voters).text : NULL);
	add_option(recovery, "archive-key", recovery->choices->key);
	add_option(recovery, "output", only_checks ? NULL : recovery->place.aside);
	add_flag(recovery, "check", only_checks);
	add(recovery, "--");
	add(recovery, "%s", recovery->place.data);
	if (recovery->choices->directory_count != 0)
		add(recovery, "%s", recovery->choices->directories[0]);
	return run_command(recovery);
}

/** Print what the recovery would do. Returns false after printing why it is refused. */
static bool plan_control_log(struct recovery *recovery, qr_nodes *ret_voters)
{
	const struct ctl_target *target = recovery->target;
	struct dp_ask asks[CTL_TARGET_NODES_MAX];
	qr_node witness = 0;

	if (target->config->control_nodes == 0) {
		ctl_complain("%s has no [control] nodes, so there is no control log",
			     target->config->source);
		return false;
	}
	if (!ctl_place_has_identity(&recovery->place)) {
		ctl_complain("%s is empty: mount its disk, or recover the other nodes and then "
			     "start this one, which they fill",
			     recovery->place.data);
		return false;
	}
	if (!ask_nodes(recovery, qr_nodes_of(recovery->node->node), asks, take_control_row))
		return false;
	for (uint32_t i = 0; i < target->node_count; i++)
		witness = asks[i].context != NULL ? asks[i].node : witness;
	*ret_voters = witness == 0 ? target->config->control_nodes : 0;
	if (witness == 0) {
		(void)printf("The control log's voters will be those of [control] nodes: %s.\n",
			     ctl_units_nodes(*ret_voters).text);
		return run_control_tool(recovery, *ret_voters, true);
	}
	if (recovery->choices->directory_count != 0) {
		ctl_complain("the control log works on node %u: stop all nodes to replace it, or "
			     "name no backup to let this node copy it",
			     witness);
		return false;
	}
	(void)printf("The control log works on node %u, so it stays. This node abandons its own "
		     "replica, and copies that one.\n",
		     witness);
	return true;
}

static bool recover_control_log(struct recovery *recovery)
{
	qr_nodes voters;

	if (!plan_control_log(recovery, &voters))
		return false;
	if (recovery->arguments->dry_run) {
		(void)printf("Dry run: node %u is unchanged.\n", recovery->node->node);
		return true;
	}
	if (!recovery->arguments->yes && !ctl_confirm_can()) {
		ctl_complain("nothing was changed: accept this with --yes");
		return false;
	}
	if (!(recovery->arguments->yes || ctl_confirm(NULL, "Replace the control log? [y/N] ")) ||
	    !ctl_place_hand_over(&recovery->place) || !run_control_tool(recovery, voters, false))
		return false;
	print_next_steps(recovery,
			 voters != 0 ? "once the command has run on all machines" : "now");
	return true;
}

static const struct dp_node_config *choose_node(const struct dp_config *config, qr_node wanted)
{
	const struct dp_node_config *chosen = wanted != 0 ? dp_config_node(config, wanted) : NULL;
	uint32_t count = chosen != NULL;

	for (uint32_t i = 0; wanted == 0 && i < config->node_count; i++) {
		struct qr_ip ip = dp_hosts_address(&config->nodes[i], config->nodes[i].host_ip);

		if (!qr_ip_is_none(ip) && dp_listener_is_local(ip)) {
			chosen = &config->nodes[i];
			count++;
		}
	}
	if (count == 1)
		return chosen;
	if (wanted != 0) {
		ctl_complain("%s lacks [node %u]", config->source, wanted);
	} else {
		ctl_complain(
			"%s has %u nodes with this machine's addresses: correct the addresses, "
			"or choose a node with --node",
			config->source, count);
	}
	return NULL;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct ctl_target target;
	struct recovery recovery = {arguments, arguments->own, .target = &target};
	enum ctl_exit result = ctl_target_init(
		&target, &(struct ctl_target_choice){.config = arguments->options->target.config});

	if (result != CTL_EXIT_OK)
		return result;
	ctl_launch_pass_names(arguments->options);
	recovery.node = choose_node(target.config, arguments->node);
	result = CTL_EXIT_USAGE;
	if (recovery.node != NULL) {
		bool is_done = ctl_place_open(&recovery.place, recovery.node) &&
			       (arguments->own->is_control_log ? recover_control_log(&recovery)
							       : recover(&recovery));

		ctl_place_close(&recovery.place);
		result = is_done ? CTL_EXIT_OK : CTL_EXIT_FAILED;
	}
	ctl_target_fini(&target);
	return result;
}

/* ---- the command line ---- */

static void read_backup(void *field, char *text, struct argp_state *state)
{
	struct ctl_arguments *arguments = field;

	if (arguments->own->directory_count == DP_CONFIG_NODES_MAX - 1)
		ctl_usage_refuse(state, "more than %d backups", DP_CONFIG_NODES_MAX - 1);
	arguments->own->directories[arguments->own->directory_count++] = text;
}

static void read_survivors(void *field, char *text, struct argp_state *state)
{
	qr_node nodes[QR_NODE_MAX];
	qr_nodes *survivors = field;

	for (unsigned left = ctl_read_nodes(text, state, nodes); left != 0;)
		*survivors |= qr_nodes_of(nodes[--left]);
	if (qr_nodes_count(*survivors) > QR_VOTERS_MAX)
		ctl_usage_refuse(state, "at most %d nodes can be survivors", QR_VOTERS_MAX);
}

static void check(void *context, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = context;
	const struct own_arguments *choices = arguments->own;
	bool has_source = choices->archive != NULL || arguments->own->directory_count != 0;

	if (choices->is_control_log) {
		if (choices->directory_count > 1 || choices->archive != NULL ||
		    choices->survivors != 0 || choices->at_ns != 0 || choices->timeline != NULL ||
		    choices->cut != NULL || choices->is_trial || choices->is_incomplete ||
		    choices->accepts_damage) {
			ctl_usage_refuse(
				state,
				"--control-log takes at most one backup, and its --archive-key");
		}
		return;
	}
	if (has_source == (choices->survivors != 0)) {
		ctl_usage_refuse(
			state, "name one source: --archive, backups, --survivors or --control-log");
	}
	if (!has_source && (choices->is_trial || choices->at_ns != 0))
		ctl_usage_refuse(state, "--trial and --at do not go with --survivors");
	if (has_source && choices->accepts_damage)
		ctl_usage_refuse(state, "--up-to-damage needs --survivors");
}

static const struct ctl_usage_item items[] = {
	{NULL, 0, "BACKUP...", NULL, 0, read_backup},
	{"archive", 0, "URL", "restore this archive", CTL_AT_OWN(archive), NULL},
	{"archive-key", 0, "FILE", "the key of the archive, or of encrypted backups",
	 CTL_AT_OWN(key), NULL},
	{"at", 0, "TIME", "the archive's state at this time; default: the newest",
	 CTL_AT_OWN(at_ns), ctl_read_moment},
	{"timeline", 0, "ID", "this timeline of the archive, if several fit", CTL_AT_OWN(timeline),
	 NULL},
	{"incomplete", 0, NULL, "accept missing logs, and partitions that end early",
	 CTL_AT_OWN(is_incomplete), NULL},
	{"trial", 0, NULL, "make a copy that leaves its source and the bucket alone",
	 CTL_AT_OWN(is_trial), NULL},
	{"survivors", 0, "NODES", "the majority is lost: continue with the data of these nodes",
	 CTL_AT_OWN(survivors), read_survivors},
	{"up-to-damage", 0, NULL, "with --survivors: end a log before a damaged entry",
	 CTL_AT_OWN(accepts_damage), NULL},
	{"control-log", 0, NULL,
	 "replace only the control log, by that of BACKUP or by an empty one",
	 CTL_AT_OWN(is_control_log), NULL},
	{"cut", 0, "MODE", "whole, partial or none: what to do about torn transactions",
	 CTL_AT_OWN(cut), NULL},
	{"node", 0, "N", "the node to rebuild; default: the one with this machine's address",
	 CTL_AT(node), ctl_usage_node},
	{0},
};

const struct ctl_verb ctl_recover = {.doc = doc,
				     .items = {items, ctl_takes_dry_run, ctl_takes_yes},
				     .check = check,
				     .run = run,
				     .has_no_json = true,
				     CTL_OWNS()};
