/*
 * Kafka allows names that Quorate cannot hold. Such a topic or group goes by an alias: a readable
 * prefix, ".k-", and 96 bits of the name's SHA-256. The codec translates in both directions, so
 * handlers, rights and the cluster see only aliases.
 *
 * A name that looks like an alias gets one too, so no two names lead to the same log or group.
 */
#ifndef CTL_KAFKA_PROTOCOL_ALIAS_H
#define CTL_KAFKA_PROTOCOL_ALIAS_H

#include "control/kafka/protocol/memory.h"

#include "consensus/base/cursor.h"

#include <jansson.h>

/** Full names by their aliases. Zeroed memory is an empty table. */
struct kafka_aliases {
	json_t *names;			      /* an object, the oldest first; or NULL */
	size_t size_bytes;		      /* an estimate */
	const struct kafka_aliases *fallback; /* for the aliases that this table lacks; or NULL */
};

/** True if Kafka allows a topic of this name. */
bool kafka_is_topic_name(struct qr_span name);
bool kafka_needs_alias(struct qr_span name);
/** The name in Quorate: `name` itself, or else its alias, which is written to `room`. */
struct qr_span kafka_alias_of(struct qr_span name, char room[QR_NAME_MAX + 1]);

/** Remember a name that needs an alias. Returns the alias, which lasts as long as its row. */
struct qr_span kafka_aliases_add(struct kafka_aliases *aliases, struct qr_span name);
/** The full name behind a name in Quorate. It is null if the table does not know it. */
struct qr_span kafka_aliases_find(const struct kafka_aliases *aliases, struct qr_span alias);
void kafka_aliases_remove(struct kafka_aliases *aliases, const char *alias);
/** Leaves the table empty. */
void kafka_aliases_fini(struct kafka_aliases *aliases);

#endif
