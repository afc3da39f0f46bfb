/*
 * [security] and [tls]: where the key file is, whether the settings fit, and what holds without
 * [security]. Owns no state.
 */
#include "dataplane/config/config.h"

#include "dataplane/config/keys.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static enum qr_error place_key(struct dp_config *config, struct dp_config_problem *problem)
{
	const char *named = config->security_key_named;
	const char *slash = strrchr(config->source, '/');
	int beside = named[0] != '/' && slash != NULL ? (int)(slash - config->source) + 1 : 0;
	int length = snprintf(config->security_key, sizeof(config->security_key), "%.*s%s", beside,
			      config->source, named);
	bool is_whole = length < (int)sizeof(config->security_key);

	if (is_whole && (named[0] == '/' || config->source_is_file))
		return QR_OK;
	config->security_key[0] = '\0';
	if (is_whole || !config->has_security)
		return QR_OK;
	return dp_config_complain(problem,
				  "[security] key = %s, beside this file, has a path of more than "
				  "%zu bytes: use a shorter absolute path",
				  named, sizeof(config->security_key) - 1);
}

/** RFC 8414 §2: an issuer has no query and no fragment. Tokens name it, so it has one spelling. */
static enum qr_error check_url(char *url, struct dp_config_problem *problem)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789-._:/[]";
	const char *host = strncmp(url, "https://", 8) == 0  ? url + 8
			   : strncmp(url, "http://", 7) == 0 ? url + 7
							     : "";
	const char *path = host + strcspn(host, "/");
	size_t length = strlen(url);

	if (length == 0)
		return QR_OK;
	if (host[0] == '\0' || host[0] == '/' || host[0] == ':' || strspn(url, allowed) != length ||
	    path[strspn(path, "/")] != '\0') {
		return dp_config_complain(problem,
					  "[security] url is not an address such as "
					  "https://quorate.example.org:7180, without a user, "
					  "a path or '?'");
	}
	while (url[length - 1] == '/')
		url[--length] = '\0';
	return QR_OK;
}

enum qr_error dp_config_security_finish(struct dp_config *config,
					struct dp_config_problem *ret_problem)
{
	enum qr_error error = place_key(config, ret_problem);

	if (error == QR_OK &&
	    (config->tls_certificate[0] == '\0') != (config->tls_key[0] == '\0')) {
		return dp_config_complain(ret_problem,
					  "[tls] needs both certificate and key, or neither");
	}
	return error != QR_OK ? error : check_url(config->security_url, ret_problem);
}

const char *dp_config_exposed_key(const struct dp_config *config, const struct dp_node_config *node)
{
	if (!qr_ip_is_loopback(node->host_ip))
		return "host";
	if (config->profile != DP_PROFILE_DEV && !qr_ip_is_loopback(node->ip))
		return "address";
	if (node->control_port != 0 && !qr_ip_is_loopback(node->control_ip))
		return "control";
	if (node->kafka.port != 0 && !qr_ip_is_loopback(node->kafka.ip))
		return "kafka";
	return node->dns_port != 0 && !qr_ip_is_loopback(node->dns_ip) ? "dns" : NULL;
}

static bool has_file(const struct dp_node_config *node, const char *name)
{
	char path[DP_CONFIG_PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/%s", node->data, name);
	return access(path, F_OK) == 0;
}

/* An open cluster may have a key too, for its archive. A secured node always stores a policy. */
static bool has_run_open(const struct dp_node_config *node)
{
	return has_file(node, "node") && !has_file(node, "policy") && !has_file(node, "policy-2");
}

/* `quorate auth enable` leaves a key file, which also outlasts the node's data directory. */
enum qr_error dp_config_secure(struct dp_config *config, const struct dp_node_config *node,
			       struct dp_config_problem *ret_problem)
{
	const char *key = dp_config_exposed_key(config, node);

	if (config->has_security || key == NULL)
		return QR_OK;
	if ((access(config->security_key, F_OK) == 0 || errno != ENOENT) && !has_run_open(node)) {
		config->security_mode = SEAL_MODE_REQUIRED;
		return QR_OK;
	}
	return dp_config_complain(ret_problem,
				  "[node %u] %s is not a loopback address, so any host could read "
				  "and change the logs: add the section [security] to %.180s, with "
				  "'mode = off' if the cluster is meant to be open",
				  node->node, key, config->source);
}
