/*
 * Clients that wait for new records in many groups. This file owns the table of waiters and a bit
 * set of waiters for each group, so the memory does not depend on how many groups a client names.
 *
 * A client waits in a group only while it has all of the group's committed records. The next record
 * therefore concerns every waiter of the group, and no offset is stored. A waiter is notified once,
 * and then leaves the group's set.
 *
 * The core checks that a replica is current only when a WAIT arrives. Clients repeat their WAITs,
 * which also covers lost datagrams and a crash. Nothing here wakes a resting group or uses a timer.
 */
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/edge/send.h"

#define WORD_BITS 64u
#define NO_WAITER DP_WAITERS_MAX

/* ---- sets of waiters ---- */

static uint64_t bit_of(uint32_t waiter)
{
	return (uint64_t)1 << waiter % WORD_BITS;
}

static struct dp_waiter_set *set_of(struct dp_core *core, const struct dp_group *group)
{
	return &core->clients.waits.sets[group - core->groups];
}

/** The lowest waiter in the set, or NO_WAITER. */
static uint32_t first_of(const struct dp_waits *waits, const struct dp_waiter_set *set)
{
	for (uint32_t word = 0; word * WORD_BITS < waits->waiter_end; word++) {
		if (set->words[word] != 0)
			return word * WORD_BITS + (uint32_t)__builtin_ctzll(set->words[word]);
	}
	return NO_WAITER;
}

/** Returns false if the waiter was not in the set. */
static bool remove_waiter(struct dp_waiter_set *set, uint32_t waiter)
{
	uint64_t *word = &set->words[waiter / WORD_BITS];

	if ((*word & bit_of(waiter)) == 0)
		return false;
	*word &= ~bit_of(waiter);
	return true;
}

/* ---- waiters ---- */

void dp_wait_create(struct dp_core *core, struct qr_arena *arena,
		    const struct dp_core_config *config)
{
	struct dp_waiter *waiters = qr_arena_take(arena, DP_WAITERS_MAX * sizeof(*waiters), 64);
	struct dp_waiter_set *sets = qr_arena_take(arena, config->places * sizeof(*sets), 64);

	if (core != NULL)
		core->clients.waits = (struct dp_waits){.waiters = waiters, .sets = sets};
}

/**
 * Find or add a client's waiter, and extend its lifetime. A new channel is a new waiter, because
 * its ticket may have fewer rights. Returns NO_WAITER if the table is full.
 */
static uint32_t renew_waiter(struct dp_core *core, const struct dp_address *from)
{
	struct dp_waits *waits = &core->clients.waits;
	const struct dp_waiter renewed = {*from, core->now_ns + (qr_ns)WIRE_WAIT_MS * 1000000u};
	uint32_t vacant = waits->waiter_end;

	for (uint32_t w = waits->waiter_end; w-- > 0;) {
		struct dp_waiter *waiter = &waits->waiters[w];

		if (waiter->until_ns <= core->now_ns) {
			vacant = w;
		} else if (dp_address_is_same(&waiter->to, from) &&
			   waiter->to.channel == from->channel) {
			*waiter = renewed;
			return w;
		}
	}
	if (vacant == DP_WAITERS_MAX)
		return NO_WAITER;
	for (uint32_t g = 0; g < core->group_count && vacant < waits->waiter_end; g++)
		(void)remove_waiter(&waits->sets[g], vacant);
	waits->waiter_end += vacant == waits->waiter_end;
	waits->waiters[vacant] = renewed;
	return vacant;
}

void dp_wait_expect(const struct dp_core *core, struct dp_group *group)
{
	group->followed_until_ns = core->now_ns + (qr_ns)WIRE_WAIT_MS * 1000000u;
}

/** The group, if the client may read it, is at its end, and this replica is current; else NULL. */
static struct dp_group *find_waitable(struct dp_core *core, const struct wire_wait *wait,
				      uint32_t item, const struct dp_address *from)
{
	const qr_group number = wait->groups[item].group;
	const qr_offset offset = wait->groups[item].offset;
	const struct dp_client_request read = {.type = WIRE_READ, .group = number};
	struct dp_group *group = dp_core_find_group(core, number);

	if (group == NULL || !dp_callers_permit(core, from, &read, group->config.name))
		return NULL;
	if (offset < dp_readable_end(group, (wait->request & WIRE_REQUEST_UNCOMMITTED) != 0) ||
	    offset > group->partition->committed_end)
		return NULL;
	return dp_read_is_current(core, group) ? group : NULL;
}

enum qr_error dp_wait_request(struct dp_core *core, const struct wire_message *message,
			      struct dp_address from)
{
	struct wire_wait wait;
	enum qr_error error = wire_get_wait(message, &wait);
	struct dp_reply *reply =
		error == QR_OK ? dp_reply_post(core, DP_REPLY_NEWS, 0, from) : NULL;
	uint32_t waiter = NO_WAITER;

	if (reply == NULL)
		return error;
	reply->news = (struct wire_news){.request = wait.request};
	for (uint32_t i = 0; i < wait.count && !reply->news.is_full; i++) {
		struct dp_group *group = find_waitable(core, &wait, i, &from);

		if (group == NULL) {
			reply->news.declined |= (uint64_t)1 << i;
			continue;
		}
		dp_wait_expect(core, group);
		if (waiter == NO_WAITER) /* a client without rights takes no slot */
			waiter = renew_waiter(core, &from);
		reply->news.is_full = waiter == NO_WAITER;
		if (waiter != NO_WAITER)
			set_of(core, group)->words[waiter / WORD_BITS] |= bit_of(waiter);
	}
	return QR_OK;
}

/* ---- news ---- */

void dp_wait_committed(struct dp_core *core, struct dp_group *group)
{
	if (first_of(&core->clients.waits, set_of(core, group)) == NO_WAITER)
		return;
	dp_group_mark(group, DP_MARK_NEWS);
	core->clients.waits.has_news = true;
}

void dp_wait_forget(struct dp_core *core, const struct dp_group *group)
{
	if (first_of(&core->clients.waits, set_of(core, group)) != NO_WAITER)
		*set_of(core, group) = (struct dp_waiter_set){0};
}

/** Tell a waiter which groups from position `first` on have new records. False: no free buffer. */
static bool notify(struct dp_core *core, uint32_t waiter, uint32_t first)
{
	struct dp_waits *waits = &core->clients.waits;
	struct wire_news news = {0};
	struct qr_writer writer;
	struct dp_tx *tx = dp_send_begin_client(core, &waits->waiters[waiter].to, &writer);

	if (tx == NULL)
		return false;
	for (uint32_t g = first; g < core->group_count && news.count < WIRE_WAIT_GROUPS;
	     g = dp_next_marked(core, g + 1, DP_MARK_NEWS)) {
		if (remove_waiter(&waits->sets[g], waiter))
			news.groups[news.count++] = core->groups[g].config.group;
	}
	QR_ASSERT(news.count != 0);
	if (core->now_ns < waits->waiters[waiter].until_ns) {
		wire_put_news(&writer, &news);
		dp_send_finish(core, tx, &writer);
	}
	return true;
}

void dp_wait_pump(struct dp_core *core)
{
	struct dp_waits *waits = &core->clients.waits;

	if (!waits->has_news)
		return;
	DP_FOR_MARKED(core, g, DP_MARK_NEWS)
	{
		uint32_t waiter;

		while ((waiter = first_of(waits, &waits->sets[g])) != NO_WAITER) {
			if (!notify(core, waiter, g))
				return;
		}
		core->marks[g] &= (uint8_t)~DP_MARK_NEWS;
	}
	waits->has_news = false;
}
