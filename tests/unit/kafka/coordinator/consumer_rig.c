#include "tests/unit/kafka/coordinator/consumer_rig.h"

#include "dataplane/client/internal/kafka_batch.h"

#define FIRST_ID 9u /* the ids fall, so that their order is not that of the names */

uint32_t topic_sizes[TOPICS];

static struct kafka_topic_size find_topic(const struct kafka_coordinator *coordinator,
					  struct qr_span name)
{
	uint32_t t = name.size_bytes == 1 ? (uint32_t)name.data[0] - 'a' : TOPICS;

	(void)coordinator;
	if (t >= TOPICS || topic_sizes[t] == 0)
		return (struct kafka_topic_size){0};
	return (struct kafka_topic_size){FIRST_ID - t, topic_sizes[t]};
}

void consumer_rig_init(uint64_t seed)
{
	rig_init(seed);
	rig.coordinator.find_topic = find_topic;
	topic_sizes[0] = topic_sizes[1] = topic_sizes[2] = 6;
}

struct kafka_group *the_group(void)
{
	return kafka_group_lookup(&rig.coordinator, kafka_text("g"));
}

uint32_t partitions_of(unsigned topics)
{
	uint32_t set = 0;

	for (unsigned t = 0; t < TOPICS; t++)
		set |= (topics >> t & 1) * ((1u << topic_sizes[t]) - 1) << 8 * t;
	return set;
}

static void write_name(struct qr_writer *writer, unsigned topic)
{
	dp_kafka_write(writer, 1, 2);
	dp_kafka_write(writer, 'a' + topic, 1);
}

static void write_partitions(struct qr_writer *writer, uint32_t set)
{
	dp_kafka_write(writer, TOPICS, 4);
	for (unsigned t = 0; t < TOPICS; t++, set >>= 8) {
		write_name(writer, t);
		dp_kafka_write(writer, __builtin_popcount(set & 0xff), 4);
		for (uint32_t left = set & 0xff; left != 0; left &= left - 1)
			dp_kafka_write(writer, __builtin_ctz(left), 4);
	}
}

struct qr_span encode_subscription(uint8_t room[MESSAGE_BYTES], unsigned topics, uint32_t owned)
{
	struct qr_writer writer = qr_writer_over(room, MESSAGE_BYTES);

	dp_kafka_write(&writer, 1, 2);
	dp_kafka_write(&writer, __builtin_popcount(topics), 4);
	for (; topics != 0; topics &= topics - 1)
		write_name(&writer, (unsigned)__builtin_ctz(topics));
	dp_kafka_write(&writer, -1, 4);
	write_partitions(&writer, owned);
	return (struct qr_span){room, qr_writer_size(&writer)};
}

struct qr_span encode_assignment(uint8_t room[MESSAGE_BYTES], uint32_t partitions)
{
	struct qr_writer writer = qr_writer_over(room, MESSAGE_BYTES);

	dp_kafka_write(&writer, 0, 2);
	write_partitions(&writer, partitions);
	dp_kafka_write(&writer, 0, 4);
	return (struct qr_span){room, qr_writer_size(&writer)};
}

uint32_t decode_partitions(struct qr_span message, size_t skipped_bytes)
{
	struct qr_reader reader = qr_reader_over(message.data, message.size_bytes);
	uint32_t set = 0;

	(void)qr_read_bytes(&reader, skipped_bytes);
	for (int64_t topics = dp_kafka_read(&reader, 4); topics > 0; topics--) {
		int64_t t = kafka_read_string(&reader).data[0] - 'a';

		for (int64_t left = dp_kafka_read(&reader, 4); left > 0; left--)
			set |= 1u << (8 * t + dp_kafka_read(&reader, 4));
	}
	assert_false(reader.failed);
	return set;
}

static struct qr_span text_or_null(const char *text)
{
	return text != NULL ? kafka_text(text) : (struct qr_span){0};
}

int consumer_heartbeat(struct consumer *consumer)
{
	int32_t timeout_ms =
		consumer->rebalance_timeout_ms != 0 ? consumer->rebalance_timeout_ms : REBALANCE_MS;
	struct kafka_consumer_topic owned[TOPICS] = {0};
	struct kafka_number numbers[TOPICS][8];
	uint8_t room[MESSAGE_BYTES];
	struct kafka_consumer_call call = {
		.subscription = {.name = text_or_null(consumer->assignor),
				 .metadata = encode_subscription(room, consumer->topics, 0)}};
	const struct kafka_consumer_group_heartbeat_request in = {
		.group = kafka_text("g"),
		.member = kafka_text(consumer->id),
		.epoch = consumer->epoch,
		.instance = text_or_null(consumer->instance),
		.rebalance_timeout_ms = consumer->is_brief ? -1 : timeout_ms,
		.owned = {owned, consumer->is_brief ? 0 : TOPICS, consumer->is_brief},
	};
	struct kafka_consumer_group_heartbeat_response out = {0};
	int error;

	for (unsigned t = 0; t < TOPICS; t++) {
		owned[t].id.bytes[15] = (uint8_t)(FIRST_ID - t);
		owned[t].partitions.at = numbers[t];
		for (uint32_t left = consumer->held >> 8 * t & 0xff; left != 0; left &= left - 1)
			numbers[t][owned[t].partitions.count++].value = __builtin_ctz(left);
	}
	error = kafka_consumer_heartbeat(&rig.coordinator, &call, &in, &out);
	if (error == KAFKA_OK)
		consumer->epoch = out.epoch;
	if (error != KAFKA_OK || call.assignee == NULL)
		return error;
	consumer->assigned = 0;
	KAFKA_EACH_OWNERSHIP (row, call.assignee->group) {
		if (kafka_consumer_is_assigned(row, call.assignee))
			consumer->assigned |= 1u << (8 * (FIRST_ID - row->topic) + row->index);
	}
	return KAFKA_OK;
}

int consumer_commit(const struct consumer *consumer, int32_t epoch, bool is_transactional)
{
	const struct kafka_caller caller = {
		.group = kafka_text("g"), .member = kafka_text(consumer->id), .generation = epoch};

	return kafka_classic_validate_commit(&rig.coordinator, caller, is_transactional);
}
