/*
 * The log windows of a core, and which groups have them.
 *
 * A group takes one when it has something to write or to recover, and keeps it until another one
 * needs it: then the one goes that was used longest ago, of those that are idle. What must be
 * durable first becomes so by the own disk, so whoever finds none free has one soon. Nobody waits
 * for another node; what a leader has sent half of an entry of is given up after a while, and comes
 * again.
 *
 * A group whose entries fit into its own small window takes only a window that has long been
 * unused. So many groups with little load neither wait for windows nor take them from each other.
 *
 * When all are in use all the time, whoever has had one for the longest time gives it to whoever
 * found none: after its first write, its next entries wait until those that it has there are
 * durable. A follower then asks for what it had to refuse: its leader's patience grows each time.
 *
 * As long as there are as many as groups that write, nobody ever loses one. Whoever lost it gets
 * what it still needs from the disk.
 */
#include "dataplane/node/internal.h"

#define WINDOW_ALIGN_BYTES ((size_t)2 << 20)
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

/** How much is lost with it: the less the better. UINT32_MAX: it cannot be taken. */
static uint32_t worth(const struct dp_core *core, const struct dp_window *window)
{
	const struct dp_group *group = window->group;

	if (window == core->window_wait.window)
		return UINT32_MAX;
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

static struct dp_window *find_window(const struct dp_core *core)
{
	struct dp_window *found = NULL;
	uint32_t least = UINT32_MAX;

	for (uint32_t w = 0; w < core->window_count; w++) {
		struct dp_window *window = &core->windows[w];
		uint32_t its = worth(core, window);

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
	struct dp_window *found = &core->windows[0];

	QR_ASSERT(core->windows != NULL);
	for (uint32_t w = 1; w < core->window_count; w++) {
		if (core->windows[w].lent_ns < found->lent_ns)
			found = &core->windows[w];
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

static void lend(struct dp_core *core, struct dp_window *window, struct dp_group *group)
{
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

	if (core->window_wait.group == group)
		core->window_wait = (struct dp_window_wait){0};
	if (window == NULL)
		return;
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

bool dp_window_claim(struct dp_core *core, struct dp_group *group, qr_block end)
{
	struct dp_window_wait *wait = &core->window_wait;
	struct dp_window *window = group->window;

	if (window == NULL) {
		window = find_window(core);
		if (end <= store_window_room(group->log) && !is_spare(core, window, group))
			return true;
		if (window != NULL) {
			lend(core, window, group);
		} else if (wait->group == NULL) {
			*wait = (struct dp_window_wait){group, oldest(core)};
		}
	}
	if (window == NULL || (window == wait->window && has_had_its_turn(core, window))) {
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

void dp_windows_turn(struct dp_core *core)
{
	struct dp_window_wait wait = core->window_wait;

	if (wait.group == NULL || is_kept(core, wait.window) ||
	    (wait.window->group != NULL && !store_window_is_idle(wait.window->group->log)))
		return;
	core->window_wait = (struct dp_window_wait){0};
	if (wait.group->window != NULL)
		return;
	lend(core, wait.window, wait.group);
	wait.window->is_new = true;
	dp_follow_ask(wait.group);
}
