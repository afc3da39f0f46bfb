/*
 * The two things that a node reads in records of the control log (docs/formats/control.md). Both
 * are prefixes with a fixed spelling, so a node needs no JSON parser.
 */
#ifndef QR_WIRE_CONTROL_H
#define QR_WIRE_CONTROL_H

#include "consensus/base/codec.h"

#define WIRE_CONTROL_GROUP 0

/** An urgent record frees disk space, so it may use the control log's reserve. */
#define WIRE_URGENT_PREFIX "{\"urgent\":true,"

bool wire_control_is_urgent(struct qr_span record);

/*
 * A checkpoint is a daemon's state, written into its log as a series of pieces:
 *
 *	{"checkpoint":[ID,NEXT,COST,BASE_NEXT,BASE_COST,NUMBER,LAST],"piece":TEXT}
 */
#define WIRE_PIECE_PREFIX "{\"checkpoint\":["
#define WIRE_PIECE_INFIX "],\"piece\":"

/** A position in the log. */
struct wire_log_mark {
	uint64_t next;
	uint64_t cost_bytes; /* of all earlier records; 0 in the control log */
};

struct wire_piece {
	uint64_t checkpoint;	   /* a random id, because pieces of two writers may alternate */
	struct wire_log_mark at;   /* the state includes all records before this position */
	struct wire_log_mark base; /* `at` of the newest complete checkpoint among those records */
	uint64_t number;	   /* from 0 */
	bool is_last;
	const char *text; /* borrowed from the record */
	size_t text_bytes;
};

/** Returns false if the record is not a piece. */
bool wire_piece_parse(const void *record, size_t size_bytes, struct wire_piece *ret_piece);

#endif
