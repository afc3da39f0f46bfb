/*
 * A caller of a state machine: it submits commands and queries, and has no state. Pure.
 * quorate_machines.h says what it does, and docs/formats/machines.md how.
 *
 * The owner calls dp_caller_turn after the client has received, when `due_ns` has passed, and when
 * it finds no event; but not from a completion. It may read all fields.
 */
#ifndef DP_CLIENT_STATE_MACHINE_CALLER_H
#define DP_CLIENT_STATE_MACHINE_CALLER_H

#include "dataplane/client/protocol/route.h"
#include "dataplane/client/state_machine/appender.h"
#include "dataplane/client/state_machine/fifo.h"
#include "dataplane/client/state_machine/letters.h"
#include "dataplane/client/state_machine/trouble.h"

#define DP_CALLS_MAX 4096u /* without a result, of each kind */
#define DP_ANSWERERS_MAX 16u

struct dp_call {
	qr_offset offset; /* of a command that is stored; otherwise DP_NEVER */
	qr_ns deadline_ns;
	enum qr_error error; /* that has ended the command's session */
};

/** The commands, or the queries. Their results are taken in the order of their tickets. */
struct dp_calls {
	uint64_t issued, finished; /* tickets */
	struct dp_call *calls;	   /* by ticket */
	uint32_t average_bytes;	   /* of the results */

	/* the result of the oldest call */
	struct dp_result_piece partial; /* `at` counts the bytes that have come */
	uint8_t *bytes;
	qr_ns awaited_ns; /* since then; 0: it is not due yet */
	qr_ns repeat_ns;
	uint32_t repeat_count; /* after silences */
	bool has_gap;	       /* a later result has come first, and the caller has asked again */
	uint32_t lost_count;   /* answers that an instance no longer has it */

	struct dp_rtt rtt;
	qr_ns patience_ns;
};

struct dp_machine_caller {
	struct dp_machine_place place; /* of the commands */
	struct dp_mailbox mailbox;
	struct dp_appender appender;
	uint64_t session_first; /* the ticket of the appender's first command */
	qr_ns opening_ns;	/* a submit last waited for its session */
	uint32_t log_max_bytes; /* as for dp_producer_allow; the owner keeps it current */
	qr_ns due_ns;

	uint64_t answerers[DP_ANSWERERS_MAX];
	uint32_t answerer_count;
	uint64_t answerer; /* of the next calls */
	uint64_t reminded; /* the instance that was asked after the latest silence */
	uint64_t replaced; /* the answerer before such an instance took over */
	qr_ns replaced_ns;
	bool is_halted; /* no answerer can apply commands */
	bool may_query;
	qr_ns listed_ns;		  /* when the leader last named an answerer */
	qr_ns checked_ns;		  /* when a check-in last ended */
	qr_ns wanted_since_ns, wanted_ns; /* the program's first and latest attempts without one */

	struct dp_calls commands, queries;
	struct dp_fifo unanswered; /* the queries' bytes */
	struct dp_fifo events;
	struct quorate_event event;
	struct dp_trouble trouble; /* of that event, or of a refused call */
};

/** NULL when the arena only measures. @param command_max_bytes  as in dp_instance_config. */
struct dp_machine_caller *dp_caller_create(struct qr_arena *arena, struct dp_client *client,
					   uint32_t command_max_bytes, qr_ns timeout_ns);
/** Before any other call. */
void dp_caller_start(struct dp_machine_caller *caller, struct dp_machine_place place);
void dp_caller_remove(struct dp_machine_caller *caller);
void dp_caller_turn(struct dp_machine_caller *caller, qr_ns now_ns);

/* These are the calls of quorate_machines.h, without waiting. `trouble` has an error's cause. */

/** @param label  has only a command's kind, and its sender and sequence. */
QR_MUST_USE enum qr_error dp_caller_submit(struct dp_machine_caller *caller,
					   struct wire_label label, struct qr_span command,
					   qr_ns now_ns);
QR_MUST_USE enum qr_error dp_caller_query(struct dp_machine_caller *caller, struct qr_span query,
					  qr_ns now_ns);
/** With QR_OK, `event` is the next one. With an error, its data is the program's text, if any. */
QR_MUST_USE enum qr_error dp_caller_next(struct dp_machine_caller *caller);

/** True if the result of a later command waits behind the present event. */
static inline bool dp_caller_has_more(const struct dp_machine_caller *caller)
{
	return caller->event.kind == QUORATE_EVENT_RESULT &&
	       caller->event.ticket < caller->commands.finished;
}

#endif
