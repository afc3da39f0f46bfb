/* The buffers in which a turn builds its outgoing datagrams. */
#include "dataplane/node/edge/send.h"

struct dp_tx *dp_send_begin(struct dp_core *core, struct qr_writer *writer)
{
	struct dp_tx *tx;

	if (core->edge.tx_used == core->edge.tx_max)
		return NULL;
	tx = &core->edge.tx[core->edge.tx_used];
	tx->peer = 0;
	*writer = qr_writer_over(tx->data, tx->capacity_bytes);
	wire_begin(writer);
	return tx;
}

struct dp_tx *dp_send_begin_peer(struct dp_core *core, const struct dp_peer *peer,
				 struct qr_writer *writer)
{
	uint32_t max_bytes = peer->config.datagram_max;
	struct dp_tx *tx = dp_send_begin(core, writer);

	if (tx == NULL)
		return NULL;
	tx->peer = peer->config.node;
	if (tx->capacity_bytes > max_bytes)
		writer->end = writer->start + max_bytes;
	return tx;
}

const struct dp_entrance *dp_core_entrance(const struct dp_core *core, uint8_t port)
{
	const struct dp_entrance *entrances = core->config.entrances;

	for (uint32_t i = 1; i < DP_ENTRANCES_MAX; i++) {
		if (entrances[i].datagram_max != 0 && entrances[i].port == port)
			return &entrances[i];
	}
	return &entrances[0];
}

struct dp_tx *dp_send_begin_client(struct dp_core *core, const struct dp_address *to,
				   struct qr_writer *writer)
{
	const struct dp_entrance *entrance = dp_core_entrance(core, to->port);
	uint32_t max_bytes = to->is_local ? entrance->local_max : entrance->datagram_max;
	struct dp_tx *tx = dp_send_begin(core, writer);

	if (tx == NULL)
		return NULL;
	tx->to = *to;
	if (tx->capacity_bytes > max_bytes)
		writer->end = writer->start + max_bytes;
	return tx;
}

void dp_send_raw(struct dp_core *core, struct dp_tx *tx, size_t size_bytes)
{
	QR_ASSERT(size_bytes >= WIRE_HEADER_BYTES);
	tx->size_bytes = (uint32_t)size_bytes;
	tx->peer_core = core->config.core;
	core->stats.tx_datagrams++;
	core->stats.tx_bytes += size_bytes;
	core->edge.tx_used++;
}

void dp_send_finish(struct dp_core *core, struct dp_tx *tx, struct qr_writer *writer)
{
	size_t size_bytes = dp_guard_finish(core, tx, writer);

	if (size_bytes != 0)
		dp_send_raw(core, tx, size_bytes);
}
