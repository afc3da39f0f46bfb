/* The state of a replication core. Each folder has a header with its functions. */
#ifndef DP_NODE_STATE_H
#define DP_NODE_STATE_H

#include "dataplane/node/clients/cache.h"
#include "dataplane/node/clients/recall.h"
#include "dataplane/node/clients/requests.h"
#include "dataplane/node/cluster/clock.h"
#include "dataplane/node/cluster/contact.h"
#include "dataplane/node/cluster/delays.h"
#include "dataplane/node/cluster/history.h"
#include "dataplane/node/cluster/layout.h"
#include "dataplane/node/cluster/level.h"
#include "dataplane/node/cluster/paths.h"
#include "dataplane/node/core.h"
#include "dataplane/node/edge/guard.h"
#include "dataplane/node/group/pace.h"
#include "dataplane/node/group/pack.h"
#include "dataplane/node/leader/cadence.h"
#include "dataplane/node/leader/cleaning.h"
#include "dataplane/node/notices.h"
#include "dataplane/node/repair/digest.h"
#include "dataplane/node/repair/transfers.h"
#include "dataplane/node/status/forecast.h"
#include "dataplane/node/status/recent.h"
#include "dataplane/partition/state.h"
#include "dataplane/transport/assembly.h"
#include "dataplane/transport/replay.h"
#include "dataplane/transport/stream.h"
#include "storage/engine/reader.h"

#include <sys/queue.h>

#define DP_TIMES 4096		 /* entries whose timestamps are kept; a power of two */
#define DP_HELD_MAX 64		 /* messages of a group that wait for the disk */
#define DP_MAIL_MIN 256u	 /* the smallest capacity of a peer's outbox */
#define DP_UPKEEP_NS 1000000000u /* the period of a group's housekeeping (tick.c) */
#define DP_BACKLOG_TURNS 16u
#define DP_BUSY_RETRY_US 200u
#define DP_LINGER_NS 10000000u /* a stopping leader still redirects clients for this long */
#define DP_READ_TURN_BYTES (128u << 10) /* of records for readers, in one turn */
#define DP_IDLE_READ_BLOCKS 256u	/* of cold reads in flight, on a node without appends */
#define DP_SHORT_READ_BLOCKS 16u	/* a core may always have these in flight */
#define DP_READER_KEEP_NS 10000000u	/* a base's client keeps its cold reader this long, */
#define DP_READER_IDLE_NS 2000000u	/* unless the client pauses for this long */

enum dp_phase {
	DP_PHASE_NEW,
	DP_PHASE_RECOVERING,
	DP_PHASE_RUNNING,
	DP_PHASE_SILENT,  /* a snapshot is replacing the group's log */
	DP_PHASE_DOUBTED, /* the log is empty, and may have been lost (founding.c) */
	DP_PHASE_LOST,	  /* the hard state is lost; waits for a leader (forget.c) */
	DP_PHASE_DAMAGED, /* recovery failed; requests receive the error */
	DP_PHASE_CLOSING, /* no longer hosted; waits for disk operations in flight */
	DP_PHASE_VACANT,  /* a place in `groups` that holds no group */
};

/** A ring buffer for the newest part of a log, which the core lends to a group: window.c. */
struct dp_window {
	uint8_t *memory;
	struct dp_group *group; /* NULL: free */
	qr_index last;		/* the log's last index when the group got the window */
	bool is_filled;		/* used since its memory was last returned to the system */
	bool is_new;		/* lent to a group from the queue, which has not used it yet */
	qr_ns lent_ns;
	qr_ns used_ns;
};

TAILQ_HEAD(dp_window_waiters, dp_group);

/** The groups that wait for a window, in the order in which they get one. */
struct dp_window_queue {
	struct dp_window_waiters leaders;
	struct dp_window_waiters others;
	struct dp_window *draining; /* the window that its holder must give up; NULL: none */
};

/** The queues in which streams wait for a full path, by their priority: replication/lanes.c. */
enum dp_lane { DP_LANE_SPARSE, DP_LANE_BULK, DP_LANE_BEHIND, DP_LANES };

TAILQ_HEAD(dp_lane_links, dp_peer_link);

/** A group's view of one peer. */
struct dp_peer_link {
	struct dp_stream stream;
	struct dp_group *waiter; /* the link's group while it waits in a lane; otherwise NULL */
	TAILQ_ENTRY(dp_peer_link) in_lane;
	enum dp_lane lane;
	uint32_t turn_bytes; /* that it has sent since it entered the lane */
	qr_block credit;     /* from the newest ACK, also before a stream starts */
	qr_ns room_ns;	     /* when the peer last reported free space; 0: it is full */
	qr_ns full_ns;	     /* when the peer last reported a full disk; 0: it has space */
	struct dp_cold_reader *reader; /* the cold reader for a lagging follower; NULL: none */
	bool is_filling;	       /* the follower needs entries that only the disk has */
	uint64_t grown_bytes;	       /* log growth during catch-up, exempt from the rate limit */
	qr_index moved_to;	       /* the follower's match or offered index at moved_ns */
	qr_ns moved_ns;
	bool lags_retention; /* the follower needed entries that retention wants to delete */
	qr_index lacks;	     /* the entry that the peer last asked to fetch, */
	uint64_t chain;	     /* the peer's chain digest before that entry, */
	qr_ns lacks_ns;	     /* and the time of the request */
	struct dp_compared compared;
};

/** A node's uninterrupted claim to lead a group. */
struct dp_claim {
	qr_node leader; /* 0: nobody */
	qr_term term;
	qr_ns since_ns;
	qr_ns heard_ns;
	qr_ns timeout_ns; /* the longest election timeout that the leader has had meanwhile */
};

/** What a group adds to the checksums of resting groups: rest.c. */
struct dp_rest_share {
	uint64_t number;
	qr_nodes led;
	qr_node followed; /* 0: none */
};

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
	qr_ns renewed_ns;
	qr_index spare_epoch; /* of a fence that this leader took for a grant not yet stored */
	bool has_waiter;
	struct dp_address waiter; /* the candidate that has lost most recently */
};

/** What a group needs while it leads. */
struct dp_leader {
	bool resigns; /* led when the core was told to stop; accepts no more entries */
	bool wants_noop;
	bool wants_leave;
	bool wants_close;
	bool wants_expiries;	  /* of sessions whose clients have left */
	bool has_urgent_expiries; /* a resolver waits for them */
	qr_ns draining_until_ns;  /* the log is being closed, and takes no new transactions */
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
	struct dp_expiry expiry;
	struct dp_offloaded_expiry {
		qr_offset next; /* to read */
		qr_offset end;	/* this field and the next two are as in struct dp_expiry */
		uint64_t old_ns;
		uint64_t young_ns;
	} offloaded_expiry;
	qr_ns cut_ns;		  /* when this leader last raised the cutoff */
	qr_ns trimmed_ns;	  /* when it last moved the start */
	qr_index archive_wanted;  /* the trim that waits for the archive; 0: none */
	qr_ns archive_kept_up_ns; /* when no trim waited, or a mark last arrived */
	qr_index deletion_index;  /* a deletion waits until the archive has this entry, */
	qr_ns deletion_until_ns;  /* but not beyond this time */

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

/** What retention keeps for readers that an undecided transaction has stalled: leader/retain.c. */
struct dp_stalls {
	qr_offset offset; /* where readers wait now */
	qr_ns since_ns;	  /* 0: readers do not wait */
	struct dp_hold hold;
	struct dp_hold next; /* covers the stalls that end while `hold` lasts */
};

/** What a group needs while it follows: the leader's stream, and the next ACK. */
struct dp_follower {
	qr_node stream_from;
	qr_term stream_term;
	bool ack_due;
	bool ack_now;
	bool asks;	  /* the ACK names the next entry as missing */
	bool has_dropped; /* fragments, for want of room, since it last named a hole */
	qr_ns ack_at_ns;
	uint64_t echo_ns;	/* the newest stamp, until an ACK has echoed it */
	uint64_t newest_ns;	/* the newest stamp of this stream */
	uint64_t late_ns;	/* a stamp that a newer one has overtaken, likewise */
	qr_index durable_index; /* when the ACK became due: the next write ends its wait */
	qr_block acked_credit;
	uint32_t largest_entry_blocks; /* the largest that any leader has sent */
};

/** What a group's disk has lost, and how far the repair has got. */
struct dp_loss {
	bool waits_for_repair; /* another group's entry is being repaired first */
	qr_index lost_index;   /* the entry that no member had */
	qr_ns lost_until_ns;   /* when to ask for that entry again */
	qr_ns lost_for_ns;     /* the pause before that, which doubles each time */
	bool lost_unheard;     /* a member did not say whether it has the entry */
	bool asked;	       /* recovery requested the entry, and has not reread it yet */
	bool unfit;	       /* the entry from a peer does not continue this log */
	struct dp_claim claim; /* while the hard state is lost */
};

struct dp_group {
	struct store_log *log;
	struct qr_replica *replica;
	const struct qr_replica_status *status; /* the replica's */
	struct dp_partition_state *partition;
	struct dp_sessions *sessions; /* the partition's */
	struct dp_assembly *assembly;

	/* The fields from here on are cleared when the place becomes vacant. */
	struct dp_group_config config;
	enum dp_phase phase;
	uint8_t *marks; /* marks.h */
	uint8_t *line_marks;
	qr_ns upkeep_ns;    /* the next housekeeping (tick.c) */
	qr_ns reminder_ns;  /* when retention or a snapshot needs an earlier look */
	qr_ns snapshot_ns;  /* when the latest snapshot was begun */
	qr_ns started_ns;   /* when consensus started */
	qr_ns committed_ns; /* when the commit index last moved */
	uint64_t elections;
	uint32_t parked_count;	 /* of reads */
	bool has_held_read;	 /* one of core->reads may wait for its next commit */
	uint32_t lease_count;	 /* in dp_core.coordinator */
	qr_ns followed_until_ns; /* clients may wait for new records here until then */
	struct dp_group_delays delays;
	struct dp_leader leader;
	struct dp_follower follower;

	/* the disk, and what consensus has been told about it */
	uint32_t inflight; /* disk operations */
	struct qr_position durable_told;
	uint64_t state_told;
	bool failed_told;
	bool starved;  /* the group found no window or no reader since its last tick */
	uint64_t owed; /* changes whenever the disk makes progress; 0: the disk owes nothing */
	qr_ns owed_since_ns;
	uint64_t queued; /* like `owed`, but with the writes of entries */
	qr_ns queued_since_ns;

	/* window.c */
	struct dp_window *window;		  /* NULL: the group has none */
	struct dp_window_waiters *window_waiters; /* the queue that it waits in; NULL: none */
	TAILQ_ENTRY(dp_group) window_link;
	qr_ns window_refused_ns;

	/* rest.c */
	bool rests;	  /* the group gets no ticks */
	bool may_rest;	  /* the leader's heartbeats say so */
	qr_nodes resting; /* followers that have said that they rest */
	qr_nodes awake;	  /* and those that have denied it since the last offer */
	struct dp_rest_share rest_share;
	qr_ns rested_ns; /* when the rest began */

	/* pace.c */
	bool has_permit;
	qr_term permit_term; /* the term in which its turn came */

	/* shrink.c */
	qr_index shrunk_index;	/* the last entry when the rings were last shrunk */
	qr_block emptied_block; /* the tail when the small window was last emptied */

	/* recovery and repair */
	struct store_extent segments; /* the files that recovery begins with */
	bool doubted;		      /* as in struct dp_partition */
	bool is_restored;	      /* recovery has dealt with the snapshots */
	bool awaits_repair;	      /* recovery waits for an entry that the disk has lost */
	qr_index commit_hint;	      /* recovered entries up to this index are committed */
	enum qr_error damage;	      /* why recovery gave up */
	struct dp_loss loss;
	struct dp_stalls stalls;
	struct dp_scrub_group scrubbed;
	struct dp_pack_job packing;

	struct dp_cached_log cached;
	struct dp_cleaning cleaning;
	qr_index archived;			 /* the archive's mark, */
	uint64_t archived_timeline;		 /* which counts only in this timeline, */
	qr_ns archived_until_ns;		 /* and until this time */
	struct dp_peer_link links[DP_PEERS_MAX]; /* by the core's peer position */
	struct qr_message held[DP_HELD_MAX];	 /* messages that wait for the disk */
	uint32_t held_count;
	qr_ns closed_ns[DP_TIMES]; /* by index: when the entry was closed or received; 0: unknown */
};

/** A message that is ready to leave. */
struct dp_mail {
	qr_group group;
	struct qr_message message;
};

struct dp_peer {
	struct dp_peer_config config; /* node 0: this position is unused */
	struct dp_replay replay;
	struct dp_replay sealed; /* for sealed datagrams; unsealed ones cannot advance it */
	uint32_t incarnation;
	bool misses_us;	      /* its last WATCH said that it receives nothing from this core */
	qr_ns received_ns;    /* the peer's last datagram, */
	qr_ns heard_ns;	      /* and its last one while the link worked both ways: contact.c */
	qr_ns met_ns;	      /* when this incarnation was first heard */
	qr_ns ended_ns;	      /* when the previous one was last heard */
	bool watches;	      /* the peer has sent a WATCH since it started */
	bool is_silent;	      /* not heard for nearly an election timeout */
	bool is_gone;	      /* reported as ended, and not heard since: gone.c */
	bool is_outdated;     /* its release is too old to take part: cluster/level.c */
	qr_ns told_ns;	      /* when this core last sent the peer a WATCH */
	uint32_t differences; /* the weight of consecutive WATCHes whose checksums differed */
	qr_ns differed_ns;    /* when the last of them was counted */
	uint64_t difference;  /* by how much the checksums differed then */
	qr_ns doubted_ns; /* the peer may have forgotten the rests that began before this time */
	struct dp_peer_delays delays;
	struct dp_path path;
	struct dp_lane_links lanes[DP_LANES];
	uint32_t grants; /* of datagrams to waiting links */
	uint32_t mail_count;
	struct dp_mail *mail; /* the outbox; it has room for dp_core.mail_max messages */
};

/** A cold reader, which reads entries from the segments, and the group that used it last. */
struct dp_cold_reader {
	struct store_reader *reader;
	struct dp_group *group; /* NULL: never used */
	bool busy;		/* a stream, a read or a load holds it */
	bool has_entry;
	bool is_stale; /* `location` is a truncated entry that is still on the disk */
	struct store_location location;
	struct qr_span bytes;
	struct dp_load load;
	uint64_t used_turn;
	qr_ns used_ns;	/* when the reader was last acquired */
	qr_ns keeps_ns; /* reserved for a streaming client until this time */
};

/** A group's number, and its position in dp_core.groups. */
struct dp_hosted_place {
	qr_group group;
	uint32_t position;
};

#define DP_CLOSED_MAX 4096u

/** The groups that this core hosts: hosted.c. */
struct dp_hosted {
	uint64_t version; /* of the roster that was applied last; 0: none */
	uint32_t closing;
	uint32_t first_vacant; /* no earlier position is vacant */
	uint64_t applying;     /* the version of the roster that is being applied, */
	uint32_t next;	       /* and its next partition */
	uint32_t count;
	struct dp_hosted_place *places; /* ascending by group; as many as the core has */
	/* A ring of the latest deleted groups whose close entry was committed here. */
	qr_group closed[DP_CLOSED_MAX];
	uint64_t closed_count;
};

/** A pending refusal for a client that this node cannot serve; one at a time: reply.c. */
struct dp_refusal {
	bool due;
	struct dp_address to;
	uint32_t incarnation; /* of the refused request */
	uint64_t counter;
	qr_ns next_ns; /* the earliest time for the next refusal; a few a second */
};

struct dp_core {
	struct dp_core_config config;
	struct dp_stats stats;
	struct dp_recent recent;
	qr_ns now_ns;
	qr_ns polled_ns; /* the time of the previous turn */
	qr_ns started_ns;
	uint64_t turn;
	uint32_t random;
	uint64_t wall_ns; /* wall clock at wall_at_ns */
	qr_ns wall_at_ns;
	uint64_t disk_total_bytes; /* 0: not known */
	uint64_t disk_free_bytes;
	uint64_t headroom_bytes; /* of the free space, for compaction */
	struct dp_forecast forecast;
	struct dp_clock clock;
	struct dp_history history;
	struct dp_levels levels;
	struct dp_layout_exchange layout;
	struct dp_contact contact;
	struct dp_delays delays;
	struct dp_cadence cadence;
	qr_ns rest_at_ns;			      /* the next WATCH */
	struct wire_watch rest_sums[QR_NODE_MAX + 1]; /* checksums of resting groups, by node */
	uint32_t sweep_left; /* groups that the sweep has yet to examine: rest.c */
	uint32_t sweep_position;
	uint32_t sweep_woken; /* the position that it woke last, */
	qr_ns sweep_until_ns; /* and how long it waits for that group to rest again */
	struct dp_pace pace;
	const struct dp_published *published;
	bool stopping;
	qr_ns stop_at_ns;      /* stopping waits for handovers until this time */
	qr_ns linger_until_ns; /* after a handover, the core redirects clients until this time */

	uint32_t incarnation;
	uint32_t heard;	  /* this node's highest incarnation that a peer knew at first contact */
	uint64_t counter; /* of outgoing datagrams */

	uint32_t group_count; /* places that were ever used, including vacant ones */
	struct dp_group *groups;
	uint8_t *marks; /* marks.h; indexed like `groups`, as are the next two */
	qr_ns *deadlines_ns;
	uint8_t *tables;	  /* each group's log, replica, partition state and assembly */
	uint8_t *overflow;	  /* the rows of each group's large tables that few groups need */
	uint8_t *line_marks;	  /* for each DP_MARKS_LINE groups: the marks that they may have, */
	qr_ns *line_deadlines_ns; /* and a lower bound of their deadlines */
	uint32_t timer_line;	  /* the line whose timers ran last */
	uint64_t dropped_segments;
	struct dp_hosted hosted;
	struct dp_notices notices;
	qr_ns deadline_ns; /* the earliest of the groups' */
	qr_ns quiet_at_ns; /* when idle groups are next polled for disk work */
	uint32_t quiet_first;
	uint32_t recovering;	  /* groups not yet running or damaged */
	enum dp_doubt doubt;	  /* as published in the previous turn (founding.c) */
	uint32_t awaiting_repair; /* recovering groups that wait for an entry from a peer */
	struct qr_effects effects;

	uint32_t peer_count;
	struct dp_peer peers[DP_PEERS_MAX];
	uint32_t mail_max;
	qr_nodes suspects; /* leaders to probe in this turn: gone.c */

	qr_ns fill_at_ns; /* when the catch-up rate limit next allows a send */

	uint32_t inflight;	/* disk operations of all groups, */
	qr_ns answered_ns;	/* and when the disk last completed one */
	qr_ns crowded_until_ns; /* the disk has lately completed one of many operations in flight */
	uint64_t backlog; /* DP_BACKLOG_TURNS times the blocks that wait for the disk, on average */

	uint32_t window_count;
	struct dp_window *windows;
	struct dp_window_queue window_queue;

	uint32_t reader_count;
	struct dp_cold_reader *readers;
	bool has_used_readers;	/* false: no reader is busy or keeps an entry */
	uint32_t reader_cursor; /* the first to read from the disk: round robin */
	uint32_t load_count;	/* readers that are filling the cache */
	struct dp_disk_use disk_use;
	struct dp_cache *cache;

	struct dp_fetch fetches[DP_PEERS_MAX]; /* by peer position */
	bool fetching;			       /* at least one fetch is pending */
	struct dp_piece piece;
	struct dp_repair repair;
	struct dp_install install;
	struct dp_scrub scrub;
	struct dp_pack pack;
	qr_ns expiry_ns; /* the latest turn that a group has booked to search for expired records */
	struct dp_digests digests;

	struct store_snapshot_buffer snapshot_buffer; /* the groups use it one at a time */
	struct dp_group *snapshot_user;		      /* NULL: nobody does */

	uint32_t reply_head;
	uint32_t reply_count;
	uint32_t role_changes; /* of all replicas: tells a poller when to read all pages again */
	struct dp_reply replies[DP_REPLIES_MAX];
	struct dp_refusal refusal;
	struct dp_guard guard;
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
	qr_ns undecided_at_ns;	/* the next look at the parts of transactions */
	uint32_t overdue_group; /* the index of the group whose overdue parts were listed last */
	struct dp_coordinator coordinator;
	struct dp_open opens[DP_OPENS_MAX];
	uint32_t open_end; /* no open from here on is used */
	uint64_t tail_context;
	struct dp_tail tails[DP_TAILS_MAX];
	uint32_t tail_end; /* no tail from here on is used */
	struct dp_paths paths;
	struct dp_parts parts;
	struct dp_parts large_parts;		 /* the chunks that must be spilled */
	struct dp_spilled spilled[DP_READS_MAX]; /* the latest ones that reads have begun */
	uint32_t spilled_cursor;
	struct dp_receipts receipts;

	/* the buffers of this turn */
	struct dp_tx *tx;
	unsigned tx_max;
	unsigned tx_used;
	bool is_saturated; /* the last turn used all its buffers */
};

#endif
