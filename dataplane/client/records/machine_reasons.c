/* What a state machine's errors and warnings say. Owns nothing. */
#include "dataplane/client/records/machine.h"

#include <inttypes.h>
#include <stdio.h>

/* FAILURE quotes the program on a snapshot or a call, and STEP on a step, after its offset. */
enum detail { NOTHING, OFFSET, FAILURE, STEP, VERSION, PROGRAMS };

/* A message is "log 'NAME': ", the cause, its detail, and the step. */
static const struct {
	enum dp_activity activity;
	enum qr_error error;
	const char *cause;
	enum detail detail;
	const char *step;
} texts[] = {
	{DP_OPENING, QR_CONFIG, "it has records, and is no state machine's", NOTHING,
	 "check the name, or run 'quorate machine create', which adopts records in partition 1"},
	{DP_OPENING, QR_NOT_FOUND, "it is no state machine's", NOTHING,
	 "check the name, or run 'quorate machine create'"},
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
	{DP_IDENTIFYING, QR_CONFIG, "the machine belongs to the program", PROGRAMS,
	 "check the log's name. If this is the same program with a renamed type, give the first "
	 "name as the setting 'program'"},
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
	{DP_LOADING, QR_NOT_FOUND, "the state must be replaced, and there is no snapshot", NOTHING,
	 "restart the instance. It keeps an initial state only if save writes that, within 64 MiB"},
	{DP_LOADING, QR_CONFLICT, "the snapshot that this instance has loaded was rejected",
	 NOTHING, "restart the instance"},
	{DP_JOINING, QR_TOO_LARGE, "the machine has too many instances", NOTHING,
	 "use callers for the programs that need no state"},
	{DP_CHECKING_IN, QR_CONFIG, "it is no state machine's", NOTHING, "check the name"},
	{DP_CHECKING_IN, QR_UNSUPPORTED, "the cluster is too old for callers", NOTHING,
	 "upgrade all nodes, and run 'quorate cluster upgrade'"},
	{DP_FAILING, QR_ABORTED, "all instances skip the step that has failed", STEP,
	 "it has no effect, but undoing it costs a reload"},
	{DP_FAILING, QR_CORRUPT, "this instance has failed where another has succeeded,", STEP,
	 "restart it, with the code that has succeeded"},
	{DP_FAILING, QR_UNSUPPORTED, "the program has failed", STEP,
	 "repair it, or run 'quorate cluster upgrade', after which such commands are skipped"},
	{DP_HALTING, QR_BUSY, "the machine is halted, because the program has failed", STEP,
	 "start repaired code, or see 'quorate machine describe' and 'quorate machine skip'"},
	{DP_UNDOING, QR_CORRUPT, "the machine has skipped what this instance has applied", OFFSET,
	 "check the log's name, and restart the instance"},
	{DP_UNDOING, QR_TOO_LARGE, "too many commands have failed since the last snapshot", NOTHING,
	 "request a snapshot from an instance that still runs"},
	{DP_DISPUTING, QR_CORRUPT, "most instances have another digest than this one", OFFSET,
	 "apply is not deterministic, or the instances run different code"},
	{DP_SWITCHING, QR_UNSUPPORTED, "the machine needs version", VERSION,
	 "start code that has it among its versions"},
	{DP_FINDING_INSTANCE, QR_TIMED_OUT, "no instance of the machine answers callers", NOTHING,
	 "start one that is a candidate, and has the right to trim"},
	{DP_FINDING_INSTANCE, QR_BUSY, "the machine is halted", NOTHING,
	 "'quorate machine describe' says why"},
	{DP_AWAITING_RESULT, QR_TIMED_OUT, "no instance has sent the result in time", NOTHING,
	 "the command may still apply, so repeat it only if it has an id or a sender"},
	{DP_AWAITING_RESULT, QR_BUSY, "too many results wait for the program", NOTHING,
	 "take them between the calls, and make only a few calls in a callback"},
	{DP_CALLING, QR_IN_DOUBT, "no instance has the command's result any more", NOTHING,
	 "repeat it only if it has an id or a sender"},
	{DP_CALLING, QR_ABORTED, "the command has failed in all instances", FAILURE,
	 "it has no effect"},
	{DP_CALLING, QR_TOO_LARGE, "the command has applied, but its result exceeds 64 KiB",
	 NOTHING, "return less, and emit the rest"},
	{DP_CALLING, QR_UNSUPPORTED,
	 "the command has applied, but the program has no result for callers", NOTHING,
	 "let apply return bytes"},
	{DP_QUERYING, QR_TIMED_OUT, "no instance has answered the query in time", NOTHING,
	 "repeat it, or see 'quorate machine describe'"},
	{DP_QUERYING, QR_ABORTED, "the query has failed", FAILURE, "check it, and the program"},
	{DP_QUERYING, QR_TOO_LARGE, "the query's result exceeds 64 KiB", NOTHING, "ask for less"},
	{DP_QUERYING, QR_UNSUPPORTED, "the program answers no queries", NOTHING,
	 "give its state the method on_query, OnQuery or onQuery"},
	{DP_DEDUPLICATING, QR_CONFLICT,
	 "the command is refused, because another one has applied with its id, or its sender and "
	 "sequence",
	 NOTHING, "give each request its own, and repeat it unchanged"},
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
	{DP_SAVING, QR_NOT_FOUND, "the program cannot save its initial state within 64 MiB",
	 FAILURE, "until there is a snapshot, a command that throws ends this instance"},
	{DP_STALLING, QR_NO_MEMORY, "the outputs of a command exceed the memory", OFFSET,
	 "give the instance more, or skip the command with 'quorate machine skip'"},
	{DP_SAVING, QR_NO_SPACE, "the nodes' disks have too little room for a snapshot", NOTHING,
	 "the next attempt deletes the previous snapshot; free some space"},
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

static void print_detail(const struct quorate_machine *machine, const struct dp_trouble *trouble,
			 enum detail detail, char ret_text[DP_CAUSE_BYTES + 64])
{
	const char *cause = detail == STEP	? machine->instance->cause
			    : detail == FAILURE ? machine->cause
						: "";
	int length = 0;

	ret_text[0] = '\0';
	if (detail == OFFSET || detail == STEP)
		length = snprintf(ret_text, 40, " at offset %" PRIu64, trouble->offset);
	if (detail == VERSION) {
		length = snprintf(ret_text, 40, " %" PRIu32 " of the code",
				  machine->instance->program_version);
	}
	if (detail == PROGRAMS) {
		length = snprintf(ret_text, DP_CAUSE_BYTES, " '%s', and this is '%s'",
				  machine->instance->rules.program,
				  machine->instance->config.program);
	}
	if (cause[0] != '\0')
		(void)snprintf(ret_text + length, DP_CAUSE_BYTES + 4, " (%s)", cause);
}

int dp_machine_explain(const struct quorate_machine *machine, const struct dp_trouble *trouble)
{
	static const char *const verbs[DP_ACTIVITIES] = {
		[DP_SUBMITTING] = "submit to",
		[DP_JOINING] = "append to and read",
		[DP_CHECKING_IN] = "call",
		[DP_ELECTING] = "hold an election in",
		[DP_SAVING] = "save a snapshot in",
		[DP_TRIMMING] = "trim",
		[DP_OPENING] = "append to and read (the first instance must also trim)",
		[DP_CLAIMING] = ("use consumer group '" WIRE_OUTPUTS_GROUP "' on")};
	bool is_of_sender = trouble->activity == DP_CALLING &&
			    (trouble->error == QR_STALE || trouble->error == QR_CONFLICT ||
			     trouble->error == QR_BUSY);
	enum dp_activity activity = is_of_sender ? DP_DEDUPLICATING : trouble->activity;
	const char *log = machine->handle.log;

	for (size_t t = 0; t < sizeof(texts) / sizeof(texts[0]); t++) {
		char detail[DP_CAUSE_BYTES + 64];

		if (texts[t].activity != activity || texts[t].error != trouble->error)
			continue;
		print_detail(machine, trouble, texts[t].detail, detail);
		return DP_REFUSE(trouble->error, "log '%s': %s%s; %s", log, texts[t].cause, detail,
				 texts[t].step);
	}
	if (trouble->activity == DP_PUBLISHING) {
		return DP_REFUSE(trouble->error,
				 "the outputs of '%s' wait at offset %" PRIu64 ": %s", log,
				 trouble->offset, machine->publishing.text);
	}
	if (!machine->is_found && trouble->error == (enum qr_error)machine->handle.search_error)
		return DP_REFUSE(trouble->error, "%s", machine->handle.reason.text);
	if (activity == DP_OPENING && trouble->error != QR_DENIED)
		activity = DP_READING;
	return quorate_explain(machine->handle.client, (int)trouble->error,
			       verbs[activity] != NULL ? verbs[activity] : "read", log);
}
