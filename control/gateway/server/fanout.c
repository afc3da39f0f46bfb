/*
 * Runs the queries of a fanout. All its memory is the request's.
 */
#include "control/gateway/server/fanout.h"

static void cancel(void *context)
{
	const struct kafka_fanout *fanout = context;

	for (uint32_t l = 0; l < KAFKA_FANOUT_WIDTH; l++)
		dp_client_cancel(fanout->request->gateway->machine, &fanout->queries[l]);
}

struct kafka_fanout *kafka_fanout_create(struct kafka_request *request,
					 const struct kafka_fanout_plan *plan)
{
	struct kafka_fanout *fanout = kafka_pool_take(&request->pool, 1, sizeof(*fanout));

	if (request->state == NULL)
		request->state = fanout;
	fanout->request = request;
	fanout->plan = plan;
	kafka_request_on_abandon(request, cancel, fanout);
	return fanout;
}

void kafka_fanout_add(struct kafka_fanout *fanout, const struct quorate_partition *partition,
		      const void *in, void *out)
{
	struct kafka_item *item = kafka_pool_take(&fanout->request->pool, 1, sizeof(*item));

	*item = (struct kafka_item){fanout->waiting, dp_location_of(partition), in, out};
	fanout->waiting = item;
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct kafka_query *query = context;

	query->is_asked = false;
	if (answer->error == QR_OK)
		query->item->location.node = answer->from;
	if (query->is_confirming && answer->error == QR_OK) {
		query->is_confirming = false;
		query->confirmed = answer->from;
	} else if (answer->error == QR_OUT_OF_RANGE && answer->from != query->confirmed) {
		query->is_confirming = true; /* a deposed leader knows an old end */
	} else if (query->fanout->plan->take(query, answer)) {
		query->item = NULL;
	}
}

enum kafka_step kafka_fanout_confirm(struct kafka_query *query, const struct dp_question *question)
{
	struct dp_client *machine = query->fanout->request->gateway->machine;

	query->is_confirming = true;
	return dp_client_ask_tail(machine, question) == QR_OK ? KAFKA_ASKED : KAFKA_LATER;
}

static void ask(struct kafka_query *query)
{
	const struct kafka_fanout *fanout = query->fanout;
	const struct dp_question question = {
		.group = query->item->location.group,
		.replicas = query->item->location.replicas,
		.node = query->item->location.node,
		.timeout_ns = dp_time_left(fanout->request->started_ns + fanout->plan->timeout_ns),
		.on_answer = on_answer,
		.context = query,
	};
	enum kafka_step step = query->is_confirming ? kafka_fanout_confirm(query, &question)
						    : fanout->plan->ask(query, &question);

	query->is_asked = step == KAFKA_ASKED;
	if (step == KAFKA_FINISHED)
		query->item = NULL;
}

static void advance(struct kafka_query *query)
{
	struct kafka_gateway *gateway = query->fanout->request->gateway;

	if (!query->is_asked)
		ask(query);
	if (query->is_asked && kafka_gateway_cannot_reach(gateway, query->item->location.group)) {
		dp_client_cancel(gateway->machine, query);
		on_answer(query, &(struct dp_answer){.error = QR_NO_QUORUM});
	}
}

bool kafka_fanout_run(struct kafka_fanout *fanout)
{
	bool is_finished = true;

	for (struct kafka_query *query = fanout->queries;
	     query < fanout->queries + KAFKA_FANOUT_WIDTH; query++) {
		if (query->item != NULL)
			advance(query);
		while (query->item == NULL && fanout->waiting != NULL) {
			*query = (struct kafka_query){.fanout = fanout, .item = fanout->waiting};
			fanout->waiting = fanout->waiting->next;
			advance(query);
		}
		is_finished &= query->item == NULL;
	}
	return is_finished;
}

enum kafka_step kafka_fanout_ask_cursor(struct kafka_query *query,
					const struct dp_question *question, struct qr_span group)
{
	struct dp_client *machine = query->fanout->request->gateway->machine;

	if (group.size_bytes != 0) {
		memcpy(query->cursor.name, group.data, group.size_bytes);
		query->cursor.slot = WIRE_CURSOR_UNBOUNDED;
	}
	return dp_client_ask_cursor(machine, question, &query->cursor) == QR_OK ? KAFKA_ASKED
										: KAFKA_LATER;
}

enum kafka_step kafka_fanout_ask_step(struct kafka_query *query, const struct dp_question *question,
				      struct wire_step step)
{
	struct dp_client *machine = query->fanout->request->gateway->machine;

	step.subject = WIRE_RELAYED_SUBJECT;
	return dp_client_ask_step(machine, question, &step) == QR_OK ? KAFKA_ASKED : KAFKA_LATER;
}
