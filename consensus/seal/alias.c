/*
 * Computes aliases, and matches patterns against them. Owns no state. Logs and cursors keep their
 * aliases for ever, so the function must never change.
 */
#include "consensus/seal/alias.h"

#include "consensus/seal/ticket.h"
#include "consensus/wire/known.h"

#include <nettle/base16.h>
#include <nettle/sha2.h>

#define LEAD "kafka." /* so that the pattern `orders*` does not cover the topic `_orders` */
#define LEAD_BYTES (sizeof(LEAD) - 1)
#define MARK_BYTES (sizeof(SEAL_ALIAS_MARK) - 1)
#define HASH_BYTES ((SEAL_ALIAS_SUFFIX_BYTES - MARK_BYTES) / 2)

static bool is_digit_or_letter(uint8_t byte, char last_letter)
{
	return (byte >= '0' && byte <= '9') ||
	       ((byte | 0x20) >= 'a' && (byte | 0x20) <= last_letter);
}

static bool is_sign(uint8_t byte)
{
	return byte == '.' || byte == '_' || byte == '-';
}

static bool is_plain(uint8_t byte)
{
	return is_digit_or_letter(byte, 'z') || is_sign(byte);
}

static bool begins_with(struct qr_span text, struct qr_span prefix)
{
	return text.size_bytes != 0 && text.size_bytes >= prefix.size_bytes &&
	       memcmp(text.data, prefix.data, prefix.size_bytes) == 0;
}

bool kafka_is_topic_name(struct qr_span name)
{
	for (size_t i = 0; i < name.size_bytes; i++) {
		if (!is_plain(name.data[i]))
			return false;
	}
	return name.size_bytes != 0 && name.size_bytes <= KAFKA_TOPIC_MAX_BYTES &&
	       !begins_with(seal_text(".."), name);
}

bool seal_is_alias(struct qr_span name)
{
	if (name.size_bytes <= SEAL_ALIAS_SUFFIX_BYTES ||
	    memcmp(name.data + name.size_bytes - SEAL_ALIAS_SUFFIX_BYTES, SEAL_ALIAS_MARK,
		   MARK_BYTES) != 0)
		return false;
	for (size_t i = name.size_bytes - 2 * HASH_BYTES; i < name.size_bytes; i++) {
		if (!is_digit_or_letter(name.data[i], 'f'))
			return false;
	}
	return qr_name_is_valid(name) && !is_sign(name.data[0]);
}

bool kafka_needs_alias(struct qr_span name)
{
	return name.size_bytes != 0 &&
	       (!qr_name_is_valid(name) || is_sign(name.data[0]) || seal_is_alias(name));
}

struct qr_span kafka_alias_of(struct qr_span name, char room[QR_NAME_MAX + 1])
{
	uint8_t digest[HASH_BYTES];
	struct sha256_ctx hash;
	size_t used;

	if (!kafka_needs_alias(name))
		return name;
	memcpy(room, LEAD, sizeof(LEAD));
	used = is_digit_or_letter(name.data[0], 'z') ? 0 : LEAD_BYTES;
	for (size_t i = 0; i < name.size_bytes && used < QR_NAME_MAX - SEAL_ALIAS_SUFFIX_BYTES; i++)
		room[used++] = (char)(is_plain(name.data[i]) ? name.data[i] : '_');
	memcpy(room + used, SEAL_ALIAS_MARK, sizeof(SEAL_ALIAS_MARK));
	sha256_init(&hash);
	sha256_update(&hash, name.size_bytes, name.data);
	sha256_digest(&hash, sizeof(digest), digest);
	base16_encode_update(room + used + MARK_BYTES, sizeof(digest), digest);
	room[used + SEAL_ALIAS_SUFFIX_BYTES] = '\0';
	return seal_text(room);
}

const char *seal_log_name(const char *name, char room[QR_NAME_MAX + 1])
{
	struct qr_span text = seal_text(name);

	if ((text.size_bytes <= QR_NAME_MAX && name[0] != '_' && name[0] != '.') ||
	    !kafka_is_topic_name(text) || wire_is_daemons_log(name) ||
	    strcmp(name, "_control") == 0)
		return name;
	return (const char *)kafka_alias_of(text, room).data;
}

/* ---- patterns ---- */

static bool has_lead(struct qr_span text)
{
	return text.size_bytes > LEAD_BYTES && begins_with(text, seal_text(LEAD)) &&
	       is_sign(text.data[LEAD_BYTES]);
}

bool seal_prefix_names_aliases(struct qr_span prefix)
{
	for (size_t at = 0; at + MARK_BYTES <= prefix.size_bytes; at++) {
		if (memcmp(prefix.data + at, SEAL_ALIAS_MARK, MARK_BYTES) == 0)
			return true;
	}
	return has_lead(prefix);
}

bool seal_pattern_covers(struct qr_span pattern, const char *log)
{
	struct qr_span prefix = {pattern.data, pattern.size_bytes - 1};

	if (pattern.size_bytes == 0 || pattern.data[prefix.size_bytes] != '*')
		return strlen(log) == pattern.size_bytes && begins_with(seal_text(log), pattern);
	return prefix.size_bytes == 0 ? log[0] != '_' : begins_with(seal_text(log), prefix);
}

bool seal_pattern_covers_stored(struct qr_span pattern, const char *name, bool is_group)
{
	struct qr_span prefix = {pattern.data, pattern.size_bytes - 1};
	struct qr_span text = seal_text(name);

	if (!seal_pattern_covers(pattern, name))
		return false;
	if (prefix.size_bytes == 0 || pattern.data[prefix.size_bytes] != '*')
		return true;
	if (name[text.size_bytes - 1] == '*')
		return !seal_prefix_names_aliases(text) || seal_prefix_names_aliases(prefix);
	if (!seal_is_alias(text) || seal_prefix_names_aliases(prefix))
		return true;
	/* In a group's alias, '_' also stands for all bytes that are not plain. */
	return !has_lead(text) && prefix.size_bytes + SEAL_ALIAS_SUFFIX_BYTES <= text.size_bytes &&
	       !(is_group && memchr(prefix.data, '_', prefix.size_bytes) != NULL);
}

bool seal_acl_covers(const char *pattern, const char *name, struct qr_span full, bool is_group)
{
	struct qr_span text = seal_text(pattern);
	struct qr_span prefix = {text.data, text.size_bytes - 1};
	char room[QR_NAME_MAX + 1];

	if (text.size_bytes == 0)
		return false;
	if (pattern[prefix.size_bytes] != '*') {
		if (seal_is_alias(seal_text(name)) && !seal_is_alias(text))
			pattern = (const char *)kafka_alias_of(text, room).data;
		return name[0] != '_' && strcmp(pattern, name) == 0;
	}
	if (name[0] == '_')
		return name[strlen(name) - 1] == '*' && begins_with(seal_text(name), prefix);
	return seal_pattern_covers_stored(text, name, is_group) ||
	       (seal_is_alias(seal_text(name)) && begins_with(full, prefix));
}

bool seal_role_covers(const char *pattern, const char *name, struct qr_span full)
{
	return seal_acl_covers(pattern, name, full, false) ||
	       (name[0] != '_' && seal_pattern_covers(seal_text(pattern), name));
}
