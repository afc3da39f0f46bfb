/*
 * A client on the program's own socket, which loses, repeats, reorders and damages datagrams.
 * It prints a line while records are in flight, and continues when its input ends.
 *
 *	own_socket PARTITION polled|sleeping [NAME VALUE]...	(the partition seeds the faults)
 */
#include "dataplane/client/quorate_transport.h"
#include "tests/system/library/program.h"

#include <netinet/in.h>
#include <unistd.h>

#define RECORDS 20000
#define BURST 32
#define DATAGRAM_BYTES 1280

static int fd;
static unsigned seed;

static bool is_unlucky(void)
{
	return rand_r(&seed) % 16 == 0;
}

static void send_burst(void *user, const struct quorate_datagram *datagrams, size_t count)
{
	bool is_reversed = is_unlucky();

	EXPECT(user == &fd, true);
	for (size_t i = 0; i < count; i++) {
		const struct quorate_datagram *one = &datagrams[is_reversed ? count - 1 - i : i];
		struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(one->port)};

		EXPECT(one->size_bytes <= DATAGRAM_BYTES, true);
		memcpy(&to.sin_addr, one->ip + 12, 4);
		for (int copies = is_unlucky() ? 0 : 1 + is_unlucky(); copies != 0; copies--)
			(void)sendto(fd, one->data, one->size_bytes, 0, (void *)&to, sizeof(to));
	}
}

static int receive_burst(void *user, struct quorate_datagram *ret_datagrams, size_t max)
{
	static uint8_t buffers[BURST][65507];
	int count = 0;

	EXPECT(user == &fd && max >= BURST, true);
	for (; count < BURST; count++) {
		struct sockaddr_in from = {0};
		socklen_t from_bytes = sizeof(from);
		ssize_t size_bytes = recvfrom(fd, buffers[count], sizeof(buffers[count]), 0,
					      (void *)&from, &from_bytes);

		if (size_bytes <= 0)
			break;
		if (is_unlucky())
			buffers[count][rand_r(&seed) % size_bytes] ^= 1;
		ret_datagrams[count] = (struct quorate_datagram){buffers[count],
								 (uint32_t)size_bytes,
								 ntohs(from.sin_port),
								 {[10] = 0xff, 0xff}};
		memcpy(ret_datagrams[count].ip + 12, &from.sin_addr, 4);
	}
	return count;
}

static void append_all(struct quorate_client *client, uint32_t partition)
{
	struct quorate_producer *producer;
	uint64_t offset;
	int error;

	EXPECT(quorate_producer_open(client, "demo", partition, NULL, &producer), QUORATE_OK);
	for (uint64_t n = 0; n < RECORDS - 1; n++) {
		while ((error = quorate_append(producer, record(n), RECORD_BYTES, NULL)) ==
		       QUORATE_AGAIN)
			EXPECT(quorate_poll(client, -1), QUORATE_OK);
		EXPECT(error, QUORATE_OK);
		if (n == RECORDS / 2) {
			EXPECT(quorate_poll(client, 0), QUORATE_OK);
			EXPECT(write(STDOUT_FILENO, "half\n", 5), 5);
			EXPECT(getchar(), EOF);
		}
	}
	EXPECT(quorate_append_wait(producer, record(RECORDS - 1), RECORD_BYTES, &offset),
	       QUORATE_OK);
	EXPECT(offset, RECORDS - 1);
}

int main(int argc, char **argv)
{
	uint32_t partition = (uint32_t)strtoul(argv[1], NULL, 10);
	struct quorate_transport transport = {.size = sizeof(transport),
					      .user = &fd,
					      .send = send_burst,
					      .receive = receive_burst,
					      .datagram_bytes = DATAGRAM_BYTES,
					      .has_fd = strcmp(argv[2], "sleeping") == 0};
	uint64_t count = 0;
	struct quorate_reader_options options = {.on_batch = count_records, .user = &count};
	struct quorate_config *config;
	struct quorate_client *client;
	struct quorate_reader *reader;

	seed = partition;
	transport.fd = fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
	EXPECT(quorate_config_create(&config), QUORATE_OK);
	for (int i = 3; i + 1 < argc; i += 2)
		EXPECT(quorate_config_set(config, argv[i], argv[i + 1]), QUORATE_OK);
	EXPECT(quorate_connect_transport_async(config, &transport, &client), QUORATE_OK);
	EXPECT(quorate_connect_wait(client, -1), QUORATE_OK);
	append_all(client, partition);
	EXPECT(quorate_tail(client, "demo", partition, &options.from, &options.until), QUORATE_OK);
	EXPECT(quorate_reader_open(client, "demo", partition, &options, &reader), QUORATE_OK);
	EXPECT(quorate_reader_drain(reader), QUORATE_OK);
	EXPECT(count, RECORDS);
	quorate_close(client);
	quorate_config_destroy(config);
	return 0;
}
