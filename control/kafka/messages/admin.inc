/*
 * The messages that administer topics, their settings and groups.
 */
#define KAFKA_ADMIN_APIS(X)
