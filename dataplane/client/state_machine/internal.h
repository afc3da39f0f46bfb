/* What the files of an instance (instance.h) share. */
#ifndef DP_CLIENT_STATE_MACHINE_INTERNAL_H
#define DP_CLIENT_STATE_MACHINE_INTERNAL_H

#include "dataplane/client/protocol/internal.h"
#include "dataplane/client/state_machine/instance.h"

#define DP_INSTANCE_RETRY_NS (250 * QR_MS)
#define DP_STUCK_NS (5000 * QR_MS) /* without progress, after which an instance steps aside */
#define DP_STAGE_BYTES (128u << 10)
#define DP_READ_CATALOG ((struct wire_cursor){.slot = WIRE_CURSOR_WITH_LEVEL})
#define DP_OUTPUTS_BATCH_BYTES (128u << 10) /* A larger transaction would stream, in more rounds. */

/** An entry of the inbox: a record of the commands' partition, or a snapshot's chunk. */
struct dp_received {
	qr_offset offset;
	uint64_t time_ns;
	qr_ns arrived_ns;
	struct wire_label label;
	uint32_t size_bytes;
	_Alignas(8) uint8_t bytes[];
};

struct dp_digest {
	qr_offset offset;
	uint64_t value;
};

/** Returns true if that time has come. Otherwise the instance gets a turn then. */
static inline bool dp_instance_await(struct dp_instance *instance, qr_ns at_ns)
{
	if (at_ns > instance->now_ns)
		instance->due_ns = qr_earlier(instance->due_ns, at_ns);
	return at_ns <= instance->now_ns;
}

static inline bool dp_instance_is_elected(const struct dp_instance *instance)
{
	return dp_candidate_left_ns(&instance->candidate, instance->now_ns) != 0;
}

/** True if the state follows from the log as it is now, so that the instance may act on it. */
static inline bool dp_instance_is_sound(const struct dp_instance *instance)
{
	return instance->feed.phase == DP_FEED_APPLYING && instance->feed.is_verified;
}

/** True while the instance waits for a decision. Its state may then be wrong. */
static inline bool dp_instance_is_paused(const struct dp_instance *instance)
{
	return instance->pause.failed != DP_NO_STEP || instance->pause.vote.step != DP_NO_STEP;
}

/** True if the instance may take the next step, or save. */
static inline bool dp_instance_may_apply(const struct dp_instance *instance)
{
	const struct dp_scanner *scanner = &instance->scanner;

	return !dp_instance_is_paused(instance) && !instance->feed.must_reload &&
	       (!instance->attendance.is_required ||
		(instance->attendance.is_member &&
		 (scanner->next <= instance->applied + 1 || scanner->is_verified)));
}

/** True if the machine uses digests and this program has given none, so its code may differ. */
static inline bool dp_instance_lacks_digests(const struct dp_instance *instance)
{
	return instance->agreement != DP_NO_DIGESTS && !instance->has_given_digest;
}

/** True if the program is not the machine's, by its name. Such a candidate has ended. */
static inline bool dp_instance_is_misnamed(const struct dp_instance *instance)
{
	return dp_rules_is_other_program(&instance->rules, instance->config.program);
}

/* requests.c */
/** End the instance, unless it has ended. */
void dp_instance_end(struct dp_instance *instance, enum dp_activity activity, enum qr_error error);
/** Report an error that may pass. One that cannot pass ends the instance. */
void dp_instance_warn(struct dp_instance *instance, enum dp_activity activity, enum qr_error error);
/** Returns false, and ends the instance, unless its program supports this version. */
bool dp_instance_check_version(struct dp_instance *instance, uint32_t version);
/** Give all pending commands and confirmed syncs this error. */
void dp_instance_fail_pending(struct dp_instance *instance, enum dp_activity activity,
			      enum qr_error error);
/** Append to the commands' partition. Errors: QR_AGAIN, QR_TOO_LARGE. */
QR_MUST_USE enum qr_error dp_instance_append(struct dp_instance *instance, struct wire_label label,
					     struct qr_span value);
/*
 * The first of these calls asks, and later ones return QR_AGAIN until one returns the result. Only
 * the arguments of the first call count.
 */
QR_MUST_USE enum qr_error dp_inquiry_cursor(struct dp_inquiry *inquiry,
					    enum dp_machine_partition partition, const char *name,
					    struct wire_cursor request);
QR_MUST_USE enum qr_error dp_inquiry_tail(struct dp_inquiry *inquiry, enum wire_campaign_op op);
QR_MUST_USE enum qr_error dp_inquiry_trim(struct dp_inquiry *inquiry,
					  enum dp_machine_partition partition, qr_offset before);
/** Find the first command with this append time or a later one. */
QR_MUST_USE enum qr_error dp_inquiry_time(struct dp_inquiry *inquiry, uint64_t time_ns);
void dp_inquiry_cancel(struct dp_inquiry *inquiry);

static inline bool dp_inquiry_is_open(const struct dp_inquiry *inquiry)
{
	return inquiry->is_asking || inquiry->has_answer;
}

/** One TAIL confirms all syncs that came before it was asked. */
void dp_syncs_confirm(struct dp_syncs *syncs);
/** True if the oldest sync has failed, or may read the state now. */
bool dp_syncs_is_due(const struct dp_instance *instance, const struct dp_syncs *syncs);

/* feed.c */
#define DP_FEED_SILENCE_NS (1000 * QR_MS) /* A recovery keeps the nodes silent for longer. */
struct dp_fetcher_config dp_feed_fetcher_config(const struct dp_instance_config *instance);
/** Take the memory for a fetcher. */
struct qr_arena dp_feed_reserve(const struct dp_instance_config *config, struct qr_arena *arena);
/** Remove a fetcher, and clear its memory for the next one. */
void dp_feed_remove_fetcher(struct dp_fetcher *fetcher, struct dp_machine_place *place);
/**
 * The label by which a stored record counts. A record that cannot apply counts as a tick.
 * @param record  NULL for the last offset of an opaque batch.
 */
struct wire_label dp_feed_label(const struct dp_instance *instance,
				const struct wire_record *record);
void dp_feed_init(struct dp_instance *instance, struct qr_arena *arena);
void dp_feed_turn(struct dp_instance *instance);
/** Stop fetching, empty the inbox, and begin that phase. */
void dp_feed_enter(struct dp_instance *instance, enum dp_feed_phase phase);
void dp_feed_stop(struct dp_instance *instance);
/** True if all records before this offset are applied. */
bool dp_feed_has_applied(const struct dp_instance *instance, qr_offset end);
/** A leader of the commands' partition has answered. */
void dp_feed_hear_leader(struct dp_instance *instance, qr_node leader);

/* loader.c */
/** A turn in the phases OPENING and CHOOSING. */
void dp_loader_search(struct dp_instance *instance);
/** False for a missing snapshot, and for the latest two that the instance has rejected. */
bool dp_loader_can_read(const struct dp_feed *feed, const struct dp_snapshot *snapshot);
/** The snapshot that is being read is trimmed, taken back by a recovery, or of no use. */
void dp_loader_reject(struct dp_instance *instance);
/** Take up to `max_bytes` of the snapshot, borrowed until the next call. Errors: QR_AGAIN. */
QR_MUST_USE enum qr_error dp_loader_take(struct dp_instance *instance, size_t max_bytes,
					 struct qr_span *ret_bytes);
/** Finish the program's load, or advance to the next one. Returns true if the event is LOAD. */
bool dp_loader_next(struct dp_instance *instance);

/* initial.c */
/** Returns true if the event is now SAVE, for the initial state. */
bool dp_initial_begin(struct dp_instance *instance);
/** As dp_instance_save. */
QR_MUST_USE enum qr_error dp_initial_save(struct dp_initial *initial, struct qr_span *bytes);

/* steps.c */
/** Advance through the inbox to the next event. Returns false if there is none. */
bool dp_steps_next(struct dp_instance *instance);
/** Finish the event of a step, or DUPLICATE. */
void dp_steps_finish(struct dp_instance *instance);
/** The first step that the present state lacks entirely. */
uint64_t dp_steps_bound(const struct dp_instance *instance);

/* scanner.c */
void dp_scanner_turn(struct dp_instance *instance);
void dp_scanner_stop(struct dp_instance *instance);

/* control.c */
/** Let the rules take the next record that they lack, and act on their decisions. */
void dp_control_take(struct dp_instance *instance, const struct dp_received *record,
		     struct qr_span value);
/** The rules have been loaded, as of the instance's offset. */
void dp_control_restart(struct dp_instance *instance);

/** An entry of the queues `skips` and `switches`. */
struct dp_decided {
	uint64_t step;
	uint32_t version;
	char cause[];
};

/* attendance.c */
void dp_attendance_on_page(void *context, uint64_t first, const struct dp_answer *answer);
void dp_attendance_turn(struct dp_instance *instance);
/** Take no further step before a new JOIN has returned. */
void dp_attendance_suspend(struct dp_instance *instance);
/** True if a leaving instance has told the log and the leader. */
bool dp_attendance_has_left(const struct dp_instance *instance);

/* answers.c */
void dp_answers_init(struct dp_instance *instance, struct qr_arena *arena);
void dp_answers_on_letter(void *context, const struct wire_letter *letter);
/** Replace the present event's result. Errors: QR_TOO_LARGE, which is then the result. */
enum qr_error dp_answers_set(struct dp_answers *answers, enum qr_error status,
			     struct qr_span bytes);
/** Keep that result for the record's caller, and send it if the caller has chosen this instance. */
void dp_answers_finish_call(struct dp_instance *instance, const struct dp_received *record);
/** Returns true if the event is now QUERY. */
bool dp_answers_next_query(struct dp_instance *instance);
void dp_answers_finish_query(struct dp_instance *instance);

/* duties.c */
void dp_duties_turn(struct dp_instance *instance);
/** Learn the cluster's time from a record. */
void dp_duties_note_time(struct dp_instance *instance, const struct dp_received *record);
/** Compare own digests with those of a record. A difference pauses or ends the instance. */
void dp_duties_check_digests(struct dp_instance *instance, const struct dp_received *record);
/** True if the instance still has that digest as its own. */
bool dp_duties_has_digest(const struct dp_instance *instance, struct dp_vote vote);

/* outbox.c */
void dp_outbox_turn(struct dp_instance *instance);
/** Drop the outputs of the present step. */
void dp_outbox_take_back(struct dp_instance *instance);
/** Drop all outputs, and free their memory. */
void dp_outbox_clear(struct dp_instance *instance);
/** True if the outbox can take the outputs of another record. */
bool dp_outbox_has_room(const struct dp_instance *instance);
/** True if outputs of records before this offset may be unpublished. */
bool dp_outbox_has_any_before(const struct dp_outbox *outbox, qr_offset offset);

/* saver.c */
void dp_saver_turn(struct dp_instance *instance);
/** Between two records: write the snapshot's head. Returns true if the event is now SAVE. */
bool dp_saver_begin(struct dp_instance *instance);
/** Give up the snapshot under way, and the lease. */
void dp_saver_stop(struct dp_instance *instance);
/** Append the staged bytes, but no short chunk before the end. Returns the room in the stage. */
uint32_t dp_saver_make_room(struct dp_instance *instance);

/* sweeper.c */
/** The saver has won its lease, and has read the catalog since. */
enum dp_saver_job dp_sweeper_choose(struct dp_instance *instance);
/** Between two records: begin DP_JOB_MOVE. That empties the inbox. */
void dp_sweeper_begin(struct dp_instance *instance);
/** A turn in the phase COPYING. */
void dp_sweeper_copy(struct dp_instance *instance);
/** The catalog that ends any job but DP_JOB_SAVE. */
struct dp_catalog dp_sweeper_catalog(const struct dp_saver *saver);

#endif
