/*
 * What stands behind the handles of quorate.h. Not for users.
 */
#ifndef DP_CLIENT_LIBRARY_H
#define DP_CLIENT_LIBRARY_H

#include "dataplane/client/admin.h"
#include "dataplane/client/quorate.h"
#include "dataplane/client/udp.h"

/** The settings; NULL or 0: the default. */
struct quorate_config {
	char *endpoints;
	char *cluster;
	char *ticket;
	char *credentials_file;
	char *key_file;
	uint32_t datagram_bytes;
	uint32_t timeout_ms;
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
	/* Must detach the task. The client closes tasks oldest first, then producers and readers. */
	void (*close)(void *context);
	void *context;
	struct dp_task *previous, *next;
};

/** The search for a log in the cluster's description. It owns nothing, and needs no cancelling. */
struct dp_lookup {
	uint64_t round; /* the first description that is new enough; 0: none was requested yet */
	uint64_t seen;	/* the description that was searched last */
	qr_ns until_ns;
};

/** Everything of one client: the machine in memory of its own, the socket, what is open. */
struct quorate_client {
	struct dp_client *machine;
	struct dp_udp udp;
	int event_fd; /* of quorate_fd */
	qr_ns timeout_ns;
	pid_t process; /* that connected: a child that closes its copy does not end the sessions */
	uint8_t ticket[WIRE_TICKET_MAX];
	size_t ticket_bytes;
	struct quorate_producer *producers; /* open ones, for quorate_close */
	struct quorate_reader *readers;
	dp_trouble_fn on_trouble; /* NULL: none */
	void *trouble_context;

	/* as last described */
	struct quorate_partition *partitions;
	size_t partition_count;
	struct quorate_node *nodes;
	size_t node_count;
};

struct quorate_producer {
	struct quorate_client *client;
	struct quorate_producer *next;
	struct dp_producer *machine;
	char log[WIRE_NAME_MAX + 1];
	quorate_done_fn on_done;
	void *user;
	/* quorate_append_wait */
	uint64_t awaited; /* sequence; UINT64_MAX none */
	uint64_t awaited_offset;
	int awaited_error;
	bool awaited_done;
};

struct quorate_reader {
	struct quorate_client *client;
	struct quorate_reader *next;
	struct dp_consumer *machine;
	char log[WIRE_NAME_MAX + 1];
	quorate_batch_fn on_batch;
	void *user;
};

void dp_task_attach(struct quorate_client *client, struct dp_task *task);
/** Accepts a task that is not attached. */
void dp_task_detach(struct quorate_client *client, struct dp_task *task);

/** @return QUORATE_AGAIN while the caller has to wait; anything else ends the wait. */
typedef int (*dp_check_fn)(void *context);
/**
 * Poll until `check` returns a result. It runs first, and after every turn.
 * @param timeout_ms  0: only check, and do not poll; -1: no limit.
 * @return that result; AGAIN after the timeout; INTERRUPTED after a signal; IO. The last two set
 *         quorate_reason.
 */
int dp_wait(struct quorate_client *client, int timeout_ms, dp_check_fn check, void *context);

/**
 * Find a log without blocking. Zero `lookup`, then call this at once and from `serve` until it
 * returns something other than QUORATE_AGAIN. It requests a new description only if the client does
 * not know the log, and ends within the client's timeout.
 *
 * @param ret_count  the number of partitions; dp_lookup_known returns each.
 * Errors: AGAIN; NOT_FOUND, DENIED, TIMED_OUT, FOREIGN, ..., which set quorate_reason.
 */
int dp_lookup_log(struct quorate_client *client, struct dp_lookup *lookup, const char *log,
		  uint32_t *ret_count);
/** A partition as last described, borrowed until the next turn; NULL: unknown, or no replicas. */
const struct quorate_partition *dp_lookup_known(const struct quorate_client *client,
						const char *log, uint32_t partition);

/** An arena over fresh memory, of the size that `measure` says. NULL base: out of memory. */
struct qr_arena quorate_arena(const struct qr_arena *measured);
/** The partition as last described, asking once more if it is not there. */
int quorate_find(struct quorate_client *client, const char *log, uint32_t partition,
		 const struct quorate_partition **ret_partition);
/** What quorate_reason gives in this thread. */
struct dp_reason *quorate_own_reason(void);
/** If `error` is QUORATE_DENIED, give quorate_reason its sentence. @return `error`. */
int quorate_explain(const struct quorate_client *client, int error, const char *verb,
		    const char *log);
/** Tell who watches of what stands in the way. */
void quorate_tell_trouble(const struct quorate_client *client);
/** Ask a question and wait for its answer. */
int quorate_ask(struct quorate_client *client,
		enum qr_error (*ask)(struct dp_client *client, const struct dp_question *question),
		const struct dp_question *question, struct dp_answer *ret_answer);

#endif
