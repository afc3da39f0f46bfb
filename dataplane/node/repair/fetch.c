/*
 * Serves entries to peers whose disks have lost them, and snapshots to peers that need deleted
 * entries. Only committed entries are served, which are the same on all replicas. They come from
 * the log window, or from a cold reader, which verifies them. Answers use the transmit buffers that
 * a turn has left. A request that cannot be served is refused at once, so the peer asks elsewhere.
 *
 * Damage found here starts no repair, because the entry's position is only the peer's claim. This
 * node's own reads find real damage.
 *
 * Each peer has one request at a time: a newer request replaces the older one.
 */
#include "dataplane/node/edge/send.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/repairs.h"

#define LACKS_VALID_NS ((qr_ns)10000000000) /* a peer that lacks an entry asks again sooner */

static void end_fetch(struct dp_fetch *fetch)
{
	dp_reader_release(&fetch->reader);
	*fetch = (struct dp_fetch){0};
}

/** True if the peer lacks the entry too, or has read the same entry with the same history. */
static bool has_no_rival_entry(const struct dp_core *core, const struct dp_group *group,
			       const struct dp_peer_link *link, qr_index index)
{
	if (link->lacks < index || core->now_ns - link->lacks_ns >= LACKS_VALID_NS)
		return false; /* the peer has not got that far, or no longer waits */
	return link->lacks == index ||
	       store_log_has_chain(group->log, link->lacks - 1, link->chain);
}

/**
 * Recovery has read an entry, but does not know whether it is the one that was committed at that
 * index (dp_group_note_committed). If no other replica has a different entry there, it is.
 */
static void infer_commit(const struct dp_core *core, struct dp_group *group, qr_index index)
{
	qr_nodes others = group->config.replicas & ~qr_nodes_of(core->config.node);

	if (!group->awaits_repair || index <= group->commit_hint ||
	    index > store_log_durable(group->log).index ||
	    index > store_log_slot(group->log)->settled.index)
		return;
	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (has_no_rival_entry(core, group, &group->links[p], index))
			others &= ~qr_nodes_of(core->peers[p].config.node);
	}
	if (others == 0)
		group->commit_hint = index;
}

void dp_fetch_request(struct dp_core *core, struct dp_group *group, const struct dp_peer *peer,
		      const struct wire_fetch *request)
{
	uint32_t position = dp_core_peer_position(core, peer);
	struct dp_fetch *fetch = &core->repairs.fetches[position];

	if (request->block != WIRE_FETCH_SNAPSHOT) {
		/* The peer's recovery has passed the entry that this node lacks: ask again now. */
		if (group->awaits_repair &&
		    group->links[position].lacks <= group->loss.lost_index &&
		    request->index > group->loss.lost_index)
			group->loss.lost_until_ns = core->now_ns;
		group->links[position].lacks = request->index;
		group->links[position].chain = request->chain;
		group->links[position].lacks_ns = core->now_ns;
		infer_commit(core, group, request->index);
	}
	/* A repeated request keeps its reader, whose disk read may still be pending. */
	if (fetch->group != group || fetch->index != request->index)
		dp_reader_release(&fetch->reader);
	*fetch = (struct dp_fetch){
		.group = group,
		.index = request->index,
		.block = request->block,
		.offset = request->offset,
		.left_bytes =
			request->size_bytes < DP_FETCH_BYTES ? request->size_bytes : DP_FETCH_BYTES,
		.reader = fetch->reader,
		.is_elsewhere = fetch->group == group && fetch->index == request->index &&
				fetch->is_elsewhere,
	};
}

/** Start at the block that the peer named, so that damage before that block does not matter. */
static void start_reader(struct dp_core *core, struct dp_fetch *fetch)
{
	const struct store_missing wanted = {
		.before = {.index = fetch->index - 1, .block = fetch->block}};
	struct dp_cold_reader *reader = fetch->reader;
	uint64_t tag = dp_reader_tag(core, reader);

	if (fetch->is_elsewhere) {
		store_reader_start_index(reader->reader, fetch->group->log, fetch->index, tag);
	} else {
		store_reader_start_at(reader->reader, fetch->group->log, &wanted, tag);
	}
}

/** Advance a reader to the entry. Errors: as find_entry. */
static enum qr_error read_entry(struct dp_core *core, struct dp_fetch *fetch)
{
	enum qr_error error = QR_OK;

	if (fetch->reader == NULL)
		fetch->reader = dp_reader_acquire_at(core, fetch->group, fetch->index);
	if (fetch->reader == NULL) {
		fetch->reader = dp_reader_acquire(core, fetch->group);
		if (fetch->reader == NULL)
			return QR_AGAIN;
		start_reader(core, fetch);
	}
	while (error == QR_OK &&
	       (!fetch->reader->has_entry || fetch->reader->location.index < fetch->index))
		error = dp_reader_peek(fetch->reader);
	return error;
}

/** Errors: QR_AGAIN  a read is pending, or no reader is free; others: refuse the request. */
static enum qr_error find_entry(struct dp_core *core, struct dp_fetch *fetch,
				struct store_location *ret_at, struct qr_span *ret_bytes)
{
	struct dp_group *group = fetch->group;
	enum qr_error error;

	if (fetch->index > dp_group_readable(group) ||
	    fetch->index <= store_log_origin(group->log).index)
		return QR_OUT_OF_RANGE;
	/* During recovery, the window is the buffer for reading the log. */
	if (group->phase == DP_PHASE_RUNNING &&
	    store_window_entry(group->log, fetch->index, ret_at, ret_bytes) == QR_OK)
		return QR_OK;
	error = read_entry(core, fetch);
	if (error == QR_CORRUPT && !fetch->is_elsewhere && group->phase == DP_PHASE_RUNNING) {
		fetch->is_elsewhere = true;
		dp_reader_release(&fetch->reader);
		error = read_entry(core, fetch); /* now, since nothing else would wake the core */
	}
	if (error != QR_OK)
		return error;
	QR_ASSERT(fetch->reader->location.index == fetch->index);
	*ret_at = fetch->reader->location;
	*ret_bytes = fetch->reader->bytes;
	return QR_OK;
}

/* ---- snapshots ---- */

void dp_fetch_create(struct dp_core *core, struct qr_arena *arena)
{
	uint8_t *data = qr_arena_take(arena, DP_FETCH_BYTES, QR_BLOCK_BYTES);

	if (core != NULL)
		core->repairs.piece.buffer = (struct store_snapshot_buffer){data, DP_FETCH_BYTES};
}

void dp_fetch_forget(struct dp_core *core, struct dp_group *group)
{
	dp_digest_forget(core, group);
	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (core->repairs.fetches[p].group == group)
			end_fetch(&core->repairs.fetches[p]);
	}
	if (core->repairs.piece.group == group)
		core->repairs.piece.index = 0;
}

/** True while a disk read into the buffer is in flight, for any group. */
static bool is_being_read(const struct dp_piece *piece)
{
	if (!piece->reading)
		return false;
	/* A closing group handles no completions. It becomes vacant once nothing is in flight. */
	return piece->group->phase == DP_PHASE_CLOSING ||
	       (piece->group->phase != DP_PHASE_VACANT && store_give_is_busy(piece->group->log));
}

/** Start to read the piece at the block of `fetch->offset`, or collect the previous read. */
static enum qr_error read_piece(struct dp_core *core, const struct dp_fetch *fetch)
{
	struct dp_piece *piece = &core->repairs.piece;
	uint32_t at_bytes = fetch->offset / QR_BLOCK_BYTES * QR_BLOCK_BYTES;
	enum qr_error error;

	if (is_being_read(piece))
		return QR_AGAIN;
	if (piece->reading) {
		piece->reading = false;
		if (piece->index == 0)
			return QR_OK; /* the piece's group was closed, or its log replaced */
		error = store_give_end(piece->group->log, &piece->size_bytes, &piece->file_bytes);
		if (error != QR_OK)
			piece->index = 0;
		return error == QR_OK || piece->group != fetch->group ? QR_OK : error;
	}
	if (store_give_is_busy(fetch->group->log))
		return QR_AGAIN;
	error = store_give_begin(fetch->group->log, fetch->index, at_bytes, piece->buffer);
	if (error != QR_OK)
		return error;
	piece->group = fetch->group;
	piece->index = fetch->index;
	piece->at_bytes = at_bytes;
	piece->reading = true;
	return QR_AGAIN;
}

static bool piece_holds(const struct dp_piece *piece, const struct dp_fetch *fetch)
{
	return !piece->reading && piece->group == fetch->group && piece->index == fetch->index &&
	       fetch->offset >= piece->at_bytes &&
	       fetch->offset - piece->at_bytes < piece->size_bytes;
}

/** Errors: QR_AGAIN  a read is pending; others: refuse the request. */
static enum qr_error find_snapshot_part(struct dp_core *core, const struct dp_fetch *fetch,
					struct wire_fetched *fetched)
{
	const struct dp_piece *piece = &core->repairs.piece;
	uint32_t skip_bytes;

	fetched->block = WIRE_FETCH_SNAPSHOT; /* a refusal, too, must say what it refuses */
	if (fetch->group->phase != DP_PHASE_RUNNING)
		return QR_BUSY;
	while (!piece_holds(piece, fetch)) {
		enum qr_error error = read_piece(core, fetch);

		if (error != QR_OK)
			return error;
	}
	skip_bytes = fetch->offset - piece->at_bytes;
	fetched->entry_bytes = piece->file_bytes;
	fetched->offset = fetch->offset;
	fetched->bulk =
		(struct qr_span){piece->buffer.data + skip_bytes, piece->size_bytes - skip_bytes};
	return QR_OK;
}

/* ---- answers ---- */

static enum qr_error find_entry_part(struct dp_core *core, struct dp_fetch *fetch,
				     struct wire_fetched *fetched)
{
	struct store_location at;
	struct qr_span bytes;
	enum qr_error error = find_entry(core, fetch, &at, &bytes);

	if (error == QR_OK && fetch->offset >= at.bytes)
		error = QR_OUT_OF_RANGE;
	if (error == QR_OUT_OF_RANGE && fetch->index <= fetch->group->status->floor)
		fetched->block = fetch->group->status->floor;
	if (error != QR_OK)
		return error;
	fetched->block = at.block;
	fetched->entry_bytes = at.bytes;
	fetched->offset = fetch->offset;
	fetched->bulk = (struct qr_span){bytes.data + fetch->offset, at.bytes - fetch->offset};
	return QR_OK;
}

/** Send one datagram. Errors: QR_BUSY  no transmit buffer is left. */
static enum qr_error send_answer(struct dp_core *core, const struct dp_peer *peer,
				 const struct dp_fetch *fetch, struct wire_fetched *fetched)
{
	struct qr_writer writer;
	struct dp_tx *tx = dp_send_begin_peer(core, peer, &writer);
	size_t room;

	if (tx == NULL)
		return QR_BUSY;
	room = qr_writer_left(&writer) - WIRE_MESSAGE_HEADER_BYTES - WIRE_FETCHED_BYTES;
	fetched->bulk.size_bytes =
		qr_earlier(fetched->bulk.size_bytes, qr_earlier(room, fetch->left_bytes));
	wire_put_fetched(&writer, fetch->group->config.group, fetched);
	qr_write_bytes(&writer, fetched->bulk.data, fetched->bulk.size_bytes);
	dp_send_finish(core, tx, &writer);
	return QR_OK;
}

/** Errors: QR_AGAIN  waiting to read; QR_BUSY  no transmit buffer; QR_NOT_FOUND  finished. */
static enum qr_error serve(struct dp_core *core, const struct dp_peer *peer, struct dp_fetch *fetch)
{
	struct wire_fetched fetched = {.index = fetch->index};
	enum qr_error error = fetch->block == WIRE_FETCH_SNAPSHOT
				      ? find_snapshot_part(core, fetch, &fetched)
				      : find_entry_part(core, fetch, &fetched);

	if (error == QR_AGAIN)
		return QR_AGAIN;
	fetched.status = error;
	if (send_answer(core, peer, fetch, &fetched) != QR_OK)
		return QR_BUSY;
	fetch->offset += (uint32_t)fetched.bulk.size_bytes;
	fetch->left_bytes -= (uint32_t)fetched.bulk.size_bytes;
	return error != QR_OK || fetch->left_bytes == 0 || fetch->offset == fetched.entry_bytes
		       ? QR_NOT_FOUND
		       : QR_OK;
}

void dp_fetch_forget_peer(struct dp_core *core, uint32_t peer)
{
	end_fetch(&core->repairs.fetches[peer]);
}

void dp_fetch_pump(struct dp_core *core)
{
	core->repairs.fetching = false;
	for (uint32_t p = 0; p < core->peer_count; p++) {
		struct dp_fetch *fetch = &core->repairs.fetches[p];
		enum qr_error error = QR_OK;

		if (fetch->group != NULL && dp_core_link_is_down(core, core->peers[p].config.node))
			end_fetch(fetch);
		while (fetch->group != NULL && error == QR_OK) {
			error = serve(core, &core->peers[p], fetch);
			if (error == QR_NOT_FOUND)
				end_fetch(fetch);
		}
		core->repairs.fetching = core->repairs.fetching || fetch->group != NULL;
	}
}
