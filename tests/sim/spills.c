/* Puts committed spills back into their chunks, so that the oracle checks them like any record. */
#include "tests/sim/spills.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "storage/format/spill.h"
#include "tests/sim/memory.h"

#include <inttypes.h>

struct qr_reader sim_spills_entry(struct sim_world *world, struct sim_log *log,
				  const struct store_entry *entry, struct qr_reader payload)
{
	static uint8_t whole[1 << 17];
	struct qr_writer writer = qr_writer_over(whole, sizeof(whole));
	size_t spilled_bytes = log->spilled_bytes;
	struct qr_reader rest = payload;
	struct store_spill spill = {0};
	struct store_chunk chunk;
	struct qr_span body;

	log->spilled_bytes = 0;
	if (entry->kind == QR_ENTRY_SPILL) {
		log->spilled_bytes = spilled_bytes + entry->payload_bytes;
		log->spilled = sim_resize(log->spilled, log->spilled_bytes);
		memcpy(log->spilled + spilled_bytes, payload.at, entry->payload_bytes);
	}
	if (entry->kind != QR_ENTRY_DATA || store_chunk_next(&rest, &chunk, &body) != QR_OK ||
	    chunk.codec != STORE_CODEC_SPILLED)
		return payload;
	if (!store_spill_get(body, &spill) || spill.size_bytes > spilled_bytes)
		sim_fail(world, 5, "entry %" PRIu64 " lacks its spill entries", entry->index);
	chunk.body_bytes += spill.size_bytes - STORE_SPILL_BYTES;
	store_chunk_encode(qr_write_room(&writer, STORE_CHUNK_HEADER_BYTES), &chunk);
	qr_write_bytes(&writer, body.data, body.size_bytes - STORE_SPILL_BYTES - sizeof(uint32_t));
	qr_write_u32(&writer, spill.size_bytes);
	qr_write_bytes(&writer, log->spilled + spilled_bytes - spill.size_bytes, spill.size_bytes);
	if (qr_crc32c(0, whole + STORE_CHUNK_HEADER_BYTES, chunk.body_bytes) != chunk.crc)
		sim_fail(world, 5, "entry %" PRIu64 " follows the wrong spill", entry->index);
	while (qr_writer_size(&writer) % STORE_CHUNK_ALIGN_BYTES != 0)
		qr_write_u8(&writer, 0);
	qr_write_bytes(&writer, rest.at, qr_reader_left(&rest));
	QR_ASSERT(!writer.failed);
	world->count.spills++;
	return qr_reader_over(whole, qr_writer_size(&writer));
}
