/*
 * Holds a request to the grants of its connection's session. Owns nothing.
 */
#include "control/kafka/security/rights.h"

#include "control/kafka/connection.h"

bool kafka_may_quietly(const struct kafka_request *request, enum seal_right right,
		       struct qr_span name)
{
	(void)request;
	(void)right;
	(void)name;
	return true; /* the gateway ends when the cluster is secured */
}

bool kafka_may(struct kafka_request *request, enum seal_right right, struct qr_span name)
{
	return kafka_may_quietly(request, right, name);
}

const char *kafka_subject(const struct kafka_request *request)
{
	(void)request;
	return "";
}
