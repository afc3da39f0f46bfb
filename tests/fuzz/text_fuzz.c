/* Any bytes are percent-encoded, and read as a file of `key = value` lines. */
#include "consensus/base/assert.h"
#include "dataplane/host/ini.h"
#include "dataplane/host/percent.h"
#include "dataplane/host/text.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

static void check_encoding(const uint8_t *data, size_t size_bytes)
{
	char *text = malloc(3 * size_bytes + 1);
	const char *at = text;

	QR_ASSERT(text != NULL);
	QR_ASSERT(dp_percent_encode(text, data, size_bytes, DP_PERCENT_UNRESERVED) == strlen(text));
	QR_ASSERT(strpbrk(text, " /?&=+#\r\n") == NULL);
	for (size_t i = 0; i < size_bytes; i++) {
		if (*at == '%') {
			QR_ASSERT(strtoul((char[]){at[1], at[2], '\0'}, NULL, 16) == data[i]);
			at += 3;
		} else {
			QR_ASSERT((uint8_t)*at++ == data[i]);
		}
	}
	QR_ASSERT(*at == '\0');
	free(text);
}

/* Every part is a piece of the line, and a secret without blanks or an opening quote is whole. */
static void check_line(const char *given)
{
	char *copies[] = {strdup(given), strdup(given), strdup(given)};
	const struct dp_ini_line line = dp_ini_split(copies[0], true);
	const char *secret = dp_ini_secret(copies[1], "#;");
	bool is_bare = strspn(given, "'\"") == 0;

	for (const char *at = given; *at != '\0'; at++)
		is_bare = is_bare && dp_text_blank(at) == 0;
	QR_ASSERT(!is_bare || strcmp(secret, given) == 0);
	QR_ASSERT(secret == NULL || strstr(given, secret) != NULL);
	QR_ASSERT(strstr(given, dp_ini_setting(copies[2])) != NULL);
	if (line.kind == DP_INI_PAIR || line.kind == DP_INI_SECTION) {
		QR_ASSERT(strstr(given, line.name) != NULL && strstr(given, line.rest) != NULL);
		QR_ASSERT(dp_text_blank(line.name) == 0 && dp_text_blank(line.rest) == 0);
	}
	for (size_t i = 0; i < 3; i++)
		free(copies[i]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	char *text = malloc(size_bytes + 1);

	QR_ASSERT(text != NULL);
	check_encoding(data, size_bytes);
	if (dp_text_decode((struct qr_span){data, size_bytes}, text) == NULL) {
		QR_ASSERT(strchr(text, '\r') == NULL);
		for (char *rest = text; rest != NULL;)
			check_line(strsep(&rest, "\n"));
	}
	free(text);
	return 0;
}
