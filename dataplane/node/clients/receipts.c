/*
 * Flow control for clients. A receipt tells a client which of its numbered datagrams have arrived,
 * and how many bytes it may have in flight (its credit).
 *
 * The table is a cache. A client that loses its row sees some datagrams as lost and repeats them. A
 * client gets at most one receipt in a turn, and only if it asked or its serials have a gap.
 *
 * The clients that got receipts recently share half of the pool of held chunks (parts.c) as their
 * credit, so the pool normally has room for everything that they send.
 */
#include "consensus/base/crc.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/edge/quota.h"
#include "dataplane/node/edge/send.h"

#define WAYS 4 /* the associativity of the cache */
#define PERIOD_NS 250000000u
#define SHARES_MAX_IF_HALF_EMPTY 4

static struct dp_sender *find_or_add_sender(struct dp_receipts *receipts,
					    const struct dp_address *from)
{
	uint32_t hash = qr_crc32c(from->udp, &from->ip, sizeof(from->ip));
	struct dp_sender *oldest = NULL;

	for (uint32_t way = 0; way < WAYS; way++) {
		struct dp_sender *sender = &receipts->senders[(hash + way) % DP_SENDERS_MAX];

		if (dp_address_is_same(&sender->address, from))
			return sender;
		if (oldest == NULL || sender->heard_ns < oldest->heard_ns)
			oldest = sender;
	}
	*oldest = (struct dp_sender){.is_due = oldest->is_due};
	return oldest;
}

/** Count the sender among the active ones of this period. */
static void count_active(struct dp_receipts *receipts, struct dp_sender *sender, qr_ns now_ns)
{
	uint64_t period = now_ns / PERIOD_NS + 1;

	if (period != receipts->period) {
		receipts->active_before = period == receipts->period + 1 ? receipts->active : 0;
		receipts->active = 0;
		receipts->period = period;
	}
	receipts->active += sender->period != period;
	sender->period = period;
}

void dp_receipts_note(struct dp_core *core, uint16_t serial, bool wants_receipt,
		      struct dp_address from)
{
	struct dp_receipts *receipts = &core->clients.receipts;
	struct dp_sender *sender = find_or_add_sender(receipts, &from);
	bool is_in_order = wire_serial_distance(serial, sender->receipt.highest) == 1;

	wire_receipt_add(&sender->receipt, serial);
	sender->address = from;
	sender->heard_ns = core->now_ns;
	if (sender->is_due || (is_in_order && !wants_receipt))
		return;
	sender->is_due = true;
	receipts->due[receipts->due_count++] = (uint16_t)(sender - receipts->senders);
}

/** Among many active clients most send little, so credits stay large while the pool has room. */
static uint32_t credit_of(const struct dp_core *core)
{
	const struct dp_receipts *receipts = &core->clients.receipts;
	uint32_t shares = receipts->active > receipts->active_before ? receipts->active
								     : receipts->active_before;
	uint64_t bytes;

	QR_ASSERT(shares != 0);
	if (shares > SHARES_MAX_IF_HALF_EMPTY && dp_parts_is_half_empty(&core->clients.parts))
		shares = SHARES_MAX_IF_HALF_EMPTY;
	bytes = core->clients.parts.pool_bytes / 2 / shares;
	return bytes < UINT32_MAX ? (uint32_t)bytes + 1 : UINT32_MAX;
}

void dp_receipts_flush(struct dp_core *core)
{
	struct dp_receipts *receipts = &core->clients.receipts;

	for (; receipts->due_count != 0; receipts->due_count--) {
		struct dp_sender *sender =
			&receipts->senders[receipts->due[receipts->due_count - 1]];
		struct qr_writer writer;
		struct dp_tx *tx = dp_send_begin_client(core, &sender->address, &writer);

		if (tx == NULL)
			return;
		count_active(receipts, sender, core->now_ns);
		sender->receipt.credit_bytes =
			dp_quota_portion(core, &sender->address, QR_APPENDS, credit_of(core));
		sender->receipt.core = core->config.core;
		sender->is_due = false;
		wire_put_receipt(&writer, &sender->receipt);
		dp_send_finish(core, tx, &writer);
	}
}
