/*
 * Decides where each log of the backups ends, and whether acknowledged entries may lie beyond that.
 *
 * A stopped node's backup carries its tail: the entries that the node did not know to be committed.
 * A tail may have been acknowledged, or may have lost an election. The backups of an election
 * quorum decide that as an election would (Raft §5.4.1): the log that reaches furthest has every
 * committed entry, and its node could have led and committed the rest. Without a quorum the tail is
 * dropped, unless the operator declares the other nodes lost (--members).
 *
 * A quorum's backups also prove the end of a log for which no leader has answered.
 */
#include "control/recovery/backup/backup.h"
#include "control/recovery/backup/members.h"
#include "control/recovery/restore/internal.h"

#include "consensus/base/assert.h"

#include <inttypes.h>

void tool_ends_take(struct copy *copy, const struct store_backup_item *item, const uint8_t *bytes)
{
	if (item->kind == STORE_BACKUP_GROUP && !item->group.continues) {
		copy->configuration = item->group.configuration;
		copy->last_change = 0;
	} else if (item->kind == STORE_BACKUP_SNAPSHOT) {
		(void)tool_members_read_snapshot(&copy->configuration, &item->snapshot, bytes);
	} else if (item->kind == STORE_BACKUP_ENTRY) {
		(void)tool_members_read_entry(&copy->configuration, &item->entry, bytes);
		if (tool_backup_is_change(&item->entry))
			copy->last_change = item->entry.index;
	}
}

/** The nodes of which the backups have all that they had at this time, or later. */
static qr_nodes find_vouchers(const struct restore *restore, const struct copy *copy,
			      uint64_t time_ns)
{
	const struct tool_chosen *chosen = copy->chosen;
	qr_nodes nodes = chosen == NULL ? copy->end.nodes : 0;

	for (uint32_t b = 0; chosen != NULL && b < restore->backup_count; b++) {
		if ((chosen->vouching >> b & 1) != 0 && restore->begun_ns[b] >= time_ns)
			nodes |= restore->choice.nodes[b] & chosen->nodes;
	}
	return nodes;
}

static bool is_quorum(const struct copy *copy, qr_nodes nodes)
{
	return nodes != 0 && qr_configuration_has_quorum(&copy->configuration, nodes);
}

static void decide(struct restore *restore, struct copy *copy, struct dp_cut_log *log)
{
	qr_index settled = copy->chosen != NULL ? copy->chosen->settled : copy->end.settled;
	bool is_short = tool_backup_is_short(&copy->end);

	copy->last_kept = copy->end.last.index;
	copy->vouchers = find_vouchers(restore, copy, copy->end.time_ns);
	copy->has_quorum = is_quorum(copy, copy->vouchers);
	if (copy->is_discarded || copy->has_quorum)
		return;
	/* A backup that ends early has no tail. */
	if (!is_short && copy->last_change > settled) {
		copy->doubt = DOUBT_TAIL;
	} else if (is_short || (copy->chosen != NULL && copy->chosen->is_short)) {
		copy->doubt = DOUBT_SHORT;
	} else if (copy->chosen != NULL ? copy->chosen->proven_ns == 0 : copy->end.is_unproven) {
		copy->doubt = DOUBT_END;
	}
	restore->short_groups += copy->doubt != DOUBT_NONE;
	if (copy->doubt == DOUBT_TAIL && restore->options->members == 0) {
		/* A log that has lost its beginning cannot be cut to nothing. */
		copy->last_kept = copy->begin.start.before == 0
					  ? settled
					  : qr_later(settled, copy->begin.start.before + 1);
		log->last = qr_earlier(log->last, copy->last_kept);
	}
}

/** An unknown configuration may set a limit, and so may the trimmed part of the control log. */
static bool may_have_limit(const struct restore *restore, const struct copy *control,
			   qr_group group)
{
	const struct dp_config *config = tool_names_config(restore->cluster);

	if (control == NULL || control->begin.before.index != 0 ||
	    restore->choice.origins[control->backup].has_limits)
		return true;
	for (uint32_t l = 0; config != NULL && l < config->log_count; l++) {
		const struct qr_log_settings *own = &config->logs[l].settings;

		if (group - config->logs[l].first_group < config->logs[l].partitions) {
			return (own->retention_bytes | own->retention_age_ms | own->compaction) !=
			       0;
		}
	}
	return group < QR_CREATED_FIRST;
}

/**
 * True if the log ends after the roster or control log that has its settings. No file shows whether
 * a retention was raised in between, and the earlier one would delete what that has kept.
 */
static bool has_stale_settings(const struct restore *restore, const struct copy *copy)
{
	const struct copy *control = tool_restore_find_copy(restore, 0);
	uint64_t time_ns = qr_earlier(copy->end.time_ns, restore->begun_ns[copy->backup]);

	for (uint32_t b = 0; restore->layout.has_roster && b < restore->backup_count; b++) {
		if (restore->choice.origins[b].has_history && restore->begun_ns[b] >= time_ns)
			return false;
	}
	if (!restore->layout.has_roster &&
	    (control == NULL || control->backup == copy->backup ||
	     control->chosen->proven_ns >= time_ns ||
	     is_quorum(control, find_vouchers(restore, control, time_ns))))
		return false;
	return copy != control && !copy->is_discarded &&
	       may_have_limit(restore, control, copy->group);
}

void tool_ends_decide(struct restore *restore)
{
	uint64_t newest_ns = 0;

	for (uint32_t c = 0; c < restore->count; c++)
		newest_ns = qr_later(newest_ns, restore->copies[c].end.time_ns);
	restore->whole.has_survivors = restore->options->members != 0;
	for (uint32_t c = 0; c < restore->count; c++) {
		struct copy *copy = &restore->copies[c];
		struct dp_cut_log *log = &restore->whole.logs[c];

		QR_ASSERT(log->group == copy->group);
		decide(restore, copy, log);
		log->is_complete = is_quorum(copy, find_vouchers(restore, copy, newest_ns));
		if (restore->backup_count > 1 && has_stale_settings(restore, copy)) {
			(void)printf(
				"group %u: MAY LOSE RECORDS: its settings come from an earlier "
				"backup, which undoes a later raise of its retention\n",
				copy->group);
			restore->stale_groups++;
		}
	}
}

enum qr_error tool_ends_apply(const struct restore *restore, struct copy *copy, const char *name)
{
	qr_index last = copy->end.last.index;

	if (copy->last_kept >= last)
		return QR_OK;
	QR_ASSERT(copy->doubt == DOUBT_TAIL);
	/* Only entries that no backup knows to be committed are dropped. */
	QR_ASSERT(copy->last_kept >= copy->end.settled);
	QR_ASSERT(copy->chosen == NULL || copy->last_kept >= copy->chosen->settled);
	(void)printf("group %u: %sLEFT OUT: entries %" PRIu64 " to %" PRIu64
		     " may have been acknowledged, or may have lost an election\n",
		     copy->group, name, copy->last_kept + 1, last);
	if (restore->directory == NULL)
		return QR_OK;
	if (copy->last_kept != 0)
		return tool_restored_cut(&copy->restored, copy->last_kept, &copy->end);
	copy->end.last = (struct store_prefix){0};
	copy->restored.chain = 0;
	return QR_OK;
}
