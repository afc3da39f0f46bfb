/*
 * Sealed streams; see sealed.h. Each stream has a key of its own, from a random salt, so a repeated
 * upload never repeats a nonce. Only authenticated bytes reach the decompressor.
 */
#include "control/recovery/archive/sealed.h"

#include "consensus/base/assert.h"
#include "consensus/base/types.h"
#include "dataplane/keys/keys.h"

#include <nettle/sha2.h>
#include <zstd.h>

#define VERSION 1
#define SALT_BYTES 32
#define IS_LAST 0x80000000u
#define LEVEL 1

static void derive(struct archive_stream *stream, const struct seal_key *key, const char *name,
		   const uint8_t header[ARCHIVE_HEADER_BYTES])
{
	uint8_t digest[SHA256_DIGEST_SIZE];
	struct seal_secret secret;
	struct sha256_ctx hash;

	sha256_init(&hash);
	sha256_update(&hash, ARCHIVE_HEADER_BYTES, header);
	sha256_update(&hash, strlen(name), (const uint8_t *)name);
	sha256_digest(&hash, sizeof(digest), digest);
	secret = seal_derive(&key->secret, "archive", (struct qr_span){digest, sizeof(digest)});
	*stream = (struct archive_stream){.key = key->id};
	seal_cipher_init(&stream->cipher, &secret);
	seal_wipe(&secret, sizeof(secret));
}

/** The job that encrypts or decrypts the stream's next section in place. */
static struct seal_job next_job(struct archive_stream *stream, uint8_t *section, size_t body_bytes,
				uint8_t nonce[SEAL_NONCE_BYTES])
{
	struct qr_writer writer = qr_writer_over(nonce, SEAL_NONCE_BYTES);
	uint8_t *body = section + ARCHIVE_SECTION_HEADER_BYTES;

	qr_write_u64(&writer, stream->section++);
	qr_write_u32(&writer, 0);
	return (struct seal_job){
		nonce, {section, ARCHIVE_SECTION_HEADER_BYTES}, {body, body_bytes}, body};
}

void archive_seal_begin(struct archive_stream *ret_stream, const struct seal_key *key,
			const char *name, struct archive_buffer *out)
{
	uint8_t header[ARCHIVE_HEADER_BYTES];
	struct qr_writer writer = qr_writer_over(header, sizeof(header));

	qr_write_u32(&writer, ARCHIVE_MAGIC);
	qr_write_u32(&writer, VERSION);
	qr_write_u32(&writer, key->id);
	dp_keys_random(writer.at, SALT_BYTES);
	derive(ret_stream, key, name, header);
	archive_buffer_add(out, header, sizeof(header));
}

static void seal_section(struct archive_stream *stream, ZSTD_CCtx *zstd, struct qr_span plain,
			 struct archive_buffer *out)
{
	size_t room_bytes = ZSTD_compressBound(plain.size_bytes);
	uint8_t *section = archive_buffer_reserve(out, ARCHIVE_SECTION_HEADER_BYTES + room_bytes +
							       SEAL_TAG_BYTES);
	struct qr_writer writer = qr_writer_over(section, ARCHIVE_SECTION_HEADER_BYTES);
	size_t body_bytes = ZSTD_compressCCtx(zstd, writer.end, room_bytes, plain.data,
					      plain.size_bytes, LEVEL);
	uint8_t nonce[SEAL_NONCE_BYTES];
	struct seal_job job;

	QR_ASSERT(!ZSTD_isError(body_bytes));
	qr_write_u32(&writer, (uint32_t)body_bytes);
	qr_write_u32(&writer, (uint32_t)plain.size_bytes | (stream->has_ended ? IS_LAST : 0));
	job = next_job(stream, section, body_bytes, nonce);
	seal_encrypt(&stream->cipher, &job, job.out + body_bytes);
	out->size_bytes += archive_section_bytes(section);
}

void archive_seal(struct archive_stream *stream, struct qr_span plain, bool is_last,
		  struct archive_buffer *out)
{
	ZSTD_CCtx *zstd = ZSTD_createCCtx();

	QR_ASSERT(zstd != NULL);
	QR_ASSERT(!stream->has_ended);
	while (plain.size_bytes > ARCHIVE_SECTION_BYTES) {
		seal_section(stream, zstd, (struct qr_span){plain.data, ARCHIVE_SECTION_BYTES},
			     out);
		plain.data += ARCHIVE_SECTION_BYTES;
		plain.size_bytes -= ARCHIVE_SECTION_BYTES;
	}
	stream->has_ended = is_last;
	seal_section(stream, zstd, plain, out);
	(void)ZSTD_freeCCtx(zstd);
}

enum qr_error archive_unseal_begin(struct archive_stream *stream, const struct seal_keyring *ring,
				   const char *name, const uint8_t header[ARCHIVE_HEADER_BYTES])
{
	struct qr_reader reader = qr_reader_over(header, ARCHIVE_HEADER_BYTES);
	const struct seal_key *key;

	if (qr_read_u32(&reader) != ARCHIVE_MAGIC)
		return QR_CHECKSUM;
	if (qr_read_u32(&reader) != VERSION)
		return QR_VERSION;
	stream->key = qr_read_u32(&reader);
	key = seal_keyring_find(ring, stream->key);
	if (key == NULL)
		return QR_DENIED;
	derive(stream, key, name, header);
	return QR_OK;
}

size_t archive_section_bytes(const uint8_t header[ARCHIVE_SECTION_HEADER_BYTES])
{
	struct qr_reader reader = qr_reader_over(header, ARCHIVE_SECTION_HEADER_BYTES);
	size_t size_bytes =
		ARCHIVE_SECTION_HEADER_BYTES + (size_t)qr_read_u32(&reader) + SEAL_TAG_BYTES;
	size_t plain_bytes = qr_read_u32(&reader) & ~IS_LAST;

	if (size_bytes > ARCHIVE_SECTION_STORED_MAX || plain_bytes > ARCHIVE_SECTION_BYTES)
		return 0;
	return size_bytes;
}

enum qr_error archive_unseal(struct archive_stream *stream, uint8_t *section,
			     struct archive_buffer *out)
{
	struct qr_reader reader = qr_reader_over(section, ARCHIVE_SECTION_HEADER_BYTES);
	size_t body_bytes = qr_read_u32(&reader);
	uint32_t word = qr_read_u32(&reader);
	size_t plain_bytes = word & ~IS_LAST;
	uint8_t nonce[SEAL_NONCE_BYTES];
	const struct seal_job job = next_job(stream, section, body_bytes, nonce);

	if (stream->has_ended || archive_section_bytes(section) == 0 ||
	    !seal_decrypt(&stream->cipher, &job, job.out + body_bytes) ||
	    ZSTD_decompress(archive_buffer_reserve(out, plain_bytes), plain_bytes, job.out,
			    body_bytes) != plain_bytes)
		return QR_CHECKSUM;
	out->size_bytes += plain_bytes;
	stream->has_ended = (word & IS_LAST) != 0;
	return QR_OK;
}

enum qr_error archive_unseal_next(struct archive_stream *stream, struct archive_buffer *sealed,
				  size_t *at_bytes, struct archive_buffer *out)
{
	size_t left_bytes = sealed->size_bytes - *at_bytes;
	uint8_t *section;

	if (left_bytes < ARCHIVE_SECTION_HEADER_BYTES)
		return QR_CHECKSUM;
	section = sealed->data + *at_bytes;
	if (archive_section_bytes(section) > left_bytes)
		return QR_CHECKSUM;
	*at_bytes += archive_section_bytes(section);
	return archive_unseal(stream, section, out);
}

enum qr_error archive_unseal_all(struct archive_stream *stream, const struct seal_keyring *ring,
				 const char *name, struct archive_buffer *sealed,
				 struct archive_buffer *out)
{
	size_t at = ARCHIVE_HEADER_BYTES;
	enum qr_error error = sealed->size_bytes < at
				      ? QR_CHECKSUM
				      : archive_unseal_begin(stream, ring, name, sealed->data);

	while (error == QR_OK && (at < sealed->size_bytes || !stream->has_ended))
		error = archive_unseal_next(stream, sealed, &at, out);
	return error;
}
