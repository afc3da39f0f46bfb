/*
 * The benchmark's directory. Its name is drawn by mkdtemp, so removing it can never reach anything
 * that was there before. A crash leaves it behind: its name says what it is.
 */
#include "dataplane/bench/workdir.h"

#include "dataplane/config/tree.h"

#include <errno.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

static bool is_on_disk(const char *path)
{
	struct statfs about;

	return statfs(path, &about) == 0 && about.f_type != TMPFS_MAGIC &&
	       about.f_type != RAMFS_MAGIC;
}

static const char *default_parent(void)
{
	/* The main thread, before there is another. */
	const char *named = getenv("TMPDIR"); // NOLINT(concurrency-mt-unsafe)

	if (named != NULL && is_on_disk(named))
		return named;
	return is_on_disk("/var/tmp") ? "/var/tmp" : NULL;
}

enum qr_error dp_bench_workdir_create(struct dp_bench_workdir *workdir, const char *parent,
				      struct dp_problem *ret_problem)
{
	struct dp_bench_workdir created;

	if (parent == NULL)
		parent = default_parent();
	if (parent == NULL) {
		return dp_refuse(ret_problem, QR_UNSUPPORTED,
				 "neither TMPDIR nor /var/tmp is on a disk: name one with --dir");
	}
	if (snprintf(created.path, sizeof(created.path), "%s/quorate-bench.XXXXXX", parent) >=
	    (int)sizeof(created.path)) {
		return dp_refuse(ret_problem, QR_TOO_LARGE,
				 "%s: too long: name a shorter directory with --dir", parent);
	}
	if (mkdtemp(created.path) == NULL) {
		return dp_refuse(ret_problem, errno == ENOENT ? QR_NOT_FOUND : QR_IO,
				 "%s: %s: name a directory of yours with --dir", parent,
				 strerrordesc_np(errno));
	}
	*workdir = created;
	return QR_OK;
}

uint64_t dp_bench_workdir_free_bytes(const struct dp_bench_workdir *workdir)
{
	struct statvfs about;

	if (statvfs(workdir->path, &about) != 0)
		return 0;
	return (uint64_t)about.f_bavail * about.f_frsize;
}

void dp_bench_workdir_remove(struct dp_bench_workdir *workdir)
{
	/* What cannot be removed stays, with a name that says whose it is. */
	if (workdir->path[0] != '\0')
		(void)dp_config_remove_tree(workdir->path);
	workdir->path[0] = '\0';
}
