/*
 * PING and RECEIPT. Owns no state. The byte table is docs/formats/wire.md.
 */
#include "consensus/wire/receipt.h"

#include "consensus/wire/message.h"

#define WORDS (WIRE_RECEIPT_SERIALS / 64)

static uint64_t *word_of(struct wire_receipt *receipt, uint16_t serial)
{
	return &receipt->arrived[serial / 64 % WORDS];
}

void wire_receipt_add(struct wire_receipt *receipt, uint16_t serial)
{
	int distance = wire_serial_distance(serial, receipt->highest);

	if (distance <= -WIRE_RECEIPT_SERIALS || distance >= WIRE_RECEIPT_SERIALS) {
		memset(receipt->arrived, 0, sizeof(receipt->arrived));
		receipt->highest = serial;
	}
	while (wire_serial_distance(serial, receipt->highest) > 0) {
		receipt->highest++;
		*word_of(receipt, receipt->highest) &= ~((uint64_t)1 << receipt->highest % 64);
	}
	*word_of(receipt, serial) |= (uint64_t)1 << serial % 64;
}

void wire_put_ping(struct qr_writer *writer, uint16_t serial)
{
	uint8_t *header = wire_message_begin(writer, WIRE_PING, 0);

	qr_write_u16(writer, serial);
	qr_write_zeros(writer, 2);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_ping(const struct wire_message *message, uint16_t *ret_serial)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_PING);
	uint16_t serial = qr_read_u16(&reader);

	wire_read_zeros(&reader, 2);
	wire_require(&reader, message->group == 0);
	return wire_message_accept(&reader, ret_serial, &serial, sizeof(serial));
}

void wire_put_receipt(struct qr_writer *writer, const struct wire_receipt *receipt)
{
	uint8_t *header = wire_message_begin(writer, WIRE_RECEIPT, 0);

	qr_write_u16(writer, receipt->highest);
	qr_write_u8(writer, receipt->core);
	qr_write_zeros(writer, 1);
	qr_write_u32(writer, receipt->credit_bytes);
	for (uint32_t w = 0; w < WORDS; w++)
		qr_write_u64(writer, receipt->arrived[w]);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_receipt(const struct wire_message *message, struct wire_receipt *ret_receipt)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_RECEIPT);
	struct wire_receipt receipt;

	receipt.highest = qr_read_u16(&reader);
	receipt.core = qr_read_u8(&reader);
	wire_read_zeros(&reader, 1);
	receipt.credit_bytes = qr_read_u32(&reader);
	for (uint32_t w = 0; w < WORDS; w++)
		receipt.arrived[w] = qr_read_u64(&reader);
	wire_require(&reader, message->group == 0 && receipt.credit_bytes != 0);
	return wire_message_accept(&reader, ret_receipt, &receipt, sizeof(receipt));
}
