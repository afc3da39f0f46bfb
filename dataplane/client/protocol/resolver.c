/*
 * Resolutions and the resolver (resolver.h). A resolution goes through its phases in order, and
 * each phase asks one step of the home, or of the other participants. It owns no durable state:
 * after a crash or an error, the parts that are left become overdue again.
 */
#include "dataplane/client/internal/resolver.h"

#include "dataplane/client/protocol/internal.h"

#define OWN_QUESTIONS 8u /* that any resolution may have under way */
#define SHARED_QUESTIONS (DP_CLIENT_REQUESTS_MAX * 3 / 8) /* a core confirms only 64 at once */
#define RETRY_NS 1000000u
#define ROUND_NS 50000000u
#define STEP_NS 2000000000u /* then the resolver turns to other transactions for a while */

/* ---- a resolution ---- */

static void enter(struct dp_resolution *resolution, enum dp_resolution_phase phase)
{
	dp_client_cancel(resolution->client, resolution);
	resolution->phase = phase;
	resolution->next = resolution->asked = 0;
}

static uint32_t question_count(const struct dp_resolution *resolution)
{
	bool is_last_page = resolution->page == resolution->last_page;

	if (resolution->phase == DP_RESOLUTION_MARK)
		return resolution->count + (resolution->has_stray && is_last_page);
	return resolution->phase == DP_RESOLUTION_VOTES ? resolution->count : 1;
}

static void take_participants(struct dp_resolution *resolution, const struct wire_step_reply *home)
{
	const struct wire_undecided_part *part = &resolution->part;
	struct qr_reader reader;

	if (resolution->page == 0) {
		resolution->has_stray = part->group != part->id.home;
		resolution->last_page =
			(uint32_t)(qr_later(home->listed_count, 1) - 1) / WIRE_PAGE_GROUPS;
	}
	resolution->count = 0;
	if (home->participants.size_bytes == 0)
		return; /* a deleted home has no list at all */
	reader = qr_reader_over(home->participants.data, home->participants.size_bytes);
	while (qr_reader_left(&reader) != 0) {
		qr_group group = qr_read_u32(&reader);

		resolution->has_stray &= group != part->group;
		if (group != part->id.home)
			resolution->groups[resolution->count++] = group;
	}
}

/** The home has given its final state. */
static void take_verdict(struct dp_resolution *resolution, enum wire_transaction_state state)
{
	resolution->state = state;
	enter(resolution, resolution->stops_at_verdict ? DP_RESOLUTION_DONE : DP_RESOLUTION_MARK);
}

static void take_state(struct dp_resolution *resolution, const struct wire_step_reply *reply)
{
	enum dp_resolution_phase phase = resolution->phase;

	if (phase == DP_RESOLUTION_LOOK) {
		enter(resolution, reply->state == WIRE_TRANSACTION_OPEN ? DP_RESOLUTION_DONE
									: DP_RESOLUTION_HOME);
	} else if (phase == DP_RESOLUTION_HOME) {
		take_participants(resolution, reply);
		resolution->lacks_home = reply->state > WIRE_TRANSACTION_COMMITTED;
		resolution->state = WIRE_TRANSACTION_COMMITTED; /* until a vote says otherwise */
		if (reply->state == WIRE_TRANSACTION_PREPARED) {
			enter(resolution, DP_RESOLUTION_VOTES);
		} else {
			take_verdict(resolution, reply->state);
		}
	} else if (phase == DP_RESOLUTION_VOTES && reply->state > WIRE_TRANSACTION_COMMITTED) {
		resolution->state = WIRE_TRANSACTION_ABORTED;
		enter(resolution, DP_RESOLUTION_DECIDE);
	} else if (phase == DP_RESOLUTION_DECIDE) {
		take_verdict(resolution, reply->state);
	} else if (phase == DP_RESOLUTION_PAGE) {
		take_participants(resolution, reply);
		/* Without a list, another resolution has finished all parts. */
		enter(resolution,
		      reply->listed_count != 0 ? DP_RESOLUTION_MARK : DP_RESOLUTION_DONE);
	}
}

/*
 * True if a deleted partition counts as one without a part. A probe ends that way only with the
 * proof that the partition was closed (machine.c). Even a closed home cannot tell an outcome.
 */
static bool may_skip_deleted(const struct dp_resolution *resolution)
{
	if (resolution->phase == DP_RESOLUTION_HOME)
		return !resolution->stops_at_verdict;
	return resolution->phase != DP_RESOLUTION_DECIDE;
}

/* After an error the phase goes on: another participant may vote no, and all need their marks. */
static void on_step(void *context, const struct dp_answer *answer)
{
	static const struct wire_step_reply no_part = {.state = WIRE_TRANSACTION_ABORTED};
	struct dp_resolution *resolution = context;

	resolution->asked--;
	if (answer->error == QR_OK) {
		take_state(resolution, &answer->step);
	} else if (answer->is_deleted && may_skip_deleted(resolution)) {
		take_state(resolution, &no_part);
	} else {
		resolution->error = answer->error;
	}
	if (resolution->phase == DP_RESOLUTION_DECIDE && resolution->next == 0)
		resolution->error = QR_OK;
}

static enum wire_step_op next_op(const struct dp_resolution *resolution)
{
	bool commits = resolution->state == WIRE_TRANSACTION_COMMITTED;

	if (resolution->phase == DP_RESOLUTION_LOOK || resolution->phase == DP_RESOLUTION_PAGE)
		return WIRE_STEP_LOOK;
	if (resolution->phase <= DP_RESOLUTION_VOTES)
		return WIRE_STEP_PROBE;
	if (resolution->phase == DP_RESOLUTION_DECIDE)
		return commits ? WIRE_STEP_COMMIT : WIRE_STEP_ABORT;
	/* A part that the home does not list aborts, unless it has outlived the home's part. */
	if (resolution->phase == DP_RESOLUTION_MARK && resolution->next == resolution->count)
		commits = resolution->part.state == WIRE_TRANSACTION_COMMITTED;
	return commits ? WIRE_STEP_FINISH : WIRE_STEP_ABORT;
}

static enum qr_error ask_next(struct dp_resolution *resolution)
{
	const struct wire_undecided_part *part = &resolution->part;
	const struct wire_step step = {
		.op = next_op(resolution),
		.page = resolution->phase == DP_RESOLUTION_PAGE ? resolution->page : 0,
		.id = part->id,
		.subject = part->subject};
	struct dp_question question = {.group = part->id.home,
				       .timeout_ns = resolution->timeout_ns,
				       .on_answer = on_step,
				       .context = resolution};

	if (resolution->phase == DP_RESOLUTION_VOTES || resolution->phase == DP_RESOLUTION_MARK) {
		question.group = resolution->next < resolution->count
					 ? resolution->groups[resolution->next]
					 : part->group;
	}
	return dp_client_ask_step(resolution->client, &question, &step);
}

/**
 * A resolution that is wide, or that a producer waits for, asks more while its client has few other
 * questions. So stuck resolutions together hold at most SHARED_QUESTIONS beyond their own.
 */
static bool may_ask(const struct dp_resolution *resolution)
{
	const struct dp_client *client = resolution->client;
	uint32_t count = 0;

	if (resolution->asked < OWN_QUESTIONS)
		return true;
	if (!resolution->is_awaited && resolution->last_page == 0)
		return false;
	for (uint32_t slot = 0; slot < client->pending_end; slot++)
		count += client->pending[slot].used;
	return count < SHARED_QUESTIONS;
}

void dp_resolution_turn(struct dp_resolution *resolution)
{
	while (resolution->phase != DP_RESOLUTION_DONE) {
		if (resolution->next < question_count(resolution)) {
			if (!may_ask(resolution) || ask_next(resolution) != QR_OK)
				return;
			resolution->next++;
			resolution->asked++;
		} else if (resolution->asked != 0) {
			return;
		} else if (resolution->error == QR_OK && resolution->phase == DP_RESOLUTION_VOTES) {
			enter(resolution, DP_RESOLUTION_DECIDE);
		} else if (resolution->phase == DP_RESOLUTION_MARK &&
			   resolution->page < resolution->last_page) {
			resolution->page++;
			enter(resolution, DP_RESOLUTION_PAGE);
		} else if (resolution->error == QR_OK && resolution->phase == DP_RESOLUTION_MARK &&
			   resolution->state == WIRE_TRANSACTION_COMMITTED) {
			enter(resolution, DP_RESOLUTION_FORGET);
		} else {
			resolution->phase = DP_RESOLUTION_DONE;
		}
	}
}

qr_ns dp_resolution_deadline(const struct dp_resolution *resolution)
{
	if (resolution->phase == DP_RESOLUTION_DONE || resolution->asked != 0)
		return DP_NEVER;
	return resolution->client->now_ns + RETRY_NS; /* the client had no room for a question */
}

void dp_resolution_ask(struct dp_resolution *resolution, struct dp_client *client,
		       const struct wire_transaction_id *id, qr_ns timeout_ns)
{
	*resolution = (struct dp_resolution){.client = client,
					     .part = {.id = *id, .group = id->home},
					     .stops_at_verdict = true,
					     .timeout_ns = timeout_ns,
					     .phase = DP_RESOLUTION_HOME};
	dp_resolution_turn(resolution);
}

void dp_resolution_finish(struct dp_resolution *resolution, struct dp_client *client,
			  const struct wire_transaction_id *id, const struct wire_step_reply *home,
			  qr_ns timeout_ns)
{
	*resolution = (struct dp_resolution){
		.client = client,
		.part = {.id = *id, .subject = WIRE_RELAYED_SUBJECT, .group = id->home},
		.is_awaited = true,
		.timeout_ns = timeout_ns,
		.phase = DP_RESOLUTION_MARK,
		.state = home->state,
	};
	take_participants(resolution, home);
}

void dp_resolution_cancel(struct dp_resolution *resolution)
{
	if (resolution->phase != DP_RESOLUTION_DONE)
		enter(resolution, DP_RESOLUTION_DONE);
}

/* ---- the resolver ---- */

static uint32_t count_idle(const struct dp_resolver *resolver)
{
	uint32_t count = 0;

	for (uint32_t r = 0; r < DP_RESOLUTIONS_MAX; r++)
		count += resolver->resolutions[r].phase == DP_RESOLUTION_DONE;
	return count;
}

static bool is_of_transaction(const struct dp_resolution *resolution,
			      const struct wire_undecided_part *part)
{
	const struct wire_transaction_id *id = &resolution->part.id;

	return id->transactor == part->id.transactor && id->number == part->id.number &&
	       id->home == part->id.home && resolution->part.subject == part->subject;
}

static void start(struct dp_resolver *resolver, const struct wire_undecided_part *part)
{
	struct dp_resolution *idle = NULL;
	bool lacks_home = false;

	for (uint32_t r = 0; r < DP_RESOLUTIONS_MAX; r++) {
		struct dp_resolution *resolution = &resolver->resolutions[r];
		bool is_same = is_of_transaction(resolution, part);

		lacks_home |= is_same && resolution->lacks_home;
		if (resolution->phase == DP_RESOLUTION_DONE) {
			idle = resolution;
		} else if (is_same &&
			   (resolution->phase != DP_RESOLUTION_MARK || resolution->count != 0 ||
			    resolution->part.group == part->group)) {
			return; /* Without the home's list, a resolution marks only its own part. */
		}
	}
	QR_ASSERT(idle != NULL); /* the resolver asks only with room for a full reply */
	*idle = (struct dp_resolution){.client = resolver->client,
				       .part = *part,
				       .timeout_ns = STEP_NS,
				       .phase = part->state == WIRE_TRANSACTION_OPEN
							? DP_RESOLUTION_LOOK
							: DP_RESOLUTION_HOME};
	/* The parts of a wide, aborted transaction would otherwise ask the home one at a time. */
	if (lacks_home) {
		idle->lacks_home = true;
		idle->has_stray = part->group != part->id.home;
		take_verdict(idle, WIRE_TRANSACTION_ABORTED);
	}
	resolver->resolved++;
}

static void on_overdue(void *context, const struct dp_answer *answer)
{
	struct dp_resolver *resolver = context;
	uint32_t count = answer->error == QR_OK ? answer->undecided.count : 0;

	resolver->is_asking = false;
	for (uint32_t p = 0; p < count; p++)
		start(resolver, &answer->undecided.parts[p]);
	if (count < WIRE_UNDECIDED_PARTS &&
	    ++resolver->core >= dp_client_node(resolver->client, resolver->node)->cores)
		resolver->node = resolver->core = 0;
}

static void ask_overdue(struct dp_resolver *resolver, qr_ns now_ns)
{
	struct dp_question question = {
		.timeout_ns = STEP_NS / 10, .on_answer = on_overdue, .context = resolver};

	if (resolver->node == 0 && resolver->unasked == 0) {
		if (now_ns < resolver->round_ns)
			return;
		resolver->unasked = resolver->nodes;
		resolver->round_ns = now_ns + ROUND_NS;
	}
	if (resolver->node == 0)
		resolver->node = qr_nodes_take(&resolver->unasked);
	question.node = resolver->node;
	question.core = resolver->core;
	resolver->is_asking = dp_client_ask_undecided(resolver->client, &question, true) == QR_OK;
}

void dp_resolver_init(struct dp_resolver *resolver, struct dp_client *client, qr_nodes nodes)
{
	QR_ASSERT(nodes != 0);
	*resolver = (struct dp_resolver){.client = client, .nodes = nodes};
}

void dp_resolver_turn(struct dp_resolver *resolver, qr_ns now_ns)
{
	for (uint32_t r = 0; r < DP_RESOLUTIONS_MAX; r++)
		dp_resolution_turn(&resolver->resolutions[r]);
	if (!resolver->is_asking && count_idle(resolver) >= WIRE_UNDECIDED_PARTS)
		ask_overdue(resolver, now_ns);
}

qr_ns dp_resolver_deadline(const struct dp_resolver *resolver)
{
	qr_ns retry_ns = resolver->client->now_ns + RETRY_NS;
	qr_ns deadline = DP_NEVER;

	if (!resolver->is_asking && count_idle(resolver) >= WIRE_UNDECIDED_PARTS) {
		deadline = resolver->node != 0 || resolver->unasked != 0 ? retry_ns
									 : resolver->round_ns;
	}
	for (uint32_t r = 0; r < DP_RESOLUTIONS_MAX; r++)
		deadline = qr_earlier(deadline, dp_resolution_deadline(&resolver->resolutions[r]));
	return deadline;
}

bool dp_resolver_is_idle(const struct dp_resolver *resolver)
{
	return !resolver->is_asking && count_idle(resolver) == DP_RESOLUTIONS_MAX;
}
