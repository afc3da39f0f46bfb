/*
 * Questions to nodes over UDP: many at once, each repeated until it is answered or time is up.
 *
 * A question that takes several pages is asked again with the next `first` by whoever takes the
 * answer. Questions go sealed when the process has a pass (access.h). Any thread.
 *
 * An address that the kernel reports as closed counts as refused at once.
 */
#ifndef CTL_CLUSTER_QUERY_H
#define CTL_CLUSTER_QUERY_H

#include "consensus/wire/client.h"
#include "consensus/wire/level.h"
#include "consensus/wire/rows.h"

struct ctl_ask {
	/* by the caller */
	struct qr_ip ip;
	uint16_t port;
	qr_node node;		     /* 0: whoever is there */
	enum wire_type type;	     /* DESCRIBE, STATUS, TAIL, MEMBERS or PATH */
	qr_group group;		     /* WIRE_TAIL, WIRE_MEMBERS */
	uint32_t first;		     /* page; moved on by the taker */
	struct wire_members members; /* WIRE_MEMBERS: all but its `request` */
	struct wire_path path;	     /* WIRE_PATH: likewise */
	bool confirms_level;	     /* WIRE_STATUS: also confirm the upgrade to this release */
	qr_ns until;   /* give up at this time, unless the timeout is earlier; 0: at the timeout */
	void *context; /* the taker's */
	/* filled here, `done` by the taker */
	bool done;
	bool refused;
	/*
	 * Who is there is of another cluster (QR_FOREIGN) or version (QR_VERSION), has another key
	 * (QR_STALE) or none (QR_NOT_FOUND), or wants credentials that this process cannot show
	 * (QR_DENIED). QR_TIMED_OUT: an outage has kept this process from getting a ticket. The
	 * node is not asked again, and a person has been told.
	 */
	enum qr_error strange;
	bool awaits_ticket; /* the node has refused the question, and another ticket may come */
	qr_ns paged_ns;	    /* when the last page came; 0: none has */
	qr_ns sent;
	uint32_t tries;
};

/** An answer in the form of the question's type; everything borrows until the taker returns. */
struct ctl_answer {
	enum wire_type type;
	struct wire_delays delays; /* follows a STATUS_REPLY with rows, like the next field */
	struct wire_level level;
	union {
		struct wire_description description;
		struct wire_status_reply status;
		struct wire_tail_reply tail;
		struct wire_members_reply members;
		struct wire_path_reply path;
	};
};

/** Takes one answer: sets ask->done, or moves ask->first on to ask for the next page. */
typedef void (*ctl_query_taker)(struct ctl_ask *ask, const struct ctl_answer *answer);

/**
 * Ask, until every ask is done, refused or strange, or `timeout` has passed: that is not an error,
 * the asks tell. While pages keep coming, the call may take ten times as long.
 * Errors: QR_IO  no socket; the cause has been told.
 */
QR_MUST_USE enum qr_error ctl_query(const char *cluster, struct ctl_ask *asks, size_t ask_count,
				    qr_ns timeout, ctl_query_taker take);

#endif
