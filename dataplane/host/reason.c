/* Formats reasons, and truncates long ones. Owns no state. */
#include "dataplane/host/reason.h"

#include <stdarg.h>
#include <stdio.h>

enum qr_error dp_reason_give(struct dp_reason *ret_reason, enum qr_error error, const char *format,
			     ...)
{
	va_list arguments;

	va_start(arguments, format);
	/* NOLINTNEXTLINE(clang-analyzer-valist.Uninitialized): va_start is just above */
	(void)vsnprintf(ret_reason->text, sizeof(ret_reason->text), format, arguments);
	va_end(arguments);
	ret_reason->cause = DP_CAUSE_OTHER;
	return error;
}
