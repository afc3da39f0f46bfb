/*
 * Records, consumer groups and transactions. The daemon appends and reads with its own identity,
 * after the gate has checked the caller's roles. Any thread; a result of false or NULL has its
 * problem in the answer.
 */
#ifndef CTL_API_RECORDS_H
#define CTL_API_RECORDS_H

#include "control/daemon/api/api.h"
#include "control/shared/base/resource.h"

#include "dataplane/client/internal/client.h"
#include "dataplane/client/internal/records.h"

#define CTL_RECORDS_SLICE_MS 100 /* a write that waits looks this often for its client */

struct ctl_body;

/* ---- routes.c ---- */

extern const struct ctl_http_table ctl_records_routes;

/** The log in the path; "" for a route without one. */
const char *ctl_records_log(const struct ctl_http_call *call);
/** Whether these routes serve the log in the path. */
bool ctl_records_check_log(const struct ctl_http_call *call);
/** True if a call of the library has not finished, and its result is still wanted. */
bool ctl_records_keeps_waiting(const struct ctl_http_call *call, int error);
/** Answer with the problem that stands for an error of the library. @param reason  its words. */
void ctl_records_refuse(const struct ctl_http_call *call, int error, enum dp_cause cause,
			const char *reason);
/** The whole reason becomes the detail, because it may quote a record with any punctuation. */
void ctl_records_problem(const struct ctl_http_call *call, unsigned status, const char *code,
			 const char *reason);
/** Answer with `bad-argument`. @param format  of "cause: next step". @return false. */
bool ctl_records_refuse_argument(const struct ctl_http_call *call, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/** The time in ?name=, if there is one; else `moment` stays. */
bool ctl_records_query_moment(const struct ctl_http_call *call, const char *name, qr_ns *moment);
/**
 * Read a list such as "0:15,1:40", if the query has it, into an array with an offset for each
 * possible partition; UINT64_MAX: not in the list. Free the array, also after a refusal.
 */
bool ctl_records_query_offsets(const struct ctl_http_call *call, const char *name,
			       uint64_t **offsets);

/* ---- append.c, read.c ---- */

/** Wait for memory, and cut the request's body into records. Fails if the client has left. */
bool ctl_records_parse(const struct ctl_http_call *call, struct ctl_body *body);
void ctl_records_append(const struct ctl_http_call *call);
void ctl_records_read(const struct ctl_http_call *call);
extern const struct ctl_resource ctl_records_appended;

/* ---- election.c ---- */

/** Refuse to add partitions while a client holds the log's election. */
bool ctl_records_spares_election(const struct ctl_http_call *call);
void ctl_records_get_election(const struct ctl_http_call *call);
extern const struct ctl_resource ctl_records_election;

/* ---- groups.c ---- */

/** Whether the caller may see this group's offsets in the log of the path. NULL passes. */
bool ctl_records_require_offsets(const struct ctl_http_call *call, const char *group);
/** All groups of the log, or the one in the path. */
void ctl_records_get_groups(const struct ctl_http_call *call);
/** The groups of all logs. Never waits for a node. */
void ctl_records_get_survey(const struct ctl_http_call *call);
void ctl_records_put_group(const struct ctl_http_call *call);
void ctl_records_delete_group(const struct ctl_http_call *call);
extern const struct ctl_resource ctl_records_groups, ctl_records_survey, ctl_records_group_change;

/* ---- machines.c ---- */

void ctl_records_submit(const struct ctl_http_call *call);
void ctl_records_query(const struct ctl_http_call *call);

/* ---- transactions.c ---- */

void ctl_records_run_transaction(const struct ctl_http_call *call);
void ctl_records_get_transactions(const struct ctl_http_call *call);
extern const struct ctl_resource ctl_records_transactions;

/* ---- clients.c ---- */

enum ctl_lease_use { CTL_LEASE_APPEND, CTL_LEASE_READ, CTL_LEASE_WAIT, CTL_LEASE_USES };

/** What a page hands on to the next one, besides its consumer. */
struct ctl_paging {
	size_t sent_bytes;     /* by all pages so far */
	size_t buffer_bytes;   /* of the consumer */
	qr_ns leased_until_ns; /* no trim passes the consumer's position before this time */
};

/** A page's consumer, with what it has read ahead, which the next page may continue. */
struct ctl_sequel {
	struct quorate_consumer *consumer; /* NULL: there is none */
	char *name;			   /* its position and its settings */
	struct ctl_paging paging;
};

/** A client of the cluster, which one request has to itself. */
struct ctl_lease {
	struct quorate_client *client;
	struct quorate_writer *writer; /* of `log`, and stays open between requests; or NULL */
	struct quorate_transactor *transactor; /* likewise */
	struct quorate_machine *caller;	       /* likewise */
	uint32_t turn; /* the partition of the writer's latest record without a key */
	struct ctl_sequel sequel;
	char log[WIRE_NAME_MAX + 1];

	/* The rest belongs to the pool. */
	struct ctl_clients *pool;
	struct ctl_lease *next;
	enum ctl_lease_use use;
	uint64_t shape; /* of the log that the writer was opened for */
	qr_ns idle_since_ns;
};

/** Lease a client for the log in the path. Appends and reads may wait for their turn. */
struct ctl_lease *ctl_clients_take(const struct ctl_http_call *call, enum ctl_lease_use use);
/** The same, and the lease has a sequel if one of this name is recent. @param sequel  or NULL. */
struct ctl_lease *ctl_clients_continue(const struct ctl_http_call *call, enum ctl_lease_use use,
				       const char *sequel);
void ctl_clients_return(struct ctl_lease *lease);
/** Give the lease a transactor, unless it has one. Errors: those of quorate_transactor_open. */
int ctl_clients_open_transactor(struct ctl_lease *lease);
void ctl_clients_close_transactor(struct ctl_lease *lease);

/* ---- commit.c ---- */

/** A request that runs as a transaction. Set the members before `verdict`, and zero the rest. */
struct ctl_commit {
	const struct ctl_http_call *call;
	struct ctl_lease *lease;
	const struct ctl_body *body;
	struct dp_idempotency_key *key; /* NULL: none. The commit chooses its home */
	/* Adds the records, once for each attempt. Returns an error of the library. */
	int (*fill)(struct ctl_commit *commit);
	enum dp_key_verdict verdict;
	char id[QUORATE_TRANSACTION_ID_BYTES];
};

/** A `fill` that adds the whole body. */
int ctl_commit_add_body(struct ctl_commit *commit);
/** Returns an error of the library. Take the results, and then call ctl_commit_settle. */
int ctl_commit_run(struct ctl_commit *commit);
void ctl_commit_settle(const struct ctl_commit *commit, int error);

/* ---- receipts.c ---- */

/**
 * Reserve the request's Idempotency-Key.
 * @param ret_claim  for ctl_receipts_settle; NULL if the request has no key.
 * @param key  gets its hash and its fingerprint, if the request has one.
 * @return false: do not append. The answer is a problem, or that of the first request with the key.
 */
bool ctl_receipts_claim(const struct ctl_http_call *call, char **ret_claim,
			struct dp_idempotency_key *key);
/** Answer a request whose key is undecided or taken, or mark a repeat. False: another verdict. */
bool ctl_receipts_answer(struct ctl_http_answer *answer, enum dp_key_verdict verdict);
/** Remember the answer if every repeat must get it; else release the key. Frees the claim. */
void ctl_receipts_settle(const struct ctl_http_call *call, char *claim, bool is_final);

#endif
