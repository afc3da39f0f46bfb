/*
 * Growing a cluster: a machine joins with an invitation, and a rebalance spreads the replicas.
 * Owns nothing. A machine that has lost the answer repeats its request, and gets the first outcome.
 * A new code for the same address gets the same number too.
 */
#include "control/daemon/api/api.h"
#include "control/daemon/api/handlers.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/operations/rebalance.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/health.h"
#include "control/shared/membership/report.h"
#include "control/shared/tls/authority.h"
#include "control/shared/token/invitation.h"
#include "control/shared/token/secret.h"

#include "dataplane/config/keys.h"

#include <stdlib.h>
#include <string.h>

/* ---- joining ---- */

struct application {
	struct ctl_address host;
	struct qr_ip link;
	const char *rack;
	bool rebalance;
	uint64_t invitation;
	const char *public_key;
	const char *proof;
};

#define MEMBER(kind, name, ...) CTL_FIELD(kind, #name, struct application, name, ##__VA_ARGS__)
static const struct ctl_field application_fields[] = {
	MEMBER(ADDRESS, host, .needed = true,
	       .about = "Address and port for clients, as 10.0.0.4:7100"),
	MEMBER(IP, link,
	       .about = "IP address on the network between the nodes, where they have one"),
	MEMBER(TEXT, rack, .about = "Its rack or availability zone"),
	MEMBER(FLAG, rebalance, .about = "Give it its share of the replicas once it runs"),
	MEMBER(WHOLE, invitation, .needed = true, .max = CTL_INVITATION_NUMBER_MAX,
	       .about = "The public part of the code"),
	MEMBER(TEXT, public_key, .needed = true, .about = "X25519, for this request alone"),
	MEMBER(TEXT, proof, .needed = true, .about = "That the sender knows the code"),
	{0}};
const struct ctl_resource ctl_api_application = {
	.name = "JoinRequest", .fields = application_fields, .is_body = true};

#define WELCOME(X)                                                                                 \
	X(NODE, node, "", node)                                                                    \
	X(TEXT, sealed, "The node's number, the configuration and the cluster's keys", sealed)
const struct ctl_resource ctl_api_welcome = CTL_RESOURCE("JoinAnswer", WELCOME);

static bool is_invited(const struct ctl_http_call *call, const struct seal_keyring *ring,
		       struct ctl_invitation *ret_invitation)
{
	const char *next = "run 'quorate node invite' on a machine of the cluster for a new one";

	if (ring->count > 1) {
		return ctl_http_problem(
			call->answer, 400, "bad-invitation",
			"finish 'quorate cluster key --rotate', and invite the machine again",
			"no machine can join while the cluster's key is being rotated");
	}
	if (!ctl_invitation_verify(ring, call->request->body, ret_invitation)) {
		return ctl_http_problem(
			call->answer, 400, "bad-invitation", next,
			"the code is mistyped, is of another cluster, or is older than "
			"the cluster's key");
	}
	if (ctl_invitation_expiry_s(ret_invitation) <= ctl_clock_wall_ms() / 1000) {
		return ctl_http_problem(call->answer, 400, "bad-invitation", next,
					"the code has expired");
	}
	return true;
}

/* A node that joins again at its address keeps its number, so the earlier one must be gone. */
static bool is_vacant(const struct ctl_http_call *call, const struct ctl_address *host)
{
	const struct ctl_picture *picture =
		ctl_watch_settled(call->daemon->watch, CTL_API_PATIENCE);
	qr_node running = 0;

	for (uint32_t i = 0; i < picture->cluster->member_count; i++) {
		const struct ctl_member *member = &picture->cluster->members[i];

		if (ctl_cluster_present(member) != 0 && member->endpoint.port == host->port &&
		    qr_ip_is_same(member->endpoint.ip, host->ip))
			running = member->endpoint.node;
	}
	ctl_watch_release(call->daemon->watch, picture);
	if (running != 0) {
		ctl_http_problem(call->answer, 409, "address-taken", "give another --host",
				 "node %u runs at %s", running,
				 ctl_units_address(host->ip, host->port).text);
	}
	return running == 0;
}

/* What would keep the node from starting must not use up its code. */
static bool can_start(const struct ctl_http_call *call, const struct application *application)
{
	bool needs_card = call->daemon->config->profile != DP_PROFILE_DEV;

	if (application->rack != NULL && !dp_config_name_is_valid(application->rack)) {
		return ctl_http_problem(call->answer, 400, "bad-name",
					"use 1 to 63 letters, digits, '.', '_' and '-'",
					"'%.64s' cannot be the name of a rack", application->rack);
	}
	if (needs_card == qr_ip_is_none(application->link)) {
		return ctl_http_problem(
			call->answer, 409, "no-way",
			needs_card ? "give --device and --address"
				   : "leave out --device and --address",
			"the nodes of this cluster have %snetwork cards of their own",
			needs_card ? "" : "no ");
	}
	return ctl_api_can_be_at(call, &application->host, application->link, 0) &&
	       is_vacant(call, &application->host);
}

static void welcome(const struct ctl_http_call *call, const struct seal_keyring *ring,
		    const struct ctl_invitation *invitation, qr_node node)
{
	char keys[SEAL_KEYRING_TEXT_MAX];
	int keys_bytes = (int)seal_keyring_print(ring, keys);
	char *config = ctl_api_config_for(call, node);
	char *endorsements =
		ctl_authority_load_endorsements(&ring->keys[0], call->daemon->config->security_key);
	char *text = ctl_heap_print("%u\n%.*s%s\n%s", node, keys_bytes, keys, endorsements, config);
	char *sealed = ctl_invitation_seal(invitation, call->request->body, text);

	call->answer->json = CTL_OBJECT(WELCOME);
	call->answer->status = 201;
	seal_wipe(keys, sizeof(keys));
	ctl_secret_free(text);
	free(endorsements);
	free(config);
	free(sealed);
}

/* A repeated request must not obtain a number that has passed to another machine since. */
static bool is_holder(const struct ctl_http_call *call, qr_node node,
		      const struct ctl_address *host)
{
	const struct ctl_state_node *known =
		ctl_state_find_node(ctl_ledger_lock(call->daemon->ledger), node);
	bool holds = known != NULL && known->host.port == host->port &&
		     qr_ip_is_same(known->host.ip, host->ip);

	ctl_ledger_unlock(call->daemon->ledger);
	return holds;
}

/* The state stores the words of its refusal, so they cannot change there. */
static void explain_used(struct ctl_http_answer *answer)
{
	if (strcmp(ctl_http_problem_code(answer), "invitation-used") == 0) {
		ctl_http_problem(answer, 409, "invitation-used",
				 "if an interrupted join of this machine used it, repeat that "
				 "command with the same options; otherwise run 'quorate node "
				 "invite' on a machine of the cluster for a new one",
				 "this code has been used");
	}
}

static void admit(const struct ctl_http_call *call, const struct seal_keyring *ring,
		  const struct ctl_invitation *invitation, const struct ctl_address *host)
{
	json_t *args = json_copy(call->request->body);
	struct ctl_ledger_result result;
	qr_node node;

	(void)json_object_del(args, "proof");
	if (!ctl_api_enter_node(call, "node.admit", args, &result)) {
		explain_used(call->answer);
		return;
	}
	node = (qr_node)ctl_json_number(result.values, "node");
	/* A repeated Idempotency-Key gets the first outcome, which only its sender may use. */
	if (strcmp(ctl_json_word(result.values, "public_key"),
		   ctl_json_word(call->request->body, "public_key")) == 0 &&
	    is_holder(call, node, host)) {
		welcome(call, ring, invitation, node);
	} else {
		ctl_http_problem(call->answer, 409, "id-taken", "use another one, or a new code",
				 "another request had this Idempotency-Key");
	}
	ctl_ledger_result_fini(&result);
}

void ctl_api_join(const struct ctl_http_call *call)
{
	struct application application = {0};
	struct ctl_invitation invitation;
	struct seal_keyring ring;

	if (!ctl_api_body(call, &ctl_api_application, &application))
		return;
	if (!ctl_gate_keyring(call->daemon->gate, &ring))
		ring.count = 0; /* no code is valid */
	if (is_invited(call, &ring, &invitation) && can_start(call, &application))
		admit(call, &ring, &invitation, &application.host);
	seal_wipe(&invitation, sizeof(invitation));
	seal_wipe(&ring, sizeof(ring));
}

/* ---- rebalancing ---- */

#define SHIFT(X)                                                                                   \
	X(WHOLE, group, "", voters->group)                                                         \
	X(TEXT, partition, "Such as orders/0", ctl_health_group_name(cluster, voters->group).text) \
	X(NODES, voters, "Now", voters->now)                                                       \
	X(NODES, target, "Afterwards", voters->target)
static const struct ctl_resource shift_resource = CTL_RESOURCE("Shift", SHIFT);

#define UNFIT(X)                                                                                   \
	X(WHOLE, group, "", voters->group)                                                         \
	X(TEXT, partition, "Such as orders/0", ctl_health_group_name(cluster, voters->group).text) \
	X(WHOLE, size_bytes, "What a replica takes", voters->footprint.size_bytes)                 \
	X(NODES, nodes, "Those that lack the room", voters->unfit)
static const struct ctl_resource unfit_resource = CTL_RESOURCE("UnfitReplica", UNFIT);

#define LOAD(X)                                                                                    \
	X(NODE, node, "", node)                                                                    \
	X(WHOLE, replicas, "Now", replicas)                                                        \
	X(WHOLE, target_replicas, "Afterwards", plan->placement.hosted[node])                      \
	X(WHOLE, used_bytes, "Of its disk, with the headroom for compaction",                      \
	  ctl_json_known(disk != 0, ctl_disks_used_bytes(&plan->disks, node)), .none = true)       \
	X(WHOLE, target_bytes, "Afterwards, as an estimate",                                       \
	  ctl_json_known(disk != 0, ctl_disks_used_bytes(&plan->placement.disks, node)),           \
	  .none = true)                                                                            \
	X(WHOLE, capacity_bytes,                                                                   \
	  "Its size; less if other files share a disk that is far larger than all logs",           \
	  ctl_json_known(disk != 0, plan->disks.of[disk].capacity_bytes), .none = true)
static const struct ctl_resource load_resource = CTL_RESOURCE("NodeLoad", LOAD);

#define PLAN(X)                                                                                    \
	X(LIST, groups, "Those that would change", groups, .of = &shift_resource)                  \
	X(LIST, unfit, "The replicas that would also move if the disks had room", unfit,           \
	  .of = &unfit_resource)                                                                   \
	X(LIST, nodes, "", nodes, .of = &load_resource)
const struct ctl_resource ctl_api_rebalance_plan = CTL_RESOURCE("RebalancePlan", PLAN);

static json_t *load_json(const struct ctl_rebalance_plan *plan, qr_node node)
{
	qr_node disk = plan->disks.first[node];
	uint32_t replicas = 0;

	for (uint32_t i = 0; i < plan->count; i++)
		replicas += qr_nodes_has(plan->partitions[i].now, node);
	return CTL_OBJECT(LOAD);
}

static json_t *plan_json(const struct ctl_rebalance_plan *plan, const struct ctl_cluster *cluster)
{
	json_t *groups = json_array();
	json_t *unfit = json_array();
	json_t *nodes = json_array();

	ctl_placement_find_unfit(&plan->placement, plan->partitions, plan->count);
	for (uint32_t i = 0; i < plan->count; i++) {
		const struct ctl_voters *voters = &plan->partitions[i];

		if (voters->target != voters->now)
			ctl_json_append(groups, CTL_OBJECT(SHIFT));
		if (voters->unfit != 0)
			ctl_json_append(unfit, CTL_OBJECT(UNFIT));
	}
	for (uint32_t i = 0; i < cluster->member_count; i++)
		ctl_json_append(nodes, load_json(plan, cluster->members[i].endpoint.node));
	return CTL_OBJECT(PLAN);
}

/* The plan by a new picture, which has a node that has only just started. NULL: in the answer. */
static json_t *rehearse(const struct ctl_http_call *call, unsigned replicas)
{
	struct ctl_round round = {.daemon = call->daemon,
				  .picture =
					  ctl_watch_settled(call->daemon->watch, CTL_API_PATIENCE)};
	struct ctl_rebalance_plan plan;
	json_t *answer = NULL;

	plan = ctl_rebalance_plan(&round, replicas, CTL_PLACEMENT_ALL);
	if (qr_nodes_count(plan.placement.among) >= replicas) {
		answer = plan_json(&plan, round.picture->cluster);
	} else {
		ctl_http_problem(
			call->answer, 409, "no-room",
			"add machines with 'quorate node invite', or start or resume those "
			"that are unreachable or drained",
			"%u replicas need as many nodes, and only these serve: %s", replicas,
			ctl_units_nodes(plan.placement.among).text);
	}
	ctl_watch_release(call->daemon->watch, round.picture);
	free(plan.partitions);
	return answer;
}

void ctl_api_post_rebalance(const struct ctl_http_call *call)
{
	unsigned replicas = 0;
	json_t *plan;

	if (!ctl_api_body(call, &ctl_api_rebalance, &replicas))
		return;
	plan = rehearse(call, replicas);
	if (plan == NULL || ctl_http_flag(call->request, "dry_run")) {
		if (plan != NULL)
			call->answer->json = plan;
		return;
	}
	json_decref(plan);
	(void)ctl_api_begin(call, "cluster.rebalance", json_pack("{s:i}", "replicas", replicas));
}
