/*
 * What the cluster looks like: a thread asks every core of every node, and makes a picture of it
 * that never changes afterwards. It does so twice a second; with thousands of partitions every
 * 3 to 16 seconds, and every 25 while nobody takes a picture.
 */
#ifndef CTL_WATCH_WATCH_H
#define CTL_WATCH_WATCH_H

#include "control/shared/cluster/cluster.h"
#include "control/shared/cluster/health.h"
#include "control/shared/membership/view.h"

struct ctl_picture {
	uint64_t number;   /* grows by one with each */
	uint64_t taken_ms; /* since 1970 */
	qr_ns taken_ns;	   /* monotonic: when it was begun, so nothing in it is older */
	struct ctl_cluster *cluster;
	struct ctl_findings problems;
	struct ctl_findings warnings;
	struct ctl_member_views members; /* of all groups */
	bool is_doubtful; /* a node has only just fallen silent, and may be slow rather than gone */
	uint32_t references; /* the watch's */
};

/** The pause after routine work on all partitions, which keeps that work a small load. */
static inline qr_ns ctl_watch_pause(const struct ctl_picture *picture)
{
	return picture->cluster->partition_count * (qr_ns)500000;
}

struct ctl_watch;

/** @param target  read until return. Errors: QR_IO, QR_NO_MEMORY. The first picture is there. */
QR_MUST_USE enum qr_error ctl_watch_start(const struct ctl_target *target,
					  struct ctl_watch **ret_watch);
/** From now on, print each change of the verdict on this node. Any thread. */
void ctl_watch_report(struct ctl_watch *watch, qr_node node);
/** All pictures have been released. NULL is fine. */
void ctl_watch_stop(struct ctl_watch *watch);

/**
 * Add the partitions that the configuration does not name, with ctl_cluster_add. Called in the
 * watch's thread before each picture.
 */
typedef void (*ctl_watch_more)(void *context, struct ctl_cluster *cluster);
/** From the next picture on; NULL: none, and none is being called when this returns. Any thread. */
void ctl_watch_add_logs(struct ctl_watch *watch, ctl_watch_more more, void *context);

/**
 * The newest picture; to ctl_watch_release. After a time in which nobody looked it may wait for a
 * new one, so not under the ledger's lock. Any thread.
 */
const struct ctl_picture *ctl_watch_take(struct ctl_watch *watch);
/** Likewise, however old it is: for routine looks, which shall not keep the nodes busy. */
const struct ctl_picture *ctl_watch_peek(struct ctl_watch *watch);
void ctl_watch_release(struct ctl_watch *watch, const struct ctl_picture *picture);
/**
 * The first picture that was begun after this call, which does not wait for its turn; NULL after
 * `timeout` plus ctl_watch_pause. To be released. Any thread.
 */
const struct ctl_picture *ctl_watch_next(struct ctl_watch *watch, qr_ns timeout);
/**
 * A picture for a lasting decision: the next one that is not doubtful. If one takes longer than
 * `timeout`, the newest. To be released. Any thread.
 */
const struct ctl_picture *ctl_watch_settled(struct ctl_watch *watch, qr_ns timeout);
/**
 * Poll all nodes now, and wait for followers to catch up (ctl_verdict_settle).
 * To ctl_cluster_destroy; NULL if it has failed. Takes up to several seconds. Any thread.
 */
struct ctl_cluster *ctl_watch_survey(struct ctl_watch *watch, qr_ns timeout);

#endif
