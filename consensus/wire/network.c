/* The codec of PROBE, PATH and PATH_REPLY. Owns no state. */
#include "consensus/wire/network.h"

#include "consensus/wire/message.h"

#define HEADERS_BYTES (WIRE_HEADER_BYTES + WIRE_MESSAGE_HEADER_BYTES)
#define PROBE_FIELDS_BYTES 17
#define PATH_FIELDS_BYTES 21

const char *const wire_network_names[] = {"up",	     "degraded",  "cut-off", "deaf", "mute",
					  "no-link", "resetting", "removed", NULL};

const char *const wire_network_texts[] = {
	[WIRE_NETWORK_UP] = "has no network fault",
	[WIRE_NETWORK_DEGRADED] = "has lost a port of its bond",
	[WIRE_NETWORK_CUT_OFF] = "exchanges nothing with its peers, although they run",
	[WIRE_NETWORK_DEAF] = "receives nothing from its peers, although they hear it",
	[WIRE_NETWORK_MUTE] = "hears its peers, but they receive nothing from it",
	[WIRE_NETWORK_NO_LINK] = "has no link on its card",
	[WIRE_NETWORK_RESETTING] = "is restarting its card",
	[WIRE_NETWORK_REMOVED] = "has lost its card, and waits for its return",
};

void wire_put_probe(struct qr_writer *writer, const struct wire_probe *probe)
{
	uint8_t *header = wire_message_begin(writer, WIRE_PROBE, 0);

	qr_write_u64(writer, probe->series);
	qr_write_u64(writer, probe->sent_ns);
	qr_write_u8(writer, probe->is_echo);
	qr_write_zeros(writer, (size_t)probe->datagram_bytes - HEADERS_BYTES - PROBE_FIELDS_BYTES);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_probe(const struct wire_message *message, struct wire_probe *probe)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_PROBE);

	probe->series = qr_read_u64(&reader);
	probe->sent_ns = qr_read_u64(&reader);
	probe->is_echo = wire_read_bool(&reader);
	probe->datagram_bytes = (uint16_t)(HEADERS_BYTES + message->body.size_bytes);
	wire_require(&reader, probe->datagram_bytes >= WIRE_PROBE_MIN);
	wire_read_zeros(&reader, qr_reader_left(&reader));
	return wire_message_is_whole(&reader) ? QR_OK : QR_MALFORMED;
}

void wire_put_path(struct qr_writer *writer, const struct wire_path *path)
{
	uint8_t *header = wire_message_begin(writer, WIRE_PATH, 0);

	qr_write_u64(writer, path->request);
	qr_write_u64(writer, path->series);
	qr_write_u8(writer, path->peer);
	qr_write_u16(writer, path->number);
	qr_write_u16(writer, path->datagram_bytes);
	qr_write_zeros(writer, WIRE_PATH_BYTES - PATH_FIELDS_BYTES);
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_path(const struct wire_message *message, struct wire_path *path)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_PATH);

	path->request = qr_read_u64(&reader);
	path->series = qr_read_u64(&reader);
	path->peer = wire_read_node(&reader);
	path->number = qr_read_u16(&reader);
	path->datagram_bytes = qr_read_u16(&reader);
	wire_require(&reader, path->peer != 0);
	wire_require(&reader, path->datagram_bytes == 0 || path->datagram_bytes >= WIRE_PROBE_MIN);
	wire_read_zeros(&reader, WIRE_PATH_BYTES - PATH_FIELDS_BYTES);
	return wire_message_is_whole(&reader) ? QR_OK : QR_MALFORMED;
}

void wire_put_path_reply(struct qr_writer *writer, const struct wire_path_reply *reply)
{
	uint8_t *header = wire_message_begin(writer, WIRE_PATH_REPLY, 0);

	qr_write_u64(writer, reply->request);
	qr_write_u16(writer, reply->series.sent);
	qr_write_u16(writer, reply->series.echoed);
	qr_write_u16(writer, reply->series.received);
	qr_write_u16(writer, reply->series.largest_bytes);
	qr_write_u64(writer, reply->series.round_trips_ns);
	qr_write_u64(writer, reply->series.slowest_ns);
	qr_write_u64(writer, reply->election_timeout_ns);
	qr_write_u16(writer, reply->datagram_max);
	qr_write_u8(writer, reply->is_closed);
	qr_write_u8(writer, reply->card.state);
	qr_write_u8(writer, reply->card.queues);
	qr_write_u8(writer, reply->card.prefix_bits);
	qr_write_u16(writer, reply->card.vlan);
	qr_write_u16(writer, reply->card.peer_port);
	qr_write_u64(writer, reply->card.resolved);
	qr_write_u64(writer, reply->card.handed_over);
	qr_write_bytes(writer, reply->card.ip.bytes, sizeof(struct qr_ip));
	qr_write_bytes(writer, reply->card.gateway.bytes, sizeof(struct qr_ip));
	qr_write_bytes(writer, reply->peer_ip.bytes, sizeof(struct qr_ip));
	wire_message_end(writer, header, 0);
}

enum qr_error wire_get_path_reply(const struct wire_message *message, struct wire_path_reply *reply)
{
	struct qr_reader reader = wire_message_reader(message, WIRE_PATH_REPLY);

	reply->request = qr_read_u64(&reader);
	reply->series.sent = qr_read_u16(&reader);
	reply->series.echoed = qr_read_u16(&reader);
	reply->series.received = qr_read_u16(&reader);
	reply->series.largest_bytes = qr_read_u16(&reader);
	reply->series.round_trips_ns = qr_read_u64(&reader);
	reply->series.slowest_ns = qr_read_u64(&reader);
	reply->election_timeout_ns = qr_read_u64(&reader);
	reply->datagram_max = qr_read_u16(&reader);
	reply->is_closed = wire_read_bool(&reader);
	reply->card.state = wire_read_at_most(&reader, WIRE_NETWORK_STATES - 1);
	reply->card.queues = qr_read_u8(&reader);
	reply->card.prefix_bits = qr_read_u8(&reader);
	reply->card.vlan = qr_read_u16(&reader);
	reply->card.peer_port = qr_read_u16(&reader);
	reply->card.resolved = qr_read_u64(&reader);
	reply->card.handed_over = qr_read_u64(&reader);
	wire_read_ip(&reader, &reply->card.ip);
	wire_read_ip(&reader, &reply->card.gateway);
	wire_read_ip(&reader, &reply->peer_ip);
	return wire_message_is_whole(&reader) ? QR_OK : QR_MALFORMED;
}
