/* Any text as a line of DATA/sections. A section that is accepted must survive printing. */
#include "consensus/base/assert.h"
#include "storage/io/section.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/text.h"

#include <stdio.h>
#include <stdlib.h>

/** The input stands for the values of a line of settings. */
static void check_settings(const char *values)
{
	char text[1 + STORE_SECTION_SETTINGS_BYTES];
	struct qr_log_settings settings;
	struct qr_log_settings again;

	(void)snprintf(text, sizeof(text), "\nsettings 1 %s", values);
	if (!store_section_find_settings(text, 1, &settings))
		return;
	(void)store_section_print_settings(1, &settings, text + 1);
	QR_ASSERT(store_section_find_settings(text, 1, &again));
	QR_ASSERT(qr_settings_diff(&settings, &again) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	char *text = fuzz_text((struct qr_span){data, size_bytes});
	char line[STORE_SECTION_LINE_BYTES];
	struct store_section section;
	struct store_section again;

	if (store_section_parse(text, &section)) {
		size_t length = store_section_print(&section, line);
		bool is_parsed = store_section_parse(line, &again);

		QR_ASSERT(is_parsed && line[length - 1] == '\n');
		QR_ASSERT(again.first_group == section.first_group &&
			  again.end_group == section.end_group);
		QR_ASSERT(again.is_removed == section.is_removed &&
			  strcmp(again.name, section.name) == 0);
	}
	check_settings(text);
	free(text);
	return 0;
}
