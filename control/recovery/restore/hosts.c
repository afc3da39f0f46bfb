/*
 * Decides which nodes host each restored log. A node deletes its replica if the roster does not
 * name it as a host, and a backup's roster may be older or newer than the backup's logs. So the
 * hosts always include the members of the log as it was restored.
 *
 * A partition that no backup has gets a log of one entry, which names its voters. Without files,
 * its replicas would count as lost and wait for each other. That entry is the same on all nodes,
 * and is part of the fingerprint, so no node of the new history has other entries of the partition.
 */
#include "control/recovery/restore/internal.h"

#include "consensus/base/assert.h"
#include "consensus/base/configuration.h"
#include "consensus/base/crc.h"

#include <stdio.h>

/** Returns NULL unless the restore has entries of the group. */
static const struct copy *find_restored(const struct restore *restore, qr_group group)
{
	const struct copy *copy = tool_restore_find_copy(restore, group);

	return copy != NULL && copy->end.last.index != 0 ? copy : NULL;
}

/** The nodes that will run, as far as the command line says. */
static qr_nodes present_nodes(const struct restore *restore)
{
	if (restore->decree.nodes != 0)
		return restore->decree.nodes;
	return restore->options->known != 0 ? restore->options->known : ~qr_nodes_of(0);
}

static qr_nodes choose_voters(const struct restore *restore, const struct store_roster_log *row)
{
	qr_nodes present = present_nodes(restore);
	qr_nodes voters = row->hosts & present;

	/* Unless a founder was moved away, the other hosts are probably on standby. */
	if ((row->founders & ~row->hosts) == 0 && (row->founders & present) != 0)
		voters = row->founders & present;
	if (voters == 0)
		voters = present;
	while (qr_nodes_count(voters) > QR_VOTERS_MAX)
		(void)qr_nodes_take(&voters);
	return voters;
}

static qr_nodes members_of(const struct restore *restore, const struct copy *copy)
{
	if (restore->decree.nodes != 0)
		return tool_decree_voters(&restore->decree, copy->chosen);
	return copy->end.last.index < copy->latest_index ? copy->latest | copy->earlier
							 : copy->latest;
}

/** Returns true if the log has members that the row did not name as hosts. */
static bool place(struct restore *restore, struct store_roster_log *row)
{
	const struct copy *copy = find_restored(restore, row->group);
	struct tool_placed placed = {row->group,
				     .voters = copy == NULL ? choose_voters(restore, row) : 0};
	qr_nodes members = copy != NULL ? members_of(restore, copy) : placed.voters;
	bool is_created = row->group >= QR_CREATED_FIRST;
	bool has_moved = (members & ~row->hosts) != 0;

	row->hosts = is_created && restore->decree.nodes != 0
			     ? members
			     : members | (row->hosts & present_nodes(restore));
	row->waits = !qr_nodes_has(row->hosts & row->founders, restore->options->node);
	row->left = false; /* Nobody has promised anything in the new history. */
	/* The decree itself records the hosts of the created logs that have entries. */
	if (is_created ? copy == NULL : has_moved)
		placed.hosts = row->hosts;
	if ((placed.hosts | placed.voters) != 0)
		archive_buffer_add(&restore->layout.changes, &placed, sizeof(placed));
	return has_moved;
}

/** The file gives this partition its hosts. It needs a row only if the decree names others. */
static void place_configured(struct restore *restore, const struct dp_log_config *log,
			     uint32_t partition)
{
	struct store_roster *roster = &restore->layout.roster;
	qr_group group = log->first_group + partition;
	struct store_roster_log *known = store_roster_log_of(roster, group);
	struct store_roster_log row = {group, partition, .hosts = log->replicas | log->standby,
				       .founders = log->replicas,
				       .settings = qr_settings_unset(log->settings, group)};

	if (known != NULL ? !known->follows_file : roster->log_count == STORE_ROSTER_LOGS_MAX)
		return;
	if (find_restored(restore, group) == NULL && (log->replicas & ~restore->decree.nodes) == 0)
		return; /* Its founders found it again. */
	if (!place(restore, &row))
		return;
	/* Without daemons, nothing could change a row again. */
	if (restore->names.config->control.partitions == 0) {
		(void)printf("group %u: name its new voters in `standby` of [log %s] before the "
			     "nodes start, or it gets no leader\n",
			     group, log->name);
		return;
	}
	memcpy(row.name, log->name, sizeof(row.name));
	if (known == NULL) {
		store_roster_add(roster, &row);
		return;
	}
	row.settings = known->settings;
	row.revision = known->revision;
	*known = row;
}

void tool_hosts_place(struct restore *restore)
{
	const struct dp_config *config = restore->names.config;
	struct store_roster *roster = &restore->layout.roster;

	if (!restore->layout.has_roster || restore->options->group_given)
		return;
	if (restore->count == 0) { /* A new log needs the geometry of another. */
		restore->layout.has_roster = false;
		return;
	}
	for (const struct copy *copy = restore->copies; copy != restore->copies + restore->count;
	     copy++) {
		if (copy->is_deleted && copy->group >= QR_CREATED_FIRST &&
		    copy->group != UINT32_MAX) {
			store_roster_close(roster, copy->group);
		} else if (store_roster_is_closed(roster, copy->group)) {
			(void)printf("group %u: its log was deleted after it was copied, and stays "
				     "deleted\n",
				     copy->group);
		}
	}
	for (uint32_t l = 0; l < roster->log_count; l++) {
		if (!roster->logs[l].follows_file)
			(void)place(restore, &roster->logs[l]);
	}
	for (uint32_t l = 0; config != NULL && l <= config->log_count; l++) {
		const struct dp_log_config *log = l == 0 ? &config->control : &config->logs[l - 1];

		for (uint32_t p = 0; restore->decree.nodes != 0 && p < log->partitions; p++)
			place_configured(restore, log, p);
	}
	restore->decree.placed = archive_buffer_span(&restore->layout.changes);
}

bool tool_hosts_is_missing(const struct restore *restore, qr_group group)
{
	TOOL_EACH (const struct tool_placed, placed, restore->layout.changes) {
		if (placed->group == group)
			return placed->voters != 0;
	}
	return false;
}

static enum qr_error begin_log(struct restore *restore, const struct tool_placed *placed,
			       struct tool_restored *restored)
{
	const struct store_backup_group group = {restore->cluster, placed->group,
						 restore->copies[0].begin.geometry, .term = 1};
	struct store_backup_end end = {restore->cluster, placed->group,
				       .time_ns = restore->whole.begun_ns};
	enum qr_error error;

	QR_ASSERT(find_restored(restore, placed->group) == NULL);
	store_directory_discard_group(restore->directory, placed->group);
	error = tool_restored_group(restored, &group);
	if (error == QR_OK)
		error = tool_decree_write_voters(restored, placed->voters, end.time_ns, &end.last);
	if (error == QR_OK)
		error = tool_restored_pause(restored);
	return error == QR_OK ? tool_restored_end(restored, &end) : error;
}

enum qr_error tool_hosts_begin_missing(struct restore *restore)
{
	if (!restore->layout.has_roster && restore->missing_logs != 0) {
		(void)printf("a missing log starts empty on its first replicas. If it was moved, "
			     "it may get no leader: then run 'quorate log delete LOG --force "
			     "--unchecked', and create it again\n");
	}
	TOOL_EACH (const struct tool_placed, placed, restore->layout.changes) {
		struct tool_restored restored;
		char name[TOOL_NAME_BYTES];
		enum qr_error error;

		if (placed->voters == 0)
			continue;
		tool_restored_init(&restored, restore->directory, restore->options->node,
				   restore->cluster);
		error = begin_log(restore, placed, &restored);
		tool_restored_close(&restored);
		if (error != QR_OK) {
			restore->problem = restored.problem;
			return error;
		}
		restore->mark += restored.chain;
		restore->fingerprint ^= qr_crc32c(placed->group, (const uint8_t *)&restored.chain,
						  sizeof(restored.chain));
		tool_names_find(&restore->names, placed->group, name);
		tool_decree_print_empty(placed->group, name, placed->voters);
	}
	return QR_OK;
}
