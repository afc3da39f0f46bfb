/*
 * The API's one rule for changes that destroy something: a dry run shows the loss, and any other
 * request must confirm it (control/shared/cluster/loss.h). Owns nothing.
 */
#include "control/daemon/api/api.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"
#include "control/shared/cluster/loss.h"

#include <stdlib.h>
#include <string.h>

bool ctl_api_is_from_kafka(const struct ctl_http_call *call)
{
	return ctl_http_header(call->request, "Quorate-Session") != NULL;
}

bool ctl_api_is_confirmed(const struct ctl_http_call *call, const char *name)
{
	const char *confirmed = ctl_http_query(call->request, "confirm");

	/* Kafka's protocol cannot confirm, and its users rely on changes such as retention.ms. */
	return ctl_api_is_from_kafka(call) ||
	       (confirmed != NULL && strcmp(SEAL_LOG_NAME(confirmed), name) == 0 &&
		!ctl_http_flag(call->request, "dry_run"));
}

bool ctl_api_may_lose(const struct ctl_http_call *call, const char *name, const char *loss)
{
	char *next;

	if (loss == NULL || ctl_http_flag(call->request, "dry_run"))
		return true;
	next = ctl_heap_print("nothing was changed; add ?confirm=%s to accept that", name);
	ctl_http_problem(call->answer, 400, "not-confirmed", next, "%s", loss);
	free(next);
	return false;
}

void ctl_api_show_loss(const struct ctl_http_call *call, char *loss)
{
	if (ctl_http_flag(call->request, "dry_run") && call->answer->status < 300 &&
	    call->answer->json != NULL)
		ctl_loss_set(call->answer->json, loss);
	free(loss);
}

const struct ctl_picture *ctl_api_newest_picture(const struct ctl_http_call *call)
{
	const struct ctl_picture *picture = ctl_watch_next(call->daemon->watch, CTL_API_PATIENCE);

	return picture != NULL ? picture : ctl_watch_take(call->daemon->watch);
}
