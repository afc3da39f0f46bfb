/*
 * Bytes that a peer has and this node lacks, an entry or a snapshot's file, piece by piece: one
 * piece is on its way, and what is lost of it is asked for again. Its datagrams are taken in any
 * order: on a link that reorders them, taking only the next one would hardly get on. What the bytes
 * are worth is for the caller to say, once all of them are here.
 */
#include "dataplane/node/edge/send.h"

void dp_pull_begin(const struct dp_core *core, struct dp_pull *pull, qr_node peer)
{
	*pull = (struct dp_pull){.peer = peer, .at_ns = core->now_ns};
}

/** The newest entry that is known to be committed: who has it may not know. */
static void tell_committed(const struct dp_group *group, struct wire_fetch *fetch)
{
	const struct store_prefix *settled = &store_log_slot(group->log)->settled;
	bool runs = group->phase == DP_PHASE_RUNNING;
	qr_index index = runs ? group->status->commit : settled->index;
	qr_term term = runs ? dp_partition_term(group->partition, index) : settled->term;

	fetch->committed_index = term == 0 ? 0 : index;
	fetch->committed_term = term;
}

bool dp_pull_ask(struct dp_core *core, struct dp_pull *pull, const struct dp_group *group,
		 struct wire_fetch fetch)
{
	const struct dp_peer *peer = dp_core_find_peer(core, pull->peer);
	struct qr_writer writer;
	struct dp_tx *tx;

	fetch.offset = pull->received_bytes;
	fetch.size_bytes = DP_FETCH_BYTES;
	tell_committed(group, &fetch);
	if (peer != NULL && !dp_core_link_is_down(core, pull->peer)) {
		tx = dp_core_tx_begin_to(core, peer, &writer);
		if (tx == NULL)
			return false;
		wire_put_fetch(&writer, group->config.group, &fetch);
		dp_core_tx_finish(core, tx, &writer);
	}
	pull->asks++;
	pull->until_bytes = pull->received_bytes + DP_FETCH_BYTES;
	pull->at_ns = core->now_ns + DP_PATIENCE_TIMES * core->config.retransmit_min_ns;
	return true;
}

/** What came early joins what is here without a hole. */
static void join_early(struct dp_pull *pull)
{
	uint32_t at = 0;

	while (at < pull->early_count) {
		const struct dp_early *early = &pull->early[at];

		if (early->from > pull->received_bytes) {
			at++;
			continue;
		}
		if (early->to > pull->received_bytes)
			pull->received_bytes = early->to;
		pull->early[at] = pull->early[--pull->early_count];
		at = 0;
	}
}

/** Bytes behind a hole are here. @return false: it is one hole more than can be remembered. */
static bool note_early(struct dp_pull *pull, uint32_t from, uint32_t to)
{
	for (uint32_t i = 0; i < pull->early_count; i++) {
		struct dp_early *early = &pull->early[i];

		if (from > early->to || to < early->from)
			continue;
		early->from = from < early->from ? from : early->from;
		early->to = to > early->to ? to : early->to;
		return true;
	}
	if (pull->early_count == DP_EARLY_MAX)
		return false;
	pull->early[pull->early_count++] = (struct dp_early){from, to};
	return true;
}

static bool note(struct dp_pull *pull, uint32_t from, uint32_t to)
{
	if (from > pull->received_bytes)
		return note_early(pull, from, to);
	pull->received_bytes = to;
	join_early(pull);
	return true;
}

enum qr_error dp_pull_take(const struct dp_core *core, struct dp_pull *pull,
			   const struct wire_fetched *fetched, uint8_t *memory, size_t memory_bytes)
{
	uint32_t end = fetched->offset + (uint32_t)fetched->bulk.size_bytes;

	if (pull->size_bytes == 0) {
		pull->block = fetched->block;
		pull->size_bytes = fetched->entry_bytes;
	}
	if (fetched->entry_bytes != pull->size_bytes || fetched->block != pull->block ||
	    fetched->entry_bytes > memory_bytes)
		return QR_STALE;
	if (end <= pull->received_bytes || !note(pull, fetched->offset, end))
		return QR_AGAIN; /* doubled; or it is asked for again */
	memcpy(memory + fetched->offset, fetched->bulk.data, fetched->bulk.size_bytes);
	pull->asks = 0;
	if (pull->received_bytes == pull->size_bytes)
		return QR_OK;
	if (pull->received_bytes >= pull->until_bytes)
		pull->at_ns = core->now_ns; /* the next piece */
	return QR_AGAIN;
}
