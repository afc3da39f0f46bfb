/* What each backup knows to be committed, and the check of a restored log against all of that. */
#ifndef CTL_RECOVERY_RESTORE_CLAIMS_H
#define CTL_RECOVERY_RESTORE_CLAIMS_H

#include "control/recovery/bucket/buffer.h"
#include "storage/format/backup.h"

/** The last entry of a log that one backup knows to be committed. */
struct tool_claim {
	qr_group group;
	uint32_t backup;
	qr_index index;
	uint64_t chain;
	qr_term term;	  /* 0: unknown */
	uint64_t time_ns; /* likewise */
};

/** Add an end item's claim to `claims`, an array of struct tool_claim. */
void tool_claims_add(struct archive_buffer *claims, uint32_t backup,
		     const struct store_backup_end *end);
/** Call this once all claims are added. */
void tool_claims_sort(struct archive_buffer *claims);
/** Returns a claim that this item of the group contradicts, or NULL. */
const struct tool_claim *tool_claims_check(const struct archive_buffer *claims,
					   const struct store_backup_group *group,
					   const struct store_backup_item *item,
					   const uint8_t *bytes);
/** Returns a claim beyond the group's entry `last`, or NULL. */
const struct tool_claim *tool_claims_find_later(const struct archive_buffer *claims, qr_group group,
						qr_index last);

#endif
