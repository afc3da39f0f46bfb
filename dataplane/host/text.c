/* Reads text; see text.h. Owns no state, and leaves no copy of a file in freed memory. */
#include "dataplane/host/text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Browsers and word processors insert the Unicode spaces, and the marks of no width. */
static const char *const blanks[] = {
	" ",	  "\t",	    "\r",     "\n",	"\v",	  "\f",	    "\u00a0", "\u2000",
	"\u2001", "\u2002", "\u2003", "\u2004", "\u2005", "\u2006", "\u2007", "\u2008",
	"\u2009", "\u200a", "\u200b", "\u202f", "\u205f", "\u2060", "\u3000", "\ufeff",
};

static bool begins_with(struct qr_span bytes, const char *mark, size_t mark_bytes)
{
	return bytes.size_bytes >= mark_bytes && memcmp(bytes.data, mark, mark_bytes) == 0;
}

const char *dp_text_skip_mark(struct qr_span *bytes)
{
	if (begins_with(*bytes, "\xff\xfe\0\0", 4) || begins_with(*bytes, "\0\0\xfe\xff", 4))
		return "is UTF-32: convert it with 'iconv -f UTF-32 -t UTF-8'";
	if (begins_with(*bytes, "\xff\xfe", 2) || begins_with(*bytes, "\xfe\xff", 2))
		return "is UTF-16: convert it with 'iconv -f UTF-16 -t UTF-8'";
	if (begins_with(*bytes, "\xef\xbb\xbf", 3))
		*bytes = (struct qr_span){bytes->data + 3, bytes->size_bytes - 3};
	return NULL;
}

const char *dp_text_decode(struct qr_span bytes, char *ret_text)
{
	const char *problem = dp_text_skip_mark(&bytes);
	uint8_t previous = 0;

	if (problem != NULL)
		return problem;
	for (size_t i = 0; i < bytes.size_bytes; i++) {
		const uint8_t byte = bytes.data[i];

		if (byte == '\0')
			return "has a zero byte, so it is not text: save it as UTF-8";
		if (byte != '\n' || previous != '\r')
			*ret_text++ = (char)(byte == '\r' ? '\n' : byte);
		previous = byte;
	}
	*ret_text = '\0';
	return NULL;
}

static enum qr_error explain_unread(int cause, struct dp_text_file *file)
{
	(void)snprintf(file->problem, sizeof(file->problem), "cannot be read: %s",
		       strerrordesc_np(cause));
	if (cause == ENOENT || cause == ENOTDIR)
		return QR_NOT_FOUND;
	if (cause == EACCES || cause == EPERM)
		return QR_DENIED;
	return cause == ENOMEM ? QR_NO_MEMORY : QR_IO;
}

static enum qr_error read_all(int fd, size_t max_bytes, struct dp_text_file *file)
{
	const char *problem;
	ssize_t got;

	if (fd < 0 || fstat(fd, &file->status) != 0 || (file->text = malloc(max_bytes + 1)) == NULL)
		return explain_unread(errno, file);
	while ((got = read(fd, file->text + file->size_bytes, max_bytes + 1 - file->size_bytes)) >
	       0)
		file->size_bytes += (size_t)got;
	if (got < 0)
		return explain_unread(errno, file);
	if (file->size_bytes > max_bytes) {
		(void)snprintf(file->problem, sizeof(file->problem), "has more than %zu KiB",
			       max_bytes >> 10);
		return QR_CONFIG;
	}
	problem = dp_text_decode((struct qr_span){(uint8_t *)file->text, file->size_bytes},
				 file->text);
	if (problem == NULL)
		return QR_OK;
	(void)snprintf(file->problem, sizeof(file->problem), "%s", problem);
	return QR_CONFIG;
}

enum qr_error dp_text_read(int fd, size_t max_bytes, struct dp_text_file *ret_file)
{
	enum qr_error error;

	*ret_file = (struct dp_text_file){0};
	error = read_all(fd, max_bytes, ret_file);
	if (fd >= 0)
		(void)close(fd);
	if (error != QR_OK)
		dp_text_fini(ret_file);
	return error;
}

void dp_text_fini(struct dp_text_file *file)
{
	if (file->text != NULL)
		explicit_bzero(file->text, file->size_bytes);
	free(file->text);
	file->text = NULL;
}

size_t dp_text_blank(const char *text)
{
	for (size_t i = 0; i < sizeof(blanks) / sizeof(blanks[0]); i++) {
		if (text[0] == blanks[i][0] && strncmp(text, blanks[i], strlen(blanks[i])) == 0)
			return strlen(blanks[i]);
	}
	return 0;
}

char *dp_text_trim(char *text)
{
	size_t blank;
	char *end;

	while ((blank = dp_text_blank(text)) != 0)
		text += blank;
	end = text;
	for (char *at = text; *at != '\0'; at += blank != 0 ? blank : 1) {
		blank = dp_text_blank(at);
		if (blank == 0)
			end = at + 1;
	}
	*end = '\0';
	return text;
}
