/*
 * quorate_records.h from the command line, for records.py and upgrade.py.
 *
 *	records-driver write|read|measure LOG [NAME=VALUE]...
 *
 * A name is a setting of the writer or consumer, `client.` and one of the client, or `test.` and:
 *
 *	loop      1: never wait inside the library, as an event loop
 *	callback  1: take results by callback
 *	many      records in one call of quorate_consumer_fetch; 0: quorate_consumer_next
 *	count     stop after so many records
 *	hold      1: wait for input after the first record read; take results only at a flush
 *	late      N: poll N - 1 times after opening a consumer, and then wait for input
 *
 * `write` reads the lines "flush", "resume", "reopen" and "PARTITION KEY TIMESTAMP VALUE [NAME
 * VALUE]...". A text is "=" and its bytes, "*N" for N times x, or "-" for none. `read` prints texts
 * the same way.
 */
#include <inttypes.h>
#include <poll.h>
#include <quorate_records.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define WORDS_MAX 600
#define MANY_MAX 1000
#define FILLER_BYTES (5u << 20)

static struct quorate_client *client;
static const char *settings[WORDS_MAX];
static char filler[FILLER_BYTES];
static uint64_t loop, callback, many, count = UINT64_MAX, hold, late;

static uint64_t number(const char *text)
{
	return strtoull(text, NULL, 10);
}

static void say(const char *what, int error)
{
	printf("%s %d %s\n", what, error, error == QUORATE_OK ? "" : quorate_reason());
	(void)fflush(stdout);
}

static int patience(void)
{
	return loop != 0 ? 0 : -1;
}

/** Whether to repeat a call that returned `error`; an event loop waits here. */
static bool again(int error)
{
	struct pollfd readable = {.fd = quorate_fd(client), .events = POLLIN};

	if (error != QUORATE_AGAIN || loop == 0)
		return false;
	(void)poll(&readable, 1, quorate_next_timeout(client));
	return quorate_poll(client, 0) == QUORATE_OK;
}

/* ---- write ---- */

static const char *text_of(const char *word, size_t *ret_bytes)
{
	*ret_bytes = word[0] == '*' ? number(word + 1) : strlen(word + 1);
	if (word[0] == '-')
		return NULL;
	return word[0] == '*' ? filler : word + 1;
}

static void print_result(void *user, const struct quorate_result *result)
{
	(void)user;
	printf("result %" PRIu64 " %" PRIu32 " %" PRIu64 " %" PRId32 " %" PRIu64 "\n",
	       result->sequence, result->partition, result->offset, result->error,
	       result->in_doubt);
}

static void print_results(struct quorate_writer *writer)
{
	struct quorate_result results[16] = {{.size = sizeof(*results)}};
	size_t taken;

	while (quorate_writer_results(writer, results, 16, 0, &taken) == QUORATE_OK && taken != 0) {
		for (size_t i = 0; i < taken; i++)
			print_result(NULL, &results[i]);
	}
}

static void send_line(struct quorate_writer *writer, char *line)
{
	static struct quorate_header headers[WORDS_MAX / 2];
	struct quorate_record record = {.size = sizeof(record), .headers = headers};
	const char *words[WORDS_MAX];
	size_t word_count = 0;
	int error;

	while (line != NULL && word_count < WORDS_MAX)
		words[word_count++] = strsep(&line, " ");
	if (word_count < 4)
		abort();
	record.flags = words[0][0] != '-' ? QUORATE_RECORD_PARTITION : 0;
	record.partition = (uint32_t)number(words[0]);
	record.key = text_of(words[1], &record.key_bytes);
	record.timestamp_ns = number(words[2]);
	record.value = text_of(words[3], &record.value_bytes);
	for (size_t i = 4; i + 1 < word_count; i += 2) {
		struct quorate_header *header = &headers[record.header_count++];

		header->name = text_of(words[i], &header->name_bytes);
		header->value = text_of(words[i + 1], &header->value_bytes);
	}
	do {
		error = quorate_writer_send(writer, &record, patience(), NULL);
		if (hold == 0)
			print_results(writer);
	} while (again(error) || (error == QUORATE_BUSY && hold == 0));
	if (error != QUORATE_OK)
		say("refused", error);
}

static void flush(struct quorate_writer *writer)
{
	int error;

	while (again(error = quorate_writer_flush(writer, patience())))
		continue;
	print_results(writer);
	say("flushed", error);
}

static int open_writer(const char *log, struct quorate_writer **ret_writer)
{
	int error = quorate_writer_open(client, log, settings, ret_writer);

	if (error == QUORATE_OK && callback != 0)
		quorate_writer_on_result(*ret_writer, print_result, NULL);
	return error;
}

static int write_log(const char *log)
{
	static char line[1 << 16];
	struct quorate_writer *writer;
	int error = open_writer(log, &writer);

	while (error == QUORATE_OK && fgets(line, sizeof(line), stdin) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		if (strcmp(line, "flush") == 0) {
			flush(writer);
		} else if (strcmp(line, "resume") == 0) {
			quorate_writer_resume(writer);
		} else if (strcmp(line, "reopen") == 0) {
			quorate_writer_close(writer);
			error = open_writer(log, &writer);
		} else {
			send_line(writer, line);
		}
	}
	if (error == QUORATE_OK)
		flush(writer);
	return error;
}

/* ---- read ---- */

static void print_text(const void *text, size_t size_bytes)
{
	if (text == NULL) {
		printf(" -");
	} else if (size_bytes > 100 && memcmp(text, filler, size_bytes) == 0) {
		printf(" *%zu", size_bytes);
	} else {
		printf(" =%.*s", (int)size_bytes, (const char *)text);
	}
}

static void print_record(const struct quorate_record *record)
{
	if ((record->flags & QUORATE_RECORD_OPAQUE) != 0)
		printf("opaque %" PRIu64 " %" PRIu64 "\n", record->offset, record->count);
	printf("record %" PRIu32 " %" PRIu64 " %" PRIu64, record->partition, record->offset,
	       record->append_time_ns);
	print_text(record->key, record->key_bytes);
	printf(" %" PRIu64, record->timestamp_ns);
	print_text(record->value, record->value_bytes);
	for (size_t i = 0; i < record->header_count; i++) {
		print_text(record->headers[i].name, record->headers[i].name_bytes);
		print_text(record->headers[i].value, record->headers[i].value_bytes);
	}
	printf("\n");
	if (count != UINT64_MAX) /* a test may watch a follower */
		(void)fflush(stdout);
}

/** Print the records of one call. */
static int take(struct quorate_consumer *consumer, size_t *ret_taken)
{
	static struct quorate_record array[MANY_MAX] = {{.size = sizeof(*array)}};
	const struct quorate_record *records = array;
	int error;

	if (many != 0) {
		error = quorate_consumer_fetch(consumer, array, many < count ? many : count,
					       patience(), ret_taken);
	} else {
		error = quorate_consumer_next(consumer, patience(), &records);
		*ret_taken = records != NULL;
	}
	if (loop != 0 && error == QUORATE_OK)
		error = quorate_poll(client, 0); /* borrowed records outlast it */
	for (size_t i = 0; error == QUORATE_OK && i < *ret_taken; i++)
		print_record(&records[i]);
	return error;
}

static int read_log(const char *log)
{
	struct quorate_position at = {.size = sizeof(at)};
	struct quorate_consumer *consumer;
	int error = quorate_consumer_open(client, log, settings, &consumer);
	size_t taken = 1;

	if (error != QUORATE_OK)
		return error;
	for (uint64_t i = 1; i < late; i++)
		(void)quorate_poll(client, 100);
	if (late != 0) {
		say("holding", error);
		(void)getchar();
	}
	while (again(error = quorate_consumer_ready(consumer, patience())))
		continue;
	say("ready", error);
	for (; error == QUORATE_OK && taken != 0 && count != 0; count -= taken) {
		while (again(error = take(consumer, &taken)))
			continue;
		if (hold != 0) {
			say("holding", error);
			(void)getchar();
			hold = 0;
		}
	}
	say("ended", error);
	for (size_t i = 0; quorate_consumer_position(consumer, i, &at) == QUORATE_OK; i++) {
		printf("position %" PRIu32 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64
		       " %" PRId32 "\n",
		       at.partition, at.next, at.start, at.end, at.skipped, at.error);
	}
	return QUORATE_OK;
}

/* ---- measure: `count` records of 100 bytes in each of three ways ---- */

static double seconds(clockid_t clock)
{
	struct timespec now;

	(void)clock_gettime(clock, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static int append_plainly(const char *log)
{
	struct quorate_producer *producer = NULL;
	int error = quorate_producer_open(client, log, 0, NULL, &producer);

	for (uint64_t i = 0; i < count && error == QUORATE_OK;) {
		error = quorate_append(producer, filler, 100, NULL);
		i += error == QUORATE_OK;
		if (error == QUORATE_AGAIN)
			error = quorate_poll(client, -1);
	}
	error = error == QUORATE_OK ? quorate_flush(producer) : error;
	quorate_producer_close(producer);
	return error;
}

static int send_all(const char *log, size_t key_bytes)
{
	struct quorate_writer *writer = NULL;
	int error = quorate_writer_open(client, log, settings, &writer);
	struct quorate_record record = {.size = sizeof(record),
					.value = filler,
					.value_bytes = 100 - key_bytes,
					.key_bytes = key_bytes};

	for (uint64_t i = 0; i < count && error == QUORATE_OK; i++) {
		record.key = key_bytes != 0 ? &i : NULL;
		error = quorate_writer_send(writer, &record, -1, NULL);
	}
	error = error == QUORATE_OK ? quorate_writer_flush(writer, -1) : error;
	quorate_writer_close(writer);
	return error;
}

static int measure(const char *log)
{
	static const char *const ways[] = {"quorate_append", "writer", "writer with keys"};
	int error = QUORATE_OK;

	for (size_t way = 0; way < 3 && error == QUORATE_OK; way++) {
		double wall = seconds(CLOCK_MONOTONIC);
		double cpu = seconds(CLOCK_PROCESS_CPUTIME_ID);

		error = way == 0 ? append_plainly(log)
				 : send_all(log, (way - 1) * sizeof(uint64_t));
		printf("measured %s: %.0f records/s, %.0f ns of CPU a record\n", ways[way],
		       (double)count / (seconds(CLOCK_MONOTONIC) - wall),
		       (seconds(CLOCK_PROCESS_CPUTIME_ID) - cpu) * 1e9 / (double)count);
	}
	return error;
}

/* ---- the program ---- */

static int take_argument(struct quorate_config *config, char *value)
{
	static size_t setting_count;
	static const char *const names[] = {"loop", "callback", "many", "count", "hold", "late"};
	uint64_t *const options[] = {&loop, &callback, &many, &count, &hold, &late};
	const char *name = strsep(&value, "=");

	if (value == NULL || setting_count + 2 >= WORDS_MAX)
		return QUORATE_CONFIG;
	if (strncmp(name, "client.", strlen("client.")) == 0)
		return quorate_config_set(config, name + strlen("client."), value);
	for (size_t i = 0; strncmp(name, "test.", strlen("test.")) == 0 && i < 6; i++) {
		if (strcmp(name + strlen("test."), names[i]) == 0) {
			*options[i] = number(value);
			return many <= MANY_MAX ? QUORATE_OK : QUORATE_CONFIG;
		}
	}
	settings[setting_count++] = name;
	settings[setting_count++] = value;
	return QUORATE_OK;
}

static void print_peak_memory(void)
{
	FILE *status = fopen("/proc/self/status", "re");
	char line[256];

	while (status != NULL && fgets(line, sizeof(line), status) != NULL) {
		if (strncmp(line, "VmHWM:", strlen("VmHWM:")) == 0)
			printf("peak %" PRIu64 "\n", number(line + strlen("VmHWM:")) << 10);
	}
	if (status != NULL)
		(void)fclose(status);
}

static void ignore(int signal)
{
	(void)signal;
}

int main(int argc, char **argv)
{
	struct quorate_config *config = NULL;
	int error = argc >= 3 ? quorate_config_create(&config) : QUORATE_CONFIG;

	memset(filler, 'x', sizeof(filler));
	(void)signal(SIGUSR1, ignore);
	for (int i = 3; i < argc && error == QUORATE_OK; i++)
		error = take_argument(config, argv[i]);
	if (error == QUORATE_OK)
		error = quorate_connect_config(config, &client);
	if (error == QUORATE_OK && strcmp(argv[1], "measure") == 0) {
		error = measure(argv[2]);
	} else if (error == QUORATE_OK) {
		error = strcmp(argv[1], "write") == 0 ? write_log(argv[2]) : read_log(argv[2]);
	}
	say("exit", error);
	print_peak_memory();
	quorate_close(client); /* which closes the writer or consumer */
	quorate_config_destroy(config);
	return 0;
}
