/* The text that accompanies an error through all layers, up to quorate_reason. */
#ifndef DP_HOST_REASON_H
#define DP_HOST_REASON_H

#include "consensus/base/error.h"

#define DP_REASON_BYTES 512

/** Tells apart the reasons for one error, where a program acts on the difference. */
enum dp_cause {
	DP_CAUSE_OTHER,
	DP_CAUSE_UNKNOWN,      /* the text has only the general advice for its error */
	DP_CAUSE_NO_PARTITION, /* NOT_FOUND, although the log exists */
	DP_CAUSE_LOG_LIMIT,    /* TOO_LARGE for the log's record_max */
	DP_CAUSE_OWN_LIMIT,    /* TOO_LARGE for the handle's record_max_bytes */
};

/** A sentence for a person: the cause and the next step. */
struct dp_reason {
	char text[DP_REASON_BYTES];
	enum dp_cause cause;
};

/** Write a reason, with DP_CAUSE_OTHER. @return `error`. */
__attribute__((format(printf, 3, 4))) enum qr_error
dp_reason_give(struct dp_reason *ret_reason, enum qr_error error, const char *format, ...);

#endif
