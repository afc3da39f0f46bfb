/*
 * Base64url, by Nettle. Its decoder forgives blanks and padding, so what was decoded is encoded
 * again and compared.
 */
#include "control/shared/token/base64url.h"
#include "control/shared/base/heap.h"

#include <nettle/base64.h>
#include <stdlib.h>
#include <string.h>

char *ctl_base64url(const void *bytes, size_t size_bytes)
{
	char *text = ctl_heap_take(BASE64_ENCODE_RAW_LENGTH(size_bytes) + 1, 1);
	struct base64_encode_ctx state;
	size_t used;

	base64url_encode_init(&state);
	used = base64_encode_update(&state, text, size_bytes, bytes);
	(void)base64_encode_final(&state, text + used);
	text[strcspn(text, "=")] = '\0';
	return text;
}

uint8_t *ctl_base64url_read(const char *text, size_t text_bytes, size_t *ret_size_bytes)
{
	uint8_t *bytes = ctl_heap_take(BASE64_DECODE_LENGTH(text_bytes) + 1, 1);
	struct base64_decode_ctx state;
	size_t size_bytes = 0;
	bool is_good;

	base64url_decode_init(&state);
	is_good = base64_decode_update(&state, &size_bytes, bytes, text_bytes, text) != 0;
	if (is_good) {
		char *again = ctl_base64url(bytes, size_bytes);

		is_good = strlen(again) == text_bytes && memcmp(again, text, text_bytes) == 0;
		explicit_bzero(again, strlen(again));
		free(again);
	}
	if (!is_good) {
		free(bytes);
		return NULL;
	}
	*ret_size_bytes = size_bytes;
	return bytes;
}

long ctl_base64url_size(const char *text)
{
	size_t size_bytes;
	uint8_t *bytes = ctl_base64url_read(text, strlen(text), &size_bytes);

	if (bytes == NULL)
		return -1;
	explicit_bzero(bytes, size_bytes);
	free(bytes);
	return (long)size_bytes;
}
