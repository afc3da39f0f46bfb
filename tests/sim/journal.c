/* Owns the journal's file, its memory and the shadows. Its writes belong to the queue's events. */
#include "tests/sim/journal.h"

#include "consensus/base/assert.h"
#include "dataplane/node/state.h"
#include "storage/journal/internal.h"
#include "storage/journal/replay.h"
#include "tests/sim/frames.h"
#include "tests/sim/memory.h"
#include "tests/sim/world.h"

#define RING_BLOCKS STORE_JOURNAL_BLOCKS_MIN
#define FILE_BLOCKS (RING_BLOCKS + STORE_BATCH_BLOCKS_MAX + STORE_JOURNAL_MARKS)
#define FILE_BYTES ((size_t)FILE_BLOCKS * QR_BLOCK_BYTES)
#define WRITE_BACK (STORE_BATCHES_INFLIGHT + 1) /* follows the numbers of batches and the mark */
#define ITEMS_MAX 8192u
#define SHADOWS_MAX 8192u

struct shadow {
	struct sim_place place;
	bool is_unsure; /* a write is in flight or has failed, so nothing is promised */
	uint8_t *bytes;
};

struct sim_journal {
	struct store_journal *writer; /* NULL: the node is down, or runs without a journal */
	struct qr_arena arena;
	bool has_file;
	enum sim_journal_damage damage;
	bool is_planned; /* by a story, which answers for the cluster's survival */
	struct sim_disk_op *requests[SIM_DISK_OPS_MAX];
	struct sim_disk_op *writes[WRITE_BACK + STORE_WRITEBACKS_MAX];
	uint32_t shadow_count;
	struct shadow shadows[SHADOWS_MAX];
	uint8_t file[FILE_BYTES];
};

/** What a replay has found for each group. */
static struct found {
	size_t count;
	enum store_loss loss;
	struct store_replay_item items[ITEMS_MAX];
} found[SIM_GROUPS_MAX + 1];

static bool is_running(const struct sim_disk *disk)
{
	return disk->journal != NULL && disk->journal->writer != NULL;
}

static qr_ns clock_of(const struct sim_world *world, qr_node node)
{
	return sim_node_clock(world, &world->nodes[node]);
}

void sim_journal_start(struct sim_world *world, qr_node node)
{
	const struct store_journal_parameters parameters = {
		.blocks = RING_BLOCKS,
		.writers_min = world->plan->journal_writers,
		.routine_ns = world->plan->election_timeout_ns / 3,
		.secret = world->nodes[node].incarnation,
		.requests = SIM_DISK_OPS_MAX,
		.places = SIM_GROUPS_MAX + 1};
	struct sim_disk *disk = &world->nodes[node].disk;
	struct sim_journal *journal = disk->journal;

	if (parameters.writers_min == 0)
		return;
	if (journal == NULL) {
		journal = disk->journal = sim_take(sizeof(*journal));
		(void)store_journal_create(&journal->arena, &parameters);
		journal->arena.base =
			sim_must(aligned_alloc(QR_BLOCK_BYTES, journal->arena.used_bytes));
	}
	if (!journal->has_file && disk->full_until_ns > world->now_ns)
		return;
	if (!journal->has_file)
		store_sectors_blank(journal->file, FILE_BLOCKS);
	journal->has_file = true;
	for (uint32_t m = 0; m < STORE_JOURNAL_MARKS; m++) {
		store_sectors_mark(journal->file + store_journal_mark_offset(RING_BLOCKS, m),
				   (struct store_stamp){parameters.secret, 0});
	}
	qr_arena_init(&journal->arena, journal->arena.base, journal->arena.used_bytes);
	journal->writer = store_journal_create(&journal->arena, &parameters);
}

/* ---- shadows ---- */

static struct shadow *shadow_of(struct sim_disk *disk, struct sim_place place)
{
	struct sim_journal *journal = disk->journal;
	uint8_t *bytes;

	for (uint32_t s = journal->shadow_count; s > 0; s--) {
		if (memcmp(&journal->shadows[s - 1].place, &place, sizeof(place)) == 0)
			return &journal->shadows[s - 1];
	}
	QR_ASSERT(journal->shadow_count < SHADOWS_MAX);
	bytes = sim_must(malloc(QR_BLOCK_BYTES));
	memcpy(bytes, sim_media_promised(&disk->media, place), QR_BLOCK_BYTES);
	journal->shadows[journal->shadow_count] = (struct shadow){place, false, bytes};
	return &journal->shadows[journal->shadow_count++];
}

static void drop_shadow(struct sim_journal *journal, struct shadow *shadow)
{
	sim_free(shadow->bytes);
	*shadow = journal->shadows[--journal->shadow_count];
}

static bool lags(const struct sim_disk *disk, const struct shadow *shadow)
{
	return memcmp(shadow->bytes, sim_media_promised(&disk->media, shadow->place),
		      QR_BLOCK_BYTES) != 0;
}

static void drop_if_current(struct sim_disk *disk, struct shadow *shadow)
{
	if (!shadow->is_unsure && !lags(disk, shadow))
		drop_shadow(disk->journal, shadow);
}

static void set_unsure(struct sim_disk *disk, const struct store_op *op, bool is_unsure)
{
	if (op->is_frame || (op->kind != STORE_OP_WRITE && op->kind != STORE_OP_WRITE_SLOT))
		return;
	for (uint32_t b = 0; b < op->blocks; b++) {
		struct shadow *shadow = shadow_of(disk, sim_disk_place(op, b));

		shadow->is_unsure = is_unsure;
		drop_if_current(disk, shadow);
	}
}

/** An operation goes to its file, which must be up to date there. */
static void check_direct(struct sim_world *world, qr_node node, const struct store_op *op)
{
	const struct sim_journal *journal = world->nodes[node].disk.journal;
	struct sim_place first = sim_disk_place(op, 0);

	for (uint32_t s = 0; !op->is_frame && s < journal->shadow_count; s++) {
		struct sim_place place = journal->shadows[s].place;

		if (place.group == first.group && place.segment == first.segment &&
		    !journal->shadows[s].is_unsure &&
		    (op->kind == STORE_OP_DROP ||
		     (place.block >= first.block && place.block < first.block + op->blocks))) {
			sim_fail(world, 9, "node %u uses block %u of group %u before its writeback",
				 node, place.block, place.group);
		}
	}
}

static void drop_requests(struct sim_journal *journal)
{
	for (uint32_t r = 0; r < SIM_DISK_OPS_MAX; r++) {
		if (journal->requests[r] != NULL)
			sim_disk_op_free(journal->requests[r]);
		journal->requests[r] = NULL;
	}
	while (journal->shadow_count != 0)
		drop_shadow(journal, &journal->shadows[journal->shadow_count - 1]);
}

void sim_journal_fini(struct sim_disk *disk)
{
	if (disk->journal == NULL)
		return;
	drop_requests(disk->journal);
	sim_free(disk->journal->arena.base);
	sim_free(disk->journal);
}

/* ---- while the node runs ---- */

/** Only a write that is marked as a vote waits for its echo. */
static void check_vote(struct sim_world *world, qr_node node, const struct store_op *op)
{
	struct qr_hard_state promised;
	struct store_slot slot;

	if (op->kind != STORE_OP_WRITE_SLOT || op->is_vote ||
	    sim_node_group(&world->nodes[node], op->group) == NULL ||
	    store_slot_decode(op->data, &slot) != QR_OK)
		return;
	promised = sim_promised_state(world, node, op->group);
	if (slot.state.term != promised.term || slot.state.vote != promised.vote)
		sim_fail(world, 10, "node %u writes an unmarked vote of group %u", node, op->group);
}

bool sim_journal_take(struct sim_world *world, qr_node node, struct sim_disk_op *op)
{
	struct sim_disk *disk = &world->nodes[node].disk;
	uint32_t request = 0;

	if (!is_running(disk))
		return false;
	check_vote(world, node, &op->op);
	if (!world->plan->spares_journal && sim_percent(world, 1)) /* as for a backup */
		store_journal_flush(disk->journal->writer);
	while (disk->journal->requests[request] != NULL)
		request++;
	op->is_journaled = store_journal_take(disk->journal->writer, request, op->op.group, &op->op,
					      clock_of(world, node));
	if (!op->is_journaled) {
		check_direct(world, node, &op->op);
		return false;
	}
	disk->journal->requests[request] = op;
	set_unsure(disk, &op->op, true);
	return true;
}

static void end_request(struct sim_world *world, qr_node node,
			const struct store_journal_effect *effect)
{
	struct sim_disk *disk = &world->nodes[node].disk;
	struct sim_disk_op *op = disk->journal->requests[effect->number];

	disk->journal->requests[effect->number] = NULL;
	if (effect->kind == STORE_JOURNAL_ISSUE) {
		op->is_journaled = false;
		set_unsure(disk, &op->op, false);
		check_direct(world, node, &op->op);
		sim_disk_schedule(world, node, op);
		return;
	}
	op->result = effect->result;
	sim_disk_complete(world, node, op);
	set_unsure(disk, &op->op, op->result != QR_OK);
	world->count.journal.writes += op->result == QR_OK;
}

qr_ns sim_journal_poll(struct sim_world *world, qr_node node)
{
	struct sim_journal *journal = world->nodes[node].disk.journal;
	struct store_journal_effect effect;

	if (!is_running(&world->nodes[node].disk))
		return UINT64_MAX;
	while (store_journal_poll(journal->writer, clock_of(world, node), &effect)) {
		uint32_t number = effect.kind == STORE_JOURNAL_WRITE
					  ? effect.number
					  : WRITE_BACK + (uint32_t)effect.op.tag;

		if (effect.kind == STORE_JOURNAL_ISSUE || effect.kind == STORE_JOURNAL_COMPLETE) {
			end_request(world, node, &effect);
			continue;
		}
		QR_ASSERT(journal->writes[number] == NULL);
		effect.op.tag = number;
		journal->writes[number] = sim_take(sizeof(struct sim_disk_op));
		*journal->writes[number] =
			(struct sim_disk_op){.op = effect.op, .is_of_journal = true};
		sim_disk_schedule(world, node, journal->writes[number]);
	}
	return store_journal_deadline(journal->writer);
}

/** So many percent of a write's sectors arrive. @param garbles  one of them becomes garbage. */
static void land(struct sim_world *world, struct sim_disk *disk, const struct store_op *op,
		 uint32_t percent, bool garbles)
{
	uint64_t garbled = garbles ? qr_prng_below(&world->prng, op->size_bytes) : UINT64_MAX;

	for (uint32_t b = 0; b < op->blocks; b++) {
		struct shadow *shadow =
			op->tag >= WRITE_BACK ? shadow_of(disk, sim_disk_place(op, b)) : NULL;
		size_t from = (size_t)b * QR_BLOCK_BYTES;
		uint8_t *to = shadow != NULL ? shadow->bytes
					     : disk->journal->file + op->offset_bytes + from;

		for (size_t at = 0; at < QR_BLOCK_BYTES; at += SIM_SECTOR_BYTES) {
			if (percent == 100 || sim_percent(world, percent))
				memcpy(to + at, op->data + from + at, SIM_SECTOR_BYTES);
		}
		/* Not a slot's first write, as in disk.c. */
		if (garbled / QR_BLOCK_BYTES == b && (shadow == NULL || !shadow->is_unsure))
			to[garbled % QR_BLOCK_BYTES] ^= 0xff;
		if (shadow != NULL)
			drop_if_current(disk, shadow);
	}
	disk->journal->writes[op->tag] = NULL;
}

/** Turn the lagging blocks of a frame that was read into holes. Returns false if it is unsound. */
static bool accept_frame(struct sim_world *world, struct sim_disk *disk, const struct store_op *op)
{
	static uint8_t entries[STORE_SPAN_BLOCKS][QR_BLOCK_BYTES];
	struct sim_packed *packed = disk->media.groups[op->group].segments[op->segment].packed;
	struct store_frame frame;

	memcpy(entries, op->data, op->size_bytes);
	if (store_frame_decode(entries[0], &frame) != QR_OK ||
	    store_frame_unpack(&frame, (uint8_t *)entries) != QR_OK)
		return false;
	for (uint32_t b = 0; b < frame.blocks; b++) {
		struct sim_place place = sim_media_place(&disk->media, op->group, frame.block + b);
		struct shadow *shadow = shadow_of(disk, place);

		if (memcmp(entries[b], sim_media_promised(&disk->media, place), QR_BLOCK_BYTES) !=
		    0) {
			sim_fail(world, 9, "a journal frames other entries than group %u has",
				 op->group);
		}
		if (lags(disk, shadow)) {
			packed[place.block].is_hole = packed[place.block].has_space = true;
			world->count.journal.framed++;
		}
		drop_shadow(disk->journal, shadow);
	}
	return true;
}

static void finish_frame(struct sim_world *world, qr_node node, const struct store_op *op)
{
	struct sim_disk *disk = &world->nodes[node].disk;
	enum qr_error result = sim_frames_carry_out(world, node, op, 100);
	bool is_read = op->kind == STORE_OP_READ;

	disk->lied |= result == QR_IO;
	disk->has_failed_journal |= result == QR_IO && !is_read;
	if (result != QR_OK || (is_read && !accept_frame(world, disk, op)))
		world->count.journal.failed_frames++;
	disk->journal->writes[op->tag] = NULL;
	store_journal_written_back(disk->journal->writer, op->tag - WRITE_BACK, result,
				   clock_of(world, node));
}

static void finish_write(struct sim_world *world, qr_node node, const struct sim_disk_op *op)
{
	struct sim_disk *disk = &world->nodes[node].disk;
	/* On a full disk, a file system that copies on write can refuse an overwrite. */
	bool fails = disk->fail_write || (!world->calm && disk->full_until_ns > world->now_ns &&
					  qr_prng_below(&world->prng, 500) == 0);

	disk->fail_write = false;
	disk->lied |= fails;
	disk->has_failed_journal |= fails;
	world->count.journal.errors += fails;
	land(world, disk, &op->op, fails ? 50 : 100, false);
	if (op->op.tag >= WRITE_BACK) {
		world->count.journal.padded += op->op.kind == STORE_OP_WRITE ? op->op.blocks : 0;
		store_journal_written_back(disk->journal->writer, op->op.tag - WRITE_BACK,
					   fails ? QR_IO : QR_OK, clock_of(world, node));
	} else {
		store_journal_written(disk->journal->writer, (uint32_t)op->op.tag,
				      fails ? 0 : op->op.size_bytes);
	}
}

void sim_journal_finish(struct sim_world *world, qr_node node, struct sim_disk_op *op)
{
	if (op->op.is_frame) {
		finish_frame(world, node, &op->op);
	} else {
		finish_write(world, node, op);
	}
	sim_disk_op_free(op);
}

qr_block sim_journal_floor(const struct sim_disk *disk, qr_group group)
{
	return store_journal_floor(disk->journal->writer, group);
}

bool sim_journal_release(struct sim_world *world, qr_node node, qr_group group)
{
	const struct sim_disk *disk = &world->nodes[node].disk;

	return !is_running(disk) || store_journal_release(disk->journal->writer, group);
}

/* ---- crashes ---- */

void sim_journal_plan_damage(struct sim_disk *disk, enum sim_journal_damage damage)
{
	disk->journal->damage = damage;
	disk->journal->is_planned = true;
}

static void add_item(void *context, const struct store_replay_item *item)
{
	struct found *group = &found[item->record.group];

	(void)context;
	QR_ASSERT(group->count < ITEMS_MAX);
	group->items[group->count++] = *item;
}

/** Fill `found` from a file; NULL: it is missing. @return the worst loss. */
static enum store_loss scan(struct sim_journal *journal, const uint8_t *file)
{
	static uint8_t batches[FILE_BYTES];
	struct store_scan scanned = {.file = file,
				     .batches = batches,
				     .blocks = RING_BLOCKS,
				     .secret = journal->writer->parameters.secret,
				     .add = add_item};
	enum store_loss worst = STORE_LOSS_NONE;

	for (qr_group g = 1; g <= SIM_GROUPS_MAX; g++)
		found[g].count = 0;
	store_replay_scan(&scanned);
	for (qr_group g = 1; g <= SIM_GROUPS_MAX; g++) {
		found[g].loss = store_replay_select(&scanned, found[g].items, &found[g].count);
		worst = found[g].loss > worst ? found[g].loss : worst;
	}
	journal->has_file = file != NULL && !scanned.has_invalid_sector;
	return worst;
}

static enum sim_journal_damage draw_damage(struct sim_world *world)
{
	static const enum sim_journal_damage kinds[] = {
		SIM_JOURNAL_BIT,   SIM_JOURNAL_BIT,    SIM_JOURNAL_BLOCK,  SIM_JOURNAL_BLOCK,
		SIM_JOURNAL_BLOCK, SIM_JOURNAL_BLOCKS, SIM_JOURNAL_MISSING};

	if (world->calm || !sim_percent(world, world->plan->journal_damage_percent))
		return SIM_JOURNAL_SOUND;
	return kinds[qr_prng_below(&world->prng, sizeof(kinds) / sizeof(kinds[0]))];
}

static bool may_lose(struct sim_world *world, qr_node node, qr_group group)
{
	const struct dp_group *running = sim_node_group(&world->nodes[node], group);

	if (running == NULL || sim_media_damage_count(&world->nodes[node].disk.media) != 0)
		return false;
	if (!world->nodes[node].disk.journal->is_planned)
		return sim_allow_loss(world, node, group, running->status->last);
	world->oracle.logs[group].rotted[node] = running->status->last;
	return true;
}

/** Scan a damaged copy of the file. @return false: the cluster could not survive that damage. */
static bool scan_damaged(struct sim_world *world, qr_node node)
{
	static const enum store_loss allowed[] = {[SIM_JOURNAL_BLOCK] = STORE_LOSS_ENTRIES,
						  [SIM_JOURNAL_BLOCKS] = STORE_LOSS_VOTES,
						  [SIM_JOURNAL_MISSING] = STORE_LOSS_VOTES};
	static uint8_t copy[FILE_BYTES];
	struct sim_journal *journal = world->nodes[node].disk.journal;
	uint64_t position = journal->writer->durable.end - sim_between(world, 1, 8);
	uint8_t *block = copy + position % RING_BLOCKS * QR_BLOCK_BYTES;

	memcpy(copy, journal->file, FILE_BYTES);
	if (journal->damage == SIM_JOURNAL_BIT) {
		block[qr_prng_below(&world->prng, QR_BLOCK_BYTES)] ^= 1;
	} else {
		memset(block, 0,
		       QR_BLOCK_BYTES * (journal->damage == SIM_JOURNAL_BLOCK
						 ? 1
						 : sim_between(world, 2, 6)));
	}
	if (scan(journal, journal->damage == SIM_JOURNAL_MISSING ? NULL : copy) >
	    allowed[journal->damage]) {
		sim_fail(world, 9, "damage of kind %u to node %u's journal spreads",
			 journal->damage, node);
	}
	for (qr_group g = 0; sim_groups_next(
		     world->nodes[node].keeper.hosts | world->nodes[node].keeper.closing, &g);) {
		if (found[g].loss != STORE_LOSS_NONE && !may_lose(world, node, g))
			return false;
	}
	world->count.journal.damaged++;
	return true;
}

static void replay(struct sim_world *world, qr_node node)
{
	struct sim_disk *disk = &world->nodes[node].disk;

	for (qr_group g = 1; g <= SIM_GROUPS_MAX; g++) {
		for (size_t i = 0; i < found[g].count; i++) {
			const struct store_record *record = &found[g].items[i].record;
			struct sim_place place = {g, (uint32_t)record->segment, record->block};

			if (record->kind == STORE_RECORD_SLOT)
				place.segment = SIM_SLOTS_SEGMENT;
			if (!sim_media_replay_to(&disk->media, place)) {
				sim_fail(world, 21, "node %u's replay needs space for a hole",
					 node);
			}
			store_record_expand(record, shadow_of(disk, place)->bytes);
		}
		world->count.journal.replayed += found[g].count;
	}
	for (uint32_t s = 0; s < disk->journal->shadow_count; s++) {
		const struct shadow *shadow = &disk->journal->shadows[s];

		if (!lags(disk, shadow))
			continue;
		if (!shadow->is_unsure && found[shadow->place.group].loss == STORE_LOSS_NONE) {
			sim_fail(world, 11, "node %u's replay silently loses block %u of group %u",
				 node, shadow->place.block, shadow->place.group);
		}
		if (sim_frames_rescue(world, disk, shadow->place))
			continue;
		sim_media_write(&disk->media, shadow->place, shadow->bytes, UINT8_MAX, true);
	}
}

static void note_loss(struct sim_world *world, qr_node node, qr_group group)
{
	struct sim_media *media = &world->nodes[node].disk.media;
	uint8_t slots[STORE_SLOTS * STORE_SLOT_BYTES];
	struct sim_place place = {group, SIM_SLOTS_SEGMENT, 0};

	for (; place.block < STORE_SLOTS; place.block++) {
		memcpy(slots + (size_t)place.block * STORE_SLOT_BYTES, sim_media_at(media, place),
		       STORE_SLOT_BYTES);
	}
	(void)store_replay_note_loss(slots, found[group].loss);
	for (place.block = 0; place.block < STORE_SLOTS; place.block++) {
		sim_media_write(media, place, slots + (size_t)place.block * STORE_SLOT_BYTES,
				UINT8_MAX, true);
	}
	world->count.journal.lost_entries += found[group].loss == STORE_LOSS_ENTRIES;
	world->count.journal.lost_votes += found[group].loss == STORE_LOSS_VOTES;
}

void sim_journal_crash(struct sim_world *world, qr_node node, bool power)
{
	struct sim_disk *disk = &world->nodes[node].disk;
	struct sim_journal *journal = disk->journal;

	if (!is_running(disk))
		return;
	for (uint32_t w = 0; w < WRITE_BACK + STORE_WRITEBACKS_MAX; w++) {
		uint32_t percent;

		if (journal->writes[w] == NULL)
			continue;
		percent = (uint32_t)(power ? 25 * sim_between(world, 0, 4)
					   : 100 * sim_between(world, 0, 1));
		journal->writes[w]->cancelled = true;
		world->count.journal.torn += percent % 100 != 0;
		if (journal->writes[w]->op.is_frame) {
			(void)sim_frames_carry_out(world, node, &journal->writes[w]->op, percent);
			journal->writes[w] = NULL;
			continue;
		}
		land(world, disk, &journal->writes[w]->op, percent,
		     power && sim_percent(world, 20));
	}
	if (!journal->is_planned)
		journal->damage = draw_damage(world);
	if ((journal->damage == SIM_JOURNAL_SOUND || !scan_damaged(world, node)) &&
	    scan(journal, journal->file) != STORE_LOSS_NONE)
		sim_fail(world, 19, "node %u takes a crash for damage to its journal", node);
	replay(world, node);
	for (qr_group g = 0; sim_groups_next(world->nodes[node].keeper.hosts, &g);) {
		if (found[g].loss != STORE_LOSS_NONE)
			note_loss(world, node, g);
	}
	drop_requests(journal);
	journal->writer = NULL;
	journal->is_planned = false;
	disk->has_failed_journal = false;
}
