/*
 * What a disk holds, and what uses it. Changes nothing. setup_disk.c explains the labels and names.
 */
#include "control/cli/setup/drive.h"

#include "control/cli/setup/setup.h"
#include "control/shared/base/heap.h"

#include "consensus/base/assert.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define UNIT CTL_SETUP_UNITS CTL_SETUP_DISK_UNIT
#define OWN_SIGNATURE "ext4," CTL_SETUP_LABEL ","
#define LUKS_SIGNATURE "crypto_LUKS," CTL_SETUP_LABEL ","
#define MEMBER_SIGNATURE "linux_raid_member," CTL_DRIVE_ARRAY_HOST ":" CTL_DRIVE_ARRAY_NAME
#define PROBE_BYTES (1u << 20)

/* Note a data disk or a member. LUKS2 has a second signature, in the copy of its header. */
static void recognize(struct ctl_drive *disk)
{
	bool is_luks = strncmp(disk->signatures, LUKS_SIGNATURE, strlen(LUKS_SIGNATURE)) == 0;
	const char *member = strstr(disk->signatures, MEMBER_SIGNATURE);
	const char *uuid;

	if (member != NULL)
		(void)sscanf(member + strlen(MEMBER_SIGNATURE), "%8[0-9a-f]", disk->array_id);
	if (!is_luks && strncmp(disk->signatures, OWN_SIGNATURE, strlen(OWN_SIGNATURE)) != 0)
		return;
	uuid = disk->signatures + strlen(is_luks ? LUKS_SIGNATURE : OWN_SIGNATURE);
	if (strspn(uuid, "0123456789abcdef-") == CTL_DRIVE_UUID_LENGTH &&
	    (is_luks || strlen(uuid) == CTL_DRIVE_UUID_LENGTH + 1)) {
		memcpy(disk->uuid, uuid, CTL_DRIVE_UUID_LENGTH);
		disk->is_encrypted = is_luks;
	}
}

bool ctl_drive_examine(struct ctl_plan *plan, struct ctl_drive *disk, const char *path)
{
	disk->path = realpath(path, NULL);
	if (disk->path != NULL && strncmp(disk->path, "/dev/", 5) == 0)
		disk->name = disk->path + 5;
	if (disk->name == NULL || !ctl_machine_has("", CTL_DRIVE_BLOCKS "%s/dev", disk->name))
		return ctl_plan_refuse(plan, "'%s' is no disk: 'lsblk --paths' lists them", path);
	disk->signatures = ctl_plan_query(
		plan, "wipefs --no-act --noheadings --parsable --output TYPE,LABEL,UUID %s",
		disk->path);
	if (disk->signatures != NULL)
		recognize(disk);
	return disk->signatures != NULL;
}

void ctl_drive_fini(struct ctl_drive *disk)
{
	free(disk->signatures);
	free(disk->path);
}

double ctl_drive_size_bytes(const struct ctl_drive *disk)
{
	return 512 *
	       strtod(ctl_machine_read("", CTL_DRIVE_BLOCKS "%s/size", disk->name).text, NULL);
}

bool ctl_drive_is_current(const struct ctl_drive *disk)
{
	return (disk->uuid[0] != '\0' && ctl_machine_file_has(UNIT, disk->uuid)) ||
	       (disk->array_id[0] != '\0' && ctl_machine_file_has(UNIT, disk->array_id));
}

/* The number of the device that maps this disk under that name, or "". */
static struct ctl_machine_text find_mapping(const struct ctl_drive *disk, const char *name)
{
	glob_t holders = ctl_machine_list("", CTL_DRIVE_BLOCKS "%s/holders/*", disk->name);
	struct ctl_machine_text number = {""};

	if (holders.gl_pathc == 1 &&
	    strcmp(ctl_machine_read(holders.gl_pathv[0], "/dm/name").text, name) == 0)
		number = ctl_machine_read(holders.gl_pathv[0], "/dev");
	globfree(&holders);
	return number;
}

/* The number of the device with the disk's file system; "" while the disk is locked. */
static struct ctl_machine_text data_device(const struct ctl_drive *disk)
{
	return disk->is_encrypted
		       ? find_mapping(disk,
				      ctl_machine_path("", CTL_SETUP_MAPPING, disk->uuid).text)
		       : ctl_machine_read("", CTL_DRIVE_BLOCKS "%s/dev", disk->name);
}

bool ctl_drive_is_mounted(const struct ctl_drive *disk)
{
	return disk->uuid[0] != '\0' &&
	       ctl_machine_file_has(
		       CTL_DRIVE_MOUNTS,
		       ctl_machine_path("", " %s / " CTL_SETUP_DATA " ", data_device(disk).text)
			       .text);
}

bool ctl_drive_is_open(const struct ctl_drive *disk)
{
	return ctl_drive_is_mounted(disk) ||
	       (disk->is_encrypted && data_device(disk).text[0] != '\0');
}

/* True if the disk or one of its partitions is mounted, or is part of another device. */
static bool is_in_use(const struct ctl_drive *disk)
{
	glob_t partitions = ctl_machine_list("", CTL_DRIVE_BLOCKS "%s/%s*", disk->name, disk->name);
	struct ctl_machine_text whole = ctl_machine_path("", CTL_DRIVE_BLOCKS "%s", disk->name);
	bool used = false;

	for (size_t i = 0; !used && i <= partitions.gl_pathc; i++) {
		const char *folder = i < partitions.gl_pathc ? partitions.gl_pathv[i] : whole.text;
		struct ctl_machine_text number = ctl_machine_read(folder, "/dev");

		used = ctl_machine_has_match(folder, "/holders/*") ||
		       ctl_machine_file_has(CTL_DRIVE_MOUNTS,
					    ctl_machine_path("", " %s ", number.text).text);
	}
	globfree(&partitions);
	return used;
}

/* The exclusive open also detects swap, and mounts in other namespaces. */
bool ctl_drive_check_unused(struct ctl_plan *plan, struct ctl_drive *disk)
{
	int fd = open(disk->path, O_RDONLY | O_EXCL | O_CLOEXEC);
	int error = fd < 0 ? errno : 0;
	char *start = ctl_heap_take(PROBE_BYTES, 1);

	disk->is_zeroed = fd >= 0 && read(fd, start, PROBE_BYTES) == PROBE_BYTES && start[0] == 0 &&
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
static struct ctl_machine_text describe_signature(const struct ctl_drive *disk)
{
	int type_length = (int)strcspn(disk->signatures, ",\n");
	const char *label = disk->signatures + type_length + (disk->signatures[type_length] == ',');
	int label_length = (int)strcspn(label, ",\n");

	if (disk->uuid[0] != '\0')
		return ctl_machine_path("", "%s", "the records of a Quorate node");
	if (disk->array_id[0] != '\0')
		return ctl_machine_path("", "%s", "a part of a Quorate node's array");
	return ctl_machine_path("", "data of type %.*s%s%.*s", type_length, disk->signatures,
				label_length > 0 ? " with the label " : "", label_length, label);
}

struct ctl_machine_text ctl_drive_describe(const struct ctl_drive *disk)
{
	if (ctl_machine_has_match("", CTL_DRIVE_BLOCKS "%s/*/partition", disk->name))
		return ctl_machine_path("", "%s", "partitions");
	if (disk->signatures[0] != '\0')
		return describe_signature(disk);
	return ctl_machine_path("", "%s", disk->is_zeroed ? "" : "unknown data");
}

struct ctl_machine_text ctl_drive_array(const struct ctl_drive *disk)
{
	glob_t holders = ctl_machine_list("", CTL_DRIVE_BLOCKS "%s/holders/md*", disk->name);
	struct ctl_machine_text name = {""};

	if (holders.gl_pathc == 1 && disk->array_id[0] != '\0')
		name = ctl_machine_path("", "%s", strrchr(holders.gl_pathv[0], '/') + 1);
	globfree(&holders);
	return name;
}

/* ---- the operator's lists ---- */

/* Like strsep at commas, but a link's name may have one. */
static const char *next_path(char **list)
{
	return strsep(list, access(*list, F_OK) == 0 ? "" : ",");
}

static bool overlap(const struct ctl_drive *a, const struct ctl_drive *b)
{
	QR_ASSERT(a->name != NULL && b->name != NULL);
	return strcmp(a->name, b->name) == 0 ||
	       ctl_machine_has("", CTL_DRIVE_BLOCKS "%s/%s", a->name, b->name) ||
	       ctl_machine_has("", CTL_DRIVE_BLOCKS "%s/%s", b->name, a->name);
}

static bool add_disk(struct ctl_plan *plan, struct ctl_drives *disks, const char *path)
{
	struct ctl_drive *disk = &disks->all[disks->count];

	if (disks->count == CTL_DISKS_MAX)
		return ctl_plan_refuse(plan, "--disk takes at most %d disks", CTL_DISKS_MAX);
	disks->count++;
	if (!ctl_drive_examine(plan, disk, path))
		return false;
	for (const struct ctl_drive *other = disks->all; other < disk; other++) {
		if (overlap(other, disk)) {
			return ctl_plan_refuse(plan,
					       "%s and '%s' are the same disk: name each once",
					       other->path, path);
		}
	}
	return true;
}

static bool permit_erasure(struct ctl_plan *plan, struct ctl_drives *disks, const char *path)
{
	char *real = realpath(path, NULL);
	size_t i = 0;

	while (i < disks->count && (real == NULL || strcmp(real, disks->all[i].path) != 0))
		i++;
	free(real);
	if (i == disks->count) {
		return ctl_plan_refuse(plan, "--erase must name the same disk as --disk, not '%s'",
				       path);
	}
	disks->all[i].may_erase = true;
	return true;
}

static bool read_list(struct ctl_plan *plan, struct ctl_drives *disks, const char *list,
		      bool (*take)(struct ctl_plan *, struct ctl_drives *, const char *))
{
	char *copy = list != NULL ? ctl_heap_print("%s", list) : NULL;
	bool is_sound = true;

	for (char *rest = copy; is_sound && rest != NULL;)
		is_sound = take(plan, disks, next_path(&rest));
	free(copy);
	return is_sound;
}

bool ctl_drives_read(struct ctl_plan *plan, struct ctl_drives *disks, const char *paths,
		     const char *erase)
{
	return read_list(plan, disks, paths, add_disk) &&
	       read_list(plan, disks, erase, permit_erasure);
}
