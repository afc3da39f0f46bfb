/*
 * Compares the files with the registry. Owns what a plan wants and objects to.
 */
#include "control/shared/services/plan.h"

#include "control/shared/base/compare.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>
#include <string.h>

static void add_problem(struct ctl_files_plan *plan, const char *file, const char *problem)
{
	char *text = ctl_heap_print("%s: %s", file, problem);

	(void)json_object_set_new_nocheck(plan->problems, text, json_null());
	free(text);
}

static const char *file_of(const struct ctl_files_plan *plan, const json_t *instance)
{
	return ctl_json_word(instance, "source") + strlen(plan->source);
}

void ctl_files_plan_object(struct ctl_files_plan *plan, const json_t *instance, const char *format,
			   ...)
{
	va_list arguments;
	char *problem;

	va_start(arguments, format);
	problem = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	add_problem(plan, file_of(plan, instance), problem);
	free(problem);
}

static bool is_own(const struct ctl_files_plan *plan, const struct ctl_instance *instance)
{
	return strncmp(instance->source, plan->source, strlen(plan->source)) == 0;
}

/* ---- what the files want ---- */

/* A copy of `instance` as if `source` had registered it. */
static json_t *with_source(json_t *instance, json_t *source)
{
	json_t *copy = json_copy(instance);

	ctl_json_set(copy, "source", source);
	return copy;
}

static void want(struct ctl_files_plan *plan, const char *file, json_t *normal)
{
	const char *service = ctl_json_word(normal, "service");
	const char *id = ctl_json_word(normal, "id");
	json_t *instance = with_source(normal, json_sprintf("%s%s", plan->source, file));
	json_t *first;
	json_t *twin;

	if (json_object_get(plan->wanted, service) == NULL)
		ctl_json_set(plan->wanted, service, json_object());
	first = json_object_get(json_object_get(plan->wanted, service), id);
	if (first == NULL) {
		ctl_json_set(json_object_get(plan->wanted, service), id, instance);
		return;
	}
	twin = with_source(normal, json_incref(json_object_get(first, "source")));
	if (!json_equal(twin, first)) {
		ctl_files_plan_object(
			plan, instance,
			"%s describes '%s/%s' differently, and the daemon follows that "
			"file; remove one of the two, or give each its own 'id'",
			file_of(plan, first), service, id);
	}
	json_decref(twin);
	json_decref(instance);
}

/* In the order of the names, so that the same file wins a conflict after a restart. */
void ctl_files_plan_init(struct ctl_files_plan *plan, qr_node node, json_t *files)
{
	const char **names = ctl_heap_take(json_object_size(files), sizeof(*names));
	size_t count = 0;
	const char *name;
	json_t *file;

	*plan = (struct ctl_files_plan){
		.files = files, .wanted = json_object(), .problems = json_object()};
	(void)snprintf(plan->source, sizeof(plan->source), CTL_FILES_SUBJECT ":%u:", (uint8_t)node);
	json_object_foreach(files, name, file) names[count++] = name;
	qsort(names, count, sizeof(*names), ctl_compare_strings);
	for (size_t i = 0; i < count; i++) {
		const json_t *instances;

		file = json_object_get(files, names[i]);
		instances = json_object_get(file, "instances");
		if (json_object_get(file, "problem") != NULL)
			add_problem(plan, names[i], ctl_json_word(file, "problem"));
		for (size_t k = 0; k < json_array_size(instances); k++)
			want(plan, names[i], json_array_get(instances, k));
	}
	free(names);
}

void ctl_files_plan_fini(struct ctl_files_plan *plan)
{
	json_decref(plan->wanted);
	json_decref(plan->problems);
}

/* ---- what the registry has ---- */

/* The same file on several machines is no conflict: each stands by for the first. */
static void leave_alone(struct ctl_files_plan *plan, json_t *wanted,
			const struct ctl_instance *there)
{
	json_t *twin = with_source(wanted, json_string(there->source));

	if (!ctl_registration_is_same(twin, there)) {
		ctl_files_plan_object(plan, wanted,
				      "another node has registered '%s/%s' differently (%s); leave "
				      "'id' out, or give each machine its own",
				      there->service, there->id, there->source);
	}
	json_decref(twin);
}

bool ctl_files_plan_must_register(struct ctl_files_plan *plan, const struct ctl_registry *registry,
				  json_t *wanted)
{
	const struct ctl_instance *there = ctl_registry_instance(
		registry, ctl_json_word(wanted, "service"), ctl_json_word(wanted, "id"));

	if (there != NULL && there->source[0] != '\0' && !is_own(plan, there)) {
		leave_alone(plan, wanted, there);
		return false;
	}
	return there == NULL || !ctl_registration_is_same(wanted, there);
}

struct search {
	const struct ctl_files_plan *plan;
	json_t *removals;
};

/* A file that has not been good since the daemon started keeps what the registry has of it. */
static bool look_at(const struct ctl_instance *instance, void *context)
{
	const struct search *search = context;
	const struct ctl_files_plan *plan = search->plan;
	const json_t *file;

	if (!is_own(plan, instance) ||
	    json_object_get(json_object_get(plan->wanted, instance->service), instance->id) != NULL)
		return true;
	file = json_object_get(plan->files, instance->source + strlen(plan->source));
	if (file == NULL || json_object_get(file, "instances") != NULL) {
		ctl_json_append(search->removals, json_pack("{s:s, s:s}", "service",
							    instance->service, "id", instance->id));
	}
	return true;
}

json_t *ctl_files_plan_removals(const struct ctl_files_plan *plan,
				const struct ctl_registry *registry)
{
	struct search search = {plan, json_array()};
	const struct ctl_registry_service *service;

	for (uint32_t i = 0; (service = ctl_registry_at(registry, i)) != NULL; i++) {
		if (strcmp(service->owner, CTL_FILES_SUBJECT) == 0)
			(void)ctl_registry_walk(service, CTL_INSTANCE_ANY, NULL, look_at, &search);
	}
	return search.removals;
}

bool ctl_files_plan_is_touched(const struct ctl_files_plan *plan,
			       const struct ctl_registry *registry, uint64_t index)
{
	while (index != ctl_registry_index(registry)) {
		const struct ctl_registry_change *change = ctl_registry_change(registry, ++index);

		if (change == NULL)
			return true;
		if (change->kind != CTL_REGISTRY_HEALTH &&
		    (json_object_get(plan->wanted, change->service) != NULL ||
		     (change->instance != NULL && is_own(plan, change->instance))))
			return true;
	}
	return false;
}
