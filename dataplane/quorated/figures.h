/*
 * What the cores of a node have counted and measured since the start, for monitoring: raw, so that
 * whoever asks makes rates and quantiles of it. `figures NODE N` on the administration socket; the
 * control daemon asks at every scrape.
 *
 * Items, a line each, core by core; as many as fit, from number N on:
 *
 *   core 0 recovered 1 rx_datagrams 812 rx_bytes 91022 ...    names and values
 *   drops 0 malformed 0 version 0 ...                         reasons and datagrams
 *   times 0 disk 8813240 49152:17 65536:3                     sum in ns, then BOUND:COUNT
 *   group 7 core 0 window 16777216 used 4096 ready 2
 *   next 17                                                   there is more: ask for it
 *
 * COUNT durations were below BOUND ns and not below the bound before it; a bound is a power of two
 * or one and a half times that, the last one (2^40) also has all that is above. Bounds without a
 * duration are left out. `times` are the stages of an append (rx, batch, disk, quorum, ack) and how
 * long the device took (device_write: durable, device_read: of segments).
 *
 * Names are only ever added: take those that you know.
 */
#ifndef DP_QUORATED_FIGURES_H
#define DP_QUORATED_FIGURES_H

#include "dataplane/lcore/observe.h"

/** The stages of an append, as `times` and telemetry name them. */
extern const char *const dp_figures_stages[WIRE_STAGES];

/** Hand every counter of a core (dataplane/node/counters.h) to `take`. Any thread. */
void dp_figures_count(const struct dp_core_view *view,
		      void (*take)(void *context, const char *name, uint64_t value), void *context);

/**
 * @param node  is hosted.
 * @param text  ends in 0; holds any line, which is below 4 KiB.
 * Context: the main thread; loads counters, and disturbs no poll loop.
 */
void dp_figures_print(struct dp_process *process, qr_node node, uint64_t first, char *text,
		      size_t text_bytes);

#endif
