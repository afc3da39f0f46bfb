/* Clients that run transactions, and the resolver of each node. verdicts.h judges them. */
#ifndef QR_TEST_SIM_TRANSACTORS_H
#define QR_TEST_SIM_TRANSACTORS_H

#include "dataplane/client/protocol/transactor.h"
#include "tests/sim/logs.h"

struct sim_client;

/** The member of a consumer group whose offsets a client commits with its transactions. */
struct sim_pipeline {
	qr_group group; /* 0: the client consumes nothing */
	uint64_t member;
	bool is_asking;
	bool is_held;
	qr_index seen;
	qr_offset offset;
};

struct sim_transactor {
	bool is_running;
	struct dp_transactor machine;
	struct dp_participant *participants[SIM_GROUPS_MAX + 1];
	uint32_t number;     /* of the present transaction; 0: there is none */
	uint32_t steps_left; /* before its commit */
	bool is_slow;	     /* it pauses between its steps, and may stream */
	bool was_in_doubt;
	sim_groups groups; /* that it may use */
	qr_ns step_at_ns;
	bool wants_name;
	struct sim_pipeline pipeline;
	struct dp_resolution question;
	uint32_t asked; /* the transaction of that question; 0: none */
};

void sim_transactor_begin(struct sim_world *world, struct sim_client *client,
			  struct qr_arena *arena);
/** Returns when the transactor needs its next turn. */
qr_ns sim_transactor_turn(struct sim_world *world, struct sim_client *client);
/** True if the client dies instead of sending its next datagram. */
bool sim_transactor_dies(struct sim_world *world, const struct sim_client *client);

/* The steps of a transaction. With plan.is_scripted, only a story takes them. */

void sim_transactor_open(struct sim_world *world, struct sim_client *client);
/** Enlist a group, and add up to `count` records to it. */
void sim_transactor_add(struct sim_world *world, struct sim_client *client, qr_group group,
			uint32_t count);
/** Ask for the outcome of a transaction. */
void sim_transactor_ask(struct sim_world *world, struct sim_client *client, uint32_t number);

/* ---- resolvers.c: the client SIM_CLIENTS_MAX + n is the resolver of node n ---- */

/** After a turn of the node: its resolver gets a turn if it has work. */
void sim_resolver_tend(struct sim_world *world, qr_node node);
void sim_resolver_turn(struct sim_world *world, qr_node node);
/** Read the pipeline's cursor, and at the next call take it as a new member. */
void sim_transactor_claim(struct sim_world *world, struct sim_client *client);
/** The open transaction consumes some of the pipeline's next input. */
void sim_transactor_consume(struct sim_world *world, struct sim_transactor *transactor);

#endif
