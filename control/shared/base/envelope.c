/* Parses the envelope of a record. Every daemon must skip exactly the same records. */
#include "control/shared/base/envelope.h"

#include "consensus/base/assert.h"

#include <stdio.h>

bool ctl_envelope_is_id(const char *id)
{
	size_t length = 0;

	while (id != NULL && id[length] >= ' ' && id[length] <= '~')
		length++;
	return length >= 1 && length <= CTL_ENVELOPE_ID_MAX && id[length] == '\0';
}

/* Returns what is wrong with the members, or NULL. */
static const char *read_members(json_int_t version, struct ctl_envelope *envelope)
{
	const json_t *root = envelope->root;
	const json_t *at_ms = json_object_get(root, "at_ms");

	envelope->type = json_string_value(json_object_get(root, "type"));
	envelope->id = json_string_value(json_object_get(root, "id"));
	envelope->by = json_string_value(json_object_get(root, "by"));
	envelope->args = json_object_get(root, "args");
	envelope->at_ms = (uint64_t)json_integer_value(at_ms);
	if (!json_is_object(root))
		return "it is not a JSON object of at most 64 KiB";
	if (version < 1)
		return "it has no version 'v'";
	envelope->version = (int)version;
	if (envelope->type == NULL)
		return "it has no 'type'";
	if (!ctl_envelope_is_id(envelope->id))
		return "its 'id' is not 1 to 64 printable characters of ASCII";
	if (envelope->by == NULL)
		return "it has no 'by'";
	if (!json_is_integer(at_ms) || json_integer_value(at_ms) < 0)
		return "it has no 'at_ms'";
	return json_is_object(envelope->args) ? NULL : "it has no 'args'";
}

bool ctl_envelope_read(const void *record, size_t size_bytes, int newest, uint32_t *later,
		       struct ctl_envelope *ret_envelope)
{
	json_t *root = NULL;
	json_int_t version;
	json_error_t error;
	const char *cause;

	if (size_bytes <= CTL_ENVELOPE_BYTES_MAX) {
		root = json_loadb(record, size_bytes, JSON_REJECT_DUPLICATES, &error);
		QR_ASSERT(root != NULL || json_error_code(&error) != json_error_out_of_memory);
	}
	*ret_envelope = (struct ctl_envelope){.root = root};
	version = json_integer_value(json_object_get(root, "v"));
	if (version > newest) {
		uint32_t kept = version > UINT32_MAX ? UINT32_MAX : (uint32_t)version;

		if (*later == 0 || kept < *later)
			*later = kept;
		ret_envelope->problem = "later-version";
		(void)snprintf(ret_envelope->detail, sizeof(ret_envelope->detail),
			       "the record is of version %lld, and this daemon knows %d: update "
			       "quorate-controld on this node",
			       (long long)version, newest);
	} else if ((cause = read_members(version, ret_envelope)) != NULL) {
		ret_envelope->problem = "no-record";
		(void)snprintf(ret_envelope->detail, sizeof(ret_envelope->detail),
			       "this is not a record of this log: %s. It was skipped; records are "
			       "written by quorate-controld",
			       cause);
	}
	return ret_envelope->problem == NULL;
}
