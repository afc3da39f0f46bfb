/*
 * What `quorate top` shows: rates out of two pictures of the cluster, sorted, as many lines as the
 * terminal has.
 */
#ifndef CTL_CLI_TOP_VIEW_H
#define CTL_CLI_TOP_VIEW_H

#include "control/shared/cluster/cluster.h"

#include <stdio.h>

enum ctl_top_order { CTL_TOP_BY_RATE, CTL_TOP_BY_LAG, CTL_TOP_BY_NAME };

struct ctl_top_view {
	const struct ctl_cluster *cluster;
	const struct ctl_cluster *before; /* at the look before; NULL: there was none */
	qr_ns span;			  /* between them */
	enum ctl_top_order order;
	unsigned columns; /* of the terminal; 0: any */
	unsigned lines;
};

/** How much a counter grew a second; 0 when it began anew, or `before` was never taken. */
double ctl_top_rate(uint64_t before, uint64_t now, qr_ns span);

void ctl_top_view_print(const struct ctl_top_view *view, FILE *stream);

#endif
