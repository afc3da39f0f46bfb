/* What a node remembers of the nodes that came, moved or left. */
#include "tests/unit/storage/io/files.h"
#include "tests/unit/unit.h"

#include "consensus/base/prng.h"
#include "storage/io/nodes.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static char path[PATH_MAX];
static struct store_directory directory;
static struct store_problem problem;
static struct store_nodes nodes;

static int set_up(void **state)
{
	(void)state;
	files_make(path);
	assert_int_equal(store_directory_open(path, 77, 1, false, &directory, &problem), QR_OK);
	memset(&nodes, 0, sizeof(nodes));
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	store_directory_close(&directory);
	files_remove(path);
	return 0;
}

static struct store_node any_node(struct qr_prng *prng)
{
	struct store_node node = {
		.node = (qr_node)(1 + qr_prng_below(prng, QR_NODE_MAX)),
		.host_ip = qr_ip_of_v4((uint32_t)qr_prng_next(prng)),
		.host_port = (uint16_t)qr_prng_next(prng),
	};

	if (qr_prng_below(prng, 2) == 0)
		node.ip.bytes[15] = 7;
	if (qr_prng_below(prng, 2) == 0)
		node.advertise = (struct store_address){qr_ip_of_v4(node.host_port), 1};
	if (qr_prng_below(prng, 2) == 0)
		node.advertise_control = (struct store_address){qr_ip_of_v4(node.node), 2};
	return qr_prng_below(prng, 4) == 0 ? (struct store_node){.node = node.node, .is_gone = true}
					   : node;
}

static void a_node_without_one_knows_nothing(void **state)
{
	(void)state;
	nodes.count = 3;
	assert_int_equal(store_nodes_load(&directory, &nodes, &problem), QR_OK);
	assert_int_equal(nodes.count, 0);
}

/* The latest word counts, of each node and of each save. */
static void what_was_saved_is_loaded(void **state)
{
	struct store_node latest[QR_NODE_MAX + 1] = {0};
	struct qr_prng prng;

	(void)state;
	qr_prng_init(&prng, 5);
	for (unsigned round = 0; round < 40; round++) {
		static struct store_nodes loaded;
		uint32_t count = 0;

		for (unsigned n = 0; n < 5; n++) {
			struct store_node node = any_node(&prng);

			node.generation = n % 2 * (UINT32_MAX - round);
			store_nodes_set(&nodes, &node);
			latest[node.node] = node;
		}
		assert_int_equal(store_nodes_save(&directory, &nodes, &problem), QR_OK);
		assert_int_equal(store_nodes_load(&directory, &loaded, &problem), QR_OK);
		for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
			const struct store_node *found = store_nodes_find(&loaded, node);

			count += latest[node].node != 0;
			assert_int_equal(found != NULL, latest[node].node != 0);
			if (found != NULL)
				assert_memory_equal(found, &latest[node], sizeof(*found));
		}
		assert_int_equal(loaded.count, count);
	}
}

static void damage_to_both_files_is_told(void **state)
{
	static const char *const names[] = {"nodes", "nodes-2"};
	const struct store_node four = {.node = 4, .host_port = 7400};

	(void)state;
	store_nodes_set(&nodes, &four);
	assert_int_equal(store_nodes_save(&directory, &nodes, &problem), QR_OK);
	for (unsigned copy = 0; copy < 2; copy++) {
		int fd = openat(directory.fd, names[copy], O_WRONLY | O_CLOEXEC);

		assert_int_equal(pwrite(fd, "x", 1, 27), 1);
		(void)close(fd);
		assert_int_equal(store_nodes_load(&directory, &nodes, &problem),
				 copy == 0 ? QR_OK : QR_CORRUPT);
		assert_int_equal(nodes.count, copy == 0 ? 1 : 0);
		if (copy == 0) { /* a start mends the first one: damage it again */
			fd = openat(directory.fd, names[0], O_WRONLY | O_CLOEXEC);
			assert_int_equal(pwrite(fd, "x", 1, 27), 1);
			(void)close(fd);
		}
	}
	assert_non_null(strstr(problem.text, "came, moved or left"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_node_without_one_knows_nothing, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(what_was_saved_is_loaded, set_up, tear_down),
		cmocka_unit_test_setup_teardown(damage_to_both_files_is_told, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
