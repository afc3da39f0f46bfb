/*
 * The image of a group, which its coordinator stores in the group's home (docs/formats/groups.md).
 * After a release, new fields need a new KAFKA_IMAGE_VERSION.
 */
STRUCT(member_image)
	STRING(id, 0, ON, NEVER)
	STRING(instance, 0, ON, 0)
	STRING(client, 0, ON, 0)
	UUID(host, 0, ON)
	INT(32, session_timeout_ms, 0, ON, 0)
	INT(32, rebalance_timeout_ms, 0, ON, 0)
	STRING(protocol_type, 0, ON, NEVER)
	LIST(protocol, protocols, 0, ON, NEVER)
	BYTES(assignment, 0, ON, NEVER)
END
STRUCT(group_image)
	STRING(name, 0, ON, NEVER)
	INT(64, nonce, 0, ON, 0)
	INT(8, state, 0, ON, 0)
	INT(32, generation, 0, ON, 0)
	STRING(protocol, 0, ON, NEVER)
	STRING(leader, 0, ON, NEVER)
	LIST(member_image, members, 0, ON, NEVER)
END
