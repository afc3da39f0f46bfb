/*
 * Single questions, which are repeated until they are answered or out of time. DESCRIBE goes to any
 * seed or known node, STATUS and UNDECIDED to one core of one node, and the others to a leader.
 * A direct question goes to one address, and takes whatever answer comes from there. A search for a
 * time (time_search.c) is a question, too.
 */
#include "consensus/wire/history.h"
#include "dataplane/client/internal/asker.h"
#include "dataplane/client/protocol/internal.h"

#define REFUSED_NS 1000000000u /* when a seed has refused, the others have so long */
#define REFRESH_NS 1000000000u /* then somebody else is asked */

/**
 * @param details  the type, and the fields that only this kind of question has.
 * Errors: QR_AGAIN  too many questions are under way.
 */
static enum qr_error start(struct dp_client *client, const struct dp_question *question,
			   const struct dp_pending *details)
{
	enum wire_type type = details->type;
	bool is_groupless = type == WIRE_DESCRIBE || type == WIRE_STATUS ||
			    type == WIRE_UNDECIDED || client->config.direct_max != 0;
	uint32_t slot_count = type == WIRE_STATUS ? DP_PENDING_MAX : DP_CLIENT_REQUESTS_MAX;
	struct dp_pending *pending = NULL;
	uint32_t slot;

	QR_ASSERT(question->on_answer != NULL && question->timeout_ns != 0);
	if (client->config.direct_max != 0)
		slot_count = client->config.direct_max;
	for (slot = 0; slot < slot_count; slot++) {
		pending = &client->pending[slot];
		if (!pending->used)
			break;
	}
	if (slot == slot_count)
		return QR_AGAIN;
	if (slot >= client->pending_end)
		client->pending_end = slot + 1;
	*pending = *details;
	pending->used = true;
	pending->request = ++client->serial << DP_SLOT_BITS | (DP_CLIENT_FETCHERS_MAX + slot) |
			   (question->search.undecided ? WIRE_REQUEST_UNCOMMITTED : 0);
	pending->question = *question;
	pending->cursor = client->describe_cursor;
	dp_route_init(client, &pending->route, question->group,
		      is_groupless ? (qr_nodes)2 : question->replicas, question->node);
	pending->route.is_groupless = is_groupless;
	return QR_OK;
}

enum qr_error dp_client_ask_describe(struct dp_client *client, const struct dp_question *question)
{
	return start(client, question, &(struct dp_pending){.type = WIRE_DESCRIBE});
}

enum qr_error dp_client_ask_visible(struct dp_client *client, const struct dp_question *question,
				    const char *log)
{
	struct dp_pending details = {.type = WIRE_DESCRIBE};

	QR_ASSERT(strlen(log) < sizeof(details.describe.log));
	memcpy(details.describe.log, log, strlen(log));
	return start(client, question, &details);
}

enum qr_error dp_client_ask_tail(struct dp_client *client, const struct dp_question *question)
{
	return start(client, question, &(struct dp_pending){.type = WIRE_TAIL});
}

enum qr_error dp_client_ask_status(struct dp_client *client, const struct dp_question *question)
{
	QR_ASSERT(question->node != 0 && question->node <= QR_NODE_MAX);
	return start(client, question, &(struct dp_pending){.type = WIRE_STATUS});
}

enum qr_error dp_client_ask_time(struct dp_client *client, const struct dp_question *question)
{
	struct dp_question searching = *question;

	searching.search = (struct wire_search){.is_present = question->time_ns == DP_TIME_END,
						.time_ms = UINT64_MAX,
						.undecided = question->search.undecided};
	return start(client, &searching, &(struct dp_pending){.type = WIRE_TAIL, .searches = true});
}

enum qr_error dp_client_ask_time_of(struct dp_client *client, const struct dp_question *question,
				    qr_offset offset)
{
	const struct dp_search search = {.low = offset, .high = offset + 1, .may_lack_time = true};

	return start(client, question, &(struct dp_pending){.type = WIRE_READ, .search = search});
}

enum qr_error dp_client_ask_cursor(struct dp_client *client, const struct dp_question *question,
				   const struct wire_cursor *request)
{
	return start(client, question,
		     &(struct dp_pending){.type = WIRE_CURSOR, .cursor_request = *request});
}

enum qr_error dp_client_ask_heartbeat(struct dp_client *client, const struct dp_question *question,
				      const struct wire_heartbeat *heartbeat)
{
	return start(client, question,
		     &(struct dp_pending){.type = WIRE_HEARTBEAT, .heartbeat = *heartbeat});
}

enum qr_error dp_client_ask_campaign(struct dp_client *client, const struct dp_question *question,
				     const struct wire_campaign *campaign, qr_ns run_until_ns)
{
	return start(client, question,
		     &(struct dp_pending){.type = WIRE_TAIL,
					  .campaigns = true,
					  .campaign = *campaign,
					  .run_until_ns = run_until_ns});
}

enum qr_error dp_client_ask_check_in(struct dp_client *client, const struct dp_question *question,
				     const struct wire_check_in *check_in)
{
	return start(client, question,
		     &(struct dp_pending){.type = WIRE_CHECK_IN, .check_in = *check_in});
}

enum qr_error dp_client_ask_trim(struct dp_client *client, const struct dp_question *question,
				 qr_offset before)
{
	const struct wire_members trim = {.op = WIRE_MEMBERS_TRIM, .known = before};

	return start(client, question, &(struct dp_pending){.type = WIRE_MEMBERS, .members = trim});
}

static qr_nodes known_nodes(const struct dp_client *client)
{
	qr_nodes nodes = 0;

	for (qr_node node = 1; node <= QR_NODE_MAX; node++)
		nodes |= client->nodes[node].cores != 0 ? qr_nodes_of(node) : 0;
	return nodes;
}

enum qr_error dp_client_ask_step(struct dp_client *client, const struct dp_question *question,
				 const struct wire_step *step)
{
	struct dp_question located = *question;

	if (client->locate != NULL)
		located.replicas = client->locate(client->locate_context, question->group);
	if (located.replicas == 0)
		located.replicas = known_nodes(client);
	if (located.node == 0) /* or else each step would wait for a first replica that is down */
		located.node = client->step_leaders[question->group % DP_BUCKETS];
	if (located.replicas == 0)
		return QR_AGAIN;
	return start(client, &located, &(struct dp_pending){.type = WIRE_STEP, .step = *step});
}

enum qr_error dp_client_ask_undecided(struct dp_client *client, const struct dp_question *question,
				      bool is_overdue)
{
	const struct wire_undecided page = {.is_overdue = is_overdue, .skip = question->first};

	return start(client, question,
		     &(struct dp_pending){.type = WIRE_UNDECIDED, .undecided = page});
}

enum qr_error dp_client_ask_direct(struct dp_client *client, struct dp_ask *ask,
				   dp_answer_fn on_answer)
{
	const struct dp_question question = {.group = ask->group,
					     .node = ask->node,
					     .first = ask->first,
					     .timeout_ns = DP_NEVER / 2,
					     .on_answer = on_answer,
					     .context = ask};
	struct dp_pending details = {.type = ask->type,
				     .place = {ask->ip, ask->port},
				     .confirms_level = ask->confirms_level};

	QR_ASSERT(client->config.direct_max != 0);
	if (ask->type == WIRE_PATH) {
		details.path = ask->path;
	} else {
		details.members = ask->members;
	}
	return start(client, &question, &details);
}

void dp_client_cancel(struct dp_client *client, const void *context)
{
	for (uint32_t slot = 0; slot < client->pending_end; slot++) {
		if (client->pending[slot].question.context == context)
			client->pending[slot].used = false;
	}
}

static void on_nodes_refreshed(void *context, const struct dp_answer *answer)
{
	struct dp_client *client = context;

	QR_ASSERT(client->is_refreshing_nodes);
	(void)answer; /* the client has learnt from it */
	client->is_refreshing_nodes = false;
}

void dp_client_refresh_nodes(struct dp_client *client, qr_node node)
{
	const struct dp_question question = {.node = node,
					     .timeout_ns = REFRESH_NS,
					     .on_answer = on_nodes_refreshed,
					     .context = client};

	if (!client->is_refreshing_nodes && client->config.direct_max == 0)
		client->is_refreshing_nodes = dp_client_ask_describe(client, &question) == QR_OK;
}

/* ---- asking ---- */

/** Who is asked for a description: seeds and known nodes in turn. @return false: nobody. */
static bool choose(const struct dp_client *client, struct dp_pending *pending, qr_node *ret_node,
		   uint32_t *ret_seed)
{
	uint32_t all = client->config.seed_count + QR_NODE_MAX;

	*ret_seed = 0;
	*ret_node = pending->question.node;
	if (*ret_node != 0)
		return true;
	for (uint32_t i = 0; i < all; i++) {
		uint32_t at = (pending->cursor + i) % all;

		if (at < client->config.seed_count) {
			if ((pending->refused >> at & 1) != 0)
				continue;
			*ret_seed = at;
		} else {
			*ret_node = (qr_node)(at - client->config.seed_count + 1);
			if (client->nodes[*ret_node].cores == 0) {
				*ret_node = 0;
				continue;
			}
		}
		pending->cursor = at + 1;
		return true;
	}
	return false;
}

static void put(struct qr_writer *writer, struct dp_pending *pending)
{
	const struct wire_status status = {pending->request, pending->question.first};
	const struct wire_tail tail = {
		pending->request | (pending->question.leases_start ? WIRE_REQUEST_START_LEASE : 0)};

	if (pending->type == WIRE_DESCRIBE) {
		pending->describe.request = pending->request | WIRE_REQUEST_CELLS;
		pending->describe.first = pending->question.first;
		wire_put_describe(writer, &pending->describe);
	} else if (pending->type == WIRE_STATUS) {
		wire_put_status(writer, &status);
		if (pending->confirms_level) {
			wire_put_level(writer, &(struct wire_level){WIRE_LEVEL_NEWEST,
								    WIRE_LEVEL_NEWEST, 0});
		}
	} else if (pending->type == WIRE_PATH) {
		pending->path.request = pending->request;
		wire_put_path(writer, &pending->path);
	} else if (pending->type == WIRE_READ) {
		dp_search_put(writer, pending);
	} else if (pending->type == WIRE_CURSOR) {
		pending->cursor_request.request = pending->request;
		wire_put_cursor(writer, pending->question.group, &pending->cursor_request);
	} else if (pending->type == WIRE_HEARTBEAT) {
		pending->heartbeat.request = pending->request;
		wire_put_heartbeat(writer, pending->question.group, &pending->heartbeat);
	} else if (pending->type == WIRE_CHECK_IN) {
		pending->check_in.request = pending->request;
		wire_put_check_in(writer, pending->question.group, &pending->check_in);
	} else if (pending->type == WIRE_STEP) {
		pending->step.request = pending->request;
		wire_put_step(writer, pending->question.group, &pending->step);
	} else if (pending->type == WIRE_UNDECIDED) {
		pending->undecided.request = pending->request;
		wire_put_undecided(writer, &pending->undecided);
	} else if (pending->type == WIRE_MEMBERS) {
		pending->members.request = pending->request;
		wire_put_members(writer, pending->question.group, &pending->members);
	} else {
		wire_put_tail(writer, pending->question.group, &tail);
		wire_put_search(writer, pending->question.group, &pending->question.search);
		if (pending->campaigns)
			wire_put_campaign(writer, pending->question.group, &pending->campaign);
	}
}

static void ask(struct dp_pending *pending, struct dp_client_turn *turn)
{
	qr_node node = pending->route.target;
	uint8_t core =
		pending->type == WIRE_DESCRIBE ? 0 : dp_route_core(turn->client, &pending->route);
	uint32_t seed = 0;
	struct qr_writer writer;

	if (pending->type == WIRE_DESCRIBE && pending->place.port == 0) {
		if (!choose(turn->client, pending, &node, &seed))
			return;
	} else if (pending->route.is_groupless) {
		node = pending->question.node;
		core = pending->question.core;
	}
	if (dp_client_turn_is_full(turn))
		return;
	if (pending->campaigns && pending->campaign.op == WIRE_CAMPAIGN_RUN &&
	    turn->now_ns >= pending->run_until_ns)
		pending->campaign = (struct wire_campaign){.op = WIRE_CAMPAIGN_OBSERVE};
	writer = dp_client_turn_begin(turn);
	put(&writer, pending);
	turn->tx[turn->count].seed = seed;
	turn->tx[turn->count].place = pending->place;
	dp_client_turn_send(turn, &writer, node, core);
	pending->seed = node == 0 ? seed : DP_CLIENT_SEEDS_MAX;
	pending->counter = turn->client->counter;
	dp_route_wait(&pending->route, turn->now_ns);
}

void dp_pending_end(struct dp_client *client, struct dp_pending *pending, enum qr_error error)
{
	QR_ASSERT(pending->used);
	dp_answer_fn on_answer = pending->question.on_answer;
	void *context = pending->question.context;

	client->answer.error = error;
	pending->used = false; /* the callback may ask the next question */
	on_answer(context, &client->answer);
}

void dp_pending_poll(struct dp_pending *pending, struct dp_client_turn *turn)
{
	if (pending->deadline_ns == 0)
		pending->deadline_ns = turn->now_ns + pending->question.timeout_ns;
	if (turn->now_ns >= pending->deadline_ns) {
		/* Steps that end before their routes leave a silent node would ask it for ever. */
		if (pending->type == WIRE_STEP) {
			turn->client->step_leaders[pending->route.group % DP_BUCKETS] =
				pending->route.timer_at != 0
					? dp_route_next_replica(&pending->route)
					: pending->route.target;
		}
		dp_pending_end(turn->client, pending,
			       dp_route_verdict(turn->client, &pending->route));
		return;
	}
	if (dp_route_is_late(&pending->route, turn->now_ns)) {
		dp_route_timeout(turn->client, &pending->route, turn->now_ns);
		if (pending->route.is_groupless)
			pending->route.hold_until = 0; /* the next one is somebody else anyway */
	}
	if (pending->route.timer_at == 0 && turn->now_ns >= pending->route.hold_until)
		ask(pending, turn);
}

qr_ns dp_pending_deadline(const struct dp_pending *pending)
{
	qr_ns next =
		pending->route.timer_at != 0 ? pending->route.timer_at : pending->route.hold_until;

	return next < pending->deadline_ns ? next : pending->deadline_ns;
}

/* ---- answers ---- */

void dp_client_refused(struct dp_client *client, uint64_t counter, enum qr_error why)
{
	for (uint32_t slot = 0; slot < client->pending_end; slot++) {
		struct dp_pending *pending = &client->pending[slot];

		if (!pending->used || pending->type != WIRE_DESCRIBE ||
		    pending->counter != counter || pending->seed >= client->config.seed_count)
			continue;
		pending->refused |= 1u << pending->seed;
		pending->route.trouble = why;
		pending->route.timer_at = 0; /* the next one, at once */
		if (client->nodes_source != 0)
			return; /* the cluster exists: it has only left this address */
		if (pending->refused == (1u << client->config.seed_count) - 1) {
			dp_pending_end(client, pending, why);
		} else if (client->now_ns + REFUSED_NS < pending->deadline_ns) {
			pending->deadline_ns = client->now_ns + REFUSED_NS;
		}
		return;
	}
}

struct dp_pending *dp_pending_find(struct dp_client *client, enum wire_type type, uint64_t request)
{
	uint32_t slot = (uint32_t)(request & DP_SLOT_MASK) - DP_CLIENT_FETCHERS_MAX;
	struct dp_pending *pending;

	if (slot >= client->pending_end)
		return NULL;
	pending = &client->pending[slot];
	return pending->used && pending->type == type && pending->request == request ? pending
										     : NULL;
}

/** An older description counts only from the same node: then the cluster was set up again. */
static void learn(struct dp_client *client, qr_node from,
		  const struct wire_description *description)
{
	if (description->version < client->nodes_version && from != client->nodes_source)
		return;
	client->nodes_version = description->version;
	client->nodes_source = from;
	client->has_cells =
		client->joins != NULL && (description->request & WIRE_REQUEST_CELLS) == 0;
	for (uint32_t i = 0; i < description->node_count; i++) {
		struct wire_endpoint told = description->nodes[i];
		const struct wire_endpoint *known = &client->nodes[told.node];

		if (known->datagram_max > told.datagram_max && qr_ip_is_same(known->ip, told.ip))
			told.datagram_max = known->datagram_max; /* see learn_datagram_max */
		dp_client_set_node(client, &told);
	}
}

/**
 * Only a node itself knows that it takes large datagrams from this client, which shares its
 * machine. So its own word counts, even if the other nodes have answered first.
 */
static void learn_datagram_max(struct dp_client *client, qr_node from,
			       const struct wire_description *description)
{
	for (uint32_t i = 0; i < description->node_count; i++) {
		const struct wire_endpoint *told = &description->nodes[i];

		if (told->node == from && qr_ip_is_same(told->ip, client->nodes[from].ip))
			client->nodes[from].datagram_max = told->datagram_max;
	}
}

enum qr_error dp_client_described(struct dp_client *client, qr_node from,
				  const struct wire_message *message, struct qr_reader *rest)
{
	struct wire_description *description = &client->answer.description;
	enum qr_error error = wire_get_description(message, description);
	struct dp_pending *pending;

	client->answer.type = message->type;
	client->answer.from = from;
	if (error == QR_OK && wire_next_addresses(rest, description) == QR_MALFORMED)
		error = QR_MALFORMED;
	if (error != QR_OK)
		return error;
	learn_datagram_max(client, from, description);
	pending =
		dp_pending_find(client, WIRE_DESCRIBE, description->request & ~WIRE_REQUEST_CELLS);
	if (pending == NULL || description->first != pending->question.first)
		return QR_STALE;
	if (wire_is_locked_out(description)) {
		/* Such a node is the last resort: all other addresses get their turn first. */
		if (pending->question.node == 0 && pending->place.port == 0 &&
		    !qr_nodes_has(pending->passed, from)) {
			pending->passed |= qr_nodes_of(from);
			pending->route.timer_at = 0;
			return QR_OK;
		}
		description->version = 0; /* The versions of two histories do not compare. */
	}
	learn(client, from, description);
	if (pending->question.node == 0 && pending->cursor != 0)
		client->describe_cursor = pending->cursor - 1;
	dp_pending_end(client, pending, QR_OK);
	return QR_OK;
}

/** A node has refused a question for a leader: ask again, there or elsewhere. */
static enum qr_error ask_again(struct dp_client *client, struct dp_pending *pending, qr_node from,
			       enum qr_error status, qr_node leader)
{
	QR_ASSERT(!pending->route.is_groupless);
	if (from != pending->route.target)
		return QR_STALE;
	if (status == QR_NOT_LEADER) {
		(void)dp_route_not_leader(client, &pending->route, from, leader, client->now_ns);
	} else if (status == QR_BUSY) {
		dp_route_later(client, &pending->route, QR_BUSY, 0, client->now_ns);
	} else {
		dp_route_refused(client, &pending->route, status, client->now_ns);
	}
	return QR_OK;
}

static enum qr_error receive_tail(struct dp_client *client, qr_node from,
				  const struct wire_message *message)
{
	struct wire_tail_reply *tail = &client->answer.tail;
	enum qr_error error = wire_get_tail_reply(message, tail);
	struct dp_pending *pending;

	if (error != QR_OK)
		return error;
	pending = dp_pending_find(client, WIRE_TAIL, tail->request & ~WIRE_REQUEST_START_LEASE);
	if (pending == NULL || pending->question.group != message->group)
		return QR_STALE;
	if (pending->searches && (tail->status == QR_OK || (tail->status == QR_DENIED &&
							    pending->question.search.is_present))) {
		dp_search_begin(client, pending, tail);
	} else if (tail->status == QR_OK || tail->status == QR_DENIED ||
		   (pending->campaigns && tail->status == QR_UNSUPPORTED)) {
		dp_pending_end(client, pending, tail->status);
	} else {
		return ask_again(client, pending, from, tail->status, tail->leader);
	}
	return QR_OK;
}

/** A CURSOR_REPLY or an ASSIGNMENT. */
static enum qr_error receive_group_reply(struct dp_client *client, qr_node from,
					 const struct wire_message *message)
{
	struct dp_answer *answer = &client->answer;
	bool is_cursor = message->type == WIRE_CURSOR_REPLY;
	enum qr_error error = is_cursor ? wire_get_cursor_reply(message, &answer->cursor)
					: wire_get_assignment(message, &answer->assignment);
	uint64_t request = is_cursor ? answer->cursor.request : answer->assignment.request;
	enum qr_error status = is_cursor ? answer->cursor.status : answer->assignment.status;
	struct dp_pending *pending;

	if (error != QR_OK)
		return error;
	if (request == 0) {
		client->nudges++;
		return QR_OK;
	}
	pending = dp_pending_find(client, is_cursor ? WIRE_CURSOR : WIRE_HEARTBEAT, request);
	if (pending == NULL || pending->question.group != message->group)
		return QR_STALE;
	if (status != QR_OK && status != QR_DENIED && status != QR_TOO_LARGE &&
	    status != QR_OUT_OF_RANGE && status != QR_UNSUPPORTED && status != QR_CONFIG) {
		return ask_again(client, pending, from, status,
				 is_cursor ? answer->cursor.leader : answer->assignment.leader);
	}
	dp_pending_end(client, pending, status);
	return QR_OK;
}

static enum qr_error receive_check_in(struct dp_client *client, qr_node from,
				      const struct wire_message *message)
{
	struct wire_check_in_reply *reply = &client->answer.check_in;
	enum qr_error error = wire_get_check_in_reply(message, reply);
	struct dp_pending *pending;

	if (error != QR_OK)
		return error;
	pending = dp_pending_find(client, WIRE_CHECK_IN, reply->request);
	if (pending == NULL || pending->question.group != message->group)
		return QR_STALE;
	if (reply->status != QR_OK && reply->status != QR_DENIED && reply->status != QR_CONFIG &&
	    reply->status != QR_UNSUPPORTED)
		return ask_again(client, pending, from, reply->status, reply->leader);
	dp_pending_end(client, pending, reply->status);
	return QR_OK;
}

static enum qr_error receive_status(struct dp_client *client, const struct wire_message *message,
				    struct qr_reader *rest)
{
	struct wire_status_reply *status = &client->answer.status;
	enum qr_error error = wire_get_status_reply(message, status);
	struct dp_pending *pending;

	if (error != QR_OK)
		return error;
	wire_next_history(rest, status);
	client->answer.delays = wire_next_delays(rest);
	if (wire_next_level(rest, &client->answer.level) != QR_OK)
		return QR_MALFORMED;
	pending = dp_pending_find(client, WIRE_STATUS, status->request);
	if (pending == NULL || pending->question.node != status->node)
		return QR_STALE;
	dp_pending_end(client, pending, QR_OK);
	return QR_OK;
}

static enum qr_error receive_step(struct dp_client *client, qr_node from,
				  const struct wire_message *message)
{
	struct wire_step_reply *step = &client->answer.step;
	enum qr_error error = wire_get_step_reply(message, step);
	struct dp_pending *pending;
	bool is_refused;

	if (error != QR_OK)
		return error;
	pending = dp_pending_find(client, WIRE_STEP, step->request);
	if (pending == NULL || pending->question.group != message->group)
		return QR_STALE;
	is_refused = pending->step.op == WIRE_STEP_JOIN &&
		     (step->status == QR_STALE || step->status == QR_MALFORMED ||
		      qr_error_class(step->status) == QR_CLASS_CONFIG);
	if (step->status != QR_OK && step->status != QR_DENIED && !is_refused)
		return ask_again(client, pending, from, step->status, step->leader);
	client->step_leaders[message->group % DP_BUCKETS] = from;
	dp_pending_end(client, pending, step->status);
	return QR_OK;
}

static enum qr_error end_if_asked(struct dp_client *client, enum wire_type type, uint64_t request)
{
	struct dp_pending *pending = dp_pending_find(client, type, request);

	if (pending == NULL)
		return QR_STALE;
	dp_pending_end(client, pending, QR_OK);
	return QR_OK;
}

static enum qr_error receive_members(struct dp_client *client, qr_node from,
				     const struct wire_message *message)
{
	struct wire_members_reply *reply = &client->answer.members;
	enum qr_error error = wire_get_members_reply(message, reply);
	struct dp_pending *pending;

	if (error != QR_OK)
		return error;
	if (client->config.direct_max != 0)
		return end_if_asked(client, WIRE_MEMBERS, reply->request);
	pending = dp_pending_find(client, WIRE_MEMBERS, reply->request);
	if (pending == NULL || pending->question.group != message->group)
		return QR_STALE;
	if (reply->status != QR_OK && reply->status != QR_DENIED && reply->status != QR_LOCKED &&
	    reply->status != QR_OUT_OF_RANGE && reply->status != QR_UNSUPPORTED &&
	    reply->status != QR_CONFIG)
		return ask_again(client, pending, from, reply->status, reply->leader);
	dp_pending_end(client, pending, reply->status);
	return QR_OK;
}

enum qr_error dp_client_answered(struct dp_client *client, qr_node from,
				 const struct wire_message *message, struct qr_reader *rest)
{
	client->answer.type = message->type;
	client->answer.from = from;
	if (message->type == WIRE_TAIL_REPLY)
		return receive_tail(client, from, message);
	if (message->type == WIRE_STATUS_REPLY)
		return receive_status(client, message, rest);
	if (message->type == WIRE_CHECK_IN_REPLY)
		return receive_check_in(client, from, message);
	if (message->type == WIRE_STEP_REPLY)
		return receive_step(client, from, message);
	if (message->type == WIRE_MEMBERS_REPLY)
		return receive_members(client, from, message);
	if (message->type == WIRE_UNDECIDED_REPLY) {
		return wire_get_undecided_reply(message, &client->answer.undecided) == QR_OK
			       ? end_if_asked(client, WIRE_UNDECIDED,
					      client->answer.undecided.request)
			       : QR_MALFORMED;
	}
	if (message->type == WIRE_PATH_REPLY) {
		return wire_get_path_reply(message, &client->answer.path) == QR_OK
			       ? end_if_asked(client, WIRE_PATH, client->answer.path.request)
			       : QR_MALFORMED;
	}
	return receive_group_reply(client, from, message);
}
