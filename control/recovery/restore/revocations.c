/*
 * A restore to an earlier time must not give access back. So it collects the control log's later
 * deletions and revocations, which the node's daemon repeats (control/daemon/archiver/revoker.c).
 *
 * They cannot go into the restored control log: while the source runs, each node finds other ones,
 * and the nodes' logs must be equal. A crash loses nothing, because a restore always collects anew.
 */
#include "control/recovery/restore/events.h"
#include "control/recovery/restore/internal.h"

#include "consensus/seal/policy.h"
#include "consensus/wire/control.h"

#include <jansson.h>

struct search {
	qr_index last; /* of the restored control log */
	json_t *records;
	json_t *changed; /* the names of users and clients with a later password, secret or roles */
	enum seal_mode mode; /* the strictest that was set later */
};

static bool is_among(const char *type, const char *const *types)
{
	while (*types != NULL && strcmp(type, *types) != 0)
		types++;
	return *types != NULL;
}

static void note_record(void *context, const struct store_entry *entry, struct qr_span text)
{
	static const char *const repeated[] = {"user.delete",
					       "client.delete",
					       "issuer.delete",
					       "token.revoke",
					       "family.revoke",
					       "subject.revoke",
					       NULL};
	static const char *const altering[] = {"user.alter", "client.alter", "issuer.alter",
					       "role.alter", "role.delete",  NULL};
	json_t *record = json_loadb((const char *)text.data, text.size_bytes, 0, NULL);
	struct search *search = context;
	const char *name = "";
	const char *type = "";
	json_t *args = NULL;
	enum seal_mode mode;

	(void)entry;
	(void)json_unpack(record, "{s:s, s:o}", "type", &type, "args", &args);
	if (json_is_object(args) && is_among(type, repeated)) {
		(void)json_array_append_new(search->records,
					    json_pack("{s:s, s:O}", "type", type, "args", args));
	} else if (is_among(type, altering) && json_unpack(args, "{s:s}", "name", &name) == 0) {
		json_t *label = json_sprintf("%.*s '%s'", (int)strcspn(type, "."), type, name);

		(void)json_object_set_new(search->changed, json_string_value(label), json_true());
		json_decref(label);
	} else if (strcmp(type, "security.mode") == 0 &&
		   json_unpack(args, "{s:s}", "mode", &name) == 0 && seal_mode_read(name, &mode)) {
		search->mode = (enum seal_mode)qr_later(search->mode, mode);
	}
	json_decref(record);
}

static enum qr_error take_item(void *context, struct store_backup_item *item, uint8_t *bytes)
{
	const struct search *search = context;

	if (item->kind == STORE_BACKUP_ENTRY && item->entry.index > search->last) {
		tool_events_visit(&item->entry, tool_payload(&item->entry, bytes), note_record,
				  context);
	}
	return QR_OK;
}

static void print_findings(const struct search *search)
{
	const char *label;
	json_t *value;
	size_t i;

	json_array_foreach(search->records, i, value)
	{
		const char *type;
		const char *name;

		if (json_unpack(value, "{s:s, s:{s:s}}", "type", &type, "args", "name", &name) ==
		    0) {
			(void)printf("%.*s '%s' was deleted later, and stays deleted\n",
				     (int)strcspn(type, "."), type, name);
		}
	}
	json_object_foreach(search->changed, label, value)
	{
		(void)printf("%s was CHANGED LATER: repeat that change\n", label);
	}
}

enum qr_error tool_revocations_collect(struct restore *restore)
{
	const struct tool_plan *plan = &restore->plan;
	const struct tool_planned *control = tool_plan_find(plan, WIRE_CONTROL_GROUP);
	const struct archive_point *point = &plan->history->newest;
	const struct archive_row *newest = archive_point_find(point, WIRE_CONTROL_GROUP);
	struct archive_row row;
	struct search search;
	enum qr_error error;
	json_t *file;

	if (control == NULL || newest == NULL || newest->end.index <= control->kept.index ||
	    restore->options->group_given)
		return QR_OK;
	row = *newest;
	row.base = control->row.base; /* A later base may lie beyond some of the records. */
	search = (struct search){control->kept.index, json_array(), json_object(), SEAL_MODE_OFF};
	error = tool_replay_beside(plan, point, &row, search.last,
				   (struct tool_taker){take_item, &search});
	if (error == QR_CORRUPT) { /* Such damage is a reason to choose an earlier time. */
		(void)printf("The later control log is damaged, so DELETED USERS MAY RETURN: check "
			     "'quorate user list' and 'quorate client list'\n");
		error = QR_OK;
	}
	print_findings(&search);
	if (search.mode != SEAL_MODE_OFF) { /* The daemons take the mode from their nodes. */
		(void)printf("the security mode '%s' was set later, and stays\n",
			     seal_mode_name(search.mode));
		restore->layout.has_mode = true;
		restore->layout.mode = (uint32_t)qr_later(restore->layout.mode, search.mode);
	}
	file = json_pack("{s:I, s:o}", "end", (json_int_t)control->kept.offset, "records",
			 search.records);
	if (json_array_size(search.records) != 0)
		restore->revocations = json_dumps(file, JSON_COMPACT);
	json_decref(file);
	json_decref(search.changed);
	return error;
}
