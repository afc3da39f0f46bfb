/* Follows trims and cutoffs as a replica does (dataplane/partition/trims.c). Owns nothing. */
#include "control/recovery/backup/kept.h"

struct tool_kept tool_kept_begin(const struct store_backup_group *group)
{
	return (struct tool_kept){group->start, group->is_packed, .first = group->start.offset};
}

void tool_kept_add_snapshot(struct tool_kept *kept, const struct store_snapshot *snapshot)
{
	if (kept->may_offload && snapshot->format >= STORE_FORMAT_PACKED) {
		kept->first = qr_earlier(snapshot->base.offset - snapshot->retained_records,
					 kept->start.offset);
	}
}

void tool_kept_add_entry(struct tool_kept *kept, const struct store_entry *entry,
			 const uint8_t *bytes)
{
	const struct qr_span payload = {bytes + STORE_ENTRY_HEADER_BYTES, entry->payload_bytes};
	struct store_start start;
	qr_offset offset;

	if (entry->kind != QR_ENTRY_TRIM)
		return;
	if (store_cutoff_decode(payload, &offset) != QR_OK) {
		if (store_offload_decode(entry, payload, &start, &offset) != QR_OK)
			return;
		if (!kept->has_trim && start.before >= kept->start.before) {
			kept->has_trim = true;
			kept->first = qr_earlier(offset, kept->start.offset);
		}
	}
	kept->latest = qr_later(kept->latest, offset);
}
