/*
 * Kafka allows names that nodes cannot hold. Nodes know such a topic or group by an alias: a
 * readable prefix, ".k-", and 96 bits of the name's SHA-256. A Kafka name that looks like an alias
 * gets one too, so no two names lead to the same log or group. Pure.
 */
#ifndef QR_SEAL_ALIAS_H
#define QR_SEAL_ALIAS_H

#include "consensus/base/cursor.h"

#define KAFKA_TOPIC_MAX_BYTES 249
#define SEAL_ALIAS_MARK ".k-"
#define SEAL_ALIAS_SUFFIX_BYTES 27 /* the mark and the hash */

static inline struct qr_span seal_text(const char *text)
{
	return (struct qr_span){(const uint8_t *)text, strlen(text)};
}

/** True if Kafka allows a topic of this name. */
bool kafka_is_topic_name(struct qr_span name);
bool kafka_needs_alias(struct qr_span name);
/** The nodes' name for a Kafka name: `name` itself, or else its alias, written to `room`. */
struct qr_span kafka_alias_of(struct qr_span name, char room[QR_NAME_MAX + 1]);
bool seal_is_alias(struct qr_span name);

/**
 * The nodes' name for a log that a user has named outside Kafka's protocol. Names that nodes can
 * have stay as they are: aliases, the cluster's own logs, and names that begin with '-'. Invalid
 * names also stay, for the caller to refuse.
 */
const char *seal_log_name(const char *name, char room[QR_NAME_MAX + 1]);
/** The same with a room that lasts until the end of the enclosing block. */
#define SEAL_LOG_NAME(name) seal_log_name((name), (char[QR_NAME_MAX + 1]){0})

/** True if a prefix is meant for aliases: it has the mark, or begins as "kafka._schemas" does. */
bool seal_prefix_names_aliases(struct qr_span prefix);
/**
 * True if a pattern certainly covers a log or group, judging only by the nodes' name for it. For a
 * `name` that is a pattern, true if all of its names are covered.
 */
bool seal_pattern_covers_stored(struct qr_span pattern, const char *name, bool is_group);
/**
 * True if an ACL's pattern covers a log or group. None covers the cluster's own logs.
 * @param name  as the nodes have it; or a pattern.
 * @param full  the name behind an alias; empty if it is not known.
 */
bool seal_acl_covers(const char *pattern, const char *name, struct qr_span full, bool is_group);
/** The same for a role's pattern, which may match either the full name or the alias. */
bool seal_role_covers(const char *pattern, const char *name, struct qr_span full);

#endif
