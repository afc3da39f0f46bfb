/*
 * The messages that keep nodes and clients current about the layout: which logs and nodes exist,
 * and where. Each travels alone. Byte tables: docs/formats/wire.md.
 */
#ifndef QR_WIRE_LAYOUT_H
#define QR_WIRE_LAYOUT_H

#include "consensus/wire/wire.h"

/* ---- LAYOUT: between peers (dataplane/node/cluster/layout.c) ---- */

#define WIRE_LAYOUT 9
#define WIRE_LAYOUT_BYTES 24 /* fixed fields in front of the bulk */

enum wire_layout_kind {
	WIRE_LAYOUT_OFFER = 0,	/* the receiver answers without bulk */
	WIRE_LAYOUT_FETCH = 1,	/* the receiver answers with its text from `offset` on */
	WIRE_LAYOUT_ANSWER = 2, /* the only kind that may have bulk */
};

/** `version`, `crc` and `total_bytes` always describe the sender's own layout. */
struct wire_layout {
	enum wire_layout_kind kind;
	uint64_t version;
	uint32_t crc; /* CRC32C of the whole text */
	uint32_t total_bytes;
	uint32_t offset;
	struct qr_span bulk;
};

/** Writes the bulk, too. */
void wire_put_layout(struct qr_writer *writer, const struct wire_layout *layout);
/**
 * @param messages  of a whole datagram, as wire_open returns them; the reader does not advance.
 * Errors: QR_NOT_FOUND  the datagram holds another message; QR_MALFORMED.
 */
QR_MUST_USE enum qr_error wire_get_layout(const struct qr_reader *messages,
					  struct wire_layout *ret_layout);

/*
 * ---- DELETED: from a node to a client ----
 *
 * UNKNOWN_GROUP only says that one node does not host the group now. DELETED accompanies that
 * refusal if the node knows that the group's log was deleted. Numbers are never reused, so one
 * node's word is final.
 */
#define WIRE_DELETED 34

void wire_put_deleted(struct qr_writer *writer, qr_group group);
/** As wire_get_layout. */
QR_MUST_USE enum qr_error wire_get_deleted(const struct qr_reader *messages, qr_group *ret_group);

/*
 * ---- CLOSED: from a node to a client ----
 *
 * Answers a transaction's probe of a deleted partition, if the node has seen the close entry
 * committed. That proves that the partition ended without parts, which DELETED does not.
 */
#define WIRE_CLOSED 52

void wire_put_closed(struct qr_writer *writer, qr_group group);
/** As wire_get_layout. */
QR_MUST_USE enum qr_error wire_get_closed(const struct qr_reader *messages, qr_group *ret_group);

#endif
