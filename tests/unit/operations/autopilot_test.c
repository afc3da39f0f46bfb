/*
 * The autopilot with the real state and operations, on a small cluster (stage.h): single stories,
 * and then years of failures and growth. Every look checks the invariants. Nodes are bits.
 */
#include "tests/unit/operations/stage.h"

#include "consensus/base/prng.h"
#include "control/shared/base/json.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GIB (1ull << 30)
#define MINUTE 60000000000ull
#define DAY (MINUTE * 60 * 24)
#define DEAD_AFTER (15 * MINUTE)
#define LOGS 12

/* What the test knows, independently of the autopilot. */
static struct {
	qr_ns down_since[QR_NODE_MAX + 1];
	qr_ns controls_since;
	qr_node newest_node;
	qr_ns paused_until;
	qr_nodes left[STAGE_GROUPS]; /* voters that have left since the last change from outside */
	uint64_t newest;	     /* operation */
	unsigned begun[CTL_AUTOPILOT_ACTIONS];
} world;

/* ---- looking, and the invariants ---- */

static unsigned sound_copies(const struct stage_group *group)
{
	qr_nodes left = (group->now.voters | group->now.voters_outgoing) & stage.up & ~group->full;
	unsigned count = 0;

	while (left != 0)
		count += group->match[qr_nodes_take(&left)] == group->last;
	/* During a joint change, both the old and the new voter have one. */
	return count - (qr_configuration_is_joint(&group->now) &&
			count > qr_nodes_count(group->now.voters));
}

static unsigned hosted_by(qr_node node)
{
	unsigned count = 0;

	for (uint32_t i = 0; i < stage.group_count; i++)
		count += qr_nodes_has(qr_configuration_members(&stage.groups[i].now), node);
	return count;
}

static unsigned led_by(qr_node node)
{
	unsigned count = 0;

	for (uint32_t i = 0; i < stage.group_count; i++)
		count += stage.groups[i].leader == node;
	return count;
}

/* The nodes on the machine of the first of these nodes. */
static qr_nodes machine_of(qr_nodes nodes)
{
	qr_node first = nodes != 0 ? qr_nodes_take(&nodes) : 0;
	qr_nodes found = 0;

	for (qr_node node = 1; node <= world.newest_node; node++) {
		if (stage.machines[node].ipv4 == stage.machines[first].ipv4)
			found |= qr_nodes_of(node);
	}
	return found;
}

/* The logs after the first LOGS are those that a test loses with one machine. */
static qr_nodes missing_nodes(void)
{
	qr_nodes members = 0;

	for (uint32_t i = 0; i < LOGS; i++)
		members |= qr_configuration_members(&stage.groups[i].now);
	return members & ~stage.up;
}

static unsigned percent_of(qr_node node)
{
	return (unsigned)(100 * stage_used_bytes(node) / stage.machines[node].disk_bytes);
}

static bool runs_operation(void)
{
	for (uint32_t i = 0; i < ctl_state_operation_count(stage.state); i++) {
		if (ctl_state_operation(stage.state, i)->state == CTL_OPERATION_RUNNING)
			return true;
	}
	return false;
}

static void check_new_operation(void)
{
	const struct ctl_operation *operation;
	enum ctl_autopilot_action purpose;
	qr_nodes nodes;

	if (ctl_state_operation_count(stage.state) == 0)
		return;
	operation = ctl_state_operation(stage.state, 0);
	purpose = ctl_autopilot_purpose(operation);
	if (operation->id == world.newest || purpose == CTL_AUTOPILOT_NONE)
		return;
	world.newest = operation->id;
	world.begun[purpose]++;
	/* A node that was dead and is back may get its own partitions again. */
	if (purpose == CTL_AUTOPILOT_SHARE &&
	    ctl_json_read_nodes(json_object_get(operation->args, "nodes"), &nodes)) {
		for (uint32_t i = 0; i < stage.group_count; i++)
			world.left[i] &= ~(nodes & ctl_state_autopilot(stage.state)->resumed);
	}
	assert_true(strlen(ctl_json_word(operation->args, "text")) > 20);
	assert_int_equal(missing_nodes() & ~machine_of(missing_nodes()), 0);
	assert_true(stage.now >= world.paused_until);
	if (purpose == CTL_AUTOPILOT_REPAIR && !qr_nodes_has(stage.up, operation->node)) {
		assert_true(stage.now >= world.down_since[operation->node] + DEAD_AFTER);
		assert_true(stage.now >= world.controls_since + DEAD_AFTER);
		assert_true(stage.now >= world.paused_until + DEAD_AFTER - MINUTE);
	}
}

static void look(void)
{
	static struct stage_group before[4 * LOGS];
	uint32_t count = stage.group_count;

	assert_true(count <= 4 * LOGS);
	memcpy(before, stage.groups, count * sizeof(*before));
	stage_look();
	check_new_operation();
	for (uint32_t i = 0; i < count; i++) {
		const struct stage_group *group = &stage.groups[i];
		qr_nodes came = group->now.voters & ~before[i].now.voters;

		assert_true(sound_copies(group) >= qr_earlier(sound_copies(&before[i]),
							      qr_nodes_count(group->now.voters)));
		assert_true(qr_nodes_count(group->now.voters & stage.up) >=
			    qr_nodes_count(before[i].now.voters & stage.up));
		assert_int_equal(came & world.left[i], 0);
		world.left[i] |= before[i].now.voters & ~group->now.voters;
		while (came != 0)
			assert_true(percent_of(qr_nodes_take(&came)) <= CTL_DISK_FULL);
	}
}

/* Looks are a minute apart, unless an operation runs. */
static void pass(qr_ns duration)
{
	for (qr_ns until = stage.now + duration; stage.now < until;) {
		if (!runs_operation())
			stage.now += MINUTE - STAGE_LOOK;
		look();
	}
}

static unsigned actions(void)
{
	unsigned count = 0;

	for (unsigned action = 0; action < CTL_AUTOPILOT_ACTIONS; action++)
		count += world.begun[action];
	return count;
}

/* Until the autopilot has begun nothing for longer than any of its waits. */
static void settle(void)
{
	for (unsigned round = 0, before = UINT32_MAX; before != actions() || runs_operation();
	     round++) {
		assert_true(round < 10);
		before = actions();
		pass(DEAD_AFTER + 4 * MINUTE);
	}
}

static void expect_text(const char *part)
{
	const char *text = ctl_state_autopilot(stage.state)->text;

	if (strstr(text, part) == NULL)
		fail_msg("no '%s' in: %s", part, text);
}

/* ---- what happens to a cluster ---- */

static void disturb(void)
{
	memset(world.left, 0, sizeof(world.left));
}

static void stop(qr_node node)
{
	stage.up &= ~qr_nodes_of(node);
	world.down_since[node] = stage.now;
	disturb();
}

static void start(qr_node node)
{
	stage.up |= qr_nodes_of(node);
	stage.machines[node].started = stage.now;
	disturb();
}

static void join(qr_node node, uint64_t disk_gib)
{
	stage.nodes |= qr_nodes_of(node);
	world.newest_node = node;
	stage.machines[node] =
		(struct stage_node){.ipv4 = 0x0a000000u + node, .disk_bytes = disk_gib * GIB};
	start(node);
}

static void pause_for(qr_ns duration)
{
	(void)stage_ask("autopilot.set", "'pause_ms':%llu", (unsigned long long)duration / 1000000);
	world.paused_until = stage.now + duration;
}

static void take_over(void)
{
	stage_take_over();
	world.controls_since = stage.now;
}

/* Twelve partitions of 20 GiB begin on nodes 1 to 3, and the autopilot spreads them. */
static void begin(qr_node nodes)
{
	memset(&world, 0, sizeof(world));
	stage_begin(nodes);
	stage.group_count = 0;
	stage.quiet = true;
	for (qr_node node = 1; node <= nodes; node++)
		join(node, 500);
	for (unsigned i = 0; i < LOGS; i++)
		stage_make((char[]){(char)('a' + i), '\0'}, 0xe)->older_bytes = 20 * GIB;
	(void)stage_ask("autopilot.set", "'on':true");
	settle();
	expect_text("nothing to do");
	memset(world.begun, 0, sizeof(world.begun));
	disturb();
}

/* The state survives a snapshot. */
static void end(void)
{
	json_t *saved = ctl_state_save(stage.state);
	struct ctl_state *restored;
	json_t *again;

	assert_int_equal(ctl_json_number(saved, "v"), CTL_STATE_VERSION);
	assert_int_equal(ctl_state_restore(saved, &restored), QR_OK);
	again = ctl_state_save(restored);
	assert_true(json_equal(saved, again));
	ctl_state_destroy(restored);
	json_decref(saved);
	json_decref(again);
	stage_end();
}

static void await_operation(void)
{
	for (unsigned looks = 0; !runs_operation(); looks++) {
		assert_true(looks < 100);
		pass(1);
	}
}

/* ---- stories ---- */

static void a_dead_node_is_replaced_and_taken_back_once(void **state)
{
	(void)state;
	begin(4);
	for (unsigned time = 0; time < 2; time++) {
		assert_int_equal(hosted_by(4), 9);
		stop(4);
		pass(14 * MINUTE);
		expect_text("node 4 is missing");
		pass(4 * MINUTE);
		assert_int_equal(hosted_by(4), 0);
		start(4);
		pass(14 * MINUTE);
		assert_int_equal(ctl_state_draining(stage.state), 0x10);
		settle();
	}
	expect_text("failed again within a day");
	assert_int_equal(hosted_by(4), 0);
	(void)stage_ask("node.resume", "'node':4");
	settle();
	assert_int_equal(hosted_by(4), 9);
	end();
}

/* Node 4 is down for five minutes at a time, and up for so long in between. */
static void restart_often(qr_ns uptime)
{
	begin(4);
	stop(4);
	for (unsigned restart = 0; restart < 6; restart++) {
		pass(5 * MINUTE);
		start(4);
		pass(uptime);
		stage.up &= ~qr_nodes_of(4);
	}
}

static void a_node_in_a_crash_loop_is_replaced(void **state)
{
	(void)state;
	restart_often(STAGE_LOOK);
	assert_int_equal(hosted_by(4), 0);
	end();
}

static void separate_reboots_do_not_add_up(void **state)
{
	(void)state;
	restart_often(3 * MINUTE);
	assert_int_equal(world.begun[CTL_AUTOPILOT_REPAIR], 0);
	end();
}

static void a_node_that_returns_during_its_repair_keeps_the_rest(void **state)
{
	(void)state;
	begin(4);
	stop(4);
	await_operation();
	for (unsigned looks = 0; hosted_by(4) > 7 && looks < 1000; looks++)
		look();
	start(4);
	pass(10 * MINUTE);
	assert_in_range(hosted_by(4), 6, 7);
	settle();
	assert_int_equal(hosted_by(4), 9);
	assert_int_equal(ctl_state_draining(stage.state), 0);
	end();
}

static void without_room_a_dead_node_waits_for_a_new_one(void **state)
{
	(void)state;
	begin(3);
	stop(3);
	settle();
	expect_text("cannot be re-created");
	assert_int_equal(ctl_state_draining(stage.state), 0);
	join(4, 100);
	settle();
	assert_int_equal(hosted_by(4), 4);
	join(5, 500);
	settle();
	assert_int_equal(hosted_by(3), 0);
	end();
}

static void it_does_nothing_while_two_nodes_are_missing(void **state)
{
	(void)state;
	begin(7);
	stop(6);
	stop(7);
	join(8, 500);
	pass(60 * MINUTE);
	expect_text("nodes 6,7 are missing");
	start(6);
	pass(14 * MINUTE);
	assert_int_equal(actions(), 0);
	await_operation();
	stop(6);
	pass(MINUTE);
	assert_false(runs_operation());
	start(6);
	settle();
	assert_int_equal(hosted_by(7), 0);
	end();
}

static void a_lost_log_does_not_block_later_repairs(void **state)
{
	(void)state;
	begin(5);
	(void)stage_make("single", 0x20);
	stop(5);
	settle();
	assert_int_equal(hosted_by(5), 1);
	stop(4);
	settle();
	assert_int_equal(hosted_by(4), 0);
	expect_text("lost their majority with node 5");
	start(5);
	settle();
	assert_true(hosted_by(5) >= 9);
	end();
}

static void the_nodes_of_a_machine_are_one_failure(void **state)
{
	(void)state;
	begin(4);
	join(5, 400);
	join(6, 600);
	stage.machines[6].ipv4 = stage.machines[5].ipv4;
	settle();
	(void)stage_make("crowded", 0x70);
	stop(5);
	stop(6);
	pass(25 * MINUTE); /* the second repair does not rest after the first */
	assert_int_equal(hosted_by(5) + hosted_by(6), 2);
	stop(4);
	settle();
	assert_int_equal(hosted_by(4), 1);
	assert_int_equal(world.begun[CTL_AUTOPILOT_REPAIR], 3);
	end();
}

static void maintenance_and_a_new_controller_restart_the_wait(void **state)
{
	(void)state;
	begin(4);
	pause_for(60 * MINUTE);
	stop(4);
	pass(59 * MINUTE);
	expect_text("paused");
	pass(12 * MINUTE);
	take_over();
	pass(14 * MINUTE);
	assert_int_equal(actions(), 0);
	settle();
	assert_int_equal(hosted_by(4), 0);
	end();
}

static void an_operators_drain_is_maintenance(void **state)
{
	(void)state;
	begin(3);
	(void)stage_finish(stage_ask("node.drain", "'node':3"), 100);
	stop(3);
	join(4, 500);
	pass(60 * MINUTE);
	expect_text("node 3 is drained");
	assert_int_equal(actions(), 0);
	end();
}

static void a_pause_stops_its_operation_which_continues_afterwards(void **state)
{
	(void)state;
	begin(4);
	join(5, 500);
	await_operation();
	pause_for(30 * MINUTE);
	pass(29 * MINUTE);
	assert_true(hosted_by(5) < 2);
	settle();
	assert_int_equal(hosted_by(5), 7);
	end();
}

static void a_full_disk_is_relieved_and_gets_nothing_back(void **state)
{
	(void)state;
	begin(5);
	stage.machines[1].other_bytes = 500 * GIB - stage_used_bytes(1);
	for (uint32_t i = 0; i < stage.group_count; i++)
		stage.groups[i].full = stage.groups[i].now.voters & 0x2;
	settle();
	assert_true(percent_of(1) < CTL_DISK_TIGHT);
	assert_int_equal(world.begun[CTL_AUTOPILOT_RELIEVE], 1);
	stage.machines[1].other_bytes = 0;
	for (uint32_t i = 0; i < stage.group_count; i++)
		stage.groups[i].full = 0;
	settle();
	assert_int_equal(world.begun[CTL_AUTOPILOT_SHARE], 0);
	end();
}

static void no_replica_moves_while_another_voter_lags(void **state)
{
	(void)state;
	begin(3);
	for (uint32_t i = 0; i < stage.group_count; i++) {
		struct stage_group *group = &stage.groups[i];

		group->leader = 1;
		group->stalled = 0x8;
		group->match[1] = group->match[2] = group->last = 1000000;
	}
	join(4, 500);
	pass(10 * MINUTE);
	assert_int_equal(world.begun[CTL_AUTOPILOT_SHARE], 1);
	for (uint32_t i = 0; i < stage.group_count; i++) {
		assert_int_equal(stage.groups[i].now.voters & 0x6, 0x6);
		stage.groups[i].stalled = 0;
	}
	settle();
	assert_int_equal(hosted_by(4), 9);
	end();
}

static void transfer(const char *args)
{
	assert_int_equal(
		stage_finish(stage_ask("member.change", "'verb':'transfer',%s", args), 100)->state,
		CTL_OPERATION_DONE);
}

static void leaders_spread_after_a_restart_except_placed_ones(void **state)
{
	(void)state;
	begin(3);
	for (unsigned i = 0; i < 6; i++) {
		char args[32];

		(void)snprintf(args, sizeof(args), "'log':'%c','leader':3", 'a' + i);
		transfer(args);
	}
	stop(3);
	pass(2 * MINUTE);
	start(3);
	pass(5 * MINUTE);
	for (unsigned i = 0; i < 6; i++)
		assert_int_equal(stage.groups[i].leader, 3);
	assert_int_equal(led_by(1), 3);
	assert_int_equal(led_by(2), 3);
	transfer("'log':'a'");
	assert_int_equal(ctl_autopilot_leader(ctl_state_autopilot(stage.state), "a", 0), 0);
	assert_int_equal(ctl_autopilot_leader(ctl_state_autopilot(stage.state), "b", 0), 3);
	(void)stage_ask("log.delete", "'name':'b'");
	assert_int_equal(ctl_autopilot_leader(ctl_state_autopilot(stage.state), "b", 0), 0);
	end();
}

/* ---- years ---- */

static qr_node any_of(struct qr_prng *prng, qr_nodes nodes)
{
	for (uint64_t skip = qr_prng_below(prng, qr_nodes_count(nodes)); skip > 0; skip--)
		(void)qr_nodes_take(&nodes);
	return qr_nodes_take(&nodes);
}

static void add_machine(struct qr_prng *prng)
{
	assert_true(qr_nodes_count(stage.nodes) < CTL_TARGET_NODES_MAX);
	join(world.newest_node + 1, 300 + qr_prng_below(prng, 900));
}

static void check_settled(void)
{
	qr_nodes serving = stage.up & ~ctl_state_draining(stage.state);

	for (uint32_t i = 0; i < LOGS; i++) {
		const struct stage_group *group = &stage.groups[i];

		assert_int_equal(qr_nodes_count(group->now.voters), 3);
		assert_int_equal(group->now.learners, 0);
		for (qr_nodes others = serving & ~group->now.voters; others != 0;) {
			qr_node other = qr_nodes_take(&others);
			uint64_t after = 100 * (stage_used_bytes(other) + group->older_bytes) /
					 stage.machines[other].disk_bytes;

			/* A replica stays on a dead node or a tight disk only for want of room. */
			assert_true((group->now.voters & ~stage.up) == 0 ||
				    after >= CTL_DISK_FULL - 1);
			for (qr_nodes left = missing_nodes() == 0 ? group->now.voters : 0;
			     left != 0;) {
				assert_true(percent_of(qr_nodes_take(&left)) <= CTL_DISK_TIGHT ||
					    after >= CTL_DISK_ROOMY - 1);
			}
		}
	}
}

/* Retention makes the logs swell and shrink. That must not move a replica back. */
static void breathe(void)
{
	for (unsigned step = 0; step < 4; step++) {
		for (uint32_t i = 0; i < stage.group_count; i++) {
			uint64_t *bytes = &stage.groups[i].older_bytes;

			*bytes = step % 2 == 0 ? *bytes / 8 * 9 : *bytes / 9 * 8;
		}
		pass(5 * MINUTE);
	}
}

/* The machine takes a single replica with it. A later failure must be repaired all the same. */
static void lose_for_good(struct qr_prng *prng, qr_nodes nodes)
{
	qr_node next;

	(void)stage_make("single", qr_nodes_of(any_of(prng, nodes)));
	for (qr_nodes left = nodes; left != 0;) {
		stop(qr_nodes_take(&left));
		pass(qr_prng_below(prng, 20) * MINUTE);
	}
	take_over();
	settle();
	check_settled();
	while (missing_nodes() != 0 || qr_nodes_count(stage.up) < 5) {
		add_machine(prng);
		settle();
	}
	next = any_of(prng, stage.up);
	stop(next);
	settle();
	check_settled();
	start(next);
	settle();
	(void)stage_ask("log.delete", "'name':'single'");
	while (stage.group_count > LOGS)
		stage_pass();
	while (nodes != 0) {
		qr_node node = qr_nodes_take(&nodes);

		(void)stage_finish(stage_ask("node.drain", "'node':%u", node), 100);
		(void)stage_ask("node.remove", "'node':%u", node);
		stage.nodes &= ~qr_nodes_of(node);
	}
}

static void lose_two_nodes_of_a_machine(struct qr_prng *prng)
{
	qr_node first = world.newest_node + 1;

	join(first, 400);
	join(first + 1, 600);
	stage.machines[first + 1].ipv4 = stage.machines[first].ipv4;
	settle();
	lose_for_good(prng, machine_of(qr_nodes_of(first)));
}

static void happen(struct qr_prng *prng)
{
	qr_node node = any_of(prng, stage.up);
	qr_node other = any_of(prng, stage.up & ~qr_nodes_of(node));
	uint64_t kind = qr_prng_below(prng, 16);

	disturb();
	if (kind == 0 && qr_nodes_count(stage.nodes) < 12) {
		lose_for_good(prng, qr_nodes_of(node));
	} else if (kind == 15 && qr_nodes_count(stage.nodes) < 12) {
		lose_two_nodes_of_a_machine(prng);
	} else if (kind == 1 && qr_nodes_count(stage.up) < 8) {
		add_machine(prng);
		pass(qr_prng_below(prng, 5) * MINUTE);
		take_over();
	} else if (kind < 6) {
		if (kind == 2)
			pause_for(40 * MINUTE);
		stop(node);
		pass(qr_prng_below(prng, 25) * MINUTE);
		if (kind == 3)
			stop(other);
		pass(qr_prng_below(prng, 25) * MINUTE);
		start(other);
		start(node);
		pass(DEAD_AFTER);
	} else if (kind < 9) {
		stage.machines[node].other_bytes = 0;
		stage.machines[node].other_bytes =
			qr_prng_below(prng, 1 + stage.machines[node].disk_bytes -
						    qr_earlier(stage_used_bytes(node),
							       stage.machines[node].disk_bytes));
	} else if (kind < 14) {
		stage.groups[qr_prng_below(prng, LOGS)].older_bytes +=
			qr_prng_below(prng, 30 * GIB);
	} else {
		breathe();
	}
}

static void it_keeps_its_invariants_for_years(void **state)
{
	const char *wanted = getenv("QUORATE_TEST_SEEDS"); /* NOLINT(concurrency-mt-unsafe) */
	uint64_t seeds = wanted != NULL ? strtoull(wanted, NULL, 10) : 2;
	unsigned begun[CTL_AUTOPILOT_ACTIONS] = {0};

	(void)state;
	for (uint64_t seed = 1; seed <= seeds; seed++) {
		struct qr_prng prng;

		qr_prng_init(&prng, seed);
		begin(5);
		stage.trusts_state = true; /* until its snapshot is restored */
		while (stage.now < DAY * 365 * 3) {
			happen(&prng);
			settle();
			check_settled();
			stage.now += qr_prng_below(&prng, 30) * DAY;
		}
		for (unsigned action = 0; action < CTL_AUTOPILOT_ACTIONS; action++)
			begun[action] += world.begun[action];
		end();
	}
	print_message("# %u repairs, %u reliefs, %u shares, %u spreads of leaders\n",
		      begun[CTL_AUTOPILOT_REPAIR], begun[CTL_AUTOPILOT_RELIEVE],
		      begun[CTL_AUTOPILOT_SHARE], begun[CTL_AUTOPILOT_LEAD]);
	assert_true(begun[CTL_AUTOPILOT_REPAIR] > 0 && begun[CTL_AUTOPILOT_RELIEVE] > 0 &&
		    begun[CTL_AUTOPILOT_SHARE] > 0 && begun[CTL_AUTOPILOT_LEAD] > 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_dead_node_is_replaced_and_taken_back_once),
		cmocka_unit_test(a_node_that_returns_during_its_repair_keeps_the_rest),
		cmocka_unit_test(a_node_in_a_crash_loop_is_replaced),
		cmocka_unit_test(separate_reboots_do_not_add_up),
		cmocka_unit_test(without_room_a_dead_node_waits_for_a_new_one),
		cmocka_unit_test(it_does_nothing_while_two_nodes_are_missing),
		cmocka_unit_test(a_lost_log_does_not_block_later_repairs),
		cmocka_unit_test(the_nodes_of_a_machine_are_one_failure),
		cmocka_unit_test(maintenance_and_a_new_controller_restart_the_wait),
		cmocka_unit_test(an_operators_drain_is_maintenance),
		cmocka_unit_test(a_pause_stops_its_operation_which_continues_afterwards),
		cmocka_unit_test(a_full_disk_is_relieved_and_gets_nothing_back),
		cmocka_unit_test(no_replica_moves_while_another_voter_lags),
		cmocka_unit_test(leaders_spread_after_a_restart_except_placed_ones),
		cmocka_unit_test(it_keeps_its_invariants_for_years),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
