/* An array that holds item n at position n modulo its length. */
#ifndef QR_BASE_RING_H
#define QR_BASE_RING_H

#include "consensus/base/codec.h"

struct qr_ring {
	const void *items;
	size_t count;
	size_t item_bytes;
};

/** The memory that holds none of the items [first, end). Either span may be empty. */
static inline void qr_ring_unused(struct qr_ring ring, uint64_t first, uint64_t end,
				  struct qr_span ret_spans[2])
{
	const uint8_t *items = ring.items;
	size_t unused = ring.count - qr_earlier(end - first, ring.count);
	size_t at = end % ring.count;
	size_t unwrapped = qr_earlier(unused, ring.count - at);

	ret_spans[0] = (struct qr_span){items + at * ring.item_bytes, unwrapped * ring.item_bytes};
	ret_spans[1] = (struct qr_span){items, (unused - unwrapped) * ring.item_bytes};
}

#endif
