/*
 * A witness is PREFIX.witness-N, with the first prefix of `enum place` that works. The node notes
 * its choice in DIR/witness-place, for tools that are given only a copy of the directory.
 */
#include "storage/io/history.h"
#include "storage/io/internal.h"
#include "storage/io/witness.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define NOTE_NAME "witness-place"
#define OPEN_FLAGS (O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)

enum place { NOTED, IN_PACKAGE, BESIDE_CONFIG, BESIDE_DATA, PLACES };

/** A prefix is absolute, or stays empty if its place does not apply. */
static void find_prefixes(uint64_t cluster, const char *data, const char *config,
			  char of[PLACES][PATH_MAX])
{
	size_t length = realpath(data, of[BESIDE_DATA]) != NULL ? strlen(of[BESIDE_DATA]) : 0;
	char *real = of[BESIDE_CONFIG];
	/* A node that has joined keeps its configuration in its data directory. */
	bool has_joined = realpath(config, real) != NULL && length != 0 &&
			  strncmp(real, of[BESIDE_DATA], length) == 0 && real[length] == '/';

	if (has_joined || fnmatch("/var/lib/quorate/*", data, 0) == 0 ||
	    fnmatch("/etc/quorate/*", config, 0) == 0) {
		(void)snprintf(of[IN_PACKAGE], PATH_MAX, "/var/lib/quorate-witness/%016" PRIx64,
			       cluster);
	}
	if (has_joined || config[0] == '/') /* a symbolic link may soon have another target */
		(void)snprintf(real, PATH_MAX, "%s", has_joined ? "" : config);
}

static int open_witness(const char *prefix, qr_node node, int flags, char path[PATH_MAX])
{
	if (prefix[0] != '/' || snprintf(path, PATH_MAX, "%s.witness-%u", prefix, node) >= PATH_MAX)
		return -1;
	return open(path, flags | OPEN_FLAGS, IO_FILE_MODE);
}

int store_witness_create(const struct store_directory *directory, const char *data,
			 const char *config, struct store_problem *ret_problem)
{
	char prefixes[PLACES][PATH_MAX] = {""};
	char path[PATH_MAX] = "";
	enum place place = NOTED;
	struct qr_span note;
	struct stat owner;
	int fd = -1;
	int folder;

	find_prefixes(directory->identity.cluster, data, config, prefixes);
	/* A witness that exists is never passed over, because a new one would know nothing. */
	while (fd < 0 && ++place < PLACES && access(path, F_OK) != 0) {
		fd = open_witness(prefixes[place], directory->identity.node, O_RDWR | O_CREAT,
				  path);
		(void)io_told(ret_problem, path, errno);
	}
	if (fd < 0)
		return -1;
	strrchr(path, '/')[1] = '\0';
	folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (place == IN_PACKAGE && fstat(folder, &owner) == 0) /* root may run before the unit */
		(void)!fchown(fd, owner.st_uid, owner.st_gid);
	if (folder >= 0) {
		(void)fsync(folder);
		(void)close(folder);
	}
	note = (struct qr_span){(const uint8_t *)prefixes[place], strlen(prefixes[place])};
	(void)!io_write_file(directory->fd, NOTE_NAME, note,
			     ret_problem); /* the disk may be full */
	return fd;
}

void store_witness_inspect(const struct store_directory *directory, const char *data,
			   const char *config, struct store_witness *ret_witness)
{
	const uint64_t mark = store_directory_mark(directory);
	int fd = openat(directory->fd, NOTE_NAME, O_RDONLY | OPEN_FLAGS);
	char prefixes[PLACES][PATH_MAX] = {""};
	struct store_problem ignored;
	struct qr_history history;
	char path[PATH_MAX];

	if (fd >= 0) { /* a copy from release 0.5.0 has no note */
		(void)!read(fd, prefixes[NOTED], PATH_MAX - 1);
		(void)close(fd);
	}
	find_prefixes(directory->identity.cluster, data, config != NULL ? config : "", prefixes);
	*ret_witness = (struct store_witness){.fd = -1};
	fd = -1;
	for (enum place place = NOTED; place < PLACES && fd < 0; place++)
		fd = open_witness(prefixes[place], directory->identity.node, O_RDONLY, path);
	if (fd < 0)
		return;
	if (store_history_read(directory->fd, &history, &ignored) == QR_OK)
		store_witness_load(fd, directory, &history, ret_witness);
	(void)close(fd);
	/* A running node may have raised the mark and its row between the two reads. */
	if (store_directory_mark(directory) != mark)
		*ret_witness = (struct store_witness){.fd = -1};
}
