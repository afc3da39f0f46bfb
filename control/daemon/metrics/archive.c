/* The archive's figures, which appear only while it is on. */
#include "control/daemon/archiver/archiver.h"
#include "control/daemon/metrics/print.h"
#include "control/shared/cluster/archive_findings.h"

#include <string.h>

static const struct ctl_family families[] = {
	{"quorate_archive_newest_time_seconds", CTL_FAMILY_GAUGE,
	 "The newest restorable time that this daemon knows, since 1970; 0: none."},
	{"quorate_archive_lag_seconds", CTL_FAMILY_GAUGE,
	 "The age of that time, or else of the timeline."},
	{"quorate_archive_interval_seconds", CTL_FAMILY_GAUGE, "The time between rounds."},
	{"quorate_archive_fails", CTL_FAMILY_GAUGE,
	 "1 if this node's last round failed, or saw damage."},
	{"quorate_archive_pinned", CTL_FAMILY_GAUGE,
	 "1 if a silent timeline keeps expired records in the bucket."},
	{"quorate_archive_gap", CTL_FAMILY_GAUGE,
	 "1 if full disks have cost restorable times of the window."},
	{"quorate_archive_requests", CTL_FAMILY_COUNTER, "Requests of this node to the bucket."},
	{"quorate_archive_uploaded_bytes", CTL_FAMILY_COUNTER,
	 "Bytes that this node has uploaded."},
};

static bool has_problem(const json_t *status, const char *code)
{
	const json_t *problems = json_object_get(status, "problems");

	for (size_t p = 0; json_is_string(json_array_get(problems, p)); p++) {
		if (ctl_archive_has_code(json_string_value(json_array_get(problems, p)), code))
			return true;
	}
	return false;
}

void ctl_metrics_archive(struct ctl_page *page, const struct ctl_metrics_input *input,
			 const json_t *status)
{
	const json_t *own = ctl_json_find(json_object_get(status, "nodes"), "node", input->node);
	const struct ctl_row row = {.labels = ctl_metrics_labels(input, input->node),
				    .values = {(double)ctl_json_number(status, "newest_ms") / 1e3,
					       (double)ctl_json_number(status, "lag_ms") / 1e3,
					       (double)ctl_json_number(status, "interval_ms") / 1e3,
					       strcmp(ctl_json_word(own, "state"), "failed") == 0 ||
						       has_problem(status, CTL_ARCHIVE_DAMAGED),
					       json_is_true(json_object_get(status, "pinned")),
					       has_problem(status, CTL_ARCHIVE_GAP),
					       (double)ctl_json_number(status, "requests"),
					       (double)ctl_json_number(status, "uploaded_bytes")}};

	ctl_page_rows(page, families, sizeof(families) / sizeof(families[0]), &row, own != NULL);
}
