/*
 * Any bytes as a backup: first as they are, then as steps of 8 bytes that change a sound one (bytes
 * and blocks, with their checksums mended or not). What the parser takes up to the trailer must be
 * what a log can be: dense, in its strides, counted, and with every checksum right.
 *
 * The same steps change a backup with frames. The tool's reader must yield the original, or fail.
 *
 * The bytes are also a snapshot's state, from which a restore reads terms, sessions and members.
 */
#include "consensus/base/assert.h"
#include "control/recovery/backup/input.h"
#include "control/recovery/backup/members.h"
#include "control/recovery/backup/run.h"
#include "storage/format/put.h"
#include "storage/format/roster.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/storage/backup_sample.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define STEP_BYTES 8
#define FRAME_CRC_AT 4
#define FRAME_BODY_CRC_AT 68

enum step { FLIP, SET, DROP, DOUBLE, SWAP, MEND_ALL, STEPS };

static struct backup_sample sample;
static struct backup_sample sound;

static uint8_t *block_at(uint32_t block)
{
	return sample.bytes + (size_t)block * STORE_BACKUP_BLOCK_BYTES;
}

/** What was taken, by other means than the parser's. */
static void check_entry(const struct store_backup_parser *before,
			const struct store_backup_parser *after, const struct store_entry *entry)
{
	uint32_t stride_blocks = before->group.geometry.stride_blocks;

	QR_ASSERT(entry->index == before->last.index + 1 && after->last.index == entry->index);
	QR_ASSERT(entry->block >= before->last.block &&
		  entry->block - before->last.block < stride_blocks);
	QR_ASSERT(entry->block / stride_blocks ==
		  (entry->block + entry->blocks - 1) / stride_blocks);
	QR_ASSERT(entry->term >= before->last.term && entry->term <= before->group.term);
	QR_ASSERT(after->last.offset - before->last.offset == entry->record_count);
}

static void check_group(const struct store_backup_parser *parser,
			const struct store_backup_end *end)
{
	QR_ASSERT(end->last.index - parser->group.before.index == end->entries);
	QR_ASSERT(end->last.offset - parser->group.before.offset == end->records);
	QR_ASSERT(parser->snapshots == parser->group.snapshot_count);
	for (uint32_t n = 0; n < parser->snapshots; n++) {
		QR_ASSERT(parser->bases[n].index >= parser->group.before.index &&
			  parser->bases[n].index <= end->last.index);
	}
	QR_ASSERT(parser->group.start.before <= end->last.index);
}

/** A restore decodes the roster, and merges it with those of other backups. */
static void check_layout(const struct store_backup_item *item, const uint8_t *bytes)
{
	static struct store_roster_log logs[2][STORE_ROSTER_LOGS_MAX];
	static struct store_roster_range ranges[2][STORE_ROSTER_CLOSED_MAX];
	struct store_roster read = {.logs = logs[0], .closed = ranges[0]};
	struct store_roster merged = {.logs = logs[1], .closed = ranges[1]};
	const struct qr_span roster = {bytes + STORE_BACKUP_BLOCK_BYTES, item->layout.roster_bytes};

	QR_ASSERT(roster.size_bytes + item->layout.sections_bytes <=
		  (size_t)(item->blocks - 1) * STORE_BACKUP_BLOCK_BYTES);
	if (store_roster_decode(roster, &read))
		QR_ASSERT(store_roster_merge(&merged, &read) && merged.log_count <= read.log_count);
}

/** @return whether it was taken as a whole. */
static bool parse(const uint8_t *bytes, uint32_t blocks)
{
	struct store_backup_parser parser = {0};
	struct store_backup_parser before;
	struct store_backup_item item;
	uint32_t at = 0;

	while (at < blocks) {
		const uint8_t *next = bytes + (size_t)at * STORE_BACKUP_BLOCK_BYTES;

		if (store_backup_look(&parser, next, &item) != QR_OK || item.blocks > blocks - at)
			return false;
		QR_ASSERT(item.blocks > 0 && item.blocks <= STORE_BACKUP_ITEM_BLOCKS_MAX);
		before = parser;
		if (store_backup_take(&parser, next, &item) != QR_OK)
			return false;
		if (item.kind == STORE_BACKUP_ENTRY)
			check_entry(&before, &parser, &item.entry);
		if (item.kind == STORE_BACKUP_END)
			check_group(&parser, &item.end);
		if (item.kind == STORE_BACKUP_LAYOUT)
			check_layout(&item, next);
		at += item.blocks;
		QR_ASSERT(parser.blocks == at);
	}
	return parser.phase == STORE_BACKUP_DONE;
}

static void drop_block(uint32_t block)
{
	memmove(block_at(block), block_at(block + 1),
		(size_t)(sample.blocks - block - 1) * STORE_BACKUP_BLOCK_BYTES);
	sample.blocks--;
}

static void double_block(uint32_t block)
{
	if (sample.blocks == SAMPLE_BLOCKS_MAX)
		return;
	memmove(block_at(block + 1), block_at(block),
		(size_t)(sample.blocks - block) * STORE_BACKUP_BLOCK_BYTES);
	sample.blocks++;
}

static void swap_blocks(uint32_t one, uint32_t other)
{
	uint8_t block[STORE_BACKUP_BLOCK_BYTES];

	memcpy(block, block_at(one), sizeof(block));
	memcpy(block_at(one), block_at(other), sizeof(block));
	memcpy(block_at(other), block, sizeof(block));
}

/** The trailer says what is there by now, so that what is in front of it decides. */
static void mend_trailer(void)
{
	struct store_backup_trailer trailer = {.cluster = SAMPLE_CLUSTER,
					       .group_count = sample.group_count};

	trailer.blocks = sample.blocks - 1;
	trailer.crc = qr_crc32c(0, sample.bytes, (size_t)trailer.blocks * STORE_BACKUP_BLOCK_BYTES);
	store_backup_trailer_encode(block_at(sample.blocks - 1), &trailer);
}

static void mend_frame(uint8_t *block)
{
	store_put_u32(block + FRAME_BODY_CRC_AT,
		      qr_crc32c(0, block + STORE_FRAME_HEADER_BYTES,
				STORE_BACKUP_BLOCK_BYTES - STORE_FRAME_HEADER_BYTES));
	store_put_u32(block + FRAME_CRC_AT,
		      qr_crc32c_around(block, STORE_FRAME_HEADER_BYTES, FRAME_CRC_AT));
}

/** A changed body of one block gets its checksum, so that the roster's decoder sees it. */
static void mend_layout(uint8_t *block)
{
	struct store_backup_item item;

	if (store_backup_decode(block, &item) != QR_OK || item.kind != STORE_BACKUP_LAYOUT ||
	    item.blocks != 2)
		return;
	item.layout.body_crc = qr_crc32c(0, block + STORE_BACKUP_BLOCK_BYTES,
					 item.layout.roster_bytes + item.layout.sections_bytes);
	store_backup_layout_encode(block, &item.layout);
}

/* 0 what, 1 block, 2 where in it u16, 4 value u32 */
static void change(const uint8_t *step)
{
	uint32_t block = step[1] % sample.blocks;
	struct qr_reader reader = qr_reader_over(step + 2, STEP_BYTES - 2);
	uint32_t at = qr_read_u16(&reader) % (STORE_BACKUP_BLOCK_BYTES - 3);
	uint32_t value = qr_read_u32(&reader);

	switch ((enum step)(step[0] % STEPS)) {
	case FLIP:
		block_at(block)[at] ^= (uint8_t)value;
		break;
	case SET: /* in the part where fields are, and the checksum holds */
		memcpy(block_at(block) + at % 192, &value, sizeof(value));
		(memcmp(block_at(block), "QRK1", 4) == 0 ? mend_frame
							 : sample_mend)(block_at(block));
		if (block != 0)
			mend_layout(block_at(block - 1));
		break;
	case DROP:
		if (sample.blocks > 1)
			drop_block(block);
		break;
	case DOUBLE:
		double_block(block);
		break;
	case SWAP:
		swap_blocks(block, value % sample.blocks);
		break;
	case MEND_ALL:
	case STEPS:
	default:
		mend_trailer();
		break;
	}
}

/* ---- frames ---- */

static struct backup_sample plain;
static struct backup_sample packed;

static void add_packed(struct qr_span bytes)
{
	QR_ASSERT(bytes.size_bytes != 0);
	memcpy(packed.bytes + (size_t)packed.blocks * STORE_BACKUP_BLOCK_BYTES, bytes.data,
	       bytes.size_bytes);
	packed.blocks += qr_blocks_for(bytes.size_bytes);
}

static struct qr_span last_plain(uint32_t blocks)
{
	return (struct qr_span){plain.bytes +
					(size_t)(plain.blocks - blocks) * STORE_BACKUP_BLOCK_BYTES,
				(size_t)blocks * STORE_BACKUP_BLOCK_BYTES};
}

static void add_frame(uint32_t entries, uint32_t payload_bytes)
{
	static struct tool_run run;
	struct store_entry entry;

	run.size_bytes = 0;
	for (uint32_t i = 0; i < entries; i++) {
		sample_entry(&plain, payload_bytes);
		QR_ASSERT(store_entry_decode(last_plain(1).data, &entry) == QR_OK);
		QR_ASSERT(tool_run_add(&run, SAMPLE_STRIDE_BLOCKS, &entry, last_plain(1).data));
	}
	add_packed(tool_run_pack(&run));
}

static void create_packed(void)
{
	sample_header(&plain);
	sample_group(&plain, 3, 0, 0);
	plain.group.is_packed = true;
	store_backup_group_encode(plain.bytes + STORE_BACKUP_BLOCK_BYTES, &plain.group);
	add_packed(last_plain(2));
	add_frame(SAMPLE_STRIDE_BLOCKS, 5);
	add_frame(3, 2000);
	sample_entry(&plain, 4000);
	add_packed(last_plain(2));
	add_frame(2, 0);
	sample_end(&plain);
	sample_trailer(&plain);
	add_packed(last_plain(2));
}

/** Read the sample as a restore does. Returns true if all of it was accepted. */
static bool read_packed(void)
{
	size_t size_bytes = (size_t)sample.blocks * STORE_BACKUP_BLOCK_BYTES;
	int fd = memfd_create("backup", MFD_CLOEXEC);
	struct store_backup_item item;
	struct store_problem problem;
	struct tool_input input;
	bool is_original = true;
	enum qr_error error;
	uint8_t *bytes;
	char path[32];

	QR_ASSERT(write(fd, sample.bytes, size_bytes) == (ssize_t)size_bytes);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	error = tool_input_open(&input, path, NULL, &problem);
	(void)close(fd);
	if (error != QR_OK)
		return false;
	while ((error = tool_input_next(&input, &item, &bytes, &problem)) == QR_OK) {
		size_t at = (input.parser.blocks - item.blocks) * STORE_BACKUP_BLOCK_BYTES;

		QR_ASSERT(input.unpacked_blocks < STORE_SPAN_BLOCKS);
		QR_ASSERT(input.passed_bytes <= size_bytes &&
			  input.parser.blocks <= SAMPLE_BLOCKS_MAX);
		if (item.kind == STORE_BACKUP_ENTRY) {
			is_original &= memcmp(bytes, plain.bytes + at,
					      store_entry_bytes(&item.entry)) == 0;
		}
	}
	tool_input_close(&input);
	if (error != QR_NOT_FOUND)
		return false;
	QR_ASSERT(is_original && input.parser.blocks == plain.blocks);
	return true;
}

static void change_packed(const uint8_t *data, size_t size_bytes)
{
	if (packed.blocks == 0) {
		create_packed();
		sample = packed;
		QR_ASSERT(read_packed());
	}
	sample.blocks = packed.blocks;
	memcpy(sample.bytes, packed.bytes, (size_t)packed.blocks * STORE_BACKUP_BLOCK_BYTES);
	for (size_t at = 0; at + STEP_BYTES <= size_bytes; at += STEP_BYTES) {
		if (data[at] % STEPS != MEND_ALL) /* the trailer still describes the original */
			change(data + at);
	}
	(void)read_packed();
}

/* ---- a snapshot's state ---- */

#define RUN_BYTES 16

/** The term of the last run that begins at or before `index`, by other means than the reader's. */
static qr_term look_up_term(const uint8_t *state, size_t size_bytes, qr_index index)
{
	uint32_t count = 0;
	uint64_t run[2];

	if (size_bytes >= sizeof(count))
		memcpy(&count, state, sizeof(count));
	if (sizeof(count) + (size_t)count * RUN_BYTES > size_bytes)
		return 0;
	while (count-- > 0) {
		memcpy(run, state + sizeof(count) + (size_t)count * RUN_BYTES, sizeof(run));
		if (run[0] <= index)
			return run[1];
	}
	return 0;
}

/** The allocation ends with the state, so a sanitizer sees any read beyond it. */
static void read_state(const uint8_t *state, size_t size_bytes)
{
	static const qr_index indexes[] = {0, 1, 7, UINT32_MAX, UINT64_MAX};
	const struct store_snapshot snapshot = {.state_bytes = (uint32_t)size_bytes};
	uint8_t *bytes = calloc(1, STORE_SNAPSHOT_HEADER_BYTES + size_bytes);
	struct qr_configuration configuration = {0};

	QR_ASSERT(bytes != NULL);
	memcpy(bytes + STORE_SNAPSHOT_HEADER_BYTES, state, size_bytes);
	for (size_t i = 0; i < sizeof(indexes) / sizeof(indexes[0]); i++) {
		QR_ASSERT(tool_members_read_term(&snapshot, bytes, indexes[i]) ==
			  look_up_term(state, size_bytes, indexes[i]));
	}
	(void)tool_members_read_snapshot(&configuration, &snapshot, bytes);
	QR_ASSERT(qr_configuration_members(&configuration) == 0 ||
		  qr_configuration_is_valid(&configuration));
	free(bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	size_t raw_bytes = size_bytes < sizeof(sample.bytes) ? size_bytes : sizeof(sample.bytes);
	bool same;

	read_state(data, size_bytes);
	memset(sample.bytes, 0, sizeof(sample.bytes));
	memcpy(sample.bytes, data, raw_bytes);
	(void)parse(sample.bytes, qr_blocks_for(raw_bytes));

	if (sound.blocks == 0) {
		sample_whole(&sound);
		sound.blocks--; /* a second round takes the trailer's place */
		sample_continue(&sound, 1);
		sample_entry(&sound, 100);
		sample_end(&sound);
		sample_layout(&sound);
		sample_trailer(&sound);
	}
	sample = sound;
	for (size_t at = 0; at + STEP_BYTES <= size_bytes; at += STEP_BYTES)
		change(data + at);
	same = sample.blocks == sound.blocks &&
	       memcmp(sample.bytes, sound.bytes, (size_t)sound.blocks * STORE_BACKUP_BLOCK_BYTES) ==
		       0;
	if (!parse(sample.bytes, sample.blocks))
		QR_ASSERT(!same);
	mend_trailer();
	(void)parse(sample.bytes, sample.blocks);
	change_packed(data, size_bytes);
	return 0;
}
