/*
 * The messages that identify producers and run their transactions.
 */
#define KAFKA_TRANSACTIONS_APIS(X) \
	X(init_producer_id, 22, 0, 5, 2) \
	X(add_partitions, 24, 0, 3, 3) /* AddPartitionsToTxn */ \
	X(add_offsets, 25, 0, 4, 3) /* AddOffsetsToTxn */ \
	X(end_transaction, 26, 0, 5, 3) /* EndTxn */ \
	X(write_txn_markers, 27, 1, 2, 1) \
	X(commit_in_transaction, 28, 0, 5, 3) /* TxnOffsetCommit */ \
	X(describe_producers, 61, 0, 0, 0) \
	X(describe_transactions, 65, 0, 0, 0) \
	X(list_transactions, 66, 0, 2, 0)

#define PRODUCER(first) INT(64, producer, first, ON, -1) INT(16, epoch, first, ON, -1)

STRUCT(init_producer_id_request)
	STRING(name, 0, ON, 0)
	INT(32, timeout_ms, 0, ON, 0)
	PRODUCER(3)
END
STRUCT(init_producer_id_response)
	THROTTLE(0)
	ERROR(0)
	PRODUCER(0)
END

STRUCT(add_partitions_request)
	STRING(name, 0, ON, NEVER)
	PRODUCER(0)
	LIST(wanted_topic, topics, 0, ON, NEVER)
END
STRUCT(add_partitions_response)
	THROTTLE(0)
	LIST(committed_topic, topics, 0, ON, NEVER)
END

STRUCT(add_offsets_request)
	STRING(name, 0, ON, NEVER)
	PRODUCER(0)
	GROUP(group, 0, ON, NEVER)
END
STRUCT(add_offsets_response)
	THROTTLE(0)
	ERROR(0)
END

/* These two must keep the members of commit_partition and commit_topic. */
STRUCT(claimed_partition)
	INT(32, index, 0, ON, 0)
	INT(64, offset, 0, ON, 0)
	FIXED(INT32, leader_epoch, 2, ON, -1)
	STRING(metadata, 0, ON, 0)
END
STRUCT(claimed_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(claimed_partition, partitions, 0, ON, NEVER)
END
STRUCT(commit_in_transaction_request)
	STRING(name, 0, ON, NEVER)
	GROUP(group, 0, ON, NEVER)
	PRODUCER(0)
	INT(32, generation, 3, ON, -1)
	STRING(member, 3, ON, NEVER)
	STRING(instance, 3, ON, 3)
	LIST_AS(commit_topic, claimed_topic, topics, 0, ON, NEVER)
END
STRUCT(commit_in_transaction_response)
	THROTTLE(0)
	LIST(committed_topic, topics, 0, ON, NEVER)
END

STRUCT(end_transaction_request)
	STRING(name, 0, ON, NEVER)
	PRODUCER(0)
	INT(8, commits, 0, ON, 0)
END
STRUCT(end_transaction_response)
	THROTTLE(0)
	ERROR(0)
	PRODUCER(5)
END

/* ---- operating transactions ---- */

STRUCT(describe_transactions_request)
	LIST(text, names, 0, ON, NEVER)
END
STRUCT(described_transaction)
	ERROR(0)
	STRING(name, 0, ON, NEVER)
	STRING(state, 0, ON, NEVER)
	INT(32, timeout_ms, 0, ON, 0)
	INT(64, start_ms, 0, ON, 0)
	PRODUCER(0)
	LIST(wanted_topic, topics, 0, ON, NEVER)
END
STRUCT(describe_transactions_response)
	THROTTLE(0)
	LIST(described_transaction, transactions, 0, ON, NEVER)
END

BARE(producer_id) INT(64, value, 0, ON, 0) END
STRUCT(list_transactions_request)
	LIST(text, states, 0, ON, NEVER)
	LIST(producer_id, producers, 0, ON, NEVER)
	INT(64, age_ms, 1, ON, -1)
	STRING(pattern, 2, ON, 2)
END
STRUCT(listed_transaction)
	STRING(name, 0, ON, NEVER)
	INT(64, producer, 0, ON, 0)
	STRING(state, 0, ON, NEVER)
END
STRUCT(list_transactions_response)
	THROTTLE(0)
	ERROR(0)
	FIXED(LIST, unknown_states, 0, ON, NEVER)
	LIST(listed_transaction, transactions, 0, ON, NEVER)
END

STRUCT(describe_producers_request)
	LIST(wanted_topic, topics, 0, ON, NEVER)
END
STRUCT(active_producer)
	INT(64, id, 0, ON, 0)
	INT(32, epoch, 0, ON, 0)
	FIXED(INT32, last_sequence, 0, ON, -1)
	INT(64, time_ms, 0, ON, -1)
	FIXED(INT32, coordinator_epoch, 0, ON, -1)
	INT(64, first_offset, 0, ON, -1)
END
STRUCT(partition_producers)
	INT(32, index, 0, ON, 0)
	ERROR(0)
	FIXED(STRING, message, 0, ON, 0)
	LIST(active_producer, producers, 0, ON, NEVER)
END
STRUCT(topic_producers)
	TOPIC(name, 0, ON, NEVER)
	LIST(partition_producers, partitions, 0, ON, NEVER)
END
STRUCT(describe_producers_response)
	THROTTLE(0)
	LIST(topic_producers, topics, 0, ON, NEVER)
END

STRUCT(marker)
	PRODUCER(0)
	INT(8, commits, 0, ON, 0)
	LIST(wanted_topic, topics, 0, ON, NEVER)
	FIXED(INT32, coordinator_epoch, 0, ON, 0)
	FIXED(INT8, transaction_version, 2, ON, 0)
END
STRUCT(write_txn_markers_request)
	LIST(marker, markers, 0, ON, NEVER)
END
STRUCT(written_marker)
	INT(64, producer, 0, ON, 0)
	LIST(committed_topic, topics, 0, ON, NEVER)
END
STRUCT(write_txn_markers_response)
	LIST(written_marker, markers, 0, ON, NEVER)
END

#undef PRODUCER
