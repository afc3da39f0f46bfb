/*
 * The text of figures.h. An item is written whole or, when it does not fit any more, taken back and
 * named as the next one. Owns nothing; what it reads has one writer each, in a poll loop.
 */
#include "dataplane/quorated/figures.h"

#include "consensus/base/assert.h"
#include "consensus/base/histogram.h"
#include "dataplane/config/text.h"

#include <stdio.h>
#include <string.h>

#define NEXT_BYTES 32 /* "next N\n" */
#define STEPS_PER_BOUND 8

_Static_assert(QR_HISTOGRAM_BUCKETS % STEPS_PER_BOUND == 0 &&
		       (2 * STEPS_PER_BOUND) == 1 << QR_HISTOGRAM_STEP_BITS,
	       "two bounds for each power of two");

const char *const dp_figures_stages[WIRE_STAGES] = {
	[WIRE_STAGE_RX] = "rx",		[WIRE_STAGE_BATCH] = "batch", [WIRE_STAGE_DISK] = "disk",
	[WIRE_STAGE_QUORUM] = "quorum", [WIRE_STAGE_ACK] = "ack",
};

struct page {
	struct dp_page out;
	size_t begun_bytes;
	uint64_t first;
	uint64_t number; /* of the next item */
	bool full;
};

static void put_value(void *page, const char *name, uint64_t value)
{
	dp_put(&((struct page *)page)->out, " %s %llu", name, (unsigned long long)value);
}

/** @return whether the next item is wanted; then it is to be put and ended. */
static bool begin(struct page *page)
{
	page->begun_bytes = page->out.used_bytes;
	return !page->full && page->number++ >= page->first;
}

static void end(struct page *page)
{
	dp_put(&page->out, "\n");
	if (page->out.used_bytes + NEXT_BYTES <= page->out.size_bytes)
		return;
	page->out.used_bytes = page->begun_bytes;
	dp_put(&page->out, "next %llu\n", (unsigned long long)(page->number - 1));
	page->full = true;
}

/* ---- items ---- */

void dp_figures_count(const struct dp_core_view *view,
		      void (*take)(void *context, const char *name, uint64_t value), void *context)
{
#define CORE(name, ...) take(context, #name, dp_load(&view->stats->name));
#define LOOP(name, ...) take(context, #name, view->counters.name);
#define VIEW(name, ...) take(context, #name, view->name);
	DP_COUNTERS(CORE, LOOP, VIEW)
}

static void put_core(struct page *page, const struct dp_core_view *view)
{
	if (!begin(page))
		return;
	dp_put(&page->out, "core %u", view->core);
	put_value(page, "recovered", view->recovered);
	dp_figures_count(view, put_value, page);
	end(page);
}

static void put_drops(struct page *page, const struct dp_core_view *view)
{
	if (!begin(page))
		return;
	dp_put(&page->out, "drops %u", view->core);
	for (unsigned i = 0; i < WIRE_DROPS; i++)
		put_value(page, wire_drop_name(i), dp_load(&view->stats->drops[i]));
	end(page);
}

static void put_times(struct page *page, uint8_t core, const char *name,
		      const struct qr_histogram *histogram)
{
	if (!begin(page))
		return;
	dp_put(&page->out, "times %u %s %llu", core, name,
	       (unsigned long long)dp_load(&histogram->sum_ns));
	for (unsigned i = 0; i < QR_HISTOGRAM_BUCKETS; i += STEPS_PER_BOUND) {
		uint64_t count = 0;

		for (unsigned j = 0; j < STEPS_PER_BOUND; j++)
			count += dp_load(&histogram->buckets[i + j]);
		if (count > 0) {
			dp_put(&page->out, " %llu:%llu",
			       (unsigned long long)qr_histogram_bound(i + STEPS_PER_BOUND - 1) + 1,
			       (unsigned long long)count);
		}
	}
	end(page);
}

static void put_group(struct page *page, struct dp_process *process, unsigned number,
		      uint32_t group, uint8_t core)
{
	struct dp_group_view view;

	/* A vacant place is an item without a line. */
	if (!begin(page) || !dp_process_view_group(process, number, group, &view))
		return;
	dp_put(&page->out, "group %u core %u", view.use.group, core);
	put_value(page, "window", view.use.window_bytes);
	put_value(page, "used", view.use.used_bytes);
	put_value(page, "ready", view.use.ready_segments);
	end(page);
}

void dp_figures_print(struct dp_process *process, qr_node node, uint64_t first, char *text,
		      size_t text_bytes)
{
	struct page page = {.out = {.text = text, .size_bytes = text_bytes}, .first = first};
	struct dp_core_view view;

	QR_ASSERT(text_bytes >= 4096);
	dp_put(&page.out, "ok\n");
	for (unsigned number = 0; dp_process_view(process, number, &view); number++) {
		if (view.node != node)
			continue;
		put_core(&page, &view);
		put_drops(&page, &view);
		for (unsigned s = 0; s < WIRE_STAGES; s++)
			put_times(&page, view.core, dp_figures_stages[s], &view.stats->stages[s]);
		put_times(&page, view.core, "device_write", view.device_writes);
		put_times(&page, view.core, "device_read", view.device_reads);
		for (uint32_t group = 0; group < view.place_count; group++)
			put_group(&page, process, number, group, view.core);
	}
}
