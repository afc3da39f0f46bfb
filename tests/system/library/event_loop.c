/*
 * An event loop that connects, opens, appends, reads, tails and describes. It replaces poll and
 * ppoll, the library's only ways to sleep, and counts the calls that could have slept.
 * Arguments: ENDPOINTS CLUSTER LOG PARTITION [NAME VALUE]...; the partition must be empty.
 */
#include "tests/system/library/program.h"

#include <dlfcn.h>
#include <poll.h>
#include <sys/epoll.h>

#define RECORDS 20000
#define CANCELLED 150 /* more than the library asks at once */
#define TAILS (2 * CANCELLED)
#define SLEEP_MAX_MS 60000

static unsigned sleeps;
static struct quorate_client *client;
static int loop_fd;

int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	int (*real)(struct pollfd *, nfds_t, int) = dlsym(RTLD_NEXT, "poll");

	sleeps += timeout_ms != 0;
	return real(fds, count, timeout_ms);
}

int ppoll(struct pollfd *fds, nfds_t count, const struct timespec *timeout, const sigset_t *mask)
{
	__typeof__(ppoll) *real = dlsym(RTLD_NEXT, "ppoll");

	sleeps++;
	return real(fds, count, timeout, mask);
}

static void turn(void)
{
	int timeout_ms = quorate_next_timeout(client);
	struct epoll_event event;
	int count = epoll_wait(loop_fd, &event, 1, timeout_ms >= 0 ? timeout_ms : SLEEP_MAX_MS);

	EXPECT(count > 0 || timeout_ms >= 0, true); /* or the library has forgotten its work */
	EXPECT(quorate_poll(client, 0), QUORATE_OK);
}

#define AWAIT(call, wanted)                                                                        \
	do {                                                                                       \
		int result;                                                                        \
		while ((result = (call)) == QUORATE_AGAIN)                                         \
			turn();                                                                    \
		expect(result, wanted, #call, __LINE__);                                           \
	} while (0)

static void start_connecting(int argc, char **argv)
{
	struct epoll_event event = {.events = EPOLLIN};
	struct quorate_config *config;

	EXPECT(quorate_config_create(&config), QUORATE_OK);
	EXPECT(quorate_config_set(config, "endpoints", argv[1]), QUORATE_OK);
	EXPECT(quorate_config_set(config, "cluster", argv[2]), QUORATE_OK);
	for (int i = 5; i + 1 < argc; i += 2)
		EXPECT(quorate_config_set(config, argv[i], argv[i + 1]), QUORATE_OK);
	EXPECT(quorate_connect_async(config, &client), QUORATE_OK);
	quorate_config_destroy(config);
	loop_fd = epoll_create1(EPOLL_CLOEXEC);
	EXPECT(epoll_ctl(loop_fd, EPOLL_CTL_ADD, quorate_fd(client), &event), 0);
	EXPECT(quorate_connect_wait(client, 0), QUORATE_AGAIN);
}

/** All of it starts before the client is connected. */
static void append_and_follow(const char *log, uint32_t partition)
{
	uint64_t count = 0;
	const struct quorate_reader_options options = {
		.follow = true, .on_batch = count_records, .user = &count};
	struct quorate_producer *producer;
	struct quorate_reader *reader;

	EXPECT(quorate_reader_open_async(client, log, partition, &options, &reader), QUORATE_OK);
	EXPECT(quorate_producer_open_async(client, log, partition, NULL, &producer), QUORATE_OK);
	for (uint64_t i = 0; i < RECORDS; i++)
		AWAIT(quorate_append(producer, record(i), RECORD_BYTES, NULL), QUORATE_OK);
	AWAIT(quorate_connect_wait(client, 0), QUORATE_OK);
	AWAIT(quorate_producer_wait(producer, 0), QUORATE_OK);
	while (count < RECORDS || quorate_pending(producer) != 0) {
		EXPECT(quorate_reader_done(reader, NULL), false);
		turn();
	}
	quorate_reader_close(reader);
	quorate_producer_close(producer);
}

static void tail_and_describe(const char *log, uint32_t partition)
{
	struct quorate_query *tails[TAILS];
	const struct quorate_layout *layout;
	struct quorate_query *describe;
	uint64_t start;
	uint64_t end;

	for (unsigned i = 0; i < TAILS; i++)
		EXPECT(quorate_tail_async(client, log, partition, &tails[i]), QUORATE_OK);
	for (unsigned i = 0; i < CANCELLED; i++)
		quorate_query_close(tails[i]);
	for (unsigned i = CANCELLED; i < TAILS; i++) {
		AWAIT(quorate_tail_wait(tails[i], 0, &start, &end), QUORATE_OK);
		EXPECT(end - start, RECORDS);
	}
	EXPECT(quorate_describe_async(client, &describe), QUORATE_OK);
	AWAIT(quorate_describe_wait(describe, 0, &layout), QUORATE_OK);
	for (uint32_t node = 0; (node = quorate_layout_next_node(layout, node)) != 0;)
		(void)printf("node %u at %s; ", node, quorate_layout_address(layout, node));
	(void)printf("%zu partitions", quorate_layout_partitions(layout, log));
	for (size_t i = 0; quorate_layout_log(layout, i) != NULL; i++) {
		uint32_t leader = quorate_layout_leader(layout, i);

		if (strcmp(quorate_layout_log(layout, i), log) != 0 ||
		    quorate_layout_partition(layout, i) != partition)
			continue;
		EXPECT(quorate_layout_is_durable(layout, i), true);
		EXPECT(quorate_layout_has_replica(layout, i, leader), true);
		EXPECT(quorate_layout_has_replica(layout, i, 64), false);
		EXPECT(quorate_layout_cores(layout, leader), 1);
		(void)printf("; group %u", quorate_layout_group(layout, i));
	}
	EXPECT(quorate_layout_partitions(layout, "none"), 0);
	EXPECT(quorate_layout_address(layout, UINT32_MAX) == NULL, true);
}

static void look_for_unknown_logs(const char *log)
{
	const struct quorate_reader_options options = {.on_batch = count_records};
	struct quorate_producer *producer;
	struct quorate_reader *reader;
	struct quorate_query *tail;
	uint64_t offset;
	int error;

	EXPECT(quorate_producer_open_async(client, "none", 0, NULL, &producer), QUORATE_OK);
	EXPECT(quorate_reader_open_async(client, "none", 0, &options, &reader), QUORATE_OK);
	EXPECT(quorate_tail_async(client, log, 999, &tail), QUORATE_OK);
	AWAIT(quorate_producer_wait(producer, 0), QUORATE_NOT_FOUND);
	AWAIT(quorate_tail_wait(tail, 0, &offset, &offset), QUORATE_NOT_FOUND);
	EXPECT(strstr(quorate_reason(), "partition 999") != NULL, true);
	EXPECT(quorate_append(producer, "x", 1, NULL), QUORATE_NOT_FOUND);
	EXPECT(strstr(quorate_reason(), "log 'none' does not exist") != NULL, true);
	EXPECT(quorate_reader_done(reader, &error), true);
	EXPECT(error, QUORATE_NOT_FOUND);
}

int main(int argc, char **argv)
{
	uint32_t partition;

	EXPECT(argc >= 5, true);
	partition = (uint32_t)strtoul(argv[4], NULL, 10);
	start_connecting(argc, argv);
	append_and_follow(argv[3], partition);
	tail_and_describe(argv[3], partition);
	look_for_unknown_logs(argv[3]);
	EXPECT(sleeps, 0);
	for (unsigned i = 0; i < 100 && sleeps == 0; i++) /* the count works */
		EXPECT(quorate_poll(client, 1), QUORATE_OK);
	EXPECT(sleeps != 0, true);
	quorate_close(client); /* with all that is still open */
	return 0;
}
