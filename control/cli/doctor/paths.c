/* Runs `quorate doctor --network`, and prints its table and findings. */
#include "control/cli/doctor/paths.h"

#include "control/cli/terminal/rows.h"
#include "control/shared/base/json.h"
#include "control/shared/base/terminal.h"

#include <stdlib.h>
#include <string.h>

#define TIMEOUT 5000000000ull

static const struct ctl_row_column columns[] = {
	{"FROM", "from", CTL_ROW_NUMBER, 0},
	{"TO", "to", CTL_ROW_NUMBER, 0},
	{"CORE", "core", CTL_ROW_NUMBER, 0},
	{"SENT", "sent", CTL_ROW_COUNT, 2},
	{"LOST", "lost", CTL_ROW_FAULTS, 0},
	{"MTU NEEDED", "mtu_needed", CTL_ROW_OFFSET, 0},
	{"PASSES", "mtu_passed", CTL_ROW_OFFSET, 0},
	{"ROUND TRIP", "round_trip_us", CTL_ROW_MICROS, 0},
	{"SLOWEST", "slowest_us", CTL_ROW_MICROS, 1},
	{0},
};

static json_t *row_of(const struct ctl_path *path)
{
	const struct wire_series *small = &path->small;
	uint32_t max_bytes = path->sender.datagram_max;

	return json_pack(
		"{s:i, s:i, s:i, s:i, s:i, s:o, s:o, s:o, s:o}", "from", path->from->node, "to",
		path->to, "core", path->core, "sent", (int)path->sent, "lost",
		(int)(path->sent - qr_earlier(path->arrived, path->sent)), "mtu_needed",
		ctl_json_known(max_bytes != 0, ctl_path_mtu(path, max_bytes)), "mtu_passed",
		ctl_json_known(path->arrived != 0, ctl_path_mtu(path, path->largest_bytes)),
		"round_trip_us",
		ctl_json_known(small->echoed != 0,
			       small->round_trips_ns / qr_later(small->echoed, 1) / 1000),
		"slowest_us", ctl_json_known(small->echoed != 0, small->slowest_ns / 1000));
}

static bool fails(const json_t *finding)
{
	return strcmp(ctl_json_word(finding, "verdict"), "fail") == 0;
}

static void print_finding(const json_t *finding)
{
	const json_t *place;
	size_t i;

	printf("\n%s%s%s  %s:",
	       ctl_terminal_style(stdout, fails(finding) ? CTL_STYLE_BAD : CTL_STYLE_WARN),
	       ctl_json_word(finding, "verdict"), ctl_terminal_style(stdout, CTL_STYLE_NONE),
	       ctl_json_word(finding, "cause"));
	json_array_foreach(json_object_get(finding, "where"), i, place)
	{
		printf("%s node %d", i == 0 ? "" : ",", (int)ctl_json_number(place, "node"));
		if (ctl_json_number(place, "to") != 0)
			printf(" to %d", (int)ctl_json_number(place, "to"));
	}
	printf("\n      %s\n      fix: %s\n", ctl_json_word(finding, "problem"),
	       ctl_json_word(finding, "fix"));
}

static bool report(const struct ctl_paths *test, const struct ctl_options *options)
{
	json_t *findings = json_array();
	json_t *rows = json_array();
	bool passes = true;

	for (size_t i = 0; i < test->count; i++) {
		if (!test->paths[i].is_abandoned && !test->paths[i].back->is_abandoned)
			ctl_json_append(rows, row_of(&test->paths[i]));
	}
	ctl_paths_diagnose(test, options->cluster, findings);
	for (size_t i = 0; i < json_array_size(findings); i++)
		passes &= !fails(json_array_get(findings, i));
	ctl_rows_print_of(columns,
			  json_pack("{s:b, s:o, s:O}", "passed", (int)passes, "paths", rows,
				    "findings", findings),
			  "paths", options);
	for (size_t i = 0; i < json_array_size(findings) && !options->json; i++)
		print_finding(json_array_get(findings, i));
	if (passes && !options->json) {
		puts(test->count != 0 ? "\nAll paths pass."
				      : "\nThere is no pair of nodes to test.");
	}
	json_decref(findings);
	return passes;
}

enum ctl_exit ctl_paths_run(struct ctl_options *options)
{
	struct ctl_paths test = {.timeout = ctl_options_timeout(options, TIMEOUT)};
	enum ctl_exit result = ctl_options_look(options);
	qr_nodes nodes = 0;

	if (result != CTL_EXIT_OK)
		return result;
	test.cluster = options->cluster->name;
	for (uint32_t i = 0; i < options->cluster->member_count; i++) {
		const struct ctl_member *member = &options->cluster->members[i];

		if (ctl_cluster_present(member) == member->endpoint.cores &&
		    ctl_cluster_network(member) != WIRE_NETWORK_STATES)
			nodes |= qr_nodes_of(member->endpoint.node);
	}
	if (!ctl_paths_measure(&test, options->cluster, nodes)) {
		result = CTL_EXIT_FAILED;
	} else if (!report(&test, options)) {
		result = CTL_EXIT_UNHEALTHY;
	}
	free(test.paths);
	return result;
}
