/*
 * What the CLI does to a state machine. An *observer* is a handle that follows the machine's rules,
 * and neither joins nor applies. All calls block, and set the reason of an error.
 */
#ifndef DP_CLIENT_INTERNAL_MACHINES_H
#define DP_CLIENT_INTERNAL_MACHINES_H

#include "consensus/wire/label.h"
#include "consensus/wire/mailbox.h"
#include "dataplane/client/quorate_machines.h"

#define DP_VIEW_INSTANCES 1024u

struct dp_viewed_snapshot {
	qr_offset offset; /* of the next command; 0: there is no snapshot */
	uint64_t size_bytes;
};

/** A command, or the timer before it. */
struct dp_viewed_step {
	bool is_present;
	bool is_timer;
	qr_offset offset;
};

struct dp_machine_view {
	bool is_created; /* by this observer */
	qr_offset start; /* of the commands */
	qr_offset end;
	qr_offset passed;    /* all earlier commands are known to be applied or skipped */
	const char *program; /* its name, or empty; valid until the next call */
	uint32_t version;
	struct dp_viewed_step switching; /* to that version; no instance has passed it yet */
	uint64_t keep_ns;
	struct dp_viewed_step failed;  /* and not decided */
	const char *cause;	       /* of that failure; borrowed until the next call */
	struct dp_viewed_step waived;  /* by an operator, and not skipped yet */
	struct dp_viewed_step skipped; /* the latest one that this observer has met */
	struct dp_viewed_snapshot latest, previous;
	uint32_t instance_count;
	struct wire_presence instances[DP_VIEW_INSTANCES];
};

/**
 * Close the observer with quorate_machine_close.
 * @param creates  mark the log as a machine's, if it has records only in the commands' partition.
 */
int dp_admin_observe_machine(struct quorate_client *client, const char *log, bool creates,
			     struct quorate_machine **ret_observer);
/** The machine as it is after this call has begun. */
int dp_admin_view_machine(struct quorate_machine *observer, struct dp_machine_view *ret_view);
/** Only `instances` and `instance_count` of that view, without waiting for a scan of the log. */
int dp_admin_view_instances(struct quorate_machine *observer, struct dp_machine_view *ret_view);
/** Append an operator's control record. The next view shows its effect. */
int dp_admin_order_machine(struct quorate_machine *observer, enum wire_machine_op op,
			   uint64_t value);
/**
 * Take the latest snapshot off the catalog, if it still has this offset.
 * Errors: also CONFLICT; OUT_OF_RANGE: nothing else holds its commands.
 */
int dp_admin_reject_snapshot(struct quorate_machine *observer, qr_offset offset);
/**
 * As a new observer's first call: wait for the latest snapshot, which quorate_machine_load then
 * returns. Errors: also NOT_FOUND.
 */
int dp_admin_begin_export(struct quorate_machine *observer, const struct quorate_event **ret_event);

#endif
