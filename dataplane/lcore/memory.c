/* Mapping the memory of arenas; see memory.h. A crash leaves nothing: the kernel takes it back. */
#include "dataplane/lcore/memory.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/vfs.h>
#include <unistd.h>

#define HUGE_FOLDER "/sys/kernel/mm/hugepages/hugepages-2048kB"
#define OVERCOMMIT_NEVER 2

static FILE *open_in(const char *folder, const char *name)
{
	char path[PATH_MAX];

	if (snprintf(path, sizeof(path), "%s/%s", folder, name) >= (int)sizeof(path))
		return NULL;
	return fopen(path, "re");
}

/** The number after `word` at the start of a line; 0: there is none. */
static uint64_t read_number(const char *folder, const char *name, const char *word)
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

uint64_t dp_memory_huge_free(void)
{
	return read_number(HUGE_FOLDER, "free_hugepages", "");
}

uint64_t dp_memory_huge_taken(void)
{
	uint64_t all = read_number(HUGE_FOLDER, "nr_hugepages", "");
	uint64_t left = dp_memory_huge_free();

	return all > left ? all - left : 0;
}

bool dp_memory_is_huge(const struct statfs *status, uint64_t wanted_bytes)
{
	/* Without a limit (size=) the kernel tells neither how many blocks there are nor how many
	 * are free. */
	return (uint64_t)status->f_bsize == DP_HUGE_PAGE_BYTES &&
	       (status->f_blocks == 0 || status->f_bavail * DP_HUGE_PAGE_BYTES >= wanted_bytes);
}

/** The pages are taken at once (MAP_POPULATE): a pool that is too small fails here, not by SIGBUS.
 */
static bool map_huge(size_t size_bytes, struct dp_memory *memory)
{
	void *mapping;

	if (dp_memory_huge_free() * DP_HUGE_PAGE_BYTES < size_bytes)
		return false;
	mapping = mmap(NULL, size_bytes, PROT_READ | PROT_WRITE,
		       MAP_PRIVATE | MAP_ANONYMOUS | MAP_HUGETLB | MAP_POPULATE, -1, 0);
	if (mapping == MAP_FAILED)
		return false;
	*memory = (struct dp_memory){.base = mapping,
				     .size_bytes = size_bytes,
				     .mapping = mapping,
				     .mapping_bytes = size_bytes,
				     .huge = true};
	return true;
}

static bool map_ordinary(size_t size_bytes, struct dp_memory *memory)
{
	size_t mapping_bytes = size_bytes + DP_HUGE_PAGE_BYTES;
	uint8_t *mapping = mmap(NULL, mapping_bytes, PROT_READ | PROT_WRITE,
				MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	size_t skip;

	if (mapping == MAP_FAILED)
		return false;
	skip = (DP_HUGE_PAGE_BYTES - (uintptr_t)mapping % DP_HUGE_PAGE_BYTES) % DP_HUGE_PAGE_BYTES;
	*memory = (struct dp_memory){.base = mapping + skip,
				     .size_bytes = size_bytes,
				     .mapping = mapping,
				     .mapping_bytes = mapping_bytes};
	/* Advice: without it everything works, with more TLB misses. */
	(void)madvise(memory->base, size_bytes, MADV_HUGEPAGE);
	return true;
}

enum qr_error dp_memory_map(size_t size_bytes, struct dp_memory *ret_memory)
{
	struct dp_memory memory;

	size_bytes =
		(size_bytes + DP_HUGE_PAGE_BYTES - 1) / DP_HUGE_PAGE_BYTES * DP_HUGE_PAGE_BYTES;
	if (!map_huge(size_bytes, &memory) && !map_ordinary(size_bytes, &memory))
		return QR_NO_MEMORY;
	memory.locked = mlock2(memory.base, memory.size_bytes, MLOCK_ONFAULT) == 0;
	*ret_memory = memory;
	return QR_OK;
}

static enum qr_error map_sparse(size_t size_bytes, int flags, int fd, struct dp_memory *ret_memory)
{
	void *mapping = mmap(NULL, size_bytes, PROT_READ | PROT_WRITE, flags, fd, 0);

	if (mapping == MAP_FAILED)
		return QR_NO_MEMORY;
	/* A log that is hardly used touches a few bytes here and there. */
	(void)madvise(mapping, size_bytes, MADV_NOHUGEPAGE);
	/* A core dump of a terabyte of zeros would delay the next start. */
	(void)madvise(mapping, size_bytes, MADV_DONTDUMP);
	*ret_memory = (struct dp_memory){
		.base = mapping,
		.size_bytes = size_bytes,
		.mapping = mapping,
		.mapping_bytes = size_bytes,
		.locked = mlock2(mapping, size_bytes, MLOCK_ONFAULT) == 0,
	};
	return QR_OK;
}

enum qr_error dp_memory_reserve(size_t size_bytes, struct dp_memory *ret_memory)
{
	return map_sparse(size_bytes, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, ret_memory);
}

int dp_memory_share(size_t size_bytes, struct dp_memory *ret_memory)
{
	const int seals = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_FUTURE_WRITE | F_SEAL_SEAL;
	struct dp_memory memory = {0};
	struct rlimit limit;
	int fd;

	/* `ulimit -f` would raise SIGXFSZ now, and strict accounting SIGBUS at a later page fault. */
	if (getrlimit(RLIMIT_FSIZE, &limit) != 0 || limit.rlim_cur < size_bytes ||
	    read_number("/proc/sys/vm", "overcommit_memory", "") == OVERCOMMIT_NEVER)
		return -1;
	fd = memfd_create("quorate-cache", MFD_CLOEXEC | MFD_ALLOW_SEALING);
	if (fd < 0)
		return -1;
	if (ftruncate(fd, (off_t)size_bytes) != 0 ||
	    map_sparse(size_bytes, MAP_SHARED, fd, &memory) != QR_OK ||
	    fcntl(fd, F_ADD_SEALS, seals) != 0) {
		dp_memory_unmap(&memory);
		(void)close(fd);
		return -1;
	}
	*ret_memory = memory;
	return fd;
}

bool dp_memory_can_reserve(size_t size_bytes)
{
	void *mapping = mmap(NULL, size_bytes, PROT_READ | PROT_WRITE,
			     MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	return mapping != MAP_FAILED && munmap(mapping, size_bytes) == 0;
}

void dp_memory_give_back(const struct dp_memory *memory, struct qr_span span)
{
	size_t skip_bytes = -(uintptr_t)span.data % QR_BLOCK_BYTES; /* a block is a page */
	void *start;

	if (memory->huge || span.size_bytes < skip_bytes + QR_BLOCK_BYTES)
		return;				  /* a pool's pages are of no use to others */
	start = (void *)(span.data + skip_bytes); /* madvise knows no const */
	span.size_bytes = (span.size_bytes - skip_bytes) / QR_BLOCK_BYTES * QR_BLOCK_BYTES;
	/*
	 * Since Linux 5.18. Before, locking it again needs a limit that allows it, or CAP_IPC_LOCK.
	 */
	if (madvise(start, span.size_bytes, MADV_DONTNEED_LOCKED) == 0)
		return;
	if (memory->locked)
		(void)munlock(start, span.size_bytes);
	(void)madvise(start, span.size_bytes, MADV_DONTNEED);
	if (memory->locked)
		(void)mlock2(start, span.size_bytes, MLOCK_ONFAULT);
}

/* ---- how much there is ---- */

/** Where one version of cgroups keeps its figures. Each figure includes the descendants. */
struct cgroup_version {
	const char *file_system;
	const char *controller; /* as /proc/self/cgroup and the mount's options name it */
	const char *limit_file;
	const char *limit_word;
	const char *usage_file;
	const char *cache_words[2]; /* of memory.stat; not "cache" or "file", which include tmpfs */
};

static const struct cgroup_version cgroup_versions[] = {
	{"cgroup",
	 "memory",
	 "memory.stat",
	 "hierarchical_memory_limit ",
	 "memory.usage_in_bytes",
	 {"total_active_file ", "total_inactive_file "}},
	{"cgroup2", "", "memory.max", "", "memory.current", {"active_file ", "inactive_file "}},
};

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

/** What one cgroup has left: at least 1. UINT64_MAX: it has no limit. */
static uint64_t cgroup_room(const struct cgroup_version *version, const char *folder)
{
	uint64_t limit = read_number(folder, version->limit_file, version->limit_word);
	uint64_t usage;
	uint64_t cache;

	if (limit == 0)
		return UINT64_MAX;
	usage = read_number(folder, version->usage_file, "");
	cache = read_number(folder, "memory.stat", version->cache_words[0]) +
		read_number(folder, "memory.stat", version->cache_words[1]);
	usage -= cache < usage ? cache : usage;
	return usage < limit ? limit - usage : 1;
}

uint64_t dp_memory_available_below(const char *root)
{
	uint64_t least = read_number(root, "proc/meminfo", "MemAvailable:") << 10;

	for (size_t i = 0; i < sizeof(cgroup_versions) / sizeof(cgroup_versions[0]); i++) {
		const struct cgroup_version *version = &cgroup_versions[i];
		char folder[PATH_MAX];
		char path[PATH_MAX];
		size_t mount_bytes = find_cgroup(root, version, path)
					     ? find_folder(root, version, path, folder)
					     : 0;

		for (bool has_more = mount_bytes != 0; has_more;) {
			uint64_t room = cgroup_room(version, folder);
			char *slash = strrchr(folder + mount_bytes, '/');

			least = room < least ? room : least;
			has_more = slash != NULL;
			if (has_more)
				*slash = '\0';
		}
	}
	return least;
}

uint64_t dp_memory_available(void)
{
	return dp_memory_available_below("");
}

uint64_t dp_memory_resident(void)
{
	return read_number("/proc/self", "status", "VmRSS:") << 10;
}

uint64_t dp_memory_dirty(void)
{
	return read_number("/proc", "meminfo", "Dirty:") << 10;
}

void dp_memory_unmap(struct dp_memory *memory)
{
	if (memory->mapping != NULL)
		(void)munmap(memory->mapping, memory->mapping_bytes);
	memset(memory, 0, sizeof(*memory));
}
