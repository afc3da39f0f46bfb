/*
 * Which groups are here. They come and go while the core runs. A place is address space for all
 * that a group may need, and memory only as far as one has used it. The roster says which groups
 * are to be here; the core follows it, once a version, at the beginning of a turn.
 *
 *   vacant -> new -> recovering -> running -> closing -> vacant
 *
 * A group that is not here any more stops at once: it answers nobody, and nothing more of it leaves
 * or goes to the disk. Its place is free when the disk has given back everything that was in
 * flight, since that memory is the next group's. A number comes once: whoever publishes rosters
 * sees to that, and to it that there is a place (dataplane/lcore/roster.c).
 *
 * Owns no file: the folder of a group is made before the roster names it, and goes after the core
 * has settled. A crash forgets all this; the next start is handed the roster again.
 */
#include "dataplane/node/hosted.h"

#include "consensus/base/search.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "dataplane/node/leader/leader.h"
#include "dataplane/node/repair/repairs.h"
#include "dataplane/node/replication/replication.h"
#include "storage/engine/snapshot.h"

void dp_hosted_create(struct dp_core *core, struct qr_arena *arena,
		      const struct dp_core_config *config)
{
	struct dp_hosted_place *places = qr_arena_take(arena, config->places * sizeof(*places),
						       _Alignof(struct dp_hosted_place));

	if (core != NULL)
		core->hosted.places = places;
}

/* ---- where they are ---- */

static void remember(struct dp_core *core, qr_group group, uint32_t position)
{
	struct dp_hosted *hosted = &core->hosted;
	uint32_t at = QR_SEARCH(hosted->places, hosted->count, group, group);

	QR_ASSERT(hosted->count < core->config.places);
	memmove(&hosted->places[at + 1], &hosted->places[at],
		(hosted->count - at) * sizeof(hosted->places[0]));
	hosted->places[at] = (struct dp_hosted_place){.group = group, .position = position};
	hosted->count++;
}

static void forget(struct dp_core *core, qr_group group)
{
	struct dp_hosted *hosted = &core->hosted;
	uint32_t at = QR_SEARCH(hosted->places, hosted->count, group, group);

	QR_ASSERT(at < hosted->count && hosted->places[at].group == group);
	hosted->count--;
	memmove(&hosted->places[at], &hosted->places[at + 1],
		(hosted->count - at) * sizeof(hosted->places[0]));
}

/* ---- coming ---- */

/** Also for peers that are still to come. */
static void prepare(const struct dp_core *core, struct dp_group *group)
{
	group->phase = DP_PHASE_VACANT;
	group->scrubbed.state = DP_SCRUB_DONE; /* no pass that runs waits for an empty place */
	group->marks = &core->marks[group - core->groups];
	group->deadline_ns = &core->deadlines_ns[group - core->groups];
	*group->marks = 0;
	*group->deadline_ns = UINT64_MAX;
	for (uint32_t p = 0; p < DP_PEERS_MAX; p++)
		dp_stream_init(&group->links[p].stream, core->config.retransmit_min_ns);
}

/** Everything but its memory is as in a place that nobody ever had. */
static void clear(struct dp_core *core, struct dp_group *group)
{
	dp_window_release(core, group);
	qr_replica_clear(group->replica);
	dp_partition_clear(group->partition);
	memset(&group->config, 0, sizeof(*group) - offsetof(struct dp_group, config));
	prepare(core, group);
}

static void open_group(struct dp_core *core, const struct dp_partition *partition)
{
	uint32_t position = 0;
	struct store_log_parameters parameters =
		dp_core_log_parameters(&core->config, &partition->config);
	struct dp_group *group;

	while (position < core->group_count && core->groups[position].phase != DP_PHASE_VACANT)
		position++;
	QR_ASSERT(position < dp_core_place_count(core));
	group = &core->groups[position];
	if (group->log == NULL)
		dp_place_build(core, position);
	prepare(core, group);
	group->config = partition->config;
	group->segments = partition->segments;
	group->doubted = partition->doubted;
	store_log_assign(group->log, &parameters);
	dp_assembly_reset(group->assembly, 0, 1);
	/* A pass that runs began before there was anything here. */
	group->scrubbed = (struct dp_scrub_group){
		.pass = core->scrub.asked.pass,
		.state = core->scrub.asked.pass != 0 ? DP_SCRUB_DONE : DP_SCRUB_WAITS,
	};
	group->phase = dp_founding_waits(core, group) ? DP_PHASE_DOUBTED : DP_PHASE_NEW;
	core->recovering += group->phase == DP_PHASE_NEW;
	if (position == core->group_count)
		core->group_count++;
	remember(core, partition->config.group, position);
	dp_group_touch(group);
}

/* ---- going ---- */

/** Of the parts of the core that serve one group at a time. */
static void leave_shared(struct dp_core *core, struct dp_group *group)
{
	dp_read_end(core, group);
	dp_tail_end(core, group);
	dp_fetch_forget(core, group);
	if (core->repair.group == group)
		core->repair.group = NULL;
	if (core->install.group == group) /* the buffer stays its own until the disk is done */
		core->install = (struct dp_install){0};
	dp_scrub_forget(core, group);
	dp_reader_forget(core, group);
}

static void close_group(struct dp_core *core, struct dp_group *group)
{
	if (group->phase <= DP_PHASE_RECOVERING)
		core->recovering--;
	if (group->mends)
		core->mending--;
	dp_rest_end(core, group);
	dp_mail_forget(core, group);
	dp_append_lost(core, group);
	dp_replicate_stop(core, group);
	leave_shared(core, group);
	group->phase = DP_PHASE_CLOSING;
	group->mends = false;
	*group->marks = 0;
	*group->deadline_ns = UINT64_MAX;
	core->hosted.closing++;
}

static void vacate(struct dp_core *core, struct dp_group *group)
{
	for (uint32_t r = 0; r < core->reader_count; r++) {
		if (core->readers[r].group == group)
			core->readers[r].group = NULL;
	}
	dp_snapshot_release(core, group);
	forget(core, group->config.group);
	clear(core, group);
	core->hosted.closing--;
}

/* ---- following ---- */

const struct dp_partition *dp_roster_partition(const struct dp_roster *roster, qr_group group)
{
	uint32_t at = QR_SEARCH(roster->partitions, roster->count, config.group, group);

	if (at == roster->count || roster->partitions[at].config.group != group)
		return NULL;
	return &roster->partitions[at];
}

/** What can change of a group that stays: who may speak for it, and what is kept. */
static void change_group(struct dp_group *group, const struct dp_partition *partition)
{
	QR_ASSERT(group->phase != DP_PHASE_CLOSING);
	group->config.replicas = partition->config.replicas;
	group->config.settings = partition->config.settings;
}

static void take_roster(struct dp_core *core, const struct dp_roster *roster)
{
	for (uint32_t c = 0; c < core->hosted.count; c++) {
		const struct dp_hosted_place *place = &core->hosted.places[c];
		const struct dp_partition *partition = dp_roster_partition(roster, place->group);
		struct dp_group *group = &core->groups[place->position];

		if ((partition == NULL || !partition->here) && group->phase != DP_PHASE_CLOSING)
			close_group(core, group);
	}
	for (uint32_t m = 0; m < roster->count; m++) {
		const struct dp_partition *partition = &roster->partitions[m];
		struct dp_group *group;

		if (!partition->here ||
		    partition->config.group % core->config.cores != core->config.core)
			continue;
		group = dp_hosted_find(core, partition->config.group);
		if (group != NULL) {
			change_group(group, partition);
		} else {
			open_group(core, partition);
		}
	}
	core->hosted.version = roster->version;
}

static void vacate_idle(struct dp_core *core)
{
	for (uint32_t g = 0; g < core->group_count; g++) {
		struct dp_group *group = &core->groups[g];

		if (group->phase == DP_PHASE_CLOSING && group->inflight == 0)
			vacate(core, group);
	}
}

void dp_hosted_follow(struct dp_core *core)
{
	const struct dp_roster *roster = core->published != NULL ? core->published->roster : NULL;

	if (roster != NULL && roster->version != core->hosted.version)
		take_roster(core, roster);
	if (core->hosted.closing != 0)
		vacate_idle(core);
}

uint64_t dp_core_roster_settled(const struct dp_core *core)
{
	return core->hosted.closing == 0 ? core->hosted.version : 0;
}
