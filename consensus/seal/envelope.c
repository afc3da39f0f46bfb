/*
 * The header of a sealed datagram, and what is done to its body. Owns no state. Every byte of the
 * header but the tag itself is associated data.
 */
#include "consensus/base/assert.h"
#include "consensus/seal/handshake.h"
#include "consensus/seal/internal.h"
#include "consensus/wire/message.h"

#define VERSION_AT 4
#define COUNTER_AT 24
#define TAG_AT 40
#define VOUCHED_MAX (SEAL_HELLO_MAX - SEAL_TAG_BYTES)

bool seal_is_envelope(struct qr_span datagram)
{
	return datagram.size_bytes >= WIRE_HEADER_BYTES &&
	       datagram.data[VERSION_AT] == SEAL_VERSION;
}

/** Whether the fields go together, so that each datagram has one meaning. */
static bool is_consistent(const struct seal_header *header, size_t size_bytes)
{
	bool is_link = header->kind == SEAL_LINK;
	bool is_refusal = header->kind == SEAL_REFUSAL;
	bool of_node = header->wire.from != 0;

	if (is_link != (header->wire.source == WIRE_FROM_PEER) || is_link != (header->key != 0) ||
	    is_refusal != (header->refusal != SEAL_REFUSED_NOT))
		return false;
	if (header->kind == SEAL_CHANNEL)
		return true;
	return of_node != (header->kind == SEAL_HELLO) &&
	       (!is_refusal || size_bytes == WIRE_HEADER_BYTES);
}

enum qr_error seal_header_read(struct qr_span datagram, struct seal_header *ret_header)
{
	struct qr_reader reader = qr_reader_over(datagram.data, datagram.size_bytes);
	struct seal_header header;

	wire_require(&reader, datagram.size_bytes <= WIRE_DATAGRAM_MAX);
	wire_require(&reader, qr_read_u32(&reader) == WIRE_MAGIC);
	wire_require(&reader, qr_read_u8(&reader) == SEAL_VERSION);
	header.wire.source = (enum wire_source)wire_read_at_most(&reader, WIRE_FROM_PEER);
	header.wire.from = wire_read_node(&reader);
	header.wire.to = wire_read_node(&reader);
	header.wire.cluster = qr_read_u64(&reader);
	header.wire.incarnation = qr_read_u32(&reader);
	header.kind = (enum seal_kind)wire_read_at_most(&reader, SEAL_REFUSAL);
	header.refusal = (enum seal_refusal)wire_read_at_most(&reader, SEAL_REFUSED_REVOKED);
	wire_require(&reader, qr_read_u16(&reader) == 0);
	header.wire.counter = qr_read_u64(&reader);
	header.key = qr_read_u32(&reader);
	wire_require(&reader, qr_read_u32(&reader) == datagram.size_bytes);
	(void)qr_read_bytes(&reader, SEAL_TAG_BYTES);
	header.flow = qr_read_u64(&reader);
	if (reader.failed || !is_consistent(&header, datagram.size_bytes))
		return QR_MALFORMED;
	*ret_header = header;
	return QR_OK;
}

/** With the tag at zero. */
static void write_header(const struct seal_header *header, uint8_t *datagram, size_t size_bytes)
{
	struct qr_writer fields = qr_writer_over(datagram, WIRE_HEADER_BYTES);

	QR_ASSERT(size_bytes >= WIRE_HEADER_BYTES && size_bytes <= WIRE_DATAGRAM_MAX);
	QR_ASSERT(is_consistent(header, size_bytes));
	qr_write_u32(&fields, WIRE_MAGIC);
	qr_write_u8(&fields, SEAL_VERSION);
	qr_write_u8(&fields, (uint8_t)header->wire.source);
	qr_write_u8(&fields, header->wire.from);
	qr_write_u8(&fields, header->wire.to);
	qr_write_u64(&fields, header->wire.cluster);
	qr_write_u32(&fields, header->wire.incarnation);
	qr_write_u8(&fields, (uint8_t)header->kind);
	qr_write_u8(&fields, (uint8_t)header->refusal);
	qr_write_u16(&fields, 0);
	qr_write_u64(&fields, header->wire.counter);
	qr_write_u32(&fields, header->key);
	qr_write_u32(&fields, (uint32_t)size_bytes);
	qr_write_zeros(&fields, SEAL_TAG_BYTES);
	qr_write_u64(&fields, header->flow);
	QR_ASSERT(!fields.failed && fields.at == fields.end);
}

void seal_refusal_write(const struct seal_header *header, uint8_t ret_datagram[WIRE_HEADER_BYTES])
{
	QR_ASSERT(header->kind == SEAL_REFUSAL);
	write_header(header, ret_datagram, WIRE_HEADER_BYTES);
}

/** What the cipher is told of a datagram besides its text. */
struct outside {
	struct seal_job job;
	uint8_t nonce[SEAL_NONCE_BYTES];
	uint8_t associated[VOUCHED_MAX];
};

/** @param open_bytes  so much of the datagram is not encrypted; the rest goes to `out`. */
static inline const struct seal_job *job_of(struct outside *outside, struct qr_span datagram,
					    size_t open_bytes, uint8_t *out)
{
	const size_t behind_tag = TAG_AT + SEAL_TAG_BYTES;

	QR_ASSERT(open_bytes >= WIRE_HEADER_BYTES && open_bytes <= SEAL_HELLO_MAX);
	QR_ASSERT(datagram.data != NULL && open_bytes <= datagram.size_bytes);
	memcpy(outside->nonce, datagram.data + COUNTER_AT, sizeof(uint64_t));
	memset(outside->nonce + sizeof(uint64_t), 0, SEAL_NONCE_BYTES - sizeof(uint64_t));
	memcpy(outside->associated, datagram.data, TAG_AT);
	memcpy(outside->associated + TAG_AT, datagram.data + behind_tag, open_bytes - behind_tag);
	outside->job = (struct seal_job){
		.nonce = outside->nonce,
		.associated = {outside->associated, open_bytes - SEAL_TAG_BYTES},
		.text = {datagram.data + open_bytes, datagram.size_bytes - open_bytes},
		.out = out,
	};
	return &outside->job;
}

/* ---- flows ---- */

static void cipher_of(const struct seal_secret *secret, uint64_t generation,
		      struct seal_cipher *ret_cipher)
{
	uint64_t context = htole64(generation);
	struct seal_secret key = seal_derive(
		secret, "generation", (struct qr_span){(uint8_t *)&context, sizeof(context)});

	seal_cipher_init(ret_cipher, &key);
	seal_wipe(&key, sizeof(key));
}

void seal_flow_init(struct seal_flow *flow, const struct seal_secret *secret, uint64_t counter)
{
	flow->secret = *secret;
	flow->generation = counter >> SEAL_REKEY_BITS;
	cipher_of(secret, flow->generation, &flow->cipher);
}

void seal_flow_of_link(struct seal_flow *flow, const struct seal_key *key,
		       const struct seal_header *header, uint8_t core)
{
	uint8_t context[8 + 3 + 4 + 8];
	struct qr_writer writer = qr_writer_over(context, sizeof(context));
	struct seal_secret secret;

	QR_ASSERT(header->kind == SEAL_LINK && header->key == key->id);
	qr_write_u64(&writer, header->wire.cluster);
	qr_write_u8(&writer, header->wire.from);
	qr_write_u8(&writer, header->wire.to);
	qr_write_u8(&writer, core);
	qr_write_u32(&writer, header->wire.incarnation);
	qr_write_u64(&writer, header->flow);
	secret = seal_derive(&key->secret, "link", (struct qr_span){context, sizeof(context)});
	seal_flow_init(flow, &secret, header->wire.counter);
	seal_wipe(&secret, sizeof(secret));
}

void seal_close(struct seal_flow *flow, const struct seal_header *header, uint8_t *datagram,
		size_t size_bytes)
{
	struct outside outside;
	const struct seal_job *job;

	if (header->wire.counter >> SEAL_REKEY_BITS != flow->generation) {
		flow->generation = header->wire.counter >> SEAL_REKEY_BITS;
		cipher_of(&flow->secret, flow->generation, &flow->cipher);
	}
	write_header(header, datagram, size_bytes);
	job = job_of(&outside, (struct qr_span){datagram, size_bytes}, WIRE_HEADER_BYTES,
		     datagram + WIRE_HEADER_BYTES);
	seal_encrypt(&flow->cipher, job, datagram + TAG_AT);
}

/** Under another key than the flow has now, which it takes only if the datagram is genuine. */
static bool open_anew(struct seal_flow *flow, uint64_t generation, const struct seal_job *job,
		      const uint8_t *tag)
{
	struct seal_cipher cipher;
	bool is_genuine;

	cipher_of(&flow->secret, generation, &cipher);
	is_genuine = seal_decrypt(&cipher, job, tag);
	if (is_genuine && generation > flow->generation) {
		flow->generation = generation;
		flow->cipher = cipher;
	}
	seal_wipe(&cipher, sizeof(cipher));
	return is_genuine;
}

bool seal_open(struct seal_flow *flow, struct qr_span datagram, uint8_t *ret_messages)
{
	struct outside outside;
	const struct seal_job *job = job_of(&outside, datagram, WIRE_HEADER_BYTES, ret_messages);
	struct qr_reader nonce = qr_reader_over(outside.nonce, sizeof(outside.nonce));
	uint64_t generation = qr_read_u64(&nonce) >> SEAL_REKEY_BITS;

	if (generation != flow->generation)
		return open_anew(flow, generation, job, datagram.data + TAG_AT);
	return seal_decrypt(&flow->cipher, job, datagram.data + TAG_AT);
}

/* ---- authenticated, but in the open ---- */

void seal_vouch(const struct seal_secret *secret, const struct seal_header *header,
		uint8_t *datagram, size_t size_bytes)
{
	struct seal_cipher cipher;
	struct outside outside;
	const struct seal_job *job;

	write_header(header, datagram, size_bytes);
	job = job_of(&outside, (struct qr_span){datagram, size_bytes}, size_bytes, NULL);
	seal_cipher_init(&cipher, secret);
	seal_encrypt(&cipher, job, datagram + TAG_AT);
	seal_wipe(&cipher, sizeof(cipher));
}

bool seal_is_vouched(const struct seal_secret *secret, struct qr_span datagram)
{
	struct seal_cipher cipher;
	struct outside outside;
	const struct seal_job *job = job_of(&outside, datagram, datagram.size_bytes, NULL);
	bool is_genuine;

	seal_cipher_init(&cipher, secret);
	is_genuine = seal_decrypt(&cipher, job, datagram.data + TAG_AT);
	seal_wipe(&cipher, sizeof(cipher));
	return is_genuine;
}
