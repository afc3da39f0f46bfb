/*
 * Kafka's idempotent producers in the simulator's random worlds, with too few sessions for them.
 *
 * Each simulated client is also a gateway with the real senders (control/gateway/handlers).
 * Producers abandon their connections, stay away until they are evicted, and repeat their batches
 * elsewhere. An abandoned connection keeps sending. The oracle fails a record that is stored twice,
 * and this file checks that every batch is acknowledged in the end, stored by then, and in order.
 *
 * Usage: sim-relayed [FIRST_SEED COUNT]
 */
#include "control/gateway/handlers/sender.h"
#include "control/gateway/handlers/sequences.h"
#include "dataplane/client/core/client.h"
#include "tests/sim/story.h"

#include <stdlib.h>

#define PRODUCERS 12u
#define CONNECTIONS 48u
#define WINDOW 5u
#define BATCHES_MAX 512u
#define BATCH_RECORDS_MAX 3u
#define RECORD_BYTES 64u
#define PRODUCER_AT 43u /* in the header of a Kafka batch */
#define STEP_NS (5 * STORY_MS)
#define REQUEST_TIMEOUT_NS (15 * STORY_SECOND)

struct batch {
	uint32_t sequence;
	uint32_t count;
	uint32_t first_record; /* the oracle's number */
	uint8_t bytes[BATCH_RECORDS_MAX * (WIRE_RECORD_PREFIX_BYTES + RECORD_BYTES)];
};

struct producer {
	struct batch batches[BATCHES_MAX];
	uint32_t acknowledged; /* These three count batches. */
	uint32_t sent;
	uint32_t created;
	uint32_t sequence;
	bool has_failed; /* The producer awaits all responses, and then repeats its oldest batch. */
	qr_offset end;
	qr_ns wakes_ns;
	struct connection *connection;
};

struct gateway {
	struct kafka_gateway loop;
	struct sim_client *client;
	uint32_t incarnation; /* of the client, when the senders began */
	qr_ns resumes_ns;
};

struct call {
	const struct batch *batch;
	struct kafka_request request;
	struct kafka_append append;
	struct kafka_produced_partition result;
};

struct connection {
	struct gateway *gateway; /* NULL: the connection is closed */
	struct producer *producer;
	struct kafka_buffer sequences;
	struct call calls[WINDOW];
	uint32_t answered; /* These three count calls. */
	uint32_t queued;
	uint32_t received;
};

static struct sim_world *world;
static struct producer producers[PRODUCERS];
static struct gateway gateways[SIM_CLIENTS_MAX];
static struct connection connections[CONNECTIONS];
static uint64_t first_seed = 1;
static uint64_t seed_count = 12;
static uint64_t duplicates;

/* ---- what the senders call; the linker dictates the names ---- */

int open_machine(struct quorate_client *client, struct dp_location location,
		 struct dp_producer_config config,
		 struct dp_producer **ret_producer) __asm__("__wrap_dp_producer_open");
void close_machine(struct quorate_client *client, struct dp_producer *producer,
		   bool ends_session) __asm__("__wrap_dp_producer_close");
bool is_abandoned(const struct kafka_request *request) __asm__("__wrap_kafka_request_is_abandoned");
bool may_wait(struct kafka_request *request, qr_ns age_ns) __asm__("__wrap_kafka_request_may_wait");

int open_machine(struct quorate_client *client, struct dp_location location,
		 struct dp_producer_config config, struct dp_producer **ret_producer)
{
	struct dp_client *machine = ((struct gateway *)client)->client->machine;
	struct qr_arena arena = {0};

	config.group = location.group;
	config.replicas = sim_all_nodes(world);
	config.shares_path = true;
	(void)dp_producer_create(&arena, machine, &config);
	assert_true(dp_arena_map(&arena));
	*ret_producer = dp_producer_create(&arena, machine, &config);
	return QUORATE_OK;
}

void close_machine(struct quorate_client *client, struct dp_producer *producer, bool ends_session)
{
	const struct gateway *gateway = (struct gateway *)client;

	assert_false(ends_session);
	if (producer == NULL)
		return;
	if (gateway->incarnation == gateway->client->incarnation)
		dp_producer_remove(producer);
	dp_arena_unmap(producer);
}

bool is_abandoned(const struct kafka_request *request)
{
	(void)request;
	return false;
}

bool may_wait(struct kafka_request *request, qr_ns age_ns)
{
	(void)age_ns;
	return world->now_ns < request->received_ns + REQUEST_TIMEOUT_NS;
}

/* ---- producers ---- */

static void create_batch(struct producer *producer)
{
	struct batch *batch = &producer->batches[producer->created++];
	struct qr_writer writer = qr_writer_over(batch->bytes, sizeof(batch->bytes));

	batch->sequence = producer->sequence;
	batch->count = (uint32_t)sim_between(world, 1, BATCH_RECORDS_MAX);
	batch->first_record = world->oracle.record_count;
	producer->sequence += batch->count;
	for (uint32_t r = 0; r < batch->count; r++) {
		uint8_t record[RECORD_BYTES];

		(void)sim_oracle_append(world, 1, record, sizeof(record));
		qr_write_u32(&writer, sizeof(record));
		qr_write_bytes(&writer, record, sizeof(record));
	}
}

/** Tell the connection's table of sequences that the call has arrived, or has succeeded. */
static void note_sequence(struct connection *connection, struct call *call, bool has_succeeded)
{
	struct kafka_produce_partition partition = {0};
	struct kafka_buffer header = {0};

	kafka_buffer_add(&header, call->batch->bytes, PRODUCER_AT);
	kafka_buffer_add_int(&header, call->append.batch.producer, 8);
	kafka_buffer_add_int(&header, 0, 2);
	kafka_buffer_add_int(&header, call->batch->sequence, 4);
	kafka_buffer_add_int(&header, call->batch->count, 4);
	partition.records = (struct qr_span){header.data, header.size_bytes};
	if (has_succeeded) {
		kafka_sequences_acknowledge(&connection->sequences, kafka_text("log"), &partition);
	} else {
		call->append.is_oldest = kafka_sequences_arrive(&connection->sequences,
								kafka_text("log"), &partition);
	}
	kafka_buffer_fini(&header);
}

static void send_next(struct producer *producer)
{
	struct connection *connection = producer->connection;
	struct call *call = &connection->calls[connection->received++ % WINDOW];
	const struct batch *batch = &producer->batches[producer->sent++];

	*call = (struct call){.batch = batch, .request.received_ns = world->now_ns};
	call->append = (struct kafka_append){
		.bytes = {batch->bytes, sizeof(batch->bytes) / BATCH_RECORDS_MAX * batch->count},
		.batch = {.producer = producer - producers,
			  .sequence = (int32_t)batch->sequence,
			  .count = (int32_t)batch->count},
		.location.group = 1,
		.result = &call->result,
		.request = &call->request,
	};
	note_sequence(connection, call, false);
}

static void take_response(struct producer *producer, const struct call *call)
{
	qr_offset offset = world->oracle.records[call->batch->first_record].offset;
	int16_t error = call->result.error;

	if (error == KAFKA_REQUEST_TIMED_OUT) {
		producer->has_failed = true;
		return;
	}
	if ((error != KAFKA_OK && error != KAFKA_DUPLICATE_SEQUENCE_NUMBER) ||
	    offset == UINT64_MAX || offset < producer->end) {
		sim_fail(world, 14, "producer %ld gets code %d for sequence %u, which is at %ld",
			 (long)(producer - producers), error, call->batch->sequence, (long)offset);
	}
	if (producer->has_failed)
		return;
	if (error == KAFKA_OK)
		offset = (qr_offset)call->result.base_offset;
	for (uint32_t r = 0; r < call->batch->count; r++)
		sim_oracle_acked(world, call->batch->first_record + r, offset + r);
	duplicates += error != KAFKA_OK;
	producer->end = offset + call->batch->count;
	producer->acknowledged++;
}

/** Returns false if abandoned connections take all the room. */
static bool connect_anywhere(struct producer *producer)
{
	for (uint32_t c = 0; c < CONNECTIONS && producer->connection == NULL; c++) {
		if (connections[c].gateway != NULL)
			continue;
		connections[c].gateway =
			&gateways[sim_between(world, 0, world->plan->client_count - 1)];
		connections[c].producer = producer;
		producer->connection = &connections[c];
		producer->has_failed = true;
	}
	return producer->connection != NULL;
}

static void run_producer(struct producer *producer, bool is_calm)
{
	if (world->now_ns < producer->wakes_ns || !connect_anywhere(producer))
		return;
	if (producer->has_failed &&
	    producer->connection->answered == producer->connection->received) {
		producer->has_failed = false;
		producer->sent = producer->acknowledged;
	}
	while (!is_calm && producer->created < BATCHES_MAX &&
	       producer->created < producer->acknowledged + WINDOW && sim_percent(world, 40))
		create_batch(producer);
	while (!producer->has_failed && producer->sent < producer->created)
		send_next(producer);
	producer->wakes_ns = world->now_ns + sim_between(world, 5, 100) * STORY_MS;
	if (!is_calm && sim_percent(world, 15)) {
		producer->wakes_ns +=
			sim_between(world, 0, sim_percent(world, 30) ? 100 : 6000) * STORY_MS;
		if (sim_percent(world, 70))
			producer->connection = NULL;
	}
}

/* ---- gateways ---- */

static void close_connection(struct connection *connection)
{
	if (connection->producer->connection == connection)
		connection->producer->connection = NULL;
	kafka_buffer_fini(&connection->sequences);
	*connection = (struct connection){0};
}

static void serve(struct connection *connection)
{
	bool is_heard = connection->producer->connection == connection;

	while (connection->queued < connection->received &&
	       kafka_senders_append(&connection->gateway->loop,
				    &connection->calls[connection->queued % WINDOW].append))
		connection->queued++;
	for (; connection->answered < connection->queued; connection->answered++) {
		struct call *call = &connection->calls[connection->answered % WINDOW];

		if (call->request.pending_batches != 0)
			return;
		if (call->result.error == KAFKA_OK)
			note_sequence(connection, call, true);
		if (is_heard)
			take_response(connection->producer, call);
	}
	if (!is_heard && connection->answered == connection->received)
		close_connection(connection);
}

static void restart(struct gateway *gateway)
{
	kafka_senders_fini(&gateway->loop);
	gateway->incarnation = gateway->client->incarnation;
	for (uint32_t c = 0; c < CONNECTIONS; c++) {
		if (connections[c].gateway == gateway)
			close_connection(&connections[c]);
	}
}

static void run_gateway(struct gateway *gateway, bool is_calm)
{
	if (gateway->incarnation != gateway->client->incarnation)
		restart(gateway);
	if (world->now_ns < gateway->resumes_ns || gateway->client->again)
		return;
	gateway->loop.now_ns = world->now_ns;
	kafka_senders_tick(&gateway->loop);
	for (uint32_t c = 0; c < CONNECTIONS; c++) {
		if (connections[c].gateway != gateway)
			continue;
		if (connections[c].answered < connections[c].received)
			sim_client_wake(world, gateway->client->id, world->now_ns);
		if (!is_calm && connections[c].queued < connections[c].received &&
		    sim_between(world, 0, 80) == 0) {
			gateway->resumes_ns =
				world->now_ns + sim_between(world, 0, 8) * STORY_SECOND;
		}
		serve(&connections[c]);
	}
}

/* ---- worlds ---- */

/** Returns true if all batches are acknowledged. */
static bool step(bool is_calm)
{
	bool is_done = true;

	for (uint32_t p = 0; p < PRODUCERS; p++) {
		run_producer(&producers[p], is_calm);
		is_done &= producers[p].acknowledged == producers[p].created;
	}
	for (uint32_t g = 0; g < world->plan->client_count; g++)
		run_gateway(&gateways[g], is_calm);
	return is_done;
}

static void run_world(uint64_t seed)
{
	static struct kafka_health health;
	static struct dp_config config;
	struct story *story = story_create(seed, 3);
	struct sim_plan *plan = &story->plan;

	sim_plan_make(plan, seed, 40, seed % 3 == 0); /* An abort switches the log to format 4. */
	plan->has_gateways = true;
	plan->has_rivals = false;   /* A fence would refuse the producers. */
	plan->security_step_ns = 0; /* The clients' tickets allow no skips. */
	plan->sessions_max =
		plan->client_count * (plan->producers_per_group + plan->has_transactions) + 4;
	config.election_timeout_ms = (uint32_t)(plan->election_timeout_ns / STORY_MS);
	world = &story->world;
	story_start(story);
	memset(producers, 0, sizeof(producers));
	for (uint32_t g = 0; g < plan->client_count; g++) {
		memset(&gateways[g], 0, sizeof(gateways[g]));
		gateways[g].client = &world->clients[g + 1];
		gateways[g].loop.client = (struct quorate_client *)&gateways[g];
		gateways[g].loop.config = &config;
		gateways[g].loop.topics.health = &health;
	}
	config.record_max_bytes = plan->record_max_bytes;
	while (world->now_ns < world->start_ns + plan->calm_at_ns) {
		(void)step(false);
		story_run(story, STEP_NS);
	}
	sim_faults_end_all(world);
	STORY_AWAIT_IN(story, STEP_NS, 120 * STORY_SECOND, step(true));
	for (uint32_t g = 0; g < plan->client_count; g++)
		restart(&gateways[g]);
	story_end(story);
}

static void evicted_producers_lose_and_repeat_no_record(void **state)
{
	(void)state;
	for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed++)
		run_world(seed);
	print_message("# %lu batches were repeated after an eviction\n", (unsigned long)duplicates);
	assert_true(duplicates != 0 || seed_count == 1);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(evicted_producers_lose_and_repeat_no_record),
	};

	if (argc == 3) {
		first_seed = strtoull(argv[1], NULL, 10);
		seed_count = strtoull(argv[2], NULL, 10);
	}
	return cmocka_run_group_tests_name("sim/relayed", tests, NULL, NULL);
}
