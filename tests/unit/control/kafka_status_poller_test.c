/*
 * The order in which the poller asks a node's cores. The linker replaces the client.
 */
#include "control/gateway/cluster/status_poller.h"

#include "consensus/wire/rows.h"
#include "dataplane/client/protocol/machine.h"
#include "tests/unit/unit.h"

static struct kafka_status_poller poller;
static struct dp_question asked;

struct dp_cluster_view view(struct quorate_client *client) __asm__("__wrap_dp_admin_view");
struct dp_client *machine(struct quorate_client *client) __asm__("__wrap_dp_admin_machine");
enum qr_error ask(struct dp_client *client,
		  const struct dp_question *question) __asm__("__wrap_dp_client_ask_status");

struct dp_cluster_view view(struct quorate_client *client)
{
	static const struct quorate_node node = {.node = 1};

	(void)client;
	return (struct dp_cluster_view){.nodes = &node, .node_count = 1};
}

struct dp_client *machine(struct quorate_client *client)
{
	(void)client;
	return NULL;
}

enum qr_error ask(struct dp_client *client, const struct dp_question *question)
{
	(void)client;
	asked = *question;
	return QR_OK;
}

static void expect(unsigned core, enum qr_error error)
{
	static const struct dp_config config;
	static struct dp_answer answer = {.status = {.cores = 3, .form = WIRE_FORM_ROWS}};

	poller.polls[1].due_ns = 0;
	kafka_status_poller_tick(&poller, NULL, &config);
	assert_int_equal(asked.core, core);
	answer.error = error;
	asked.on_answer(asked.context, &answer);
}

static void a_stuck_core_does_not_hide_the_later_ones(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 30; i++) {
		expect(i % 3, i % 3 == 1 ? QR_TIMED_OUT : QR_OK);
		assert_int_equal(poller.heard, qr_nodes_of(1));
	}
	assert_true(poller.health.reported_ns[1] != 0);
	poller.health.reported_ns[1] = 0;
	for (unsigned i = 0; i < 6; i++)
		expect(i % 3, QR_TIMED_OUT);
	assert_int_equal(poller.heard, 0);
	assert_true(poller.health.reported_ns[1] == 0);
}

/* Answer for a core with 200 groups until the poller pauses. Returns the number of pages. */
static unsigned count_pages(uint32_t role_changes)
{
	static const struct dp_config config;
	static const uint8_t rows[20]; /* each repeats the row before */
	unsigned count = 0;

	poller.polls[1].due_ns = 0;
	kafka_status_poller_tick(&poller, NULL, &config);
	for (; poller.polls[1].is_asking && count < 100; count++) {
		const struct dp_answer answer = {.status = {
							 .cores = 1,
							 .total = 200,
							 .first = asked.first,
							 .form = WIRE_FORM_ROWS,
							 .role_changes = role_changes,
							 .rows = {rows, sizeof(rows)},
						 }};

		asked.on_answer(asked.context, &answer);
	}
	return count;
}

static void a_quiet_node_costs_one_page_until_a_role_changes(void **state)
{
	(void)state;
	memset(&poller, 0, sizeof(poller));
	assert_int_equal(count_pages(0), 10);
	assert_int_equal(count_pages(0), 1);
	assert_int_equal(count_pages(0), 1);
	assert_int_equal(count_pages(1), 8);
	assert_int_equal(count_pages(1), 10);
	assert_int_equal(count_pages(1), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stuck_core_does_not_hide_the_later_ones),
		cmocka_unit_test(a_quiet_node_costs_one_page_until_a_role_changes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
