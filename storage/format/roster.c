/*
 * A roster as a list, and as bytes. The first 12 bytes are left to the header of its files
 * (storage/io/copies.c). The others are little-endian:
 *
 *   12 lost_below u32, 16 serial u64
 *   24 logs u32, 28 closed ranges u32; then the logs, the ranges and further settings
 *   log      0 group, 4 partition, 8 hosts, 16 founders, 24 retention bytes, 32 retention ns,
 *            40 durability u8, 41 waits u8, 42 left u8, 43 follows_file u8, 44 zero,
 *            48 name with zeros
 *   range    0 first, 4 last
 *   setting  0 group, 4 row (consensus/base/log_settings.h), 8 value
 *
 * The archive's timeline is a setting of no group, and a log's revision is its setting of row 0.
 * Releases that would ignore them refuse the file.
 */
#include "storage/format/roster.h"

#include "consensus/base/assert.h"
#include "storage/format/put.h"

#include <string.h>

#define LOST_BELOW_AT 12
#define HEADER_BYTES 32
#define LOG_BYTES 112
#define RANGE_BYTES 8
#define SETTING_BYTES 16
#define NO_GROUP UINT32_MAX
#define ROWS_IN_LOG 3 /* settings with a fixed place in a log's bytes */
#define REVISION_ROW 0
#define VERSION_SHIFT 16 /* the bits of the serial below it count the saves of one version */

_Static_assert(STORE_ROSTER_BYTES_MAX >=
		       HEADER_BYTES + SETTING_BYTES + STORE_ROSTER_CLOSED_MAX * RANGE_BYTES +
			       STORE_ROSTER_LOGS_MAX *
				       (LOG_BYTES +
					(QR_SETTING_COUNT - ROWS_IN_LOG + 1) * SETTING_BYTES),
	       "the largest roster fits");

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

bool store_roster_merge(struct store_roster *roster, const struct store_roster *other)
{
	for (uint32_t r = 0; r < other->closed_count; r++)
		(void)store_roster_close_range(roster, other->closed[r]);
	for (uint32_t l = 0; l < other->log_count; l++) {
		const struct store_roster_log *offered = &other->logs[l];
		struct store_roster_log *known = store_roster_log_of(roster, offered->group);

		if (known != NULL) {
			known->hosts |= offered->hosts;
			known->follows_file &= offered->follows_file;
			store_roster_take_newer(known, offered);
		} else if (!store_roster_is_closed(roster, offered->group)) {
			if (roster->log_count == STORE_ROSTER_LOGS_MAX)
				return false;
			store_roster_add(roster, offered);
		}
	}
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
	at[43] = log->follows_file;
	memcpy(at + 48, log->name, sizeof(log->name));
}

static uint8_t *put_setting(uint8_t *at, qr_group group, uint32_t row, uint64_t value)
{
	store_put_u32(at, group);
	store_put_u32(at + 4, row);
	store_put_u64(at + 8, value);
	return at + SETTING_BYTES;
}

size_t store_roster_encode(const struct store_roster *roster, uint8_t *bytes)
{
	uint8_t *at = bytes + HEADER_BYTES;

	memset(bytes, 0, HEADER_BYTES + (size_t)roster->log_count * LOG_BYTES);
	store_put_u32(bytes + LOST_BELOW_AT, roster->lost_below);
	store_put_u64(bytes + 16, roster->serial);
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
			if (!qr_settings_omit(&log->settings, row, log->group))
				at = put_setting(at, log->group, row, log->settings.values[row]);
		}
		if (log->revision != 0)
			at = put_setting(at, log->group, REVISION_ROW, log->revision);
	}
	if (roster->timeline != 0)
		at = put_setting(at, NO_GROUP, 0, roster->timeline);
	return (size_t)(at - bytes);
}

static void read_log(struct qr_reader *reader, struct store_roster_log *log)
{
	const uint8_t *rest;
	qr_ns age_ns;

	*log = (struct store_roster_log){.group = qr_read_u32(reader)};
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
	log->follows_file = qr_read_u8(reader) != 0;
	(void)qr_read_bytes(reader, 4);
	rest = qr_read_bytes(reader, sizeof(log->name));
	if (rest != NULL)
		memcpy(log->name, rest, sizeof(log->name));
	log->name[STORE_ROSTER_NAME_MAX] = '\0';
}

/** Searches and merges rely on this order. */
static bool is_ordered(const struct store_roster *roster)
{
	qr_group previous = 0;

	for (uint32_t l = 0; l < roster->log_count; l++) {
		if (roster->logs[l].group == NO_GROUP ||
		    (l != 0 && roster->logs[l - 1].group >= roster->logs[l].group))
			return false;
	}
	for (uint32_t r = 0; r < roster->closed_count; r++) {
		struct store_roster_range range = roster->closed[r];

		if (range.first <= previous || range.first > range.last || range.last == NO_GROUP)
			return false;
		previous = range.last;
	}
	return true;
}

bool store_roster_decode(struct qr_span bytes, struct store_roster *roster)
{
	struct qr_reader reader = qr_reader_over(bytes.data, bytes.size_bytes);

	(void)qr_read_bytes(&reader, LOST_BELOW_AT);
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
	if (!is_ordered(roster))
		return false;
	roster->timeline = 0;
	while (!reader.failed && qr_reader_left(&reader) >= SETTING_BYTES) {
		qr_group group = qr_read_u32(&reader);
		struct store_roster_log *log = store_roster_log_of(roster, group);
		uint32_t row = qr_read_u32(&reader);
		uint64_t value = qr_read_u64(&reader);

		if (group == NO_GROUP && row == 0) {
			roster->timeline = value;
		} else if (log != NULL && row == REVISION_ROW) {
			log->revision = value;
		} else if (log != NULL && row >= ROWS_IN_LOG && row < QR_SETTING_COUNT) {
			log->settings.values[row] = value;
		} else {
			return false;
		}
	}
	return !reader.failed && qr_reader_left(&reader) == 0;
}
