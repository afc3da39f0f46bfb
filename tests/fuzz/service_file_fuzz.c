/*
 * Any bytes as a file of the directory of services. It gives a problem that names a line, or
 * instances that a file would give again unchanged.
 */
#include "consensus/base/assert.h"
#include "control/shared/services/document.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/text.h"

#include <stdlib.h>

static const char *refuse_port_1(const void *context, const char *address, uint16_t port)
{
	(void)context;
	(void)address;
	return port == 1 ? "closed" : NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static const struct ctl_files_machine machine = {"10.0.0.1", refuse_port_1, NULL};
	char *problem = NULL;
	char *text = fuzz_text((struct qr_span){data, size_bytes});
	json_t *instances = ctl_files_document_read(text, &machine, &problem);
	json_t *again;

	free(text);
	if (instances == NULL) {
		QR_ASSERT(strstr(problem, "line ") != NULL);
		free(problem);
		return 0;
	}
	text = json_dumps(instances, 0);
	again = ctl_files_document_read(text, &machine, &problem);
	QR_ASSERT(problem == NULL && json_equal(instances, again));
	json_decref(again);
	json_decref(instances);
	free(text);
	return 0;
}
