/*
 * Any bytes as a datagram. The checksum is mended first, or nothing would ever get past it. What is
 * accepted must encode to the bytes it came from.
 */
#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "consensus/wire/history.h"
#include "consensus/wire/layout.h"
#include "consensus/wire/loan.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/wire/sample.h"

#include <stdlib.h>

/** LAYOUT, HISTORY, DELETED and CLOSED, which fill their datagrams. */
static void check_layout(const struct qr_reader *messages)
{
	static uint8_t again[WIRE_DATAGRAM_MAX];
	struct qr_writer writer = qr_writer_over(again, sizeof(again));
	struct wire_history history;
	struct wire_layout layout;
	qr_group group;

	if (wire_get_layout(messages, &layout) == QR_OK) {
		wire_put_layout(&writer, &layout);
	} else if (wire_get_history(messages, &history) == QR_OK) {
		wire_put_history(&writer, &history);
	} else if (wire_get_deleted(messages, &group) == QR_OK) {
		wire_put_deleted(&writer, group);
	} else if (wire_get_closed(messages, &group) == QR_OK) {
		wire_put_closed(&writer, group);
	} else {
		return;
	}
	QR_ASSERT(qr_writer_size(&writer) == qr_reader_left(messages));
	QR_ASSERT(memcmp(again, messages->at, qr_writer_size(&writer)) == 0);
}

static void check_fence(struct qr_reader *rest)
{
	const size_t body_at = 2 * WIRE_MESSAGE_HEADER_BYTES + 18;
	uint8_t again[128];
	struct qr_writer writer = qr_writer_over(again, sizeof(again));
	struct wire_session_open open = {0};
	const uint8_t *start = rest->at;

	if (wire_next_fence(rest, &open.fence) != QR_OK || !open.fence.is_present)
		return;
	wire_put_session_open(&writer, 0, &open);
	QR_ASSERT(start + WIRE_MESSAGE_HEADER_BYTES + (qr_writer_size(&writer) - body_at) ==
		  rest->end);
	QR_ASSERT(memcmp(again + body_at, start + WIRE_MESSAGE_HEADER_BYTES,
			 qr_writer_size(&writer) - body_at) == 0);
}

static void check_search(struct qr_reader rest)
{
	uint8_t again[WIRE_MESSAGE_HEADER_BYTES + 16];
	struct qr_writer writer = qr_writer_over(again, sizeof(again));
	struct wire_search search;

	if (wire_next_search(&rest, &search) != QR_OK || !search.is_present)
		return;
	wire_put_search(&writer, 0, &search);
	QR_ASSERT(memcmp(again + WIRE_MESSAGE_HEADER_BYTES, rest.end - 16, 16) == 0);
}

static void check_campaign(struct qr_reader rest)
{
	uint8_t again[WIRE_MESSAGE_HEADER_BYTES + QR_NOTE_MAX];
	struct qr_writer writer = qr_writer_over(again, sizeof(again));
	const uint8_t *start = rest.at;
	struct wire_campaign campaign;

	if (wire_next_campaign(&rest, &campaign) != QR_OK || campaign.op == WIRE_CAMPAIGN_NONE)
		return;
	wire_put_campaign(&writer, 0, &campaign);
	QR_ASSERT(start + qr_writer_size(&writer) == rest.end);
	QR_ASSERT(memcmp(again + WIRE_MESSAGE_HEADER_BYTES, start + WIRE_MESSAGE_HEADER_BYTES,
			 qr_writer_size(&writer) - WIRE_MESSAGE_HEADER_BYTES) == 0);
}

static void check_borrow(struct qr_reader rest)
{
	uint8_t again[WIRE_MESSAGE_HEADER_BYTES + 8];
	struct qr_writer writer = qr_writer_over(again, sizeof(again));
	uint64_t memory_id;

	if (wire_next_borrow(&rest, &memory_id) != QR_OK || memory_id == 0)
		return;
	wire_put_borrow(&writer, 0, memory_id);
	QR_ASSERT(memcmp(again + WIRE_MESSAGE_HEADER_BYTES, rest.end - 8, 8) == 0);
}

static void check_loan(const struct wire_message *message)
{
	static const uint64_t memory[] = {1, 1, 1, 1};
	struct wire_records records;
	uint8_t copy[sizeof(memory)];
	struct wire_loan loan;

	if (message->type != WIRE_RECORDS || wire_get_records(message, &records) != QR_OK ||
	    !records.is_lent)
		return;
	QR_ASSERT(wire_get_loan(records.bulk, &loan) == QR_OK);
	if (wire_loan_copy((struct qr_span){(const void *)memory, sizeof(memory)}, &loan, copy))
		QR_ASSERT(loan.generation == 1 && loan.records_at < sizeof(memory));
}

static void check_messages(struct qr_reader *messages)
{
	static uint8_t again[WIRE_DATAGRAM_MAX];
	struct wire_message message;

	check_layout(messages);
	while (wire_next(messages, &message) == QR_OK) {
		struct qr_writer writer = qr_writer_over(again, sizeof(again));

		if (message.type == WIRE_READ) {
			size_t copies = wire_next_read_copies(messages, &message);

			QR_ASSERT(messages->at + WIRE_MESSAGE_HEADER_BYTES ==
				  message.body.data + copies * (message.body.size_bytes +
								WIRE_MESSAGE_HEADER_BYTES));
		}
		if (message.type == WIRE_SESSION_OPEN || message.type == WIRE_SESSION_REPLY)
			check_fence(messages);
		check_search(*messages);
		check_campaign(*messages);
		check_borrow(*messages);
		check_loan(&message);
		if (sample_reencode(&message, &writer) != QR_OK)
			continue;
		QR_ASSERT(!writer.failed);
		QR_ASSERT(qr_writer_size(&writer) ==
			  WIRE_MESSAGE_HEADER_BYTES + message.body.size_bytes);
		QR_ASSERT(memcmp(again + WIRE_MESSAGE_HEADER_BYTES, message.body.data,
				 message.body.size_bytes) == 0);
	}
}

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct wire_header header;
	struct qr_reader messages;
	uint8_t *bytes;

	if (wire_open((struct qr_span){data, size_bytes}, &header, &messages) == QR_OK)
		check_messages(&messages);
	if (size_bytes < WIRE_HEADER_BYTES || size_bytes > WIRE_DATAGRAM_MAX)
		return 0;

	bytes = malloc(size_bytes); /* of the exact size: a byte read beyond it is seen */
	if (bytes == NULL)
		return 0;
	fuzz_mend_datagram(bytes, data, size_bytes);
	if (wire_open((struct qr_span){bytes, size_bytes}, &header, &messages) == QR_OK)
		check_messages(&messages);
	free(bytes);
	return 0;
}
