/*
 * Which instance gets a call, and what became of it. The proxy does this for every call:
 *
 *	struct ctl_balance_call call = {.service = name};
 *
 *	while (ctl_balance_pick(balance, &call) == CTL_PICK_OK) {
 *		... send the request to call.instance, wait for the header of the answer ...
 *		ctl_balance_report(balance, &call, &outcome);
 *		if (it succeeded, or is not safe to repeat)
 *			break;
 *	}
 *	... stream the body; if the instance breaks it off, report once more ...
 *	ctl_balance_end(balance, &call);
 *
 * Any thread may call these, one at a time for one call. None waits for the network or the log.
 */
#ifndef CTL_SERVICES_BALANCE_BALANCE_H
#define CTL_SERVICES_BALANCE_BALANCE_H

#include "consensus/base/error.h"
#include "consensus/base/types.h"

#define CTL_BALANCE_TRIES_MAX 3

struct ctl_balance;
struct ctl_daemon;
struct ctl_instance;

enum ctl_pick {
	CTL_PICK_OK,
	CTL_PICK_NO_SERVICE,   /* the name is not registered */
	CTL_PICK_NO_INSTANCE,  /* the service has none */
	CTL_PICK_NONE_PASSING, /* all are critical */
	CTL_PICK_ALL_EJECTED,  /* the breakers of all passing ones are open, and no probe is due */
	CTL_PICK_ALL_TRIED,    /* a retry: no other instance, or CTL_BALANCE_TRIES_MAX tries */
	CTL_PICK_NO_BUDGET,    /* a retry: the service has used up its retry budget */
};

/** How a try ended. */
enum ctl_cause {
	CTL_CAUSE_NONE,	     /* the instance answered; a status of 500 or more counts as an error */
	CTL_CAUSE_CONNECT,   /* no connection: refused, unreachable, no such host, TLS, too slow */
	CTL_CAUSE_FORBIDDEN, /* its address is outside the allow-list */
	CTL_CAUSE_TIMEOUT,   /* the deadline passed while the instance had the request */
	CTL_CAUSE_RESET,     /* it closed the connection before the end of its answer */
	CTL_CAUSE_PROTOCOL,  /* its answer is not HTTP, or is over a limit */
	CTL_CAUSE_ABANDONED, /* the caller left or the daemon failed: not the instance's fault */
	CTL_CAUSES
};

struct ctl_balance_outcome {
	enum ctl_cause cause;
	unsigned status;    /* with CTL_CAUSE_NONE */
	qr_ns latency_ns;   /* from the pick to the header of the answer, or to the failure */
	const char *detail; /* "connection refused"; borrowed; NULL: the cause says it all */
	/* With CTL_CAUSE_TIMEOUT: the caller asked for less than the default deadline. That counts
	 * as an error but not against the breaker, or one caller could eject sound instances. */
	bool is_impatient;
};

/** Of the caller; starts zeroed but for `service`. */
struct ctl_balance_call {
	const char *service; /* borrowed until ctl_balance_end */
	/*
	 * Of the newest try; a refused pick leaves it. All picked ones live until ctl_balance_end.
	 */
	const struct ctl_instance *instance;
	unsigned tries;
	uint32_t retry_after_ms; /* after CTL_PICK_ALL_EJECTED: when the next probe is due */
	struct {
		struct ctl_pool *pool;
		struct ctl_pool_member *members[CTL_BALANCE_TRIES_MAX];
		const struct ctl_instance *instances[CTL_BALANCE_TRIES_MAX];
		qr_ns waited_ns;       /* for answers, over all tries */
		uint32_t round;	       /* of the breaker, when the newest try began */
		uint32_t streak;       /* of failures, that this try ended */
		enum ctl_pick refusal; /* of the first pick */
		bool is_probe;
		bool is_reported;
		bool is_timed;
		bool has_failed;
	} own; /* of the balancer */
};

/**
 * Choose an instance for the first try, or another one for a retry, which the budget pays for. A
 * refusal changes nothing: the earlier try is still in flight, and its answer can be passed on.
 * Takes the registry's lock for a moment, so the caller must not hold it.
 */
QR_MUST_USE enum ctl_pick ctl_balance_pick(struct ctl_balance *balance,
					   struct ctl_balance_call *call);
/**
 * Say how the newest try went, as soon as the header of the answer or the failure is there. A
 * second report turns a success into a failure: the instance broke off the body.
 */
void ctl_balance_report(struct ctl_balance *balance, struct ctl_balance_call *call,
			const struct ctl_balance_outcome *outcome);
/** The call is over. Once for every call that was given to ctl_balance_pick, refused or not. */
void ctl_balance_end(struct ctl_balance *balance, struct ctl_balance_call *call);

/** Sets daemon->balance. Prints the cause of an error. */
QR_MUST_USE enum qr_error ctl_balance_start(struct ctl_daemon *daemon);
/** NULL is fine. */
void ctl_balance_stop(struct ctl_balance *balance);

#endif
