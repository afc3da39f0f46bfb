/* Any bytes as the table of a volume. The parts of an accepted table follow each other. */
#include "consensus/base/assert.h"
#include "control/recovery/archive/volume.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct archive_buffer bytes = {0};
	struct archive_stream stream;
	struct archive_table table;

	QR_ASSERT(seal_start() == QR_OK);
	archive_seal_begin(&stream, &(struct seal_key){0}, "volume", &bytes);
	archive_seal(&stream, (struct qr_span){data, size_bytes}, false, &bytes);
	stream.section = 0;
	if (archive_volume_unseal_table(&stream, &bytes, &table) == QR_OK) {
		for (uint32_t p = 1; p < table.count; p++) {
			const struct archive_range *before = &table.parts[p - 1].range;

			QR_ASSERT(before->size_bytes != 0 &&
				  table.parts[p].range.at_bytes ==
					  before->at_bytes + before->size_bytes);
		}
	}
	bytes.size_bytes = 0;
	archive_buffer_add(&bytes, data, size_bytes);
	QR_ASSERT(archive_volume_strip(&bytes) != QR_OK || bytes.size_bytes < size_bytes);
	archive_buffer_fini(&bytes);
	return 0;
}
