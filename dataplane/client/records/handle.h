/*
 * What writers and consumers have in common: the log that they belong to, their reasons for errors,
 * and the callers' structures that begin with their size.
 */
#ifndef DP_CLIENT_RECORDS_HANDLE_H
#define DP_CLIENT_RECORDS_HANDLE_H

#include "dataplane/client/core/client.h"
#include "dataplane/client/quorate_records.h"
#include "dataplane/client/records/settings.h"

struct dp_handle {
	struct quorate_client *client;
	struct dp_task task;
	const char *verb;		     /* for reasons: "read", "append to" */
	char log[KAFKA_TOPIC_MAX_BYTES + 1]; /* as the caller has named it */
	char stored[WIRE_NAME_MAX + 1];	     /* as the nodes name it */
	struct dp_lookup_state lookup;
	qr_ns served_ns;	   /* when its task last ran */
	uint32_t partition_count;  /* 0 until the log is found */
	qr_group first_group;	   /* of partition 0: a new log of the same name has another one */
	uint32_t known_count;	   /* what dp_handle_watch has found, */
	uint64_t watched_edition;  /* in the description of this round */
	uint32_t record_max_bytes; /* the log's own limit in that description; 0: none */
	int error;		   /* that stops the whole handle; only a consumer's can pass */
	int search_error;	 /* of the latest search, which may pass; the next one is running */
	qr_ns reported_ns;	 /* when a call first returned either error; 0: none has */
	struct dp_reason reason; /* of either error */
};

/** True for the errors of an outage, after which the same call may succeed. */
static inline bool dp_error_may_pass(int error)
{
	return error == QUORATE_TIMED_OUT || error == QUORATE_NO_QUORUM || error == QUORATE_BUSY ||
	       error == QUORATE_LOCKED || error == QUORATE_NO_SPACE;
}

/** Errors: CONFIG: no log can have this name. */
int dp_handle_init(struct dp_handle *handle, struct quorate_client *client, const char *log,
		   const char *verb);
/** Note that the task runs. After an absence, the search for the log begins again. */
void dp_handle_note_served(struct dp_handle *handle, qr_ns now_ns);
/** Continue to look for the log, also through outages. @return whether it is found. */
bool dp_handle_find(struct dp_handle *handle);
/**
 * The result of a call that needs the log before it is found: AGAIN, or an error with its reason.
 * The calls that were waiting get the error of an outage, and later ones wait for the next search.
 */
int dp_handle_check_search(struct dp_handle *handle);
/** Both as a dp_check_fn, with the handle as its context. */
int dp_handle_check_found(void *context);
/**
 * Look for partitions that were added to the log. Call it whenever the task runs: the client then
 * refreshes its description about every two seconds, once for all its handles.
 * @return how many partitions this very log is known to have; 0 until it is found. Until the next
 *         turn, dp_handle_locate finds those from `partition_count` on. The caller raises that.
 */
uint32_t dp_handle_watch(struct dp_handle *handle);
/** The partitions that the log was created with: growth leaves a gap in its groups. 0: unknown. */
uint32_t dp_handle_count_original(const struct dp_handle *handle);
/** Errors: NOT_FOUND, with a reason. */
int dp_handle_locate(const struct dp_handle *handle, uint32_t partition,
		     struct dp_location *ret_location);
/** Check a record against the log's own limit. Errors: TOO_LARGE; AGAIN after a turn. */
int dp_handle_check_record(struct dp_handle *handle, uint32_t size_bytes);
/** End the handle with `error` and this thread's reason, unless it has ended already. */
void dp_handle_end(struct dp_handle *handle, int error);
/** The error that ended it, with its reason restored; or QUORATE_OK. */
int dp_handle_error(const struct dp_handle *handle);
/** The same, for a call that returns the error to the program. */
int dp_handle_report(struct dp_handle *handle);
/**
 * True if a new call may try again after an error that can pass. Threads that share a handle repeat
 * calls without a timeout, so for a moment all such calls get the error.
 */
bool dp_handle_may_retry(const struct dp_handle *handle, bool may_block);
/** Set the reason for an error of one partition. @return `error`. */
int dp_handle_explain(const struct dp_handle *handle, uint32_t partition, int error);
/** Set the reason for a denied campaign or change of the fence. Returns DENIED. */
int dp_handle_explain_denied_fence(const struct dp_handle *handle);
/** The same for an error of a consumer group's request. */
int dp_handle_explain_group(const struct dp_handle *handle, const char *group, uint32_t partition,
			    int error);

int dp_handle_lack_memory(void);
/** Write element `index` of a caller's array, whose elements have `size` bytes. */
void dp_handle_put(void *array, size_t size, size_t index, const void *own, size_t own_bytes);

/* Why a leader refuses a chunk with QR_CONFIG. */
#define DP_MACHINE_REFUSAL                                                                         \
	"its state machine cannot apply a record: remove the header 'quorate.sm', and keep "       \
	"the value within 1 MiB"

/** Set the reason for a leader's QR_UNSUPPORTED, and return that error. */
int dp_handle_explain_unsupported(const struct dp_handle *handle, uint32_t partition);

#endif
