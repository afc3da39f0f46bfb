/* The text that accompanies an error through all layers, up to quorate_reason. */
#ifndef DP_HOST_REASON_H
#define DP_HOST_REASON_H

#include "consensus/base/error.h"

#define DP_REASON_BYTES 512

/** A sentence for a person: the cause and the next step. */
struct dp_reason {
	char text[DP_REASON_BYTES];
};

/** Write a reason. @return `error`. */
__attribute__((format(printf, 3, 4))) enum qr_error
dp_reason_give(struct dp_reason *ret_reason, enum qr_error error, const char *format, ...);

#endif
