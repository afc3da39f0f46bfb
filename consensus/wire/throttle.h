/*
 * How a node says that a client's quota is the reason for a reply: its `retry_us` is odd, and
 * counts units of WIRE_THROTTLE_UNIT_US.
 *
 * In the BUSY of a read, an even `retry_us` says that the node is fetching the records from the
 * archive. The client asks the same node again after that time.
 */
#ifndef QR_WIRE_THROTTLE_H
#define QR_WIRE_THROTTLE_H

#include "consensus/base/types.h"

#define WIRE_THROTTLED 1u
#define WIRE_THROTTLE_UNIT_US 128u

static inline bool wire_is_throttled(uint32_t retry_us)
{
	return (retry_us & WIRE_THROTTLED) != 0;
}

#endif
