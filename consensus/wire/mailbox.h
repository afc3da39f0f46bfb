/*
 * How the instances and the callers of a state machine reach each other. Each checks in at the
 * leader of the commands' partition, which lists the instances and forwards letters. The leader
 * stores nothing, and a letter may be lost. Byte tables: docs/formats/wire.md.
 */
#ifndef QR_WIRE_MAILBOX_H
#define QR_WIRE_MAILBOX_H

#include "consensus/wire/election.h"

#define WIRE_CHECK_IN_MS 200u	   /* between two check-ins of an instance */
#define WIRE_SILENCE_MS 1000u	   /* without a check-in, after which an instance is not listed */
#define WIRE_PRESENCES_BYTES 1080u /* in one reply */
#define WIRE_LETTER_BYTES 1108u	   /* of a body */

enum wire_instance_state {
	WIRE_INSTANCE_SERVING = 1,
	WIRE_INSTANCE_CATCHING_UP,
	WIRE_INSTANCE_SAVING,
	WIRE_INSTANCE_HALTED,  /* it has failed, or disputes a digest, and waits for a decision */
	WIRE_INSTANCE_STUCK,   /* its program takes no events */
	WIRE_INSTANCE_BLOCKED, /* by unpublished outputs */
	WIRE_INSTANCE_LEFT,    /* it is no longer listed */
};

/** What a leader makes of its list. */
enum wire_machine_health {
	WIRE_MACHINE_WELL,	 /* or the partition has no machine's commands */
	WIRE_MACHINE_HALTED,	 /* no instance can apply commands */
	WIRE_MACHINE_UNATTENDED, /* an instance is needed, and none checks in */
};

/** What an instance reports of itself. */
struct wire_presence {
	uint64_t id; /* of its mailbox; 0: there is no report */
	enum wire_instance_state state;
	bool is_elected;
	bool answers; /* callers may choose it */
	qr_offset applied;
	uint32_t version; /* of the program's code */
	uint32_t version_min;
	uint32_t version_max;
	char name[WIRE_CANDIDATE_NAME_MAX + 1];
};

struct wire_check_in {
	uint64_t request;
	uint64_t caller; /* a caller's mailbox, which gets only the instances that answer; or 0 */
	uint64_t first;	 /* list the instances from this id on */
	struct wire_presence presence;
};

struct wire_check_in_reply {
	uint64_t request;
	enum qr_error status;
	qr_node leader;
	bool is_settled;   /* the node has led for long enough to know all live instances */
	bool may_query;	   /* by the client's rights; a letter gets no refusal */
	qr_offset end;	   /* of the partition */
	qr_offset applied; /* the most that an answering instance has reported, even a dead one */
	uint64_t last;	   /* the page covers the ids up to this one */
	struct qr_span presences; /* in the order of their ids, for wire_next_presence */
};

enum wire_letter_kind {
	WIRE_LETTER_RESULTS = 1, /* to a caller */
	WIRE_LETTER_REMINDER,	 /* to an instance, of results that have not arrived */
	WIRE_LETTER_QUERIES,	 /* to an instance */
};

struct wire_letter {
	uint64_t to;
	uint64_t from;
	enum wire_letter_kind kind;
	struct qr_span body; /* only the two ends read it */
};

#define WIRE_LETTER_HEADER_BYTES (WIRE_MESSAGE_HEADER_BYTES + 8 + 8 + 1)

void wire_put_check_in(struct qr_writer *writer, qr_group group,
		       const struct wire_check_in *check_in);
QR_MUST_USE enum qr_error wire_get_check_in(const struct wire_message *message,
					    struct wire_check_in *ret_check_in);
void wire_put_check_in_reply(struct qr_writer *writer, qr_group group,
			     const struct wire_check_in_reply *reply);
QR_MUST_USE enum qr_error wire_get_check_in_reply(const struct wire_message *message,
						  struct wire_check_in_reply *ret_reply);
void wire_write_presence(struct qr_writer *writer, const struct wire_presence *presence);
/** Returns false at the end of the page, or after marking the reader as failed. */
bool wire_next_presence(struct qr_reader *page, struct wire_presence *ret_presence);
void wire_put_letter(struct qr_writer *writer, qr_group group, const struct wire_letter *letter);
QR_MUST_USE enum qr_error wire_get_letter(const struct wire_message *message,
					  struct wire_letter *ret_letter);

#endif
