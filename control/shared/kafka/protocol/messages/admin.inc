/*
 * The messages that administer topics, their settings and groups.
 */
#define KAFKA_ADMIN_APIS(X) \
	X(create_topics, 19, 2, 7, 5) \
	X(delete_topics, 20, 1, 6, 4) \
	X(delete_records, 21, 0, 2, 2) \
	X(describe_configs, 32, 1, 4, 4) \
	X(alter_configs, 33, 0, 2, 2) \
	X(alter_replica_log_dirs, 34, 1, 2, 2) \
	X(describe_log_dirs, 35, 1, 4, 2) \
	X(create_partitions, 37, 0, 3, 2) \
	X(delete_groups, 42, 0, 2, 2) \
	X(elect_leaders, 43, 0, 2, 2) \
	X(incremental_alter_configs, 44, 0, 1, 1) \
	X(alter_partition_reassignments, 45, 0, 1, 0) \
	X(list_partition_reassignments, 46, 0, 0, 0) \
	X(offset_delete, 47, 0, 0, INT8_MAX)

/* ---- settings ---- */

STRUCT(config_wanted)
	INT(8, type, 0, ON, 0)
	TOPIC(name, 0, ON, NEVER)
	LIST(text, keys, 0, ON, 0)
END
STRUCT(describe_configs_request)
	LIST(config_wanted, resources, 0, ON, NEVER)
	INT(8, wants_synonyms, 1, ON, 0)
	FIXED(INT8, include_documentation, 3, ON, 0)
END
STRUCT(config_synonym)
	STRING(name, 1, ON, NEVER)
	STRING(value, 1, ON, 0)
	INT(8, source, 1, ON, 0)
END
STRUCT(config_entry)
	STRING(name, 0, ON, NEVER)
	STRING(value, 0, ON, 0)
	INT(8, is_read_only, 0, ON, 0)
	INT(8, source, 1, ON, -1)
	FIXED(INT8, is_sensitive, 0, ON, 0)
	LIST(config_synonym, synonyms, 1, ON, NEVER)
	INT(8, type, 3, ON, 0)
	FIXED(STRING, documentation, 3, ON, 0)
END
STRUCT(config_described)
	ERROR(0)
	STRING(message, 0, ON, 0)
	INT(8, type, 0, ON, 0)
	TOPIC(name, 0, ON, NEVER)
	LIST(config_entry, entries, 0, ON, NEVER)
END
STRUCT(describe_configs_response)
	THROTTLE(0)
	LIST(config_described, resources, 0, ON, NEVER)
END

STRUCT(config_value)
	STRING(name, 0, ON, NEVER)
	STRING(value, 0, ON, 0)
END
STRUCT(config_values)
	INT(8, type, 0, ON, 0)
	TOPIC(name, 0, ON, NEVER)
	LIST(config_value, values, 0, ON, NEVER)
END
STRUCT(alter_configs_request)
	LIST(config_values, resources, 0, ON, NEVER)
	INT(8, validate_only, 0, ON, 0)
END
STRUCT(config_altered)
	ERROR(0)
	STRING(message, 0, ON, 0)
	INT(8, type, 0, ON, 0)
	TOPIC(name, 0, ON, NEVER)
END
STRUCT(alter_configs_response)
	THROTTLE(0)
	LIST(config_altered, resources, 0, ON, NEVER)
END

STRUCT(config_edit)
	STRING(name, 0, ON, NEVER)
	INT(8, operation, 0, ON, 0)
	STRING(value, 0, ON, 0)
END
STRUCT(config_edits)
	INT(8, type, 0, ON, 0)
	TOPIC(name, 0, ON, NEVER)
	LIST(config_edit, edits, 0, ON, NEVER)
END
STRUCT(incremental_alter_configs_request)
	LIST(config_edits, resources, 0, ON, NEVER)
	INT(8, validate_only, 0, ON, 0)
END
STRUCT(incremental_alter_configs_response)
	THROTTLE(0)
	LIST(config_altered, resources, 0, ON, NEVER)
END

/* ---- topics ---- */

STRUCT(new_partition)
	INT(32, index, 0, ON, 0)
	LIST(number, nodes, 0, ON, NEVER)
END
STRUCT(new_topic)
	TOPIC(name, 0, ON, NEVER)
	INT(32, partitions, 0, ON, 0)
	INT(16, replicas, 0, ON, 0)
	LIST(new_partition, assignments, 0, ON, NEVER)
	LIST(config_value, values, 0, ON, NEVER)
END
STRUCT(create_topics_request)
	LIST(new_topic, topics, 0, ON, NEVER)
	INT(32, timeout_ms, 0, ON, 0)
	INT(8, validate_only, 1, ON, 0)
END
STRUCT(created_config)
	STRING(name, 5, ON, NEVER)
	STRING(value, 5, ON, 5)
	INT(8, is_read_only, 5, ON, 0)
	INT(8, source, 5, ON, -1)
	FIXED(INT8, is_sensitive, 5, ON, 0)
END
STRUCT(created_topic)
	TOPIC(name, 0, ON, NEVER)
	UUID(id, 7, ON)
	ERROR(0)
	STRING(message, 1, ON, 0)
	INT(32, partitions, 5, ON, -1)
	INT(16, replicas, 5, ON, -1)
	LIST(created_config, entries, 5, ON, 5)
END
STRUCT(create_topics_response)
	THROTTLE(2)
	LIST(created_topic, topics, 0, ON, NEVER)
END

STRUCT(added_partition)
	LIST(number, nodes, 0, ON, NEVER)
END
STRUCT(growing_topic)
	TOPIC(name, 0, ON, NEVER)
	INT(32, partitions, 0, ON, 0)
	LIST(added_partition, assignments, 0, ON, 0)
END
STRUCT(create_partitions_request)
	LIST(growing_topic, topics, 0, ON, NEVER)
	INT(32, timeout_ms, 0, ON, 0)
	INT(8, validate_only, 0, ON, 0)
END
STRUCT(grown_topic)
	TOPIC(name, 0, ON, NEVER)
	ERROR(0)
	STRING(message, 0, ON, 0)
END
STRUCT(create_partitions_response)
	THROTTLE(0)
	LIST(grown_topic, topics, 0, ON, NEVER)
END

STRUCT(unwanted_topic)
	TOPIC(name, 6, ON, 6)
	UUID(id, 6, ON)
END
STRUCT(delete_topics_request)
	LIST(unwanted_topic, topics, 6, ON, NEVER)
	LIST(topic_name, names, 0, 5, NEVER)
	INT(32, timeout_ms, 0, ON, 0)
END
STRUCT(deleted_topic)
	TOPIC(name, 0, ON, 6)
	UUID(id, 6, ON)
	ERROR(0)
	STRING(message, 5, ON, 5)
END
STRUCT(delete_topics_response)
	THROTTLE(1)
	LIST(deleted_topic, topics, 0, ON, NEVER)
END

STRUCT(trim_partition)
	INT(32, index, 0, ON, 0)
	INT(64, offset, 0, ON, 0)
END
STRUCT(trim_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(trim_partition, partitions, 0, ON, NEVER)
END
STRUCT(delete_records_request)
	LIST(trim_topic, topics, 0, ON, NEVER)
	INT(32, timeout_ms, 0, ON, 0)
END
STRUCT(trimmed_partition)
	INT(32, index, 0, ON, 0)
	INT(64, start, 0, ON, 0)
	ERROR(0)
END
STRUCT(trimmed_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(trimmed_partition, partitions, 0, ON, NEVER)
END
STRUCT(delete_records_response)
	THROTTLE(0)
	LIST(trimmed_topic, topics, 0, ON, NEVER)
END

/* ---- replicas ---- */

STRUCT(describe_log_dirs_request)
	LIST(wanted_topic, topics, 0, ON, 0)
END
STRUCT(sized_partition)
	INT(32, index, 0, ON, 0)
	INT(64, size_bytes, 0, ON, 0)
	FIXED(INT64, offset_lag, 0, ON, 0)
	FIXED(INT8, is_future, 0, ON, 0)
END
STRUCT(sized_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(sized_partition, partitions, 0, ON, NEVER)
END
STRUCT(log_dir)
	ERROR(0)
	STRING(name, 0, ON, NEVER)
	LIST(sized_topic, topics, 0, ON, NEVER)
	FIXED(INT64, total_bytes, 4, ON, -1)
	FIXED(INT64, usable_bytes, 4, ON, -1)
END
STRUCT(describe_log_dirs_response)
	THROTTLE(0)
	FIXED(INT16, error, 3, ON, 0)
	LIST(log_dir, directories, 0, ON, NEVER)
END

STRUCT(list_partition_reassignments_request)
	FIXED(INT32, timeout_ms, 0, ON, 0)
	LIST(wanted_topic, topics, 0, ON, 0)
END
STRUCT(moving_partition)
	INT(32, index, 0, ON, 0)
	LIST(number, replicas, 0, ON, NEVER)
	LIST(number, adding, 0, ON, NEVER)
	LIST(number, removing, 0, ON, NEVER)
END
STRUCT(moving_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(moving_partition, partitions, 0, ON, NEVER)
END
STRUCT(list_partition_reassignments_response)
	THROTTLE(0)
	ERROR(0)
	STRING(message, 0, ON, 0)
	LIST(moving_topic, topics, 0, ON, NEVER)
END

STRUCT(target_partition)
	INT(32, index, 0, ON, 0)
	LIST(number, replicas, 0, ON, 0)
END
STRUCT(target_topic)
	TOPIC(name, 0, ON, NEVER)
	LIST(target_partition, partitions, 0, ON, NEVER)
END
STRUCT(alter_partition_reassignments_request)
	INT(32, timeout_ms, 0, ON, 0)
	INT(8, may_resize, 1, ON, 1)
	LIST(target_topic, topics, 0, ON, NEVER)
END
STRUCT(partition_outcome)
	INT(32, index, 0, ON, 0)
	ERROR(0)
	STRING(message, 0, ON, 0)
END
STRUCT(topic_outcome)
	TOPIC(name, 0, ON, NEVER)
	LIST(partition_outcome, partitions, 0, ON, NEVER)
END
STRUCT(alter_partition_reassignments_response)
	THROTTLE(0)
	INT(8, may_resize, 1, ON, 1)
	ERROR(0)
	STRING(message, 0, ON, 0)
	LIST(topic_outcome, topics, 0, ON, NEVER)
END

STRUCT(elect_leaders_request)
	INT(8, is_unclean, 1, ON, 0)
	LIST(wanted_topic, topics, 0, ON, 0)
	INT(32, timeout_ms, 0, ON, 0)
END
STRUCT(elect_leaders_response)
	THROTTLE(0)
	ERROR(1)
	LIST(topic_outcome, topics, 0, ON, NEVER)
END

STRUCT(target_dir)
	STRING(name, 0, ON, NEVER)
	LIST(wanted_topic, topics, 0, ON, NEVER)
END
STRUCT(alter_replica_log_dirs_request)
	LIST(target_dir, directories, 0, ON, NEVER)
END
STRUCT(alter_replica_log_dirs_response)
	THROTTLE(0)
	LIST(committed_topic, topics, 0, ON, NEVER)
END

/* ---- groups ---- */

STRUCT(delete_groups_request)
	LIST(group_name, groups, 0, ON, NEVER)
END
STRUCT(deleted_group)
	GROUP(name, 0, ON, NEVER)
	ERROR(0)
END
STRUCT(delete_groups_response)
	THROTTLE(0)
	LIST(deleted_group, groups, 0, ON, NEVER)
END

STRUCT(offset_delete_request)
	GROUP(group, 0, ON, NEVER)
	LIST(wanted_topic, topics, 0, ON, NEVER)
END
STRUCT(offset_delete_response)
	ERROR(0)
	THROTTLE(0)
	LIST(committed_topic, topics, 0, ON, NEVER)
END
