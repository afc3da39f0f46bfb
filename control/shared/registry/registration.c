/*
 * From the JSON of a registration to a draft. The daemon that takes a request and the state machine
 * use the same rules; only the former also reads numbers and durations that were typed as texts.
 */
#include "control/shared/registry/draft.h"

#include "consensus/base/address.h"
#include "consensus/base/assert.h"
#include "control/shared/base/compare.h"
#include "control/shared/base/fields.h"
#include "control/shared/base/units.h"
#include "dataplane/config/quantity.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define HOST_LABEL_MAX 63
#define REMOVE_AFTER_MAX_MS ((uint64_t)365 * 86400000)

#define REFUSE(refusal, ...) ctl_registry_refuse(refusal, "bad-argument", __VA_ARGS__)

struct reading {
	bool is_typed; /* it comes from a client, not from a record */
	struct ctl_instance_draft *draft;
	struct ctl_registry_refusal *refusal;
};

struct number {
	const char *name;
	const char *alias; /* of a duration: its name without "_ms" */
	uint64_t min;
	uint64_t max;
	uint64_t usual;
};

/* ---- texts ---- */

static bool check_text(const char *text, const char *what, size_t max,
		       struct ctl_registry_refusal *refusal)
{
	if (text == NULL)
		return REFUSE(refusal, "%s is not a text: put it in quotes", what);
	if (strlen(text) > max) {
		return REFUSE(refusal, "%s has %zu bytes: shorten it to %zu", what, strlen(text),
			      max);
	}
	return ctl_registry_is_clean(text) ||
	       REFUSE(refusal, "%s has a control character or is not UTF-8 ('%s'): correct it",
		      what, ctl_registry_quote(text).text);
}

static bool check_word(const char *text, const char *what, size_t max,
		       struct ctl_registry_refusal *refusal)
{
	return check_text(text, what, max, refusal) &&
	       (text[0] != '\0' || REFUSE(refusal, "%s is empty: give it a value", what));
}

static bool check_name(const char *name, const char *what, size_t max,
		       struct ctl_registry_refusal *refusal)
{
	if (name == NULL) {
		return ctl_registry_refuse(refusal, "bad-name",
					   "%s is missing or not a text: give one", what);
	}
	if (!check_word(name, what, max, refusal)) {
		refusal->problem = "bad-name";
		return false;
	}
	if (name[0] == ' ' || name[strlen(name) - 1] == ' ') {
		return ctl_registry_refuse(refusal, "bad-name",
					   "%s '%s' begins or ends with a blank: remove it", what,
					   ctl_registry_quote(name).text);
	}
	if (strchr(name, '/') == NULL && strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
		return true;
	return ctl_registry_refuse(refusal, "bad-name",
				   "%s '%s' cannot be part of a URL's path: choose one that has no "
				   "'/' and is neither '.' nor '..'",
				   what, ctl_registry_quote(name).text);
}

bool ctl_service_check_name(const char *name, struct ctl_registry_refusal *ret_refusal)
{
	return check_name(name, "the service's name", CTL_SERVICE_NAME_MAX, ret_refusal);
}

bool ctl_instance_check_id(const char *id, struct ctl_registry_refusal *ret_refusal)
{
	return check_name(id, "the instance's id", CTL_INSTANCE_ID_MAX, ret_refusal);
}

/* `*text` stays as it is if the member is absent. */
static bool read_text(const struct reading *reading, const json_t *value, const char *what,
		      size_t max, const char **text)
{
	if (value != NULL)
		*text = json_string_value(value);
	return check_text(*text, what, max, reading->refusal);
}

/* ---- numbers ---- */

static bool parse_number(const char *text, bool may_be_digits, bool may_be_duration,
			 uint64_t *ret_value)
{
	uint64_t ns;

	if (may_be_digits && ctl_units_parse_u64(text, INT64_MAX, ret_value) == QR_OK)
		return true;
	if (!may_be_duration || !dp_config_duration(text, &ns))
		return false;
	*ret_value = ns / (int64_t)QR_MS + (ns % (int64_t)QR_MS != 0);
	return true;
}

static bool refuse_number(const struct reading *reading, const struct number *number, bool by_alias)
{
	if (number->alias == NULL) {
		return REFUSE(reading->refusal,
			      "'%s' must be a whole number from %" PRIu64 " to %" PRIu64
			      ": correct it",
			      number->name, number->min, number->max);
	}
	return REFUSE(reading->refusal,
		      "'%s' must be a time from %" PRIu64 " to %" PRIu64
		      " ms: write \"%s\": 10000 or \"%s\": \"10s\"",
		      by_alias ? number->alias : number->name, number->min, number->max,
		      number->name, number->alias);
}

static bool read_number(const struct reading *reading, const json_t *object, struct number number,
			uint64_t *ret_value)
{
	const json_t *value = ctl_registry_member(object, number.name);
	const json_t *aliased =
		number.alias != NULL ? ctl_registry_member(object, number.alias) : NULL;
	const char *text = json_string_value(aliased != NULL ? aliased : value);
	bool is_read = true;

	if (value != NULL && aliased != NULL) {
		return REFUSE(reading->refusal, "'%s' and '%s' mean the same: leave one out",
			      number.name, number.alias);
	}
	*ret_value = number.usual;
	if (text != NULL && reading->is_typed) {
		is_read = parse_number(text, aliased == NULL, number.alias != NULL, ret_value);
	} else if (value != NULL || aliased != NULL) {
		is_read = json_is_integer(value);
		*ret_value = (uint64_t)json_integer_value(value);
	}
	return (is_read && *ret_value >= number.min && *ret_value <= number.max) ||
	       refuse_number(reading, &number, aliased != NULL);
}

static bool read_small(const struct reading *reading, const json_t *object, struct number number,
		       uint32_t *ret_value)
{
	uint64_t value = 0;
	bool is_read = read_number(reading, object, number, &value);

	*ret_value = (uint32_t)value;
	return is_read;
}

/* ---- where it is ---- */

/* A resolver reads "127.1" and "0x7f000001" as IP addresses, so the last label is no number. */
static bool is_host_name(const char *name)
{
	const char *last;

	do {
		size_t length = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_");

		if (length == 0 || length > HOST_LABEL_MAX || name[0] == '-' ||
		    (name[length] != '.' && name[length] != '\0'))
			return false;
		last = name;
		name += length + (name[length] == '.');
	} while (*name != '\0');
	if (strncmp(last, "0x", 2) == 0)
		return strspn(last + 2, "0123456789abcdef") != strcspn(last + 2, ".");
	return strspn(last, "0123456789") != strcspn(last, ".");
}

static bool read_address(const struct reading *reading, const json_t *value)
{
	const char *text = json_string_value(value);
	char *address = reading->draft->address;
	size_t length;
	struct qr_ip ip;

	if (value == NULL) {
		return REFUSE(reading->refusal, "'address' is missing: give the IP address or the "
						"host name where the instance listens");
	}
	if (!check_word(text, "'address'", CTL_INSTANCE_ADDRESS_MAX, reading->refusal))
		return false;
	length = strlen(text);
	for (size_t i = 0; i <= length; i++)
		address[i] = (char)(text[i] >= 'A' && text[i] <= 'Z' ? text[i] + 32 : text[i]);
	if (text[0] == '[' && text[length - 1] == ']')
		address[length - 1] = '\0';
	if (!qr_ip_read(address + (text[0] == '[' && text[length - 1] == ']'), &ip)) {
		return is_host_name(address) ||
		       REFUSE(reading->refusal,
			      "'%s' is neither an IP address nor a host name: give 'address' "
			      "without a scheme or a port, and a name of another script in its "
			      "xn-- form",
			      ctl_registry_quote(text).text);
	}
	(void)qr_ip_print(ip, address);
	return !qr_ip_is_none(ip) ||
	       REFUSE(reading->refusal,
		      "no client can connect to %s: give an address of the instance's machine",
		      address);
}

static bool read_place(const struct reading *reading, const json_t *given)
{
	static const struct ctl_field scheme = CTL_FIELD(WORD, "scheme", struct ctl_instance,
							 scheme, .words = ctl_instance_schemes);
	struct ctl_instance *instance = &reading->draft->instance;
	const json_t *value = ctl_registry_member(given, "scheme");
	uint32_t port;

	if (!read_address(reading, ctl_registry_member(given, "address")))
		return false;
	if (ctl_registry_member(given, "port") == NULL)
		return REFUSE(reading->refusal, "'port' is missing: give the instance's port");
	if (!read_small(reading, given, (struct number){"port", NULL, 1, UINT16_MAX, 0}, &port))
		return false;
	instance->port = (uint16_t)port;
	return value == NULL || ctl_field_read(&scheme, value, &instance->scheme) ||
	       REFUSE(reading->refusal, "'scheme' must be \"http\" or \"https\": correct it");
}

/* `*name` is what the path says, or NULL. */
static bool read_name(const struct reading *reading, const json_t *given, const char *member,
		      const char **name)
{
	const json_t *value = ctl_registry_member(given, member);
	const char *text = json_string_value(value);

	if (value == NULL)
		return true;
	if (text == NULL)
		return REFUSE(reading->refusal, "'%s' is not a text: put it in quotes", member);
	if (*name != NULL && strcmp(*name, text) != 0) {
		return REFUSE(reading->refusal,
			      "'%s' is '%s', but the request is for '%s': leave it out", member,
			      ctl_registry_quote(text).text, ctl_registry_quote(*name).text);
	}
	*name = text;
	return true;
}

static bool read_id(const struct reading *reading, const json_t *given)
{
	struct ctl_instance_draft *draft = reading->draft;

	if (!read_name(reading, given, "id", &draft->instance.id))
		return false;
	if (draft->instance.id != NULL)
		return ctl_instance_check_id(draft->instance.id, reading->refusal);
	(void)snprintf(draft->id, sizeof(draft->id),
		       strchr(draft->address, ':') != NULL ? "[%.45s]:%u" : "%s:%u", draft->address,
		       draft->instance.port);
	draft->instance.id = draft->id;
	return true;
}

/* ---- tags and metadata ---- */

static bool read_tags(const struct reading *reading, const json_t *list)
{
	struct ctl_instance_draft *draft = reading->draft;

	if (list != NULL && !json_is_array(list))
		return REFUSE(reading->refusal, "'tags' is not a list: write [\"a\", \"b\"]");
	if (json_array_size(list) > CTL_INSTANCE_TAGS_MAX) {
		return REFUSE(reading->refusal, "there are %zu tags: give at most %d",
			      json_array_size(list), CTL_INSTANCE_TAGS_MAX);
	}
	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *tag = json_string_value(json_array_get(list, i));

		if (!check_word(tag, "a tag", CTL_INSTANCE_LABEL_MAX, reading->refusal))
			return false;
		if (!ctl_instance_has_tag(&draft->instance, tag))
			draft->tags[draft->instance.tag_count++] = tag;
	}
	qsort(draft->tags, draft->instance.tag_count, sizeof(draft->tags[0]), ctl_compare_strings);
	return true;
}

static bool read_metadata(const struct reading *reading, const json_t *object)
{
	struct ctl_instance_pair *pairs = reading->draft->metadata;
	uint32_t count = 0;
	const char *key;
	json_t *value;

	if (object != NULL && !json_is_object(object)) {
		return REFUSE(reading->refusal,
			      "'metadata' is not an object: write {\"key\": \"value\"}");
	}
	if (json_object_size(object) > CTL_INSTANCE_PAIRS_MAX) {
		return REFUSE(reading->refusal, "'metadata' has %zu keys: give at most %d",
			      json_object_size(object), CTL_INSTANCE_PAIRS_MAX);
	}
	json_object_foreach((json_t *)object, key, value)
	{
		pairs[count++] = (struct ctl_instance_pair){key, json_string_value(value)};
	}
	qsort(pairs, count, sizeof(pairs[0]), ctl_compare_strings);
	for (uint32_t i = 0; i < count; i++) {
		char what[CTL_INSTANCE_LABEL_MAX + 32];

		if (!check_word(pairs[i].key, "a key of 'metadata'", CTL_INSTANCE_LABEL_MAX,
				reading->refusal))
			return false;
		(void)snprintf(what, sizeof(what), "the value of '%s'", pairs[i].key);
		if (!check_text(pairs[i].value, what, CTL_INSTANCE_VALUE_MAX, reading->refusal))
			return false;
	}
	reading->draft->instance.pair_count = count;
	return true;
}

/* ---- the check ---- */

static bool read_path(const struct reading *reading, const json_t *given, const char **ret_path)
{
	const char *path = "/";
	size_t length = 0;

	if (!read_text(reading, ctl_registry_member(given, "path"), "'path'",
		       CTL_INSTANCE_VALUE_MAX, &path))
		return false;
	while (path[length] > ' ' && path[length] <= '~' && path[length] != '#')
		length++;
	*ret_path = path;
	return (path[0] == '/' && path[length] == '\0') ||
	       REFUSE(reading->refusal,
		      "'%s' is not a path on the instance: begin it with '/', and percent-encode "
		      "blanks, '#' and all that is not ASCII",
		      ctl_registry_quote(path).text);
}

static bool read_probing(const struct reading *reading, const json_t *given,
			 struct ctl_instance_check *check)
{
	const struct number interval = {"interval_ms", "interval", CTL_CHECK_MIN_MS,
					CTL_CHECK_MAX_MS, 10000};
	const struct number failures = {"failures", NULL, 1, CTL_CHECK_STREAK_MAX, 3};
	const struct number passes = {"passes", NULL, 1, CTL_CHECK_STREAK_MAX, 1};
	struct number timeout = {"timeout_ms", "timeout", 1, CTL_CHECK_TIMEOUT_MAX_MS, 2000};

	if (!read_small(reading, given, interval, &check->interval_ms))
		return false;
	if (timeout.usual > check->interval_ms)
		timeout.usual = check->interval_ms;
	if (!read_small(reading, given, timeout, &check->timeout_ms))
		return false;
	if (check->timeout_ms > check->interval_ms) {
		return REFUSE(reading->refusal,
			      "the check's timeout of %u ms is longer than its interval of %u ms: "
			      "shorten it, or check less often",
			      check->timeout_ms, check->interval_ms);
	}
	return read_small(reading, given, failures, &check->failures) &&
	       read_small(reading, given, passes, &check->passes);
}

static bool read_check(const struct reading *reading, const json_t *given)
{
	static const struct ctl_field kind =
		CTL_FIELD(WORD, "kind", struct ctl_instance_check, kind, .words = ctl_check_kinds);
	static const char *const of_none[] = {"kind", NULL};
	static const char *const of_ttl[] = {"kind", "ttl_ms", "ttl", NULL};
	static const char *const of_http[] = {"path",	  "kind",	"interval_ms",
					      "interval", "timeout_ms", "timeout",
					      "failures", "passes",	NULL};
	static const char *const *const members[] = {of_none, of_ttl, of_http, of_http + 1};
	static const char *const names[] = {"a check of the kind \"none\"", "a TTL check",
					    "an HTTP check", "a TCP check"};
	const struct number ttl = {"ttl_ms", "ttl", CTL_CHECK_MIN_MS, CTL_CHECK_MAX_MS, 0};
	struct ctl_instance_check *check = &reading->draft->instance.check;

	if (given == NULL)
		return true;
	if (!ctl_field_read(&kind, json_object_get(given, "kind"), &check->kind)) {
		return REFUSE(reading->refusal,
			      "'check' needs a 'kind' of \"ttl\", \"http\" or \"tcp\": write, for "
			      "example, {\"kind\": \"ttl\", \"ttl\": \"10s\"}");
	}
	if (!ctl_registry_has_only(given, members[check->kind], names[check->kind],
				   reading->refusal))
		return false;
	if (check->kind == CTL_CHECK_TTL)
		return read_small(reading, given, ttl, &check->ttl_ms);
	if (check->kind == CTL_CHECK_HTTP && !read_path(reading, given, &check->path))
		return false;
	return check->kind == CTL_CHECK_NONE || read_probing(reading, given, check);
}

/* ---- the whole ---- */

static bool read_members(const struct reading *reading, const json_t *given)
{
	const struct number weight = {"weight", NULL, 1, CTL_INSTANCE_WEIGHT_MAX, 1};
	const struct number remove_after = {"remove_after_ms", "remove_after", 0,
					    REMOVE_AFTER_MAX_MS, 3600000};
	const json_t *source = reading->is_typed ? NULL : ctl_registry_member(given, "source");
	struct ctl_instance *instance = &reading->draft->instance;

	return read_name(reading, given, "service", &instance->service) &&
	       ctl_service_check_name(instance->service, reading->refusal) &&
	       read_place(reading, given) && read_id(reading, given) &&
	       read_small(reading, given, weight, &instance->weight) &&
	       read_text(reading, ctl_registry_member(given, "zone"), "'zone'",
			 CTL_INSTANCE_LABEL_MAX, &instance->zone) &&
	       read_text(reading, source, "'source'", CTL_INSTANCE_LABEL_MAX, &instance->source) &&
	       read_tags(reading, ctl_registry_member(given, "tags")) &&
	       read_metadata(reading, ctl_registry_member(given, "metadata")) &&
	       read_check(reading, ctl_registry_member(given, "check")) &&
	       read_number(reading, given, remove_after, &instance->remove_after_ms);
}

static bool read_draft(const struct reading *reading, const json_t *given, const char *service,
		       const char *id)
{
	/* From "source" on they are the registry's: a client may send back what it looked up. */
	static const char *const members[] = {
		"service",  "id",      "address",  "port",	 "scheme",	    "weight",
		"zone",	    "tags",    "metadata", "check",	 "remove_after_ms", "remove_after",
		"source",   "owner",   "index",	   "registered", "health",	    "cause",
		"since_ms", "history", NULL};
	struct ctl_instance_draft *draft = reading->draft;
	struct ctl_registry_writer writer = {draft->json, sizeof(draft->json), 0};

	draft->instance = (struct ctl_instance){
		.service = service,
		.id = id,
		.address = draft->address,
		.zone = "",
		.source = "",
		.tags = draft->tags,
		.metadata = draft->metadata,
		.check.path = "",
		.json = draft->json,
	};
	if (!json_is_object(given)) {
		return REFUSE(reading->refusal, "a registration is a JSON object: write "
						"{\"address\": \"10.0.0.7\", \"port\": 8080}");
	}
	if (!ctl_registry_has_only(given, members, "a registration", reading->refusal) ||
	    !read_members(reading, given))
		return false;
	ctl_instance_write_registration(&writer, &draft->instance);
	draft->instance.registration_bytes = writer.used;
	ctl_registry_write_raw(&writer, "}");
	return writer.used <= writer.room ||
	       REFUSE(reading->refusal,
		      "the registration has %zu bytes as JSON, and the limit is %d: give fewer or "
		      "shorter tags and metadata",
		      writer.used, CTL_INSTANCE_BYTES_MAX);
}

bool ctl_registration_read(const json_t *normal, struct ctl_instance_draft *ret_draft,
			   struct ctl_registry_refusal *ret_refusal)
{
	return read_draft(&(struct reading){false, ret_draft, ret_refusal}, normal, NULL, NULL);
}

json_t *ctl_registration_check(const json_t *given, const char *service, const char *id,
			       struct ctl_registry_refusal *ret_refusal)
{
	struct ctl_instance_draft draft;
	json_t *normal;

	if (!read_draft(&(struct reading){true, &draft, ret_refusal}, given, service, id))
		return NULL;
	normal = json_loadb(draft.json, draft.instance.registration_bytes + 1, 0, NULL);
	QR_ASSERT(normal != NULL);
	return normal;
}

bool ctl_registration_is_same(const json_t *normal, const struct ctl_instance *instance)
{
	struct ctl_registry_refusal refusal;
	struct ctl_instance_draft draft;

	return instance != NULL && ctl_registration_read(normal, &draft, &refusal) &&
	       ctl_instance_is_same_registration(&draft.instance, instance);
}
