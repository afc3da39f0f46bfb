/*
 * A task is the part of a request that needs the control daemon, usually for one topic. Its handler
 * checks it against the gateway's tables, and queues it. A worker and its helper threads then
 * perform the request's tasks. Only their calls to the daemon overlap, so tasks need no locks. The
 * response waits until the gateway's index of topics shows their effects.
 */
#ifndef CTL_KAFKA_ADMIN_TASKS_H
#define CTL_KAFKA_ADMIN_TASKS_H

#include "control/gateway/server/security/rights.h"

#include <jansson.h>
#include <pthread.h>

struct kafka_task {
	struct kafka_request *request;
	void (*perform)(struct kafka_task *task); /* runs in the worker */
	bool is_dry_run;
	bool is_of_cluster; /* it concerns no single topic */
	int16_t invalid;    /* the error if the daemon refuses an argument; 0: INVALID_CONFIG */
	const void *in;	    /* the task's parts of the messages */
	void *out;
	int16_t *error;
	struct qr_span *message; /* NULL: the response has none, so the gateway prints it */

	char log[QR_NAME_MAX + 1]; /* a valid name, and so safe in a path */
	qr_group group;		   /* of the log's partition 0 */
	int32_t partition;	   /* if the task concerns only one */
	qr_nodes nodes;		   /* for new partitions; 0: any */
	int32_t replicas;	   /* of a new topic, if the client has named their number */
	bool lacks_nodes;	   /* the cluster has enough nodes, but some do not answer */
	bool may_stall; /* its topic has an offline partition, so the other tasks go first */

	/* What the index must show. `perform` sets them. */
	uint32_t awaited_partitions;
	bool awaits_deletion;
	struct kafka_task *next;
};

/** A task whose `result` in the response has an error and a message. */
#define KAFKA_TASK(of, function, result)                                                           \
	((struct kafka_task){.request = (of),                                                      \
			     .perform = (function),                                                \
			     .out = (result),                                                      \
			     .error = &(result)->error,                                            \
			     .message = &(result)->message})

/** The state of a request with tasks. */
struct kafka_tasks {
	struct dp_lookup_state lookup;
	bool is_looking; /* kafka_tasks_begin waits for the index of topics */
	bool has_looked;
	bool is_current; /* the index is newer than the request */
	struct kafka_task *first;
	struct kafka_task *unstarted;
	pthread_mutex_t lock; /* held by the thread that uses the request */
	uint32_t count;
	struct kafka_outcome outcome; /* of a task that serves many results */
	void *context;		      /* what the handler has prepared for that task */
	qr_ns start_ns;		      /* the request's age after which no task starts */
	qr_ns performed_ns;	      /* 0: the worker has not ended */
	qr_ns lookup_ns;	      /* when the next lookup is due */
};

/* ---- in the handler ---- */

static inline struct kafka_tasks *kafka_tasks_of(struct kafka_request *request)
{
	return kafka_request_state(request, sizeof(struct kafka_tasks));
}

/** Renew the index of topics. Returns true only once: when the handler should queue its tasks. */
bool kafka_tasks_begin(struct kafka_request *request);
/**
 * Check the right, and set the task's log. The gateways' own logs can only be described. Returns
 * NULL after it has failed the task.
 */
const struct kafka_topic *kafka_task_find(struct kafka_task *task, enum seal_right right,
					  struct qr_span name);
/** Queue a copy, unless the task has failed. Fails it if it is a duplicate, or one too many. */
void kafka_task_queue(struct kafka_task *task);
/** Returns true when all tasks have ended. */
bool kafka_tasks_run(struct kafka_request *request);
/** Run the whole request as one task. Returns true when that task has ended. */
bool kafka_tasks_run_one(struct kafka_task task);
/** Queue the creation of a topic with the defaults, if the subject may create it. In logs.c. */
void kafka_tasks_create_topic(struct kafka_request *request, struct qr_span name);

/* ---- in the handler or the worker ---- */

/** A copy of a task that reports its failure in another `result`. */
#define KAFKA_SUBTASK(task, result)                                                                \
	((struct kafka_task){.request = (task)->request,                                           \
			     .is_of_cluster = true,                                                \
			     .invalid = (task)->invalid,                                           \
			     .error = &(result)->error,                                            \
			     .message = &(result)->message})
/** Give a result the error and the message of `outcome`, unless it has an error of its own. */
#define KAFKA_INHERIT(result, outcome)                                                             \
	((result)->error == KAFKA_OK ? (void)((result)->error = (outcome)->error,                  \
					      (result)->message = (outcome)->message)              \
				     : (void)0)

/** In ascending order. In replicas.c. */
void kafka_list_nodes(struct kafka_request *request, qr_nodes nodes, struct kafka_number_list *out);
/** Set the error and its message, which may quote a client's bytes. Returns false. */
__attribute__((format(printf, 3, 4))) bool kafka_task_fail(struct kafka_task *task, int16_t error,
							   const char *format, ...);
/** The arguments of "%.*s" for a client's text, cut to a length that suits a message. */
#define KAFKA_QUOTE(span)                                                                          \
	(int)qr_earlier((span).size_bytes, 80), (span).data != NULL ? (const char *)(span).data : ""

/* ---- in the worker ---- */

/** Ask the daemon, at a path. Returns its answer, to release; NULL after it has failed the task. */
__attribute__((format(printf, 4, 5))) json_t *kafka_task_ask(struct kafka_task *task,
							     const char *method, const json_t *body,
							     const char *format, ...);
/** Likewise, an object that holds each log of the API under its name. */
json_t *kafka_task_list_logs(struct kafka_task *task);

#endif
