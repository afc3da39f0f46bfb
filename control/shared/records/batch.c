/*
 * Each record of a batch owns one allocation: its headers, and then all its bytes. Consecutive
 * records with the same key share the first one's copy.
 */
#include "control/shared/records/batch.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

static const void *copy(char **to, const void *data, size_t size_bytes)
{
	char *start = *to;

	if (size_bytes != 0)
		memcpy(start, data, size_bytes);
	*to += size_bytes;
	return start;
}

/* Returns the last record's key if it equals this record's, and otherwise NULL. */
static const void *find_key(const struct ctl_batch *batch, const struct quorate_record *record)
{
	const struct quorate_record *last;

	if (batch->count == 0 || record->key_bytes == 0)
		return NULL;
	last = &batch->records[batch->count - 1];
	if (last->key_bytes != record->key_bytes)
		return NULL;
	return memcmp(last->key, record->key, record->key_bytes) == 0 ? last->key : NULL;
}

void ctl_batch_reserve(struct ctl_batch *batch, size_t more)
{
	batch->capacity = batch->count + more;
	batch->records = ctl_heap_resize(batch->records, batch->capacity, sizeof(*batch->records));
	batch->lines = ctl_heap_resize(batch->lines, batch->capacity, sizeof(*batch->lines));
}

void ctl_batch_add(struct ctl_batch *batch, const struct quorate_record *record, uint64_t line)
{
	size_t size_bytes = record->value_bytes + record->key_bytes;
	const void *key = find_key(batch, record);
	struct quorate_header *headers;
	struct quorate_record *own;
	char *to;

	if (batch->count == batch->capacity)
		ctl_batch_reserve(batch, batch->count + 16);
	for (size_t i = 0; i < record->header_count; i++)
		size_bytes += record->headers[i].name_bytes + record->headers[i].value_bytes;
	headers = ctl_heap_take(1, record->header_count * sizeof(*headers) + size_bytes + 1 -
					   (key != NULL ? record->key_bytes : 0));
	to = (char *)(headers + record->header_count);
	for (size_t i = 0; i < record->header_count; i++) {
		headers[i] = record->headers[i];
		headers[i].name = copy(&to, headers[i].name, headers[i].name_bytes);
		headers[i].value = copy(&to, headers[i].value, headers[i].value_bytes);
	}
	own = &batch->records[batch->count];
	*own = *record;
	own->headers = headers;
	if (record->value != NULL)
		own->value = copy(&to, record->value, record->value_bytes);
	if (record->key != NULL)
		own->key = key != NULL ? key : copy(&to, record->key, record->key_bytes);
	batch->lines[batch->count++] = line;
	batch->size_bytes += size_bytes;
}

void ctl_batch_fini(struct ctl_batch *batch)
{
	for (size_t i = 0; i < batch->count; i++)
		free((void *)batch->records[i].headers);
	free(batch->records);
	free(batch->lines);
}
