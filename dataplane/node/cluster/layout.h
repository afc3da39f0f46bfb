/* A node fetches the layout from a peer that has a newer one: layout.c. */
#ifndef DP_NODE_CLUSTER_LAYOUT_H
#define DP_NODE_CLUSTER_LAYOUT_H

#include "consensus/base/codec.h"

struct dp_core;
struct dp_peer;

/** The logs and nodes of the cluster, as a text that only the main thread understands. */
struct dp_layout {
	uint64_t version; /* a higher one is newer; 0: the node has none yet */
	uint32_t crc;	  /* CRC32C of the text */
	struct qr_span text;
	/* Core 0 writes a peer's text here, while `released` equals its count of fetched texts. */
	uint8_t *inbox;
	uint32_t inbox_bytes;
	uint64_t released;
	/* Whenever the count rises, core 0 fetches these peers' texts, whatever their versions. */
	qr_nodes wanted;
	uint64_t wanted_count;
	/* at its start, the node had no list of the logs that commands created */
	bool lacks_roster;
	bool began_empty; /* and it may have had one before */
};

/** The text in the inbox. */
struct dp_layout_fetched {
	uint64_t count; /* of the texts that have arrived whole since the start */
	qr_node source;
	uint64_t version;
	uint32_t size_bytes;
};

const struct dp_layout_fetched *dp_core_layout_fetched(const struct dp_core *core);

/* ---- inside the core ---- */

struct dp_layout_peer {
	uint32_t incarnation; /* of the peer; the other fields are reset when it changes */
	uint64_t version;
	bool awaits_answer;
	bool awaits_text; /* from `offset` on */
	uint32_t offset;
	qr_ns offer_at_ns;
	qr_ns offer_pause_ns;
};

struct dp_layout_exchange {
	struct dp_layout_peer peers[QR_NODE_MAX + 1]; /* by node number */
	uint64_t offered;			      /* the version that the offers are for */
	qr_ns look_at_ns;
	qr_nodes wanted; /* not fetched yet */
	uint64_t wanted_count;

	/* the running fetch */
	qr_node source; /* 0: no fetch is running */
	bool is_wanted; /* the source's version need not be higher */
	uint32_t crc;
	uint32_t received_bytes;
	uint32_t unanswered;
	qr_ns fetch_at_ns;

	struct dp_layout_fetched fetched;
	qr_ns fetched_ns;
};

/** True while the node may not know all logs, because it was restored or has lost its data. */
bool dp_layout_is_incomplete(const struct dp_core *core);
void dp_layout_pump(struct dp_core *core);
/** Returns false if the datagram is not a LAYOUT message. */
bool dp_layout_receive(struct dp_core *core, const struct dp_peer *peer,
		       const struct qr_reader *messages);

#endif
