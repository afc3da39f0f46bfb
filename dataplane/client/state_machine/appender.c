/* The appender of appender.h. Owns its producer and that one's ring. */
#include "dataplane/client/state_machine/appender.h"

#include "consensus/base/log_settings.h"
#include "dataplane/client/protocol/internal.h"

#define BUFFER_RECORDS 3u /* of the largest size */

void dp_appender_init(struct dp_appender *appender, struct qr_arena *arena)
{
	appender->producer = qr_arena_take(arena, sizeof(*appender->producer), 64);
	appender->ring =
		qr_arena_take(arena, (size_t)BUFFER_RECORDS * appender->record_max_bytes, 64);
}

bool dp_appender_open(struct dp_appender *appender, const struct dp_machine_place *place,
		      struct dp_producer_config config)
{
	QR_ASSERT(!appender->is_open);
	config.group = place->group;
	config.replicas = place->replicas;
	config.leader = place->leader;
	config.buffer_bytes = BUFFER_RECORDS * appender->record_max_bytes;
	config.window_chunks = WIRE_WINDOW_CHUNKS;
	config.shares_path = true;
	config.record_max_bytes = appender->record_max_bytes;
	config.timeout_ns = appender->timeout_ns;
	appender->is_open =
		dp_producer_init(appender->producer, appender->ring, appender->client, &config);
	return appender->is_open;
}

void dp_appender_close(struct dp_appender *appender, struct dp_machine_place *place)
{
	if (!appender->is_open)
		return;
	place->leader = dp_producer_leader(appender->producer);
	place->replicas |= qr_nodes_of(place->leader);
	dp_producer_remove(appender->producer);
	appender->is_open = false;
}

enum qr_error dp_appender_error(const struct dp_appender *appender)
{
	return appender->is_open ? dp_producer_error(appender->producer) : QR_OK;
}

uint32_t dp_appender_room_bytes(const struct dp_appender *appender, uint32_t log_max_bytes)
{
	uint64_t limit_bytes = 0;

	if (appender->is_open && dp_producer_is_open(appender->producer)) {
		dp_producer_allow(appender->producer, log_max_bytes);
		limit_bytes =
			qr_record_limit(log_max_bytes, appender->producer->config.record_max_bytes);
		limit_bytes = qr_earlier(limit_bytes, appender->producer->config.record_max_bytes);
	}
	return (uint32_t)qr_later(limit_bytes, 2 * (uint64_t)DP_COMMAND_OVERHEAD_BYTES) -
	       DP_COMMAND_OVERHEAD_BYTES;
}

enum qr_error dp_appender_append(struct dp_appender *appender, uint32_t log_max_bytes,
				 const struct wire_label *label, struct qr_span value)
{
	uint8_t bytes[WIRE_LABEL_MAX_BYTES];
	const struct wire_record_header header = {
		{(const uint8_t *)WIRE_LABEL_NAME, strlen(WIRE_LABEL_NAME)},
		wire_label_encode(label, bytes)};
	const struct wire_record record = {.value = value, .header_count = 1, .headers = &header};
	uint64_t sequence;
	enum qr_error error;

	QR_ASSERT(appender->is_open);
	/* A record that the nodes refuse would end the session, with all other pending commands. */
	if (value.size_bytes > dp_appender_room_bytes(appender, log_max_bytes))
		return dp_producer_is_open(appender->producer) ? QR_TOO_LARGE : QR_AGAIN;
	error = dp_producer_append_record(appender->producer, &record, &sequence);
	/* The owner's next turn replaces a producer that has ended. */
	return dp_producer_error(appender->producer) != QR_OK ? QR_AGAIN : error;
}
