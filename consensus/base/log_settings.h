/*
 * The settings of a log, one row each. A row creates the field of struct qr_log_settings, which
 * every layer copies whole. It also creates the configuration key, the option of `quorate log`, the
 * member in the API, in control records and in snapshots, the word in a node's lines, the place in
 * its roster, and the field on the page.
 */
#ifndef QR_BASE_LOG_SETTINGS_H
#define QR_BASE_LOG_SETTINGS_H

#include "consensus/base/configuration.h"

/*
 * WHEN(name, kind, words, max, version, key, option, title, help)
 *
 *   WHEN     AT_CREATION: the configuration file and `log create` set it. ANY_TIME: so does `log
 *            alter`. IN_FILE is for durability alone, which commands cannot choose.
 *   name     of the field and the JSON member; a SIZE ends in _bytes, a DURATION in _ms
 *   kind     NUMBER, SIZE, DURATION, or WORD, whose value is a position in `words`
 *   max      the largest value, or 0 for no limit of its own
 *   version  of the first control records that have it; a new row takes the next unreleased one
 *
 * The default is always 0, which must mean what logs did before the row existed. Add rows at the
 * end, because the roster stores their positions.
 */
#define QR_LOG_SETTINGS(IN_FILE, AT_CREATION, ANY_TIME)                                            \
	IN_FILE(durability, WORD, QR_WORDS("quorum", "memory"), 0, 1, "durability", NULL, NULL,    \
		"quorum: acknowledged when on the disks of a quorum; memory: for comparison "      \
		"only")                                                                            \
	ANY_TIME(retention_bytes, SIZE, NULL, 0, 1, "retention_bytes", "retention-bytes",          \
		 "Keep the newest",                                                                \
		 "how much of each partition is kept at least; older records are deleted; 0: no "  \
		 "bound")                                                                          \
	ANY_TIME(retention_age_ms, DURATION, NULL, QR_SPAN_MAX_MS, 1, "retention_age",             \
		 "retention-age", "Keep for",                                                      \
		 "how long records are kept at least; older ones are deleted; 0: no bound")        \
	ANY_TIME(engine, WORD, QR_WORDS("raft", "paxos"), 0, 5, "engine", "engine", "Engine",      \
		 "the consensus algorithm, raft or paxos")                                         \
	ANY_TIME(commit_quorum, NUMBER, NULL, QR_VOTERS_MAX - 1, 5, "commit_quorum",               \
		 "commit-quorum", "Commit quorum",                                                 \
		 "how many replicas must have a record before it is acknowledged; 0: a majority")  \
	ANY_TIME(compaction, WORD, QR_WORDS("off", "on", "with-retention"), 0, 5, "compaction",    \
		 "compaction", "Compaction",                                                       \
		 "keep only each key's newest record: off, on, which suspends retention, or "      \
		 "with-retention")                                                                 \
	ANY_TIME(compact_after_ms, DURATION, NULL, QR_SPAN_MAX_MS, 5, "compact_after",             \
		 "compact-after", "Compact after",                                                 \
		 "compaction leaves younger records alone; 0: 15 minutes, or none if "             \
		 "compact_every is that short")                                                    \
	ANY_TIME(compact_every_ms, DURATION, NULL, QR_SPAN_MAX_MS, 5, "compact_every",             \
		 "compact-every", "Compact every",                                                 \
		 "how often new records are compacted at least; 0: by growth and tombstone age")   \
	ANY_TIME(tombstone_age_ms, DURATION, NULL, QR_SPAN_MAX_MS, 5, "tombstone_age",             \
		 "tombstone-age", "Keep tombstones for",                                           \
		 "how long compaction keeps the record that deletes a key; 0: one day")            \
	ANY_TIME(record_max_bytes, SIZE, NULL, INT32_MAX, 6, "record_max", "record-max",           \
		 "Largest record",                                                                 \
		 "the largest record, or batch of Kafka's, up to 32M; 0: record_max of "           \
		 "[storage]")                                                                      \
	ANY_TIME(kafka_time, WORD, QR_WORDS("producer", "append"), 0, 6, "kafka_time",             \
		 "kafka-time", "Kafka's timestamps",                                               \
		 "whose time the records of Kafka's producers get: producer or append")            \
	ANY_TIME(kafka_behind_ms, DURATION, NULL, QR_CENTURY_MS, 6, "kafka_behind",                \
		 "kafka-behind", "Kafka's timestamps may lag",                                     \
		 "how far a Kafka producer's timestamp may be in the past; 0: no bound")           \
	ANY_TIME(kafka_ahead_ms, DURATION, NULL, QR_CENTURY_MS, 6, "kafka_ahead", "kafka-ahead",   \
		 "Kafka's timestamps may lead",                                                    \
		 "how far a Kafka producer's timestamp may be in the future; 0: one hour")         \
	ANY_TIME(local_bytes, SIZE, NULL, 0, 6, "local_bytes", "local-bytes",                      \
		 "On the nodes, keep the newest",                                                  \
		 "how much of each partition stays on the nodes; older records are only in the "   \
		 "archive; 0: no bound")                                                           \
	ANY_TIME(local_age_ms, DURATION, NULL, QR_SPAN_MAX_MS, 6, "local_age", "local-age",        \
		 "On the nodes, keep for",                                                         \
		 "how long records stay on the nodes; older ones are only in the archive; 0: no "  \
		 "bound")                                                                          \
	ANY_TIME(archive_hold, WORD, QR_WORDS("until-full", "always"), 0, 7, "archive_hold",       \
		 "archive-hold", "Keep for the archive",                                           \
		 "how long the nodes keep expired records that the archive lacks: until-full, or " \
		 "always, which stops appends instead")

/* No log takes a larger record: 32 MiB, and room for a key, headers and Kafka's framing. */
#define QR_RECORD_MAX_BYTES ((32u << 20) + (64u << 10))
#define QR_SPAN_MAX_MS (UINT64_MAX / QR_MS)
#define QR_CENTURY_MS (36500 * (uint64_t)86400000)
#define QR_CREATED_FIRST 65536	    /* lower groups belong to logs of the configuration file */
#define QR_AS_CONFIGURED UINT64_MAX /* a value of such a log that no command has changed */
#define QR_WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define QR_SETTING_SKIP(...)
#define QR_SETTING_FIELD(name, ...) uint64_t name;
#define QR_SETTING_ROW(name, ...) QR_ROW_##name,

enum { QR_LOG_SETTINGS(QR_SETTING_ROW, QR_SETTING_ROW, QR_SETTING_ROW) QR_SETTING_COUNT };
enum qr_compaction { QR_COMPACTION_OFF, QR_COMPACTION_ON, QR_COMPACTION_WITH_RETENTION };
enum qr_archive_hold { QR_HOLD_UNTIL_FULL, QR_HOLD_ALWAYS };
enum qr_setting_when { QR_SET_IN_FILE = 1, QR_SET_AT_CREATION = 2, QR_SET_ANY_TIME = 4 };

struct qr_log_settings {
	union {
		struct {
			QR_LOG_SETTINGS(QR_SETTING_FIELD, QR_SETTING_FIELD, QR_SETTING_FIELD)
		};
		uint64_t values[QR_SETTING_COUNT];
	};
};

/** A row at run time. */
struct qr_setting {
	const char *name;
	const char *const *words;
	uint64_t max; /* never 0 */
	int version;
	const char *key;
	const char *option;
	enum qr_setting_when when;
};

extern const struct qr_setting qr_settings[QR_SETTING_COUNT];

/** A log's largest record, from its own setting and the `record_max` of the nodes. */
static inline uint32_t qr_record_limit(uint64_t log_bytes, uint32_t nodes_bytes)
{
	return log_bytes != 0 ? (uint32_t)qr_earlier(log_bytes, QR_RECORD_MAX_BYTES) : nodes_bytes;
}

/** True if the log leaves its older records to the archive. A compacted log never does. */
static inline bool qr_settings_offload(const struct qr_log_settings *settings)
{
	return (settings->local_bytes != 0 || settings->local_age_ms != 0) &&
	       settings->compaction == QR_COMPACTION_OFF && settings->durability == 0;
}

/** The `when` bits of the rows in which the two differ; 0 if they are equal. */
unsigned qr_settings_diff(const struct qr_log_settings *a, const struct qr_log_settings *b);
/** `settings`, with the values of `section` in place of QR_AS_CONFIGURED. */
struct qr_log_settings qr_settings_resolve(struct qr_log_settings settings,
					   const struct qr_log_settings *section);
/** `settings` of the log that has `group`, as they are while no command has set any. */
struct qr_log_settings qr_settings_unset(struct qr_log_settings settings, qr_group group);
/**
 * True if records, snapshots, lines and the roster leave the row out. They omit a row of a version
 * above 1 while it is unset, so older releases can read them until somebody uses the setting.
 */
bool qr_settings_omit(const struct qr_log_settings *settings, unsigned row, qr_group group);
/** A checksum of the settings that can change, for comparing them across machines. */
uint32_t qr_settings_sum(const struct qr_log_settings *settings);
/**
 * Merge two rows of which either may be the newer one. The result keeps every record that either
 * would keep. Settings that delete nothing come from `preferred`.
 */
struct qr_log_settings qr_settings_keep_more(struct qr_log_settings other,
					     struct qr_log_settings preferred);

#endif
