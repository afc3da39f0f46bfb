/*
 * One call at a time in C, for `scripts/bench callers`: a caller's command, or a plain append. It
 * prints when each began and ended, in ns. With `serve`, it is an instance that does no work.
 *
 * Usage: calls ENDPOINTS CLUSTER serve|command|append [MILLISECONDS]
 */
#include <quorate_machines.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static const char value[100];

static void check(int error)
{
	if (error != QUORATE_OK)
		_Exit(fprintf(stderr, "calls: %s\n", quorate_reason()) != 0);
}

static long long now_ns(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000000000LL + now.tv_nsec;
}

static void serve(struct quorate_machine *machine)
{
	for (const struct quorate_event *event;;) {
		check(quorate_machine_next(machine, -1, &event));
		if (event->kind == QUORATE_EVENT_APPLY)
			check(quorate_machine_reply(machine, NULL, 0));
		if (event->kind == QUORATE_EVENT_SAVE)
			quorate_machine_end_save(machine, true);
	}
}

static void submit(struct quorate_machine *caller)
{
	const struct quorate_event *event;

	check(quorate_machine_submit(
		caller, QUORATE_COMMAND(.data = value, .size_bytes = sizeof(value)), -1, NULL));
	check(quorate_machine_next(caller, -1, &event));
	check(event->error);
}

static void append(struct quorate_writer *writer)
{
	check(quorate_writer_send(
		writer, QUORATE_RECORD(.value = value, .value_bytes = sizeof(value)), -1, NULL));
	check(quorate_writer_flush(writer, -1));
}

int main(int argc, char **argv)
{
	struct quorate_machine *machine = NULL;
	struct quorate_writer *writer = NULL;
	struct quorate_client *client;

	if (argc < 4)
		return 2;
	check(quorate_connect(&(struct quorate_options){.endpoints = argv[1], .cluster = argv[2]},
			      &client));
	if (strcmp(argv[3], "append") == 0) {
		check(quorate_writer_open(client, "demo", NULL, &writer));
	} else {
		check(quorate_machine_open(client, "bare",
					   QUORATE_LIST("caller", argc == 4 ? "no" : "yes"),
					   &machine));
	}
	if (argc == 4)
		serve(machine);
	for (long long began_ns = now_ns(), sent_ns = 0;
	     sent_ns < strtoll(argv[4], NULL, 10) * 1000000; sent_ns = now_ns() - began_ns) {
		if (writer != NULL) {
			append(writer);
		} else {
			submit(machine);
		}
		printf("%lld %lld\n", sent_ns, now_ns() - began_ns);
	}
	quorate_close(client);
	return 0;
}
