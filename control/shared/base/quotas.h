/*
 * The table of quotas, as the control state holds it and gateways copy it: a JSON object of quotas
 * by name. A name is a subject, "client-id=ID" for Kafka's clients, or one of the two defaults.
 */
#ifndef CTL_BASE_QUOTAS_H
#define CTL_BASE_QUOTAS_H

#include "consensus/base/limiter.h"

#include <jansson.h>

#define CTL_QUOTA_NAME_MAX 255
#define CTL_QUOTA_DEFAULT "default"
#define CTL_QUOTA_DEFAULT_ID "default-client-id"
#define CTL_QUOTA_ID_PREFIX "client-id="
/** The member of a quota that has this rate. */
#define CTL_QUOTA_RATE(traffic) ((traffic) == QR_APPENDS ? "append_rate" : "read_rate")

/** The client id in a name; NULL if the name has none. */
const char *ctl_quotas_client_id(const char *name);
/** The quota of a subject or a "client-id=ID". Under a default, each has its own account. */
struct qr_quota ctl_quotas_find(const json_t *table, const char *name, enum qr_traffic traffic);
/** A hash of the table's names and rates; 0 if it is empty. */
uint32_t ctl_quotas_hash(const json_t *table);

#endif
