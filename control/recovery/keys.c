/* Archive key files, which have the format of the cluster's key file. */
#include "dataplane/keys/keys.h"
#include "control/recovery/tool.h"

#include <stdio.h>

#define PATH_SHOWN_BYTES 300 /* in a dp_keys_problem */

/* Print the cause, without advice that is meant for the cluster's key. */
static void complain(const char *path, struct dp_keys_problem *problem)
{
	char *cause = problem->text + strlen("key file ") + strnlen(path, PATH_SHOWN_BYTES);
	char *advice = strchr(cause, strchr(cause, ';') != NULL ? ';' : ':');

	if (advice != NULL &&
	    (strstr(advice, "cluster") != NULL || strstr(advice, "node") != NULL ||
	     strstr(advice, "[security]") != NULL))
		*advice = '\0';
	tool_complain(problem->text);
}

bool tool_keys_load(const char *path, struct seal_keyring *ret_ring)
{
	struct dp_keys_problem problem;

	dp_keys_hide();
	if (dp_keys_load(path, ret_ring, &problem) == QR_OK)
		return true;
	complain(path, &problem);
	return false;
}

int tool_create_key(const struct tool_options *options)
{
	struct dp_keys_problem problem;
	struct seal_keyring ring;

	if (dp_keys_create(options->operands[0], &ring, &problem) != QR_OK) {
		complain(options->operands[0], &problem);
		return TOOL_FAILED;
	}
	(void)printf("created key %08x in %s\n"
		     "Keep a copy elsewhere: without it, its backups cannot be restored.\n",
		     ring.keys[0].id, options->operands[0]);
	seal_wipe(&ring, sizeof(ring));
	return TOOL_OK;
}
