/*
 * Answers CURSOR: the leader reads and writes the cursors of consumer groups.
 *
 * A write names an index, and is made only if the cursor has not changed since that index. This is
 * all that keeps a replaced member from committing; leases and assignments play no part in it.
 * Every answer is the committed cursor, from which a client sees whether its write was made.
 *
 * Only a write wakes a resting group. A crash loses the waiting clients, which then ask again.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"

/* A full table gives up a cursor that is this old. Members rewrite theirs every day. */
#define UNUSED_NS ((uint64_t)7 * 24 * 3600 * 1000000000)
#define SPARE_SLOT_OF_BASE QR_CURSORS_MAX

static const struct qr_cursor *committed(const struct dp_group *group, uint32_t slot)
{
	return dp_cursor_at(&group->partition->cursors.slots[slot], group->partition->applied);
}

static bool is_same_name(const char *a, const char *b)
{
	return strlen(a) == strlen(b) && memcmp(a, b, strlen(a)) == 0;
}

/** The first slot from `slot` on with a consumer group's committed cursor, or else `used`. */
static uint32_t next_taken(const struct dp_group *group, uint32_t slot)
{
	while (slot < group->partition->cursors.used &&
	       (committed(group, slot)->name[0] == '\0' ||
		committed(group, slot)->name[0] == QR_NAME_OF_TRANSACTOR))
		slot++;
	return slot;
}

/** Answer with `head`, which has the request and the status, and with the slot's cursor. */
static void answer(struct dp_core *core, const struct dp_group *group, struct dp_address to,
		   struct wire_cursor_reply head, uint32_t slot)
{
	const struct dp_partition_state *partition = group->partition;
	struct dp_reply *reply = dp_reply_post(core, DP_REPLY_CURSOR, group->config.group, to);

	if (reply == NULL)
		return;
	if (head.status == QR_NOT_LEADER)
		head.leader = group->status->leader;
	if (head.status == QR_OK) {
		head.applied = partition->applied;
		head.start = dp_group_start(group);
		head.end = partition->committed_end;
		head.tail = store_log_tail(group->log);
	}
	if (head.status == QR_OK && slot < partition->cursors.used) {
		uint32_t next = next_taken(group, slot + 1);

		head.cursor = *committed(group, slot);
		head.next_slot = next < partition->cursors.used ? (uint8_t)next : 0;
	}
	if (head.status == QR_OK && head.has_ages)
		head.ages = dp_cleaning_ages(core, group, &head.cursor);
	reply->cursor = head;
}

static enum qr_error append(struct dp_core *core, struct dp_group *group, uint32_t slot,
			    struct qr_cursor cursor, bool is_urgent)
{
	uint8_t bytes[DP_CURSOR_ENTRY_MAX_BYTES];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	enum store_format format =
		slot < QR_CURSORS_MAX ? STORE_FORMAT_CLOSABLE : STORE_FORMAT_PACKED;
	enum qr_error error = dp_append_refusal(core, group, is_urgent);

	if (error == QR_OK)
		error = dp_format_refusal(core, group, format);
	if (error != QR_OK)
		return error;
	dp_append_flush(core, group);
	error = dp_append_open(core, group, QR_ENTRY_CURSOR, sizeof(bytes), is_urgent);
	if (error != QR_OK)
		return error;
	cursor.index = store_entry_index(group->log);
	cursor.time_ns = dp_clock_stamp(core);
	qr_write_u8(&writer, (uint8_t)slot);
	qr_cursor_write(&writer, &cursor);
	memcpy(store_entry_take(group->log, (uint32_t)qr_writer_size(&writer)), bytes,
	       qr_writer_size(&writer));
	store_entry_raise_format(group->log, format);
	dp_append_propose(core, group);
	return QR_OK;
}

/** The name of the cursor that the commit of a relayed part would set; else "". */
static const char *claimed_name(const struct dp_transaction *part)
{
	return dp_transaction_is_relayed(part) && part->marked == 0 ? part->offset.name : "";
}

/** Count the cursors that undecided transactions would create, other than that of `name`. */
static uint32_t count_reserved(const struct dp_partition_state *state, const char *name)
{
	struct dp_transaction *const *parts = state->transactions.parts;
	uint32_t count = 0;

	for (uint32_t p = 0; p < state->transactions.count; p++) {
		const char *claimed = claimed_name(parts[p]);
		uint32_t first = 0;

		if (claimed[0] == '\0' || is_same_name(claimed, name) ||
		    dp_cursors_find(&state->cursors, claimed, state->last) < state->cursors.used)
			continue;
		while (!is_same_name(claimed_name(parts[first]), claimed))
			first++;
		count += first == p;
	}
	return count;
}

/**
 * Find a slot for a new cursor. One subject may create cursors in half of the slots. A claim keeps
 * its cursor's slot, or a free one, so the commit of its transaction always finds room. If users
 * have taken all slots, the base's cursor gets a spare one, which needs a newer log format.
 * Errors: QR_BUSY  a slot becomes free soon; QR_TOO_LARGE; those of `append`.
 */
static enum qr_error make_room(struct dp_core *core, struct dp_group *group, const char *name,
			       uint64_t creator, uint32_t *ret_slot)
{
	const struct dp_cursors *cursors = &group->partition->cursors;
	const struct qr_guarded_clock clock = dp_clock_guarded(core, group);
	uint32_t unused = QR_CURSORS_MAX;
	uint32_t vacant = cursors->used;
	uint32_t taken = count_reserved(group->partition, name);
	uint32_t created = 0;
	enum qr_error error;

	for (uint32_t s = 0; s < cursors->used && s < QR_CURSORS_MAX; s++) {
		const struct qr_cursor *cursor = &cursors->slots[s].versions[0];
		bool is_committed = cursor->index <= group->partition->applied;

		if (cursor->name[0] == '\0') {
			if (!is_committed)
				return QR_BUSY;
			vacant = s;
			continue;
		}
		taken++;
		created += creator != 0 && cursor->creator == creator;
		if (is_committed && !wire_is_base_cursor(cursor->name) &&
		    qr_is_older(&clock, cursor->time_ns, UNUSED_NS) &&
		    !dp_transactions_have_claim(group->partition, cursor->name))
			unused = s;
	}
	*ret_slot = vacant;
	if (taken < QR_CURSORS_MAX && created < QR_CURSORS_MAX / 2)
		return QR_OK;
	if (wire_is_base_cursor(name)) {
		*ret_slot = SPARE_SLOT_OF_BASE;
		return QR_OK;
	}
	if (unused == QR_CURSORS_MAX)
		return QR_TOO_LARGE;
	error = append(core, group, unused, (struct qr_cursor){0}, false);
	return error == QR_OK ? QR_BUSY : error;
}

/** Make the write if its condition holds. `slot` is the cursor's, before and after. */
static enum qr_error compare_and_set(struct dp_core *core, struct dp_group *group,
				     const struct wire_cursor *request, uint64_t subject,
				     uint32_t *slot)
{
	const struct dp_partition_state *partition = group->partition;
	const bool exists = *slot < partition->cursors.used;
	struct qr_cursor cursor =
		exists ? partition->cursors.slots[*slot].versions[0]
		       : (struct qr_cursor){.index = partition->cursors.freed, .creator = subject};
	enum qr_error error = QR_OK;

	if (dp_group_is_internal(group))
		return QR_DENIED;
	if (wire_is_base_cursor(request->name) &&
	    group->config.settings.compaction == QR_COMPACTION_OFF)
		return QR_CONFIG;
	if (request->seen > partition->applied)
		return QR_NOT_LEADER; /* the client knows a later commit than this leader does */
	if (request->seen < cursor.index)
		return QR_OK;
	if (request->op == WIRE_CURSOR_DELETE)
		return exists ? append(core, group, *slot, (struct qr_cursor){0}, false) : QR_OK;
	if (request->offset > partition->committed_end)
		return QR_OUT_OF_RANGE;
	if (!exists)
		error = make_room(core, group, request->name, subject, slot);
	cursor.offset = request->offset;
	cursor.member = request->member;
	cursor.note = request->note;
	memcpy(cursor.name, request->name, sizeof(cursor.name));
	return error == QR_OK ? append(core, group, *slot, cursor, false) : error;
}

enum qr_error dp_cursors_advance(struct dp_core *core, struct dp_group *group,
				 const struct wire_claim *claim)
{
	const struct dp_partition_state *partition = group->partition;
	uint32_t slot = dp_cursors_find(&partition->cursors, claim->name, partition->last);
	struct qr_cursor cursor;

	if (slot == partition->cursors.used)
		return QR_OK; /* an operator has deleted the group */
	cursor = partition->cursors.slots[slot].versions[0];
	if (cursor.offset >= claim->until)
		return QR_OK;
	if (cursor.index > partition->applied)
		return QR_BUSY;
	cursor.offset = claim->until;
	cursor.note = claim->note;
	return append(core, group, slot, cursor, true);
}

enum qr_error dp_cursors_find_room(struct dp_core *core, struct dp_group *group, const char *name,
				   uint32_t *ret_slot)
{
	const struct dp_cursors *cursors = &group->partition->cursors;

	*ret_slot = dp_cursors_find(cursors, name, group->partition->last);
	return *ret_slot < cursors->used ? QR_OK : make_room(core, group, name, 0, ret_slot);
}

enum qr_error dp_cursors_replace(struct dp_core *core, struct dp_group *group,
				 const struct wire_claim *claim)
{
	const struct dp_cursors *cursors = &group->partition->cursors;
	struct qr_cursor cursor = {0};
	uint32_t slot;
	enum qr_error error = dp_cursors_find_room(core, group, claim->name, &slot);

	if (error != QR_OK)
		return error;
	if (slot < cursors->used)
		cursor = cursors->slots[slot].versions[0];
	if (cursor.name[0] != '\0' && cursor.offset == claim->until &&
	    memcmp(&cursor.note, &claim->note, sizeof(cursor.note)) == 0)
		return QR_OK;
	if (cursor.index > group->partition->applied)
		return QR_BUSY;
	memcpy(cursor.name, claim->name, sizeof(cursor.name));
	cursor.offset = claim->until;
	cursor.note = claim->note;
	return append(core, group, slot, cursor, true);
}

bool dp_cursors_delete(struct dp_core *core, struct dp_group *group, const char *name)
{
	const struct dp_partition_state *partition = group->partition;
	uint32_t slot = dp_cursors_find(&partition->cursors, name, partition->applied);

	if (slot == partition->cursors.used)
		return true;
	if (partition->cursors.slots[slot].versions[0].index <= partition->applied)
		(void)append(core, group, slot, (struct qr_cursor){0}, true);
	return false;
}

void dp_cursors_request(struct dp_core *core, struct dp_group *group,
			const struct wire_cursor *request, struct dp_address from)
{
	struct dp_cursors *cursors = &group->partition->cursors;
	struct wire_cursor_reply head = {request->request, .status = dp_leader_readiness(group)};
	bool writes = request->op >= WIRE_CURSOR_SET;
	uint32_t slot =
		request->op == WIRE_CURSOR_LIST
			? next_taken(group, request->slot)
			: dp_cursors_find(cursors, request->name, group->partition->applied);

	if (wire_is_base_cursor(request->name)) {
		head.has_ages = request->slot == WIRE_CURSOR_WITH_AGES;
		dp_cleaning_hear(core, group, request);
	}
	head.is_claimed = request->op != WIRE_CURSOR_LIST &&
			  dp_transactions_have_claim(group->partition, request->name);
	if (head.status == QR_OK && writes && head.is_claimed)
		head.status = QR_BUSY;
	if (head.status == QR_OK && writes) {
		uint64_t creator =
			wire_is_base_cursor(request->name) ? 0 : dp_callers_subject(core, &from);

		head.status = compare_and_set(core, group, request, creator, &slot);
	}
	/* An undecided transaction of an earlier holder may still move the cursor. */
	if (head.status == QR_OK && request->op != WIRE_CURSOR_LIST && slot < cursors->used &&
	    dp_transactions_hurry_claims(group->partition, &cursors->slots[slot].versions[0]))
		head.status = QR_BUSY;
	if (head.status == QR_OK && writes && slot < cursors->used &&
	    cursors->slots[slot].versions[0].index > group->partition->applied) {
		struct dp_cursor_slot *pending = &cursors->slots[slot];

		cursors->awaited += !pending->is_awaited;
		pending->is_awaited = true;
		pending->wants_ages = head.has_ages;
		pending->client = from;
		pending->request = request->request;
		return;
	}
	answer(core, group, from, head, slot);
}

void dp_cursors_answer(struct dp_core *core, struct dp_group *group, enum qr_error status)
{
	struct dp_cursors *cursors = &group->partition->cursors;

	for (uint32_t s = 0; cursors->awaited != 0 && s < cursors->used; s++) {
		struct dp_cursor_slot *slot = &cursors->slots[s];
		const struct wire_cursor_reply head = {slot->request, .status = status,
						       .has_ages = slot->wants_ages};

		if (!slot->is_awaited ||
		    (status == QR_OK && slot->versions[0].index > group->partition->applied))
			continue;
		slot->is_awaited = false;
		cursors->awaited--;
		answer(core, group, slot->client, head, s);
	}
}
