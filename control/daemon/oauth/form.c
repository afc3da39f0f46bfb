/*
 * The login page. Owns nothing.
 */
#include "control/daemon/oauth/form.h"

#include "control/shared/base/heap.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Under the daemon's policy, no-referrer, a browser would post the form with "Origin: null". */
static const char head[] =
	"<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
	"<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
	"<meta name=\"referrer\" content=\"same-origin\">\n"
	"<title>Log in &ndash; Quorate</title>\n"
	"<link rel=\"icon\" href=\"/assets/icon.svg\" type=\"image/svg+xml\">\n"
	"<link rel=\"stylesheet\" href=\"/assets/page.css\">\n</head>\n<body>\n"
	"<main class=\"login\">\n<p class=\"mark\">"
	"<img src=\"/assets/icon.svg\" alt=\"\" width=\"20\" height=\"20\"> Quorate</p>\n";

/* Markup, a text that stays one in an element and in a quoted attribute, and markup again. */
static void add(char **html, const char *before, const char *text, const char *behind)
{
	char *escaped = ctl_heap_take(strlen(text) + 1, sizeof("&#34;"));
	char *at = escaped;

	for (; text[0] != '\0'; text++) {
		if (strchr("&<>\"'", text[0]) != NULL) {
			at += snprintf(at, sizeof("&#34;"), "&#%d;", text[0]);
		} else {
			*at++ = text[0];
		}
	}
	ctl_heap_add(html, "%s%s%s", before, escaped, behind);
	free(escaped);
}

static void add_fields(char **html, const struct ctl_oauth_form *form)
{
	bool again = form->username != NULL;
	const char *name;
	json_t *value;

	ctl_heap_add(html, "<form method=\"post\" action=\"/oauth/authorize\">\n");
	json_object_foreach(form->request, name, value)
	{
		add(html, "<input type=\"hidden\" name=\"", name, "\" ");
		add(html, "value=\"", json_string_value(value), "\">\n");
	}
	add(html,
	    "<label class=\"field\"><span>User</span><input name=\"username\" required "
	    "autocomplete=\"username\" autocapitalize=\"none\" spellcheck=\"false\" value=\"",
	    again ? form->username : "", again ? "\"></label>\n" : "\" autofocus></label>\n");
	ctl_heap_add(
		html,
		"<label class=\"field\"><span>Password</span><input name=\"password\" required "
		"type=\"password\" autocomplete=\"current-password\"%s></label>\n"
		"<button class=\"primary\">Log in</button>\n</form>\n",
		again ? " autofocus" : "");
}

char *ctl_oauth_form_html(const struct ctl_oauth_form *form)
{
	char *html = ctl_heap_print("%s", head);

	add(&html, form->request != NULL ? "<h1>Log in to " : "<h1>No login to ", form->cluster,
	    "</h1>\n");
	if (form->request != NULL)
		add(&html, "<p class=\"quiet\">", form->client, " will act with your roles.</p>\n");
	if (form->problem != NULL)
		add(&html, "<p class=\"problem\" role=\"alert\">", form->problem, "</p>\n");
	if (form->request != NULL)
		add_fields(&html, form);
	ctl_heap_add(&html, "</main>\n</body>\n</html>\n");
	return html;
}
