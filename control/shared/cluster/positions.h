/*
 * Positions in a log: an offset for each partition. As text, a position is "0:15,1:40", or
 * "0:15,1:40@7" with the log's id.
 */
#ifndef CTL_CLUSTER_POSITIONS_H
#define CTL_CLUSTER_POSITIONS_H

#include "dataplane/client/quorate_records.h"

struct ctl_positions_query {
	const char *log;
	uint64_t partition; /* UINT64_MAX: all */
	uint64_t since_ns;  /* the first records from this append time on; UINT64_MAX: the ends */
	const char *text;   /* not NULL: instead of both, check this position in its partitions */
};

struct ctl_positions {
	uint64_t log_id;
	uint32_t count;
	struct quorate_position *at; /* by ascending partition; to free */
};

/**
 * Blocks. Where the text has a deleted offset, that is `next` minus `skipped`.
 * Returns an error of quorate_consumer_open or quorate_consumer_ready, with its reason.
 */
int ctl_positions_find(struct quorate_client *client, struct ctl_positions_query query,
		       struct ctl_positions *ret_positions);
/**
 * Remove each "@ID" from a position, and return the id, or 0 if there is none. An id that is
 * malformed or differs from the first stays in the text, which the library then refuses.
 */
uint64_t ctl_positions_cut_id(char *text);

#endif
