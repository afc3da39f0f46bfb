#include "tests/unit/kafka/coordinator/disk.h"

struct disk disk;

void disk_init(uint32_t record_max_bytes, uint32_t window)
{
	disk = (struct disk){.journal.record_max_bytes = record_max_bytes, .window = window};
	disk_take_over();
}

void disk_fini(void)
{
	kafka_journal_fini(&disk.journal);
	kafka_buffer_fini(&disk.records);
	kafka_pool_fini(&disk.pool);
}

static bool append(void *context, struct qr_span record)
{
	(void)context;
	assert_true(record.size_bytes <= disk.journal.record_max_bytes);
	if (disk.end - disk.durable_end == disk.window)
		return false;
	record = kafka_pool_copy(&disk.pool, record);
	kafka_buffer_add(&disk.records, &record, sizeof(record));
	disk.end++;
	return true;
}

void disk_step(void)
{
	disk.durable_end = disk.end;
	kafka_journal_write(&disk.journal, append, NULL);
}

void disk_flush(void)
{
	do {
		disk_step();
	} while (disk.durable_end != disk.end);
}

void disk_crash(uint64_t kept)
{
	if (kept < disk.end - disk.durable_end)
		disk.end = disk.durable_end + kept;
	disk.durable_end = disk.end;
	disk.records.size_bytes = disk.end * sizeof(struct qr_span);
	kafka_home_enter(&rig.coordinator, disk.journal.home, KAFKA_HOME_FOREIGN);
	kafka_journal_fini(&disk.journal);
}

void disk_take_over(void)
{
	struct kafka_home *home = &rig.coordinator.homes[kafka_home_index(kafka_text("g"))];
	const struct qr_span *records = (const void *)disk.records.data;

	disk.journal = (struct kafka_journal){&rig.coordinator, home, disk.journal.record_max_bytes,
					      .end = disk.end};
	kafka_home_enter(&rig.coordinator, home, KAFKA_HOME_LOADING);
	if (disk.end != 0)
		assert_true(kafka_journal_read_base(&disk.journal, records[disk.end - 1]));
	for (qr_offset at = disk.journal.base; records != NULL && at < disk.end; at++)
		kafka_journal_read(&disk.journal, records[at]);
	assert_int_equal(disk.journal.dropped_count, 0);
	kafka_journal_start(&disk.journal, disk.end);
	kafka_home_enter(&rig.coordinator, home, KAFKA_HOME_SERVING);
}
