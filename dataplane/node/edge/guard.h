/*
 * The edge of a replication core: what leaves is sealed, what comes is opened, and what a client
 * asks is held against its ticket. The rest of the core sees messages, and of a channel only its
 * number in the client's address.
 *
 *   admit.c      whether a datagram is let in
 *   guard.c      keys and policy, the links to peers, what is sent
 *   callers.c    clients with tickets
 *   greetings.c  WELCOME and REFUSAL on their way out
 *   denials.c    who was turned away: counters and the audit
 */
#ifndef DP_NODE_EDGE_GUARD_H
#define DP_NODE_EDGE_GUARD_H

#include "consensus/seal/handshake.h"
#include "dataplane/node/core.h"
#include "dataplane/transport/replay.h"

#define DP_CALLER_WAYS 8u /* channels of a set */
#define DP_DENIALS_MAX 16
#define DP_GREETINGS_MAX 64

/** One direction of the link with a peer, and what its secret follows from. */
struct dp_link_flow {
	struct seal_header of; /* key 0: none yet */
	struct seal_flow flow;
};

/** What is looked at to find a channel, or a place for one. */
struct dp_caller_place {
	uint64_t number; /* 0: free */
	uint32_t mark;	 /* of its handshake */
	bool is_used;	 /* the client has shown that it got the WELCOME */
	uint64_t heard;	 /* when, by the count in dp_guard */
};

/** The node's end of a channel. */
struct dp_caller {
	struct dp_address address;
	uint64_t subject;	   /* seal_subject_hash */
	uint64_t judged;	   /* the version of the security that `refusal` follows from */
	enum seal_refusal refusal; /* why it has ended */
	uint64_t counter;	   /* of what is sent */
	struct dp_replay replay;
	struct seal_guest guest;
	struct seal_flow in;
	struct seal_flow out;
};

/** A WELCOME or a REFUSAL that waits for a buffer. */
struct dp_greeting {
	struct dp_address to;
	uint32_t size_bytes;
	uint8_t bytes[SEAL_WELCOME_BYTES];
};

struct dp_guard {
	struct dp_security security;
	uint64_t flow;				      /* of this start's links */
	uint8_t *messages;			      /* of the datagram that was opened last */
	struct dp_link_flow from_peers[DP_PEERS_MAX]; /* by position */
	struct dp_link_flow to_peers[DP_PEERS_MAX];

	uint32_t channel_count;
	uint64_t channels_made;
	uint64_t heard; /* HELLOs and datagrams of channels */
	struct dp_caller_place *places;
	struct dp_caller *channels;

	uint32_t greeting_count;
	struct dp_greeting greetings[DP_GREETINGS_MAX];
	uint32_t denial_count;
	struct dp_denial denials[DP_DENIALS_MAX];
};

struct dp_peer;

/* ---- admit.c ---- */

/**
 * @param from          gets the number of the client's channel, if it has one.
 * @param ret_peer      NULL: it is a client's.
 * @param ret_messages  valid until the next datagram.
 * @return false: it was dropped and counted, or it was a handshake.
 */
QR_MUST_USE bool dp_admit(struct dp_core *core, struct qr_span datagram, struct dp_address *from,
			  struct dp_peer **ret_peer, struct qr_reader *ret_messages);

/* ---- guard.c ---- */

/** `core` is NULL while the arena measures. */
void dp_guard_create(struct dp_core *core, struct qr_arena *arena,
		     const struct dp_core_config *config);
/** Take what is published: before a datagram is judged, and before one is sent. */
void dp_guard_follow(struct dp_core *core);
/** Bits that nobody can predict, others for each purpose and number. */
struct seal_secret dp_guard_draw(const struct dp_core *core, const char *purpose, uint64_t number);
/** A peer's datagram that the replay window would take. False: dropped and counted. */
QR_MUST_USE bool dp_guard_open_link(struct dp_core *core, const struct dp_peer *peer,
				    const struct seal_header *header, struct qr_span datagram,
				    const struct dp_address *from);
/**
 * Finish a datagram: sealed, or in the open where that is allowed.
 * @return its size; 0: it must not leave, since its client has no right to it any more.
 */
size_t dp_guard_finish(struct dp_core *core, const struct dp_tx *tx, struct qr_writer *writer);
/** Whether anything may be sent to this client now. */
bool dp_guard_reaches(struct dp_core *core, const struct dp_address *to);

/* ---- callers.c ---- */

void dp_callers_hello(struct dp_core *core, const struct seal_header *header,
		      struct qr_span datagram, const struct dp_address *from);
/** @param from  gets the channel's number. @return false: dropped and counted. */
QR_MUST_USE bool dp_callers_open(struct dp_core *core, const struct seal_header *header,
				 struct qr_span datagram, struct dp_address *from);
/** The channel in an address; NULL: there is none, or it has ended. */
struct dp_caller *dp_callers_find(struct dp_core *core, const struct dp_address *address);
/** A number for the subject of the datagram that is being received; 0 in the open. */
uint64_t dp_callers_subject(const struct dp_core *core, const struct dp_address *from);
/** Whether a client may ask this. If not, that has been counted. @param log  NULL: of the node. */
QR_MUST_USE bool dp_callers_permit(struct dp_core *core, const struct dp_address *from,
				   const struct wire_message *message, const char *log);

/* ---- denials.c ---- */

/** Count it, and keep it for the audit. @param ticket  NULL: nobody knows who it was. */
void dp_denials_note(struct dp_core *core, enum dp_denial_kind kind, const struct dp_address *from,
		     const struct seal_ticket *ticket, qr_group group);

/* ---- greetings.c ---- */

/** Tell a client why its datagram was not taken. */
void dp_greetings_refuse(struct dp_core *core, const struct seal_header *question,
			 const struct dp_address *from, enum seal_refusal refusal);
void dp_greetings_welcome(struct dp_core *core, const struct dp_caller *channel);
void dp_greetings_flush(struct dp_core *core);

#endif
