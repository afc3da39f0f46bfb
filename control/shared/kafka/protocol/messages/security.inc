/*
 * The messages that authenticate a connection, and those that administer ACLs and users.
 */
#define KAFKA_SECURITY_APIS(X) \
	X(sasl_handshake, 17, 0, 1, INT8_MAX) \
	X(describe_acls, 29, 1, 3, 2) \
	X(create_acls, 30, 1, 3, 2) \
	X(delete_acls, 31, 1, 3, 2) \
	X(sasl_authenticate, 36, 0, 2, 2) \
	X(describe_client_quotas, 48, 0, 1, 1) \
	X(alter_client_quotas, 49, 0, 1, 1) \
	X(describe_credentials, 50, 0, 0, 0) /* DescribeUserScramCredentials */ \
	X(alter_credentials, 51, 0, 0, 0) /* AlterUserScramCredentials */

STRUCT(sasl_handshake_request)
	STRING(mechanism, 0, ON, NEVER)
END
STRUCT(sasl_handshake_response)
	ERROR(0)
	LIST(text, mechanisms, 0, ON, NEVER)
END

STRUCT(sasl_authenticate_request)
	BYTES(message, 0, ON, NEVER)
END
STRUCT(sasl_authenticate_response)
	ERROR(0)
	STRING(error_message, 0, ON, 0)
	BYTES(message, 0, ON, NEVER)
	INT(64, session_lifetime_ms, 1, ON, 0)
END

STRUCT(describe_acls_request)
	INT(8, type, 0, ON, 0)
	STRING(name, 0, ON, 0)
	INT(8, pattern, 0, ON, 0)
	STRING(principal, 0, ON, 0)
	STRING(host, 0, ON, 0)
	INT(8, operation, 0, ON, 0)
	INT(8, permission, 0, ON, 0)
END
STRUCT(acl_entry)
	STRING(principal, 0, ON, NEVER)
	STRING(host, 0, ON, NEVER)
	INT(8, operation, 0, ON, 0)
	INT(8, permission, 0, ON, 0)
END
STRUCT(acl_resource)
	INT(8, type, 0, ON, 0)
	STRING(name, 0, ON, NEVER)
	INT(8, pattern, 0, ON, 0)
	LIST(acl_entry, entries, 0, ON, NEVER)
END
STRUCT(describe_acls_response)
	THROTTLE(0)
	ERROR(0)
	STRING(message, 0, ON, 0)
	LIST(acl_resource, resources, 0, ON, NEVER)
END

STRUCT(acl)
	INT(8, type, 0, ON, 0)
	STRING(name, 0, ON, 0)
	INT(8, pattern, 0, ON, 0)
	STRING(principal, 0, ON, 0)
	STRING(host, 0, ON, 0)
	INT(8, operation, 0, ON, 0)
	INT(8, permission, 0, ON, 0)
END
STRUCT(outcome)
	ERROR(0)
	STRING(message, 0, ON, 0)
END
STRUCT(create_acls_request)
	LIST(acl, acls, 0, ON, NEVER)
END
STRUCT(create_acls_response)
	THROTTLE(0)
	LIST(outcome, results, 0, ON, NEVER)
END

STRUCT(delete_acls_request)
	LIST(acl, filters, 0, ON, NEVER)
END
STRUCT(deleted_acl)
	ERROR(0)
	STRING(message, 0, ON, 0)
	INT(8, type, 0, ON, 0)
	STRING(name, 0, ON, NEVER)
	INT(8, pattern, 0, ON, 0)
	STRING(principal, 0, ON, NEVER)
	STRING(host, 0, ON, NEVER)
	INT(8, operation, 0, ON, 0)
	INT(8, permission, 0, ON, 0)
END
STRUCT(deleted_acls)
	ERROR(0)
	STRING(message, 0, ON, 0)
	LIST(deleted_acl, acls, 0, ON, NEVER)
END
STRUCT(delete_acls_response)
	THROTTLE(0)
	LIST(deleted_acls, results, 0, ON, NEVER)
END

STRUCT(quota_filter)
	STRING(type, 0, ON, NEVER)
	INT(8, match, 0, ON, 0)
	STRING(name, 0, ON, 0)
END
STRUCT(quota_entity)
	STRING(type, 0, ON, NEVER)
	STRING(name, 0, ON, 0)
END
STRUCT(quota_value)
	STRING(key, 0, ON, NEVER)
	INT(64, double_bits, 0, ON, 0)
END
STRUCT(described_quota)
	LIST(quota_entity, entity, 0, ON, NEVER)
	LIST(quota_value, values, 0, ON, NEVER)
END
STRUCT(describe_client_quotas_request)
	LIST(quota_filter, filters, 0, ON, NEVER)
	INT(8, is_strict, 0, ON, 0)
END
STRUCT(describe_client_quotas_response)
	THROTTLE(0)
	ERROR(0)
	STRING(message, 0, ON, 0)
	LIST(described_quota, entries, 0, ON, 0)
END

STRUCT(quota_operation)
	STRING(key, 0, ON, NEVER)
	INT(64, double_bits, 0, ON, 0)
	INT(8, removes, 0, ON, 0)
END
STRUCT(quota_change)
	LIST(quota_entity, entity, 0, ON, NEVER)
	LIST(quota_operation, operations, 0, ON, NEVER)
END
STRUCT(alter_client_quotas_request)
	LIST(quota_change, entries, 0, ON, NEVER)
	INT(8, validate_only, 0, ON, 0)
END
STRUCT(altered_quota)
	ERROR(0)
	STRING(message, 0, ON, 0)
	LIST(quota_entity, entity, 0, ON, NEVER)
END
STRUCT(alter_client_quotas_response)
	THROTTLE(0)
	LIST(altered_quota, entries, 0, ON, NEVER)
END

STRUCT(user_name)
	STRING(name, 0, ON, NEVER)
END
STRUCT(describe_credentials_request)
	LIST(user_name, users, 0, ON, 0)
END
STRUCT(credential)
	INT(8, mechanism, 0, ON, 0)
	INT(32, iterations, 0, ON, 0)
END
STRUCT(described_user)
	STRING(name, 0, ON, NEVER)
	ERROR(0)
	STRING(message, 0, ON, 0)
	LIST(credential, credentials, 0, ON, NEVER)
END
STRUCT(describe_credentials_response)
	THROTTLE(0)
	ERROR(0)
	STRING(message, 0, ON, 0)
	LIST(described_user, users, 0, ON, NEVER)
END

STRUCT(old_credential)
	STRING(name, 0, ON, NEVER)
	INT(8, mechanism, 0, ON, 0)
END
STRUCT(new_credential)
	STRING(name, 0, ON, NEVER)
	INT(8, mechanism, 0, ON, 0)
	INT(32, iterations, 0, ON, 0)
	BYTES(salt, 0, ON, NEVER)
	BYTES(salted_password, 0, ON, NEVER)
END
STRUCT(alter_credentials_request)
	LIST(old_credential, deletions, 0, ON, NEVER)
	LIST(new_credential, upsertions, 0, ON, NEVER)
END
STRUCT(altered_user)
	STRING(name, 0, ON, NEVER)
	ERROR(0)
	STRING(message, 0, ON, 0)
END
STRUCT(alter_credentials_response)
	THROTTLE(0)
	LIST(altered_user, users, 0, ON, NEVER)
END
