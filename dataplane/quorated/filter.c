/*
 * The system calls that a running node makes. Any other one fails with EPERM, and the kernel logs
 * it: so the node runs no program, makes no process, reaches into no other one and opens no
 * connection to another machine. It can use the disk rings that it has, which the kernel holds to
 * the operations of a log (storage/io/ring.c), and cannot make another.
 */
#include "dataplane/quorated/sandbox.h"

#include <errno.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define TERMINAL_IOCTLS 0x5400u /* 'T' in the second byte */

/* Names that this processor or this libseccomp lacks are left out. */
static const char *const always[] = {
	/* the poll loop */
	"io_uring_enter", "io_uring_register", "recvmmsg", "sendmmsg", "ppoll", "poll",
	"sched_yield", "futex", "membarrier", "clock_gettime", "gettimeofday", "time", "getrandom",
	/* memory; memif makes its regions whenever a peer comes */
	"brk", "mmap", "munmap", "mremap", "mprotect", "madvise", "mlock", "mlock2", "munlock",
	"msync", "get_mempolicy", "set_mempolicy", "mbind", "memfd_create",
	/* logs that come and go, and the key file */
	"openat", "close", "read", "write", "readv", "writev", "pread64", "pwrite64", "lseek",
	"fsync", "fdatasync", "ftruncate", "fallocate", "fadvise64", "fcntl", "flock", "fchmod",
	"fstat", "newfstatat", "statx", "statfs", "fstatfs", "getdents64", "access", "faccessat",
	"faccessat2", "readlink", "readlinkat", "mkdir", "mkdirat", "rmdir", "unlink", "unlinkat",
	"rename", "renameat", "renameat2", "dup", "syncfs", "pwritev2", "fgetxattr", "getegid",
	"getgroups",
	/* Unix sockets, and DPDK's interrupts and alarms */
	"bind", "listen", "accept", "accept4", "connect", "shutdown", "sendto", "recvfrom",
	"sendmsg", "recvmsg", "getsockopt", "setsockopt", "getsockname", "eventfd2", "epoll_create",
	"epoll_create1", "epoll_ctl", "epoll_wait", "epoll_pwait", "timerfd_create",
	"timerfd_settime", "pipe", "pipe2",
	/* threads: telemetry has one for each caller */
	"set_robust_list", "rseq", "sched_getaffinity", "sched_setaffinity", "sched_getparam",
	"sched_getscheduler", "getcpu", "nanosleep", "clock_nanosleep", "rt_sigaction",
	"rt_sigprocmask", "rt_sigreturn", "restart_syscall", "getpid", "gettid", "getuid",
	"geteuid", "getrusage", "sysinfo", "uname", "exit", "exit_group", NULL};

/* A sanitizer traces the process to find leaks, and runs a program to name addresses. */
static const char *const for_sanitizers[] = {
	"clone",     "fork",	  "vfork",   "execve",	    "wait4",	  "ptrace",
	"prctl",     "kill",	  "getppid", "dup2",	    "dup3",	  "open",
	"stat",	     "lstat",	  "ioctl",   "sigaltstack", "arch_prctl", "set_tid_address",
	"prlimit64", "getrlimit", "getcwd",  "getdents",    NULL};

/* NOLINTNEXTLINE(*-reserved-identifier,cert-dcl*,*-identifier-naming): any sanitizer has it */
extern void __sanitizer_set_report_path(const char *path) __attribute__((weak));

/** @return 0, or a negated errno. */
static int allow_if(scmp_filter_ctx filter, int call, struct scmp_arg_cmp condition)
{
	return seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, call, 1, &condition);
}

static int allow_names(scmp_filter_ctx filter, const char *const *names)
{
	int result = 0;

	for (; *names != NULL && result == 0; names++) {
		int call = seccomp_syscall_resolve_name(*names);

		if (call >= 0)
			result = seccomp_rule_add(filter, SCMP_ACT_ALLOW, call, 0);
	}
	return result;
}

static int allow_for_itself(scmp_filter_ctx filter)
{
	const struct {
		int call;
		struct scmp_arg_cmp condition;
	} rules[] = {
		{SCMP_SYS(socket), {0, SCMP_CMP_EQ, AF_UNIX, 0}},
		{SCMP_SYS(clone), {0, SCMP_CMP_MASKED_EQ, CLONE_THREAD, CLONE_THREAD}},
		{SCMP_SYS(tgkill), {0, SCMP_CMP_EQ, (scmp_datum_t)getpid(), 0}},
		{SCMP_SYS(prlimit64), {2, SCMP_CMP_EQ, 0, 0}}, /* to read one */
		{SCMP_SYS(prctl), {0, SCMP_CMP_EQ, PR_SET_NAME, 0}},
		{SCMP_SYS(prctl), {0, SCMP_CMP_EQ, PR_GET_NAME, 0}},
		{SCMP_SYS(prctl), {0, SCMP_CMP_EQ, PR_SET_DUMPABLE, 0}}, /* when keys come */
	};
	/* A filter cannot see the flags of clone3; upon this answer glibc uses clone. */
	int result = seccomp_rule_add(filter, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(clone3), 0);

	for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]) && result == 0; i++)
		result = allow_if(filter, rules[i].call, rules[i].condition);
	return result;
}

/** Drivers ask the kernel about their interface. Nobody is to type into a terminal (TIOCSTI). */
static int allow_for_drivers(scmp_filter_ctx filter)
{
	int result = allow_if(filter, SCMP_SYS(socket), SCMP_A0(SCMP_CMP_EQ, AF_NETLINK, 0));

	if (result == 0) {
		result = seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(socket), 2,
					  SCMP_A0(SCMP_CMP_EQ, AF_INET, 0),
					  SCMP_A1(SCMP_CMP_MASKED_EQ, 0xf, SOCK_DGRAM));
	}
	for (scmp_datum_t bit = 0x100; bit <= 0x8000 && result == 0; bit <<= 1) {
		result = allow_if(filter, SCMP_SYS(ioctl),
				  SCMP_A1(SCMP_CMP_MASKED_EQ, bit, ~TERMINAL_IOCTLS & bit));
	}
	return result;
}

int dp_filter_load(bool has_device)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM));
	int result;

	if (filter == NULL)
		return ENOMEM;
	(void)seccomp_attr_set(filter, SCMP_FLTATR_CTL_LOG, 1);
	/* Else kernels before 5.16 turn speculation off, which slows the poll loop. */
	(void)seccomp_attr_set(filter, SCMP_FLTATR_CTL_SSB, 1);
	(void)seccomp_attr_set(filter, SCMP_FLTATR_API_SYSRAWRC, 1);
	result = seccomp_attr_set(filter, SCMP_FLTATR_CTL_TSYNC, 1);
	if (result == 0)
		result = allow_names(filter, always);
	if (result == 0)
		result = allow_for_itself(filter);
	if (result == 0 && has_device)
		result = allow_for_drivers(filter);
	if (result == 0 && __sanitizer_set_report_path != NULL)
		result = allow_names(filter, for_sanitizers);
	if (result == 0)
		result = seccomp_load(filter);
	seccomp_release(filter);
	return -result;
}
