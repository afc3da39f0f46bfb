/*
 * Events: the newest records with what came of them, in a ring that is bounded by count and bytes.
 * Older ones are read from the log again, by whoever wants them and with a client of its own.
 */
#include "consensus/base/assert.h"
#include "control/daemon/identity/record.h"
#include "control/daemon/ledger/internal.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"

#include <stdlib.h>
#include <string.h>

#define PATIENCE 5000000000ull /* to read from the log again */

/* ---- the ring ---- */

static void drop_first(struct ctl_ledger *ledger)
{
	struct ctl_ledger_event *event =
		&ledger->events[ledger->event_first % CTL_LEDGER_EVENTS_MAX];

	QR_ASSERT(ledger->event_first < ledger->event_next);
	QR_ASSERT(ledger->event_bytes >= event->record_bytes);
	ledger->event_first++;
	ledger->event_bytes -= event->record_bytes;
	free(event->record);
	json_decref(event->outcome);
	*event = (struct ctl_ledger_event){0};
}

static json_t *outcome_json(const struct ctl_outcome *outcome)
{
	json_t *object =
		json_pack("{s:b, s:b, s:o}", "accepted", (int)outcome->accepted, "repeated",
			  (int)outcome->repeated, "values", json_deep_copy(outcome->values));

	if (outcome->problem != NULL)
		(void)json_object_set_new(object, "problem", json_string(outcome->problem));
	if (outcome->detail != NULL)
		(void)json_object_set_new(object, "detail", json_string(outcome->detail));
	return object;
}

void ctl_ledger_add_event(struct ctl_ledger *ledger, uint64_t offset, const void *record,
			  size_t record_bytes, const struct ctl_outcome *outcome)
{
	struct ctl_ledger_event event = {
		.offset = offset,
		.record = ctl_heap_take(record_bytes, 1),
		.record_bytes = record_bytes,
		.outcome = outcome_json(outcome),
	};

	while (ledger->event_next - ledger->event_first == CTL_LEDGER_EVENTS_MAX ||
	       (ledger->event_next > ledger->event_first &&
		ledger->event_bytes + record_bytes > CTL_LEDGER_EVENTS_BYTES))
		drop_first(ledger);
	memcpy(event.record, record, record_bytes);
	ledger->event_bytes += record_bytes;
	ledger->events[ledger->event_next++ % CTL_LEDGER_EVENTS_MAX] = event;
}

void ctl_ledger_clear_events(struct ctl_ledger *ledger)
{
	while (ledger->event_first < ledger->event_next)
		drop_first(ledger);
	QR_ASSERT(ledger->event_bytes == 0);
}

/* ---- as JSON ---- */

/* A record that is not an object appears as an empty one. A piece's secrets do not appear. */
static json_t *event_json(uint64_t offset, const void *record, size_t record_bytes, json_t *outcome)
{
	struct wire_piece piece;
	json_t *object = wire_piece_parse(record, record_bytes, &piece)
				 ? json_pack("{s:s}", "type", "checkpoint")
				 : json_loadb(record, record_bytes, 0, NULL);

	if (!json_is_object(object)) {
		json_decref(object);
		object = json_object();
	}
	ctl_identity_hide(object);
	if (strncmp(ctl_json_word(object, "type"), "archive.", strlen("archive.")) == 0)
		(void)json_object_del(json_object_get(object, "args"), "key");
	(void)json_object_del(object, "urgent");
	(void)json_object_set_new(object, "offset", json_integer((json_int_t)offset));
	(void)json_object_set_new(object, "outcome",
				  outcome != NULL ? json_deep_copy(outcome) : json_null());
	return object;
}

/* Under the lock. False: what is wanted is older than the ring. */
static bool take_kept(const struct ctl_ledger *ledger, uint64_t offset, uint32_t max,
		      json_t *events)
{
	uint64_t at = ledger->event_first;

	if (offset >= ctl_state_next(ledger->state))
		return true; /* to come */
	if (at == ledger->event_next || ledger->events[at % CTL_LEDGER_EVENTS_MAX].offset > offset)
		return false;
	while (at < ledger->event_next && json_array_size(events) < max) {
		const struct ctl_ledger_event *event =
			&ledger->events[at++ % CTL_LEDGER_EVENTS_MAX];

		if (event->offset < offset)
			continue;
		(void)json_array_append_new(events,
					    event_json(event->offset, event->record,
						       event->record_bytes, event->outcome));
	}
	return true;
}

/* ---- from the log ---- */

static void take_record(void *events, uint64_t offset, const void *record, size_t size_bytes)
{
	ctl_json_append(events, event_json(offset, record, size_bytes, NULL));
}

static enum qr_error read_past(struct ctl_ledger *ledger, uint64_t from, uint64_t until,
			       json_t *events)
{
	const struct ctl_ledger_range range = {from, until, take_record, events,
					       ctl_clock_now() + PATIENCE};
	struct quorate_client *client;
	enum qr_error error = ctl_ledger_connect(ledger, &client);

	if (error != QR_OK)
		return error;
	error = ctl_ledger_read(ledger, client, &range);
	quorate_close(client);
	return error;
}

/* Under the lock. What the log does not say: what came of its records. */
static void add_outcomes(const struct ctl_state *state, json_t *events)
{
	struct ctl_outcome outcome;
	size_t position;
	json_t *event;

	json_array_foreach(events, position, event)
	{
		json_int_t offset = json_integer_value(json_object_get(event, "offset"));

		if (json_is_null(json_object_get(event, "outcome")) &&
		    ctl_state_outcome_at(state, (uint64_t)offset, &outcome) == QR_OK)
			(void)json_object_set_new(event, "outcome", outcome_json(&outcome));
	}
}

enum qr_error ctl_ledger_events(struct ctl_ledger *ledger, uint64_t offset, uint32_t max,
				json_t **ret_events)
{
	json_t *events = json_array();
	enum qr_error error = QR_OK;
	uint64_t until;
	bool kept;

	(void)pthread_mutex_lock(&ledger->lock);
	kept = take_kept(ledger, offset, max, events);
	until = ledger->event_first == ledger->event_next
			? ctl_state_next(ledger->state)
			: ledger->events[ledger->event_first % CTL_LEDGER_EVENTS_MAX].offset;
	(void)pthread_mutex_unlock(&ledger->lock);
	if (!kept && max > 0)
		error = read_past(ledger, offset, qr_earlier(until, offset + max), events);
	if (!kept && error == QR_OK) {
		(void)pthread_mutex_lock(&ledger->lock);
		add_outcomes(ledger->state, events);
		(void)pthread_mutex_unlock(&ledger->lock);
	}
	if (error == QR_OK) {
		*ret_events = events;
	} else {
		json_decref(events);
	}
	return error == QR_OK || error == QR_OUT_OF_RANGE ? error : QR_TIMED_OUT;
}
