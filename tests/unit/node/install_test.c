/* A node that is given a snapshot in the place of its log, and whoever asks it meanwhile. */
#include "tests/fuzz/node_peer.h"
#include "tests/unit/unit.h"

#include "consensus/base/crc.h"

#define LEADER 1
#define GROUP 1
#define BASE 100 /* the entry behind which the leader's log begins */
#define TERM 1

static struct snapshot snapshot;
static struct rig *rig;

static int set_up(void **state)
{
	(void)state;
	if (snapshot.size_bytes == 0)
		snapshot_init(&snapshot, rig_size_bytes());
	snapshot.count = 0;
	rig = rig_create(snapshot_prepare(&snapshot));
	rig_drain(rig);
	return 0;
}

/** One term, no sessions. */
static size_t make_file(uint8_t file[2 * QR_BLOCK_BYTES])
{
	struct qr_writer body = qr_writer_over(file + STORE_SNAPSHOT_STATE_AT, QR_BLOCK_BYTES);
	struct store_snapshot header = {
		.serial = 1,
		.cluster = RIG_CLUSTER,
		.group = GROUP,
		.geometry = {.segment_blocks = RIG_SEGMENT_BLOCKS,
			     .stride_blocks = RIG_STRIDE_BLOCKS},
		.base = {.index = BASE, .term = TERM, .block = RIG_SEGMENT_BLOCKS, .offset = 7},
		.spacing_blocks = 64,
		.segment = 1,
	};

	memset(file, 0, (size_t)2 * QR_BLOCK_BYTES);
	qr_write_u32(&body, 1);
	qr_write_u64(&body, 1);
	qr_write_u64(&body, TERM);
	qr_write_u32(&body, 0);
	header.state_bytes = (uint32_t)qr_writer_size(&body);
	header.body_crc = qr_crc32c(0, file + STORE_SNAPSHOT_HEADER_BYTES,
				    store_snapshot_body_bytes(&header));
	store_snapshot_encode(file, &header);
	return store_snapshot_file_bytes(&header);
}

static void offer(void)
{
	const struct qr_message message = {
		.kind = QR_MESSAGE_SNAPSHOT, .term = TERM, .index = BASE, .log_term = TERM};

	peer_send(rig, LEADER, GROUP, &message);
	rig_drain(rig);
	assert_int_equal(rig->asked.index, BASE);
}

static void give(void)
{
	static uint8_t datagram[4 * QR_BLOCK_BYTES];
	static uint8_t file[2 * QR_BLOCK_BYTES];
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));
	size_t file_bytes = make_file(file);
	const struct wire_fetched fetched = {
		.index = BASE,
		.block = WIRE_FETCH_SNAPSHOT,
		.entry_bytes = (uint32_t)file_bytes,
		.bulk = {file, file_bytes},
	};

	wire_begin(&writer);
	wire_put_fetched(&writer, GROUP, &fetched);
	qr_write_bytes(&writer, file, file_bytes);
	rig_send(rig, LEADER, &writer);
}

static void read_at_the_end(void)
{
	uint8_t datagram[WIRE_DATAGRAM_MIN];
	struct qr_writer writer = qr_writer_over(datagram, sizeof(datagram));
	const struct wire_read read = {.request = 1, .max_bytes = 1000};

	wire_begin(&writer);
	wire_put_read(&writer, GROUP, &read);
	rig_send(rig, 0, &writer);
	rig_turn(rig, RIG_TX_MAX);
	assert_int_equal(rig->core->clients.reply_count, 1);
}

static void a_snapshot_takes_the_place_of_the_log(void **state)
{
	(void)state;
	offer();
	give();
	rig_drain(rig);
	assert_int_equal(rig_group(rig, GROUP - 1)->phase, DP_PHASE_RUNNING);
	assert_int_equal(rig_group(rig, GROUP - 1)->status->commit, BASE);
	assert_int_equal(rig_group(rig, GROUP - 1)->partition->committed_end, 7);
}

/*
 * A read that found nothing more is answered in the next turn. If the snapshot is whole in between,
 * the group is silent by then; what the answer says of the records is true all the same.
 */
static void a_reader_at_the_end_is_told_so_while_the_log_goes(void **state)
{
	(void)state;
	offer();
	read_at_the_end();
	give();
	assert_int_equal(rig_group(rig, GROUP - 1)->phase, DP_PHASE_SILENT);
	rig_turn(rig, RIG_TX_MAX); /* judged as it leaves: node_check.c */
	assert_int_equal(rig->core->clients.reply_count, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_snapshot_takes_the_place_of_the_log, set_up),
		cmocka_unit_test_setup(a_reader_at_the_end_is_told_so_while_the_log_goes, set_up),
	};

	return cmocka_run_group_tests_name("node/install", tests, NULL, NULL);
}
