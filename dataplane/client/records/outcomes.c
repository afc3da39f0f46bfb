/* The ids of transactions, and the calls that ask about them without a transactor. */
#include "dataplane/client/records/transaction.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define LIST_NS 1000000000u

_Static_assert(QUORATE_TRANSACTION_PARTITIONS_MAX == WIRE_PARTICIPANTS_MAX, "one limit");
_Static_assert((int)QUORATE_TRANSACTION_FORGOTTEN == (int)WIRE_TRANSACTION_FORGOTTEN, "one list");

/* ---- ids ---- */

void dp_transaction_id_print(const struct wire_transaction_id *id,
			     char ret_text[QUORATE_TRANSACTION_ID_BYTES])
{
	(void)snprintf(ret_text, QUORATE_TRANSACTION_ID_BYTES, "%" PRIx64 "-%016" PRIx64 "-%x",
		       id->number, id->transactor, id->home);
}

int dp_transaction_id_parse(const char *text, struct wire_transaction_id *ret_id)
{
	char printed[QUORATE_TRANSACTION_ID_BYTES];
	char shown[DP_SHOWN_BYTES];
	char *at;

	if (text == NULL)
		text = "";
	ret_id->number = strtoull(text, &at, 16);
	ret_id->transactor = strtoull(at + (*at == '-'), &at, 16);
	ret_id->home = (qr_group)strtoul(at + (*at == '-'), &at, 16);
	dp_transaction_id_print(ret_id, printed);
	if (strcmp(text, printed) == 0 && ret_id->number != 0)
		return QUORATE_OK;
	return DP_REFUSE(QR_CONFIG,
			 "'%s' is not the id of a transaction: give one such as "
			 "65ea3b1c2d4f0-1f2e3d4c5b6a7988-3",
			 dp_settings_show(text, shown));
}

static int explain(const struct quorate_client *client, int error)
{
	if (error == QUORATE_DENIED && !dp_access_is_barred(client->udp.access, dp_time_now())) {
		return DP_REFUSE(QR_DENIED, "these credentials have no right to this transaction: "
					    "use those of its program, or an administrator's");
	}
	if (error == QUORATE_UNKNOWN_GROUP) {
		return DP_REFUSE(QR_UNKNOWN_GROUP,
				 "a log of the transaction does not exist in this "
				 "cluster, so its outcome is not known");
	}
	return quorate_explain(client, error, "ask", NULL);
}

/* ---- outcomes ---- */

static int check_resolved(void *context)
{
	struct dp_resolution *resolution = context;

	dp_resolution_turn(resolution);
	return resolution->phase == DP_RESOLUTION_DONE ? (int)resolution->error : QUORATE_AGAIN;
}

int quorate_transaction_outcome(struct quorate_client *client, const char *id, int *ret_state)
{
	struct dp_resolution resolution;
	struct wire_transaction_id parsed;
	int error = dp_transaction_id_parse(id, &parsed);

	if (error != QUORATE_OK)
		return error;
	dp_resolution_ask(&resolution, client->machine, &parsed, client->timeout_ns);
	error = dp_block(client, check_resolved, &resolution);
	dp_resolution_cancel(&resolution);
	if (error == QUORATE_OK)
		*ret_state = (int)resolution.state;
	return explain(client, error);
}

/** One step of one partition. */
struct single_step {
	struct quorate_client *client;
	struct wire_step step;
	qr_group group;
	bool is_asked;
	int error;
	int state;
};

static void on_step(void *context, const struct dp_answer *answer)
{
	struct single_step *single = context;

	single->error = (int)answer->error;
	single->state = (int)answer->step.state;
}

static int check_step(void *context)
{
	struct single_step *single = context;
	const struct dp_question question = {.group = single->group,
					     .timeout_ns = single->client->timeout_ns,
					     .on_answer = on_step,
					     .context = single};

	if (!single->is_asked) {
		single->is_asked = dp_client_ask_step(single->client->machine, &question,
						      &single->step) == QR_OK;
	}
	return single->error;
}

static int take_step(struct single_step *single, int *ret_state)
{
	int error;

	single->error = QUORATE_AGAIN;
	error = dp_block(single->client, check_step, single);
	dp_client_cancel(single->client->machine, single);
	if (error == QUORATE_OK)
		*ret_state = single->state;
	return explain(single->client, error);
}

int quorate_transaction_state(struct quorate_client *client, const char *id, int *ret_state)
{
	struct single_step single = {client, {.op = WIRE_STEP_LOOK}, .is_asked = false};
	int error = dp_transaction_id_parse(id, &single.step.id);

	single.group = single.step.id.home;
	return error == QUORATE_OK ? take_step(&single, ret_state) : error;
}

/* NOLINTNEXTLINE(readability-function-size): plain arguments suit bindings best */
int quorate_transaction_force(struct quorate_client *client, const char *id, const char *log,
			      uint32_t partition, int commits, int *ret_state)
{
	struct single_step single = {client,
				     {.op = commits != 0 ? WIRE_STEP_FINISH : WIRE_STEP_ABORT},
				     .is_asked = false};
	int error = dp_transaction_id_parse(id, &single.step.id);
	struct dp_location at;
	struct dp_handle handle;

	if (error == QUORATE_OK)
		error = dp_handle_init(&handle, client, log, "append to");
	if (error == QUORATE_OK)
		error = dp_block(client, dp_handle_check_found, &handle);
	if (error == QUORATE_OK)
		error = dp_handle_locate(&handle, partition, &at);
	if (error != QUORATE_OK)
		return error;
	single.group = at.group;
	return take_step(&single, ret_state);
}

/* ---- undecided parts ---- */

/** The pages of one node, core by core. */
struct node_listing {
	struct listing *listing;
	uint32_t core;
	uint32_t skip;
	bool is_asked;
};

struct listing {
	struct quorate_client *client;
	struct dp_lookup_state lookup;
	struct node_listing nodes[QR_NODE_MAX + 1];
	struct wire_undecided_part *parts;
	size_t count;
	bool has_answer;
	bool lacks_memory;
};

static void on_page(void *context, const struct dp_answer *answer)
{
	struct node_listing *node = context;
	struct listing *listing = node->listing;
	uint32_t count = answer->error == QR_OK ? answer->undecided.count : 0;
	struct wire_undecided_part *parts =
		reallocarray(listing->parts, listing->count + WIRE_UNDECIDED_PARTS, sizeof(*parts));

	node->is_asked = false;
	listing->lacks_memory |= parts == NULL;
	if (parts == NULL)
		return;
	listing->has_answer |= answer->error == QR_OK;
	listing->parts = parts;
	memcpy(parts + listing->count, answer->undecided.parts, count * sizeof(*parts));
	listing->count += count;
	node->skip = count == WIRE_UNDECIDED_PARTS ? node->skip + count : 0;
	node->core = answer->error == QR_OK ? node->core + (node->skip == 0) : UINT32_MAX;
}

static int check_listed(void *context)
{
	struct listing *listing = context;
	struct dp_client *machine = listing->client->machine;
	int error = dp_lookup_all(listing->client, &listing->lookup, DP_DEPTH_FIRST);
	bool is_running = false;

	for (qr_node n = 1; error == QUORATE_OK && n <= QR_NODE_MAX; n++) {
		struct node_listing *node = &listing->nodes[n];
		const struct dp_question question = {.node = n,
						     .core = (uint8_t)node->core,
						     .first = node->skip,
						     .timeout_ns = LIST_NS,
						     .on_answer = on_page,
						     .context = node};

		node->listing = listing;
		if (node->core >= dp_client_node(machine, n)->cores)
			continue;
		is_running = true;
		if (!node->is_asked) {
			node->is_asked =
				dp_client_ask_undecided(machine, &question, false) == QR_OK;
		}
	}
	if (listing->lacks_memory)
		return dp_explain(QUORATE_NO_MEMORY);
	return is_running ? QUORATE_AGAIN : error;
}

static int compare_parts(const void *left_part, const void *right_part)
{
	const struct wire_undecided_part *left = left_part;
	const struct wire_undecided_part *right = right_part;

	if (left->id.number != right->id.number)
		return left->id.number < right->id.number ? -1 : 1;
	if (left->id.transactor != right->id.transactor)
		return left->id.transactor < right->id.transactor ? -1 : 1;
	return (left->group > right->group) - (left->group < right->group);
}

/** A Kafka transaction's parts count as prepared at once. Show them as open while the home is. */
static void show_open(struct wire_undecided_part *parts, size_t count)
{
	for (size_t first = 0, end = 0; first < count; first = end) {
		const struct wire_transaction_id id = parts[first].id;
		bool is_open = false;

		for (; end < count && parts[end].id.number == id.number &&
		       parts[end].id.transactor == id.transactor;
		     end++) {
			is_open |= parts[end].subject == WIRE_RELAYED_SUBJECT &&
				   parts[end].state == WIRE_TRANSACTION_OPEN;
		}
		for (size_t p = first; is_open && p < end; p++)
			parts[p].state = WIRE_TRANSACTION_OPEN;
	}
}

static void report(const struct quorate_client *client, const struct wire_undecided_part *part,
		   quorate_undecided_fn each, void *user)
{
	char id[QUORATE_TRANSACTION_ID_BYTES];
	struct quorate_undecided shown = {.size = sizeof(shown),
					  .id = id,
					  .name = part->name + (part->name[0] != '\0'),
					  .state = (int32_t)part->state,
					  .offset = part->first,
					  .end = part->end,
					  .age_ns = part->age_ns};

	dp_transaction_id_print(&part->id, id);
	for (size_t p = 0; p < client->partition_count; p++) {
		if (client->partitions[p].group == part->group) {
			shown.log = client->partitions[p].log;
			shown.partition = client->partitions[p].partition;
			each(user, &shown);
			return;
		}
	}
}

int quorate_transactions_undecided(struct quorate_client *client, quorate_undecided_fn each,
				   void *user)
{
	struct listing listing = {.client = client};
	int error = dp_block(client, check_listed, &listing);

	for (qr_node n = 1; n <= QR_NODE_MAX; n++)
		dp_client_cancel(client->machine, &listing.nodes[n]);
	if (error == QUORATE_OK && !listing.has_answer) {
		error = DP_REFUSE(
			QR_TIMED_OUT,
			"no node lists its transactions: that needs the right to monitor");
	}
	if (listing.count != 0)
		qsort(listing.parts, listing.count, sizeof(*listing.parts), compare_parts);
	show_open(listing.parts, listing.count);
	for (size_t p = 0; error == QUORATE_OK && p < listing.count; p++) {
		/* A deposed leader, or a page that has shifted, may repeat a part. */
		if (p == 0 || compare_parts(&listing.parts[p - 1], &listing.parts[p]) != 0)
			report(client, &listing.parts[p], each, user);
	}
	free(listing.parts);
	return error;
}
