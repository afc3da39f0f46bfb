"""Notes the child processes of a test that crash, however the test started them.

A crashed server usually shows only as a wait that times out. tap.py must tell the two apart, because a timeout may be repeated.
"""

import os
import signal
import subprocess
import weakref

CRASH_SIGNALS = (signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV, signal.SIGSYS, signal.SIGTRAP)
SERVERS = {"quorated", "quorate-controld", "quorate-kafka"}

_children = weakref.WeakSet()
_crashes = []


class _WatchedPopen(subprocess.Popen):
  def __init__(self, *arguments, **options):
    super().__init__(*arguments, **options)
    _children.add(self)

  def __setattr__(self, name, value):
    super().__setattr__(name, value)
    if name == "returncode" and value:
      words = list(map(str, self.args)) if isinstance(self.args, (list, tuple)) else [str(self.args)]
      is_server = not SERVERS.isdisjoint(map(os.path.basename, words))
      # A shell reports a signal as 128 plus its number.
      if -value in CRASH_SIGNALS or value - 128 in CRASH_SIGNALS or (is_server and value > 0):
        _crashes.append(f"exit status {value}: {' '.join(words)}")


def watch():
  subprocess.Popen = _WatchedPopen


def crashes():
  """A line for each child that has crashed, and for each server that has ended with an error."""
  for child in list(_children):
    child.poll()
  return _crashes
