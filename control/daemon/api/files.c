/*
 * The page, as it was built into the daemon, and the description of the API. Owns nothing.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"
#include "control/daemon/api/routes.h"

#include "control/daemon/oauth/routes.h"
#include "control/daemon/web/assets.h"

#include "consensus/base/crc.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

const struct ctl_resource ctl_api_description = {.name = "Description"};

static char *description;
static char description_tag[16];

static void describe(void)
{
	description = ctl_api_describe();
	(void)snprintf(description_tag, sizeof(description_tag), "%08x",
		       qr_crc32c(0, description, strlen(description)));
}

void ctl_api_get_description(const struct ctl_http_call *call)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)pthread_once(&once, describe);
	call->answer->constant = description;
	call->answer->constant_bytes = strlen(description);
	call->answer->type = "application/json";
	call->answer->tag = description_tag;
}

void ctl_api_get_file(const struct ctl_http_call *call)
{
	for (size_t i = 0; i < ctl_asset_count; i++) {
		if (strcmp(ctl_assets[i].path, call->request->path) != 0)
			continue;
		call->answer->constant = ctl_assets[i].data;
		call->answer->constant_bytes = ctl_assets[i].size_bytes;
		call->answer->type = ctl_assets[i].type;
		call->answer->tag = ctl_assets[i].tag;
		if (strcmp(ctl_assets[i].path, "/") == 0)
			ctl_oauth_admit_providers(call);
		return;
	}
	ctl_http_problem(call->answer, 404, "no-such-file", "the page is at /",
			 "there is no file %.128s", call->request->path);
}
