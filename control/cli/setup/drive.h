/*
 * The disks that an operator names to `quorate setup`. The main thread only.
 */
#ifndef CTL_CLI_SETUP_DRIVE_H
#define CTL_CLI_SETUP_DRIVE_H

#include "control/cli/doctor/machine.h"
#include "control/cli/setup/plan.h"

#define CTL_DRIVE_BLOCKS "/sys/class/block/"
#define CTL_DRIVE_MOUNTS "/proc/self/mountinfo"
#define CTL_DRIVE_UUID_LENGTH 36
#define CTL_DISKS_MAX 64

#define CTL_DRIVE_ARRAY_HOST "any"	/* mdadm's word for an array that belongs to every host */
#define CTL_DRIVE_ARRAY_NAME "quorate-" /* its id follows */
#define CTL_DRIVE_ARRAY_ID_LENGTH 8

struct ctl_drive {
	char *path;			      /* without symbolic links */
	const char *name;		      /* in /sys */
	char *signatures;		      /* a line "TYPE,LABEL,UUID" for each */
	char uuid[CTL_DRIVE_UUID_LENGTH + 1]; /* "" unless it is a data disk */
	char array_id[CTL_DRIVE_ARRAY_ID_LENGTH +
		      1]; /* "" unless it is a member of an array of setup */
	bool is_encrypted;
	bool is_zeroed;
	bool may_erase;
};

struct ctl_drives {
	struct ctl_drive all[CTL_DISKS_MAX];
	size_t count;
};

/* The functions that take a plan return false after refusing it. */

/** Examine both lists, which have commas. `erase` may be NULL. Each disk needs ctl_drive_fini. */
bool ctl_drives_read(struct ctl_plan *plan, struct ctl_drives *disks, const char *paths,
		     const char *erase);
/** `disk` starts as zeros, and needs ctl_drive_fini even after a refusal. */
bool ctl_drive_examine(struct ctl_plan *plan, struct ctl_drive *disk, const char *path);
void ctl_drive_fini(struct ctl_drive *disk);

double ctl_drive_size_bytes(const struct ctl_drive *disk);
/** True if the mount unit names this disk, or the array of which it is a member. */
bool ctl_drive_is_current(const struct ctl_drive *disk);
/** True if this is a data disk, and its whole file system is mounted at CTL_SETUP_DATA. */
bool ctl_drive_is_mounted(const struct ctl_drive *disk);
/** True if it is so mounted, or is an unlocked data disk. */
bool ctl_drive_is_open(const struct ctl_drive *disk);
/** The name in /sys of setup's array that holds this disk, even if it lacks others; or "". */
struct ctl_machine_text ctl_drive_array(const struct ctl_drive *disk);
/** Refuse a disk that is in use. Sets `is_zeroed`. */
bool ctl_drive_check_unused(struct ctl_plan *plan, struct ctl_drive *disk);
/** What erasing the disk would destroy; "": it is empty. Call ctl_drive_check_unused first. */
struct ctl_machine_text ctl_drive_describe(const struct ctl_drive *disk);

#endif
