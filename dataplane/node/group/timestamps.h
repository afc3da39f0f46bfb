/* The timestamps of a group's records, for Kafka's search by timestamp. */
#ifndef DP_NODE_GROUP_TIMESTAMPS_H
#define DP_NODE_GROUP_TIMESTAMPS_H

#include "dataplane/node/state.h"

/** The latest timestamp of a Kafka batch in ms, plus 1; `other_ms` for any other opaque body. */
uint64_t dp_timestamps_of_batch(struct qr_span body, uint32_t count, uint64_t other_ms);
/** Give the index the timestamps of a verified entry, unless the index has them. */
void dp_timestamps_examine(struct store_log *log, const struct store_location *at,
			   struct qr_span entry);
/** The same for the entry that the log has just accepted. */
void dp_timestamps_append(struct store_log *log, const struct store_entry *entry,
			  struct qr_span payload);
/** The first visible offsets that may hold a record that the search looks for. */
struct wire_interval dp_timestamps_search(const struct dp_group *group,
					  const struct wire_search *search);

#endif
