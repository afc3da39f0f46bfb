/*
 * The home of the group "g" as a log in memory, with a journal for the rig's coordinator.
 */
#ifndef QR_TESTS_KAFKA_COORDINATOR_DISK_H
#define QR_TESTS_KAFKA_COORDINATOR_DISK_H

#include "control/shared/kafka/journal/journal.h"
#include "tests/unit/kafka/coordinator/rig.h"

struct disk {
	struct kafka_journal journal;
	struct kafka_buffer records; /* of struct qr_span */
	struct kafka_pool pool;
	qr_offset durable_end;
	qr_offset end;
	uint32_t window; /* the most records that may be on their way */
};

extern struct disk disk;

/** Let the rig's coordinator serve an empty home. */
void disk_init(uint32_t record_max_bytes, uint32_t window);
void disk_fini(void);
/** Make the records on their way durable, and send the next ones. */
void disk_step(void);
/** Step until nothing is on its way. */
void disk_flush(void);
/** End the coordinator. Of the records on their way, at most the first `kept` reach the log. */
void disk_crash(uint64_t kept);
/** Load the home, and serve it. */
void disk_take_over(void);

#endif
