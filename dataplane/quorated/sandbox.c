/*
 * Capabilities; see sandbox.h. Each thread has its own and must drop them itself, and DPDK's
 * threads run no code of ours: so each one is sent a signal.
 *
 * Links keep working without any, since their descriptors are open. Files are opened later, too:
 * root keeps what it needs to reach those of another user.
 */
#include "dataplane/quorated/sandbox.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <linux/capability.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define BIT(capability) ((uint64_t)1 << (capability))
#define ROUNDS_MAX 10000 /* of a millisecond or more, until all threads have had their signal */

static uint64_t kept; /* an atomic, for the handler */

/* ---- one thread ---- */

/** @param thread  0: this one. @return none, also if it has ended. */
static uint64_t permitted_to(pid_t thread)
{
	struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, thread};
	struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {{0}};

	(void)syscall(SYS_capget, &header, data);
	return (uint64_t)data[1].permitted << 32 | data[0].permitted;
}

/** None is inheritable afterwards, and so none is ambient. */
static void set_own(uint64_t effective, uint64_t permitted)
{
	struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
	struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {
		{(uint32_t)effective, (uint32_t)permitted, 0},
		{(uint32_t)(effective >> 32), (uint32_t)(permitted >> 32), 0}};

	(void)syscall(SYS_capset, &header, data);
}

/** System calls alone. Without CAP_SETPCAP the bounding set stays; no_new_privs makes it idle. */
static void drop_own(int signal_number)
{
	uint64_t keep = __atomic_load_n(&kept, __ATOMIC_RELAXED);
	int cause = errno;

	(void)signal_number;
	for (unsigned long capability = 0; capability < 64; capability++) {
		if ((keep & BIT(capability)) == 0 && prctl(PR_CAPBSET_DROP, capability) != 0)
			break;
	}
	set_own(keep, keep);
	errno = cause;
}

/* ---- all threads ---- */

/** @return how many still had more than `keep`; -1: the threads are not known. */
static int remind(uint64_t keep)
{
	DIR *threads = opendir("/proc/self/task");
	const struct dirent *entry;
	int count = 0;

	if (threads == NULL)
		return -1;
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): a stream of our own */
	while ((entry = readdir(threads)) != NULL) {
		pid_t thread = (pid_t)strtol(entry->d_name, NULL, 10);

		if (thread > 0 && (permitted_to(thread) & ~keep) != 0)
			count += tgkill(getpid(), thread, DP_SANDBOX_SIGNAL) == 0;
	}
	(void)closedir(threads);
	return count;
}

/** @return whether all threads have. */
static bool drop_all(uint64_t keep)
{
	const struct sigaction action = {.sa_handler = drop_own, .sa_flags = SA_RESTART};
	int left = 0;

	if (permitted_to(0) == 0)
		return true;
	__atomic_store_n(&kept, keep, __ATOMIC_RELAXED);
	drop_own(0);
	(void)sigaction(DP_SANDBOX_SIGNAL, &action, NULL);
	for (unsigned round = 0; round < ROUNDS_MAX && (left = remind(keep)) > 0; round++)
		(void)poll(NULL, 0, 1);
	return left == 0;
}

/* ---- what is needed ---- */

static bool is_denied(const char *path, int how)
{
	return faccessat(AT_FDCWD, path, how, AT_EACCESS) != 0 && errno == EACCES;
}

/** Other folders in it, such as lost+found, are none of the node's. */
static bool is_data_denied(const char *path)
{
	char *const paths[] = {(char *)path, NULL}; /* fts_open knows no const */
	FTS *walk = fts_open(paths, FTS_LOGICAL | FTS_NOCHDIR, NULL);
	bool is_found = is_denied(path, R_OK | W_OK | X_OK);
	FTSENT *entry;

	while (walk != NULL && !is_found && (entry = fts_read(walk)) != NULL) {
		bool is_folder = entry->fts_info == FTS_D || entry->fts_info == FTS_DNR;

		if (is_folder && entry->fts_level > 0 &&
		    strncmp(entry->fts_name, "group-", strlen("group-")) != 0) {
			(void)fts_set(walk, entry, FTS_SKIP);
		} else if (entry->fts_info != FTS_DP) {
			is_found = is_denied(entry->fts_path, R_OK | W_OK | (is_folder ? X_OK : 0));
		}
	}
	if (walk != NULL)
		(void)fts_close(walk);
	return is_found;
}

/** Found by trying without. @param ret_reason  for the banner, if there are any. */
static uint64_t find_needed(const struct dp_config *config, qr_nodes hosted, char *ret_reason,
			    size_t reason_bytes)
{
	uint64_t permitted = permitted_to(0);
	const char *path = NULL;
	uint64_t needed = 0;

	if ((permitted & (BIT(CAP_DAC_OVERRIDE) | BIT(CAP_DAC_READ_SEARCH))) == 0)
		return 0;
	set_own(0, permitted);
	if (is_denied(config->run_dir, R_OK | W_OK | X_OK))
		path = config->run_dir;
	while (hosted != 0) {
		const char *data = dp_config_node(config, qr_nodes_take(&hosted))->data;

		path = is_data_denied(data) ? data : path;
	}
	if (path != NULL) {
		needed = BIT(CAP_DAC_OVERRIDE);
	} else if (is_denied(config->security_key, R_OK)) {
		path = config->security_key;
		needed = (permitted & BIT(CAP_DAC_READ_SEARCH)) != 0 ? BIT(CAP_DAC_READ_SEARCH)
								     : BIT(CAP_DAC_OVERRIDE);
	}
	set_own(permitted, permitted);
	if ((needed & permitted) != 0) {
		(void)snprintf(ret_reason, reason_bytes, " but %s (%s is another user's)",
			       needed == BIT(CAP_DAC_OVERRIDE) ? "CAP_DAC_OVERRIDE"
							       : "CAP_DAC_READ_SEARCH",
			       path);
	}
	return needed & permitted;
}

void dp_sandbox_enter(const struct dp_config *config, qr_nodes hosted)
{
	enum dp_link link = dp_config_link(config, hosted);
	char reason[DP_CONFIG_PATH_MAX + 64] = "";
	bool is_dropped = drop_all(find_needed(config, hosted, reason, sizeof(reason)));
	int unfiltered = dp_filter_load(link > DP_LINK_HOST);

	(void)printf("privileges   user %u, %s%s, %s%s\n", geteuid(),
		     is_dropped ? "no capabilities" : "SOME THREADS KEEP THEIR CAPABILITIES",
		     is_dropped ? reason : "",
		     unfiltered == 0 ? "system calls filtered" : "SYSTEM CALLS NOT FILTERED: ",
		     unfiltered == 0 ? "" : strerrordesc_np(unfiltered));
	(void)fflush(stdout);
}

/* ---- modes ---- */

/** Whoever reads the logs of a cluster without security by way of their group goes on doing so. */
void dp_sandbox_narrow_modes(const struct dp_config *config, qr_nodes hosted)
{
	mode_t mask = S_IRWXG | S_IRWXO;

	while (hosted != 0 && !config->has_security) {
		const struct dp_node_config *node = dp_config_node(config, qr_nodes_take(&hosted));
		struct stat status;

		if (node != NULL &&
		    (stat(node->data, &status) != 0 || (status.st_mode & S_IRGRP) != 0))
			mask = S_IWGRP | S_IRWXO;
	}
	(void)umask(umask(mask) | mask);
}
