/*
 * Requests to a control log that somebody draws: from a generator of random numbers, or from the
 * bytes of a fuzzer. Names, ids and nodes come from small sets, so that requests get into each
 * other's way. Each is a value, for a model to judge, and a text, for the state to apply.
 */
#ifndef TESTS_CONTROL_REQUESTS_H
#define TESTS_CONTROL_REQUESTS_H

#include "consensus/base/codec.h"
#include "consensus/base/prng.h"
#include "control/daemon/state/state.h"

enum control_request_type {
	CONTROL_LOG_CREATE,
	CONTROL_LOG_ALTER,
	CONTROL_LOG_DELETE,
	CONTROL_GROUP_HOST,
	CONTROL_NODE_DRAIN,
	CONTROL_NODE_RESUME,
	CONTROL_MEMBER_CHANGE,
	CONTROL_OPERATION_STEP,
	CONTROL_OPERATION_END,
	CONTROL_OPERATION_CANCEL,
	CONTROL_BALANCE,
	CONTROL_LOG_ADOPT,
	CONTROL_REQUEST_TYPES,
};

struct control_request {
	enum control_request_type type;
	char id[CTL_STATE_ID_MAX + 1];
	char name[16]; /* of a log */
	qr_node node;
	uint64_t subject; /* a group, an operation, or how far a log's first group is above 65536 */
	uint32_t partitions;
	uint64_t amount; /* retention, progress, result: whatever the type has */
	bool wrong;	 /* an argument that no state accepts */
	bool turned;	 /* the keys come in another order */
};

/** One of the two is there. */
struct control_choices {
	struct qr_prng *prng;
	struct qr_reader *bytes; /* 0 once they are used up */
};

uint32_t control_choose(struct control_choices *choices, uint32_t bound);

/**
 * The next request: about what is in the state, mostly. Its id is left empty.
 */
struct control_request control_request_draw(struct control_choices *choices,
					    const struct ctl_state *state);
/** As a record; to free(). */
char *control_request_text(const struct control_request *request, const char *by, uint64_t at_ms);

/**
 * A record of control/daemon/identity, as text; to free(). Users and clients are "a" to "c",
 * issuers "idp-a" to "idp-c" with the values "a" to "c", roles "role-a" to "role-c", tokens "a" to
 * "c"; codes and families are CONTROL_HASH and one of these letters.
 */
char *control_identity_text(struct control_choices *choices, const char *id, uint64_t at_ms);
#define CONTROL_HASH "0123456789abcdef-"

#endif
