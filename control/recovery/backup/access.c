/*
 * The file (access.h) is the path of the cluster's key file, a zero byte, and a sealed stream. A
 * crash leaves the old file, the new one, or a damaged one that the next round replaces.
 */
#include "control/recovery/backup/access.h"

#include "consensus/seal/alias.h"
#include "control/recovery/archive/sealed.h"
#include "dataplane/host/file.h"
#include "dataplane/keys/keys.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define NAME "archive-access"
#define FILE_BYTES_MAX ((size_t)4 * PATH_MAX)

/** Returns false if the directory has no readable file with a path at its beginning. */
static bool read_file(const char *directory, struct archive_buffer *bytes)
{
	uint8_t *room = archive_buffer_reserve(bytes, FILE_BYTES_MAX);
	char path[PATH_MAX];
	ssize_t got;
	int fd;

	(void)snprintf(path, sizeof(path), "%s/" NAME, directory);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	got = read(fd, room, FILE_BYTES_MAX);
	(void)close(fd);
	bytes->size_bytes = got > 0 ? (size_t)got : 0;
	return memchr(room, '\0', bytes->size_bytes) != NULL;
}

/** Returns NULL unless the ring opens the file. @param ret_key  the id of the key that does. */
static json_t *unseal(const struct archive_buffer *bytes, const struct seal_keyring *ring,
		      uint32_t *ret_key)
{
	size_t path_bytes = strlen((const char *)bytes->data) + 1;
	struct archive_buffer sealed = {bytes->data + path_bytes, bytes->size_bytes - path_bytes,
					bytes->size_bytes - path_bytes};
	struct archive_stream stream = {0};
	struct archive_buffer plain = {0};
	json_t *access = NULL;

	if (archive_unseal_all(&stream, ring, NAME, &sealed, &plain) == QR_OK)
		access = json_loadb((const char *)plain.data, plain.size_bytes, 0, NULL);
	*ret_key = stream.key;
	archive_buffer_fini(&plain);
	return access;
}

static void write_file(const char *directory, const char *key_path, const struct seal_key *key,
		       const json_t *access)
{
	char *text = json_dumps(access, JSON_COMPACT);
	struct archive_buffer bytes = {0};
	struct archive_stream stream;
	char path[PATH_MAX];
	struct dp_file file;

	(void)snprintf(path, sizeof(path), "%s/" NAME, directory);
	if (text != NULL && dp_file_begin(&file, path, 0600)) {
		archive_buffer_add(&bytes, key_path, strlen(key_path) + 1);
		archive_seal_begin(&stream, key, NAME, &bytes);
		archive_seal(&stream, (struct qr_span){(uint8_t *)text, strlen(text)}, true,
			     &bytes);
		(void)dp_file_end(&file, write(file.fd, bytes.data, bytes.size_bytes) ==
						 (ssize_t)bytes.size_bytes);
	}
	archive_buffer_fini(&bytes);
	free(text);
}

/** The backup may run in another working directory. Returns NULL if there is no such file. */
static const char *find_path(const json_t *order, const char *member, char room[PATH_MAX])
{
	const char *path = json_string_value(json_object_get(order, member));

	if (path == NULL || path[0] == '/')
		return path;
	return realpath(path, room);
}

void tool_access_save(const json_t *order)
{
	const char *directory = json_string_value(json_object_get(order, "directory"));
	char rooms[2][PATH_MAX];
	const char *key_path = find_path(order, "cluster_key_file", rooms[0]);
	struct archive_buffer bytes = {0};
	struct dp_keys_problem ignored;
	struct seal_keyring ring;
	json_t *saved = NULL;
	uint32_t key = 0;
	json_t *access;

	if (directory == NULL || key_path == NULL ||
	    dp_keys_load(key_path, &ring, &ignored) != QR_OK)
		return;
	access = json_pack("{s:O, s:O, s:s*}", "url", json_object_get(order, "url"), "key",
			   json_object_get(order, "key"), "credentials",
			   find_path(order, "credentials", rooms[1]));
	if (read_file(directory, &bytes) && strcmp((const char *)bytes.data, key_path) == 0)
		saved = unseal(&bytes, &ring, &key);
	if (access != NULL && (key != ring.keys[0].id || json_equal(access, saved) == 0))
		write_file(directory, key_path, &ring.keys[0], access);
	json_decref(access);
	json_decref(saved);
	archive_buffer_fini(&bytes);
	seal_wipe(&ring, sizeof(ring));
}

bool tool_access_may_be_archived(const char *directory)
{
	static const char *const traces[] = {NAME, "archiver", "restored"};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof(traces) / sizeof(traces[0]); i++) {
		(void)snprintf(path, sizeof(path), "%s/%s", directory, traces[i]);
		if (access(path, F_OK) == 0)
			return true;
	}
	return false;
}

static bool take_access(json_t *saved, struct tool_options *options)
{
	const char *credentials = NULL;
	const char *key;

	if (json_unpack(saved, "{s:s, s:s, s?s}", "url", &options->archive, "key", &key,
			"credentials", &credentials) != 0)
		return false;
	/* The daemon names its default file even if that does not exist. */
	if (options->credentials == NULL && credentials != NULL && access(credentials, F_OK) == 0)
		options->credentials = credentials;
	return seal_keyring_read(seal_text(key), &options->keys, &(uint32_t){0}) == QR_OK;
}

enum qr_error tool_access_load(const char *directory, struct tool_options *options,
			       struct store_problem *ret_problem)
{
	static json_t *access; /* owns the options' texts */
	struct archive_buffer bytes = {0};
	struct dp_keys_problem problem;
	struct seal_keyring ring;
	enum qr_error error;
	uint32_t key;

	dp_keys_hide();
	if (!read_file(directory, &bytes)) {
		error = store_problem_set(ret_problem, QR_NOT_FOUND,
					  "%s has no readable file '" NAME "'", directory);
	} else if ((error = dp_keys_load((const char *)bytes.data, &ring, &problem)) != QR_OK) {
		(void)store_problem_set(ret_problem, error, "%.250s", problem.text);
	} else if (!take_access(access = unseal(&bytes, &ring, &key), options)) {
		error = store_problem_set(ret_problem, QR_CHECKSUM,
					  "%s/" NAME " is damaged, or %s lacks its key", directory,
					  (const char *)bytes.data);
	}
	archive_buffer_fini(&bytes);
	seal_wipe(&ring, sizeof(ring));
	return error;
}
