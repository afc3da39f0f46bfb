/*
 * What the routes of the API are given, without a cluster: nodes 1 to 4 with one core each, log
 * "events" with two partitions on 1, 2 and 3 and on standby on 4, and a control log that is the
 * real state machine over memory. Stands in for control/daemon/{watch,ledger}.h and the metrics.
 *
 * Logs that are created are hosted by their founders at once, and the lowest one that is up leads.
 */
#ifndef TESTS_UNIT_CONTROL_FAKE_DAEMON_H
#define TESTS_UNIT_CONTROL_FAKE_DAEMON_H

#include "control/daemon/runtime/daemon.h"

#include <pthread.h>
#include <stdatomic.h>

struct ctl_ledger {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct ctl_state *state;
	json_t *events;
	atomic_bool exists;
	atomic_bool silent;	/* takes nothing, and does not tell its end */
	atomic_uint unanswered; /* records that were submitted meanwhile */
};

struct ctl_watch {
	struct ctl_ledger *ledger;
	const struct dp_config *config;
	_Atomic qr_nodes away;
	_Atomic qr_group stranger; /* hosted as "lost/0", and the state does not know it; 0: none */
	_Atomic qr_nodes cramped;  /* have 1 MiB of their disks free; the others do not tell */
	_Atomic qr_nodes busy;	   /* Their partitions have leaders, but do not close. */
	atomic_uint uploads;	   /* requests that the archive fulfils before it fails */
	atomic_bool lacks_end;	   /* The archive has not fulfilled the latest request. */
	atomic_uint closed;	   /* partitions, ever */
	atomic_uint taken;	   /* pictures that were not released */
};

struct ctl_catalog {
	pthread_mutex_t lock;
	struct ctl_registry *registry;
	struct ctl_ledger *control;
};

struct fake_daemon {
	struct ctl_catalog catalog;
	struct ctl_daemon daemon;
	struct dp_config config;
	struct ctl_ledger ledger;
	struct ctl_watch watch;
};

void fake_daemon_start(struct fake_daemon *fake);
void fake_daemon_stop(struct fake_daemon *fake);

#endif
