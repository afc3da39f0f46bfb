/*
 * One wait for many partitions: a client names groups of one core, and the core tells it which of
 * them to read. Neither message carries records or errors, so a client learns every verdict from a
 * READ. Byte table: docs/formats/wire.md.
 */
#ifndef QR_WIRE_WAIT_H
#define QR_WIRE_WAIT_H

#include "consensus/wire/wire.h"

#define WIRE_WAIT_GROUPS 64 /* in one message; each has a bit in wire_news.declined */
#define WIRE_WAIT_MS 2000u  /* a core forgets a client that sends no WAIT for this long */

/** WAIT: report each of these groups once, when its committed end passes the offset. */
struct wire_wait {
	uint64_t request; /* not 0 */
	uint32_t count;	  /* 0 only asks whether the core takes waits */
	struct {
		qr_group group;
		qr_offset offset;
	} groups[WIRE_WAIT_GROUPS];
};

/** NEWS: the immediate answer to a WAIT, or a later list of groups that have new records. */
struct wire_news {
	uint64_t request;  /* of the WAIT that it answers; 0 in a list */
	uint64_t declined; /* bit n: the core does not wait for group n of that WAIT */
	bool is_full;	   /* the core has no room for another client, and waits for nothing */
	uint32_t count;	   /* 0 in an answer */
	qr_group groups[WIRE_WAIT_GROUPS];
};

void wire_put_wait(struct qr_writer *writer, const struct wire_wait *wait);
QR_MUST_USE enum qr_error wire_get_wait(const struct wire_message *message,
					struct wire_wait *ret_wait);
void wire_put_news(struct qr_writer *writer, const struct wire_news *news);
QR_MUST_USE enum qr_error wire_get_news(const struct wire_message *message,
					struct wire_news *ret_news);

#endif
