/*
 * The codec translates between full names and aliases (consensus/seal/alias.h) in both directions,
 * so handlers and the cluster see only aliases.
 */
#ifndef CTL_KAFKA_PROTOCOL_ALIAS_H
#define CTL_KAFKA_PROTOCOL_ALIAS_H

#include "control/shared/kafka/protocol/memory.h"

#include "consensus/seal/alias.h"

#include <jansson.h>

/** Full names by their aliases. Zeroed memory is an empty table. */
struct kafka_aliases {
	json_t *names;			      /* an object, the oldest first; or NULL */
	size_t size_bytes;		      /* an estimate */
	const struct kafka_aliases *fallback; /* for the aliases that this table lacks; or NULL */
};

/** Remember a name that needs an alias. Returns the alias, which lasts as long as its row. */
struct qr_span kafka_aliases_add(struct kafka_aliases *aliases, struct qr_span name);
/** The full name behind a name in Quorate. It is null if the table does not know it. */
struct qr_span kafka_aliases_find(const struct kafka_aliases *aliases, struct qr_span alias);
void kafka_aliases_remove(struct kafka_aliases *aliases, const char *alias);
/** Leaves the table empty. */
void kafka_aliases_fini(struct kafka_aliases *aliases);

#endif
