/*
 * Receipts: a core tells a client which of its numbered datagrams have arrived. The client numbers
 * its CHUNKs and PINGs for each core, and uses the receipts to find losses and to control its
 * window. A receipt promises nothing; only the answer to a chunk does. A CHUNK need not be
 * numbered. Byte table: docs/formats/wire.md.
 */
#ifndef QR_WIRE_RECEIPT_H
#define QR_WIRE_RECEIPT_H

#include "consensus/wire/wire.h"

#define WIRE_RECEIPT_SERIALS 256 /* a receipt covers this many, up to the highest */

struct wire_receipt {
	uint8_t core;
	uint16_t highest;      /* serial that has arrived; serials wrap */
	uint32_t credit_bytes; /* the rough limit of unanswered bytes; not 0 */
	uint64_t arrived[WIRE_RECEIPT_SERIALS / 64]; /* bit serial % WIRE_RECEIPT_SERIALS */
};

/** How far `serial` is ahead of `other`; negative if it is behind. */
static inline int wire_serial_distance(uint16_t serial, uint16_t other)
{
	return (int16_t)(uint16_t)(serial - other);
}

static inline bool wire_receipt_has(const struct wire_receipt *receipt, uint16_t serial)
{
	return (uint16_t)(receipt->highest - serial) < WIRE_RECEIPT_SERIALS &&
	       (receipt->arrived[serial % WIRE_RECEIPT_SERIALS / 64] >> serial % 64 & 1) != 0;
}

/** Add an arrival. A serial far behind the highest starts the receipt again. */
void wire_receipt_add(struct wire_receipt *receipt, uint16_t serial);

/** PING takes a serial and asks for a receipt. */
void wire_put_ping(struct qr_writer *writer, uint16_t serial);
QR_MUST_USE enum qr_error wire_get_ping(const struct wire_message *message, uint16_t *ret_serial);
void wire_put_receipt(struct qr_writer *writer, const struct wire_receipt *receipt);
QR_MUST_USE enum qr_error wire_get_receipt(const struct wire_message *message,
					   struct wire_receipt *ret_receipt);

#endif
