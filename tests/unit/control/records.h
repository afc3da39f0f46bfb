/*
 * A control log in a few words, for tests: each call is a record that is committed and applied.
 * JSON is written with ' for ".
 */
#ifndef TESTS_CONTROL_RECORDS_H
#define TESTS_CONTROL_RECORDS_H

#include "control/daemon/state/state.h"

struct records {
	struct ctl_state *state;
	int version;	 /* of the records that follow; 0: that of the previous release */
	uint64_t at_ms;	 /* of the next record */
	unsigned number; /* of ids that were made up */
};

/** Arguments as a format, of a record with an id of its own. */
struct ctl_outcome records_apply(struct records *records, const char *type, const char *args, ...)
	__attribute__((format(printf, 3, 4)));
/** The same with an id of the caller's. */
struct ctl_outcome records_repeat(struct records *records, const char *id, const char *type,
				  const char *args);
/** Bytes that may be no record. */
struct ctl_outcome records_apply_raw(struct records *records, const char *text);

/** The state after a snapshot of it was taken and restored. */
void records_restart(struct records *records);
uint64_t records_snapshot_version(const struct records *records);

#endif
