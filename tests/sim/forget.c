/*
 * Nodes that have lost both slots of a group, and with them what they promised: because a fault
 * says so, or because one had rotted and a power cut brought back the other as it was when it had.
 *
 * Or the whole disk is not there: the node starts with an empty one, and does not know it.
 *
 * Or a bit flips in the newest durable entries, and recovery cuts them off.
 *
 * These losses happen only while an intact quorum is left. Otherwise the device is mended before
 * the node starts.
 */
#include "dataplane/node/state.h"
#include "tests/sim/oracle.h"
#include "tests/sim/world.h"

#include <string.h>

static struct sim_place slot_of(qr_group group, uint32_t number)
{
	return (struct sim_place){group, SIM_SLOTS_SEGMENT, number};
}

/** What the device promised of them, wherever it brought something else back. */
static void restore_slots(struct sim_media *media, qr_group group)
{
	for (uint32_t number = 0; number < STORE_SLOTS; number++) {
		struct sim_place place = slot_of(group, number);
		uint8_t promised[STORE_SLOT_BYTES];

		memcpy(promised, sim_media_promised(media, place), sizeof(promised));
		sim_media_write(media, place, promised, UINT8_MAX, true);
	}
}

/** As far as any leader has heard, or the node itself had it, or said so before it ended. */
static void note_acknowledged(struct sim_world *world, qr_node node, qr_group group)
{
	qr_index *lost = &world->nodes[node].lost[group];

	for (qr_node id = 1; id <= world->plan->node_count; id++) {
		const struct dp_group *other = sim_node_group(&world->nodes[id], group);
		const struct raft_progress *progress =
			other == NULL ? NULL : raft_progress_of(&other->replica->raft, node);

		if (id == node && other != NULL)
			*lost = other->status->durable;
		if (progress != NULL && progress->match > *lost)
			*lost = progress->match;
	}
	if (world->nodes[node].seen[group].checked > *lost)
		*lost = world->nodes[node].seen[group].checked;
}

void sim_forget(struct sim_world *world, qr_node node, qr_group group)
{
	struct sim_media *media = &world->nodes[node].disk.media;
	uint8_t noise[STORE_SLOT_BYTES];

	note_acknowledged(world, node, group);
	/* Of the whole group: what it gives up must not be mended behind its back. */
	sim_media_mend_group(media, group);
	for (uint32_t slot = 0; slot < STORE_SLOTS; slot++) {
		for (size_t i = 0; i < sizeof(noise); i++)
			noise[i] = (uint8_t)qr_prng_next(&world->prng);
		if (sim_percent(world, 50))
			sim_disk_make_unreadable(noise);
		sim_media_write(media, slot_of(group, slot), noise, UINT8_MAX, true);
	}
	world->count.faults[SIM_FAULT_FORGET]++;
}

void sim_forget_snapshots(struct sim_world *world, qr_node node, qr_group group)
{
	struct sim_media *media = &world->nodes[node].disk.media;
	const uint8_t nothing[QR_BLOCK_BYTES] = {0};

	note_acknowledged(world, node, group);
	sim_media_mend_group(media, group);
	for (uint32_t file = 0; file < STORE_SNAPSHOTS; file++) {
		struct sim_place place = {group, SIM_SNAPSHOT_SEGMENT + file, 0};

		if (media->groups[group].snapshot_blocks[file] != 0)
			sim_media_write(media, place, nothing, UINT8_MAX, true);
	}
	world->nodes[node].no_beginning[group] = true;
}

static bool is_lost(const struct sim_media *media, qr_group group)
{
	struct store_slot slot;
	bool was_written = media->groups[group].segment_count > media->groups[group].segment_first;

	for (uint32_t number = 0; number < STORE_SLOTS; number++) {
		const uint8_t *bytes = sim_media_at(media, slot_of(group, number));

		if (store_slot_decode(bytes, &slot) == QR_OK)
			return false;
		was_written = was_written || !sim_media_is_zero(bytes);
	}
	return was_written;
}

/** The device promised one of them, whatever it has made of it. */
static bool is_promised(const struct sim_media *media, qr_group group)
{
	struct store_slot slot;

	for (uint32_t number = 0; number < STORE_SLOTS; number++) {
		if (store_slot_decode(sim_media_promised(media, slot_of(group, number)), &slot) ==
		    QR_OK)
			return true;
	}
	return false;
}

/** Nothing is left of the group, and nothing says that there was something. */
static void empty(struct sim_world *world, qr_node node, qr_group group)
{
	struct sim_media *media = &world->nodes[node].disk.media;
	struct sim_media_group *disk = &media->groups[group];
	const uint8_t nothing[QR_BLOCK_BYTES] = {0};

	note_acknowledged(world, node, group);
	sim_media_mend_group(media, group);
	for (uint32_t slot = 0; slot < STORE_SLOTS; slot++)
		sim_media_write(media, slot_of(group, slot), nothing, UINT8_MAX, true);
	for (uint32_t file = 0; file < STORE_SNAPSHOTS; file++) {
		for (uint32_t block = 0; block < disk->snapshot_blocks[file]; block++) {
			struct sim_place place = {group, SIM_SNAPSHOT_SEGMENT + file, block};

			sim_media_write(media, place, nothing, UINT8_MAX, true);
		}
		disk->snapshot_blocks[file] = 0;
	}
	while (disk->segment_first < disk->segment_count)
		sim_media_drop_segment(media, group);
	disk->segment_first = disk->segment_count = 0;
	world->nodes[node].emptied[group] = true;
}

void sim_empty(struct sim_world *world, qr_node node)
{
	for (qr_group group = 0; sim_groups_next(world->nodes[node].keeper.hosts, &group);)
		empty(world, node, group);
	world->nodes[node].keeper.proven = false;
	world->count.faults[SIM_FAULT_FORGET]++;
}

/** It has lost its disk, and has not found out yet. */
static bool is_unaware(struct sim_world *world, qr_node node, qr_group group)
{
	return world->nodes[node].emptied[group] &&
	       sim_promised_state(world, node, group).term == 0;
}

bool sim_may_be_lost(const struct sim_world *world, qr_node node, qr_group group)
{
	const struct sim_node *holder = &world->nodes[node];

	return is_lost(&holder->disk.media, group) || holder->no_beginning[group];
}

bool sim_has_forgotten(struct sim_world *world, qr_node node, qr_group group)
{
	const struct sim_node *holder = &world->nodes[node];

	/* One that runs knows what it promised, whatever its slots say. */
	return (sim_node_group(holder, group) == NULL && is_lost(&holder->disk.media, group)) ||
	       is_unaware(world, node, group) || sim_promised_state(world, node, group).amnesia;
}

bool sim_has_lost_promises(struct sim_world *world, qr_node node, qr_group group)
{
	return sim_promised_state(world, node, group).amnesia || is_unaware(world, node, group) ||
	       (sim_has_forgotten(world, node, group) &&
		!is_promised(&world->nodes[node].disk.media, group));
}

static bool is_large_enough(qr_nodes voters)
{
	return voters == 0 || qr_nodes_count(voters) > 2;
}

/** New nodes wait for a founder that cannot tell what it had, until an operator knows it. */
static bool is_founded(struct sim_world *world, qr_node node, qr_group group)
{
	return sim_promised_state(world, node, group).term != 0 ||
	       !qr_nodes_has(world->plan->configuration.voters, node);
}

static bool may_lack_tail(const struct sim_world *world, qr_node node, qr_group group)
{
	const struct dp_group *running = sim_node_group(&world->nodes[node], group);

	return world->oracle.logs[group].rotted[node] != 0 &&
	       (running == NULL || running->status->in_doubt);
}

/** How many nodes may lack acknowledged entries of the group at one time. */
static unsigned losses_max(const struct sim_plan *plan, qr_group group)
{
	for (uint32_t f = 0; f < plan->fault_count; f++) {
		enum sim_fault_kind kind = plan->faults[f].kind;

		if (kind == SIM_FAULT_CHANGE || kind == SIM_FAULT_LEAVE ||
		    kind == SIM_FAULT_RULES || kind == SIM_FAULT_LOG)
			return 1;
	}
	if (plan->rules[group].commit_quorum != 0 || plan->configuration.voters_outgoing != 0)
		return 1;
	return qr_nodes_count(plan->configuration.voters) >= 5 ? 2 : 1;
}

static bool may_forget(struct sim_world *world, qr_node id, qr_group group)
{
	const struct qr_configuration *configuration = &world->plan->configuration;
	unsigned losses = 0;

	for (qr_node node = 1; node <= world->plan->node_count; node++) {
		if (node == id)
			continue;
		if (sim_has_forgotten(world, node, group) || may_lack_tail(world, node, group)) {
			losses++;
		} else if (!is_founded(world, node, group)) {
			return false;
		}
	}
	return losses < losses_max(world->plan, group) && !world->plan->few_voters &&
	       is_large_enough(configuration->voters) &&
	       is_large_enough(configuration->voters_outgoing);
}

bool sim_allow_loss(struct sim_world *world, qr_node node, qr_group group, qr_index durable)
{
	qr_index *rotted = &world->oracle.logs[group].rotted[node];

	if (!may_forget(world, node, group))
		return false;
	note_acknowledged(world, node, group);
	if (*rotted < durable)
		*rotted = durable;
	return true;
}

bool sim_forget_tail(struct sim_world *world, qr_node node, qr_group group,
		     const struct store_prefix *durable, uint32_t blocks_back)
{
	struct sim_disk *disk = &world->nodes[node].disk;
	struct sim_place place = sim_media_place(&disk->media, group, durable->block - blocks_back);
	uint64_t bit = qr_prng_below(&world->prng, 8ull * QR_BLOCK_BYTES);
	uint8_t bytes[QR_BLOCK_BYTES];

	if (durable->block < sim_disk_settled(disk, group) + blocks_back ||
	    !sim_media_has_segment(&disk->media, group, place.segment) ||
	    sim_media_is_framed(&disk->media, place) || sim_media_damage_count(&disk->media) != 0)
		return false;
	memcpy(bytes, sim_media_at(&disk->media, place), sizeof(bytes));
	if (sim_media_is_zero(bytes) || !sim_allow_loss(world, node, group, durable->index))
		return false;
	/* No operator will mend this bit, so it is not recorded as damage. */
	bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
	sim_media_write(&disk->media, place, bytes, UINT8_MAX, true);
	return true;
}

void sim_forget_and_restart(struct sim_world *world, qr_node node, qr_ns until_ns)
{
	qr_group group = sim_groups_any(world, world->nodes[node].keeper.hosts);
	bool empties = sim_percent(world, 50);
	bool may = may_forget(world, node, group);

	for (qr_group number = 0;
	     sim_groups_next(world->nodes[node].keeper.hosts | world->logs.live, &number);) {
		note_acknowledged(world, node, number);
		may = may && (!empties || may_forget(world, node, number));
	}
	if (!world->nodes[node].up || !may ||
	    sim_media_damage_count(&world->nodes[node].disk.media) != 0 ||
	    !sim_node_crash(world, node, sim_percent(world, 50), until_ns))
		return;
	if (empties) {
		sim_empty(world, node);
	} else {
		sim_forget(world, node, group);
	}
}

void sim_forget_before_start(struct sim_world *world, qr_node node)
{
	struct sim_media *media = &world->nodes[node].disk.media;

	for (qr_group group = 0; sim_groups_next(world->nodes[node].keeper.hosts, &group);) {
		if (!is_lost(media, group))
			continue;
		if (!may_forget(world, node, group)) {
			restore_slots(media, group);
			sim_media_mend_group(media, group);
		} else if (is_promised(media, group)) {
			sim_forget(world, node, group); /* so nothing is promised any more */
		}
	}
}
