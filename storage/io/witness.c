/*
 * The rows of a witness; see witness.h. Each row is a block that is overwritten in place.
 *
 * A row's mark is durable in its directory first, so no crash makes that directory look old. Most
 * writes change only a row's first sector. A torn row is ignored, which raises no alarm either.
 */
#include "storage/io/witness.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "consensus/base/log_settings.h"
#include "storage/format/put.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#define MAGIC 0x31575251u /* "QRW1" */
#define CRC_AT 4
#define ROWS 8u
#define ROW_BYTES 4096
#define GROUPS_AT (ROW_BYTES - STORE_WITNESS_SET_BYTES)
#define SET_BITS (8u * STORE_WITNESS_SET_BYTES)

/** The file's logs fill the set from its beginning, and created logs from its end. */
static uint32_t bit_of(qr_group group)
{
	return group < QR_CREATED_FIRST ? group % SET_BITS
					: SET_BITS - 1 - (group - QR_CREATED_FIRST) % SET_BITS;
}

static bool has_group(const uint8_t *set, qr_group group)
{
	return (set[bit_of(group) / 8] >> bit_of(group) % 8 & 1) != 0;
}

/** A missing or damaged row is all zero. */
static struct store_witness_row read_row(int fd, uint32_t position)
{
	uint8_t bytes[ROW_BYTES] = {0};
	struct qr_reader reader = qr_reader_over(bytes, sizeof(bytes));
	struct store_witness_row row = {0};

	if (pread(fd, bytes, ROW_BYTES, (off_t)position * ROW_BYTES) != ROW_BYTES ||
	    qr_read_u32(&reader) != MAGIC ||
	    qr_read_u32(&reader) != qr_crc32c_around(bytes, ROW_BYTES, CRC_AT))
		return row;
	row.mark = qr_read_u64(&reader);
	row.cluster = qr_read_u64(&reader);
	row.history = qr_history_read(&reader);
	memcpy(row.groups, bytes + GROUPS_AT, sizeof(row.groups));
	return row;
}

void store_witness_load(int fd, const struct store_directory *directory,
			const struct qr_history *history, struct store_witness *ret_witness)
{
	static const uint8_t none[STORE_WITNESS_SET_BYTES];
	const uint64_t mark = store_directory_mark(directory);
	struct store_witness witness = {.fd = fd};
	uint64_t spare_mark = UINT64_MAX;
	uint32_t own = ROWS;

	for (uint32_t position = 0; position < ROWS; position++) {
		const struct store_witness_row row = read_row(fd, position);
		/* A row without groups proves nothing, and so is the first to be replaced. */
		uint64_t voted_mark = memcmp(row.groups, none, sizeof(none)) != 0 ? row.mark : 0;

		witness.incarnation = (uint32_t)qr_later(witness.incarnation, row.mark >> 32);
		if (voted_mark < spare_mark) {
			spare_mark = voted_mark;
			witness.position = position;
		}
		/* A directory without a mark is empty or restored, and no copy of one that ran. */
		if (mark == 0 || row.cluster != directory->identity.cluster ||
		    !qr_history_fits(&row.history, history))
			continue;
		if (row.mark <= mark && row.mark >> 32 == mark >> 32)
			own = position;
		for (size_t i = 0; i < sizeof(row.groups) && row.mark > mark; i++)
			witness.behind[i] |= row.groups[i];
	}
	witness.is_behind = memcmp(witness.behind, none, sizeof(none)) != 0;
	/* An older copy gets a new row. Until it votes again, the right disk is still current. */
	if (own != ROWS && !witness.is_behind) {
		witness.position = own;
		witness.own = read_row(fd, own);
	}
	witness.own.cluster = directory->identity.cluster;
	witness.own.history = *history;
	*ret_witness = witness;
}

bool store_witness_is_behind(const struct store_witness *witness, qr_group group)
{
	return has_group(witness->behind, group);
}

bool store_witness_add(struct store_witness *witness, qr_group group)
{
	bool is_new = !has_group(witness->own.groups, group);

	witness->own.groups[bit_of(group) / 8] |= (uint8_t)(1u << bit_of(group) % 8);
	return is_new;
}

int store_witness_advance(struct store_witness *witness, const struct store_directory *directory)
{
	const uint64_t mark = store_directory_advance(directory);
	uint8_t bytes[ROW_BYTES] = {0};
	struct qr_writer writer = qr_writer_over(bytes, GROUPS_AT);

	QR_ASSERT(witness->position < ROWS);
	if (mark <= witness->own.mark)
		return 0;
	witness->own.mark = mark;
	qr_write_u32(&writer, MAGIC);
	qr_write_u32(&writer, 0);
	qr_write_u64(&writer, mark);
	qr_write_u64(&writer, witness->own.cluster);
	qr_history_write(&writer, &witness->own.history);
	memcpy(bytes + GROUPS_AT, witness->own.groups, sizeof(witness->own.groups));
	store_put_u32(bytes + CRC_AT, qr_crc32c_around(bytes, ROW_BYTES, CRC_AT));
	errno = ENOSPC; /* for a short write */
	if (pwrite(witness->fd, bytes, ROW_BYTES, (off_t)witness->position * ROW_BYTES) !=
	    ROW_BYTES)
		return errno;
	return fdatasync(witness->fd) == 0 ? 0 : errno;
}
