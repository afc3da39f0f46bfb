/*
 * What clients, nodes and control daemons know of each other without being told.
 */
#ifndef QR_WIRE_KNOWN_H
#define QR_WIRE_KNOWN_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#define WIRE_AUDIT_LOG "_audit"	      /* the control daemons make it, and it is never deleted */
#define WIRE_SERVICES_LOG "_services" /* likewise */
#define KAFKA_NAMES_LOG "kafka.names" /* a gateway creates these logs when it needs them */
#define KAFKA_GROUPS_LOG "kafka.groups"
#define KAFKA_GROUP_HOMES 3u /* its first partitions; a group must never get another home */
#define KAFKA_HOMES_LOG "kafka.transactions"
#define KAFKA_HOMES 4u		/* its first partitions; an id must never get another home */
#define WIRE_DAEMON_DISTANCE 80 /* behind a node's ports for clients, which are 16 at most */

/** Whether the control daemons make this log for themselves. */
static inline bool wire_is_daemons_log(const char *name)
{
	return strcmp(name, WIRE_AUDIT_LOG) == 0 || strcmp(name, WIRE_SERVICES_LOG) == 0;
}

/** True if only Kafka gateways may write this log. No role gives that right. */
static inline bool wire_is_gateways_log(const char *name)
{
	return strcmp(name, KAFKA_GROUPS_LOG) == 0 || strcmp(name, KAFKA_NAMES_LOG) == 0;
}

/** The port of a node's control daemon, by default. 0: there is none so high. */
static inline uint16_t wire_daemon_port(uint64_t host_port)
{
	return (uint16_t)(host_port <= UINT16_MAX - WIRE_DAEMON_DISTANCE
				  ? host_port + WIRE_DAEMON_DISTANCE
				  : 0);
}

#endif
