/*
 * Append each line of the standard input to a log through a DPDK device. Then read the log from
 * the first of those records, and print it.
 *
 *	cc dpdk_client.c $(pkg-config --cflags --libs quorate-dpdk) -o dpdk_client
 *	seq 1000 | ./dpdk_client -a 0000:3b:00.0 -- events device=0000:3b:00.0 address=10.0.0.9 \
 *		endpoints=10.0.0.1:7100 cluster=prod
 *
 * DPDK's options come before "--". After the log come members of struct quorate_dpdk_options, and
 * settings of quorate_config_set.
 */
#include <quorate_dpdk.h>

#include <rte_eal.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Other text becomes a number that quorate_dpdk_open refuses. */
static uint32_t number_of(const char *text)
{
	char *end;
	unsigned long number = strtoul(text, &end, 10);

	return end != text && *end == '\0' && number < UINT32_MAX ? (uint32_t)number : UINT32_MAX;
}

static int set(struct quorate_dpdk_options *options, struct quorate_config *config, char *argument)
{
	char *value = argument + strcspn(argument, "=");

	if (*value != '\0')
		*value++ = '\0';
	if (strcmp(argument, "link") == 0) {
		options->link = value;
	} else if (strcmp(argument, "device") == 0) {
		options->device = value;
	} else if (strcmp(argument, "address") == 0) {
		options->address = value;
	} else if (strcmp(argument, "gateway") == 0) {
		options->gateway = value;
	} else if (strcmp(argument, "prefix_bits") == 0) {
		options->prefix_bits = number_of(value);
	} else if (strcmp(argument, "vlan") == 0) {
		options->vlan = number_of(value);
	} else {
		return quorate_config_set(config, argument, value);
	}
	return QUORATE_OK;
}

/* Each line is durable before the next one leaves. Sets the offsets that `range` will read. */
static int append_lines(struct quorate_producer *producer, struct quorate_reader_options *range)
{
	int error = QUORATE_OK;
	size_t room_bytes = 0;
	char *line = NULL;
	ssize_t length;

	while ((length = getline(&line, &room_bytes, stdin)) > 0) {
		uint64_t offset;

		length -= line[length - 1] == '\n';
		error = quorate_append_wait(producer, line, (size_t)length, &offset);
		if (error != QUORATE_OK)
			break;
		if (range->until == 0)
			range->from = offset;
		range->until = offset + 1;
	}
	free(line);
	return error;
}

static void print_batch(void *user, const struct quorate_batch *batch)
{
	size_t cursor = 0;
	const void *data;
	size_t size_bytes;

	while (quorate_batch_next(batch, &cursor, &data, &size_bytes)) {
		(void)fwrite(data, 1, size_bytes, user);
		(void)fputc('\n', user);
	}
}

/* Only the first call differs from a program that uses the kernel. */
static int run(const struct quorate_config *config, const struct quorate_dpdk *dpdk,
	       const char *log)
{
	struct quorate_reader_options range = {.on_batch = print_batch, .user = stdout};
	struct quorate_client *client = NULL;
	struct quorate_producer *producer;
	struct quorate_reader *reader = NULL;
	int error = quorate_connect_transport_async(config, quorate_dpdk_transport(dpdk), &client);

	if (error == QUORATE_OK)
		error = quorate_connect_wait(client, -1);
	if (error == QUORATE_OK)
		error = quorate_producer_open(client, log, 0, NULL, &producer);
	if (error == QUORATE_OK)
		error = append_lines(producer, &range);
	if (error == QUORATE_OK && range.until != 0)
		error = quorate_reader_open(client, log, 0, &range, &reader);
	if (reader != NULL)
		error = quorate_reader_drain(reader);
	quorate_close(client);
	return error;
}

int main(int argc, char **argv)
{
	struct quorate_dpdk_options options = {.size = sizeof(options)};
	int eal_count = rte_eal_init(argc, argv);
	struct quorate_config *config = NULL;
	struct quorate_dpdk *dpdk = NULL;
	char reason[512] = "";
	int error;

	if (eal_count < 0 || argc < eal_count + 2) {
		(void)fprintf(stderr, "usage: dpdk_client [DPDK'S OPTIONS] -- LOG NAME=VALUE...\n");
		return 2;
	}
	error = quorate_config_create(&config);
	for (int i = eal_count + 2; i < argc && error == QUORATE_OK; i++) {
		error = set(&options, config, argv[i]);
		if (error != QUORATE_OK)
			(void)fprintf(stderr, "%s: ", argv[i]);
	}
	if (error == QUORATE_OK)
		error = quorate_dpdk_open(&options, &dpdk, reason, sizeof(reason));
	if (error == QUORATE_OK)
		error = run(config, dpdk, argv[eal_count + 1]);
	if (error != QUORATE_OK)
		(void)fprintf(stderr, "%s\n", reason[0] != '\0' ? reason : quorate_reason());
	quorate_dpdk_close(dpdk);
	quorate_config_destroy(config);
	(void)rte_eal_cleanup();
	return error != QUORATE_OK;
}
