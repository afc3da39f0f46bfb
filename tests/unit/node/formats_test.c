/* When a leader switches a log's format, how it closes a log, and how it holds many reads. */
#include "dataplane/node/leader/leader.h"
#include "tests/fuzz/node_peer.h"
#include "tests/unit/unit.h"

#include "consensus/base/crc.h"
#include "dataplane/node/clients/clients.h"
#include "dataplane/node/edge/send.h"
#include "storage/engine/internal.h"

#define TEXT(literal) ((struct qr_span){(const uint8_t *)(literal), sizeof(literal) - 1})
#define KEYED TEXT("\4\0\0\0\1\1kv")

static const uint64_t nonce[2] = {1, 2};

static struct snapshot snapshot;
static struct rig *rig;
static uint8_t datagram[WIRE_DATAGRAM_MIN];
static struct wire_obstacle named; /* by the last refusal */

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

static size_t room_after_announcement(struct dp_peer *peer, enum store_format format)
{
	struct qr_message heartbeat = {.kind = QR_MESSAGE_HEARTBEAT,
				       .from = peer->config.node,
				       .log_term = format,
				       .last = qr_nodes_of(peer->config.node)};
	static struct dp_tx tx = {.data = datagram, .capacity_bytes = sizeof(datagram)};
	struct qr_writer writer;

	dp_formats_hear(rig->core, &heartbeat);
	rig->core->tx = &tx;
	rig->core->tx_used = 0;
	assert_non_null(dp_send_begin_peer(rig->core, peer, &writer));
	return (size_t)(writer.end - writer.start);
}

static void an_older_peer_gets_no_datagram_beyond_its_buffers(void **state)
{
	struct dp_peer *peer = &rig->core->peers[0];

	(void)state;
	peer->config.datagram_max = 1200;
	peer->config.released_max = 600;
	assert_int_equal(room_after_announcement(peer, STORE_FORMAT_PACKED), 1200);
	assert_int_equal(room_after_announcement(peer, STORE_FORMAT_CLOSABLE), 600);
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
	if (rig->core->reply_count != 0) {
		status = rig->core->replies[rig->core->reply_head].chunk.status;
		named = rig->core->replies[rig->core->reply_head].chunk.refusal.obstacle;
		rig_drain(rig);
	}
	assert_true(store_entry_is_open(group()->log) == (status == QR_OK));
	return status;
}

/** A heartbeat's reply from an older release, which knows these nodes to support format 2. */
static void say(qr_node from, qr_nodes understanding)
{
	const struct qr_message reply = {.kind = QR_MESSAGE_HEARTBEAT_REPLY,
					 .term = group()->status->term,
					 .next_term = understanding};

	peer_send(rig, from, group()->config.group, &reply);
}

static uint8_t slot_version(uint8_t which)
{
	return rig->disks[which].slots[4];
}

static void an_old_member_prevents_attributes_until_it_is_upgraded(void **state)
{
	(void)state;
	say(3, 0);
	say(1, 0xe); /* hearsay does not override it */
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_UNSUPPORTED);
	assert_true(named.node == 3 && !named.is_unreachable);
	assert_int_equal(offer(WIRE_CHUNK_RECORDS, KEYED), QR_OK);
	peer_agree(rig);
	assert_int_equal(slot_version(0), STORE_FORMAT_FIRST);
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_OK);
	peer_agree(rig);
	assert_int_equal(group()->partition->committed_end, 2);
	assert_int_equal(slot_version(0), STORE_FORMAT_ATTRIBUTED);
	assert_int_equal(slot_version(1), STORE_FORMAT_FIRST);
}

/** Move the beginnings of the wait for node 3 into the past. */
static void wait_in_vain(void)
{
	qr_ns long_ago_ns = rig->core->now_ns - DP_FORMAT_PATIENCE_NS - RIG_TIMEOUT_NS;

	group()->leader.gate.awaited_ns = group()->leader.tenure_ns = long_ago_ns;
	dp_core_find_peer(rig->core, 3)->met_ns = long_ago_ns;
}

static void an_unknown_member_has_time_to_answer(void **state)
{
	(void)state;
	dp_formats_forget(rig->core, 3);
	dp_core_find_peer(rig->core, 3)->heard_ns = 0;
	wait_in_vain(); /* no chunk has waited yet */
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_BUSY);
	wait_in_vain();
	group()->leader.tenure_ns = rig->core->now_ns; /* an election */
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_BUSY);
	wait_in_vain();
	rig->senders[3].incarnation++; /* a start */
	peer_tell_time(rig, 3, rig_time(rig));
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_BUSY);
	say(3, 0x8);
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_OK);
}

static void a_member_that_lives_but_answers_no_heartbeat_is_named(void **state)
{
	(void)state;
	rig->senders[3].incarnation++; /* it may have come back as any release */
	peer_tell_time(rig, 3, rig_time(rig));
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_BUSY);
	wait_in_vain();
	peer_tell_time(rig, 3, rig_time(rig));
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_UNSUPPORTED);
	assert_true(named.node == 3 && named.is_unreachable);
	say(1, 0xe);
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_OK);
}

static void after_the_first_record_no_member_is_awaited(void **state)
{
	(void)state;
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_OK);
	peer_agree(rig);
	rig_restart(rig, &snapshot, 0);
	rig_drain(rig);
	peer_follow(rig);
	dp_formats_forget(rig->core, 3);
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_OK);
	say(3, 0);
	assert_true(dp_format_excludes(rig->core, group(), qr_nodes_of(3)));
	assert_false(dp_format_excludes(rig->core, rig_group(rig, 1), qr_nodes_of(3)));
}

static enum qr_error close_log(void)
{
	return dp_close_request(rig->core, group());
}

static void a_remembered_member_that_is_down_delays_nothing(void **state)
{
	(void)state;
	dp_formats_forget(rig->core, 3);
	dp_core_find_peer(rig->core, 3)->is_silent = true;
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_BUSY);
	rig->published.support.nodes[STORE_FORMAT_ATTRIBUTED] = qr_nodes_of(3);
	assert_int_equal(dp_format_refusal(rig->core, group(), STORE_FORMAT_CLOSABLE), QR_BUSY);
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_OK);
}

static void a_running_member_is_asked_in_case_it_was_downgraded(void **state)
{
	(void)state;
	rig->published.support.nodes[STORE_FORMAT_ATTRIBUTED] = qr_nodes_of(3);
	rig->senders[3].incarnation++;
	peer_tell_time(rig, 3, rig_time(rig));
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_BUSY);
	say(3, 0);
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_UNSUPPORTED);
}

static void an_unconfirmed_upgrade_allows_only_the_switches_that_are_asked_for(void **state)
{
	(void)state;
	rig->published.level = (struct wire_level){WIRE_LEVEL_0_2_0, WIRE_LEVEL_NEWEST, 0};
	assert_int_equal(dp_format_of_trim(rig->core, group()), STORE_FORMAT_FIRST);
	assert_int_equal(dp_format_refusal(rig->core, group(), STORE_FORMAT_PACKED), QR_OK);
	rig->published.level.confirmed = WIRE_LEVEL_0_3_0;
	assert_int_equal(dp_format_of_trim(rig->core, group()), STORE_FORMAT_HASHED);
	assert_true(dp_format_is_withheld(rig->core, group(), STORE_FORMAT_PACKED));
	rig->published.level.confirmed = WIRE_LEVEL_NEWEST;
	assert_true(dp_format_is_usable(rig->core, group(), STORE_FORMAT_NEWEST));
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

static void a_member_of_format_2_prevents_closing_but_not_attributes(void **state)
{
	(void)state;
	say(3, 0xe);
	assert_int_equal(close_log(), QR_UNSUPPORTED);
	assert_true(group()->leader.gate.obstacle.node == 3 &&
		    !group()->leader.gate.obstacle.is_unreachable);
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_OK);
}

static void a_future_release_supports_all_formats_of_this_one(void **state)
{
	const struct qr_message reply = {.kind = QR_MESSAGE_HEARTBEAT_REPLY,
					 .term = group()->status->term,
					 .log_term = STORE_FORMAT_NEWEST + 1,
					 .last = 0xa};

	(void)state;
	dp_formats_forget(rig->core, 3);
	dp_core_find_peer(rig->core, 3)->is_silent = true;
	peer_send(rig, 1, group()->config.group, &reply);
	assert_int_equal(dp_format_refusal(rig->core, group(), STORE_FORMAT_NEWEST), QR_OK);
}

static void a_node_that_is_too_old_becomes_no_learner(void **state)
{
	struct dp_change change = {.voters = 0x6};

	(void)state;
	assert_int_equal(dp_core_change_members(rig->core, 1, &change), QR_OK);
	peer_agree(rig);
	assert_int_equal(offer(WIRE_CHUNK_ATTRIBUTED, KEYED), QR_OK);
	peer_agree(rig);
	say(3, 0);
	change = (struct dp_change){group()->status->configuration_index, 0x6, 0x8};
	assert_int_equal(dp_core_change_members(rig->core, 1, &change), QR_UNSUPPORTED);
	dp_formats_forget(rig->core, 3); /* so the leader finds out only afterwards */
	assert_int_equal(dp_core_change_members(rig->core, 1, &change), QR_OK);
	say(3, 0);
	assert_int_equal(dp_core_change_members(rig->core, 1, &change), QR_UNSUPPORTED);
}

static void a_trim_switches_the_log_only_if_all_members_support_hashes(void **state)
{
	(void)state;
	say(3, 0xe);
	assert_int_equal(dp_format_of_trim(rig->core, group()), STORE_FORMAT_FIRST);
	dp_formats_forget(rig->core, 3);
	assert_int_equal(dp_format_of_trim(rig->core, group()), STORE_FORMAT_FIRST);
	assert_int_equal(group()->leader.gate.awaited, 0);
	peer_send(rig, 3, group()->config.group,
		  &(struct qr_message){.kind = QR_MESSAGE_HEARTBEAT_REPLY,
				       .term = group()->status->term,
				       .log_term = STORE_FORMAT_NEWEST,
				       .last = 0xe});
	assert_int_equal(dp_format_of_trim(rig->core, group()), STORE_FORMAT_HASHED);
	rig->core->config.erase_expired = true;
	assert_int_equal(dp_format_of_trim(rig->core, group()), STORE_FORMAT_FIRST);
	rig->core->config.erase_expired = false;
	memcpy(group()->config.name, "_audit", sizeof("_audit"));
	assert_int_equal(dp_format_of_trim(rig->core, group()), STORE_FORMAT_FIRST);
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
	assert_int_equal(slot_version(0), STORE_FORMAT_CLOSABLE);
	assert_int_equal(slot_version(1), STORE_FORMAT_FIRST);
}

static void a_closed_log_answers_a_repeated_trim(void **state)
{
	(void)state;
	assert_int_equal(offer(WIRE_CHUNK_RECORDS, KEYED), QR_OK);
	dp_append_flush(rig->core, group());
	peer_agree(rig);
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
	assert_int_equal(slot_version(0), STORE_FORMAT_FIRST);
}

static uint32_t hold_reads(uint32_t count, uint32_t wait_ms)
{
	for (uint32_t r = 0; r < count; r++) {
		const struct wire_read read = {.request = r, .max_bytes = 99, .wait_ms = wait_ms};
		struct qr_writer writer = begin();

		wire_put_read(&writer, group()->config.group, &read);
		rig_send(rig, 0, &writer);
	}
	return rig->core->read_count + rig->core->parked.count;
}

static void parked_reads_end_with_a_record_or_with_their_time(void **state)
{
	const uint32_t most = DP_READS_MAX + RIG_GROUPS * DP_PARKED_PER_GROUP;

	(void)state;
	assert_int_equal(hold_reads(most + 1, 1), most);
	assert_int_equal(rig->core->reply_count, 1); /* BUSY */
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
		STORY(an_old_member_prevents_attributes_until_it_is_upgraded),
		STORY(an_unknown_member_has_time_to_answer),
		STORY(a_member_that_lives_but_answers_no_heartbeat_is_named),
		STORY(after_the_first_record_no_member_is_awaited),
		STORY(a_remembered_member_that_is_down_delays_nothing),
		STORY(a_running_member_is_asked_in_case_it_was_downgraded),
		STORY(an_unconfirmed_upgrade_allows_only_the_switches_that_are_asked_for),
		STORY(only_a_holder_of_the_key_confirms_an_upgrade),
		STORY(a_member_of_format_2_prevents_closing_but_not_attributes),
		STORY(a_future_release_supports_all_formats_of_this_one),
		STORY(a_node_that_is_too_old_becomes_no_learner),
		STORY(a_trim_switches_the_log_only_if_all_members_support_hashes),
		STORY(a_log_is_closed_once_its_close_entry_is_committed),
		STORY(a_closed_log_answers_a_repeated_trim),
		STORY(a_closed_log_stays_closed_after_a_start_from_a_snapshot),
		STORY(the_logs_of_the_configuration_and_of_the_daemons_cannot_be_closed),
		STORY(an_older_peer_gets_no_datagram_beyond_its_buffers),
		STORY(closing_ends_parked_reads),
		STORY(malformed_attributes_never_enter_the_log),
		STORY(parked_reads_end_with_a_record_or_with_their_time),
	};

	return cmocka_run_group_tests_name("node/formats", tests, NULL, NULL);
}
