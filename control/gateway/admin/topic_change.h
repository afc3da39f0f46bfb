/*
 * A request to create or alter a log, which a worker builds and sends. A step that fails sets the
 * task's error, and the later steps then do nothing.
 */
#ifndef CTL_KAFKA_ADMIN_TOPIC_CHANGE_H
#define CTL_KAFKA_ADMIN_TOPIC_CHANGE_H

#include "control/gateway/admin/settings.h"
#include "control/gateway/admin/tasks.h"

/* The protocol's own numbers. */
enum kafka_edit { KAFKA_EDIT_SET, KAFKA_EDIT_DELETE, KAFKA_EDIT_APPEND, KAFKA_EDIT_SUBTRACT };

struct kafka_change {
	struct kafka_task *task;
	json_t *body;
	json_t *log;   /* before the change; NULL for a creation */
	json_t *own;   /* the topic's own settings after the change */
	json_t *named; /* has a member for each setting that the client has named */
};

/** @param creation  the body that creates the log, which the change takes over; NULL: alter it. */
struct kafka_change kafka_change_begin(struct kafka_task *task, json_t *creation);
void kafka_change_edit(struct kafka_change *change, const struct kafka_config_edit *edit);
/** Set these values, and restore the defaults of Kafka's other settings. */
void kafka_change_replace(struct kafka_change *change,
			  const struct kafka_config_value_list *values);
/** Send the change, and free it. Returns the answer merged with the body, or NULL. */
json_t *kafka_change_finish(struct kafka_change *change);

#endif
