/*
 * Finds the state from which an instance applies commands: the initial one, or a snapshot.
 *
 * The first instance gives the partitions of commands and snapshots the machine's cursor. That
 * cursor tells a machine's log from any other, and keeps retention from deleting its records.
 *
 * A recovery without a majority may cut the last chunks off the latest snapshot. The instance then
 * loads the previous one, whose commands are still in the log. So it does if the program's load
 * fails. While no command has been trimmed, the initial state is the last resort (initial.c).
 */
#include "dataplane/client/state_machine/internal.h"

#define LOADS_TO_WARN 3u
#define LEVEL_WAITS 100u
#define LEVEL_WAIT_NS (20 * QR_MS)

/* ---- choosing ---- */

/** Refuse a leader without elections: it would take the cursors, and still delete commands. */
static enum qr_error check_release(struct dp_feed *feed)
{
	enum qr_error error = dp_inquiry_tail(&feed->inquiry, WIRE_CAMPAIGN_OBSERVE);

	if (error != QR_OK)
		return error;
	feed->has_checked_release = feed->inquiry.knows_elections;
	return feed->has_checked_release ? QR_AGAIN : QR_UNSUPPORTED;
}

/**
 * Create the cursors that the log lacks. A restore may have kept only the second one.
 * Errors: QR_AGAIN; QR_CONFIG  the log has other records; QR_NOT_FOUND  an observer finds no
 * machine; those of a question.
 */
static enum qr_error open_log(struct dp_feed *feed, const struct dp_instance_config *config)
{
	static const struct {
		enum dp_machine_partition partition;
		bool needs_cursor;
	} steps[] = {{DP_COMMANDS, false},
		     {DP_ELECTION, false},
		     {DP_SNAPSHOTS, true},
		     {DP_COMMANDS, true}};
	const struct wire_cursor_reply *reply = &feed->inquiry.reply;
	const struct wire_cursor creation = {.op = WIRE_CURSOR_SET, .seen = reply->applied};
	bool adopts = config->creates && steps[feed->opening_step].partition == DP_COMMANDS;
	enum qr_error error;
	bool has_cursor;

	if (!feed->has_checked_release)
		return check_release(feed);
	error = dp_inquiry_cursor(&feed->inquiry, steps[feed->opening_step].partition,
				  WIRE_MACHINE_CURSOR,
				  feed->creates_cursor ? creation : DP_READ_CATALOG);
	if (error != QR_OK)
		return error;
	/* A new cluster learns its level within moments. Nodes of 0.5.0 report none either. */
	if (feed->opening_step == 0 && reply->level == WIRE_LEVEL_UNKNOWN &&
	    feed->level_waits++ < LEVEL_WAITS) {
		feed->retry_ns = feed->inquiry.instance->now_ns + LEVEL_WAIT_NS;
		return QR_AGAIN;
	}
	has_cursor = reply->cursor.name[0] != '\0';
	feed->is_marked |= has_cursor && feed->opening_step == 0;
	if (feed->opening_step == 0)
		feed->is_new = reply->level >= WIRE_LEVEL_0_6_0 && (!has_cursor || reply->end == 0);
	if (!feed->is_marked && !has_cursor && config->is_observer && !config->creates)
		return QR_NOT_FOUND;
	if (!feed->is_marked && !has_cursor && reply->end != 0 && !adopts)
		return QR_CONFIG;
	feed->creates_cursor = steps[feed->opening_step].needs_cursor && !has_cursor;
	if (!feed->creates_cursor && feed->opening_step + 1 == sizeof(steps) / sizeof(steps[0]))
		return QR_OK;
	feed->opening_step += !feed->creates_cursor;
	return QR_AGAIN;
}

bool dp_loader_can_read(const struct dp_feed *feed, const struct dp_snapshot *snapshot)
{
	return snapshot->id != 0 && snapshot->id != feed->unreadable[0] &&
	       snapshot->id != feed->unreadable[1];
}

static void begin_load(struct dp_instance *instance, const struct dp_snapshot *snapshot)
{
	struct dp_feed *feed = &instance->feed;

	/* A later snapshot may hold pending commands, but not their results. */
	if (dp_timer_step(snapshot->offset) > instance->reached) {
		dp_instance_fail_pending(instance, DP_LOADING, QR_IN_DOUBT);
		instance->reached = dp_timer_step(snapshot->offset);
		if (++feed->load_count >= LOADS_TO_WARN)
			dp_instance_warn(instance, DP_LOADING, QR_STALE);
	}
	dp_saver_stop(instance);
	dp_attendance_suspend(instance);
	instance->pause = (struct dp_pause){.failed = DP_NO_STEP, .vote.step = DP_NO_STEP};
	feed->snapshot = *snapshot;
	feed->base = snapshot->offset;
	feed->base_index = feed->inquiry.reply.applied;
	feed->head = (struct dp_head){.rules = &instance->rules};
	feed->head_bytes = 0;
	dp_feed_enter(instance, snapshot->id != 0 ? DP_FEED_PROBING : DP_FEED_READING_HEAD);
}

static void choose(struct dp_instance *instance, const struct dp_catalog *catalog, qr_offset start)
{
	struct dp_feed *feed = &instance->feed;
	const struct dp_snapshot *snapshot =
		dp_loader_can_read(feed, &catalog->latest) ? &catalog->latest : &catalog->previous;

	if (feed->phase == DP_FEED_OPENING && start == 0 && instance->config.initial_bytes != 0)
		instance->initial.phase = DP_INITIAL_WANTED;
	feed->has_all_commands = start == 0;
	if (dp_loader_can_read(feed, snapshot) && snapshot->offset > start &&
	    (snapshot->offset > instance->applied || feed->is_partly_loaded)) {
		feed->has_fallback = snapshot == &catalog->latest &&
				     dp_loader_can_read(feed, &catalog->previous);
		begin_load(instance, snapshot);
	} else if (feed->is_partly_loaded && start == 0 &&
		   instance->initial.phase >= DP_INITIAL_SAVING) {
		feed->has_fallback = false;
		begin_load(instance, &(struct dp_snapshot){0});
	} else if (!feed->is_partly_loaded && (start == 0 || start < instance->applied)) {
		dp_feed_enter(instance, DP_FEED_APPLYING);
	} else if (feed->confirmed_leader == feed->inquiry.from) {
		dp_instance_end(instance, DP_LOADING, start == 0 ? QR_NOT_FOUND : QR_OUT_OF_RANGE);
	} else {
		feed->phase = DP_FEED_CHOOSING;
		feed->must_confirm = true; /* A deposed leader may have an old catalog. */
	}
	feed->confirmed_leader = 0;
}

/** Errors: QR_AGAIN; those of a question. */
static enum qr_error read_catalog(struct dp_instance *instance)
{
	struct dp_feed *feed = &instance->feed;

	if (feed->must_confirm) {
		enum qr_error error = dp_inquiry_tail(&feed->inquiry, WIRE_CAMPAIGN_NONE);

		if (error != QR_OK)
			return error;
		feed->must_confirm = false;
		feed->confirmed_leader = feed->inquiry.from;
	}
	return dp_inquiry_cursor(&feed->inquiry, DP_COMMANDS, WIRE_MACHINE_CURSOR, DP_READ_CATALOG);
}

void dp_loader_search(struct dp_instance *instance)
{
	struct dp_feed *feed = &instance->feed;
	const struct wire_cursor_reply *reply = &feed->inquiry.reply;
	struct dp_catalog catalog;
	enum qr_error error;

	if (!dp_instance_await(instance, feed->retry_ns))
		return;
	error = feed->phase == DP_FEED_OPENING ? open_log(feed, &instance->config)
					       : read_catalog(instance);
	if (error == QR_OK)
		error = dp_catalog_decode(&reply->cursor.note, &catalog);
	if (error == QR_OK) {
		if (!dp_inquiry_is_open(&instance->saver.inquiry) &&
		    instance->saver.phase == DP_SAVER_IDLE)
			instance->saver.catalog = catalog;
		feed->end = qr_later(feed->end, reply->end);
		feed->search_error = QR_OK;
		instance->saver.must_fence |= feed->phase == DP_FEED_OPENING && !feed->is_marked;
		choose(instance, &catalog, reply->start);
	} else if (error == QR_CONFIG || error == QR_NOT_FOUND) {
		dp_instance_end(instance, DP_OPENING, error);
	} else if (error != QR_AGAIN) {
		feed->search_error = error;
		dp_instance_warn(instance, feed->phase == DP_FEED_OPENING ? DP_OPENING : DP_LOADING,
				 error);
		dp_instance_fail_pending(instance, DP_READING, error);
		feed->retry_ns = instance->now_ns + DP_INSTANCE_RETRY_NS;
	}
}

void dp_loader_reject(struct dp_instance *instance)
{
	struct dp_feed *feed = &instance->feed;

	if (feed->snapshot.id != 0) {
		feed->unreadable[1] = feed->unreadable[0];
		feed->unreadable[0] = feed->snapshot.id;
	}
	dp_feed_enter(instance, DP_FEED_CHOOSING);
}

/* ---- reading ---- */

enum qr_error dp_loader_take(struct dp_instance *instance, size_t max_bytes,
			     struct qr_span *ret_bytes)
{
	struct dp_feed *feed = &instance->feed;
	const struct qr_writer *image = &instance->initial.image;
	const struct dp_received *chunk = dp_fifo_peek(&feed->inbox);

	if (feed->snapshot.id == 0) {
		*ret_bytes = (struct qr_span){
			image->start + feed->chunk_at,
			qr_earlier(max_bytes, qr_writer_size(image) - feed->chunk_at)};
		feed->chunk_at += (uint32_t)ret_bytes->size_bytes;
		return QR_OK;
	}
	while (chunk != NULL && feed->chunk_at == chunk->size_bytes) {
		dp_fifo_pop(&feed->inbox);
		feed->chunk_at = 0;
		chunk = dp_fifo_peek(&feed->inbox);
	}
	if (chunk == NULL) {
		*ret_bytes = (struct qr_span){0};
		return feed->received == feed->snapshot.first + feed->snapshot.count ? QR_OK
										     : QR_AGAIN;
	}
	*ret_bytes = (struct qr_span){chunk->bytes + feed->chunk_at,
				      qr_earlier(max_bytes, chunk->size_bytes - feed->chunk_at)};
	feed->chunk_at += (uint32_t)ret_bytes->size_bytes;
	return QR_OK;
}

/** Pass the head through the stage, and load it. Errors: QR_AGAIN, QR_UNSUPPORTED. */
static enum qr_error load_head(struct dp_instance *instance)
{
	struct dp_feed *feed = &instance->feed;
	enum qr_error error = QR_AGAIN;
	bool uses_digests;

	while (error == QR_AGAIN) {
		struct qr_reader reader;
		struct qr_span bytes;

		if (dp_loader_take(instance, DP_STAGE_BYTES - feed->head_bytes, &bytes) != QR_OK)
			return QR_AGAIN;
		if (bytes.size_bytes == 0)
			return QR_UNSUPPORTED;
		memcpy(instance->stage + feed->head_bytes, bytes.data, bytes.size_bytes);
		reader = qr_reader_over(instance->stage, feed->head_bytes + bytes.size_bytes);
		feed->is_partly_loaded = true;
		error = dp_head_read(&feed->head, &instance->senders, &reader);
		feed->head_bytes = (uint32_t)qr_reader_left(&reader);
		memmove(instance->stage, reader.at, feed->head_bytes);
	}
	if (error != QR_OK)
		return error;
	QR_ASSERT(feed->head_bytes <= feed->chunk_at);
	feed->chunk_at -= feed->head_bytes; /* The rest of the chunk is the program's. */
	instance->applied = feed->snapshot.offset;
	instance->volume = feed->snapshot.volume;
	instance->version = feed->head.version;
	instance->time_ns = feed->head.time_ns;
	instance->timer_ns = feed->head.timer_ns;
	instance->state_digest.is_known = false;
	dp_control_restart(instance);
	dp_fifo_clear(&instance->digests);
	instance->digests_compared = instance->applied;
	/* A head of version 1 does not say whether the machine uses digests. */
	uses_digests = feed->head.version == 1 ? instance->agreement != DP_NO_DIGESTS
					       : feed->head.uses_digests;
	instance->agreement =
		uses_digests && !instance->config.ignores_digests ? DP_UNCOMPARED : DP_NO_DIGESTS;
	return QR_OK;
}

enum qr_error dp_instance_load(struct dp_instance *instance, struct qr_span *ret_bytes)
{
	if (instance->event.kind != QUORATE_EVENT_LOAD)
		return QR_CONFIG;
	if (instance->feed.phase != DP_FEED_LOADING || instance->end.error != QR_OK)
		return QR_ABORTED;
	instance->feed.awaits_bytes = dp_loader_take(instance, SIZE_MAX, ret_bytes) != QR_OK;
	return instance->feed.awaits_bytes ? QR_AGAIN : QR_OK;
}

void dp_instance_fail_load(struct dp_instance *instance, enum dp_activity activity)
{
	QR_ASSERT(instance->event.kind == QUORATE_EVENT_LOAD);
	if (instance->feed.phase != DP_FEED_LOADING)
		return; /* The library has given that snapshot up first. */
	if (!instance->feed.has_fallback &&
	    (instance->feed.snapshot.id == 0 || !instance->feed.has_all_commands ||
	     instance->initial.phase != DP_INITIAL_KEPT)) {
		dp_instance_end(instance, activity, QR_CORRUPT);
		return;
	}
	dp_instance_warn(instance, activity, QR_ABORTED);
	dp_loader_reject(instance);
}

bool dp_loader_next(struct dp_instance *instance)
{
	struct dp_feed *feed = &instance->feed;
	enum qr_error error;

	if (dp_initial_begin(instance))
		return true;
	if (feed->must_reload) {
		feed->is_partly_loaded = true;
		feed->snapshot.id = feed->must_reject ? feed->snapshot.id : 0;
		feed->must_reload = feed->must_reject = false;
		dp_loader_reject(instance);
	} else if (feed->phase == DP_FEED_PROBING && dp_fifo_bytes(&feed->inbox) != 0) {
		dp_feed_enter(instance, DP_FEED_READING_HEAD);
	} else if (feed->phase == DP_FEED_LOADING && feed->awaits_bytes) {
		dp_instance_end(instance, DP_LOADING, QR_CONFIG);
	} else if (feed->phase == DP_FEED_LOADING) {
		feed->is_partly_loaded = false;
		if (dp_instance_lacks_digests(instance))
			dp_instance_warn(instance, DP_CHECKING, QR_CONFIG);
		dp_feed_enter(instance, DP_FEED_APPLYING);
	}
	if (feed->phase != DP_FEED_READING_HEAD || instance->saver.is_with_program)
		return false;
	if (feed->snapshot.id == 0 && instance->initial.phase != DP_INITIAL_KEPT) {
		dp_loader_reject(instance); /* The program has failed to save it after all. */
		return false;
	}
	error = load_head(instance);
	if (instance->end.error != QR_OK ||
	    (error == QR_OK && feed->head.version != 1 &&
	     !dp_instance_check_version(instance, instance->program_version)))
		return false;
	if (error == QR_OK) {
		feed->phase = DP_FEED_LOADING;
		feed->awaits_bytes = false;
		instance->event = (struct quorate_event){.kind = QUORATE_EVENT_LOAD,
							 .offset = instance->applied,
							 .version = instance->program_version};
	} else if (error != QR_AGAIN) {
		dp_instance_end(instance, DP_LOADING, error);
	}
	return error == QR_OK;
}
