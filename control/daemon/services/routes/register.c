/*
 * Register and deregister: the records that clients cause in the log of services. Owns nothing.
 *
 * A daemon that dies in the midst of a request may have appended its record; the client repeats it
 * with the same Idempotency-Key, at any daemon, and gets the first outcome. A batch that does not
 * fit one record becomes several, with ids that follow from the key. It is rehearsed as a whole
 * first, so only a failure or a race leaves a part, which a repetition completes.
 */
#include "control/daemon/services/routes/internal.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/services/health/health.h"
#include "control/daemon/services/reach/reach.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/percent.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define ENVELOPE_BYTES 1024 /* of a record, beside its instances */

/** What the records of a request gave, together. */
struct effect {
	uint64_t created;
	uint64_t changed;
	uint64_t removed;
	uint64_t index;
};

/* ---- records ---- */

const char *ctl_services_subject(const struct ctl_http_call *call)
{
	const struct ctl_http_caller *caller = &call->request->caller;

	return caller->via != CTL_VIA_NONE ? caller->subject : "anonymous";
}

static void add_effect(struct effect *effect, const json_t *values, uint64_t index)
{
	effect->created += ctl_json_number(values, "created");
	effect->changed += ctl_json_number(values, "changed");
	effect->removed += ctl_json_number(values, "removed");
	effect->index = index > effect->index ? index : effect->index;
}

static void refuse_undecided(const struct ctl_http_call *call, enum qr_error error,
			     const struct ctl_api_key *key)
{
	char *next;

	if (error == QR_NOT_FOUND) {
		ctl_http_problem(call->answer, 409, "no-control-log",
				 "add 'nodes = 1,2,3' to [control] in the configuration of all "
				 "nodes, and restart them one by one",
				 "the cluster has no control log, so it cannot keep services");
		return;
	}
	if (error == QR_TOO_LARGE) {
		ctl_http_problem(
			call->answer, 413, "body-too-large",
			"register less metadata, or raise 'record_max' in [storage] to 64K "
			"and restart the nodes",
			"the request does not fit a record of the log of services");
		return;
	}
	next = ctl_heap_print("try again, at any daemon, with 'Idempotency-Key: %s': it is carried "
			      "out once; GET /readyz?verbose=1 says what is wrong",
			      key->text);
	ctl_http_problem(call->answer, 503, "undecided", next,
			 "the log of services has not answered in time (%s): the request may still "
			 "be carried out",
			 qr_error_text(error));
	call->answer->retry_after_s = 1;
	free(next);
}

static bool catch_up(const struct ctl_http_call *call, const struct ctl_api_key *key)
{
	enum qr_error error = ctl_catalog_catch_up(call->daemon->catalog, CTL_API_PATIENCE);

	if (error != QR_OK)
		refuse_undecided(call, error, key);
	return error == QR_OK;
}

/* What the record would give by this daemon's copy. */
static bool rehearse(const struct ctl_http_call *call, const char *type, const json_t *args,
		     struct effect *effect)
{
	const struct ctl_registry *registry = ctl_catalog_lock(call->daemon->catalog);
	struct ctl_registry_refusal refusal;
	json_t *values =
		ctl_registry_rehearse(registry, type, ctl_services_subject(call), args, &refusal);

	add_effect(effect, values, ctl_registry_index(registry));
	ctl_catalog_unlock(call->daemon->catalog);
	if (values == NULL) {
		ctl_services_refuse(call->answer, refusal.problem, refusal.detail);
		return false;
	}
	json_decref(values);
	return true;
}

static bool submit(const struct ctl_http_call *call, const struct ctl_api_key *key,
		   const char *type, const json_t *args, struct effect *effect)
{
	const struct ctl_ledger_record record = {
		.type = type, .id = key->id, .by = ctl_services_subject(call), .args = args};
	struct ctl_ledger_result result = {0};
	enum qr_error error =
		ctl_catalog_submit(call->daemon->catalog, &record, CTL_API_PATIENCE, &result);
	bool accepted = error == QR_OK && result.accepted;

	if (accepted) {
		add_effect(effect, result.values, ctl_json_number(result.values, "index"));
	} else if (error == QR_OK) {
		ctl_services_refuse(call->answer, result.problem, result.detail);
	} else {
		refuse_undecided(call, error, key);
	}
	ctl_ledger_result_fini(&result);
	return accepted;
}

/* ---- registering ---- */

/* The normal form of a registration that the caller may make; a new reference, or NULL. */
static json_t *admit(const struct ctl_http_call *call, const json_t *given, const char *service,
		     const char *id)
{
	struct ctl_registry_refusal refusal;
	json_t *normal = ctl_registration_check(given, service, id, &refusal);
	const char *address = ctl_json_word(normal, "address");
	uint16_t port = (uint16_t)ctl_json_number(normal, "port");
	const char *why;

	if (normal == NULL) {
		ctl_services_refuse(call->answer, refusal.problem, refusal.detail);
		return NULL;
	}
	if (ctl_gate_require(call, CTL_RULE_SERVICE_REGISTER, ctl_json_word(normal, "service"))) {
		why = ctl_reach_refusal_of_text(call->daemon, address, port);
		if (why == NULL)
			return normal;
		ctl_http_problem(call->answer, 400, "address-not-allowed", CTL_REACH_NEXT,
				 "%s with port %u is %s", address, port, why);
	}
	json_decref(normal);
	return NULL;
}

/* The arguments of as many records as the instances need; a new list. */
static json_t *split(const struct ctl_daemon *daemon, const json_t *instances)
{
	size_t max_bytes = daemon->config->record_max_bytes < CTL_REGISTRY_RECORD_MAX
				   ? daemon->config->record_max_bytes
				   : CTL_REGISTRY_RECORD_MAX;
	json_t *records = json_array();
	json_t *part = NULL;
	size_t size_bytes = 0;

	for (size_t i = 0; i < json_array_size(instances); i++) {
		json_t *instance = json_array_get(instances, i);
		size_t more_bytes = json_dumpb(instance, NULL, 0, JSON_COMPACT) + 1;

		if (part == NULL || size_bytes + more_bytes > max_bytes) {
			part = json_array();
			size_bytes = ENVELOPE_BYTES;
			ctl_json_append(records, json_pack("{s:o}", "instances", part));
		}
		(void)json_array_append(part, instance);
		size_bytes += more_bytes;
	}
	return records;
}

static bool rehearse_all(const struct ctl_http_call *call, const struct ctl_api_key *key,
			 const json_t *instances, struct effect *effect)
{
	json_t *args = json_pack("{s:O}", "instances", instances);
	bool good = catch_up(call, key) && rehearse(call, CTL_RECORD_REGISTER, args, effect);

	json_decref(args);
	return good;
}

static bool submit_all(const struct ctl_http_call *call, struct ctl_api_key key,
		       const json_t *records, struct effect *effect)
{
	bool good = true;

	for (size_t i = 0; good && i < json_array_size(records); i++) {
		good = submit(call, &key, CTL_RECORD_REGISTER, json_array_get(records, i), effect);
		ctl_api_advance_key(&key);
	}
	return good;
}

/* Whether this daemon's copy has all of them as they are. */
static bool seem_registered(struct ctl_catalog *catalog, const json_t *instances)
{
	const struct ctl_registry *registry = ctl_catalog_lock(catalog);
	bool same = true;

	for (size_t i = 0; same && i < json_array_size(instances); i++) {
		const json_t *normal = json_array_get(instances, i);
		const struct ctl_instance *instance = ctl_registry_instance(
			registry, ctl_json_word(normal, "service"), ctl_json_word(normal, "id"));

		same = instance != NULL && ctl_registration_is_same(normal, instance);
	}
	ctl_catalog_unlock(catalog);
	return same;
}

/*
 * A service that restarts registers itself again, which shows that it lives. If the renewal fails,
 * the registration still holds, and the service's own next renewal reports the cause.
 */
static void renew(const struct ctl_http_call *call, const json_t *instances)
{
	struct ctl_renewal *renewals = ctl_heap_take(json_array_size(instances), sizeof(*renewals));
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(instances); i++) {
		const json_t *normal = json_array_get(instances, i);

		if (strcmp(ctl_json_word(json_object_get(normal, "check"), "kind"), "ttl") != 0)
			continue;
		renewals[count++] =
			(struct ctl_renewal){.service = ctl_json_word(normal, "service"),
					     .id = ctl_json_word(normal, "id")};
	}
	if (count > 0) {
		ctl_health_renew(call->daemon->health, ctl_services_subject(call), renewals, count,
				 CTL_API_PATIENCE);
	}
	free(renewals);
}

/*
 * A client may register the same thing again and again; that must not grow the log. With a key it
 * may be a repetition, whose first outcome only the log has.
 */
static bool register_all(const struct ctl_http_call *call, const json_t *instances,
			 struct effect *ret_effect)
{
	bool is_dry = ctl_http_flag(call->request, "dry_run");
	bool is_idle = ctl_http_header(call->request, "Idempotency-Key") == NULL &&
		       seem_registered(call->daemon->catalog, instances);
	json_t *records = split(call->daemon, instances);
	struct effect effect = {0};
	struct ctl_api_key key;
	bool good = ctl_api_take_key(call, &key);

	if (good && (is_dry || is_idle || json_array_size(records) > 1))
		good = rehearse_all(call, &key, instances, &effect);
	if (good && !is_dry && (!is_idle || effect.created + effect.changed > 0)) {
		effect = (struct effect){0};
		good = submit_all(call, key, records, &effect);
	}
	if (good && !is_dry && effect.created + effect.changed < json_array_size(instances))
		renew(call, instances);
	json_decref(records);
	*ret_effect = effect;
	return good;
}

#define INDEX "The registry has the change from this index on; in a dry run, its present one"

#define REGISTERED(X)                                                                              \
	X(TEXT, service, "", ctl_json_word(normal, "service"))                                     \
	X(TEXT, id, "", ctl_json_word(normal, "id"))                                               \
	X(WORD, result, "",                                                                        \
	  effect.created > 0   ? "created"                                                         \
	  : effect.changed > 0 ? "changed"                                                         \
			       : "unchanged",                                                      \
	  .words = CTL_WORDS("created", "changed", "unchanged"))                                   \
	X(WHOLE, index, INDEX, effect.index)
const struct ctl_resource ctl_services_registered = CTL_RESOURCE("Registered", REGISTERED);

json_t *ctl_services_register(const struct ctl_http_call *call, const char *service, const char *id,
			      const json_t *registration)
{
	json_t *normal = admit(call, registration, service, id);
	json_t *instances = json_pack("[o*]", normal);
	json_t *registered = NULL;
	struct effect effect;

	if (normal != NULL && register_all(call, instances, &effect))
		registered = CTL_OBJECT(REGISTERED);
	json_decref(instances);
	return registered;
}

void ctl_services_put_instance(const struct ctl_http_call *call)
{
	const struct ctl_http_request *request = call->request;
	json_t *registered =
		ctl_services_register(call, request->parts[0], request->parts[1], request->body);
	char *url = NULL;

	if (registered == NULL)
		return;
	call->answer->json = registered;
	if (strcmp(ctl_json_word(registered, "result"), "created") != 0 ||
	    ctl_http_flag(request, "dry_run"))
		return;
	ctl_percent_add(&url, "/v1/services/", request->parts[0], DP_PERCENT_UNRESERVED ":");
	ctl_percent_add(&url, "/instances/", ctl_json_word(registered, "id"),
			DP_PERCENT_UNRESERVED ":");
	call->answer->status = 201;
	ctl_http_answer_header(call->answer, "Location", url);
	free(url);
}

/* ---- many ---- */

const json_t *ctl_services_batch(const struct ctl_http_call *call)
{
	const json_t *list = json_object_get(call->request->body, "instances");
	size_t count = json_array_size(list);
	bool good = count > 0 && count <= CTL_SERVICES_BATCH_MAX;

	if (!ctl_api_body(call, call->request->route->action->body, NULL))
		return NULL;
	for (size_t i = 0; good && i < count; i++)
		good = json_is_object(json_array_get(list, i));
	if (good)
		return list;
	ctl_http_problem(call->answer, 400, "bad-argument",
			 "correct it, and send more in several requests",
			 "'instances' has to be a list of 1 to %d objects", CTL_SERVICES_BATCH_MAX);
	return NULL;
}

void ctl_services_blame(struct ctl_http_answer *answer, size_t position)
{
	ctl_json_set(answer->json, "detail",
		     json_sprintf("instances[%zu]: %s", position,
				  ctl_json_word(answer->json, "detail")));
}

/* False: an earlier item has the same names. */
static bool is_first(const struct ctl_http_call *call, const json_t *normal, json_t *seen)
{
	char *names = ctl_heap_print("%s/%s", ctl_json_word(normal, "service"),
				     ctl_json_word(normal, "id"));
	bool first = json_object_get(seen, names) == NULL;

	ctl_json_set(seen, names, json_true());
	if (!first) {
		ctl_http_problem(call->answer, 400, "bad-argument", "give each instance its own id",
				 "the request names '%s' twice", names);
	}
	free(names);
	return first;
}

#define LOADED(X)                                                                                  \
	X(WHOLE, registered, "All instances of the request", json_array_size(instances))           \
	X(WHOLE, created, "Those that are new", effect.created)                                    \
	X(WHOLE, changed, "Those that were registered differently", effect.changed)                \
	X(WHOLE, index, INDEX, effect.index)
const struct ctl_resource ctl_services_loaded = CTL_RESOURCE("RegisteredMany", LOADED);

void ctl_services_post_registrations(const struct ctl_http_call *call)
{
	const json_t *list = ctl_services_batch(call);
	json_t *instances = json_array();
	json_t *seen = json_object();
	bool good = list != NULL;
	struct effect effect;

	for (size_t i = 0; good && i < json_array_size(list); i++) {
		json_t *normal = admit(call, json_array_get(list, i), NULL, NULL);

		good = normal != NULL && is_first(call, normal, seen);
		if (normal != NULL)
			ctl_json_append(instances, normal);
		if (!good)
			ctl_services_blame(call->answer, i);
	}
	if (good && register_all(call, instances, &effect))
		call->answer->json = CTL_OBJECT(LOADED);
	json_decref(seen);
	json_decref(instances);
}

/* ---- removing ---- */

/* Takes `args` over. Submitting would create the log, so without one the rehearsal refuses. */
static bool remove_from(const struct ctl_http_call *call, const char *service, const char *type,
			json_t *args, struct effect *effect)
{
	struct ctl_catalog *catalog = call->daemon->catalog;
	bool is_dry = ctl_http_flag(call->request, "dry_run");
	struct ctl_api_key key;
	bool good = ctl_api_take_key(call, &key);

	if (ctl_gate_allows(call, CTL_RULE_SERVICE_ADMIN, service))
		ctl_json_set(args, "admin", json_true());
	if (good && (is_dry || !ctl_catalog_exists(catalog)))
		good = catch_up(call, &key);
	if (good) {
		good = is_dry || !ctl_catalog_exists(catalog)
			       ? rehearse(call, type, args, effect)
			       : submit(call, &key, type, args, effect);
	}
	json_decref(args);
	return good;
}

#define DEREGISTERED(X)                                                                            \
	X(TEXT, service, "", service)                                                              \
	X(TEXT, id, "", id)                                                                        \
	X(WHOLE, index, INDEX, effect.index)
const struct ctl_resource ctl_services_deregistered = CTL_RESOURCE("Deregistered", DEREGISTERED);

void ctl_services_delete_instance(const struct ctl_http_call *call)
{
	const char *service = call->request->parts[0];
	const char *id = call->request->parts[1];
	struct effect effect = {0};

	if (ctl_services_check_names(service, id, call->answer) &&
	    remove_from(call, service, CTL_RECORD_DEREGISTER,
			json_pack("{s:[{s:s, s:s}]}", "instances", "service", service, "id", id),
			&effect))
		call->answer->json = CTL_OBJECT(DEREGISTERED);
}

#define DELETED(X)                                                                                 \
	X(TEXT, service, "", service)                                                              \
	X(WHOLE, removed, "Instances that it had", effect.removed)                                 \
	X(WHOLE, index, INDEX, effect.index)
const struct ctl_resource ctl_services_deleted = CTL_RESOURCE("DeletedService", DELETED);

void ctl_services_delete_service(const struct ctl_http_call *call)
{
	const char *service = call->request->parts[0];
	struct effect effect = {0};

	if (ctl_services_check_names(service, NULL, call->answer) &&
	    remove_from(call, service, CTL_RECORD_DELETE, json_pack("{s:s}", "service", service),
			&effect))
		call->answer->json = CTL_OBJECT(DELETED);
}
