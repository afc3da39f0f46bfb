/* Each input as a bucket's URL, credentials in both forms, a refusal and a listing. */
#include "consensus/base/assert.h"
#include "control/recovery/bucket/s3.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/text.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static struct archive_page page;
	const struct qr_span xml = {data, size_bytes};
	const char *values[ARCHIVE_CREDENTIALS] = {0};
	char *text = fuzz_text(xml);
	struct archive_s3_refusal refusal = {0};
	struct archive_s3_place place;
	time_t expiry;

	QR_ASSERT(text != NULL);
	if (archive_s3_parse_url(text, &place) == NULL) {
		QR_ASSERT(strspn(place.base, ARCHIVE_PLAIN "[]:/") == strlen(place.base));
		QR_ASSERT(text[0] == 'h' || strstr(place.base, ".amazonaws.com") != NULL);
		QR_ASSERT(archive_name_is_valid(place.prefix));
	}
	QR_ASSERT(archive_s3_parse_credentials(text, "default", values) <= size_bytes);
	for (unsigned i = 0; i < ARCHIVE_CREDENTIALS; i++)
		QR_ASSERT(values[i] == NULL || strchr(values[i], '\n') == NULL);
	free(text);

	text = fuzz_text(xml);
	if (archive_s3_parse_process(text, values, &expiry))
		QR_ASSERT(expiry >= 0 && strchr(values[ARCHIVE_SESSION], '\0') < text + size_bytes);
	free(text);

	archive_s3_parse_refusal(xml, &refusal);
	QR_ASSERT(strspn(refusal.code, ARCHIVE_PLAIN) == strlen(refusal.code));
	QR_ASSERT(strspn(refusal.region, ARCHIVE_PLAIN) == strlen(refusal.region));

	page.token[0] = '\0';
	if (!archive_s3_parse_page(xml, "p/", &page))
		return 0;
	QR_ASSERT(!page.has_more || page.token[0] != '\0');
	for (uint32_t i = 0; i < page.count; i++) {
		QR_ASSERT(archive_name_is_valid(page.items[i].name));
		QR_ASSERT(i == 0 || strcmp(page.items[i - 1].name, page.items[i].name) <= 0);
	}
	return 0;
}
