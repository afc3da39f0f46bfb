/*
 * Start and stop. Owns the sockets, the daemons of libmicrohttpd on them and the counts. A crash
 * leaves the name of the Unix socket behind, which the next start replaces.
 */
#include "control/daemon/http/duplex.h"
#include "control/daemon/http/exchange.h"
#include "control/daemon/http/listen.h"
#include "control/daemon/http/sorter.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "control/shared/tls/client_ca.h"

#include "consensus/base/assert.h"

#include <errno.h>
#include <gnutls/abstract.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define CONNECTIONS_MIN 256
#define CONNECTIONS_MAX 4096
/* Two ports, a second socket for each call, idle connections to services, and all the rest. */
#define DESCRIPTORS_PER_CONNECTION 4
/*
 * Who is to make room takes a moment to go, the longer the busier the machine is, and others come
 * meanwhile: libmicrohttpd would refuse them, whoever they are. So it may have so many more.
 */
#define CONNECTIONS_SPARE 256
#define PORTS 3
#define TIMEOUT_S 15
#define CONNECTION_BYTES ((size_t)64 << 10)
#define RECORDS_BYTES ((size_t)384 << 20)
#define TREES_BYTES ((size_t)64 << 20)
#define READS_BYTES ((size_t)320 << 20)
#define PAGES_BYTES ((size_t)128 << 20)
#define SHORTAGE_MS 100 /* between two looks whether a descriptor is free again */

/* What libmicrohttpd says of its start, to the thread that starts it. What it says later is about
 * clients that went away: the counts tell that better. */
static _Thread_local struct ctl_text_line {
	bool wanted;
	char text[256];
} start_log;

static void listen_to_library(void *context, const char *format, va_list arguments)
	__attribute__((format(printf, 2, 0)));

static void listen_to_library(void *context, const char *format, va_list arguments)
{
	int cause = errno;

	(void)context;
	ctl_http_flow_yield(); /* the library has no other callback before an answer of its own */
	/*
	 * Who finds no descriptor for a connection tells that, and tries again at once: the client
	 * still waits, so poll returns. Here it is given a moment.
	 */
	if (cause == EMFILE || cause == ENFILE || cause == ENOBUFS || cause == ENOMEM)
		(void)poll(NULL, 0, SHORTAGE_MS);
	if (start_log.wanted)
		(void)vsnprintf(start_log.text, sizeof(start_log.text), format, arguments);
	start_log.text[strcspn(start_log.text, "\n")] = '\0';
}

/* ---- TLS ---- */

/*
 * libmicrohttpd cannot replace its certificate, so each new session gets credentials of its own
 * before its handshake.
 */
static void give_certificate(struct ctl_http_server *server, gnutls_session_t session,
			     struct ctl_http_link *link)
{
	struct ctl_certificate *certificate = ctl_tls_files_certificate(server->tls);

	ctl_http_link_keep(link, certificate);
	(void)gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, certificate->credentials);
	ctl_client_ca_request(session);
}

/* libmicrohttpd needs a source of certificates. Only a session that got none asks it, and fails. */
/* NOLINTBEGIN(readability-function-size,readability-non-const-parameter): GnuTLS's signature */
static int refuse_handshake(gnutls_session_t session, const struct gnutls_cert_retr_st *request,
			    gnutls_pcert_st **chain, unsigned *chain_count,
			    gnutls_ocsp_data_st **ocsp, unsigned *ocsp_count, gnutls_privkey_t *key,
			    unsigned *flags)
{
	(void)session, (void)request, (void)chain, (void)chain_count;
	(void)ocsp, (void)ocsp_count, (void)key, (void)flags;
	return -1;
}
/* NOLINTEND(readability-function-size,readability-non-const-parameter) */

void ctl_http_reload_certificate(struct ctl_http_server *server)
{
	ctl_tls_files_reload(server->tls);
}

struct ctl_certificate_dates ctl_http_certificate_dates(struct ctl_http_server *server)
{
	return ctl_tls_files_dates(server->tls);
}

char *ctl_http_authority(struct ctl_http_server *server)
{
	struct ctl_certificate *certificate = ctl_tls_files_certificate(server->tls);
	char *authority = certificate != NULL && certificate->authority != NULL
				  ? ctl_heap_print("%s", certificate->authority)
				  : NULL;

	ctl_certificate_release(certificate);
	return authority;
}

/* ---- connections ---- */

static void notice_connection(void *context, struct MHD_Connection *connection,
			      void **socket_context, enum MHD_ConnectionNotificationCode code)
{
	struct ctl_http_port *port = context;

	if (code == MHD_CONNECTION_NOTIFY_STARTED) {
		/* Each answer of libmicrohttpd 1.0 overwrites the previous one. */
		const union MHD_ConnectionInfo *info =
			MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);

		*socket_context = ctl_http_link_open(&port->links, info->connect_fd);
		info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);
		if (info != NULL)
			give_certificate(port->server, info->tls_session, *socket_context);
	} else {
		ctl_http_link_close(&port->links, *socket_context);
	}
}

/* ---- start ---- */

/** @param listener  -1: the port's sorter supplies the connections. */
static struct MHD_Daemon *start_daemon(struct ctl_http_port *port, int listener, bool has_tls)
{
	const struct MHD_OptionItem tls[] = {
		{MHD_OPTION_HTTPS_CERT_CALLBACK2, 0, __extension__(void *) refuse_handshake},
		{MHD_OPTION_HTTPS_PRIORITIES, 0, "NORMAL:-VERS-ALL:+VERS-TLS1.3"},
		{MHD_OPTION_END, 0, NULL},
	};
	const struct MHD_OptionItem listens[] = {{MHD_OPTION_LISTEN_SOCKET, listener, NULL},
						 {MHD_OPTION_END, 0, NULL}};
	const struct MHD_OptionItem none[] = {{MHD_OPTION_END, 0, NULL}};
	unsigned flags = MHD_USE_THREAD_PER_CONNECTION | MHD_USE_INTERNAL_POLLING_THREAD |
			 MHD_USE_POLL | MHD_USE_ITC | MHD_USE_ERROR_LOG |
			 (listener < 0 ? MHD_USE_NO_LISTEN_SOCKET : 0);

	/* No timeout of its own: link.c has better ones. */
	return MHD_start_daemon(
		flags | (has_tls ? MHD_USE_TLS : 0), 0, NULL, NULL, ctl_http_exchange_take, port,
		MHD_OPTION_EXTERNAL_LOGGER, listen_to_library, NULL, MHD_OPTION_ARRAY,
		listener >= 0 ? listens : none, MHD_OPTION_CONNECTION_LIMIT,
		port->links.max + CONNECTIONS_SPARE, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
		CONNECTION_BYTES, MHD_OPTION_NOTIFY_CONNECTION, notice_connection, port,
		MHD_OPTION_URI_LOG_CALLBACK, ctl_http_exchange_begin, port,
		MHD_OPTION_NOTIFY_COMPLETED, ctl_http_exchange_end, port, MHD_OPTION_ARRAY,
		has_tls ? tls : none, MHD_OPTION_END);
}

static void stop_daemons(struct ctl_http_port *port)
{
	if (port->tls_daemon != NULL)
		MHD_stop_daemon(port->tls_daemon);
	if (port->daemon != NULL)
		MHD_stop_daemon(port->daemon);
	port->daemon = port->tls_daemon = NULL;
}

static bool start_daemons(struct ctl_http_port *port)
{
	const struct ctl_http_server *server = port->server;
	bool has_tls = port != &server->local && server->tls != NULL;

	if (!has_tls || server->options.certificate != NULL) {
		port->daemon = start_daemon(port, port->listener, has_tls);
		return port->daemon != NULL;
	}
	port->daemon = start_daemon(port, -1, false);
	port->tls_daemon = start_daemon(port, -1, true);
	if (port->daemon != NULL && port->tls_daemon != NULL)
		port->sorter = ctl_http_sorter_start(port);
	if (port->sorter == NULL)
		stop_daemons(port);
	return port->sorter != NULL;
}

/* Takes the listener over. */
static enum qr_error open_port(struct ctl_http_server *server, struct ctl_http_port *port,
			       int listener)
{
	port->server = server;
	port->listener = listener;
	port->links.max = server->options.connections_max;
	port->links.timeout = (qr_ns)server->options.timeout_s * 1000000000;
	if (ctl_http_links_start(&port->links) == QR_OK) {
		bool is_started;

		start_log = (struct ctl_text_line){.wanted = true};
		is_started = start_daemons(port);
		start_log.wanted = false;
		if (is_started)
			return QR_OK;
		ctl_http_links_stop(&port->links);
	}
	(void)close(listener);
	ctl_complain("cannot start the HTTP server: %s",
		     start_log.text[0] != '\0' ? start_log.text : "no thread can be started");
	return QR_IO;
}

static enum qr_error open_tcp(struct ctl_http_server *server, struct ctl_http_port *port,
			      struct qr_ip ip)
{
	int listener;
	enum qr_error error = ctl_http_listen_tcp(ip, server->options.port, &listener);

	return error == QR_OK ? open_port(server, port, listener) : error;
}

static enum qr_error open_local(struct ctl_http_server *server)
{
	enum qr_error error;
	int listener;

	error = ctl_http_listen_unix(server->socket_path, &listener);
	if (error == QR_OK) {
		error = open_port(server, &server->local, listener);
		if (error != QR_OK)
			(void)unlink(server->socket_path);
	}
	return error;
}

static void check_rules(const struct ctl_http_table *const *tables)
{
	for (; *tables != NULL; tables++) {
		for (size_t i = 0; i < (*tables)->count; i++)
			QR_ASSERT((*tables)->routes[i].rule != CTL_RULE_NONE);
	}
}

/* Raise the limit of descriptors as far as the process may. @return connections for a port. */
static unsigned make_descriptors(void)
{
	struct rlimit limit;
	rlim_t connections;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return CONNECTIONS_MIN;
	limit.rlim_cur = limit.rlim_max;
	if (setrlimit(RLIMIT_NOFILE, &limit) != 0)
		return CONNECTIONS_MIN;
	connections = limit.rlim_cur / DESCRIPTORS_PER_CONNECTION;
	if (connections > CONNECTIONS_MAX)
		return CONNECTIONS_MAX;
	return connections < CONNECTIONS_MIN ? CONNECTIONS_MIN : (unsigned)connections;
}

enum qr_error ctl_http_start(const struct ctl_http_options *options,
			     struct ctl_http_server **ret_server)
{
	struct ctl_http_server *server = ctl_heap_take(1, sizeof(*server));
	enum qr_error error;

	check_rules(options->tables);
	server->options = *options;
	server->records = CTL_HTTP_BUDGET(RECORDS_BYTES);
	server->trees = CTL_HTTP_BUDGET(TREES_BYTES);
	server->reads = CTL_HTTP_BUDGET(READS_BYTES);
	server->pages = CTL_HTTP_BUDGET(PAGES_BYTES);
	if (server->options.connections_max == 0)
		server->options.connections_max = make_descriptors();
	if (server->options.timeout_s == 0)
		server->options.timeout_s = TIMEOUT_S;
	error = ctl_tls_files_watch((struct ctl_tls_paths){options->certificate, options->key,
							   options->client_ca, options->cluster_key,
							   options->own_names},
				    &server->tls);
	if (error == QR_OK && options->socket_path != NULL) {
		server->socket_path = ctl_heap_print("%s", options->socket_path);
		error = open_local(server);
	}
	if (error == QR_OK && options->port != 0)
		error = open_tcp(server, &server->tcp, options->ip);
	if (error == QR_OK && options->port != 0 && !qr_ip_is_none(options->loopback))
		error = open_tcp(server, &server->loopback, options->loopback);
	if (error == QR_OK) {
		*ret_server = server;
	} else {
		ctl_http_stop(server);
	}
	return error;
}

void ctl_http_share_socket(struct ctl_http_server *server, bool is_shared)
{
	if (server->socket_path == NULL || server->is_shared == is_shared)
		return;
	server->is_shared = is_shared;
	if (chmod(server->socket_path, is_shared ? 0666 : 0600) != 0)
		ctl_complain("%s: its mode stays: %s", server->socket_path, strerrordesc_np(errno));
}

/* ---- stop ---- */

void ctl_http_stop(struct ctl_http_server *server)
{
	struct ctl_http_port *ports[PORTS];

	if (server == NULL)
		return;
	ports[0] = &server->local;
	ports[1] = &server->tcp;
	ports[2] = &server->loopback;
	if (server->local.daemon != NULL)
		(void)unlink(server->socket_path);
	for (unsigned i = 0; i < PORTS; i++) {
		if (ports[i]->daemon != NULL && ports[i]->sorter == NULL)
			(void)MHD_quiesce_daemon(ports[i]->daemon);
		ctl_http_sorter_stop(ports[i]->sorter);
	}
	atomic_store_explicit(&server->ending, true, memory_order_relaxed);
	for (unsigned i = 0; i < PORTS; i++) {
		if (ports[i]->daemon == NULL)
			continue;
		ctl_http_links_drain(&ports[i]->links);
		stop_daemons(ports[i]);
		ctl_http_links_stop(&ports[i]->links);
		(void)close(ports[i]->listener);
	}
	ctl_tls_files_close(server->tls);
	free(server->socket_path);
	free(server);
}

/* ---- counts ---- */

void ctl_http_count(const struct ctl_http_server *server, struct ctl_http_counts *ret_counts)
{
	for (unsigned i = 0; i < 6; i++) {
		ret_counts->answered[i] =
			atomic_load_explicit(&server->answered[i], memory_order_relaxed);
	}
	ret_counts->refused = atomic_load_explicit(&server->refused, memory_order_relaxed);
	ret_counts->seconds_ns = atomic_load_explicit(&server->seconds_ns, memory_order_relaxed);
	ret_counts->connections =
		atomic_load_explicit(&server->tcp.links.count, memory_order_relaxed) +
		atomic_load_explicit(&server->loopback.links.count, memory_order_relaxed) +
		atomic_load_explicit(&server->local.links.count, memory_order_relaxed);
}
