/*
 * A record or an opaque batch that is too large for an entry is *spilled*: consecutive entries of
 * the kind QR_ENTRY_SPILL hold its bytes. The next entry begins with its chunk, in which a
 * reference replaces those bytes (docs/formats/log.md).
 */
#ifndef QR_STORE_FORMAT_SPILL_H
#define QR_STORE_FORMAT_SPILL_H

#include "storage/format/entry.h"

#define STORE_CODEC_SPILLED 1 /* the chunk's body ends with a reference */
#define STORE_SPILL_BYTES 20u
#define STORE_SPILL_UNTIMED UINT64_MAX /* the append time stands in */

/** The reference. */
struct store_spill {
	uint32_t size_bytes;	  /* of the batch, or of the record without its length */
	uint32_t entry_bytes;	  /* the payload of every spill entry but the last */
	uint32_t attribute_bytes; /* that precede the record's value */
	uint64_t end_ms;	  /* the latest timestamp plus 1, or STORE_SPILL_UNTIMED */
};

static inline uint32_t store_spill_entries(const struct store_spill *spill)
{
	return (spill->size_bytes - 1) / spill->entry_bytes + 1;
}

void store_spill_put(struct qr_writer *writer, const struct store_spill *spill);
/** Decode the reference at the end of a body. Returns false if it is malformed. */
bool store_spill_get(struct qr_span body, struct store_spill *ret_spill);

#endif
