/* Compares and copies strings. The distance is that of optimal string alignment. */
#include "consensus/base/text.h"

#include <string.h>
#include <sys/param.h>

unsigned qr_text_distance(const char *a, const char *b)
{
	size_t a_length = strlen(a);
	size_t b_length = strlen(b);
	unsigned rows[3][QR_WORD_MAX + 1]; /* the row before the last, the last, this one */

	if (a_length > QR_WORD_MAX || b_length > QR_WORD_MAX)
		return QR_WORD_MAX;
	for (size_t j = 0; j <= b_length; j++)
		rows[1][j] = (unsigned)j;
	memcpy(rows[0], rows[1], sizeof(rows[0]));
	for (size_t i = 1; i <= a_length; i++) {
		rows[2][0] = (unsigned)i;
		for (size_t j = 1; j <= b_length; j++) {
			unsigned best = rows[1][j - 1] + (a[i - 1] != b[j - 1]);

			best = MIN(best, rows[1][j] + 1);
			best = MIN(best, rows[2][j - 1] + 1);
			if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
				best = MIN(best, rows[0][j - 2] + 1);
			rows[2][j] = best;
		}
		memcpy(rows[0], rows[1], sizeof(rows[0]));
		memcpy(rows[1], rows[2], sizeof(rows[1]));
	}
	return rows[1][b_length];
}

size_t qr_text_copy(char *to, size_t size_bytes, const char *from)
{
	size_t length = strlen(from);

	length = MIN(length, size_bytes - 1);
	while (length > 0 && ((unsigned char)from[length] & 0xc0) == 0x80)
		length--;
	memcpy(to, from, length);
	to[length] = '\0';
	return length;
}
