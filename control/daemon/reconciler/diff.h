/*
 * Computes the difference between what a node knows and what the state says. It uses no socket,
 * clock or lock, and takes its memory from the heap.
 */
#ifndef CTL_RECONCILER_DIFF_H
#define CTL_RECONCILER_DIFF_H

#include "control/daemon/state/state.h"
#include "control/daemon/watch/watch.h"
#include "dataplane/lines/lines.h"

/** A node's answers to `log list`. Begins as zeros; free `logs`. */
struct ctl_listing {
	struct dp_spare_view spare;
	uint32_t count;
	struct dp_log_view *logs; /* ascending, once the last page is in */
};

/**
 * Take a page in.
 * @param page      behind its "ok"; is taken apart.
 * @param ret_next  where the next page begins; 0: this was the last one.
 * @return false: a partition's line makes no sense, so nobody may act by the listing.
 */
QR_MUST_USE bool ctl_listing_take(struct ctl_listing *listing, char *page, uint64_t *ret_next);

/** Returns NULL if the node does not know the group. */
const struct dp_log_view *ctl_listing_find(const struct ctl_listing *listing, qr_group group);

/** A partition of the state, as a node gets it. */
struct store_roster_log ctl_diff_row(const struct ctl_state_log *log, uint32_t partition);

/** Begins as zeros; to ctl_diff_fini. */
struct ctl_diff {
	uint64_t next;	     /* of the state that was compared */
	qr_group lost_below; /* for a node that lost its data: the first new number; else 0 */
	uint32_t close_count;
	qr_group *close;
	uint32_t open_count;
	struct store_roster_log *open;
	uint32_t failed;   /* partitions that are open and do not work there */
	char problem[256]; /* of the first of those */
	uint32_t leaving;  /* partitions that a host may leave: the picture says whether it does */
};

/**
 * @param state    what is to be.
 * @param picture  who belongs to what.
 */
void ctl_diff_find(const struct ctl_state *state, const struct ctl_picture *picture,
		   const struct ctl_listing *listing, struct ctl_diff *ret_diff);
void ctl_diff_fini(struct ctl_diff *diff);

/** The number of changes that the node needs. */
static inline uint32_t ctl_diff_size(const struct ctl_diff *diff)
{
	return (diff->lost_below != 0) + diff->close_count + diff->open_count;
}

/**
 * The next command that applies the diff, to free().
 * @param done  the number of changes in earlier commands; below ctl_diff_size.
 */
char *ctl_diff_command(const struct ctl_diff *diff, uint32_t *done);

/**
 * The version of the layout that a node has once it matches the state. Versions never fall: if the
 * control log was restored to an earlier offset, they continue in a new epoch.
 * @param seen  the node's version, read before the state caught up with the control log.
 * @param next  the state's next offset after that.
 */
uint64_t ctl_diff_layout_version(uint64_t seen, uint64_t next);
uint64_t ctl_diff_layout_epoch(uint64_t version);
/** The next offset of the state that a layout of this version has matched. */
uint64_t ctl_diff_layout_offset(uint64_t version);
/** The lines of `layout set` for the logs that the state knows as deleted; to free(). */
char *ctl_diff_print_deleted(const struct ctl_state *state);

/**
 * Nodes that came, moved or left, and that the node does not know so.
 * @param own     it is where its own configuration says.
 * @param listed  the answer to `node list`, behind its "ok"; is taken apart.
 * @return how many.
 */
uint32_t ctl_diff_find_nodes(const struct ctl_state *state, qr_node own, char *listed,
			     struct store_node ret_nodes[QR_NODE_MAX]);

#endif
