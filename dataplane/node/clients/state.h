/* The requests and replies of a core's clients. */
#ifndef DP_NODE_CLIENTS_STATE_H
#define DP_NODE_CLIENTS_STATE_H

#include "dataplane/node/clients/cache.h"
#include "dataplane/node/clients/mailboxes.h"
#include "dataplane/node/clients/recall.h"
#include "dataplane/node/clients/requests.h"

/** A pending refusal for a client that this node cannot serve; one at a time: reply.c. */
struct dp_refusal {
	bool due;
	struct dp_address to;
	uint32_t incarnation; /* of the refused request */
	uint64_t counter;
	qr_ns next_ns; /* the earliest time for the next refusal; a few a second */
};

struct dp_clients {
	struct dp_cache *cache;
	uint32_t load_count; /* readers that are filling the cache */
	uint32_t reply_head;
	uint32_t reply_count;
	struct dp_reply replies[DP_REPLIES_MAX];
	struct dp_refusal refusal;
	uint32_t read_count;
	uint32_t read_cursor; /* round robin */
	qr_ns slots_due_ns;   /* when one of `reads` can continue, unless a commit comes first */
	qr_ns slots_seen_ns;
	qr_ns read_at_ns; /* when the reads next need a turn; UINT64_MAX: none waits */
	struct dp_read reads[DP_READS_MAX];
	struct dp_parked parked;
	struct dp_unpacker *unpacker;
	struct dp_lookaheads lookaheads;
	struct dp_recalls recalls;
	struct dp_waits waits;
	struct dp_waiting_line line;
	struct dp_coordinator coordinator;
	struct dp_mailboxes mailboxes;
	struct dp_open opens[DP_OPENS_MAX];
	uint32_t open_end; /* no open from here on is used */
	uint64_t tail_context;
	struct dp_tail tails[DP_TAILS_MAX];
	uint32_t tail_end; /* no tail from here on is used */
	struct dp_parts parts;
	struct dp_parts large_parts;		 /* the chunks that must be spilled */
	struct dp_spilled spilled[DP_READS_MAX]; /* the latest ones that reads have begun */
	uint32_t spilled_cursor;
	struct dp_receipts receipts;
};

#endif
