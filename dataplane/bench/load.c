/*
 * The load of one thread: its memory, and the order of its phases.
 *
 * Memory is measured by building everything over an arena without memory first; nothing is
 * allocated once the load turns.
 */
#include "dataplane/bench/internal.h"

#include "consensus/base/assert.h"
#include "dataplane/bench/content.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ALIGN_BYTES 4096u
#define GRACE_NS 1000000000u
#define PRODUCER_BUFFER_BYTES (8u << 20)
#define PRODUCER_BUFFER_MIN_BYTES (64u << 10)
#define ALL_BUFFERS_BYTES (128u << 20)

void dp_bench_load_fail(struct dp_bench_load *load, const char *format, ...)
{
	va_list arguments;

	if (load->problem[0] != '\0')
		return;
	va_start(arguments, format);
	(void)vsnprintf(load->problem, sizeof(load->problem), format, arguments);
	va_end(arguments);
}

/* ---- memory ---- */

static size_t whole_pages(size_t bytes)
{
	return (bytes + ALIGN_BYTES - 1) / ALIGN_BYTES * ALIGN_BYTES;
}

static struct dp_producer_config producer_config(const struct dp_bench_load *load)
{
	const struct dp_bench_options *options = load->config.options;
	struct dp_producer_config config = dp_producer_config_default();

	config.record_max_bytes = options->record_bytes;
	config.buffer_bytes = PRODUCER_BUFFER_BYTES;
	while (config.buffer_bytes > PRODUCER_BUFFER_MIN_BYTES &&
	       (uint64_t)config.buffer_bytes * load->lane_count > ALL_BUFFERS_BYTES)
		config.buffer_bytes /= 2;
	if (config.buffer_bytes / 4 < options->record_bytes)
		config.buffer_bytes = (uint32_t)whole_pages((size_t)options->record_bytes * 4);
	config.shares_path = load->config.shares_path;
	config.timeout_ns = DP_BENCH_TIMEOUT_NS;
	config.on_done = dp_bench_lane_done;
	return config;
}

/** Memory for what `arena` has measured, and the arena over it. */
static void *give_memory(struct qr_arena *arena)
{
	size_t bytes = whole_pages(arena->used_bytes + ALIGN_BYTES);
	void *memory = aligned_alloc(ALIGN_BYTES, bytes);

	if (memory != NULL)
		qr_arena_init(arena, memory, bytes);
	return memory;
}

/** The client, in memory of its own: the rest can only be measured with it. */
static enum qr_error create_client(struct dp_bench_load *load, qr_ns now)
{
	struct qr_arena arena;

	qr_arena_init(&arena, NULL, 0);
	(void)dp_client_create(&arena, &load->config.client, now);
	load->client_memory = give_memory(&arena);
	if (load->client_memory == NULL)
		return QR_NO_MEMORY;
	load->client = dp_client_create(&arena, &load->config.client, now);
	if (load->config.access != NULL) {
		struct dp_access_config access = *load->config.access;

		access.incarnation = load->config.client.incarnation;
		if (dp_access_create(&access, &load->access) != QR_OK)
			return QR_NO_MEMORY;
		dp_client_set_channels(load->client, dp_access_channels(load->access));
	}
	return QR_OK;
}

/** Take the arrays from the arena; they stay unset while it measures. */
static void take_groups(struct dp_bench_load *load)
{
	struct qr_arena *arena = &load->arena;
	uint32_t sessions = load->config.options->sessions;
	size_t lanes = (size_t)load->group_count * sessions;
	struct dp_bench_group *groups =
		qr_arena_take(arena, load->group_count * sizeof(*groups), _Alignof(max_align_t));
	struct dp_bench_lane *lane =
		qr_arena_take(arena, lanes * sizeof(*lane), _Alignof(max_align_t));
	struct dp_bench_stream *stream =
		qr_arena_take(arena, lanes * sizeof(*stream), _Alignof(max_align_t));

	if (groups == NULL)
		return;
	load->groups = groups;
	load->lanes = lane;
	load->lanes_end = lane + lanes;
	for (uint32_t i = 0; i < load->group_count; i++) {
		groups[i].load = load;
		groups[i].lanes = lane + (size_t)i * sessions;
		groups[i].streams = stream + (size_t)i * sessions;
	}
}

static enum qr_error create_groups(struct dp_bench_load *load)
{
	struct dp_producer_config producer = producer_config(load);
	struct dp_fetcher_config consumer = dp_bench_readback_config(load);
	struct dp_fetcher_config follower = dp_bench_follow_config(load);

	qr_arena_init(&load->arena, NULL, 0);
	take_groups(load);
	for (uint32_t i = 0; i < load->group_count * load->config.options->sessions; i++)
		(void)dp_producer_create(&load->arena, load->client, &producer);
	for (uint32_t i = 0; load->config.options->follow && i < load->group_count; i++)
		(void)dp_fetcher_create(&load->arena, load->client, &follower);
	(void)dp_fetcher_create(&load->arena, load->client, &consumer);
	load->memory = give_memory(&load->arena);
	if (load->memory == NULL)
		return QR_NO_MEMORY;
	take_groups(load);
	return QR_OK;
}

static struct dp_bench_lane_config lane_config(struct dp_bench_load *load, uint32_t group,
					       uint32_t session)
{
	const struct dp_bench_load_config *config = &load->config;
	uint32_t partition = group * config->load_count + config->number;

	return (struct dp_bench_lane_config){
		.options = config->options,
		.times = &load->round.times,
		.tally = &load->tally,
		.run = config->run,
		.number = partition * config->options->sessions + session,
		.lane_count = load->lane_count,
	};
}

static enum qr_error init_lanes(struct dp_bench_load *load, uint32_t number)
{
	struct dp_bench_group *group = &load->groups[number];
	uint32_t sessions = load->config.options->sessions;

	for (uint32_t s = 0; s < sessions; s++) {
		struct dp_bench_lane_config config = lane_config(load, number, s);
		struct dp_bench_lane *lane = &group->lanes[s];
		enum qr_error error = dp_bench_lane_init(lane, &config);

		if (error != QR_OK)
			return error;
		group->streams[s] = (struct dp_bench_stream){
			.token = lane->token,
			.pattern = {lane->record, lane->record_bytes},
			.ledger = &lane->ledger,
		};
	}
	group->verify = (struct dp_bench_verify){
		.streams = group->streams,
		.stream_count = sessions,
		.first_number = lane_config(load, number, 0).number,
		.shared = !load->config.options->embedded,
	};
	return QR_OK;
}

enum qr_error dp_bench_load_create(const struct dp_bench_load_config *config, qr_ns now,
				   struct dp_bench_load **ret_load)
{
	const struct dp_bench_options *options = config->options;
	struct dp_bench_load *load = calloc(1, sizeof(*load));
	enum qr_error error;

	QR_ASSERT(config->number < config->load_count && config->load_count <= options->groups);

	if (load == NULL)
		return QR_NO_MEMORY;
	load->config = *config;
	load->lane_count = options->groups * options->sessions;
	load->group_count =
		(options->groups - config->number + config->load_count - 1) / config->load_count;
	error = create_client(load, now);
	if (error == QR_OK)
		error = create_groups(load);
	for (uint32_t i = 0; i < load->group_count && error == QR_OK; i++)
		error = init_lanes(load, i);
	if (error != QR_OK) {
		dp_bench_load_destroy(load);
		return error;
	}
	*ret_load = load;
	return QR_OK;
}

void dp_bench_load_destroy(struct dp_bench_load *load)
{
	if (load == NULL)
		return;
	for (struct dp_bench_lane *lane = load->lanes; lane != load->lanes_end; lane++)
		dp_bench_lane_fini(lane);
	free(load->memory);
	free(load->client_memory);
	dp_access_destroy(load->access);
	free(load);
}

/* ---- phases ---- */

static void enter(struct dp_bench_load *load, enum dp_bench_phase phase)
{
	/* Pairs with the acquire in dp_bench_load_phase: what the phase promises is visible. */
	__atomic_store_n(&load->phase, phase, __ATOMIC_RELEASE);
}

/** @return whether all producers are there and open. */
static bool open_producers(struct dp_bench_load *load)
{
	struct dp_producer_config config = producer_config(load);
	bool all = true;

	for (uint32_t i = 0; i < load->group_count * load->config.options->sessions; i++) {
		struct dp_bench_group *group = &load->groups[i / load->config.options->sessions];
		struct dp_bench_lane *lane = &group->lanes[i % load->config.options->sessions];

		if (lane->producer == NULL) {
			config.group = group->group;
			config.replicas = group->replicas;
			config.leader = group->leader;
			config.context = lane;
			lane->producer = dp_producer_create(&load->arena, load->client, &config);
			group->start = group->tail;
		}
		if (lane->producer == NULL) {
			dp_bench_load_fail(load, "too many producers: use fewer --sessions");
		} else if (dp_producer_error(lane->producer) != QR_OK) {
			dp_bench_load_fail(load, "group %u: no session: %s", group->group,
					   qr_error_text(dp_producer_error(lane->producer)));
		}
		all = all && lane->producer != NULL && dp_producer_is_open(lane->producer);
	}
	return all;
}

static void start_round(struct dp_bench_load *load)
{
	struct dp_bench_options options = *load->config.options;

	options.inflight = load->round.inflight;
	qr_histogram_reset(&load->tally.latency);
	qr_histogram_reset(&load->tally.delivery);
	load->tally.acked = 0;
	load->due_ns = 0;
	dp_bench_forget_stages(load);
	for (uint32_t i = 0; i < load->group_count; i++) {
		for (uint32_t s = 0; s < options.sessions; s++) {
			struct dp_bench_lane_config config = lane_config(load, i, s);
			struct dp_bench_lane *lane = &load->groups[i].lanes[s];

			config.options = &options;
			lane->mode = options.inflight != 0 ? DP_BENCH_CLOSED : DP_BENCH_OPEN;
			dp_bench_lane_start(lane, &config);
		}
	}
}

static bool generate(struct dp_bench_load *load, qr_ns now)
{
	bool any = false;

	if (now < load->due_ns)
		return false;
	load->due_ns = UINT64_MAX;
	for (struct dp_bench_lane *lane = load->lanes; lane < load->lanes_end; lane++) {
		if (lane->due_ns <= now)
			any |= dp_bench_lane_generate(lane, now);
		if (lane->due_ns < load->due_ns)
			load->due_ns = lane->due_ns;
	}
	return any;
}

static uint64_t count_unsent(const struct dp_bench_load *load)
{
	uint64_t unsent = 0;

	for (const struct dp_bench_lane *lane = load->lanes; lane < load->lanes_end; lane++)
		unsent += dp_bench_lane_unsent(lane);
	return unsent;
}

/** Open loop: what was due before the end is still sent, unless there is far too much of it. */
static bool owes(const struct dp_bench_load *load, qr_ns now)
{
	return now <= load->round.times.end + GRACE_NS && count_unsent(load) != 0;
}

static bool is_drained(const struct dp_bench_load *load)
{
	for (const struct dp_bench_lane *lane = load->lanes; lane < load->lanes_end; lane++) {
		if (!dp_bench_lane_is_drained(lane) && dp_producer_error(lane->producer) == QR_OK)
			return false;
	}
	return true;
}

static bool find_and_open(struct dp_bench_load *load)
{
	return dp_bench_find_groups(load) && load->problem[0] == '\0' &&
	       dp_bench_find_tails(load) && open_producers(load);
}

/** Do what the main thread has asked for, if it has. */
static void go_on(struct dp_bench_load *load)
{
	/* Pairs with the release in dp_bench_load_begin: the round is there. */
	if (!__atomic_load_n(&load->begun, __ATOMIC_ACQUIRE))
		return;
	if (load->is_over) {
		dp_bench_follow_stop(load);
		dp_bench_forget_tails(load);
	} else {
		start_round(load);
	}
	enter(load, load->is_over ? DP_BENCH_ENDING : DP_BENCH_LOADING);
	/* Pairs with the acquire in dp_bench_load_phase: the phase is no longer the old READY. */
	__atomic_store_n(&load->begun, false, __ATOMIC_RELEASE);
}

/** The obstacle is told before the questions that it ends are: it is the first reason. */
static void tend_access(struct dp_bench_load *load, qr_ns now)
{
	const char *obstacle;

	__atomic_store_n(&load->is_sealed,
			 dp_channels_heard_ns(dp_access_channels(load->access)) != 0,
			 __ATOMIC_RELAXED);
	if (dp_access_turn(load->access, now) == QR_OK &&
	    (!dp_access_is_stranded(load->access, now) || dp_access_is_renewing(load->access)))
		return;
	obstacle = dp_access_obstacle(load->access, now);
	dp_bench_load_fail(load, "%s", obstacle != NULL ? obstacle : qr_error_text(QR_DENIED));
	dp_client_deny(load->client);
	enter(load, DP_BENCH_FINISHED);
}

bool dp_bench_load_turn(struct dp_bench_load *load, qr_ns now)
{
	bool loading = load->phase == DP_BENCH_LOADING;

	if (load->access != NULL && load->phase != DP_BENCH_FINISHED)
		tend_access(load, now);
	switch (load->phase) {
	case DP_BENCH_FINDING:
		if (find_and_open(load)) {
			dp_bench_follow_start(load);
			enter(load, DP_BENCH_READY);
		}
		break;
	case DP_BENCH_READY:
		go_on(load);
		break;
	case DP_BENCH_LOADING:
		if (now < load->round.times.end || owes(load, now))
			return generate(load, now);
		dp_bench_forget_tails(load); /* their answers name the leaders of now */
		enter(load, DP_BENCH_DRAINING);
		break;
	case DP_BENCH_DRAINING:
		dp_bench_follow_check(load);
		if (is_drained(load) && (load->config.options->embedded ||
					 (dp_bench_find_tails(load) && dp_bench_find_stages(load))))
			enter(load, DP_BENCH_READY);
		break;
	case DP_BENCH_ENDING:
		if (dp_bench_find_tails(load))
			enter(load, DP_BENCH_READING);
		break;
	case DP_BENCH_READING:
		if (dp_bench_readback_turn(load))
			enter(load, DP_BENCH_FINISHED);
		break;
	case DP_BENCH_FINISHED:
		return false;
	}
	if (load->problem[0] != '\0' && load->phase != DP_BENCH_FINISHED)
		enter(load, DP_BENCH_FINISHED);
	return loading;
}

qr_ns dp_bench_load_next_due(const struct dp_bench_load *load)
{
	qr_ns end = load->round.times.end;

	if (load->phase != DP_BENCH_LOADING)
		return UINT64_MAX;
	return load->round.inflight == 0 && load->due_ns < end ? load->due_ns : end;
}

void dp_bench_load_abandon(struct dp_bench_load *load, const char *why)
{
	dp_bench_load_fail(load, "%s", why);
	enter(load, DP_BENCH_FINISHED);
}

void dp_bench_load_was_busy(struct dp_bench_load *load, qr_ns took_ns)
{
	__atomic_store_n(&load->busy_ns, load->busy_ns + took_ns, __ATOMIC_RELAXED);
}

/* ---- for the main thread ---- */

struct dp_client *dp_bench_load_client(struct dp_bench_load *load)
{
	return load->client;
}

enum dp_bench_phase dp_bench_load_phase(const struct dp_bench_load *load)
{
	/* Pair with the releases in go_on and enter. */
	bool begun = __atomic_load_n(&load->begun, __ATOMIC_ACQUIRE);
	enum dp_bench_phase phase = __atomic_load_n(&load->phase, __ATOMIC_ACQUIRE);

	return begun && phase == DP_BENCH_READY ? DP_BENCH_LOADING : phase;
}

void dp_bench_load_begin(struct dp_bench_load *load, const struct dp_bench_round *round)
{
	load->is_over = round == NULL;
	if (round != NULL)
		load->round = *round;
	/* Pairs with the acquire in go_on. */
	__atomic_store_n(&load->begun, true, __ATOMIC_RELEASE);
}

uint64_t dp_bench_load_acked(const struct dp_bench_load *load)
{
	return __atomic_load_n(&load->tally.acked_total, __ATOMIC_RELAXED);
}

qr_ns dp_bench_load_busy_ns(const struct dp_bench_load *load)
{
	return __atomic_load_n(&load->busy_ns, __ATOMIC_RELAXED);
}

uint64_t dp_bench_load_read(const struct dp_bench_load *load)
{
	return __atomic_load_n(&load->records_read, __ATOMIC_RELAXED);
}

struct dp_bench_result dp_bench_load_result(const struct dp_bench_load *load)
{
	struct dp_bench_result result = {
		.tally = &load->tally,
		.unsent = count_unsent(load),
		.replicas = load->replicas,
		.durability = load->durability,
		.cores = load->cores,
		.problem = load->problem,
		.is_sealed = __atomic_load_n(&load->is_sealed, __ATOMIC_RELAXED),
	};

	memcpy(result.stages, load->stages, sizeof(result.stages));
	for (uint32_t i = 0; i < load->group_count; i++) {
		result.verified += load->groups[i].verify.verified;
		result.given_up += load->groups[i].verify.given_up;
	}
	return result;
}
