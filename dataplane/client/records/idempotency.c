/* Transactions with an idempotency key (idempotency.h). Owns nothing. */
#include "dataplane/client/internal/records.h"

#include "dataplane/client/records/transaction.h"

#include "consensus/base/assert.h"
#include "consensus/wire/idempotency.h"

static void on_stored(const struct dp_participant *participant, qr_offset offset, uint32_t count)
{
	const struct dp_transactor *machine = participant->transactor;
	const struct quorate_transactor *transactor =
		(const void *)((const char *)machine -
			       offsetof(struct quorate_transactor, machine));
	const struct dp_idempotency_key *key = transactor->key;

	for (uint32_t p = 0; machine->key.member != 0 && p < machine->count; p++) {
		if (machine->participants[p] == participant) {
			key->on_stored(key->context, transactor->parts[p]->partition, offset,
				       count);
		}
	}
}

struct search {
	struct quorate_transactor *transactor;
	const char *name;
	struct dp_transaction_log *log;
};

static int check_found(void *context)
{
	struct search *search = context;

	return dp_transaction_find_log(search->transactor, search->name, &search->log);
}

/* The home is the first record's partition in the original log, so that growth never moves it. */
static int enlist_home(struct search *search, uint64_t hash, const struct quorate_record *first)
{
	int error = dp_wait(search->transactor->client, -1, check_found, search);
	struct dp_transaction_log *log = search->log;
	uint32_t home = first->partition;
	uint32_t count;

	if (error != QUORATE_OK)
		return error;
	log->chosen = (uint32_t)(hash % log->handle.partition_count);
	if ((first->flags & QUORATE_RECORD_PARTITION) == 0) {
		count = dp_handle_count_original(&log->handle);
		if (count == 0)
			return dp_handle_explain(&log->handle, 0, QUORATE_UNKNOWN_GROUP);
		home = first->key != NULL
			       ? quorate_key_partition(first->key, first->key_bytes, count)
			       : (uint32_t)(hash % count);
	}
	return dp_transaction_enlist(search->transactor, search->name, home);
}

int dp_transaction_set_key(struct quorate_transactor *transactor,
			   const struct dp_idempotency_key *key, const char *log,
			   const struct quorate_record *first)
{
	struct dp_transactor *machine = &transactor->machine;

	QR_ASSERT(machine->phase == DP_TRANSACTOR_OPEN && machine->count == 0);
	transactor->key = key;
	machine->key = wire_key_claim(key->hash, key->fingerprint);
	machine->key.from = key->created_s;
	machine->config.on_stored = key->on_stored != NULL ? on_stored : NULL;
	return enlist_home(&(struct search){transactor, log, NULL}, key->hash, first);
}

uint32_t dp_transaction_count_partitions(const struct quorate_transactor *transactor,
					 const struct quorate_record *records, size_t count)
{
	const struct dp_used_partition *home = transactor->parts[0];
	bool is_used[DP_LOG_PARTITIONS_MAX] = {false};
	uint32_t used = 1;

	if (records->flags == QUORATE_RECORD_OFFSET) /* The condition could mean any partition. */
		return home->log->handle.partition_count;
	is_used[home->partition] = true;
	for (size_t i = 0; i < count; i++) {
		uint32_t partition =
			dp_transaction_partition_of(home->log, &records[i]) % DP_LOG_PARTITIONS_MAX;

		used += !is_used[partition];
		is_used[partition] = true;
	}
	return used;
}

enum dp_key_verdict dp_transaction_key_verdict(const struct quorate_transactor *transactor)
{
	const struct dp_transactor *machine = &transactor->machine;
	enum qr_error refusal = machine->key_refusal;

	if (refusal == WIRE_KEY_UNDECIDED)
		return DP_KEY_UNDECIDED;
	if (refusal == WIRE_KEY_REPEATED)
		return DP_KEY_REPEATED;
	if (refusal == WIRE_KEY_TAKEN)
		return DP_KEY_TAKEN;
	if (refusal == WIRE_KEY_NO_ROOM)
		return DP_KEY_NO_ROOM;
	if (refusal == WIRE_KEY_TOO_OLD)
		return DP_KEY_TOO_OLD;
	/* FENCED comes from a leader that is too old, CONFIG from a log without transactions. */
	if (refusal == QR_FENCED || refusal == QR_CONFIG || machine->error == QR_UNSUPPORTED)
		return DP_KEY_UNSUPPORTED;
	return DP_KEY_NO_OBSTACLE;
}

bool dp_transactor_get_identity(const struct quorate_transactor *transactor,
				struct dp_transactor_identity *ret_identity)
{
	const struct dp_transactor *machine = &transactor->machine;

	if (transactor->is_running || machine->is_spent || !dp_transactor_is_settled(machine))
		return false;
	*ret_identity = (struct dp_transactor_identity){machine->id.transactor, machine->id.number};
	return true;
}

void dp_transactor_set_identity(struct quorate_transactor *transactor,
				struct dp_transactor_identity identity)
{
	QR_ASSERT(transactor->machine.id.number == 0);
	transactor->machine.id.transactor = identity.transactor;
	transactor->machine.id.number = identity.number;
	transactor->machine.is_spent = false;
}
