/*
 * The public interface: versions, and the texts of errors. Owns one sentence for each thread.
 */
#include "dataplane/client/core/client.h"

#define STRUCTURE_MAX_BYTES 4096u
#define TEXT(number) #number
#define VERSION_TEXT(major, minor, patch) TEXT(major) "." TEXT(minor) "." TEXT(patch)

/* Errors pass between the two lists by a cast. No node can send QUORATE_INTERRUPTED. */
#undef QUORATE_VERSION /* the build's macro has the name that QR_VERSION would map to */
#define QUORATE_VERSION QUORATE_WRONG_VERSION
#define SAME(name, class, text)                                                                    \
	_Static_assert((int)QUORATE_##name == (int)QR_##name, "the lists differ");
QR_ERRORS(SAME)
#undef SAME
_Static_assert((int)QUORATE_REFUSED + 1 == (int)QR_ERROR_COUNT, "the lists differ");

/* The same errors as in consensus/base/error.h, in the terms of a program that uses the library. */
static const struct {
	const char *text;
	const char *step; /* NULL: report it */
} errors[] = {
	[QUORATE_OK] = {"success", NULL},
	[QUORATE_BUSY] = {"the cluster is overloaded", "try again later; if that lasts, 'quorate "
						       "status' shows whether its archive fails"},
	[QUORATE_NOT_LEADER] = {"the node does not lead the partition", "try again"},
	[QUORATE_NO_QUORUM] = {"no quorum of replicas answers",
			       "find the missing nodes with 'quorate status'"},
	[QUORATE_TIMED_OUT] = {"no answer arrived within the timeout",
			       "check the endpoints, and that the nodes are running"},
	[QUORATE_AGAIN] = {"not ready yet: poll, then repeat the call", NULL},
	[QUORATE_MALFORMED] = {"a message is malformed", NULL},
	[QUORATE_CHECKSUM] = {"the network damaged the data", "check the network"},
	[QUORATE_WRONG_VERSION] = {"the cluster uses another protocol version",
				   "upgrade the nodes, or use the library of their release"},
	[QUORATE_FOREIGN] = {"the nodes belong to another cluster",
			     "check the cluster's name and the endpoints"},
	[QUORATE_UNKNOWN_GROUP] = {"the nodes no longer have the partition",
				   "check that the log still exists, and connect again"},
	[QUORATE_STALE] = {"the cluster no longer remembers the result of the append",
			   "read the log to see which records arrived"},
	[QUORATE_GAP] = {"earlier records of the session are missing", NULL},
	[QUORATE_EXPIRED] = {"the session has expired",
			     "open a new producer, and read the log to see which records arrived"},
	[QUORATE_DENIED] = {"not permitted", NULL},
	[QUORATE_TOO_LARGE] = {"the size exceeds the limit",
			       "raise the log's record_max, or record_max_bytes here"},
	[QUORATE_OUT_OF_RANGE] = {"the offset is outside the log",
				  "quorate_tail returns the offsets that exist"},
	[QUORATE_CONFIG] = {"an option or setting is invalid", "quorate.h lists the valid values"},
	[QUORATE_LOCKED] = {"an undecided transaction holds the next records back",
			    "find it with 'quorate transaction list'"},
	[QUORATE_NOT_FOUND] = {"the requested item does not exist",
			       "check the log's name and the partition with 'quorate status'"},
	[QUORATE_NO_DIRECT_IO] = {"the file system does not support O_DIRECT", NULL},
	[QUORATE_PORT_TAKEN] = {"the address is already in use", NULL},
	[QUORATE_UNSUPPORTED] = {"the operation is not supported", "start and upgrade all nodes"},
	[QUORATE_NO_SPACE] = {"the cluster's disks are full",
			      "free space on the nodes, or shorten the log's retention"},
	[QUORATE_NO_MEMORY] = {"out of memory", "use smaller buffers, or raise the memory limit"},
	[QUORATE_IO] = {"input or output failed", "check the process's limit of open files, and "
						  "the client's transport if it has one"},
	[QUORATE_CORRUPT] = {"the stored data is damaged", "see the nodes' output"},
	[QUORATE_POISONED] = {"a node's disk failed a write", "see the nodes' output"},
	[QUORATE_INTERRUPTED] = {"a signal interrupted the call", "repeat it to continue"},
	[QUORATE_CONFLICT] = {"the partition does not end at the expected offset",
			      "read up to its end, and try again"},
	[QUORATE_FENCED] = {"another writer has taken the partition's fence",
			    "stop writing, or take or lift the fence"},
	[QUORATE_ABORTED] = {"the transaction was aborted", "run it again"},
	[QUORATE_IN_DOUBT] = {"the outcome of the transaction is not known",
			      "ask for it by the transaction's id when the cluster answers again"},
	[QUORATE_REFUSED] = {"the state machine has refused the request", "read its reason"},
};

#define ERROR_COUNT (sizeof(errors) / sizeof(errors[0]))

static _Thread_local struct dp_reason reason;

int quorate_version(void)
{
	return QUORATE_VERSION_NUMBER;
}

const char *quorate_version_string(void)
{
	return VERSION_TEXT(QUORATE_VERSION_MAJOR, QUORATE_VERSION_MINOR, QUORATE_VERSION_PATCH);
}

const char *quorate_strerror(int error)
{
	return (unsigned)error < ERROR_COUNT ? errors[error].text : "unknown error";
}

const char *quorate_reason(void)
{
	return reason.text;
}

struct dp_reason *quorate_own_reason(void)
{
	return &reason;
}

static const char *step_after(int error)
{
	const char *step = (unsigned)error < ERROR_COUNT ? errors[error].step : NULL;

	return step != NULL ? step : "report this as a bug";
}

int dp_explain(int error)
{
	if (error != QUORATE_OK && error != QUORATE_AGAIN) {
		(void)dp_reason_give(&reason, QR_OK, "%s: %s", quorate_strerror(error),
				     step_after(error));
		reason.cause = DP_CAUSE_UNKNOWN;
	}
	return error;
}

const char *dp_admin_outage(const struct quorate_client *client, int error)
{
	static _Thread_local struct dp_reason outage;

	if (error != QUORATE_TIMED_OUT && error != QUORATE_NO_QUORUM)
		return NULL;
	return dp_udp_explain_outage(&client->udp, &outage) ? outage.text : NULL;
}

enum dp_cause dp_admin_cause(void)
{
	return reason.cause;
}

int dp_because(enum dp_cause cause, int error)
{
	reason.cause = cause;
	return error;
}

int quorate_explain(const struct quorate_client *client, int error, const char *verb,
		    const char *log)
{
	qr_ns now_ns;

	if (error == QUORATE_OK || error == QUORATE_AGAIN)
		return error;
	if (error != QUORATE_DENIED) {
		const char *outage = dp_admin_outage(client, error);
		const char *step = outage != NULL ? outage : step_after(error);

		if (log == NULL) {
			(void)dp_reason_give(&reason, QR_OK, "%s: %s", quorate_strerror(error),
					     step);
		} else {
			(void)dp_reason_give(&reason, QR_OK, "cannot %s '%s': %s; %s", verb, log,
					     quorate_strerror(error), step);
		}
		return dp_because(outage != NULL ? DP_CAUSE_OTHER : DP_CAUSE_UNKNOWN, error);
	}
	now_ns = dp_time_now();
	if (dp_access_is_barred(client->udp.access, now_ns)) {
		return (int)dp_reason_give(&reason, QR_DENIED, "%s",
					   dp_access_obstacle(client->udp.access, now_ns));
	}
	return (int)dp_reason_give(
		&reason, QR_DENIED,
		"these credentials have no right to %s '%s': ask an administrator "
		"for a role that has it",
		verb, log != NULL ? log : "*");
}

int dp_check_size(size_t size, size_t least_bytes)
{
	if (size >= least_bytes && size <= STRUCTURE_MAX_BYTES && size % sizeof(size_t) == 0)
		return QUORATE_OK;
	return DP_REFUSE(QR_CONFIG, "the member `size` is wrong: set it to the structure's sizeof");
}

int dp_check_members(const void *given, size_t size, size_t own_bytes)
{
	for (size_t at = own_bytes; at < size; at++) {
		if (((const uint8_t *)given)[at] != 0) {
			return DP_REFUSE(QR_UNSUPPORTED,
					 "the program sets a member that this libquorate does not "
					 "know: install a newer one");
		}
	}
	return QUORATE_OK;
}

void dp_outcome_set(struct dp_outcome *outcome, int error)
{
	outcome->error = error;
	if (error != QUORATE_OK && error != QUORATE_AGAIN)
		outcome->reason = reason;
}

int dp_outcome_report(const struct dp_outcome *outcome)
{
	if (outcome->error != QUORATE_OK && outcome->error != QUORATE_AGAIN)
		reason = outcome->reason;
	return outcome->error;
}

int dp_outcome_check(void *outcome)
{
	return dp_outcome_report(outcome);
}
