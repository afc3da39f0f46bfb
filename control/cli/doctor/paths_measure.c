/*
 * Has the nodes send series of probes on all paths at once: small ones, full ones, and then sizes
 * in between where no full one passes. The receivers count them, so each direction is measured by
 * itself. A node sends a path's next probe only when it is asked again, which paces the test.
 */
#include "control/cli/doctor/paths.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/query.h"

#include "dataplane/keys/keys.h"

#include <poll.h>
#include <stdlib.h>

#define SMALL_PROBES 100u
#define LARGE_PROBES 32u
#define NARROWING 8u  /* of the sizes in question; below LARGE_PROBES, to allow for lost probes */
#define LATE_POLLS 10 /* without an arrival, before the missing probes count as lost */
#define POLL_MS 50

static void choose_probe(struct dp_ask *ask, uint16_t number)
{
	const struct ctl_path *path = ask->context;

	ask->path.number = number;
	ask->path.datagram_bytes = 0;
	if (number < path->count) {
		ask->path.datagram_bytes =
			(uint16_t)(path->low_bytes + (path->high_bytes - path->low_bytes) *
							     (number + 1u) / path->count);
	}
}

static void take_reply(struct dp_ask *ask, const struct dp_answer *answer)
{
	struct ctl_path *path = ask->context;

	if (path->sender.election_timeout_ns == 0)
		path->handed_over_before = answer->path.card.handed_over;
	path->sender = answer->path;
	choose_probe(ask, answer->path.series.sent);
	ask->done = ask->path.datagram_bytes == 0;
	ask->first++;
}

/* Send the rest of a series, and fetch its counts. */
static bool ask_all(struct ctl_paths *test, uint64_t series)
{
	struct dp_ask *asks = ctl_heap_take(test->count, sizeof(*asks));
	enum qr_error error;

	for (size_t i = 0; i < test->count; i++) {
		struct ctl_path *path = &test->paths[i];

		asks[i] = (struct dp_ask){.ip = path->from->ip,
					  .port = (uint16_t)(path->from->port + path->core),
					  .node = path->from->node,
					  .type = WIRE_PATH,
					  .path = {.series = series, .peer = path->to},
					  .context = path,
					  .done = path->is_abandoned};
	}
	error = ctl_query(test->cluster, asks, test->count, test->timeout, take_reply);
	for (size_t i = 0; i < test->count; i++)
		test->paths[i].is_abandoned |= !asks[i].done;
	free(asks);
	return error == QR_OK;
}

static bool run_series(struct ctl_paths *test)
{
	uint32_t missing = UINT32_MAX;
	uint64_t series;

	dp_keys_random(&series, sizeof(series));
	for (unsigned polls = 0; polls < LATE_POLLS && missing != 0; polls++) {
		uint32_t before = missing;

		(void)poll(NULL, 0, POLL_MS);
		if (!ask_all(test, series))
			return false;
		missing = 0;
		for (struct ctl_path *path = test->paths; path < test->paths + test->count;
		     path++) {
			missing += 2 * path->count - path->sender.series.echoed -
				   path->back->sender.series.received;
		}
		if (missing < before)
			polls = 0;
	}
	return true;
}

/* Take the results of a path's series, and plan its next one. Returns false if there is none. */
static bool advance(struct ctl_path *path, unsigned round)
{
	const struct wire_series *receiver = &path->back->sender.series;
	uint32_t max_bytes = path->sender.datagram_max;
	uint32_t span_bytes =
		round == 1 ? max_bytes : (path->high_bytes - path->low_bytes) / NARROWING;

	if (path->count == 0)
		return false;
	if (round == 0)
		path->small = path->sender.series;
	if (round == 0 || (round == 1 && receiver->received != 0)) {
		path->sent += path->count;
		path->arrived += receiver->received;
	}
	path->largest_bytes = (uint32_t)qr_later(path->largest_bytes, receiver->largest_bytes);
	path->low_bytes = round == 0 ? max_bytes : path->largest_bytes;
	path->high_bytes = (uint32_t)qr_earlier(path->low_bytes + span_bytes, max_bytes);
	path->count = LARGE_PROBES;
	if (path->arrived == 0 || path->largest_bytes >= max_bytes ||
	    (round > 1 && span_bytes == 0))
		path->count = 0;
	return path->count != 0;
}

static void add_pair(struct ctl_paths *test, const struct wire_endpoint *from,
		     const struct wire_endpoint *to)
{
	test->paths = ctl_heap_resize(test->paths, test->count + from->cores, sizeof(*test->paths));
	for (uint8_t core = 0; core < from->cores && core < to->cores; core++) {
		test->paths[test->count++] = (struct ctl_path){.from = from,
							       .to = to->node,
							       .core = core,
							       .count = SMALL_PROBES,
							       .low_bytes = WIRE_PROBE_MIN,
							       .high_bytes = WIRE_PROBE_MIN};
	}
}

bool ctl_paths_measure(struct ctl_paths *test, const struct ctl_cluster *cluster, qr_nodes nodes)
{
	const struct ctl_member *end = cluster->members + cluster->member_count;
	bool continues = true;

	for (const struct ctl_member *a = cluster->members; a < end; a++) {
		for (const struct ctl_member *b = cluster->members; b < end; b++) {
			if (a != b && qr_nodes_has(nodes, a->endpoint.node) &&
			    qr_nodes_has(nodes, b->endpoint.node))
				add_pair(test, &a->endpoint, &b->endpoint);
		}
	}
	for (size_t i = 0; i < test->count; i++) {
		struct ctl_path *path = &test->paths[i];

		path->back = test->paths;
		while (path->back->from->node != path->to || path->back->to != path->from->node)
			path->back++;
		path->back += path->core;
	}
	for (unsigned round = 0; continues && test->count != 0; round++) {
		if (!run_series(test))
			return false;
		continues = false;
		for (size_t i = 0; i < test->count; i++)
			continues |= advance(&test->paths[i], round);
	}
	return true;
}
