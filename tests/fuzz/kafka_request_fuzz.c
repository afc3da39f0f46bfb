/*
 * A series of Kafka requests, each after a byte with its length; a length of 0 lets time pass.
 * A request that decodes reads the same after it was encoded again. Those that need no cluster also
 * run, and the groups stay sound. The member id "0" stands for a group's oldest member, and so on.
 */
#include "consensus/base/assert.h"
#include "control/gateway/groups/consumers.h"
#include "control/gateway/server/connection.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

#define WAITING_MAX 8

#define SHAPE(name, key, first, last, flexible) [key] = kafka_##name##_request_shape,
static const struct kafka_shape *(*const shapes[])(void) = {KAFKA_APIS(SHAPE)};

static const struct quorate_partition partitions[] = {
	{.group = 1}, {.group = 2}, {.group = 3}, {.group = 4}};
static struct kafka_topic topics[] = {{{(const uint8_t *)"a", 1}, partitions, 3},
				      {{(const uint8_t *)"b", 1}, partitions + 3, 1}};
static struct kafka_connection connection;
static struct kafka_gateway gateway;

static void expect_round_trip(struct kafka_request *request, const struct kafka_shape *shape)
{
	struct kafka_buffer first = {0};
	struct kafka_buffer second = {0};
	struct qr_reader reader;
	const void *again;

	(void)kafka_buffer_reserve(&first, 0);
	QR_ASSERT(kafka_encode(&first, shape, request->dialect, request->in));
	reader = qr_reader_over(first.data, first.size_bytes);
	again = kafka_decode(&reader, shape, request->dialect, &request->pool);
	QR_ASSERT(again != NULL && qr_reader_left(&reader) == 0);
	QR_ASSERT(kafka_encode(&second, shape, request->dialect, again));
	QR_ASSERT(kafka_is_same((struct qr_span){first.data, first.size_bytes},
				(struct qr_span){second.data, second.size_bytes}));
	kafka_buffer_fini(&first);
	kafka_buffer_fini(&second);
}

static void name_member(struct kafka_request *request, struct qr_span *id)
{
	const struct kafka_group *group = LIST_FIRST(&gateway.groups.groups);
	const struct kafka_member *member = group != NULL ? TAILQ_FIRST(&group->members) : NULL;

	if (id->size_bytes != 1)
		return;
	for (unsigned left = id->data[0] % 4u; left != 0 && member != NULL; left--)
		member = TAILQ_NEXT(member, link);
	if (member != NULL)
		*id = kafka_pool_copy(&request->pool, kafka_text(member->id));
}

/** A Fetch needs a cluster, but its session does not. */
static void expand_fetch(struct kafka_request *request)
{
	struct kafka_fetch_session *session = &connection.fetch_session;

	(void)kafka_fetch_session_expand(session, request->in, request->dialect, 1, &request->pool);
	QR_ASSERT((session->id == 0) == (session->rows.size_bytes == 0));
	expect_round_trip(request, kafka_fetch_request_shape());
}

/** Returns false if the request needs a cluster. */
static bool prepare(struct kafka_request *request, unsigned key)
{
	request->connection = &connection;
	request->storing.has_ended = true; /* there is no daemon to create a log */
	if (key == KAFKA_KEY_fetch) {
		expand_fetch(request);
	} else if (key == KAFKA_KEY_join_group) {
		name_member(request, &((struct kafka_join_group_request *)request->in)->member);
	} else if (key == KAFKA_KEY_sync_group) {
		struct kafka_sync_group_request *in = request->in;

		name_member(request, &in->member);
		for (uint32_t a = 0; a < in->assignments.count; a++)
			name_member(request, &in->assignments.at[a].member);
	} else if (key == KAFKA_KEY_heartbeat) {
		name_member(request, &((struct kafka_heartbeat_request *)request->in)->member);
	} else if (key == KAFKA_KEY_leave_group) {
		name_member(request, &((struct kafka_leave_group_request *)request->in)->member);
	}
	if (key == KAFKA_KEY_consumer_group_heartbeat || key == KAFKA_KEY_consumer_group_describe)
		return true;
	return key >= KAFKA_KEY_find_coordinator && key <= KAFKA_KEY_api_versions &&
	       key != KAFKA_KEY_sasl_handshake;
}

static void expect_sound_ownerships(const struct kafka_group *group)
{
	KAFKA_EACH_OWNERSHIP (row, group) {
		QR_ASSERT(group->state == KAFKA_CONSUMER && !row->is_marked);
		QR_ASSERT(row == kafka_assignment_find(group, row->topic, row->index));
		QR_ASSERT(row->owner != NULL ? !row->owner->is_pending : !row->is_revoking);
		QR_ASSERT(row->target == NULL || !row->target->is_pending);
	}
}

static void expect_sound_groups(void)
{
	for (const struct kafka_group *group = LIST_FIRST(&gateway.groups.groups); group != NULL;
	     group = LIST_NEXT(group, link)) {
		const struct kafka_member *member;
		uint32_t count = 0;

		TAILQ_FOREACH (member, &group->members, link) {
			count++;
			if (group->state == KAFKA_PREPARING_REBALANCE ||
			    group->state == KAFKA_CONSUMER || member->is_pending)
				continue;
			QR_ASSERT(group->leader != NULL);
			QR_ASSERT(kafka_member_metadata(member, group->protocol) != NULL);
		}
		QR_ASSERT(count == group->member_count);
		expect_sound_ownerships(group);
	}
}

static struct kafka_request *start(struct qr_span frame)
{
	const char *problem;
	struct kafka_request *request = kafka_request_create(&gateway, frame, &problem);

	if (request == NULL)
		return NULL;
	if (request->in != NULL)
		expect_round_trip(request, shapes[frame.data[1]]());
	if (prepare(request, frame.data[1]))
		return request;
	kafka_request_destroy(request);
	return NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct qr_reader reader = qr_reader_over(data, size_bytes);
	struct kafka_request *waiting[WAITING_MAX] = {0};

	gateway = (struct kafka_gateway){
		.transaction_max_ns = WIRE_RELAYED_OPEN_MAX_MS * QR_MS,
		.loops = &gateway,
		.now_ns = (qr_ns)1 << 62, /* beyond the real clock, so that no handler yields */
		.topics.all = topics,
		.topics.is_known = true,
		.topics.health = &gateway.poller.health,
		.brokers = {.self = 1, .alive = qr_nodes_of(1)},
		.groups = {.brokers = &gateway.brokers,
			   .resize = reallocarray,
			   .release = free,
			   .find_topic = kafka_consumers_find_topic},
	};
	qr_prng_init(&gateway.groups.prng, 1);
	kafka_coordinator_begin(&gateway.groups, gateway.now_ns);
	for (unsigned step = 0; qr_reader_left(&reader) != 0; step++) {
		struct qr_span frame = {.size_bytes = qr_read_u8(&reader)};
		struct kafka_request **place = &waiting[step % WAITING_MAX];

		frame.data = qr_read_bytes(&reader, frame.size_bytes);
		if (frame.size_bytes == 0) {
			gateway.now_ns += 4 * QR_SECOND;
			kafka_coordinator_begin(&gateway.groups, gateway.now_ns);
			kafka_classic_tick(&gateway.groups);
		} else if (frame.data != NULL) {
			if (*place != NULL)
				kafka_request_destroy(*place);
			*place = start(frame);
		}
		for (unsigned w = 0; w < WAITING_MAX; w++) {
			if (waiting[w] == NULL)
				continue;
			/* One topic comes and goes. ListGroups would ask the topics' nodes. */
			gateway.topics.count =
				waiting[w]->key != KAFKA_KEY_list_groups ? 1 + step / 5 % 2 : 0;
			kafka_request_advance(waiting[w]);
		}
		expect_sound_groups();
	}
	for (unsigned w = 0; w < WAITING_MAX; w++) {
		if (waiting[w] != NULL)
			kafka_request_destroy(waiting[w]);
	}
	kafka_buffer_fini(&connection.fetch_session.rows);
	connection.fetch_session.id = 0;
	kafka_coordinator_fini(&gateway.groups);
	QR_ASSERT(gateway.groups.used_bytes == 0 && gateway.groups.group_count == 0);
	return 0;
}
