/*
 * What a machine's control records decide: its program, its members, its version, the steps that
 * it skips, and disputes of digests. The rules are a function of the log alone, so all instances
 * reach the same decisions at the same records, whatever their programs do. Pure. Byte tables:
 * docs/formats/machines.md.
 *
 * A *step* is one call of the program. The timer before a record has the number 2 * offset, and the
 * record itself the next one.
 *
 * An instance takes steps only while it is a member. So nobody has seen the effect of a step if
 * every member that could have taken it has reported a failure. Only then is the step skipped,
 * unless an operator waives the reports of the members that have departed.
 */
#ifndef DP_CLIENT_STATE_MACHINE_RULES_H
#define DP_CLIENT_STATE_MACHINE_RULES_H

#include "consensus/base/arena.h"
#include "dataplane/client/state_machine/format.h"

#define DP_RULES_MEMBERS 1024u
#define DP_RULES_OUTVOTED 8u
#define DP_CAUSE_BYTES 200u  /* of a failure's text, with its NUL */
#define DP_PROGRAM_BYTES 64u /* of a program's name, with its NUL */
#define DP_ROLL_BYTES (WIRE_CONTROL_REST_BYTES - DP_PROGRAM_BYTES)
#define DP_LIVE UINT64_MAX
#define DP_NO_STEP UINT64_MAX

#define DP_CONTROL_IS_NEW 1u /* a flag: no instance of any release has applied a record yet */
#define DP_CONTROL_VOTES 2u  /* a flag: the member counts in every dispute */

static inline uint64_t dp_timer_step(qr_offset offset)
{
	return 2 * offset;
}

static inline uint64_t dp_record_step(qr_offset offset)
{
	return 2 * offset + 1;
}

/** The value of a control record. An operation ignores the fields that it does not use. */
struct dp_control {
	enum wire_machine_op op;
	uint8_t flags;
	uint32_t attempt; /* JOIN, LEAVE */
	uint64_t passed; /* the author's first unfinished step; for FAIL, the one that has failed */
	/*
	 * JOIN: the lowest and the highest version. LEAVE: the first step that the member has not
	 * begun. VOTE: an offset, and the digest after it. SKIP: a step. SWITCH: a version.
	 * KEEP: nanoseconds.
	 */
	uint64_t first, second;
	/*
	 * ROLL: a range's first and last id, and its live ids. JOIN: a program's name and a NUL,
	 * and then the same. FAIL: text. VOTE: an id.
	 */
	struct qr_span rest;
};

struct dp_vote {
	uint64_t step; /* of the record; DP_NO_STEP: there is no vote */
	uint64_t digest;
};

struct dp_rules_member {
	uint64_t id;
	uint64_t until;	 /* it has taken no step from this one on; or DP_LIVE */
	uint64_t failed; /* the step of its latest report, or DP_NO_STEP */
	struct dp_vote vote;
	uint32_t attempt;
	uint32_t version_min, version_max;
	bool votes;
};

struct dp_rules {
	bool has_begun;	   /* the log has a control record */
	bool awaits_first; /* the machine is new, and takes its first member's highest version */
	/* Snapshots need neither of the next two. */
	qr_offset begun_at; /* version 2 of the format applies from here on */
	uint32_t first_version;

	uint64_t passed;      /* all earlier steps were taken somewhere, or are skipped */
	uint64_t doubt_until; /* an instance that is not listed may have taken the earlier steps */
	uint64_t failed;      /* the step of the latest report, or DP_NO_STEP */
	uint64_t waived;      /* the step that an operator wants skipped, or DP_NO_STEP */
	char cause[DP_CAUSE_BYTES];

	char program[DP_PROGRAM_BYTES];	    /* the first name in a JOIN; or empty */
	uint32_t version, previous_version; /* of the program */
	uint64_t switched;		    /* the step of the latest switch, or DP_NO_STEP */
	uint64_t keep_ns;		    /* for which the commands outlast their snapshots */

	struct dp_vote dispute;		      /* the latest vote, */
	uint64_t accused;		      /* and the member whose digest it contradicts */
	uint64_t outvoted[DP_RULES_OUTVOTED]; /* the latest first */

	uint32_t count;
	struct dp_rules_member *members; /* DP_RULES_MEMBERS */
};

/** What one record has decided. */
struct dp_ruling {
	uint64_t skipped;   /* a step, or DP_NO_STEP. The rules have its cause */
	bool is_switched;   /* at this record, to the version that the rules now have */
	struct dp_vote won; /* its step is DP_NO_STEP unless a dispute has ended */
};

/** Returns a span of `ret_bytes`. */
struct qr_span
dp_control_encode(const struct dp_control *control,
		  uint8_t ret_bytes[WIRE_CONTROL_FIELDS_BYTES + WIRE_CONTROL_REST_BYTES]);
/** Errors: QR_UNSUPPORTED  a later release has written the record. */
QR_MUST_USE enum qr_error dp_control_decode(struct qr_span value, struct dp_control *ret_control);

void dp_rules_init(struct dp_rules *rules, struct qr_arena *arena);
/** Return to the state before the first control record. */
void dp_rules_clear(struct dp_rules *rules);
struct dp_ruling dp_rules_apply(struct dp_rules *rules, qr_offset offset, uint64_t author,
				const struct dp_control *control);
/** NULL: the instance has never joined, or has departed and no longer matters. */
struct dp_rules_member *dp_rules_find(const struct dp_rules *rules, uint64_t id);
/** True if a roll with these bytes would remove a member. */
bool dp_rules_has_absent(const struct dp_rules *rules, struct qr_span roll);
/** True if both have names, and neither is the other's beginning before a dot. Case is ignored. */
bool dp_rules_is_other_program(const struct dp_rules *rules, const char *program);
/** True if most members have contradicted this one, so that its digests do not count. */
bool dp_rules_is_outvoted(const struct dp_rules *rules, uint64_t id);

/** True if no instance has passed this step, and it is not DP_NO_STEP. */
static inline bool dp_rules_is_open(const struct dp_rules *rules, uint64_t step)
{
	return step != DP_NO_STEP && step >= rules->passed;
}

/** Write the rules into a snapshot's head. */
void dp_rules_write(const struct dp_rules *rules, struct qr_writer *writer);
/** Errors: QR_AGAIN  the bytes are incomplete; QR_UNSUPPORTED. The rules are then undefined. */
QR_MUST_USE enum qr_error dp_rules_read(struct dp_rules *rules, struct qr_reader *reader);

#endif
