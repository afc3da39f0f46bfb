/*
 * A pass without a daemon: made with the cluster's key, or given by a node of this machine. Of an
 * access it owns the keys that were read last, and the order in which nodes are asked.
 */
#include "dataplane/client/auth/access_internal.h"

#include "dataplane/host/listener.h"
#include "dataplane/keys/keys.h"
#include "dataplane/keys/local.h"

#include <stdio.h>
#include <unistd.h>

#define STAMP_NS (250 * QR_MS) /* between two looks at the key file */
#define LOCAL_MS 200
#define DOWN_NS (2000 * QR_MS) /* so long a closed port counts; a node that starts needs a moment */
#define LIFE_DEFAULT_MS 3600000u

/** A file that is gone or damaged leaves the keys that were read before, as it does at a node. */
static bool mint(struct dp_access *access, struct seal_pass *ret_pass)
{
	const struct dp_identity *identity = &access->identity;
	char subject[SEAL_SUBJECT_MAX + 1];
	struct dp_keys_problem problem;
	struct seal_ticket ticket;
	struct seal_keyring ring;

	access->stamp = dp_keys_stamp(identity->key_file);
	if (dp_keys_load(identity->key_file, &ring, &problem) == QR_OK) {
		access->ring = ring;
		seal_wipe(&ring, sizeof(ring));
	} else if (access->ring.count == 0) {
		if (access->stamp != 0 || identity->daemon_of != 0) {
			(void)dp_reason_give(&access->problem, QR_OK, "%s%s",
					     identity->daemon_of != 0 ? "" : NO_CREDENTIALS "; ",
					     problem.text);
		}
		return false;
	}
	(void)snprintf(subject, sizeof(subject), "%s:%u", identity->daemon_of != 0 ? "node" : "uid",
		       identity->daemon_of != 0 ? identity->daemon_of : geteuid());
	ticket = seal_ticket_of_key(subject);
	*ret_pass = dp_keys_pass(&access->ring, &ticket,
				 identity->life_ms != 0 ? identity->life_ms : LIFE_DEFAULT_MS);
	return true;
}

void dp_access_close_local(struct dp_access *access)
{
	if (access->local_fd >= 0)
		(void)close(access->local_fd);
	access->local_fd = -1;
}

/** Errors: those of dp_keys_local_ask; QR_AGAIN  the node still has time to answer. */
static enum qr_error ask_node(struct dp_access *access, uint32_t index, bool may_wait, qr_ns now_ns,
			      struct seal_pass *ret_pass)
{
	const struct wire_endpoint *node = &access->nodes[index];
	enum qr_error error;

	if (access->local_fd < 0) {
		error = dp_keys_local_connect(node->ip, node->port, &access->local_fd);
		if (error != QR_OK)
			return error;
		access->local_node = index;
		access->local_ns = now_ns;
	}
	error = dp_keys_local_take(access->local_fd, may_wait ? LOCAL_MS : 0, ret_pass);
	if (error == QR_TIMED_OUT && !may_wait && now_ns < access->local_ns + LOCAL_MS * QR_MS)
		return QR_AGAIN;
	dp_access_close_local(access);
	return error;
}

static bool ask_nodes(struct dp_access *access, bool may_wait, qr_ns now_ns,
		      struct seal_pass *ret_pass)
{
	uint32_t first = access->local_fd >= 0 ? access->local_node : 0;

	access->is_denied_locally &= first != 0;
	for (uint32_t i = first; i < access->node_count; i++) {
		struct wire_endpoint node = access->nodes[i];
		enum qr_error error = ask_node(access, i, may_wait, now_ns, ret_pass);

		if (error == QR_AGAIN)
			return false;
		if (error == QR_OK)
			return seal_start() == QR_OK;
		access->is_denied_locally |= error == QR_DENIED;
		if (error != QR_TIMED_OUT && error != QR_BUSY)
			continue;
		/* It is there, and slow: no verdict yet, and the others come first next time. */
		memmove(&access->nodes[i], &access->nodes[i + 1],
			(access->node_count - i - 1) * sizeof(node));
		access->nodes[access->node_count - 1] = node;
		access->refused_ns = 0;
		access->local_down_ns = now_ns;
		return false;
	}
	return false;
}

bool dp_access_has_node(const struct dp_access *access, const struct dp_place *place)
{
	for (uint32_t i = 0; i < access->node_count; i++) {
		if (access->nodes[i].port == place->port &&
		    qr_ip_is_same(access->nodes[i].ip, place->ip))
			return true;
	}
	return false;
}

void dp_access_note_closed(struct dp_access *access, const struct dp_place *place, qr_ns now_ns)
{
	if (access->source == SOURCE_NONE && dp_access_has_node(access, place) &&
	    dp_listener_is_local(place->ip))
		access->local_down_ns = now_ns;
}

bool dp_access_is_local_node_down(const struct dp_access *access, qr_ns now_ns)
{
	return access->identity.daemon_of == 0 && !access->is_denied_locally &&
	       access->local_down_ns != 0 && now_ns < access->local_down_ns + DOWN_NS;
}

/** Nodes give passes only in a secured cluster, and nobody on the network can deny that they do. */
static bool hears_of_security(const struct dp_access *access)
{
	for (uint32_t i = 0; i < access->node_count; i++) {
		struct seal_pass pass;
		enum qr_error error =
			dp_keys_local_ask(access->nodes[i].ip, access->nodes[i].port, 0, &pass);

		seal_wipe(&pass, sizeof(pass));
		if (error == QR_OK || error == QR_TIMED_OUT)
			return true;
	}
	return false;
}

void dp_access_watch_key(struct dp_access *access, qr_ns now_ns)
{
	uint64_t stamp = dp_keys_stamp(access->identity.key_file);

	access->stamp_ns = now_ns + STAMP_NS;
	if (stamp != access->stamp)
		access->look_ns = now_ns;
	if ((stamp != 0 || access->identity.daemon_of != 0) && dp_access_allows_open(access))
		access->is_secured = access->is_secured || hears_of_security(access);
}

bool dp_access_take_own_pass(struct dp_access *access, bool may_wait, qr_ns now_ns)
{
	struct seal_pass pass;

	if (access->identity.key_file != NULL && mint(access, &pass)) {
		access->source = SOURCE_KEY;
		dp_access_close_local(access);
	} else if (access->identity.daemon_of == 0 && ask_nodes(access, may_wait, now_ns, &pass)) {
		access->source = SOURCE_LOCAL;
	} else {
		return false;
	}
	return dp_access_take_pass(access, &pass, now_ns) == QR_OK;
}
