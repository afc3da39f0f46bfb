/* The text of settings: their file, values in quotes, and a buffer for printing them. */
#ifndef DP_CONFIG_TEXT_H
#define DP_CONFIG_TEXT_H

#include "dataplane/config/config.h"
#include "dataplane/host/text.h"

#define DP_CONFIG_FILE_MAX ((size_t)1 << 20)

/** Read a whole file, to free(). Errors: QR_NOT_FOUND, QR_CONFIG; `ret_problem` names the file. */
QR_MUST_USE enum qr_error dp_config_read(const char *path, char **ret_text,
					 struct dp_config_problem *ret_problem);

/**
 * Remove the blanks and quotes around a value, in place. Quotes may be straight or typographic.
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
/** Put the numbers of the nodes in ascending order. */
void dp_put_nodes(struct dp_page *page, qr_nodes nodes, const char *separator);

#endif
