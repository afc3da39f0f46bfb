/*
 * The configuration as a value: defaults, nodes and logs by number and name, where the file is
 * looked for. Owns no state.
 */
#include "dataplane/config/config.h"

#include "consensus/base/assert.h"
#include "dataplane/config/keys.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/** Give every field of `scope` the value that its row of the table says. */
static void apply_fallbacks(enum dp_config_scope scope, void *object)
{
	uint32_t count;
	const struct dp_config_key *keys = dp_config_keys(&count);

	for (uint32_t i = 0; i < count; i++) {
		struct dp_config_problem problem;
		enum qr_error error;

		if (keys[i].scope != scope || keys[i].fallback == NULL)
			continue;
		error = dp_config_value_parse(&keys[i], object, keys[i].fallback, &problem);
		QR_ASSERT(error == QR_OK);
	}
}

void dp_config_defaults(struct dp_config *config)
{
	memset(config, 0, sizeof(*config));
	apply_fallbacks(DP_SCOPE_PROCESS, config);
}

struct dp_node_config *dp_config_node_add(struct dp_config *config, qr_node node)
{
	struct dp_node_config *added = (struct dp_node_config *)dp_config_node(config, node);

	if (added != NULL)
		return added;
	if (config->node_count == DP_CONFIG_NODES_MAX)
		return NULL;
	added = &config->nodes[config->node_count++];
	memset(added, 0, sizeof(*added));
	added->node = node;
	apply_fallbacks(DP_SCOPE_NODE, added);
	return added;
}

const struct dp_log_config *dp_config_log(const struct dp_config *config, const char *name)
{
	for (uint32_t i = 0; i < config->log_count; i++) {
		if (strcmp(config->logs[i].name, name) == 0)
			return &config->logs[i];
	}
	return NULL;
}

struct dp_log_config *dp_config_log_add(struct dp_config *config, const char *name)
{
	struct dp_log_config *added = (struct dp_log_config *)dp_config_log(config, name);

	QR_ASSERT(dp_config_name_is_valid(name));
	if (added != NULL)
		return added;
	if (config->log_count == DP_CONFIG_LOGS_MAX)
		return NULL;
	added = &config->logs[config->log_count++];
	memset(added, 0, sizeof(*added));
	memcpy(added->name, name, strlen(name) + 1);
	apply_fallbacks(DP_SCOPE_LOG, added);
	return added;
}

const struct dp_node_config *dp_config_node(const struct dp_config *config, qr_node node)
{
	for (uint32_t i = 0; i < config->node_count; i++) {
		if (config->nodes[i].node == node)
			return &config->nodes[i];
	}
	return NULL;
}

uint64_t dp_config_empty_bytes(const struct dp_config *config)
{
	/* The control plane does not link store_log_new_bytes; a test holds the two equal. */
	return ((uint64_t)qr_blocks_for(config->ready_bytes) + 4) * QR_BLOCK_BYTES;
}

const char *dp_config_dev_path(void)
{
	static _Thread_local char path[PATH_MAX];
	const char *state = secure_getenv("XDG_STATE_HOME");
	bool has_state = state != NULL && state[0] == '/';
	const char *base = has_state ? state : secure_getenv("HOME");

	if (base == NULL || base[0] != '/')
		return NULL;
	return snprintf(path, sizeof(path), "%s%s/quorate/dev/quorate.ini", base,
			has_state ? "" : "/.local/state") < (int)sizeof(path)
		       ? path
		       : NULL;
}

/* `quorate dev` locks its configuration while it runs. */
static const char *find_running_dev(void)
{
	const char *path = dp_config_dev_path();
	struct flock lock = {.l_type = F_RDLCK};
	int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	bool runs = fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;

	if (fd >= 0)
		(void)close(fd);
	return runs ? path : NULL;
}

const char *dp_config_find(void)
{
	const char *const places[] = {DP_CONFIG_LOCAL, find_running_dev(), DP_CONFIG_SYSTEM};
	const char *named = secure_getenv("QUORATE_CONFIG");

	if (named != NULL && named[0] != '\0')
		return named;
	for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
		if (places[i] != NULL && access(places[i], R_OK) == 0)
			return places[i];
	}
	return NULL;
}

bool dp_config_make_path(const char *path)
{
	char at[DP_CONFIG_PATH_MAX];

	for (size_t i = 0; path[i] != '\0' && i + 1 < sizeof(at); i++) {
		at[i] = path[i];
		at[i + 1] = '\0';
		if (path[i + 1] != '/' && path[i + 1] != '\0')
			continue;
		if (mkdir(at, 0700) != 0 && errno != EEXIST)
			return false;
	}
	return true;
}
