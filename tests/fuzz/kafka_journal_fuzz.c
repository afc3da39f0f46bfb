/*
 * The records of a group's home, each after a byte with its length. A group that loads can be saved
 * and loaded again, its members can join again, and all memory returns.
 */
#include "consensus/base/assert.h"
#include "control/shared/kafka/coordinator/migration.h"
#include "control/shared/kafka/journal/image.h"
#include "control/shared/kafka/journal/journal.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

static struct kafka_coordinator coordinator;

static struct kafka_topic_size find_topic(const struct kafka_coordinator *unused,
					  struct qr_span name)
{
	(void)unused;
	return (struct kafka_topic_size){(qr_group)name.size_bytes, 3};
}

static void expect_round_trip(const struct kafka_group *group)
{
	struct kafka_buffer image = {0};

	kafka_image_save(group, &image);
	QR_ASSERT(kafka_image_restore(&coordinator, group->home,
				      (struct qr_span){image.data, image.size_bytes}));
	kafka_buffer_fini(&image);
}

static void join(const struct kafka_group *group)
{
	const struct kafka_member *member = TAILQ_FIRST(&group->members);
	static const uint8_t subscription[] = {0, 0, 0, 0, 0, 1, 0, 1, 'a', 0, 0, 0, 0};
	struct kafka_protocol protocol = {.name = kafka_text("range"),
					  .metadata = {subscription, sizeof(subscription)}};
	struct kafka_pool pool = {0};
	const struct kafka_join_group_request in = {
		.group = kafka_text(group->name),
		.session_timeout_ms = 6000,
		.member = kafka_pool_copy(&pool, kafka_text(member != NULL ? member->id : "")),
		.protocol_type = kafka_text("consumer"),
		.protocols = {.at = &protocol, .count = 1}};

	(void)kafka_classic_join(&coordinator, &(struct kafka_join){0}, &in,
				 &(struct kafka_join_group_response){0});
	kafka_pool_fini(&pool);
}

static void count_bytes(void *context, uint32_t partition)
{
	*(size_t *)context += sizeof(partition);
}

/* An image holds a classic assignment as the group's leader has sent it. */
static void read_as_assignment(const uint8_t *data, size_t size_bytes)
{
	uint8_t bytes[64] = {0, 0, 0, 0, 0, 3, 0, 1, 't'};
	size_t tail_bytes = size_bytes % (sizeof(bytes) - 9);
	size_t read_bytes = 0;

	if (tail_bytes != 0)
		memcpy(bytes + 9, data + size_bytes - tail_bytes, tail_bytes);
	kafka_read_assigned((struct qr_span){bytes, 9 + tail_bytes}, kafka_text("t"), count_bytes,
			    &read_bytes);
	QR_ASSERT(read_bytes <= tail_bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static const struct kafka_brokers brokers = {.self = 1};
	struct kafka_home *home = &coordinator.homes[kafka_home_index(kafka_text("g"))];
	struct kafka_journal journal = {&coordinator, home, .end = 100};
	struct qr_reader reader = qr_reader_over(data, size_bytes);

	coordinator = (struct kafka_coordinator){.brokers = &brokers,
						 .resize = reallocarray,
						 .release = free,
						 .find_topic = find_topic};
	qr_prng_init(&coordinator.prng, 1);
	kafka_home_enter(&coordinator, home, KAFKA_HOME_LOADING);
	while (qr_reader_left(&reader) != 0) {
		struct qr_span record = {.size_bytes = qr_read_u8(&reader)};

		record.data = qr_read_bytes(&reader, record.size_bytes);
		if (record.data == NULL)
			break;
		(void)kafka_journal_read_base(&journal, record);
		kafka_journal_read(&journal, record);
	}
	if (!LIST_EMPTY(&coordinator.groups))
		expect_round_trip(LIST_FIRST(&coordinator.groups));
	kafka_home_enter(&coordinator, home, KAFKA_HOME_SERVING);
	home->is_volatile = true;
	for (unsigned turn = 0; turn < 3 && !LIST_EMPTY(&coordinator.groups); turn++) {
		join(LIST_FIRST(&coordinator.groups));
		kafka_coordinator_begin(&coordinator, coordinator.now_ns + 5 * QR_SECOND);
		kafka_classic_tick(&coordinator);
	}
	kafka_journal_fini(&journal);
	kafka_coordinator_fini(&coordinator);
	read_as_assignment(data, size_bytes);
	return 0;
}
