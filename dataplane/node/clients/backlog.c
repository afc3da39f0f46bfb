/*
 * Finds the entries of clients' reads that have left the log window. Nothing here is durable.
 *
 * Reads take such entries from the cache (cache.c), and hold no cold reader. A load fills the
 * cache: it borrows a cold reader for one range of a log, and all reads that need that range wait
 * for the same load. A load ends with a whole entry and the next one starts exactly there, so no
 * block is read twice, however many logs take turns.
 *
 * A frame is read whole, so it brings entries that no read wants yet. As the cache fills with
 * unserved entries, loads keep fewer of those and read less ahead. Otherwise each log's entries
 * would evict those that the next log is about to need.
 *
 * Only applied entries are cached. read.c checks the log's start and cutoff before every slice,
 * and group/reader.c drops a log's entries and loads whenever the log is rewritten.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/repairs.h"

#define AHEAD_BLOCKS_MAX 256u /* of log that is loaded ahead of a read's position */
#define AHEAD_REQUESTS 4u     /* that are loaded in advance for a sequential client, */
#define AHEAD_SHARE 64u	      /* but at most this fraction of the cache's spare half */
#define LEAST_SHARE 256u      /* a load may take this fraction of the cache, however full that is */
#define SEEK_BLOCKS 16u	      /* are read at a time on the way to a load's first record */

static qr_offset end_of(const struct store_location *at)
{
	return at->first_offset + at->record_count;
}

static bool is_in_memory(const struct dp_core *core, const struct dp_group *group, qr_offset offset)
{
	const struct dp_cached_entry *entry =
		dp_cache_find(core->clients.cache, &group->cached, offset);
	struct store_location at;
	struct qr_span bytes;

	return (entry != NULL && entry->data != NULL) ||
	       store_window_find(group->log, offset, &at, &bytes) == QR_OK;
}

/* ---- loads ---- */

/** Pass an error on to the reads that wait for the load. After a repair, they just try again. */
static void end_load(struct dp_core *core, struct dp_cold_reader *reader, enum qr_error error)
{
	for (uint32_t r = 0; r < DP_READS_MAX && error != QR_OK && error != QR_BUSY; r++) {
		struct dp_read *read = &core->clients.reads[r];

		if (read->group == reader->group && read->backlog.end == reader->load.next)
			read->backlog.error = error;
	}
	core->clients.slots_due_ns = 0;
	dp_reader_end_load(core, reader);
}

/** A load may cache half of the free space beyond its request. Requests keep an eighth. */
static uint64_t surplus_limit(const struct dp_cache *cache)
{
	uint32_t usable_bytes = cache->size_bytes / 8 * 7;

	return qr_later((usable_bytes - qr_earlier(cache->unserved_bytes, usable_bytes)) / 2,
			cache->size_bytes / LEAST_SHARE / 2);
}

static void pump_load(struct dp_core *core, struct dp_cold_reader *reader)
{
	const struct store_location *at = &reader->location;
	struct dp_group *group = reader->group;
	struct dp_load *load = &reader->load;
	enum qr_error error = QR_OK;
	uint64_t surplus_bytes = 0;

	while (store_reader_index(reader->reader) <= group->partition->applied &&
	       (error = dp_reader_next(core, reader)) == QR_OK) {
		bool is_first = !load->has_begun;

		if (end_of(at) > load->next) {
			dp_cache_add(core->clients.cache, &group->cached, at, reader->bytes.data);
			load->next = end_of(at);
			load->has_begun = true;
			core->clients.slots_due_ns = 0;
			surplus_bytes += load->left_blocks == 0 ? at->bytes : 0;
			if (is_in_memory(core, group, load->next) ||
			    surplus_bytes > surplus_limit(core->clients.cache))
				break;
		}
		if (load->has_begun)
			load->left_blocks -= (uint32_t)qr_earlier(at->blocks, load->left_blocks);
		store_reader_expect(reader->reader,
				    (load->has_begun ? load->left_blocks : SEEK_BLOCKS) *
					    QR_BLOCK_BYTES);
		/* Reads get the first entry before later ones can evict it, so they progress. */
		if (is_first && load->has_begun) {
			core->clients.read_at_ns = core->now_ns;
			return;
		}
	}
	if (error != QR_AGAIN || load->left_blocks == 0)
		end_load(core, reader, error == QR_AGAIN ? QR_OK : error);
}

void dp_backlog_pump(struct dp_core *core)
{
	for (uint32_t r = 0; r < core->shared.reader_count && core->clients.load_count != 0; r++) {
		if (core->shared.readers[r].load.is_running)
			pump_load(core, &core->shared.readers[r]);
	}
}

/** Start the reader from the log's index, or from a cached position if that is nearer. */
static void seek(const struct dp_core *core, struct dp_cold_reader *reader, qr_offset offset)
{
	const struct dp_group *group = reader->group;
	const struct dp_cached_entry *near =
		dp_cache_find(core->clients.cache, &group->cached, offset - 1);
	uint64_t tag = dp_reader_tag(core, reader);
	struct store_missing from = {0};

	if (near != NULL && end_of(&near->at) == offset) {
		from.before = (struct store_prefix){near->at.index, near->at.term,
						    near->at.block + near->at.blocks, offset,
						    near->digest};
		from.linked = true;
	} else if (near != NULL) {
		from.before =
			(struct store_prefix){.index = near->at.index - 1, .block = near->at.block};
		from.placed = true;
	}
	store_reader_start_offset(reader->reader, group->log, offset, tag);
	if (store_reader_index(reader->reader) <= from.before.index) {
		store_reader_stop(reader->reader);
		store_reader_start_at(reader->reader, group->log, &from, tag);
	}
}

/** Have `blocks` of the log loaded from `offset` on. If no reader is free, the caller retries. */
static void request_load(struct dp_core *core, struct dp_group *group, qr_offset offset,
			 uint32_t blocks)
{
	/* One reader remains for each peer that may have to catch up. */
	bool has_room = core->clients.load_count == 0 ||
			core->clients.load_count + core->peer_count < core->shared.reader_count;
	struct dp_cold_reader *reader;

	for (reader = core->shared.readers;
	     reader < core->shared.readers + core->shared.reader_count; reader++) {
		if (!reader->load.is_running || reader->group != group ||
		    reader->load.next != offset)
			continue;
		/* While readers are scarce, loads must end, so that other logs get a turn. */
		if (has_room && reader->load.left_blocks < blocks)
			reader->load.left_blocks = blocks;
		return;
	}
	if (!has_room || dp_damage_is_repairing(core, group))
		return;
	reader = dp_reader_acquire(core, group);
	if (reader == NULL)
		return;
	reader->load = (struct dp_load){.is_running = true, .next = offset, .left_blocks = blocks};
	core->clients.load_count++;
	core->clients.read_at_ns = core->now_ns;
	seek(core, reader, offset);
	store_reader_expect(reader->reader, blocks * QR_BLOCK_BYTES);
}

/* ---- reads ---- */

void dp_backlog_begin(const struct dp_core *core, struct dp_read *read)
{
	if (dp_cache_find(core->clients.cache, &read->group->cached, read->next - 1) != NULL)
		read->backlog.ahead_bytes = (uint64_t)AHEAD_REQUESTS * read->left_bytes;
}

/** Estimate how much of the log should be in the cache from the read's position on. */
static uint32_t wanted_blocks(const struct dp_cache *cache, const struct dp_read *read)
{
	const struct dp_cached_log *log = &read->group->cached;
	uint32_t half_bytes = cache->size_bytes / 2;
	uint64_t spare_bytes = half_bytes - qr_earlier(cache->unserved_bytes, half_bytes);
	uint64_t bytes =
		read->left_bytes + qr_earlier(read->backlog.ahead_bytes, spare_bytes / AHEAD_SHARE);

	bytes = qr_earlier(bytes, qr_later(spare_bytes / 4, cache->size_bytes / LEAST_SHARE));
	return (uint32_t)qr_earlier(1 + bytes * (log->blocks + 1) / (log->bytes + QR_BLOCK_BYTES),
				    AHEAD_BLOCKS_MAX);
}

/** Load more once less than half of the wanted blocks are cached. The read is in the entry `at`. */
static void read_ahead(struct dp_core *core, struct dp_read *read, const struct store_location *at)
{
	struct dp_backlog *backlog = &read->backlog;
	struct dp_group *group = read->group;
	uint32_t blocks = wanted_blocks(core->clients.cache, read);
	qr_block here = at->block + (read->next - at->first_offset) * at->blocks / at->record_count;

	if (backlog->end <= read->next) {
		backlog->end = end_of(at);
		backlog->end_block = at->block + at->blocks;
		backlog->error = QR_OK;
	}
	while (backlog->end_block < here + blocks / 2 && backlog->error == QR_OK &&
	       backlog->end < dp_readable_end(group, read->uncommitted)) {
		const struct dp_cached_entry *next =
			dp_cache_find(core->clients.cache, &group->cached, backlog->end);

		if (next == NULL || next->data == NULL) {
			if (!is_in_memory(core, group, backlog->end)) {
				request_load(core, group, backlog->end,
					     (uint32_t)(here + blocks - backlog->end_block));
			}
			return;
		}
		backlog->end = end_of(&next->at);
		backlog->end_block = next->at.block + next->at.blocks;
	}
}

enum qr_error dp_backlog_find(struct dp_core *core, struct dp_read *read,
			      struct dp_cached_entry **ret_entry)
{
	struct dp_cached_entry *entry =
		dp_cache_find(core->clients.cache, &read->group->cached, read->next);
	struct dp_backlog *backlog = &read->backlog;

	if (entry != NULL && entry->data != NULL) {
		QR_ASSERT(entry->at.index <= read->group->partition->applied);
		read_ahead(core, read, &entry->at);
		*ret_entry = entry;
		return QR_OK;
	}
	if (backlog->end == read->next && backlog->error != QR_OK)
		return backlog->error;
	backlog->end = read->next;
	backlog->error = QR_OK;
	request_load(core, read->group, read->next, wanted_blocks(core->clients.cache, read));
	return QR_AGAIN;
}
