/*
 * Hard state and metadata in two slots; the rules are in format/slot.h.
 *
 * One write at a time. A change goes to slot serial % 2 and counts when that is on stable media;
 * then its twin gets the same bytes, unless a newer change waits, which goes to that twin anyway.
 * So at any moment one slot that is not being written holds the newest state that counts. A crash
 * may tear the one that is being written, and only that.
 *
 * The slots also say how far the log is settled. That is noted about once a second, when it has
 * moved, and with every change of the hard state: it is what tells damage in the last part of an
 * idle log from a torn tail.
 */
#include "consensus/base/assert.h"
#include "storage/engine/internal.h"

#include <string.h>

void store_slots_begin(struct store_log *log)
{
	struct store_slots *slots = &log->slots;

	slots->current = (struct store_slot){
		.cluster = log->parameters.cluster,
		.node = log->parameters.node,
		.group = log->parameters.group,
		.lazy = log->parameters.lazy,
		.geometry = log->parameters.geometry,
		.configuration = log->parameters.configuration,
	};
}

/** The part of the log that is durable here and committed. */
static void settle(struct store_log *log)
{
	struct store_prefix *settled = &log->slots.current.settled;
	qr_index to = log->writes.flushed.index;

	if (to > log->released)
		to = log->released;
	/* Lazy writes promise nothing; and the entry must still be known. */
	if (!log->parameters.lazy && to > settled->index && to + 1 >= log->index.first &&
	    store_index_at(log, to) != NULL)
		*settled = store_index_prefix(log, to);
	/* A start that does not fit, as a mistaken leader may have it, would spoil the slots. */
	if (store_start_is_sound(&log->start, settled, &log->parameters.geometry))
		log->slots.current.start = log->start;
}

void store_slots_touch(struct store_log *log)
{
	struct store_slots *slots = &log->slots;
	qr_index before = slots->current.settled.index;
	qr_index start = slots->current.start.before;

	settle(log);
	if (slots->current.settled.index != before || slots->current.start.before != start ||
	    slots->current.lazy != log->parameters.lazy)
		slots->dirty = true;
	slots->routine_serial = 0;
}

void store_slots_tick(struct store_log *log)
{
	bool was_dirty = log->slots.dirty;

	store_slots_touch(log);
	if (log->slots.dirty && !was_dirty)
		log->slots.routine_serial = log->slots.current.serial + 1;
}

/* No write waits for this: until the slots say so, the entry's own version stops older releases. */
void store_slots_raise_format(struct store_log *log, enum store_format format)
{
	struct store_slots *slots = &log->slots;

	if (format <= store_format_number(slots->current.format))
		return;
	if (log->condition != QR_AGAIN)
		slots->dirty = true; /* recovery writes the slots when it ends */
	slots->current.format = format;
}

bool store_slots_is_busy(const struct store_log *log)
{
	return log->slots.inflight || log->slots.dirty || log->slots.mirror;
}

bool store_slots_is_state_durable(const struct store_log *log)
{
	return log->slots.current.state.generation == log->slots.durable_generation;
}

void store_save_state(struct store_log *log, const struct qr_hard_state *state)
{
	struct store_slots *slots = &log->slots;

	QR_ASSERT(state->term >= slots->current.state.term);
	QR_ASSERT(state->generation >= slots->current.state.generation);
	slots->current.state = *state;
	slots->dirty = true;
}

void store_slots_enter_term(struct store_log *log, qr_term term)
{
	struct qr_hard_state *state = &log->slots.current.state;

	QR_ASSERT(log->condition == QR_AGAIN);
	if (term <= state->term)
		return;
	state->term = term;
	state->vote = 0;
	state->generation++;
	log->slots.dirty = true;
}

bool store_slots_keep(struct store_log *log)
{
	struct store_slots *slots = &log->slots;
	const struct store_slot *slot = &slots->current;
	uint8_t *twin = slots->blocks + STORE_SLOT_BYTES;

	if (store_slots_is_busy(log) || slot->lazy != log->parameters.lazy ||
	    (slot->format >= STORE_FORMAT_PACKED && slot->origin.index < log->origin.base.index))
		return false;
	store_slot_encode(twin, slot);
	if (memcmp(slots->blocks, twin, STORE_SLOT_BYTES) != 0)
		return false;
	slots->durable_generation = slot->state.generation;
	slots->durable_settled = slot->settled.index;
	slots->durable_origin = slot->origin.index;
	return true;
}

unsigned store_slots_poll(struct store_log *log, struct store_op *ret_op)
{
	struct store_slots *slots = &log->slots;
	uint64_t slot;

	if (slots->inflight || (!slots->dirty && !slots->mirror))
		return 0;
	if (slots->dirty) {
		settle(log);
		if (!store_is_mending(log)) /* how it was written is still to be judged by */
			slots->current.lazy = log->parameters.lazy;
		if (slots->current.format >= STORE_FORMAT_PACKED &&
		    slots->current.origin.index < log->origin.base.index)
			slots->current.origin = log->origin.base;
		slots->current.serial++;
		store_slot_encode(slots->blocks, &slots->current);
		slots->written_generation = slots->current.state.generation;
		slots->written_settled = slots->current.settled.index;
		slots->written_start = slots->current.start;
		slots->written_origin = slots->current.origin.index;
		slots->written_allows_frames = store_pack_admit_frames(log);
		slots->dirty = false;
		slots->inflight_mirror = false;
		slot = slots->current.serial % STORE_SLOTS;
	} else {
		slots->inflight_mirror = true;
		slot = (slots->current.serial + 1) % STORE_SLOTS;
	}
	slots->mirror = false;
	slots->inflight = true;
	*ret_op =
		(struct store_op){.kind = STORE_OP_WRITE_SLOT,
				  .group = log->parameters.group,
				  .offset_bytes = slot * STORE_SLOT_BYTES,
				  .data = slots->blocks,
				  .size_bytes = STORE_SLOT_BYTES,
				  .blocks = 1,
				  .is_vote = slots->written_generation != slots->durable_generation,
				  .tag = store_tag(STORE_PART_SLOTS, 1)};
	ret_op->allows_frames = slots->written_allows_frames;
	ret_op->is_routine = !ret_op->is_vote && slots->routine_serial == slots->current.serial;
	return 1;
}

void store_slots_complete(struct store_log *log, enum qr_error result)
{
	struct store_slots *slots = &log->slots;

	QR_ASSERT(slots->inflight);
	slots->inflight = false;
	if (result != QR_OK) {
		store_log_poison(log);
		return;
	}
	if (slots->inflight_mirror)
		return;
	slots->durable_generation = slots->written_generation;
	slots->durable_settled = slots->written_settled;
	slots->durable_start = slots->written_start;
	slots->durable_origin = slots->written_origin;
	slots->mirror = true;
	if (log->condition != QR_AGAIN)
		store_origin_advance(log);
}
