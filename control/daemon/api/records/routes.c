/*
 * The routes of records, consumer groups and transactions, and their problems. Owns nothing.
 */
#include "control/daemon/api/records/records.h"

#include "control/daemon/api/mirror.h"
#include "control/daemon/http/text.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/consumer_groups.h"
#include "control/shared/cluster/transactions.h"
#include "control/shared/records/moment.h"

#include "dataplane/client/internal/batches.h"
#include "dataplane/config/keys.h"

#include <stdlib.h>
#include <string.h>

static const struct ctl_resource page_resource = {.name = "RecordPage"};

#define GROUP_PROBLEMS "bad-argument log-of-the-cluster log-unavailable"
#define MACHINE_PROBLEMS GROUP_PROBLEMS " program-failed record-too-large refused unsupported"

/* clang-format off */
static const struct ctl_http_route routes[] = {
	{ACTION(POST, "/v1/logs/{log}/records", NULL, "key key_field key_optional? key_separator envelope? header* timestamp partition expect_offset", "appendRecords", "Append records"),
	 ctl_records_append, CTL_RULE_LOG_APPEND, TEXT("records", .repeat = CTL_REPEAT_DELEGATED,
	      ANSWERS(OBJECT(200, "All records are durable on a quorum", ctl_records_appended)),
	      .about = "Each line of text or NDJSON is a record, and so is each element of a JSON array. A body of application/octet-stream is one record. A form, which is curl's default type, counts as text.",
	      .problems = "bad-argument bad-key bad-number bad-record conflict fenced id-taken in-doubt key-too-old log-of-the-cluster log-unavailable no-such-partition record-too-large too-many-keys type-unknown undecided unsupported",
	      .header = "idempotency", .is_routine = true, .intake = CTL_INTAKE_RECORDS)},
	{ACTION(GET, "/v1/logs/{log}/records", NULL, "from since last before group partition key contains limit wait deleted uncommitted?", "readRecords", "Read records"),
	 ctl_records_read, CTL_RULE_LOG_READ, TEXT("records",
	      ANSWERS(OBJECT(200, "By Accept: the values as lines (the default), a page of JSON, a Record on each line, or a stream in which id is the position and data a Record. The header Quorate-Next is 'from' of the next page, and Quorate-More says whether the log has more", page_resource),
		      FILE(200, NULL, "text/plain"), FILE(200, NULL, "application/x-ndjson"), FILE(200, NULL, "text/event-stream")),
	      .problems = "bad-argument held-back log-of-the-cluster log-unavailable no-such-partition out-of-range record-too-large unsupported",
	      .header = "resume")},

	{ACTION(GET, "/v1/names", NULL, "", "getNames", "The full names of logs and consumer groups that have aliases"),
	 ctl_mirror_get_names, CTL_RULE_ANYBODY, TEXT("logs",
	      ANSWERS(OBJECT(200, "Those that the caller may see", ctl_mirror_names)))},
	{ACTION(GET, "/v1/consumer-groups", NULL, "", "getAllConsumerGroups", "The consumer groups of all logs, and their lag"),
	 ctl_records_get_survey, CTL_RULE_NODES_READ, TEXT("records",
	      ANSWERS(OBJECT(200, "The daemon's latest survey", ctl_records_survey)),
	      .about = "The daemon surveys the nodes in the background, for ten minutes after each request. If taken_ms is null, ask again.")},
	{ACTION(GET, "/v1/logs/{log}/consumer-groups", NULL, "", "getConsumerGroups", "The consumer groups of a log, and their lag"),
	 ctl_records_get_groups, CTL_RULE_LAG_SEE, TEXT("records",
	      ANSWERS(OBJECT(200, "As the nodes have them now", ctl_records_groups)), .problems = GROUP_PROBLEMS)},
	{ACTION(GET, "/v1/logs/{log}/consumer-groups/{consumer_group}", NULL, "", "getConsumerGroup", "A consumer group's offsets and lag in each partition"),
	 ctl_records_get_groups, CTL_RULE_OFFSETS_SEE, TEXT("records",
	      ANSWERS(OBJECT(200, "As the nodes have them now", ctl_mirror_group)),
	      .problems = GROUP_PROBLEMS " no-such-consumer-group")},
	{ACTION(PUT, "/v1/logs/{log}/consumer-groups/{consumer_group}", &ctl_records_group_change, "confirm dry_run?", "setConsumerGroup", "Commit or reset a consumer group's offsets", .destroys = true),
	 ctl_records_put_group, CTL_RULE_CONSUME, TEXT("records",
	      ANSWERS(OBJECT(200, "The offsets are durable; or a dry run", ctl_groups_reset)),
	      .about = "It creates a group that does not exist. After log-unavailable some partitions may have changed: repeat the request, with a new Idempotency-Key if it had one.",
	      .problems = GROUP_PROBLEMS " not-confirmed group-active no-such-partition out-of-range too-many unsupported", .is_routine = true)},
	{ACTION(DELETE, "/v1/logs/{log}/consumer-groups/{consumer_group}", NULL, "confirm dry_run?", "deleteConsumerGroup", "Delete a consumer group's offsets", .destroys = true),
	 ctl_records_delete_group, CTL_RULE_GROUP_DELETE, TEXT("records",
	      ANSWERS(OBJECT(200, "The group as it was; or a dry run", ctl_groups_group)),
	      .problems = GROUP_PROBLEMS " not-confirmed group-active no-such-consumer-group unsupported", .is_routine = true)},
	{ACTION(GET, "/v1/logs/{log}/election", NULL, "", "getElection", "The client that has won the log's election"),
	 ctl_records_get_election, CTL_RULE_LOG_SEE, TEXT("records",
	      ANSWERS(OBJECT(200, "As the log's leader has confirmed it", ctl_records_election)), .problems = GROUP_PROBLEMS)},

	{ACTION(POST, "/v1/machines/{log}/commands", NULL, "", "submitCommand", "Submit a command to a state machine"),
	 ctl_records_submit, CTL_RULE_LOG_APPEND, TEXT("records", .repeat = CTL_REPEAT_DELEGATED,
	      ANSWERS(FILE(200, "The command's result", "application/octet-stream")),
	      .about = "The whole body is the command, whatever its type.",
	      .problems = MACHINE_PROBLEMS " already-done bad-key id-taken in-doubt",
	      .header = "command", .is_routine = true, .intake = CTL_INTAKE_RECORDS)},
	{ACTION(POST, "/v1/machines/{log}/queries", NULL, "", "queryMachine", "Read from a state machine, linearizably"),
	 ctl_records_query, CTL_RULE_LOG_READ, TEXT("records", .repeat = CTL_REPEAT_HARMLESS,
	      ANSWERS(FILE(200, "The query's result", "application/octet-stream")),
	      .about = "The whole body is the query, whatever its type. It writes nothing.",
	      .problems = MACHINE_PROBLEMS, .is_routine = true, .intake = CTL_INTAKE_RECORDS)},

	{ACTION(POST, "/v1/transactions", NULL, "", "runTransaction", "Append records to several logs: all or none"),
	 ctl_records_run_transaction, CTL_RULE_TRANSACT, TEXT("records", .repeat = CTL_REPEAT_DELEGATED,
	      ANSWERS(OBJECT(200, "All records are durable on a quorum", ctl_transactions_committed)),
	      .about = "Each line, or each element of an application/json array, is an object with 'log' and 'data' or 'base64', and optionally 'key', 'headers', 'timestamp', 'partition' and 'expect_offset'. The caller needs the right to append to each log. After in-doubt, repeat the request with the same Idempotency-Key, at any daemon.",
	      .problems = "aborted bad-argument bad-key bad-record conflict fenced id-taken in-doubt key-too-old log-unavailable no-such-log no-such-partition record-too-large too-many-keys undecided unsupported",
	      .header = "idempotency", .is_routine = true, .intake = CTL_INTAKE_RECORDS)},
	{ACTION(GET, "/v1/transactions", NULL, "", "getTransactions", "The undecided transactions, and the readers that wait for them"),
	 ctl_records_get_transactions, CTL_RULE_NODES_READ, TEXT("records",
	      ANSWERS(OBJECT(200, "As the partitions' leaders have them now", ctl_records_transactions)),
	      .problems = "log-unavailable")},
};
/* clang-format on */

const struct ctl_http_table ctl_records_routes = CTL_HTTP_TABLE(routes);

const char *ctl_records_log(const struct ctl_http_call *call)
{
	return call->request->parts[0] != NULL ? call->request->parts[0] : "";
}

/* The cluster's own logs hold secrets, and an open cluster asks for no role. */
bool ctl_records_check_log(const struct ctl_http_call *call)
{
	const char *log = call->request->parts[0];

	if (!dp_config_name_is_valid(log) && log[0] != '_') {
		ctl_api_no_log(call->answer, log);
	} else if (log[0] == '_') {
		ctl_http_problem(call->answer, 409, "log-of-the-cluster",
				 "use /v1/events, /v1/audit or /v1/service-events",
				 "log '%.64s' belongs to the cluster itself", log);
	}
	return call->answer->status == 0;
}

/* A repeat with the same Idempotency-Key asks for the result, so such a request must get one. */
bool ctl_records_keeps_waiting(const struct ctl_http_call *call, int error)
{
	return (error == QUORATE_AGAIN || error == QUORATE_INTERRUPTED) &&
	       (ctl_http_header(call->request, "Idempotency-Key") != NULL ||
		!ctl_http_is_abandoned(call->request));
}

void ctl_records_problem(const struct ctl_http_call *call, unsigned status, const char *code,
			 const char *reason)
{
	ctl_http_problem(
		call->answer, status, code,
		status == 503
			? "try again in a moment"
			: "follow the advice in 'detail'; /openapi.json describes the request",
		"%s", reason);
	if (status == 503)
		call->answer->retry_after_s = 1;
}

void ctl_records_refuse(const struct ctl_http_call *call, int error, enum dp_cause cause,
			const char *reason)
{
	static const struct {
		int error;
		unsigned status;
		const char *code;
	} problems[] = {
		{QUORATE_CONFIG, 400, "bad-argument"},
		{QUORATE_NOT_FOUND, 404, "no-such-log"},
		{QUORATE_UNKNOWN_GROUP, 404, "no-such-log"},
		{QUORATE_ABORTED, 409, "aborted"},
		{QUORATE_CONFLICT, 409, "conflict"},
		{QUORATE_FENCED, 409, "fenced"},
		{QUORATE_UNSUPPORTED, 409, "unsupported"},
		{QUORATE_TOO_LARGE, 413, "record-too-large"},
		{QUORATE_OUT_OF_RANGE, 416, "out-of-range"},
		{QUORATE_LOCKED, 503, "held-back"},
	};

	if (error == QUORATE_NOT_FOUND && cause == DP_CAUSE_NO_PARTITION) {
		ctl_records_problem(call, 404, "no-such-partition", reason);
		return;
	}
	for (size_t i = 0; i < sizeof(problems) / sizeof(problems[0]); i++) {
		if (problems[i].error == error) {
			ctl_records_problem(call, problems[i].status, problems[i].code, reason);
			return;
		}
	}
	ctl_records_problem(call, 503, "log-unavailable", reason);
}

bool ctl_records_refuse_argument(const struct ctl_http_call *call, const char *format, ...)
{
	va_list arguments;
	char *text;

	va_start(arguments, format);
	text = ctl_heap_vprint(format, arguments);
	va_end(arguments);
	ctl_records_refuse(call, QUORATE_CONFIG, DP_CAUSE_OTHER, text);
	free(text);
	return false;
}

bool ctl_records_query_moment(const struct ctl_http_call *call, const char *name, qr_ns *moment)
{
	const char *text = ctl_http_query(call->request, name);
	const char *problem =
		text != NULL ? ctl_moment_parse(text, ctl_moment_now(), moment) : NULL;

	return problem == NULL ||
	       ctl_records_refuse_argument(call, "'%s' in the query is '%.64s', which %s", name,
					   text, problem);
}

/* Returns false unless the text is a list such as "0:15,1:40". */
static bool parse_offsets(char *text, uint64_t ret_offsets[DP_LOG_PARTITIONS_MAX])
{
	char *offset;

	memset(ret_offsets, 0xff, DP_LOG_PARTITIONS_MAX * sizeof(*ret_offsets));
	while ((offset = strsep(&text, ",")) != NULL) {
		const char *name = strsep(&offset, ":");
		uint64_t partition;

		if (offset == NULL ||
		    ctl_units_parse_u64(name, DP_LOG_PARTITIONS_MAX - 1, &partition) != QR_OK ||
		    ret_offsets[partition] != UINT64_MAX ||
		    ctl_units_parse_u64(offset, INT64_MAX, &ret_offsets[partition]) != QR_OK)
			return false;
	}
	return true;
}

bool ctl_records_query_offsets(const struct ctl_http_call *call, const char *name,
			       uint64_t **offsets)
{
	const char *text = ctl_http_query(call->request, name);
	bool is_valid;
	char *copy;

	if (text == NULL)
		return true;
	copy = ctl_heap_print("%s", text);
	*offsets = ctl_heap_take(DP_LOG_PARTITIONS_MAX, sizeof(**offsets));
	is_valid = parse_offsets(copy, *offsets);
	free(copy);
	return is_valid ||
	       ctl_records_refuse_argument(call,
					   "'%s' in the query is '%.64s': give PARTITION:OFFSET "
					   "once for each partition, such as 0:15,1:40",
					   name, text);
}
