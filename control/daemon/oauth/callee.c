/*
 * Tokens for called services. Owns nothing: the gate's memo keeps them for half of their life, and
 * only while the control state stays the same.
 */
#include "control/daemon/oauth/callee.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/oauth/provider.h"
#include "control/daemon/oauth/signer.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/memo.h"

#include <inttypes.h>
#include <stdlib.h>

#define LIFE_S 60
#define REUSE (LIFE_S / 2 * 1000000000ull)

/* All that a token's content follows from. */
static char *key_of(const struct ctl_http_call *call, const char *service)
{
	const struct ctl_http_caller *caller = &call->request->caller;
	char *issuer = ctl_oauth_issuer(call);
	char *key = ctl_heap_print("callee %" PRIu64 "\n%s\n%s\n%s", ctl_oauth_position(call),
				   issuer, caller->subject, service);

	for (size_t i = 0; i < json_array_size(caller->roles); i++)
		ctl_heap_add(&key, "\n%s", json_string_value(json_array_get(caller->roles, i)));
	free(issuer);
	return key;
}

static json_t *sign(const struct ctl_http_call *call, const char *service)
{
	const struct ctl_http_caller *caller = &call->request->caller;
	json_t *signer = ctl_oauth_signer(call);
	const struct ctl_oauth_access access = {
		.subject = caller->subject,
		.client = "quorate-proxy",
		.service = service,
		.roles = caller->roles,
		.position = ctl_oauth_position(call),
		.life_s = LIFE_S,
	};
	json_t *made = signer != NULL ? ctl_oauth_sign(call, signer, &access) : NULL;

	ctl_oauth_signer_drop(signer);
	return made;
}

bool ctl_oauth_callee_token(const struct ctl_http_call *call, const char *service, char **ret_token)
{
	struct ctl_gate *gate = call->daemon->gate;
	qr_ns now = ctl_clock_now();
	json_t *made;
	char *key;

	if (call->request->caller.via == CTL_VIA_NONE || !ctl_gate_has_key(gate)) {
		*ret_token = NULL;
		return true;
	}
	key = key_of(call, service);
	made = ctl_memo_find(ctl_gate_memo(gate), key, now);
	if (made == NULL && (made = sign(call, service)) != NULL)
		ctl_memo_keep(ctl_gate_memo(gate), key, made, now + REUSE);
	free(key);
	if (made == NULL)
		return false;
	*ret_token = ctl_heap_print("%s", ctl_json_word(made, "token"));
	json_decref(made);
	return true;
}
