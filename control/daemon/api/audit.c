/*
 * /v1/audit: the records of the audit log. Each request reads it with a client of its own, which
 * this file owns until the page is made or the stream is closed.
 */
#include "control/daemon/api/feed.h"
#include "control/daemon/api/handlers.h"

#include "control/daemon/gate/backlog.h"
#include "control/daemon/gate/gate.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/positions.h"

#include <stdlib.h>

#define POLL_MS 100

struct trail {
	struct ctl_daemon *daemon;
	struct quorate_client *client;
	struct quorate_reader *reader;
	uint64_t start; /* of the log, when it was opened */
	uint64_t end;
	json_t *records; /* that have come */
};

/* Only a holder of the key can have written what is no object; it is shown as damaged. */
static void take_batch(void *context, const struct quorate_batch *batch)
{
	struct trail *trail = context;
	uint64_t offset = batch->offset;
	size_t size_bytes;
	const void *bytes;
	size_t cursor = 0;

	while (quorate_batch_next(batch, &cursor, &bytes, &size_bytes)) {
		json_t *record = json_pack("{s:i, s:n, s:n, s:i, s:s, s:n, s:s, s:i}", "time_ms", 0,
					   "subject", "from", "node", trail->daemon->node, "action",
					   "audit", "object", "result", "damaged", "count", 1);

		(void)json_object_update_existing_new(record,
						      json_loadb(bytes, size_bytes, 0, NULL));
		ctl_json_set(record, "offset", ctl_json_whole(offset++));
		ctl_json_append(trail->records, record);
	}
}

/* A log that is not made yet is an empty one, without a client. */
static enum qr_error open_trail(struct trail *trail)
{
	enum qr_error error;

	if (!ctl_ledger_has_log(trail->daemon->ledger, WIRE_AUDIT_LOG))
		return QR_OK;
	error = ctl_ledger_connect(trail->daemon->ledger, &trail->client);
	if (error != QR_OK)
		return error;
	return (enum qr_error)quorate_tail(trail->client, WIRE_AUDIT_LOG, 0, &trail->start,
					   &trail->end);
}

/* Move the window's start past the records that were stored before that time. */
static enum qr_error skip_older(struct trail *trail, uint64_t since_ms,
				struct ctl_api_window *window)
{
	struct ctl_positions_query query = {WIRE_AUDIT_LOG, 0, since_ms * QR_MS, NULL};
	struct ctl_positions found;
	int error = ctl_positions_find(trail->client, query, &found);

	if (error != QUORATE_OK)
		return (enum qr_error)error;
	if (window->from == UINT64_MAX || window->from < found.at->next)
		window->from = found.at->next;
	if (trail->end < found.at->end)
		trail->end = found.at->end;
	free(found.at);
	return QR_OK;
}

static void close_trail(void *source)
{
	struct trail *trail = source;

	quorate_close(trail->client);
	json_decref(trail->records);
	free(trail);
}

/* @param until  0: it follows. */
static enum qr_error read_trail(struct trail *trail, uint64_t from, uint64_t until)
{
	const struct quorate_reader_options options = {
		.from = from > trail->start ? from : trail->start,
		.until = until,
		.follow = until == 0,
		.on_batch = take_batch,
		.user = trail,
	};

	return (enum qr_error)quorate_reader_open(trail->client, WIRE_AUDIT_LOG, 0, &options,
						  &trail->reader);
}

static json_t *read_more(struct ctl_api_feed *feed)
{
	qr_ns until = ctl_clock_now() + CTL_API_FEED_WAIT;
	struct trail *trail = feed->source;
	enum qr_error error = trail->client == NULL ? open_trail(trail) : QR_OK;
	json_t *records;

	if (error == QR_OK && trail->client == NULL) {
		(void)!ctl_ledger_wait(trail->daemon->ledger, UINT64_MAX, CTL_API_FEED_WAIT);
		return json_array();
	}
	if (error == QR_OK && trail->reader == NULL)
		error = read_trail(trail, feed->next, 0);
	while (error == QR_OK && json_array_size(trail->records) == 0 && ctl_clock_now() < until) {
		if (quorate_reader_done(trail->reader, NULL))
			return NULL;
		error = (enum qr_error)quorate_poll(trail->client,
						    ctl_clock_poll_ms(ctl_clock_now(), until));
	}
	if (error != QR_OK)
		return NULL;
	records = trail->records;
	trail->records = json_array();
	return records;
}

static enum qr_error read_page(struct trail *trail, uint64_t from, uint64_t until)
{
	qr_ns deadline = ctl_clock_now() + CTL_API_PATIENCE;
	enum qr_error error = read_trail(trail, from, until);
	int reason = QUORATE_TIMED_OUT;

	while (error == QR_OK && !quorate_reader_done(trail->reader, &reason)) {
		error = ctl_clock_now() < deadline
				? (enum qr_error)quorate_poll(trail->client, POLL_MS)
				: QR_TIMED_OUT;
	}
	return error != QR_OK ? error : (enum qr_error)reason;
}

#define AUDIT(X)                                                                                   \
	X(LIST, records, "", json_incref(trail->records), .of = &ctl_audit_record)                 \
	X(WHOLE, next, "'from' of the next page", next)
const struct ctl_resource ctl_api_audit = CTL_RESOURCE("Audit", AUDIT);

/* What is older than the log keeps is left out. */
static enum qr_error answer_page(const struct ctl_http_call *call, struct trail *trail,
				 const struct ctl_api_window *window)
{
	uint64_t wanted = ctl_api_feed_from(window, trail->end);
	uint64_t from = wanted > trail->start ? wanted : trail->start;
	uint64_t next = from + window->limit < trail->end ? from + window->limit : trail->end;
	enum qr_error error = from < next ? read_page(trail, from, next) : QR_OK;

	if (error == QR_OK)
		call->answer->json = CTL_OBJECT(AUDIT);
	return error;
}

void ctl_api_get_audit(const struct ctl_http_call *call)
{
	struct ctl_api_window window;
	uint64_t since_ms = UINT64_MAX;
	struct trail *trail;
	enum qr_error error;

	if (!ctl_api_feed_window(call, &window) ||
	    !ctl_api_query_number(call, "since_ms", INT64_MAX / QR_MS, &since_ms))
		return;
	trail = ctl_heap_take(1, sizeof(*trail));
	*trail = (struct trail){.daemon = call->daemon, .records = json_array()};
	error = open_trail(trail);
	if (error == QR_OK && since_ms != UINT64_MAX && trail->client != NULL)
		error = skip_older(trail, since_ms, &window);
	if (error == QR_OK && !window.is_page) {
		ctl_api_feed_answer(call, &(struct ctl_api_feed){
						  .next = ctl_api_feed_from(&window, trail->end),
						  .event = "audit",
						  .read = read_more,
						  .source = trail,
						  .close = close_trail,
					  });
		return;
	}
	if (error == QR_OK)
		error = answer_page(call, trail, &window);
	close_trail(trail);
	if (error == QR_OK)
		return;
	ctl_http_problem(call->answer, 503, "audit-away",
			 "try again; GET /v1/logs/" WIRE_AUDIT_LOG " says what is wrong",
			 "the audit log cannot be read now: %s", qr_error_text(error));
	call->answer->retry_after_s = 1;
}
