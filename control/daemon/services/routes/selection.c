/*
 * The instances that a lookup matches, and their text. A selection owns a reference to each.
 */
#include "control/daemon/services/routes/internal.h"

#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

#define FIRST_ROOM 16

struct search {
	const struct ctl_lookup_query *lookup;
	size_t max;
	struct ctl_services_selection found;
};

static bool matches(const struct ctl_lookup_query *lookup, const struct ctl_instance *instance)
{
	if (lookup->zone != NULL && strcmp(lookup->zone, instance->zone) != 0)
		return false;
	for (size_t i = 0; i < lookup->tag_count; i++) {
		if (!ctl_instance_has_tag(instance, lookup->tags[i]))
			return false;
	}
	return true;
}

static bool visit(const struct ctl_instance *instance, void *context)
{
	struct search *search = context;
	struct ctl_services_selection *found = &search->found;

	if (!matches(search->lookup, instance))
		return true;
	found->is_cut = found->count == search->max;
	if (found->is_cut)
		return false;
	if (found->count == found->room) {
		found->room = found->room == 0 ? FIRST_ROOM : 2 * found->room;
		found->instances = ctl_heap_resize(found->instances, found->room, sizeof(void *));
	}
	found->instances[found->count++] = ctl_instance_keep(instance);
	return true;
}

struct ctl_services_selection ctl_services_select(const struct ctl_registry *registry,
						  const struct ctl_lookup_query *lookup, size_t max)
{
	static const enum ctl_instance_health healths[] = {
		[CTL_LOOKUP_ANY] = CTL_INSTANCE_ANY,
		[CTL_LOOKUP_PASSING] = CTL_INSTANCE_PASSING,
		[CTL_LOOKUP_CRITICAL] = CTL_INSTANCE_CRITICAL,
	};
	const struct ctl_registry_service *service =
		lookup->service != NULL ? ctl_registry_find(registry, lookup->service)
					: ctl_registry_at(registry, 0);
	struct search search = {.lookup = lookup, .max = max};

	for (uint32_t next = 1; service != NULL; next++) {
		if (!ctl_registry_walk(service, healths[lookup->health], lookup->after, visit,
				       &search) ||
		    lookup->service != NULL)
			break;
		service = ctl_registry_at(registry, next);
	}
	return search.found;
}

void ctl_services_selection_fini(struct ctl_services_selection *selection)
{
	for (size_t i = 0; i < selection->count; i++)
		ctl_instance_drop(selection->instances[i]);
	free(selection->instances);
	*selection = (struct ctl_services_selection){0};
}

void ctl_services_print_instance(FILE *out, const struct ctl_instance *instance)
{
	(void)fwrite_unlocked(instance->json, 1, instance->brief_bytes, out);
	(void)fputc_unlocked('}', out);
}

void ctl_services_print_text(FILE *out, const char *text)
{
	json_t *value = ctl_json_string(text);

	(void)json_dumpf(value, out, JSON_ENCODE_ANY);
	json_decref(value);
}
