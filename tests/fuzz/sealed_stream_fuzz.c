/*
 * Sealed streams. An input edits an encrypted backup, which both readers may accept only unchanged.
 * It also serves as a section's body under a valid tag, which reaches the decompressor.
 */
#include "consensus/base/assert.h"
#include "control/recovery/backup/input.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/storage/backup_sample.h"

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#define STEP_BYTES 4
#define BODY_MAX 4096

static struct seal_keyring ring;
static struct archive_buffer original;
static struct archive_buffer plain;

static void create(void)
{
	static struct backup_sample sample;
	struct archive_stream stream;

	QR_ASSERT(seal_keyring_add(&ring, &(struct seal_secret){{1}}) == QR_OK);
	sample_header(&sample);
	sample_group(&sample, 1, 0, 0);
	sample_entry(&sample, 100);
	sample_end(&sample);
	sample_trailer(&sample);
	archive_seal_begin(&stream, &ring.keys[0], TOOL_SEALED_NAME, &original);
	archive_seal(&stream, (struct qr_span){sample.bytes, 100}, false, &original);
	archive_seal(
		&stream,
		(struct qr_span){sample.bytes + 100, (size_t)sample.blocks * QR_BLOCK_BYTES - 100},
		false, &original);
	archive_seal(&stream, (struct qr_span){NULL, 0}, true, &original);
}

static bool restores(const struct archive_buffer *sealed)
{
	int fd = memfd_create("backup", MFD_CLOEXEC);
	struct store_backup_item item;
	struct store_problem problem;
	struct tool_input input;
	enum qr_error error;
	uint8_t *bytes;
	char path[32];

	QR_ASSERT(write(fd, sealed->data, sealed->size_bytes) == (ssize_t)sealed->size_bytes);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	error = tool_input_open(&input, path, &ring, &problem);
	(void)close(fd);
	if (error != QR_OK)
		return false;
	while (error == QR_OK)
		error = tool_input_next(&input, &item, &bytes, &problem);
	tool_input_close(&input);
	return error == QR_NOT_FOUND;
}

static void edit(struct archive_buffer *sealed, const uint8_t step[STEP_BYTES])
{
	size_t at = (step[1] + 256u * step[2]) % sealed->size_bytes;

	if (step[0] % 3 == 0) {
		sealed->data[at] ^= step[3];
	} else if (step[0] % 3 == 1) {
		sealed->size_bytes -= at;
	} else if (at < original.size_bytes) {
		archive_buffer_add(sealed, original.data + at, original.size_bytes - at);
	}
}

/* The first byte is the plain size that the section claims. */
static void unseal_as_body(const uint8_t *data, size_t size_bytes)
{
	uint8_t section[ARCHIVE_SECTION_HEADER_BYTES + BODY_MAX + SEAL_TAG_BYTES];
	struct qr_writer header = qr_writer_over(section, ARCHIVE_SECTION_HEADER_BYTES);
	const uint8_t nonce[SEAL_NONCE_BYTES] = {0};
	const struct seal_job job = {nonce,
				     {section, ARCHIVE_SECTION_HEADER_BYTES},
				     {data + 1, size_bytes - 1},
				     header.end};
	struct archive_buffer out = {0};
	struct archive_stream stream;
	enum qr_error error;

	QR_ASSERT(archive_unseal_begin(&stream, &ring, "", original.data) == QR_OK);
	qr_write_u32(&header, (uint32_t)job.text.size_bytes);
	qr_write_u32(&header, data[0]);
	seal_encrypt(&stream.cipher, &job, job.out + job.text.size_bytes);
	error = archive_unseal(&stream, section, &out);
	QR_ASSERT(out.size_bytes == (error == QR_OK ? data[0] : 0u));
	archive_buffer_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size_bytes)
{
	struct archive_buffer sealed = {0};
	struct archive_stream stream;
	bool is_same;

	if (ring.count == 0)
		create();
	if (size_bytes == 0 || size_bytes > BODY_MAX)
		return 0;
	archive_buffer_add(&sealed, original.data, original.size_bytes);
	for (size_t at = 0; at + STEP_BYTES <= size_bytes; at += STEP_BYTES)
		edit(&sealed, data + at);
	is_same = sealed.size_bytes == original.size_bytes &&
		  memcmp(sealed.data, original.data, sealed.size_bytes) == 0;
	QR_ASSERT(restores(&sealed) == is_same);
	plain.size_bytes = 0;
	QR_ASSERT((archive_unseal_all(&stream, &ring, TOOL_SEALED_NAME, &sealed, &plain) ==
		   QR_OK) == is_same);
	archive_buffer_fini(&sealed);
	unseal_as_body(data, size_bytes);
	return 0;
}
