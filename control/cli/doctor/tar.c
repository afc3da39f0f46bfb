/*
 * Owns nothing. A crash leaves an archive without its end, which gzip reports.
 */
#include "control/cli/doctor/tar.h"

#include "consensus/base/assert.h"

#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <zlib.h>

#define BLOCK_BYTES 512u
#define NAME_BYTES 100u

/* Where the fields of a header begin. */
enum {
	MODE = 100,
	OWNER = 108,
	GROUP = 116,
	SIZE = 124,
	TIME = 136,
	CHECKSUM = 148,
	TYPE = 156,
	MAGIC = 257,
	VERSION = 263,
	FOLDER = 345
};

static const char zeros[2 * BLOCK_BYTES];

static bool put(gzFile archive, const char *bytes, size_t size_bytes)
{
	return gzfwrite(bytes, 1, size_bytes, archive) == size_bytes;
}

static bool put_file(gzFile archive, const char *folder, const struct ctl_tar_file *file)
{
	size_t size_bytes = strlen(file->text);
	char header[BLOCK_BYTES] = {[TYPE] = '0', [VERSION] = '0', '0'};
	unsigned sum = 0;

	QR_ASSERT(strlen(file->name) < NAME_BYTES && strlen(folder) < NAME_BYTES);
	QR_ASSERT(size_bytes <= 077777777777u);
	(void)stpcpy(header, file->name);
	(void)stpcpy(header + FOLDER, folder);
	(void)stpcpy(header + MAGIC, "ustar");
	(void)stpcpy(header + MODE, "0000600");
	(void)stpcpy(header + OWNER, "0000000");
	(void)stpcpy(header + GROUP, "0000000");
	(void)sprintf(header + SIZE, "%011zo", size_bytes);
	(void)sprintf(header + TIME, "%011o", (unsigned)time(NULL));
	memset(header + CHECKSUM, ' ', TYPE - CHECKSUM);
	for (size_t i = 0; i < sizeof(header); i++)
		sum += (unsigned char)header[i];
	(void)sprintf(header + CHECKSUM, "%06o", sum);
	return put(archive, header, sizeof(header)) && put(archive, file->text, size_bytes) &&
	       put(archive, zeros, -size_bytes % BLOCK_BYTES);
}

bool ctl_tar_write(int fd, const char *folder, const struct ctl_tar_file *files, size_t count)
{
	gzFile archive = gzdopen(fd, "wb");
	bool is_written = true;

	if (archive == NULL) {
		(void)close(fd);
		return false;
	}
	for (size_t i = 0; is_written && i < count; i++)
		is_written = put_file(archive, folder, &files[i]);
	is_written = is_written && put(archive, zeros, sizeof(zeros));
	return gzclose(archive) == Z_OK && is_written;
}
