/*
 * What lets the nodes tell this state from an older one. A log's settings have a revision, which
 * only rises, and the archive's timelines are remembered when they end. A control log that was lost
 * or restored has neither, so the daemons read both back from the nodes (reconciler/read_back.c).
 *
 * All of this begins with the first record of version 8. Until then revisions are 0.
 */
#include "control/daemon/state/internal.h"

#include "consensus/base/assert.h"
#include "control/daemon/state/archive.h"

#include <stdlib.h>
#include <string.h>

int ctl_state_version(const struct ctl_state *state)
{
	return state->has_revisions ? CTL_STATE_VERSION_REVISIONS : CTL_STATE_VERSION_PREVIOUS;
}

/* ---- settings ---- */

/* Offsets and plain counters repeat after a restore, and the time does not. */
void ctl_state_raise_revision(const struct request *request, struct ctl_state_log *log)
{
	if (request->state->has_revisions)
		log->revision = qr_earlier(qr_later(request->at_ms, log->revision + 1), INT64_MAX);
}

bool ctl_state_log_lacks_revision(const struct ctl_state_log *log)
{
	qr_group first = log->partitions[0].group;
	const struct qr_log_settings unset = qr_settings_unset(log->settings, first);

	return log->revision == 0 &&
	       (!ctl_state_is_seed(first) || qr_settings_diff(&log->settings, &unset) != 0);
}

void ctl_state_cluster_upgrade(struct request *request)
{
	QR_ASSERT(request->state->has_revisions);
	for (uint32_t i = 0; i < request->state->log_count; i++) {
		if (ctl_state_log_lacks_revision(request->state->logs[i]))
			request->state->logs[i]->revision = 1;
	}
}

/* ---- timelines ---- */

uint64_t ctl_state_held_timeline(const struct ctl_state *state)
{
	return state->archive != NULL ? ctl_state_archive_timeline(state)
				      : strtoull(state->adopted_timeline, NULL, 16);
}

bool ctl_state_knows_timeline(const struct ctl_state *state, uint64_t timeline)
{
	for (uint32_t i = 0; i < state->ended_count; i++) {
		if (state->ended[i] == timeline)
			return true;
	}
	return timeline == 0 || timeline == ctl_state_held_timeline(state);
}

void ctl_state_note_ended(struct ctl_state *state, uint64_t timeline)
{
	if (state->ended_count == STATE_ENDED_MAX)
		memmove(state->ended, state->ended + 1, --state->ended_count * sizeof(uint64_t));
	state->ended[state->ended_count++] = timeline;
}

void ctl_state_settle_timeline(struct ctl_state *state, uint64_t before)
{
	if (state->archive != NULL)
		state->adopted_timeline[0] = '\0';
	if (state->has_revisions && !ctl_state_knows_timeline(state, before))
		ctl_state_note_ended(state, before);
}

/* The nodes' timeline replaced the one in this state, if any. Its bucket and key are unknown. */
void ctl_state_archive_adopt(struct request *request)
{
	struct ctl_state *state = request->state;
	const char *timeline = ctl_json_word(request->args, "timeline");

	if (!ctl_archive_is_id(timeline)) {
		(void)ctl_state_refuse(request->outcome, "bad-argument",
				       "'timeline' is not an id: give 16 hexadecimal digits");
	} else if (!ctl_state_knows_timeline(state, strtoull(timeline, NULL, 16))) {
		free(state->archive);
		state->archive = NULL;
		memcpy(state->adopted_timeline, timeline, sizeof(state->adopted_timeline));
	}
}
