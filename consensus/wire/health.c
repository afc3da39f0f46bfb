/*
 * The part of a STATUS_REPLY that is there when HEALTH was asked. Owns no state.
 * The byte table is docs/formats/wire.md.
 */
#include "consensus/wire/health.h"

#include "consensus/base/assert.h"
#include "consensus/wire/message.h"

#define MODE_MAX 2
#define BODY_START 24 /* request to first: of STATUS_REPLY */

_Static_assert(BODY_START + 4 * 8 + 2 + 10 + 4 == WIRE_HEALTH_REPLY_BYTES,
	       "the fixed fields of a health reply");
_Static_assert(4 + 1 + 1 + 2 + 4 * 8 == WIRE_HEALTH_GROUP_BYTES, "the fixed fields of a group");
_Static_assert(1 + 1 + 8 == WIRE_HEALTH_PEER_BYTES, "the fields of a peer");
_Static_assert(WIRE_HEALTH_PEERS <= 16, "a bit for each peer");

static void put_group(struct qr_writer *writer, const struct wire_health_group *group,
		      bool has_space_fields)
{
	uint16_t lagging = 0;

	QR_ASSERT(group->peer_count <= WIRE_HEALTH_PEERS);
	for (uint32_t i = 0; has_space_fields && i < group->peer_count; i++)
		lagging |= (uint16_t)(group->peers[i].lags_retention << i);
	qr_write_u32(writer, group->group);
	qr_write_u8(writer, group->stage);
	qr_write_u8(writer, (uint8_t)group->peer_count);
	qr_write_u16(writer, lagging);
	qr_write_u64(writer, group->waits_for);
	qr_write_u64(writer, group->diverged);
	qr_write_u64(writer, group->differs_index);
	qr_write_u64(writer, group->differs_offset);
	for (uint32_t i = 0; i < group->peer_count; i++) {
		qr_write_u8(writer, group->peers[i].node);
		qr_write_u8(writer, group->peers[i].follows);
		qr_write_u64(writer, group->peers[i].lag_bytes);
	}
}

static qr_nodes read_nodes(struct qr_reader *reader)
{
	qr_nodes nodes = qr_read_u64(reader);

	wire_require(reader, !qr_nodes_has(nodes, 0));
	return nodes;
}

static void get_group(struct qr_reader *reader, bool has_space_fields,
		      struct wire_health_group *ret_group)
{
	uint16_t lagging;

	ret_group->group = qr_read_u32(reader);
	ret_group->stage = wire_read_at_most(reader, WIRE_HEALTH_LOST);
	ret_group->peer_count = wire_read_at_most(reader, WIRE_HEALTH_PEERS);
	lagging = qr_read_u16(reader);
	wire_require(reader, lagging >> (has_space_fields ? ret_group->peer_count : 0) == 0);
	ret_group->waits_for = read_nodes(reader);
	ret_group->diverged = read_nodes(reader);
	ret_group->differs_index = qr_read_u64(reader);
	ret_group->differs_offset = qr_read_u64(reader);
	for (uint32_t i = 0; !reader->failed && i < ret_group->peer_count; i++) {
		ret_group->peers[i].node = wire_read_node(reader);
		ret_group->peers[i].follows = wire_read_bool(reader);
		ret_group->peers[i].lags_retention = (lagging >> i & 1) != 0;
		ret_group->peers[i].lag_bytes = qr_read_u64(reader);
	}
}

static void put_upkeep(struct qr_writer *writer, const struct wire_health_group *group)
{
	qr_write_u8(writer, group->compaction_error);
	qr_write_u64(writer, group->obstacle);
	qr_write_bytes(writer, group->used_percent, WIRE_TABLES);
	qr_write_u64(writer, group->archive_wanted);
	qr_write_u64(writer, group->kept_offset);
	qr_write_u64(writer, group->offloaded);
}

static void get_upkeep(struct qr_reader *reader, struct wire_health_group *ret_group)
{
	ret_group->compaction_error = qr_read_u8(reader);
	ret_group->obstacle = qr_read_u64(reader);
	for (uint32_t t = 0; t < WIRE_TABLES; t++)
		ret_group->used_percent[t] = qr_read_u8(reader);
	ret_group->archive_wanted = qr_read_u64(reader);
	ret_group->kept_offset = qr_read_u64(reader);
	ret_group->offloaded = qr_read_u64(reader);
}

void wire_put_health(struct qr_writer *writer, const struct wire_health *health)
{
	QR_ASSERT(health->group_count <= WIRE_HEALTH_GROUPS);

	qr_write_u64(writer, health->wall_ns);
	qr_write_u64(writer, (uint64_t)health->clock_offset_ns);
	qr_write_u64(writer, health->disk_total_bytes);
	qr_write_u64(writer, health->disk_free_bytes);
	qr_write_u8(writer, health->clock_offset_known);
	qr_write_u8(writer, health->deletion_paused);
	qr_write_u8(writer, health->mode);
	qr_write_u8(writer, health->key_count);
	qr_write_u32(writer, health->key);
	qr_write_u32(writer, health->key_sum);
	if (health->has_space_fields) {
		qr_write_u64(writer, health->disk_full_in_s);
		qr_write_u64(writer, health->certificate_expiry_s);
	}
	qr_write_u32(writer, health->group_count);
	for (uint32_t i = 0; i < health->group_count; i++)
		put_group(writer, &health->groups[i], health->has_space_fields);
	if (!health->has_upkeep_fields)
		return;
	qr_write_u64(writer, health->settled_ns);
	qr_write_u64(writer, health->upgraded);
	qr_write_u8(writer, health->network);
	qr_write_u8(writer, health->uses_archive);
	for (uint32_t i = 0; i < health->group_count; i++)
		put_upkeep(writer, &health->groups[i]);
}

void wire_get_health(struct qr_reader *reader, struct wire_health *ret_health)
{
	ret_health->wall_ns = qr_read_u64(reader);
	ret_health->clock_offset_ns = (int64_t)qr_read_u64(reader);
	ret_health->disk_total_bytes = qr_read_u64(reader);
	ret_health->disk_free_bytes = qr_read_u64(reader);
	ret_health->clock_offset_known = wire_read_bool(reader);
	ret_health->deletion_paused = wire_read_bool(reader);
	ret_health->mode = wire_read_at_most(reader, MODE_MAX);
	ret_health->key_count = qr_read_u8(reader);
	ret_health->key = qr_read_u32(reader);
	ret_health->key_sum = qr_read_u32(reader);
	if (ret_health->has_space_fields) {
		ret_health->disk_full_in_s = qr_read_u64(reader);
		ret_health->certificate_expiry_s = qr_read_u64(reader);
	}
	ret_health->group_count = qr_read_u32(reader);
	wire_require(reader, ret_health->group_count <= WIRE_HEALTH_GROUPS);
	for (uint32_t i = 0; !reader->failed && i < ret_health->group_count; i++)
		get_group(reader, ret_health->has_space_fields, &ret_health->groups[i]);
	if (!ret_health->has_upkeep_fields)
		return;
	ret_health->settled_ns = qr_read_u64(reader);
	ret_health->upgraded = qr_read_u64(reader);
	ret_health->network = wire_read_at_most(reader, WIRE_NETWORK_STATES - 1);
	ret_health->uses_archive = wire_read_bool(reader);
	for (uint32_t i = 0; !reader->failed && i < ret_health->group_count; i++)
		get_upkeep(reader, &ret_health->groups[i]);
}

void wire_put_health_row(struct qr_writer *writer, const struct wire_health_group *group)
{
	put_upkeep(writer, group);
	put_group(writer, group, true);
}

void wire_get_health_row(struct qr_reader *reader, struct wire_health_group *ret_group)
{
	get_upkeep(reader, ret_group);
	get_group(reader, true, ret_group);
}
