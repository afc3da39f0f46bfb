/*
 * A thread that tests the disks of idle nodes, and prints each change of a node's state. The main
 * thread cannot do that, because it stores layouts, and so waits while a disk hangs.
 */
#ifndef DP_QUORATED_HEALTH_H
#define DP_QUORATED_HEALTH_H

#include "consensus/wire/rows.h"
#include "dataplane/lcore/host.h"

#include <pthread.h>
#include <semaphore.h>

struct dp_node_health {
	qr_node node;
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

/** Starts as zeros. Must outlive the process's threads, because a test write may never return. */
struct dp_health {
	struct dp_process *process;
	struct dp_node_health nodes[QR_NODE_MAX];
	unsigned node_count;
	pthread_t thread;
	sem_t stop;
};

/** Call after dp_process_start, so that the thread is confined. Errors: QR_BUSY. */
QR_MUST_USE enum qr_error dp_health_start(struct dp_health *health, struct dp_process *process,
					  const struct dp_config *config, qr_nodes hosted,
					  struct dp_problem *ret_problem);
/** Never waits for the disk. */
void dp_health_stop(struct dp_health *health);

#endif
