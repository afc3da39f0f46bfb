/*
 * Congestion control for reads. A fetcher has one request under way, so the size of that request
 * is its window, and follows CUBIC.
 *
 * The link idles for a round trip between two answers. To fill a long link, an answer must
 * therefore last several round trips, and no queue on the path holds that much. So the fetcher
 * asks the node to spread a large answer over up to SPREAD_TRIPS round trips. The window stops
 * growing when an answer takes much longer than that, because something else is then the limit.
 */
#include "dataplane/client/protocol/read_window.h"

#include "consensus/wire/wire.h"

#define FLOOR_BYTES (32u << 10)
#define UNPACED_BYTES (128u << 10)
#define TRIP_BYTES (256u << 10) /* an answer gets one more round trip for each such part */
#define STEP_BYTES (512u << 10)
#define SPREAD_TRIPS 3u
#define FULL_TRIPS 6u

static void clamp(struct dp_read_window *window)
{
	window->cubic.window_bytes =
		qr_earlier(qr_later(window->cubic.window_bytes, FLOOR_BYTES), window->max_bytes);
}

struct dp_read_window dp_read_window_initial(uint32_t first_bytes, uint32_t max_bytes)
{
	return (struct dp_read_window){
		.cubic = {.window_bytes = first_bytes < max_bytes ? first_bytes : max_bytes},
		.max_bytes = max_bytes,
	};
}

qr_ns dp_read_window_pause(const struct dp_read_window *window, uint32_t size_bytes)
{
	uint64_t paced_bytes = size_bytes > UNPACED_BYTES ? size_bytes - UNPACED_BYTES : 0;

	paced_bytes = qr_earlier(paced_bytes, (uint64_t)SPREAD_TRIPS * TRIP_BYTES);
	return window->rtt_ns * paced_bytes / TRIP_BYTES * WIRE_READ_BURST_BYTES / size_bytes;
}

void dp_read_window_sample(struct dp_read_window *window, qr_ns rtt_ns)
{
	if (window->rtt_ns == 0 || rtt_ns < window->rtt_ns)
		window->rtt_ns = rtt_ns;
}

void dp_read_window_grow(struct dp_read_window *window, qr_ns elapsed_ns)
{
	uint64_t before_bytes = window->cubic.window_bytes;
	/* An overshoot costs most of an answer again, so a large window does not double. */
	uint64_t step_bytes = before_bytes / 2 > STEP_BYTES ? before_bytes / 2 : STEP_BYTES;

	if (before_bytes >= UNPACED_BYTES && elapsed_ns > FULL_TRIPS * window->rtt_ns)
		return;
	dp_cubic_grow(&window->cubic, before_bytes, elapsed_ns, WIRE_DATAGRAM_MIN);
	window->cubic.window_bytes =
		qr_earlier(window->cubic.window_bytes, before_bytes + step_bytes);
	clamp(window);
}

void dp_read_window_shrink(struct dp_read_window *window)
{
	if (dp_read_window_bytes(window) <= FLOOR_BYTES)
		return;
	dp_cubic_shrink(&window->cubic, WIRE_DATAGRAM_MIN);
	clamp(window);
}
