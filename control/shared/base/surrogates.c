/*
 * Finds lone surrogates. Valid JSON has backslashes only in strings, so the scan ignores quotes.
 * Owns nothing.
 */
#include "control/shared/base/surrogates.h"

#include "control/shared/base/heap.h"

#include <ctype.h>
#include <string.h>

#define ESCAPE_BYTES ((size_t)6)

enum half { NONE, HIGH, LOW };

static enum half half_at(const uint8_t *at, const uint8_t *end)
{
	if ((size_t)(end - at) < ESCAPE_BYTES || at[0] != '\\' || at[1] != 'u' ||
	    tolower(at[2]) != 'd' || !isxdigit(at[3]) || at[3] < '8' || !isxdigit(at[4]) ||
	    !isxdigit(at[5]))
		return NONE;
	return tolower(at[3]) < 'c' ? HIGH : LOW;
}

uint8_t *ctl_json_replace_surrogates(struct qr_span *text)
{
	static const uint8_t replacement[ESCAPE_BYTES] = {'\\', 'u', 'f', 'f', 'f', 'd'};
	const struct qr_span json = *text;
	uint8_t *copy = NULL;

	for (size_t at = 0; at < json.size_bytes; at += 2) {
		const uint8_t *escape = memchr(json.data + at, '\\', json.size_bytes - at);
		const uint8_t *end = json.data + json.size_bytes;
		enum half half;

		if (escape == NULL)
			break;
		at = (size_t)(escape - json.data);
		half = half_at(escape, end);
		if (half == HIGH && half_at(escape + ESCAPE_BYTES, end) == LOW) {
			at += ESCAPE_BYTES;
		} else if (half != NONE) {
			if (copy == NULL) {
				copy = ctl_heap_take(json.size_bytes, 1);
				memcpy(copy, json.data, json.size_bytes);
			}
			memcpy(copy + at, replacement, sizeof(replacement));
			text->data = copy;
		}
	}
	return copy;
}
