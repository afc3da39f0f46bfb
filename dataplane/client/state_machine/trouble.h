/* An error of a state machine's instance or caller, with what the message needs to explain it. */
#ifndef DP_CLIENT_STATE_MACHINE_TROUBLE_H
#define DP_CLIENT_STATE_MACHINE_TROUBLE_H

#include "consensus/base/error.h"
#include "consensus/base/types.h"

/** What was under way. */
enum dp_activity {
	DP_OPENING,
	DP_READING,
	DP_SKIPPING,	  /* a record that is no command */
	DP_IDENTIFYING,	  /* the program, by its name */
	DP_CHECKING,	  /* digests */
	DP_CHECKING_LOAD, /* by the snapshot's digest */
	DP_LOADING,
	DP_JOINING,
	DP_CHECKING_IN,
	DP_SUBMITTING,
	DP_DEDUPLICATING, /* a command with a sender */
	DP_FAILING,	  /* a command, in the program */
	DP_HALTING,	  /* until a failure is decided */
	DP_UNDOING,	  /* a step that the machine skips */
	DP_DISPUTING,	  /* a digest */
	DP_SWITCHING,	  /* the program's version */
	DP_SYNCING,
	DP_ELECTING,
	DP_CLAIMING, /* the outputs' cursor */
	DP_PUBLISHING,
	DP_STALLING, /* the outbox is full */
	DP_SAVING,
	DP_WITHHOLDING, /* a snapshot, because its state may not be the machine's */
	DP_TRIMMING,
	/* Only callers have the rest. */
	DP_FINDING_INSTANCE,
	DP_AWAITING_RESULT,
	DP_CALLING, /* An instance has sent the error as a command's result. */
	DP_QUERYING,
	DP_ACTIVITIES
};

struct dp_trouble {
	enum qr_error error;
	enum dp_activity activity;
	qr_offset offset; /* in the commands' partition */
};

#endif
