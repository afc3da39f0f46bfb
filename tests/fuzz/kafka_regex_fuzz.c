/*
 * A regular expression, a newline and a name. Every jump stays within the program. A short
 * expression in the syntax that POSIX shares matches what the C library says.
 */
#include "consensus/base/assert.h"
#include "control/gateway/groups/regex.h"
#include "tests/fuzz/fuzz.h"

#include <regex.h>
#include <stdio.h>

#define SHORT_BYTES 14

static struct kafka_regex regex;

static void compare_with_posix(struct qr_span bytes)
{
	static const char *const names[] = {"", "a", "b", "aa", "ab", "ba", "aab", "abab", "bbbbb"};
	static const char *const tokens[] = {"a", "b", "a", "b", ".", "[^a]", "(",   "(",
					     ")", ")", "|", "*", "+", "?",    "{2}", "{0,2}"};
	char text[8 * SHORT_BYTES] = "";
	char whole[sizeof(text) + 4];
	char *end = text;
	regex_t posix;

	for (size_t i = 0; i < bytes.size_bytes && i < SHORT_BYTES; i++)
		end = stpcpy(end, tokens[bytes.data[i] % 16]);
	if (strstr(text, "+?") != NULL || strstr(text, "}?") != NULL ||
	    strstr(text, "(?") != NULL ||
	    !kafka_regex_compile(&regex, (struct qr_span){(uint8_t *)text, strlen(text)}))
		return;
	(void)snprintf(whole, sizeof(whole), "^(%s)$", text);
	QR_ASSERT(regcomp(&posix, whole, REG_EXTENDED | REG_NOSUB) == 0);
	for (size_t n = 0; n < sizeof(names) / sizeof(names[0]); n++) {
		const struct qr_span name = {(const uint8_t *)names[n], strlen(names[n])};

		QR_ASSERT(kafka_regex_matches(&regex, name) ==
			  (regexec(&posix, names[n], 0, NULL, 0) == 0));
	}
	regfree(&posix);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	const uint8_t *newline = size_bytes != 0 ? memchr(data, '\n', size_bytes) : NULL;
	size_t text_bytes = newline != NULL ? (size_t)(newline - data) : size_bytes;

	compare_with_posix((struct qr_span){data, text_bytes});
	if (!kafka_regex_compile(&regex, (struct qr_span){data, text_bytes}))
		return 0;
	for (int i = 0; i < regex.count; i++)
		QR_ASSERT((unsigned)(i + regex.program[i].distance) <= (unsigned)regex.count);
	if (newline != NULL) {
		(void)kafka_regex_matches(
			&regex, (struct qr_span){newline + 1, size_bytes - text_bytes - 1});
	}
	return 0;
}
