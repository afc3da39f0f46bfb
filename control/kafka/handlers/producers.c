/*
 * Owns the relays and their machines.
 *
 * The partition's session table decides whether a batch is new, a retry or out of order, so nothing
 * here has to survive a crash. A machine only sends consecutive sequences. For any other batch, the
 * relay waits until the machine is idle, and replaces it with one that begins at that batch.
 *
 * A client that hears of a gap sends its records again under other sequences, or ends. So the relay
 * reports a gap only after it has lasted: a deposed leader sees gaps that do not exist, and the
 * missing batch may be on its way through another gateway.
 *
 * Kafka's sequences wrap after 31 bits, and those of sessions do not. A relay assumes the full
 * sequence that is nearest to the last one it knows, and learns the session's own from a refusal.
 */
#include "control/kafka/handlers/producers.h"

#include "control/base/complain.h"
#include "control/base/heap.h"
#include "control/kafka/server/connection.h"

#include "consensus/base/assert.h"

#include <stdlib.h>

#define SEQUENCES ((uint64_t)1 << 31)
#define RING_EXTRA_BYTES (2u << 20) /* beside the largest batch */
#define IDLE_NS (60 * KAFKA_SECOND)
#define SHRINK_NS KAFKA_SECOND /* an idle relay that has used much memory gives it back */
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

struct kafka_relay {
	LIST_ENTRY(kafka_relay) link;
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
static int16_t explain(const struct kafka_relay *relay, enum qr_error error)
{
	if (error == QR_NO_SPACE && relay->producer < 0)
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
static int16_t explain_sequence(struct kafka_relay *relay, uint64_t sequence, enum qr_error error)
{
	qr_ns patience_ns = relay->gateway->config->election_timeout_ms * KAFKA_MS * GAP_TIMEOUTS;
	uint64_t expected = dp_producer_expected(relay->machine);
	qr_ns now_ns = relay->gateway->now_ns;

	relay->next = nearest(expected, sequence);
	if (relay->doubt_ns != 0 && now_ns < relay->doubt_ns + DOUBT_NS &&
	    sequence > relay->doubtful)
		return KAFKA_REQUEST_TIMED_OUT; /* the client will repeat the earlier batches */
	if (relay->gap_ns == 0) {
		relay->gap_ns = now_ns;
		return KAFKA_OK;
	}
	if (error == QR_GAP && now_ns < relay->gap_ns + patience_ns)
		return KAFKA_OK;
	/* On a new connection, librdkafka can send new batches before it repeats a lost one. */
	if (error == QR_GAP && expected != 0 &&
	    relay->accepted_ns != relay->batches[relay->first].request->connection->accepted_ns)
		return KAFKA_REQUEST_TIMED_OUT;
	return expected == 0 ? KAFKA_UNKNOWN_PRODUCER_ID : KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
}

static struct kafka_produced_partition *finish_batch(struct kafka_relay *relay)
{
	const struct pending_batch *batch = &relay->batches[relay->first];

	QR_ASSERT(relay->count != 0);
	QR_ASSERT(batch->request->pending_batches != 0);
	batch->request->pending_batches--;
	relay->accepted_ns = batch->request->connection->accepted_ns;
	relay->first = (relay->first + 1) % WIRE_WINDOW_CHUNKS;
	relay->count--;
	relay->gap_ns = 0;
	return batch->result;
}

static void fail_all(struct kafka_relay *relay, int16_t code, enum qr_error error)
{
	while (relay->count != 0) {
		struct kafka_produced_partition *result = finish_batch(relay);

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
	struct kafka_relay *relay = context;
	int16_t code = explain(relay, error);

	(void)count;
	if (error == QR_OK) {
		finish_batch(relay)->base_offset = (int64_t)(offset & ~WIRE_PART_ANSWER);
		relay->doubt_ns = 0;
		return;
	}
	if (relay->producer >= 0 && (error == QR_GAP || error == QR_STALE)) {
		code = explain_sequence(relay, sequence, error);
	} else if (code == KAFKA_REQUEST_TIMED_OUT) {
		if (relay->doubt_ns == 0 || sequence < relay->doubtful)
			relay->doubtful = sequence;
		relay->doubt_ns = relay->gateway->now_ns;
	}
	if (code != KAFKA_OK)
		fail_all(relay, code, error);
}

/* ---- machines ---- */

static void stop_machine(struct kafka_relay *relay)
{
	/* An idempotent producer's session must stay for its retries. */
	dp_producer_close(relay->gateway->client, relay->machine, relay->producer < 0);
	relay->machine = NULL;
	relay->is_large = false;
}

/** Replace the machine with one that begins at relay->next. */
static void start_machine(struct kafka_relay *relay)
{
	struct dp_producer_config config = dp_producer_config_default();
	uint32_t owner = (uint32_t)relay->producer << 16 | (uint16_t)relay->epoch;
	int error;

	config.record_max_bytes = relay->gateway->config->record_max_bytes;
	config.buffer_bytes = (config.record_max_bytes + RING_EXTRA_BYTES) & ~63u;
	config.on_done = on_done;
	config.context = relay;
	if (relay->producer >= 0) {
		config.relayed_nonce[0] = (uint64_t)WIRE_RELAYED_MARK << 32 | owner;
		config.relayed_nonce[1] = (uint64_t)relay->producer;
		config.first_sequence = relay->next;
	}
	stop_machine(relay);
	error = dp_producer_open(relay->gateway->client, relay->location, config, &relay->machine);
	if (error == QUORATE_NO_MEMORY) {
		ctl_complain("out of memory: free some, or lower record_max");
		_Exit(CTL_EXIT_FAILED);
	}
	QR_ASSERT(error == QUORATE_OK); /* the client has room for one in every relay */
}

static enum qr_error send_batch(struct kafka_relay *relay, const struct pending_batch *batch)
{
	uint8_t header[WIRE_PART_HEADER_MAX];
	struct qr_writer writer = qr_writer_over(header, sizeof(header));
	enum qr_error error;

	if (batch->transaction.number != 0) {
		wire_put_part(&writer, &(struct wire_part){.id = batch->transaction,
							   .expected = WIRE_ANY_OFFSET});
	}
	error = dp_producer_append_opaque(relay->machine,
					  (struct qr_span){header, qr_writer_size(&writer)},
					  batch->bytes, batch->count);
	if (error == QR_OK) {
		relay->queued_bytes += batch->bytes.size_bytes;
		relay->is_large |= relay->queued_bytes > SMALL_BYTES;
		relay->next += batch->count;
	}
	return error;
}

static void send_again(struct kafka_relay *relay)
{
	enum qr_error error = QR_OK;

	start_machine(relay);
	for (uint32_t b = 0; b < relay->count && error == QR_OK; b++)
		error = send_batch(relay, &relay->batches[(relay->first + b) % WIRE_WINDOW_CHUNKS]);
	if (error != QR_OK) { /* the new ring is laid out differently */
		stop_machine(relay);
		fail_all(relay, KAFKA_REQUEST_TIMED_OUT, error);
	}
}

/** True if no client waits for any pending batch. A machine cannot take back only some of them. */
static bool is_abandoned(const struct kafka_relay *relay)
{
	for (uint32_t b = 0; b < relay->count; b++) {
		if (!kafka_request_is_abandoned(
			    relay->batches[(relay->first + b) % WIRE_WINDOW_CHUNKS].request))
			return false;
	}
	return relay->count != 0;
}

/* ---- the table ---- */

static void close_relay(struct kafka_gateway *gateway, struct kafka_relay *relay)
{
	stop_machine(relay);
	LIST_REMOVE(relay, link);
	gateway->relay_count--;
	free(relay);
}

/** Close the idle relay that was used longest ago. Returns false if none is idle. */
static bool evict(struct kafka_gateway *gateway)
{
	struct kafka_relay *oldest = NULL;
	struct kafka_relay *relay;

	for (uint32_t b = 0; b < KAFKA_RELAY_BUCKETS; b++) {
		LIST_FOREACH (relay, &gateway->relays[b], link) {
			if (relay->count == 0 &&
			    (oldest == NULL || relay->used_ns < oldest->used_ns))
				oldest = relay;
		}
	}
	if (oldest != NULL)
		close_relay(gateway, oldest);
	return oldest != NULL;
}

/** Find or create a relay. Returns NULL while all that the client has room for are busy. */
static struct kafka_relay *find(struct kafka_gateway *gateway, qr_group group, int64_t producer)
{
	size_t bucket = (group + (uint64_t)producer) % KAFKA_RELAY_BUCKETS;
	struct kafka_relay *relay;

	LIST_FOREACH (relay, &gateway->relays[bucket], link) {
		if (relay->location.group == group && relay->producer == producer)
			return relay;
	}
	if (gateway->relay_count == DP_CLIENT_PRODUCERS_MAX && !evict(gateway))
		return NULL;
	relay = ctl_heap_take(1, sizeof(*relay));
	relay->gateway = gateway;
	relay->location.group = group;
	relay->producer = producer;
	LIST_INSERT_HEAD(&gateway->relays[bucket], relay, link);
	gateway->relay_count++;
	return relay;
}

static bool continues(const struct kafka_relay *relay, const struct dp_kafka_batch *batch)
{
	return relay->machine != NULL && dp_producer_error(relay->machine) == QR_OK &&
	       (relay->producer < 0 || (batch->epoch == relay->epoch &&
					(uint64_t)batch->sequence == relay->next % SEQUENCES));
}

/** Replace an idle relay's machine with one that begins at this batch. */
static void restart(struct kafka_relay *relay, const struct kafka_append *append)
{
	QR_ASSERT(relay->count == 0);
	if (relay->producer >= 0) {
		if (append->batch.epoch != relay->epoch)
			relay->next = relay->doubt_ns = 0;
		relay->epoch = append->batch.epoch;
		relay->next = nearest(relay->next, (uint64_t)append->batch.sequence);
	}
	relay->location = append->location;
	start_machine(relay);
}

bool kafka_relays_append(struct kafka_gateway *gateway, const struct kafka_append *append)
{
	const struct dp_kafka_batch *batch = &append->batch;
	const struct pending_batch pending = {append->bytes, (uint32_t)batch->count, append->result,
					      append->request, append->transaction};
	struct kafka_relay *relay =
		find(gateway, append->location.group, batch->producer >= 0 ? batch->producer : -1);
	enum qr_error error;

	if (relay == NULL || (relay->count != 0 && !continues(relay, batch)))
		return false;
	relay->used_ns = gateway->now_ns;
	if (relay->producer >= 0 && batch->epoch < relay->epoch) {
		append->result->error = KAFKA_INVALID_PRODUCER_EPOCH;
		return true;
	}
	if (!continues(relay, batch))
		restart(relay, append);
	if (relay->count == 0)
		relay->queued_bytes = 0;
	error = send_batch(relay, &pending);
	if (error == QR_OK) {
		QR_ASSERT(relay->count < WIRE_WINDOW_CHUNKS); /* the machine takes no more */
		relay->batches[(relay->first + relay->count++) % WIRE_WINDOW_CHUNKS] = pending;
		append->request->pending_batches++;
	} else if (error != QR_AGAIN) {
		append->result->error = explain(relay, error);
	}
	return error != QR_AGAIN;
}

static void look_at_all(struct kafka_gateway *gateway, bool closes_all)
{
	for (uint32_t b = 0; b < KAFKA_RELAY_BUCKETS && gateway->relay_count != 0; b++) {
		struct kafka_relay *next;

		for (struct kafka_relay *relay = LIST_FIRST(&gateway->relays[b]); relay != NULL;
		     relay = next) {
			qr_ns idle_ns = relay->count == 0 ? gateway->now_ns - relay->used_ns : 0;

			next = LIST_NEXT(relay, link);
			if (closes_all || idle_ns >= IDLE_NS) {
				close_relay(gateway, relay);
			} else if (relay->is_large && idle_ns >= SHRINK_NS) {
				stop_machine(relay);
			} else if (is_abandoned(relay)) {
				stop_machine(relay);
				fail_all(relay, KAFKA_REQUEST_TIMED_OUT, QR_TIMED_OUT);
			} else if (relay->count != 0 &&
				   dp_producer_error(relay->machine) != QR_OK) {
				send_again(relay);
			}
		}
	}
}

void kafka_relays_tick(struct kafka_gateway *gateway)
{
	look_at_all(gateway, false);
}

void kafka_relays_fini(struct kafka_gateway *gateway)
{
	look_at_all(gateway, true);
	QR_ASSERT(gateway->relay_count == 0);
}
