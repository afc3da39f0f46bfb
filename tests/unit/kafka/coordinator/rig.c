#include "tests/unit/kafka/coordinator/rig.h"

#include <stdlib.h>

struct rig rig;

static void *resize(void *memory, size_t count, size_t size_bytes)
{
	if (qr_prng_below(&rig.prng, 100) < rig.failure_percent)
		return NULL;
	rig.allocation_count += memory == NULL;
	rig.resize_count++;
	return reallocarray(memory, count, size_bytes);
}

static void release(void *memory)
{
	rig.allocation_count -= memory != NULL;
	free(memory);
}

void rig_init(uint64_t seed)
{
	rig = (struct rig){
		.brokers = {.self = 1, .alive = qr_nodes_of(1)},
		.coordinator = {.brokers = &rig.brokers, .resize = resize, .release = release},
	};
	qr_prng_init(&rig.prng, seed);
	qr_prng_init(&rig.coordinator.prng, ~seed);
	rig_pass(60000);
}

void rig_fini(void)
{
	kafka_coordinator_fini(&rig.coordinator);
	assert_int_equal(rig.allocation_count, 0);
}

void rig_pass(uint64_t ms)
{
	kafka_coordinator_begin(&rig.coordinator, rig.coordinator.now_ns + ms * QR_MS);
	kafka_classic_tick(&rig.coordinator);
}

void rig_set_others(bool are_alive)
{
	enum kafka_probe_event event = are_alive ? KAFKA_PROBE_ANSWERED : KAFKA_PROBE_LOST;

	for (qr_node node = 2; node <= 16; node++) {
		for (int attempt = 0; attempt < 2; attempt++)
			(void)kafka_brokers_step(&rig.brokers, node, event, rig.coordinator.now_ns);
	}
	assert_int_equal(kafka_coordinator_owns(&rig.coordinator, kafka_text("g")), !are_alive);
}

void client_init(struct client *client, const char *instance)
{
	*client = (struct client){.generation = -1, .version = instance != NULL ? 9 : 3};
	client->offers[0].name = kafka_text("range");
	client->offers[1].name = kafka_text("sticky");
	client->offers[0].metadata = client->offers[1].metadata = kafka_text("orders");
	client->join = (struct kafka_join_group_request){
		.group = kafka_text("g"),
		.session_timeout_ms = SESSION_MS,
		.rebalance_timeout_ms = REBALANCE_MS,
		.instance = instance != NULL ? kafka_text(instance) : (struct qr_span){0},
		.protocol_type = kafka_text("consumer"),
		.protocols = {.at = client->offers, .count = 2},
	};
}

struct kafka_caller client_caller(const struct client *client)
{
	return (struct kafka_caller){client->join.group, kafka_text(client->id),
				     client->join.instance, client->generation};
}

int client_join(struct client *client)
{
	client->join.member = kafka_text(client->id);
	client->context =
		(struct kafka_join){.version = client->version, .client = client->context.client};
	client->joined = (struct kafka_join_group_response){0};
	return client_poll_join(client);
}

int client_poll_join(struct client *client)
{
	struct kafka_join_group_response *out = &client->joined;

	if (!kafka_classic_join(&rig.coordinator, &client->context, &client->join, out))
		return DELAYED;
	if (out->error == KAFKA_OK || out->error == KAFKA_MEMBER_ID_REQUIRED) {
		assert_in_range(out->member.size_bytes, 1, sizeof(client->id) - 1);
		memset(client->id, 0, sizeof(client->id));
		memcpy(client->id, out->member.data, out->member.size_bytes);
		client->generation = out->generation;
	}
	return out->error;
}

int client_sync(struct client *client, struct kafka_assignment *assignments, uint32_t count)
{
	client->sync.group = client->join.group;
	client->sync.instance = client->join.instance;
	client->sync.member = kafka_text(client->id);
	client->sync.generation = client->generation;
	client->sync.assignments = (struct kafka_assignment_list){assignments, count, false};
	client->synced = (struct kafka_sync_group_response){0};
	return client_poll_sync(client);
}

int client_poll_sync(struct client *client)
{
	if (!kafka_classic_sync(&rig.coordinator, &client->sync, &client->synced))
		return DELAYED;
	return client->synced.error;
}

int client_heartbeat(const struct client *client)
{
	return kafka_classic_heartbeat(&rig.coordinator, client_caller(client));
}

int client_leave(const struct client *client)
{
	struct kafka_left_member left = {.member = kafka_text(client->id),
					 .instance = client->join.instance};
	int error = kafka_classic_leave(&rig.coordinator, client->join.group, &left, 1);

	return error != KAFKA_OK ? error : left.error;
}
