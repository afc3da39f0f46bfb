/*
 * A picture of the cluster, put together from what each replication core says of itself. Nodes that
 * do not answer are in it as such.
 */
#ifndef CTL_CLUSTER_CLUSTER_H
#define CTL_CLUSTER_CLUSTER_H

#include "control/shared/cluster/sync.h"
#include "control/shared/cluster/target.h"

#include "consensus/wire/client.h"
#include "consensus/wire/level.h"
#include "consensus/wire/rows.h"

#define CTL_CLUSTER_CORES_MAX 16
#define CTL_CLUSTER_MADE_FIRST 65536 /* groups from here on were made while running */

struct ctl_core {
	bool answered;
	bool refused;			 /* nothing listens there */
	enum qr_error strange;		 /* as in dp_ask */
	uint8_t network;		 /* enum wire_network */
	struct wire_status_reply status; /* its counters, and how many groups it has */
	uint32_t row_count;		 /* of those groups, how many it has reported */
};

struct ctl_member {
	struct wire_endpoint endpoint;
	bool has_health;	   /* it has sent a page of rows */
	bool is_unsupported;	   /* it answers, but runs a release before 0.5.0 */
	qr_nodes foreign;	   /* its peers that belong to another history */
	struct wire_level level;   /* zeros if it has not answered */
	struct wire_delays delays; /* likewise; the worst of its cores */
	struct wire_health health; /* of the node; that of its groups is in the replicas */
	struct ctl_core cores[CTL_CLUSTER_CORES_MAX];
};

/** A group on a node. */
struct ctl_replica {
	qr_node node;
	struct wire_status_group group;
	bool knows_members;
	bool has_consumers;
	bool tells_settings; /* false for release 0.5.0, which sends neither of the next two */
	uint32_t settings_sum;
	uint64_t revision;
	qr_index members_index;
	uint8_t machine; /* enum wire_machine_health */
	struct wire_health_group health;
	qr_nodes behind; /* of a leader: its followers that are not in sync */
};

/** What the looks so far have shown of a group's followers. */
struct ctl_group_sync {
	qr_group group;
	struct ctl_sync sync;
};

struct ctl_cluster {
	char name[WIRE_NAME_MAX + 1];
	char run_dir[DP_CONFIG_DIRECTORY_MAX]; /* where nodes of a machine meet; "": they do not */
	uint8_t cores;			       /* of each node, as configured */
	char *endpoints; /* with host names, to resolve again when no member answers; or NULL */
	uint32_t member_count;
	struct ctl_member members[CTL_TARGET_NODES_MAX];
	uint32_t partition_count;
	struct wire_partition *partitions; /* ascending by group */
	bool is_described;		   /* by a node: it is asked again at each look, */
	bool is_just_described;		   /* but for the first one */
	bool is_outside;  /* of a NAT, so the members have their advertised addresses */
	uint64_t version; /* of that description */
	uint32_t replica_count;
	uint32_t replica_room;
	struct ctl_replica *replicas; /* ascending by group, then by node */
	uint32_t sync_count;
	struct ctl_group_sync *syncs; /* ascending by group; NULL before the first look */
};

/** To be given to ctl_cluster_destroy, which takes NULL. */
struct ctl_cluster *ctl_cluster_create(void);
void ctl_cluster_destroy(struct ctl_cluster *cluster);
/** Nodes and logs as configured; nobody is asked. */
void ctl_cluster_configure(struct ctl_cluster *cluster, const struct ctl_target *target);
/**
 * Nodes and logs, as any node that answers knows them; else as configured. What is wrong has been
 * told when not OK.
 */
enum ctl_exit ctl_cluster_discover(struct ctl_cluster *cluster, const struct ctl_target *target,
				   qr_ns timeout);
/** In the place of what was known of its group, or of the node. */
void ctl_cluster_add(struct ctl_cluster *cluster, const struct wire_partition *partition);
void ctl_cluster_add_node(struct ctl_cluster *cluster, const struct wire_endpoint *endpoint);
void ctl_cluster_drop_node(struct ctl_cluster *cluster, qr_node node);
/** Status of every core of every node. */
enum ctl_exit ctl_cluster_ask(struct ctl_cluster *cluster, qr_ns timeout);

/** Let a new picture continue an earlier one's measurement of the followers' lag. */
void ctl_cluster_continue(struct ctl_cluster *cluster, const struct ctl_cluster *earlier);
/** Count each follower that lacks a committed entry as behind, until later looks clear it. */
void ctl_cluster_doubt_followers(struct ctl_cluster *cluster);

/** Returns NULL if the cluster has no such node. */
const struct ctl_member *ctl_cluster_member(const struct ctl_cluster *cluster, qr_node node);
/** Cores of a member that answered. */
uint32_t ctl_cluster_present(const struct ctl_member *member);
/** The highest state of a member's cores; WIRE_NETWORK_STATES if it has not reported one. */
enum wire_network ctl_cluster_network(const struct ctl_member *member);
/** True if the member answers, but says that one of its cores reaches no peer. */
bool ctl_cluster_is_cut_off(const struct ctl_member *member);
qr_nodes ctl_cluster_nodes(const struct ctl_cluster *cluster);
/** The nodes of which at least one core has answered. */
qr_nodes ctl_cluster_answering(const struct ctl_cluster *cluster);
/** The nodes that report other [log] sections than the first one, which is among `ret_same`. */
qr_nodes ctl_cluster_other_sections(const struct ctl_cluster *cluster, qr_nodes *ret_same);
/** Whether no node answers. Logs that were made while they ran are not known then. */
bool ctl_cluster_is_silent(const struct ctl_cluster *cluster);
/** True if enough nodes have answered to conclude that a log which is not listed does not exist. */
bool ctl_cluster_lists_all_logs(const struct ctl_cluster *cluster);
/** Tell that too few nodes answer to say whether a log or a group (`kind`) exists. */
void ctl_cluster_complain_of_doubt(const struct ctl_cluster *cluster, const char *kind,
				   const char *name);
/** Whether the node belongs to a log: one that is on standby only may have never been started. */
bool ctl_cluster_uses(const struct ctl_cluster *cluster, qr_node node);
/** The partition of a group; NULL: not known (the control group, or a newer log). */
const struct wire_partition *ctl_cluster_partition(const struct ctl_cluster *cluster,
						   qr_group group);
/** Whether there is such a log; if not that has been told, with the nearest name. */
bool ctl_cluster_has_log(const struct ctl_cluster *cluster, const char *name);
/** For each replica of the group. They lie side by side, and there may be thousands of others. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `replica` is declared */
#define CTL_FOR_REPLICAS(replica, cluster, group)                                                  \
	for (const struct ctl_replica *replica = ctl_cluster_next((cluster), (group), NULL);       \
	     (replica) != NULL; (replica) = ctl_cluster_next((cluster), (group), (replica)))
/* NOLINTEND(bugprone-macro-parentheses) */
/** @param after  NULL: the first. @return NULL: there is no more. */
const struct ctl_replica *ctl_cluster_next(const struct ctl_cluster *cluster, qr_group group,
					   const struct ctl_replica *after);
/** True if the replica at this position is the first of its group. */
bool ctl_cluster_begins_group(const struct ctl_cluster *cluster, uint32_t replica);
/** The number of groups of which a replica has answered. */
uint32_t ctl_cluster_count_groups(const struct ctl_cluster *cluster);
/** A group on a node, or NULL. */
const struct ctl_replica *ctl_cluster_replica(const struct ctl_cluster *cluster, qr_group group,
					      qr_node node);
/** False if the replica's store has a problem, or its node's disk stalls or fails. */
bool ctl_cluster_can_store(const struct ctl_cluster *cluster, const struct ctl_replica *replica);
/** What a replica reports of another node. Returns NULL if it does not, or is NULL itself. */
const struct wire_status_peer *ctl_cluster_peer(const struct ctl_replica *replica, qr_node node);
/** True if the replica reports that it has no contact with this node. */
bool ctl_cluster_misses(const struct ctl_replica *replica, qr_node node);
/** The replica that claims to lead in the highest term, even if it is cut off; or NULL. */
const struct ctl_replica *ctl_cluster_claimant(const struct ctl_cluster *cluster, qr_group group);
/** True if the replica itself reports this leader, in the same term. */
bool ctl_cluster_follows(const struct ctl_replica *replica, const struct ctl_replica *leader);
/** The replica that leads the group, as a commit quorum of its voters says; NULL: none. */
const struct ctl_replica *ctl_cluster_leader(const struct ctl_cluster *cluster, qr_group group);
/**
 * Who belongs to the group, as its leader says, or without one the replica with most of the log
 * that knows it. NULL: nobody who answers does.
 */
const struct qr_configuration *ctl_cluster_members(const struct ctl_cluster *cluster,
						   qr_group group);
/** What the group's leader knows of a member; NULL: it did not say, or is NULL itself. */
const struct wire_health_peer *ctl_cluster_follower(const struct ctl_replica *leader, qr_node node);
/** How much of the log the member lacks, as its leader knows; or WIRE_LAG_UNKNOWN. */
uint64_t ctl_cluster_lag(const struct ctl_replica *leader, qr_node node);
/** What a replica is, in a word: its role in consensus, or learner, or on standby. */
const char *ctl_cluster_role(const struct ctl_cluster *cluster, const struct ctl_replica *replica);

#define CTL_ROLE_FOLLOWER 0
#define CTL_ROLE_LEADER 3

#endif
