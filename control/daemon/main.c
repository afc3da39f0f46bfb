/*
 * quorate-controld: a claim on a node, the threads that watch and govern, the HTTP server, and a
 * main thread that announces the node (announce.h), does the gate's chores, waits for signals and
 * tells the service manager that all is alive.
 *
 * It prints one "ready" line when the page is served; whether there is a cluster to show is the
 * page's matter. SIGTERM and SIGINT: requests are answered, a snapshot is written, exit 0. SIGHUP
 * reloads the TLS files. A crash loses nothing: see ledger.h and driver.h.
 */
#include "control/daemon/api/mirror.h"
#include "control/daemon/api/records/life.h"
#include "control/daemon/api/routes.h"
#include "control/daemon/archiver/archiver.h"
#include "control/daemon/archiver/restorer.h"
#include "control/daemon/archiver/revoker.h"
#include "control/daemon/claim.h"
#include "control/daemon/cleaner.h"
#include "control/daemon/expiry.h"
#include "control/daemon/gate/life.h"
#include "control/daemon/metrics/lag.h"
#include "control/daemon/operations/driver.h"
#include "control/daemon/options.h"
#include "control/daemon/reconciler/announce.h"
#include "control/daemon/reconciler/reconciler.h"
#include "control/daemon/runtime/daemon.h"
#include "control/daemon/services/balance/balance.h"
#include "control/daemon/services/catalog/catalog.h"
#include "control/daemon/services/dns/dns.h"
#include "control/daemon/services/files/files.h"
#include "control/daemon/services/health/health.h"
#include "control/daemon/services/proxy/proxy.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/cluster/access.h"
#include "control/shared/cluster/history.h"
#include "control/shared/tls/client_ca.h"
#include "control/shared/tls/settings.h"

#include "dataplane/config/hosts.h"
#include "dataplane/notify/notify.h"
#include "dataplane/notify/standard.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#define TURN_MS 1000
#define STUCK (45 * QR_SECOND) /* without a picture: a thread hangs */

struct process {
	struct ctl_daemon_options options;
	struct ctl_target target;
	struct ctl_claim claim;
	struct ctl_daemon daemon;
	struct ctl_driver *driver;
	struct ctl_restorer *restorer;
	char *names;	 /* that pages are opened by, with commas between */
	char *own_names; /* of its own certificate: those, and its addresses */
	struct ctl_tls_paths tls;
	const char *notify_socket;
	bool watchdog; /* the service manager wants to hear that all is alive */
	int signals;
};

/* ---- signals ---- */

/* Before any thread is there, so that all of them inherit the mask. */
static bool take_signals(struct process *process)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGINT);
	(void)sigaddset(&set, SIGHUP);
	(void)signal(SIGPIPE, SIG_IGN);
	if (pthread_sigmask(SIG_BLOCK, &set, NULL) != 0)
		return false;
	process->signals = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
	return process->signals >= 0;
}

/* Act on the pending signals. @return true if one of them stops the daemon. */
static bool handle_signals(const struct process *process)
{
	struct signalfd_siginfo info;

	while (read(process->signals, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
		if (info.ssi_signo != SIGHUP)
			return true;
		ctl_http_reload_certificate(process->daemon.server);
	}
	return false;
}

/* ---- running ---- */

static void print_address(const struct process *process, const char *what)
{
	const struct dp_node_config *node = process->claim.node;
	bool is_secured = process->target.config->security_mode == SEAL_MODE_REQUIRED;
	const char *warning =
		is_secured ? ", INSECURE: it accepts credentials without TLS"
			   : ", INSECURE: any host that reaches it may change everything";

	(void)printf("quorate-controld: node %u %s, page at %s://%s/%s\n", node->node, what,
		     process->tls.certificate != NULL ||
				     (is_secured && !qr_ip_is_loopback(node->control_ip))
			     ? "https"
			     : "http",
		     ctl_units_address(node->control_ip, node->control_port).text,
		     process->options.insecure ? warning : "");
	(void)fflush(stdout);
}

static bool is_alive(const struct process *process)
{
	const struct ctl_picture *picture = ctl_watch_peek(process->daemon.watch);
	qr_ns age = ctl_clock_now() - picture->taken_ns;

	ctl_watch_release(process->daemon.watch, picture);
	return age < STUCK;
}

/* Two daemons under one number would answer for each other's leases and checks. */
static bool is_replaced(const struct process *process)
{
	const struct dp_node_config *own = process->claim.node;
	qr_group latest = ctl_state_generation(ctl_ledger_lock(process->daemon.ledger), own->node);

	ctl_ledger_unlock(process->daemon.ledger);
	if (latest <= own->generation)
		return false;
	ctl_complain("this node was removed from the cluster, and node %u is now the machine with "
		     "generation = %u: stop the node and the gateway here",
		     own->node, latest);
	return true;
}

static enum qr_error run(const struct process *process)
{
	struct pollfd wait = {.fd = process->signals, .events = POLLIN};
	struct ctl_expiry expiry = {0};
	bool has_announced = false;
	bool has_revoked = false;

	print_address(process, "ready");
	dp_notify(process->notify_socket, "READY=1");
	while (!handle_signals(process)) {
		if (is_replaced(process))
			return QR_CONFIG;
		if (dp_hosts_has_moved(process->claim.node)) {
			ctl_complain(DP_HOSTS_MOVED);
			return QR_BUSY;
		}
		ctl_history_follow(process->daemon.config, process->daemon.node);
		if (ctl_revoker_run(&process->daemon, &has_revoked))
			ctl_announce_history(&process->daemon);
		ctl_announce_names(&process->daemon);
		ctl_expiry_watch(&expiry, &process->daemon);
		has_announced = has_announced || ctl_announce_own_address(&process->daemon);
		ctl_http_share_socket(process->daemon.server,
				      ctl_gate_has_local_users(process->daemon.gate));
		ctl_gate_reseal(process->daemon.gate);
		ctl_clients_trim(process->daemon.clients);
		(void)poll(&wait, 1, TURN_MS);
		if (process->watchdog && is_alive(process))
			dp_notify(process->notify_socket, "WATCHDOG=1");
	}
	dp_notify(process->notify_socket, "STOPPING=1");
	return QR_OK;
}

static void stop(struct process *process)
{
	struct ctl_daemon *daemon = &process->daemon;

	ctl_http_stop(daemon->server);
	ctl_clients_destroy(daemon->clients);
	ctl_receipts_destroy(daemon->receipts);
	ctl_files_stop(daemon->files);
	ctl_dns_stop(daemon->dns);
	ctl_proxy_stop(daemon->proxy);
	ctl_balance_stop(daemon->balance);
	ctl_health_stop(daemon->health);
	ctl_catalog_stop(daemon->catalog);
	ctl_restorer_stop(process->restorer);
	ctl_archiver_stop(daemon->archiver);
	ctl_gate_destroy(daemon->gate);
	ctl_cleaner_stop(daemon->cleaner);
	ctl_lag_stop(daemon->lag);
	ctl_mirror_stop();
	ctl_driver_stop(process->driver);
	ctl_reconciler_stop(daemon->reconciler);
	ctl_ledger_stop(daemon->ledger);
	ctl_watch_stop(daemon->watch);
}

/* Those of --name and [tls], the node's, and the host of [security] url. To free(). */
static char *names_of(const struct process *process)
{
	const char *scheme_end = strstr(process->target.config->security_url, "://");
	const char *host = scheme_end != NULL ? scheme_end + strlen("://") : "";

	return ctl_heap_print("%.*s,%s,%s,%s", (int)strcspn(host, ":/"), host,
			      process->claim.node->host_name, process->target.config->tls_names,
			      process->options.names != NULL ? process->options.names : "");
}

static void choose_tls(struct process *process)
{
	const struct ctl_daemon_options *options = &process->options;
	const struct dp_node_config *node = process->claim.node;

	process->names = names_of(process);
	process->own_names =
		ctl_tls_settings_names(process->target.config, node,
				       options->is_behind_nat || qr_ip_is_none(node->control_ip));
	ctl_heap_add(&process->own_names, "%s", options->names != NULL ? options->names : "");
	process->tls = ctl_tls_settings_paths(
		process->target.config,
		(struct ctl_tls_paths){options->certificate, options->key, options->client_ca,
				       .names = process->own_names});
}

static enum qr_error start_services(struct ctl_daemon *daemon)
{
	static enum qr_error (*const starts[])(struct ctl_daemon *) = {
		ctl_catalog_start, ctl_health_start, ctl_balance_start,
		ctl_proxy_start,   ctl_dns_start,    ctl_files_start,
	};
	enum qr_error error = QR_OK;

	for (size_t i = 0; error == QR_OK && i < sizeof(starts) / sizeof(starts[0]); i++)
		error = starts[i](daemon);
	return error;
}

static enum qr_error start_http(struct process *process)
{
	struct ctl_daemon *daemon = &process->daemon;
	const struct dp_node_config *node = process->claim.node;
	struct ctl_http_options http = {
		.ip = node->control_ip,
		.loopback = qr_ip_is_same(node->control_ip, node->host_ip) ? node->loopback
									   : (struct qr_ip){{0}},
		.port = node->control_port,
		.socket_path = process->claim.socket_path,
		.certificate = process->tls.certificate,
		.key = process->tls.key,
		.cluster_key = process->tls.cluster_key,
		.own_names = process->tls.names,
		.client_ca = process->tls.client_ca,
		.cluster = process->target.cluster,
		.names = process->names,
		.insecure = process->options.insecure,
		.tables = ctl_api_tables,
		.guard = &ctl_gate_guard,
		.context = daemon,
	};

	if (process->options.is_behind_nat) {
		http.ip = dp_hosts_wildcard(daemon->config, http.ip);
		http.loopback = (struct qr_ip){{0}};
	}
	return ctl_http_start(&http, &daemon->server);
}

static enum qr_error start(struct process *process)
{
	struct ctl_daemon *daemon = &process->daemon;
	const struct dp_node_config *node = process->claim.node;
	struct ctl_ledger_options ledger = {
		.target = &process->target,
		.node = node->node,
		.directory = process->claim.directory,
	};
	enum qr_error error;

	daemon->started_ms = ctl_clock_wall_ms();
	daemon->node = node->node;
	daemon->config = process->target.config;
	daemon->target = &process->target;
	daemon->directory = process->claim.directory;
	daemon->has_tls = process->tls.certificate != NULL;
	daemon->gate = ctl_gate_create(daemon);
	daemon->clients = ctl_clients_create();
	daemon->receipts = ctl_receipts_create();
	ctl_history_follow(daemon->config, node->node);
	ctl_access_init(&process->target, node->node);
	error = ctl_watch_start(&process->target, &daemon->watch);
	ledger.watch = daemon->watch;
	if (error == QR_OK) {
		ctl_watch_report(daemon->watch, node->node);
		error = ctl_ledger_start(&ledger, &daemon->ledger);
	}
	if (error == QR_OK && daemon->config->control_nodes != 0)
		error = ctl_reconciler_start(daemon, &daemon->reconciler);
	if (error == QR_OK)
		error = ctl_driver_start(daemon, &process->driver);
	if (error == QR_OK)
		error = ctl_gate_start(daemon->gate);
	if (error == QR_OK)
		error = ctl_lag_start(daemon);
	if (error == QR_OK)
		error = ctl_mirror_start(daemon);
	if (error == QR_OK)
		error = ctl_cleaner_start(daemon);
	if (error == QR_OK)
		error = ctl_archiver_start(daemon);
	if (error == QR_OK)
		error = ctl_restorer_start(daemon, &process->restorer);
	if (error == QR_OK)
		error = start_services(daemon);
	if (error == QR_OK)
		error = start_http(process);
	return error;
}

/* The cause has been told. */
static enum ctl_exit refuse(enum qr_error error)
{
	if (dp_notify_is_temporary(error)) {
		ctl_complain("this may be temporary: start it again, as a service manager does "
			     "automatically");
	}
	return (enum ctl_exit)dp_notify_exit_status(error);
}

static enum ctl_exit serve(struct process *process)
{
	enum qr_error error;

	if (!take_signals(process)) {
		ctl_complain("signal handling cannot be set up: %s", strerrordesc_np(errno));
		return CTL_EXIT_FAILED;
	}
	error = ctl_target_prepare_own(process->target.config, process->claim.node->node);
	if (error != QR_OK)
		return refuse(error);
	choose_tls(process);
	error = start(process);
	if (error == QR_OK)
		error = run(process);
	stop(process);
	if (error != QR_OK)
		return refuse(error);
	(void)printf("quorate-controld: stopped\n");
	return CTL_EXIT_OK;
}

static enum ctl_exit check(struct process *process)
{
	struct ctl_tls_files *tls;

	choose_tls(process);
	if (ctl_tls_files_watch(process->tls, &tls) != QR_OK)
		return CTL_EXIT_USAGE;
	if (process->tls.certificate != NULL) {
		(void)printf("quorate-controld: the certificate %s\n",
			     ctl_units_expiry(ctl_tls_files_dates(tls).expiry_s,
					      ctl_clock_wall_ms() / 1000)
				     .text);
	}
	if (tls != NULL && process->tls.client_ca != NULL) {
		char *contents = ctl_client_ca_describe();

		(void)printf("quorate-controld: for clients' certificates: %s\n", contents);
		free(contents);
	}
	ctl_tls_files_close(tls);
	print_address(process, "would be served");
	(void)printf("quorate-controld: snapshots in %s, Unix socket %s\n",
		     process->claim.directory, process->claim.socket_path);
	if (process->target.config->control_nodes == 0) {
		ctl_complain("there is no control log, so it would show the cluster and change "
			     "nothing: add 'nodes = 1,2,3' to [control]");
	}
	return CTL_EXIT_OK;
}

/* Without --node the address of one may still come; a node that the file does not have may not. */
static enum ctl_exit refuse_claim(const struct process *process, enum qr_error error)
{
	return refuse(error == QR_NOT_FOUND && process->options.node != 0 ? QR_CONFIG : error);
}

int main(int argc, char **argv)
{
	static struct process process; /* large */
	enum ctl_exit result;
	enum qr_error error;

	dp_reserve_standard_descriptors();
	(void)signal(SIGHUP, SIG_IGN); /* Linux still queues it once take_signals blocks it. */
	ctl_daemon_options_parse(argc, argv, &process.options);
	if (process.options.version) {
		(void)printf("quorate-controld %s\n", QUORATE_VERSION);
		return CTL_EXIT_OK;
	}
	if (!process.options.check)
		dp_notify_unblock_output();
	(void)setvbuf(stderr, NULL, _IOLBF, BUFSIZ);
	ctl_complain_as_daemon("quorate-controld");
	process.notify_socket = secure_getenv("NOTIFY_SOCKET");
	process.watchdog = secure_getenv("WATCHDOG_USEC") != NULL;
	result = ctl_target_init(&process.target,
				 &(struct ctl_target_choice){.config = process.options.config});
	if (result != CTL_EXIT_OK)
		return (int)result;
	error = (process.options.check ? ctl_claim_look : ctl_claim_take)(
		process.target.config, process.options.node, process.options.directory,
		&process.claim);
	if (error != QR_OK) {
		result = refuse_claim(&process, error);
	} else {
		result = process.options.check ? check(&process) : serve(&process);
		free(process.names);
		free(process.own_names);
		ctl_claim_drop(&process.claim);
	}
	ctl_target_fini(&process.target);
	return (int)result;
}
