/* Says what a restore would lose, and refuses the losses that the operator has not accepted. */
#include "control/recovery/restore/internal.h"

#include <inttypes.h>

/** Read all offloaded records that the backup lacks. */
static enum qr_error verify_offloaded(struct restore *restore, const struct copy *copy,
				      qr_offset kept)
{
	struct tool_offloaded *offloaded = &restore->offloaded;
	enum qr_error error = tool_offloaded_find(offloaded, &copy->begin, kept, &restore->problem);
	const struct tool_stretch stretch = {&copy->begin, offloaded->header.base,
					     .to = copy->begin.before};

	return error == QR_OK ? tool_offloaded_read(offloaded, stretch, &restore->problem) : error;
}

enum qr_error tool_losses_note_offloaded(struct restore *restore, struct copy *copy)
{
	qr_offset kept = tool_kept_offset(&copy->kept);
	qr_offset start = copy->begin.start.offset;
	bool verifies = restore->offloaded.options.archive != NULL;
	enum qr_error error = QR_OK;

	copy->restored.kept = kept < start && !restore->is_copy ? copy->kept.first : start;
	if (kept == start)
		return QR_OK;
	(void)printf("group %u: the backup lacks the offloaded records from offset %" PRIu64
		     " up to %" PRIu64 "%s\n",
		     copy->group, kept, start, restore->is_copy ? ": they ARE MISSING" : "");
	if (verifies)
		error = verify_offloaded(restore, copy, kept);
	if (verifies && error == QR_OK)
		(void)printf("group %u: the archive has them now\n", copy->group);
	restore->lacking_groups += !verifies || restore->is_copy;
	return error;
}

/** True if the cut has shortened a log because the archive lacks the end of another one. */
static bool is_cut_for_incomplete(const struct restore *restore)
{
	const struct dp_cut *cut = &restore->whole.cut;

	for (const struct dp_cut_log *log = cut->logs; log != cut->logs + cut->log_count; log++) {
		const struct tool_planned *other = tool_plan_find(&restore->plan, log->cut.other);

		if (log->cut.cause != DP_CUT_NONE && other != NULL && !cut->is_settled &&
		    tool_plan_is_incomplete(&restore->plan, other))
			return true;
	}
	return false;
}

bool tool_losses_is_incomplete(const struct restore *restore)
{
	bool is_incomplete = restore->lacking_groups + restore->missing_logs != 0;

	TOOL_EACH (const struct tool_planned, log, restore->plan.logs)
		is_incomplete |= tool_plan_is_incomplete(&restore->plan, log);
	return is_incomplete;
}

/** A restore voids all recorded addresses, so the node could not reach these members. */
static qr_nodes find_unknown_members(const struct restore *restore)
{
	qr_nodes members = 0;

	for (uint32_t c = 0; restore->options->known != 0 && c < restore->count; c++) {
		const struct copy *copy = &restore->copies[c];
		const struct tool_planned *planned = tool_plan_find(&restore->plan, copy->group);

		if (!copy->is_deleted && (planned == NULL || !planned->is_deleted))
			members |= copy->latest;
	}
	return members & ~restore->options->known;
}

enum qr_error tool_losses_judge(struct restore *restore)
{
	qr_nodes unknown = find_unknown_members(restore);
	const char *refusal = NULL;

	if (unknown != 0) {
		return store_problem_set(
			&restore->problem, QR_CONFIG,
			"the configuration lacks [node %u], which has replicas: give every "
			"machine's file the sections of all nodes",
			qr_nodes_take(&unknown));
	}
	if (restore->missing_logs != 0) {
		refusal = "the archive lacks a log of that time: choose a time before its creation "
			  "or after its deletion, or accept the loss with --incomplete";
	} else if (is_cut_for_incomplete(restore)) {
		refusal = "the archive lacks the end of a deleted log, so other logs would lose "
			  "records too: choose a time after its deletion, or accept that with "
			  "--incomplete";
	} else if (restore->lacking_groups != 0 && restore->is_copy) {
		refusal =
			"a copy cannot read offloaded records from the archive: keep the cluster's "
			"name and make no copy or trial, use the archive or a complete backup, or "
			"give those records up with --incomplete";
	} else if (restore->lacking_groups != 0 && restore->options->check) {
		refusal = "the backup is intact, but needs the archive: check that too, with "
			  "--archive URL --archive-key FILE, or accept this with --incomplete";
	}
	if (refusal == NULL || restore->options->incomplete)
		return QR_OK;
	return store_problem_set(&restore->problem, QR_CONFLICT, "%s", refusal);
}

static void print_loss(uint64_t count, const char *one, const char *many)
{
	if (count != 0)
		(void)printf("  %" PRIu64 " %s\n", count, count == 1 ? one : many);
}

void tool_losses_print(const struct restore *restore)
{
	const struct tool_plan *plan = &restore->plan;
	const struct dp_cut *cut = &restore->whole.cut;
	uint64_t later_records = 0;
	uint64_t cut_entries = 0;
	uint32_t incomplete = 0;
	uint32_t torn = 0;

	for (const struct copy *copy = restore->copies; copy != restore->copies + restore->count;
	     copy++) {
		const struct tool_planned *planned = tool_plan_find(plan, copy->group);
		const struct dp_cut_log *log = dp_cut_find_log(cut, copy->group);
		qr_index last = planned != NULL ? planned->kept.index : copy->end.last.index;
		const struct archive_row *newest =
			planned != NULL ? archive_point_find(&plan->history->newest, copy->group)
					: NULL;

		cut_entries += qr_later(last, log->last) - log->last;
		torn += log->tear.cause != DP_CUT_NONE && !log->is_witness;
		incomplete += planned != NULL && tool_plan_is_incomplete(plan, planned);
		if (newest != NULL && newest->name[0] != '_') {
			later_records += qr_later(newest->end.offset, planned->kept.offset) -
					 planned->kept.offset;
		}
	}
	(void)printf("This restore would lose:\n  what was written after %s%s\n",
		     restore->options->archive != NULL ? "" : "the backup, which began at ",
		     tool_time_text(restore->whole.begun_ns).text);
	if (restore->options->archive == NULL)
		(void)printf("  all logs that only other nodes had: they start empty\n");
	print_loss(later_records, "later record of these logs that the archive has",
		   "later records of these logs that the archive has");
	print_loss(cut_entries, "earlier entry, to keep transactions whole",
		   "earlier entries, to keep transactions whole");
	print_loss(incomplete, "partition's last records", "partitions' last records");
	print_loss(restore->missing_logs, "log that was never uploaded",
		   "logs that were never uploaded");
	print_loss(restore->lacking_groups,
		   restore->is_copy ? "partition's offloaded records"
				    : "partition's offloaded records, unless the archive has them",
		   restore->is_copy ? "partitions' offloaded records"
				    : "partitions' offloaded records, unless the archive has them");
	print_loss(torn, "partition's parts of torn transactions",
		   "partitions' parts of torn transactions");
}
