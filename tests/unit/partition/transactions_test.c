/*
 * The table of transactions against a model that only reads the committed log: on a leader, on a
 * replica that learns of commits late, and on one that starts from a snapshot.
 */
#include "consensus/base/prng.h"
#include "tests/unit/partition/entries.h"

#define SESSION (1u << STORE_SESSION_NUMBER_BITS)
#define ENTRIES_MAX (3 * DP_OUTCOMES_SMALL + 16)
#define UNCOMMITTED_MAX 6
#define SEEDS 90
#define STEPS 400

struct logged {
	struct store_entry header;
	uint8_t payload[256 + WIRE_PAGE_BYTES];
	uint64_t number;
	uint64_t subject;
	enum store_effect effect;
	struct wire_part part; /* without its participants */
	uint32_t participants;
	qr_group first_participant; /* the others count up */
};

static struct logged entries[ENTRIES_MAX]; /* by index */
static struct dp_partition_state *leader, *replica;
static enum store_format format;
static uint64_t pages_seen;

static qr_offset end_after(qr_index index)
{
	return entries[index].header.first_offset + entries[index].header.record_count;
}

static void append_to(struct dp_partition_state *state, qr_index index)
{
	const struct logged *entry = &entries[index];
	const struct qr_span payload = {entry->payload, entry->header.payload_bytes};

	assert_int_equal(dp_partition_append(state, &entry->header, payload), QR_OK);
}

static void commit_on(struct dp_partition_state *state, qr_index index)
{
	dp_partition_commit(state, &(struct dp_commit){.index = index, .end = end_after(index)});
}

/** Entry 1 opens the session. */
static int begin(void **state)
{
	struct entry open = entry_of(1, QR_ENTRY_SESSION, STORE_FENCE_KEEP);

	(void)state;
	open.header.format = format = STORE_FORMAT_CLOSABLE;
	leader = state_create(2);
	replica = state_create(2);
	assert_int_equal(state_append(leader, open), QR_OK);
	assert_int_equal(state_append(replica, open), QR_OK);
	commit_on(leader, 1);
	commit_on(replica, 1);
	return 0;
}

static int end(void **state)
{
	(void)state;
	free(leader);
	free(replica);
	return 0;
}

static struct wire_part part_of(uint64_t number, enum wire_part_op op)
{
	return (struct wire_part){.id = {.home = 1, .transactor = number, .number = number},
				  .op = op,
				  .is_first = op <= WIRE_PART_PREPARE,
				  .expected = WIRE_ANY_OFFSET};
}

/** The leader votes on a chunk, and both replicas append it as an entry of its own. */
static struct store_chunk propose_as(uint64_t subject, struct wire_part part, uint32_t records)
{
	struct logged *entry = &entries[leader->last + 1];
	uint8_t *body = entry->payload + STORE_CHUNK_HEADER_BYTES;
	struct qr_writer writer =
		qr_writer_over(body, sizeof(entry->payload) - STORE_CHUNK_HEADER_BYTES);
	struct store_chunk chunk = {
		.session = SESSION,
		.sequence = dp_sessions_expected(leader->sessions,
						 dp_sessions_find(leader->sessions, SESSION)),
		.count = 1 + records,
		.kind = WIRE_CHUNK_PART,
		.subject = subject,
	};

	if (subject == WIRE_RELAYED_SUBJECT && records != 0) {
		chunk.kind = WIRE_CHUNK_RELAYED;
		chunk.count = records;
	}
	memset(entry, 0, sizeof(*entry));
	wire_put_part(&writer, &part);
	assert_false(writer.failed);
	chunk.body_bytes = (uint32_t)qr_writer_size(&writer);
	dp_transactions_vote(leader, &part, end_after(leader->last), &chunk);
	store_chunk_encode(entry->payload, &chunk);
	entry->header = (struct store_entry){
		.kind = QR_ENTRY_DATA,
		.index = leader->last + 1,
		.block = leader->last,
		.term = 1,
		.format = format,
		.commit = leader->applied,
		.first_offset = end_after(leader->last),
		.record_count = store_chunk_offsets(&chunk),
		.payload_bytes = store_chunk_bytes(chunk.body_bytes),
	};
	entry->number = part.id.number;
	entry->subject = chunk.subject;
	entry->effect = chunk.effect;
	entry->part = part;
	entry->participants = (uint32_t)(part.participants.size_bytes / sizeof(qr_group));
	if (entry->participants != 0)
		memcpy(&entry->first_participant, part.participants.data, sizeof(qr_group));
	append_to(leader, entry->header.index);
	append_to(replica, entry->header.index);
	return chunk;
}

static struct store_chunk propose(struct wire_part part, uint32_t records)
{
	return propose_as(0, part, records);
}

/** Only the leader learns of the commit. */
static struct store_chunk settle(struct wire_part part, uint32_t records)
{
	struct store_chunk chunk = propose(part, records);

	commit_on(leader, leader->last);
	return chunk;
}

static void finish(uint64_t number)
{
	struct wire_part mark = part_of(number, WIRE_PART_COMMIT);

	mark.forgets[mark.forget_count++] = number;
	assert_int_equal(settle(mark, 0).effect, STORE_EFFECT_COMMIT);
}

/* ---- the model ---- */

/** The mark that follows the chunk at `index`, up to `applied`; STORE_EFFECT_NONE if none does. */
static enum store_effect mark_after(qr_index index, qr_index applied)
{
	for (qr_index i = index + 1; i <= applied; i++) {
		if (entries[i].number == entries[index].number &&
		    entries[i].effect >= STORE_EFFECT_COMMIT)
			return entries[i].effect;
	}
	return STORE_EFFECT_NONE;
}

/** A reader finds the abort of the chunk at `index`: in the index, or within the stated scan. */
static void expect_abort(const struct dp_transactions *table, qr_index index)
{
	const struct logged *entry = &entries[index];
	const struct dp_transaction_key key = {entry->part.id.transactor, entry->number,
					       entry->subject};
	qr_offset offset = entry->header.first_offset;
	uint64_t blocks = dp_aborts_scan_blocks(&table->aborts, offset);

	assert_true(end_after(index) <= table->aborted_end);
	if (dp_aborts_find(&table->aborts, &key, offset) == NULL && blocks != UINT64_MAX)
		assert_int_equal(mark_after(index, index + blocks - 1), STORE_EFFECT_ABORT);
}

static void expect_model(const struct dp_partition_state *state)
{
	qr_offset visible_end = end_after(state->applied);

	for (qr_index i = state->applied; i > 1; i--) {
		enum store_effect mark;

		if (entries[i].header.record_count == 0)
			continue;
		mark = mark_after(i, state->applied);
		if (mark == STORE_EFFECT_NONE)
			visible_end = entries[i].header.first_offset;
		if (mark == STORE_EFFECT_ABORT)
			expect_abort(&state->transactions, i);
	}
	assert_int_equal(state->transactions.visible_end, visible_end);
}

static struct qr_span image_of(const struct dp_partition_state *state, uint8_t *bytes)
{
	struct qr_writer writer = qr_writer_over(bytes, dp_partition_image_bytes(SMALL_LIMITS(2)));

	dp_partition_save(state, &writer);
	assert_false(writer.failed);
	return (struct qr_span){bytes, qr_writer_size(&writer)};
}

/** Both replicas save the same image, from which the second one then starts again. */
static void restart_replica(void)
{
	static uint8_t bytes[2][1u << 20];
	const struct store_prefix base = {
		.index = leader->applied, .term = 1, .offset = end_after(leader->applied)};
	struct qr_span images[2];

	assert_true(dp_partition_image_bytes(SMALL_LIMITS(2)) <= sizeof(bytes[0]));
	commit_on(replica, base.index);
	images[0] = image_of(leader, bytes[0]);
	images[1] = image_of(replica, bytes[1]);
	assert_int_equal(images[0].size_bytes, images[1].size_bytes);
	assert_memory_equal(bytes[0], bytes[1], images[0].size_bytes);
	dp_partition_clear(replica);
	assert_int_equal(dp_partition_restore(replica, &base, images[0]), QR_OK);
	commit_on(replica, base.index);
	for (qr_index i = base.index + 1; i <= leader->last; i++)
		append_to(replica, i);
}

static void propose_anything(struct qr_prng *prng, uint64_t oldest)
{
	enum wire_part_op op = (enum wire_part_op)qr_prng_below(prng, WIRE_PART_FORGET + 1);
	struct wire_part part = part_of(oldest + qr_prng_below(prng, 4), op);

	part.id.transactor %= 3;
	part.is_first = part.is_first && qr_prng_below(prng, 3) != 0;
	if (part.is_first && qr_prng_below(prng, 4) == 0)
		part.expected = end_after(leader->last);
	part.forget_count = (uint32_t)qr_prng_below(prng, 2);
	part.forgets[0] = part.id.number - 3 * qr_prng_below(prng, 2);
	propose(part, part.op <= WIRE_PART_PREPARE ? (uint32_t)qr_prng_below(prng, 3) : 0);
}

/** The relayed parts with odd numbers have their home here. */
static void propose_relayed(struct qr_prng *prng, uint64_t oldest)
{
	static const enum wire_part_op marks[] = {WIRE_PART_COMMIT, WIRE_PART_ABORT,
						  WIRE_PART_WITHDRAW};
	struct wire_part part = part_of(oldest + qr_prng_below(prng, 4), WIRE_PART_ADD);
	qr_group participant = (qr_group)qr_prng_next(prng);
	uint64_t choice = qr_prng_below(prng, 12);
	bool is_home = part.id.number % 2 != 0;
	uint64_t count = format == STORE_FORMAT_PAGED
				 ? 51 * (1 + qr_prng_below(prng, 5)) - qr_prng_below(prng, 4) / 3
				 : 1;
	qr_group listed[WIRE_PAGE_GROUPS];

	for (uint32_t g = 0; g < count; g++)
		listed[g] = participant + g;
	if (choice < 3) {
		part.op = marks[choice];
		part.forget_count = (uint32_t)qr_prng_below(prng, 2);
		part.forgets[0] = part.id.number;
	} else if (is_home) {
		part.holder = (struct wire_claim){
			.name = "@id", .member = 4 * part.id.number, .note = {2, "id"}};
		part.participants =
			(struct qr_span){(const uint8_t *)listed, count * sizeof(participant)};
	} else if (choice < 8) {
		part.offset =
			(struct wire_claim){"group", 1, 0, participant, {1, {(uint8_t)choice}}};
	}
	/* The index of aborts, which later formats save, has distances that vary by replica. */
	if (choice < 3 || dp_transactions_check_relayed(leader, &part) == QR_OK) {
		propose_as(WIRE_RELAYED_SUBJECT, part,
			   choice >= 8 && !is_home && format == STORE_FORMAT_CLOSABLE ? 2 : 0);
	}
}

/** The latest mark of this number. After an abort, the test may use the number again. */
static qr_index last_end(uint64_t number, qr_index index)
{
	while (index != 0 &&
	       (entries[index].number != number || entries[index].effect < STORE_EFFECT_COMMIT))
		index--;
	return index;
}

/** The entry's participants follow `before` others in the part's list. */
static void expect_listed(const struct dp_transaction *part, const struct logged *entry,
			  uint32_t before)
{
	uint8_t missing[WIRE_PAGE_BYTES];
	const qr_group wanted[] = {entry->first_participant - 1, entry->first_participant,
				   entry->first_participant - 1};

	for (uint32_t g = 0; g < entry->participants; g++) {
		struct qr_span page = dp_participants_page(part, (before + g) / WIRE_PAGE_GROUPS);
		qr_group group = entry->first_participant + g;

		assert_memory_equal(page.data + (before + g) % WIRE_PAGE_GROUPS * sizeof(group),
				    &group, sizeof(group));
	}
	assert_int_equal(
		dp_participants_find_missing(
			part, (struct qr_span){(const uint8_t *)wanted, sizeof(wanted)}, missing)
			.size_bytes,
		sizeof(qr_group));
	assert_memory_equal(missing, wanted, sizeof(qr_group));
}

/** An unmarked relayed part holds what its chunks in the log have brought. */
static void expect_amendments(const struct dp_partition_state *state)
{
	uint32_t page_count = 0;

	for (uint32_t p = 0; p < state->transactions.count; p++) {
		const struct dp_transaction *part = state->transactions.parts[p];
		struct wire_claim offset = {0};
		uint32_t participants = 0;

		page_count +=
			(uint32_t)((qr_later(part->participants_bytes, 1) - 1) / WIRE_PAGE_BYTES);
		if (!dp_transaction_is_relayed(part) || part->marked != 0)
			continue;
		for (qr_index i = 2; i <= state->last; i++) {
			if (entries[i].number != part->key.number ||
			    entries[i].effect == STORE_EFFECT_NONE)
				continue;
			if (i > last_end(part->key.number, state->last) &&
			    entries[i].participants != 0)
				expect_listed(part, &entries[i], participants);
			participants = entries[i].effect == STORE_EFFECT_JOIN
					       ? participants + entries[i].participants
					       : 0;
			if (entries[i].effect != STORE_EFFECT_JOIN ||
			    entries[i].part.offset.member != 0)
				offset = entries[i].part.offset;
		}
		assert_int_equal(part->participants_bytes, participants * sizeof(qr_group));
		assert_memory_equal(&part->offset, &offset, sizeof(offset));
	}
	assert_int_equal(state->transactions.page_count, page_count);
	pages_seen += page_count;
}

static void take_step(struct qr_prng *prng, uint64_t oldest, bool is_relayed)
{
	qr_index index = leader->applied + qr_prng_below(prng, leader->last - leader->applied + 1);
	uint64_t choice = qr_prng_below(prng, 16);

	if (choice < 10 && leader->last - leader->applied < UNCOMMITTED_MAX) {
		(is_relayed ? propose_relayed : propose_anything)(prng, oldest);
	} else if (choice < 13) {
		commit_on(leader, index);
	} else if (choice == 13) {
		commit_on(replica, leader->applied);
	} else if (choice == 14) {
		dp_partition_truncate(leader, index);
		dp_partition_truncate(replica, index);
	} else {
		restart_replica();
	}
}

static void all_replicas_follow_the_model(void **state)
{
	unsigned effects[STORE_EFFECT_ABORT + 1] = {0};

	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		struct qr_prng prng;

		qr_prng_init(&prng, seed);
		format = seed % 6 == 0 ? STORE_FORMAT_PAGED : STORE_FORMAT_CLOSABLE;
		for (unsigned step = 0; step < STEPS; step++) {
			take_step(&prng, 4 + step / 40, seed % 3 == 0);
			expect_amendments(leader);
			expect_amendments(replica);
			expect_model(leader);
			expect_model(replica);
		}
		for (qr_index i = 2; i <= leader->applied; i++)
			effects[entries[i].effect]++;
		end(state);
		begin(state);
	}
	for (unsigned e = STORE_EFFECT_NONE; e <= STORE_EFFECT_ABORT; e++)
		assert_true(effects[e] > SEEDS);
	assert_true(pages_seen > STEPS);
}

/* ---- votes and limits ---- */

static void a_refusal_aborts_an_open_part_but_not_a_prepared_one(void **state)
{
	struct wire_part late = part_of(2, WIRE_PART_ADD);

	(void)state;
	settle(part_of(1, WIRE_PART_ADD), 1);
	settle(part_of(2, WIRE_PART_PREPARE), 1);
	assert_int_equal(settle(part_of(1, WIRE_PART_ADD), 1).effect, STORE_EFFECT_ABORT);
	late.is_first = false;
	assert_int_equal(settle(late, 1).effect, STORE_EFFECT_NONE);
	late.id = part_of(1, WIRE_PART_ADD).id;
	assert_int_equal(settle(late, 1).refusal, QR_ABORTED);
	assert_int_equal(leader->committed_end, 2);
	assert_int_equal(leader->transactions.visible_end, 1);
}

static void a_part_that_is_not_prepared_cannot_commit(void **state)
{
	(void)state;
	settle(part_of(1, WIRE_PART_ADD), 2);
	assert_int_equal(settle(part_of(1, WIRE_PART_COMMIT), 0).effect, STORE_EFFECT_ABORT);
	assert_int_equal(leader->transactions.aborted_end, 2);
}

static void a_condition_locks_out_other_conditions_until_its_mark(void **state)
{
	struct wire_part first = part_of(1, WIRE_PART_PREPARE);
	struct wire_part second = part_of(2, WIRE_PART_PREPARE);

	(void)state;
	first.expected = second.expected = 0;
	assert_int_equal(settle(first, 0).refusal, QR_OK);
	assert_int_equal(settle(second, 1).refusal, QR_CONFLICT);
	finish(1);
	second.expected = 1;
	assert_int_equal(settle(second, 1).refusal, QR_CONFLICT);
	second.expected = 0;
	assert_int_equal(settle(second, 1).refusal, QR_OK);
}

static void a_lagging_replica_finds_room_and_shows_nothing_early(void **state)
{
	const uint64_t extra = DP_TRANSACTIONS_SMALL + 1;

	(void)state;
	for (uint64_t number = 1; number < extra; number++)
		settle(part_of(number, WIRE_PART_PREPARE), 1);
	commit_on(replica, leader->last);
	assert_int_equal(settle(part_of(extra, WIRE_PART_PREPARE), 1).refusal, QR_BUSY);
	settle(part_of(1, WIRE_PART_ABORT), 0);
	assert_int_equal(settle(part_of(extra, WIRE_PART_PREPARE), 1).refusal, QR_OK);
	commit_on(replica, replica->applied + 1);
	assert_int_equal(replica->transactions.visible_end, 0);
	assert_false(dp_partition_can_save(replica));
	restart_replica();
	expect_model(replica);
	assert_int_equal(replica->transactions.visible_end, 1);
}

static void the_oldest_outcome_makes_room_and_leaves_its_number(void **state)
{
	struct dp_transaction_key key = {0};

	(void)state;
	for (uint64_t number = 1; number <= DP_OUTCOMES_SMALL + 1; number++) {
		settle(part_of(number, WIRE_PART_PREPARE), 0);
		finish(number);
	}
	restart_replica();
	assert_int_equal(replica->transactions.outcomes.dropped_number, 1);
	key.transactor = 1;
	assert_null(dp_transactions_outcome(&replica->transactions, &key));
	key.transactor = 2;
	assert_int_equal(dp_transactions_outcome(&replica->transactions, &key)->number, 2);
}

static void a_home_remembers_how_a_relayed_transaction_has_ended(void **state)
{
	static const enum wire_part_op marks[] = {
		[WIRE_ENDING_EXPIRED] = WIRE_PART_ABORT,
		[WIRE_ENDING_WITHDRAWN] = WIRE_PART_WITHDRAW,
		[WIRE_ENDING_COMMITTED] = WIRE_PART_COMMIT,
	};
	const struct dp_transaction_key key = {.transactor = 7, .subject = WIRE_RELAYED_SUBJECT};

	(void)state;
	for (unsigned ending = 0; ending <= WIRE_ENDING_COMMITTED; ending++) {
		struct wire_part part = part_of(1 + ending, WIRE_PART_ADD);

		part.id.transactor = key.transactor;
		part.holder = (struct wire_claim){.name = "@id", .member = 40 - 4 * ending};
		propose_as(WIRE_RELAYED_SUBJECT, part, 0);
		assert_int_equal(settle(part, 1).refusal, QR_DENIED); /* from a transactor */
		part.op = marks[ending];
		part.forgets[part.forget_count++] = part.id.number;
		propose_as(WIRE_RELAYED_SUBJECT, part, 0);
		commit_on(leader, leader->last);
		restart_replica();
		assert_int_equal(dp_transactions_outcome(&replica->transactions, &key)->number,
				 part.holder.member + ending);
	}
}

static void a_committed_relayed_part_never_opens_again(void **state)
{
	struct wire_part part = part_of(5, WIRE_PART_ADD);
	struct wire_part mark = part_of(5, WIRE_PART_COMMIT);

	(void)state;
	mark.forgets[mark.forget_count++] = 5;
	propose_as(WIRE_RELAYED_SUBJECT, part, 3);
	assert_int_equal(propose_as(WIRE_RELAYED_SUBJECT, mark, 0).effect, STORE_EFFECT_COMMIT);
	assert_int_equal(dp_transactions_check_relayed(leader, &part), QR_ABORTED);
	commit_on(leader, leader->last);
	assert_int_equal(leader->transactions.visible_end, 3);
	assert_int_equal(dp_transactions_check_relayed(leader, &part), QR_ABORTED);
	part.id.number++;
	assert_int_equal(dp_transactions_check_relayed(leader, &part), QR_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(all_replicas_follow_the_model),
		TEST(a_refusal_aborts_an_open_part_but_not_a_prepared_one),
		TEST(a_part_that_is_not_prepared_cannot_commit),
		TEST(a_condition_locks_out_other_conditions_until_its_mark),
		TEST(a_lagging_replica_finds_room_and_shows_nothing_early),
		TEST(the_oldest_outcome_makes_room_and_leaves_its_number),
		TEST(a_home_remembers_how_a_relayed_transaction_has_ended),
		TEST(a_committed_relayed_part_never_opens_again),
	};

	return cmocka_run_group_tests_name("partition/transactions", tests, NULL, NULL);
}
