/*
 * Writes the layout item of a backup (docs/formats/backup.md). A damaged file must not prevent a
 * backup of the records, so the item then lacks that part, and the operator is told.
 */
#include "control/recovery/backup/layout.h"

#include "consensus/base/crc.h"
#include "consensus/seal/policy.h"
#include "control/recovery/backup/names.h"
#include "control/recovery/tool.h"
#include "storage/format/backup.h"
#include "storage/format/policy.h"
#include "storage/io/history.h"
#include "storage/io/policy.h"
#include "storage/io/roster.h"

_Static_assert(STORE_BACKUP_MODE_MAX == SEAL_MODE_REQUIRED, "a backup holds every mode");

bool tool_layout_check_histories(const struct tool_directory *directories, uint32_t count)
{
	struct qr_history histories[TOOL_DIRECTORIES_MAX];
	bool is_read[TOOL_DIRECTORIES_MAX];
	struct store_problem ignored; /* tool_layout_write reports it */

	for (uint32_t d = 0; d < count; d++) {
		is_read[d] = store_history_read(directories[d].directory.fd, &histories[d],
						&ignored) == QR_OK;
		for (uint32_t other = 0; is_read[d] && other < d; other++) {
			if (!is_read[other] || qr_history_fits(&histories[other], &histories[d]))
				continue;
			tool_complain("%s and %s belong to different histories of the cluster: "
				      "name only the directories of one",
				      directories[other].path, directories[d].path);
			return false;
		}
	}
	return true;
}

uint32_t tool_layout_read_mode(int folder)
{
	static struct store_policy policy;
	struct store_problem ignored;
	enum seal_mode mode;

	if (store_policy_read(folder, &policy, &ignored) != QR_OK)
		return STORE_BACKUP_MODE_UNKNOWN;
	if (policy.serial == 0)
		return store_policy_is_awaited(folder) ? STORE_BACKUP_MODE_UNKNOWN : SEAL_MODE_OFF;
	policy.text[strcspn(policy.text, " ")] = '\0';
	return seal_mode_read(policy.text, &mode) ? mode : STORE_BACKUP_MODE_UNKNOWN;
}

void tool_layout_encode(const struct tool_directory *directory, tool_layout_filter *is_wanted,
			const void *context, bool has_all_groups, struct archive_buffer *out)
{
	int folder = directory->directory.fd;
	struct store_backup_layout layout = {directory->identity.cluster,
					     .mode = tool_layout_read_mode(folder),
					     .has_all_groups = has_all_groups};
	struct store_roster *roster = tool_names_scratch_roster();
	uint8_t block[STORE_BACKUP_BLOCK_BYTES];
	struct archive_buffer body = {0};
	struct store_problem problem;
	uint32_t wanted_count = 0;
	bool has_roster;

	if (store_history_read(folder, &layout.history, &problem) != QR_OK) {
		tool_complain("%s: the file 'history' is unreadable, so the backup has no names "
			      "and settings",
			      directory->path);
		return;
	}
	has_roster = store_roster_read(folder, roster, &problem) == QR_OK;
	if (!has_roster) {
		tool_complain("%s: the file 'roster' is unreadable, so only the control log names "
			      "the created logs",
			      directory->path);
	}
	for (uint32_t l = 0; l < roster->log_count; l++) {
		if (is_wanted == NULL || is_wanted(context, roster->logs[l].group))
			roster->logs[wanted_count++] = roster->logs[l];
	}
	roster->log_count = wanted_count;
	/* A restored node has no roster until its daemon has named the logs. */
	if (has_roster &&
	    (roster->serial != 0 || (layout.history.flags & QR_HISTORY_GOVERNED) == 0)) {
		body.size_bytes = store_roster_encode(
			roster, archive_buffer_reserve(&body, STORE_ROSTER_BYTES_MAX));
	}
	layout.roster_bytes = (uint32_t)body.size_bytes;
	tool_names_read_sections(folder, &body);
	layout.sections_bytes = (uint32_t)body.size_bytes - layout.roster_bytes;
	layout.body_crc = qr_crc32c(0, body.data, body.size_bytes);
	store_backup_layout_encode(block, &layout);
	archive_buffer_add(out, block, sizeof(block));
	memset(archive_buffer_reserve(&body, sizeof(block)), 0, sizeof(block));
	archive_buffer_add(out, body.data, qr_blocks_for(body.size_bytes) * sizeof(block));
	archive_buffer_fini(&body);
}

void tool_layout_write(struct tool_output *output, const struct tool_directory *directory,
		       tool_layout_filter *is_wanted, const void *context, bool has_all_groups)
{
	struct archive_buffer item = {0};

	tool_layout_encode(directory, is_wanted, context, has_all_groups, &item);
	for (size_t at = 0; at < item.size_bytes; at += QR_BLOCK_BYTES)
		tool_output_write(output, (struct qr_span){item.data + at, QR_BLOCK_BYTES});
	archive_buffer_fini(&item);
}
