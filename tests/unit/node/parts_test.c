/* The pool of held chunks, against a model of what it was given. */
#include "consensus/base/prng.h"
#include "dataplane/node/clients/parts.h"
#include "tests/unit/unit.h"

#include <stdlib.h>

#define BODY_MAX 4000u
#define SESSIONS 40

static struct dp_parts parts;
static void *memory;

static int set_up(void **state)
{
	struct qr_arena arena;

	(void)state;
	parts = (struct dp_parts){0};
	qr_arena_init(&arena, NULL, 0);
	dp_parts_create(NULL, &arena, 8, BODY_MAX);
	memory = aligned_alloc(64, arena.used_bytes);
	assert_non_null(memory);
	qr_arena_init(&arena, memory, arena.used_bytes);
	dp_parts_create(&parts, &arena, 8, BODY_MAX);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	free(memory);
	return 0;
}

static uint8_t byte_of(uint64_t session, uint32_t offset)
{
	return (uint8_t)(session * 131 + offset % 251);
}

static void add_random_piece(struct qr_prng *prng, struct dp_part *part)
{
	struct wire_chunk piece = part->chunk;
	uint8_t bytes[BODY_MAX];
	uint32_t size_bytes;

	piece.offset = (uint32_t)qr_prng_below(prng, piece.total_bytes) / 500 * 500;
	size_bytes =
		piece.total_bytes - piece.offset < 700 ? piece.total_bytes - piece.offset : 700;
	for (uint32_t i = 0; i < size_bytes; i++)
		bytes[i] = byte_of(piece.session, piece.offset + i);
	piece.bulk = (struct qr_span){bytes, size_bytes};
	assert_true(dp_part_add(part, &piece));
}

static void admitted_chunks_complete_unharmed(void **state)
{
	struct dp_part *held[SESSIONS] = {0};
	unsigned completed = 0;
	unsigned refused = 0;
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (unsigned round = 0; round < 20000; round++) {
		uint64_t session = qr_prng_below(&prng, SESSIONS);
		const struct wire_chunk chunk = {.session = session,
						 .total_bytes = (uint32_t)(session + 1) * 100};
		struct dp_part *part = dp_parts_claim(&parts, 1, &chunk, round % 2 == 0);

		assert_true(held[session] == NULL || part == held[session]);
		held[session] = part;
		refused += part == NULL;
		if (part == NULL)
			continue;
		add_random_piece(&prng, part);
		if (!dp_part_is_whole(part))
			continue;
		for (uint32_t i = 0; i < chunk.total_bytes; i++)
			assert_int_equal(part->body[i], byte_of(session, i));
		dp_parts_release(&parts, part);
		held[session] = NULL;
		completed++;
	}
	assert_true(completed > 1000 && refused > 1000);
}

static void early_chunks_leave_room_until_they_expire(void **state)
{
	struct wire_chunk chunk = {.total_bytes = 1};

	(void)state;
	while (dp_parts_claim(&parts, 1, &chunk, true) != NULL)
		chunk.sequence++;
	chunk.total_bytes = BODY_MAX;
	assert_non_null(dp_parts_claim(&parts, 1, &chunk, false));
	dp_parts_expire(&parts, DP_PART_LIFE_NS / 2);
	assert_int_equal(parts.count, chunk.sequence + 1);
	dp_parts_expire(&parts, DP_PART_LIFE_NS);
	assert_int_equal(parts.count, 0);
}

/** The node checks a waiting chunk only once. */
static void a_whole_chunk_does_not_change(void **state)
{
	struct wire_chunk chunk = {.total_bytes = 1, .bulk = {(const uint8_t *)"a", 1}};
	struct dp_part *part = dp_parts_claim(&parts, 1, &chunk, false);

	(void)state;
	assert_true(dp_part_add(part, &chunk));
	chunk.bulk.data = (const uint8_t *)"b";
	assert_true(dp_part_add(part, &chunk));
	assert_int_equal(part->body[0], 'a');
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(admitted_chunks_complete_unharmed, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(early_chunks_leave_room_until_they_expire, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(a_whole_chunk_does_not_change, set_up, tear_down),
	};

	return cmocka_run_group_tests_name("node/parts", tests, NULL, NULL);
}
