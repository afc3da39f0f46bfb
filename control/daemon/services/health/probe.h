/*
 * A probe: one check of an instance, or one look at another daemon. The warden asks for it, and the
 * prober carries it out.
 */
#ifndef CTL_SERVICES_HEALTH_PROBE_H
#define CTL_SERVICES_HEALTH_PROBE_H

#include "control/shared/registry/instance.h"

struct ctl_probe {
	const struct ctl_instance *instance; /* a reference; NULL: it is for `peer` */
	qr_node peer;
	bool is_slow; /* the instance's last check ran into its timeout */
	qr_ns started;
	qr_ns timeout;
};

/** Instances that hang get only a share of the room, so they do not delay the others. */
enum ctl_probe_room {
	CTL_PROBE_ROOM_PEERS, /* always there */
	CTL_PROBE_ROOM_QUICK, /* also for instances that are not slow */
	CTL_PROBE_ROOM_ALL,
};

enum ctl_probe_outcome {
	CTL_PROBE_PASSED,
	CTL_PROBE_UNWELL, /* it answered with a status other than 2xx */
	CTL_PROBE_FAILED,
	CTL_PROBE_TIMED_OUT,
	CTL_PROBE_VOID, /* this daemon could not try, which says nothing about the instance */
};

struct ctl_probe_result {
	enum ctl_probe_outcome outcome;
	char cause[CTL_INSTANCE_CAUSE_MAX + 1]; /* ASCII; the same trouble gives the same text */
};

#endif
