/* `quorate cluster upgrade`: through a control daemon, or else at the nodes. Owns nothing. */
#include "control/shared/cluster/upgrade.h"

#include "control/cli/request.h"
#include "control/cli/terminal/rows.h"

#include <stdlib.h>
#include <string.h>

#define TIMEOUT_NS 30000000000u

static const char doc[] =
	"Confirm an upgrade. Until then the cluster keeps the formats of the release that it ran "
	"before, so that you can go back. This cannot be undone.\v"
	"The command refuses while a node, a control daemon or a Kafka gateway runs an older "
	"release or does not answer.\n\n"
	"Examples:\n"
	"  quorate cluster upgrade --dry-run\n"
	"  quorate cluster upgrade";

static enum ctl_exit ask_nodes(const struct ctl_arguments *arguments, json_t **ret_answer)
{
	struct ctl_options *options = arguments->options;
	struct ctl_upgrade_request request = {NULL, arguments->dry_run,
					      json_object_get(arguments->query, "force") != NULL};
	enum ctl_exit result = ctl_options_look(options);
	struct dp_config *config;
	char *refusal;

	if (result != CTL_EXIT_OK)
		return result;
	config =
		options->target.endpoints == NULL ? ctl_target_peek_config(&options->target) : NULL;
	request.config = config;
	*ret_answer = ctl_upgrade_run(options->cluster, &request, &refusal);
	if (refusal != NULL)
		ctl_complain("%s", refusal);
	free(refusal);
	free(config);
	return *ret_answer != NULL ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

static void print(const json_t *answer, bool is_dry_run)
{
	const char *release = ctl_json_word(answer, "release");

	if (!json_is_true(json_object_get(answer, "changes"))) {
		printf("nothing to do: the cluster uses the formats of release %s\n", release);
		return;
	}
	printf("the cluster %s the formats of release %s, and %s no longer go back to an older "
	       "one\n",
	       is_dry_run ? "would use" : "now uses", release, is_dry_run ? "could" : "can");
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	const struct ctl_api_request request = {.timeout = TIMEOUT_NS, .quiet = true};
	json_t *answer = NULL;
	enum ctl_exit result =
		ctl_request_send(arguments, &ctl_action_confirm_upgrade, &request, &answer);

	/* No daemon has answered. */
	if (result == CTL_EXIT_UNHEALTHY)
		result = ask_nodes(arguments, &answer);
	/* A daemon of the previous release knows of nothing to confirm. */
	if (result == CTL_EXIT_OK && strverscmp(ctl_json_word(answer, "release"),
						wire_level_row(WIRE_LEVEL_NEWEST)->release) < 0) {
		ctl_complain("the control daemon that answered runs an older release: upgrade and "
			     "start all programs first");
		result = CTL_EXIT_FAILED;
	}
	if (result == CTL_EXIT_OK && arguments->options->json) {
		ctl_rows_print_json(answer, arguments->options);
	} else if (result == CTL_EXIT_OK) {
		print(answer, arguments->dry_run);
	}
	json_decref(answer);
	return result;
}

const struct ctl_verb ctl_cluster_upgrade = {
	.doc = doc, .run = run, .action = &ctl_action_confirm_upgrade};
