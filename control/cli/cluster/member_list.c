/*
 * `quorate member list`: who belongs to which group, and how far they are.
 */
#include "control/cli/cluster/member.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/cluster/health.h"
#include "control/shared/membership/report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT 1000000000ull

/* A row for each member of each group, with what the group is. */
static json_t *member_rows(const json_t *views)
{
	json_t *rows = json_array();
	const json_t *view;
	json_t *member;
	size_t i;
	size_t j;

	json_array_foreach(views, i, view)
	{
		json_array_foreach(json_object_get(view, "members"), j, member)
		{
			json_t *row = json_copy(member);

			(void)json_object_update_missing(row, (json_t *)view);
			(void)json_array_append_new(rows, row);
		}
	}
	return rows;
}

/* For a person: who leads is told with the role, and who is no member is not behind. */
static void put_plainly(json_t *rows)
{
	static const char *const progress[] = {"match", "lag_bytes", "connected"};
	json_t *row;
	size_t i;

	json_array_foreach(rows, i, row)
	{
		const char *role = json_string_value(json_object_get(row, "role"));

		if (json_is_true(json_object_get(row, "leads")))
			(void)json_object_set_new(row, "role", json_sprintf("%s, leads", role));
		for (unsigned p = 0; p < 3 && (role == NULL || strcmp(role, "standby") == 0); p++)
			(void)json_object_set_new(row, progress[p], json_string("-"));
	}
}

static void print(const struct ctl_cluster *cluster, const struct ctl_member_views *views,
		  const struct ctl_options *options)
{
	static const struct ctl_row_column columns[] = {
		{"LOG", "log", CTL_ROW_WORD, 0},
		{"PARTITION", "partition", CTL_ROW_NUMBER, 0},
		{"NODE", "node", CTL_ROW_NUMBER, 0},
		{"ROLE", "role", CTL_ROW_STATE, 0},
		{"LEADS", "leads", CTL_ROW_SWITCH, CTL_ROW_EXACT},
		{"MATCH", "match", CTL_ROW_NUMBER, 0},
		{"LAG", "lag_bytes", CTL_ROW_LAG, 0},
		{"CONNECTED", "connected", CTL_ROW_ANSWER, 0},
		{0},
	};
	json_t *array = json_array();
	json_t *rows;

	for (uint32_t i = 0; i < views->count; i++) {
		(void)json_array_append_new(array,
					    ctl_member_report_view_json(cluster, &views->views[i]));
	}
	rows = options->json ? json_incref(array) : member_rows(array);
	json_decref(array);
	if (!options->json && !options->csv)
		put_plainly(rows);
	ctl_rows_print(columns, rows, options);
	(void)fflush(stdout);
}

/* ---- all of it ---- */

/* What is uncertain, or not at its end. */
static enum ctl_exit remark(const struct ctl_cluster *cluster, const struct ctl_member_view *view)
{
	struct ctl_group_name name = ctl_health_group_name(cluster, view->group);
	enum ctl_exit result = CTL_EXIT_OK;

	if (view->source == 0) {
		char *text = ctl_member_report_unknown(cluster, view);

		ctl_complain("%s: %s", name.text, text);
		free(text);
		result = CTL_EXIT_UNHEALTHY;
	} else if (!ctl_member_view_is_led(view)) {
		ctl_complain("%s: no leader answers; this is what node %u knows, from entry %llu, "
			     "and there may be newer: 'quorate status' lists the unreachable nodes",
			     name.text, view->source, (unsigned long long)view->members.index);
		result = CTL_EXIT_UNHEALTHY;
	} else if (!view->members.committed ||
		   qr_configuration_is_joint(&view->members.configuration)) {
		ctl_complain("%s: a change is under way: list again", name.text);
	}
	return result;
}

enum ctl_exit ctl_member_show(const struct ctl_arguments *arguments, struct ctl_cluster *cluster)
{
	struct ctl_member_views views = {0};
	enum ctl_exit result =
		ctl_member_view_look(cluster, arguments->log.log, arguments->log.partition,
				     ctl_options_timeout(arguments->options, TIMEOUT), &views);

	if (result == CTL_EXIT_OK)
		print(cluster, &views, arguments->options);
	for (uint32_t i = 0; result != CTL_EXIT_FAILED && i < views.count; i++) {
		if (remark(cluster, &views.views[i]) != CTL_EXIT_OK)
			result = CTL_EXIT_UNHEALTHY;
	}
	ctl_member_views_fini(&views);
	return result;
}
