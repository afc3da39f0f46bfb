/*
 * The inside of the warden, for its own files.
 */
#ifndef CTL_SERVICES_HEALTH_INTERNAL_H
#define CTL_SERVICES_HEALTH_INTERNAL_H

#include "consensus/base/prng.h"
#include "control/daemon/services/health/tracks.h"
#include "control/daemon/services/health/warden.h"

/** Another daemon. */
struct ctl_peer {
	qr_ns last_live; /* it may have accepted renewals until about then */
	uint64_t doubt;	 /* the open doubt about it */
	qr_ns doubt_seen;
	qr_ns probe_at;
	bool is_probing;
	enum ctl_probe_outcome hint; /* of the last probe */
	bool is_suspect;	     /* this daemon wants to doubt it */
	qr_ns doubted;		     /* when this daemon last did */
	qr_ns doubt_pause;	     /* until it may again */
};

struct ctl_warden {
	qr_node node;
	struct qr_prng prng;
	struct ctl_warden_moment at;	     /* its registry is valid only during a call */
	struct ctl_registry_daemons daemons; /* as last seen */
	uint64_t index;			     /* of the last change that was followed */
	qr_ns turned;
	qr_ns resumed; /* the last interruption ended then */
	/* Numbers of accepted reports; until they are reached, a report may still be applied: */
	uint64_t first_fence; /* one of an earlier process; 0: not known yet */
	uint64_t fence;	      /* any of this node */

	struct ctl_tracks tracks;
	struct ctl_track_queue news;
	struct ctl_track_queue quick; /* their checks wait for room */
	struct ctl_track_queue slow;  /* likewise */
	struct ctl_peer peers[QR_NODE_MAX + 1];
	struct ctl_health_figures figures;
};

enum ctl_wish_kind {
	CTL_WISH_NONE,
	CTL_WISH_PROBE,
	/* the others need a report: */
	CTL_WISH_HOLD,
	CTL_WISH_LAPSE,
	CTL_WISH_VERDICT,
	CTL_WISH_REMOVAL,
};

/** What an instance needs next. */
struct ctl_wish {
	enum ctl_wish_kind kind;
	qr_ns due;	/* it needs that from then on; with NONE: look again then */
	qr_node holder; /* LAPSE */
};

/* warden.c */
bool ctl_warden_is_in_touch(const struct ctl_warden *warden);
/** Bring a track up to date, and queue or schedule it. @return false: it was removed. */
bool ctl_warden_review(struct ctl_warden *warden, struct ctl_track *track,
		       struct ctl_wish *ret_wish);
/** The track of an instance as the registry has it now; made if there is none. */
struct ctl_track *ctl_warden_track(struct ctl_warden *warden, const struct ctl_instance *instance);
bool ctl_warden_is_assigned(const struct ctl_warden *warden, const struct ctl_track *track);
/** When a critical instance may be removed, if its check does not object. */
struct ctl_wish ctl_warden_removal(const struct ctl_warden *warden, const struct ctl_track *track);

/* leases.c, checks.c */
struct ctl_wish ctl_leases_wish(const struct ctl_warden *warden, const struct ctl_track *track);
struct ctl_wish ctl_checks_wish(struct ctl_warden *warden, struct ctl_track *track);

/* peers.c */
/** Before warden->daemons becomes `daemons`. */
void ctl_peers_follow(struct ctl_warden *warden, const struct ctl_registry_daemons *daemons);
qr_nodes ctl_peers_to_doubt(const struct ctl_warden *warden);
qr_nodes ctl_peers_to_down(const struct ctl_warden *warden);
void ctl_peers_doubted(struct ctl_warden *warden, qr_node node);
bool ctl_peers_probe(struct ctl_warden *warden, qr_ns now, struct ctl_probe *ret_probe);
void ctl_peers_probed(struct ctl_warden *warden, qr_node node, enum ctl_probe_outcome outcome);

#endif
