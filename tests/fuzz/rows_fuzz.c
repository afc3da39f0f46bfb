/* Hostile pages of rows. A row that decodes must survive encoding and decoding. */
#include "consensus/base/assert.h"
#include "consensus/wire/rows.h"
#include "tests/fuzz/fuzz.h"

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct wire_rows rows = wire_rows_over((struct qr_span){data, size_bytes});
	struct wire_rows names = rows;
	struct wire_partition partition;
	struct wire_replica_row replica;
	struct wire_rows out = {0};
	struct wire_rows back = {0};
	uint8_t bytes[2 * WIRE_ROW_BYTES_MAX];

	while (wire_next_replica_row(&rows, &replica)) {
		bool is_whole;

		out.writer = qr_writer_over(bytes, sizeof(bytes));
		is_whole = wire_put_replica_row(&out, &replica);
		back.reader = qr_reader_over(bytes, qr_writer_size(&out.writer));
		is_whole = is_whole && wire_next_replica_row(&back, &replica);
		QR_ASSERT(is_whole && qr_reader_left(&back.reader) == 0);
		QR_ASSERT(memcmp(back.last, out.last, sizeof(out.last)) == 0);
	}
	while (wire_next_partition_row(&names, &partition))
		QR_ASSERT(partition.name[0] != '\0' && partition.name[WIRE_NAME_MAX] == '\0');
	return 0;
}
