/* Reads configurations and terms out of verified snapshots and entries. Owns nothing. */
#include "control/recovery/backup/members.h"

/* These are sizes of fields in a snapshot's state (docs/formats/snapshot.md). */
#define TERM_RUN_BYTES 16
#define SESSION_REST_BYTES 32 /* between the id and the number of chunks */
#define CHUNK_BYTES 28

/** Read a snapshot's state to the end of its producer table. Returns any session in it; 0: none. */
static uint64_t read_sessions(struct qr_reader *state)
{
	uint64_t first = 0;

	(void)qr_read_bytes(state, (size_t)qr_read_u32(state) * TERM_RUN_BYTES);
	for (uint32_t left = qr_read_u32(state); left != 0 && !state->failed; left--) {
		uint64_t session = qr_read_u64(state);

		first = first != 0 ? first : session;
		(void)qr_read_bytes(state, SESSION_REST_BYTES);
		(void)qr_read_bytes(state, (size_t)qr_read_u32(state) * CHUNK_BYTES);
	}
	return first;
}

/* A snapshot whose state ends with the producer table is older than any change of members. */
uint64_t tool_members_read_snapshot(struct qr_configuration *configuration,
				    const struct store_snapshot *snapshot, const uint8_t *bytes)
{
	struct qr_reader state =
		qr_reader_over(bytes + STORE_SNAPSHOT_HEADER_BYTES, snapshot->state_bytes);
	struct qr_span members = {.size_bytes = STORE_CONFIGURATION_BYTES};
	uint64_t session = read_sessions(&state);
	struct qr_configuration found;

	(void)qr_read_u64(&state); /* the configuration's index */
	members.data = qr_read_bytes(&state, members.size_bytes);
	if (state.failed || store_configuration_decode(members, &found) != QR_OK)
		return session;
	if (qr_read_u32(&state) >= STORE_FORMAT_CLOSABLE)
		found.rules = store_rules_get(&state);
	if (qr_configuration_is_valid(&found))
		*configuration = found;
	return session;
}

qr_term tool_members_read_term(const struct store_snapshot *snapshot, const uint8_t *bytes,
			       qr_index index)
{
	struct qr_reader state =
		qr_reader_over(bytes + STORE_SNAPSHOT_HEADER_BYTES, snapshot->state_bytes);
	qr_term found = 0;

	for (uint32_t left = qr_read_u32(&state); left != 0 && !state.failed; left--) {
		qr_index first = qr_read_u64(&state);
		qr_term term = qr_read_u64(&state);

		found = first <= index ? term : found;
	}
	return state.failed ? 0 : found;
}

bool tool_members_read_entry(struct qr_configuration *configuration,
			     const struct store_entry *entry, const uint8_t *bytes)
{
	const struct qr_span payload = {bytes + STORE_ENTRY_HEADER_BYTES, entry->payload_bytes};
	struct qr_configuration found;

	if (entry->kind != QR_ENTRY_CONFIGURATION ||
	    store_configuration_decode(payload, &found) != QR_OK)
		return false;
	*configuration = found;
	return true;
}
