/*
 * The messages that authenticate a connection.
 */
#define KAFKA_SECURITY_APIS(X)
