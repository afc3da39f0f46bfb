/*
 * The thread that follows the log: the only writer of the state.
 *
 * A snapshot is written now and then, and at the end. A crash leaves the one before it, from which
 * the log is read on; without any it is read from its beginning, or from its newest
 * checkpoint.
 */
#include "consensus/base/assert.h"
#include "control/daemon/ledger/internal.h"
#include "control/shared/base/clock.h"

#include <string.h>

#define TURN_MS 200 /* the longest delay before the thread stops */
#define TRY_AGAIN (200 * QR_MS)

struct follower {
	struct ctl_ledger *ledger;
	struct quorate_client *client;
	struct quorate_reader *reader;
	struct ctl_ledger_saver saver;
	bool lacks_state; /* it is to start from a checkpoint */
	bool has_news;	  /* for the listener */
	uint64_t seen;	  /* next offset, which was the log's end or a new one */
	qr_ns seen_at;
};

/* ---- applying ---- */

static void answer_requests(struct ctl_ledger *ledger, const void *record, size_t record_bytes,
			    const struct ctl_outcome *outcome)
{
	for (struct ctl_ledger_request *at = ledger->requests; at != NULL; at = at->next) {
		if (at->answered || at->record_bytes != record_bytes ||
		    memcmp(at->record, record, record_bytes) != 0)
			continue;
		at->result = ctl_ledger_copy(outcome);
		at->answered = true;
		(void)pthread_cond_signal(&at->done);
	}
}

/* The last record that the state has comes once more: a log that was lost or restored may
 * be longer than the state by now, and another. */
static void apply(void *context, uint64_t offset, const void *record, size_t record_bytes)
{
	struct ctl_ledger *ledger = context;
	struct ctl_outcome outcome = {0};
	struct wire_piece piece;

	if (offset + 1 == ctl_ledger_next(ledger)) {
		ledger->is_foreign |=
			!ledger->machine->was_last(ledger->state, record, record_bytes);
	}
	if (ledger->is_foreign || offset < ctl_ledger_next(ledger))
		return;
	ledger->machine->apply(ledger->state, offset, record, record_bytes, &outcome);
	answer_requests(ledger, record, record_bytes, &outcome);
	if (wire_piece_parse(record, record_bytes, &piece)) {
		ledger->pieces++;
		ctl_ledger_note_piece(ledger, &piece);
	}
	if (ledger->machine->keeps_events)
		ctl_ledger_add_event(ledger, offset, record, record_bytes, &outcome);
}

/* A reader's `on_batch`, whose `user` is a range. Only `take` and `context` count. */
static void take_batch(void *context, const struct quorate_batch *batch)
{
	const struct ctl_ledger_range *range = context;
	uint64_t offset = batch->offset;
	size_t record_bytes;
	const void *record;
	size_t cursor = 0;

	if (batch->opaque && batch->count > 0) /* No daemon wrote it, so it is one empty record. */
		range->take(range->context, offset + batch->count - 1, "", 0);
	while (quorate_batch_next(batch, &cursor, &record, &record_bytes))
		range->take(range->context, offset++, record, record_bytes);
}

static void apply_batch(void *context, const struct quorate_batch *batch)
{
	struct follower *follower = context;
	struct ctl_ledger *ledger = follower->ledger;

	(void)pthread_mutex_lock(&ledger->lock);
	take_batch(&(struct ctl_ledger_range){.take = apply, .context = ledger}, batch);
	(void)pthread_cond_broadcast(&ledger->changed);
	(void)pthread_mutex_unlock(&ledger->lock);
	follower->has_news = true;
}

static void tell_listener(struct follower *follower)
{
	struct ctl_ledger *ledger = follower->ledger;

	follower->has_news = false;
	(void)pthread_mutex_lock(&ledger->listener_lock);
	if (ledger->listener != NULL)
		ledger->listener(ledger->listener_context);
	(void)pthread_mutex_unlock(&ledger->listener_lock);
}

/* ---- another state ---- */

static void replace_state(struct follower *follower, void *state)
{
	struct ctl_ledger *ledger = follower->ledger;
	void *old = ledger->state;

	(void)pthread_mutex_lock(&ledger->lock);
	ledger->state = state;
	ledger->replacements++;
	ledger->awaits_read_back = true;
	ctl_ledger_clear_events(ledger);
	ledger->ends = (struct ctl_ends){0};
	ledger->checkpoint = (struct wire_piece){0};
	ledger->knows_checkpoint = false;
	ledger->confirmed = 0;
	ledger->is_foreign = false;
	(void)pthread_cond_broadcast(&ledger->changed);
	(void)pthread_mutex_unlock(&ledger->lock);
	tell_listener(follower);
	ledger->machine->destroy(old);
}

/* The state is that of a log that is no more: begin with this one. Its snapshots go first: they
 * would be newer than those of this log, and be read at the next start. */
static void reset_state(struct follower *follower)
{
	struct ctl_ledger *ledger = follower->ledger;

	ctl_complain("%s: it belongs to a different %s than this cluster's: the log is read from "
		     "its beginning",
		     ledger->snapshot, ledger->machine->title);
	quorate_reader_close(follower->reader);
	follower->reader = NULL;
	ctl_ledger_discard(&follower->saver);
	replace_state(follower, ledger->machine->create());
	follower->lacks_state = ledger->machine->skips_history;
}

/* If the log has no state, the reader shows whether it has all of its records. */
static enum qr_error recover(struct follower *follower)
{
	void *state;
	enum qr_error error = ctl_ledger_recover(follower->ledger, follower->client, &state);

	if (error == QR_OK)
		replace_state(follower, state);
	follower->lacks_state = error != QR_OK && error != QR_NOT_FOUND;
	return follower->lacks_state ? error : QR_OK;
}

/* ---- reading a part ---- */

enum qr_error ctl_ledger_read(struct ctl_ledger *ledger, struct quorate_client *client,
			      const struct ctl_ledger_range *range)
{
	struct ctl_ledger_range own = *range;
	const struct quorate_reader_options options = {
		.from = range->from,
		.until = range->until,
		.record_max_bytes = ledger->record_max_bytes,
		.on_batch = take_batch,
		.user = &own,
	};
	struct quorate_reader *reader = NULL;
	int reason = QUORATE_TIMED_OUT;
	int error = quorate_reader_open(client, ledger->machine->log, 0, &options, &reader);

	QR_ASSERT(range->from < range->until);
	while (error == QUORATE_OK && ctl_ledger_pause(ledger, 0) &&
	       (range->deadline == 0 || ctl_clock_now() < range->deadline) &&
	       !quorate_reader_done(reader, &reason))
		error = quorate_poll(client, TURN_MS);
	if (error == QUORATE_OK)
		error = quorate_reader_done(reader, NULL) ? reason : QUORATE_TIMED_OUT;
	if (error == QUORATE_OUT_OF_RANGE && reader != NULL) {
		/* A follower can delete records a moment before the leader reports it. */
		(void)pthread_mutex_lock(&ledger->lock);
		ledger->first = qr_later(ledger->first, quorate_reader_start(reader));
		(void)pthread_mutex_unlock(&ledger->lock);
	}
	quorate_reader_close(reader);
	return error == QUORATE_OK || error == QUORATE_OUT_OF_RANGE ? (enum qr_error)error
								    : QR_TIMED_OUT;
}

/* ---- following ---- */

static enum qr_error open_reader(struct follower *follower)
{
	uint64_t next = ctl_ledger_next(follower->ledger);
	const struct quorate_reader_options options = {
		.from = next > 0 ? next - 1 : 0,
		.follow = true,
		.record_max_bytes = follower->ledger->record_max_bytes,
		.on_batch = apply_batch,
		.user = follower,
	};

	return (enum qr_error)quorate_reader_open(follower->client, follower->ledger->machine->log,
						  0, &options, &follower->reader);
}

static enum qr_error turn(struct follower *follower)
{
	enum qr_error error = QR_OK;
	int reason = QUORATE_OK;

	if (follower->client == NULL)
		error = ctl_ledger_connect(follower->ledger, &follower->client);
	if (error == QR_OK && follower->lacks_state)
		error = recover(follower);
	if (error == QR_OK && follower->reader == NULL)
		error = open_reader(follower);
	if (error == QR_OK)
		error = (enum qr_error)quorate_poll(follower->client, TURN_MS);
	if (error == QR_OK && quorate_reader_done(follower->reader, &reason))
		error = reason != QUORATE_OK ? (enum qr_error)reason : QR_TIMED_OUT;
	if (follower->has_news)
		tell_listener(follower);
	return error;
}

/* Whether there is more in the log, as its leader says, and none of it comes: the replica that is
 * read may have a disk that hangs. A new client begins with the leader. */
static bool is_stalled(struct follower *follower)
{
	struct ctl_ledger *ledger = follower->ledger;
	qr_ns now = ctl_clock_now();
	uint64_t next;
	bool is_behind;

	(void)pthread_mutex_lock(&ledger->lock);
	next = ctl_ledger_next(ledger);
	is_behind = next < ledger->end;
	(void)pthread_mutex_unlock(&ledger->lock);
	if (!is_behind || next != follower->seen) {
		follower->seen = next;
		follower->seen_at = now;
	}
	return now - follower->seen_at >= ledger->machine->stall_timeout;
}

static void disconnect(struct follower *follower)
{
	quorate_close(follower->client); /* and its reader */
	follower->client = NULL;
	follower->reader = NULL;
	follower->seen_at = ctl_clock_now();
}

/* A snapshot is gone on with once its log was found to be this one. Until then it is shown. */
static void wait_for_check(struct ctl_ledger *ledger)
{
	(void)pthread_mutex_lock(&ledger->lock);
	while (!ledger->stop && !ledger->is_checked && ctl_ledger_next(ledger) > 0)
		(void)ctl_ledger_await(ledger, ctl_clock_now() + 1000 * QR_MS);
	(void)pthread_mutex_unlock(&ledger->lock);
}

/* @return whether the ledger stops. */
static bool note(struct follower *follower, enum qr_error error, bool *ret_foreign)
{
	struct ctl_ledger *ledger = follower->ledger;
	bool stop;

	(void)pthread_mutex_lock(&ledger->lock);
	ledger->follow_error = error;
	ledger->start = error == QR_OUT_OF_RANGE && follower->reader != NULL
				? quorate_reader_start(follower->reader)
				: 0;
	follower->lacks_state |= ledger->start != 0;
	*ret_foreign = ledger->is_foreign;
	stop = ledger->stop;
	(void)pthread_mutex_unlock(&ledger->lock);
	return stop;
}

void *ctl_ledger_follow(void *context)
{
	const struct ctl_ledger *ledger = context;
	uint64_t next = ctl_ledger_next(ledger);
	struct follower follower = {
		.ledger = context,
		.saver = {.ledger = context,
			  .saved = next,
			  .saved_at = ctl_clock_now(),
			  .image_next = next},
		.lacks_state = next == 0 && ledger->machine->skips_history,
		.seen_at = ctl_clock_now(),
	};
	bool foreign = false;

	wait_for_check(follower.ledger);
	if (!note(&follower, QR_OK, &foreign) && foreign)
		reset_state(&follower);
	for (;;) {
		enum qr_error error = turn(&follower);

		if (note(&follower, error, &foreign))
			break;
		if (error != QR_OK || is_stalled(&follower))
			disconnect(&follower);
		if (error != QR_OK)
			(void)ctl_ledger_pause(follower.ledger, TRY_AGAIN);
		if (foreign)
			reset_state(&follower);
		ctl_ledger_save_if_due(&follower.saver);
	}
	quorate_close(follower.client);
	ctl_ledger_save_last(&follower.saver);
	return NULL;
}
