"""Notes how the child processes and threads of a test end, however the test started them.

A cluster hides the crash of one node, or shows it only as a wait that times out. tap.py must neither pass nor repeat such a test.
"""

import multiprocessing
import os
import signal
import subprocess
import threading
import traceback
import weakref
from typing import NamedTuple

CRASH_SIGNALS = (signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV, signal.SIGSYS, signal.SIGTRAP)
SERVERS = {"quorated", "quorate-controld", "quorate-kafka"}

_children = weakref.WeakSet()
_workers = []
_deaths = []


class Death(NamedTuple):
  description: str
  is_fault: bool  # a program of the tested build has crashed, or a thread or a Worker has failed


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


class Worker(multiprocessing.get_context("fork").Process):
  """Calls a function in a child process. It may return or get SIGKILL, and any other end fails the test."""

  def __init__(self, function, *arguments):
    super().__init__(name=function.__name__, target=function, args=arguments, daemon=True)
    self.start()
    _workers.append(self)

  def run(self):
    try:
      super().run()
    except Exception:  # pylint: disable=broad-except
      traceback.print_exc()
      os._exit(1)  # a client's destructor could wait until the test's SIGKILL hides the failure

  def stop(self):
    self.kill()
    self.join(60)


def _note_thread_error(thread):
  _deaths.append(Death(f"a thread has failed:\n{''.join(traceback.format_exception(thread.exc_value))}", True))


def watch(build):
  threading.excepthook = _note_thread_error
  _WatchedPopen.build = build
  subprocess.Popen = _WatchedPopen


def deaths():
  """The children that have crashed, the threads and Workers that have failed, and the servers that have ended with an error or by a signal from elsewhere."""
  for child in list(_children):
    child.poll()
  for worker in [worker for worker in _workers if not worker.is_alive()]:
    _workers.remove(worker)
    if worker.exitcode not in (0, -signal.SIGKILL):
      _deaths.append(Death(f"exit status {worker.exitcode}: the worker {worker.name}", True))
  return _deaths
