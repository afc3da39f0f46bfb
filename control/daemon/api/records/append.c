/*
 * POST /v1/logs/{log}/records. The handler checks the whole body, sends it, and waits for the
 * result of every record. It answers 200 only if all of them are durable. A crash leaves the
 * caller without an answer, and any of the records in the log.
 *
 * A request with an Idempotency-Key runs as a transaction, so a crash leaves all records or none.
 */
#include "control/daemon/api/records/body.h"
#include "control/daemon/api/records/records.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include "consensus/base/assert.h"
#include "consensus/wire/transactions.h"
#include "control/daemon/http/media.h"

#include <stdlib.h>
#include <string.h>

#define RESULTS_AT_ONCE 256
#define BUFFER_BYTES "4194304"
#define STICKY_BYTES (64u << 10) /* of records without a key, before the next partition's turn */

/** Consecutive offsets of one partition. */
struct run {
	uint32_t partition;
	uint64_t offset;
	uint64_t count;
};

struct appending {
	const struct ctl_http_call *call;
	struct ctl_body body;
	uint64_t partition; /* UINT64_MAX: the key chooses, or the lease's turn */
	uint64_t expected;  /* UINT64_MAX: any offset */
	struct run *runs;
	size_t run_count;
	size_t sticky_bytes; /* that may still go to the partition whose turn it is */
	uint64_t stored;
	uint64_t in_doubt;
	uint64_t end; /* of the partition, after a conflict */
	int error;    /* the first one */
	enum dp_cause cause;
	char *reason;
	bool has_used_writer;
	bool needs_writer;  /* a transaction was refused, and the writer must try */
	bool lacks_offsets; /* the records are stored, but the runs do not cover them */
};

/* ---- the request ---- */

static bool take_type(const struct ctl_http_call *call, struct ctl_body *body)
{
	static const struct {
		const char *name;
		enum ctl_body_type type;
	} types[] = {
		{"text/plain", CTL_BODY_LINES},
		{"application/x-www-form-urlencoded", CTL_BODY_LINES}, /* curl's default */
		{"application/ndjson", CTL_BODY_NDJSON},
		{"application/x-ndjson", CTL_BODY_NDJSON},
		{"application/jsonl", CTL_BODY_NDJSON},
		{"application/octet-stream", CTL_BODY_BINARY},
	};
	const char *type = ctl_http_header(call->request, "Content-Type");

	body->type = CTL_BODY_JSON;
	if (ctl_http_is_json(type))
		return true;
	for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
		body->type = types[i].type;
		if (type == NULL || ctl_http_is_type(type, types[i].name))
			return true;
	}
	return ctl_http_problem(call->answer, 415, "type-unknown",
				"send text/plain, application/json, application/x-ndjson, or "
				"application/octet-stream for one record",
				"the request's body is of the type '%.64s'", type);
}

static bool take_headers(const struct ctl_http_call *call, struct ctl_append_choices *choices)
{
	const char *text;

	while ((text = ctl_http_query_at(call->request, "header",
					 (unsigned)choices->header_count)) != NULL) {
		if (!ctl_input_add_header(choices, text)) {
			return ctl_records_refuse_argument(
				call, "'%.64s' is not a header: give header=NAME=VALUE", text);
		}
	}
	return true;
}

static bool take_keys(const struct ctl_http_call *call, struct ctl_body *body)
{
	const char *separator = ctl_http_query(call->request, "key_separator");
	struct ctl_append_choices *choices = &body->choices;
	const char *problem =
		separator != NULL ? ctl_input_separator(separator, &choices->separator) : NULL;

	choices->key = ctl_http_query(call->request, "key");
	choices->key_field = ctl_http_query(call->request, "key_field");
	choices->is_key_optional = ctl_http_flag(call->request, "key_optional");
	choices->is_json = ctl_http_flag(call->request, "envelope");
	if (problem != NULL)
		return ctl_records_refuse_argument(call, "'key_separator' %s", problem);
	if ((choices->key != NULL || choices->is_json) + (choices->key_field != NULL) +
		    (separator != NULL) >
	    1) {
		return ctl_records_refuse_argument(
			call, "the query sets the key in two ways: give only one of key, "
			      "key_field, key_separator and envelope");
	}
	if (choices->is_key_optional && choices->key_field == NULL) {
		return ctl_records_refuse_argument(call,
						   "'key_optional' needs 'key_field': add it");
	}
	if (separator != NULL && body->type != CTL_BODY_LINES) {
		return ctl_records_refuse_argument(
			call, "'key_separator' is for lines of text: send text/plain");
	}
	return true;
}

static bool take_query(const struct ctl_http_call *call, struct appending *appending)
{
	struct ctl_append_choices *choices = &appending->body.choices;

	if (!ctl_api_query_number(call, "partition", UINT32_MAX, &appending->partition) ||
	    !ctl_api_query_number(call, "expect_offset", INT64_MAX, &appending->expected) ||
	    !ctl_records_query_moment(call, "timestamp", &choices->timestamp))
		return false;
	if (choices->timestamp == 0 && ctl_http_query(call->request, "timestamp") != NULL) {
		return ctl_records_refuse_argument(call,
						   "this 'timestamp' " CTL_INPUT_ZERO_TIMESTAMP);
	}
	return take_type(call, &appending->body) && take_keys(call, &appending->body) &&
	       take_headers(call, choices);
}

static bool reserve(const void *call, size_t size_bytes)
{
	return ctl_http_reserve(call, size_bytes);
}

bool ctl_records_parse(const struct ctl_http_call *call, struct ctl_body *body)
{
	const struct qr_span bytes = {(const uint8_t *)call->request->raw,
				      call->request->raw_bytes};
	const char *type = ctl_http_header(call->request, "Content-Type");
	enum qr_error error;

	if (body->type != CTL_BODY_BINARY && ctl_http_is_wide(type)) {
		return ctl_http_problem(
			call->answer, 415, "type-unknown",
			"convert the body to UTF-8, or send application/octet-stream for "
			"one record",
			"a body of the type '%.64s' cannot be cut into records", type);
	}
	body->reserve = reserve;
	body->context = call;
	error = ctl_body_parse(body, bytes);
	if (error == QR_TOO_LARGE) {
		ctl_records_problem(call, 413, "record-too-large", body->problem);
	} else if (error == QR_MALFORMED) {
		ctl_records_problem(call, 400, "bad-record", body->problem);
	}
	return error == QR_OK && ctl_http_may_change(call);
}

static bool take_body(const struct ctl_http_call *call, struct appending *appending)
{
	struct ctl_batch *batch = &appending->body.batch;

	if (!ctl_records_parse(call, &appending->body))
		return false;
	for (size_t i = 0; appending->partition != UINT64_MAX && i < batch->count; i++) {
		batch->records[i].flags = QUORATE_RECORD_PARTITION;
		batch->records[i].partition = (uint32_t)appending->partition;
	}
	if (appending->expected != UINT64_MAX) {
		batch->records[0].flags |= QUORATE_RECORD_OFFSET;
		batch->records[0].offset = appending->expected;
	}
	return true;
}

/* ---- sending ---- */

static void note_error(struct appending *appending, int error)
{
	if (appending->error == QUORATE_OK && error != QUORATE_OK) {
		appending->error = error;
		appending->cause = dp_admin_cause();
		appending->reason = ctl_heap_print("%s", error == QUORATE_AGAIN
								 ? "the client has closed its end"
								 : quorate_reason());
	}
}

/* Note one result. The runs are in the order of their results, and have room for one per record. */
static void note_result(struct appending *appending, const struct quorate_result *result)
{
	struct run *last = &appending->runs[appending->run_count - (appending->run_count > 0)];

	if (result->error != QUORATE_OK) {
		note_error(appending, result->error);
		appending->in_doubt += result->in_doubt;
		appending->end = result->offset;
		return;
	}
	appending->stored++;
	if (appending->run_count > 0 && last->partition == result->partition &&
	    last->offset + last->count == result->offset) {
		last->count++;
	} else {
		appending->runs[appending->run_count++] =
			(struct run){result->partition, result->offset, 1};
	}
}

/* The writer takes a single record, or a conditional batch, whole or not at all. */
static int send_whole(const struct appending *appending, struct quorate_writer *writer,
		      const struct quorate_record *records, size_t count)
{
	size_t taken;
	int error;

	do {
		error = quorate_writer_send_many(writer, records, count, CTL_RECORDS_SLICE_MS,
						 &taken);
		QR_ASSERT(taken == (error == QUORATE_OK ? count : 0));
	} while (ctl_records_keeps_waiting(appending->call, error));
	return error;
}

/*
 * Each partition that a request uses costs an entry and a write on every replica. So records
 * without a key stay in one partition until it has had its share, or would make them wait.
 */
static int send_keyless(struct appending *appending, struct ctl_lease *lease,
			struct quorate_record record)
{
	size_t size_bytes = WIRE_RECORD_PREFIX_BYTES + record.value_bytes;
	int error = QUORATE_AGAIN;
	uint32_t count;

	record.flags = QUORATE_RECORD_PARTITION;
	record.partition = lease->turn;
	if (size_bytes <= appending->sticky_bytes)
		error = quorate_writer_send(lease->writer, &record, 0, NULL);
	if (error == QUORATE_AGAIN) {
		do {
			error = quorate_writer_partitions(lease->writer, CTL_RECORDS_SLICE_MS,
							  &count);
		} while (ctl_records_keeps_waiting(appending->call, error));
		if (error != QUORATE_OK)
			return error;
		record.partition = lease->turn = (lease->turn + 1) % count;
		appending->sticky_bytes = STICKY_BYTES;
		error = send_whole(appending, lease->writer, &record, 1);
	}
	appending->sticky_bytes -= qr_earlier(size_bytes, appending->sticky_bytes);
	return error;
}

static void send_all(struct appending *appending, struct ctl_lease *lease)
{
	const struct ctl_batch *batch = &appending->body.batch;
	size_t count = appending->expected != UINT64_MAX ? batch->count : 1;
	struct quorate_writer *writer = lease->writer;
	struct quorate_result results[RESULTS_AT_ONCE];
	int error = QUORATE_OK;
	size_t sent = 0;

	appending->sticky_bytes = 0;
	while (error == QUORATE_OK && sent < batch->count) {
		const struct quorate_record *next = &batch->records[sent];

		error = next->flags == 0 && next->key == NULL
				? send_keyless(appending, lease, *next)
				: send_whole(appending, writer, next, count);
		sent += error == QUORATE_OK ? count : 0;
	}
	note_error(appending, error);
	appending->runs = ctl_heap_resize(appending->runs, sent + 1, sizeof(*appending->runs));
	results[0].size = sizeof(results[0]);
	do {
		count = 0;
		error = quorate_writer_results(writer, results, RESULTS_AT_ONCE,
					       CTL_RECORDS_SLICE_MS, &count);
		for (size_t i = 0; i < count; i++)
			note_result(appending, &results[i]);
	} while (count > 0 || ctl_records_keeps_waiting(appending->call, error));
	note_error(appending, error);
	appending->in_doubt += quorate_writer_pending(writer);
}

static void try_append(struct appending *appending, struct ctl_lease *lease)
{
	if (lease->writer == NULL) {
		/* New writers must not all begin with the same partition. */
		lease->turn = (uint32_t)(ctl_clock_now() / 1000);
		note_error(appending,
			   quorate_writer_open(
				   lease->client, lease->log,
				   QUORATE_LIST("results", "all", "buffer_bytes", BUFFER_BYTES),
				   &lease->writer));
	}
	if (appending->error == QUORATE_OK)
		send_all(appending, lease);
	if (appending->error == QUORATE_CONFLICT) {
		quorate_writer_resume(lease->writer);
	} else if (appending->error != QUORATE_OK) {
		quorate_writer_close(lease->writer);
		lease->writer = NULL;
	}
}

/* A session that is older than a fence stays refused after the lift, and a new one does not. */
static void append(struct appending *appending, struct ctl_lease *lease)
{
	bool is_reused = lease->writer != NULL;

	appending->has_used_writer = true;
	appending->stored = appending->run_count = 0;
	try_append(appending, lease);
	if (is_reused && appending->error == QUORATE_FENCED &&
	    appending->stored + appending->in_doubt == 0) {
		appending->error = QUORATE_OK;
		free(appending->reason);
		appending->reason = NULL;
		try_append(appending, lease);
	}
}

/* ---- with an Idempotency-Key ---- */

static void note_chunk(void *context, uint32_t partition, uint64_t offset, uint32_t count)
{
	struct appending *appending = context;

	appending->runs = ctl_heap_resize(appending->runs, appending->run_count + 1,
					  sizeof(*appending->runs));
	appending->runs[appending->run_count++] = (struct run){partition, offset, count};
	appending->stored += count;
}

/* A conditional batch must stay in one chunk, or other writers' records could split it. */
static bool fits_chunk(const struct ctl_body *body)
{
	return body->encoded_bytes + WIRE_PART_HEADER_MAX <=
	       qr_earlier(WIRE_PART_CHUNK_BYTES, body->record_max_bytes);
}

/*
 * A conditional batch that fits no transaction goes through the writer, while the transaction holds
 * its key. Other records cannot, because a failure could leave some of them without the key.
 */
static int fill(struct ctl_commit *commit)
{
	struct appending *appending = commit->key->context;
	const struct ctl_batch *batch = &appending->body.batch;
	bool is_conditional = appending->expected != UINT64_MAX;
	uint64_t partition_count;
	int error;

	if (appending->has_used_writer)
		return appending->error;
	appending->stored = appending->run_count = 0;
	partition_count = dp_transaction_count_partitions(commit->lease->transactor, batch->records,
							  batch->count);
	if (!is_conditional && partition_count > WIRE_PARTICIPANTS_MAX) {
		appending->error = QUORATE_TOO_LARGE;
		ctl_heap_set(
			&appending->reason,
			"with an Idempotency-Key, the records may go to at most %u partitions: "
			"send at most so many records in a request",
			WIRE_PARTICIPANTS_MAX);
		return appending->error;
	}
	if (!is_conditional ||
	    (!appending->needs_writer && partition_count <= 1 && fits_chunk(&appending->body)))
		return ctl_commit_add_body(commit);
	error = quorate_transaction_flush(commit->lease->transactor, -1);
	if (error != QUORATE_OK)
		return error;
	append(appending, commit->lease);
	return appending->error;
}

/* Returns false if the answer has a problem with the key. */
static bool append_once(struct appending *appending, struct ctl_lease *lease,
			struct dp_idempotency_key *key)
{
	struct ctl_commit commit = {appending->call, lease, &appending->body, key, .fill = fill};
	size_t total = appending->body.batch.count;
	int error = ctl_commit_run(&commit);

	/* Only the writer learns where a partition ends. */
	if (error == QUORATE_CONFLICT && !appending->has_used_writer) {
		ctl_commit_settle(&commit, error);
		appending->needs_writer = true;
		error = ctl_commit_run(&commit);
	}
	if (appending->has_used_writer || commit.verdict == DP_KEY_UNSUPPORTED) {
		if (!appending->has_used_writer)
			append(appending, lease);
		if (error != QUORATE_OK)
			appending->body.note = "only this daemon remembers the Idempotency-Key";
	} else if (ctl_receipts_answer(appending->call->answer, commit.verdict) ||
		   error == QUORATE_OK) {
		appending->lacks_offsets = appending->stored != total;
		appending->stored = appending->call->answer->status == 0 ? total : 0;
	} else {
		/* Clients repeat a request after 503, but not after the 409 of an abort. */
		note_error(appending, error == QUORATE_ABORTED ? QUORATE_BUSY : error);
		appending->stored = appending->run_count = 0;
		appending->in_doubt = error == QUORATE_IN_DOUBT ? total : 0;
	}
	ctl_commit_settle(&commit, error);
	return appending->call->answer->status == 0;
}

/* ---- the answer ---- */

static int compare_runs(const void *one, const void *other)
{
	const struct run *a = one;
	const struct run *b = other;

	if (a->partition != b->partition)
		return a->partition < b->partition ? -1 : 1;
	return (a->offset > b->offset) - (a->offset < b->offset);
}

#define RUN(X)                                                                                     \
	X(WHOLE, partition, "", run.partition)                                                     \
	X(WHOLE, offset, "Of the first record", run.offset)                                        \
	X(WHOLE, count, "Records at consecutive offsets", run.count)
static const struct ctl_resource run_resource = CTL_RESOURCE("OffsetRange", RUN);

static json_t *runs_json(struct appending *appending)
{
	const struct run *runs = appending->runs;
	json_t *list = json_array();

	if (appending->run_count > 1)
		qsort(appending->runs, appending->run_count, sizeof(*runs), compare_runs);
	for (size_t i = 0; i < appending->run_count;) {
		struct run run = runs[i++];

		while (i < appending->run_count && runs[i].partition == run.partition &&
		       runs[i].offset == run.offset + run.count)
			run.count += runs[i++].count;
		ctl_json_append(list, CTL_OBJECT(RUN));
	}
	return list;
}

#define STORED(X)                                                                                  \
	X(WHOLE, count, "Records that are durable", appending->stored)                             \
	X(LIST, offsets,                                                                           \
	  "Where they are. Each partition has its records in the order of the body. "              \
	  "Null: not known, which happens only with an Idempotency-Key",                           \
	  appending->lacks_offsets ? json_null() : runs_json(appending), .of = &run_resource,      \
	  .none = true)
#define NOTE(X) X(TEXT, note, "A doubt about the input", appending->body.note, .optional = true)
#define APPENDED(X) STORED(X) NOTE(X)
const struct ctl_resource ctl_records_appended = CTL_RESOURCE("Appended", APPENDED);

static void answer(const struct ctl_http_call *call, struct appending *appending)
{
	size_t total = appending->body.batch.count;
	json_t *object;

	if (appending->stored == total) {
		object = call->answer->json = json_object();
		STORED(CTL_SET);
		if (appending->body.note != NULL) {
			NOTE(CTL_SET);
		}
	} else if (appending->stored + appending->in_doubt == 0) {
		ctl_records_refuse(call, appending->error, appending->cause, appending->reason);
		if (appending->error == QUORATE_CONFLICT)
			ctl_json_set(call->answer->json, "end", ctl_json_whole(appending->end));
	} else {
		ctl_http_problem(
			call->answer, 504, "in-doubt",
			!appending->has_used_writer
				? "repeat the request with its Idempotency-Key"
				: "read the log to see what it has, or send the records again with "
				  "another Idempotency-Key and accept duplicates",
			"of %zu records, %llu are stored and %llu more may be: %s", total,
			(unsigned long long)appending->stored,
			(unsigned long long)appending->in_doubt, appending->reason);
		object = call->answer->json;
		STORED(CTL_SET);
		ctl_json_set(object, "in_doubt", ctl_json_whole(appending->in_doubt));
	}
}

static uint64_t find_log_max(const struct ctl_daemon *daemon, const char *name)
{
	const struct dp_log_config *section = dp_config_log(daemon->config, name);
	const struct ctl_state_log *log = ctl_state_find_log(ctl_ledger_lock(daemon->ledger), name);
	uint64_t max_bytes = section != NULL || log != NULL
				     ? ctl_seed_settings(section, log).record_max_bytes
				     : 0;

	ctl_ledger_unlock(daemon->ledger);
	return max_bytes;
}

void ctl_records_append(const struct ctl_http_call *call)
{
	struct appending appending = {
		.call = call,
		.body.record_max_bytes = call->daemon->config->record_max_bytes,
		.body.log_max_bytes = find_log_max(call->daemon, call->request->parts[0]),
		.partition = UINT64_MAX,
		.expected = UINT64_MAX,
	};
	struct dp_idempotency_key key = {.on_stored = note_chunk, .context = &appending};
	struct ctl_lease *lease;
	char *claim;

	if (!ctl_records_check_log(call) || !take_query(call, &appending) ||
	    !ctl_receipts_claim(call, &claim, &key)) {
		free(appending.body.choices.headers);
		return;
	}
	lease = ctl_clients_take(call, CTL_LEASE_APPEND); /* first, because parsing takes memory */
	if (lease != NULL && take_body(call, &appending)) {
		if (claim == NULL)
			append(&appending, lease);
		if (claim == NULL || append_once(&appending, lease, &key))
			answer(call, &appending);
	}
	ctl_batch_fini(&appending.body.batch);
	if (lease != NULL)
		ctl_clients_return(lease);
	ctl_receipts_settle(call, claim,
			    appending.stored > 0 ||
				    (appending.has_used_writer && appending.in_doubt > 0));
	free(appending.body.choices.headers);
	free(appending.runs);
	free(appending.reason);
}
