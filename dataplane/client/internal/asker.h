/*
 * A blocking call that asks many addresses at once. It needs no description of the cluster and no
 * leader, so it also works on a broken cluster. One thread at a time.
 */
#ifndef DP_CLIENT_INTERNAL_ASKER_H
#define DP_CLIENT_INTERNAL_ASKER_H

#include "dataplane/client/internal/protocol.h"

struct dp_asker;
struct dp_identity;

struct dp_ask {
	struct qr_ip ip;
	uint16_t port;
	qr_node node;		     /* the node to ask; 0: any (not for STATUS) */
	enum wire_type type;	     /* DESCRIBE, STATUS, MEMBERS or PATH */
	qr_group group;		     /* MEMBERS */
	uint32_t first;		     /* the page */
	struct wire_members members; /* MEMBERS: all but its `request` */
	struct wire_path path;	     /* PATH: likewise */
	bool confirms_level;	     /* STATUS: also confirm the upgrade to this release */
	qr_ns until;		     /* the call does not wait for it after this time; 0: none */
	void *context;		     /* the caller's */

	/* The results. Each of the first three ends the ask. */
	bool done;
	bool refused; /* nothing listens there, or no route leads there */
	/*
	 * The node is of another cluster (QR_FOREIGN) or version (QR_VERSION), has another key
	 * (QR_STALE) or none (QR_NOT_FOUND), or wants credentials that this process cannot show
	 * (QR_DENIED). QR_TIMED_OUT: an outage has kept this process from getting a ticket.
	 */
	enum qr_error strange;
	const char *obstacle; /* why there is no ticket, until the asker's next call; or NULL */
	int send_errno;	      /* not 0: this machine cannot send there */
	qr_node from;	      /* the node that has answered or refused; 0: none */
	uint32_t tries;	      /* the questions for this page, without their retransmissions */

	/* The asker's own. */
	struct dp_asker *asker;
	bool is_pending;    /* the machine has its question */
	bool awaits_ticket; /* the node has refused the question, and another ticket may come */
	qr_ns due_ns;	    /* the last question is then overdue */
	qr_ns paged_ns;	    /* when the last page came; 0: none has */
};

/** Takes an answer. It sets `done`, or changes `first` for the next page, or is asked again. */
typedef void (*dp_take_fn)(struct dp_ask *ask, const struct dp_answer *answer);

struct dp_asker_config {
	const struct dp_identity *identity;
	const char *cluster;
	const struct wire_endpoint *nodes; /* those that may be on this machine */
	uint32_t node_count;
	qr_ns ticket_timeout_ns;
	bool outwaits_ticket; /* the wait for a ticket does not count against a call's timeout */
};

/** An asker lasts as long as the process. Returns NULL and sets errno on an error. */
struct dp_asker *dp_asker_create(const struct dp_asker_config *config);
/**
 * Ask until all asks have ended, or until the timeout. While pages keep coming, the call may take
 * ten times as long.
 * @param take  NULL: any answer makes its ask `done`.
 */
void dp_asker_run(struct dp_asker *asker, struct dp_ask *asks, size_t ask_count, qr_ns timeout_ns,
		  dp_take_fn take);

#endif
