/*
 * ldns reads queries. Replies are written here, because ldns encodes only whole packets and cannot
 * say whether one more record fits. Every owner name is a pointer to a name earlier in the message.
 * Owns nothing.
 */
#include "control/daemon/services/dns/message.h"

#include "consensus/base/assert.h"

#define FLAG_REPLY 0x8000u
#define FLAG_OPCODE 0x7800u
#define FLAG_AUTHORITATIVE 0x0400u
#define FLAG_TRUNCATED 0x0200u
#define FLAG_RECURSION_DESIRED 0x0100u
#define FLAG_CHECKING_DISABLED 0x0010u
#define FLAG_DNSSEC_OK 0x8000u /* of EDNS */
#define POINTER 0xc000u
#define POINTER_MAX 0x3fffu
#define RECORD_BYTES 12 /* without its data */
#define EDNS_BYTES 11

/* ---- queries ---- */

/* A compressed name would make the reply's copy of the question longer than the query. */
static bool take_question(const ldns_rr *question, struct qr_span bytes,
			  struct ctl_dns_query *query)
{
	const ldns_rdf *name = ldns_rr_owner(question);
	size_t name_bytes = ldns_rdf_size(name);

	if (name_bytes > sizeof(query->name) ||
	    CTL_DNS_QUESTION_AT + name_bytes + 2 * sizeof(uint16_t) > bytes.size_bytes ||
	    memcmp(bytes.data + CTL_DNS_QUESTION_AT, ldns_rdf_data(name), name_bytes) != 0)
		return false;
	memcpy(query->name, ldns_rdf_data(name), name_bytes);
	query->name_bytes = name_bytes;
	query->type = (uint16_t)ldns_rr_get_type(question);
	query->class = (uint16_t)ldns_rr_get_class(question);
	return true;
}

static int take_packet(const ldns_pkt *packet, struct qr_span bytes, struct ctl_dns_query *query)
{
	if (!take_question(ldns_rr_list_rr(ldns_pkt_question(packet), 0), bytes, query))
		return LDNS_RCODE_FORMERR;
	query->has_edns = ldns_pkt_edns(packet);
	query->wants_dnssec = ldns_pkt_edns_do(packet);
	if (ldns_pkt_edns_udp_size(packet) > query->udp_bytes)
		query->udp_bytes = ldns_pkt_edns_udp_size(packet);
	if (query->udp_bytes > CTL_DNS_UDP_MAX)
		query->udp_bytes = CTL_DNS_UDP_MAX;
	if (ldns_pkt_edns_version(packet) != 0)
		return CTL_DNS_BAD_VERSION;
	return (query->flags & FLAG_OPCODE) == 0 ? LDNS_RCODE_NOERROR : LDNS_RCODE_NOTIMPL;
}

int ctl_dns_query_read(struct qr_span bytes, struct ctl_dns_query *ret_query)
{
	const uint8_t *header = bytes.data;
	ldns_pkt *packet = NULL;
	int code;

	*ret_query = (struct ctl_dns_query){.udp_bytes = LDNS_MIN_BUFLEN};
	/* Two servers that answer replies would never stop. */
	if (bytes.size_bytes < LDNS_HEADER_SIZE || (ldns_read_uint16(header + 2) & FLAG_REPLY) != 0)
		return CTL_DNS_NO_QUERY;
	ret_query->id = LDNS_ID_WIRE(header);
	ret_query->flags = ldns_read_uint16(header + 2) &
			   (FLAG_OPCODE | FLAG_RECURSION_DESIRED | FLAG_CHECKING_DISABLED);
	/* An IXFR has one record of authority, and EDNS is one additional record. */
	if (bytes.size_bytes > CTL_DNS_UDP_MAX || LDNS_QDCOUNT(header) != 1 ||
	    LDNS_ANCOUNT(header) != 0 || LDNS_NSCOUNT(header) > 1 || LDNS_ARCOUNT(header) > 1 ||
	    ldns_wire2pkt(&packet, bytes.data, bytes.size_bytes) != LDNS_STATUS_OK) {
		return (ret_query->flags & FLAG_OPCODE) == 0 ? LDNS_RCODE_FORMERR
							     : LDNS_RCODE_NOTIMPL;
	}
	code = take_packet(packet, bytes, ret_query);
	ldns_pkt_free(packet);
	return code;
}

/* ---- replies ---- */

static void write_16(struct qr_writer *writer, unsigned value)
{
	qr_write_u8(writer, (uint8_t)(value >> 8));
	qr_write_u8(writer, (uint8_t)value);
}

static void write_question(struct ctl_dns_reply *reply)
{
	const struct ctl_dns_query *query = reply->query;

	memset(reply->counts, 0, sizeof(reply->counts));
	reply->writer.at = reply->writer.start + CTL_DNS_QUESTION_AT;
	if (query->name_bytes == 0)
		return;
	qr_write_bytes(&reply->writer, query->name, query->name_bytes);
	write_16(&reply->writer, query->type);
	write_16(&reply->writer, query->class);
	reply->counts[LDNS_SECTION_QUESTION] = 1;
}

void ctl_dns_reply_init(struct ctl_dns_reply *reply, const struct ctl_dns_query *query,
			uint8_t *room, size_t size_bytes)
{
	QR_ASSERT(size_bytes >= LDNS_MIN_BUFLEN);
	*reply = (struct ctl_dns_reply){
		.query = query,
		.writer = qr_writer_over(room, size_bytes - (query->has_edns ? EDNS_BYTES : 0)),
	};
	write_question(reply);
}

void ctl_dns_reply_truncate(struct ctl_dns_reply *reply)
{
	write_question(reply);
	reply->is_truncated = true;
}

size_t ctl_dns_reply_add(struct ctl_dns_reply *reply, const struct ctl_dns_record *record)
{
	struct qr_writer *writer = &reply->writer;
	size_t data_at = qr_writer_size(writer) + RECORD_BYTES;

	if (qr_writer_left(writer) < RECORD_BYTES + record->data.size_bytes ||
	    record->owner_at > POINTER_MAX)
		return 0;
	write_16(writer, POINTER | (unsigned)record->owner_at);
	write_16(writer, record->type);
	write_16(writer, LDNS_RR_CLASS_IN);
	qr_write_u32(writer, 0);
	write_16(writer, (unsigned)record->data.size_bytes);
	qr_write_bytes(writer, record->data.data, record->data.size_bytes);
	reply->counts[record->section]++;
	return data_at;
}

size_t ctl_dns_reply_size(const struct ctl_dns_reply *reply)
{
	return qr_writer_size(&reply->writer) + (reply->query->has_edns ? EDNS_BYTES : 0);
}

static void write_edns(struct ctl_dns_reply *reply)
{
	struct qr_writer *writer = &reply->writer;

	writer->end += EDNS_BYTES;
	qr_write_u8(writer, 0); /* the root */
	write_16(writer, LDNS_RR_TYPE_OPT);
	write_16(writer, CTL_DNS_UDP_MAX);
	qr_write_u8(writer, (uint8_t)(reply->code >> 4));
	qr_write_u8(writer, 0); /* the version */
	write_16(writer, reply->query->wants_dnssec ? FLAG_DNSSEC_OK : 0);
	write_16(writer, 0); /* no options */
	reply->counts[LDNS_SECTION_ADDITIONAL]++;
}

size_t ctl_dns_reply_finish(struct ctl_dns_reply *reply)
{
	struct qr_writer header = qr_writer_over(reply->writer.start, LDNS_HEADER_SIZE);

	if (reply->query->has_edns)
		write_edns(reply);
	write_16(&header, reply->query->id);
	write_16(&header, FLAG_REPLY | reply->query->flags |
				  (reply->is_authoritative ? FLAG_AUTHORITATIVE : 0) |
				  (reply->is_truncated ? FLAG_TRUNCATED : 0) |
				  ((unsigned)reply->code & LDNS_RCODE_MASK));
	for (unsigned i = 0; i <= LDNS_SECTION_ADDITIONAL; i++)
		write_16(&header, reply->counts[i]);
	QR_ASSERT(!reply->writer.failed);
	return qr_writer_size(&reply->writer);
}
