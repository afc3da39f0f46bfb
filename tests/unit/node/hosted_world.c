#include "tests/unit/node/hosted_world.h"

#include "consensus/base/assert.h"
#include "consensus/base/crc.h"
#include "consensus/wire/client.h"

#include <stdlib.h>
#include <string.h>

#define CLUSTER 0xc1u
#define STEP_NS 200000u
#define TIMEOUT_NS 20000000u
#define SEGMENT_BLOCKS 64u
#define ALL_NODES ((qr_nodes)0xe)

static bool one_in(struct world *world, uint64_t n)
{
	return qr_prng_below(&world->prng, n) == 0;
}

/* ---- nodes ---- */

static struct dp_core_config config_of(const struct world_node *node)
{
	struct dp_core_config config = {
		.cluster = CLUSTER,
		.node = node->node,
		.cores = 1,
		.incarnation = node->incarnation,
		.election_timeout_ns = TIMEOUT_NS,
		.heartbeat_interval_ns = TIMEOUT_NS / 5,
		.retransmit_min_ns = TIMEOUT_NS / 10,
		.retention_hold_ns = TIMEOUT_NS,
		.geometry = {.segment_blocks = SEGMENT_BLOCKS, .stride_blocks = 8},
		.window_blocks = 32,
		.windows = 2,
		.write_depth = 3,
		.write_max_blocks = 4,
		.segments_ahead = 1,
		.checkpoints_max = 64,
		.snapshot_blocks = 16,
		.entry_max_bytes = 8192,
		.record_max_bytes = 4096,
		.sessions_max = 8,
		.inflight_bytes = 8 * QR_BLOCK_BYTES,
		.scrub_bytes_per_second = 1 << 20,
		.scrub_pause_ns = TIMEOUT_NS,
		.readers = 4,
		.entrances = {{.datagram_max = WORLD_TX_BYTES}},
		.client_ports = 2,
		.places = WORLD_SPARE,
	};

	for (qr_node peer = 1; peer <= WORLD_NODES; peer++) {
		if (peer == node->node)
			continue;
		config.nodes.peers[config.nodes.peer_count++] = (struct dp_peer_config){
			.node = peer, .cores = 1, .datagram_max = WORLD_TX_BYTES};
	}
	return config;
}

static struct world_replica *find_replica(struct world_node *node, qr_group group)
{
	for (uint32_t r = 0; r < WORLD_SPARE; r++) {
		if (node->replicas[r].used && node->replicas[r].group == group)
			return &node->replicas[r];
	}
	return NULL;
}

static void publish(struct world *world, struct world_node *node)
{
	uint32_t which = ++node->version % 2;
	struct dp_partition *made = node->partitions[which];

	for (uint32_t l = 0; l < world->log_count; l++) {
		const struct world_log *log = &world->logs[l];
		struct world_replica *replica = find_replica(node, log->config.group);

		made[l] = (struct dp_partition){.config = log->config};
		if (!qr_nodes_has(log->founders, node->node)) {
			made[l].config.configuration =
				(struct qr_configuration){.learners = qr_nodes_of(node->node)};
		}
		made[l].here = replica != NULL && !replica->closing;
		if (made[l].here)
			made[l].segments = replica->segments;
	}
	node->rosters[which] = (struct dp_roster){
		.version = node->version, .count = world->log_count, .partitions = made};
	node->published.roster = &node->rosters[which];
}

static void remove_replica(struct world_replica *replica)
{
	disk_fini(&replica->disk);
	replica->used = false;
}

/** Open what is to be here, and close what is not. */
static void follow(struct world *world, struct world_node *node)
{
	for (uint32_t r = 0; r < WORLD_SPARE; r++) {
		struct world_replica *replica = &node->replicas[r];
		bool here = false;

		for (uint32_t l = 0; l < world->log_count; l++) {
			here = here || (world->logs[l].config.group == replica->group &&
					qr_nodes_has(world->logs[l].config.replicas, node->node));
		}
		if (!replica->used || replica->closing || here)
			continue;
		replica->closing = true;
		replica->without = node->version + 1;
		world->busy_closes += replica->disk.pending_count != 0;
	}
	for (uint32_t l = 0; l < world->log_count; l++) {
		const struct dp_group_config *config = &world->logs[l].config;
		struct world_replica *replica = node->replicas;

		if (!qr_nodes_has(config->replicas, node->node) ||
		    find_replica(node, config->group) != NULL)
			continue;
		while (replica < node->replicas + WORLD_SPARE && replica->used)
			replica++;
		if (replica == node->replicas + WORLD_SPARE)
			continue; /* no place yet: the node is told again */
		*replica = (struct world_replica){.used = true, .group = config->group};
		disk_init(&replica->disk, SEGMENT_BLOCKS);
	}
	publish(world, node);
}

void world_start(struct world *world, struct world_node *node)
{
	struct dp_core_config config;
	struct qr_arena arena;

	node->incarnation++;
	config = config_of(node);
	memset(node->memory, 0, world->memory_bytes);
	qr_arena_init(&arena, node->memory, world->memory_bytes);
	node->core = dp_core_create(&arena, &config, world->now_ns);
	qr_arena_seal(&arena);
	for (uint32_t r = 0; r < WORLD_SPARE; r++) {
		if (node->replicas[r].used && node->replicas[r].closing)
			remove_replica(&node->replicas[r]);
		node->replicas[r].segments = node->replicas[r].disk.extent;
	}
	node->up = true;
	follow(world, node);
}

void world_crash(struct world *world, struct world_node *node)
{
	for (uint32_t r = 0; r < WORLD_SPARE; r++) {
		if (node->replicas[r].used)
			disk_crash(&node->replicas[r].disk, &world->prng);
	}
	node->up = false;
	world->crashes++;
}

struct world *world_create(uint64_t seed)
{
	struct world *world = calloc(1, sizeof(*world));
	struct dp_core_config config;
	struct qr_arena arena;

	QR_ASSERT(world != NULL);
	qr_prng_init(&world->prng, seed);
	world->now_ns = 1000000000;
	world->next_group = 1;
	world->nodes[0].node = 1;
	config = config_of(&world->nodes[0]);
	qr_arena_init(&arena, NULL, 0);
	(void)dp_core_create(&arena, &config, 0);
	world->memory_bytes = (arena.used_bytes + (2u << 20) - 1) & ~(size_t)((2u << 20) - 1);
	for (uint32_t n = 0; n < WORLD_NODES; n++) {
		world->nodes[n].node = (qr_node)(n + 1);
		world->nodes[n].memory = aligned_alloc(2u << 20, world->memory_bytes);
		QR_ASSERT(world->nodes[n].memory != NULL);
		world_start(world, &world->nodes[n]);
	}
	return world;
}

void world_destroy(struct world *world)
{
	for (uint32_t n = 0; n < WORLD_NODES; n++) {
		for (uint32_t r = 0; r < WORLD_SPARE; r++) {
			if (world->nodes[n].replicas[r].used)
				remove_replica(&world->nodes[n].replicas[r]);
		}
		free(world->nodes[n].memory);
	}
	free(world);
}

/* ---- logs ---- */

static void tell_all(struct world *world)
{
	for (uint32_t n = 0; n < WORLD_NODES; n++) {
		if (world->nodes[n].up)
			follow(world, &world->nodes[n]);
	}
}

bool world_make_log(struct world *world)
{
	struct world_log *log = &world->logs[world->log_count];
	qr_nodes alone = qr_nodes_of((qr_node)(1 + qr_prng_below(&world->prng, WORLD_NODES)));

	if (world->log_count == WORLD_SPARE)
		return false;
	*log = (struct world_log){.founders = one_in(world, 3) ? alone : ALL_NODES};
	log->config = (struct dp_group_config){
		.group = world->next_group++,
		.name = "made",
		.replicas = log->founders,
		.configuration = {.voters = log->founders},
		.settings.durability = one_in(world, 4) ? WIRE_DURABLE_MEMORY : WIRE_DURABLE_QUORUM,
		.priority = 50,
	};
	world->log_count++;
	world->made++;
	tell_all(world);
	return true;
}

void world_delete_log(struct world *world, uint32_t log)
{
	world->log_count--;
	memmove(&world->logs[log], &world->logs[log + 1],
		(world->log_count - log) * sizeof(world->logs[0]));
	world->deleted++;
	tell_all(world);
}

void world_alter_log(struct world *world, uint32_t log)
{
	struct world_log *altered = &world->logs[log];
	qr_nodes other = ALL_NODES & ~altered->founders;

	altered->config.settings.retention_bytes =
		one_in(world, 2) ? 0 : (uint64_t)SEGMENT_BLOCKS * 8192;
	if (other != 0)
		altered->config.replicas ^= qr_nodes_of(qr_nodes_take(&other));
	tell_all(world);
}

/* ---- the network ---- */

static void post(struct world *world, qr_node to, const uint8_t *bytes, uint32_t size_bytes)
{
	struct world_mail *mail = &world->mail[world->mail_count];

	QR_ASSERT(size_bytes <= WORLD_TX_BYTES);
	if (world->mail_count == WORLD_MAIL_MAX || (!world->calm && one_in(world, 20)))
		return;
	*mail = (struct world_mail){.to = to, .at_ns = world->now_ns, .size_bytes = size_bytes};
	if (!world->calm)
		mail->at_ns += qr_prng_below(&world->prng, 10) * STEP_NS;
	memcpy(mail->bytes, bytes, size_bytes);
	world->mail_count++;
}

static void deliver(struct world *world)
{
	uint32_t kept = 0;

	for (uint32_t m = 0; m < world->mail_count; m++) {
		struct world_mail *mail = &world->mail[m];
		struct world_node *node = &world->nodes[mail->to - 1];

		if (mail->at_ns > world->now_ns) {
			world->mail[kept++] = *mail;
		} else if (node->up) {
			dp_core_receive(node->core, (struct qr_span){mail->bytes, mail->size_bytes},
					(struct dp_address){0}, world->now_ns);
		}
	}
	world->mail_count = kept;
}

/* ---- a client ---- */

static void send_to_hosts(struct world *world, const struct world_log *log,
			  struct qr_writer *writer)
{
	const struct wire_header header = {
		.source = WIRE_FROM_CLIENT, .cluster = CLUSTER, .incarnation = 1, .counter = 1};
	uint32_t size_bytes = (uint32_t)wire_finish(writer, &header);

	QR_ASSERT(size_bytes != 0);
	for (qr_node node = 1; node <= WORLD_NODES; node++) {
		if (log == NULL || qr_nodes_has(log->config.replicas, node))
			post(world, node, writer->start, size_bytes);
	}
}

void world_append(struct world *world)
{
	for (uint32_t l = 0; l < world->log_count; l++) {
		const struct world_log *log = &world->logs[l];
		const struct wire_session_open open = {.nonce = {log->config.group, 7}};
		uint8_t body[1000] = {[0] = 0xe4, [1] = 3}; /* a record of 996 bytes */
		const struct wire_chunk chunk = {
			.session = log->session,
			.owner = wire_session_owner(open.nonce),
			.sequence = log->sequence,
			.count = 1,
			.crc = qr_crc32c(0, body, sizeof(body)),
			.total_bytes = sizeof(body),
			.bulk = {body, sizeof(body)},
		};
		uint8_t bytes[WORLD_TX_BYTES];
		struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

		wire_begin(&writer);
		if (log->session == 0) {
			wire_put_session_open(&writer, log->config.group, &open);
		} else {
			wire_put_chunk(&writer, log->config.group, &chunk);
			qr_write_bytes(&writer, body, sizeof(body));
		}
		send_to_hosts(world, log, &writer);
	}
}

void world_ask(struct world *world, qr_group group)
{
	const struct wire_tail tail = {.request = 1};
	uint8_t bytes[WORLD_TX_BYTES];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));

	wire_begin(&writer);
	wire_put_tail(&writer, group, &tail);
	send_to_hosts(world, NULL, &writer);
}

static void take_session(struct world_log *log, const struct wire_message *message)
{
	struct wire_session_reply reply;

	QR_ASSERT(wire_get_session_reply(message, &reply) == QR_OK);
	if (reply.status == QR_OK && log->session == 0)
		log->session = reply.session;
}

static void take_answer(struct world_log *log, const struct wire_message *message)
{
	struct wire_chunk_reply reply;

	QR_ASSERT(wire_get_chunk_reply(message, &reply) == QR_OK);
	/* A log in memory may lose what it answered for when its nodes crash: it goes on there. */
	if (reply.status == QR_GAP && log->config.settings.durability == WIRE_DURABLE_MEMORY)
		log->sequence = reply.expected;
	if (reply.status != QR_OK || reply.session != log->session)
		return;
	for (uint32_t a = 0; a < reply.answer_count; a++) {
		if (reply.answers[a].sequence != log->sequence)
			continue;
		/* The only producer: its records lie one after the other. */
		QR_ASSERT(reply.answers[a].offset == log->sequence);
		log->sequence++;
		log->acked++;
	}
}

static void hear(struct world *world, const struct dp_tx *tx)
{
	struct wire_tail_reply tail;
	struct wire_header header;
	struct wire_message message;
	struct qr_reader messages;

	QR_ASSERT(wire_open((struct qr_span){tx->data, tx->size_bytes}, &header, &messages) ==
		  QR_OK);
	while (wire_next(&messages, &message) == QR_OK) {
		if (message.type == WIRE_TAIL_REPLY) {
			QR_ASSERT(wire_get_tail_reply(&message, &tail) == QR_OK);
			if (tail.status == QR_UNKNOWN_GROUP)
				world->refused = message.group;
		}
		for (uint32_t l = 0; l < world->log_count; l++) {
			if (world->logs[l].config.group != message.group)
				continue;
			if (message.type == WIRE_SESSION_REPLY)
				take_session(&world->logs[l], &message);
			if (message.type == WIRE_CHUNK_REPLY)
				take_answer(&world->logs[l], &message);
		}
	}
}

/* ---- a turn ---- */

static void finish_some(struct world *world, struct world_node *node)
{
	for (uint32_t r = 0; r < WORLD_SPARE; r++) {
		struct disk *disk = &node->replicas[r].disk;

		while (node->replicas[r].used && disk->pending_count != 0 &&
		       (world->calm || one_in(world, 2))) {
			struct store_completion done = disk_finish(
				disk, (uint32_t)qr_prng_below(&world->prng, disk->pending_count));

			dp_core_complete(node->core, &done, world->now_ns);
		}
	}
}

static void turn(struct world *world, struct world_node *node)
{
	static uint8_t bytes[WORLD_TX_MAX][WORLD_TX_BYTES];
	struct dp_tx tx[WORLD_TX_MAX];
	struct store_op ops[16];
	struct dp_turn told = {.now_ns = world->now_ns,
			       .random = (uint32_t)qr_prng_next(&world->prng),
			       .published = &node->published};
	unsigned count;

	finish_some(world, node);
	for (unsigned i = 0; i < WORLD_TX_MAX; i++)
		tx[i] = (struct dp_tx){.data = bytes[i], .capacity_bytes = WORLD_TX_BYTES};
	count = dp_core_poll(node->core, &told, tx, WORLD_TX_MAX);
	for (unsigned i = 0; i < count; i++) {
		if (tx[i].peer != 0) {
			post(world, tx[i].peer, tx[i].data, tx[i].size_bytes);
		} else {
			hear(world, &tx[i]);
		}
	}
	count = dp_core_poll_disk(node->core, ops, 16);
	for (unsigned i = 0; i < count; i++) {
		struct world_replica *replica = find_replica(node, ops[i].group);

		QR_ASSERT(replica != NULL);
		disk_start(&replica->disk, &ops[i]);
	}
}

/** What the core has let go of is removed, and its place is somebody else's. */
static void tend(struct world *world, struct world_node *node)
{
	bool freed = false;

	for (uint32_t r = 0; r < WORLD_SPARE; r++) {
		struct world_replica *replica = &node->replicas[r];

		if (!replica->used || !replica->closing ||
		    dp_core_roster_settled(node->core) < replica->without)
			continue;
		QR_ASSERT(replica->disk.pending_count == 0);
		remove_replica(replica);
		freed = true;
	}
	if (freed)
		follow(world, node);
}

void world_step(struct world *world)
{
	world->now_ns += STEP_NS;
	deliver(world);
	for (uint32_t n = 0; n < WORLD_NODES; n++) {
		if (!world->nodes[n].up)
			continue;
		turn(world, &world->nodes[n]);
		tend(world, &world->nodes[n]);
	}
}
