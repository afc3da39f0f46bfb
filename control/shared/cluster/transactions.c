/*
 * Transactions as JSON. Owns nothing. Each leader reports its own parts at its own moment, so a
 * listed transaction may lack parts: those that are decided already, or have no leader.
 */
#include "control/shared/cluster/transactions.h"

#include "control/shared/cluster/consumer_groups.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#define YOUNG_MS 1000 /* a busy cluster always has such transactions, and they delay nobody much */

const char *const ctl_transactions_states[] = {
	[QUORATE_TRANSACTION_OPEN] = "open",	       [QUORATE_TRANSACTION_PREPARED] = "prepared",
	[QUORATE_TRANSACTION_COMMITTED] = "committed", [QUORATE_TRANSACTION_ABORTED] = "aborted",
	[QUORATE_TRANSACTION_FORGOTTEN] = "forgotten",
};

/* ---- undecided transactions ---- */

#define PART(X)                                                                                    \
	X(TEXT, log, "", at->log)                                                                  \
	X(WHOLE, partition, "", at->partition)                                                     \
	X(TEXT, state, "open, or prepared: the commit has reached this partition",                 \
	  ctl_transactions_states[is_open ? QUORATE_TRANSACTION_OPEN                               \
					  : QUORATE_TRANSACTION_PREPARED])                         \
	X(WHOLE, age_ms, "", age_ms)                                                               \
	X(WHOLE, offset, "Readers wait here; null: the part has no records",                       \
	  ctl_json_known(at->offset != UINT64_MAX, at->offset), .none = true)                      \
	X(WHOLE, held_records, "From that offset to the partition's end, of all writers", held)    \
	X(LIST, consumer_groups,                                                                   \
	  "The groups that read this partition. Null: the part has no records, is younger than a " \
	  "second, or its log does not answer",                                                    \
	  json_null(), .none = true)
static const struct ctl_resource part_resource = CTL_RESOURCE("UndecidedPart", PART);

/* add_part raises the figures. */
#define UNDECIDED(X)                                                                               \
	X(TEXT, id, "", at->id)                                                                    \
	X(TEXT, name, "Of its transactor; null: it has none", json_null(), .none = true)           \
	X(TEXT, state, "open: one of its parts is. Otherwise prepared", "prepared")                \
	X(WHOLE, age_ms, "Of its oldest part", 0)                                                  \
	X(WHOLE, held_records, "The sum over its parts", 0)                                        \
	X(LIST, parts, "Those that are undecided, and have a leader that answers", json_array(),   \
	  .of = &part_resource)
const struct ctl_resource ctl_transactions_undecided =
	CTL_RESOURCE("UndecidedTransaction", UNDECIDED);

struct listing {
	const char *id; /* NULL: any */
	json_t *transactions;
	json_t *last; /* of the previous part; borrowed from `transactions` */
};

static void add_part(void *user, const struct quorate_undecided *at)
{
	struct listing *listing = user;
	bool is_open = at->state == QUORATE_TRANSACTION_OPEN;
	uint64_t held = at->end - MIN(at->end, at->offset);
	uint64_t age_ms = at->age_ns / QR_MS;
	json_t *last = listing->last;

	if (listing->id != NULL && strcmp(listing->id, at->id) != 0)
		return;
	if (strcmp(ctl_json_word(last, "id"), at->id) != 0) {
		last = listing->last = CTL_OBJECT(UNDECIDED);
		ctl_json_append(listing->transactions, last);
	}
	if (at->name[0] != '\0')
		ctl_json_set(last, "name", ctl_json_string(at->name));
	if (is_open)
		ctl_json_set(last, "state", json_string("open"));
	ctl_json_set(last, "age_ms", ctl_json_whole(MAX(age_ms, ctl_json_number(last, "age_ms"))));
	ctl_json_set(last, "held_records",
		     ctl_json_whole(held + ctl_json_number(last, "held_records")));
	ctl_json_append(json_object_get(last, "parts"), CTL_OBJECT(PART));
}

int ctl_transactions_list(struct quorate_client *client, const char *id, json_t *transactions)
{
	struct listing listing = {id, transactions, NULL};

	return quorate_transactions_undecided(client, add_part, &listing);
}

/* ---- the readers that wait ---- */

struct readers {
	struct quorate_client *client;
	json_t *logs;	 /* the groups of each log that was asked */
	bool has_failed; /* each failure may take the client's timeout, so the first is the last */
};

static void add_groups(struct readers *readers, json_t *part)
{
	struct ctl_groups_request request = {.client = readers->client,
					     .log = ctl_json_word(part, "log")};
	json_t *groups = json_object_get(readers->logs, request.log);
	const json_t *group;
	json_t *names;
	size_t i;

	if (groups == NULL && !readers->has_failed) {
		groups = json_array();
		readers->has_failed = ctl_groups_list(&request, true, groups) != QUORATE_OK;
		ctl_json_set(readers->logs, request.log, groups);
	}
	names = json_array();
	json_array_foreach(groups, i, group)
	{
		if (ctl_json_find(json_object_get(group, "partitions"), "partition",
				  ctl_json_number(part, "partition")) != NULL)
			ctl_json_append(names, json_string(ctl_json_word(group, "group")));
	}
	if (json_array_size(names) != 0 || !readers->has_failed)
		ctl_json_set(part, "consumer_groups", json_incref(names));
	json_decref(names);
}

void ctl_transactions_add_readers(struct quorate_client *client, json_t *transactions)
{
	struct readers readers = {.client = client, .logs = json_object()};
	json_t *transaction;
	json_t *part;
	size_t t;
	size_t p;

	json_array_foreach(transactions, t, transaction)
	{
		json_array_foreach(json_object_get(transaction, "parts"), p, part)
		{
			if (ctl_json_number(part, "age_ms") >= YOUNG_MS &&
			    ctl_json_number(part, "held_records") != 0)
				add_groups(&readers, part);
		}
	}
	json_decref(readers.logs);
}

/* ---- running one ---- */

int ctl_transactions_open(struct quorate_client *client, qr_ns timeout,
			  struct quorate_transactor **ret_transactor)
{
	char timeout_ms[24];

	(void)snprintf(timeout_ms, sizeof(timeout_ms), "%" PRIu64, (uint64_t)(timeout / QR_MS));
	return quorate_transactor_open(client, QUORATE_LIST("timeout_ms", timeout_ms),
				       ret_transactor);
}

int ctl_transactions_add(struct quorate_transactor *transactor, const char *log,
			 const struct quorate_record *record, int timeout_ms)
{
	if (record->value != NULL)
		return quorate_transaction_send(transactor, log, record, timeout_ms);
	return quorate_transaction_expect(transactor, log, record->partition, record->offset,
					  timeout_ms);
}

#define APPENDED(X)                                                                                \
	X(TEXT, log, "", part.log)                                                                 \
	X(WHOLE, partition, "", part.partition)                                                    \
	X(WHOLE, offset,                                                                           \
	  "Of the first record. Those of other writers may lie between the rest. Null: not known", \
	  ctl_json_known(part.offset != QUORATE_UNKNOWN_OFFSET, part.offset), .none = true)        \
	X(WHOLE, count, "Records", part.count)
static const struct ctl_resource appended_resource = CTL_RESOURCE("CommittedPart", APPENDED);

#define COMMITTED(X)                                                                               \
	X(TEXT, id, "Null: the request is a repeat, and its first answer is not known", id,        \
	  .none = true)                                                                            \
	X(TEXT, state, "Always committed", "committed")                                            \
	X(LIST, parts, "The partitions that got records. Null: as for id", parts,                  \
	  .of = &appended_resource, .none = true)
const struct ctl_resource ctl_transactions_committed =
	CTL_RESOURCE("CommittedTransaction", COMMITTED);

json_t *ctl_transactions_receipt(const struct quorate_transactor *transactor, const char *id)
{
	struct quorate_part part = {.size = sizeof(part)};
	json_t *parts = transactor != NULL ? json_array() : json_null();

	for (size_t i = 0;
	     transactor != NULL && quorate_transaction_part(transactor, i, &part) == QUORATE_OK;
	     i++) {
		if (part.count != 0)
			ctl_json_append(parts, CTL_OBJECT(APPENDED));
	}
	return CTL_OBJECT(COMMITTED);
}
