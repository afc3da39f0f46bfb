/*
 * The one reader of text that people save. Text is UTF-8, with or without a byte order mark.
 * UTF-16 and UTF-32 are refused by their marks, and nothing is guessed from the content. Every
 * problem is worded to follow the name of a file, or "it".
 */
#ifndef DP_HOST_TEXT_H
#define DP_HOST_TEXT_H

#include "consensus/base/codec.h"
#include "consensus/base/error.h"

#include <sys/stat.h>

struct dp_text_file {
	char *text;	   /* as dp_text_decode leaves it */
	size_t size_bytes; /* of the file */
	struct stat status;
	char problem[96];
};

/** Skip UTF-8's byte order mark. Returns NULL, or the problem with another encoding's mark. */
QR_MUST_USE const char *dp_text_skip_mark(struct qr_span *bytes);
/**
 * Turn bytes into a string without a byte order mark, whose lines end with '\n'.
 * @param ret_text  has room for the bytes and a NUL; it may be `bytes.data`.
 * @return NULL, or the problem.
 */
QR_MUST_USE const char *dp_text_decode(struct qr_span bytes, char *ret_text);

/**
 * Read and decode a whole file, and close it.
 * @param fd        the result of open(2). If it is -1, errno is the problem.
 * @param ret_file  needs dp_text_fini after QR_OK; otherwise only `problem` is valid.
 * Errors: QR_NOT_FOUND, QR_DENIED, QR_IO, QR_NO_MEMORY; QR_CONFIG  it is too large, or not text.
 */
QR_MUST_USE enum qr_error dp_text_read(int fd, size_t max_bytes, struct dp_text_file *ret_file);
/** Wipe and free the text, which may hold secrets. */
void dp_text_fini(struct dp_text_file *file);

/** The size of the blank that `text` begins with, or 0. No-break spaces and the like count. */
size_t dp_text_blank(const char *text);
/** Remove the blanks at both ends, in place. */
char *dp_text_trim(char *text);

#endif
