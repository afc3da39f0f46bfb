/*
 * The connections of a server and their deadlines. libmicrohttpd only knows a time between two
 * bytes, so a client that sends one byte every ten seconds ("slow loris") would hold a connection
 * and its thread for ever; here a request has a deadline as a whole, and so has the taking of its
 * answer. A thread cuts those that are late.
 *
 * Where there are more connections than the limit, the one that has waited longest for a request
 * makes room for a new one. So who connects and says nothing cannot keep out who has a request.
 *
 * Streams and calls last long. Each kind may have half of the connections and both together three
 * quarters, so neither keeps out the other, or an operator's request. A service may have three
 * calls for each one that stays free, so a slow service leaves room for the others.
 * Paused requests may have one of those quarters, and an account as many places as stay free there.
 *
 * Threads: every call may come from any thread; a link belongs to its connection.
 */
#ifndef CTL_HTTP_LINK_H
#define CTL_HTTP_LINK_H

#include "consensus/base/error.h"
#include "consensus/base/types.h"
#include "control/shared/base/thread.h"

#include <stdatomic.h>

#define CTL_HTTP_SHARES 4096

struct ctl_certificate;
struct ctl_http_link;

/** What a connection is busy with. */
enum ctl_http_load {
	CTL_LOAD_NONE,
	CTL_LOAD_REQUEST,
	CTL_LOAD_STREAM, /* an answer without an end, or a long poll */
	CTL_LOAD_CALL,	 /* to a service */
	CTL_LOAD_PAUSE,	 /* a request that waits for its caller's quota */
	CTL_LOADS
};

struct ctl_http_links {
	struct ctl_thread reaper; /* `changed`: what is below, or the end of a request */
	bool ending;
	unsigned max; /* connections */
	qr_ns timeout;
	struct ctl_http_link *first;
	_Atomic unsigned count;		  /* written under the lock, read for metrics without it */
	unsigned loads[CTL_LOADS];	  /* links by their load */
	uint16_t shares[CTL_HTTP_SHARES]; /* calls by the hash of their service's name */
	uint16_t pauses[CTL_HTTP_SHARES]; /* paused requests by their account */
};

/** Errors: QR_NO_MEMORY: no thread. */
QR_MUST_USE enum qr_error ctl_http_links_start(struct ctl_http_links *links);
/**
 * From now on ctl_http_link_begin refuses. Waits until no connection has a request. Calls get two
 * seconds to end; then they see their client leave, and a second later they are cut.
 */
void ctl_http_links_drain(struct ctl_http_links *links);
/** All links are closed. */
void ctl_http_links_stop(struct ctl_http_links *links);

/** @param descriptor  of the socket, which stays open until ctl_http_link_close. */
struct ctl_http_link *ctl_http_link_open(struct ctl_http_links *links, int descriptor);
void ctl_http_link_close(struct ctl_http_links *links, struct ctl_http_link *link);
/** The link takes over a reference to its certificate, and releases it when it closes. */
void ctl_http_link_keep(struct ctl_http_link *link, struct ctl_certificate *certificate);

/** Whether the client has closed its side: it waits for nothing any more. */
bool ctl_http_link_is_gone(const struct ctl_http_link *link);
/** Likewise, but false at first for a client that may only have ended its sending, as nc does. */
bool ctl_http_link_is_abandoned(const struct ctl_http_link *link);

/** A request is here. Errors: QR_BUSY: there are as many as may be, or the server ends. */
QR_MUST_USE enum qr_error ctl_http_link_begin(struct ctl_http_links *links,
					      struct ctl_http_link *link, enum ctl_http_load load);
/** An ordinary request turns out to last long. Errors: QR_BUSY: there are too many such. */
QR_MUST_USE enum qr_error ctl_http_link_turn(struct ctl_http_links *links,
					     struct ctl_http_link *link, enum ctl_http_load load);
/** A call turns out to be for this service. Errors: QR_BUSY: the service has its share. */
QR_MUST_USE enum qr_error ctl_http_link_share(struct ctl_http_links *links,
					      struct ctl_http_link *link, const char *service);
/** Stop a request's deadline, and free its place. Errors: QR_BUSY: the account has its share. */
QR_MUST_USE enum qr_error ctl_http_link_pause(struct ctl_http_links *links,
					      struct ctl_http_link *link, uint64_t account);
void ctl_http_link_resume(struct ctl_http_links *links, struct ctl_http_link *link);
/** End the connection now. */
void ctl_http_link_cut(struct ctl_http_links *links, struct ctl_http_link *link);
/** Bytes are on their way to the client; from now on it has to take them. */
void ctl_http_link_send(struct ctl_http_links *links, struct ctl_http_link *link);
/** It has taken all so far, and waits for more. */
void ctl_http_link_rest(struct ctl_http_links *links, struct ctl_http_link *link);
/** The answer has gone: the next request may come. Also fine where none had begun. */
void ctl_http_link_end(struct ctl_http_links *links, struct ctl_http_link *link);

#endif
