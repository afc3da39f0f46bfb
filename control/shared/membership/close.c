/*
 * Asking the leaders of many partitions at once, in rounds, until each has answered for good.
 *
 * Owns nothing. A crash leaves some partitions closed, and the next attempt closes the rest.
 */
#include "control/shared/membership/close.h"

#include "control/shared/base/clock.h"
#include "control/shared/base/heap.h"
#include "control/shared/cluster/query.h"
#include "control/shared/membership/view.h"

#include <stdlib.h>

#define ROUND_NS 500000000u
#define PAUSE_NS 20000000
#define CLOSING_MAX 128 /* at a time: each one wakes its group and competes for a log window */

/** The host after `node`, in a cycle. */
static qr_node next_host(qr_nodes hosts, qr_node node)
{
	qr_nodes later = hosts >> node >> 1 << node << 1;

	return qr_nodes_take(later != 0 ? &later : &hosts);
}

static void take_leaders_answer(struct ctl_closing *partition,
				const struct wire_members_reply *reply)
{
	if (reply->status == QR_DENIED || reply->status == QR_CONFIG ||
	    reply->status == QR_UNSUPPORTED) {
		partition->state = CTL_CLOSE_FAILED;
	} else if (reply->status == QR_OK) {
		partition->state = CTL_CLOSE_READY;
		partition->status = QR_BUSY;
	}
}

static void take_answer(struct dp_ask *ask, const struct dp_answer *answer)
{
	const struct wire_members_reply *reply = &answer->members;
	struct ctl_closing *partition = ask->context;

	ask->done = true;
	partition->absent &= ~qr_nodes_of(ask->node);
	if (reply->status == QR_UNKNOWN_GROUP)
		partition->absent |= qr_nodes_of(ask->node);
	if (ask->members.op != WIRE_MEMBERS_TELL && reply->status == QR_OK) {
		partition->state = CTL_CLOSE_DONE; /* any replica may know that */
	} else if (reply->leader == ask->node) {
		partition->status = reply->status;
		partition->node = ask->node;
		take_leaders_answer(partition, reply);
	} else {
		partition->status = QR_NOT_LEADER;
		partition->next = qr_nodes_has(partition->hosts, reply->leader)
					  ? reply->leader
					  : next_host(partition->hosts, ask->node);
	}
}

static void note_silence(struct ctl_closing *partition)
{
	partition->status = QR_NOT_LEADER;
	partition->next = next_host(partition->hosts, partition->next);
}

/** Ask once for partitions in the state `from`. @return how many are still in that state. */
static uint32_t ask_round(const struct ctl_cluster *cluster, struct ctl_closing *partitions,
			  uint32_t count, enum ctl_close_state from)
{
	const struct wire_members check = {.op = WIRE_MEMBERS_TELL, .known = WIRE_CLOSE_FORMAT};
	struct dp_ask *asks = ctl_heap_take(count, sizeof(*asks));
	uint32_t most = from == CTL_CLOSE_READY ? CLOSING_MAX : count;
	uint32_t ask_count = 0;
	uint32_t left = 0;

	for (uint32_t i = 0; i < count && ask_count < most; i++) {
		struct ctl_closing *partition = &partitions[i];
		struct dp_ask *ask = &asks[ask_count];
		const struct wire_members act = {.op = partition->trims ? WIRE_MEMBERS_TRIM
									: WIRE_MEMBERS_CLOSE,
						 .known = partition->before};

		if (partition->state != from)
			continue;
		if (!ctl_member_view_address(cluster, partition->group, partition->next, ask)) {
			note_silence(partition);
			continue;
		}
		ask->members = from == CTL_CLOSE_READY ? act : check;
		ask->context = partition;
		ask_count++;
	}
	/* Without a socket nothing is answered, and the cause is in the daemon's log. */
	(void)!ctl_query(cluster->name, asks, ask_count, ROUND_NS, take_answer);
	for (uint32_t i = 0; i < ask_count; i++) {
		if (!asks[i].done && (asks[i].tries != 0 || asks[i].refused))
			note_silence(asks[i].context);
	}
	free(asks);
	for (uint32_t i = 0; i < count; i++)
		left += partitions[i].state == from;
	return left;
}

void ctl_close_advance(const struct ctl_cluster *cluster, struct ctl_closing *partitions,
		       uint32_t count, enum ctl_close_state from, qr_ns patience)
{
	qr_ns progress = ctl_clock_now();
	uint32_t before = count;
	uint32_t left;

	for (uint32_t i = 0; i < count && from == CTL_CLOSE_UNCHECKED; i++) {
		const struct ctl_replica *leader = ctl_cluster_leader(cluster, partitions[i].group);

		partitions[i].next =
			leader != NULL ? leader->node : next_host(partitions[i].hosts, 0);
		partitions[i].status = QR_NOT_LEADER;
	}
	while ((left = ask_round(cluster, partitions, count, from)) != 0) {
		if (left < before)
			progress = ctl_clock_now();
		before = left;
		if (ctl_clock_now() - progress >= patience)
			break;
		(void)nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, NULL);
	}
	for (uint32_t i = 0; i < count; i++) {
		struct ctl_closing *partition = &partitions[i];

		if (partition->state == from) {
			partition->state = partition->absent == partition->hosts ? CTL_CLOSE_ABSENT
										 : CTL_CLOSE_FAILED;
		}
	}
}

static void take_consent(struct dp_ask *ask, const struct dp_answer *answer)
{
	bool *is_refused = ask->context;

	ask->done = true;
	*is_refused |= answer->members.status != QR_OK;
}

bool ctl_close_request_archive(const struct ctl_cluster *cluster,
			       const struct ctl_closing *partitions, uint32_t count,
			       uint64_t timeline)
{
	struct dp_ask *asks = ctl_heap_take(count, sizeof(*asks));
	bool is_refused = false;
	uint32_t ask_count = 0;

	for (uint32_t i = 0; i < count; i++) {
		struct dp_ask *ask = &asks[ask_count];

		if (partitions[i].state != CTL_CLOSE_READY ||
		    !ctl_member_view_address(cluster, partitions[i].group, partitions[i].node, ask))
			continue;
		ask->members =
			(struct wire_members){.op = WIRE_MEMBERS_ARCHIVE, .timeline = timeline};
		ask->context = &is_refused;
		ask_count++;
	}
	if (ctl_query(cluster->name, asks, ask_count, 8 * (qr_ns)ROUND_NS, take_consent) != QR_OK)
		is_refused = true;
	for (uint32_t i = 0; i < ask_count; i++)
		is_refused |= !asks[i].done;
	free(asks);
	return !is_refused;
}
