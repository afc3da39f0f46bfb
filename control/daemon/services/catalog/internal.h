/*
 * The catalog between its parts: catalog.c has the calls, copy.c the ledger's machine and its
 * snapshot file, founding.c creates the log, upkeep.c fits checkpoints to the retention.
 *
 * Order of locks: the services ledger's, then the catalog's. Callers may take the control ledger's
 * while they hold the registry, so nothing here takes a lock while it holds the control state.
 */
#ifndef CTL_SERVICES_CATALOG_INTERNAL_H
#define CTL_SERVICES_CATALOG_INTERNAL_H

#include "control/daemon/ledger/machine.h"
#include "control/daemon/runtime/daemon.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/services/catalog/checkpoint.h"

#include <pthread.h>

#define CTL_CATALOG_BELLS 256

/** For the threads that wait for the services whose names have one hash. */
struct ctl_catalog_bell {
	pthread_cond_t rung;
	uint64_t index; /* of their newest change, or above */
};

struct ctl_catalog {
	struct ctl_daemon *daemon;
	struct ctl_ledger *ledger;
	struct ctl_registry *empty; /* shown while there is no log */
	_Atomic bool exists;	    /* written under `lock` */
	_Atomic bool is_unsure; /* the log may have many records that this daemon has not counted */

	pthread_mutex_t lock;	/* over all that follows */
	pthread_cond_t changed; /* there is room, the log exists, or a founder is done */
	bool is_founding;
	uint64_t retention_bytes;
	uint64_t behind_base_bytes; /* cost of the records that a new daemon needs */
	uint64_t flying_bytes;	    /* cost of what is being submitted */
	uint64_t index;
	struct ctl_catalog_bell any;
	struct ctl_catalog_bell bells[CTL_CATALOG_BELLS];
	int event_fd; /* of ctl_catalog_notify; -1: none */
};

/* ---- copy.c ---- */

extern const struct ctl_ledger_machine ctl_catalog_machine;

/* ---- founding.c ---- */

/** Whether nodes have the log, whatever the control state says. Call it after a catch-up. */
bool ctl_catalog_is_on_nodes(const struct ctl_daemon *daemon, qr_ns until);
/**
 * Have the control state get the log.
 * @param ret_refusal  on QR_OK: NULL, or the cause and the next step, to free().
 * Errors: QR_NO_QUORUM, QR_TIMED_OUT.
 */
QR_MUST_USE enum qr_error ctl_catalog_found(const struct ctl_daemon *daemon, qr_ns until,
					    char **ret_refusal);

/* ---- upkeep.c: functions of the machine; the ledger's context is the catalog ---- */

bool ctl_catalog_checkpoint_is_due(struct ctl_ledger *ledger);
QR_MUST_USE enum qr_error ctl_catalog_make_room(struct ctl_ledger *ledger, uint64_t written_bytes);

/** Nanoseconds from now until then; 0: it has passed. */
qr_ns ctl_catalog_left(qr_ns until);

#endif
