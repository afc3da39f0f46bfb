/*
 * Any bytes as an Authorization header, and as a form. What is read from them is clean text that
 * fits its place.
 */
#include "consensus/base/assert.h"
#include "control/daemon/gate/header.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/percent.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

/* NOLINTNEXTLINE(readability-identifier-naming) */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	char *text = ctl_heap_take(size_bytes + 1, 1);
	const char *problem = NULL;
	struct ctl_gate_basic basic;
	struct seal_pass pass;
	const char *name;
	json_t *value;
	json_t *form;

	if (size_bytes > 0)
		memcpy(text, data, size_bytes);
	if (ctl_gate_read_basic(text, &basic))
		QR_ASSERT(ctl_json_is_clean(basic.name) && ctl_json_is_clean(basic.secret));
	if (ctl_gate_read_pass(text, &pass))
		QR_ASSERT(pass.ticket_bytes <= SEAL_TICKET_MAX);
	form = ctl_percent_read_form(text, size_bytes, CTL_PERCENT_CLEAN, &problem);
	QR_ASSERT((form == NULL) == (problem != NULL));
	json_object_foreach(form, name, value)
	{
		QR_ASSERT(ctl_json_is_clean(name) && ctl_json_is_clean(json_string_value(value)));
	}
	json_decref(form);
	free(text);
	return 0;
}
