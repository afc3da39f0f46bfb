/*
 * Saves an instance's state, and trims the log. Owns the stage while it writes.
 *
 * The saver wins the election of the snapshots' partition, whose fence keeps its chunks together.
 * When all chunks are durable, it lists the snapshot in the catalog, unless the catalog has changed
 * since the win. Then it trims both partitions to the previous snapshot, so that readers which are
 * a little behind can continue.
 *
 * A snapshot replaces the machine's state for good. So if the machine uses digests, an instance
 * saves only while its own agree with the log's, and lists only a state that they have confirmed.
 *
 * A restore keeps transactions whole, and otherwise cuts each partition by itself. So an empty
 * transaction ties the two partitions before the listing: a restored catalog then has its chunks,
 * and a restored trim has a catalog that it spares. A cut sees only a transaction's marks, which
 * follow its commit. A second transaction therefore proves that they are stored.
 *
 * A crash leaves chunks that no catalog lists, or a log that is not trimmed. The next snapshots
 * remove both. If those keep failing, the saver sweeps before it tries again (sweeper.c).
 */
#include "dataplane/client/state_machine/internal.h"

#define CHUNK_BYTES (32u << 10)
#define STUCK_NS (600000 * QR_MS)
#define OVERDUE_FACTOR 8u
#define DOUBLINGS_MAX 5u /* of the pause after an abandoned save */
#define LOOK_NS (1000 * QR_MS)
#define DIGESTS_WAIT_NS (10000 * QR_MS) /* The elected instance may give no digests. */

_Static_assert(CHUNK_BYTES + DP_HEAD_ROW_BYTES + QUORATE_REPLY_BYTES_MAX <= DP_STAGE_BYTES,
	       "any row of a head fits behind an incomplete chunk");

static qr_ns pause_ns(const struct dp_saver *saver)
{
	return saver->candidate.config.lease_ms * QR_MS / 4;
}

void dp_instance_request_snapshot(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;

	saver->is_requested = true;
	saver->retry_ns = qr_earlier(saver->retry_ns, instance->now_ns + pause_ns(saver));
	instance->due_ns = 0;
}

void dp_saver_stop(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;

	dp_appender_close(&saver->appender, &instance->config.places[DP_SNAPSHOTS]);
	dp_inquiry_cancel(&saver->inquiry);
	if (saver->phase != DP_SAVER_IDLE)
		dp_candidate_resign(&saver->candidate);
	if (instance->feed.phase == DP_FEED_COPYING)
		dp_feed_enter(instance, DP_FEED_APPLYING);
	saver->phase = DP_SAVER_IDLE;
	instance->due_ns = 0;
}

static void fail(struct dp_instance *instance, enum dp_activity activity, enum qr_error error)
{
	struct dp_saver *saver = &instance->saver;
	uint32_t *lease_ms = &saver->candidate.config.lease_ms;

	dp_saver_stop(instance);
	dp_instance_warn(instance, activity, error);
	saver->retry_ns = instance->now_ns + (pause_ns(saver) << saver->abandoned_count);
	/* Programs that save for longer than a lease without a poll would replace each other. */
	if (error == QR_FENCED) {
		*lease_ms =
			(uint32_t)qr_earlier(2 * (uint64_t)*lease_ms, WIRE_ELECTION_LEASE_MAX_MS);
		saver->candidate.campaign.lease_ms = *lease_ms;
	}
}

/** The next round follows at once if it can free space, because other logs may need that. */
static void lack_space(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;

	fail(instance, DP_SAVING, QR_NO_SPACE);
	saver->lacks_space = true;
	if (dp_sweeper_choose(instance) == DP_JOB_SHED) {
		saver->is_requested = true;
		saver->retry_ns = instance->now_ns;
	}
}

/* ---- deciding ---- */

/** True if the commands since the latest snapshot are `factor` times what calls for a new one. */
static bool is_due(const struct dp_instance *instance, uint64_t factor)
{
	const struct dp_snapshot *latest = &instance->saver.catalog.latest;
	uint64_t due_bytes = qr_later(instance->config.snapshot_bytes, latest->size_bytes);

	return instance->applied > latest->offset && instance->feed.has_caught_up &&
	       (instance->volume - latest->volume) / factor >= due_bytes;
}

/** False for another program, and if the machine uses digests and none confirms this state. */
static bool is_trusted(const struct dp_instance *instance)
{
	return (instance->agreement == DP_NO_DIGESTS || instance->agreement == DP_AGREED) &&
	       !dp_instance_is_misnamed(instance);
}

/** An instance that is no candidate may be a front end, which only submits and keeps no state. */
static bool saves_unasked(const struct dp_instance *instance)
{
	return is_trusted(instance) &&
	       (instance->config.is_candidate || instance->agreement == DP_AGREED);
}

static bool wants_snapshot(const struct dp_instance *instance)
{
	const struct dp_saver *saver = &instance->saver;

	if (instance->applied <= saver->catalog.latest.offset || instance->is_leaving ||
	    saver->is_with_program || !instance->feed.has_caught_up ||
	    dp_instance_is_paused(instance) || instance->config.is_observer)
		return false;
	return (saver->is_requested && is_trusted(instance)) ||
	       (saves_unasked(instance) &&
		(is_due(instance, dp_instance_is_elected(instance) ? 2 : 1) ||
		 (saver->catalog.latest.offset < saver->wanted &&
		  saver->wanted <= instance->applied)));
}

/** Say why this instance does not save, if it was asked to, or if no other instance does. */
static void warn_if_unable(struct dp_instance *instance)
{
	bool is_asked = instance->saver.is_requested && instance->feed.has_caught_up &&
			instance->applied > instance->saver.catalog.latest.offset &&
			dp_fifo_bytes(&instance->digests) == 0;

	if (is_asked && dp_instance_is_misnamed(instance)) {
		dp_instance_warn(instance, DP_IDENTIFYING, QR_CONFIG);
	} else if (instance->agreement != DP_NO_DIGESTS && !is_trusted(instance) &&
		   (is_asked || is_due(instance, OVERDUE_FACTOR))) {
		dp_instance_warn(instance, DP_WITHHOLDING, QR_STALE);
	} else if (!saves_unasked(instance) && is_due(instance, OVERDUE_FACTOR)) {
		dp_instance_warn(instance, DP_WITHHOLDING, QR_CONFIG);
	}
}

static bool wants_lease(const struct dp_instance *instance)
{
	return wants_snapshot(instance) || (instance->saver.must_fence && !instance->is_leaving);
}

static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	struct dp_saver *saver = &((struct dp_instance *)context)->saver;

	(void)count;
	if (error != QR_OK)
		return;
	if (sequence == 0)
		saver->snapshot.first = offset;
	/* Only a writer that was given the saver's epoch could append between the chunks. */
	saver->is_torn |= offset != saver->snapshot.first + sequence;
}

static void begin_job(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	const struct dp_producer_config config = {.fence = {WIRE_FENCING_HOLD, saver->epoch},
						  .on_done = on_done,
						  .context = instance};

	saver->job = dp_sweeper_choose(instance);
	saver->step_ns = instance->now_ns;
	saver->lacks_space = saver->is_dated = false;
	if (saver->job >= DP_JOB_CLEAR) {
		saver->snapshot = saver->job == DP_JOB_SHED
					  ? saver->catalog.latest
					  : (struct dp_snapshot){.first = saver->candidate.end};
		saver->phase = DP_SAVER_LISTING;
	} else if (dp_appender_open(&saver->appender, &instance->config.places[DP_SNAPSHOTS],
				    config)) {
		saver->snapshot =
			(struct dp_snapshot){.id = qr_prng_next(&instance->client->prng) | 1};
		saver->staged_at = saver->staged_end = 0;
		saver->burst_count = 1;
		saver->burst_end = 0;
		saver->quickest_ns = DP_NEVER;
		saver->is_torn = false;
		saver->phase = DP_SAVER_READY;
	} else {
		fail(instance, DP_SAVING, QR_NO_MEMORY);
	}
}

/** Follow the catalog. The saver needs one that was read after its win. */
static void decide(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	bool is_idle = saver->phase == DP_SAVER_IDLE;
	enum qr_error error;

	if (!dp_inquiry_is_open(&saver->inquiry)) {
		saver->epoch = saver->candidate.epoch;
		if (!(is_idle ? wants_lease(instance) &&
					dp_instance_await(instance, saver->retry_ns)
			      : saver->epoch != 0 || instance->is_leaving) &&
		    !dp_instance_await(instance, saver->look_ns))
			return;
	}
	error = dp_inquiry_cursor(&saver->inquiry, DP_COMMANDS, WIRE_MACHINE_CURSOR,
				  DP_READ_CATALOG);
	if (error == QR_AGAIN)
		return;
	saver->look_ns = instance->now_ns + LOOK_NS;
	if (error == QR_OK)
		error = dp_catalog_decode(&saver->inquiry.reply.cursor.note, &saver->catalog);
	if (error == QR_OK && saver->catalog.latest.offset < instance->feed.base &&
	    saver->inquiry.reply.applied > instance->feed.base_index &&
	    !instance->config.is_observer)
		dp_instance_end(instance, DP_LOADING, QR_CONFLICT);
	saver->is_requested &=
		instance->applied > saver->catalog.latest.offset || !instance->feed.has_caught_up;
	saver->must_fence &= saver->epoch == 0;
	if (saver->catalog.latest.offset >= saver->wanted)
		saver->wanted = 0; /* An operator may reject that snapshot. */
	if (error == QR_OK && !instance->config.is_observer)
		warn_if_unable(instance);
	if (error != QR_OK) {
		saver->retry_ns = saver->look_ns;
		dp_saver_stop(instance); /* The feed reports what is wrong with this partition. */
	} else if (!wants_lease(instance) || instance->now_ns < saver->retry_ns) {
		dp_saver_stop(instance);
	} else if (saver->epoch == 0) {
		dp_candidate_campaign(&saver->candidate);
		saver->phase = DP_SAVER_CAMPAIGNING;
	} else {
		begin_job(instance);
	}
}

/* ---- writing ---- */

/**
 * While commands apply beside a save, they would queue behind its chunks. So those leave in bursts
 * that take at most twice the quickest one's time, with pauses, while they outpace the commands.
 */
static bool may_append(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	qr_ns taken_ns = instance->now_ns - saver->burst_ns;

	if (saver->job != DP_JOB_SAVE || instance->applied == saver->snapshot.offset ||
	    instance->now_ns > instance->feed.arrived_ns + LOOK_NS ||
	    saver->snapshot.size_bytes < 2 * (instance->volume - saver->snapshot.volume) ||
	    saver->snapshot.count < saver->burst_end)
		return true;
	if (dp_producer_pending(saver->appender.producer) != 0)
		return false;
	if (saver->burst_end == saver->snapshot.count && saver->burst_end != 0) {
		saver->burst_end = 0;
		saver->burst_ns = instance->now_ns + 2 * qr_earlier(taken_ns, LOOK_NS);
		saver->quickest_ns = qr_earlier(saver->quickest_ns, taken_ns);
		saver->burst_count = taken_ns <= 2 * saver->quickest_ns
					     ? saver->burst_count + 1
					     : (saver->burst_count + 1) / 2;
	}
	if (!dp_instance_await(instance, saver->burst_ns))
		return false;
	saver->burst_ns = instance->now_ns;
	saver->burst_end = saver->snapshot.count + saver->burst_count;
	return true;
}

uint32_t dp_saver_make_room(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	uint32_t chunk_bytes = (uint32_t)qr_earlier(
		CHUNK_BYTES, dp_appender_room_bytes(&saver->appender, instance->log_max_bytes));
	bool has_more = saver->is_with_program || saver->phase < DP_SAVER_WRITING;
	uint32_t left_bytes;

	while ((left_bytes = saver->staged_end - saver->staged_at) >=
	       (has_more ? chunk_bytes : 1)) {
		uint8_t key[DP_CHUNK_KEY_BYTES];
		const struct wire_record record = {
			.value = {instance->stage + saver->staged_at,
				  qr_earlier(left_bytes, chunk_bytes)},
			.key = dp_chunk_key(saver->snapshot.id, saver->snapshot.count, key),
			.has_key = true};
		uint64_t sequence;

		if (!may_append(instance) || dp_producer_append_record(saver->appender.producer,
								       &record, &sequence) != QR_OK)
			return 0;
		QR_ASSERT(sequence == saver->snapshot.count);
		saver->snapshot.count++;
		saver->snapshot.size_bytes += record.value.size_bytes;
		saver->staged_at += (uint32_t)record.value.size_bytes;
	}
	if (saver->staged_at != 0)
		memmove(instance->stage, instance->stage + saver->staged_at, left_bytes);
	saver->staged_at = 0;
	saver->staged_end = left_bytes;
	return chunk_bytes - left_bytes;
}

static void begin_head(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;

	saver->snapshot.offset = instance->applied;
	saver->snapshot.volume = instance->volume;
	saver->head = (struct dp_head){.rules = &instance->rules,
				       .version = instance->version,
				       .time_ns = instance->time_ns,
				       .timer_ns = instance->timer_ns,
				       .uses_digests = instance->agreement != DP_NO_DIGESTS,
				       .digest = instance->state_digest};
	saver->is_requested = false;
	saver->phase = DP_SAVER_WRITING_HEAD;
}

bool dp_saver_begin(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	/* The head has the rules as of its own offset. */
	bool are_rules_ahead = instance->scanner.next > instance->applied;
	bool is_complete = false;

	if (saver->phase == DP_SAVER_READY && !are_rules_ahead &&
	    dp_producer_is_open(saver->appender.producer))
		(saver->job == DP_JOB_MOVE ? dp_sweeper_begin : begin_head)(instance);
	if (saver->phase != DP_SAVER_WRITING_HEAD)
		return false;
	QR_ASSERT(saver->snapshot.offset == instance->applied);
	while (!is_complete) {
		struct qr_writer writer;

		if (dp_saver_make_room(instance) == 0)
			return false;
		writer = qr_writer_over(instance->stage + saver->staged_end,
					DP_STAGE_BYTES - saver->staged_end);
		is_complete = dp_head_write(&saver->head, &instance->senders, &writer);
		QR_ASSERT(qr_writer_size(&writer) != 0);
		saver->staged_end += (uint32_t)qr_writer_size(&writer);
		saver->step_ns = instance->now_ns;
	}
	saver->phase = DP_SAVER_WRITING;
	saver->is_with_program = true;
	instance->event = (struct quorate_event){.kind = QUORATE_EVENT_SAVE,
						 .offset = instance->applied,
						 .version = instance->program_version};
	return true;
}

enum qr_error dp_instance_save(struct dp_instance *instance, struct qr_span *bytes)
{
	struct dp_saver *saver = &instance->saver;

	if (!saver->is_with_program)
		return QR_CONFIG;
	if (instance->initial.phase == DP_INITIAL_SAVING)
		return dp_initial_save(&instance->initial, bytes);
	if (saver->phase != DP_SAVER_WRITING || instance->end.error != QR_OK ||
	    dp_producer_error(saver->appender.producer) != QR_OK)
		return QR_ABORTED;
	saver->step_ns = instance->now_ns;
	while (bytes->size_bytes != 0) {
		uint32_t size_bytes =
			(uint32_t)qr_earlier(dp_saver_make_room(instance), bytes->size_bytes);

		if (size_bytes == 0)
			return QR_AGAIN;
		memcpy(instance->stage + saver->staged_end, bytes->data, size_bytes);
		saver->staged_end += size_bytes;
		*bytes = (struct qr_span){bytes->data + size_bytes, bytes->size_bytes - size_bytes};
	}
	return QR_OK;
}

void dp_instance_end_save(struct dp_instance *instance, bool is_complete)
{
	struct dp_saver *saver = &instance->saver;

	if (!saver->is_with_program)
		return;
	saver->is_with_program = false;
	saver->step_ns = instance->now_ns;
	instance->due_ns = 0;
	if (instance->initial.phase == DP_INITIAL_SAVING) {
		instance->initial.phase = is_complete && !instance->initial.image.failed
						  ? DP_INITIAL_KEPT
						  : DP_INITIAL_NONE;
		if (instance->initial.phase == DP_INITIAL_NONE)
			dp_instance_warn(instance, DP_SAVING, QR_NOT_FOUND);
	} else if (is_complete) {
		saver->abandoned_count = 0;
	} else if (saver->phase == DP_SAVER_WRITING && instance->end.error == QR_OK) {
		fail(instance, DP_SAVING, QR_ABORTED);
		saver->abandoned_count += saver->abandoned_count < DOUBLINGS_MAX;
	}
}

/** True if the elected instance has confirmed the saved state, or the machine uses no digests. */
static bool is_confirmed(struct dp_instance *instance)
{
	const struct dp_digest *oldest = dp_fifo_peek(&instance->digests);

	if (oldest == NULL || oldest->offset >= instance->saver.snapshot.offset ||
	    dp_instance_is_elected(instance))
		return true;
	if (!dp_instance_await(instance, instance->saver.step_ns + DIGESTS_WAIT_NS))
		return false;
	if (instance->agreement != DP_NO_DIGESTS)
		dp_instance_warn(instance, DP_WITHHOLDING, QR_STALE);
	return instance->agreement == DP_NO_DIGESTS;
}

static void write_chunks(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;

	(void)dp_saver_make_room(instance);
	if (saver->is_with_program || saver->staged_end != 0 ||
	    dp_producer_pending(saver->appender.producer) != 0)
		return;
	if (saver->is_torn) {
		fail(instance, DP_SAVING, QR_CONFLICT);
	} else if (!is_confirmed(instance)) {
		if (instance->is_leaving)
			dp_saver_stop(instance);
	} else if (!dp_outbox_has_any_before(&instance->outbox, saver->snapshot.offset)) {
		/* A loader of the snapshot never sees the outputs of earlier commands. */
		saver->phase = DP_SAVER_TYING;
		instance->outbox.ties_wanted = 2;
		instance->due_ns = 0;
	}
}

/* ---- listing and trimming ---- */

static void await_tie(struct dp_instance *instance)
{
	const struct dp_outbox *outbox = &instance->outbox;

	if (outbox->ties_wanted != 0 || outbox->is_tying)
		return;
	if (outbox->tie_error != QR_OK) {
		fail(instance, DP_SAVING, outbox->tie_error);
	} else {
		instance->saver.phase = DP_SAVER_LISTING;
	}
}

/** The last record of a snapshot stays, so that its loaders can verify the log. */
static qr_offset first_needed_command(const struct dp_saver *saver,
				      const struct dp_catalog *catalog)
{
	return qr_earlier(qr_later(catalog->previous.offset, 1) - 1, saver->audited);
}

static qr_offset first_needed_chunk(const struct dp_catalog *catalog)
{
	return qr_earlier(catalog->previous.first, catalog->latest.first);
}

/** Find the commands that an audit still needs. */
static void date(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	uint64_t keep_ns = qr_earlier(instance->rules.keep_ns, instance->time_ns);
	enum qr_error error =
		keep_ns != 0 ? dp_inquiry_time(&saver->inquiry, instance->time_ns - keep_ns)
			     : QR_OK;

	saver->is_dated = error == QR_OK;
	saver->audited = keep_ns != 0 ? saver->inquiry.end : UINT64_MAX;
	if (error == QR_OK) {
		instance->due_ns = 0;
	} else if (error != QR_AGAIN) {
		fail(instance, DP_SAVING, error);
	}
}

static void list(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	const struct dp_catalog known = saver->catalog;
	/* A snapshot that cannot be loaded must not push out the one that can. */
	const struct dp_snapshot kept =
		known.latest.id == 0 || dp_loader_can_read(&instance->feed, &known.latest)
			? known.latest
			: known.previous;
	const struct dp_catalog listed = saver->job == DP_JOB_SAVE
						 ? (struct dp_catalog){saver->snapshot, kept}
						 : dp_sweeper_catalog(saver);
	const struct wire_cursor request = {.op = WIRE_CURSOR_SET,
					    .seen = saver->inquiry.reply.applied,
					    .offset = first_needed_command(saver, &listed),
					    .note = dp_catalog_encode(&listed)};
	enum qr_error error =
		dp_inquiry_cursor(&saver->inquiry, DP_COMMANDS, WIRE_MACHINE_CURSOR, request);

	QR_ASSERT(listed.latest.offset > listed.previous.offset || saver->job == DP_JOB_CLEAR);
	QR_ASSERT(listed.latest.offset >= known.latest.offset);
	QR_ASSERT(is_trusted(instance));
	if (error == QR_OK)
		error = dp_catalog_decode(&saver->inquiry.reply.cursor.note, &saver->catalog);
	if (error == QR_OK && memcmp(&saver->catalog, &listed, sizeof(listed)) == 0) {
		saver->phase = DP_SAVER_TRIMMING_COMMANDS;
	} else if (error == QR_OK && memcmp(&saver->catalog, &known, sizeof(known)) != 0) {
		/* Another saver was first, and may have trimmed these chunks. */
		dp_saver_stop(instance);
	} else if (error != QR_OK && error != QR_AGAIN) {
		fail(instance, DP_SAVING, error);
	}
}

/** Move the cursor of the snapshots' partition, without which the nodes refuse its trim. */
static void release_chunks(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	const struct wire_cursor_reply *reply = &saver->inquiry.reply;
	const struct wire_cursor release = {.op = WIRE_CURSOR_SET,
					    .seen = reply->applied,
					    .offset = first_needed_chunk(&saver->catalog)};
	enum qr_error error = dp_inquiry_cursor(
		&saver->inquiry, DP_SNAPSHOTS, WIRE_MACHINE_CURSOR,
		saver->phase == DP_SAVER_RELEASING_CHUNKS ? release : (struct wire_cursor){0});

	if (error == QR_OK) {
		saver->phase = reply->cursor.offset >= release.offset ? DP_SAVER_TRIMMING_SNAPSHOTS
								      : DP_SAVER_RELEASING_CHUNKS;
	} else if (error != QR_AGAIN) {
		fail(instance, DP_TRIMMING, error);
	}
}

static void trim(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	const struct dp_catalog *catalog = &saver->catalog;
	bool trims_commands = saver->phase == DP_SAVER_TRIMMING_COMMANDS;
	qr_offset before =
		trims_commands ? first_needed_command(saver, catalog) : first_needed_chunk(catalog);
	enum qr_error error;

	QR_ASSERT(catalog->latest.id == saver->snapshot.id ||
		  (saver->job == DP_JOB_MOVE && catalog->previous.id == saver->snapshot.id));
	QR_ASSERT(before <= (trims_commands ? catalog->latest.offset - 1 : catalog->latest.first));
	error = dp_inquiry_trim(&saver->inquiry, trims_commands ? DP_COMMANDS : DP_SNAPSHOTS,
				before);
	if (error == QR_OK && trims_commands) {
		saver->phase = DP_SAVER_FINDING_CURSOR;
	} else if (error == QR_OK) {
		dp_saver_stop(instance);
	} else if (error != QR_AGAIN) {
		fail(instance, DP_TRIMMING, error);
	}
}

void dp_saver_turn(struct dp_instance *instance)
{
	struct dp_saver *saver = &instance->saver;
	bool needs_program = saver->phase < DP_SAVER_WRITING || saver->is_with_program;

	if (saver->phase == DP_SAVER_CAMPAIGNING && saver->candidate.error != QR_OK) {
		fail(instance, DP_SAVING, saver->candidate.error);
	} else if (saver->phase <= DP_SAVER_CAMPAIGNING) {
		if (instance->feed.phase == DP_FEED_APPLYING)
			decide(instance);
	} else if ((instance->is_leaving && needs_program) ||
		   (saver->phase == DP_SAVER_READY && dp_instance_is_paused(instance)) ||
		   (saver->phase <= DP_SAVER_LISTING && !is_trusted(instance))) {
		dp_saver_stop(instance);
	} else if (saver->phase == DP_SAVER_TYING) {
		await_tie(instance);
	} else if (saver->phase >= DP_SAVER_LISTING) {
		if (!dp_instance_is_sound(instance) || !instance->outbox.is_verified) {
			dp_inquiry_cancel(&saver->inquiry); /* There may have been a recovery. */
		} else if (saver->phase == DP_SAVER_LISTING) {
			(saver->is_dated ? list : date)(instance);
		} else if (saver->phase >= DP_SAVER_TRIMMING_COMMANDS) {
			trim(instance);
		} else {
			release_chunks(instance);
		}
	} else if (dp_producer_error(saver->appender.producer) != QR_OK) {
		fail(instance, DP_SAVING, dp_producer_error(saver->appender.producer));
	} else if (dp_producer_trouble(saver->appender.producer) == QR_NO_SPACE) {
		lack_space(instance);
	} else if (needs_program && dp_instance_await(instance, saver->step_ns + STUCK_NS)) {
		fail(instance, DP_SAVING, QR_STALE);
	} else if (saver->phase == DP_SAVER_COPYING) {
		dp_sweeper_copy(instance);
	} else if (saver->phase == DP_SAVER_WRITING) {
		write_chunks(instance);
	}
	dp_candidate_turn(&saver->candidate, instance->now_ns);
	instance->due_ns = qr_earlier(instance->due_ns, dp_candidate_deadline(&saver->candidate));
}
