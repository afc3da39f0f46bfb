/*
 * Seeded histories of one group, whose members use the consumer protocol, or the classic one with
 * eager or cooperative rebalancing. Processes leave, crash and return with another protocol. Topics
 * grow, vanish and return. Responses are lost, allocations fail, and the coordinator is replaced by
 * one that has only the last stored image.
 *
 * No two processes ever hold one partition, no running member loses its partitions by force, and
 * no commit from before a handover is accepted. Once the faults end, the group converges.
 */
#include "control/shared/kafka/journal/image.h"
#include "tests/unit/kafka/coordinator/consumer_rig.h"

#include <stdio.h>

#define SEEDS 150
#define PROCESSES 5
#define FAULTY_ROUNDS 1000
#define QUIET_ROUNDS 700
#define ROUND_MS 100

enum kind { STOPPED, UPGRADED, EAGER, COOPERATIVE };
enum phase { MUST_JOIN, JOINING, SYNCING, RUNNING };

struct process {
	enum kind kind;
	enum phase phase;
	struct consumer consumer;
	uint32_t reported;
	int32_t held_epochs[8 *
			    TOPICS]; /* the last epoch in which the process held each partition */
	struct client client;
	uint8_t subscription[MESSAGE_BYTES];
	bool is_leader;
	uint32_t seen_partitions; /* by a leader, when it assigned */
};

static struct process processes[PROCESSES];
static struct kafka_buffer stored;
static struct kafka_home *home;
static uint64_t seed;
static bool has_faults;
static bool is_homogeneous;
static unsigned started_count;
static unsigned conversion_counts[2];

static unsigned draw(unsigned count)
{
	return (unsigned)qr_prng_below(&rig.prng, count);
}

static bool strikes(unsigned one_in)
{
	return has_faults && draw(one_in) == 0;
}

/** Store the changes, or else replace the coordinator. Returns false in the second case. */
static bool persist(void)
{
	rig.failure_percent = 0;
	if (!strikes(LIST_EMPTY(&home->dirty) ? 300 : 15)) {
		if (kafka_home_take_dirty(home) != NULL) {
			stored.size_bytes = 0;
			kafka_image_save(the_group(), &stored);
			kafka_home_written(&rig.coordinator, home);
		}
		return true;
	}
	kafka_home_enter(&rig.coordinator, home, KAFKA_HOME_LOADING);
	assert_true(stored.size_bytes == 0 ||
		    kafka_image_restore(&rig.coordinator, home,
					(struct qr_span){stored.data, stored.size_bytes}));
	kafka_home_enter(&rig.coordinator, home, KAFKA_HOME_SERVING);
	for (struct process *process = processes; process < processes + PROCESSES; process++) {
		if (process->phase != RUNNING)
			process->phase = MUST_JOIN;
	}
	return false;
}

static void start(struct process *process)
{
	static const char *const instances[PROCESSES] = {"i0", "i1"};
	static const char *const assignors[] = {NULL, "uniform", "range"};

	*process = (struct process){.kind = (enum kind)(UPGRADED + draw(3))};
	process->consumer.instance = instances[process - processes];
	process->consumer.assignor = assignors[draw(3)];
	/* A classic group does not rebalance for a static member that returns with other topics. */
	process->consumer.topics =
		is_homogeneous || process->consumer.instance != NULL ? 3 : draw(8);
	(void)snprintf(process->consumer.id, sizeof(process->consumer.id), "m%u", started_count++);
	client_init(&process->client, process->consumer.instance);
	process->client.version = 9;
	process->client.join.protocols.count = 1;
}

static void stop(struct process *process, bool is_clean)
{
	process->consumer.epoch = process->consumer.instance != NULL ? -2 : -1;
	if (is_clean && process->kind == UPGRADED) {
		(void)consumer_heartbeat(&process->consumer);
	} else if (is_clean && process->client.id[0] != '\0') {
		(void)client_leave(&process->client);
	}
	*process = (struct process){0};
}

static void step_upgraded(struct process *process)
{
	struct consumer *consumer = &process->consumer;
	struct consumer after;
	int error;

	if (!strikes(2))
		consumer->held = consumer->assigned;
	consumer->is_brief = consumer->epoch != 0 && process->reported == consumer->held;
	after = *consumer;
	rig.failure_percent = strikes(20) ? 30 : 0;
	error = consumer_heartbeat(&after);
	process->reported = UINT32_MAX;
	if (!persist() || strikes(10) || error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS ||
	    ((error == KAFKA_UNRELEASED_INSTANCE_ID || error == KAFKA_GROUP_MAX_SIZE_REACHED) &&
	     consumer->epoch == 0))
		return;
	assert_int_equal(error, KAFKA_OK);
	process->reported = consumer->held;
	*consumer = after;
	consumer->held |= consumer->assigned;
}

/** Assign in turn, but withhold each partition that another member has reported (KIP-429). */
static int lead(struct process *process)
{
	static struct kafka_assignment rows[64];
	static uint8_t rooms[64][MESSAGE_BYTES];
	const struct kafka_joined_member_list *members = &process->client.joined.members;
	uint32_t owned[64];
	uint32_t wanted[64] = {0};
	uint32_t given[64] = {0};
	uint32_t all_owned = 0;

	for (uint32_t m = 0; m < members->count; m++) {
		const uint8_t *bytes = members->at[m].metadata.data;

		for (unsigned n = 0; n < bytes[5]; n++)
			wanted[m] |= partitions_of(1u << (bytes[8 + 3 * n] - 'a'));
		owned[m] = decode_partitions(members->at[m].metadata, 10 + 3 * (size_t)bytes[5]);
		all_owned |= owned[m];
	}
	for (uint32_t p = 0; p < 8 * TOPICS; p++) {
		for (uint32_t turn = p; turn < p + members->count; turn++) {
			given[turn % members->count] |= wanted[turn % members->count] & 1u << p;
			if ((wanted[turn % members->count] >> p & 1) != 0)
				break;
		}
	}
	process->seen_partitions =
		process->client.joined.skips_assignment ? UINT32_MAX : partitions_of(7);
	for (uint32_t m = 0; m < members->count; m++) {
		uint32_t withheld = given[m] & all_owned & ~owned[m];

		if (withheld != 0)
			process->seen_partitions = UINT32_MAX; /* another round follows */
		rows[m].member = members->at[m].member;
		rows[m].bytes = encode_assignment(rooms[m], given[m] & ~withheld);
	}
	process->is_leader = members->count != 0;
	return client_sync(&process->client, rows, members->count);
}

static int send_classic(struct process *process)
{
	struct consumer *consumer = &process->consumer;
	struct client *client = &process->client;
	int error;

	if (process->phase == RUNNING) {
		if (consumer->held != consumer->assigned ||
		    (process->is_leader && process->seen_partitions != partitions_of(7)))
			return KAFKA_REBALANCE_IN_PROGRESS;
		return client_heartbeat(client);
	}
	if (process->phase == SYNCING)
		return client_poll_sync(client);
	if (process->phase == MUST_JOIN) {
		consumer->held &= process->kind == COOPERATIVE ? consumer->assigned : 0;
		client->offers[0].metadata = encode_subscription(process->subscription,
								 consumer->topics, consumer->held);
		rig.failure_percent = strikes(20) ? 30 : 0;
	}
	error = process->phase == MUST_JOIN ? client_join(client) : client_poll_join(client);
	process->phase = error == KAFKA_OK ? SYNCING : JOINING;
	return error == KAFKA_OK ? lead(process) : error;
}

static void step_classic(struct process *process)
{
	int error = send_classic(process);

	if (error == KAFKA_OK && process->phase == SYNCING && strikes(10))
		error = KAFKA_NOT_COORDINATOR; /* the response is lost */
	if (error == KAFKA_OK && process->phase == SYNCING) {
		process->consumer.assigned =
			decode_partitions(process->client.synced.assignment, 2);
		process->consumer.held |= process->consumer.assigned;
		process->phase = RUNNING;
	} else if (error != KAFKA_OK && error != DELAYED) {
		assert_int_not_equal(error, KAFKA_ILLEGAL_GENERATION);
		assert_int_not_equal(error, KAFKA_FENCED_INSTANCE_ID);
		assert_int_not_equal(error, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
		if (error == KAFKA_UNKNOWN_MEMBER_ID) { /* pending members are not durable */
			assert_int_equal(process->client.generation, -1);
			process->client.id[0] = '\0';
		}
		process->phase = MUST_JOIN;
	}
	(void)persist();
}

static uint32_t expect_one_owner(void)
{
	uint32_t all = 0;

	for (struct process *process = processes; process < processes + PROCESSES; process++) {
		assert_int_equal(all & process->consumer.held, 0);
		all |= process->consumer.held;
	}
	return all;
}

static void expect_fenced_commits(struct process *process, uint32_t all_held)
{
	for (unsigned p = 0; p < 8 * TOPICS; p++) {
		if ((process->consumer.held >> p & 1) != 0) {
			process->held_epochs[p] = process->consumer.epoch;
		} else if ((all_held >> p & 1) != 0 && process->held_epochs[p] != 0) {
			assert_int_equal(
				consumer_commit(&process->consumer, process->held_epochs[p], false),
				KAFKA_STALE_MEMBER_EPOCH);
		}
	}
}

static void step(struct process *process)
{
	if (process->kind == STOPPED) {
		if (strikes(40))
			start(process);
	} else if (strikes(100)) {
		stop(process, !strikes(10));
	} else if (!is_homogeneous && process->kind == UPGRADED &&
		   process->consumer.instance == NULL && strikes(50)) {
		process->consumer.topics = draw(8);
	} else if (process->kind == UPGRADED) {
		step_upgraded(process);
		expect_fenced_commits(process, expect_one_owner());
	} else {
		step_classic(process);
		(void)expect_one_owner();
	}
}

static void expect_convergence(void)
{
	bool has_upgraded = false;
	unsigned topics = 0;
	uint32_t count = 0;
	int fewest = INT32_MAX;
	int most = 0;

	for (struct process *process = processes; process < processes + PROCESSES; process++) {
		int load = __builtin_popcount(process->consumer.held);

		if (process->kind == STOPPED)
			continue;
		assert_int_equal(process->consumer.held & ~partitions_of(process->consumer.topics),
				 0);
		has_upgraded |= process->kind == UPGRADED;
		topics |= process->consumer.topics;
		fewest = load < fewest ? load : fewest;
		most = load > most ? load : most;
		count++;
	}
	assert_int_equal(expect_one_owner(), partitions_of(topics));
	assert_int_equal(the_group() != NULL ? the_group()->member_count : 0, count);
	if (count != 0)
		assert_int_equal(the_group()->state, has_upgraded ? KAFKA_CONSUMER : KAFKA_STABLE);
	if (has_upgraded)
		assert_string_equal(kafka_consumer_state(the_group()), "Stable");
	if (has_upgraded && is_homogeneous)
		assert_in_range(most - fewest, 0, 1 + kafka_assignment_uses_range(the_group()));
}

static void run(void)
{
	uint32_t sizes[TOPICS] = {1, 2, 5};
	bool was_consumer = false;

	consumer_rig_init(seed);
	home = &rig.coordinator.homes[kafka_home_index(kafka_text("g"))];
	kafka_home_enter(&rig.coordinator, home, KAFKA_HOME_SERVING);
	memset(processes, 0, sizeof(processes));
	memcpy(topic_sizes, sizes, sizeof(sizes));
	is_homogeneous = draw(2) == 0;
	for (unsigned round = 0; round < FAULTY_ROUNDS + QUIET_ROUNDS; round++) {
		unsigned t = draw(TOPICS);

		has_faults = round < FAULTY_ROUNDS;
		if (round % 20 == 0 && strikes(3)) {
			sizes[t] += sizes[t] < 8;
			topic_sizes[t] = strikes(4) ? 0 : sizes[t];
		}
		for (unsigned p = 0; p < PROCESSES; p++) {
			if (!strikes(4))
				step(&processes[(p + t) % PROCESSES]);
		}
		rig_pass(ROUND_MS);
		(void)persist();
		if (the_group() != NULL && was_consumer != (the_group()->state == KAFKA_CONSUMER)) {
			conversion_counts[was_consumer] += expect_one_owner() != 0;
			was_consumer = !was_consumer;
		}
	}
	expect_convergence();
	kafka_buffer_fini(&stored);
	rig_fini();
}

static void partitions_have_one_owner_and_groups_converge(void **state)
{
	(void)state;
	for (seed = 1; seed <= SEEDS; seed++)
		run();
	assert_true(conversion_counts[0] > SEEDS / 2 && conversion_counts[1] > SEEDS / 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(partitions_have_one_owner_and_groups_converge)};
	int failures = cmocka_run_group_tests(tests, NULL, NULL);

	printf("# stopped at seed %u, after %u upgrades and %u downgrades\n", (unsigned)seed,
	       conversion_counts[0], conversion_counts[1]);
	return failures;
}
