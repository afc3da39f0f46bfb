/*
 * Owns the groups' positions: for each partition, the offset that this coordinator has last given
 * to a member or taken from one. If a cursor is beyond it, another coordinator of the same group
 * has moved the cursor, and a member here is processing records for the second time.
 */
#include "control/kafka/groups/group.h"

struct position {
	qr_group partition;
	int32_t generation; /* of the fetch */
	qr_offset offset;
	qr_ns committed_ns;
};

/** The number of positions before a partition's place. They are sorted by partition. */
static size_t rank(const struct kafka_group *group, qr_group partition)
{
	const struct position *all = (const void *)group->positions.data;
	size_t high = group->positions.size_bytes / sizeof(*all);
	size_t low = 0;

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (all[middle].partition < partition) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low;
}

static struct position *find(const struct kafka_group *group, qr_group partition)
{
	struct position *all = (void *)group->positions.data;
	size_t p = rank(group, partition);

	return p < group->positions.size_bytes / sizeof(*all) && all[p].partition == partition
		       ? &all[p]
		       : NULL;
}

static struct kafka_group *group_named(struct kafka_gateway *gateway, struct qr_span name)
{
	struct kafka_group *group = NULL;

	return kafka_group_find(gateway, name, &group) == KAFKA_OK ? group : NULL;
}

void kafka_position_fetched(const struct kafka_request *request, struct qr_span name,
			    qr_group partition, qr_offset offset)
{
	struct kafka_gateway *gateway = request->gateway;
	struct kafka_group *group = group_named(gateway, name);
	struct position *known = group != NULL ? find(group, partition) : NULL;

	/* Within a generation, a higher offset can only be another coordinator's work. */
	if (known != NULL && known->committed_ns < request->started_ns &&
	    (known->generation != group->generation || offset < known->offset))
		*known = (struct position){partition, group->generation, offset, 0};
	if (known == NULL && group != NULL && gateway->member_bytes < KAFKA_MEMBERS_MAX_BYTES) {
		kafka_buffer_insert(&group->positions, rank(group, partition) * sizeof(*known),
				    &(struct position){partition, group->generation, offset, 0},
				    sizeof(*known));
		gateway->member_bytes += sizeof(*known);
	}
}

void kafka_position_committed(struct kafka_gateway *gateway, struct qr_span name,
			      qr_group partition, qr_offset offset)
{
	const struct kafka_group *group = group_named(gateway, name);
	struct position *known = group != NULL ? find(group, partition) : NULL;

	if (known != NULL && known->offset < offset)
		*known = (struct position){partition, known->generation, offset, gateway->now_ns};
}

qr_offset kafka_position(struct kafka_gateway *gateway, struct qr_span name, qr_group partition)
{
	const struct kafka_group *group = group_named(gateway, name);
	const struct position *known = group != NULL ? find(group, partition) : NULL;

	return known != NULL ? known->offset : WIRE_ANY_OFFSET;
}
