/*
 * A fanout asks the leaders of many partitions on behalf of one request, a few at a time.
 * A question for a partition that the gateway cannot reach fails at once, with QR_NO_QUORUM.
 */
#ifndef CTL_KAFKA_SERVER_FANOUT_H
#define CTL_KAFKA_SERVER_FANOUT_H

#include "control/gateway/server/request.h"

#define KAFKA_FANOUT_WIDTH 16u

/** One partition of a fanout, with the parts of the request and the response that concern it. */
struct kafka_item {
	struct kafka_item *next;
	struct dp_location location;
	const void *in;
	void *out;
};

/** An item whose questions are under way. The last members are zero when it begins. */
struct kafka_query {
	struct kafka_fanout *fanout;
	struct kafka_item *item; /* NULL: the query is free */
	bool is_asked;
	bool is_confirming; /* the next answer is that of TAIL, and only for the fanout */
	qr_node confirmed;  /* this node has shown that it leads */
	struct wire_cursor cursor;
	struct kafka_scan *scan;
};

enum kafka_step { KAFKA_ASKED, KAFKA_LATER, KAFKA_FINISHED };

struct kafka_fanout_plan {
	qr_ns timeout_ns; /* after it, every question fails at once */
	enum kafka_step (*ask)(struct kafka_query *query, const struct dp_question *question);
	/** Returns false if the item needs another step. */
	bool (*take)(struct kafka_query *query, const struct dp_answer *answer);
};

struct kafka_fanout {
	struct kafka_request *request;
	const struct kafka_fanout_plan *plan;
	struct kafka_item *waiting;
	struct kafka_query queries[KAFKA_FANOUT_WIDTH];
};

/** The fanout becomes the request's state, unless the request has one. */
struct kafka_fanout *kafka_fanout_create(struct kafka_request *request,
					 const struct kafka_fanout_plan *plan);
void kafka_fanout_add(struct kafka_fanout *fanout, const struct quorate_partition *partition,
		      const void *in, void *out);
/** Ask what can be asked now. Returns true when all items are finished. */
bool kafka_fanout_run(struct kafka_fanout *fanout);
/** Make a leader show that it leads. The query's next step then knows it as `confirmed`. */
enum kafka_step kafka_fanout_confirm(struct kafka_query *query, const struct dp_question *question);
/** Send the query's `cursor`, for a group whose name is valid or empty. */
enum kafka_step kafka_fanout_ask_cursor(struct kafka_query *query,
					const struct dp_question *question, struct qr_span group);
/** Send a transaction's step, as the relayed subject. */
enum kafka_step kafka_fanout_ask_step(struct kafka_query *query, const struct dp_question *question,
				      struct wire_step step);

#endif
