/*
 * Replicas compare their logs: each tells the others, every few seconds in which it has moved, the
 * index of its newest committed entry and that entry's digest, which stands for the whole log up to
 * there. Where two differ, both ask on, until they know the first entry that does.
 *
 * Nothing is healed: committed records are gone from one of the replicas or were never there, and
 * only a person can say which has the right ones. Replacing a replica ends it. While a replica is
 * known to differ it takes no snapshot in the place of its log.
 *
 * The functions but the first are the core's own.
 */
#ifndef DP_NODE_REPAIR_DIGEST_H
#define DP_NODE_REPAIR_DIGEST_H

#include "consensus/contract/replica.h"
#include "consensus/wire/wire.h"
#include "storage/engine/compare.h"

#define DP_DIGESTS_A_PAUSE 14 /* of the scrub, which is what scales it: scrub_pause_ns */

struct dp_core;
struct dp_group;
struct dp_peer;
struct dp_reader;

/** Replicas of a group that have other committed entries than the rest. */
struct dp_divergence {
	/* Whose log is not that of the majority; without one, all that differ. 0: no difference. */
	qr_nodes nodes;
	qr_index index;	  /* the first entry that differs, */
	qr_offset offset; /* and the first record that may */
	bool exact;	  /* false: an earlier one may as well. It is searched for, or gone */
};

/**
 * What this node knows of a group: at once after the first confirmed difference, `exact` soon
 * after. Every replica can tell, also the one that differs. Context: the core's thread. Errors:
 * QR_NOT_FOUND  beyond the last group, or a spare place that is free.
 */
QR_MUST_USE enum qr_error dp_core_divergence(const struct dp_core *core, uint32_t position,
					     struct dp_divergence *ret_divergence);

/** A group's log and that of one peer. */
struct dp_compared {
	struct store_comparison with;
	uint32_t incarnation;	  /* of the peer, when it was last heard */
	bool checked;		  /* it has said again that it differs at with.other */
	bool differs;		  /* it did so once, and has not become the same since */
	bool agrees;		  /* it was the same when it was last compared */
	qr_ns differs_ns;	  /* since when it differs */
	bool owed;		  /* it is ahead, and waits to hear where this log ends */
	uint8_t told_times;	  /* how often it was told */
	qr_index told;		  /* the newest entry that it was told of */
	struct wire_digest heard; /* of an entry that only the disk has; index 0: none */
	qr_ns heard_ns;
	qr_ns asked_until_ns; /* it does not answer: it is not asked again before */
};

/** A digest of this node's log that is being looked for, on the disk if need be. */
struct dp_lookup {
	struct dp_group *group; /* NULL: none */
	qr_index index;
	struct dp_reader *reader;
};

/** A core's share in it. */
struct dp_digests {
	uint32_t position; /* of the next group whose peers are told */
	qr_ns at_ns;	   /* the next round of all groups */

	/* One difference at a time is looked into. */
	bool unsettled;	 /* there may be another one */
	uint32_t cursor; /* of the group to be looked at next */
	uint32_t looked; /* at so many without finding any */
	struct dp_lookup own;
	uint32_t peer; /* position */
	bool asked;
	uint32_t asks;
	qr_ns ask_ns; /* again */
	struct store_prefix prefix;

	struct {
		struct dp_lookup own;
		uint64_t chain;
	} questions[QR_MEMBERS_MAX]; /* by peer position */
};

void dp_digest_receive(struct dp_core *core, const struct dp_peer *peer, qr_group number,
		       const struct wire_digest *digest);
/** With the buffers that the turn has left. It wakes nobody: a core with peers has turns. */
void dp_digest_pump(struct dp_core *core);
/** The group has another log soon, or none. */
void dp_digest_forget(struct dp_core *core, struct dp_group *group);
/** A node has left: before its links are forgotten. */
void dp_digest_forget_peer(struct dp_core *core, uint32_t peer);
/** Some replica has other committed entries than this one. */
bool dp_digest_differs(const struct dp_core *core, const struct dp_group *group);
/** This one has. */
bool dp_digest_differs_from(struct dp_core *core, const struct dp_group *group, qr_node node);

#endif
