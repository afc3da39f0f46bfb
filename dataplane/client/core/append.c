/*
 * The public interface: appending. Owns a producer's memory, its ring included.
 *
 * A producer gets a machine when it has found its partition. If the lookup fails, it never gets
 * one, and `found` has the error. The producer remains a task until its session is open, because
 * the client's description may still have had a deleted log under the name.
 */
#include "dataplane/client/core/client.h"

#include <stdio.h>
#include <stdlib.h>

#define BUFFER_ALIGN 64u

static int explain(const struct quorate_producer *producer, enum qr_error error)
{
	return error == QR_OK
		       ? QUORATE_OK
		       : quorate_explain(producer->client, (int)error, "append to", producer->log);
}

static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	struct quorate_producer *producer = context;

	if (!producer->awaited_done && producer->awaited >= sequence &&
	    producer->awaited - sequence < count) {
		producer->awaited_done = true;
		producer->awaited_error = (int)error;
		producer->awaited_offset = offset + (producer->awaited - sequence);
	}
	if (producer->options.on_done != NULL) {
		producer->options.on_done(producer->options.user, sequence, count, offset,
					  explain(producer, error));
	}
}

/* ---- opening and closing ---- */

/** The machine's configuration, except for the partition. Errors: CONFIG. */
static int configure(const struct quorate_client *client,
		     const struct quorate_producer_options *options,
		     struct dp_producer_config *ret_config)
{
	const struct quorate_producer_options *defaults = &client->defaults.producer;
	struct dp_producer_config config = dp_producer_config_default();

	config.on_done = on_done;
	config.window_chunks =
		dp_first_set(options->window_chunks, defaults->window_chunks, config.window_chunks);
	config.window_bytes = dp_first_set(options->window_bytes, defaults->window_bytes, 0);
	config.record_max_bytes = dp_first_set(options->record_max_bytes,
					       defaults->record_max_bytes, config.record_max_bytes);
	config.buffer_bytes =
		dp_first_set(options->buffer_bytes, defaults->buffer_bytes, config.buffer_bytes) &
		~(BUFFER_ALIGN - 1);
	*ret_config = config;
	if (config.window_chunks <= WIRE_WINDOW_CHUNKS &&
	    config.record_max_bytes <= DP_RECORD_MAX &&
	    config.buffer_bytes >= config.record_max_bytes + WIRE_DATAGRAM_MIN + 2 * BUFFER_ALIGN)
		return QUORATE_OK;
	return DP_REFUSE(QR_CONFIG,
			 "invalid producer options: use at most %u window_chunks, a "
			 "record_max_bytes below 1 GiB, and a buffer_bytes of at least "
			 "record_max_bytes + %u",
			 WIRE_WINDOW_CHUNKS, WIRE_DATAGRAM_MIN + 3 * BUFFER_ALIGN);
}

static int create_machine(struct quorate_producer *producer, const struct quorate_partition *found)
{
	int error;

	producer->config.context = producer;
	error = dp_producer_open(producer->client, dp_location_of(found), producer->config,
				 &producer->machine);
	if (error == QUORATE_OK) {
		dp_producer_allow(
			producer->machine,
			dp_lookup_policy(producer->client, found->group).record_max_bytes);
	}
	if (error != QUORATE_CONFIG)
		return explain(producer, (enum qr_error)error);
	return DP_REFUSE(QR_CONFIG,
			 "the client has %u producers: close some, or use another client",
			 DP_CLIENT_PRODUCERS_MAX);
}

static void find_partition(void *context)
{
	struct quorate_producer *producer = context;
	struct dp_producer *machine = producer->machine;
	const struct quorate_partition *found;
	int error;

	if (machine != NULL) {
		if (dp_producer_error(machine) == QR_OK && !dp_producer_is_open(machine))
			return;
		if (producer->has_records ||
		    !dp_lookup_renew(&producer->lookup, (int)dp_producer_error(machine))) {
			dp_task_detach(producer->client, &producer->task);
			return;
		}
		dp_producer_close(producer->client, machine, false);
		producer->machine = NULL;
	}
	error = dp_lookup_partition(producer->client, &producer->lookup, producer->log,
				    producer->partition, &found);
	dp_outcome_set(&producer->found,
		       error == QUORATE_OK ? create_machine(producer, found) : error);
	if (producer->machine == NULL && error != QUORATE_AGAIN)
		dp_task_detach(producer->client, &producer->task);
}

static void close_producer(void *context)
{
	quorate_producer_close(context);
}

int quorate_producer_open_async(struct quorate_client *client, const char *log, uint32_t partition,
				const struct quorate_producer_options *options,
				struct quorate_producer **ret_producer)
{
	struct quorate_producer *producer = calloc(1, sizeof(*producer));
	int error;

	if (producer == NULL)
		return dp_explain(QUORATE_NO_MEMORY);
	if (options != NULL)
		producer->options = *options;
	error = configure(client, &producer->options, &producer->config);
	if (error != QUORATE_OK) {
		free(producer);
		return error;
	}
	producer->client = client;
	(void)snprintf(producer->log, sizeof(producer->log), "%s", log);
	producer->partition = partition;
	producer->awaited_done = true;
	LIST_INSERT_HEAD(&client->producers, producer, link);
	producer->task = (struct dp_task){
		.serve = find_partition, .close = close_producer, .context = producer};
	dp_task_attach(client, &producer->task);
	find_partition(producer);
	*ret_producer = producer;
	return QUORATE_OK;
}

static int check_open(void *context)
{
	const struct quorate_producer *producer = context;
	enum qr_error error;

	if (producer->machine == NULL)
		return dp_outcome_report(&producer->found);
	error = dp_producer_error(producer->machine);
	if (error == QR_OK && !dp_producer_is_open(producer->machine))
		return QUORATE_AGAIN;
	return explain(producer, error);
}

int quorate_producer_wait(struct quorate_producer *producer, int timeout_ms)
{
	return dp_wait(producer->client, timeout_ms, check_open, producer);
}

/**
 * The producer whose open a signal interrupted, if this call repeats that one; else NULL. Starting
 * again would leave a session on the nodes for each signal, and might never finish.
 */
static struct quorate_producer *resume_open(struct quorate_client *client, const char *log,
					    uint32_t partition,
					    const struct quorate_producer_options *options)
{
	const struct quorate_producer_options none = {0};
	struct quorate_producer *producer = client->interrupted_open;
	int state;

	if (producer == NULL)
		return NULL;
	client->interrupted_open = NULL;
	state = check_open(producer);
	if ((state == QUORATE_OK || state == QUORATE_AGAIN) && producer->partition == partition &&
	    strcmp(producer->log, log) == 0 &&
	    memcmp(&producer->options, options != NULL ? options : &none, sizeof(none)) == 0)
		return producer;
	quorate_producer_close(producer);
	return NULL;
}

int quorate_producer_open(struct quorate_client *client, const char *log, uint32_t partition,
			  const struct quorate_producer_options *options,
			  struct quorate_producer **ret_producer)
{
	struct quorate_producer *producer = resume_open(client, log, partition, options);
	int error = QUORATE_OK;

	if (producer == NULL)
		error = quorate_producer_open_async(client, log, partition, options, &producer);
	if (producer == NULL)
		return error;
	error = dp_block(client, check_open, producer);
	if (error == QUORATE_OK) {
		*ret_producer = producer;
	} else if (error == QUORATE_INTERRUPTED) {
		client->interrupted_open = producer;
	} else {
		quorate_producer_close(producer);
	}
	return error;
}

void quorate_producer_close(struct quorate_producer *producer)
{
	if (producer == NULL)
		return;
	LIST_REMOVE(producer, link);
	dp_task_detach(producer->client, &producer->task);
	dp_producer_close(producer->client, producer->machine, true);
	free(producer->interrupted);
	free(producer);
}

/* ---- appending ---- */

int quorate_append(struct quorate_producer *producer, const void *data, size_t size_bytes,
		   uint64_t *ret_sequence)
{
	uint64_t sequence;
	enum qr_error error;

	if (size_bytes > DP_RECORD_MAX)
		return explain(producer, QR_TOO_LARGE);
	if (producer->machine == NULL)
		return dp_outcome_report(&producer->found);
	error = dp_producer_append(producer->machine, data, (uint32_t)size_bytes, &sequence);
	if (error != QR_OK)
		return explain(producer, error);
	producer->has_records = true;
	/* The next quorate_append_wait must follow this record, so it cannot be a repetition. */
	if (!producer->client->is_in_turn)
		producer->is_resumable = false;
	if (ret_sequence != NULL)
		*ret_sequence = sequence;
	return QUORATE_OK;
}

uint64_t quorate_pending(const struct quorate_producer *producer)
{
	return producer->machine != NULL ? dp_producer_pending(producer->machine) : 0;
}

static int check_flushed(void *context)
{
	const struct quorate_producer *producer = context;
	enum qr_error error;

	if (producer->machine == NULL)
		return dp_outcome_report(&producer->found);
	error = dp_producer_error(producer->machine);
	if (error == QR_OK && dp_producer_pending(producer->machine) != 0)
		return QUORATE_AGAIN;
	return explain(producer, error);
}

int quorate_flush(struct quorate_producer *producer)
{
	int error = dp_block(producer->client, check_flushed, producer);

	if (error == QUORATE_OK)
		producer->is_resumable = false; /* an interrupted record is in the log now */
	return error;
}

/* ---- appending one record, and waiting for it ---- */

struct appending {
	struct quorate_producer *producer;
	const void *data;
	size_t size_bytes;
	bool is_taken;
};

static int check_appended(void *context)
{
	struct appending *appending = context;
	struct quorate_producer *producer = appending->producer;

	if (!appending->is_taken) {
		int error = quorate_append(producer, appending->data, appending->size_bytes,
					   &producer->awaited);

		if (error != QUORATE_OK)
			return error;
		appending->is_taken = true;
		producer->awaited_done = false;
	}
	return producer->awaited_done ? explain(producer, (enum qr_error)producer->awaited_error)
				      : QUORATE_AGAIN;
}

static void forget_interrupted(struct quorate_producer *producer)
{
	free(producer->interrupted);
	producer->interrupted = NULL;
	producer->is_resumable = false;
}

/** Keep the record, to recognise the repeated call. @return false: out of memory. */
static bool keep_interrupted(const struct appending *appending)
{
	struct quorate_producer *producer = appending->producer;

	if (!appending->is_taken || producer->is_resumable)
		return true;
	producer->interrupted = malloc(appending->size_bytes + 1);
	producer->interrupted_bytes = appending->size_bytes;
	producer->is_resumable = producer->interrupted != NULL;
	if (producer->is_resumable && appending->size_bytes != 0)
		memcpy(producer->interrupted, appending->data, appending->size_bytes);
	return producer->is_resumable;
}

int quorate_append_wait(struct quorate_producer *producer, const void *data, size_t size_bytes,
			uint64_t *ret_offset)
{
	struct appending appending = {producer, data, size_bytes, false};
	int error;

	appending.is_taken =
		producer->is_resumable && producer->interrupted_bytes == size_bytes &&
		(size_bytes == 0 || memcmp(producer->interrupted, data, size_bytes) == 0);
	if (!appending.is_taken)
		forget_interrupted(producer);
	do {
		error = dp_block(producer->client, check_appended, &appending);
	} while (error == QUORATE_INTERRUPTED && !keep_interrupted(&appending));
	if (error != QUORATE_INTERRUPTED)
		forget_interrupted(producer);
	if (error == QUORATE_OK && ret_offset != NULL)
		*ret_offset = producer->awaited_offset;
	return error;
}
