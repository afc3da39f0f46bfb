/* The text of settings. Owns no state. */
#include "dataplane/config/text.h"

#include "dataplane/config/keys.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum qr_error dp_config_read(const char *path, char **ret_text,
			     struct dp_config_problem *ret_problem)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct dp_text_file file;

	if (dp_text_read(fd, DP_CONFIG_FILE_MAX, &file) == QR_OK) {
		*ret_text = file.text;
		return QR_OK;
	}
	(void)dp_config_complain(ret_problem, "%s%s", file.problem,
				 fd < 0 ? "; name another file, or check its permissions" : "");
	dp_config_locate(ret_problem, path);
	return fd < 0 ? QR_NOT_FOUND : QR_CONFIG;
}

/* Opening and closing, as the languages have it. */
static const char *const quotes[][2] = {
	{"\"", "\""},	      {"'", "'"},	    {"\u201c", "\u201d"}, {"\u201d", "\u201d"},
	{"\u201e", "\u201c"}, {"\u201e", "\u201d"}, {"\u2018", "\u2019"}, {"\u2019", "\u2019"},
	{"\u201a", "\u2018"}, {"\u00ab", "\u00bb"}, {"\u00bb", "\u00ab"}, {"`", "`"},
};

static bool ends_with(const char *text, size_t length, const char *end)
{
	size_t size = strlen(end);

	return length >= size && memcmp(text + length - size, end, size) == 0;
}

static bool begins_with(const char *text, const char *begin)
{
	return strncmp(text, begin, strlen(begin)) == 0;
}

char *dp_config_unquote(char *text)
{
	bool has_quote = false;
	size_t length;

	text = dp_text_trim(text);
	length = strlen(text);
	for (size_t i = 0; i < sizeof(quotes) / sizeof(quotes[0]); i++) {
		const char *open = quotes[i][0];
		const char *close = quotes[i][1];
		bool is_open = begins_with(text, open);
		bool is_closed = ends_with(text, length, close);

		if (is_open && is_closed && length >= strlen(open) + strlen(close)) {
			text[length - strlen(close)] = '\0';
			text = dp_text_trim(text + strlen(open));
			length = strlen(text);
			has_quote = false;
			i = SIZE_MAX; /* there may be more around it */
		} else {
			has_quote |= is_open || is_closed;
		}
	}
	return has_quote ? NULL : text;
}

void dp_put(struct dp_page *page, const char *format, ...)
{
	size_t left = page->used_bytes < page->size_bytes ? page->size_bytes - page->used_bytes : 0;
	char *at = left > 0 ? page->text + page->used_bytes : NULL;
	va_list arguments;
	int written;

	va_start(arguments, format);
	written = vsnprintf(at, left, format, arguments);
	va_end(arguments);
	page->used_bytes += written > 0 ? (size_t)written : 0;
}

void dp_put_nodes(struct dp_page *page, qr_nodes nodes, const char *separator)
{
	for (const char *before = ""; nodes != 0; before = separator)
		dp_put(page, "%s%u", before, qr_nodes_take(&nodes));
}
