/*
 * The fake node. Everything but `stop` belongs to its thread between start and stop.
 */
#include "tests/unit/control/fake_node.h"

#include "consensus/base/assert.h"
#include "consensus/wire/level.h"
#include "consensus/wire/rows.h"

#include <arpa/inet.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#define ROLE_LEADER 3
#define SLICE_BYTES 1200
#define ROWS_BYTES 1000
#define PAGE 8 /* partitions */
#define SESSION 17
#define LAST 100 /* entry of every group */

struct exchange {
	struct fake_node *fake;
	struct sockaddr_in asker;
	uint8_t out[WIRE_DATAGRAM_MAX];
	struct qr_writer writer;
	bool waits; /* for a record that is to come */
};

static void send_out(struct exchange *exchange)
{
	struct fake_node *fake = exchange->fake;
	struct wire_header header = {
		.source = WIRE_FROM_PEER,
		.from = fake->node,
		.cluster = fake->cluster,
		.incarnation = 1,
		.counter = ++fake->counter,
	};
	size_t bytes = wire_finish(&exchange->writer, &header);

	QR_ASSERT(bytes != 0);
	(void)sendto(fake->socket, exchange->out, bytes, 0,
		     (const struct sockaddr *)&exchange->asker, sizeof(exchange->asker));
}

static struct qr_writer *begin(struct exchange *exchange)
{
	exchange->writer = qr_writer_over(exchange->out, sizeof(exchange->out));
	wire_begin(&exchange->writer);
	return &exchange->writer;
}

static void describe(struct exchange *exchange, const struct wire_message *message)
{
	const struct fake_node *fake = exchange->fake;
	struct wire_description answer = {.total = fake->partitions, .node_count = 1};
	uint8_t bytes[ROWS_BYTES];
	struct wire_rows rows = {.writer = qr_writer_over(bytes, sizeof(bytes))};
	struct wire_describe question;
	uint32_t first;

	if (wire_get_describe(message, &question) != QR_OK)
		return;
	answer.request = question.request;
	answer.first = question.first;
	answer.nodes[0] = (struct wire_endpoint){.node = fake->node,
						 .cores = 1,
						 .port = fake->port,
						 .ip = qr_ip_of_v4(INADDR_LOOPBACK)};
	first = question.first & ~WIRE_ROWS;
	for (uint32_t at = first; at < fake->partitions && at < first + PAGE; at++) {
		struct wire_partition partition = {
			.group = fake->first_group + at, .partition = at, .replicas = 2};

		strcpy(partition.name, fake->log);
		if (question.first < WIRE_ROWS) {
			answer.partitions[answer.partition_count++] = partition;
		} else if (fake->old_form == 0) {
			QR_ASSERT(wire_put_partition_row(&rows, &partition));
		}
	}
	answer.rows = wire_rows_written(&rows);
	wire_put_description(begin(exchange), &answer);
	answer.version = answer.digest = fake->version;
	answer.nodes[0].datagram_max = WIRE_DATAGRAM_MIN;
	if (fake->version != 0)
		wire_put_addresses(&exchange->writer, &answer);
	send_out(exchange);
}

/* Leadership goes to nodes with larger numbers: a new leader has a later term. */
static void fill_group(const struct fake_node *fake, struct wire_status_group *group)
{
	qr_node leader = (qr_node)atomic_load(fake->members.leader);
	qr_nodes peers = fake->members.peers;

	group->leader = leader;
	group->term = 2u + leader;
	group->configuration = fake->members.state.configuration;
	if (qr_configuration_members(&group->configuration) == 0)
		group->configuration.voters = qr_nodes_of(leader);
	if (leader == fake->node)
		group->role = ROLE_LEADER;
	while (peers != 0) {
		qr_node peer = qr_nodes_take(&peers);

		group->peers[group->peer_count++] = (struct wire_status_peer){
			.node = peer,
			.match = fake->members.match < LAST ? fake->members.match : LAST,
			.lag_bytes = fake->members.lag_bytes,
			.connected = !qr_nodes_has(fake->members.deaf, peer),
		};
	}
}

static void move_on(struct fake_members *members)
{
	struct wire_members_reply *state = &members->state;

	if (state->committed && !qr_configuration_is_joint(&state->configuration))
		return;
	if (members->left > 0 && --members->left > 0)
		return;
	members->left = members->delay;
	if (!state->committed) {
		state->committed = true;
	} else {
		state->configuration = qr_configuration_left(&state->configuration);
		state->index++;
		state->committed = false;
	}
}

static void put_rows(const struct fake_node *fake, uint32_t first, struct wire_rows *rows)
{
	for (uint32_t at = first; at < fake->partitions && at < first + PAGE; at++) {
		struct wire_replica_row row = {
			.status = {.group = fake->first_group + at, .last = LAST, .durable = LAST},
			.health.group = fake->first_group + at,
			.knows_members = true,
			.members_index = fake->members.state.index,
		};

		row.status.commit = row.members_index - !fake->members.state.committed;
		fill_group(fake, &row.status);
		QR_ASSERT(wire_put_replica_row(rows, &row));
	}
}

static void status(struct exchange *exchange, const struct wire_message *message)
{
	struct fake_node *fake = exchange->fake;
	struct wire_status_reply answer = {
		.node = fake->node, .cores = 1, .total = fake->partitions};
	struct fake_members *members = &fake->members;
	uint8_t bytes[ROWS_BYTES];
	struct wire_rows rows = {.writer = qr_writer_over(bytes, sizeof(bytes))};
	struct wire_status question;

	if (wire_get_status(message, &question) != QR_OK)
		return;
	answer.request = question.request;
	answer.first = question.first;
	if (question.first == WIRE_REPLICA_ROWS)
		move_on(members);
	if (question.first >= WIRE_REPLICA_ROWS)
		answer.form = fake->old_form != 0 ? fake->old_form : WIRE_FORM_ROWS;
	if (answer.form == WIRE_FORM_ROWS)
		put_rows(fake, question.first - WIRE_REPLICA_ROWS, &rows);
	answer.rows = wire_rows_written(&rows);
	if (members->match < LAST)
		members->match += members->pace;
	wire_put_status_reply(begin(exchange), &answer);
	if (answer.form == WIRE_FORM_ROWS && fake->old_form == 0) {
		wire_put_level(&exchange->writer,
			       &(struct wire_level){WIRE_LEVEL_NEWEST, WIRE_LEVEL_NEWEST,
						    WIRE_LEVEL_NEWEST});
	}
	send_out(exchange);
}

static enum qr_error take_change(struct fake_members *members, const struct wire_members *change)
{
	struct wire_members_reply *state = &members->state;
	struct qr_configuration next;

	if (members->favours > 0) {
		members->favours--;
	} else if (members->refusals > 0) {
		members->refusals--;
		if (members->intrusion.voters != 0) {
			state->configuration = members->intrusion;
			state->index++;
			members->intrusion.voters = 0;
		}
		return members->refusal;
	}
	if (change->voters == state->configuration.voters &&
	    change->learners == state->configuration.learners)
		return QR_OK; /* like a real leader, the fake appends nothing for no change */
	if (change->known != state->index)
		return QR_STALE;
	if (!state->committed || qr_configuration_is_joint(&state->configuration))
		return QR_BUSY;
	if (!qr_configuration_towards(&state->configuration, change->voters, change->learners,
				      &next))
		return QR_CONFIG;
	state->configuration = next;
	state->index++;
	state->committed = false;
	members->left = members->delay;
	atomic_fetch_add(&members->changes, 1);
	return QR_OK;
}

static void members(struct exchange *exchange, const struct wire_message *message)
{
	struct fake_members *members = &exchange->fake->members;
	qr_node leader = (qr_node)atomic_load(members->leader);
	struct wire_members_reply answer;
	struct wire_members question;
	enum qr_error status = QR_OK;

	if (wire_get_members(message, &question) != QR_OK)
		return;
	if (question.request == members->last_request) {
		status = members->last_status;
	} else if (question.op == WIRE_MEMBERS_TELL) {
		status = QR_OK;
	} else if (leader != exchange->fake->node) {
		status = QR_NOT_LEADER;
	} else if (question.op == WIRE_MEMBERS_CHANGE) {
		status = take_change(members, &question);
	} else {
		atomic_store(members->leader, question.to);
	}
	members->last_request = question.request;
	members->last_status = status;
	answer = members->state;
	answer.request = question.request;
	answer.status = status;
	answer.leader = leader;
	wire_put_members_reply(begin(exchange), message->group, &answer);
	send_out(exchange);
}

static void tail(struct exchange *exchange, const struct wire_message *message)
{
	struct wire_tail_reply answer = {.start = atomic_load(&exchange->fake->start),
					 .end = exchange->fake->record_count};
	struct wire_tail question;

	if (wire_get_tail(message, &question) != QR_OK)
		return;
	answer.request = question.request;
	wire_put_tail_reply(begin(exchange), message->group, &answer);
	send_out(exchange);
}

static void open_session(struct exchange *exchange, const struct wire_message *message)
{
	struct wire_session_reply answer = {
		.session = SESSION,
		.window_chunks = WIRE_WINDOW_CHUNKS,
		.record_max_bytes = exchange->fake->record_max_bytes,
		.chunk_max_bytes = 1 << 20,
	};
	struct wire_session_open question;

	if (wire_get_session_open(message, &question) != QR_OK)
		return;
	memcpy(answer.nonce, question.nonce, sizeof(answer.nonce));
	exchange->fake->session_start = exchange->fake->record_count;
	exchange->fake->expected = 0;
	wire_put_session_reply(begin(exchange), message->group, &answer);
	send_out(exchange);
}

static void keep(struct fake_node *fake, const struct wire_chunk *chunk)
{
	struct qr_reader reader = qr_reader_over(fake->chunk, chunk->total_bytes);

	QR_ASSERT(fake->body_bytes + chunk->total_bytes <= FAKE_BODY_BYTES);
	QR_ASSERT(fake->record_count + chunk->count <= FAKE_RECORDS);
	for (uint32_t i = 0; i < chunk->count; i++) {
		uint32_t size_bytes = qr_read_u32(&reader);
		const uint8_t *data = qr_read_bytes(&reader, size_bytes);

		QR_ASSERT(data != NULL);
		memcpy(fake->body + fake->body_bytes, data - 4, size_bytes + 4u);
		fake->body_bytes += size_bytes + 4u;
		fake->starts[++fake->record_count] = fake->body_bytes;
	}
	fake->expected += chunk->count;
}

static void take_chunk(struct exchange *exchange, const struct wire_message *message)
{
	struct fake_node *fake = exchange->fake;
	struct wire_chunk_reply answer = {.session = SESSION};
	struct wire_chunk chunk;

	if (wire_get_chunk(message, &chunk) != QR_OK || chunk.session != SESSION)
		return;
	answer.owner = chunk.owner;
	answer.sequence = chunk.sequence;
	if (chunk.sequence > fake->expected) {
		answer.status = QR_GAP;
	} else {
		if (chunk.sequence == fake->expected) {
			if (chunk.offset == 0 || fake->chunk_sequence != chunk.sequence)
				fake->chunk_got_bytes = 0;
			fake->chunk_sequence = chunk.sequence;
			if (chunk.offset != fake->chunk_got_bytes)
				return; /* pieces in order only: it will come again */
			memcpy(fake->chunk + chunk.offset, chunk.bulk.data, chunk.bulk.size_bytes);
			fake->chunk_got_bytes += (uint32_t)chunk.bulk.size_bytes;
			if (fake->chunk_got_bytes < chunk.total_bytes)
				return;
			keep(fake, &chunk);
		}
		answer.answer_count = 1;
		answer.answers[0] =
			(struct wire_answer){.sequence = chunk.sequence,
					     .count = chunk.count,
					     .crc = chunk.crc,
					     .offset = fake->session_start + chunk.sequence};
	}
	if (atomic_load(&fake->mute))
		return;
	answer.expected = fake->expected;
	wire_put_chunk_reply(begin(exchange), message->group, &answer);
	send_out(exchange);
}

static void send_slice(struct exchange *exchange, qr_group group, struct wire_records *records,
		       size_t at, size_t size_bytes)
{
	struct qr_writer *writer = begin(exchange);

	records->bulk = (struct qr_span){exchange->fake->body + at, size_bytes};
	wire_put_records(writer, group, records);
	qr_write_bytes(writer, records->bulk.data, records->bulk.size_bytes);
	send_out(exchange);
	records->slice++;
}

/* A record too large for a slice. */
static void send_pieces(struct exchange *exchange, qr_group group, struct wire_records *records,
			bool last)
{
	const struct fake_node *fake = exchange->fake;
	size_t start = fake->starts[records->offset];
	size_t total = fake->starts[records->offset + 1] - start;

	records->count = 1;
	records->piece_total = (uint32_t)total;
	for (size_t at = 0; at < total; at += SLICE_BYTES) {
		size_t size_bytes = total - at < SLICE_BYTES ? total - at : SLICE_BYTES;

		records->piece_offset = (uint32_t)at;
		records->last = last && at + size_bytes == total;
		send_slice(exchange, group, records, start + at, size_bytes);
	}
	records->piece_total = 0;
	records->piece_offset = 0;
}

static void refuse(struct exchange *exchange, qr_group group, uint64_t request, qr_offset start)
{
	const struct wire_records records = {
		.request = request,
		.status = QR_OUT_OF_RANGE,
		.offset = start,
		.last = true,
		.committed = exchange->fake->record_count,
	};

	wire_put_records(begin(exchange), group, &records);
	send_out(exchange);
}

/* Whether the asker is the one that gets nothing new. */
static bool is_stuck(struct exchange *exchange)
{
	struct fake_node *fake = exchange->fake;

	if (!atomic_load(&fake->stuck))
		return false;
	if (fake->stuck_port == 0)
		fake->stuck_port = exchange->asker.sin_port;
	return fake->stuck_port == exchange->asker.sin_port;
}

static void send_records(struct exchange *exchange, const struct wire_message *message)
{
	const struct fake_node *fake = exchange->fake;
	struct wire_records records = {
		.committed = fake->record_count,
		.kind = atomic_load(&fake->opaque) ? WIRE_CHUNK_OPAQUE : WIRE_CHUNK_RECORDS,
	};
	struct wire_read question;
	size_t sent_bytes = 0;
	uint64_t next;

	if (wire_get_read(message, &question) != QR_OK)
		return;
	if (is_stuck(exchange)) {
		records.request = question.request;
		records.offset = question.offset;
		records.committed = question.offset;
		records.last = true;
		send_slice(exchange, message->group, &records, 0, 0);
		return;
	}
	exchange->waits = question.offset >= fake->record_count;
	if (exchange->waits)
		return;
	if (question.offset < atomic_load(&fake->start)) {
		refuse(exchange, message->group, question.request, atomic_load(&fake->start));
		return;
	}
	records.request = question.request;
	next = question.offset;
	while (next < fake->record_count && !records.last) {
		uint64_t first = next;

		while (next < fake->record_count &&
		       fake->starts[next + 1] - fake->starts[first] <= SLICE_BYTES)
			next++;
		records.offset = first;
		records.count = (uint32_t)(next - first);
		next += next == first; /* none fits whole */
		sent_bytes += fake->starts[next] - fake->starts[first];
		records.last = next == fake->record_count || sent_bytes >= question.max_bytes;
		if (records.count == 0) {
			send_pieces(exchange, message->group, &records, records.last);
		} else {
			send_slice(exchange, message->group, &records, fake->starts[first],
				   fake->starts[next] - fake->starts[first]);
		}
	}
}

static void take(struct exchange *exchange, const uint8_t *data, size_t size)
{
	struct wire_message message;
	struct wire_header header;
	struct qr_reader messages;

	if (wire_open((struct qr_span){data, size}, &header, &messages) != QR_OK ||
	    header.cluster != exchange->fake->cluster)
		return;
	while (wire_next(&messages, &message) == QR_OK) {
		if (message.type == WIRE_DESCRIBE) {
			describe(exchange, &message);
		} else if (message.type == WIRE_STATUS) {
			status(exchange, &message);
		} else if (message.type == WIRE_TAIL) {
			tail(exchange, &message);
		} else if (message.type == WIRE_MEMBERS) {
			members(exchange, &message);
		} else if (message.type == WIRE_SESSION_OPEN) {
			open_session(exchange, &message);
		} else if (message.type == WIRE_CHUNK) {
			take_chunk(exchange, &message);
		} else if (message.type == WIRE_READ) {
			send_records(exchange, &message);
		}
	}
}

/* Who waits at the end of the log, as a real node answers him: when there is more. */
struct waiting {
	struct sockaddr_in asker;
	uint8_t question[WIRE_DATAGRAM_MAX];
	size_t size_bytes; /* 0: nobody */
};

static void take_and_wake(struct exchange *exchange, const uint8_t *data, size_t size,
			  struct waiting *waiting)
{
	uint64_t records = exchange->fake->record_count;
	size_t size_bytes = waiting->size_bytes;

	exchange->waits = false;
	take(exchange, data, size);
	if (exchange->waits) {
		waiting->asker = exchange->asker;
		memcpy(waiting->question, data, size);
		waiting->size_bytes = size;
	} else if (exchange->fake->record_count != records && size_bytes != 0) {
		waiting->size_bytes = 0;
		exchange->asker = waiting->asker;
		take(exchange, waiting->question, size_bytes);
	}
}

static void *serve(void *context)
{
	struct fake_node *fake = context;
	struct exchange exchange = {.fake = fake};
	struct waiting waiting = {.size_bytes = 0};
	uint8_t data[WIRE_DATAGRAM_MAX];

	while (!atomic_load(&fake->stop)) {
		socklen_t asker_bytes = sizeof(exchange.asker);
		ssize_t got = recvfrom(fake->socket, data, sizeof(data), 0,
				       (struct sockaddr *)&exchange.asker, &asker_bytes);

		if (got <= 0)
			continue;
		fake->seen++;
		if (fake->seen > fake->ignored && !atomic_load(&fake->deaf))
			take_and_wake(&exchange, data, (size_t)got, &waiting);
	}
	return NULL;
}

/* Pages of their own: those that no test needs are never touched, whatever malloc fills with. */
static uint8_t *take_pages(void)
{
	void *pages = mmap(NULL, FAKE_BODY_BYTES, PROT_READ | PROT_WRITE,
			   MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	QR_ASSERT(pages != MAP_FAILED);
	return pages;
}

void fake_node_prepare(struct fake_node *fake, unsigned ignored)
{
	struct timeval patience = {.tv_usec = 20000};
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t address_bytes = sizeof(address);
	int room = 4 << 20;

	memset(fake, 0, sizeof(*fake));
	fake->node = 1;
	fake->version = 1;
	fake->log = "events";
	fake->first_group = 1;
	fake->partitions = FAKE_PARTITIONS;
	atomic_init(&fake->members.own_leader, 1);
	fake->members.leader = &fake->members.own_leader;
	fake->members.state = (struct wire_members_reply){
		.index = 7, .committed = true, .configuration = {.voters = 2}};
	fake->cluster = wire_cluster_id("demo");
	fake->ignored = ignored;
	fake->record_max_bytes = 1 << 20;
	fake->body = take_pages();
	fake->chunk = take_pages();
	fake->socket = socket(AF_INET, SOCK_DGRAM, 0);
	QR_ASSERT(fake->socket >= 0);
	QR_ASSERT(bind(fake->socket, (struct sockaddr *)&address, sizeof(address)) == 0);
	QR_ASSERT(getsockname(fake->socket, (struct sockaddr *)&address, &address_bytes) == 0);
	fake->port = ntohs(address.sin_port);
	QR_ASSERT(setsockopt(fake->socket, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) ==
		  0);
	(void)setsockopt(fake->socket, SOL_SOCKET, SO_RCVBUF, &room, sizeof(room));
}

void fake_node_run(struct fake_node *fake)
{
	QR_ASSERT(pthread_create(&fake->thread, NULL, serve, fake) == 0);
}

void fake_node_start(struct fake_node *fake, unsigned ignored)
{
	fake_node_prepare(fake, ignored);
	fake_node_run(fake);
}

void fake_node_stop(struct fake_node *fake)
{
	atomic_store(&fake->stop, true);
	QR_ASSERT(pthread_join(fake->thread, NULL) == 0);
	(void)close(fake->socket);
	QR_ASSERT(munmap(fake->body, FAKE_BODY_BYTES) == 0);
	QR_ASSERT(munmap(fake->chunk, FAKE_BODY_BYTES) == 0);
}
