/*
 * `quorate log continue`: partitions that wait after a crash or damage give up the records that
 * they wait for. The command asks the nodes, and needs neither a control daemon nor the control
 * log. After an interruption it can be repeated.
 */
#include "control/cli/command.h"
#include "control/cli/terminal/confirm.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/json.h"
#include "control/shared/cluster/health.h"
#include "control/shared/cluster/query.h"
#include "control/shared/cluster/waiting.h"
#include "control/shared/membership/view.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

#define ASK_NS 5000000000ull
#define ELECTION_NS 30000000000ull
#define LOOK_MS 200

static const char doc[] =
	"Let partitions continue that wait after a crash or damage, without the records that they "
	"wait for. Without LOG, all waiting partitions continue.\v"
	"A node has cut off the invalid end of a log, which it may have acknowledged. If another "
	"node may have those records, start that node instead: then nothing is lost. Otherwise the "
	"records from the listed offset on may be lost, and new records take their offsets. This "
	"cannot be undone, so you have to confirm it, or use --yes. A partition whose only replica "
	"is missing from a new disk or an older copy begins again at offset 0.\n\n"
	"Examples:\n"
	"  quorate log continue --dry-run\n"
	"  quorate log continue orders/2";
static const char archive_advice[] =
	"THE ARCHIVE may still have these records. If so, it fails once the log continues, and "
	"reaches no later time for any log. Before you begin a new timeline, save them with "
	"'quorate log restore LOG --as NAME --at TIME', at the newest time of 'archive status'. "
	"'quorate restore --archive URL --log LOG --incomplete' also reaches later ones";
static const char fork_warning[] =
	"IF THE LOG HAS CONTINUED ON ANOTHER DISK OR COPY, all that was appended there is lost "
	"too, even at lower offsets. To keep those records, stop the node, and put that disk back";

/** A replica that waits, as the operator has seen it. */
struct waiter {
	qr_group group;
	qr_node node;
	qr_nodes awaited;
	qr_index last;
	bool is_older_copy; /* The node has had another disk, whose records it cannot know. */
	enum qr_error status;
	qr_offset end;
};

/** Ascending by group. */
struct waiters {
	uint32_t count;
	struct waiter *all;
};

static bool is_chosen(const struct ctl_log_name *chosen, const struct wire_partition *partition)
{
	return chosen->log == NULL || (strcmp(chosen->log, partition->name) == 0 &&
				       (chosen->partition == CTL_PARTITION_UNSET ||
					chosen->partition == partition->partition));
}

static struct waiters find_waiters(const struct ctl_cluster *cluster,
				   const struct ctl_log_name *chosen)
{
	struct waiters waiters = {
		.all = ctl_heap_take(cluster->replica_count + 1, sizeof(*waiters.all))};

	for (uint32_t p = 0; p < cluster->partition_count; p++) {
		const struct wire_partition *partition = &cluster->partitions[p];

		CTL_FOR_REPLICAS (replica, cluster, partition->group) {
			qr_nodes awaited = ctl_waiting_for(cluster, replica);

			if (awaited == 0 || !is_chosen(chosen, partition))
				continue;
			waiters.all[waiters.count++] = (struct waiter){
				.group = partition->group,
				.node = replica->node,
				.awaited = awaited,
				.last = replica->group.last,
				.is_older_copy = replica->health.stage == WIRE_HEALTH_LOST &&
						 replica->group.last != 0};
		}
	}
	return waiters;
}

static void take_answer(struct dp_ask *ask, const struct dp_answer *answer)
{
	struct waiter *waiter = ask->context;

	ask->done = true;
	waiter->status = answer->members.status;
	waiter->end = answer->members.index;
}

static void complain_of(const struct ctl_cluster *cluster, const struct waiter *waiter)
{
	const char *cause = "has changed meanwhile: repeat the command";

	if (waiter->status == QR_DENIED) {
		cause = "needs the right to administer its log: log in as an administrator, or run "
			"the command on a node's machine";
	} else if (waiter->status == QR_TIMED_OUT) {
		cause = "does not answer: repeat the command";
	}
	ctl_complain("%s on node %u %s", ctl_health_group_name(cluster, waiter->group).text,
		     waiter->node, cause);
}

/** Returns false after printing the first refusal. */
static bool ask_all(const struct ctl_cluster *cluster, const struct waiters *waiters, bool gives_up)
{
	struct dp_ask *asks = ctl_heap_take(waiters->count, sizeof(*asks));
	uint32_t count = 0;

	for (uint32_t w = 0; w < waiters->count; w++) {
		struct waiter *waiter = &waiters->all[w];

		waiter->status = QR_TIMED_OUT;
		if (!ctl_member_view_address(cluster, waiter->group, waiter->node, &asks[count]))
			continue;
		asks[count].context = waiter;
		asks[count++].members =
			(struct wire_members){.op = WIRE_MEMBERS_CONTINUE,
					      .known = waiter->last,
					      .voters = gives_up ? waiter->awaited : 0};
	}
	(void)!ctl_query(cluster->name, asks, count, ASK_NS, take_answer);
	free(asks);
	for (uint32_t w = 0; w < waiters->count; w++) {
		if (waiters->all[w].status != QR_OK) {
			complain_of(cluster, &waiters->all[w]);
			return false;
		}
	}
	return true;
}

/** One row for each partition. The shortest log of its waiting replicas bounds the loss. */
static json_t *list_losses(const struct ctl_cluster *cluster, const struct waiters *waiters)
{
	json_t *rows = json_array();

	for (uint32_t w = 0; w < waiters->count;) {
		const struct wire_partition *partition =
			ctl_cluster_partition(cluster, waiters->all[w].group);
		qr_offset first = UINT64_MAX;
		qr_nodes damaged = 0;
		qr_nodes awaited = 0;

		for (; w < waiters->count && waiters->all[w].group == partition->group; w++) {
			first = qr_earlier(first, waiters->all[w].end);
			damaged |= qr_nodes_of(waiters->all[w].node);
			awaited |= waiters->all[w].awaited;
		}
		ctl_json_append(rows, json_pack("{s:o, s:I, s:o, s:o, s:o}", "log",
						ctl_json_string(partition->name), "partition",
						(json_int_t)partition->partition, "cut_on",
						ctl_json_nodes(damaged), "waits_for",
						ctl_json_nodes(awaited & ~damaged), "lost_from",
						ctl_json_whole(first)));
	}
	return rows;
}

static enum ctl_exit await_leaders(struct ctl_options *options, const struct waiters *waiters)
{
	qr_ns until_ns = ctl_clock_now() + ctl_options_timeout(options, ELECTION_NS);
	uint32_t led = 0;

	while (ctl_clock_now() < until_ns) {
		(void)poll(NULL, 0, LOOK_MS);
		if (ctl_options_look(options) != CTL_EXIT_OK)
			return CTL_EXIT_FAILED;
		while (led < waiters->count &&
		       ctl_cluster_leader(options->cluster, waiters->all[led].group) != NULL)
			led++;
		if (led == waiters->count)
			return CTL_EXIT_OK;
	}
	ctl_complain("the records are abandoned, but not every partition has a leader yet: see "
		     "'quorate status'");
	return CTL_EXIT_FAILED;
}

static enum ctl_exit give_up(const struct ctl_arguments *arguments, const struct waiters *waiters)
{
	static const struct ctl_row_column columns[] = {
		{"LOG", "log", CTL_ROW_WORD, 0},
		{"PARTITION", "partition", CTL_ROW_NUMBER, 0},
		{"CUT ON", "cut_on", CTL_ROW_NODES, 0},
		{"WAITS FOR", "waits_for", CTL_ROW_NODES, 0},
		{"MAY LOSE OFFSETS FROM", "lost_from", CTL_ROW_COUNT, 0},
		{0},
	};
	struct ctl_options *options = arguments->options;
	bool uses_archive = false;
	bool has_older_copy = false;
	enum ctl_exit result;

	if (waiters->count != 0 && !ask_all(options->cluster, waiters, false))
		return CTL_EXIT_FAILED;
	if (waiters->count != 0 || options->json) {
		ctl_rows_print(columns, list_losses(options->cluster, waiters), options);
	} else {
		ctl_complain("no such partition waits after a crash: see 'quorate status'");
	}
	(void)fflush(stdout);
	for (uint32_t m = 0; m < options->cluster->member_count; m++)
		uses_archive |= options->cluster->members[m].health.uses_archive;
	for (uint32_t w = 0; w < waiters->count; w++)
		has_older_copy |= waiters->all[w].is_older_copy;
	if (has_older_copy)
		ctl_complain("%s", fork_warning);
	if (waiters->count != 0 && uses_archive)
		ctl_complain("%s", archive_advice);
	if (waiters->count == 0 || arguments->dry_run)
		return CTL_EXIT_OK;
	result = ctl_confirm_loss(
		arguments->yes, "continue",
		"acknowledged records may be lost for good, and new records take their offsets");
	if (result != CTL_EXIT_OK)
		return result;
	if (!ask_all(options->cluster, waiters, true))
		return CTL_EXIT_FAILED;
	result = await_leaders(options, waiters);
	if (result == CTL_EXIT_OK && !options->json)
		printf("these partitions serve again\n");
	return result;
}

/** False if the operator has named a partition that does not exist, or that has no leader. */
static bool do_chosen_serve(const struct ctl_cluster *cluster, const struct ctl_log_name *chosen)
{
	bool exists = false;

	for (uint32_t p = 0; p < cluster->partition_count; p++) {
		if (!is_chosen(chosen, &cluster->partitions[p]))
			continue;
		if (ctl_cluster_leader(cluster, cluster->partitions[p].group) == NULL)
			return false;
		exists = true;
	}
	return exists;
}

static enum ctl_exit run(struct ctl_arguments *arguments)
{
	enum ctl_exit result = ctl_options_look(arguments->options);
	const struct ctl_cluster *cluster = arguments->options->cluster;
	struct waiters waiters;

	if (result != CTL_EXIT_OK)
		return result;
	if (ctl_cluster_is_silent(cluster)) {
		ctl_complain("no node reports its state: see 'quorate status'");
		return CTL_EXIT_FAILED;
	}
	if (arguments->log.log != NULL && !ctl_cluster_has_log(cluster, arguments->log.log))
		return CTL_EXIT_FAILED;
	waiters = find_waiters(cluster, &arguments->log);
	result = give_up(arguments, &waiters);
	if (waiters.count == 0 && arguments->log.log != NULL && !arguments->dry_run &&
	    !do_chosen_serve(cluster, &arguments->log))
		result = CTL_EXIT_FAILED;
	free(waiters.all);
	return result;
}

const struct ctl_verb ctl_log_continue = {
	.doc = doc,
	.items = {ctl_takes_any_log, ctl_takes_dry_run, ctl_takes_yes},
	.run = run,
	.destroys = true};
