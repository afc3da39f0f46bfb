/* Archive key files, which have the format of the cluster's key file. */
#include "dataplane/keys/keys.h"
#include "control/recovery/tool.h"

#include <stdio.h>

bool tool_keys_load(const char *path, struct seal_keyring *ret_ring)
{
	struct dp_keys_problem problem;

	dp_keys_hide();
	if (dp_keys_load(path, ret_ring, &problem) == QR_OK)
		return true;
	tool_complain("%.*s", (int)problem.general_bytes, problem.text);
	return false;
}

int tool_create_key(const struct tool_options *options)
{
	struct dp_keys_problem problem;
	struct seal_keyring ring;

	if (dp_keys_create(options->operands[0], &ring, &problem) != QR_OK) {
		tool_complain("%.*s", (int)problem.general_bytes, problem.text);
		return TOOL_FAILED;
	}
	(void)printf("created key %08x in %s\n"
		     "Keep a copy elsewhere: without it, its backups cannot be restored.\n",
		     ring.keys[0].id, options->operands[0]);
	seal_wipe(&ring, sizeof(ring));
	return TOOL_OK;
}
