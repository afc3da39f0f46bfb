/*
 * How a consumer starts: it finds the log, asks each partition's leader for its start and end or
 * for the place of a time, and searches for the last N records if need be. Owns the inlets.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/records/consumer.h"

#include <inttypes.h>
#include <stdlib.h>

#define QUESTIONS_MAX 32u /* at once, which leaves the client room for others */
#define RETRY_NS 1000000u
#define SHARE_MIN_BYTES 4096u
#define SHARE_MAX_BYTES (16u << 20)

static bool is_chosen(const struct dp_consumer_settings *settings, uint32_t partition)
{
	return !settings->has_partitions || settings->is_chosen[partition];
}

/** Errors: UNKNOWN_GROUP: the caller's positions belong to another log. */
static int identify_log(struct quorate_consumer *consumer)
{
	uint64_t wanted = consumer->settings.log_id;
	struct dp_whereabouts first;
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

/* An inlet holds up to twice its share. */
static void divide_buffer(struct quorate_consumer *consumer)
{
	consumer->share_bytes = SHARE_MAX_BYTES;
	while (consumer->share_bytes > SHARE_MIN_BYTES &&
	       (uint64_t)consumer->share_bytes * consumer->inlet_count >
		       consumer->settings.buffer_bytes / 2)
		consumer->share_bytes /= 2;
}

static int create_inlets(struct quorate_consumer *consumer)
{
	const struct dp_consumer_settings *settings = &consumer->settings;
	uint32_t partitions = consumer->handle.partition_count;
	uint32_t room = follows_growth(settings) ? DP_LOG_PARTITIONS_MAX : partitions;
	int error = QUORATE_OK;

	for (uint32_t p = partitions; p < DP_LOG_PARTITIONS_MAX; p++) {
		if (settings->is_chosen[p] || settings->has_offset[p])
			return dp_handle_explain(&consumer->handle, p, QUORATE_NOT_FOUND);
	}
	consumer->inlets = calloc(room, sizeof(*consumer->inlets));
	consumer->seeks = calloc(partitions, sizeof(*consumer->seeks));
	consumer->merge.heads = calloc(room, sizeof(*consumer->merge.heads));
	if (consumer->inlets == NULL || consumer->seeks == NULL || consumer->merge.heads == NULL)
		return dp_handle_lack_memory();
	for (uint32_t p = 0; p < partitions && error == QUORATE_OK; p++) {
		struct dp_inlet *inlet = &consumer->inlets[consumer->inlet_count];

		if (!is_chosen(settings, p))
			continue;
		*inlet = (struct dp_inlet){.consumer = consumer, .partition = p};
		if (settings->start == DP_START_SINCE && !settings->has_offset[p])
			inlet->since_ns = settings->start_value;
		error = dp_handle_locate(&consumer->handle, p, &inlet->whereabouts);
		consumer->inlet_count++;
	}
	divide_buffer(consumer);
	return error;
}

/** Added partitions are newer than the consumer, so it reads them from their start. */
static void add_inlets(struct quorate_consumer *consumer)
{
	struct dp_handle *handle = &consumer->handle;
	uint32_t count = dp_handle_watch(handle);

	if (count == consumer->inlet_count)
		return;
	dp_fetches_end(consumer); /* they and the wait set are sized by the number of inlets */
	for (uint32_t p = consumer->inlet_count; p < count; p++) {
		struct dp_inlet *inlet = &consumer->inlets[p];

		*inlet = (struct dp_inlet){
			.consumer = consumer,
			.partition = p,
			.until = consumer->member == NULL ? consumer->settings.until : 0,
			.is_loose = true,
		};
		if (dp_handle_locate(handle, p, &inlet->whereabouts) != QUORATE_OK)
			break;
		handle->partition_count = ++consumer->inlet_count;
		dp_inlet_review(inlet);
	}
	divide_buffer(consumer);
}

/* ---- questions ---- */

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct dp_inlet *inlet = context;

	inlet->is_asked = false;
	if (dp_handle_was_absent(&inlet->consumer->handle, dp_time_now()))
		return; /* the task asks again */
	inlet->consumer->answered++;
	if (answer->error != QR_OK) {
		inlet->error = (int)answer->error;
		dp_inlet_review(inlet);
		return;
	}
	inlet->whereabouts.node = answer->from;
	inlet->start = inlet->since_ns != 0 ? answer->found.start : answer->tail.start;
	inlet->end = inlet->since_ns != 0 ? answer->found.end : answer->tail.end;
	inlet->next = inlet->since_ns != 0 ? answer->found.offset : inlet->start;
}

static void ask(struct quorate_consumer *consumer)
{
	struct quorate_client *client = consumer->handle.client;

	while (consumer->asked < consumer->inlet_count &&
	       consumer->asked - consumer->answered < QUESTIONS_MAX) {
		struct dp_inlet *inlet = &consumer->inlets[consumer->asked];
		const struct dp_question question = {
			.group = inlet->whereabouts.group,
			.replicas = inlet->whereabouts.replicas,
			.node = inlet->whereabouts.node,
			.time_ns = inlet->since_ns,
			.timeout_ns = client->timeout_ns,
			.on_answer = on_answer,
			.context = inlet,
		};
		enum qr_error error = inlet->since_ns != 0
					      ? dp_client_ask_time(client->machine, &question)
					      : dp_client_ask_tail(client->machine, &question);

		if (error != QR_OK) { /* other handles use all of the client's questions */
			consumer->due_ns = dp_time_now() + RETRY_NS;
			return;
		}
		inlet->is_asked = true;
		consumer->asked++;
	}
}

void dp_inlets_cancel(struct quorate_consumer *consumer)
{
	for (uint32_t i = 0; i < consumer->asked; i++) {
		if (consumer->inlets[i].is_asked)
			dp_client_cancel(consumer->handle.client->machine, &consumer->inlets[i]);
		consumer->inlets[i].is_asked = false;
	}
	consumer->asked = 0;
	consumer->answered = 0;
}

/* ---- places ---- */

void dp_inlet_pass_deleted(struct dp_inlet *inlet)
{
	uint64_t kept = inlet->start < inlet->until ? inlet->start : inlet->until;

	if (inlet->fetched >= kept)
		return;
	if (inlet->is_loose || inlet->consumer->settings.skips_deleted) {
		inlet->skipped += kept - inlet->fetched;
		inlet->fetched = kept;
	} else {
		inlet->error = QUORATE_OUT_OF_RANGE;
	}
}

static void place(struct dp_inlet *inlet, const struct dp_seek *seek)
{
	const struct dp_consumer_settings *settings = &inlet->consumer->settings;

	if (settings->has_offset[inlet->partition]) {
		inlet->next = settings->offsets[inlet->partition];
	} else if (settings->start == DP_START_OFFSET) {
		inlet->next = settings->start_value;
	} else if (settings->start == DP_START_END) {
		inlet->next = inlet->end;
	} else {
		if (settings->start == DP_START_LAST)
			inlet->next = seek->high;
		inlet->is_loose = true;
	}
	inlet->fetched = inlet->next;
	inlet->until =
		settings->until != UINT64_MAX || settings->follows ? settings->until : inlet->end;
	if (inlet->next > inlet->end)
		inlet->error = QUORATE_OUT_OF_RANGE;
	dp_inlet_pass_deleted(inlet);
	dp_inlet_review(inlet);
}

static void begin_seeking(struct quorate_consumer *consumer)
{
	const struct dp_consumer_settings *settings = &consumer->settings;

	for (uint32_t i = 0; i < consumer->inlet_count; i++) {
		const struct dp_inlet *inlet = &consumer->inlets[i];
		uint64_t high = inlet->end < settings->until ? inlet->end : settings->until;

		consumer->seeks[i].low = inlet->start;
		consumer->seeks[i].high = high > inlet->start ? high : inlet->start;
	}
	consumer->last.left = settings->start == DP_START_LAST ? settings->start_value : 0;
	consumer->phase = DP_PHASE_SEEKING;
}

void dp_inlets_start(struct quorate_consumer *consumer)
{
	if (consumer->phase == DP_PHASE_FINDING && dp_handle_find(&consumer->handle)) {
		int error = identify_log(consumer);

		if (error == QUORATE_OK)
			error = create_inlets(consumer);
		if (error == QUORATE_OK && consumer->settings.group[0] != '\0')
			error = dp_share_join(consumer);
		if (error != QUORATE_OK) {
			dp_handle_end(&consumer->handle, error);
			return;
		}
		QR_ASSERT(consumer->inlet_count != 0);
		consumer->phase = consumer->member != NULL || consumer->is_relayed
					  ? DP_PHASE_READING
					  : DP_PHASE_ASKING;
	}
	if (consumer->phase == DP_PHASE_ASKING) {
		ask(consumer);
		if (consumer->answered == consumer->inlet_count)
			begin_seeking(consumer);
	}
	if (consumer->phase == DP_PHASE_SEEKING &&
	    dp_seek_last(consumer->seeks, consumer->inlet_count, &consumer->last)) {
		QR_ASSERT(consumer->fetch_count == 0);
		consumer->phase = DP_PHASE_READING;
		for (uint32_t i = 0; i < consumer->inlet_count; i++)
			place(&consumer->inlets[i], &consumer->seeks[i]);
	}
	if (consumer->phase == DP_PHASE_READING && follows_growth(&consumer->settings))
		add_inlets(consumer);
}
