/*
 * Owns the senders and their machines.
 *
 * The partition's session table decides whether a batch is new, a retry or out of order, so nothing
 * here has to survive a crash. A machine only sends consecutive sequences. For any other batch, the
 * sender waits until the machine is idle, and replaces it with one that begins at that batch.
 *
 * A client that hears of a gap sends its records again under other sequences, or ends. So the
 * sender reports a gap only after it has lasted: a deposed leader sees gaps that do not exist, and
 * the missing batch may be on its way through another gateway.
 *
 * Kafka's sequences wrap after 31 bits, and those of sessions do not. A sender assumes the full
 * sequence that is nearest to the last one it knows, and learns the session's own from a refusal.
 */
#include "control/kafka/handlers/sender.h"

#include "control/base/complain.h"
#include "control/base/heap.h"
#include "control/kafka/server/connection.h"

#include <stdlib.h>

#define SEQUENCES ((uint64_t)1 << 31)
#define RING_EXTRA_BYTES (2u << 20) /* beside the largest batch */
#define IDLE_NS (60 * KAFKA_SECOND)
#define SHRINK_NS KAFKA_SECOND /* an idle sender that has used much memory gives it back */
#define SMALL_BYTES (64u << 10)
#define GAP_TIMEOUTS 3 /* election timeouts, after which no deposed leader still answers */
#define DOUBT_NS (30 * KAFKA_SECOND)

struct pending_batch {
	struct qr_span bytes;
	uint32_t count;
	struct kafka_produced_partition *result;
	struct kafka_request *request;
	struct wire_transaction_id transaction;
};

struct kafka_sender {
	LIST_ENTRY(kafka_sender) link;
	struct kafka_gateway *gateway;
	struct dp_location location;
	int64_t producer;
	int16_t epoch;
	struct dp_producer *machine; /* NULL: none */
	qr_ns used_ns;
	size_t queued_bytes; /* since the machine was last idle */
	bool is_large;	     /* queued_bytes has exceeded SMALL_BYTES */
	uint64_t next;	     /* the sequence after the latest batch */
	qr_ns gap_ns;	     /* when the oldest pending batch first met a gap; 0: it has not */
	uint64_t doubtful;   /* the first sequence that has failed without a verdict, */
	qr_ns doubt_ns;	     /* at this time; 0: none has since the last success */
	qr_ns accepted_ns;   /* identifies the connection that got the latest result */

	/* If the machine has ended while batches are pending, the next tick sends them again. */
	struct pending_batch batches[WIRE_WINDOW_CHUNKS];
	uint32_t first;
	uint32_t count;
};

/* ---- results ---- */

static uint64_t nearest(uint64_t known, uint64_t sequence)
{
	uint64_t ahead = (sequence - known) % SEQUENCES;

	return ahead < SEQUENCES / 2 || known + ahead < SEQUENCES ? known + ahead
								  : known + ahead - SEQUENCES;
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
	case QR_CONFIG: /* a log in memory takes no transactions */
		return KAFKA_POLICY_VIOLATION;
	case QR_ABORTED:
		return KAFKA_INVALID_PRODUCER_EPOCH;
	default:
		return KAFKA_REQUEST_TIMED_OUT;
	}
}

/** The error for a batch that does not fit its session; KAFKA_OK: send the batch again. */
static int16_t explain_sequence(struct kafka_sender *sender, uint64_t sequence, enum qr_error error)
{
	qr_ns patience_ns = sender->gateway->config->election_timeout_ms * KAFKA_MS * GAP_TIMEOUTS;
	uint64_t expected = dp_producer_expected(sender->machine);
	qr_ns now_ns = sender->gateway->now_ns;

	sender->next = nearest(expected, sequence);
	if (sender->doubt_ns != 0 && now_ns < sender->doubt_ns + DOUBT_NS &&
	    sequence > sender->doubtful)
		return KAFKA_REQUEST_TIMED_OUT; /* the client will repeat the earlier batches */
	if (sender->gap_ns == 0) {
		sender->gap_ns = now_ns;
		return KAFKA_OK;
	}
	if (error == QR_GAP && now_ns < sender->gap_ns + patience_ns)
		return KAFKA_OK;
	/* On a new connection, librdkafka can send new batches before it repeats a lost one. */
	if (error == QR_GAP && expected != 0 &&
	    sender->accepted_ns != sender->batches[sender->first].request->connection->accepted_ns)
		return KAFKA_REQUEST_TIMED_OUT;
	return expected == 0 ? KAFKA_UNKNOWN_PRODUCER_ID : KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
}

static struct kafka_produced_partition *finish_batch(struct kafka_sender *sender)
{
	const struct pending_batch *batch = &sender->batches[sender->first];

	QR_ASSERT(sender->count != 0);
	QR_ASSERT(batch->request->pending_batches != 0);
	batch->request->pending_batches--;
	sender->accepted_ns = batch->request->connection->accepted_ns;
	sender->first = (sender->first + 1) % WIRE_WINDOW_CHUNKS;
	sender->count--;
	sender->gap_ns = 0;
	return batch->result;
}

static void fail_all(struct kafka_sender *sender, int16_t code, enum qr_error error)
{
	while (sender->count != 0) {
		struct kafka_produced_partition *result = finish_batch(sender);

		result->error = code;
		result->error_message = kafka_text(quorate_strerror((int)error));
		if (code == KAFKA_UNKNOWN_PRODUCER_ID)
			result->log_start_offset = 0; /* with -1, Java's producer only retries */
	}
}

/* A success concerns one batch. An error ends the machine, and concerns all that are pending. */
static void on_done(void *context, uint64_t sequence, uint32_t count, qr_offset offset,
		    enum qr_error error)
{
	struct kafka_sender *sender = context;
	int16_t code = explain(sender, error);

	(void)count;
	if (error == QR_OK) {
		finish_batch(sender)->base_offset = (int64_t)(offset & ~WIRE_PART_ANSWER);
		sender->doubt_ns = 0;
		return;
	}
	if (sender->producer >= 0 && (error == QR_GAP || error == QR_STALE)) {
		code = explain_sequence(sender, sequence, error);
	} else if (code == KAFKA_REQUEST_TIMED_OUT) {
		if (sender->doubt_ns == 0 || sequence < sender->doubtful)
			sender->doubtful = sequence;
		sender->doubt_ns = sender->gateway->now_ns;
	}
	if (code != KAFKA_OK)
		fail_all(sender, code, error);
}

/* ---- machines ---- */

static void stop_machine(struct kafka_sender *sender)
{
	/* An idempotent producer's session must stay for its retries. */
	dp_producer_close(sender->gateway->client, sender->machine, sender->producer < 0);
	sender->machine = NULL;
	sender->is_large = false;
}

/** Replace the machine with one that begins at sender->next. */
static void start_machine(struct kafka_sender *sender)
{
	struct dp_producer_config config = dp_producer_config_default();
	uint32_t owner = (uint32_t)sender->producer << 16 | (uint16_t)sender->epoch;
	int error;

	config.record_max_bytes = sender->gateway->config->record_max_bytes;
	config.buffer_bytes = (config.record_max_bytes + RING_EXTRA_BYTES) & ~63u;
	config.on_done = on_done;
	config.context = sender;
	if (sender->producer >= 0) {
		config.relayed_nonce[0] = (uint64_t)WIRE_RELAYED_MARK << 32 | owner;
		config.relayed_nonce[1] = (uint64_t)sender->producer;
		config.first_sequence = sender->next;
	}
	stop_machine(sender);
	error = dp_producer_open(sender->gateway->client, sender->location, config,
				 &sender->machine);
	if (error == QUORATE_NO_MEMORY) {
		ctl_complain("out of memory: free some, or lower record_max");
		_Exit(CTL_EXIT_FAILED);
	}
	QR_ASSERT(error == QUORATE_OK); /* the client has room for one in every sender */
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

static void send_again(struct kafka_sender *sender)
{
	enum qr_error error = QR_OK;

	start_machine(sender);
	for (uint32_t b = 0; b < sender->count && error == QR_OK; b++) {
		error = send_batch(sender,
				   &sender->batches[(sender->first + b) % WIRE_WINDOW_CHUNKS]);
	}
	if (error != QR_OK) { /* the new ring is laid out differently */
		stop_machine(sender);
		fail_all(sender, KAFKA_REQUEST_TIMED_OUT, error);
	}
}

/** True if no client waits for any pending batch. A machine cannot take back only some of them. */
static bool is_abandoned(const struct kafka_sender *sender)
{
	for (uint32_t b = 0; b < sender->count; b++) {
		if (!kafka_request_is_abandoned(
			    sender->batches[(sender->first + b) % WIRE_WINDOW_CHUNKS].request))
			return false;
	}
	return sender->count != 0;
}

/* ---- the table ---- */

static void close_sender(struct kafka_gateway *gateway, struct kafka_sender *sender)
{
	stop_machine(sender);
	LIST_REMOVE(sender, link);
	gateway->sender_count--;
	free(sender);
}

/** Close the idle sender that was used longest ago. Returns false if none is idle. */
static bool evict(struct kafka_gateway *gateway)
{
	struct kafka_sender *oldest = NULL;
	struct kafka_sender *sender;

	for (uint32_t b = 0; b < KAFKA_SENDER_BUCKETS; b++) {
		LIST_FOREACH (sender, &gateway->senders[b], link) {
			if (sender->count == 0 &&
			    (oldest == NULL || sender->used_ns < oldest->used_ns))
				oldest = sender;
		}
	}
	if (oldest != NULL)
		close_sender(gateway, oldest);
	return oldest != NULL;
}

/** Find or create a sender. Returns NULL while all that the client has room for are busy. */
static struct kafka_sender *find(struct kafka_gateway *gateway, qr_group group, int64_t producer)
{
	size_t bucket = (group + (uint64_t)producer) % KAFKA_SENDER_BUCKETS;
	struct kafka_sender *sender;

	LIST_FOREACH (sender, &gateway->senders[bucket], link) {
		if (sender->location.group == group && sender->producer == producer)
			return sender;
	}
	if (gateway->sender_count == DP_CLIENT_PRODUCERS_MAX && !evict(gateway))
		return NULL;
	sender = ctl_heap_take(1, sizeof(*sender));
	sender->gateway = gateway;
	sender->location.group = group;
	sender->producer = producer;
	LIST_INSERT_HEAD(&gateway->senders[bucket], sender, link);
	gateway->sender_count++;
	return sender;
}

static bool continues(const struct kafka_sender *sender, const struct dp_kafka_batch *batch)
{
	return sender->machine != NULL && dp_producer_error(sender->machine) == QR_OK &&
	       (sender->producer < 0 || (batch->epoch == sender->epoch &&
					 (uint64_t)batch->sequence == sender->next % SEQUENCES));
}

/** Replace an idle sender's machine with one that begins at this batch. */
static void restart(struct kafka_sender *sender, const struct kafka_append *append)
{
	QR_ASSERT(sender->count == 0);
	if (sender->producer >= 0) {
		if (append->batch.epoch != sender->epoch)
			sender->next = sender->doubt_ns = 0;
		sender->epoch = append->batch.epoch;
		sender->next = nearest(sender->next, (uint64_t)append->batch.sequence);
	}
	sender->location = append->location;
	start_machine(sender);
}

bool kafka_senders_append(struct kafka_gateway *gateway, const struct kafka_append *append)
{
	const struct dp_kafka_batch *batch = &append->batch;
	const struct pending_batch pending = {append->bytes, (uint32_t)batch->count, append->result,
					      append->request, append->transaction};
	struct kafka_sender *sender =
		find(gateway, append->location.group, batch->producer >= 0 ? batch->producer : -1);
	enum qr_error error;

	if (sender == NULL || (sender->count != 0 && !continues(sender, batch)))
		return false;
	sender->used_ns = gateway->now_ns;
	if (sender->producer >= 0 && batch->epoch < sender->epoch) {
		append->result->error = KAFKA_INVALID_PRODUCER_EPOCH;
		return true;
	}
	if (!continues(sender, batch))
		restart(sender, append);
	if (sender->count == 0)
		sender->queued_bytes = 0;
	error = send_batch(sender, &pending);
	if (error == QR_OK) {
		QR_ASSERT(sender->count < WIRE_WINDOW_CHUNKS); /* the machine takes no more */
		sender->batches[(sender->first + sender->count++) % WIRE_WINDOW_CHUNKS] = pending;
		append->request->pending_batches++;
	} else if (error != QR_AGAIN) {
		append->result->error = explain(sender, error);
	}
	return error != QR_AGAIN;
}

static void look_at_all(struct kafka_gateway *gateway, bool closes_all)
{
	for (uint32_t b = 0; b < KAFKA_SENDER_BUCKETS && gateway->sender_count != 0; b++) {
		struct kafka_sender *next;

		for (struct kafka_sender *sender = LIST_FIRST(&gateway->senders[b]); sender != NULL;
		     sender = next) {
			qr_ns idle_ns = sender->count == 0 ? gateway->now_ns - sender->used_ns : 0;

			next = LIST_NEXT(sender, link);
			if (closes_all || idle_ns >= IDLE_NS) {
				close_sender(gateway, sender);
			} else if (sender->is_large && idle_ns >= SHRINK_NS) {
				stop_machine(sender);
			} else if (is_abandoned(sender)) {
				stop_machine(sender);
				fail_all(sender, KAFKA_REQUEST_TIMED_OUT, QR_TIMED_OUT);
			} else if (sender->count != 0 &&
				   dp_producer_error(sender->machine) != QR_OK) {
				send_again(sender);
			}
		}
	}
}

void kafka_senders_tick(struct kafka_gateway *gateway)
{
	look_at_all(gateway, false);
}

void kafka_senders_fini(struct kafka_gateway *gateway)
{
	look_at_all(gateway, true);
	QR_ASSERT(gateway->sender_count == 0);
}
