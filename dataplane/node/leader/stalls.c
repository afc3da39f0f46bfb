/*
 * Readers stall at the first record of an undecided transaction. When a stall ends, retention keeps
 * the records from there on for as long again, so that the readers can catch up. Full disks end
 * these holds.
 *
 * Every replica watches the stalls in memory. The leader also stores the long ones in the cursor
 * DP_STALLS_CURSOR (docs/formats/transactions.md), from which the next leader continues. It stores
 * a stall while that still lasts, so no crash can come between a commit and its hold. Retention
 * passes no offset that the cursor names.
 *
 * A crash loses only stalls and holds shorter than STORED_MIN_NS.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

#define HOLD_MAX_NS ((qr_ns)WIRE_RELAYED_OPEN_MAX_MS * QR_MS)
#define STORED_MIN_NS (5 * QR_SECOND) /* Short transactions must cost no further entries. */

/** The spans in the cursor's note, in their order. */
enum { STALL, HOLD, NEXT_HOLD, SPANS };

/** How long a stall had lasted at the cursor's write, or how much was left of a hold; 0: none. */
struct span {
	qr_offset offset;
	qr_ns length_ns;
};

/* ---- in memory ---- */

static qr_ns stall_length_ns(const struct dp_stalls *stalls, qr_ns now_ns)
{
	return stalls->since_ns != 0
		       ? qr_earlier(stalls->earlier_ns + (now_ns - stalls->since_ns), HOLD_MAX_NS)
		       : 0;
}

static void extend(struct dp_hold *hold, qr_offset offset, qr_ns until_ns)
{
	hold->offset = hold->until_ns != 0 ? qr_earlier(hold->offset, offset) : offset;
	hold->until_ns = qr_later(hold->until_ns, until_ns);
}

static void watch(struct dp_stalls *stalls, const struct dp_partition_state *partition,
		  qr_ns now_ns)
{
	qr_offset visible_end = partition->transactions.visible_end;

	if (stalls->since_ns != 0 && stalls->offset != visible_end) {
		qr_ns length_ns = stall_length_ns(stalls, now_ns);

		extend(&stalls->next, stalls->offset, now_ns + length_ns);
		stalls->is_changed |= length_ns >= STORED_MIN_NS;
		stalls->since_ns = stalls->earlier_ns = stalls->stored_ns = 0;
	}
	if (stalls->since_ns == 0 && visible_end < partition->committed_end) {
		stalls->offset = visible_end;
		stalls->since_ns = now_ns;
	}
	if (now_ns >= stalls->hold.until_ns) {
		stalls->is_changed |= stalls->hold.until_ns != 0;
		stalls->hold = stalls->next;
		stalls->next = (struct dp_hold){0};
	}
}

/* ---- in the cursor ---- */

static const struct qr_cursor *stored_cursor(const struct dp_group *group)
{
	return dp_cursor_named(&group->partition->cursors, DP_STALLS_CURSOR);
}

/** Without a cursor, all spans are empty. Any bytes are safe: a hold has a bounded length. */
static void decode(const struct qr_cursor *cursor, struct span ret_spans[SPANS])
{
	struct qr_reader reader = qr_reader_over(cursor->note.bytes, sizeof(cursor->note.bytes));

	for (unsigned s = 0; s < SPANS; s++) {
		ret_spans[s].offset = qr_read_u64(&reader);
		ret_spans[s].length_ns = qr_earlier(qr_read_u64(&reader), HOLD_MAX_NS);
	}
	QR_ASSERT(!reader.failed);
}

/**
 * A leader stores a stall again whenever its length has doubled. So a cursor that is older than
 * that was left by an outage, a restore or an earlier release, and the rest of its age is no stall.
 */
static void resume_stall(const struct dp_core *core, struct dp_stalls *stalls, struct span stall,
			 uint64_t written_ns)
{
	uint64_t now_ns = dp_clock_stamp(core);
	qr_ns age_ns = now_ns >= written_ns ? now_ns - written_ns : UINT64_MAX;
	qr_ns length_ns =
		qr_earlier(stall.length_ns + qr_earlier(age_ns, stall.length_ns), HOLD_MAX_NS);

	if (stalls->since_ns == 0 || stalls->offset != stall.offset) {
		extend(&stalls->next, stall.offset, core->now_ns + length_ns);
	} else if (length_ns > stall_length_ns(stalls, core->now_ns)) {
		stalls->since_ns = core->now_ns;
		stalls->earlier_ns = length_ns;
	}
}

/** A new leader adds what its predecessors have stored to what it has watched itself. */
static void load(const struct dp_core *core, struct dp_group *group)
{
	const struct qr_guarded_clock clock = dp_clock_guarded(core, group);
	const struct qr_cursor *cursor = stored_cursor(group);
	qr_ns age_ns = qr_age(&clock, cursor->time_ns);
	struct dp_stalls *stalls = &group->stalls;
	struct span spans[SPANS];

	QR_ASSERT(cursor->index <= group->partition->applied);
	decode(cursor, spans);
	for (unsigned s = HOLD; s <= NEXT_HOLD; s++) {
		if (spans[s].length_ns > age_ns) {
			extend(s == HOLD ? &stalls->hold : &stalls->next, spans[s].offset,
			       core->now_ns + spans[s].length_ns - age_ns);
		}
	}
	if (spans[STALL].length_ns != 0)
		resume_stall(core, stalls, spans[STALL], cursor->time_ns);
	stalls->loaded_term = group->status->term;
	stalls->is_changed = true;
}

static struct span span_of(const struct dp_hold *hold, qr_ns now_ns)
{
	return hold->until_ns > now_ns ? (struct span){hold->offset, hold->until_ns - now_ns}
				       : (struct span){0};
}

/** Write the cursor, or delete it if nothing is worth storing. Returns false to be called again. */
static bool store(struct dp_core *core, struct dp_group *group, struct span stall)
{
	const struct span spans[SPANS] = {stall, span_of(&group->stalls.hold, core->now_ns),
					  span_of(&group->stalls.next, core->now_ns)};
	struct qr_note note = {0};
	struct qr_writer writer = qr_writer_over(note.bytes, sizeof(note.bytes));
	qr_ns longest_ns = 0;
	uint32_t slot;

	QR_ASSERT(group->stalls.loaded_term == group->status->term); /* or it would drop holds */
	for (unsigned s = 0; s < SPANS; s++) {
		qr_write_u64(&writer, spans[s].offset);
		qr_write_u64(&writer, spans[s].length_ns);
		longest_ns = qr_later(longest_ns, spans[s].length_ns);
	}
	note.size_bytes = (uint8_t)qr_writer_size(&writer);
	if (longest_ns < STORED_MIN_NS)
		return dp_cursors_delete(core, group, DP_STALLS_CURSOR);
	return stored_cursor(group)->index <= group->partition->applied &&
	       dp_cursors_find_room(core, group, DP_STALLS_CURSOR, &slot) == QR_OK &&
	       dp_cursors_set_note(core, group, slot, DP_STALLS_CURSOR, note) == QR_OK;
}

static void store_if_due(struct dp_core *core, struct dp_group *group)
{
	struct dp_stalls *stalls = &group->stalls;
	qr_ns due_ns = qr_later(2 * stalls->stored_ns, STORED_MIN_NS);
	struct span stall = {stalls->offset, stall_length_ns(stalls, core->now_ns)};

	if (stalls->since_ns != 0) {
		stalls->is_changed |= dp_group_await(
			core, group, core->now_ns + due_ns - qr_earlier(stall.length_ns, due_ns));
	}
	if (stall.length_ns < STORED_MIN_NS)
		stall = (struct span){0};
	if (stalls->is_changed && store(core, group, stall)) {
		stalls->is_changed = false;
		stalls->stored_ns = stall.length_ns;
	}
}

/* ---- for retention ---- */

void dp_stalls_tick(struct dp_core *core, struct dp_group *group)
{
	struct dp_stalls *stalls = &group->stalls;

	watch(stalls, group->partition, core->now_ns);
	stalls->is_waived = dp_group_is_leader(group) && dp_room_lacks_space(core, group);
	if (dp_leader_readiness(group) != QR_OK)
		return;
	if (stalls->loaded_term != group->status->term)
		load(core, group);
	if (stalls->is_waived) {
		stalls->hold = stalls->next = (struct dp_hold){0};
		stalls->is_changed = true;
	} else {
		store_if_due(core, group);
	}
}

qr_offset dp_stalls_first_held(const struct dp_group *group)
{
	const struct dp_stalls *stalls = &group->stalls;
	qr_offset first = group->partition->transactions.visible_end;
	struct span spans[SPANS];

	if (stalls->since_ns != 0) /* the stall may have ended since the last tick */
		first = qr_earlier(first, stalls->offset);
	if (stalls->is_waived)
		return first;
	if (stalls->hold.until_ns != 0)
		first = qr_earlier(first, stalls->hold.offset);
	if (stalls->next.until_ns != 0)
		first = qr_earlier(first, stalls->next.offset);
	decode(stored_cursor(group), spans);
	for (unsigned s = 0; s < SPANS; s++) {
		if (spans[s].length_ns != 0)
			first = qr_earlier(first, spans[s].offset);
	}
	return first;
}
