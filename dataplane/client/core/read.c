/*
 * The public interface: reading. Owns a reader's memory.
 *
 * A reader gets a machine when it has found its partition. If the lookup fails, it never gets one,
 * and `found` has the error. The reader remains a task until a replica has served it, because the
 * client's description may still have had a deleted log under the name.
 */
#include "dataplane/client/core/client.h"

#include <stdio.h>
#include <stdlib.h>

#define REORDER_MAX_BYTES (4u << 20)

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct quorate_reader *reader = context;
	const struct quorate_batch shown = {
		.offset = batch->offset,
		.count = batch->count,
		.opaque = batch->kind == WIRE_CHUNK_OPAQUE,
		.data = batch->body.data,
		.size_bytes = batch->body.size_bytes,
	};

	if (batch->kind != WIRE_CHUNK_GAP)
		reader->on_batch(reader->user, &shown);
}

static int create_machine(struct quorate_reader *reader, const struct quorate_partition *found)
{
	int error;

	reader->config.context = reader;
	error = dp_fetcher_open(reader->client, dp_location_of(found), reader->config,
				&reader->machine);
	if (error == QUORATE_OK)
		dp_fetcher_pause(reader->machine, reader->is_paused);
	if (error != QUORATE_CONFIG)
		return dp_explain(error);
	return DP_REFUSE(QR_CONFIG, "the client has %u readers: close some, or use another client",
			 DP_CLIENT_FETCHERS_MAX);
}

static void find_partition(void *context)
{
	struct quorate_reader *reader = context;
	struct dp_fetcher *machine = reader->machine;
	const struct quorate_partition *found;
	int error;

	if (machine != NULL) {
		if (!dp_fetcher_is_done(machine) && !dp_fetcher_was_served(machine))
			return;
		/* An offset other than 0 may have come from the deleted log. */
		if (dp_fetcher_was_served(machine) || dp_fetcher_next(machine) != 0 ||
		    !dp_lookup_renew(&reader->lookup, (int)dp_fetcher_error(machine))) {
			dp_task_detach(reader->client, &reader->task);
			return;
		}
		dp_fetcher_close(machine);
		reader->machine = NULL;
	}
	error = dp_lookup_partition(reader->client, &reader->lookup, reader->log, reader->partition,
				    &found);
	dp_outcome_set(&reader->found, error == QUORATE_OK ? create_machine(reader, found) : error);
	if (reader->machine == NULL && error != QUORATE_AGAIN)
		dp_task_detach(reader->client, &reader->task);
}

static void close_reader(void *context)
{
	quorate_reader_close(context);
}

/** The machine's configuration, except for the partition. */
static struct dp_fetcher_config configure(const struct quorate_client *client,
					  const struct quorate_reader_options *options)
{
	const struct quorate_reader_options *defaults = &client->defaults.reader;
	struct dp_fetcher_config config = dp_fetcher_config_default();

	config.from = options->from;
	config.until = options->until != 0 ? options->until : UINT64_MAX;
	config.follow = options->follow;
	config.timeout_ns = client->timeout_ns;
	config.on_batch = on_batch;
	config.record_max_bytes = dp_first_set(options->record_max_bytes,
					       defaults->record_max_bytes, config.record_max_bytes);
	config.read_bytes =
		dp_first_set(options->read_bytes, defaults->read_bytes, config.read_bytes);
	if (config.reorder_bytes < config.read_bytes)
		config.reorder_bytes = (uint32_t)qr_earlier(config.read_bytes, REORDER_MAX_BYTES);
	return config;
}

int quorate_reader_open_async(struct quorate_client *client, const char *log, uint32_t partition,
			      const struct quorate_reader_options *options,
			      struct quorate_reader **ret_reader)
{
	struct quorate_reader *reader;

	if (options == NULL || options->on_batch == NULL ||
	    options->record_max_bytes > DP_RECORD_MAX) {
		return DP_REFUSE(QR_CONFIG, "invalid reader options: set on_batch, and use a "
					    "record_max_bytes below 1 GiB");
	}
	reader = calloc(1, sizeof(*reader));
	if (reader == NULL)
		return dp_explain(QUORATE_NO_MEMORY);
	reader->client = client;
	(void)snprintf(reader->log, sizeof(reader->log), "%s", log);
	reader->partition = partition;
	reader->config = configure(client, options);
	reader->on_batch = options->on_batch;
	reader->user = options->user;
	LIST_INSERT_HEAD(&client->readers, reader, link);
	reader->task =
		(struct dp_task){.serve = find_partition, .close = close_reader, .context = reader};
	dp_task_attach(client, &reader->task);
	find_partition(reader);
	*ret_reader = reader;
	return QUORATE_OK;
}

int quorate_reader_open(struct quorate_client *client, const char *log, uint32_t partition,
			const struct quorate_reader_options *options,
			struct quorate_reader **ret_reader)
{
	struct quorate_reader *reader = NULL;
	int error = quorate_reader_open_async(client, log, partition, options, &reader);

	if (reader == NULL)
		return error;
	error = dp_block(client, dp_outcome_check, &reader->found);
	if (error != QUORATE_OK) {
		quorate_reader_close(reader);
		return error;
	}
	*ret_reader = reader;
	return QUORATE_OK;
}

void quorate_reader_close(struct quorate_reader *reader)
{
	if (reader == NULL)
		return;
	LIST_REMOVE(reader, link);
	dp_task_detach(reader->client, &reader->task);
	dp_fetcher_close(reader->machine);
	free(reader);
}

/** @return QUORATE_AGAIN until the reader is done. */
static int result_of(const struct quorate_reader *reader)
{
	if (reader->machine == NULL)
		return dp_outcome_report(&reader->found);
	if (!dp_fetcher_is_done(reader->machine))
		return QUORATE_AGAIN;
	if (dp_fetcher_error(reader->machine) == QR_VERSION) {
		return DP_REFUSE(QR_UNSUPPORTED,
				 "the records are compacted, and a reader returns no "
				 "keys: use quorate_consumer_open");
	}
	return quorate_explain(reader->client, (int)dp_fetcher_error(reader->machine), "read",
			       reader->log);
}

bool quorate_reader_done(const struct quorate_reader *reader, int *ret_error)
{
	int error = result_of(reader);

	if (error != QUORATE_AGAIN && ret_error != NULL)
		*ret_error = error;
	return error != QUORATE_AGAIN;
}

uint64_t quorate_reader_start(const struct quorate_reader *reader)
{
	return reader->machine != NULL ? dp_fetcher_start(reader->machine) : 0;
}

uint64_t quorate_reader_next(const struct quorate_reader *reader)
{
	return reader->machine != NULL ? dp_fetcher_next(reader->machine) : reader->config.from;
}

void quorate_reader_pause(struct quorate_reader *reader, bool paused)
{
	reader->is_paused = paused;
	if (reader->machine != NULL)
		dp_fetcher_pause(reader->machine, paused);
}

static int check_done(void *context)
{
	return result_of(context);
}

int quorate_reader_drain(struct quorate_reader *reader)
{
	return dp_block_busy(reader->client, check_done, reader);
}

bool quorate_batch_next(const struct quorate_batch *batch, size_t *cursor, const void **ret_data,
			size_t *ret_size_bytes)
{
	struct qr_reader reader =
		qr_reader_over((const uint8_t *)batch->data + *cursor, batch->size_bytes - *cursor);
	uint32_t size_bytes;

	if (batch->opaque || *cursor >= batch->size_bytes)
		return false;
	size_bytes = qr_read_u32(&reader);
	*ret_data = qr_read_bytes(&reader, size_bytes);
	if (*ret_data == NULL)
		return false; /* never: the machine checked the whole batch */
	*ret_size_bytes = size_bytes;
	*cursor = batch->size_bytes - qr_reader_left(&reader);
	return true;
}
