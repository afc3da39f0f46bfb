/*
 * Any bytes as the line with which a browser comes back from a login. Parameters that are accepted
 * are texts, and read the same after they were escaped anew.
 */
#include "consensus/base/assert.h"
#include "control/cli/identity/redirect.h"
#include "control/shared/base/curl.h"
#include "control/shared/base/heap.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

static void read_again(const char *text)
{
	char *query = NULL;
	json_t *again;
	char *line;

	ctl_curl_form_add(&query, "code", text);
	line = ctl_heap_print("GET " CTL_REDIRECT_PATH "?%s HTTP/1.1", query);
	again = ctl_redirect_read(line);
	QR_ASSERT(json_object_size(again) == 1);
	QR_ASSERT(strcmp(json_string_value(json_object_get(again, "code")), text) == 0);
	json_decref(again);
	free(line);
	free(query);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	char *line = ctl_heap_take(size_bytes + 1, 1);
	json_t *parameters;
	const char *name;
	json_t *value;

	if (size_bytes != 0)
		memcpy(line, data, size_bytes);
	parameters = ctl_redirect_read(line);
	json_object_foreach(parameters, name, value)
	{
		QR_ASSERT(json_is_string(value));
		read_again(json_string_value(value));
	}
	json_decref(parameters);
	free(line);
	return 0;
}
