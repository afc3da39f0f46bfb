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
	free(refusal);
}
