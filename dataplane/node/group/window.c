/*
 * The log windows of a core, and which groups have them.
 *
 * A group takes one when it has something to write or to recover, and keeps it until another one
 * needs it: then the one goes that was used longest ago, of those that are idle. A follower's
 * window becomes idle by its own disk. What a leader has sent half of an entry of is given up after
 * a while, and comes again.
 *
 * A leader keeps its window until its last entry is committed, or is PATIENCE_NS old. Otherwise the
 * commit would wait for a cold reader and a busy disk, and lose against the other groups each time.
 * Two nodes must not wait for each other's windows. So while half of the windows await a quorum,
 * leaders get only a window that has long been unused. If all do, a follower may take one.
 *
 * A group whose entries fit into its own small window takes only a window that has long been
 * unused. So many groups with little load neither wait for windows nor take them from each other.
 *
 * Groups that find none wait in a queue. Meanwhile, whoever has had one for the longest time gives
 * it up: after its first write, its next entries wait until the window can go. A follower that gets
 * one asks for what it had to refuse, because its leader's patience grows each time.
 *
 * As long as there are as many as groups that write, nobody ever loses one. Whoever lost it gets
 * what it still needs from the disk.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/replication/replication.h"

#define WINDOW_ALIGN_BYTES ((size_t)2 << 20)
#define PATIENCE_NS ((qr_ns)1000000000)	 /* with a quorum, and with a waiter that asks no more */
#define IDLE_NS ((qr_ns)60 * 1000000000) /* nobody wrote or read there for so long */

void dp_windows_create(struct dp_core *core, struct qr_arena *arena,
		       const struct dp_core_config *config)
{
	bool is_short = config->windows != 0 && config->windows < config->places;
	uint32_t count = is_short ? config->windows : config->places;
	size_t size_bytes = (size_t)config->window_blocks * QR_BLOCK_BYTES;
	struct dp_window *windows =
		qr_arena_take(arena, count * sizeof(*windows), _Alignof(struct dp_window));

	for (uint32_t w = 0; w < count; w++) {
		uint8_t *memory = qr_arena_take(arena, size_bytes, WINDOW_ALIGN_BYTES);

		if (windows != NULL)
			windows[w].memory = memory;
	}
	if (core != NULL) {
		core->windows = windows;
		core->window_count = count;
		TAILQ_INIT(&core->window_queue.leaders);
		TAILQ_INIT(&core->window_queue.others);
	}
}

/* ---- who loses one ---- */

static bool is_receiving(const struct dp_group *group)
{
	return !dp_assembly_is_empty(group->assembly) && !dp_group_is_leader(group);
}

/** The group got it, and has not got any further since: it would never, if it lost it now. */
static bool is_kept(const struct dp_core *core, const struct dp_window *window)
{
	const struct dp_group *group = window->group;

	return group != NULL && group->phase == DP_PHASE_RUNNING &&
	       core->now_ns - window->used_ns < core->config.election_timeout_ns &&
	       store_log_last(group->log) == window->last &&
	       (window->is_new || is_receiving(group));
}

static bool awaits_quorum(const struct dp_core *core, const struct dp_window *window)
{
	const struct dp_group *group = window->group;

	if (group == NULL || !dp_group_is_leader(group))
		return false;
	if (window->is_new && is_kept(core, window))
		return true;
	return !group->leader.wants_noop && group->status->commit < group->status->last &&
	       core->now_ns - group->times[group->status->last % DP_TIMES].closed_ns < PATIENCE_NS;
}

static bool is_long_unused(const struct dp_core *core, const struct dp_window *window)
{
	return window->used_ns == 0 ||
	       core->now_ns - window->used_ns >= core->config.election_timeout_ns;
}

static uint32_t count_awaiting_quorum(const struct dp_core *core)
{
	uint32_t count = 0;

	for (uint32_t w = 0; w < core->window_count; w++)
		count += awaits_quorum(core, &core->windows[w]);
	return count;
}

/** How much is lost with it: the less the better. UINT32_MAX: it cannot be taken. */
static uint32_t worth(const struct dp_core *core, const struct dp_window *window)
{
	const struct dp_group *group = window->group;

	if (group == NULL)
		return 0;
	if (!store_window_is_idle(group->log) || is_kept(core, window))
		return UINT32_MAX;
	if (group->phase != DP_PHASE_RUNNING)
		return 1;
	if (is_receiving(group)) {
		return core->now_ns - window->used_ns < core->config.election_timeout_ns
			       ? UINT32_MAX
			       : 3;
	}
	return group->partition->applied == group->status->last ? 1 : 2;
}

static struct dp_window *find_window(const struct dp_core *core, const struct dp_group *group)
{
	uint32_t leaders = count_awaiting_quorum(core);
	bool is_capped = dp_group_is_leader(group) && 2 * leaders >= core->window_count;
	bool spares_leaders = is_capped || leaders < core->window_count;
	struct dp_window *found = NULL;
	uint32_t least = UINT32_MAX;

	for (uint32_t w = 0; w < core->window_count; w++) {
		struct dp_window *window = &core->windows[w];
		uint32_t its;

		if ((spares_leaders && awaits_quorum(core, window)) ||
		    (is_capped && !is_long_unused(core, window)))
			continue;
		its = worth(core, window);
		if (its < least ||
		    (its == least && found != NULL && window->used_ns < found->used_ns)) {
			least = its;
			found = window;
		}
	}
	return found;
}

/** The window with the oldest loan. With `of_leaders`, only windows that await a quorum count. */
static struct dp_window *oldest(const struct dp_core *core, bool of_leaders)
{
	struct dp_window *found = NULL;

	for (uint32_t w = 0; w < core->window_count; w++) {
		struct dp_window *window = &core->windows[w];

		if (window->group != NULL && (!of_leaders || awaits_quorum(core, window)) &&
		    (found == NULL || window->lent_ns < found->lent_ns))
			found = window;
	}
	return found;
}

/* ---- the queue ---- */

static bool is_queue_empty(const struct dp_window_queue *queue)
{
	return TAILQ_EMPTY(&queue->leaders) && TAILQ_EMPTY(&queue->others);
}

static struct dp_window_waiters *waiters_for(struct dp_core *core, const struct dp_group *group)
{
	return dp_group_is_leader(group) ? &core->window_queue.leaders : &core->window_queue.others;
}

static void join_queue(struct dp_core *core, struct dp_group *group)
{
	group->window_refused_ns = core->now_ns;
	if (group->window_waiters != NULL)
		return;
	group->window_waiters = waiters_for(core, group);
	TAILQ_INSERT_TAIL(group->window_waiters, group, window_link);
}

static void leave_queue(struct dp_core *core, struct dp_group *group)
{
	if (group->window_waiters == NULL)
		return;
	TAILQ_REMOVE(group->window_waiters, group, window_link);
	group->window_waiters = NULL;
	if (is_queue_empty(&core->window_queue))
		core->window_queue.draining = NULL;
}

/** Groups that have stopped asking, or have changed their role, lose their place. */
static struct dp_group *first_waiter(struct dp_core *core, struct dp_window_waiters *waiters)
{
	struct dp_group *group;

	while ((group = TAILQ_FIRST(waiters)) != NULL &&
	       (core->now_ns - group->window_refused_ns >= PATIENCE_NS ||
		waiters_for(core, group) != waiters))
		leave_queue(core, group);
	return group;
}

/* ---- taking and giving ---- */

/** The parts of entries that a follower has placed do not move to another window. */
static void forget_placed(struct dp_group *group)
{
	if (group->phase == DP_PHASE_RUNNING && !dp_assembly_is_empty(group->assembly))
		dp_follow_reset(group);
}

static void lend(struct dp_core *core, struct dp_window *window, struct dp_group *group)
{
	leave_queue(core, group);
	if (window->group != NULL)
		dp_window_release(core, window->group);
	forget_placed(group);
	window->group = group;
	window->is_filled = true;
	window->lent_ns = window->used_ns = core->now_ns;
	window->last = store_log_last(group->log);
	group->window = window;
	store_window_lend(group->log, window->memory);
}

void dp_window_release(struct dp_core *core, struct dp_group *group)
{
	struct dp_window *window = group->window;

	leave_queue(core, group);
	if (window == NULL)
		return;
	if (core->window_queue.draining == window)
		core->window_queue.draining = NULL;
	(void)store_window_take(group->log);
	forget_placed(group);
	window->group = NULL;
	group->window = NULL;
}

/** A turn lasts until the holder's first write is durable, so that it takes a batch of entries. */
static bool has_had_its_turn(const struct dp_core *core, const struct dp_window *window)
{
	return !is_kept(core, window) &&
	       (window->group->phase != DP_PHASE_RUNNING ||
		store_log_durable(window->group->log).index > window->last);
}

/** True if nothing is lost when the group moves from its small window to this one. */
static bool is_spare(const struct dp_core *core, const struct dp_window *window,
		     const struct dp_group *group)
{
	return window != NULL && !is_receiving(group) &&
	       (window->group == NULL || is_long_unused(core, window));
}

bool dp_window_has_room(const struct dp_core *core, const struct dp_group *group, qr_block end)
{
	struct store_location uncommitted;
	struct qr_span bytes;

	if (group->window == NULL && dp_group_is_leader(group) &&
	    store_window_entry(group->log, group->status->commit + 1, &uncommitted, &bytes) ==
		    QR_OK &&
	    end > uncommitted.block + core->config.small_blocks)
		return false;
	return end <= store_window_room(group->log);
}

bool dp_window_claim(struct dp_core *core, struct dp_group *group, qr_block end)
{
	struct dp_window_queue *queue = &core->window_queue;
	struct dp_window *window = group->window;

	if (window == NULL) {
		window = is_queue_empty(queue) ? find_window(core, group) : NULL;
		if (dp_window_has_room(core, group, end) && !is_spare(core, window, group))
			return true;
		if (window != NULL) {
			lend(core, window, group);
		} else {
			join_queue(core, group);
		}
	}
	if (window == NULL || (window == queue->draining && has_had_its_turn(core, window))) {
		group->starved = true;
		return false;
	}
	window->is_new = false;
	window->used_ns = core->now_ns;
	return true;
}

struct qr_span dp_core_take_idle(struct dp_core *core)
{
	for (uint32_t w = 0; w < core->window_count; w++) {
		struct dp_window *window = &core->windows[w];

		if (!window->is_filled || core->now_ns - window->used_ns < IDLE_NS ||
		    worth(core, window) == UINT32_MAX)
			continue;
		if (window->group != NULL)
			dp_window_release(core, window->group);
		window->is_filled = false;
		return (struct qr_span){window->memory,
					(size_t)core->config.window_blocks * QR_BLOCK_BYTES};
	}
	return (struct qr_span){0};
}

/** Lend a window to a group of the queue, if there is one for it. */
static bool serve(struct dp_core *core, struct dp_group *group)
{
	struct dp_window *window = group != NULL ? find_window(core, group) : NULL;

	if (window == NULL)
		return false;
	lend(core, window, group);
	window->is_new = true;
	dp_ack_ask(group);
	return true;
}

void dp_windows_turn(struct dp_core *core)
{
	struct dp_window_queue *queue = &core->window_queue;
	struct dp_group *leader = first_waiter(core, &queue->leaders);
	struct dp_group *other = first_waiter(core, &queue->others);
	struct dp_window *draining = queue->draining;
	bool is_odd = core->turn % 2 != 0; /* neither list is always first */

	if (is_queue_empty(queue))
		return;
	if (draining != NULL && !is_kept(core, draining) && !awaits_quorum(core, draining) &&
	    store_window_is_idle(draining->group->log))
		dp_window_release(core, draining->group);
	if (serve(core, is_odd ? leader : other) || serve(core, is_odd ? other : leader) ||
	    queue->draining != NULL)
		return;
	queue->draining = oldest(core, 2 * count_awaiting_quorum(core) >= core->window_count &&
					       other == NULL);
}
