/*
 * Records and snapshots for tests of the registry.
 */
#ifndef TESTS_SERVICES_REGISTRY_RIG_H
#define TESTS_SERVICES_REGISTRY_RIG_H

#include "control/shared/registry/registry.h"

/** JSON in which ' stands for ". A new reference. */
json_t *registry_rig_json(const char *format, ...) __attribute__((format(printf, 1, 2)));
/** The text of a record; takes `args` over. To free(). */
char *registry_rig_record(const char *type, const char *id, const char *by, uint64_t at_ms,
			  json_t *args);
/** Apply it at the next offset, which is also its time and, for NULL, its id. Takes `args` over. */
struct ctl_outcome registry_rig_apply(struct ctl_registry *registry, const char *type,
				      const char *id, const char *by, json_t *args);
/** The pieces, a line each; thaws `frozen`. To free(). */
char *registry_rig_save(struct ctl_registry_frozen *frozen);
/** From such lines. Errors: those of ctl_registry_restore; QR_NOT_FOUND: the end is missing. */
enum qr_error registry_rig_restore(const char *lines, size_t size_bytes,
				   struct ctl_registry **ret_registry);
/** A new registry, from a snapshot of this one. */
struct ctl_registry *registry_rig_copy(const struct ctl_registry *registry);

#endif
