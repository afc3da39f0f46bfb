/*
 * Kafka's principals are the cluster's users and clients. All calls run in a task.
 */
#ifndef CTL_KAFKA_ADMIN_PRINCIPALS_H
#define CTL_KAFKA_ADMIN_PRINCIPALS_H

#include "control/gateway/admin/tasks.h"

#define KAFKA_SUBJECT_BYTES 48

/**
 * The API's users and clients, under "user:NAME" and "client:NAME". NULL after failing the task.
 * @param item_count  of the request, which is refused if it has too many.
 */
json_t *kafka_principals_list(struct kafka_task *task, uint32_t item_count);
static inline bool kafka_principal_is_certificate(struct qr_span name)
{
	return name.size_bytes != 0 && memchr(name.data, '=', name.size_bytes) != NULL;
}
/** The subject that logs in as `name`; by default a user. False after failing the task. */
bool kafka_principals_find(struct kafka_task *task, const json_t *all, struct qr_span name,
			   char ret_subject[KAFKA_SUBJECT_BYTES]);
/** Patch a subject, or create it if `all` lacks it. Takes `body` over. */
void kafka_principals_change(struct kafka_task *task, const json_t *all, const char *subject,
			     json_t *body);

#endif
