/*
 * A non-blocking TCP or Unix socket, with or without TLS, read and written under a deadline. One
 * thread may send while another one receives.
 */
#ifndef CTL_HTTP_CHANNEL_H
#define CTL_HTTP_CHANNEL_H

#include "consensus/base/types.h"

#include <gnutls/gnutls.h>
#include <sys/types.h>

struct ctl_channel {
	int descriptor;
	gnutls_session_t tls; /* or NULL */
};

/** What ends a wait. */
struct ctl_channel_wait {
	qr_ns until; /* UINT64_MAX: no time */
	int watched; /* a socket whose peer must stay; -1: none */
};

enum ctl_channel_result {
	CTL_CHANNEL_OK,
	CTL_CHANNEL_END,       /* the peer closed its side in good order */
	CTL_CHANNEL_BROKEN,    /* a reset, or TLS failed or ended without close_notify */
	CTL_CHANNEL_LATE,      /* `until` has passed */
	CTL_CHANNEL_ABANDONED, /* the peer of `watched` has left */
};

/** @param events  of poll(2). */
enum ctl_channel_result ctl_channel_await(const struct ctl_channel *channel, short events,
					  struct ctl_channel_wait wait);
/** Send all of it. After a failure the channel is good for receiving only. */
enum ctl_channel_result ctl_channel_send(const struct ctl_channel *channel, const char *bytes,
					 size_t size_bytes, struct ctl_channel_wait wait);
/** The same as one chunk of RFC 9112 7.1; no bytes make the last chunk. */
enum ctl_channel_result ctl_channel_send_chunk(const struct ctl_channel *channel, const char *bytes,
					       size_t size_bytes, struct ctl_channel_wait wait);
/** Receive at least one byte. @param ret_bytes  0 unless CTL_CHANNEL_OK. */
enum ctl_channel_result ctl_channel_receive(const struct ctl_channel *channel, char *buffer,
					    size_t size_bytes, struct ctl_channel_wait wait,
					    size_t *ret_bytes);
/** Whether the peer has neither sent anything nor closed. Never blocks. */
bool ctl_channel_is_quiet(const struct ctl_channel *channel);
/** Send a TCP reset now, so that the peer cannot take what it got for all there is. */
void ctl_channel_reset(int descriptor);
/** Stop sending, and discard input until the peer closes, or for 15 seconds: RFC 9112 9.6. */
void ctl_channel_drain(const struct ctl_channel *channel);

#endif
