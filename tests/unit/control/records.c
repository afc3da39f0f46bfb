#include "tests/unit/control/records.h"
#include "tests/unit/control/digest.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct ctl_outcome apply(struct records *records, char *text)
{
	struct ctl_outcome outcome;
	const char *broken;

	for (char *at = text; *at != '\0'; at++) {
		if (*at == '\'')
			*at = '"';
	}
	ctl_state_apply(records->state, ctl_state_next(records->state), text, strlen(text),
			&outcome);
	free(text);
	broken = ctl_state_broken(records->state);
	if (broken != NULL)
		(void)fprintf(stderr, "no longer holds: %s\n", broken);
	QR_ASSERT(broken == NULL);
	return outcome;
}

struct ctl_outcome records_apply_raw(struct records *records, const char *text)
{
	return apply(records, ctl_heap_print("%s", text));
}

struct ctl_outcome records_repeat(struct records *records, const char *id, const char *type,
				  const char *args)
{
	return apply(records, ctl_heap_print("{'v':%d,'type':'%s','id':'%s','by':'operator',"
					     "'at_ms':%llu,'args':{%s}}",
					     records->version != 0 ? records->version
								   : CTL_STATE_VERSION_PREVIOUS,
					     type, id, (unsigned long long)records->at_ms, args));
}

struct ctl_outcome records_apply(struct records *records, const char *type, const char *args, ...)
{
	char *id = ctl_heap_print("request-%u", records->number++);
	struct ctl_outcome outcome;
	va_list arguments;
	char *text;

	va_start(arguments, args);
	text = ctl_heap_vprint(args, arguments);
	va_end(arguments);
	outcome = records_repeat(records, id, type, text);
	free(text);
	free(id);
	return outcome;
}

void records_restart(struct records *records)
{
	json_t *saved = ctl_state_save(records->state);
	uint64_t digest = ctl_state_digest(records->state);
	enum qr_error error;

	ctl_state_destroy(records->state);
	error = ctl_state_restore(saved, &records->state);
	QR_ASSERT(error == QR_OK);
	QR_ASSERT(ctl_state_digest(records->state) == digest);
	json_decref(saved);
}

uint64_t records_snapshot_version(const struct records *records)
{
	json_t *saved = ctl_state_save(records->state);
	uint64_t version = (uint64_t)json_integer_value(json_object_get(saved, "v"));

	json_decref(saved);
	return version;
}
