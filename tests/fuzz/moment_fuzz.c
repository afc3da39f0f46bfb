/*
 * Any bytes as a time. One that is accepted lies in range, and reads the same after it was printed.
 */
#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"
#include "control/shared/records/moment.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

#define NOW 1769857200000000000ull

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	char *text = ctl_heap_take(size_bytes + 1, 1);
	qr_ns moment;
	qr_ns again;

	if (size_bytes != 0)
		memcpy(text, data, size_bytes);
	if (ctl_moment_parse(text, NOW, &moment) == NULL) {
		struct ctl_moment_text shown = ctl_moment_text(moment, 9, size_bytes % 2 == 0);

		QR_ASSERT(moment < CTL_MOMENT_MAX);
		QR_ASSERT(ctl_moment_parse(shown.text, NOW, &again) == NULL && again == moment);
	}
	free(text);
	return 0;
}
