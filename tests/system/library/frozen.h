/*
 * The ABI of release 0.5.0 on 64-bit Linux, which programs have compiled in. A struct that begins
 * with its `size` may grow at its end, so it has no SIZE here.
 */
#ifndef TESTS_SYSTEM_LIBRARY_FROZEN_H
#define TESTS_SYSTEM_LIBRARY_FROZEN_H

#include "dataplane/client/quorate.h"
#include "dataplane/client/quorate_dpdk.h"
#include "dataplane/client/quorate_elections.h"
#include "dataplane/client/quorate_groups.h"
#include "dataplane/client/quorate_machines.h"
#include "dataplane/client/quorate_records.h"
#include "dataplane/client/quorate_service.h"
#include "dataplane/client/quorate_transactions.h"
#include "dataplane/client/quorate_transport.h"

#define SIZE(type, bytes) _Static_assert(sizeof(struct type) == (bytes), #type " is frozen")
#define AT(type, member, offset, bytes)                                                            \
	_Static_assert(offsetof(struct type, member) == (offset) &&                                \
			       sizeof(__typeof__(((struct type *)0)->member)) == (bytes),          \
		       #member " is frozen")
#define NUMBER(name, number) _Static_assert(QUORATE_##name == (number), #name " is frozen")
#define CALL(name, type)                                                                           \
	_Static_assert(__builtin_types_compatible_p(__typeof__(name), type), #name " is frozen")

/* NOLINTBEGIN(bugprone-sizeof-expression): some members are pointers */
SIZE(quorate_options, 40);
AT(quorate_options, endpoints, 0, 8);
AT(quorate_options, cluster, 8, 8);
AT(quorate_options, ticket, 16, 8);
AT(quorate_options, ticket_bytes, 24, 8);
AT(quorate_options, datagram_bytes, 32, 4);
AT(quorate_options, timeout_ms, 36, 4);

SIZE(quorate_partition, 88);
AT(quorate_partition, log, 0, 64);
AT(quorate_partition, partition, 64, 4);
AT(quorate_partition, group, 68, 4);
AT(quorate_partition, replicas, 72, 8);
AT(quorate_partition, leader, 80, 1);
AT(quorate_partition, durable, 81, 1);

SIZE(quorate_node, 8);
AT(quorate_node, node, 0, 1);
AT(quorate_node, cores, 1, 1);
AT(quorate_node, port, 2, 2);
AT(quorate_node, ipv4, 4, 4);

SIZE(quorate_description, 32);
AT(quorate_description, partitions, 0, 8);
AT(quorate_description, partition_count, 8, 8);
AT(quorate_description, nodes, 16, 8);
AT(quorate_description, node_count, 24, 8);

SIZE(quorate_producer_options, 32);
AT(quorate_producer_options, on_done, 0, 8);
AT(quorate_producer_options, user, 8, 8);
AT(quorate_producer_options, window_chunks, 16, 4);
AT(quorate_producer_options, window_bytes, 20, 4);
AT(quorate_producer_options, buffer_bytes, 24, 4);
AT(quorate_producer_options, record_max_bytes, 28, 4);

SIZE(quorate_batch, 32);
AT(quorate_batch, offset, 0, 8);
AT(quorate_batch, count, 8, 4);
AT(quorate_batch, opaque, 12, 1);
AT(quorate_batch, data, 16, 8);
AT(quorate_batch, size_bytes, 24, 8);

SIZE(quorate_reader_options, 48);
AT(quorate_reader_options, from, 0, 8);
AT(quorate_reader_options, until, 8, 8);
AT(quorate_reader_options, follow, 16, 1);
AT(quorate_reader_options, record_max_bytes, 20, 4);
AT(quorate_reader_options, read_bytes, 24, 4);
AT(quorate_reader_options, on_batch, 32, 8);
AT(quorate_reader_options, user, 40, 8);

AT(quorate_dpdk_options, size, 0, 8);
AT(quorate_dpdk_options, link, 8, 8);
AT(quorate_dpdk_options, device, 16, 8);
AT(quorate_dpdk_options, address, 24, 8);
AT(quorate_dpdk_options, gateway, 32, 8);
AT(quorate_dpdk_options, prefix_bits, 40, 4);
AT(quorate_dpdk_options, vlan, 44, 4);

AT(quorate_holder, size, 0, 8);
AT(quorate_holder, epoch, 8, 8);
AT(quorate_holder, name, 16, 8);
AT(quorate_holder, lease_ms, 24, 4);

AT(quorate_group_offset, size, 0, 8);
AT(quorate_group_offset, group, 8, 8);
AT(quorate_group_offset, partition, 16, 4);
AT(quorate_group_offset, members, 20, 4);
AT(quorate_group_offset, member, 24, 8);
AT(quorate_group_offset, offset, 32, 8);
AT(quorate_group_offset, start, 40, 8);
AT(quorate_group_offset, end, 48, 8);
AT(quorate_group_offset, commit_time_ns, 56, 8);
AT(quorate_group_offset, next_time_ns, 64, 8);

AT(quorate_command, size, 0, 8);
AT(quorate_command, data, 8, 8);
AT(quorate_command, size_bytes, 16, 8);
AT(quorate_command, sender, 24, 8);
AT(quorate_command, sequence, 32, 8);

AT(quorate_event, size, 0, 8);
AT(quorate_event, kind, 8, 4);
AT(quorate_event, error, 12, 4);
AT(quorate_event, data, 16, 8);
AT(quorate_event, size_bytes, 24, 8);
AT(quorate_event, ticket, 32, 8);
AT(quorate_event, offset, 40, 8);
AT(quorate_event, time_ns, 48, 8);
AT(quorate_event, epoch, 56, 8);
AT(quorate_event, wants_reply, 64, 1);

AT(quorate_machine_status, size, 0, 8);
AT(quorate_machine_status, applied, 8, 8);
AT(quorate_machine_status, end, 16, 8);
AT(quorate_machine_status, snapshot, 24, 8);
AT(quorate_machine_status, epoch, 32, 8);
AT(quorate_machine_status, left_ns, 40, 8);
AT(quorate_machine_status, unpublished_bytes, 48, 8);

SIZE(quorate_header, 32);
AT(quorate_header, name, 0, 8);
AT(quorate_header, name_bytes, 8, 8);
AT(quorate_header, value, 16, 8);
AT(quorate_header, value_bytes, 24, 8);

AT(quorate_record, size, 0, 8);
AT(quorate_record, value, 8, 8);
AT(quorate_record, value_bytes, 16, 8);
AT(quorate_record, key, 24, 8);
AT(quorate_record, key_bytes, 32, 8);
AT(quorate_record, headers, 40, 8);
AT(quorate_record, header_count, 48, 8);
AT(quorate_record, timestamp_ns, 56, 8);
AT(quorate_record, flags, 64, 4);
AT(quorate_record, partition, 68, 4);
AT(quorate_record, offset, 72, 8);
AT(quorate_record, append_time_ns, 80, 8);
AT(quorate_record, count, 88, 8);

AT(quorate_result, size, 0, 8);
AT(quorate_result, sequence, 8, 8);
AT(quorate_result, offset, 16, 8);
AT(quorate_result, partition, 24, 4);
AT(quorate_result, error, 28, 4);
AT(quorate_result, in_doubt, 32, 8);
AT(quorate_result, batch_left, 40, 8);

AT(quorate_position, size, 0, 8);
AT(quorate_position, partition, 8, 4);
AT(quorate_position, error, 12, 4);
AT(quorate_position, next, 16, 8);
AT(quorate_position, start, 24, 8);
AT(quorate_position, end, 32, 8);
AT(quorate_position, skipped, 40, 8);

AT(quorate_instance, size, 0, 8);
AT(quorate_instance, service, 8, 8);
AT(quorate_instance, id, 16, 8);
AT(quorate_instance, address, 24, 8);
AT(quorate_instance, port, 32, 4);
AT(quorate_instance, weight, 36, 4);
AT(quorate_instance, scheme, 40, 8);
AT(quorate_instance, zone, 48, 8);
AT(quorate_instance, tags, 56, 8);
AT(quorate_instance, metadata, 64, 8);
AT(quorate_instance, check, 72, 8);
AT(quorate_instance, check_path, 80, 8);
AT(quorate_instance, interval_ms, 88, 4);
AT(quorate_instance, ttl_ms, 92, 4);
AT(quorate_instance, remove_after_ms, 96, 8);
AT(quorate_instance, is_well, 104, 8);
AT(quorate_instance, user, 112, 8);
AT(quorate_instance, health, 120, 8);
AT(quorate_instance, cause, 128, 8);

AT(quorate_lookup, size, 0, 8);
AT(quorate_lookup, service, 8, 8);
AT(quorate_lookup, tags, 16, 8);
AT(quorate_lookup, zone, 24, 8);
AT(quorate_lookup, health, 32, 8);
AT(quorate_lookup, consistency, 40, 8);

AT(quorate_request, size, 0, 8);
AT(quorate_request, service, 8, 8);
AT(quorate_request, method, 16, 8);
AT(quorate_request, path, 24, 8);
AT(quorate_request, headers, 32, 8);
AT(quorate_request, body, 40, 8);
AT(quorate_request, body_bytes, 48, 8);
AT(quorate_request, response_max_bytes, 56, 8);
AT(quorate_request, timeout_ms, 64, 8);

AT(quorate_part, size, 0, 8);
AT(quorate_part, log, 8, 8);
AT(quorate_part, partition, 16, 4);
AT(quorate_part, offset, 24, 8);
AT(quorate_part, count, 32, 8);

AT(quorate_undecided, size, 0, 8);
AT(quorate_undecided, id, 8, 8);
AT(quorate_undecided, name, 16, 8);
AT(quorate_undecided, log, 24, 8);
AT(quorate_undecided, partition, 32, 4);
AT(quorate_undecided, state, 36, 4);
AT(quorate_undecided, offset, 40, 8);
AT(quorate_undecided, end, 48, 8);
AT(quorate_undecided, age_ns, 56, 8);

SIZE(quorate_datagram, 32);
AT(quorate_datagram, data, 0, 8);
AT(quorate_datagram, size_bytes, 8, 4);
AT(quorate_datagram, port, 12, 2);
AT(quorate_datagram, ip, 14, 16);

AT(quorate_transport, size, 0, 8);
AT(quorate_transport, user, 8, 8);
AT(quorate_transport, send, 16, 8);
AT(quorate_transport, receive, 24, 8);
AT(quorate_transport, datagram_bytes, 32, 4);
AT(quorate_transport, has_fd, 36, 1);
AT(quorate_transport, fd, 40, 4);

NUMBER(OK, 0);
NUMBER(BUSY, 1);
NUMBER(NOT_LEADER, 2);
NUMBER(NO_QUORUM, 3);
NUMBER(TIMED_OUT, 4);
NUMBER(AGAIN, 5);
NUMBER(MALFORMED, 6);
NUMBER(CHECKSUM, 7);
NUMBER(WRONG_VERSION, 8);
NUMBER(FOREIGN, 9);
NUMBER(UNKNOWN_GROUP, 10);
NUMBER(STALE, 11);
NUMBER(GAP, 12);
NUMBER(EXPIRED, 13);
NUMBER(DENIED, 14);
NUMBER(TOO_LARGE, 15);
NUMBER(OUT_OF_RANGE, 16);
NUMBER(CONFIG, 17);
NUMBER(LOCKED, 18);
NUMBER(NOT_FOUND, 19);
NUMBER(NO_DIRECT_IO, 20);
NUMBER(PORT_TAKEN, 21);
NUMBER(UNSUPPORTED, 22);
NUMBER(NO_SPACE, 23);
NUMBER(NO_MEMORY, 24);
NUMBER(IO, 25);
NUMBER(CORRUPT, 26);
NUMBER(POISONED, 27);
NUMBER(INTERRUPTED, 28);
NUMBER(CONFLICT, 29);
NUMBER(FENCED, 30);
NUMBER(ABORTED, 31);
NUMBER(IN_DOUBT, 32);

NUMBER(EVENT_APPLY, 1);
NUMBER(EVENT_TIMER, 2);
NUMBER(EVENT_DUPLICATE, 3);
NUMBER(EVENT_FAILED, 4);
NUMBER(EVENT_SYNCED, 5);
NUMBER(EVENT_SAVE, 6);
NUMBER(EVENT_LOAD, 7);
NUMBER(EVENT_ELECTED, 8);
NUMBER(EVENT_DEPOSED, 9);
NUMBER(EVENT_WARNING, 10);

NUMBER(TRANSACTION_OPEN, 0);
NUMBER(TRANSACTION_PREPARED, 1);
NUMBER(TRANSACTION_COMMITTED, 2);
NUMBER(TRANSACTION_ABORTED, 3);
NUMBER(TRANSACTION_FORGOTTEN, 4);

CALL(quorate_version, int(void));
CALL(quorate_version_string, const char *(void));
CALL(quorate_strerror, const char *(int));
CALL(quorate_reason, const char *(void));
CALL(quorate_connect, int(const struct quorate_options *, struct quorate_client **));
CALL(quorate_config_create, int(struct quorate_config **));
CALL(quorate_config_set, int(struct quorate_config *, const char *, const char *));
CALL(quorate_config_destroy, void(struct quorate_config *));
CALL(quorate_connect_config, int(const struct quorate_config *, struct quorate_client **));
CALL(quorate_connect_async, int(const struct quorate_config *, struct quorate_client **));
CALL(quorate_connect_wait, int(struct quorate_client *, int));
CALL(quorate_cluster_name, const char *(const struct quorate_client *));
CALL(quorate_close, void(struct quorate_client *));
CALL(quorate_poll, int(struct quorate_client *, int));
CALL(quorate_fd, int(const struct quorate_client *));
CALL(quorate_next_timeout, int(const struct quorate_client *));
CALL(quorate_describe, int(struct quorate_client *, struct quorate_description *));
CALL(quorate_node_address, int(const struct quorate_client *, uint8_t, char *, size_t));
CALL(quorate_tail, int(struct quorate_client *, const char *, uint32_t, uint64_t *, uint64_t *));
CALL(quorate_trim, int(struct quorate_client *, const char *, uint32_t, uint64_t));
CALL(quorate_tail_async,
     int(struct quorate_client *, const char *, uint32_t, struct quorate_query **));
CALL(quorate_tail_wait, int(struct quorate_query *, int, uint64_t *, uint64_t *));
CALL(quorate_trim_async,
     int(struct quorate_client *, const char *, uint32_t, uint64_t, struct quorate_query **));
CALL(quorate_trim_wait, int(struct quorate_query *, int));
CALL(quorate_describe_async, int(struct quorate_client *, struct quorate_query **));
CALL(quorate_describe_wait, int(struct quorate_query *, int, const struct quorate_layout **));
CALL(quorate_query_close, void(struct quorate_query *));
CALL(quorate_layout_partitions, size_t(const struct quorate_layout *, const char *));
CALL(quorate_layout_log, const char *(const struct quorate_layout *, size_t));
CALL(quorate_layout_partition, uint32_t(const struct quorate_layout *, size_t));
CALL(quorate_layout_group, uint32_t(const struct quorate_layout *, size_t));
CALL(quorate_layout_leader, uint32_t(const struct quorate_layout *, size_t));
CALL(quorate_layout_is_durable, bool(const struct quorate_layout *, size_t));
CALL(quorate_layout_has_replica, bool(const struct quorate_layout *, size_t, uint32_t));
CALL(quorate_layout_next_node, uint32_t(const struct quorate_layout *, uint32_t));
CALL(quorate_layout_address, const char *(const struct quorate_layout *, uint32_t));
CALL(quorate_layout_cores, uint32_t(const struct quorate_layout *, uint32_t));
CALL(quorate_producer_open,
     int(struct quorate_client *, const char *, uint32_t, const struct quorate_producer_options *,
	 struct quorate_producer **));
CALL(quorate_producer_open_async,
     int(struct quorate_client *, const char *, uint32_t, const struct quorate_producer_options *,
	 struct quorate_producer **));
CALL(quorate_producer_wait, int(struct quorate_producer *, int));
CALL(quorate_producer_close, void(struct quorate_producer *));
CALL(quorate_append, int(struct quorate_producer *, const void *, size_t, uint64_t *));
CALL(quorate_flush, int(struct quorate_producer *));
CALL(quorate_append_wait, int(struct quorate_producer *, const void *, size_t, uint64_t *));
CALL(quorate_pending, uint64_t(const struct quorate_producer *));
CALL(quorate_batch_next, bool(const struct quorate_batch *, size_t *, const void **, size_t *));
CALL(quorate_reader_open, int(struct quorate_client *, const char *, uint32_t,
			      const struct quorate_reader_options *, struct quorate_reader **));
CALL(quorate_reader_open_async,
     int(struct quorate_client *, const char *, uint32_t, const struct quorate_reader_options *,
	 struct quorate_reader **));
CALL(quorate_reader_close, void(struct quorate_reader *));
CALL(quorate_reader_done, bool(const struct quorate_reader *, int *));
CALL(quorate_reader_start, uint64_t(const struct quorate_reader *));
CALL(quorate_reader_next, uint64_t(const struct quorate_reader *));
CALL(quorate_reader_pause, void(struct quorate_reader *, bool));
CALL(quorate_reader_drain, int(struct quorate_reader *));
CALL(quorate_connect_transport_async,
     int(const struct quorate_config *, const struct quorate_transport *,
	 struct quorate_client **));
CALL(quorate_dpdk_open,
     int(const struct quorate_dpdk_options *, struct quorate_dpdk **, char *, size_t));
CALL(quorate_dpdk_transport, const struct quorate_transport *(const struct quorate_dpdk *));
CALL(quorate_dpdk_close, void(struct quorate_dpdk *));
CALL(quorate_key_partition, uint32_t(const void *, size_t, uint32_t));
CALL(quorate_writer_open,
     int(struct quorate_client *, const char *, const char *const *, struct quorate_writer **));
CALL(quorate_writer_close, void(struct quorate_writer *));
CALL(quorate_writer_send,
     int(struct quorate_writer *, const struct quorate_record *, int, uint64_t *));
CALL(quorate_writer_send_many,
     int(struct quorate_writer *, const struct quorate_record *, size_t, int, size_t *));
CALL(quorate_writer_flush, int(struct quorate_writer *, int));
CALL(quorate_writer_results,
     int(struct quorate_writer *, struct quorate_result *, size_t, int, size_t *));
CALL(quorate_writer_on_result, void(struct quorate_writer *, quorate_result_fn, void *));
CALL(quorate_writer_resume, void(struct quorate_writer *));
CALL(quorate_writer_fence, int(struct quorate_writer *, uint32_t, int, uint64_t *, uint64_t *));
CALL(quorate_writer_lift_fence, int(struct quorate_writer *, uint32_t, int));
CALL(quorate_writer_pending, uint64_t(const struct quorate_writer *));
CALL(quorate_writer_partitions, int(struct quorate_writer *, int, uint32_t *));
CALL(quorate_consumer_open,
     int(struct quorate_client *, const char *, const char *const *, struct quorate_consumer **));
CALL(quorate_consumer_close, void(struct quorate_consumer *));
CALL(quorate_consumer_ready, int(struct quorate_consumer *, int));
CALL(quorate_consumer_next, int(struct quorate_consumer *, int, const struct quorate_record **));
CALL(quorate_consumer_fetch,
     int(struct quorate_consumer *, struct quorate_record *, size_t, int, size_t *));
CALL(quorate_consumer_log_id, uint64_t(const struct quorate_consumer *));
CALL(quorate_consumer_partitions, size_t(const struct quorate_consumer *));
CALL(quorate_consumer_position,
     int(const struct quorate_consumer *, size_t, struct quorate_position *));
CALL(quorate_election_open,
     int(struct quorate_client *, const char *, const char *const *, struct quorate_election **));
CALL(quorate_election_close, void(struct quorate_election *));
CALL(quorate_election_campaign, int(struct quorate_election *, int, uint64_t *, uint64_t *));
CALL(quorate_election_left_ns, uint64_t(const struct quorate_election *));
CALL(quorate_election_await_loss, int(struct quorate_election *, int));
CALL(quorate_election_resign, int(struct quorate_election *, int));
CALL(quorate_election_observe, int(struct quorate_election *, int, struct quorate_holder *));
CALL(quorate_consumer_mark, int(struct quorate_consumer *, uint32_t, uint64_t));
CALL(quorate_consumer_commit, int(struct quorate_consumer *, int));
CALL(quorate_consumer_leave, int(struct quorate_consumer *, int));
CALL(quorate_group_offsets,
     int(struct quorate_client *, const char *, const char *, quorate_group_offset_fn, void *));
CALL(quorate_group_commit, int(struct quorate_client *, const char *, const char *,
			       const uint32_t *, const uint64_t *, size_t));
CALL(quorate_group_delete, int(struct quorate_client *, const char *, const char *));
CALL(quorate_machine_open,
     int(struct quorate_client *, const char *, const char *const *, struct quorate_machine **));
CALL(quorate_machine_leave, int(struct quorate_machine *, int));
CALL(quorate_machine_close, void(struct quorate_machine *));
CALL(quorate_machine_submit,
     int(struct quorate_machine *, const struct quorate_command *, int, uint64_t *));
CALL(quorate_machine_sync, uint64_t(struct quorate_machine *));
CALL(quorate_machine_next, int(struct quorate_machine *, int, const struct quorate_event **));
CALL(quorate_machine_emit,
     int(struct quorate_machine *, const char *, const struct quorate_record *));
CALL(quorate_machine_set_timer, int(struct quorate_machine *, uint64_t));
CALL(quorate_machine_reply, int(struct quorate_machine *, const void *, size_t));
CALL(quorate_machine_digest, int(struct quorate_machine *, uint64_t));
CALL(quorate_machine_save, int(struct quorate_machine *, const void *, size_t, int, size_t *));
CALL(quorate_machine_end_save, void(struct quorate_machine *, bool));
CALL(quorate_machine_load, int(struct quorate_machine *, int, const void **, size_t *));
CALL(quorate_machine_request_snapshot, void(struct quorate_machine *));
CALL(quorate_machine_status, int(const struct quorate_machine *, struct quorate_machine_status *));
CALL(quorate_services_open, int(const struct quorate_config *, struct quorate_services **));
CALL(quorate_services_close, void(struct quorate_services *));
CALL(quorate_service_register, int(struct quorate_services *, const struct quorate_instance *,
				   struct quorate_registration **));
CALL(quorate_registration_id, const char *(const struct quorate_registration *));
CALL(quorate_registration_error, int(struct quorate_registration *));
CALL(quorate_service_deregister, int(struct quorate_registration *));
CALL(quorate_service_lookup,
     int(struct quorate_services *, const struct quorate_lookup *, struct quorate_instances **));
CALL(quorate_instances_count, size_t(const struct quorate_instances *));
CALL(quorate_instances_at,
     const struct quorate_instance *(const struct quorate_instances *, size_t));
CALL(quorate_instances_free, void(struct quorate_instances *));
CALL(quorate_service_call,
     int(struct quorate_services *, const struct quorate_request *, struct quorate_response **));
CALL(quorate_response_status, int(const struct quorate_response *));
CALL(quorate_response_body, const char *(const struct quorate_response *, size_t *));
CALL(quorate_response_header, const char *(const struct quorate_response *, const char *, size_t));
CALL(quorate_response_free, void(struct quorate_response *));
CALL(quorate_transactor_open,
     int(struct quorate_client *, const char *const *, struct quorate_transactor **));
CALL(quorate_transactor_close, void(struct quorate_transactor *));
CALL(quorate_transactor_settle, int(struct quorate_transactor *, int));
CALL(quorate_transaction_begin, int(struct quorate_transactor *, int));
CALL(quorate_transaction_send,
     int(struct quorate_transactor *, const char *, const struct quorate_record *, int));
CALL(quorate_transaction_expect,
     int(struct quorate_transactor *, const char *, uint32_t, uint64_t, int));
CALL(quorate_transaction_hold_fence,
     int(struct quorate_transactor *, const char *, uint32_t, uint64_t, int));
CALL(quorate_transaction_consume, int(struct quorate_transactor *, struct quorate_consumer *));
CALL(quorate_transaction_flush, int(struct quorate_transactor *, int));
CALL(quorate_transaction_id, int(struct quorate_transactor *, int, char *));
CALL(quorate_transaction_commit, int(struct quorate_transactor *, int));
CALL(quorate_transaction_abort, int(struct quorate_transactor *));
CALL(quorate_transaction_keep_outcome, void(struct quorate_transactor *));
CALL(quorate_transaction_part,
     int(const struct quorate_transactor *, size_t, struct quorate_part *));
CALL(quorate_transaction_outcome, int(struct quorate_client *, const char *, int *));
CALL(quorate_transaction_state, int(struct quorate_client *, const char *, int *));
CALL(quorate_transactions_undecided, int(struct quorate_client *, quorate_undecided_fn, void *));
CALL(quorate_transaction_force,
     int(struct quorate_client *, const char *, const char *, uint32_t, int, int *));
/* NOLINTEND(bugprone-sizeof-expression) */

#undef SIZE
#undef AT
#undef NUMBER
#undef CALL

#endif
