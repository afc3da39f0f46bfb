/*
 * Records and snapshots for tests of the registry.
 */
#include "tests/unit/services/registry/rig.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

json_t *registry_rig_json(const char *format, ...)
{
	va_list arguments;
	json_t *value;
	char *text;

	va_start(arguments, format);
	text = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	for (char *at = text; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	value = json_loads(text, JSON_DECODE_ANY, NULL);
	QR_ASSERT(value != NULL);
	free(text);
	return value;
}

char *registry_rig_record(const char *type, const char *id, const char *by, uint64_t at_ms,
			  json_t *args)
{
	json_t *record = json_pack("{si ss ss ss sI so}", "v", 1, "type", type, "id", id, "by", by,
				   "at_ms", (json_int_t)at_ms, "args", args);
	char *text = json_dumps(record, JSON_COMPACT);

	QR_ASSERT(text != NULL);
	json_decref(record);
	return text;
}

struct ctl_outcome registry_rig_apply(struct ctl_registry *registry, const char *type,
				      const char *id, const char *by, json_t *args)
{
	uint64_t offset = ctl_registry_next(registry);
	struct ctl_outcome outcome;
	char own[32];
	char *text;

	(void)snprintf(own, sizeof(own), "%" PRIu64, offset);
	text = registry_rig_record(type, id != NULL ? id : own, by, offset, args);
	ctl_registry_apply(registry, offset, text, strlen(text), &outcome);
	free(text);
	return outcome;
}

char *registry_rig_save(struct ctl_registry_frozen *frozen)
{
	char *lines = NULL;
	size_t lines_bytes = 0;
	FILE *stream = open_memstream(&lines, &lines_bytes);
	size_t size_bytes;
	char *piece;
	int failed;

	QR_ASSERT(stream != NULL);
	while ((piece = ctl_registry_piece(frozen, &size_bytes)) != NULL) {
		QR_ASSERT(size_bytes <= CTL_REGISTRY_PIECE_MAX);
		QR_ASSERT(strcspn(piece, "\n") == size_bytes);
		fprintf(stream, "%s\n", piece);
		free(piece);
	}
	failed = fclose(stream);
	QR_ASSERT(failed == 0);
	ctl_registry_thaw(frozen);
	return lines;
}

enum qr_error registry_rig_restore(const char *lines, size_t size_bytes,
				   struct ctl_registry **ret_registry)
{
	struct ctl_registry *registry = ctl_registry_create();
	enum qr_error error = QR_OK;
	bool is_whole = false;

	for (size_t at = 0; at < size_bytes && error == QR_OK;) {
		const char *end = memchr(lines + at, '\n', size_bytes - at);
		size_t length = end != NULL ? (size_t)(end - lines) - at : size_bytes - at;

		error = ctl_registry_restore(registry, lines + at, length, &is_whole);
		at += length + 1;
	}
	if (error == QR_OK && is_whole) {
		*ret_registry = registry;
		return QR_OK;
	}
	ctl_registry_destroy(registry);
	return error != QR_OK ? error : QR_NOT_FOUND;
}

struct ctl_registry *registry_rig_copy(const struct ctl_registry *registry)
{
	char *lines = registry_rig_save(ctl_registry_freeze(registry));
	struct ctl_registry *copy = NULL;
	enum qr_error error = registry_rig_restore(lines, strlen(lines), &copy);

	QR_ASSERT(error == QR_OK);
	free(lines);
	return copy;
}
