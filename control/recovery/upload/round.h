/* One round of archiving beside one node (docs/formats/archive.md). */
#ifndef CTL_RECOVERY_UPLOAD_ROUND_H
#define CTL_RECOVERY_UPLOAD_ROUND_H

#include "control/recovery/tool.h"
#include "control/recovery/upload/writer.h"

#define TOOL_MARKER "quorate-archive"

/** What the control daemon knows of a partition. */
struct tool_partition {
	qr_group group;
	const char *name;
	uint32_t number;
	uint32_t rank;	/* 0: this node leads */
	qr_index local; /* this replica is durable and committed up to here */
	/* Of the leader; all 0 if there is none: */
	qr_term term;
	qr_index commit;
	qr_index wanted; /* it would trim up to here but for its mark; INT64_MAX: that is urgent */
	qr_offset kept;	 /* the first record that readers may want from the log's entries */
	qr_offset offloaded_end; /* no current replica has the records from `kept` up to here */
};

/** The caller zeroes this, and sets the fields before `problem`. */
struct tool_round {
	struct archive_timeline timeline;
	const char *path; /* of the node's directory */
	uint64_t time_ns;
	qr_ns interval_ns;
	qr_ns window_ns;
	bool is_controller;
	const struct tool_partition *partitions; /* ascending by group */
	uint32_t partition_count;

	struct store_problem problem; /* the first one */
	bool is_behind;
	struct archive_point point; /* the newest in the bucket; empty if there is none */
	struct archive_point table; /* that point with this node's uploads */
	struct tool_writer writer;
	struct tool_directory directory;
	qr_ns deadline_ns; /* of the current step, by the monotonic clock */
};

void tool_round_run(struct tool_round *round);
/** Keep the round's first problem; QR_AGAIN is none. Returns true if `error` is QR_OK. */
bool tool_round_note(struct tool_round *round, enum qr_error error,
		     const struct store_problem *problem);
/** Wait for the writer. Returns false after noting its problem. */
bool tool_round_flush(struct tool_round *round);
void tool_round_begin_step(struct tool_round *round, qr_ns duration_ns);
/** True if the current step has time left, and no write has failed. */
bool tool_round_may_continue(const struct tool_round *round);

/** Upload new entries, and note them in the table. The table holds once the writer is flushed. */
void tool_round_upload(struct tool_round *round);

struct tool_owner {
	uint64_t id;
	qr_offset first; /* the earliest offset from which a timeline has the records */
};

/**
 * Find the timeline that has the row's kept entries up to `prefix`.
 * Errors: QR_NOT_FOUND  no timeline has the records before the owner's `first`; others.
 */
QR_MUST_USE enum qr_error tool_find_owner(const struct archive_timeline *timeline,
					  const struct archive_row *row,
					  const struct store_prefix *prefix,
					  struct tool_owner *ret_owner,
					  struct store_problem *ret_problem);
/** Delete what has left the restore window. Returns true if that has changed the table. */
bool tool_round_sweep(struct tool_round *round);
/** Delete a folder's objects before the pin, or all if that is NULL. Returns true if done. */
bool tool_round_prune(struct tool_round *round, struct archive_object from,
		      const struct archive_row *pin);

/** `quorate-log archive round`, `check` and `serve`, which a control daemon runs. */
int tool_archive_round(const struct tool_options *options);
int tool_archive_check(const struct tool_options *options);
int tool_archive_serve(const struct tool_options *options);

#endif
