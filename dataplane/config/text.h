/*
 * Text as people save and type it: files in UTF-8 or UTF-16, lines that end as on any system,
 * blanks that a browser or a word processor put in, and values in quotes.
 */
#ifndef DP_CONFIG_TEXT_H
#define DP_CONFIG_TEXT_H

#include "dataplane/config/config.h"

#define DP_CONFIG_FILE_MAX ((size_t)1 << 20)

/**
 * A file's bytes as UTF-8 with '\n' at the end of lines and no byte-order mark.
 * @param ret_text  room for 3 * size_bytes / 2 + 1 bytes; ends with a 0.
 * Errors: QR_CONFIG  it is no text, which `ret_problem` says.
 */
QR_MUST_USE enum qr_error dp_config_decode(const uint8_t *bytes, size_t size_bytes, char *ret_text,
					   struct dp_config_problem *ret_problem);
/**
 * A whole file, decoded; to free(). Errors: QR_NOT_FOUND, QR_CONFIG, QR_NO_MEMORY; `ret_problem`
 * names the file.
 */
QR_MUST_USE enum qr_error dp_config_read(const char *path, char **ret_text,
					 struct dp_config_problem *ret_problem);

/** Bytes of the blank that `text` begins with, or 0: a space, a tab, a no-break space and such. */
size_t dp_config_blank(const char *text);
/** Without the blanks at both ends, in place. */
char *dp_config_trim(char *text);
/**
 * The same, and without the quotes around it, straight or typographic.
 * @return NULL: a quote at one end has no counterpart at the other.
 */
char *dp_config_unquote(char *text);

#define DP_CONFIG_FAULT_MAX 192

/**
 * Why "ADDRESS:PORT" is none, and what would be, where that is a common mistake.
 * @return false: `fault` is empty, there is nothing particular to say.
 */
bool dp_config_endpoint_fault(const char *text, char fault[DP_CONFIG_FAULT_MAX]);

/** Text in a buffer. `used_bytes` counts on when the buffer is full, as snprintf does. */
struct dp_page {
	char *text;
	size_t size_bytes;
	size_t used_bytes;
};

void dp_put(struct dp_page *page, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
