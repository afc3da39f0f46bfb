/*
 * Many producers in a closed loop, each with its own address, sealed channel and session. They send
 * the datagrams that libquorate sends, but skip its bookkeeping, because they share one core.
 */
#include "consensus/base/crc.h"
#include "consensus/seal/handshake.h"
#include "tests/bench/packets/packets.h"

#include <time.h>

#define RECEIPT_EVERY 16 /* as in dataplane/client/protocol/flow.c */
#define PATIENCE_NS 100000000u
#define TICKET_LIFE_MS 3600000u

struct client {
	struct seal_handshake handshake;
	qr_group group;
	uint64_t counter;
	uint64_t session;
	uint64_t sent;
	uint64_t acknowledged;
	qr_offset end; /* behind its last record */
	qr_ns retry_ns;
	qr_ns sent_ns[WINDOW_MAX];
	struct seal_flow to_node;
	struct seal_flow to_client;
};

static struct {
	struct access access;
	struct load load;
	struct tally tally;
	struct seal_pass pass;
	struct wire_chunk chunk;
	bool reads_back;
	uint32_t turn;
	uint8_t body[CLIENT_DATAGRAM_MAX];
	struct client clients[CLIENTS_MAX];
} all;

static struct qr_writer begin(void)
{
	struct qr_writer writer = qr_writer_over(all.access.begin(), CLIENT_DATAGRAM_MAX);

	wire_begin(&writer);
	return writer;
}

static void finish(uint32_t number, const struct qr_writer *writer)
{
	struct client *client = &all.clients[number];
	const struct seal_header header = {
		.wire = {.cluster = client->handshake.cluster,
			 .to = LEADER,
			 .counter = ++client->counter},
		.kind = SEAL_CHANNEL,
		.flow = client->handshake.channel,
	};

	QR_ASSERT(!writer->failed);
	seal_close(&client->to_node, &header, writer->start, qr_writer_size(writer));
	all.access.send(number, qr_writer_size(writer));
}

static void send_record(uint32_t number, uint64_t sequence)
{
	struct qr_writer writer = begin();

	all.chunk.session = all.clients[number].session;
	all.chunk.owner = number + 1;
	all.chunk.sequence = sequence;
	all.chunk.serial = (uint16_t)all.clients[number].counter;
	all.chunk.wants_receipt = (sequence + number) % RECEIPT_EVERY == 0;
	wire_put_chunk(&writer, all.clients[number].group, &all.chunk);
	qr_write_bytes(&writer, all.body, all.chunk.total_bytes);
	finish(number, &writer);
}

static void send_read(uint32_t number, qr_offset offset)
{
	const struct wire_read read = {
		.request = offset + 1, .offset = offset, .max_bytes = 1, .attributes = true};
	struct qr_writer writer = begin();

	wire_put_read(&writer, all.clients[number].group, &read);
	finish(number, &writer);
}

/** Send what comes next: a HELLO, the request for a session, or records. */
static void advance(uint32_t number, qr_ns now_ns)
{
	struct client *client = &all.clients[number];

	client->retry_ns = now_ns + PATIENCE_NS;
	if (client->handshake.channel == 0) {
		all.access.send(number, seal_hello_write(&client->handshake, &all.pass,
							 all.access.begin()));
	} else if (client->session == 0) {
		struct qr_writer writer = begin();

		wire_put_session_open(&writer, client->group,
				      &(struct wire_session_open){.nonce = {number + 1, 2}});
		finish(number, &writer);
	}
	while (client->session != 0 && client->sent < client->acknowledged + all.load.window) {
		client->sent_ns[client->sent % WINDOW_MAX] = now_ns;
		send_record(number, client->sent++);
	}
}

static void take_answers(uint32_t number, const struct wire_chunk_reply *reply)
{
	struct client *client = &all.clients[number];
	qr_ns now_ns = dp_clock_now();

	for (const struct wire_answer *a = reply->answers; a < reply->answers + reply->answer_count;
	     a++) {
		if (a->sequence != client->acknowledged)
			continue;
		QR_ASSERT(a->count == 1 && a->crc == all.chunk.crc && a->offset >= client->end);
		qr_histogram_record(&all.tally.latency,
				    now_ns - client->sent_ns[a->sequence % WINDOW_MAX]);
		client->end = a->offset + 1;
		client->acknowledged++;
		all.tally.records++;
		if (all.reads_back)
			send_read(number, a->offset);
	}
	advance(number, now_ns);
}

void clients_receive(uint32_t number, struct qr_span datagram)
{
	struct client *client = &all.clients[number];
	static uint8_t opened[CLIENT_DATAGRAM_MAX];
	struct qr_reader messages = qr_reader_over(opened, datagram.size_bytes - WIRE_HEADER_BYTES);
	struct wire_session_reply session;
	struct wire_chunk_reply reply;
	struct wire_records slice;
	struct wire_message message;

	QR_ASSERT(number < all.load.clients && datagram.size_bytes <= sizeof(opened));
	if (client->handshake.channel == 0) {
		QR_ASSERT(seal_welcome_read(datagram, &all.pass.session, &client->handshake));
		seal_handshake_finish(&client->handshake, &all.pass.session, &client->to_node,
				      &client->to_client);
		advance(number, dp_clock_now());
		return;
	}
	if (!seal_open(&client->to_client, datagram, opened))
		return; /* This answers a repeated HELLO. */
	while (wire_next(&messages, &message) == QR_OK) {
		if (message.type == WIRE_CHUNK_REPLY &&
		    wire_get_chunk_reply(&message, &reply) == QR_OK) {
			take_answers(number, &reply);
		} else if (message.type == WIRE_RECORDS &&
			   wire_get_records(&message, &slice) == QR_OK) {
			all.tally.records_read += slice.count;
		} else if (message.type == WIRE_SESSION_REPLY && client->session == 0 &&
			   wire_get_session_reply(&message, &session) == QR_OK &&
			   session.status == QR_OK) {
			client->session = session.session;
			all.tally.sessions++;
			advance(number, dp_clock_now());
		}
	}
}

void clients_read_back(void)
{
	all.reads_back = true;
}

void clients_poll(qr_ns now_ns)
{
	uint32_t number = all.turn++ % all.load.clients;
	const struct client *client = &all.clients[number];

	all.access.poll(now_ns);
	if (now_ns < client->retry_ns)
		return;
	all.tally.timeouts++;
	for (uint64_t sequence = client->acknowledged; sequence < client->sent; sequence++)
		send_record(number, sequence);
	advance(number, now_ns);
}

const struct tally *clients_start(const struct dp_process *process, struct access access,
				  struct load load)
{
	const struct dp_log_config *log = &process->config.logs[0];
	struct seal_ticket ticket = seal_ticket_for("client:bench", 1);
	struct qr_writer body = qr_writer_over(all.body, sizeof(all.body));
	uint64_t now_ms = (uint64_t)time(NULL) * 1000;

	QR_ASSERT(load.clients - 1 < CLIENTS_MAX && load.window - 1 < WINDOW_MAX);
	all.access = access;
	all.load = load;
	QR_ASSERT(seal_ticket_grant(&ticket, log->name, SEAL_APPEND | SEAL_READ));
	ticket.expires_ms = now_ms + TICKET_LIFE_MS;
	all.pass = seal_pass_make(&process->keys.ring, &ticket, now_ms, &(struct seal_luck){0});
	qr_write_u32(&body, load.record_bytes);
	qr_write_zeros(&body, load.record_bytes);
	QR_ASSERT(!body.failed);
	all.chunk = (struct wire_chunk){
		.count = 1,
		.crc = qr_crc32c(0, all.body, qr_writer_size(&body)),
		.total_bytes = (uint32_t)qr_writer_size(&body),
		.bulk = {all.body, qr_writer_size(&body)},
		.is_numbered = true,
	};
	for (uint32_t number = 0; number < load.clients; number++) {
		all.clients[number].group = log->first_group + number % log->partitions;
		all.clients[number].handshake.cluster = wire_cluster_id(process->config.cluster);
		memcpy(all.clients[number].handshake.client_random, &number, sizeof(number));
	}
	return &all.tally;
}
