/*
 * Turns the choice of a cluster into a client's endpoints, cluster name and credentials. It owns
 * struct dp_discovery, and writes no file.
 */
#include "dataplane/client/core/discovery.h"

#include "dataplane/client/daemons/daemons.h"
#include "dataplane/config/choice.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <unistd.h>

static enum qr_error lack_memory(struct dp_reason *reason)
{
	return dp_reason_give(reason, QR_NO_MEMORY, "no memory to look for the cluster");
}

/** Returns a new text; NULL without memory. */
static char *join(const char *first, const char *second, const char *third)
{
	char *text;

	return asprintf(&text, "%s%s%s", first, second, third) >= 0 ? text : NULL;
}

/** Copy the results, unless the program demands another cluster. The first `chosen_by` stays. */
static enum qr_error take_nodes(struct dp_discovery *found, const char *endpoints,
				const char *cluster, const char *chosen_by,
				struct dp_reason *reason)
{
	if (found->demanded != NULL && strcmp(found->demanded, cluster) != 0) {
		return dp_reason_give(reason, QR_CONFIG,
				      "%s describes cluster '%s', not '%s': give the program "
				      "endpoints, or set QUORATE_CONTEXT or QUORATE_CONFIG",
				      found->chosen_by != NULL ? found->chosen_by : chosen_by,
				      cluster, found->demanded);
	}
	found->endpoints = strdup(endpoints);
	found->cluster = strdup(cluster);
	if (found->chosen_by == NULL)
		found->chosen_by = strdup(chosen_by);
	if (found->endpoints == NULL || found->cluster == NULL || found->chosen_by == NULL)
		return lack_memory(reason);
	return QR_OK;
}

/* ---- credentials ---- */

static bool has_credentials(const struct dp_identity *identity)
{
	return identity->credentials_file != NULL || identity->key_file != NULL ||
	       dp_credentials_have_secret(&identity->credentials);
}

/** Use the file of $QUORATE_CREDENTIALS, or else the login, unless the program has its own. */
static enum qr_error take_credentials_file(struct dp_identity *identity, const char *cluster,
					   struct dp_reason *reason)
{
	char path[PATH_MAX];
	bool is_named;

	if (has_credentials(identity) || !dp_credentials_path(cluster, path, &is_named) ||
	    (!is_named && access(path, F_OK) != 0))
		return QR_OK;
	identity->credentials_file = strdup(path);
	return identity->credentials_file != NULL ? QR_OK : lack_memory(reason);
}

/** The path is made absolute, because the key is read again after the program may have moved. */
static enum qr_error take_key(struct dp_identity *identity, const char *path,
			      struct dp_reason *reason)
{
	char *directory = path[0] != '/' ? getcwd(NULL, 0) : NULL;

	identity->key_file = directory != NULL ? join(directory, "/", path) : strdup(path);
	free(directory);
	return identity->key_file != NULL ? QR_OK : lack_memory(reason);
}

/** Set `api`, unless the credentials name their daemons: they must go to no others. */
static enum qr_error take_daemons(struct dp_identity *identity, const char *api,
				  struct dp_reason *reason)
{
	struct dp_credentials named = {0};
	enum qr_error error = dp_access_find_credentials(identity, "", false, &named, reason);

	if (error == QR_OK && named.api == NULL &&
	    dp_credentials_set(&identity->credentials, "api", api) != QR_OK)
		error = dp_reason_give(reason, QR_CONFIG, "api: it has a control character");
	dp_credentials_fini(&named);
	return error == QR_OK || error == QR_NO_MEMORY ? error : QR_CONFIG;
}

static const char *api_of(const struct dp_context *choice)
{
	return choice->api != NULL ? choice->api : dp_choice_variable("QUORATE_API");
}

/** @param config  NULL: no configuration was read. */
static enum qr_error complete_identity(struct dp_discovery *found, const struct dp_context *choice,
				       const struct dp_config *config, struct dp_reason *reason)
{
	struct dp_identity *identity = &found->identity;
	enum qr_error error = take_credentials_file(identity, found->cluster, reason);
	char *daemons = NULL;

	if (error == QR_OK && config != NULL && !has_credentials(identity) &&
	    access(config->security_key, R_OK) == 0)
		error = take_key(identity, config->security_key, reason);
	if (config != NULL && !has_credentials(identity))
		daemons = dp_config_shared_sockets(config);
	if (config != NULL && daemons == NULL)
		daemons = dp_config_daemons(config);
	if (error == QR_OK) {
		error = take_daemons(identity, api_of(choice) != NULL ? api_of(choice) : daemons,
				     reason);
	}
	free(daemons);
	return error;
}

/* ---- the nodes ---- */

static enum qr_error refuse_nothing_found(struct dp_reason *reason)
{
	return dp_reason_give(
		reason, QR_CONFIG,
		"no cluster found: the program names no endpoints; QUORATE_CONTEXT, "
		"QUORATE_CONFIG, "
		"QUORATE_API and QUORATE_CREDENTIALS name none; no context is in use; 'quorate "
		"dev' "
		"is not running; and neither " DP_CONFIG_LOCAL " nor " DP_CONFIG_SYSTEM " is "
		"readable. Start 'quorate dev', save a cluster with 'quorate context add', or give "
		"the program endpoints and a cluster's name");
}

static enum qr_error take_config(struct dp_discovery *found, const struct dp_context *choice,
				 const struct dp_config *config, struct dp_reason *reason)
{
	char *endpoints = dp_config_endpoints(config);
	enum qr_error error;

	if (endpoints == NULL)
		return lack_memory(reason);
	error = take_nodes(found, choice->endpoints != NULL ? choice->endpoints : endpoints,
			   config->cluster, config->source, reason);
	free(endpoints);
	return error == QR_OK ? complete_identity(found, choice, config, reason) : error;
}

static enum qr_error read_config(struct dp_discovery *found, const struct dp_context *choice,
				 struct dp_reason *reason)
{
	const char *path = choice->config != NULL ? choice->config : dp_config_find();
	struct dp_config_problem problem;
	struct dp_config *config;
	enum qr_error error;

	if (path == NULL)
		return refuse_nothing_found(reason);
	config = malloc(sizeof(*config));
	if (config == NULL)
		return lack_memory(reason);
	if (dp_config_open(config, path, &problem) == QR_OK) {
		error = take_config(found, choice, config, reason);
	} else {
		error = dp_reason_give(reason, QR_CONFIG, "%s", problem.text);
	}
	free(config);
	return error;
}

static enum qr_error take_answer(struct dp_discovery *found,
				 const struct quorate_response *response, const char *daemon,
				 struct dp_reason *reason)
{
	json_t *answer = dp_response_json(response);
	const char *endpoints = dp_json_text(answer, "endpoints", "");
	const char *cluster = dp_json_text(answer, "cluster", "");
	enum qr_error error;

	if (endpoints[0] != '\0' && cluster[0] != '\0') {
		error = take_nodes(found, endpoints, cluster, daemon, reason);
	} else {
		error = dp_reason_give(
			reason, QR_CONFIG,
			"the server at %s names no nodes: check that it is a control "
			"daemon, or give the program endpoints",
			daemon);
	}
	dp_json_free(answer);
	return error;
}

static enum qr_error ask_daemon(struct dp_discovery *found, const struct dp_context *choice,
				qr_ns timeout_ns, struct dp_reason *reason)
{
	struct quorate_response response = {0};
	struct dp_bytes path = {0};
	const struct dp_request request = {.method = "GET",
					   .path = &path,
					   .until_ns = dp_time_now() + timeout_ns,
					   .patience_ns = DP_DAEMONS_PATIENCE};
	struct dp_daemons *daemons = NULL;
	enum qr_error error = take_daemons(&found->identity, api_of(choice), reason);

	if (error != QR_OK)
		return error;
	if (!dp_daemons_are_named(&found->identity))
		return refuse_nothing_found(reason);
	dp_bytes_add_text(&path, "/v1/whoami");
	error = dp_daemons_create(&found->identity, found->demanded, NULL, &daemons, reason);
	if (error == QR_OK)
		error = dp_daemons_find(daemons, NULL, reason);
	if (error == QR_OK)
		error = dp_daemons_ask(daemons, &request, &response, reason);
	if (error == QR_OK) {
		error = take_answer(found, &response, daemons->all[daemons->current].address,
				    reason);
	}
	dp_daemons_destroy(daemons);
	dp_response_fini(&response);
	dp_bytes_fini(&path);
	return error == QR_NOT_FOUND ? QR_CONFIG : error;
}

static enum qr_error follow_choice(struct dp_discovery *found, const struct dp_context *choice,
				   qr_ns timeout_ns, struct dp_reason *reason)
{
	const char *ca = choice->ca != NULL ? choice->ca : dp_choice_variable("QUORATE_API_CA");
	bool has_file = found->identity.credentials_file != NULL ||
			dp_choice_variable("QUORATE_CREDENTIALS") != NULL;
	enum qr_error error;

	if (found->identity.credentials.ca == NULL &&
	    dp_credentials_set(&found->identity.credentials, "ca", ca) != QR_OK)
		return dp_reason_give(reason, QR_CONFIG, "ca: it has a control character");
	if (dp_choice_is_daemon_only(choice, has_file))
		return ask_daemon(found, choice, timeout_ns, reason);
	if (choice->endpoints == NULL || choice->cluster == NULL)
		return read_config(found, choice, reason);
	error = take_nodes(found, choice->endpoints, choice->cluster, "a context", reason);
	return error == QR_OK ? complete_identity(found, choice, NULL, reason) : error;
}

enum qr_error dp_discovery_init(struct dp_discovery *found, const char *cluster,
				const struct dp_identity *identity, qr_ns timeout_ns,
				struct dp_reason *ret_reason)
{
	struct dp_context choice = {.api = identity->credentials.api};
	struct dp_contexts contexts = {0};
	struct dp_config_problem problem;
	enum dp_choice_source source;
	enum qr_error error;

	*found = (struct dp_discovery){.demanded = cluster};
	if (!dp_identity_copy(&found->identity, identity))
		return lack_memory(ret_reason);
	/* The user who starts such a program controls its working directory and its environment. */
	if (getauxval(AT_SECURE) != 0) {
		return dp_reason_give(ret_reason, QR_CONFIG,
				      "a program with raised privileges does not look for a "
				      "cluster: give it endpoints and the cluster's name");
	}
	if (dp_choice_resolve(&choice, &contexts, &source, &problem) == QR_OK) {
		if (source == DP_CHOICE_VARIABLE || source == DP_CHOICE_IN_USE)
			found->chosen_by = join("the context '", choice.name, "'");
		error = follow_choice(found, &choice, timeout_ns, ret_reason);
	} else {
		error = dp_reason_give(ret_reason, QR_CONFIG, "%s", problem.text);
	}
	dp_contexts_fini(&contexts);
	return error;
}

void dp_discovery_fini(struct dp_discovery *found)
{
	free(found->endpoints);
	free(found->cluster);
	free(found->chosen_by);
	dp_identity_fini(&found->identity);
}
