/*
 * Secrets of issuers and the archive key follow the key in use, so that an old key can be removed.
 * The controller does it, once every node that answers uses the new key: all daemons can open them
 * then. Owns nothing; what a crash leaves undone is found at the next look.
 */
#include "control/daemon/gate/internal.h"
#include "control/daemon/gate/life.h"

#include "control/daemon/state/archive.h"
#include "control/shared/base/json.h"
#include "control/shared/token/secret.h"

#include <stdio.h>
#include <stdlib.h>

json_t *ctl_gate_list_secrets(const struct ctl_state *state)
{
	const struct ctl_state_archive *archive = ctl_state_archive(state);
	json_t *owners = ctl_identity_list(ctl_state_identity(state), CTL_IDENTITY_ISSUER);

	if (archive != NULL) {
		ctl_json_append(owners, json_pack("{s:s, s:s}", "timeline", archive->timeline,
						  "secret", archive->key));
	}
	return owners;
}

/*
 * The owners whose secret is under an older key, by the id that it shows: nothing is opened.
 * @param ret_key  the one in use.
 */
static json_t *list_old(struct ctl_gate *gate, uint32_t *ret_key)
{
	struct ctl_ledger *ledger = gate->daemon->ledger;
	json_t *owners = ctl_gate_list_secrets(ctl_ledger_lock(ledger));
	struct seal_keyring ring;

	ctl_ledger_unlock(ledger);
	*ret_key = ctl_gate_keyring(gate, &ring) ? ring.keys[0].id : 0;
	for (size_t i = json_array_size(owners); i-- > 0;) {
		uint32_t id =
			ctl_gate_sealed_key(ctl_json_word(json_array_get(owners, i), "secret"));

		if (*ret_key == 0 || id == *ret_key || seal_keyring_find(&ring, id) == NULL)
			(void)json_array_remove(owners, i);
	}
	seal_wipe(&ring, sizeof(ring));
	return owners;
}

static bool is_due(const struct ctl_daemon *daemon, uint32_t key)
{
	const struct ctl_picture *picture = ctl_watch_peek(daemon->watch);
	bool due = ctl_daemon_is_controller(daemon, picture);

	for (uint32_t i = 0; i < picture->cluster->member_count; i++) {
		const struct ctl_member *member = &picture->cluster->members[i];

		due = due && (!member->has_health || member->health.key == key);
	}
	ctl_watch_release(daemon->watch, picture);
	return due;
}

/* @return false: its secret cannot be opened. */
static bool reseal(struct ctl_gate *gate, const json_t *owner)
{
	const char *timeline = json_string_value(json_object_get(owner, "timeline"));
	const char *purpose = timeline != NULL ? CTL_ARCHIVE_KEY_PURPOSE : CTL_GATE_ISSUER_SECRET;
	char *secret = ctl_gate_unseal(gate, purpose, ctl_json_word(owner, "secret"));
	char *sealed = secret != NULL ? ctl_gate_seal(gate, purpose, secret) : NULL;
	json_t *args;

	ctl_secret_free(secret);
	if (sealed == NULL)
		return false;
	args = timeline != NULL ? json_pack("{s:s, s:s}", "timeline", timeline, "key", sealed)
				: json_pack("{s:s, s:s}", "name", ctl_json_word(owner, "name"),
					    "secret", sealed);
	(void)ctl_daemon_submit(gate->daemon, timeline != NULL ? "archive.reseal" : "issuer.alter",
				args, CTL_GATE_PATIENCE, NULL);
	free(sealed);
	return true;
}

void ctl_gate_reseal(struct ctl_gate *gate)
{
	uint32_t key;
	json_t *old = list_old(gate, &key);
	bool due = json_array_size(old) != 0 && is_due(gate->daemon, key) &&
		   ctl_ledger_catch_up(gate->daemon->ledger, CTL_GATE_PATIENCE) == QR_OK;

	json_decref(old);
	old = due ? list_old(gate, &key)
		  : NULL; /* an admin may have given another secret just now */
	for (size_t i = 0; i < json_array_size(old) && !reseal(gate, json_array_get(old, i)); i++)
		continue;
	json_decref(old);
}
