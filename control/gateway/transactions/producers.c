/*
 * Answers DescribeProducers and WriteTxnMarkers. A partition lists its parts of transactions, but
 * only a part's home knows the producer. So a search asks the partition and the homes in turn.
 *
 * A marker never ends a part by itself. It aborts the transaction at its home, as a timeout does,
 * and the nodes' resolvers then abort all parts. That is one write, so a crash tears nothing.
 */
#include "control/gateway/server/fanout.h"
#include "control/gateway/server/security/rights.h"
#include "control/gateway/transactions/transaction.h"
#include "control/shared/base/complain.h"
#include "control/shared/cluster/history.h"

#include <inttypes.h>

#define TIMEOUT_NS (10 * QR_SECOND)

/** The search of one partition, which is the `out` of its item. */
struct search {
	struct dp_location partition;
	int16_t *error;
	struct kafka_active_producer_list *producers; /* of DescribeProducers */
	const struct kafka_marker *marker;	      /* of WriteTxnMarkers */

	enum wire_step_op op;	       /* LIST goes to the partition, the others to `id.home` */
	struct wire_transaction_id id; /* of the part that the partition has listed last */
	struct kafka_active_producer found; /* what is known of that part */
	uint64_t memo;			    /* that its home remembers after an abort */
};

static enum kafka_step ask(struct kafka_query *query, const struct dp_question *question)
{
	const struct search *search = query->item->out;
	struct wire_step step = {.op = search->op, .id = search->id};

	QR_ASSERT(step.op == WIRE_STEP_LIST || question->group == step.id.home);
	if (step.op == WIRE_STEP_LIST)
		step.id.home = 0; /* the parts of all homes */
	return kafka_fanout_ask_step(query, question, step);
}

/** Choose the search's next step. Returns false, which tells the fanout to ask again. */
static bool proceed(struct kafka_query *query, enum wire_step_op op)
{
	struct search *search = query->item->out;

	search->op = op;
	query->item->location = op == WIRE_STEP_LIST
					? search->partition
					: (struct dp_location){.group = search->id.home};
	return false;
}

static void add_producer(struct kafka_pool *pool, struct kafka_active_producer_list *list,
			 const struct kafka_active_producer *producer)
{
	if ((list->count & (list->count - 1)) == 0) { /* the room doubles at each power of two */
		const struct kafka_active_producer *old = list->at;

		list->at = kafka_pool_take(pool, 2 * (size_t)list->count + 1, sizeof(*old));
		for (uint32_t p = 0; p < list->count; p++)
			list->at[p] = old[p];
	}
	list->at[list->count++] = *producer;
}

static bool take_part(struct kafka_query *query, const struct wire_step_reply *part)
{
	struct search *search = query->item->out;

	if (part->number == 0)
		return true;
	search->partition = query->item->location; /* it now names the leader */
	search->id =
		(struct wire_transaction_id){(qr_group)part->memo, part->transactor, part->number};
	search->found.first_offset = (int64_t)part->tag;
	search->found.time_ms = (int64_t)(part->time_ns / QR_MS);
	return proceed(query,
		       part->state == WIRE_TRANSACTION_COMMITTED ? WIRE_STEP_LIST : WIRE_STEP_LOOK);
}

static bool take_home(struct kafka_query *query, const struct wire_step_reply *home)
{
	const struct kafka_producer producer = kafka_memo_producer(home->memo);
	struct search *search = query->item->out;

	if (home->number == 0) /* the transaction has ended, and the resolvers will end the part */
		return proceed(query, WIRE_STEP_LIST);
	search->found.id = producer.id;
	search->found.epoch = producer.epoch;
	search->memo = home->memo;
	if (search->marker == NULL) {
		add_producer(&query->fanout->request->pool, search->producers, &search->found);
	} else if (producer.id == search->marker->producer) {
		if (producer.epoch == search->marker->epoch)
			return proceed(query, WIRE_STEP_ABORT);
		*search->error = KAFKA_INVALID_PRODUCER_EPOCH;
	}
	return proceed(query, WIRE_STEP_LIST);
}

/* A home ignores the abort of a transaction that has committed. */
static bool take_verdict(struct kafka_query *query, const struct wire_step_reply *home)
{
	const char *subject = kafka_subject(query->fanout->request);
	const struct search *search = query->item->out;
	bool is_aborted = home->number == 0 && home->memo == search->memo;

	*search->error = is_aborted ? KAFKA_OK : KAFKA_INVALID_TXN_STATE;
	if (is_aborted) {
		kafka_audit_change(query->fanout->request, KAFKA_AUDIT_ABORT,
				   search->partition.group, (struct qr_span){0});
		ctl_complain("%s has aborted the transaction of producer %" PRId64,
			     subject[0] != '\0' ? subject : "a client", search->found.id);
	}
	return true;
}

static bool take(struct kafka_query *query, const struct dp_answer *answer)
{
	const struct search *search = query->item->out;

	if (answer->is_deleted && search->op == WIRE_STEP_LOOK)
		return proceed(query, WIRE_STEP_LIST); /* that has aborted the transaction */
	if (answer->error != QR_OK) { /* Java's admin client retries after these errors */
		*search->error = answer->error == QR_UNKNOWN_GROUP && search->op == WIRE_STEP_LIST
					 ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
					 : KAFKA_NOT_LEADER_OR_FOLLOWER;
		return true;
	}
	if (search->op == WIRE_STEP_LIST)
		return take_part(query, &answer->step);
	return search->op == WIRE_STEP_LOOK ? take_home(query, &answer->step)
					    : take_verdict(query, &answer->step);
}

static const struct kafka_fanout_plan plan = {TIMEOUT_NS, ask, take};

/** Queue the search that `wanted` describes, or set its error. */
static void add_search(struct kafka_request *request, struct qr_span topic, int32_t index,
		       const struct search *wanted)
{
	const struct quorate_partition *partition =
		kafka_topic_partition(kafka_topics_find(&request->gateway->topics, topic), index);
	struct search *search;

	if (!kafka_may(request, wanted->marker != NULL ? KAFKA_DESCRIBE : SEAL_READ, topic)) {
		*wanted->error = KAFKA_TOPIC_AUTHORIZATION_FAILED;
	} else if (partition == NULL) {
		*wanted->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
	} else if (!ctl_history_is_known()) { /* producers' ids depend on the history */
		*wanted->error = KAFKA_NOT_LEADER_OR_FOLLOWER;
	} else {
		search = kafka_pool_take(&request->pool, 1, sizeof(*search));
		*search = *wanted;
		search->partition = dp_location_of(partition);
		search->op = WIRE_STEP_LIST;
		search->id.number = WIRE_ANY_NUMBER;
		kafka_fanout_add(request->state, partition, NULL, search);
	}
}

bool kafka_describe_producers(struct kafka_request *request,
			      struct kafka_describe_producers_request *in,
			      struct kafka_describe_producers_response *out)
{
	if (request->state != NULL)
		return kafka_fanout_run(request->state);
	if (kafka_request_awaits_any(request, &in->topics))
		return false;
	(void)kafka_fanout_create(request, &plan);
	KAFKA_LIST_TAKE(&request->pool, &out->topics, in->topics.count);
	for (uint32_t t = 0; t < in->topics.count; t++) {
		const struct kafka_wanted_topic *wanted = &in->topics.at[t];
		struct kafka_topic_producers *topic = &out->topics.at[t];

		topic->name = wanted->name;
		KAFKA_LIST_TAKE(&request->pool, &topic->partitions, wanted->partitions.count);
		for (uint32_t p = 0; p < wanted->partitions.count; p++) {
			struct kafka_partition_producers *result = &topic->partitions.at[p];

			result->index = wanted->partitions.at[p].value;
			add_search(request, topic->name, result->index,
				   &(struct search){.error = &result->error,
						    .producers = &result->producers});
		}
	}
	return kafka_fanout_run(request->state);
}

/* ---- markers ---- */

static void add_marker(struct kafka_request *request, const struct kafka_marker *marker,
		       struct kafka_written_marker *out)
{
	/* The transaction may be another subject's, and may span any logs. */
	bool may = kafka_may(request, SEAL_ADMIN, kafka_text(KAFKA_HOMES_LOG));

	out->producer = marker->producer;
	KAFKA_LIST_TAKE(&request->pool, &out->topics, marker->topics.count);
	for (uint32_t t = 0; t < marker->topics.count; t++) {
		struct kafka_committed_topic *topic = &out->topics.at[t];

		kafka_results_init(request, &marker->topics.at[t],
				   may ? KAFKA_INVALID_REQUEST : KAFKA_CLUSTER_AUTHORIZATION_FAILED,
				   topic);
		for (uint32_t p = 0; may && marker->commits == 0 && p < topic->partitions.count;
		     p++) {
			struct kafka_committed_partition *result = &topic->partitions.at[p];

			result->error = KAFKA_INVALID_TXN_STATE; /* until the search finds a part */
			add_search(request, topic->name, result->index,
				   &(struct search){.error = &result->error, .marker = marker});
		}
	}
}

bool kafka_write_txn_markers(struct kafka_request *request,
			     struct kafka_write_txn_markers_request *in,
			     struct kafka_write_txn_markers_response *out)
{
	if (request->state == NULL) {
		(void)kafka_fanout_create(request, &plan);
		KAFKA_LIST_TAKE(&request->pool, &out->markers, in->markers.count);
		for (uint32_t m = 0; m < in->markers.count; m++)
			add_marker(request, &in->markers.at[m], &out->markers.at[m]);
	}
	if (!kafka_fanout_run(request->state))
		return false;
	/* After one partition's search has aborted the transaction, the others find nothing. */
	for (uint32_t m = 0; m < out->markers.count; m++) {
		if (kafka_results_replace(&out->markers.at[m].topics, KAFKA_OK, KAFKA_OK)) {
			(void)kafka_results_replace(&out->markers.at[m].topics,
						    KAFKA_INVALID_TXN_STATE, KAFKA_OK);
		}
	}
	return true;
}
