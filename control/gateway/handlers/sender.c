/*
 * Owns the senders and their machines.
 *
 * The partition's session table decides whether a batch is new, a retry or out of order, so nothing
 * here has to survive a crash. A machine only sends consecutive sequences. For any other batch, the
 * sender waits until the machine is idle, and replaces it with one that begins at that batch.
 *
 * A client that hears of a gap sends its records again under other sequences, or ends. So a batch
 * that does not fit gets a retriable error, unless it is its producer's oldest (sequences.h). If
 * the oldest one finds an empty session, the partition is new or has forgotten the producer, and
 * the sender skips the sequences before the batch. Any other gap is reported after it has lasted,
 * because a deposed leader sees gaps that do not exist.
 *
 * Kafka's sequences wrap after 31 bits, and those of sessions do not. A sender assumes the full
 * sequence that is nearest to the last one it knows, and learns the session's own from a refusal.
 */
#include "control/gateway/handlers/sender.h"

#include "control/gateway/handlers/sequences.h"
#include "control/gateway/server/connection.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"

#include <stdlib.h>

#define SENDERS_MAX (DP_CLIENT_PRODUCERS_MAX - 96) /* the rest write the internal logs */
#define SENDERS_USUAL 4000u			   /* any loop may have so many */
#define SENDERS_SHARED 32768u			   /* a loop may also have its share of these */
#define BUCKETS 8192u
#define CROWDED_IDLE_NS (10 * QR_SECOND) /* replaces IDLE_NS beyond SENDERS_USUAL */
#define RING_EXTRA_BYTES (2u << 20)	 /* beside the largest batch */
#define IDLE_NS (60 * QR_SECOND)
#define SHRINK_NS QR_SECOND /* an idle sender that has used much memory gives it back */
#define SMALL_BYTES (64u << 10)
#define PENDING_MAX 384u /* batches, beyond which the senders are crowded, */
#define YOUNG_MIN 16u	 /* unless so few are young: stuck partitions must not stop the others */
#define YOUNG_TICKS 3u
#define GAP_TIMEOUTS 3 /* election timeouts, after which no deposed leader still answers */

struct pending_batch {
	struct qr_span bytes;
	uint32_t count;
	bool is_oldest;
	struct kafka_produced_partition *result;
	struct kafka_request *request; /* NULL: the batch has its result, and no bytes */
	struct wire_transaction_id transaction;
	uint64_t tick; /* at which it was queued */
};

struct kafka_sender {
	LIST_ENTRY(kafka_sender) link;
	TAILQ_ENTRY(kafka_sender) queue_link;
	struct sender_queue *queue;
	struct kafka_gateway *gateway;
	struct dp_location location;
	int64_t producer;
	int16_t epoch;
	struct dp_producer *machine; /* NULL: none */
	uint32_t log_max_bytes;	     /* for which the machine has room */
	qr_ns used_ns;
	size_t queued_bytes; /* since the machine was last idle */
	bool is_large;	     /* queued_bytes has exceeded SMALL_BYTES */
	uint64_t next;	     /* the sequence after the latest batch */
	qr_ns gap_ns;	     /* when the oldest pending batch first met a gap; 0: it has not */
	qr_ns started_ns;    /* of the machine */
	bool is_skipping;    /* a skip comes before the pending batches */

	/* If the machine has ended while batches are pending, the next tick sends them again. */
	struct pending_batch batches[WIRE_WINDOW_CHUNKS];
	uint32_t first;
	uint32_t count;
};

TAILQ_HEAD(sender_queue, kafka_sender);

/** Each sender is in one of the two queues, which begin with the least recently used. */
struct kafka_senders {
	LIST_HEAD(, kafka_sender) buckets[BUCKETS];
	struct sender_queue active; /* may have pending batches, or memory to give back */
	struct sender_queue idle;
	uint64_t tick;
	uint32_t pending_count;		    /* batches without a result */
	uint32_t young_counts[YOUNG_TICKS]; /* the same for each of the latest ticks */
};

/* ---- results ---- */

static uint64_t nearest(uint64_t known, uint64_t sequence)
{
	uint64_t ahead = (sequence - known) % KAFKA_SEQUENCES;

	return ahead < KAFKA_SEQUENCES / 2 || known + ahead < KAFKA_SEQUENCES
		       ? known + ahead
		       : known + ahead - KAFKA_SEQUENCES;
}

/* Only a timeout tells clients that the batch may be in the log, and that its sequence is spent. */
static int16_t explain(const struct kafka_sender *sender, enum qr_error error)
{
	if (error == QR_NO_SPACE && sender->producer < 0)
		return KAFKA_STORAGE_ERROR;
	switch ((int)error) {
	case QR_UNKNOWN_GROUP:
		return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	case QR_TOO_LARGE:
		return KAFKA_MESSAGE_TOO_LARGE;
	case QR_FENCED:
	case QR_CONFIG:
		return KAFKA_POLICY_VIOLATION;
	default:
		return KAFKA_REQUEST_TIMED_OUT;
	}
}

static struct pending_batch *pending_at(struct kafka_sender *sender, uint32_t position)
{
	return &sender->batches[(sender->first + position) % WIRE_WINDOW_CHUNKS];
}

/** Give a batch its result, unless it has one. */
static void answer(struct kafka_senders *senders, struct pending_batch *batch, int16_t code,
		   enum qr_error error, int64_t offset)
{
	if (batch->request == NULL)
		return;
	senders->pending_count--;
	if (senders->tick - batch->tick < YOUNG_TICKS)
		senders->young_counts[batch->tick % YOUNG_TICKS]--;
	QR_ASSERT(batch->request->pending_batches != 0);
	batch->request->pending_batches--;
	if (error == QR_ABORTED)
		code = kafka_connection_abort_error(batch->request->connection);
	batch->request = NULL;
	batch->result->error = code;
	batch->result->base_offset = offset;
	if (error == QR_CONFIG) {
		batch->result->error_message =
			kafka_text("a state machine's log takes no batches, and a log with "
				   "durability = memory takes no transactions");
	} else if (error != QR_OK) {
		batch->result->error_message = kafka_text(quorate_strerror((int)error));
	}
}

static void finish_first(struct kafka_sender *sender, int16_t code, enum qr_error error,
			 int64_t offset)
{
	QR_ASSERT(sender->count != 0);
	answer(sender->gateway->senders, pending_at(sender, 0), code, error, offset);
	sender->first = (sender->first + 1) % WIRE_WINDOW_CHUNKS;
	sender->count--;
	sender->gap_ns = 0;
	sender->is_skipping = false;
}

static void fail_all(struct kafka_sender *sender, enum qr_error error)
{
	while (sender->count != 0)
		finish_first(sender, explain(sender, error), error, -1);
}

/** The first batch does not fit its session. The next tick resends the batches that remain. */
static void on_misfit(struct kafka_sender *sender, uint64_t sequence, enum qr_error error)
{
	qr_ns patience_ns = sender->gateway->config->election_timeout_ms * QR_MS * GAP_TIMEOUTS;
	uint64_t expected = dp_producer_expected(sender->machine);
	bool is_first_try = sender->gap_ns == 0;

	sender->next = nearest(expected, sequence);
	if (is_first_try)
		sender->gap_ns = sender->gateway->now_ns;
	if (error == QR_STALE && expected == 0) { /* an evicted session has stored the batch */
		sender->next += pending_at(sender, 0)->count;
		finish_first(sender, KAFKA_DUPLICATE_SEQUENCE_NUMBER, QR_OK, -1);
	} else if (is_first_try && sender->next != sequence) {
		return; /* the sender had guessed the sequence's upper bits wrong */
	} else if (!pending_at(sender, 0)->is_oldest) {
		fail_all(sender, error);
	} else if (expected == 0) {
		sender->is_skipping = sender->next != 0;
	} else if (error == QR_STALE ? !is_first_try
				     : sender->started_ns >= sender->gap_ns + patience_ns) {
		finish_first(sender, KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER, error, -1);
		fail_all(sender, error);
	}
}

/* A success concerns one batch. An error ends the machine, and concerns all that are pending. */
static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	struct kafka_sender *sender = context;

	(void)count;
	if (error == QR_OK && sender->is_skipping) {
		sender->is_skipping = false;
	} else if (error == QR_OK && (offset & WIRE_PART_REFUSED) != 0) { /* a skip has its place */
		finish_first(sender, KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER, QR_STALE, -1);
	} else if (error == QR_OK) {
		finish_first(sender, KAFKA_OK, QR_OK, (int64_t)(offset & ~WIRE_PART_ANSWER));
	} else if ((error == QR_GAP || error == QR_STALE) && sender->producer >= 0 &&
		   sender->count != 0 && !sender->is_skipping) {
		on_misfit(sender, sequence, error);
	} else {
		if (error == QR_CONFLICT && sender->count != 0) /* with an evicted session */
			finish_first(sender, KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER, QR_STALE, -1);
		fail_all(sender, error);
	}
}

/* ---- machines ---- */

static void stop_machine(struct kafka_sender *sender)
{
	/* An idempotent producer's session must stay for its retries. */
	dp_producer_close(sender->gateway->client, sender->machine, sender->producer < 0);
	sender->machine = NULL;
	sender->is_large = false;
}

/**
 * Replace the machine with one that begins at sender->next.
 * @param keeps_memory  of the present machine, which must have the same limits.
 */
static void start_machine(struct kafka_sender *sender, bool keeps_memory)
{
	struct dp_producer_config config = dp_producer_config_default();
	uint32_t owner = (uint32_t)sender->producer << 16 | (uint16_t)sender->epoch;
	uint32_t allowed_bytes =
		sender->log_max_bytes != 0 ? sender->log_max_bytes + WIRE_PART_HEADER_MAX : 0;
	int error = QUORATE_OK;

	config.record_max_bytes =
		(uint32_t)qr_later(sender->gateway->config->record_max_bytes, allowed_bytes);
	config.buffer_bytes = (config.record_max_bytes + RING_EXTRA_BYTES) & ~63u;
	config.on_done = on_done;
	config.context = sender;
	if (sender->producer >= 0) {
		config.relayed_nonce[0] = (uint64_t)WIRE_RELAYED_MARK << 32 | owner;
		config.relayed_nonce[1] = (uint64_t)sender->producer;
		config.first_sequence = sender->is_skipping ? 0 : sender->next;
	}
	sender->started_ns = sender->gateway->now_ns;
	if (keeps_memory) {
		dp_producer_replace(sender->machine, config);
	} else {
		stop_machine(sender);
		error = dp_producer_open(sender->gateway->client, sender->location, config,
					 &sender->machine);
	}
	if (error == QUORATE_NO_MEMORY) {
		ctl_complain("out of memory: free some, or lower record_max");
		_Exit(CTL_EXIT_FAILED);
	}
	QR_ASSERT(error == QUORATE_OK); /* the client has room for one in every sender */
	dp_producer_allow(sender->machine, allowed_bytes);
}

static enum qr_error send_batch(struct kafka_sender *sender, const struct pending_batch *batch)
{
	uint8_t header[WIRE_PART_HEADER_MAX];
	struct qr_writer writer = qr_writer_over(header, sizeof(header));
	enum qr_error error;

	if (batch->transaction.number != 0) {
		wire_put_part(&writer, &(struct wire_part){.id = batch->transaction,
							   .expected = WIRE_ANY_OFFSET});
	}
	error = dp_producer_append_opaque(sender->machine,
					  (struct qr_span){header, qr_writer_size(&writer)},
					  batch->bytes, batch->count);
	if (error == QR_OK) {
		sender->queued_bytes += batch->bytes.size_bytes;
		sender->is_large |= sender->queued_bytes > SMALL_BYTES;
		sender->next += batch->count;
	}
	return error;
}

/** Spend the sequences before sender->next. The leader refuses if the session has any by now. */
static enum qr_error send_skip(struct kafka_sender *sender)
{
	uint8_t header[WIRE_PART_HEADER_MAX];
	struct qr_writer writer = qr_writer_over(header, sizeof(header));

	QR_ASSERT(sender->next < KAFKA_SEQUENCES);
	wire_put_part(&writer, &(struct wire_part){.id.number = WIRE_ANY_NUMBER,
						   .op = WIRE_PART_FORGET,
						   .expected = WIRE_ANY_OFFSET});
	return dp_producer_append_opaque(sender->machine,
					 (struct qr_span){header, qr_writer_size(&writer)},
					 (struct qr_span){0}, (uint32_t)sender->next);
}

/** Errors: a batch has timed out, or does not fit the new machine's ring. */
static enum qr_error send_again(struct kafka_sender *sender)
{
	enum qr_error error;

	start_machine(sender, false);
	error = sender->is_skipping ? send_skip(sender) : QR_OK;
	for (uint32_t b = 0; b < sender->count && error == QR_OK; b++) {
		const struct pending_batch *batch = pending_at(sender, b);

		error = batch->request != NULL ? send_batch(sender, batch) : QR_TIMED_OUT;
	}
	return error;
}

/** Answer the batches that are late or abandoned. Returns true if a client still waits for any. */
static bool expire_batches(struct kafka_sender *sender)
{
	bool is_awaited = false;

	for (uint32_t b = 0; b < sender->count; b++) {
		struct pending_batch *batch = pending_at(sender, b);

		if (batch->request != NULL && (kafka_request_is_abandoned(batch->request) ||
					       !kafka_request_may_wait(batch->request, IDLE_NS))) {
			answer(sender->gateway->senders, batch, KAFKA_REQUEST_TIMED_OUT,
			       QR_TIMED_OUT, -1);
		}
		is_awaited |= batch->request != NULL;
	}
	return is_awaited;
}

/* A waiting batch holds up its connection's later responses, so none waits without a prospect. */
static void tick_pending(struct kafka_sender *sender)
{
	enum qr_error error = QR_OK;

	if (!expire_batches(sender)) { /* a machine cannot take back only some of its batches */
		error = QR_TIMED_OUT;
	} else if (kafka_gateway_cannot_reach(sender->gateway, sender->location.group)) {
		error = QR_NO_QUORUM;
	} else if (dp_producer_error(sender->machine) != QR_OK) {
		error = send_again(sender);
	} else if (dp_producer_trouble(sender->machine) == QR_NO_SPACE) {
		error = QR_NO_SPACE;
	}
	if (error != QR_OK) {
		stop_machine(sender);
		fail_all(sender, error);
	}
}

/* ---- the table ---- */

static void move_to(struct kafka_sender *sender, struct sender_queue *queue)
{
	if (sender->queue != NULL)
		TAILQ_REMOVE(sender->queue, sender, queue_link);
	if (queue != NULL)
		TAILQ_INSERT_TAIL(queue, sender, queue_link);
	sender->queue = queue;
}

static void close_sender(struct kafka_gateway *gateway, struct kafka_sender *sender)
{
	stop_machine(sender);
	move_to(sender, NULL);
	LIST_REMOVE(sender, link);
	gateway->sender_count--;
	free(sender);
}

/** Close the idle sender that was used longest ago. Returns false if none is idle. */
static bool evict(struct kafka_gateway *gateway)
{
	struct kafka_sender *oldest = TAILQ_FIRST(&gateway->senders->idle);

	if (oldest == NULL)
		oldest = TAILQ_FIRST(&gateway->senders->active);
	while (oldest != NULL && oldest->count != 0)
		oldest = TAILQ_NEXT(oldest, queue_link);
	if (oldest != NULL)
		close_sender(gateway, oldest);
	return oldest != NULL;
}

/** Find or create a sender. Returns NULL while all that the client has room for are busy. */
static struct kafka_sender *find(struct kafka_gateway *gateway, qr_group group, int64_t producer)
{
	size_t bucket = (group + ((uint64_t)producer * 0x9e3779b97f4a7c15u >> 40)) % BUCKETS;
	struct kafka_sender *sender;

	if (gateway->senders == NULL) {
		gateway->senders = ctl_heap_take(1, sizeof(*gateway->senders));
		TAILQ_INIT(&gateway->senders->active);
		TAILQ_INIT(&gateway->senders->idle);
	}
	LIST_FOREACH (sender, &gateway->senders->buckets[bucket], link) {
		if (sender->location.group == group && sender->producer == producer)
			return sender;
	}
	if (gateway->sender_count >= SENDERS_USUAL &&
	    gateway->sender_count >=
		    qr_earlier(SENDERS_SHARED / gateway->loop_count, SENDERS_MAX) &&
	    !evict(gateway))
		return NULL;
	sender = ctl_heap_take(1, sizeof(*sender));
	sender->gateway = gateway;
	sender->location.group = group;
	sender->producer = producer;
	LIST_INSERT_HEAD(&gateway->senders->buckets[bucket], sender, link);
	gateway->sender_count++;
	return sender;
}

static bool continues(const struct kafka_sender *sender, const struct kafka_append *append)
{
	const struct dp_kafka_batch *batch = &append->batch;

	return sender->machine != NULL && append->log_max_bytes <= sender->log_max_bytes &&
	       dp_producer_error(sender->machine) == QR_OK &&
	       (sender->producer < 0 ||
		(batch->epoch == sender->epoch &&
		 (uint64_t)batch->sequence == sender->next % KAFKA_SEQUENCES));
}

/** Replace an idle sender's machine with one that begins at this batch. */
static void restart(struct kafka_sender *sender, const struct kafka_append *append)
{
	/* With KIP-890, each transaction has a new epoch, and so restarts all its senders. */
	bool keeps_memory = sender->machine != NULL && sender->producer >= 0 &&
			    dp_producer_error(sender->machine) == QR_OK &&
			    sender->log_max_bytes == append->log_max_bytes;

	QR_ASSERT(sender->count == 0);
	if (sender->producer >= 0) {
		if (append->batch.epoch != sender->epoch)
			sender->next = 0;
		sender->epoch = append->batch.epoch;
		sender->next = nearest(sender->next, (uint64_t)append->batch.sequence);
	}
	sender->location = append->location;
	sender->log_max_bytes = append->log_max_bytes;
	start_machine(sender, keeps_memory);
}

bool kafka_senders_append(struct kafka_gateway *gateway, const struct kafka_append *append)
{
	const struct dp_kafka_batch *batch = &append->batch;
	struct pending_batch pending = {append->bytes,
					(uint32_t)batch->count,
					append->is_oldest,
					append->result,
					append->request,
					append->transaction,
					0};
	struct kafka_sender *sender =
		find(gateway, append->location.group, batch->producer >= 0 ? batch->producer : -1);
	enum qr_error error;

	if (sender == NULL || (sender->count != 0 && !continues(sender, append)))
		return false;
	sender->used_ns = gateway->now_ns;
	move_to(sender, &gateway->senders->active);
	if (sender->producer >= 0 && batch->epoch < sender->epoch) {
		append->result->error = KAFKA_INVALID_PRODUCER_EPOCH;
		return true;
	}
	if (!continues(sender, append))
		restart(sender, append);
	if (sender->count == 0)
		sender->queued_bytes = 0;
	error = send_batch(sender, &pending);
	if (error == QR_OK) {
		QR_ASSERT(sender->count < WIRE_WINDOW_CHUNKS); /* the machine takes no more */
		gateway->senders->pending_count++;
		pending.tick = gateway->senders->tick;
		gateway->senders->young_counts[pending.tick % YOUNG_TICKS]++;
		*pending_at(sender, sender->count++) = pending;
		append->request->pending_batches++;
	} else if (error != QR_AGAIN) {
		append->result->error = explain(sender, error);
	}
	return error != QR_AGAIN;
}

bool kafka_senders_are_crowded(const struct kafka_gateway *gateway)
{
	uint32_t count = 0;

	for (uint32_t t = 0; t < YOUNG_TICKS && gateway->senders != NULL; t++)
		count += gateway->senders->young_counts[t];
	return count >= YOUNG_MIN && gateway->senders->pending_count >= PENDING_MAX;
}

/** Close the senders at the head of a queue that have been unused for `idle_ns`. */
static void close_unused(struct kafka_gateway *gateway, struct sender_queue *queue, qr_ns idle_ns)
{
	struct kafka_sender *next;

	for (struct kafka_sender *sender = TAILQ_FIRST(queue);
	     sender != NULL && gateway->now_ns - sender->used_ns >= idle_ns; sender = next) {
		next = TAILQ_NEXT(sender, queue_link);
		close_sender(gateway, sender);
	}
}

void kafka_senders_tick(struct kafka_gateway *gateway)
{
	struct kafka_senders *senders = gateway->senders;
	struct kafka_sender *next;

	if (senders == NULL)
		return;
	senders->young_counts[++senders->tick % YOUNG_TICKS] = 0;
	for (struct kafka_sender *sender = TAILQ_FIRST(&senders->active); sender != NULL;
	     sender = next) {
		next = TAILQ_NEXT(sender, queue_link);
		if (sender->count != 0) {
			tick_pending(sender);
		} else if (!sender->is_large) {
			move_to(sender, &senders->idle);
		} else if (gateway->now_ns >= sender->used_ns + SHRINK_NS) {
			stop_machine(sender);
		}
	}
	close_unused(gateway, &senders->idle,
		     gateway->sender_count > SENDERS_USUAL ? CROWDED_IDLE_NS : IDLE_NS);
}

void kafka_senders_fini(struct kafka_gateway *gateway)
{
	if (gateway->senders == NULL)
		return;
	close_unused(gateway, &gateway->senders->active, 0);
	close_unused(gateway, &gateway->senders->idle, 0);
	QR_ASSERT(gateway->sender_count == 0);
	free(gateway->senders);
	gateway->senders = NULL;
}
