/*
 * The roster as bytes, for the two files that hold it (copies.c). Behind their header, whose own
 * word is lost_below, little-endian:
 *
 *   24 logs u32, 28 closed ranges u32; then the logs, the ranges and further settings
 *   log      0 group, 4 partition, 8 hosts, 16 founders, 24 retention bytes, 32 retention ns,
 *            40 durability u8, 41 waits u8, 42 left u8, 43 zero, 48 name with zeros
 *   range    0 first, 4 last
 *   setting  0 group, 4 row (consensus/base/log_settings.h), 8 value
 *
 * The archive's timeline is a setting of no group. Releases that would ignore it refuse the file.
 */
#include "storage/io/roster.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"
#include "storage/format/put.h"
#include "storage/io/copies.h"
#include "storage/io/internal.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#define HEADER_BYTES 32
#define LOG_BYTES 112
#define RANGE_BYTES 8
#define SETTING_BYTES 16
#define NO_GROUP UINT32_MAX
#define ROWS_IN_LOG 3	 /* settings with a fixed place in a log's bytes */
#define VERSION_SHIFT 16 /* the bits of the serial below it count the saves of one version */
#define BYTES_MAX                                                                                  \
	(HEADER_BYTES + SETTING_BYTES +                                                            \
	 STORE_ROSTER_LOGS_MAX * (LOG_BYTES + (QR_SETTING_COUNT - ROWS_IN_LOG) * SETTING_BYTES) +  \
	 STORE_ROSTER_CLOSED_MAX * RANGE_BYTES)

static const struct io_copies files = {
	.names = {"roster", "roster-2"},
	.magic = 0x314c5251u, /* "QRL1" */
	.bytes_max = BYTES_MAX,
	.what = "the logs that were created while the node ran",
};

/* ---- the list ---- */

/** The log's place in `logs`, or where it would stand. */
static uint32_t place_of(const struct store_roster *roster, qr_group group)
{
	return QR_SEARCH(roster->logs, roster->log_count, group, group);
}

struct store_roster_log *store_roster_log_of(const struct store_roster *roster, qr_group group)
{
	uint32_t at = place_of(roster, group);

	return at < roster->log_count && roster->logs[at].group == group ? &roster->logs[at] : NULL;
}

bool store_roster_is_closed(const struct store_roster *roster, qr_group group)
{
	const struct store_roster_ranges closed = {roster->closed, roster->closed_count};

	return store_roster_ranges_have(&closed, group);
}

void store_roster_add(struct store_roster *roster, const struct store_roster_log *log)
{
	uint32_t at = place_of(roster, log->group);

	QR_ASSERT(roster->log_count < STORE_ROSTER_LOGS_MAX);
	QR_ASSERT(at == roster->log_count || roster->logs[at].group != log->group);
	memmove(&roster->logs[at + 1], &roster->logs[at],
		(roster->log_count - at) * sizeof(roster->logs[0]));
	roster->logs[at] = *log;
	roster->log_count++;
}

void store_roster_copy(struct store_roster *to, const struct store_roster *from)
{
	to->serial = from->serial;
	to->lost_below = from->lost_below;
	to->timeline = from->timeline;
	to->log_count = from->log_count;
	to->closed_count = from->closed_count;
	memcpy(to->logs, from->logs, from->log_count * sizeof(from->logs[0]));
	memcpy(to->closed, from->closed, from->closed_count * sizeof(from->closed[0]));
}

/** Replace `removed` ranges from position `at` on by one range. */
static void replace_ranges(struct store_roster *roster, uint32_t at, uint32_t removed,
			   struct store_roster_range range)
{
	memmove(&roster->closed[at + 1], &roster->closed[at + removed],
		(roster->closed_count - at - removed) * sizeof(roster->closed[0]));
	roster->closed[at] = range;
	roster->closed_count += 1 - removed;
}

bool store_roster_close_range(struct store_roster *roster, struct store_roster_range range)
{
	struct store_roster_range *closed = roster->closed;
	uint32_t from = place_of(roster, range.first);
	uint32_t until = place_of(roster, range.last + 1);
	uint32_t at = QR_SEARCH(closed, roster->closed_count, last, range.first - 1);
	uint32_t end = at;

	QR_ASSERT(range.first != 0 && range.first <= range.last && range.last != UINT32_MAX);
	memmove(&roster->logs[from], &roster->logs[until],
		(roster->log_count - until) * sizeof(roster->logs[0]));
	roster->log_count -= until - from;
	if (at < roster->closed_count && closed[at].first <= range.first &&
	    closed[at].last >= range.last)
		return until != from;
	for (; end < roster->closed_count && closed[end].first <= range.last + 1; end++) {
		range.first = closed[end].first < range.first ? closed[end].first : range.first;
		range.last = closed[end].last > range.last ? closed[end].last : range.last;
	}
	/*
	 * A full list forgets its oldest range. Joining that range with the next one would delete
	 * the numbers between them, which may belong to a log that this node has yet to learn of.
	 */
	if (end == at && roster->closed_count == STORE_ROSTER_CLOSED_MAX) {
		replace_ranges(roster, 0, 2, closed[1]);
		at = end = at != 0 ? at - 1 : 0;
	}
	replace_ranges(roster, at, end - at, range);
	return true;
}

void store_roster_close(struct store_roster *roster, qr_group group)
{
	(void)store_roster_close_range(roster, (struct store_roster_range){group, group});
}

uint64_t store_roster_version(const struct store_roster *roster)
{
	return roster->serial >> VERSION_SHIFT;
}

bool store_roster_raise_version(struct store_roster *roster, uint64_t version)
{
	QR_ASSERT(version <= STORE_ROSTER_VERSION_MAX);
	if (version <= store_roster_version(roster))
		return false;
	roster->serial = version << VERSION_SHIFT;
	return true;
}

/* ---- bytes ---- */

static void put_log(uint8_t *at, const struct store_roster_log *log)
{
	uint64_t age_ms = log->settings.retention_age_ms;

	store_put_u32(at, log->group);
	store_put_u32(at + 4, log->partition);
	store_put_u64(at + 8, log->hosts);
	store_put_u64(at + 16, log->founders);
	store_put_u64(at + 24, log->settings.retention_bytes);
	store_put_u64(at + 32, age_ms == QR_AS_CONFIGURED ? age_ms : age_ms * QR_MS);
	at[40] = (uint8_t)log->settings.durability;
	at[41] = log->waits;
	at[42] = log->left;
	memcpy(at + 48, log->name, sizeof(log->name));
}

/** @return how many bytes that are. */
static size_t encode(const struct store_roster *roster, uint8_t *bytes)
{
	uint8_t *at = bytes + HEADER_BYTES;

	memset(bytes, 0, HEADER_BYTES + (size_t)roster->log_count * LOG_BYTES);
	store_put_u32(bytes + IO_COPIES_WORD, roster->lost_below);
	store_put_u32(bytes + 24, roster->log_count);
	store_put_u32(bytes + 28, roster->closed_count);
	for (uint32_t l = 0; l < roster->log_count; l++, at += LOG_BYTES)
		put_log(at, &roster->logs[l]);
	for (uint32_t r = 0; r < roster->closed_count; r++, at += RANGE_BYTES) {
		store_put_u32(at, roster->closed[r].first);
		store_put_u32(at + 4, roster->closed[r].last);
	}
	for (uint32_t l = 0; l < roster->log_count; l++) {
		const struct store_roster_log *log = &roster->logs[l];

		for (unsigned row = ROWS_IN_LOG; row < QR_SETTING_COUNT; row++) {
			if (qr_settings_omit(&log->settings, row, log->group))
				continue;
			store_put_u32(at, log->group);
			store_put_u32(at + 4, row);
			store_put_u64(at + 8, log->settings.values[row]);
			at += SETTING_BYTES;
		}
	}
	if (roster->timeline != 0) {
		store_put_u32(at, NO_GROUP);
		store_put_u32(at + 4, 0);
		store_put_u64(at + 8, roster->timeline);
		at += SETTING_BYTES;
	}
	return (size_t)(at - bytes);
}

static void read_log(struct qr_reader *reader, struct store_roster_log *log)
{
	const uint8_t *rest;
	qr_ns age_ns;

	log->group = qr_read_u32(reader);
	log->partition = qr_read_u32(reader);
	log->hosts = qr_read_u64(reader);
	log->founders = qr_read_u64(reader);
	log->settings = qr_settings_unset(log->settings, log->group);
	log->settings.retention_bytes = qr_read_u64(reader);
	age_ns = qr_read_u64(reader);
	log->settings.retention_age_ms = age_ns == QR_AS_CONFIGURED ? age_ns : age_ns / QR_MS;
	log->settings.durability = qr_read_u8(reader);
	log->waits = qr_read_u8(reader) != 0;
	log->left = qr_read_u8(reader) != 0;
	(void)qr_read_bytes(reader, 5);
	rest = qr_read_bytes(reader, sizeof(log->name));
	if (rest != NULL)
		memcpy(log->name, rest, sizeof(log->name));
	log->name[STORE_ROSTER_NAME_MAX] = '\0';
}

/** @return whether it is one; else it may be written in part. */
static bool decode(const struct io_copy *copy, struct store_roster *roster)
{
	struct qr_reader reader = qr_reader_over(copy->bytes, copy->size_bytes);

	(void)qr_read_bytes(&reader, IO_COPIES_WORD);
	roster->lost_below = qr_read_u32(&reader);
	roster->serial = qr_read_u64(&reader);
	roster->log_count = qr_read_u32(&reader);
	roster->closed_count = qr_read_u32(&reader);
	if (roster->log_count > STORE_ROSTER_LOGS_MAX ||
	    roster->closed_count > STORE_ROSTER_CLOSED_MAX)
		return false;
	for (uint32_t l = 0; l < roster->log_count; l++)
		read_log(&reader, &roster->logs[l]);
	for (uint32_t r = 0; r < roster->closed_count; r++) {
		roster->closed[r].first = qr_read_u32(&reader);
		roster->closed[r].last = qr_read_u32(&reader);
	}
	roster->timeline = 0;
	while (!reader.failed && qr_reader_left(&reader) >= SETTING_BYTES) {
		qr_group group = qr_read_u32(&reader);
		struct store_roster_log *log = store_roster_log_of(roster, group);
		uint32_t row = qr_read_u32(&reader);

		if (group == NO_GROUP && row == 0) {
			roster->timeline = qr_read_u64(&reader);
			continue;
		}
		if (log == NULL || row < ROWS_IN_LOG || row >= QR_SETTING_COUNT)
			return false;
		log->settings.values[row] = qr_read_u64(&reader);
	}
	return !reader.failed && qr_reader_left(&reader) == 0;
}

/* ---- files ---- */

static void empty(struct store_roster *roster)
{
	roster->serial = 0;
	roster->lost_below = 0;
	roster->timeline = 0;
	roster->log_count = 0;
	roster->closed_count = 0;
}

enum qr_error store_roster_load(struct store_directory *directory, struct store_roster *roster,
				struct store_problem *ret_problem)
{
	struct io_copy copy = {.bytes = malloc(BYTES_MAX + 1)};
	enum qr_error error;

	if (copy.bytes == NULL)
		return store_problem_set(ret_problem, QR_NO_MEMORY, "out of memory");
	error = io_copies_load(directory->fd, &files, &copy, ret_problem);
	if (error == QR_OK && !decode(&copy, roster)) {
		error = store_problem_set(ret_problem, QR_CORRUPT,
					  "%s is no list of logs, or is of a newer release",
					  files.names[0]);
	}
	free(copy.bytes);
	if (error == QR_OK)
		return QR_OK;
	empty(roster);
	return error == QR_NOT_FOUND ? QR_OK : error;
}

enum qr_error store_roster_save(struct store_directory *directory, struct store_roster *roster,
				struct store_problem *ret_problem)
{
	struct io_copy copy = {.bytes = malloc(BYTES_MAX), .serial = ++roster->serial};
	enum qr_error error;

	if (copy.bytes == NULL)
		return store_problem_set(ret_problem, QR_NO_MEMORY, "out of memory");
	copy.size_bytes = encode(roster, copy.bytes);
	error = io_copies_save(directory->fd, &files, &copy, ret_problem);
	free(copy.bytes);
	return error;
}

/* ---- folders that nobody wants ---- */

void store_directory_sweep(struct store_directory *directory, qr_group first,
			   bool (*is_kept)(const void *context, qr_group group),
			   const void *context)
{
	DIR *stream = store_folder_list(directory->fd);
	qr_group group;

	for (const char *file; (file = store_folder_next(stream)) != NULL;) {
		if (store_group_parse(file, &group) && group >= first && !is_kept(context, group))
			store_directory_discard_group(directory, group);
		if (fnmatch(IO_NEW_PREFIX "????????" IO_TEMPORARY_SUFFIX, file, 0) == 0)
			io_remove_folder(directory->fd, file);
	}
	if (stream != NULL)
		(void)closedir(stream);
}
