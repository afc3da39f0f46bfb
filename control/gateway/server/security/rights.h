/*
 * What a connection's subject may do. The gateway's own client may do everything, so each handler
 * must ask here. Ask before saying whether a topic or a group exists.
 *
 * Only the loop's thread, except kafka_subject. In an open cluster, a connection that has not
 * authenticated has all rights.
 */
#ifndef CTL_KAFKA_SERVER_SECURITY_RIGHTS_H
#define CTL_KAFKA_SERVER_SECURITY_RIGHTS_H

#include "control/gateway/server/request.h"
#include "control/shared/base/rights.h"

#include "consensus/seal/ticket.h"

/** Any verb on a log but `create` and `transact` allows describing it. */
#define KAFKA_DESCRIBE                                                                             \
	((enum seal_right)(SEAL_APPEND | SEAL_READ | SEAL_ADMIN | CTL_RIGHT_DESCRIBE |             \
			   CTL_RIGHT_DELETE | CTL_RIGHT_TRIM))
#define KAFKA_CREATE ((enum seal_right)(SEAL_ADMIN | CTL_RIGHT_CREATE))
#define KAFKA_DELETE ((enum seal_right)(SEAL_ADMIN | CTL_RIGHT_DELETE))
#define KAFKA_TRIM ((enum seal_right)(KAFKA_DELETE | CTL_RIGHT_TRIM))
#define KAFKA_DELETE_GROUP ((enum seal_right)CTL_RIGHT_DELETE_GROUP)
#define KAFKA_TRANSACT ((enum seal_right)CTL_RIGHT_TRANSACT)
#define KAFKA_SEE_OFFSETS ((enum seal_right)(SEAL_READ | CTL_RIGHT_DESCRIBE))
#define KAFKA_SEE_GROUP ((enum seal_right)(SEAL_GROUP | CTL_RIGHT_DESCRIBE_GROUP))

/**
 * True if the subject has the right. A refusal is counted, and goes to the audit log.
 * @param right  of several bits, any one is enough.
 * @param name   of a log, or of a consumer group for SEAL_GROUP. It may be any bytes.
 */
bool kafka_may(struct kafka_request *request, enum seal_right right, struct qr_span name);
/** The same without counting or auditing, for filtering a list. */
bool kafka_may_quietly(const struct kafka_request *request, enum seal_right right,
		       struct qr_span name);
/** The same for a list that the client gets. It leaves out aliases whose names are not stored. */
static inline bool kafka_may_list(const struct kafka_request *request, enum seal_right right,
				  struct qr_span name)
{
	return kafka_may_quietly(request, right, name) &&
	       kafka_names_have(&request->gateway->names, name);
}

#define KAFKA_OPERATIONS_UNKNOWN INT32_MIN /* the client has not asked, or may not know */
/** The subject's authorized operations (KIP-430), with a bit for each. */
int32_t kafka_topic_operations(const struct kafka_request *request, struct qr_span name);
int32_t kafka_group_operations(const struct kafka_request *request, struct qr_span name);
int32_t kafka_cluster_operations(const struct kafka_request *request);

/** Such as "client:shop"; "" if there is none. It lasts as long as the request. */
const char *kafka_subject(const struct kafka_request *request);

enum kafka_audited {
	KAFKA_AUDIT_SET_GROUP, /* forwards, by a client that is no member */
	KAFKA_AUDIT_RESET_GROUP,
	KAFKA_AUDIT_DELETE_GROUP,
	KAFKA_AUDIT_ABORT,
};

/** Audit a destructive change of a partition. `group` is a consumer group's name, or empty. */
void kafka_audit_change(const struct kafka_request *request, enum kafka_audited change,
			qr_group partition, struct qr_span group);

#endif
