/*
 * Replicas compare their logs. Every few seconds, a replica whose log has grown announces the index
 * and the digest of its newest committed entry. That digest covers the whole log up to the entry.
 * If two digests differ, both replicas bisect their logs to find the first entry that differs.
 *
 * A divergence is never repaired: one replica lacks committed records, and only an operator can say
 * which replica is right. Replacing a replica ends the divergence. Until then, a replica does not
 * replace its log with the snapshot of a leader that it differs from.
 *
 * Only dp_core_divergence is for callers outside the core.
 */
#ifndef DP_NODE_REPAIR_DIGEST_H
#define DP_NODE_REPAIR_DIGEST_H

#include "consensus/contract/replica.h"
#include "consensus/wire/wire.h"
#include "storage/engine/compare.h"

#define DP_DIGESTS_A_PAUSE 14 /* rounds of announcements in one scrub_pause_ns */

struct dp_core;
struct dp_group;
struct dp_peer;
struct dp_cold_reader;

/** Replicas of a group whose committed entries differ from those of the rest. */
struct dp_divergence {
	/* The replicas that differ from the majority; without a majority, all involved. 0: none. */
	qr_nodes nodes;
	qr_index index;	  /* the first entry that differs */
	qr_offset offset; /* the first record that may differ */
	bool exact;	  /* false: an earlier entry, deleted or not yet compared, may differ */
};

/**
 * Reports a divergence as soon as it is confirmed; `exact` follows soon after. Every replica can
 * report it, including the one that differs. Context: the core's thread.
 * Errors: QR_NOT_FOUND  no group is at this position.
 */
QR_MUST_USE enum qr_error dp_core_divergence(const struct dp_core *core, uint32_t position,
					     struct dp_divergence *ret_divergence);

/** The comparison of a group's log with that of one peer. */
struct dp_compared {
	struct store_comparison with;
	uint32_t incarnation;	  /* of the peer, when it was last heard */
	bool checked;		  /* the peer has confirmed the difference at with.other */
	bool differs;		  /* a difference was confirmed, and no match has followed */
	bool agrees;		  /* the latest comparison matched */
	qr_ns differs_ns;	  /* when `differs` became true */
	bool owed;		  /* the peer is ahead, and awaits this replica's announcement */
	uint8_t told_times;	  /* announcements of `told`, counted up to 2 */
	qr_index told;		  /* the newest entry that was announced to the peer */
	struct wire_digest heard; /* announced by the peer, and needs a disk read; index 0: none */
	qr_ns heard_ns;
	qr_ns asked_until_ns; /* the peer did not answer: no question before this time */
};

/** A lookup of a digest of this node's log, which may need a disk read. */
struct dp_lookup {
	struct dp_group *group; /* NULL: none */
	qr_index index;
	struct dp_cold_reader *reader;
};

/** A core's state for all comparisons. */
struct dp_digests {
	uint32_t position; /* of the next group to announce */
	qr_ns at_ns;	   /* when the next round of announcements begins */

	/* The core investigates one difference at a time. */
	bool unsettled;	 /* another difference may be waiting */
	uint32_t cursor; /* the position of the next group to examine */
	uint32_t looked; /* groups examined without finding a difference */
	struct dp_lookup own;
	uint32_t peer; /* the position of the peer that is asked */
	bool asked;
	uint32_t asks;
	qr_ns ask_ns; /* when to repeat the question */
	struct store_prefix prefix;

	struct {
		struct dp_lookup own;
		uint64_t chain;
	} questions[QR_MEMBERS_MAX]; /* by peer position */
};

void dp_digest_receive(struct dp_core *core, const struct dp_peer *peer, qr_group number,
		       const struct wire_digest *digest);
/** Uses the turn's leftover transmit buffers. Needs no deadline: a core with peers has turns. */
void dp_digest_pump(struct dp_core *core);
/** Drop the comparisons of a group whose log is about to be replaced or removed. */
void dp_digest_forget(struct dp_core *core, struct dp_group *group);
/** Call this when a peer has left, before its links are cleared. */
void dp_digest_forget_peer(struct dp_core *core, uint32_t peer);
/** True if the committed entries of `node` differ from this replica's. */
bool dp_digest_differs_from(struct dp_core *core, const struct dp_group *group, qr_node node);

#endif
