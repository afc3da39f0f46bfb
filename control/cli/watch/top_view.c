/*
 * The tables of `quorate top`. Rates are differences between two pictures, so a node or a leader
 * that began anew meanwhile shows none for a second instead of a nonsensical one.
 */
#include "control/cli/watch/top_view.h"
#include "control/cli/terminal/rows.h"
#include "control/cli/watch/status_table.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/plain.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/health.h"

#include <stdlib.h>
#include <string.h>

#define FRAME_LINES 4 /* heading, the empty lines between tables, keys */

double ctl_top_rate(uint64_t before, uint64_t now, qr_ns span)
{
	return before == 0 || now < before || span == 0
		       ? 0
		       : (double)(now - before) * 1e9 / (double)span;
}

/* ---- the nodes ---- */

static unsigned led_by(const struct ctl_cluster *cluster, qr_node node)
{
	unsigned count = 0;

	for (uint32_t i = 0; i < cluster->replica_count; i++) {
		const struct ctl_replica *replica = &cluster->replicas[i];

		count += replica->node == node &&
			 ctl_cluster_leader(cluster, replica->group.group) == replica;
	}
	return count;
}

static json_t *node_row(const struct ctl_top_view *view, const struct ctl_member *member)
{
	struct ctl_traffic now = ctl_status_traffic(member);
	struct ctl_traffic before = {0};

	for (uint32_t i = 0; view->before != NULL && i < view->before->member_count; i++) {
		if (view->before->members[i].endpoint.node == member->endpoint.node)
			before = ctl_status_traffic(&view->before->members[i]);
	}
	return json_pack("{s:i, s:o, s:i, s:f, s:f, s:f, s:f, s:f}", "node", member->endpoint.node,
			 "state", ctl_status_node_state(view->cluster, member), "leads",
			 led_by(view->cluster, member->endpoint.node), "acked",
			 ctl_top_rate(before.acked, now.acked, view->span), "rx",
			 ctl_top_rate(before.rx_bytes, now.rx_bytes, view->span), "tx",
			 ctl_top_rate(before.tx_bytes, now.tx_bytes, view->span), "drops",
			 ctl_top_rate(before.drops, now.drops, view->span), "busy",
			 ctl_top_rate(before.busy, now.busy, view->span));
}

static unsigned print_nodes(const struct ctl_top_view *view, FILE *stream)
{
	static const struct ctl_row_column columns[] = {
		{"NODE", "node", CTL_ROW_NUMBER, 0},
		{"STATE", "state", CTL_ROW_STATE, 0},
		{"LEADS", "leads", CTL_ROW_NUMBER, 0},
		{"RECORDS/S", "acked", CTL_ROW_RATE, 0},
		{"RX/S", "rx", CTL_ROW_BYTES, 0},
		{"TX/S", "tx", CTL_ROW_BYTES, 0},
		{"DROPPED/S", "drops", CTL_ROW_FAULTS, 0},
		{"BUSY/S", "busy", CTL_ROW_FAULTS, 1},
		{0},
	};
	json_t *rows = json_array();

	for (uint32_t i = 0; i < view->cluster->member_count; i++)
		(void)json_array_append_new(rows, node_row(view, &view->cluster->members[i]));
	ctl_rows_print_table(columns, rows, stream, view->columns);
	json_decref(rows);
	return view->cluster->member_count + 1;
}

/* ---- the groups ---- */

struct line {
	qr_group group;
	struct ctl_group_name name;
	const struct ctl_replica *leader;
	double rate;
	uint64_t lag_bytes;
	qr_node slowest; /* who has that lag; 0: nobody */
};

static struct line line_of(const struct ctl_top_view *view, qr_group group)
{
	const struct ctl_replica *before =
		view->before != NULL ? ctl_cluster_leader(view->before, group) : NULL;
	struct line line = {
		.group = group,
		.name = ctl_health_group_name(view->cluster, group),
		.leader = ctl_cluster_leader(view->cluster, group),
	};

	if (before != NULL && line.leader != NULL && line.leader->group.end > before->group.end) {
		line.rate = (double)(line.leader->group.end - before->group.end) * 1e9 /
			    (double)view->span;
	}
	for (uint32_t i = 0; line.leader != NULL && i < line.leader->group.peer_count; i++) {
		qr_node node = line.leader->group.peers[i].node;
		uint64_t lag_bytes = ctl_cluster_lag(line.leader, node);

		if (lag_bytes != WIRE_LAG_UNKNOWN && lag_bytes > line.lag_bytes) {
			line.lag_bytes = lag_bytes;
			line.slowest = node;
		}
	}
	return line;
}

/* One for each group. The caller frees them. */
static struct line *lines_of(const struct ctl_top_view *view, uint32_t *ret_count)
{
	struct line *lines =
		ctl_heap_take(ctl_cluster_count_groups(view->cluster) + 1, sizeof(*lines));

	*ret_count = 0;
	for (uint32_t i = 0; i < view->cluster->replica_count; i++) {
		if (ctl_cluster_begins_group(view->cluster, i)) {
			lines[(*ret_count)++] =
				line_of(view, view->cluster->replicas[i].group.group);
		}
	}
	return lines;
}

/* What needs a person comes first, whatever the order. */
static int compare(const void *left, const void *right, void *context)
{
	const struct line *a = left;
	const struct line *b = right;
	enum ctl_top_order order = *(const enum ctl_top_order *)context;

	if ((a->leader == NULL) != (b->leader == NULL))
		return a->leader == NULL ? -1 : 1;
	if (order == CTL_TOP_BY_RATE && a->rate != b->rate)
		return a->rate > b->rate ? -1 : 1;
	if (order == CTL_TOP_BY_LAG && a->lag_bytes != b->lag_bytes)
		return a->lag_bytes > b->lag_bytes ? -1 : 1;
	return (a->group > b->group) - (a->group < b->group);
}

static json_t *line_row(const struct line *line)
{
	const struct ctl_replica *leader = line->leader;

	if (leader == NULL)
		return json_pack("{s:s}", "log", line->name.text);
	return json_pack(
		"{s:s, s:i, s:f, s:I, s:o, s:I, s:I}", "log", line->name.text, "leader",
		leader->node, "rate", line->rate, "lag", (json_int_t)line->lag_bytes, "slowest",
		line->slowest != 0 ? json_integer(line->slowest) : json_string("-"), "end",
		(json_int_t)leader->group.end, "size", (json_int_t)leader->group.log_bytes);
}

static void print_groups(const struct ctl_top_view *view, struct line *lines, uint32_t count,
			 unsigned room, FILE *stream)
{
	static const struct ctl_row_column columns[] = {
		{"LOG", "log", CTL_ROW_WORD, 0},	   {"LEADER", "leader", CTL_ROW_LEADER, 0},
		{"RECORDS/S", "rate", CTL_ROW_RATE, 0},	   {"LAG", "lag", CTL_ROW_LAG, 0},
		{"OF NODE", "slowest", CTL_ROW_NUMBER, 0}, {"END", "end", CTL_ROW_COUNT, 2},
		{"SIZE", "size", CTL_ROW_BYTES, 1},	   {0},
	};
	enum ctl_top_order order = view->order;
	json_t *rows = json_array();

	qsort_r(lines, count, sizeof(*lines), compare, &order);
	for (uint32_t i = 0; i < count && i < room; i++)
		(void)json_array_append_new(rows, line_row(&lines[i]));
	if (json_array_size(rows) != 0) {
		fputc('\n', stream);
		ctl_rows_print_table(columns, rows, stream, view->columns);
	}
	json_decref(rows);
}

/* ---- all of it ---- */

/* With the first problem, as far as it fits the line. */
static void print_heading(const struct ctl_top_view *view, double rate, FILE *stream)
{
	size_t taken = strlen("cluster : unhealthy, ") + strlen(view->cluster->name);
	size_t room = view->columns > taken + 20 ? view->columns - taken : 20;
	struct ctl_findings problems;
	char *text;
	char *plain;

	ctl_health_problems(view->cluster, &problems);
	text = problems.count == 0   ? ctl_heap_print("%s records/s", ctl_units_short(rate).text)
	       : problems.count == 1 ? ctl_heap_print("%s", problems.texts[0])
				     : ctl_heap_print("%u problems, see 'quorate status'; %s",
						      problems.count, problems.texts[0]);
	plain = ctl_plain_for(stream, text);
	ctl_status_print_heading(view->cluster->name, problems.count == 0, stream);
	fprintf(stream, ", %.*s\n", (int)ctl_terminal_fit(plain, room), plain);
	free(plain);
	free(text);
	ctl_findings_fini(&problems);
}

void ctl_top_view_print(const struct ctl_top_view *view, FILE *stream)
{
	unsigned used = FRAME_LINES;
	double rate = 0;
	uint32_t count;
	struct line *lines = lines_of(view, &count);

	for (uint32_t i = 0; i < count; i++)
		rate += lines[i].rate;
	print_heading(view, rate, stream);
	used += print_nodes(view, stream);
	/* the latency of each stage, if some groups fit below */
	if (used + view->cluster->member_count + 3 + (count < 4 ? count : 4) <= view->lines)
		used += ctl_status_print_stages(view->cluster, false, stream, view->columns);
	print_groups(view, lines, count, view->lines > used + 1 ? view->lines - used - 1 : 0,
		     stream);
	free(lines);
}
