/*
 * Relative paths of a configuration file begin at that file's directory, so that a file means the
 * same to programs with different working directories. Owns no state.
 */
#include "dataplane/config/config.h"

#include "dataplane/config/keys.h"

#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static bool is_same_file(const char *one, const char *other)
{
	struct stat a;
	struct stat b;

	return stat(one, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev &&
	       a.st_ino == b.st_ino;
}

static enum qr_error anchor(const struct dp_config_key *key, void *object, const char *directory,
			    struct dp_config_problem *problem)
{
	char *field = (char *)object + key->field.offset;
	size_t max_bytes = key->max != 0 ? key->max : key->field.size_bytes - 1;
	const char *relative = field;
	char whole[DP_CONFIG_PATH_MAX];
	size_t length;

	if (field[0] == '\0' || field[0] == '/')
		return QR_OK;
	/* The directory of /dev/stdin is in memory, and root could create data there. */
	if (strcmp(directory, "/dev") == 0) {
		return dp_config_complain(problem,
					  "%s = %.80s is relative, and the configuration is not in "
					  "a directory: give the whole path",
					  key->name, field);
	}
	while (strncmp(relative, "./", 2) == 0)
		relative += 2;
	length = (size_t)snprintf(whole, sizeof(whole), "%s/%s",
				  strcmp(directory, "/") == 0 ? "" : directory, relative);
	if (length > max_bytes && is_same_file(directory, "."))
		return QR_OK; /* The relative path names the same file. */
	if (length > max_bytes) {
		return dp_config_complain(problem,
					  "%s = %.80s, beside this file, has a path of more than "
					  "%zu bytes: use a shorter absolute path",
					  key->name, field, max_bytes);
	}
	if (key->second.size_bytes != 0)
		((uint8_t *)object)[key->second.offset] = (uint8_t)(length - strlen(relative));
	memcpy(field, whole, length + 1);
	return QR_OK;
}

enum qr_error dp_config_anchor(struct dp_config *config, const char *path,
			       struct dp_config_problem *ret_problem)
{
	uint32_t count;
	const struct dp_config_key *keys = dp_config_keys(&count);
	enum qr_error error = QR_OK;
	char resolved[PATH_MAX];
	char copy[PATH_MAX];
	const char *directory;

	config->source_is_file = strcmp(config->source, path) == 0;
	(void)snprintf(copy, sizeof(copy), "%s", path);
	directory = dirname(copy); /* NOLINT(concurrency-mt-unsafe): glibc has no static buffer */
	if (realpath(directory, resolved) != NULL)
		directory = resolved;
	for (const struct dp_config_key *key = keys; key < keys + count && error == QR_OK; key++) {
		if (key->kind != DP_KIND_PATH || key->stays_relative)
			continue;
		if (key->scope == DP_SCOPE_PROCESS)
			error = anchor(key, config, directory, ret_problem);
		for (uint32_t i = 0;
		     key->scope == DP_SCOPE_NODE && i < config->node_count && error == QR_OK; i++)
			error = anchor(key, &config->nodes[i], directory, ret_problem);
	}
	if (error != QR_OK)
		dp_config_locate(ret_problem, path);
	return error;
}

enum qr_error dp_config_check_data(const struct dp_node_config *node,
				   struct dp_config_problem *ret_problem)
{
	const char *relative = node->data + node->data_anchor_bytes;
	char identity[DP_CONFIG_PATH_MAX];
	struct stat unused;

	(void)snprintf(identity, sizeof(identity), "%s/node", relative);
	if (node->data_anchor_bytes == 0 || stat(identity, &unused) != 0 ||
	    is_same_file(relative, node->data))
		return QR_OK;
	return dp_config_complain(
		ret_problem,
		"[node %u] data = %s begins at the configuration file, and means "
		"%s, but the working directory has a node's data under that name: "
		"write the whole path of the right directory into the file",
		node->node, relative, node->data);
}
