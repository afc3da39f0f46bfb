/*
 * The common part of writers and consumers. Owns no memory.
 */
#include "dataplane/client/records/handle.h"

#include "consensus/base/assert.h"
#include "consensus/base/log_settings.h"

#define POLICY_AGE_NS (1000 * QR_MS) /* an older description refuses no record */
#define REPORT_WINDOW_NS (100 * QR_MS)
#define USUAL_MAX_BYTES (1u << 20) /* of a record, unless the log or the nodes set a limit */

int dp_handle_init(struct dp_handle *handle, struct quorate_client *client, const char *log,
		   const char *verb)
{
	size_t length = log != NULL ? strnlen(log, sizeof(handle->log)) : 0;
	const char *stored = SEAL_LOG_NAME(length != 0 ? log : "");

	if (length == 0 || strlen(stored) > WIRE_NAME_MAX) {
		return DP_REFUSE(QR_CONFIG, "log: give a name of 1 to %d bytes",
				 KAFKA_TOPIC_MAX_BYTES);
	}
	*handle = (struct dp_handle){.client = client, .verb = verb};
	memcpy(handle->log, log, length);
	memcpy(handle->stored, stored, strlen(stored) + 1);
	return QUORATE_OK;
}

void dp_handle_note_served(struct dp_handle *handle, qr_ns now_ns)
{
	if (dp_was_absent(handle->client, now_ns - handle->served_ns)) {
		handle->lookup = (struct dp_lookup_state){0};
		handle->search_error = QUORATE_OK;
	}
	handle->served_ns = now_ns;
}

bool dp_handle_find(struct dp_handle *handle)
{
	uint32_t count = 0;
	int error;

	if (handle->error != QUORATE_OK || handle->partition_count != 0)
		return handle->error == QUORATE_OK;
	/* The log that the client knows by this name may have been deleted, or moved. */
	error = dp_lookup_all(handle->client, &handle->lookup, DP_DEPTH_MAJORITY);
	if (error == QUORATE_OK)
		error = dp_lookup_log(handle->client, &handle->lookup, handle->log, &count);
	if (error == QUORATE_OK && count > DP_LOG_PARTITIONS_MAX) {
		error = DP_REFUSE(QR_UNSUPPORTED,
				  "the log has %u partitions, and this libquorate handles %u: "
				  "install a newer one",
				  count, DP_LOG_PARTITIONS_MAX);
	}
	if (error == QUORATE_OK) {
		handle->partition_count = count;
		handle->first_group = dp_lookup_known(handle->client, handle->stored, 0)->group;
		handle->record_max_bytes =
			dp_lookup_policy(handle->client, handle->first_group).record_max_bytes;
	} else if (dp_error_may_pass(error)) {
		handle->search_error = error;
		handle->reason = *quorate_own_reason();
		handle->reported_ns = 0;
		handle->lookup = (struct dp_lookup_state){0};
		(void)dp_lookup_all(handle->client, &handle->lookup, DP_DEPTH_MAJORITY);
	} else if (error != QUORATE_AGAIN) {
		dp_handle_end(handle, error);
	}
	return error == QUORATE_OK;
}

int dp_handle_check_search(struct dp_handle *handle)
{
	if (handle->error != QUORATE_OK)
		return dp_handle_error(handle);
	if (handle->search_error == QUORATE_OK || handle->partition_count != 0 ||
	    dp_handle_may_retry(handle, handle->client->may_block))
		return QUORATE_AGAIN;
	(void)dp_handle_report(handle);
	*quorate_own_reason() = handle->reason;
	return handle->search_error;
}

int dp_handle_check_found(void *context)
{
	struct dp_handle *handle = context;

	return dp_handle_find(handle) ? QUORATE_OK : dp_handle_check_search(handle);
}

/** The count by the client's description, if that has all added partitions of this very log. */
static uint32_t count_described(const struct dp_handle *handle)
{
	const struct quorate_client *client = handle->client;
	const struct quorate_partition *first = dp_lookup_known(client, handle->stored, 0);
	size_t count =
		dp_count_partitions(client->partitions, client->partition_count, handle->log);

	if (first == NULL || first->group != handle->first_group || count > DP_LOG_PARTITIONS_MAX)
		return 0;
	for (uint32_t p = handle->partition_count; p < count; p++) {
		if (dp_lookup_known(client, handle->stored, p) == NULL)
			return 0;
	}
	return (uint32_t)count;
}

uint32_t dp_handle_watch(struct dp_handle *handle)
{
	struct dp_metadata *metadata = &handle->client->metadata;

	if (handle->partition_count == 0)
		return 0;
	metadata->is_watched = true;
	if (handle->watched_edition != metadata->edition) {
		handle->watched_edition = metadata->edition;
		handle->known_count = count_described(handle);
		handle->record_max_bytes =
			dp_lookup_policy(handle->client, handle->first_group).record_max_bytes;
	}
	return (uint32_t)qr_later(handle->known_count, handle->partition_count);
}

uint32_t dp_handle_count_original(const struct dp_handle *handle)
{
	uint32_t count = handle->partition_count;

	for (; count != 0; count--) {
		const struct quorate_partition *last =
			dp_lookup_known(handle->client, handle->log, count - 1);

		if (last == NULL)
			return 0;
		if (last->group == handle->first_group + count - 1)
			break;
	}
	return count;
}

int dp_handle_locate(const struct dp_handle *handle, uint32_t partition,
		     struct dp_location *ret_location)
{
	const struct quorate_partition *found =
		dp_lookup_known(handle->client, handle->stored, partition);

	if (found == NULL)
		return dp_handle_explain(handle, partition, QUORATE_NOT_FOUND);
	*ret_location = dp_location_of(found);
	return QUORATE_OK;
}

int dp_handle_check_record(struct dp_handle *handle, uint32_t size_bytes)
{
	struct quorate_client *client = handle->client;

	if (size_bytes > qr_record_limit(handle->record_max_bytes, USUAL_MAX_BYTES)) {
		if (dp_time_now() > client->metadata.ended_ns + POLICY_AGE_NS) {
			(void)dp_metadata_request(&client->metadata, DP_DEPTH_MAJORITY,
						  dp_time_now() + client->timeout_ns);
			return QUORATE_AGAIN;
		}
		(void)dp_handle_watch(handle);
	}
	if (handle->record_max_bytes == 0 || size_bytes <= handle->record_max_bytes)
		return QUORATE_OK;
	return dp_because(
		DP_CAUSE_LOG_LIMIT,
		DP_REFUSE(
			QR_TOO_LARGE,
			"the record with its key and headers is over the log's limit of %u bytes: "
			"shorten it, or use 'quorate log alter %s --record-max'",
			handle->record_max_bytes, handle->log));
}

void dp_handle_end(struct dp_handle *handle, int error)
{
	QR_ASSERT(error != QUORATE_OK && error != QUORATE_AGAIN);
	if (handle->error != QUORATE_OK)
		return;
	handle->error = error;
	handle->reported_ns = 0;
	handle->reason = *quorate_own_reason();
}

int dp_handle_error(const struct dp_handle *handle)
{
	if (handle->error != QUORATE_OK)
		*quorate_own_reason() = handle->reason;
	return handle->error;
}

int dp_handle_report(struct dp_handle *handle)
{
	if (handle->reported_ns == 0)
		handle->reported_ns = dp_time_now();
	return dp_handle_error(handle);
}

bool dp_handle_may_retry(const struct dp_handle *handle, bool may_block)
{
	return handle->reported_ns != 0 &&
	       (may_block || dp_time_now() > handle->reported_ns + REPORT_WINDOW_NS);
}

int dp_handle_explain(const struct dp_handle *handle, uint32_t partition, int error)
{
	char shown[DP_SHOWN_BYTES];
	struct dp_reason cause;

	if (error == QUORATE_NOT_FOUND && partition >= handle->partition_count) {
		return dp_because(DP_CAUSE_NO_PARTITION,
				  DP_REFUSE(QR_NOT_FOUND,
					    "log '%s' has no partition %u: choose one from 0 to %u",
					    dp_settings_show(handle->log, shown), partition,
					    handle->partition_count - 1));
	}
	(void)quorate_explain(handle->client, error, handle->verb, handle->log);
	if (error == QUORATE_DENIED) /* rights are those of the whole log */
		return error;
	cause = *quorate_own_reason();
	return DP_REFUSE((enum qr_error)error, "partition %u: %s", partition, cause.text);
}

int dp_handle_explain_denied_fence(const struct dp_handle *handle)
{
	char shown[DP_SHOWN_BYTES];

	if (dp_access_is_barred(handle->client->udp.access, dp_time_now()))
		return quorate_explain(handle->client, QUORATE_DENIED, handle->verb, handle->log);
	return DP_REFUSE(QR_DENIED,
			 "these credentials have no right to change the fence of '%s': that needs "
			 "append, and a new fence or a lift also needs trim or admin; ask an "
			 "administrator for trim, or to run 'quorate append --fence' or "
			 "'--lift-fence' once",
			 dp_settings_show(handle->log, shown));
}

int dp_handle_lack_memory(void)
{
	return DP_REFUSE(QR_NO_MEMORY, "out of memory: free some, or lower buffer_bytes");
}

void dp_handle_put(void *array, size_t size, size_t index, const void *own, size_t own_bytes)
{
	uint8_t *element = (uint8_t *)array + index * size;

	memcpy(element, own, size < own_bytes ? size : own_bytes);
	if (size > own_bytes)
		memset(element + own_bytes, 0, size - own_bytes);
	memcpy(element, &size, sizeof(size));
}

int dp_handle_explain_unsupported(const struct dp_handle *handle, uint32_t partition)
{
	return DP_REFUSE(QR_UNSUPPORTED,
			 "partition %u of '%s' does not support this request yet: start and "
			 "upgrade all of its nodes",
			 partition, handle->log);
}
