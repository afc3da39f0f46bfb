/*
 * The table of topic settings. Owns no state. A setting that is not in the table is refused.
 */
#include "control/kafka/admin/settings.h"

#include "control/base/json.h"
#include "control/base/units.h"

#include <inttypes.h>
#include <strings.h>

#define TEXT_BYTES 32
#define REPLICAS 3 /* the daemon's default */

/* The protocol's own numbers. */
enum type { BOOLEAN = 1, STRING = 2, INT = 3, LONG = 5, LIST = 7 };
enum source { OF_TOPIC = 1, OF_BROKER = 4, DEFAULT = 5 };

enum handling {
	HARMLESS,   /* any value is accepted and dropped, because no record depends on it */
	FIXED,	    /* only `value` is accepted */
	RECORD_MAX, /* only the cluster's record_max is accepted */
	QUORUM,	    /* accepted up to the log's commit quorum */
	LIMIT,	    /* stored as `setting`, which has 0 where Kafka has `value` */
	POLICY,	    /* stored as `setting`, which has other words */
	OURS,	    /* stored as `setting` */
};

static const struct row {
	const char *name;
	enum handling handling;
	enum type type;	   /* 0: the row is not described */
	const char *value; /* what Quorate does, unless it stores something else */
	unsigned setting;
} rows[] = {
	{"cleanup.policy", POLICY, LIST, "delete", QR_ROW_compaction},
	{"retention.ms", LIMIT, LONG, "-1", QR_ROW_retention_age_ms},
	{"retention.bytes", LIMIT, LONG, "-1", QR_ROW_retention_bytes},
	{"min.compaction.lag.ms", LIMIT, LONG, "0", QR_ROW_compact_after_ms},
	{"max.compaction.lag.ms", LIMIT, LONG, "9223372036854775807", QR_ROW_compact_every_ms},
	{"delete.retention.ms", LIMIT, LONG, "86400000", QR_ROW_tombstone_age_ms},
	{"quorate.engine", OURS, STRING, NULL, QR_ROW_engine},
	{"quorate.commit.quorum", OURS, INT, NULL, QR_ROW_commit_quorum},
	{"min.insync.replicas", QUORUM, INT, NULL, 0},
	{"max.message.bytes", RECORD_MAX, INT, NULL, 0},
	{"message.timestamp.type", FIXED, STRING, "CreateTime", 0},
	{"message.timestamp.after.max.ms", FIXED, LONG, "3600000", 0},
	{"message.timestamp.before.max.ms", FIXED, LONG, "9223372036854775807", 0},
	{"remote.storage.enable", FIXED, BOOLEAN, "false", 0},
	{"compression.type", HARMLESS, STRING, "producer", 0},
	{"flush.messages", HARMLESS, LONG, "1", 0},
	{"unclean.leader.election.enable", HARMLESS, BOOLEAN, "false", 0},
	{.name = "compression.gzip.level"},
	{.name = "compression.lz4.level"},
	{.name = "compression.zstd.level"},
	{.name = "file.delete.delay.ms"},
	{.name = "flush.ms"},
	{.name = "follower.replication.throttled.replicas"},
	{.name = "leader.replication.throttled.replicas"},
	{.name = "index.interval.bytes"},
	{.name = "min.cleanable.dirty.ratio"},
	{.name = "preallocate"},
	{.name = "segment.bytes"},
	{.name = "segment.index.bytes"},
	{.name = "segment.jitter.ms"},
	{.name = "segment.ms"},
	/* harmless only while remote storage is refused */
	{.name = "local.retention.bytes"},
	{.name = "local.retention.ms"},
	{.name = "remote.log.copy.disable"},
	{.name = "remote.log.delete.on.disable"},
};
#define ROW_COUNT (sizeof(rows) / sizeof(rows[0]))
_Static_assert(ROW_COUNT <= 64, "`named` has a bit for each row");

/* By enum qr_compaction. */
static const char *const policies[] = {"delete", "compact", "compact,delete"};

static struct ctl_text text_of(int64_t number)
{
	struct ctl_text text;

	(void)snprintf(text.text, sizeof(text.text), "%" PRId64, number);
	return text;
}

static int64_t quorum_of(const json_t *log)
{
	return (int64_t)ctl_json_number(json_object_get(log, "rules"), "commit_quorum");
}

/* ---- changing ---- */

/** Returns NULL after it has failed the task. */
static const struct row *take_row(struct kafka_change *change, struct qr_span name)
{
	size_t r = 0;

	while (r < ROW_COUNT && !kafka_is_same(name, kafka_text(rows[r].name)))
		r++;
	if (r == ROW_COUNT) {
		(void)kafka_task_fail(change->task, KAFKA_INVALID_CONFIG,
				      "'%.*s' is not a setting of a topic", KAFKA_QUOTE(name));
	} else if ((change->named >> r & 1) != 0) {
		(void)kafka_task_fail(change->task, KAFKA_INVALID_REQUEST,
				      "the request names %s twice", rows[r].name);
	} else {
		change->named |= (uint64_t)1 << r;
		return &rows[r];
	}
	return NULL;
}

static void store(struct kafka_change *change, const struct row *row, json_t *value)
{
	ctl_json_set(change->body, qr_settings[row->setting].name, value);
}

bool kafka_change_reset(struct kafka_change *change, struct qr_span name)
{
	const struct row *row = take_row(change, name);

	if (row != NULL && row->handling >= LIMIT)
		store(change, row, json_null());
	return row != NULL;
}

/** Returns what the value must be instead, or NULL if it was taken. */
static const char *take_policy(struct kafka_change *change, const struct row *row, const char *text)
{
	bool has[2] = {false, false}; /* "delete" and "compact" */

	do {
		size_t length = strcspn(text += strspn(text, ", "), ", ");
		bool compacts = strncmp(text, policies[1], length) == 0;

		if (length != strlen(policies[compacts]) ||
		    strncmp(text, policies[compacts], length) != 0)
			return "'delete', 'compact' or 'compact,delete'";
		has[compacts] = true;
		text += length;
	} while (text[strspn(text, ", ")] != '\0');
	store(change, row,
	      ctl_json_string(qr_settings[row->setting].words[has[1] + (has[0] && has[1])]));
	return NULL;
}

/** Likewise. */
static const char *take_value(struct kafka_change *change, const struct row *row, const char *text)
{
	const struct qr_setting *setting = &qr_settings[row->setting];
	uint64_t number = 0;
	bool is_number = ctl_units_parse_u64(text, INT64_MAX, &number) == QR_OK;

	if (row->handling == QUORUM) {
		change->min_in_sync = (int64_t)number;
		return number != 0 ? NULL : "a number from 1 on";
	}
	if (row->handling == POLICY)
		return take_policy(change, row, text);
	if (row->handling == LIMIT) {
		bool is_bound = row->value[0] == '-';

		if (!is_number && strcmp(text, row->value) != 0)
			return is_bound ? "a number from -1 on" : "a number from 0 on";
		/* Kafka's 0 becomes our 1. Some clients write "no limit" as the largest number. */
		if (strcmp(text, row->value) == 0 ||
		    (is_bound && number >= qr_earlier(setting->max, INT64_MAX))) {
			number = 0;
		} else {
			number = qr_earlier(number + (number == 0), setting->max);
		}
	} else if (!is_number) { /* the daemon checks the word */
		store(change, row, ctl_json_string(text));
		return NULL;
	}
	store(change, row, ctl_json_whole(number));
	return NULL;
}

bool kafka_change_set(struct kafka_change *change, struct qr_span name, struct qr_span value)
{
	const struct ctl_text record_max =
		text_of(change->task->request->gateway->config->record_max_bytes);
	const struct row *row = take_row(change, name);
	char text[TEXT_BYTES] = ""; /* stays empty, which no row accepts, unless the value fits */
	const char *wanted;

	if (row == NULL || row->handling == HARMLESS)
		return row != NULL;
	if (value.data != NULL && value.size_bytes < sizeof(text) &&
	    memchr(value.data, '\0', value.size_bytes) == NULL)
		memcpy(text, value.data, value.size_bytes);
	if (row->handling >= QUORUM) {
		wanted = take_value(change, row, text);
	} else {
		wanted = row->handling == FIXED ? row->value : record_max.text;
		wanted = strcasecmp(text, wanted) != 0 ? wanted : NULL;
	}
	return wanted == NULL ||
	       kafka_task_fail(change->task, KAFKA_INVALID_CONFIG,
			       "Quorate does not support %s=%.*s: the value must be %s%s",
			       row->name, KAFKA_QUOTE(value), wanted,
			       row->handling == RECORD_MAX ? ", the record_max of [storage]" : "");
}

bool kafka_change_replace(struct kafka_change *change, const struct kafka_config_value_list *values)
{
	for (const struct row *row = rows; row < rows + ROW_COUNT; row++) {
		if (row->handling == LIMIT || row->handling == POLICY)
			store(change, row, json_null());
	}
	for (uint32_t v = 0; v < values->count; v++) {
		if (!kafka_change_set(change, values->at[v].name, values->at[v].value))
			return false;
	}
	return true;
}

static json_t *ask(const struct kafka_change *change, const char *query)
{
	struct kafka_task *task = change->task;

	if (change->is_creation)
		return kafka_task_ask(task, "POST", change->body, "/v1/logs%s", query);
	if (json_object_size(change->body) == 0)
		return kafka_task_ask(task, "GET", NULL, "/v1/logs/%s", task->log);
	return kafka_task_ask(task, "PATCH", change->body, "/v1/logs/%s%s", task->log, query);
}

/* Only a dry run tells the commit quorum that the log would have. */
json_t *kafka_change_send(const struct kafka_change *change)
{
	struct kafka_task *task = change->task;
	json_t *plan = NULL;

	if (*task->error == KAFKA_OK && (task->is_dry_run || change->min_in_sync > 1))
		plan = ask(change, "?dry_run=1");
	if (plan != NULL && quorum_of(plan) < change->min_in_sync) {
		(void)kafka_task_fail(task, KAFKA_INVALID_CONFIG,
				      "min.insync.replicas=%" PRId64 " exceeds the log's commit "
				      "quorum of %" PRId64 ": lower it, or use more replicas",
				      change->min_in_sync, quorum_of(plan));
	}
	if (*task->error == KAFKA_OK && task->is_dry_run)
		return plan;
	json_decref(plan);
	return *task->error == KAFKA_OK ? ask(change, "") : NULL;
}

/* ---- describing ---- */

static struct kafka_config_entry entry_of(struct kafka_request *request, const struct row *row,
					  enum source source, const char *value)
{
	return (struct kafka_config_entry){
		.name = kafka_text(row->name),
		.value = kafka_pool_copy(&request->pool, kafka_text(value)),
		.is_read_only = (int8_t)(row->handling < LIMIT),
		.source = (int8_t)source,
		.type = (int8_t)row->type,
	};
}

static struct kafka_config_entry describe(struct kafka_request *request, const struct row *row,
					  const json_t *log)
{
	const struct qr_setting *setting = &qr_settings[row->setting];
	int64_t number = (int64_t)ctl_json_number(log, setting->name);
	const char *word = ctl_json_word(log, setting->name);

	for (unsigned p = QR_COMPACTION_ON;
	     row->handling == POLICY && p <= QR_COMPACTION_WITH_RETENTION; p++) {
		if (strcmp(word, setting->words[p]) == 0)
			return entry_of(request, row, OF_TOPIC, policies[p]);
	}
	if (row->value != NULL && (row->handling != LIMIT || number == 0))
		return entry_of(request, row, DEFAULT, row->value);
	if (row->handling < LIMIT) {
		number = row->handling == QUORUM ? quorum_of(log)
						 : request->gateway->config->record_max_bytes;
		return entry_of(request, row, DEFAULT, text_of(number).text);
	}
	if (setting->words == NULL) {
		return entry_of(request, row, number != 0 ? OF_TOPIC : DEFAULT,
				text_of(number).text);
	}
	if (word[0] == '\0' || strcmp(word, setting->words[0]) == 0)
		return entry_of(request, row, DEFAULT, setting->words[0]);
	return entry_of(request, row, OF_TOPIC, word);
}

struct kafka_config_entry_list kafka_settings_of_log(struct kafka_request *request,
						     const json_t *log)
{
	struct kafka_config_entry_list list = {0};
	uint32_t count = 0;

	while (rows[count].type != 0) /* the described rows come first */
		count++;
	KAFKA_LIST_TAKE(&request->pool, &list, count);
	for (uint32_t r = 0; r < count; r++)
		list.at[r] = describe(request, &rows[r], log);
	return list;
}

struct kafka_config_entry_list kafka_settings_of_broker(struct kafka_request *request)
{
	const struct kafka_gateway *gateway = request->gateway;
	const struct ctl_text node = text_of(gateway->brokers.self);
	const struct ctl_text record_max = text_of(gateway->config->record_max_bytes);
	const struct ctl_text replicas =
		text_of((int64_t)qr_earlier(dp_admin_view(gateway->client).node_count, REPLICAS));
	const struct row own[] = {
		{"auto.create.topics.enable", FIXED, BOOLEAN,
		 gateway->creates_topics ? "true" : "false", 0},
		{"broker.id", FIXED, INT, node.text, 0},
		{"default.replication.factor", FIXED, INT, replicas.text, 0},
		{"delete.topic.enable", FIXED, BOOLEAN, "true", 0},
		{"log.cleanup.policy", FIXED, LIST, "delete", 0},
		{"log.retention.bytes", FIXED, LONG, "-1", 0},
		{"log.retention.ms", FIXED, LONG, "-1", 0},
		{"message.max.bytes", FIXED, INT, record_max.text, 0},
		{"node.id", FIXED, INT, node.text, 0},
		{"num.partitions", FIXED, INT, "1", 0},
	};
	struct kafka_config_entry_list list = {0};

	KAFKA_LIST_TAKE(&request->pool, &list, sizeof(own) / sizeof(own[0]));
	for (uint32_t r = 0; r < list.count; r++)
		list.at[r] = entry_of(request, &own[r], OF_BROKER, own[r].value);
	return list;
}
