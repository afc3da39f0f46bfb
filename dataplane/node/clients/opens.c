/* Clients that wait until the entry that opens their session is committed. */
#include "dataplane/node/clients/clients.h"

void dp_opens_reply(struct dp_core *core, const struct dp_group *group, const uint64_t nonce[2],
		    enum qr_error status, struct dp_address to)
{
	struct dp_reply *reply = dp_reply_post(core, DP_REPLY_SESSION, group->config.group, to);
	uint32_t row = dp_sessions_find_nonce(group->sessions, nonce);

	if (reply == NULL)
		return;
	QR_ASSERT(status != QR_OK || row != DP_SESSION_NONE);
	reply->session = (struct wire_session_reply){
		.nonce = {nonce[0], nonce[1]},
		.status = status,
		.leader = status == QR_NOT_LEADER ? group->status->leader : 0,
		.retry_us = status == QR_BUSY ? DP_BUSY_RETRY_US : 0,
		.session = status == QR_OK ? dp_sessions_id(group->sessions, row) : 0,
		.window_chunks = WIRE_WINDOW_CHUNKS,
		.record_max_bytes = core->config.record_max_bytes,
		.chunk_max_bytes = core->config.entry_max_bytes,
	};
}

struct dp_open *dp_opens_remember(struct dp_core *core, struct dp_group *group,
				  const uint64_t nonce[2], struct dp_address from)
{
	struct dp_open *vacant = NULL;

	for (uint32_t o = 0; o < DP_OPENS_MAX; o++) {
		struct dp_open *open = &core->opens[o];

		if (!open->used) {
			vacant = vacant == NULL ? open : vacant;
		} else if (open->group == group && open->nonce[0] == nonce[0] &&
			   open->nonce[1] == nonce[1]) {
			open->to = from;
			return open;
		}
	}
	if (vacant != NULL) {
		*vacant = (struct dp_open){
			.used = true, .group = group, .to = from, .nonce = {nonce[0], nonce[1]}};
	}
	return vacant;
}

void dp_opens_committed(struct dp_core *core, struct dp_group *group)
{
	for (uint32_t o = 0; o < DP_OPENS_MAX; o++) {
		struct dp_open *open = &core->opens[o];
		uint32_t row;

		if (!open->used || open->group != group)
			continue;
		row = dp_sessions_find_nonce(group->sessions, open->nonce);
		if (row == DP_SESSION_NONE || !dp_sessions_is_open_committed(group->sessions, row))
			continue;
		open->used = false;
		dp_opens_reply(core, group, open->nonce, QR_OK, open->to);
	}
}

void dp_opens_end(struct dp_core *core, const struct dp_group *group)
{
	for (uint32_t o = 0; o < DP_OPENS_MAX; o++) {
		struct dp_open *open = &core->opens[o];

		if (!open->used || open->group != group)
			continue;
		open->used = false;
		dp_opens_reply(core, group, open->nonce, QR_NOT_LEADER, open->to);
	}
}
