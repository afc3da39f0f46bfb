/*
 * A sealed stream: a header, and sections that are compressed and encrypted one by one. A reader
 * notices any changed, missing or misplaced byte, and a stream under another name. The archive's
 * objects and encrypted backups are such streams. docs/formats/archive.md has the byte tables.
 */
#ifndef CTL_RECOVERY_ARCHIVE_SEALED_H
#define CTL_RECOVERY_ARCHIVE_SEALED_H

#include "consensus/seal/keyring.h"
#include "control/recovery/bucket/buffer.h"

#define ARCHIVE_MAGIC 0x31415251u /* "QRA1" */
#define ARCHIVE_HEADER_BYTES 44
#define ARCHIVE_SECTION_HEADER_BYTES 8
#define ARCHIVE_SECTION_BYTES ((size_t)1 << 20) /* the most plain bytes of a section */
#define ARCHIVE_SECTION_STORED_MAX (2 * ARCHIVE_SECTION_BYTES) /* bounds archive_section_bytes */

struct archive_stream {
	struct seal_cipher cipher;
	uint32_t key;	  /* the id that the header names */
	uint64_t section; /* the number of the next one */
	bool has_ended;
};

/** Add a header with a new salt to `out`. */
void archive_seal_begin(struct archive_stream *ret_stream, const struct seal_key *key,
			const char *name, struct archive_buffer *out);
/** Add at least one section to `out`. */
void archive_seal(struct archive_stream *stream, struct qr_span plain, bool is_last,
		  struct archive_buffer *out);

/** Errors: QR_CHECKSUM  no such stream; QR_VERSION; QR_DENIED  the ring lacks `stream->key`. */
QR_MUST_USE enum qr_error archive_unseal_begin(struct archive_stream *stream,
					       const struct seal_keyring *ring, const char *name,
					       const uint8_t header[ARCHIVE_HEADER_BYTES]);
/** The size of the section with this header, including the header; 0 if that is damaged. */
size_t archive_section_bytes(const uint8_t header[ARCHIVE_SECTION_HEADER_BYTES]);
/** Add a whole section's plain bytes to `out`. Overwrites the section. Errors: QR_CHECKSUM. */
QR_MUST_USE enum qr_error archive_unseal(struct archive_stream *stream, uint8_t *section,
					 struct archive_buffer *out);
/** The same for the section at `*at_bytes`, which may be cut short. Moves that position on. */
QR_MUST_USE enum qr_error archive_unseal_next(struct archive_stream *stream,
					      struct archive_buffer *sealed, size_t *at_bytes,
					      struct archive_buffer *out);
/** The same for a whole stream, from its header to its last section. */
QR_MUST_USE enum qr_error archive_unseal_all(struct archive_stream *stream,
					     const struct seal_keyring *ring, const char *name,
					     struct archive_buffer *sealed,
					     struct archive_buffer *out);

#endif
