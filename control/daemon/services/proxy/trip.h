/*
 * One call, from the choice of an instance to the last byte of its answer. One thread at a time,
 * but for ctl_trip_upload and ctl_trip_stop, which a second thread may call.
 */
#ifndef CTL_SERVICES_PROXY_TRIP_H
#define CTL_SERVICES_PROXY_TRIP_H

#include "control/daemon/services/proxy/dial.h"
#include "control/daemon/services/proxy/headers.h"
#include "control/daemon/services/proxy/reply.h"
#include "control/daemon/services/proxy/trace.h"

#define CTL_TRIP_TIMEOUT_MS                                                                        \
	30000 /* for the head of the answer, unless the caller sets a deadline */
#define CTL_TRIP_IDLE_MS 300000
/* Bytes of a chunked body for an instance that takes no chunks. */
#define CTL_TRIP_COLLECTED_MAX ((size_t)1 << 20)

/** What is to be sent, and how long it may take. */
struct ctl_trip_plan {
	char service[CTL_SERVICE_NAME_MAX + 1];
	char trace_id[CTL_TRACE_ID_BYTES + 1];
	struct ctl_wording head; /* without the headers that depend on the try; the trip frees it */
	const char *body;	 /* borrowed until ctl_trip_start returns */
	size_t body_bytes;
	uint64_t timeout_ms; /* for all of the call; 0: the caller set none */
	uint64_t idle_ms;
	int caller;				/* its socket */
	const struct ctl_http_caller *identity; /* borrowed from its request */
	bool is_head;
	bool is_repeatable;
	bool wants_body; /* its method usually has one */
	bool has_body;
	bool is_streamed; /* the body comes through ctl_trip_upload */
	bool in_chunks;
	bool expects;	 /* 100-continue */
	bool is_upgrade; /* to WebSocket */
};

struct ctl_trip {
	const struct ctl_daemon *daemon;
	struct ctl_trip_plan plan;
	struct ctl_balance_call balance;
	enum ctl_pick pick; /* of the first try */
	bool is_unsure;	    /* the registry may lack a service that exists */
	struct ctl_failure failure;
	bool is_stalled; /* the failure is the caller's: it stopped in the midst of its body */
	bool is_reported;
	struct ctl_upstream *upstream;
	char authority[CTL_INSTANCE_ADDRESS_MAX + 16]; /* of the newest instance, as in Host */
	qr_ns deadline;				       /* UINT64_MAX: none */
	qr_ns next_review;			       /* of the caller's right */
	qr_ns picked;
	qr_ns latency_ns;
	bool has_heard; /* a byte in this try */
	bool has_head;
	struct ctl_reply reply;
	char *buffer; /* CTL_REPLY_HEAD_MAX bytes: the head of the answer, and what came with it */
	size_t used_bytes;
	size_t filled_bytes;
	/* The instance takes no chunks, so the request waits until its body is complete. */
	bool is_collecting;
	struct ctl_wording collected; /* only the uploading thread uses it */

	/* Shared with the thread that uploads. Each stands for itself, so no order is needed. */
	_Atomic qr_ns moved; /* when bytes last went either way */
	_Atomic qr_ns sent;  /* when the request was complete; 0: it is not */
	atomic_bool is_sending;
	atomic_bool is_deaf; /* the instance takes no more of the request */
	atomic_bool is_stopped;
	atomic_bool needs_length; /* the body was too large to collect; set before `is_stopped` */
};

/**
 * With `daemon` and `plan` set in a zeroed trip: find an instance that takes the request, and wait
 * for the head of its answer. Of a streamed request the head may be missing yet.
 * @return false: ctl_trip_explain says why.
 */
bool ctl_trip_start(struct ctl_trip *trip);
/** A piece of a streamed body, or of a WebSocket; no bytes end a body. */
void ctl_trip_upload(struct ctl_trip *trip, const char *bytes, size_t size_bytes);
/** Wait for the head of the answer to a streamed request. False: as ctl_trip_start. */
bool ctl_trip_await(struct ctl_trip *trip);
/** Whether all of the answer's body came with its head. It is then at `buffer + used_bytes`. */
bool ctl_trip_is_whole(const struct ctl_trip *trip);
/** As ctl_http_more; CTL_HTTP_BROKEN: ctl_trip_explain says why. */
ssize_t ctl_trip_read(struct ctl_trip *trip, char *buffer, size_t size_bytes);
/** End every wait, now and later. */
void ctl_trip_stop(struct ctl_trip *trip);
void ctl_trip_fini(struct ctl_trip *trip);

/** Make the problem document of a trip that failed. */
void ctl_trip_explain(const struct ctl_trip *trip, struct ctl_http_answer *answer);

#endif
