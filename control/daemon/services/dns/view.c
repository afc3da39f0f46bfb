/*
 * Owns a copy of each service that was asked for lately, and indexes of the names that are not
 * ASCII or have dots. Under the registry's lock it only takes references.
 *
 * Names are compared by their keys: lower-case ASCII, with other scripts as IDNA spells them. Where
 * a query can mean two services, such as `b.a` beside `a` with the tag `b`, the older one gets it,
 * so a new service never takes a name over.
 */
#include "control/daemon/services/dns/view.h"

#include "control/shared/base/compare.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/registry/registry.h"

#include "consensus/base/address.h"

#include <ctype.h>
#include <idn2.h>
#include <ldns/ldns.h>
#include <search.h>
#include <stdlib.h>

#define COPIES_LIFE 60000000000ull /* then all are dropped, also those of deleted services */
#define IDNA_PREFIX "xn--"

/* Both begin with their key in a tree of tsearch(3). */
struct tagged {
	char *key;
	struct ctl_dns_group group;
};

struct copy {
	char *name;
	uint64_t created;
	uint64_t index;
	qr_ns kept_until;
	struct ctl_dns_target *targets;
	size_t target_count;
	struct ctl_dns_group all;
	void *tags; /* of struct tagged */
};

struct ctl_dns_view {
	struct ctl_dns_source source;
	void *copies; /* of struct copy */
	qr_ns copies_until;
	json_t *spellings; /* by key, the name of each service that is not ASCII */
	json_t *parents;   /* has a member for each suffix that follows a dot in a service's key */
	uint64_t names_index; /* of the registry, when those two were built */
	qr_ns names_until;
	struct ctl_dns_group empty;
};

/* ---- keys ---- */

static bool is_ascii(const char *text)
{
	while (*text != '\0' && (unsigned char)*text < 0x80)
		text++;
	return *text == '\0';
}

/* A name keeps its bytes if IDNA forbids it, or would make a plain ASCII name of it. To free(). */
static char *key_of(const char *name)
{
	char *spelled = NULL;
	bool is_spelled = !is_ascii(name) &&
			  idn2_to_ascii_8z(name, &spelled, IDN2_NONTRANSITIONAL) == IDN2_OK &&
			  strstr(spelled, IDNA_PREFIX) != NULL;
	char *key = ctl_heap_print("%s", is_spelled ? spelled : name);

	idn2_free(spelled);
	for (char *at = key; *at != '\0'; at++)
		*at = (char)tolower((unsigned char)*at);
	return key;
}

static void *find_key(void *const *tree, const char *key)
{
	void **found = tfind(&key, tree, ctl_compare_strings);

	return found != NULL ? *found : NULL;
}

static void insert(void **tree, void *item)
{
	if (tsearch(item, tree, ctl_compare_strings) == NULL)
		abort(); /* no memory, as in ctl_heap_take */
}

/* ---- copies ---- */

static void append(struct ctl_dns_targets *targets, const struct ctl_dns_target *target)
{
	if ((targets->count & (targets->count - 1)) == 0) {
		targets->at = ctl_heap_resize(targets->at, targets->count * 2 + 1,
					      sizeof(const struct ctl_dns_target *));
	}
	targets->at[targets->count++] = target;
}

static void join(struct ctl_dns_group *group, const struct ctl_dns_target *target)
{
	enum ctl_dns_kind kind = qr_ip_is_v4(target->ip) ? CTL_DNS_V4 : CTL_DNS_V6;

	append(&group->of[target->host != NULL ? CTL_DNS_HOST : kind], target);
	append(&group->of[CTL_DNS_ALL], target);
}

static void group_fini(struct ctl_dns_group *group)
{
	for (unsigned kind = 0; kind < CTL_DNS_KINDS; kind++)
		free(group->of[kind].at);
}

static void tagged_destroy(void *item)
{
	struct tagged *tagged = item;

	group_fini(&tagged->group);
	free(tagged->key);
	free(tagged);
}

static void copy_destroy(void *item)
{
	struct copy *copy = item;

	tdestroy(copy->tags, tagged_destroy);
	group_fini(&copy->all);
	for (size_t i = 0; i < copy->target_count; i++) {
		free(copy->targets[i].host);
		free(copy->targets[i].host_text);
	}
	free(copy->targets);
	free(copy->name);
	free(copy);
}

/* NULL: DNS cannot spell its host name. */
static const struct ctl_dns_target *add_target(struct copy *copy,
					       const struct ctl_instance *instance)
{
	struct ctl_dns_target target = {.port = instance->port,
					.weight = (uint16_t)instance->weight};

	_Static_assert(CTL_INSTANCE_WEIGHT_MAX <= UINT16_MAX, "a weight fits an SRV record");
	if (!qr_ip_read(instance->address, &target.ip)) {
		char *key = key_of(instance->address);
		ldns_rdf *host = ldns_dname_new_frm_str(key);

		if (host == NULL) {
			free(key);
			return NULL;
		}
		target.host_text = key;
		target.ip = (struct qr_ip){{0}};
		target.host = ldns_rdf_data(host);
		target.host_bytes = ldns_rdf_size(host);
		ldns_rdf_free(host); /* but not its data */
	}
	copy->targets[copy->target_count] = target;
	return &copy->targets[copy->target_count++];
}

static struct ctl_dns_group *add_tag(struct copy *copy, const char *key)
{
	struct tagged *tagged = find_key(&copy->tags, key);

	if (tagged == NULL) {
		tagged = ctl_heap_take(1, sizeof(*tagged));
		tagged->key = ctl_heap_print("%s", key);
		insert(&copy->tags, tagged);
	}
	return &tagged->group;
}

/*
 * The tag of a critical instance gets a group too, and so does the parent "2" of a tag "v1.2":
 * their names exist, without data.
 */
static void add_instance(struct copy *copy, const struct ctl_instance *instance)
{
	const struct ctl_dns_target *target =
		instance->health == CTL_INSTANCE_PASSING ? add_target(copy, instance) : NULL;

	if (target != NULL)
		join(&copy->all, target);
	for (uint32_t i = 0; i < instance->tag_count; i++) {
		char *key = key_of(instance->tags[i]);
		struct ctl_dns_group *group = add_tag(copy, key);

		if (target != NULL)
			join(group, target);
		for (const char *dot = key; (dot = strchr(dot, '.')) != NULL;)
			(void)add_tag(copy, ++dot);
		free(key);
	}
	copy->kept_until += (qr_ns)CTL_DNS_VIEW_PAUSE_NS * (1 + instance->tag_count);
}

static bool keep(const struct ctl_instance *instance, void *context)
{
	const struct ctl_instance ***next = context;

	*(*next)++ = ctl_instance_keep(instance);
	return true;
}

/* Releases the registry's lock, which the caller holds. */
static struct copy *copy_create(struct ctl_dns_view *view,
				const struct ctl_registry_service *service, qr_ns now)
{
	size_t count = service->counts[CTL_INSTANCE_ANY];
	const struct ctl_instance **instances =
		ctl_heap_take(count + 1, sizeof(const struct ctl_instance *));
	const struct ctl_instance **next = instances;
	struct copy *copy = ctl_heap_take(1, sizeof(*copy));

	copy->name = ctl_heap_print("%s", service->name);
	copy->created = service->created;
	copy->index = service->index;
	copy->kept_until = now;
	(void)ctl_registry_walk(service, CTL_INSTANCE_ANY, NULL, keep, &next);
	view->source.unlock(view->source.context);
	copy->targets = ctl_heap_take(count + 1, sizeof(*copy->targets));
	for (size_t i = 0; i < count; i++) {
		add_instance(copy, instances[i]);
		ctl_instance_drop(instances[i]);
	}
	free(instances);
	return copy;
}

/* Releases the registry's lock, which the caller holds. */
static struct copy *copy_of(struct ctl_dns_view *view, const struct ctl_registry_service *service,
			    qr_ns now)
{
	struct copy *old = find_key(&view->copies, service->name);
	struct copy *copy;

	if (old != NULL && old->created == service->created &&
	    (old->index == service->index || now < old->kept_until)) {
		view->source.unlock(view->source.context);
		return old;
	}
	copy = copy_create(view, service, now);
	if (old != NULL) {
		(void)tdelete(old, &view->copies, ctl_compare_strings);
		copy_destroy(old);
	}
	insert(&view->copies, copy);
	return copy;
}

/* ---- names ---- */

static void index_names(struct ctl_dns_view *view, qr_ns now)
{
	const struct ctl_registry *registry = view->source.lock(view->source.context);
	const struct ctl_registry_service *service;
	json_t *ages;
	const char *name;
	json_t *created;

	if (ctl_registry_index(registry) == view->names_index || now < view->names_until) {
		view->source.unlock(view->source.context);
		return;
	}
	ages = json_object();
	view->names_index = ctl_registry_index(registry);
	view->names_until =
		now + (qr_ns)CTL_DNS_VIEW_PAUSE_NS * ctl_registry_totals(registry).services;
	for (uint32_t i = 0; (service = ctl_registry_at(registry, i)) != NULL; i++) {
		if (!is_ascii(service->name) || strchr(service->name, '.') != NULL)
			ctl_json_set(ages, service->name, ctl_json_whole(service->created));
	}
	view->source.unlock(view->source.context);
	(void)json_object_clear(view->spellings);
	(void)json_object_clear(view->parents);
	json_object_foreach(ages, name, created)
	{
		char *key = key_of(name);
		uint64_t rival = ctl_json_number(ages, ctl_json_word(view->spellings, key));

		if (!is_ascii(name) &&
		    (rival == 0 || (uint64_t)json_integer_value(created) < rival))
			ctl_json_set(view->spellings, key, json_string(name));
		for (const char *dot = key; (dot = strchr(dot, '.')) != NULL;)
			ctl_json_set(view->parents, ++dot, json_true());
		free(key);
	}
	json_decref(ages);
}

/* The oldest service that `key` ends in. @param ret_start  where its name begins in `key`. */
static const struct ctl_registry_service *find_service(const struct ctl_dns_view *view,
						       const struct ctl_registry *registry,
						       const char *key, size_t *ret_start)
{
	const struct ctl_registry_service *oldest = NULL;

	for (size_t start = 0; key[start] != '\0'; start++) {
		const char *names[] = {key + start, ""};

		if (start > 0 && key[start - 1] != '.')
			continue;
		names[1] = ctl_json_word(view->spellings, key + start);
		for (unsigned i = 0; i < 2 && names[i][0] != '\0'; i++) {
			const struct ctl_registry_service *service =
				ctl_registry_find_folded(registry, names[i]);

			if (service != NULL &&
			    (oldest == NULL || service->created < oldest->created)) {
				oldest = service;
				*ret_start = start;
			}
		}
	}
	return oldest;
}

static struct ctl_dns_group *find_group(struct ctl_dns_view *view, char *key, qr_ns now)
{
	size_t start = 0;
	const struct ctl_registry_service *service =
		find_service(view, view->source.lock(view->source.context), key, &start);
	struct tagged *tagged;
	struct copy *copy;

	if (service == NULL) {
		view->source.unlock(view->source.context);
		return NULL;
	}
	copy = copy_of(view, service, now);
	if (start == 0)
		return &copy->all;
	key[start - 1] = '\0';
	tagged = find_key(&copy->tags, key);
	key[start - 1] = '.';
	return tagged != NULL ? &tagged->group : NULL;
}

struct ctl_dns_group *ctl_dns_view_find(struct ctl_dns_view *view, const char *name, qr_ns now)
{
	char *key = key_of(name);
	struct ctl_dns_group *group;

	if (now >= view->copies_until) {
		tdestroy(view->copies, copy_destroy);
		view->copies = NULL;
		view->copies_until = now + COPIES_LIFE;
	}
	if (strstr(key, IDNA_PREFIX) != NULL || !is_ascii(name))
		index_names(view, now);
	group = find_group(view, key, now);
	if (group == NULL) {
		index_names(view, now);
		group = json_object_get(view->parents, key) != NULL ? &view->empty : NULL;
	}
	free(key);
	return group;
}

struct ctl_dns_view *ctl_dns_view_create(const struct ctl_dns_source *source)
{
	struct ctl_dns_view *view = ctl_heap_take(1, sizeof(*view));

	view->source = *source;
	view->spellings = json_object();
	view->parents = json_object();
	return view;
}

void ctl_dns_view_destroy(struct ctl_dns_view *view)
{
	tdestroy(view->copies, copy_destroy);
	json_decref(view->spellings);
	json_decref(view->parents);
	free(view);
}
