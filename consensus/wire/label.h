/*
 * The label that an instance of a state machine gives its records: their first header. Instances
 * read labels, and leaders check them. Byte table: docs/formats/machines.md. Pure.
 */
#ifndef QR_WIRE_LABEL_H
#define QR_WIRE_LABEL_H

#include "consensus/wire/record.h"

#define WIRE_LABEL_NAME "quorate.sm"
#define WIRE_LABEL_MAX_BYTES (1 + 8 + 16 + 8 + 4 + 4)
#define WIRE_COMMAND_MAX_BYTES (1u << 20) /* the largest value that an instance applies */
#define WIRE_DIGEST_PAIR_BYTES 16u	  /* an offset and a digest */

#define WIRE_MACHINE_COMMANDS 1 /* the partitions of a machine's log */
#define WIRE_MACHINE_SNAPSHOTS 2

enum wire_label_kind {
	WIRE_LABEL_COMMAND = 1,
	WIRE_LABEL_SENT = 2,	  /* a command with a sender */
	WIRE_LABEL_TICK = 3,	  /* only moves the time */
	WIRE_LABEL_DIGESTS = 4,	  /* the value has pairs of an offset and a digest */
	WIRE_LABEL_CONTROL = 5,	  /* changes the machine's rules; the value begins with an op */
	WIRE_LABEL_CALL = 6,	  /* a caller's command */
	WIRE_LABEL_SENT_CALL = 7, /* likewise, with a sender */
};

/** A later release announces new kinds of labels with a new op, which ends earlier readers. */
enum wire_machine_op {
	/* by instances */
	WIRE_MACHINE_JOIN = 1,
	WIRE_MACHINE_LEAVE,
	WIRE_MACHINE_ROLL, /* lists the live instances, and so removes the others */
	WIRE_MACHINE_FAIL,
	WIRE_MACHINE_PROGRESS,
	WIRE_MACHINE_VOTE,
	/* by operators */
	WIRE_MACHINE_CREATE,
	WIRE_MACHINE_SKIP,
	WIRE_MACHINE_SWITCH,
	WIRE_MACHINE_KEEP,
	WIRE_MACHINE_SAVE,
};

#define WIRE_CONTROL_FIELDS_BYTES (1 + 1 + 4 + 3 * 8)
#define WIRE_CONTROL_REST_BYTES 384u /* at most, after the fields */

/** @param value  of a control record. */
static inline bool wire_machine_op_is_known(struct qr_span value)
{
	return value.size_bytes >= WIRE_CONTROL_FIELDS_BYTES &&
	       value.size_bytes <= WIRE_CONTROL_FIELDS_BYTES + WIRE_CONTROL_REST_BYTES &&
	       value.data[0] >= WIRE_MACHINE_JOIN && value.data[0] <= WIRE_MACHINE_SAVE;
}

struct wire_sender_id {
	uint64_t words[2]; /* a hash of the sender's name */
};

struct wire_label {
	enum wire_label_kind kind;
	uint64_t author; /* 0: another writer has appended the record. A call has its mailbox */
	struct wire_sender_id sender;
	uint64_t sequence;
	uint32_t ticket;   /* of a call, */
	uint32_t answerer; /* and the low bits of the id of the instance that sends its result */
};

static inline bool wire_label_has_sender(const struct wire_label *label)
{
	return label->kind == WIRE_LABEL_SENT || label->kind == WIRE_LABEL_SENT_CALL;
}

static inline bool wire_label_is_call(const struct wire_label *label)
{
	return label->kind >= WIRE_LABEL_CALL;
}

static inline bool wire_label_is_command(const struct wire_label *label)
{
	return label->kind <= WIRE_LABEL_SENT || wire_label_is_call(label);
}

/** Returns a span of `ret_bytes`. */
struct qr_span wire_label_encode(const struct wire_label *label,
				 uint8_t ret_bytes[WIRE_LABEL_MAX_BYTES]);
/** A record without a label is a command. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error wire_label_decode(const struct wire_record *record,
					    struct wire_label *ret_label);
/**
 * Check a record's size, its label, and that its value fits the label's kind.
 * Errors: QR_CONFIG.
 */
QR_MUST_USE enum qr_error wire_machine_check(const struct wire_record *record,
					     struct wire_label *ret_label);

#endif
