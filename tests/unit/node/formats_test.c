/* A leader's log format, outdated peers and clients, closing a log, and holding many reads. */
#include "dataplane/node/leader/leader.h"
#include "tests/fuzz/node_peer.h"
#include "tests/unit/unit.h"

#include "consensus/base/crc.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/group/life.h"
#include "storage/engine/internal.h"

#define TEXT(literal) ((struct qr_span){(const uint8_t *)(literal), sizeof(literal) - 1})
#define KEYED TEXT("\4\0\0\0\1\1kv")

static const uint64_t nonce[2] = {1, 2};

static struct snapshot snapshot;
static struct rig *rig;
static uint8_t datagram[WIRE_DATAGRAM_MIN];

static struct dp_group *group(void)
{
	return rig_group(rig, 0);
}

static struct qr_writer begin(void)
{
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));

	wire_begin(&writer);
	return writer;
}

static int set_up(void **state)
{
	const struct wire_session_open open = {.nonce = {nonce[0], nonce[1]}};
	struct qr_writer writer;

	(void)state;
	if (snapshot.size_bytes == 0)
		snapshot_init(&snapshot, rig_size_bytes());
	snapshot.count = 0;
	rig = rig_create(snapshot_prepare(&snapshot));
	rig_drain(rig);
	peer_follow(rig);
	writer = begin();
	wire_put_session_open(&writer, group()->config.group, &open);
	rig_send(rig, 0, &writer);
	peer_agree(rig);
	return 0;
}

/** Send one record. @return the refusal; QR_OK: it is in the open entry. */
static enum qr_error offer(enum wire_chunk_kind kind, struct qr_span body)
{
	struct qr_writer writer = begin();
	const struct wire_chunk chunk = {
		.session = rig->sessions[0],
		.owner = wire_session_owner(nonce),
		.sequence = store_log_end(group()->log),
		.count = 1,
		.crc = qr_crc32c(0, body.data, body.size_bytes),
		.total_bytes = (uint32_t)body.size_bytes,
		.kind = kind,
		.bulk = body,
	};
	enum qr_error status = QR_OK;

	wire_put_chunk(&writer, group()->config.group, &chunk);
	qr_write_bytes(&writer, body.data, body.size_bytes);
	rig_send(rig, 0, &writer);
	if (rig->core->clients.reply_count != 0) {
		status = rig->core->clients.replies[rig->core->clients.reply_head].chunk.status;
		rig_drain(rig);
	}
	assert_true(store_entry_is_open(group()->log) == (status == QR_OK));
	return status;
}

static uint8_t slot_version(uint8_t which)
{
	return rig->disks[which].slots[4];
}

/* A cluster of 0.5.0 that has not confirmed its own upgrade names an earlier level. */
static void a_node_learns_no_level_below_the_previous_release(void **state)
{
	struct qr_writer writer = begin();

	(void)state;
	rig->published.level.newest = WIRE_LEVEL_NEWEST;
	wire_put_level(&writer, &(struct wire_level){1, WIRE_LEVEL_OLDEST, 0});
	rig_send(rig, 3, &writer);
	assert_int_equal(dp_core_learned_level(rig->core), WIRE_LEVEL_OLDEST);
}

/* Release 0.5.0 knows format 5 only for data entries, and would restore others in it. */
static void a_log_has_format_4_from_its_first_entry(void **state)
{
	(void)state;
	assert_int_equal(group()->partition->switched[STORE_FORMAT_PACKED], 1);
	assert_int_equal(offer(WIRE_CHUNK_RECORDS, KEYED), QR_OK);
	peer_agree(rig);
	assert_int_equal(slot_version(0), STORE_FORMAT_PACKED);
	assert_int_equal(slot_version(1), STORE_FORMAT_PACKED);
}

/** A heartbeat of a later term, from a node whose newest log format is `format`. */
static void claim_leadership(qr_node from, enum store_format format)
{
	const struct qr_message heartbeat = {.kind = QR_MESSAGE_HEARTBEAT,
					     .term = group()->status->term + 1,
					     .log_term = format};
	struct qr_writer writer = begin();

	wire_put_raft(&writer, group()->config.group, &heartbeat);
	rig_send(rig, from, &writer);
}

static void an_outdated_peer_is_ignored_until_it_restarts(void **state)
{
	const struct qr_message append = {.kind = QR_MESSAGE_APPEND,
					  .term = group()->status->term + 1};

	(void)state;
	claim_leadership(3, STORE_FORMAT_PACKED);
	peer_send(rig, 3, group()->config.group, &append);
	assert_true(dp_group_is_leader(group()));
	assert_int_equal(rig->core->stats.drops[WIRE_DROP_VERSION], 2);
	rig->senders[3].incarnation++;
	peer_send(rig, 3, group()->config.group, &append);
	assert_int_equal(group()->status->leader, 3);
	claim_leadership(1, STORE_FORMAT_PAGED);
	assert_int_equal(group()->status->leader, 1);
}

/** A request for a vote, as release 0.5.0 sends it. */
static void ask_for_vote_without_level(qr_node from)
{
	const struct qr_message vote = {
		.kind = QR_MESSAGE_VOTE, .term = group()->status->term + 1, .transfer = true};
	struct qr_writer writer = begin();

	wire_put_raft(&writer, group()->config.group, &vote);
	rig_send(rig, from, &writer);
}

static void the_previous_release_takes_part_only_until_the_confirmation(void **state)
{
	qr_term term = group()->status->term;

	(void)state;
	rig->published.level.confirmed = WIRE_LEVEL_OLDEST;
	ask_for_vote_without_level(3);
	assert_int_equal(group()->status->term, term + 1);
	rig->published.level.confirmed = WIRE_LEVEL_NEWEST;
	ask_for_vote_without_level(3);
	claim_leadership(1, STORE_FORMAT_PAGED);
	assert_int_equal(group()->status->term, term + 1);
	assert_int_equal(rig->core->stats.drops[WIRE_DROP_VERSION], 2);
}

static void an_outdated_client_gets_times_but_no_records(void **state)
{
	(void)state;
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_OK);
	peer_agree(rig);
	for (uint32_t max_bytes = 0; max_bytes < 2; max_bytes++) {
		struct qr_writer writer = begin();

		for (unsigned copy = 0; copy < WIRE_READ_COPIES_TIME; copy++) {
			wire_put_read(&writer, group()->config.group,
				      &(struct wire_read){.request = 1, .max_bytes = max_bytes});
		}
		rig_send(rig, 0, &writer);
		assert_int_equal(rig->core->clients.read_count, max_bytes == 0);
		assert_int_equal(rig->core->clients.reply_count, max_bytes != 0);
		if (max_bytes != 0) {
			assert_int_equal(rig->core->clients.replies[rig->core->clients.reply_head]
						 .records.status,
					 QR_VERSION);
		}
		rig_drain(rig);
	}
}

static enum qr_error close_log(void)
{
	return dp_close_request(rig->core, group());
}

static void only_a_holder_of_the_key_confirms_an_upgrade(void **state)
{
	const struct wire_level level = {WIRE_LEVEL_NEWEST, WIRE_LEVEL_NEWEST, 0};
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));
	const struct dp_address from = {.channel = 1};
	struct qr_reader rest;

	(void)state;
	wire_put_level(&writer, &level);
	rest = qr_reader_over(datagram, qr_writer_size(&writer));
	assert_false(dp_callers_hold_key(rig->core, &from));
	assert_int_equal(dp_level_confirm(rig->core, &rest, &from), QR_OK);
	assert_int_equal(dp_core_learned_level(rig->core), WIRE_LEVEL_UNKNOWN);
	rest = qr_reader_over(datagram, qr_writer_size(&writer));
	assert_int_equal(dp_level_confirm(rig->core, &rest, &(struct dp_address){0}), QR_OK);
	assert_int_equal(dp_core_learned_level(rig->core), WIRE_LEVEL_NEWEST);
}

static void a_log_is_closed_once_its_close_entry_is_committed(void **state)
{
	(void)state;
	assert_int_equal(offer(WIRE_CHUNK_RECORDS, KEYED), QR_OK);
	assert_int_equal(close_log(), QR_BUSY);
	assert_int_equal(offer(WIRE_CHUNK_RECORDS, KEYED), QR_BUSY);
	assert_int_equal(close_log(), QR_BUSY);
	peer_agree(rig);
	assert_int_equal(close_log(), QR_OK);
	assert_int_equal(offer(WIRE_CHUNK_RECORDS, KEYED), QR_UNKNOWN_GROUP);
	assert_int_equal(group()->partition->committed_end, 1);
}

/** Returns true if the campaign has won or renewed a lease of ten minutes. */
static bool campaign(void)
{
	struct dp_tail request = {.group = group(),
				  .campaign = {WIRE_CAMPAIGN_RUN, 7, 1, 600000, "ada"}};

	dp_election_request(rig->core, &request);
	return group()->leader.election.renewed_ns == rig->core->now_ns;
}

/** Ask once to close a log with a holder. Returns true if the holder may renew a minute later. */
static bool renews_after_a_request_to_close(uint8_t level)
{
	rig->published.level.confirmed = level;
	peer_agree(rig);
	for (unsigned attempt = 0; !campaign(); attempt++) {
		assert_true(attempt < 3);
		peer_agree(rig);
	}
	peer_agree(rig);
	assert_int_equal(close_log(), QR_BUSY);
	rig->core->now_ns += 1000 * QR_MS;
	assert_false(campaign());
	rig->core->now_ns += 60000 * QR_MS;
	return campaign();
}

static void an_abandoned_deletion_lets_the_holder_renew(void **state)
{
	(void)state;
	assert_true(renews_after_a_request_to_close(WIRE_LEVEL_OLDEST));
}

static void a_recorded_deletion_outlasts_the_lease(void **state)
{
	(void)state;
	assert_false(renews_after_a_request_to_close(WIRE_LEVEL_0_6_0));
}

static void a_closed_log_answers_a_repeated_trim(void **state)
{
	(void)state;
	assert_int_equal(offer(WIRE_CHUNK_RECORDS, KEYED), QR_OK);
	dp_append_flush(rig->core, group());
	peer_agree(rig);
	group()->leader.start_leased_ns = 0; /* The election was long ago. */
	assert_int_equal(dp_retain_request(rig->core, group(), 1), QR_BUSY);
	assert_int_equal(close_log(), QR_BUSY);
	peer_agree(rig);
	assert_int_equal(close_log(), QR_OK);
	assert_int_equal(dp_retain_request(rig->core, group(), 1), QR_OK);
}

/* Its members can still change. That adds entries, until a snapshot covers the close entry. */
static void a_closed_log_stays_closed_after_a_start_from_a_snapshot(void **state)
{
	(void)state;
	assert_int_equal(close_log(), QR_BUSY);
	peer_agree(rig);
	for (unsigned n = 0; n < RIG_SEGMENT_BLOCKS; n++) {
		const struct dp_change change = {group()->status->configuration_index, 0x6,
						 n % 2 == 0 ? 0 : 0x8};

		assert_int_equal(dp_core_change_members(rig->core, 1, &change), QR_OK);
		peer_agree(rig);
	}
	rig_restart(rig, &snapshot, 0);
	rig_drain(rig);
	assert_int_equal(offer(WIRE_CHUNK_RECORDS, KEYED), QR_UNKNOWN_GROUP);
	assert_true(group()->partition->switched[STORE_FORMAT_CLOSABLE] >
		    group()->partition->close_index);
	assert_int_equal(group()->log->hashed_from,
			 group()->partition->switched[STORE_FORMAT_HASHED]);
}

static void the_logs_of_the_configuration_and_of_the_daemons_cannot_be_closed(void **state)
{
	(void)state;
	rig->core->config.made_first = 2;
	assert_int_equal(close_log(), QR_DENIED);
	rig->core->config.made_first = 1;
	memcpy(group()->config.name, "_audit", sizeof("_audit"));
	assert_int_equal(close_log(), QR_DENIED);
}

static void malformed_attributes_never_enter_the_log(void **state)
{
	(void)state;
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, TEXT("\0\0\0\0")), QR_MALFORMED);
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, TEXT("\4\0\0\0\1\3kv")), QR_MALFORMED);
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, TEXT("\1\0\0\0\0\1\0\0\0\0")), QR_MALFORMED);
	assert_int_equal(store_log_end(group()->log), 0);
}

static uint32_t hold_reads(uint32_t count, uint32_t wait_ms)
{
	for (uint32_t r = 0; r < count; r++) {
		const struct wire_read read = {.request = r, .max_bytes = 99, .wait_ms = wait_ms};
		struct qr_writer writer = begin();

		wire_put_read(&writer, group()->config.group, &read);
		rig_send(rig, 0, &writer);
	}
	return rig->core->clients.read_count + rig->core->clients.parked.count;
}

static void parked_reads_end_with_a_record_or_with_their_time(void **state)
{
	const uint32_t most = DP_READS_MAX + RIG_GROUPS * DP_PARKED_PER_GROUP;

	(void)state;
	assert_int_equal(hold_reads(most + 1, 1), most);
	assert_int_equal(rig->core->clients.reply_count, 1); /* BUSY */
	rig_drain(rig);
	peer_agree(rig);
	assert_int_equal(hold_reads(0, 0), 0);

	assert_int_equal(hold_reads(most, 100000), most);
	peer_agree(rig);
	assert_int_equal(hold_reads(0, 0), most);
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_OK);
	peer_agree(rig);
	assert_int_equal(hold_reads(0, 0), 0);
	assert_int_equal(group()->parked_count, 0);
}

static void closing_ends_parked_reads(void **state)
{
	(void)state;
	assert_int_equal(hold_reads(DP_READS_MAX + 1, 100000), DP_READS_MAX + 1);
	assert_int_equal(close_log(), QR_BUSY);
	peer_agree(rig);
	assert_int_equal(hold_reads(1, 100000), 0);
}

#define STORY(name) cmocka_unit_test_setup(name, set_up)

int main(void)
{
	const struct CMUnitTest tests[] = {
		STORY(a_log_has_format_4_from_its_first_entry),
		STORY(an_outdated_peer_is_ignored_until_it_restarts),
		STORY(the_previous_release_takes_part_only_until_the_confirmation),
		STORY(an_outdated_client_gets_times_but_no_records),
		STORY(a_node_learns_no_level_below_the_previous_release),
		STORY(only_a_holder_of_the_key_confirms_an_upgrade),
		STORY(a_log_is_closed_once_its_close_entry_is_committed),
		STORY(an_abandoned_deletion_lets_the_holder_renew),
		STORY(a_recorded_deletion_outlasts_the_lease),
		STORY(a_closed_log_answers_a_repeated_trim),
		STORY(a_closed_log_stays_closed_after_a_start_from_a_snapshot),
		STORY(the_logs_of_the_configuration_and_of_the_daemons_cannot_be_closed),
		STORY(closing_ends_parked_reads),
		STORY(malformed_attributes_never_enter_the_log),
		STORY(parked_reads_end_with_a_record_or_with_their_time),
	};

	return cmocka_run_group_tests_name("node/formats", tests, NULL, NULL);
}
