/*
 * A sweep asks the leaders of many partitions on behalf of one request, a few at a time.
 */
#ifndef CTL_KAFKA_SWEEP_H
#define CTL_KAFKA_SWEEP_H

#include "control/kafka/request.h"

#define KAFKA_LANES 16u

/** One partition of a sweep, with the parts of the request and the response that concern it. */
struct kafka_item {
	struct kafka_item *next;
	qr_group group;
	qr_nodes replicas;
	qr_node leader;
	const void *in;
	void *out;
};

/** An item whose questions are under way. The last members are zero when it begins. */
struct kafka_lane {
	struct kafka_sweep *sweep;
	struct kafka_item *item; /* NULL: the lane is free */
	bool is_asked;
	bool is_confirming; /* the next answer is that of TAIL, and only for the sweep */
	qr_node confirmed;  /* this node has shown that it leads */
	struct wire_cursor cursor;
	struct kafka_scan *scan;
};

enum kafka_step { KAFKA_ASKED, KAFKA_LATER, KAFKA_FINISHED };

struct kafka_sweep_plan {
	qr_ns timeout_ns; /* after it, every question fails at once */
	enum kafka_step (*ask)(struct kafka_lane *lane, const struct dp_question *question);
	/** Returns false if the item needs another step. */
	bool (*take)(struct kafka_lane *lane, const struct dp_answer *answer);
};

struct kafka_sweep {
	struct kafka_request *request;
	const struct kafka_sweep_plan *plan;
	struct kafka_item *waiting;
	struct kafka_lane lanes[KAFKA_LANES];
};

/** The sweep becomes the request's state, unless the request has one. */
struct kafka_sweep *kafka_sweep_create(struct kafka_request *request,
				       const struct kafka_sweep_plan *plan);
void kafka_sweep_add(struct kafka_sweep *sweep, const struct quorate_partition *partition,
		     const void *in, void *out);
/** Ask what can be asked now. Returns true when all items are finished. */
bool kafka_sweep_run(struct kafka_sweep *sweep);
/** Make a leader show that it leads. The lane's next step then knows it as `confirmed`. */
enum kafka_step kafka_sweep_confirm(struct kafka_lane *lane, const struct dp_question *question);
/** Send the lane's `cursor`, for a group whose name is valid or empty. */
enum kafka_step kafka_sweep_ask_cursor(struct kafka_lane *lane, const struct dp_question *question,
				       struct qr_span group);

#endif
