/*
 * The rights that come from Kafka's ACLs. They allow only what the same ACL allows in Kafka, so
 * they are kept apart from the rights of roles, and count only where a check asks for them.
 */
#ifndef QR_SEAL_ACL_H
#define QR_SEAL_ACL_H

#include "consensus/seal/ticket.h"
#include "consensus/wire/known.h"

#define SEAL_ACL_SHIFT 4 /* in the rights of a ticket's grant */
/* The right to trim. It shares its bit with `admin` from an ACL, which allows nothing else. */
#define SEAL_TRIM ((unsigned)SEAL_ADMIN << SEAL_ACL_SHIFT)
#define SEAL_GROUP_RIGHTS ((unsigned)(SEAL_GROUP | SEAL_GROUP << SEAL_ACL_SHIFT))

/** True for the logs that hold the state of all Kafka clients. Only a whole name covers them. */
static inline bool seal_is_internal_topic(const char *log)
{
	return wire_is_gateways_log(log) || strcmp(log, KAFKA_HOMES_LOG) == 0;
}

static inline bool seal_acl_may_cover(const char *log)
{
	return !seal_is_internal_topic(log);
}

/** As seal_ticket_rights, but includes the rights from ACLs. */
unsigned seal_ticket_rights_with_acls(const struct seal_ticket *ticket, const char *name);

#endif
