/*
 * The data disk of `quorate setup`. This file only plans.
 *
 * Setup recognizes a data disk by its label, and mounts it without formatting it. It never formats
 * the disk that its mount unit names, so a script that repeats --erase loses no records.
 *
 * Several disks become one array of mdadm, which is then the data disk. udev assembles it at each
 * boot from the superblocks of its members, so no file names it or them. The array's name ends with
 * the start of its data's UUID. So a member reveals whose records it holds even if the array cannot
 * run, and an older file system that shows through a new array is not taken for the data.
 */
#include "control/cli/setup/drive.h"
#include "control/cli/setup/setup.h"
#include "control/shared/base/heap.h"
#include "control/shared/base/units.h"

#include "consensus/base/assert.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define DATA CTL_SETUP_DATA
#define UNIT CTL_SETUP_UNITS CTL_SETUP_DISK_UNIT
#define NEEDS_LUKS "Requires=" CTL_SETUP_LUKS_UNIT "\nAfter=" CTL_SETUP_LUKS_UNIT "\n"
#define MDADM_CONFIG "/etc/mdadm/mdadm.conf"
#define MANUAL QUORATE_DOCDIR "/operations/setup.md"
#define UNEQUAL 1.01 /* disks whose sizes have a higher ratio get a warning */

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

static bool check_directory(struct ctl_plan *plan)
{
	struct stat info;

	if (ctl_machine_file_has(CTL_DRIVE_MOUNTS, " " DATA " ") ||
	    ctl_machine_file_has("/etc/fstab", DATA) ||
	    (lstat(DATA, &info) == 0 && !S_ISDIR(info.st_mode))) {
		return ctl_plan_refuse(plan, DATA " is already a mount, a link or in /etc/fstab: "
						  "remove that first, or leave out --disk");
	}
	if (ctl_machine_has_match("", DATA "/*") || ctl_machine_has_match("", DATA "/.[!.]*")) {
		return ctl_plan_refuse(plan, "a mount would hide the files in " DATA ": " MANUAL
					     " says how to move them");
	}
	return true;
}

/* ---- arrays ---- */

/* How many of the first `count` disks that array holds. */
static size_t count_members(const struct ctl_drives *disks, size_t count, const char *array)
{
	size_t member_count = 0;

	for (size_t i = 0; i < count; i++)
		member_count += strcmp(ctl_drive_array(&disks->all[i]).text, array) == 0;
	return member_count;
}

/* Examine the running array of exactly these disks. Returns false if there is none. */
static bool find_array(struct ctl_plan *plan, const struct ctl_drives *disks,
		       struct ctl_drive *array)
{
	struct ctl_machine_text name = ctl_drive_array(&disks->all[0]);
	struct ctl_machine_text folder = ctl_machine_path("", CTL_DRIVE_BLOCKS "%s/md", name.text);

	if (name.text[0] == '\0' || count_members(disks, disks->count, name.text) != disks->count ||
	    strtoul(ctl_machine_read(folder.text, "/raid_disks").text, NULL, 10) != disks->count ||
	    strcmp(ctl_machine_read(folder.text, "/array_state").text, "inactive") == 0 ||
	    !ctl_drive_examine(plan, array, ctl_machine_path("", "/dev/%s", name.text).text))
		return false;
	array->may_erase = true;
	for (size_t i = 0; i < disks->count; i++)
		array->may_erase &= disks->all[i].may_erase;
	return ctl_drive_is_current(array) ||
	       strncmp(array->uuid, disks->all[0].array_id, CTL_DRIVE_ARRAY_ID_LENGTH) == 0;
}

/* Setup stops an array of its own only if nothing uses it, and it formats all of its disks. */
static bool check_stoppable(struct ctl_plan *plan, const struct ctl_drives *disks, const char *name)
{
	/* A disk that has disappeared leaves a dangling link. */
	glob_t members = ctl_machine_list("", CTL_DRIVE_BLOCKS "%s/slaves/*/dev", name);
	struct ctl_machine_text path = ctl_machine_path("", "/dev/%s", name);
	bool has_others = members.gl_pathc != count_members(disks, disks->count, name);

	globfree(&members);
	if (has_others) {
		return ctl_plan_refuse(plan,
				       "the array %s has further disks, which 'lsblk' shows: name "
				       "them all, or first run 'mdadm --stop %s'",
				       path.text, path.text);
	}
	return ctl_drive_check_unused(plan, &(struct ctl_drive){.path = path.text, .name = name});
}

static void plan_array(struct ctl_plan *plan, const struct ctl_drives *disks,
		       const struct ctl_drive *array)
{
	double least_bytes = ctl_drive_size_bytes(&disks->all[0]);
	double total_bytes = 0;
	double most_bytes = 0;
	char *members = NULL;

	QR_ASSERT(disks->count > 1);
	for (size_t i = 0; i < disks->count; i++) {
		double bytes = ctl_drive_size_bytes(&disks->all[i]);

		total_bytes += bytes;
		least_bytes = bytes < least_bytes ? bytes : least_bytes;
		most_bytes = bytes > most_bytes ? bytes : most_bytes;
		ctl_heap_add(&members, " %s", disks->all[i].path);
	}
	ctl_plan_say(plan,
		     "Array of %zu disks (%s): stripe them, format it, and mount it at " DATA
		     "; if one disk fails, this node loses all its records",
		     disks->count, ctl_units_bytes(total_bytes).text);
	if (most_bytes > UNEQUAL * least_bytes) {
		ctl_plan_say(
			plan,
			"Warning: the disks differ in size, so %s of the array lies on fewer "
			"disks, and is slower",
			ctl_units_bytes(total_bytes - least_bytes * (double)disks->count).text);
	}
	if (ctl_machine_file_has(MDADM_CONFIG, "AUTO") ||
	    ctl_machine_file_has(MDADM_CONFIG, "DEVICE")) {
		ctl_plan_say(plan,
			     "Warning: " MDADM_CONFIG " restricts which arrays start at a boot: "
			     "permit these disks there, and add the output of 'mdadm --detail "
			     "--brief %s'",
			     array->path);
	}
	ctl_plan_run(plan,
		     "mdadm --create %s --quiet --run --level=0 --metadata=1.2 "
		     "--homehost=" CTL_DRIVE_ARRAY_HOST " --raid-devices=%zu%s",
		     array->path, disks->count, members);
	ctl_plan_run(plan, "udevadm wait --timeout=300 %s", array->path);
	ctl_plan_run(plan, "wipefs --quiet --all %s", array->path);
	free(members);
}

/* ---- the plan ---- */

static void plan_units(struct ctl_plan *plan, const struct ctl_drive *disk,
		       const struct ctl_setup_disk_options *options, bool is_new)
{
	struct ctl_machine_text device = ctl_machine_path(
		"", disk->is_encrypted ? "/dev/mapper/" CTL_SETUP_MAPPING : "/dev/disk/by-uuid/%s",
		disk->uuid);
	bool was_encrypted = ctl_plan_owns(CTL_SETUP_UNITS CTL_SETUP_LUKS_UNIT);
	bool is_mounted = ctl_drive_is_mounted(disk);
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

/* True if the disk's file system stays. */
static bool keeps_data(const struct ctl_drive *disk)
{
	return disk->uuid[0] != '\0' &&
	       (ctl_drive_is_open(disk) || !disk->may_erase || ctl_drive_is_current(disk));
}

static void plan_keeping(struct ctl_plan *plan, struct ctl_drive *disk,
			 const struct ctl_setup_disk_options *options)
{
	bool is_mounted = ctl_drive_is_mounted(disk);

	if ((!ctl_drive_is_open(disk) && !ctl_drive_check_unused(plan, disk)) ||
	    (!is_mounted && !check_directory(plan)))
		return;
	if (!is_mounted)
		ctl_setup_require_no_node(plan, false);
	ctl_plan_say(plan, "Disk %s: keep its data, and mount it at " DATA, disk->path);
	plan_units(plan, disk, options, false);
}

static bool check_all_unused(struct ctl_plan *plan, struct ctl_drives *disks)
{
	for (size_t i = 0; i < disks->count; i++) {
		struct ctl_drive *disk = &disks->all[i];
		struct ctl_machine_text array = ctl_drive_array(disk);

		if (ctl_drive_is_current(disk)) {
			return ctl_plan_refuse(plan,
					       "%s holds this node's records, and these disks form "
					       "no running array with them: " MANUAL
					       " says how to start, replace or add disks",
					       disk->path);
		}
		if (array.text[0] != '\0' ? !check_stoppable(plan, disks, array.text)
					  : !ctl_drive_check_unused(plan, disk))
			return false;
	}
	return true;
}

static bool check_erasable(struct ctl_plan *plan, const struct ctl_drives *disks)
{
	const struct ctl_drive *kept = NULL;
	char *used = NULL;

	for (size_t i = 0; i < disks->count; i++) {
		if (ctl_drive_describe(&disks->all[i]).text[0] == '\0')
			continue;
		ctl_heap_add(&used, "%s%s", used != NULL ? "," : "", disks->all[i].path);
		if (kept == NULL && !disks->all[i].may_erase)
			kept = &disks->all[i];
	}
	if (kept != NULL) {
		(void)ctl_plan_refuse(plan,
				      "%s holds %s: choose an empty disk, or add '--erase %s' to "
				      "destroy all that is on %s",
				      kept->path, ctl_drive_describe(kept).text, used,
				      strchr(used, ',') != NULL ? "them" : "it");
	}
	if (kept != NULL && kept->array_id[0] != '\0') {
		(void)ctl_plan_refuse(plan, "to keep that array's records, run 'mdadm --assemble "
					    "--scan', and name exactly its disks");
	}
	free(used);
	return kept == NULL;
}

static void plan_erasure(struct ctl_plan *plan, const struct ctl_drives *disks, size_t index)
{
	const struct ctl_drive *disk = &disks->all[index];
	struct ctl_machine_text content = ctl_drive_describe(disk);
	struct ctl_machine_text array = ctl_drive_array(disk);
	bool is_empty = content.text[0] == '\0';

	QR_ASSERT(is_empty || disk->may_erase);
	ctl_plan_say(plan, "Disk %s (%s): %s%s%s", disk->path,
		     ctl_units_bytes(ctl_drive_size_bytes(disk)).text,
		     is_empty ? "it is empty" : "ERASE ", content.text,
		     disks->count == 1 ? ", format it, and mount it at " DATA : "");
	if (array.text[0] != '\0' && count_members(disks, index, array.text) == 0)
		ctl_plan_run(plan, "mdadm --stop --quiet /dev/%s", array.text);
	if (!is_empty)
		ctl_plan_run(plan, "wipefs --quiet --all %s", disk->path);
}

static void plan_format(struct ctl_plan *plan, struct ctl_drives *disks,
			const struct ctl_setup_disk_options *options)
{
	struct ctl_drive data = {.path = disks->all[0].path,
				 .name = disks->all[0].name,
				 .is_encrypted = options->encrypts};
	struct ctl_machine_text array;

	if (!check_all_unused(plan, disks) || !check_directory(plan))
		return;
	ctl_setup_require_no_node(plan, false);
	if (!check_erasable(plan, disks))
		return;
	(void)snprintf(data.uuid, sizeof(data.uuid), "%.36s",
		       ctl_machine_read("", "/proc/sys/kernel/random/uuid").text);
	for (size_t i = 0; i < disks->count; i++)
		plan_erasure(plan, disks, i);
	if (disks->count > 1) {
		array = ctl_machine_path("", "/dev/md/" CTL_DRIVE_ARRAY_NAME "%.*s",
					 CTL_DRIVE_ARRAY_ID_LENGTH, data.uuid);
		data.path = array.text;
		data.name = strrchr(array.text, '/') + 1;
		plan_array(plan, disks, &data);
	}
	if (!data.is_encrypted)
		ctl_plan_run(plan, CTL_SETUP_MKFS " -U %s %s", data.uuid, data.path);
	plan_units(plan, &data, options, true);
}

static void plan_disks(struct ctl_plan *plan, struct ctl_drives *disks, const char *paths,
		       const struct ctl_setup_disk_options *options)
{
	struct ctl_drive array = {0};
	struct ctl_drive *data = disks->count == 1 ? &disks->all[0] : NULL;

	if (data == NULL && find_array(plan, disks, &array))
		data = &array;
	if (options->recovery_file != NULL && (data == NULL || !data->is_encrypted)) {
		(void)ctl_plan_refuse(
			plan, "%s is no encrypted data disk: 'lsblk --fs' shows which is", paths);
	} else if (data != NULL && keeps_data(data)) {
		plan_keeping(plan, data, options);
	} else {
		plan_format(plan, disks, options);
	}
	ctl_drive_fini(&array);
}

void ctl_setup_disk(struct ctl_plan *plan, const char *paths,
		    const struct ctl_setup_disk_options *options)
{
	struct ctl_drives disks = {0};

	if (ctl_drives_read(plan, &disks, paths, options->erase))
		plan_disks(plan, &disks, paths, options);
	for (size_t i = 0; i < disks.count; i++)
		ctl_drive_fini(&disks.all[i]);
}
