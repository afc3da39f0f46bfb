/*
 * Owns the groups' positions: for each partition, the offset that this coordinator has last given
 * to a member or taken from one. If a cursor is beyond it, another coordinator of the same group
 * has moved the cursor, and a member here is processing records for the second time.
 */
#include "control/kafka/coordinator/coordinator.h"

#include "consensus/base/assert.h"
#include "consensus/base/search.h"
#include "consensus/wire/transactions.h"

static struct kafka_position *find(const struct kafka_coordinator *coordinator, struct qr_span name,
				   qr_group partition, struct kafka_group **ret_group)
{
	struct kafka_position *all;
	uint32_t p;

	if (kafka_group_find(coordinator, name, ret_group) != KAFKA_OK || *ret_group == NULL)
		return NULL;
	all = (*ret_group)->positions;
	p = QR_SEARCH(all, (*ret_group)->position_count, partition, partition);
	return p < (*ret_group)->position_count && all[p].partition == partition ? &all[p] : NULL;
}

/** Without room, the position stays unknown. */
static void insert(struct kafka_group *group, qr_group partition, qr_offset offset)
{
	uint32_t count = group->position_count;
	uint32_t p = QR_SEARCH(group->positions, count, partition, partition);
	struct kafka_position *all =
		kafka_coordinator_resize(group->coordinator, group->positions, count * sizeof(*all),
					 (count + 1) * sizeof(*all));

	if (all == NULL)
		return;
	QR_ASSERT(p == count || all[p].partition > partition);
	memmove(&all[p + 1], &all[p], (count - p) * sizeof(*all));
	all[p] = (struct kafka_position){partition, group->generation, offset, 0};
	group->positions = all;
	group->position_count++;
}

void kafka_position_fetched(struct kafka_coordinator *coordinator, struct qr_span name,
			    qr_group partition, qr_offset offset, qr_ns started_ns)
{
	struct kafka_group *group;
	struct kafka_position *known = find(coordinator, name, partition, &group);

	/* Within a generation, a higher offset can only be another coordinator's work. */
	if (known != NULL && known->committed_ns < started_ns &&
	    (known->generation != group->generation || offset < known->offset))
		*known = (struct kafka_position){partition, group->generation, offset, 0};
	if (known == NULL && group != NULL)
		insert(group, partition, offset);
}

void kafka_position_committed(struct kafka_coordinator *coordinator, struct qr_span name,
			      qr_group partition, qr_offset offset)
{
	struct kafka_group *group;
	struct kafka_position *known = find(coordinator, name, partition, &group);

	if (known != NULL && known->offset < offset) {
		known->offset = offset;
		known->committed_ns = coordinator->now_ns;
	}
}

qr_offset kafka_position(const struct kafka_coordinator *coordinator, struct qr_span name,
			 qr_group partition)
{
	struct kafka_group *group;
	const struct kafka_position *known = find(coordinator, name, partition, &group);

	return known != NULL ? known->offset : WIRE_ANY_OFFSET;
}
