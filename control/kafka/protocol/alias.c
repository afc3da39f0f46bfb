/*
 * Computes aliases, and owns the tables that lead back. Logs and cursors keep their aliases for
 * ever, so the function must never change.
 */
#include "control/kafka/protocol/alias.h"

#include "control/base/json.h"

#include <ctype.h>
#include <nettle/base16.h>
#include <nettle/sha2.h>

#define TOPIC_MAX_BYTES 249
#define LEAD "kafka." /* so that the pattern `orders*` does not cover the topic `_orders` */
#define MARK ".k-"
#define MARK_BYTES (sizeof(MARK) - 1)
#define HASH_BYTES ((size_t)12)
#define SUFFIX_BYTES (MARK_BYTES + 2 * HASH_BYTES)
#define ROW_BYTES 256 /* of a table, without the name */

static bool is_plain(uint8_t byte)
{
	return isalnum(byte) || byte == '.' || byte == '_' || byte == '-';
}

bool kafka_is_topic_name(struct qr_span name)
{
	for (size_t i = 0; i < name.size_bytes; i++) {
		if (!is_plain(name.data[i]))
			return false;
	}
	return name.size_bytes != 0 && name.size_bytes <= TOPIC_MAX_BYTES &&
	       !kafka_is_same(name, kafka_text(".")) && !kafka_is_same(name, kafka_text(".."));
}

bool kafka_needs_alias(struct qr_span name)
{
	if (name.size_bytes == 0)
		return false;
	if (!qr_name_is_valid(name) || !isalnum(name.data[0]))
		return true;
	if (name.size_bytes <= SUFFIX_BYTES ||
	    memcmp(name.data + name.size_bytes - SUFFIX_BYTES, MARK, MARK_BYTES) != 0)
		return false;
	for (size_t i = name.size_bytes - 2 * HASH_BYTES; i < name.size_bytes; i++) {
		if (!isxdigit(name.data[i]))
			return false;
	}
	return true;
}

struct qr_span kafka_alias_of(struct qr_span name, char room[QR_NAME_MAX + 1])
{
	uint8_t digest[HASH_BYTES];
	struct sha256_ctx hash;
	char *end;

	if (!kafka_needs_alias(name))
		return name;
	end = stpcpy(room, isalnum(name.data[0]) ? "" : LEAD);
	for (size_t i = 0; i < name.size_bytes && end < room + QR_NAME_MAX - SUFFIX_BYTES; i++)
		*end++ = (char)(is_plain(name.data[i]) ? name.data[i] : '_');
	end = stpcpy(end, MARK);
	sha256_init(&hash);
	sha256_update(&hash, name.size_bytes, name.data);
	sha256_digest(&hash, sizeof(digest), digest);
	base16_encode_update(end, sizeof(digest), digest);
	end[2 * HASH_BYTES] = '\0';
	return kafka_text(room);
}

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
