/*
 * Carries a core's recalls to the archive's server on this machine. Only the core's thread calls.
 */
#ifndef DP_LCORE_RECALLS_H
#define DP_LCORE_RECALLS_H

#include "dataplane/node/core.h"

#include <poll.h>
#include <sys/un.h>

struct dp_recall_sockets {
	struct sockaddr_un address;
	size_t room_bytes; /* of each answer */
	qr_ns due_ns;	   /* of the next look at the sockets; UINT64_MAX: none is open */
	qr_ns active_ns;   /* when a socket was last opened or readable */
	struct pollfd sockets[DP_RECALLS_MAX];
	struct dp_recall_answer {
		uint8_t *data; /* mapped at the slot's first use, because most nodes never recall */
		size_t size_bytes;
		qr_ns until_ns;
	} answers[DP_RECALLS_MAX];
};

void dp_recall_sockets_init(struct dp_recall_sockets *recalls, const char *run_dir, qr_node node,
			    size_t stride_bytes);
/** Never blocks. Returns true if it had work. */
bool dp_recall_sockets_poll(struct dp_recall_sockets *recalls, struct dp_core *core, qr_ns now_ns);
/** Also accepts zeroed memory. */
void dp_recall_sockets_fini(struct dp_recall_sockets *recalls);

#endif
