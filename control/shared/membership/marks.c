/* Owns nothing. A leader that misses its mark keeps waiting, and gets one after the next round. */
#include "control/shared/membership/marks.h"

#include "control/shared/base/heap.h"
#include "control/shared/cluster/query.h"
#include "control/shared/membership/view.h"

#include <stdlib.h>

#define TIMEOUT_NS 2000000000u

void ctl_marks_deliver(const struct ctl_cluster *cluster, uint64_t timeline, const json_t *marks)
{
	struct dp_ask *asks = ctl_heap_take(json_array_size(marks) + 1, sizeof(*asks));
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(marks); i++) {
		const json_t *row = json_array_get(marks, i);
		qr_group group = (qr_group)json_integer_value(json_array_get(row, 0));
		qr_index mark = (qr_index)json_integer_value(json_array_get(row, 1));
		const char *chain = json_string_value(json_array_get(row, 2));
		const struct ctl_replica *leader = ctl_cluster_leader(cluster, group);

		if (mark == 0 || leader == NULL || leader->health.archive_wanted == 0 ||
		    !ctl_member_view_address(cluster, group, leader->node, &asks[count]))
			continue;
		asks[count++].members = (struct wire_members){
			.op = json_is_true(json_array_get(row, 3)) ? WIRE_MEMBERS_ARCHIVE
								   : WIRE_MEMBERS_MARK,
			.known = mark,
			.timeline = timeline,
			.chain = chain != NULL ? strtoull(chain, NULL, 16) : 0};
	}
	(void)!ctl_query(cluster->name, asks, count, TIMEOUT_NS, NULL);
	free(asks);
}
