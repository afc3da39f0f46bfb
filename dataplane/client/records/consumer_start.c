/*
 * How a consumer starts: it finds the log, asks each partition's leader for its start and end or
 * for the place of a time, and searches for the last N records if need be. Owns the sources.
 *
 * That search reads its windows as the caller would, so it waits for undecided transactions. A
 * consumer that follows the log must not wait, and so searches only before their first records.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/records/consumer.h"

#include <inttypes.h>
#include <stdlib.h>

#define QUESTIONS_MAX 32u /* at once, which leaves the client room for others */
#define RETRY_NS 1000000u

static bool is_chosen(const struct dp_consumer_settings *settings, uint32_t partition)
{
	return !settings->has_partitions || settings->is_chosen[partition];
}

/** Errors: UNKNOWN_GROUP: the caller's positions belong to another log. */
static int identify_log(struct quorate_consumer *consumer)
{
	uint64_t wanted = consumer->settings.log_id;
	struct dp_location first;
	char shown[DP_SHOWN_BYTES];
	int error = dp_handle_locate(&consumer->handle, 0, &first);

	if (error != QUORATE_OK)
		return error;
	consumer->log_id = first.group;
	if (wanted == 0 || wanted == consumer->log_id)
		return QUORATE_OK;
	return DP_REFUSE(
		QR_UNKNOWN_GROUP,
		"the position belongs to the log with id %" PRIu64 ", but '%s' has id %" PRIu64
		": if the log was deleted and created again, read the new one from its start",
		wanted, dp_settings_show(consumer->handle.log, shown), consumer->log_id);
}

static bool follows_growth(const struct dp_consumer_settings *settings)
{
	return !settings->has_partitions && (settings->follows || settings->group[0] != '\0');
}

static uint64_t wanted_count(const struct dp_consumer_settings *settings)
{
	return settings->start == DP_START_LAST ? settings->start_value : 0;
}

/** Add a source that reads nothing yet. Returns NULL, with a reason, for an unknown partition. */
static struct dp_source *add_source(struct quorate_consumer *consumer, uint32_t partition)
{
	struct dp_source *source = &consumer->sources[consumer->source_count];

	*source = (struct dp_source){.consumer = consumer, .partition = partition};
	if (dp_handle_locate(&consumer->handle, partition, &source->at.location) != QUORATE_OK)
		return NULL;
	source->queue = dp_prefetcher_add(consumer->prefetcher, &source->at, source);
	consumer->source_count++;
	return source;
}

static int create_sources(struct quorate_consumer *consumer)
{
	const struct dp_consumer_settings *settings = &consumer->settings;
	uint32_t partitions = consumer->handle.partition_count;
	uint32_t room = follows_growth(settings) ? DP_LOG_PARTITIONS_MAX : partitions;

	for (uint32_t p = partitions; p < DP_LOG_PARTITIONS_MAX; p++) {
		if (settings->is_chosen[p] || settings->has_offset[p])
			return dp_handle_explain(&consumer->handle, p, QUORATE_NOT_FOUND);
	}
	consumer->sources = calloc(room, sizeof(*consumer->sources));
	consumer->seeks = calloc(partitions, sizeof(*consumer->seeks));
	consumer->merge.heads = calloc(room, sizeof(*consumer->merge.heads));
	consumer->last.matches =
		malloc((2 * qr_earlier(wanted_count(settings), DP_SEEK_MATCHES_MAX) + 1) *
		       sizeof(*consumer->last.matches));
	if (consumer->sources == NULL || consumer->seeks == NULL || consumer->merge.heads == NULL ||
	    consumer->last.matches == NULL)
		return dp_handle_lack_memory();
	for (uint32_t p = 0; p < partitions; p++) {
		if (!is_chosen(settings, p))
			continue;
		if (add_source(consumer, p) == NULL)
			return QUORATE_NOT_FOUND;
		if (settings->start == DP_START_SINCE && !settings->has_offset[p]) {
			consumer->sources[consumer->source_count - 1].at.since_ns =
				settings->start_value;
		}
	}
	return QUORATE_OK;
}

/** Added partitions are newer than the consumer, so it reads them from their start. */
static void add_new_sources(struct quorate_consumer *consumer)
{
	uint32_t count = dp_handle_watch(&consumer->handle);

	while (consumer->source_count < count) {
		struct dp_source *source = add_source(consumer, consumer->source_count);

		if (source == NULL)
			return;
		source->at.until = consumer->member == NULL ? consumer->settings.until : 0;
		source->at.is_loose = true;
		consumer->handle.partition_count = consumer->source_count;
		dp_source_review(source);
	}
}

/* ---- questions ---- */

static bool starts_at_end(const struct dp_source *source)
{
	const struct dp_consumer_settings *settings = &source->consumer->settings;

	return settings->start == DP_START_END && !settings->has_offset[source->partition];
}

/** The time at which the source starts; 0: it needs no search. */
static uint64_t start_time_ns(const struct dp_source *source)
{
	const struct dp_consumer_settings *settings = &source->consumer->settings;
	bool needs_end =
		starts_at_end(source) || (wanted_count(settings) != 0 && settings->follows);

	return needs_end && !settings->uncommitted ? DP_TIME_END : source->at.since_ns;
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct dp_source *source = context;
	const struct dp_handle *handle = &source->consumer->handle;
	bool has_searched = start_time_ns(source) != 0;

	source->is_asked = false;
	if (dp_was_absent(handle->client, dp_time_now() - handle->served_ns))
		return; /* the task asks again */
	source->consumer->answered++;
	if (answer->error != QR_OK) {
		source->at.error = (int)answer->error;
		dp_source_review(source);
		return;
	}
	source->at.location.node = answer->from;
	source->at.start = has_searched ? answer->found.start : answer->tail.start;
	source->at.end = has_searched ? answer->found.end : answer->tail.end;
	source->next = has_searched ? answer->found.offset : source->at.start;
}

static void ask(struct quorate_consumer *consumer)
{
	struct quorate_client *client = consumer->handle.client;

	while (consumer->asked < consumer->source_count &&
	       consumer->asked - consumer->answered < QUESTIONS_MAX) {
		struct dp_source *source = &consumer->sources[consumer->asked];
		struct dp_question question =
			dp_question_for(client, source->at.location, on_answer, source);
		enum qr_error error;

		question.time_ns = start_time_ns(source);
		error = question.time_ns != 0 ? dp_client_ask_time(client->machine, &question)
					      : dp_client_ask_tail(client->machine, &question);
		if (error != QR_OK) { /* other handles use all of the client's questions */
			consumer->due_ns = dp_time_now() + RETRY_NS;
			return;
		}
		source->is_asked = true;
		consumer->asked++;
	}
}

void dp_sources_cancel(struct quorate_consumer *consumer)
{
	for (uint32_t i = 0; i < consumer->asked; i++) {
		if (consumer->sources[i].is_asked)
			dp_client_cancel(consumer->handle.client->machine, &consumer->sources[i]);
		consumer->sources[i].is_asked = false;
	}
	consumer->asked = 0;
	consumer->answered = 0;
}

/* ---- places ---- */

/** The offset before which the caller wants the source to stop; UINT64_MAX: none. */
static uint64_t bound_of(const struct dp_source *source)
{
	const struct quorate_consumer *consumer = source->consumer;

	return consumer->ends != NULL
		       ? qr_earlier(consumer->ends[source->partition], source->first_end)
		       : consumer->settings.until;
}

static void place(struct dp_source *source, const struct dp_seek *seek)
{
	const struct dp_consumer_settings *settings = &source->consumer->settings;

	if (settings->has_offset[source->partition]) {
		source->next = settings->offsets[source->partition];
	} else if (settings->start == DP_START_OFFSET) {
		source->next = settings->start_value;
	} else if (settings->start == DP_START_END) {
		if (settings->uncommitted)
			source->next = source->at.end;
	} else {
		if (settings->start == DP_START_LAST)
			source->next = seek->first;
		source->at.is_loose = true;
	}
	source->at.fetched = source->next;
	source->at.until = bound_of(source);
	if (source->at.until == UINT64_MAX && !settings->follows)
		source->at.until = starts_at_end(source) ? source->next : source->first_end;
	if (source->next > source->at.end)
		source->at.error = QUORATE_OUT_OF_RANGE;
	dp_queue_skip_deleted(source->queue);
	dp_source_review(source);
}

static void begin_seeking(struct quorate_consumer *consumer)
{
	const struct dp_consumer_settings *settings = &consumer->settings;

	for (uint32_t i = 0; i < consumer->source_count; i++) {
		struct dp_source *source = &consumer->sources[i];
		uint64_t end = start_time_ns(source) == DP_TIME_END ? source->next : source->at.end;

		source->first_end = source->at.end;
		end = qr_earlier(end, bound_of(source));
		consumer->seeks[i].low = source->at.start;
		consumer->seeks[i].high = qr_later(end, source->at.start);
	}
	dp_seek_begin(consumer->seeks, consumer->source_count, &consumer->last,
		      wanted_count(settings));
	consumer->phase = DP_PHASE_SEEKING;
}

static void begin_reading(struct quorate_consumer *consumer)
{
	QR_ASSERT(dp_prefetcher_bytes(consumer->prefetcher) == 0); /* no probe or window is left */
	dp_prefetcher_treat_until(consumer->prefetcher,
				  consumer->settings.until == UINT64_MAX && consumer->ends == NULL);
	consumer->phase = DP_PHASE_READING;
	for (uint32_t i = 0; i < consumer->source_count; i++)
		place(&consumer->sources[i], &consumer->seeks[i]);
}

/* ---- the last N records ---- */

/** True if the window needs no reading, because all records count and no older ones exist. */
static bool takes_all(const struct quorate_consumer *consumer)
{
	for (uint32_t i = 0; i < consumer->source_count; i++) {
		if (consumer->seeks[i].low < consumer->seeks[i].high)
			return false;
	}
	return consumer->counts == NULL && consumer->last.window <= consumer->last.missing;
}

static void begin_window(struct quorate_consumer *consumer)
{
	if (consumer->last.window == 0 || takes_all(consumer)) {
		for (uint32_t i = 0; i < consumer->source_count; i++)
			consumer->seeks[i].first = consumer->seeks[i].high;
		begin_reading(consumer);
		return;
	}
	dp_prefetcher_treat_until(consumer->prefetcher, false);
	consumer->phase = DP_PHASE_COUNTING;
	consumer->due_ns = 0; /* the window may be empty */
	for (uint32_t i = 0; i < consumer->source_count; i++) {
		struct dp_source *source = &consumer->sources[i];

		source->next = source->at.fetched = consumer->seeks[i].high;
		source->at.until = consumer->seeks[i].window_end;
		dp_source_review(source);
	}
}

static void count_record(struct quorate_consumer *consumer, uint32_t index,
			 const struct quorate_record *record)
{
	const struct dp_seek *seek = &consumer->seeks[index];

	/* An opaque record counts in the window of its first kept offset. */
	if ((record->offset < seek->high && seek->low < seek->high) ||
	    (consumer->counts != NULL && !consumer->counts(consumer->counts_context, record)))
		return;
	dp_seek_count(consumer->seeks, &consumer->last,
		      (struct dp_seek_match){record->append_time_ns,
					     qr_later(record->offset, seek->high), index});
}

static void count_window(struct quorate_consumer *consumer)
{
	struct quorate_record record;
	uint32_t index = 0;

	while (dp_consumer_take_own(consumer, &record)) {
		while (consumer->sources[index].partition != record.partition)
			index = (index + 1) % consumer->source_count;
		count_record(consumer, index, &record);
		consumer->due_ns = 0; /* paused fetches have room again */
	}
	if (consumer->handle.error != QUORATE_OK || consumer->starved != 0 ||
	    consumer->merge.count != 0 || consumer->current != NULL)
		return;
	for (uint32_t i = 0; i < consumer->source_count; i++) {
		dp_source_empty(&consumer->sources[i]);
		consumer->sources[i].at.skipped = consumer->sources[i].at.first_dropped_end = 0;
	}
	consumer->phase = DP_PHASE_SEEKING;
	if (!dp_seek_widen(consumer->seeks, consumer->source_count, &consumer->last))
		begin_reading(consumer);
}

void dp_sources_start(struct quorate_consumer *consumer)
{
	if (consumer->phase == DP_PHASE_FINDING && dp_handle_find(&consumer->handle)) {
		int error = identify_log(consumer);

		if (error == QUORATE_OK)
			error = create_sources(consumer);
		if (error == QUORATE_OK && consumer->settings.group[0] != '\0')
			error = dp_share_join(consumer);
		if (error != QUORATE_OK) {
			dp_handle_end(&consumer->handle, error);
			return;
		}
		QR_ASSERT(consumer->source_count != 0);
		consumer->phase = consumer->member != NULL ? DP_PHASE_READING : DP_PHASE_ASKING;
	}
	if (consumer->phase == DP_PHASE_ASKING) {
		ask(consumer);
		if (consumer->answered == consumer->source_count)
			begin_seeking(consumer);
	}
	if (consumer->phase == DP_PHASE_COUNTING)
		count_window(consumer);
	if (consumer->phase == DP_PHASE_SEEKING &&
	    dp_seek_last(consumer->seeks, consumer->source_count, &consumer->last))
		begin_window(consumer);
	for (uint32_t i = 0; consumer->phase == DP_PHASE_SEEKING && i < consumer->source_count;
	     i++) {
		if (consumer->seeks[i].wants)
			dp_queue_probe(consumer->sources[i].queue, consumer->seeks[i].probe);
	}
	if (consumer->phase == DP_PHASE_READING && follows_growth(&consumer->settings))
		add_new_sources(consumer);
}
