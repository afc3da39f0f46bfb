/*
 * The messages that identify producers and run their transactions.
 */
#define KAFKA_TRANSACTIONS_APIS(X) \
	X(init_producer_id, 22, 0, 4, 2)

STRUCT(init_producer_id_request)
	STRING(transactional_id, 0, ON, 0)
	FIXED(INT32, transaction_timeout_ms, 0, ON, 0)
	FIXED(INT64, producer, 3, ON, -1)
	FIXED(INT16, epoch, 3, ON, -1)
END
STRUCT(init_producer_id_response)
	THROTTLE(0)
	ERROR(0)
	INT(64, producer, 0, ON, -1)
	INT(16, epoch, 0, ON, 0)
END
