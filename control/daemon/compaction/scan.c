/* Owns a consumer for the length of each pass. Nothing here is durable. */
#include "control/daemon/compaction/scan.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"
#include "dataplane/client/internal/kafka_batch.h"

#include <stdlib.h>

uint64_t ctl_scan_source_bytes(const struct ctl_scan *scan)
{
	return qr_blocks_for(scan->stored_bytes) * (uint64_t)QR_BLOCK_BYTES;
}

static void visit_records(struct ctl_scan *scan, const struct dp_read_batch *batch)
{
	struct qr_reader reader = qr_reader_over(batch->body.data, batch->body.size_bytes);
	struct wire_survivor stored = {batch->offset, batch->time_ns, {reader.at, 0}};
	bool is_attributed = batch->kind == WIRE_CHUNK_ATTRIBUTED;
	struct wire_record record;

	while (scan->next < scan->end &&
	       wire_record_next(&reader, is_attributed, &record) == QR_OK) {
		stored.record.size_bytes =
			is_attributed ? (size_t)(reader.at - stored.record.data) : 0;
		scan->is_halted = !scan->visit(scan->context, &stored, &record);
		if (scan->is_halted)
			return;
		scan->next = ++stored.offset;
		scan->time_ns = batch->time_ns;
		stored.record.data = reader.at;
	}
}

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct ctl_scan *scan = context;
	struct dp_read_batch native = {0};
	qr_offset first = scan->next;
	enum qr_error error;

	if (scan->is_halted || scan->next == scan->end)
		return;
	if (batch->time_ns != scan->time_ns) /* another entry, which begins with a new block */
		scan->stored_bytes = ctl_scan_source_bytes(scan);
	if (batch->kind == WIRE_CHUNK_GAP) {
		scan->next = qr_earlier(batch->offset + batch->count, scan->end);
		scan->time_ns = batch->time_ns;
	} else if (batch->kind != WIRE_CHUNK_OPAQUE) {
		visit_records(scan, batch);
	} else if ((error = dp_kafka_expand(batch, scan->next, &scan->scratch, &native)) == QR_OK) {
		visit_records(scan, &native);
		free((void *)native.body.data);
	} else {
		scan->is_halted = true;
		scan->obstacle = error == QR_NO_MEMORY ? error : QR_MALFORMED;
	}
	scan->stored_bytes += batch->body.size_bytes * (scan->next - first) / batch->count;
}

void ctl_scan_begin(struct ctl_scan *scan, struct dp_client *client,
		    struct dp_fetcher_config config)
{
	struct qr_arena arena = {0};

	QR_ASSERT(scan->consumer == NULL && scan->next <= scan->end);
	config.from = scan->next;
	config.attributes = true;
	config.on_batch = on_batch;
	config.context = scan;
	(void)dp_fetcher_create(&arena, client, &config);
	scan->memory = ctl_heap_arena(&arena);
	scan->consumer = dp_fetcher_create(&arena, client, &config);
	QR_ASSERT(scan->consumer != NULL);
	scan->is_halted = false;
	scan->obstacle = QR_OK;
}

static void remove_consumer(struct ctl_scan *scan)
{
	dp_fetcher_remove(scan->consumer);
	free(scan->memory);
	scan->consumer = NULL;
}

enum qr_error ctl_scan_finish(struct ctl_scan *scan)
{
	enum qr_error error = QR_OK;

	if (!scan->is_halted && scan->next != scan->end) {
		if (!dp_fetcher_is_done(scan->consumer))
			return QR_AGAIN;
		error = dp_fetcher_error(scan->consumer);
	}
	remove_consumer(scan);
	return error;
}

void ctl_scan_fini(struct ctl_scan *scan)
{
	if (scan->consumer != NULL)
		remove_consumer(scan);
	free(scan->scratch);
}
