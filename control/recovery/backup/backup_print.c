/*
 * What a backup has of a group, for a person.
 *
 * A directory knows its groups by number. The names of logs that were made while the node ran stand
 * in its roster, which is read here and not with store_roster_load: that one mends the files, and
 * they may be a running node's. Those of the configuration come from `quorate`, which reads it.
 */
#include "control/recovery/backup/backup.h"
#include "control/recovery/tool.h"

#include "consensus/base/crc.h"
#include "consensus/wire/wire.h"

#include <endian.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define MIB (1u << 20)

/* docs/formats/log.md, "The roster" */
#define ROSTER_MAGIC 0x314c5251u
#define ROSTER_HEADER_BYTES 32u
#define ROSTER_LOG_BYTES 112u
#define ROSTER_RANGE_BYTES 8u
#define ROSTER_BYTES_MAX ((size_t)512 * QR_PARTITIONS_MAX)

uint64_t tool_wall_ns(void)
{
	struct timespec now = {0};

	(void)clock_gettime(CLOCK_REALTIME, &now);
	return (uint64_t)now.tv_sec * TOOL_NS_PER_S + (uint64_t)now.tv_nsec;
}

/* ---- names ---- */

static uint32_t get_u32(const uint8_t *at)
{
	uint32_t value;

	memcpy(&value, at, sizeof(value));
	return le32toh(value);
}

/** A roster's logs into `names`. @return false: there is none, or it does not hold. */
static bool read_roster(const struct tool_directory *directory, const char *file,
			struct tool_names *names)
{
	int fd = openat(directory->directory.fd, file, O_RDONLY | O_CLOEXEC);
	uint8_t *bytes = fd >= 0 ? malloc(ROSTER_BYTES_MAX) : NULL;
	ssize_t size = bytes != NULL ? read(fd, bytes, ROSTER_BYTES_MAX) : -1;
	size_t count = size >= (ssize_t)ROSTER_HEADER_BYTES ? get_u32(bytes + 24) : 0;
	size_t ranges = size >= (ssize_t)ROSTER_HEADER_BYTES ? get_u32(bytes + 28) : 0;

	if (fd >= 0)
		(void)close(fd);
	if (count + ranges == 0 || get_u32(bytes) != ROSTER_MAGIC ||
	    ROSTER_HEADER_BYTES + count * ROSTER_LOG_BYTES + ranges * ROSTER_RANGE_BYTES >
		    (size_t)size ||
	    qr_crc32c_around(bytes, (size_t)size, 8) != get_u32(bytes + 8)) {
		free(bytes);
		return false;
	}
	names->roster = bytes;
	names->roster_count = count;
	names->range_count = ranges;
	return true;
}

void tool_names_init(struct tool_names *ret_names, const struct tool_directory *directory,
		     const char *configured)
{
	char cluster[STORE_ROSTER_NAME_MAX + 1] = "";
	const char *colon = configured != NULL ? strchr(configured, ':') : NULL;

	*ret_names = (struct tool_names){0};
	if (!read_roster(directory, "roster", ret_names))
		(void)read_roster(directory, "roster-2", ret_names);
	if (colon == NULL || (size_t)(colon - configured) >= sizeof(cluster))
		return;
	memcpy(cluster, configured, (size_t)(colon - configured));
	/* the configuration here may be another cluster's */
	if (wire_cluster_id(cluster) == directory->identity.cluster)
		ret_names->configured = colon + 1;
}

void tool_names_fini(struct tool_names *names)
{
	free(names->roster);
	names->roster = NULL;
}

bool tool_names_is_deleted(const struct tool_names *names, qr_group group)
{
	for (size_t r = 0; r < names->range_count; r++) {
		const uint8_t *range = names->roster + ROSTER_HEADER_BYTES +
				       names->roster_count * ROSTER_LOG_BYTES +
				       r * ROSTER_RANGE_BYTES;

		if (get_u32(range) <= group && group <= get_u32(range + 4))
			return true;
	}
	return false;
}

/** Of "events=1+2,orders=3+1": name, first group, partitions. */
static void find_configured(const char *list, qr_group group, char text[TOOL_NAME_BYTES])
{
	while (list != NULL && *list != '\0') {
		size_t length = strcspn(list, "=");
		char *end = NULL;
		unsigned long first;
		unsigned long count;

		if (list[length] == '\0')
			return;
		first = strtoul(list + length + 1, &end, 10);
		count = *end == '+' ? strtoul(end + 1, &end, 10) : 0;
		if (group >= first && group - first < count && length <= STORE_ROSTER_NAME_MAX) {
			(void)snprintf(text, TOOL_NAME_BYTES, "%.*s/%lu, ", (int)length, list,
				       group - first);
			return;
		}
		list = *end == ',' ? end + 1 : NULL;
	}
}

void tool_names_find(const struct tool_names *names, qr_group group, char ret_text[TOOL_NAME_BYTES])
{
	ret_text[0] = '\0';
	if (group == 0) {
		(void)snprintf(ret_text, TOOL_NAME_BYTES, "_control, ");
		return;
	}
	find_configured(names->configured, group, ret_text);
	for (size_t i = 0; i < names->roster_count && names->roster != NULL; i++) {
		const uint8_t *log = names->roster + ROSTER_HEADER_BYTES + i * ROSTER_LOG_BYTES;

		if (get_u32(log) == group) {
			(void)snprintf(ret_text, TOOL_NAME_BYTES, "%.*s/%u, ",
				       STORE_ROSTER_NAME_MAX, (const char *)log + 48,
				       get_u32(log + 4));
		}
	}
}

/* ---- what a backup has ---- */

void tool_backup_print(FILE *stream, const struct store_backup_group *begin,
		       const struct store_backup_end *end)
{
	tool_backup_print_named(stream, "", begin, end);
}

void tool_backup_print_named(FILE *stream, const char *name, const struct store_backup_group *begin,
			     const struct store_backup_end *end)
{
	unsigned long long before = begin->before.index;
	uint64_t now_ns = tool_wall_ns();

	if (end->last.index == 0) {
		(void)fprintf(stream, "group %u: %snothing committed\n", end->group, name);
		return;
	}
	(void)fprintf(
		stream,
		"group %u: %sentries %llu to %llu, %llu records from offset %llu on, %.1f MiB, "
		"term %llu",
		end->group, name, before + 1, (unsigned long long)end->last.index,
		(unsigned long long)(end->last.offset - begin->before.offset),
		(unsigned long long)begin->before.offset,
		(double)end->blocks * QR_BLOCK_BYTES / MIB, (unsigned long long)end->last.term);
	if (end->time_ns != 0 && end->time_ns <= now_ns) {
		(void)fprintf(stream, ", the newest %.1f s old",
			      (double)(now_ns - end->time_ns) / TOOL_NS_PER_S);
	}
	(void)fprintf(stream, "\n");
}
