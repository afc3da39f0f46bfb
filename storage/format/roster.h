/*
 * The records that a node keeps of partitions and of other nodes. Its files hold them
 * (storage/io/roster.h, nodes.h), and it exchanges them with its control daemon
 * (dataplane/lines/lines.h).
 */
#ifndef QR_STORE_FORMAT_ROSTER_H
#define QR_STORE_FORMAT_ROSTER_H

#include "consensus/base/codec.h"
#include "consensus/base/ip.h"
#include "consensus/base/log_settings.h"
#include "consensus/base/search.h"

#define STORE_ROSTER_NAME_MAX 63
#define STORE_ROSTER_LOGS_MAX QR_PARTITIONS_MAX
#define STORE_ROSTER_CLOSED_MAX (QR_PARTITIONS_MAX << 1)
#define STORE_ROSTER_BYTES_MAX ((size_t)STORE_ROSTER_LOGS_MAX * (112 + 16 * QR_SETTING_COUNT))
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
	/* The row of a section that commands gave only settings. The file decides the rest. */
	bool follows_file;
	struct qr_log_settings settings;
	uint64_t revision; /* of the settings; it only rises. 0 until the cluster confirms 0.6.0 */
};

/** Settings change only for a higher revision, whoever offers them. */
static inline void store_roster_take_newer(struct store_roster_log *log,
					   const struct store_roster_log *offered)
{
	if (offered->revision > log->revision) {
		log->settings = offered->settings;
		log->revision = offered->revision;
	}
}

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

struct store_roster {
	uint64_t serial;     /* of the latest store_roster_save; 0: none yet */
	qr_group lost_below; /* what is missing of these was lost with the node's data */
	uint64_t timeline;   /* of the cluster's archive; 0: that is off */
	uint32_t log_count;
	uint32_t closed_count;
	struct store_roster_log *logs;	   /* ascending; room for STORE_ROSTER_LOGS_MAX */
	struct store_roster_range *closed; /* ascending, apart; room for STORE_ROSTER_CLOSED_MAX */
};

/** NULL: it does not stand in `logs`. */
struct store_roster_log *store_roster_log_of(const struct store_roster *roster, qr_group group);
bool store_roster_is_closed(const struct store_roster *roster, qr_group group);
/** It stands in `logs` in order. There is room. */
void store_roster_add(struct store_roster *roster, const struct store_roster_log *log);
/** `to` has room for everything. */
void store_roster_copy(struct store_roster *to, const struct store_roster *from);
/** Its number is used up, whether it stands in `logs` or not. The lowest may be forgotten for it.
 */
void store_roster_close(struct store_roster *roster, qr_group group);
/** The same for a range of groups. @return whether the roster has changed. */
bool store_roster_close_range(struct store_roster *roster, struct store_roster_range range);

/** The version of the layout that the roster holds. It is the upper 48 bits of the serial. */
uint64_t store_roster_version(const struct store_roster *roster);
/** A version that is not higher changes nothing. @return whether it was higher. */
bool store_roster_raise_version(struct store_roster *roster, uint64_t version);

/**
 * Add the other roster's deletions, logs, hosts and newer settings. Absence deletes nothing. The
 * order of merges matters only for different settings of revision 0, where the first roster wins.
 * The caller must recompute `waits` and `left`. Returns false if there are too many logs.
 */
QR_MUST_USE bool store_roster_merge(struct store_roster *roster, const struct store_roster *other);

/** `bytes` has room for STORE_ROSTER_BYTES_MAX. Returns the size. */
size_t store_roster_encode(const struct store_roster *roster, uint8_t *bytes);
/** `roster` has its room. Returns false if the bytes are no roster, and may have changed it. */
QR_MUST_USE bool store_roster_decode(struct qr_span bytes, struct store_roster *roster);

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
