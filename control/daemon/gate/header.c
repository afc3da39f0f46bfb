/*
 * Authorization headers. Nothing is judged here. Owns nothing.
 */
#include "control/daemon/gate/header.h"

#include "control/shared/base/percent.h"
#include "control/shared/token/base64url.h"

#include <stdlib.h>
#include <string.h>

#define BASIC_MAX 2048 /* signs of base64: name and secret may be all escapes */

const char *ctl_gate_read_scheme(const char *header, const char *scheme)
{
	size_t size_bytes = strlen(scheme);

	if (header == NULL || strncasecmp(header, scheme, size_bytes) != 0 ||
	    header[size_bytes] != ' ')
		return NULL;
	return header + size_bytes + strspn(header + size_bytes, " ");
}

/* Base64 with its padding. @return to wipe and free; NULL: it is none. */
static char *read_base64(const char *text, size_t *ret_size_bytes)
{
	size_t length = strcspn(text, "=-_");
	size_t padding = strspn(text + length, "=");
	char url[BASIC_MAX];
	uint8_t *bytes;

	if (length > BASIC_MAX || text[length + padding] != '\0' || padding != (4 - length % 4) % 4)
		return NULL;
	for (size_t i = 0; i < length; i++)
		url[i] = (char)(text[i] == '+' ? '-' : text[i] == '/' ? '_' : text[i]);
	bytes = ctl_base64url_read(url, length, ret_size_bytes);
	seal_wipe(url, length);
	return (char *)bytes;
}

static bool take_part(char *part, char ret_part[CTL_GATE_SECRET_MAX + 1])
{
	if (!ctl_percent_decode_field(part, CTL_PERCENT_CLEAN) ||
	    strlen(part) > CTL_GATE_SECRET_MAX)
		return false;
	memcpy(ret_part, part, strlen(part) + 1);
	return true;
}

bool ctl_gate_read_basic(const char *header, struct ctl_gate_basic *ret_basic)
{
	const char *encoded = ctl_gate_read_scheme(header, "Basic");
	size_t size_bytes = 0;
	char *text = encoded != NULL ? read_base64(encoded, &size_bytes) : NULL;
	char *colon;
	bool is_good;

	if (text == NULL)
		return false;
	colon = strchr(text, ':');
	is_good = colon != NULL && strlen(text) == size_bytes;
	if (is_good) {
		*colon = '\0';
		is_good =
			take_part(text, ret_basic->name) && take_part(colon + 1, ret_basic->secret);
	}
	seal_wipe(text, size_bytes);
	free(text);
	return is_good;
}

bool ctl_gate_read_pass(const char *header, struct seal_pass *ret_pass)
{
	static const char digits[] = "0123456789abcdef";
	const char *text = ctl_gate_read_scheme(header, "Bearer");
	uint8_t bytes[SEAL_PASS_MAX];
	size_t length;
	bool is_good;

	if (text == NULL || strncmp(text, CTL_GATE_KEY_PREFIX, strlen(CTL_GATE_KEY_PREFIX)) != 0)
		return false;
	text += strlen(CTL_GATE_KEY_PREFIX);
	length = strspn(text, digits);
	if (text[length] != '\0' || length % 2 != 0 || length / 2 > sizeof(bytes))
		return false;
	for (size_t i = 0; i < length / 2; i++) {
		bytes[i] = (uint8_t)((strchr(digits, text[2 * i]) - digits) << 4 |
				     (strchr(digits, text[2 * i + 1]) - digits));
	}
	is_good = seal_pass_read((struct qr_span){bytes, length / 2}, ret_pass);
	seal_wipe(bytes, sizeof(bytes));
	return is_good;
}
