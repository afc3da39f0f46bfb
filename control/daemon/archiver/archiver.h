/* The thread that runs this node's rounds of the archive (docs/formats/archive.md). */
#ifndef CTL_ARCHIVE_ARCHIVER_H
#define CTL_ARCHIVE_ARCHIVER_H

#include "control/daemon/runtime/daemon.h"
#include "control/daemon/state/archive.h"
#include "control/shared/base/resource.h"

/** What this daemon's rounds in one timeline have found. */
struct ctl_archive_progress {
	char timeline[CTL_ARCHIVE_ID_BYTES];
	bool is_current;    /* the last round has read a point */
	uint64_t oldest_ms; /* after a loss, it may exceed the newest */
	uint64_t newest_ms;
	qr_group slowest;
	uint64_t silent; /* a silent timeline whose pins hold back deletions, or 0 */
	char damage[CTL_ARCHIVE_PROBLEM_BYTES]; /* the worst loss; empty: none */
	char gap[CTL_ARCHIVE_PROBLEM_BYTES]; /* the times that full disks have cost; empty: none */
	uint64_t requests;
	uint64_t uploaded_bytes;
};

/** Sets `daemon->archiver`. Errors: QR_NO_MEMORY, after printing the reason. */
QR_MUST_USE enum qr_error ctl_archiver_start(struct ctl_daemon *daemon);
/** Kills a running round. Accepts NULL. */
void ctl_archiver_stop(struct ctl_archiver *archiver);
/** All zeros if no round has run in this timeline. Any thread may call. */
struct ctl_archive_progress ctl_archiver_progress(struct ctl_archiver *archiver,
						  const char *timeline);
/** The failure of a recent recall, which the caller frees, or NULL. */
char *ctl_archiver_unreadable(struct ctl_archiver *archiver, qr_group *ret_group);
/** A new random id. */
struct ctl_text ctl_archive_draw_id(void);

/** The archive's status, as the API shows it; a new reference. Takes the ledger's lock. */
json_t *ctl_archive_status_json(const struct ctl_daemon *daemon);
extern const struct ctl_resource ctl_archive_resource;

#endif
