/* A state machine of the public interface, as its own files see it. Not for users. */
#ifndef DP_CLIENT_RECORDS_MACHINE_H
#define DP_CLIENT_RECORDS_MACHINE_H

#include "dataplane/client/records/transaction.h"
#include "dataplane/client/state_machine/caller.h"
#include "dataplane/client/state_machine/instance.h"

/* A program that works through many events polls at least so often. */
#define DP_MACHINE_POLL_NS (5 * QR_MS)

/** Asks whether the log of an output is a state machine's. */
struct dp_mark_lookup {
	qr_group group; /* 0: there is no question, and no answer */
	bool is_asking;
	enum qr_error error;
	bool is_marked;
};

struct quorate_machine {
	struct dp_handle handle;
	/* One of these two is NULL, and the other lies at the start of its own mapping. */
	struct dp_instance *instance;
	struct dp_machine_caller *caller;
	bool is_found;	/* the instance knows its partitions, and has turns */
	bool has_event; /* the program has taken one since the client last polled */
	qr_ns polled_ns;

	struct quorate_transactor *transactor; /* of the outputs */
	struct dp_reason publishing;	       /* why its latest transaction has failed */
	struct dp_mark_lookup lookup;

	char cause[DP_CAUSE_BYTES]; /* a program's words on a failed snapshot or call; or empty */
	struct quorate_event event;
	struct dp_reason text; /* of that event */
};

int dp_machine_open(struct quorate_client *client, const char *log,
		    const struct dp_machine_settings *settings,
		    struct quorate_machine **ret_machine);
void dp_machine_turn(struct quorate_machine *machine, qr_ns now_ns);
/** The error that has ended the handle or its instance, with its reason; or QUORATE_OK. */
int dp_machine_check_alive(const struct quorate_machine *machine);
/** Errors: CONFIG: no step is under way. */
int dp_machine_check_applying(const struct quorate_machine *machine);
struct dp_publisher dp_machine_publisher(struct quorate_machine *machine);
/** Set this thread's reason. Returns the trouble's error. */
int dp_machine_explain(const struct quorate_machine *machine, const struct dp_trouble *trouble);

#endif
