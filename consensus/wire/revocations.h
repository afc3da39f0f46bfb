/* The field that secured nodes add to a LEVEL between peers. level.c encodes it. */
#ifndef QR_WIRE_REVOCATIONS_H
#define QR_WIRE_REVOCATIONS_H

#include "consensus/wire/level.h"

#include <stdbool.h>

struct wire_revocations {
	bool is_present;
	uint64_t end; /* the sender's policy voids no ticket whose `issued` is at least this */
};

void wire_put_peer_level(struct qr_writer *writer, const struct wire_level *level,
			 struct wire_revocations revocations);
/** As wire_next_level. */
QR_MUST_USE enum qr_error wire_next_peer_level(struct qr_reader *rest, struct wire_level *ret_level,
					       struct wire_revocations *ret_revocations);

#endif
