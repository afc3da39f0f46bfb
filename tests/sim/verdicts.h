/*
 * The oracle of transactions, with the properties 31 to 36. It learns from the clients what each
 * transaction consists of, and from the committed logs what became of its parts. It uses none of
 * the tables that it judges.
 */
#ifndef QR_TEST_SIM_VERDICTS_H
#define QR_TEST_SIM_VERDICTS_H

#include "consensus/wire/transactions.h"
#include "tests/sim/world.h"

#define SIM_PIPELINE "pipeline" /* the consumer group whose offsets transactions commit */
#define SIM_TRANSACTOR_NAME "name"

enum sim_fate {
	SIM_FATE_NONE,
	SIM_FATE_OPEN,
	SIM_FATE_PREPARED,
	SIM_FATE_COMMITTED,
	SIM_FATE_ABORTED,
};

struct sim_part {
	/* what the client has asked for */
	uint32_t record_count;
	uint32_t first_record; /* the oracle's number */
	qr_offset expected;
	qr_index fence_epoch;
	uint64_t holder; /* of the name; 0: the part has no such condition */
	struct wire_claim claim;

	/* what the committed log says */
	enum sim_fate fate;
	uint32_t logged_count;
	qr_offset end; /* after its last record; 0: it has none */
	uint64_t subject;
};

/** Its number is its position among the oracle's transactions, from 1. */
struct sim_transaction {
	struct wire_transaction_id id;
	uint32_t client;
	sim_groups groups;
	struct wire_claim key; /* of a random transaction; member 0: it has no idempotency key */
	bool is_known;	       /* others may ask for its outcome */
	enum sim_fate fate; /* NONE until all parts are prepared, or an abort is logged or told */
	struct sim_part parts[SIM_GROUPS_MAX + 1];
};

/** Add a transaction. Returns its number. Pointers to the earlier ones become invalid. */
uint32_t sim_verdicts_begin(struct sim_world *world, uint32_t client);
struct sim_transaction *sim_verdicts_get(const struct sim_world *world, uint64_t number);
/** A client is told the outcome, by its transactor or in answer to a question. */
void sim_verdicts_told(struct sim_world *world, uint64_t number, enum wire_transaction_state state);

/** A chunk is committed. Takes its header from `body`; the caller then adds its records. */
void sim_verdicts_chunk(struct sim_world *world, qr_group group, const struct store_chunk *chunk,
			struct qr_reader *body);
/** A cursor entry is committed. Returns false if transactions do not use that cursor. */
bool sim_verdicts_cursor(struct sim_world *world, qr_group group, struct qr_reader payload);
/** Note in a committed entry what every replica's table must hold after it. */
void sim_verdicts_entry(struct sim_world *world, qr_group group, struct sim_entry *entry);

/** A reader of undecided records is told that the record at this offset is aborted. */
void sim_verdicts_skip(struct sim_world *world, qr_group group, qr_offset offset);
/** A reader of committed records gets this offset: its record, or the news that it is aborted. */
void sim_verdicts_read(struct sim_world *world, qr_group group, qr_offset offset, bool is_aborted);
/** Compare a replica's table with the committed log. */
void sim_verdicts_check_table(struct sim_world *world, qr_node node, qr_group group);
/** All replicas have caught up, and no part is left. */
void sim_verdicts_audit(struct sim_world *world);

#endif
