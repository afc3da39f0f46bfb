/* What a change of a log is said to lose, by the nodes' status. */
#include "control/shared/cluster/loss.h"

#include "control/shared/base/heap.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>

static void a_leader_that_has_committed_nothing_proves_no_empty_log(void **state)
{
	const struct ctl_log_change change = {"orders", .after.retention_bytes = 1,
					      .partitions_before = 1};
	struct ctl_cluster *cluster = ctl_cluster_create();
	char *loss;

	(void)state;
	ctl_cluster_add(cluster,
			&(struct wire_partition){.group = 1, .replicas = 0x2, .name = "orders"});
	cluster->replicas = ctl_heap_take(1, sizeof(*cluster->replicas));
	cluster->replicas[cluster->replica_count++] = (struct ctl_replica){
		.node = 1,
		.group = {1, CTL_ROLE_LEADER, 1, .last = 9, .configuration.voters = 0x2}};
	assert_false(ctl_loss_can_count(&change, cluster));
	loss = ctl_loss_of_change(&change, cluster, NULL);
	assert_true(loss != NULL && strstr(loss, "may lose records") != NULL);
	free(loss);
	cluster->replicas[0].group.commit = 9;
	assert_true(ctl_loss_can_count(&change, cluster));
	assert_null(ctl_loss_of_change(&change, cluster, NULL));
	ctl_cluster_destroy(cluster);
}

static void a_retention_that_compaction_has_suspended_counts_as_new(void **state)
{
	struct ctl_log_change change = {"orders", .before.retention_bytes = 10,
					.before.compaction = QR_COMPACTION_ON};

	(void)state;
	change.after = change.before;
	assert_false(ctl_loss_is_possible(&change));
	change.after.compaction = QR_COMPACTION_WITH_RETENTION;
	assert_true(ctl_loss_is_possible(&change));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_leader_that_has_committed_nothing_proves_no_empty_log),
		cmocka_unit_test(a_retention_that_compaction_has_suspended_counts_as_new),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
