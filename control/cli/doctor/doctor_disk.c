/*
 * Disks: whether a data directory takes direct I/O, and what the device under it does with a write.
 * Looks only: the files that are opened have no name and are gone when they are closed.
 */
#include "control/cli/doctor/doctor.h"
#include "control/cli/setup/setup.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"
#include "storage/io/space.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define SPACE_BYTES (2ull << 30)
#define REPLACE_DISK "see 'If a disk of the array fails' in " QUORATE_DOCDIR "/operations/setup.md"

static const char *file_system_name(long type)
{
	static const struct {
		long type;
		const char *name;
	} known[] = {
		{0xEF53, "ext4"},      {0x58465342, "xfs"},	{0x9123683E, "btrfs"},
		{0x01021994, "tmpfs"}, {0x794c7630, "overlay"}, {0x2FC12FC1, "zfs"},
		{0x6969, "nfs"},       {0xF2F52010, "f2fs"},	{0x65735546, "fuse"},
	};

	for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
		if (known[i].type == type)
			return known[i].name;
	}
	return "unknown";
}

/* The directory itself or the nearest parent that is there; to free(). */
static char *nearest_existing(const char *directory)
{
	char *path = ctl_heap_print("%s", directory);

	while (access(path, F_OK) != 0) {
		char *slash = strrchr(path, '/');

		if (slash == NULL || slash == path) {
			free(path);
			return ctl_heap_print("%s", slash == NULL ? "." : "/");
		}
		*slash = '\0';
	}
	return path;
}

/* ---- the directory ---- */

static void check_space(struct ctl_report *report, const char *directory, const char *existing)
{
	struct statfs fs = {0};
	double free_bytes;

	if (statfs(existing, &fs) != 0) {
		ctl_report_bad(report, CTL_PROFILES_ALL, "file system", "%s\vmkdir -p %s",
			       strerrordesc_np(errno), directory);
		return;
	}
	free_bytes = (double)fs.f_bavail * (double)fs.f_bsize;
	if (fs.f_type == TMPFS_MAGIC) {
		ctl_report_bad(report, CTL_PROFILES_ALL, "file system",
			       "tmpfs is memory: a reboot loses every record\v"
			       "put the data on ext4 or xfs");
	} else if (free_bytes >= (double)SPACE_BYTES) {
		ctl_report_ok(report, "file system", "%s, %s free", file_system_name(fs.f_type),
			      ctl_units_bytes(free_bytes).text);
	} else {
		ctl_report_bad(report, CTL_PROFILES_NONE, "file system",
			       "%s, only %s free: segments are allocated ahead\v"
			       "free space there, or lower '[storage] segment'",
			       file_system_name(fs.f_type), ctl_units_bytes(free_bytes).text);
	}
}

static void report_direct(struct ctl_report *report, int fd)
{
#ifdef STATX_DIOALIGN
	struct statx info = {0};

	if (statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &info) != 0 ||
	    (info.stx_mask & STATX_DIOALIGN) == 0) {
		ctl_report_ok(report, "O_DIRECT", "supported");
	} else if (info.stx_dio_mem_align == 0) {
		ctl_report_bad(report, CTL_PROFILES_ALL, "O_DIRECT",
			       "accepted, but writes stay in the page cache, as on ext4 with "
			       "data=journal\v"
			       "mount it with data=ordered, or set '[storage] direct_io = off' "
			       "(shown in every banner)");
	} else if (info.stx_dio_offset_align > QR_BLOCK_BYTES) {
		ctl_report_bad(report, CTL_PROFILES_ALL, "O_DIRECT",
			       "aligned to %u B, but a log's block has %u B\v"
			       "put the data on a device with blocks of at most 4 KiB",
			       info.stx_dio_offset_align, QR_BLOCK_BYTES);
	} else {
		ctl_report_ok(report, "O_DIRECT", "supported, aligned to %u B (memory %u B)",
			      info.stx_dio_offset_align, info.stx_dio_mem_align);
	}
#else
	(void)fd;
	ctl_report_ok(report, "O_DIRECT", "supported");
#endif
}

static void check_direct(struct ctl_report *report, const char *directory, const char *existing)
{
	int fd = open(existing, O_TMPFILE | O_RDWR | O_DIRECT | O_CLOEXEC, 0600);
	int error = errno;

	if (fd >= 0) {
		report_direct(report, fd);
		(void)close(fd);
	} else if (error == EOPNOTSUPP || error == EISDIR || error == ENOENT) {
		ctl_report_ok(report, "O_DIRECT",
			      "not known: the file system has no unnamed files; quorated reports "
			      "it at start");
	} else if (error == EINVAL) {
		ctl_report_bad(report, CTL_PROFILES_ALL, "O_DIRECT",
			       "not supported by this file system\v"
			       "put the data on ext4 or xfs, or set '[storage] direct_io = off' "
			       "(shown in every banner)");
	} else if (error == EROFS || error == EIO) {
		ctl_report_bad(report, CTL_PROFILES_ALL, "O_DIRECT",
			       "cannot write there: %s\v"
			       "'journalctl --dmesg' shows whether a disk has failed; if none has, "
			       "mount it writable",
			       strerrordesc_np(error));
	} else if (strcmp(directory, ".") == 0) {
		ctl_report_bad(report, CTL_PROFILES_ALL, "O_DIRECT",
			       "cannot write there: %s\vrun this command where the data will be",
			       strerrordesc_np(error));
	} else {
		ctl_report_bad(report, CTL_PROFILES_ALL, "O_DIRECT",
			       "cannot write there: %s\vinstall -d -o \"$USER\" %s",
			       strerrordesc_np(error), directory);
	}
}

static void check_new_space(struct ctl_report *report, const char *existing)
{
	enum store_space space = store_space_probe(existing);
	const char *name = store_space_name(space);

	if (space == STORE_SPACE_WRITE_ZEROES) {
		ctl_report_ok(report, "new space", "%s: the device zeroes it without writing",
			      name);
	} else if (space == STORE_SPACE_UNWRITTEN) {
		ctl_report_ok(report, "new space", "%s: allocated; zeros follow as the load allows",
			      name);
	} else if (space == STORE_SPACE_ZEROS) {
		ctl_report_bad(report, CTL_PROFILES_NONE, "new space",
			       "%s: this file system cannot allocate, so a log is written twice\v"
			       "put the data on ext4 or xfs",
			       name);
	} else {
		ctl_report_ok(report, "new space", "%s: no test file could be created", name);
	}
}

/* ---- encryption ---- */

/* The folder in /sys of a block device, or of the one that holds a file. */
static struct ctl_machine_text device_of(const char *path)
{
	struct stat info = {0};
	dev_t number;

	(void)stat(path, &info);
	number = S_ISBLK(info.st_mode) ? info.st_rdev : info.st_dev;
	return ctl_machine_path("", "/sys/dev/block/%u:%u", major(number), minor(number));
}

/* True if dm-crypt lies on every path from this device to a disk. */
/* NOLINTNEXTLINE(misc-no-recursion): devices stack without cycles */
static bool is_encrypted(const char *root, const char *device)
{
	struct ctl_machine_text uuid = ctl_machine_read(root, "%s/dm/uuid", device);
	glob_t lower = ctl_machine_list(root, "%s/slaves/*", device);
	bool all = lower.gl_pathc > 0;

	for (size_t i = 0; i < lower.gl_pathc; i++)
		all = all && is_encrypted("", lower.gl_pathv[i]);
	globfree(&lower);
	return all || strstr(uuid.text, "CRYPT-LUKS") != NULL ||
	       strstr(uuid.text, "CRYPT-PLAIN") != NULL;
}

void ctl_doctor_swap(struct ctl_report *report)
{
	struct ctl_machine_text swaps = ctl_machine_read(report->root, "/proc/swaps");
	const char *verdict = "none on a disk";

	for (char *line = strchr(swaps.text, '\n'); line != NULL; line = strchr(line + 1, '\n')) {
		struct ctl_machine_text path = ctl_machine_path(
			report->root, "%.*s", (int)strcspn(line + 1, " \t"), line + 1);

		if (strstr(path.text, "/dev/zram") != NULL)
			continue;
		if (!is_encrypted(report->root, device_of(path.text).text)) {
			verdict = "not encrypted by dm-crypt: records and keys can reach it";
			break;
		}
		verdict = "encrypted";
	}
	ctl_report_ok(report, "swap", "%s", verdict);
}

/* ---- the device ---- */

static struct ctl_machine_text read_queue(const struct ctl_report *report, const char *device,
					  const char *key)
{
	return ctl_machine_read(report->root, "%s/queue/%s", device, key);
}

static void check_blocks(struct ctl_report *report, const char *device, const char *name)
{
	struct ctl_machine_text logical = read_queue(report, device, "logical_block_size");
	struct ctl_machine_text physical = read_queue(report, device, "physical_block_size");

	if (strtoul(physical.text, NULL, 10) <= QR_BLOCK_BYTES) {
		ctl_report_ok(report, "blocks", "%s: %s B logical, %s B physical", name,
			      logical.text, physical.text);
	} else {
		ctl_report_bad(report, CTL_PROFILES_NONE, "blocks",
			       "%s: %s B physical: every 4 KiB write is a read and a write there\v"
			       "use a device whose physical block is 4 KiB or less",
			       name, physical.text);
	}
}

static void check_cache(struct ctl_report *report, const char *device, const char *name)
{
	struct ctl_machine_text cache = read_queue(report, device, "write_cache");

	if (cache.text[0] == '\0')
		return;
	if (strcmp(cache.text, "write back") != 0) {
		ctl_report_ok(report, "write cache", "%s: none that is volatile (%s)", name,
			      cache.text);
	} else if (strcmp(read_queue(report, device, "fua").text, "1") == 0) {
		ctl_report_ok(report, "write cache",
			      "%s: volatile, with FUA: a durable write is one command", name);
	} else {
		ctl_report_bad(report, CTL_PROFILES_NONE, "write cache",
			       "%s: volatile, without FUA: every durable write waits for a flush\v"
			       "only if the cache is safe from power loss: echo 'write through' "
			       ">/sys/block/%s/queue/write_cache",
			       name, name);
	}
}

static void check_scheduler(struct ctl_report *report, const char *device, const char *name)
{
	struct ctl_machine_text text = read_queue(report, device, "scheduler");
	const char *chosen = strchr(text.text, '[');

	if (text.text[0] == '\0')
		return;
	if (chosen == NULL || strncmp(chosen, "[none]", 6) == 0) {
		ctl_report_ok(report, "scheduler", "%s: none", name);
	} else {
		ctl_report_bad(report, CTL_PROFILES_NONE, "scheduler",
			       "%s: %.*s reorders writes that are already in order\v"
			       "echo none >/sys/block/%s/queue/scheduler",
			       name, (int)strcspn(chosen + 1, "]"), chosen + 1, name);
	}
}

static void check_rotation(struct ctl_report *report, const char *device, const char *name)
{
	struct ctl_machine_text rotates = read_queue(report, device, "rotational");

	if (strcmp(rotates.text, "0") == 0) {
		ctl_report_ok(report, "rotation", "%s: none", name);
	} else if (strncmp(name, "vd", 2) == 0) {
		/* virtio reports that it rotates, whatever the host has. */
		ctl_report_ok(report, "rotation", "%s: not known for a virtual disk", name);
	} else if (rotates.text[0] != '\0') {
		ctl_report_bad(report, CTL_PROFILES_NONE, "rotation",
			       "%s reports that it rotates: a durable write then takes "
			       "milliseconds\vput the data on an SSD",
			       name);
	}
}

static void check_array(struct ctl_report *report, const char *device, const char *name)
{
	struct ctl_machine_text folder = ctl_machine_path(report->root, "%s/md", device);
	struct ctl_machine_text level = ctl_machine_read(folder.text, "/level");

	if (level.text[0] == '\0')
		return;
	if (strcmp(ctl_machine_read(folder.text, "/array_state").text, "broken") == 0) {
		ctl_report_bad(report, CTL_PROFILES_ALL, "array",
			       "%s: a disk has failed, and the array with it\v" REPLACE_DISK, name);
	} else if (strtoul(ctl_machine_read(folder.text, "/degraded").text, NULL, 10) != 0) {
		ctl_report_bad(report, CTL_PROFILES_NONE, "array",
			       "%s: %s that lacks a disk\v"
			       "replace the disk that 'mdadm --detail /dev/%s' shows as missing",
			       name, level.text, name);
	} else {
		ctl_report_ok(report, "array", "%s: %s of %s disks", name, level.text,
			      ctl_machine_read(folder.text, "/raid_disks").text);
	}
}

/*
 * Judge the disks at the bottom of a stack. md and dm-crypt have no scheduler or interrupts, and md
 * claims a write cache with FUA whatever its members have.
 */
/* NOLINTNEXTLINE(misc-no-recursion): devices stack without cycles */
static void check_stack(struct ctl_report *report, const char *top)
{
	bool is_partition = ctl_machine_has(report->root, "%s/partition", top);
	struct ctl_machine_text device =
		ctl_machine_path("", "%s%s", top, is_partition ? "/.." : "");
	char *real = realpath(ctl_machine_path(report->root, "%s", device.text).text, NULL);
	const char *name = real != NULL ? strrchr(real, '/') + 1 : NULL;
	glob_t lower;

	if (name == NULL && strstr(top, "/slaves/") != NULL) {
		ctl_report_bad(report, CTL_PROFILES_NONE, "device",
			       "%s has disappeared\vconnect that disk and reboot, or replace it",
			       strrchr(top, '/') + 1);
		return;
	}
	if (name == NULL) {
		ctl_report_bad(report, CTL_PROFILES_NONE, "device",
			       "none known: the device under this file system cannot be checked\v"
			       "put the data on ext4 or xfs on a local device");
		return;
	}
	check_array(report, device.text, name);
	lower = ctl_machine_list(report->root, "%s/slaves/*", device.text);
	for (size_t i = 0; i < lower.gl_pathc; i++)
		check_stack(report, lower.gl_pathv[i] + strlen(report->root));
	if (lower.gl_pathc == 0) {
		check_blocks(report, device.text, name);
		check_cache(report, device.text, name);
		check_rotation(report, device.text, name);
		check_scheduler(report, device.text, name);
		ctl_doctor_interrupts(report, "disk irq", device.text);
	}
	globfree(&lower);
	free(real);
}

static void check_device(struct ctl_report *report, const char *existing)
{
	struct ctl_machine_text device = device_of(existing);

	ctl_report_ok(report, "encryption", "%s",
		      is_encrypted(report->root, device.text)
			      ? "dm-crypt"
			      : "none found; 'quorate setup --encrypt' adds it");
	check_stack(report, device.text);
}

/* Without the disk of `quorate setup`, the other checks would describe the system's disk. */
static bool lacks_data_disk(const struct ctl_report *report, const char *directory)
{
	size_t length = strlen(CTL_SETUP_DATA);

	return strncmp(directory, CTL_SETUP_DATA, length) == 0 &&
	       (directory[length] == '/' || directory[length] == '\0') &&
	       ctl_machine_has(report->root, CTL_SETUP_UNITS CTL_SETUP_DISK_UNIT) &&
	       !ctl_machine_file_has(ctl_machine_path(report->root, "/proc/self/mountinfo").text,
				     " " CTL_SETUP_DATA " ");
}

void ctl_doctor_disk(struct ctl_report *report, const char *directory)
{
	char *existing;

	if (lacks_data_disk(report, directory) &&
	    ctl_machine_file_has(ctl_machine_path(report->root, "/proc/mdstat").text,
				 " inactive ")) {
		ctl_report_bad(report, CTL_PROFILES_ALL, "data disk",
			       "missing, and an array lacks a disk: /proc/mdstat lists those that "
			       "it has\v" REPLACE_DISK);
		return;
	}
	if (lacks_data_disk(report, directory) &&
	    ctl_machine_has(report->root, CTL_SETUP_UNITS CTL_SETUP_LUKS_UNIT)) {
		ctl_report_bad(report, CTL_PROFILES_ALL, "data disk",
			       "locked or missing: 'journalctl -u " CTL_SETUP_LUKS_UNIT
			       "' says which\v"
			       "if it is locked: quorate setup --disk DISK --recovery-key FILE");
		return;
	}
	if (lacks_data_disk(report, directory)) {
		ctl_report_bad(report, CTL_PROFILES_ALL, "data disk",
			       "missing: nothing is mounted at " CTL_SETUP_DATA "\v"
			       "connect the disk that 'systemctl cat " CTL_SETUP_DISK_UNIT
			       "' names, and reboot; for a new disk: quorate setup --disk DISK");
		return;
	}
	existing = nearest_existing(directory);
	check_space(report, directory, existing);
	check_direct(report, directory, existing);
	check_new_space(report, existing);
	check_device(report, existing);
	free(existing);
}
