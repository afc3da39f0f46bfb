/*
 * A transaction's fate is sealed by the first of these: all its parts are prepared in the committed
 * logs, a part is aborted or refused there, or a client is told of an abort. Everything that is
 * logged, told or read later must agree with that fate.
 */
#include "tests/sim/verdicts.h"

#include "consensus/base/assert.h"
#include "consensus/wire/idempotency.h"
#include "dataplane/node/state.h"
#include "tests/sim/cuts.h"
#include "tests/sim/memory.h"

#include <inttypes.h>

uint32_t sim_verdicts_begin(struct sim_world *world, uint32_t client)
{
	struct sim_oracle *oracle = &world->oracle;

	if (oracle->transaction_count % 256 == 0) {
		oracle->transactions =
			sim_resize(oracle->transactions, (oracle->transaction_count + 256) *
								 sizeof(*oracle->transactions));
	}
	oracle->transactions[oracle->transaction_count++] =
		(struct sim_transaction){.client = client};
	return oracle->transaction_count;
}

struct sim_transaction *sim_verdicts_get(const struct sim_world *world, uint64_t number)
{
	QR_ASSERT(number != 0 && number <= world->oracle.transaction_count);
	return &world->oracle.transactions[number - 1];
}

/* ---- fates ---- */

/** The transaction's logs that were deleted without being closed. A stale node may run them. */
static sim_groups discarded(const struct sim_world *world,
			    const struct sim_transaction *transaction)
{
	sim_groups groups = 0;

	for (qr_group group = 0;
	     sim_groups_next(transaction->groups & ~world->logs.live, &group);) {
		if (!world->oracle.logs[group].is_deleted)
			groups |= sim_groups_of(group);
	}
	return groups;
}

/** True if all parts outside the discarded logs have their commit marks. */
static bool are_survivors_marked(const struct sim_world *world,
				 const struct sim_transaction *transaction)
{
	for (qr_group group = 0;
	     sim_groups_next(transaction->groups & ~discarded(world, transaction), &group);) {
		if (transaction->parts[group].fate != SIM_FATE_COMMITTED)
			return false;
	}
	return true;
}

static bool have_all_reached(const struct sim_transaction *transaction, enum sim_fate fate)
{
	for (qr_group group = 0; sim_groups_next(transaction->groups, &group);) {
		if (transaction->parts[group].fate < fate ||
		    transaction->parts[group].fate == SIM_FATE_ABORTED)
			return false;
	}
	return true;
}

static void seal_abort(struct sim_world *world, struct sim_transaction *transaction,
		       unsigned property)
{
	if (transaction->fate == SIM_FATE_COMMITTED) {
		sim_fail(world, property, "transaction %" PRIu64 " is committed, and then aborts",
			 transaction->id.number);
	}
	transaction->fate = SIM_FATE_ABORTED;
}

static void seal_commit(struct sim_world *world, struct sim_transaction *transaction)
{
	if (transaction->fate == SIM_FATE_ABORTED) {
		sim_fail(world, 32, "transaction %" PRIu64 " is aborted, and then fully prepared",
			 transaction->id.number);
	}
	transaction->fate = SIM_FATE_COMMITTED;
	for (qr_group group = 0; sim_groups_next(transaction->groups, &group);) {
		const struct wire_claim *claim = &transaction->parts[group].claim;
		struct sim_log *log = &world->oracle.logs[group];

		if (claim->from == claim->until)
			continue;
		if (claim->from != log->consumed_end) {
			sim_fail(world, 36,
				 "transaction %" PRIu64 " consumes from %" PRIu64
				 ", and the next input is %" PRIu64,
				 transaction->id.number, claim->from, log->consumed_end);
		}
		log->consumed_end = claim->until;
		world->count.transactions.offsets++;
	}
}

static void require_commit(struct sim_world *world, const struct sim_transaction *transaction,
			   unsigned property)
{
	if (transaction->fate != SIM_FATE_COMMITTED) {
		sim_fail(world, property, "transaction %" PRIu64 " commits, but is %s",
			 transaction->id.number,
			 transaction->fate == SIM_FATE_ABORTED ? "aborted" : "not fully prepared");
	}
}

/** Only a later commit of the same transactor at the home may displace an outcome. */
static bool may_be_forgotten(const struct sim_world *world, const struct wire_transaction_id *id)
{
	for (uint64_t later = id->number + 1; later <= world->oracle.transaction_count; later++) {
		const struct sim_transaction *other = sim_verdicts_get(world, later);

		if (other->id.transactor == id->transactor &&
		    other->parts[id->home].fate == SIM_FATE_COMMITTED)
			return true;
	}
	return false;
}

void sim_verdicts_told(struct sim_world *world, uint64_t number, enum wire_transaction_state state)
{
	struct sim_transaction *transaction = sim_verdicts_get(world, number);

	if (state == WIRE_TRANSACTION_COMMITTED) {
		require_commit(world, transaction, 32);
	} else if (state == WIRE_TRANSACTION_ABORTED) {
		seal_abort(world, transaction, 32);
	} else if (state != WIRE_TRANSACTION_FORGOTTEN ||
		   !may_be_forgotten(world, &transaction->id)) {
		sim_fail(world, 32, "transaction %" PRIu64 " has the outcome %u", number, state);
	}
}

/* ---- the committed logs ---- */

static void drop_part(struct sim_log *log, uint64_t number)
{
	for (uint32_t p = 0; p < log->part_count; p++) {
		if (log->parts[p] == number)
			log->parts[p] = log->parts[--log->part_count];
	}
}

static bool is_locked(const struct sim_world *world, qr_group group)
{
	const struct sim_log *log = &world->oracle.logs[group];

	for (uint32_t p = 0; p < log->part_count; p++) {
		const struct sim_part *part = &sim_verdicts_get(world, log->parts[p])->parts[group];

		if (part->expected != WIRE_ANY_OFFSET && part->fate < SIM_FATE_COMMITTED)
			return true;
	}
	return false;
}

static bool meets_conditions(const struct sim_world *world, qr_group group,
			     const struct sim_part *part, const struct wire_part *header)
{
	const struct sim_log *log = &world->oracle.logs[group];

	if (part->fate == SIM_FATE_NONE && part->expected != WIRE_ANY_OFFSET &&
	    (part->expected != log->record_count || is_locked(world, group)))
		return false;
	if (header->op == WIRE_PART_PREPARE && part->claim.member != 0 &&
	    part->claim.member != log->pipeline.member)
		return false;
	return part->holder == 0 || part->holder == log->name_holder;
}

static void join(struct sim_world *world, qr_group group, const struct wire_part *header,
		 uint32_t record_count)
{
	struct sim_transaction *transaction = sim_verdicts_get(world, header->id.number);
	struct sim_part *part = &transaction->parts[group];
	struct sim_log *log = &world->oracle.logs[group];

	if (!meets_conditions(world, group, part, header) ||
	    (record_count != 0 && part->fence_epoch != (log->is_fenced ? log->epoch : 0))) {
		sim_fail(world, 36, "transaction %" PRIu64 " joins group %u against a condition",
			 header->id.number, group);
	}
	part->logged_count += record_count;
	if (record_count != 0)
		part->end = log->record_count + record_count;
	if (part->fate > SIM_FATE_OPEN ||
	    (header->op == WIRE_PART_PREPARE && part->logged_count != part->record_count)) {
		sim_fail(world, 31, "transaction %" PRIu64 " is torn in group %u: %u of %u records",
			 header->id.number, group, part->logged_count, part->record_count);
	}
	if (part->fate == SIM_FATE_NONE) {
		QR_ASSERT(log->part_count < SIM_PARTS_MAX);
		log->parts[log->part_count++] = (uint32_t)header->id.number;
		world->count.transactions.conditions += part->expected != WIRE_ANY_OFFSET;
	}
	part->fate = header->op == WIRE_PART_PREPARE ? SIM_FATE_PREPARED : SIM_FATE_OPEN;
	if (have_all_reached(transaction, SIM_FATE_PREPARED))
		seal_commit(world, transaction);
}

/** When a cluster becomes secured, a client cannot forget the parts that it made in the open. */
static void forget(struct sim_world *world, qr_group group, uint64_t number, uint64_t subject)
{
	const struct sim_transaction *transaction = sim_verdicts_get(world, number);
	qr_group home = transaction->id.home;

	if (transaction->parts[group].fate != SIM_FATE_COMMITTED ||
	    transaction->parts[group].subject != subject)
		return;
	/* The home answers for all parts that lack their marks, and they vouch for the home. */
	if (group == home ? !are_survivors_marked(world, transaction)
			  : transaction->parts[home].fate != SIM_FATE_COMMITTED &&
				    !sim_groups_has(discarded(world, transaction), home)) {
		sim_fail(world, 31, "group %u forgets transaction %" PRIu64 " too early", group,
			 number);
	}
	drop_part(&world->oracle.logs[group], number);
}

/** A home must refuse an idempotency key exactly if its log has another part with that key. */
static void check_key(struct sim_world *world, const struct sim_transaction *transaction,
		      enum qr_error vote)
{
	qr_group home = transaction->id.home;
	enum qr_error wanted = QR_OK;

	if (vote != QR_OK && vote != WIRE_KEY_UNDECIDED && vote != WIRE_KEY_REPEATED &&
	    vote != WIRE_KEY_TAKEN)
		return;
	for (uint32_t number = 1; number <= world->oracle.transaction_count; number++) {
		const struct sim_transaction *other = sim_verdicts_get(world, number);
		enum sim_fate fate = other->parts[home].fate;

		if (other->key.member != transaction->key.member || other->id.home != home ||
		    fate == SIM_FATE_NONE || fate == SIM_FATE_ABORTED)
			continue;
		wanted = other->key.until == transaction->key.until ? WIRE_KEY_REPEATED
								    : WIRE_KEY_TAKEN;
		wanted = fate == SIM_FATE_COMMITTED ? wanted : WIRE_KEY_UNDECIDED;
	}
	if (vote != wanted) {
		sim_fail(world, 36, "the key of transaction %" PRIu64 " gets vote %u instead of %u",
			 transaction->id.number, vote, wanted);
	}
	world->count.transactions.repeats += vote == WIRE_KEY_REPEATED || vote == WIRE_KEY_TAKEN;
}

void sim_verdicts_chunk(struct sim_world *world, qr_group group, const struct store_chunk *chunk,
			struct qr_reader *body)
{
	struct sim_transaction_count *count = &world->count.transactions;
	struct sim_log *log = &world->oracle.logs[group];
	struct sim_transaction *transaction;
	struct sim_part *part;
	struct wire_part header;

	QR_ASSERT(wire_next_part(body, &header) == QR_OK);
	if (chunk->subject == WIRE_RELAYED_SUBJECT)
		return; /* passing_test.c judges relayed transactions. */
	transaction = sim_verdicts_get(world, header.id.number);
	part = &transaction->parts[group];
	if (transaction->key.member != 0 && wire_claim_is_key(&header.holder))
		check_key(world, transaction, chunk->refusal);
	count->refusals += chunk->refusal != QR_OK;
	if (chunk->effect == STORE_EFFECT_JOIN) {
		join(world, group, &header, chunk->count - 1);
		part->subject = chunk->subject;
	} else if (chunk->effect == STORE_EFFECT_COMMIT) {
		require_commit(world, transaction, 31);
		part->fate = SIM_FATE_COMMITTED;
		count->resolved_commits += chunk->session == 0;
	} else if (chunk->effect == STORE_EFFECT_ABORT || chunk->refusal != QR_OK) {
		/* A home does not keep its verdict for a discarded log. */
		if (transaction->fate != SIM_FATE_COMMITTED || group == transaction->id.home ||
		    !sim_groups_has(discarded(world, transaction), group))
			seal_abort(world, transaction, 31);
		count->resolved_aborts += chunk->session == 0 && part->fate == SIM_FATE_PREPARED;
		count->expired += chunk->session == 0 && part->fate == SIM_FATE_OPEN;
		part->fate = SIM_FATE_ABORTED;
		if (part->end > log->aborted_end)
			log->aborted_end = part->end;
		drop_part(log, header.id.number);
	}
	for (uint32_t f = 0; f < header.forget_count; f++)
		forget(world, group, header.forgets[f], chunk->subject);
}

static bool are_same_outcomes(const struct dp_outcomes *left, const struct dp_outcomes *right)
{
	uint32_t left_row = left->oldest;
	uint32_t right_row = right->oldest;

	for (uint32_t o = 0; o < left->rows.count && o < right->rows.count; o++) {
		if (!dp_transaction_is_same(&dp_outcome_at(left, left_row)->key,
					    &dp_outcome_at(right, right_row)->key))
			return false;
		left_row = dp_outcome_at(left, left_row)->newer;
		right_row = dp_outcome_at(right, right_row)->newer;
	}
	return left->rows.count == right->rows.count;
}

bool sim_verdicts_cursor(struct sim_world *world, qr_group group, struct qr_reader payload)
{
	struct sim_log *log = &world->oracle.logs[group];
	struct qr_cursor cursor;

	(void)qr_slot_read(&payload);
	cursor = qr_cursor_read(&payload);
	if (cursor.name[0] == QR_NAME_OF_TRANSACTOR) {
		world->count.transactions.names += log->name_holder != 0;
		log->name_holder = cursor.member;
		return true;
	}
	if (strcmp(cursor.name, SIM_PIPELINE) != 0)
		return false;
	if (cursor.offset < log->pipeline.offset || cursor.offset > log->consumed_end) {
		sim_fail(world, 36,
			 "a cursor moves from %" PRIu64 " to %" PRIu64
			 ", and the next input is %" PRIu64,
			 log->pipeline.offset, cursor.offset, log->consumed_end);
	}
	log->pipeline = cursor;
	return true;
}

/** A plain record counts as committed. */
static enum sim_fate fate_at(const struct sim_world *world, qr_group group, qr_offset offset)
{
	uint32_t number =
		world->oracle.records[world->oracle.logs[group].records[offset]].transaction;

	return number == 0 ? SIM_FATE_COMMITTED
			   : sim_verdicts_get(world, number)->parts[group].fate;
}

static uint64_t digest_of(uint64_t transactor, uint64_t number, enum sim_fate fate)
{
	return transactor * (8 * number + fate);
}

void sim_verdicts_entry(struct sim_world *world, qr_group group, struct sim_entry *entry)
{
	struct sim_log *log = &world->oracle.logs[group];

	sim_cuts_entry(world, group, entry);
	while (log->visible_end < log->record_count &&
	       fate_at(world, group, log->visible_end) >= SIM_FATE_COMMITTED)
		log->visible_end++;
	entry->visible_end = log->visible_end;
	entry->aborted_end = log->aborted_end;
	for (uint32_t p = 0; p < log->part_count; p++) {
		const struct sim_transaction *transaction = sim_verdicts_get(world, log->parts[p]);

		entry->parts_digest += digest_of(transaction->id.transactor, log->parts[p],
						 transaction->parts[group].fate);
	}
}

/* ---- readers and replicas ---- */

void sim_verdicts_skip(struct sim_world *world, qr_group group, qr_offset offset)
{
	if (fate_at(world, group, offset) != SIM_FATE_ABORTED) {
		sim_fail(world, 33, "a reader misses the record at offset %" PRIu64 " of group %u",
			 offset, group);
	}
}

void sim_verdicts_read(struct sim_world *world, qr_group group, qr_offset offset, bool is_aborted)
{
	if (offset >= world->oracle.logs[group].visible_end) {
		sim_fail(world, 33, "a reader gets offset %" PRIu64 " of group %u too early",
			 offset, group);
	}
	if (is_aborted != (fate_at(world, group, offset) == SIM_FATE_ABORTED)) {
		sim_fail(world, 33, "a reader %s record at offset %" PRIu64 " of group %u",
			 is_aborted ? "misses the committed" : "gets the aborted", offset, group);
	}
	world->count.transactions.skipped += is_aborted;
}

void sim_verdicts_check_table(struct sim_world *world, qr_node node, qr_group group)
{
	const struct dp_partition_state *state =
		sim_node_group(&world->nodes[node], group)->partition;
	const struct dp_transactions *table = &state->transactions;
	const struct sim_log *log = &world->oracle.logs[group];
	const qr_index applied = state->applied;
	uint64_t digest = 0;

	if (applied == 0 || applied > log->count || table->retired > applied)
		return;
	for (uint32_t p = 0; p < table->count && table->parts[p]->opened <= applied; p++) {
		const struct dp_transaction *part = table->parts[p];

		if (dp_transaction_is_relayed(part))
			continue;
		digest += digest_of(part->key.transactor, part->key.number,
				    SIM_FATE_OPEN + dp_index_is_within(part->prepared, applied) +
					    dp_index_is_within(part->marked, applied));
	}
	if (digest != log->entries[applied - 1].parts_digest ||
	    table->visible_end != log->entries[applied - 1].visible_end ||
	    table->aborted_end < log->entries[applied - 1].aborted_end) {
		sim_fail(world, 34, "node %u has a wrong %s after entry %" PRIu64 " of group %u",
			 node, digest != log->entries[applied - 1].parts_digest ? "part" : "end",
			 applied, group);
	}
}

static const struct dp_transactions *table_of(const struct sim_world *world, qr_node node,
					      qr_group group)
{
	return &sim_node_group(&world->nodes[node], group)->partition->transactions;
}

static void audit_cuts(struct sim_world *world)
{
	for (uint32_t number = 1; number <= world->oracle.transaction_count; number++) {
		if (discarded(world, sim_verdicts_get(world, number)) != 0)
			return;
	}
	sim_cuts_audit(world);
}

void sim_verdicts_audit(struct sim_world *world)
{
	for (qr_group group = 0; sim_groups_next(world->logs.live, &group);) {
		const struct sim_log *log = &world->oracle.logs[group];
		const struct dp_transactions *first = table_of(world, 1, group);

		if (log->pipeline.offset != log->consumed_end) {
			sim_fail(world, 36, "a cursor stays at %" PRIu64 ", before %" PRIu64,
				 log->pipeline.offset, log->consumed_end);
		}
		for (qr_node node = 1; node <= world->node_count; node++) {
			const struct dp_transactions *table = table_of(world, node, group);

			sim_verdicts_check_table(world, node, group);
			if (table->count != 0 || table->aborted_end != first->aborted_end ||
			    !are_same_outcomes(&table->outcomes, &first->outcomes)) {
				sim_fail(world, 34, "node %u remembers group %u unlike node 1",
					 node, group);
			}
		}
	}
	audit_cuts(world);
}
