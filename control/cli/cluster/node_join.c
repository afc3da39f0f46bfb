/*
 * `quorate node join`: a new machine becomes a node of a running cluster. It asks a control daemon
 * for a number and for the configuration, and writes that into its data directory with a section of
 * its own. The same command again finds the file; it writes other addresses into that section, and
 * the node's control daemon tells the cluster. It succeeds only if the seed confirms that the node
 * is still a member. A restart with --start needs no seed.
 *
 * With the code of an invitation it also receives the cluster's key. On a packaged machine, both
 * files then go to /etc/quorate, and the units start.
 *
 * After a crash at any line, the same command continues. JOIN_SECRET lets it repeat its request,
 * which then gets the first outcome. The key waits in JOIN_KEY until the configuration is durable.
 */
#include "control/cli/api/api.h"
#include "control/cli/command.h"
#include "control/cli/config/config_problems.h"
#include "control/cli/config/inherit.h"
#include "control/cli/config/own.h"
#include "control/cli/terminal/secrets.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"
#include "control/shared/tls/authority.h"
#include "control/shared/token/invitation.h"
#include "control/shared/token/secret.h"

#include "consensus/base/address.h"
#include "dataplane/config/text.h"
#include "dataplane/host/listener.h"
#include "dataplane/keys/keys.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define FIRST_WORDS "; This machine is node "
#define REMINDER_TIMEOUT_NS (2 * QR_SECOND)
#define JOIN_SECRET "join.secret"
#define JOIN_KEY "join.key"
#define JOIN_PORT "join.port" /* a symbolic link, whose text is the port */
#define IDENTITY "node"	      /* a file in the directory of every node that has run */
#define CODE_HINT "a code has %d hexadecimal digits: copy it from 'quorate node invite'"
#define SEED_HINT "check the address, that its machine runs, and that firewalls pass the TCP port"

static const char doc[] =
	"Make this machine a node of a running cluster, through the control daemon of any node.\v"
	"With the --code that 'quorate node invite' prints, the machine receives the configuration "
	"and the cluster's key, "
	"and then its share of the replicas. With the third node, the logs get three replicas. Run "
	"as root on a packaged machine, the command writes "
	"both files to /etc/quorate, "
	"and starts the units. Otherwise, and with --data, it writes them to DIRECTORY.\n\n"
	"Without a code, the node gets no share, unless it is the third. Run 'quorate node add "
	"HOST:PORT' on a machine of the cluster beforehand. For a secured cluster, also copy its "
	"key file to DIRECTORY/cluster.key.\n\n"
	"If the command is interrupted, repeat it. If you repeat it later with another --host or "
	"--address, the node moves there.\n\n"
	"Examples:\n"
	"  quorate node join 10.0.0.1:7180 --code CODE --rack b\n"
	"  quorate node join 10.0.0.1:7180 --data /srv/q --device eth1 --address 10.9.0.4/24";

/* Who this machine becomes. */
struct joining {
	struct ctl_arguments *arguments; /* `name` is the seed */
	int directory;
	char *file;
	char *key_file; /* where the configuration will look for it */
	char *host;
	qr_node node;
	bool has_kafka;
	bool is_packaged;    /* the units run it */
	bool is_unconfirmed; /* only the file says that the node is a member */
};

/* ---- who we are ---- */

/* The file of an earlier start, and the number in it; NULL: there is none. To free. */
static char *read_file(struct joining *joining)
{
	struct dp_config_problem unused;
	unsigned long node = 0;
	char *text = NULL;

	if (dp_config_read(joining->file, &text, &unused) == QR_OK &&
	    strncmp(text, FIRST_WORDS, strlen(FIRST_WORDS)) == 0)
		node = strtoul(text + strlen(FIRST_WORDS), NULL, 10);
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

static qr_node node_at(const json_t *nodes, const char *host)
{
	for (size_t i = 0; i < json_array_size(nodes); i++) {
		if (strcmp(ctl_json_word(json_array_get(nodes, i), "address"), host) == 0)
			return (qr_node)ctl_json_number(json_array_get(nodes, i), "node");
	}
	return 0;
}

/* Nodes of one machine have ports of their own. A repeated join must keep its port. */
static uint16_t choose_port(const struct joining *joining, const json_t *nodes, struct qr_ip ip)
{
	uint64_t highest =
		ctl_json_number(json_array_get(nodes, json_array_size(nodes) - 1), "node");
	uint16_t port = (uint16_t)(7000 + 100 * (highest + 1));
	char text[8] = "";

	if (readlinkat(joining->directory, JOIN_PORT, text, sizeof(text) - 1) > 0)
		return (uint16_t)strtoul(text, NULL, 10);
	while (node_at(nodes, ctl_units_address(ip, port).text) != 0)
		port += 100;
	(void)snprintf(text, sizeof(text), "%u", port);
	(void)!symlinkat(text, joining->directory, JOIN_PORT);
	return port;
}

/* Our address where none was given. */
static bool choose_host(struct joining *joining, const json_t *nodes)
{
	struct ctl_address seed = {0};
	struct qr_ip own;

	if (ctl_units_parse_address(joining->arguments->name, &seed) && find_own(&seed, &own)) {
		uint16_t port =
			qr_ip_is_loopback(own) ? choose_port(joining, nodes, own) : CTL_OWN_PORT;

		joining->host = ctl_heap_print("%s", ctl_units_address(own, port).text);
	} else {
		ctl_complain("this machine has no known route to '%s': check that address, which "
			     "for IPv6 is like [fd00::1]:7180, or give this machine's with --host "
			     "ADDRESS:PORT",
			     joining->arguments->name);
	}
	return joining->host != NULL;
}

/* A node does not start on the data of another. */
static bool has_no_data(const struct joining *joining)
{
	if (faccessat(joining->directory, IDENTITY, F_OK, 0) != 0)
		return true;
	ctl_complain("%s holds the data of an earlier node: give another --data, or stop that "
		     "node, and move its directory and the one that ends in -control away",
		     joining->arguments->own->data);
	return false;
}

/* ---- asking ---- */

static json_t *addresses_of(const struct joining *joining)
{
	const char *address = joining->arguments->own->address;
	json_t *link = address != NULL ? json_stringn(address, strcspn(address, "/")) : NULL;

	return json_pack("{s:s, s:o*}", "host", joining->host, "link", link);
}

static enum ctl_exit take_number(struct joining *joining)
{
	json_t *body = addresses_of(joining);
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
	const struct ctl_api_request request = {.advice = SEED_HINT};
	json_t *answer;
	enum ctl_exit result =
		ctl_api_call(joining->arguments->options, &request, &answer, "/v1/nodes?fresh=1");
	const json_t *nodes = json_object_get(answer, "nodes");

	if (result == CTL_EXIT_OK && joining->host == NULL && !choose_host(joining, nodes))
		result = CTL_EXIT_USAGE;
	if (result == CTL_EXIT_OK)
		joining->node = node_at(nodes, joining->host);
	if (result == CTL_EXIT_OK && joining->node == 0)
		result = has_no_data(joining) ? take_number(joining) : CTL_EXIT_FAILED;
	json_decref(answer);
	return result;
}

/* ---- the file ---- */

/* A start at the same place writes nothing, so it works on a full disk. */
static enum ctl_exit update_file(struct joining *joining, const char *text, bool is_first)
{
	char *section = ctl_heap_print("node %u", joining->node);
	char *data = joining->is_packaged ? ctl_heap_print("/var/lib/quorate/%u", joining->node)
					  : realpath(joining->arguments->own->data, NULL);
	char *edited = ctl_heap_print("%s", text);
	/* A first join has used its code, and keeps even a faulty file for the next to correct. */
	bool checks = !is_first && (joining->arguments->own->device != NULL ||
				    joining->arguments->own->address != NULL);
	bool written;

	joining->arguments->own->host = joining->host;
	ctl_own_set(&edited, section, "data", data);
	ctl_own_apply(&edited, joining->node, joining->arguments);
	ctl_inherit(&edited, text, joining->node);
	ctl_own_apply(&edited, joining->node, joining->arguments); /* The options prevail. */
	if (joining->arguments->own->kafka)
		ctl_inherit_add_kafka(&edited, joining->node);
	joining->has_kafka = ctl_inherit_has_kafka(edited, joining->node);
	written = strcmp(edited, text) == 0 ||
		  ((!checks || ctl_own_is_valid(edited, joining->file)) &&
		   ctl_own_write(joining->file, edited));
	free(edited);
	free(data);
	free(section);
	return written ? CTL_EXIT_OK : CTL_EXIT_FAILED;
}

static enum ctl_exit create_file(struct joining *joining, const char *config)
{
	char *text = ctl_heap_print(FIRST_WORDS "%u.\n%s", joining->node, config);
	enum ctl_exit result = update_file(joining, text, true);

	free(text);
	return result;
}

/* ---- without a code ---- */

/*
 * A secured cluster takes in no node that could not start. Where a configuration of it is at hand,
 * the node shares that one's key file, and so follows its rotations.
 */
static bool find_key(const struct joining *joining)
{
	struct ctl_options *options = joining->arguments->options;
	struct dp_config *config;
	char path[PATH_MAX];
	json_t *offer;
	bool has_key;

	if (access(joining->key_file, F_OK) == 0)
		return true;
	offer = ctl_api_peek(options, 0, "/v1/login");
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
	if (result == CTL_EXIT_OK)
		result = create_file(joining, ctl_json_word(answer, "config"));
	json_decref(answer);
	return result;
}

/* ---- with a code ---- */

/* Every secured node has a key file, so the check also protects a node that ran here before. */
static bool can_take_key(const struct joining *joining)
{
	const char *directory = joining->arguments->own->data;

	if (access(joining->key_file, F_OK) == 0) {
		ctl_complain(
			"%s exists, so this machine has belonged to a cluster: stop its node, and "
			"move that file and the node's data away first",
			joining->key_file);
	} else if (joining->is_packaged && access("/var/lib/quorate/1-control", F_OK) == 0) {
		ctl_complain(
			"a node has run on this machine: stop it, and move its directories out "
			"of /var/lib/quorate first");
	} else if (access(directory, W_OK) != 0) {
		ctl_complain("%s cannot be written: %s", directory, strerrordesc_np(errno));
	} else {
		return has_no_data(joining);
	}
	return false;
}

/* @param text  the node's number, the keys, an empty line and the configuration. */
static enum ctl_exit unpack(struct joining *joining, const char *text)
{
	const char *keys = text != NULL ? strchr(text, '\n') : NULL;
	const char *config = keys != NULL ? strstr(keys, "\n\n") : NULL;
	struct dp_keys_problem problem = {
		.text = "the answer is not from the cluster that issued the code"};
	struct seal_keyring ring;
	char *path = ctl_heap_print("%s/" JOIN_KEY, joining->arguments->own->data);
	char *endorsements = NULL;
	uint32_t line;
	bool is_stored =
		config != NULL &&
		seal_keyring_read((struct qr_span){(const uint8_t *)keys, (size_t)(config - keys)},
				  &ring, &line) == QR_OK;

	if (is_stored) {
		endorsements = ctl_authority_endorsements(&ring.keys[0], keys);
		is_stored = dp_keys_store_with(path, &ring, endorsements, &problem) == QR_OK;
	}
	free(endorsements);
	seal_wipe(&ring, sizeof(ring));
	free(path);
	if (!is_stored) {
		ctl_complain("%s", problem.text);
		return CTL_EXIT_FAILED;
	}
	joining->node = (qr_node)strtoul(text, NULL, 10);
	return create_file(joining, config + 2);
}

static bool sign(const struct joining *joining, const struct ctl_invitation *invitation,
		 json_t *body, struct seal_secret *ret_private)
{
	char *path = ctl_heap_print("%s/" JOIN_SECRET, joining->arguments->own->data);
	struct dp_keys_problem problem;
	struct seal_keyring ring;
	enum qr_error error = dp_keys_create(path, &ring, &problem);

	if (error == QR_STALE)
		error = dp_keys_load(path, &ring, &problem);
	if (error == QR_OK) {
		ctl_invitation_sign(invitation, body, &ring.keys[0].secret, ret_private);
	} else {
		ctl_complain("%s", problem.text);
	}
	seal_wipe(&ring, sizeof(ring));
	free(path);
	return error == QR_OK;
}

static bool take_code(const char *given, struct ctl_invitation *ret_invitation)
{
	char *code = strcmp(given, "-") == 0 ? ctl_secrets_read(given, "code", false)
					     : ctl_heap_print("%s", given);
	bool is_valid = code != NULL && ctl_invitation_read(code, ret_invitation);

	if (code != NULL && !is_valid)
		ctl_complain(CODE_HINT, CTL_INVITATION_DIGITS);
	ctl_secret_free(code);
	return is_valid;
}

static enum ctl_exit redeem(struct joining *joining)
{
	const struct ctl_arguments *arguments = joining->arguments;
	struct ctl_api_request request = {.method = "POST", .advice = SEED_HINT};
	struct ctl_invitation invitation;
	struct seal_secret private_key;
	enum qr_error error = seal_start();
	enum ctl_exit result = CTL_EXIT_FAILED;
	json_t *answer = NULL;
	json_t *body;

	if (error != QR_OK)
		ctl_complain("%s", seal_start_problem(error));
	if (error != QR_OK || !can_take_key(joining) ||
	    !take_code(arguments->own->code, &invitation) ||
	    (joining->host == NULL && !choose_host(joining, NULL)))
		return CTL_EXIT_FAILED;
	request.body = body = addresses_of(joining);
	if (arguments->own->rack != NULL)
		ctl_json_set(body, "rack", json_string(arguments->own->rack));
	ctl_json_set(body, "rebalance", json_boolean(!arguments->own->no_rebalance));
	arguments->options->is_anonymous = true;
	if (sign(joining, &invitation, body, &private_key)) {
		request.key = ctl_json_word(body, "public_key");
		result = ctl_api_call(arguments->options, &request, &answer, "/v1/join");
	}
	if (result == CTL_EXIT_OK) {
		char *text = ctl_invitation_open(&invitation, &private_key,
						 ctl_json_word(answer, "sealed"));

		result = unpack(joining, text);
		ctl_secret_free(text);
	}
	seal_wipe(&private_key, sizeof(private_key));
	json_decref(answer);
	json_decref(body);
	return result;
}

/* ---- again ---- */

/* Ask without the key: TLS under the authority of a wrong key fails as if the seed were down. */
static bool is_seed_up(struct ctl_options *options)
{
	json_t *offer;
	bool is_up;

	options->is_anonymous = true;
	offer = ctl_api_peek(options, 0, "/v1/login");
	is_up = offer != NULL;
	json_decref(offer);
	ctl_api_close(options->daemons);
	options->daemons = NULL;
	options->is_anonymous = false;
	return is_up;
}

/* True if the seed's text is for another cluster, or for a later holder of the node's number. */
static bool is_for_another(const char *own_text, const char *seed_text, qr_node node)
{
	struct dp_config *own = ctl_heap_take(2, sizeof(*own));
	struct dp_config *seed = own + 1;
	struct dp_config_problem unused;
	bool differs = false;

	dp_config_defaults(own);
	dp_config_defaults(seed);
	/* A repeated join must be able to correct a faulty file. */
	if (dp_config_parse(own, own_text, "", &unused) == QR_OK &&
	    dp_config_parse(seed, seed_text, "", &unused) == QR_OK) {
		const struct dp_node_config *ours = dp_config_node(own, node);
		const struct dp_node_config *theirs = dp_config_node(seed, node);

		differs = strcmp(own->cluster, seed->cluster) != 0 ||
			  (ours != NULL && theirs != NULL && ours->generation < theirs->generation);
	}
	free(own);
	return differs;
}

/* Returns why the seed does not count the file's node as a member, or NULL. */
static const char *find_objection(struct joining *joining, const char *text)
{
	struct ctl_options *options = joining->arguments->options;
	char *path = ctl_heap_print("/v1/nodes/%u/config", joining->node);
	json_t *known = ctl_api_peek(options, 0, "/v1/nodes");
	json_t *fresh = known != NULL ? ctl_api_peek(options, 0, "/v1/nodes?fresh=1") : NULL;
	json_t *config = fresh != NULL ? ctl_api_peek(options, 0, path) : NULL;
	const char *objection = NULL;

	if (known == NULL) {
		objection = "does not accept this machine's key";
	} else if (fresh != NULL &&
		   ctl_json_find(json_object_get(fresh, "nodes"), "node", joining->node) == NULL) {
		objection = "has no such node";
	} else if (config != NULL &&
		   is_for_another(text, ctl_json_word(config, "config"), joining->node)) {
		objection = "has another node with that number";
	}
	joining->is_unconfirmed = config == NULL;
	json_decref(config);
	json_decref(fresh);
	json_decref(known);
	free(path);
	return objection;
}

/*
 * The file of an earlier join exists: either that join is repeated, or its node was removed. If the
 * seed cannot tell, the join continues, because the cluster may need this node for its quorum.
 */
static bool can_repeat(struct joining *joining, const char *text)
{
	const struct ctl_arguments *arguments = joining->arguments;
	const char *objection = NULL;

	if (arguments->own->start && arguments->own->code == NULL)
		return true;
	if (access(joining->key_file, F_OK) == 0)
		arguments->options->key_file = joining->key_file;
	joining->is_unconfirmed = !is_seed_up(arguments->options);
	if (!joining->is_unconfirmed)
		objection = find_objection(joining, text);
	if (objection != NULL) {
		ctl_complain("%s says that this machine is node %u, but the cluster %s",
			     joining->file, joining->node, objection);
		ctl_complain(
			"if that node was removed, stop it, move that file, %s, the node's data "
			"and its daemon's directory away, and repeat the command",
			joining->key_file);
	} else if (arguments->own->code != NULL) {
		ctl_complain(
			"%s says that this machine has joined already, so the code is not used",
			joining->file);
	}
	return objection == NULL;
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

static bool has_usable_host(const struct joining *joining)
{
	struct ctl_address seed;
	struct ctl_address host;

	if (joining->host == NULL || !ctl_units_parse_address(joining->host, &host))
		return true;
	if (dp_listener_is_local(host.ip) &&
	    (!qr_ip_is_loopback(host.ip) ||
	     !ctl_units_parse_address(joining->arguments->name, &seed) ||
	     qr_ip_is_loopback(seed.ip)))
		return true;
	ctl_complain("%s is not an address of this machine that the cluster reaches: 'ip address' "
		     "lists them",
		     joining->host);
	return false;
}

static bool has_usable_device(const char *device)
{
	if (device == NULL || ctl_config_is_bus_address(device) || if_nametoindex(device) != 0)
		return true;
	ctl_complain("there is no interface %s: %s", device,
		     strchr(device, ',') != NULL ? "let the kernel bond the two, and name the bond"
						 : "'ip link' lists them");
	return strchr(device, ',') == NULL; /* An interface may be created after the join. */
}

static int is_join_file(const struct dirent *file)
{
	return fnmatch("@(" JOIN_SECRET "|" JOIN_KEY "|" JOIN_PORT ")?(.new-*)", file->d_name,
		       FNM_EXTMATCH) == 0;
}

/* The configuration is written. Without JOIN_SECRET, nothing opens a recorded answer any more. */
static bool finish(const struct joining *joining)
{
	struct dirent **files = NULL;
	int count;

	if (fsync(joining->directory) != 0 ||
	    (access(joining->key_file, F_OK) != 0 &&
	     renameat(joining->directory, JOIN_KEY, AT_FDCWD, joining->key_file) != 0 &&
	     errno != ENOENT)) {
		ctl_complain("%s cannot be written: %s", joining->key_file, strerrordesc_np(errno));
		return false;
	}
	/* A crash may also have left a temporary copy of a secret. */
	count = scandirat(joining->directory, ".", &files, is_join_file, NULL);
	for (int i = 0; i < count; i++) {
		(void)unlinkat(joining->directory, files[i]->d_name, 0);
		free(files[i]);
	}
	free(files);
	(void)fsync(joining->directory);
	return true;
}

static bool is_third(const struct joining *joining)
{
	json_t *answer =
		ctl_api_peek(joining->arguments->options, REMINDER_TIMEOUT_NS, "/v1/nodes");
	const json_t *nodes = json_object_get(answer, "nodes");
	size_t others = json_array_size(nodes);

	if (ctl_json_find(nodes, "node", joining->node) != NULL)
		others--;
	json_decref(answer);
	return others == 2;
}

/* With its third node the cluster survives a failure, but a client that names only one may not. */
static void remind_of_clients(const struct joining *joining)
{
	struct ctl_options *options = joining->arguments->options;
	json_t *answer = NULL;
	const json_t *client;
	char *names = NULL;
	size_t i;

	if (joining->node < 3 || access(joining->key_file, F_OK) != 0)
		return;
	ctl_api_close(options->daemons);
	options->daemons = NULL;
	options->is_anonymous = false;
	options->key_file = joining->key_file;
	if (is_third(joining))
		answer = ctl_api_peek(options, REMINDER_TIMEOUT_NS, "/v1/clients");
	json_array_foreach(json_object_get(answer, "clients"), i, client)
	{
		if (!json_is_true(json_object_get(client, "built_in")) &&
		    !json_is_true(json_object_get(client, "public"))) {
			ctl_heap_add(&names, "%s%s", names != NULL ? ", " : "",
				     ctl_json_word(client, "name"));
		}
	}
	if (names != NULL) {
		ctl_complain("these clients are older than this node: %s", names);
		ctl_complain(
			"a client cannot start while the machines in its file are down: add the "
			"new ones to 'api' or 'bootstrap.servers' there, as in 'From one node to "
			"three' in " QUORATE_DOCDIR "/operations/members.md");
	}
	free(names);
	json_decref(answer);
}

/* The files are complete. */
static enum ctl_exit start(const struct joining *joining)
{
	const struct ctl_arguments *arguments = joining->arguments;

	if (arguments->own->start)
		return ctl_launch_node(joining->file, joining->node, joining->has_kafka);
	if (joining->is_packaged && !ctl_own_restart_units(joining->node)) {
		ctl_complain("this machine is node %u, but does not start: see 'journalctl -u "
			     "quorated@%u', and repeat the command with corrected options",
			     joining->node, joining->node);
		return CTL_EXIT_FAILED;
	}
	if (joining->is_packaged && joining->has_kafka && !ctl_own_restart_gateway(joining->node))
		return CTL_EXIT_FAILED;
	if (joining->is_unconfirmed) {
		ctl_complain(
			"%s has the options, but %s cannot confirm that node %u is still a "
			"member: repeat the command when that node has a quorum, or name another",
			joining->file, arguments->name, joining->node);
		return CTL_EXIT_FAILED;
	}
	if (joining->is_packaged) {
		printf("this machine is node %u, and runs\n", joining->node);
		return CTL_EXIT_OK;
	}
	printf("this machine is node %u: start it with\n"
	       "  quorated --config %s --node %u\n"
	       "  quorate-controld --config %s --node %u\n",
	       joining->node, joining->file, joining->node, joining->file, joining->node);
	if (joining->has_kafka)
		printf("  quorate-kafka --config %s --node %u\n", joining->file, joining->node);
	return CTL_EXIT_OK;
}

static enum ctl_exit join(struct joining *joining)
{
	const struct ctl_arguments *arguments = joining->arguments;
	char *text = read_file(joining);
	enum ctl_exit result = CTL_EXIT_FAILED;

	if (!has_usable_device(arguments->own->device)) {
		free(text);
		return CTL_EXIT_FAILED;
	}
	if (joining->node == 0) {
		result = arguments->own->code != NULL ? redeem(joining) : fetch(joining);
		if (result == CTL_EXIT_OK && !finish(joining))
			result = CTL_EXIT_FAILED;
		if (result == CTL_EXIT_OK)
			remind_of_clients(joining);
	} else if (finish(joining) && can_repeat(joining, text)) { /* The seed wants the key. */
		result = update_file(joining, text, false);
	}
	free(text);
	return result == CTL_EXIT_OK ? start(joining) : result;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	struct joining joining = {
		.arguments = arguments,
		.directory = -1,
		.is_packaged = arguments->own->code != NULL && arguments->own->data == NULL &&
			       !arguments->own->start && ctl_own_has_units(),
	};
	char *daemons = places_of_seed(arguments->name);
	enum ctl_exit result;

	if (arguments->own->data == NULL)
		arguments->own->data = joining.is_packaged ? "/etc/quorate" : "quorate-data";
	if (mkdir(arguments->own->data, 0700) == 0 || errno == EEXIST)
		joining.directory = open(arguments->own->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (joining.directory < 0) {
		ctl_complain("%s cannot be created: %s", arguments->own->data,
			     strerrordesc_np(errno));
		free(daemons);
		return CTL_EXIT_FAILED;
	}
	arguments->options->api = daemons;
	if (arguments->own->host != NULL)
		joining.host = ctl_heap_print("%s", arguments->own->host);
	joining.file = ctl_heap_print("%s/quorate.ini", arguments->own->data);
	joining.key_file = ctl_heap_print("%s/cluster.key", arguments->own->data);
	if (access(joining.key_file, F_OK) == 0)
		arguments->options->key_file = joining.key_file;
	result = arguments->own->code == NULL || has_usable_host(&joining) ? join(&joining)
									   : CTL_EXIT_FAILED;
	arguments->options->api = arguments->options->key_file = NULL;
	(void)close(joining.directory);
	free(joining.key_file);
	free(daemons);
	free(joining.host);
	free(joining.file);
	return result;
}

static void read_code(void *field, char *text, struct argp_state *state)
{
	struct ctl_invitation unused;

	if (strcmp(text, "-") != 0 && !ctl_invitation_read(text, &unused))
		ctl_usage_refuse(state, CODE_HINT, CTL_INVITATION_DIGITS);
	*(const char **)field = text;
}

static const struct ctl_usage_item items[] = {
	{NULL, 0, "HOST:PORT", "which cluster? give the address of one of its nodes", CTL_AT(name),
	 NULL},
	{"code", 0, "CODE", "from 'quorate node invite'; '-' reads it from standard input",
	 CTL_AT_OWN(code), read_code},
	{"no-rebalance", 0, NULL,
	 "with a code: move no replicas to this node; the autopilot still does",
	 CTL_AT_OWN(no_rebalance), NULL},
	{"host", 0, "ADDRESS:PORT",
	 "where clients and nodes find this one; otherwise the address that leads to the cluster",
	 CTL_AT_OWN(host), ctl_own_read_host},
	{"advertise", 0, "ADDRESS:PORT", "where clients outside a NAT find this node",
	 CTL_AT_OWN(advertise), ctl_own_read_endpoint},
	{"advertise-control", 0, "ADDRESS:PORT",
	 "where they find its control daemon (the advertised port + 80)",
	 CTL_AT_OWN(advertise_control), ctl_own_read_endpoint},
	{"data", 0, "DIRECTORY", "of the node (./quorate-data); its daemon uses DIRECTORY-control",
	 CTL_AT_OWN(data), NULL},
	{"start", 0, NULL, "start quorated here, with a control daemon and any gateway beside it",
	 CTL_AT_OWN(start), NULL},
	{0},
};

const struct ctl_verb ctl_node_join = {.doc = doc,
				       .items = {items, ctl_own_items},
				       .check = ctl_own_check,
				       .run = run,
				       .has_no_json = true,
				       CTL_OWNS()};
