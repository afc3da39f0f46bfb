/*
 * Elections among a log's clients. CAMPAIGN ends the datagram of a TAIL, and the confirmed leader
 * extends its TAIL_REPLY by the holder of the lease. Byte tables: docs/formats/wire.md.
 *
 * A candidate numbers its attempts, and each attempt wins at most once in a row. So a repeated
 * CAMPAIGN renews the lease, and a delayed one never replaces a later attempt.
 */
#ifndef QR_WIRE_ELECTION_H
#define QR_WIRE_ELECTION_H

#include "consensus/base/cursor.h"
#include "consensus/wire/wire.h"

#define WIRE_CAMPAIGN 55
#define WIRE_ELECTION_CURSOR "@quorate.election" /* keeps the latest grant */
#define WIRE_MACHINE_CURSOR "@quorate.machine"	 /* marks a partition of a state machine */
#define WIRE_OUTPUTS_GROUP "quorate.outputs"	 /* has the offset of a state machine's outputs */
#define WIRE_ELECTION_LEASE_MIN_MS 50u
#define WIRE_ELECTION_LEASE_MAX_MS 600000u
#define WIRE_CANDIDATE_NAME_MAX 100

enum wire_campaign_op {
	WIRE_CAMPAIGN_NONE = 0, /* a plain TAIL */
	WIRE_CAMPAIGN_OBSERVE = 1,
	WIRE_CAMPAIGN_RUN = 2, /* take the lease if it is free, or renew it */
	WIRE_CAMPAIGN_RESIGN = 3,
};

/** OBSERVE has only zeros beside its `op`. */
struct wire_campaign {
	enum wire_campaign_op op;
	uint64_t candidate; /* drawn at random; not 0 */
	uint32_t attempt;
	uint32_t lease_ms;
	char name[WIRE_CANDIDATE_NAME_MAX + 1];
};

/** Without a holder, all fields but the first two are zero. */
struct wire_holder {
	bool is_present;  /* false: the reply answers a plain TAIL */
	uint32_t left_ms; /* until the lease ends; after that, until this candidate's turn */
	bool is_own;	  /* the request's attempt holds the lease, and has renewed it */
	qr_index epoch;	  /* of the partition's fence */
	uint32_t lease_ms;
	char name[WIRE_CANDIDATE_NAME_MAX + 1];
};

/** The latest grant of a lease, as the election's cursor stores it. */
struct wire_grant {
	struct wire_campaign winner; /* after a resignation, `op` is RESIGN */
	qr_index epoch;		     /* the index of the fence, without the base */
};

/**
 * The note of WIRE_OUTPUTS_GROUP, and of a claim to it. It counts the published outputs of the
 * record at the offset, before the transaction and after it. An empty note counts none.
 */
struct wire_output_counts {
	uint64_t from;
	uint64_t until;
};

/** A cursor's offset with its count. */
struct wire_output_position {
	qr_offset offset;
	uint64_t count;
};

static inline bool wire_output_is_before(struct wire_output_position one,
					 struct wire_output_position other)
{
	return one.offset < other.offset || (one.offset == other.offset && one.count < other.count);
}

/** The position that a cursor of this name has with that offset and note. */
struct wire_output_position wire_output_position_of(const char *name, qr_offset offset,
						    const struct qr_note *note);
struct qr_note wire_output_counts_note(struct wire_output_counts counts);
struct wire_output_counts wire_output_counts_of(const char *name, const struct qr_note *note);

static inline bool wire_is_election_cursor(const char *name)
{
	return strcmp(name, WIRE_ELECTION_CURSOR) == 0;
}

/** True for 1 to WIRE_CANDIDATE_NAME_MAX printable ASCII characters without spaces. */
bool wire_candidate_name_is_valid(struct qr_span name);

/** Writes nothing for WIRE_CAMPAIGN_NONE. */
void wire_put_campaign(struct qr_writer *writer, qr_group group,
		       const struct wire_campaign *campaign);
/** Consume the CAMPAIGN that ends a datagram, if there is one. Errors: QR_MALFORMED. */
QR_MUST_USE enum qr_error wire_next_campaign(struct qr_reader *rest,
					     struct wire_campaign *ret_campaign);
void wire_write_holder(struct qr_writer *writer, const struct wire_holder *holder);
struct wire_holder wire_read_holder(struct qr_reader *reader);

struct qr_note wire_grant_note(const struct wire_grant *grant);
/** All zeros if the cursor holds no grant. */
struct wire_grant wire_grant_of(const struct qr_cursor *cursor);

#endif
