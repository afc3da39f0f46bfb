/*
 * The native methods of quorate.Native. The shim has no state, and only the poller waits in it.
 * Pointers arrive as jlong, and Java lays out the structs. javac generates quorate_Native.h, so the
 * compiler checks each signature against both Java and the library.
 */
#include <quorate_Native.h>
#include <quorate_background.h>
#include <quorate_elections.h>
#include <quorate_machines.h>
#include <quorate_transactions.h>
#include <string.h>

#define P(address) ((void *)(intptr_t)(address))
#define NATIVE(type, name, ...)                                                                    \
	JNIEXPORT type JNICALL Java_quorate_Native_##name(JNIEnv *env, jclass owner, ##__VA_ARGS__)
#define RETURN(type, name, value, ...)                                                             \
	NATIVE(type, name, ##__VA_ARGS__)                                                          \
	{                                                                                          \
		return (type)(value);                                                              \
	}
#define INT(name, ...) RETURN(jint, name, __VA_ARGS__)
#define LONG(name, ...) RETURN(jlong, name, __VA_ARGS__)
#define VOID(name, call, ...)                                                                      \
	NATIVE(void, name, __VA_ARGS__)                                                            \
	{                                                                                          \
		(void)(call);                                                                      \
	}

NATIVE(jint, machineNext, jlong machine, jlong ret_event)
{
	const struct quorate_event *event;
	int error = quorate_machine_next(P(machine), 0, &event);

	if (error == QUORATE_OK)
		memcpy(P(ret_event), event, sizeof(*event));
	return error;
}

/* Each row has the Java name, the call, and the parameters. `h` is the handle. */
/* clang-format off */
LONG(address, (*env)->GetDirectBufferAddress(env, buffer), jobject buffer)
VOID(copy, (*env)->SetByteArrayRegion(env, to, at, size, P(from)), jlong from, jbyteArray to, jint at, jint size)
INT(length, strlen(P(text)), jlong text)

INT(version, quorate_version())
LONG(reason, quorate_reason())
INT(configCreate, quorate_config_create(P(out)), jlong out)
INT(configSet, quorate_config_set(P(h), P(name), P(value)), jlong h, jlong name, jlong value)
VOID(configDestroy, quorate_config_destroy(P(h)), jlong h)
INT(connectAsync, quorate_connect_async(P(config), P(out)), jlong config, jlong out)
INT(connectWait, quorate_connect_wait(P(h), 0), jlong h)
LONG(clusterName, quorate_cluster_name(P(h)), jlong h)
VOID(close, quorate_close(P(h)), jlong h)
INT(poll, quorate_poll(P(h), 0), jlong h)
INT(backgroundPlan, quorate_background_plan(P(h)), jlong h)
VOID(backgroundSleep, quorate_background_sleep(P(h), timeout_ms), jlong h, jint timeout_ms)
VOID(backgroundWake, quorate_background_wake(P(h)), jlong h)
VOID(backgroundNotify, quorate_background_notify(P(h), unanswered), jlong h, jlong unanswered)
INT(trimAsync, quorate_trim_async(P(h), P(log), partition, before, P(out)), jlong h, jlong log, jint partition, jlong before, jlong out)
INT(trimWait, quorate_trim_wait(P(h), 0), jlong h)
VOID(queryClose, quorate_query_close(P(h)), jlong h)

INT(writerOpen, quorate_writer_open(P(h), P(log), P(list), P(out)), jlong h, jlong log, jlong list, jlong out)
VOID(writerClose, quorate_writer_close(P(h)), jlong h)
INT(writerPartitions, quorate_writer_partitions(P(h), 0, P(out)), jlong h, jlong out)
INT(writerSend, quorate_writer_send_many(P(h), P(records), count, 0, P(out)), jlong h, jlong records, jint count, jlong out)
INT(writerResults, quorate_writer_results(P(h), P(results), max, 0, P(out)), jlong h, jlong results, jint max, jlong out)
VOID(writerResume, quorate_writer_resume(P(h)), jlong h)
INT(writerFence, quorate_writer_fence(P(h), partition, 0, P(out), P(out + 8)), jlong h, jint partition, jlong out)
INT(writerLiftFence, quorate_writer_lift_fence(P(h), partition, 0), jlong h, jint partition)

INT(consumerOpen, quorate_consumer_open(P(h), P(log), P(list), P(out)), jlong h, jlong log, jlong list, jlong out)
VOID(consumerClose, quorate_consumer_close(P(h)), jlong h)
INT(consumerReady, quorate_consumer_ready(P(h), 0), jlong h)
INT(consumerFetch, quorate_consumer_fetch(P(h), P(record), 1, 0, P(out)), jlong h, jlong record, jlong out)
LONG(consumerLogId, quorate_consumer_log_id(P(h)), jlong h)
INT(consumerPartitions, quorate_consumer_partitions(P(h)), jlong h)
INT(consumerPosition, quorate_consumer_position(P(h), index, P(out)), jlong h, jint index, jlong out)
INT(consumerMark, quorate_consumer_mark(P(h), partition, next), jlong h, jint partition, jlong next)
INT(consumerCommit, quorate_consumer_commit(P(h), 0), jlong h)
INT(consumerLeave, quorate_consumer_leave(P(h), 0), jlong h)

INT(transactorOpen, quorate_transactor_open(P(h), P(list), P(out)), jlong h, jlong list, jlong out)
VOID(transactorClose, quorate_transactor_close(P(h)), jlong h)
INT(transactorSettle, quorate_transactor_settle(P(h), 0), jlong h)
INT(transactionBegin, quorate_transaction_begin(P(h), 0), jlong h)
INT(transactionSend, quorate_transaction_send(P(h), P(log), P(record), 0), jlong h, jlong log, jlong record)
INT(transactionExpect, quorate_transaction_expect(P(h), P(log), partition, offset, 0), jlong h, jlong log, jint partition, jlong offset)
INT(transactionHoldFence, quorate_transaction_hold_fence(P(h), P(log), partition, epoch, 0), jlong h, jlong log, jint partition, jlong epoch)
INT(transactionConsume, quorate_transaction_consume(P(h), P(consumer)), jlong h, jlong consumer)
INT(transactionFlush, quorate_transaction_flush(P(h), 0), jlong h)
INT(transactionId, quorate_transaction_id(P(h), 0, P(out)), jlong h, jlong out)
INT(transactionCommit, quorate_transaction_commit(P(h), 0), jlong h)
INT(transactionAbort, quorate_transaction_abort(P(h)), jlong h)
INT(transactionPart, quorate_transaction_part(P(h), index, P(out)), jlong h, jint index, jlong out)
INT(transactionOutcome, quorate_transaction_outcome(P(h), P(id), P(out)), jlong h, jlong id, jlong out)

INT(electionOpen, quorate_election_open(P(h), P(log), P(list), P(out)), jlong h, jlong log, jlong list, jlong out)
VOID(electionClose, quorate_election_close(P(h)), jlong h)
INT(electionCampaign, quorate_election_campaign(P(h), 0, P(out), P(out + 8)), jlong h, jlong out)
LONG(electionLeftNs, quorate_election_left_ns(P(h)), jlong h)
INT(electionAwaitLoss, quorate_election_await_loss(P(h), 0), jlong h)
INT(electionResign, quorate_election_resign(P(h), 0), jlong h)
INT(electionObserve, quorate_election_observe(P(h), 0, P(out)), jlong h, jlong out)

INT(machineOpen, quorate_machine_open(P(h), P(log), P(list), P(out)), jlong h, jlong log, jlong list, jlong out)
INT(machineLeave, quorate_machine_leave(P(h), 0), jlong h)
VOID(machineClose, quorate_machine_close(P(h)), jlong h)
INT(machineSubmit, quorate_machine_submit(P(h), P(command), 0, NULL), jlong h, jlong command)
VOID(machineSync, quorate_machine_sync(P(h)), jlong h)
INT(machineEmit, quorate_machine_emit(P(h), P(log), P(record)), jlong h, jlong log, jlong record)
INT(machineSetTimer, quorate_machine_set_timer(P(h), time_ns), jlong h, jlong time_ns)
INT(machineReply, quorate_machine_reply(P(h), P(data), size), jlong h, jlong data, jint size)
INT(machineRefuse, quorate_machine_refuse(P(h), P(reason), size), jlong h, jlong reason, jint size)
INT(machineFail, quorate_machine_fail(P(h), P(cause)), jlong h, jlong cause)
INT(machineQuery, quorate_machine_query(P(h), P(data), size, 0, NULL), jlong h, jlong data, jint size)
INT(machineDigest, quorate_machine_digest(P(h), digest), jlong h, jlong digest)
INT(machineSave, quorate_machine_save(P(h), P(data), size, 0, P(out)), jlong h, jlong data, jint size, jlong out)
VOID(machineEndSave, quorate_machine_end_save(P(h), is_complete), jlong h, jboolean is_complete)
INT(machineFailSnapshot, quorate_machine_fail_snapshot(P(h), P(cause)), jlong h, jlong cause)
INT(machineLoad, quorate_machine_load(P(h), 0, P(out), P(out + 8)), jlong h, jlong out)
VOID(machineRequestSnapshot, quorate_machine_request_snapshot(P(h)), jlong h)
INT(machineStatus, quorate_machine_status(P(h), P(out)), jlong h, jlong out)
/* clang-format on */
