/*
 * Answers DescribeTransactions and ListTransactions from the homes. A home knows an id's name only
 * while a transaction is under way, so only those are listed. Tools ask every gateway, and each
 * lists the ids that FindCoordinator gives it.
 */
#include "control/gateway/groups/regex.h"
#include "control/gateway/server/fanout.h"
#include "control/gateway/transactions/transaction.h"
#include "control/shared/base/clock.h"

#include <stdlib.h>

#define TIMEOUT_NS (10 * QR_SECOND)
#define LISTED_MAX 16384u /* as many transactions as the homes can have open */

static struct qr_span state_of(const struct wire_step_reply *home)
{
	if (home->number != 0) {
		return kafka_text(home->state == WIRE_TRANSACTION_OPEN ? "Ongoing"
								       : "PrepareCommit");
	}
	return kafka_text(kafka_memo_ending(home->memo) == WIRE_ENDING_COMMITTED ? "CompleteCommit"
										 : "CompleteAbort");
}

/* ---- describing ---- */

/** A wide transaction takes one step for each page of its participants. */
struct description {
	struct kafka_described_transaction *result;
	struct wire_step step;
	qr_group *groups;
	uint32_t count;
	uint32_t listed_count; /* at the first step; the list only grows */
};

static enum kafka_step ask_one(struct kafka_query *query, const struct dp_question *question)
{
	return kafka_fanout_ask_step(query, question,
				     ((const struct description *)query->item->out)->step);
}

static int compare_groups(const void *left, const void *right)
{
	return (*(const qr_group *)left > *(const qr_group *)right) -
	       (*(const qr_group *)left < *(const qr_group *)right);
}

static void describe_participants(struct kafka_request *request,
				  const struct description *description)
{
	const struct kafka_topics *topics = &request->gateway->topics;
	struct kafka_wanted_topic_list *list = &description->result->topics;
	size_t count = description->count;
	struct kafka_number *numbers = kafka_pool_take(&request->pool, count, sizeof(*numbers));

	qsort(description->groups, count, sizeof(qr_group), compare_groups);
	KAFKA_LIST_RESERVE(&request->pool, list, count);
	for (const struct kafka_topic *topic = topics->all; topic < topics->all + topics->count;
	     topic++) {
		struct kafka_number *first = numbers;

		for (uint32_t p = 0; p < topic->count; p++) {
			if (bsearch(&topic->partitions[p].group, description->groups, count,
				    sizeof(qr_group), compare_groups) != NULL)
				numbers++->value = (int32_t)p;
		}
		if (numbers != first) {
			list->at[list->count++] = (struct kafka_wanted_topic){
				.name = kafka_pool_copy(&request->pool, topic->name),
				.partitions = {first, (uint32_t)(numbers - first), false},
			};
		}
	}
}

/** Returns false if a further page follows. */
static bool take_page(struct kafka_request *request, struct description *description,
		      const struct wire_step_reply *home)
{
	struct qr_reader page =
		qr_reader_over(home->participants.data, home->participants.size_bytes);

	if (description->step.page == 0) {
		description->step.id.number = home->number;
		description->listed_count = (uint32_t)qr_later(
			home->listed_count, qr_reader_left(&page) / sizeof(qr_group));
		description->groups = kafka_pool_take(&request->pool, description->listed_count,
						      sizeof(qr_group));
	}
	while (qr_reader_left(&page) != 0 && description->count < description->listed_count)
		description->groups[description->count++] = qr_read_u32(&page);
	description->step.page++;
	if (description->count < description->listed_count)
		return false;
	describe_participants(request, description);
	return true;
}

static bool take_one(struct kafka_query *query, const struct dp_answer *answer)
{
	struct description *description = query->item->out;
	struct kafka_described_transaction *result = description->result;
	const struct wire_step_reply *home = &answer->step;
	struct kafka_producer producer;

	if (answer->error != QR_OK)
		result->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	if (answer->error != QR_OK || home->memo == 0)
		return true;
	producer = kafka_memo_producer(home->memo);
	result->error = KAFKA_OK;
	result->state = state_of(home);
	result->timeout_ms = producer.timeout_ms;
	result->start_ms = home->number != 0 ? (int64_t)(home->time_ns / QR_MS) : -1;
	result->producer = producer.id;
	result->epoch = producer.epoch;
	return home->participants.size_bytes == 0 ||
	       take_page(query->fanout->request, description, home);
}

static void add_description(struct kafka_fanout *fanout, struct kafka_described_transaction *result)
{
	struct kafka_request *request = fanout->request;
	const struct kafka_topic *homes = kafka_homes(&request->gateway->topics);
	struct description *description;

	result->error = KAFKA_TRANSACTIONAL_ID_NOT_FOUND;
	if (homes == NULL)
		return;
	description = kafka_pool_take(&request->pool, 1, sizeof(*description));
	description->result = result;
	description->step = (struct wire_step){.op = WIRE_STEP_LOOK,
					       .id = kafka_home_of(request, homes, result->name)};
	description->step.id.number = WIRE_ANY_NUMBER;
	kafka_fanout_add(fanout, &(struct quorate_partition){.group = description->step.id.home},
			 NULL, description);
}

bool kafka_describe_transactions(struct kafka_request *request,
				 struct kafka_describe_transactions_request *in,
				 struct kafka_describe_transactions_response *out)
{
	static const struct kafka_fanout_plan plan = {TIMEOUT_NS, ask_one, take_one};

	if (request->state == NULL && kafka_request_awaits(request, kafka_text(KAFKA_HOMES_LOG), 0))
		return false;
	if (request->state == NULL) {
		struct kafka_fanout *fanout = kafka_fanout_create(request, &plan);

		KAFKA_LIST_TAKE(&request->pool, &out->transactions, in->names.count);
		for (uint32_t n = 0; n < in->names.count; n++) {
			out->transactions.at[n].name = in->names.at[n].value;
			add_description(fanout, &out->transactions.at[n]);
		}
	}
	return kafka_fanout_run(request->state);
}

/* ---- listing ---- */

struct listing {
	struct kafka_fanout *fanout;
	uint64_t latest[KAFKA_HOMES]; /* the number that each home has listed last */
	struct kafka_regex *regex;    /* NULL: the request has no pattern */
	uint32_t tried_count;	      /* of the listed ids, against the pattern */
	uint32_t matched_count;
};

static enum kafka_step ask_next(struct kafka_query *query, const struct dp_question *question)
{
	const uint64_t *latest = query->item->out;

	return kafka_fanout_ask_step(
		query, question,
		(struct wire_step){.op = WIRE_STEP_LIST, .id = {question->group, 0, *latest + 1}});
}

static bool is_wanted(const struct kafka_list_transactions_request *in,
		      const struct kafka_listed_transaction *listed, int64_t age_ms)
{
	bool has_state = in->states.count == 0;
	bool has_producer = in->producers.count == 0;

	for (uint32_t s = 0; s < in->states.count; s++)
		has_state |= kafka_is_same(in->states.at[s].value, listed->state);
	for (uint32_t p = 0; p < in->producers.count; p++)
		has_producer |= in->producers.at[p].value == listed->producer;
	return has_state && has_producer && (in->age_ms < 0 || age_ms > in->age_ms);
}

static bool take_next(struct kafka_query *query, const struct dp_answer *answer)
{
	struct kafka_request *request = query->fanout->request;
	const struct kafka_brokers *brokers = &request->gateway->brokers;
	struct kafka_list_transactions_response *out = request->out;
	const struct wire_step_reply *home = &answer->step;
	const struct kafka_topic *homes = kafka_homes(&request->gateway->topics);
	struct kafka_listed_transaction listed = {
		.name = {home->note.bytes, home->note.size_bytes}};
	char alias[QR_NAME_MAX + 1]; /* FindCoordinator translates every key */
	struct kafka_producer producer;

	if (answer->error != QR_OK)
		out->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	if (answer->error != QR_OK || home->number == 0 || homes == NULL ||
	    out->transactions.count == LISTED_MAX)
		return true;
	*(uint64_t *)query->item->out = home->number;
	producer = kafka_memo_producer(home->memo);
	listed.producer = producer.id;
	listed.state = state_of(home);
	if (kafka_home_of(request, homes, listed.name).transactor == home->transactor &&
	    kafka_brokers_coordinator(brokers, kafka_alias_of(listed.name, alias)) ==
		    brokers->self &&
	    is_wanted(request->in, &listed,
		      (int64_t)(ctl_clock_wall_ms() - home->time_ns / QR_MS))) {
		listed.name = kafka_pool_copy(&request->pool, listed.name);
		out->transactions.at[out->transactions.count++] = listed;
	}
	return false;
}

/** The matcher knows only ASCII. It gets DEL for any other character, which `.` then matches. */
static bool matches(const struct kafka_regex *regex, struct qr_span name)
{
	uint8_t ascii[QR_NOTE_MAX];
	size_t size_bytes = 0;

	QR_ASSERT(name.size_bytes <= sizeof(ascii));
	for (size_t at = 0; at < name.size_bytes; at++) {
		if ((name.data[at] & 0xc0) != 0x80) /* not a continuation byte of UTF-8 */
			ascii[size_bytes++] = (uint8_t)qr_earlier(name.data[at], 0x7f);
	}
	return kafka_regex_matches(regex, (struct qr_span){ascii, size_bytes});
}

/** Keep the ids that match the pattern. Returns false if the work continues in the next turn. */
static bool filter(struct kafka_request *request, struct listing *listing,
		   struct kafka_list_transactions_response *out)
{
	struct kafka_listed_transaction *all = out->transactions.at;

	while (listing->tried_count < out->transactions.count) {
		if (!kafka_request_may_wait(request, TIMEOUT_NS)) {
			out->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
			break;
		}
		if (matches(listing->regex, all[listing->tried_count].name))
			all[listing->matched_count++] = all[listing->tried_count];
		listing->tried_count++;
		if (kafka_gateway_must_yield(request->gateway))
			return false;
	}
	out->transactions.count = listing->matched_count;
	return true;
}

bool kafka_list_transactions(struct kafka_request *request,
			     struct kafka_list_transactions_request *in,
			     struct kafka_list_transactions_response *out)
{
	static const struct kafka_fanout_plan plan = {TIMEOUT_NS, ask_next, take_next};
	const struct kafka_topic *homes = kafka_homes(&request->gateway->topics);
	struct listing *listing = kafka_request_state(request, sizeof(*listing));

	if (listing->regex == NULL && in->pattern.size_bytes != 0) {
		listing->regex = kafka_pool_take(&request->pool, 1, sizeof(*listing->regex));
		if (!kafka_regex_compile(listing->regex, in->pattern)) {
			out->error = KAFKA_INVALID_REGULAR_EXPRESSION;
			return true;
		}
	}
	if (listing->fanout == NULL) {
		listing->fanout = kafka_fanout_create(request, &plan);
		KAFKA_LIST_RESERVE(&request->pool, &out->transactions, LISTED_MAX);
		for (uint32_t h = 0; homes != NULL && h < KAFKA_HOMES; h++) {
			kafka_fanout_add(listing->fanout, &homes->partitions[h], NULL,
					 &listing->latest[h]);
		}
	}
	return kafka_fanout_run(listing->fanout) &&
	       (listing->regex == NULL || filter(request, listing, out));
}
