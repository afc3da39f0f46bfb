/*
 * What waits for the audit log. Changes through the API go one by one and at once. All else can be
 * repeated at will by whoever causes it, so it is folded: entries that differ only in their time
 * are one with a count, a lane has few places, and it is written only so often. The first refusal
 * or change of a kind is written promptly; its repeats are written together ten minutes later.
 *
 * Pure but for memory; the caller brings the time and the lock.
 */
#ifndef CTL_GATE_BACKLOG_H
#define CTL_GATE_BACKLOG_H

#include "control/daemon/http/server.h"

#define CTL_BACKLOG_BURST 60 /* times that a folded lane is written a second apart, after a rest */

enum ctl_backlog_lane {
	CTL_BACKLOG_CHANGES,   /* 4096 places */
	CTL_BACKLOG_DATA,      /* changes at nodes and gateways, which programs repeat: 1024 */
	CTL_BACKLOG_GRANTED,   /* tickets, logins and their tokens: 256, each 5 seconds */
	CTL_BACKLOG_KNOWN,     /* refusals of subjects: likewise */
	CTL_BACKLOG_STRANGERS, /* other refusals: 64, each minute */
	CTL_BACKLOG_LANES
};

/** A text that is empty stands for none. */
struct ctl_audit_entry {
	uint64_t time_ms; /* of the first */
	uint64_t count;	  /* 0 in a lane: the entry was written, and has no repeats yet */
	qr_ns held_until; /* in a lane: repeats wait until then */
	qr_node node;
	char subject[CTL_HTTP_SUBJECT_MAX + 1];
	char from[64];
	char action[32];
	char object[160];
	char result[32];
};

/** Begins as zeros. */
struct ctl_backlog {
	struct ctl_backlog_queue {
		struct ctl_audit_entry *entries;
		uint32_t count;
		struct ctl_audit_entry overflow; /* counts those that found no place */
		qr_ns taken;			 /* last */
		qr_ns rested;			 /* when it has its whole burst again */
	} lanes[CTL_BACKLOG_LANES];
};

/** @return false: the lane is full, and the entry is only counted. */
bool ctl_backlog_add(struct ctl_backlog *backlog, enum ctl_backlog_lane lane,
		     const struct ctl_audit_entry *entry);
/** When something is to be written; UINT64_MAX: nothing waits. */
qr_ns ctl_backlog_due(const struct ctl_backlog *backlog);
/**
 * The records that are due, the oldest first: a new array. A change takes all others along.
 * @param now  UINT64_MAX: all that waits.
 */
json_t *ctl_backlog_take(struct ctl_backlog *backlog, qr_ns now);
void ctl_backlog_fini(struct ctl_backlog *backlog);

/** A record, with the `offset` that a reader adds. */
extern const struct ctl_resource ctl_audit_record;

#endif
