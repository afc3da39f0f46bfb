/*
 * Computes the agreed time (clock.h), and exchanges clock readings with the peers.
 *
 * Invariants
 *   - One clock alone moves the agreed time by at most DP_CLOCK_LIMIT_NS, unless its node is the
 *     whole cluster.
 *   - Records expire by age only while a quorum of their group's voters agrees on the time, and
 *     then by the earliest of the clocks that agree.
 *   - If all clocks jump forward together, earlier records do not become older: their age is what
 *     the monotonic clock has measured.
 *
 * A crash forgets all readings. A starting node appends nothing until it has new ones, because its
 * own clock may be far behind. It expires no record by age until it or a peer has followed the
 * agreed time for an hour. So a clock that is set soon after the machines boot does no harm. A node
 * also learns of earlier jumps from its peers, and stores the latest one in its directory, for a
 * restart of all nodes.
 *
 * Restored data may be older than every limit. So for a week after a restore, ages count from the
 * restore at the earliest. The history file has its time, so a crash does not end that.
 */
#include "dataplane/node/cluster/clock.h"

#include "dataplane/node/edge/send.h"
#include "dataplane/node/lookup.h"

#define READING_VALID_NS (86400 * QR_SECOND)	  /* a silent peer's reading lasts this long */
#define ASKING_NS (10 * QR_SECOND)		  /* peers with implausible clocks never answer */
#define SETTLED_NS (3600 * QR_SECOND)		  /* longest wait before records expire */
#define RESTORED_NS (7 * QR_SECOND * 86400)	  /* longest wait after a restore */
#define SCARCE_PART 20u				  /* of the disk; the status warns at a tenth */
#define PLAUSIBLE_MIN_NS (1577836800 * QR_SECOND) /* the year 2020 */
#define PLAUSIBLE_MAX_NS (4102444800 * QR_SECOND) /* the year 2100 */

struct reading {
	uint64_t ahead_ns;
	qr_node node;
};

/** The signed difference, which is correct even if the values have wrapped. */
static int64_t difference_ns(uint64_t a_ns, uint64_t b_ns)
{
	return (int64_t)(a_ns - b_ns);
}

static bool is_near(uint64_t a_ns, uint64_t b_ns)
{
	return a_ns - b_ns <= DP_CLOCK_LIMIT_NS || b_ns - a_ns <= DP_CLOCK_LIMIT_NS;
}

/* ---- comparing ---- */

static void insert(struct reading *readings, uint32_t count, uint64_t ahead_ns, qr_node node)
{
	uint32_t at = count;

	for (; at > 0 && difference_ns(ahead_ns, readings[at - 1].ahead_ns) < 0; at--)
		readings[at] = readings[at - 1];
	readings[at] = (struct reading){.ahead_ns = ahead_ns, .node = node};
}

/** Collect the known clocks, the earliest first. Returns their number. */
static uint32_t sorted_readings(const struct dp_core *core,
				struct reading readings[DP_PEERS_MAX + 1])
{
	uint32_t count = 0;

	if (core->cluster.wall_ns != 0) {
		insert(readings, count++, core->cluster.wall_ns - core->cluster.wall_at_ns,
		       core->config.node);
	}
	for (uint32_t p = 0; p < core->peer_count; p++) {
		const struct dp_clock_reading *reading = &core->cluster.clock.readings[p];

		if (reading->heard_ns != 0 && core->now_ns - reading->heard_ns < READING_VALID_NS)
			insert(readings, count++, reading->ahead_ns, core->peers[p].config.node);
	}
	return count;
}

static uint32_t count_near(const struct reading *readings, uint32_t first, uint32_t count)
{
	uint32_t next = first + 1;

	while (next < count &&
	       readings[next].ahead_ns - readings[first].ahead_ns <= DP_CLOCK_LIMIT_NS)
		next++;
	return next - first;
}

static void note_leap(struct dp_core *core, uint64_t middle_ns)
{
	struct dp_clock *clock = &core->cluster.clock;
	int64_t leap_ns = difference_ns(middle_ns, clock->middle_ns);

	if (is_near(middle_ns, clock->middle_ns))
		return;
	if (leap_ns < 0) {
		clock->leap_ns -= qr_earlier(clock->middle_ns - middle_ns, clock->leap_ns);
	} else if (core->now_ns - clock->stepped_ns < SETTLED_NS) {
		clock->leap_ns += (uint64_t)leap_ns;
	} else if ((uint64_t)leap_ns > clock->leap_ns) {
		/* A sum would grow without bound on a machine that sleeps every night. */
		clock->leap_ns = (uint64_t)leap_ns;
	}
	clock->stepped_ns = core->now_ns;
}

void dp_core_set_leap(struct dp_core *core, struct qr_leap leap)
{
	core->cluster.clock.earlier = core->cluster.clock.shown = leap;
}

struct qr_leap dp_core_leap(const struct dp_core *core)
{
	const struct qr_leap *shown = &core->cluster.clock.shown;

	return (struct qr_leap){__atomic_load_n(&shown->size_ns, __ATOMIC_RELAXED),
				__atomic_load_n(&shown->at_ns, __ATOMIC_RELAXED)};
}

static void update_leaps(struct dp_core *core)
{
	struct dp_clock *clock = &core->cluster.clock;
	uint64_t now_ns = clock->middle_ns + core->now_ns;
	struct qr_leap leap = clock->earlier;

	if (now_ns < leap.at_ns) { /* The step was taken back, perhaps while the node was down. */
		leap.size_ns -= qr_earlier(leap.at_ns - now_ns, leap.size_ns);
		leap.at_ns = now_ns;
		clock->earlier = leap;
	}
	if (clock->leap_ns != 0) {
		leap.size_ns = qr_later(leap.size_ns, clock->leap_ns);
		leap.at_ns = clock->middle_ns + clock->stepped_ns;
	}
	__atomic_store_n(&clock->shown.size_ns, leap.size_ns, __ATOMIC_RELAXED);
	__atomic_store_n(&clock->shown.at_ns, leap.at_ns, __ATOMIC_RELAXED);
}

static void adopt(struct dp_core *core, const struct reading *readings, uint32_t count)
{
	struct dp_clock *clock = &core->cluster.clock;
	uint64_t middle_ns = readings[(count - 1) / 2].ahead_ns;

	if (clock->known) {
		note_leap(core, middle_ns);
	} else {
		clock->since_ns = clock->stepped_ns = core->now_ns;
	}
	clock->known = true;
	clock->earliest_ns = readings[0].ahead_ns;
	clock->middle_ns = middle_ns;
	clock->latest_ns = readings[count - 1].ahead_ns;
	for (uint32_t r = 0; r < count; r++)
		clock->agreeing |= qr_nodes_of(readings[r].node);
	update_leaps(core);
}

/** The sole survivor of a lost majority still knows the lost nodes, but cannot wait for them. */
static bool is_alone(struct dp_core *core)
{
	const struct dp_group *control = dp_core_find_group(core, 0);

	return core->config.nodes.peer_count == 0 ||
	       ((core->cluster.history.own.flags & QR_HISTORY_REPLACES) != 0 && control != NULL &&
		control->phase == DP_PHASE_RUNNING &&
		control->status->configuration.voters == qr_nodes_of(core->config.node));
}

static void compare_clocks(struct dp_core *core)
{
	struct reading readings[DP_PEERS_MAX + 1];
	uint32_t count = sorted_readings(core, readings);
	uint32_t first = 0;
	uint32_t most = 0;

	core->cluster.clock.heard = 0;
	core->cluster.clock.agreeing = 0;
	for (uint32_t r = 0; r < count; r++) {
		uint32_t near = count_near(readings, r, count);

		core->cluster.clock.heard |= qr_nodes_of(readings[r].node);
		if (near > most) {
			most = near;
			first = r;
		}
	}
	if (2 * most > count && (most > 1 || is_alone(core)))
		adopt(core, &readings[first], most);
}

/* ---- datagrams ---- */

static bool is_plausible(uint64_t time_ns)
{
	return time_ns >= PLAUSIBLE_MIN_NS && time_ns < PLAUSIBLE_MAX_NS;
}

/** Returns false if no transmit buffer is left. */
static bool send_clock(struct dp_core *core, const struct dp_peer *peer)
{
	const struct wire_clock clock = {
		.time_ns = dp_core_wall_clock(core),
		.agreed_ns = core->cluster.clock.known
				     ? core->cluster.clock.middle_ns + core->now_ns
				     : 0,
		.heard = peer->incarnation,
		.leap_ns = core->cluster.clock.leap_ns,
		.steady_ns = core->cluster.clock.known
				     ? core->now_ns - core->cluster.clock.stepped_ns
				     : 0,
	};
	struct qr_writer writer;
	struct dp_tx *tx;

	if (dp_core_link_is_down(core, peer->config.node))
		return true;
	tx = dp_send_begin_peer(core, peer, &writer);
	if (tx == NULL)
		return false;
	wire_put_clock(&writer, &clock);
	dp_send_finish(core, tx, &writer);
	dp_level_tell(core, peer);
	return true;
}

static void send_owed_clocks(struct dp_core *core)
{
	struct dp_clock *clock = &core->cluster.clock;

	for (uint32_t p = 0; p < core->peer_count; p++) {
		const struct dp_peer *peer = &core->peers[p];

		if (qr_nodes_has(clock->owed, peer->config.node) && send_clock(core, peer)) {
			clock->owed &= ~qr_nodes_of(peer->config.node);
			clock->told |= qr_nodes_of(peer->config.node);
		}
	}
}

static bool is_asking(const struct dp_core *core)
{
	return !core->cluster.clock.known && core->now_ns < core->cluster.clock.asks_until_ns;
}

/**
 * A peer gets its first reading as soon as it is heard, and more while this node asks for the time.
 * After that the peers take turns, one a second, and each node starts with a different peer.
 */
static void choose_peers(struct dp_core *core)
{
	struct dp_clock *clock = &core->cluster.clock;
	bool next = core->now_ns >= clock->next_at_ns;

	if ((clock->told | clock->owed) == 0)
		clock->asks_until_ns = core->now_ns + ASKING_NS;
	if (next) {
		clock->next_at_ns = core->now_ns + QR_SECOND;
		clock->next++;
	}
	for (uint32_t p = 0; p < core->peer_count; p++) {
		const struct dp_peer *peer = &core->peers[p];
		bool has_turn = next && (clock->next + core->config.node) % core->peer_count == p;

		if (peer->heard_ns != 0 &&
		    (has_turn || is_asking(core) || !qr_nodes_has(clock->told, peer->config.node)))
			clock->owed |= qr_nodes_of(peer->config.node);
	}
}

void dp_clock_pump(struct dp_core *core)
{
	struct dp_clock *clock = &core->cluster.clock;

	if ((core->now_ns < clock->look_at_ns && clock->owed == 0) || core->cluster.wall_ns == 0)
		return;
	if (core->now_ns >= clock->look_at_ns) {
		compare_clocks(core);
		choose_peers(core);
		clock->look_at_ns = core->now_ns +
				    (clock->known ? QR_SECOND : core->config.heartbeat_interval_ns);
	}
	if (is_plausible(core->cluster.wall_ns))
		send_owed_clocks(core);
}

/** Take over what the peer saw before this node started: a steady time, and a leap before it. */
static void learn_leap(struct dp_core *core, const struct wire_clock *told)
{
	struct dp_clock *clock = &core->cluster.clock;

	if (!is_near(told->agreed_ns, dp_clock_time(core)))
		return;
	if (clock->stepped_ns == clock->since_ns &&
	    told->steady_ns > core->now_ns - clock->since_ns)
		clock->since_ns = clock->stepped_ns = core->now_ns - told->steady_ns; /* may wrap */
	if (told->leap_ns <= clock->leap_ns || is_near(told->leap_ns, clock->leap_ns))
		return;
	clock->leap_ns = told->leap_ns;
	if (clock->stepped_ns == clock->since_ns ||
	    told->steady_ns < core->now_ns - clock->stepped_ns)
		clock->stepped_ns = core->now_ns - told->steady_ns; /* may wrap */
}

/**
 * A pause of either node between reading its clock and handling the datagram falsifies a sample.
 * So a reading moves only as far as two successive samples agree, except in a forward leap.
 */
static void take_sample(struct dp_clock_reading *reading, uint64_t sample_ns, qr_ns now_ns)
{
	int64_t step_ns = difference_ns(sample_ns, reading->ahead_ns);
	int64_t last_step_ns = difference_ns(reading->sample_ns, reading->ahead_ns);

	if (now_ns - reading->heard_ns < QR_SECOND / 2)
		return; /* Samples leave a second apart, so this one has waited in a queue. */
	if (step_ns > (int64_t)DP_CLOCK_LIMIT_NS) {
		reading->ahead_ns = sample_ns;
	} else if ((step_ns < 0) == (last_step_ns < 0)) {
		bool is_shorter = step_ns < 0 ? step_ns > last_step_ns : step_ns < last_step_ns;

		reading->ahead_ns = is_shorter ? sample_ns : reading->sample_ns;
	}
	reading->sample_ns = sample_ns;
	reading->heard_ns = now_ns;
}

bool dp_clock_receive(struct dp_core *core, const struct dp_peer *peer,
		      const struct qr_reader *messages)
{
	struct dp_clock *clock = &core->cluster.clock;
	struct dp_clock_reading *reading = &clock->readings[dp_core_peer_position(core, peer)];
	struct wire_clock told;
	enum qr_error error = wire_get_clock(messages, &told);

	if (error == QR_NOT_FOUND)
		return false;
	if (error != QR_OK) {
		dp_core_drop(core, WIRE_DROP_MALFORMED);
		return true;
	}
	/* Later readings may name a second node with this number, if that one started later. */
	if (reading->heard_ns == 0 && told.heard > core->edge.heard)
		core->edge.heard = told.heard;
	if (reading->heard_ns == 0 || reading->incarnation != peer->incarnation) {
		clock->owed |= qr_nodes_of(peer->config.node); /* the peer has just started */
		*reading = (struct dp_clock_reading){
			.heard_ns = core->now_ns,
			.ahead_ns = told.time_ns - core->now_ns,
			.sample_ns = told.time_ns - core->now_ns,
			.incarnation = peer->incarnation,
		};
	} else {
		take_sample(reading, told.time_ns - core->now_ns, core->now_ns);
	}
	if (!clock->known && told.agreed_ns != 0) {
		clock->known = true;
		clock->since_ns = clock->stepped_ns = core->now_ns;
		clock->earliest_ns = clock->middle_ns = clock->latest_ns =
			told.agreed_ns - core->now_ns;
	}
	compare_clocks(core);
	if (clock->known && told.agreed_ns == 0)
		clock->owed |= qr_nodes_of(peer->config.node);
	learn_leap(core, &told);
	return true;
}

/* ---- timestamps and retention ---- */

uint64_t dp_clock_time(const struct dp_core *core)
{
	return core->cluster.clock.known ? core->cluster.clock.middle_ns + core->now_ns
					 : dp_core_wall_clock(core);
}

/**
 * The latest plausible clock counts: records that are stamped too late are kept longer, but records
 * that are stamped too early would be deleted before their time. The node's wall clock is read
 * anew, because the monotonic clock may have stood still since the last comparison.
 */
uint64_t dp_clock_stamp(const struct dp_core *core)
{
	struct reading readings[DP_PEERS_MAX + 1];
	uint64_t wall_ns = dp_core_wall_clock(core);
	uint64_t latest_ns = core->cluster.clock.latest_ns + core->now_ns;
	uint32_t count;

	if (core->cluster.clock.known && wall_ns > latest_ns &&
	    is_near(wall_ns, dp_clock_time(core)))
		return wall_ns;
	if (core->cluster.clock.known)
		return latest_ns;
	count = sorted_readings(core, readings);
	return count == 0 ? 0 : readings[count - 1].ahead_ns + core->now_ns;
}

/* Two commit quorums may be disjoint, and each could agree on another time. */
static bool has_majority(const struct dp_group *group, qr_nodes nodes)
{
	return qr_configuration_has_majority(&group->status->configuration, nodes);
}

bool dp_clock_can_stamp(const struct dp_core *core, const struct dp_group *group)
{
	return !is_asking(core) || has_majority(group, core->cluster.clock.heard);
}

/** Make all earlier stamps look at most `since_ns` old. */
static void count_leap(struct qr_guarded_clock *guarded, qr_ns since_ns)
{
	guarded->steady_ns = qr_earlier(guarded->steady_ns, since_ns);
	guarded->leap_ns = UINT64_MAX;
}

/** Keeping expired records must not fill the disk, which would stop all logs. */
static bool spares_restored(const struct dp_core *core, uint64_t now_ns)
{
	const struct qr_history *history = &core->cluster.history.own;

	return history->origin != 0 && now_ns >= history->begun_ns &&
	       now_ns - history->begun_ns < RESTORED_NS &&
	       core->disk_free_bytes >= core->disk_total_bytes / SCARCE_PART;
}

struct qr_guarded_clock dp_clock_guarded(const struct dp_core *core, const struct dp_group *group)
{
	const struct dp_clock *clock = &core->cluster.clock;
	qr_ns known_ns = core->now_ns - clock->since_ns;
	struct qr_guarded_clock guarded = {
		.now_ns = clock->earliest_ns + core->now_ns,
		.steady_ns = core->now_ns - clock->stepped_ns,
		.leap_ns = clock->leap_ns,
		.tenure_ns = core->now_ns - group->leader.tenure_ns,
	};

	if (!has_majority(group, clock->agreeing))
		return (struct qr_guarded_clock){0};
	if (clock->earlier.size_ns != 0) {
		/* Unless the clocks have stepped again, they have been steady since that leap. */
		if (clock->leap_ns == 0 && clock->stepped_ns == clock->since_ns) {
			guarded.steady_ns =
				guarded.now_ns - qr_earlier(clock->earlier.at_ns, guarded.now_ns);
		}
		guarded.leap_ns = qr_later(guarded.leap_ns, clock->earlier.size_ns);
	}
	if (known_ns < SETTLED_NS) /* the start counts as a leap of unknown size */
		count_leap(&guarded, known_ns);
	if (spares_restored(core, guarded.now_ns))
		count_leap(&guarded, guarded.now_ns - core->cluster.history.own.begun_ns);
	return guarded;
}

uint64_t dp_clock_age_limit(const struct dp_core *core, const struct dp_group *group)
{
	const struct qr_guarded_clock clock = dp_clock_guarded(core, group);
	qr_ns retention_ns = group->config.settings.retention_age_ms * QR_MS;

	return retention_ns != 0 ? qr_age_limit(&clock, retention_ns) : 0;
}

static bool is_retention_paused(const struct dp_core *core)
{
	if (core->cluster.clock.agreeing == core->cluster.clock.heard)
		return false;
	for (uint32_t g = 0; g < core->group_count; g++) {
		const struct dp_group *group = &core->groups[g];

		if (group->phase == DP_PHASE_RUNNING &&
		    group->config.settings.retention_age_ms != 0 &&
		    group->config.settings.compaction != QR_COMPACTION_ON &&
		    has_majority(group, core->cluster.clock.heard) &&
		    !has_majority(group, core->cluster.clock.agreeing))
			return true;
	}
	return false;
}

void dp_clock_view(const struct dp_core *core, struct dp_clock_view *ret_view)
{
	const struct dp_clock *clock = &core->cluster.clock;
	struct reading readings[DP_PEERS_MAX + 1];
	uint32_t count = sorted_readings(core, readings);

	*ret_view = (struct dp_clock_view){
		.known = clock->known,
		.agreed = 2 * qr_nodes_count(clock->agreeing) > core->config.nodes.peer_count + 1,
		.paused = is_retention_paused(core),
		.heard = clock->heard,
	};
	if (clock->known && core->cluster.wall_ns != 0) {
		ret_view->settled_ns = dp_clock_time(core);
		if (core->now_ns - clock->stepped_ns < SETTLED_NS) {
			ret_view->settled_ns -=
				qr_earlier(clock->leap_ns, ret_view->settled_ns - 1);
		}
		ret_view->offset_ns = difference_ns(
			core->cluster.wall_ns - core->cluster.wall_at_ns, clock->middle_ns);
	}
	for (uint32_t r = 0; r < count; r++) {
		/* Where nobody ever agreed, it is not known whose clock is wrong. */
		if (clock->known ? !is_near(readings[r].ahead_ns, clock->middle_ns) : count > 1)
			ret_view->off |= qr_nodes_of(readings[r].node);
	}
}
