/* A producer for a machine's partition, in memory that its successors use again. Pure. */
#ifndef DP_CLIENT_STATE_MACHINE_APPENDER_H
#define DP_CLIENT_STATE_MACHINE_APPENDER_H

#include "dataplane/client/protocol/mailbox.h"
#include "dataplane/client/state_machine/format.h"

struct dp_appender {
	struct dp_client *client;
	uint32_t record_max_bytes;
	qr_ns timeout_ns;
	struct dp_producer *producer;
	uint8_t *ring;
	bool is_open;
};

/** Set the first three fields before. */
void dp_appender_init(struct dp_appender *appender, struct qr_arena *arena);
/** `config` has only the fence and the callback. Returns false if the client has no room. */
bool dp_appender_open(struct dp_appender *appender, const struct dp_machine_place *place,
		      struct dp_producer_config config);
void dp_appender_close(struct dp_appender *appender, struct dp_machine_place *place);
/** The error that has ended the open producer, or QR_OK. */
enum qr_error dp_appender_error(const struct dp_appender *appender);
/** The most bytes of a value. That is very few until an open session has told the nodes' limit. */
uint32_t dp_appender_room_bytes(const struct dp_appender *appender, uint32_t log_max_bytes);
/** Append a labelled record to the open producer. Errors: QR_AGAIN, QR_TOO_LARGE. */
QR_MUST_USE enum qr_error dp_appender_append(struct dp_appender *appender, uint32_t log_max_bytes,
					     const struct wire_label *label, struct qr_span value);

#endif
