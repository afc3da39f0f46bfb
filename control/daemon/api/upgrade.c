/* POST /v1/upgrade: confirms that all machines run this release. Owns no state. */

#include "control/shared/cluster/upgrade.h"
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"
#include "control/shared/base/clock.h"

#include <poll.h>
#include <stdlib.h>

#define LOOK_AGAIN_MS 200

const struct ctl_picture *ctl_api_picture_of_daemons(const struct ctl_daemon *daemon)
{
	const struct ctl_picture *picture = ctl_watch_settled(daemon->watch, CTL_API_PATIENCE);
	qr_ns until_ns = ctl_clock_now() + CTL_API_PATIENCE;

	while (ctl_upgrade_awaits_daemon(picture->cluster) && ctl_clock_now() < until_ns) {
		ctl_watch_release(daemon->watch, picture);
		(void)poll(NULL, 0, LOOK_AGAIN_MS);
		picture = ctl_watch_settled(daemon->watch, CTL_API_PATIENCE);
	}
	return picture;
}

static bool lacks_revisions(struct ctl_ledger *ledger)
{
	const struct ctl_state *state = ctl_ledger_lock(ledger);
	bool lacks = false;

	for (uint32_t i = 0; i < ctl_state_log_count(state) && !lacks; i++)
		lacks = ctl_state_log_lacks_revision(ctl_state_log(state, i));
	ctl_ledger_unlock(ledger);
	return lacks;
}

/*
 * The state wins against the nodes until the confirmation, so the request that has confirmed may
 * give its logs revision 1. A later request may face a restored control log. It writes nothing, and
 * neither does a failure matter: a daemon writes the record once its node agrees with the state.
 */
static void begin_revisions(const struct ctl_daemon *daemon)
{
	ctl_watch_release(daemon->watch, ctl_watch_settled(daemon->watch, CTL_API_PATIENCE));
	if (ctl_ledger_version(daemon->ledger) >= CTL_STATE_VERSION_REVISIONS &&
	    ctl_ledger_catch_up(daemon->ledger, QR_SECOND) == QR_OK &&
	    !ctl_ledger_awaits_read_back(daemon->ledger) && lacks_revisions(daemon->ledger))
		(void)ctl_daemon_submit(daemon, "cluster.upgrade", json_object(), QR_SECOND, NULL);
}

void ctl_api_post_upgrade(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture = ctl_api_picture_of_daemons(call->daemon);
	const struct ctl_upgrade_request request = {call->daemon->config,
						    ctl_http_flag(call->request, "dry_run"),
						    ctl_http_flag(call->request, "force")};
	char *refusal = NULL;

	if (ctl_http_may_change(call))
		call->answer->json = ctl_upgrade_run(picture->cluster, &request, &refusal);
	if (refusal != NULL)
		ctl_api_refuse(call->answer, 409, "old-node", refusal);
	ctl_watch_release(call->daemon->watch, picture);
	if (!request.is_dry_run && json_is_true(json_object_get(call->answer->json, "changes")))
		begin_revisions(call->daemon);
	free(refusal);
}
