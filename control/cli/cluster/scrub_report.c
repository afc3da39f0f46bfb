/*
 * The result of a pass: a table for people, with what they can do about it, or JSON.
 */
#include "control/cli/cluster/scrub_state.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static long long figure_of(const json_t *object, const char *key)
{
	return (long long)json_integer_value(json_object_get(object, key));
}

static json_t *state_of(const struct ctl_scrub_node *node, const json_t *log)
{
	const json_t *first = json_array_get(json_object_get(log, "first_lost"), 0);
	const char *state = ctl_json_word(log, "state");

	if (node->gone)
		return json_string("node ended");
	if (strcmp(state, "left-out") == 0)
		return json_sprintf("left out: %s", ctl_json_word(log, "reason"));
	if (first != NULL) {
		return json_sprintf("entry %lld%s", figure_of(first, "index"),
				    figure_of(log, "lost") > 1 ? ", ..." : "");
	}
	return json_string(strcmp(state, "done") == 0 ? "sound" : "not yet read");
}

void ctl_scrub_print(const struct ctl_scrub_node *nodes, size_t count,
		     const struct ctl_options *options)
{
	static const struct ctl_row_column columns[] = {
		{"NODE", "node", CTL_ROW_NUMBER, 0},
		{"LOG", "log", CTL_ROW_WORD, 0},
		{"VERIFIED", "verified_bytes", CTL_ROW_BYTES, 0},
		{"DAMAGED", "damaged", CTL_ROW_FAULTS, 0},
		{"REPAIRED", "repaired", CTL_ROW_COUNT, 0},
		{"LOST", "lost", CTL_ROW_FAULTS, 0},
		{"STATE", "state", CTL_ROW_SOUND, 0},
		{0},
	};
	json_t *rows = json_array();
	json_t *log;
	size_t i;

	for (size_t n = 0; n < count; n++) {
		const struct ctl_scrub_node *node = &nodes[n];

		if (options->json) {
			(void)json_array_append_new(
				rows,
				json_pack("{s:i, s:s, s:b, s:o}", "node", (int)node->node, "pass",
					  node->gone   ? "gone"
					  : node->runs ? "running"
						       : "ended",
					  "joined", (int)node->joined, "logs",
					  node->logs != NULL ? json_incref(node->logs)
							     : json_array()));
			continue;
		}
		json_array_foreach(node->logs, i, log)
		{
			json_t *row = json_copy(log);

			(void)json_object_set_new(row, "node", json_integer(node->node));
			(void)json_object_set_new(row, "state", state_of(node, log));
			(void)json_array_append_new(rows, row);
		}
	}
	ctl_rows_print(columns, rows, options);
	(void)fflush(stdout);
}

static void complain_of_lost(qr_node node, const json_t *log)
{
	const json_t *all = json_object_get(log, "first_lost");
	bool unheard = json_is_true(json_object_get(log, "unheard"));
	long long count = figure_of(log, "lost");
	char *text = NULL;
	const json_t *lost;
	size_t i;

	json_array_foreach(all, i, lost)
	{
		ctl_heap_add(&text, "%s%lld", i == 0 ? "" : ", ", figure_of(lost, "index"));
		if (figure_of(lost, "next") > figure_of(lost, "index") + 1) {
			ctl_heap_add(&text, " (and unread up to %lld)",
				     figure_of(lost, "next") - 1);
		}
	}
	ctl_complain(
		"node %u, log %s (group %lld): no intact copy of %s %s%s%s: %s, and scrub "
		"again; otherwise copy a backup's segment, with any .pack file: 'quorate verify' "
		"of a stopped node names it",
		node, ctl_json_word(log, "log"), figure_of(log, "group"),
		count == 1 ? "entry" : "entries", text != NULL ? text : "",
		count > (long long)json_array_size(all) ? ", ..." : "",
		unheard ? ", and a replica did not answer" : "",
		unheard ? "start the unreachable replica"
			: "if there is another replica, bring it back");
	free(text);
}

bool ctl_scrub_complain(const struct ctl_scrub_node *nodes, size_t count)
{
	bool well = true;
	const json_t *log;
	size_t i;

	for (size_t n = 0; n < count; n++) {
		json_array_foreach(nodes[n].logs, i, log)
		{
			bool left_out = strcmp(ctl_json_word(log, "state"), "left-out") == 0;

			well = well && !left_out && figure_of(log, "lost") == 0;
			if (figure_of(log, "lost") != 0)
				complain_of_lost(nodes[n].node, log);
			if (left_out) {
				ctl_complain("node %u, log %s (group %lld): was not read, since it "
					     "does not serve (%s): 'quorate status' says more; "
					     "scrub again when it does",
					     nodes[n].node, ctl_json_word(log, "log"),
					     figure_of(log, "group"), ctl_json_word(log, "reason"));
			}
		}
	}
	return well;
}
