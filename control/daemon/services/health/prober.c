/*
 * Probes by libcurl's multi interface, over epoll. Owns the transfers.
 *
 * Each probe opens a connection of its own, to an address that was permitted after name resolution.
 * It follows no redirect, uses no proxy and sends no credentials. No byte of an answer except its
 * status gets into a cause. An instance needs a certificate that a call would accept. Another
 * daemon needs none: its answer is only a hint.
 *
 * The prober keeps the timeouts itself. libcurl looks up names in threads that it cannot stop; a
 * probe that times out there is reported at once, but keeps its slot until the lookup ends. So the
 * slots bound those threads too.
 */
#include "control/daemon/services/health/prober.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/queue.h>
#include <unistd.h>

#include "consensus/base/address.h"
#include "control/daemon/services/reach/trust.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "dataplane/host/loaded.h"

#define RAISE "raise the daemon's limits"
#define NEVER UINT64_MAX
#define CURL_TOO_LARGE 100 /* CURLE_TOO_LARGE, which Debian 12's header lacks */
#define EVENTS_MAX 64	   /* in one call: a handshake of TLS takes milliseconds */

struct transfer {
	struct ctl_prober *prober;
	struct ctl_probe probe;
	CURL *handle;
	qr_ns deadline; /* NEVER: it was reported, and waits for its name lookup to end */
	bool is_slow;
	bool is_resolved;
	bool has_socket;
	int socket_error;    /* errno of socket(2) */
	const char *refusal; /* of the address below */
	struct ctl_address refused;
	CURLcode distrust; /* why verify_instance ended the transfer; else CURLE_OK */
	bool has_head;	   /* the final one, and all of it */
	size_t head_bytes;
	size_t body_bytes;
	LIST_ENTRY(transfer) link;
};

struct ctl_prober {
	struct ctl_prober_options options;
	int epoll;
	CURLM *multi;
	struct curl_slist *headers;
	struct ctl_trust *trust;
	qr_ns curl_due;
	qr_ns deadline; /* no transfer has an earlier one */
	uint32_t running;
	uint32_t running_slow;
	LIST_HEAD(, transfer) transfers;
};

/* ---- what libcurl calls ---- */

static long status_of(const struct transfer *transfer)
{
	long status = 0;

	(void)dp_curl.easy_getinfo(transfer->handle, CURLINFO_RESPONSE_CODE, &status);
	return status;
}

static curl_socket_t open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *to)
{
	struct transfer *transfer = context;
	const struct ctl_prober_options *options = &transfer->prober->options;
	union qr_socket_address address = {0};
	struct ctl_address place;
	const char *refusal;
	int fd;

	(void)purpose;
	transfer->is_resolved = true;
	if (transfer->deadline == NEVER || to->addrlen > sizeof(address))
		return CURL_SOCKET_BAD;
	memcpy(&address, (const char *)to + offsetof(struct curl_sockaddr, addr), to->addrlen);
	qr_address_from_socket(&address, &place.ip, &place.port);
	refusal = transfer->probe.instance != NULL
			  ? options->refusal(options->context, place.ip, place.port)
			  : NULL;
	if (refusal != NULL) {
		transfer->refusal = refusal;
		transfer->refused = place;
		return CURL_SOCKET_BAD;
	}
	fd = socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
	if (fd < 0)
		transfer->socket_error = errno;
	transfer->has_socket |= fd >= 0;
	return fd;
}

/* Called between the handshake and the request, if libcurl uses GnuTLS. */
static int verify_instance(void *context, char *to, char *from, int to_port, int from_port)
{
	struct transfer *transfer = context;
	const struct curl_tlssessioninfo *tls = NULL;
	unsigned status = GNUTLS_CERT_INVALID;

	(void)to;
	(void)from;
	(void)to_port;
	(void)from_port;
	(void)dp_curl.easy_getinfo(transfer->handle, CURLINFO_TLS_SSL_PTR, &tls);
	/* After its timeout a probe has given its instance back. */
	if (transfer->deadline != NEVER && tls != NULL && tls->internals != NULL &&
	    !ctl_trust_verify(transfer->prober->trust, tls->internals,
			      transfer->probe.instance->address, &status)) {
		transfer->distrust = CURLE_SSL_CACERT_BADFILE;
	} else if (status != 0) {
		transfer->distrust = CURLE_PEER_FAILED_VERIFICATION;
	}
	return transfer->distrust == CURLE_OK ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT;
}

static size_t take_head(char *line, size_t one, size_t size_bytes, void *context)
{
	struct transfer *transfer = context;

	(void)one;
	transfer->head_bytes += size_bytes;
	if (transfer->head_bytes > CTL_PROBER_ANSWER_MAX)
		return 0;
	if (size_bytes > 0 && (line[0] == '\r' || line[0] == '\n') && status_of(transfer) >= 200)
		transfer->has_head = true;
	return size_bytes;
}

/* Reading a short body to its end spares the instance a reset connection. */
static size_t take_body(char *bytes, size_t one, size_t size_bytes, void *context)
{
	struct transfer *transfer = context;

	(void)bytes;
	(void)one;
	transfer->body_bytes += size_bytes;
	return transfer->body_bytes > CTL_PROBER_ANSWER_MAX ? 0 : size_bytes;
}

static int watch_socket(CURL *handle, curl_socket_t fd, int what, void *context, void *own)
{
	const struct ctl_prober *prober = context;
	struct epoll_event event = {
		.events = ((what & CURL_POLL_IN) != 0 ? EPOLLIN : 0) |
			  ((what & CURL_POLL_OUT) != 0 ? EPOLLOUT : 0),
		.data.fd = fd,
	};

	(void)handle;
	(void)own;
	if (what == CURL_POLL_REMOVE) {
		(void)epoll_ctl(prober->epoll, EPOLL_CTL_DEL, fd, NULL);
	} else if (epoll_ctl(prober->epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
		(void)epoll_ctl(prober->epoll, EPOLL_CTL_MOD, fd, &event);
	}
	return 0;
}

static int set_timer(CURLM *multi, long timeout_ms, void *context)
{
	struct ctl_prober *prober = context;

	(void)multi;
	prober->curl_due = timeout_ms < 0 ? NEVER : ctl_clock_now() + (qr_ns)timeout_ms * QR_MS;
	return 0;
}

/* ---- results ---- */

__attribute__((format(printf, 2, 3))) static struct ctl_probe_result
result_of(enum ctl_probe_outcome outcome, const char *format, ...)
{
	struct ctl_probe_result result = {.outcome = outcome};
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(result.cause, sizeof(result.cause), format, arguments);
	va_end(arguments);
	return result;
}

static struct ctl_probe_result judge_status(long status)
{
	if (status >= 200 && status < 300)
		return (struct ctl_probe_result){.outcome = CTL_PROBE_PASSED};
	return result_of(CTL_PROBE_UNWELL, "the check got status %ld%s", status,
			 status / 100 == 3 ? ", and checks follow no redirects" : "");
}

static struct ctl_probe_result judge_connection(const struct transfer *transfer)
{
	int error = transfer->socket_error;
	long cause = 0;

	if (!transfer->has_socket && transfer->refusal != NULL) {
		return result_of(
			CTL_PROBE_FAILED, "the daemon does not connect to %s: it is %s",
			ctl_units_address(transfer->refused.ip, transfer->refused.port).text,
			transfer->refusal);
	}
	(void)dp_curl.easy_getinfo(transfer->handle, CURLINFO_OS_ERRNO, &cause);
	if (error == 0 || (error == EAFNOSUPPORT && transfer->has_socket))
		error = (int)cause;
	if (error == EMFILE || error == ENFILE || error == ENOMEM || error == ENOBUFS)
		return result_of(CTL_PROBE_VOID, "%s; " RAISE, strerrordesc_np(error));
	if (error == ECONNREFUSED)
		return result_of(CTL_PROBE_FAILED, "the instance refused the connection");
	return result_of(CTL_PROBE_FAILED, "the daemon cannot connect to the instance: %s",
			 error != 0 ? strerrordesc_np(error) : "no address works");
}

/* A name lookup needs descriptors too, and fails without saying so. */
static struct ctl_probe_result judge_lookup(const struct transfer *transfer)
{
	int spare = dup(transfer->prober->epoll);

	if (spare < 0)
		return result_of(CTL_PROBE_VOID, "%s; " RAISE, strerrordesc_np(errno));
	(void)close(spare);
	return result_of(CTL_PROBE_FAILED, "the host name cannot be resolved");
}

static bool is_tcp(const struct ctl_probe *probe)
{
	return probe->instance != NULL && probe->instance->check.kind == CTL_CHECK_TCP;
}

static struct ctl_probe_result judge_end(const struct transfer *transfer, CURLcode code)
{
	long status = status_of(transfer);
	bool is_whole = code == CURLE_OK || transfer->body_bytes > CTL_PROBER_ANSWER_MAX;

	if (code == CURLE_OK && is_tcp(&transfer->probe))
		return (struct ctl_probe_result){.outcome = CTL_PROBE_PASSED};
	if (transfer->has_head && (is_whole || status >= 300))
		return judge_status(status);
	if (code == CURLE_COULDNT_RESOLVE_HOST)
		return judge_lookup(transfer);
	if (code == CURLE_COULDNT_CONNECT)
		return judge_connection(transfer);
	if (code == CURLE_SSL_CACERT_BADFILE) {
		return result_of(CTL_PROBE_VOID,
				 "'ca' in [services] must name a readable PEM file");
	}
	if (code == CURLE_PEER_FAILED_VERIFICATION) {
		return result_of(CTL_PROBE_FAILED,
				 "the certificate is expired, names another address, or has an "
				 "unknown authority ('ca' in [services] adds authorities)");
	}
	if (code == CURLE_SSL_CONNECT_ERROR)
		return result_of(CTL_PROBE_FAILED, "the TLS handshake failed");
	/* Before version 8.6, libcurl calls a single line that is too long a lack of memory. */
	if (transfer->head_bytes > CTL_PROBER_ANSWER_MAX || (int)code == CURL_TOO_LARGE ||
	    (code == CURLE_OUT_OF_MEMORY && transfer->has_socket))
		return result_of(CTL_PROBE_FAILED, "the headers of the answer exceed 64 KiB");
	if (code == CURLE_UNSUPPORTED_PROTOCOL || code == CURLE_WEIRD_SERVER_REPLY)
		return result_of(CTL_PROBE_FAILED, "the answer is not valid HTTP");
	if (code == CURLE_OK || code == CURLE_GOT_NOTHING || code == CURLE_PARTIAL_FILE ||
	    code == CURLE_RECV_ERROR || code == CURLE_SEND_ERROR) {
		return result_of(CTL_PROBE_FAILED, "the instance closed the connection %s",
				 transfer->head_bytes == 0 ? "without an answer"
							   : "in the middle of its answer");
	}
	return result_of(CTL_PROBE_FAILED, "the check failed: %s", dp_curl.easy_strerror(code));
}

static struct ctl_probe_result judge_timeout(const struct transfer *transfer)
{
	const char *what = "the instance did not finish its answer";
	struct ctl_probe_result result;
	long request_bytes = 0;

	if (transfer->has_head && status_of(transfer) >= 300) {
		result = judge_status(status_of(transfer));
		result.outcome = CTL_PROBE_TIMED_OUT;
		return result;
	}
	(void)dp_curl.easy_getinfo(transfer->handle, CURLINFO_REQUEST_SIZE, &request_bytes);
	if (!transfer->is_resolved) {
		what = "the host name was not resolved";
	} else if (request_bytes == 0) {
		what = "the instance did not accept the connection";
	} else if (transfer->head_bytes == 0) {
		what = "the instance did not answer";
	}
	return result_of(CTL_PROBE_TIMED_OUT, "%s within %llu ms", what,
			 (unsigned long long)(transfer->probe.timeout / QR_MS));
}

/* ---- transfers ---- */

static void tell(struct transfer *transfer, struct ctl_probe_result result)
{
	const struct ctl_prober_options *options = &transfer->prober->options;

	if (result.outcome == CTL_PROBE_VOID && result.cause[0] != '\0')
		ctl_complain("a health check was skipped: %s", result.cause);
	transfer->deadline = NEVER;
	options->done(options->context, &transfer->probe, &result);
}

static void release(struct transfer *transfer)
{
	struct ctl_prober *prober = transfer->prober;

	if (transfer->deadline != NEVER)
		tell(transfer, (struct ctl_probe_result){.outcome = CTL_PROBE_VOID});
	(void)dp_curl.multi_remove_handle(prober->multi, transfer->handle);
	dp_curl.easy_cleanup(transfer->handle);
	prober->running--;
	prober->running_slow -= transfer->is_slow;
	LIST_REMOVE(transfer, link);
	free(transfer);
}

static char *url_of(const struct ctl_instance *instance)
{
	bool is_http = instance->check.kind == CTL_CHECK_HTTP;
	bool is_v6 = strchr(instance->address, ':') != NULL;

	return ctl_heap_print("%s://%s%s%s:%u%s",
			      is_http ? ctl_instance_schemes[instance->scheme] : "http",
			      is_v6 ? "[" : "", instance->address, is_v6 ? "]" : "", instance->port,
			      is_http ? instance->check.path : "/");
}

/*
 * With OpenSSL, libcurl opens only the one file of the system's directory that a certificate needs.
 * With GnuTLS it parses all of them for each connection, which takes tens of milliseconds. So there
 * the prober verifies the certificate itself.
 */
static void prepare_tls(struct transfer *transfer, const char *url)
{
	const char *ca = transfer->prober->options.ca;
	const struct curl_tlssessioninfo *tls = NULL;
	bool curl_verifies = transfer->probe.instance != NULL;
	CURL *handle = transfer->handle;

	if (strncmp(url, "https:", strlen("https:")) != 0)
		return;
	(void)dp_curl.easy_getinfo(handle, CURLINFO_TLS_SSL_PTR, &tls);
	if (curl_verifies && tls != NULL && tls->backend == CURLSSLBACKEND_GNUTLS) {
		(void)dp_curl.easy_setopt(handle, CURLOPT_PREREQDATA, transfer);
		curl_verifies = dp_curl.easy_setopt(handle, CURLOPT_PREREQFUNCTION,
						    verify_instance) != CURLE_OK;
	}
	/* In place of the system's bundle, which is slow to read; its directory still counts. */
	(void)dp_curl.easy_setopt(handle, CURLOPT_CAINFO, curl_verifies ? ca : NULL);
	if (!curl_verifies) {
		(void)dp_curl.easy_setopt(handle, CURLOPT_CAPATH, NULL);
		(void)dp_curl.easy_setopt(handle, CURLOPT_SSL_VERIFYPEER, 0L);
		(void)dp_curl.easy_setopt(handle, CURLOPT_SSL_VERIFYHOST, 0L);
	}
}

static void prepare(struct transfer *transfer, const char *url)
{
	static const struct {
		CURLoption option;
		long value;
	} numbers[] = {
		{CURLOPT_NOSIGNAL, 1},
		{CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1},
		{CURLOPT_PATH_AS_IS, 1},
		{CURLOPT_FRESH_CONNECT, 1},
		{CURLOPT_FORBID_REUSE, 1},
		{CURLOPT_DNS_CACHE_TIMEOUT, 0},
		{CURLOPT_QUICK_EXIT, 1},	  /* never wait for the thread of a name lookup */
		{CURLOPT_SSL_SESSIONID_CACHE, 0}, /* a resumed session shows the old certificate */
	};
	CURL *handle = transfer->handle;

	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
		(void)dp_curl.easy_setopt(handle, numbers[i].option, numbers[i].value);
	(void)dp_curl.easy_setopt(handle, CURLOPT_URL, url);
	(void)dp_curl.easy_setopt(handle, CURLOPT_CONNECT_ONLY, (long)is_tcp(&transfer->probe));
	(void)dp_curl.easy_setopt(handle, CURLOPT_PROTOCOLS_STR, "http,https");
	(void)dp_curl.easy_setopt(handle, CURLOPT_PROXY, "");
	prepare_tls(transfer, url);
	(void)dp_curl.easy_setopt(handle, CURLOPT_HTTPHEADER, transfer->prober->headers);
	(void)dp_curl.easy_setopt(handle, CURLOPT_PRIVATE, transfer);
	(void)dp_curl.easy_setopt(handle, CURLOPT_OPENSOCKETFUNCTION, open_socket);
	(void)dp_curl.easy_setopt(handle, CURLOPT_OPENSOCKETDATA, transfer);
	(void)dp_curl.easy_setopt(handle, CURLOPT_HEADERFUNCTION, take_head);
	(void)dp_curl.easy_setopt(handle, CURLOPT_HEADERDATA, transfer);
	(void)dp_curl.easy_setopt(handle, CURLOPT_WRITEFUNCTION, take_body);
	(void)dp_curl.easy_setopt(handle, CURLOPT_WRITEDATA, transfer);
}

void ctl_prober_start(struct ctl_prober *prober, const struct ctl_probe *probe,
		      const char *peer_url)
{
	struct transfer *transfer = ctl_heap_take(1, sizeof(*transfer));
	char *url = probe->instance != NULL ? url_of(probe->instance) : NULL;

	*transfer = (struct transfer){
		.prober = prober,
		.probe = *probe,
		.handle = dp_curl.easy_init(),
		.deadline = probe->started + probe->timeout,
		.is_slow = probe->is_slow,
	};
	LIST_INSERT_HEAD(&prober->transfers, transfer, link);
	prober->running++;
	prober->running_slow += transfer->is_slow;
	prober->deadline = qr_earlier(prober->deadline, transfer->deadline);
	if (transfer->handle != NULL)
		prepare(transfer, url != NULL ? url : peer_url);
	free(url);
	if (dp_curl.multi_add_handle(prober->multi, transfer->handle) != CURLM_OK)
		release(transfer);
}

static void collect(struct ctl_prober *prober)
{
	const CURLMsg *message;
	int left;

	while ((message = dp_curl.multi_info_read(prober->multi, &left)) != NULL) {
		struct transfer *transfer = NULL;

		(void)dp_curl.easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &transfer);
		if (transfer->deadline != NEVER) {
			tell(transfer, judge_end(transfer, transfer->distrust != CURLE_OK
								   ? transfer->distrust
								   : message->data.result));
		}
		release(transfer);
	}
}

static void expire(struct ctl_prober *prober, qr_ns now)
{
	struct transfer *next;

	prober->deadline = NEVER;
	for (struct transfer *at = LIST_FIRST(&prober->transfers); at != NULL; at = next) {
		next = LIST_NEXT(at, link);
		if (at->deadline > now) {
			prober->deadline = qr_earlier(prober->deadline, at->deadline);
			continue;
		}
		tell(at, judge_timeout(at));
		prober->running_slow += !at->is_slow;
		at->is_slow = true;
		if (at->is_resolved)
			release(at);
	}
}

void ctl_prober_work(struct ctl_prober *prober)
{
	struct epoll_event events[EVENTS_MAX];
	qr_ns now = ctl_clock_now();
	int running;
	int count;

	if (prober->curl_due <= now) {
		prober->curl_due = NEVER;
		(void)dp_curl.multi_socket_action(prober->multi, CURL_SOCKET_TIMEOUT, 0, &running);
	}
	count = epoll_wait(prober->epoll, events, EVENTS_MAX, 0);
	for (int i = 0; i < count; i++)
		(void)dp_curl.multi_socket_action(prober->multi, events[i].data.fd, 0, &running);
	collect(prober);
	/* An answer that waits for this thread came in time; a flood gets a second of mercy. */
	if (prober->deadline <= now &&
	    (count < EVENTS_MAX || now - prober->deadline > 1000ull * QR_MS))
		expire(prober, now);
}

/* ---- the prober ---- */

enum ctl_probe_room ctl_prober_room(const struct ctl_prober *prober)
{
	if (prober->running >= prober->options.slots)
		return CTL_PROBE_ROOM_PEERS;
	return prober->running_slow < prober->options.slots / 2 ? CTL_PROBE_ROOM_ALL
								: CTL_PROBE_ROOM_QUICK;
}

int ctl_prober_fd(const struct ctl_prober *prober)
{
	return prober->epoll;
}

qr_ns ctl_prober_due(const struct ctl_prober *prober)
{
	return prober->curl_due < prober->deadline ? prober->curl_due : prober->deadline;
}

struct ctl_prober *ctl_prober_create(const struct ctl_prober_options *options)
{
	struct ctl_prober *prober;

	if (!dp_loaded_curl()) {
		ctl_complain("health checks need libcurl, which cannot be loaded: install it "
			     "(Debian: apt-get install libcurl4) and restart the daemon");
		return NULL;
	}
	prober = ctl_heap_take(1, sizeof(*prober));
	prober->options = *options;
	prober->trust = ctl_trust_create(options->ca);
	prober->curl_due = prober->deadline = NEVER;
	prober->epoll = epoll_create1(EPOLL_CLOEXEC);
	prober->multi = dp_curl.multi_init();
	if (prober->epoll < 0 || prober->multi == NULL) {
		ctl_complain("health checks cannot start: raise the daemon's limit of open files");
		ctl_prober_destroy(prober);
		return NULL;
	}
	prober->headers = dp_curl.slist_append(NULL, "Connection: close");
	prober->headers = dp_curl.slist_append(prober->headers,
					       "User-Agent: quorate-health/" QUORATE_VERSION);
	(void)dp_curl.multi_setopt(prober->multi, CURLMOPT_SOCKETFUNCTION, watch_socket);
	(void)dp_curl.multi_setopt(prober->multi, CURLMOPT_SOCKETDATA, prober);
	(void)dp_curl.multi_setopt(prober->multi, CURLMOPT_TIMERFUNCTION, set_timer);
	(void)dp_curl.multi_setopt(prober->multi, CURLMOPT_TIMERDATA, prober);
	return prober;
}

void ctl_prober_destroy(struct ctl_prober *prober)
{
	struct transfer *next;

	if (prober == NULL)
		return;
	for (struct transfer *at = LIST_FIRST(&prober->transfers); at != NULL; at = next) {
		next = LIST_NEXT(at, link);
		release(at);
	}
	(void)dp_curl.multi_cleanup(prober->multi);
	dp_curl.slist_free_all(prober->headers);
	ctl_trust_destroy(prober->trust);
	if (prober->epoll >= 0)
		(void)close(prober->epoll);
	free(prober);
}
