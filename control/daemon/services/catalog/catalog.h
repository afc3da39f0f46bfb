/*
 * The registry of services as this daemon has it: the state that the records of the log
 * `_services` make. The first registration creates that log; until then the registry is empty.
 *
 * Threads: any thread may call anything.
 */
#ifndef CTL_SERVICES_CATALOG_CATALOG_H
#define CTL_SERVICES_CATALOG_CATALOG_H

#include "control/daemon/runtime/daemon.h"

struct ctl_registry;

/**
 * The registry, to look at; never NULL. Hold it briefly and call nothing else of this file
 * meanwhile: no record is applied until the unlock. Take references to keep instances longer.
 */
const struct ctl_registry *ctl_catalog_lock(struct ctl_catalog *catalog);
void ctl_catalog_unlock(struct ctl_catalog *catalog);

/** Whether the log exists, as far as this daemon knows. Takes no lock. */
bool ctl_catalog_exists(struct ctl_catalog *catalog);

/**
 * Append a record and wait until this daemon has applied it. Concurrent calls share writes.
 * Creates the log if there is none, so submit nothing but registrations until it exists. If the
 * log cannot be created, the result is a refusal with the problem "services-unavailable".
 * @param ret_result  on QR_OK; for ctl_ledger_result_fini.
 * Errors: as ctl_ledger_submit.
 */
QR_MUST_USE enum qr_error ctl_catalog_submit(struct ctl_catalog *catalog,
					     const struct ctl_ledger_record *record, qr_ns timeout,
					     struct ctl_ledger_result *ret_result);

/**
 * Wait until the registry has all that was committed before this call (linearizable). Concurrent
 * calls share one question to the log. Also QR_OK when there is no log.
 * Errors: QR_NO_QUORUM, QR_TIMED_OUT; QR_VERSION: the log has records of a later version.
 */
QR_MUST_USE enum qr_error ctl_catalog_catch_up(struct ctl_catalog *catalog, qr_ns timeout);

/**
 * Wait until the registry's index differs from `index`. It is lower only if the log was lost and
 * made anew. Changes of other services rarely end the wait, so thousands can wait at once; the
 * caller looks whether its service has changed.
 * @param service  NULL: any.
 * Errors: QR_TIMED_OUT.
 */
QR_MUST_USE enum qr_error ctl_catalog_wait_for(struct ctl_catalog *catalog, const char *service,
					       uint64_t index, qr_ns timeout);

/**
 * For a thread that polls: add 1 to a non-blocking eventfd whenever records were applied, also
 * those that leave the index as it is. One at a time: pass -1 before closing it.
 */
void ctl_catalog_notify(struct ctl_catalog *catalog, int event_fd);

/**
 * The health of the local copy. Its age is now - `confirmed` (0: never confirmed, so the copy may
 * be a stale snapshot); the daemon confirms it every 400 ms. Without a log, `exists` is false and
 * the rest describes the control log, which says that there is none.
 */
void ctl_catalog_look(struct ctl_catalog *catalog, struct ctl_ledger_health *ret_health);

/** Sets daemon->catalog. Prints the cause of an error. */
QR_MUST_USE enum qr_error ctl_catalog_start(struct ctl_daemon *daemon);
/** NULL is fine. */
void ctl_catalog_stop(struct ctl_catalog *catalog);

#endif
