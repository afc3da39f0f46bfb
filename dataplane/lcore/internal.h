/*
 * The objects of a hosting process and who owns them:
 *
 *   process   has hosted nodes, lcores, the pool and the fabric; the main thread's
 *   host      one hosted node: its data directory, ports, routes, published configuration
 *   runner    one replication core of a host: the pure core, its disk ring, its armed buffers, its
 *             inboxes. After start it belongs to the lcore that polls it.
 *   lcore     a polling thread: runners and pollers in turn
 *
 * What crosses threads, and how:
 *   inboxes            single-producer single-consumer rings of mbufs, one per pair of cores
 *   host.published     RCU (QSBR): main thread publishes, every turn copies; also the roster
 *   runner.settled     an atomic: the roster that the runner has carried out
 *   runner.recovered ... atomics written by the lcore, read by others
 *   runner.denials     a ring: the lcore puts, the main thread takes
 *   runner.layouts_fetched  an atomic and an eventfd: the inbox holds a peer's layout
 *   runner.views       sequence locks
 *   process.stopping   an atomic that a signal handler may set
 */
#ifndef DP_LCORE_INTERNAL_H
#define DP_LCORE_INTERNAL_H

#include "consensus/base/assert.h"
#include "consensus/base/prng.h"
#include "dataplane/host/clock.h"
#include "dataplane/lcore/environment.h"
#include "dataplane/lcore/handover.h"
#include "dataplane/lcore/host.h"
#include "dataplane/lcore/idle.h"
#include "dataplane/lcore/memory.h"
#include "dataplane/lcore/observe.h"
#include "dataplane/lcore/plan.h"
#include "dataplane/lcore/recalls.h"
#include "dataplane/lcore/seqlock.h"
#include "dataplane/port/port.h"
#include "dataplane/port/vdev.h"
#include "storage/io/io.h"

#include <semaphore.h>

#define DP_POLLERS_MAX 8     /* of a lcore */
#define DP_HANDOVER_SIZE 512 /* mbufs underway from one core of a node to another */
#define DP_RING_SIZE 1024    /* of an in-process endpoint */
#define DP_DISK_BATCH 64
#define DP_DENIALS_WAITING 32u /* of a core, for the main thread; a power of two */

/** How to reach a peer. */
struct dp_route {
	uint8_t port; /* position in host.ports */
	uint16_t udp_base;
	struct qr_ip ip;
};

struct dp_runner;
struct dp_host_layout;	 /* layout.c */
struct dp_host_roster;	 /* roster.c */
struct dp_host_nodes;	 /* nodes.c */
struct dp_host_security; /* security.c */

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
	bool support_is_unsaved; /* support.c, like the next two */
	uint8_t daemon_level;
	qr_ns daemon_heard_ns;

	uint32_t port_count;
	struct dp_port *ports[DP_PORTS_MAX];
	struct dp_vdev *vdevs[DP_PORTS_MAX]; /* of the port at the same position, or NULL */
	struct dp_route routes[QR_NODE_MAX + 1];
	uint16_t card_peer_port;			 /* 0: the node has no card */
	qr_nodes full_paths[DP_PORT_CORES_MAX];		 /* as in struct dp_core_config */
	struct dp_disk_use disk_uses[DP_PORT_CORES_MAX]; /* likewise */
	uint8_t disk_state;				 /* likewise */

	struct dp_host_nodes *nodes;   /* what it was told of the cluster's nodes */
	struct dp_host_roster *roster; /* the logs that it knows */
	struct dp_host_layout *layout; /* both, as it offers them to its peers */
	struct dp_host_security *security;

	struct dp_published *published;	 /* RCU */
	struct dp_published versions[2]; /* the one in force and the one before */
	struct dp_runner *runners;	 /* its cores, config.cores of them */
};

/** Datagrams of one turn for one port. */
struct dp_batch {
	unsigned count;
	struct rte_mbuf *mbufs[DP_BURST];
	struct dp_address to[DP_BURST];
};

struct dp_denials {
	qr_ns look_at_ns;
	uint32_t put; /* atomics: so many, ever */
	uint32_t taken;
	struct dp_denial list[DP_DENIALS_WAITING];
};

struct dp_runner {
	struct dp_core *core;
	struct dp_host *host;
	uint8_t number; /* of the core in its node */
	uint8_t cores;
	uint32_t datagram_bytes; /* the largest of any kind */
	struct rte_mempool *pool;
	struct store_io *io;
	struct store_journal_file journal; /* the main thread opens it; fd 0: not yet */
	struct dp_memory memory;
	struct dp_memory sparse; /* what its groups need */
	struct qr_arena arena;

	unsigned armed; /* tx[0..armed) have a buffer */
	struct dp_tx tx[DP_BURST];
	struct dp_batch batches[DP_PORTS_MAX];
	unsigned pending_count; /* operations that the disk ring had no room for */
	struct store_op pending[DP_DISK_BATCH];
	struct rte_ring *inboxes[DP_PORT_CORES_MAX]; /* from core i of the same node */
	struct dp_published published;		     /* this turn's copy */
	qr_ns host_poll_at_ns[DP_PORTS_MAX];
	qr_ns received_at_ns[DP_PORTS_MAX];
	qr_ns busy_at_ns;
	qr_ns decide_at_ns;
	qr_ns write_ns;		 /* how long the latest durable write took */
	uint32_t durable_writes; /* pending or in flight */
	qr_ns tick_at_ns;
	qr_ns disk_at_ns;
	qr_ns network_at_ns;
	qr_ns wake_at_ns;
	qr_ns segments_at_ns;
	uint64_t segments_after; /* disk operations, when they were last counted */
	bool told_to_stop;
	int wake_fd;		   /* the process's */
	uint64_t attached_version; /* of the roster that the disk ring knows */
	uint32_t attached_count;
	qr_group *attached; /* groups that it knows; as many as the core has places */
	struct dp_recall_sockets recalls;

	/* Read by other threads. */
	struct dp_runner_counters counters;
	struct qr_histogram device_writes;
	struct qr_histogram device_reads;
	uint32_t view_next;
	uint32_t view_count;		/* places that ever had a group */
	struct dp_seqlock *views;	/* one a group of this core */
	uint64_t compaction_bytes;	/* dp_core_compaction_bytes, */
	uint64_t compaction_peak_bytes; /* and its second result */
	bool recovered;
	bool stopped;
	uint64_t settled;	   /* the version of the roster that was carried out last */
	uint64_t scrub_ended;	   /* dp_core_scrub_ended, when all views say the same */
	uint32_t heard;		   /* dp_core_heard */
	uint32_t network;	   /* dp_core_network, */
	uint32_t logged_network;   /* and what the main thread last said of it */
	uint64_t conditions;	   /* as in struct dp_core_view, like `is_slow` */
	uint64_t round_conditions; /* those of the views that this round has renewed so far */
	bool is_slow;
	uint32_t ready_segments;
	uint64_t dropped_segments;
	uint64_t layouts_fetched;
	uint64_t polls_seen; /* by dp_process_is_turning: the main thread's */
	struct dp_denials denials;
} __rte_cache_aligned;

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
/** Its cores: arenas, groups, inboxes. */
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
/** The keys or the policy have changed. */
void dp_host_publish_security(struct dp_host *host);
void dp_host_close_security(struct dp_host *host);
/** In the poll loop. While nobody takes them they stay with the core, which counts them. */
void dp_runner_pass_denials(struct dp_runner *runner, qr_ns now_ns);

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
/** In the poll loop: wake the main thread if the core has fetched a layout. */
void dp_runner_pass_layout(struct dp_runner *runner);

/* ---- attach.c: the disk ring of a runner follows the roster ---- */

/** At the beginning of a turn: the ring knows the groups before the core does. */
void dp_runner_attach(struct dp_runner *runner);
/** The core has let go of what is not here any more: so does the ring. */
void dp_runner_settle(struct dp_runner *runner);

/* ---- links.c: its ports and routes ---- */

QR_MUST_USE enum qr_error dp_host_open_ports(struct dp_host *host, struct dp_problem *problem);
void dp_host_close_ports(struct dp_host *host);
/** A node has come or moved. No core sends to it yet, or it is where nobody hears it. */
void dp_host_route(struct dp_host *host, qr_node peer);
/** Pass the ports' hints that a peer has ended on to the core. @return whether there were any. */
bool dp_runner_tell_gone(struct dp_runner *runner, qr_ns now_ns);

/* ---- network.c ---- */

void dp_runner_check_network(struct dp_runner *runner, qr_ns now_ns);

/* ---- runner.c: one core in the loop ---- */

/** The disk ring, in the thread that will use it. */
QR_MUST_USE enum qr_error dp_runner_start(struct dp_runner *runner,
					  const struct dp_process *process,
					  struct store_problem *problem);
void dp_runner_end(struct dp_runner *runner);
/** Positions whose views say something; from any thread. */
static inline uint32_t dp_runner_places(const struct dp_runner *runner)
{
	return __atomic_load_n(&runner->view_count, __ATOMIC_RELAXED);
}
/** One turn. @return whether there was work. */
bool dp_runner_turn(struct dp_runner *runner, qr_ns now_ns, uint32_t random);

/* ---- loop.c ---- */

/** The thread of a lcore; `context` is its struct dp_lcore. */
int dp_lcore_run(void *context);

#endif
