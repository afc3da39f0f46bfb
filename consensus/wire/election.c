/* The codec of CAMPAIGN, of the holder in a TAIL_REPLY, and of the election's cursor. */
#include "consensus/wire/election.h"

#include "consensus/base/assert.h"
#include "consensus/wire/message.h"

_Static_assert(8 + 1 + 8 + 4 + 4 + 1 + WIRE_CANDIDATE_NAME_MAX <= QR_NOTE_MAX, "a grant is a note");

bool wire_candidate_name_is_valid(struct qr_span name)
{
	for (size_t i = 0; i < name.size_bytes; i++) {
		if (name.data[i] <= ' ' || name.data[i] > '~')
			return false;
	}
	return name.size_bytes != 0 && name.size_bytes <= WIRE_CANDIDATE_NAME_MAX;
}

/** Read a lease and a name into zeroed fields. Both are valid if `is_set`, and else empty. */
static uint32_t read_lease(struct qr_reader *reader, bool is_set, char *ret_name)
{
	uint32_t lease_ms = qr_read_u32(reader);
	struct qr_span name = {.size_bytes = qr_read_u8(reader)};

	name.data = qr_read_bytes(reader, name.size_bytes);
	if (!is_set || reader->failed) {
		wire_require(reader, lease_ms == 0 && name.size_bytes == 0);
		return 0;
	}
	wire_require(reader, lease_ms >= WIRE_ELECTION_LEASE_MIN_MS &&
				     lease_ms <= WIRE_ELECTION_LEASE_MAX_MS &&
				     wire_candidate_name_is_valid(name));
	if (!reader->failed)
		memcpy(ret_name, name.data, name.size_bytes);
	return lease_ms;
}

static void write_campaign(struct qr_writer *writer, const struct wire_campaign *campaign)
{
	qr_write_u8(writer, (uint8_t)campaign->op);
	qr_write_u64(writer, campaign->candidate);
	qr_write_u32(writer, campaign->attempt);
	qr_write_u32(writer, campaign->lease_ms);
	qr_name_write(writer, campaign->name);
}

static struct wire_campaign read_campaign(struct qr_reader *reader)
{
	struct wire_campaign campaign = {0};
	uint8_t op = qr_read_u8(reader);
	bool has_candidate = op != WIRE_CAMPAIGN_OBSERVE;

	campaign.op = (enum wire_campaign_op)op;
	campaign.candidate = qr_read_u64(reader);
	campaign.attempt = qr_read_u32(reader);
	campaign.lease_ms = read_lease(reader, has_candidate, campaign.name);
	wire_require(reader, op >= WIRE_CAMPAIGN_OBSERVE && op <= WIRE_CAMPAIGN_RESIGN &&
				     has_candidate == (campaign.candidate != 0) &&
				     has_candidate == (campaign.attempt != 0));
	return campaign;
}

void wire_put_campaign(struct qr_writer *writer, qr_group group,
		       const struct wire_campaign *campaign)
{
	uint8_t *header;

	if (campaign->op == WIRE_CAMPAIGN_NONE)
		return;
	header = wire_message_begin(writer, (enum wire_type)WIRE_CAMPAIGN, group);
	write_campaign(writer, campaign);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_next_campaign(struct qr_reader *rest, struct wire_campaign *ret_campaign)
{
	struct wire_campaign campaign = {0};
	qr_group group;

	if (wire_enter_last(rest, WIRE_CAMPAIGN, &group)) {
		campaign = read_campaign(rest);
		if (!wire_message_is_whole(rest))
			return QR_MALFORMED;
	}
	*ret_campaign = campaign;
	return QR_OK;
}

void wire_write_holder(struct qr_writer *writer, const struct wire_holder *holder)
{
	qr_write_u64(writer, holder->epoch);
	qr_write_u32(writer, holder->left_ms);
	qr_write_u8(writer, holder->is_own);
	qr_write_u32(writer, holder->lease_ms);
	qr_name_write(writer, holder->name);
}

struct wire_holder wire_read_holder(struct qr_reader *reader)
{
	struct wire_holder holder = {.is_present = true};
	uint8_t is_own;

	holder.epoch = qr_read_u64(reader);
	holder.left_ms = qr_read_u32(reader);
	is_own = qr_read_u8(reader);
	holder.is_own = is_own != 0;
	holder.lease_ms = read_lease(reader, holder.epoch != 0, holder.name);
	wire_require(reader,
		     is_own <= (holder.epoch != 0) && holder.left_ms <= WIRE_ELECTION_LEASE_MAX_MS);
	return holder;
}

struct qr_note wire_grant_note(const struct wire_grant *grant)
{
	struct qr_note note = {0};
	struct qr_writer writer = qr_writer_over(note.bytes, sizeof(note.bytes));

	qr_write_u64(&writer, grant->epoch);
	write_campaign(&writer, &grant->winner);
	QR_ASSERT(!writer.failed);
	note.size_bytes = (uint8_t)qr_writer_size(&writer);
	return note;
}

struct wire_grant wire_grant_of(const struct qr_cursor *cursor)
{
	struct qr_reader reader = qr_reader_over(cursor->note.bytes, cursor->note.size_bytes);
	struct wire_grant grant = {.epoch = qr_read_u64(&reader)};

	grant.winner = read_campaign(&reader);
	return wire_message_is_whole(&reader) ? grant : (struct wire_grant){0};
}

struct qr_note wire_output_counts_note(struct wire_output_counts counts)
{
	struct qr_note note = {0};
	struct qr_writer writer = qr_writer_over(note.bytes, sizeof(note.bytes));

	if (counts.from != 0 || counts.until != 0) {
		qr_write_u64(&writer, counts.from);
		qr_write_u64(&writer, counts.until);
	}
	note.size_bytes = (uint8_t)qr_writer_size(&writer);
	return note;
}

struct wire_output_counts wire_output_counts_of(const char *name, const struct qr_note *note)
{
	struct qr_reader reader = qr_reader_over(note->bytes, note->size_bytes);
	struct wire_output_counts counts = {.from = qr_read_u64(&reader)};

	counts.until = qr_read_u64(&reader);
	return wire_message_is_whole(&reader) && strcmp(name, WIRE_OUTPUTS_GROUP) == 0
		       ? counts
		       : (struct wire_output_counts){0};
}

struct wire_output_position wire_output_position_of(const char *name, qr_offset offset,
						    const struct qr_note *note)
{
	return (struct wire_output_position){offset, wire_output_counts_of(name, note).until};
}
