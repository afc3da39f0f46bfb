/*
 * A client's channels: one to each core that it talks to. This is the edge at which its datagrams
 * are sealed and opened (consensus/seal). The state machine uses it once it is given one
 * (dp_client_set_channels), and so does whoever makes datagrams by hand.
 *
 * The first datagrams to a place are held while HELLO and WELCOME travel, so a channel costs one
 * round trip and no timer. A new pass, a refusal or long silence starts another handshake, and the
 * channel goes on sending and receiving meanwhile. Anybody could have made a refusal: it never ends
 * a channel, and is only handed on as a hint that another pass may help.
 *
 * Pure: the caller brings passes, entropy and the time. One thread at a time.
 */
#ifndef DP_CLIENT_PROTOCOL_CHANNELS_H
#define DP_CLIENT_PROTOCOL_CHANNELS_H

#include "consensus/base/arena.h"
#include "consensus/base/ip.h"
#include "consensus/seal/handshake.h"

#define DP_CHANNELS_PLACES_ALL 272u /* 16 cores of 16 nodes, and 16 seeds */

struct dp_channels;

/** Where a core is. It is only compared, so a caller without addresses may make some up. */
struct dp_place {
	struct qr_ip ip;
	uint16_t port;
};

struct dp_channels_config {
	uint64_t cluster;
	/* Read atomically. Only nodes with this tag accept the caller. NULL: all do. */
	const uint64_t *history_tag;
	uint32_t incarnation;	    /* of the caller's datagrams, which a refusal repeats */
	uint32_t places;	    /* at a time; the one that was used longest ago makes room */
	struct seal_secret entropy; /* from the kernel's generator, or the simulator's */
};

enum dp_hint {
	DP_HINT_NONE,
	DP_HINT_NO_PASS, /* a datagram waits, and there is no pass or it has expired */
	DP_HINT_OPEN,	 /* a node takes nothing that is not sealed */
	DP_HINT_KEYLESS, /* a node has no key */
	DP_HINT_KEY,	 /* a node lacks the key of the pass */
	DP_HINT_EXPIRED,
	DP_HINT_REVOKED,
	DP_HINT_CHANNEL, /* a node has forgotten a channel: nothing is wrong with the pass */
};

/** Without a pass, and the open is allowed. NULL when the arena only measures. */
struct dp_channels *dp_channels_create(struct qr_arena *arena,
				       const struct dp_channels_config *config);
/**
 * @param pass  copied; its life begins now. NULL: forget it and all channels, and wipe their keys.
 *              The caller has run seal_start.
 */
void dp_channels_set_pass(struct dp_channels *channels, const struct seal_pass *pass, qr_ns now_ns);
/**
 * Whether datagrams may travel unsealed: all of them while there is no pass, else those of a place
 * that never had a channel and says that it lacks the key. Whoever is on the path can say that.
 */
void dp_channels_allow_open(struct dp_channels *channels, bool is_allowed);
/** The last hint that concerns the present pass, or the lack of one; each is given once. */
enum dp_hint dp_channels_take_hint(struct dp_channels *channels);
bool dp_channels_has_hint(const struct dp_channels *channels);
/** When a node last proved that it has the key; 0: never. */
qr_ns dp_channels_heard_ns(const struct dp_channels *channels);
/**
 * True if the refusals of the pass speak for the cluster: all places that were used lately refuse
 * it, or at least two nodes and half of those places do. Otherwise the silent nodes may accept it.
 */
bool dp_channels_are_refused(const struct dp_channels *channels, qr_ns now_ns);

/* ---- out ---- */

/**
 * Finish a datagram in place, as wire_finish does.
 * @return its size; 0: nothing is to be sent now, and dp_channels_next has it later or never.
 */
size_t dp_channels_finish(struct dp_channels *channels, const struct dp_place *to,
			  struct qr_writer *writer, const struct wire_header *by_name,
			  qr_ns now_ns);
/**
 * A datagram that is due: a HELLO, or one that was held.
 * @param ret_datagram  has room for the largest that was given to dp_channels_finish, and for
 *                      SEAL_HELLO_MAX bytes.
 * @return its size; 0: there is none.
 */
size_t dp_channels_next(struct dp_channels *channels, qr_ns now_ns, uint8_t *ret_datagram,
			struct dp_place *ret_to);
/** When dp_channels_next may have one; UINT64_MAX: never. */
qr_ns dp_channels_deadline(const struct dp_channels *channels);
/** The caller has given up what it sent: drop what is held, and repeat no HELLO. */
void dp_channels_rest(struct dp_channels *channels);

/* ---- in ---- */

struct dp_arrival {
	struct wire_header header;
	struct qr_reader messages; /* QR_OK; they last until the next datagram is opened */
	enum dp_hint hint;	   /* QR_DENIED */
	bool is_shut;		   /* it refuses a HELLO, and nothing else leads to `place` */
	struct dp_place place;
};

/**
 * Take a datagram that came, sealed or not, as wire_open does.
 * Errors: QR_AGAIN   it served a handshake.
 *         QR_DENIED  it is a refusal of something that this client sent.
 *         QR_FOREIGN, QR_VERSION  of another cluster or version; `is_shut` tells more.
 *         any other  forged, damaged, replayed or unasked for.
 */
QR_MUST_USE enum qr_error dp_channels_open(struct dp_channels *channels, struct qr_span datagram,
					   qr_ns now_ns, struct dp_arrival *ret_arrival);

#endif
