/* The input of `append --expect-offset`, which the command collects and then sends as one batch. */
#ifndef CTL_RECORDS_BATCH_H
#define CTL_RECORDS_BATCH_H

#include "dataplane/client/quorate_records.h"

/** All zeros: empty. */
struct ctl_batch {
	struct quorate_record *records; /* they own what they point to */
	uint64_t *lines;		/* of each record */
	size_t count;
	size_t capacity;
	size_t size_bytes; /* of the values, keys and headers */
};

/** Make room for so many more records at once. */
void ctl_batch_reserve(struct ctl_batch *batch, size_t more);
/** Add a copy of the record. */
void ctl_batch_add(struct ctl_batch *batch, const struct quorate_record *record, uint64_t line);
void ctl_batch_fini(struct ctl_batch *batch);

#endif
