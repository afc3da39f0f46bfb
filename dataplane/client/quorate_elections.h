/*
 * libquorate: elections, which let one of several programs act at a time. The conventions of
 * quorate_records.h apply.
 *
 *	error = quorate_election_open(client, "scheduler", NULL, &election);
 *	error = quorate_election_campaign(election, -1, &epoch, NULL);
 *	while ((error = quorate_election_await_loss(election, 100)) == QUORATE_AGAIN)
 *		do_some_work(epoch);
 *
 * A log with one partition has one election. Its winner holds a lease and the log's fence. The
 * library renews the lease only inside calls that poll, so poll at least every quarter of a lease.
 *
 * A lease ends for its holder an eighth of its length before another candidate can win, even if
 * the holder reaches no node. A paused holder may act before it notices that. So protect its work
 * with the epoch: as a writer's setting `epoch`, in quorate_transaction_hold_fence, or as a fencing
 * token in other systems.
 */
#ifndef QUORATE_ELECTIONS_H
#define QUORATE_ELECTIONS_H

#include "quorate_records.h"

#ifdef __cplusplus
extern "C" {
#endif

struct quorate_election;

/**
 *   name      what observers see, such as an address: at most 100 printable ASCII characters,
 *             without spaces. The default is HOST:PID. Candidates may share a name
 *   lease_ms  a silent holder is replaced after so long; 50 to 600000, and by default 5000
 *
 * Errors: CONFIG, NO_MEMORY.
 */
QUORATE_API int quorate_election_open(struct quorate_client *client, const char *log,
				      const char *const *settings,
				      struct quorate_election **ret_election);
/** Without quorate_election_resign first, successors wait for the lease to end. NULL is fine. */
QUORATE_API void quorate_election_close(struct quorate_election *election);

/**
 * Wait until this candidate holds the lease. After AGAIN and INTERRUPTED the campaign continues in
 * every call that polls, until you resign. After a loss, call this function to campaign again.
 *
 * @param ret_epoch  the fencing token, which grows with every win; NULL is fine.
 * @param ret_end    one past the last record of the earlier holders; NULL is fine.
 * Errors: AGAIN, INTERRUPTED; NOT_FOUND, which ends the handle. Any other ends the campaign:
 *         CONFIG: the log has several partitions; DENIED, NO_QUORUM, TIMED_OUT, NO_SPACE,
 *         UNKNOWN_GROUP; UNSUPPORTED: a node needs an upgrade.
 */
QUORATE_API int quorate_election_campaign(struct quorate_election *election, int timeout_ms,
					  uint64_t *ret_epoch, uint64_t *ret_end);
/** For how long this candidate still holds the lease; 0: it does not. Reads only the clock. */
QUORATE_API uint64_t quorate_election_left_ns(const struct quorate_election *election);
/** Wait until this candidate does not hold the lease. Errors: AGAIN: it still does; INTERRUPTED. */
QUORATE_API int quorate_election_await_loss(struct quorate_election *election, int timeout_ms);
/**
 * Give up the lease or the campaign at once, and wait until another candidate can win. Stop your
 * work first. The fence stays, so the log refuses writers without an epoch.
 * Errors: as quorate_election_campaign. The lease then ends by itself.
 */
QUORATE_API int quorate_election_resign(struct quorate_election *election, int timeout_ms);

struct quorate_holder {
	size_t size;
	uint64_t epoch;	  /* 0: no candidate holds the lease */
	const char *name; /* borrowed until the next call of this client; empty without a holder */
	uint32_t lease_ms;
};

/**
 * The first call returns the present holder, and each later one waits for a change. The handle asks
 * every quarter of its own lease_ms, and at least twice a second, so it may miss short tenures.
 *
 * @param ret_holder  set its `size`.
 * Errors: as quorate_election_campaign; a later call tries again.
 */
QUORATE_API int quorate_election_observe(struct quorate_election *election, int timeout_ms,
					 struct quorate_holder *ret_holder);

#ifdef __cplusplus
}
#endif

#endif
