/*
 * Spreads the layout between nodes, so that a node learns of new, moved and deleted logs even
 * while its own control daemon is down. Only core 0 takes part.
 *
 * A node offers its version to each peer until that peer reports one that is at least as high, so
 * nodes that agree exchange nothing. A node that is behind fetches the newest text piece by piece
 * into the inbox. The main thread applies the text, and publishes the new version. It may also ask
 * for a peer's text because of newer settings in it (revision.c).
 *
 * A crash loses memory only. Peers notice the new incarnation and offer again.
 */
#include "consensus/wire/layout.h"
#include "consensus/base/crc.h"
#include "dataplane/node/edge/send.h"

#define POLL_NS (20 * QR_MS)
#define HEAD_START_NS (100 * QR_MS) /* for the node's own daemon, which makes a fetch needless */
#define RESEND_NS (50 * QR_MS)
#define RESENDS_MAX 20
#define REFETCH_NS (2000 * QR_MS) /* after a text that the main thread could not apply */
#define OFFER_PAUSE_MAX_NS (1000 * QR_MS)

const struct dp_layout_fetched *dp_core_layout_fetched(const struct dp_core *core)
{
	return &core->cluster.layout.fetched;
}

/** NULL on the cores that take no part. */
static const struct dp_layout *own_layout(const struct dp_core *core)
{
	return core->config.core == 0 && core->published != NULL ? core->published->layout : NULL;
}

static struct dp_layout_peer *state_of(struct dp_core *core, const struct dp_peer *peer)
{
	struct dp_layout_peer *state = &core->cluster.layout.peers[peer->config.node];

	if (state->incarnation != peer->incarnation)
		*state = (struct dp_layout_peer){.incarnation = peer->incarnation};
	return state;
}

/* ---- sending ---- */

/** A message that finds no buffer is lost, as on the network. */
static void send_to(struct dp_core *core, const struct dp_peer *peer, enum wire_layout_kind kind,
		    uint32_t offset, bool with_text)
{
	const struct dp_layout *own = own_layout(core);
	struct wire_layout message = {
		.kind = kind,
		.version = own->version,
		.crc = own->crc,
		.total_bytes = (uint32_t)own->text.size_bytes,
		.offset = offset,
	};
	struct qr_writer writer;
	struct dp_tx *tx = dp_send_begin_peer(core, peer, &writer);

	if (tx == NULL || dp_core_link_is_down(core, peer->config.node))
		return;
	if (with_text && offset < message.total_bytes) {
		size_t room_bytes =
			qr_writer_left(&writer) - WIRE_MESSAGE_HEADER_BYTES - WIRE_LAYOUT_BYTES;
		size_t left_bytes = message.total_bytes - offset;

		message.bulk = (struct qr_span){own->text.data + offset,
						left_bytes < room_bytes ? left_bytes : room_bytes};
	}
	wire_put_layout(&writer, &message);
	dp_send_finish(core, tx, &writer);
}

static void serve(struct dp_core *core, const struct dp_peer *peer)
{
	const struct dp_layout *own = own_layout(core);
	struct dp_layout_peer *state = state_of(core, peer);

	if (state->awaits_answer) {
		/* An offset beyond the end belongs to an earlier text. */
		send_to(core, peer, WIRE_LAYOUT_ANSWER,
			state->offset <= own->text.size_bytes ? state->offset : 0,
			state->awaits_text);
		state->awaits_answer = false;
	}
	if (core->cluster.layout.offered != own->version)
		state->offer_at_ns = state->offer_pause_ns = 0;
	if (state->version >= own->version || core->now_ns < state->offer_at_ns)
		return;
	send_to(core, peer, WIRE_LAYOUT_OFFER, 0, false);
	state->offer_pause_ns =
		qr_earlier(2 * state->offer_pause_ns + RESEND_NS, OFFER_PAUSE_MAX_NS);
	state->offer_at_ns = core->now_ns + state->offer_pause_ns;
}

/* ---- fetching ---- */

/** Start to fetch the newest layout that a peer has reported, if it is newer than this node's. */
static void choose_source(struct dp_core *core, const struct dp_layout *own)
{
	struct dp_layout_exchange *exchange = &core->cluster.layout;
	uint64_t newest = own->version;

	if (own->released != exchange->fetched.count)
		return;
	if (exchange->wanted_count != own->wanted_count)
		exchange->wanted |= own->wanted;
	exchange->wanted_count = own->wanted_count;
	if (core->now_ns < exchange->fetched_ns + REFETCH_NS && exchange->fetched.version > newest)
		newest = exchange->fetched.version;
	for (uint32_t p = 0; p < core->peer_count; p++) {
		const struct dp_layout_peer *state = state_of(core, &core->peers[p]);

		if (state->version > newest) {
			newest = state->version;
			exchange->source = core->peers[p].config.node;
		}
	}
	exchange->is_wanted = exchange->source == 0 && exchange->wanted != 0;
	if (exchange->is_wanted)
		exchange->source = qr_nodes_take(&exchange->wanted);
	exchange->received_bytes = 0;
	exchange->unanswered = 0;
	exchange->fetch_at_ns = core->now_ns + HEAD_START_NS;
}

static void fetch(struct dp_core *core, const struct dp_layout *own)
{
	struct dp_layout_exchange *exchange = &core->cluster.layout;
	const struct dp_peer *peer = dp_core_find_peer(core, exchange->source);

	if (peer == NULL ||
	    (!exchange->is_wanted && state_of(core, peer)->version <= own->version)) {
		exchange->source = 0;
		choose_source(core, own);
	} else if (exchange->unanswered == RESENDS_MAX) {
		state_of(core, peer)->version = 0; /* until the peer offers it again */
		exchange->is_wanted = false;
	} else if (core->now_ns >= exchange->fetch_at_ns) {
		send_to(core, peer, WIRE_LAYOUT_FETCH, exchange->received_bytes, false);
		exchange->unanswered++;
		exchange->fetch_at_ns = core->now_ns + RESEND_NS;
	}
}

static void take_piece(struct dp_core *core, const struct dp_layout *own,
		       const struct wire_layout *piece)
{
	struct dp_layout_exchange *exchange = &core->cluster.layout;

	if (piece->total_bytes > own->inbox_bytes)
		return;
	if (piece->crc != exchange->crc) { /* the source has another text by now */
		exchange->crc = piece->crc;
		exchange->received_bytes = 0;
	}
	if (piece->offset != exchange->received_bytes ||
	    (piece->bulk.size_bytes == 0 && piece->total_bytes != 0))
		return;
	memcpy(own->inbox + piece->offset, piece->bulk.data, piece->bulk.size_bytes);
	exchange->received_bytes += (uint32_t)piece->bulk.size_bytes;
	exchange->unanswered = 0;
	exchange->fetch_at_ns = 0;
	if (exchange->received_bytes < piece->total_bytes)
		return;
	if (qr_crc32c(0, own->inbox, piece->total_bytes) == piece->crc) {
		exchange->fetched = (struct dp_layout_fetched){
			.count = exchange->fetched.count + 1,
			.source = exchange->source,
			.version = piece->version,
			.size_bytes = piece->total_bytes,
		};
		exchange->fetched_ns = core->now_ns;
	}
	exchange->source = 0;
}

/*
 * Any version comes from a control daemon that has listed all logs. A cluster may never have run a
 * daemon, so an empty node also trusts its list once half of the nodes have offered it none.
 */
bool dp_layout_is_incomplete(const struct dp_core *core)
{
	const struct dp_layout *own = core->published != NULL ? core->published->layout : NULL;
	uint32_t peer_count = qr_nodes_count(dp_core_peers(core));
	uint32_t heard_count = 0;

	if (own == NULL || own->version != 0 || !own->lacks_roster)
		return false;
	if (dp_history_awaits_settings(core))
		return true;
	if (!own->began_empty || core->published->proven)
		return false;
	for (uint32_t p = 0; p < core->peer_count; p++) {
		const struct dp_peer *peer = &core->peers[p];

		if (core->cluster.layout.peers[peer->config.node].version != 0)
			return true;
		heard_count += peer->heard_ns != 0;
	}
	return heard_count < peer_count && 2 * heard_count <= peer_count;
}

/* ---- the turn ---- */

void dp_layout_pump(struct dp_core *core)
{
	const struct dp_layout *own = own_layout(core);

	if (own == NULL || core->now_ns < core->cluster.layout.look_at_ns)
		return;
	core->cluster.layout.look_at_ns = core->now_ns + POLL_NS;
	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (core->peers[p].config.node != 0)
			serve(core, &core->peers[p]);
	}
	core->cluster.layout.offered = own->version;
	fetch(core, own);
}

bool dp_layout_receive(struct dp_core *core, const struct dp_peer *peer,
		       const struct qr_reader *messages)
{
	const struct dp_layout *own = own_layout(core);
	struct dp_layout_peer *state;
	struct wire_layout message;
	enum qr_error error = wire_get_layout(messages, &message);

	if (error == QR_MALFORMED)
		dp_core_drop(core, WIRE_DROP_MALFORMED);
	if (error != QR_OK || own == NULL)
		return error != QR_NOT_FOUND;
	state = state_of(core, peer);
	if (message.version > state->version)
		state->version = message.version;
	if (message.kind != WIRE_LAYOUT_ANSWER) {
		state->awaits_answer = true;
		state->awaits_text = message.kind == WIRE_LAYOUT_FETCH;
		state->offset = message.offset;
	} else if (peer->config.node == core->cluster.layout.source) {
		take_piece(core, own, &message);
	}
	core->cluster.layout.look_at_ns = 0;
	return true;
}
