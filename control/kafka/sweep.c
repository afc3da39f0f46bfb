/*
 * Runs the lanes of a sweep. All its memory is the request's.
 */
#include "control/kafka/sweep.h"

static void cancel(void *context)
{
	const struct kafka_sweep *sweep = context;

	for (uint32_t l = 0; l < KAFKA_LANES; l++)
		dp_client_cancel(sweep->request->gateway->client->machine, &sweep->lanes[l]);
}

struct kafka_sweep *kafka_sweep_create(struct kafka_request *request,
				       const struct kafka_sweep_plan *plan)
{
	struct kafka_sweep *sweep = kafka_pool_take(&request->pool, 1, sizeof(*sweep));

	if (request->state == NULL)
		request->state = sweep;
	sweep->request = request;
	sweep->plan = plan;
	kafka_request_on_abandon(request, cancel, sweep);
	return sweep;
}

void kafka_sweep_add(struct kafka_sweep *sweep, const struct quorate_partition *partition,
		     const void *in, void *out)
{
	struct kafka_item *item = kafka_pool_take(&sweep->request->pool, 1, sizeof(*item));

	*item = (struct kafka_item){
		sweep->waiting, partition->group, partition->replicas, partition->leader, in, out};
	sweep->waiting = item;
}

static void on_answer(void *context, const struct dp_answer *answer)
{
	struct kafka_lane *lane = context;

	lane->is_asked = false;
	if (answer->error == QR_OK)
		lane->item->leader = answer->from;
	if (lane->is_confirming && answer->error == QR_OK) {
		lane->is_confirming = false;
		lane->confirmed = answer->from;
	} else if (answer->error == QR_OUT_OF_RANGE && answer->from != lane->confirmed) {
		lane->is_confirming = true; /* a deposed leader knows an old end */
	} else if (lane->sweep->plan->take(lane, answer)) {
		lane->item = NULL;
	}
}

enum kafka_step kafka_sweep_confirm(struct kafka_lane *lane, const struct dp_question *question)
{
	struct dp_client *machine = lane->sweep->request->gateway->client->machine;

	lane->is_confirming = true;
	return dp_client_ask_tail(machine, question) == QR_OK ? KAFKA_ASKED : KAFKA_LATER;
}

static void ask(struct kafka_lane *lane)
{
	const struct kafka_sweep *sweep = lane->sweep;
	const struct dp_question question = {
		.group = lane->item->group,
		.replicas = lane->item->replicas,
		.node = lane->item->leader,
		.timeout_ns = dp_time_left(sweep->request->started_ns + sweep->plan->timeout_ns),
		.on_answer = on_answer,
		.context = lane,
	};
	enum kafka_step step = lane->is_confirming ? kafka_sweep_confirm(lane, &question)
						   : sweep->plan->ask(lane, &question);

	lane->is_asked = step == KAFKA_ASKED;
	if (step == KAFKA_FINISHED)
		lane->item = NULL;
}

bool kafka_sweep_run(struct kafka_sweep *sweep)
{
	bool is_finished = true;

	for (struct kafka_lane *lane = sweep->lanes; lane < sweep->lanes + KAFKA_LANES; lane++) {
		if (lane->item != NULL && !lane->is_asked)
			ask(lane);
		while (lane->item == NULL && sweep->waiting != NULL) {
			*lane = (struct kafka_lane){.sweep = sweep, .item = sweep->waiting};
			sweep->waiting = sweep->waiting->next;
			ask(lane);
		}
		is_finished &= lane->item == NULL;
	}
	return is_finished;
}

enum kafka_step kafka_sweep_ask_cursor(struct kafka_lane *lane, const struct dp_question *question,
				       struct qr_span group)
{
	struct dp_client *machine = lane->sweep->request->gateway->client->machine;

	if (group.size_bytes != 0)
		memcpy(lane->cursor.name, group.data, group.size_bytes);
	return dp_client_ask_cursor(machine, question, &lane->cursor) == QR_OK ? KAFKA_ASKED
									       : KAFKA_LATER;
}
