/* What a restore or a verification reads of one timeline (docs/formats/archive.md#a-restore). */
#ifndef CTL_RECOVERY_RESTORE_PLAN_H
#define CTL_RECOVERY_RESTORE_PLAN_H

#include "control/recovery/backup/prefetch.h"
#include "control/recovery/restore/bounds.h"
#include "storage/format/backup.h"
#include "storage/format/recall.h"

#include <stdio.h>

/** Consecutive entries of one partition in the spool. */
struct tool_spooled {
	uint64_t at_bytes;
	uint64_t size_bytes; /* 0: there are none */
};

struct tool_planned {
	struct archive_row row;	     /* with the base of an older point */
	struct archive_buffer bases; /* of all points, descending, after tool_plan_load_bases */
	struct tool_spooled
		spooled;     /* the last run; each run is followed by the previous one's place */
	bool recalls;	     /* the base has moved back, to include the offloaded records */
	size_t first_object; /* its snapshots and volumes in the plan's `objects` */
	size_t end_object;
	struct tool_bounds bounds;
	bool is_deleted; /* by the restored control log, so it is not replayed */
	bool is_done;	 /* by an interrupted restore, so it is not replayed either */

	/* Of the entries that were replayed: */
	struct store_prefix kept; /* those up to the plan's time */
	qr_index closed;	  /* the close entry; 0: there is none */
};

/** Gets the items of a backup for each log. A log may begin again. */
typedef enum qr_error tool_take_item(void *context, struct store_backup_item *item, uint8_t *bytes);

/** The caller zeroes this, and sets the first fields. Its memory lasts until the program ends. */
struct tool_plan {
	const struct tool_options *options;
	const char *folder;   /* for the spool */
	tool_take_item *take; /* NULL: only verify */
	void *context;
	struct store_problem *problem; /* the cause of any error below */

	struct tool_catalog catalog;
	const struct tool_history *history;
	uint64_t time_ns;
	struct archive_point point; /* that gives the logs' ends */
	struct archive_point older; /* that gives their bases */
	/*
	 * The layout items of the last point before the time and of the next; empty: it has none.
	 */
	struct archive_buffer layout_before;
	struct archive_buffer layout_after;
	struct archive_buffer logs;   /* of struct tool_planned, ascending by group */
	struct archive_buffer events; /* of struct tool_event, from the control log */
	qr_group first_group;	      /* with --log: the new number of partition 0 */
	struct tool_prefetch objects;
	FILE *spool;	  /* a file without a name, for the entries of bundles */
	bool is_copy;	  /* the logs will not read this archive, so they get all their records */
	bool has_bases;	  /* of all points */
	bool has_bundles; /* the spool also has the entries that volumes should hold */
	bool has_exceptions; /* some times lack records although no object is lost */
	uint32_t faults;     /* damaged or missing objects; each was printed */
};

/** Choose the timeline, the time and the logs of a restore. */
QR_MUST_USE enum qr_error tool_plan_choose(struct tool_plan *plan);
QR_MUST_USE enum qr_error tool_plan_load_bases(struct tool_plan *plan);
/** Returns NULL if the plan lacks the group. */
struct tool_planned *tool_plan_find(const struct tool_plan *plan, qr_group group);
/** Print a download's damage. Returns only those errors that end the command. */
QR_MUST_USE enum qr_error tool_plan_judge(struct tool_plan *plan,
					  const struct tool_download *download);
/** True if the archive may lack records that the partition had at the plan's time. */
bool tool_plan_is_incomplete(const struct tool_plan *plan, const struct tool_planned *log);
/**
 * Print the exceptions and the options for the other nodes.
 * @return the number of logs that existed at the time, and of which the archive has nothing.
 */
uint32_t tool_plan_print(const struct tool_plan *plan);

/** Pass all logs to `take`. */
QR_MUST_USE enum qr_error tool_replay(struct tool_plan *plan);

/**
 * Pass one log to another taker, from its latest snapshot up to the entry `before` on. The spool
 * must have the log. Errors: QR_CORRUPT  it has a gap; those of the bucket and of `take`.
 */
QR_MUST_USE enum qr_error tool_replay_tail(const struct tool_plan *plan,
					   const struct tool_planned *log, qr_index before,
					   tool_take_item *take, void *context);

struct tool_taker {
	tool_take_item *take;
	void *context;
};

/** As tool_replay_tail, for a row of any point of the plan's timeline, with a spool of its own. */
QR_MUST_USE enum qr_error tool_replay_beside(const struct tool_plan *plan,
					     const struct archive_point *point,
					     const struct archive_row *row, qr_index before,
					     struct tool_taker taker);

/** Read the bundles into a new spool. */
QR_MUST_USE enum qr_error tool_spool_fill(struct tool_plan *plan);
/** Pass the log's runs to `take`, the oldest first. */
QR_MUST_USE enum qr_error
tool_spool_read(struct tool_plan *plan, const struct tool_planned *log,
		enum qr_error (*take)(void *context, struct qr_span entries), void *context);

int tool_archive_verify(const struct tool_options *options);

#endif
