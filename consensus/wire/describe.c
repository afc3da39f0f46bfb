/*
 * DESCRIBE, DESCRIPTION and ADDRESSES: which logs there are, where they live, who leads them, how
 * nodes are reached. Owns no state.
 * The byte table is docs/formats/wire.md.
 */
#include "consensus/base/assert.h"
#include "consensus/base/cursor.h"
#include "consensus/wire/client.h"
#include "consensus/wire/message.h"
#include "consensus/wire/rows.h"

#define FIXED_BYTES (8 + 4 + 4 + 1 + 1 + 2)
#define PARTITION_BYTES_MAX (4 + 4 + 8 + 1 + 1 + 1 + WIRE_NAME_MAX)
#define ROW_BYTES_MAX (8 + 8 + 4 + 1 + PARTITION_BYTES_MAX) /* with the policy */
#define NODE_BYTES (1 + 1 + 2 + 4)
#define ADDRESS_BYTES (16 + 2)
#define VERSION_BYTES (8 + 8)
#define ADVERTISED_BYTES (1 + 2 * (16 + 2))
/* A datagram with a description of so many nodes, of which `advertised` are in ADVERTISED. */
#define BYTES_WITHOUT_PARTITIONS(nodes, advertised)                                                \
	(WIRE_HEADER_BYTES + 4 * WIRE_MESSAGE_HEADER_BYTES + FIXED_BYTES + VERSION_BYTES +         \
	 (nodes) * (NODE_BYTES + ADDRESS_BYTES) + (advertised)*ADVERTISED_BYTES)

_Static_assert(BYTES_WITHOUT_PARTITIONS(WIRE_DESCRIPTION_NODES, 0) +
			       WIRE_DESCRIPTION_PARTITIONS * PARTITION_BYTES_MAX <=
		       WIRE_DATAGRAM_MIN,
	       "a full description and its addresses fit the smallest datagram");
_Static_assert(BYTES_WITHOUT_PARTITIONS(WIRE_DESCRIPTION_NODES, WIRE_DESCRIPTION_NODES) +
			       ROW_BYTES_MAX * 5 / 4 <=
		       WIRE_DATAGRAM_MIN,
	       "advertised addresses leave room for a partition, also as a row");

bool wire_is_locked_out(const struct wire_description *description)
{
	uint32_t hidden = 0;

	for (uint32_t i = 0; i < description->node_count; i++)
		hidden += qr_ip_is_none(description->nodes[i].ip);
	return description->first == 0 && hidden != 0 && 2 * hidden >= description->node_count &&
	       (description->partition_count == 0 || description->partitions[0].leader == 0);
}

void wire_put_describe(struct qr_writer *writer, const struct wire_describe *describe)
{
	uint8_t *header = wire_message_begin(writer, WIRE_DESCRIBE, 0);

	qr_write_u64(writer, describe->request);
	qr_write_u32(writer, describe->first);
	wire_message_end(writer, header, 0);
	if (describe->log[0] == '\0')
		return;
	header = wire_message_begin(writer, (enum wire_type)WIRE_WANTED, 0);
	qr_name_write(writer, describe->log);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_describe(const struct wire_message *message,
				struct wire_describe *ret_describe)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_DESCRIBE);
	struct wire_describe describe = {0};

	describe.request = qr_read_u64(&reader);
	describe.first = qr_read_u32(&reader);
	return wire_message_accept(&reader, ret_describe, &describe, sizeof(describe));
}

enum qr_error wire_next_wanted(struct qr_reader *rest, struct wire_describe *describe)
{
	char log[QR_NAME_MAX + 1];
	qr_group group;

	if (!wire_enter_last(rest, WIRE_WANTED, &group))
		return QR_OK;
	qr_name_read(rest, log);
	wire_require(rest, qr_name_is_valid((struct qr_span){(const uint8_t *)log, strlen(log)}));
	if (!wire_message_is_whole(rest))
		return QR_MALFORMED;
	memcpy(describe->log, log, sizeof(describe->log));
	return QR_OK;
}

static void put_partition(struct qr_writer *writer, const struct wire_partition *partition)
{
	QR_ASSERT(partition->name[0] != '\0' && strlen(partition->name) <= WIRE_NAME_MAX);

	qr_write_u32(writer, partition->group);
	qr_write_u32(writer, partition->partition);
	qr_write_u64(writer, partition->replicas);
	qr_write_u8(writer, partition->leader);
	qr_write_u8(writer, partition->durability);
	qr_name_write(writer, partition->name);
}

static void get_partition(struct qr_reader *reader, struct wire_partition *ret_partition)
{
	size_t name_bytes;
	const uint8_t *name;

	*ret_partition = (struct wire_partition){0};
	ret_partition->group = qr_read_u32(reader);
	ret_partition->partition = qr_read_u32(reader);
	ret_partition->replicas = qr_read_u64(reader);
	wire_require(reader, (ret_partition->replicas & 1) == 0);
	ret_partition->leader = wire_read_node(reader);
	ret_partition->durability = wire_read_at_most(reader, WIRE_DURABLE_MEMORY);
	name_bytes = wire_read_at_most(reader, WIRE_NAME_MAX);
	name = qr_read_bytes(reader, name_bytes);
	if (name == NULL)
		return;
	wire_require(reader, qr_name_is_valid((struct qr_span){name, name_bytes}));
	memcpy(ret_partition->name, name, name_bytes);
}

bool wire_put_partition_row(struct wire_rows *rows, const struct wire_partition *row)
{
	uint8_t bytes[ROW_BYTES_MAX];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	qr_write_u64(&writer, row->policy.kafka_behind_ms);
	qr_write_u64(&writer, row->policy.kafka_ahead_ms);
	qr_write_u32(&writer, row->policy.record_max_bytes);
	qr_write_u8(&writer, row->policy.has_append_time);
	put_partition(&writer, row);
	return wire_rows_put(rows, &writer);
}

bool wire_next_partition_row(struct wire_rows *rows, struct wire_partition *ret_row)
{
	struct qr_reader reader = wire_rows_next(rows);
	struct wire_policy policy;

	policy.kafka_behind_ms = qr_read_u64(&reader);
	policy.kafka_ahead_ms = qr_read_u64(&reader);
	policy.record_max_bytes = qr_read_u32(&reader);
	policy.has_append_time = wire_read_at_most(&reader, 1) != 0;
	get_partition(&reader, ret_row);
	ret_row->policy = policy;
	return !reader.failed;
}

static void put_endpoint(struct qr_writer *writer, const struct wire_endpoint *endpoint)
{
	QR_ASSERT(endpoint->node != 0 && endpoint->cores != 0);

	qr_write_u8(writer, endpoint->node);
	qr_write_u8(writer, endpoint->cores);
	qr_write_u16(writer, endpoint->port);
	qr_write_u32(writer, qr_ip_v4(endpoint->ip));
}

static void get_endpoint(struct qr_reader *reader, struct wire_endpoint *ret_endpoint,
			 qr_nodes *known)
{
	ret_endpoint->node = wire_read_node(reader);
	ret_endpoint->cores = qr_read_u8(reader);
	ret_endpoint->port = qr_read_u16(reader);
	ret_endpoint->ip = qr_ip_of_v4(qr_read_u32(reader));
	/* Somebody will divide by the cores, and add a core to the port. */
	wire_require(reader, ret_endpoint->node != 0 && ret_endpoint->cores != 0);
	wire_require(reader, ret_endpoint->port + ret_endpoint->cores - 1 <= UINT16_MAX);
	/* And find a node by its number: each is there once. */
	if (reader->failed)
		return;
	wire_require(reader, !qr_nodes_has(*known, ret_endpoint->node));
	*known |= qr_nodes_of(ret_endpoint->node);
}

static bool is_advertised(const struct wire_endpoint *node)
{
	return node->advertised.port != 0 || node->daemon.port != 0;
}

static uint32_t count_advertised(const struct wire_description *description)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < description->node_count; i++)
		count += is_advertised(&description->nodes[i]);
	return count;
}

size_t wire_description_room(const struct wire_description *description)
{
	return WIRE_DATAGRAM_MIN -
	       BYTES_WITHOUT_PARTITIONS(description->node_count, count_advertised(description));
}

void wire_put_description(struct qr_writer *writer, const struct wire_description *description)
{
	uint32_t room = (uint32_t)(wire_description_room(description) / PARTITION_BYTES_MAX);
	uint32_t count = description->partition_count < room ? description->partition_count : room;
	uint8_t *header = wire_message_begin(writer, WIRE_DESCRIPTION, 0);

	QR_ASSERT(description->partition_count <= WIRE_DESCRIPTION_PARTITIONS);
	QR_ASSERT(description->node_count <= WIRE_DESCRIPTION_NODES);

	qr_write_u64(writer, description->request);
	qr_write_u32(writer, description->total);
	qr_write_u32(writer, description->first);
	qr_write_u8(writer, (uint8_t)count);
	qr_write_u8(writer, (uint8_t)description->node_count);
	qr_write_u8(writer, description->is_denied);
	qr_write_zeros(writer, 1);
	for (uint32_t i = 0; i < count; i++)
		put_partition(writer, &description->partitions[i]);
	for (uint32_t i = 0; i < description->node_count; i++)
		put_endpoint(writer, &description->nodes[i]);
	qr_write_bytes(writer, description->rows.data, description->rows.size_bytes);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_description(const struct wire_message *message,
				   struct wire_description *ret_description)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_DESCRIPTION);
	struct wire_description description = {0};
	qr_nodes known = 0;

	description.request = qr_read_u64(&reader);
	description.total = qr_read_u32(&reader);
	description.first = qr_read_u32(&reader);
	description.partition_count = wire_read_at_most(&reader, WIRE_DESCRIPTION_PARTITIONS);
	description.node_count = wire_read_at_most(&reader, WIRE_DESCRIPTION_NODES);
	description.is_denied = wire_read_at_most(&reader, 1) != 0;
	wire_read_zeros(&reader, 1);
	wire_require(&reader, (uint64_t)description.first + description.partition_count <=
					      description.total ||
				      description.partition_count == 0);
	if (reader.failed) /* the counts among it: they bound the loops */
		return QR_MALFORMED;
	for (uint32_t i = 0; i < description.partition_count; i++)
		get_partition(&reader, &description.partitions[i]);
	for (uint32_t i = 0; i < description.node_count; i++)
		get_endpoint(&reader, &description.nodes[i], &known);
	if (wire_wants_rows(description.first, WIRE_ROWS))
		description.rows = wire_read_rest(&reader);
	return wire_message_accept(&reader, ret_description, &description, sizeof(description));
}

/* ---- ADDRESSES, VERSION and ADVERTISED ---- */

static void put_address(struct qr_writer *writer, const struct wire_address *address)
{
	qr_write_bytes(writer, address->ip.bytes, sizeof(address->ip));
	qr_write_u16(writer, address->port);
}

static void put_advertised(struct qr_writer *writer, const struct wire_description *description)
{
	uint8_t *header = wire_message_begin(writer, (enum wire_type)WIRE_ADVERTISED, 0);

	for (uint32_t i = 0; i < description->node_count; i++) {
		const struct wire_endpoint *node = &description->nodes[i];

		if (!is_advertised(node))
			continue;
		qr_write_u8(writer, (uint8_t)i);
		put_address(writer, &node->advertised);
		put_address(writer, &node->daemon);
	}
	wire_message_end(writer, header, 0);
}

void wire_put_addresses(struct qr_writer *writer, const struct wire_description *description)
{
	uint8_t *header = wire_message_begin(writer, (enum wire_type)WIRE_ADDRESSES, 0);

	for (uint32_t i = 0; i < description->node_count; i++) {
		qr_write_bytes(writer, description->nodes[i].ip.bytes, sizeof(struct qr_ip));
		qr_write_u16(writer, description->nodes[i].datagram_max);
	}
	wire_message_end(writer, header, 0);
	if (description->digest != 0) {
		header = wire_message_begin(writer, (enum wire_type)WIRE_LAYOUT_VERSION, 0);
		qr_write_u64(writer, description->version);
		qr_write_u64(writer, description->digest);
		wire_message_end(writer, header, 0);
	}
	if (count_advertised(description) != 0)
		put_advertised(writer, description);
}

static void get_address(struct qr_reader *reader, struct wire_address *ret_address)
{
	wire_read_ip(reader, &ret_address->ip);
	ret_address->port = qr_read_u16(reader);
}

static void get_advertised(struct qr_reader *reader, size_t body_bytes, struct wire_endpoint *nodes,
			   uint32_t node_count)
{
	uint32_t next = 0; /* positions ascend */

	wire_require(reader, body_bytes != 0 && body_bytes % ADVERTISED_BYTES == 0);
	for (size_t i = 0; i < body_bytes / ADVERTISED_BYTES; i++) {
		uint32_t at = qr_read_u8(reader);

		wire_require(reader, at >= next && at < node_count);
		if (reader->failed)
			return;
		get_address(reader, &nodes[at].advertised);
		get_address(reader, &nodes[at].daemon);
		wire_require(reader, is_advertised(&nodes[at]));
		wire_require(reader, nodes[at].advertised.port + nodes[at].cores - 1 <= UINT16_MAX);
		next = at + 1;
	}
}

enum qr_error wire_next_addresses(struct qr_reader *messages, struct wire_description *description)
{
	struct wire_endpoint nodes[WIRE_DESCRIPTION_NODES];
	uint64_t version = 0;
	uint64_t digest = 0;
	size_t body_bytes;

	if (!wire_enter_groupless(messages, WIRE_ADDRESSES, &body_bytes))
		return QR_AGAIN;
	wire_require(messages, body_bytes == (size_t)description->node_count * ADDRESS_BYTES);
	memcpy(nodes, description->nodes, sizeof(nodes));
	for (uint32_t i = 0; i < description->node_count; i++) {
		wire_read_ip(messages, &nodes[i].ip);
		nodes[i].datagram_max = qr_read_u16(messages);
		wire_require(messages, nodes[i].datagram_max >= WIRE_DATAGRAM_MIN);
	}
	if (wire_enter_groupless(messages, WIRE_LAYOUT_VERSION, &body_bytes)) {
		version = qr_read_u64(messages);
		digest = qr_read_u64(messages);
		wire_require(messages, body_bytes == VERSION_BYTES && digest != 0);
	}
	if (wire_enter_groupless(messages, WIRE_ADVERTISED, &body_bytes))
		get_advertised(messages, body_bytes, nodes, description->node_count);
	if (messages->failed)
		return QR_MALFORMED;
	memcpy(description->nodes, nodes, sizeof(nodes));
	description->version = version;
	description->digest = digest;
	return QR_OK;
}
