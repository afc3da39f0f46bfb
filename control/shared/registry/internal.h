/*
 * The registry between its parts: registry.c has the services, their instances and the ring of
 * changes; record.c reads records; outcomes.c remembers what came of them; owners.c carries out
 * those of clients and reports.c those of daemons; freeze.c and restore.c are for snapshots.
 */
#ifndef CTL_SERVICES_REGISTRY_INTERNAL_H
#define CTL_SERVICES_REGISTRY_INTERNAL_H

#include "control/shared/registry/draft.h"
#include "control/shared/registry/order.h"
#include "control/shared/registry/registry.h"

/** Snapshots and the ring share it. They read only what never changes: not `index` or `counts`. */
struct registry_service {
	struct ctl_registry_service shown; /* first */
	atomic_uint references;
	char texts[];
};

struct registry_change {
	struct ctl_registry_change shown;
	const struct registry_service *deleted; /* DELETED: it keeps `shown.service` alive */
};

/** What came of a client's record. It never changes; snapshots share it. */
struct registry_outcome {
	atomic_uint references;
	uint32_t request; /* a checksum of what the record asked for */
	uint64_t offset;
	size_t size_bytes;
	const char *id;
	const char *problem; /* "": accepted */
	const char *text;    /* accepted: the values as JSON; refused: the detail */
	char texts[];
};

/** The members of the registry that are plain values. */
struct registry_head {
	uint64_t next;
	uint32_t last; /* checksum of the last record */
	uint64_t skipped;
	uint32_t later;
	uint64_t index;
	struct ctl_registry_daemons daemons;
};

struct ctl_registry {
	struct registry_head head;
	struct ctl_order *services;
	struct ctl_registry_totals totals;

	uint32_t change_count; /* the newest is `head.index` */
	size_t change_bytes;
	struct registry_change *changes; /* by index, modulo; NULL before the first */

	uint32_t outcome_first;
	uint32_t outcome_count;
	size_t outcome_bytes;
	struct registry_outcome **outcomes; /* a ring, by offset; NULL before the first */
	struct ctl_order *outcome_ids;

	/* What the caller of ctl_registry_apply borrows. */
	json_t *values;
	struct ctl_registry_refusal refusal;

	uint64_t pieces; /* that ctl_registry_restore has taken */
};

/** A record whose envelope was read. */
struct registry_request {
	const char *type;
	const char *id;
	const char *by;
	uint64_t at_ms;
	uint64_t offset;
	const json_t *args;
	json_t *values;
	struct ctl_registry_refusal *refusal;
};

/* ---- registry.c ---- */

/** With one reference and no instances. */
struct registry_service *ctl_registry_service_make(const struct ctl_registry_service *draft);
/** The registry takes the reference over. No service has this name, in any case. */
void ctl_registry_service_add(struct ctl_registry *registry, struct registry_service *service);
/** Remove it with its instances, as the next change. */
void ctl_registry_service_delete(struct ctl_registry *registry, const char *name, uint64_t at_ms);
/** Put it into its service, in the place of its earlier version. Takes the reference over. */
void ctl_registry_place(struct ctl_registry *registry, struct ctl_instance *instance);
/** The same as the next change, whose index it has. It may make the service. */
void ctl_registry_put(struct ctl_registry *registry, struct ctl_instance *instance,
		      enum ctl_registry_change_kind kind, uint64_t at_ms);
/** Take it out of its service, as the next change. */
void ctl_registry_remove(struct ctl_registry *registry, const struct ctl_instance *instance,
			 enum ctl_registry_change_kind kind, uint64_t at_ms);
/** Add the next change to the ring, which takes its references over. */
void ctl_registry_change_add(struct ctl_registry *registry, struct registry_change change);
void ctl_registry_change_drop(const struct registry_change *change);

/* ---- outcomes.c ---- */

/** Remember a copy. No outcome has this id. */
void ctl_registry_outcome_add(struct ctl_registry *registry, const struct registry_outcome *draft);
const struct registry_outcome *ctl_registry_outcome_find(const struct ctl_registry *registry,
							 const char *id);
/** The oldest first. */
const struct registry_outcome *ctl_registry_outcome_at(const struct ctl_registry *registry,
						       uint32_t position);
void ctl_registry_outcomes_fini(struct ctl_registry *registry);

/* ---- owners.c, reports.c. False: refused, and nothing has changed. ---- */

/** `changed` is `registry`, or NULL to rehearse. */
typedef bool ctl_registry_command(const struct ctl_registry *registry, struct ctl_registry *changed,
				  const struct registry_request *request);
ctl_registry_command ctl_registry_register, ctl_registry_deregister, ctl_registry_delete;
bool ctl_registry_report(struct ctl_registry *registry, const struct registry_request *request);

#endif
