/*
 * An ACL as a grant of its principal's own role. The grant's label keeps the ACL as it was set,
 * such as "User:ada Topic Read prefixed orders". A principal with spaces stands in quotes.
 */
#ifndef CTL_KAFKA_ADMIN_ACL_H
#define CTL_KAFKA_ADMIN_ACL_H

#include "control/shared/kafka/protocol/messages.h"

#define KAFKA_PRINCIPAL "User:"
#define KAFKA_ALLOW 3 /* the permission */

/** Returns a new reference; or NULL, with the reason why no grant can express the ACL. */
json_t *kafka_acl_grant(const struct kafka_acl *acl, const char **ret_refusal);
/** The label, also of an ACL that is refused. The caller frees it. */
char *kafka_acl_label(const struct kafka_acl *acl);
/** Returns false if the label is not that of an ACL. The ACL points into the label. */
bool kafka_acl_read(const char *label, struct kafka_acl *ret_acl);
bool kafka_acl_matches(const struct kafka_acl *filter, const struct kafka_acl *acl);

#endif
