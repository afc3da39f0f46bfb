/*
 * A cleaner for compaction_faults.py: it has memory for only a few keys, and starts a round
 * whenever it may. It prints the result of each round, until it is killed.
 *
 * Usage: cleaner-driver CLUSTER ENDPOINTS LOG RECORD_MAX
 */
#include "control/daemon/compaction/run.h"
#include "dataplane/client/core/client.h"

#include <stdio.h>
#include <stdlib.h>

#define LOOKS_MAX 100000

int main(int argc, char **argv)
{
	static atomic_bool is_stopped;
	struct ctl_compaction job = {
		.room_bytes = UINT64_MAX,
		.settings = {.compaction = QR_COMPACTION_ON,
			     .compact_every_ms = 1,
			     .tombstone_age_ms = 1},
		.least_bytes = 1,
		.keys_bytes = 40000,
	};
	const struct quorate_partition *partition;
	struct quorate_client *client;

	if (argc != 5 || quorate_connect(&(struct quorate_options){.cluster = argv[1],
								   .endpoints = argv[2],
								   .timeout_ms = 3000},
					 &client) != QUORATE_OK)
		return 1;
	partition = dp_lookup_known(client, argv[3], 0);
	if (partition == NULL)
		return 1;
	job.record_max_bytes = (uint32_t)strtoul(argv[4], NULL, 10);
	job.group = partition->group;
	job.replicas = partition->replicas;
	for (unsigned look = 0; look < LOOKS_MAX; look++) {
		qr_offset obstacle;
		enum qr_error error = ctl_compact(client, &is_stopped, &job, &obstacle);

		if (error != QR_AGAIN && (puts(qr_error_name(error)) < 0 || fflush(stdout) != 0))
			break;
		(void)!quorate_poll(client, 50);
	}
	quorate_close(client);
	return 0;
}
