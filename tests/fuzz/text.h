/* A fuzzer's input as a string. */
#ifndef QR_TESTS_FUZZ_TEXT_H
#define QR_TESTS_FUZZ_TEXT_H

#include "consensus/base/assert.h"
#include "consensus/base/codec.h"

#include <stdlib.h>

/** Returns a terminated copy, to free. ASan reports strndup on bytes without a final zero. */
static inline char *fuzz_text(struct qr_span bytes)
{
	char *text = calloc(1, bytes.size_bytes + 1);

	QR_ASSERT(text != NULL);
	return bytes.size_bytes != 0 ? memcpy(text, bytes.data, bytes.size_bytes) : text;
}

#endif
