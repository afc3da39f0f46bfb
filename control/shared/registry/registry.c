/*
 * The services, their instances, and the ring of the newest changes. Every visible change goes
 * through this file and gets the next index here, so that the ring has no gaps.
 */
#include "control/shared/registry/internal.h"

#include "consensus/base/assert.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>
#include <string.h>

/* The marked instances of a service are the critical ones. */
_Static_assert((int)CTL_INSTANCE_PASSING == CTL_ORDER_UNMARKED &&
		       (int)CTL_INSTANCE_CRITICAL == CTL_ORDER_MARKED &&
		       (int)CTL_INSTANCE_ANY == CTL_ORDER_ALL,
	       "a health names a part");

const char *const ctl_registry_change_kinds[] = {"registered", "updated", "health", "deregistered",
						 "expired",    "deleted", NULL};

static struct ctl_order_key name_key(const char *name)
{
	return (struct ctl_order_key){name, true};
}

static struct ctl_order_key id_key(const char *id)
{
	return (struct ctl_order_key){id, false};
}

/* ---- changes ---- */

static size_t change_bytes(const struct registry_change *change)
{
	return change->shown.instance != NULL ? change->shown.instance->json_bytes : 0;
}

void ctl_registry_change_drop(const struct registry_change *change)
{
	ctl_instance_drop(change->shown.instance);
	if (change->deleted != NULL)
		ctl_registry_release(&change->deleted->references, change->deleted);
}

static void forget_oldest(struct ctl_registry *registry)
{
	const struct registry_change *oldest =
		&registry->changes[ctl_registry_oldest(registry) % CTL_REGISTRY_CHANGES_MAX];

	registry->change_bytes -= change_bytes(oldest);
	registry->change_count--;
	ctl_registry_change_drop(oldest);
}

void ctl_registry_change_add(struct ctl_registry *registry, struct registry_change change)
{
	if (registry->changes == NULL)
		registry->changes = ctl_heap_take(CTL_REGISTRY_CHANGES_MAX, sizeof(change));
	while (registry->change_count == CTL_REGISTRY_CHANGES_MAX ||
	       registry->change_bytes + change_bytes(&change) > CTL_REGISTRY_CHANGES_BYTES)
		forget_oldest(registry);
	change.shown.index = ++registry->head.index;
	change.shown.service = change.deleted != NULL ? change.deleted->shown.name
						      : change.shown.instance->service;
	registry->changes[change.shown.index % CTL_REGISTRY_CHANGES_MAX] = change;
	registry->change_bytes += change_bytes(&change);
	registry->change_count++;
}

uint64_t ctl_registry_index(const struct ctl_registry *registry)
{
	return registry->head.index;
}

uint64_t ctl_registry_oldest(const struct ctl_registry *registry)
{
	return registry->head.index + 1 - registry->change_count;
}

const struct ctl_registry_change *ctl_registry_change(const struct ctl_registry *registry,
						      uint64_t index)
{
	if (index < ctl_registry_oldest(registry) || index > registry->head.index)
		return NULL;
	return &registry->changes[index % CTL_REGISTRY_CHANGES_MAX].shown;
}

/* ---- services ---- */

struct registry_service *ctl_registry_service_make(const struct ctl_registry_service *draft)
{
	size_t name_bytes = strlen(draft->name) + 1;
	size_t owner_bytes = strlen(draft->owner) + 1;
	struct registry_service *service =
		ctl_heap_take(1, sizeof(*service) + name_bytes + owner_bytes);

	service->shown = (struct ctl_registry_service){
		.name = memcpy(service->texts, draft->name, name_bytes),
		.owner = memcpy(service->texts + name_bytes, draft->owner, owner_bytes),
		.created = draft->created,
		.created_ms = draft->created_ms,
		.index = draft->index,
	};
	atomic_init(&service->references, 1);
	return service;
}

void ctl_registry_service_add(struct ctl_registry *registry, struct registry_service *service)
{
	const void *replaced =
		ctl_order_put(&registry->services, name_key(service->shown.name), service, false);

	QR_ASSERT(replaced == NULL);
	registry->totals.services++;
}

static void count_out(struct ctl_registry *registry, struct ctl_registry_service *service,
		      const struct ctl_instance *instance)
{
	service->counts[instance->health]--;
	service->counts[CTL_INSTANCE_ANY]--;
	registry->totals.counts[instance->health]--;
	registry->totals.counts[CTL_INSTANCE_ANY]--;
	registry->totals.size_bytes -= instance->registration_bytes;
}

static void drop_instance(void *instance)
{
	ctl_instance_drop(instance);
}

void ctl_registry_service_delete(struct ctl_registry *registry, const char *name, uint64_t at_ms)
{
	struct registry_service *service = ctl_order_remove(&registry->services, name_key(name));
	const struct ctl_instance *instance;
	struct ctl_order_cursor cursor;

	QR_ASSERT(service != NULL);
	ctl_order_begin(&cursor, service->shown.instances, CTL_ORDER_ALL, id_key(NULL));
	while ((instance = ctl_order_next(&cursor)) != NULL)
		count_out(registry, &service->shown, instance);
	ctl_order_clear(&service->shown.instances, drop_instance);
	registry->totals.services--;
	ctl_registry_change_add(
		registry,
		(struct registry_change){{.kind = CTL_REGISTRY_DELETED, .at_ms = at_ms}, service});
}

/* ---- instances ---- */

static struct ctl_registry_service *service_of(struct ctl_registry *registry,
					       const struct ctl_instance *instance)
{
	struct ctl_registry_service *service =
		ctl_order_find(registry->services, name_key(instance->service));

	QR_ASSERT(service != NULL);
	return service;
}

void ctl_registry_place(struct ctl_registry *registry, struct ctl_instance *instance)
{
	struct ctl_registry_service *service = service_of(registry, instance);
	const struct ctl_instance *earlier =
		ctl_order_put(&service->instances, id_key(instance->id), instance,
			      instance->health == CTL_INSTANCE_CRITICAL);

	if (earlier != NULL)
		count_out(registry, service, earlier);
	ctl_instance_drop(earlier);
	service->counts[instance->health]++;
	service->counts[CTL_INSTANCE_ANY]++;
	registry->totals.counts[instance->health]++;
	registry->totals.counts[CTL_INSTANCE_ANY]++;
	registry->totals.size_bytes += instance->registration_bytes;
}

/* The ring takes the reference over. */
static void note(struct ctl_registry *registry, const struct ctl_instance *instance,
		 enum ctl_registry_change_kind kind, uint64_t at_ms)
{
	struct ctl_registry_change change = {.kind = kind, .at_ms = at_ms, .instance = instance};

	service_of(registry, instance)->index = registry->head.index + 1;
	ctl_registry_change_add(registry, (struct registry_change){change, NULL});
}

void ctl_registry_put(struct ctl_registry *registry, struct ctl_instance *instance,
		      enum ctl_registry_change_kind kind, uint64_t at_ms)
{
	const struct ctl_registry_service first = {.name = instance->service,
						   .owner = instance->owner,
						   .created = instance->index,
						   .created_ms = at_ms};

	QR_ASSERT(instance->index == registry->head.index + 1);
	if (ctl_registry_find(registry, instance->service) == NULL)
		ctl_registry_service_add(registry, ctl_registry_service_make(&first));
	ctl_registry_place(registry, instance);
	note(registry, ctl_instance_keep(instance), kind, at_ms);
}

void ctl_registry_remove(struct ctl_registry *registry, const struct ctl_instance *instance,
			 enum ctl_registry_change_kind kind, uint64_t at_ms)
{
	struct ctl_registry_service *service = service_of(registry, instance);
	const void *removed = ctl_order_remove(&service->instances, id_key(instance->id));

	QR_ASSERT(removed == instance);
	count_out(registry, service, instance);
	note(registry, instance, kind, at_ms);
}

/* ---- the whole ---- */

struct ctl_registry *ctl_registry_create(void)
{
	return ctl_heap_take(1, sizeof(struct ctl_registry));
}

static void drop_service(void *item)
{
	struct registry_service *service = item;

	ctl_order_clear(&service->shown.instances, drop_instance);
	ctl_registry_release(&service->references, service);
}

void ctl_registry_destroy(struct ctl_registry *registry)
{
	if (registry == NULL)
		return;
	ctl_order_clear(&registry->services, drop_service);
	while (registry->change_count > 0)
		forget_oldest(registry);
	free(registry->changes);
	ctl_registry_outcomes_fini(registry);
	json_decref(registry->values);
	free(registry);
}

/* ---- looking ---- */

struct ctl_registry_totals ctl_registry_totals(const struct ctl_registry *registry)
{
	return registry->totals;
}

const struct ctl_registry_daemons *ctl_registry_daemons(const struct ctl_registry *registry)
{
	return &registry->head.daemons;
}

const struct ctl_registry_service *ctl_registry_find_folded(const struct ctl_registry *registry,
							    const char *name)
{
	return ctl_order_find(registry->services, name_key(name));
}

const struct ctl_registry_service *ctl_registry_find(const struct ctl_registry *registry,
						     const char *name)
{
	const struct ctl_registry_service *service = ctl_registry_find_folded(registry, name);

	return service != NULL && strcmp(service->name, name) == 0 ? service : NULL;
}

const struct ctl_registry_service *ctl_registry_at(const struct ctl_registry *registry,
						   uint32_t position)
{
	return ctl_order_at(registry->services, position);
}

uint32_t ctl_registry_after(const struct ctl_registry *registry, const char *name)
{
	return name != NULL ? ctl_order_after(registry->services, name_key(name)) : 0;
}

const struct ctl_instance *ctl_registry_instance(const struct ctl_registry *registry,
						 const char *service, const char *id)
{
	const struct ctl_registry_service *found = ctl_registry_find(registry, service);

	return found != NULL ? ctl_order_find(found->instances, id_key(id)) : NULL;
}

bool ctl_registry_walk(const struct ctl_registry_service *service, enum ctl_instance_health health,
		       const char *after, ctl_registry_visit *visit, void *context)
{
	const struct ctl_instance *instance;
	struct ctl_order_cursor cursor;

	ctl_order_begin(&cursor, service->instances, (enum ctl_order_part)health, id_key(after));
	while ((instance = ctl_order_next(&cursor)) != NULL) {
		if (!visit(instance, context))
			return false;
	}
	return true;
}

bool ctl_registry_walk_all(const struct ctl_registry *registry, ctl_registry_visit *visit,
			   void *context)
{
	const struct ctl_registry_service *service;
	struct ctl_order_cursor cursor;

	ctl_order_begin(&cursor, registry->services, CTL_ORDER_ALL, name_key(NULL));
	while ((service = ctl_order_next(&cursor)) != NULL) {
		if (!ctl_registry_walk(service, CTL_INSTANCE_ANY, NULL, visit, context))
			return false;
	}
	return true;
}
