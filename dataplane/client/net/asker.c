/*
 * Drives direct questions (protocol/question.c) for a blocking caller. Owns a machine, its socket
 * and its access, which keep their channels from one call to the next.
 *
 * The machine repeats, seals and matches the questions. This file decides when to start one, and
 * which refusals end it.
 */
#include "dataplane/client/internal/asker.h"

#include "consensus/base/assert.h"
#include "dataplane/client/net/udp.h"
#include "dataplane/keys/keys.h"

#include <stdlib.h>

#define LINE_BYTES 64u /* the alignment of an arena */
#define REPEAT_NS (100 * QR_MS)
#define PAGING_TIMEOUTS 10
#define FRESH_MAX 128	  /* questions younger than REPEAT_NS: their answers fit the socket */
#define PENDING_MAX 4096u /* so that questions to a silent node do not keep the others waiting */

struct dp_asker {
	struct dp_udp udp; /* first, for on_refusal */
	struct dp_access *access;
	qr_ns ticket_grace_ns;

	/* of one call */
	struct dp_ask *asks;
	struct dp_ask *asks_end;
	dp_take_fn take;

	uint8_t memory[]; /* of the machine; most of it stays untouched */
};

static bool is_open(const struct dp_ask *ask)
{
	return !ask->done && !ask->refused && ask->strange == QR_OK;
}

/* ---- questions ---- */

static void on_answer(void *context, const struct dp_answer *answer);

static void start(struct dp_ask *ask, qr_ns now_ns)
{
	QR_ASSERT(!ask->is_pending);
	ask->is_pending = dp_client_ask_direct(ask->asker->udp.client, ask, on_answer) == QR_OK;
	ask->tries += ask->is_pending;
	ask->due_ns = now_ns + REPEAT_NS;
}

static void cancel(struct dp_ask *ask)
{
	if (ask->is_pending)
		dp_client_cancel(ask->asker->udp.client, ask);
	ask->is_pending = false;
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct dp_ask *ask = context;
	uint32_t first = ask->first;

	QR_ASSERT(ask->is_pending && answer->error == QR_OK);
	ask->is_pending = false;
	if (!is_open(ask))
		return;
	ask->from = answer->from;
	ask->done = ask->asker->take == NULL;
	if (!ask->done)
		ask->asker->take(ask, answer);
	if (!ask->done && ask->first != first) {
		ask->tries = 0;
		ask->paged_ns = dp_time_now();
		start(ask, ask->paged_ns);
	}
}

/** Start the questions that are due. Returns when to look again; UINT64_MAX: all have ended. */
static qr_ns start_due(struct dp_asker *asker, qr_ns now_ns)
{
	qr_ns next_ns = UINT64_MAX;
	unsigned fresh = 0;

	for (struct dp_ask *ask = asker->asks; ask < asker->asks_end; ask++) {
		if (!is_open(ask))
			cancel(ask);
		fresh += ask->is_pending && now_ns < ask->due_ns;
	}
	for (struct dp_ask *ask = asker->asks; ask < asker->asks_end; ask++) {
		if (!is_open(ask) || (ask->until != 0 && now_ns >= ask->until))
			continue;
		if (!ask->is_pending && now_ns >= ask->due_ns && fresh++ < FRESH_MAX)
			start(ask, now_ns);
		next_ns = qr_earlier(next_ns,
				     now_ns < ask->due_ns ? ask->due_ns : now_ns + REPEAT_NS);
		if (ask->until != 0)
			next_ns = qr_earlier(next_ns, ask->until);
	}
	return next_ns;
}

/* ---- refusals ---- */

static void give_up(struct dp_ask *ask, enum qr_error why, qr_node from, qr_ns now_ns)
{
	ask->strange = why;
	ask->from = from;
	ask->obstacle = dp_access_obstacle(ask->asker->access, now_ns);
}

/** A node wants another channel or pass. Returns QR_OK while this process may still get one. */
static enum qr_error judge_denial(struct dp_access *access, const struct dp_rejection *refusal,
				  qr_ns now_ns)
{
	(void)!dp_access_turn(access, now_ns); /* the verdict is for this node alone */
	if (refusal->hint == DP_HINT_KEYLESS && refusal->is_shut)
		return QR_NOT_FOUND;
	if (dp_access_is_renewing(access) || (refusal->hint != DP_HINT_OPEN && !refusal->is_shut))
		return QR_OK;
	if (refusal->hint == DP_HINT_KEY)
		return QR_STALE;
	return dp_access_is_barred(access, now_ns) ? QR_DENIED : QR_OK;
}

/** A refusal of one question holds for all questions to the same place. */
static void on_refusal(struct dp_udp *udp, const struct dp_place *place,
		       const struct dp_rejection *refusal)
{
	struct dp_asker *asker = (struct dp_asker *)udp;
	enum qr_error why = refusal->why;
	qr_ns now_ns = dp_time_now();

	if (why == QR_DENIED)
		why = judge_denial(asker->access, refusal, now_ns);
	if (why == QR_IO && refusal->send_errno == 0)
		dp_access_note_closed(asker->access, place, now_ns);
	for (struct dp_ask *ask = asker->asks; ask < asker->asks_end; ask++) {
		if (!is_open(ask) || ask->port != place->port || !qr_ip_is_same(ask->ip, place->ip))
			continue;
		if (why == QR_IO) {
			ask->refused = true;
			ask->send_errno = refusal->send_errno;
		} else if (why != QR_OK) {
			give_up(ask, why, refusal->node, now_ns);
		} else {
			ask->awaits_ticket = refusal->hint != DP_HINT_CHANNEL;
			/* A refused question is lost, but one that waits for a WELCOME is not. */
			if (!refusal->is_shut && ask->tries == 1) {
				cancel(ask);
				start(ask, now_ns);
			}
		}
	}
}

/** A question that has failed for want of a ticket says nothing about its node. */
static void end_call(struct dp_asker *asker, qr_ns now_ns)
{
	struct dp_access *access = asker->access;

	for (struct dp_ask *ask = asker->asks; ask < asker->asks_end; ask++) {
		cancel(ask);
		if (is_open(ask) && (ask->until == 0 || now_ns < ask->until) &&
		    (ask->awaits_ticket || dp_access_is_stranded(access, now_ns)) &&
		    dp_access_obstacle(access, now_ns) != NULL) {
			give_up(ask, dp_access_is_barred(access, now_ns) ? QR_DENIED : QR_TIMED_OUT,
				0, now_ns);
		}
	}
	asker->asks = asker->asks_end = NULL;
	dp_channels_rest(dp_access_channels(access));
}

/* ---- a call ---- */

void dp_asker_run(struct dp_asker *asker, struct dp_ask *asks, size_t ask_count, qr_ns timeout_ns,
		  dp_take_fn take)
{
	qr_ns began_ns = dp_time_now();
	qr_ns deadline_ns = began_ns + timeout_ns;
	qr_ns now_ns;

	QR_ASSERT(asker->asks == NULL);
	(void)!dp_udp_turn(&asker->udp, 0); /* late refusals do not count against these asks */
	asker->asks = asks;
	asker->asks_end = asks + ask_count;
	asker->take = take;
	for (struct dp_ask *ask = asks; ask < asker->asks_end; ask++) {
		ask->asker = asker;
		/* The node's host name has not resolved. */
		ask->refused |= ask->port == 0 || (ask->node != 0 && qr_ip_is_none(ask->ip));
	}
	for (;;) {
		bool is_denied;
		qr_ns next_ns;

		now_ns = dp_time_now();
		is_denied = dp_access_turn(asker->access, now_ns) != QR_OK;
		/* The timeout is meant for the nodes, so it pauses while a daemon is asked. */
		if (dp_access_is_waiting(asker->access, now_ns)) {
			deadline_ns =
				qr_earlier(now_ns, began_ns + asker->ticket_grace_ns) + timeout_ns;
		}
		for (struct dp_ask *ask = asks; ask < asker->asks_end; ask++) {
			if (is_open(ask) && is_denied)
				give_up(ask, QR_DENIED, 0, now_ns);
			if (is_open(ask) && now_ns >= deadline_ns &&
			    now_ns < ask->paged_ns + timeout_ns &&
			    now_ns < began_ns + PAGING_TIMEOUTS * timeout_ns)
				deadline_ns = now_ns + REPEAT_NS / 4;
		}
		next_ns = now_ns < deadline_ns ? start_due(asker, now_ns) : UINT64_MAX;
		if (next_ns == UINT64_MAX)
			break;
		next_ns = qr_earlier(next_ns,
				     qr_earlier(deadline_ns, dp_access_deadline(asker->access)));
		if (dp_udp_turn(&asker->udp, qr_later(next_ns, now_ns) - now_ns) != QR_OK)
			break;
	}
	end_call(asker, now_ns);
}

struct dp_asker *dp_asker_create(const struct dp_asker_config *config)
{
	struct dp_client_config machine = dp_client_config_default();
	struct dp_access_config access = {
		config->identity, config->cluster,    0,
		config->nodes,	  config->node_count, config->ticket_timeout_ns};
	struct qr_arena arena = {0};
	struct dp_asker *asker;

	machine.cluster = wire_cluster_id(config->cluster);
	machine.direct_max = PENDING_MAX;
	machine.retransmit_min_ns = REPEAT_NS / 8; /* the first timer is eight times as long */
	dp_keys_random(&machine.random_seed, sizeof(machine.random_seed));
	dp_keys_random(&machine.incarnation, sizeof(machine.incarnation));
	access.incarnation = machine.incarnation;
	(void)dp_client_create(&arena, &machine, 0);
	asker = calloc(1, sizeof(*asker) + arena.used_bytes + LINE_BYTES);
	if (asker == NULL)
		return NULL;
	qr_arena_init(&arena, asker->memory + (-(uintptr_t)asker->memory % LINE_BYTES),
		      arena.used_bytes);
	arena.fresh = true;
	asker->udp = (struct dp_udp){.fd = -1, .on_refusal = on_refusal};
	asker->ticket_grace_ns = config->outwaits_ticket ? config->ticket_timeout_ns : 0;
	if (dp_udp_open(&asker->udp, machine.datagram_max) != QR_OK ||
	    dp_access_create(&access, &asker->access) != QR_OK) {
		dp_udp_close(&asker->udp);
		free(asker);
		return NULL;
	}
	asker->udp.client = dp_client_create(&arena, &machine, dp_time_now());
	dp_client_set_channels(asker->udp.client, dp_access_channels(asker->access));
	return asker;
}
