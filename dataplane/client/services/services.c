/*
 * The public interface of services: the handle, lookups and calls. Owns the handle's memory.
 */
#include "dataplane/client/quorate_service.h"

#include "dataplane/client/core/client.h"
#include "dataplane/client/core/discovery.h"
#include "dataplane/client/internal/call.h"
#include "dataplane/client/services/json.h"
#include "dataplane/client/services/services.h"

#include <stdlib.h>
#include <unistd.h>

#define TIMEOUT_DEFAULT_MS 30000u
#define TIMEOUT_MAX_MS 86400000u
#define CLOSE_NS (5000 * QR_MS)
#define VERDICT_NS (500 * QR_MS) /* after a call's deadline, for the daemon to say who was late */

static int lack_memory(void)
{
	return DP_REFUSE(QR_NO_MEMORY, "out of memory");
}

static enum qr_error open_daemons(struct quorate_services *services,
				  const struct dp_identity *identity, const char *cluster,
				  const char *endpoints)
{
	struct dp_reason *reason = quorate_own_reason();
	enum qr_error error =
		dp_daemons_create(identity, cluster, NULL, &services->daemons, reason);

	return error == QR_OK ? dp_daemons_find(services->daemons, endpoints, reason) : error;
}

static enum qr_error find_daemons(struct quorate_services *services,
				  const struct quorate_config *config)
{
	const struct dp_identity identity = {.credentials = config->credentials,
					     .credentials_file = config->credentials_file,
					     .key_file = config->key_file};
	struct dp_discovery found;
	enum qr_error error;

	if (config->endpoints != NULL || dp_daemons_are_named(&identity))
		return open_daemons(services, &identity, config->cluster, config->endpoints);
	error = dp_discovery_init(&found, config->cluster, &identity, services->timeout_ns,
				  quorate_own_reason());
	if (error == QR_OK)
		error = open_daemons(services, &found.identity, found.cluster, found.endpoints);
	dp_discovery_fini(&found);
	return error;
}

int quorate_services_open(const struct quorate_config *config,
			  struct quorate_services **ret_services)
{
	static const struct quorate_config defaults;
	struct quorate_services *services = calloc(1, sizeof(*services));
	enum qr_error error;

	if (services == NULL)
		return lack_memory();
	config = config != NULL ? config : &defaults;
	services->process = getpid();
	services->timeout_ns =
		(config->timeout_ms != 0 ? config->timeout_ms : TIMEOUT_DEFAULT_MS) * QR_MS;
	error = find_daemons(services, config);
	if (error != QR_OK) {
		dp_daemons_destroy(services->daemons);
		free(services);
		return (int)error;
	}
	*ret_services = services;
	return QUORATE_OK;
}

void quorate_services_close(struct quorate_services *services)
{
	/* A child has neither the threads nor, for certain, the locks. */
	if (services == NULL || services->process != getpid())
		return;
	while (services->registrations != NULL) {
		(void)dp_services_deregister(services->registrations,
					     services->timeout_ns < CLOSE_NS ? services->timeout_ns
									     : CLOSE_NS);
	}
	dp_daemons_destroy(services->daemons);
	free(services);
}

/* On the parent's connections, each of the two would take answers that are for the other. */
enum qr_error dp_services_check_process(const struct quorate_services *services)
{
	if (services->process == getpid())
		return QR_OK;
	return dp_reason_give(quorate_own_reason(), QR_CONFIG,
			      "the handle belongs to the parent process: call "
			      "quorate_services_open after fork");
}

enum qr_error dp_services_take(const struct quorate_services *services, const void *given,
			       void *ret_own, size_t own_bytes)
{
	struct {
		size_t size;
		const char *service;
	} head = {0};

	if (dp_services_check_process(services) != QR_OK)
		return QR_CONFIG;
	if (given != NULL)
		memcpy(&head.size, given, sizeof(head.size));
	if (dp_check_size(head.size, sizeof(head)) != QUORATE_OK || given == NULL)
		return QR_CONFIG;
	if (dp_check_members(given, head.size, own_bytes) != QUORATE_OK)
		return QR_UNSUPPORTED;
	memset(ret_own, 0, own_bytes);
	memcpy(ret_own, given, head.size < own_bytes ? head.size : own_bytes);
	memcpy(&head, given, sizeof(head));
	if (head.service == NULL || head.service[0] == '\0')
		return dp_reason_give(quorate_own_reason(), QR_CONFIG, "service: set its name");
	return QR_OK;
}

/* ---- lookups ---- */

static enum qr_error look_up_page(struct quorate_services *services,
				  const struct quorate_lookup *lookup, qr_ns until_ns,
				  struct quorate_instances *instances, const char **after)
{
	struct quorate_response response = {0};
	struct dp_bytes path = {0};
	const struct dp_request request = {.method = "GET",
					   .path = &path,
					   .until_ns = until_ns,
					   .patience_ns = DP_DAEMONS_PATIENCE};
	enum qr_error error;

	dp_bytes_add_quoted(&path, "/v1/services/", lookup->service);
	dp_bytes_add_quoted(&path, "/instances?limit=1000&health=",
			    lookup->health != NULL ? lookup->health : "passing");
	dp_bytes_add_quoted(&path, "&zone=", lookup->zone);
	dp_bytes_add_quoted(&path, "&consistency=", lookup->consistency);
	dp_bytes_add_quoted(&path, "&after=", *after);
	for (const char *const *tag = lookup->tags; tag != NULL && *tag != NULL; tag++)
		dp_bytes_add_quoted(&path, "&tag=", *tag);
	error = dp_daemons_ask(services->daemons, &request, &response, quorate_own_reason());
	if (error == QR_OK) {
		error = dp_instances_add_page(instances, &response, after);
		if (error == QR_NO_MEMORY)
			(void)lack_memory();
		if (error == QR_MALFORMED) {
			(void)dp_reason_give(
				quorate_own_reason(), error,
				"the answer is not a list of instances: check the setting api");
		}
	}
	dp_response_fini(&response);
	dp_bytes_fini(&path);
	return error;
}

int quorate_service_lookup(struct quorate_services *services, const struct quorate_lookup *lookup,
			   struct quorate_instances **ret_instances)
{
	qr_ns until_ns = dp_time_now() + services->timeout_ns;
	struct quorate_instances *instances;
	struct quorate_lookup own;
	const char *after = NULL;
	enum qr_error error = dp_services_take(services, lookup, &own, sizeof(own));

	if (error != QR_OK)
		return (int)error;
	instances = calloc(1, sizeof(*instances));
	if (instances == NULL)
		return lack_memory();
	do {
		error = look_up_page(services, &own, until_ns, instances, &after);
	} while (error == QR_OK && after != NULL);
	if (error != QR_OK) {
		quorate_instances_free(instances);
		return (int)error;
	}
	*ret_instances = instances;
	return QUORATE_OK;
}

/* ---- calls ---- */

static enum qr_error check_call(const struct quorate_request *call)
{
	const char *problem = dp_call_refusal(call->method, call->path);

	for (const char *const *line = call->headers;
	     problem == NULL && line != NULL && *line != NULL; line++)
		problem = dp_call_header_refusal(*line);
	if (problem == NULL && call->timeout_ms > TIMEOUT_MAX_MS)
		problem = "timeout_ms: expected at most 86400000, which is a day";
	return problem == NULL ? QR_OK
			       : dp_reason_give(quorate_own_reason(), QR_CONFIG, "%s", problem);
}

static enum qr_error send_call(struct quorate_services *services,
			       const struct quorate_request *call,
			       struct quorate_response *response)
{
	qr_ns timeout_ns = call->timeout_ms != 0 ? call->timeout_ms * QR_MS : services->timeout_ns;
	struct dp_bytes path = {0};
	const struct dp_request request = {
		.method = call->method,
		.path = &path,
		.headers = call->headers,
		.body = call->body,
		.body_bytes = call->body_bytes,
		.response_max_bytes = call->response_max_bytes,
		.until_ns = dp_time_now() + timeout_ns + VERDICT_NS,
		.is_call = true,
		.call_timeout_ns = timeout_ns,
		.is_unsafe = !dp_call_is_idempotent(call->method),
	};
	enum qr_error error;

	dp_bytes_add_quoted(&path, "/v1/services/", call->service);
	dp_bytes_add_text(&path, "/call/");
	dp_bytes_add_text(&path, call->path + (call->path[0] == '/'));
	error = dp_daemons_ask(services->daemons, &request, response, quorate_own_reason());
	dp_bytes_fini(&path);
	return error;
}

int quorate_service_call(struct quorate_services *services, const struct quorate_request *request,
			 struct quorate_response **ret_response)
{
	struct quorate_response *response;
	struct quorate_request own = {0};
	enum qr_error error = dp_services_take(services, request, &own, sizeof(own));

	if (error != QR_OK)
		return (int)error;
	if (own.method == NULL)
		own.method = own.body != NULL ? "POST" : "GET";
	if (own.path == NULL)
		own.path = "/";
	error = check_call(&own);
	if (error != QR_OK)
		return (int)error;
	response = calloc(1, sizeof(*response));
	if (response == NULL)
		return lack_memory();
	error = send_call(services, &own, response);
	if (error != QR_OK) {
		quorate_response_free(response);
		return (int)error;
	}
	*ret_response = response;
	return QUORATE_OK;
}
