/* Carries disk operations between one replication core and its ring, in the core's thread. */
#ifndef DP_LCORE_DISK_H
#define DP_LCORE_DISK_H

#include "dataplane/lcore/observe.h"
#include "storage/io/io.h"

#define DP_DISK_BATCH 64

struct dp_disk {
	struct dp_core *core;
	struct dp_runner_counters *counters;
	uint8_t number; /* of the core in its node */
	uint8_t cores;
	struct store_io *io;
	struct store_journal_file journal; /* the main thread opens it; fd 0: not yet */
	unsigned pending_count;		   /* operations that the ring had no room for */
	struct store_op pending[DP_DISK_BATCH];
	qr_ns write_ns;		   /* how long the latest durable write took */
	uint32_t durable_writes;   /* pending or in flight */
	uint64_t attached_version; /* of the roster that the ring knows */
	qr_group *attached;	   /* groups that it knows; as many as the core has places */

	/* Read by other threads. */
	uint32_t attached_count;
	uint64_t settled; /* the version of the roster that was carried out last */
	struct qr_histogram device_writes;
	struct qr_histogram device_reads;
};

/** Give completions to the core. Like dp_disk_submit, returns true if there were any. */
bool dp_disk_reap(struct dp_disk *disk, qr_ns now_ns);
bool dp_disk_submit(struct dp_disk *disk, qr_ns now_ns);
/** At the beginning of a turn: the ring knows the groups before the core does. */
void dp_disk_attach(struct dp_disk *disk, const struct dp_roster *roster);
/** The core has let go of what is not here any more: so does the ring. */
void dp_disk_settle(struct dp_disk *disk, const struct dp_roster *roster);

#endif
