/*
 * All backups are read once before anything is written: only their ends say how far they go, and
 * what is not whole is found while there is nothing to take back.
 */
#include "control/recovery/restore/choice.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"
#include "control/recovery/backup/backup.h"
#include "control/recovery/backup/members.h"
#include "control/recovery/replica/entries.h"
#include "control/recovery/restore/events.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

/** The backup that is being read. */
struct reading {
	uint32_t backup;
	qr_index last;			       /* sessions are followed up to this entry */
	struct store_backup_group group;       /* the one under way */
	struct qr_configuration configuration; /* the latest that came of it */
	uint64_t session;		       /* likewise: see note_changes */
};

const struct tool_chosen *tool_choice_find(const struct tool_choice *choice, qr_group group)
{
	uint32_t place = QR_SEARCH(choice->groups, choice->group_count, group, group);

	return place < choice->group_count && choice->groups[place].group == group
		       ? &choice->groups[place]
		       : NULL;
}

/** What one backup has of a group. Errors: QR_TOO_LARGE. */
static enum qr_error weigh(struct tool_choice *choice, const struct reading *reading,
			   const struct store_backup_end *end)
{
	uint32_t place = QR_SEARCH(choice->groups, choice->group_count, group, end->group);
	struct tool_chosen *chosen = &choice->groups[place];
	uint64_t begun_ns = choice->origins[reading->backup].begun_ns;

	if (tool_choice_find(choice, end->group) == NULL) {
		if (choice->group_count == TOOL_GROUPS_MAX)
			return QR_TOO_LARGE;
		memmove(chosen + 1, chosen, (choice->group_count - place) * sizeof(*chosen));
		choice->group_count++;
		*chosen = (struct tool_chosen){.group = end->group, .best = reading->backup};
	}
	if (tool_is_further(&end->last, &chosen->end)) {
		chosen->is_short = false;
		chosen->proven_ns = 0;
	}
	if (!tool_is_further(&chosen->end, &end->last)) {
		chosen->is_short |= tool_backup_is_short(end);
		chosen->proven_ns =
			qr_later(chosen->proven_ns, end->is_unproven ? 0 : begun_ns | 1);
	}
	/* Of two copies with the same end, the longer one allows more cuts. */
	if (tool_is_further(&end->last, &chosen->end) ||
	    (!tool_is_further(&chosen->end, &end->last) &&
	     reading->group.start.before < chosen->trimmed)) {
		chosen->trimmed = reading->group.start.before;
		chosen->best = reading->backup;
		chosen->end = end->last;
		chosen->configuration = reading->configuration;
		chosen->session = reading->session;
	}
	chosen->settled = qr_later(chosen->settled, end->settled);
	tool_claims_add(&choice->claims, reading->backup, end);
	if (chosen->term < reading->group.term)
		chosen->term = reading->group.term;
	chosen->nodes |= end->nodes;
	chosen->vouching |= (uint32_t)(end->nodes != 0) << reading->backup;
	choice->nodes[reading->backup] |= end->nodes;
	chosen->is_deleted |= tool_input_is_deletion(&reading->group, end);
	return QR_OK;
}

/* ---- a session that is open ---- */

/** What was opened last is open. Behind an expiry there is room, until something is opened. */
static void note_changes(struct reading *reading, struct qr_span payload)
{
	struct qr_reader changes = qr_reader_over(payload.data, payload.size_bytes);
	struct store_session_change change;

	while (store_session_change_next(&changes, &change) == QR_OK)
		reading->session = change.op == STORE_SESSION_OPEN ? change.session : 0;
}

/* ---- records of the control log ---- */

static void note_record(void *context, const struct store_entry *entry, struct qr_span text)
{
	json_t *record = json_loadb((const char *)text.data, text.size_bytes, 0, NULL);
	struct tool_origin *origin = context;
	const char *compaction = "off";
	const char *type = "";
	json_int_t age_ms = 0;
	json_int_t bytes = 0;

	(void)json_unpack(record, "{s:s, s:{s?I, s?I, s?s}}", "type", &type, "args",
			  "retention_bytes", &bytes, "retention_age_ms", &age_ms, "compaction",
			  &compaction);
	if (strcmp(type, "cluster.restore") == 0)
		origin->restored_ns = entry->time_ns;
	if (strncmp(type, "log.", strlen("log.")) == 0)
		origin->has_limits |= bytes != 0 || age_ms != 0 || strcmp(compaction, "off") != 0;
	json_decref(record);
}

/* ---- who belongs to a group ---- */

qr_nodes tool_choice_members(const struct store_backup_item *item, const uint8_t *bytes)
{
	struct qr_configuration configuration = {0};

	if (item->kind == STORE_BACKUP_SNAPSHOT) {
		(void)tool_members_read_snapshot(&configuration, &item->snapshot, bytes);
	} else if (item->kind == STORE_BACKUP_ENTRY) {
		(void)tool_members_read_entry(&configuration, &item->entry, bytes);
	}
	return qr_configuration_members(&configuration);
}

/* ---- reading ---- */

static void begin_group(const struct tool_choice *choice, struct reading *reading,
			const struct store_backup_group *group)
{
	const struct tool_chosen *known =
		group->continues ? tool_choice_find(choice, group->group) : NULL;

	reading->group = *group;
	reading->configuration = known != NULL ? known->configuration : group->configuration;
	reading->session = known != NULL ? known->session : 0;
}

/** Errors: QR_FOREIGN, QR_TOO_LARGE. */
static enum qr_error take(struct tool_choice *choice, struct reading *reading,
			  const struct store_backup_item *item, const uint8_t *bytes)
{
	switch (item->kind) {
	case STORE_BACKUP_HEADER:
		if (reading->backup > 0 && item->header.cluster != choice->cluster)
			return QR_FOREIGN;
		choice->cluster = item->header.cluster;
		choice->origins[reading->backup] =
			(struct tool_origin){item->header.node, .begun_ns = item->header.time_ns};
		return QR_OK;
	case STORE_BACKUP_GROUP:
		begin_group(choice, reading, &item->group);
		return QR_OK;
	case STORE_BACKUP_SNAPSHOT:
		/* Where the log begins, the snapshot knows who belonged to the group then. */
		if (item->snapshot.base.index == reading->group.before.index) {
			reading->session = tool_members_read_snapshot(&reading->configuration,
								      &item->snapshot, bytes);
		}
		return QR_OK;
	case STORE_BACKUP_ENTRY:
		(void)tool_members_read_entry(&reading->configuration, &item->entry, bytes);
		if (item->entry.kind == QR_ENTRY_SESSION && item->entry.index <= reading->last)
			note_changes(reading, tool_payload(&item->entry, bytes));
		if (reading->group.group == 0) {
			tool_events_visit(&item->entry, tool_payload(&item->entry, bytes),
					  note_record, &choice->origins[reading->backup]);
		}
		return QR_OK;
	case STORE_BACKUP_END:
		return weigh(choice, reading, &item->end);
	case STORE_BACKUP_LAYOUT:
		choice->origins[reading->backup].has_history = true;
		choice->origins[reading->backup].history = item->layout.history;
		return QR_OK;
	case STORE_BACKUP_TRAILER:
	default:
		return QR_OK;
	}
}

static enum qr_error read_one(struct tool_choice *choice, struct reading reading,
			      struct tool_input *input, struct store_problem *problem)
{
	struct store_backup_item item;
	enum qr_error error;
	uint8_t *bytes;

	while ((error = tool_input_next(input, &item, &bytes, problem)) == QR_OK) {
		error = take(choice, &reading, &item, bytes);
		if (error == QR_FOREIGN) {
			return store_problem_set(
				problem, error,
				"%.120s belongs to a different cluster than the backups "
				"before it: leave it out",
				input->name);
		}
		if (error != QR_OK) {
			return store_problem_set(
				problem, error,
				"more than %d groups in all, which no node can serve: take "
				"backups of single ones (backup --group), and restore those",
				TOOL_GROUPS_MAX);
		}
	}
	return error == QR_NOT_FOUND ? QR_OK : error;
}

enum qr_error tool_choice_make(const char *const *paths, uint32_t count,
			       const struct seal_keyring *keys, struct tool_choice *ret_choice,
			       struct store_problem *ret_problem)
{
	archive_buffer_fini(&ret_choice->claims);
	memset(ret_choice, 0, sizeof(*ret_choice));
	for (uint32_t backup = 0; backup < count; backup++) {
		struct tool_input input;
		enum qr_error error = tool_input_open(&input, paths[backup], keys, ret_problem);

		if (error != QR_OK)
			return error;
		error = read_one(ret_choice, (struct reading){backup, .last = UINT64_MAX}, &input,
				 ret_problem);
		tool_input_close(&input);
		if (error != QR_OK)
			return error;
	}
	tool_claims_sort(&ret_choice->claims);
	return QR_OK;
}

enum qr_error tool_choice_find_session(const char *path, const struct seal_keyring *keys,
				       qr_index last, uint64_t *ret_session,
				       struct store_problem *ret_problem)
{
	static struct tool_choice choice;
	struct tool_input input;
	enum qr_error error = tool_input_open(&input, path, keys, ret_problem);

	QR_ASSERT(choice.group_count == 0);
	if (error != QR_OK)
		return error;
	error = read_one(&choice, (struct reading){.last = last}, &input, ret_problem);
	tool_input_close(&input);
	*ret_session = choice.groups[0].session;
	return error;
}
