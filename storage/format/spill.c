/* The byte layout of the reference to a spilled record. Owns no state. */
#include "storage/format/spill.h"

void store_spill_put(struct qr_writer *writer, const struct store_spill *spill)
{
	qr_write_u32(writer, spill->size_bytes);
	qr_write_u32(writer, spill->entry_bytes);
	qr_write_u32(writer, spill->attribute_bytes);
	qr_write_u64(writer, spill->end_ms);
}

bool store_spill_get(struct qr_span body, struct store_spill *ret_spill)
{
	struct store_spill spill;
	struct qr_reader reader;

	if (body.size_bytes < STORE_SPILL_BYTES)
		return false;
	reader = qr_reader_over(body.data + body.size_bytes - STORE_SPILL_BYTES, STORE_SPILL_BYTES);
	spill.size_bytes = qr_read_u32(&reader);
	spill.entry_bytes = qr_read_u32(&reader);
	spill.attribute_bytes = qr_read_u32(&reader);
	spill.end_ms = qr_read_u64(&reader);
	if (spill.size_bytes == 0 || spill.size_bytes > INT32_MAX || spill.entry_bytes == 0 ||
	    spill.attribute_bytes > spill.size_bytes)
		return false;
	*ret_spill = spill;
	return true;
}
