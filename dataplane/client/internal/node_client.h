/*
 * A client inside a node's process: a state machine with a socket. The owner supplies the nodes'
 * addresses and the keys, so it needs no description, key file or daemon. One thread at a time.
 */
#ifndef DP_CLIENT_INTERNAL_NODE_CLIENT_H
#define DP_CLIENT_INTERNAL_NODE_CLIENT_H

#include "consensus/seal/ticket.h"
#include "dataplane/client/internal/protocol.h"

struct dp_node_client;

/** Errors: QR_IO, QR_NO_MEMORY. */
QR_MUST_USE enum qr_error dp_node_client_create(const char *cluster,
						struct dp_node_client **ret_client);
/** Accepts NULL. */
void dp_node_client_destroy(struct dp_node_client *client);
struct dp_client *dp_node_client_machine(const struct dp_node_client *client);
/** Whether datagrams may travel unsealed to nodes that have no key. */
void dp_node_client_allow_open(struct dp_node_client *client, bool is_allowed);
/** True if a node has refused the pass since the last call, or if there is none. */
bool dp_node_client_needs_pass(struct dp_node_client *client);
void dp_node_client_set_pass(struct dp_node_client *client, const struct seal_pass *pass,
			     qr_ns now_ns);
/** Take the datagrams that have arrived, and run their completions. Never blocks. */
void dp_node_client_receive(struct dp_node_client *client);
/** Send what is due. Returns the next deadline, and the descriptor to sleep on until then. */
qr_ns dp_node_client_flush(struct dp_node_client *client, int *ret_fd);

#endif
