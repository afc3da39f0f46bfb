/* Objects by their descriptions: what is written is read again, and nothing else is. */
#include "control/shared/base/fields.h"
#include "control/shared/base/json.h"
#include "control/shared/base/units.h"

#include "consensus/base/prng.h"
#include "tests/unit/unit.h"

#include <string.h>

enum colour { RED, GREEN };

struct thing {
	uint8_t small;
	uint32_t large;
	uint64_t bound;
	bool on;
	enum colour colour;
	qr_node node;
	qr_nodes nodes;
	char name[8];
	struct ctl_address address;
	struct qr_ip ip;
};

static const char *const colours[] = {"red", "green", NULL};

#define THING(kind, name, ...) CTL_FIELD(kind, #name, struct thing, name, ##__VA_ARGS__)
static const struct ctl_field fields[] = {THING(WHOLE, small, .max = 200),
					  THING(WHOLE, large),
					  THING(WHOLE, bound, .max = UINT64_MAX),
					  THING(FLAG, on),
					  THING(WORD, colour, .words = colours),
					  THING(NODE, node),
					  THING(NODES, nodes, .none = true),
					  THING(CHARS, name),
					  THING(ADDRESS, address, .none = true),
					  THING(IP, ip, .none = true),
					  {0}};

static struct thing draw(struct qr_prng *prng)
{
	struct thing thing = {
		.small = (uint8_t)qr_prng_below(prng, 201),
		.large = (uint32_t)qr_prng_next(prng),
		.bound = qr_prng_below(prng, 4) == 0 ? UINT64_MAX : qr_prng_next(prng) >> 1,
		.on = qr_prng_below(prng, 2) == 0,
		.colour = (enum colour)qr_prng_below(prng, 2),
		.node = (qr_node)(1 + qr_prng_below(prng, QR_NODE_MAX)),
		.nodes = qr_prng_next(prng) & ~(qr_nodes)1,
	};

	for (uint64_t i = qr_prng_below(prng, sizeof(thing.name)); i > 0; i--)
		thing.name[i - 1] = (char)('a' + qr_prng_below(prng, 26));
	if (qr_prng_below(prng, 3) != 0) {
		thing.ip = qr_ip_of_v4((uint32_t)qr_prng_next(prng) | 1);
		thing.address = (struct ctl_address){
			thing.ip, (uint16_t)(1 + qr_prng_below(prng, UINT16_MAX))};
	}
	return thing;
}

static void what_is_written_is_read(void **state)
{
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 1);
	for (unsigned i = 0; i < 1000; i++) {
		const struct thing thing = draw(&prng);
		json_t *object = ctl_fields_json(fields, &thing);
		struct thing read = {0};
		json_t *again;

		assert_true(ctl_fields_read(fields, object, 0, &read));
		again = ctl_fields_json(fields, &read);
		assert_true(json_equal(object, again));
		assert_int_equal(read.bound, thing.bound);
		assert_int_equal(read.nodes, thing.nodes);
		assert_string_equal(read.name, thing.name);
		ctl_json_set(object, "more", json_null());
		assert_false(ctl_fields_read(fields, object, 0, &read));
		assert_true(ctl_fields_read(fields, object, 1, &read));
		json_decref(object);
		json_decref(again);
	}
}

static void what_is_of_another_kind_changes_nothing(void **state)
{
	static const struct {
		const char *name;
		const char *value;
	} wrong[] = {
		{"small", "201"},
		{"small", "-1"},
		{"small", "1.0"},
		{"large", "-1"},
		{"large", "4294967296"},
		{"bound", "-2"},
		{"on", "1"},
		{"colour", "\"blue\""},
		{"colour", "0"},
		{"node", "0"},
		{"node", "64"},
		{"nodes", "[1, 1]"},
		{"nodes", "[0]"},
		{"nodes", "\"\""},
		{"name", "\"too long\""},
		{"address", "\"::1\""},
		{"address", "\"[::1]:0\""},
		{"ip", "\"x\""},
	};
	const struct thing before = {.small = 7, .node = 1};

	(void)state;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		json_t *value = json_loads(wrong[i].value, JSON_DECODE_ANY, NULL);
		const struct ctl_field *field = fields;
		struct thing thing = before;

		while (strcmp(field->name, wrong[i].name) != 0)
			field++;
		assert_non_null(value);
		assert_false(ctl_field_read(field, value, (char *)&thing + field->offset));
		assert_memory_equal(&thing, &before, sizeof(thing));
		json_decref(value);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_is_written_is_read),
		cmocka_unit_test(what_is_of_another_kind_changes_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
