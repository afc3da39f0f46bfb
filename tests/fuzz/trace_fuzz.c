/*
 * Any bytes as a `traceparent`, judged by a regular expression of the W3C's grammar too; and as the
 * random bytes of a new trace, which is always valid.
 */
#include "consensus/base/assert.h"
#include "control/daemon/services/proxy/trace.h"
#include "control/shared/base/heap.h"
#include "tests/fuzz/fuzz.h"

#include <regex.h>
#include <stdlib.h>
#include <sys/param.h>

#define FIELDS "-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}"

static bool is_valid(const char *header)
{
	static regex_t good;
	static regex_t bad;
	static bool is_compiled;

	if (!is_compiled) {
		QR_ASSERT(regcomp(&good, "^[0-9a-f]{2}" FIELDS "(-|$)", REG_EXTENDED | REG_NOSUB) ==
			  0);
		QR_ASSERT(regcomp(&bad, "^(ff|..-0{32}|.{36}0{16}|00.{54})",
				  REG_EXTENDED | REG_NOSUB) == 0);
		is_compiled = true;
	}
	return regexec(&good, header, 0, NULL, 0) == 0 && regexec(&bad, header, 0, NULL, 0) != 0;
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	char *header = memcpy(ctl_heap_take(size_bytes + 1, 1), data, size_bytes);
	uint8_t random[CTL_TRACE_RANDOM_BYTES] = {0};
	char begun[CTL_TRACE_BYTES + 1];

	QR_ASSERT(header != NULL);
	QR_ASSERT(ctl_trace_is_valid(header) == is_valid(header));
	free(header);
	memcpy(random, data, MIN(size_bytes, sizeof(random)));
	ctl_trace_begin(random, begun);
	QR_ASSERT(is_valid(begun));
	return 0;
}
