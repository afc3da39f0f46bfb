/*
 * A restore of one log or one group leaves out other participants of its transactions, and the
 * cluster that gets the partitions has forgotten those transactions. So resolvers cannot decide
 * them, and the restore writes their outcomes itself (docs/formats/cut.md#one-log).
 */
#ifndef CTL_RECOVERY_RESTORE_SETTLE_H
#define CTL_RECOVERY_RESTORE_SETTLE_H

#include "control/recovery/restore/plan.h"
#include "control/recovery/restore/whole.h"

/** The payload of an entry that follows a restored log: a mark or a cursor. */
struct tool_added {
	enum qr_entry_kind kind;
	uint32_t size_bytes;
	uint8_t payload[DP_CURSOR_ENTRY_MAX_BYTES];
};

struct tool_settlement {
	struct archive_buffer entries; /* of struct tool_added */
	uint32_t commits;
	uint32_t aborts;
};

/** Before the cut: feed it the other logs that may know outcomes which the plan's logs lack. */
QR_MUST_USE enum qr_error tool_settle_feed_witnesses(struct tool_plan *plan,
						     struct tool_whole *whole);
/** After the cut: find the entries that end the transactions of one of the plan's logs. */
QR_MUST_USE enum qr_error tool_settle(struct tool_plan *plan, struct tool_whole *whole,
				      qr_group group, struct tool_settlement *settlement);

#endif
