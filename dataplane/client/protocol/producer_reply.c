/*
 * What nodes answer to a producer.
 *
 * An answer to a chunk is true whoever sends it: committed is committed. So is one that says that
 * other records have the chunk's place: a copy of this client sent them, or this client before its
 * machine was put back. Everything else is the view of one node and counts only from the one that
 * is being asked, about a chunk that is unanswered.
 *
 * `expected` says what a leader has: it places the window after a probe, and shows a loss.
 */
#include "consensus/wire/throttle.h"
#include "dataplane/client/protocol/internal.h"

static qr_ns now_of(const struct dp_producer *producer)
{
	return producer->client->now_ns;
}

static bool from_target(const struct dp_producer *producer, qr_node from)
{
	return from == producer->route.target;
}

/** The number of the unanswered chunk that starts at `sequence`; `closed` if there is none. */
static uint64_t find(struct dp_producer *producer, uint64_t sequence)
{
	uint64_t number = producer->first;

	while (number < producer->closed &&
	       dp_producer_chunk(producer, number)->sequence != sequence)
		number++;
	return number;
}

#define LOWER_TIMES 3 /* so often an old answer does not come */

/** Asking again, or another node, would not help. Everything else is one node's trouble. */
static bool is_final(enum qr_error status)
{
	return status == QR_EXPIRED || status == QR_DENIED || status == QR_TOO_LARGE ||
	       status == QR_MALFORMED || status == QR_STALE || status == QR_UNSUPPORTED ||
	       status == QR_FENCED || status == QR_ABORTED || status == QR_CONFIG;
}

/* ---- opening ---- */

/**
 * Numbers grow with the log: a lower one is that of an old answer, or of a leader of before. Only a
 * log that was restored gives lower ones for good.
 */
static bool is_outdated(struct dp_producer *producer, uint64_t session)
{
	if (session >= producer->session)
		return false;
	producer->lower_times = session == producer->lower_session ? producer->lower_times + 1 : 1;
	producer->lower_session = session;
	return producer->lower_times < LOWER_TIMES;
}

static void opened(struct dp_producer *producer, qr_node from,
		   const struct wire_session_reply *reply)
{
	/* Nothing is in flight: a session that took the place of an expired one gets all the rest.
	 */
	if (producer->session != reply->session && !wire_session_is_relayed(producer->nonce))
		producer->session_first = producer->completed_sequence;
	producer->is_proven &= producer->session == reply->session;
	producer->session = reply->session;
	producer->state = DP_PRODUCER_OPEN;
	producer->heard_ns = now_of(producer);
	if (reply->window_chunks < producer->window_chunks && !wire_is_throttled(reply->retry_us))
		producer->window_chunks = reply->window_chunks;
	if (reply->record_max_bytes < producer->node_max_bytes)
		producer->node_max_bytes = reply->record_max_bytes;
	dp_producer_allow(producer, producer->log_max_bytes);
	if (reply->chunk_max_bytes < producer->chunk_max_bytes && reply->chunk_max_bytes >= 64)
		producer->chunk_max_bytes = reply->chunk_max_bytes;
	if (qr_nodes_has(producer->route.replicas, from))
		producer->route.target = from;
	if (producer->route.timeouts == 0) {
		dp_route_sample(producer->client, &producer->route,
				now_of(producer) - producer->asked_ns);
	}
	producer->route.timer_at = 0;
	producer->route.hold_until = 0;
	dp_route_progress(producer->client, &producer->route);
}

void dp_producer_opened(struct dp_producer *producer, qr_node from,
			const struct wire_session_reply *reply)
{
	struct dp_client *client = producer->client;

	if (producer->state != DP_PRODUCER_OPENING)
		return;
	if (reply->status == QR_OK) {
		if (!is_outdated(producer, reply->session) &&
		    !dp_conditions_intercept(producer, reply))
			opened(producer, from, reply);
		return;
	}
	if (!from_target(producer, from) || dp_conditions_intercept(producer, reply))
		return;
	if (reply->status == QR_NOT_LEADER) {
		(void)dp_route_not_leader(client, &producer->route, from, reply->leader,
					  now_of(producer));
	} else if (reply->status == QR_BUSY || reply->status == QR_NO_SPACE) {
		dp_route_later(client, &producer->route, reply->status, reply->retry_us,
			       now_of(producer));
	} else if (is_final(reply->status)) {
		dp_producer_end(producer, reply->status);
	} else {
		dp_route_refused(client, &producer->route, reply->status, now_of(producer));
	}
}

/* ---- chunks ---- */

static bool is_same(const struct dp_producer *producer, const struct dp_chunk *chunk,
		    const struct wire_answer *answer)
{
	return chunk->count == answer->count && (answer->crc == 0 || chunk->crc == answer->crc ||
						 wire_session_is_relayed(producer->nonce));
}

/**
 * Note the answers.
 * @param ret_stale  whether a chunk's place in the log was taken by another one.
 * @return whether there was a new one.
 */
static bool take_answers(struct dp_producer *producer, const struct wire_chunk_reply *reply,
			 bool *ret_stale)
{
	uint64_t number = producer->first;
	const struct dp_chunk *newest = NULL;
	bool any = false;

	*ret_stale = false;
	for (uint32_t i = 0; i < reply->answer_count; i++) {
		const struct wire_answer *answer = &reply->answers[i];
		struct dp_chunk *chunk;

		/* They usually come in order: go on where the last one was found. */
		if (number == producer->closed ||
		    dp_producer_chunk(producer, number)->sequence != answer->sequence)
			number = find(producer, answer->sequence);
		if (number == producer->closed)
			continue;
		chunk = dp_producer_chunk(producer, number++);
		if (chunk->answered || chunk->sends == 0)
			continue;
		if (!is_same(producer, chunk, answer)) {
			*ret_stale = true;
			continue;
		}
		chunk->answered = true;
		chunk->offset = answer->offset;
		any = true;
		dp_rtt_sample(&producer->client->scheduler.rtt, now_of(producer) - chunk->first_ns);
		if (chunk->sends == 1) /* else it is not known which copy is answered (Karn) */
			newest = chunk;
	}
	if (newest != NULL) {
		dp_route_sample(producer->client, &producer->route,
				now_of(producer) - newest->sent_ns);
	}
	return any;
}

/** The timer runs while something is in flight. */
static void restart_timer(struct dp_producer *producer)
{
	if (producer->next == producer->first) {
		producer->route.timer_at = 0;
	} else {
		dp_route_wait(&producer->route, now_of(producer));
	}
}

/**
 * Where the window goes on when the target has everything below `expected`.
 * @return false if it cannot have that: it was answered long ago, or never sent.
 */
static bool place_of(struct dp_producer *producer, uint64_t expected, uint64_t *ret_number)
{
	*ret_number = find(producer, expected);
	if (*ret_number == producer->closed &&
	    expected != producer->next_sequence - producer->open_count)
		return false;
	return *ret_number == producer->first ||
	       dp_producer_chunk(producer, *ret_number - 1)->sends != 0;
}

/** How long after a chunk was sent a reply may still not know of it. */
static qr_ns patience(const struct dp_producer *producer)
{
	const struct dp_leader_route *route = &producer->route;
	qr_ns most = producer->client->config.retransmit_max_ns;
	qr_ns spread = qr_later(4 * route->rtt.variation, route->rtt.smoothed / 4);

	if (route->rtt.smoothed == 0)
		return route->rto;
	return qr_earlier(route->rtt.smoothed + spread, most);
}

/** @param was_confirmed  before this reply: more than a probe was in flight. */
static void resume(struct dp_producer *producer, uint64_t expected, bool was_confirmed, bool is_gap)
{
	qr_ns now_ns = now_of(producer);
	uint64_t number;

	if (!place_of(producer, expected, &number))
		return;
	if (!was_confirmed) {
		producer->expected = expected;
		dp_producer_rewind(producer, number, false);
		return;
	}
	if (expected < producer->expected || number >= producer->next)
		return; /* overtaken by a later reply; or all that was sent is there */
	producer->expected = expected;
	/* Every chunk behind a gap reports it: mend it once in a round trip. */
	if (expected == producer->mended && now_ns < producer->gap_until)
		return;
	/* A reply that is no complaint may have left before the chunk came. */
	if (!is_gap &&
	    (dp_producer_has_receipts(producer) ||
	     now_ns - dp_producer_chunk(producer, number)->sent_ns <= patience(producer)))
		return;
	producer->mended = expected;
	producer->gap_until = now_ns + patience(producer);
	dp_producer_rewind(producer, number, true);
}

/** The target answers a query: it lacks some of the chunk that it expects. */
static void resend(struct dp_producer *producer, uint64_t number)
{
	struct dp_chunk *chunk = dp_producer_chunk(producer, number);

	if (number >= producer->next || chunk->unreceipted_bytes != 0)
		return; /* the rest is on its way */
	chunk->needs_resend = true;
	dp_producer_rewind(producer, number, false);
	restart_timer(producer);
}

/** The target refuses the chunk for now. */
static void hold(struct dp_producer *producer, const struct wire_chunk_reply *reply)
{
	uint64_t number = find(producer, reply->sequence);

	if (number > producer->next || number == producer->closed)
		return; /* one before it was refused already */
	if (wire_is_throttled(reply->refusal.retry_us))
		producer->throttled_ns = now_of(producer);
	dp_producer_rewind(producer, number, false);
	dp_route_later(producer->client, &producer->route, reply->status, reply->refusal.retry_us,
		       now_of(producer));
	producer->route.confirmed = false; /* a probe first: not a window of refusals each time */
	restart_timer(producer);
}

/**
 * The session has expired. Whether that was before any of the unanswered chunks came: the oldest
 * was sent first within the time for which the leader can tell. Half of it, for its clock is
 * another one.
 */
static bool is_not_in_log(struct dp_producer *producer, uint32_t quiet_us)
{
	for (uint64_t number = producer->first; number < producer->closed; number++) {
		const struct dp_chunk *chunk = dp_producer_chunk(producer, number);

		if (chunk->answered || (chunk->sends != 0 && now_of(producer) - chunk->first_ns >=
								     (qr_ns)quiet_us * 1000 / 2))
			return false;
	}
	return true;
}

/** All that is unanswered goes to another session, as if it had never been sent. */
static void open_anew(struct dp_producer *producer)
{
	for (uint64_t number = producer->first; number < producer->closed; number++)
		dp_producer_chunk(producer, number)->sends = 0;
	dp_producer_rewind(producer, producer->first, false);
	producer->route.timer_at = 0;
	producer->state = DP_PRODUCER_OPENING;
}

/**
 * The group does not take this chunk. Send nothing from it on, and wait for the answers to the
 * earlier ones: they may well be committed.
 */
static void stop_before(struct dp_producer *producer, uint64_t number, enum qr_error refusal)
{
	QR_ASSERT(number < producer->closed);
	if (number < producer->refused) {
		producer->refused = number;
		producer->refusal = refusal;
	}
	if (number < producer->next || (number == producer->next && producer->piece_at != 0))
		dp_producer_rewind(producer, number, false);
}

static void refused(struct dp_producer *producer, qr_node from,
		    const struct wire_chunk_reply *reply)
{
	struct dp_client *client = producer->client;
	uint64_t number = find(producer, reply->sequence);

	if (number >= producer->closed)
		return; /* of a copy that was answered meanwhile */
	if (reply->status == QR_UNSUPPORTED &&
	    dp_producer_chunk(producer, number)->kind >= WIRE_CHUNK_ATTRIBUTED) {
		stop_before(producer, number, QR_UNSUPPORTED);
	} else if (reply->status == QR_CONFLICT || reply->status == QR_FENCED) {
		producer->known_end = qr_later(producer->known_end, reply->refusal.end);
		stop_before(producer, number, reply->status);
	} else if (reply->status == QR_EXPIRED && producer->config.transactor == 0 &&
		   is_not_in_log(producer, reply->refusal.quiet_us)) {
		open_anew(producer);
	} else if (reply->status == QR_NOT_LEADER) {
		if (dp_route_not_leader(client, &producer->route, from, reply->refusal.leader,
					now_of(producer)))
			dp_producer_rewind(producer, producer->first, false);
	} else if (reply->refusal.is_held) {
		client->stats.busy++;
		producer->route.trouble = QR_BUSY;
		producer->held_ns = now_of(producer);
	} else if (reply->status == QR_BUSY || reply->status == QR_NO_SPACE ||
		   reply->status == QR_CHECKSUM) {
		client->stats.busy += reply->status == QR_BUSY;
		hold(producer, reply);
	} else if (is_final(reply->status)) {
		producer->expected = reply->expected;
		dp_producer_end(producer, reply->status);
	} else {
		dp_route_refused(client, &producer->route, reply->status, now_of(producer));
		dp_producer_rewind(producer, producer->first, false);
	}
}

/** True if a relayed session lacks records that come before all of this producer's own. */
static bool begins_after_gap(const struct dp_producer *producer,
			     const struct wire_chunk_reply *reply)
{
	return reply->status == QR_GAP && wire_session_is_relayed(producer->nonce) &&
	       !producer->is_proven && reply->sequence == producer->completed_sequence &&
	       reply->expected < reply->sequence;
}

/** The target speaks as the leader. A gap before what was committed long ago is of a past one. */
static void served(struct dp_producer *producer, const struct wire_chunk_reply *reply, bool any)
{
	bool was_confirmed = producer->route.confirmed;
	bool is_gap = reply->status == QR_GAP;
	uint64_t number;

	if (is_gap && !place_of(producer, reply->expected, &number))
		return;
	if (is_gap && reply->sequence == reply->expected && dp_producer_has_receipts(producer)) {
		resend(producer, number);
		return;
	}
	/*
	 * What was sent behind a chunk that is refused for now reports a gap in front of itself:
	 * that the leader waits for the very chunk that is the probe, or will be, tells nothing.
	 */
	if (is_gap && !any && !was_confirmed &&
	    (number == producer->next || number + 1 == producer->next))
		return;
	producer->client->stats.gaps += is_gap;
	if (any || is_gap) {
		enum qr_error trouble = any ? QR_OK : producer->route.trouble;

		dp_route_progress(producer->client, &producer->route);
		producer->route.trouble = trouble; /* which a gap does not end */
		producer->route.timer_at = 0;
	}
	if (producer->route.confirmed)
		resume(producer, reply->expected, was_confirmed, is_gap);
	restart_timer(producer);
}

/** Answers come in order, so one beyond the oldest chunk shows that a reply was lost. */
static void miss_answer(struct dp_producer *producer, const struct wire_chunk_reply *reply)
{
	QR_ASSERT(reply->answer_count != 0);
	if (!dp_producer_has_receipts(producer) || now_of(producer) < producer->gap_until ||
	    reply->answers[reply->answer_count - 1].sequence < producer->completed_sequence)
		return;
	producer->wants_query = true;
	producer->gap_until = now_of(producer) + patience(producer);
}

void dp_producer_replied(struct dp_producer *producer, qr_node from,
			 const struct wire_chunk_reply *reply)
{
	bool is_stale;
	bool any = take_answers(producer, reply, &is_stale);

	QR_ASSERT(producer->state == DP_PRODUCER_OPEN);
	producer->is_proven |= any;
	if (!is_stale && from_target(producer, from)) {
		if (begins_after_gap(producer, reply)) {
			producer->expected = reply->expected;
			dp_producer_end(producer, QR_GAP);
		} else if (reply->status == QR_OK || reply->status == QR_GAP) {
			served(producer, reply, any);
		} else {
			refused(producer, from, reply);
		}
	}
	if (any)
		producer->heard_ns = now_of(producer);
	if (any && producer->state == DP_PRODUCER_OPEN) {
		dp_producer_complete(producer);
		if (producer->next == producer->first)
			producer->route.timer_at = 0; /* the last one: nothing can be lost */
		miss_answer(producer, reply);
	}
	if (is_stale) {
		producer->expected = reply->expected;
		dp_producer_end(producer, QR_STALE);
	}
	if (producer->first > producer->refused)
		producer->refused = DP_NEVER; /* a leader took another copy of it */
	if (producer->first == producer->refused)
		dp_producer_end(producer, producer->refusal);
	dp_producer_charge(producer);
}
