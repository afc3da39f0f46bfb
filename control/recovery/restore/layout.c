/*
 * Merges the layouts of a restore's source, and writes them into the new directory. The restored
 * logs then serve without a control daemon.
 *
 * A crash leaves some of these files in a directory without an identity, and the next restore
 * removes them.
 */
#include "control/recovery/restore/internal.h"

#include "consensus/seal/policy.h"
#include "storage/format/policy.h"
#include "storage/io/policy.h"
#include "storage/io/roster.h"

#include <stdio.h>
#include <unistd.h>

/* ---- merging ---- */

static enum qr_error take_roster(struct restore *restore, struct qr_span bytes)
{
	static struct store_roster_log logs[2][STORE_ROSTER_LOGS_MAX];
	static struct store_roster_range closed[2][STORE_ROSTER_CLOSED_MAX];
	struct tool_layout *layout = &restore->layout;
	unsigned spare = layout->roster.logs == logs[0];
	struct store_roster other = {.logs = logs[spare], .closed = closed[spare]};

	if (!store_roster_decode(bytes, &other)) {
		return store_problem_set(&restore->problem, QR_MALFORMED,
					 "%.120s: this release cannot read its list of logs: use "
					 "the release that wrote it",
					 restore->input.name);
	}
	/* Between settings of revision 0, the first roster wins, so that must be the newest. */
	if (!layout->has_roster ||
	    store_roster_version(&other) > store_roster_version(&layout->roster)) {
		const struct store_roster older = layout->roster;

		layout->roster = other;
		other = older;
	}
	layout->has_roster = true;
	if (store_roster_merge(&layout->roster, &other))
		return QR_OK;
	return store_problem_set(
		&restore->problem, QR_TOO_LARGE,
		"the backups name more than %u partitions: use backups of the same time",
		STORE_ROSTER_LOGS_MAX);
}

enum qr_error tool_layout_take(struct restore *restore, const struct store_backup_layout *item,
			       const uint8_t *bytes)
{
	struct tool_layout *layout = &restore->layout;
	const struct qr_span roster = {bytes + STORE_BACKUP_BLOCK_BYTES, item->roster_bytes};
	/* A survivor keeps its own sections. Otherwise those of the newest backup win. */
	bool is_own = restore->options->survivor != NULL && layout->node == restore->options->node;
	uint64_t rank = is_own ? UINT64_MAX : restore->begun_ns[restore->backup];

	layout->has_all_groups |= item->has_all_groups;
	if (item->mode != STORE_BACKUP_MODE_UNKNOWN) {
		layout->has_mode = true;
		layout->mode = (uint32_t)qr_later(layout->mode, item->mode);
	}
	if (item->sections_bytes != 0 && rank >= layout->sections_rank) {
		layout->sections_rank = rank;
		layout->sections.size_bytes = 0;
		archive_buffer_add(&layout->sections, roster.data + roster.size_bytes,
				   item->sections_bytes);
		archive_buffer_add(&layout->sections, "", 1);
	}
	return roster.size_bytes != 0 ? take_roster(restore, roster) : QR_OK;
}

/* ---- histories ---- */

static bool is_superseded(const struct tool_origin *old, const struct tool_origin *new)
{
	const struct qr_history *earlier = &old->history;
	const struct qr_history *later = &new->history;

	if (!new->has_history)
		return old->begun_ns < new->restored_ns;
	if (!old->has_history) /* Only its time tells. */
		return later->origin != 0 && old->begun_ns < later->begun_ns;
	return !qr_history_fits(earlier, later) && earlier->begun_ns <= later->begun_ns;
}

enum qr_error tool_layout_check_sources(struct restore *restore)
{
	const struct tool_origin *origins = restore->choice.origins;

	for (uint32_t pair = 0; pair < restore->backup_count * restore->backup_count; pair++) {
		uint32_t old = pair / restore->backup_count;
		uint32_t new = pair % restore->backup_count;

		if (old == new || !is_superseded(&origins[old], &origins[new]))
			continue;
		if (restore->options->survivor == NULL) {
			return store_problem_set(&restore->problem, QR_FOREIGN,
						 "%.80s is of an earlier history than %.80s, so "
						 "their logs cannot be combined: leave one out",
						 restore->options->operands[old],
						 restore->options->operands[new]);
		}
		return store_problem_set(
			&restore->problem, QR_FOREIGN,
			"node %u has another history than node %u, which was recovered or founded "
			"later, so their logs cannot be combined: leave node %u out of --survivors",
			origins[old].node, origins[new].node, origins[old].node);
	}
	return QR_OK;
}

/* ---- writing ---- */

void tool_layout_remove(int folder)
{
	static const char *const names[] = {"roster", "roster-2", STORE_POLICY_FILE,
					    (STORE_POLICY_FILE "-2"), STORE_POLICY_AWAITED_FILE};

	for (size_t n = 0; n < sizeof(names) / sizeof(names[0]); n++)
		(void)unlinkat(folder, names[n], 0);
}

/** Revocations name offsets of the source's control log, so only the mode is kept. */
static enum qr_error save_mode(struct restore *restore, struct store_directory *directory,
			       bool is_governed)
{
	static struct store_policy policy;

	if (!restore->layout.has_mode && is_governed) {
		return tool_restore_write_text(restore, directory->fd, STORE_POLICY_AWAITED_FILE,
					       "", 0);
	}
	if (restore->layout.mode == SEAL_MODE_OFF)
		return QR_OK;
	(void)snprintf(policy.text, sizeof(policy.text), "%s 0",
		       seal_mode_name((enum seal_mode)restore->layout.mode));
	return store_policy_save(directory, &policy, &restore->problem);
}

enum qr_error tool_layout_save(struct restore *restore, struct store_directory *directory,
			       bool is_governed)
{
	struct store_roster *roster = &restore->layout.roster;
	enum qr_error error;

	tool_layout_remove(directory->fd);
	error = save_mode(restore, directory, is_governed);
	if (error != QR_OK || !restore->layout.has_roster || restore->options->group_given)
		return error;
	/* The layout's version and the archive's timeline begin anew with the history. */
	roster->serial = 0;
	roster->timeline = 0;
	roster->lost_below = 0;
	return store_roster_save(directory, roster, &restore->problem);
}
