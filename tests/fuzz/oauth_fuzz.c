/*
 * What a stranger's authorization request becomes: the judgement of its address, a query, an origin
 * in a header, and the login page. The input is one text.
 */
#include "tests/fuzz/fuzz.h"

#include "control/daemon/oauth/form.h"
#include "control/daemon/oauth/redirect.h"
#include "control/shared/base/heap.h"

#include "consensus/base/assert.h"

#include <regex.h>
#include <stdlib.h>
#include <string.h>

static void check_match(const char *text)
{
	static regex_t loopback;
	static bool is_compiled;

	if (!is_compiled) {
		is_compiled = regcomp(&loopback, "^http://127[.]0[.]0[.]1(:[0-9]{1,5})?/callback$",
				      REG_EXTENDED | REG_NOSUB) == 0;
	}
	QR_ASSERT(is_compiled);
	QR_ASSERT(ctl_oauth_redirect_matches(text, text));
	if (ctl_oauth_redirect_matches("http://127.0.0.1/callback", text))
		QR_ASSERT(regexec(&loopback, text, 0, NULL, 0) == 0);
	if (ctl_oauth_redirect_matches("https://a.example/in", text))
		QR_ASSERT(strcmp(text, "https://a.example/in") == 0);
}

static void check_headers(const char *text)
{
	char *url = ctl_heap_print("/");
	char *origin = ctl_oauth_origin_of(text);

	ctl_oauth_redirect_add(&url, "a", text);
	QR_ASSERT(strpbrk(url + strlen("/?a="), "&#?=+ \r\n") == NULL);
	if (origin != NULL) {
		QR_ASSERT(strncmp(origin, text, strlen(origin)) == 0);
		QR_ASSERT(strpbrk(origin, " ;,'*@\\\r\n") == NULL);
	}
	free(origin);
	free(url);
}

/* The signs of markup on a page that has this text everywhere. */
static size_t markup_with(const char *text)
{
	const struct ctl_oauth_form form = {
		.cluster = text,
		.request = json_pack("{s:o}", "state", json_string_nocheck(text)),
		.client = text,
		.username = text,
		.problem = text,
	};
	char *html = ctl_oauth_form_html(&form);
	size_t count = 0;

	for (const char *at = strpbrk(html, "<>\"'"); at != NULL; at = strpbrk(at + 1, "<>\"'"))
		count++;
	json_decref(form.request);
	free(html);
	return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	char *text = ctl_heap_take(size_bytes + 1, 1);

	if (size_bytes > 0)
		memcpy(text, data, size_bytes);
	check_match(text);
	check_headers(text);
	QR_ASSERT(markup_with(text) == markup_with(""));
	free(text);
	return 0;
}
