/*
 * The messages that write and read records.
 */
#define KAFKA_RECORDS_APIS(X) \
	X(produce, 0, 3, 12, 9) \
	X(fetch, 1, 4, 13, 12) \
	X(list_offsets, 2, 1, 11, 6)

/* ---- producing ---- */

STRUCT(produce_partition)
	INT(32, index, 0, ON, 0)
	BYTES(records, 0, ON, 0)
END
STRUCT(produce_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(produce_partition, partitions, 0, ON, NEVER)
END
STRUCT(produce_request)
	STRING(transactional_id, 3, ON, 3)
	INT(16, acks, 0, ON, 0)
	INT(32, timeout_ms, 0, ON, 0)
	LIST(produce_topic, topics, 0, ON, NEVER)
END
STRUCT(produced_partition)
	INT(32, index, 0, ON, 0)
	ERROR(0)
	INT(64, base_offset, 0, ON, 0)
	INT(64, log_append_time_ms, 2, ON, -1)
	INT(64, log_start_offset, 5, ON, -1)
	FIXED(LIST, record_errors, 8, ON, NEVER)
	STRING(error_message, 8, ON, 8)
END
STRUCT(produced_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(produced_partition, partitions, 0, ON, NEVER)
END
STRUCT(produce_response)
	LIST(produced_topic, topics, 0, ON, NEVER)
	INT(32, throttle_time_ms, 1, ON, 0)
END

/* ---- consuming ---- */

STRUCT(fetch_partition)
	INT(32, index, 0, ON, 0)
	FIXED(INT32, current_leader_epoch, 9, ON, -1)
	INT(64, offset, 0, ON, 0)
	FIXED(INT32, last_fetched_epoch, 12, ON, -1)
	FIXED(INT64, log_start_offset, 5, ON, -1)
	INT(32, max_bytes, 0, ON, 0)
END
STRUCT(fetch_topic)
	TOPIC(name, 0, 12, NEVER)
	UUID(id, 13, ON)
	LIST(fetch_partition, partitions, 0, ON, NEVER)
END
STRUCT(forgotten_topic)
	TOPIC(name, 7, 12, NEVER)
	UUID(id, 13, ON)
	LIST(number, partitions, 7, ON, NEVER)
END
STRUCT(fetch_request)
	FIXED(INT32, replica, 0, ON, -1)
	INT(32, max_wait_ms, 0, ON, 0)
	INT(32, min_bytes, 0, ON, 0)
	INT(32, max_bytes, 3, ON, INT32_MAX)
	INT(8, isolation_level, 4, ON, 0)
	INT(32, session, 7, ON, 0)
	INT(32, session_epoch, 7, ON, -1)
	LIST(fetch_topic, topics, 0, ON, NEVER)
	LIST(forgotten_topic, forgotten, 7, ON, NEVER)
	STRING(rack, 11, ON, NEVER)
END
STRUCT(fetched_partition)
	INT(32, index, 0, ON, 0)
	ERROR(0)
	INT(64, high_watermark, 0, ON, 0)
	INT(64, last_stable_offset, 4, ON, -1)
	INT(64, log_start_offset, 5, ON, -1)
	FIXED(LIST, aborted_transactions, 4, ON, NEVER)
	INT(32, preferred_read_replica, 11, ON, -1)
	BYTES(records, 0, ON, NEVER) /* librdkafka fails on null */
END
STRUCT(fetched_topic)
	TOPIC(name, 0, 12, NEVER)
	UUID(id, 13, ON)
	LIST(fetched_partition, partitions, 0, ON, NEVER)
END
STRUCT(fetch_response)
	INT(32, throttle_time_ms, 1, ON, 0)
	ERROR(7)
	INT(32, session, 7, ON, 0)
	LIST(fetched_topic, topics, 0, ON, NEVER)
END

STRUCT(search_partition)
	INT(32, index, 0, ON, 0)
	FIXED(INT32, current_leader_epoch, 4, ON, -1)
	INT(64, time_ms, 0, ON, 0)
END
STRUCT(search_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(search_partition, partitions, 0, ON, NEVER)
END
STRUCT(list_offsets_request)
	FIXED(INT32, replica, 0, ON, -1)
	INT(8, is_committed_only, 2, ON, 0)
	LIST(search_topic, topics, 0, ON, NEVER)
	INT(32, timeout_ms, 10, ON, 0)
END
STRUCT(found_partition)
	INT(32, index, 0, ON, 0)
	ERROR(0)
	INT(64, time_ms, 1, ON, -1)
	INT(64, offset, 1, ON, -1)
	FIXED(INT32, leader_epoch, 4, ON, -1)
END
STRUCT(found_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(found_partition, partitions, 0, ON, NEVER)
END
STRUCT(list_offsets_response)
	THROTTLE(2)
	LIST(found_topic, topics, 0, ON, NEVER)
END
