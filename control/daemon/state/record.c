/*
 * From the bytes of a record to its fields. Anybody who can append to the control log can have
 * written them.
 */
#include "control/daemon/state/internal.h"

#include "consensus/base/assert.h"

#include <string.h>

static bool refuse(const struct request *request, const char *cause)
{
	return ctl_state_refuse(request->outcome, "no-record",
				"this is not a record of the control log: %s. It was skipped; "
				"records are written by quorate-controld",
				cause);
}

static bool is_later(const struct request *request, const json_t *version)
{
	json_int_t number = json_integer_value(version);
	uint32_t kept = number > UINT32_MAX ? UINT32_MAX : (uint32_t)number;
	uint32_t *later = &request->state->later;

	if (number <= CTL_STATE_VERSION)
		return false;
	if (*later == 0 || kept < *later)
		*later = kept;
	return !ctl_state_refuse(request->outcome, "later-version",
				 "the record is of version %lld, and this daemon knows %d: update "
				 "quorate-controld on this node",
				 (long long)number, CTL_STATE_VERSION);
}

bool ctl_state_is_id(const char *id)
{
	size_t length = id != NULL ? strlen(id) : 0;

	for (size_t i = 0; i < length; i++) {
		if (id[i] < ' ' || id[i] > '~')
			return false;
	}
	return length >= 1 && length <= CTL_STATE_ID_MAX;
}

static bool read_fields(struct request *request)
{
	const json_t *at_ms = json_object_get(request->root, "at_ms");

	request->type = json_string_value(json_object_get(request->root, "type"));
	request->id = json_string_value(json_object_get(request->root, "id"));
	request->by = json_string_value(json_object_get(request->root, "by"));
	request->args = json_object_get(request->root, "args");
	request->at_ms = (uint64_t)json_integer_value(at_ms);
	if (request->type == NULL)
		return refuse(request, "it has no 'type'");
	if (!ctl_state_is_id(request->id))
		return refuse(request, "its 'id' is not 1 to 64 printable characters of ASCII");
	if (request->by == NULL)
		return refuse(request, "it has no 'by'");
	if (!json_is_integer(at_ms) || json_integer_value(at_ms) < 0)
		return refuse(request, "it has no 'at_ms'");
	return json_is_object(request->args) || refuse(request, "it has no 'args'");
}

bool ctl_state_record_read(const void *bytes, size_t size_bytes, struct request *request)
{
	const json_t *version;
	json_error_t error;

	if (size_bytes > CTL_STATE_RECORD_MAX)
		return refuse(request, "it is larger than 64 KiB");
	request->root = json_loadb(bytes, size_bytes, JSON_REJECT_DUPLICATES, &error);
	QR_ASSERT(request->root != NULL || json_error_code(&error) != json_error_out_of_memory);
	if (!json_is_object(request->root))
		return refuse(request, "it is not a JSON object");
	version = json_object_get(request->root, "v");
	request->version = (int)json_integer_value(version);
	if (is_later(request, version))
		return false;
	return json_integer_value(version) < 1 ? refuse(request, "it has no version 'v'")
					       : read_fields(request);
}
