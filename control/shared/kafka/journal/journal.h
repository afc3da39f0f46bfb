/*
 * The records of one home (docs/formats/groups.md). A journal turns them into groups while the home
 * loads, and turns changed groups into records afterwards. Its caller reads and appends.
 */
#ifndef CTL_KAFKA_GROUPS_JOURNAL_H
#define CTL_KAFKA_GROUPS_JOURNAL_H

#include "control/shared/kafka/coordinator/coordinator.h"

#define KAFKA_JOURNAL_RECORD_MAX_BYTES 16384u

/** Set the members up to `record_max_bytes`, and zero the others. */
struct kafka_journal {
	struct kafka_coordinator *coordinator;
	struct kafka_home *home;
	uint32_t record_max_bytes;

	qr_offset base; /* the records from here on hold every group */
	qr_offset end;
	qr_offset next_base; /* where the running checkpoint began */
	bool is_checkpointing;
	bool wants_checkpoint;
	bool wants_record;   /* write a record even if no group has changed */
	uint64_t size_bytes; /* an estimate of the log space since the latest checkpoint began */
	uint64_t checkpoint_bytes; /* that checkpoint's part of the estimate */
	uint32_t dropped_count;	   /* of the images that could not be restored */
	struct kafka_buffer image; /* is partly read or written */
	size_t written_bytes;
};

/** Take the base from the home's last record. Returns false if no journal wrote that record. */
bool kafka_journal_read_base(struct kafka_journal *journal, struct qr_span record);
/** Take the next record, from the base on. */
void kafka_journal_read(struct kafka_journal *journal, struct qr_span record);
/** Forget any partial image, and prepare to write at `end`. */
void kafka_journal_start(struct kafka_journal *journal, qr_offset end);
/**
 * Report that all records so far are durable, and write the next ones.
 * @param append  copies a record, or returns false if there is no room now.
 */
void kafka_journal_write(struct kafka_journal *journal,
			 bool (*append)(void *context, struct qr_span record), void *context);
void kafka_journal_fini(struct kafka_journal *journal);

#endif
