/*
 * The public interface: polling and waiting. Owns a client's list of tasks.
 *
 * Every call that polls or blocks is a series of turns. A turn moves datagrams through the state
 * machine, and then serves the tasks, oldest first. A signal only ends the sleep inside a turn, so
 * it never leaves an operation half done.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/core/client.h"

#include <signal.h>

#define NEXT_TIMEOUT_MAX_MS 1000000
#define PRESENT_NS 100000000u /* below this, a gap may be a sleep of one whole short timeout */
#define ABSENT_NS 1500000000u /* longer than any timer of a machine */

/* ---- tasks ---- */

static bool is_attached(const struct quorate_client *client, const struct dp_task *task)
{
	return task->previous != NULL || client->first_task == task;
}

void dp_task_attach(struct quorate_client *client, struct dp_task *task)
{
	QR_ASSERT(task->serve != NULL && task->close != NULL);
	task->previous = client->last_task;
	task->next = NULL;
	*(client->last_task != NULL ? &client->last_task->next : &client->first_task) = task;
	client->last_task = task;
}

void dp_task_detach(struct quorate_client *client, struct dp_task *task)
{
	if (!is_attached(client, task))
		return;
	if (client->next_task == task)
		client->next_task = task->next;
	*(task->previous != NULL ? &task->previous->next : &client->first_task) = task->next;
	*(task->next != NULL ? &task->next->previous : &client->last_task) = task->previous;
	task->previous = NULL;
	task->next = NULL;
}

bool dp_was_absent(const struct quorate_client *client, qr_ns gap_ns)
{
	return (gap_ns >= client->timeout_ns && gap_ns >= PRESENT_NS) ||
	       (gap_ns >= client->timeout_ns / 2 && gap_ns >= ABSENT_NS);
}

static void serve_tasks(struct quorate_client *client)
{
	for (struct dp_task *task = client->first_task; task != NULL; task = client->next_task) {
		client->next_task = task->next; /* a task may detach itself or another */
		task->serve(task->context);
	}
}

static qr_ns deadline_of_tasks(const struct quorate_client *client)
{
	qr_ns earliest_ns = dp_metadata_deadline(client);

	for (const struct dp_task *task = client->first_task; task != NULL; task = task->next) {
		if (task->deadline != NULL)
			earliest_ns = qr_earlier(earliest_ns, task->deadline(task->context));
	}
	return earliest_ns;
}

/* ---- turns ---- */

void dp_admin_watch(struct quorate_client *client, dp_trouble_fn on_trouble, void *context)
{
	client->on_trouble = on_trouble;
	client->trouble_context = context;
}

static void report_trouble(const struct quorate_client *client)
{
	const struct quorate_producer *producer;

	if (client->on_trouble == NULL)
		return;
	LIST_FOREACH (producer, &client->producers, link) {
		if (producer->machine != NULL) {
			client->on_trouble(client->trouble_context,
					   (int)dp_producer_trouble(producer->machine));
		}
	}
	for (const struct dp_task *task = client->first_task; task != NULL; task = task->next) {
		if (task->trouble != NULL)
			client->on_trouble(client->trouble_context, task->trouble(task->context));
	}
}

static qr_ns time_until(qr_ns deadline_ns)
{
	qr_ns now_ns;

	if (deadline_ns == UINT64_MAX)
		return UINT64_MAX;
	now_ns = dp_time_now();
	return deadline_ns > now_ns ? deadline_ns - now_ns : 0;
}

int dp_turn(struct quorate_client *client, qr_ns timeout_ns)
{
	enum qr_error error;
	qr_ns tasks_ns;

	dp_metadata_serve(client);
	tasks_ns = timeout_ns != 0 ? time_until(deadline_of_tasks(client)) : 0;
	client->is_in_turn = true;
	error = dp_udp_turn(&client->udp, tasks_ns < timeout_ns ? tasks_ns : timeout_ns);
	client->is_in_turn = false;
	dp_metadata_serve(client); /* before the tasks take all the room for questions */
	serve_tasks(client);
	report_trouble(client);
	if (error != QR_OK)
		return dp_explain((int)error);
	return client->udp.was_interrupted ? QUORATE_INTERRUPTED : QUORATE_OK;
}

int quorate_poll(struct quorate_client *client, int timeout_ms)
{
	int error = dp_turn(client, timeout_ms < 0 ? UINT64_MAX : (qr_ns)timeout_ms * QR_MS);

	return error == QUORATE_INTERRUPTED ? QUORATE_OK : error;
}

int quorate_fd(const struct quorate_client *client)
{
	return client->event_fd;
}

int quorate_next_timeout(const struct quorate_client *client)
{
	qr_ns machine_ns = dp_udp_deadline(&client->udp);
	qr_ns tasks_ns = deadline_of_tasks(client);
	qr_ns wait_ns = time_until(machine_ns < tasks_ns ? machine_ns : tasks_ns);

	if (client->udp.fd < 0)
		return 0; /* a polled transport has no descriptor to sleep on */
	if (wait_ns == UINT64_MAX)
		return -1;
	return wait_ns / QR_MS < NEXT_TIMEOUT_MAX_MS ? (int)((wait_ns + QR_MS - 1) / QR_MS)
						     : NEXT_TIMEOUT_MAX_MS;
}

/* ---- waiting ---- */

int dp_wait(struct quorate_client *client, int timeout_ms, dp_check_fn check, void *context)
{
	qr_ns until_ns;
	int result;

	client->may_block = timeout_ms != 0;
	result = check(context);
	if (result != QUORATE_AGAIN || timeout_ms == 0)
		return result;
	until_ns = timeout_ms < 0 ? UINT64_MAX : dp_time_now() + (qr_ns)timeout_ms * QR_MS;
	do {
		int error = dp_turn(client, time_until(until_ns));

		result = check(context);
		if (result == QUORATE_AGAIN && error != QUORATE_OK)
			return dp_explain(error);
	} while (result == QUORATE_AGAIN && time_until(until_ns) != 0);
	return result;
}

int dp_block(struct quorate_client *client, dp_check_fn check, void *context)
{
	int result;

	do {
		result = dp_wait(client, -1, check, context);
	} while (result == QUORATE_INTERRUPTED && !client->is_interruptible);
	return result;
}

/** The signals that have a handler and that `mask` admits, except those that report a fault. */
static void find_handled(const sigset_t *mask, sigset_t *ret_handled)
{
	static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS};

	(void)sigemptyset(ret_handled);
	for (int number = 1; number < NSIG; number++) {
		struct sigaction action;

		if (sigismember(mask, number) == 0 && sigaction(number, NULL, &action) == 0 &&
		    action.sa_handler != SIG_DFL && action.sa_handler != SIG_IGN)
			(void)sigaddset(ret_handled, number);
	}
	for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
		(void)sigdelset(ret_handled, faults[i]);
}

static bool is_any_pending(const sigset_t *signals)
{
	sigset_t pending;

	(void)sigemptyset(&pending);
	(void)sigpending(&pending);
	(void)sigandset(&pending, &pending, signals);
	return sigisemptyset(&pending) == 0;
}

int dp_block_busy(struct quorate_client *client, dp_check_fn check, void *context)
{
	sigset_t original;
	sigset_t handled;
	int result;

	if (!client->is_interruptible)
		return dp_block(client, check, context);
	(void)pthread_sigmask(SIG_BLOCK, NULL, &original);
	find_handled(&original, &handled);
	(void)pthread_sigmask(SIG_BLOCK, &handled, NULL);
	client->udp.sleep_mask = &original;
	result = check(context);
	while (result == QUORATE_AGAIN) {
		int error = dp_turn(client, UINT64_MAX);

		if (error == QUORATE_OK && is_any_pending(&handled))
			error = QUORATE_INTERRUPTED;
		result = check(context);
		if (result == QUORATE_AGAIN && error != QUORATE_OK)
			result = dp_explain(error);
	}
	client->udp.sleep_mask = NULL;
	(void)pthread_sigmask(SIG_SETMASK, &original, NULL);
	return result;
}
