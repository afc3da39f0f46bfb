/*
 * The clients' cleaners compete for all logs, and pause and die with their clients. Some have
 * little memory or disk space. A slow reader beside each cleaner reads one whole log after the
 * other.
 */
#include "tests/sim/cleaners.h"

#include "control/daemon/compaction/round.h"
#include "control/shared/base/heap.h"
#include "dataplane/node/leader/leader.h"
#include "tests/sim/bases.h"
#include "tests/sim/memory.h"

#define MS ((qr_ns)1000000)
#define TIMEOUT_NS (3000 * MS)
#define STEP_NS ((int64_t)30 * 24 * 3600 * 1000000000)

struct sim_cleaner {
	struct ctl_cleaner_round *round; /* NULL: none runs */
	qr_ns round_at_ns;
	bool is_dying;

	struct sim_consumer reader; /* its machine is NULL between two logs */
	void *reader_memory;
	qr_offset from;
	bool is_final; /* the log was compacted to its end when the reader began */
	qr_ns nap_ns;  /* after each answer */
	qr_ns read_at_ns;
	qr_offset table[SIM_KEYS_MAX];
};

/* ---- plans ---- */

static uint32_t between(struct qr_prng *prng, uint32_t low, uint32_t high)
{
	return low + (uint32_t)qr_prng_below(prng, high - low + 1);
}

static bool one_in(struct qr_prng *prng, uint32_t n)
{
	return qr_prng_below(prng, n) == 0;
}

void sim_cleaners_plan(struct sim_plan *plan)
{
	struct qr_log_settings *settings = &plan->compacted;
	struct qr_prng prng;

	qr_prng_init(&prng, plan->seed ^ 0xc1ea2e2c1ea2e2u);
	settings->compaction = one_in(&prng, 3) ? QR_COMPACTION_ON : QR_COMPACTION_WITH_RETENTION;
	settings->compact_every_ms = between(&prng, 500, 4000);
	settings->compact_after_ms = one_in(&prng, 4) ? between(&prng, 1, 5000) : 0;
	settings->tombstone_age_ms = between(&prng, 1, 8000);
	settings->retention_age_ms = one_in(&prng, 2) ? between(&prng, 3000, 20000) : 0;
	settings->retention_bytes = one_in(&prng, 2) ? between(&prng, 1, 8) * QR_BLOCK_BYTES : 0;
	plan->key_count = 4u << between(&prng, 0, 6);
	plan->attributed_percent = between(&prng, 70, 100);
	plan->tombstone_percent = between(&prng, 0, 30);
	plan->trim_percent = one_in(&prng, 3) ? 10 : 0;
	if (one_in(&prng, 3))
		plan->inline_max_bytes = 0;
	if (one_in(&prng, 3)) {
		plan->step_at_ns = plan->calm_at_ns / 8 * between(&prng, 2, 5);
		plan->step_back_at_ns =
			one_in(&prng, 2) ? plan->step_at_ns + plan->calm_at_ns / 4 : UINT64_MAX;
	}
	if (one_in(&prng, 10)) { /* tiny records fill their entries, so a plain base is larger */
		plan->record_bytes = SIM_RECORD_MIN_BYTES;
		plan->key_count = SIM_KEYS_MAX - 1;
		plan->entry_max_bytes = 32768;
		plan->record_max_bytes = 1024;
		plan->inline_max_bytes = 0;
		plan->turn_ns = MS / 2;
		plan->datagram_max = SIM_DATAGRAM_MAX;
		plan->burst = 1000;
		plan->appends_per_second = 300;
	}
	plan->retention_ns = plan->retention_blocks = 0;
	plan->reads_uncommitted = false;
	plan->drift_ppm %= 1000;
	plan->sessions_max += plan->client_count;
}

void sim_cleaners_tend(struct sim_world *world, qr_node id)
{
	const struct sim_plan *plan = world->plan;
	struct sim_node *node = &world->nodes[id];
	qr_ns age_ns = world->now_ns - world->start_ns;

	if (plan->step_at_ns != 0) {
		node->wall_offset_ns =
			age_ns >= plan->step_at_ns && age_ns < plan->step_back_at_ns ? STEP_NS : 0;
	}
	/* The guarded clock relies on a monotonic clock that is right, and that spans the step. */
	world->has_stepped |= node->wall_offset_ns != 0;
	world->has_lost_time |= node->clock_ppm > 1000 || node->clock_ppm < -1000 ||
				(world->has_stepped && !node->core->cluster.clock.known);
}

/* ---- rounds ---- */

static void leave(void *context, struct dp_producer *producer)
{
	struct sim_client *client = context;

	if (!client->cleaner->is_dying)
		sim_client_leave(client->world, client->id, producer);
}

static void trim(struct sim_world *world, qr_group group)
{
	const struct sim_log *log = &world->oracle.logs[group];
	qr_node leader = sim_oracle_leader(world, group);
	struct sim_node *node = &world->nodes[leader];

	if (leader == 0 || node->paused_until_ns > world->now_ns)
		return;
	(void)!dp_retain_request(node->core, sim_node_group(node, group),
				 sim_between(world, 0, log->record_count));
	sim_node_wake(world, leader);
}

static void begin_round(struct sim_world *world, struct sim_client *client)
{
	struct ctl_compaction job = {.group = sim_groups_any(world, client->groups),
				     .replicas = sim_all_nodes(world),
				     .settings = world->plan->compacted,
				     .record_max_bytes = sim_plan_inline_max(world->plan),
				     .least_bytes = 1u << 18,
				     .keys_bytes = SIZE_MAX,
				     .room_bytes = UINT64_MAX};
	struct ctl_round_host host = {.client = client->machine,
				      .timeout_ns = TIMEOUT_NS,
				      .stretch_bytes = 4096u << sim_between(world, 0, 5),
				      .stored_max_bytes = world->plan->record_max_bytes + 1,
				      .leave = leave,
				      .context = client};

	job.leader = (qr_node)sim_between(world, 1, world->node_count);
	host.random[0] = qr_prng_next(&world->prng);
	if (!world->calm && !world->plan->is_scripted) {
		if (sim_percent(world, 15))
			job.keys_bytes = sim_between(world, 1000, 1200);
		if (sim_percent(world, 15))
			job.room_bytes = sim_between(world, 0, 20000);
		if (sim_percent(world, world->plan->trim_percent))
			trim(world, job.group);
	}
	client->cleaner->round = ctl_round_create(&job, &host);
}

static qr_ns clean(struct sim_world *world, struct sim_client *client)
{
	struct sim_cleaner *cleaner = client->cleaner;
	qr_offset obstacle;
	enum qr_error error;

	if (cleaner->round == NULL && world->now_ns < cleaner->round_at_ns)
		return cleaner->round_at_ns;
	if (cleaner->round == NULL)
		begin_round(world, client);
	if (!ctl_round_turn(cleaner->round))
		return UINT64_MAX;
	error = ctl_round_result(cleaner->round, &obstacle);
	sim_trace(world, SIM_TRACE_RESULT, client->id, 0, error, obstacle);
	if (obstacle != UINT64_MAX || (error == QR_CORRUPT && !sim_world_had_damage(world)))
		sim_fail(world, 37, "a round ends with %s", qr_error_name(error));
	world->count.compaction.failures += error != QR_OK && error != QR_AGAIN;
	ctl_round_destroy(cleaner->round);
	cleaner->round = NULL;
	/* Cleaners that begin at the same moment compete. */
	cleaner->round_at_ns = (world->now_ns / (250 * MS) + sim_between(world, 1, 2)) * 250 * MS;
	return cleaner->round_at_ns;
}

/* ---- readers ---- */

static void on_batch(void *context, const struct dp_read_batch *batch)
{
	struct sim_cleaner *cleaner = context;
	struct sim_world *world = cleaner->reader.client->world;
	const struct sim_log *log = &world->oracle.logs[cleaner->reader.group];

	sim_oracle_read(world, &cleaner->reader, batch);
	for (qr_offset offset = batch->offset;
	     batch->kind != WIRE_CHUNK_GAP && offset < batch->offset + batch->count; offset++)
		cleaner->table[world->oracle.records[log->records[offset]].key] = offset + 1;
	cleaner->read_at_ns = world->now_ns + (world->calm ? 0 : cleaner->nap_ns);
}

static bool is_compacted(const struct sim_world *world, const struct sim_log *log)
{
	/*
	 * Single clocks that have jumped stay wrong, and no record ages while the clocks disagree.
	 */
	if (world->has_stepped && world->plan->step_at_ns == 0 &&
	    world->plan->compacted.compact_after_ms != 0)
		return true;
	return log->base.end == log->record_count || sim_bases_start(log) == log->record_count;
}

static void begin_read(struct sim_world *world, struct sim_client *client, qr_group group)
{
	struct dp_fetcher_config config = dp_fetcher_config_default();
	const struct sim_log *log = &world->oracle.logs[group];
	struct sim_cleaner *cleaner = client->cleaner;
	struct qr_arena arena = {0};

	config.group = group;
	config.replicas = sim_all_nodes(world);
	config.prefer = (qr_node)sim_between(world, 1, world->node_count);
	config.from = cleaner->from = sim_bases_start(log);
	config.until = log->visible_end;
	config.until_is_end = config.attributes = true;
	config.read_bytes = config.first_bytes = config.reorder_bytes =
		world->calm ? 16384 : 256u << sim_between(world, 0, 5);
	config.record_max_bytes = world->plan->record_max_bytes + 1;
	config.timeout_ns = TIMEOUT_NS;
	config.on_batch = on_batch;
	config.context = cleaner;
	cleaner->is_final = world->rereads && is_compacted(world, log);
	cleaner->read_at_ns = world->now_ns + 250 * MS;
	if (config.from >= config.until && cleaner->is_final)
		world->finished |= sim_groups_of(group);
	if (config.from >= config.until || (world->calm && !cleaner->is_final))
		return;
	(void)dp_fetcher_create(&arena, client->machine, &config);
	cleaner->reader_memory = ctl_heap_arena(&arena);
	cleaner->reader =
		(struct sim_consumer){.client = client, .group = group, .attributes = true};
	cleaner->reader.machine = dp_fetcher_create(&arena, client->machine, &config);
	cleaner->nap_ns = sim_between(world, 1, 500) * MS;
	memset(cleaner->table, 0, sizeof(cleaner->table));
}

static void end_read(struct sim_cleaner *cleaner)
{
	dp_fetcher_remove(cleaner->reader.machine);
	sim_free(cleaner->reader_memory);
	cleaner->reader.machine = NULL;
}

static qr_ns read_tables(struct sim_world *world, struct sim_client *client)
{
	struct sim_cleaner *cleaner = client->cleaner;
	struct dp_fetcher *machine = cleaner->reader.machine;
	qr_group group = cleaner->reader.group;

	if (machine != NULL && dp_fetcher_is_done(machine)) {
		if (dp_fetcher_error(machine) == QR_OK) {
			sim_bases_check_table(world, group, cleaner->from, dp_fetcher_next(machine),
					      cleaner->table);
			world->finished |= cleaner->is_final ? sim_groups_of(group) : 0;
		}
		end_read(cleaner);
		cleaner->read_at_ns = world->now_ns + 250 * MS;
	} else if (machine == NULL && world->now_ns >= cleaner->read_at_ns) {
		begin_read(world, client, sim_groups_any(world, client->groups));
	} else if (machine != NULL && cleaner->read_at_ns != 0) {
		if (world->now_ns >= cleaner->read_at_ns)
			cleaner->read_at_ns = 0;
		dp_fetcher_pause(machine, cleaner->read_at_ns != 0);
	}
	return cleaner->read_at_ns != 0 ? cleaner->read_at_ns : UINT64_MAX;
}

/* ---- clients ---- */

void sim_cleaner_kill(struct sim_client *client)
{
	struct sim_cleaner *cleaner = client->cleaner;

	if (cleaner == NULL)
		return;
	cleaner->is_dying = true;
	ctl_round_destroy(cleaner->round);
	if (cleaner->reader.machine != NULL)
		end_read(cleaner);
	sim_free(cleaner);
	client->cleaner = NULL;
}

qr_ns sim_cleaner_turn(struct sim_world *world, struct sim_client *client)
{
	qr_ns next_ns;

	if (!sim_plan_compacts(world->plan) || world->are_cleaners_down ||
	    (world->quiet && !(world->rereads && client->id == 1))) {
		sim_cleaner_kill(client);
		return UINT64_MAX;
	}
	if (client->cleaner == NULL)
		client->cleaner = ctl_heap_take(1, sizeof(*client->cleaner));
	next_ns = qr_earlier(clean(world, client),
			     world->now_ns + 250 * MS); /* a poll may end a wait */
	return qr_earlier(next_ns, read_tables(world, client));
}

bool sim_cleaners_have_finished(const struct sim_world *world)
{
	return !sim_plan_compacts(world->plan) || (world->logs.live & ~world->finished) == 0;
}
