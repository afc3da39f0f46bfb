/*
 * What a transaction takes: records, conditions and a group's offsets. Owns the transactor's logs
 * and participants, which stay from one transaction to the next so that their sessions do.
 */
#include "dataplane/client/records/transaction.h"

#include "dataplane/client/internal/records.h"
#include "dataplane/client/records/writer.h"

#include "consensus/base/assert.h"

#include <stdlib.h>
#include <unistd.h>

#define PARTITIONS_KEPT_MAX 1024u
#define NODES_RECORD_MAX_BYTES (4u << 20) /* the most that a log without its own limit takes */

/* ---- logs and partitions ---- */

int dp_transaction_find_log(struct quorate_transactor *transactor, const char *name,
			    struct dp_transaction_log **ret_log)
{
	const char *stored = SEAL_LOG_NAME(name != NULL ? name : "");
	struct dp_transaction_log *log = transactor->logs;
	uint32_t count;
	int error;

	while (log != NULL && (log->is_gone || strcmp(log->handle.stored, stored) != 0))
		log = log->next;
	if (log == NULL) {
		log = calloc(1, sizeof(*log));
		if (log == NULL)
			return dp_explain(QUORATE_NO_MEMORY);
		error = dp_handle_init(&log->handle, transactor->client, name, "append to");
		log->is_gone = error != QUORATE_OK;
		log->chosen = (uint32_t)(dp_time_now() / 1000);
		log->next = transactor->logs;
		transactor->logs = log;
		if (error != QUORATE_OK)
			return error;
	}
	if (log->handle.partition_count == 0)
		dp_handle_note_served(&log->handle, dp_time_now());
	error = dp_handle_check_found(&log->handle);
	log->is_gone = error != QUORATE_OK && error != QUORATE_AGAIN;
	if (error != QUORATE_OK)
		return error;
	/* Within one transaction, a key keeps its partition. */
	if (log->chosen_for != transactor->machine.id.number) {
		count = dp_handle_watch(&log->handle);
		log->handle.partition_count = count;
		log->chosen_for = transactor->machine.id.number;
		log->chosen = (log->chosen + 1) % count;
	}
	*ret_log = log;
	return QUORATE_OK;
}

void dp_transactor_set_nodes_max(struct quorate_transactor *transactor, uint32_t max_bytes)
{
	transactor->nodes_max_bytes = max_bytes;
}

static uint32_t record_room_bytes(const struct quorate_transactor *transactor,
				  const struct dp_transaction_log *log)
{
	/* The participant that keeps the transactor's name cannot be replaced later. */
	if (strcmp(log->handle.stored, SEAL_LOG_NAME(transactor->settings.name_log)) == 0)
		return (uint32_t)transactor->settings.record_max_bytes;
	return (uint32_t)qr_earlier(transactor->settings.record_max_bytes,
				    dp_first_set(log->handle.record_max_bytes,
						 transactor->nodes_max_bytes,
						 NODES_RECORD_MAX_BYTES));
}

static void drop_partition(struct quorate_transactor *transactor, struct dp_used_partition **place)
{
	struct dp_used_partition *partition = *place;
	struct quorate_client *client = transactor->client;

	/* Ending the session would make the leader drop the marks that are on their way. */
	if (partition->participant->has_session && client->process == getpid() &&
	    dp_producer_pending(partition->participant->producer) == 0)
		dp_udp_leave(&client->udp, partition->participant->producer);
	dp_participant_remove(partition->participant);
	dp_arena_unmap(partition->participant);
	*place = NULL;
	free(partition);
	transactor->partition_count--;
}

/** True if the log's limit has outgrown a participant that the transactor can replace. */
static bool is_outgrown(const struct quorate_transactor *transactor,
			const struct dp_used_partition *partition)
{
	const struct dp_participant *participant = partition->participant;

	return !participant->is_enlisted &&
	       participant->config.record_max_bytes < record_room_bytes(transactor, partition->log);
}

static int create_participant(struct quorate_transactor *transactor, const struct dp_location *at,
			      struct dp_used_partition *partition)
{
	const struct dp_participant_config config = {
		.group = at->group,
		.replicas = at->replicas,
		.leader = at->node,
		.record_max_bytes = record_room_bytes(transactor, partition->log),
		.shares_path = true,
	};
	struct qr_arena arena = {0};

	(void)dp_participant_create(&arena, &transactor->machine, &config);
	if (!dp_arena_map(&arena))
		return dp_explain(QUORATE_NO_MEMORY);
	partition->participant = dp_participant_create(&arena, &transactor->machine, &config);
	return QUORATE_OK;
}

int dp_transaction_find_partition(struct quorate_transactor *transactor,
				  struct dp_transaction_log *log, uint32_t partition,
				  struct dp_used_partition **ret_partition)
{
	struct dp_used_partition *created;
	struct dp_location at;
	int error;

	if (partition >= log->handle.partition_count)
		return dp_handle_explain(&log->handle, partition, QUORATE_NOT_FOUND);
	if (log->partitions[partition] != NULL &&
	    is_outgrown(transactor, log->partitions[partition]))
		drop_partition(transactor, &log->partitions[partition]);
	if (log->partitions[partition] == NULL) {
		const struct quorate_partition *first =
			dp_lookup_known(transactor->client, log->handle.log, 0);

		log->is_gone = first == NULL || first->group != log->handle.first_group;
		if (log->is_gone)
			return dp_handle_explain(&log->handle, partition, QUORATE_UNKNOWN_GROUP);
		created = calloc(1, sizeof(*created));
		if (created == NULL)
			return dp_explain(QUORATE_NO_MEMORY);
		created->log = log;
		created->partition = partition;
		error = dp_handle_locate(&log->handle, partition, &at);
		if (error == QUORATE_OK)
			error = create_participant(transactor, &at, created);
		if (error != QUORATE_OK) {
			free(created);
			return error;
		}
		log->partitions[partition] = created;
		transactor->partition_count++;
	}
	*ret_partition = log->partitions[partition];
	return QUORATE_OK;
}

/** Returns false if the log keeps a partition. */
static bool drop_partitions(struct quorate_transactor *transactor, struct dp_transaction_log *log,
			    const struct dp_participant *spared)
{
	for (uint32_t p = 0; p < log->handle.partition_count; p++) {
		struct dp_used_partition *partition = log->partitions[p];

		if (partition != NULL && partition->participant != spared)
			drop_partition(transactor, &log->partitions[p]);
	}
	return log->partitions[0] == NULL;
}

void dp_transaction_drop_partitions(struct quorate_transactor *transactor, bool drops_all)
{
	const struct dp_participant *spared = drops_all ? NULL : transactor->machine.keeper;
	struct dp_transaction_log **link = &transactor->logs;

	drops_all |= transactor->partition_count > PARTITIONS_KEPT_MAX;
	while (*link != NULL) {
		struct dp_transaction_log *log = *link;

		if ((drops_all || log->is_gone) && drop_partitions(transactor, log, spared)) {
			*link = log->next;
			free(log);
		} else {
			link = &log->next;
		}
	}
}

static int enlist(struct quorate_transactor *transactor, struct dp_transaction_log *log,
		  uint32_t number, struct dp_used_partition **ret_partition)
{
	struct dp_transactor *machine = &transactor->machine;
	int error = dp_transaction_find_partition(transactor, log, number, ret_partition);

	if (error != QUORATE_OK)
		return error;
	QR_ASSERT(*ret_partition != NULL && (*ret_partition)->participant != NULL);
	if ((*ret_partition)->participant->is_enlisted)
		return QUORATE_OK;
	if (dp_transactor_enlist(machine, (*ret_partition)->participant) != QR_OK) {
		return DP_REFUSE(QR_TOO_LARGE, "a transaction uses at most %u partitions: split it",
				 WIRE_PARTICIPANTS_MAX);
	}
	transactor->parts[machine->count - 1] = *ret_partition;
	return QUORATE_OK;
}

/* ---- records and conditions ---- */

/** One call that adds something to a partition. */
struct addition {
	struct quorate_transactor *transactor;
	const char *log;
	uint32_t partition;
	qr_offset expected; /* WIRE_ANY_OFFSET: none */
	uint64_t epoch;	    /* 0: none */
	const struct quorate_record *record;
	struct dp_encoded_record encoded;
};

static int add_conditions(const struct addition *addition, struct dp_participant *participant)
{
	if (addition->expected == WIRE_ANY_OFFSET && addition->epoch == 0)
		return QUORATE_OK;
	if (participant->record_count != 0 || participant->has_chunks ||
	    (addition->transactor->machine.is_pinned && addition->epoch != 0)) {
		return DP_REFUSE(QR_CONFIG, "the condition comes too late: state it before the "
					    "partition's first record, and before a flush");
	}
	if (addition->expected != WIRE_ANY_OFFSET && participant->expected != WIRE_ANY_OFFSET &&
	    participant->expected != addition->expected)
		return DP_REFUSE(QR_CONFIG, "the partition has two expected offsets: give one");
	if (addition->expected != WIRE_ANY_OFFSET)
		participant->expected = addition->expected;
	if (addition->epoch != 0)
		participant->fence_epoch = addition->epoch;
	return QUORATE_OK;
}

uint32_t dp_transaction_partition_of(const struct dp_transaction_log *log,
				     const struct quorate_record *record)
{
	if ((record->flags & QUORATE_RECORD_PARTITION) != 0)
		return record->partition;
	if (record->key == NULL)
		return log->chosen;
	return quorate_key_partition(record->key, record->key_bytes, log->handle.partition_count);
}

static int check_added(void *context)
{
	const struct addition *addition = context;
	struct quorate_transactor *transactor = addition->transactor;
	const struct quorate_record *record = addition->record;
	int error = dp_transaction_check_open(transactor);
	struct dp_used_partition *partition = NULL;
	struct dp_transaction_log *log = NULL;

	if (error == QUORATE_OK)
		error = dp_transaction_find_log(transactor, addition->log, &log);
	if (error == QUORATE_OK && record != NULL)
		error = dp_handle_check_record(&log->handle, addition->encoded.size_bytes);
	if (error != QUORATE_OK)
		return error;
	QR_ASSERT(log != NULL);
	if (record != NULL && record->flags == QUORATE_RECORD_OFFSET && record->key == NULL &&
	    log->handle.partition_count > 1) {
		return DP_REFUSE(QR_CONFIG,
				 "the log has %u partitions: name the one that the expected offset "
				 "belongs to",
				 log->handle.partition_count);
	}
	error = enlist(transactor, log,
		       record != NULL ? dp_transaction_partition_of(log, record)
				      : addition->partition,
		       &partition);
	if (error == QUORATE_OK && dp_participant_is_guest(partition->participant)) {
		if (transactor->machine.key.member != 0) { /* The key's home has met a fence. */
			return dp_handle_explain(&log->handle, partition->partition,
						 QUORATE_FENCED);
		}
		return DP_REFUSE(QR_CONFIG, "the record or condition comes too late: the partition "
					    "has only offsets. Add a group's offsets last");
	}
	if (error == QUORATE_OK)
		error = add_conditions(addition, partition->participant);
	if (error != QUORATE_OK || record == NULL)
		return error;
	partition->participant->config.log_max_bytes = log->handle.record_max_bytes;
	error = (int)dp_transactor_add(&transactor->machine, partition->participant,
				       &addition->encoded.record);
	/* The next turn streams what is staged. If that makes no room, only an answer can. */
	if (error == QUORATE_AGAIN && transactor->blocked_bytes != transactor->size_bytes) {
		transactor->blocked_bytes = transactor->size_bytes;
		transactor->machine.due_ns = 0;
	}
	transactor->size_bytes += error == QUORATE_OK ? addition->encoded.size_bytes : 0;
	return dp_explain(error);
}

static int add(struct addition *addition, int timeout_ms)
{
	struct quorate_transactor *transactor = addition->transactor;

	return dp_transaction_conclude(
		transactor, dp_wait(transactor->client, timeout_ms, check_added, addition));
}

int dp_transaction_enlist(struct quorate_transactor *transactor, const char *log,
			  uint32_t partition)
{
	struct addition addition = {transactor, log, partition, .expected = WIRE_ANY_OFFSET};

	return add(&addition, -1);
}

static int check_offset(struct quorate_transactor *transactor, uint64_t offset)
{
	if (offset <= INT64_MAX)
		return QUORATE_OK;
	return dp_transaction_conclude(
		transactor,
		DP_REFUSE(QR_CONFIG, "the expected offset is too large: give one below 2^63"));
}

int quorate_transaction_send(struct quorate_transactor *transactor, const char *log,
			     const struct quorate_record *record, int timeout_ms)
{
	int error = dp_check_size(record->size, sizeof(*record));
	struct addition addition = {transactor, log, .record = record};

	if (error == QUORATE_OK) {
		error = dp_record_encode(record, record->size, true,
					 transactor->settings.record_max_bytes, &addition.encoded);
	}
	if (error == QUORATE_OK &&
	    transactor->size_bytes + addition.encoded.size_bytes > QUORATE_TRANSACTION_BYTES_MAX)
		error = DP_REFUSE(QR_TOO_LARGE, "a transaction holds at most 256 MiB: split it");
	if (error == QUORATE_OK && (record->flags & QUORATE_RECORD_OFFSET) != 0)
		error = check_offset(transactor, record->offset);
	if (error != QUORATE_OK)
		return dp_transaction_conclude(transactor, error);
	addition.expected =
		(record->flags & QUORATE_RECORD_OFFSET) != 0 ? record->offset : WIRE_ANY_OFFSET;
	return add(&addition, timeout_ms);
}

int dp_transaction_send_decoded(struct quorate_transactor *transactor, const char *log,
				uint32_t partition, const struct wire_record *record)
{
	const struct quorate_record routing = {.flags = QUORATE_RECORD_PARTITION,
					       .partition = partition};
	struct addition addition = {transactor, log, .expected = WIRE_ANY_OFFSET,
				    .record = &routing, .encoded.record = *record};
	int error = (int)wire_record_measure(record, &addition.encoded.size_bytes);

	return error == QUORATE_OK ? add(&addition, 0) : dp_explain(error);
}

int quorate_transaction_expect(struct quorate_transactor *transactor, const char *log,
			       uint32_t partition, uint64_t offset, int timeout_ms)
{
	struct addition addition = {transactor, log, partition, .expected = offset};
	int error = check_offset(transactor, offset);

	return error == QUORATE_OK ? add(&addition, timeout_ms) : error;
}

int quorate_transaction_hold_fence(struct quorate_transactor *transactor, const char *log,
				   uint32_t partition, uint64_t epoch, int timeout_ms)
{
	struct addition addition = {transactor, log, partition, WIRE_ANY_OFFSET, .epoch = epoch};

	if (epoch != 0)
		return add(&addition, timeout_ms);
	return dp_transaction_conclude(
		transactor,
		DP_REFUSE(QR_CONFIG, "the epoch is 0: give that of quorate_writer_fence"));
}

/* ---- a group's offsets ---- */

/** Another handle has found the log, so the transactor takes it over without a lookup. */
static int adopt_log(struct quorate_transactor *transactor, const struct dp_handle *known,
		     uint32_t partition_count, struct dp_transaction_log **ret_log)
{
	int error = dp_transaction_find_log(transactor, known->log, ret_log);
	struct dp_transaction_log *log = transactor->logs;

	if (error != QUORATE_OK && error != QUORATE_AGAIN)
		return error;
	while (log->is_gone || strcmp(log->handle.stored, known->stored) != 0)
		log = log->next;
	if (error == QUORATE_AGAIN)
		log->handle.first_group = known->first_group;
	log->is_gone = log->handle.first_group != known->first_group;
	if (log->is_gone)
		return dp_handle_explain(known, 0, QUORATE_UNKNOWN_GROUP);
	if (log->handle.partition_count < partition_count)
		log->handle.partition_count = partition_count;
	*ret_log = log;
	return QUORATE_OK;
}

int dp_transaction_claim(struct quorate_transactor *transactor, const struct dp_handle *known,
			 uint32_t partition, const struct wire_claim *claim)
{
	struct dp_used_partition *used = NULL;
	struct dp_transaction_log *log = NULL;
	int error = adopt_log(transactor, known, known->partition_count, &log);

	if (error == QUORATE_OK)
		error = enlist(transactor, log, partition, &used);
	if (error == QUORATE_OK)
		used->participant->claim = *claim;
	return dp_transaction_conclude(transactor, error);
}

static int add_offsets(struct quorate_transactor *transactor, struct quorate_consumer *consumer)
{
	struct dp_transaction_log *log = NULL;
	int error = adopt_log(transactor, &consumer->handle, consumer->source_count, &log);

	for (uint32_t p = 0; error == QUORATE_OK && p < consumer->member->partitions; p++) {
		struct dp_used_partition *partition = NULL;
		struct wire_claim claim;

		if (!dp_share_claim(consumer, p, &claim))
			continue;
		error = enlist(transactor, log, p, &partition);
		if (error != QUORATE_OK)
			break;
		if (partition->consumer != NULL && partition->consumer != consumer) {
			return DP_REFUSE(QR_CONFIG,
					 "a transaction commits the offsets of one group "
					 "in each partition: use two transactions");
		}
		partition->participant->claim = claim;
		partition->consumer = consumer;
		consumer->transactor = transactor;
	}
	return error;
}

int quorate_transaction_consume(struct quorate_transactor *transactor,
				struct quorate_consumer *consumer)
{
	int error = dp_transaction_check_open(transactor);

	if (consumer->handle.client != transactor->client ||
	    !consumer->settings.commits_explicitly || consumer->settings.group[0] == '\0') {
		return dp_transaction_conclude(
			transactor,
			DP_REFUSE(QR_CONFIG, "open the consumer on the transactor's "
					     "client, with a group and commit=explicit"));
	}
	if (consumer->member == NULL)
		return error;
	if (error == QUORATE_OK && consumer->transactor != NULL &&
	    consumer->transactor != transactor) {
		error = DP_REFUSE(QR_CONFIG, "another transaction has the consumer's offsets: "
					     "commit or abort that one first");
	}
	if (error == QUORATE_OK && consumer->has_dropped) {
		error = DP_REFUSE(QR_FENCED, "the member has lost a partition of these records: "
					     "read on, and process them again");
	}
	/* The program may have dropped the records of the failed transaction, or have kept them. */
	if (error == QUORATE_OK && consumer->has_read_on) {
		error = DP_REFUSE(
			QR_ABORTED,
			"an earlier transaction failed before it had the group's offsets, "
			"so the member goes back: read on, and add the offsets first");
	}
	if (error == QUORATE_OK) {
		consumer->has_failed = false;
		error = add_offsets(transactor, consumer);
	}
	consumer->partner = transactor;
	/* A transaction that has the offsets may still commit them, and rewinds if it does not. */
	if (error != QUORATE_OK && consumer->transactor == NULL)
		dp_share_rewind(consumer);
	return dp_transaction_conclude(transactor, error);
}

void dp_transaction_forget_consumer(struct quorate_transactor *transactor,
				    const struct quorate_consumer *consumer)
{
	for (uint32_t p = 0; p < transactor->machine.count; p++) {
		if (transactor->parts[p]->consumer == consumer)
			transactor->parts[p]->consumer = NULL;
	}
}
