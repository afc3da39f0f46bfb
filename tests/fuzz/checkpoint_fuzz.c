/*
 * Any lines as records of the services log, and as a snapshot file. The base never moves back or
 * beyond the log, and a copy that was put together is sound. The same lines also go to the codec
 * of the control state.
 */
#include "control/daemon/services/catalog/checkpoint.h"

#include "consensus/base/assert.h"
#include "control/daemon/ledger/control_codec.h"
#include "tests/fuzz/fuzz.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct ctl_copy *copy = ctl_copy_create();
	struct ctl_assembly assembly = {.codec = &ctl_copy_codec};
	struct ctl_assembly control = {.codec = &ctl_control_codec};
	uint64_t offset = 0;
	void *state;

	for (size_t at = 0; at < size_bytes; offset++) {
		const uint8_t *end = memchr(data + at, '\n', size_bytes - at);
		size_t length = end != NULL ? (size_t)(end - data) - at : size_bytes - at;
		uint64_t base = copy->base.next;
		struct ctl_outcome outcome;
		struct wire_piece piece;
		bool is_piece = wire_piece_parse(data + at, length, &piece);

		QR_ASSERT(ctl_copy_apply(copy, offset, data + at, length, &outcome) != is_piece);
		QR_ASSERT(copy->base.next >= base && copy->base.next <= offset);
		QR_ASSERT(copy->base.cost_bytes <= copy->cost_bytes);
		if (is_piece) {
			QR_ASSERT(piece.text + piece.text_bytes + 1 ==
				  (const char *)data + at + length);
			ctl_assembly_add(&assembly, &piece);
			ctl_assembly_add(&control, &piece);
		}
		at += length + 1;
	}
	ctl_copy_destroy(copy);
	if (ctl_assembly_finish(&assembly, &state) == QR_OK) {
		copy = state;
		QR_ASSERT(ctl_registry_broken(copy->registry) == NULL);
		QR_ASSERT(copy->base.cost_bytes <= copy->cost_bytes);
		ctl_copy_destroy(copy);
	}
	if (ctl_assembly_finish(&control, &state) == QR_OK) {
		QR_ASSERT(ctl_state_broken(state) == NULL);
		ctl_state_destroy(state);
	}
	return 0;
}
