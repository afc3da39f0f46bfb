/*
 * Lists, commits and deletes the cursors of consumer groups, without being a member.
 *
 * Each call is a series of fanouts. A fanout has a number of items, such as partitions, and asks
 * one question about each of them until the item is done. A change stops at its first failure. A
 * listing continues without the item, so that one partition's outage does not hide the others.
 */
#include "dataplane/client/quorate_groups.h"

#include "consensus/base/assert.h"
#include "consensus/wire/election.h"
#include "dataplane/client/internal/records.h"
#include "dataplane/client/records/handle.h"
#include "dataplane/client/state_machine/format.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define QUERIES_MAX 32u /* questions at once, which leaves the client room for others */

struct row {
	char name[QR_NAME_MAX + 1];
	struct quorate_group_offset offset;
};

/** One item of a fanout, while its questions run. */
struct query {
	struct fanout *fanout;
	bool is_used;
	bool is_asked;
	size_t item;
	uint32_t partition;
	struct wire_cursor request;
};

struct fanout {
	struct dp_handle handle;
	char group[QR_NAME_MAX + 1]; /* empty: all groups */
	struct query queries[QUERIES_MAX];
	size_t next_item;
	size_t item_count;
	/** Set the query's partition and request. Returns false if the item needs no question. */
	bool (*begin)(struct query *query);
	enum qr_error (*ask)(struct query *query, const struct dp_question *question);
	/** Returns false if the item needs another question. */
	bool (*take)(struct query *query, const struct dp_answer *answer);

	bool is_listing;
	uint32_t failure_count; /* in this fanout */
	int failure;		/* the first of the call */
	uint32_t failed_partition;
	bool lacks_coordinator; /* partition 0, which counts the members, has failed */

	struct row *rows;
	size_t row_count;
	size_t row_max;
	const uint32_t *partitions; /* to commit in */
	const uint64_t *offsets;
	uint64_t *found; /* if set, existing cursors stay, and their offsets go here */
	bool has_deleted;
};

int dp_handle_explain_group(const struct dp_handle *handle, const char *group, uint32_t partition,
			    int error)
{
	if (error == QUORATE_TOO_LARGE) {
		return DP_REFUSE(QR_TOO_LARGE,
				 "no room for group '%s': a partition takes %d groups, "
				 "and a group 1024 members; delete unused groups",
				 group, QR_CURSORS_MAX);
	}
	if (error == QUORATE_DENIED && handle->stored[0] == '_')
		return DP_REFUSE(QR_DENIED, "the cluster's own logs take no consumer groups");
	if (error == QUORATE_DENIED && group[0] != '\0') {
		char verb[DP_SHOWN_BYTES + 32];

		(void)snprintf(verb, sizeof(verb), "use consumer group '%s' on", group);
		return quorate_explain(handle->client, error, verb, handle->log);
	}
	return dp_handle_explain(handle, partition, error);
}

/* ---- fanouts ---- */

static int explain_failure(const struct fanout *fanout)
{
	if (fanout->failure == QUORATE_CONFIG && strcmp(fanout->group, WIRE_OUTPUTS_GROUP) == 0) {
		return DP_REFUSE(QR_CONFIG,
				 "the state machine of '%s' would publish outputs twice: its group "
				 "can only be moved forwards",
				 fanout->handle.log);
	}
	return dp_handle_explain_group(&fanout->handle, fanout->group, fanout->failed_partition,
				       fanout->failure);
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct query *query = context;
	struct fanout *fanout = query->fanout;

	query->is_asked = false;
	if (answer->error == QR_OK) {
		query->is_used = !fanout->take(query, answer);
		return;
	}
	query->is_used = false;
	fanout->lacks_coordinator |= query->partition == 0;
	if (fanout->failure == QUORATE_OK) {
		fanout->failure = (int)answer->error;
		fanout->failed_partition = query->partition;
	}
	if (!fanout->is_listing)
		dp_handle_end(&fanout->handle, explain_failure(fanout));
	if (++fanout->failure_count == QUERIES_MAX) /* each may have taken a whole timeout */
		fanout->next_item = fanout->item_count;
}

static void ask_next(struct query *query)
{
	struct fanout *fanout = query->fanout;
	struct dp_question question;
	struct dp_location at;
	int error;

	while (!query->is_used && fanout->next_item < fanout->item_count) {
		*query = (struct query){.fanout = fanout, .item = fanout->next_item++};
		memcpy(query->request.name, fanout->group, sizeof(fanout->group));
		query->is_used = fanout->begin(query);
	}
	if (!query->is_used || query->is_asked)
		return;
	error = dp_handle_locate(&fanout->handle, query->partition, &at);
	if (error != QUORATE_OK) {
		dp_handle_end(&fanout->handle, error);
		return;
	}
	question = dp_question_for(fanout->handle.client, at, on_answer, query);
	query->is_asked = fanout->ask(query, &question) == QR_OK;
}

static int check_fanout(void *context)
{
	struct fanout *fanout = context;
	bool is_running = false;

	for (uint32_t l = 0; l < QUERIES_MAX && fanout->handle.error == QUORATE_OK; l++) {
		fanout->queries[l].fanout = fanout;
		ask_next(&fanout->queries[l]);
		is_running |= fanout->queries[l].is_used;
	}
	return is_running && fanout->handle.error == QUORATE_OK ? QUORATE_AGAIN
								: dp_handle_error(&fanout->handle);
}

static int run(struct fanout *fanout, size_t item_count)
{
	int error;

	fanout->next_item = 0;
	fanout->failure_count = 0;
	fanout->item_count = item_count;
	error = dp_block(fanout->handle.client, check_fanout, fanout);
	for (uint32_t l = 0; l < QUERIES_MAX; l++)
		dp_client_cancel(fanout->handle.client->machine, &fanout->queries[l]);
	return error;
}

static int open_fanout(struct fanout *fanout, struct quorate_client *client, const char *log,
		       const char *group)
{
	int error = dp_handle_init(&fanout->handle, client, log, "read");

	if (error == QUORATE_OK && group != NULL)
		error = (int)dp_settings_group(group, fanout->group, quorate_own_reason());
	return error == QUORATE_OK ? dp_block(client, dp_handle_check_found, &fanout->handle)
				   : error;
}

static enum qr_error ask_cursor(struct query *query, const struct dp_question *question)
{
	return dp_client_ask_cursor(query->fanout->handle.client->machine, question,
				    &query->request);
}

static bool begin_partition(struct query *query)
{
	query->partition = (uint32_t)query->item;
	query->request.op = query->request.name[0] != '\0' ? WIRE_CURSOR_GET : WIRE_CURSOR_LIST;
	return true;
}

/* ---- members: the items are rows, and the first row of each group asks ---- */

static bool begin_members(struct query *query)
{
	const struct row *row = &query->fanout->rows[query->item];

	return query->item == 0 || strcmp(row->name, row[-1].name) != 0;
}

static enum qr_error ask_members(struct query *query, const struct dp_question *question)
{
	struct wire_heartbeat heartbeat = {0};

	memcpy(heartbeat.name, query->fanout->rows[query->item].name, sizeof(heartbeat.name));
	return dp_client_ask_heartbeat(query->fanout->handle.client->machine, question, &heartbeat);
}

static bool take_members(struct query *query, const struct dp_answer *answer)
{
	struct row *rows = query->fanout->rows;

	for (size_t r = query->item;
	     r < query->fanout->row_count && strcmp(rows[r].name, rows[query->item].name) == 0;
	     r++) {
		rows[r].offset.members = answer->assignment.members;
		if (answer->assignment.granted.words[0] != 0 && rows[r].offset.member == 0)
			rows[r].offset.member = QUORATE_MEMBER_KAFKA;
	}
	return true;
}

static int count_members(struct fanout *fanout)
{
	fanout->begin = begin_members;
	fanout->ask = ask_members;
	fanout->take = take_members;
	return run(fanout, fanout->row_count);
}

/* ---- listing ---- */

/** Returns false if the reply has no cursor, or memory has run out. */
static bool add_row(struct query *query, const struct wire_cursor_reply *reply)
{
	struct fanout *fanout = query->fanout;
	struct row *row;

	if (reply->cursor.name[0] == '\0')
		return false;
	if (fanout->row_count == fanout->row_max) {
		fanout->row_max = 2 * fanout->row_max + QUERIES_MAX;
		row = realloc(fanout->rows, fanout->row_max * sizeof(*row));
		if (row == NULL) {
			fanout->row_max = fanout->row_count;
			dp_handle_end(&fanout->handle, dp_explain(QUORATE_NO_MEMORY));
			return false;
		}
		fanout->rows = row;
	}
	row = &fanout->rows[fanout->row_count++];
	memcpy(row->name, reply->cursor.name, sizeof(row->name));
	row->offset = (struct quorate_group_offset){.size = sizeof(row->offset),
						    .partition = query->partition,
						    .member = reply->cursor.member,
						    .offset = reply->cursor.offset,
						    .start = reply->start,
						    .end = reply->end,
						    .commit_time_ns = reply->cursor.time_ns};
	if (row->offset.offset > reply->end) /* Kafka's consumers may commit any offset. */
		row->offset.offset = reply->end;
	/* A state machine reads one partition, and trims only what it has published. */
	if (strcmp(row->name, WIRE_OUTPUTS_GROUP) == 0) {
		row->offset.offset = query->partition == DP_COMMANDS
					     ? qr_later(row->offset.offset, reply->start)
					     : reply->end;
	}
	return true;
}

static bool take_row(struct query *query, const struct dp_answer *answer)
{
	struct wire_cursor_reply reply = answer->cursor;

	do {
		if (!add_row(query, &reply))
			return true;
	} while (wire_cursor_reply_next(&reply));
	if (query->request.op != WIRE_CURSOR_LIST || reply.next_slot <= query->request.slot)
		return true;
	query->request.slot = reply.next_slot;
	return false;
}

static int compare_rows(const void *left_row, const void *right_row)
{
	const struct row *left = left_row;
	const struct row *right = right_row;
	int order = strcmp(left->name, right->name);

	return order != 0 ? order : (int)left->offset.partition - (int)right->offset.partition;
}

static qr_offset next_record(const struct quorate_group_offset *row)
{
	return row->offset > row->start ? row->offset : row->start;
}

static int compare_records(const void *left_row, const void *right_row)
{
	const struct quorate_group_offset *left = &((const struct row *)left_row)->offset;
	const struct quorate_group_offset *right = &((const struct row *)right_row)->offset;

	if (left->partition != right->partition)
		return (int)left->partition - (int)right->partition;
	return (next_record(left) > next_record(right)) - (next_record(left) < next_record(right));
}

/* Each question may read the disk, so groups that wait at the same record share one. */
static bool shares_time(const struct row *rows, size_t r)
{
	return r != 0 && compare_records(&rows[r - 1], &rows[r]) == 0 &&
	       rows[r - 1].offset.end == rows[r].offset.end;
}

static bool begin_time(struct query *query)
{
	const struct quorate_group_offset *row = &query->fanout->rows[query->item].offset;

	query->partition = row->partition;
	query->request.offset = next_record(row);
	return query->request.offset < row->end && !shares_time(query->fanout->rows, query->item);
}

static enum qr_error ask_time(struct query *query, const struct dp_question *question)
{
	return dp_client_ask_time_of(query->fanout->handle.client->machine, question,
				     query->request.offset);
}

static bool take_time(struct query *query, const struct dp_answer *answer)
{
	struct quorate_group_offset *row = &query->fanout->rows[query->item].offset;

	row->next_time_ns = answer->found.time_ns;
	if (answer->found.start <= query->request.offset)
		return true;
	query->request.offset = answer->found.start; /* retention has deleted the record */
	return query->request.offset >= row->end;
}

int quorate_group_offsets(struct quorate_client *client, const char *log, const char *group,
			  quorate_group_offset_fn each, void *user)
{
	struct fanout fanout = {
		.begin = begin_partition, .ask = ask_cursor, .take = take_row, .is_listing = true};
	int error = open_fanout(&fanout, client, log, group);

	if (error == QUORATE_OK)
		error = run(&fanout, fanout.handle.partition_count);
	if (error == QUORATE_OK && fanout.row_count != 0) {
		qsort(fanout.rows, fanout.row_count, sizeof(*fanout.rows), compare_records);
		fanout.begin = begin_time;
		fanout.ask = ask_time;
		fanout.take = take_time;
		error = run(&fanout, fanout.row_count);
		for (size_t r = 1; r < fanout.row_count; r++) {
			if (shares_time(fanout.rows, r)) {
				fanout.rows[r].offset.next_time_ns =
					fanout.rows[r - 1].offset.next_time_ns;
			}
		}
		qsort(fanout.rows, fanout.row_count, sizeof(*fanout.rows), compare_rows);
	}
	if (error == QUORATE_OK && !fanout.lacks_coordinator)
		error = count_members(&fanout);
	for (size_t r = 0; error == QUORATE_OK && r < fanout.row_count; r++) {
		fanout.rows[r].offset.group = fanout.rows[r].name;
		each(user, &fanout.rows[r].offset);
	}
	free(fanout.rows);
	return error == QUORATE_OK && fanout.failure != QUORATE_OK ? explain_failure(&fanout)
								   : error;
}

/* ---- changing ---- */

/** Find the log, and make sure that the group has no members. */
static int open_idle(struct fanout *fanout, struct quorate_client *client, const char *log,
		     const char *group)
{
	int error = open_fanout(fanout, client, log, group != NULL ? group : "");
	struct row row = {0};

	memcpy(row.name, fanout->group, sizeof(row.name));
	fanout->rows = &row;
	fanout->row_count = 1;
	if (error == QUORATE_OK)
		error = count_members(fanout);
	fanout->rows = NULL;
	fanout->ask = ask_cursor;
	if (error != QUORATE_OK || row.offset.members == 0)
		return error;
	return DP_REFUSE(QR_LOCKED,
			 "group '%s' has %u live member%s: stop its consumers, and wait for the "
			 "lease of any that crashed",
			 group, row.offset.members, row.offset.members == 1 ? "" : "s");
}

static bool begin_commit(struct query *query)
{
	query->partition = query->fanout->partitions[query->item];
	query->request.offset = query->fanout->offsets[query->item];
	return true;
}

static bool take_commit(struct query *query, const struct dp_answer *answer)
{
	const struct wire_cursor_reply *reply = &answer->cursor;

	if (query->fanout->found != NULL && reply->cursor.name[0] != '\0') {
		query->fanout->found[query->item] = qr_earlier(reply->cursor.offset, reply->end);
		return true;
	}
	query->request.offset = query->fanout->offsets[query->item];
	if (query->request.offset > reply->end) {
		dp_handle_end(&query->fanout->handle,
			      DP_REFUSE(QR_OUT_OF_RANGE,
					"offset %" PRIu64 " lies beyond the end of partition %u: "
					"commit %" PRIu64 " or less",
					query->request.offset, query->partition, reply->end));
	}
	if (query->request.op == WIRE_CURSOR_SET && reply->cursor.name[0] != '\0' &&
	    reply->cursor.offset == query->request.offset && reply->cursor.member == 0)
		return true;
	/* Drop a crashed member's claim first, or the audit sees only that member's commit. */
	if (reply->cursor.member != 0 && query->request.offset > reply->cursor.offset)
		query->request.offset = reply->cursor.offset;
	/* The count of a record's published outputs belongs to its offset. */
	query->request.note = query->request.offset == reply->cursor.offset
				      ? wire_output_counts_note(wire_output_counts_of(
						reply->cursor.name, &reply->cursor.note))
				      : (struct qr_note){0};
	query->request.op = WIRE_CURSOR_SET;
	query->request.seen = reply->applied;
	return false;
}

static int commit(struct fanout *fanout, struct quorate_client *client, const char *log,
		  const char *group, size_t count)
{
	const uint32_t *partitions = fanout->partitions;
	int error = open_idle(fanout, client, log, group);
	struct wire_share named = {0};

	for (size_t i = 0; i < count && error == QUORATE_OK; i++) {
		if (partitions[i] >= fanout->handle.partition_count)
			return dp_handle_explain(&fanout->handle, partitions[i], QUORATE_NOT_FOUND);
		if (wire_share_has(&named, partitions[i])) {
			return DP_REFUSE(QR_CONFIG, "partition %u occurs twice: give it once",
					 partitions[i]);
		}
		wire_share_add(&named, partitions[i]);
	}
	fanout->begin = begin_commit;
	fanout->take = take_commit;
	return error == QUORATE_OK ? run(fanout, count) : error;
}

/* NOLINTNEXTLINE(readability-function-size): two plain arrays suit bindings best */
int quorate_group_commit(struct quorate_client *client, const char *log, const char *group,
			 const uint32_t *partitions, const uint64_t *offsets, size_t count)
{
	struct fanout fanout = {.partitions = partitions, .offsets = offsets};

	return commit(&fanout, client, log, group, count);
}

/* NOLINTNEXTLINE(readability-function-size): the parameters of quorate_group_commit */
int dp_admin_start_group(struct quorate_client *client, const char *log, const char *group,
			 const uint32_t *partitions, uint64_t *offsets, size_t count)
{
	struct fanout fanout = {.partitions = partitions, .offsets = offsets};

	fanout.found = offsets;
	return commit(&fanout, client, log, group, count);
}

static bool take_deletion(struct query *query, const struct dp_answer *answer)
{
	if (answer->cursor.cursor.name[0] == '\0')
		return true;
	query->fanout->has_deleted = true;
	query->request.op = WIRE_CURSOR_DELETE;
	query->request.seen = answer->cursor.applied;
	return false;
}

int quorate_group_delete(struct quorate_client *client, const char *log, const char *group)
{
	struct fanout fanout = {0};
	int error = open_idle(&fanout, client, log, group);

	fanout.begin = begin_partition;
	fanout.take = take_deletion;
	if (error == QUORATE_OK)
		error = run(&fanout, fanout.handle.partition_count);
	if (error != QUORATE_OK || fanout.has_deleted)
		return error;
	return DP_REFUSE(
		QR_NOT_FOUND,
		"log '%s' has no group '%s': 'quorate consumer-group list' shows its groups",
		fanout.handle.log, group);
}
