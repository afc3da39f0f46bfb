/*
 * The lag of consumer groups, the transactions that hold readers back, and the holders of
 * elections, from the daemon's newest survey. Owns nothing.
 */
#include "control/daemon/metrics/lag.h"
#include "control/daemon/metrics/print.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/names.h"

#include <stdlib.h>

#define GROUPS_MAX 1000

static const struct ctl_family of_groups[] = {
	{"quorate_consumer_group_members", CTL_FAMILY_GAUGE, "Live members of the consumer group."},
	{"quorate_consumer_group_lag_records", CTL_FAMILY_GAUGE,
	 "Kept records that the group has not processed, in all partitions."},
	{"quorate_consumer_group_lag_seconds", CTL_FAMILY_GAUGE,
	 "Age of the oldest kept record that the group has not processed."},
	{"quorate_consumer_group_lost_records", CTL_FAMILY_GAUGE,
	 "Records after the group's offsets that the log has deleted."},
	{"quorate_consumer_group_retention_used_ratio", CTL_FAMILY_GAUGE,
	 "The lag as a share of the log's retention by age or size; from 1 on, records may be "
	 "lost."},
};

static const struct ctl_family of_survey[] = {
	{"quorate_consumer_omitted_groups", CTL_FAMILY_GAUGE,
	 "Consumer groups without series on this page, because there are too many."},
	{"quorate_consumer_unanswered_logs", CTL_FAMILY_GAUGE,
	 "Logs with a partition that did not report its consumer groups in the latest poll."},
};

static const struct ctl_family of_holds[] = {
	{"quorate_undecided_transactions", CTL_FAMILY_GAUGE,
	 "Undecided transactions in the partition; no series if there are none."},
	{"quorate_undecided_transaction_age_seconds", CTL_FAMILY_GAUGE,
	 "Age of the partition's oldest undecided transaction."},
	{"quorate_held_back_records", CTL_FAMILY_GAUGE,
	 "Records that readers cannot see until the partition's transactions are decided."},
};

static void print_holds(struct ctl_page *page, const struct ctl_metrics_input *input,
			const struct ctl_lag_survey *survey)
{
	struct ctl_row *rows = ctl_heap_take(survey->hold_count + 1, sizeof(*rows));

	for (uint32_t i = 0; i < survey->hold_count; i++) {
		const struct ctl_lag_hold *hold = &survey->holds[i];

		rows[i] = (struct ctl_row){ctl_metrics_labels(input, 0),
					   {(double)hold->transactions, (double)hold->age_ns / 1e9,
					    (double)hold->held_records}};
		ctl_labels_add(&rows[i].labels, "log", ctl_names_show(hold->log).text);
		ctl_labels_add_number(&rows[i].labels, "partition", hold->partition);
	}
	ctl_page_rows(page, of_holds, sizeof(of_holds) / sizeof(of_holds[0]), rows,
		      survey->hold_count);
	free(rows);
}

static void print_holders(struct ctl_page *page, const struct ctl_metrics_input *input,
			  json_t *holders)
{
	static const struct ctl_family family = {
		"quorate_election_epoch", CTL_FAMILY_GAUGE,
		"The epoch of the client that holds the log's election; no series if none does."};
	struct ctl_row *rows = ctl_heap_take(json_object_size(holders) + 1, sizeof(*rows));
	uint32_t count = 0;
	const char *log;
	json_t *holder;

	json_object_foreach(holders, log, holder)
	{
		struct ctl_row *row = &rows[count++];

		*row = (struct ctl_row){ctl_metrics_labels(input, 0),
					{(double)ctl_json_number(holder, "epoch")}};
		ctl_labels_add(&row->labels, "log", ctl_names_show(log).text);
		ctl_labels_add(&row->labels, "holder", ctl_json_word(holder, "name"));
	}
	ctl_page_rows(page, &family, 1, rows, count);
	free(rows);
}

void ctl_metrics_consumer_groups(struct ctl_page *page, const struct ctl_metrics_input *input,
				 struct ctl_lag *lag)
{
	struct ctl_lag_survey survey = ctl_lag_take(lag, GROUPS_MAX);
	struct ctl_row *rows = ctl_heap_take(survey.count + 1, sizeof(*rows));

	for (uint32_t i = 0; i < survey.count; i++) {
		const struct ctl_lag_group *group = &survey.groups[i];
		const struct ctl_name name = ctl_names_show(group->group);

		rows[i] = (struct ctl_row){ctl_metrics_labels(input, 0),
					   {(double)group->members, (double)group->lag_records,
					    (double)group->lag_ms / 1e3,
					    (double)group->lost_records, group->retention_used}};
		ctl_labels_add(&rows[i].labels, "log", ctl_names_show(group->log).text);
		ctl_labels_add(&rows[i].labels, "consumer_group",
			       qr_name_is_valid(seal_text(name.text)) ? group->group : name.text);
	}
	ctl_page_rows(page, of_groups, sizeof(of_groups) / sizeof(of_groups[0]), rows,
		      survey.count);
	rows[0] = (struct ctl_row){ctl_metrics_labels(input, 0),
				   {survey.omitted_groups, survey.failed_logs}};
	ctl_page_rows(page, of_survey, sizeof(of_survey) / sizeof(of_survey[0]), rows, 1);
	print_holds(page, input, &survey);
	print_holders(page, input, survey.holders);
	free(rows);
	ctl_lag_survey_fini(&survey);
}
