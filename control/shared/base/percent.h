/*
 * Percent-encoding, in the segments of a path and in application/x-www-form-urlencoded, as OAuth
 * and a login page send it: pure.
 */
#ifndef CTL_BASE_PERCENT_H
#define CTL_BASE_PERCENT_H

#include "dataplane/host/percent.h"

#include <jansson.h>
#include <stdbool.h>

enum ctl_percent_rule {
	CTL_PERCENT_CLEAN, /* as ctl_json_is_clean has it */
	CTL_PERCENT_ANY,   /* control characters too, but for 0 */
};

/** Add `before` and the encoded `value` to a text of the heap. See dp_percent_encode. */
void ctl_percent_add(char **text, const char *before, const char *value, const char *plain);
/**
 * A segment of a path.
 * @param text  takes `size_bytes` and a zero at most; it may be `segment`.
 * @return where that zero is; NULL: a bad escape, or what is not clean.
 */
char *ctl_percent_decode(const char *segment, size_t size_bytes, char *text);
/**
 * One name or value of a form, in place.
 * @return false: a bad escape, or what the rule forbids; the text is spoilt then.
 */
bool ctl_percent_decode_field(char *text, enum ctl_percent_rule rule);
/**
 * @param ret_problem  a constant that says what is wrong, if NULL is returned.
 * @return an object of texts in UTF-8, a new reference; a name without a value has "".
 */
json_t *ctl_percent_read_form(const char *body, size_t size_bytes, enum ctl_percent_rule rule,
			      const char **ret_problem);

#endif
