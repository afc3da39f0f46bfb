#!/usr/bin/env python3
"""Seccomp filters like those of container engines. `filters.py ERRNO CALL,... COMMAND...` runs a command to which these calls are refused."""

import ctypes
import errno
import os
import sys

ALLOW, REFUSE = 0x7fff0000, 0x50000
IO_URING = ("io_uring_setup", "io_uring_enter", "io_uring_register")
# The implemented calls of x86-64 that Docker's default profile refuses to a process without capabilities. That profile permits a few
# arguments of personality. Its rules on new namespaces in clone, and on AF_ALG and AF_VSOCK, are left out.
NOT_IN_DOCKER = (*IO_URING, *"""
  acct add_key bpf chroot clock_settime delete_module fanotify_init finit_module fsconfig fsmount fsopen fspick get_mempolicy init_module ioperm iopl kcmp
  kexec_file_load kexec_load keyctl lookup_dcookie mbind migrate_pages mount mount_setattr move_mount move_pages open_by_handle_at open_tree perf_event_open
  personality pidfd_getfd pivot_root process_madvise quotactl quotactl_fd reboot request_key set_mempolicy set_mempolicy_home_node setdomainname sethostname
  setns settimeofday swapoff swapon sysfs syslog umount2 unshare uselib userfaultfd ustat vhangup""".split())


def refusing(code, *calls):
  """The words to put before a command."""
  return [sys.executable, os.path.abspath(__file__), str(code), ",".join(calls)]


DOCKER = [*refusing(errno.ENOSYS, "clone3"), *refusing(errno.EPERM, *NOT_IN_DOCKER)]


def load(code, calls):
  seccomp = ctypes.CDLL("libseccomp.so.2")
  seccomp.seccomp_init.restype = ctypes.c_void_p
  profile = ctypes.c_void_p(seccomp.seccomp_init(ALLOW))
  for call in calls:
    assert seccomp.seccomp_rule_add(profile, REFUSE | code, seccomp.seccomp_syscall_resolve_name(call.encode()), 0) == 0, call
  assert seccomp.seccomp_load(profile) == 0


if __name__ == "__main__":
  load(int(sys.argv[1]), sys.argv[2].split(","))
  os.execvp(sys.argv[3], sys.argv[3:])
