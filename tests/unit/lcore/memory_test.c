/* Which hugetlbfs serves, and how much memory is left, on made-up /proc and /sys trees. */
#include "tests/unit/unit.h"

#include "dataplane/host/cgroup.h"
#include "dataplane/lcore/memory.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define MIB ((uint64_t)1 << 20)

static void only_pages_of_our_size_serve(void **state)
{
	const struct statfs small = {.f_bsize = (long)(2 * MIB)};
	const struct statfs large = {.f_bsize = (long)(1024 * MIB)};
	const struct statfs odd = {.f_bsize = (long)(MIB / 16)};

	(void)state;
	assert_true(dp_memory_is_huge(&small, 300 * MIB));
	assert_false(dp_memory_is_huge(&large, 300 * MIB));
	assert_false(dp_memory_is_huge(&odd, 300 * MIB));
}

static void a_limit_of_the_mount_counts(void **state)
{
	struct statfs limited = {.f_bsize = (long)(2 * MIB), .f_blocks = 200, .f_bavail = 150};

	(void)state;
	assert_true(dp_memory_is_huge(&limited, 300 * MIB));
	assert_false(dp_memory_is_huge(&limited, 301 * MIB));
}

/* Spans are aligned to blocks, but a page of arm64 can have four or sixteen of those. */
static void giving_back_spares_the_neighbours(void **state)
{
	const size_t page_bytes = (size_t)getpagesize();
	struct dp_memory memory;
	uint8_t *base;

	(void)state;
	assert_int_equal(dp_memory_reserve(4 * page_bytes, &memory), QR_OK);
	base = memory.base;
	for (size_t first = 0; first < 2 * page_bytes; first += page_bytes / 4) {
		for (size_t end = first; end <= 4 * page_bytes; end += page_bytes / 4) {
			memset(base, 1, 4 * page_bytes);
			dp_memory_give_back(&memory, (struct qr_span){base + first, end - first});
			for (size_t at = 0; at < 4 * page_bytes; at += page_bytes / 4) {
				size_t page = at - at % page_bytes;

				assert_int_equal(base[at], page < first || page + page_bytes > end);
			}
		}
	}
	dp_memory_unmap(&memory);
}

static char root[32];

static void put(const char *name, const char *text)
{
	char path[256];
	FILE *file;

	(void)snprintf(path, sizeof(path), "%s/%s", root, name);
	for (char *slash = path + strlen(root); (slash = strchr(slash + 1, '/')) != NULL;) {
		*slash = '\0';
		(void)mkdir(path, 0700);
		*slash = '/';
	}
	file = fopen(path, "we");
	assert_non_null(file);
	assert_true(fputs(text, file) >= 0);
	assert_int_equal(fclose(file), 0);
}

static int create_machine(void **state)
{
	(void)state;
	(void)snprintf(root, sizeof(root), "/tmp/quorate-memory-XXXXXX");
	assert_non_null(mkdtemp(root));
	put("proc/meminfo", "MemTotal: 20 kB\nMemAvailable:    10 kB\n");
	return 0;
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
	(void)status, (void)kind, (void)walk;
	return remove(path);
}

static int remove_machine(void **state)
{
	(void)state;
	return nftw(root, remove_one, 8, FTW_DEPTH | FTW_PHYS); /* NOLINT(concurrency-mt-unsafe) */
}

static void the_tightest_limit_of_a_unit_and_its_slices_counts(void **state)
{
	(void)state;
	assert_int_equal(dp_memory_available_below(root), 10240);
	put("proc/self/cgroup", "0::/a.slice/q:1.service\n");
	put("proc/self/mountinfo", "1 0 8:1 / / rw - ext4 /dev/a rw\n"
				   "2 1 0:2 / /cg rw shared:9 - cgroup2 cgroup2 rw,nsdelegate\n");
	put("cg/a.slice/q:1.service/memory.max", "max\n");
	put("cg/a.slice/q:1.service/memory.current", "1000\n");
	assert_int_equal(dp_memory_available_below(root), 10240);
	put("cg/a.slice/q:1.service/memory.max", "5000\n");
	assert_int_equal(dp_memory_available_below(root), 4000);
	put("cg/a.slice/memory.max", "9000\n");
	put("cg/a.slice/memory.current", "7000\n");
	assert_int_equal(dp_memory_available_below(root), 2000);
	put("cg/a.slice/memory.current", "9500\n");
	assert_int_equal(dp_memory_available_below(root), 1);
}

static void page_cache_is_free_and_tmpfs_is_not(void **state)
{
	(void)state;
	put("proc/self/cgroup", "0::/\n");
	put("proc/self/mountinfo", "2 1 0:2 / /cg rw - cgroup2 cgroup2 rw\n");
	put("cg/memory.max", "5000\n");
	put("cg/memory.current", "5000\n");
	put("cg/memory.stat",
	    "anon 500\nfile 4500\nshmem 1500\ninactive_file 2000\nactive_file 1000\n");
	assert_int_equal(dp_memory_available_below(root), 3000);
	put("cg/memory.current", "2000\n"); /* the files are read at different moments */
	assert_int_equal(dp_memory_available_below(root), 5000);
}

static void version_1_counts_where_a_container_mounts_only_its_part(void **state)
{
	(void)state;
	put("proc/self/cgroup", "5:cpu:/\n4:blkio,memory:/docker/ab/unit\n0::/\n");
	put("proc/self/mountinfo",
	    "2 1 0:2 / /cg/cpu rw - cgroup cgroup rw,cpu\n"
	    "3 1 0:3 /docker/a /other rw - cgroup cgroup rw,blkio,memory\n"
	    "4 1 0:3 /docker/ab /cg/memory rw - cgroup cgroup rw,blkio,memory\n"
	    "5 1 0:4 / /cg/unified rw - cgroup2 cgroup2 rw\n");
	put("cg/memory/memory.stat", "hierarchical_memory_limit 9223372036854771712\n");
	put("cg/memory/unit/memory.stat", "inactive_file 1\nhierarchical_memory_limit 6000\n"
					  "total_inactive_file 700\ntotal_active_file 300\n");
	put("cg/memory/unit/memory.usage_in_bytes", "4000\n");
	assert_int_equal(dp_memory_available_below(root), 3000);
}

#define ON_A_MACHINE(test) cmocka_unit_test_setup_teardown(test, create_machine, remove_machine)

static void the_tightest_cpu_quota_counts_in_both_versions(void **state)
{
	(void)state;
	put("proc/self/cgroup", "5:cpu,cpuacct:/a\n0::/b/c\n");
	put("proc/self/mountinfo", "2 1 0:2 / /v1 rw - cgroup cgroup rw,cpu,cpuacct\n"
				   "3 1 0:3 / /v2 rw - cgroup2 cgroup2 rw\n");
	put("v1/a/cpu.cfs_quota_us", "-1\n");
	put("v1/a/cpu.cfs_period_us", "100000\n");
	put("v2/b/c/cpu.max", "max 100000\n");
	assert_int_equal(dp_cgroup_cpus(root), UINT64_MAX);
	put("v2/b/cpu.max", "175000 50000\n");
	assert_int_equal(dp_cgroup_cpus(root), 3);
	put("v1/a/cpu.cfs_quota_us", "50000\n");
	assert_int_equal(dp_cgroup_cpus(root), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_pages_of_our_size_serve),
		cmocka_unit_test(a_limit_of_the_mount_counts),
		cmocka_unit_test(giving_back_spares_the_neighbours),
		ON_A_MACHINE(the_tightest_limit_of_a_unit_and_its_slices_counts),
		ON_A_MACHINE(page_cache_is_free_and_tmpfs_is_not),
		ON_A_MACHINE(version_1_counts_where_a_container_mounts_only_its_part),
		ON_A_MACHINE(the_tightest_cpu_quota_counts_in_both_versions),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
