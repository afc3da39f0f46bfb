/* The history that a core belongs to, and what its peers have introduced: history.c. */
#ifndef DP_NODE_CLUSTER_HISTORY_H
#define DP_NODE_CLUSTER_HISTORY_H

#include "consensus/wire/history.h"
#include "dataplane/node/core.h"

/** What a core has learned from introductions. */
struct dp_history_news {
	uint64_t origin;     /* of the history with which the core has compared its peers */
	qr_nodes foreign;    /* peers that have lately shown another history */
	qr_nodes successors; /* peers whose history has replaced this one */
	uint64_t latest_ns;  /* the latest `begun_ns` of the peers that wait for the id */
	bool may_close;	     /* this node is the one that draws the id, and all peers wait for it */
	/* Of the core's groups, while the history is open. Both are false during recovery. */
	bool is_empty;
	bool has_entries;
	bool has_offer;
	struct qr_history offer; /* a peer's history that says more than this node's open one */
};

/**
 * For one thread besides the core's own. Each offer is returned once.
 * @param origin  of the published history. A core that has yet to follow it names no peers.
 */
struct dp_history_news dp_core_take_history_news(struct dp_core *core, uint64_t origin);

/* ---- inside the core ---- */

struct dp_peer;

struct dp_history {
	struct qr_history own; /* as published, or as a peer has closed it since */
	qr_ns closed_ns;       /* when this core last saw the history close */
	qr_nodes owed;	       /* peers that get an introduction in the next turn, */
	qr_nodes asked;	       /* and those of them that must reply */
	qr_nodes waiting;      /* peers with the same open history and the same list of nodes */
	qr_ns round_at_ns;
	qr_ns pause_ns; /* between rounds while the history is open */
	qr_ns quiet_until_ns;
	qr_ns first_turn_ns;
	bool has_called_roll; /* all peers have answered since the start, or the time is up */
	qr_ns foreign_ns[QR_NODE_MAX + 1]; /* when each of `news.foreign` was last introduced */
	struct dp_history_news news;	   /* another thread reads these fields */
};

/** Follow the published history, and send the introductions that are due. */
void dp_history_turn(struct dp_core *core);
/** True if the core accepts a datagram with this tag from a client, or else from a peer. */
bool dp_history_admits(const struct dp_core *core, uint64_t tag, enum wire_source source);
/** False while a peer's history has replaced this one, or an unheard peer may yet say so. */
bool dp_history_may_serve(const struct dp_core *core);
/** A datagram from this peer had another tag. */
void dp_history_doubt(struct dp_core *core, const struct dp_peer *peer);
/** Take the messages of an authentic datagram that has WIRE_INTRODUCTION_TAG. */
void dp_history_receive(struct dp_core *core, const struct dp_peer *peer,
			const struct qr_reader *messages);
/** Complete a STATUS_REPLY after a restore or beside a foreign peer, if there is room. */
void dp_history_put_status(const struct dp_core *core, struct qr_writer *writer);
/** True if the file's retention may be outdated, so that it must delete nothing. */
bool dp_history_awaits_settings(const struct dp_core *core);

#endif
