/*
 * The data disk of `quorate setup`. This file only plans.
 *
 * Setup recognizes a data disk by its label, and mounts it without formatting it. It never formats
 * the disk that its mount unit names, so a script that repeats --erase loses no records.
 */
#include "control/base/heap.h"
#include "control/base/units.h"
#include "control/cli/doctor/machine.h"
#include "control/cli/setup/setup.h"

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
#define LABEL "quorate"
#define OWN_SIGNATURE "ext4," LABEL ","
#define UUID_LENGTH 36
#define PROBE_BYTES (1u << 20)

#define UNIT_TEXT                                                                                  \
	"[Unit]\n"                                                                                 \
	"Description=Quorate, its data disk\n"                                                     \
	"Documentation=man:quorate(1)\n"                                                           \
	"\n"                                                                                       \
	"[Mount]\n"                                                                                \
	"What=/dev/disk/by-uuid/%s\n"                                                              \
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
};

static bool has_match(glob_t found)
{
	bool any = found.gl_pathc > 0;

	globfree(&found);
	return any;
}

/* True if the whole file system of this disk is mounted at DATA. */
static bool is_mounted_as_data(const struct disk *disk)
{
	struct ctl_machine_text number = ctl_machine_read("", BLOCKS "%s/dev", disk->name);

	return ctl_machine_file_has(MOUNTS,
				    ctl_machine_path("", " %s / " DATA " ", number.text).text);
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
	ctl_plan_run(plan, "mkfs.ext4 -q -F -m 0 -L " LABEL " -U %s %s", disk->uuid, disk->path);
	return true;
}

static void plan_disk(struct ctl_plan *plan, struct disk *disk, bool may_erase)
{
	bool is_mounted = is_mounted_as_data(disk);
	bool is_zeroed = false;
	bool changed;

	if (strncmp(disk->signatures, OWN_SIGNATURE, strlen(OWN_SIGNATURE)) == 0 &&
	    strlen(disk->signatures) == strlen(OWN_SIGNATURE "\n") + UUID_LENGTH)
		memcpy(disk->uuid, disk->signatures + strlen(OWN_SIGNATURE), UUID_LENGTH);
	is_mounted = is_mounted && disk->uuid[0] != '\0';
	if (!is_mounted && !(check_unused(plan, disk, &is_zeroed) && check_directory(plan)))
		return;
	if (!is_mounted)
		ctl_setup_require_no_node(plan, false);
	if (disk->uuid[0] != '\0' &&
	    (is_mounted || !may_erase || ctl_machine_file_has(UNIT, disk->uuid))) {
		ctl_plan_say(plan, "Disk %s: keep its data, and mount it at " DATA, disk->path);
	} else if (!plan_format(plan, disk, is_zeroed, may_erase)) {
		return;
	}
	changed = ctl_plan_write(plan, UNIT, UNIT_TEXT, disk->uuid);
	if (changed || !is_mounted ||
	    !ctl_machine_has("", CTL_SETUP_UNITS "local-fs.target.wants/" CTL_SETUP_DISK_UNIT))
		ctl_plan_run(plan, "systemctl enable --quiet --now " CTL_SETUP_DISK_UNIT);
}

void ctl_setup_disk(struct ctl_plan *plan, const char *path, const char *erase)
{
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
	if (disk.signatures != NULL)
		plan_disk(plan, &disk, erase != NULL);
	free(disk.signatures);
	free(disk.path);
	free(erased);
}
