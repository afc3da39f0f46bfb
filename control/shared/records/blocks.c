/*
 * The tables of blocks.h, and the check of UTF-8. Owns nothing.
 */
#include "control/shared/records/blocks.h"

#include "consensus/base/assert.h"

#define BEFORE(mask, lane) __builtin_popcount((mask) & ((1 << (lane)) - 1))
#define HAS(mask, lane) (((mask) >> (lane)) & 1)
/* A dropped lane moves behind those that stay. */
#define DROP(mask, lane)                                                                           \
	[HAS(mask, lane) ? 7 - BEFORE(mask, lane) : (lane)-BEFORE(mask, lane)] = (lane)
/* The mark is in lane 0, and the eight bytes are in the upper half. */
#define MARK(mask, lane) [(lane) + BEFORE(mask, (lane) + 1)] = (8 + (lane))
#define ROW(X, m)                                                                                  \
	{                                                                                          \
		X(m, 0), X(m, 1), X(m, 2), X(m, 3), X(m, 4), X(m, 5), X(m, 6), X(m, 7)             \
	}
#define ROWS_4(X, m) ROW(X, m), ROW(X, (m) + 1), ROW(X, (m) + 2), ROW(X, (m) + 3)
#define ROWS_16(X, m) ROWS_4(X, m), ROWS_4(X, (m) + 4), ROWS_4(X, (m) + 8), ROWS_4(X, (m) + 12)
#define ROWS_64(X, m)                                                                              \
	ROWS_16(X, m), ROWS_16(X, (m) + 16), ROWS_16(X, (m) + 32), ROWS_16(X, (m) + 48)
#define ROWS(X) ROWS_64(X, 0), ROWS_64(X, 64), ROWS_64(X, 128), ROWS_64(X, 192)

const uint8_t ctl_block_drops[UINT8_MAX + 1][CTL_BLOCK_BYTES / 2] = {ROWS(DROP)};
const uint8_t ctl_block_marks[UINT8_MAX + 1][CTL_BLOCK_BYTES] = {ROWS(MARK)};

/* Two loads that overlap cover each size without a loop. */
ctl_block ctl_block_load_short(const uint8_t *at, size_t size_bytes)
{
	uint64_t first = 0;
	uint64_t last = 0;

	QR_ASSERT(size_bytes < CTL_BLOCK_BYTES);
	if (size_bytes >= 8) {
		memcpy(&first, at, 8);
		memcpy(&last, at + size_bytes - 8, 8);
		return (ctl_block)(ctl_halves){first, last >> 8 >> 8 * (15 - size_bytes)};
	}
	if (size_bytes >= 4) {
		memcpy(&first, at, 4);
		memcpy(&last, at + size_bytes - 4, 4);
		first |= last << 8 * (size_bytes - 4);
	} else {
		for (size_t i = 0; i < size_bytes; i++)
			first |= (uint64_t)at[i] << 8 * i;
	}
	return (ctl_block)(ctl_halves){first, 0};
}

/* The bytes that lie `n` lanes before those of `block`. */
#define EARLIER(previous, block, n)                                                                \
	__builtin_shufflevector(previous, block, 16 - (n), 17 - (n), 18 - (n), 19 - (n), 20 - (n), \
				21 - (n), 22 - (n), 23 - (n), 24 - (n), 25 - (n), 26 - (n),        \
				27 - (n), 28 - (n), 29 - (n), 30 - (n), 31 - (n))

/** The lanes that break the syntax of RFC 3629 §4. */
static inline ctl_lanes find_malformed(ctl_block previous, ctl_block block)
{
	const ctl_block lead = EARLIER(previous, block, 1);
	const ctl_lanes must_continue = (lead >= 0xc0) | (EARLIER(previous, block, 2) >= 0xe0) |
					(EARLIER(previous, block, 3) >= 0xf0);
	const ctl_lanes from_90 = block >= 0x90;
	const ctl_lanes from_a0 = block >= 0xa0;

	return (must_continue ^ ((block & 0xc0) == 0x80)) | ((block & 0xfe) == 0xc0) |
	       (block >= 0xf5) | ((lead == 0xe0) & ~from_a0) | ((lead == 0xed) & from_a0) |
	       ((lead == 0xf0) & ~from_90) | ((lead == 0xf4) & from_90);
}

bool ctl_block_is_utf8(struct qr_span bytes)
{
	ctl_block previous = {0};
	size_t at = 0;

	while (bytes.size_bytes - at > CTL_BLOCK_BYTES &&
	       ctl_block_mask((ctl_lanes)ctl_block_load(bytes.data + at, CTL_BLOCK_BYTES)) == 0)
		at += CTL_BLOCK_BYTES;
	for (; at < bytes.size_bytes; at += CTL_BLOCK_BYTES) {
		const ctl_block block = ctl_block_load(bytes.data + at, bytes.size_bytes - at);

		if (bytes.size_bytes - at <= CTL_BLOCK_BYTES &&
		    ctl_block_mask((ctl_lanes)(previous | block)) == 0)
			return true;
		if (ctl_block_mask(find_malformed(previous, block)) != 0)
			return false;
		previous = block;
	}
	return ctl_block_mask(find_malformed(previous, (ctl_block){0})) == 0;
}
