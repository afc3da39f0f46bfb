/* The main thread tests the disks of idle nodes, and prints each change of a node's state. */
#ifndef DP_ADMIN_HEALTH_H
#define DP_ADMIN_HEALTH_H

#include "consensus/wire/rows.h"
#include "dataplane/lcore/host.h"

#include <pthread.h>

/** Starts as zeros. Must outlive the process's threads, because a test write may never return. */
struct dp_node_health {
	const char *directory;
	uint64_t writes;  /* the durable writes that the node's cores had completed */
	qr_ns written_ns; /* when a write, of a core or a test, last completed */
	qr_ns test_ns;	  /* when the running test write began; 0: none runs */
	pthread_t tester;
	int fd;	   /* of the unnamed file that it writes; 0: not open yet */
	int error; /* the errno of its write */
	enum wire_disk disk;
	uint64_t conditions; /* as last printed, like the next field */
	bool is_slow;
};

/** Call several times a second. Never waits for the disk. */
void dp_health_tend(struct dp_node_health *health, struct dp_process *process,
		    const struct dp_node_config *node);

#endif
