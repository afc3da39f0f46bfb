/* Binary search in a list that ascends by a 32-bit key, such as the number of a group. */
#ifndef QR_BASE_SEARCH_H
#define QR_BASE_SEARCH_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/** The position of the first element whose `member` is not below `key`; `count`: there is none. */
#define QR_SEARCH(list, count, member, key)                                                        \
	qr_search((list), (count), sizeof(*(list)), offsetof(__typeof__(*(list)), member),         \
		  _Generic((list)->member, uint32_t                                                \
			   : (key)))

static inline uint32_t qr_search(const void *list, uint32_t count, size_t size_bytes, size_t key_at,
				 uint32_t key)
{
	uint32_t low = 0;
	uint32_t high = count;

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;
		uint32_t found;

		memcpy(&found, (const uint8_t *)list + middle * size_bytes + key_at, sizeof(found));
		if (found < key) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low;
}

#endif
