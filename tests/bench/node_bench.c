/*
 * What replication costs in CPU: three replication cores in one thread, datagrams handed over by a
 * copy, disk operations done at once, one client with a window of chunks. No system call in the
 * measured loop, so the figure is the code's own: records per core-second for leader and two
 * followers together, and bytes per second through all of it. Then the same cores without a client:
 * what a turn costs that has nothing to do, with SPARE vacant places for groups that are made
 * later.
 *
 * The second line is what sealing costs one record in flight. An open cluster and a sealed one
 * (links and the client's channel) take turns, and the figure is the median of the pairs'
 * differences. It counts all that four parties do for the record, also what machines of their own
 * would do side by side; but their caches are as warm as they can be.
 *
 *	node-bench [RECORD_BYTES [DATAGRAM_BYTES [SECONDS [SPARE]]]]
 */
#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "dataplane/client/protocol/channels.h"
#include "dataplane/node/core.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define NODES 3
#define TX_BURST 64
#define OPS_BURST 32
#define WINDOW_CHUNKS 48
#define DATAGRAM_MAX 65507u
#define PATIENCE_NS 5000000000u
#define IDLE_TURNS 64u
#define IDLE_NS 500000000u
#define WALL_MS 1800000000000u /* when a cluster starts, since 1970 */
#define TICKET_LIFE_MS 3600000u
#define PAIRS 101
#define PAIR_RECORDS 1000 /* of each cluster: far less than a heartbeat's time */

struct bench_node {
	struct dp_core *core;
	uint8_t slots[STORE_SLOTS * STORE_SLOT_BYTES];
};

struct shape {
	uint32_t record_bytes;
	uint32_t chunk_records;
	uint32_t datagram_bytes;
	uint32_t spare;
	bool is_sealed;
};

struct bench {
	struct shape shape;
	struct dp_security security;
	struct dp_channels *channels;
	struct bench_node nodes[NODES + 1];
	struct dp_partition partitions[NODES + 1]; /* node 1 is preferred as the leader */
	struct dp_roster rosters[NODES + 1];
	struct dp_published published[NODES + 1];
	qr_ns now_ns;
	uint64_t session;
	uint64_t sequence; /* next to send */
	uint64_t answered; /* records */
	uint32_t unanswered;
	uint32_t body_bytes;
	uint8_t *body;
	uint32_t crc;
	uint64_t counter;
	uint64_t datagrams; /* of all parties */
	uint64_t sealed;    /* of those */
};

static qr_ns clock_ns(void)
{
	struct timespec time;

	(void)clock_gettime(CLOCK_MONOTONIC, &time);
	return (qr_ns)time.tv_sec * 1000000000u + (qr_ns)time.tv_nsec;
}

/** Of this process: others may use the machine, too. */
static qr_ns cpu_ns(void)
{
	struct timespec time;

	(void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
	return (qr_ns)time.tv_sec * 1000000000u + (qr_ns)time.tv_nsec;
}

static void *must(void *memory)
{
	if (memory == NULL)
		abort();
	return memory;
}

/** Give an arena the memory that it has measured. */
static void provide(struct qr_arena *arena)
{
	qr_arena_init(arena, must(aligned_alloc(1 << 21, (arena->used_bytes | 0x1fffff) + 1)),
		      arena->used_bytes);
	memset(arena->base, 0, arena->size_bytes);
}

static void count_datagram(struct bench *bench, struct qr_span datagram)
{
	bench->datagrams++;
	bench->sealed += seal_is_envelope(datagram);
}

/* ---- the client ---- */

static void client_create(struct bench *bench)
{
	struct dp_channels_config config = {.cluster = 1, .incarnation = 9, .places = 1};
	struct seal_ticket ticket = seal_ticket_for("client:bench", 1);
	struct seal_pass pass;
	struct qr_arena arena;

	qr_arena_init(&arena, NULL, 0);
	(void)dp_channels_create(&arena, &config);
	provide(&arena);
	bench->channels = dp_channels_create(&arena, &config);
	if (!bench->shape.is_sealed)
		return;
	QR_ASSERT(seal_ticket_grant(&ticket, "bench", SEAL_APPEND));
	ticket.expires_ms = WALL_MS + TICKET_LIFE_MS;
	pass = seal_pass_make(&bench->security.ring, &ticket, WALL_MS, &(struct seal_luck){0});
	dp_channels_set_pass(bench->channels, &pass, clock_ns());
}

static void client_hand_over(struct bench *bench, struct qr_span datagram)
{
	count_datagram(bench, datagram);
	dp_core_receive(bench->nodes[1].core, datagram, (struct dp_address){.udp = 1},
			bench->now_ns);
}

static void client_send(struct bench *bench, struct qr_writer *writer)
{
	struct wire_header header = {
		.cluster = 1, .to = 1, .incarnation = 9, .counter = ++bench->counter};
	size_t size_bytes = dp_channels_finish(bench->channels, &(struct dp_place){.port = 1},
					       writer, &header, bench->now_ns);

	if (size_bytes != 0)
		client_hand_over(bench, (struct qr_span){writer->start, size_bytes});
}

/** The handshake, and what waited for it. */
static void client_poll(struct bench *bench)
{
	static uint8_t buffer[DATAGRAM_MAX];
	struct dp_place to;
	size_t size_bytes;

	while ((size_bytes = dp_channels_next(bench->channels, bench->now_ns, buffer, &to)) != 0)
		client_hand_over(bench, (struct qr_span){buffer, size_bytes});
}

static void client_open(struct bench *bench)
{
	uint8_t buffer[1024];
	struct qr_writer writer = qr_writer_over(buffer, sizeof(buffer));

	wire_begin(&writer);
	wire_put_session_open(&writer, 1, &(struct wire_session_open){.nonce = {1, 2}});
	client_send(bench, &writer);
}

static void client_append(struct bench *bench)
{
	static uint8_t buffer[DATAGRAM_MAX];
	struct qr_writer writer = qr_writer_over(buffer, sizeof(buffer));
	struct wire_chunk chunk = {.session = bench->session,
				   .owner = 1,
				   .sequence = bench->sequence,
				   .count = bench->shape.chunk_records,
				   .crc = bench->crc,
				   .total_bytes = bench->body_bytes,
				   .bulk = {bench->body, bench->body_bytes}};

	wire_begin(&writer);
	wire_put_chunk(&writer, 1, &chunk);
	qr_write_bytes(&writer, bench->body, bench->body_bytes);
	client_send(bench, &writer);
	bench->sequence += bench->shape.chunk_records;
	bench->unanswered++;
}

static void client_receive(struct bench *bench, struct qr_span datagram)
{
	struct dp_arrival arrival;
	struct wire_message message;
	enum qr_error error = dp_channels_open(bench->channels, datagram, bench->now_ns, &arrival);

	if (error == QR_AGAIN)
		return;
	QR_ASSERT(error == QR_OK);
	while (wire_next(&arrival.messages, &message) == QR_OK) {
		struct wire_session_reply session;
		struct wire_chunk_reply reply;

		if (message.type == WIRE_SESSION_REPLY &&
		    wire_get_session_reply(&message, &session) == QR_OK &&
		    session.status == QR_OK) {
			bench->session = session.session;
		} else if (message.type == WIRE_CHUNK_REPLY &&
			   wire_get_chunk_reply(&message, &reply) == QR_OK) {
			if (reply.status != QR_OK) /* a full window: the chunk goes again */
				bench->sequence = reply.expected;
			bench->unanswered -= reply.status == QR_OK ? reply.answer_count : 1;
			for (uint32_t a = 0; a < reply.answer_count; a++)
				bench->answered += reply.answers[a].count;
		}
	}
}

/* ---- the edges ---- */

static void carry_out(struct bench_node *node, const struct store_op *op, qr_ns now_ns)
{
	struct store_completion done = {.kind = op->kind, .group = op->group, .tag = op->tag};

	if (op->kind == STORE_OP_READ_SNAPSHOT) {
		done.result = QR_NOT_FOUND;
	} else if (op->kind == STORE_OP_READ_SLOTS) {
		memcpy(op->data, node->slots + op->offset_bytes, op->size_bytes);
	} else if (op->kind == STORE_OP_WRITE_SLOT) {
		memcpy(node->slots + op->offset_bytes, op->data, op->size_bytes);
	}
	/* Log writes cost the CPU no copy with direct I/O: nothing is copied here either. */
	dp_core_complete(node->core, &done, now_ns);
}

static void deliver(struct bench *bench, uint32_t from, const struct dp_tx *tx)
{
	struct dp_address address = {.ip = qr_ip_of_v4(from)};
	struct qr_span datagram = {tx->data, tx->size_bytes};

	count_datagram(bench, datagram);
	if (tx->peer == 0) {
		client_receive(bench, datagram);
	} else {
		dp_core_receive(bench->nodes[tx->peer].core, datagram, address, bench->now_ns);
	}
}

static void poll_node(struct bench *bench, uint32_t number)
{
	static uint8_t buffers[TX_BURST][DATAGRAM_MAX];
	struct bench_node *node = &bench->nodes[number];
	struct dp_tx tx[TX_BURST];
	struct store_op ops[OPS_BURST];
	struct dp_turn turn = {.now_ns = bench->now_ns,
			       .random = (uint32_t)bench->now_ns,
			       .published = &bench->published[number]};
	unsigned count;

	for (unsigned t = 0; t < TX_BURST; t++) {
		tx[t].data = buffers[t];
		tx[t].capacity_bytes = bench->shape.datagram_bytes;
	}
	count = dp_core_poll(node->core, &turn, tx, TX_BURST);
	for (unsigned t = 0; t < count; t++)
		deliver(bench, number, &tx[t]);
	count = dp_core_poll_disk(node->core, ops, OPS_BURST);
	for (unsigned o = 0; o < count; o++)
		carry_out(node, &ops[o], bench->now_ns);
}

static void turn(struct bench *bench)
{
	bench->now_ns = clock_ns();
	for (uint32_t node = 1; node <= NODES; node++)
		poll_node(bench, node);
	client_poll(bench);
}

static void check_patience(const struct bench *bench, qr_ns since_ns)
{
	if (bench->now_ns <= since_ns + PATIENCE_NS)
		return;
	(void)fprintf(stderr, "node-bench: node 1 does not lead; try on an idle machine\n");
	exit(1); /* NOLINT(concurrency-mt-unsafe): there is one thread */
}

static void create_node(struct bench *bench, uint32_t number)
{
	struct dp_core_config config = {
		.cluster = 1,
		.node = (qr_node)number,
		.cores = 1,
		.incarnation = number,
		.election_timeout_ns = 500000000,
		.heartbeat_interval_ns = 50000000,
		.retransmit_min_ns = 100000000,
		.geometry = {.segment_blocks = 16384, .stride_blocks = 2048},
		.window_blocks = 4096,
		.write_depth = 4,
		.write_max_blocks = 256,
		.segments_ahead = 4,
		.checkpoints_max = 1024,
		.entry_max_bytes = 1 << 20,
		.record_max_bytes = 1 << 20,
		.sessions_max = 16,
		.inflight_bytes = 4 << 20,
		.readers = 3,
		.entrances = {{.datagram_max = bench->shape.datagram_bytes}},
		.security = bench->shape.is_sealed ? &bench->security : NULL,
		.entropy = {{(uint8_t)number}},
		.channels = 8,
		.places = 1 + bench->shape.spare,
	};
	struct qr_arena arena;

	bench->partitions[number] =
		(struct dp_partition){.config = {.group = 1,
						 .name = "bench",
						 .replicas = 0xe,
						 .priority = number == 1 ? 100 : 0},
				      .here = true};
	bench->rosters[number] = (struct dp_roster){
		.version = 1, .count = 1, .partitions = &bench->partitions[number]};
	bench->published[number].roster = &bench->rosters[number];
	for (uint32_t peer = 1; peer <= NODES; peer++) {
		if (peer != number) {
			config.nodes.peers[config.nodes.peer_count++] = (struct dp_peer_config){
				.node = (qr_node)peer,
				.cores = 1,
				.datagram_max = bench->shape.datagram_bytes};
		}
	}
	qr_arena_init(&arena, NULL, 0);
	(void)dp_core_create(&arena, &config, clock_ns());
	provide(&arena);
	bench->nodes[number].core = dp_core_create(&arena, &config, clock_ns());
	dp_core_set_wall_clock(bench->nodes[number].core, WALL_MS * 1000000u, clock_ns());
}

/** A cluster, and a client that has a session with its leader. */
static void start(struct bench *bench, struct shape shape)
{
	struct qr_writer body;

	bench->shape = shape;
	bench->body_bytes = shape.chunk_records * (shape.record_bytes + 4);
	bench->body = must(calloc(1, bench->body_bytes));
	body = qr_writer_over(bench->body, bench->body_bytes);
	for (uint32_t r = 0; r < shape.chunk_records; r++) {
		qr_write_u32(&body, shape.record_bytes);
		qr_write_zeros(&body, shape.record_bytes);
	}
	bench->crc = qr_crc32c(0, bench->body, bench->body_bytes);
	if (shape.is_sealed) {
		bench->security.version = 1;
		bench->security.policy.mode = SEAL_MODE_REQUIRED;
		QR_ASSERT(seal_keyring_add(&bench->security.ring, &(struct seal_secret){{1}}) ==
			  QR_OK);
	}
	for (uint32_t node = 1; node <= NODES; node++)
		create_node(bench, node);
	client_create(bench);
	for (qr_ns start_ns = clock_ns(); bench->session == 0;) {
		turn(bench);
		client_open(bench);
		check_patience(bench, start_ns);
	}
}

/* ---- the figures ---- */

/** Of one core, in CPU time. */
static double idle_turn_ns(struct bench *bench)
{
	qr_ns start_ns = cpu_ns();
	uint64_t turns = 0;

	do {
		bench->now_ns = clock_ns();
		for (unsigned t = 0; t < IDLE_TURNS; t++) {
			for (uint32_t node = 1; node <= NODES; node++)
				poll_node(bench, node);
		}
		turns += (uint64_t)IDLE_TURNS * NODES;
	} while (cpu_ns() - start_ns < IDLE_NS);
	return (double)(cpu_ns() - start_ns) / (double)turns;
}

static void full_window(struct shape shape, uint32_t seconds)
{
	static struct bench bench;
	qr_ns start_ns;
	qr_ns used_ns;
	double per_s;

	shape.chunk_records = (shape.datagram_bytes - 200) / (shape.record_bytes + 4);
	start(&bench, shape);
	used_ns = cpu_ns();
	start_ns = clock_ns();
	while (bench.now_ns < start_ns + (qr_ns)seconds * 1000000000u) {
		while (bench.unanswered < WINDOW_CHUNKS)
			client_append(&bench);
		turn(&bench);
	}
	used_ns = cpu_ns() - used_ns;
	per_s = (double)bench.answered * 1e9 / (double)(bench.now_ns - start_ns);
	printf("record_bytes %u datagram_bytes %u records_per_s %.0f mib_per_s %.0f ns_per_record "
	       "%.1f cpu_ns_per_record %.1f spare %u idle_turn_ns %.1f\n",
	       shape.record_bytes, shape.datagram_bytes, per_s,
	       per_s * shape.record_bytes / 1048576.0, 1e9 / per_s,
	       (double)used_ns / (double)bench.answered, shape.spare, idle_turn_ns(&bench));
}

/** CPU time for a record, each sent when the one before has been acknowledged. */
static double lone_record_ns(struct bench *bench)
{
	uint64_t goal = bench->answered + PAIR_RECORDS;
	qr_ns start_ns = clock_ns();
	qr_ns used_ns = cpu_ns();

	while (bench->answered < goal) {
		if (bench->unanswered == 0)
			client_append(bench);
		turn(bench);
		check_patience(bench, start_ns);
	}
	return (double)(cpu_ns() - used_ns) / PAIR_RECORDS;
}

static int compare(const void *left, const void *right)
{
	double difference = *(const double *)left - *(const double *)right;

	return (difference > 0) - (difference < 0);
}

static void one_in_flight(struct shape shape)
{
	enum { OPEN, SEALED, MORE };
	static struct bench benches[SEALED + 1];
	double ns[MORE + 1][PAIRS];

	shape.chunk_records = 1;
	for (unsigned b = OPEN; b <= SEALED; b++) {
		shape.is_sealed = b == SEALED;
		start(&benches[b], shape);
		benches[b].datagrams = benches[b].sealed = 0;
	}
	for (unsigned pair = 0; pair < PAIRS; pair++) {
		unsigned first = pair % 2;

		ns[first][pair] = lone_record_ns(&benches[first]);
		ns[1 - first][pair] = lone_record_ns(&benches[1 - first]);
		ns[MORE][pair] = ns[SEALED][pair] - ns[OPEN][pair];
	}
	QR_ASSERT(benches[OPEN].sealed == 0);
	QR_ASSERT(benches[SEALED].sealed == benches[SEALED].datagrams);
	for (unsigned row = OPEN; row <= MORE; row++)
		qsort(ns[row], PAIRS, sizeof(double), compare);
	printf("one_in_flight record_bytes %u datagrams_per_record %.1f open_ns %.0f sealed_ns "
	       "%.0f "
	       "more_ns %.0f more_p10_ns %.0f more_p90_ns %.0f\n",
	       shape.record_bytes, (double)benches[SEALED].datagrams / (PAIRS * PAIR_RECORDS),
	       ns[OPEN][PAIRS / 2], ns[SEALED][PAIRS / 2], ns[MORE][PAIRS / 2],
	       ns[MORE][PAIRS / 10], ns[MORE][PAIRS * 9 / 10]);
}

int main(int argc, char **argv)
{
	struct shape shape = {
		.record_bytes = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : 64,
		.datagram_bytes = argc > 2 ? (uint32_t)strtoul(argv[2], NULL, 10) : 16384,
		.spare = argc > 4 ? (uint32_t)strtoul(argv[4], NULL, 10) : 0,
	};

	full_window(shape, argc > 3 ? (uint32_t)strtoul(argv[3], NULL, 10) : 3);
	one_in_flight(shape);
	return 0;
}
