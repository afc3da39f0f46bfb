/*
 * The messages that authenticate a connection, and the question about access control lists.
 */
#define KAFKA_SECURITY_APIS(X) \
	X(sasl_handshake, 17, 0, 1, INT8_MAX) \
	X(describe_acls, 29, 1, 3, 2) \
	X(sasl_authenticate, 36, 0, 2, 2)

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
	FIXED(INT8, resource_type, 0, ON, 0)
	FIXED(STRING, resource_name, 0, ON, 0)
	FIXED(INT8, pattern_type, 1, ON, 0)
	FIXED(STRING, principal, 0, ON, 0)
	FIXED(STRING, host, 0, ON, 0)
	FIXED(INT8, operation, 0, ON, 0)
	FIXED(INT8, permission_type, 0, ON, 0)
END
STRUCT(describe_acls_response)
	THROTTLE(0)
	ERROR(0)
	STRING(error_message, 0, ON, 0)
	FIXED(LIST, resources, 0, ON, NEVER)
END
