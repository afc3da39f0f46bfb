/*
 * The search for a time: a question that begins as TAIL and continues with READs of one append time
 * each. Append times never decrease along a log, so the search bisects the offsets.
 *
 * Invariant: kept records below `low` are older than the time, and those from `high` on are not.
 * Committed records never change, so any replica may answer any step. Retention can only raise
 * `low`.
 *
 * Offloaded records are probed last, so a recent time is found even while the archive is down.
 *
 * The search for DP_TIME_END reads no record. It adds a SEARCH for an impossible timestamp to its
 * TAIL, because the leader's intervals stop at the first undecided record.
 */
#include "dataplane/client/protocol/internal.h"

#define RECALL_PATIENCE_NS 1000000000u

static qr_offset middle(const struct dp_search *search)
{
	qr_offset low = search->offloaded_end < search->high
				? qr_later(search->low, search->offloaded_end)
				: search->low;

	return low + (search->high - low) / 2;
}

void dp_search_put(struct qr_writer *writer, const struct dp_pending *pending)
{
	const struct wire_read read = {
		.request = pending->request,
		.offset = middle(&pending->search),
		.attributes = true, /* with max_bytes 0: the time alone */
	};

	wire_put_read(writer, pending->question.group, &read);
}

static void ask_anew(struct dp_client *client, struct dp_pending *pending)
{
	pending->request = ++client->serial << DP_SLOT_BITS | (pending->request & DP_SLOT_MASK);
	pending->deadline_ns = 0;
	pending->route.timer_at = 0;
	pending->route.hold_until = 0;
	dp_route_progress(client, &pending->route);
}

/** End the search, or prepare its next step. */
static void step(struct dp_client *client, struct dp_pending *pending)
{
	const struct dp_search *search = &pending->search;

	if (search->low >= search->high) {
		client->answer.type = WIRE_RECORDS;
		client->answer.found = (struct dp_found){
			.offset = search->low,
			.start = search->start,
			.end = search->end > search->low ? search->end : search->low,
			.time_ns = search->time_ns,
		};
		dp_pending_end(client, pending, QR_OK);
		return;
	}
	pending->type = WIRE_READ;
	ask_anew(client, pending);
}

void dp_search_begin(struct dp_client *client, struct dp_pending *pending,
		     const struct wire_tail_reply *tail)
{
	const struct wire_interval *interval = &tail->interval;
	struct wire_search *wanted = &pending->question.search;
	struct dp_search *search = &pending->search;

	QR_ASSERT(pending->type == WIRE_TAIL);
	*search = (struct dp_search){
		.start = tail->start, .end = tail->end, .low = tail->start, .high = tail->end};
	if (interval->is_present && wanted->is_present)
		search->high = qr_earlier(qr_later(interval->end, tail->start), tail->end);
	if (tail->status == QR_DENIED) { /* a client that may not read can miss no record */
		wanted->is_present = false;
		ask_anew(client, pending);
	} else if (search->high < tail->end &&
		   qr_later(interval->first, wanted->from) < interval->end) {
		wanted->from = interval->end; /* the interval may end at a hole in the index */
		ask_anew(client, pending);
	} else {
		if (pending->question.time_ns == DP_TIME_END)
			search->low = search->high;
		step(client, pending);
	}
}

/** The replica cannot answer this step: it lags or is busy. */
static void ask_another(struct dp_client *client, struct dp_pending *pending,
			const struct wire_records *records)
{
	bool lags = records->status == QR_OK || records->status == QR_OUT_OF_RANGE;
	enum qr_error why = lags ? QR_BUSY : records->status;

	if (records->status == QR_BUSY && records->slice != 0) {
		dp_route_await_recall(client, &pending->route, records->slice);
		return;
	}
	dp_route_refused(client, &pending->route, why, client->now_ns);
}

void dp_search_received(struct dp_client *client, struct dp_pending *pending, qr_node from,
			const struct wire_records *records)
{
	struct dp_search *search = &pending->search;
	qr_offset probe = middle(search);

	client->answer.from = from;
	if (records->status == QR_OK && records->has_time && records->offset == probe &&
	    records->committed > probe) {
		if (records->time_ns >= pending->question.time_ns) {
			search->high = probe;
		} else {
			search->low = probe + 1;
		}
		search->time_ns = records->time_ns;
		step(client, pending);
	} else if (records->status == QR_OUT_OF_RANGE && records->offset > probe) {
		search->start = search->low = records->offset; /* retention has deleted the probe */
		step(client, pending);
	} else if (records->status == QR_BUSY && records->slice != 0 &&
		   probe >= search->offloaded_end) {
		search->offloaded_end = probe + 1;
		search->recalled_ns = client->now_ns;
		step(client, pending);
	} else if (search->may_lack_time && search->recalled_ns != 0 &&
		   client->now_ns > search->recalled_ns + RECALL_PATIENCE_NS) {
		search->high = search->low;
		step(client, pending);
	} else if (records->status == QR_DENIED) {
		dp_pending_end(client, pending, QR_DENIED);
	} else if (from == pending->route.target && pending->route.timer_at != 0) {
		ask_another(client, pending, records);
	}
}
