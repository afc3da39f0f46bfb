/*
 * Text as people save and type it. Owns no state.
 */
#include "dataplane/config/text.h"

#include "dataplane/config/keys.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- files ---- */

static size_t put_point(char *at, uint32_t point)
{
	if (point < 0x80) {
		at[0] = (char)point;
		return 1;
	}
	if (point < 0x800) {
		at[0] = (char)(0xc0 | point >> 6);
		at[1] = (char)(0x80 | (point & 0x3f));
		return 2;
	}
	if (point < 0x10000) {
		at[0] = (char)(0xe0 | point >> 12);
		at[1] = (char)(0x80 | (point >> 6 & 0x3f));
		at[2] = (char)(0x80 | (point & 0x3f));
		return 3;
	}
	at[0] = (char)(0xf0 | point >> 18);
	at[1] = (char)(0x80 | (point >> 12 & 0x3f));
	at[2] = (char)(0x80 | (point >> 6 & 0x3f));
	at[3] = (char)(0x80 | (point & 0x3f));
	return 4;
}

/* @return bytes written, or SIZE_MAX: half a character stands somewhere. */
static size_t decode_utf16(const uint8_t *bytes, size_t size_bytes, bool is_big, char *text)
{
	size_t used = 0;
	uint32_t high = 0; /* the first half of a pair */

	if (size_bytes % 2 != 0)
		return SIZE_MAX;
	for (size_t i = 0; i < size_bytes; i += 2) {
		uint32_t unit = (uint32_t)bytes[i + !is_big] << 8 | bytes[i + is_big];
		bool is_low = unit >= 0xdc00 && unit <= 0xdfff;

		if (is_low != (high != 0))
			return SIZE_MAX;
		if (unit >= 0xd800 && unit <= 0xdbff) {
			high = unit;
			continue;
		}
		if (is_low)
			unit = 0x10000 + ((high - 0xd800) << 10) + (unit - 0xdc00);
		high = 0;
		used += put_point(text + used, unit);
	}
	return high == 0 ? used : SIZE_MAX;
}

/* Lines end with "\n", wherever they were written. */
static void join_line_ends(char *text)
{
	char *to = text;

	for (const char *from = text; *from != '\0'; from++) {
		if (*from == '\r' && from[1] == '\n')
			continue;
		*to = *from;
		if (*to == '\r')
			*to = '\n';
		to++;
	}
	*to = '\0';
}

enum qr_error dp_config_decode(const uint8_t *bytes, size_t size_bytes, char *ret_text,
			       struct dp_config_problem *ret_problem)
{
	bool has_two = size_bytes >= 2;
	bool is_marked = has_two && ((bytes[0] == 0xff && bytes[1] == 0xfe) ||
				     (bytes[0] == 0xfe && bytes[1] == 0xff));
	/* without a mark the first character tells, which is one of ASCII in all that we read */
	bool is_big = has_two && (is_marked ? bytes[0] == 0xfe : bytes[0] == 0 && bytes[1] != 0);
	bool is_little = has_two && !is_big && (is_marked || (bytes[0] != 0 && bytes[1] == 0));
	size_t mark_bytes = is_marked ? 2 : 0;
	size_t used = size_bytes;

	if (is_big || is_little) {
		used = decode_utf16(bytes + mark_bytes, size_bytes - mark_bytes, is_big, ret_text);
	} else if (size_bytes >= 3 && memcmp(bytes, "\xef\xbb\xbf", 3) == 0) {
		used -= 3;
		memcpy(ret_text, bytes + 3, used);
	} else {
		memcpy(ret_text, bytes, used);
	}
	if (used == SIZE_MAX || memchr(ret_text, '\0', used) != NULL)
		return dp_config_complain(ret_problem, "not a text file: save it as UTF-8");
	ret_text[used] = '\0';
	join_line_ends(ret_text);
	return QR_OK;
}

/* The file's bytes; room for one more than there may be. */
static enum qr_error read_bytes(const char *path, uint8_t *bytes, size_t *ret_size_bytes,
				struct dp_config_problem *problem)
{
	FILE *file = fopen(path, "re");
	enum qr_error error = QR_OK;

	if (file == NULL) {
		(void)dp_config_complain(
			problem, "cannot be read (%s): name another file, or check its permissions",
			strerrordesc_np(errno));
		return QR_NOT_FOUND;
	}
	*ret_size_bytes = fread(bytes, 1, DP_CONFIG_FILE_MAX + 1, file);
	if (ferror(file) != 0) {
		error = dp_config_complain(problem, "reading failed: is it a file?");
	} else if (*ret_size_bytes > DP_CONFIG_FILE_MAX) {
		error = dp_config_complain(problem, "larger than 1 MiB");
	}
	if (fclose(file) != 0 && error == QR_OK)
		error = dp_config_complain(problem, "reading failed");
	return error;
}

enum qr_error dp_config_read(const char *path, char **ret_text,
			     struct dp_config_problem *ret_problem)
{
	uint8_t *bytes = malloc(DP_CONFIG_FILE_MAX + 1);
	char *text = malloc(3 * DP_CONFIG_FILE_MAX / 2 + 1);
	enum qr_error error = QR_NO_MEMORY;
	size_t size_bytes;

	if (bytes == NULL || text == NULL) {
		(void)dp_config_complain(ret_problem, "out of memory");
	} else {
		error = read_bytes(path, bytes, &size_bytes, ret_problem);
		if (error == QR_OK)
			error = dp_config_decode(bytes, size_bytes, text, ret_problem);
	}
	free(bytes);
	if (error == QR_OK) {
		*ret_text = text;
		return QR_OK;
	}
	free(text);
	dp_config_locate(ret_problem, path);
	return error;
}

/* ---- blanks and quotes ---- */

/* What looks like nothing, in UTF-8: no-break and other spaces, and marks of no width. */
static const char *const blanks[] = {
	" ",	  "\t",	    "\r",     "\u00a0", "\u2000", "\u2001", "\u2002",
	"\u2003", "\u2004", "\u2005", "\u2006", "\u2007", "\u2008", "\u2009",
	"\u200a", "\u200b", "\u202f", "\u205f", "\u2060", "\u3000", "\ufeff",
};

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

size_t dp_config_blank(const char *text)
{
	for (size_t i = 0; i < sizeof(blanks) / sizeof(blanks[0]); i++) {
		if (begins_with(text, blanks[i]))
			return strlen(blanks[i]);
	}
	return 0;
}

char *dp_config_trim(char *text)
{
	size_t length;
	size_t blank;

	while ((blank = dp_config_blank(text)) != 0)
		text += blank;
	length = strlen(text);
	for (size_t i = 0; i < sizeof(blanks) / sizeof(blanks[0]); i++) {
		if (length > 0 && ends_with(text, length, blanks[i])) {
			length -= strlen(blanks[i]);
			text[length] = '\0';
			i = SIZE_MAX; /* from the first one again */
		}
	}
	return text;
}

char *dp_config_unquote(char *text)
{
	bool has_quote = false;
	size_t length;

	text = dp_config_trim(text);
	length = strlen(text);
	for (size_t i = 0; i < sizeof(quotes) / sizeof(quotes[0]); i++) {
		const char *open = quotes[i][0];
		const char *close = quotes[i][1];
		bool is_open = begins_with(text, open);
		bool is_closed = ends_with(text, length, close);

		if (is_open && is_closed && length >= strlen(open) + strlen(close)) {
			text[length - strlen(close)] = '\0';
			text = dp_config_trim(text + strlen(open));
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
