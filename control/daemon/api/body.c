/*
 * The body of a request, read by the table of its members. Owns nothing.
 */
#include "control/daemon/api/api.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/resource.h"
#include "control/shared/base/suggest.h"
#include "dataplane/config/keys.h"

#include <stdlib.h>
#include <string.h>

#define MEMBERS_MAX (16 + QR_SETTING_COUNT)

static bool refuse(const struct ctl_http_call *call, const char *name, const char *kind)
{
	return ctl_http_problem(call->answer, 400, "bad-argument",
				"correct it; /openapi.json describes the body", "'%s' has to be %s",
				name, kind);
}

/* Whether the body has all that is needed, and nothing else. */
static bool has_members(const struct ctl_http_call *call, const struct ctl_field *fields)
{
	const char *names[MEMBERS_MAX];
	size_t count = 0;
	const char *name;
	json_t *value;

	for (; fields[count].name != NULL; count++)
		names[count] = fields[count].name;
	json_object_foreach(call->request->body, name, value)
	{
		const char *meant = ctl_suggest(name, names, count);
		size_t at = 0;

		while (at < count && strcmp(names[at], name) != 0)
			at++;
		if (at < count)
			continue;
		return ctl_http_problem(call->answer, 400, "bad-argument",
					"leave it out; /openapi.json describes the body",
					"'%.64s' is not known here%s%s%s", name,
					meant != NULL ? "; did you mean '" : "",
					meant != NULL ? meant : "", meant != NULL ? "'?" : "");
	}
	for (; fields->name != NULL; fields++) {
		if (!fields->needed || json_object_get(call->request->body, fields->name) != NULL)
			continue;
		return ctl_http_problem(call->answer, 400, "bad-argument",
					"add it; /openapi.json describes the body",
					"'%s' is missing", fields->name);
	}
	return true;
}

/* What a member that was typed stands for; NULL: nothing. */
static json_t *read_typed(const char *name, const char *text)
{
	struct dp_config_problem problem = {.text = ""};
	struct dp_log_config log = {0};
	unsigned row = 0;
	bool is_nodes;

	while (row < QR_SETTING_COUNT && strcmp(qr_settings[row].name, name) != 0)
		row++;
	is_nodes = row == QR_SETTING_COUNT;
	if (dp_config_value_parse(
		    dp_config_key_find("log", is_nodes ? "replicas" : qr_settings[row].key), &log,
		    text, &problem) != QR_OK)
		return NULL;
	return is_nodes ? ctl_json_nodes(log.replicas) : ctl_json_setting(&log.settings, row);
}

/*
 * Sizes, times and nodes may be texts, as the configuration takes them: "10 GiB", "7 days", "1-3".
 * In their place the body gets what they mean. False: one means nothing.
 */
static bool read_all_typed(const struct ctl_http_call *call, const struct ctl_field *field)
{
	for (; field->name != NULL; field++) {
		const json_t *given = json_object_get(call->request->body, field->name);
		json_t *meant;

		if (field->typed == NULL || !json_is_string(given))
			continue;
		meant = read_typed(field->name, json_string_value(given));
		if (meant == NULL)
			return refuse(call, field->name, field->typed);
		(void)json_object_set_new(call->request->body, field->name, meant);
	}
	return true;
}

/* What is wrong with a member that is there. */
static bool refuse_value(const struct ctl_http_call *call, const struct ctl_field *field, bool text)
{
	char *kind;

	if (text && field->kind == CTL_FIELD_ADDRESS) {
		return ctl_http_problem(call->answer, 400, "bad-argument",
					"give one such as 10.0.0.4:7100 or [fd00::4]:7100",
					"'%s' is not an address and port", field->name);
	}
	if (text && field->kind == CTL_FIELD_IP) {
		return ctl_http_problem(call->answer, 400, "bad-argument", "correct it",
					"'%s' is not an IP address", field->name);
	}
	if (field->kind == CTL_FIELD_NODES)
		return refuse(call, field->name, "a list of nodes, such as [1, 2, 3]");
	if (field->kind == CTL_FIELD_FLAG)
		return refuse(call, field->name, "true or false");
	if (text && field->words != NULL) {
		kind = ctl_heap_print("one of: %s", field->words[0]);
		for (const char *const *word = field->words + 1; *word != NULL; word++)
			ctl_heap_add(&kind, ", %s", *word);
	} else if (field->kind == CTL_FIELD_WHOLE) {
		kind = ctl_heap_print("a whole number, %llu at most",
				      (unsigned long long)ctl_field_max(field));
	} else {
		return refuse(call, field->name, "a text");
	}
	(void)refuse(call, field->name, kind);
	free(kind);
	return false;
}

bool ctl_api_member(const struct ctl_http_call *call, const struct ctl_field *field, void *value)
{
	const json_t *given = json_object_get(call->request->body, field->name);

	return given == NULL || ctl_field_read(field, given, value) ||
	       refuse_value(call, field, json_is_string(given));
}

bool ctl_api_body(const struct ctl_http_call *call, const struct ctl_resource *body, void *to)
{
	const struct ctl_field *field = body->fields;
	bool read = has_members(call, field) && read_all_typed(call, field);

	for (; read && field->name != NULL; field++) {
		const json_t *given = json_object_get(call->request->body, field->name);

		if (field->kind == CTL_FIELD_OBJECT && given != NULL && !json_is_null(given) &&
		    !json_is_object(given))
			return refuse(call, field->name, "an object");
		read = field->unread || ctl_api_member(call, field, (char *)to + field->offset);
	}
	return read;
}
