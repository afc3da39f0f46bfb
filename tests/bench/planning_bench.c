/*
 * The controller's CPU time for plans, with 32,768 partitions of three replicas on 15 nodes, an
 * empty 16th node, and a full history of operations. Taking the picture is not counted.
 */
#define STAGE_GROUPS 32768
/* NOLINTNEXTLINE(bugprone-suspicious-include): the stage is compiled with room for more groups */
#include "tests/unit/operations/stage.c"

#include "control/daemon/operations/rebalance.h"

#include <time.h>

#define LOG_PARTITIONS 64

static void create_log(uint32_t number)
{
	char *placement = NULL;

	for (uint32_t i = 0; i < LOG_PARTITIONS; i++) {
		uint32_t at = number * LOG_PARTITIONS + i;

		ctl_heap_add(&placement, "%s[%u,%u,%u]", i != 0 ? "," : "", 1 + at % 15,
			     1 + (at + 1) % 15, 1 + (at + 4) % 15);
	}
	(void)stage_ask("log.create", "'name':'l%04u','placement':[%s]", number, placement);
	free(placement);
}

static void set_up(void)
{
	stage_begin(16);
	stage.group_count = 0;
	stage.quiet = stage.trusts_state = true;
	for (qr_node node = 1; node <= 16; node++)
		stage.machines[node] = (struct stage_node){.ipv4 = node, .disk_bytes = 1ull << 40};
	(void)stage_ask("cluster.enlarge", " ");
	(void)stage_ask("autopilot.set", "'on':true");
	for (uint32_t i = 0; i < STAGE_GROUPS / LOG_PARTITIONS; i++)
		create_log(i);
	for (uint32_t i = 0; i < CTL_STATE_OPERATIONS_MAX; i++) {
		unsigned long long id =
			stage_ask("member.change", "'log':'l0000','verb':'transfer'");

		(void)stage_ask("operation.end", "'operation':%llu,'result':'done'", id);
	}
	for (uint32_t i = 0; i < STAGE_GROUPS; i++) {
		const struct ctl_state_owner *owner = ctl_state_owner(stage.state, i);
		qr_nodes hosts = owner->log->partitions[owner->partition].hosts;

		add_group(owner->log->name, owner->group, owner->partition, hosts, hosts)
			->older_bytes = (1ull + i % 100) << 20;
	}
}

static void plan(struct ctl_round *round)
{
	free(ctl_rebalance_plan(round, 0, CTL_PLACEMENT_ALL).partitions);
}

static void look(struct ctl_round *round)
{
	ctl_autopilot_advance(round, &stage.pilot);
}

static void choose_leaders(struct ctl_round *round)
{
	static qr_node to[STAGE_GROUPS];

	memset(to, 1, sizeof(to));
	ctl_leaders_choose(round, to);
}

static void drain(struct ctl_round *round)
{
	(void)stage_ask("node.drain", "'node':1");
	ctl_operations_advance(&stage.operations, round);
}

static void measure(const char *name, void (*work)(struct ctl_round *))
{
	struct ctl_round round = {.daemon = &stage.daemon, .now = stage.now};
	struct ctl_picture *picture;
	clock_t start;

	for (uint32_t i = 0; i < STAGE_GROUPS; i++) {
		elect(&stage.groups[i]);
		replicate(&stage.groups[i]);
	}
	round.picture = picture = stage_picture();
	start = clock();
	work(&round);
	printf("# %-36s %6.0f ms\n", name, 1000 * (double)(clock() - start) / CLOCKS_PER_SEC);
	stage_drop(picture);
}

static void fill_disks(uint64_t other_bytes)
{
	for (qr_node node = 1; node <= 16; node++)
		stage.machines[node].other_bytes = other_bytes;
}

int main(void)
{
	set_up();
	measure("rebalance plan", plan);
	measure("election plan", choose_leaders);
	measure("look", look);
	stage.up &= ~qr_nodes_of(1);
	measure("look, a node dead", look);
	fill_disks(1ull << 40);
	measure("look, a node dead, all disks full", look);
	fill_disks(0);
	measure("first step of a drain", drain);
	stage_end();
	puts("1..1\nok 1 - planning");
	return 0;
}
