/*
 * `quorate node expose`, `node invite` and `cluster rebalance`: from one machine to several.
 * node_join.c is the new machine's side. Owns nothing.
 */
#include "control/cli/config/inherit.h"
#include "control/cli/config/own.h"
#include "control/cli/request.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"
#include "control/shared/token/invitation.h"
#include "control/shared/token/secret.h"

#include "consensus/base/address.h"
#include "dataplane/config/text.h"
#include "dataplane/host/listener.h"
#include "dataplane/keys/keys.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LIFE (900 * QR_SECOND)

static const char expose_doc[] =
	"Let other machines reach the only node of a cluster, so that they can join it. The "
	"command "
	"edits the configuration file. For a packaged node it then starts or restarts the units."
	"\v"
	"The node keeps its records, and its loopback address for the clients on this machine.\n\n"
	"Examples:\n"
	"  quorate node expose 192.168.1.11 --kafka\n"
	"  quorate node expose 192.168.1.11 --device 0000:3b:00.0 --address 10.0.0.1/24";

static const char invite_doc[] =
	"Print the command with which one new machine joins the cluster. Its code works once, and "
	"gives that machine the cluster's key. Run this as a user who can read the key.\v"
	"Example:\n"
	"  quorate node invite --life 1h";

static const char rebalance_doc[] =
	"Spread the replicas of all logs over racks, machines and nodes, as far as the disks have "
	"room, and then the leaders. The logs serve meanwhile.\v"
	"Waits until it is done; the rebalance continues if you interrupt the command. Exits with "
	"3 "
	"if some partitions could not be changed.\n\n"
	"Examples:\n"
	"  quorate cluster rebalance --replicas 3\n"
	"  quorate cluster rebalance --dry-run";

/* ---- expose ---- */

static bool is_secured(struct ctl_options *options)
{
	json_t *answer = ctl_api_peek(options, 0, "/v1/security");
	bool requires_credentials =
		strcmp(ctl_json_word(answer, "mode"), seal_mode_name(SEAL_MODE_REQUIRED)) == 0;

	json_decref(answer);
	return requires_credentials;
}

static bool can_expose(struct ctl_options *options, const struct dp_config *config,
		       const struct ctl_address *host)
{
	const struct dp_node_config *node = &config->nodes[0];
	char ip[INET6_ADDRSTRLEN];

	if (config->node_count != 1) {
		ctl_complain("%s has %u nodes: set 'host' in their sections, and restart them one "
			     "at a time",
			     config->source, config->node_count);
	} else if (config->security_mode != SEAL_MODE_REQUIRED && !is_secured(options)) {
		ctl_complain(
			"any host could control this cluster: run 'quorate auth enable' first");
	} else if (qr_ip_is_loopback(host->ip) || !dp_listener_is_local(host->ip)) {
		ctl_complain("%s is not an address of this machine that others reach: 'ip address' "
			     "lists them",
			     qr_ip_print(host->ip, ip));
	} else if (qr_ip_is_loopback(node->host_ip) && host->port != node->host_port) {
		ctl_complain("this machine's clients use port %u: give %s", node->host_port,
			     ctl_units_address(host->ip, node->host_port).text);
	} else {
		return true;
	}
	return false;
}

static char *exposed_text(const char *before, const struct dp_config *config,
			  const struct ctl_arguments *arguments)
{
	const struct dp_node_config *node = &config->nodes[0];
	char *section = ctl_heap_print("node %u", node->node);
	char *text = ctl_heap_print("%s", before);
	char ip[INET6_ADDRSTRLEN];

	if (config->security_mode != SEAL_MODE_REQUIRED)
		ctl_own_set(&text, "security", "mode", seal_mode_name(SEAL_MODE_REQUIRED));
	if (qr_ip_is_loopback(node->host_ip))
		ctl_own_set(&text, section, "loopback", qr_ip_print(node->host_ip, ip));
	if (arguments->own->device != NULL) { /* An interface's name has no colon. */
		ctl_own_set(&text, "cluster", "profile",
			    strchr(arguments->own->device, ':') != NULL ? "bare-metal" : "lab");
	}
	ctl_own_apply(&text, node->node, arguments);
	if (arguments->own->kafka)
		ctl_inherit_add_kafka(&text, node->node);
	free(section);
	return text;
}

/* A node that does not start with the new file gets the old one back. */
static bool switch_to(const struct dp_config *config, const char *before, const char *after)
{
	qr_node node = config->nodes[0].node;
	bool has_kafka = ctl_inherit_has_kafka(after, node);
	bool was_running;

	if (!ctl_own_is_valid(after, config->source) || !ctl_own_write(config->source, after))
		return false;
	if (strcmp(config->source, CTL_OWN_CONFIG) != 0 || !ctl_own_has_units()) {
		printf("%s was changed: restart quorated and quorate-controld%s\n", config->source,
		       has_kafka ? ", and quorate-kafka" : "");
		return true;
	}
	was_running = ctl_own_systemctl("is-active", "--", node);
	if (ctl_own_restart_units(node))
		return !has_kafka || ctl_own_restart_gateway(node);
	ctl_complain("node %u does not start like that, so it gets its old configuration back: "
		     "'journalctl -u quorated@%u' has the cause",
		     node, node);
	if (!was_running) /* A first start with the old file would fix the cluster's name. */
		(void)ctl_own_systemctl("disable", "--now", node);
	if (ctl_own_write(config->source, before) && was_running)
		(void)ctl_own_restart_units(node);
	return false;
}

/* The file does not list the nodes that have joined. Without a daemon, the check passes. */
static bool is_alone(struct ctl_options *options)
{
	json_t *answer = ctl_api_peek(options, 0, "/v1/nodes");
	size_t count = json_array_size(json_object_get(answer, "nodes"));

	json_decref(answer);
	if (count > 1) {
		ctl_complain(
			"other nodes have joined: edit the file, and restart this node instead");
	}
	return count <= 1;
}

static enum ctl_exit expose(struct ctl_arguments *arguments)
{
	enum ctl_exit result;
	struct dp_config *config = ctl_options_config(arguments->options, true, &result);
	struct dp_config_problem problem;
	struct ctl_address host = {0};
	char *before = NULL;
	char *after = NULL;

	if (config == NULL)
		return result;
	result = CTL_EXIT_FAILED;
	if (dp_config_read(config->source, &before, &problem) != QR_OK) {
		ctl_complain("%s", problem.text);
	} else if (ctl_units_parse_address(arguments->own->host, &host) &&
		   can_expose(arguments->options, config, &host) && is_alone(arguments->options)) {
		after = exposed_text(before, config, arguments);
		result = switch_to(config, before, after) ? CTL_EXIT_OK : CTL_EXIT_FAILED;
	}
	if (result == CTL_EXIT_OK) {
		printf("node %u is at %s: 'quorate node invite' lets another machine join\n",
		       config->nodes[0].node, arguments->own->host);
	}
	free(after);
	free(before);
	free(config);
	return result;
}

static const struct ctl_usage_item expose_items[] = {
	{NULL, 0, "ADDRESS[:PORT]", "give the address at which other machines reach this one",
	 CTL_AT_OWN(host), ctl_own_read_host},
	{0}};

const struct ctl_verb ctl_node_expose = {.doc = expose_doc,
					 .items = {expose_items, ctl_own_items},
					 .check = ctl_own_check,
					 .run = expose,
					 .has_no_json = true,
					 CTL_OWNS()};

/* ---- invite ---- */

static void print_invitation(const struct ctl_arguments *arguments, const struct dp_config *config,
			     const char *seed, const struct seal_key *key)
{
	qr_ns life = arguments->own->life != 0 ? arguments->own->life : LIFE;
	uint64_t expiry_s = ctl_clock_wall_ms() / 1000 + (life + QR_SECOND - 1) / QR_SECOND;
	struct ctl_invitation invitation = ctl_invitation_issue(key, expiry_s);
	char *code = ctl_invitation_print(&invitation);

	if (arguments->options->json) {
		json_t *answer = json_pack("{s:s, s:s, s:I}", "seed", seed, "code", code,
					   "expires_ms", (json_int_t)expiry_s * 1000);

		ctl_rows_print_json(answer, arguments->options);
		json_decref(answer);
	} else {
		ctl_complain("run this as root on the new machine, within %s%s; it works once",
			     ctl_units_span(life).text,
			     config->nodes[0].device[0] != '\0'
				     ? ", with its --device and --address"
				     : "");
		printf(strchr(seed, '[') != NULL ? "quorate node join '%s' --code %s\n"
						 : "quorate node join %s --code %s\n",
		       seed, code);
	}
	ctl_secret_free(code);
	seal_wipe(&invitation, sizeof(invitation));
}

static bool is_current(const struct dp_config *config, const char *seed)
{
	struct ctl_address address;

	if (!ctl_units_parse_address(seed, &address) ||
	    !qr_ip_is_same(address.ip, config->nodes[0].loopback))
		return true;
	ctl_complain("the daemon still reports its old address, %s: restart quorated and "
		     "quorate-controld",
		     seed);
	return false;
}

static enum ctl_exit invite(struct ctl_arguments *arguments)
{
	enum ctl_exit result;
	struct dp_config *config = ctl_options_config(arguments->options, true, &result);
	struct dp_keys_problem problem;
	struct seal_keyring ring;
	char *seed = NULL;

	if (config == NULL)
		return result;
	result = CTL_EXIT_FAILED;
	if (config->node_count == 1 && qr_ip_is_loopback(config->nodes[0].host_ip)) {
		ctl_complain(
			"node %u serves only this machine: run 'quorate node expose ADDRESS' first",
			config->nodes[0].node);
	} else if (dp_keys_load(config->security_key, &ring, &problem) != QR_OK) {
		ctl_complain("an invitation needs the cluster's key: %s", problem.text);
	} else if (ring.count > 1) {
		ctl_complain("the cluster's key is being rotated, which voids every code: finish "
			     "'quorate cluster key --rotate' first");
	} else if ((seed = ctl_node_find_seed(arguments->options)) != NULL &&
		   is_current(config, seed)) {
		print_invitation(arguments, config, seed, &ring.keys[0]);
		result = CTL_EXIT_OK;
	}
	seal_wipe(&ring, sizeof(ring));
	free(seed);
	free(config);
	return result;
}

static const struct ctl_usage_item invite_items[] = {
	{"life", 0, "TIME", "how long the code is valid, up to a day (15 minutes)",
	 CTL_AT_OWN(life), ctl_options_time},
	{0}};

const struct ctl_verb ctl_node_invite = {
	.doc = invite_doc, .items = {invite_items}, .run = invite, CTL_OWNS()};

/* ---- rebalance ---- */

/* The tables after the moves. */
static void print_room(const json_t *plan, const struct ctl_options *options)
{
	static const struct ctl_row_column node_columns[] = {
		{"NODE", "node", CTL_ROW_NUMBER, 0},
		{"REPLICAS", "replicas", CTL_ROW_COUNT, 0},
		{"AFTERWARDS", "target_replicas", CTL_ROW_COUNT, 0},
		{"DISK USED", "used_bytes", CTL_ROW_BYTES, 0},
		{"AFTERWARDS", "target_bytes", CTL_ROW_BYTES, 0},
		{"OF", "capacity_bytes", CTL_ROW_BYTES, 0},
		{0},
	};
	static const struct ctl_row_column unfit_columns[] = {
		{"DOES NOT FIT", "partition", CTL_ROW_WORD, 0},
		{"SIZE", "size_bytes", CTL_ROW_BYTES, 0},
		{"TO NODE", "nodes", CTL_ROW_NODES, 0},
		{0},
	};
	json_t *nodes = json_object_get(plan, "nodes");
	json_t *unfit = json_object_get(plan, "unfit");

	if (json_array_size(nodes) != 0) {
		printf("\n");
		ctl_rows_print(node_columns, json_incref(nodes), options);
	}
	if (json_array_size(unfit) != 0) {
		printf("\n");
		ctl_rows_print(unfit_columns, json_incref(unfit), options);
	}
}

static enum ctl_exit show_plan(const struct ctl_arguments *arguments, json_t *answer)
{
	static const struct ctl_row_column columns[] = {
		{"PARTITION", "partition", CTL_ROW_WORD, 0},
		{"VOTERS", "voters", CTL_ROW_NODES, 0},
		{"AFTERWARDS", "target", CTL_ROW_NODES, 0},
		{0},
	};

	ctl_rows_print_of(columns, json_incref(answer), "groups", arguments->options);
	if (!arguments->options->json && !arguments->options->csv)
		print_room(answer, arguments->options);
	return CTL_EXIT_OK;
}

const struct ctl_verb ctl_cluster_rebalance = {
	.doc = rebalance_doc, .action = &ctl_action_rebalance, .show = show_plan, .follows = true};
