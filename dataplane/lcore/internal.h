/*
 * The objects of a hosting process and who owns them:
 *
 *   process   has hosted nodes, lcores, the pool and the fabric; the main thread's
 *   host      one hosted node: its data directory, ports, routes, inboxes, published configuration
 *   runner    one replication core of a host: the pure core, its disk ring, its armed buffers.
 *             After start it belongs to the lcore that polls it.
 *   lcore     a polling thread: runners and pollers in turn
 *
 * What crosses threads, and how:
 *   inboxes            single-producer single-consumer rings of mbufs, one per pair of cores
 *   host.published     RCU (QSBR): main thread publishes, every turn copies; also the roster
 *   a runner           see runner.h
 *   process.stopping   an atomic that a signal handler may set
 */
#ifndef DP_LCORE_INTERNAL_H
#define DP_LCORE_INTERNAL_H

#include "consensus/base/age.h"
#include "consensus/base/assert.h"
#include "consensus/base/prng.h"
#include "dataplane/host/clock.h"
#include "dataplane/lcore/environment.h"
#include "dataplane/lcore/host.h"
#include "dataplane/lcore/idle.h"
#include "dataplane/lcore/plan.h"
#include "dataplane/lcore/runner.h"
#include "dataplane/port/port.h"
#include "dataplane/port/vdev.h"

#include <semaphore.h>

#define DP_POLLERS_MAX 8     /* of a lcore */
#define DP_HANDOVER_SIZE 512 /* mbufs underway from one core of a node to another */
#define DP_RING_SIZE 1024    /* of an in-process endpoint */

struct dp_host_layout;	 /* layout.c */
struct dp_host_roster;	 /* roster.c */
struct dp_host_nodes;	 /* nodes.c */
struct dp_host_security; /* security.c */
struct dp_host_witness;	 /* witness.c */

struct dp_host {
	struct dp_process *process;
	qr_node node;
	struct dp_node_config own;
	const struct dp_node_config *config; /* `own`: nodes come and go in that of the process */
	bool has_directory;
	struct store_directory directory;
	struct store_problem cause; /* of the latest error in that directory */
	uint32_t heard;		    /* of its incarnations, the highest that a peer has told of */
	struct {
		bool over;     /* what it shows is known, or nothing shows it */
		qr_nodes told; /* who was said to be waited for */
		qr_ns last_ns; /* when that was said */
	} founding;	       /* founding.c */
	struct {
		qr_ns eager_until_ns;
		qr_nodes told; /* the foreign peers that the operator knows of */
	} history;	       /* history.c */
	struct {
		struct dp_memory memory; /* without a base, the caches are private */
		struct qr_arena arena;
		uint64_t id;
		int fd;
	} shared; /* the cores' read caches, which the gateway maps: node.c */
	uint32_t incarnation;
	struct qr_leap leap;   /* as the directory has it */
	bool level_is_unsaved; /* level.c, like the next two */
	uint8_t daemon_level;
	qr_ns daemon_heard_ns;

	struct dp_links links;
	qr_nodes full_paths[DP_PORT_CORES_MAX];		 /* as in struct dp_core_config */
	struct dp_disk_use disk_uses[DP_PORT_CORES_MAX]; /* likewise */
	uint8_t disk_state;				 /* likewise */

	struct dp_host_nodes *nodes;   /* what it was told of the cluster's nodes */
	struct dp_host_roster *roster; /* the logs that it knows */
	struct dp_host_layout *layout; /* both, as it offers them to its peers */
	struct dp_host_security *security;
	struct dp_host_witness *witness; /* NULL: the node has none */

	struct dp_published *published;	 /* RCU */
	struct dp_published versions[2]; /* the one in force and the one before */
	struct dp_runner *runners;	 /* its cores, config.cores of them */
};

struct dp_lcore {
	struct dp_process *process;
	unsigned number;
	uint32_t runner_count;
	struct dp_runner **runners;
	uint32_t poller_count;
	struct {
		dp_poller call;
		void *context;
	} pollers[DP_POLLERS_MAX];
	struct dp_idler idler;
	struct qr_prng prng;
	struct pollfd *descriptors; /* what can wake it */
	uint32_t descriptor_count;
	enum qr_error start_error;
	struct store_problem start_problem;
} __rte_cache_aligned;

struct dp_process_keys {
	struct seal_keyring ring;
	uint64_t stamp;	 /* of the file, when it was read last */
	bool is_settled; /* it was read twice with that stamp */
	bool is_told;	 /* what is wrong with it */
	bool is_behind;	 /* the latest news was such a complaint */
};

struct dp_process {
	bool has_moved; /* a hosted node's name has another address than its sockets */
	struct dp_plan plan;
	struct dp_config config; /* a copy: the caller's may go */
	struct dp_budget budget;
	struct dp_process_keys keys;
	uint32_t denials_turn; /* the runner that is asked next, modulo their number */
	int wake_fd;	       /* an eventfd; -1: closed */
	struct dp_environment environment;
	struct rte_mempool *pool;
	struct dp_fabric *fabric;
	uint32_t host_count;
	struct dp_host *hosts;
	uint32_t runner_count;
	struct dp_runner *runners;
	struct dp_lcore *lcores; /* environment.lcore_count of them */
	uint32_t running;	 /* threads that were launched and not yet joined */
	sem_t started;		 /* posted by each thread when it can poll or has failed */
	sem_t released;		 /* posted for each of them when it may */
	sem_t ended;		 /* posted by each thread as its last act */
	bool has_semaphores;
	bool keeps_witness;
	void (*before_polling)(void *context);
	void *context;

	/* Atomics. */
	uint32_t stopped_runners;
	int stopping;  /* hand over and finish */
	int abandoned; /* leave now */
};

/** Return the result of a call to the store. If it is an error, `problem` gets host.cause. */
enum qr_error dp_host_explain(const struct dp_host *host, enum qr_error error,
			      struct dp_problem *problem);

/** Print the banner and the budget to standard output. */
void dp_process_show(const struct dp_process *process);

/* ---- node.c: a hosted node ---- */

/** Open its data directory. Before EAL: this is where most mistakes are found. */
QR_MUST_USE enum qr_error dp_host_open_directory(struct dp_host *host, struct dp_problem *problem);
/**
 * A start, by which peers tell this life of the node from earlier ones.
 * @param above  an incarnation that they have heard; 0: none is known.
 */
QR_MUST_USE enum qr_error dp_host_begin(struct dp_host *host, uint32_t above,
					struct dp_problem *problem);
/** Its cores: arenas and groups. */
QR_MUST_USE enum qr_error dp_host_build(struct dp_host *host, struct dp_problem *problem);
/** Takes half-built ones. */
void dp_host_close(struct dp_host *host);

/** Have every turn from now on see this; returns after a grace period. */
void dp_host_publish(struct dp_host *host, struct dp_published published);

/* ---- nodes.c: the nodes that it knows ---- */

/** What the node remembers of them becomes part of the configuration. Before the plan is made. */
QR_MUST_USE enum qr_error dp_host_load_nodes(struct dp_host *host, struct dp_problem *problem);
void dp_host_close_nodes(struct dp_host *host);

/* ---- keys.c, security.c: its keys and its policy ---- */

/** What the node remembers. Before the keys are loaded. */
QR_MUST_USE enum qr_error dp_host_load_policy(struct dp_host *host, struct dp_problem *problem);
/** The higher one of the configuration's and of what it was told. */
enum seal_mode dp_host_mode(const struct dp_host *host);
/** A missing or damaged key file is an error if a hosted node has a mode above off. */
QR_MUST_USE enum qr_error dp_process_load_keys(struct dp_process *process,
					       struct dp_problem *problem);
/** The first `security` of host.published, for the cores that are to be made; NULL without keys. */
void dp_host_begin_security(struct dp_host *host);
/** An empty node has adopted a history: refuse the tickets from before its restore. */
void dp_host_secure_history(struct dp_host *host);
/** The keys or the policy have changed. */
void dp_host_publish_security(struct dp_host *host);
void dp_host_close_security(struct dp_host *host);

/* ---- roster.c: the logs that it knows ---- */

/** Those of the configuration and what the node remembers, in force with the first turn. */
QR_MUST_USE enum qr_error dp_host_load_roster(struct dp_host *host, struct dp_problem *problem);
/** How many of those partitions a core has to host. */
uint32_t dp_host_count_hosted(const struct dp_host *host, uint8_t core);
/** Open their replicas, once the cores exist. */
QR_MUST_USE enum qr_error dp_host_open_replicas(struct dp_host *host, struct dp_problem *problem);
void dp_host_close_roster(struct dp_host *host);
/** The node's data was lost: so were logs that it is told of from here on (roster.c). */
QR_MUST_USE enum qr_error dp_host_lose_made(struct dp_host *host, struct dp_problem *problem);

/* ---- layout.c: what it exchanges with its peers ---- */

/** After the nodes and the roster are loaded. */
QR_MUST_USE enum qr_error dp_host_open_layout(struct dp_host *host, struct dp_problem *problem);
void dp_host_close_layout(struct dp_host *host);

/* ---- links.c: its ports, routes and inboxes ---- */

QR_MUST_USE enum qr_error dp_host_open_ports(struct dp_host *host, struct dp_problem *problem);
void dp_host_close_ports(struct dp_host *host);
/** A node has come or moved. No core sends to it yet, or it is where nobody hears it. */
void dp_host_route(struct dp_host *host, qr_node peer);

/* ---- loop.c ---- */

/** The thread of a lcore; `context` is its struct dp_lcore. */
int dp_lcore_run(void *context);

#endif
