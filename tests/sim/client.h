/*
 * A client of the simulated world: the client library's machine (dataplane/client), with a producer
 * and perhaps a consumer on every group, and somebody who uses them.
 */
#ifndef QR_TEST_SIM_CLIENT_H
#define QR_TEST_SIM_CLIENT_H

#include "dataplane/client/protocol/candidate.h"
#include "dataplane/client/protocol/member.h"
#include "tests/sim/logs.h"
#include "tests/sim/net.h"
#include "tests/sim/transactors.h"

struct sim_client;

/** One producer, of one or more on its group: its records by sequence. */
struct sim_producer {
	struct sim_client *client;
	qr_group group;
	struct dp_producer *machine;
	uint64_t appended; /* the next sequence */
	uint64_t answered;
	uint32_t room;
	uint32_t *records; /* by sequence: the oracle's numbers */
	bool ended;
	bool is_conditional; /* rivals.c */
	qr_offset expected;  /* by its next batch */
	qr_offset acked_end; /* of the log, when the oldest pending batch was begun */
};

struct sim_consumer {
	struct sim_client *client;
	qr_group group;
	struct dp_fetcher *machine;
	bool attributes; /* it reads them; else values alone, like a reader of release 0.1.0 */
	qr_offset next;	 /* of its next batch */
	uint64_t since;	 /* count of events, when it got the batch before */
};

/** A linearizable question under way. */
struct sim_question {
	struct sim_client *client;
	qr_group group;
	bool asked;
	qr_offset acked_end; /* when it was asked */
	uint64_t time_ns;    /* of a search */
	uint64_t since;	     /* count of events */
};

struct sim_client {
	struct sim_world *world;
	uint32_t id; /* from 1 */
	struct dp_client *machine;
	uint32_t incarnation;
	struct dp_channels *channels; /* NULL: the world has no keys */
	qr_ns pass_ns;		      /* when it got its pass; 0: it has none */
	bool wants_pass;
	uint8_t *memory;
	bool again; /* it has ended, and another one begins at the next turn */
	qr_ns again_at_ns;
	bool is_rival; /* it began while there were faults, and uses conditions and fences */
	bool is_plain; /* the one before it was refused attributes */

	sim_groups groups;  /* that were there when it began */
	qr_ns renews_at_ns; /* it hears that there are others, and begins anew; 0: there are none */
	uint32_t producer_count;
	struct sim_producer producers[SIM_PRODUCERS_MAX];
	struct sim_consumer consumers[SIM_GROUPS_MAX + 1];
	struct sim_question questions[SIM_GROUPS_MAX + 1];
	struct dp_member member; /* of a rival: workers.c */
	struct dp_partition_claim claims[SIM_GROUPS_MAX];
	uint64_t tenures[SIM_GROUPS_MAX]; /* of the claims, as last seen */
	struct dp_candidate candidate;	  /* of a rival: electors.c */
	struct sim_transactor transactor;
	struct sim_cleaner *cleaner;  /* or NULL */
	struct dp_resolver *resolver; /* of a node's client, which does nothing else */

	uint64_t owed; /* records that should have been appended by now, in millionths */
	qr_ns owed_at_ns;
	qr_ns burst_at_ns;
	qr_ns question_at_ns;
	qr_ns turn_at_ns;
	qr_ns paused_until_ns;
};

void sim_client_init(struct sim_world *world, uint32_t id);
void sim_client_fini(struct sim_world *world, uint32_t id);
/** Give the client a new machine. Returns the memory that is left for what hangs on it. */
struct qr_arena sim_client_build(struct sim_world *world, struct sim_client *client);
void sim_client_send(struct sim_world *world, struct sim_client *client);
/** Tell the leader that the producer's session ends. */
void sim_client_leave(struct sim_world *world, uint32_t id, struct dp_producer *producer);
/** End a turn. The next one comes at `next_ns`, or earlier if the machine needs it. */
void sim_client_sleep(struct sim_world *world, struct sim_client *client, qr_ns next_ns);
void sim_client_arrive(struct sim_world *world, struct sim_packet *packet);
/** A hint has arrived that the process of `gone` has ended. */
void sim_client_hint(struct sim_world *world, uint32_t id, qr_node gone);
void sim_client_turn(struct sim_world *world, uint32_t id);
void sim_client_wake(struct sim_world *world, uint32_t id, qr_ns at_ns);
/** The producer's machine has taken this record of the oracle. */
void sim_producer_note(struct sim_producer *producer, uint32_t record);
/** It appends a record to a group. @return false: it takes none now. */
bool sim_client_append(struct sim_world *world, uint32_t id, qr_group group);
/** It ends, and another one begins: what was unanswered stays so. */
void sim_client_end(struct sim_world *world, uint32_t id);
/** Linearizable questions, one a group, to that node first; now and then appends as well. */
void sim_client_ask(struct sim_world *world, uint32_t id, qr_node node);
/** Every record of this client is answered, or its producer has ended. */
bool sim_client_is_idle(const struct sim_world *world, uint32_t id);

#endif
