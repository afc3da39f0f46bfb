/*
 * Closing the partitions of a log before it is deleted (dataplane/node/leader/close.c). Closing
 * cannot be undone, so a caller first checks all partitions, and then closes those that are ready.
 * Trimming takes the same steps, with another entry.
 */
#ifndef CTL_MEMBERSHIP_CLOSE_H
#define CTL_MEMBERSHIP_CLOSE_H

#include "control/shared/cluster/cluster.h"

enum ctl_close_state {
	CTL_CLOSE_UNCHECKED,
	CTL_CLOSE_READY,  /* it has a leader, and all members can store the close entry */
	CTL_CLOSE_DONE,	  /* the close entry is committed */
	CTL_CLOSE_ABSENT, /* every host keeps answering that it has no replica */
	CTL_CLOSE_FAILED, /* see `status` and `node` */
};

struct ctl_closing {
	qr_group group;
	qr_nodes hosts;
	bool trims; /* instead of closing, delete the records before the offset `before` */
	qr_offset before;
	qr_nodes absent; /* hosts whose latest answer was that they have no replica */
	enum ctl_close_state state;
	/* QR_NOT_LEADER: no leader was found. Otherwise the answer of the leader `node`. */
	enum qr_error status;
	qr_node node;
	qr_node next; /* the node to ask next */
};

/**
 * Take every partition in the state `from` one step further: UNCHECKED to READY, or READY to DONE.
 * Those that do not get there end as ABSENT or FAILED. Blocks until then.
 * @param patience  gives up when no partition has made progress for so long.
 */
void ctl_close_advance(const struct ctl_cluster *cluster, struct ctl_closing *partitions,
		       uint32_t count, enum ctl_close_state from, qr_ns patience);
/**
 * Make the leaders of the READY partitions ask the archive for all their entries: each then shows
 * WIRE_ARCHIVE_ALL until it has the mark. Returns false if one refuses or does not answer.
 */
bool ctl_close_request_archive(const struct ctl_cluster *cluster,
			       const struct ctl_closing *partitions, uint32_t count,
			       uint64_t timeline);

#endif
