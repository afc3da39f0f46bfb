/*
 * Responses: their memory, their headers, and what a refusal means.
 */
#include "dataplane/client/http/response.h"

#include "dataplane/client/internal/call.h"
#include "dataplane/host/percent.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define HEAD_MAX ((size_t)256 << 10)

/* ---- bytes ---- */

bool dp_bytes_add(struct dp_bytes *bytes, const void *data, size_t size_bytes)
{
	if (!bytes->is_short && bytes->size_bytes + size_bytes >= bytes->room_bytes) {
		size_t room_bytes = 2 * bytes->size_bytes + size_bytes + 256;
		char *larger = malloc(room_bytes); /* realloc would leave a copy of a secret */

		bytes->is_short = larger == NULL;
		if (larger != NULL) {
			struct dp_bytes old = *bytes;

			bytes->data = old.data != NULL ? memcpy(larger, old.data, old.size_bytes)
						       : larger;
			dp_bytes_fini(&old);
			bytes->room_bytes = room_bytes;
		}
	}
	if (bytes->is_short)
		return false;
	memcpy(bytes->data + bytes->size_bytes, data, size_bytes);
	bytes->size_bytes += size_bytes;
	bytes->data[bytes->size_bytes] = '\0';
	return true;
}

void dp_bytes_add_text(struct dp_bytes *bytes, const char *text)
{
	(void)dp_bytes_add(bytes, text, strlen(text));
}

void dp_bytes_add_quoted(struct dp_bytes *bytes, const char *plain, const char *text)
{
	if (text == NULL)
		return;
	dp_bytes_add_text(bytes, plain);
	for (; *text != '\0'; text++) {
		char piece[4];

		(void)dp_percent_encode(piece, text, 1, DP_PERCENT_UNRESERVED);
		dp_bytes_add_text(bytes, piece);
	}
}

void dp_bytes_fini(struct dp_bytes *bytes)
{
	if (bytes->data != NULL)
		explicit_bzero(bytes->data, bytes->size_bytes);
	free(bytes->data);
	*bytes = (struct dp_bytes){0};
}

/* ---- head and body ---- */

bool dp_response_add_line(struct quorate_response *response, const char *line, size_t size_bytes)
{
	size_bytes = strnlen(line, size_bytes);
	while (size_bytes > 0 && strchr(" \t\r\n", line[size_bytes - 1]) != NULL)
		size_bytes--;
	if (size_bytes >= strlen("HTTP/") && strncmp(line, "HTTP/", strlen("HTTP/")) == 0)
		response->head.size_bytes = 0; /* that was an interim response */
	return response->head.size_bytes + size_bytes < HEAD_MAX &&
	       dp_bytes_add(&response->head, line, size_bytes) &&
	       dp_bytes_add(&response->head, "", 1);
}

const char *quorate_response_header(const struct quorate_response *response, const char *name,
				    size_t index)
{
	size_t length = strlen(name);

	for (size_t at = 0; at < response->head.size_bytes;) {
		const char *line = response->head.data + at;

		if (strncasecmp(line, name, length) == 0 && line[length] == ':' && index-- == 0)
			return line + length + 1 + strspn(line + length + 1, " \t");
		at += strlen(line) + 1;
	}
	return NULL;
}

bool dp_response_is_of_instance(const struct quorate_response *response)
{
	return quorate_response_header(response, DP_CALL_INSTANCE, 0) != NULL;
}

int quorate_response_status(const struct quorate_response *response)
{
	return response->status;
}

const char *quorate_response_body(const struct quorate_response *response, size_t *ret_size_bytes)
{
	if (ret_size_bytes != NULL)
		*ret_size_bytes = response->body.size_bytes;
	return response->body.data != NULL ? response->body.data : "";
}

void dp_response_fini(struct quorate_response *response)
{
	dp_bytes_fini(&response->head);
	dp_bytes_fini(&response->body);
	response->status = 0;
}

void quorate_response_free(struct quorate_response *response)
{
	if (response != NULL)
		dp_response_fini(response);
	free(response);
}

/* ---- JSON ---- */

const char *dp_json_text(const json_t *object, const char *key, const char *otherwise)
{
	const char *text = dp_json.string_value(dp_json.object_get(object, key));

	return text != NULL ? text : otherwise;
}

void dp_json_free(json_t *value)
{
	if (value != NULL)
		dp_json.delete(value);
}

json_t *dp_response_json(const struct quorate_response *response)
{
	return dp_json.loadb(quorate_response_body(response, NULL), response->body.size_bytes, 0,
			     NULL);
}

/* Programs print reasons. UTF-8 stays, but for controls and a character that was cut at the end. */
static void make_plain(struct dp_reason *reason)
{
	unsigned char *text = (unsigned char *)reason->text;
	size_t length = strlen(reason->text);

	if (length == sizeof(reason->text) - 1) {
		while (length > 0 && (text[--length] & 0xc0) == 0x80)
			;
		text[length] = '\0';
	}
	for (size_t i = 0; i < length; i++) {
		if (text[i] == 0xc2 && text[i + 1] >= 0x80 && text[i + 1] < 0xa0)
			text[i] = text[i + 1] = '?';
		if (text[i] < ' ' || text[i] == 0x7f)
			text[i] = '?';
	}
}

static enum qr_error error_of(int status)
{
	switch (status) {
	case 401:
	case 403:
		return QR_DENIED;
	case 404:
		return QR_NOT_FOUND;
	case 408:
	case 504:
		return QR_TIMED_OUT;
	case 429:
		return QR_BUSY;
	case 503:
		return QR_NO_QUORUM;
	default:
		return status >= 500 ? QR_IO : QR_CONFIG;
	}
}

enum qr_error dp_response_explain(const struct quorate_response *response,
				  struct dp_reason *ret_reason)
{
	json_t *document = dp_response_json(response);
	const char *detail =
		dp_json_text(document, "detail", dp_json_text(document, "error_description", NULL));
	const char *next = dp_json_text(document, "next", "");

	if (detail != NULL) {
		(void)dp_reason_give(ret_reason, QR_OK, "%s%s%s", detail,
				     next[0] != '\0' ? ": " : "", next);
	} else {
		(void)dp_reason_give(
			ret_reason, QR_OK,
			"the answer has HTTP status %d, and is not a control daemon's: "
			"check the setting api",
			response->status);
	}
	make_plain(ret_reason);
	dp_json_free(document);
	return error_of(response->status);
}
