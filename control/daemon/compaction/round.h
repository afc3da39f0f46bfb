/*
 * One round of compaction of one partition, as a state machine on a client's machine. It does no
 * I/O, and reads no clock and no random source, so the daemon (run.h) and the simulator drive the
 * same code. Its memory comes from the heap.
 */
#ifndef CTL_COMPACTION_ROUND_H
#define CTL_COMPACTION_ROUND_H

#include "consensus/base/log_settings.h"
#include "dataplane/client/internal/protocol.h"

struct ctl_compaction {
	qr_group group;
	qr_nodes replicas;
	qr_node leader;
	struct qr_log_settings settings;
	uint32_t record_max_bytes;
	uint64_t least_bytes; /* a smaller backlog is not worth a round */
	size_t keys_bytes;    /* of memory for keys; the next round continues with the others */
	uint64_t room_bytes;  /* the most that the pieces may take of the replicas' disks */
};

/** What the driver of a round provides. */
struct ctl_round_host {
	struct dp_client *client; /* that holds the cluster's key, if there is one */
	qr_ns timeout_ns;
	uint64_t random[2];
	uint32_t stretch_bytes;	   /* of records, which the round reads between two writes */
	uint32_t stored_max_bytes; /* of a record or batch; the leader spills large survivors */
	/** Send the datagram of dp_producer_leave. */
	void (*leave)(void *context, struct dp_producer *producer);
	void *context;
};

struct ctl_cleaner_round *ctl_round_create(const struct ctl_compaction *job,
					   const struct ctl_round_host *host);
/** Call this before each poll of the client. Returns true once the round has ended. */
bool ctl_round_turn(struct ctl_cleaner_round *round);
/**
 * @param ret_obstacle  with QR_TOO_LARGE or QR_MALFORMED: the offset of a record that no base can
 *                      hold, or UINT64_MAX. The records before it have been compacted.
 * Errors: QR_AGAIN  no round was due, or the base would have enlarged the log; QR_CONFLICT  another
 *         cleaner has taken over; QR_CONFIG  the leader has compaction off; QR_NO_SPACE;
 *         QR_TOO_LARGE; QR_MALFORMED; those of a client's reads and appends.
 */
QR_MUST_USE enum qr_error ctl_round_result(const struct ctl_cleaner_round *round,
					   qr_offset *ret_obstacle);
/** The round need not have ended. Accepts NULL. */
void ctl_round_destroy(struct ctl_cleaner_round *round);

#endif
