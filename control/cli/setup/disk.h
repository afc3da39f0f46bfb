/*
 * The disks that an operator names to `quorate setup`. The main thread only.
 */
#ifndef CTL_CLI_SETUP_DISK_H
#define CTL_CLI_SETUP_DISK_H

#include "control/cli/doctor/machine.h"
#include "control/cli/setup/plan.h"

#define CTL_DISK_BLOCKS "/sys/class/block/"
#define CTL_DISK_MOUNTS "/proc/self/mountinfo"
#define CTL_DISK_UUID_LENGTH 36
#define CTL_DISKS_MAX 64

#define CTL_DISK_ARRAY_HOST "any"      /* mdadm's word for an array that belongs to every host */
#define CTL_DISK_ARRAY_NAME "quorate-" /* its id follows */
#define CTL_DISK_ARRAY_ID_LENGTH 8

struct ctl_disk {
	char *path;			     /* without symbolic links */
	const char *name;		     /* in /sys */
	char *signatures;		     /* a line "TYPE,LABEL,UUID" for each */
	char uuid[CTL_DISK_UUID_LENGTH + 1]; /* "" unless it is a data disk */
	char array_id[CTL_DISK_ARRAY_ID_LENGTH +
		      1]; /* "" unless it is a member of an array of setup */
	bool is_encrypted;
	bool is_zeroed;
	bool may_erase;
};

struct ctl_disks {
	struct ctl_disk all[CTL_DISKS_MAX];
	size_t count;
};

/* The functions that take a plan return false after refusing it. */

/** Examine both lists, which have commas. `erase` may be NULL. Each disk needs ctl_disk_fini. */
bool ctl_disks_read(struct ctl_plan *plan, struct ctl_disks *disks, const char *paths,
		    const char *erase);
/** `disk` starts as zeros, and needs ctl_disk_fini even after a refusal. */
bool ctl_disk_examine(struct ctl_plan *plan, struct ctl_disk *disk, const char *path);
void ctl_disk_fini(struct ctl_disk *disk);

double ctl_disk_size_bytes(const struct ctl_disk *disk);
/** True if the mount unit names this disk, or the array of which it is a member. */
bool ctl_disk_is_current(const struct ctl_disk *disk);
/** True if this is a data disk, and its whole file system is mounted at CTL_SETUP_DATA. */
bool ctl_disk_is_mounted(const struct ctl_disk *disk);
/** True if it is so mounted, or is an unlocked data disk. */
bool ctl_disk_is_open(const struct ctl_disk *disk);
/** The name in /sys of setup's array that holds this disk, even if it lacks others; or "". */
struct ctl_machine_text ctl_disk_array(const struct ctl_disk *disk);
/** Refuse a disk that is in use. Sets `is_zeroed`. */
bool ctl_disk_check_unused(struct ctl_plan *plan, struct ctl_disk *disk);
/** What erasing the disk would destroy; "": it is empty. Call ctl_disk_check_unused first. */
struct ctl_machine_text ctl_disk_describe(const struct ctl_disk *disk);

#endif
