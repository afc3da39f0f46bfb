/*
 * A replicated key-value store, with snapshots and failover. Start any number of copies:
 *
 *	quorate machine create store
 *	store                  # runs an instance, which keeps the log short
 *	store KEY [VALUE]      # joins, sets the key if there is a value, and prints the key's value
 */
#include <quorate_machines.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct pair {
	char key[32], value[96];
} pairs[1024];

static void check(int error)
{
	if (error != QUORATE_OK)
		_Exit(fprintf(stderr, "store: %s\n", quorate_reason()) != 0);
}

/** The key's pair, or else a free one. If the store is full, the last pair is replaced. */
static struct pair *find(const char *key)
{
	struct pair *pair = pairs;

	while (pair < &pairs[1023] && pair->key[0] != '\0' && strncmp(pair->key, key, 32) != 0)
		pair++;
	return pair;
}

static void load(struct quorate_machine *machine)
{
	const void *piece = NULL;
	size_t size = 0;

	/* If the snapshot is abandoned, another LOAD follows. */
	for (size_t at = 0; quorate_machine_load(machine, -1, &piece, &size) == QUORATE_OK &&
			    size != 0 && size <= sizeof(pairs) - at;
	     at += size)
		memcpy((char *)pairs + at, piece, size);
}

int main(int argc, char **argv)
{
	const struct quorate_event *event = &(struct quorate_event){0};
	struct quorate_machine *machine = NULL;
	struct quorate_client *client = NULL;
	struct pair own = {0};
	const struct quorate_command command = {sizeof(command), &own, sizeof(own), NULL, 0};

	check(quorate_connect(&(struct quorate_options){0}, &client));
	check(quorate_machine_open(client, "store", (const char *[]){"program", "store", NULL},
				   &machine));
	(void)snprintf(own.key, sizeof(own.key), "%s", argc > 1 ? argv[1] : "");
	(void)snprintf(own.value, sizeof(own.value), "%s", argc > 2 ? argv[2] : "");
	if (argc == 2)
		(void)quorate_machine_sync(machine);
	if (argc > 2)
		check(quorate_machine_submit(machine, &command, -1, NULL));
	while (event->ticket == 0) {
		check(quorate_machine_next(machine, -1, &event));
		if (event->kind == QUORATE_EVENT_APPLY && event->size_bytes == sizeof(own))
			memcpy(find(event->data), event->data, sizeof(own));
		if (event->kind == QUORATE_EVENT_LOAD)
			load(machine);
		if (event->kind == QUORATE_EVENT_SAVE) { /* A failed save brings a warning. */
			int error = quorate_machine_save(machine, pairs, sizeof(pairs), -1, NULL);

			quorate_machine_end_save(machine, error == QUORATE_OK);
		}
		if (event->error != QUORATE_OK)
			(void)fprintf(stderr, "store: %s\n", (const char *)event->data);
	}
	check(event->error);
	(void)printf("%.96s\n", find(own.key)->value);
	check(quorate_machine_leave(machine, -1));
	quorate_close(client);
}
