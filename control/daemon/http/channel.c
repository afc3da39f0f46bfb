/*
 * Sending and receiving with deadlines. Owns nothing: the socket and the session are the caller's.
 */
#include "control/daemon/http/channel.h"

#include "control/shared/base/clock.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define CHUNK_SMALL_BYTES 4096 /* a chunk up to this size is copied, to leave in one packet */
#define DRAIN_BYTES 16384
#define DRAIN_NS ((qr_ns)15 * 1000000000)

enum ctl_channel_result ctl_channel_await(const struct ctl_channel *channel, short events,
					  struct ctl_channel_wait wait)
{
	struct pollfd looks[] = {{.fd = channel->descriptor, .events = events},
				 {.fd = wait.watched, .events = POLLRDHUP}};

	for (;;) {
		qr_ns now = ctl_clock_now();
		int ready;

		if (now >= wait.until)
			return CTL_CHANNEL_LATE;
		ready = poll(looks, 2,
			     wait.until == UINT64_MAX ? -1 : ctl_clock_poll_ms(now, wait.until));
		if (ready > 0)
			return looks[1].revents != 0 ? CTL_CHANNEL_ABANDONED : CTL_CHANNEL_OK;
		if (ready < 0 && errno != EINTR)
			return CTL_CHANNEL_BROKEN;
	}
}

/* Whether a call that returned this negative result only has to be made again. */
static bool is_passing(const struct ctl_channel *channel, ssize_t result)
{
	if (channel->tls != NULL)
		return result == GNUTLS_E_AGAIN || result == GNUTLS_E_INTERRUPTED;
	return errno == EAGAIN || errno == EINTR;
}

enum ctl_channel_result ctl_channel_send(const struct ctl_channel *channel, const char *bytes,
					 size_t size_bytes, struct ctl_channel_wait wait)
{
	enum ctl_channel_result result = CTL_CHANNEL_OK;

	while (size_bytes > 0 && result == CTL_CHANNEL_OK) {
		ssize_t sent = channel->tls != NULL
				       ? gnutls_record_send(channel->tls, bytes, size_bytes)
				       : send(channel->descriptor, bytes, size_bytes,
					      MSG_NOSIGNAL | MSG_DONTWAIT);

		if (sent >= 0) {
			bytes += sent;
			size_bytes -= (size_t)sent;
		} else if (is_passing(channel, sent)) {
			result = ctl_channel_await(channel, POLLOUT, wait);
		} else {
			result = CTL_CHANNEL_BROKEN;
		}
	}
	return result;
}

enum ctl_channel_result ctl_channel_send_chunk(const struct ctl_channel *channel, const char *bytes,
					       size_t size_bytes, struct ctl_channel_wait wait)
{
	char frame[CHUNK_SMALL_BYTES + 32];
	size_t used = (size_t)snprintf(frame, sizeof(frame), "%zx\r\n", size_bytes);
	enum ctl_channel_result result = CTL_CHANNEL_OK;

	if (size_bytes > CHUNK_SMALL_BYTES) {
		result = ctl_channel_send(channel, frame, used, wait);
		if (result == CTL_CHANNEL_OK)
			result = ctl_channel_send(channel, bytes, size_bytes, wait);
		used = 0;
	} else if (size_bytes > 0) {
		memcpy(frame + used, bytes, size_bytes);
		used += size_bytes;
	}
	frame[used++] = '\r';
	frame[used++] = '\n';
	return result == CTL_CHANNEL_OK ? ctl_channel_send(channel, frame, used, wait) : result;
}

static bool has_pending(const struct ctl_channel *channel)
{
	return channel->tls != NULL && gnutls_record_check_pending(channel->tls) > 0;
}

enum ctl_channel_result ctl_channel_receive(const struct ctl_channel *channel, char *buffer,
					    size_t size_bytes, struct ctl_channel_wait wait,
					    size_t *ret_bytes)
{
	*ret_bytes = 0;
	for (;;) {
		enum ctl_channel_result result = has_pending(channel)
							 ? CTL_CHANNEL_OK
							 : ctl_channel_await(channel, POLLIN, wait);
		ssize_t got;

		if (result != CTL_CHANNEL_OK)
			return result;
		got = channel->tls != NULL
			      ? gnutls_record_recv(channel->tls, buffer, size_bytes)
			      : recv(channel->descriptor, buffer, size_bytes, MSG_DONTWAIT);
		if (got >= 0) {
			*ret_bytes = (size_t)got;
			return got > 0 ? CTL_CHANNEL_OK : CTL_CHANNEL_END;
		}
		if (!is_passing(channel, got))
			return CTL_CHANNEL_BROKEN;
	}
}

bool ctl_channel_is_quiet(const struct ctl_channel *channel)
{
	struct pollfd look = {.fd = channel->descriptor, .events = POLLIN};

	return !has_pending(channel) && poll(&look, 1, 0) == 0;
}

void ctl_channel_drain(const struct ctl_channel *channel)
{
	const struct ctl_channel plain = {.descriptor = channel->descriptor};
	const struct ctl_channel_wait wait = {ctl_clock_now() + DRAIN_NS, -1};
	char block[DRAIN_BYTES];
	size_t got;

	if (channel->tls != NULL)
		(void)gnutls_bye(channel->tls, GNUTLS_SHUT_WR);
	(void)shutdown(channel->descriptor, SHUT_WR);
	while (ctl_channel_receive(&plain, block, sizeof(block), wait, &got) == CTL_CHANNEL_OK)
		continue;
}

/* connect(2): AF_UNSPEC dissolves the connection, and the descriptor stays its owner's. */
void ctl_channel_reset(int descriptor)
{
	const struct sockaddr none = {.sa_family = AF_UNSPEC};

	(void)connect(descriptor, &none, sizeof(none));
}
