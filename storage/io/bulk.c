/*
 * Many groups share one flush of the whole file system, at a start and when they are created.
 *
 * A new group's folder gets its name only when its slots and first segment are durable. So a crash
 * leaves a complete folder, or a temporary one that the next start removes.
 */
#include "storage/io/internal.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

/* Other file systems, such as FUSE, may report success and do nothing. */
bool io_has_syncfs(const struct store_directory *directory)
{
	struct statfs disk;

	return fstatfs(directory->fd, &disk) == 0 &&
	       (disk.f_type == EXT4_SUPER_MAGIC || disk.f_type == XFS_SUPER_MAGIC);
}

/* Unlike the fsync of a file, syncfs does not always end with a flush of the device's cache. */
bool store_directory_sync(const struct store_directory *directory)
{
	return io_has_syncfs(directory) && syncfs(directory->fd) == 0 &&
	       fsync(directory->lock_fd) == 0;
}

static void temporary_name(char name[STORE_NAME_BYTES], qr_group group)
{
	(void)snprintf(name, STORE_NAME_BYTES, IO_NEW_PREFIX "%08x" IO_TEMPORARY_SUFFIX, group);
}

static bool create_file(int folder, const char *name, struct qr_span content, size_t file_bytes)
{
	int fd = openat(folder, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, IO_FILE_MODE);
	bool is_written =
		fd >= 0 && ftruncate(fd, (off_t)file_bytes) == 0 &&
		pwrite(fd, content.data, content.size_bytes, 0) == (ssize_t)content.size_bytes;

	return fd >= 0 && close(fd) == 0 && is_written;
}

static bool create_temporary(int parent, const struct store_slot *slot)
{
	uint8_t slots[STORE_SLOTS * STORE_SLOT_BYTES];
	char name[STORE_NAME_BYTES];
	bool is_complete;
	int folder;

	temporary_name(name, slot->group);
	if (mkdirat(parent, name, IO_FOLDER_MODE) != 0)
		return false;
	folder = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (folder < 0)
		return false;
	store_slot_encode(slots, slot);
	memcpy(slots + STORE_SLOT_BYTES, slots, STORE_SLOT_BYTES);
	store_segment_name(name, 0);
	is_complete = create_file(folder, STORE_STATE_NAME, (struct qr_span){slots, sizeof(slots)},
				  sizeof(slots)) &&
		      create_file(folder, name, (struct qr_span){slots, 0},
				  (size_t)slot->geometry.segment_blocks * QR_BLOCK_BYTES);
	(void)close(folder);
	return is_complete;
}

bool store_directory_create_groups(const struct store_directory *directory,
				   const struct store_slot *slots, uint32_t count)
{
	bool is_sound = io_has_syncfs(directory);
	uint32_t begun = 0;

	while (is_sound && begun < count)
		is_sound = create_temporary(directory->fd, &slots[begun++]);
	is_sound = is_sound && store_directory_sync(directory);
	for (uint32_t i = 0; i < begun; i++) {
		char temporary[STORE_NAME_BYTES];
		char name[STORE_NAME_BYTES];

		temporary_name(temporary, slots[i].group);
		store_group_name(name, slots[i].group);
		/* The kernel refuses to replace a folder that has files. */
		if (!is_sound || renameat(directory->fd, temporary, directory->fd, name) != 0)
			io_remove_folder(directory->fd, temporary);
	}
	return is_sound && store_directory_sync(directory);
}
