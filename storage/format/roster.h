/*
 * The records that a node keeps of partitions and of other nodes. Its files hold them
 * (storage/io/roster.h, nodes.h), and it exchanges them with its control daemon
 * (dataplane/lines/lines.h).
 */
#ifndef QR_STORE_FORMAT_ROSTER_H
#define QR_STORE_FORMAT_ROSTER_H

#include "consensus/base/ip.h"
#include "consensus/base/log_settings.h"
#include "consensus/base/search.h"

#define STORE_ROSTER_NAME_MAX 63
#define STORE_ROSTER_LOGS_MAX QR_PARTITIONS_MAX
#define STORE_ROSTER_CLOSED_MAX (QR_PARTITIONS_MAX << 1)
#define STORE_ROSTER_VERSION_MAX (((uint64_t)1 << 48) - 1)

/** A partition. */
struct store_roster_log {
	qr_group group;
	uint32_t partition;
	char name[STORE_ROSTER_NAME_MAX + 1]; /* of the log */
	qr_nodes hosts;
	qr_nodes founders; /* members from the beginning */
	bool waits;	   /* this node has no say in it, founder or not, until a leader tells it */
	bool left;	   /* its replica was removed here, and what that promised is forgotten */
	struct qr_log_settings settings;
};

/** The numbers of deleted groups. Nothing is known about the numbers between two ranges. */
struct store_roster_range {
	qr_group first;
	qr_group last;
};

struct store_roster_ranges {
	const struct store_roster_range *ranges;
	uint32_t count;
};

/** The ranges must ascend. */
static inline bool store_roster_ranges_have(const struct store_roster_ranges *list, qr_group group)
{
	uint32_t at = QR_SEARCH(list->ranges, list->count, last, group);

	return at < list->count && list->ranges[at].first <= group;
}

/** All zeros: none. */
struct store_address {
	struct qr_ip ip;
	uint16_t port;
};

struct store_node {
	qr_node node;
	bool is_gone;	      /* for good, so it has no addresses */
	struct qr_ip host_ip; /* for clients */
	uint16_t host_port;
	struct qr_ip ip; /* on the device that links the nodes; none where there is no such */
	struct store_address advertise; /* as in the configuration */
	struct store_address advertise_control;
	qr_group generation; /* tells the holders of one number apart; 0 for the first */
};

/** True if `known` is newer: it describes a later holder of the number, or this one's removal. */
static inline bool store_node_is_stale(const struct store_node *node,
				       const struct store_node *known)
{
	if (node->generation != known->generation)
		return node->generation < known->generation;
	return known->is_gone && !node->is_gone;
}

/**
 * True if an earlier holder of a node's number may have voted in the group. A generation is drawn
 * from the counter of group numbers, so those are the groups below it. The node must begin such a
 * replica on standby and without hard state, as if it were that holder and had lost its disk.
 */
static inline bool store_node_inherits(qr_group generation, qr_group group)
{
	return group < generation;
}

#endif
