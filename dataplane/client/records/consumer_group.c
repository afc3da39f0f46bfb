/*
 * A consumer in a group: its sources follow the claims of its member (member.h). Owns the member.
 *
 * A source reads only under the claim that it began with. When that claim is revoked or lost, the
 * source forgets what it has read ahead. If the caller has unmarked records of a revoked partition,
 * the release waits for a call that takes records: the caller has then finished with them.
 *
 * When the lease lapses, a caller with notices hears that it has lost its partitions. The member
 * keeps the claims, so it still commits their marks unless a successor has come. The sources then
 * resume at the marks.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/records/consumer.h"

#include <inttypes.h>
#include <stdlib.h>

#define POLL_NS 5000000u /* while the caller works through records that were read ahead */

_Static_assert(DP_LOG_PARTITIONS_MAX <= WIRE_SHARE_PARTITIONS, "a share can name every partition");

int dp_share_join(struct quorate_consumer *consumer)
{
	const struct dp_consumer_settings *settings = &consumer->settings;
	struct dp_partition_claim *claims = calloc(WIRE_SHARE_PARTITIONS, sizeof(*claims));
	struct dp_member_config config = {
		.lease_ms = (uint32_t)settings->lease_ms,
		.commit_interval_ns = settings->commit_interval_ms * QR_MS,
		.timeout_ns = consumer->handle.client->timeout_ns,
		.since_ns = settings->start == DP_START_END ? DP_TIME_END : settings->start_value,
		.uncommitted = settings->uncommitted,
		.original_partitions = dp_handle_count_original(&consumer->handle),
	};

	consumer->member = claims != NULL ? malloc(sizeof(*consumer->member)) : NULL;
	if (consumer->member == NULL) {
		free(claims);
		return dp_handle_lack_memory();
	}
	memcpy(config.name, settings->group, sizeof(config.name));
	dp_member_init(consumer->member, consumer->handle.client->machine, &config, claims);
	return QUORATE_OK;
}

/* ---- following the claims ---- */

static void set_notices(struct dp_source *source, uint32_t notices)
{
	struct quorate_consumer *consumer = source->consumer;

	if (!consumer->settings.wants_notices)
		return;
	consumer->notice_count += (uint32_t)(notices != 0) - (source->notices != 0);
	source->notices = notices;
}

/** Tell the caller that a partition goes, unless the caller has not heard that it came. */
static void stop_reading(struct dp_source *source, uint32_t notice)
{
	bool is_known = (source->notices & QUORATE_NOTICE_GAINED) == 0;

	dp_source_empty(source);
	set_notices(source, (source->notices & QUORATE_NOTICE_LOST) | (is_known ? notice : 0));
}

static void start_reading(struct dp_source *source, const struct dp_partition_claim *claim)
{
	source->former_next = qr_later(source->former_next, source->next);
	source->tenure = claim->tenure;
	source->is_revoked = false;
	source->at.location.node = claim->leader;
	source->at.start = claim->start;
	source->at.end = claim->end;
	source->next = source->at.fetched = source->taken = source->settled =
		qr_later(claim->mark, claim->committed);
	source->at.until = source->consumer->settings.follows ? UINT64_MAX : claim->end;
	source->at.since_ns = 0; /* the claim has applied the start */
	source->at.is_loose = claim->is_new;
	set_notices(source, source->notices | QUORATE_NOTICE_GAINED);
	dp_queue_skip_deleted(source->queue);
	dp_source_review(source);
}

static void release(struct dp_source *source)
{
	source->consumer->has_dropped |= source->tenure != 0 && source->taken > source->settled;
	source->tenure = 0;
	source->is_revoked = false;
	dp_member_release(source->consumer->member, source->partition);
}

static void lose(struct dp_source *source, uint32_t notice)
{
	source->consumer->has_dropped |= source->taken > source->settled;
	stop_reading(source, notice);
	source->tenure = 0;
}

static void follow_claim(struct dp_source *source, const struct dp_partition_claim *claim)
{
	struct quorate_consumer *consumer = source->consumer;
	bool is_leaving = consumer->member->is_leaving;
	bool is_news = !source->is_revoked;

	if (source->tenure != 0 && (!dp_claim_is_held(claim) || claim->tenure != source->tenure)) {
		if (claim->state != DP_CLAIM_RELEASING || !is_leaving)
			consumer->has_lost |= source->next > claim->committed;
		lose(source, is_leaving ? 0 : QUORATE_NOTICE_LOST);
	}
	if (source->tenure == 0 && claim->state == DP_CLAIM_HELD && !is_leaving &&
	    !consumer->has_lapsed)
		start_reading(source, claim);
	if (claim->state != DP_CLAIM_REVOKED)
		return;
	if (source->tenure != 0 && is_news)
		stop_reading(source, QUORATE_NOTICE_REVOKED);
	source->is_revoked = true;
	consumer->has_revoked = true;
	if (source->tenure == 0 || (is_news && source->next == claim->mark && source->notices == 0))
		release(source); /* the caller has nothing to finish */
}

void dp_share_serve(struct quorate_consumer *consumer, qr_ns now_ns)
{
	struct dp_member *member = consumer->member;
	struct dp_handle *handle = &consumer->handle;

	while (member->partitions < consumer->source_count) {
		const struct dp_location *at = &consumer->sources[member->partitions].at.location;

		dp_member_add(member, at->group, at->replicas, at->node);
	}
	if (handle->error != QUORATE_OK && !dp_error_may_pass(handle->error))
		dp_member_leave(member);
	dp_member_turn(member, now_ns);
	if (member->error != QR_OK && handle->error == QUORATE_OK) {
		dp_handle_end(handle,
			      dp_handle_explain_group(handle, member->config.name,
						      member->error_partition, (int)member->error));
	}
	consumer->is_current = dp_member_is_current(member, now_ns);
	if (consumer->changes == member->changes && !(consumer->has_lapsed && consumer->is_current))
		return;
	consumer->has_lapsed &= !consumer->is_current;
	consumer->changes = member->changes;
	for (uint32_t p = 0; p < consumer->source_count; p++)
		follow_claim(&consumer->sources[p], &member->claims[p]);
}

/* ---- inside calls that take records ---- */

/** Whether the source's claim still stands. An answer may have ended it since the last turn. */
static bool is_held(const struct dp_source *source)
{
	const struct dp_partition_claim *claim =
		&source->consumer->member->claims[source->partition];

	return source->tenure == claim->tenure && dp_claim_is_held(claim);
}

void dp_share_pass_gap(struct dp_source *source)
{
	struct dp_member *member = source->consumer->member;

	if (member == NULL || !is_held(source) ||
	    member->claims[source->partition].mark < source->taken)
		return;
	dp_member_mark(member, source->partition, source->next);
	if (source->settled >= source->taken) /* the next transaction must start at the new mark */
		source->settled = source->next;
}

static void mark_taken(struct quorate_consumer *consumer)
{
	for (struct dp_source *source = consumer->unmarked; source != NULL;
	     source = source->next_unmarked) {
		if (!consumer->settings.commits_explicitly && is_held(source))
			dp_member_mark(consumer->member, source->partition, source->next);
		source->is_unmarked = false;
	}
	consumer->unmarked = NULL;
}

void dp_share_hand_over(struct quorate_consumer *consumer)
{
	if (!consumer->has_revoked || consumer->notice_count != 0)
		return;
	consumer->has_revoked = false;
	for (uint32_t p = 0; p < consumer->source_count; p++) {
		if (consumer->member->claims[p].state == DP_CLAIM_REVOKED &&
		    consumer->sources[p].is_revoked)
			release(&consumer->sources[p]);
	}
}

void dp_share_resume(struct quorate_consumer *consumer, bool may_poll)
{
	qr_ns now_ns = dp_time_now();

	mark_taken(consumer);
	consumer->has_read_on |= consumer->has_failed;
	consumer->is_current = dp_member_is_current(consumer->member, now_ns);
	if (may_poll && now_ns >= consumer->handle.served_ns + POLL_NS) {
		(void)dp_turn(consumer->handle.client, 0); /* receive */
		dp_share_hand_over(consumer);
		dp_consumer_serve(consumer);
		(void)dp_turn(consumer->handle.client, 0); /* send */
	}
	dp_share_hand_over(consumer);
}

static bool watches_lease(const struct quorate_consumer *consumer)
{
	return consumer->member != NULL && consumer->settings.wants_notices &&
	       !consumer->has_lapsed && !consumer->member->is_leaving;
}

qr_ns dp_share_deadline(const struct quorate_consumer *consumer)
{
	const struct dp_member *member = consumer->member;

	if (!watches_lease(consumer) || dp_member_has_lapsed(member))
		return dp_member_deadline(member);
	return qr_earlier(dp_member_deadline(member), dp_member_lapse_ns(member));
}

static void lapse(struct quorate_consumer *consumer)
{
	dp_member_expire(consumer->member);
	consumer->has_lapsed = true;
	consumer->is_current = false;
	for (uint32_t p = 0; p < consumer->member->partitions; p++) {
		struct dp_source *source = &consumer->sources[p];

		if (source->tenure == 0)
			continue;
		consumer->has_lost |= source->next > consumer->member->claims[p].mark;
		lose(source, QUORATE_NOTICE_LOST);
	}
}

void dp_share_check_lease(struct quorate_consumer *consumer)
{
	if (watches_lease(consumer) && dp_member_has_lapsed(consumer->member))
		lapse(consumer);
}

void dp_share_retry(struct quorate_consumer *consumer)
{
	if (consumer->member->error == QR_OK)
		return;
	/* With a short timeout, no heartbeat would stay unanswered for long enough to lapse. */
	if (watches_lease(consumer))
		lapse(consumer);
	dp_member_restart(consumer->member);
}

void dp_share_take_notice(struct quorate_consumer *consumer, struct quorate_record *ret_record)
{
	struct dp_source *source = consumer->sources;
	uint32_t notice;

	QR_ASSERT(consumer->notice_count != 0);
	while (source->notices == 0)
		source++;
	notice = (source->notices & QUORATE_NOTICE_LOST) != 0 ? QUORATE_NOTICE_LOST
							      : source->notices;
	set_notices(source, source->notices & ~notice);
	*ret_record = (struct quorate_record){.size = sizeof(*ret_record),
					      .flags = notice,
					      .partition = source->partition,
					      .offset = source->next};
}

/* ---- marks and commits ---- */

static int refuse_without_group(void)
{
	return DP_REFUSE(QR_CONFIG, "the consumer has no group: open it with the setting group");
}

int quorate_consumer_mark(struct quorate_consumer *consumer, uint32_t partition, uint64_t next)
{
	if (consumer->settings.group[0] == '\0')
		return refuse_without_group();
	if (consumer->member == NULL || partition >= consumer->member->partitions ||
	    !is_held(&consumer->sources[partition])) {
		return DP_REFUSE(QR_FENCED,
				 "this member does not hold partition %u: another one will process "
				 "its uncommitted records",
				 partition);
	}
	if (next > consumer->sources[partition].next &&
	    next <= consumer->sources[partition].former_next) {
		return DP_REFUSE(
			QR_FENCED,
			"this member lost partition %u after it had read that record, and will "
			"get the record again",
			partition);
	}
	if (next > consumer->sources[partition].next) {
		return DP_REFUSE(QR_OUT_OF_RANGE,
				 "the consumer has returned partition %u only up to offset %" PRIu64
				 ": mark no later offset",
				 partition, consumer->sources[partition].next);
	}
	dp_member_mark(consumer->member, partition, next);
	dp_share_pass_gap(&consumer->sources[partition]);
	return QUORATE_OK;
}

/** A consumer that has ended leaves its group, so its error comes after that. */
static int check_committed(void *context)
{
	struct quorate_consumer *consumer = context;
	struct dp_member *member = consumer->member;
	bool has_lost = consumer->has_lost || member->has_lost;
	bool is_done = member->is_leaving ? member->has_left : dp_member_is_flushed(member);

	if (member->error == QR_OK && !is_done) {
		if (!member->lacks_space)
			return QUORATE_AGAIN;
		member->lacks_space = false;
		return dp_explain(QUORATE_NO_SPACE);
	}
	if (consumer->handle.error != QUORATE_OK)
		return dp_handle_report(&consumer->handle);
	consumer->has_lost = member->has_lost = false;
	if (!has_lost)
		return QUORATE_OK;
	return DP_REFUSE(QR_FENCED,
			 "this member was replaced, and the group reads some of its records again: "
			 "poll more often, or raise lease_ms");
}

static int commit(struct quorate_consumer *consumer, bool leaves, int timeout_ms)
{
	if (consumer->settings.group[0] == '\0')
		return refuse_without_group();
	if (consumer->member == NULL) {
		if (leaves && consumer->handle.error == QUORATE_OK) {
			dp_handle_end(&consumer->handle,
				      DP_REFUSE(QR_CONFIG,
						"the consumer has left its group: open a new one"));
			return QUORATE_OK;
		}
		return dp_handle_error(&consumer->handle);
	}
	/* A program that closes at once after an outage's error does not wait a second time. */
	if (dp_handle_may_retry(&consumer->handle, timeout_ms != 0 && !leaves) ||
	    (leaves && consumer->handle.reported_ns == 0))
		dp_consumer_retry(consumer);
	mark_taken(consumer);
	dp_member_flush(consumer->member);
	if (leaves)
		dp_member_leave(consumer->member);
	dp_consumer_serve(consumer);
	return dp_wait(consumer->handle.client, timeout_ms, check_committed, consumer);
}

int quorate_consumer_commit(struct quorate_consumer *consumer, int timeout_ms)
{
	return commit(consumer, false, timeout_ms);
}

int quorate_consumer_leave(struct quorate_consumer *consumer, int timeout_ms)
{
	return commit(consumer, true, timeout_ms);
}

/* ---- transactions ---- */

bool dp_share_claim(const struct quorate_consumer *consumer, uint32_t partition,
		    struct wire_claim *ret_claim)
{
	const struct dp_source *source = &consumer->sources[partition];

	if (source->tenure == 0 || source->next <= source->settled)
		return false;
	*ret_claim = (struct wire_claim){
		.member = consumer->member->id, .from = source->settled, .until = source->next};
	memcpy(ret_claim->name, consumer->member->config.name, sizeof(ret_claim->name));
	return true;
}

static bool has_unsettled(const struct quorate_consumer *consumer)
{
	for (uint32_t p = 0; p < consumer->source_count; p++) {
		if (consumer->sources[p].tenure != 0 &&
		    consumer->sources[p].taken > consumer->sources[p].settled)
			return true;
	}
	return false;
}

void dp_share_note_failure(struct quorate_client *client,
			   const struct quorate_transactor *transactor, bool closes)
{
	for (struct dp_task *task = client->first_task; task != NULL; task = task->next) {
		struct quorate_consumer *consumer = task->context;

		if (task->serve != dp_consumer_serve ||
		    (consumer->partner != NULL && consumer->partner != transactor))
			continue;
		if (closes) {
			consumer->partner = NULL;
		} else if (consumer->transactor == NULL) {
			consumer->has_failed |= has_unsettled(consumer);
		}
	}
}

void dp_share_rewind(struct quorate_consumer *consumer)
{
	dp_prefetcher_cancel(consumer->prefetcher);
	consumer->has_dropped = consumer->has_failed = consumer->has_read_on = false;
	consumer->due_ns = 0;
	for (uint32_t p = 0; p < consumer->member->partitions; p++) {
		struct dp_source *source = &consumer->sources[p];

		if (source->tenure == 0 || source->next <= source->settled)
			continue;
		source->next = source->taken = source->settled;
		dp_source_read_again(source);
	}
}

void dp_share_end_transaction(struct quorate_consumer *consumer, uint32_t partition,
			      const struct wire_claim *claim, int error)
{
	struct dp_partition_claim *held = &consumer->member->claims[partition];
	struct dp_source *source = &consumer->sources[partition];

	consumer->transactor = NULL;
	if (error == QUORATE_OK) {
		if (is_held(source) && source->settled == claim->from)
			source->settled = claim->until;
		if (is_held(source) && held->mark < claim->until)
			held->mark = held->committed = claim->until;
		dp_share_pass_gap(source);
		return;
	}
	dp_share_rewind(consumer);
	/* Only a new claim tells where the cursor is, once the transaction is decided. */
	if ((error == QUORATE_IN_DOUBT || error == QUORATE_CONFLICT || error == QUORATE_FENCED) &&
	    is_held(source))
		dp_member_release(consumer->member, partition);
}
