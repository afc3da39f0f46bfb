/*
 * The grammars of PLAIN, OAUTHBEARER and SCRAM (RFC 5802, section 7). Owns nothing. Quorate's names
 * have no ',' and no '=', so SCRAM's escapes for these need no decoding.
 */
#include "control/gateway/server/security/sasl_text.h"

#include <strings.h>

/** Take the bytes before the next separator, or else all. `rest` is null after the last field. */
static struct qr_span cut(struct qr_span *rest, char separator)
{
	const uint8_t *end =
		rest->data != NULL ? memchr(rest->data, separator, rest->size_bytes) : NULL;
	struct qr_span field = *rest;

	*rest = (struct qr_span){0};
	if (end != NULL) {
		*rest = (struct qr_span){end + 1,
					 field.size_bytes - (size_t)(end + 1 - field.data)};
		field.size_bytes = (size_t)(end - field.data);
	}
	return field;
}

/** What follows a prefix of either case; null if the field begins otherwise, or ends there. */
static struct qr_span after(struct qr_span field, const char *prefix)
{
	size_t size_bytes = strlen(prefix);

	if (field.size_bytes <= size_bytes ||
	    strncasecmp((const char *)field.data, prefix, size_bytes) != 0)
		return (struct qr_span){0};
	return (struct qr_span){field.data + size_bytes, field.size_bytes - size_bytes};
}

static bool is_text(struct qr_span bytes)
{
	return bytes.size_bytes != 0 && memchr(bytes.data, '\0', bytes.size_bytes) == NULL;
}

bool kafka_sasl_read_plain(struct qr_span message, struct kafka_sasl_text *text)
{
	struct qr_span identity = cut(&message, '\0');

	text->name = cut(&message, '\0');
	text->secret = message;
	return is_text(text->name) && is_text(text->secret) &&
	       (identity.size_bytes == 0 || kafka_is_same(identity, text->name));
}

/** Take the GS2 header (RFC 5801). The gateway offers no channel binding. */
static bool read_header(struct qr_span *rest, struct qr_span *ret_identity)
{
	bool is_clean = is_text(*rest);
	struct qr_span binding = cut(rest, ',');
	struct qr_span field = cut(rest, ',');

	*ret_identity = after(field, "a=");
	return is_clean && (field.size_bytes == 0 || ret_identity->data != NULL) &&
	       (kafka_is_same(binding, kafka_text("n")) || kafka_is_same(binding, kafka_text("y")));
}

bool kafka_sasl_read_bearer(struct qr_span message, struct kafka_sasl_text *text)
{
	struct qr_span identity;

	if (!read_header(&message, &identity) || identity.data != NULL)
		return false;
	while (message.data != NULL && text->secret.data == NULL)
		text->secret = after(cut(&message, '\x01'), "auth=Bearer ");
	return text->secret.data != NULL && message.data != NULL;
}

bool kafka_sasl_read_scram_first(struct qr_span message, struct kafka_sasl_text *text)
{
	struct qr_span identity;

	if (!read_header(&message, &identity))
		return false;
	text->signed_part = message;
	text->name = after(cut(&message, ','), "n=");
	text->nonce = after(cut(&message, ','), "r=");
	return text->name.data != NULL && text->nonce.data != NULL &&
	       (identity.data == NULL || kafka_is_same(identity, text->name));
}

/* `c` repeats the GS2 header, in which nothing has an effect here. */
bool kafka_sasl_read_scram_final(struct qr_span message, struct kafka_sasl_text *text)
{
	struct qr_span rest = message;

	if (!is_text(message) || after(cut(&rest, ','), "c=").data == NULL)
		return false;
	text->nonce = after(cut(&rest, ','), "r=");
	while (rest.data != NULL) {
		text->signed_part =
			(struct qr_span){message.data, (size_t)(rest.data - message.data) - 1};
		text->secret = after(cut(&rest, ','), "p=");
	}
	return text->nonce.data != NULL && text->secret.data != NULL;
}
