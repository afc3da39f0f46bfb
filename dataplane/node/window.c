/*
 * The log windows of a core, and which groups have them.
 *
 * A group takes one when it has something to write or to recover, and keeps it until another one
 * needs it: then the one goes that was used longest ago, of those that are idle. A follower's window
 * becomes idle by its own disk. What a leader has sent half of an entry of is given up after a
 * while, and comes again.
 *
 * A leader keeps its window until its entries are committed, or for QUORUM_WAIT_NS. Otherwise the
 * commit would wait for a cold reader and a busy disk, and lose against the other groups each time.
 * Two nodes must not wait for each other's windows. So leaders get none while half of the windows
 * await a quorum, and a follower takes one of those if there is no other.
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
#include "dataplane/node/internal.h"

#define WINDOW_ALIGN_BYTES ((size_t)2 << 20)
#define QUORUM_WAIT_NS ((qr_ns)1000000000)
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
		TAILQ_INIT(&core->window_queue.groups);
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

	return group != NULL && dp_group_is_leader(group) &&
	       (window->is_new || group->raft.commit < group->raft.last) &&
	       core->now_ns - window->used_ns < QUORUM_WAIT_NS;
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
	return group->applied == group->raft.last ? 1 : 2;
}

static struct dp_window *find_window(const struct dp_core *core, const struct dp_group *group)
{
	uint32_t leaders = count_awaiting_quorum(core);
	bool spares_leaders = leaders < core->window_count;
	struct dp_window *found = NULL;
	uint32_t least = UINT32_MAX;

	if (dp_group_is_leader(group) && 2 * leaders >= core->window_count)
		return NULL;
	for (uint32_t w = 0; w < core->window_count; w++) {
		struct dp_window *window = &core->windows[w];
		uint32_t its = spares_leaders && awaits_quorum(core, window) ? UINT32_MAX
									     : worth(core, window);

		if (its < least ||
		    (its == least && found != NULL && window->used_ns < found->used_ns)) {
			least = its;
			found = window;
		}
	}
	return found;
}

/** The one that somebody has had for the longest time. */
static struct dp_window *oldest(const struct dp_core *core)
{
	struct dp_window *found = NULL;

	for (uint32_t w = 0; w < core->window_count; w++) {
		struct dp_window *window = &core->windows[w];

		if (window->group != NULL && (found == NULL || window->lent_ns < found->lent_ns))
			found = window;
	}
	return found;
}

/* ---- taking and giving ---- */

/** The parts of entries that a follower has placed do not move to another window. */
static void forget_placed(struct dp_group *group)
{
	if (group->phase == DP_PHASE_RUNNING && !dp_assembly_is_empty(group->assembly))
		dp_follow_reset(group);
}

static void join_queue(struct dp_core *core, struct dp_group *group)
{
	if (!group->awaits_window)
		TAILQ_INSERT_TAIL(&core->window_queue.groups, group, window_link);
	group->awaits_window = true;
}

static void leave_queue(struct dp_core *core, struct dp_group *group)
{
	if (!group->awaits_window)
		return;
	TAILQ_REMOVE(&core->window_queue.groups, group, window_link);
	group->awaits_window = false;
	if (TAILQ_EMPTY(&core->window_queue.groups))
		core->window_queue.draining = NULL;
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
	       (window->group == NULL ||
		core->now_ns - window->used_ns >= core->config.election_timeout_ns);
}

bool dp_window_has_room(const struct dp_core *core, const struct dp_group *group, qr_block end)
{
	struct store_location uncommitted;
	struct qr_span bytes;

	if (group->window == NULL && dp_group_is_leader(group) &&
	    store_window_entry(group->log, group->raft.commit + 1, &uncommitted, &bytes) == QR_OK &&
	    end > uncommitted.block + core->config.small_blocks)
		return false;
	return end <= store_window_room(group->log);
}

bool dp_window_claim(struct dp_core *core, struct dp_group *group, qr_block end)
{
	struct dp_window_queue *queue = &core->window_queue;
	struct dp_window *window = group->window;

	if (window == NULL) {
		window = TAILQ_EMPTY(&queue->groups) ? find_window(core, group) : NULL;
		if (dp_window_has_room(core, group, end) && !is_spare(core, window, group)) {
			leave_queue(core, group);
			return true;
		}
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
	dp_follow_ask(group);
	return true;
}

void dp_windows_turn(struct dp_core *core)
{
	struct dp_window_queue *queue = &core->window_queue;
	struct dp_window *draining = queue->draining;
	struct dp_group *group = TAILQ_FIRST(&queue->groups);

	if (group == NULL)
		return;
	if (draining != NULL && !is_kept(core, draining) && !awaits_quorum(core, draining) &&
	    store_window_is_idle(draining->group->log))
		dp_window_release(core, draining->group);
	if (serve(core, group))
		return;
	while (group != NULL && dp_group_is_leader(group))
		group = TAILQ_NEXT(group, window_link);
	if (!serve(core, group) && queue->draining == NULL)
		queue->draining = oldest(core);
}
