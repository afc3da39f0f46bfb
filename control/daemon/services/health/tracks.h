/*
 * What a daemon remembers about each instance that has a check, found by name and by time.
 */
#ifndef CTL_SERVICES_HEALTH_TRACKS_H
#define CTL_SERVICES_HEALTH_TRACKS_H

#include "control/shared/registry/instance.h"

#include <sys/queue.h>

TAILQ_HEAD(ctl_track_queue, ctl_track);

/** What counts for one registration: a new address or check starts it again. */
struct ctl_track_notes {
	qr_ns begun;
	/* TTL: */
	qr_ns renewed;	/* at this daemon, even if the log did not confirm it; 0: never */
	uint64_t fence; /* a report about it may still be applied until this many were accepted */
	/* HTTP and TCP: */
	qr_ns check_at;	   /* 0: another daemon checks it */
	qr_ns checked;	   /* 0: never */
	uint32_t passes;   /* in a row */
	uint32_t failures; /* in a row */
	uint32_t repeats;  /* failures in a row with this cause */
	char *cause;	   /* of the heap; NULL: none yet */
	bool is_probing;
	bool is_slow;
};

struct ctl_track {
	const struct ctl_instance *instance; /* a reference to the version last seen */
	struct ctl_track_notes notes;
	qr_ns since;  /* this daemon has seen its present health since then */
	bool is_mine; /* this daemon holds its lease or checks it, as last seen */

	qr_ns due;
	uint32_t position;		/* in the heap */
	struct ctl_track_queue *queue;	/* that it waits in; NULL: none */
	TAILQ_ENTRY(ctl_track) waiting; /* likewise */
};

/** All zeros is an empty set. */
struct ctl_tracks {
	void *tree;		 /* of tsearch(3) */
	struct ctl_track **heap; /* all tracks, the earliest `due` first */
	uint32_t count;
	uint32_t room;
};

/** By service and id. NULL: there is none. */
struct ctl_track *ctl_tracks_find(const struct ctl_tracks *tracks,
				  const struct ctl_instance *instance);
/** A track that is due at once. */
struct ctl_track *ctl_tracks_add(struct ctl_tracks *tracks, const struct ctl_instance *instance);
void ctl_tracks_remove(struct ctl_tracks *tracks, struct ctl_track *track);
/** Leaves an empty set. */
void ctl_tracks_clear(struct ctl_tracks *tracks);

void ctl_tracks_schedule(struct ctl_tracks *tracks, struct ctl_track *track, qr_ns due);
/** Make the tracks of a service due at once; NULL: all tracks. Linear. */
void ctl_tracks_wake(struct ctl_tracks *tracks, const char *service);

/** Move it to the end of a queue, unless it waits there already. NULL: out of its queue. */
void ctl_track_enqueue(struct ctl_track *track, struct ctl_track_queue *queue);

#endif
