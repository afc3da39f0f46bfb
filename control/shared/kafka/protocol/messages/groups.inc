/*
 * The messages of consumer groups.
 */
#define KAFKA_GROUPS_APIS(X) \
	X(offset_commit, 8, 2, 9, 8) \
	X(offset_fetch, 9, 1, 9, 6) \
	X(find_coordinator, 10, 0, 4, 3) \
	X(join_group, 11, 0, 9, 6) \
	X(heartbeat, 12, 0, 4, 4) \
	X(leave_group, 13, 0, 5, 4) \
	X(sync_group, 14, 0, 5, 4) \
	X(describe_groups, 15, 0, 5, 5) \
	X(list_groups, 16, 0, 5, 3) \
	X(consumer_group_heartbeat, 68, 0, 1, 0) \
	X(consumer_group_describe, 69, 0, 1, 0)

/* ---- members of groups ---- */

STRUCT(find_coordinator_request)
	GROUP(key, 0, 3, NEVER)
	INT(8, key_type, 1, ON, 0)
	LIST(group_name, keys, 4, ON, NEVER)
END
STRUCT(key_coordinator)
	GROUP(key, 4, ON, NEVER)
	INT(32, node, 4, ON, 0)
	STRING(host, 4, ON, NEVER)
	INT(32, port, 4, ON, 0)
	ERROR(4)
	STRING(error_message, 4, ON, 4)
END
STRUCT(find_coordinator_response)
	THROTTLE(1)
	INT(16, error, 0, 3, 0)
	STRING(error_message, 1, 3, 1)
	INT(32, node, 0, 3, 0)
	STRING(host, 0, 3, NEVER)
	INT(32, port, 0, 3, 0)
	LIST(key_coordinator, coordinators, 4, ON, NEVER)
END

STRUCT(protocol)
	STRING(name, 0, ON, NEVER)
	BYTES(metadata, 0, ON, NEVER)
END
STRUCT(join_group_request)
	GROUP(group, 0, ON, NEVER)
	INT(32, session_timeout_ms, 0, ON, 0)
	INT(32, rebalance_timeout_ms, 1, ON, -1)
	STRING(member, 0, ON, NEVER)
	STRING(instance, 5, ON, 5)
	STRING(protocol_type, 0, ON, NEVER)
	LIST(protocol, protocols, 0, ON, NEVER)
	FIXED(STRING, reason, 8, ON, 8)
END
STRUCT(joined_member)
	STRING(member, 0, ON, NEVER)
	STRING(instance, 5, ON, 5)
	BYTES(metadata, 0, ON, NEVER)
END
STRUCT(join_group_response)
	THROTTLE(2)
	ERROR(0)
	INT(32, generation, 0, ON, -1)
	STRING(protocol_type, 7, ON, 7)
	STRING(protocol, 0, ON, 7)
	STRING(leader, 0, ON, NEVER)
	INT(8, skips_assignment, 9, ON, 0)
	STRING(member, 0, ON, NEVER)
	LIST(joined_member, members, 0, ON, NEVER)
END

STRUCT(assignment)
	STRING(member, 0, ON, NEVER)
	BYTES(bytes, 0, ON, NEVER)
END
STRUCT(sync_group_request)
	GROUP(group, 0, ON, NEVER)
	INT(32, generation, 0, ON, 0)
	STRING(member, 0, ON, NEVER)
	STRING(instance, 3, ON, 3)
	STRING(protocol_type, 5, ON, 5)
	STRING(protocol, 5, ON, 5)
	LIST(assignment, assignments, 0, ON, NEVER)
END
STRUCT(sync_group_response)
	THROTTLE(1)
	ERROR(0)
	STRING(protocol_type, 5, ON, 5)
	STRING(protocol, 5, ON, 5)
	BYTES(assignment, 0, ON, NEVER)
END

STRUCT(heartbeat_request)
	GROUP(group, 0, ON, NEVER)
	INT(32, generation, 0, ON, 0)
	STRING(member, 0, ON, NEVER)
	STRING(instance, 3, ON, 3)
END
STRUCT(heartbeat_response)
	THROTTLE(1)
	ERROR(0)
END

STRUCT(leaving_member)
	STRING(member, 3, ON, NEVER)
	STRING(instance, 3, ON, 3)
	FIXED(STRING, reason, 5, ON, 5)
END
STRUCT(leave_group_request)
	GROUP(group, 0, ON, NEVER)
	STRING(member, 0, 2, NEVER)
	LIST(leaving_member, members, 3, ON, NEVER)
END
STRUCT(left_member)
	STRING(member, 3, ON, NEVER)
	STRING(instance, 3, ON, 3)
	ERROR(3)
END
STRUCT(leave_group_response)
	THROTTLE(1)
	ERROR(0)
	LIST(left_member, members, 3, ON, NEVER)
END

/* ---- offsets of groups ---- */

STRUCT(commit_partition)
	INT(32, index, 0, ON, 0)
	INT(64, offset, 0, ON, 0)
	FIXED(INT32, leader_epoch, 6, ON, -1)
	STRING(metadata, 0, ON, 0)
END
STRUCT(commit_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(commit_partition, partitions, 0, ON, NEVER)
END
STRUCT(offset_commit_request)
	GROUP(group, 0, ON, NEVER)
	INT(32, generation, 1, ON, -1)
	STRING(member, 1, ON, NEVER)
	STRING(instance, 7, ON, 7)
	FIXED(INT64, retention_time_ms, 2, 4, -1)
	LIST(commit_topic, topics, 0, ON, NEVER)
END
STRUCT(committed_partition)
	INT(32, index, 0, ON, 0)
	ERROR(0)
END
STRUCT(committed_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(committed_partition, partitions, 0, ON, NEVER)
END
STRUCT(offset_commit_response)
	THROTTLE(3)
	LIST(committed_topic, topics, 0, ON, NEVER)
END

STRUCT(wanted_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(number, partitions, 0, ON, NEVER)
END
STRUCT(wanted_group)
	GROUP(group, 8, ON, NEVER)
	STRING(member, 9, ON, 9)
	INT(32, epoch, 9, ON, -1)
	LIST(wanted_topic, topics, 8, ON, 8)
END
STRUCT(offset_fetch_request)
	GROUP(group, 0, 7, NEVER)
	LIST(wanted_topic, topics, 0, 7, 2)
	LIST(wanted_group, groups, 8, ON, NEVER)
	INT(8, require_stable, 7, ON, 0)
END
STRUCT(partition_offset)
	INT(32, index, 0, ON, 0)
	INT(64, offset, 0, ON, 0)
	FIXED(INT32, leader_epoch, 5, ON, -1)
	STRING(metadata, 0, ON, NEVER)
	ERROR(0)
END
STRUCT(topic_offsets)
	TOPIC(name, 0, ON, NEVER)
	LIST(partition_offset, partitions, 0, ON, NEVER)
END
STRUCT(group_offsets)
	GROUP(group, 8, ON, NEVER)
	LIST(topic_offsets, topics, 8, ON, NEVER)
	ERROR(8)
END
STRUCT(offset_fetch_response)
	THROTTLE(3)
	LIST(topic_offsets, topics, 0, 7, NEVER)
	INT(16, error, 2, 7, 0)
	LIST(group_offsets, groups, 8, ON, NEVER)
END

/* ---- operating groups ---- */

STRUCT(describe_groups_request)
	LIST(group_name, groups, 0, ON, NEVER)
	INT(8, wants_operations, 3, ON, 0)
END
STRUCT(described_member)
	STRING(member, 0, ON, NEVER)
	STRING(instance, 4, ON, 4)
	STRING(client, 0, ON, NEVER)
	STRING(host, 0, ON, NEVER)
	BYTES(metadata, 0, ON, NEVER)
	BYTES(assignment, 0, ON, NEVER)
END
STRUCT(described_group)
	ERROR(0)
	GROUP(group, 0, ON, NEVER)
	STRING(state, 0, ON, NEVER)
	STRING(protocol_type, 0, ON, NEVER)
	STRING(protocol, 0, ON, NEVER)
	LIST(described_member, members, 0, ON, NEVER)
	INT(32, operations, 3, ON, 0)
END
STRUCT(describe_groups_response)
	THROTTLE(1)
	LIST(described_group, groups, 0, ON, NEVER)
END

STRUCT(list_groups_request)
	LIST(text, states, 4, ON, NEVER)
	LIST(text, types, 5, ON, NEVER)
END
STRUCT(listed_group)
	GROUP(group, 0, ON, NEVER)
	STRING(protocol_type, 0, ON, NEVER)
	STRING(state, 4, ON, NEVER)
	STRING(type, 5, ON, NEVER)
END
STRUCT(list_groups_response)
	THROTTLE(1)
	ERROR(0)
	LIST(listed_group, groups, 0, ON, NEVER)
END
