/*
 * The header `traceparent`, by section 3.2 of W3C Trace Context. Owns nothing.
 */
#include "control/daemon/services/proxy/trace.h"

#include <string.h>

#define DIGITS "0123456789abcdef"
#define PARENT_AT 36
#define PARENT_BYTES 16

static const char pattern[] = "00-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx-xxxxxxxxxxxxxxxx-01";
_Static_assert(sizeof(pattern) == CTL_TRACE_BYTES + 1, "the pattern is one header");

bool ctl_trace_is_valid(const char *header)
{
	for (unsigned i = 0; i < CTL_TRACE_BYTES; i++) {
		if (header[i] == '\0' ||
		    (pattern[i] == '-' ? header[i] != '-' : strchr(DIGITS, header[i]) == NULL))
			return false;
	}
	if (strncmp(header, "ff", 2) == 0 ||
	    strspn(header + CTL_TRACE_ID_AT, "0") == CTL_TRACE_ID_BYTES ||
	    strspn(header + PARENT_AT, "0") == PARENT_BYTES)
		return false;
	return header[CTL_TRACE_BYTES] == '\0' ||
	       (header[CTL_TRACE_BYTES] == '-' && strncmp(header, "00", 2) != 0);
}

void ctl_trace_begin(const uint8_t random[CTL_TRACE_RANDOM_BYTES],
		     char ret_header[CTL_TRACE_BYTES + 1])
{
	unsigned digit = 0;

	memcpy(ret_header, pattern, sizeof(pattern));
	for (char *at = ret_header; *at != '\0'; at++) {
		if (*at != 'x')
			continue;
		*at = DIGITS[random[digit / 2] >> (digit % 2 * 4) & 15];
		digit++;
	}
	if (!ctl_trace_is_valid(ret_header)) /* an id of zeros */
		ret_header[CTL_TRACE_ID_AT] = ret_header[PARENT_AT] = '1';
}
