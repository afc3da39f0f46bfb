/*
 * Measures transactions through libquorate. Each appends one record to the log orders and one to
 * the log payments.
 *
 * Usage: transactions-bench ENDPOINTS CLUSTER [TRANSACTORS RATE SECONDS]
 *
 * The short form prints latencies, for `scripts/bench groups`. The long form is the load of
 * `scripts/bench peers`: it works and prints like tests/bench/peers/load.go, with a lane for each
 * transactor. A RATE above 0 is an open loop of the first transactor.
 */
#include <quorate_transactions.h>

#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/system/stopwatch.h"

#define SAMPLES 1001
#define ROUNDS 9
#define LANES_MAX 256
#define PAUSE_US 2000
#define PATIENCE_MS 30000

/** The value of a record. */
struct stamp {
	uint64_t process, lane, number;
	double sent_ms;
	uint8_t padding[32];
};

struct lane {
	struct quorate_transactor *transactor;
	struct stamp stamp; /* of the running transaction, or else of the next one */
	bool is_running;
};

enum operation { APPEND, TWO_APPENDS, TRANSACTION, OPERATIONS };

static const char *const logs[] = {"orders", "payments"};
static struct quorate_options options;
static struct quorate_client *client;
static struct quorate_writer *writers[2];
static struct lane lanes[LANES_MAX];

static void require(bool holds, const char *complaint)
{
	if (holds)
		return;
	(void)fprintf(stderr, "%s\n", complaint);
	_Exit(1);
}

static void connect_lanes(size_t count)
{
	must(quorate_connect(&options, &client));
	for (size_t l = 0; l < count; l++) {
		lanes[l] = (struct lane){.stamp = {.process = (uint64_t)getpid(), .lane = l}};
		must(quorate_transactor_open(client, NULL, &lanes[l].transactor));
	}
}

/** Commit the lane's transaction, and begin one first if none runs. Returns false for AGAIN. */
static bool transact(struct lane *lane, int timeout_ms)
{
	const struct quorate_record *record =
		QUORATE_RECORD(.value = &lane->stamp, .value_bytes = sizeof(lane->stamp));
	int error;

	if (!lane->is_running) {
		lane->stamp.sent_ms = now_ms();
		must(quorate_transaction_begin(lane->transactor, -1));
		must(quorate_transaction_send(lane->transactor, logs[0], record, -1));
		must(quorate_transaction_send(lane->transactor, logs[1], record, -1));
	}
	error = quorate_transaction_commit(lane->transactor, timeout_ms);
	lane->is_running = error == QUORATE_AGAIN;
	must(lane->is_running ? QUORATE_OK : error);
	lane->stamp.number += !lane->is_running;
	return !lane->is_running;
}

/** Returns false at the consumer's end. */
static bool next_stamp(struct quorate_consumer *consumer, struct stamp *ret_stamp)
{
	const struct quorate_record *record;
	int error = quorate_consumer_next(consumer, PATIENCE_MS, &record);

	require(error != QUORATE_AGAIN, "a record did not become visible");
	must(error);
	if (record == NULL)
		return false;
	require(record->value_bytes == sizeof(*ret_stamp), "a record has the wrong size");
	memcpy(ret_stamp, record->value, sizeof(*ret_stamp));
	return true;
}

/* ---- latencies ---- */

static double operate_ms(enum operation operation)
{
	const struct stamp stamp = {.sent_ms = now_ms()};
	const struct quorate_record *record =
		QUORATE_RECORD(.value = &stamp, .value_bytes = sizeof(stamp));
	int count = operation == TWO_APPENDS ? 2 : operation == APPEND;

	if (operation == TRANSACTION)
		(void)transact(lanes, -1);
	for (int w = 0; w < count; w++)
		must(quorate_writer_send(writers[w], record, -1, NULL));
	for (int w = 0; w < count; w++)
		must(quorate_writer_flush(writers[w], -1));
	return now_ms() - stamp.sent_ms;
}

/** The operations take turns, so that they meet the same disk. None inherits another's writes. */
static void measure_latencies(bool is_isolated)
{
	static const char *const names[] = {"  a plain append", "  two parallel appends",
					    "  a transaction"};
	static double times_ms[OPERATIONS][SAMPLES];

	for (int s = 0; s < SAMPLES; s++) {
		for (enum operation o = APPEND; o < OPERATIONS; o++) {
			if (is_isolated)
				(void)usleep(PAUSE_US);
			for (int repeat = is_isolated ? 1 : 4; repeat > 0; repeat--)
				times_ms[o][s] = operate_ms(o);
			must(quorate_transactor_settle(lanes->transactor, -1));
		}
	}
	puts(is_isolated ? "after a pause" : "back to back");
	for (enum operation o = APPEND; o < OPERATIONS; o++)
		report(names[o], times_ms[o], SAMPLES);
}

static struct quorate_consumer *follow(const char *log)
{
	struct quorate_consumer *consumer;

	must(quorate_consumer_open(client, log, QUORATE_LIST("from", "end", "follow", "yes"),
				   &consumer));
	must(quorate_consumer_ready(consumer, -1));
	return consumer;
}

/** The time from the sending of the consumer's next record until the consumer has that record. */
static double delivery_ms(struct quorate_consumer *consumer)
{
	struct stamp stamp = {0};

	require(next_stamp(consumer, &stamp), "a follower has ended");
	return now_ms() - stamp.sent_ms;
}

static void measure_visibility(void)
{
	static double times_ms[3][SAMPLES];
	struct quorate_consumer *consumer = follow(logs[0]);

	for (int s = 0; s < SAMPLES; s++) {
		times_ms[0][s] = operate_ms(APPEND);
		times_ms[1][s] = delivery_ms(consumer);
		(void)transact(lanes, -1);
		times_ms[2][s] = delivery_ms(consumer);
		must(quorate_transactor_settle(lanes->transactor, -1));
	}
	puts("with a waiting reader");
	report("  a plain append", times_ms[0], SAMPLES);
	report("  a plain append, until it is read", times_ms[1], SAMPLES);
	report("  a transaction, until it is read", times_ms[2], SAMPLES);
	quorate_consumer_close(consumer);
}

/** Open the sessions with one transaction, send the PREPAREs of a second one, and die. */
static void die_prepared(void)
{
	connect_lanes(1);
	(void)transact(lanes, -1);
	must(quorate_transactor_settle(lanes->transactor, -1));
	(void)transact(lanes, 0);
	must(quorate_poll(client, 0));
	(void)raise(SIGKILL);
}

static void measure_resolution(void)
{
	struct quorate_consumer *consumers[] = {follow(logs[0]), follow(logs[1])};
	double times_ms[ROUNDS];

	for (int round = 0; round < ROUNDS; round++) {
		pid_t child = fork();

		require(child >= 0, "fork has failed");
		if (child == 0)
			die_prepared();
		for (int r = 0; r < 4; r++)
			times_ms[round] = delivery_ms(consumers[r % 2]);
		(void)waitpid(child, NULL, 0);
	}
	report("  a killed client's, until both are read", times_ms, ROUNDS);
}

/* ---- a load ---- */

/** The log must show each committed record of this process once, and each lane's in order. */
static void verify(const char *log, size_t count)
{
	uint64_t found[LANES_MAX] = {0};
	struct quorate_consumer *consumer;
	struct stamp stamp;

	must(quorate_consumer_open(client, log, QUORATE_LIST("isolation", "committed"), &consumer));
	while (next_stamp(consumer, &stamp)) {
		require(stamp.process != lanes->stamp.process ||
				(stamp.lane < count && stamp.number == found[stamp.lane]++),
			"a record is missing, changed or there twice");
	}
	for (size_t l = 0; l < count; l++)
		require(found[l] == lanes[l].stamp.number, "a lane's last records are missing");
	quorate_consumer_close(consumer);
}

static void print_times(double began_ms, double sent_ms)
{
	printf("%.0f %.0f\n", (sent_ms - began_ms) * 1e6, (now_ms() - began_ms) * 1e6);
}

static void run_closed_loop(size_t count, double length_ms)
{
	const double began_ms = now_ms();

	for (bool is_busy = true; is_busy;) {
		is_busy = false;
		for (struct lane *lane = lanes; lane < lanes + count; lane++) {
			while ((lane->is_running || now_ms() < began_ms + length_ms) &&
			       transact(lane, 0))
				print_times(began_ms, lane->stamp.sent_ms);
			is_busy |= lane->is_running;
		}
		must(quorate_poll(client, is_busy ? 100 : 0));
	}
}

/** The latency of a transaction that is late counts from when it was due. */
static void run_open_loop(double rate, double length_ms)
{
	const double began_ms = now_ms();

	for (int n = 0; n * 1e3 / rate < length_ms; n++) {
		const double due_ms = began_ms + n * 1e3 / rate;
		const bool is_late = now_ms() > due_ms;

		while (now_ms() < due_ms)
			must(quorate_poll(client, 1));
		(void)transact(lanes, -1);
		print_times(began_ms, is_late ? due_ms : lanes->stamp.sent_ms);
	}
}

static void run_load(size_t count, double rate, double length_ms)
{
	for (size_t l = 0; l < count; l++)
		(void)transact(&lanes[l], -1); /* opens the sessions */
	if (rate > 0) {
		run_open_loop(rate, length_ms);
	} else {
		run_closed_loop(count, length_ms);
	}
	for (size_t l = 0; l < count; l++)
		must(quorate_transactor_settle(lanes[l].transactor, -1));
	verify(logs[0], count);
	verify(logs[1], count);
}

int main(int argc, char **argv)
{
	size_t count = argc == 6 ? strtoul(argv[3], NULL, 10) : 1;

	if ((argc != 3 && argc != 6) || count == 0 || count > LANES_MAX)
		return 2;
	options = (struct quorate_options){.endpoints = argv[1], .cluster = argv[2]};
	connect_lanes(count);
	if (argc == 6) {
		run_load(count, strtod(argv[4], NULL), strtod(argv[5], NULL) * 1e3);
		return 0;
	}
	for (int w = 0; w < 2; w++)
		must(quorate_writer_open(client, logs[w], NULL, &writers[w]));
	measure_latencies(false);
	measure_latencies(true);
	measure_visibility();
	measure_resolution();
	return 0;
}
