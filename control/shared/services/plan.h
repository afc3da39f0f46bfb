/*
 * What a daemon has to change so that the registry agrees with its directory. No I/O.
 *
 * All daemons register as one subject, so the directories of several machines can serve one
 * service, and no client can change it. The source of an instance, "files:NODE:NAME.json", says
 * which daemon looks after it and which file it came from, so a daemon needs no memory of its own.
 * A daemon leaves the instances of other daemons alone: two directories never fight over one.
 */
#ifndef CTL_SERVICES_FILES_PLAN_H
#define CTL_SERVICES_FILES_PLAN_H

#include "control/shared/registry/registry.h"

#define CTL_FILES_SUBJECT "files" /* no client has it: their subjects have a colon */

struct ctl_files_plan {
	char source[sizeof("files:255:")]; /* how this daemon's sources begin */
	json_t *files;			   /* of struct ctl_files_folder; borrowed */
	json_t *wanted;			   /* normal forms with a source, by service and id */
	json_t *problems;		   /* its keys: "NAME.json: cause; next step" */
};

void ctl_files_plan_init(struct ctl_files_plan *plan, qr_node node, json_t *files);
/** Zeros are fine. */
void ctl_files_plan_fini(struct ctl_files_plan *plan);

/** Whether the daemon must register this instance of `plan->wanted`. */
bool ctl_files_plan_must_register(struct ctl_files_plan *plan, const struct ctl_registry *registry,
				  json_t *wanted);
/** The instances that must be deregistered: a new list of {"service", "id"}. */
json_t *ctl_files_plan_removals(const struct ctl_files_plan *plan,
				const struct ctl_registry *registry);
/** Whether a change of the registry after `index` may have made work. */
bool ctl_files_plan_is_touched(const struct ctl_files_plan *plan,
			       const struct ctl_registry *registry, uint64_t index);
/** Add a problem of the file that an instance comes from. */
void ctl_files_plan_object(struct ctl_files_plan *plan, const json_t *instance, const char *format,
			   ...) __attribute__((format(printf, 3, 4)));

#endif
