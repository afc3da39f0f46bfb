/* A state machine of the public interface, as its own files see it. Not for users. */
#ifndef DP_CLIENT_RECORDS_MACHINE_H
#define DP_CLIENT_RECORDS_MACHINE_H

#include "dataplane/client/records/transaction.h"
#include "dataplane/client/state_machine/instance.h"

struct quorate_machine {
	struct dp_handle handle;
	struct dp_instance *instance; /* at the start of its own mapping */
	bool is_found;		      /* the instance knows its partitions, and has turns */
	bool has_event;		      /* the program has taken one since the client last polled */
	qr_ns polled_ns;

	struct quorate_transactor *transactor; /* of the outputs */
	struct dp_reason publishing;	       /* why its latest transaction has failed */

	char snapshot_failure[DP_REASON_BYTES / 2]; /* the program's words; empty: it gave none */
	struct quorate_event event;
	struct dp_reason text; /* of that event */
};

/** Set this thread's reason. Returns the trouble's error. */
int dp_machine_explain(const struct quorate_machine *machine, const struct dp_trouble *trouble);

#endif
