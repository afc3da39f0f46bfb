/*
 * The security mode of a restored cluster. A cluster's mode only rises, and the source may be older
 * than its last rise. So the restore also looks at what the node and its daemon have left on this
 * machine. One node with the stricter mode is enough: its daemon records that mode for all.
 *
 * The cluster's key shows nothing, because open clusters have one for their archive. Writes
 * nothing.
 */
#include "control/recovery/restore/internal.h"

#include "consensus/seal/policy.h"
#include "control/recovery/backup/layout.h"

#include <fcntl.h>
#include <glob.h>
#include <jansson.h>
#include <limits.h>
#include <unistd.h>

/** The mode that a node's policy names. */
static enum seal_mode read_policy(const char *path)
{
	int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	uint32_t mode;

	if (folder < 0)
		return SEAL_MODE_OFF;
	mode = tool_layout_read_mode(folder);
	(void)close(folder);
	return mode != STORE_BACKUP_MODE_UNKNOWN ? (enum seal_mode)mode : SEAL_MODE_OFF;
}

/** The mode in a daemon's snapshot (docs/formats/control.md#the-snapshot-file). */
static enum seal_mode read_state(const char *path)
{
	enum seal_mode mode = SEAL_MODE_OFF;
	FILE *file = fopen(path, "re");
	json_t *state = NULL;
	char header[128];
	const char *name;

	if (file == NULL)
		return mode;
	if (fgets(header, sizeof(header), file) != NULL)
		state = json_loadf(file, JSON_ALLOW_NUL, NULL);
	if (json_unpack(state, "{s:{s:s}}", "identity", "mode", &name) == 0)
		(void)!seal_mode_read(name, &mode);
	json_decref(state);
	(void)fclose(file);
	return mode;
}

static void raise_from(struct tool_layout *layout, const char *data, const char *suffix,
		       typeof(read_policy) read_mode)
{
	char pattern[PATH_MAX];
	glob_t found = {0};

	(void)snprintf(pattern, sizeof(pattern), "%s%s", data, suffix);
	// NOLINTNEXTLINE(concurrency-mt-unsafe): one caller
	(void)glob(pattern, GLOB_NOCHECK, NULL, &found);
	for (size_t f = 0; f < found.gl_pathc; f++) {
		enum seal_mode mode = read_mode(found.gl_pathv[f]);

		if (mode <= layout->mode)
			continue;
		/* A source that names no mode may have a stricter one in its control log. */
		if (!layout->has_mode && mode != SEAL_MODE_REQUIRED)
			continue;
		(void)printf("The cluster keeps the security mode '%s', which %s names.\n",
			     seal_mode_name(mode), found.gl_pathv[f]);
		layout->mode = mode;
		layout->has_mode = true;
	}
	globfree(&found);
}

void tool_mode_decide(struct restore *restore)
{
	const struct tool_options *options = restore->options;
	const struct dp_config *config = tool_names_config(restore->cluster);
	const struct dp_node_config *node =
		config != NULL ? dp_config_node(config, options->node) : NULL;
	struct tool_layout *layout = &restore->layout;

	if (options->node == 0 || options->group_given || options->log != NULL)
		return;
	if (node != NULL) {
		raise_from(layout, node->data, "", read_policy);
		raise_from(layout, node->data, "/before-recovery-*", read_policy);
		raise_from(layout, node->data, "-control/state", read_state);
	}
	if (layout->mode == SEAL_MODE_REQUIRED ||
	    (config != NULL && config->security_mode == SEAL_MODE_REQUIRED))
		return;
	(void)printf("%s THE RESTORED CLUSTER WILL SERVE EVERY CLIENT, without credentials. To "
		     "prevent that, put `mode = required` into [security] of every machine's file "
		     "before the nodes start.\n",
		     layout->has_mode ? "The source is not secured, so"
				      : "If the source is from before 'quorate auth enable',");
}
