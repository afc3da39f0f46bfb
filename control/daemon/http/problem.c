/*
 * Problem documents (RFC 9457). A document names what is wrong (`type`, which programs compare, and
 * `title`), the cause (`detail`) and the next step for a person (`next`). Owns nothing.
 */
#include "control/daemon/http/answer.h"

#include "control/shared/base/heap.h"

#include "consensus/base/assert.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

/* Cause and next step may quote what a client sent; JSON wants UTF-8. */
static json_t *text_json(const char *text)
{
	json_t *value = json_string(text);
	char *plain;

	if (value != NULL)
		return value;
	plain = ctl_heap_print("%s", text);
	for (char *at = plain; *at != '\0'; at++) {
		if ((unsigned char)*at >= 0x80)
			*at = '?';
	}
	value = json_string(plain);
	free(plain);
	return value;
}

/* "log-exists" is titled "Log exists": the same for every occurrence, as the RFC asks. */
static json_t *title_json(const char *code)
{
	char *title = ctl_heap_print("%s", code);
	json_t *value;

	title[0] = (char)toupper((unsigned char)title[0]);
	for (char *at = title; *at != '\0'; at++) {
		if (*at == '-')
			*at = ' ';
	}
	value = json_string(title);
	free(title);
	return value;
}

void ctl_http_answer_fini(struct ctl_http_answer *answer)
{
	json_decref(answer->json);
	json_decref(answer->headers);
	free(answer->text);
	if (answer->close != NULL)
		answer->close(answer->stream);
	*answer = (struct ctl_http_answer){0};
}

bool ctl_http_problem(struct ctl_http_answer *answer, unsigned status, const char *code,
		      const char *next, const char *detail, ...)
{
	char *type = ctl_heap_print("https://quorate.invalid/problems/%s", code);
	char *step = ctl_heap_print("%s", next); /* it may belong to the old answer */
	va_list arguments;
	char *text;

	va_start(arguments, detail);
	text = ctl_heap_vprint(detail, arguments);
	va_end(arguments);
	ctl_http_answer_fini(answer);
	answer->status = status;
	answer->type = "application/problem+json";
	answer->json = json_pack("{s:s, s:o, s:i, s:o, s:o}", "type", type, "title",
				 title_json(code), "status", (int)status, "detail", text_json(text),
				 "next", text_json(step));
	QR_ASSERT(answer->json != NULL);
	free(text);
	free(step);
	free(type);
	return false;
}

const char *ctl_http_problem_code(const struct ctl_http_answer *answer)
{
	const char *type = json_string_value(json_object_get(answer->json, "type"));
	const char *slash = answer->status >= 400 && type != NULL ? strrchr(type, '/') : NULL;

	return slash != NULL ? slash + 1 : "";
}
