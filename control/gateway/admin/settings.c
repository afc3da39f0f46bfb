/*
 * The table of topic settings. Owns no state. A setting that is not in the table is refused.
 *
 * A log keeps each text that a client has set as a property. Other interfaces change the log's
 * settings without those texts, so a text counts only while it translates to what the log does.
 */
#include "control/gateway/admin/settings.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#define REPLICAS 3 /* the daemon's default */
#define POLICY "cleanup.policy"
#define REMOTE "remote.storage.enable"
#define UNLIMITED "9223372036854775807"
#define DIGITS "0123456789"

enum source { OF_TOPIC = 1, OF_BROKER = 4, DEFAULT = 5 }; /* the protocol's own numbers */

#define INT(least, most) KAFKA_AS_INT, .min = (least), .max = (most)
#define LONG(least) KAFKA_AS_LONG, .min = (least), .max = INT64_MAX
#define WORD(...) KAFKA_AS_STRING, .words = QR_WORDS(__VA_ARGS__)
#define BOOLEAN KAFKA_AS_BOOLEAN, .words = QR_WORDS("false", "true")

static const struct kafka_setting settings[] = {
	{POLICY, "delete", KAFKA_AS_LIST, QR_ROW_compaction,
	 .words = QR_WORDS("delete", "compact", "compact,delete")},
	{"retention.ms", "-1", LONG(-1), .row = QR_ROW_retention_age_ms},
	{"retention.bytes", "-1", LONG(INT64_MIN), .row = QR_ROW_retention_bytes},
	{"min.compaction.lag.ms", "0", LONG(0), .row = QR_ROW_compact_after_ms},
	{"max.compaction.lag.ms", UNLIMITED, LONG(1), .row = QR_ROW_compact_every_ms},
	{"delete.retention.ms", "86400000", LONG(0), .row = QR_ROW_tombstone_age_ms},
	{"quorate.engine", "raft", WORD("raft", "paxos"), .row = QR_ROW_engine},
	{"quorate.commit.quorum", "0", INT(0, QR_VOTERS_MAX - 1), .row = QR_ROW_commit_quorum},
	{"max.message.bytes", NULL, INT(0, INT32_MAX), .row = QR_ROW_record_max_bytes},
	{"message.timestamp.type", "CreateTime", WORD("CreateTime", "LogAppendTime"),
	 .row = QR_ROW_kafka_time},
	{"message.timestamp.after.max.ms", "3600000", LONG(0), .row = QR_ROW_kafka_ahead_ms},
	{"message.timestamp.before.max.ms", UNLIMITED, LONG(0), .row = QR_ROW_kafka_behind_ms},
	{"local.retention.bytes", "-2", LONG(-2), .row = QR_ROW_local_bytes},
	{"local.retention.ms", "-2", LONG(-2), .row = QR_ROW_local_age_ms},
	{KAFKA_MIN_IN_SYNC, NULL, INT(1, INT32_MAX)},
	{"compression.type", "producer",
	 WORD("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd")},
	{"compression.gzip.level", "-1", INT(1, 9)},
	{"compression.lz4.level", "9", INT(1, 17)},
	{"compression.zstd.level", "3", INT(-131072, 22)},
	{"file.delete.delay.ms", "60000", LONG(0)},
	{"flush.messages", "1", LONG(1)},
	{"flush.ms", "0", LONG(0)},
	{"follower.replication.throttled.replicas", "", .type = KAFKA_AS_LIST},
	{"leader.replication.throttled.replicas", "", .type = KAFKA_AS_LIST},
	{"index.interval.bytes", "4096", INT(0, INT32_MAX)},
	{"min.cleanable.dirty.ratio", "0.5", .type = KAFKA_AS_DOUBLE},
	{"preallocate", "false", BOOLEAN},
	{"segment.bytes", "1073741824", INT(1, INT32_MAX)}, /* older topics have less than 1 MiB */
	{"segment.index.bytes", "10485760", INT(4, INT32_MAX)},
	{"segment.jitter.ms", "0", LONG(0)},
	{"segment.ms", "604800000", LONG(1)},
	{"unclean.leader.election.enable", "false", BOOLEAN},
	{REMOTE, "false", BOOLEAN},
	{"remote.log.copy.disable", "false", BOOLEAN},
	{"remote.log.delete.on.disable", "false", BOOLEAN},
};
#define COUNT (sizeof(settings) / sizeof(settings[0]))

const struct kafka_setting *kafka_setting_find(struct qr_span name)
{
	for (size_t s = 0; s < COUNT; s++) {
		if (kafka_is_same(name, kafka_text(settings[s].name)))
			return &settings[s];
	}
	return NULL;
}

/* ---- values ---- */

static struct ctl_text text_of(int64_t number)
{
	struct ctl_text text;

	(void)snprintf(text.text, sizeof(text.text), "%" PRId64, number);
	return text;
}

/** Move to the start of a list's next element. Returns its length, or 0 at the end. */
static size_t next_element(const char **list)
{
	*list += strspn(*list, ", ");
	return strcspn(*list, ", ");
}

static bool has_element(const char *list, const char *element, size_t length)
{
	for (size_t own; (own = next_element(&list)) != 0; list += own) {
		if (own == length && memcmp(list, element, length) == 0)
			return true;
	}
	return false;
}

char *kafka_setting_edit_list(const char *list, const char *edit, bool appends)
{
	char *edited = ctl_heap_print("%s", appends ? list : "");
	const char *at = appends ? edit : list;

	for (size_t length; (length = next_element(&at)) != 0; at += length) {
		if (!has_element(appends ? edited : edit, at, length)) {
			ctl_heap_add(&edited, "%s%.*s", edited[0] != '\0' ? "," : "", (int)length,
				     at);
		}
	}
	return edited;
}

static bool is_list(const char *text, bool is_policy)
{
	bool is_valid = text[0] == '\0' || next_element(&text) != 0;

	for (size_t length; (length = next_element(&text)) != 0; text += length) {
		size_t colon = strspn(text, DIGITS);

		is_valid &=
			is_policy ? has_element("compact,delete", text, length)
				  : colon != 0 && colon + 1 < length && text[colon] == ':' &&
					    colon + 1 + strspn(text + colon + 1, DIGITS) == length;
	}
	return is_valid;
}

static char *check_word(const struct kafka_setting *setting, const char *text)
{
	char *wanted;

	for (const char *const *word = setting->words; *word != NULL; word++) {
		if ((setting->type == KAFKA_AS_BOOLEAN ? strcasecmp : strcmp)(*word, text) == 0)
			return NULL;
	}
	wanted = ctl_heap_print("%s", setting->words[0]);
	for (const char *const *word = setting->words + 1; *word != NULL; word++)
		ctl_heap_add(&wanted, " or %s", *word);
	return wanted;
}

char *kafka_setting_check(const struct kafka_setting *setting, const char *text)
{
	int64_t number;
	char *end;

	if (setting->fallback != NULL && strcmp(text, setting->fallback) == 0)
		return NULL;
	if (setting->row == QR_ROW_compaction) {
		return is_list(text, true) ? NULL
					   : ctl_heap_print("delete, compact, both or empty");
	}
	if (setting->type == KAFKA_AS_LIST) {
		return strcmp(text, "*") == 0 || is_list(text, false)
			       ? NULL
			       : ctl_heap_print("* or a list of PARTITION:BROKER");
	}
	if (setting->words != NULL)
		return check_word(setting, text);
	if (setting->type == KAFKA_AS_DOUBLE) {
		double ratio = strtod(text, &end);

		return end != text && *end == '\0' && ratio >= 0 && ratio <= 1
			       ? NULL
			       : ctl_heap_print("a number from 0 to 1");
	}
	errno = 0;
	number = strtoll(text, &end, 10);
	if (errno == 0 && end != text && *end == '\0' && number >= setting->min &&
	    number <= setting->max)
		return NULL;
	return ctl_heap_print("a whole number from %" PRId64 " to %" PRId64, setting->min,
			      setting->max);
}

/* ---- translating ---- */

static const char *text_in(const json_t *texts, const char *name)
{
	return json_string_value(json_object_get(texts, name));
}

/** An unknown word counts as the first. */
static uint64_t position_of(const char *const *words, const char *word)
{
	for (uint64_t w = 0; words[w] != NULL; w++) {
		if (strcmp(words[w], word) == 0)
			return w;
	}
	return 0;
}

static uint64_t current_value(const json_t *log, unsigned row)
{
	const struct qr_setting *setting = &qr_settings[row];

	return setting->words != NULL
		       ? position_of(setting->words, ctl_json_word(log, setting->name))
		       : ctl_json_number(log, setting->name);
}

/** The cluster's default when the log was created. A later one must not delete its records. */
static uint64_t default_value(const json_t *log, unsigned row)
{
	char name[QR_NAME_MAX + 1];
	uint64_t value = 0;

	(void)snprintf(name, sizeof(name), "default.%s", qr_settings[row].name);
	(void)!ctl_units_parse_u64(ctl_json_word(json_object_get(log, "properties"), name),
				   INT64_MAX, &value);
	return value;
}

static bool is_retention(unsigned row)
{
	return row == QR_ROW_retention_age_ms || row == QR_ROW_retention_bytes;
}

static bool is_local(unsigned row)
{
	return row == QR_ROW_local_age_ms || row == QR_ROW_local_bytes;
}

static bool is_remote(const json_t *own)
{
	return strcasecmp(ctl_json_word(own, REMOTE), "true") == 0;
}

/** An empty policy suspends retention. */
static bool keeps_everything(const json_t *own)
{
	return text_in(own, POLICY) != NULL && ctl_json_word(own, POLICY)[0] == '\0';
}

static uint64_t wanted_value(const struct kafka_setting *setting, const json_t *own,
			     const json_t *log)
{
	uint64_t max = qr_earlier(qr_settings[setting->row].max, INT64_MAX);
	const char *text = text_in(own, setting->name);
	int64_t number;

	if ((is_retention(setting->row) && keeps_everything(own)) ||
	    (is_local(setting->row) && !is_remote(own)))
		return 0;
	if (text == NULL)
		return is_retention(setting->row) ? default_value(log, setting->row) : 0;
	if (setting->row == QR_ROW_compaction && strstr(text, "compact") != NULL) {
		return strstr(text, "delete") != NULL ? QR_COMPACTION_WITH_RETENTION
						      : QR_COMPACTION_ON;
	}
	if (setting->words != NULL)
		return position_of(setting->words, text);
	number = strtoll(text, NULL, 10);
	/* Some clients write "no limit" as the largest number. */
	if (((is_retention(setting->row) || is_local(setting->row)) && (uint64_t)number >= max) ||
	    (setting->fallback != NULL && number == strtoll(setting->fallback, NULL, 10)))
		return 0;
	return qr_earlier(qr_later((uint64_t)number, 1), max); /* a log's 0 means its default */
}

int64_t kafka_settings_quorum(const json_t *log)
{
	return (int64_t)ctl_json_number(json_object_get(log, "rules"), "commit_quorum");
}

/** Replace a text that no longer says what the log does. */
static void correct(const struct kafka_setting *setting, const json_t *log, json_t *own)
{
	uint64_t value = current_value(log, setting->row);

	if (wanted_value(setting, own, log) != value)
		(void)json_object_del(own, setting->name);
	if (wanted_value(setting, own, log) == value)
		return;
	ctl_json_set(own, setting->name,
		     json_string(setting->words != NULL
					 ? setting->words[value]
					 : text_of(value != 0 ? (int64_t)value : -1).text));
}

json_t *kafka_settings_own(const json_t *log)
{
	json_t *own = json_object();

	for (size_t s = 0; s < COUNT; s++) { /* the API takes any text as a property */
		const char *text = text_in(json_object_get(log, "properties"), settings[s].name);
		char *wanted = text != NULL ? kafka_setting_check(&settings[s], text) : NULL;

		if (text != NULL && wanted == NULL)
			ctl_json_set(own, settings[s].name, json_string(text));
		free(wanted);
	}
	if (strtoll(ctl_json_word(own, KAFKA_MIN_IN_SYNC), NULL, 10) > kafka_settings_quorum(log))
		(void)json_object_del(own, KAFKA_MIN_IN_SYNC);
	if (keeps_everything(own) && (current_value(log, QR_ROW_retention_age_ms) != 0 ||
				      current_value(log, QR_ROW_retention_bytes) != 0))
		(void)json_object_del(own, POLICY);
	if (!is_remote(own) && (current_value(log, QR_ROW_local_age_ms) != 0 ||
				current_value(log, QR_ROW_local_bytes) != 0))
		ctl_json_set(own, REMOTE, json_string("true"));
	for (size_t s = 0; settings[s].row != 0; s++) /* the policy comes before the retention */
		correct(&settings[s], log, own);
	return own;
}

void kafka_settings_translate(const json_t *own, const json_t *log, json_t *body)
{
	struct qr_log_settings wanted = {0};
	json_t *patch = json_object();

	for (size_t s = 0; s < COUNT; s++) {
		const json_t *old =
			json_object_get(json_object_get(log, "properties"), settings[s].name);
		json_t *text = json_object_get(own, settings[s].name);

		if (text != old && !json_equal(text, old)) {
			ctl_json_set(patch, settings[s].name,
				     text != NULL ? json_incref(text) : json_null());
		}
	}
	if (json_object_size(patch) != 0)
		ctl_json_set(body, "properties", json_incref(patch));
	json_decref(patch);
	for (const struct kafka_setting *setting = settings; setting->row != 0; setting++) {
		unsigned row = setting->row;
		bool overrides_default =
			log == NULL && is_retention(row) &&
			(text_in(own, setting->name) != NULL || keeps_everything(own));

		wanted.values[row] = wanted_value(setting, own, log);
		if (overrides_default || wanted.values[row] != current_value(log, row))
			ctl_json_set(body, qr_settings[row].name, ctl_json_setting(&wanted, row));
	}
}

/* ---- describing ---- */

static struct kafka_config_entry entry_of(struct kafka_request *request,
					  const struct kafka_setting *setting, enum source source,
					  const char *value)
{
	return (struct kafka_config_entry){
		.name = kafka_text(setting->name),
		.value = source == DEFAULT && value == setting->fallback
				 ? kafka_text(value)
				 : kafka_pool_copy(&request->pool, kafka_text(value)),
		.source = (int8_t)source,
		.type = (int8_t)setting->type,
	};
}

static struct kafka_config_entry describe(struct kafka_request *request,
					  const struct kafka_setting *setting, const json_t *own,
					  const json_t *log)
{
	int64_t number = is_retention(setting->row) ? (int64_t)default_value(log, setting->row) : 0;

	if (text_in(own, setting->name) != NULL)
		return entry_of(request, setting, OF_TOPIC, ctl_json_word(own, setting->name));
	if (number != 0)
		return entry_of(request, setting, OF_BROKER, text_of(number).text);
	if (setting->fallback != NULL)
		return entry_of(request, setting, DEFAULT, setting->fallback);
	number = setting->row == QR_ROW_record_max_bytes
			 ? request->gateway->config->record_max_bytes
			 : kafka_settings_quorum(log);
	return entry_of(request, setting, DEFAULT, text_of(number).text);
}

struct kafka_config_entry_list kafka_settings_of_log(struct kafka_request *request,
						     const json_t *log)
{
	struct kafka_config_entry_list list = {0};
	json_t *own = kafka_settings_own(log);

	KAFKA_LIST_TAKE(&request->pool, &list, COUNT);
	for (size_t s = 0; s < COUNT; s++)
		list.at[s] = describe(request, &settings[s], own, log);
	json_decref(own);
	return list;
}

struct kafka_config_entry_list kafka_settings_of_broker(struct kafka_request *request)
{
	const struct kafka_gateway *gateway = request->gateway;
	const struct dp_config *config = gateway->config;
	const struct ctl_text node = text_of(gateway->brokers.self);
	const struct ctl_text record_max = text_of(config->record_max_bytes);
	const struct ctl_text partitions = text_of(config->default_partitions);
	const struct ctl_text bytes = text_of((int64_t)config->default_retention_bytes);
	const struct ctl_text age = text_of((int64_t)config->default_retention_age_ms);
	const struct ctl_text transaction_max =
		text_of((int64_t)(gateway->transaction_max_ns / QR_MS));
	const struct ctl_text replicas =
		text_of((int64_t)qr_earlier(dp_admin_view(gateway->client).node_count, REPLICAS));
	const struct kafka_setting own[] = {
		{"auto.create.topics.enable", gateway->creates_topics ? "true" : "false", BOOLEAN},
		{"broker.id", node.text, .type = KAFKA_AS_INT},
		{"default.replication.factor", replicas.text, .type = KAFKA_AS_INT},
		{"delete.topic.enable", "true", BOOLEAN},
		{"log.cleanup.policy", "delete", .type = KAFKA_AS_LIST},
		{"log.retention.bytes", bytes.text[0] != '0' ? bytes.text : "-1", LONG(-1)},
		{"log.retention.ms", age.text[0] != '0' ? age.text : "-1", LONG(-1)},
		{"message.max.bytes", record_max.text, .type = KAFKA_AS_INT},
		{"node.id", node.text, .type = KAFKA_AS_INT},
		{"num.partitions", partitions.text, .type = KAFKA_AS_INT},
		{"transaction.max.timeout.ms", transaction_max.text, .type = KAFKA_AS_INT},
	};
	struct kafka_config_entry_list list = {0};

	KAFKA_LIST_TAKE(&request->pool, &list, sizeof(own) / sizeof(own[0]));
	for (uint32_t r = 0; r < list.count; r++) {
		list.at[r] = entry_of(request, &own[r], OF_BROKER, own[r].fallback);
		list.at[r].is_read_only = 1;
	}
	return list;
}
