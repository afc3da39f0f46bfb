/* Keeps `quorate-log archive serve` running, through which the node reads offloaded records. */
#ifndef CTL_ARCHIVE_SERVER_H
#define CTL_ARCHIVE_SERVER_H

#include "control/daemon/runtime/daemon.h"
#include "control/shared/base/thread.h"

/** The owner zeroes this, and sets the first two fields. */
struct ctl_archive_server {
	const struct ctl_daemon *daemon;
	/** Called on `thread`. `group` is 0 if the failure concerns no partition. */
	void (*on_failure)(struct ctl_archiver *archiver, qr_group group, const char *cause);

	json_t *order;
	struct ctl_thread thread;
};

/** Start the program, or restart it if `order` has another URL, key or timeline. */
void ctl_archive_server_run(struct ctl_archive_server *server, const json_t *order);
void ctl_archive_server_stop(struct ctl_archive_server *server);

#endif
