/* One round of archiving beside one node (docs/formats/archive.md). */
#ifndef CTL_RECOVERY_UPLOAD_ROUND_H
#define CTL_RECOVERY_UPLOAD_ROUND_H

#include "control/recovery/archive/catalog.h"
#include "control/recovery/archive/losses.h"
#include "control/recovery/policy/rules.h"
#include "control/recovery/tool.h"
#include "control/recovery/upload/writer.h"

#include <stdio.h>

#define TOOL_MARKER "quorate-archive"
#define TOOL_WANTS_ALL ((qr_index)INT64_MAX) /* a closed log waits for the upload of its end */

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
	uint64_t chain;		 /* the digest of the entry at `commit`; 0: unknown */
	qr_index wanted;	 /* it would trim up to here but for its mark, or TOOL_WANTS_ALL */
	qr_offset kept;		 /* the first record that readers may want from the log's entries */
	qr_offset offloaded_end; /* no current replica has the records from `kept` up to here */

	bool stays_local;   /* the log has no local limit, so its trims offload nothing */
	qr_index read_back; /* the previous rounds have found the volumes intact up to here */
};

/** The bucket holds the group's entries up to `index`, whose digest is `chain`. */
struct tool_mark {
	qr_group group;
	qr_index index;
	uint64_t chain;
	bool is_for_deletion; /* nothing was read back, so an open log must not trim by it */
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
	struct archive_point point;	 /* the newest in the bucket; empty if there is none */
	struct archive_buffer losses;	 /* of struct archive_object */
	struct archive_buffer marks;	 /* of struct tool_mark */
	struct archive_buffer read_back; /* likewise, without digests: the unfinished proofs */

	struct archive_point table;    /* that point with this node's uploads */
	struct archive_buffer reports; /* of struct archive_object, as listed at the start */
	struct archive_buffer served;  /* of struct tool_partition: those that this node uploads */
	struct archive_buffer layout;  /* the node's layout item for the point; empty: none */
	struct archive_buffer spare;   /* empty; memory for the next object */
	uint64_t bundle_ns;	       /* of this node's last bundle; 0: none is known */
	struct tool_writer writer;
	struct tool_directory directory;
	qr_ns deadline_ns;   /* of the current step, by the monotonic clock */
	qr_ns pauses_end_ns; /* by the same clock; 0: the round never pauses */
};

void tool_round_run(struct tool_round *round);
void tool_round_fini(struct tool_round *round);
/** Keep the round's first problem; QR_AGAIN is none. Returns true if `error` is QR_OK. */
bool tool_round_note(struct tool_round *round, enum qr_error error,
		     const struct store_problem *problem);
/** Wait for the writer. Returns false after noting its problem. */
bool tool_round_flush(struct tool_round *round);
void tool_round_begin_step(struct tool_round *round, qr_ns duration_ns);
bool tool_round_has_time(const struct tool_round *round);
/** True if the current step has time left, and no write has failed. */
bool tool_round_may_continue(const struct tool_round *round);
/** A number below `bound` that depends only on the round's time and on `choice`. */
uint64_t tool_round_pick(const struct tool_round *round, uint64_t choice, uint64_t bound);
/** Returns NULL unless this node uploads the partition in this round. */
const struct tool_partition *tool_round_find_served(const struct tool_round *round, qr_group group);

/** Decide from `served` and `table` whether the round, which began at `began_ns`, may pause. */
void tool_round_plan_pauses(struct tool_round *round, qr_ns began_ns);
/** How long to pause after reading since `began_ns`. The sum is at most 1/8 of the interval. */
qr_ns tool_round_pause_ns(const struct tool_round *round, qr_ns began_ns, qr_ns now_ns);

/** Check a sample of the archive, and repair it or record its losses. */
void tool_round_audit(struct tool_round *round);
/** Record a loss, in place of an earlier one for the same gap. */
void tool_round_put_loss(struct tool_round *round, struct archive_object loss);
/** Upload new entries, and note them in the table. The table holds once the writer is flushed. */
void tool_round_upload(struct tool_round *round);
/** Fill `marks` for the served partitions whose leaders wait for one. */
void tool_round_prove_marks(struct tool_round *round);

/** Link the row to the timeline with its entries up to `last`. What none has becomes a loss. */
QR_MUST_USE enum qr_error tool_round_link(struct tool_round *round, struct archive_row *row,
					  const struct store_prefix *last,
					  struct store_problem *ret_problem);
/** Replace the row's link if that is missing or damaged, and a timeline has the entries. */
void tool_round_relink(struct tool_round *round, const struct archive_row *row);

/** Delete what has left the restore window. Returns true if that has changed the table. */
bool tool_round_sweep(struct tool_round *round);
/** Delete a folder's objects before the pin, or all if that is NULL. Returns true if done. */
bool tool_round_prune(struct tool_round *round, struct archive_object from,
		      const struct archive_row *pin);

/** Retire a timeline, and say so on `out`. Returns false after a refusal or a failure. */
QR_MUST_USE bool tool_retire(const struct tool_history *history, const struct tool_options *options,
			     FILE *out, struct store_problem *ret_problem);

/** `quorate-log archive round`, `check` and `serve`, which a control daemon runs. */
int tool_archive_round(const struct tool_options *options);
int tool_archive_check(const struct tool_options *options);
int tool_archive_serve(const struct tool_options *options);

#endif
