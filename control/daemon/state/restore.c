/*
 * A restored control log describes its source. The first record of the new history voids what was
 * true only there: where the nodes were, which operations and deletions ran, and who was logged
 * in. A trial copy also leaves the archive to its source.
 */
#include "control/daemon/state/archive.h"
#include "control/daemon/state/internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

uint64_t ctl_state_origin(const struct ctl_state *state)
{
	return strtoull(state->origin, NULL, 16);
}

bool ctl_state_is_recent_founding(const struct ctl_state *state)
{
	return state->founded;
}

void ctl_state_cluster_found(struct request *request)
{
	request->state->founded = true;
}

void ctl_state_cluster_restore(struct request *request)
{
	struct ctl_state *state = request->state;
	char origin[sizeof(state->origin)] = "";
	bool is_trial = false;
	bool revokes = false;

	if (!READ(request, CHARS, "origin", &origin) || !READ(request, FLAG, "trial", &is_trial) ||
	    !READ(request, FLAG, "revoke", &revokes) || strcmp(origin, state->origin) == 0)
		return;
	/* A cluster that replaces its source keeps the archive, even under another name. */
	if (state->archive != NULL && !READ(request, CHARS, "cluster", &state->archive->cluster))
		return;
	memcpy(state->origin, origin, sizeof(origin));
	if (revokes) {
		ctl_identity_revoke_lost(state->identity, request->offset, request->at_ms);
		state->is_extended = true;
	}
	if (is_trial)
		ctl_state_archive_disable(request);
	for (uint32_t i = 0; i < state->node_count; i++) {
		struct ctl_state_node *node = &state->nodes[i];

		node->host = node->control = (struct ctl_address){0};
		node->advertise = node->advertise_control = (struct ctl_address){0};
		node->link = (struct qr_ip){{0}};
	}
	for (uint32_t i = 0; i < state->log_count; i++)
		state->logs[i]->closing_ms = 0;
	for (uint32_t i = 0; i < state->operation_count; i++) {
		struct ctl_operation *operation = state->operations[i];

		if (operation->state != CTL_OPERATION_RUNNING)
			continue;
		operation->state = CTL_OPERATION_FAILED;
		operation->ended_ms = request->at_ms;
		(void)snprintf(
			operation->text, sizeof(operation->text),
			"the cluster was restored: repeat the command if it is still needed");
	}
}
