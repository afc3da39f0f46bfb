/*
 * In a cluster that is not secured, who reaches the Unix socket or comes from an address of this
 * machine may do everything, and others may only look, unless the daemon was told that its network
 * is trusted. Looking excludes the logs' records: a firewall may guard the nodes and not the page.
 *
 * That alone proves little where a browser runs on the machine, or reaches it through ssh -L: any
 * page that it shows can send requests there. Two things keep such pages out:
 *
 * - A page of another site can post, but not read what comes back, and the browser says where the
 *   page is from (Origin, Sec-Fetch-Site). Changes are taken from our own page only. A form cannot
 *   send application/json either, which is the only body that most changes take (intake.c).
 * - DNS rebinding: the other site's name is made to mean 127.0.0.1, and its page then counts as
 *   ours. It cannot hide the name by which it asked: Host. So such a request has to name an
 *   address, localhost, this machine, or what the daemon was told to be called. An address cannot
 *   be rebound. At the Unix socket programs give any name, so only that of a browser counts.
 *
 * A proxy on this machine has an address of it, too, but whoever is behind it does not; the headers
 * that proxies add tell, and such a peer is not local.
 */
#include "control/daemon/http/authorize.h"

#include "control/daemon/http/text.h"
#include "control/shared/base/units.h"

#include "consensus/base/address.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define HOST_MAX 256

/* "node1:7180" or "[fd00::1]:7180" without port and brackets; false: too long to be any of ours. */
static bool host_name(const char *host, char name[HOST_MAX])
{
	bool in_brackets = host[0] == '[';
	const char *from = host + in_brackets;
	size_t size_bytes = strcspn(from, in_brackets ? "]" : ":");

	if (size_bytes >= HOST_MAX || (in_brackets && from[size_bytes] != ']'))
		return false;
	memcpy(name, from, size_bytes);
	name[size_bytes] = '\0';
	return true;
}

/* Whether a list with commas has the name. */
static bool has_name(const char *names, const char *name)
{
	size_t size_bytes = strlen(name);

	while (names != NULL && names[0] != '\0') {
		size_t next = strcspn(names, ",");

		if (next == size_bytes && size_bytes > 0 &&
		    strncasecmp(names, name, size_bytes) == 0)
			return true;
		names += names[next] == ',' ? next + 1 : next;
	}
	return false;
}

/* Whether a name cannot be that of another site: an address, localhost, this machine, or one that
 * the daemon was told. Every browser sends one; HTTP/1.0 may do without. */
static bool is_own(const struct ctl_http_options *options, const char *host)
{
	char name[HOST_MAX];
	char machine[HOST_MAX] = "";
	struct qr_ip address;

	if (host == NULL)
		return true;
	if (!host_name(host, name))
		return false;
	if (qr_ip_read(name, &address) || strcasecmp(name, "localhost") == 0 ||
	    has_name(options->names, name))
		return true;
	return gethostname(machine, sizeof(machine) - 1) == 0 && machine[0] != '\0' &&
	       strcasecmp(name, machine) == 0;
}

bool ctl_http_is_proxied(const struct ctl_http_request *request)
{
	static const char *const headers[] = {"Forwarded", "X-Forwarded-For", "X-Real-IP", "Via"};

	for (unsigned i = 0; i < sizeof(headers) / sizeof(headers[0]); i++) {
		if (ctl_http_header(request, headers[i]) != NULL)
			return true;
	}
	return false;
}

/* Whether a browser says that a page of somebody else is behind this. */
static bool is_foreign_page(const struct ctl_http_request *request)
{
	const char *host = ctl_http_header(request, "Host");
	const char *origin = ctl_http_header(request, "Origin");
	const char *site = ctl_http_header(request, "Sec-Fetch-Site");

	if (site != NULL && strcmp(site, "same-origin") != 0 && strcmp(site, "none") != 0)
		return true;
	if (origin == NULL)
		return false;
	origin = strstr(origin, "://"); /* "null" has none */
	return origin == NULL || host == NULL || strcasecmp(origin + 3, host) != 0;
}

/* The daemon cannot know what a service does for a GET. */
static bool is_change(const struct ctl_http_request *request)
{
	return request->method != CTL_HTTP_GET ||
	       ctl_http_intake_of(request->route) == CTL_INTAKE_RELAY;
}

/* The page may run any script of its origin, and the answer of a service has that origin. */
static bool is_foreign_code(const struct ctl_http_request *request)
{
	const char *use;

	if (ctl_http_intake_of(request->route) != CTL_INTAKE_RELAY)
		return false;
	use = ctl_http_header(request, "Sec-Fetch-Dest");
	return use != NULL &&
	       has_name("script,style,worker,sharedworker,serviceworker,audioworklet,paintworklet",
			use);
}

/* Whether the name in Host may be one that means this machine only since a moment ago. */
static bool needs_own_name(const struct ctl_http_request *request, bool local, bool changes)
{
	bool browser = ctl_http_header(request, "Origin") != NULL ||
		       ctl_http_header(request, "Sec-Fetch-Site") != NULL;

	return (local && !request->peer.unix_socket) || (browser && (local || changes));
}

/* A configuration may be older than what runs at its addresses now. */
static bool is_meant(const struct ctl_http_options *options, const struct ctl_http_request *request,
		     struct ctl_http_answer *answer)
{
	const char *cluster = ctl_http_header(request, "Quorate-Cluster");

	if (cluster == NULL || options->cluster == NULL || strcmp(cluster, options->cluster) == 0)
		return true;
	return ctl_http_problem(
		answer, 403, "other-cluster",
		"give the configuration of the cluster that is meant, or --api URL for "
		"whichever is there",
		"this is a control daemon of cluster '%s', but the request is for '%s'",
		options->cluster, cluster);
}

static struct ctl_address_text own_address(const struct ctl_http_options *options)
{
	return ctl_units_address(qr_ip_is_none(options->ip) ? qr_ip_of_v4(INADDR_LOOPBACK)
							    : options->ip,
				 options->port);
}

bool ctl_http_authorize(const struct ctl_http_options *options,
			const struct ctl_http_request *request, struct ctl_http_answer *answer)
{
	const char *host = ctl_http_header(request, "Host");
	bool local = request->peer.local && !ctl_http_is_proxied(request);
	bool changes = is_change(request) && request->route->rule != CTL_RULE_OAUTH;
	char next[384];

	if (!is_meant(options, request, answer))
		return false;
	if (changes && is_foreign_page(request)) {
		return ctl_http_problem(
			answer, 403, "cross-site",
			"use the page that this daemon serves at /, or the command line",
			"a page of another site asks for a change");
	}
	if (is_foreign_code(request)) {
		return ctl_http_problem(
			answer, 403, "cross-site",
			"serve the pages of a service from an origin of their own",
			"a page asks for a service's answer as a script or a style sheet");
	}
	if (needs_own_name(request, local, changes) && !is_own(options, host)) {
		(void)snprintf(next, sizeof(next),
			       "use the address %s instead of the name, or start the daemon with "
			       "--name and the names that are its own",
			       own_address(options).text);
		return ctl_http_problem(
			answer, 403, "host-unknown", next,
			"the request was sent to the name '%s', which may belong to "
			"another site",
			host);
	}
	return options->guard != NULL || ctl_http_authorize_anonymous(options, request, answer);
}

bool ctl_http_is_trusted(const struct ctl_http_options *options,
			 const struct ctl_http_request *request)
{
	return options->insecure || (request->peer.local && !ctl_http_is_proxied(request));
}

bool ctl_http_authorize_anonymous(const struct ctl_http_options *options,
				  const struct ctl_http_request *request,
				  struct ctl_http_answer *answer)
{
	struct ctl_address_text address = own_address(options);
	bool reads_records = request->route->rule == CTL_RULE_LOG_READ;
	char next[384];

	if ((!is_change(request) && !reads_records) || ctl_http_is_trusted(options, request))
		return true;
	(void)snprintf(next, sizeof(next),
		       "connect on the node itself, at %s or by the Unix socket; or through 'ssh "
		       "-L %u:%s NODE', at localhost:%u; or start the daemon with --insecure where "
		       "any host that reaches it may change everything",
		       address.text, options->port, address.text, options->port);
	return ctl_http_problem(
		answer, 403, "not-local", next,
		reads_records
			? "without credentials, records are shown only to this machine, not to %s"
			: "changes are accepted only from this machine; %s may only read",
		request->peer.name);
}
