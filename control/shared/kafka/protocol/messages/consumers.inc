/*
 * The messages of the consumer protocol (KIP-848). Subscriptions keep the full names of topics.
 */
STRUCT(consumer_topic)
	UUID(id, 0, ON)
	LIST(number, partitions, 0, ON, NEVER)
END
STRUCT(consumer_group_heartbeat_request)
	GROUP(group, 0, ON, NEVER)
	STRING(member, 0, ON, NEVER)
	INT(32, epoch, 0, ON, 0)
	STRING(instance, 0, ON, 0)
	STRING(rack, 0, ON, 0)
	INT(32, rebalance_timeout_ms, 0, ON, -1)
	LIST(text, names, 0, ON, 0)
	STRING(regex, 1, ON, 1)
	STRING(assignor, 0, ON, 0)
	LIST(consumer_topic, owned, 0, ON, 0)
END
STRUCT(assigned_topic)
	UUID(id, 0, ON)
	TOPIC(name, 0, ON, NEVER)
	LIST(number, partitions, 0, ON, NEVER)
END
STRUCT(assigned_topic_id)
	UUID(id, 0, ON)
	TOPIC(name, NEVER, ON, NEVER)
	LIST(number, partitions, 0, ON, NEVER)
END
STRUCT(consumer_assignment)
	LIST_AS(assigned_topic, assigned_topic_id, topics, 0, ON, NEVER)
END
STRUCT(consumer_group_heartbeat_response)
	THROTTLE(0)
	ERROR(0)
	STRING(error_message, 0, ON, 0)
	STRING(member, 0, ON, 0)
	INT(32, epoch, 0, ON, 0)
	INT(32, interval_ms, 0, ON, 0)
	LIST(consumer_assignment, assignment, 0, ON, KAFKA_NULLABLE_STRUCT)
END

/* Version 3 of a classic member's subscription, as coordinator/consumer.h uses it. */
STRUCT(consumer_subscription)
	FIXED(INT16, version, 0, ON, 3)
	LIST(text, names, 0, ON, NEVER)
	BYTES(regex, 0, ON, 0)
	FIXED(INT32, owned_topic_count, 3, ON, 0)
	FIXED(INT32, generation, 3, ON, -1)
	STRING(rack, 3, ON, 3)
END

STRUCT(consumer_group_describe_request)
	LIST(group_name, groups, 0, ON, NEVER)
	INT(8, wants_operations, 0, ON, 0)
END
STRUCT(described_consumer)
	STRING(member, 0, ON, NEVER)
	STRING(instance, 0, ON, 0)
	STRING(rack, 0, ON, 0)
	INT(32, epoch, 0, ON, 0)
	STRING(client, 0, ON, NEVER)
	STRING(host, 0, ON, NEVER)
	LIST(text, names, 0, ON, NEVER)
	STRING(regex, 0, ON, 0)
	LIST(assigned_topic, assignment, 0, ON, NEVER)
	FIXED(INT8, assignment_tag_count, 0, ON, 0)
	LIST(assigned_topic, target, 0, ON, NEVER)
	FIXED(INT8, target_tag_count, 0, ON, 0)
	INT(8, is_upgraded, 1, ON, -1)
END
STRUCT(described_consumer_group)
	ERROR(0)
	STRING(error_message, 0, ON, 0)
	GROUP(group, 0, ON, NEVER)
	STRING(state, 0, ON, NEVER)
	INT(32, epoch, 0, ON, 0)
	INT(32, assignment_epoch, 0, ON, 0)
	STRING(assignor, 0, ON, NEVER)
	LIST(described_consumer, members, 0, ON, NEVER)
	INT(32, operations, 0, ON, 0)
END
STRUCT(consumer_group_describe_response)
	THROTTLE(0)
	LIST(described_consumer_group, groups, 0, ON, NEVER)
END
