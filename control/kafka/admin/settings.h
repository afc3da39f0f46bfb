/*
 * Translates between the settings of Kafka's topics and those of logs, as the API has them.
 */
#ifndef CTL_KAFKA_ADMIN_SETTINGS_H
#define CTL_KAFKA_ADMIN_SETTINGS_H

#include "control/kafka/admin/tasks.h"

/** A request to create or alter a log, which a worker builds and sends. */
struct kafka_change {
	struct kafka_task *task;
	json_t *body;
	bool is_creation;
	int64_t min_in_sync;
	uint64_t named; /* a bit for each setting that the client has named */
};

/** Restore a setting's default. This and the next two return false after failing the task. */
bool kafka_change_reset(struct kafka_change *change, struct qr_span name);
bool kafka_change_set(struct kafka_change *change, struct qr_span name, struct qr_span value);
/** Set these values, and restore the defaults of Kafka's other settings. */
bool kafka_change_replace(struct kafka_change *change,
			  const struct kafka_config_value_list *values);
/** Send the change unless its task has failed. Returns what kafka_task_ask returns. */
json_t *kafka_change_send(const struct kafka_change *change);

/** The settings of a log of the API, in the request's pool. */
struct kafka_config_entry_list kafka_settings_of_log(struct kafka_request *request,
						     const json_t *log);
/** Likewise, the gateway's own. Only the loop's thread. */
struct kafka_config_entry_list kafka_settings_of_broker(struct kafka_request *request);

#endif
