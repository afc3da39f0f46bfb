/*
 * What a poll loop does after a turn without work. Pure: times in, a decision out.
 *
 *   poll      never sleeps. It yields, so that the disk's interrupt and kernel workers get the CPU
 *             (a loop that does not turns a 70 us write into 4 ms), unless the CPU is isolated.
 *   adaptive  yields for DP_IDLE_SPIN_NS, in which peers and clients answer, or DP_IDLE_WRITE_NS
 *             while a durable write is in flight: a wake-up adds 40 to 60 us to an append.
 *             Then it sleeps for an eighth of the time it has been idle, within
 *             DP_IDLE_SLEEP_MIN_NS and DP_IDLE_SLEEP_MAX_NS. So what comes after a pause waits for
 *             an eighth of that pause at most, and a process with nothing to do wakes a thousand
 *             times a second, not a million.
 *             Where whatever comes wakes the thread (`is_woken`) it sleeps for as long as it may,
 *             DP_IDLE_WOKEN_MAX_NS at most, since ports have timers of their own.
 *             It also does so at once for DP_IDLE_LONE_TURNS after a pause of DP_IDLE_LONE_NS. So a
 *             light load costs only its work, and polling begins when the pauses cease.
 *             It does not poll for slow writes, or while group commit is paced.
 *   thrifty   sleeps like adaptive, but at once: for machines where others need the CPU.
 *
 * A loop that always has work yields too, every DP_IDLE_BUSY_NS, on a CPU that is not isolated: its
 * own disk writes may be waiting for a kernel worker on the same CPU, which else gets it at the
 * next tick, up to 4 ms later.
 *
 * Threads that never yield would take a whole time slice at each yield, and starve the loop. So if
 * yields take DP_IDLE_CONTENDED_NS on average, the loop is thrifty for a while, and does not yield.
 */
#ifndef DP_LCORE_IDLE_H
#define DP_LCORE_IDLE_H

#include "dataplane/config/config.h"

#define DP_IDLE_SPIN_NS 200000u
#define DP_IDLE_WRITE_NS 1000000u
#define DP_IDLE_SLOW_WRITE_NS 400000u /* a wake-up adds at most an eighth to such a write */
#define DP_IDLE_SLEEP_MIN_NS 50000u
#define DP_IDLE_BUSY_NS 50000u
#define DP_IDLE_CONTENDED_NS 500000u
#define DP_IDLE_LONE_NS 1000000u
#define DP_IDLE_LONE_TURNS 48u
#define DP_IDLE_SLEEP_MAX_NS 1000000u
#define DP_IDLE_WOKEN_MAX_NS 32000000u /* above a heartbeat of the profile dev */

enum dp_idle_action { DP_IDLE_SPIN, DP_IDLE_YIELD, DP_IDLE_SLEEP };

struct dp_idler {
	enum dp_idle policy;
	bool isolated;	    /* the CPU serves nothing but this thread */
	bool is_woken;	    /* by all that can come */
	bool awaits_write;  /* a durable one */
	bool expects_wait;  /* for a slow write or a paced entry, beside which a wake-up is cheap */
	uint32_t lone_left; /* turns with work after which it sleeps at once */
	qr_ns sleep_max_ns; /* lower when something without a deadline is polled */
	qr_ns busy_at_ns;   /* the last turn that had work */
	qr_ns yielded_at_ns;
	qr_ns yield_ns; /* the moving average of how long a yield takes */
	qr_ns contended_until_ns;
};

void dp_idler_init(struct dp_idler *idler, enum dp_idle policy, bool isolated, qr_ns now_ns);

void dp_idler_yielded(struct dp_idler *idler, qr_ns began_ns, qr_ns now_ns);

/** A turn had work. @return whether to yield before the next one. */
bool dp_idler_busy(struct dp_idler *idler, qr_ns now_ns);

/**
 * A turn had none.
 * @param deadline_ns   when the next turn has work by itself.
 * @param ret_sleep_ns  for DP_IDLE_SLEEP: at most this long.
 */
enum dp_idle_action dp_idler_next(struct dp_idler *idler, qr_ns now_ns, qr_ns deadline_ns,
				  qr_ns *ret_sleep_ns);

/**
 * How long to leave a kernel's socket alone that had nothing: asking is a system call. A follower's
 * socket for clients is silent for long, and asking it would delay each step of an append.
 * @param silent_ns  since the socket's last datagram.
 * @param idle_ns    since the last turn of its core that had work.
 */
qr_ns dp_idle_socket_pause(qr_ns silent_ns, qr_ns idle_ns);

#endif
