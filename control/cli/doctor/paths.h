/* `quorate doctor --network`. A path leads from a core of one node to the same core of another. */
#ifndef CTL_CLI_DOCTOR_PATHS_H
#define CTL_CLI_DOCTOR_PATHS_H

#include "control/cli/options.h"
#include "control/shared/cluster/health.h"

struct ctl_path {
	const struct wire_endpoint *from;
	qr_node to;
	uint8_t core;
	const struct ctl_path *back;
	bool is_abandoned;	       /* the sender stopped answering during the test */
	struct wire_path_reply sender; /* its latest reply */
	uint64_t handed_over_before;
	struct wire_series small; /* the sender's counts of the small probes */
	uint32_t sent;		  /* small probes, and full ones if any of those passed */
	uint32_t arrived;
	uint32_t largest_bytes;

	/* The current series has `count` probes, which grow evenly from low_bytes to high_bytes. */
	uint32_t count;
	uint32_t low_bytes;
	uint32_t high_bytes;
};

struct ctl_paths {
	const char *cluster;
	qr_ns timeout;
	size_t count;
	struct ctl_path *paths; /* by sender, receiver and core; to free() */
};

/** Test the paths among these nodes. Returns false after printing the reason. */
bool ctl_paths_measure(struct ctl_paths *test, const struct ctl_cluster *cluster, qr_nodes nodes);
/** Append an object to `findings` for each fault of a node or a path. */
void ctl_paths_diagnose(const struct ctl_paths *test, const struct ctl_cluster *cluster,
			json_t *findings);
enum ctl_exit ctl_paths_run(struct ctl_options *options);

/** The size of the IP packet around a datagram on this path. */
static inline uint32_t ctl_path_mtu(const struct ctl_path *path, uint32_t datagram_bytes)
{
	struct qr_ip ip = path->sender.card.peer_port != 0 ? path->sender.card.ip : path->from->ip;

	return datagram_bytes + (qr_ip_is_v4(ip) ? QR_IPV4_UDP_BYTES : QR_IPV6_UDP_BYTES);
}

#endif
