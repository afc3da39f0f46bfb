/*
 * libquorate: append to and read from the logs of a Quorate cluster. This header works on single
 * partitions and plain bytes; <quorate_records.h> adds keys, headers, times and whole logs.
 *
 *	error = quorate_connect(&(struct quorate_options){
 *		.endpoints = "10.0.0.1:7400,10.0.0.2:7400", .cluster = "prod"}, &client);
 *	error = quorate_producer_open(client, "events", 0, NULL, &producer);
 *	error = quorate_append_wait(producer, "hello", 5, &offset);
 *	quorate_close(client);
 *
 * An acknowledged record is on stable media on a quorum of the replicas. The library's own retries
 * never duplicate a record, even if the leader changes.
 *
 * Calls return QUORATE_OK (0) or another enum quorate_error, and write outputs on QUORATE_OK only.
 * Times are in milliseconds, sizes in bytes. quorate_append allocates no memory.
 *
 * Offsets number the records of a partition from 0. Compaction and aborted transactions leave gaps,
 * which readers skip. Retention deletes the oldest records, so the first offset may be above 0.
 *
 * Waiting: a call named _async starts an operation and returns at once; quorate_poll advances it.
 * A call named _wait that has a timeout_ms returns the result, or QUORATE_AGAIN if the operation is
 * still running after that time (-1: no limit). With 0 it only reports, and does not poll. Each
 * operation fails by itself after the client's timeout.
 *
 * Signals: a call that has a timeout_ms returns when a signal handler runs while it sleeps, with or
 * without SA_RESTART. So do the other blocking calls, unless the client came from quorate_connect
 * or has the setting interruptible = no. After QUORATE_INTERRUPTED, repeat the call at once, with
 * the same arguments: no record is lost or duplicated. The library installs no handler.
 *
 * Threads: one thread at a time may use a client and everything opened from it; different clients
 * are independent. The library prints nothing. It starts a short-lived thread for each lookup of
 * a host name, and no others. After fork(), only one of the two processes may continue to
 * use a client, because both share its socket and its sessions.
 *
 * Compatibility: the functions, error numbers and structs in this header are frozen. No struct here
 * will gain, lose or move a member. Later versions add functions, named settings and error numbers.
 */
#ifndef QUORATE_H
#define QUORATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define QUORATE_API __attribute__((visibility("default")))

/* ---- versions and errors ---- */

#define QUORATE_VERSION_MAJOR 0
#define QUORATE_VERSION_MINOR 6
#define QUORATE_VERSION_PATCH 0
/** The version of this header, for #if: 1.2.3 is 1002003. */
#define QUORATE_VERSION_NUMBER                                                                     \
	(QUORATE_VERSION_MAJOR * 1000000 + QUORATE_VERSION_MINOR * 1000 + QUORATE_VERSION_PATCH)

/** The version of the library that the program runs with, as QUORATE_VERSION_NUMBER. Any thread. */
QUORATE_API int quorate_version(void);
/** The same as text, such as "1.2.3". Any thread. */
QUORATE_API const char *quorate_version_string(void);

/** Treat a number that is not listed here as a failure. */
enum quorate_error {
	QUORATE_OK = 0,
	QUORATE_BUSY = 1,	    /* the cluster is overloaded */
	QUORATE_NOT_LEADER = 2,	    /* internal: the library follows the leader */
	QUORATE_NO_QUORUM = 3,	    /* nodes answer, but no leader could commit in time */
	QUORATE_TIMED_OUT = 4,	    /* no node answered in time */
	QUORATE_AGAIN = 5,	    /* not ready yet: call quorate_poll, then repeat the call */
	QUORATE_MALFORMED = 6,	    /* a node refused the request as malformed */
	QUORATE_CHECKSUM = 7,	    /* the network damaged the data repeatedly */
	QUORATE_WRONG_VERSION = 8,  /* the cluster uses another protocol version */
	QUORATE_FOREIGN = 9,	    /* the nodes belong to another cluster */
	QUORATE_UNKNOWN_GROUP = 10, /* no node has the partition any more */
	QUORATE_STALE = 11,	    /* the cluster no longer remembers the result of this append */
	QUORATE_GAP = 12,	    /* internal: the library resends what is missing */
	QUORATE_EXPIRED = 13,	    /* the session expired with records pending: open a new one */
	QUORATE_DENIED = 14,	    /* the credentials are missing, invalid or lack the right */
	QUORATE_TOO_LARGE = 15,	    /* the record exceeds the limit */
	QUORATE_OUT_OF_RANGE = 16,  /* beyond the end, or deleted: see quorate_reader_start */
	QUORATE_CONFIG = 17,	    /* an option, setting or endpoint is invalid */
	QUORATE_LOCKED = 18,	    /* a live member or an undecided transaction is in the way */
	QUORATE_NOT_FOUND = 19,	    /* the log or partition does not exist */
	QUORATE_NO_DIRECT_IO = 20,  /* internal to nodes */
	QUORATE_PORT_TAKEN = 21,    /* internal to nodes */
	QUORATE_UNSUPPORTED = 22,   /* the cluster or this machine lacks a feature */
	QUORATE_NO_SPACE = 23,	    /* the cluster's disks are full */
	QUORATE_NO_MEMORY = 24,	    /* this process is out of memory */
	QUORATE_IO = 25,	    /* a system call failed in this process */
	QUORATE_CORRUPT = 26,	    /* stored data is damaged on every replica that answered */
	QUORATE_POISONED = 27,	    /* a node's disk failed a write */
	QUORATE_INTERRUPTED = 28,   /* a signal ended the wait: repeat the call */
	QUORATE_CONFLICT = 29,	    /* the partition does not end at the expected offset */
	QUORATE_FENCED = 30,	    /* another writer has taken the partition's fence */
	QUORATE_ABORTED = 31,	    /* the nodes have aborted the transaction */
	QUORATE_IN_DOUBT = 32,	    /* the transaction may or may not be committed */
	QUORATE_REFUSED = 33	    /* a state machine's program has refused a command or a query */
};

/** A short, constant description of any value. Any thread. */
QUORATE_API const char *quorate_strerror(int error);
/**
 * The cause of the last error that this thread received, and the next step. QUORATE_AGAIN does not
 * set it. It never contains a secret.
 * @return borrowed until this thread's next call of the library.
 */
QUORATE_API const char *quorate_reason(void);

/* ---- connecting ---- */

/*
 * A program that names no endpoints finds its cluster as the command `quorate` does. The library
 * uses the first of these that is set:
 *
 *   1. the control daemon in the setting api;
 *   2. the context that $QUORATE_CONTEXT names;
 *   3. the configuration file that $QUORATE_CONFIG names, as under `quorate dev -- COMMAND`;
 *   4. ./quorate.ini;
 *   5. the context in use (`quorate context use`);
 *   6. the user's running `quorate dev`;
 *   7. /etc/quorate/quorate.ini;
 *   8. the control daemon in the credentials file, or else in $QUORATE_API.
 *
 * If the program names a cluster, the one that is found must have that name. Without credentials of
 * its own, such a program uses the login of `quorate login`, or else the configuration's key file
 * if it may read that. A setuid program must name its endpoints.
 *
 * Otherwise, if the cluster is secured, the library uses the first of these that it finds:
 *
 *   1. credentials among the settings (quorate_config_set);
 *   2. the credentials file that $QUORATE_CREDENTIALS names;
 *   3. the setting key_file;
 *   4. a node among the endpoints that runs on this machine, as the same user;
 *   5. once a node has demanded credentials, those of `quorate login`, which the library does not
 *      refresh: ${XDG_CONFIG_HOME:-~/.config}/quorate/credentials/CLUSTER.
 *
 * It exchanges credentials for a ticket at a control daemon, and loads libcurl to do so. It renews
 * the ticket at half its life, inside the calls that poll; producers and readers continue. If no
 * daemon answers, the ticket works until it expires; then calls end with QUORATE_TIMED_OUT. If a
 * daemon refuses the credentials, all producers and readers end with QUORATE_DENIED. A new right
 * applies from the next ticket. A client that has credentials, or has had a ticket, encrypts
 * everything that it sends.
 */

struct quorate_client;

struct quorate_options {
	const char *endpoints; /* "host:port,[ipv6]:port": up to 16 nodes, core 0's port */
	const char *cluster;   /* the cluster's name */
	const void *ticket;    /* it has no effect; may be NULL */
	size_t ticket_bytes;
	uint32_t datagram_bytes; /* largest one to send, 1280..65507; 0: what the nodes accept */
	uint32_t timeout_ms;	 /* limit of every operation and every append; 0: 30000 */
};

/**
 * Connect: try the endpoints in turn until one describes the cluster. A host name stands for all
 * its addresses, and one that does not resolve is skipped; if none exists, the error is CONFIG.
 * This call, and the client's calls without a timeout_ms, never return INTERRUPTED.
 *
 * @param options  read until return. If it or its endpoints are NULL, the library finds them.
 * Errors: CONFIG, DENIED, TIMED_OUT, FOREIGN, WRONG_VERSION, NO_MEMORY, IO. Blocks for at most the
 *         timeout; twice that if a control daemon must first name the nodes.
 */
QUORATE_API int quorate_connect(const struct quorate_options *options,
				struct quorate_client **ret_client);

/** Named settings. One thread may set them; any number may then connect with them. */
struct quorate_config;

/** Errors: NO_MEMORY. */
QUORATE_API int quorate_config_create(struct quorate_config **ret_config);
/**
 *   endpoints, cluster, ticket, datagram_bytes, timeout_ms
 *                  as in struct quorate_options; numbers are decimal
 *   interruptible  "yes": a signal ends every blocking call of this header with
 *                  QUORATE_INTERRUPTED. This is the default. "no": they continue, as they do after
 *                  quorate_connect
 *   producer.window_chunks, producer.window_bytes, producer.buffer_bytes,
 *   producer.record_max_bytes, reader.record_max_bytes, reader.read_bytes
 *                  defaults for the options of this client's producers and readers
 *   token          an access token of the cluster, or of an issuer that it trusts
 *   token_file     a file that holds a token; the library reads it for each ticket
 *   client_id, client_secret
 *                  from `quorate client create`
 *   api            control daemons, separated by commas: URLs, HOST:PORT, or paths of sockets. The
 *                  default is the endpoints, at their port + 80. HOST:PORT means TLS, unless the
 *                  host is a loopback address and ca is not set
 *   ca             a file of the authorities that sign the daemons' certificates, or their PEM
 *                  text itself, as `quorate client create` writes it; default: the system's
 *   insecure       "yes": credentials may cross a network without TLS
 *   logs           separated by commas: request rights for these logs only, if a ticket is too
 *                  small for all
 *   credentials    a file of `name = value` lines, with the names from token to logs. The library
 *                  reads it for each ticket, and refuses it if all users have access. Settings
 *                  override it
 *   key_file       the cluster's key, which has every right
 *
 * Credentials that are named must be usable: the library then never tries others.
 *
 * @param value  copied; NULL or empty: the default. An empty value is refused for token,
 *               token_file, client_id, client_secret and credentials.
 * Errors: CONFIG: the name is unknown, or the value is invalid; NO_MEMORY.
 */
QUORATE_API int quorate_config_set(struct quorate_config *config, const char *name,
				   const char *value);
/** Accepts NULL. Clients that connected with it continue to work. */
QUORATE_API void quorate_config_destroy(struct quorate_config *config);
/** As quorate_connect. @param config  read until return; may be NULL. Errors: also INTERRUPTED. */
QUORATE_API int quorate_connect_config(const struct quorate_config *config,
				       struct quorate_client **ret_client);

/**
 * Start to connect. The client accepts other calls at once. Host names are resolved in the
 * background. It blocks in one case: if only a control daemon is known (1 or 8 above), it asks
 * that daemon for the nodes.
 * Errors: CONFIG, NO_MEMORY, IO; in that case also DENIED, TIMED_OUT and UNSUPPORTED.
 */
QUORATE_API int quorate_connect_async(const struct quorate_config *config,
				      struct quorate_client **ret_client);
/** Errors: AGAIN, INTERRUPTED; those of quorate_connect, which are final: close the client. */
QUORATE_API int quorate_connect_wait(struct quorate_client *client, int timeout_ms);

/** The name that the program gave, or that the library found. Borrowed until quorate_close. */
QUORATE_API const char *quorate_cluster_name(const struct quorate_client *client);

/** Also closes everything that is still open from the client. Accepts NULL. */
QUORATE_API void quorate_close(struct quorate_client *client);

/* ---- polling ---- */

/**
 * Send appended records, receive answers, call the callbacks, and advance every operation. Returns
 * when a datagram arrives, the time is over, a timer of the client expires, or a signal arrives;
 * all of these are QUORATE_OK.
 *
 * @param timeout_ms  how long to wait; 0: not at all; -1: no limit.
 * Errors: IO.
 */
QUORATE_API int quorate_poll(struct quorate_client *client, int timeout_ms);
/**
 * For event loops: when this descriptor is readable, call quorate_poll(client, 0). It is the same
 * until quorate_close, and close-on-exec. It may be any kind of descriptor that poll, select and
 * epoll accept (today it is an epoll descriptor). Watch it level-triggered, for reading only. Do
 * not read, write, configure or close it.
 */
QUORATE_API int quorate_fd(const struct quorate_client *client);
/**
 * For event loops: call quorate_poll within this many ms, even if quorate_fd is not readable; -1:
 * no limit. Any other call may shorten it, so call it just before each sleep.
 */
QUORATE_API int quorate_next_timeout(const struct quorate_client *client);

/* ---- describing the cluster, finding the end of a partition, and trimming it ---- */

struct quorate_partition {
	char log[64];
	uint32_t partition;
	uint32_t group;	   /* the consensus group that stores it */
	uint64_t replicas; /* bit n: node n */
	uint8_t leader;	   /* 0: unknown */
	bool durable;	   /* false: kept in memory only, for comparison */
};

struct quorate_node {
	uint8_t node;
	uint8_t cores;
	uint16_t port; /* of core 0 */
	uint32_t ipv4; /* host order; 0: it has an IPv6 address, see quorate_node_address */
};

struct quorate_description {
	const struct quorate_partition *partitions;
	size_t partition_count;
	const struct quorate_node *nodes;
	size_t node_count;
};

/**
 * List the partitions with their replicas and leaders, and the nodes. Facts that later versions add
 * will appear only in struct quorate_layout.
 *
 * @param ret_description  borrowed from the client until the next call or quorate_close.
 * Errors: DENIED, TIMED_OUT, INTERRUPTED, NO_MEMORY, IO. Blocks for at most the timeout.
 */
QUORATE_API int quorate_describe(struct quorate_client *client,
				 struct quorate_description *ret_description);

/**
 * A node's address for clients, as text: "10.0.0.1:7100" or "[fd00::1]:7100".
 *
 * @param size_bytes  54 suffice.
 * Errors: NOT_FOUND: no description has named this node; TOO_LARGE: the text does not fit.
 */
QUORATE_API int quorate_node_address(const struct quorate_client *client, uint8_t node,
				     char *ret_text, size_t size_bytes);

/**
 * The partition's first kept offset, and one past its last committed record. The result is
 * linearizable: the leader confirms it with a quorum.
 * Errors: NOT_FOUND, DENIED, NO_QUORUM, TIMED_OUT, INTERRUPTED, NO_MEMORY, IO. Blocks for at most
 *         the timeout.
 */
QUORATE_API int quorate_tail(struct quorate_client *client, const char *log, uint32_t partition,
			     uint64_t *ret_start, uint64_t *ret_end);

/**
 * Delete a partition's records before the offset `before`, on all replicas and for good. The other
 * records keep their offsets. After QUORATE_OK the trim is committed; the nodes free the space
 * later. Repeating it changes nothing. It needs the right `trim` or `admin` on the log.
 *
 * Errors: OUT_OF_RANGE: the partition ends before that offset; LOCKED: an undecided transaction
 *         has records before it; CONFIG: a state machine needs the records; UNSUPPORTED: the log's
 *         format cannot be raised now; NOT_FOUND, DENIED, NO_MEMORY. After NO_QUORUM, TIMED_OUT,
 *         BUSY, INTERRUPTED or IO it may still take effect. Blocks for at most the timeout.
 */
QUORATE_API int quorate_trim(struct quorate_client *client, const char *log, uint32_t partition,
			     uint64_t before);

/** A running or finished describe, tail or trim. A client may have 4096 open. */
struct quorate_query;
/** The cluster's partitions and nodes at one time. It never changes; any thread may read it. */
struct quorate_layout;

/** Start a quorate_tail. Errors: CONFIG: too many queries are open; NO_MEMORY. */
QUORATE_API int quorate_tail_async(struct quorate_client *client, const char *log,
				   uint32_t partition, struct quorate_query **ret_query);
/** Errors: AGAIN, INTERRUPTED; those of quorate_tail; CONFIG: the query is not a tail. */
QUORATE_API int quorate_tail_wait(struct quorate_query *query, int timeout_ms, uint64_t *ret_start,
				  uint64_t *ret_end);
/** Start a quorate_trim. Closing the query does not undo it. Errors: as quorate_tail_async. */
QUORATE_API int quorate_trim_async(struct quorate_client *client, const char *log,
				   uint32_t partition, uint64_t before,
				   struct quorate_query **ret_query);
/** Errors: AGAIN, INTERRUPTED; those of quorate_trim; CONFIG: the query is not a trim. */
QUORATE_API int quorate_trim_wait(struct quorate_query *query, int timeout_ms);
/** Start a quorate_describe. Errors: CONFIG: too many queries are open; NO_MEMORY. */
QUORATE_API int quorate_describe_async(struct quorate_client *client,
				       struct quorate_query **ret_query);
/**
 * @param ret_layout  borrowed until the query closes.
 * Errors: AGAIN, INTERRUPTED; those of quorate_describe; CONFIG: the query is not a describe.
 */
QUORATE_API int quorate_describe_wait(struct quorate_query *query, int timeout_ms,
				      const struct quorate_layout **ret_layout);
/** Free a query, and cancel it if it is still running. Accepts NULL. */
QUORATE_API void quorate_query_close(struct quorate_query *query);

/** The number of partitions of a log; 0: it does not exist. NULL: of all logs together. */
QUORATE_API size_t quorate_layout_partitions(const struct quorate_layout *layout, const char *log);
/*
 * The members of struct quorate_partition, for an index below quorate_layout_partitions(layout,
 * NULL). Any other index returns NULL, 0 or false.
 */
QUORATE_API const char *quorate_layout_log(const struct quorate_layout *layout, size_t index);
QUORATE_API uint32_t quorate_layout_partition(const struct quorate_layout *layout, size_t index);
QUORATE_API uint32_t quorate_layout_group(const struct quorate_layout *layout, size_t index);
QUORATE_API uint32_t quorate_layout_leader(const struct quorate_layout *layout, size_t index);
QUORATE_API bool quorate_layout_is_durable(const struct quorate_layout *layout, size_t index);
QUORATE_API bool quorate_layout_has_replica(const struct quorate_layout *layout, size_t index,
					    uint32_t node);
/** The lowest node number above `node`; 0: there is none. Start with 0. */
QUORATE_API uint32_t quorate_layout_next_node(const struct quorate_layout *layout, uint32_t node);
/** As quorate_node_address; NULL for an unknown node. */
QUORATE_API const char *quorate_layout_address(const struct quorate_layout *layout, uint32_t node);
/** The node's number of replication cores; 0 for an unknown node. */
QUORATE_API uint32_t quorate_layout_cores(const struct quorate_layout *layout, uint32_t node);

/* ---- appending ---- */

struct quorate_producer;

/**
 * Reports that `count` consecutive records are done. The first has the number `sequence` in its
 * producer.
 *
 * @param error  QUORATE_OK: the records are durable on a quorum, starting at `offset`. Otherwise
 *               the producer has ended, and this is its last report. The records may or may not be
 *               in the log, even after DENIED, because a node may have accepted an earlier copy.
 *               The library does not send them again.
 *
 * Runs in order, once for each record, inside any call that polls or waits. It may call
 * quorate_append. It must not open, close, poll or wait.
 */
typedef void (*quorate_done_fn)(void *user, uint64_t sequence, uint32_t count, uint64_t offset,
				int error);

struct quorate_producer_options {
	quorate_done_fn on_done; /* may be NULL */
	void *user;
	uint32_t window_chunks;	   /* most unanswered chunks, 1..64; 0: 64 */
	uint32_t window_bytes;	   /* most unanswered bytes; 0: what the path and the node allow */
	uint32_t buffer_bytes;	   /* 0: 4 MiB; at least record_max_bytes + 1472 */
	uint32_t record_max_bytes; /* 0: 1 MiB; the cluster's limit also applies */
};

/**
 * Open a session with a partition. A client may have 16384 producers.
 *
 * @param options  read until return; NULL: all defaults.
 * Errors: NOT_FOUND, DENIED, NO_QUORUM, TIMED_OUT, INTERRUPTED, CONFIG, NO_MEMORY, IO. Blocks for
 *         at most the timeout, after a quorate_describe if the client does not know the partition.
 */
QUORATE_API int quorate_producer_open(struct quorate_client *client, const char *log,
				      uint32_t partition,
				      const struct quorate_producer_options *options,
				      struct quorate_producer **ret_producer);
/**
 * Start a quorate_producer_open. quorate_append returns AGAIN until the library has found the
 * partition. Errors: CONFIG, NO_MEMORY.
 */
QUORATE_API int quorate_producer_open_async(struct quorate_client *client, const char *log,
					    uint32_t partition,
					    const struct quorate_producer_options *options,
					    struct quorate_producer **ret_producer);
/** QUORATE_OK: the session is open. Errors: AGAIN, INTERRUPTED, IO; what ended the producer. */
QUORATE_API int quorate_producer_wait(struct quorate_producer *producer, int timeout_ms);
/** End the session and abandon pending records: flush first. Accepts NULL. Does not block. */
QUORATE_API void quorate_producer_close(struct quorate_producer *producer);

/**
 * Copy a record into the producer's buffer. The next call that polls sends it, together with the
 * other new records. Never blocks, and makes no system call.
 *
 * @param ret_sequence  its number in this producer, from 0; may be NULL.
 * Errors: AGAIN (the buffer or window is full), TOO_LARGE: the producer did not take the record.
 *         Any other error has ended the producer.
 */
QUORATE_API int quorate_append(struct quorate_producer *producer, const void *data,
			       size_t size_bytes, uint64_t *ret_sequence);
/** Wait until all appended records are done. Errors: what ended the producer; INTERRUPTED, IO. */
QUORATE_API int quorate_flush(struct quorate_producer *producer);
/**
 * Append one record and wait for it. on_done reports it too.
 *
 * After INTERRUPTED the record may be on its way. Repeat the call with the same bytes, and the log
 * receives the record once. Do so before you append another record to this producer (outside a
 * callback) or complete a quorate_flush: after either, the same bytes are a new record. If you do
 * not repeat the call, the interrupted record may or may not reach the log.
 *
 * Errors: those of quorate_append except AGAIN, and those of quorate_flush.
 */
QUORATE_API int quorate_append_wait(struct quorate_producer *producer, const void *data,
				    size_t size_bytes, uint64_t *ret_offset);
/** The number of records that are appended and not done. */
QUORATE_API uint64_t quorate_pending(const struct quorate_producer *producer);

/* ---- reading ---- */

struct quorate_reader;

/** Consecutive committed records; borrowed until the callback returns. */
struct quorate_batch {
	uint64_t offset; /* of the first record */
	uint32_t count;
	bool opaque;	  /* one producer's batch, verbatim, that counts as `count` records */
	const void *data; /* for quorate_batch_next, unless opaque */
	size_t size_bytes;
};

/**
 * The next record of a batch that is not opaque. Start with *cursor = 0.
 * @return false after the last record. Any thread that may read the batch.
 */
QUORATE_API bool quorate_batch_next(const struct quorate_batch *batch, size_t *cursor,
				    const void **ret_data, size_t *ret_size_bytes);

/**
 * Runs in order of offset, once for each record, inside any call that polls or waits. It may call
 * quorate_append. It must not open, close, poll or wait.
 */
typedef void (*quorate_batch_fn)(void *user, const struct quorate_batch *batch);

struct quorate_reader_options {
	uint64_t from;		   /* offset of the first record to read */
	uint64_t until;		   /* one past the last; 0: the end that the replica reports */
	bool follow;		   /* never finish: wait for new records */
	uint32_t record_max_bytes; /* 0: 1 MiB */
	uint32_t read_bytes;	   /* the most that one request asks for; 0: 131072 */
	quorate_batch_fn on_batch;
	void *user;
};

/**
 * Start to read a partition; quorate_poll delivers the records. A client may have 4096 readers.
 *
 * @param options  read until return.
 * Errors: NOT_FOUND, CONFIG, NO_MEMORY. If the client does not know the partition yet, this call
 *         blocks in quorate_describe, and may return its errors.
 */
QUORATE_API int quorate_reader_open(struct quorate_client *client, const char *log,
				    uint32_t partition,
				    const struct quorate_reader_options *options,
				    struct quorate_reader **ret_reader);
/**
 * As quorate_reader_open, but never blocks: quorate_reader_done reports a failed lookup.
 * Errors: CONFIG, NO_MEMORY.
 */
QUORATE_API int quorate_reader_open_async(struct quorate_client *client, const char *log,
					  uint32_t partition,
					  const struct quorate_reader_options *options,
					  struct quorate_reader **ret_reader);
/** Accepts NULL. */
QUORATE_API void quorate_reader_close(struct quorate_reader *reader);
/** Whether the reader has ended. If so, ret_error (may be NULL) is QUORATE_OK or the cause. */
QUORATE_API bool quorate_reader_done(const struct quorate_reader *reader, int *ret_error);
/**
 * After OUT_OF_RANGE: if retention has deleted the next record, the offset of the first kept one,
 * where a new reader can start. 0: the next record lies beyond the end.
 */
QUORATE_API uint64_t quorate_reader_start(const struct quorate_reader *reader);
/** The offset of the next record that the reader will deliver. */
QUORATE_API uint64_t quorate_reader_next(const struct quorate_reader *reader);
/** Stop or resume requesting records. Records that were already requested may still arrive. */
QUORATE_API void quorate_reader_pause(struct quorate_reader *reader, bool paused);
/**
 * Poll until a reader that does not follow is done. If a signal can interrupt this call, it blocks
 * the signals that have handlers while it works and runs callbacks, so that it misses none.
 * Errors: what ended the reader; INTERRUPTED, IO.
 */
QUORATE_API int quorate_reader_drain(struct quorate_reader *reader);

#ifdef __cplusplus
}
#endif

#endif
