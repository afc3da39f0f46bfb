/* What the archive knows of a log at an earlier time. */
#ifndef CTL_ARCHIVE_PAST_H
#define CTL_ARCHIVE_PAST_H

#include "control/daemon/runtime/daemon.h"
#include "control/daemon/state/archive.h"

struct ctl_past_log {
	bool is_behind;	 /* the archive has not reached the time or the deletion; the rest is 0 */
	bool is_deleted; /* the log ends at its deletion, and no time was given */
	bool is_incomplete;
	bool has_later_section; /* `settings` has values of the present configuration file */
	uint64_t time_ns;
	qr_group source; /* its first group */
	uint32_t partitions;
	uint32_t replicas;
	uint64_t records; /* at most */
	struct qr_log_settings settings;
	json_t *properties; /* a reference for the caller, or NULL */
};

/** The members that all orders to quorate-log share. NULL if this machine cannot unseal the key. */
json_t *ctl_archive_order(const struct ctl_daemon *daemon, const struct ctl_state_archive *archive);
/**
 * The members that every order for one log has: a new reference, with the archive key in clear.
 * @param timeline  NULL for the current one.
 * @return NULL if the archive is off, or this machine cannot unseal its key.
 */
json_t *ctl_past_order(const struct ctl_daemon *daemon, const char *timeline);

/**
 * Read the archive. Blocks, and runs for one caller at a time.
 * @param order        from ctl_past_order; taken over.
 * @param at_ns        0 for the log of this name that was deleted last, or else the newest time.
 * @param ret_problem  set for QR_IO; to free().
 * Errors: QR_NOT_FOUND  the archive has no such log at that time; QR_IO.
 */
QR_MUST_USE enum qr_error ctl_past_find(const struct ctl_http_call *call, json_t *order,
					uint64_t at_ns, struct ctl_past_log *ret_log,
					char **ret_problem);

#endif
