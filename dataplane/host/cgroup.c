/* Reads the limits of this process's cgroup and its ancestors. Owns nothing. */
#include "dataplane/host/cgroup.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define VERSIONS 2

/** Where one version of cgroups keeps its figures. Each figure includes the descendants. */
struct cgroup_version {
	const char *file_system;
	const char *controller; /* as /proc/self/cgroup and the mount's options name it */
	uint64_t (*measure)(const struct cgroup_version *version, const char *folder);
	const char *limit_file;
	const char *limit_word;
	const char *usage_file;
	const char *cache_words[2]; /* of memory.stat; not "cache" or "file", which include tmpfs */
};

static FILE *open_in(const char *folder, const char *name)
{
	char path[PATH_MAX];

	if (snprintf(path, sizeof(path), "%s/%s", folder, name) >= (int)sizeof(path))
		return NULL;
	return fopen(path, "re");
}

uint64_t dp_kernel_number(const char *folder, const char *name, const char *word)
{
	FILE *file = open_in(folder, name);
	uint64_t number = 0;
	char line[128];

	if (file == NULL)
		return 0;
	while (number == 0 && fgets(line, sizeof(line), file) != NULL) {
		if (strncmp(line, word, strlen(word)) == 0)
			number = strtoull(line + strlen(word), NULL, 10);
	}
	(void)fclose(file);
	return number;
}

/** Whether a list with commas has this item. Cuts the list up. */
static bool has_item(char *list, const char *wanted)
{
	for (const char *item; (item = strsep(&list, ",")) != NULL;) {
		if (strcmp(item, wanted) == 0)
			return true;
	}
	return false;
}

/** Find the process's cgroup, in lines of the form ID:CONTROLLERS:PATH. */
static bool find_cgroup(const char *root, const struct cgroup_version *version,
			char ret_path[PATH_MAX])
{
	FILE *file = open_in(root, "proc/self/cgroup");
	bool is_found = false;
	char line[PATH_MAX];

	if (file == NULL)
		return false;
	while (!is_found && fgets(line, sizeof(line), file) != NULL) {
		char *path = line;
		char *controllers;

		(void)strsep(&path, ":");
		controllers = strsep(&path, ":");
		is_found = path != NULL && has_item(controllers, version->controller);
		if (is_found)
			(void)snprintf(ret_path, PATH_MAX, "%.*s", (int)strcspn(path, "\n"), path);
	}
	(void)fclose(file);
	return is_found;
}

/**
 * Find the folder of a cgroup. A container may have mounted only a part of the hierarchy.
 * @return the length of the mount point within `ret_folder`; 0: no mount shows the cgroup.
 */
static size_t find_folder(const char *root, const struct cgroup_version *version, const char *path,
			  char ret_folder[PATH_MAX])
{
	FILE *file = open_in(root, "proc/self/mountinfo");
	size_t mount_bytes = 0;
	char line[2048];

	if (file == NULL)
		return 0;
	while (mount_bytes == 0 && fgets(line, sizeof(line), file) != NULL) {
		const char *tail = strstr(line, " - ");
		char top[1024];
		char point[1024];
		char type[16];
		char options[256];
		size_t top_bytes;

		if (tail == NULL || sscanf(line, "%*s %*s %*s %1023s %1023s", top, point) != 2 ||
		    sscanf(tail, " - %15s %*s %255s", type, options) != 2 ||
		    strcmp(type, version->file_system) != 0 ||
		    (version->controller[0] != '\0' && !has_item(options, version->controller)))
			continue;
		top_bytes = strcmp(top, "/") == 0 ? 0 : strlen(top);
		if (strncmp(path, top, top_bytes) == 0 &&
		    (path[top_bytes] == '/' || path[top_bytes] == '\0') &&
		    snprintf(ret_folder, PATH_MAX, "%s%s%s", root, point, path + top_bytes) <
			    PATH_MAX)
			mount_bytes = strlen(root) + strlen(point);
	}
	(void)fclose(file);
	return mount_bytes;
}

static uint64_t find_least(const char *root, const struct cgroup_version versions[VERSIONS])
{
	uint64_t least = UINT64_MAX;

	for (const struct cgroup_version *version = versions; version < versions + VERSIONS;
	     version++) {
		char folder[PATH_MAX];
		char path[PATH_MAX];
		size_t mount_bytes = find_cgroup(root, version, path)
					     ? find_folder(root, version, path, folder)
					     : 0;

		for (bool has_more = mount_bytes != 0; has_more;) {
			char *slash = strrchr(folder + mount_bytes, '/');

			least = qr_earlier(least, version->measure(version, folder));
			has_more = slash != NULL;
			if (has_more)
				*slash = '\0';
		}
	}
	return least;
}

/** What one cgroup has left: at least 1. UINT64_MAX: it has no limit. */
static uint64_t memory_room(const struct cgroup_version *version, const char *folder)
{
	uint64_t limit = dp_kernel_number(folder, version->limit_file, version->limit_word);
	uint64_t usage;
	uint64_t cache;

	if (limit == 0)
		return UINT64_MAX;
	usage = dp_kernel_number(folder, version->usage_file, "");
	cache = dp_kernel_number(folder, "memory.stat", version->cache_words[0]) +
		dp_kernel_number(folder, "memory.stat", version->cache_words[1]);
	usage -= cache < usage ? cache : usage;
	return usage < limit ? limit - usage : 1;
}

static const struct cgroup_version memory_versions[VERSIONS] = {
	{"cgroup",
	 "memory",
	 memory_room,
	 "memory.stat",
	 "hierarchical_memory_limit ",
	 "memory.usage_in_bytes",
	 {"total_active_file ", "total_inactive_file "}},
	{"cgroup2",
	 "",
	 memory_room,
	 "memory.max",
	 "",
	 "memory.current",
	 {"active_file ", "inactive_file "}},
};

uint64_t dp_cgroup_memory_room(const char *root)
{
	return find_least(root, memory_versions);
}

/** Version 1 has a file for the period, and version 2 writes "QUOTA PERIOD". */
static uint64_t whole_cpus(const struct cgroup_version *version, const char *folder)
{
	uint64_t quota_us = dp_kernel_number(folder, version->limit_file, "");
	uint64_t period_us = dp_kernel_number(folder, "cpu.cfs_period_us", "");
	char quota[24];

	if (quota_us == 0 || quota_us == UINT64_MAX) /* "max" or -1 */
		return UINT64_MAX;
	(void)snprintf(quota, sizeof(quota), "%llu ", (unsigned long long)quota_us);
	if (period_us == 0)
		period_us = dp_kernel_number(folder, version->limit_file, quota);
	return period_us != 0 ? quota_us / period_us : UINT64_MAX;
}

uint64_t dp_cgroup_cpus(const char *root)
{
	static const struct cgroup_version versions[VERSIONS] = {
		{"cgroup", "cpu", whole_cpus, .limit_file = "cpu.cfs_quota_us"},
		{"cgroup2", "", whole_cpus, .limit_file = "cpu.max"},
	};

	return find_least(root, versions);
}
