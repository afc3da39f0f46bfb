/* Copies a core's groups for other threads; see views.h. A crash loses memory only. */
#include "dataplane/lcore/views.h"

#define SHOWN_MAX 4u /* groups after a sleep */

static void show_group(struct dp_views *views, uint32_t group)
{
	struct dp_group_view view;

	memset(&view, 0, sizeof(view));
	view.vacant = dp_core_describe_group(views->core, group, &view.status) != QR_OK ||
		      dp_core_scrub_group(views->core, group, &view.scrub) != QR_OK ||
		      dp_core_group_use(views->core, group, &view.use) != QR_OK ||
		      dp_core_group_founding(views->core, group, &view.founding) != QR_OK;
	dp_seqlock_write(&views->groups[group], &view);
	views->round_conditions |= (uint64_t)1 << view.status.condition;
	__atomic_store_n(&views->conditions, views->conditions | views->round_conditions,
			 __ATOMIC_RELAXED);
}

/** The next place that a group is in, or that still shows one. */
static void show_next_group(struct dp_views *views)
{
	for (uint32_t n = 0; n < views->count; n++) {
		uint32_t next = views->next;

		views->next = (next + 1) % views->count;
		if (next == 0) {
			__atomic_store_n(&views->conditions, views->round_conditions,
					 __ATOMIC_RELAXED);
			views->round_conditions = 0;
		}
		if (!dp_core_is_vacant(views->core, next) || views->groups[next].sequence != 0) {
			show_group(views, next);
			return;
		}
	}
}

/**
 * One group a tick, also for some ticks that were slept through; and the one that a pass is at;
 * and all of them when it has ended.
 */
void dp_views_renew(struct dp_views *views, uint64_t ticks)
{
	uint64_t ended = dp_core_scrub_ended(views->core);

	__atomic_store_n(&views->count, dp_core_places_taken(views->core), __ATOMIC_RELAXED);
	for (uint64_t i = 0; i < ticks && i < views->count && i < SHOWN_MAX; i++)
		show_next_group(views);
	if (views->count != 0 && ended == 0)
		show_group(views, dp_core_scrub_position(views->core));
	if (ended == views->scrub_ended)
		return;
	for (uint32_t g = 0; g < views->count; g++)
		show_group(views, g);
	/* L3: release; who sees it sees what the pass has seen. Pairs with L2 in observe.c. */
	__atomic_store_n(&views->scrub_ended, ended, __ATOMIC_RELEASE);
}

bool dp_views_read(const struct dp_views *views, uint32_t place, struct dp_group_view *ret_view)
{
	return place < dp_views_count(views) && dp_seqlock_read(&views->groups[place], ret_view) &&
	       !ret_view->vacant;
}
