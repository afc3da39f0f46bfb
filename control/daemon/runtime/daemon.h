/*
 * The context that all parts of a control daemon share. control/daemon/main.c fills it in. The
 * parts above this folder appear only as opaque pointers.
 */
#ifndef CTL_RUNTIME_DAEMON_H
#define CTL_RUNTIME_DAEMON_H

#include "control/daemon/http/server.h"
#include "control/daemon/ledger/ledger.h"
#include "control/daemon/watch/watch.h"
#include "control/shared/base/gateway_figures.h"

#include <stdatomic.h>

struct ctl_gate;

/** Why a caller was turned away. */
enum ctl_refusal {
	CTL_REFUSAL_NO_CREDENTIALS,
	CTL_REFUSAL_BAD_CREDENTIALS,
	CTL_REFUSAL_FORBIDDEN,
	CTL_REFUSAL_ORIGIN, /* for where it comes from: another site or machine, or without TLS */
	CTL_REFUSAL_UNSURE, /* the state is stale, or the issuer is away */
	CTL_REFUSAL_LOGIN,  /* at an endpoint of OAuth */
	CTL_REFUSALS
};

/** What the daemon counts. Only metrics read it, so no order is needed. */
struct ctl_tally {
	_Atomic uint64_t refused[CTL_REFUSALS];
	_Atomic uint64_t audit_written;
	_Atomic uint64_t audit_waiting; /* were tried, and are tried again */
	_Atomic uint64_t audit_lost;
	_Atomic uint64_t compactions;
	_Atomic uint64_t failed_compactions;
	_Atomic uint64_t throttled_ns;
	struct ctl_gateway_figures gateway; /* as the node's Kafka gateway has reported them, */
	_Atomic qr_ns gateway_heard_ns;	    /* at this time; 0: never */
};

struct ctl_daemon {
	qr_node node; /* whose daemon this is */
	const struct dp_config *config;
	const struct ctl_target *target;
	struct ctl_watch *watch;
	struct ctl_lag *lag;
	struct ctl_cleaner *cleaner;
	struct ctl_archiver *archiver;
	atomic_bool lacks_points; /* the archive works here, but the controller writes no points */
	struct ctl_ledger *ledger;
	struct ctl_reconciler *reconciler; /* NULL: there is no control log */
	struct ctl_gate *gate;
	struct ctl_clients *clients;   /* of the cluster, for the routes of records */
	struct ctl_receipts *receipts; /* their answers, by Idempotency-Key */
	const char *directory;	       /* of snapshots */
	bool has_tls;
	/* The parts of control/daemon/services, in the order in which they start: */
	struct ctl_catalog *catalog;
	struct ctl_health *health;
	struct ctl_balance *balance;
	struct ctl_proxy *proxy;
	struct ctl_dns *dns;
	struct ctl_files *files;
	struct ctl_http_server *server; /* NULL until it has started */
	uint64_t started_ms;
	struct ctl_tally tally;
};

/** Whether this daemon carries out operations now: its node leads the control log. */
bool ctl_daemon_is_controller(const struct ctl_daemon *daemon, const struct ctl_picture *picture);
/** Where a node's daemon listens. The port is 0 if that is unknown. Takes the ledger's lock. */
struct ctl_address ctl_daemon_address_of(const struct ctl_daemon *daemon, qr_node node);
/**
 * The number for a new log's first partition: above all that the state has given out, and all that
 * is seen, since the state may not know everything.
 */
qr_group ctl_daemon_first_group(const struct ctl_daemon *daemon, const struct ctl_picture *picture,
				const struct ctl_state *state);
/** As ctl_ledger_write, in the name of the daemon's node. */
enum qr_error ctl_daemon_submit(const struct ctl_daemon *daemon, const char *type, json_t *args,
				qr_ns timeout, char **ret_refusal);

#endif
