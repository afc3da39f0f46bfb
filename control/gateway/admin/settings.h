/*
 * Translates between the settings of Kafka's topics and those of logs, as the API has them. A
 * topic's *own* settings are a JSON object of texts by Kafka's names. `log` is NULL for a new
 * topic.
 */
#ifndef CTL_KAFKA_ADMIN_SETTINGS_H
#define CTL_KAFKA_ADMIN_SETTINGS_H

#include "control/gateway/server/request.h"

#include <jansson.h>

#define KAFKA_MIN_IN_SYNC "min.insync.replicas"

/* The protocol's own numbers. */
enum kafka_setting_type {
	KAFKA_AS_BOOLEAN = 1,
	KAFKA_AS_STRING = 2,
	KAFKA_AS_INT = 3,
	KAFKA_AS_LONG = 5,
	KAFKA_AS_DOUBLE = 6,
	KAFKA_AS_LIST = 7
};

struct kafka_setting {
	const char *name;
	const char *fallback; /* the default; NULL: it depends on the cluster */
	enum kafka_setting_type type;
	unsigned row; /* of QR_LOG_SETTINGS; 0: no record depends on this setting */
	int64_t min;
	int64_t max;
	const char *const *words; /* in the order of that row's words */
};

/** Returns NULL for an unknown name. */
const struct kafka_setting *kafka_setting_find(struct qr_span name);
/** Returns NULL if the text is a valid value, and otherwise what it must be, to free. */
char *kafka_setting_check(const struct kafka_setting *setting, const char *text);
/** Append the elements of `edit` to a list, or subtract them. Returns the new list, to free. */
char *kafka_setting_edit_list(const char *list, const char *edit, bool appends);

/** The topic's own settings, which never contradict what the log does. A new reference. */
json_t *kafka_settings_own(const json_t *log);
/** Add the members to a request's body that give the log exactly these valid settings. */
void kafka_settings_translate(const json_t *own, const json_t *log, json_t *body);
/** The number of replicas that have each acknowledged record of the log. */
int64_t kafka_settings_quorum(const json_t *log);

/** All settings of a log, in the request's pool. */
struct kafka_config_entry_list kafka_settings_of_log(struct kafka_request *request,
						     const json_t *log);
/** Likewise, the gateway's own. Only the loop's thread. */
struct kafka_config_entry_list kafka_settings_of_broker(struct kafka_request *request);

#endif
