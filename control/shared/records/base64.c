/*
 * Base64 in both directions. Pure but for its memory.
 */
#include "control/shared/records/base64.h"
#include "control/shared/base/heap.h"
#include "control/shared/records/blocks.h"

#define GROUPS_BYTES 12u /* that a block of digits stands for */

/* Four groups, each of three bytes or of four digits. */
typedef uint32_t groups __attribute__((vector_size(CTL_BLOCK_BYTES)));

static inline ctl_block encode(ctl_block bytes)
{
	const groups bits = (groups)ctl_block_shuffle(
		bytes, (ctl_block){2, 1, 0, 0, 5, 4, 3, 3, 8, 7, 6, 6, 11, 10, 9, 9});
	const ctl_lanes values = (ctl_lanes)((bits >> 18 & 0x3f) | (bits >> 4 & 0x3f00) |
					     (bits << 10 & 0x3f0000) | (bits << 24 & 0x3f000000));

	return (ctl_block)values + 'A' + (ctl_block)((values >= 26) & ('a' - 26 - 'A')) +
	       (ctl_block)((values >= 52) & ('0' - 26 - 'a')) +
	       (ctl_block)((values >= 62) & ('+' - 10 - '0')) +
	       (ctl_block)((values == 63) & ('/' - 1 - '+'));
}

char *ctl_base64_write(char *to, struct qr_span bytes)
{
	for (size_t at = 0; at < bytes.size_bytes; at += GROUPS_BYTES) {
		size_t left_bytes = bytes.size_bytes - at;
		const ctl_block digits = encode(ctl_block_load(bytes.data + at, left_bytes));
		char last[CTL_BLOCK_BYTES];

		if (left_bytes >= GROUPS_BYTES) {
			to = mempcpy(to, &digits, sizeof(digits));
			continue;
		}
		memcpy(last, &digits, sizeof(last));
		to = mempcpy(to, last, (4 * left_bytes + 2) / 3);
		to = mempcpy(to, "==", (3 - left_bytes % 3) % 3);
	}
	return to;
}

char *ctl_base64(struct qr_span bytes)
{
	char *text = ctl_heap_take(CTL_BASE64_BYTES(bytes.size_bytes) + 1, 1);

	(void)ctl_base64_write(text, bytes);
	return text;
}

/** Returns the twelve bytes of a block. A lane without a digit is in `ret_bad`, and counts as 0. */
static inline ctl_block decode(ctl_block digits, unsigned *ret_bad)
{
	const ctl_lanes upper = digits - 'A' < 26;
	const ctl_lanes lower = digits - 'a' < 26;
	const ctl_lanes decimal = digits - '0' < 10;
	const groups values = (groups)((upper & (ctl_lanes)(digits - 'A')) |
				       (lower & (ctl_lanes)(digits - ('a' - 26))) |
				       (decimal & (ctl_lanes)(digits + (52 - '0'))) |
				       ((digits == '+') & 62) | ((digits == '/') & 63));
	const groups bits = (values << 18 & 0xfc0000) | (values << 4 & 0x3f000) |
			    (values >> 10 & 0xfc0) | values >> 24;

	*ret_bad = ctl_block_mask(~(upper | lower | decimal | (digits == '+') | (digits == '/')));
	return ctl_block_shuffle((ctl_block)bits,
				 (ctl_block){2, 1, 0, 6, 5, 4, 10, 9, 8, 14, 13, 12, 3, 3, 3, 3});
}

bool ctl_base64_read(const char *text, size_t text_bytes, uint8_t *ret_bytes,
		     size_t *ret_size_bytes)
{
	uint8_t last[CTL_BLOCK_BYTES];
	uint8_t *to = ret_bytes;
	ctl_block bytes;
	unsigned bad;

	if (text_bytes >= 4 && text_bytes % 4 == 0 && text[text_bytes - 1] == '=')
		text_bytes -= text[text_bytes - 2] == '=' ? 2 : 1;
	for (;; text += CTL_BLOCK_BYTES, text_bytes -= CTL_BLOCK_BYTES) {
		bytes = decode(ctl_block_load(text, text_bytes), &bad);
		if (bad != 0)
			break;
		to = mempcpy(to, &bytes, GROUPS_BYTES);
	}
	memcpy(last, &bytes, sizeof(last));
	/* A single digit or spare bits at the end show that the text was cut. */
	if (ctl_block_before(bad) != text_bytes || text_bytes % 4 == 1 ||
	    last[text_bytes * 3 / 4] != 0)
		return false;
	to = mempcpy(to, last, text_bytes * 3 / 4);
	*ret_size_bytes = (size_t)(to - ret_bytes);
	return true;
}
