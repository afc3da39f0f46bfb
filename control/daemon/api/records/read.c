/*
 * GET /v1/logs/{log}/records. Owns a reading until its page is made or its stream is closed.
 *
 * The first consumer merges the partitions by append time, up to their ends. A long poll or a
 * stream then continues with a second consumer, which follows the log. Records are taken one by
 * one, so the consumer's position is always just after what was printed or filtered out.
 *
 * The next page may continue that first consumer (clients.c). Its ends are then out of date, so a
 * new consumer takes over when it reaches them. What it has read ahead may have been deleted since,
 * so it continues only under a start lease from each partition, which serves many pages. A group's
 * page also needs the group's offsets to be where the consumer stands.
 *
 * An undecided transaction in one partition stops the merge of all. So the second consumer takes
 * over then too, and returns the other partitions' records without an order between them.
 *
 * A reading needs a turn for a large record or batch, and holds a part of the server's budget for
 * it. The turn ends before anything is sent, so that a slow client keeps only its text. JSON with
 * many escapes stays compact (printer.h) until it is sent, and so about as large as its records.
 */
#include "control/daemon/api/feed.h"
#include "control/daemon/api/records/records.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/gate/quota.h"
#include "control/daemon/http/budget.h"
#include "control/daemon/http/media.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/positions.h"
#include "control/shared/records/format.h"

#include "consensus/base/assert.h"
#include "dataplane/client/internal/records.h"
#include "dataplane/client/quorate_groups.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define PAGE_BYTES ((size_t)1 << 20)
#define BUFFER_BYTES ((size_t)2 << 20)		   /* of a consumer */
#define WIDE_BUFFER_BYTES ((size_t)8 << 20)	   /* at most, after pages have used up a buffer */
#define PARTITION_BUFFER_BYTES ((size_t)128 << 10) /* of that, for each partition */
#define BURST_BYTES ((size_t)64 << 10) /* of a stream, between two checks of the caller's rights */
#define SEARCH_NS (2 * QR_SECOND)      /* then a page ends, though its filter has found little */
#define LAST_NS (20 * QR_SECOND)       /* to find the last N records, before the first page */
#define START_MS 1000 /* for a partition's start; then a new consumer makes the page */
#define WAIT_MAX_S 300
#define CONTAINS_MAX_BYTES 256
#define SLICE_MS 250
#define TURN_BYTES ((size_t)128 << 20)	  /* the largest record, its copies and its text */
#define LARGE_TEXT_BYTES (2 * PAGE_BYTES) /* a longer text stays in the budget until it is sent */
#define SEND_NS (60 * QR_SECOND)	  /* for such a text of a stream, while others wait */
#define ESCAPE_BYTES 4096u		  /* of a record, which are not worth a compact text */
#define HEADER_BYTES 32			  /* of JSON around a header */
#define EXACT_PARTITIONS 64 /* with more, the position is too long to send with every event */

enum form { FORM_LINES, FORM_JSON, FORM_NDJSON, FORM_EVENTS, FORMS };

static const char *const types[FORMS] = {"text/plain", "application/json", "application/x-ndjson",
					 "text/event-stream"};

struct reading {
	struct ctl_lease *lease;
	struct quorate_consumer *consumer;
	enum form form;
	char *partitions;
	char *deleted;
	char *group;		    /* NULL: none */
	char *key;		    /* NULL: any */
	char *contains;		    /* a part of each wanted value; empty: any value */
	uint64_t *before;	    /* by partition, where to stop; NULL: at the log's end */
	qr_ns since_ns;		    /* may still be to come, so both consumers need the filter */
	uint64_t limit;		    /* of `count` */
	uint64_t count;		    /* records in this page or burst */
	size_t size_bytes;	    /* likewise, as they are sent */
	size_t escape_bytes;	    /* by which the records exceed their compact text */
	bool has_moved;		    /* since the last id of a stream */
	struct ctl_quota_wait wait; /* of a stream, before it sends a burst */
	struct ctl_http_budget *budget;
	qr_ns in_line_ns;  /* since when it waits for a turn; 0: it does not */
	size_t kept_bytes; /* of the budget, for the text that is being sent */
	qr_ns printed_ns;  /* of that text */
	struct ctl_paging paging;
	bool may_continue; /* a later page may take the consumer */
	bool has_old_ends; /* an earlier page has opened the consumer */
	bool has_turn;
	bool may_follow;
	bool is_following;
	bool uncommitted;
	bool has_lost_right; /* while a burst waited for the quota */
	bool is_opaque;	     /* it has met a batch that it cannot print */
	struct ctl_printer printer;
};

/* ---- positions ---- */

static struct quorate_position position_at(const struct reading *reading, size_t index)
{
	struct quorate_position position = {.size = sizeof(position)};
	int error = quorate_consumer_position(reading->consumer, index, &position);

	QR_ASSERT(error == QUORATE_OK);
	return position;
}

/* "0:15,1:40@7", as `quorate read --from` takes it; to free. */
static char *position_text(const struct reading *reading)
{
	size_t size_bytes;
	char *text;
	FILE *out = ctl_api_text_open(&text, &size_bytes);

	for (size_t i = 0; i < quorate_consumer_partitions(reading->consumer); i++) {
		struct quorate_position at = position_at(reading, i);

		(void)fprintf(out, "%s%u:%" PRIu64, i > 0 ? "," : "", at.partition, at.next);
	}
	(void)fprintf(out, "@%" PRIu64, quorate_consumer_log_id(reading->consumer));
	ctl_api_text_close(out);
	return text;
}

static bool has_more(const struct reading *reading)
{
	for (size_t i = 0; i < quorate_consumer_partitions(reading->consumer); i++) {
		struct quorate_position at = position_at(reading, i);

		if (at.next < at.end &&
		    (reading->before == NULL || at.next < reading->before[at.partition]))
			return true;
	}
	return false;
}

/* ---- consumers ---- */

/* @param start  "from", "last" or "since_ns". */
static int create_consumer(const struct reading *reading, const char *position, const char *start,
			   const char *value, struct quorate_consumer **ret_consumer)
{
	char *offsets = ctl_heap_print("%s", position);
	char buffer_bytes[24];
	char log_id[24];
	int error;

	(void)snprintf(buffer_bytes, sizeof(buffer_bytes), "%zu",
		       reading->is_following ? BUFFER_BYTES : reading->paging.buffer_bytes);
	(void)snprintf(log_id, sizeof(log_id), "%" PRIu64, ctl_positions_cut_id(offsets));
	if (offsets[0] != '\0' && strchr(offsets, ':') == NULL) { /* a word, or a single offset */
		start = "from";
		value = offsets;
	}
	error = quorate_consumer_open(
		reading->lease->client, reading->lease->log,
		QUORATE_LIST("partitions", reading->partitions, "deleted", reading->deleted,
			     "isolation", reading->uncommitted ? "uncommitted" : "committed",
			     "buffer_bytes", buffer_bytes,
			     reading->is_following ? "follow" : "order",
			     reading->is_following ? "yes" : "time", "log_id", log_id, "offsets",
			     value == offsets ? "" : offsets, start, value),
		ret_consumer);
	free(offsets);
	if (error == QUORATE_OK && reading->before != NULL)
		dp_admin_end_before(*ret_consumer, reading->before);
	if (error == QUORATE_OK)
		dp_admin_allow_large(*ret_consumer, reading->has_turn);
	return error;
}

/* Replace the consumer, unless the new one fails. */
static int open_consumer(struct reading *reading, const char *position, const char *start,
			 const char *value)
{
	struct quorate_consumer *consumer = NULL;
	int error = create_consumer(reading, position, start, value, &consumer);

	while (error == QUORATE_OK &&
	       (error = quorate_consumer_ready(consumer, -1)) == QUORATE_INTERRUPTED)
		error = QUORATE_OK;
	quorate_consumer_close(error == QUORATE_OK ? reading->consumer : consumer);
	if (error != QUORATE_OK)
		return error;
	reading->consumer = consumer;
	reading->may_continue =
		!reading->is_following && reading->since_ns == 0 && reading->before == NULL;
	reading->has_old_ends = false;
	reading->paging.leased_until_ns = 0; /* it covers no partition that had ended */
	return QUORATE_OK;
}

static int reopen(struct reading *reading)
{
	char *position = position_text(reading);
	int error = open_consumer(reading, position, "from", "start");

	free(position);
	return error;
}

static int follow(struct reading *reading)
{
	int error;

	reading->is_following = true;
	error = reopen(reading);
	reading->is_following = error == QUORATE_OK;
	return error;
}

/* To free. A group's request has no position, so the group stands for that. */
static char *sequel_name(const struct reading *reading, const char *position)
{
	return ctl_heap_print("%d %d %zu %s %zu %s %s", reading->uncommitted,
			      reading->group != NULL, strlen(reading->deleted), reading->deleted,
			      strlen(reading->partitions), reading->partitions,
			      reading->group != NULL ? reading->group : position);
}

/* After a turn, the consumer may hold more memory than an ordinary read. */
static void leave_sequel(struct reading *reading, const char *position)
{
	if (!reading->may_continue || reading->printed_ns != 0 || !has_more(reading))
		return;
	QR_ASSERT(reading->lease->sequel.consumer == NULL && !reading->is_following);
	reading->paging.sent_bytes += reading->size_bytes;
	reading->lease->sequel = (struct ctl_sequel){
		reading->consumer, sequel_name(reading, position), reading->paging};
	reading->consumer = NULL;
}

/** Returns true if the log still has all records that the consumer may have read ahead. */
static bool lease_starts(struct reading *reading)
{
	size_t count = quorate_consumer_partitions(reading->consumer);
	struct quorate_query **queries = ctl_heap_take(count, sizeof(void *));
	qr_ns until_ns = UINT64_MAX;
	bool has_all = true;

	for (size_t i = 0; i < count && has_all; i++) {
		struct quorate_position at = position_at(reading, i);

		has_all = at.next >= at.end ||
			  dp_admin_lease_start(reading->lease->client, reading->lease->log,
					       at.partition, &queries[i]) == QUORATE_OK;
	}
	for (size_t i = 0; i < count; i++) {
		uint64_t start;
		uint64_t end;

		if (has_all && queries[i] != NULL) {
			has_all = quorate_tail_wait(queries[i], START_MS, &start, &end) ==
					  QUORATE_OK &&
				  start <= position_at(reading, i).next;
			until_ns = qr_earlier(until_ns, dp_admin_start_leased_until(queries[i]));
		}
		quorate_query_close(queries[i]);
	}
	free(queries);
	reading->paging.leased_until_ns = has_all ? until_ns : 0;
	return has_all;
}

/*
 * With a small share of the buffer, a merge reads each entry in several requests, one after the
 * other. A caller that keeps paging is worth more memory. Returns true if it now gets more.
 */
static bool widen_buffer(struct reading *reading)
{
	size_t wanted_bytes =
		qr_earlier(quorate_consumer_partitions(reading->consumer) * PARTITION_BUFFER_BYTES,
			   WIDE_BUFFER_BYTES);

	if (reading->paging.sent_bytes < BUFFER_BYTES ||
	    wanted_bytes <= reading->paging.buffer_bytes)
		return false;
	reading->paging.buffer_bytes = wanted_bytes;
	return true;
}

static void take_lease(const struct ctl_http_call *call, struct reading *reading)
{
	const char *from = ctl_http_query(call->request, "from");
	char *name = (from != NULL || reading->group != NULL) && reading->form != FORM_EVENTS &&
				     reading->before == NULL &&
				     ctl_http_header(call->request, "Last-Event-ID") == NULL
			     ? sequel_name(reading, from)
			     : NULL;
	struct ctl_lease *lease = ctl_clients_continue(
		call, reading->may_follow ? CTL_LEASE_WAIT : CTL_LEASE_READ, name);

	free(name);
	reading->lease = lease;
	if (lease == NULL || lease->sequel.consumer == NULL)
		return;
	reading->consumer = lease->sequel.consumer;
	reading->paging = lease->sequel.paging;
	free(lease->sequel.name);
	lease->sequel = (struct ctl_sequel){0};
	reading->may_continue = reading->has_old_ends =
		!widen_buffer(reading) &&
		(ctl_clock_now() < reading->paging.leased_until_ns || lease_starts(reading));
	if (!reading->has_old_ends) {
		quorate_consumer_close(reading->consumer);
		reading->consumer = NULL;
	}
}

/** A reading's positions, by partition. */
struct places {
	uint64_t *offsets;
	size_t count;
	bool has_group;
};

static void take_committed(void *user, const struct quorate_group_offset *committed)
{
	struct places *places = user;

	places->has_group = true;
	if (committed->partition < places->count)
		places->offsets[committed->partition] = committed->offset;
}

/** Ask for the group's offsets; UINT64_MAX: none. Free them, also after an error. */
static int find_places(const struct reading *reading, struct places *ret_places)
{
	size_t count = quorate_consumer_partitions(reading->consumer);

	*ret_places = (struct places){.count = position_at(reading, count - 1).partition + 1};
	ret_places->offsets = ctl_heap_take(ret_places->count, sizeof(*ret_places->offsets));
	for (size_t i = 0; i < count; i++)
		ret_places->offsets[position_at(reading, i).partition] = UINT64_MAX;
	return quorate_group_offsets(reading->lease->client, reading->lease->log, reading->group,
				     take_committed, ret_places);
}

/** True if the group has committed exactly what the consumer has returned. */
static bool is_at_group(const struct reading *reading)
{
	struct places places;
	bool is_same = find_places(reading, &places) == QUORATE_OK;

	for (size_t i = 0; i < quorate_consumer_partitions(reading->consumer) && is_same; i++) {
		struct quorate_position at = position_at(reading, i);

		is_same = places.offsets[at.partition] == at.next;
	}
	free(places.offsets);
	return is_same;
}

/*
 * Partitions in which the group has no offset keep the start that the consumer has found. But those
 * that were added may be newer than the group, so it reads them in full.
 * @param commits  commit those starts, as a member's claim does.
 */
static int start_group(const struct reading *reading, bool commits, struct places *places)
{
	uint32_t *partitions = ctl_heap_take(places->count, sizeof(*partitions));
	uint64_t *starts = ctl_heap_take(places->count, sizeof(*starts));
	int error = QUORATE_OK;
	size_t count = 0;

	for (size_t i = 0; i < quorate_consumer_partitions(reading->consumer); i++) {
		struct quorate_position at = position_at(reading, i);

		if (places->offsets[at.partition] != UINT64_MAX)
			continue;
		if (places->has_group && dp_admin_is_added(reading->consumer, at.partition))
			at.next = at.start;
		partitions[count] = at.partition;
		starts[count++] = at.next;
	}
	if (commits && count != 0) {
		error = dp_admin_start_group(reading->lease->client, reading->lease->log,
					     reading->group, partitions, starts, count);
	}
	for (size_t i = 0; i < count; i++)
		places->offsets[partitions[i]] = starts[i];
	free(partitions);
	free(starts);
	/* Live members choose the start themselves, and a group without room can never commit. */
	return error == QUORATE_LOCKED || error == QUORATE_TOO_LARGE ? QUORATE_OK : error;
}

static int move_to_group(struct reading *reading, bool commits_start)
{
	size_t count = quorate_consumer_partitions(reading->consumer);
	char *position = NULL;
	struct places places;
	int error = find_places(reading, &places);

	if (error == QUORATE_OK)
		error = start_group(reading, commits_start, &places);
	for (size_t i = 0; i < count; i++) {
		uint32_t partition = position_at(reading, i).partition;

		ctl_heap_add(&position, "%s%u:%" PRIu64, i > 0 ? "," : "", partition,
			     places.offsets[partition]);
	}
	ctl_heap_add(&position, "@%" PRIu64, quorate_consumer_log_id(reading->consumer));
	if (error == QUORATE_OK)
		error = open_consumer(reading, position, "from", "start");
	free(position);
	free(places.offsets);
	return error;
}

static void close_reading(void *source)
{
	struct reading *reading = source;

	ctl_quota_leave(&reading->wait);
	quorate_consumer_close(reading->consumer);
	ctl_http_budget_return(reading->budget, reading->kept_bytes);
	if (reading->lease != NULL)
		ctl_clients_return(reading->lease);
	free(reading->partitions);
	free(reading->deleted);
	free(reading->group);
	free(reading->key);
	free(reading->contains);
	free(reading->before);
	free(reading);
}

/* ---- records ---- */

static void print_id(struct reading *reading, FILE *out)
{
	char *position = position_text(reading);

	(void)fprintf(out, "id: %s\n", position);
	reading->size_bytes += strlen(position);
	reading->has_moved = false;
	free(position);
}

/** Enlarge the text in one step. By doubling, it would need up to three times the record's size. */
static void make_room(const struct quorate_record *record, FILE *out)
{
	size_t size_bytes = record->key_bytes + record->value_bytes;
	long start;

	for (size_t i = 0; i < record->header_count; i++) {
		size_bytes += record->headers[i].name_bytes + record->headers[i].value_bytes +
			      HEADER_BYTES;
	}
	if (size_bytes <= PAGE_BYTES)
		return;
	start = ftell(out);
	(void)fseek(out, start + (long)(size_bytes / 3 * 4 + BURST_BYTES), SEEK_SET); /* base64 */
	(void)fseek(out, start, SEEK_SET);
}

static void print_record(struct reading *reading, const struct quorate_record *record, FILE *out)
{
	struct ctl_printer *printer = &reading->printer;

	make_room(record, out);
	reading->count++;
	if (reading->form == FORM_LINES) {
		if (record->value_bytes > 0)
			(void)fwrite_unlocked(record->value, 1, record->value_bytes, out);
		(void)fputc_unlocked('\n', out);
		reading->size_bytes += record->value_bytes + 1;
		return;
	}
	if (reading->form == FORM_EVENTS) {
		if (quorate_consumer_partitions(reading->consumer) <= EXACT_PARTITIONS)
			print_id(reading, out);
		(void)fputs("data: ", out);
	} else if (reading->form == FORM_JSON && reading->count > 1) {
		(void)fputc_unlocked(',', out);
	}
	printer->context = out;
	printer->spare_bytes = ESCAPE_BYTES;
	printer->written_bytes = printer->deferred_bytes = 0;
	ctl_printer_put(printer, "{");
	ctl_format_members(printer, record, true, true);
	ctl_printer_put(printer, "}");
	ctl_printer_flush(printer);
	reading->size_bytes += printer->written_bytes + printer->deferred_bytes + 1;
	reading->escape_bytes += printer->deferred_bytes;
	if (reading->form != FORM_JSON)
		(void)fputs_unlocked(reading->form == FORM_EVENTS ? "\n\n" : "\n", out);
}

static bool value_contains(const struct quorate_record *record, const char *text)
{
	return text[0] == '\0' ||
	       (record->value_bytes > 0 &&
		memmem(record->value, record->value_bytes, text, strlen(text)) != NULL);
}

static bool is_wanted(const struct reading *reading, const struct quorate_record *record)
{
	return record->append_time_ns >= reading->since_ns &&
	       (reading->key == NULL ||
		(record->key != NULL && record->key_bytes == strlen(reading->key) &&
		 memcmp(record->key, reading->key, record->key_bytes) == 0)) &&
	       value_contains(record, reading->contains);
}

/* Returns false if the turn has not come by `until`. The reading then keeps its place in line. */
static bool begin_turn(struct reading *reading, qr_ns until)
{
	if (reading->may_follow && reading->count > 0)
		return false; /* what is printed goes out first */
	if (reading->in_line_ns == 0)
		reading->in_line_ns = ctl_clock_now();
	if (!ctl_http_budget_await(reading->budget, TURN_BYTES, reading->in_line_ns, until))
		return false;
	reading->in_line_ns = 0;
	reading->has_turn = true;
	dp_admin_allow_large(reading->consumer, true);
	return true;
}

static void end_turn(struct reading *reading)
{
	size_t text_bytes = reading->size_bytes - reading->escape_bytes;

	QR_ASSERT(reading->kept_bytes == 0);
	dp_admin_allow_large(reading->consumer, false);
	reading->has_turn = false;
	reading->kept_bytes = text_bytes > LARGE_TEXT_BYTES ? text_bytes : 0;
	reading->printed_ns = ctl_clock_now();
	ctl_http_budget_keep(reading->budget, TURN_BYTES, reading->kept_bytes);
}

/*
 * Take a record, and print it if it is wanted. At the log's end, wait only while none is printed.
 * @param is_owed  a turn has begun for this record, and would be wasted without it.
 * Errors: AGAIN: the page or burst is over.
 */
static int print_next(struct reading *reading, FILE *out, bool is_owed)
{
	bool is_done = reading->is_following && reading->count > 0 && !is_owed;
	const struct quorate_record *record = NULL;
	int error;

	do {
		error = quorate_consumer_next(reading->consumer, is_done ? 0 : SLICE_MS, &record);
	} while (is_owed && (error == QUORATE_AGAIN || error == QUORATE_INTERRUPTED) &&
		 dp_admin_needs_large(reading->consumer));
	if (error == QUORATE_INTERRUPTED)
		return QUORATE_OK;
	if (error == QUORATE_AGAIN && !reading->is_following)
		return dp_admin_is_held_back(reading->consumer) ? follow(reading) : QUORATE_OK;
	if (error != QUORATE_OK)
		return error;
	if (record == NULL && reading->has_old_ends)
		return reopen(reading);
	if (record == NULL)
		return reading->may_follow && reading->count == 0 ? follow(reading) : QUORATE_AGAIN;
	reading->is_opaque = (record->flags & QUORATE_RECORD_OPAQUE) != 0;
	if (reading->is_opaque)
		return QUORATE_UNSUPPORTED;
	reading->has_moved = true;
	if (is_wanted(reading, record))
		print_record(reading, record, out);
	return QUORATE_OK;
}

/* Print up to `max_bytes` and one record. Each turn opens its batch again, so it prints a page. */
static int print_records(struct reading *reading, FILE *out, size_t max_bytes, qr_ns until)
{
	int error = QUORATE_OK;

	max_bytes = qr_quota_portion(reading->wait.quota, max_bytes);
	while (error == QUORATE_OK && reading->count < reading->limit &&
	       reading->size_bytes < max_bytes && ctl_clock_now() < until) {
		bool needs_turn = !reading->has_turn && dp_admin_needs_large(reading->consumer);
		qr_ns asked_ns = needs_turn ? ctl_clock_now() : 0;

		if (needs_turn && !begin_turn(reading, until))
			break;
		error = print_next(reading, out, needs_turn);
		if (needs_turn) {
			max_bytes = qr_quota_portion(reading->wait.quota, PAGE_BYTES);
			until += ctl_clock_now() - asked_ns;
		}
	}
	if (reading->has_turn)
		end_turn(reading);
	return error == QUORATE_AGAIN ? QUORATE_OK : error;
}

static void forget_text(struct reading *reading)
{
	ctl_http_budget_return(reading->budget, reading->kept_bytes);
	reading->kept_bytes = 0;
	reading->count = 0;
	reading->size_bytes = 0;
	reading->escape_bytes = 0;
}

static bool may_still_read(struct ctl_gate *gate, struct ctl_http_caller *caller, const char *log)
{
	return ctl_gate_still_permits(gate, caller, CTL_RULE_ANYBODY) &&
	       ctl_gate_permits(gate, caller, CTL_RULE_LOG_READ, log);
}

/* ---- a stream ---- */

/* After an error the stream just ends. The client connects again, and then gets the problem. */
static bool print_events(struct ctl_api_feed *feed, FILE *out)
{
	struct reading *reading = feed->source;
	int error = reading->is_opaque ? QUORATE_UNSUPPORTED : QUORATE_OK;

	forget_text(reading);
	if (error == QUORATE_OK && !reading->has_moved) {
		error = print_records(reading, out, BURST_BYTES,
				      ctl_clock_now() + CTL_API_FEED_WAIT);
	}
	reading->wait = ctl_quota_wait_for(feed->daemon->gate, &feed->caller, QR_READS,
					   reading->size_bytes);
	if (reading->has_moved && !reading->is_opaque) { /* an id without data is no event */
		print_id(reading, out);
		(void)fputc('\n', out);
	}
	return (error == QUORATE_OK || reading->count > 0) &&
	       may_still_read(feed->daemon->gate, &feed->caller, reading->lease->log);
}

static bool must_wait(struct ctl_api_feed *feed)
{
	struct reading *reading = feed->source;

	if (reading->wait.size_bytes == 0 || !ctl_quota_nap(&reading->wait))
		return false;
	reading->has_lost_right =
		!may_still_read(feed->daemon->gate, &feed->caller, reading->lease->log);
	return true;
}

/* The server's own deadline starts again with each block of a stream that the client takes. */
static bool is_overdue(void *source)
{
	const struct reading *reading = source;

	return reading->has_lost_right ||
	       (reading->kept_bytes != 0 && ctl_clock_now() > reading->printed_ns + SEND_NS &&
		ctl_http_budget_is_short(reading->budget));
}

/* ---- a page ---- */

struct compact_page {
	char *text;
	const char *rest;
};

static ssize_t expand_page(void *source, char *buffer, size_t size_bytes)
{
	struct compact_page *page = source;

	return (ssize_t)ctl_printer_expand(&page->rest, buffer, size_bytes);
}

static void free_page(void *source)
{
	struct compact_page *page = source;

	free(page->text);
	free(page);
}

static bool is_stalled(const struct reading *reading)
{
	return !reading->has_moved && has_more(reading);
}

static int print_page(const struct ctl_http_call *call, struct reading *reading, FILE *out,
		      qr_ns deadline)
{
	int error;

	do {
		error = print_records(reading, out, PAGE_BYTES, ctl_clock_now() + SEARCH_NS);
	} while (error == QUORATE_OK && reading->count == 0 &&
		 (ctl_clock_now() < deadline ||
		  (is_stalled(reading) &&
		   (!reading->is_following || dp_admin_needs_large(reading->consumer)))) &&
		 !ctl_http_is_ending(call->request));
	return error == QUORATE_OK && reading->has_old_ends && !has_more(reading) ? reopen(reading)
										  : error;
}

static bool fill_page(const struct ctl_http_call *call, struct reading *reading, FILE *out,
		      uint64_t wait_s)
{
	qr_ns deadline = ctl_clock_now() + wait_s * QR_SECOND;
	int error = print_page(call, reading, out, deadline);
	struct ctl_http_caller caller;
	bool may_read;

	if (error == QUORATE_OK && wait_s == 0 && reading->is_following && is_stalled(reading)) {
		ctl_records_refuse(call, QUORATE_LOCKED, DP_CAUSE_OTHER,
				   "an undecided transaction holds the next records back: wait for "
				   "its outcome, or add 'uncommitted'");
		return false;
	}
	if (error != QUORATE_OK) {
		ctl_records_refuse(call, error, dp_admin_cause(),
				   reading->is_opaque ? "the log holds batches in another "
							"producer's format: read it with libquorate"
						      : quorate_reason());
		return false;
	}
	if (wait_s == 0)
		return true;
	caller = ctl_gate_caller_copy(&call->request->caller);
	may_read = may_still_read(call->daemon->gate, &caller, reading->lease->log);
	ctl_http_caller_fini(&caller);
	if (!may_read) {
		ctl_http_problem(call->answer, 403, "forbidden", "ask again to learn the cause",
				 "the caller's right to read ended while the request waited");
	}
	return may_read;
}

static void answer_page(const struct ctl_http_call *call, struct reading *reading, uint64_t wait_s)
{
	struct ctl_http_answer *answer = call->answer;
	size_t size_bytes;
	char *text;
	FILE *out = ctl_api_text_open(&text, &size_bytes);

	(void)fputs(reading->form == FORM_JSON ? "{\"records\":[" : "", out);
	if (fill_page(call, reading, out, wait_s)) {
		const char *more = has_more(reading) ? "true" : "false";
		char *next = position_text(reading);

		if (reading->form == FORM_JSON)
			(void)fprintf(out, "],\"next\":\"%s\",\"more\":%s}\n", next, more);
		ctl_http_answer_header(answer, "Quorate-Next", next);
		ctl_http_answer_header(answer, "Quorate-More", more);
		answer->type = reading->form == FORM_LINES ? "text/plain; charset=utf-8"
							   : types[reading->form];
		leave_sequel(reading, next);
		free(next);
	}
	ctl_api_text_close(out);
	if (answer->status != 0 ||
	    (reading->kept_bytes == 0 && !ctl_http_reserve_page(call, size_bytes))) {
		free(text);
		return;
	}
	answer->text_bytes = size_bytes + reading->escape_bytes;
	if (reading->escape_bytes == 0) {
		answer->text = text;
	} else {
		struct compact_page *page = ctl_heap_take(1, sizeof(*page));

		*page = (struct compact_page){text, text};
		answer->more = expand_page;
		answer->stream = page;
		answer->close = free_page;
	}
	ctl_http_return_when_sent(call, reading->kept_bytes);
	reading->kept_bytes = 0;
}

/* ---- the request ---- */

/* The type that the header ranks highest. Among equals, the one that the header names first. */
static enum form form_of(const char *accept)
{
	struct ctl_http_preference best = {0};
	enum form form = FORM_LINES;

	for (unsigned i = 0; i < FORMS; i++) {
		struct ctl_http_preference next = ctl_http_preference_for(accept, types[i]);

		if (next.rank > best.rank ||
		    (next.rank == best.rank && next.position < best.position)) {
			best = next;
			form = (enum form)i;
		}
	}
	return form;
}

static char *copy_query(const struct ctl_http_request *request, const char *name,
			const char *otherwise)
{
	const char *text = ctl_http_query(request, name);

	return text != NULL || otherwise != NULL
		       ? ctl_heap_print("%s", text != NULL ? text : otherwise)
		       : NULL;
}

static bool take_query(const struct ctl_http_call *call, struct reading *reading, uint64_t *wait_s)
{
	const struct ctl_http_request *request = call->request;
	uint64_t last = 0;

	reading->form = form_of(ctl_http_header(request, "Accept"));
	reading->partitions = copy_query(request, "partition", "");
	reading->deleted = copy_query(request, "deleted", "");
	reading->group = copy_query(request, "group", NULL);
	reading->key = copy_query(request, "key", NULL);
	reading->contains = copy_query(request, "contains", "");
	reading->uncommitted = ctl_http_flag(request, "uncommitted");
	reading->limit = UINT64_MAX;
	if (!ctl_api_query_number(call, "limit", INT64_MAX, &reading->limit) ||
	    !ctl_api_query_number(call, "last", INT64_MAX, &last) ||
	    !ctl_api_query_number(call, "wait", WAIT_MAX_S, wait_s) ||
	    !ctl_records_query_moment(call, "since", &reading->since_ns) ||
	    !ctl_records_query_offsets(call, "before", &reading->before))
		return false;
	if (ctl_http_query_count(request, "from") + ctl_http_query_count(request, "since") +
		    ctl_http_query_count(request, "last") >
	    1) {
		return ctl_records_refuse_argument(
			call, "the query has two starts: give only one of from, since and last");
	}
	if (reading->limit == 0 || (reading->form == FORM_EVENTS && reading->limit != UINT64_MAX)) {
		return ctl_records_refuse_argument(
			call,
			"'limit' is the size of a page: give 1 or more, and none for a stream");
	}
	if (strlen(reading->contains) > CONTAINS_MAX_BYTES) {
		return ctl_records_refuse_argument(
			call, "'contains' is too long: give at most %d bytes", CONTAINS_MAX_BYTES);
	}
	reading->may_follow = reading->form == FORM_EVENTS || *wait_s > 0;
	if (reading->before != NULL && (reading->may_follow || reading->group != NULL)) {
		return ctl_records_refuse_argument(
			call, "'before' is for a page of earlier records: leave out 'wait' and "
			      "'group', and ask for no stream");
	}
	return true;
}

static bool is_counted(const void *reading, const struct quorate_record *record)
{
	return (record->flags & QUORATE_RECORD_OPAQUE) != 0 || is_wanted(reading, record);
}

static int begin_search(struct reading *reading, const char *last)
{
	struct quorate_consumer *consumer = NULL;
	int error = create_consumer(reading, "", "last", last, &consumer);

	if (error != QUORATE_OK)
		return error;
	if (reading->key != NULL || reading->contains[0] != '\0')
		dp_admin_count_only(consumer, is_counted, reading);
	quorate_consumer_close(reading->consumer);
	reading->consumer = consumer;
	return QUORATE_AGAIN;
}

/* Start at the last N wanted records. Errors: those of a consumer; AGAIN: the time is over. */
static int find_last(const struct ctl_http_call *call, struct reading *reading, const char *last)
{
	qr_ns until = ctl_clock_now() + LAST_NS;
	int error = begin_search(reading, last);

	while (error == QUORATE_AGAIN && ctl_clock_now() < until &&
	       !ctl_http_is_ending(call->request)) {
		error = quorate_consumer_ready(reading->consumer, SLICE_MS);
		if (error == QUORATE_INTERRUPTED) {
			error = QUORATE_AGAIN;
			if (!reading->has_turn && dp_admin_needs_large(reading->consumer))
				(void)begin_turn(reading, until);
		} else if (error == QUORATE_AGAIN && !reading->is_following &&
			   dp_admin_is_held_back(reading->consumer)) {
			reading->is_following = true;
			error = begin_search(reading, last);
		}
	}
	if (reading->has_turn)
		end_turn(reading);
	return error;
}

static bool start(const struct ctl_http_call *call, struct reading *reading)
{
	const char *resume = ctl_http_header(call->request, "Last-Event-ID");
	const char *from = ctl_http_query(call->request, "from");
	const char *last = ctl_http_query(call->request, "last");
	const char *group = reading->group;
	bool resumes = resume != NULL && resume[0] != '\0';
	char since[24] = "";
	bool is_from_end;
	int error;

	if (group != NULL && (last != NULL || (from != NULL && strcmp(from, "start") != 0 &&
					       strcmp(from, "end") != 0))) {
		return ctl_records_refuse_argument(
			call,
			"a group has its own position: leave out 'group', or 'from' and 'last'");
	}
	if (reading->since_ns != 0)
		(void)snprintf(since, sizeof(since), "%" PRIu64, reading->since_ns);
	if (group != NULL)
		reading->since_ns = 0; /* committed offsets may lie before it */
	if (reading->has_old_ends && (group == NULL || is_at_group(reading)))
		return true;
	if (resumes)
		from = resume;
	if (from != NULL) {
		error = open_consumer(reading, from, "from", "");
	} else {
		error = last != NULL ? find_last(call, reading, last)
				     : open_consumer(reading, "", "since_ns", since);
	}
	/* Finding the end is progress, even if an undecided transaction begins there. */
	is_from_end = from != NULL && strcmp(from, "end") == 0;
	reading->has_moved = group == NULL && is_from_end;
	if (error == QUORATE_OK && group != NULL && !resumes) {
		/* The next request would find a later end or time, and skip the records between. */
		error = move_to_group(reading,
				      (is_from_end || since[0] != '\0') &&
					      ctl_gate_allows(call, CTL_RULE_CONSUME, group));
	}
	if (error != QUORATE_OK) {
		ctl_records_refuse(call, error, dp_admin_cause(),
				   error == QUORATE_AGAIN
					   ? "the search for the last records took too long: add "
					     "'partition', or read pages from 'since'"
					   : quorate_reason());
		return false;
	}
	if (from != NULL && strchr(from, ':') == NULL && strtoull(from, NULL, 10) != 0 &&
	    quorate_consumer_partitions(reading->consumer) > 1) {
		return ctl_records_refuse_argument(
			call, "each partition has its own offsets: add 'partition', or give a list "
			      "such as from=0:15,1:40");
	}
	return true;
}

void ctl_records_read(const struct ctl_http_call *call)
{
	struct reading *reading = ctl_heap_take(1, sizeof(*reading));
	uint64_t wait_s = 0;

	ctl_printer_init(&reading->printer, ctl_printer_write_file, NULL);
	reading->paging.buffer_bytes = BUFFER_BYTES;
	reading->budget = ctl_http_read_budget(call);
	reading->wait = ctl_quota_wait_for(call->daemon->gate, &call->request->caller, QR_READS, 0);
	if (ctl_records_check_log(call) && take_query(call, reading, &wait_s) &&
	    ctl_records_require_offsets(call, reading->group) &&
	    (!reading->may_follow || ctl_http_begin_wait(call)))
		take_lease(call, reading);
	if (reading->lease != NULL && start(call, reading)) {
		if (reading->form == FORM_EVENTS) {
			reading->has_moved = true; /* the first id says where the stream starts */
			ctl_api_feed_answer(call,
					    &(struct ctl_api_feed){.print = print_events,
								   .expand = ctl_printer_expand,
								   .must_wait = must_wait,
								   .is_overdue = is_overdue,
								   .source = reading,
								   .close = close_reading});
			return;
		}
		if (wait_s != 0 && !has_more(reading))
			ctl_quota_end_turn(call);
		answer_page(call, reading, wait_s);
	}
	close_reading(reading);
}
