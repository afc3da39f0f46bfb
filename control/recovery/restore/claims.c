/*
 * Within one history, all replicas have the same committed entries. So the log that a restore takes
 * from one backup must contain the last committed entry of every other backup. This needs nothing
 * but the logs, and so also separates the backups of releases that did not name their history.
 *
 * An entry's digest covers all earlier entries. If the log begins after a claimed entry, its
 * snapshots still know that entry's term, and a time that the entry cannot exceed.
 */
#include "control/recovery/restore/claims.h"

#include "consensus/base/search.h"
#include "control/recovery/backup/backup.h"
#include "control/recovery/backup/members.h"

#include <stdlib.h>

void tool_claims_add(struct archive_buffer *claims, uint32_t backup,
		     const struct store_backup_end *end)
{
	struct tool_claim claim = {end->group, backup, end->settled, .chain = end->settled_chain};

	/* A copy that ends early has only committed entries. */
	if (end->settled == end->last.index ||
	    (end->settled == 0 && end->settled_chain == TOOL_SHORT_CHAIN)) {
		claim = (struct tool_claim){end->group,	     backup,	     end->last.index,
					    end->last.chain, end->last.term, end->time_ns};
	}
	if (claim.index != 0)
		archive_buffer_add(claims, &claim, sizeof(claim));
}

static int compare(const void *left, const void *right)
{
	const struct tool_claim *a = left;
	const struct tool_claim *b = right;

	if (a->group != b->group)
		return a->group < b->group ? -1 : 1;
	return (a->index > b->index) - (a->index < b->index);
}

void tool_claims_sort(struct archive_buffer *claims)
{
	if (claims->size_bytes != 0) {
		qsort(claims->data, claims->size_bytes / sizeof(struct tool_claim),
		      sizeof(struct tool_claim), compare);
	}
}

/** The group's claims on the entries `first` to `last`, as an array for TOOL_EACH. */
static struct qr_span find(const struct archive_buffer *claims, qr_group group, qr_index first,
			   qr_index last)
{
	const struct tool_claim *all = (const void *)claims->data;
	const struct tool_claim low = {group, .index = first};
	const struct tool_claim high = {group, .index = last};
	size_t count = claims->size_bytes / sizeof(*all);
	size_t from = QR_BISECT(i, count, compare(&all[i], &low) < 0);
	size_t to = QR_BISECT(i, count, compare(&all[i], &high) <= 0);

	return from < to ? (struct qr_span){(const uint8_t *)&all[from], (to - from) * sizeof(*all)}
			 : (struct qr_span){0};
}

/** True if the claimed entry, which is not after the snapshot's base, can be part of its log. */
static bool fits_snapshot(const struct tool_claim *claim, const struct store_snapshot *snapshot,
			  const uint8_t *bytes)
{
	qr_term term = tool_members_read_term(snapshot, bytes, claim->index);

	if (claim->index == snapshot->base.index)
		return claim->chain == snapshot->base.chain;
	if (claim->term != 0 && term != 0 && claim->term != term)
		return false;
	return snapshot->time_ns == 0 || claim->time_ns <= snapshot->time_ns;
}

const struct tool_claim *tool_claims_check(const struct archive_buffer *claims,
					   const struct store_backup_group *group,
					   const struct store_backup_item *item,
					   const uint8_t *bytes)
{
	if (item->kind == STORE_BACKUP_ENTRY) {
		struct qr_span found =
			find(claims, group->group, item->entry.index, item->entry.index);

		TOOL_EACH (const struct tool_claim, claim, found) {
			if (claim->chain != store_entry_digest(bytes))
				return claim;
		}
	} else if (item->kind == STORE_BACKUP_SNAPSHOT &&
		   item->snapshot.base.index == group->before.index) {
		struct qr_span found = find(claims, group->group, 1, group->before.index);

		TOOL_EACH (const struct tool_claim, claim, found) {
			if (!fits_snapshot(claim, &item->snapshot, bytes))
				return claim;
		}
	}
	return NULL;
}

const struct tool_claim *tool_claims_find_later(const struct archive_buffer *claims, qr_group group,
						qr_index last)
{
	return (const void *)find(claims, group, last + 1, UINT64_MAX).data;
}
