/* One step of consensus: an event goes in, and effects come out. */
#ifndef QR_CONTRACT_STEP_H
#define QR_CONTRACT_STEP_H

#include "consensus/contract/message.h"

#define QR_READS_MAX 64	   /* linearizable reads waiting for their round */
#define QR_MESSAGES_MAX 64 /* messages that one step can emit */

enum qr_event_kind {
	QR_EVENT_TICK,	  /* time passed: at least every heartbeat interval / 2 */
	QR_EVENT_MESSAGE, /* `message` from a peer; bounds already checked by wire */
	QR_EVENT_PROPOSE, /* leader: the caller has built the entry at last+1 */
	/*
	 * All entries up to `position` are on stable media. The event is ignored unless its
	 * generation is the group's and its term is that of the entry there. So after a truncation
	 * the caller announces its durable prefix again, in the new generation.
	 */
	QR_EVENT_ENTRIES_DURABLE,
	QR_EVENT_STATE_DURABLE,	 /* `state_generation` is on stable media */
	QR_EVENT_COMMITTED,	 /* a member says that the entry at `position` is committed */
	QR_EVENT_READ,		 /* a linearizable read, named `context`, needs the commit index */
	QR_EVENT_TRANSFER,	 /* leader: hand over to `peer` (0: the best caught-up voter) */
	QR_EVENT_STORAGE_FAILED, /* the store is poisoned: step down, never ack again */
	QR_EVENT_PEER_GONE,	 /* the process of `peer` seems to have ended; may be false */
	/*
	 * Leader: step down, and start no election before `until_ns`, or until another leader
	 * truncates this log. That lets a replica with a shorter log win.
	 */
	QR_EVENT_ABSTAIN,
	/*
	 * An operator gives up the entries that only `nodes` may have, so a replica in doubt stops
	 * waiting for them. A sole voter that has lost entries or its hard state names itself.
	 */
	QR_EVENT_GIVE_UP,
};

struct qr_event {
	enum qr_event_kind kind;
	qr_ns now_ns;
	uint32_t random;       /* TICK, PEER_GONE: fresh uniform bits, which spread elections */
	bool store_hangs;      /* TICK: the disk has been stuck for an election timeout */
	bool store_is_crowded; /* TICK: writes are slow only because they queue behind others */
	union {
		const struct qr_message *message;
		struct {
			enum qr_entry_kind kind;
			const struct qr_configuration *configuration; /* CONFIGURATION only */
		} propose;
		struct qr_position position;
		uint64_t state_generation;
		uint64_t context;
		qr_node peer;
		qr_nodes nodes;
		qr_ns until_ns;
	};
};

struct qr_read_done {
	uint64_t context;
	qr_index index; /* serve the read once applied reaches this */
	bool failed;	/* leadership was lost: ask elsewhere */
};

/*
 * The effects of one step, which clears them first. The caller carries them out in this order:
 * truncate the suffix, write the state and the entries, then send the messages. The caller holds a
 * message until everything that it `requires` is durable.
 */
struct qr_effects {
	bool save_state; /* write `state`, then tell QR_EVENT_STATE_DURABLE */
	struct qr_hard_state state;

	bool truncated;	      /* entries above `truncate_to` no longer exist */
	qr_index truncate_to; /* never below the commit index */
	bool appended;	      /* entries write_first..write_last are accepted: write them as */
	qr_index write_first; /* `generation`, then tell QR_EVENT_ENTRIES_DURABLE */
	qr_index write_last;
	uint64_t generation;

	/*
	 * The source's log starts after entry `snapshot_index`, which this replica lacks. Get that
	 * snapshot from the source, replace the log with it, and start the replica again. The
	 * caller may ignore this effect, because the source repeats its offer.
	 */
	bool wants_snapshot;
	qr_index snapshot_index;
	qr_term snapshot_term;

	bool commit_moved;
	qr_index commit;
	bool role_changed; /* a new role, source or failed flag, or the end of a supply */

	/*
	 * A new leader needs a no-op entry in its term. The caller builds and proposes that entry
	 * (QR_EVENT_PROPOSE, QR_ENTRY_NOOP) before any other.
	 */
	bool wants_noop;

	/*
	 * The joint configuration is committed, and the leader must leave it. The caller builds an
	 * entry from qr_configuration_left and proposes it (QR_ENTRY_CONFIGURATION). Every step
	 * repeats this effect until then.
	 */
	bool wants_leave;

	uint32_t message_count;
	struct qr_message messages[QR_MESSAGES_MAX];
	uint32_t read_count;
	struct qr_read_done reads[QR_READS_MAX];
};

#endif
