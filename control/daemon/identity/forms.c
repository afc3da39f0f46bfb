/*
 * What the members of records and things may be, and the one check of them. Owns nothing. Anybody
 * who can append to the control log can have written a record, and a snapshot is believed no more.
 */
#include "control/daemon/identity/internal.h"
#include "control/shared/base/quotas.h"

#include "control/shared/base/distinguished.h"
#include "control/shared/base/names.h"

#include <string.h>

#define ALNUM "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define URL ALNUM "-._~:/?[]@!$&()*+,;=%"
#define URL_IS "an https URL without a fragment or a user (http only on loopback)"
#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define MEMBERS(...) ((const struct member[]){__VA_ARGS__, {0}})

static bool is_name(const json_t *value)
{
	return strchr(ALNUM, json_string_value(value)[0]) != NULL;
}

static bool is_line(const json_t *value)
{
	for (const char *at = json_string_value(value); *at != '\0'; at++) {
		if ((unsigned char)*at < ' ' || *at == 0x7f)
			return false;
	}
	return true;
}

static bool is_subject(const json_t *value)
{
	const char *text = json_string_value(value);

	return is_line(value) && text[0] != ':' && strchr(text, ':') != NULL;
}

static bool is_quota_name(const json_t *value)
{
	const char *text = json_string_value(value);

	return is_subject(value) || (is_line(value) && ctl_quotas_client_id(text) != NULL) ||
	       strcmp(text, CTL_QUOTA_DEFAULT) == 0 || strcmp(text, CTL_QUOTA_DEFAULT_ID) == 0;
}

static bool is_positive(const json_t *value)
{
	return json_integer_value(value) > 0;
}

static bool is_distinguished(const json_t *value)
{
	return ctl_distinguished_is_valid((struct qr_span){
		(const uint8_t *)json_string_value(value), json_string_length(value)});
}

static bool is_argon2id(const json_t *value)
{
	return strncmp(json_string_value(value), "$argon2id$", strlen("$argon2id$")) == 0;
}

static bool is_url(const json_t *value)
{
	static const char *const loopback[] = {"http://127.0.0.1", "http://[::1]",
					       "http://localhost"};
	const char *text = json_string_value(value);
	const char *host = strstr(text, "://");
	size_t host_bytes = host != NULL ? strcspn(host + 3, "/?") : 0;

	if (host_bytes == 0 || memchr(host + 3, '@', host_bytes) != NULL)
		return false;
	for (size_t i = 0; i < sizeof(loopback) / sizeof(loopback[0]); i++) {
		size_t length = strlen(loopback[i]);

		if (strncmp(text, loopback[i], length) == 0)
			return strchr(":/?", text[length]) != NULL;
	}
	return strncmp(text, "https://", strlen("https://")) == 0;
}

static bool is_pattern(const json_t *value)
{
	const char *star = strchr(json_string_value(value), '*');

	return is_line(value) && (star == NULL || star[1] == '\0');
}

/* No pattern covers the cluster's own logs, so their names would only mislead. */
static bool is_of_logs(const char *pattern)
{
	return pattern != NULL && strcspn(pattern, "*") <= KAFKA_TOPIC_MAX_BYTES &&
	       pattern[strspn(pattern, ALNUM "._-*")] == '\0' &&
	       (SEAL_LOG_NAME(pattern)[0] != '_' || strchr(pattern, '*') != NULL);
}

static bool is_grant(const json_t *grant)
{
	static const unsigned possible[] = {
		[CTL_IDENTITY_ON_LOGS] =
			CTL_IDENTITY_LOG_VERBS | CTL_RIGHT_CREATE | CTL_RIGHT_TRANSACT,
		[CTL_IDENTITY_ON_NODES] = SEAL_READ | SEAL_ADMIN,
		[CTL_IDENTITY_ON_SERVICES] =
			SEAL_READ | SEAL_ADMIN | CTL_IDENTITY_REGISTER | CTL_IDENTITY_CALL,
		[CTL_IDENTITY_ON_IDENTITY] = SEAL_READ | SEAL_ADMIN,
		[CTL_IDENTITY_ON_AUDIT] = SEAL_READ,
		[CTL_IDENTITY_ON_CONSUMER_GROUPS] =
			CTL_IDENTITY_CONSUME | CTL_RIGHT_DESCRIBE | CTL_RIGHT_DELETE,
	};
	unsigned on = ctl_identity_word(ctl_identity_resources, ctl_json_word(grant, "resource"));
	const char *pattern = json_string_value(json_object_get(grant, "pattern"));

	if ((ctl_grant_rights(grant) & ~possible[on]) != 0)
		return false;
	if (on == CTL_IDENTITY_ON_CONSUMER_GROUPS)
		return pattern != NULL;
	if (on == CTL_IDENTITY_ON_LOGS)
		return is_of_logs(pattern);
	return pattern == NULL || on == CTL_IDENTITY_ON_SERVICES;
}

/* A label alone stands for an ACL that needs no right here. No ACL stands for `trim`. */
static bool is_own_grant(const json_t *grant)
{
	const char *on = ctl_json_word(grant, "resource");

	return json_object_size(grant) == 1 ||
	       ((strcmp(on, "logs") == 0 || strcmp(on, "consumer-groups") == 0) &&
		ctl_grant_rights(grant) != 0 &&
		(ctl_grant_rights(grant) & CTL_IDENTITY_TRIM) == 0 && is_grant(grant));
}

/* No private half, and no numbers: nothing here depends on how a machine reads a fraction. */
static bool is_public_key(const json_t *key)
{
	const char *name;
	json_t *value;

	json_object_foreach((json_t *)key, name, value)
	{
		if (json_is_number(value) || json_is_object(value))
			return false;
		for (size_t i = 0; i < json_array_size(value); i++) {
			if (!json_is_string(json_array_get(value, i)))
				return false;
		}
	}
	return json_object_get(key, "d") == NULL && json_object_get(key, "k") == NULL;
}

/* clang-format off */
#define TEXT(least, most, text, ...) {JSON_STRING, text, least, .max = (most), ##__VA_ARGS__}
#define WORD(list, text) {JSON_STRING, text, 1, 16, .words = (list)}
#define LIST(item, least, most, text) {JSON_ARRAY, text, least, most, .of = &(item)}

const struct form ctl_form_name = TEXT(1, CTL_IDENTITY_NAME_MAX,
	"1 to 40 letters, digits, '.', '_', '-' and '@', beginning with a letter or digit",
	.alphabet = ALNUM "._-@", .holds = is_name);
const struct form ctl_form_names = LIST(ctl_form_name, 0, 32, "a list of up to 32 names, each once");
const struct form ctl_form_subject = TEXT(2, CTL_IDENTITY_SUBJECT_MAX,
	"a subject, such as user:NAME or client:NAME", .holds = is_subject);
const struct form ctl_form_distinguished = TEXT(1, CTL_DISTINGUISHED_MAX, CTL_DISTINGUISHED_FORM, .holds = is_distinguished);
const struct form ctl_form_text = TEXT(1, 320, "a line of 1 to 320 bytes", .holds = is_line);
const struct form ctl_form_long_text = TEXT(1, 16384, "a text of 1 to 16,384 bytes");
const struct form ctl_form_hash = TEXT(16, 128, "16 to 128 characters of base64url", .alphabet = ALNUM "-_");
const struct form ctl_form_password = TEXT(16, 127, "a hash of argon2id",
	.alphabet = ALNUM "$=,+/", .holds = is_argon2id);
const struct form ctl_form_whole = {JSON_INTEGER, "a whole number from 0", .max = INT64_MAX};
const struct form ctl_form_uid = {JSON_INTEGER, "a whole number from 0 to 4294967294", .max = UINT32_MAX - 1};
const struct form ctl_form_rate = {JSON_INTEGER, "a whole number of bytes a second, from 1", .max = INT64_MAX, .holds = is_positive};
const struct form ctl_form_quota_name = TEXT(2, CTL_QUOTA_NAME_MAX,
	"a subject such as user:NAME or client:NAME, default, client-id=ID or default-client-id", .holds = is_quota_name);
const struct form ctl_form_flag = {JSON_TRUE, .what = "true or false"};
static const struct form url = TEXT(1, 512, URL_IS ", of up to 512 bytes", .alphabet = URL, .holds = is_url);
const struct form ctl_form_urls = LIST(url, 0, 8, "a list of up to 8 URLs, each once");
const struct form ctl_form_long_line = TEXT(1, 1024, "a line of 1 to 1,024 bytes", .holds = is_line);
const struct form ctl_form_mode = WORD(WORDS("off", "both", "required"), "off, both or required");
const struct form ctl_form_public_key = {JSON_OBJECT, "the public half of a JWK", .holds = is_public_key};
const struct form ctl_form_public_keys = LIST(ctl_form_public_key, 0, 64, "a list of up to 64 JWKs, each once");

static const struct form resource = WORD(ctl_identity_resources, "logs, consumer-groups, nodes, services, identity or audit");
static const struct form verb = WORD(ctl_identity_verbs, "append, read, admin, register, call, consume, describe, create, delete, transact or trim");
static const struct form verbs = LIST(verb, 1, 8, "a list of one to eight verbs, each once");
static const struct form pattern = TEXT(1, 255,
	"the name of a log, consumer group or service, or its beginning and '*'", .holds = is_pattern);
static const struct form grant = {JSON_OBJECT,
	"objects with 'resource' and 'verbs' (logs and consumer-groups need a 'pattern' of their names, other than the cluster's own logs, and services may have one; only logs take 'append', 'create', 'transact' and 'trim', only services 'register' and 'call', consumer-groups take only 'consume', 'describe' and 'delete', and the audit takes only 'read')",
	.members = MEMBERS({"resource", &resource, NEEDED}, {"verbs", &verbs, NEEDED}, {"pattern", &pattern, 0}),
	.holds = is_grant};
const struct form ctl_form_grants = LIST(grant, 0, 32, "a list of up to 32 grants, each once");
static const struct form own_grant = {JSON_OBJECT, "objects with a 'label', alone or with the members of a role's grant on logs or consumer-groups, without 'trim'",
	.members = MEMBERS({"label", &ctl_form_long_line, NEEDED}, {"resource", &resource, 0}, {"verbs", &verbs, 0}, {"pattern", &pattern, 0}),
	.holds = is_own_grant};
const struct form ctl_form_own_grants = LIST(own_grant, 0, 512, "a list of up to 512 grants, each once");
const struct form ctl_form_labels = LIST(ctl_form_long_line, 0, 512, "a list of up to 512 labels, each once");

static const struct form mapping = {JSON_OBJECT, "objects with 'value' and 'role'",
	.members = MEMBERS({"value", &ctl_form_text, NEEDED}, {"role", &ctl_form_name, NEEDED})};
const struct form ctl_form_mappings = LIST(mapping, 0, 64, "a list of up to 64 mappings, each once");
/* clang-format on */

static bool is_text(const struct form *form, const json_t *value)
{
	const char *text = json_string_value(value);
	size_t length = json_string_length(value);

	return length >= form->min && length <= form->max && strlen(text) == length &&
	       (form->alphabet == NULL || strspn(text, form->alphabet) == length) &&
	       (form->words == NULL || form->words[ctl_identity_word(form->words, text)] != NULL);
}

static bool is_list(const struct form *form, const json_t *list)
{
	size_t count = json_array_size(list);

	if (count < form->min || count > form->max)
		return false;
	for (size_t i = 0; i < count; i++) {
		for (size_t j = 0; j < i; j++) {
			if (json_equal(json_array_get(list, i), json_array_get(list, j)))
				return false;
		}
	}
	return true;
}

/* Apart from what is inside it. */
static bool has_shape(const struct form *form, const json_t *value)
{
	if (form->type == JSON_TRUE)
		return json_is_boolean(value);
	if (json_typeof(value) != form->type)
		return false;
	if (form->type == JSON_INTEGER)
		return (uint64_t)json_integer_value(value) <= form->max;
	if (form->type == JSON_STRING)
		return is_text(form, value);
	return form->type == JSON_OBJECT || is_list(form, value);
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the forms above are, whatever the value */
static bool check(const struct form *form, const char *name, const json_t *value,
		  struct ctl_identity_outcome *outcome)
{
	bool fits = has_shape(form, value);

	for (size_t i = 0; fits && i < json_array_size(value); i++) {
		if (!check(form->of, name, json_array_get(value, i), outcome))
			return false;
	}
	if (fits && form->members != NULL && !ctl_form_check(form->members, 0, value, outcome))
		return false;
	return (fits && (form->holds == NULL || form->holds(value))) ||
	       ctl_identity_refuse(outcome, "bad-argument", "'%s' takes %s: correct it", name,
				   form->what);
}

/* The first by name that is not known; NULL: all are. */
static const char *find_strange(const struct member *members, unsigned without,
				const json_t *object)
{
	const char *strange = NULL;
	const char *name;
	json_t *value;

	json_object_foreach((json_t *)object, name, value)
	{
		const struct member *member = members;

		while (member->name != NULL && strcmp(member->name, name) != 0)
			member++;
		if ((member->name == NULL || (member->traits & without) != 0) &&
		    (strange == NULL || strcmp(name, strange) < 0))
			strange = name;
	}
	return strange;
}

/* NOLINTNEXTLINE(misc-no-recursion): see check */
bool ctl_form_check(const struct member *members, unsigned without, const json_t *object,
		    struct ctl_identity_outcome *outcome)
{
	const char *strange = find_strange(members, without, object);

	if (strange != NULL) {
		int shown = (int)strspn(strange, ALNUM "._-");

		return ctl_identity_refuse(outcome, "bad-argument",
					   "'%.*s' is not known here: leave it out",
					   shown < 64 ? shown : 64, strange);
	}
	for (const struct member *member = members; member->name != NULL; member++) {
		const json_t *value = json_object_get(object, member->name);

		if (value != NULL && !json_is_null(value)) {
			if (!check(member->form, member->name, value, outcome))
				return false;
		} else if ((member->traits & NEEDED) != 0 && (member->traits & without) == 0) {
			return ctl_identity_refuse(outcome, "bad-argument",
						   "'%s' is missing: give it", member->name);
		}
	}
	return true;
}
