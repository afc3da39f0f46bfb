/*
 * Measures conditional appends and consumer groups through libquorate, for `scripts/bench groups`.
 * Usage: groups-bench ENDPOINTS CLUSTER; the cluster has the empty logs one, two and wide.
 *
 * Each member has its own client, and one thread serves them all from an event loop.
 */
#include <quorate_groups.h>

#include <poll.h>
#include <stdbool.h>

#include "tests/system/stopwatch.h"

#define SAMPLES 2001
#define ROUNDS 9
#define MEMBERS 100
#define WIDE 1000 /* partitions */
#define PATIENCE_MS 120000

struct member {
	struct quorate_client *client;
	struct quorate_consumer *consumer;
	int held;
};

static struct quorate_options options;

static void join(struct member *member, const char *log, const char *lease_ms)
{
	if (member->client == NULL)
		must(quorate_connect(&options, &member->client));
	member->held = 0;
	must(quorate_consumer_open(member->client, log,
				   QUORATE_LIST("group", "bench", "follow", "yes", "notices", "yes",
						"lease_ms", lease_ms, "commit_interval_ms",
						"600000"),
				   &member->consumer));
}

static void leave(struct member *member)
{
	must(quorate_consumer_leave(member->consumer, -1));
	quorate_consumer_close(member->consumer);
}

/** Serve the members until each holds `each` partitions. */
static void settle(struct member *members, int count, int each)
{
	const double until_ms = now_ms() + PATIENCE_MS;
	struct pollfd fds[MEMBERS];

	for (int settled = 0; settled != count;) {
		int timeout_ms = 100;

		must(now_ms() < until_ms ? QUORATE_OK : QUORATE_TIMED_OUT);
		for (int m = 0; m < count; m++) {
			int next_ms = quorate_next_timeout(members[m].client);

			fds[m] = (struct pollfd){quorate_fd(members[m].client), POLLIN, 0};
			timeout_ms = next_ms >= 0 && next_ms < timeout_ms ? next_ms : timeout_ms;
		}
		(void)poll(fds, (nfds_t)count, timeout_ms);
		settled = 0;
		for (int m = 0; m < count; m++) {
			const struct quorate_record *notice;
			int error = QUORATE_AGAIN;

			if (fds[m].revents != 0 || quorate_next_timeout(members[m].client) == 0)
				error = quorate_poll(members[m].client, 0);
			while (error == QUORATE_OK &&
			       (error = quorate_consumer_next(members[m].consumer, 0, &notice)) ==
				       0)
				members[m].held += notice->flags == QUORATE_NOTICE_GAINED ? 1 : -1;
			must(error == QUORATE_AGAIN ? QUORATE_OK : error);
			settled += members[m].held == each;
		}
	}
}

static double append_ms(struct quorate_writer *writer, uint32_t flags, uint64_t offset)
{
	static const char value[100];
	double start_ms = now_ms();

	must(quorate_writer_send(writer,
				 QUORATE_RECORD(.value = value, .value_bytes = sizeof(value),
						.flags = flags | QUORATE_RECORD_PARTITION,
						.offset = offset),
				 -1, NULL));
	must(quorate_writer_flush(writer, -1));
	return now_ms() - start_ms;
}

/** The three operations take turns in one partition, so that they meet the same disk. */
static void measure_latencies(void)
{
	static double times_ms[3][SAMPLES];
	const struct quorate_record *record;
	struct quorate_writer *writer;
	struct member member = {0};

	join(&member, "one", "10000");
	settle(&member, 1, 1);
	must(quorate_writer_open(member.client, "one", NULL, &writer));
	for (uint64_t s = 0; s < SAMPLES; s++) {
		double start_ms;

		times_ms[0][s] = append_ms(writer, QUORATE_RECORD_OFFSET, 2 * s);
		times_ms[1][s] = append_ms(writer, 0, 0);
		must(quorate_consumer_next(member.consumer, -1, &record));
		must(quorate_consumer_next(member.consumer, -1, &record));
		start_ms = now_ms();
		must(quorate_consumer_commit(member.consumer, -1));
		times_ms[2][s] = now_ms() - start_ms;
	}
	report("a plain append", times_ms[1], SAMPLES);
	report("a conditional append", times_ms[0], SAMPLES);
	report("a commit", times_ms[2], SAMPLES);
	quorate_close(member.client);
}

static void measure_moves(void)
{
	double times_ms[2][ROUNDS];
	struct member members[2] = {0};

	join(&members[0], "two", "1000");
	settle(members, 1, 2);
	must(quorate_connect(&options, &members[1].client));
	for (int round = 0; round < ROUNDS; round++) {
		double start_ms = now_ms();

		join(&members[1], "two", "1000");
		settle(members, 2, 1);
		times_ms[0][round] = now_ms() - start_ms;
		start_ms = now_ms();
		quorate_consumer_close(members[1].consumer);
		settle(members, 1, 2);
		times_ms[1][round] = now_ms() - start_ms;
	}
	report("from a join to the handover", times_ms[0], ROUNDS);
	report("from a death to the takeover, lease 1000 ms", times_ms[1], ROUNDS);
	quorate_close(members[0].client);
	quorate_close(members[1].client);
}

static void measure_crowd(void)
{
	static struct member members[MEMBERS];
	double times_ms[4];

	for (int m = 0; m < MEMBERS; m++)
		must(quorate_connect(&options, &members[m].client));
	for (int round = 0; round < 4; round++) {
		double start_ms = now_ms();

		for (int m = 0; m < MEMBERS; m++)
			join(&members[m], "wide", "30000");
		settle(members, MEMBERS, WIDE / MEMBERS);
		times_ms[round] = now_ms() - start_ms;
		for (int m = 0; m < MEMBERS; m++)
			leave(&members[m]);
	}
	report("100 members settle on 1,000 new partitions", times_ms, 1);
	report("100 members settle on them again", times_ms + 1, 3);
}

int main(int argc, char **argv)
{
	if (argc != 3)
		return 2;
	options = (struct quorate_options){.endpoints = argv[1], .cluster = argv[2]};
	measure_latencies();
	measure_moves();
	measure_crowd();
	return 0;
}
