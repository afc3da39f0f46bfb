/*
 * `policy` and `denials` of the administration socket; see commands.h. Owns no state.
 */
#include "dataplane/quorated/internal.h"

#include "dataplane/lcore/security.h"
#include "dataplane/lines/security.h"

_Static_assert(sizeof(struct dp_policy_line) + 8 <= DP_COMMAND_ANSWER_MAX, "a policy fits");

/** Hosted nodes differ only if one of them has missed a `policy set`: it is to be told again. */
static void get(const struct dp_command_server *server, char *answer)
{
	static const struct seal_policy none;
	const struct seal_policy *policy = dp_host_policy(server->hosts[0]);

	for (unsigned h = 1; h < server->host_count; h++) {
		if (!dp_lines_is_same_policy(policy, dp_host_policy(server->hosts[h])))
			policy = &none;
	}
	dp_say(answer, "ok\n%s\n", dp_lines_print_policy(policy).text);
}

static void set(const struct dp_command_server *server, char *rest, char *answer)
{
	struct seal_policy policy;
	const char *wrong = dp_lines_read_policy(rest, &policy);

	if (wrong != NULL) {
		dp_say(answer,
		       "error: '%.64s' does not fit: policy set off|both|required FLOOR "
		       "[HASH:OFFSET ...], with %d of those at most\n",
		       wrong, SEAL_REVOKED_MAX);
		return;
	}
	for (unsigned h = 0; h < server->host_count; h++) {
		struct dp_problem problem;

		if (dp_host_set_policy(server->hosts[h], &policy, &problem) != QR_OK &&
		    answer[0] == '\0')
			dp_say(answer, "error: %s\n", problem.text);
	}
	if (answer[0] == '\0')
		dp_say(answer, "ok\n");
}

static void set_certificate(const struct dp_command_server *server, char *rest, char *answer)
{
	struct dp_host *host =
		dp_process_host(server->process, dp_config_node_number(dp_lines_word(&rest)));
	uint64_t expiry_s;

	if (host != NULL && dp_lines_number(dp_lines_word(&rest), UINT64_MAX, &expiry_s) &&
	    dp_lines_word(&rest)[0] == '\0') {
		dp_host_set_certificate_expiry(host, expiry_s);
		dp_say(answer, "ok\n");
	} else {
		dp_say(answer,
		       "error: expected policy certificate NODE SECONDS, of a hosted node\n");
	}
}

void dp_command_policy(const struct dp_command_server *server, char *rest, char *answer)
{
	const char *verb = dp_lines_word(&rest);

	if (strcmp(verb, "set") == 0) {
		set(server, rest, answer);
	} else if (strcmp(verb, "certificate") == 0) {
		set_certificate(server, rest, answer);
	} else if (strcmp(verb, "get") == 0 && dp_lines_word(&rest)[0] == '\0') {
		get(server, answer);
	} else {
		dp_say(answer, "error: not a command: policy set MODE FLOOR [HASH:OFFSET ...], "
			       "policy get, policy certificate NODE SECONDS\n");
	}
}

void dp_command_denials(struct dp_process *process, char *answer)
{
	struct dp_denial denial;
	qr_node node;

	dp_say(answer, "ok\n");
	while (strlen(answer) + sizeof(struct dp_line) < DP_COMMAND_ANSWER_MAX &&
	       dp_process_take_denial(process, &node, &denial))
		dp_say(answer, "%s\n", dp_lines_print_denial(node, &denial).text);
}
