/*
 * Tickets and passes as bytes. Owns no state. Nonces are random, which bounds the tickets of one
 * key at 2^32 (NIST SP 800-38D §8.3): a thousand a minute for eight years.
 */
#include "consensus/seal/ticket.h"
#include "consensus/seal/acl.h"
#include "consensus/seal/alias.h"

#include "consensus/base/assert.h"

#define VERSION 1
#define OPEN_BYTES (1 + 4 + SEAL_NONCE_BYTES)		/* version, key, nonce */
#define FIXED_BYTES (SEAL_SECRET_BYTES + 8 + 8 + 1 + 1) /* hidden, in front of the subject */
#define TICKET_MIN (OPEN_BYTES + FIXED_BYTES + SEAL_TAG_BYTES)

/*
 * Rates take the top bits of `issued` and `expires_ms`, so a quota never crowds out a grant. A flag
 * in the subject's length says so.
 */
#define HAS_RATES 0x80u
#define RATE_SHIFT 48
#define BELOW_RATE (((uint64_t)1 << RATE_SHIFT) - 1)
#define MANTISSA_BITS 11

_Static_assert(TICKET_MIN + SEAL_GRANTS_MAX == SEAL_TICKET_MAX, "the grants take the rest");

struct seal_ticket seal_ticket_for(const char *subject, uint64_t issued)
{
	struct seal_ticket ticket = {.issued = issued};
	size_t size_bytes = strlen(subject);

	if (size_bytes > SEAL_SUBJECT_MAX) {
		size_bytes = SEAL_SUBJECT_MAX;
		while (size_bytes > 0 && ((uint8_t)subject[size_bytes] & 0xc0) == 0x80)
			size_bytes--;
	}
	memcpy(ticket.subject, subject, size_bytes);
	return ticket;
}

struct seal_ticket seal_ticket_of_key(const char *subject)
{
	struct seal_ticket ticket = seal_ticket_for(subject, SEAL_OF_KEY);
	bool fits = seal_ticket_grant(&ticket, "*", SEAL_ALL_RIGHTS) &&
		    seal_ticket_grant(&ticket, "_*", SEAL_ALL_RIGHTS);

	QR_ASSERT(fits);
	ticket.monitors = true;
	return ticket;
}

bool seal_ticket_grant(struct seal_ticket *ticket, const char *pattern, unsigned rights)
{
	size_t size_bytes = strlen(pattern);
	size_t room_bytes = SEAL_GRANTS_MAX - strlen(ticket->subject) - ticket->grants_bytes;
	uint8_t *at = ticket->grants + ticket->grants_bytes;

	QR_ASSERT(rights <= UINT8_MAX);
	if (size_bytes == 0 || rights == 0 || size_bytes + 2 > room_bytes)
		return false;
	at[0] = (uint8_t)rights;
	at[1] = (uint8_t)size_bytes;
	/* NOLINTNEXTLINE(bugprone-not-null-terminated-result): its length stands in front */
	memcpy(at + 2, pattern, size_bytes);
	ticket->grants_bytes = (uint8_t)(ticket->grants_bytes + size_bytes + 2);
	return true;
}

static unsigned covering_rights(const struct seal_ticket *ticket, const char *log)
{
	struct qr_reader grants = qr_reader_over(ticket->grants, ticket->grants_bytes);
	unsigned all = 0;

	while (qr_reader_left(&grants) != 0) {
		unsigned rights = qr_read_u8(&grants);
		struct qr_span pattern = {.size_bytes = qr_read_u8(&grants)};

		pattern.data = qr_read_bytes(&grants, pattern.size_bytes);
		if (grants.failed || !seal_pattern_covers(pattern, log))
			continue;
		if (pattern.data[pattern.size_bytes - 1] == '*' && ticket->issued != SEAL_OF_KEY &&
		    seal_is_internal_topic(log))
			rights &= SEAL_GROUP_RIGHTS; /* a consumer group may have the same name */
		if (rights > SEAL_ALL_RIGHTS && !seal_pattern_covers_stored(pattern, log, false))
			rights &= SEAL_ALL_RIGHTS;
		if (rights > SEAL_ALL_RIGHTS && !seal_pattern_covers_stored(pattern, log, true))
			rights &= SEAL_ALL_RIGHTS | ~SEAL_GROUP_RIGHTS;
		all |= rights;
	}
	return all;
}

unsigned seal_ticket_rights(const struct seal_ticket *ticket, const char *log)
{
	return covering_rights(ticket, log) & SEAL_ALL_RIGHTS;
}

unsigned seal_ticket_rights_with_acls(const struct seal_ticket *ticket, const char *name)
{
	unsigned all = covering_rights(ticket, name);

	return (all | all >> SEAL_ACL_SHIFT) & SEAL_ALL_RIGHTS;
}

/** Of a ticket's bytes: what is hidden in them, bound to what stands in front. */
static struct seal_job job_of(struct qr_span bytes, uint8_t *out)
{
	return (struct seal_job){
		.nonce = bytes.data + OPEN_BYTES - SEAL_NONCE_BYTES,
		.associated = {bytes.data, OPEN_BYTES},
		.text = {bytes.data + OPEN_BYTES, bytes.size_bytes - OPEN_BYTES - SEAL_TAG_BYTES},
		.out = out,
	};
}

/** Put a rate, rounded down to a mantissa and an exponent, above a number. */
static uint64_t add_rate(uint64_t number, uint64_t rate)
{
	uint64_t exponent = 0;

	for (; rate >> MANTISSA_BITS != 0; rate >>= 1)
		exponent++;
	return qr_earlier(exponent << MANTISSA_BITS | rate, UINT16_MAX) << RATE_SHIFT |
	       qr_earlier(number, BELOW_RATE);
}

static uint64_t take_rate(uint64_t *number)
{
	uint64_t packed = *number >> RATE_SHIFT;

	*number &= BELOW_RATE;
	return packed % (1u << MANTISSA_BITS) << (packed >> MANTISSA_BITS);
}

struct seal_pass seal_pass_make(const struct seal_keyring *ring, const struct seal_ticket *ticket,
				uint64_t now_ms, const struct seal_luck *luck)
{
	uint64_t life_ms = ticket->expires_ms > now_ms ? ticket->expires_ms - now_ms : 0;
	struct seal_pass pass = {.life_ms = life_ms < UINT32_MAX ? (uint32_t)life_ms : UINT32_MAX,
				 .session = luck->session};
	struct qr_writer writer = qr_writer_over(pass.ticket, sizeof(pass.ticket));
	size_t subject_bytes = strlen(ticket->subject);
	const uint64_t *rates = ticket->rates;
	bool has_rates = rates[QR_APPENDS] != 0 || rates[QR_READS] != 0;
	struct seal_job job;
	uint8_t *tag;

	QR_ASSERT(ring->count != 0);
	qr_write_u8(&writer, VERSION);
	qr_write_u32(&writer, ring->keys[0].id);
	qr_write_bytes(&writer, luck->nonce, sizeof(luck->nonce));
	qr_write_bytes(&writer, luck->session.bytes, sizeof(luck->session.bytes));
	qr_write_u64(&writer,
		     has_rates ? add_rate(ticket->issued, rates[QR_APPENDS]) : ticket->issued);
	qr_write_u64(&writer, has_rates ? add_rate(ticket->expires_ms, rates[QR_READS])
					: ticket->expires_ms);
	qr_write_u8(&writer, ticket->monitors);
	qr_write_u8(&writer, (uint8_t)(subject_bytes | (has_rates ? HAS_RATES : 0)));
	qr_write_bytes(&writer, ticket->subject, subject_bytes);
	qr_write_bytes(&writer, ticket->grants, ticket->grants_bytes);
	tag = qr_write_room(&writer, SEAL_TAG_BYTES);
	QR_ASSERT(tag != NULL);
	pass.ticket_bytes = (uint32_t)qr_writer_size(&writer);
	job = job_of((struct qr_span){pass.ticket, pass.ticket_bytes}, pass.ticket + OPEN_BYTES);
	seal_encrypt(&ring->keys[0].tickets, &job, tag);
	return pass;
}

uint32_t seal_ticket_key(struct qr_span bytes)
{
	struct qr_reader reader = qr_reader_over(bytes.data, bytes.size_bytes);

	if (bytes.size_bytes < TICKET_MIN || bytes.size_bytes > SEAL_TICKET_MAX ||
	    qr_read_u8(&reader) != VERSION)
		return 0;
	return qr_read_u32(&reader);
}

static enum qr_error read_hidden(struct qr_reader reader, struct seal_ticket *ret_ticket,
				 struct seal_secret *ret_session)
{
	const uint8_t *session = qr_read_bytes(&reader, SEAL_SECRET_BYTES);
	struct seal_ticket ticket = {0};
	const uint8_t *subject;
	uint8_t subject_bytes;

	ticket.issued = qr_read_u64(&reader);
	ticket.expires_ms = qr_read_u64(&reader);
	ticket.monitors = (qr_read_u8(&reader) & 1) != 0;
	subject_bytes = qr_read_u8(&reader);
	if ((subject_bytes & HAS_RATES) != 0) {
		subject_bytes ^= HAS_RATES;
		ticket.rates[QR_APPENDS] = take_rate(&ticket.issued);
		ticket.rates[QR_READS] = take_rate(&ticket.expires_ms);
	}
	subject = qr_read_bytes(&reader, subject_bytes);
	if (session == NULL || subject == NULL || subject_bytes > SEAL_SUBJECT_MAX)
		return QR_MALFORMED;
	memcpy(ticket.subject, subject, subject_bytes);
	QR_ASSERT(qr_reader_left(&reader) <= SEAL_GRANTS_MAX);
	ticket.grants_bytes = (uint8_t)qr_reader_left(&reader);
	memcpy(ticket.grants, reader.at, ticket.grants_bytes);
	memcpy(ret_session->bytes, session, SEAL_SECRET_BYTES);
	*ret_ticket = ticket;
	return QR_OK;
}

enum qr_error seal_ticket_open(const struct seal_keyring *ring, struct qr_span bytes,
			       struct seal_ticket *ret_ticket, struct seal_secret *ret_session)
{
	uint32_t id = seal_ticket_key(bytes);
	const struct seal_key *key = seal_keyring_find(ring, id);
	enum qr_error error = QR_DENIED;
	uint8_t hidden[SEAL_TICKET_MAX];
	struct seal_job job;

	if (key == NULL)
		return id == 0 ? QR_MALFORMED : QR_NOT_FOUND;
	job = job_of(bytes, hidden);
	if (seal_decrypt(&key->tickets, &job, bytes.data + bytes.size_bytes - SEAL_TAG_BYTES)) {
		error = read_hidden(qr_reader_over(hidden, job.text.size_bytes), ret_ticket,
				    ret_session);
	}
	seal_wipe(hidden, SEAL_SECRET_BYTES);
	return error;
}

size_t seal_pass_write(const struct seal_pass *pass, uint8_t ret_bytes[SEAL_PASS_MAX])
{
	struct qr_writer writer = qr_writer_over(ret_bytes, SEAL_PASS_MAX);

	qr_write_u32(&writer, pass->life_ms);
	qr_write_bytes(&writer, pass->session.bytes, sizeof(pass->session.bytes));
	qr_write_bytes(&writer, pass->ticket, pass->ticket_bytes);
	QR_ASSERT(!writer.failed);
	return qr_writer_size(&writer);
}

bool seal_pass_read(struct qr_span bytes, struct seal_pass *ret_pass)
{
	struct qr_reader reader = qr_reader_over(bytes.data, bytes.size_bytes);
	uint32_t life_ms = qr_read_u32(&reader);
	const uint8_t *session = qr_read_bytes(&reader, SEAL_SECRET_BYTES);
	struct qr_span ticket = {reader.at, qr_reader_left(&reader)};

	if (session == NULL || seal_ticket_key(ticket) == 0)
		return false;
	*ret_pass =
		(struct seal_pass){.life_ms = life_ms, .ticket_bytes = (uint32_t)ticket.size_bytes};
	memcpy(ret_pass->session.bytes, session, SEAL_SECRET_BYTES);
	memcpy(ret_pass->ticket, ticket.data, ticket.size_bytes);
	return true;
}
