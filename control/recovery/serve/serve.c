/*
 * Each connection has a thread, which answers one recall and then prefetches for its reader. An
 * empty answer means a failure. The program only reads the bucket, so it may be killed at any time.
 */
#include "control/recovery/serve/serve.h"

#include "control/recovery/archive/catalog.h"
#include "control/recovery/serve/cache.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define CONNECTIONS_MAX 512
#define AHEAD_PARTS_MAX 24u
#define AHEAD_GROWTH 4u
#define LOOK_MS 5000 /* between checks that the socket's file still exists */

static _Atomic uint32_t connections;

/** Where the volumes or the node's own records continue after a gap. 0: no volume follows. */
static qr_offset find_sequel(const struct store_recall *wanted, const struct tool_cached *listing)
{
	qr_offset first = UINT64_MAX;

	TOOL_EACH (const struct archive_object, object, listing->bytes) {
		if (archive_is_volume(object) && object->first < object->valid_end &&
		    !store_recall_is_after(wanted, object->valid_last, object->valid_end))
			first = qr_earlier(first, object->first);
	}
	return first != UINT64_MAX ? qr_earlier(first, wanted->end) : 0;
}

static void complain_of_gap(qr_group group, qr_offset sequel)
{
	char advice[128] = "has no later one:";
	struct store_problem problem;

	if (sequel != 0) {
		(void)snprintf(advice, sizeof(advice),
			       "the log continues at offset %" PRIu64
			       ": read on with --from %" PRIu64 ", and",
			       sequel, sequel);
	}
	(void)store_problem_set(&problem, QR_NOT_FOUND,
				"logs/%08x lacks a volume, and %s run 'quorate archive verify'",
				group, advice);
	tool_cache_complain(group, &problem);
}

static bool find_volume(const struct store_recall *wanted, struct archive_object *ret_volume)
{
	struct tool_cache_key key = {
		TOOL_CACHE_LISTING, .object = {ARCHIVE_LOGS, wanted->group, .rank = wanted->index}};
	qr_offset sequel = 0;

	for (bool has_more = true; !tool_cache_find_volume(wanted, ret_volume);) {
		struct tool_cached *listing = has_more ? tool_cache_take(&key) : NULL;
		const struct archive_object *last;

		if (!has_more)
			complain_of_gap(wanted->group, sequel);
		if (listing == NULL)
			return false;
		sequel = find_sequel(wanted, listing);
		has_more = listing->bytes.size_bytes == TOOL_LISTED_OBJECTS * sizeof(*last);
		if (has_more) {
			last = (const struct archive_object *)(void *)listing->bytes.data +
			       TOOL_LISTED_OBJECTS - 1;
			has_more = last->valid_last >= key.object.rank && sequel == 0;
			key.object.rank = last->valid_last + 1;
		}
		tool_cache_release(listing);
	}
	return true;
}

static bool find_part(const struct store_recall *wanted, struct tool_cache_key *ret_key)
{
	const struct archive_table *table;
	struct tool_cached *item;
	uint32_t p = 0;

	*ret_key = (struct tool_cache_key){.kind = TOOL_CACHE_TABLE};
	item = find_volume(wanted, &ret_key->object) ? tool_cache_take(ret_key) : NULL;
	if (item == NULL)
		return false;
	table = (void *)item->bytes.data;
	while (p + 1 < table->count &&
	       store_recall_is_after(wanted, table->parts[p].last, table->parts[p].end))
		p++;
	ret_key->kind = TOOL_CACHE_PART;
	ret_key->part = table->parts[p];
	tool_cache_release(item);
	return true;
}

static void send_entries(int fd, const struct store_recall *wanted, qr_index last,
			 struct qr_span rest)
{
	struct qr_span answer = {rest.data, 0};
	struct store_entry entry;

	while (store_next_unpadded(&rest, &entry) != NULL && entry.index <= last &&
	       (answer.size_bytes == 0 ||
		answer.size_bytes + store_entry_bytes(&entry) <= STORE_RECALL_BYTES)) {
		if (store_recall_is_after(wanted, entry.index,
					  entry.first_offset + entry.record_count)) {
			answer.data = rest.data;
		} else {
			answer.size_bytes += store_entry_bytes(&entry);
		}
	}
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &(int){2 * STORE_RECALL_BYTES}, sizeof(int));
	(void)send(fd, answer.data, answer.size_bytes, MSG_NOSIGNAL);
}

/** The window grows as long as the reader reaches the prefetched parts. */
static void prefetch(struct store_recall wanted, struct tool_cache_key key, uint32_t count)
{
	wanted.offset = STORE_RECALL_BY_INDEX;
	for (uint32_t n = 0; n < count; n++) {
		wanted.index = qr_earlier(key.part.last, key.object.valid_last) + 1;
		if (wanted.index > wanted.last || !find_part(&wanted, &key) ||
		    !tool_cache_prefetch(&key, (uint32_t)qr_earlier((uint64_t)count * AHEAD_GROWTH,
								    AHEAD_PARTS_MAX)))
			return;
	}
}

static void *answer_recall(void *argument)
{
	int fd = (int)(intptr_t)argument;
	struct tool_cached *part = NULL;
	struct store_recall wanted;
	struct tool_cache_key key;

	if (recv(fd, &wanted, sizeof(wanted), MSG_WAITALL) == sizeof(wanted) &&
	    find_part(&wanted, &key))
		part = tool_cache_take(&key);
	if (part != NULL) {
		send_entries(fd, &wanted, qr_earlier(wanted.last, key.object.valid_last),
			     archive_buffer_span(&part->bytes));
	}
	(void)close(fd);
	if (part != NULL && wanted.is_ahead)
		prefetch(wanted, key, atomic_exchange(&part->ahead, 0));
	tool_cache_release(part);
	connections--;
	return NULL;
}

static void accept_all(int listener, const char *path)
{
	while (poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, LOOK_MS) > 0 ||
	       access(path, F_OK) == 0) {
		int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
		/* NOLINTNEXTLINE(performance-no-int-to-ptr): a thread's argument */
		void *argument = (void *)(intptr_t)fd;
		pthread_t thread;

		if (fd < 0)
			continue;
		if (++connections <= CONNECTIONS_MAX &&
		    pthread_create(&thread, NULL, answer_recall, argument) == 0) {
			(void)pthread_detach(thread);
		} else {
			connections--;
			(void)close(fd);
		}
	}
}

void tool_serve(const struct archive_timeline *timeline, const char *run_dir, qr_node node,
		struct store_problem *ret_problem)
{
	int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	char *path = address.sun_path;

	tool_cache_init(timeline);
	(void)umask(077);
	if (snprintf(path, sizeof(address.sun_path), STORE_RECALL_SOCKET, run_dir, node) >=
	    (int)sizeof(address.sun_path)) {
		errno = ENAMETOOLONG;
	} else if ((unlink(path) == 0 || errno == ENOENT) &&
		   bind(listener, (const struct sockaddr *)&address, sizeof(address)) == 0 &&
		   listen(listener, CONNECTIONS_MAX) == 0) {
		accept_all(listener, path);
	}
	(void)store_problem_set(ret_problem, QR_IO, "%s: %s", path, strerrordesc_np(errno));
}
