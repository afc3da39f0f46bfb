/*
 * Any bytes as a line of the administration socket, and as a page of a listing. What a reader
 * accepts is printed as a line that reads the same.
 */
#include "consensus/base/assert.h"
#include "control/daemon/reconciler/diff.h"
#include "dataplane/lines/security.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

static void as_log(char *text)
{
	struct store_roster_log log;
	struct store_roster_log again;
	struct dp_line line;

	if (dp_lines_read_log(text, &log) != NULL)
		return;
	line = dp_lines_print_log(&log);
	QR_ASSERT(dp_lines_read_log(line.text, &again) == NULL);
	QR_ASSERT(dp_lines_is_same_log(&log, &again) && log.left == again.left);
}

static void as_node(char *text)
{
	struct store_node node;
	struct store_node again;
	struct dp_line line;

	if (!dp_lines_read_node(text, &node))
		return;
	QR_ASSERT(node.node >= 1 && node.node <= QR_NODE_MAX);
	line = dp_lines_print_node(&node);
	QR_ASSERT(dp_lines_read_node(line.text, &again) && dp_lines_is_same_node(&node, &again));
}

static void as_page(char *text)
{
	struct ctl_listing listing = {0};
	uint64_t next;
	bool is_last = ctl_listing_take(&listing, text, &next) && next == 0;
	struct dp_line line = dp_lines_print_spare(&listing.spare);
	struct dp_spare_view spare;

	QR_ASSERT(dp_lines_read_spare(line.text, &spare));
	QR_ASSERT(memcmp(&spare, &listing.spare, sizeof(spare)) == 0);
	for (uint32_t i = 0; i < listing.count; i++) {
		const struct dp_log_view *view = &listing.logs[i];
		struct dp_log_view again;

		QR_ASSERT(!is_last || i == 0 || listing.logs[i - 1].log.group <= view->log.group);
		line = dp_lines_print_view(view);
		QR_ASSERT(dp_lines_read_view(line.text, &again));
		QR_ASSERT(dp_lines_is_same_log(&view->log, &again.log));
		QR_ASSERT(view->state == again.state && strcmp(view->reason, again.reason) == 0);
	}
	free(listing.logs);
}

static void as_layout(char *text)
{
	static struct dp_lines_layout layout;

	if (!dp_lines_read_layout(text, &layout))
		return;
	for (uint32_t r = 0; r < layout.deleted_count; r++) {
		QR_ASSERT(layout.deleted[r].first >= DP_MADE_FIRST);
		QR_ASSERT(layout.deleted[r].first <= layout.deleted[r].last);
		QR_ASSERT(layout.deleted[r].last != UINT32_MAX);
	}
	for (uint32_t l = 1; l < layout.log_count; l++)
		QR_ASSERT(layout.logs[l - 1].group < layout.logs[l].group);
}

static void as_policy(char *text)
{
	struct seal_policy policy;
	struct seal_policy again;
	struct dp_policy_line line;

	if (dp_lines_read_policy(text, &policy) != NULL)
		return;
	line = dp_lines_print_policy(&policy);
	QR_ASSERT(dp_lines_read_policy(line.text, &again) == NULL);
	QR_ASSERT(dp_lines_is_same_policy(&policy, &again));
}

static void as_denial(char *text)
{
	struct dp_denial denial;
	struct dp_line line;
	struct dp_line taken;
	qr_node node;

	if (!dp_lines_read_denial(text, &node, &denial))
		return;
	taken = line = dp_lines_print_denial(node, &denial);
	QR_ASSERT(strchr(line.text, '\n') == NULL);
	QR_ASSERT(dp_lines_read_denial(taken.text, &node, &denial));
	QR_ASSERT(strcmp(line.text, dp_lines_print_denial(node, &denial).text) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	static void (*const readers[])(char *) = {as_log,    as_node,	as_page,
						  as_layout, as_policy, as_denial};

	for (size_t r = 0; r < sizeof(readers) / sizeof(readers[0]); r++) {
		char *text = calloc(size_bytes + 1, 1);

		QR_ASSERT(text != NULL);
		if (size_bytes != 0)
			memcpy(text, data, size_bytes);
		readers[r](text);
		free(text);
	}
	return 0;
}
