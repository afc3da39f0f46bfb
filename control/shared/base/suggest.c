/*
 * Nearest words, by the optimal string alignment distance. Pure.
 */
#include "control/shared/base/suggest.h"
#include "consensus/base/text.h"

#include <string.h>

const char *ctl_suggest(const char *word, const char *const *words, size_t word_count)
{
	const char *nearest = NULL;
	unsigned length = (unsigned)strnlen(word, QR_WORD_MAX);
	unsigned nearest_distance = length < 4 ? 2 : length / 3 + 2; /* "foo" is no "top" */

	for (size_t i = 0; i < word_count; i++) {
		unsigned distance = qr_text_distance(word, words[i]);

		if (strlen(word) >= 3 && strncmp(words[i], word, strlen(word)) == 0)
			distance = 1; /* a beginning of it */
		if (distance < nearest_distance && distance < strlen(words[i])) {
			nearest = words[i];
			nearest_distance = distance;
		}
	}
	return nearest;
}
