/*
 * The scrub reads every log from start to end, to find decayed entries while a peer still has them.
 * An unreadable entry is repaired as for any other reader (repair.c).
 *
 * Background passes read `scrub_bytes_per_second`, with a pause between them. An on-demand pass
 * (dp_published.scrub) replaces the background pass, begins at once, and counts for each group the
 * entries that it reads, finds damaged, and sees repaired.
 *
 * An on-demand pass always ends. A group's goal is its applied index when the pass began. Those
 * entries are committed, so they are never truncated; a trim or a snapshot only shortens the way. A
 * group that does not serve moves behind the others, and is left out after UNREADY_NS in which no
 * group could be read. An entry is lost when every member has said twice that it lacks the entry. A
 * silent member may be starting, so a pass waits for such members, for UNHEARD_NS in total.
 *
 * The scrub holds one reader while it reads. It stores nothing, so a crash forgets the pass.
 */
#include "dataplane/node/group/life.h"
#include "dataplane/node/repair/repairs.h"

#define PIECE_BYTES (256u << 10) /* the most that one turn reads */
#define PIECES_PER_SECOND 16	 /* a low rate makes the pieces smaller */
#define GROUPS_PER_PAUSE 256	 /* the pause grows with the groups: each costs a disk read */
#define REPAIR_TRIES 2
#define UNREADY_NS 10000000000u
#define UNHEARD_NS 5000000000u

static qr_ns patience_ns(const struct dp_core *core)
{
	return DP_PATIENCE_TIMES * core->config.retransmit_min_ns;
}

static qr_ns pass_pause_ns(const struct dp_core *core)
{
	return core->config.scrub_pause_ns * (1 + core->hosted.count / GROUPS_PER_PAUSE);
}

static bool is_enabled(const struct dp_core *core)
{
	return core->group_count != 0 &&
	       (core->repairs.scrub.on_demand || core->config.scrub_bytes_per_second != 0);
}

/** Prepare to read the group at `scrub->position`. */
static void enter_group(struct dp_core *core)
{
	struct dp_scrub *scrub = &core->repairs.scrub;

	scrub->index = scrub->on_demand ? core->groups[scrub->position].scrubbed.next : 1;
	scrub->damaged_index = 0;
	scrub->resumes = false;
}

static void begin_background(struct dp_core *core, qr_ns pause_ns)
{
	core->repairs.scrub.position = 0;
	core->repairs.scrub.at_ns = core->now_ns + pause_ns;
	enter_group(core);
}

/* ---- on-demand passes ---- */

static void next_group(struct dp_core *core);

static void end_pass(struct dp_core *core)
{
	core->repairs.scrub.on_demand = false;
	core->stats.scrub_passes++;
	if (core->group_count != 0)
		begin_background(core, pass_pause_ns(core));
}

static void begin_pass(struct dp_core *core)
{
	struct dp_scrub *scrub = &core->repairs.scrub;

	dp_reader_release(&scrub->reader);
	scrub->asked = core->published->scrub;
	scrub->on_demand = true;
	scrub->left = 0;
	scrub->unready = 0;
	scrub->unready_until_ns = 0;
	scrub->unheard_until_ns = 0;
	scrub->waits = false;
	for (uint32_t g = 0; g < core->group_count; g++) {
		bool here = dp_group_is_here(&core->groups[g]);

		core->groups[g].scrubbed =
			(struct dp_scrub_group){.pass = scrub->asked.pass,
						.next = 1,
						.state = here ? DP_SCRUB_WAITS : DP_SCRUB_DONE};
		scrub->left += here;
	}
	if (scrub->left == 0) {
		end_pass(core);
		return;
	}
	begin_background(core, 0);
	if (core->groups[0].scrubbed.state != DP_SCRUB_WAITS)
		next_group(core);
}

/** The group must be running. */
static void set_goal(struct dp_group *group)
{
	struct dp_scrub_group *scrubbed = &group->scrubbed;
	qr_block end;

	if (store_log_block_after(group->log, group->partition->applied, &end) != QR_OK)
		end = store_log_tail(group->log);
	scrubbed->begun = true;
	scrubbed->goal = group->partition->applied;
	scrubbed->first = store_log_origin(group->log).block;
	if (end > scrubbed->first)
		scrubbed->total_bytes = (end - scrubbed->first) * QR_BLOCK_BYTES;
}

static void set_goals(struct dp_core *core)
{
	for (uint32_t g = 0; g < core->group_count; g++) {
		if (core->groups[g].phase == DP_PHASE_RUNNING)
			set_goal(&core->groups[g]);
	}
}

static void finish_group(struct dp_core *core, struct dp_group *group, enum dp_scrub_state state)
{
	struct dp_scrub_group *scrubbed = &group->scrubbed;

	if (core->repairs.scrub.damaged_index != 0)
		scrubbed->damaged--; /* the outcome of the repair is unknown */
	scrubbed->state = state;
	if (state == DP_SCRUB_DONE) {
		scrubbed->passed_bytes = scrubbed->total_bytes;
	} else if (group->phase != DP_PHASE_RUNNING) {
		scrubbed->reason = dp_group_condition(group);
	} else {
		scrubbed->reason = group->status->failed ? QR_POISONED : QR_TIMED_OUT;
	}
	core->repairs.scrub.left--;
	core->repairs.scrub.unready = 0;
	next_group(core);
}

/** The current group cannot be read now, so the pass turns to the others. */
static void defer_group(struct dp_core *core)
{
	struct dp_scrub *scrub = &core->repairs.scrub;

	if (++scrub->unready >= scrub->left) {
		scrub->unready = 0;
		scrub->at_ns = core->now_ns + patience_ns(core);
		if (scrub->unready_until_ns == 0)
			scrub->unready_until_ns = core->now_ns + UNREADY_NS;
	}
	next_group(core);
}

/** Returns true if the group's next entry can be read. Otherwise finishes or defers the group. */
static bool prepare_group(struct dp_core *core, struct dp_group *group)
{
	struct dp_scrub *scrub = &core->repairs.scrub;
	struct dp_scrub_group *scrubbed = &group->scrubbed;
	bool late = scrub->unready_until_ns != 0 && core->now_ns >= scrub->unready_until_ns;

	if (group->phase == DP_PHASE_RUNNING && !scrubbed->begun)
		set_goal(group);
	if (group->phase == DP_PHASE_RUNNING && scrub->index > scrubbed->goal) {
		finish_group(core, group, DP_SCRUB_DONE);
	} else if (late || group->phase == DP_PHASE_LOST || group->phase == DP_PHASE_DAMAGED ||
		   group->status->failed) {
		finish_group(core, group, DP_SCRUB_LEFT_OUT);
	} else if (group->phase != DP_PHASE_RUNNING || scrub->index > group->partition->applied) {
		defer_group(core);
	} else {
		return true;
	}
	return false;
}

/* ---- results ---- */

static void count_intact(struct dp_scrub *scrub, struct dp_group *group,
			 const struct store_location *at)
{
	struct dp_scrub_group *scrubbed = &group->scrubbed;
	qr_block end = at->block + at->blocks;

	if (scrub->damaged_index == at->index) {
		scrubbed->repaired++;
	} else if (scrub->damaged_index != 0) {
		scrubbed->damaged--; /* the damaged entry was trimmed meanwhile */
	}
	scrub->damaged_index = 0;
	scrub->unready_until_ns = 0;
	scrubbed->next = at->index + 1;
	scrubbed->verified_bytes += (uint64_t)at->blocks * QR_BLOCK_BYTES;
	if (end > scrubbed->first)
		scrubbed->passed_bytes = (end - scrubbed->first) * QR_BLOCK_BYTES;
}

static void count_damage(struct dp_scrub *scrub, struct dp_group *group)
{
	if (!scrub->on_demand || scrub->damaged_index == scrub->index)
		return;
	scrub->damaged_index = scrub->index;
	scrub->tries = 0;
	group->scrubbed.damaged++;
}

/** No member supplied the entry. Returns true if another attempt was scheduled. */
static bool schedule_retry(struct dp_core *core, const struct dp_group *group)
{
	struct dp_scrub *scrub = &core->repairs.scrub;
	bool unheard = group->loss.lost_index == scrub->index && group->loss.lost_unheard;

	if (!scrub->on_demand || core->peer_count == 0)
		return false;
	if (unheard && scrub->unheard_until_ns == 0)
		scrub->unheard_until_ns = core->now_ns + UNHEARD_NS;
	if (++scrub->tries >= REPAIR_TRIES && !(unheard && core->now_ns < scrub->unheard_until_ns))
		return false;
	scrub->at_ns =
		group->loss.lost_index == scrub->index && group->loss.lost_until_ns > core->now_ns
			? group->loss.lost_until_ns
			: core->now_ns + patience_ns(core);
	return true;
}

/** Skip the current entry. `next` is the next one whose position is known. */
static void skip(struct dp_scrub *scrub, struct dp_group *group, qr_index next, bool lost)
{
	struct dp_scrub_group *scrubbed = &group->scrubbed;

	if (scrub->on_demand && lost) {
		if (scrubbed->lost < DP_SCRUB_LOST_MAX) {
			scrubbed->first_lost[scrubbed->lost] = (struct dp_scrub_lost){
				.index = scrub->index,
				.next = next <= scrubbed->goal ? next : scrubbed->goal + 1};
		}
		scrubbed->lost++;
		scrubbed->unheard = scrubbed->unheard || group->loss.lost_unheard;
	} else if (scrub->damaged_index == scrub->index) {
		scrubbed->damaged--; /* the damaged entry was trimmed */
	}
	scrub->damaged_index = 0;
	scrub->index = next;
	if (scrub->on_demand)
		scrubbed->next = next;
}

static void handle_unreadable(struct dp_core *core, struct dp_group *group, enum qr_error error)
{
	struct dp_scrub *scrub = &core->repairs.scrub;
	qr_index origin = store_log_origin(group->log).index;

	scrub->resumes = false;
	if (error == QR_OUT_OF_RANGE) { /* the entry was trimmed */
		if (scrub->index <= origin)
			skip(scrub, group, origin + 1, false);
		return;
	}
	count_damage(scrub, group);
	/* Once the retries are used up, check the entries after the damage. */
	if (!schedule_retry(core, group)) {
		/* An entry before the log's agreed start only awaits deletion, and is no loss. */
		bool lost = scrub->index > store_log_start(group->log).before;

		skip(scrub, group, store_log_next_start(group->log, scrub->index), lost);
	}
}

/* ---- reading ---- */

static void next_group(struct dp_core *core)
{
	struct dp_scrub *scrub = &core->repairs.scrub;
	bool last;

	dp_reader_release(&scrub->reader);
	if (scrub->on_demand && scrub->left == 0) {
		end_pass(core);
		return;
	}
	do {
		last = ++scrub->position >= core->group_count;
		if (last)
			scrub->position = 0;
	} while (scrub->on_demand &&
		 core->groups[scrub->position].scrubbed.state != DP_SCRUB_WAITS);
	if (!scrub->on_demand) {
		scrub->at_ns = core->now_ns;
		if (last && core->recovering > 0) { /* the pass has missed the recovering groups */
			scrub->at_ns += patience_ns(core);
		} else if (last) {
			scrub->at_ns += pass_pause_ns(core);
			core->stats.scrub_passes++;
		}
	}
	enter_group(core);
}

/** Returns false if no reader is free. */
static bool begin_reading(struct dp_core *core, struct dp_group *group)
{
	struct dp_scrub *scrub = &core->repairs.scrub;

	/* Leave the last free reader to others. */
	if (dp_reader_count_free(core) >= 2)
		scrub->reader = dp_reader_acquire(core, group);
	if (scrub->reader == NULL)
		return false;
	if (scrub->resumes) {
		store_reader_start_at(scrub->reader->reader, group->log, &scrub->from,
				      dp_reader_tag(core, scrub->reader));
	} else {
		store_reader_start_index(scrub->reader->reader, group->log, scrub->index,
					 dp_reader_tag(core, scrub->reader));
	}
	scrub->resumes = false;
	return true;
}

static qr_index last_to_read(const struct dp_scrub *scrub, const struct dp_group *group)
{
	return scrub->on_demand && group->scrubbed.goal < group->partition->applied
		       ? group->scrubbed.goal
		       : group->partition->applied;
}

/**
 * Errors: QR_AGAIN  a read is pending; QR_NOT_FOUND  the end of the log; QR_BUSY  no reader is
 *         free, or the entry is being repaired; others: damage that no peer can repair.
 */
static enum qr_error read_piece(struct dp_core *core, struct dp_group *group)
{
	struct dp_scrub *scrub = &core->repairs.scrub;
	uint64_t rate = scrub->on_demand ? scrub->asked.bytes_per_second
					 : core->config.scrub_bytes_per_second;
	uint64_t piece = rate != 0 && rate / PIECES_PER_SECOND < PIECE_BYTES
				 ? rate / PIECES_PER_SECOND
				 : PIECE_BYTES;
	uint64_t bytes = 0;

	if (scrub->reader == NULL && !begin_reading(core, group))
		return QR_BUSY;
	do {
		const struct store_location *at = &scrub->reader->location;
		enum qr_error error = QR_NOT_FOUND;

		if (scrub->index <= last_to_read(scrub, group))
			error = dp_reader_next(core, scrub->reader);
		if (error != QR_OK)
			return error;
		if (scrub->on_demand)
			count_intact(scrub, group, at);
		scrub->index = at->index + 1;
		bytes += (uint64_t)at->blocks * QR_BLOCK_BYTES;
		core->stats.scrubbed_bytes += (uint64_t)at->blocks * QR_BLOCK_BYTES;
	} while (bytes < piece);
	scrub->at_ns = core->now_ns;
	if (rate != 0)
		scrub->at_ns += bytes * 1000000000u / rate;
	return QR_OK;
}

static void scrub_group(struct dp_core *core, struct dp_group *group)
{
	struct dp_scrub *scrub = &core->repairs.scrub;
	enum qr_error error = read_piece(core, group);

	scrub->waits = error == QR_AGAIN;
	if (error == QR_OK || error == QR_AGAIN)
		return;
	dp_reader_release(&scrub->reader);
	if (error == QR_NOT_FOUND && !scrub->on_demand) {
		next_group(core);
	} else if (error == QR_NOT_FOUND) {
		if (prepare_group(core, group))
			defer_group(core); /* with durability = memory, the disk may lag */
	} else if (error == QR_BUSY && core->repairs.repair.group == group) {
		count_damage(scrub, group);
		scrub->resumes = true;
		scrub->from = core->repairs.repair.missing;
		scrub->waits = true;
	} else if (error == QR_BUSY) {
		scrub->at_ns = core->now_ns + core->config.retransmit_min_ns;
	} else {
		handle_unreadable(core, group, error);
	}
}

void dp_scrub_leave(struct dp_core *core, const struct dp_group *group)
{
	struct dp_scrub *scrub = &core->repairs.scrub;

	if (core->group_count == 0 || &core->groups[scrub->position] != group)
		return;
	dp_reader_release(&scrub->reader);
	scrub->waits = false;
	if (scrub->on_demand && scrub->damaged_index != 0)
		core->groups[scrub->position].scrubbed.damaged--; /* a later read counts it again */
	enter_group(core);
}

void dp_scrub_forget(struct dp_core *core, struct dp_group *group)
{
	struct dp_scrub *scrub = &core->repairs.scrub;
	bool is_read = &core->groups[scrub->position] == group;

	dp_scrub_leave(core, group);
	if (!scrub->on_demand || group->scrubbed.state != DP_SCRUB_WAITS)
		return;
	group->scrubbed.state = DP_SCRUB_DONE;
	scrub->left--;
	scrub->unready = 0;
	if (is_read || scrub->left == 0)
		next_group(core);
}

void dp_scrub_pump(struct dp_core *core)
{
	struct dp_scrub *scrub = &core->repairs.scrub;
	struct dp_group *group;

	if (core->published != NULL && core->published->scrub.pass != scrub->asked.pass) {
		begin_pass(core);
		set_goals(core);
	}
	if (!is_enabled(core) || core->now_ns < scrub->at_ns)
		return;
	scrub->waits = core->repairs.repair.group != NULL;
	if (scrub->waits)
		return;
	group = &core->groups[scrub->position];
	if (scrub->on_demand) {
		if (prepare_group(core, group))
			scrub_group(core, group);
	} else if (group->phase == DP_PHASE_RUNNING && !group->status->failed) {
		scrub_group(core, group);
	} else {
		next_group(core);
	}
}

qr_ns dp_scrub_deadline(const struct dp_core *core)
{
	return is_enabled(core) && !core->repairs.scrub.waits ? core->repairs.scrub.at_ns
							      : UINT64_MAX;
}

/* ---- status ---- */

uint64_t dp_core_scrub_ended(const struct dp_core *core)
{
	return core->repairs.scrub.on_demand ? 0 : core->repairs.scrub.asked.pass;
}

uint32_t dp_core_scrub_position(const struct dp_core *core)
{
	return core->repairs.scrub.position;
}

enum qr_error dp_core_scrub_group(const struct dp_core *core, uint32_t position,
				  struct dp_scrub_group *ret_group)
{
	if (dp_core_is_vacant(core, position))
		return QR_NOT_FOUND;
	*ret_group = core->groups[position].scrubbed;
	return QR_OK;
}
