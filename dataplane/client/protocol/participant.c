/*
 * A transactor's participant: it owns a producer, and the records that are staged for it. Parts and
 * their marks go through that one session, so they arrive in order.
 *
 * Invariants: the chunks of one part never change sessions. A part is forgotten only when the marks
 * of all its participants are durable. Whatever a participant gives up, the resolvers finish.
 */
#include "dataplane/client/protocol/participant.h"

#include "dataplane/client/protocol/internal.h"

#define FORGET_NS 20000000u /* for the next transaction to come and carry the news */
#define NOT_SENT UINT64_MAX

/* ---- the session ---- */

static bool is_of_transaction(const struct dp_participant *participant, uint64_t sequence)
{
	return participant->is_enlisted && participant->has_chunks &&
	       sequence >= participant->first_sequence;
}

static bool keeps_key(const struct dp_participant *participant)
{
	const struct dp_transactor *transactor = participant->transactor;

	return transactor->key.member != 0 && participant == transactor->participants[0];
}

static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	struct dp_participant *participant = context;

	if (error != QR_OK)
		return; /* the transactor's turn looks for producers that have ended */
	for (uint32_t k = 0; k < participant->kept_count; k++)
		participant->kept[k].is_marked |= participant->kept[k].mark_end == sequence + count;
	if (!is_of_transaction(participant, sequence))
		return;
	offset &= ~WIRE_PART_ANSWER;
	if ((offset & WIRE_PART_REFUSED) != 0) {
		offset &= ~WIRE_PART_REFUSED;
		if (keeps_key(participant) && sequence == participant->first_sequence)
			participant->transactor->key_refusal = (enum qr_error)offset;
		participant->has_refused = true;
		dp_transactor_note_failure(participant, offset != QR_OK && offset != QR_AGAIN &&
									offset < QR_ERROR_COUNT
								? (enum qr_error)offset
								: QR_ABORTED);
		return;
	}
	participant->has_joined = true;
	if (count > 1 && participant->transactor->config.on_stored != NULL)
		participant->transactor->config.on_stored(participant, offset, count - 1);
	if (count > 1 && participant->first_offset == WIRE_ANY_OFFSET)
		participant->first_offset = offset;
	participant->has_voted = sequence + count == participant->prepare_end;
}

static uint32_t staged_max_bytes(const struct dp_transactor_config *transactor,
				 const struct dp_participant_config *config)
{
	return transactor->stream_bytes + DP_PREFIX_BYTES + config->record_max_bytes + 1;
}

static struct dp_producer_config producer_config(const struct dp_transactor_config *transactor,
						 const struct dp_participant_config *config)
{
	uint32_t chunk_max_bytes =
		config->record_max_bytes + WIRE_PART_CHUNK_BYTES + WIRE_PART_HEADER_MAX + 8;

	return (struct dp_producer_config){
		.group = config->group,
		.replicas = config->replicas,
		.leader = config->leader,
		.buffer_bytes = (2 * chunk_max_bytes + 7) & ~7u,
		.window_chunks = WIRE_WINDOW_CHUNKS,
		.shares_path = config->shares_path,
		.record_max_bytes = chunk_max_bytes,
		.timeout_ns = transactor->timeout_ns,
		.on_done = on_done,
	};
}

struct dp_participant *dp_participant_create(struct qr_arena *arena,
					     struct dp_transactor *transactor,
					     const struct dp_participant_config *config)
{
	struct dp_participant *participant = qr_arena_take(arena, sizeof(*participant), 64);
	uint8_t *staged = qr_arena_take(arena, staged_max_bytes(&transactor->config, config), 64);
	struct dp_producer *producer = qr_arena_take(arena, sizeof(*producer), 64);
	uint8_t *ring =
		qr_arena_take(arena, producer_config(&transactor->config, config).buffer_bytes, 64);

	if (participant != NULL) {
		*participant = (struct dp_participant){.transactor = transactor,
						       .config = *config,
						       .staged = staged,
						       .producer = producer,
						       .ring = ring};
	}
	return participant;
}

static void drop_kept(struct dp_participant *participant, uint32_t position)
{
	QR_ASSERT(position < participant->kept_count);
	participant->kept_count--;
	memmove(&participant->kept[position], &participant->kept[position + 1],
		(participant->kept_count - position) * sizeof(participant->kept[0]));
}

/** The oldest kept part loses its mark. No participant may then forget that transaction. */
static void abandon_oldest(struct dp_participant *participant)
{
	const uint64_t number = participant->kept[0].number;

	if (number < dp_participant_unmarked(participant)) {
		drop_kept(participant, 0);
		return;
	}
	for (struct dp_participant *other = participant->transactor->active; other != NULL;
	     other = other->next_active) {
		for (uint32_t k = other->kept_count; k-- > 0;) {
			if (other->kept[k].number == number)
				drop_kept(other, k);
		}
	}
}

void dp_participant_disconnect(struct dp_participant *participant)
{
	while (participant->kept_count != 0)
		abandon_oldest(participant);
	participant->owed.number = 0;
	if (!participant->has_session)
		return;
	participant->config.leader = dp_producer_leader(participant->producer);
	participant->config.replicas = participant->producer->route.replicas;
	dp_producer_remove(participant->producer);
	participant->has_session = false;
}

void dp_participant_remove(struct dp_participant *participant)
{
	struct dp_participant **link = &participant->transactor->active;

	QR_ASSERT(!participant->is_enlisted);
	dp_participant_disconnect(participant);
	while (*link != NULL && *link != participant)
		link = &(*link)->next_active;
	if (*link != NULL)
		*link = participant->next_active;
}

void dp_participant_activate(struct dp_participant *participant)
{
	if (participant->is_active)
		return;
	participant->is_active = true;
	participant->next_active = participant->transactor->active;
	participant->transactor->active = participant;
}

static bool may_be_guest(const struct dp_participant *participant)
{
	return participant->record_count == 0 && participant->expected == WIRE_ANY_OFFSET &&
	       participant->fence_epoch == 0 && participant != participant->transactor->keeper;
}

/** A key's home may still get records, so it becomes a guest only after a fence has refused it. */
static bool must_pass_fence(const struct dp_participant *participant, enum qr_error error)
{
	return error == QR_FENCED && keeps_key(participant) && may_be_guest(participant) &&
	       !participant->producer->config.is_guest;
}

static bool suits(const struct dp_participant *participant)
{
	const struct dp_producer_config *config = &participant->producer->config;

	return dp_producer_error(participant->producer) == QR_OK &&
	       config->transactor == participant->transactor->id.transactor &&
	       config->fence.epoch == participant->fence_epoch &&
	       (!config->is_guest || may_be_guest(participant));
}

static void open_session(struct dp_participant *participant, bool is_guest)
{
	struct dp_transactor *transactor = participant->transactor;
	struct dp_producer_config config =
		producer_config(&transactor->config, &participant->config);

	QR_ASSERT(!participant->has_session);
	config.context = participant;
	config.transactor = transactor->id.transactor;
	config.is_guest = is_guest;
	if (participant->fence_epoch != 0)
		config.fence = (struct dp_fence_claim){WIRE_FENCING_HOLD, participant->fence_epoch};
	participant->has_session = dp_producer_init(participant->producer, participant->ring,
						    transactor->client, &config);
	participant->is_bound = true;
	if (!participant->has_session)
		dp_transactor_note_failure(participant, QR_NO_MEMORY);
}

/** True if the transaction cannot move to another session of this participant. */
static bool is_fixed(const struct dp_participant *participant)
{
	const struct dp_transactor *transactor = participant->transactor;

	return participant->has_chunks || transactor->phase == DP_TRANSACTOR_PREPARING ||
	       (transactor->is_pinned && participant == transactor->participants[0]);
}

bool dp_participant_is_guest(const struct dp_participant *participant)
{
	return is_fixed(participant) && participant->producer->config.is_guest;
}

bool dp_participant_connect(struct dp_participant *participant)
{
	enum qr_error error =
		participant->has_session ? dp_producer_error(participant->producer) : QR_OK;
	bool passes_fence = must_pass_fence(participant, error);

	if (participant->has_session && suits(participant))
		return dp_producer_is_open(participant->producer);
	if (is_fixed(participant) || (participant->is_bound && error != QR_OK && !passes_fence)) {
		dp_transactor_note_failure(participant, error != QR_OK ? error : QR_ABORTED);
		return false;
	}
	dp_participant_disconnect(participant);
	open_session(participant,
		     keeps_key(participant) ? passes_fence : may_be_guest(participant));
	return false;
}

/* ---- chunks ---- */

uint64_t dp_participant_unmarked(const struct dp_participant *participant)
{
	for (uint32_t k = 0; k < participant->kept_count; k++) {
		if (!participant->kept[k].is_marked)
			return participant->kept[k].number;
	}
	return UINT64_MAX;
}

static uint32_t count_forgettable(const struct dp_participant *participant)
{
	uint32_t count = 0;

	while (count < participant->kept_count &&
	       participant->kept[count].number < participant->transactor->unmarked)
		count++;
	return count;
}

/** Queue a chunk, which also carries what can be forgotten. Returns false if there is no room. */
static bool queue(struct dp_participant *participant, struct wire_part *header,
		  struct qr_span records, uint32_t count)
{
	uint8_t bytes[WIRE_PART_HEADER_MAX];
	struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
	uint64_t max_bytes = participant->config.log_max_bytes != 0
				     ? participant->config.log_max_bytes
				     : participant->producer->node_max_bytes;
	enum qr_error error;

	QR_ASSERT(participant->has_session);
	header->forget_count = count_forgettable(participant);
	for (uint32_t f = 0; f < header->forget_count; f++)
		header->forgets[f] = participant->kept[f].number;
	wire_put_part(&writer, header);
	QR_ASSERT(!writer.failed);
	max_bytes += qr_writer_size(&writer) + DP_PREFIX_BYTES + 1;
	dp_producer_allow(participant->producer, (uint32_t)qr_earlier(max_bytes, UINT32_MAX));
	error = dp_producer_append_part(participant->producer,
					(struct qr_span){bytes, qr_writer_size(&writer)}, records,
					count);
	if (error == QR_TOO_LARGE && header->op <= WIRE_PART_PREPARE)
		dp_transactor_note_failure(participant, error);
	for (uint32_t f = 0; error == QR_OK && f < header->forget_count; f++)
		drop_kept(participant, 0);
	return error == QR_OK;
}

static bool queue_mark(struct dp_participant *participant)
{
	struct wire_part header = {
		.id = participant->owed,
		.op = participant->owes_commit ? WIRE_PART_COMMIT : WIRE_PART_ABORT,
		.expected = WIRE_ANY_OFFSET,
	};

	if (participant->owed.number == 0)
		return true;
	if (!queue(participant, &header, (struct qr_span){0}, 0))
		return false;
	for (uint32_t k = 0; k < participant->kept_count; k++) {
		if (participant->kept[k].mark_end == NOT_SENT)
			participant->kept[k].mark_end = participant->producer->next_sequence;
	}
	participant->owed.number = 0;
	return true;
}

/** The staged records of the next chunk: at least one, if there are any. */
static struct qr_span next_records(const struct dp_participant *participant, uint32_t *ret_count)
{
	uint32_t room = participant->producer->chunk_max_bytes;
	const uint8_t *first = participant->staged + participant->staged_at;
	struct qr_reader reader =
		qr_reader_over(first, participant->staged_end - participant->staged_at);
	struct qr_span records = {first, 0};

	QR_ASSERT(participant->staged_at <= participant->staged_end);
	room = room < WIRE_PART_CHUNK_BYTES ? room : WIRE_PART_CHUNK_BYTES;
	*ret_count = 0;
	while (qr_reader_left(&reader) != 0) {
		(void)qr_read_bytes(&reader, qr_read_u32(&reader));
		if (*ret_count != 0 && (size_t)(reader.at - first) + WIRE_PART_HEADER_MAX > room)
			break;
		records.size_bytes = (size_t)(reader.at - first);
		++*ret_count;
	}
	return records;
}

static bool queue_records(struct dp_participant *participant, bool prepares)
{
	struct dp_transactor *transactor = participant->transactor;
	uint32_t groups[WIRE_PARTICIPANTS_MAX];
	uint64_t sequence = participant->producer->next_sequence;
	uint32_t count;
	struct qr_span records = next_records(participant, &count);
	bool is_last =
		prepares && participant->staged_at + records.size_bytes == participant->staged_end;
	struct wire_part header = {
		.id = transactor->id,
		.op = is_last ? WIRE_PART_PREPARE : WIRE_PART_ADD,
		.is_first = !participant->has_chunks,
		.timeout_ms = prepares ? 0 : transactor->config.open_timeout_ms,
		.expected = participant->has_chunks ? WIRE_ANY_OFFSET : participant->expected,
		.offset = participant->claim,
	};

	QR_ASSERT(participant->owed.number == 0);
	QR_ASSERT(participant->prepare_end == 0);
	QR_ASSERT(records.size_bytes <= transactor->staged_bytes);
	if (participant == transactor->keeper)
		header.holder = transactor->holder;
	if (header.is_first && keeps_key(participant))
		header.holder = transactor->key;
	if (is_last && participant == transactor->participants[0]) {
		for (uint32_t p = 1; p < transactor->count; p++)
			groups[p - 1] = htole32(transactor->participants[p]->config.group);
		header.participants = (struct qr_span){(const uint8_t *)groups,
						       (transactor->count - 1) * sizeof(groups[0])};
	}
	if (!queue(participant, &header, records, count))
		return false;
	if (!participant->has_chunks)
		participant->first_sequence = sequence;
	participant->has_chunks = true;
	participant->prepare_end = is_last ? participant->producer->next_sequence : 0;
	participant->staged_at += (uint32_t)records.size_bytes;
	transactor->staged_bytes -= (uint32_t)records.size_bytes;
	return true;
}

void dp_participant_send(struct dp_participant *participant, bool prepares)
{
	const struct dp_participant *home = participant->transactor->participants[0];

	/*
	 * The home gets the first chunk, even without records. That ties the transaction to the
	 * session that a resolver expires when it finds another part and none at the home.
	 */
	if (!queue_mark(participant) || (participant != home && !home->has_chunks))
		return;
	/* A repeat must not even leave aborted records, which uncommitted readers would get. */
	if (participant != home && keeps_key(home) && !home->has_joined)
		return;
	while (participant->prepare_end == 0 &&
	       (prepares || participant->staged_at != participant->staged_end ||
		!home->has_chunks) &&
	       queue_records(participant, prepares))
		continue;
	if (participant->staged_at == participant->staged_end)
		participant->staged_at = participant->staged_end = 0;
}

/* ---- after the outcome ---- */

void dp_participant_owe(struct dp_participant *participant, bool commits)
{
	struct dp_transactor *transactor = participant->transactor;

	if (!participant->has_chunks)
		return;
	QR_ASSERT(participant->owed.number == 0); /* a part follows the earlier mark */
	participant->owed = transactor->id;
	participant->owes_commit = commits;
	if (!commits)
		return;
	if (participant->kept_count == WIRE_FORGETS_MAX)
		abandon_oldest(participant);
	QR_ASSERT(participant->kept_count < WIRE_FORGETS_MAX);
	participant->kept[participant->kept_count++] =
		(struct dp_kept_part){.number = transactor->id.number, .mark_end = NOT_SENT};
	participant->forget_ns = transactor->served_ns + FORGET_NS;
}

bool dp_participant_tidy(struct dp_participant *participant, qr_ns now_ns)
{
	struct dp_transactor *transactor = participant->transactor;
	struct wire_part header = {
		.id = transactor->id, .op = WIRE_PART_FORGET, .expected = WIRE_ANY_OFFSET};

	if (!participant->has_session)
		return participant->is_enlisted;
	if (dp_producer_error(participant->producer) != QR_OK && !participant->is_enlisted) {
		dp_participant_disconnect(participant);
		return false;
	}
	header.id.transactor = participant->producer->config.transactor;
	/* Between a PREPARE and its outcome, the session must hold nothing but the vote. */
	if (queue_mark(participant) && count_forgettable(participant) != 0 &&
	    !(participant->is_enlisted && participant->has_chunks)) {
		if (now_ns >= participant->forget_ns) {
			(void)queue(participant, &header, (struct qr_span){0}, 0);
		} else {
			transactor->due_ns = qr_earlier(transactor->due_ns, participant->forget_ns);
		}
	}
	return participant->is_enlisted || participant->owed.number != 0 ||
	       participant->kept_count != 0 || dp_producer_pending(participant->producer) != 0;
}
