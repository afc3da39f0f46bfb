/*
 * A node of one log without a cluster, a disk or a core: it answers on a loopback socket from a
 * thread and keeps records in memory. What it promises it does not keep; it is for clients to talk
 * to.
 */
#ifndef QR_TESTS_UNIT_CLI_FAKE_NODE_H
#define QR_TESTS_UNIT_CLI_FAKE_NODE_H

#include "consensus/wire/client.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>

#define FAKE_PARTITIONS 20 /* of the log "events": more than a page of an answer; group 1 works */
#define FAKE_BODY_BYTES (64u << 20)
#define FAKE_RECORDS 200000

/*
 * What a fake node knows of members, and how it takes changes of them: the same in all groups. It
 * leads group 1..FAKE_PARTITIONS if it is the `leader`, which several fake nodes may share.
 */
struct fake_members {
	atomic_uint own_leader;
	atomic_uint *leader; /* own_leader, or another one's */
	qr_nodes peers;	     /* that STATUS tells of, */
	qr_nodes deaf;	     /* and those of them that are not heard */
	uint64_t lag_bytes;  /* of all peers */
	qr_index match;	     /* of all peers; grows by `pace` with each STATUS up to 100 */
	qr_index pace;
	unsigned delay;	       /* looks until a change is committed, and then until joint is left */
	unsigned favours;      /* CHANGEs that are taken first; */
	unsigned refusals;     /* then those that are refused, */
	enum qr_error refusal; /* with this */
	struct qr_configuration
		intrusion;   /* what somebody else makes of it with the first refusal */
	atomic_uint changes; /* taken */
	struct wire_members_reply state;
	unsigned left;	       /* looks */
	uint64_t last_request; /* a retransmission of this request gets `last_status` again */
	enum qr_error last_status;
};

struct fake_node {
	qr_node node;
	const char *log;      /* its name; "events" */
	qr_group first_group; /* of its partitions; 1 */
	uint32_t partitions;  /* that it hosts and describes; FAKE_PARTITIONS */
	uint64_t version;     /* of its description; 0: it sends none */
	uint8_t old_form; /* not 0: as an unsupported release, it sends this form and no level */
	int socket;
	uint16_t port;
	uint64_t cluster;
	unsigned ignored;	      /* datagrams at the beginning that are lost */
	atomic_uint record_max_bytes; /* what it tells */
	atomic_ullong start;	      /* the first record that it gives */
	atomic_bool opaque;	      /* it gives them as a producer's batches, verbatim */
	atomic_bool stuck;	      /* who reads next gets nothing new, ever; others do */
	in_port_t stuck_port;
	atomic_bool deaf; /* answers nothing */
	atomic_bool stop;
	pthread_t thread;

	struct fake_members members;
	unsigned seen;
	uint64_t counter;
	uint64_t expected;	/* sequence */
	uint64_t session_start; /* records before the session */
	atomic_bool mute;	/* takes records, and does not say so */
	uint8_t *body;		/* records as in a chunk, one after the other */
	size_t body_bytes;
	size_t starts[FAKE_RECORDS + 1]; /* of each record in the body */
	uint64_t record_count;
	uint8_t *chunk; /* being put together */
	uint32_t chunk_got_bytes;
	uint64_t chunk_sequence;
};

/** Asserts that it could. The cluster is "demo". It is node 1, leads, and is the only member. */
void fake_node_start(struct fake_node *fake, unsigned ignored);
/** The same in two steps, between which it can be told who it is. */
void fake_node_prepare(struct fake_node *fake, unsigned ignored);
void fake_node_run(struct fake_node *fake);
void fake_node_stop(struct fake_node *fake);

#endif
