/*
 * Recovery, before the first entry: whose log this is, whether what is there counts, and where
 * reading begins.
 */
#include "consensus/base/assert.h"
#include "storage/engine/internal.h"

#include <string.h>

/**
 * Both say with whom the group began. It never changes: somebody has edited the file, on this node
 * or on all. Who waits to be told, or was restored for a node that joined later, says nothing of
 * it.
 */
static bool began_otherwise(const struct qr_configuration *slot,
			    const struct qr_configuration *parameters)
{
	return slot->voters != 0 && parameters->voters != 0 &&
	       (slot->voters != parameters->voters ||
		slot->voters_outgoing != parameters->voters_outgoing ||
		slot->learners != parameters->learners);
}

static enum qr_error check_slot(const struct store_log *log)
{
	const struct store_slot *slot = &log->slots.current;
	const struct store_log_parameters *parameters = &log->parameters;

	if (slot->cluster != parameters->cluster || slot->node != parameters->node ||
	    slot->group != parameters->group)
		return QR_FOREIGN;
	if (slot->geometry.segment_blocks != parameters->geometry.segment_blocks ||
	    slot->geometry.stride_blocks != parameters->geometry.stride_blocks)
		return QR_CONFIG;
	return began_otherwise(&slot->configuration, &parameters->configuration) ? QR_CONFIG
										 : QR_OK;
}

static bool can_be_filled(const struct store_log *log)
{
	return (log->parameters.anew.voters | log->parameters.anew.learners) != 0;
}

/**
 * What the slots said of terms and votes is lost, and with it what tells a torn tail from damage:
 * the log that is here is given up. This is said on stable media first, in the words of an install
 * whose base is the empty log; then its segments go, and its snapshots. A crash before the end
 * begins it anew.
 */
static void forget(struct store_log *log)
{
	struct store_slot *slot = &log->slots.current;
	const struct store_slot before = *slot; /* zero, unless only the log is lost */

	store_slots_begin(log);
	log->parameters.forgets = false; /* once */
	slot->serial = before.serial;
	slot->state = before.state;
	store_slot_forget_votes(slot);
	slot->reset = true;
	if (can_be_filled(log))
		slot->configuration = log->parameters.anew;
}

/** Its snapshots are still to go. */
static bool is_forgetting(const struct store_slot *slot)
{
	return slot->state.amnesia && slot->reset && slot->settled.index == 0;
}

/**
 * This may be the only copy, whoever belonged to the group once: it stays until somebody is known
 * to have it. Where nothing is left but the loss, there is nothing to keep.
 */
static bool may_forget(const struct store_log *log)
{
	return log->parameters.forgets || log->segments.end == log->segments.first;
}

/**
 * True if an only replica without slots has no segment either, as on a new disk. It stays so until
 * an operator abandons all its entries. Group 0 is the control log, which has its own recovery.
 */
static bool is_missing(const struct store_log *log)
{
	return log->segments.end == log->segments.first && log->parameters.group != 0;
}

bool store_log_has_lost_slots(const struct store_log *log)
{
	return log->recovery.slots_lost;
}

void store_log_forget(struct store_log *log)
{
	QR_ASSERT(log->recovery.slots_lost);
	log->parameters.forgets = true;
}

static bool are_slots_read(const struct store_log *log)
{
	const struct store_recovery *recovery = &log->recovery;
	uint32_t read = 0;

	while (read < recovery->slots_asked && recovery->slots_results[read] != QR_AGAIN)
		read++;
	return read == STORE_SLOTS;
}

/** @return whether one of them is damaged; so is one that cannot be read. */
static bool has_damaged_slot(struct store_log *log)
{
	bool found = false;

	for (uint32_t number = 0; number < STORE_SLOTS; number++) {
		uint8_t *bytes = log->slots.blocks + (size_t)number * STORE_SLOT_BYTES;
		struct store_slot slot;

		if (log->recovery.slots_results[number] != QR_OK)
			store_slot_spoil(bytes);
		found = found || store_slot_decode(bytes, &slot) == QR_CHECKSUM;
	}
	return found;
}

/**
 * A crash may tear what is written next. Where one slot has the only copy of what counts, that must
 * be the other one: a serial is left out.
 */
static void spare_only_copy(struct store_log *log)
{
	struct store_slots *slots = &log->slots;
	uint64_t next = (slots->current.serial + 1) % STORE_SLOTS;
	struct store_slot slot;

	log->recovery.slots_equal =
		memcmp(slots->blocks, slots->blocks + STORE_SLOT_BYTES, STORE_SLOT_BYTES) == 0;
	if (!log->recovery.slots_equal &&
	    store_slot_decode(slots->blocks + next * STORE_SLOT_BYTES, &slot) == QR_OK &&
	    slot.serial == slots->current.serial)
		slots->current.serial++;
}

/**
 * A read can be wrong where the disk is not: it is done again before anything is given up, also
 * before an older slot counts in the place of a newer one.
 */
static enum qr_error doubt_slots(struct store_log *log)
{
	log->recovery.slots_doubted = true;
	log->recovery.slots_asked = 0;
	return QR_AGAIN;
}

/** What the two blocks say. Errors: as store_slot_choose; QR_AGAIN. */
static enum qr_error choose_slot(struct store_log *log)
{
	struct store_slot slot;
	bool is_doubtful;
	enum qr_error error;

	if (!are_slots_read(log))
		return QR_AGAIN;
	is_doubtful = has_damaged_slot(log);
	error = store_slot_choose(log->slots.blocks, &slot);
	/* The slots of a new group are written before its first segment is prepared. */
	if (error == QR_NOT_FOUND && log->segments.end > log->segments.first)
		error = QR_CORRUPT;
	if ((is_doubtful || error == QR_CORRUPT) && !log->recovery.slots_doubted)
		return doubt_slots(log);
	if (error == QR_OK) {
		log->slots.current = slot;
		spare_only_copy(log);
	}
	return error;
}

/** Whose log this is, or that it is a new or a lost one. */
static enum qr_error step_slots(struct store_log *log)
{
	struct store_slots *slots = &log->slots;
	enum qr_error error = choose_slot(log);

	if (error == QR_AGAIN)
		return QR_AGAIN;
	if (error == QR_NOT_FOUND) {
		store_slots_begin(log);
		slots->dirty = true;
		log->recovery.phase = STORE_RECOVERY_SAVE;
		return QR_OK;
	}
	if (error == QR_CORRUPT && can_be_filled(log)) {
		log->recovery.slots_lost = !may_forget(log);
		if (!log->recovery.slots_lost) {
			forget(log);
			error = QR_OK;
		}
	} else if (error == QR_CORRUPT && is_missing(log)) {
		log->recovery.is_abandonable = log->parameters.abandoned == 0;
		log->parameters.abandoned = 0; /* The operator has agreed to one loss only. */
		if (!log->recovery.is_abandonable) {
			forget(log);
			error = QR_OK;
		}
	}
	if (error == QR_OK)
		error = check_slot(log);
	if (error != QR_OK)
		return store_recovery_fail(log, error);
	log->restore.forgets = is_forgetting(&slots->current);
	log->start = slots->current.start;
	slots->durable_start = slots->current.start;
	log->recovery.phase = STORE_RECOVERY_RESET;
	return QR_OK;
}

/*
 * A process that was killed may have left the slots that say so in a cache only: they are written
 * anew before anything goes, or a power cut could bring back those that still need it.
 */
static bool is_reset_stable(struct store_log *log)
{
	struct store_recovery *recovery = &log->recovery;

	if (!recovery->reset_is_saved)
		log->slots.dirty = true;
	recovery->reset_is_saved = true;
	recovery->reset_is_stable = recovery->reset_is_stable || !store_slots_is_busy(log);
	return recovery->reset_is_stable;
}

/** Segments of another log are removed. Those of this one are counted. */
static enum qr_error step_reset(struct store_log *log)
{
	struct store_recovery *recovery = &log->recovery;
	struct store_segments *segments = &log->segments;
	struct store_slot *slot = &log->slots.current;
	uint32_t strides = log->parameters.geometry.segment_blocks / log->stride_blocks;

	if (log->restore.forgets && !is_reset_stable(log))
		return QR_AGAIN;
	if (slot->reset && segments->first < segments->end) {
		if (is_reset_stable(log) && segments->stuck)
			return store_recovery_fail(log, QR_IO);
		return QR_AGAIN;
	}
	if (segments->first == segments->end) {
		segments->first = segments->end = slot->start.segment;
		recovery->found = (struct store_extent){0};
		log->frames = (struct store_frames){0};
	}
	slot->reset = false;
	if (segments->first > slot->start.segment) {
		store_recovery_note_damage(log, store_segment_block(log, slot->start.segment),
					   QR_NOT_FOUND);
		return store_recovery_fail(log, QR_CORRUPT);
	}
	if (slot->format < STORE_FORMAT_HASHED) /* such slots do not store reusable_from */
		store_reuse_forbid(log, store_segment_block(log, segments->end));
	recovery->stride_first = segments->first * strides;
	/* Holes are zeros, and need no reading. In the settled prefix, frames stand for them. */
	recovery->holes_from = store_segment_block(log, segments->end);
	if (recovery->found.until > store_segment_block(log, segments->first)) {
		recovery->holes_from = qr_earlier(
			recovery->holes_from, qr_later(recovery->found.until, slot->settled.block));
	}
	recovery->zeroed_end = recovery->holes_from;
	recovery->stride_count = store_stride_end(log, recovery->holes_from) / log->stride_blocks;
	recovery->phase = STORE_RECOVERY_STATE;
	return QR_OK;
}

/**
 * The log's first segments were given up, and no snapshot holds that says what they did: what this
 * replica has acknowledged cannot be read any more. It is as if the slots were lost, but that these
 * say which terms it was in.
 */
static enum qr_error lose_beginning(struct store_log *log)
{
	log->recovery.slots_lost = can_be_filled(log) && !log->parameters.forgets;
	if (!log->parameters.forgets)
		return QR_CORRUPT;
	forget(log);
	store_restore_begin(log, true);
	log->start = log->slots.current.start;
	log->slots.durable_start = log->start;
	log->last = (struct store_prefix){0};
	log->recovery.reset_is_saved = log->recovery.reset_is_stable = false;
	log->recovery.phase = STORE_RECOVERY_RESET;
	return QR_AGAIN;
}

/** Where to begin. */
static enum qr_error step_state(struct store_log *log)
{
	struct store_recovery *recovery = &log->recovery;
	const struct store_prefix *origin = &log->slots.current.origin;
	enum qr_error error = store_restore_step(log);

	if (error == QR_AGAIN)
		return QR_AGAIN;
	if (log->restore.buffer.data == NULL && recovery->behind.index == 0 &&
	    store_origin_is_saved(log) && origin->term != 0)
		recovery->behind = *origin;
	if (error == QR_NOT_FOUND && recovery->behind.index > 0) {
		store_index_begin(log, &recovery->behind);
	} else if (error == QR_NOT_FOUND && (recovery->stride_first > 0 || origin->index > 0)) {
		log->last.block = recovery->stride_first * log->stride_blocks;
		recovery->adopts = log->restore.buffer.data == NULL;
		/* What the first segments did is gone with them, and with the snapshots. */
		if (!recovery->adopts)
			error = lose_beginning(log);
		if (error == QR_AGAIN)
			return QR_AGAIN;
	}
	if (error != QR_OK && error != QR_NOT_FOUND) {
		store_recovery_note_damage(log, log->last.block, error);
		return store_recovery_fail(log, error);
	}
	log->parameters.forgets = false; /* there was no need */
	store_origin_restore(log);
	recovery->stride_next = store_recovery_tail_stride(log);
	recovery->phase = STORE_RECOVERY_SCAN;
	return QR_OK;
}

enum qr_error store_recover_to_state(struct store_log *log)
{
	const struct store_recovery *recovery = &log->recovery;
	enum qr_error error = QR_OK;

	QR_ASSERT(recovery->phase != STORE_RECOVERY_NONE);
	if (log->condition == QR_POISONED && recovery->phase != STORE_RECOVERY_FAILED)
		return store_recovery_fail(log, QR_IO);
	while (error == QR_OK && recovery->phase == STORE_RECOVERY_SLOTS)
		error = step_slots(log);
	if (error == QR_OK && recovery->phase == STORE_RECOVERY_RESET)
		error = step_reset(log);
	while (error == QR_OK && recovery->phase == STORE_RECOVERY_STATE)
		error = step_state(log);
	return recovery->phase == STORE_RECOVERY_FAILED ? recovery->result : error;
}
