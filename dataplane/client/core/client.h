/*
 * The objects behind the handles of quorate.h, and what the files of this folder share.
 */
#ifndef DP_CLIENT_CORE_CLIENT_H
#define DP_CLIENT_CORE_CLIENT_H

#include "consensus/seal/alias.h"
#include "dataplane/client/core/prefetcher.h"
#include "dataplane/client/internal/client.h"
#include "dataplane/client/net/udp.h"
#include "dataplane/client/quorate.h"

/* While the machine has no room for a question. A cancelled question makes room silently. */
#define DP_RETRY_NS 10000000u
#define DP_RECORD_MAX (UINT32_MAX / 4)
#define DP_LOG_BYTES (KAFKA_TOPIC_MAX_BYTES + 2) /* a name that is cut stays too long */

/** The settings producer.* and reader.*. */
struct dp_defaults {
	struct quorate_producer_options producer;
	struct quorate_reader_options reader;
};

/** The settings; NULL or 0: the default. */
struct quorate_config {
	char *endpoints;
	char *cluster;
	char *credentials_file;
	char *key_file;
	uint32_t datagram_bytes;
	uint32_t timeout_ms;
	bool ignores_signals;
	struct dp_defaults defaults;
	struct dp_credentials credentials;
};

/**
 * An object that its client serves after every turn, and closes in quorate_close. Embed it, set
 * the functions, and attach it.
 */
struct dp_task {
	/* Runs outside the machine's callbacks, so it may create and remove anything. */
	void (*serve)(void *context);
	/* When `serve` must run even if nothing arrives; UINT64_MAX: never. May be NULL. */
	qr_ns (*deadline)(const void *context);
	/* Must detach the task. The client closes tasks oldest first, before anything else. */
	void (*close)(void *context);
	/* What delays its appends or reads, for dp_admin_watch. May be NULL. */
	int (*trouble)(void *context);
	void *context;
	struct dp_task *previous, *next;
};

/** The result of an operation, with its reason, for a later call to report. */
struct dp_outcome {
	int error; /* QUORATE_AGAIN: the operation is running */
	struct dp_reason reason;
};

#define DP_UNREADY_PAUSE_NS (100 * QR_MS) /* between rounds while a node lacks logs */

#define DP_PROBES_MAX 8

/** Asks a node whether the client may see a log that its description lacks (lookup.c). */
struct dp_probe {
	char log[WIRE_NAME_MAX + 1];
	uint64_t round; /* the latest one that had ended when the node was asked */
	bool is_asked;
	bool is_denied;
};

/** The rounds that fetch the description (metadata.c). */
struct dp_metadata {
	uint64_t wanted;
	uint64_t started;
	uint64_t ended;
	enum dp_depth wanted_depth;
	qr_ns wanted_until_ns;
	qr_ns retry_ns;		   /* no question is asked before this time */
	struct dp_outcome outcome; /* of the round that ended last */
	qr_ns ended_ns;
	uint64_t stale_hints; /* of the machine, when the last round started */
	bool is_watched;      /* since then, a handle has looked for added partitions */

	/* the client's description */
	uint64_t version;
	uint64_t digest;
	uint64_t edition;	      /* counts the descriptions that were fetched */
	uint32_t *by_name;	      /* a hash table of the partitions' positions, each plus 1 */
	struct wire_policy *policies; /* by position; NULL: no log has one */
	qr_node source;
	qr_nodes witnesses; /* the nodes that answered in the last successful round, */
	qr_nodes unready;   /* apart from these, which may not know all logs yet */
	struct dp_probe probes[DP_PROBES_MAX];
	uint32_t next_probe; /* the one to reuse, modulo their number */

	/* the running round */
	enum dp_depth depth;
	qr_ns until_ns;
	qr_nodes asked;
	qr_nodes answered;
	qr_nodes incomplete;  /* of those that answered */
	qr_ns grace_until_ns; /* for the nodes that have not answered; 0 before the first answer */
	qr_node newest_from;
	bool is_newest_direct;		/* it answered at the address that the nodes announce */
	struct wire_description newest; /* its first page */
	struct quorate_partition *partitions; /* NULL until the round fetches the other pages */
	struct wire_policy *next_policies;
	uint32_t count;
};

/** What the program's polling thread has planned (background.c). */
struct dp_background {
	bool has_backlog;  /* of a state machine's events; the last of them is followed by a send */
	int bell;	   /* -1: there is no such thread */
	qr_ns wake_ns;	   /* the end of its sleep; 0: it will poll at once */
	bool has_rung;	   /* so the bell is readable */
	bool has_pipeline; /* a request has joined a long pipeline since the last plan */
	bool is_napping;   /* one had before that plan, so this sleep is short */
};

/** Everything of one client: the machine in memory of its own, the socket, what is open. */
struct quorate_client {
	char *cluster;	 /* its name */
	char *chosen_by; /* what led to the cluster; NULL: the program named its endpoints */
	struct dp_client *machine;
	struct dp_udp udp;
	int event_fd; /* of quorate_fd */
	struct dp_background background;
	qr_ns timeout_ns;
	pid_t process; /* that connected: a child that closes its copy does not end the sessions */
	bool is_interruptible;
	bool may_block;	 /* the latest wait has a timeout */
	bool is_in_turn; /* then a call of the program comes from one of its callbacks */
	struct dp_defaults defaults;
	dp_trouble_fn on_trouble; /* NULL: none */
	void *trouble_context;

	/* what is open */
	LIST_HEAD(, quorate_producer) producers;
	struct quorate_producer *interrupted_open; /* one of them, which the program never saw */
	LIST_HEAD(, quorate_reader) readers;
	uint32_t query_count;
	struct dp_task *first_task, *last_task;
	struct dp_task *next_task; /* while the tasks are served */

	/* connecting is the first lookup */
	struct dp_task connecting;
	struct dp_lookup_state first_lookup;
	struct dp_outcome connected;

	/* as last described */
	struct quorate_partition *partitions;
	size_t partition_count;
	struct quorate_node nodes[WIRE_DESCRIPTION_NODES];
	size_t node_count;
	struct dp_metadata metadata;
};

struct quorate_producer {
	struct quorate_client *client;
	LIST_ENTRY(quorate_producer) link;
	struct dp_producer *machine; /* NULL until `found` is QUORATE_OK */
	struct quorate_producer_options options;
	char log[DP_LOG_BYTES];
	uint32_t partition;

	/* quorate_append_wait */
	uint64_t awaited; /* sequence */
	uint64_t awaited_offset;
	int awaited_error;
	bool awaited_done;
	bool is_resumable; /* a signal ended the wait, and the program may still repeat the call */
	void *interrupted; /* then a copy of the awaited record */
	size_t interrupted_bytes;

	/* opening */
	bool has_records; /* they belong to the log that the machine has */
	struct dp_producer_config config;
	struct dp_task task;
	struct dp_lookup_state lookup;
	struct dp_outcome found;
};

struct quorate_reader {
	struct quorate_client *client;
	LIST_ENTRY(quorate_reader) link;
	struct dp_fetcher *machine; /* NULL until `found` is QUORATE_OK */
	quorate_batch_fn on_batch;
	void *user;
	char log[DP_LOG_BYTES];
	uint32_t partition;
	bool is_paused;

	/* opening */
	struct dp_fetcher_config config;
	struct dp_task task;
	struct dp_lookup_state lookup;
	struct dp_outcome found;
};

/** An option, or else the client's setting, or else the library's default. */
static inline uint32_t dp_first_set(uint32_t option, uint32_t setting, uint32_t otherwise)
{
	if (option != 0)
		return option;
	return setting != 0 ? setting : otherwise;
}

/* ---- client.c ---- */

/** dp_connect_start with the application's transport; NULL: with a socket. */
int dp_connect_through(const struct quorate_options *options, const struct dp_identity *identity,
		       const struct quorate_transport *transport,
		       struct quorate_client **ret_client);
/** Block until `client` is connected, and return it. Closes it on an error. */
int dp_connect_finish(struct quorate_client *client, struct quorate_client **ret_client);
/** An arena over fresh memory, of the size that `measured` used. NULL base: out of memory. */
struct qr_arena quorate_arena(const struct qr_arena *measured);

/* ---- wait.c ---- */

void dp_task_attach(struct quorate_client *client, struct dp_task *task);
/** Accepts a task that is not attached. */
void dp_task_detach(struct quorate_client *client, struct dp_task *task);
/** True if the program has not polled for so long that a machine would blame the cluster. */
bool dp_was_absent(const struct quorate_client *client, qr_ns gap_ns);

/** One turn of the machine and the tasks. UINT64_MAX: no limit. Errors: INTERRUPTED, IO. */
int dp_turn(struct quorate_client *client, qr_ns timeout_ns);

/** dp_wait without a limit. Only an interruptible client returns INTERRUPTED. */
int dp_block(struct quorate_client *client, dp_check_fn check, void *context);
/**
 * dp_block for a long wait that rarely sleeps, and would therefore miss most signals. It defers the
 * program's signal handlers until it sleeps or returns.
 */
int dp_block_busy(struct quorate_client *client, dp_check_fn check, void *context);

/* ---- metadata.c ---- */

/** Start or continue a round, if a lookup, a stale hint or the description's age calls for one. */
void dp_metadata_serve(struct quorate_client *client);
/** When dp_metadata_serve has work; UINT64_MAX: never. */
qr_ns dp_metadata_deadline(const struct quorate_client *client);
/** Ask for a round that starts after this call. @return its number. */
uint64_t dp_metadata_request(struct dp_metadata *metadata, enum dp_depth depth, qr_ns until_ns);
/** The machine's dp_locate_fn; `context` is the client. */
qr_nodes dp_metadata_locate(void *context, qr_group group);

/* ---- batches.c ---- */

/** Give an arena that has measured a mapping of that size. Returns false if memory is short. */
bool dp_arena_map(struct qr_arena *arena);
void dp_arena_unmap(void *base);

/* ---- lookup.c ---- */

/**
 * Find a log without blocking. Zero `lookup`, then call this at once and from `serve` until it
 * returns something other than QUORATE_AGAIN. It requests a new description only if the client does
 * not know the log, and ends within the client's timeout.
 *
 * @param ret_count  the number of partitions; dp_lookup_known returns each.
 * Errors: AGAIN; NOT_FOUND, only if a majority of the nodes has answered; NO_QUORUM, DENIED,
 *         TIMED_OUT, FOREIGN, ..., which set quorate_reason.
 */
int dp_lookup_log(struct quorate_client *client, struct dp_lookup_state *lookup, const char *log,
		  uint32_t *ret_count);
/** Likewise for one partition. @param ret_partition  borrowed until the next turn. */
int dp_lookup_partition(struct quorate_client *client, struct dp_lookup_state *lookup,
			const char *log, uint32_t partition,
			const struct quorate_partition **ret_partition);
/**
 * The first request to a partition that the lookup found has ended with `error`. If its log was
 * deleted, the name may belong to a new log by now: then the lookup starts again, but only once.
 * @return whether it does.
 */
bool dp_lookup_renew(struct dp_lookup_state *lookup, int error);
/** A partition as last described, borrowed until the next turn; NULL: unknown, or no replicas. */
const struct quorate_partition *dp_lookup_known(const struct quorate_client *client,
						const char *log, uint32_t partition);

/* ---- layout.c ---- */

/** A copy of the client's description; to free(). NULL: out of memory. */
struct quorate_layout *dp_layout_create(const struct quorate_client *client);
size_t dp_count_partitions(const struct quorate_partition *partitions, size_t count,
			   const char *log);

/* ---- error.c ---- */

/** What quorate_reason returns in this thread. */
struct dp_reason *quorate_own_reason(void);
/** Set this thread's reason. @return the error. */
#define DP_REFUSE(error, ...) ((int)dp_reason_give(quorate_own_reason(), error, __VA_ARGS__))
/** Set quorate_reason to the general text, unless `error` is OK or AGAIN. @return `error`. */
int dp_explain(int error);
/** Likewise, for an operation on a log: "cannot VERB 'LOG': ...". */
int quorate_explain(const struct quorate_client *client, int error, const char *verb,
		    const char *log);
/** Check a structure's `size` against its first version. Errors: CONFIG. */
int dp_check_size(size_t size, size_t least_bytes);
/** Check that a newer program has set no member beyond `own_bytes`. Errors: UNSUPPORTED. */
int dp_check_members(const void *given, size_t size, size_t own_bytes);
/** Store `error` with the present quorate_reason. */
void dp_outcome_set(struct dp_outcome *outcome, int error);
/** Restore quorate_reason. @return the error. */
int dp_outcome_report(const struct dp_outcome *outcome);
/** The same as a dp_check_fn, to wait for an outcome. */
int dp_outcome_check(void *outcome);

#endif
