/*
 * DNS messages (RFC 1035, 6891): a query as the zone needs it, and a reply that grows record by
 * record until it is full. Pure, apart from the heap.
 */
#ifndef CTL_SERVICES_DNS_MESSAGE_H
#define CTL_SERVICES_DNS_MESSAGE_H

#include "consensus/base/codec.h"
#include "consensus/base/ip.h"

#include <ldns/ldns.h>

#define CTL_DNS_UDP_MAX 1232 /* bytes of a query, and of a reply over UDP: it needs no fragments */
#define CTL_DNS_TCP_MAX 65535
#define CTL_DNS_QUESTION_AT 12 /* where the name of the question stands in a message */

struct ctl_dns_query {
	uint16_t id;
	uint16_t flags;			  /* those that the reply repeats: opcode, RD and CD */
	uint16_t type;			  /* LDNS_RR_TYPE_A, … */
	uint16_t class;			  /* LDNS_RR_CLASS_IN, … */
	bool has_edns;			  /* then the reply has it too */
	bool wants_dnssec;		  /* the reply repeats the bit: RFC 3225 §3 */
	uint16_t udp_bytes;		  /* the client takes a reply of this size over UDP */
	size_t name_bytes;		  /* 0: the query has no usable question */
	uint8_t name[LDNS_MAX_DOMAINLEN]; /* in wire format, in the client's spelling */
};

#define CTL_DNS_BAD_VERSION 16 /* an extended response code: RFC 6891 §9 */
#define CTL_DNS_NO_QUERY (-1)

/**
 * @return LDNS_RCODE_NOERROR; the code that refuses the query; or CTL_DNS_NO_QUERY for bytes that
 *         must get no reply. `ret_query` is written in every case.
 */
int ctl_dns_query_read(struct qr_span bytes, struct ctl_dns_query *ret_query);

struct ctl_dns_reply {
	const struct ctl_dns_query *query;
	struct qr_writer writer; /* ends before the room for EDNS */
	uint16_t counts[LDNS_SECTION_ADDITIONAL + 1];
	int code; /* LDNS_RCODE_NOERROR at first */
	bool is_authoritative;
	bool is_truncated;
};

/** Repeat the question. @param size_bytes  512 at least. */
void ctl_dns_reply_init(struct ctl_dns_reply *reply, const struct ctl_dns_query *query,
			uint8_t *room, size_t size_bytes);
/** Forget all records, and tell the client to ask again over TCP. */
void ctl_dns_reply_truncate(struct ctl_dns_reply *reply);
/** The size that the message has if it is finished now. */
size_t ctl_dns_reply_size(const struct ctl_dns_reply *reply);
/** Write the header and EDNS. @return the size of the message. */
size_t ctl_dns_reply_finish(struct ctl_dns_reply *reply);

/** A record of the class IN with a TTL of 0. */
struct ctl_dns_record {
	ldns_pkt_section section; /* add them section by section */
	size_t owner_at;	  /* its name stands there in the message */
	uint16_t type;
	struct qr_span data;
};

/** @return where its data stands in the message; 0: it does not fit, and nothing has changed. */
size_t ctl_dns_reply_add(struct ctl_dns_reply *reply, const struct ctl_dns_record *record);

#endif
