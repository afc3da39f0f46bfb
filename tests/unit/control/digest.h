/* A hash over everything that later outcomes can depend on. It must be equal on all daemons. */
#ifndef TESTS_UNIT_CONTROL_DIGEST_H
#define TESTS_UNIT_CONTROL_DIGEST_H

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "control/daemon/state/state.h"

#include <stdlib.h>
#include <string.h>

/* The wording of a refusal and the spelling of a record may vary, so neither counts. */
static inline uint64_t ctl_state_digest(const struct ctl_state *state)
{
	json_t *saved = ctl_state_save(state);
	json_t *outcome;
	uint64_t digest;
	size_t i;
	char *text;

	(void)json_object_del(saved, "last");
	(void)json_object_del(saved, "skipped");
	(void)json_object_del(saved, "later");
	json_array_foreach(json_object_get(saved, "outcomes"), i, outcome)
	{
		(void)json_object_del(outcome, "detail");
	}
	text = json_dumps(saved, JSON_COMPACT | JSON_SORT_KEYS);
	QR_ASSERT(text != NULL);
	digest = qr_crc64(0, text, strlen(text));
	free(text);
	json_decref(saved);
	return digest;
}

#endif
