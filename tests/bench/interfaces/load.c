/* The loads through libquorate. README.md describes the arguments and the output. */
#include "dataplane/client/quorate_machines.h"
#include "dataplane/client/quorate_transactions.h"
#include "tests/system/stopwatch.h"

#include <string.h>

enum { KEY_AT = 6, KEY_BYTES = 8, TRANSACTION_RECORDS = 10 };

static struct quorate_client *client;
static const char *log_name;
static struct quorate_record *records;
static size_t record_count, handled_count, handled_bytes;

static void tally(size_t size_bytes)
{
	handled_count++;
	handled_bytes += size_bytes;
}

static void read_file(const char *path, bool is_keyed)
{
	FILE *file = fopen(path, "re");
	char *line = NULL;
	size_t capacity = 0;
	ssize_t size_bytes;

	if (!file)
		abort();
	while ((size_bytes = getline(&line, &capacity, file)) > 0) {
		records = reallocarray(records, record_count + 1, sizeof(*records));
		if (!records)
			abort();
		records[record_count++] =
			*QUORATE_RECORD(.value = line, .value_bytes = (size_t)size_bytes - 1,
					.key = is_keyed ? line + KEY_AT : NULL,
					.key_bytes = is_keyed ? KEY_BYTES : 0);
		line = NULL;
	}
	free(line);
	(void)fclose(file);
}

static void append(void)
{
	static struct quorate_writer *writer;

	if (!writer)
		must(quorate_writer_open(client, log_name, NULL, &writer));
	for (size_t i = 0; i < record_count; i++) {
		must(quorate_writer_send(writer, &records[i], -1, NULL));
		tally(records[i].value_bytes);
	}
	must(quorate_writer_flush(writer, -1));
}

static void consume(const char *group, const char *since_ns, size_t limit)
{
	struct quorate_consumer *consumer;
	const struct quorate_record *record;

	must(quorate_consumer_open(client, log_name,
				   QUORATE_LIST("group", group, "since_ns", since_ns), &consumer));
	for (size_t i = 0; i < limit; i++) {
		must(quorate_consumer_next(consumer, -1, &record));
		if (!record)
			break;
		tally(record->value_bytes);
	}
	if (*group)
		must(quorate_consumer_leave(consumer, -1));
	quorate_consumer_close(consumer);
}

static void search(const char *since_ns)
{
	for (size_t i = 0; i < record_count; i++)
		consume("", since_ns, 1);
}

static void transact(void)
{
	static struct quorate_transactor *transactor;

	if (!transactor)
		must(quorate_transactor_open(client, NULL, &transactor));
	for (size_t first = 0; first < record_count; first += TRANSACTION_RECORDS) {
		must(quorate_transaction_begin(transactor, -1));
		for (size_t i = first; i < first + TRANSACTION_RECORDS && i < record_count; i++) {
			must(quorate_transaction_send(transactor, log_name, &records[i], -1));
			tally(records[i].value_bytes);
		}
		must(quorate_transaction_commit(transactor, -1));
	}
}

static struct quorate_machine *open_machine(void)
{
	struct quorate_machine *machine;

	must(quorate_machine_open(client, log_name, QUORATE_LIST("candidate", "no"), &machine));
	return machine;
}

/** Handle one event, and return its kind. */
static int step(struct quorate_machine *machine)
{
	const struct quorate_event *event;

	must(quorate_machine_next(machine, -1, &event));
	if (event->kind != QUORATE_EVENT_WARNING)
		must(event->error);
	if (event->kind == QUORATE_EVENT_APPLY)
		tally(event->size_bytes);
	return event->kind;
}

static void submit(void)
{
	static struct quorate_machine *machine;

	if (!machine)
		machine = open_machine();
	for (size_t i = 0; i < record_count; i++) {
		must(quorate_machine_submit(machine,
					    QUORATE_COMMAND(.data = records[i].value,
							    .size_bytes = records[i].value_bytes),
					    -1, NULL));
	}
	while (handled_count < record_count)
		(void)step(machine);
}

static void catch_up(void)
{
	struct quorate_machine *machine = open_machine();

	(void)quorate_machine_sync(machine);
	while (step(machine) != QUORATE_EVENT_SYNCED)
		continue;
	quorate_machine_close(machine);
}

static void run_round(const char *row, const char *line)
{
	if (strcmp(row, "append") == 0)
		append();
	if (strcmp(row, "read") == 0)
		consume("", "", SIZE_MAX);
	if (strcmp(row, "group") == 0)
		consume(line, "", SIZE_MAX);
	if (strcmp(row, "transaction") == 0)
		transact();
	if (strcmp(row, "search") == 0)
		search(line);
	if (strcmp(row, "command") == 0)
		submit();
	if (strcmp(row, "catch-up") == 0)
		catch_up();
}

int main(int argc, char **argv)
{
	char line[64];

	if (argc != 5)
		return 2;
	log_name = argv[2];
	read_file(argv[3], strcmp(argv[4], "keyed") == 0);
	must(quorate_connect(NULL, &client));
	while (scanf("%63s", line) == 1) {
		handled_count = handled_bytes = 0;
		run_round(argv[1], line);
		printf("%zu %zu\n", handled_count, handled_bytes);
		(void)fflush(stdout);
	}
	quorate_close(client);
	return 0;
}
