/*
 * The properties of a log: texts that its users want to read back, and on which no record depends.
 * A change replaces the whole object, so two logs may share one.
 */
#include "control/daemon/state/internal.h"

#define PROPERTIES_MAX_BYTES 4096 /* as JSON; those of all logs must fit a snapshot's file */

bool ctl_state_are_properties(json_t *properties)
{
	const char *name;
	json_t *value;

	json_object_foreach(properties, name, value)
	{
		if (!ctl_state_is_name(name) || !json_is_string(value))
			return false;
	}
	return json_dumpb(properties, NULL, 0, JSON_COMPACT | JSON_ENSURE_ASCII) <=
	       PROPERTIES_MAX_BYTES;
}

bool ctl_state_patch_properties(const struct request *request, struct ctl_state_log *log)
{
	json_t *patch = json_object_get(request->args, "properties");
	const char *name;
	json_t *patched;
	json_t *value;
	bool is_valid;

	if (!ctl_state_has(request, "properties"))
		return true;
	patched = log->properties != NULL ? json_deep_copy(log->properties) : json_object();
	json_object_foreach(patch, name, value)
	{
		if (json_is_null(value)) {
			(void)json_object_del(patched, name);
		} else {
			ctl_json_set(patched, name, json_deep_copy(value));
		}
	}
	is_valid = json_is_object(patch) && ctl_state_are_properties(patched);
	if (is_valid) {
		json_decref(log->properties);
		log->properties = json_object_size(patched) != 0 ? json_incref(patched) : NULL;
	}
	json_decref(patched);
	return is_valid ||
	       ctl_state_refuse(request->outcome, "bad-argument",
				"a log's properties are texts with names like those of logs, and "
				"have at most %d bytes together: correct or shorten them",
				PROPERTIES_MAX_BYTES);
}
