/*
 * The ledger's calls. Owns the state and everything in memory; who waits for a record stands in a
 * list with it, so that a record is appended again, word for word, when what became of it is not
 * known: its id makes the second one harmless.
 */
#include "control/daemon/ledger/ledger.h"
#include "control/daemon/ledger/internal.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/access.h"

#include "consensus/base/assert.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- waiting ---- */

bool ctl_ledger_await(struct ctl_ledger *ledger, qr_ns until)
{
	return ctl_clock_await(&ledger->changed, &ledger->lock, until);
}

bool ctl_ledger_pause(struct ctl_ledger *ledger, qr_ns duration)
{
	qr_ns until = ctl_clock_now() + duration;
	bool stop;

	(void)pthread_mutex_lock(&ledger->lock);
	while (!ledger->stop && duration > 0 &&
	       ctl_clock_await(&ledger->stopped, &ledger->lock, until))
		;
	stop = ledger->stop;
	(void)pthread_mutex_unlock(&ledger->lock);
	return !stop;
}

void *ctl_ledger_context(const struct ctl_ledger *ledger)
{
	return ledger->context;
}

const void *ctl_ledger_hold(struct ctl_ledger *ledger)
{
	(void)pthread_mutex_lock(&ledger->lock);
	return ledger->state;
}

void ctl_ledger_unlock(struct ctl_ledger *ledger)
{
	(void)pthread_mutex_unlock(&ledger->lock);
}

void ctl_ledger_listen(struct ctl_ledger *ledger, void (*listener)(void *context), void *context)
{
	(void)pthread_mutex_lock(&ledger->listener_lock);
	ledger->listener = listener;
	ledger->listener_context = context;
	if (listener != NULL)
		listener(context);
	(void)pthread_mutex_unlock(&ledger->listener_lock);
}

/* The error for a caller whose wait for the log has timed out. */
static enum qr_error timeout_cause(const struct ctl_ledger *ledger)
{
	return ledger->append_error == QR_NO_QUORUM ? QR_NO_QUORUM : QR_TIMED_OUT;
}

enum qr_error ctl_ledger_wait(struct ctl_ledger *ledger, uint64_t offset, qr_ns timeout)
{
	qr_ns until = ctl_clock_now() + timeout;
	bool applied;

	(void)pthread_mutex_lock(&ledger->lock);
	while (ctl_ledger_next(ledger) <= offset && ctl_ledger_await(ledger, until))
		;
	applied = ctl_ledger_next(ledger) > offset;
	(void)pthread_mutex_unlock(&ledger->lock);
	return applied ? QR_OK : QR_TIMED_OUT;
}

static bool is_own(const struct ctl_ledger *ledger)
{
	return !ledger->is_foreign &&
	       (ledger->machine->is_own == NULL || ledger->machine->is_own(ledger->state));
}

static enum qr_error catch_up(struct ctl_ledger *ledger, qr_ns timeout, bool must_be_own)
{
	qr_ns until = ctl_clock_now() + timeout;
	enum qr_error result = QR_OK;
	uint64_t mine;
	uint64_t end;

	if (!ledger->exists)
		return QR_NOT_FOUND;
	(void)pthread_mutex_lock(&ledger->lock);
	mine = ++ledger->tails_wanted;
	if (!ledger->machine->has_asker) {
		(void)pthread_cond_signal(&ledger->to_append);
	} else if (mine >= ledger->tails_enough) {
		(void)pthread_cond_signal(&ledger->to_ask);
	}
	while (ledger->tails_done < mine &&
	       ctl_clock_await(&ledger->told[ledger->next_told], &ledger->lock, until))
		;
	end = ledger->end;
	if (ledger->tails_done < mine)
		result = timeout_cause(ledger);
	while (result == QR_OK && ((must_be_own ? !is_own(ledger) : ledger->is_foreign) ||
				   ctl_ledger_next(ledger) < end)) {
		if (!ctl_ledger_await(ledger, until))
			result = QR_TIMED_OUT;
	}
	(void)pthread_mutex_unlock(&ledger->lock);
	return result;
}

enum qr_error ctl_ledger_catch_up(struct ctl_ledger *ledger, qr_ns timeout)
{
	return catch_up(ledger, timeout, true);
}

enum qr_error ctl_ledger_catch_up_restored(struct ctl_ledger *ledger, qr_ns timeout)
{
	return catch_up(ledger, timeout, false);
}

uint64_t ctl_ledger_young(struct ctl_ledger *ledger, qr_ns now)
{
	uint64_t next;

	(void)pthread_mutex_lock(&ledger->lock);
	next = ctl_ends_young(&ledger->ends, now);
	(void)pthread_mutex_unlock(&ledger->lock);
	return next;
}

/* ---- submitting ---- */

static void unlink_request(struct ctl_ledger *ledger, const struct ctl_ledger_request *request)
{
	struct ctl_ledger_request **at = &ledger->requests;

	while (*at != request)
		at = &(*at)->next;
	*at = request->next;
}

/* Stand in line until it was applied. */
static enum qr_error await_answer(struct ctl_ledger *ledger, struct ctl_ledger_request *request,
				  qr_ns until)
{
	struct ctl_ledger_request **last = &ledger->requests;

	while (*last != NULL)
		last = &(*last)->next;
	*last = request;
	(void)pthread_cond_signal(&ledger->to_append);
	while (!request->answered && ctl_clock_await(&request->done, &ledger->lock, until))
		;
	unlink_request(ledger, request);
	return request->answered ? request->error : timeout_cause(ledger);
}

/* Returns the record's text, to free(), or NULL if a text in it is not UTF-8. */
static char *text_of(struct ctl_ledger *ledger, const struct ctl_ledger_record *record,
		     bool *ret_is_urgent)
{
	const struct ctl_ledger_machine *machine = ledger->machine;
	char *text = ctl_ledger_text_as(record, machine->version_now != NULL
							? machine->version_now(ledger)
							: machine->version);
	char *marked;

	if (text == NULL || machine->is_urgent == NULL)
		return text;
	*ret_is_urgent = machine->is_urgent(ctl_ledger_hold(ledger), record);
	ctl_ledger_unlock(ledger);
	if (!*ret_is_urgent)
		return text;
	marked = ctl_heap_print(WIRE_URGENT_PREFIX "%s", text + strlen("{"));
	free(text);
	return marked;
}

enum qr_error ctl_ledger_submit(struct ctl_ledger *ledger, const struct ctl_ledger_record *record,
				qr_ns timeout, struct ctl_ledger_result *ret_result)
{
	qr_ns until = ctl_clock_now() + timeout;
	struct ctl_ledger_request request = {.done = PTHREAD_COND_INITIALIZER};
	enum qr_error error;
	char *text;

	if (!ledger->exists)
		return QR_NOT_FOUND;
	text = text_of(ledger, record, &request.is_urgent);
	if (text == NULL)
		return QR_MALFORMED;
	request.record = text;
	request.record_bytes = strlen(text);
	if (request.record_bytes > ledger->machine->record_max_bytes) {
		free(text);
		return QR_TOO_LARGE;
	}
	(void)pthread_mutex_lock(&ledger->lock);
	/* also when its id has an outcome: only the state machine knows whether that is for this
	 * one */
	error = await_answer(ledger, &request, until);
	(void)pthread_mutex_unlock(&ledger->lock);
	(void)pthread_cond_destroy(&request.done);
	free(text);
	if (error == QR_OK)
		*ret_result = request.result;
	return error;
}

/* ---- health ---- */

static void describe(const struct ctl_ledger *ledger, struct ctl_ledger_health *health)
{
	enum qr_error error =
		ledger->append_error != QR_OK ? ledger->append_error : ledger->follow_error;
	const char *text = qr_error_text(error);
	char no_quorum[128];

	if (!ledger->exists) {
		text = "the cluster has no control log: add 'nodes = 1,2,3' to [control] in the "
		       "configuration of all nodes, and restart them one by one";
	} else if (ledger->start != 0) {
		text = ledger->machine->if_trimmed;
	} else if (error == QR_NO_QUORUM) {
		(void)snprintf(no_quorum, sizeof(no_quorum),
			       "no quorum of the %s's nodes answers: start those that 'quorate "
			       "status' reports as unreachable",
			       ledger->machine->title);
		text = no_quorum;
	} else if (error == QR_TIMED_OUT) {
		text = "no node answers: start quorated; 'quorate status' lists the unreachable "
		       "nodes";
	} else if (error == QR_NOT_FOUND || error == QR_UNKNOWN_GROUP) {
		text = ledger->machine->if_unhosted;
	} else if (error == QR_DENIED) {
		text = "the nodes do not accept this daemon's key, or it has none: copy the key "
		       "file from another machine of the cluster";
	} else if (error == QR_OK && !ledger->is_foreign && !is_own(ledger)) {
		text = "the control log belongs to another history than this machine's node: if "
		       "the cluster was restored without this node, start it with an empty "
		       "directory";
	} else if (error == QR_OK) {
		return;
	}
	health->following = false;
	(void)snprintf(health->problem, sizeof(health->problem), "%s", text);
}

qr_ns ctl_ledger_confirmed(const struct ctl_ledger *ledger)
{
	if (!is_own(ledger))
		return 0;
	return ctl_ledger_next(ledger) >= ledger->end ? ledger->asked : ledger->confirmed;
}

void ctl_ledger_get_health(struct ctl_ledger *ledger, struct ctl_ledger_health *ret_health)
{
	*ret_health = (struct ctl_ledger_health){.exists = ledger->exists, .following = true};
	(void)pthread_mutex_lock(&ledger->lock);
	ret_health->applied = ctl_ledger_next(ledger);
	ret_health->start = ledger->first;
	ret_health->end = ledger->end > ret_health->applied ? ledger->end : ret_health->applied;
	ret_health->confirmed = ctl_ledger_confirmed(ledger);
	ret_health->awaits_read_back = ledger->awaits_read_back;
	ret_health->replacements = ledger->replacements;
	describe(ledger, ret_health);
	(void)pthread_mutex_unlock(&ledger->lock);
}

/* ---- starting and stopping ---- */

enum qr_error ctl_ledger_connect(const struct ctl_ledger *ledger,
				 struct quorate_client **ret_client)
{
	return ctl_ledger_connect_for(ledger, CTL_LEDGER_TIMEOUT_MS, ret_client);
}

enum qr_error ctl_ledger_connect_for(const struct ctl_ledger *ledger, uint32_t timeout_ms,
				     struct quorate_client **ret_client)
{
	return ctl_access_connect(
		&(struct quorate_options){
			.endpoints = ledger->endpoints,
			.cluster = ledger->cluster,
			.timeout_ms = timeout_ms,
		},
		ret_client);
}

/* Those of the target, the node's own first. */
static char *endpoints_of(const struct ctl_target *target, qr_node own)
{
	char *text = ctl_heap_print("%s", "");

	for (uint32_t i = 0; i < target->node_count; i++) {
		const struct wire_endpoint *node = &target->nodes[i];
		const struct dp_node_config numeric = {.host_ip = node->ip,
						       .host_port = node->port};
		bool first = node->node == own && own != 0;
		bool may_move = target->has_names && target->discovered;
		struct dp_config_endpoint address =
			dp_config_endpoint(may_move ? &target->config->nodes[i] : &numeric, "host");
		const char *comma = text[0] == '\0' ? "" : ",";
		char *more = first ? ctl_heap_print("%s%s%s", address.text, comma, text)
				   : ctl_heap_print("%s%s%s", text, comma, address.text);

		free(text);
		text = more;
	}
	return text;
}

/* From the newest snapshot, or from the beginning. */
static void load_state(struct ctl_ledger *ledger)
{
	enum qr_error error = ledger->machine->read(ledger->snapshot, &ledger->state);

	if (error == QR_OK)
		return;
	if (error != QR_NOT_FOUND) {
		ctl_complain("%s: %s; the %s is read from its beginning instead", ledger->snapshot,
			     qr_error_text(error), ledger->machine->title);
	}
	ledger->state = ledger->machine->create();
}

struct ctl_ledger *ctl_ledger_create(const struct ctl_ledger_machine *machine,
				     const struct ctl_ledger_options *options)
{
	const struct dp_config *config = options->target->config;
	struct ctl_ledger *ledger = ctl_heap_take(1, sizeof(*ledger));

	QR_ASSERT((machine->is_urgent == NULL) == (machine->is_full == NULL));
	ledger->machine = machine;
	ledger->context = options->context;
	ledger->watch = options->watch;
	ledger->node = options->node;
	ledger->piece_max_bytes = machine->record_max_bytes;
	(void)pthread_mutex_init(&ledger->listener_lock, NULL);
	(void)pthread_mutex_init(&ledger->lock, NULL);
	(void)pthread_cond_init(&ledger->changed, NULL);
	(void)pthread_cond_init(&ledger->stopped, NULL);
	(void)pthread_cond_init(&ledger->to_append, NULL);
	(void)pthread_cond_init(&ledger->to_ask, NULL);
	(void)pthread_cond_init(&ledger->told[0], NULL);
	(void)pthread_cond_init(&ledger->told[1], NULL);
	memcpy(ledger->cluster, options->target->cluster, sizeof(ledger->cluster));
	ledger->endpoints = endpoints_of(options->target, options->node);
	ledger->snapshot = ctl_heap_print("%s/%s", options->directory, machine->file);
	if (config != NULL) { /* a producer's batch, kept verbatim, has an entry's size */
		ledger->record_max_bytes = config->entry_max_bytes > config->record_max_bytes
						   ? config->entry_max_bytes
						   : config->record_max_bytes;
		if (config->record_max_bytes < ledger->piece_max_bytes)
			ledger->piece_max_bytes = config->record_max_bytes;
	}
	load_state(ledger);
	return ledger;
}

enum qr_error ctl_ledger_open(struct ctl_ledger *ledger)
{
	static void *(*const runs[])(void *) = {ctl_ledger_follow, ctl_ledger_append,
						ctl_ledger_checkpointer, ctl_ledger_ask};
	unsigned wanted = ledger->machine->has_asker ? 4 : 3;

	(void)pthread_mutex_lock(&ledger->lock);
	while (ledger->thread_count < wanted &&
	       pthread_create(&ledger->threads[ledger->thread_count], NULL,
			      runs[ledger->thread_count], ledger) == 0)
		ledger->thread_count++;
	ledger->exists = ledger->thread_count == wanted;
	(void)pthread_mutex_unlock(&ledger->lock);
	if (ledger->exists)
		return QR_OK;
	ctl_complain("no thread can be started: raise the limit of tasks (TasksMax)");
	return QR_NO_MEMORY;
}

void ctl_ledger_stop(struct ctl_ledger *ledger)
{
	if (ledger == NULL)
		return;
	(void)pthread_mutex_lock(&ledger->lock);
	QR_ASSERT(ledger->requests == NULL);
	ledger->stop = true;
	(void)pthread_cond_broadcast(&ledger->changed);
	(void)pthread_cond_broadcast(&ledger->stopped);
	(void)pthread_cond_signal(&ledger->to_append);
	(void)pthread_cond_signal(&ledger->to_ask);
	(void)pthread_mutex_unlock(&ledger->lock);
	for (unsigned i = 0; i < ledger->thread_count; i++)
		(void)pthread_join(ledger->threads[i], NULL);
	ctl_ledger_clear_events(ledger);
	ledger->machine->destroy(ledger->state);
	(void)pthread_cond_destroy(&ledger->told[1]);
	(void)pthread_cond_destroy(&ledger->told[0]);
	(void)pthread_cond_destroy(&ledger->to_ask);
	(void)pthread_cond_destroy(&ledger->to_append);
	(void)pthread_cond_destroy(&ledger->stopped);
	(void)pthread_cond_destroy(&ledger->changed);
	(void)pthread_mutex_destroy(&ledger->lock);
	(void)pthread_mutex_destroy(&ledger->listener_lock);
	free(ledger->endpoints);
	free(ledger->snapshot);
	free(ledger);
}
