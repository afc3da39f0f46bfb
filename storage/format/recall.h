/*
 * A *recall* reads offloaded entries back from the archive. A node sends one request on a new
 * connection to `quorate-log archive serve`, and gets consecutive entries without padding.
 */
#ifndef QR_STORE_FORMAT_RECALL_H
#define QR_STORE_FORMAT_RECALL_H

#include "storage/format/entry.h"

#define STORE_RECALL_SOCKET "%s/archive-%u.sock" /* with the run directory and the node */
#define STORE_RECALL_BYTES (256u << 10)		 /* of an answer, unless its only entry is larger */
#define STORE_RECALL_BY_INDEX UINT64_MAX

/** Both programs run on one machine, so these bytes are the request. */
struct store_recall {
	qr_index index;	  /* of the first wanted entry; with an offset, a lower bound of it */
	qr_offset offset; /* of a record in that entry, or STORE_RECALL_BY_INDEX */
	qr_index last;	  /* the node has the entries after this one */
	qr_offset end;	  /* and the records from this one on */
	qr_group group;
	uint32_t is_ahead; /* the reader has got the preceding entries, and will want more */
};

/** True if the wanted entry comes after the entry `index`, whose records end before `end`. */
static inline bool store_recall_is_after(const struct store_recall *recall, qr_index index,
					 qr_offset end)
{
	return recall->offset == STORE_RECALL_BY_INDEX ? recall->index > index
						       : recall->offset >= end;
}

/** Take the next of several entries without padding. Returns NULL if no whole one follows. */
static inline const uint8_t *store_next_unpadded(struct qr_span *entries,
						 struct store_entry *ret_entry)
{
	const uint8_t *bytes = entries->data;

	if (entries->size_bytes < STORE_ENTRY_HEADER_BYTES ||
	    store_entry_decode(bytes, ret_entry) != QR_OK ||
	    ret_entry->payload_bytes > entries->size_bytes - STORE_ENTRY_HEADER_BYTES)
		return NULL;
	entries->data += store_entry_bytes(ret_entry);
	entries->size_bytes -= store_entry_bytes(ret_entry);
	return bytes;
}

#endif
