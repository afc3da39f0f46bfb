/*
 * Events that an operator must find in the node's output. A core cannot print, so it queues them
 * for the main thread (dataplane/lcore/notices.c).
 *
 * Threads: the core adds notices, and one other thread takes them.
 */
#ifndef DP_NODE_NOTICES_H
#define DP_NODE_NOTICES_H

#include "consensus/wire/client.h"

#define DP_NOTICES_MAX 64u

struct dp_core;
struct dp_group;

enum dp_notice_kind {
	DP_NOTICE_TAIL_SUSPECT, /* recovery has cut off the records from `offset` on */
	DP_NOTICE_TAIL_DAMAGED, /* likewise */
	DP_NOTICE_WAITS,	/* a sole voter may have lost the records from `offset` on */
	DP_NOTICE_GIVEN_UP,	/* an operator has given up the records from `offset` on */
	DP_NOTICE_OVERRULED,	/* a leader lacks the records from `offset` on */
	DP_NOTICE_NOT_CLOSED, /* the log was deleted while it was led here, and ended at `offset` */
};

struct dp_notice {
	enum dp_notice_kind kind;
	char log[WIRE_NAME_MAX + 1];
	uint32_t partition;
	qr_offset offset;
	uint32_t omitted; /* further notices that have found the queue full */
};

struct dp_notices {
	uint32_t added;
	uint32_t taken;
	uint32_t omitted;
	struct dp_notice ring[DP_NOTICES_MAX];
};

/** Queue a notice whose offset is the present end of the group's log. */
void dp_notices_add(struct dp_core *core, const struct dp_group *group, enum dp_notice_kind kind);
/** Either thread. */
bool dp_notices_are_pending(const struct dp_core *core);
/** Returns false if there is none. */
bool dp_notices_take(struct dp_core *core, struct dp_notice *ret_notice);

#endif
