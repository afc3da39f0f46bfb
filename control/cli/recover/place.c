/*
 * Nothing of the old directory is deleted. A replacement has three steps, and renaming the work
 * folder ends each: restore into WORK, move the old files into READY, move the new ones out of
 * CLEARED.
 *
 * The node's identity leaves first and arrives last, and BARRIER looks like a group meanwhile. So
 * after a crash the node either has a whole directory, or refuses to start. The next command
 * takes the same steps backwards, so it finds the old files whatever it is asked to do.
 */
#include "control/cli/recover/place.h"
#include "control/shared/base/complain.h"
#include "control/shared/base/heap.h"

#include "consensus/base/assert.h"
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
#include <sys/sendfile.h>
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
#define CONTINUES WORK "/start-continues" /* the next command may continue the restore */
#define STATES "control"
/* What a recovery itself puts beside the old files. */
#define ADDED "@(" FRESH "|" STATES "|start-*|survivor-*|sent-to-*)"
/* What a restore or ctl_place_declare_lost writes. */
#define RESTORED                                                                                   \
	"@(group-*|@(history|roster|policy)?(-2)|policy-awaited|sections|restored|revocations|"    \
	"lost-data)"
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

static bool has_groups(const struct ctl_place *place, const char *folder)
{
	struct dirent **files = NULL;
	int count = scandirat(place->fd, folder, &files, is_group, NULL);

	for (int i = 0; i < count; i++)
		free(files[i]);
	free(files);
	return count > 0;
}

static bool undo(const struct ctl_place *place);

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
	if (!lock(node->data, "", O_CREAT, &place->locks[0]) ||
	    !lock(node->data, "-control", 0, &place->locks[1])) {
		ctl_complain("node %u or its control daemon still runs: stop both, as with "
			     "'systemctl stop quorated@%u quorate-controld@%u quorate-kafka@%u'",
			     node->node, node->node, node->node, node->node);
		return false;
	}
	if (!lock_folder(place) || !undo(place))
		return false;
	place->has_logs = has_groups(place, ".");
	/* A dry run or a failure must not leave a new directory or lock that only root can open. */
	return place->has_logs || give_away(place, "lock");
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
	free(place->earlier);
	free(place->aside);
}

bool ctl_place_has_identity(const struct ctl_place *place)
{
	return exists(place, IDENTITY);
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

static bool is_half_replaced(const struct ctl_place *place)
{
	char *start = name_start(place, READY);
	bool is_ready = exists(place, start); /* and the node has not run since */

	free(start);
	return is_ready || (exists(place, CLEARED) && !exists(place, STARTS)) ||
	       ((exists(place, READY) || exists(place, CLEARED)) && !exists(place, IDENTITY));
}

static int is_moved(const struct dirent *file)
{
	return fnmatch(STAYING, file->d_name, FNM_EXTMATCH) != 0 &&
	       fnmatch(ADDED, file->d_name, FNM_EXTMATCH) != 0;
}

static int is_restored(const struct dirent *file)
{
	return is_moved(file) && fnmatch(RESTORED, file->d_name, FNM_EXTMATCH) == 0;
}

static bool move_one(int from, int to, const char *name)
{
	return renameat(from, name, to, name) == 0 || errno == ENOENT;
}

/** Move a directory's files. The identity goes first if it leaves the node, and else last. */
static bool move_all(int from, int to, bool is_leaving, int (*is_wanted)(const struct dirent *))
{
	struct dirent **files = NULL;
	bool is_done = !is_leaving || (move_one(from, to, IDENTITY) && fsync(from) == 0);
	int count = scandirat(from, ".", &files, is_wanted, NULL);

	for (int i = 0; i < count; i++) {
		is_done = is_done && (strcmp(files[i]->d_name, IDENTITY) == 0 ||
				      move_one(from, to, files[i]->d_name));
		free(files[i]);
	}
	free(files);
	return is_done && count >= 0 && fsync(to) == 0 && move_one(from, to, IDENTITY) &&
	       fsync(to) == 0 && fsync(from) == 0;
}

static bool move_folder(const struct ctl_place *place, const char *name, bool is_leaving,
			int (*is_wanted)(const struct dirent *))
{
	int fd = openat(place->fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	bool is_done = fd < 0 ? errno == ENOENT && !is_leaving
			      : move_all(is_leaving ? place->fd : fd, is_leaving ? fd : place->fd,
					 is_leaving, is_wanted);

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

/** Set `aside` to a path that is not in use, and return its last part. */
static const char *name_aside(struct ctl_place *place)
{
	time_t now = time(NULL);
	char name[64];
	struct tm utc;

	do { /* Another recovery may have ended in the same second. */
		(void)strftime(name, sizeof(name), ASIDE "%Y%m%dT%H%M%SZ", gmtime_r(&now, &utc));
		now++;
	} while (exists(place, name));
	free(place->aside);
	place->aside = ctl_heap_print("%s/%s", place->data, name);
	return strrchr(place->aside, '/') + 1;
}

/** What remains of the work folder holds the old files, which may include the operator's own. */
static bool finish(struct ctl_place *place)
{
	struct dirent **files = NULL;
	int count = scandirat(place->fd, CLEARED, &files, is_work, NULL);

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
	return end_step(place, CLEARED, name_aside(place));
}

/** The daemon would rebuild its states anyway, but would show the old ones until then. */
static void forget_states(const struct ctl_place *place, const char *old_files)
{
	char *folder = ctl_heap_print("%s-control", place->data);
	char *aside = ctl_heap_print("%s/%s/" STATES, place->data, old_files);

	if (rename(folder, aside) != 0) { /* It may lie on another file system. */
		free(aside);
		aside = ctl_heap_print("%s." ASIDE "%lld", folder, (long long)time(NULL));
		(void)rename(folder, aside);
	}
	free(aside);
	free(folder);
}

bool ctl_place_hand_over(struct ctl_place *place)
{
	const char *name = name_aside(place);

	if (mkdirat(place->fd, name, 0700) != 0)
		return fail(place, name);
	forget_states(place, name);
	(void)flock(place->locks[0], LOCK_UN);
	(void)flock(place->fd, LOCK_UN);
	return true;
}

static bool raise_barrier(const struct ctl_place *place)
{
	return mkdirat(place->fd, BARRIER, 0750) == 0 || errno == EEXIST || fail(place, BARRIER);
}

bool ctl_place_replace(struct ctl_place *place)
{
	QR_ASSERT(!is_half_replaced(place));
	if (!give_away(place, WORK "/" FRESH) || !give_away(place, "lock") ||
	    !end_step(place, WORK, READY) || !raise_barrier(place))
		return false;
	forget_states(place, READY);
	return move_folder(place, READY, true, is_moved) && end_step(place, READY, CLEARED) &&
	       move_folder(place, CLEARED "/" FRESH, false, is_moved) && finish(place);
}

static bool undo(const struct ctl_place *place)
{
	char *states;

	if (!is_half_replaced(place))
		return true;
	if (exists(place, CLEARED)) {
		(void)mkdirat(place->fd, CLEARED "/" FRESH, 0750);
		/* That folder will be deleted, so it gets no file that the operator has added. */
		if (!raise_barrier(place) ||
		    !move_folder(place, CLEARED "/" FRESH, true, is_restored) ||
		    !end_step(place, CLEARED, READY))
			return false;
	}
	states = ctl_heap_print("%s-control", place->data);
	(void)renameat(place->fd, READY "/" STATES, AT_FDCWD, states);
	free(states);
	if (!move_folder(place, READY, false, is_moved))
		return false;
	(void)unlinkat(place->fd, BARRIER, AT_REMOVEDIR);
	ctl_complain("an earlier recovery was interrupted: the old files are back in %s",
		     place->data);
	return end_step(place, READY, WORK);
}

bool ctl_place_begin(struct ctl_place *place, bool continues)
{
	char *start;
	bool is_ready;

	/* The node has run since a replacement was interrupted. */
	if ((exists(place, READY) && !end_step(place, READY, CLEARED)) ||
	    (exists(place, CLEARED) && !finish(place)))
		return false;
	start = name_start(place, WORK);
	/* A finished restore may be that of another command. */
	is_ready = continues && exists(place, start) && exists(place, CONTINUES) &&
		   exists(place, WORK "/" FRESH "/" BARRIER) &&
		   !exists(place, WORK "/" FRESH "/" IDENTITY);
	if (!is_ready) {
		(void)dp_config_remove_tree(place->work);
		is_ready = mkdirat(place->fd, WORK, 0700) == 0 &&
			   mkdirat(place->fd, start, 0700) == 0 &&
			   (!continues || mkdirat(place->fd, CONTINUES, 0700) == 0);
	}
	free(start);
	return is_ready || fail(place, WORK);
}

static bool has(const char *folder, const char *name)
{
	char *path = ctl_heap_print("%s/%s", folder, name);
	bool is_there = access(path, F_OK) == 0;

	free(path);
	return is_there;
}

static int is_aside(const struct dirent *file)
{
	return strncmp(file->d_name, ASIDE, strlen(ASIDE)) == 0;
}

/** The nodes whose backups an exchange has left in the folder. */
static qr_nodes find_exchanged(const char *folder)
{
	qr_nodes nodes = 0;

	for (qr_node node = 1; node <= QR_NODE_MAX; node++) {
		char name[sizeof("survivor-255")];

		(void)snprintf(name, sizeof(name), "survivor-%u", node);
		nodes |= has(folder, name) ? qr_nodes_of(node) : 0;
	}
	return nodes;
}

char *ctl_place_find_own(const struct ctl_place *place, qr_nodes survivors)
{
	struct dirent **files = NULL;
	int count = scandirat(place->fd, ".", &files, is_aside, alphasort);
	char *own = ctl_heap_print("%s", place->data);
	bool goes_back = true;

	while (count-- > 0) { /* the newest first */
		char *aside = ctl_heap_print("%s/%s", place->data, files[count]->d_name);
		qr_nodes exchanged = find_exchanged(aside);

		goes_back = goes_back && has(own, "restored") && !has(own, STARTS) &&
			    exchanged != 0 && (exchanged & ~survivors) == 0 && has(aside, IDENTITY);
		free(goes_back ? own : aside);
		own = goes_back ? aside : own;
		free(files[count]);
	}
	free(files);
	return own;
}

void ctl_place_find_earlier(struct ctl_place *place)
{
	struct dirent **files = NULL;
	int count = scandirat(place->fd, ".", &files, is_aside, alphasort);

	while (count-- > 0) { /* the newest first */
		if (!place->has_logs && place->earlier == NULL &&
		    has_groups(place, files[count]->d_name))
			place->earlier = ctl_heap_print("%s/%s", place->data, files[count]->d_name);
		free(files[count]);
	}
	free(files);
}

/** A copy, because the node may overwrite the file in place. */
static bool keep(const struct ctl_place *place, const char *name, const char *copy)
{
	int from = openat(place->fd, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	bool is_done = from < 0 && errno == ENOENT;
	int to = from < 0 ? -1
			  : openat(place->fd, copy, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0640);

	if (to >= 0) {
		is_done = sendfile(to, from, NULL, INT32_MAX) >= 0 && fsync(to) == 0;
		(void)close(to);
	}
	if (from >= 0)
		(void)close(from);
	return is_done || fail(place, copy);
}

bool ctl_place_declare_lost(const struct ctl_place *place)
{
	int fd;

	(void)mkdirat(place->fd, WORK "/" FRESH, 0750);
	fd = openat(place->fd, WORK "/" FRESH "/lost-data", O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
	if (fd < 0 || close(fd) != 0)
		return fail(place, WORK);
	/* Without the security mode, the node would start open. */
	return keep(place, "policy", WORK "/" FRESH "/policy") &&
	       keep(place, "policy-2", WORK "/" FRESH "/policy-2") &&
	       keep(place, "policy-awaited", WORK "/" FRESH "/policy-awaited");
}

void ctl_place_abandon(const struct ctl_place *place)
{
	(void)dp_config_remove_tree(place->work);
}
