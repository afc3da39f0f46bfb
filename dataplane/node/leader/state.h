/* What each leading group needs, and what the leaders of a core share. */
#ifndef DP_NODE_LEADER_STATE_H
#define DP_NODE_LEADER_STATE_H

#include "dataplane/node/core.h"
#include "dataplane/node/leader/cadence.h"

#include <sys/queue.h>

/** A leader's search for the first entry that has not expired: leader/expire.c. */
struct dp_expiry {
	qr_index low; /* that entry lies in [low, high]; 0: no search is under way */
	qr_index high;
	qr_offset end;	   /* the records before this offset have expired, */
	uint64_t old_ns;   /* because an entry with this append time has */
	uint64_t young_ns; /* the append time of entry `high`; 0: unknown */
	qr_ns next_ns;	   /* no search begins sooner */
	struct dp_cold_reader *reader;
};

/** What a leader knows of its clients' election, beyond the stored grant: clients/lease.c. */
struct dp_election {
	qr_ns renewed_ns;     /* or when the holder resigned */
	qr_index spare_fence; /* a fence that this leader took for a grant not yet stored */
};

/** What a group needs while it leads. */
struct dp_leader {
	bool resigns; /* led when the core was told to stop; accepts no more entries */
	bool wants_noop;
	bool wants_leave;
	bool wants_close;
	bool wants_expiries;	  /* of sessions whose clients have left */
	bool has_urgent_expiries; /* a resolver waits for them */
	qr_ns draining_until_ns;  /* a closing log takes no new transaction or campaign */
	qr_ns tenure_ns;	  /* time of the election, or of the last handover attempt */
	uint32_t open_records;	  /* in the open entry */
	qr_ns opened_ns;	  /* of that entry */
	qr_ns linger_until_ns;	  /* that entry has only marks, and waits for records until then */
	qr_ns quorum_ns;	  /* how long the latest commit took */
	qr_index awaited_index;	  /* the first uncommitted entry; 0: none */
	uint32_t stuck_retries;	  /* housekeeping runs that found the same awaited_index */
	qr_index trim_index;	  /* of this leader's latest trim entry */
	qr_offset needed_offset;  /* a checkpoint replaces the control log's earlier records */
	uint64_t last_time_ns;	  /* the append time of the last entry; 0: unknown */
	struct dp_cold_reader
		*time_reader; /* reads that time from the disk; NULL: no read is pending */
	struct dp_election election;
	qr_offset machine_applied; /* as in wire_check_in_reply */
	bool needs_instance;	   /* of its state machine: one has not left, or commands wait */
	qr_ns attended_ns;	   /* an instance last checked in */
	struct dp_expiry expiry;
	struct dp_offloaded_expiry {
		qr_offset next; /* to read */
		qr_offset end;	/* this field and the next two are as in struct dp_expiry */
		uint64_t old_ns;
		uint64_t young_ns;
	} offloaded_expiry;
	qr_ns start_leased_ns; /* the latest start lease, or the election, was at this time */
	qr_ns start_unleased_until_ns; /* a trim or a close waits, so no start lease is granted */
	qr_ns cut_ns;		       /* when this leader last raised the cutoff */
	qr_ns trimmed_ns;	       /* when it last moved the start */
	qr_index archive_wanted;       /* the trim that waits for the archive; 0: none */
	qr_ns archive_kept_up_ns;      /* when no trim waited, or a mark last arrived */
	qr_index deletion_index;       /* a deletion waits until the archive has this entry, */
	qr_ns deletion_until_ns;       /* but not beyond this time */

	/* leader/bulk.c */
	TAILQ_ENTRY(dp_group) queue_link;
	bool is_queued;	     /* the open entry waits until fewer groups write */
	qr_index bulk_index; /* the group counts as a writer until this entry is durable; 0: none */

	/* clients/spill.c */
	struct dp_part *spilling; /* is set only during dp_spill_append */
	qr_ns held_until_ns;	  /* only the running spill may open an entry */
	qr_ns next_spill_ns;
};

/** Retention keeps the records from `offset` on. An `until_ns` of 0 means that there is no hold. */
struct dp_hold {
	qr_offset offset;
	qr_ns until_ns;
};

#define DP_STALLS_CURSOR "@quorate.stalls"

/** What retention keeps for readers that an undecided transaction has stalled: leader/stalls.c. */
struct dp_stalls {
	qr_offset offset; /* where readers wait now */
	qr_ns since_ns;	  /* 0: readers do not wait */
	qr_ns earlier_ns; /* how long they had waited by since_ns, under earlier leaders */
	struct dp_hold hold;
	struct dp_hold next; /* covers the stalls that end while `hold` lasts */

	/* Only a leader uses the rest. */
	qr_term loaded_term; /* in which it has read the cursor */
	qr_ns stored_ns;     /* the length of the present stall in the cursor; 0: it is not there */
	bool is_changed;     /* the cursor is out of date */
	bool is_waived;	     /* disks are full, so no hold counts */
};

/** The leaders of a core that write large entries: leader/bulk.c. */
struct dp_bulk {
	TAILQ_HEAD(dp_bulk_queue, dp_group) queue;
	uint32_t writers;
	uint32_t reduction; /* of the limit on writers */
	qr_ns fastest_ns;   /* of all durable writes; 0: unknown */
};

struct dp_leaders {
	struct dp_bulk bulk;
	struct dp_cadence cadence;
	qr_ns expiry_ns; /* the latest turn that a group has booked to search for expired records */
	qr_ns undecided_at_ns;	/* the next look at the parts of transactions */
	uint32_t overdue_group; /* the index of the group whose overdue parts were listed last */
};

#endif
