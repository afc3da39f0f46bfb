/*
 * What callers ask about themselves: /v1/whoami and /v1/tickets. Owns nothing.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"

#include "control/daemon/gate/gate.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/names.h"

#include "dataplane/config/keys.h"

#include <stdlib.h>
#include <string.h>

static const char *const vias[] = {
	[CTL_VIA_NONE] = "none",
	[CTL_VIA_SOCKET] = "socket",
	[CTL_VIA_KEY] = "key",
	[CTL_VIA_TOKEN] = "token",
	[CTL_VIA_ISSUER] = "issuer",
	[CTL_VIA_SECRET] = "secret",
	[CTL_VIA_CERTIFICATE] = "certificate",
	[CTL_VIA_CERTIFICATE + 1] = NULL,
};

static json_t *endpoints_json(const struct ctl_http_call *call)
{
	struct dp_config *config = ctl_api_config_now(call);
	char *text = ctl_heap_print("%s", "");
	json_t *value;

	for (uint32_t i = 0; i < config->node_count; i++) {
		const struct dp_node_config *node = &config->nodes[i];

		if (qr_ip_is_none(node->host_ip))
			continue;
		ctl_heap_add(&text, "%s%s", text[0] != '\0' ? "," : "",
			     ctl_units_address(node->host_ip, node->host_port).text);
	}
	value = json_string(text);
	free(text);
	free(config);
	return value;
}

static json_t *authority_json(const struct ctl_http_call *call)
{
	char *authority = ctl_http_authority(call->daemon->server);
	json_t *value = authority != NULL ? json_string(authority) : json_null();

	free(authority);
	return value;
}

#define WHOAMI(X)                                                                                  \
	X(TEXT, subject, "Null: an anonymous caller, which an unsecured cluster accepts",          \
	  caller->via != CTL_VIA_NONE ? caller->subject : NULL, .none = true)                      \
	X(LIST, roles, "", caller->roles != NULL ? json_incref(caller->roles) : json_array())      \
	X(WORD, via, "The kind of credentials that it presented", vias[caller->via],               \
	  .words = vias)                                                                           \
	X(WHOLE, expires_ms, "Of that, since 1970; null: never",                                   \
	  ctl_json_known(caller->expires_ms != 0, caller->expires_ms), .none = true)               \
	X(TEXT, cluster, "", call->daemon->config->cluster)                                        \
	X(FLAG, tls, "The daemon's port needs https", call->daemon->has_tls)                       \
	X(TEXT, authority,                                                                         \
	  "The cluster's own, in PEM; null: the daemon has no certificate from it",                \
	  authority_json(call), .none = true)                                                      \
	X(TEXT, endpoints, "Where clients reach the nodes, separated by commas",                   \
	  endpoints_json(call))
const struct ctl_resource ctl_api_whoami = CTL_RESOURCE("Whoami", WHOAMI);

void ctl_api_get_whoami(const struct ctl_http_call *call)
{
	const struct ctl_http_caller *caller = &call->request->caller;

	call->answer->json = CTL_OBJECT(WHOAMI);
}

/* NULL: one of them is no name; in the answer. */
static json_t *read_logs(const struct ctl_http_call *call, const char *list)
{
	char *text = ctl_heap_print("%s", list);
	json_t *logs = json_array();

	for (char *rest = text; rest != NULL && logs != NULL;) {
		const char *name = ctl_names_enter(strsep(&rest, ","), (char[QR_NAME_MAX + 1]){0});

		if (dp_config_name_is_valid(name)) {
			ctl_json_append(logs, json_string(name));
			continue;
		}
		ctl_http_problem(call->answer, 400, "bad-name",
				 "list log names separated by commas, or leave 'logs' out",
				 "'%.64s' cannot be the name of a log", name);
		json_decref(logs);
		logs = NULL;
	}
	free(text);
	return logs;
}

void ctl_api_post_ticket(const struct ctl_http_call *call)
{
	const char *list = ctl_http_query(call->request, "logs");
	json_t *logs = list != NULL ? read_logs(call, list) : NULL;
	struct seal_pass pass;

	if (call->answer->status == 0 && ctl_gate_issue(call, logs, &pass)) {
		call->answer->text = ctl_heap_take(SEAL_PASS_MAX, 1);
		call->answer->text_bytes = seal_pass_write(&pass, (uint8_t *)call->answer->text);
		call->answer->type = "application/octet-stream";
		seal_wipe(&pass, sizeof(pass));
	}
	json_decref(logs);
}
