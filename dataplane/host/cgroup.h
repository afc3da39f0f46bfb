/* What this process's cgroups allow, by the /proc and /sys below `root`. UINT64_MAX: no limit. */
#ifndef DP_HOST_CGROUP_H
#define DP_HOST_CGROUP_H

#include "consensus/base/types.h"

/** The bytes of memory that are left, and at least 1. Page cache counts as free. */
uint64_t dp_cgroup_memory_room(const char *root);
/** The CPU quota, rounded down to whole CPUs. */
uint64_t dp_cgroup_cpus(const char *root);
/** The number after `word` at the start of a line in a kernel's file; 0: there is none. */
uint64_t dp_kernel_number(const char *folder, const char *name, const char *word);

#endif
