/*
 * A client of quorate_connect, which no signal interrupts: it makes the basic calls while signals
 * arrive all the time. Arguments: ENDPOINTS CLUSTER LOG PARTITION, which must be empty.
 */
#include "dataplane/client/quorate.h"
#include "tests/system/library/program.h"

#define WAITED 50
#define RECORDS 5000

static volatile sig_atomic_t signals;

static void on_signal(int number)
{
	(void)number;
	signals++;
}

static void on_done(void *user, uint64_t sequence, uint32_t count, uint64_t offset, int error)
{
	uint64_t *done = user;

	EXPECT(error, QUORATE_OK);
	EXPECT(sequence, *done);
	EXPECT(offset, *done);
	*done += count;
}

static void append(struct quorate_client *client, const char *log, uint32_t partition)
{
	uint64_t done = 0;
	const struct quorate_producer_options options = {.on_done = on_done, .user = &done};
	struct quorate_producer *producer;
	uint64_t number;

	EXPECT(quorate_producer_open(client, "none", 0, NULL, &producer), QUORATE_NOT_FOUND);
	EXPECT(quorate_producer_open(client, log, partition, &options, &producer), QUORATE_OK);
	for (uint64_t i = 0; i < WAITED; i++) {
		EXPECT(quorate_append_wait(producer, record(i), RECORD_BYTES, &number), QUORATE_OK);
		EXPECT(number, i);
	}
	for (uint64_t i = WAITED; i < RECORDS; i++) {
		EXPECT(quorate_append(producer, record(i), RECORD_BYTES, &number), QUORATE_OK);
		EXPECT(number, i);
	}
	EXPECT(quorate_pending(producer), RECORDS - WAITED);
	EXPECT(quorate_next_timeout(client), 0);
	EXPECT(quorate_flush(producer), QUORATE_OK);
	EXPECT(done, RECORDS);
	quorate_producer_close(producer);
}

static void read_back(struct quorate_client *client, const char *log, uint32_t partition)
{
	uint64_t count = 0;
	struct quorate_reader_options options = {.on_batch = count_records, .user = &count};
	struct quorate_reader *reader;
	uint64_t start;
	int error;

	EXPECT(quorate_tail(client, log, partition, &start, &options.until), QUORATE_OK);
	EXPECT(options.until, RECORDS);
	EXPECT(quorate_reader_open(client, "none", 0, &options, &reader), QUORATE_NOT_FOUND);
	EXPECT(quorate_reader_open(client, log, partition, &options, &reader), QUORATE_OK);
	quorate_reader_pause(reader, true);
	EXPECT(quorate_poll(client, 10), QUORATE_OK);
	EXPECT(count, 0);
	quorate_reader_pause(reader, false);
	EXPECT(quorate_reader_drain(reader), QUORATE_OK);
	EXPECT(quorate_reader_done(reader, &error), true);
	EXPECT(error, QUORATE_OK);
	EXPECT(quorate_reader_next(reader), RECORDS);
	EXPECT(quorate_reader_start(reader), 0);
	EXPECT(count, RECORDS);
	quorate_reader_close(reader);
}

int main(int argc, char **argv)
{
	struct quorate_description description;
	struct quorate_client *client;
	size_t partitions = 0;

	EXPECT(argc, 5);
	signal_every(200, on_signal);
	EXPECT(quorate_connect(&(struct quorate_options){.endpoints = argv[1], .cluster = argv[2]},
			       &client),
	       QUORATE_OK);
	EXPECT(quorate_fd(client) >= 0, true);
	EXPECT(quorate_describe(client, &description), QUORATE_OK);
	for (size_t i = 0; i < description.partition_count; i++)
		partitions += strcmp(description.partitions[i].log, argv[3]) == 0;
	append(client, argv[3], (uint32_t)strtoul(argv[4], NULL, 10));
	read_back(client, argv[3], (uint32_t)strtoul(argv[4], NULL, 10));
	quorate_close(client);
	EXPECT(signals != 0, true);
	(void)printf("%zu partitions; %s\n", partitions, quorate_strerror(QUORATE_NO_MEMORY));
	return 0;
}
