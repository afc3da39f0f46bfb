/*
 * Connecting. Owns nothing.
 */
#include "control/daemon/services/proxy/dial.h"

#include "control/daemon/services/reach/reach.h"
#include "control/daemon/services/reach/trust.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"

#include "consensus/base/address.h"
#include "dataplane/host/hostname.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define STEP_NS 2000000000ull
#define ADDRESSES_MAX 4u /* of one name that are tried */

struct dial {
	const struct ctl_daemon *daemon;
	const struct ctl_instance *instance;
	struct ctl_channel_wait wait;
	struct ctl_failure *failure;
};

void ctl_failure_set(struct ctl_failure *failure, enum ctl_cause cause, const char *detail, ...)
{
	va_list arguments;

	failure->cause = cause;
	va_start(arguments, detail);
	(void)vsnprintf(failure->detail, sizeof(failure->detail), detail, arguments);
	va_end(arguments);
}

/* The daemon lacks descriptors, threads or memory; the instance is not to blame. */
static void fail_here(const struct dial *dial, const char *what, int cause)
{
	ctl_failure_set(dial->failure, CTL_CAUSE_ABANDONED, "the daemon cannot %s: %s", what,
			strerrordesc_np(cause));
}

/* @param step  as in "no STEP within 2 s". */
static bool await(const struct dial *dial, int descriptor, short events, qr_ns until,
		  const char *step)
{
	const struct ctl_channel_wait wait = {MIN(until, dial->wait.until), dial->wait.watched};
	enum ctl_channel_result result =
		ctl_channel_await(&(struct ctl_channel){descriptor, NULL}, events, wait);

	if (result == CTL_CHANNEL_LATE && until < dial->wait.until) {
		ctl_failure_set(dial->failure, CTL_CAUSE_CONNECT, "no %s within 2 s", step);
	} else if (result == CTL_CHANNEL_LATE) {
		ctl_failure_set(dial->failure, CTL_CAUSE_TIMEOUT, "no %s before the deadline",
				step);
	} else if (result != CTL_CHANNEL_OK) {
		ctl_failure_set(dial->failure, CTL_CAUSE_ABANDONED,
				"the caller left, or the daemon is being stopped");
	}
	return result == CTL_CHANNEL_OK;
}

/* ---- names ---- */

/* @return how many addresses the instance has; 0: a failure. */
static unsigned resolve(const struct dial *dial, struct qr_ip ret_ips[ADDRESSES_MAX])
{
	struct dp_hostname host = {0};
	unsigned count = 0;
	int done[2];
	int cause;

	if (qr_ip_read(dial->instance->address, &ret_ips[0]))
		return 1;
	if (pipe2(done, O_CLOEXEC) != 0) {
		fail_here(dial, "look the name up", errno);
		return 0;
	}
	cause = dp_hostname_start(&host, dial->instance->address, done[1]);
	if (cause != 0) {
		(void)close(done[1]);
		fail_here(dial, "look the name up", cause);
	} else if (await(dial, done[0], POLLIN, ctl_clock_now() + STEP_NS,
			 "address for its name") &&
		   !dp_hostname_poll(&host)) {
		count = MIN(host.count, ADDRESSES_MAX);
		memcpy(ret_ips, host.addresses, count * sizeof(ret_ips[0]));
		if (count == 0) {
			ctl_failure_set(dial->failure, CTL_CAUSE_CONNECT,
					"its name has no address: %s", gai_strerror(host.cause));
		}
	}
	dp_hostname_fini(&host);
	(void)close(done[0]);
	return count;
}

/* ---- TCP ---- */

/* @return a socket; -1: a failure. */
static int connect_to(const struct dial *dial, struct qr_ip ip)
{
	union qr_socket_address address = {0};
	socklen_t size_bytes =
		qr_address_to_socket(ip, dial->instance->port, qr_ip_family(ip), &address);
	int descriptor = socket(qr_ip_family(ip), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	const int on = 1;
	int cause;

	if (descriptor < 0 && errno != EAFNOSUPPORT) {
		fail_here(dial, "open a socket", errno);
		return -1;
	}
	cause = descriptor >= 0 && connect(descriptor, &address.any, size_bytes) == 0 ? 0 : errno;
	if (cause == EINPROGRESS &&
	    await(dial, descriptor, POLLOUT, ctl_clock_now() + STEP_NS, "connection")) {
		size_bytes = sizeof(cause);
		(void)getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &cause, &size_bytes);
	}
	if (cause == 0) {
		(void)setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
		return descriptor;
	}
	if (cause != EINPROGRESS) {
		ctl_failure_set(dial->failure, CTL_CAUSE_CONNECT, "%s", strerrordesc_np(cause));
		dial->failure->detail[0] |=
			0x20; /* "connection refused" stands within a sentence */
	}
	if (descriptor >= 0)
		(void)close(descriptor);
	return -1;
}

/* The socket connects to the very address that was judged. */
static int connect_to_any(const struct dial *dial)
{
	struct qr_ip ips[ADDRESSES_MAX] = {0};
	unsigned count = resolve(dial, ips);
	int descriptor = -1;

	for (unsigned i = 0; i < count && descriptor < 0; i++) {
		const char *refusal = ctl_reach_refusal(dial->daemon, ips[i], dial->instance->port);
		char text[QR_ADDRESS_BYTES];

		if (refusal == NULL) {
			descriptor = connect_to(dial, ips[i]);
		} else if (dial->failure->cause == CTL_CAUSE_NONE) {
			ctl_failure_set(dial->failure, CTL_CAUSE_FORBIDDEN, "%s is %s",
					qr_address_print(ips[i], dial->instance->port, text),
					refusal);
		}
		if (dial->failure->cause == CTL_CAUSE_TIMEOUT ||
		    dial->failure->cause == CTL_CAUSE_ABANDONED)
			break;
	}
	return descriptor;
}

/* ---- TLS ---- */

static int begin_session(struct ctl_upstream *upstream,
			 gnutls_certificate_credentials_t credentials)
{
	gnutls_session_t session;
	struct qr_ip ip;
	int error = gnutls_init(&session, GNUTLS_CLIENT | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL |
						  GNUTLS_NO_TICKETS);

	if (error != 0)
		return error;
	upstream->channel.tls = session;
	gnutls_transport_set_int(session, upstream->channel.descriptor);
	error = gnutls_set_default_priority_append(session, "-VERS-TLS1.1:-VERS-TLS1.0", NULL, 0);
	if (error == 0)
		error = gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials);
	if (error == 0 && !qr_ip_read(upstream->address, &ip)) {
		error = gnutls_server_name_set(session, GNUTLS_NAME_DNS, upstream->address,
					       strlen(upstream->address));
	}
	return error;
}

static bool verify(const struct dial *dial, const struct ctl_upstream *upstream)
{
	gnutls_datum_t text = {0};
	unsigned status;

	if (!ctl_trust_verify(dial->daemon->proxy->trust, upstream->channel.tls, upstream->address,
			      &status)) {
		ctl_failure_set(dial->failure, CTL_CAUSE_CONNECT,
				"the daemon finds no certificate in the file 'ca' of [services]");
		return false;
	}
	if (status == 0)
		return true;
	(void)gnutls_certificate_verification_status_print(status, GNUTLS_CRT_X509, &text, 0);
	while (text.size > 0 && text.data[text.size - 1] == ' ')
		text.data[--text.size] = '\0';
	ctl_failure_set(dial->failure, CTL_CAUSE_CONNECT, "TLS failed: %s",
			text.data != NULL ? (const char *)text.data
					  : "its certificate is not trusted");
	gnutls_free(text.data);
	return false;
}

static bool shake_hands(const struct dial *dial, struct ctl_upstream *upstream)
{
	const struct ctl_channel *channel = &upstream->channel;
	qr_ns until = ctl_clock_now() + STEP_NS;
	int error = begin_session(upstream, dial->daemon->proxy->credentials);

	if (error == 0)
		error = gnutls_handshake(channel->tls);
	while (error != 0 && !gnutls_error_is_fatal(error)) {
		short events = gnutls_record_get_direction(channel->tls) == 0 ? POLLIN : POLLOUT;

		if (!await(dial, channel->descriptor, events, until, "TLS handshake"))
			return false;
		error = gnutls_handshake(channel->tls);
	}
	if (error != 0) {
		ctl_failure_set(dial->failure, CTL_CAUSE_CONNECT, "TLS failed: %s",
				gnutls_strerror(error));
	}
	return error == 0 && verify(dial, upstream);
}

/* ---- all of it ---- */

struct ctl_upstream *ctl_dial(const struct ctl_daemon *daemon, const struct ctl_instance *instance,
			      struct ctl_channel_wait wait, struct ctl_failure *ret_failure)
{
	struct ctl_failure failure = {0};
	const struct dial dial = {daemon, instance, wait, &failure};
	int descriptor = connect_to_any(&dial);

	if (descriptor >= 0) {
		struct ctl_upstream *upstream = ctl_heap_take(1, sizeof(*upstream));

		upstream->channel.descriptor = descriptor;
		(void)snprintf(upstream->address, sizeof(upstream->address), "%s",
			       instance->address);
		upstream->port = instance->port;
		upstream->opened = ctl_clock_now();
		if (instance->scheme == CTL_SCHEME_HTTP || shake_hands(&dial, upstream))
			return upstream;
		ctl_upstream_close(upstream);
	}
	*ret_failure = failure;
	return NULL;
}
