#include "control/daemon/services/proxy/reply.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <string.h>

#define OK "HTTP/1.1 200 OK\r\n"
#define CHUNKED OK "Transfer-Encoding: chunked\r\n\r\n"

static char bytes[CTL_REPLY_HEAD_MAX * 2];
static struct ctl_reply reply;

/* All of an answer at once. @return its problem. */
static const char *read_all(const char *text)
{
	size_t size_bytes = (size_t)snprintf(bytes, sizeof(bytes), "%s", text);
	size_t head_bytes;
	const char *problem = ctl_reply_read_head(bytes, size_bytes, false, &reply, &head_bytes);

	if (problem != NULL)
		return problem;
	assert_int_not_equal(head_bytes, 0);
	size_bytes -= head_bytes;
	return ctl_reply_read_body(&reply, bytes + head_bytes, &size_bytes);
}

static void what_two_programs_could_frame_differently_is_refused(void **state)
{
	static const char *const texts[] = {
		"HTTP/2 200\r\n\r\n",
		"HTTP/1.1 20\r\n\r\n",
		"HTTP/1.1 2000\r\n\r\n",
		"HTTP/1.1 600 X\r\n\r\n",
		OK "Content-Length: 1\r\nContent-Length: 2\r\n\r\n",
		OK "Content-Length: +1\r\n\r\n",
		OK "Content-Length: 1, 1\r\n\r\n",
		OK "Content-Length: 18446744073709551617\r\n\r\n",
		OK "Content-Length : 1\r\n\r\n",
		OK "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
		OK "Transfer-Encoding: gzip, chunked\r\n\r\n",
		OK "A: 1\r\n folded: 2\r\n\r\n",
		OK "A: 1\rB: 2\r\n\r\n",
		OK ": 1\r\n\r\n",
		CHUNKED "\r\n",
		CHUNKED "0x1\r\n",
		CHUNKED ";a\r\n",
		CHUNKED "1\na",
		CHUNKED "1;a\nb\r\n",
		CHUNKED "1\r\nab\r\n",
		CHUNKED "10000000000000001\r\n",
	};

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		if (read_all(texts[i]) == NULL)
			fail_msg("accepted: %s", texts[i]);
	}
}

static void a_connection_is_reused_only_after_a_clean_end(void **state)
{
	static const struct {
		const char *text;
		bool is_reusable;
	} rows[] = {
		{OK "Content-Length: 1\r\ncontent-length:1 \r\n\r\nx", true},
		{"HTTP/1.1 204\n\n", true},
		{"HTTP/1.1 204\nContent-Length: 1\n\n", false},
		{CHUNKED "0\r\nA: 1\r\n\r\n", true},
		{OK "Content-Length: 1\r\n\r\nxy", false},
		{OK "Content-Length: 0\r\nConnection: a,Close\r\n\r\n", false},
		{"HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n", false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		assert_null(read_all(rows[i].text));
		assert_int_equal(reply.stage, CTL_REPLY_COMPLETE);
		assert_int_equal(reply.is_reusable, rows[i].is_reusable);
	}
}

static void half_a_head_asks_for_more(void **state)
{
	size_t head_bytes;

	(void)state;
	memcpy(bytes, CHUNKED, sizeof(CHUNKED));
	for (size_t size_bytes = 0; size_bytes < strlen(CHUNKED); size_bytes++) {
		assert_null(ctl_reply_read_head(bytes, size_bytes, false, &reply, &head_bytes));
		assert_int_equal(head_bytes, 0);
	}
}

static void any_chunks_in_any_pieces_give_the_body_and_end_at_the_last_byte(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 2000; seed++) {
		struct qr_prng prng;
		char body[512];
		char wire[2048];
		size_t body_bytes = 0;
		size_t wire_bytes = 0;
		size_t read_bytes = 0;
		size_t size_bytes;

		qr_prng_init(&prng, seed);
		do {
			size_bytes = body_bytes < 400 ? qr_prng_below(&prng, 40) : 0;
			wire_bytes += (size_t)snprintf(wire + wire_bytes, 32,
						       seed % 2 ? "%zx\r\n" : "0%zX ;a=1\r\n",
						       size_bytes);
			for (size_t i = 0; i < size_bytes; i++) {
				wire[wire_bytes++] = body[body_bytes++] =
					"0\r\nx"[qr_prng_below(&prng, 4)];
			}
			wire_bytes += (size_t)snprintf(wire + wire_bytes, 3, "\r\n");
		} while (size_bytes > 0);
		assert_null(read_all(CHUNKED));
		for (size_t at = 0; at < wire_bytes;) {
			size_t step =
				1 +
				qr_prng_below(&prng, wire_bytes - at < 50 ? wire_bytes - at : 50);

			size_bytes = step;
			assert_int_not_equal(reply.stage, CTL_REPLY_COMPLETE);
			assert_null(ctl_reply_read_body(&reply, wire + at, &size_bytes));
			assert_int_equal(memcmp(wire + at, body + read_bytes, size_bytes), 0);
			read_bytes += size_bytes;
			at += step;
		}
		assert_int_equal(read_bytes, body_bytes);
		assert_true(reply.stage == CTL_REPLY_COMPLETE && reply.is_reusable);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_two_programs_could_frame_differently_is_refused),
		cmocka_unit_test(a_connection_is_reused_only_after_a_clean_end),
		cmocka_unit_test(half_a_head_asks_for_more),
		cmocka_unit_test(any_chunks_in_any_pieces_give_the_body_and_end_at_the_last_byte),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
