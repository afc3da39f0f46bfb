/*
 * Wait sets. An entry is sent in a WAIT together with the others of its node and core, and is held
 * there once the answer has come. All held entries are sent again at each renewal. The renewal
 * repairs lost news, and lets the node decline a group for which it can no longer vouch. A set
 * that gets records renews more often, as far as its size and the round trip allow.
 *
 *   out -> unsent -> sent -> held -> unsent (renewal) or out (release)
 *   out -> polled -> out
 *
 * A node that leaves a WAIT unanswered, or has no room for it, gets its entries released. Entries
 * that return to such a node are polled: the set releases them after a pause. An empty WAIT at each
 * renewal finds out when the node takes waits again.
 */
#include "dataplane/client/protocol/waitset.h"

#include "consensus/wire/wait.h"
#include "dataplane/client/protocol/internal.h"

#define POLL_NS 500000u	 /* of pause for each entry of the set: 2,000 polls a second in all */
#define RENEW_NS 100000u /* likewise, for renewals */
#define RENEW_MIN_NS 8000000u
#define TRIES 3

/* The time that each try of a WAIT has for its answer, as a multiple of the first one's. */
static const uint8_t try_factors[TRIES] = {1, 2, 8};

enum state { OUT, UNSENT, SENT, HELD, POLLED };

struct entry {
	qr_offset offset;
	uint64_t request; /* SENT: of its WAIT */
	qr_ns due_ns;	  /* SENT: the answer is late; POLLED: the pause ends */
	qr_group group;
	qr_node node;
	uint8_t state;
	uint8_t tries;	  /* since the last answer */
	uint8_t position; /* SENT: in its WAIT */
};

struct dp_waitset {
	struct dp_client *client;
	struct dp_waitset *next;
	struct dp_waitset_config config;
	struct entry *entries;
	qr_nodes polled;   /* nodes that take no waits */
	qr_nodes to_probe; /* those of them that are due for an empty WAIT */
	qr_ns renewed_ns;
	struct dp_rhythm rhythm;
	qr_ns rtt_ns;		/* the longest of recent round trips */
	uint64_t timed_request; /* the WAIT whose answer gives the next one; 0: none */
	qr_ns timed_ns;
	qr_ns due_ns; /* when the set needs a turn */
	/* These ranges let a NEWS skip the sets that it does not concern. */
	qr_group group_min, group_max;
	uint64_t request_min, request_max; /* of the SENT entries */
};

struct dp_waitset *dp_waitset_create(struct qr_arena *arena, struct dp_client *client,
				     const struct dp_waitset_config *config)
{
	struct dp_waitset *set = qr_arena_take(arena, sizeof(*set), sizeof(void *));
	struct entry *entries =
		qr_arena_take(arena, config->count * sizeof(*entries), sizeof(void *));

	QR_ASSERT(config->on_release != NULL);
	QR_ASSERT(config->renew_ms != 0 && config->renew_ms <= WIRE_WAIT_MS / 2);
	if (set == NULL)
		return NULL;
	*set = (struct dp_waitset){
		.client = client,
		.next = client->scheduler.waitsets,
		.config = *config,
		.entries = entries,
		.due_ns = DP_NEVER,
		.group_min = UINT32_MAX,
	};
	client->scheduler.waitsets_due = dp_waitsets_deadline(client);
	client->scheduler.waitsets = set;
	return set;
}

void dp_waitset_remove(struct dp_waitset *set)
{
	struct dp_waitset **link = &set->client->scheduler.waitsets;

	while (*link != set)
		link = &(*link)->next;
	*link = set->next;
}

void dp_waitset_add(struct dp_waitset *set, uint32_t index, qr_group group, qr_node node,
		    qr_offset offset)
{
	QR_ASSERT(index < set->config.count && set->entries[index].state == OUT);
	QR_ASSERT(node != 0 && node <= QR_NODE_MAX);
	set->entries[index] = (struct entry){
		.offset = offset,
		.due_ns = set->client->now_ns + (qr_ns)set->config.count * POLL_NS,
		.group = group,
		.node = node,
		.state = qr_nodes_has(set->polled, node) ? POLLED : UNSENT,
	};
	set->group_min = group < set->group_min ? group : set->group_min;
	set->group_max = group > set->group_max ? group : set->group_max;
	set->due_ns = set->client->scheduler.waitsets_due = 0;
}

void dp_waitset_cancel(struct dp_waitset *set, uint32_t index)
{
	set->entries[index].state = OUT;
}

static void release(struct dp_waitset *set, struct entry *entry, qr_ns silent_ns)
{
	QR_ASSERT(entry->state != OUT);
	entry->state = OUT;
	set->config.on_release(set->config.context, (uint32_t)(entry - set->entries), silent_ns);
}

/** The node takes no waits: release its entries, and poll those that return. */
static void give_up(struct dp_waitset *set, qr_node node, qr_ns silent_ns)
{
	if (qr_nodes_has(set->polled, node))
		return;
	set->polled |= qr_nodes_of(node);
	for (uint32_t i = 0; i < set->config.count; i++) {
		if (set->entries[i].state != OUT && set->entries[i].node == node)
			release(set, &set->entries[i], silent_ns);
	}
}

/* ---- turns ---- */

/** The time from the last renewal to the next one. */
static qr_ns period_ns(const struct dp_waitset *set)
{
	qr_ns least_ns = qr_later(qr_later(RENEW_MIN_NS, 2 * set->rtt_ns),
				  (qr_ns)set->config.count * RENEW_NS);

	return qr_earlier(qr_later(dp_rhythm_patience(&set->rhythm, set->renewed_ns), least_ns),
			  (qr_ns)set->config.renew_ms * 1000000u);
}

static qr_ns try_ns(const struct dp_waitset *set, uint32_t try)
{
	return try_factors[try] *
	       qr_earlier(period_ns(set), (qr_ns)set->config.renew_ms * 1000000u / 8);
}

static void retry(struct dp_waitset *set, struct entry *entry)
{
	qr_ns silent_ns = 0;

	if (entry->tries < TRIES) {
		entry->state = UNSENT;
		return;
	}
	for (uint32_t i = 0; i < TRIES; i++)
		silent_ns += try_ns(set, i);
	give_up(set, entry->node, silent_ns);
}

static void run_timers(struct dp_waitset *set, qr_ns now_ns)
{
	bool renews = set->renewed_ns == 0 || now_ns >= set->renewed_ns + period_ns(set);

	if (renews)
		set->renewed_ns = now_ns;
	for (uint32_t i = 0; i < set->config.count; i++) {
		struct entry *entry = &set->entries[i];

		if (entry->state == HELD && renews)
			entry->state = UNSENT;
		if (entry->state == POLLED && renews)
			set->to_probe |= qr_nodes_of(entry->node);
		if (entry->state == POLLED && now_ns >= entry->due_ns)
			release(set, entry, 0);
		if (entry->state == SENT && now_ns >= entry->due_ns)
			retry(set, entry);
	}
}

static uint8_t core_of(const struct dp_waitset *set, const struct entry *entry)
{
	uint8_t cores = set->client->nodes[entry->node].cores;

	return (uint8_t)(cores == 0 ? 0 : entry->group % cores);
}

/** The turn must have a buffer. */
static void send_wait(struct dp_client_turn *turn, const struct wire_wait *wait, qr_node node,
		      uint8_t core)
{
	struct qr_writer writer = dp_client_turn_begin(turn);

	wire_put_wait(&writer, wait);
	dp_client_turn_send(turn, &writer, node, core);
}

/** Send entry `first`, and later unsent entries of its node and core. */
static void send_entries(struct dp_waitset *set, struct dp_client_turn *turn, uint32_t first)
{
	struct wire_wait wait = {.request =
					 ++set->client->serial |
					 (set->config.uncommitted ? WIRE_REQUEST_UNCOMMITTED : 0)};
	qr_node node = set->entries[first].node;
	uint8_t core = core_of(set, &set->entries[first]);

	for (uint32_t i = first; i < set->config.count && wait.count < WIRE_WAIT_GROUPS; i++) {
		struct entry *entry = &set->entries[i];

		if (entry->state != UNSENT || entry->node != node || core_of(set, entry) != core)
			continue;
		QR_ASSERT(entry->tries < TRIES);
		entry->state = SENT;
		entry->request = wait.request;
		entry->position = (uint8_t)wait.count;
		entry->due_ns = turn->now_ns + try_ns(set, entry->tries++);
		wait.groups[wait.count].group = entry->group;
		wait.groups[wait.count++].offset = entry->offset;
	}
	QR_ASSERT(wait.count != 0);
	set->request_max = wait.request;
	if (set->timed_request == 0 ||
	    turn->now_ns - set->timed_ns > (qr_ns)set->config.renew_ms * 1000000u) {
		set->timed_request = wait.request;
		set->timed_ns = turn->now_ns;
	}
	send_wait(turn, &wait, node, core);
}

static void schedule(struct dp_waitset *set)
{
	qr_ns renew_ns = set->renewed_ns + period_ns(set);

	set->due_ns = set->to_probe != 0 ? 0 : DP_NEVER;
	set->request_min = UINT64_MAX;
	for (uint32_t i = 0; i < set->config.count; i++) {
		const struct entry *entry = &set->entries[i];

		if (entry->state == UNSENT)
			set->due_ns = 0;
		if (entry->state == SENT)
			set->request_min = qr_earlier(set->request_min, entry->request);
		if (entry->state == SENT || entry->state == POLLED)
			set->due_ns = qr_earlier(set->due_ns, entry->due_ns);
		if (entry->state == HELD || entry->state == POLLED)
			set->due_ns = qr_earlier(set->due_ns, renew_ns);
	}
}

static void schedule_all(struct dp_scheduler *scheduler)
{
	scheduler->waitsets_due = DP_NEVER;
	for (const struct dp_waitset *set = scheduler->waitsets; set != NULL; set = set->next)
		scheduler->waitsets_due = qr_earlier(scheduler->waitsets_due, set->due_ns);
}

void dp_waitsets_poll(struct dp_client_turn *turn)
{
	if (turn->now_ns < dp_waitsets_deadline(turn->client))
		return;
	for (struct dp_waitset *set = turn->client->scheduler.waitsets; set != NULL;
	     set = set->next) {
		if (turn->now_ns < set->due_ns)
			continue;
		run_timers(set, turn->now_ns);
		for (uint32_t i = 0; i < set->config.count && !dp_client_turn_is_full(turn); i++) {
			if (set->entries[i].state == UNSENT)
				send_entries(set, turn, i);
		}
		while (set->to_probe != 0 && !dp_client_turn_is_full(turn)) {
			const struct wire_wait probe = {.request = ++set->client->serial};

			send_wait(turn, &probe, qr_nodes_take(&set->to_probe), 0);
		}
		schedule(set);
	}
	schedule_all(&turn->client->scheduler);
}

qr_ns dp_waitsets_deadline(const struct dp_client *client)
{
	return client->scheduler.waitsets != NULL ? client->scheduler.waitsets_due : DP_NEVER;
}

/* ---- news ---- */

static void take_answer(struct dp_waitset *set, qr_node from, const struct wire_news *news)
{
	if (news->request == set->timed_request) {
		set->rtt_ns = qr_later(set->rtt_ns - set->rtt_ns / 8,
				       set->client->now_ns - set->timed_ns);
		set->timed_request = 0;
	}
	if (set->polled == 0 &&
	    (news->request < set->request_min || news->request > set->request_max))
		return;
	if (!news->is_full)
		set->polled &= ~qr_nodes_of(from);
	for (uint32_t i = 0; i < set->config.count; i++) {
		struct entry *entry = &set->entries[i];

		if (entry->node != from)
			continue;
		if (entry->state == POLLED && !news->is_full)
			entry->state = UNSENT;
		if (entry->state != SENT || entry->request != news->request)
			continue;
		if (news->is_full) {
			give_up(set, from, 0);
		} else if ((news->declined >> entry->position & 1) != 0) {
			release(set, entry, 0);
		} else {
			entry->state = HELD;
			entry->tries = 0;
		}
	}
	schedule(set);
}

/** A node tells a client once, however many of the client's sets wait for the group. */
static void take_list(struct dp_waitset *set, const struct wire_news *news)
{
	bool has_news = false;

	for (uint32_t n = 0; n < news->count; n++) {
		if (news->groups[n] < set->group_min || news->groups[n] > set->group_max)
			continue;
		for (uint32_t i = 0; i < set->config.count; i++) {
			if (set->entries[i].group != news->groups[n] ||
			    set->entries[i].state == OUT)
				continue;
			has_news = true;
			release(set, &set->entries[i], 0);
		}
	}
	if (has_news) {
		dp_rhythm_note(&set->rhythm, set->client->now_ns);
		set->due_ns = qr_earlier(set->due_ns, set->renewed_ns + period_ns(set));
	}
}

enum qr_error dp_waitsets_receive(struct dp_client *client, qr_node from,
				  const struct wire_message *message)
{
	struct wire_news news;
	enum qr_error error = wire_get_news(message, &news);

	if (error != QR_OK)
		return error;
	for (struct dp_waitset *set = client->scheduler.waitsets; set != NULL; set = set->next) {
		if (news.request != 0) {
			take_answer(set, from, &news);
		} else {
			take_list(set, &news);
		}
	}
	schedule_all(&client->scheduler);
	return QR_OK;
}

void dp_waitsets_gone(struct dp_client *client, qr_node node)
{
	for (struct dp_waitset *set = client->scheduler.waitsets; set != NULL; set = set->next)
		give_up(set, node, 0);
}
