/*
 * The writers, the daemons and the feed of the simulated registry. Writers are careless on purpose:
 * they name few services, and a daemon reports about any instance, assigned to it or not.
 *
 * Checked here: daemons that have applied the same records have the same digest, however they got
 * there; and a feed that moves from daemon to daemon has no gap and reproduces the state.
 */
#include "tests/sim/registry.h"

#include "consensus/base/prng.h"
#include "control/shared/base/json.h"
#include "tests/sim/memory.h"
#include "tests/unit/services/registry/rig.h"

#include <inttypes.h>
#include <string.h>

#define PICK(sim, words) (words)[below(sim, sizeof(words) / sizeof((words)[0]))]

struct daemon {
	struct ctl_registry *registry;
	uint64_t next;			    /* in the log, where not all records are ours */
	struct ctl_registry_frozen *frozen; /* it is writing a snapshot */
	char *snapshot;
};

struct sim_registry {
	struct qr_prng prng;
	uint32_t record_count;
	struct sim_registry_record *records; /* by number */
	struct daemon daemons[SIM_REGISTRY_DAEMONS];
	struct sim_registry_judge judge;
	uint64_t judged;   /* next offset */
	uint64_t *digests; /* by offset of our records: the judge's, after it; 0: not taken */
	json_t *mirror;	   /* what the feed has said: by service, by id, the instance's JSON */
	uint64_t fed;	   /* index of its last change */
};

static uint32_t below(struct sim_registry *sim, uint64_t bound)
{
	return (uint32_t)qr_prng_below(&sim->prng, bound);
}

struct sim_registry *sim_registry_create(uint64_t seed)
{
	struct sim_registry *sim = sim_take(sizeof(*sim));

	qr_prng_init(&sim->prng, seed);
	for (unsigned d = 0; d < SIM_REGISTRY_DAEMONS; d++)
		sim->daemons[d].registry = ctl_registry_create();
	sim->judge.registry = ctl_registry_create();
	sim->judge.owners = json_object();
	sim->judge.holds = json_object();
	sim->mirror = json_object();
	return sim;
}

void sim_registry_destroy(struct sim_registry *sim)
{
	if (sim == NULL)
		return;
	for (unsigned d = 0; d < SIM_REGISTRY_DAEMONS; d++) {
		ctl_registry_destroy(sim->daemons[d].registry);
		ctl_registry_thaw(sim->daemons[d].frozen);
		sim_free(sim->daemons[d].snapshot);
	}
	for (uint32_t r = 0; r < sim->record_count; r++) {
		json_decref(sim->records[r].args);
		sim_free(sim->records[r].text);
	}
	ctl_registry_destroy(sim->judge.registry);
	json_decref(sim->judge.owners);
	json_decref(sim->judge.holds);
	json_decref(sim->mirror);
	sim_free(sim->records);
	sim_free(sim->digests);
	sim_free(sim);
}

const struct sim_registry_counts *sim_registry_counts(const struct sim_registry *sim)
{
	return &sim->judge.counts;
}

/* ---- clients ---- */

static const char *const names[] = {"orders", "orders", "orders", "Orders", "注文"};
static const char *const ids[] = {"a", "b", "\"c\""};
static const char *const subjects[] = {"user:ada", "user:ada", "user:ada", "client:shop"};
static const char *const checks[] = {"null", "{'kind':'ttl','ttl_ms':500}",
				     "{'kind':'ttl','ttl_ms':500}", "{'kind':'tcp'}",
				     "{'kind':'http'}"};

static void write_request(struct sim_registry *sim, struct sim_registry_record *record)
{
	uint32_t kind = below(sim, 16);
	json_t *items;

	record->by = PICK(sim, subjects);
	record->type = kind == 0  ? CTL_RECORD_DELETE
		       : kind < 4 ? CTL_RECORD_DEREGISTER
				  : CTL_RECORD_REGISTER;
	record->args = json_object();
	if (kind < 4 && below(sim, 3) == 0)
		ctl_json_set(record->args, "admin", json_true());
	if (kind == 0) {
		ctl_json_set(record->args, "service", json_string(PICK(sim, names)));
		return;
	}
	items = json_array();
	do {
		json_t *item = kind < 4 ? json_object()
					: registry_rig_json("{'address':'h','port':1,'check':%s}",
							    PICK(sim, checks));

		ctl_json_set(item, "service", json_string(PICK(sim, names)));
		ctl_json_set(item, "id", json_string(PICK(sim, ids)));
		if (kind >= 4)
			ctl_json_set(item, "weight", json_integer(1 + below(sim, 2)));
		ctl_json_append(items, item);
	} while (below(sim, 4) == 0);
	ctl_json_set(record->args, "instances", items);
}

/* ---- what daemons write ---- */

struct writing {
	struct sim_registry *sim;
	json_t *args;
	qr_nodes live; /* as the writer sees them */
};

static void add_item(json_t *args, const char *list, json_t *item)
{
	if (json_object_get(args, list) == NULL)
		ctl_json_set(args, list, json_array());
	ctl_json_append(json_object_get(args, list), item);
}

static bool write_item(const struct ctl_instance *instance, void *context)
{
	const struct writing *writing = context;
	uint32_t kind = below(writing->sim, 12);
	const char *list;
	json_t *item;

	if (kind > 6)
		return true;
	item = json_pack("{ss ss sI}", "service", instance->service, "id", instance->id,
			 "registered", (json_int_t)instance->registered);
	if (kind == 0) {
		list = "removals";
		ctl_json_set(item, "index", ctl_json_whole(instance->index));
	} else if (instance->check.kind != CTL_CHECK_TTL) {
		list = "verdicts";
		ctl_json_set(item, "health", json_string(ctl_instance_healths[kind % 2]));
		ctl_json_set(item, "cause", json_string(kind == 1 ? "refused" : ""));
	} else if (kind <= 2) {
		list = "holds";
	} else {
		/* As a real daemon, it names only a holder that it saw: a dead one first. */
		qr_nodes dead = instance->holders & ~writing->live;
		qr_node holder = dead != 0 ? qr_nodes_take(&dead) : (qr_node)(kind - 3);

		list = "lapses";
		if (qr_nodes_has(instance->holders, holder))
			ctl_json_set(item, "holder", json_integer(holder));
	}
	add_item(writing->args, list, item);
	return true;
}

static void write_report(struct sim_registry *sim, struct sim_registry_record *record)
{
	qr_node node = (qr_node)(1 + below(sim, SIM_REGISTRY_DAEMONS));
	qr_node other = (qr_node)(1 + below(sim, SIM_REGISTRY_DAEMONS));
	const struct ctl_registry *registry = sim->daemons[node - 1].registry;
	const struct ctl_registry_daemons *daemons = ctl_registry_daemons(registry);

	record->type = CTL_RECORD_REPORT;
	record->by = "node";
	record->seen = ctl_registry_next(registry);
	record->args = registry_rig_json("{'daemon':%u,'after':%" PRIu64 ",'roster':%" PRIu64 "}",
					 node, daemons->reports[node], daemons->roster);
	(void)ctl_registry_walk_all(registry, write_item,
				    &(struct writing){sim, record->args, daemons->live});
	if (qr_nodes_has(daemons->doubted, other) || below(sim, 8) == 0) {
		add_item(record->args, "downs",
			 registry_rig_json("{'of':%u,'doubt':%" PRIu64 "}", other,
					   daemons->doubts[other]));
	} else if (below(sim, 2) == 0) {
		add_item(record->args, "doubts", registry_rig_json("{'of':%u}", other));
	}
}

void sim_registry_write(struct sim_registry *sim, uint32_t number)
{
	struct sim_registry_record record = {.first = sim->record_count};
	char id[16];

	if (sim->record_count > 0 && below(sim, 8) == 0) {
		/* Its writer has lost the answer, and asks again. */
		record = sim->records[below(sim, sim->record_count)];
		json_incref(record.args);
	} else if (below(sim, 4) == 0) {
		write_request(sim, &record);
	} else {
		write_report(sim, &record);
	}
	(void)snprintf(id, sizeof(id), "%u", record.first);
	record.number = number;
	record.text =
		registry_rig_record(record.type, id, record.by, number, json_incref(record.args));
	sim->records = sim_resize(sim->records, (sim->record_count + 1) * sizeof(record));
	sim->records[sim->record_count++] = record;
}

/* ---- the feed ---- */

static void mirror_put(json_t *mirror, const struct ctl_instance *instance)
{
	if (json_object_get(mirror, instance->service) == NULL)
		ctl_json_set(mirror, instance->service, json_object());
	ctl_json_set(json_object_get(mirror, instance->service), instance->id,
		     json_string(instance->json));
}

static bool is_mirrored(const struct ctl_instance *instance, void *instances)
{
	return strcmp(ctl_json_word(instances, instance->id), instance->json) == 0;
}

/* False: the change does not follow from those before it. */
static bool mirror_change(json_t *mirror, const struct ctl_registry_change *change)
{
	json_t *instances = json_object_get(mirror, change->service);
	bool is_known;

	if (change->kind == CTL_REGISTRY_DELETED)
		return json_object_del(mirror, change->service) == 0;
	if (change->kind >= CTL_REGISTRY_DEREGISTERED)
		return json_object_del(instances, change->instance->id) == 0;
	is_known = json_object_get(instances, change->instance->id) != NULL;
	mirror_put(mirror, change->instance);
	return is_known == (change->kind != CTL_REGISTRY_REGISTERED);
}

static const char *feed(struct sim_registry *sim, const struct ctl_registry *registry)
{
	const struct ctl_registry_service *service;
	uint32_t count = 0;

	if (sim->fed > ctl_registry_index(registry))
		return NULL;
	while (sim->fed < ctl_registry_index(registry)) {
		const struct ctl_registry_change *change =
			ctl_registry_change(registry, ++sim->fed);

		if (change == NULL || !mirror_change(sim->mirror, change))
			return "a feed has a gap";
	}
	for (; (service = ctl_registry_at(registry, count)) != NULL; count++) {
		json_t *instances = json_object_get(sim->mirror, service->name);

		if (json_object_size(instances) != service->counts[CTL_INSTANCE_ANY] ||
		    !ctl_registry_walk(service, CTL_INSTANCE_ANY, NULL, is_mirrored, instances))
			return "a feed gives other instances than a lookup";
	}
	sim->judge.counts.feeds_compared++;
	return count == json_object_size(sim->mirror) ? NULL : "a feed gives other services";
}

/* ---- the daemons ---- */

static int compare_number(const void *number, const void *record)
{
	uint32_t a = *(const uint32_t *)number;
	uint32_t b = ((const struct sim_registry_record *)record)->number;

	return (a > b) - (a < b);
}

static const struct sim_registry_record *find(const struct sim_registry *sim, uint32_t number)
{
	if (sim->record_count == 0)
		return NULL;
	return bsearch(&number, sim->records, sim->record_count, sizeof(sim->records[0]),
		       compare_number);
}

static const char *advance(struct sim_registry *sim, struct daemon *daemon, const uint32_t *log,
			   uint64_t end)
{
	for (; daemon->next < end; daemon->next++) {
		const struct sim_registry_record *record = find(sim, log[daemon->next]);
		uint64_t digest = sim->digests[daemon->next];
		struct ctl_outcome outcome;

		if (record == NULL)
			continue;
		ctl_registry_apply(daemon->registry, daemon->next, record->text,
				   strlen(record->text), &outcome);
		if (digest != 0 && ctl_registry_digest(daemon->registry) != digest)
			return "a daemon has come to another state";
	}
	return NULL;
}

/* It may have lost its disk, and start from the checkpoint of another daemon. */
static const char *restart(struct sim_registry *sim, struct daemon *daemon)
{
	const char *snapshot = PICK(sim, sim->daemons).snapshot;
	struct ctl_registry *registry = NULL;

	if (snapshot == NULL) {
		registry = ctl_registry_create();
	} else if (registry_rig_restore(snapshot, strlen(snapshot), &registry) != QR_OK) {
		return "a daemon cannot read a snapshot";
	}
	sim->judge.counts.restores += snapshot != NULL;
	ctl_registry_destroy(daemon->registry);
	daemon->registry = registry;
	daemon->next = ctl_registry_next(registry);
	return NULL;
}

static const char *step(struct sim_registry *sim, struct daemon *daemon, const uint32_t *log)
{
	uint32_t kind = below(sim, 100);

	if (kind == 0)
		return restart(sim, daemon);
	if (kind <= 2 && daemon->frozen != NULL) {
		sim_free(daemon->snapshot);
		daemon->snapshot = registry_rig_save(daemon->frozen);
		daemon->frozen = NULL;
	} else if (kind <= 6 && daemon->frozen == NULL) {
		daemon->frozen = ctl_registry_freeze(daemon->registry);
	} else if (kind <= 16) {
		return feed(sim, daemon->registry);
	} else if (kind <= 70) {
		return advance(sim, daemon, log, sim->judged - (sim->judged > 0 && kind % 4 == 0));
	}
	return NULL;
}

static const char *finish(struct sim_registry *sim, struct daemon *daemon, const uint32_t *log)
{
	const char *broken = advance(sim, daemon, log, sim->judged);

	if (broken == NULL &&
	    ctl_registry_digest(daemon->registry) != ctl_registry_digest(sim->judge.registry))
		return "a daemon has ended in another state";
	return broken != NULL ? broken : feed(sim, daemon->registry);
}

const char *sim_registry_follow(struct sim_registry *sim, const uint32_t *log, uint64_t count,
				bool is_end)
{
	const char *broken = NULL;

	if (count > sim->judged)
		sim->digests = sim_resize(sim->digests, count * sizeof(sim->digests[0]));
	while (broken == NULL && sim->judged < count) {
		uint64_t offset = sim->judged++;
		const struct sim_registry_record *record = find(sim, log[offset]);

		sim->digests[offset] = 0;
		if (record == NULL)
			continue;
		broken = sim_registry_judge(&sim->judge, offset, record,
					    &sim->records[record->first]);
		if (below(sim, 16) == 0)
			sim->digests[offset] = ctl_registry_digest(sim->judge.registry);
		for (unsigned d = 0; broken == NULL && d < SIM_REGISTRY_DAEMONS; d++)
			broken = step(sim, &sim->daemons[d], log);
	}
	for (unsigned d = 0; broken == NULL && is_end && d < SIM_REGISTRY_DAEMONS; d++)
		broken = finish(sim, &sim->daemons[d], log);
	return broken;
}
