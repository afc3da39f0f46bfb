/*
 * `quorate transaction list`, `describe` and `resolve`. The commands ask the nodes, and need no
 * control daemon. A crash during a forced verdict leaves some parts undecided, and the same command
 * can be repeated.
 */
#include "control/cli/command.h"
#include "control/cli/records/connection.h"
#include "control/cli/terminal/confirm.h"
#include "control/cli/terminal/rows.h"
#include "control/shared/cluster/transactions.h"

#include <stdlib.h>
#include <string.h>

#define TIMEOUT_NS 5000000000ull /* short, because these commands are for outages */
#define HELD_HELP                                                                                  \
	"HELD BACK counts the records that readers cannot see until the transaction is decided, "  \
	"including those of other writers. GROUPS are the consumer groups that read there.\n\n"

struct own_arguments {
	const char *verdict; /* to force: "commit" or "abort"; or NULL */
};

static const char list_doc[] =
	"List the undecided transactions, oldest first, and the readers that wait for them.\v"
	"A busy cluster always has some that are a few milliseconds old. " HELD_HELP "Examples:\n"
	"  quorate transaction list\n"
	"  quorate transaction list --watch";

static const char describe_doc[] =
	"Show a transaction's state and its undecided parts, without deciding it.\v" HELD_HELP
	"Example:\n"
	"  quorate transaction describe 65ea3b1c2d4f0-1f2e3d4c5b6a7988-3";

static const char resolve_doc[] =
	"Print a transaction's final outcome, and decide it first if it is undecided.\v"
	"The transaction commits if all its parts are prepared. Otherwise it aborts, even if its "
	"program is still running. The exit status is 6 if the cluster has forgotten the "
	"outcome.\n\n"
	"--force is for a transaction with a partition that is lost for good. If the nodes cannot "
	"decide, it gives your verdict to the parts in all other partitions. Should the lost "
	"partition return, its part may end the other way.\n\n"
	"Examples:\n"
	"  quorate transaction resolve 65ea3b1c2d4f0-1f2e3d4c5b6a7988-3\n"
	"  quorate transaction resolve 65ea3b1c2d4f0-1f2e3d4c5b6a7988-3 --force abort";

typedef enum ctl_exit action(const struct ctl_arguments *arguments, struct quorate_client *client,
			     json_t *transactions);

static enum ctl_exit run(struct ctl_arguments *arguments, action *act)
{
	json_t *transactions = json_array();
	struct ctl_connection connection;
	enum ctl_exit result;

	arguments->retry = ctl_options_timeout(arguments->options, TIMEOUT_NS);
	result = ctl_connection_init(&connection, arguments);
	if (result == CTL_EXIT_OK)
		result = act(arguments, connection.client, transactions);
	ctl_connection_fini(&connection);
	json_decref(transactions);
	return result;
}

static enum ctl_exit exit_of(int error)
{
	if (error == QUORATE_OK)
		return CTL_EXIT_OK;
	ctl_complain("%s", quorate_reason());
	return error == QUORATE_CONFIG ? CTL_EXIT_USAGE : CTL_EXIT_FAILED;
}

/* ---- list and describe ---- */

#define PART_COLUMNS                                                                               \
	{"LOG", "log", CTL_ROW_WORD, 0}, {"PARTITION", "partition", CTL_ROW_NUMBER, 0},            \
		{"STATE", "state", CTL_ROW_WORD, 0}, {"AGE", "age_ms", CTL_ROW_SPAN, 0},           \
		{"OFFSET", "offset", CTL_ROW_OFFSET, 3},                                           \
		{"HELD BACK", "held_records", CTL_ROW_COUNT, 0},                                   \
		{"GROUPS", "consumer_groups", CTL_ROW_WORD, 1},

static const struct ctl_row_column part_columns[] = {PART_COLUMNS{0}};

/* JSON has a list of parts in each transaction. A table and CSV have a row for each part. */
static enum ctl_exit print_list(const struct ctl_arguments *arguments,
				struct quorate_client *client, json_t *transactions)
{
	static const struct ctl_row_column columns[] = {{"TRANSACTION", "id", CTL_ROW_WORD, 0},
							{"NAME", "name", CTL_ROW_WORD, 2},
							PART_COLUMNS{0}};
	int error = ctl_transactions_list(client, NULL, transactions);
	json_t *transaction;
	json_t *rows;
	json_t *part;
	size_t t;
	size_t p;

	if (error != QUORATE_OK)
		return exit_of(error);
	ctl_transactions_add_readers(client, transactions);
	if (arguments->options->json) {
		ctl_rows_print_json(transactions, arguments->options);
		return CTL_EXIT_OK;
	}
	rows = json_array();
	json_array_foreach(transactions, t, transaction)
	{
		json_array_foreach(json_object_get(transaction, "parts"), p, part)
		{
			ctl_json_set(part, "id", json_incref(json_object_get(transaction, "id")));
			ctl_json_set(part, "name",
				     json_incref(json_object_get(transaction, "name")));
			ctl_json_append(rows, json_incref(part));
		}
	}
	ctl_rows_print(columns, rows, arguments->options);
	return CTL_EXIT_OK;
}

/* The state comes from the transaction's home, and the parts need the right to monitor. */
static enum ctl_exit describe(const struct ctl_arguments *arguments, struct quorate_client *client,
			      json_t *transactions)
{
	static const char *const meanings[] = {
		[QUORATE_TRANSACTION_OPEN] = "is open: its program may still add records",
		[QUORATE_TRANSACTION_PREPARED] = "is prepared: its commit has begun",
		[QUORATE_TRANSACTION_COMMITTED] = "was committed",
		[QUORATE_TRANSACTION_ABORTED] = "was aborted, or has not reached the nodes yet",
		[QUORATE_TRANSACTION_FORGOTTEN] = "has ended, and its outcome is forgotten",
	};
	const struct ctl_options *options = arguments->options;
	int state = -1;
	enum ctl_exit result = exit_of(quorate_transaction_state(client, arguments->name, &state));
	json_t *shown;
	int error;

	if (result == CTL_EXIT_USAGE)
		return result;
	error = ctl_transactions_list(client, arguments->name, transactions);
	/* Nodes do not answer a client that may not list. The state is then the whole answer. */
	if (error != QUORATE_OK && (state < 0 || error != QUORATE_TIMED_OUT))
		result = exit_of(error);
	ctl_transactions_add_readers(client, transactions);
	if (json_array_size(transactions) == 0) {
		if (state < 0)
			return result;
		ctl_json_append(transactions,
				json_pack("{s:s, s:o}", "id", arguments->name, "parts",
					  error == QUORATE_OK ? json_array() : json_null()));
	}
	shown = json_array_get(transactions, 0);
	if (state >= 0)
		ctl_json_set(shown, "state", json_string(ctl_transactions_states[state]));
	if (!options->json && !options->csv) {
		printf("transaction %s %s\n", arguments->name,
		       state >= 0 ? meanings[state] : "is undecided in these partitions");
		if (json_array_size(json_object_get(shown, "parts")) == 0)
			return result;
		putchar('\n');
	}
	ctl_rows_print_of(part_columns, json_incref(shown), "parts", options);
	return result;
}

/* ---- resolve ---- */

static enum ctl_exit print_outcome(const struct ctl_arguments *arguments, int state, bool is_forced)
{
	const char *word = ctl_transactions_states[state];

	if (arguments->options->json) {
		json_t *outcome = json_pack("{s:s, s:s, s:b}", "id", arguments->name, "state", word,
					    "forced", is_forced);

		ctl_rows_print_json(outcome, arguments->options);
		json_decref(outcome);
	} else if (state != QUORATE_TRANSACTION_FORGOTTEN) {
		printf("transaction %s was %s%s\n", arguments->name, word,
		       is_forced ? " by force, in the partitions that answer" : "");
	}
	if (state != QUORATE_TRANSACTION_FORGOTTEN)
		return CTL_EXIT_OK;
	ctl_complain(
		"the transaction has ended, and the cluster has forgotten its outcome: look for "
		"its records with 'quorate read'");
	return CTL_EXIT_IN_DOUBT;
}

/* The id ends with the number of the home's consensus group. */
static bool is_home(const struct quorate_description *cluster, const char *id, const json_t *part)
{
	unsigned long home = strtoul(strrchr(id, '-') + 1, NULL, 16);

	for (size_t i = 0; i < cluster->partition_count; i++) {
		const struct quorate_partition *at = &cluster->partitions[i];

		if (at->group == home) {
			return strcmp(at->log, ctl_json_word(part, "log")) == 0 &&
			       at->partition == ctl_json_number(part, "partition");
		}
	}
	return false;
}

/* The home comes last: once its part is gone, the nodes abort the parts that are left. */
static enum ctl_exit force_parts(const struct ctl_arguments *arguments,
				 struct quorate_client *client, json_t *parts, int wanted)
{
	struct quorate_description cluster;
	int error = quorate_describe(client, &cluster);
	json_t *part;
	size_t i;

	for (i = 0; error == QUORATE_OK && i < json_array_size(parts); i++) {
		if (is_home(&cluster, arguments->name, json_array_get(parts, i))) {
			ctl_json_append(parts, json_incref(json_array_get(parts, i)));
			(void)json_array_remove(parts, i);
			break;
		}
	}
	for (i = 0; error == QUORATE_OK && (part = json_array_get(parts, i)) != NULL; i++) {
		uint32_t partition = (uint32_t)ctl_json_number(part, "partition");
		int state = wanted;

		error = quorate_transaction_force(client, arguments->name,
						  ctl_json_word(part, "log"), partition,
						  wanted == QUORATE_TRANSACTION_COMMITTED, &state);
		if (state != wanted) {
			ctl_complain("the part in %s/%u is %s by now: see 'quorate transaction "
				     "describe' before you force the rest",
				     ctl_json_word(part, "log"), partition,
				     ctl_transactions_states[state]);
			return CTL_EXIT_FAILED;
		}
	}
	return error == QUORATE_OK ? print_outcome(arguments, wanted, true) : exit_of(error);
}

static enum ctl_exit force(const struct ctl_arguments *arguments, struct quorate_client *client,
			   json_t *transactions)
{
	bool commits = strcmp(arguments->own->verdict, "commit") == 0;
	int error = ctl_transactions_list(client, arguments->name, transactions);
	const json_t *transaction = json_array_get(transactions, 0);
	json_t *parts = json_object_get(transaction, "parts");
	enum ctl_exit result;

	if (error != QUORATE_OK)
		return exit_of(error);
	if (transaction == NULL) {
		ctl_complain("no partition that answers has an undecided part of this transaction: "
			     "there is nothing to force");
		return CTL_EXIT_FAILED;
	}
	if (commits && strcmp(ctl_json_word(transaction, "state"), "open") == 0) {
		ctl_complain("the transaction is still open, so it may lack records and cannot "
			     "commit: use --force abort");
		return CTL_EXIT_FAILED;
	}
	if (!arguments->yes)
		ctl_rows_print_table(part_columns, parts, stderr, 0);
	result = ctl_confirm_loss(arguments->yes, arguments->own->verdict,
				  "this forces the verdict on these parts, and a partition that is "
				  "not listed may end the other way");
	if (result != CTL_EXIT_OK)
		return result;
	return force_parts(arguments, client, parts,
			   commits ? QUORATE_TRANSACTION_COMMITTED : QUORATE_TRANSACTION_ABORTED);
}

/**
 * The home of a Kafka transaction keeps no outcome by id, but a partition with its records does.
 * The home's part is gone, so that partition's part is committed already, or must abort.
 */
static int ask_participant(const char *id, struct quorate_client *client, const json_t *transaction)
{
	const json_t *part;
	size_t p;

	json_array_foreach(json_object_get(transaction, "parts"), p, part)
	{
		uint32_t partition = (uint32_t)ctl_json_number(part, "partition");
		int state;

		if (ctl_json_number(part, "held_records") != 0 &&
		    quorate_transaction_force(client, id, ctl_json_word(part, "log"), partition, 0,
					      &state) == QUORATE_OK)
			return state;
	}
	return QUORATE_TRANSACTION_FORGOTTEN;
}

static enum ctl_exit resolve(const struct ctl_arguments *arguments, struct quorate_client *client,
			     json_t *transactions)
{
	int state;
	int error = quorate_transaction_state(client, arguments->name, &state);

	if (error == QUORATE_OK && state == QUORATE_TRANSACTION_OPEN) {
		enum ctl_exit result =
			ctl_confirm_loss(arguments->yes, NULL,
					 "the transaction is still open, and would be aborted");

		if (result != CTL_EXIT_OK)
			return result;
		(void)ctl_transactions_list(client, arguments->name, transactions);
	}
	error = quorate_transaction_outcome(client, arguments->name, &state);
	if (error == QUORATE_OK && state == QUORATE_TRANSACTION_FORGOTTEN)
		state = ask_participant(arguments->name, client, json_array_get(transactions, 0));
	(void)json_array_clear(transactions);
	if (error == QUORATE_OK && arguments->own->verdict != NULL)
		ctl_complain("the nodes have decided the transaction, so nothing was forced");
	if (error == QUORATE_OK)
		return print_outcome(arguments, state, false);
	if (error != QUORATE_NO_QUORUM && error != QUORATE_TIMED_OUT &&
	    error != QUORATE_UNKNOWN_GROUP)
		return exit_of(error);
	if (arguments->own->verdict != NULL)
		return force(arguments, client, transactions);
	if (error == QUORATE_UNKNOWN_GROUP) {
		ctl_complain("%s", quorate_reason());
		return CTL_EXIT_IN_DOUBT;
	}
	ctl_complain("a partition of the transaction does not answer, so its outcome is not known: "
		     "restore the partition ('quorate status' shows it), or use --force if it is "
		     "lost for good");
	return CTL_EXIT_IN_DOUBT;
}

/* ---- the command line ---- */

static void check_resolve(void *fields, const struct argp_state *state)
{
	const struct ctl_arguments *arguments = fields;
	const char *verdict = arguments->own->verdict;

	if (verdict != NULL && strcmp(verdict, "commit") != 0 && strcmp(verdict, "abort") != 0)
		ctl_usage_refuse(state, "'%s' is not a verdict: give commit or abort", verdict);
}

static const struct ctl_usage_item transaction_id[] = {
	{NULL, 0, "ID", "which transaction? 'quorate transaction list' names the undecided ones",
	 CTL_AT(name), NULL},
	{0},
};
static const struct ctl_usage_item verdicts[] = {
	{"force", 0, "commit|abort", "the verdict, if a lost partition keeps the nodes from one",
	 CTL_AT_OWN(verdict), NULL},
	{0},
};

#define COMMAND(verb, act, ...)                                                                    \
	static enum ctl_exit run_##verb(struct ctl_arguments *arguments)                           \
	{                                                                                          \
		return run(arguments, act);                                                        \
	}                                                                                          \
	const struct ctl_verb ctl_transaction_##verb = {                                           \
		.doc = verb##_doc, .run = run_##verb, __VA_ARGS__}

COMMAND(list, print_list, .lists = true, .watches = true);
COMMAND(describe, describe, .items = {transaction_id}, .lists = true, .watches = true);
COMMAND(resolve, resolve, .items = {transaction_id, verdicts, ctl_takes_yes}, CTL_OWNS(),
	.check = check_resolve, .destroys = true);
