/*
 * Write three records with keys to a log, and print the log's last three.
 *
 *	cc keyed.c $(pkg-config --cflags --libs quorate) -o keyed
 *	quorate dev -- ./keyed
 *	./keyed 127.0.0.1:7400 dev orders
 *
 * Without arguments, it uses the log "events" of the cluster that `quorate` would use.
 */
#include <inttypes.h>
#include <quorate_records.h>
#include <stdio.h>
#include <string.h>

static int write_orders(struct quorate_client *client, const char *log)
{
	static const char *const orders[][2] = {
		{"ada", "placed"}, {"bob", "placed"}, {"ada", "paid"}};
	const struct quorate_header source = {"source", 6, "example", 7};
	struct quorate_writer *writer = NULL;
	int error = quorate_writer_open(client, log, NULL, &writer);

	/* Records with one key go to one partition, and so stay in order. */
	for (size_t i = 0; i < 3 && error == QUORATE_OK; i++) {
		const struct quorate_record record = {
			.size = sizeof(record),
			.key = orders[i][0],
			.key_bytes = strlen(orders[i][0]),
			.value = orders[i][1],
			.value_bytes = strlen(orders[i][1]),
			.headers = &source,
			.header_count = 1,
		};

		error = quorate_writer_send(writer, &record, -1, NULL);
	}
	if (error == QUORATE_OK)
		error = quorate_writer_flush(writer, -1);
	quorate_writer_close(writer);
	return error;
}

static int print_last(struct quorate_client *client, const char *log)
{
	struct quorate_consumer *consumer = NULL;
	const struct quorate_record *record;
	int error = quorate_consumer_open(client, log, QUORATE_LIST("last", "3", "order", "time"),
					  &consumer);

	while (error == QUORATE_OK) {
		error = quorate_consumer_next(consumer, -1, &record);
		if (error != QUORATE_OK || record == NULL)
			break;
		(void)printf("partition %" PRIu32 " offset %" PRIu64 ": %.*s %.*s\n",
			     record->partition, record->offset, (int)record->key_bytes,
			     record->key != NULL ? (const char *)record->key : "",
			     (int)record->value_bytes, (const char *)record->value);
	}
	quorate_consumer_close(consumer);
	return error;
}

int main(int argc, char **argv)
{
	const char *log = argc == 4 ? argv[3] : "events";
	struct quorate_options options = {0};
	struct quorate_client *client = NULL;
	int error;

	if (argc == 4) {
		options = (struct quorate_options){.endpoints = argv[1], .cluster = argv[2]};
	} else if (argc != 1) {
		(void)fprintf(stderr, "usage: %s [ENDPOINTS CLUSTER LOG]\n", argv[0]);
		return 2;
	}
	error = quorate_connect(&options, &client);
	if (error == QUORATE_OK)
		error = write_orders(client, log);
	if (error == QUORATE_OK)
		error = print_last(client, log);
	if (error != QUORATE_OK)
		(void)fprintf(stderr, "%s: %s\n", quorate_strerror(error), quorate_reason());
	quorate_close(client);
	return error == QUORATE_OK ? 0 : 1;
}
