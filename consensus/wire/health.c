/*
 * The health of a node and of its replicas, in a STATUS_REPLY with rows. Owns no state.
 * The byte table is docs/formats/wire.md.
 */
#include "consensus/wire/health.h"

#include "consensus/base/assert.h"
#include "consensus/wire/message.h"

#define MODE_MAX 2
#define CLOSED_BIT ((uint64_t)1 << 63) /* shares a field with an offset, which is below 2^63 */

_Static_assert(WIRE_HEALTH_PEERS <= 16, "a bit for each peer");

void wire_put_health_row(struct qr_writer *writer, const struct wire_health_group *group)
{
	uint16_t lagging = 0;

	QR_ASSERT(group->peer_count <= WIRE_HEALTH_PEERS);
	for (uint32_t i = 0; i < group->peer_count; i++)
		lagging |= (uint16_t)(group->peers[i].lags_retention << i);
	qr_write_u8(writer, group->compaction_error);
	qr_write_u64(writer, group->obstacle);
	qr_write_bytes(writer, group->used_percent, WIRE_TABLES);
	qr_write_u64(writer, group->archive_wanted);
	qr_write_u64(writer, group->kept_offset);
	qr_write_u64(writer, group->offloaded);
	qr_write_u32(writer, group->group);
	qr_write_u8(writer, group->stage);
	qr_write_u8(writer, (uint8_t)group->peer_count);
	qr_write_u16(writer, lagging);
	qr_write_u64(writer, group->waits_for);
	qr_write_u64(writer, group->diverged);
	qr_write_u64(writer, group->differs_index);
	qr_write_u64(writer, group->differs_offset | (group->is_closed ? CLOSED_BIT : 0));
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

void wire_get_health_row(struct qr_reader *reader, struct wire_health_group *ret_group)
{
	uint16_t lagging;

	ret_group->compaction_error = qr_read_u8(reader);
	ret_group->obstacle = qr_read_u64(reader);
	for (uint32_t t = 0; t < WIRE_TABLES; t++)
		ret_group->used_percent[t] = qr_read_u8(reader);
	ret_group->archive_wanted = qr_read_u64(reader);
	ret_group->kept_offset = qr_read_u64(reader);
	ret_group->offloaded = qr_read_u64(reader);
	ret_group->group = qr_read_u32(reader);
	ret_group->stage = wire_read_at_most(reader, WIRE_HEALTH_LOST);
	ret_group->peer_count = wire_read_at_most(reader, WIRE_HEALTH_PEERS);
	lagging = qr_read_u16(reader);
	wire_require(reader, lagging >> ret_group->peer_count == 0);
	ret_group->waits_for = read_nodes(reader);
	ret_group->diverged = read_nodes(reader);
	ret_group->differs_index = qr_read_u64(reader);
	ret_group->differs_offset = qr_read_u64(reader);
	ret_group->is_closed = (ret_group->differs_offset & CLOSED_BIT) != 0;
	ret_group->differs_offset &= ~CLOSED_BIT;
	for (uint32_t i = 0; !reader->failed && i < ret_group->peer_count; i++) {
		ret_group->peers[i].node = wire_read_node(reader);
		ret_group->peers[i].follows = wire_read_bool(reader);
		ret_group->peers[i].lags_retention = (lagging >> i & 1) != 0;
		ret_group->peers[i].lag_bytes = qr_read_u64(reader);
	}
}

void wire_put_health(struct qr_writer *writer, const struct wire_health *health)
{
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
	qr_write_u64(writer, health->disk_full_in_s);
	qr_write_u64(writer, health->certificate_expiry_s);
	qr_write_zeros(writer, 4);
	qr_write_u64(writer, health->settled_ns);
	qr_write_u64(writer, health->upgraded);
	qr_write_u8(writer, health->network);
	qr_write_u8(writer, health->uses_archive);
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
	ret_health->disk_full_in_s = qr_read_u64(reader);
	ret_health->certificate_expiry_s = qr_read_u64(reader);
	wire_read_zeros(reader, 4);
	ret_health->settled_ns = qr_read_u64(reader);
	ret_health->upgraded = qr_read_u64(reader);
	ret_health->network = wire_read_at_most(reader, WIRE_NETWORK_STATES - 1);
	ret_health->uses_archive = wire_read_bool(reader);
}
