/* Reads the names in names.h. A missing or damaged roster only leaves names out. */
#include "control/recovery/backup/names.h"

#include "consensus/base/crc.h"
#include "consensus/wire/wire.h"
#include "control/recovery/archive/catalog.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* docs/formats/log.md, "The roster". Its own reader locks and mends, so it cannot be used. */
#define ROSTER_MAGIC 0x314c5251u
#define ROSTER_CRC_AT 8u
#define ROSTER_COUNTS_AT 24u
#define ROSTER_HEADER_BYTES 32u
#define ROSTER_LOG_BYTES 112u
#define ROSTER_NAME_AT 48u
#define ROSTER_RANGE_BYTES 8u
#define ROSTER_BYTES_MAX ((size_t)512 * QR_PARTITIONS_MAX)

static uint32_t get_u32(const uint8_t *at)
{
	struct qr_reader reader = qr_reader_over(at, sizeof(uint32_t));

	return qr_read_u32(&reader);
}

static const struct tool_name *find(const struct tool_names *names, qr_group group)
{
	TOOL_EACH (const struct tool_name, name, names->partitions) {
		if (name->group == group)
			return name;
	}
	return NULL;
}

static void add(struct tool_names *names, qr_group group, const char *log, size_t log_bytes,
		uint32_t partition)
{
	struct tool_name name = {.group = group};

	(void)snprintf(name.text, sizeof(name.text), "%.*s/%u",
		       (int)qr_earlier(log_bytes, STORE_ROSTER_NAME_MAX), log, partition);
	archive_buffer_add(&names->partitions, &name, sizeof(name));
}

static bool parse_roster(struct tool_names *names, const uint8_t *bytes, size_t size_bytes)
{
	const uint8_t *at = bytes + ROSTER_HEADER_BYTES;
	size_t log_count = get_u32(bytes + ROSTER_COUNTS_AT);
	size_t ranges_bytes =
		(size_t)get_u32(bytes + ROSTER_COUNTS_AT + sizeof(uint32_t)) * ROSTER_RANGE_BYTES;

	if (get_u32(bytes) != ROSTER_MAGIC ||
	    ROSTER_HEADER_BYTES + log_count * ROSTER_LOG_BYTES + ranges_bytes > size_bytes ||
	    qr_crc32c_around(bytes, size_bytes, ROSTER_CRC_AT) != get_u32(bytes + ROSTER_CRC_AT))
		return false;
	for (; log_count != 0; log_count--, at += ROSTER_LOG_BYTES) {
		add(names, get_u32(at), (const char *)at + ROSTER_NAME_AT, STORE_ROSTER_NAME_MAX,
		    get_u32(at + sizeof(qr_group)));
	}
	archive_buffer_add(&names->deleted, at, ranges_bytes);
	return true;
}

static bool read_roster(struct tool_names *names, int folder, const char *file)
{
	int fd = openat(folder, file, O_RDONLY | O_CLOEXEC);
	uint8_t *bytes = fd >= 0 ? malloc(ROSTER_BYTES_MAX) : NULL;
	ssize_t size = bytes != NULL ? read(fd, bytes, ROSTER_BYTES_MAX) : -1;
	bool is_read =
		size >= (ssize_t)ROSTER_HEADER_BYTES && parse_roster(names, bytes, (size_t)size);

	if (fd >= 0)
		(void)close(fd);
	free(bytes);
	return is_read;
}

static void add_configured(struct tool_names *names, const char *list)
{
	while (list != NULL && strchr(list, '=') != NULL) {
		size_t length = strcspn(list, "=");
		char *end;
		qr_group first = (qr_group)strtoul(list + length + 1, &end, 10);
		uint64_t count = *end == '+' ? strtoul(end + 1, &end, 10) : 0;

		for (uint32_t p = 0; p < qr_earlier(count, QR_PARTITIONS_MAX); p++) {
			if (find(names, first + p) == NULL)
				add(names, first + p, list, length, p);
		}
		list = *end == ',' ? end + 1 : NULL;
	}
}

void tool_names_init(struct tool_names *ret_names, int folder, uint64_t cluster)
{
	const char *configured = secure_getenv("QUORATE_NAMES");
	const char *colon = configured != NULL ? strchr(configured, ':') : NULL;
	char name[STORE_ROSTER_NAME_MAX + 1] = "";

	*ret_names = (struct tool_names){0};
	if (!read_roster(ret_names, folder, "roster"))
		(void)read_roster(ret_names, folder, "roster-2");
	if (colon == NULL || (size_t)(colon - configured) >= sizeof(name))
		return;
	memcpy(name, configured, (size_t)(colon - configured));
	if (wire_cluster_id(name) == cluster) /* The configuration may be another cluster's. */
		add_configured(ret_names, colon + 1);
}

void tool_names_fini(struct tool_names *names)
{
	archive_buffer_fini(&names->partitions);
	archive_buffer_fini(&names->deleted);
}

bool tool_names_is_deleted(const struct tool_names *names, qr_group group)
{
	for (size_t at = 0; at < names->deleted.size_bytes; at += ROSTER_RANGE_BYTES) {
		const uint8_t *range = names->deleted.data + at;

		if (get_u32(range) <= group && group <= get_u32(range + sizeof(group)))
			return true;
	}
	return false;
}

void tool_names_find(const struct tool_names *names, qr_group group, char ret_text[TOOL_NAME_BYTES])
{
	const struct tool_name *name = find(names, group);

	ret_text[0] = '\0';
	if (group == 0 || name != NULL) {
		(void)snprintf(ret_text, TOOL_NAME_BYTES, "%.*s, ", TOOL_NAME_BYTES - 3,
			       group == 0 ? "_control" : name->text);
	}
}
