/*
 * Clients of the cluster, which requests lease one at a time. Owns the clients and their writers.
 * A writer stays open with its sessions, so an append costs no more round trips than the library's.
 *
 * The leases bound the memory and the threads of these routes. One log gets half of those for
 * appends and reads, so a log without a quorum leaves room for the others.
 *
 * Partitions remember the outcomes of a limited number of transactors. So a new transactor takes
 * the identity of a closed one, and the daemon's requests push out no other program's outcome.
 *
 * A lease may also keep the consumer of its last page. A new one would ask every partition for its
 * end, and read far more than a page.
 *
 * Nothing polls an idle client, and its writer has no pending record. A crash loses nothing.
 */
#include "control/daemon/api/records/life.h"
#include "control/daemon/api/records/records.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/transactions.h"

#include "consensus/base/assert.h"
#include "dataplane/client/quorate_machines.h"

#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 10000u /* long enough for an election */
#define IDLE_NS (30 * QR_SECOND)
#define IDLE_MAX 64u
#define QUEUE_MAX 256u
#define SEQUEL_NS QR_SECOND
#define SEQUELS_MAX 16u /* of idle leases; each holds as much as a read */
#define IDENTITIES_MAX 256u
/* A large body is streamed, and readers wait for so long if the daemon dies meanwhile. */
#define TRANSACTION_NS (30 * QR_SECOND)
#define APPEND_NS (10 * QR_SECOND)

static const struct {
	unsigned all;
	unsigned per_log;
	const char *name;
} limits[CTL_LEASE_USES] = {
	[CTL_LEASE_APPEND] = {64, 32, "appends"},
	[CTL_LEASE_READ] = {32, 16, "reads"},
	[CTL_LEASE_WAIT] = {256, 256, "waiting readers"},
};

struct ctl_clients {
	pthread_mutex_t lock;
	pthread_cond_t returned;
	struct ctl_lease *busy[CTL_LEASE_USES];
	struct ctl_lease *idle; /* the most recently used first */
	unsigned queued;
	unsigned identity_count;
	struct dp_transactor_identity identities[IDENTITIES_MAX]; /* of closed transactors */
};

struct ctl_clients *ctl_clients_create(void)
{
	struct ctl_clients *pool = ctl_heap_take(1, sizeof(*pool));

	(void)pthread_mutex_init(&pool->lock, NULL);
	(void)pthread_cond_init(&pool->returned, NULL);
	return pool;
}

int ctl_clients_open_transactor(struct ctl_lease *lease)
{
	struct ctl_clients *pool = lease->pool;
	int error;

	if (lease->transactor != NULL)
		return QUORATE_OK;
	error = ctl_transactions_open(lease->client,
				      lease->log[0] != '\0' ? APPEND_NS : TRANSACTION_NS,
				      &lease->transactor);
	(void)pthread_mutex_lock(&pool->lock);
	if (error == QUORATE_OK && pool->identity_count != 0) {
		dp_transactor_set_identity(lease->transactor,
					   pool->identities[--pool->identity_count]);
	}
	(void)pthread_mutex_unlock(&pool->lock);
	return error;
}

void ctl_clients_close_transactor(struct ctl_lease *lease)
{
	struct ctl_clients *pool = lease->pool;
	struct dp_transactor_identity identity = {0};
	bool is_reusable = lease->transactor != NULL &&
			   dp_transactor_get_identity(lease->transactor, &identity);

	quorate_transactor_close(lease->transactor);
	lease->transactor = NULL;
	(void)pthread_mutex_lock(&pool->lock);
	if (is_reusable && pool->identity_count < IDENTITIES_MAX)
		pool->identities[pool->identity_count++] = identity;
	(void)pthread_mutex_unlock(&pool->lock);
}

static void close_sequel(struct ctl_lease *lease)
{
	quorate_consumer_close(lease->sequel.consumer);
	free(lease->sequel.name);
	lease->sequel = (struct ctl_sequel){0};
}

static bool has_sequel(const struct ctl_lease *lease)
{
	return lease->sequel.consumer != NULL && ctl_clock_now() - lease->idle_since_ns < SEQUEL_NS;
}

static bool is_continued_by(const struct ctl_lease *lease, const char *log, const char *sequel)
{
	return sequel != NULL && has_sequel(lease) && strcmp(lease->log, log) == 0 &&
	       strcmp(lease->sequel.name, sequel) == 0;
}

static void close_all(struct ctl_lease *lease)
{
	while (lease != NULL) {
		struct ctl_lease *next = lease->next;

		close_sequel(lease);
		ctl_clients_close_transactor(lease);
		quorate_close(lease->client);
		free(lease);
		lease = next;
	}
}

void ctl_clients_trim(struct ctl_clients *pool)
{
	struct ctl_lease **at = &pool->idle;
	struct ctl_lease *old;

	(void)pthread_mutex_lock(&pool->lock);
	for (unsigned kept = 0;
	     kept < IDLE_MAX && *at != NULL && ctl_clock_now() - (*at)->idle_since_ns < IDLE_NS;
	     kept++) {
		if (!has_sequel(*at))
			close_sequel(*at);
		at = &(*at)->next;
	}
	old = *at;
	*at = NULL;
	(void)pthread_mutex_unlock(&pool->lock);
	close_all(old);
}

void ctl_clients_destroy(struct ctl_clients *pool)
{
	if (pool == NULL)
		return;
	close_all(pool->idle);
	(void)pthread_cond_destroy(&pool->returned);
	(void)pthread_mutex_destroy(&pool->lock);
	free(pool);
}

/*
 * A number that changes when the log is created anew or gains partitions. A transaction's lease has
 * no log, so its number changes when any log does that.
 */
static uint64_t shape_of(struct ctl_ledger *ledger, const char *name)
{
	const struct ctl_state *state = ctl_ledger_lock(ledger);
	const struct ctl_state_log *log = ctl_state_find_log(state, name);
	uint64_t shape = log != NULL
				 ? (uint64_t)log->partitions[0].group << 32 | log->partition_count
				 : ctl_state_group_next(state);

	ctl_ledger_unlock(ledger);
	return shape;
}

/* Under the lock. */
static bool has_room(const struct ctl_clients *pool, enum ctl_lease_use use, const char *log)
{
	unsigned all = 0;
	unsigned of_log = 0;

	for (const struct ctl_lease *lease = pool->busy[use]; lease != NULL; lease = lease->next) {
		all++;
		of_log += strcmp(lease->log, log) == 0;
	}
	return all < limits[use].all && of_log < limits[use].per_log;
}

/* Under the lock. A waiting reader may keep its lease for ever, so nothing queues behind one. */
static bool await_room(struct ctl_clients *pool, enum ctl_lease_use use, const char *log)
{
	qr_ns until = ctl_clock_now() + CTL_API_PATIENCE;
	bool may_wait = use != CTL_LEASE_WAIT && pool->queued < QUEUE_MAX;

	while (!has_room(pool, use, log)) {
		if (!may_wait)
			return false;
		pool->queued++;
		may_wait = ctl_clock_await(&pool->returned, &pool->lock, until);
		pool->queued--;
	}
	return true;
}

static struct ctl_lease *unlink_lease(struct ctl_lease **at)
{
	struct ctl_lease *lease = *at;

	*at = lease->next;
	return lease;
}

/* Under the lock. Prefer the sequel, the log's writer, a client with neither, and a new client. */
static struct ctl_lease *choose(struct ctl_clients *pool, enum ctl_lease_use use, const char *log,
				const char *sequel)
{
	struct ctl_lease **chosen = NULL;
	unsigned count = 0;

	for (struct ctl_lease **at = &pool->idle; sequel != NULL && *at != NULL;
	     at = &(*at)->next) {
		if (is_continued_by(*at, log, sequel))
			return unlink_lease(at);
	}
	for (struct ctl_lease **at = &pool->idle; *at != NULL; at = &(*at)->next) {
		bool has_writer =
			(*at)->writer != NULL || (*at)->transactor != NULL || (*at)->caller != NULL;

		if (has_sequel(*at))
			continue;
		if (has_writer ? use == CTL_LEASE_APPEND && strcmp((*at)->log, log) == 0
			       : use != CTL_LEASE_APPEND) {
			chosen = at;
			break;
		}
		if (chosen == NULL && (!has_writer || ++count == IDLE_MAX))
			chosen = at;
	}
	return chosen != NULL ? unlink_lease(chosen) : ctl_heap_take(1, sizeof(**chosen));
}

struct ctl_lease *ctl_clients_take(const struct ctl_http_call *call, enum ctl_lease_use use)
{
	return ctl_clients_continue(call, use, NULL);
}

struct ctl_lease *ctl_clients_continue(const struct ctl_http_call *call, enum ctl_lease_use use,
				       const char *sequel)
{
	struct ctl_clients *pool = call->daemon->clients;
	const char *log = ctl_records_log(call);
	struct ctl_lease *lease = NULL;
	bool is_same_log = false;
	uint64_t shape;
	int error;

	(void)pthread_mutex_lock(&pool->lock);
	if (await_room(pool, use, log)) {
		lease = choose(pool, use, log, sequel);
		is_same_log = strcmp(lease->log, log) == 0;
		(void)snprintf(lease->log, sizeof(lease->log), "%s", log);
		lease->pool = pool;
		lease->use = use;
		lease->next = pool->busy[use];
		pool->busy[use] = lease;
	}
	(void)pthread_mutex_unlock(&pool->lock);
	if (lease == NULL) {
		ctl_http_problem(call->answer, 429, "too-many-requests",
				 "try again in a moment, or at another daemon",
				 "the daemon has reached its limit of concurrent %s",
				 limits[use].name);
		call->answer->retry_after_s = 1;
		return NULL;
	}
	shape = shape_of(call->daemon->ledger, log);
	if (!is_same_log || shape != lease->shape || !is_continued_by(lease, log, sequel))
		close_sequel(lease);
	if (!is_same_log || shape != lease->shape) {
		quorate_writer_close(lease->writer);
		lease->writer = NULL;
		quorate_machine_close(lease->caller);
		lease->caller = NULL;
		ctl_clients_close_transactor(lease);
		lease->shape = shape;
	}
	if (lease->client != NULL)
		return lease;
	error = (int)ctl_ledger_connect_for(call->daemon->ledger, TIMEOUT_MS, &lease->client);
	if (error == QUORATE_OK)
		return lease;
	ctl_records_refuse(call, QUORATE_TIMED_OUT, dp_admin_cause(), quorate_reason());
	ctl_clients_return(lease);
	return NULL;
}

void ctl_clients_return(struct ctl_lease *lease)
{
	struct ctl_clients *pool = lease->pool;
	struct ctl_lease **at = &pool->busy[lease->use];
	unsigned sequels = 0;

	QR_ASSERT(lease->writer == NULL || quorate_writer_pending(lease->writer) == 0);
	(void)pthread_mutex_lock(&pool->lock);
	while (*at != lease)
		at = &(*at)->next;
	*at = lease->next;
	lease->next = pool->idle;
	lease->idle_since_ns = ctl_clock_now();
	pool->idle = lease;
	for (; lease != NULL; lease = lease->next) {
		if (lease->sequel.consumer != NULL && ++sequels > SEQUELS_MAX)
			close_sequel(lease);
	}
	(void)pthread_cond_broadcast(&pool->returned);
	(void)pthread_mutex_unlock(&pool->lock);
}
