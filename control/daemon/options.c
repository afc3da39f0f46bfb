/* Reading the command line. Owns no state; argp prints and exits where people expect it to. */
#include "control/daemon/options.h"
#include "control/shared/base/usage.h"

#define AT(field) offsetof(struct ctl_daemon_options, field)

static const struct ctl_usage_item items[] = {
	{"config", 'c', "FILE",
	 "Configuration file; default: QUORATE_CONFIG, then ./quorate.ini, then "
	 "/etc/quorate/quorate.ini",
	 AT(config), NULL},
	{"node", 'n', "N",
	 "The node that it serves; default: the first node of this machine that has no control "
	 "daemon",
	 AT(node), ctl_usage_node},
	{"state", 0, "DIRECTORY",
	 "Where it keeps snapshots; default: the name of the node's data directory, followed by "
	 "-control",
	 AT(directory), NULL},
	{"certificate", 0, "FILE",
	 "PEM: serve only HTTPS, with this certificate instead of the cluster's own; with --key",
	 AT(certificate), NULL},
	{"key", 0, "FILE", "PEM: the certificate's private key", AT(key), NULL},
	{"client-ca", 0, "FILE",
	 "PEM: the authorities of clients' certificates, and their revocation lists", AT(client_ca),
	 NULL},
	{"name", 0, "NAME[,...]",
	 "Host names, besides the machine's own, for its certificate and for the page", AT(names),
	 NULL},
	{"insecure", 0, NULL,
	 "Trust the network: credentials without TLS; changes by any caller unless the cluster is "
	 "secured",
	 AT(insecure), NULL},
	{"behind-nat", 0, NULL, "Listen at all addresses, as in a container", AT(is_behind_nat),
	 NULL},
	{"check", 0, NULL, "Check the configuration, say what would be served, and exit", AT(check),
	 NULL},
	{"version", 'V', NULL, "Print the version", AT(version), NULL},
	{0},
};

static void check(void *fields, const struct argp_state *state)
{
	const struct ctl_daemon_options *options = fields;

	if ((options->certificate == NULL) != (options->key == NULL))
		ctl_usage_refuse(state, "--certificate and --key belong together");
}

void ctl_daemon_options_parse(int argc, char **argv, struct ctl_daemon_options *ret_options)
{
	static const struct ctl_usage usage = {
		.doc = "The control plane of Quorate: it serves the HTTP API and the page, and "
		       "carries out their requests. One daemon runs beside each node; appends do "
		       "not need it.\v"
		       "Exit status: 0 stopped cleanly, 1 failed, perhaps temporarily, 2 usage or "
		       "configuration.",
		.items = {items},
		.check = check,
	};

	*ret_options = (struct ctl_daemon_options){0};
	ctl_usage_read(&usage, argc, argv, ret_options, NULL);
}
