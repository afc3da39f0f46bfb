/*
 * What the commands for services share. Owns nothing. The daemon judges names and limits; the
 * command line refuses only what it could not send.
 */
#include "control/cli/services/service.h"
#include "control/cli/api/api.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"

#include <stdlib.h>
#include <string.h>

/* ---- words ---- */

void ctl_service_read_name(void *field, char *text, struct argp_state *state)
{
	json_decref(ctl_request_text(text, state));
	if (text[0] == '\0' || strcmp(text, ".") == 0 || strcmp(text, "..") == 0 ||
	    strchr(text, '/') != NULL) {
		ctl_usage_refuse(
			state, "'%s' is not a name: give one without '/', other than '.' and '..'",
			text);
	}
	if (strlen(text) > CTL_API_NAME_MAX) {
		ctl_usage_refuse(state, "a name of %zu bytes is too long: give a shorter one",
				 strlen(text));
	}
	*(const char **)field = text;
}

const struct ctl_usage_item ctl_takes_service[] = {
	{NULL, 0, "SERVICE", "which service? 'quorate service list' names them", CTL_AT(name),
	 ctl_service_read_name},
	{0},
};

const struct ctl_usage_item ctl_takes_any_service[] = {
	{NULL, 0, "[SERVICE]", NULL, CTL_AT(name), ctl_service_read_name},
	{0},
};

const struct ctl_usage_item ctl_takes_local[] = {
	{"local", 0, NULL, "take the daemon's own copy, which needs no quorum", CTL_AT(local),
	 NULL},
	{0},
};

/* ---- lists ---- */

static char *path_of(const char *service)
{
	return service != NULL ? ctl_heap_print("/v1/services/%s/instances?limit=1000",
						ctl_api_quote(service).text)
			       : ctl_heap_print("/v1/services?limit=1000");
}

enum ctl_exit ctl_service_fetch(struct ctl_options *options, const char *service, const char *query,
				json_t **ret_list)
{
	const char *key = service != NULL ? "instances" : "services";
	char *path = path_of(service);
	json_t *list = NULL;
	enum ctl_exit result = ctl_api_call(options, NULL, &list, "%s%s", path, query);

	while (result == CTL_EXIT_OK && ctl_json_word(list, "next")[0] != '\0') {
		json_t *page = NULL;

		result = ctl_api_call(options, NULL, &page, "%s%s&after=%s", path, query,
				      ctl_api_quote(ctl_json_word(list, "next")).text);
		(void)json_array_extend(json_object_get(list, key), json_object_get(page, key));
		ctl_json_set(list, "next", json_string(ctl_json_word(page, "next")));
		json_decref(page);
	}
	free(path);
	(void)json_object_del(list, "next");
	if (result == CTL_EXIT_OK)
		*ret_list = json_incref(list);
	json_decref(list);
	return result;
}

json_t *ctl_service_names(struct ctl_options *options, const char *service)
{
	const struct ctl_api_request quietly = {.quiet = true, .mute = true};
	char *path = path_of(service);
	json_t *names = json_array();
	json_t *page = NULL;
	const json_t *item;
	size_t i;

	(void)ctl_api_call(options, &quietly, &page, "%s&consistency=local", path);
	json_array_foreach(json_object_get(page, service != NULL ? "instances" : "services"), i,
			   item)
		ctl_json_append(names, json_string(ctl_json_word(
					       item, service != NULL ? "id" : "service")));
	json_decref(page);
	free(path);
	return names;
}

/* ---- for a person ---- */

json_t *ctl_service_address(const json_t *instance)
{
	const char *address = ctl_json_word(instance, "address");
	bool is_secure = strcmp(ctl_json_word(instance, "scheme"), "https") == 0;

	return json_sprintf(strchr(address, ':') != NULL ? "%s[%s]:%u" : "%s%s:%u",
			    is_secure ? "https://" : "", address,
			    (unsigned)ctl_json_number(instance, "port"));
}

/* "ttl 10s", "http /health every 5s", or null; new. */
static json_t *describe_check(const json_t *instance)
{
	const json_t *check = json_object_get(instance, "check");
	const char *kind = ctl_json_word(check, "kind");
	const char *path = ctl_json_word(check, "path");

	if (kind[0] == '\0')
		return json_null();
	if (strcmp(kind, "ttl") == 0) {
		return json_sprintf("ttl %s",
				    ctl_units_exact_time(ctl_json_number(check, "ttl_ms")).text);
	}
	return json_sprintf("%s%s%s every %s", kind, path[0] != '\0' ? " " : "", path,
			    ctl_units_exact_time(ctl_json_number(check, "interval_ms")).text);
}

json_t *ctl_service_row(const json_t *instance)
{
	static const char *const may_be_empty[] = {"zone", "cause"};
	json_t *row = json_copy((json_t *)instance);
	json_t *pairs = json_array();
	const char *key;
	json_t *value;

	json_object_foreach(json_object_get(instance, "metadata"), key, value) ctl_json_append(
		pairs,
		json_sprintf("%s=%s", key, json_is_string(value) ? json_string_value(value) : "?"));
	ctl_json_set(row, "metadata", pairs);
	ctl_json_set(row, "address", ctl_service_address(instance));
	ctl_json_set(row, "check", describe_check(instance));
	for (size_t i = 0; i < sizeof(may_be_empty) / sizeof(may_be_empty[0]); i++) {
		if (ctl_json_word(row, may_be_empty[i])[0] == '\0')
			(void)json_object_del(row, may_be_empty[i]);
	}
	return row;
}
