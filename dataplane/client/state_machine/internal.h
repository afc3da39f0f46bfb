/* What the files of an instance (instance.h) share. */
#ifndef DP_CLIENT_STATE_MACHINE_INTERNAL_H
#define DP_CLIENT_STATE_MACHINE_INTERNAL_H

#include "dataplane/client/protocol/internal.h"
#include "dataplane/client/state_machine/instance.h"

#define DP_INSTANCE_RETRY_NS (250 * QR_MS)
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

/** True if the machine uses digests and this program has given none, so its code may differ. */
static inline bool dp_instance_lacks_digests(const struct dp_instance *instance)
{
	return instance->agreement != DP_NO_DIGESTS && !instance->has_given_digest;
}

/* requests.c */
/** End the instance, unless it has ended. */
void dp_instance_end(struct dp_instance *instance, enum dp_activity activity, enum qr_error error);
/** Report an error that may pass. One that cannot pass ends the instance. */
void dp_instance_warn(struct dp_instance *instance, enum dp_activity activity, enum qr_error error);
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
void dp_inquiry_cancel(struct dp_inquiry *inquiry);

static inline bool dp_inquiry_is_open(const struct dp_inquiry *inquiry)
{
	return inquiry->is_asking || inquiry->has_answer;
}

void dp_appender_init(struct dp_appender *appender, struct qr_arena *arena,
		      const struct dp_instance_config *config);
/** `config` has only the fence and the callback. Returns false if the client has no room. */
bool dp_appender_open(struct dp_appender *appender, struct dp_instance *instance,
		      enum dp_machine_partition partition, struct dp_producer_config config);
void dp_appender_close(struct dp_appender *appender, struct dp_machine_place *place);
/** The most bytes of a value. That is very few until an open session has told the nodes' limit. */
uint32_t dp_appender_room_bytes(const struct dp_appender *appender, uint32_t log_max_bytes);

/* feed.c */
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
/** The snapshot that is being read is trimmed, taken back by a recovery, or of no use. */
void dp_loader_reject(struct dp_instance *instance);
/** Take up to `max_bytes` of the snapshot, borrowed until the next call. Errors: QR_AGAIN. */
QR_MUST_USE enum qr_error dp_loader_take(struct dp_feed *feed, size_t max_bytes,
					 struct qr_span *ret_bytes);
/** Finish the program's load, or advance to the next one. Returns true if the event is LOAD. */
bool dp_loader_next(struct dp_instance *instance);

/* control.c */
/** Append the record that begins version 2, if the machine needs it and the cluster allows it. */
void dp_control_turn(struct dp_instance *instance);
/** Apply a control record. One of a later release ends the instance. */
void dp_control_apply(struct dp_instance *instance, struct qr_span value);

/* duties.c */
void dp_duties_turn(struct dp_instance *instance);
/** Learn the cluster's time from a record. */
void dp_duties_note_time(struct dp_instance *instance, const struct dp_received *record);
/** Compare own digests with those of a record. A difference ends the instance. */
void dp_duties_check_digests(struct dp_instance *instance, struct qr_span digests);

/* outbox.c */
void dp_outbox_turn(struct dp_instance *instance);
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
/** The catalog that ends DP_JOB_MOVE or DP_JOB_CLEAR. */
struct dp_catalog dp_sweeper_catalog(const struct dp_saver *saver);

#endif
