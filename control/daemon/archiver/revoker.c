/*
 * Owns the file `revocations` that a restore has left in the node's data directory
 * (docs/formats/archive.md#a-restore). Every restored node has one, and its daemon may start much
 * later. So a deletion applies only to what the restore has brought back, and never to a new user
 * of that name. After a crash the daemon repeats the whole file, which changes nothing more.
 */
#include "control/daemon/archiver/revoker.h"

#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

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

bool ctl_revoker_run(const struct ctl_daemon *daemon)
{
	char *path = ctl_heap_print("%s/revocations",
				    dp_config_node(daemon->config, daemon->node)->data);
	bool is_done = false;

	if (access(path, F_OK) == 0 && ctl_ledger_catch_up(daemon->ledger, PATIENCE_NS) == QR_OK) {
		json_error_t problem;
		json_t *file = json_load_file(path, 0, &problem);

		if (file == NULL) {
			ctl_complain(
				"cannot read %s (%s), so the restore may have undone deletions: "
				"check 'quorate user list' and 'quorate client list', and "
				"remove the file",
				path, problem.text);
		}
		is_done = file == NULL || submit_all(daemon, file);
		if (is_done && file != NULL)
			(void)unlink(path);
		json_decref(file);
	}
	free(path);
	return is_done;
}
