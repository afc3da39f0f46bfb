/*
 * STATUS and STATUS_REPLY: what one replication core knows of itself. Owns no state.
 * The byte table is docs/formats/wire.md.
 */
#include "consensus/base/assert.h"
#include "consensus/contract/replica.h"
#include "consensus/wire/client.h"
#include "consensus/wire/message.h"
#include "consensus/wire/rows.h"

#define COUNTERS 13 /* u64 fields from uptime_ns to scrubbed_bytes */

_Static_assert(8 + 8 + COUNTERS * 8 + WIRE_DROPS * 8 + WIRE_STAGES * 24 + 3 * 4 ==
		       WIRE_STATUS_REPLY_BYTES,
	       "the fixed fields of a status reply");
_Static_assert(4 + 4 + 8 + 8 * 8 + 3 * 8 == WIRE_STATUS_GROUP_BYTES, "the fixed fields of a group");
_Static_assert(1 + 1 + 8 + 8 == WIRE_STATUS_PEER_BYTES, "the fields of a peer");

static const char *const drop_names[WIRE_DROPS] = {
	[WIRE_DROP_MALFORMED] = "malformed", [WIRE_DROP_VERSION] = "version",
	[WIRE_DROP_CHECKSUM] = "checksum",   [WIRE_DROP_FOREIGN] = "foreign",
	[WIRE_DROP_REPLAYED] = "replayed",   [WIRE_DROP_UNKNOWN_GROUP] = "unknown_group",
	[WIRE_DROP_NOT_PEER] = "not_peer",   [WIRE_DROP_STALE] = "stale",
	[WIRE_DROP_NO_ROOM] = "no_room",
};

const char *wire_drop_name(enum wire_drop drop)
{
	return (unsigned)drop < WIRE_DROPS ? drop_names[drop] : "unknown";
}

void wire_put_status(struct qr_writer *writer, const struct wire_status *status)
{
	uint8_t *header = wire_message_begin(writer, WIRE_STATUS, 0);

	qr_write_u64(writer, status->request);
	qr_write_u32(writer, status->first);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_status(const struct wire_message *message, struct wire_status *ret_status)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_STATUS);
	struct wire_status status;

	status.request = qr_read_u64(&reader);
	status.first = qr_read_u32(&reader);
	return wire_message_accept(&reader, ret_status, &status, sizeof(status));
}

/* The low half of a byte is in force, and the high half is wanted. */
static void put_rules(struct qr_writer *writer, const struct wire_status_group *group)
{
	const struct qr_rules *rules = &group->configuration.rules;

	qr_write_u8(writer, (uint8_t)(rules->engine | group->wanted.engine << 4));
	qr_write_u8(writer, (uint8_t)(rules->commit_quorum | group->wanted.commit_quorum << 4));
	qr_write_u8(writer, rules->commit_quorum_outgoing);
}

static void get_rules(struct qr_reader *reader, struct wire_status_group *ret_group)
{
	uint8_t engines = qr_read_u8(reader);
	uint8_t quorums = qr_read_u8(reader);

	ret_group->configuration.rules = (struct qr_rules){
		engines & 15, quorums & 15, wire_read_at_most(reader, QR_VOTERS_MAX - 1)};
	ret_group->wanted = (struct qr_rules){engines >> 4, quorums >> 4, 0};
	wire_require(reader, (engines & 15) <= QR_ENGINE_PAXOS && engines >> 4 <= QR_ENGINE_PAXOS &&
				     (quorums & 15) < QR_VOTERS_MAX &&
				     quorums >> 4 < QR_VOTERS_MAX);
}

static void put_group(struct qr_writer *writer, const struct wire_status_group *group,
		      bool has_rules)
{
	QR_ASSERT(group->peer_count <= WIRE_STATUS_PEERS);

	qr_write_u32(writer, group->group);
	qr_write_u8(writer, group->role);
	qr_write_u8(writer, group->leader);
	qr_write_u8(writer, group->condition);
	qr_write_u8(writer, group->durability);
	qr_write_u32(writer, group->sessions);
	qr_write_u8(writer, (uint8_t)group->peer_count);
	if (has_rules) {
		put_rules(writer, group);
	} else {
		qr_write_zeros(writer, 3);
	}
	qr_write_u64(writer, group->term);
	qr_write_u64(writer, group->last);
	qr_write_u64(writer, group->durable);
	qr_write_u64(writer, group->commit);
	qr_write_u64(writer, group->start);
	qr_write_u64(writer, group->end);
	qr_write_u64(writer, group->log_bytes);
	qr_write_u64(writer, group->elections);
	qr_write_u64(writer, group->configuration.voters);
	qr_write_u64(writer, group->configuration.voters_outgoing);
	qr_write_u64(writer, group->configuration.learners);
	for (uint32_t i = 0; i < group->peer_count; i++) {
		qr_write_u8(writer, group->peers[i].node);
		qr_write_u8(writer, group->peers[i].connected);
		qr_write_u64(writer, group->peers[i].match);
		qr_write_u64(writer, group->peers[i].lag_bytes);
	}
}

static void get_group(struct qr_reader *reader, bool has_rules, struct wire_status_group *ret_group)
{
	ret_group->group = qr_read_u32(reader);
	ret_group->role = wire_read_at_most(reader, WIRE_ROLE_NON_VOTER);
	ret_group->leader = wire_read_node(reader);
	ret_group->condition = wire_read_at_most(reader, WIRE_STATUS_MAX);
	ret_group->durability = wire_read_at_most(reader, WIRE_DURABLE_MEMORY);
	ret_group->sessions = qr_read_u32(reader);
	ret_group->peer_count = wire_read_at_most(reader, WIRE_STATUS_PEERS);
	if (has_rules) {
		get_rules(reader, ret_group);
	} else {
		wire_read_zeros(reader, 3);
	}
	ret_group->term = qr_read_u64(reader);
	ret_group->last = qr_read_u64(reader);
	ret_group->durable = qr_read_u64(reader);
	ret_group->commit = qr_read_u64(reader);
	ret_group->start = qr_read_u64(reader);
	ret_group->end = qr_read_u64(reader);
	ret_group->log_bytes = qr_read_u64(reader);
	ret_group->elections = qr_read_u64(reader);
	ret_group->configuration.voters = qr_read_u64(reader);
	ret_group->configuration.voters_outgoing = qr_read_u64(reader);
	ret_group->configuration.learners = qr_read_u64(reader);
	for (uint32_t i = 0; !reader->failed && i < ret_group->peer_count; i++) {
		ret_group->peers[i].node = wire_read_node(reader);
		ret_group->peers[i].connected = wire_read_bool(reader);
		ret_group->peers[i].match = qr_read_u64(reader);
		ret_group->peers[i].lag_bytes = qr_read_u64(reader);
	}
}

bool wire_put_replica_row(struct wire_rows *rows, const struct wire_replica_row *row)
{
	uint8_t bytes[WIRE_ROW_BYTES_MAX];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	qr_write_u8(&writer, row->knows_members);
	qr_write_u8(&writer, row->has_consumers);
	qr_write_u64(&writer, row->members_index);
	put_group(&writer, &row->status, true);
	wire_put_health_row(&writer, &row->health);
	qr_write_u64(&writer, row->revision);
	qr_write_u32(&writer, row->settings_sum);
	qr_write_u8(&writer, row->machine);
	return wire_rows_put(rows, &writer);
}

bool wire_next_replica_row(struct wire_rows *rows, struct wire_replica_row *ret_row)
{
	struct qr_reader reader = wire_rows_next(rows);

	*ret_row = (struct wire_replica_row){.knows_members = wire_read_bool(&reader)};
	ret_row->has_consumers = wire_read_bool(&reader);
	ret_row->members_index = qr_read_u64(&reader);
	get_group(&reader, true, &ret_row->status);
	wire_get_health_row(&reader, &ret_row->health);
	ret_row->revision = qr_read_u64(&reader);
	ret_row->settings_sum = qr_read_u32(&reader);
	ret_row->machine = qr_read_u8(&reader);
	return !reader.failed;
}

static void put_groups(struct qr_writer *writer, const struct wire_status_reply *reply)
{
	qr_write_u32(writer, reply->group_count);
	for (uint32_t i = 0; i < reply->group_count; i++)
		put_group(writer, &reply->groups[i], (reply->first & WIRE_STATUS_RULES) != 0);
}

static void get_groups(struct qr_reader *reader, struct wire_status_reply *ret_reply)
{
	ret_reply->group_count = qr_read_u32(reader);
	wire_require(reader, ret_reply->group_count <= WIRE_STATUS_GROUPS);
	for (uint32_t i = 0; !reader->failed && i < ret_reply->group_count; i++) {
		get_group(reader, (ret_reply->first & WIRE_STATUS_RULES) != 0,
			  &ret_reply->groups[i]);
	}
}

static void put_counters(struct qr_writer *writer, const struct wire_status_reply *reply)
{
	qr_write_u64(writer, reply->uptime_ns);
#define PUT(name) qr_write_u64(writer, reply->name);
	WIRE_COUNTERS(PUT)
	for (unsigned i = 0; i < WIRE_DROPS; i++)
		qr_write_u64(writer, reply->drops[i]);
	for (unsigned i = 0; i < WIRE_STAGES; i++) {
		qr_write_u64(writer, reply->stages[i].count);
		qr_write_u64(writer, reply->stages[i].p50_ns);
		qr_write_u64(writer, reply->stages[i].p99_ns);
	}
}

static void get_counters(struct qr_reader *reader, struct wire_status_reply *ret_reply)
{
	ret_reply->uptime_ns = qr_read_u64(reader);
#define GET(name) ret_reply->name = qr_read_u64(reader);
	WIRE_COUNTERS(GET)
	for (unsigned i = 0; i < WIRE_DROPS; i++)
		ret_reply->drops[i] = qr_read_u64(reader);
	for (unsigned i = 0; i < WIRE_STAGES; i++) {
		ret_reply->stages[i].count = qr_read_u64(reader);
		ret_reply->stages[i].p50_ns = qr_read_u64(reader);
		ret_reply->stages[i].p99_ns = qr_read_u64(reader);
	}
}

void wire_put_status_reply(struct qr_writer *writer, const struct wire_status_reply *reply)
{
	uint8_t *header = wire_message_begin(writer, WIRE_STATUS_REPLY, 0);

	QR_ASSERT(reply->group_count <= WIRE_STATUS_GROUPS);

	qr_write_u64(writer, reply->request);
	qr_write_u8(writer, reply->node);
	qr_write_u8(writer, reply->core);
	qr_write_u8(writer, reply->cores);
	qr_write_u8(writer, reply->direct_io);
	qr_write_u8(writer, reply->form);
	qr_write_zeros(writer, 3);
	if (reply->form == WIRE_FORM_COUNTERS)
		put_counters(writer, reply);
	qr_write_u32(writer, reply->total);
	qr_write_u32(writer, reply->first);
	if (reply->form == WIRE_FORM_COUNTERS) {
		put_groups(writer, reply);
	} else if (reply->form == WIRE_FORM_ROWS) {
		wire_put_health(writer, &reply->health);
		qr_write_u32(writer, reply->role_changes);
	}
	qr_write_bytes(writer, reply->rows.data, reply->rows.size_bytes);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_status_reply(const struct wire_message *message,
				    struct wire_status_reply *ret_reply)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_STATUS_REPLY);
	struct wire_status_reply reply = {0};

	reply.request = qr_read_u64(&reader);
	reply.node = wire_read_node(&reader);
	reply.core = qr_read_u8(&reader);
	reply.cores = qr_read_u8(&reader);
	reply.direct_io = wire_read_bool(&reader);
	reply.form = wire_read_at_most(&reader, WIRE_FORM_ROWS);
	wire_read_zeros(&reader, 3);
	if (reply.form == WIRE_FORM_COUNTERS)
		get_counters(&reader, &reply);
	reply.total = qr_read_u32(&reader);
	reply.first = qr_read_u32(&reader);
	if (reply.form == WIRE_FORM_COUNTERS) {
		get_groups(&reader, &reply);
	} else if (reply.form == WIRE_FORM_ROWS) {
		wire_get_health(&reader, &reply.health);
		reply.role_changes = qr_read_u32(&reader);
	}
	if (reply.form != WIRE_FORM_COUNTERS)
		reply.rows = wire_read_rest(&reader);
	return wire_message_accept(&reader, ret_reply, &reply, sizeof(reply));
}
