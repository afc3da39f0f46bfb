/*
 * The list of services, and one of them. Owns nothing.
 *
 * The gate must not be asked under the catalog's lock, so a page is read in portions. Its index is
 * that of the first portion: a client that follows from there misses no change.
 */
#include "control/daemon/services/routes/internal.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/services/catalog/catalog.h"

#define PORTION 128

#define SERVICE(X)                                                                                 \
	X(TEXT, service, "", service->name)                                                        \
	X(TEXT, owner, "The subject that registered it first", service->owner)                     \
	X(WHOLE, instances, "", service->counts[CTL_INSTANCE_ANY])                                 \
	X(WHOLE, passing, "", service->counts[CTL_INSTANCE_PASSING])                               \
	X(WHOLE, critical, "", service->counts[CTL_INSTANCE_CRITICAL])                             \
	X(WHOLE, created_ms, "Since 1970", service->created_ms)                                    \
	X(WHOLE, index, "Of its newest change", service->index)
const struct ctl_resource ctl_services_service = CTL_RESOURCE("Service", SERVICE);

static json_t *service_json(const struct ctl_registry_service *service)
{
	return CTL_OBJECT(SERVICE);
}

/* The next services behind a name, and the index that they are of. */
static json_t *read_portion(struct ctl_catalog *catalog, const char *after, uint64_t *ret_index)
{
	const struct ctl_registry *registry = ctl_catalog_lock(catalog);
	uint32_t first = ctl_registry_after(registry, after);
	const struct ctl_registry_service *service;
	json_t *portion = json_array();

	for (uint32_t i = 0;
	     i < PORTION && (service = ctl_registry_at(registry, first + i)) != NULL; i++)
		ctl_json_append(portion, service_json(service));
	*ret_index = ctl_registry_index(registry);
	ctl_catalog_unlock(catalog);
	return portion;
}

static const char *name_at(const json_t *services, size_t position)
{
	return ctl_json_word(json_array_get(services, position), "service");
}

/* Those that the caller may read: one more than the limit, if there are so many. */
static json_t *read_services(const struct ctl_http_call *call,
			     const struct ctl_lookup_query *lookup, uint64_t *ret_index)
{
	json_t *portion = read_portion(call->daemon->catalog, lookup->after, ret_index);
	json_t *page = json_array();

	while (portion != NULL) {
		size_t count = json_array_size(portion);
		json_t *next = NULL;
		uint64_t later;

		for (size_t i = 0; i < count && json_array_size(page) <= lookup->limit; i++) {
			if (ctl_gate_allows(call, CTL_RULE_SERVICE_READ, name_at(portion, i)))
				(void)json_array_append(page, json_array_get(portion, i));
		}
		if (count == PORTION && json_array_size(page) <= lookup->limit) {
			next = read_portion(call->daemon->catalog, name_at(portion, count - 1),
					    &later);
		}
		json_decref(portion);
		portion = next;
	}
	return page;
}

#define SERVICES(X)                                                                                \
	X(LIST, services, "Those that the caller may read, by name", page,                         \
	  .of = &ctl_services_service)                                                             \
	CTL_SERVICES_PAGE(X)
const struct ctl_resource ctl_services_services = CTL_RESOURCE("Services", SERVICES);

void ctl_services_get_services(const struct ctl_http_call *call)
{
	struct ctl_services_view view;
	struct ctl_lookup_query lookup;
	const char *next = NULL;
	uint64_t index;
	json_t *page;

	if (!ctl_services_query(call, &lookup) || !ctl_services_view(call, &lookup, &view))
		return;
	page = read_services(call, &lookup, &index);
	if (json_array_remove(page, lookup.limit) == 0)
		next = name_at(page, lookup.limit - 1);
	call->answer->json = CTL_OBJECT(SERVICES);
}

void ctl_services_get_service(const struct ctl_http_call *call)
{
	const struct ctl_registry_service *service;
	struct ctl_services_view view;
	struct ctl_lookup_query lookup;

	if (!ctl_services_query(call, &lookup) || !ctl_services_view(call, &lookup, &view))
		return;
	service = ctl_registry_find(ctl_catalog_lock(call->daemon->catalog), lookup.service);
	if (service != NULL) {
		call->answer->json = service_json(service);
	} else {
		ctl_services_no_service(call->answer, lookup.service);
	}
	ctl_catalog_unlock(call->daemon->catalog);
}
