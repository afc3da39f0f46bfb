/*
 * The identity of the process. Owns it, behind a lock; accesses and clients take copies, and read
 * the mode from here.
 */
#include "control/shared/cluster/access.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/history.h"

#include "dataplane/client/internal/asker.h"
#include "dataplane/client/internal/client.h"
#include "dataplane/client/internal/credentials.h"
#include "storage/format/policy.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define TICKET_PATIENCE 6000000000ull /* for a person who has named no timeout */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct dp_identity identity;
static enum seal_mode strictest;
static char *key_file;
static char *default_api;
static qr_ns timeout; /* that the person has named; or 0 */
static uint32_t node_count;
static struct wire_endpoint nodes[CTL_TARGET_NODES_MAX];

/** Where the configuration says that the daemons are, else beside the endpoints. */
static char *daemons_of(const struct ctl_target *target)
{
	char *list;
	char *beside;

	if (target->discovered && target->config != NULL)
		return dp_config_daemons(target->config);
	list = ctl_heap_print("%s", "");
	for (uint32_t i = 0; i < target->node_count; i++) {
		ctl_heap_add(&list, "%s,",
			     ctl_units_address(target->nodes[i].ip, target->nodes[i].port).text);
	}
	/* The names come too: they follow the daemons, and a certificate may have no address. */
	if (target->has_names)
		ctl_heap_add(&list, "%s", target->endpoints);
	beside = dp_credentials_default_api(list);
	free(list);
	return beside;
}

/**
 * Whether a node of this machine was told that the cluster is secured: `quorate auth enable` does
 * not change the configuration, and the node need not be running. A damaged file counts as yes.
 */
static bool remembers_security(const struct dp_config *config)
{
	bool is_secured = false;

	for (uint32_t i = 0; i < config->node_count && !is_secured; i++) {
		char *path = ctl_heap_print("%s/" STORE_POLICY_FILE, config->nodes[i].data);
		int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
		char word[sizeof("off ")] = "";

		free(path);
		if (fd < 0)
			continue;
		is_secured = pread(fd, word, sizeof(word) - 1, STORE_POLICY_TEXT_AT) < 0 ||
			     strcmp(word, "off ") != 0;
		(void)close(fd);
	}
	return is_secured;
}

void ctl_access_init(const struct ctl_target *target, qr_node daemon_of)
{
	const struct dp_config *config = target->config;

	(void)pthread_mutex_lock(&lock);
	free(key_file);
	free(default_api);
	key_file = NULL;
	/* A key is for its own cluster, and --cluster may name another. */
	if (config != NULL && config->security_key[0] != '\0' &&
	    strcmp(config->cluster, target->cluster) == 0) {
		key_file = ctl_heap_print("%s", config->security_key);
		identity.life_ms = (uint32_t)config->ticket_life_ms;
		ctl_access_raise_mode(config->security_mode);
		if (remembers_security(config))
			ctl_access_raise_mode(SEAL_MODE_BOTH);
	}
	default_api = daemons_of(target);
	identity.key_file = key_file;
	identity.default_api = default_api;
	identity.daemon_of = daemon_of;
	identity.prefers_login = true;
	identity.mode = &strictest;
	identity.history_tag = ctl_history_tag();
	node_count = target->node_count;
	memcpy(nodes, target->nodes, sizeof(nodes));
	(void)pthread_mutex_unlock(&lock);
}

bool ctl_access_set(const char *name, const char *value)
{
	enum qr_error error;

	(void)pthread_mutex_lock(&lock);
	error = dp_credentials_set(&identity.credentials, name, value);
	(void)pthread_mutex_unlock(&lock);
	return error == QR_OK;
}

void ctl_access_raise_mode(enum seal_mode mode)
{
	enum seal_mode known = __atomic_load_n(&strictest, __ATOMIC_RELAXED);

	while (mode > known && !__atomic_compare_exchange_n(&strictest, &known, mode, true,
							    __ATOMIC_RELAXED, __ATOMIC_RELAXED))
		continue;
}

struct dp_asker *ctl_access_create_asker(const char *cluster)
{
	struct dp_asker *asker;

	(void)pthread_mutex_lock(&lock);
	asker = dp_asker_create(&(struct dp_asker_config){&identity, cluster, nodes, node_count,
							  timeout != 0 ? timeout : TICKET_PATIENCE,
							  timeout == 0});
	(void)pthread_mutex_unlock(&lock);
	return asker;
}

void ctl_access_set_timeout(qr_ns named)
{
	(void)pthread_mutex_lock(&lock);
	timeout = named;
	(void)pthread_mutex_unlock(&lock);
}

static char *copy_of(const char *text)
{
	return text != NULL ? ctl_heap_print("%s", text) : NULL;
}

/* Connecting takes its time, so it has a copy and not the lock. */
enum qr_error ctl_access_connect(const struct quorate_options *options,
				 struct quorate_client **ret_client)
{
	struct dp_identity own;
	enum qr_error error;
	char *key;
	char *api;

	(void)pthread_mutex_lock(&lock);
	own = identity;
	own.key_file = key = copy_of(key_file);
	own.default_api = api = copy_of(default_api);
	own.credentials = (struct dp_credentials){0};
	error = dp_credentials_merge(&own.credentials, &identity.credentials);
	(void)pthread_mutex_unlock(&lock);
	if (error == QR_OK)
		error = (enum qr_error)dp_admin_connect(options, &own, ret_client);
	dp_credentials_fini(&own.credentials);
	free(key);
	free(api);
	return error;
}
