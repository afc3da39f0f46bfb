/*
 * Sixteen bytes at once, as the compiler's vectors, which become SSE or NEON. Comparing a block
 * gives lanes of all ones or all zeros. A mask has a bit for each lane, the first as its lowest.
 */
#ifndef CTL_RECORDS_BLOCKS_H
#define CTL_RECORDS_BLOCKS_H

#include "consensus/base/codec.h"

#include <string.h>

#define CTL_BLOCK_BYTES 16u

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "blocks are cast to wider lanes");

typedef uint8_t ctl_block __attribute__((vector_size(CTL_BLOCK_BYTES)));
/** As signed lanes, the bytes beyond ASCII compare below the control characters. */
typedef signed char ctl_lanes __attribute__((vector_size(CTL_BLOCK_BYTES)));
typedef uint64_t ctl_halves __attribute__((vector_size(CTL_BLOCK_BYTES)));

/* For each mask of eight lanes, the shuffles of ctl_block_drop and ctl_block_mark. */
extern const uint8_t ctl_block_drops[UINT8_MAX + 1][CTL_BLOCK_BYTES / 2];
extern const uint8_t ctl_block_marks[UINT8_MAX + 1][CTL_BLOCK_BYTES];

/** Load fewer than sixteen bytes, followed by zeros. */
ctl_block ctl_block_load_short(const uint8_t *at, size_t size_bytes);
bool ctl_block_is_utf8(struct qr_span bytes);

/** The lanes beyond `left_bytes` are zero, and their memory is not read. */
static inline ctl_block ctl_block_load(const void *at, size_t left_bytes)
{
	ctl_block block;

	if (left_bytes < CTL_BLOCK_BYTES)
		return ctl_block_load_short(at, left_bytes);
	memcpy(&block, at, sizeof(block));
	return block;
}

static inline unsigned ctl_block_mask(ctl_lanes lanes)
{
#ifdef __SSE2__
	return (unsigned)__builtin_ia32_pmovmskb128((char __attribute__((vector_size(16))))lanes);
#else
	/* The product has the top bits of eight bytes in its highest byte. */
	const ctl_halves tops = (ctl_halves)lanes & UINT64_C(0x8080808080808080);
	const uint64_t factor = UINT64_C(0x0002040810204081);

	return (unsigned)(tops[0] * factor >> 56 | tops[1] * factor >> 56 << 8);
#endif
}

/** The number of lanes before the first in the mask; 16 if it is empty. */
static inline size_t ctl_block_before(unsigned mask)
{
	return (size_t)__builtin_ctz(mask | 1u << CTL_BLOCK_BYTES);
}

/** What a block inside a JSON string has, if it begins with a whole escape or outside of one. */
struct ctl_block_escapes {
	size_t size_bytes;  /* of the block, without a backslash at its end */
	unsigned of_quotes; /* the backslashes before quotes; JSON inside a string has many */
	unsigned others;    /* other backslashes, and other quotes. Only the first is reliable */
};

static inline struct ctl_block_escapes ctl_block_find_escapes(const uint8_t *at, size_t left_bytes,
							      ctl_block block)
{
	unsigned quotes = ctl_block_mask(block == '"');
	unsigned backslashes = ctl_block_mask(block == '\\');
	unsigned pairs = backslashes & quotes >> 1;

	/* The next load need not wait for the masks, because its address comes from a byte. */
	return (struct ctl_block_escapes){
		left_bytes < CTL_BLOCK_BYTES ? left_bytes
					     : CTL_BLOCK_BYTES - (at[CTL_BLOCK_BYTES - 1] == '\\'),
		pairs, ((backslashes & 0x7fff) ^ pairs) | (quotes ^ pairs << 1)};
}

/** Each lane gets the byte of `block` that its index names. */
static inline ctl_block ctl_block_shuffle(ctl_block block, ctl_block indexes)
{
#ifdef __clang__ /* It lacks the builtin, and recognizes the loop. */
	ctl_block shuffled = {0};

	for (unsigned i = 0; i < CTL_BLOCK_BYTES; i++)
		shuffled[i] = block[indexes[i] % CTL_BLOCK_BYTES];
	return shuffled;
#else
	return __builtin_shuffle(block, indexes);
#endif
}

/** Write a block without the lanes of a mask, and return the end. Needs room for 16 bytes. */
static inline uint8_t *ctl_block_drop(uint8_t *to, ctl_block block, unsigned mask)
{
	uint64_t low;
	uint64_t high;
	ctl_halves kept;

	memcpy(&low, ctl_block_drops[mask & UINT8_MAX], sizeof(low));
	memcpy(&high, ctl_block_drops[mask >> 8], sizeof(high));
	kept = (ctl_halves)ctl_block_shuffle(
		block, (ctl_block)(ctl_halves){low, high + UINT64_C(0x0808080808080808)});
	memcpy(to, &(uint64_t){kept[0]}, sizeof(low));
	memcpy(to + 8 - __builtin_popcount(mask & UINT8_MAX), &(uint64_t){kept[1]}, sizeof(high));
	return to + CTL_BLOCK_BYTES - __builtin_popcount(mask);
}

/**
 * Write the first `size_bytes` of a block, with `mark` before each quote and each `mark`, and
 * return the end. Needs room for 32 bytes.
 */
static inline char *ctl_block_mark(char *to, ctl_block block, size_t size_bytes, uint8_t mark)
{
	unsigned mask = ctl_block_mask((block == '"') | (block == mark)) & ((1u << size_bytes) - 1);
	const ctl_halves halves = (ctl_halves)block;
	const ctl_block low = ctl_block_shuffle(
		(ctl_block)(ctl_halves){mark, halves[0]},
		ctl_block_load(ctl_block_marks[mask & UINT8_MAX], CTL_BLOCK_BYTES));
	const ctl_block high =
		ctl_block_shuffle((ctl_block)(ctl_halves){mark, halves[1]},
				  ctl_block_load(ctl_block_marks[mask >> 8], CTL_BLOCK_BYTES));

	memcpy(to, &low, sizeof(low));
	memcpy(to + 8 + __builtin_popcount(mask & UINT8_MAX), &high, sizeof(high));
	return to + size_bytes + __builtin_popcount(mask);
}

#endif
