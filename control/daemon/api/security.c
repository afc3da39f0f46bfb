/*
 * /v1/security: how strict the cluster is. The mode rises one step at a time, and only when that
 * cuts no node off. Owns nothing.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"

#include "control/daemon/gate/gate.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/status_json.h"

#include <stdlib.h>
#include <string.h>

/* A signing key needs none: the daemons make another when they cannot open it. */
static json_t *needed_json(struct ctl_ledger *ledger)
{
	json_t *owners = ctl_gate_list_secrets(ctl_ledger_lock(ledger));
	json_t *ids = json_array();

	for (size_t i = 0; i < json_array_size(owners); i++) {
		uint32_t id =
			ctl_gate_sealed_key(ctl_json_word(json_array_get(owners, i), "secret"));
		json_t *text = json_sprintf("%08x", id);
		bool is_new = id != 0;

		for (size_t j = 0; j < json_array_size(ids); j++)
			is_new = is_new && !json_equal(json_array_get(ids, j), text);
		if (is_new)
			(void)json_array_append(ids, text);
		json_decref(text);
	}
	json_decref(owners);
	ctl_ledger_unlock(ledger);
	return ids;
}

#define SECURITY(X)                                                                                \
	X(WORD, mode, "Of this daemon: the higher of its file's and the control log's",            \
	  seal_mode_name(mode), .words = ctl_status_modes)                                         \
	X(LIST, nodes, "", ctl_status_security_json(picture->cluster), .of = &ctl_status_security) \
	X(LIST, keys_needed, "Ids of the keys that seal issuers' secrets and the archive key",     \
	  needed_json(call->daemon->ledger))
const struct ctl_resource ctl_api_security = CTL_RESOURCE("Security", SECURITY);

void ctl_api_get_security(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture = ctl_api_picture(call);
	enum seal_mode mode = ctl_gate_mode(call->daemon->gate);

	if (picture == NULL)
		return;
	call->answer->json = CTL_OBJECT(SECURITY);
	ctl_watch_release(call->daemon->watch, picture);
}

/* ---- a step ---- */

static void add_cause(char **text, qr_nodes nodes, const char *cause)
{
	if (nodes != 0) {
		ctl_heap_add(text, "%s%s %s %s", *text != NULL ? "; " : "", cause,
			     qr_nodes_count(nodes) == 1 ? "node" : "nodes",
			     ctl_units_nodes(nodes).text);
	}
}

/* Why the nodes are not ready for a mode, to free(); NULL: they are. */
static char *find_obstacles(const struct ctl_cluster *cluster, uint32_t key_sum,
			    enum seal_mode mode)
{
	qr_nodes silent = 0;
	qr_nodes keyless = 0;
	qr_nodes strange = 0;
	qr_nodes behind = 0;
	char *text = NULL;

	for (uint32_t i = 0; i < cluster->member_count; i++) {
		const struct ctl_member *member = &cluster->members[i];
		qr_nodes node = qr_nodes_of(member->endpoint.node);

		if (!member->has_health) {
			silent |= node;
		} else if (member->health.key_count == 0) {
			keyless |= node;
		} else if (member->health.key_sum != key_sum) {
			strange |= node;
		} else if (member->health.mode + 1u < (unsigned)mode) {
			behind |= node;
		}
	}
	add_cause(&text, silent, "no answer from");
	add_cause(&text, keyless, "no key on");
	add_cause(&text, strange, "other keys than here on");
	add_cause(&text, behind, "mode 'off' on");
	return text;
}

static bool are_ready(const struct ctl_http_call *call, const struct ctl_picture *picture,
		      enum seal_mode mode)
{
	struct seal_keyring ring;
	uint32_t key_sum =
		ctl_gate_keyring(call->daemon->gate, &ring) ? seal_keyring_sum(&ring) : 0;
	char *obstacles = find_obstacles(picture->cluster, key_sum, mode);

	seal_wipe(&ring, sizeof(ring));
	if (obstacles == NULL)
		return true;
	ctl_http_problem(
		call->answer, 409, "not-ready",
		"check that every node and its control daemon run and have the same key file, and "
		"go through the mode 'both'; 'quorate auth enable' does the steps",
		"the mode '%s' would cut nodes off: %s", seal_mode_name(mode), obstacles);
	free(obstacles);
	return false;
}

void ctl_api_put_security(const struct ctl_http_call *call)
{
	const struct ctl_daemon *daemon = call->daemon;
	const struct ctl_picture *picture;
	struct ctl_mode_request asked = {SEAL_MODE_OFF};
	enum seal_mode mode;

	/* With a record that it does not know, a secured daemon would admit no token ever. */
	if (!ctl_api_body(call, &ctl_api_mode, &asked) || !ctl_gate_is_ready(call))
		return;
	mode = ctl_identity_policy(ctl_state_identity(ctl_ledger_lock(daemon->ledger)))->mode;
	ctl_ledger_unlock(daemon->ledger);
	picture = ctl_watch_settled(daemon->watch, CTL_API_PATIENCE);
	if ((asked.mode <= mode || are_ready(call, picture, asked.mode)) &&
	    ctl_api_command(call, "security.mode",
			    json_pack("{s:s}", "mode", seal_mode_name(asked.mode)), NULL)) {
		mode = ctl_gate_mode(daemon->gate);
		mode = mode > asked.mode ? mode : asked.mode;
		call->answer->json = CTL_OBJECT(SECURITY);
	}
	ctl_watch_release(daemon->watch, picture);
}
