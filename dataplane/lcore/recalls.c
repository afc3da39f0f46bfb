/* Owns a connection for each pending recall. A turn reads from one, so that appends hardly wait. */
#include "dataplane/lcore/recalls.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#define TIMEOUT_NS ((qr_ns)60 * 1000000000)
#define LOOK_MIN_NS 50000u
#define LOOK_MAX_NS 2000000u
#define LOOK_PART 4u /* of the silence so far */

void dp_recall_sockets_init(struct dp_recall_sockets *recalls, const char *run_dir, qr_node node,
			    size_t stride_bytes)
{
	char *path = recalls->address.sun_path;
	const int path_bytes = sizeof(recalls->address.sun_path);

	/* The extra block leaves room to see the end of the largest answer. */
	*recalls = (struct dp_recall_sockets){
		.address.sun_family = AF_UNIX,
		.room_bytes = qr_later(stride_bytes, STORE_RECALL_BYTES) + QR_BLOCK_BYTES,
		.due_ns = UINT64_MAX};
	if (snprintf(path, (size_t)path_bytes, STORE_RECALL_SOCKET, run_dir, node) >= path_bytes)
		recalls->address.sun_family = AF_UNSPEC; /* the server reports that */
	for (uint32_t s = 0; s < DP_RECALLS_MAX; s++)
		recalls->sockets[s] = (struct pollfd){.fd = -1, .events = POLLIN};
}

static void complete(struct dp_recall_sockets *recalls, struct dp_core *core, uint32_t slot,
		     qr_ns now_ns)
{
	const struct dp_recall_answer *answer = &recalls->answers[slot];

	if (recalls->sockets[slot].fd >= 0)
		(void)close(recalls->sockets[slot].fd);
	recalls->sockets[slot].fd = -1;
	dp_core_complete_recall(core, slot, (struct qr_span){answer->data, answer->size_bytes},
				now_ns);
}

static bool send_request(struct dp_recall_sockets *recalls, uint32_t slot,
			 const struct store_recall *request, qr_ns now_ns)
{
	struct dp_recall_answer *answer = &recalls->answers[slot];
	void *data = answer->data != NULL
			     ? answer->data
			     : mmap(NULL, recalls->room_bytes, PROT_READ | PROT_WRITE,
				    MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	*answer =
		(struct dp_recall_answer){data != MAP_FAILED ? data : NULL, 0, now_ns + TIMEOUT_NS};
	recalls->sockets[slot].fd = fd;
	return answer->data != NULL && fd >= 0 &&
	       connect(fd, (const struct sockaddr *)&recalls->address, sizeof(recalls->address)) ==
		       0 &&
	       send(fd, request, sizeof(*request), MSG_NOSIGNAL) == sizeof(*request);
}

/** Returns true if the answer has ended. */
static bool receive(struct dp_recall_sockets *recalls, uint32_t slot)
{
	struct dp_recall_answer *answer = &recalls->answers[slot];
	ssize_t got;

	while ((got = read(recalls->sockets[slot].fd, answer->data + answer->size_bytes,
			   recalls->room_bytes - answer->size_bytes)) > 0)
		answer->size_bytes += (size_t)got;
	return got == 0 || errno != EAGAIN;
}

/** The oldest recall that has news or has timed out, or DP_RECALLS_MAX. */
static uint32_t find_ready(struct dp_recall_sockets *recalls, qr_ns now_ns)
{
	uint32_t oldest = DP_RECALLS_MAX;

	(void)poll(recalls->sockets, DP_RECALLS_MAX, 0);
	recalls->due_ns = UINT64_MAX;
	for (uint32_t s = 0; s < DP_RECALLS_MAX; s++) {
		qr_ns until_ns = recalls->answers[s].until_ns;

		if (recalls->sockets[s].fd < 0)
			continue;
		recalls->due_ns =
			now_ns + qr_earlier(LOOK_MIN_NS + (now_ns - recalls->active_ns) / LOOK_PART,
					    LOOK_MAX_NS);
		if ((recalls->sockets[s].revents != 0 || now_ns >= until_ns) &&
		    (oldest == DP_RECALLS_MAX || until_ns < recalls->answers[oldest].until_ns))
			oldest = s;
	}
	return oldest;
}

bool dp_recall_sockets_poll(struct dp_recall_sockets *recalls, struct dp_core *core, qr_ns now_ns)
{
	uint32_t slot = 0;
	const struct store_recall *request = dp_core_poll_recall(core, &slot);

	if (request == NULL &&
	    (now_ns < recalls->due_ns || (slot = find_ready(recalls, now_ns)) == DP_RECALLS_MAX))
		return false;
	if (request != NULL ? !send_request(recalls, slot, request, now_ns)
			    : receive(recalls, slot) || now_ns >= recalls->answers[slot].until_ns)
		complete(recalls, core, slot, now_ns);
	recalls->due_ns = recalls->active_ns = now_ns;
	return true;
}

void dp_recall_sockets_fini(struct dp_recall_sockets *recalls)
{
	for (uint32_t s = 0; s < DP_RECALLS_MAX; s++) {
		if (recalls->answers[s].data == NULL)
			continue;
		(void)munmap(recalls->answers[s].data, recalls->room_bytes);
		recalls->answers[s].data = NULL;
		if (recalls->sockets[s].fd >= 0)
			(void)close(recalls->sockets[s].fd);
	}
}
