/*
 * Finding control daemons. Those of this machine come first: their socket is the shortest way, and
 * permits changes.
 */
#include "control/cli/api/api_places.h"
#include "control/base/curl.h"
#include "control/base/heap.h"
#include "control/base/json.h"
#include "control/base/units.h"
#include "control/cli/api/api.h"
#include "control/cli/api/credentials.h"
#include "control/cli/terminal/interrupt.h"
#include "control/token/issuer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define READY_TIMEOUT 2000000000ull

static void free_places(struct ctl_api_places *places)
{
	for (uint32_t i = 0; i < places->count; i++) {
		free(places->all[i].url);
		free(places->all[i].socket_path);
	}
	free(places->all);
}

void ctl_api_places_fini(struct ctl_api_places *places)
{
	free_places(places);
	*places = (struct ctl_api_places){0};
}

/* A place by its address: a URL, HOST:PORT, or the path of a Unix socket. */
static void add_place(struct ctl_api_places *places, const char *address)
{
	struct ctl_api_place *place;
	size_t length = strlen(address);

	places->all = ctl_heap_resize(places->all, places->count + 1, sizeof(*places->all));
	place = &places->all[places->count++];
	*place = (struct ctl_api_place){0};
	while (length > 1 && address[length - 1] == '/')
		length--;
	if (address[0] == '/' || strncmp(address, "unix:", 5) == 0) {
		place->socket_path =
			ctl_heap_print("%.*s", (int)length, address + (address[0] == '/' ? 0 : 5));
		place->url = ctl_heap_print("http://localhost");
	} else if (strstr(address, "://") != NULL) {
		place->url = ctl_heap_print("%.*s", (int)length, address);
	} else {
		/* who says whose certificates are good means daemons that have some */
		place->url = ctl_heap_print("%s://%.*s", places->ca != NULL ? "https" : "http",
					    (int)length, address);
	}
}

char *ctl_api_places_text(const struct ctl_api_places *places)
{
	char *text = ctl_heap_print("%s", "");

	for (uint32_t i = 0; i < places->count; i++) {
		const struct ctl_api_place *place = &places->all[i];

		ctl_heap_add(&text, "%s%s", i == 0 ? "" : ", ",
			     place->socket_path != NULL ? place->socket_path : place->url);
	}
	return text;
}

/* With or without TLS it is the same daemon: --ca decides that, or the credentials. */
static const char *address_of(const struct ctl_api_place *place)
{
	return place->socket_path != NULL ? place->socket_path : strstr(place->url, "://");
}

static const struct ctl_api_place *find_place(const struct ctl_api_places *places,
					      const struct ctl_api_place *place)
{
	for (uint32_t i = 0; i < places->count; i++) {
		if (strcmp(address_of(&places->all[i]), address_of(place)) == 0)
			return &places->all[i];
	}
	return NULL;
}

bool ctl_api_places_have(const struct ctl_api_places *places, const struct ctl_api_place *place)
{
	return find_place(places, place) != NULL;
}

bool ctl_api_places_keep(struct ctl_api_places *places, const struct ctl_api_places *others)
{
	struct ctl_api_places kept = {0};

	for (uint32_t i = 0; i < places->count; i++) {
		const struct ctl_api_place *same = find_place(others, &places->all[i]);

		if (same != NULL)
			add_place(&kept, same->socket_path != NULL ? same->socket_path : same->url);
	}
	if (kept.count == 0)
		return false;
	free_places(places);
	places->count = kept.count;
	places->all = kept.all;
	return true;
}

bool ctl_api_place_is_private(const struct ctl_api_place *place)
{
	return place->socket_path != NULL || ctl_issuer_is_safe_url(place->url);
}

/* "::1:7180", "http://fd00::1/": where the address ends is not to be seen. */
static bool lacks_brackets(const char *address)
{
	const char *scheme = strstr(address, "://");
	const char *host = scheme != NULL ? scheme + 3 : address;
	size_t length = strcspn(host, "/");
	const char *first = memchr(host, ':', length);

	return host[0] != '[' && first != NULL && memrchr(host, ':', length) != first;
}

enum ctl_exit ctl_api_places_add(struct ctl_api_places *places, const char *list)
{
	char *copy = ctl_heap_print("%s", list);
	char *rest = copy;
	const char *address;
	enum ctl_exit result = CTL_EXIT_OK;

	while (result == CTL_EXIT_OK && (address = strsep(&rest, ",")) != NULL) {
		address += strspn(address, " ");
		if (address[0] != '/' && strncmp(address, "unix:", 5) != 0 &&
		    lacks_brackets(address)) {
			ctl_complain("'%s' is not an address of a control daemon: an IPv6 address "
				     "needs brackets, as in http://[fd00::1]:7180",
				     address);
			result = CTL_EXIT_USAGE;
		} else if (address[0] != '\0') {
			add_place(places, address);
		}
	}
	free(copy);
	return result;
}

void ctl_api_places_configure(struct ctl_api_places *places, const struct dp_config *config)
{
	(void)snprintf(places->source, sizeof(places->source), "%s", config->source);
	places->planned = config->control_nodes != 0;
	for (uint32_t i = 0; i < config->node_count; i++) {
		char *path = ctl_heap_print("%s/control-%u.sock", config->run_dir,
					    config->nodes[i].node);

		if (access(path, F_OK) == 0)
			add_place(places, path);
		free(path);
	}
	for (uint32_t i = 0; i < config->node_count; i++) {
		const struct dp_node_config *node = &config->nodes[i];

		if (node->control_port != 0) {
			add_place(places,
				  ctl_units_address(node->control_ip, node->control_port).text);
		}
	}
}

/* Nobody says where the daemons are: where they are by default. */
static void take_endpoints(struct ctl_api_places *places, const struct ctl_target *target)
{
	for (uint32_t i = 0; i < target->node_count; i++) {
		struct ctl_address node = {target->nodes[i].ip, target->nodes[i].port};

		if (wire_daemon_port(node.port) == 0)
			continue;
		add_place(places, ctl_units_address(node.ip, wire_daemon_port(node.port)).text);
		places->all[places->count - 1].node = node;
	}
}

/* The daemons of a credentials file that was named. One that cannot be read is told of later. */
static void take_credentials(struct ctl_api_places *places)
{
	struct dp_credentials credentials = {0};
	const char *ca = places->ca;
	struct dp_reason reason;

	if (ctl_credentials_named() != NULL &&
	    dp_credentials_load(&credentials, ctl_credentials_named(), &reason) == QR_OK &&
	    credentials.api != NULL) {
		places->ca = ca != NULL ? ca : credentials.ca;
		(void)ctl_api_places_add(places, credentials.api);
		places->ca = ca;
	}
	dp_credentials_fini(&credentials);
}

enum ctl_exit ctl_api_places_find(struct ctl_options *options, struct ctl_api_places *ret_places)
{
	enum ctl_exit result = ctl_options_resolve(options);
	const char *list = options->api != NULL ? options->api : secure_getenv("QUORATE_API");
	struct ctl_target target;

	*ret_places = (struct ctl_api_places){.planned = true, .ca = ctl_options_ca(options)};
	if (result != CTL_EXIT_OK)
		return result;
	if (list != NULL && list[0] != '\0')
		return ctl_api_places_add(ret_places, list);
	take_credentials(ret_places);
	if (ret_places->count != 0 && options->target.endpoints == NULL &&
	    ctl_target_config_path(&options->target) == NULL)
		return CTL_EXIT_OK;
	result = ctl_target_init(&target, &options->target);
	if (result != CTL_EXIT_OK)
		return result;
	(void)snprintf(ret_places->cluster, sizeof(ret_places->cluster), "%s", target.cluster);
	if (ret_places->count == 0 && options->target.endpoints != NULL) {
		take_endpoints(ret_places, &target);
	} else if (ret_places->count == 0) {
		ctl_api_places_configure(ret_places, target.config);
	}
	ctl_target_fini(&target);
	return CTL_EXIT_OK;
}

char *ctl_api_ask_unready(struct ctl_options *options, qr_node node)
{
	const struct ctl_api_request quietly = {.quiet = true, .mute = true};
	struct ctl_api_places places = {.ca = ctl_options_ca(options)};
	struct ctl_curl_request request = {
		.method = "GET", .accept = "text/plain", .ca = places.ca, .timeout = READY_TIMEOUT};
	struct ctl_curl_answer answer;
	char *why = NULL;
	json_t *about;
	char *url;

	(void)ctl_api_call(options, &quietly, &about, "/v1/nodes/%u", node);
	if (ctl_json_word(about, "control")[0] != '\0')
		add_place(&places, ctl_json_word(about, "control"));
	json_decref(about);
	if (places.count == 0)
		return NULL;
	request.is_stopped = ctl_interrupt_is_wanted;
	request.url = url = ctl_heap_print("%s/readyz", places.all[0].url);
	if (ctl_curl_ask(&request, &answer)) {
		const char *line = answer.status != 0 ? strstr(answer.text, "[-]") : NULL;

		if (line != NULL)
			why = ctl_heap_print("%.*s", (int)strcspn(line + 3, "\n"), line + 3);
		ctl_curl_answer_fini(&answer);
	}
	free(url);
	ctl_api_places_fini(&places);
	return why;
}

/* ---- the other way around: whoever names a daemon has named the cluster ---- */

/* "10.0.0.1:7000,10.0.0.2:7000"; NULL: it tells of none. */
static char *addresses_of(const json_t *nodes)
{
	char *list = NULL;
	const json_t *node;
	size_t i;

	json_array_foreach(nodes, i, node)
	{
		const char *address = json_string_value(json_object_get(node, "address"));

		if (address != NULL)
			ctl_heap_add(&list, "%s%s", list != NULL ? "," : "", address);
	}
	return list;
}

enum ctl_exit ctl_api_find_nodes(struct ctl_options *options)
{
	const struct ctl_api_request request = {.may_lack = true};
	json_t *status;
	enum ctl_exit result = ctl_api_call(options, &request, &status, "/v1/whoami");
	char *endpoints = NULL;

	/* not everybody may see the status, and daemons of an earlier release have nothing else */
	if (ctl_json_word(status, "endpoints")[0] != '\0') {
		endpoints = ctl_heap_print("%s", ctl_json_word(status, "endpoints"));
	} else if (result == CTL_EXIT_OK) {
		json_decref(status);
		result = ctl_api_call(options, NULL, &status, "/v1/status");
		endpoints = addresses_of(json_object_get(status, "nodes"));
	}
	if (result == CTL_EXIT_OK &&
	    (endpoints == NULL || ctl_json_word(status, "cluster")[0] == '\0')) {
		ctl_complain("the server there reports no cluster: is --api the address of a "
			     "control daemon?");
		result = CTL_EXIT_FAILED;
	}
	if (result == CTL_EXIT_OK) {
		options->found =
			json_pack("{s:O, s:s}", "cluster", json_object_get(status, "cluster"),
				  "endpoints", endpoints);
		options->target.cluster = ctl_json_word(options->found, "cluster");
		options->target.endpoints = ctl_json_word(options->found, "endpoints");
	}
	free(endpoints);
	json_decref(status);
	return result;
}
