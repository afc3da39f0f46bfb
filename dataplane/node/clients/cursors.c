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
#include "dataplane/partition/epochs.h"

/* A full table gives up a cursor that is this old. Members rewrite theirs every day. */
#define UNUSED_NS ((uint64_t)7 * 24 * 3600 * 1000000000)

static const struct qr_cursor *committed(const struct dp_group *group, uint32_t slot)
{
	return dp_cursor_at(&group->partition->cursors, slot, group->partition->applied);
}

/** The first slot from `slot` on with a consumer group's committed cursor, or DP_ROW_NONE. */
static uint32_t next_listed(const struct dp_group *group, uint32_t slot)
{
	for (; slot < group->partition->cursors.slots.used; slot++) {
		char first = committed(group, slot)->name[0];

		if (first != '\0' && first != QR_NAME_OF_TRANSACTOR)
			return slot;
	}
	return DP_ROW_NONE;
}

static void answer(struct dp_core *core, const struct dp_group *group,
		   const struct dp_cursor_asker *asker, enum qr_error status, uint32_t slot)
{
	const struct dp_partition_state *partition = group->partition;
	struct dp_reply *reply =
		dp_reply_post(core, DP_REPLY_CURSOR, group->config.group, asker->client);
	struct wire_cursor_reply head = {asker->request, status, .is_claimed = asker->is_claimed,
					 .has_ages = asker->wants_ages,
					 .has_page = asker->wants_page};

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
	if (head.status == QR_OK && slot != DP_ROW_NONE) {
		uint32_t next = head.has_page ? next_listed(group, slot + 1) : DP_ROW_NONE;

		head.cursor = *committed(group, slot);
		head.next_slot = next != DP_ROW_NONE ? next : 0;
		if (head.cursor.offset > head.end && !asker->is_unbounded)
			head.cursor.offset = head.end;
	}
	if (head.status == QR_OK && asker->wants_level && core->published != NULL)
		head.level = core->published->level.confirmed;
	if (head.status == QR_OK && head.has_ages)
		head.ages = dp_cleaning_ages(core, group, &head.cursor);
	reply->cursor = head;
}

void dp_cursors_put(struct dp_core *core, struct qr_writer *writer, const struct dp_reply *queued)
{
	const struct dp_group *group = dp_core_find_group(core, queued->group);
	struct wire_cursor_reply reply = queued->cursor;
	uint8_t bytes[WIRE_CURSOR_PAGE_BYTES];
	struct qr_writer page = qr_writer_over(bytes, sizeof(bytes));

	qr_cursor_write(&page, &reply.cursor); /* The first cursor takes its share of the room. */
	reply.page.data = page.at;
	while (reply.has_page && reply.next_slot != 0 && !page.failed && group != NULL &&
	       dp_group_is_leader(group)) {
		uint32_t slot = next_listed(group, reply.next_slot);

		if (slot == DP_ROW_NONE) {
			reply.next_slot = 0;
			break;
		}
		qr_cursor_write(&page, committed(group, slot));
		reply.next_slot = slot + !page.failed;
		if (!page.failed)
			reply.page.size_bytes = (size_t)(page.at - reply.page.data);
	}
	wire_put_cursor_reply(writer, queued->group, &reply);
}

/* ---- room ---- */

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

		if (claimed[0] == '\0' || strcmp(claimed, name) == 0 ||
		    dp_cursors_find(&state->cursors, claimed, state->last) != DP_ROW_NONE)
			continue;
		while (strcmp(claimed_name(parts[first]), claimed) != 0)
			first++;
		count += first == p;
	}
	return count;
}

static enum qr_error append(struct dp_core *core, struct dp_group *group, uint32_t slot,
			    struct qr_cursor cursor, bool is_urgent)
{
	uint8_t bytes[DP_CURSOR_ENTRY_MAX_BYTES];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	bool is_cleaner = wire_is_base_cursor(cursor.name);
	enum qr_error error = dp_append_refusal(core, group, is_urgent || is_cleaner);

	if (error != QR_OK)
		return error;
	if (!dp_cursors_can_write(&group->partition->cursors, group->partition->applied))
		return QR_BUSY;
	dp_append_flush(core, group);
	error = is_cleaner ? dp_append_open_for_cleaner(core, group, QR_ENTRY_CURSOR, sizeof(bytes))
			   : dp_append_open(core, group, QR_ENTRY_CURSOR, sizeof(bytes), is_urgent);
	if (error != QR_OK)
		return error;
	cursor.index = store_entry_index(group->log);
	cursor.time_ns = dp_clock_stamp(core);
	qr_slot_write(&writer, slot);
	qr_cursor_write(&writer, &cursor);
	memcpy(store_entry_take(group->log, (uint32_t)qr_writer_size(&writer)), bytes,
	       qr_writer_size(&writer));
	dp_append_propose(core, group);
	return QR_OK;
}

static bool is_over_quota(const struct dp_cursors *cursors, uint64_t creator, uint32_t quota)
{
	uint32_t count = 0;

	for (uint32_t s = 0;
	     creator != 0 && cursors->slots.count >= quota && s < cursors->slots.used; s++)
		count += dp_cursor_newest(cursors, s)->creator == creator;
	return count >= quota;
}

static bool is_written_by_leaders(const char *name)
{
	return wire_is_election_cursor(name) || strcmp(name, DP_STALLS_CURSOR) == 0 ||
	       strcmp(name, DP_EPOCHS_CURSOR) == 0;
}

/** True for the cursors that the table never gives up, and that may exceed its limit. */
static bool is_permanent(const char *name)
{
	return wire_is_base_cursor(name) || is_written_by_leaders(name) ||
	       strcmp(name, WIRE_MACHINE_CURSOR) == 0;
}

/** The slot that has been unused for longest, and for at least UNUSED_NS; or DP_ROW_NONE. */
static uint32_t find_unused(const struct dp_core *core, const struct dp_group *group,
			    bool takes_groups)
{
	const struct dp_cursors *cursors = &group->partition->cursors;
	const struct qr_guarded_clock clock = dp_clock_guarded(core, group);
	qr_index before = group->partition->applied + 1;
	uint32_t unused = DP_ROW_NONE;

	/* An idle state machine needs its group, which says what it has published. */
	takes_groups &= !dp_cursors_mark_machine(cursors);
	for (uint32_t s = 0; s < cursors->slots.used; s++) {
		const struct qr_cursor *cursor = dp_cursor_newest(cursors, s);

		if (cursor->index < before && cursor->name[0] != '\0' &&
		    (takes_groups || cursor->name[0] == QR_NAME_OF_TRANSACTOR) &&
		    qr_is_older(&clock, cursor->time_ns, UNUSED_NS) &&
		    !is_permanent(cursor->name) &&
		    !dp_transactions_have_claim(group->partition, cursor->name)) {
			before = cursor->index;
			unused = s;
		}
	}
	return unused;
}

/**
 * Find a slot for a new cursor. A claim keeps its cursor's slot, or a free one, so the commit of
 * its transaction always finds room.
 * Nobody can delete the names of transactors, so a new name replaces an unused one as soon as the
 * table is half full.
 * Errors: QR_BUSY  a slot becomes free soon; QR_TOO_LARGE; those of `append`.
 */
static enum qr_error make_room(struct dp_core *core, struct dp_group *group, const char *name,
			       uint64_t creator, uint32_t *ret_slot)
{
	const struct dp_cursors *cursors = &group->partition->cursors;
	uint32_t taken = cursors->slots.count + count_reserved(group->partition, name);
	uint32_t limit = cursors->slots.capacity - DP_CURSORS_SPARE;
	uint32_t unused = DP_ROW_NONE;
	enum qr_error error;
	bool is_full;

	if (cursors->freed > group->partition->applied)
		return QR_BUSY;
	*ret_slot = dp_rows_vacant(&cursors->slots);
	if (*ret_slot == cursors->slots.capacity)
		return QR_TOO_LARGE;
	if (is_permanent(name) || dp_transactions_have_claim(group->partition, name))
		return QR_OK;
	is_full = taken >= limit || is_over_quota(cursors, creator, DP_SUBJECT_QUOTA(limit));
	if (is_full || (name[0] == QR_NAME_OF_TRANSACTOR && taken >= limit / 2))
		unused = find_unused(core, group, is_full);
	if (unused == DP_ROW_NONE)
		return is_full ? QR_TOO_LARGE : QR_OK;
	error = append(core, group, unused, (struct qr_cursor){0}, false);
	return error == QR_OK ? QR_BUSY : error;
}

/* ---- writes ---- */

/** Make the write if its condition holds. `slot` is the cursor's, before and after. */
static enum qr_error compare_and_set(struct dp_core *core, struct dp_group *group,
				     const struct wire_cursor *request, uint64_t subject,
				     uint32_t *slot)
{
	const struct dp_partition_state *partition = group->partition;
	const bool exists = *slot != DP_ROW_NONE;
	struct qr_cursor cursor =
		exists ? *dp_cursor_newest(&partition->cursors, *slot)
		       : (struct qr_cursor){.index = partition->cursors.freed, .creator = subject};
	enum qr_error error;

	if (dp_group_is_internal(group) || is_written_by_leaders(request->name))
		return QR_DENIED;
	if (wire_is_base_cursor(request->name) &&
	    (group->config.settings.compaction == QR_COMPACTION_OFF ||
	     dp_cursors_mark_machine(&partition->cursors)))
		return QR_CONFIG;
	if (request->seen > partition->applied)
		return QR_NOT_LEADER; /* the client knows a later commit than this leader does */
	if (request->seen < cursor.index)
		return QR_OK;
	/* The instances would publish outputs again. */
	if (exists && dp_cursors_guard_outputs(&partition->cursors, request->name) &&
	    (request->op == WIRE_CURSOR_DELETE ||
	     wire_output_is_before(
		     wire_output_position_of(cursor.name, request->offset, &request->note),
		     wire_output_position_of(cursor.name, cursor.offset, &cursor.note))))
		return QR_CONFIG;
	if (request->op == WIRE_CURSOR_DELETE)
		return exists ? append(core, group, *slot, (struct qr_cursor){0}, false) : QR_OK;
	if (request->offset > partition->committed_end &&
	    (request->slot == 0 || wire_is_base_cursor(request->name)))
		return QR_OUT_OF_RANGE;
	error = exists ? QR_OK : make_room(core, group, request->name, subject, slot);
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

	if (slot == DP_ROW_NONE)
		return QR_OK; /* an operator has deleted the group */
	cursor = *dp_cursor_newest(&partition->cursors, slot);
	if (dp_cursor_has_reached(&cursor, claim))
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
	*ret_slot = dp_cursors_find(&group->partition->cursors, name, group->partition->last);
	return *ret_slot != DP_ROW_NONE ? QR_OK : make_room(core, group, name, 0, ret_slot);
}

enum qr_error dp_cursors_replace(struct dp_core *core, struct dp_group *group,
				 const struct wire_claim *claim)
{
	const struct dp_cursors *cursors = &group->partition->cursors;
	struct qr_cursor cursor;
	uint32_t slot;
	enum qr_error error = dp_cursors_find_room(core, group, claim->name, &slot);

	if (error != QR_OK)
		return error;
	cursor = *dp_cursor_newest(cursors, slot);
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

enum qr_error dp_cursors_set_note(struct dp_core *core, struct dp_group *group, uint32_t slot,
				  const char *name, struct qr_note note)
{
	struct qr_cursor cursor = {.note = note};

	QR_ASSERT(strlen(name) <= QR_NAME_MAX);
	memcpy(cursor.name, name, strlen(name));
	return append(core, group, slot, cursor, false);
}

bool dp_cursors_delete(struct dp_core *core, struct dp_group *group, const char *name)
{
	const struct dp_partition_state *partition = group->partition;
	uint32_t slot = dp_cursors_find(&partition->cursors, name, partition->applied);

	if (slot == DP_ROW_NONE)
		return true;
	if (dp_cursor_newest(&partition->cursors, slot)->index <= partition->applied)
		(void)append(core, group, slot, (struct qr_cursor){0}, true);
	return false;
}

/** Audit a write that has replaced `old`, unless it is a member's commit or the library's work. */
static void audit_write(struct dp_core *core, const struct dp_group *group,
			const struct wire_cursor *request, const struct qr_cursor *old,
			const struct dp_address *from)
{
	enum dp_denial_kind kind = DP_DENIAL_DELETE_GROUP;

	if (request->op == WIRE_CURSOR_SET) {
		bool is_of_member = request->member != 0 || old->member != 0;

		if (old->name[0] == QR_NAME_OF_TRANSACTOR || request->offset == old->offset ||
		    (is_of_member && request->offset > old->offset))
			return;
		kind = request->offset < old->offset ? DP_DENIAL_RESET_GROUP : DP_DENIAL_SET_GROUP;
	}
	dp_denials_note_change(core, kind, from, group->config.name, request->name);
}

void dp_cursors_request(struct dp_core *core, struct dp_group *group,
			const struct wire_cursor *request, struct dp_address from)
{
	struct dp_cursors *cursors = &group->partition->cursors;
	enum qr_error status = dp_leader_readiness(group);
	bool lists = request->op == WIRE_CURSOR_LIST;
	bool writes = request->op >= WIRE_CURSOR_SET;
	const struct dp_cursor_asker asker = {
		.client = from,
		.request = request->request,
		.wants_ages = !lists && request->slot == WIRE_CURSOR_WITH_AGES,
		.wants_page = lists,
		.wants_level = !lists && request->slot == WIRE_CURSOR_WITH_LEVEL,
		.is_unbounded = lists || request->slot != 0,
		.is_claimed = !lists && dp_transactions_have_claim(group->partition, request->name),
	};
	uint32_t slot = lists ? next_listed(group, request->slot)
			      : dp_cursors_find(cursors, request->name, group->partition->applied);

	if (wire_is_base_cursor(request->name))
		dp_cleaning_hear(core, group, request);
	/* A new base deletes records, and newer settings may have ended compaction. */
	if (status == QR_OK && writes && wire_is_base_cursor(request->name) &&
	    dp_revision_is_stale(group))
		status = QR_BUSY;
	if (status == QR_OK && writes && asker.is_claimed)
		status = QR_BUSY;
	if (status == QR_OK && writes) {
		/* Gateways and daemons hold the key, and write for many subjects. */
		uint64_t creator =
			dp_callers_hold_key(core, &from) ? 0 : dp_callers_subject(core, &from);
		const struct qr_cursor old = *dp_cursor_newest(cursors, slot);
		qr_index before = group->partition->last;

		status = compare_and_set(core, group, request, creator, &slot);
		if (status == QR_OK && old.name[0] != '\0' && group->partition->last > before)
			audit_write(core, group, request, &old, &from);
	}
	/* An undecided transaction of an earlier holder may still move the cursor. */
	if (status == QR_OK && !lists &&
	    dp_transactions_hurry_claims(group->partition, dp_cursor_newest(cursors, slot)))
		status = QR_BUSY;
	if (status == QR_OK && writes &&
	    dp_cursor_newest(cursors, slot)->index > group->partition->applied) {
		struct dp_cursor_write *pending = cursors->writes;

		while (pending->slot != slot)
			pending++;
		pending->is_awaited = true;
		pending->asker = asker;
		return;
	}
	answer(core, group, &asker, status, slot);
}

void dp_cursors_answer(struct dp_core *core, struct dp_group *group, enum qr_error status)
{
	struct dp_cursors *cursors = &group->partition->cursors;

	for (uint32_t w = 0; w < cursors->write_count; w++) {
		struct dp_cursor_write *write = &cursors->writes[w];

		if (!write->is_awaited ||
		    (status == QR_OK && write->index > group->partition->applied))
			continue;
		write->is_awaited = false;
		answer(core, group, &write->asker, status, write->slot);
	}
}
