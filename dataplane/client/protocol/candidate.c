/*
 * A candidate (candidate.h). It has at most one question under way, and cancels that question
 * whenever its intention changes, so each answer belongs to the present attempt.
 *
 * Invariant: a lease counts from before its question was first sent, and never resumes after it
 * has run out. A crash leaves the lease to expire.
 *
 * After a lease without an answer, a candidate only observes until it gets one. Otherwise a
 * candidate that can send but not receive would win unawares, and renew its lease for ever.
 */
#include "dataplane/client/protocol/candidate.h"

#include "dataplane/client/protocol/internal.h"

#define RETRY_NS 1000000u /* while other handles use all of the client's questions */
#define LATE_WINS_MAX 4
#define PAUSE_MAX_NS 500000000u /* between two questions */

static qr_ns lease_ns(const struct dp_candidate *candidate)
{
	return (qr_ns)candidate->config.lease_ms * QR_MS;
}

void dp_candidate_init(struct dp_candidate *candidate, struct dp_client *client,
		       const struct dp_candidate_config *config)
{
	QR_ASSERT(config->lease_ms >= WIRE_ELECTION_LEASE_MIN_MS);
	QR_ASSERT(config->lease_ms <= WIRE_ELECTION_LEASE_MAX_MS);
	*candidate = (struct dp_candidate){
		.client = client,
		.config = *config,
		.campaign = {.op = WIRE_CAMPAIGN_OBSERVE,
			     .candidate = qr_prng_next(&client->prng) | 1,
			     .lease_ms = config->lease_ms},
	};
	memcpy(candidate->campaign.name, config->name, sizeof(config->name));
}

void dp_candidate_cancel(struct dp_candidate *candidate)
{
	dp_client_cancel(candidate->client, candidate);
	candidate->is_asking = false;
}

static void intend(struct dp_candidate *candidate, enum wire_campaign_op op)
{
	dp_candidate_cancel(candidate);
	candidate->campaign.op = op;
	candidate->error = QR_OK;
	candidate->epoch = 0;
	candidate->late_wins = 0;
	candidate->due_ns = 0;
}

void dp_candidate_campaign(struct dp_candidate *candidate)
{
	if (candidate->campaign.op == WIRE_CAMPAIGN_RUN)
		return;
	candidate->campaign.attempt++;
	intend(candidate, WIRE_CAMPAIGN_RUN);
}

void dp_candidate_resign(struct dp_candidate *candidate)
{
	if (candidate->campaign.attempt != 0 && candidate->campaign.op != WIRE_CAMPAIGN_RESIGN)
		intend(candidate, WIRE_CAMPAIGN_RESIGN);
}

/** The leader has answered a campaign. */
static void take_verdict(struct dp_candidate *candidate, const struct wire_tail_reply *reply)
{
	const struct wire_holder *holder = &reply->holder;
	qr_ns now_ns = candidate->client->now_ns;
	qr_ns until_ns = candidate->asked_ns + lease_ns(candidate) -
			 lease_ns(candidate) / DP_CANDIDATE_MARGIN_DIVISOR;

	if (candidate->epoch != 0 && (!holder->is_own || holder->epoch != candidate->epoch ||
				      now_ns >= candidate->until_ns)) {
		intend(candidate, WIRE_CAMPAIGN_OBSERVE);
	} else if (!holder->is_own) {
		/* This attempt may have won unawares, and have lost the fence since. */
		candidate->campaign.attempt += holder->epoch == 0;
	} else if (candidate->epoch != 0) {
		candidate->until_ns = until_ns;
	} else if (now_ns + lease_ns(candidate) / 4 < until_ns) { /* or it renews first */
		candidate->epoch = holder->epoch;
		candidate->end = reply->end;
		candidate->until_ns = until_ns;
	} else if (++candidate->late_wins == LATE_WINS_MAX) { /* it would block the others */
		intend(candidate, WIRE_CAMPAIGN_OBSERVE);
		candidate->error = QR_EXPIRED;
	}
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct dp_candidate *candidate = context;
	const struct wire_holder *holder = &answer->tail.holder;
	qr_ns now_ns = candidate->client->now_ns;
	qr_ns pause_ns = qr_earlier(lease_ns(candidate) / 4, PAUSE_MAX_NS);
	bool has_only_observed = now_ns >= candidate->run_until_ns && !holder->is_own;

	QR_ASSERT(candidate->is_asking);
	candidate->is_asking = false;
	candidate->error =
		answer->error == QR_OK && !holder->is_present ? QR_UNSUPPORTED : answer->error;
	if (candidate->error == QR_OK)
		candidate->run_until_ns = 0;
	/* A resignation that fails leaves the lease to expire. */
	if (candidate->campaign.op == WIRE_CAMPAIGN_RESIGN) {
		candidate->resignation = candidate->error;
		intend(candidate, WIRE_CAMPAIGN_OBSERVE);
		return;
	}
	if (candidate->error != QR_OK) {
		candidate->due_ns = now_ns + pause_ns;
		return;
	}
	candidate->config.leader = answer->from;
	candidate->config.replicas |= qr_nodes_of(answer->from);
	candidate->holder = *holder;
	candidate->due_ns = candidate->asked_ns + pause_ns;
	if (holder->left_ms != 0) { /* a successor begins as soon as the lease has ended */
		candidate->due_ns =
			qr_earlier(candidate->due_ns, now_ns + (qr_ns)holder->left_ms * QR_MS);
	}
	if (candidate->campaign.op != WIRE_CAMPAIGN_RUN)
		return;
	if (has_only_observed) {
		candidate->due_ns = 0;
	} else {
		take_verdict(candidate, &answer->tail);
	}
}

static qr_ns question_due_ns(const struct dp_candidate *candidate)
{
	if (candidate->is_asking ||
	    (candidate->campaign.op == WIRE_CAMPAIGN_OBSERVE && !candidate->observes))
		return DP_NEVER;
	return candidate->nudges != candidate->client->nudges ? 0 : candidate->due_ns;
}

qr_ns dp_candidate_deadline(const struct dp_candidate *candidate)
{
	return qr_earlier(question_due_ns(candidate),
			  candidate->epoch != 0 ? candidate->until_ns : DP_NEVER);
}

void dp_candidate_turn(struct dp_candidate *candidate, qr_ns now_ns)
{
	static const struct wire_campaign observe = {.op = WIRE_CAMPAIGN_OBSERVE};
	const struct dp_question question = {.group = candidate->config.group,
					     .replicas = candidate->config.replicas,
					     .node = candidate->config.leader,
					     .timeout_ns = candidate->config.timeout_ns,
					     .on_answer = on_answer,
					     .context = candidate};
	const struct wire_campaign *campaign = &candidate->campaign;

	if (candidate->epoch != 0 && now_ns >= candidate->until_ns)
		intend(candidate, WIRE_CAMPAIGN_OBSERVE);
	if (now_ns < question_due_ns(candidate))
		return;
	if (campaign->op == WIRE_CAMPAIGN_OBSERVE)
		campaign = &observe;
	if (candidate->run_until_ns == 0)
		candidate->run_until_ns = now_ns + lease_ns(candidate);
	candidate->is_asking = dp_client_ask_campaign(candidate->client, &question, campaign,
						      candidate->run_until_ns) == QR_OK;
	candidate->nudges = candidate->client->nudges;
	candidate->asked_ns = now_ns;
	candidate->due_ns = now_ns + RETRY_NS;
}
