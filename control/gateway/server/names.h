/*
 * The full names behind aliases (alias.h), which only lists need. Each is a record in one log,
 * which every gateway follows. A name is stored before its topic or its group comes to exist.
 * A group with a home keeps its name in its image instead, so that the name goes with the group.
 */
#ifndef CTL_KAFKA_SERVER_NAMES_H
#define CTL_KAFKA_SERVER_NAMES_H

#include "consensus/wire/known.h"
#include "control/shared/kafka/protocol/alias.h"

#include "dataplane/client/quorate.h"

struct kafka_gateway;
struct kafka_request;

/** Zeroed memory is a gateway's first state. The gateway's client closes the three handles. */
struct kafka_names {
	struct kafka_aliases known;
	qr_group log;	  /* that is followed; 0: there is none */
	qr_ns loading_ns; /* until then lists wait for `known`; 0: it has reached `end` */
	qr_ns retry_ns;	  /* no reading begins earlier */
	qr_ns adopt_ns;	  /* when to look for topics without a name again */
	qr_offset next;	  /* to read */
	qr_offset end;	  /* of the log, when reading began */
	struct quorate_query *tail;
	struct quorate_reader *reader;
	struct quorate_producer *producer;
};

/** How far one request has come with storing its names. */
struct kafka_storing {
	bool has_created; /* it has asked a daemon for the log */
	bool has_appended;
	bool has_ended;
};

/** Follow the log. Call it in each turn, after kafka_topics_follow. */
void kafka_names_follow(struct kafka_gateway *gateway);
/**
 * True while a request must wait: for the known names to load, or for its own to be stored. It
 * gives up in time, so a handler that creates a topic must ask kafka_names_have.
 */
bool kafka_names_await(struct kafka_request *request, int16_t key);
/** True if a group's name is stored, or will be stored with the group. Only for the first loop. */
bool kafka_names_admit_group(const struct kafka_gateway *gateway, struct qr_span group);
/** Give the request's groups their full names, after its handler. Only for the first loop. */
void kafka_names_give_groups(const struct kafka_request *request);

/** True if Kafka's name for this log or group is the same, or is stored. */
static inline bool kafka_names_have(const struct kafka_names *names, struct qr_span name)
{
	return !kafka_needs_alias(name) || kafka_aliases_find(&names->known, name).data != NULL;
}

#endif
