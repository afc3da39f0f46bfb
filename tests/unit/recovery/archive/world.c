/* Clusters, their clients and daemons, and an operator who acts at random. */
#include "tests/unit/recovery/archive/world.h"

#include "consensus/base/assert.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>

#define CALM_TICKS_MAX 80
#define LOCAL_ENTRIES 3 /* that an offloading log keeps on the nodes */
#define REQUESTS_MAX 400

struct world world;
struct tally tally;
bool world_is_traced;
const struct seal_keyring world_ring = {.count = 1};

void world_fail(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	if (world.failure[0] == '\0')
		(void)vsnprintf(world.failure, sizeof(world.failure), format, arguments);
	va_end(arguments);
}

void world_trace(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	if (world_is_traced && world.failure[0] == '\0')
		(void)vfprintf(stderr, format, arguments);
	va_end(arguments);
}

static uint64_t clock_of(const struct cluster *cluster)
{
	return world.now_ns + (uint64_t)cluster->skew_ns;
}

static bool exists(const struct log *log)
{
	return log->history != NULL && !log->is_deleted;
}

static bool is_running(const struct cluster *cluster)
{
	return !cluster->has_ended && cluster->stalled_ticks == 0;
}

/* ---- logs ---- */

static void append(struct cluster *cluster, qr_group group, uint32_t record_count)
{
	struct history *history = cluster->logs[group].history;
	struct entry *entry = &history->entries[++history->count];
	const struct store_prefix *last = &entry[-1].prefix;

	QR_ASSERT(history->count < ENTRIES_MAX);
	store_entry_encode(entry->bytes, &(struct store_entry){.kind = QR_ENTRY_NOOP,
							       .format = STORE_FORMAT_FIRST,
							       .cluster = 1,
							       .group = group,
							       .index = history->count,
							       .term = history->term,
							       .block = last->block,
							       .blocks = 1,
							       .first_offset = last->offset,
							       .record_count = record_count,
							       .chain = last->chain,
							       .time_ns = below(UINT32_MAX)});
	entry->time_ns = clock_of(cluster);
	entry->prefix = (struct store_prefix){history->count, history->term, last->block + 200,
					      last->offset + record_count,
					      store_entry_digest(entry->bytes)};
}

void world_append(struct cluster *cluster, qr_group group, uint32_t count)
{
	for (uint32_t n = 0; n < count; n++)
		append(cluster, group, (uint32_t)below(3));
}

static void elect(struct cluster *cluster, qr_group group)
{
	cluster->logs[group].leader = (qr_node)(1 + below(NODES));
	cluster->logs[group].history->term++;
	append(cluster, group, 0);
}

static void create_log(struct cluster *cluster, qr_group group, qr_term term)
{
	struct history *history = calloc(1, sizeof(*history));

	archive_buffer_add(&world.histories, &history, sizeof(struct history *));
	history->term = term;
	cluster->logs[group] =
		(struct log){history, clock_of(cluster), .offloads = group != 0 && !one_in(4)};
	if (cluster->timeline->histories[group] == NULL)
		cluster->timeline->histories[group] = history;
}

/** The latest snapshot at which the leader would begin the log. */
static qr_index wanted_start(const struct log *log)
{
	const struct history *history = log->history;
	qr_index wanted = log->start;

	for (qr_index i = log->start + SNAPSHOT_ENTRIES; i < history->count;
	     i += SNAPSHOT_ENTRIES) {
		if (history->entries[i].prefix.offset <= log->kept ||
		    (log->offloads && i + LOCAL_ENTRIES <= history->count))
			wanted = i;
	}
	return wanted;
}

static void take_mark(struct cluster *cluster, const struct tool_mark *mark, qr_index read_back)
{
	struct log *log = &cluster->logs[mark->group];
	qr_index start = qr_earlier(wanted_start(log), mark->index);

	start -= start % SNAPSHOT_ENTRIES;
	/* A retired timeline's folder may be empty, and then takes any history. */
	if (cluster->timeline->is_retired && cluster->timeline->usurped_ns != 0)
		return;
	if (log->is_deleted || mark->index > log->history->count)
		return;
	if (mark->chain != log->history->entries[mark->index].prefix.chain)
		world_fail("a mark for group %u has a wrong digest", mark->group);
	if (log->is_closed && mark->index == log->history->count) {
		oracle_check_trim(cluster, mark->group, mark->index, read_back);
		log->is_deleted = true;
	} else if (!log->is_closed && start > log->start) {
		oracle_check_trim(cluster, mark->group, start, read_back);
		world_trace("group %u now begins after %" PRIx64 "\n", mark->group, start);
		log->start = start;
		tally.offloads += log->kept < log->history->entries[start].prefix.offset;
		append(cluster, mark->group, 0);
	}
}

/* ---- rounds ---- */

static struct tool_partition survey(const struct log *log, qr_group group, qr_node node)
{
	qr_offset local = log->history->entries[log->start].prefix.offset;
	qr_index wanted = wanted_start(log) > log->start ? wanted_start(log) : 0;
	qr_index lag = node == log->leader ? 0 : qr_earlier(below(3), log->history->count);
	uint64_t chain = log->history->entries[log->history->count].prefix.chain;

	return (struct tool_partition){.group = group,
				       .name = "log",
				       .rank = node != log->leader,
				       .local = log->history->count - lag,
				       .term = log->history->term,
				       .commit = log->history->count,
				       .chain = world.is_calm || !one_in(8) ? chain : 0,
				       .wanted = log->is_closed ? TOOL_WANTS_ALL : wanted,
				       .kept = log->kept,
				       .offloaded_end = log->kept < local ? local : 0,
				       .stays_local = !log->offloads,
				       .read_back = log->read_back[node]};
}

static void take_answer(struct cluster *cluster, qr_node node, const struct tool_round *round)
{
	TOOL_EACH (const struct tool_mark, mark, round->marks)
		take_mark(cluster, mark, cluster->logs[mark->group].read_back[node]);
	for (qr_group group = 0; group < LOGS; group++)
		cluster->logs[group].read_back[node] = 0;
	TOOL_EACH (const struct tool_mark, mark, round->read_back)
		cluster->logs[mark->group].read_back[node] = mark->index;
	cluster->timeline->has_point |=
		round->point.listed_ns != 0 && archive_point_time(&round->point) != 0;
}

struct archive_harm world_round(struct cluster *cluster, qr_node node)
{
	const char path[] = {cluster->name[0], (char)('0' + node), '\0'};
	struct archive_bucket bucket = {.timeline = cluster->timeline};
	struct tool_partition partitions[LOGS];
	struct tool_round round = {.timeline = {&bucket, cluster->timeline->path, &world_ring},
				   .path = path,
				   .interval_ns = INTERVAL_NS,
				   .window_ns = WINDOW_NS,
				   .is_controller = node == cluster->controller,
				   .partitions = partitions};
	struct archive_harm harm;

	world.now_ns += 1 + below(1000000);
	round.time_ns = clock_of(cluster);
	if (!world.is_calm) {
		bucket.crash_at = one_in(8) ? 1 + below(30) : 0;
		bucket.failure_odds = one_in(8) ? 10 : 0;
		bucket.may_yield = one_in(4);
		if (one_in(20)) /* the daemon hears only two nodes, and one's clock is behind */
			round.time_ns -= below(2 * WINDOW_NS);
	}
	for (qr_group group = 0; group < LOGS; group++) {
		if (exists(&cluster->logs[group])) {
			partitions[round.partition_count++] =
				survey(&cluster->logs[group], group, node);
		}
	}
	cluster->is_in_round[node] = true;
	tool_round_run(&round);
	cluster->is_in_round[node] = false;
	if (bucket.requests > REQUESTS_MAX)
		world_fail("a round makes %" PRIu64 " requests", bucket.requests);
	if (bucket.crash_at == 0 || bucket.requests < bucket.crash_at)
		take_answer(cluster, node, &round);
	harm = archive_losses_sum(&round.losses, &round.point);
	world_trace("round of %s, node %u, at %" PRIx64 ": %s | %s\n", round.timeline.path, node,
		    round.time_ns, round.problem.text, harm.text);
	tool_round_fini(&round);
	tally.rounds++;
	return harm;
}

void world_interleave(void)
{
	struct cluster *cluster = &world.clusters[below(world.cluster_count)];
	qr_node node = (qr_node)(1 + below(NODES));

	if (is_running(cluster) && !cluster->is_in_round[node])
		(void)world_round(cluster, node);
}

/** The controller comes last, so that its point is complete. */
static void run_calmly(struct cluster *cluster)
{
	bool was_calm = world.is_calm;

	world.is_calm = true;
	for (qr_node n = 1; n <= NODES; n++)
		(void)world_round(cluster, (qr_node)((cluster->controller + n - 1) % NODES + 1));
	world.is_calm = was_calm;
}

/* ---- the operator ---- */

static void begin_timeline(struct cluster *cluster, bool may_lack)
{
	struct timeline *timeline = &world.timelines[world.timeline_count++];

	QR_ASSERT(world.timeline_count <= TIMELINES_MAX);
	*timeline = (struct timeline){world.timeline_count, .cluster = cluster,
				      .may_lack = may_lack || world.loses_objects};
	(void)snprintf(timeline->path, sizeof(timeline->path), "c/%016" PRIx64, timeline->id);
	for (qr_group group = 0; group < LOGS; group++) {
		timeline->histories[group] = cluster->logs[group].history;
		memset(cluster->logs[group].read_back, 0, sizeof(cluster->logs[group].read_back));
	}
	cluster->timeline = timeline;
}

/** Each cluster may still need one to leave a timeline that it cannot continue. */
static bool has_spare_timeline(void)
{
	return world.timeline_count + 2 * CLUSTERS_MAX < TIMELINES_MAX;
}

static struct cluster *add_cluster(bool may_lack)
{
	struct cluster *cluster = &world.clusters[world.cluster_count];

	*cluster = (struct cluster){
		.name = {(char)('0' + world.cluster_count++)},
		.skew_ns = one_in(3) ? (int64_t)below(2 * WINDOW_NS) - (int64_t)WINDOW_NS : 0,
		.controller = 1};
	begin_timeline(cluster, may_lack);
	return cluster;
}

struct cluster *world_clone(const struct cluster *source)
{
	struct cluster *cluster = add_cluster(false);

	cluster->skew_ns = source->skew_ns;
	memcpy(cluster->logs, source->logs, sizeof(cluster->logs));
	memcpy(cluster->timeline->histories, source->timeline->histories,
	       sizeof(cluster->timeline->histories));
	for (uint32_t r = 0; r < 3; r++)
		run_calmly(cluster);
	return cluster;
}

static void restore_log(struct cluster *cluster, const struct history *source,
			const struct archive_row *row)
{
	struct log *log = &cluster->logs[row->group];

	create_log(cluster, row->group, row->end.term + 1000 * cluster->timeline->id);
	memcpy(log->history->entries, source->entries, (row->end.index + 1) * sizeof(struct entry));
	log->history->count = row->end.index;
	log->start = row->base.index;
	log->kept = qr_earlier(row->kept, row->end.offset);
	elect(cluster, row->group);
}

static void restore(const struct timeline *source)
{
	bool starts_at_once = !one_in(4);
	uint64_t oldest_ns, newest_ns;
	struct restored restored;
	struct cluster *cluster;

	if (world.cluster_count == CLUSTERS_MAX || !has_spare_timeline() ||
	    !oracle_times(source, &oldest_ns, &newest_ns) ||
	    oracle_restore(source, oldest_ns + below(newest_ns - oldest_ns + 1), &restored) != NULL)
		return;
	/* A copy pins nothing before its first round, and must report what it has lost by then. */
	cluster = add_cluster(source->may_lack || !starts_at_once);
	for (qr_group group = 0; group < LOGS; group++) {
		if (restored.rows[group].end.index != 0)
			restore_log(cluster, source->histories[group], &restored.rows[group]);
	}
	if (starts_at_once) {
		run_calmly(cluster);
	} else {
		cluster->stalled_ticks = (uint32_t)below(20);
	}
	source->cluster->has_ended |= one_in(2);
	tally.restores++;
}

static bool has_offloaded(const struct log *log)
{
	return exists(log) && log->kept < log->history->entries[log->start].prefix.offset;
}

/** The two cases in which --yes cannot tell that a cluster still needs its timeline. */
static bool hides_its_needs(const struct timeline *timeline)
{
	for (qr_group group = 0; group < LOGS; group++) {
		const struct log *log = &timeline->cluster->logs[group];

		if (!has_offloaded(log))
			continue;
		if (oracle_row(timeline, group).base.index != log->start)
			return true; /* it has stalled between a trim and the next point */
		for (uint32_t t = 0; t < world.timeline_count; t++) {
			if (&world.timelines[t] != timeline &&
			    oracle_row(&world.timelines[t], group).linked >=
				    log->history->entries[log->start].prefix.offset)
				return true; /* a copy looks like its successor */
		}
	}
	return false;
}

void world_retire(struct timeline *timeline)
{
	bool is_live = timeline->cluster->timeline == timeline && !timeline->cluster->has_ended;
	struct tool_options options = {
		.keys = world_ring, .timeline = timeline->path, .yes = true, .force = !is_live};
	struct archive_bucket bucket = {.crash_at =
						!world.is_calm && one_in(3) ? 1 + below(60) : 0};
	FILE *out = fmemopen(NULL, 4096, "w");
	struct tool_catalog catalog = {0};
	struct store_problem problem;
	bool was_retired = timeline->is_retired;
	bool may_go = !is_live || !hides_its_needs(timeline);

	for (uint32_t c = 0; c < world.cluster_count; c++)
		may_go &= world.clusters[c].has_ended || world.clusters[c].timeline->has_point;
	if (may_go && tool_catalog_load(&catalog, "", &options, &problem) == QR_OK) {
		struct tool_history *history = (void *)catalog.histories.data;

		history->timeline.bucket = &bucket;
		tally.retirements += tool_retire(history, &options, out, &problem);
		tally.refusals += is_live && strstr(problem.text, "only be stalled") != NULL;
		archive_buffer_fini(&history->points);
		archive_buffer_fini(&history->losses);
		archive_buffer_fini(&history->newest.rows);
	}
	archive_buffer_fini(&catalog.histories);
	(void)fclose(out);
	for (qr_group group = 0; is_live && timeline->is_retired != was_retired && group < LOGS;
	     group++) {
		if (has_offloaded(&timeline->cluster->logs[group]) && !timeline->may_lack)
			world_fail("%s is retired under its offloaded records", timeline->path);
	}
}

/** The partition comes back under its number with other entries, and nobody tells the archive. */
static void recreate(struct cluster *cluster, qr_group group)
{
	uint64_t oldest_ns, newest_ns;
	qr_term term = cluster->logs[group].history->term;

	if (cluster->timeline->usurped_ns != 0 || !has_spare_timeline() || world.loses_objects ||
	    !oracle_times(cluster->timeline, &oldest_ns, &newest_ns) ||
	    newest_ns <= cluster->logs[group].created_ns)
		return;
	run_calmly(cluster);
	if (!exists(&cluster->logs[group]))
		return;
	world_trace("group %u is created anew\n", group);
	cluster->timeline->usurped_ns = clock_of(cluster);
	create_log(cluster, group, term > 1 && one_in(2) ? 0 : term);
	elect(cluster, group);
	world_append(cluster, group, (uint32_t)below(40));
}

/** The records up to the newest snapshot expire, and full nodes free them without a mark. */
static void skip_mark(struct cluster *cluster, qr_group group)
{
	struct log *log = &cluster->logs[group];
	qr_index start = log->history->count - log->history->count % SNAPSHOT_ENTRIES;

	if (start <= log->start)
		return;
	world_trace("group %u skips to %" PRIx64 "\n", group, start);
	log->start = start;
	log->kept = qr_later(log->kept, log->history->entries[start].prefix.offset);
	append(cluster, group, 0);
	cluster->timeline->was_skipped = true;
	tally.skips++;
}

static void use_log(struct cluster *cluster, qr_group group)
{
	struct log *log = &cluster->logs[group];
	bool is_usurped = log->history != cluster->timeline->histories[group];

	if (log->history == NULL && one_in(10)) {
		create_log(cluster, group, 0);
		elect(cluster, group);
	}
	if (!exists(log) || log->is_closed)
		return;
	world_append(cluster, group, (uint32_t)below(4));
	if (one_in(30))
		elect(cluster, group);
	if (is_usurped)
		return;
	if (one_in(8)) {
		log->kept += below(log->history->entries[log->history->count].prefix.offset -
				   log->kept + 1);
		append(cluster, group, 0);
	}
	if (world.has_full_disks && group != 0 && one_in(12))
		skip_mark(cluster, group);
	log->offloads |= group != 0 && one_in(40);
	log->is_closed = group != 0 && one_in(150);
	log->is_deleted = group != 0 && one_in(300);
	if (one_in(400))
		recreate(cluster, group);
}

static void operate(struct cluster *cluster)
{
	const struct timeline *timeline = cluster->timeline;

	if (one_in(15))
		cluster->controller = (qr_node)(1 + below(NODES));
	if (one_in(80)) /* all its clocks leap */
		cluster->skew_ns += (int64_t)below(3 * WINDOW_NS);
	if (one_in(50))
		cluster->stalled_ticks = (uint32_t)below(25);
	if (has_spare_timeline() &&
	    one_in(timeline->is_retired || timeline->usurped_ns != 0 ? 6 : 70)) {
		begin_timeline(cluster, timeline->may_lack);
	}
}

static void harm_bucket(void)
{
	size_t count;
	struct stored **objects = bucket_find("", &count);

	if (count == 0)
		return;
	objects += below(count);
	if (strstr((*objects)->name, "/points/0000000000000000-") != NULL)
		return;
	world_trace("harm %s\n", (*objects)->name);
	if (one_in(2)) {
		(*objects)->is_damaged = true;
	} else {
		bucket_remove(objects);
	}
}

/* ---- the world ---- */

static void check_timelines(void)
{
	for (uint32_t t = 0; t < world.timeline_count; t++) {
		const struct timeline *timeline = &world.timelines[t];
		const char *why =
			timeline->may_lack || timeline->is_retired ? NULL : oracle_check(timeline);

		if (why != NULL)
			world_fail("%s", why);
	}
}

void world_begin(uint64_t seed)
{
	struct cluster *cluster;

	world = (struct world){seed, .now_ns = 1800000000 * QR_SECOND,
			       .loses_objects = seed % 2 != 0, .has_full_disks = seed % 3 == 0};
	qr_prng_init(&world.prng, seed);
	(void)archive_buffer_reserve(&world.objects, 1);
	cluster = add_cluster(false);
	for (qr_group group = 0; group < 2; group++) {
		create_log(cluster, group, 0);
		elect(cluster, group);
	}
}

void world_end(void)
{
	while (world.objects.size_bytes != 0) {
		bucket_remove(
			(void *)(world.objects.data + world.objects.size_bytes - sizeof(void *)));
	}
	TOOL_EACH (struct history *, history, world.histories)
		free(*history);
	archive_buffer_fini(&world.objects);
	archive_buffer_fini(&world.histories);
}

void world_tick(void)
{
	world.now_ns += INTERVAL_NS;
	for (struct cluster *cluster = world.clusters;
	     cluster < world.clusters + world.cluster_count; cluster++) {
		qr_node first = (qr_node)below(NODES);

		cluster->stalled_ticks -= cluster->stalled_ticks != 0;
		if (!is_running(cluster))
			continue;
		for (qr_group group = 0; group < LOGS; group++)
			use_log(cluster, group);
		for (qr_node n = 0; n < NODES; n++) {
			if (!one_in(6))
				(void)world_round(cluster, (qr_node)(1 + (first + n) % NODES));
		}
		operate(cluster);
	}
	if (one_in(20))
		restore(&world.timelines[below(world.timeline_count)]);
	if (one_in(6))
		world_retire(&world.timelines[below(world.timeline_count)]);
	if (world.loses_objects && one_in(2))
		harm_bucket();
	if (one_in(8))
		check_timelines();
}

/** Returns NULL once the cluster's archive is true and current. */
static const char *settle(struct cluster *cluster)
{
	uint64_t oldest_ns = 0, newest_ns = 0;
	uint64_t began_ns = clock_of(cluster);
	const char *why;

	run_calmly(cluster);
	why = oracle_check(cluster->timeline);
	(void)oracle_times(cluster->timeline, &oldest_ns, &newest_ns);
	if (why == NULL && (newest_ns < began_ns || oldest_ns > newest_ns + TOOL_RECENT_NS))
		return "the archive does not restore the present";
	return why;
}

void world_settle(void)
{
	check_timelines();
	/* Samples find damage only in the long run, so a directed test covers that. */
	TOOL_EACH (struct stored *, object, world.objects)
		(*object)->is_damaged = false;
	for (struct cluster *cluster = world.clusters;
	     cluster < world.clusters + world.cluster_count; cluster++) {
		const char *why = "";

		if (cluster->has_ended)
			continue;
		if (cluster->timeline->is_retired || cluster->timeline->usurped_ns != 0)
			begin_timeline(cluster, cluster->timeline->may_lack);
		for (uint32_t tick = 0; tick < CALM_TICKS_MAX && why != NULL; tick++) {
			world.now_ns += 5 * QR_SECOND;
			why = settle(cluster);
		}
		if (why != NULL)
			world_fail("in the calm: %s", why);
	}
}
