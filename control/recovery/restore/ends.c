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
	} else if (copy->chosen != NULL ? !copy->chosen->is_proven : copy->end.is_unproven) {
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
