/*
 * The four simple actions: new names for members, and no rule of their own. Owns nothing.
 */
#include "control/daemon/services/simple/actions.h"

#include "control/daemon/services/proxy/proxy.h"
#include "control/daemon/services/routes/handlers.h"
#include "control/daemon/services/routes/monitor.h"
#include "control/daemon/services/simple/soap.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/services/url.h"

#include "consensus/base/prng.h"

#include <nettle/base64.h>
#include <stdlib.h>

#define DIGITS_MAX 18 /* of a number that JSON can hold */

/* What any of the requests may say. */
struct members {
	const char *service_name;
	const char *service_url;
	const char *id;
	const char *zone;
	const char *health_path;
	const char *tag;
	const char *method;
	const char *path;
	const char *content_type;
	uint64_t limit;
	uint64_t timeout_ms;
};

#define MEMBER(kind, name, text, ...)                                                              \
	CTL_FIELD(kind, #name, struct members, name, .about = (text), ##__VA_ARGS__)
/* One that the full API judges. */
#define PASSED(type, key, text)                                                                    \
	{                                                                                          \
		.name = #key, .kind = CTL_FIELD_##type, .about = (text), .unread = true            \
	}
#define SERVICE_NAME MEMBER(TEXT, service_name, "In any script", .needed = true)

static const struct ctl_field registration[] = {
	SERVICE_NAME,
	MEMBER(TEXT, service_url, "Where the instance listens, as http://10.0.0.7:8080",
	       .needed = true),
	MEMBER(TEXT, id, "Of the instance; without it, ADDRESS:PORT"),
	PASSED(LIST, tags, "In a form, separated by commas"),
	PASSED(TEXT, zone, "Calls prefer instances in the daemon's own zone"),
	PASSED(WHOLE, weight, "Its share of the calls; default 1"),
	PASSED(WHOLE, ttl_ms,
	       "The instance turns critical unless it registers again within this time"),
	MEMBER(TEXT, health_path,
	       "In place of ttl_ms: the daemons GET this path to check the instance"),
	PASSED(WHOLE, interval_ms, "Between those checks; default 10000"),
	{0}};
static const struct ctl_field search[] = {SERVICE_NAME,
					  MEMBER(TEXT, tag, "Only instances with this tag"),
					  MEMBER(TEXT, zone, "Only instances in this zone"),
					  MEMBER(WHOLE, limit,
						 "List at most this many instances; default 100",
						 .max = CTL_LOOKUP_LIMIT_MAX),
					  {0}};
static const struct ctl_field order[] = {
	SERVICE_NAME,
	MEMBER(TEXT, method, "GET without a body, else POST"),
	MEMBER(TEXT, path, "With its query, percent-encoded; /"),
	PASSED(TEXT, body, "A text. In JSON also an object or a list, which is sent as JSON"),
	MEMBER(TEXT, content_type, "Of the body; text/plain, or application/json for JSON"),
	MEMBER(WHOLE, timeout_ms, "For the whole call; default 30000"),
	{0}};
static const struct ctl_field question[] = {MEMBER(TEXT, service_name, "Without it, all services"),
					    {0}};

const struct ctl_resource ctl_simple_registration = {
	.name = "SimpleRegistration", .fields = registration, .is_body = true};
const struct ctl_resource ctl_simple_search = {
	.name = "SimpleLookup", .fields = search, .is_body = true};
const struct ctl_resource ctl_simple_order = {
	.name = "SimpleCall", .fields = order, .is_body = true};
const struct ctl_resource ctl_simple_question = {
	.name = "SimpleMonitor", .fields = question, .is_body = true};

/* ---- members ---- */

static json_t *split_at_commas(const char *text)
{
	json_t *list = json_array();

	while (*(text += strspn(text, ", ")) != '\0') {
		size_t size_bytes = strcspn(text, ",");

		while (text[size_bytes - 1] == ' ')
			size_bytes--;
		ctl_json_append(list, json_stringn(text, size_bytes));
		text += size_bytes;
	}
	return list;
}

/* Forms and XML have only texts, and send an empty one for a field that was left blank. */
static void give_type(json_t *body, const struct ctl_field *field)
{
	const json_t *given = json_object_get(body, field->name);
	const char *text = json_string_value(given);

	if (json_is_null(given) || (text != NULL && text[0] == '\0')) {
		(void)json_object_del(body, field->name);
	} else if (text != NULL && field->kind == CTL_FIELD_LIST) {
		ctl_json_set(body, field->name, split_at_commas(text));
	} else if (text != NULL && field->kind == CTL_FIELD_WHOLE) {
		const char *number = text + strspn(text, " \t\r\n");
		size_t digits = strspn(number, "0123456789");

		if (digits > 0 && digits <= DIGITS_MAX &&
		    number[digits + strspn(number + digits, " \t\r\n")] == '\0')
			ctl_json_set(body, field->name, json_integer(strtoll(number, NULL, 10)));
	}
}

static bool read_members(const struct ctl_http_call *call, const struct ctl_resource *resource,
			 struct members *ret_members)
{
	*ret_members = (struct members){0};
	for (const struct ctl_field *field = resource->fields; field->name != NULL; field++)
		give_type(call->request->body, field);
	return ctl_api_body(call, resource, ret_members);
}

/* ---- register ---- */

#define REGISTERED(X)                                                                              \
	X(TEXT, service_name, "", members.service_name)                                            \
	X(TEXT, service_url, "As the registry has it", ctl_service_url_write(instance))            \
	X(TEXT, id, "Of the instance", ctl_json_word(done, "id"))                                  \
	X(WORD, result, "", ctl_json_word(done, "result"),                                         \
	  .words = CTL_WORDS("created", "changed", "unchanged"))
const struct ctl_resource ctl_simple_registered = CTL_RESOURCE("SimpleRegistered", REGISTERED);

/* The registration as the full API takes it. NULL: in the answer. */
static json_t *instance_of(const struct ctl_http_call *call, const struct members *members)
{
	json_t *body = call->request->body;
	json_t *ttl = json_object_get(body, "ttl_ms");
	json_t *interval = json_object_get(body, "interval_ms");
	const char *problem = NULL;
	json_t *instance;
	json_t *check = NULL;

	if (members->health_path != NULL ? ttl != NULL : interval != NULL) {
		ctl_http_problem(call->answer, 400, "bad-argument",
				 "give either 'ttl_ms', or 'health_path' with its 'interval_ms'",
				 "the members do not describe one check");
		return NULL;
	}
	instance = ctl_service_url_read(members->service_url, &problem);
	if (instance == NULL) {
		ctl_http_problem(call->answer, 400, "bad-argument",
				 "give one such as http://10.0.0.7:8080 or https://[fd00::7]:8443",
				 "'service_url' %s", problem);
		return NULL;
	}
	if (ttl != NULL)
		check = json_pack("{s:s, s:O}", "kind", "ttl", "ttl_ms", ttl);
	if (members->health_path != NULL) {
		check = json_pack("{s:s, s:s, s:O*}", "kind", "http", "path", members->health_path,
				  "interval_ms", interval);
	}
	(void)json_object_update_new(instance,
				     json_pack("{s:O*, s:O*, s:O*, s:o*}", "tags",
					       json_object_get(body, "tags"), "zone",
					       json_object_get(body, "zone"), "weight",
					       json_object_get(body, "weight"), "check", check));
	return instance;
}

void ctl_simple_register(const struct ctl_http_call *call)
{
	struct members members;
	json_t *instance = read_members(call, &ctl_simple_registration, &members)
				   ? instance_of(call, &members)
				   : NULL;
	json_t *done = instance != NULL ? ctl_services_register(call, members.service_name,
								members.id, instance)
					: NULL;

	if (done != NULL)
		call->answer->json = CTL_OBJECT(REGISTERED);
	json_decref(done);
	json_decref(instance);
}

/* ---- lookup ---- */

#define INSTANCE(X)                                                                                \
	X(TEXT, id, "", ctl_json_word(instance, "id"))                                             \
	X(TEXT, service_url, "", ctl_service_url_write(instance))                                  \
	X(TEXT, zone, "Empty: none", ctl_json_word(instance, "zone"))                              \
	X(WHOLE, weight, "", ctl_json_number(instance, "weight"))                                  \
	X(LIST, tags, "", json_incref(json_object_get(instance, "tags")))
static const struct ctl_resource simple_instance = CTL_RESOURCE("SimpleInstance", INSTANCE);

#define FOUND(X)                                                                                   \
	X(TEXT, service_name, "", service)                                                         \
	X(TEXT, service_url, "Of one of the first 1000 instances, drawn by weight",                \
	  ctl_service_url_write(drawn))                                                            \
	X(LIST, instances, "Those that pass their checks", list, .of = &simple_instance)
const struct ctl_resource ctl_simple_found = CTL_RESOURCE("SimpleFound", FOUND);

static json_t *found_json(const char *service, const json_t *instances, uint64_t limit)
{
	json_t *list = json_array();
	const json_t *drawn = NULL;
	uint64_t weights = 0;
	struct qr_prng prng;

	qr_prng_init(&prng, ctl_clock_now());
	for (size_t i = 0; i < json_array_size(instances); i++) {
		const json_t *instance = json_array_get(instances, i);
		uint64_t weight = ctl_json_number(instance, "weight");

		weights += weight;
		if (qr_prng_below(&prng, weights) < weight)
			drawn = instance;
		if (i < (limit != 0 ? limit : CTL_LOOKUP_LIMIT))
			ctl_json_append(list, CTL_OBJECT(INSTANCE));
	}
	return CTL_OBJECT(FOUND);
}

void ctl_simple_lookup(const struct ctl_http_call *call)
{
	struct members members;
	const json_t *instances;
	json_t *page;

	if (!read_members(call, &ctl_simple_search, &members))
		return;
	page = ctl_services_lookup(call,
				   &(struct ctl_lookup_query){.service = members.service_name,
							      .tags = {members.tag},
							      .tag_count = members.tag != NULL,
							      .zone = members.zone,
							      .health = CTL_LOOKUP_PASSING,
							      .limit = CTL_LOOKUP_LIMIT_MAX});
	instances = json_object_get(page, "instances");
	if (json_array_size(instances) > 0) {
		call->answer->json = found_json(members.service_name, instances, members.limit);
	} else if (page != NULL) {
		ctl_http_problem(
			call->answer, 404, "no-such-instance",
			"register one; GET /monitor names the services and what fails",
			"the service '%s' has no passing instance%s", members.service_name,
			members.tag != NULL || members.zone != NULL ? " of that tag or zone" : "");
	}
	json_decref(page);
}

/* ---- call ---- */

static bool fetch(const struct ctl_http_call *call, struct ctl_proxy_reply *ret_reply)
{
	struct ctl_proxy_order request;
	struct members members;
	const json_t *body;
	char *json = NULL;
	bool has_reply;

	if (!read_members(call, &ctl_simple_order, &members))
		return false;
	body = json_object_get(call->request->body, "body");
	if (json_is_number(body) || json_is_boolean(body)) {
		return ctl_http_problem(call->answer, 400, "bad-argument", "put it in quotes",
					"'body' has to be a text, an object or a list");
	}
	if (body != NULL && !json_is_string(body))
		json = json_dumps(body, JSON_COMPACT);
	request = (struct ctl_proxy_order){
		.service = members.service_name,
		.method = members.method,
		.target = members.path,
		.type = members.content_type,
		.body = json != NULL ? json : json_string_value(body),
		.body_bytes = json != NULL ? strlen(json) : json_string_length(body),
		.timeout_ms = members.timeout_ms,
	};
	if (body != NULL && request.type == NULL)
		request.type = json != NULL ? "application/json" : "text/plain; charset=utf-8";
	has_reply = ctl_proxy_fetch(call, &request, ret_reply);
	free(json);
	return has_reply;
}

void ctl_simple_call(const struct ctl_http_call *call)
{
	struct ctl_proxy_reply reply;

	if (fetch(call, &reply))
		ctl_proxy_reply_answer(&reply, call->answer);
}

static json_t *base64_json(struct qr_span bytes)
{
	size_t size_bytes = BASE64_ENCODE_RAW_LENGTH(bytes.size_bytes);
	char *text = ctl_heap_take(size_bytes, 1);
	json_t *value;

	base64_encode_raw(text, bytes.size_bytes, bytes.data);
	value = json_stringn(text, size_bytes);
	free(text);
	return value;
}

#define REPLY(X)                                                                                   \
	X(TEXT, id, "Of the instance that answered", reply.instance)                               \
	X(WHOLE, status, "Its HTTP status, which may be an error", reply.status)                   \
	X(TEXT, content_type, "", reply.type)                                                      \
	X(TEXT, body, "If XML can carry it as text", is_text ? reply.body : NULL, .none = true)    \
	X(TEXT, body_base64, "Otherwise", is_text ? json_null() : base64_json(body), .none = true)
const struct ctl_resource ctl_simple_reply = CTL_RESOURCE("SimpleReply", REPLY);

void ctl_simple_call_wrapped(const struct ctl_http_call *call)
{
	struct ctl_proxy_reply reply = {0};
	struct qr_span body;
	bool is_text;

	if (!fetch(call, &reply))
		return;
	body = (struct qr_span){(const uint8_t *)reply.body, reply.body_bytes};
	is_text = ctl_soap_is_text(body);
	call->answer->json = CTL_OBJECT(REPLY);
	ctl_proxy_reply_fini(&reply);
}

/* ---- monitor ---- */

void ctl_simple_monitor(const struct ctl_http_call *call)
{
	struct members members;

	if (read_members(call, &ctl_simple_question, &members))
		ctl_monitor_answer(call, members.service_name);
}
