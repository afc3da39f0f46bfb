/*
 * A node that comes up elsewhere. The state knows where a node is only once it has joined or moved;
 * of any other node the files of its peers say it, so those are asked. No record is written where
 * nothing has moved.
 *
 * It is decided once for each start. So a `node move` that an operator gives later stands, and a
 * copy of a node that has found the real one does not take its place when that one restarts.
 *
 * A restored control log may have old addresses of several nodes. Passing them on would cut the
 * quorum that their correction needs, so a daemon first corrects those of its node's peers.
 *
 * Owns nothing. After a crash the next start decides again.
 */
#include "control/daemon/reconciler/announce.h"

#include "control/daemon/ledger/seed.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/cluster/admin.h"
#include "control/shared/cluster/history.h"
#include "control/shared/cluster/query.h"

#include "consensus/base/address.h"
#include "dataplane/config/hosts.h"
#include "dataplane/lines/lines.h"
#include "storage/format/history.h"

#include <stdlib.h>
#include <string.h>

#define GLANCE (QR_SECOND / 2)
#define PATIENCE (2 * QR_SECOND) /* for a record, and for a node that may be at its old address */

/* ---- asking nodes ---- */

static struct dp_ask status_ask(qr_node node, struct qr_ip ip, uint16_t port)
{
	return (struct dp_ask){.ip = ip, .port = port, .node = node, .type = WIRE_STATUS};
}

/* Errors: QR_NOT_FOUND  the node does not answer there; QR_IO  it cannot be asked. */
static enum qr_error probe(const struct ctl_daemon *daemon, struct ctl_address at, qr_ns timeout)
{
	struct dp_ask ask = status_ask(daemon->node, at.ip, at.port);
	enum qr_error error = ctl_query(daemon->config->cluster, &ask, 1, timeout, NULL);

	return error == QR_OK && !ask.done ? QR_NOT_FOUND : error;
}

struct search {
	const struct dp_node_config *own;
	bool answered;
	struct ctl_address elsewhere; /* where the cluster has the node; port 0: where it is */
};

/* Loopback addresses lead to no other machine: they are no earlier place of a node that has left
 * them, but the default of a file that does not name its address. */
static void note(struct search *search, struct qr_ip ip, uint16_t port)
{
	const struct dp_node_config *own = search->own;

	search->answered = true;
	if (!qr_ip_is_none(ip) && (port != own->host_port || !qr_ip_is_same(ip, own->host_ip)) &&
	    qr_ip_is_loopback(ip) == qr_ip_is_loopback(own->host_ip))
		search->elsewhere = (struct ctl_address){ip, port};
}

static void take_description(struct dp_ask *ask, const struct dp_answer *answer)
{
	struct search *search = ask->context;

	ask->done = search->answered = true;
	for (uint32_t i = 0; i < answer->description.node_count; i++) {
		const struct wire_endpoint *node = &answer->description.nodes[i];

		if (node->node == search->own->node)
			note(search, node->ip, node->port);
	}
}

static void ask_peers(const struct ctl_daemon *daemon, struct search *search)
{
	const struct ctl_picture *picture = ctl_watch_take(daemon->watch);
	struct dp_ask asks[CTL_TARGET_NODES_MAX];
	size_t count = 0;

	for (uint32_t i = 0; i < picture->cluster->member_count; i++) {
		const struct wire_endpoint *peer = &picture->cluster->members[i].endpoint;

		if (peer->node == daemon->node)
			continue;
		asks[count++] = (struct dp_ask){.ip = peer->ip,
						.port = peer->port,
						.node = peer->node,
						.type = WIRE_DESCRIBE,
						.context = search};
	}
	ctl_watch_release(daemon->watch, picture);
	search->answered = count == 0;
	if (count != 0) /* in vain: nobody has answered */
		(void)!ctl_query(daemon->config->cluster, asks, count, GLANCE, take_description);
}

/* ---- moving ---- */

static void set_address(json_t *args, const char *name, struct qr_ip ip, uint16_t port)
{
	if (port != 0) {
		(void)json_object_set_new(args, name,
					  json_string(ctl_units_address(ip, port).text));
	}
}

static json_t *addresses_of(const struct dp_node_config *node)
{
	char link[INET6_ADDRSTRLEN];
	json_t *args = json_pack("{s:i, s:s*}", "node", node->node, "link",
				 qr_ip_is_none(node->ip) ? NULL : qr_ip_print(node->ip, link));

	set_address(args, "host", node->host_ip, node->host_port);
	set_address(args, "control", node->control_ip, node->control_port);
	return args;
}

/* Takes `args`. Errors: QR_DENIED  the record was refused, which has been told; QR_TIMED_OUT. */
static enum qr_error write_record(struct ctl_ledger *ledger, qr_node author, const char *type,
				  json_t *args)
{
	char *by = ctl_heap_print("node %u", author);
	const struct ctl_ledger_record record = {.type = type, .by = by, .args = args};
	char *refusal;
	enum qr_error error = ctl_ledger_write(ledger, record, PATIENCE, &refusal);

	free(by);
	if (refusal == NULL)
		return error == QR_OK ? QR_OK : QR_TIMED_OUT;
	ctl_complain("%s", refusal);
	free(refusal);
	return QR_DENIED;
}

/* @return false: the control log did not answer. */
static bool submit(struct ctl_ledger *ledger, qr_node author, const struct dp_node_config *moved)
{
	enum qr_error error = write_record(ledger, author, "node.move", addresses_of(moved));

	if (error == QR_OK) {
		ctl_complain("the control log now has node %u at %s", moved->node,
			     ctl_units_address(moved->host_ip, moved->host_port).text);
	}
	return error != QR_TIMED_OUT;
}

static bool is_same(struct ctl_address recorded, struct wire_address configured)
{
	return recorded.port == configured.port &&
	       (recorded.port == 0 || qr_ip_is_same(recorded.ip, configured.ip));
}

/* A node's own file decides what it advertises. @return false: the control log did not answer. */
static bool advertise(const struct ctl_daemon *daemon, const struct dp_node_config *own)
{
	const struct ctl_state_node *found =
		ctl_state_find_node(ctl_ledger_lock(daemon->ledger), own->node);
	const struct ctl_state_node known = found != NULL ? *found : (struct ctl_state_node){0};
	json_t *args;

	ctl_ledger_unlock(daemon->ledger);
	if (is_same(known.advertise, own->advertise) &&
	    is_same(known.advertise_control, own->advertise_control) &&
	    strcmp(known.rack, own->rack) == 0)
		return true;
	args = addresses_of(own);
	set_address(args, "advertise", own->advertise.ip, own->advertise.port);
	set_address(args, "advertise_control", own->advertise_control.ip,
		    own->advertise_control.port);
	ctl_json_set(args, "rack", json_string(own->rack));
	return write_record(daemon->ledger, own->node, "node.advertise", args) != QR_TIMED_OUT;
}

/* Only to where the node answers, and only from where it does not. @return it is decided. */
static bool move(const struct ctl_daemon *daemon, const struct search *search)
{
	const struct dp_node_config *own = search->own;
	const struct ctl_address here = {own->host_ip, own->host_port};
	enum qr_error error;

	if (probe(daemon, here, GLANCE) != QR_OK)
		return false;
	error = probe(daemon, search->elsewhere, PATIENCE);
	if (error != QR_OK) {
		return error == QR_NOT_FOUND && submit(daemon->ledger, daemon->node, own) &&
		       advertise(daemon, own);
	}
	ctl_complain("node %u still answers at %s, so the cluster does not use the one at %s: stop "
		     "this copy; or stop the other one, and run 'quorate node move %u %s'",
		     own->node,
		     ctl_units_address(search->elsewhere.ip, search->elsewhere.port).text,
		     ctl_units_address(here.ip, here.port).text, own->node,
		     ctl_units_address(here.ip, here.port).text);
	return true;
}

static void take_card(struct dp_ask *ask, const struct dp_answer *answer)
{
	*(struct qr_ip *)ask->context = answer->path.card.ip;
	ask->done = true;
}

/* Announce a card's new address once the node runs with it. Returns false to be called again. */
static bool move_card(const struct ctl_daemon *daemon, const struct dp_node_config *own)
{
	const struct ctl_state *state = ctl_ledger_lock(daemon->ledger);
	struct qr_ip in_use = {0};
	struct dp_ask ask = {.ip = own->host_ip,
			     .port = own->host_port,
			     .node = own->node,
			     .type = WIRE_PATH,
			     .path = {.peer = own->node},
			     .context = &in_use};
	qr_node holder = 0;

	for (uint32_t i = 0; i < ctl_state_node_count(state); i++) {
		if (qr_ip_is_same(ctl_state_node(state, i)->link, own->ip))
			holder = ctl_state_node(state, i)->node;
	}
	ctl_ledger_unlock(daemon->ledger);
	if (holder != 0 && holder != own->node)
		ctl_complain("node %u has this card's address: give another address", holder);
	return holder != 0 ||
	       (ctl_query(daemon->config->cluster, &ask, 1, GLANCE, take_card) == QR_OK &&
		qr_ip_is_same(in_use, own->ip) && submit(daemon->ledger, own->node, own));
}

static bool announce(const struct ctl_daemon *daemon)
{
	struct search search = {.own = dp_config_node(daemon->config, daemon->node)};
	const struct ctl_state *state = ctl_ledger_lock(daemon->ledger);
	const struct ctl_state_node *known = ctl_state_find_node(state, daemon->node);
	bool is_out =
		ctl_state_later(state) != 0 ||
		(known != NULL && (known->is_gone || known->generation > search.own->generation));
	/* The node still answers at its loopback address, but is no copy of itself. */
	bool is_exposed = known != NULL && qr_ip_is_same(known->host.ip, search.own->loopback);
	bool has_new_card = known != NULL && daemon->config->profile != DP_PROFILE_DEV &&
			    qr_ip_is_same(known->host.ip, search.own->host_ip) &&
			    !qr_ip_is_same(known->link, search.own->ip);
	bool was_restored = known != NULL && known->host.port == 0;

	if (known != NULL)
		note(&search, known->host.ip, known->host.port);
	ctl_ledger_unlock(daemon->ledger);
	if (is_out)
		return true; /* the keeper says so */
	if (is_exposed || was_restored) {
		return submit(daemon->ledger, daemon->node, search.own) &&
		       advertise(daemon, search.own);
	}
	if (!search.answered)
		ask_peers(daemon, &search);
	if (!search.answered)
		return false;
	if (search.elsewhere.port != 0)
		return move(daemon, &search);
	return advertise(daemon, search.own) && (!has_new_card || move_card(daemon, search.own));
}

bool ctl_announce_own_address(const struct ctl_daemon *daemon)
{
	enum qr_error error = ctl_ledger_catch_up(daemon->ledger, GLANCE);
	const char *line;
	char *lines;
	char *rest;

	if (error != QR_OK || !announce(daemon))
		return error == QR_NOT_FOUND; /* there is no control log */
	lines = ctl_seed_compare(ctl_ledger_lock(daemon->ledger), daemon->config, daemon->node);
	ctl_ledger_unlock(daemon->ledger);
	for (rest = lines; (line = strsep(&rest, "\n")) != NULL && line[0] != '\0';)
		ctl_complain("%s: %s", daemon->config->source, line);
	free(lines);
	return true;
}

void ctl_announce_names(const struct ctl_daemon *daemon)
{
	for (uint32_t i = 0; i < daemon->config->node_count; i++) {
		const struct dp_node_config *node = &daemon->config->nodes[i];
		struct qr_ip ip = dp_hosts_address(node, node->host_ip);
		char text[INET6_ADDRSTRLEN];
		char *command;
		char *answer;

		/* The local node restarts only for an address that this daemon has moved to. */
		if (node->named == 0 || qr_ip_is_none(ip) ||
		    (node->node == daemon->node && !qr_ip_is_same(ip, node->host_ip)))
			continue;
		command = ctl_heap_print("node resolved %u %s", node->node, qr_ip_print(ip, text));
		answer = ctl_admin_ask_node(daemon->config->run_dir, daemon->node, command, GLANCE);
		free(command);
		if (answer == NULL)
			return;
		free(answer);
	}
}

/* ---- the history ---- */

void ctl_announce_history(const struct ctl_daemon *daemon)
{
	const struct ctl_state *state = ctl_ledger_lock(daemon->ledger);
	uint64_t origin = ctl_history_origin();
	uint64_t recorded = ctl_state_origin(state);
	json_t *args;

	ctl_ledger_unlock(daemon->ledger);
	if (recorded == origin ||
	    (origin == 0 && (recorded != STORE_ORIGIN_UNCLAIMED || !ctl_history_is_known())))
		return;
	args = json_pack("{s:o, s:b, s:s*}", "origin",
			 json_sprintf("%016llx", (unsigned long long)origin), "trial",
			 ctl_history_has(QR_HISTORY_TRIAL), "cluster",
			 ctl_history_has(QR_HISTORY_REPLACES) ? daemon->config->cluster : NULL);
	/* The version follows from the nodes' level, so the daemon needs a picture of them. */
	ctl_watch_release(daemon->watch, ctl_watch_take(daemon->watch));
	if (ctl_ledger_version(daemon->ledger) >= CTL_STATE_VERSION_REVISIONS)
		ctl_json_set(args, "revoke", json_true());
	(void)write_record(daemon->ledger, daemon->node, "cluster.restore", args);
}

/* The peer as the local node knows it: from its list of nodes, or else from the configuration. */
static bool find_peer(const struct dp_config *config, const char *listed, qr_node number,
		      struct dp_node_config *ret_peer)
{
	const struct dp_node_config *section = dp_config_node(config, number);
	char *copy = ctl_heap_print("%s", listed);
	struct store_node told = {0};
	char *rest = copy;

	for (char *line; told.node != number && (line = dp_lines_line(&rest)) != NULL;) {
		if (!dp_lines_read_node(line, &told))
			told.node = 0;
	}
	free(copy);
	*ret_peer = section != NULL ? *section : (struct dp_node_config){0};
	if (told.node == number && (told.host_port != ret_peer->host_port ||
				    !qr_ip_is_same(told.host_ip, ret_peer->host_ip))) {
		*ret_peer = (struct dp_node_config){.node = number,
						    .host_ip = told.host_ip,
						    .host_port = told.host_port,
						    .ip = told.ip};
	}
	if (told.node == number)
		ret_peer->generation = told.generation;
	return ret_peer->host_port != 0;
}

bool ctl_announce_peer_addresses(struct ctl_ledger *ledger, const struct dp_config *config,
				 qr_node own, const char *listed)
{
	const struct dp_node_config *section = dp_config_node(config, own);
	struct dp_node_config *peers = ctl_heap_take(QR_NODE_MAX, sizeof(*peers));
	struct dp_ask *asks = ctl_heap_take(QR_NODE_MAX, 2 * sizeof(*asks)); /* in use, recorded */
	const struct ctl_state *state = ctl_ledger_lock(ledger);
	size_t count = 0;
	bool is_done;

	for (uint32_t i = 0; i < ctl_state_node_count(state); i++) {
		const struct ctl_state_node *known = ctl_state_node(state, i);
		struct dp_node_config *peer = &peers[count];

		/* Beside a real address, a loopback address is only the file's default. */
		if (known->node == own || known->is_gone ||
		    !find_peer(config, listed, known->node, peer) ||
		    peer->generation != known->generation || qr_ip_is_none(peer->host_ip) ||
		    qr_ip_is_loopback(peer->host_ip) != qr_ip_is_loopback(section->host_ip) ||
		    (peer->host_port == known->host.port &&
		     qr_ip_is_same(peer->host_ip, known->host.ip)))
			continue;
		asks[2 * count] = status_ask(known->node, peer->host_ip, peer->host_port);
		asks[2 * count + 1] = status_ask(known->node, known->host.ip, known->host.port);
		count++;
	}
	ctl_ledger_unlock(ledger);
	is_done =
		count == 0 || ctl_query(config->cluster, asks, 2 * count, PATIENCE, NULL) == QR_OK;
	for (size_t i = 0; is_done && i < count; i++) {
		if (asks[2 * i].done && !asks[2 * i + 1].done)
			is_done = submit(ledger, own, &peers[i]);
	}
	free(asks);
	free(peers);
	return is_done;
}

void ctl_announce_generations(const struct ctl_daemon *daemon, const char *listed)
{
	char *copy = ctl_heap_print("%s", listed);
	struct store_node told;
	char *rest = copy;

	for (char *line;
	     (line = dp_lines_line(&rest)) != NULL && dp_lines_read_node(line, &told);) {
		qr_group recorded =
			ctl_state_generation(ctl_ledger_lock(daemon->ledger), told.node);
		json_t *args;

		ctl_ledger_unlock(daemon->ledger);
		if (told.generation <= recorded)
			continue;
		args = addresses_of(&(struct dp_node_config){.node = told.node,
							     .host_ip = told.host_ip,
							     .host_port = told.host_port,
							     .ip = told.ip});
		ctl_json_set(args, "generation", ctl_json_whole(told.generation));
		if (write_record(daemon->ledger, daemon->node, "node.adopt", args) != QR_OK)
			break;
	}
	free(copy);
}
