#include "tests/unit/wire/one.h"
#include "tests/unit/wire/sample.h"

static struct one one;
static struct qr_prng prng;

static void describe_comes_back(void **state)
{
	const struct wire_describe put = {.request = 0x123456789abcdefu, .first = 77};
	struct wire_describe got;

	(void)state;
	wire_put_describe(one_begin(&one), &put);
	assert_int_equal(wire_get_describe(one_end(&one), &got), QR_OK);
	SAME(put, got, request);
	SAME(put, got, first);
}

static void descriptions_come_back(void **state)
{
	(void)state;
	for (unsigned i = 0; i < ONE_ROUNDS; i++) {
		struct wire_description put;
		struct wire_description got;

		sample_description(&prng, &put);
		wire_put_description(one_begin(&one), &put);
		assert_int_equal(wire_get_description(one_end(&one), &got), QR_OK);
		SAME(put, got, request);
		SAME(put, got, total);
		SAME(put, got, first);
		SAME(put, got, partition_count);
		SAME(put, got, node_count);
		for (uint32_t j = 0; j < put.partition_count; j++) {
			SAME(put, got, partitions[j].group);
			SAME(put, got, partitions[j].partition);
			SAME(put, got, partitions[j].leader);
			SAME(put, got, partitions[j].replicas);
			SAME(put, got, partitions[j].durability);
			assert_string_equal(put.partitions[j].name, got.partitions[j].name);
		}
		for (uint32_t j = 0; j < put.node_count; j++) {
			SAME(put, got, nodes[j].node);
			SAME(put, got, nodes[j].cores);
			SAME(put, got, nodes[j].port);
			assert_true(qr_ip_is_same(put.nodes[j].ip, got.nodes[j].ip));
		}
	}
}

/** One partition named "log" and one node. */
static struct wire_description small(void)
{
	return (struct wire_description){
		.total = 1,
		.partition_count = 1,
		.partitions = {{.group = 1, .replicas = 0xe, .leader = 2, .name = "log"}},
		.node_count = 1,
		.nodes = {{.node = 1, .cores = 2, .port = 9000, .ip = qr_ip_of_v4(0x7f000001)}},
	};
}

static void a_name_of_every_length_comes_back(void **state)
{
	(void)state;
	for (size_t length = 1; length <= WIRE_NAME_MAX; length++) {
		struct wire_description put = small();
		struct wire_description got;

		memset(put.partitions[0].name, 'x', length);
		wire_put_description(one_begin(&one), &put);
		assert_int_equal(wire_get_description(one_end(&one), &got), QR_OK);
		assert_int_equal(strlen(got.partitions[0].name), length < 3 ? 3 : length);
	}
}

static void impossible_descriptions_are_malformed(void **state)
{
	/* Body: 20 bytes, a partition of 19 bytes and "log", a node of 8 bytes. */
	static const struct {
		size_t at;
		uint8_t value;
	} cases[] = {
		{8, 0},	   /* total: fewer than are here */
		{16, 9},   /* too many partitions */
		{16, 2},   /* more than are here */
		{17, 17},  /* too many nodes */
		{17, 2},   /* more than are here */
		{17, 0},   /* fewer: bytes are left */
		{18, 2},   /* no flag */
		{19, 1},   /* reserved */
		{28, 0xf}, /* a replica numbered 0 */
		{36, 64},  /* leader */
		{37, 2},   /* durability */
		{38, 0},   /* an empty name */
		{38, 64},  /* a name too long */
		{40, 0},   /* NUL in the name */
		{40, ' '}, /* what no name has: it will be printed, and typed */
		{40, 0x1b}, {40, 0xe4}, {39, '.'}, {42, 0}, /* node 0 */
		{42, 64},				    /* node 64 */
		{43, 0},				    /* no cores */
		{45, 0xff}, /* port + cores beyond the last port: with 0xff below */
	};

	(void)state;
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct wire_description put = small();
		struct wire_description got;

		put.nodes[0].port = 0x00ff;
		wire_put_description(one_begin(&one), &put);
		assert_int_equal(wire_get_description(one_end(&one), &got), QR_OK);
		*one_body(&one, cases[i].at) = cases[i].value;
		assert_int_equal(wire_get_description(&one.message, &got), QR_MALFORMED);
	}
}

static void a_node_is_described_once(void **state)
{
	struct wire_description put = small();
	struct wire_description got;

	(void)state;
	put.node_count = 3;
	for (qr_node n = 1; n < 3; n++) {
		put.nodes[n] = put.nodes[0];
		put.nodes[n].node = (qr_node)(put.nodes[0].node + n);
	}
	wire_put_description(one_begin(&one), &put);
	assert_int_equal(wire_get_description(one_end(&one), &got), QR_OK);
	put.nodes[2].node = put.nodes[0].node;
	wire_put_description(one_begin(&one), &put);
	assert_int_equal(wire_get_description(one_end(&one), &got), QR_MALFORMED);
}

/** DESCRIPTION and ADDRESSES in one datagram. @return a reader behind the first. */
static struct qr_reader put_both(const struct wire_description *put, struct wire_description *got)
{
	struct qr_reader reader;

	wire_put_description(one_begin(&one), put);
	wire_put_addresses(&one.writer, put);
	assert_false(one.writer.failed);
	reader = qr_reader_over(one.bytes, qr_writer_size(&one.writer));
	assert_int_equal(wire_next(&reader, &one.message), QR_OK);
	assert_int_equal(wire_get_description(&one.message, got), QR_OK);
	return reader;
}

static void addresses_complete_a_description(void **state)
{
	(void)state;
	for (unsigned i = 0; i < ONE_ROUNDS; i++) {
		struct wire_description put;
		struct wire_description got;
		struct qr_reader rest;

		sample_description(&prng, &put);
		for (uint32_t j = 0; j < put.node_count; j++) {
			for (size_t b = 0; b < sizeof(struct qr_ip); b++)
				put.nodes[j].ip.bytes[b] = (uint8_t)qr_prng_next(&prng);
			put.nodes[j].datagram_max =
				(uint16_t)(WIRE_DATAGRAM_MIN + qr_prng_below(&prng, 60000));
		}
		rest = put_both(&put, &got);
		assert_int_equal(wire_next_addresses(&rest, &got), QR_OK);
		assert_int_equal(wire_next_addresses(&rest, &got), QR_AGAIN);
		assert_int_equal(qr_reader_left(&rest), 0);
		assert_memory_equal(put.nodes, got.nodes, put.node_count * sizeof(put.nodes[0]));
	}
}

static struct wire_address any_address(void)
{
	struct wire_address address = {0};

	if (qr_prng_below(&prng, 3) != 0) {
		address.ip.bytes[qr_prng_below(&prng, sizeof(address.ip))] = 7;
		address.port = (uint16_t)(1 + qr_prng_below(&prng, 65000));
	}
	return address;
}

static void advertised_addresses_fit_the_smallest_datagram(void **state)
{
	(void)state;
	for (unsigned i = 0; i < ONE_ROUNDS; i++) {
		struct wire_description put;
		struct wire_description got;
		struct qr_reader rest;

		sample_description(&prng, &put);
		put.version = put.digest = i % 2;
		for (uint32_t j = 0; j < put.partition_count; j++)
			memset(put.partitions[j].name, 'n', WIRE_NAME_MAX);
		for (uint32_t j = 0; j < put.node_count; j++) {
			put.nodes[j].datagram_max = WIRE_DATAGRAM_MIN;
			put.nodes[j].advertised = any_address();
			put.nodes[j].daemon = any_address();
		}
		rest = put_both(&put, &got);
		assert_in_range(qr_writer_size(&one.writer), 1,
				WIRE_DATAGRAM_MIN - WIRE_HEADER_BYTES);
		assert_in_range(got.partition_count, put.partition_count != 0, put.partition_count);
		assert_int_equal(wire_next_addresses(&rest, &got), QR_OK);
		assert_int_equal(qr_reader_left(&rest), 0);
		assert_memory_equal(put.nodes, got.nodes, put.node_count * sizeof(put.nodes[0]));

		/* Damage is refused, or leaves ports to which a client can add a core. */
		rest = put_both(&put, &got);
		one.bytes[qr_writer_size(&one.writer) - 1 -
			  qr_prng_below(&prng, qr_reader_left(&rest))] = 0xff;
		(void)!wire_next_addresses(&rest, &got);
		for (uint32_t j = 0; j < got.node_count; j++) {
			assert_true(got.nodes[j].advertised.port + got.nodes[j].cores - 1 <=
				    UINT16_MAX);
		}
	}
}

static void a_client_of_an_older_version_has_its_description(void **state)
{
	struct wire_description put = small();
	struct wire_description got;
	struct qr_reader rest;

	(void)state;
	put.nodes[0].datagram_max = 1472;
	rest = put_both(&put, &got);
	assert_int_equal(qr_ip_v4(got.nodes[0].ip), 0x7f000001);
	assert_int_equal(wire_next(&rest, &one.message), QR_MALFORMED);
}

static void wrong_addresses_change_nothing(void **state)
{
	/* The message: 8 bytes of header, 16 of an address, 2 of a size. */
	static const struct {
		size_t at;
		uint8_t value;
	} cases[] = {{1, 1}, {2, 17}, {3, 1}, {4, 1}, {25, 0}};

	(void)state;
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct wire_description put = small();
		struct wire_description got;
		struct qr_reader rest;

		put.nodes[0].datagram_max = 1472;
		rest = put_both(&put, &got);
		one.bytes[(size_t)(rest.at - one.bytes) + cases[i].at] = cases[i].value;
		assert_int_equal(wire_next_addresses(&rest, &got), QR_MALFORMED);
		assert_int_equal(got.nodes[0].datagram_max, 0);
	}
}

static int seed(void **state)
{
	(void)state;
	qr_prng_init(&prng, 2);
	return 0;
}

static void a_describe_may_name_a_valid_log(void **state)
{
	static const struct wire_describe asks[] = {{.log = ""}, {.log = "orders"}, {.log = "@x"}};

	(void)state;
	for (size_t i = 0; i < sizeof(asks) / sizeof(asks[0]); i++) {
		uint8_t bytes[128];
		struct qr_writer writer = qr_writer_over(bytes, sizeof(bytes));
		struct wire_message message;
		struct wire_describe got;
		struct qr_reader rest;

		wire_put_describe(&writer, &asks[i]);
		rest = qr_reader_over(bytes, qr_writer_size(&writer));
		assert_int_equal(wire_next(&rest, &message), QR_OK);
		assert_int_equal(wire_get_describe(&message, &got), QR_OK);
		assert_int_equal(wire_next_wanted(&rest, &got), i < 2 ? QR_OK : QR_MALFORMED);
		assert_string_equal(got.log, i < 2 ? asks[i].log : "");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_describe_may_name_a_valid_log),
		cmocka_unit_test(describe_comes_back),
		cmocka_unit_test(descriptions_come_back),
		cmocka_unit_test(a_name_of_every_length_comes_back),
		cmocka_unit_test(impossible_descriptions_are_malformed),
		cmocka_unit_test(a_node_is_described_once),
		cmocka_unit_test(addresses_complete_a_description),
		cmocka_unit_test(advertised_addresses_fit_the_smallest_datagram),
		cmocka_unit_test(a_client_of_an_older_version_has_its_description),
		cmocka_unit_test(wrong_addresses_change_nothing),
	};

	return cmocka_run_group_tests_name("wire/describe", tests, seed, NULL);
}
