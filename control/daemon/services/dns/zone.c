/*
 * What the names of the zone mean. Owns nothing.
 *
 *	quorate                        SOA and NS
 *	[TAG.]NAME.service.quorate     A, AAAA and SRV of the passing instances
 *	_NAME._tcp.service.quorate     the same, as RFC 2782 spells it
 *	HEX.addr.quorate               A or AAAA: the target of an SRV record spells its address
 *
 * NXDOMAIN tells a resolver that nothing exists below a name either (RFC 8020), so the names above
 * these have no data instead. Every TTL is 0, also that of negative answers: health changes at any
 * time.
 *
 * The zone has no CNAME, because an alias cannot stand beside SRV records (RFC 1034 §3.6.2). An
 * instance with a host name contributes the addresses of that name instead.
 */
#include "control/daemon/services/dns/zone.h"

#include <ctype.h>
#include <strings.h>

#define APEX "\7quorate" /* with its zero, a name in wire format */
#define ADDRESSES "\4addr" APEX
#define LABELS_MAX (LDNS_MAX_DOMAINLEN / 2)
#define DRAWS_MAX 1024 /* many instances may share an address */
#define HOSTS_MAX 16   /* host names whose addresses one reply holds */
#define SRV_NUMBERS_BYTES 6
#define V4_BYTES 4

/* One query on its way to a reply. */
struct work {
	struct ctl_dns_zone *zone;
	qr_ns now;
	struct ctl_dns_query query;
	struct ctl_dns_reply reply;
	const uint8_t *labels[LABELS_MAX]; /* each begins with its length; [0] is the last one */
	size_t label_count;
	struct qr_ip sent[CTL_DNS_ANSWERS_MAX]; /* a set of records has no duplicates */
	size_t sent_count;
	bool is_pending;    /* the lookup of a host name is running */
	bool is_unresolved; /* the resolver has answered for none of the host names */
};

_Static_assert(HOSTS_MAX *DP_HOSTNAME_ADDRESSES_MAX <= CTL_DNS_ANSWERS_MAX, "`sent` has room");

/* ---- names ---- */

static void split(struct work *work)
{
	const uint8_t *name = work->query.name;
	size_t count = 0;

	for (const uint8_t *at = name; *at != 0; at += *at + 1)
		count++;
	work->label_count = count;
	for (const uint8_t *at = name; *at != 0; at += *at + 1)
		work->labels[--count] = at;
}

static bool is_label(const struct work *work, size_t index, const char *text)
{
	return index < work->label_count && work->labels[index][0] == strlen(text) &&
	       strncasecmp((const char *)work->labels[index] + 1, text, strlen(text)) == 0;
}

/* The labels from the first one down to `last`, with dots between. False: one holds a zero. */
static bool join(const struct work *work, size_t last, char text[LDNS_MAX_DOMAINLEN])
{
	size_t size_bytes = 0;

	for (size_t i = work->label_count; i > last; i--) {
		const uint8_t *label = work->labels[i - 1];

		memcpy(text + size_bytes, label + 1, label[0]);
		size_bytes += label[0];
		text[size_bytes++] = i - 1 > last ? '.' : '\0';
	}
	return strlen(text) + 1 == size_bytes;
}

static struct qr_span bytes_of(const struct qr_ip *ip)
{
	return qr_ip_is_v4(*ip) ? (struct qr_span){ip->bytes + QR_IP_V4_AT, V4_BYTES}
				: (struct qr_span){ip->bytes, sizeof(ip->bytes)};
}

static void write_target(struct qr_writer *writer, const struct ctl_dns_target *target)
{
	static const char digits[] = "0123456789abcdef";
	struct qr_span address = bytes_of(&target->ip);

	if (target->host != NULL) {
		qr_write_bytes(writer, target->host, target->host_bytes);
		return;
	}
	qr_write_u8(writer, (uint8_t)(2 * address.size_bytes));
	for (size_t i = 0; i < address.size_bytes; i++) {
		qr_write_u8(writer, (uint8_t)digits[address.data[i] >> 4]);
		qr_write_u8(writer, (uint8_t)digits[address.data[i] & 15]);
	}
	qr_write_bytes(writer, ADDRESSES, sizeof(ADDRESSES));
}

static bool read_target(const uint8_t *label, struct qr_ip *ret_ip)
{
	size_t size_bytes = label[0] / 2u;
	struct qr_ip ip = qr_ip_of_v4(0);

	if (label[0] != 2 * V4_BYTES && label[0] != 2 * sizeof(ip.bytes))
		return false;
	for (size_t i = 0; i < size_bytes; i++) {
		const uint8_t *pair = label + 1 + 2 * i;

		if (!isxdigit(pair[0]) || !isxdigit(pair[1]))
			return false;
		ip.bytes[sizeof(ip.bytes) - size_bytes + i] =
			(uint8_t)(ldns_hexdigit_to_int((char)pair[0]) * 16 +
				  ldns_hexdigit_to_int((char)pair[1]));
	}
	*ret_ip = ip;
	return true;
}

/* ---- records ---- */

/* An answer that does not fit truncates the reply; an additional record does not: RFC 2181 §9. */
static size_t add(struct work *work, const struct ctl_dns_record *record)
{
	size_t data_at = ctl_dns_reply_add(&work->reply, record);

	if (data_at == 0 && record->section == LDNS_SECTION_ANSWER)
		work->reply.is_truncated = true;
	return data_at;
}

static void add_soa(struct work *work, ldns_pkt_section section)
{
	/*
	 * Nothing transfers the zone, so only the last number counts: the TTL of negative answers.
	 */
	static const char data[] = APEX "\0\12hostmaster" APEX "\0"
					"\0\0\0\1\0\0\x0e\x10\0\0\x02\x58\0\x01\x51\x80\0\0\0\0";

	(void)add(work,
		  &(struct ctl_dns_record){
			  .section = section,
			  .owner_at = CTL_DNS_QUESTION_AT + work->query.name_bytes - sizeof(APEX),
			  .type = LDNS_RR_TYPE_SOA,
			  .data = {(const uint8_t *)data, sizeof(data) - 1},
		  });
}

/* Every zone has an NS record (RFC 2181 §6.1). A local zone names itself there (RFC 6303 §3). */
static void add_ns(struct work *work)
{
	(void)add(work, &(struct ctl_dns_record){
				.section = LDNS_SECTION_ANSWER,
				.owner_at = CTL_DNS_QUESTION_AT,
				.type = LDNS_RR_TYPE_NS,
				.data = {(const uint8_t *)APEX, sizeof(APEX)},
			});
}

static void add_address(struct work *work, ldns_pkt_section section, size_t owner_at,
			struct qr_ip ip)
{
	for (size_t i = 0; i < work->sent_count; i++) {
		if (qr_ip_is_same(work->sent[i], ip))
			return;
	}
	work->sent[work->sent_count++] = ip;
	(void)add(work, &(struct ctl_dns_record){
				.section = section,
				.owner_at = owner_at,
				.type = qr_ip_is_v4(ip) ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA,
				.data = bytes_of(&ip),
			});
}

/* One step of Fisher and Yates's shuffle. */
static const struct ctl_dns_target *draw(struct work *work, struct ctl_dns_targets *targets,
					 size_t index)
{
	size_t other = index + qr_prng_below(&work->zone->prng, targets->count - index);
	const struct ctl_dns_target *target = targets->at[other];

	targets->at[other] = targets->at[index];
	targets->at[index] = target;
	return target;
}

static void add_addresses(struct work *work, struct ctl_dns_targets *targets)
{
	for (size_t i = 0; i < targets->count && i < DRAWS_MAX; i++) {
		add_address(work, LDNS_SECTION_ANSWER, CTL_DNS_QUESTION_AT,
			    draw(work, targets, i)->ip);
		if (work->reply.is_truncated || work->sent_count == CTL_DNS_ANSWERS_MAX)
			return;
	}
}

static void add_host_addresses(struct work *work, struct ctl_dns_targets *targets, bool is_v4)
{
	work->is_unresolved = true;
	for (size_t i = 0; i < targets->count && i < HOSTS_MAX; i++) {
		const struct ctl_dns_host host = work->zone->find_host(
			work->zone->hosts, draw(work, targets, i)->host_text, work->now);

		work->is_pending |= host.state == CTL_DNS_HOST_PENDING;
		work->is_unresolved &= host.state != CTL_DNS_HOST_KNOWN;
		for (unsigned j = 0; j < host.count; j++) {
			if (qr_ip_is_v4(host.ips[j]) == is_v4) {
				add_address(work, LDNS_SECTION_ANSWER, CTL_DNS_QUESTION_AT,
					    host.ips[j]);
			}
		}
	}
}

/* @return where the name of its target stands; 0: it does not fit. */
static size_t add_srv(struct work *work, const struct ctl_dns_target *target)
{
	uint8_t data[SRV_NUMBERS_BYTES + LDNS_MAX_DOMAINLEN];
	struct qr_writer name = qr_writer_over(data + SRV_NUMBERS_BYTES, LDNS_MAX_DOMAINLEN);
	size_t data_at;

	ldns_write_uint16(data, 1); /* the priority */
	ldns_write_uint16(data + 2, target->weight);
	ldns_write_uint16(data + 4, target->port);
	write_target(&name, target);
	data_at = add(work, &(struct ctl_dns_record){
				    .section = LDNS_SECTION_ANSWER,
				    .owner_at = CTL_DNS_QUESTION_AT,
				    .type = LDNS_RR_TYPE_SRV,
				    .data = {data, SRV_NUMBERS_BYTES + qr_writer_size(&name)},
			    });
	return data_at == 0 ? 0 : data_at + SRV_NUMBERS_BYTES;
}

static bool is_same(const struct ctl_dns_target *a, const struct ctl_dns_target *b)
{
	return a->port == b->port && qr_ip_is_same(a->ip, b->ip) &&
	       a->host_bytes == b->host_bytes &&
	       (a->host == NULL || memcmp(a->host, b->host, a->host_bytes) == 0);
}

static void add_services(struct work *work, struct ctl_dns_targets *targets)
{
	size_t names_at[CTL_DNS_ANSWERS_MAX];
	size_t count = 0;

	while (count < targets->count && count < CTL_DNS_ANSWERS_MAX && !work->reply.is_truncated) {
		const struct ctl_dns_target *target = draw(work, targets, count);
		size_t first = 0;

		while (!is_same(targets->at[first], target))
			first++;
		names_at[count] = first == count ? add_srv(work, target) : 0;
		count++;
	}
	for (size_t i = 0; i < count && !work->reply.is_truncated; i++) {
		if (names_at[i] != 0 && targets->at[i]->host == NULL)
			add_address(work, LDNS_SECTION_ADDITIONAL, names_at[i], targets->at[i]->ip);
	}
}

/* ---- answers ---- */

/* ANY gets one type of record (RFC 8482 §4.1): addresses. */
static bool wants(const struct work *work, enum ctl_dns_kind kind)
{
	return work->query.type == LDNS_RR_TYPE_ANY ||
	       work->query.type == (kind == CTL_DNS_V4 ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA);
}

static void answer_group(struct work *work, struct ctl_dns_group *group)
{
	struct ctl_dns_targets *of = group->of;

	if (work->query.type == LDNS_RR_TYPE_SRV) {
		add_services(work, &of[CTL_DNS_ALL]);
	} else if (wants(work, CTL_DNS_V4) && of[CTL_DNS_V4].count > 0) {
		add_addresses(work, &of[CTL_DNS_V4]);
	} else if (wants(work, CTL_DNS_V6) && of[CTL_DNS_V6].count > 0) {
		add_addresses(work, &of[CTL_DNS_V6]);
	} else if ((wants(work, CTL_DNS_V4) || wants(work, CTL_DNS_V6)) &&
		   of[CTL_DNS_HOST].count > 0 && of[CTL_DNS_HOST].count == of[CTL_DNS_ALL].count) {
		add_host_addresses(work, &of[CTL_DNS_HOST], wants(work, CTL_DNS_V4));
	}
}

/* @return whether the name exists. */
static bool answer_service(struct work *work)
{
	bool is_rfc_2782 = is_label(work, 2, "_tcp");
	struct ctl_dns_group *group = NULL;
	char name[LDNS_MAX_DOMAINLEN];

	if (is_rfc_2782 && work->label_count == 3)
		return true;
	if (!join(work, is_rfc_2782 ? 3 : 2, name))
		return false;
	if (!is_rfc_2782 || name[0] == '_')
		group = ctl_dns_view_find(work->zone->view, name + is_rfc_2782, work->now);
	if (group != NULL) {
		answer_group(work, group);
		return true;
	}
	/* "orders._tcp" is the parent of "_v2.orders._tcp". */
	return is_rfc_2782 && ctl_dns_view_find(work->zone->view, name, work->now) != NULL;
}

static bool answer_address(struct work *work)
{
	struct qr_ip ip;

	if (work->label_count != 3 || !read_target(work->labels[2], &ip))
		return false;
	if (wants(work, qr_ip_is_v4(ip) ? CTL_DNS_V4 : CTL_DNS_V6))
		add_address(work, LDNS_SECTION_ANSWER, CTL_DNS_QUESTION_AT, ip);
	return true;
}

/* @return whether the name exists. */
static bool answer_name(struct work *work)
{
	if (work->label_count == 1) {
		if (work->query.type == LDNS_RR_TYPE_SOA || work->query.type == LDNS_RR_TYPE_ANY)
			add_soa(work, LDNS_SECTION_ANSWER);
		if (work->query.type == LDNS_RR_TYPE_NS)
			add_ns(work);
		return true;
	}
	if (is_label(work, 1, "service"))
		return work->label_count == 2 || answer_service(work);
	return is_label(work, 1, "addr") && (work->label_count == 2 || answer_address(work));
}

static enum ctl_dns_result answer_query(struct work *work, const struct ctl_dns_request *request)
{
	const struct ctl_dns_query *query = &work->query;
	struct ctl_dns_reply *reply = &work->reply;
	bool exists;

	split(work);
	if (query->class != LDNS_RR_CLASS_IN || !is_label(work, 0, "quorate") ||
	    query->type == LDNS_RR_TYPE_AXFR || query->type == LDNS_RR_TYPE_IXFR) {
		reply->code = LDNS_RCODE_REFUSED;
		return CTL_DNS_REFUSED;
	}
	if (request->is_stale && is_label(work, 1, "service")) {
		reply->code = LDNS_RCODE_SERVFAIL;
		return CTL_DNS_FAILED;
	}
	reply->is_authoritative = true;
	exists = answer_name(work);
	if (reply->is_truncated)
		return CTL_DNS_TRUNCATED;
	if (reply->counts[LDNS_SECTION_ANSWER] > 0)
		return CTL_DNS_ANSWERED;
	if (work->is_pending && request->may_wait)
		return CTL_DNS_PENDING;
	if (work->is_unresolved) {
		reply->is_authoritative = false;
		reply->code = LDNS_RCODE_SERVFAIL;
		return CTL_DNS_FAILED;
	}
	reply->code = exists ? LDNS_RCODE_NOERROR : LDNS_RCODE_NXDOMAIN;
	add_soa(work, LDNS_SECTION_AUTHORITY);
	return exists ? CTL_DNS_NO_DATA : CTL_DNS_NO_NAME;
}

enum ctl_dns_result ctl_dns_zone_answer(struct ctl_dns_zone *zone,
					const struct ctl_dns_request *request, uint8_t *room,
					size_t *ret_bytes)
{
	struct work work = {.zone = zone, .now = request->now};
	int code = ctl_dns_query_read(request->bytes, &work.query);
	size_t asked_bytes = request->bytes.size_bytes;
	enum ctl_dns_result result;
	size_t size_bytes;

	*ret_bytes = 0;
	if (code == CTL_DNS_NO_QUERY)
		return CTL_DNS_DROPPED;
	ctl_dns_reply_init(&work.reply, &work.query, room,
			   request->is_tcp ? CTL_DNS_TCP_MAX : work.query.udp_bytes);
	work.reply.code = code;
	if (code == LDNS_RCODE_NOERROR) {
		result = answer_query(&work, request);
	} else {
		result = code == LDNS_RCODE_FORMERR ? CTL_DNS_MALFORMED : CTL_DNS_REFUSED;
	}
	if (result == CTL_DNS_PENDING)
		return result;
	size_bytes = ctl_dns_reply_size(&work.reply);
	/* An empty reply is no larger than its query, and sends a real client to TCP. */
	if (!request->is_tcp && size_bytes > asked_bytes &&
	    !ctl_dns_limit_take(&zone->limit, request->from, size_bytes - asked_bytes,
				request->now)) {
		ctl_dns_reply_truncate(&work.reply);
		result = CTL_DNS_TRUNCATED;
	}
	*ret_bytes = ctl_dns_reply_finish(&work.reply);
	return result;
}
