/* Words the cores' notices (dataplane/node/notices.h) for the node's output. The main thread's. */
#include "dataplane/node/notices.h"

#include "dataplane/lcore/internal.h"
#include "dataplane/node/cluster/contact.h"

/* Each notice is the partition, `before`, the offset and `after`. */
static const struct {
	const char *before;
	const char *after;
} texts[] = {
	[DP_NOTICE_TAIL_SUSPECT] = {"had an invalid end, which was cut off from offset",
				    " on. After a power cut that is a torn write, which was never "
				    "acknowledged. Otherwise check the disk: records that no other "
				    "replica has are lost"},
	[DP_NOTICE_TAIL_DAMAGED] = {"had a DAMAGED end, which was cut off from offset",
				    " on, and may have been acknowledged: check the disk"},
	[DP_NOTICE_WAITS] =
		{"has no other voter, and may have lost acknowledged records from offset",
		 " on. It serves nothing until 'quorate log continue' abandons them"},
	[DP_NOTICE_GIVEN_UP] =
		{"continues on an operator's command, without the records from offset",
		 " on that no running replica has"},
	[DP_NOTICE_OVERRULED] =
		{"has discarded its records from offset",
		 " on, which the leader lacks. They were never acknowledged, unless "
		 "'quorate log continue' has abandoned them"},
	[DP_NOTICE_NOT_CLOSED] =
		{"was deleted without being closed, and ended at offset",
		 ". Appends that this node has acknowledged since the deletion are "
		 "lost"},
};

static void print_network(struct dp_runner *runner)
{
	uint32_t state = __atomic_load_n(&runner->network.state, __ATOMIC_RELAXED);

	if (state == runner->network.logged)
		return;
	runner->network.logged = state;
	dp_warn("node %u (core %u) %s%s", runner->host->node, runner->number,
		wire_network_texts[state],
		state == WIRE_NETWORK_UP ? " any more" : "; run 'quorate doctor --network'");
}

void dp_process_print_notices(struct dp_process *process)
{
	for (uint32_t r = 0; r < process->runner_count; r++) {
		struct dp_runner *runner = &process->runners[r];
		struct dp_notice notice;

		print_network(runner);
		while (dp_notices_take(runner->core, &notice)) {
			dp_warn("%s/%u on node %u %s %llu%s", notice.log, notice.partition,
				runner->host->node, texts[notice.kind].before,
				(unsigned long long)notice.offset, texts[notice.kind].after);
			if (notice.omitted == 0)
				continue;
			dp_warn("node %u omits %u more such messages: see 'quorate "
				"status'",
				runner->host->node, notice.omitted);
		}
	}
}
