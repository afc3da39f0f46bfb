/*
 * A new program that repeats every interrupted call, while signals arrive all the time.
 * Arguments: ENDPOINTS CLUSTER LOG PARTITION, which must be empty.
 */
#include "tests/system/library/program.h"

#define WAITED 200
#define RECORDS 50000
#define TRIES_MAX 1000000

static unsigned interruptions;
static volatile sig_atomic_t signals;

#define REPEAT(call)                                                                               \
	do {                                                                                       \
		int result;                                                                        \
		while ((result = (call)) == QUORATE_INTERRUPTED)                                   \
			EXPECT(++interruptions < TRIES_MAX, true);                                 \
		expect(result, QUORATE_OK, #call, __LINE__);                                       \
	} while (0)

static void on_signal(int number)
{
	(void)number;
	signals++;
}

static void append(struct quorate_client *client, const char *log, uint32_t partition)
{
	struct quorate_producer *producer;
	uint64_t offset;

	REPEAT(quorate_producer_open(client, log, partition, NULL, &producer));
	interruptions = 0;
	for (uint64_t i = 0; i < WAITED; i++) {
		REPEAT(quorate_append_wait(producer, record(i), RECORD_BYTES, &offset));
		EXPECT(offset, i);
	}
	EXPECT(interruptions != 0, true);
	for (uint64_t i = WAITED; i < RECORDS; i++) {
		while (quorate_append(producer, record(i), RECORD_BYTES, NULL) == QUORATE_AGAIN)
			EXPECT(quorate_poll(client, -1), QUORATE_OK);
	}
	REPEAT(quorate_flush(producer));
}

/** The signal arrives while the library works, and not while it sleeps. */
static void count_and_signal(void *user, const struct quorate_batch *batch)
{
	if (batch->offset == 0)
		EXPECT(raise(SIGALRM), 0);
	count_records(user, batch);
}

static void read_back(struct quorate_client *client, const char *log, uint32_t partition)
{
	uint64_t count = 0;
	struct quorate_reader_options options = {
		.on_batch = count_and_signal, .user = &count, .read_bytes = 4096};
	struct quorate_reader *reader;
	uint64_t start;

	/* These start again after each signal, so they need a longer pause between two. */
	signal_every(100000, on_signal);
	REPEAT(quorate_tail(client, log, partition, &start, &options.until));
	EXPECT(options.until, RECORDS);
	REPEAT(quorate_reader_open(client, log, partition, &options, &reader));

	signal_every(0, on_signal);
	signals = 0;
	EXPECT(quorate_reader_drain(reader), QUORATE_INTERRUPTED);
	EXPECT(signals, 1);
	EXPECT(count < RECORDS, true);
	signal_every(200, on_signal);
	REPEAT(quorate_reader_drain(reader));
	EXPECT(count, RECORDS);
}

int main(int argc, char **argv)
{
	struct quorate_config *config;
	struct quorate_client *client;

	EXPECT(argc, 5);
	EXPECT(quorate_config_create(&config), QUORATE_OK);
	EXPECT(quorate_config_set(config, "endpoints", argv[1]), QUORATE_OK);
	EXPECT(quorate_config_set(config, "cluster", argv[2]), QUORATE_OK);
	signal_every(100, on_signal);
	EXPECT(quorate_connect_async(config, &client), QUORATE_OK);
	quorate_config_destroy(config);
	REPEAT(quorate_connect_wait(client, -1));
	append(client, argv[3], (uint32_t)strtoul(argv[4], NULL, 10));
	read_back(client, argv[3], (uint32_t)strtoul(argv[4], NULL, 10));
	quorate_close(client);
	return 0;
}
