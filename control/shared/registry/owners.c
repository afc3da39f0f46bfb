/*
 * The records of clients. The first subject that registers a name owns it until the service is
 * deleted. An admin may remove what another subject owns, but never registers under that name.
 *
 * A record has all of its effect or none: each checks all of its items before it changes anything.
 */
#include "control/shared/registry/internal.h"

#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>
#include <string.h>

#define QUOTE(words) ctl_registry_quote(words).text

/** The items of one record, while they are checked. */
struct batch {
	const struct ctl_registry *registry;
	const struct registry_request *request;
	const json_t *items;
	json_t *seen;		     /* "SERVICE/ID" of the items so far */
	struct ctl_order *new_names; /* of the services that it makes */
	uint32_t created;
	size_t size_bytes; /* of the registry after it */
	uint32_t count;
	struct ctl_instance *instances[CTL_REGISTRY_BATCH_MAX];
};

static bool begin(struct batch *batch, const struct ctl_registry *registry,
		  const struct registry_request *request)
{
	*batch = (struct batch){.registry = registry,
				.request = request,
				.items = json_object_get(request->args, "instances"),
				.size_bytes = registry->totals.size_bytes};
	if (json_array_size(batch->items) == 0 ||
	    json_array_size(batch->items) > CTL_REGISTRY_BATCH_MAX) {
		return ctl_registry_refuse(request->refusal, "bad-argument",
					   "'instances' must list 1 to %d instances: correct it",
					   CTL_REGISTRY_BATCH_MAX);
	}
	batch->seen = json_object();
	return true;
}

static bool is_first_mention(struct batch *batch, const char *service, const char *id)
{
	char *key = ctl_heap_print("%s/%s", service, id);
	bool is_first = json_object_get(batch->seen, key) == NULL;

	ctl_json_set(batch->seen, key, json_true());
	free(key);
	return is_first ||
	       ctl_registry_refuse(batch->request->refusal, "bad-argument",
				   "the instance '%s' of '%s' is listed twice: list it once",
				   QUOTE(id), service);
}

static bool may_change(const struct registry_request *request,
		       const struct ctl_registry_service *service, const char *advice)
{
	if (strcmp(service->owner, request->by) == 0 ||
	    json_is_true(json_object_get(request->args, "admin")))
		return true;
	return ctl_registry_refuse(
		request->refusal, "not-owner", "the service '%s' belongs to '%s', not to '%s': %s",
		service->name, QUOTE(service->owner), QUOTE(request->by), advice);
}

/* ---- registering ---- */

/* `name` lives as long as the batch. */
static bool may_use_name(struct batch *batch, const char *name)
{
	const struct ctl_order_key key = {name, true};
	const struct ctl_registry_service *service =
		ctl_registry_find_folded(batch->registry, name);
	const char *taken = service != NULL ? service->name : ctl_order_find(batch->new_names, key);

	if (taken != NULL && strcmp(taken, name) != 0) {
		return ctl_registry_refuse(batch->request->refusal, "name-taken",
					   "'%s' differs from the service '%s' only by case, and "
					   "DNS cannot tell them apart: use that spelling, or "
					   "another name",
					   name, taken);
	}
	if (taken == NULL)
		(void)ctl_order_put(&batch->new_names, key, (void *)name, false);
	return service == NULL ||
	       may_change(
		       batch->request, service,
		       "use the owner's token, choose another name, or have the service deleted");
}

static bool is_same_target(const struct ctl_instance *a, const struct ctl_instance *b)
{
	return strcmp(a->address, b->address) == 0 && a->port == b->port &&
	       a->scheme == b->scheme && a->check.kind == b->check.kind;
}

static bool is_same_probe(const struct ctl_instance_check *a, const struct ctl_instance_check *b)
{
	return strcmp(a->path, b->path) == 0 && a->interval_ms == b->interval_ms &&
	       a->timeout_ms == b->timeout_ms && a->failures == b->failures &&
	       a->passes == b->passes;
}

/*
 * A probed instance keeps its health while the daemons probe the same target, so that a new tag or
 * interval never takes it out of service. For a TTL instance a registration is a sign of life.
 */
static void inherit(struct ctl_instance *draft, const struct ctl_instance *earlier, uint64_t at_ms)
{
	bool is_probed = draft->check.kind == CTL_CHECK_HTTP || draft->check.kind == CTL_CHECK_TCP;
	struct ctl_instance_transition first = {is_probed ? CTL_INSTANCE_CRITICAL
							  : CTL_INSTANCE_PASSING,
						at_ms, is_probed ? "not checked yet" : ""};

	draft->registered = draft->index;
	if (earlier != NULL) {
		memcpy(draft->history, earlier->history, sizeof(draft->history));
		draft->history_count = earlier->history_count;
	}
	if (earlier != NULL && is_probed && is_same_target(draft, earlier)) {
		if (is_same_probe(&draft->check, &earlier->check))
			draft->registered = earlier->registered;
		return;
	}
	ctl_instance_set_health(draft, first);
	/* The time until its removal starts again. */
	if (is_probed)
		draft->history[0].at_ms = at_ms;
}

static bool prepare(struct batch *batch, const json_t *item)
{
	const struct ctl_instance *earlier;
	struct ctl_instance_draft draft;
	struct ctl_instance *next = &draft.instance;

	if (!ctl_registration_read(item, &draft, batch->request->refusal) ||
	    !is_first_mention(batch, next->service, next->id) ||
	    !may_use_name(batch, ctl_json_word(item, "service")))
		return false;
	earlier = ctl_registry_instance(batch->registry, next->service, next->id);
	if (earlier != NULL && ctl_instance_is_same_registration(next, earlier))
		return true;
	next->owner = batch->request->by;
	next->index = batch->registry->head.index + batch->count + 1;
	inherit(next, earlier, batch->request->at_ms);
	batch->instances[batch->count++] = ctl_instance_make(next);
	batch->created += earlier == NULL;
	batch->size_bytes += next->registration_bytes;
	batch->size_bytes -= earlier != NULL ? earlier->registration_bytes : 0;
	return true;
}

static bool fits(const struct batch *batch, size_t wanted, size_t max, const char *what)
{
	return wanted <= max ||
	       ctl_registry_refuse(batch->request->refusal, "registry-full",
				   "the registry holds at most %zu %s: deregister instances or "
				   "delete services that are no longer needed",
				   max, what);
}

static bool prepare_all(struct batch *batch)
{
	const struct ctl_registry_totals *totals = &batch->registry->totals;

	if (strlen(batch->request->by) > CTL_SERVICE_OWNER_MAX) {
		return ctl_registry_refuse(batch->request->refusal, "bad-argument",
					   "an owner's name has at most %d bytes: register as "
					   "another subject",
					   CTL_SERVICE_OWNER_MAX);
	}
	for (size_t i = 0; i < json_array_size(batch->items); i++) {
		if (!prepare(batch, json_array_get(batch->items, i)))
			return false;
	}
	return fits(batch, totals->services + ctl_order_count(batch->new_names, CTL_ORDER_ALL),
		    CTL_REGISTRY_SERVICES_MAX, "services") &&
	       fits(batch, totals->counts[CTL_INSTANCE_ANY] + batch->created,
		    CTL_REGISTRY_INSTANCES_MAX, "instances") &&
	       fits(batch, batch->size_bytes, CTL_REGISTRY_BYTES_MAX, "bytes of registrations");
}

bool ctl_registry_register(const struct ctl_registry *registry, struct ctl_registry *changed,
			   const struct registry_request *request)
{
	struct batch batch;
	bool is_accepted = begin(&batch, registry, request) && prepare_all(&batch);

	for (uint32_t i = 0; i < batch.count; i++) {
		struct ctl_instance *instance = batch.instances[i];
		bool is_new =
			ctl_registry_instance(registry, instance->service, instance->id) == NULL;

		if (is_accepted && changed != NULL) {
			ctl_registry_put(changed, instance,
					 is_new ? CTL_REGISTRY_REGISTERED : CTL_REGISTRY_UPDATED,
					 request->at_ms);
		} else {
			ctl_instance_drop(instance);
		}
	}
	if (is_accepted) {
		ctl_json_set(request->values, "created", ctl_json_whole(batch.created));
		ctl_json_set(request->values, "changed",
			     ctl_json_whole(batch.count - batch.created));
	}
	ctl_order_clear(&batch.new_names, NULL);
	json_decref(batch.seen);
	return is_accepted;
}

/* ---- removing ---- */

/* The service that `object` names, if the request may remove from it; else NULL. */
static const struct ctl_registry_service *find_own(const struct ctl_registry *registry,
						   const struct registry_request *request,
						   const json_t *object)
{
	const char *name = json_string_value(json_object_get(object, "service"));
	const struct ctl_registry_service *service;

	if (!ctl_service_check_name(name, request->refusal))
		return NULL;
	service = ctl_registry_find(registry, name);
	if (service == NULL) {
		(void)ctl_registry_refuse(request->refusal, "no-such-service",
					  "there is no service '%s': 'quorate service list' shows "
					  "those that exist",
					  name);
		return NULL;
	}
	return may_change(request, service,
			  "use the owner's token, or that of an admin of services")
		       ? service
		       : NULL;
}

static bool find_leaving(struct batch *batch, const json_t *item)
{
	static const char *const members[] = {"service", "id", NULL};
	struct ctl_registry_refusal *refusal = batch->request->refusal;
	const char *id = json_string_value(json_object_get(item, "id"));
	const struct ctl_registry_service *service;
	const struct ctl_instance *instance;

	if (!ctl_registry_has_only(item, members, "an item of 'instances'", refusal) ||
	    !ctl_instance_check_id(id, refusal))
		return false;
	service = find_own(batch->registry, batch->request, item);
	if (service == NULL || !is_first_mention(batch, service->name, id))
		return false;
	instance = ctl_registry_instance(batch->registry, service->name, id);
	batch->instances[batch->count++] = (struct ctl_instance *)instance;
	return instance != NULL ||
	       ctl_registry_refuse(refusal, "no-such-instance",
				   "the service '%s' has no instance '%s': 'quorate service "
				   "describe' shows those that it has",
				   service->name, QUOTE(id));
}

bool ctl_registry_deregister(const struct ctl_registry *registry, struct ctl_registry *changed,
			     const struct registry_request *request)
{
	struct batch batch;
	bool is_accepted = begin(&batch, registry, request);

	for (size_t i = 0; is_accepted && i < json_array_size(batch.items); i++)
		is_accepted = find_leaving(&batch, json_array_get(batch.items, i));
	json_decref(batch.seen);
	if (!is_accepted)
		return false;
	for (uint32_t i = 0; changed != NULL && i < batch.count; i++) {
		ctl_registry_remove(changed, batch.instances[i], CTL_REGISTRY_DEREGISTERED,
				    request->at_ms);
	}
	ctl_json_set(request->values, "removed", ctl_json_whole(batch.count));
	return true;
}

bool ctl_registry_delete(const struct ctl_registry *registry, struct ctl_registry *changed,
			 const struct registry_request *request)
{
	const struct ctl_registry_service *service = find_own(registry, request, request->args);

	if (service == NULL)
		return false;
	ctl_json_set(request->values, "removed", ctl_json_whole(service->counts[CTL_INSTANCE_ANY]));
	if (changed != NULL)
		ctl_registry_service_delete(changed, service->name, request->at_ms);
	return true;
}
