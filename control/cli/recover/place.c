/*
 * Nothing of the old directory is deleted. A replacement has three steps, and renaming the work
 * folder ends each: restore into WORK, move the old files into READY, move the new ones out of
 * CLEARED.
 *
 * The node's identity leaves first and arrives last, and BARRIER looks like a group meanwhile. So
 * after a crash the node either has a whole directory, or refuses to start.
 */
#include "control/cli/recover/place.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"
#include "dataplane/config/tree.h"
#include "storage/io/owner.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define WORK "recovery"
#define READY "recovery-ready"
#define CLEARED "recovery-cleared"
#define FRESH "new"
#define ASIDE "before-recovery-"
#define BARRIER "group-unfinished"
#define IDENTITY "node"
#define STARTS "starts"
#define LOCK_PATIENCE_MS 5000
/* A node that has joined keeps its configuration and its keys in its data directory. */
#define STAYING                                                                                    \
	"@(.|..|lock|lost+found|" BARRIER "|" WORK "*|" ASIDE                                      \
	"*|*.ini|*.ini.*|*.key|*.credentials|*.pem|*.crt)"

static bool fail(const struct ctl_place *place, const char *name)
{
	ctl_complain("%s/%s: %s", place->data, name, strerrordesc_np(errno));
	return false;
}

static bool exists(const struct ctl_place *place, const char *name)
{
	return faccessat(place->fd, name, F_OK, 0) == 0;
}

static bool give_away(const struct ctl_place *place, const char *name)
{
	return !exists(place, name) || store_owner_give(place->fd, name) || fail(place, name);
}

/* ---- opening ---- */

/** Returns false if a server has the lock. A shared one still lets quorate-log read the files. */
static bool lock(const char *data, const char *suffix, int flags, int *ret_fd)
{
	char *path = ctl_heap_print("%s%s/lock", data, suffix);

	*ret_fd = open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC | flags, 0640);
	free(path);
	return *ret_fd < 0 || flock(*ret_fd, LOCK_SH | LOCK_NB) == 0;
}

/** Another recovery holds this lock, and so do the last writes of a node that was just killed. */
static bool lock_folder(const struct ctl_place *place)
{
	for (unsigned waited_ms = 0; waited_ms < LOCK_PATIENCE_MS; waited_ms++) {
		if (flock(place->fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
			return true;
		(void)usleep(1000);
	}
	ctl_complain("another process works on %s: wait until it has ended", place->data);
	return false;
}

static int is_group(const struct dirent *file)
{
	return fnmatch("group-[0-9a-f]*", file->d_name, 0) == 0;
}

static bool has_groups(int folder)
{
	struct dirent **files = NULL;
	int count = scandirat(folder, ".", &files, is_group, NULL);

	for (int i = 0; i < count; i++)
		free(files[i]);
	free(files);
	return count > 0;
}

bool ctl_place_open(struct ctl_place *place, const struct dp_node_config *node)
{
	*place = (struct ctl_place){.data = node->data,
				    .work = ctl_heap_print("%s/" WORK, node->data),
				    .fresh = ctl_heap_print("%s/" WORK "/" FRESH, node->data),
				    .fd = -1,
				    .locks = {-1, -1}};
	if (dp_config_make_path(node->data))
		place->fd = open(node->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (place->fd < 0)
		return fail(place, "");
	place->has_logs = has_groups(place->fd);
	/* A dry run or a failure must not leave a new directory or lock that only root can open. */
	if (lock(node->data, "", O_CREAT, &place->locks[0]) &&
	    lock(node->data, "-control", 0, &place->locks[1]))
		return lock_folder(place) && (place->has_logs || give_away(place, "lock"));
	ctl_complain("node %u or its control daemon still runs: stop both, as with 'systemctl stop "
		     "quorated@%u quorate-controld@%u quorate-kafka@%u'",
		     node->node, node->node, node->node, node->node);
	return false;
}

void ctl_place_close(struct ctl_place *place)
{
	const int fds[] = {place->fd, place->locks[0], place->locks[1]};

	for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++) {
		if (fds[i] >= 0)
			(void)close(fds[i]);
	}
	free(place->work);
	free(place->fresh);
	free(place->aside);
}

/* ---- the work folder ---- */

/** The number of the node's latest start, as the name of a file in this folder. */
static char *name_start(const struct ctl_place *place, const char *folder)
{
	int fd = openat(place->fd, STARTS, O_RDONLY | O_CLOEXEC);
	unsigned long long first_word = 0;

	if (fd >= 0) {
		(void)!read(fd, &first_word, sizeof(first_word));
		(void)close(fd);
	}
	return ctl_heap_print("%s/start-%llx", folder, first_word);
}

/* ---- replacing ---- */

bool ctl_place_is_half_replaced(const struct ctl_place *place)
{
	char *start = name_start(place, READY);
	bool is_ready = exists(place, start); /* and the node has not run since */

	free(start);
	return is_ready || (exists(place, CLEARED) && !exists(place, STARTS)) ||
	       ((exists(place, READY) || exists(place, CLEARED)) && !exists(place, IDENTITY));
}

static int is_moved(const struct dirent *file)
{
	return fnmatch(STAYING, file->d_name, FNM_EXTMATCH) != 0;
}

static bool move_one(int from, int to, const char *name)
{
	return renameat(from, name, to, name) == 0 || errno == ENOENT;
}

/** Move a directory's files. The identity goes first if it leaves the node, and else last. */
static bool move_all(int from, int to, bool is_leaving)
{
	struct dirent **files = NULL;
	bool is_done = !is_leaving || (move_one(from, to, IDENTITY) && fsync(from) == 0);
	int count = scandirat(from, ".", &files, is_moved, NULL);

	for (int i = 0; i < count; i++) {
		is_done = is_done && (strcmp(files[i]->d_name, IDENTITY) == 0 ||
				      move_one(from, to, files[i]->d_name));
		free(files[i]);
	}
	free(files);
	return is_done && count >= 0 && fsync(to) == 0 && move_one(from, to, IDENTITY) &&
	       fsync(to) == 0 && fsync(from) == 0;
}

static bool move_folder(const struct ctl_place *place, const char *name, bool is_leaving)
{
	int fd = openat(place->fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	bool is_done = fd < 0 ? errno == ENOENT && !is_leaving
			      : move_all(is_leaving ? place->fd : fd, is_leaving ? fd : place->fd,
					 is_leaving);

	if (!is_done)
		(void)fail(place, name);
	if (fd >= 0)
		(void)close(fd);
	return is_done;
}

static bool end_step(const struct ctl_place *place, const char *from, const char *to)
{
	return (renameat(place->fd, from, place->fd, to) == 0 && fsync(place->fd) == 0) ||
	       fail(place, from);
}

static int is_work(const struct dirent *file)
{
	return fnmatch("@(" FRESH "|start-*)", file->d_name, FNM_EXTMATCH) == 0;
}

/** What remains of the work folder holds the old files, which may include the operator's own. */
static bool finish(struct ctl_place *place)
{
	struct dirent **files = NULL;
	int count = scandirat(place->fd, CLEARED, &files, is_work, NULL);
	time_t now = time(NULL);
	char name[64];
	struct tm utc;

	(void)unlinkat(place->fd, BARRIER, AT_REMOVEDIR);
	(void)unlinkat(place->fd, CLEARED "/" FRESH "/lock", 0);
	for (int i = 0; i < count; i++) {
		char *path = ctl_heap_print(CLEARED "/%s", files[i]->d_name);

		(void)unlinkat(place->fd, path, AT_REMOVEDIR);
		free(path);
		free(files[i]);
	}
	free(files);
	if (unlinkat(place->fd, CLEARED, AT_REMOVEDIR) == 0)
		return true;
	do { /* Another recovery may have ended in the same second. */
		(void)strftime(name, sizeof(name), ASIDE "%Y%m%dT%H%M%SZ", gmtime_r(&now, &utc));
		now++;
	} while (exists(place, name));
	free(place->aside);
	place->aside = ctl_heap_print("%s/%s", place->data, name);
	return end_step(place, CLEARED, name);
}

/** The daemon would rebuild its states anyway, but would show the old ones until then. */
static void forget_states(const struct ctl_place *place)
{
	char *folder = ctl_heap_print("%s-control", place->data);
	char *aside = ctl_heap_print("%s/" READY "/control", place->data);

	if (rename(folder, aside) != 0) { /* It may lie on another file system. */
		free(aside);
		aside = ctl_heap_print("%s." ASIDE "%lld", folder, (long long)time(NULL));
		(void)rename(folder, aside);
	}
	free(aside);
	free(folder);
}

bool ctl_place_replace(struct ctl_place *place)
{
	if (!ctl_place_is_half_replaced(place) &&
	    !(give_away(place, WORK "/" FRESH) && give_away(place, "lock") &&
	      end_step(place, WORK, READY)))
		return false;
	if (exists(place, READY)) {
		if (mkdirat(place->fd, BARRIER, 0750) != 0 && errno != EEXIST)
			return fail(place, BARRIER);
		forget_states(place);
		if (!move_folder(place, READY, true) || !end_step(place, READY, CLEARED))
			return false;
	}
	return move_folder(place, CLEARED "/" FRESH, false) && finish(place);
}

bool ctl_place_begin(struct ctl_place *place)
{
	char *start;
	bool is_ready;

	/* The node has run since a replacement was interrupted. */
	if ((exists(place, READY) && !end_step(place, READY, CLEARED)) ||
	    (exists(place, CLEARED) && !finish(place)))
		return false;
	start = name_start(place, WORK);
	is_ready = exists(place, start);
	if (!is_ready) {
		(void)dp_config_remove_tree(place->work);
		is_ready =
			mkdirat(place->fd, WORK, 0700) == 0 && mkdirat(place->fd, start, 0700) == 0;
	}
	free(start);
	/* A restore continues only an unfinished directory, and a finished one may be another's. */
	if (exists(place, WORK "/" FRESH "/" IDENTITY))
		(void)dp_config_remove_tree(place->fresh);
	return is_ready || fail(place, WORK);
}

bool ctl_place_is_recovered(const struct ctl_place *place)
{
	return exists(place, "restored") && !exists(place, STARTS);
}

bool ctl_place_declare_lost(const struct ctl_place *place)
{
	int fd;

	(void)mkdirat(place->fd, WORK "/" FRESH, 0750);
	fd = openat(place->fd, WORK "/" FRESH "/lost-data", O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
	return (fd >= 0 && close(fd) == 0) || fail(place, WORK);
}

void ctl_place_abandon(const struct ctl_place *place)
{
	(void)dp_config_remove_tree(place->work);
}
