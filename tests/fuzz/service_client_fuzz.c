/*
 * What libquorate reads of a daemon's response: the lines of its head up to an empty one, and its
 * body as a page of instances and as a refusal. The same bytes are also a caller's header, method
 * and path. Nothing is sent.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/internal/call.h"
#include "dataplane/client/services/json.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>

static void read_response(const char *text, size_t size_bytes, struct quorate_response *response)
{
	const char *end;

	while (size_bytes != 0 && (end = memchr(text, '\n', size_bytes)) != NULL) {
		size_t line_bytes = (size_t)(end - text) + 1;

		(void)dp_response_add_line(response, text, line_bytes);
		text += line_bytes;
		size_bytes -= line_bytes;
		if (line_bytes <= 2)
			break;
	}
	if (size_bytes != 0)
		QR_ASSERT(dp_bytes_add(&response->body, text, size_bytes));
}

/* What a lookup gives can be registered again. */
static void judge_instances(const struct quorate_response *response)
{
	struct quorate_instances *instances = calloc(1, sizeof(*instances));
	const struct quorate_instance *one;
	const char *next;

	QR_ASSERT(instances != NULL);
	if (dp_instances_add_page(instances, response, &next) == QR_OK) {
		for (size_t i = 0; (one = quorate_instances_at(instances, i)) != NULL; i++) {
			struct dp_bytes body = {0};
			struct dp_reason reason;

			QR_ASSERT(one->id != NULL && one->zone != NULL && one->cause != NULL);
			QR_ASSERT(dp_instance_write(one, &body, &reason) == QR_OK);
			dp_bytes_fini(&body);
		}
	}
	quorate_instances_free(instances);
}

/* A reason is whole UTF-8, which Jansson checks, and has no control character. */
static void judge_reason(const struct quorate_response *response)
{
	struct dp_reason reason;
	json_t *text;

	QR_ASSERT(dp_response_explain(response, &reason) != QR_OK);
	for (const char *at = reason.text; *at != '\0'; at++)
		QR_ASSERT((unsigned char)*at >= ' ' && *at != 0x7f);
	text = dp_json.string(reason.text);
	QR_ASSERT(text != NULL);
	dp_json_free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct quorate_response response = {.status = 400};
	const char *value;
	const char *text;

	QR_ASSERT(dp_loaded_json());
	read_response((const char *)data, size_bytes, &response);
	for (size_t i = 0;
	     (value = quorate_response_header(&response, DP_CALL_INSTANCE, i)) != NULL; i++)
		QR_ASSERT(strchr(value, '\n') == NULL && value[0] != ' ');
	judge_instances(&response);
	judge_reason(&response);
	text = quorate_response_body(&response, NULL);
	if (dp_call_header_refusal(text) == NULL)
		QR_ASSERT(strpbrk(text, "\r\n") == NULL);
	if (dp_call_refusal(text, "/") == NULL || dp_call_refusal("GET", text) == NULL)
		QR_ASSERT(strpbrk(text, " \r\n") == NULL);
	dp_response_fini(&response);
	return 0;
}
