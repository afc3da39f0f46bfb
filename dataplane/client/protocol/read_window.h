/* How much a fetcher asks for at a time, and at which pace. Pure. Not for users. */
#ifndef DP_CLIENT_PROTOCOL_READ_WINDOW_H
#define DP_CLIENT_PROTOCOL_READ_WINDOW_H

#include "dataplane/transport/cubic.h"

struct dp_read_window {
	struct dp_cubic cubic;
	uint32_t max_bytes;
	qr_ns rtt_ns; /* the shortest round trip to the replica; 0: not known */
};

struct dp_read_window dp_read_window_initial(uint32_t first_bytes, uint32_t max_bytes);

static inline uint32_t dp_read_window_bytes(const struct dp_read_window *window)
{
	return (uint32_t)window->cubic.window_bytes;
}

/** The time between two bursts of an answer of `size_bytes`; 0: the node need not pause. */
qr_ns dp_read_window_pause(const struct dp_read_window *window, uint32_t size_bytes);
void dp_read_window_sample(struct dp_read_window *window, qr_ns rtt_ns);
/** An answer that filled the window has arrived without loss, `elapsed_ns` after its request. */
void dp_read_window_grow(struct dp_read_window *window, qr_ns elapsed_ns);
/** A part of an answer was lost. */
void dp_read_window_shrink(struct dp_read_window *window);

#endif
