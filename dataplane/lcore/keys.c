/*
 * The keys of a hosting process, which follow the key file.
 *
 * A process that has had keys never goes on without: whoever deletes or damages the file changes
 * nothing until the next start, which a secured node refuses.
 */
#include "dataplane/lcore/internal.h"

#include "dataplane/keys/keys.h"
#include "dataplane/lcore/security.h"
#include "storage/io/policy.h"

#include <stdio.h>
#include <sys/stat.h>

/* ---- the first start ---- */

/** `quorate node join` writes the configuration into the data directory. */
static bool has_joined(const struct dp_config *config, const struct dp_node_config *node)
{
	char path[DP_CONFIG_PATH_MAX];
	struct stat source;
	struct stat inside;

	(void)snprintf(path, sizeof(path), "%s/quorate.ini", node->data);
	return config->node_count > 1 && stat(config->source, &source) == 0 &&
	       stat(path, &inside) == 0 && source.st_dev == inside.st_dev &&
	       source.st_ino == inside.st_ino;
}

/** Why a key that is made here might not be that of the other nodes; NULL: it would be. */
static const char *doubt_new_key(const struct dp_config *config, qr_nodes hosted)
{
	for (uint32_t i = 0; i < config->node_count; i++) {
		const struct dp_node_config *node = &config->nodes[i];
		bool is_hosted = qr_nodes_has(hosted, node->node);

		if (is_hosted && store_policy_is_in(node->data))
			return "this node has had a key before";
		if (is_hosted && has_joined(config, node))
			return "a node that joins needs the key of the cluster";
		if ((config->node_count > 1 && !qr_ip_is_loopback(node->host_ip)) ||
		    (config->profile != DP_PROFILE_DEV && !is_hosted))
			return "all machines need the same key";
	}
	return config->security_key[0] == '\0' ? "a secured node needs a key" : NULL;
}

enum qr_error dp_security_found(const struct dp_config *config, qr_nodes hosted,
				struct dp_problem *ret_problem)
{
	struct dp_keys_problem problem;
	struct seal_keyring ring;
	enum qr_error error;

	if (config->security_mode == SEAL_MODE_OFF || doubt_new_key(config, hosted) != NULL)
		return QR_OK;
	error = dp_keys_create(config->security_key, &ring, &problem);
	seal_wipe(&ring, sizeof(ring));
	if (error == QR_OK || error == QR_STALE)
		return QR_OK;
	return dp_refuse(ret_problem, error, "%s", problem.text);
}

/* ---- the start ---- */

enum qr_error dp_process_load_keys(struct dp_process *process, struct dp_problem *problem)
{
	const struct dp_config *config = &process->config;
	struct dp_process_keys *keys = &process->keys;
	enum qr_error error = dp_security_found(config, process->plan.hosted, problem);
	struct dp_keys_problem unread;
	const char *doubt;
	bool is_needed = false;

	if (error != QR_OK)
		return error;
	keys->stamp = dp_keys_stamp(config->security_key);
	error = dp_keys_load(config->security_key, &keys->ring, &unread);
	if (error == QR_OK) {
		dp_keys_hide();
		return QR_OK;
	}
	for (uint32_t h = 0; h < process->host_count; h++)
		is_needed |= dp_host_mode(&process->hosts[h]) != SEAL_MODE_OFF;
	if (!is_needed)
		return QR_OK; /* what is wrong with a file is told when it is looked at again */
	doubt = error == QR_NOT_FOUND ? doubt_new_key(config, process->plan.hosted) : NULL;
	if (doubt != NULL)
		return dp_refuse(problem, QR_CONFIG, "%s, but %s", doubt, unread.text);
	return dp_refuse(problem, error, "%s", unread.text);
}

/* ---- while it runs ---- */

const struct seal_keyring *dp_process_keys(const struct dp_process *process)
{
	return &process->keys.ring;
}

static bool is_same_ring(const struct seal_keyring *a, const struct seal_keyring *b)
{
	bool is_same = a->count == b->count;

	for (uint32_t k = 0; k < a->count && is_same; k++)
		is_same = memcmp(&a->keys[k].secret, &b->keys[k].secret, SEAL_SECRET_BYTES) == 0;
	return is_same;
}

static void take(struct dp_process *process, const struct seal_keyring *ring)
{
	dp_keys_hide();
	process->keys.ring = *ring;
	for (uint32_t h = 0; h < process->host_count; h++)
		dp_host_publish_security(&process->hosts[h]);
}

/**
 * A file is read again one look after it has changed: its times may be too coarse to show a second
 * change, and one that is being copied is not complained of.
 */
void dp_process_watch_security(struct dp_process *process)
{
	struct dp_process_keys *keys = &process->keys;
	uint64_t stamp = dp_keys_stamp(process->config.security_key);
	bool has_changed = stamp != keys->stamp;
	struct dp_keys_problem problem;
	struct seal_keyring ring;
	enum qr_error error;

	if (!has_changed && keys->is_settled)
		return;
	error = dp_keys_load(process->config.security_key, &ring, &problem);
	keys->stamp = stamp;
	keys->is_settled = !has_changed && error != QR_IO && error != QR_NO_MEMORY;
	keys->is_told = keys->is_told && !has_changed;
	if (error == QR_OK && (keys->is_behind || !is_same_ring(&ring, &keys->ring))) {
		take(process, &ring);
		keys->is_behind = false;
		dp_warn("key file %s was read: key %08x is in use, of %u",
			process->config.security_key, ring.keys[0].id, ring.count);
	} else if (error != QR_OK && !has_changed && !keys->is_told &&
		   (stamp != 0 || keys->ring.count != 0)) {
		keys->is_told = keys->is_behind = true;
		dp_warn("%s: %s",
			keys->ring.count != 0 ? "the keys stay as they were"
					      : "continuing without a key",
			problem.text);
	}
	seal_wipe(&ring, sizeof(ring));
}
