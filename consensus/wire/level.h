/*
 * Levels. A level names the formats of one release. Without being asked, a cluster uses only the
 * formats of the level that it has confirmed (docs/formats/log.md#levels).
 */
#ifndef QR_WIRE_LEVEL_H
#define QR_WIRE_LEVEL_H

#include "consensus/base/codec.h"
#include "consensus/base/error.h"

/* One row for each level, from 1: its release, and its newest log format and control state. */
#define WIRE_LEVELS(X)                                                                             \
	X(0, 1, 0, 1, 1)                                                                           \
	X(0, 2, 0, 2, 4)                                                                           \
	X(0, 3, 0, 3, 5)                                                                           \
	X(0, 4, 0, 4, 6)                                                                           \
	X(0, 5, 0, 5, 7)                                                                           \
	X(0, 6, 0, 5, 8)

#define WIRE_LEVEL_NAME(major, minor, patch, ...) WIRE_LEVEL_##major##_##minor##_##patch,
enum { WIRE_LEVEL_UNKNOWN, WIRE_LEVELS(WIRE_LEVEL_NAME) WIRE_LEVEL_END };
#define WIRE_LEVEL_NEWEST (WIRE_LEVEL_END - 1)
/* The previous release. A node runs at this level or higher, however old its data is. */
#define WIRE_LEVEL_OLDEST (WIRE_LEVEL_NEWEST - 1)

struct wire_level_row {
	const char *release;
	uint8_t log_format;
	uint8_t state_version;
};

/** An unknown level gives the first row, and the level of a later release gives the last. */
const struct wire_level_row *wire_level_row(uint64_t level);

/* The message is the last of its datagram. wire_next does not know it. */
#define WIRE_LEVEL 50
#define WIRE_LEVEL_BYTES 11 /* with its header */

struct wire_level {
	uint8_t confirmed; /* unknown while a node with an empty directory has not learned it */
	uint8_t newest;	   /* that the sender supports; unknown if there is no message */
	uint8_t daemon;	   /* the newest that the node's control daemon has recently reported */
};

void wire_put_level(struct qr_writer *writer, const struct wire_level *level);
/** Gives zeros if the rest of the datagram is no such message. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error wire_next_level(struct qr_reader *rest, struct wire_level *ret_level);

#endif
