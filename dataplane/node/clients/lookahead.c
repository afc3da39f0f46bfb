/*
 * Tells a reader whether a transaction's records were aborted. The partition's index of aborts
 * usually knows. Where the index may lack a range, the read scans ahead in the log for the mark,
 * but only as far as the index says. Committed entries never change, so the results stay true, and
 * other reads use them until their room is needed. An undecided record counts as not aborted.
 *
 * A scan has no bound before a snapshot of format 3, which has no index. A core runs one long scan
 * at a time, so that such scans cannot take all its cold readers.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/repairs.h"

#define ENTRIES_PER_TURN 64
#define AHEAD_BLOCKS 256u /* A scan reads at least this far, so that a cold reader seeks rarely. */
#define LONG_BLOCKS 1024u

/** The finished scan that has the verdict at read->next, or NULL. */
static struct dp_lookahead *find_result(struct dp_lookaheads *all, const struct dp_read *read)
{
	for (struct dp_lookahead *ahead = all->slots; ahead < all->slots + all->used; ahead++) {
		if (ahead->group == read->group && !ahead->is_running &&
		    read->next >= ahead->from && read->next < ahead->until)
			return ahead;
	}
	return NULL;
}

/** The key of a committed chunk of a transaction. */
static struct dp_transaction_key key_of(const struct store_chunk *chunk, struct qr_span body)
{
	struct qr_reader reader = qr_reader_over(body.data, body.size_bytes);
	struct wire_part header;
	enum qr_error error = wire_next_part(&reader, &header);

	QR_ASSERT(error == QR_OK); /* the table of transactions has accepted the chunk */
	return (struct dp_transaction_key){header.id.transactor, header.id.number, chunk->subject};
}

/** True if the table holds the part with this record. A committed abort would have removed it. */
static bool is_in_table(const struct dp_transactions *table, const struct dp_transaction_key *key,
			qr_offset offset)
{
	for (uint32_t p = 0; p < table->count; p++) {
		const struct dp_transaction *part = table->parts[p];

		if (part->filled != 0 && part->first <= offset &&
		    dp_transaction_is_same(&part->key, key))
			return true;
	}
	return false;
}

enum qr_error dp_lookahead_verdict(struct dp_lookaheads *all, const struct dp_read *read,
				   const struct store_chunk *chunk, struct qr_span body)
{
	const struct dp_transactions *table = &read->group->partition->transactions;
	struct dp_transaction_key key;
	struct dp_lookahead *ahead;

	if (read->gets_aborted || read->next >= table->aborted_end)
		return QR_OK;
	key = key_of(chunk, body);
	if (read->piece_offset != 0)
		return QR_OK; /* Finish a record that was begun, even after an abort. */
	if (dp_aborts_find(&table->aborts, &key, read->next) != NULL)
		return QR_ABORTED;
	if (dp_aborts_scan_blocks(&table->aborts, read->next) == 0)
		return QR_OK;
	if (read->next >= table->visible_end && is_in_table(table, &key, read->next))
		return QR_OK; /* A scan might find no mark. */
	ahead = find_result(all, read);
	if (ahead == NULL)
		return QR_AGAIN;
	ahead->used_tick = ++all->tick;
	for (uint32_t r = 0; r < ahead->count; r++) {
		if (dp_aborted_range_has(&ahead->ranges[r], &key, read->next))
			return QR_ABORTED;
	}
	return QR_OK;
}

bool dp_lookahead_is_pending(const struct dp_lookaheads *all, const struct dp_read *read)
{
	if (all->longest == NULL || read->gets_aborted || read->ahead != NULL)
		return false;
	for (const struct dp_lookahead *ahead = all->slots; ahead < all->slots + all->used;
	     ahead++) {
		if (ahead->is_running && ahead->read_blocks > LONG_BLOCKS &&
		    ahead->group == read->group && ahead->from == read->next)
			return true;
	}
	return false;
}

void dp_lookahead_begin(struct dp_lookaheads *all, struct dp_read *read, qr_index index)
{
	struct dp_lookahead *ahead = NULL;

	for (uint32_t s = 0; s < all->used; s++) {
		struct dp_lookahead *slot = &all->slots[s];

		if (!slot->is_running && (ahead == NULL || slot->used_tick < ahead->used_tick))
			ahead = slot;
	}
	if (all->used < DP_READS_MAX)
		ahead = &all->slots[all->used++];
	QR_ASSERT(ahead != NULL); /* there is one for each read */
	memset(ahead, 0, offsetof(struct dp_lookahead, ranges));
	ahead->group = read->group;
	ahead->is_running = true;
	ahead->from = ahead->until = read->next;
	ahead->limit = UINT64_MAX;
	ahead->index = index;
	read->ahead = ahead;
}

void dp_lookahead_end(struct dp_lookaheads *all, struct dp_read *read)
{
	if (read->ahead == NULL)
		return;
	if (all->longest == read->ahead)
		all->longest = NULL;
	read->ahead->is_running = false;
	read->ahead->used_tick = ++all->tick;
	read->ahead = NULL;
}

void dp_lookahead_forget(struct dp_lookaheads *all, const struct dp_group *group)
{
	for (uint32_t s = 0; s < all->used; s++) {
		if (all->slots[s].group == group)
			all->slots[s].group = NULL;
	}
}

static void take_chunk(struct dp_lookahead *ahead, const struct store_chunk *chunk,
		       struct qr_span body, qr_offset offset)
{
	const struct dp_transaction_key key = key_of(chunk, body);
	uint32_t count = store_chunk_offsets(chunk);
	uint32_t r = 0;

	while (r < ahead->count &&
	       (ahead->ranges[r].end != 0 || !dp_transaction_is_same(&ahead->ranges[r].key, &key)))
		r++;
	if (r < ahead->count && chunk->effect == STORE_EFFECT_ABORT) {
		ahead->ranges[r].end = offset;
	} else if (r < ahead->count && chunk->effect == STORE_EFFECT_COMMIT) {
		ahead->ranges[r] = ahead->ranges[--ahead->count];
	} else if (r == ahead->count && count != 0 && offset + count > ahead->from &&
		   offset < ahead->limit) {
		if (r == DP_ABORTED_RANGES_MAX) {
			ahead->limit = offset;
		} else {
			ahead->ranges[ahead->count++] =
				(struct dp_aborted_range){.key = key, .first = offset};
		}
	}
}

/** The scan has reached `block`. The index decides each range whose mark is now too far away. */
static void advance(struct dp_lookahead *ahead, qr_block block)
{
	const struct dp_transactions *table = &ahead->group->partition->transactions;

	for (uint32_t r = ahead->count; r-- > 0;) {
		struct dp_aborted_range *range = &ahead->ranges[r];
		const struct dp_aborted_range *listed;

		range->span_blocks += block - ahead->block;
		if (range->end != 0 || range->first >= table->visible_end ||
		    range->span_blocks < dp_aborts_scan_blocks(&table->aborts, range->first))
			continue;
		listed = dp_aborts_find(&table->aborts, &range->key, range->first);
		*range = listed != NULL ? *listed : ahead->ranges[--ahead->count];
	}
	ahead->block = block;
}

static void take_entry(struct dp_lookahead *ahead, const struct store_location *at,
		       struct qr_span bytes)
{
	const struct qr_span payload = dp_payload_of(bytes);
	struct qr_reader reader = qr_reader_over(payload.data, payload.size_bytes);
	qr_offset offset = at->first_offset;
	struct store_chunk chunk;
	struct qr_span body;

	advance(ahead, at->block);
	while (at->kind == QR_ENTRY_DATA && store_chunk_next(&reader, &chunk, &body) == QR_OK) {
		if (chunk.effect != STORE_EFFECT_PLAIN)
			take_chunk(ahead, &chunk, body, offset);
		offset += store_chunk_offsets(&chunk);
	}
	ahead->until = offset < ahead->limit ? offset : ahead->limit;
	for (uint32_t r = 0; r < ahead->count; r++) {
		if (ahead->ranges[r].end == 0 && ahead->ranges[r].first < ahead->until)
			ahead->until = ahead->ranges[r].first;
	}
	ahead->read_blocks += qr_blocks_for(bytes.size_bytes);
	ahead->index++;
}

/** Get the entry at `index` from the archive, the window, or the read's cold reader. */
static enum qr_error find_entry(struct dp_core *core, struct dp_read *read, qr_index index,
				struct store_location *ret_at, struct qr_span *ret_bytes)
{
	enum qr_error error = QR_OK;

	if (index <= store_log_origin(read->group->log).index)
		return dp_recall_for(core, read, index, ret_at, ret_bytes);
	if (store_window_entry(read->group->log, index, ret_at, ret_bytes) == QR_OK)
		return QR_OK;
	if (dp_damage_is_repairing(core, read->group))
		return QR_BUSY;
	if (read->reader == NULL)
		read->reader = dp_reader_open(core, read->group, index);
	if (read->reader == NULL)
		return QR_AGAIN;
	while (error == QR_OK &&
	       !(read->reader->has_entry && read->reader->location.index == index))
		error = dp_reader_next(core, read->reader);
	*ret_at = read->reader->location;
	*ret_bytes = read->reader->bytes;
	return error;
}

/** Recovery can retire a part before the entry with its mark is applied. */
static enum qr_error status_without_mark(const struct dp_partition_state *partition)
{
	return partition->transactions.retired > partition->applied ? QR_BUSY : QR_CORRUPT;
}

enum qr_error dp_lookahead_continue(struct dp_core *core, struct dp_read *read)
{
	const struct dp_partition_state *partition = read->group->partition;
	const struct dp_aborts *aborts = &partition->transactions.aborts;
	/* The next scan repeats the last `evicted_blocks` of this one. */
	uint64_t wanted_blocks = AHEAD_BLOCKS + 2 * aborts->evicted_blocks;
	struct dp_lookaheads *all = &core->clients.lookaheads;
	struct dp_lookahead *ahead = read->ahead;

	if (ahead->read_blocks > LONG_BLOCKS && all->longest != ahead) {
		if (find_result(all, read) != NULL)
			return QR_OK;
		if (all->longest != NULL)
			return ahead->until > ahead->from ? QR_OK : QR_BUSY;
		all->longest = ahead;
	}
	for (uint32_t n = 0; n < ENTRIES_PER_TURN; n++) {
		bool has_result = ahead->until > ahead->from;
		struct store_location at;
		struct qr_span bytes;
		enum qr_error error;

		if (ahead->index > partition->applied)
			return has_result ? QR_OK : status_without_mark(partition);
		if (has_result &&
		    (ahead->read_blocks >= wanted_blocks || ahead->until == ahead->limit))
			return QR_OK;
		error = find_entry(core, read, ahead->index, &at, &bytes);
		if (error != QR_OK)
			return error;
		take_entry(ahead, &at, bytes);
	}
	return QR_AGAIN;
}
