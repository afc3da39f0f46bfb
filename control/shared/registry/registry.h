/*
 * The registry: the services and instances that the committed records of the log `_services`
 * describe (docs/formats/registry.md). It is deterministic: the same records give the same state
 * and the same outcomes on every daemon. No I/O, no clock.
 *
 * Threads: one writer; readers under the caller's lock. What is borrowed lives until the next apply
 * or destroy; ctl_instance_keep extends that for an instance. Lookups take O(log n).
 */
#ifndef CTL_SERVICES_REGISTRY_REGISTRY_H
#define CTL_SERVICES_REGISTRY_REGISTRY_H

#include "consensus/base/error.h"
#include "control/shared/base/envelope.h"
#include "control/shared/registry/instance.h"

#define CTL_REGISTRY_VERSION 1
#define CTL_REGISTRY_RECORD_MAX CTL_ENVELOPE_BYTES_MAX
#define CTL_REGISTRY_BATCH_MAX 1000 /* items of a list, if their bytes fit */
#define CTL_REGISTRY_SERVICES_MAX 50000
#define CTL_REGISTRY_INSTANCES_MAX 250000	       /* in one service, or in all */
#define CTL_REGISTRY_BYTES_MAX ((size_t)128 << 20)     /* all registrations as compact JSON */
#define CTL_REGISTRY_CHANGES_MAX 16384		       /* in the ring, */
#define CTL_REGISTRY_CHANGES_BYTES ((size_t)16 << 20)  /* as long as their JSON fits */
#define CTL_REGISTRY_OUTCOMES_MAX 65536		       /* remembered by id, */
#define CTL_REGISTRY_OUTCOMES_BYTES ((size_t)16 << 20) /* likewise */
#define CTL_REGISTRY_PIECE_MAX ((size_t)60 << 10)

/*
 * Records of clients; `by` is the subject. Each has all of its effect or none, and gives "index":
 * the registry's newest change after it. Any may be refused with bad-argument, bad-name, id-taken.
 */
/*
 * {"instances":[NORMAL FORM,...]}, each instance once.
 * Gives "created" and "changed" (counts; both 0: all was so already).
 * Refusals: not-owner, name-taken (a name differs only by ASCII case), registry-full.
 */
#define CTL_RECORD_REGISTER "service.register"
/*
 * {"instances":[{"service","id"},...], "admin":BOOL?}: `admin` says that the gate found `by` to be
 * an admin of these services. Gives "removed". Refusals: no-such-service, no-such-instance,
 * not-owner.
 */
#define CTL_RECORD_DEREGISTER "service.deregister"
/*
 * {"service", "admin":BOOL?}: frees the name. Its instances leave with it, in one change. Gives
 * "removed". Refusals: no-such-service, not-owner.
 */
#define CTL_RECORD_DELETE "service.delete"

/*
 * The record of a daemon: {"daemon":NODE, "after":N, "roster":N} and any of the lists below.
 * `after` and `roster` are the daemon's `reports` and the `roster` that it saw in struct
 * ctl_registry_daemons. If `after` is no longer true, the record is refused with stale-report, so a
 * late or repeated one does nothing; its outcome is not remembered. An accepted record makes the
 * daemon live and ends the doubt about it. Each item counts alone: one that is no longer true is
 * ignored. The record gives "index", "applied" and "ignored" (counts of items).
 *
 * ITEM is "service", "id" and the instance's "registered". (A): only from the assigned daemon, and
 * only if `roster` is still true. The lists are applied in this order:
 *   "holds":    [{ITEM}]  TTL: the daemon becomes a holder, and the instance passes
 *   "lapses":   [{ITEM,"holder":NODE?}]  TTL: `holder` stops holding; without holders the instance
 *               is critical. It is the daemon itself, or (A) a holder that is not live, or (A)
 *               0 or absent for an instance without holders
 *   "verdicts": [{ITEM,"health","cause"?}]  (A) HTTP, TCP; a new cause alone is a change too
 *   "removals": [{ITEM,"index"}]  (A) the instance is critical, and still has this index
 *   "doubts":   [{"of":NODE}]  another live daemon; an open doubt stays as it is
 *   "downs":    [{"of":NODE,"doubt":OFFSET}]  that doubt is still open: `of` is no longer live.
 *               Its holds and every health stay
 */
#define CTL_RECORD_REPORT "health.report"

struct ctl_registry;

struct ctl_registry *ctl_registry_create(void);
/** NULL is fine. */
void ctl_registry_destroy(struct ctl_registry *registry);

/**
 * Apply the next committed record. Bytes that are no record change nothing and are counted.
 * @param offset  above that of the record before.
 */
void ctl_registry_apply(struct ctl_registry *registry, uint64_t offset, const void *record,
			size_t size_bytes, struct ctl_outcome *ret_outcome);
/**
 * What a client's record would give now, but for "index"; nothing changes. Under the lock.
 * @return a new reference to the values; NULL: it would be refused.
 */
json_t *ctl_registry_rehearse(const struct ctl_registry *registry, const char *type, const char *by,
			      const json_t *args, struct ctl_registry_refusal *ret_refusal);
/** Step over a record that belongs to the log's machinery, such as a piece of a checkpoint. */
void ctl_registry_pass(struct ctl_registry *registry, uint64_t offset, const void *record,
		       size_t size_bytes);
/** One past the last record that was applied. */
uint64_t ctl_registry_next(const struct ctl_registry *registry);
/** Whether a record can be the last one that was applied: by its checksum. */
bool ctl_registry_was_last(const struct ctl_registry *registry, const void *record,
			   size_t size_bytes);
uint64_t ctl_registry_skipped(const struct ctl_registry *registry);
/** As ctl_state_later: not 0 means that this daemon must be updated, and must stop acting. */
uint32_t ctl_registry_later(const struct ctl_registry *registry);

/* ---- services and instances ---- */

struct ctl_order;

struct ctl_registry_service {
	const char *name;
	const char *owner;
	uint64_t created; /* index of its first change */
	uint64_t created_ms;
	uint64_t index;			       /* of its newest change */
	uint32_t counts[CTL_INSTANCE_ANY + 1]; /* of its instances, by health */
	struct ctl_order *instances;	       /* private */
};

struct ctl_registry_totals {
	uint32_t services;
	uint32_t counts[CTL_INSTANCE_ANY + 1]; /* of instances, by health */
	size_t size_bytes;		       /* counts against CTL_REGISTRY_BYTES_MAX */
};

struct ctl_registry_totals ctl_registry_totals(const struct ctl_registry *registry);
/** NULL: none has exactly this name. */
const struct ctl_registry_service *ctl_registry_find(const struct ctl_registry *registry,
						     const char *name);
/** The same, ignoring ASCII case: for DNS. */
const struct ctl_registry_service *ctl_registry_find_folded(const struct ctl_registry *registry,
							    const char *name);
/** In the order of their names, ignoring ASCII case. NULL: `position` is past the last. */
const struct ctl_registry_service *ctl_registry_at(const struct ctl_registry *registry,
						   uint32_t position);
/** The position of the first service behind `name`, which need not exist. NULL or "": 0. */
uint32_t ctl_registry_after(const struct ctl_registry *registry, const char *name);

/** NULL: there is none. */
const struct ctl_instance *ctl_registry_instance(const struct ctl_registry *registry,
						 const char *service, const char *id);

/** @return whether to continue. */
typedef bool ctl_registry_visit(const struct ctl_instance *instance, void *context);
/**
 * Visit the instances of one health behind the id `after` (NULL: all), in order, at O(1) each.
 * @return false if `visit` stopped it.
 */
bool ctl_registry_walk(const struct ctl_registry_service *service, enum ctl_instance_health health,
		       const char *after, ctl_registry_visit *visit, void *context);
/** The same over all instances of all services. */
bool ctl_registry_walk_all(const struct ctl_registry *registry, ctl_registry_visit *visit,
			   void *context);

/* ---- changes ---- */

enum ctl_registry_change_kind {
	CTL_REGISTRY_REGISTERED,   /* a new instance; the first also makes its service */
	CTL_REGISTRY_UPDATED,	   /* its owner registered it differently */
	CTL_REGISTRY_HEALTH,	   /* its health or the cause changed */
	CTL_REGISTRY_DEREGISTERED, /* a client removed it */
	CTL_REGISTRY_EXPIRED,	   /* it stayed critical, and a daemon removed it */
	CTL_REGISTRY_DELETED,	   /* the service is gone, with all of its instances */
};

/** "registered", "updated", "health", "deregistered", "expired", "deleted"; NULL at the end. */
extern const char *const ctl_registry_change_kinds[];

struct ctl_registry_change {
	uint64_t index;
	enum ctl_registry_change_kind kind;
	uint64_t at_ms;
	const char *service;
	const struct ctl_instance *instance; /* as it became, or last was; DELETED: NULL */
};

/** Of the newest change. They count from 1 without gaps; 0: there was none. */
uint64_t ctl_registry_index(const struct ctl_registry *registry);
/** Of the oldest change in the ring. A reader that needs an older one must start again. */
uint64_t ctl_registry_oldest(const struct ctl_registry *registry);
/** NULL: it is too old, or has not happened. O(1). */
const struct ctl_registry_change *ctl_registry_change(const struct ctl_registry *registry,
						      uint64_t index);

/* ---- daemons ---- */

struct ctl_registry_daemons {
	qr_nodes live;			   /* for ctl_instance_assigned */
	qr_nodes doubted;		   /* among the live */
	uint64_t roster;		   /* grows whenever `live` changes */
	uint64_t reports[QR_NODE_MAX + 1]; /* by node: how many of its reports were accepted */
	uint64_t doubts[QR_NODE_MAX + 1];  /* by node: offset of the report that began the doubt */
};

const struct ctl_registry_daemons *ctl_registry_daemons(const struct ctl_registry *registry);

/* ---- snapshots ---- */

struct ctl_registry_frozen;

/** The state as it is now. It only takes references, so a shared lock is enough. */
struct ctl_registry_frozen *ctl_registry_freeze(const struct ctl_registry *registry);
/**
 * Its next piece: one compact JSON array of at most CTL_REGISTRY_PIECE_MAX bytes, without a
 * newline, and a NUL behind it; to free(). NULL: that was all. One thread at a time, no lock.
 */
char *ctl_registry_piece(struct ctl_registry_frozen *frozen, size_t *ret_size_bytes);
/** No lock. NULL is fine. */
void ctl_registry_thaw(struct ctl_registry_frozen *frozen);

/**
 * Give the pieces, in their order, to a registry that was just created. After an error the caller
 * can only destroy it.
 * @param ret_is_whole  that was the last piece: the registry was checked, and may be used.
 * Errors: QR_CORRUPT: not what ctl_registry_piece made, or not in order. QR_VERSION: of a later
 * version. QR_STALE: its writer skipped records that this version knows.
 */
QR_MUST_USE enum qr_error ctl_registry_restore(struct ctl_registry *registry, const void *piece,
					       size_t size_bytes, bool *ret_is_whole);

/** A hash over all that later outcomes and lookups depend on: equal on all daemons. Linear. */
uint64_t ctl_registry_digest(const struct ctl_registry *registry);
/** What must hold after every record, and does not: a sentence. NULL: all holds. Linear. */
const char *ctl_registry_broken(const struct ctl_registry *registry);

#endif
