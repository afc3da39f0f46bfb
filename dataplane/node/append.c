/*
 * The leader takes records.
 *
 * A chunk that intake.c admits has its sizes and its own checksum checked, and is then copied
 * into the open entry at the tail of the log window. The entry closes when the burst is drained and
 * the disk can take another write (core.c), or here when it is full. There is no timer: a lone
 * record leaves at once, and under load the batch is what arrived during the last write.
 *
 * A chunk enters the appended view of the sessions when it enters the open entry. Should the entry
 * be dropped (leadership lost), the view is taken back with it; nobody was told anything.
 *
 * Bytes of a client are never trusted: every length is checked against what has arrived, and what
 * is refused is answered with the reason.
 */
#include "dataplane/node/append.h"
#include "dataplane/node/internal.h"
#include "dataplane/node/probe.h"
#include "dataplane/node/reader.h"

#include "consensus/base/crc.h"
#include "consensus/wire/control.h"
#include "consensus/wire/record.h"

#define EXPIRED_AT_ONCE 16 /* sessions whose clients have left, in one entry */

/* ---- refusals ---- */

static bool is_control_log(const struct dp_group *group)
{
	return group->config.group == WIRE_CONTROL_GROUP;
}

/** @param is_urgent  the entry may use the reserve, which full followers have too. */
static enum qr_error refusal(const struct dp_core *core, const struct dp_group *group,
			     bool is_urgent)
{
	enum qr_error error = dp_group_leader_refusal(group);

	if (error != QR_OK)
		return error;
	if (core->stopping || group->wants_noop || !qr_replica_can_propose(group->replica))
		return QR_BUSY;
	if (group->partition->close_index != 0)
		return QR_BUSY; /* until the close entry is committed or cut off */
	return is_urgent || dp_room_in_quorum(core, group) ? QR_OK : QR_NO_SPACE;
}

enum qr_error dp_append_refusal(const struct dp_core *core, const struct dp_group *group)
{
	/* Only the whole body shows whether a chunk is urgent: see add_control_chunk. */
	return refusal(core, group, is_control_log(group));
}

/* ---- entries ---- */

static void stop_reading_time(struct dp_group *group)
{
	if (group->time_reader != NULL)
		dp_reader_release(group->time_reader);
	group->time_reader = NULL;
}

/** Of the last entry, from the disk. @return false: it has not come yet. */
static bool read_last_time(struct dp_core *core, struct dp_group *group)
{
	bool waits = core->now_ns - group->tenure_ns < core->config.election_timeout_ns;
	enum qr_error error = QR_AGAIN;

	if (group->time_reader == NULL) {
		group->time_reader = dp_reader_acquire(core, group);
		if (group->time_reader != NULL) {
			store_reader_start_index(group->time_reader->reader, group->log,
						 store_log_last(group->log),
						 dp_reader_tag(core, group->time_reader));
		}
	}
	if (group->time_reader != NULL)
		error = dp_reader_peek(group->time_reader);
	if (error == QR_AGAIN && waits)
		return false;
	if (error == QR_OK)
		group->last_time_ns = store_entry_time(group->time_reader->bytes.data);
	stop_reading_time(group);
	return error == QR_OK || !waits; /* a device that fails once may answer the next time */
}

/**
 * A new leader learns when the last entry was closed, as its own must not be older. After a start
 * only the disk may know. @return false: later.
 */
static bool learn_last_time(struct dp_core *core, struct dp_group *group)
{
	qr_index last = store_log_last(group->log);

	group->last_time_ns = store_log_time(group->log, last);
	if (group->last_time_ns == 0 && group->partition->applied == last)
		group->last_time_ns = group->partition->applied_time_ns;
	return last == 0 || group->last_time_ns != 0 || read_last_time(core, group);
}

/** The agreed time, and never before that of the entry in front: also of another leader's. */
static uint64_t stamp(const struct dp_core *core, struct dp_group *group)
{
	uint64_t time_ns = dp_clock_stamp(core);

	if (time_ns > group->last_time_ns)
		group->last_time_ns = time_ns;
	return group->last_time_ns;
}

static void propose(struct dp_core *core, struct dp_group *group)
{
	uint32_t records = group->open_records;
	struct store_entry entry =
		store_entry_close(group->log, records, group->status->commit, stamp(core, group));
	struct dp_times *times = &group->times[entry.index % DP_TIMES];
	struct qr_event event = {.kind = QR_EVENT_PROPOSE, .propose.kind = entry.kind};

	QR_ASSERT(entry.index == group->status->last + 1);
	dp_partition_append_own(group->partition, &entry, dp_group_payload(group, entry.index));
	if (entry.kind == QR_ENTRY_CONFIGURATION)
		event.propose.configuration = &group->partition->membership.configuration;
	times->opened_ns = group->opened_ns;
	times->closed_ns = core->now_ns;
	group->open_records = 0;
	core->stats.entries_closed++;
	dp_replicate_grew(core, group, STORE_ENTRY_HEADER_BYTES + entry.payload_bytes);
	if (entry.kind == QR_ENTRY_DATA) {
		qr_histogram_record(&core->stats.stages[WIRE_STAGE_BATCH],
				    core->now_ns - group->opened_ns);
		DP_PROBE_BATCH(entry.group, entry.index, records, core->now_ns - group->opened_ns);
	}
	dp_group_step(core, group, &event);
}

void dp_append_close(struct dp_core *core, struct dp_group *group)
{
	if (!store_entry_is_open(group->log))
		return;
	if (qr_replica_can_propose(group->replica)) {
		propose(core, group);
		return;
	}
	/* Leadership is being handed over: the clients ask the next leader. */
	store_entry_drop(group->log);
	group->open_records = 0;
	dp_partition_truncate(group->partition, store_log_last(group->log));
}

static enum qr_error open_entry_as(struct dp_core *core, struct dp_group *group,
				   enum qr_entry_kind kind, uint32_t room_bytes, bool is_urgent)
{
	qr_term term = group->status->term;
	qr_block blocks = qr_blocks_for((uint64_t)STORE_ENTRY_HEADER_BYTES + room_bytes);
	enum qr_error error = QR_BUSY;

	dp_rest_wake(core, group);
	/* The entry may have to skip the rest of a stride, which is then shorter than the entry. */
	if (dp_window_claim(core, group, store_log_tail(group->log) + 2 * blocks - 1)) {
		error = is_urgent ? store_entry_open_urgent(group->log, term, kind, room_bytes)
				  : store_entry_open(group->log, term, kind, room_bytes);
	}
	group->opened_ns = core->now_ns;
	group->open_records = 0;
	return error;
}

static enum qr_error open_entry(struct dp_core *core, struct dp_group *group,
				enum qr_entry_kind kind, uint32_t room_bytes)
{
	return open_entry_as(core, group, kind, room_bytes, false);
}

void dp_append_noop(struct dp_core *core, struct dp_group *group)
{
	QR_ASSERT(group->status->role == QR_ROLE_LEADER);
	if (!learn_last_time(core, group))
		return;
	if (open_entry(core, group, QR_ENTRY_NOOP, 0) != QR_OK)
		return; /* the window is full of what the last leader left: next turn */
	group->wants_noop = false;
	propose(core, group);
}

enum qr_error dp_append_trim(struct dp_core *core, struct dp_group *group,
			     const struct store_start *start)
{
	enum qr_error error;

	dp_append_close(core, group);
	error = open_entry(core, group, QR_ENTRY_TRIM, STORE_TRIM_BYTES);
	if (error != QR_OK)
		return error;
	store_trim_encode(store_entry_take(group->log, STORE_TRIM_BYTES), start);
	store_entry_raise_format(group->log, dp_format_of_trim(core, group));
	propose(core, group);
	return QR_OK;
}

enum qr_error dp_append_closure(struct dp_core *core, struct dp_group *group)
{
	enum qr_error error;

	dp_append_close(core, group);
	error = open_entry(core, group, QR_ENTRY_CLOSE, 0);
	if (error != QR_OK)
		return error;
	store_entry_raise_format(group->log, STORE_FORMAT_CLOSABLE);
	propose(core, group);
	return QR_OK;
}

enum qr_error dp_append_configuration(struct dp_core *core, struct dp_group *group,
				      const struct qr_configuration *configuration)
{
	enum qr_error error;

	dp_append_close(core, group);
	if (!qr_replica_can_change(group->replica))
		return QR_BUSY;
	error = open_entry(core, group, QR_ENTRY_CONFIGURATION, STORE_CONFIGURATION_BYTES);
	if (error != QR_OK)
		return error;
	store_configuration_encode(store_entry_take(group->log, STORE_CONFIGURATION_BYTES),
				   configuration);
	propose(core, group);
	if (dp_group_is_leader(group))
		dp_replicate_members(core, group);
	return QR_OK;
}

void dp_append_leave(struct dp_core *core, struct dp_group *group)
{
	const struct qr_configuration *joint = &group->status->configuration;
	struct qr_configuration left;

	if (!qr_replica_can_change(group->replica) || !qr_configuration_is_joint(joint)) {
		group->wants_leave = false; /* consensus says so again */
		return;
	}
	left = qr_configuration_left(joint);
	if (dp_append_configuration(core, group, &left) == QR_OK)
		group->wants_leave = false; /* else the window is full: next turn */
}

/* ---- sessions ---- */

static void session_reply(struct dp_core *core, const struct dp_group *group,
			  const uint64_t nonce[2], enum qr_error status, struct dp_address to)
{
	struct dp_reply *reply = dp_reply_post(core, DP_REPLY_SESSION, group->config.group, to);
	uint32_t row = dp_sessions_find_nonce(group->sessions, nonce);

	if (reply == NULL)
		return;
	QR_ASSERT(status != QR_OK || row != DP_SESSION_NONE);
	reply->session = (struct wire_session_reply){
		.nonce = {nonce[0], nonce[1]},
		.status = status,
		.leader = status == QR_NOT_LEADER ? group->status->leader : 0,
		.retry_us = status == QR_BUSY ? DP_BUSY_RETRY_US : 0,
		.session = status == QR_OK ? dp_sessions_id(group->sessions, row) : 0,
		.window_chunks = WIRE_WINDOW_CHUNKS,
		.record_max_bytes = core->config.record_max_bytes,
		.chunk_max_bytes = core->config.entry_max_bytes,
	};
}

/** @return NULL: too many wait; the client asks again, and finds its session. */
static struct dp_open *remember_open(struct dp_core *core, struct dp_group *group,
				     const uint64_t nonce[2], struct dp_address from)
{
	struct dp_open *free = NULL;

	for (uint32_t o = 0; o < DP_OPENS_MAX; o++) {
		struct dp_open *open = &core->opens[o];

		if (!open->used) {
			free = free == NULL ? open : free;
		} else if (open->group == group && open->nonce[0] == nonce[0] &&
			   open->nonce[1] == nonce[1]) {
			open->to = from;
			return open;
		}
	}
	if (free != NULL) {
		*free = (struct dp_open){
			.used = true, .group = group, .to = from, .nonce = {nonce[0], nonce[1]}};
	}
	return free;
}

/** The open entry, as it would be if it were closed now. */
static struct dp_session_entry open_place(const struct dp_group *group)
{
	return (struct dp_session_entry){.index = store_entry_index(group->log),
					 .commit = group->status->commit};
}

static void put_change(struct dp_core *core, struct dp_group *group,
		       const struct store_session_change *change)
{
	bool belongs;

	store_session_change_encode(store_entry_take(group->log, STORE_SESSION_CHANGE_BYTES),
				    change);
	belongs = dp_sessions_apply_change(group->sessions, open_place(group), change);
	QR_ASSERT(belongs);
	if (change->op == STORE_SESSION_OPEN) {
		dp_sessions_note_heard(group->sessions,
				       dp_sessions_find(group->sessions, change->session),
				       core->now_ns);
	}
}

/** The leader before this one may have heard its client just now. */
static bool may_be_in_use(const struct dp_core *core, const struct dp_group *group, uint32_t row)
{
	return core->now_ns - group->tenure_ns < WIRE_SESSION_QUIET_MS * 1000000ull &&
	       dp_sessions_expected(group->sessions, row) != 0 &&
	       !dp_sessions_has_left(group->sessions, row);
}

/**
 * The session that must go for a new one.
 * Errors: QR_BUSY  expiries are to be committed first, or all clients have been heard just now.
 */
static enum qr_error find_victim(const struct dp_core *core, const struct dp_group *group,
				 uint64_t *ret_session)
{
	uint32_t quiet;

	*ret_session = 0;
	if (!dp_sessions_is_full(group->sessions))
		return QR_OK;
	quiet = dp_sessions_quiet(group->sessions, core->now_ns);
	if (quiet == DP_SESSION_NONE || may_be_in_use(core, group, quiet) ||
	    dp_sessions_expiring(group->sessions) >= DP_SESSIONS_EXPIRING_MAX)
		return QR_BUSY;
	*ret_session = dp_sessions_id(group->sessions, quiet);
	return QR_OK;
}

/** An entry that opens the session, and expires another one when the table is full. */
static enum qr_error append_open(struct dp_core *core, struct dp_group *group,
				 const uint64_t nonce[2])
{
	struct store_session_change open = {.op = STORE_SESSION_OPEN,
					    .nonce = {nonce[0], nonce[1]}};
	struct store_session_change expire = {.op = STORE_SESSION_EXPIRE};
	enum qr_error error = find_victim(core, group, &expire.session);

	if (error != QR_OK)
		return error;
	dp_append_close(core, group);
	error = open_entry_as(core, group, QR_ENTRY_SESSION, 2 * STORE_SESSION_CHANGE_BYTES,
			      is_control_log(group));
	if (error != QR_OK)
		return error;
	if (expire.session != 0)
		put_change(core, group, &expire);
	open.session = store_entry_index(group->log) << STORE_SESSION_NUMBER_BITS;
	put_change(core, group, &open);
	propose(core, group);
	return QR_OK;
}

/** A session whose client has left; or DP_SESSION_NONE. */
static uint32_t find_left(const struct dp_group *group)
{
	uint32_t first = dp_sessions_oldest(group->sessions);

	return first != DP_SESSION_NONE && dp_sessions_has_left(group->sessions, first)
		       ? first
		       : DP_SESSION_NONE;
}

void dp_append_expiries(struct dp_core *core, struct dp_group *group)
{
	struct store_session_change expire = {.op = STORE_SESSION_EXPIRE};
	uint32_t row;

	if (group->partition->close_index != 0) {
		group->wants_expiries = false;
		return;
	}
	/* First what is cheap: a full disk may refuse them for hours, in each turn. */
	if (refusal(core, group, false) != QR_OK ||
	    dp_sessions_expiring(group->sessions) + EXPIRED_AT_ONCE > DP_SESSIONS_EXPIRING_MAX)
		return;
	row = find_left(group);
	group->wants_expiries = row != DP_SESSION_NONE;
	if (row == DP_SESSION_NONE)
		return;
	dp_append_close(core, group);
	if (open_entry(core, group, QR_ENTRY_SESSION,
		       EXPIRED_AT_ONCE * STORE_SESSION_CHANGE_BYTES) != QR_OK)
		return;
	for (uint32_t e = 0; e < EXPIRED_AT_ONCE && row != DP_SESSION_NONE; e++) {
		expire.session = dp_sessions_id(group->sessions, row);
		put_change(core, group, &expire);
		row = find_left(group);
	}
	group->wants_expiries = row != DP_SESSION_NONE;
	propose(core, group);
}

/**
 * A client says that nothing comes after this sequence. It does not wait for an answer. What it has
 * not got an answer for may be in the log or not, as it knows; a late copy of it is refused from
 * now on.
 */
void dp_append_end(struct dp_group *group, const struct wire_chunk *chunk)
{
	uint32_t row = dp_sessions_find_owned(group->sessions, chunk->session, chunk->owner);

	if (!dp_group_is_leader(group) || row == DP_SESSION_NONE ||
	    chunk->sequence < dp_sessions_expected(group->sessions, row))
		return;
	dp_sessions_note_left(group->sessions, row);
	group->wants_expiries = true;
	dp_group_touch(group);
}

void dp_append_session(struct dp_core *core, struct dp_group *group,
		       const struct wire_session_open *open, struct dp_address from)
{
	/* An urgent record of the control log may need a new session. */
	enum qr_error error = refusal(core, group, is_control_log(group));
	struct dp_open *waiting;
	uint32_t row;

	/* Tickets come with the channel; one in this message has always been refused. */
	if (error == QR_OK && open->ticket.size_bytes != 0)
		error = QR_DENIED;
	if (error != QR_OK) {
		session_reply(core, group, open->nonce, error, from);
		return;
	}
	row = dp_sessions_find_nonce(group->sessions, open->nonce);
	if (row != DP_SESSION_NONE && dp_sessions_is_open_committed(group->sessions, row)) {
		dp_sessions_note_heard(group->sessions, row, core->now_ns);
		session_reply(core, group, open->nonce, QR_OK, from);
		return;
	}
	waiting = remember_open(core, group, open->nonce, from);
	if (row != DP_SESSION_NONE)
		return; /* in the log: the answer comes with the commit */
	error = append_open(core, group, open->nonce);
	if (error == QR_OK)
		return;
	session_reply(core, group, open->nonce, error, from);
	if (waiting != NULL)
		waiting->used = false;
}

void dp_append_sessions_committed(struct dp_core *core, struct dp_group *group)
{
	for (uint32_t o = 0; o < DP_OPENS_MAX; o++) {
		struct dp_open *open = &core->opens[o];
		uint32_t row;

		if (!open->used || open->group != group)
			continue;
		row = dp_sessions_find_nonce(group->sessions, open->nonce);
		if (row == DP_SESSION_NONE || !dp_sessions_is_open_committed(group->sessions, row))
			continue;
		open->used = false;
		session_reply(core, group, open->nonce, QR_OK, open->to);
	}
}

void dp_append_lost(struct dp_core *core, struct dp_group *group)
{
	stop_reading_time(group);
	group->last_time_ns = 0;
	group->open_records = 0;
	dp_sessions_drop_replies(group->sessions);
	dp_parts_forget(&core->parts, group->config.group);
	for (uint32_t o = 0; o < DP_OPENS_MAX; o++) {
		struct dp_open *open = &core->opens[o];

		if (!open->used || open->group != group)
			continue;
		open->used = false;
		session_reply(core, group, open->nonce, QR_NOT_LEADER, open->to);
	}
}

/* ---- chunks ---- */

/** Native records: as many as were announced, each within its bounds, nothing behind them. */
static enum qr_error check_records(const struct dp_core *core, const struct wire_chunk *chunk,
				   const uint8_t *body)
{
	struct qr_reader reader = qr_reader_over(body, chunk->total_bytes);

	if (chunk->kind == WIRE_CHUNK_OPAQUE)
		return QR_OK;
	for (uint32_t r = 0; r < chunk->count; r++) {
		uint32_t size_bytes = qr_read_u32(&reader);

		if (size_bytes > core->config.record_max_bytes)
			return QR_TOO_LARGE;
		if (qr_read_bytes(&reader, size_bytes) == NULL)
			return QR_MALFORMED;
	}
	return qr_reader_left(&reader) == 0 ? QR_OK : QR_MALFORMED;
}

/** The attributes of records that check_records has accepted. */
static enum qr_error check_attributes(const struct wire_chunk *chunk, const uint8_t *body)
{
	struct qr_reader reader = qr_reader_over(body, chunk->total_bytes);
	struct wire_record record;
	enum qr_error error;

	while ((error = wire_record_next(&reader, true, &record)) == QR_OK)
		continue;
	return error == QR_AGAIN ? QR_OK : error;
}

enum qr_error dp_append_check(const struct dp_core *core, const struct wire_chunk *chunk,
			      const uint8_t *body)
{
	enum qr_error error;

	QR_ASSERT(chunk->count != 0);
	if (qr_crc32c(0, body, chunk->total_bytes) != chunk->crc)
		return QR_CHECKSUM;
	error = check_records(core, chunk, body);
	if (error == QR_OK && chunk->kind == WIRE_CHUNK_ATTRIBUTED)
		error = check_attributes(chunk, body);
	return error;
}

/** Make sure that the open entry has room for a chunk, its bytes and the count of its records. */
static enum qr_error make_room(struct dp_core *core, struct dp_group *group,
			       const struct wire_chunk *chunk, bool is_urgent)
{
	uint32_t need_bytes = store_chunk_bytes(chunk->total_bytes);

	if (store_entry_is_open(group->log)) {
		uint64_t used_bytes = (uint64_t)store_entry_used(group->log) + need_bytes;
		qr_block blocks = qr_blocks_for(STORE_ENTRY_HEADER_BYTES + used_bytes);
		bool fits = need_bytes <= store_entry_room(group->log) &&
			    used_bytes <= core->config.entry_max_bytes &&
			    chunk->count <= UINT32_MAX - group->open_records &&
			    dp_window_has_room(core, group, store_log_tail(group->log) + blocks);

		if (fits)
			return QR_OK;
		dp_append_close(core, group);
	}
	return open_entry_as(core, group, QR_ENTRY_DATA, need_bytes, is_urgent);
}

static void copy_chunk(struct dp_group *group, const struct wire_chunk *chunk, const uint8_t *body)
{
	uint32_t whole_bytes = store_chunk_bytes(chunk->total_bytes);
	uint8_t *to = store_entry_take(group->log, whole_bytes);
	struct store_chunk stored = {
		.session = chunk->session,
		.sequence = chunk->sequence,
		.count = chunk->count,
		.body_bytes = chunk->total_bytes,
		.crc = chunk->crc,
		.kind = (uint8_t)chunk->kind,
		.time_ns = chunk->time_ns,
	};
	qr_offset offset = store_log_end(group->log) + group->open_records;
	uint32_t used_bytes = STORE_CHUNK_HEADER_BYTES + chunk->total_bytes;
	bool belongs;

	store_chunk_encode(to, &stored);
	memcpy(to + STORE_CHUNK_HEADER_BYTES, body, chunk->total_bytes);
	memset(to + used_bytes, 0, whole_bytes - used_bytes);
	if (chunk->kind == WIRE_CHUNK_ATTRIBUTED)
		store_entry_raise_format(group->log, STORE_FORMAT_ATTRIBUTED);
	belongs = dp_sessions_apply_chunk(group->sessions, open_place(group), &stored, offset);
	QR_ASSERT(belongs);
	group->open_records += chunk->count;
}

static enum qr_error add_chunk(struct dp_core *core, struct dp_group *group,
			       const struct wire_chunk *chunk, const uint8_t *body, bool is_urgent)
{
	enum qr_error error = make_room(core, group, chunk, is_urgent);

	if (error == QR_OK)
		copy_chunk(group, chunk, body);
	return error;
}

/** The first record of a checked chunk. Daemons write no other kind, so those give no bytes. */
static struct qr_span first_record(const struct wire_chunk *chunk, const uint8_t *body)
{
	struct qr_reader reader = qr_reader_over(body, chunk->total_bytes);
	uint32_t size_bytes = chunk->kind == WIRE_CHUNK_RECORDS ? qr_read_u32(&reader) : 0;

	return (struct qr_span){qr_read_bytes(&reader, size_bytes), size_bytes};
}

/** As add_chunk, and obey the prefix of the chunk's first record (consensus/wire/control.h). */
static enum qr_error add_control_chunk(struct dp_core *core, struct dp_group *group,
				       const struct wire_chunk *chunk, const uint8_t *body)
{
	struct qr_span record = first_record(chunk, body);
	bool is_urgent = wire_control_is_urgent(record);
	enum qr_error error = refusal(core, group, is_urgent);
	struct wire_piece piece;

	if (error == QR_OK)
		error = add_chunk(core, group, chunk, body, is_urgent);
	if (error != QR_OK)
		return error;
	if (is_urgent) /* no ordinary chunk may follow it into the reserve */
		dp_append_close(core, group);
	/* The base is committed already. A daemon rereads the last record of its state. */
	if (wire_piece_parse(record.data, record.size_bytes, &piece) && piece.is_last &&
	    piece.base.next > 0 && piece.at.next <= store_log_end(group->log))
		group->needed_offset = piece.base.next - 1;
	return QR_OK;
}

enum qr_error dp_append_chunk(struct dp_core *core, struct dp_group *group,
			      const struct wire_chunk *chunk, const uint8_t *body)
{
	enum qr_error error = is_control_log(group) ? add_control_chunk(core, group, chunk, body)
						    : add_chunk(core, group, chunk, body, false);

	if (error == QR_OK)
		dp_group_touch(group);
	return error;
}
