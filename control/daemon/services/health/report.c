/*
 * Turns the warden's news into one record. It reviews each instance once more as it adds it, so a
 * renewal that came meanwhile still prevents a lapse.
 */
#include "control/daemon/services/health/internal.h"

#include <string.h>

#include "control/shared/base/json.h"

#define REVIEWS_MAX 1000 /* for one report: the caller holds the registry's lock */
#define ITEM_BYTES 160	 /* without its texts, which escapes can double */
#define ITEMS_BYTES_MAX (CTL_REGISTRY_RECORD_MAX - 8192) /* the rest: one item, and the daemons */

_Static_assert(ITEMS_BYTES_MAX / ITEM_BYTES < CTL_REGISTRY_BATCH_MAX, "every list fits");

/* To become live, to answer a doubt, or to make an unconfirmed report impossible. */
static bool must_speak(const struct ctl_warden *warden)
{
	const struct ctl_registry_daemons *daemons = &warden->daemons;

	return daemons->reports[warden->node] < warden->fence ||
	       !qr_nodes_has(daemons->live & ~daemons->doubted, warden->node);
}

bool ctl_warden_has_news(const struct ctl_warden *warden)
{
	if (!TAILQ_EMPTY(&warden->news))
		return true;
	return ctl_warden_is_in_touch(warden) && warden->index > 0 &&
	       (must_speak(warden) || ctl_peers_to_doubt(warden) != 0 ||
		ctl_peers_to_down(warden) != 0);
}

static void append(json_t *args, const char *list, json_t *item)
{
	if (json_object_get(args, list) == NULL)
		ctl_json_set(args, list, json_array());
	ctl_json_append(json_object_get(args, list), item);
}

/* @return how many bytes the item takes at most. */
static size_t add_item(json_t *args, const struct ctl_track *track, const struct ctl_wish *wish)
{
	static const char *const lists[] = {
		[CTL_WISH_HOLD] = "holds",
		[CTL_WISH_LAPSE] = "lapses",
		[CTL_WISH_VERDICT] = "verdicts",
		[CTL_WISH_REMOVAL] = "removals",
	};
	const struct ctl_instance *instance = track->instance;
	json_t *item = json_pack("{s:s, s:s, s:I}", "service", instance->service, "id",
				 instance->id, "registered", (json_int_t)instance->registered);
	size_t text_bytes = strlen(instance->service) + strlen(instance->id);

	if (wish->kind == CTL_WISH_LAPSE)
		ctl_json_set(item, "holder", ctl_json_whole(wish->holder));
	if (wish->kind == CTL_WISH_REMOVAL)
		ctl_json_set(item, "index", ctl_json_whole(instance->index));
	if (wish->kind == CTL_WISH_VERDICT) {
		bool fails = track->notes.failures > 0;

		ctl_json_set(item, "health", json_string(fails ? "critical" : "passing"));
		if (fails) {
			ctl_json_set(item, "cause", json_string(track->notes.cause));
			text_bytes += strlen(track->notes.cause);
		}
	}
	append(args, lists[wish->kind], item);
	return ITEM_BYTES + 2 * text_bytes;
}

static void add_instances(struct ctl_warden *warden, json_t *args)
{
	size_t size_bytes = 0;

	for (unsigned i = 0; i < REVIEWS_MAX && size_bytes < ITEMS_BYTES_MAX; i++) {
		struct ctl_track *track = TAILQ_FIRST(&warden->news);
		struct ctl_wish wish;

		if (track == NULL)
			break;
		if (!ctl_warden_review(warden, track, &wish) || track->queue != &warden->news)
			continue;
		size_bytes += add_item(args, track, &wish);
		track->notes.fence = warden->daemons.reports[warden->node] + 1;
		ctl_track_enqueue(track, NULL);
		ctl_tracks_schedule(&warden->tracks, track, warden->at.now + CTL_WARDEN_TICK);
	}
}

static void add_daemons(struct ctl_warden *warden, json_t *args)
{
	for (qr_nodes left = ctl_peers_to_doubt(warden); left != 0;) {
		qr_node node = qr_nodes_take(&left);

		append(args, "doubts", json_pack("{s:i}", "of", node));
		ctl_peers_doubted(warden, node);
	}
	for (qr_nodes left = ctl_peers_to_down(warden); left != 0;) {
		qr_node node = qr_nodes_take(&left);

		append(args, "downs",
		       json_pack("{s:i, s:I}", "of", node, "doubt",
				 (json_int_t)warden->daemons.doubts[node]));
	}
}

json_t *ctl_warden_report(struct ctl_warden *warden, const struct ctl_warden_moment *moment)
{
	json_t *args;
	uint64_t after;

	ctl_warden_follow(warden, moment);
	if (!ctl_warden_is_in_touch(warden))
		return NULL;
	args = json_object();
	add_instances(warden, args);
	add_daemons(warden, args);
	if (json_object_size(args) == 0 && (warden->index == 0 || !must_speak(warden))) {
		json_decref(args);
		return NULL;
	}
	after = warden->daemons.reports[warden->node];
	warden->fence = after + 1;
	ctl_json_set(args, "daemon", ctl_json_whole(warden->node));
	ctl_json_set(args, "after", ctl_json_whole(after));
	ctl_json_set(args, "roster", ctl_json_whole(warden->daemons.roster));
	return args;
}
