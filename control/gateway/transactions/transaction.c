/*
 * Asks the home for one step after another, until its answer settles the request. A crash leaves
 * at most an open or a committed part there, which the next request or the nodes finish.
 *
 * A token is a producer's id and epoch as one number, and its top bits are the producer's timeout.
 * The home's memo is the token of the latest transaction, and how that has ended. A producer may
 * begin after a transaction of the token before its own. Without KIP-890 it may also begin after
 * one of its own token. A transaction that has expired allows neither.
 *
 * InitProducerId runs an empty transaction under a later token, and hands out the one after it.
 *
 * Without KIP-890 a request does not say which transaction it means, and its client may have moved
 * on without the gateway seeing the connection close. So a connection is bound to the transaction
 * that it last saw. A request that finds another one gets a retriable error, and binds the
 * connection anew. Only a client that still waits repeats the request, and it means that one.
 */
#include "control/gateway/transactions/transaction.h"

#include "control/gateway/server/connection.h"
#include "control/gateway/server/security/rights.h"
#include "control/shared/base/clock.h"
#include "control/shared/cluster/history.h"
#include "control/shared/kafka/coordinator/positions.h"

#include "dataplane/keys/keys.h"

#define ENDING_BITS 2
#define EPOCH_BITS 14
#define SERIAL_BITS 42 /* of a token, below the timeout */
#define SERIAL_MASK (((uint64_t)1 << SERIAL_BITS) - 1)
#define NO_TOKEN (UINT64_MAX >> 1)
#define NO_MEMO UINT64_MAX
#define COARSE_MS 5000u /* A token has a timeout beyond WIRE_OPEN_MAX_MS in these units. */

/* A producer that renews its own epoch must recognize its earlier attempt, and no other's. */
#define OWN_JUMP 2
#define FOREIGN_JUMP 4

#define STEP_PARTICIPANTS 128u /* so that a step fits any datagram */
#define TIMEOUT_NS (10 * QR_SECOND)
#define MARK_TIMEOUT_NS (2 * QR_SECOND) /* then the nodes' resolvers continue */
#define EMPTY_TIMEOUT_MS 10000
#define FRESH_NS (500 * QR_MS) /* no client gives a request up, and moves on, so soon */

/* ---- tokens ---- */

/**
 * A restore loses records of transactions that their producers believe in. So each restored history
 * shows the same tokens under other ids, which fences all producers from before.
 */
static uint64_t id_mask(void)
{
	uint64_t origin = ctl_history_origin();
	uint64_t top = (uint64_t)1 << (SERIAL_BITS - EPOCH_BITS - 1);

	return origin != 0 ? top | (origin >> 1) % top : 0;
}

/** Rounds up. */
static uint64_t encode_timeout(uint64_t timeout_ms)
{
	return timeout_ms <= WIRE_OPEN_MAX_MS
		       ? timeout_ms
		       : WIRE_OPEN_MAX_MS +
				 (timeout_ms - WIRE_OPEN_MAX_MS + COARSE_MS - 1) / COARSE_MS;
}

static uint32_t timeout_ms_of(uint64_t token)
{
	uint64_t code = token >> SERIAL_BITS;

	return (uint32_t)(code <= WIRE_OPEN_MAX_MS
				  ? code
				  : WIRE_OPEN_MAX_MS + (code - WIRE_OPEN_MAX_MS) * COARSE_MS);
}

static uint64_t token_of(const struct kafka_producer *producer)
{
	uint64_t code = (uint64_t)producer->id >> (SERIAL_BITS - EPOCH_BITS);

	if (code == 0 || code > encode_timeout(WIRE_RELAYED_OPEN_MAX_MS) ||
	    (uint16_t)producer->epoch >> EPOCH_BITS != 0)
		return NO_TOKEN;
	return ((uint64_t)producer->id ^ id_mask()) << EPOCH_BITS | (uint16_t)producer->epoch;
}

struct kafka_producer kafka_memo_producer(uint64_t memo)
{
	uint64_t token = memo >> ENDING_BITS;

	return (struct kafka_producer){.id = (int64_t)(token >> EPOCH_BITS ^ id_mask()),
				       .epoch = (int16_t)(token % (1u << EPOCH_BITS)),
				       .timeout_ms = (int32_t)timeout_ms_of(token)};
}

enum wire_ending kafka_memo_ending(uint64_t memo)
{
	return (enum wire_ending)(memo % (1u << ENDING_BITS));
}

static uint64_t memo_of(uint64_t token, enum wire_ending ending)
{
	return token << ENDING_BITS | ending;
}

/* ---- the next step ---- */

static void decide(struct kafka_transaction *transaction, int16_t error)
{
	const struct kafka_producer next =
		kafka_memo_producer((transaction->token + 1) << ENDING_BITS);

	transaction->next_id = error == KAFKA_OK ? next.id : -1;
	transaction->next_epoch = (int16_t)(error == KAFKA_OK ? next.epoch : -1);
	transaction->error = error;
	transaction->is_decided = true;
}

static void plan(struct kafka_transaction *transaction, enum wire_step_op op)
{
	transaction->step = (struct wire_step){.op = op, .subject = WIRE_RELAYED_SUBJECT};
}

/** The wanted participants that the home's part may lack, as many as fit a step. */
static struct qr_span find_missing(struct kafka_transaction *transaction,
				   uint8_t ret_list[STEP_PARTICIPANTS * sizeof(qr_group)])
{
	struct qr_writer writer = qr_writer_over(ret_list, STEP_PARTICIPANTS * sizeof(qr_group));
	size_t known_bytes =
		transaction->home.number != 0 ? transaction->home.participants.size_bytes : 0;
	uint32_t w;

	if (transaction->joined_number != transaction->home.number)
		transaction->joined_count = 0;
	for (w = transaction->joined_count;
	     w < transaction->wanted_count && qr_writer_left(&writer) != 0; w++) {
		if (!wire_is_participant((struct qr_span){transaction->participants, known_bytes},
					 transaction->wanted[w]))
			qr_write_u32(&writer, transaction->wanted[w]);
	}
	transaction->joined_number = transaction->home.number;
	transaction->joining_count = w;
	return (struct qr_span){ret_list, qr_writer_size(&writer)};
}

static bool has_long_timeout(const struct kafka_transaction *transaction)
{
	return timeout_ms_of(transaction->token) > WIRE_OPEN_MAX_MS;
}

/** An empty transaction lets InitProducerId fail if the home cannot take a long timeout. */
static uint32_t part_timeout_ms(const struct kafka_transaction *transaction)
{
	if (transaction->goal != KAFKA_GOAL_INIT)
		return timeout_ms_of(transaction->token);
	return has_long_timeout(transaction) ? WIRE_OPEN_MAX_MS + 1 : EMPTY_TIMEOUT_MS;
}

/** Open a part if the home remembers `memo`, and add the missing participants to the part. */
static void plan_join(struct kafka_transaction *transaction, uint64_t memo)
{
	struct qr_writer writer = qr_writer_over(transaction->header, sizeof(transaction->header));
	struct qr_span name = transaction->producer.name;
	uint8_t missing[STEP_PARTICIPANTS * sizeof(qr_group)];
	struct wire_part header = {
		.id.number = WIRE_ANY_NUMBER,
		.is_first = transaction->may_pass,
		.timeout_ms = part_timeout_ms(transaction),
		.expected = WIRE_ANY_OFFSET,
		.holder = {"@kafka", memo_of(transaction->token, WIRE_ENDING_EXPIRED),
			   transaction->tag, transaction->tag, kafka_note_of(name)},
		.participants = find_missing(transaction, missing),
	};

	if (name.size_bytes < QR_NAME_MAX && qr_name_is_valid(name)) {
		memset(header.holder.name + 1, 0, QR_NAME_MAX);
		memcpy(header.holder.name + 1, name.data, name.size_bytes);
	}
	wire_put_part(&writer, &header);
	plan(transaction, WIRE_STEP_JOIN);
	transaction->step.memo = memo;
	transaction->step.header = (struct qr_span){transaction->header, qr_writer_size(&writer)};
}

/* ---- late requests ---- */

/** Bind the connection to the home's state. Returns false if the request may mean an older one. */
static bool bind_connection(const struct kafka_transaction *transaction, uint64_t state)
{
	const struct kafka_request *request = transaction->request;
	struct kafka_connection *connection = request->connection;
	uint64_t transactor = transaction->id.transactor;
	struct kafka_binding *binding = &connection->bindings[(transactor >> 1) % KAFKA_BINDINGS];
	bool is_bound = binding->transactor == transactor;
	bool is_meant =
		transaction->goal == KAFKA_GOAL_BEGIN || (is_bound && binding->state == state);
	qr_ns now_ns = ctl_clock_now();

	/* TCP may have delayed an EndTxn, so only the age of its connection limits its own age. */
	if (transaction->goal >= KAFKA_GOAL_COMMIT) {
		is_meant |= !is_bound && now_ns < connection->accepted_ns + FRESH_NS;
	} else {
		is_meant |= now_ns < request->received_ns + FRESH_NS;
	}
	/* A repeat that has arrived before the error does not show that the client still waits. */
	if (is_meant || !kafka_connection_has_input(connection))
		*binding = (struct kafka_binding){transactor, state};
	return is_meant;
}

/** True if the request may act on the open transaction. A batch's sequence protects a Produce. */
static bool means_open(const struct kafka_transaction *transaction)
{
	return transaction->producer.is_bumping || transaction->request->key == KAFKA_KEY_produce ||
	       (transaction->tag != 0 && transaction->home.tag == transaction->tag) ||
	       bind_connection(transaction, transaction->home.number);
}

/* ---- what the home's answer means ---- */

/** The token of the empty transaction that follows a memo. */
static uint64_t choose_token(const struct kafka_transaction *transaction, uint64_t memo)
{
	const struct kafka_producer *producer = &transaction->producer;
	uint64_t serial = (memo >> ENDING_BITS) + FOREIGN_JUMP;
	struct qr_prng prng;

	if (memo == 0) { /* a producer whose id the home has forgotten must not guess the new one */
		/* A renewal gets the same number each time, so that it recognizes its attempts. */
		qr_prng_init(&prng, transaction->id.transactor ^ (uint64_t)producer->id << 16 ^
					    (uint16_t)producer->epoch);
		serial = producer->id >= 0 ? qr_prng_next(&prng) : transaction->tag;
		serial =
			(serial & SERIAL_MASK >> 1) | ((1u << EPOCH_BITS) - 1); /* before epoch 0 */
	} else if (transaction->producer.id >= 0) {
		return token_of(&transaction->producer) + OWN_JUMP;
	}
	return encode_timeout((uint64_t)transaction->producer.timeout_ms) << SERIAL_BITS |
	       (serial & SERIAL_MASK);
}

static void continue_init(struct kafka_transaction *transaction)
{
	const struct wire_step_reply *home = &transaction->home;
	uint64_t own = token_of(&transaction->producer);
	uint64_t token = home->memo >> ENDING_BITS;
	bool is_own = home->number != 0 && home->tag == transaction->tag;
	/* The memo is from an attempt of this producer to renew its epoch. */
	bool is_renewal = transaction->producer.id >= 0 &&
			  (token == own + OWN_JUMP || token == choose_token(transaction, 0));

	transaction->has_opened |= is_own;
	if (is_own) {
		plan(transaction, WIRE_STEP_WITHDRAW);
	} else if (transaction->has_opened &&
		   home->memo == memo_of(transaction->token, WIRE_ENDING_WITHDRAWN)) {
		decide(transaction, KAFKA_OK);
	} else if (is_renewal && kafka_memo_ending(home->memo) == WIRE_ENDING_WITHDRAWN) {
		/* The producer may be using the epoch already, and another part would fence it. */
		transaction->token = token;
		decide(transaction, KAFKA_OK);
	} else if (transaction->producer.id >= 0 && home->memo != 0 && token != own &&
		   token != own - 1 && !is_renewal) {
		decide(transaction, KAFKA_PRODUCER_FENCED);
	} else if (home->memo != 0 && !bind_connection(transaction, token)) {
		decide(transaction, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
	} else if (home->number != 0) {
		plan(transaction,
		     home->state == WIRE_TRANSACTION_OPEN ? WIRE_STEP_ABORT : WIRE_STEP_LOOK);
	} else {
		transaction->token = is_renewal ? token : choose_token(transaction, home->memo);
		transaction->has_opened = false;
		plan_join(transaction, home->memo);
	}
}

/** The producer's transaction is open. */
static void continue_open(struct kafka_transaction *transaction)
{
	uint8_t missing[STEP_PARTICIPANTS * sizeof(qr_group)];

	if (!means_open(transaction)) {
		decide(transaction, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
	} else if (transaction->goal >= KAFKA_GOAL_COMMIT) {
		plan(transaction, transaction->goal == KAFKA_GOAL_COMMIT ? WIRE_STEP_COMMIT
									 : WIRE_STEP_WITHDRAW);
	} else if (find_missing(transaction, missing).size_bytes != 0) {
		plan_join(transaction, NO_MEMO);
	} else {
		decide(transaction, KAFKA_OK);
	}
}

/**
 * The response to a producer whose own transaction has expired. Kafka fences such a producer, and
 * Java's frameworks expect that. librdkafka would stop for good, so it is told to renew its epoch.
 */
static int16_t explain_expiry(const struct kafka_transaction *transaction)
{
	const struct kafka_request *request = transaction->request;

	/* A repeated commit may have succeeded, before a late request opened what has expired. */
	if (!request->connection->is_librdkafka ||
	    (transaction->goal == KAFKA_GOAL_COMMIT && !request->connection->has_begun))
		return KAFKA_PRODUCER_FENCED;
	/* After an error in AddOffsetsToTxn, librdkafka would neither send EndTxn nor renew. */
	return request->key == KAFKA_KEY_add_offsets ? KAFKA_OK : KAFKA_UNKNOWN_PRODUCER_ID;
}

/** The latest transaction has ended, in the way that `memo` says. */
static void continue_ended(struct kafka_transaction *transaction, uint64_t memo)
{
	enum wire_ending ending = kafka_memo_ending(memo);
	bool is_own = memo >> ENDING_BITS == transaction->token;
	bool ends = transaction->goal >= KAFKA_GOAL_COMMIT;
	bool is_before = is_own ? !transaction->producer.is_bumping
				: memo >> ENDING_BITS == transaction->token - 1;
	bool may_begin = is_before && ending != WIRE_ENDING_EXPIRED;
	/* With KIP-890, a producer continues by aborting a transaction that has timed out. */
	bool may_recover = is_own && ending == WIRE_ENDING_EXPIRED &&
			   transaction->producer.is_bumping &&
			   transaction->goal == KAFKA_GOAL_ABORT;

	if (memo == 0) {
		/* Flink repeats a checkpoint's commits at each restore, and only passes a fence. */
		decide(transaction, transaction->goal == KAFKA_GOAL_COMMIT
					    ? KAFKA_PRODUCER_FENCED
					    : KAFKA_INVALID_PRODUCER_ID_MAPPING);
	} else if (is_own && ends && ending != WIRE_ENDING_EXPIRED) {
		bool is_same = (transaction->goal == KAFKA_GOAL_COMMIT) ==
			       (ending == WIRE_ENDING_COMMITTED);
		const struct kafka_connection *connection = transaction->request->connection;
		/* A producer also aborts a transaction whose first request did not succeed. */
		bool is_unopened = transaction->goal == KAFKA_GOAL_ABORT &&
				   !transaction->producer.is_bumping &&
				   (connection->has_begun || connection->resumes_commits);

		decide(transaction, is_same || is_unopened ? KAFKA_OK : KAFKA_INVALID_TXN_STATE);
	} else if (is_own && !transaction->producer.is_bumping && !may_begin) {
		decide(transaction, explain_expiry(transaction));
	} else if (!may_begin && !may_recover) {
		decide(transaction, KAFKA_PRODUCER_FENCED);
	} else if (transaction->goal == KAFKA_GOAL_CONTINUE) {
		decide(transaction, KAFKA_INVALID_TXN_STATE);
	} else { /* EndTxn begins one too, and ending it keeps late requests out */
		plan_join(transaction, memo);
	}
}

static void continue_work(struct kafka_transaction *transaction)
{
	const struct wire_step_reply *home = &transaction->home;

	if (transaction->goal == KAFKA_GOAL_INIT) {
		continue_init(transaction);
	} else if (home->number == 0 || home->state == WIRE_TRANSACTION_COMMITTED) {
		continue_ended(transaction, home->memo);
	} else if (home->memo >> ENDING_BITS == transaction->token) {
		continue_open(transaction);
	} else {
		decide(transaction, KAFKA_PRODUCER_FENCED);
	}
}

static bool has_offline_participant(const struct kafka_transaction *transaction)
{
	struct qr_reader reader = qr_reader_over(transaction->participants,
						 transaction->home.participants.size_bytes);

	while (qr_reader_left(&reader) != 0) {
		if (kafka_topics_is_offline(&transaction->request->gateway->topics,
					    qr_read_u32(&reader)))
			return true;
	}
	/* The later pages are not known here. */
	return transaction->home.listed_count != 0 &&
	       transaction->request->gateway->topics.health->offline_count != 0;
}

static int16_t error_of(const struct kafka_transaction *transaction, enum qr_error error)
{
	/* The cluster's confirmed level does not allow a long timeout yet. */
	if (transaction->goal == KAFKA_GOAL_INIT && has_long_timeout(transaction) &&
	    error == QR_UNSUPPORTED)
		return KAFKA_INVALID_TRANSACTION_TIMEOUT;
	return error == QR_TOO_LARGE ? KAFKA_POLICY_VIOLATION : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct kafka_transaction *transaction = context;
	struct wire_step_reply *home = &transaction->home;
	size_t listed_bytes = home->participants.size_bytes;
	bool has_aborted = transaction->step.op == WIRE_STEP_ABORT ||
			   transaction->step.op == WIRE_STEP_WITHDRAW;

	transaction->is_asked = false;
	if (answer->error != QR_OK) {
		decide(transaction, error_of(transaction, answer->error));
		return;
	}
	*home = answer->step;
	/* The join has left out what the gateway knew of the part `joined_number`. */
	if (home->has_joined &&
	    (transaction->joined_number == 0 || transaction->joined_number == home->number)) {
		transaction->joined_number = home->number;
		transaction->joined_count = transaction->joining_count;
	}
	if (home->number != 0) {
		transaction->id.number = home->number;
		listed_bytes = home->participants.size_bytes;
		memcpy(transaction->participants, home->participants.data, listed_bytes);
	}
	home->participants = (struct qr_span){transaction->participants, listed_bytes};
	if (home->number != 0 && home->state == WIRE_TRANSACTION_COMMITTED) {
		home->memo += WIRE_ENDING_COMMITTED;
		transaction->may_pass = has_offline_participant(transaction);
		if (transaction->may_pass) /* The nodes' resolvers finish that transaction. */
			home->number = 0;
	}
	continue_work(transaction);
	if (transaction->error == KAFKA_OK &&
	    (home->number != 0 ? home->state == WIRE_TRANSACTION_COMMITTED : has_aborted)) {
		dp_resolution_finish(&transaction->marks, transaction->request->gateway->machine,
				     &transaction->id, home, MARK_TIMEOUT_NS);
	}
}

/* ---- running ---- */

/* The nodes' resolvers write the marks that are left. */
static void cancel(void *context)
{
	struct kafka_transaction *transaction = context;

	dp_client_cancel(transaction->request->gateway->machine, transaction);
	dp_resolution_cancel(&transaction->marks);
	transaction->is_asked = false;
}

struct kafka_transaction *kafka_transaction_create(struct kafka_request *request,
						   const struct kafka_producer *producer,
						   enum kafka_goal goal)
{
	const struct kafka_session *session = request->connection->sasl.session;
	struct kafka_transaction *transaction =
		kafka_pool_take(&request->pool, 1, sizeof(*transaction));

	transaction->request = request;
	transaction->producer = *producer;
	transaction->goal = goal;
	transaction->token = token_of(producer);
	plan(transaction, WIRE_STEP_LOOK);
	if (goal == KAFKA_GOAL_INIT || goal >= KAFKA_GOAL_COMMIT)
		dp_keys_random(&transaction->tag, sizeof(transaction->tag));
	if (goal != KAFKA_GOAL_INIT && transaction->token == NO_TOKEN)
		decide(transaction, KAFKA_INVALID_PRODUCER_ID_MAPPING);
	if (!ctl_history_is_known())
		decide(transaction, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
	if (producer->name.size_bytes == 0)
		decide(transaction, KAFKA_INVALID_REQUEST);
	/* A subject that has lost the right may still end its transaction. */
	if (goal < KAFKA_GOAL_COMMIT && session != NULL &&
	    !kafka_session_allows(session, KAFKA_TRANSACT, NULL, kafka_text("")))
		decide(transaction, KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
	kafka_request_on_abandon(request, cancel, transaction);
	return transaction;
}

void kafka_transaction_add(struct kafka_transaction *transaction, qr_group group)
{
	if (transaction->wanted_count == transaction->wanted_max) {
		qr_group *wanted;

		transaction->wanted_max = 2 * transaction->wanted_max + STEP_PARTICIPANTS;
		wanted = kafka_pool_take(&transaction->request->pool, transaction->wanted_max,
					 sizeof(*wanted));
		for (uint32_t w = 0; w < transaction->wanted_count; w++)
			wanted[w] = transaction->wanted[w];
		transaction->wanted = wanted;
	}
	transaction->wanted[transaction->wanted_count++] = group;
}

void kafka_transaction_share(struct kafka_transaction *transaction,
			     const struct kafka_transaction *previous)
{
	struct qr_span listed = previous->home.participants;

	QR_ASSERT(previous->is_decided);
	if (transaction->is_decided || previous->error != KAFKA_OK ||
	    previous->asked_ns < transaction->request->received_ns ||
	    previous->token != transaction->token ||
	    !kafka_is_same(previous->producer.name, transaction->producer.name))
		return;
	for (uint32_t w = 0; w < transaction->wanted_count; w++) {
		if (!wire_is_participant(listed, transaction->wanted[w]))
			return;
	}
	transaction->id = previous->id;
	transaction->asked_ns = previous->asked_ns;
	memcpy(transaction->participants, listed.data, listed.size_bytes);
	transaction->home.participants =
		(struct qr_span){transaction->participants, listed.size_bytes};
	decide(transaction, KAFKA_OK);
}

/** Returns false while the home is not known. */
static bool find_home(struct kafka_transaction *transaction)
{
	struct kafka_request *request = transaction->request;
	const struct kafka_topic *homes = kafka_homes_find(request, &transaction->search,
							   transaction->goal == KAFKA_GOAL_INIT);

	if (homes == NULL)
		return false;
	transaction->id = kafka_home_of(request, homes, transaction->producer.name);
	for (uint32_t w = 0; w < transaction->wanted_count; w++) {
		if (transaction->wanted[w] == transaction->id.home)
			decide(transaction, KAFKA_POLICY_VIOLATION);
	}
	if (transaction->goal == KAFKA_GOAL_BEGIN) { /* guess the memo, which saves a round */
		plan_join(transaction,
			  memo_of(transaction->token - transaction->producer.is_bumping,
				  WIRE_ENDING_COMMITTED));
	}
	return true;
}

static void ask(struct kafka_transaction *transaction)
{
	const struct kafka_request *request = transaction->request;
	const struct dp_question question = {
		.group = transaction->id.home,
		.timeout_ns = dp_time_left(request->started_ns + TIMEOUT_NS),
		.on_answer = on_answer,
		.context = transaction,
	};
	struct wire_step *step = &transaction->step;

	step->id = transaction->id;
	if (step->op == WIRE_STEP_LOOK || step->op == WIRE_STEP_JOIN)
		step->id.number = WIRE_ANY_NUMBER;
	transaction->asked_ns = request->gateway->now_ns;
	transaction->is_asked =
		dp_client_ask_step(request->gateway->machine, &question, step) == QR_OK;
}

/** The error with which the request stops waiting for the home; KAFKA_OK: it may go on. */
static int16_t find_obstacle(const struct kafka_transaction *transaction)
{
	const struct kafka_gateway *gateway = transaction->request->gateway;
	bool has_begun = transaction->id.transactor != 0;

	if (gateway->brokers.is_withdrawn && !(has_begun && gateway->brokers.is_stopping))
		return KAFKA_NOT_COORDINATOR;
	if ((has_begun && kafka_topics_is_offline(&gateway->topics, transaction->id.home)) ||
	    !kafka_request_may_wait(transaction->request, TIMEOUT_NS))
		return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	return KAFKA_OK;
}

bool kafka_transaction_run(struct kafka_transaction *transaction)
{
	int16_t obstacle = find_obstacle(transaction);

	if (obstacle != KAFKA_OK) {
		cancel(transaction);
		if (!transaction->is_decided)
			decide(transaction, obstacle);
	}
	if (transaction->is_asked)
		return false;
	dp_resolution_turn(&transaction->marks);
	if (transaction->marks.phase != DP_RESOLUTION_DONE)
		return false;
	if (!transaction->is_decided && transaction->id.transactor == 0 && !find_home(transaction))
		return false;
	if (!transaction->is_decided)
		ask(transaction);
	return transaction->is_decided;
}
