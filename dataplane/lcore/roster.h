/*
 * What a hosted node knows of the cluster's logs, between the files that keep it; nobody else
 * includes this. All of it is the main thread's.
 *
 *   roster.c        the list: seeded by the configuration, changed by commands, published to cores
 *   roster_check.c  whether a command can be followed
 *   replicas.c      the replicas that are here, and the admission of new ones
 */
#ifndef DP_LCORE_ROSTER_H
#define DP_LCORE_ROSTER_H

#include "dataplane/lcore/internal.h"

/** A replica that is here, or was a moment ago. */
struct dp_replica {
	bool is_new; /* the node does not remember it yet */
	bool closing;
	uint64_t without; /* closing: the first version of the roster that does not name it */
	struct store_roster_log log;
	struct store_extent segments;
	const struct store_journal_file *journal; /* of its core; NULL: there was none yet */
};

/** One that should be here, and could not be opened at the start. */
struct dp_replica_failure {
	qr_group group;
	char reason[128];
};

struct dp_host_roster {
	const struct dp_config *config; /* the process's, for the nodes' priorities */
	uint32_t seed_count;
	struct store_roster_log *seeds; /* logs of the configuration, ascending */
	struct store_roster saved; /* what the files say: logs that were made or changed since, */
	qr_ns save_again_ns;	   /* unless a save has failed: it is undone then; 0: none */
	struct store_roster next;  /* what they are to say */
	bool was_missing;	   /* at the start, the directory had no roster */
	bool has_new_revision;	   /* that the published layout lacks */
	uint32_t known_count;
	struct store_roster_log *known; /* both, as they are in force; ascending */

	uint32_t replica_count;
	uint32_t closing_count;
	uint32_t core_counts[DP_PORT_CORES_MAX]; /* of replicas */
	struct dp_replica **replicas;		 /* ascending */
	uint32_t failure_count;
	struct dp_replica_failure *failures; /* as many as can be known */

	uint64_t version;
	struct dp_roster published[2]; /* the one in force and the one before */
	struct dp_partition *partitions[2];
	struct store_roster_range *deleted[2];
};

/* ---- roster.c ---- */

/** True if a command has created the partition, or has taken its hosts from the file. */
bool dp_roster_is_changed(const struct dp_host_roster *roster, qr_group group);
/** True if an earlier holder of the node's number may have had a replica of the partition. */
bool dp_roster_is_inherited(const struct dp_host *host, const struct store_roster_log *log);
/** NULL: no log has the group. */
const struct store_roster_log *dp_roster_known(const struct dp_host_roster *roster, qr_group group);
/**
 * Adopt the settings of the known partitions that are offered with a higher revision, and nothing
 * else of the offers. Errors: QR_NO_SPACE, QR_IO.
 */
enum qr_error dp_roster_take_newer(struct dp_host *host, const struct store_roster_log *logs,
				   uint32_t count, struct dp_problem *problem);
/** Delete these groups and raise the layout's version, in one save. Errors: QR_NO_SPACE, QR_IO. */
enum qr_error dp_roster_close_ranges(struct dp_host *host,
				     const struct store_roster_ranges *deleted, uint64_t version,
				     struct dp_problem *problem);
/** Save and publish the timeline of the archive. Errors: QR_NO_SPACE, QR_IO. */
enum qr_error dp_roster_set_timeline(struct dp_host *host, uint64_t timeline,
				     struct dp_problem *problem);

/* ---- roster_check.c: errors are told in `problem`, with the next step ---- */

/** No log of the configuration has the name of one that was made. Errors: QR_CONFIG. */
enum qr_error dp_roster_check_names(const struct dp_config *config, qr_node node,
				    const struct store_roster *saved, struct dp_problem *problem);
/** No section has a group that the node remembers as another log's. Errors: QR_CONFIG. */
enum qr_error dp_roster_check_places(const struct dp_host_roster *roster, qr_node node,
				     struct dp_problem *problem);
/**
 * Whether there can be such a log. Only who hosts it has to be there: a founder may have left the
 * cluster since. Errors: QR_CONFIG.
 */
enum qr_error dp_roster_check_log(const struct dp_config *config,
				  const struct dp_host_roster *roster,
				  const struct store_roster_log *log, struct dp_problem *problem);
/** Against what the node knows already. Errors: QR_CONFIG; QR_NO_MEMORY  there are too many. */
enum qr_error dp_roster_check_known(const struct dp_host_roster *roster,
				    const struct store_roster_log *log, struct dp_problem *problem);

/* ---- replicas.c ---- */

/** NULL: it is not here. */
struct dp_replica *dp_replica_find(const struct dp_host_roster *roster, qr_group group);
/** How many of them the node would host, and does not yet. */
uint32_t dp_replicas_count_new(const struct dp_host *host, const struct store_roster_log *logs,
			       uint32_t count);
/** True if one flush of the whole file system is cheaper than the flushes of so many replicas. */
bool dp_replicas_share_flush(uint32_t count);
/** Create the folders of new logs together, if that pays. Returns true if everything is synced. */
bool dp_replicas_create(const struct dp_host *host, const struct store_roster_log *logs,
			uint32_t count);
/**
 * Make its folder and open what is in it.
 * @param lost  if nothing is there, it was lost, and is not new.
 * Errors: QR_NO_MEMORY  no place; those of the folder.
 */
enum qr_error dp_replica_open(struct dp_host *host, const struct store_roster_log *log, bool lost,
			      struct dp_problem *problem);
/** It was opened in vain: no core knows it. */
void dp_replica_undo(struct dp_host_roster *roster, qr_group group);
/** The next roster does not name it; its files go when the core has let go of it. */
void dp_replica_close(struct dp_host *host, struct dp_replica *replica);
/** Remove what was closed. @return whether some is left. */
bool dp_replicas_tend(struct dp_host *host);
void dp_replicas_fini(struct dp_host_roster *roster);

#endif
