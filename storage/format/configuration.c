/*
 * The payload of a configuration entry: who counts from then on (Raft §6). Sets of nodes, as in the
 * slots.
 */
#include "storage/format/entry.h"
#include "storage/format/put.h"

#define VOTERS_AT 0
#define VOTERS_OUTGOING_AT 8
#define LEARNERS_AT 16

_Static_assert(LEARNERS_AT + 8 == STORE_CONFIGURATION_BYTES, "nothing between the fields");

void store_configuration_encode(uint8_t bytes[STORE_CONFIGURATION_BYTES],
				const struct qr_configuration *configuration)
{
	store_put_u64(bytes + VOTERS_AT, configuration->voters);
	store_put_u64(bytes + VOTERS_OUTGOING_AT, configuration->voters_outgoing);
	store_put_u64(bytes + LEARNERS_AT, configuration->learners);
}

enum qr_error store_configuration_decode(struct qr_span payload,
					 struct qr_configuration *ret_configuration)
{
	struct qr_reader reader = qr_reader_over(payload.data, payload.size_bytes);

	if (payload.size_bytes != STORE_CONFIGURATION_BYTES)
		return QR_MALFORMED;
	ret_configuration->voters = qr_read_u64(&reader);
	ret_configuration->voters_outgoing = qr_read_u64(&reader);
	ret_configuration->learners = qr_read_u64(&reader);
	return QR_OK;
}
