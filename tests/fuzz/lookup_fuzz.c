/*
 * Any bytes as the query of a lookup, against a small registry; and as a key and a value of
 * metadata. A query is refused with a problem, or its pages hold exactly what a plain filter finds.
 * Every instance gives Prometheus labels with legal names.
 */
#include "consensus/base/assert.h"
#include "control/daemon/services/routes/internal.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/percent.h"
#include "control/shared/registry/order.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

#define INSTANCES 24
#define LABEL_SIGNS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* Takes the registration over. False: it is none. */
static bool add(struct ctl_registry *registry, json_t *given)
{
	struct ctl_registry_refusal refusal;
	struct ctl_outcome outcome;
	json_t *normal = given != NULL ? ctl_registration_check(given, NULL, NULL, &refusal) : NULL;
	uint64_t offset = ctl_registry_next(registry);
	json_t *record;
	char *text;

	json_decref(given);
	if (normal == NULL)
		return false;
	record = json_pack("{s:i, s:s, s:o, s:s, s:i, s:{s:[o]}}", "v", CTL_REGISTRY_VERSION,
			   "type", CTL_RECORD_REGISTER, "id", json_sprintf("%u", (unsigned)offset),
			   "by", "anonymous", "at_ms", 1, "args", "instances", normal);
	text = json_dumps(record, JSON_COMPACT);
	ctl_registry_apply(registry, offset, text, strlen(text), &outcome);
	QR_ASSERT(outcome.accepted);
	free(text);
	json_decref(record);
	return true;
}

/* Those with a TCP check are critical. */
static struct ctl_registry *sample(void)
{
	static const char *const words[] = {"a", "b", "я"};
	struct ctl_registry *registry = ctl_registry_create();

	for (int i = 0; i < INSTANCES; i++) {
		json_t *check = i % 5 < 2 ? json_pack("{s:s}", "kind", "tcp") : NULL;
		bool added = add(registry,
				 json_pack("{s:s, s:o, s:s, s:i, s:s, s:[s, s], s:o*}", "service",
					   words[i % 4 == 0], "id",
					   json_sprintf("%s%d", words[i % 3], i), "address",
					   "127.0.0.1", "port", 1, "zone", words[i / 2 % 3], "tags",
					   words[i / 3 % 2], i % 2 ? "я" : "c", "check", check));

		QR_ASSERT(added);
	}
	return registry;
}

static bool is_wanted(const struct ctl_lookup_query *lookup, const struct ctl_instance *instance)
{
	bool passes = instance->health == CTL_INSTANCE_PASSING;
	size_t tags = 0;

	for (size_t i = 0; i < lookup->tag_count; i++) {
		for (uint32_t j = 0; j < instance->tag_count; j++)
			tags += strcmp(lookup->tags[i], instance->tags[j]) == 0;
	}
	return tags == lookup->tag_count &&
	       (lookup->zone == NULL || strcmp(lookup->zone, instance->zone) == 0) &&
	       (lookup->after == NULL || strcmp(instance->id, lookup->after) > 0) &&
	       lookup->health != (passes ? CTL_LOOKUP_CRITICAL : CTL_LOOKUP_PASSING);
}

static void turn_pages(const struct ctl_registry *registry, const struct ctl_lookup_query *lookup)
{
	const struct ctl_registry_service *service = ctl_registry_find(registry, lookup->service);
	struct ctl_services_selection page = ctl_services_select(registry, lookup, lookup->limit);
	struct ctl_lookup_query next = *lookup;
	size_t at = 0;

	for (uint32_t i = 0; service != NULL && i < service->counts[CTL_INSTANCE_ANY]; i++) {
		const struct ctl_instance *instance = ctl_order_at(service->instances, i);

		if (!is_wanted(lookup, instance))
			continue;
		if (at == page.count) {
			QR_ASSERT(page.is_cut && page.count == lookup->limit);
			next.after = page.instances[at - 1]->id;
			ctl_services_selection_fini(&page);
			page = ctl_services_select(registry, &next, lookup->limit);
			at = 0;
		}
		QR_ASSERT(at < page.count && page.instances[at] == instance);
		at++;
	}
	QR_ASSERT(at == page.count && !page.is_cut);
	ctl_services_selection_fini(&page);
}

/* The server passes on only names and values that are clean. Spoils the text. */
static void as_query(const struct ctl_registry *registry, char *text)
{
	struct ctl_services_query query = {.lookup.service = "a"};
	struct ctl_http_answer answer = {0};
	bool good = true;

	while (good && text != NULL) {
		char *value = strsep(&text, "&");
		char *name = strsep(&value, "=");

		if (value != NULL && ctl_percent_decode_field(name, CTL_PERCENT_CLEAN) &&
		    ctl_percent_decode_field(value, CTL_PERCENT_CLEAN))
			good = ctl_services_query_take(&query, name, value, &answer);
	}
	good = good && ctl_services_query_end(&query, &answer);
	QR_ASSERT(answer.status == (good ? 0 : 400));
	if (good) {
		QR_ASSERT(query.lookup.limit >= 1 && query.lookup.limit <= CTL_LOOKUP_LIMIT_MAX);
		QR_ASSERT(query.lookup.wait_ns <= CTL_LOOKUP_WAIT_MAX_S * QR_SECOND);
		turn_pages(registry, &query.lookup);
	} else {
		QR_ASSERT(ctl_json_word(answer.json, "detail")[0] != '\0');
	}
	ctl_http_answer_fini(&answer);
}

static void as_metadata(const char *text)
{
	struct ctl_registry *registry = ctl_registry_create();

	if (add(registry, json_pack("{s:s, s:s, s:s, s:i, s:{s:s}}", "service", "a", "id", "a",
				    "address", "::1", "port", 1, "metadata", text, text))) {
		json_t *group = ctl_services_target_json(ctl_registry_instance(registry, "a", "a"));
		size_t found = 0;
		const char *name;
		json_t *value;

		json_object_foreach(json_object_get(group, "labels"), name, value)
		{
			QR_ASSERT(name[strspn(name, LABEL_SIGNS)] == '\0');
			found += strstr(name, "_metadata_") != NULL &&
				 strcmp(json_string_value(value), text) == 0;
		}
		QR_ASSERT(found == 1);
		json_decref(group);
	}
	ctl_registry_destroy(registry);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static struct ctl_registry *registry;
	char *text = ctl_heap_take(size_bytes + 1, 1);

	if (registry == NULL)
		registry = sample();
	if (size_bytes > 0)
		memcpy(text, data, size_bytes);
	as_metadata(text);
	as_query(registry, text);
	free(text);
	return 0;
}
