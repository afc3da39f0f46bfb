/*
 * Owns the file `revocations` that a restore has left in the node's data directory
 * (docs/formats/archive.md#a-restore). Every restored node has one, and its daemon may start much
 * later. So a deletion applies only to what the restore has brought back, and never to a new user
 * of that name. After a crash the daemon repeats the whole file, which changes nothing more.
 *
 * No daemon acts on a restored state, or judges credentials by it, before `cluster.restore`. So the
 * revocations precede that record, and a daemon whose node was not restored leaves it to the
 * others.
 */
#include "control/daemon/archiver/revoker.h"

#include "control/daemon/state/archive.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/cluster/history.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PATIENCE_NS (2 * QR_SECOND)

/** @param end  the restored control log's end, as an offset. */
static bool is_due(const struct ctl_daemon *daemon, const json_t *record, uint64_t end)
{
	static const char *const deletions[CTL_IDENTITY_KINDS] = {
		[CTL_IDENTITY_USER] = "user.delete",
		[CTL_IDENTITY_CLIENT] = "client.delete",
		[CTL_IDENTITY_ISSUER] = "issuer.delete"};
	const struct ctl_identity *identity = ctl_state_identity(ctl_ledger_lock(daemon->ledger));
	const char *name = ctl_json_word(json_object_get(record, "args"), "name");
	const char *type = ctl_json_word(record, "type");
	bool due = strstr(type, ".revoke") != NULL;

	for (unsigned kind = 0; kind < CTL_IDENTITY_KINDS; kind++) {
		if (deletions[kind] != NULL && strcmp(type, deletions[kind]) == 0) {
			const json_t *thing = ctl_identity_find(identity, kind, name);

			due = thing != NULL && ctl_json_number(thing, "created") <
						       ctl_identity_position(identity, end);
		}
	}
	ctl_ledger_unlock(daemon->ledger);
	return due;
}

/** A refusal means that there is nothing left to revoke. Returns false without an answer. */
static bool submit_all(const struct ctl_daemon *daemon, const json_t *file)
{
	const json_t *records = json_object_get(file, "records");
	enum qr_error error = QR_OK;

	for (size_t i = 0; error == QR_OK && i < json_array_size(records); i++) {
		const json_t *record = json_array_get(records, i);
		json_t *args = json_object_get(record, "args");

		if (json_is_object(args) && is_due(daemon, record, ctl_json_number(file, "end"))) {
			error = ctl_daemon_submit(daemon, ctl_json_word(record, "type"),
						  json_incref(args), PATIENCE_NS, NULL);
		}
	}
	return error == QR_OK;
}

static bool submit_file(const struct ctl_daemon *daemon, const char *path)
{
	json_error_t problem;
	json_t *file = json_load_file(path, 0, &problem);
	bool is_done = file != NULL &&
		       ctl_ledger_catch_up_restored(daemon->ledger, PATIENCE_NS) == QR_OK &&
		       submit_all(daemon, file);

	if (file == NULL) {
		ctl_complain(
			"cannot read %s (%s): copy it from another restored node. Or remove it, "
			"and check 'quorate user list' and 'quorate client list' for deleted "
			"names",
			path, problem.text);
	}
	json_decref(file);
	return is_done;
}

/** Only an archive's restore has revocations, and its control log has the archive on. */
static bool awaits_restored_node(const struct ctl_daemon *daemon, const char *data)
{
	bool is_claimed = ctl_history_includes(ctl_state_origin(ctl_ledger_lock(daemon->ledger)));
	const struct ctl_state *state;
	bool is_awaited;
	char *mark;

	ctl_ledger_unlock(daemon->ledger);
	if (is_claimed || ctl_history_origin() == 0)
		return false;
	mark = ctl_heap_print("%s/restored", data);
	is_awaited = access(mark, F_OK) != 0 && errno == ENOENT;
	free(mark);
	if (!is_awaited || ctl_ledger_catch_up_restored(daemon->ledger, PATIENCE_NS) != QR_OK)
		return is_awaited;
	state = ctl_ledger_lock(daemon->ledger);
	is_awaited =
		!ctl_history_includes(ctl_state_origin(state)) && ctl_state_archive(state) != NULL;
	ctl_ledger_unlock(daemon->ledger);
	if (is_awaited) {
		ctl_complain(
			"only the restored nodes know which users were deleted later: start the "
			"control daemon of one. If none is left, create the file %s/restored, "
			"and check 'quorate user list' and 'quorate client list'",
			data);
	}
	return is_awaited;
}

bool ctl_revoker_run(const struct ctl_daemon *daemon, bool *has_revoked)
{
	const char *data = dp_config_node(daemon->config, daemon->node)->data;
	char *path = ctl_heap_print("%s/revocations", data);
	bool is_done = true;

	if (access(path, F_OK) != 0) {
		is_done = !awaits_restored_node(daemon, data);
	} else if (!*has_revoked) {
		is_done = submit_file(daemon, path);
		*has_revoked = is_done && unlink(path) != 0;
	}
	free(path);
	return is_done;
}
