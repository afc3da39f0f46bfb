/*
 * The messages of Kafka's protocol, as far as the gateway offers them. messages.h makes a struct of
 * each, and messages.c the rows that codec.c follows. Fields stand in the order of the wire.
 *
 *   INT(bits, name, first, last, fallback)  the fallback applies to versions without the field
 *   STRING, BYTES(name, first, last, null)  the field may be null from the version `null` on
 *   TOPIC, GROUP(name, first, last, null)   a string that the codec translates (alias.h)
 *   UUID(name, first, last)
 *   LIST(element, name, first, last, null)
 *   LIST_AS(element, shape, name, first, last, null)  is read by another shape with the same members
 *   FIXED(type, name, first, last, value)   has no member: skipped in requests, and constant in
 *                                           responses. For text and lists, `value` is `null`
 *
 * Each file lists its requests as X(name, key, first version, last version, first flexible version).
 * A comment after a row gives Kafka's name for the request, if that differs.
 * `first` and `last` are the versions that have the field. A BARE element has no tagged fields.
 */

#define STRING(name, first, last, null) SPAN(STRING, name, first, last, null)
#define BYTES(name, first, last, null) SPAN(BYTES, name, first, last, null)
#define TOPIC(name, first, last, null) SPAN(TOPIC, name, first, last, null)
#define GROUP(name, first, last, null) SPAN(GROUP, name, first, last, null)

BARE(number) INT(32, value, 0, ON, 0) END
BARE(text) STRING(value, 0, ON, NEVER) END
BARE(topic_name) TOPIC(value, 0, ON, NEVER) END
BARE(group_name) GROUP(value, 0, ON, NEVER) END

#define THROTTLE(first) FIXED(INT32, throttle_time_ms, first, ON, 0)
#define LIST(element, name, first, last, null) LIST_AS(element, element, name, first, last, null)
#define ERROR(first) INT(16, error, first, ON, 0)

#include "control/shared/kafka/protocol/messages/cluster.inc"
#include "control/shared/kafka/protocol/messages/records.inc"
#include "control/shared/kafka/protocol/messages/groups.inc"
#include "control/shared/kafka/protocol/messages/consumers.inc"
#include "control/shared/kafka/protocol/messages/transactions.inc"
#include "control/shared/kafka/protocol/messages/admin.inc"
#include "control/shared/kafka/protocol/messages/security.inc"
#include "control/shared/kafka/protocol/messages/images.inc"

#undef THROTTLE
#undef ERROR
#undef STRUCT
#undef BARE
#undef END
#undef INT
#undef STRING
#undef BYTES
#undef TOPIC
#undef GROUP
#undef SPAN
#undef UUID
#undef LIST
#undef LIST_AS
#undef FIXED
