/*
 * Seeded consumers join, sync, leave, stall, restart and disconnect, while allocations fail and the
 * group moves between coordinators. Each seed runs without a home, and with one whose coordinators
 * crash and lose their unwritten records. The checks use only what the consumers are told:
 *
 *  - A member gets exactly what the leader of its generation has assigned to it.
 *  - No two consumers may commit for the same partition at the same time.
 *  - Each request is answered within a bounded time, unless its consumer disconnects. The consumer
 *    then stops polling, so no request has two answers.
 *  - A takeover forgets no generation and no assignment that a consumer has been told, and causes
 *    no rebalance.
 *  - Once faults stop, every partition gets an owner, and rebalances end.
 *  - Once the consumers are gone, all memory is free.
 */
#include "tests/unit/kafka/coordinator/disk.h"

#include <inttypes.h>

#define SEEDS 500
#define CONSUMERS 6
#define PARTITIONS 16
#define ROWS_MAX 64
#define TURN_MS 100
#define FAULTY_TURNS 1200
#define CALM_TURNS 400
#define ANSWER_NS ((TAKEOVER_MS + 2 * REBALANCE_MS) * QR_MS)
#define CHECK(claim) check(claim, #claim)

/** The bytes of an assignment. */
struct share {
	int32_t generation;
	uint32_t partitions; /* one bit for each */
	char owner[40];	     /* the instance, or else the member id */
};

struct consumer {
	struct client client;
	enum { MUST_JOIN, JOINING, MUST_SYNC, SYNCING, CONSUMING } phase;
	qr_ns asked_ns;
	qr_ns stalled_until_ns;
	uint64_t seen;
	uint32_t partitions;
	uint32_t row_count; /* 0 unless the consumer leads */
	struct kafka_assignment rows[ROWS_MAX];
	struct share shares[ROWS_MAX];
	char ids[ROWS_MAX][KAFKA_MEMBER_ID_BYTES];
};

static struct consumer consumers[CONSUMERS];
static struct consumer
	zombies[CONSUMERS]; /* each consumer's previous process, which still commits */
static unsigned error_counts[KAFKA_FENCED_INSTANCE_ID + 1];
static bool has_home;
static struct {
	uint64_t nonce; /* a group that was deleted begins again at generation 0 */
	int32_t joined;
	int32_t assigned;
} told;
static uint64_t seed;

static void check(bool holds, const char *claim)
{
	if (!holds) {
		fail_msg("seed %" PRIu64 ", %" PRIu64 " ms: %s", seed,
			 rig.coordinator.now_ns / QR_MS, claim);
	}
}

static uint64_t draw(uint64_t bound)
{
	return qr_prng_below(&rig.prng, bound);
}

static void start(size_t c)
{
	static const char *const instances[CONSUMERS] = {"one", "two"};
	struct client *client = &consumers[c].client;

	consumers[c] = (struct consumer){0};
	client_init(client, instances[c]);
	client->version = (int16_t)(instances[c] != NULL ? 5 + draw(5) : draw(10));
	if (draw(4) == 0)
		client->offers[0].name = kafka_text("roundrobin");
}

static void plan_assignments(struct consumer *consumer)
{
	const struct kafka_joined_member_list *members = &consumer->client.joined.members;

	CHECK(members->count <= ROWS_MAX);
	consumer->row_count = members->count;
	for (uint32_t m = 0; m < members->count; m++) {
		const struct kafka_joined_member *member = &members->at[m];
		struct qr_span owner =
			member->instance.data != NULL ? member->instance : member->member;
		struct share *share = &consumer->shares[m];

		*share = (struct share){.generation = consumer->client.generation};
		memcpy(share->owner, owner.data, owner.size_bytes);
		memset(consumer->ids[m], 0, sizeof(consumer->ids[m]));
		memcpy(consumer->ids[m], member->member.data, member->member.size_bytes);
		consumer->rows[m].member = kafka_text(consumer->ids[m]);
		consumer->rows[m].bytes = (struct qr_span){(const uint8_t *)share, sizeof(*share)};
	}
	for (uint32_t p = 0; members->count != 0 && p < PARTITIONS; p++)
		consumer->shares[draw(members->count)].partitions |= 1u << p;
}

static void take_assignment(struct consumer *consumer)
{
	const struct client *client = &consumer->client;
	struct qr_span self =
		client->join.instance.data != NULL ? client->join.instance : kafka_text(client->id);
	struct share share;

	CHECK(kafka_is_same(client->synced.protocol, client->offers[0].name) ||
	      kafka_is_same(client->synced.protocol, client->offers[1].name));
	CHECK(client->synced.assignment.size_bytes == sizeof(share));
	memcpy(&share, client->synced.assignment.data, sizeof(share));
	CHECK(share.generation == client->generation);
	CHECK(kafka_is_same(kafka_text(share.owner), self));
	consumer->partitions = share.partitions;
}

static void note_told(int32_t *latest, int32_t generation)
{
	uint64_t nonce = kafka_group_lookup(&rig.coordinator, kafka_text("g"))->nonce;

	if (nonce != told.nonce)
		told.joined = told.assigned = 0;
	told.nonce = nonce;
	*latest = generation;
}

static void take_over(void)
{
	const struct kafka_group *group;

	rig.failure_percent = 0;
	disk_take_over();
	group = kafka_group_lookup(&rig.coordinator, kafka_text("g"));
	if (group == NULL || group->nonce != told.nonce)
		return;
	CHECK(group->generation >= told.joined);
	CHECK(group->generation > told.assigned || group->state != KAFKA_COMPLETING_REBALANCE);
}

/** A takeover may be so quick that the delayed requests are not polled meanwhile. */
static void turn_home(bool has_faults)
{
	if (disk.journal.home->state == KAFKA_HOME_SERVING) {
		disk.journal.wants_checkpoint |= has_faults && draw(40) == 0;
		disk_step();
		if (has_faults && draw(60) == 0)
			disk_crash(draw(4));
	}
	if (disk.journal.home->state != KAFKA_HOME_SERVING && draw(4) == 0)
		take_over();
}

static void hear(struct consumer *consumer, int error)
{
	if (error == DELAYED) {
		CHECK(rig.coordinator.now_ns <= consumer->asked_ns + ANSWER_NS);
		return;
	}
	error_counts[error]++;
	if (error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_FENCED_INSTANCE_ID)
		consumer->client.id[0] = '\0';
	if (error == KAFKA_NOT_COORDINATOR && consumer->phase == CONSUMING)
		return;
	if (error != KAFKA_OK) {
		consumer->phase = MUST_JOIN;
	} else if (consumer->phase == JOINING) {
		note_told(&told.joined, consumer->client.generation);
		plan_assignments(consumer);
		consumer->phase = MUST_SYNC;
	} else if (consumer->phase == SYNCING) {
		note_told(&told.assigned, consumer->client.generation);
		take_assignment(consumer);
		consumer->phase = CONSUMING;
	}
}

/** Poll the delayed requests as the gateway does. */
static void poll_all(void)
{
	for (struct consumer *c = consumers; c < consumers + CONSUMERS; c++) {
		if (c->phase == JOINING) {
			hear(c, client_poll_join(&c->client));
		} else if (c->phase == SYNCING) {
			bool is_due = kafka_coordinator_has_changed(&rig.coordinator, &c->seen);

			hear(c, is_due ? client_poll_sync(&c->client) : DELAYED);
		}
	}
}

static void send_next(struct consumer *consumer)
{
	if (consumer->phase == JOINING || consumer->phase == SYNCING ||
	    rig.coordinator.now_ns < consumer->stalled_until_ns)
		return;
	consumer->asked_ns = rig.coordinator.now_ns;
	if (consumer->phase == MUST_JOIN) {
		consumer->partitions = 0;
		consumer->phase = JOINING;
		hear(consumer, client_join(&consumer->client));
	} else if (consumer->phase == MUST_SYNC) {
		consumer->phase = SYNCING;
		hear(consumer, client_sync(&consumer->client, consumer->rows, consumer->row_count));
	} else {
		hear(consumer, client_heartbeat(&consumer->client));
	}
}

static void inject_fault(size_t c)
{
	struct consumer *consumer = &consumers[c];

	switch (draw(8)) {
	case 0:
		(void)client_leave(&consumer->client);
		break;
	case 1:
		zombies[c] = *consumer;
		start(c);
		break;
	case 2: /* The connection breaks, and the consumer repeats its request. */
		consumer->phase = consumer->phase == SYNCING ? MUST_SYNC : MUST_JOIN;
		break;
	case 3:
		consumer->stalled_until_ns = rig.coordinator.now_ns + 2 * draw(SESSION_MS) * QR_MS;
		break;
	case 4:
		consumer->client.offers[1].metadata = kafka_text(&"payments"[draw(9)]);
		consumer->phase = MUST_JOIN;
		break;
	case 5:
		kafka_classic_evict(&rig.coordinator, client_caller(&consumer->client));
		break;
	case 6:
		rig.failure_percent = draw(3) == 0 ? 15 : 0;
		break;
	default:
		if (draw(4) == 0 && !has_home)
			rig_set_others(true);
	}
}

/** Let every process commit, and return the partitions for which a commit is accepted. */
static uint32_t commit_all(void)
{
	uint32_t owned = 0;

	for (unsigned c = 0; c < 2 * CONSUMERS; c++) {
		const struct consumer *process =
			c < CONSUMERS ? &consumers[c] : &zombies[c - CONSUMERS];
		int error;

		if (process->partitions == 0 || process->client.id[0] == '\0')
			continue;
		error = kafka_classic_validate_commit(
			&rig.coordinator, client_caller(&process->client), draw(2) == 0);
		error_counts[error]++;
		if (error == KAFKA_OK) {
			CHECK((owned & process->partitions) == 0);
			owned |= process->partitions;
		}
	}
	return owned;
}

static void run(unsigned turns, bool has_faults)
{
	for (unsigned turn = 0; turn < turns; turn++) {
		rig_pass(TURN_MS);
		if (has_home)
			turn_home(has_faults);
		if (rig.brokers.alive != qr_nodes_of(1) && draw(4) == 0)
			rig_set_others(false);
		if (has_faults && draw(8 + seed % 64) == 0)
			inject_fault(draw(CONSUMERS));
		if (has_faults && draw(50) == 0) /* rarely, because a commit renews a session */
			(void)commit_all();
		send_next(&consumers[draw(CONSUMERS)]);
		send_next(&consumers[turn % CONSUMERS]);
		poll_all();
	}
}

static void run_seed(void)
{
	int32_t generation;

	rig_init(seed);
	rig.coordinator.initial_delay_ns = draw(2) * QR_SECOND;
	told.nonce = 0;
	if (has_home)
		disk_init(200 + (uint32_t)draw(1000), 4 + (uint32_t)draw(8));
	memset(zombies, 0, sizeof(zombies));
	for (size_t c = 0; c < CONSUMERS; c++)
		start(c);
	run(FAULTY_TURNS, true);

	rig.failure_percent = 0;
	run(CALM_TURNS, false);
	generation = consumers[0].client.generation;
	if (has_home)
		disk_crash(0);
	run(SESSION_MS / TURN_MS, false);
	for (size_t c = 0; c < CONSUMERS; c++) {
		CHECK(consumers[c].phase == CONSUMING);
		CHECK(consumers[c].client.generation == generation);
	}
	CHECK(commit_all() == (1u << PARTITIONS) - 1);

	rig_pass(SESSION_MS);
	if (has_home) {
		disk_flush();
		disk_fini();
		rig_pass(TURN_MS);
	}
	CHECK(rig.allocation_count == 0);
	rig_fini();
}

static void groups_stay_safe_and_converge(void **state)
{
	static const int reached[] = {
		KAFKA_NOT_COORDINATOR,	     KAFKA_ILLEGAL_GENERATION, KAFKA_UNKNOWN_MEMBER_ID,
		KAFKA_REBALANCE_IN_PROGRESS, KAFKA_MEMBER_ID_REQUIRED, KAFKA_GROUP_MAX_SIZE_REACHED,
		KAFKA_FENCED_INSTANCE_ID,
	};

	(void)state;
	for (seed = 1; seed <= SEEDS; seed += SEED_STEP) {
		has_home = false;
		run_seed();
		has_home = true;
		run_seed();
	}
	for (size_t r = 0; r < sizeof(reached) / sizeof(*reached); r++)
		assert_int_not_equal(error_counts[reached[r]], 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(groups_stay_safe_and_converge),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
