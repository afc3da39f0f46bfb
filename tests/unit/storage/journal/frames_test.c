/* Writebacks as frames. The disk completes operations at once, and keeps only their checksums. */
#include "storage/journal/journal.h"

#include "consensus/base/crc.h"
#include "consensus/base/prng.h"
#include "storage/format/frame.h"
#include "storage/format/journal.h"
#include "storage/format/slot.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define GROUPS 64u
#define LOG_BLOCKS 4096u
#define WRITE_BLOCKS 32u
#define ROUND_NS 5000000u

enum copy { COPY_NONE, COPY_SEGMENT, COPY_FRAME };

struct log {
	struct store_prefix last;
	struct store_slot slot;
	qr_block allowed_end; /* by the completed slots */
	qr_block written_end; /* of the segments */
	qr_block checked_end; /* the files have all blocks before this one */
	struct {
		qr_block entry_end; /* 0: no entry begins here */
		uint32_t crc;
		bool is_used;
		enum copy copy;
	} blocks[LOG_BLOCKS];
	struct store_op op;
	uint8_t memory[WRITE_BLOCKS * QR_BLOCK_BYTES];
};

static struct {
	struct qr_arena arena;
	struct store_journal *journal;
	struct store_geometry geometry;
	struct qr_prng prng;
	struct log *logs;
	uint32_t fault_percent; /* of the operations on frames */
	uint64_t written_bytes;
	uint64_t frames;
	qr_ns now_ns;
} rig;

static bool happens(uint32_t percent)
{
	return qr_prng_below(&rig.prng, 100) < percent;
}

/* ---- the disk ---- */

static qr_block block_of(const struct store_op *op)
{
	return op->segment * rig.geometry.segment_blocks + op->offset_bytes / QR_BLOCK_BYTES;
}

static void assert_stored(struct log *log, qr_block end)
{
	for (; log->checked_end < end; log->checked_end++) {
		assert_int_equal(log->blocks[log->checked_end].copy != COPY_NONE,
				 log->blocks[log->checked_end].is_used);
	}
}

static void store(struct log *log, struct store_span blocks, const uint8_t *bytes, enum copy copy)
{
	for (qr_block block = blocks.first; block < blocks.end; block++, bytes += QR_BLOCK_BYTES) {
		assert_int_equal(qr_crc32c(0, bytes, QR_BLOCK_BYTES), log->blocks[block].crc);
		log->blocks[block].copy = copy;
	}
}

static void check_frame(struct log *log, const struct store_op *op, const struct store_frame *frame)
{
	const struct store_span span = store_span_of(rig.geometry.stride_blocks, frame->block);
	qr_block end = frame->block + frame->blocks;

	assert_int_equal(block_of(op), span.first);
	assert_true(span.end < log->allowed_end && span.first >= log->slot.origin.block);
	assert_true(log->written_end > end);
	assert_stored(log, frame->block);
	assert_int_not_equal(log->blocks[frame->block].entry_end, 0);
	for (qr_block block = span.first; block < span.end; block++) {
		if (log->blocks[block].entry_end != 0) {
			assert_int_equal(block >= frame->block && block < end,
					 log->blocks[block].entry_end <= span.end);
		}
	}
}

/** A read finds the written bytes still in its buffer. */
static enum qr_error use_frame(struct log *log, const struct store_op *op)
{
	static uint8_t entries[STORE_SPAN_BYTES];
	struct store_frame frame;

	assert_int_equal(store_frame_decode(op->data, &frame), QR_OK);
	check_frame(log, op, &frame);
	if (happens(rig.fault_percent))
		return op->kind == STORE_OP_WRITE ? QR_NO_SPACE : QR_IO;
	if (op->kind == STORE_OP_WRITE)
		return QR_OK;
	if (happens(rig.fault_percent)) {
		op->data[qr_prng_below(&rig.prng, op->size_bytes)] ^= 1;
		return QR_OK;
	}
	memcpy(entries, op->data, op->size_bytes);
	assert_int_equal(store_frame_unpack(&frame, entries), QR_OK);
	store(log, (struct store_span){frame.block, frame.block + frame.blocks}, entries,
	      COPY_FRAME);
	rig.frames++;
	return QR_OK;
}

static enum qr_error carry_out(const struct store_op *op)
{
	struct log *log = &rig.logs[op->group];
	struct store_slot slot;

	rig.written_bytes += op->kind != STORE_OP_READ ? op->size_bytes : 0;
	if (op->is_frame)
		return use_frame(log, op);
	if (op->kind == STORE_OP_WRITE_SLOT) { /* tools rely on this in a running node's files */
		assert_int_equal(store_slot_decode(op->data, &slot), QR_OK);
		assert_stored(log, slot.settled.block);
	} else {
		store(log, (struct store_span){block_of(op), block_of(op) + op->blocks}, op->data,
		      COPY_SEGMENT);
		log->written_end = qr_later(log->written_end, block_of(op) + op->blocks);
	}
	return QR_OK;
}

static void run_disk(void)
{
	struct store_journal_effect effect;

	while (store_journal_poll(rig.journal, rig.now_ns, &effect)) {
		struct log *log = &rig.logs[effect.number];

		assert_int_equal(effect.result, QR_OK);
		if (effect.kind == STORE_JOURNAL_WRITE) {
			rig.written_bytes += effect.op.size_bytes;
			store_journal_written(rig.journal, effect.number, effect.op.size_bytes);
		} else if (effect.kind == STORE_JOURNAL_WRITE_BACK) {
			store_journal_written_back(rig.journal, effect.op.tag,
						   carry_out(&effect.op), rig.now_ns);
		} else if (effect.kind == STORE_JOURNAL_ISSUE) {
			(void)carry_out(&log->op);
		} else if (log->op.allows_frames) {
			log->allowed_end = log->slot.settled.block;
		}
	}
}

/* ---- the logs ---- */

static void submit(struct log *log, struct store_op op)
{
	op.group = log->slot.group;
	op.data = log->memory;
	op.size_bytes = op.blocks * QR_BLOCK_BYTES;
	log->op = op;
	if (!store_journal_take(rig.journal, op.group, op.group, &log->op, rig.now_ns))
		(void)carry_out(&op);
}

static void seal_entry(uint8_t *bytes, struct store_entry entry)
{
	entry.payload_crc = qr_crc32c(0, bytes + STORE_ENTRY_HEADER_BYTES, entry.payload_bytes);
	entry.payload_hash = store_entry_hash(&entry, bytes + STORE_ENTRY_HEADER_BYTES);
	store_entry_encode(bytes, &entry);
}

/** The last block of a long entry poses as a whole entry, as a producer can arrange. */
static void lay_out(struct log *log, uint8_t *bytes, uint32_t payload_bytes)
{
	const struct store_entry entry = {
		.kind = QR_ENTRY_DATA,
		.format = STORE_FORMAT_PACKED,
		.group = log->slot.group,
		.index = log->last.index + 1,
		.term = 1,
		.block = log->last.block,
		.blocks = qr_blocks_for(STORE_ENTRY_HEADER_BYTES + payload_bytes),
		.payload_bytes = payload_bytes,
		.first_offset = log->last.offset,
		.record_count = 1,
		.chain = log->last.chain};
	struct store_entry forged = entry;

	memset(bytes, 0, (size_t)entry.blocks * QR_BLOCK_BYTES);
	memset(bytes + STORE_ENTRY_HEADER_BYTES, (int)(1 + entry.index % 255), payload_bytes);
	forged.block += entry.blocks - 1;
	forged.blocks = 1;
	forged.payload_bytes %= QR_BLOCK_BYTES;
	if (payload_bytes / QR_BLOCK_BYTES == entry.blocks - 1)
		seal_entry(bytes + (size_t)(entry.blocks - 1) * QR_BLOCK_BYTES, forged);
	seal_entry(bytes, entry);
	log->last = (struct store_prefix){entry.index, 1, entry.block + entry.blocks, entry.index,
					  store_entry_digest(bytes)};
	assert_true(log->last.block < LOG_BLOCKS);
	log->blocks[entry.block].entry_end = log->last.block;
	for (qr_block block = entry.block; block < log->last.block;
	     block++, bytes += QR_BLOCK_BYTES) {
		log->blocks[block].crc = qr_crc32c(0, bytes, QR_BLOCK_BYTES);
		log->blocks[block].is_used = true;
	}
}

/** Append up to `count` entries in one write. */
static void append(struct log *log, uint32_t count, uint32_t payload_bytes)
{
	uint32_t blocks = qr_blocks_for(STORE_ENTRY_HEADER_BYTES + payload_bytes);
	uint64_t rest = rig.geometry.stride_blocks - log->last.block % rig.geometry.stride_blocks;
	struct store_op op = {.kind = STORE_OP_WRITE};

	if (blocks > rest)
		log->last.block += rest;
	op.segment = log->last.block / rig.geometry.segment_blocks;
	op.offset_bytes = log->last.block % rig.geometry.segment_blocks * QR_BLOCK_BYTES;
	do {
		lay_out(log, log->memory + (size_t)op.blocks * QR_BLOCK_BYTES, payload_bytes);
		op.blocks += blocks;
	} while (--count != 0 && op.blocks + blocks <= qr_earlier(rest, WRITE_BLOCKS));
	submit(log, op);
}

static void settle(struct log *log, bool allows_frames)
{
	log->slot.settled = log->last;
	log->slot.serial++;
	store_slot_encode(log->memory, &log->slot);
	submit(log,
	       (struct store_op){.kind = STORE_OP_WRITE_SLOT,
				 .offset_bytes = log->slot.serial % STORE_SLOTS * STORE_SLOT_BYTES,
				 .blocks = 1,
				 .allows_frames = allows_frames});
}

static void begin(uint64_t seed, uint32_t ring_blocks, uint32_t stride_blocks)
{
	const struct store_journal_parameters parameters = {
		.blocks = ring_blocks, .writers_min = 1, .requests = GROUPS, .places = GROUPS};

	memset(&rig, 0, sizeof(rig));
	qr_prng_init(&rig.prng, seed);
	rig.geometry = (struct store_geometry){2 * stride_blocks, stride_blocks};
	(void)store_journal_create(&rig.arena, &parameters);
	qr_arena_init(&rig.arena, aligned_alloc(QR_BLOCK_BYTES, rig.arena.used_bytes),
		      rig.arena.used_bytes);
	rig.journal = store_journal_create(&rig.arena, &parameters);
	rig.logs = calloc(GROUPS, sizeof(*rig.logs));
	assert_non_null(rig.logs);
	for (qr_group group = 0; group < GROUPS; group++) {
		rig.logs[group].slot = (struct store_slot){.node = 1,
							   .group = group,
							   .geometry = rig.geometry,
							   .format = STORE_FORMAT_PACKED};
	}
}

static void flush(void)
{
	store_journal_flush(rig.journal);
	run_disk();
	for (struct log *log = rig.logs; log < rig.logs + GROUPS; log++)
		assert_stored(log, log->last.block);
}

static void end(void)
{
	free(rig.logs);
	free(rig.arena.base);
}

/* ---- tests ---- */

static void every_block_reaches_its_segment_or_a_sound_frame(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 24; seed++) {
		begin(seed, STORE_JOURNAL_BLOCKS_MIN << seed % 3, seed % 2 == 0 ? 16 : 300);
		rig.fault_percent = 10;
		for (unsigned step = 0; step < 3000; step++, rig.now_ns += ROUND_NS) {
			struct log *log = &rig.logs[step % 2];
			uint32_t most_bytes = !happens(10) ? 800 : happens(95) ? 9000 : 30000;

			if (log->last.index != 0 && happens(10)) {
				settle(log, happens(95));
			} else {
				uint32_t size = 1 + (uint32_t)qr_prng_below(&rig.prng, most_bytes);

				append(log, most_bytes == 800 && happens(3) ? 10 : 1, size);
			}
			run_disk();
			if (qr_prng_below(&rig.prng, 1000) == 0)
				flush();
		}
		flush();
		assert_int_not_equal(rig.frames, 0);
		end();
	}
}

/** The load is 1,024 records of 64 bytes in flight, on a replica that sometimes lags. */
static void many_busy_groups_write_less_than_three_bytes_for_each_byte(void **state)
{
	const uint32_t payload_bytes = STORE_CHUNK_HEADER_BYTES + 16 * (4 + 64);
	uint64_t record_bytes = 0;

	(void)state;
	begin(1, STORE_JOURNAL_BLOCKS_MAX, 2048);
	for (unsigned round = 0; round < 2000; round++, rig.now_ns += ROUND_NS) {
		for (struct log *log = rig.logs; log < rig.logs + GROUPS; log++) {
			if (round % 100 >= 100 - STORE_SLOTS) {
				settle(log, true);
			} else {
				append(log, round > 200 && happens(1) ? 8 : 1, payload_bytes);
			}
			if (log->slot.group % 16 == 15)
				run_disk();
		}
	}
	flush();
	for (struct log *log = rig.logs; log < rig.logs + GROUPS; log++) {
		record_bytes += log->last.index * 16 * 64;
		for (qr_block block = 0; block < log->last.block;
		     block++) { /* the packer's share */
			rig.written_bytes +=
				log->blocks[block].copy == COPY_SEGMENT ? payload_bytes : 0;
		}
	}
	print_message("%.2f bytes for each byte\n",
		      (double)rig.written_bytes / (double)record_bytes);
	assert_in_range(rig.written_bytes, 2 * record_bytes, 3 * record_bytes);
	end();
}

/** Lone appends to the first log, whose slots settle them in time. */
static void append_small(unsigned count)
{
	for (unsigned n = 0; n < count; n++) {
		append(rig.logs, 1, 300);
		run_disk();
		if (n % 16 == 15)
			settle(rig.logs, true);
		run_disk();
	}
}

static void the_backlog_after_a_stall_costs_no_frame(void **state)
{
	(void)state;
	begin(1, STORE_JOURNAL_BLOCKS_MAX, 2048);
	append_small(200);
	append(rig.logs, 1, 40000);
	run_disk();
	append_small(200);
	flush();
	for (qr_block block = 0; block < (qr_block)3 * STORE_SPAN_BLOCKS; block++)
		assert_int_equal(rig.logs->blocks[block].copy, COPY_FRAME);
	end();
}

static void a_run_of_large_writes_bypasses_the_journal(void **state)
{
	(void)state;
	begin(1, STORE_JOURNAL_BLOCKS_MAX, 2048);
	append_small(1000);
	for (unsigned n = 0; n < 20; n++) {
		append(rig.logs, 1, 40000);
		run_disk();
	}
	for (qr_block block = 1000 + STORE_SPAN_BLOCKS; block < rig.logs->last.block; block++)
		assert_int_equal(rig.logs->blocks[block].copy, COPY_SEGMENT);
	end();
}

static void only_a_reused_file_waits_for_the_writeback(void **state)
{
	struct store_op op = {
		.kind = STORE_OP_PREPARE, .segment = 1, .recycled = STORE_NONE_RECYCLED};

	(void)state;
	begin(1, STORE_JOURNAL_BLOCKS_MAX, 2048);
	append_small(100);
	assert_false(store_journal_take(rig.journal, 1, 0, &op, rig.now_ns));
	op.recycled = 0;
	assert_true(store_journal_take(rig.journal, 1, 0, &op, rig.now_ns));
	end();
}

/** The log appends once for each operation of the writebacks. */
static void appends_keep_the_journal_while_a_snapshot_waits(void **state)
{
	const struct store_op snapshot = {.kind = STORE_OP_WRITE_SNAPSHOT};
	struct store_journal_effect effect = {.kind = STORE_JOURNAL_WRITE};
	unsigned appends = 0;
	unsigned direct = 0;

	(void)state;
	begin(1, STORE_JOURNAL_BLOCKS_MAX, 2048);
	append_small(3000);
	assert_true(store_journal_take(rig.journal, 1, 0, &snapshot, rig.now_ns));
	for (bool is_appending = false; effect.kind != STORE_JOURNAL_ISSUE;) {
		assert_true(store_journal_poll(rig.journal, rig.now_ns, &effect));
		is_appending = is_appending && effect.kind != STORE_JOURNAL_COMPLETE;
		if (effect.kind == STORE_JOURNAL_WRITE)
			store_journal_written(rig.journal, effect.number, effect.op.size_bytes);
		if (effect.kind != STORE_JOURNAL_WRITE_BACK)
			continue;
		assert_false(is_appending);
		append(rig.logs, 1, 300);
		is_appending = rig.logs->blocks[rig.logs->last.block - 1].copy == COPY_NONE;
		direct += !is_appending;
		appends++;
		store_journal_written_back(rig.journal, effect.op.tag, carry_out(&effect.op),
					   rig.now_ns);
	}
	assert_int_equal(effect.number, 1);
	assert_stored(rig.logs, rig.logs->last.block);
	assert_in_range(direct, 1, appends / 5);
	end();
}

static void a_writeback_pauses_between_frames_until_a_backup_waits(void **state)
{
	const struct store_op snapshot = {.kind = STORE_OP_WRITE_SNAPSHOT};
	const qr_ns write_ns = 100000;
	struct store_journal_effect effect;

	(void)state;
	begin(1, STORE_JOURNAL_BLOCKS_MAX, 2048);
	append_small(1000);
	assert_true(store_journal_take(rig.journal, 1, 0, &snapshot, rig.now_ns));
	do {
		assert_true(store_journal_poll(rig.journal, rig.now_ns, &effect));
		assert_int_equal(effect.kind, STORE_JOURNAL_WRITE_BACK);
		rig.now_ns += write_ns;
		store_journal_written_back(rig.journal, effect.op.tag, carry_out(&effect.op),
					   rig.now_ns);
	} while (!effect.op.is_frame);
	assert_false(store_journal_poll(rig.journal, rig.now_ns, &effect));
	assert_in_range(store_journal_deadline(rig.journal) - rig.now_ns, 4 * write_ns,
			12 * write_ns);
	store_journal_flush(rig.journal);
	assert_true(store_journal_poll(rig.journal, rig.now_ns, &effect));
	assert_true(effect.op.is_frame);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_block_reaches_its_segment_or_a_sound_frame),
		cmocka_unit_test(many_busy_groups_write_less_than_three_bytes_for_each_byte),
		cmocka_unit_test(the_backlog_after_a_stall_costs_no_frame),
		cmocka_unit_test(a_run_of_large_writes_bypasses_the_journal),
		cmocka_unit_test(only_a_reused_file_waits_for_the_writeback),
		cmocka_unit_test(appends_keep_the_journal_while_a_snapshot_waits),
		cmocka_unit_test(a_writeback_pauses_between_frames_until_a_backup_waits),
	};

	return cmocka_run_group_tests_name("storage/journal/frames", tests, NULL, NULL);
}
