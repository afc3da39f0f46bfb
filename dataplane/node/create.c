/*
 * Builds a core and its groups in an arena, with all the memory that they will ever have. The same
 * code first runs on an empty arena to measure that memory.
 */
#include "consensus/wire/control.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/hosted.h"
#include "dataplane/node/repair/repairs.h"
#include "dataplane/node/replication/replication.h"

#define HELD_CHUNKS 8u
#define LARGE_CHUNKS 4u

struct store_log_parameters dp_core_log_parameters(const struct dp_core_config *core_config,
						   const struct dp_group_config *config)
{
	struct store_log_parameters parameters = {
		.cluster = core_config->cluster,
		.node = core_config->node,
		.group = config->group,
		.geometry = core_config->geometry,
		.configuration = config->configuration,
		.window_blocks = core_config->window_blocks,
		.small_blocks = core_config->small_blocks,
		.write_depth = core_config->write_depth,
		.write_max_blocks = core_config->write_max_blocks,
		.segments_ahead = core_config->segments_ahead,
		.ready_blocks = core_config->ready_blocks,
		.urgent_blocks =
			config->group == WIRE_CONTROL_GROUP ? core_config->urgent_blocks : 0,
		.checkpoints_max = core_config->checkpoints_max,
		.snapshot_blocks = core_config->snapshot_blocks,
		.lazy = config->settings.durability == WIRE_DURABLE_MEMORY,
		.mends = core_config->nodes.peer_count != 0,
		.borrows = true,
		.erases = core_config->erase_expired,
		.shrinks = core_config->reclaim_ns != 0 && config->group != WIRE_CONTROL_GROUP,
	};
	qr_nodes others = ~qr_nodes_of(core_config->node);

	if (qr_configuration_members(&config->configuration) == 0)
		parameters.configuration.voters = config->replicas;
	if ((config->replicas & others) == 0)
		return parameters;
	/* A replica that lost its hard state restarts with the founders' configuration. But if the
	 * other founders have no quorum without it, it waits to be told the current members.
	 * Otherwise it could lead under the founders' configuration with an empty log. */
	parameters.anew = qr_configuration_has_quorum(&parameters.configuration, others)
				  ? parameters.configuration
				  : (struct qr_configuration){.learners = ~others};
	return parameters;
}

/** Allocate all the memory that a group needs. `group` is NULL while the arena only measures. */
static void create_place(struct dp_group *group, struct qr_arena *arena, struct qr_arena *overflow,
			 const struct dp_core_config *core_config)
{
	static const struct dp_group_config no_group;
	struct store_log_parameters parameters = dp_core_log_parameters(core_config, &no_group);
	struct store_log *log = store_log_create(arena, &parameters);
	struct qr_replica *replica = qr_replica_create(arena);
	struct dp_partition_state *partition =
		dp_partition_create(arena, overflow, dp_core_limits(core_config));
	struct dp_assembly *assembly = dp_assembly_create(arena);

	if (group == NULL)
		return;
	group->log = log;
	group->replica = replica;
	group->status = qr_replica_status(replica);
	group->partition = partition;
	group->sessions = partition->sessions;
	group->assembly = assembly;
}

struct place_size {
	size_t tables_bytes;
	size_t overflow_bytes;
};

static struct place_size measure_place(const struct dp_core_config *config)
{
	struct qr_arena arena = {0};
	struct qr_arena overflow = {0};

	create_place(NULL, &arena, &overflow, config);
	return (struct place_size){(size_t)qr_blocks_for(arena.used_bytes) * QR_BLOCK_BYTES,
				   (size_t)qr_blocks_for(overflow.used_bytes) * QR_BLOCK_BYTES};
}

void dp_place_build(struct dp_core *core, uint32_t position)
{
	const struct place_size size = measure_place(&core->config);
	struct qr_arena arena;
	struct qr_arena overflow;

	qr_arena_init(&arena, core->tables + position * size.tables_bytes, size.tables_bytes);
	qr_arena_init(&overflow, core->overflow + position * size.overflow_bytes,
		      size.overflow_bytes);
	arena.fresh = overflow.fresh = true;
	create_place(&core->groups[position], &arena, &overflow, &core->config);
}

struct dp_core *dp_core_create(struct qr_arena *arena, const struct dp_core_config *config,
			       qr_ns now_ns)
{
	struct qr_arena *sparse = config->sparse != NULL ? config->sparse : arena;
	struct dp_core *core = qr_arena_take(arena, sizeof(*core), 64);
	struct dp_group *groups = qr_arena_take(sparse, config->places * sizeof(*groups), 64);
	uint8_t *marks =
		qr_arena_take(sparse, (config->places | (DP_MARKS_LINE - 1)) + 1, DP_MARKS_LINE);
	qr_ns *deadlines_ns = qr_arena_take(sparse, config->places * sizeof(qr_ns), 64);
	size_t lines = config->places / DP_MARKS_LINE + 1;
	uint8_t *line_marks = qr_arena_take(sparse, lines + sizeof(uint64_t), 64);
	qr_ns *line_deadlines_ns = qr_arena_take(sparse, lines * sizeof(qr_ns), 64);
	const struct place_size size = measure_place(config);
	uint8_t *tables = qr_arena_take(sparse, config->places * size.tables_bytes, QR_BLOCK_BYTES);
	uint8_t *overflow = qr_arena_take(sparse, config->places * size.overflow_bytes, 64);

	QR_ASSERT(config->nodes.peer_count <= DP_PEERS_MAX && config->core < config->cores);
	if (core != NULL) {
		core->config = *config;
		core->cluster.history.own = config->history;
		core->cluster.history.news.origin = config->history.origin;
		core->config.sparse = core->config.shared = NULL;
		core->groups = groups;
		core->tables = tables;
		core->overflow = overflow;
		core->marks = marks;
		core->line_marks = line_marks;
		core->line_deadlines_ns = line_deadlines_ns;
		core->deadlines_ns = deadlines_ns;
		core->peer_count = config->nodes.peer_count;
		core->edge.incarnation = config->incarnation;
		core->clients.read_at_ns = core->leaders.undecided_at_ns = UINT64_MAX;
		TAILQ_INIT(&core->leaders.bulk.queue);
		core->now_ns = core->started_ns = core->polled_ns = now_ns;
		for (uint32_t p = 0; p < DP_PEERS_MAX; p++)
			dp_lanes_init(core, &core->peers[p]);
		for (uint32_t p = 0; p < core->peer_count; p++)
			core->peers[p].config = config->nodes.peers[p];
	}
	dp_guard_create(core, arena, config);
	dp_mail_create(core, sparse, config);
	dp_read_create(core, sparse, config);
	dp_coordinator_create(core, sparse, config);
	dp_mailboxes_create(core, sparse, config);
	dp_windows_create(core, arena, config);
	dp_reader_create(core, arena, config);
	dp_parts_create(core != NULL ? &core->clients.parts : NULL, arena, HELD_CHUNKS,
			dp_chunk_max_bytes(config) + WIRE_PART_HEADER_MAX);
	dp_parts_create(core != NULL ? &core->clients.large_parts : NULL, sparse, LARGE_CHUNKS,
			config->spill_max_bytes + DP_SPILL_HEAD_MAX_BYTES);
	dp_snapshot_create(core, arena, config);
	dp_repair_create(core, arena, config);
	store_packer_init(core != NULL ? &core->shared.pack.packer : NULL, arena,
			  config->geometry.stride_blocks);
	dp_fetch_create(core, arena);
	dp_hosted_create(core, sparse, config);
	return core;
}
