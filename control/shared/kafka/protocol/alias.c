/* Owns the tables that lead from aliases back to names. */
#include "control/shared/kafka/protocol/alias.h"

#include "control/shared/base/json.h"

#define ROW_BYTES 256 /* of a table, without the name */

struct qr_span kafka_aliases_add(struct kafka_aliases *aliases, struct qr_span name)
{
	char alias[QR_NAME_MAX + 1];

	(void)kafka_alias_of(name, alias);
	if (aliases->names == NULL)
		aliases->names = json_object();
	if (json_object_get(aliases->names, alias) == NULL) {
		ctl_json_set(aliases->names, alias,
			     json_stringn_nocheck((const char *)name.data, name.size_bytes));
		aliases->size_bytes += ROW_BYTES + name.size_bytes;
	}
	return kafka_text(json_object_iter_key(json_object_iter_at(aliases->names, alias)));
}

struct qr_span kafka_aliases_find(const struct kafka_aliases *aliases, struct qr_span alias)
{
	const json_t *name = NULL;

	if (!kafka_needs_alias(alias))
		return alias;
	for (; aliases != NULL && name == NULL; aliases = aliases->fallback)
		name = json_object_getn(aliases->names, (const char *)alias.data, alias.size_bytes);
	return (struct qr_span){(const uint8_t *)json_string_value(name), json_string_length(name)};
}

void kafka_aliases_remove(struct kafka_aliases *aliases, const char *alias)
{
	aliases->size_bytes -=
		ROW_BYTES + json_string_length(json_object_get(aliases->names, alias));
	(void)json_object_del(aliases->names, alias);
}

void kafka_aliases_fini(struct kafka_aliases *aliases)
{
	json_decref(aliases->names);
	*aliases = (struct kafka_aliases){0};
}
