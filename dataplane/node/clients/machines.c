/*
 * What a leader lets into the partitions of a state machine: only records that its instances can
 * apply, and no snapshot that would take the last space from other logs. Owns nothing.
 */
#include "consensus/wire/label.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"

/** Members need to read too, and operators to trim. */
static enum qr_error check_right(struct dp_core *core, const struct dp_group *group, uint8_t op,
				 const struct dp_address *from)
{
	bool is_allowed =
		op >= WIRE_MACHINE_CREATE
			? dp_callers_permit_trim(core, from, &group->config)
			: (dp_callers_rights(core, from, group->config.name) & SEAL_READ) != 0;

	return is_allowed ? QR_OK : QR_DENIED;
}

/** The snapshots leave as much space free as they take, or else the spared part of the disk. */
static enum qr_error take_space(struct dp_core *core, const struct dp_group *group,
				const struct wire_chunk *chunk)
{
	uint64_t count = group->partition->committed_end - dp_group_start(group);

	if (core->disk_free_bytes <
	    qr_earlier(dp_core_spared_bytes(core), count * (chunk->total_bytes / chunk->count)))
		return QR_NO_SPACE;
	/* A saver could fill the disk between two measurements. */
	core->disk_free_bytes -= qr_earlier(chunk->total_bytes, core->disk_free_bytes);
	return QR_OK;
}

enum qr_error dp_machines_admit(struct dp_core *core, struct dp_group *group,
				const struct wire_chunk *chunk, const uint8_t *body,
				const struct dp_address *from)
{
	struct qr_reader reader = qr_reader_over(body, chunk->total_bytes);
	bool has_header = chunk->kind == WIRE_CHUNK_PART || chunk->kind == WIRE_CHUNK_RELAYED;
	enum qr_error error = QR_OK;
	struct wire_record record;
	struct wire_part header;
	struct wire_label label;

	if (chunk->kind == WIRE_CHUNK_BASE)
		return QR_OK; /* The cursors refuse the base itself. */
	if (chunk->kind == WIRE_CHUNK_OPAQUE ||
	    (has_header && wire_next_part(&reader, &header) != QR_OK))
		return QR_CONFIG;
	if (chunk->kind == WIRE_CHUNK_RELAYED)
		return header.op == WIRE_PART_FORGET ? QR_OK : QR_CONFIG; /* a skip has no batch */
	if (group->config.partition == WIRE_MACHINE_SNAPSHOTS && !has_header)
		error = take_space(core, group, chunk);
	while (error == QR_OK &&
	       wire_record_next(&reader, chunk->kind != WIRE_CHUNK_RECORDS, &record) == QR_OK) {
		error = wire_machine_check(&record, &label);
		if (error == QR_OK && label.kind == WIRE_LABEL_CONTROL)
			error = check_right(core, group, record.value.data[0], from);
		if (error == QR_OK && group->config.partition == WIRE_MACHINE_COMMANDS)
			group->leader.needs_instance |= wire_label_is_command(&label);
	}
	return error;
}
