/* What a state machine's errors and warnings say. Owns nothing. */
#include "dataplane/client/records/machine.h"

#include <inttypes.h>

enum detail { NOTHING, OFFSET, FAILURE };

/* A message is "log 'NAME': ", the cause, its detail, and the step. */
static const struct {
	enum dp_activity activity;
	enum qr_error error;
	const char *cause;
	enum detail detail;
	const char *step;
} texts[] = {
	{DP_OPENING, QR_CONFIG, "it has records, and is no state machine's", NOTHING,
	 "create a log with 'quorate log create NAME --partitions 3', and start an instance first"},
	{DP_OPENING, QR_UNSUPPORTED, "the cluster is too old for state machines", NOTHING,
	 "upgrade all nodes, and run 'quorate cluster upgrade'"},
	{DP_READING, QR_CONFIG, "its commands were compacted", NOTHING, "restore the log"},
	{DP_READING, QR_CONFLICT,
	 "a recovery has taken back commands that this instance has applied", NOTHING,
	 "restart the instance"},
	{DP_READING, QR_UNSUPPORTED, "a later release has written a command", NOTHING,
	 "upgrade libquorate"},
	{DP_SKIPPING, QR_UNSUPPORTED,
	 "all instances skip a Kafka batch or an oversized record that ends", OFFSET,
	 "submit commands through an instance"},
	{DP_CHECKING, QR_CORRUPT, "this instance's digest differs from the elected instance's",
	 OFFSET, "apply is not deterministic, or the instances run different code"},
	{DP_CHECKING, QR_CONFIG,
	 "the machine uses digests and this instance has given none, so it neither saves nor "
	 "is elected",
	 NOTHING,
	 "check the log's name, give a digest after each load too, or set digests = no in all "
	 "instances"},
	{DP_CHECKING_LOAD, QR_CORRUPT, "the digest after load differs from that of the state saved",
	 OFFSET,
	 "load must set all that save has written, and save must write the whole state; only to "
	 "change the digest function, set digests = no in all instances"},
	{DP_CHECKING_LOAD, QR_ABORTED, "the digest after load differs from the latest snapshot's",
	 NOTHING, "the program gets the previous one, and the commands since"},
	{DP_LOADING, QR_OUT_OF_RANGE, "commands were deleted, and no snapshot holds them", NOTHING,
	 "request a snapshot from an instance that still runs, or restore the log"},
	{DP_LOADING, QR_UNSUPPORTED, "a later release has written the snapshot", NOTHING,
	 "upgrade libquorate"},
	{DP_LOADING, QR_CONFIG, "the program has left a load that was waiting for bytes", NOTHING,
	 "repeat quorate_machine_load after QUORATE_AGAIN"},
	{DP_LOADING, QR_STALE, "the log is trimmed again before this instance can catch up",
	 NOTHING, "raise snapshot_bytes in all instances, or speed up load and apply"},
	{DP_LOADING, QR_ABORTED, "the program cannot load the latest snapshot", FAILURE,
	 "it gets the previous one, and the commands since"},
	{DP_LOADING, QR_CORRUPT, "the program cannot load the oldest snapshot", FAILURE,
	 "repair load, or request a snapshot from an instance that still runs"},
	{DP_LOADING, QR_IN_DOUBT, "this instance fell behind, and a snapshot replaces its commands",
	 NOTHING, "submit the command again only with the same sender and sequence"},
	{DP_DEDUPLICATING, QR_CONFLICT,
	 "the command is refused, because another one has applied with its sender and sequence",
	 NOTHING, "give each request its own sender or sequence, and repeat it unchanged"},
	{DP_DEDUPLICATING, QR_BUSY,
	 "the machine refuses commands of further senders, because it remembers too many", NOTHING,
	 "retry later, or use fewer senders, each with rising sequences"},
	{DP_DEDUPLICATING, QR_STALE,
	 "the command has applied before, or its sender has sent a later one", NOTHING,
	 "its reply is no longer known"},
	{DP_ELECTING, QR_EXPIRED, "the lease is nearly over when the leader's answer arrives",
	 NOTHING, "choose a longer lease, and poll more often"},
	{DP_CLAIMING, QR_CONFLICT,
	 "a recovery has taken back outputs that this instance has dropped", NOTHING,
	 "restart the instance"},
	{DP_STALLING, QR_BUSY, "the machine waits for its outputs to be published", NOTHING,
	 "look at the warnings of the elected instance, or start a candidate"},
	{DP_SAVING, QR_ABORTED, "the program has abandoned a snapshot", FAILURE,
	 "the log grows until one is complete"},
	{DP_SAVING, QR_STALE, "the program has saved nothing of a snapshot for ten minutes",
	 NOTHING, "another instance takes over"},
	{DP_SAVING, QR_FENCED, "another instance has taken over a snapshot", NOTHING,
	 "poll more often while saving, or choose a longer lease"},
	{DP_WITHHOLDING, QR_STALE,
	 "a snapshot waits until the elected instance confirms this instance's digests", NOTHING,
	 "start a candidate that gives digests, or set digests = no in all instances"},
	{DP_WITHHOLDING, QR_CONFIG, "it keeps growing, because no candidate saves a snapshot",
	 NOTHING,
	 "start a candidate, or request snapshots from an instance that has the whole state"},
	{DP_SAVING, QR_DENIED, "these credentials have no right to trim it, so it keeps growing",
	 NOTHING, "ask an administrator for a role with --trim on this log"},
};

int dp_machine_explain(const struct quorate_machine *machine, const struct dp_trouble *trouble)
{
	static const char *const verbs[DP_ACTIVITIES] = {
		[DP_SUBMITTING] = "submit to",
		[DP_ELECTING] = "hold an election in",
		[DP_SAVING] = "save a snapshot in",
		[DP_TRIMMING] = "trim",
		[DP_OPENING] = "append to and read (the first instance must also trim)",
		[DP_CLAIMING] = ("use consumer group '" WIRE_OUTPUTS_GROUP "' on")};
	const char *log = machine->handle.log;

	for (size_t t = 0; t < sizeof(texts) / sizeof(texts[0]); t++) {
		if (texts[t].activity != trouble->activity || texts[t].error != trouble->error)
			continue;
		if (texts[t].detail == OFFSET) {
			return DP_REFUSE(trouble->error, "log '%s': %s at offset %" PRIu64 "; %s",
					 log, texts[t].cause, trouble->offset, texts[t].step);
		}
		if (texts[t].detail == FAILURE && machine->snapshot_failure[0] != '\0') {
			return DP_REFUSE(trouble->error, "log '%s': %s (%s); %s", log,
					 texts[t].cause, machine->snapshot_failure, texts[t].step);
		}
		return DP_REFUSE(trouble->error, "log '%s': %s; %s", log, texts[t].cause,
				 texts[t].step);
	}
	if (trouble->activity == DP_PUBLISHING) {
		return DP_REFUSE(trouble->error,
				 "the outputs of '%s' wait at offset %" PRIu64 ": %s", log,
				 trouble->offset, machine->publishing.text);
	}
	return quorate_explain(machine->handle.client, (int)trouble->error,
			       verbs[trouble->activity] != NULL ? verbs[trouble->activity] : "read",
			       log);
}
