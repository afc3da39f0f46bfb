/*
 * The arguments of a record, as values. Only whole numbers, words, truths, addresses and lists of
 * nodes are known, so nothing here depends on how a machine reads a fraction.
 */
#include "control/daemon/state/internal.h"

bool ctl_state_has(const struct request *request, const char *name)
{
	const json_t *value = json_object_get(request->args, name);

	return value != NULL && !json_is_null(value);
}

/* What a record is told whose argument is none of its kind. */
static bool refuse(const struct request *request, const struct ctl_field *field, const char *text)
{
	static const char *const kinds[] = {
		[CTL_FIELD_FLAG] = "true or false",
		[CTL_FIELD_NODE] = "a node, from 1 to 63",
		[CTL_FIELD_NODES] = "a list of nodes, from 1 to 63, each once",
	};
	struct outcome *outcome = request->outcome;

	if (field->kind == CTL_FIELD_WHOLE) {
		return ctl_state_refuse(outcome, "bad-argument",
					"'%s' is not a whole number from 0 to %llu: correct it",
					field->name, (unsigned long long)ctl_field_max(field));
	}
	if (text != NULL && field->kind == CTL_FIELD_WORD) {
		return ctl_state_refuse(outcome, "bad-argument",
					"'%s' is '%s', which is not a permitted value: correct it",
					field->name, ctl_state_quote(text).text);
	}
	if (text != NULL && field->kind == CTL_FIELD_ADDRESS) {
		return ctl_state_refuse(outcome, "bad-argument",
					"'%s' is not an address and port, such as 10.0.0.4:7100 or "
					"[fd00::4]:7100: correct it",
					field->name);
	}
	if (text != NULL && field->kind == CTL_FIELD_IP) {
		return ctl_state_refuse(outcome, "bad-argument",
					"'%s' is not an IP address: correct it", field->name);
	}
	return ctl_state_refuse(outcome, "bad-argument", "'%s' is not %s: correct it", field->name,
				field->kind <= CTL_FIELD_NODES && kinds[field->kind] != NULL
					? kinds[field->kind]
					: "a text");
}

bool ctl_state_argument(const struct request *request, const struct ctl_field *field, void *value)
{
	const json_t *given = json_object_get(request->args, field->name);
	bool empty = field->kind == CTL_FIELD_NODES && json_is_array(given) &&
		     json_array_size(given) == 0;

	return !ctl_state_has(request, field->name) || empty ||
	       ctl_field_read(field, given, value) ||
	       refuse(request, field, json_string_value(given));
}

bool ctl_state_arguments(const struct request *request, const struct ctl_field *fields, void *to)
{
	bool read = true;

	for (; read && fields->name != NULL; fields++)
		read = ctl_state_argument(request, fields, (char *)to + fields->offset);
	return read;
}
