/*
 * The messages with which a client finds the gateways and the topics.
 */
#define KAFKA_CLUSTER_APIS(X) \
	X(metadata, 3, 0, 12, 9) \
	X(api_versions, 18, 0, 4, 3) \
	X(describe_cluster, 60, 0, 1, 0) \
	X(describe_topic_partitions, 75, 0, 0, 0)
/* The response to another gateway's probe has this version, and only one field. */
#define KAFKA_PROBE_VERSION (-1)

STRUCT(api_versions_request)
	STRING(software_name, 3, ON, NEVER)
	STRING(software_version, 3, ON, NEVER)
END
STRUCT(api_range)
	INT(16, key, 0, ON, 0)
	INT(16, first, 0, ON, 0)
	INT(16, last, 0, ON, 0)
END
STRUCT(feature)
	STRING(name, 3, ON, NEVER)
	FIXED(INT16, lowest, 3, ON, 2)
	FIXED(INT16, highest, 3, ON, 2)
END
/* Three tagged fields announce one feature, transaction.version 2. Each has a tag and a size. */
BARE(api_versions_response)
	BYTES(greeting, KAFKA_PROBE_VERSION, KAFKA_PROBE_VERSION, NEVER)
	ERROR(0)
	LIST(api_range, apis, 0, ON, NEVER)
	THROTTLE(1)
	FIXED(INT8, tag_count, 3, ON, 3)
	FIXED(INT8, tag, 3, ON, 0) FIXED(INT8, size, 3, ON, 26) LIST(feature, supported, 3, ON, NEVER)
	FIXED(INT8, tag, 3, ON, 1) FIXED(INT8, size, 3, ON, 8) FIXED(INT64, epoch, 3, ON, 0)
	FIXED(INT8, tag, 3, ON, 2) FIXED(INT8, size, 3, ON, 26) LIST(feature, finalized, 3, ON, NEVER)
END

STRUCT(metadata_wanted)
	UUID(id, 10, ON)
	TOPIC(name, 0, ON, 10)
END
STRUCT(metadata_request)
	LIST(metadata_wanted, topics, 0, ON, 1)
	INT(8, allows_creation, 4, ON, 1)
	INT(8, wants_cluster_operations, 8, 10, 0)
	INT(8, wants_topic_operations, 8, ON, 0)
END
STRUCT(metadata_broker)
	INT(32, node, 0, ON, 0)
	STRING(host, 0, ON, NEVER)
	INT(32, port, 0, ON, 0)
	STRING(rack, 1, ON, 1)
END
STRUCT(metadata_partition)
	ERROR(0)
	INT(32, index, 0, ON, 0)
	INT(32, leader, 0, ON, 0)
	INT(32, leader_epoch, 7, ON, -1)
	LIST(number, replicas, 0, ON, NEVER)
	LIST(number, in_sync_replicas, 0, ON, NEVER)
	LIST(number, offline_replicas, 5, ON, NEVER)
END
STRUCT(metadata_topic)
	ERROR(0)
	TOPIC(name, 0, ON, 12)
	UUID(id, 10, ON)
	INT(8, is_internal, 1, ON, 0)
	LIST(metadata_partition, partitions, 0, ON, NEVER)
	INT(32, operations, 8, ON, 0)
END
STRUCT(metadata_response)
	THROTTLE(3)
	LIST(metadata_broker, brokers, 0, ON, NEVER)
	STRING(cluster, 2, ON, 2)
	INT(32, controller, 1, ON, -1)
	LIST(metadata_topic, topics, 0, ON, NEVER)
	INT(32, operations, 8, 10, 0)
END

STRUCT(describe_cluster_request)
	INT(8, wants_operations, 0, ON, 0)
	INT(8, endpoint_type, 1, ON, 1)
END
STRUCT(cluster_broker)
	INT(32, node, 0, ON, 0)
	STRING(host, 0, ON, NEVER)
	INT(32, port, 0, ON, 0)
	STRING(rack, 0, ON, 0)
END
STRUCT(describe_cluster_response)
	THROTTLE(0)
	ERROR(0)
	FIXED(STRING, message, 0, ON, 0)
	FIXED(INT8, endpoint_type, 1, ON, 1)
	STRING(cluster, 0, ON, NEVER)
	INT(32, controller, 0, ON, -1)
	LIST_AS(metadata_broker, cluster_broker, brokers, 0, ON, NEVER)
	INT(32, operations, 0, ON, 0)
END

STRUCT(topic_cursor)
	TOPIC(name, 0, ON, NEVER)
	INT(32, index, 0, ON, 0)
END
/* These three must keep the members of metadata_wanted, metadata_partition and metadata_topic. */
STRUCT(paged_wanted)
	UUID(id, NEVER, ON)
	TOPIC(name, 0, ON, NEVER)
END
STRUCT(paged_partition)
	ERROR(0)
	INT(32, index, 0, ON, 0)
	INT(32, leader, 0, ON, 0)
	INT(32, leader_epoch, 0, ON, -1)
	LIST(number, replicas, 0, ON, NEVER)
	LIST(number, in_sync_replicas, 0, ON, NEVER)
	FIXED(LIST, eligible_leaders, 0, ON, NEVER)
	FIXED(LIST, last_known_eligible_leaders, 0, ON, NEVER)
	LIST(number, offline_replicas, 0, ON, NEVER)
END
STRUCT(paged_topic)
	ERROR(0)
	TOPIC(name, 0, ON, 0)
	UUID(id, 0, ON)
	INT(8, is_internal, 0, ON, 0)
	LIST(paged_partition, partitions, 0, ON, NEVER)
	INT(32, operations, 0, ON, 0)
END
STRUCT(describe_topic_partitions_request)
	LIST_AS(metadata_wanted, paged_wanted, topics, 0, ON, NEVER)
	INT(32, partitions_max, 0, ON, 0)
	LIST(topic_cursor, cursor, 0, ON, KAFKA_NULLABLE_STRUCT)
END
STRUCT(describe_topic_partitions_response)
	THROTTLE(0)
	LIST_AS(metadata_topic, paged_topic, topics, 0, ON, NEVER)
	LIST(topic_cursor, cursor, 0, ON, KAFKA_NULLABLE_STRUCT)
END
