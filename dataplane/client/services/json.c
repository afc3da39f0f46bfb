/*
 * Registrations and pages of instances. Jansson parses; this file checks the types of what
 * it takes out. It ignores members that it does not know, since later daemons will send some.
 */
#include "dataplane/client/services/json.h"

#include <stdlib.h>

static uint64_t number_of(const json_t *object, const char *key, uint64_t max)
{
	json_int_t number = dp_json.integer_value(dp_json.object_get(object, key));

	if (number < 0)
		return 0;
	return (uint64_t)number < max ? (uint64_t)number : max;
}

/* ---- writing a registration ---- */

const char *dp_instance_check(const struct quorate_instance *instance)
{
	if (instance->check != NULL)
		return instance->check;
	if (instance->ttl_ms != 0)
		return "ttl";
	return instance->check_path != NULL ? "http" : NULL;
}

/* These leave defaults out. False: a text is not UTF-8, or there is no memory. */
static bool put_text(json_t *object, const char *key, const char *text)
{
	return text == NULL || dp_json.object_set_new(object, key, dp_json.string(text)) == 0;
}

static bool put_number(json_t *object, const char *key, uint64_t number)
{
	json_int_t value = number < INT64_MAX ? (json_int_t)number : INT64_MAX;

	return number == 0 || dp_json.object_set_new(object, key, dp_json.integer(value)) == 0;
}

static bool put_tags(json_t *object, const char *const *tags)
{
	json_t *array = dp_json.array();
	bool is_put = dp_json.object_set_new(object, "tags", array) == 0;

	for (; is_put && tags != NULL && *tags != NULL; tags++)
		is_put = dp_json.array_append_new(array, dp_json.string(*tags)) == 0;
	return is_put;
}

static bool put_metadata(json_t *object, const char *const *pairs)
{
	json_t *metadata = dp_json.object();
	bool is_put = dp_json.object_set_new(object, "metadata", metadata) == 0;

	for (; is_put && pairs != NULL && pairs[0] != NULL; pairs += 2)
		is_put = pairs[1] != NULL && put_text(metadata, pairs[0], pairs[1]);
	return is_put;
}

static bool put_check(json_t *object, const struct quorate_instance *instance)
{
	json_t *check;

	if (dp_instance_check(instance) == NULL)
		return true;
	check = dp_json.object();
	return dp_json.object_set_new(object, "check", check) == 0 &&
	       put_text(check, "kind", dp_instance_check(instance)) &&
	       put_number(check, "ttl_ms", instance->ttl_ms) &&
	       put_text(check, "path", instance->check_path) &&
	       put_number(check, "interval_ms", instance->interval_ms);
}

/* In JSON 0 means never, and in a structure it means the default. */
static bool put_removal(json_t *object, uint64_t after_ms)
{
	if (after_ms == QUORATE_NEVER)
		return dp_json.object_set_new(object, "remove_after_ms", dp_json.integer(0)) == 0;
	return put_number(object, "remove_after_ms", after_ms);
}

static int add_piece(const char *piece, size_t size_bytes, void *body)
{
	return dp_bytes_add(body, piece, size_bytes) ? 0 : -1;
}

enum qr_error dp_instance_write(const struct quorate_instance *instance, struct dp_bytes *ret_body,
				struct dp_reason *ret_reason)
{
	json_t *object = dp_json.object();
	enum qr_error error = QR_OK;

	if (!put_text(object, "address", instance->address) ||
	    !put_number(object, "port", instance->port) ||
	    !put_number(object, "weight", instance->weight) ||
	    !put_text(object, "scheme", instance->scheme) ||
	    !put_text(object, "zone", instance->zone) || !put_tags(object, instance->tags) ||
	    !put_metadata(object, instance->metadata) || !put_check(object, instance) ||
	    !put_removal(object, instance->remove_after_ms)) {
		error = dp_reason_give(
			ret_reason, QR_CONFIG,
			"the instance cannot be sent: its texts must be UTF-8, and each "
			"key of its metadata needs a value");
	} else if (dp_json.dump_callback(object, add_piece, ret_body, JSON_COMPACT) != 0) {
		error = dp_reason_give(ret_reason, QR_NO_MEMORY, "no memory for the registration");
	}
	dp_json_free(object);
	return error;
}

/* ---- reading a lookup ---- */

/* Tags and metadata share one block, which `tags` begins. */
static bool read_lists(const json_t *object, struct quorate_instance *instance)
{
	const json_t *tags = dp_json.object_get(object, "tags");
	json_t *metadata = dp_json.object_get(object, "metadata");
	size_t count = dp_json.array_size(tags) + 2 * dp_json.object_size(metadata) + 2;
	const char **at = calloc(count, sizeof(*at));

	if (at == NULL)
		return false;
	instance->tags = at;
	for (size_t i = 0; i < dp_json.array_size(tags); i++) {
		*at = dp_json.string_value(dp_json.array_get(tags, i));
		at += *at != NULL;
	}
	instance->metadata = ++at;
	for (void *pair = dp_json.object_iter(metadata); pair != NULL;
	     pair = dp_json.object_iter_next(metadata, pair)) {
		const char *value = dp_json.string_value(dp_json.object_iter_value(pair));

		if (value != NULL) {
			*at++ = dp_json.object_iter_key(pair);
			*at++ = value;
		}
	}
	return true;
}

static enum qr_error read_instance(const json_t *object, struct quorate_instance *ret_instance)
{
	const json_t *check = dp_json.object_get(object, "check");
	uint64_t remove_after_ms = number_of(object, "remove_after_ms", INT64_MAX);

	*ret_instance = (struct quorate_instance){
		.size = sizeof(*ret_instance),
		.service = dp_json_text(object, "service", ""),
		.id = dp_json_text(object, "id", NULL),
		.address = dp_json_text(object, "address", NULL),
		.port = (uint32_t)number_of(object, "port", UINT16_MAX),
		.weight = (uint32_t)number_of(object, "weight", UINT32_MAX),
		.scheme = dp_json_text(object, "scheme", "http"),
		.zone = dp_json_text(object, "zone", ""),
		.check = dp_json_text(check, "kind", NULL),
		.check_path = dp_json_text(check, "path", NULL),
		.interval_ms = (uint32_t)number_of(check, "interval_ms", UINT32_MAX),
		.ttl_ms = (uint32_t)number_of(check, "ttl_ms", UINT32_MAX),
		.remove_after_ms = remove_after_ms != 0 ? remove_after_ms : QUORATE_NEVER,
		.health = dp_json_text(object, "health", ""),
		.cause = dp_json_text(object, "cause", ""),
	};
	if (ret_instance->id == NULL || ret_instance->address == NULL)
		return QR_MALFORMED;
	return read_lists(object, ret_instance) ? QR_OK : QR_NO_MEMORY;
}

enum qr_error dp_instances_add_page(struct quorate_instances *instances,
				    const struct quorate_response *response, const char **ret_next)
{
	json_t *page = dp_response_json(response);
	const json_t *list = dp_json.object_get(page, "instances");
	size_t count = dp_json.array_size(list);
	struct quorate_instance *all;

	if (!json_is_array(list)) {
		dp_json_free(page);
		return QR_MALFORMED;
	}
	if (instances->pages == NULL)
		instances->pages = dp_json.array();
	if (dp_json.array_append_new(instances->pages, page) != 0)
		return QR_NO_MEMORY;
	all = reallocarray(instances->all, instances->count + count + 1, sizeof(*all));
	if (all == NULL)
		return QR_NO_MEMORY;
	instances->all = all;
	for (size_t i = 0; i < count; i++) {
		enum qr_error error =
			read_instance(dp_json.array_get(list, i), &all[instances->count]);

		if (error != QR_OK)
			return error;
		instances->count++;
	}
	*ret_next = dp_json_text(page, "next", NULL);
	return QR_OK;
}

size_t quorate_instances_count(const struct quorate_instances *instances)
{
	return instances->count;
}

const struct quorate_instance *quorate_instances_at(const struct quorate_instances *instances,
						    size_t index)
{
	return index < instances->count ? &instances->all[index] : NULL;
}

void quorate_instances_free(struct quorate_instances *instances)
{
	if (instances == NULL)
		return;
	for (size_t i = 0; i < instances->count; i++)
		free((void *)instances->all[i].tags);
	free(instances->all);
	dp_json_free(instances->pages);
	free(instances);
}
