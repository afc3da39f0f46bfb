/*
 * `quorate node join`: a new machine becomes a node of a running cluster. It asks a control daemon
 * for a number and for the configuration, and writes that into its data directory with a section of
 * its own. The same command again finds the file, and asks nobody; it writes other addresses into
 * that section, and the node's control daemon tells the cluster.
 *
 * What a crash leaves: a number without a node, which the same command takes up; or the file,
 * whole.
 */
#include "control/base/heap.h"
#include "control/base/json.h"
#include "control/base/units.h"
#include "control/cli/api/api.h"
#include "control/cli/command.h"

#include "consensus/base/address.h"
#include "dataplane/config/keys.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define FIRST_WORDS "; This machine is node "
#define PORT_ALONE 7100u /* of a node that has its machine to itself */

static const char doc[] =
	"Make this machine a node of a running cluster: get the configuration from the control "
	"daemon of any node, and write it to DIRECTORY/quorate.ini.\v"
	"The new node hosts nothing at first. New logs are placed on it, and 'quorate member add' "
	"and 'quorate node drain' move others there. If you repeat it with another --host, the "
	"command moves the node there.\n\n"
	"Control daemons may accept changes from their own machine only. Then run 'quorate node "
	"add HOST:PORT' there first, with the address of this machine.\n\n"
	"For a secured cluster, copy its key file to DIRECTORY/cluster.key first, unless its "
	"configuration is on this machine. A daemon of another machine must speak https: use "
	"--ca.\n\n"
	"Examples:\n"
	"  quorate node join 10.0.0.1:7180 --data /var/lib/quorate --start\n"
	"  quorate node join 10.0.0.1:7180 --data /srv/q --device eth1 --address 10.9.0.4/24";

/* Who this machine becomes. */
struct joining {
	struct ctl_arguments *arguments; /* `name` is the seed */
	char *file;
	char *key_file; /* where the configuration will look for it */
	char *host;
	qr_node node;
};

/* ---- who we are ---- */

/* The file of an earlier start, and the number in it; NULL: there is none. To free. */
static char *read_file(struct joining *joining)
{
	FILE *stream = fopen(joining->file, "re");
	unsigned long node = 0;
	char *text = NULL;
	size_t room = 0;

	if (stream == NULL)
		return NULL;
	if (getdelim(&text, &room, '\0', stream) > 0 &&
	    strncmp(text, FIRST_WORDS, strlen(FIRST_WORDS)) == 0)
		node = strtoul(text + strlen(FIRST_WORDS), NULL, 10);
	(void)fclose(stream);
	joining->node = node <= QR_NODE_MAX ? (qr_node)node : 0;
	return text;
}

/* Our address on the way to the seed. False: there is no way. */
static bool find_own(const struct ctl_address *seed, struct qr_ip *ret_ip)
{
	int family = qr_ip_family(seed->ip);
	union qr_socket_address address;
	socklen_t bytes = qr_address_to_socket(seed->ip, seed->port, family, &address);
	int probe = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	uint16_t port;
	bool found;

	found = probe >= 0 && connect(probe, &address.any, bytes) == 0; /* sends nothing */
	bytes = sizeof(address);
	found = found && getsockname(probe, &address.any, &bytes) == 0;
	if (found)
		qr_address_from_socket(&address, ret_ip, &port);
	if (probe >= 0)
		(void)close(probe);
	return found;
}

/* Our address where none was given. Nodes of one machine have ports of their own. */
static bool choose_host(struct joining *joining, const json_t *nodes)
{
	const struct ctl_arguments *arguments = joining->arguments;
	struct ctl_address seed = {0};
	struct qr_ip own;
	json_int_t highest = 0;
	const json_t *node;
	size_t i;

	json_array_foreach(nodes, i, node)
	{
		json_int_t number = json_integer_value(json_object_get(node, "node"));

		highest = number > highest ? number : highest;
	}
	if (ctl_units_parse_address(arguments->name, &seed) && find_own(&seed, &own)) {
		uint16_t port = qr_ip_is_loopback(own) ? (uint16_t)(7000 + 100 * (highest + 1))
						       : PORT_ALONE;

		joining->host = ctl_heap_print("%s", ctl_units_address(own, port).text);
	} else {
		ctl_complain(
			"this machine's address is not known: give it with --host ADDRESS:PORT");
	}
	return joining->host != NULL;
}

/* ---- asking ---- */

static enum ctl_exit take_number(struct joining *joining)
{
	const char *address = joining->arguments->address;
	json_t *link = address != NULL ? json_stringn(address, strcspn(address, "/")) : NULL;
	json_t *body = json_pack("{s:s, s:o*}", "host", joining->host, "link", link);
	const struct ctl_api_request request = {.method = "POST", .body = body};
	json_t *answer;
	enum ctl_exit result =
		ctl_api_call(joining->arguments->options, &request, &answer, "/v1/nodes");

	joining->node = (qr_node)json_integer_value(json_object_get(answer, "node"));
	if (result != CTL_EXIT_OK) {
		ctl_complain("or run 'quorate node add %s' on a machine of the cluster, and then "
			     "this command again",
			     joining->host);
	}
	json_decref(answer);
	json_decref(body);
	return result;
}

/* The number of this node: that of who is at our address, or a new one. */
static enum ctl_exit identify(struct joining *joining)
{
	json_t *answer;
	enum ctl_exit result =
		ctl_api_call(joining->arguments->options, NULL, &answer, "/v1/nodes?fresh=1");
	const json_t *nodes = json_object_get(answer, "nodes");
	const json_t *node;
	size_t i;

	if (result == CTL_EXIT_OK && joining->host == NULL && !choose_host(joining, nodes))
		result = CTL_EXIT_USAGE;
	json_array_foreach(nodes, i, node)
	{
		if (joining->host != NULL &&
		    strcmp(ctl_json_word(node, "address"), joining->host) == 0)
			joining->node = (qr_node)json_integer_value(json_object_get(node, "node"));
	}
	if (result == CTL_EXIT_OK && joining->node == 0)
		result = take_number(joining);
	json_decref(answer);
	return result;
}

/* ---- the file ---- */

/* Whether a line of the file sets a key. */
static bool sets(const char *line, const char *key)
{
	line += strspn(line, " \t");
	return strncasecmp(line, key, strlen(key)) == 0 &&
	       line[strlen(key) + strspn(line + strlen(key), " \t")] == '=';
}

/* The text, with what the command says in the node's own section. The rest stays. To free. */
static char *edit(const struct joining *joining, const char *text, const char *data)
{
	const char *const pairs[][2] = {
		{"data", data},
		{"host", joining->host},
		{"advertise", joining->arguments->advertise},
		{"advertise_control", joining->arguments->advertise_control},
		{"device", joining->arguments->device},
		{"address", joining->arguments->address}};
	char *head = ctl_heap_print("[node %u]", joining->node);
	char *edited = NULL;
	bool is_own = false;

	for (size_t length; *text != '\0'; text += length + (text[length] == '\n')) {
		const char *line = text + strspn(text, " \t");
		bool is_replaced = false;

		length = strcspn(text, "\n");
		if (line[0] == '[')
			is_own = strncasecmp(line, head, strlen(head)) == 0;
		for (size_t i = 0; is_own && i < sizeof(pairs) / sizeof(pairs[0]); i++)
			is_replaced |= pairs[i][1] != NULL && sets(line, pairs[i][0]);
		if (!is_replaced)
			ctl_heap_add(&edited, "%.*s\n", (int)length, text);
		for (size_t i = 0; is_own && i < sizeof(pairs) / sizeof(pairs[0]); i++) {
			if (line[0] == '[' && pairs[i][1] != NULL)
				ctl_heap_add(&edited, "%s = %s\n", pairs[i][0], pairs[i][1]);
		}
	}
	free(head);
	return edited;
}

/* There whole, or not at all. */
static bool write_file(const char *file, const char *text)
{
	char *half = ctl_heap_print("%s.tmp", file);
	FILE *stream = fopen(half, "we");
	bool written = stream != NULL && fputs(text, stream) >= 0 && fflush(stream) == 0 &&
		       fsync(fileno(stream)) == 0;

	if (stream != NULL)
		written = fclose(stream) == 0 && written;
	written = written && rename(half, file) == 0;
	free(half);
	return written;
}

/* A start at the same place writes nothing, so it works on a full disk. */
static enum ctl_exit update_file(const struct joining *joining, const char *text)
{
	char data[PATH_MAX];
	char *edited =
		realpath(joining->arguments->data, data) != NULL ? edit(joining, text, data) : NULL;
	bool written =
		edited != NULL && (strcmp(edited, text) == 0 || write_file(joining->file, edited));

	if (!written)
		ctl_complain("%s cannot be written: %s", joining->file, strerrordesc_np(errno));
	free(edited);
	return written ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

/*
 * A secured cluster takes in no node that could not start. Where a configuration of it is at hand,
 * the node shares that one's key file, and so follows its rotations.
 */
static bool find_key(const struct joining *joining)
{
	const struct ctl_api_request request = {.quiet = true, .mute = true, .may_lack = true};
	struct ctl_options *options = joining->arguments->options;
	struct dp_config *config;
	char path[PATH_MAX];
	json_t *offer;
	bool has_key;

	if (access(joining->key_file, F_OK) == 0)
		return true;
	(void)ctl_api_call(options, &request, &offer, "/v1/login");
	config = ctl_target_peek_config(&options->target);
	has_key =
		!json_is_true(json_object_get(offer, "secured")) ||
		(config != NULL && strcmp(config->cluster, ctl_json_word(offer, "cluster")) == 0 &&
		 realpath(config->security_key, path) != NULL && access(path, R_OK) == 0 &&
		 symlink(path, joining->key_file) == 0);
	if (!has_key) {
		ctl_complain(
			"the cluster is secured: copy its key file to %s first, with mode 0600",
			joining->key_file);
	}
	json_decref(offer);
	free(config);
	return has_key;
}

static enum ctl_exit fetch(struct joining *joining)
{
	enum ctl_exit result = find_key(joining) ? identify(joining) : CTL_EXIT_FAILED;
	json_t *answer = NULL;

	if (result == CTL_EXIT_OK) {
		result = ctl_api_call(joining->arguments->options, NULL, &answer,
				      "/v1/nodes/%u/config", joining->node);
	}
	if (result == CTL_EXIT_OK && ctl_json_word(answer, "config")[0] == '\0') {
		ctl_complain("%s sends no configuration: name another node",
			     joining->arguments->name);
		result = CTL_EXIT_FAILED;
	}
	if (result == CTL_EXIT_OK) {
		char *text = ctl_heap_print(FIRST_WORDS "%u.\n%s\n[node %u]\n", joining->node,
					    ctl_json_word(answer, "config"), joining->node);

		result = update_file(joining, text);
		free(text);
	}
	json_decref(answer);
	return result;
}

/* ---- all of it ---- */

/* The seed is where clients find a node, or where its control daemon listens. To free. */
static char *places_of_seed(const char *seed)
{
	struct ctl_address address;

	if (!ctl_units_parse_address(seed, &address) || wire_daemon_port(address.port) == 0)
		return ctl_heap_print("%s", seed);
	return ctl_heap_print("%s,%s", seed,
			      ctl_units_address(address.ip, wire_daemon_port(address.port)).text);
}

static enum ctl_exit join(struct joining *joining)
{
	const struct ctl_arguments *arguments = joining->arguments;
	char *text = read_file(joining);
	enum ctl_exit result = CTL_EXIT_OK;

	if (joining->node == 0) {
		result = fetch(joining);
	} else {
		result = update_file(joining, text);
	}
	free(text);
	if (result != CTL_EXIT_OK)
		return result;
	if (arguments->start)
		return ctl_launch_node(joining->file, joining->node);
	printf("this machine is node %u: start it with\n"
	       "  quorated --config %s --node %u\n"
	       "  quorate-controld --config %s --node %u\n",
	       joining->node, joining->file, joining->node, joining->file, joining->node);
	return CTL_EXIT_OK;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct joining joining = {.arguments = arguments};
	char *daemons = places_of_seed(arguments->name);
	enum ctl_exit result;

	if (arguments->data == NULL)
		arguments->data = "quorate-data";
	if (mkdir(arguments->data, 0700) != 0 && errno != EEXIST) {
		ctl_complain("%s cannot be created: %s", arguments->data, strerrordesc_np(errno));
		free(daemons);
		return CTL_EXIT_FAILED;
	}
	arguments->options->api = daemons;
	if (arguments->host != NULL)
		joining.host = ctl_heap_print("%s", arguments->host);
	joining.file = ctl_heap_print("%s/quorate.ini", arguments->data);
	joining.key_file = ctl_heap_print("%s/cluster.key", arguments->data);
	if (access(joining.key_file, F_OK) == 0)
		arguments->options->key_file = joining.key_file;
	result = join(&joining);
	arguments->options->api = arguments->options->key_file = NULL;
	free(joining.key_file);
	free(daemons);
	free(joining.host);
	free(joining.file);
	return result;
}

/* As the file takes it: that is written before any node has judged it. */
static void read_host(void *field, char *text, struct argp_state *state)
{
	struct dp_config_problem problem = {.text = ""};
	struct dp_node_config node = {0};

	if (dp_config_value_parse(dp_config_key_find("node", "host"), &node, text, &problem) !=
	    QR_OK)
		ctl_usage_refuse(state, "%s", problem.text);
	*(const char **)field = text;
}

static const struct ctl_usage_item items[] = {
	{NULL, 0, "HOST:PORT", "which cluster? give the address of one of its nodes", CTL_AT(name),
	 NULL},
	{"host", 0, "ADDRESS:PORT",
	 "where clients and nodes find this one; otherwise the address that leads to the cluster",
	 CTL_AT(host), read_host},
	{"advertise", 0, "ADDRESS:PORT", "where clients outside a NAT find this node",
	 CTL_AT(advertise), read_host},
	{"advertise-control", 0, "ADDRESS:PORT",
	 "where they find its control daemon (the advertised port + 80)", CTL_AT(advertise_control),
	 read_host},
	{"data", 0, "DIRECTORY", "where it keeps everything (./quorate-data)", CTL_AT(data), NULL},
	{"device", 0, "NAME", "of the network between the nodes, as their configuration has it",
	 CTL_AT(device), NULL},
	{"address", 0, "IP/BITS", "on that network", CTL_AT(address), NULL},
	{"start", 0, NULL, "start quorated here, with a control daemon beside it", CTL_AT(start),
	 NULL},
	{0},
};

const struct ctl_verb ctl_node_join = {.doc = doc, .items = {items}, .run = run};
