/*
 * Things with offsets, as they come: server-sent events for who follows, a page of JSON for who
 * looks. The id of an event is its offset, so whoever was cut off goes on behind the last one that
 * it saw, at any daemon.
 */
#ifndef CTL_API_FEED_H
#define CTL_API_FEED_H

#include "control/daemon/api/api.h"

#include <stdio.h>

#define CTL_API_FEED_WAIT (QR_SECOND / 2)

/** What is asked for. */
struct ctl_api_window {
	bool is_page;
	uint64_t from; /* UINT64_MAX: not told */
	uint64_t limit;
};

/** False: the query is wrong; in the answer. */
bool ctl_api_feed_window(const struct ctl_http_call *call, struct ctl_api_window *ret_window);
/** Where to begin: as told, else a page has the newest ones, and a stream what is to come. */
uint64_t ctl_api_feed_from(const struct ctl_api_window *window, uint64_t end);

struct ctl_api_feed {
	struct ctl_daemon *daemon;
	struct ctl_http_caller caller; /* as it is now */
	uint64_t next;
	const char *event; /* the name of all; NULL: their `type` */
	/**
	 * Objects with `offset` from `next` on, a new array; it waits CTL_API_FEED_WAIT for the
	 * first. NULL: it cannot go on.
	 */
	json_t *(*read)(struct ctl_api_feed *feed);
	/**
	 * In place of `read`, for a source that has its events as text: write the next ones, and
	 * advance `next`. It may wait for a second, and checks the caller's rights after that wait.
	 * False: the stream ends.
	 */
	bool (*print)(struct ctl_api_feed *feed, FILE *out);
	/** Converts the next part of the printed text, and advances `text`. NULL: it is copied. */
	size_t (*expand)(const char **text, char *buffer, size_t room_bytes);
	/** Asked until printed text may be sent. It may wait for a second. May be NULL. */
	bool (*must_wait)(struct ctl_api_feed *feed);
	/** Asked while printed text is being sent. True breaks the connection. May be NULL. */
	bool (*is_overdue)(void *source);
	void *source;
	void (*close)(void *source); /* or NULL */
};

/**
 * Answer with a stream, which ends when the caller would not pass the route's rule any more.
 * @param feed  from `next` on; is copied.
 */
void ctl_api_feed_answer(const struct ctl_http_call *call, const struct ctl_api_feed *feed);

#endif
