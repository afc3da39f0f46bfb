/* Any bytes as a point. An accepted point has the same bytes when it is written again. */
#include "consensus/base/assert.h"
#include "control/recovery/archive/point.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct archive_buffer bytes = {0};
	struct archive_point point = {0};

	if (archive_point_decode((struct qr_span){data, size_bytes}, &point) == QR_OK) {
		archive_point_encode(&point, &bytes);
		archive_point_add_layout((struct qr_span){data + size_bytes - point.layout_bytes,
							  point.layout_bytes},
					 &bytes);
		QR_ASSERT(bytes.size_bytes == size_bytes &&
			  memcmp(bytes.data, data, size_bytes) == 0);
		for (uint32_t r = 0; r < archive_point_count(&point); r++) {
			const struct archive_row *row = &archive_point_rows(&point)[r];

			QR_ASSERT(archive_point_find(&point, row->group) == row);
		}
	}
	archive_buffer_fini(&point.rows);
	archive_buffer_fini(&bytes);
	return 0;
}
