/* Finding a core's groups and peers, and other questions that every part of the core asks. */
#include "dataplane/node/lookup.h"

#include "consensus/base/search.h"

struct dp_group *dp_hosted_find(const struct dp_core *core, qr_group group)
{
	const struct dp_hosted *hosted = &core->hosted;
	uint32_t at = QR_SEARCH(hosted->places, hosted->count, group, group);

	if (at == hosted->count || hosted->places[at].group != group)
		return NULL;
	return &core->groups[hosted->places[at].position];
}

uint32_t dp_hosted_page(const struct dp_core *core, uint32_t first, uint32_t *ret_positions,
			uint32_t max)
{
	const struct dp_hosted *hosted = &core->hosted;
	uint32_t passed = hosted->closing == 0 ? first : 0;
	uint32_t count = 0;

	for (uint32_t at = passed; at < hosted->count && count < max; at++) {
		uint32_t position = hosted->places[at].position;

		if (dp_group_is_here(&core->groups[position]) && passed++ >= first)
			ret_positions[count++] = position;
	}
	return count;
}

struct dp_group *dp_core_find_group(struct dp_core *core, qr_group group)
{
	struct dp_group *found = dp_hosted_find(core, group);

	return found != NULL && dp_group_is_here(found) ? found : NULL;
}

const struct dp_partition *dp_core_find_row(const struct dp_core *core, qr_group group)
{
	const struct dp_roster *roster = core->published != NULL ? core->published->roster : NULL;

	return roster != NULL ? dp_roster_partition(roster, group) : NULL;
}

struct dp_peer *dp_core_find_peer(struct dp_core *core, qr_node node)
{
	for (uint32_t p = 0; p < core->peer_count; p++) {
		if (core->peers[p].config.node == node && node != 0)
			return &core->peers[p];
	}
	return NULL;
}

uint32_t dp_core_place_count(const struct dp_core *core)
{
	return core->config.places;
}

uint32_t dp_core_places_taken(const struct dp_core *core)
{
	return core->group_count;
}

bool dp_core_is_vacant(const struct dp_core *core, uint32_t position)
{
	return position >= core->group_count || !dp_group_is_here(&core->groups[position]);
}

uint32_t dp_core_buffers(const struct dp_core *core, struct qr_span *spans, uint32_t max)
{
	uint32_t count = 0;

	for (uint32_t r = 0; r < core->shared.reader_count && count < max; r++)
		spans[count++] = store_reader_buffer(core->shared.readers[r].reader);
	if (count < max) {
		spans[count++] = (struct qr_span){core->shared.snapshot_buffer.data,
						  core->shared.snapshot_buffer.size_bytes};
	}
	if (count < max) {
		spans[count++] = (struct qr_span){core->repairs.piece.buffer.data,
						  core->repairs.piece.buffer.size_bytes};
	}
	return count;
}

struct dp_stats *dp_core_stats(struct dp_core *core)
{
	return &core->stats;
}

uint32_t dp_core_heard(const struct dp_core *core)
{
	return core->edge.heard;
}

void dp_core_drop(struct dp_core *core, enum wire_drop drop)
{
	core->stats.drops[drop]++;
}

uint64_t dp_core_wall_clock(const struct dp_core *core)
{
	return core->cluster.wall_ns == 0
		       ? 0
		       : core->cluster.wall_ns + (core->now_ns - core->cluster.wall_at_ns);
}

bool dp_core_link_is_down(const struct dp_core *core, qr_node node)
{
	return node == 0 ||
	       (core->published != NULL && qr_nodes_has(core->published->links_down, node));
}

bool dp_core_is_deleted(const struct dp_core *core, qr_group group)
{
	const struct dp_roster *roster = core->published != NULL ? core->published->roster : NULL;

	return roster != NULL && store_roster_ranges_have(&roster->deleted, group);
}

bool dp_core_is_any_deleted(const struct dp_core *core, qr_group home, struct qr_span participants)
{
	for (size_t at = 0; at < participants.size_bytes; at += sizeof(qr_group)) {
		struct qr_reader reader = qr_reader_over(participants.data + at, sizeof(qr_group));

		if (dp_core_is_deleted(core, qr_read_u32(&reader)))
			return true;
	}
	return dp_core_is_deleted(core, home);
}

bool dp_core_saw_close(const struct dp_core *core, qr_group group)
{
	for (uint32_t c = 0; c < qr_earlier(core->hosted.closed_count, DP_CLOSED_MAX); c++) {
		if (core->hosted.closed[c] == group)
			return true;
	}
	return false;
}

struct dp_partition_limits dp_core_limits(const struct dp_core_config *config)
{
	uint32_t rows = config->table_rows;

	return (struct dp_partition_limits){config->sessions_max,
					    rows > QR_CURSORS_SMALL ? rows : QR_CURSORS_SMALL};
}

const struct dp_partition *dp_roster_partition(const struct dp_roster *roster, qr_group group)
{
	uint32_t at = QR_SEARCH(roster->partitions, roster->count, config.group, group);

	if (at == roster->count || roster->partitions[at].config.group != group)
		return NULL;
	return &roster->partitions[at];
}

bool dp_core_is_recovered(const struct dp_core *core)
{
	return core->recovering == 0 && core->hosted.version != 0;
}
