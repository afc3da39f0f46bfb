/*
 * Owns nothing. A word ends at white space or a double quote, and is judged by itself in linear
 * time. In doubt, more of it is hidden.
 */
#include "control/cli/doctor/redact.h"

#include "control/shared/base/heap.h"

#include "consensus/base/assert.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define HIDDEN "(hidden)"
#define GAPS " \t\n\""
#define KEY_DIGITS 40	 /* a key has 64, but a message may quote only its start */
#define SECRET_LENGTH 43 /* of a client's secret: 32 bytes in base64url */
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* A name of the same length rarely has both cases. */
static bool has_secret(const char *word)
{
	for (size_t length; *word != '\0'; word += length + (word[length] != '\0')) {
		length = strspn(word, LOWER UPPER "0123456789-_");
		if (length == SECRET_LENGTH && strspn(word, LOWER "0123456789-_") < length &&
		    strspn(word, UPPER "0123456789-_") < length)
			return true;
	}
	return false;
}

static bool has_key(const char *word)
{
	size_t digits = 0;

	for (; *word != '\0' && digits < KEY_DIGITS; word++)
		digits = isxdigit((unsigned char)*word) ? digits + 1 : 0;
	return digits == KEY_DIGITS;
}

/* Returns the end of the copy. */
static char *copy_word(char *to, const char *word)
{
	const char *scheme_end = strstr(word, "://");
	const char *rest = scheme_end != NULL ? scheme_end + strlen("://") : word;
	const char *query = scheme_end != NULL ? strchr(rest, '?') : NULL;
	const char *at = strrchr(rest, '@');

	/* "eyJ" is the start of a JSON object in base64. */
	if (has_key(word) || has_secret(word) || strstr(word, "eyJ") != NULL ||
	    (at != NULL && query != NULL && query < at))
		return stpcpy(to, HIDDEN);
	to = mempcpy(to, word, (size_t)(rest - word));
	if (at != NULL && (scheme_end != NULL || memchr(rest, ':', (size_t)(at - rest)) != NULL)) {
		to = stpcpy(to, HIDDEN);
		rest = at;
	}
	if (query == NULL)
		return stpcpy(to, rest);
	return stpcpy(mempcpy(to, rest, (size_t)(query + 1 - rest)), HIDDEN);
}

char *ctl_redact(const char *text)
{
	/* The word that grows most is "://@?", by two marks. */
	size_t room_bytes = 5 * strlen(text) + 1;
	char *copy = ctl_heap_take(room_bytes, 1);
	char *word = ctl_heap_take(strlen(text) + 1, 1);
	char *to = copy;

	while (*text != '\0') {
		size_t length = strcspn(text, GAPS);
		const char *next = text + length + strspn(text + length, GAPS);

		/* In JSON, backslashes at the end of a word may escape the quote after it. */
		while (length > 0 && text[length - 1] == '\\')
			length--;
		*(char *)mempcpy(word, text, length) = '\0';
		to = mempcpy(copy_word(to, word), text + length, (size_t)(next - text) - length);
		text = next;
		QR_ASSERT(to < copy + room_bytes);
	}
	*to = '\0';
	free(word);
	return copy;
}
