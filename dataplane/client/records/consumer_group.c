/*
 * A consumer in a group: its inlets follow the claims of its member (member.h). Owns the member.
 *
 * An inlet reads only under the claim that it began with. When that claim is revoked or lost, the
 * inlet forgets what it has read ahead. If the caller has unmarked records of a revoked partition,
 * the release waits for a call that takes records: the caller has then finished with them.
 */
#include "consensus/base/assert.h"
#include "dataplane/client/records/consumer.h"

#include <inttypes.h>
#include <stdlib.h>

#define MS 1000000u
#define POLL_NS 5000000u /* while the caller works through records that were read ahead */

_Static_assert(DP_LOG_PARTITIONS_MAX <= WIRE_SHARE_PARTITIONS, "a share can name every partition");

int dp_share_join(struct quorate_consumer *consumer)
{
	const struct dp_consumer_settings *settings = &consumer->settings;
	struct dp_partition_claim *claims = calloc(WIRE_SHARE_PARTITIONS, sizeof(*claims));
	struct dp_member_config config = {
		.lease_ms = (uint32_t)settings->lease_ms,
		.commit_interval_ns = settings->commit_interval_ms * MS,
		.timeout_ns = consumer->handle.client->timeout_ns,
		.since_ns = settings->start == DP_START_END ? UINT64_MAX : settings->start_value,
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

static void set_notices(struct dp_inlet *inlet, uint32_t notices)
{
	struct quorate_consumer *consumer = inlet->consumer;

	if (!consumer->settings.wants_notices)
		return;
	consumer->notice_count += (uint32_t)(notices != 0) - (inlet->notices != 0);
	inlet->notices = notices;
}

/** Tell the caller that a partition goes, unless the caller has not heard that it came. */
static void stop_reading(struct dp_inlet *inlet, uint32_t notice)
{
	bool is_known = (inlet->notices & QUORATE_NOTICE_GAINED) == 0;

	if (inlet->fetch != NULL || inlet->is_waiting)
		dp_fetches_end(inlet->consumer);
	dp_inlet_empty(inlet);
	set_notices(inlet, (inlet->notices & QUORATE_NOTICE_LOST) | (is_known ? notice : 0));
}

static void start_reading(struct dp_inlet *inlet, const struct dp_partition_claim *claim)
{
	if (inlet->next > inlet->former_next)
		inlet->former_next = inlet->next;
	inlet->tenure = claim->tenure;
	inlet->is_revoked = false;
	inlet->whereabouts.node = claim->leader;
	inlet->start = claim->start;
	inlet->end = claim->end;
	inlet->next = inlet->fetched = inlet->taken = inlet->settled = claim->committed;
	inlet->until = inlet->consumer->settings.follows ? UINT64_MAX : claim->end;
	inlet->since_ns = 0; /* the claim has applied the start */
	inlet->is_loose = claim->is_new;
	set_notices(inlet, inlet->notices | QUORATE_NOTICE_GAINED);
	dp_inlet_pass_deleted(inlet);
	dp_inlet_review(inlet);
}

static void release(struct dp_inlet *inlet)
{
	inlet->consumer->has_dropped |= inlet->tenure != 0 && inlet->taken > inlet->settled;
	inlet->tenure = 0;
	inlet->is_revoked = false;
	dp_member_release(inlet->consumer->member, inlet->partition);
}

static void follow_claim(struct dp_inlet *inlet, const struct dp_partition_claim *claim)
{
	struct quorate_consumer *consumer = inlet->consumer;
	bool is_leaving = consumer->member->is_leaving;
	bool is_news = !inlet->is_revoked;

	if (inlet->tenure != 0 && (!dp_claim_is_held(claim) || claim->tenure != inlet->tenure)) {
		if (claim->state != DP_CLAIM_RELEASING || !is_leaving)
			consumer->has_lost |= inlet->next > claim->committed;
		consumer->has_dropped |= inlet->taken > inlet->settled;
		stop_reading(inlet, is_leaving ? 0 : QUORATE_NOTICE_LOST);
		inlet->tenure = 0;
	}
	if (inlet->tenure == 0 && claim->state == DP_CLAIM_HELD && !is_leaving)
		start_reading(inlet, claim);
	if (claim->state != DP_CLAIM_REVOKED)
		return;
	if (inlet->tenure != 0 && is_news)
		stop_reading(inlet, QUORATE_NOTICE_REVOKED);
	inlet->is_revoked = true;
	consumer->has_revoked = true;
	if (inlet->tenure == 0 || (is_news && inlet->next == claim->mark && inlet->notices == 0))
		release(inlet); /* the caller has nothing to finish */
}

void dp_share_serve(struct quorate_consumer *consumer, qr_ns now_ns)
{
	struct dp_member *member = consumer->member;
	struct dp_handle *handle = &consumer->handle;

	while (member->partitions < consumer->inlet_count) {
		const struct dp_whereabouts *at = &consumer->inlets[member->partitions].whereabouts;

		dp_member_add(member, at->group, at->replicas, at->node);
	}
	if (handle->error != QUORATE_OK)
		dp_member_leave(member);
	dp_member_turn(member, now_ns);
	if (member->error != QR_OK && handle->error == QUORATE_OK) {
		dp_handle_end(handle,
			      dp_handle_explain_group(handle, member->config.name,
						      member->error_partition, (int)member->error));
	}
	consumer->is_current = dp_member_is_current(member, now_ns);
	if (consumer->changes == member->changes)
		return;
	consumer->changes = member->changes;
	for (uint32_t p = 0; p < consumer->inlet_count; p++)
		follow_claim(&consumer->inlets[p], &member->claims[p]);
}

/* ---- inside calls that take records ---- */

/** Whether the inlet's claim still stands. An answer may have ended it since the last turn. */
static bool is_held(const struct dp_inlet *inlet)
{
	const struct dp_partition_claim *claim = &inlet->consumer->member->claims[inlet->partition];

	return inlet->tenure == claim->tenure && dp_claim_is_held(claim);
}

void dp_share_pass_gap(struct dp_inlet *inlet)
{
	struct dp_member *member = inlet->consumer->member;

	if (member == NULL || !is_held(inlet) ||
	    member->claims[inlet->partition].mark < inlet->taken)
		return;
	dp_member_mark(member, inlet->partition, inlet->next);
	if (inlet->settled >= inlet->taken) /* the next transaction must start at the new mark */
		inlet->settled = inlet->next;
}

static void mark_taken(struct quorate_consumer *consumer)
{
	for (struct dp_inlet *inlet = consumer->unmarked; inlet != NULL;
	     inlet = inlet->next_unmarked) {
		if (!consumer->settings.commits_explicitly && is_held(inlet))
			dp_member_mark(consumer->member, inlet->partition, inlet->next);
		inlet->is_unmarked = false;
	}
	consumer->unmarked = NULL;
}

void dp_share_hand_over(struct quorate_consumer *consumer)
{
	if (!consumer->has_revoked || consumer->notice_count != 0)
		return;
	consumer->has_revoked = false;
	for (uint32_t p = 0; p < consumer->inlet_count; p++) {
		if (consumer->member->claims[p].state == DP_CLAIM_REVOKED &&
		    consumer->inlets[p].is_revoked)
			release(&consumer->inlets[p]);
	}
}

void dp_share_resume(struct quorate_consumer *consumer, bool may_poll)
{
	qr_ns now_ns = dp_time_now();

	mark_taken(consumer);
	consumer->is_current = dp_member_is_current(consumer->member, now_ns);
	if (may_poll && now_ns >= consumer->handle.served_ns + POLL_NS) {
		(void)dp_turn(consumer->handle.client, 0); /* receive */
		dp_share_hand_over(consumer);
		dp_consumer_serve(consumer);
		(void)dp_turn(consumer->handle.client, 0); /* send */
	}
	dp_share_hand_over(consumer);
}

void dp_share_take_notice(struct quorate_consumer *consumer, struct quorate_record *ret_record)
{
	struct dp_inlet *inlet = consumer->inlets;
	uint32_t notice;

	QR_ASSERT(consumer->notice_count != 0);
	while (inlet->notices == 0)
		inlet++;
	notice = (inlet->notices & QUORATE_NOTICE_LOST) != 0 ? QUORATE_NOTICE_LOST : inlet->notices;
	set_notices(inlet, inlet->notices & ~notice);
	*ret_record = (struct quorate_record){.size = sizeof(*ret_record),
					      .flags = notice,
					      .partition = inlet->partition,
					      .offset = inlet->next};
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
	    !is_held(&consumer->inlets[partition])) {
		return DP_REFUSE(QR_FENCED,
				 "this member does not hold partition %u: another one will process "
				 "its uncommitted records",
				 partition);
	}
	if (next > consumer->inlets[partition].next &&
	    next <= consumer->inlets[partition].former_next) {
		return DP_REFUSE(
			QR_FENCED,
			"this member lost partition %u after it had read that record, and will "
			"get the record again",
			partition);
	}
	if (next > consumer->inlets[partition].next) {
		return DP_REFUSE(QR_OUT_OF_RANGE,
				 "the consumer has returned partition %u only up to offset %" PRIu64
				 ": mark no later offset",
				 partition, consumer->inlets[partition].next);
	}
	dp_member_mark(consumer->member, partition, next);
	dp_share_pass_gap(&consumer->inlets[partition]);
	return QUORATE_OK;
}

/** A consumer that has failed leaves its group, so its error comes after that. */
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
		return dp_handle_error(&consumer->handle);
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
	const struct dp_inlet *inlet = &consumer->inlets[partition];

	if (inlet->tenure == 0 || inlet->next <= inlet->settled)
		return false;
	*ret_claim = (struct wire_claim){
		.member = consumer->member->id, .from = inlet->settled, .until = inlet->next};
	memcpy(ret_claim->name, consumer->member->config.name, sizeof(ret_claim->name));
	return true;
}

void dp_share_rewind(struct quorate_consumer *consumer)
{
	dp_fetches_end(consumer);
	consumer->has_dropped = false;
	consumer->due_ns = 0;
	for (uint32_t p = 0; p < consumer->member->partitions; p++) {
		struct dp_inlet *inlet = &consumer->inlets[p];
		uint64_t until = inlet->until;

		if (inlet->tenure == 0 || inlet->next <= inlet->settled)
			continue;
		inlet->next = inlet->taken = inlet->settled;
		dp_inlet_empty(inlet);
		inlet->until = until;
		dp_inlet_review(inlet);
	}
}

void dp_share_end_transaction(struct quorate_consumer *consumer, uint32_t partition,
			      const struct wire_claim *claim, int error)
{
	struct dp_partition_claim *held = &consumer->member->claims[partition];
	struct dp_inlet *inlet = &consumer->inlets[partition];

	consumer->transactor = NULL;
	if (error == QUORATE_OK) {
		if (is_held(inlet) && inlet->settled == claim->from)
			inlet->settled = claim->until;
		if (is_held(inlet) && held->mark < claim->until)
			held->mark = held->committed = claim->until;
		dp_share_pass_gap(inlet);
		return;
	}
	dp_share_rewind(consumer);
	/* Only a new claim tells where the cursor is, once the transaction is decided. */
	if ((error == QUORATE_IN_DOUBT || error == QUORATE_CONFLICT || error == QUORATE_FENCED) &&
	    is_held(inlet))
		dp_member_release(consumer->member, partition);
}
