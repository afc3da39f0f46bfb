"""Notes how the child processes of a test end, however the test started them.

A cluster hides the crash of one node, or shows it only as a wait that times out. tap.py must neither pass nor repeat such a test.
"""

import os
import signal
import subprocess
import weakref
from typing import NamedTuple

CRASH_SIGNALS = (signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV, signal.SIGSYS, signal.SIGTRAP)
SERVERS = {"quorated", "quorate-controld", "quorate-kafka"}

_children = weakref.WeakSet()
_deaths = []


class Death(NamedTuple):
  description: str
  is_fault: bool  # a program of the tested build has crashed


class _WatchedPopen(subprocess.Popen):
  build = None
  may_crash = False  # a test sets this on a process that it expects to crash
  was_signalled = False

  def __init__(self, *arguments, **options):
    super().__init__(*arguments, **options)
    _children.add(self)

  def send_signal(self, sig):
    self.poll()
    self.was_signalled = True
    super().send_signal(sig)

  def __setattr__(self, name, value):
    super().__setattr__(name, value)
    if name == "returncode" and value and not self.may_crash:
      self._note_end(value)

  def _note_end(self, status):
    words = list(map(str, self.args)) if isinstance(self.args, (list, tuple)) else [str(self.args)]
    names = set(map(os.path.basename, words))
    has_crashed = -status in CRASH_SIGNALS or status - 128 in CRASH_SIGNALS  # a shell adds 128 to the signal's number
    if has_crashed or (names & SERVERS and (status > 0 or not self.was_signalled)):
      _deaths.append(Death(f"exit status {status}: {' '.join(words)}", has_crashed and any(word.startswith(f"{self.build}/") for word in words)))


def watch(build):
  _WatchedPopen.build = build
  subprocess.Popen = _WatchedPopen


def deaths():
  """The children that have crashed, and the servers that have ended with an error or by a signal from elsewhere."""
  for child in list(_children):
    child.poll()
  return _deaths
