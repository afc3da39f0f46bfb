/*
 * From the text of a file to registrations. A file counts as a whole or not at all.
 * Owns nothing.
 */
#include "control/shared/services/document.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/registry/instance.h"

#include <stdlib.h>

#define SPACES " \t\r\n"

static unsigned line_at(const char *text, const char *place)
{
	unsigned line = 1;

	for (; text < place; text++)
		line += text[0] == '\n';
	return line;
}

/* ---- JSON ---- */

static bool ends_with(const char *text, const char *end, const char *suffix)
{
	size_t length = strlen(suffix);

	return (size_t)(end - text) >= length && memcmp(end - length, suffix, length) == 0;
}

/* What people write that JSON forbids. @param end  behind the token that jansson refused. */
static const char *next_step(const char *text, const char *end, const json_error_t *error)
{
	enum json_error_code code = json_error_code(error);
	const char *last = end > text ? end - 1 : end;
	const char *before = last;

	while (before > text && strchr(SPACES, *--before) != NULL)
		;
	if (code == json_error_invalid_utf8)
		return "the file is not UTF-8: save it as UTF-8";
	if (code == json_error_premature_end_of_input)
		return "the file ends too early: complete it";
	if (code == json_error_duplicate_key)
		return "name each member once";
	if (*last == '/' || *last == '#')
		return "JSON has no comments: remove it";
	if (*last == '`')
		return "remove the code fence of Markdown";
	if ((*last == '}' || *last == ']') && *before == ',')
		return "remove the comma before it";
	if (*last == '\'' || ends_with(text, end, "“") || ends_with(text, end, "„"))
		return "JSON needs straight double quotes";
	if (code == json_error_end_of_input_expected && (*last == '{' || *last == ','))
		return "put several registrations into one list: [{...}, {...}]";
	if (code == json_error_invalid_syntax && (unsigned char)*last >= 0x80) {
		return "replace that character, which may be an invisible one such as a no-break "
		       "space";
	}
	return "correct the JSON";
}

static json_t *parse(const char *text, char **ret_problem)
{
	json_error_t error;
	json_t *value = json_loads(text, JSON_REJECT_DUPLICATES, &error);
	const char *end;

	if (value != NULL)
		return value;
	if (text[strspn(text, SPACES)] == '\0') {
		*ret_problem = ctl_heap_print("line 1: the file is empty; to deregister its "
					      "instances, delete it or write [] into it");
		return NULL;
	}
	end = text + strnlen(text, (size_t)error.position);
	*ret_problem = ctl_heap_print("line %u: %s; %s", line_at(text, end > text ? end - 1 : end),
				      error.text, next_step(text, end, &error));
	return NULL;
}

/* Where an element of the outermost list begins; jansson keeps no positions. The text is valid. */
static const char *element_at(const char *text, size_t index)
{
	const char *at = strchr(text, '[') + 1;
	json_error_t error;

	for (; index > 0; index--) {
		json_decref(json_loads(at, JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, &error));
		at = strchr(at + error.position, ',') + 1;
	}
	return at + strspn(at, SPACES);
}

/* ---- registrations ---- */

static bool is_absent(const json_t *object, const char *name)
{
	const json_t *member = json_object_get(object, name);

	return member == NULL || json_is_null(member);
}

/* What a file may not say, though a client may. To free(); NULL: nothing. */
static char *judge(const json_t *normal, const struct ctl_files_machine *machine)
{
	const char *address = ctl_json_word(normal, "address");
	const char *refusal = machine->refusal(machine->context, address,
					       (uint16_t)ctl_json_number(normal, "port"));

	if (strcmp(ctl_json_word(json_object_get(normal, "check"), "kind"), "ttl") == 0) {
		return ctl_heap_print("no client can renew an instance of a file; use an 'http' or "
				      "'tcp' check, or register it through the API");
	}
	if (ctl_json_number(normal, "remove_after_ms") != 0) {
		return ctl_heap_print("an instance stays registered as long as its file names it; "
				      "leave 'remove_after_ms' out");
	}
	return refusal != NULL ? ctl_heap_print("%s is %s; " CTL_REACH_NEXT, address, refusal)
			       : NULL;
}

/* Add a registration to `instances`, an object by service and id. @return as judge(). */
static char *take(json_t *given, const struct ctl_files_machine *machine, json_t *instances)
{
	struct ctl_registry_refusal refusal;
	json_t *normal;
	char *problem;
	char *key;

	if (!json_is_object(given)) {
		return ctl_heap_print("a registration is an object, such as {\"service\": \"web\", "
				      "\"port\": 80}");
	}
	if (is_absent(given, "address") && machine->address != NULL)
		ctl_json_set(given, "address", json_string(machine->address));
	if (is_absent(given, "remove_after_ms") && is_absent(given, "remove_after"))
		ctl_json_set(given, "remove_after_ms", json_integer(0));
	normal = ctl_registration_check(given, NULL, NULL, &refusal);
	if (normal == NULL)
		return ctl_heap_print("%s", refusal.detail);
	key = ctl_heap_print("%s/%s", ctl_json_word(normal, "service"),
			     ctl_json_word(normal, "id"));
	problem = judge(normal, machine);
	if (problem == NULL && json_object_get(instances, key) != NULL) {
		problem = ctl_heap_print(
			"the file names '%s' twice; give each instance its own 'id'", key);
	}
	ctl_json_set(instances, key, normal);
	free(key);
	return problem;
}

static json_t *take_all(const char *text, json_t *value, const struct ctl_files_machine *machine,
			char **ret_problem)
{
	json_t *list = json_object_size(value) == 1 ? json_object_get(value, "instances") : value;
	bool is_list = json_is_array(list);
	json_t *instances = json_object();
	json_t *normals = json_array();
	const char *key;
	json_t *normal;

	for (size_t i = 0; normals != NULL && i < (is_list ? json_array_size(list) : 1); i++) {
		char *problem = take(is_list ? json_array_get(list, i) : value, machine, instances);

		if (problem == NULL)
			continue;
		*ret_problem = ctl_heap_print(
			"the registration at line %u: %s",
			line_at(text, is_list ? element_at(text, i) : strchr(text, '{')), problem);
		free(problem);
		json_decref(normals);
		normals = NULL;
	}
	json_object_foreach(normals != NULL ? instances : NULL, key, normal)
		ctl_json_append(normals, json_incref(normal));
	json_decref(instances);
	return normals;
}

json_t *ctl_files_document_read(const char *text, const struct ctl_files_machine *machine,
				char **ret_problem)
{
	json_t *value = parse(text, ret_problem);
	json_t *normals = value != NULL ? take_all(text, value, machine, ret_problem) : NULL;

	json_decref(value);
	return normals;
}
