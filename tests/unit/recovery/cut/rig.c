/* A history of committed entries, and the oracle of the cut (rig.h). */
#include "tests/unit/recovery/cut/rig.h"

#include "consensus/base/assert.h"
#include "tests/sim/memory.h"

#define SESSIONS_MAX 600
#define NEVER UINT32_MAX

/** The moments of a part's steps. The parts of one transaction form a ring. */
struct rig_part {
	struct wire_transaction_id id;
	qr_group group;
	uint64_t subject;
	uint32_t sibling;
	uint32_t listed; /* at the home: how many other participants it names */
	qr_offset until;
	uint32_t opened, joined, prepared, committed, gone;
};

/* ---- the history ---- */

static void *with_room(void *array, uint32_t count, size_t size_bytes)
{
	return count % 1024 == 0 ? sim_resize(array, (count + 1024) * size_bytes) : array;
}

static struct rig_part *find(const struct cut_rig *rig, struct wire_transaction_id id,
			     qr_group group)
{
	for (uint32_t p = rig->part_count; p-- > 0;) {
		struct rig_part *part = &rig->parts[p];

		if (part->id.number == id.number && part->id.transactor == id.transactor &&
		    (group == NEVER || part->group == group))
			return part;
	}
	return NULL;
}

static struct rig_part *open_part(struct cut_rig *rig, struct wire_transaction_id id,
				  qr_group group)
{
	struct rig_part *other;
	struct rig_part *part;

	rig->parts = with_room(rig->parts, rig->part_count, sizeof(*part));
	other = find(rig, id, NEVER);
	part = &rig->parts[rig->part_count];
	*part = (struct rig_part){
		.id = id, .group = group, .sibling = rig->part_count, .opened = rig->count};
	part->prepared = part->committed = part->gone = NEVER;
	if (other != NULL) {
		part->sibling = other->sibling;
		other->sibling = rig->part_count;
	}
	rig->part_count++;
	return part;
}

static void add_chunk(struct cut_rig *rig, qr_group group, const struct store_chunk *chunk,
		      struct qr_reader body)
{
	struct wire_part header;
	struct rig_part *part;

	QR_ASSERT(wire_next_part(&body, &header) == QR_OK);
	part = find(rig, header.id, group);
	QR_ASSERT(part != NULL || chunk->effect <= STORE_EFFECT_JOIN);
	if (chunk->effect == STORE_EFFECT_JOIN) {
		part = part != NULL ? part : open_part(rig, header.id, group);
		part->subject = chunk->subject;
		part->joined = rig->count;
		part->prepared = header.op == WIRE_PART_PREPARE ? rig->count : NEVER;
		part->listed += (uint32_t)(header.participants.size_bytes / sizeof(qr_group));
		part->until = header.offset.until;
	} else if (chunk->effect == STORE_EFFECT_COMMIT) {
		part->committed = rig->count;
	} else if (chunk->effect == STORE_EFFECT_ABORT) {
		part->gone = rig->count;
	}
	for (uint32_t f = 0; f < header.forget_count; f++) {
		header.id.number = header.forgets[f];
		part = find(rig, header.id, group);
		if (part != NULL && part->committed != NEVER && part->gone == NEVER &&
		    part->subject == chunk->subject)
			part->gone = rig->count;
	}
}

uint64_t cut_rig_time(const struct cut_rig *rig, qr_group group)
{
	return (rig->count + 1 + group * 3 % (RIG_SKEW_STEPS + 1)) * RIG_STEP_NS;
}

void cut_rig_add(struct cut_rig *rig, const struct store_entry *entry, struct qr_span payload)
{
	struct qr_reader reader = qr_reader_over(payload.data, payload.size_bytes);
	struct rig_entry copy = {*entry, sim_take(payload.size_bytes + 1)};
	struct store_chunk chunk;
	struct qr_span body;

	QR_ASSERT(entry->group < RIG_LOGS);
	memcpy(copy.payload, payload.data, payload.size_bytes);
	copy.header.time_ns = cut_rig_time(rig, entry->group);
	copy.header.payload_bytes = (uint32_t)payload.size_bytes;
	rig->entries = with_room(rig->entries, rig->count, sizeof(copy));
	rig->entries[rig->count++] = copy;
	rig->has_close |= entry->kind == QR_ENTRY_CLOSE;
	if (rig->log_count <= entry->group)
		rig->log_count = entry->group + 1;
	while (entry->kind == QR_ENTRY_DATA && store_chunk_next(&reader, &chunk, &body) == QR_OK) {
		if (chunk.effect != STORE_EFFECT_PLAIN) {
			add_chunk(rig, entry->group, &chunk,
				  qr_reader_over(body.data, body.size_bytes));
		}
	}
}

void cut_rig_clear(struct cut_rig *rig)
{
	for (uint32_t e = 0; e < rig->count; e++)
		free(rig->entries[e].payload);
	free(rig->entries);
	free(rig->parts);
	free(rig->cut.rows);
	memset(rig, 0, sizeof(*rig));
}

/* ---- copies ---- */

static void *grow(void *context, size_t *size_bytes)
{
	*size_bytes += 4096;
	return sim_resize(((struct dp_cut *)context)->rows, *size_bytes);
}

void cut_rig_begin(struct cut_rig *rig)
{
	free(rig->cut.rows);
	rig->cut = (struct dp_cut){.logs = rig->logs,
				   .logs_max = RIG_LOGS,
				   .grow = grow,
				   .context = &rig->cut,
				   .until_ns = DP_CUT_NEVER,
				   .skew_ns = RIG_SKEW_STEPS * RIG_STEP_NS};
}

static struct qr_span payload_of(const struct rig_entry *entry)
{
	return (struct qr_span){entry->payload, entry->header.payload_bytes};
}

static struct dp_partition_state *empty_state(void)
{
	static _Alignas(64) uint8_t memory[4 << 20];
	static struct dp_partition_state *state;
	const struct dp_partition_limits limits = {SESSIONS_MAX,
						   DP_OUTCOMES_SMALL / DP_OUTCOMES_PER_ROW + 1};
	struct qr_arena arena = {.base = memory, .size_bytes = sizeof(memory), .fresh = true};

	if (state == NULL)
		state = dp_partition_create(&arena, &arena, limits);
	dp_partition_clear(state);
	return state;
}

struct dp_cut_log *cut_rig_feed(struct cut_rig *rig, qr_group group, uint32_t from, uint32_t to)
{
	struct dp_partition_state *state = empty_state();
	struct store_snapshot snapshot = {0};
	struct dp_cut_log *log;

	for (const struct rig_entry *at = rig->entries; at != rig->entries + from; at++) {
		const struct store_entry *entry = &at->header;

		if (entry->group != group)
			continue;
		QR_ASSERT(dp_partition_append(state, entry, payload_of(at)) == QR_OK);
		dp_partition_commit(
			state,
			&(struct dp_commit){entry->index, entry->first_offset + entry->record_count,
					    entry->time_ns, entry->kind, payload_of(at)});
		snapshot.base.index = entry->index;
		snapshot.time_ns = entry->time_ns;
	}
	log = dp_cut_add_log(&rig->cut, group, snapshot.base.index);
	QR_ASSERT(dp_cut_add_snapshot(&rig->cut, log, &snapshot, state) == QR_OK);
	for (const struct rig_entry *at = rig->entries + from; at != rig->entries + to; at++) {
		if (at->header.group == group) {
			QR_ASSERT(dp_cut_add_entry(&rig->cut, log, &at->header, payload_of(at)) ==
				  QR_OK);
		}
	}
	log->copied_ns = (to + RIG_SKEW_STEPS) * RIG_STEP_NS;
	return log;
}

/* ---- the oracle: `ends` has the moment at which each log ends ---- */

static bool will_commit(const struct cut_rig *rig, const struct rig_part *part,
			const uint32_t *ends)
{
	const struct rig_part *home = NULL;
	const struct rig_part *other = part;
	uint32_t votes = 0;

	if (part->committed <= ends[part->group])
		return true;
	do {
		bool is_live =
			other->opened <= ends[other->group] && other->gone > ends[other->group];

		if (other == part && !is_live)
			return false;
		if (is_live && other->group == other->id.home)
			home = other;
		votes += is_live && other->prepared <= ends[other->group];
		other = &rig->parts[other->sibling];
	} while (other != part);
	return home != NULL && (home->committed <= ends[home->group] ||
				(home->prepared <= ends[home->group] && votes == home->listed + 1));
}

static const char *find_tear(const struct cut_rig *rig, const uint32_t *ends)
{
	qr_offset consumed[RIG_LOGS] = {0};

	for (uint32_t p = 0; p < rig->part_count; p++) {
		const struct rig_part *part = &rig->parts[p];

		if (!will_commit(rig, part, ends))
			continue;
		if (part->joined > ends[part->group] ||
		    !will_commit(rig, &rig->parts[part->sibling], ends))
			return "a transaction is torn";
		if (part->committed == NEVER)
			return "an aborted transaction commits";
		if (consumed[part->group] < part->until)
			consumed[part->group] = part->until;
	}
	for (uint32_t e = 0; e < rig->count; e++) {
		const struct store_entry *entry = &rig->entries[e].header;
		struct qr_reader reader;
		struct qr_cursor cursor;

		if (entry->kind != QR_ENTRY_CURSOR || e >= ends[entry->group])
			continue;
		reader = qr_reader_over(rig->entries[e].payload + 1, entry->payload_bytes - 1);
		cursor = qr_cursor_read(&reader);
		if (strcmp(cursor.name, RIG_PIPELINE) == 0 &&
		    cursor.offset > consumed[entry->group])
			return "a pipeline skips inputs";
	}
	return NULL;
}

/** Without a point in time, only predecessors count that the copies show. */
static bool is_in_order(const struct cut_rig *rig, const uint32_t *copied, const uint32_t *ends)
{
	for (uint32_t p = 0; p < rig->part_count; p++) {
		const struct rig_part *lost = &rig->parts[p];

		if (lost->committed == NEVER || will_commit(rig, lost, ends) ||
		    (rig->cut.until_ns == DP_CUT_NEVER && lost->opened > copied[lost->group]))
			continue;
		for (uint32_t q = p; q < rig->part_count; q++) {
			if (rig->parts[q].id.transactor == lost->id.transactor &&
			    will_commit(rig, &rig->parts[q], ends))
				return false;
		}
	}
	return true;
}

/**
 * The latest moment whose transactions have all ended by `end`. A transaction began before its
 * transactor's next one, even if the network has delayed all its chunks.
 */
static uint32_t last_safe_moment(const struct cut_rig *rig, uint32_t end)
{
	uint32_t moment = end;

	for (uint32_t p = 0; p < rig->part_count; p++) {
		const struct rig_part *part = &rig->parts[p];

		if (part->gone <= end)
			continue;
		for (const struct rig_part *other = rig->parts;
		     other <= part && other->opened <= moment; other++) {
			if (other->id.transactor == part->id.transactor &&
			    other->id.number >= part->id.number)
				moment = other->opened - 1;
		}
	}
	return moment;
}

/** @param safe  no cut may go back beyond this moment. */
static const char *judge(const struct cut_rig *rig, const uint32_t *copied, uint32_t safe,
			 bool may_refuse)
{
	uint32_t ends[RIG_LOGS];
	const char *tear;

	memcpy(ends, copied, sizeof(ends));
	for (uint32_t e = rig->count; e-- > 0;) {
		const struct store_entry *entry = &rig->entries[e].header;

		if (entry->index > rig->logs[entry->group].last)
			ends[entry->group] = e;
	}
	for (qr_group group = 0; group < rig->log_count; group++) {
		if (rig->logs[group].last < rig->logs[group].floor)
			return "a log ends before its floor";
		if (rig->logs[group].tear.cause != DP_CUT_NONE)
			return may_refuse ? NULL : "the cut reports a tear that it could mend";
		if (ends[group] < safe)
			return "the cut goes too far back";
	}
	if (rig->cut.torn_before != 0)
		return "the cut calls the original logs torn";
	tear = find_tear(rig, ends);
	if (tear == NULL && !may_refuse && !is_in_order(rig, copied, ends))
		return "a transaction survives without its predecessor";
	return tear;
}

const char *cut_rig_try(struct cut_rig *rig, struct qr_prng *prng)
{
	uint32_t first_end = (uint32_t)qr_prng_below(prng, rig->count + 1);
	uint32_t spread = (rig->count - first_end) >> qr_prng_below(prng, 5);
	uint32_t safe = first_end > RIG_SKEW_STEPS && !rig->has_empty_parts
				? last_safe_moment(rig, first_end - RIG_SKEW_STEPS)
				: 0;
	uint32_t last_start = qr_prng_below(prng, 3) == 0 ? first_end : safe;
	bool may_refuse = last_start > safe || rig->has_close;
	uint32_t ends[RIG_LOGS] = {0};

	cut_rig_begin(rig);
	if (qr_prng_below(prng, 2) == 0)
		rig->cut.until_ns = first_end * RIG_STEP_NS;
	for (qr_group group = rig->log_count; group-- > 0;) {
		uint32_t kept = (uint32_t)qr_prng_below(prng, last_start + 1);

		if (qr_prng_below(prng, 8) == 0) /* a copy that the next one replaces */
			(void)cut_rig_feed(rig, group, 0, first_end);
		kept >>= qr_prng_below(prng, 6);
		ends[group] = first_end + (uint32_t)qr_prng_below(prng, spread + 1);
		(void)cut_rig_feed(rig, group, last_start - kept, ends[group]);
	}
	/* A copy that lacks a compacted log's beginning cannot end before its base. */
	for (qr_group group = 0; group < rig->log_count; group++)
		may_refuse |= rig->logs[group].floor > rig->logs[group].base;
	rig->mended += !may_refuse && find_tear(rig, ends) != NULL;
	dp_cut_solve(&rig->cut);
	return judge(rig, ends, safe, may_refuse);
}

/* ---- some of the logs ---- */

/** Whether the part commits in the restored log. Resolvers get no vote from a deleted log. */
static bool is_restored(const struct cut_rig *rig, const struct rig_part *part,
			const uint32_t *ends)
{
	const struct dp_transaction_key key = {part->id.transactor, part->id.number, part->subject};

	if (!rig->cut.is_settled || part->committed <= ends[part->group])
		return will_commit(rig, part, ends);
	return dp_cut_commits(&rig->cut, part->group, &key);
}

static const char *judge_some(const struct cut_rig *rig, uint64_t chosen, const uint32_t *ends,
			      uint32_t moment)
{
	for (const struct rig_part *part = rig->parts; part != rig->parts + rig->part_count;
	     part++) {
		bool commits = (chosen >> part->group & 1) != 0 && is_restored(rig, part, ends);
		bool is_due = part->committed != NEVER && part->subject != WIRE_RELAYED_SUBJECT;
		const struct rig_part *other = part;

		if ((chosen >> part->group & 1) == 0)
			continue;
		do {
			other = &rig->parts[other->sibling];
			is_due &= other->prepared <=
				  ((chosen >> other->group & 1) != 0 ? ends[other->group] : moment);
			if ((chosen >> other->group & 1) != 0 && commits &&
			    (other->joined > ends[other->group] || !is_restored(rig, other, ends)))
				return "a transaction is torn";
		} while (other != part);
		if (commits && part->committed == NEVER)
			return "an aborted transaction commits";
		if (rig->cut.is_settled && is_due && !commits) {
			return "a committed transaction is lost, although the prefixes have all of "
			       "it";
		}
	}
	return NULL;
}

const char *cut_rig_try_some(struct cut_rig *rig, struct qr_prng *prng, bool are_deleted)
{
	uint64_t chosen = 1 + qr_prng_below(prng, (UINT64_C(1) << rig->log_count) - 1);
	uint32_t moment = (uint32_t)qr_prng_below(prng, rig->count + 1);
	uint32_t spread = (rig->count - moment) >> qr_prng_below(prng, 8);
	uint32_t copied = moment + (uint32_t)qr_prng_below(prng, spread + 1);
	uint32_t ends[RIG_LOGS] = {0};
	qr_group witness;

	cut_rig_begin(rig);
	rig->cut.is_settled = !are_deleted;
	rig->cut.are_absent_deleted = true;
	for (qr_group group = 0; group < rig->log_count; group++) {
		struct dp_cut_log *log =
			(chosen >> group & 1) != 0 ? cut_rig_feed(rig, group, 0, copied) : NULL;

		for (uint32_t e = copied; log != NULL && e-- > moment;)
			log->last -= rig->entries[e].header.group == group;
	}
	for (size_t position = 0;
	     !are_deleted && dp_cut_next_witness(&rig->cut, &position, &witness);)
		cut_rig_feed(rig, witness, 0, copied)->is_witness = true;
	dp_cut_solve(&rig->cut);
	for (uint32_t e = 0; e < copied; e++) {
		const struct store_entry *entry = &rig->entries[e].header;

		if ((chosen >> entry->group & 1) != 0 &&
		    entry->index <= dp_cut_find_log(&rig->cut, entry->group)->last)
			ends[entry->group] = e + 1;
	}
	return judge_some(rig, chosen, ends, moment);
}
