/*
 * /v1/events: the records of the control log as they are applied. Owns nothing.
 */
#include "control/daemon/api/feed.h"
#include "control/daemon/api/handlers.h"

#include "control/daemon/gate/gate.h"
#include "control/daemon/identity/record.h"

#define AT_ONCE 64

/* Who may not read identity learns that there was such a record, and nothing of what it says. */
static void hide_identity(struct ctl_gate *gate, const struct ctl_http_caller *caller,
			  json_t *events)
{
	if (ctl_gate_permits(gate, caller, CTL_RULE_IDENTITY_READ, NULL))
		return;
	for (size_t i = 0; i < json_array_size(events); i++) {
		json_t *event = json_array_get(events, i);

		if (ctl_identity_about(ctl_json_word(event, "type")) == NULL)
			continue;
		(void)json_object_del(event, "by");
		(void)json_object_del(event, "id");
		ctl_json_set(event, "args", json_object());
		ctl_json_set(event, "outcome", json_null());
	}
}

/* ---- a stream ---- */

static json_t *read_more(struct ctl_api_feed *feed)
{
	struct ctl_ledger *ledger = feed->daemon->ledger;
	json_t *events = NULL;
	enum qr_error error = ctl_ledger_events(ledger, feed->next, AT_ONCE, &events);

	if (error != QR_OK)
		return qr_error_class(error) == QR_CLASS_RETRY ? json_array() : NULL;
	if (json_array_size(events) == 0) {
		(void)!ctl_ledger_wait(ledger, feed->next, CTL_API_FEED_WAIT);
	} else if (ctl_gate_still_permits(feed->daemon->gate, &feed->caller, CTL_RULE_ANYBODY)) {
		hide_identity(feed->daemon->gate, &feed->caller, events); /* by its roles now */
	} else {
		(void)json_array_clear(events);
	}
	return events;
}

/* ---- a page ---- */

/*
 * As many as there are, up to the limit: what the ledger gives at a time ends where its memory
 * begins. An error behind the first ones is for whoever asks on from there.
 */
static enum qr_error read_page(struct ctl_ledger *ledger, uint64_t *next, uint64_t limit,
			       json_t *page)
{
	enum qr_error error;
	size_t count;

	do {
		json_t *more = NULL;

		error = ctl_ledger_events(ledger, *next, (uint32_t)(limit - json_array_size(page)),
					  &more);
		if (error != QR_OK)
			break;
		count = json_array_size(more);
		if (count > 0)
			*next = ctl_json_number(json_array_get(more, count - 1), "offset") + 1;
		(void)json_array_extend(page, more);
		json_decref(more);
	} while (count > 0 && json_array_size(page) < limit);
	return json_array_size(page) > 0 ? QR_OK : error;
}

/* The ledger makes them of records; openapi.json has what is in one. */
static const struct ctl_resource event_resource = {.name = "Event"};

#define EVENTS(X)                                                                                  \
	X(LIST, events, "", json_incref(page), .of = &event_resource)                              \
	X(WHOLE, next, "'from' of the next page", next)
const struct ctl_resource ctl_api_events = CTL_RESOURCE("Events", EVENTS);

static void refuse_gone(const struct ctl_http_call *call, uint64_t from)
{
	ctl_http_problem(call->answer, 404, "events-gone",
			 "leave 'from' out for the newest events, or give 0 for the oldest ones",
			 "the control log does not have offset %llu", (unsigned long long)from);
}

/* @param may_skip  the request is for the oldest events, wherever the log starts by now. */
static void answer_page(const struct ctl_http_call *call, uint64_t from, uint64_t limit,
			bool may_skip)
{
	json_t *page = json_array();
	uint64_t next = from;
	enum qr_error error = read_page(call->daemon->ledger, &next, limit, page);

	while (error == QR_OUT_OF_RANGE && may_skip) {
		struct ctl_ledger_health health;

		ctl_ledger_get_health(call->daemon->ledger, &health);
		if (health.start <= next)
			break;
		next = health.start;
		error = read_page(call->daemon->ledger, &next, limit, page);
	}
	if (error == QR_OUT_OF_RANGE) {
		refuse_gone(call, from);
	} else if (error != QR_OK) {
		ctl_http_problem(call->answer, 503, "undecided",
				 "try again; GET /readyz?verbose=1 says what is wrong",
				 "the control log cannot be read now: %s", qr_error_text(error));
		call->answer->retry_after_s = 1;
	} else {
		hide_identity(call->daemon->gate, &call->request->caller, page);
		call->answer->json = CTL_OBJECT(EVENTS);
	}
	json_decref(page);
}

/* ---- both ---- */

void ctl_api_get_events(const struct ctl_http_call *call)
{
	uint64_t end = ctl_ledger_applied(call->daemon->ledger);
	struct ctl_api_feed feed = {.read = read_more};
	struct ctl_ledger_health health;
	struct ctl_api_window window;
	bool may_skip;

	if (!ctl_api_feed_window(call, &window) || !ctl_api_catch_up(call))
		return;
	feed.next = ctl_api_feed_from(&window, end);
	ctl_ledger_get_health(call->daemon->ledger, &health);
	may_skip = window.from == 0 || window.from == UINT64_MAX;
	if (feed.next < health.start && may_skip)
		feed.next = health.start;
	if (feed.next < health.start) {
		refuse_gone(call, feed.next);
	} else if (window.is_page) {
		answer_page(call, feed.next, window.limit, may_skip);
	} else {
		ctl_api_feed_answer(call, &feed);
	}
}
