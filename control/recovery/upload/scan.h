/* Reads the committed entries that follow a known prefix, from the files of a running node. */
#ifndef CTL_RECOVERY_UPLOAD_SCAN_H
#define CTL_RECOVERY_UPLOAD_SCAN_H

#include "control/recovery/replica/replica.h"

#define TOOL_SCAN_AHEAD_BLOCKS 64u /* the most that a scan reads ahead */

struct tool_scan {
	const struct tool_replica *replica; /* after tool_replica_look */
	struct store_prefix last;	    /* ends with the entry that was returned last */

	/* Private, and zero at first: */
	uint8_t *memory; /* holds the blocks [first, end) of the log */
	qr_block first;
	qr_block end;
};

/**
 * The next entry, verified and without padding. The caller knows that it is committed and written.
 * @param ret_bytes  borrowed until the next call.
 * @return false if the files lack the entry.
 */
QR_MUST_USE bool tool_scan_next(struct tool_scan *scan, struct qr_span *ret_bytes);
void tool_scan_fini(struct tool_scan *scan);

#endif
