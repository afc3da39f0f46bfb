/*
 * The thread that appends what is submitted, and asks once a second, or when somebody wants to know
 * it, where the log ends. A machine may have a second thread, the asker, for these questions. All
 * records that wait share one write, and all readers that wait share one question.
 *
 * A producer that ends leaves records of which nobody knows whether they are in the log. They are
 * appended again as long as somebody waits for them: the state machine knows them by their id, and
 * applies the first only. Who does not wait any more has been told that it may yet happen.
 */
#include "consensus/base/assert.h"
#include "control/daemon/ledger/internal.h"
#include "control/shared/base/clock.h"

#define GATHER_EACH 50000ull /* ns for a reader to come back */
#define GATHER_MAX (QR_MS / 2)
#define TRY_AGAIN (100 * QR_MS)

struct appender {
	struct ctl_ledger *ledger;
	struct quorate_client *client;
	struct quorate_producer *producer;
	bool appends;
	bool asks;
	bool lacked_space; /* at the latest append */
	qr_ns next_look;
};

static bool has_unsent(const struct ctl_ledger *ledger, bool only_urgent)
{
	for (const struct ctl_ledger_request *at = ledger->requests; at != NULL; at = at->next) {
		if (!at->sent && !at->answered && (at->is_urgent || !only_urgent))
			return true;
	}
	return false;
}

/* Until there is something to do. False: the ledger stops. */
static bool wait_for_work(struct appender *appender, bool *ret_look, bool *ret_append)
{
	struct ctl_ledger *ledger = appender->ledger;
	pthread_cond_t *work = appender->appends ? &ledger->to_append : &ledger->to_ask;
	bool stop;

	(void)pthread_mutex_lock(&ledger->lock);
	for (;;) {
		*ret_append = appender->appends && has_unsent(ledger, false);
		*ret_look = (appender->asks && ledger->tails_wanted != ledger->tails_done) ||
			    ctl_clock_now() >= appender->next_look;
		stop = ledger->stop;
		if (stop || *ret_append || *ret_look)
			break;
		(void)ctl_clock_await(work, &ledger->lock, appender->next_look);
	}
	(void)pthread_mutex_unlock(&ledger->lock);
	return !stop;
}

/* ---- where the log ends ---- */

/* Under the lock. @param applied  the state's next offset before the question. */
static void note_end(struct ctl_ledger *ledger, qr_ns asked, uint64_t applied, uint64_t end)
{
	ledger->confirmed = ctl_ledger_confirmed(ledger);
	ledger->asked = asked;
	ledger->end = end;
	ctl_ends_note(&ledger->ends, asked, end);
	/* what was committed stays: a log that ends before it is another one; a state that was
	 * begun anew meanwhile is not meant */
	ledger->is_foreign |= end < applied && ctl_ledger_next(ledger) >= applied;
	if (!ledger->is_checked)
		(void)pthread_cond_broadcast(&ledger->changed);
	ledger->is_checked = true;
}

/*
 * A question costs all nodes more than a lookup costs the daemon, and readers that were just
 * answered often come back at once. So the asker waits a moment for as many again.
 */
static void gather(struct ctl_ledger *ledger, uint64_t answered)
{
	qr_ns until = ctl_clock_now() +
		      (answered * GATHER_EACH < GATHER_MAX ? answered * GATHER_EACH : GATHER_MAX);

	(void)pthread_mutex_lock(&ledger->lock);
	while (ledger->tails_wanted < ledger->tails_enough &&
	       ctl_clock_await(&ledger->to_ask, &ledger->lock, until))
		;
	ledger->tails_enough = 0;
	(void)pthread_mutex_unlock(&ledger->lock);
}

static enum qr_error look(struct appender *appender)
{
	struct ctl_ledger *ledger = appender->ledger;
	pthread_cond_t *told;
	uint64_t answered = 0;
	uint64_t wanted;
	uint64_t applied;
	uint64_t start;
	uint64_t end;
	qr_ns asked = ctl_clock_now();
	enum qr_error error;

	(void)pthread_mutex_lock(&ledger->lock);
	wanted = ledger->tails_wanted;
	applied = ctl_ledger_next(ledger);
	told = &ledger->told[ledger->next_told];
	ledger->next_told ^= 1; /* a reader that comes from now on needs the next answer */
	(void)pthread_mutex_unlock(&ledger->lock);
	error = (enum qr_error)quorate_tail(appender->client, ledger->machine->log, 0, &start,
					    &end);
	if (error == QR_OK) {
		appender->next_look = ctl_clock_now() + ledger->machine->poll_interval;
		(void)pthread_mutex_lock(&ledger->lock);
		note_end(ledger, asked, applied, end);
		ledger->first = start;
		QR_ASSERT(ledger->tails_done <= wanted);
		answered = appender->appends ? 0 : wanted - ledger->tails_done;
		ledger->tails_enough = answered > 1 ? ledger->tails_wanted + answered : 0;
		ledger->tails_done = wanted;
		(void)pthread_mutex_unlock(&ledger->lock);
	}
	(void)pthread_cond_broadcast(told); /* after an error they wait for the next question */
	if (answered > 1)
		gather(ledger, answered);
	return error;
}

/* Instead of a look: a client renews its ticket only inside its calls. */
static enum qr_error stay_awake(struct appender *appender)
{
	appender->next_look = ctl_clock_now() + 1000 * QR_MS;
	return (enum qr_error)quorate_poll(appender->client, 0);
}

/* ---- appending ---- */

/* What came of those that were sent is not known. */
static void take_back(struct ctl_ledger *ledger)
{
	(void)pthread_mutex_lock(&ledger->lock);
	for (struct ctl_ledger_request *at = ledger->requests; at != NULL; at = at->next)
		at->sent = false;
	(void)pthread_mutex_unlock(&ledger->lock);
}

/* Under the lock. */
static void refuse(struct ctl_ledger_request *request, enum qr_error error)
{
	QR_ASSERT(!request->answered);
	QR_ASSERT(!request->sent);
	request->error = error;
	request->answered = true;
	(void)pthread_cond_signal(&request->done);
}

/*
 * While the log is full, refuse all but urgent requests. Each further attempt would open a session,
 * which takes a block of the reserve. Returns false if no request is left to send.
 */
static bool refuse_if_full(struct appender *appender)
{
	struct ctl_ledger *ledger = appender->ledger;
	bool has_more;

	if (ledger->machine->is_full == NULL ||
	    !ledger->machine->is_full(ledger, appender->lacked_space))
		return true;
	(void)pthread_mutex_lock(&ledger->lock);
	for (struct ctl_ledger_request *at = ledger->requests; at != NULL; at = at->next) {
		if (!at->sent && !at->answered && !at->is_urgent)
			refuse(at, at->is_in_doubt ? QR_TIMED_OUT : QR_NO_SPACE);
	}
	has_more = has_unsent(ledger, false);
	(void)pthread_mutex_unlock(&ledger->lock);
	return has_more;
}

/*
 * Appending copies and never waits. A record that is too large must not hold up the rest. Urgent
 * records go first and by themselves, because a node judges a chunk by its first record.
 */
static enum qr_error send_all(struct appender *appender)
{
	struct ctl_ledger *ledger = appender->ledger;
	enum qr_error error = QR_OK;
	bool is_urgent;

	(void)pthread_mutex_lock(&ledger->lock);
	is_urgent = has_unsent(ledger, true);
	for (struct ctl_ledger_request *at = ledger->requests; at != NULL && error == QR_OK;
	     at = at->next) {
		if (at->sent || at->answered || at->is_urgent != is_urgent)
			continue;
		error = (enum qr_error)quorate_append(appender->producer, at->record,
						      at->record_bytes, NULL);
		at->sent = error == QR_OK;
		at->is_in_doubt = at->is_in_doubt || at->sent;
		if (error == QR_TOO_LARGE) {
			refuse(at, error);
			error = QR_OK;
		}
	}
	(void)pthread_mutex_unlock(&ledger->lock);
	return error == QR_AGAIN ? QR_OK : error; /* the rest comes after the flush */
}

static enum qr_error append(struct appender *appender)
{
	enum qr_error error = QR_OK;

	if (!refuse_if_full(appender))
		return QR_OK;
	if (appender->producer == NULL) {
		error = (enum qr_error)quorate_producer_open(appender->client,
							     appender->ledger->machine->log, 0,
							     NULL, &appender->producer);
	}
	if (error != QR_OK)
		return error;
	error = send_all(appender);
	if (error == QR_OK)
		error = (enum qr_error)quorate_flush(appender->producer);
	appender->lacked_space = error == QR_NO_SPACE;
	if (error == QR_OK)
		return QR_OK;
	quorate_producer_close(appender->producer);
	appender->producer = NULL;
	take_back(appender->ledger);
	return error == QR_EXPIRED ? QR_OK : error; /* idle for long: nothing is wrong */
}

/* ---- the thread ---- */

static void note(struct ctl_ledger *ledger, enum qr_error error)
{
	(void)pthread_mutex_lock(&ledger->lock);
	ledger->append_error = error;
	(void)pthread_mutex_unlock(&ledger->lock);
}

/* What a failed client knows of the cluster may be why it failed. */
static void disconnect(struct appender *appender)
{
	quorate_close(appender->client);
	appender->client = NULL;
	appender->producer = NULL;
	if (appender->appends)
		take_back(appender->ledger);
}

static void *run(struct appender appender)
{
	bool wants_look;
	bool wants_append;

	while (wait_for_work(&appender, &wants_look, &wants_append)) {
		enum qr_error error = QR_OK;

		if (appender.client == NULL)
			error = ctl_ledger_connect(appender.ledger, &appender.client);
		if (error == QR_OK && wants_append)
			error = append(&appender);
		if (error == QR_OK && wants_look)
			error = appender.asks ? look(&appender) : stay_awake(&appender);
		if (appender.asks || wants_append)
			note(appender.ledger, error);
		if (error != QR_OK) {
			disconnect(&appender);
			(void)ctl_ledger_pause(appender.ledger, TRY_AGAIN);
		}
	}
	quorate_close(appender.client);
	return NULL;
}

void *ctl_ledger_append(void *context)
{
	struct ctl_ledger *ledger = context;

	return run((struct appender){
		.ledger = ledger, .appends = true, .asks = !ledger->machine->has_asker});
}

void *ctl_ledger_ask(void *context)
{
	return run((struct appender){.ledger = context, .asks = true});
}
