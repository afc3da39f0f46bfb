/*
 * The data disk of `quorate setup`. This file only plans.
 *
 * Setup recognizes a data disk by its label, and mounts it without formatting it. It never formats
 * the disk that its mount unit names, so a script that repeats --erase loses no records.
 */
#include "control/cli/doctor/machine.h"
#include "control/cli/setup/setup.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DATA CTL_SETUP_DATA
#define BLOCKS "/sys/class/block/"
#define MOUNTS "/proc/self/mountinfo"
#define UNIT CTL_SETUP_UNITS CTL_SETUP_DISK_UNIT
#define OWN_SIGNATURE "ext4," CTL_SETUP_LABEL ","
#define LUKS_SIGNATURE "crypto_LUKS," CTL_SETUP_LABEL ","
#define NEEDS_LUKS "Requires=" CTL_SETUP_LUKS_UNIT "\nAfter=" CTL_SETUP_LUKS_UNIT "\n"
#define UUID_LENGTH 36
#define PROBE_BYTES (1u << 20)

#define UNIT_TEXT                                                                                  \
	"[Unit]\n"                                                                                 \
	"Description=Quorate, its data disk\n"                                                     \
	"Documentation=man:quorate(1)\n"                                                           \
	"%s\n"                                                                                     \
	"[Mount]\n"                                                                                \
	"What=%s\n"                                                                                \
	"Where=" DATA "\n"                                                                         \
	"Type=ext4\n"                                                                              \
	"# Without the disk, the machine boots and the node does not start.\n"                     \
	"Options=noatime,nofail\n"                                                                 \
	"\n"                                                                                       \
	"[Install]\n"                                                                              \
	"WantedBy=local-fs.target"

struct disk {
	char *path;		    /* without symbolic links */
	const char *name;	    /* in /sys */
	char *signatures;	    /* a line "TYPE,LABEL,UUID" for each */
	char uuid[UUID_LENGTH + 1]; /* "" unless it is a data disk */
	bool is_encrypted;
};

static bool has_match(glob_t found)
{
	bool any = found.gl_pathc > 0;

	globfree(&found);
	return any;
}

/* Note the UUID of a data disk. LUKS2 has a second signature, in the copy of its header. */
static void recognize(struct disk *disk)
{
	bool is_luks = strncmp(disk->signatures, LUKS_SIGNATURE, strlen(LUKS_SIGNATURE)) == 0;
	const char *uuid;

	if (!is_luks && strncmp(disk->signatures, OWN_SIGNATURE, strlen(OWN_SIGNATURE)) != 0)
		return;
	uuid = disk->signatures + strlen(is_luks ? LUKS_SIGNATURE : OWN_SIGNATURE);
	if (strspn(uuid, "0123456789abcdef-") == UUID_LENGTH &&
	    (is_luks || strlen(uuid) == UUID_LENGTH + 1)) {
		memcpy(disk->uuid, uuid, UUID_LENGTH);
		disk->is_encrypted = is_luks;
	}
}

/* The number of the device that maps this disk under that name, or "". */
static struct ctl_machine_text find_mapping(const struct disk *disk, const char *name)
{
	glob_t holders = ctl_machine_list("", BLOCKS "%s/holders/*", disk->name);
	struct ctl_machine_text number = {""};

	if (holders.gl_pathc == 1 &&
	    strcmp(ctl_machine_read(holders.gl_pathv[0], "/dm/name").text, name) == 0)
		number = ctl_machine_read(holders.gl_pathv[0], "/dev");
	globfree(&holders);
	return number;
}

/* The number of the device with the disk's file system; "" while the disk is locked. */
static struct ctl_machine_text data_device(const struct disk *disk)
{
	return disk->is_encrypted
		       ? find_mapping(disk,
				      ctl_machine_path("", CTL_SETUP_MAPPING, disk->uuid).text)
		       : ctl_machine_read("", BLOCKS "%s/dev", disk->name);
}

/* True if this is a data disk, and its whole file system is mounted at DATA. */
static bool is_mounted_as_data(const struct disk *disk)
{
	return disk->uuid[0] != '\0' &&
	       ctl_machine_file_has(
		       MOUNTS,
		       ctl_machine_path("", " %s / " DATA " ", data_device(disk).text).text);
}

static bool check_directory(struct ctl_plan *plan)
{
	struct stat info;

	if (ctl_machine_file_has(MOUNTS, " " DATA " ") ||
	    ctl_machine_file_has("/etc/fstab", DATA) ||
	    (lstat(DATA, &info) == 0 && !S_ISDIR(info.st_mode))) {
		return ctl_plan_refuse(plan, DATA " is already a mount, a link or in /etc/fstab: "
						  "remove that first, or leave out --disk");
	}
	if (has_match(ctl_machine_list("", DATA "/*")) ||
	    has_match(ctl_machine_list("", DATA "/.[!.]*"))) {
		return ctl_plan_refuse(plan,
				       "a mount would hide the files in " DATA ": " QUORATE_DOCDIR
				       "/operations/setup.md says how to move them");
	}
	return true;
}

/* True if the disk or one of its partitions is mounted, or is part of another device. */
static bool is_in_use(const struct disk *disk)
{
	glob_t partitions = ctl_machine_list("", BLOCKS "%s/%s*", disk->name, disk->name);
	struct ctl_machine_text whole = ctl_machine_path("", BLOCKS "%s", disk->name);
	bool used = false;

	for (size_t i = 0; !used && i <= partitions.gl_pathc; i++) {
		const char *folder = i < partitions.gl_pathc ? partitions.gl_pathv[i] : whole.text;
		struct ctl_machine_text number = ctl_machine_read(folder, "/dev");

		used = has_match(ctl_machine_list(folder, "/holders/*")) ||
		       ctl_machine_file_has(MOUNTS, ctl_machine_path("", " %s ", number.text).text);
	}
	globfree(&partitions);
	return used;
}

/* The exclusive open also detects swap, and mounts in other namespaces. */
static bool check_unused(struct ctl_plan *plan, const struct disk *disk, bool *ret_is_zeroed)
{
	int fd = open(disk->path, O_RDONLY | O_EXCL | O_CLOEXEC);
	int error = fd < 0 ? errno : 0;
	char *start = ctl_heap_take(PROBE_BYTES, 1);

	*ret_is_zeroed = fd >= 0 && read(fd, start, PROBE_BYTES) == PROBE_BYTES && start[0] == 0 &&
			 memcmp(start, start + 1, PROBE_BYTES - 1) == 0;
	free(start);
	if (fd >= 0)
		(void)close(fd);
	if (find_mapping(disk, CTL_SETUP_UNFINISHED).text[0] != '\0') {
		return ctl_plan_refuse(plan,
				       "an interrupted setup left %s open: first run 'cryptsetup "
				       "close " CTL_SETUP_UNFINISHED "'",
				       disk->path);
	}
	if (error == EBUSY || is_in_use(disk)) {
		return ctl_plan_refuse(plan,
				       "%s is in use: 'lsblk' shows by what; choose another disk",
				       disk->path);
	}
	return error == 0 || ctl_plan_refuse(plan, "%s: %s", disk->path, strerrordesc_np(error));
}

/* wipefs has encoded the characters of a label that could harm a terminal. */
static struct ctl_machine_text describe_signature(const struct disk *disk)
{
	int type_length = (int)strcspn(disk->signatures, ",\n");
	const char *label = disk->signatures + type_length + (disk->signatures[type_length] == ',');
	int label_length = (int)strcspn(label, ",\n");

	if (disk->uuid[0] != '\0')
		return ctl_machine_path("", "%s", "the records of a Quorate node");
	return ctl_machine_path("", "data of type %.*s%s%.*s", type_length, disk->signatures,
				label_length > 0 ? " with the label " : "", label_length, label);
}

static bool plan_format(struct ctl_plan *plan, struct disk *disk, bool is_zeroed, bool may_erase)
{
	bool has_partitions = has_match(ctl_machine_list("", BLOCKS "%s/*/partition", disk->name));
	bool is_empty = is_zeroed && !has_partitions && disk->signatures[0] == '\0';
	struct ctl_machine_text content =
		ctl_machine_path("", "%s", has_partitions ? "partitions" : "unknown data");
	double sectors = strtod(ctl_machine_read("", BLOCKS "%s/size", disk->name).text, NULL);

	if (!has_partitions && disk->signatures[0] != '\0')
		content = describe_signature(disk);
	if (!is_empty && !may_erase) {
		return ctl_plan_refuse(plan,
				       "%s holds %s: choose an empty disk, or add '--erase %s' to "
				       "destroy all that is on it",
				       disk->path, content.text, disk->path);
	}
	ctl_plan_say(plan, "Disk %s (%s): %s%s, format it, and mount it at " DATA, disk->path,
		     ctl_units_bytes(sectors * 512).text, is_empty ? "it is empty" : "ERASE ",
		     is_empty ? "" : content.text);
	(void)snprintf(disk->uuid, sizeof(disk->uuid), "%.36s",
		       ctl_machine_read("", "/proc/sys/kernel/random/uuid").text);
	if (!is_empty)
		ctl_plan_run(plan, "wipefs --quiet --all %s", disk->path);
	if (!disk->is_encrypted)
		ctl_plan_run(plan, CTL_SETUP_MKFS " -U %s %s", disk->uuid, disk->path);
	return true;
}

static void plan_units(struct ctl_plan *plan, const struct disk *disk,
		       const struct ctl_setup_disk_options *options, bool is_new)
{
	struct ctl_machine_text device = ctl_machine_path(
		"", disk->is_encrypted ? "/dev/mapper/" CTL_SETUP_MAPPING : "/dev/disk/by-uuid/%s",
		disk->uuid);
	bool was_encrypted = ctl_plan_owns(CTL_SETUP_UNITS CTL_SETUP_LUKS_UNIT);
	bool is_mounted = is_mounted_as_data(disk);
	bool changed = false;

	if (disk->is_encrypted) {
		/* The unit may still be active for a previous disk. */
		if (was_encrypted && !is_mounted)
			ctl_plan_run(plan, "systemctl stop " CTL_SETUP_LUKS_UNIT);
		changed = ctl_setup_luks(plan, options, disk->path, disk->uuid, is_new);
	} else if (options->encrypts) {
		(void)ctl_plan_refuse(plan,
				      "%s holds records that are not encrypted: " QUORATE_DOCDIR
				      "/operations/encryption.md says how to move them",
				      disk->path);
	} else if (was_encrypted) {
		(void)ctl_plan_refuse(plan, "the previous data disk is encrypted: add --encrypt, "
					    "or first run 'quorate setup --undo'");
	}
	changed |= ctl_plan_write(plan, UNIT, UNIT_TEXT, disk->is_encrypted ? NEEDS_LUKS : "",
				  device.text);
	if (changed || !is_mounted ||
	    !ctl_machine_has("", CTL_SETUP_UNITS "local-fs.target.wants/" CTL_SETUP_DISK_UNIT))
		ctl_plan_run(plan, "systemctl enable --quiet --now " CTL_SETUP_DISK_UNIT);
}

static void plan_disk(struct ctl_plan *plan, struct disk *disk,
		      const struct ctl_setup_disk_options *options)
{
	bool is_mounted = is_mounted_as_data(disk);
	bool is_open = is_mounted || (disk->is_encrypted && data_device(disk).text[0] != '\0');
	bool is_zeroed = false;

	if (options->recovery_file != NULL && !disk->is_encrypted) {
		(void)ctl_plan_refuse(plan,
				      "%s is no encrypted data disk: 'lsblk --fs' shows which is",
				      disk->path);
		return;
	}
	if ((!is_open && !check_unused(plan, disk, &is_zeroed)) ||
	    (!is_mounted && !check_directory(plan)))
		return;
	if (!is_mounted)
		ctl_setup_require_no_node(plan, false);
	if (disk->uuid[0] != '\0' &&
	    (is_open || options->erase == NULL || ctl_machine_file_has(UNIT, disk->uuid))) {
		ctl_plan_say(plan, "Disk %s: keep its data, and mount it at " DATA, disk->path);
		plan_units(plan, disk, options, false);
		return;
	}
	disk->is_encrypted = options->encrypts;
	if (plan_format(plan, disk, is_zeroed, options->erase != NULL))
		plan_units(plan, disk, options, true);
}

void ctl_setup_disk(struct ctl_plan *plan, const char *path,
		    const struct ctl_setup_disk_options *options)
{
	const char *erase = options->erase;
	struct disk disk = {.path = realpath(path, NULL)};
	char *erased = erase != NULL ? realpath(erase, NULL) : NULL;

	if (disk.path != NULL && strncmp(disk.path, "/dev/", 5) == 0)
		disk.name = disk.path + 5;
	if (disk.name == NULL || !ctl_machine_has("", BLOCKS "%s/dev", disk.name)) {
		(void)ctl_plan_refuse(plan, "'%s' is no disk: 'lsblk --paths' lists them", path);
	} else if (erase != NULL && (erased == NULL || strcmp(erased, disk.path) != 0)) {
		(void)ctl_plan_refuse(plan, "--erase must name the same disk as --disk");
	} else {
		disk.signatures = ctl_plan_query(
			plan, "wipefs --no-act --noheadings --parsable --output TYPE,LABEL,UUID %s",
			disk.path);
	}
	if (disk.signatures != NULL) {
		recognize(&disk);
		plan_disk(plan, &disk, options);
	}
	free(disk.signatures);
	free(disk.path);
	free(erased);
}
