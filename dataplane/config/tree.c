/*
 * Deletes a directory, its contents first. A crash leaves a part of them.
 */
#include "dataplane/config/tree.h"

#include <errno.h>
#include <ftw.h>
#include <stdio.h>

#define DESCRIPTORS_MAX 16

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
	(void)status;
	(void)kind;
	(void)walk;
	(void)(remove(path) == 0); /* a failure shows at the end, because the top then stays */
	return 0;
}

bool dp_config_remove_tree(const char *path)
{
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): without FTW_CHDIR it shares nothing */
	(void)nftw(path, remove_one, DESCRIPTORS_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
	return remove(path) == 0 || errno == ENOENT;
}
