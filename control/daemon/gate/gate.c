/*
 * The keys of a daemon, and how far it trusts its state. Owns the gate.
 *
 * A state that the control log has not confirmed for CTL_GATE_STALE may lack a revocation, or the
 * step to `required`. It judges no credentials then, and it lets nobody in without them unless the
 * node says that the mode is off: no cluster gets to `required` while one of its nodes is so.
 */
#include "control/daemon/gate/internal.h"
#include "control/daemon/gate/life.h"

#include "control/daemon/state/archive.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/memo.h"
#include "control/shared/cluster/history.h"
#include "control/shared/token/issuers.h"

#include "dataplane/keys/keys.h"

#include <stdlib.h>

/* ---- keys ---- */

/* A file that is gone or wrong changes nothing: it may be in the midst of an edit. */
bool ctl_gate_notice_keys(struct ctl_gate *gate)
{
	const char *path = gate->daemon->config->security_key;
	uint64_t stamp = dp_keys_stamp(path);
	struct dp_keys_problem problem;
	struct seal_keyring ring;

	if (stamp == gate->key_stamp)
		return false;
	gate->key_stamp = stamp;
	dp_keys_hide();
	if (dp_keys_load(path, &ring, &problem) != QR_OK) {
		ctl_complain("%s", problem.text);
		return false;
	}
	(void)pthread_mutex_lock(&gate->lock);
	gate->ring = ring;
	(void)pthread_cond_broadcast(&gate->changed);
	(void)pthread_mutex_unlock(&gate->lock);
	seal_wipe(&ring, sizeof(ring));
	return true;
}

bool ctl_gate_keyring(struct ctl_gate *gate, struct seal_keyring *ret_ring)
{
	(void)pthread_mutex_lock(&gate->lock);
	*ret_ring = gate->ring;
	(void)pthread_mutex_unlock(&gate->lock);
	return ret_ring->count > 0;
}

bool ctl_gate_has_key(struct ctl_gate *gate)
{
	bool has_key;

	(void)pthread_mutex_lock(&gate->lock);
	has_key = gate->ring.count > 0;
	(void)pthread_mutex_unlock(&gate->lock);
	return has_key;
}

struct ctl_memo *ctl_gate_memo(struct ctl_gate *gate)
{
	return gate->memo;
}

json_t *ctl_gate_endpoints(struct ctl_gate *gate, const json_t *issuer)
{
	return ctl_issuers_endpoints(gate->issuers, issuer);
}

/* ---- the state ---- */

static enum seal_mode higher(enum seal_mode one, enum seal_mode other)
{
	return one > other ? one : other;
}

static bool is_recent(qr_ns then)
{
	return then != 0 && ctl_clock_now() - then < CTL_GATE_STALE;
}

struct ctl_gate_standing ctl_gate_standing(struct ctl_gate *gate)
{
	const struct ctl_daemon *daemon = gate->daemon;
	struct ctl_gate_standing standing;
	struct ctl_ledger_health health;
	const struct ctl_state *state;
	bool is_node_heard;
	bool may_be_restored;

	/* Only the history shows that a state is restored, and still lacks its revocations. */
	if (!ctl_history_is_known())
		ctl_history_follow(daemon->config, daemon->node);
	ctl_ledger_get_health(daemon->ledger, &health);
	state = ctl_ledger_lock(daemon->ledger);
	standing.is_current =
		!health.exists || (is_recent(health.confirmed) && ctl_state_later(state) == 0 &&
				   ctl_state_next(state) >= health.applied);
	standing.was_current = health.confirmed != 0 && ctl_state_later(state) == 0;
	standing.mode = higher(daemon->config->security_mode,
			       ctl_identity_policy(ctl_state_identity(state))->mode);
	may_be_restored = !ctl_history_is_known() && ctl_state_archive(state) != NULL;
	ctl_ledger_unlock(daemon->ledger);

	(void)pthread_mutex_lock(&gate->lock);
	standing.has_key = gate->ring.count > 0;
	standing.mode = higher(standing.mode, gate->node_mode);
	is_node_heard = is_recent(gate->node_heard);
	if (may_be_restored && (gate->node_heard == 0 || !gate->is_log_unrestored))
		standing.is_current = standing.was_current = false;
	(void)pthread_mutex_unlock(&gate->lock);

	if (standing.mode == SEAL_MODE_OFF) {
		standing.is_open = standing.is_current || !standing.has_key || is_node_heard;
	} else {
		standing.is_open = standing.is_current && standing.mode != SEAL_MODE_REQUIRED;
	}
	return standing;
}

enum seal_mode ctl_gate_mode(struct ctl_gate *gate)
{
	return ctl_gate_standing(gate).mode;
}

bool ctl_gate_has_local_users(struct ctl_gate *gate)
{
	struct ctl_ledger *ledger = gate->daemon->ledger;
	bool has_uid = ctl_identity_has_uids(ctl_state_identity(ctl_ledger_lock(ledger)));

	ctl_ledger_unlock(ledger);
	return has_uid;
}

bool ctl_gate_catch_up(struct ctl_gate *gate, uint64_t next)
{
	struct ctl_ledger *ledger = gate->daemon->ledger;

	(void)!ctl_ledger_catch_up(ledger, CTL_GATE_PATIENCE);
	return ctl_ledger_applied(ledger) > next;
}

void ctl_gate_refuse_keyless(const struct ctl_http_call *call)
{
	ctl_http_problem(
		call->answer, 409, "no-key",
		"create one with 'quorate cluster key', and copy its file to every machine",
		"the control daemon of node %u has no key of the cluster", call->daemon->node);
}

/* False: in the answer. */
static bool knows_all(const struct ctl_http_call *call)
{
	uint32_t later = ctl_ledger_later(call->daemon->ledger);

	if (later == 0)
		return true;
	return ctl_http_problem(
		call->answer, 503, "not-current",
		"update quorate on this machine. If no daemon is newer, another program "
		"has appended that record: restore the control log from before it",
		"this daemon cannot confirm the current permissions: the control log has "
		"a record of version %u, which it does not know",
		later);
}

void ctl_gate_refuse_stale(const struct ctl_http_call *call)
{
	struct ctl_http_answer *answer = call->answer;

	if (!knows_all(call))
		return;
	ctl_http_problem(answer, 503, "not-current",
			 "ask the daemon of another node, or 'quorate status' as a holder of the "
			 "cluster's key",
			 "this daemon cannot confirm the current permissions: the control log does "
			 "not answer, or the daemon has not caught up with that log");
	answer->retry_after_s = 1;
}

bool ctl_gate_is_ready(const struct ctl_http_call *call)
{
	struct ctl_gate *gate = call->daemon->gate;

	if (!ctl_gate_has_key(gate)) {
		ctl_gate_refuse_keyless(call);
		return false;
	}
	if (ctl_gate_standing(gate).is_current)
		return true;
	(void)ctl_gate_catch_up(gate, 0);
	if (ctl_gate_standing(gate).is_current)
		return true;
	ctl_gate_refuse_stale(call);
	return false;
}

/* ---- starting and stopping ---- */

struct ctl_gate *ctl_gate_create(struct ctl_daemon *daemon)
{
	struct ctl_gate *gate = ctl_heap_take(1, sizeof(*gate));

	gate->daemon = daemon;
	gate->memo = ctl_memo_create();
	gate->issuers = ctl_issuers_create(ctl_clock_now);
	(void)pthread_mutex_init(&gate->lock, NULL);
	(void)pthread_cond_init(&gate->changed, NULL);
	(void)ctl_gate_notice_keys(gate);
	return gate;
}

enum qr_error ctl_gate_start(struct ctl_gate *gate)
{
	enum qr_error error = ctl_thread_launch(&gate->envoy, "policy", ctl_gate_envoy, gate);

	return error != QR_OK ? error
			      : ctl_thread_launch(&gate->scribe, "audit", ctl_gate_scribe, gate);
}

void ctl_gate_destroy(struct ctl_gate *gate)
{
	if (gate == NULL)
		return;
	(void)pthread_mutex_lock(&gate->lock);
	gate->stop = true;
	(void)pthread_cond_broadcast(&gate->changed);
	(void)pthread_mutex_unlock(&gate->lock);
	ctl_thread_stop(&gate->envoy);
	ctl_thread_stop(&gate->scribe);
	ctl_backlog_fini(&gate->backlog);
	ctl_memo_destroy(gate->memo);
	ctl_issuers_destroy(gate->issuers);
	(void)pthread_cond_destroy(&gate->changed);
	(void)pthread_mutex_destroy(&gate->lock);
	seal_wipe(&gate->ring, sizeof(gate->ring));
	free(gate);
}
