/* Changes of members and transfers, with fake nodes: 1 leads, 2 hosts the log, 3 does not answer.
 */
#include "control/cli/cluster/member.h"
#include "control/shared/base/clock.h"

#include "tests/unit/control/fake_node.h"
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MILLISECOND 1000000ull
#define PATIENCE (60000 * MILLISECOND)
#define IN_VAIN (1500 * MILLISECOND) /* long enough for answers, also of a busy machine */
#define ONE 0x2			     /* sets of nodes */
#define TWO 0x4
#define THREE 0x8
#define FOUR 0x10

static struct fake_node leader;
static struct fake_node other;
static struct ctl_cluster *cluster;
static int terminal = -1; /* what stderr is then */
static struct ctl_options options;
static struct ctl_arguments arguments;
static struct own_arguments own;
static char said[8192];	 /* on both streams by the last command */
static char shown[8192]; /* on the terminal by run_at_terminal; `said` is stdout alone then */

static void add_node(const struct fake_node *fake, qr_node node)
{
	cluster->members[cluster->member_count++].endpoint = (struct wire_endpoint){
		.node = node, .cores = 1, .port = fake->port, .ip = qr_ip_of_v4(INADDR_LOOPBACK)};
}

static int set_up(void **state)
{
	static struct fake_node gone;

	(void)state;
	fake_node_prepare(&leader, 0);
	fake_node_prepare(&other, 0);
	fake_node_start(&gone, 0); /* last, so that neither of the others gets its port */
	fake_node_stop(&gone);
	leader.members.match = 100;
	other.node = 2;
	other.members.leader = &leader.members.own_leader;
	other.members.state.configuration = (struct qr_configuration){.learners = TWO};
	cluster = ctl_cluster_create();
	strcpy(cluster->name, "demo");
	add_node(&leader, 1);
	add_node(&other, 2);
	add_node(&gone, 3);
	cluster->partitions = calloc(1, sizeof(*cluster->partitions));
	cluster->partitions[0] = (struct wire_partition){
		.group = 1, .replicas = ONE | TWO | THREE, .name = "events"};
	cluster->partition_count = 1;
	options = (struct ctl_options){.timeout = PATIENCE};
	own = (struct own_arguments){.change.kept_up_ms = 600};
	arguments = (struct ctl_arguments){
		.options = &options,
		.log = {"events", CTL_CHANGE_ALL},
		.own = &own,
		.yes = true,
	};
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	ctl_cluster_destroy(cluster);
	return 0;
}

static enum ctl_exit run(enum ctl_exit (*verb)(const struct ctl_arguments *arguments,
					       struct ctl_cluster *cluster))
{
	FILE *file = tmpfile();
	int kept[2] = {dup(STDOUT_FILENO), dup(STDERR_FILENO)};
	enum ctl_exit result;
	size_t size_bytes;

	assert_non_null(file);
	(void)fflush(stdout);
	assert_true(dup2(fileno(file), STDOUT_FILENO) >= 0);
	assert_true(dup2(terminal >= 0 ? terminal : fileno(file), STDERR_FILENO) >= 0);
	fake_node_run(&leader);
	fake_node_run(&other);
	result = verb(&arguments, cluster);
	fake_node_stop(&leader);
	fake_node_stop(&other);
	(void)fflush(stdout);
	assert_true(dup2(kept[0], STDOUT_FILENO) >= 0);
	assert_true(dup2(kept[1], STDERR_FILENO) >= 0);
	(void)close(kept[0]);
	(void)close(kept[1]);
	rewind(file);
	size_bytes = fread(said, 1, sizeof(said) - 1, file);
	said[size_bytes] = '\0';
	(void)fclose(file);
	return result;
}

/* Who sits there says no. */
static enum ctl_exit run_at_terminal(enum ctl_exit (*verb)(const struct ctl_arguments *,
							   struct ctl_cluster *))
{
	int person = posix_openpt(O_RDWR | O_NOCTTY);
	int kept = dup(STDIN_FILENO);
	enum ctl_exit result;
	size_t used = 0;
	ssize_t got;

	assert_true(person >= 0 && grantpt(person) == 0 && unlockpt(person) == 0);
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread yet */
	terminal = open(ptsname(person), O_RDWR | O_NOCTTY);
	assert_true(terminal >= 0);
	assert_int_equal(write(person, "n\n", 2), 2);
	assert_true(dup2(terminal, STDIN_FILENO) >= 0);
	arguments.yes = false;
	result = run(verb);
	assert_true(dup2(kept, STDIN_FILENO) >= 0);
	/* Output reaches the master later. Once the slave is closed, EIO marks its end. */
	(void)close(terminal);
	while ((got = read(person, shown + used, sizeof(shown) - 1 - used)) > 0)
		used += (size_t)got;
	assert_true(used > 0);
	shown[used] = '\0';
	(void)close(kept);
	(void)close(person);
	terminal = -1;
	return result;
}

static void expect_said(const char *part)
{
	if (strstr(said, part) == NULL)
		fail_msg("'%s' is not in: %s", part, said);
}

static void expect_configuration(qr_nodes voters, qr_nodes learners)
{
	const struct qr_configuration wanted = {.voters = voters, .learners = learners};

	assert_true(qr_configuration_equal(&leader.members.state.configuration, &wanted));
	assert_true(leader.members.state.committed);
}

static void add_two(void)
{
	own.change = (struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_ADD, .nodes = TWO};
	leader.members.peers = TWO;
}

static enum ctl_exit has(const struct ctl_arguments *line, struct ctl_cluster *from)
{
	return ctl_member_has(from, &line->log) ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

/* ---- what works ---- */

static void who_is_added_is_a_voter_in_the_end(void **state)
{
	(void)state;
	add_two();
	leader.members.delay = 2;
	leader.members.match = 10;
	leader.members.pace = 10;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_configuration(ONE | TWO, 0);
	assert_int_equal(leader.members.match, 100); /* not before it was filled */
	expect_said("events/0: filling node 2, as a learner");
	expect_said("events/0: done: voters 1,2, learners none");
}

static void a_learner_stays_one(void **state)
{
	(void)state;
	add_two();
	own.change.learner = true;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_configuration(ONE, TWO);
}

static void a_dead_voter_is_replaced(void **state)
{
	(void)state;
	own.change = (struct ctl_change){
		.kept_up_ms = 600, .verb = CTL_CHANGE_REPLACE, .nodes = FOUR, .old = 3};
	other.node = 4;
	cluster->members[1].endpoint.node = 4;
	cluster->partitions[0].replicas |= FOUR;
	leader.members.state.configuration.voters = ONE | THREE;
	leader.members.peers = THREE | FOUR;
	leader.members.deaf = THREE;
	leader.members.refusals = 0;
	own.change.force = FOUR; /* of two, one is dead: there is no quorum */
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_configuration(ONE | FOUR, 0);
}

static void a_voter_replaces_nobody(void **state)
{
	(void)state;
	own.change = (struct ctl_change){
		.kept_up_ms = 600, .verb = CTL_CHANGE_REPLACE, .nodes = TWO, .old = 3};
	leader.members.peers = TWO | THREE;
	leader.members.deaf = THREE;
	other.members.peers = ONE | THREE;
	leader.members.state.configuration.voters = ONE | TWO | THREE;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_configuration(ONE | TWO | THREE, 0);
	expect_said("'quorate member remove events 3'");
}

static void busy_is_asked_again_and_a_lost_datagram_too(void **state)
{
	(void)state;
	add_two();
	own.change.learner = true;
	leader.members.refusals = 3;
	leader.members.refusal = QR_BUSY;
	leader.ignored = 5;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_configuration(ONE, TWO);
	assert_int_equal(atomic_load(&leader.members.changes), 1);
}

static void it_is_computed_anew_when_others_change_something(void **state)
{
	(void)state;
	add_two();
	own.change.learner = true;
	leader.members.refusals = 1;
	leader.members.refusal = QR_STALE;
	leader.members.intrusion = (struct qr_configuration){.voters = ONE, .learners = THREE};
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_configuration(ONE, TWO | THREE);
}

static void no_wait_returns_once_it_was_taken(void **state)
{
	(void)state;
	add_two();
	arguments.no_wait = true;
	leader.members.delay = 1000;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	assert_int_equal(leader.members.state.configuration.learners, TWO);
	assert_false(leader.members.state.committed);
	expect_said("has accepted it");
	expect_said("the same command without --no-wait");
}

static void json_tells_taken_from_changed(void **state)
{
	(void)state;
	add_two();
	arguments.no_wait = true;
	options.json = true;
	leader.members.delay = 1000;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_said("\"done\": true");
	expect_said("\"taken\": true");
	expect_said("\"changed\": false"); /* not yet */
}

static void json_tells_what_was_changed(void **state)
{
	(void)state;
	add_two();
	options.json = true;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_said("\"taken\": true");
	expect_said("\"changed\": true");
}

/* The node learns already, so nobody is asked for anything. */
static void json_of_a_filling_changes_nothing(void **state)
{
	(void)state;
	add_two();
	leader.members.state.configuration.learners = TWO;
	arguments.no_wait = true;
	options.json = true;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_said("\"done\": true");
	expect_said("\"taken\": false");
	expect_said("\"changed\": false");
}

/* ---- what does not ---- */

static void a_dry_run_changes_nothing(void **state)
{
	(void)state;
	add_two();
	arguments.dry_run = true;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_configuration(ONE, 0);
	expect_said("before: voters 1, learners none");
	expect_said("after:  voters 1,2, learners none");
	expect_said("step 1:  node 2 joins as a learner");
	expect_said("quorum 2 of nodes 1,2; stops when any of 1,2 fails");
	assert_int_equal(atomic_load(&leader.members.changes), 0);
}

static void a_voter_to_be_that_is_behind_is_told(void **state)
{
	(void)state;
	own.change =
		(struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_PROMOTE, .nodes = TWO};
	arguments.dry_run = true;
	leader.members.peers = TWO;
	leader.members.lag_bytes = 16u << 20;
	leader.members.state.configuration.learners = TWO;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_said("node 2 is 16.0 MiB behind: until it has that it does not help the quorum");
}

static void who_is_filled_first_is_not_behind(void **state)
{
	(void)state;
	add_two();
	arguments.dry_run = true;
	leader.members.lag_bytes = 16u << 20;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	assert_null(strstr(said, "behind"));
}

static void json_tells_what_is_behind(void **state)
{
	(void)state;
	own.change =
		(struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_PROMOTE, .nodes = TWO};
	arguments.dry_run = true;
	options.json = true;
	leader.members.peers = TWO;
	leader.members.lag_bytes = 16u << 20;
	leader.members.state.configuration.learners = TWO;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_said("\"lag_bytes\": 16777216");
}

static void who_is_asked_sees_what_about(void **state)
{
	(void)state;
	own.change =
		(struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_REMOVE, .nodes = TWO};
	leader.members.peers = TWO;
	leader.members.state.configuration.voters = ONE | TWO;
	options.json = true;
	assert_int_equal(run_at_terminal(ctl_member_run_change), CTL_EXIT_FAILED);
	assert_non_null(strstr(shown, "step 1:"));
	assert_non_null(strstr(strstr(shown, "step 1:"), "1 copy instead of 2. Continue? [y/N]"));
	assert_string_equal(said, "");
	assert_int_equal(atomic_load(&leader.members.changes), 0);
}

static void without_a_quorum_it_is_refused(void **state)
{
	(void)state;
	own.change =
		(struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_REMOVE, .nodes = TWO};
	leader.members.peers = TWO | THREE;
	leader.members.deaf = THREE;
	leader.members.state.configuration.voters = ONE | TWO | THREE;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("refused, nothing was changed");
	expect_said("2 of nodes 1,3 (3 does not answer, and counts as failed): there is none");
	expect_said("Start node 3 first, or, to accept the risk, use --force 2");
	assert_int_equal(atomic_load(&leader.members.changes), 0);
}

static void force_goes_on_and_a_dead_quorum_ends_at_the_timeout(void **state)
{
	(void)state;
	own.change =
		(struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_REMOVE, .nodes = TWO};
	own.change.force = TWO;
	options.timeout = IN_VAIN;
	leader.members.peers = TWO | THREE;
	leader.members.deaf = THREE;
	leader.members.state.configuration.voters = ONE | TWO | THREE;
	leader.members.delay = 1000000;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	assert_int_equal(atomic_load(&leader.members.changes), 1);
	expect_said("nothing has moved for 1s");
	expect_said("has accepted the change (entry 8)");
	expect_said("may still happen");
}

static void whom_the_leader_does_not_know_does_not_count(void **state)
{
	(void)state;
	own.change =
		(struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_REMOVE, .nodes = THREE};
	leader.members.peers = THREE; /* the configuration that it was started with lacks 2 */
	leader.members.state.configuration.voters = ONE | TWO | THREE;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("2 of nodes 1,2 (2 does not answer, and counts as failed): there is none");
	assert_int_equal(atomic_load(&leader.members.changes), 0);
}

static void of_whom_the_leader_has_no_room_to_tell_its_own_word_is_taken(void **state)
{
	(void)state;
	own.change =
		(struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_REMOVE, .nodes = THREE};
	leader.members.peers = THREE | 0x7f << 4; /* eight */
	leader.members.state.configuration.voters = ONE | TWO | THREE;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_configuration(ONE | TWO, 0);
}

static void who_does_not_answer_is_not_added(void **state)
{
	(void)state;
	own.change = (struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_ADD, .nodes = THREE};
	leader.members.peers = THREE;
	leader.members.deaf = THREE;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("no answer from node 3");
	assert_int_equal(atomic_load(&leader.members.changes), 0);
}

static void who_cannot_host_the_log_is_told_how(void **state)
{
	(void)state;
	add_two();
	cluster->partitions[0].replicas = ONE;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("node 2 does not host log 'events': add it to 'standby' of [log events] in the "
		    "configuration of all nodes, and restart all of them, one by one");
}

static void a_leader_with_another_configuration_is_named(void **state)
{
	(void)state;
	add_two();
	leader.members.refusals = 1;
	leader.members.refusal = QR_NOT_FOUND;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said(
		"node 1, which leads, was started with a configuration in which node 2 does not "
		"host log 'events': give it the configuration of the others and restart it, or "
		"hand over first: quorate member transfer events NODE");
}

static void of_whom_the_leader_lacks_only_those_that_come_are_blamed(void **state)
{
	(void)state;
	own.change =
		(struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_REMOVE, .nodes = THREE};
	leader.members.peers = TWO | THREE;
	leader.members.state.configuration.voters = ONE | TWO | THREE;
	leader.members.refusals = 1;
	leader.members.refusal = QR_NOT_FOUND;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("in which one of nodes 1,2 does not host log 'events'");
}

static void add_four(void)
{
	own.change = (struct ctl_change){
		.kept_up_ms = 600, .verb = CTL_CHANGE_ADD, .nodes = FOUR, .learner = true};
	own.change.force = FOUR;
	add_node(&other, 4);
	cluster->partitions[0].replicas |= FOUR;
	leader.members.peers = TWO | FOUR;
	leader.members.state.configuration.voters = ONE | TWO;
	other.members.peers = ONE | FOUR;
}

/* As a leader it could not reach who comes. */
static void a_voter_with_another_configuration_is_named(void **state)
{
	(void)state;
	add_four();
	arguments.dry_run = true;
	other.members.peers = ONE;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said(
		"refused: node 2 was started with a configuration in which node 4 does not host "
		"log 'events': give it the configuration of the others and restart it");
}

static void a_leader_that_does_not_know_who_comes_is_not_asked(void **state)
{
	(void)state;
	add_four();
	leader.members.peers = TWO;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("refused, nothing was changed: node 1 was started with");
	assert_int_equal(atomic_load(&leader.members.changes), 0);
}

static void who_is_no_node_is_told(void **state)
{
	(void)state;
	own.change = (struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_ADD, .nodes = FOUR};
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("there is no node 4: add [node N] with its 'data' and 'host'");
}

static void what_is_so_already_is_told(void **state)
{
	(void)state;
	own.change = (struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_ADD, .nodes = ONE};
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("node 1 is already a voter");
}

static void who_is_a_member_nowhere_does_not_go(void **state)
{
	(void)state;
	own.change = (struct ctl_change){
		.kept_up_ms = 600, .verb = CTL_CHANGE_REMOVE, .nodes = TWO | 0x200};
	leader.members.peers = TWO;
	leader.members.state.configuration.learners = TWO;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("node 9 is not a member: 'quorate member list events' shows the members");
	assert_int_equal(atomic_load(&leader.members.changes), 0);
}

static void several_are_spoken_of_as_such(void **state)
{
	(void)state;
	own.change =
		(struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_ADD, .nodes = ONE | TWO};
	leader.members.peers = TWO;
	leader.members.state.configuration.voters = ONE | TWO;
	other.members.peers = ONE;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("nodes 1,2 are already voters: 'quorate member list events' shows");
}

static void the_only_partition_is_named(void **state)
{
	(void)state;
	arguments.log.partition = 5;
	assert_int_equal(run(has), CTL_EXIT_FAILED);
	expect_said("log 'events' has no partition 5: it has only partition 0");
}

static void what_others_made_impossible_is_told(void **state)
{
	(void)state;
	own.change =
		(struct ctl_change){.kept_up_ms = 600, .verb = CTL_CHANGE_PROMOTE, .nodes = TWO};
	leader.members.peers = TWO;
	leader.members.state.configuration.learners = TWO;
	leader.members.refusals = 1;
	leader.members.refusal = QR_STALE;
	leader.members.intrusion = (struct qr_configuration){.voters = ONE};
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("another request has changed the members meanwhile: from voters 1, learners 2, "
		    "to voters 1, learners none (entry 8)");
	expect_said("run the command again if it is still wanted");
}

/* Node 2 was let in by this command; what it was before does not matter any more. */
static void a_conflict_is_told_from_what_was_seen_last(void **state)
{
	(void)state;
	add_two();
	leader.members.refusals = 1;
	leader.members.refusal = QR_STALE;
	leader.members.favours = 1;
	leader.members.intrusion = (struct qr_configuration){.voters = ONE};
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("from voters 1, learners 2, to voters 1, learners none");
}

static void without_a_leader_nothing_is_asked_for(void **state)
{
	(void)state;
	add_two();
	options.timeout = IN_VAIN;
	leader.members.state.configuration.voters = ONE | THREE;
	atomic_store(&leader.members.own_leader, 0);
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said(
		"no leader answers, and only a leader changes anything; of voters 1,3 (as node 1 "
		"knows them) only 1 answers, 2 are needed: start node 3; --force does not help "
		"without a leader");
}

static void a_dry_run_does_not_wait_long_for_a_leader(void **state)
{
	qr_ns started = ctl_clock_now();

	(void)state;
	add_two();
	arguments.dry_run = true;
	options.timeout = 2 * PATIENCE;
	atomic_store(&leader.members.own_leader, 0);
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	assert_true(ctl_clock_now() - started < PATIENCE);
	expect_said("events/0: no leader answers: waiting for one, 3s at most");
}

static void voters_without_a_leader_may_elect_one(void **state)
{
	(void)state;
	add_two();
	options.timeout = IN_VAIN;
	atomic_store(&leader.members.own_leader, 0);
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("of voters 1 (as node 1 knows them) 1 answers, and 1 is needed: they can elect "
		    "one, so try again");
}

static void who_is_not_filled_stays_a_learner(void **state)
{
	(void)state;
	add_two();
	options.timeout = IN_VAIN;
	leader.members.match = 10;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_configuration(ONE, TWO);
	expect_said("node 2 stays at entry 10 of 100");
	expect_said("'quorate member remove events 2' aborts the change");
}

static void who_has_nothing_is_not_at_an_entry(void **state)
{
	(void)state;
	add_two();
	options.timeout = IN_VAIN;
	leader.members.match = 0;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said(
		"node 2 has none of the 100 entries yet, or the leader does not hear it; it is a "
		"learner until it has kept up");
}

/* ---- list ---- */

static void the_leader_is_believed(void **state)
{
	(void)state;
	other.members.state.index = 9; /* what it says of itself is not listened to */
	other.members.state.configuration = (struct qr_configuration){.voters = TWO};
	leader.members.peers = TWO | THREE;
	leader.members.deaf = THREE;
	leader.members.state.configuration =
		(struct qr_configuration){.voters = ONE, .learners = TWO};
	assert_int_equal(run(ctl_member_show), CTL_EXIT_OK);
	expect_said("voter, leads");
	expect_said("learner");
	expect_said("standby");
	assert_null(strstr(said, "quorate:"));
}

static void without_a_leader_the_latest_is_believed(void **state)
{
	(void)state;
	other.members.state.index = 9;
	other.members.state.configuration = (struct qr_configuration){.voters = TWO};
	atomic_store(&leader.members.own_leader, 0);
	options.json = true;
	assert_int_equal(run(ctl_member_show), CTL_EXIT_UNHEALTHY);
	expect_said("\"source\": 2");
	expect_said("\"leader\": null");
	expect_said("this is what node 2 knows, from entry 9");
}

static void who_is_on_standby_alone_knows_nothing(void **state)
{
	(void)state;
	cluster->members[0] = cluster->members[2]; /* 3, which is gone */
	cluster->partitions[0].replicas = TWO | THREE;
	assert_int_equal(run(ctl_member_show), CTL_EXIT_UNHEALTHY);
	expect_said(
		"events/0: of nodes 2,3 only 2 answers, and it is on standby: start the others");
	expect_said("events          0     2  standby");
	expect_said("events          0     3  ?");
}

static void a_group_that_is_described_twice_is_listed_once(void **state)
{
	(void)state;
	cluster->partitions = realloc(cluster->partitions, 500 * sizeof(*cluster->partitions));
	for (unsigned i = 1; i < 500; i++)
		cluster->partitions[i] = cluster->partitions[0];
	cluster->partition_count = 500;
	options.json = true;
	assert_int_equal(run(ctl_member_show), CTL_EXIT_OK);
	expect_said("\"partition\": 0");
	assert_null(strstr(strstr(said, "\"partition\"") + 1, "\"partition\""));
}

/* ---- transfer ---- */

static void leadership_is_handed_over(void **state)
{
	(void)state;
	own.change = (struct ctl_change){.verb = CTL_CHANGE_TRANSFER, .leader = 2};
	leader.members.peers = TWO;
	leader.members.state.configuration.voters = ONE | TWO;
	other.members.state.configuration.voters = ONE | TWO;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	assert_int_equal(atomic_load(&leader.members.own_leader), 2);
	expect_said("events/0: node 2 leads, instead of node 1");
}

static void a_transfer_asks_nothing(void **state)
{
	(void)state;
	own.change = (struct ctl_change){.verb = CTL_CHANGE_TRANSFER, .leader = 2};
	leader.members.peers = TWO;
	leader.members.state.configuration.voters = ONE | TWO;
	arguments.yes = false;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
}

static void who_leads_already_is_told(void **state)
{
	(void)state;
	own.change = (struct ctl_change){.verb = CTL_CHANGE_TRANSFER, .leader = 1};
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_OK);
	expect_said("events/0: node 1 leads already");
}

static void only_a_voter_that_answers_can_lead(void **state)
{
	(void)state;
	own.change = (struct ctl_change){.verb = CTL_CHANGE_TRANSFER, .leader = 2};
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("node 2 is not a voter (the voters are 1)");
}

static void nobody_takes_over_from_the_only_voter(void **state)
{
	(void)state;
	own.change.verb = CTL_CHANGE_TRANSFER;
	assert_int_equal(run(ctl_member_run_change), CTL_EXIT_FAILED);
	expect_said("no other voter of 1 answers");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(who_is_added_is_a_voter_in_the_end),
		TEST(a_learner_stays_one),
		TEST(a_dead_voter_is_replaced),
		TEST(a_voter_replaces_nobody),
		TEST(busy_is_asked_again_and_a_lost_datagram_too),
		TEST(it_is_computed_anew_when_others_change_something),
		TEST(no_wait_returns_once_it_was_taken),
		TEST(json_tells_taken_from_changed),
		TEST(json_tells_what_was_changed),
		TEST(json_of_a_filling_changes_nothing),
		TEST(a_dry_run_changes_nothing),
		TEST(a_voter_to_be_that_is_behind_is_told),
		TEST(who_is_filled_first_is_not_behind),
		TEST(json_tells_what_is_behind),
		TEST(who_is_asked_sees_what_about),
		TEST(without_a_quorum_it_is_refused),
		TEST(force_goes_on_and_a_dead_quorum_ends_at_the_timeout),
		TEST(whom_the_leader_does_not_know_does_not_count),
		TEST(of_whom_the_leader_has_no_room_to_tell_its_own_word_is_taken),
		TEST(who_does_not_answer_is_not_added),
		TEST(who_cannot_host_the_log_is_told_how),
		TEST(a_leader_with_another_configuration_is_named),
		TEST(of_whom_the_leader_lacks_only_those_that_come_are_blamed),
		TEST(a_voter_with_another_configuration_is_named),
		TEST(a_leader_that_does_not_know_who_comes_is_not_asked),
		TEST(who_is_no_node_is_told),
		TEST(what_is_so_already_is_told),
		TEST(who_is_a_member_nowhere_does_not_go),
		TEST(several_are_spoken_of_as_such),
		TEST(the_only_partition_is_named),
		TEST(what_others_made_impossible_is_told),
		TEST(a_conflict_is_told_from_what_was_seen_last),
		TEST(without_a_leader_nothing_is_asked_for),
		TEST(a_dry_run_does_not_wait_long_for_a_leader),
		TEST(voters_without_a_leader_may_elect_one),
		TEST(who_is_not_filled_stays_a_learner),
		TEST(who_has_nothing_is_not_at_an_entry),
		TEST(the_leader_is_believed),
		TEST(without_a_leader_the_latest_is_believed),
		TEST(who_is_on_standby_alone_knows_nothing),
		TEST(a_group_that_is_described_twice_is_listed_once),
		TEST(leadership_is_handed_over),
		TEST(a_transfer_asks_nothing),
		TEST(who_leads_already_is_told),
		TEST(only_a_voter_that_answers_can_lead),
		TEST(nobody_takes_over_from_the_only_voter),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
