"""The thread that polls one client of the library, and the lock that every call of that client holds.

No call waits inside the library. A caller tries with timeout 0, and sleeps until the thread has polled. So Ctrl-C ends any wait, threads can
share a client, and records leave while the application does something else. Only the thread frees what the library allocated.

An operation with several steps is a coroutine that awaits Pump.wait, so that quorate.aio can share it. Here that wait blocks, and `block` runs
the coroutine without an event loop.

Under gevent and eventlet, the thread is a greenlet.
"""

from __future__ import annotations

import _thread
import collections
import contextlib
import math
import os
import selectors
import signal
import threading
import time
import weakref
from collections.abc import Callable, Coroutine, Mapping
from ctypes import byref, c_void_p
from typing import Any, NoReturn, Self, TypeVar

from ._errors import Code, Error, Timeout, UsageError, error_of
from ._native import calls, check, library, reason

AGAIN = int(Code.AGAIN)
REENTRY = "a signal handler or a finalizer called the client during another call: set a flag or raise an exception there instead"
STOP_S = 2.0  # for the thread to end
T = TypeVar("T")
AnyResource = TypeVar("AnyResource", bound="Resource")


def block(steps: Coroutine[Any, Any, T]) -> T:
  try:
    steps.send(None)
  except StopIteration as end:
    result: T = end.value
    return result
  raise AssertionError("a blocking call has awaited an event loop")


def is_interruption(kind: type[BaseException] | None) -> bool:
  """True for Ctrl-C and for the cancellation of a task, after which a `with` block must end soon."""
  return kind is not None and (kind is KeyboardInterrupt or kind.__name__ == "CancelledError")  # blocking programs need not import asyncio


def runs_signal_handlers() -> bool:
  """True in the process's first thread, and so in all greenlets of gevent or eventlet."""
  return threading.get_native_id() == os.getpid()


def pass_to_program(interruption: BaseException) -> None:
  """A signal handler raises in whichever greenlet runs. A Thread would swallow that, but a bare greenlet passes it to the main one."""
  def throw() -> NoReturn:
    raise interruption

  if isinstance(interruption, (KeyboardInterrupt, SystemExit)) and runs_signal_handlers():
    _thread.start_new_thread(throw, ())


def timeout_error(timeout: float | None) -> Error:
  return error_of(AGAIN, f"not finished within {timeout} s: repeat the call to wait longer")


def time_left(timeout: float | None, start: float) -> float | None:
  return None if timeout is None else timeout - (time.monotonic() - start)


class Handle:
  """A writer, a consumer or a transactor of the library."""

  def __init__(self, free: Callable[[c_void_p], None]) -> None:
    self.pointer = c_void_p()
    self.free = free
    self.closed = False


class Resource:
  """Owns one handle. A `with` block closes it."""

  def __init__(self, client: object, pump: Pump, free: Callable[[c_void_p], None]) -> None:
    self._client, self._pump, self._library = client, pump, pump.library  # the reference keeps the client open
    self._handle = Handle(free)

  def __enter__(self) -> Self:
    return self

  def __exit__(self, kind: type[BaseException] | None = None, *_: object) -> None:
    block(self._close_beside(kind))

  def __del__(self) -> None:
    self._drop()

  def __reduce__(self) -> NoReturn:
    raise TypeError(f"a {type(self).__name__} cannot be copied or pickled: share it between threads, or open another")

  def _drop(self) -> None:
    """Close without waiting."""
    self._pump.release(self._handle)

  async def _close(self) -> None:
    self._drop()

  async def _close_beside(self, kind: type[BaseException] | None, *_: object) -> None:
    """Close at the end of this object's or its client's `with` block. `kind` is the class of the exception that ends the block."""
    await self._close()


class Pump:
  def __init__(self, settings: Mapping[bytes, bytes], on_end: Callable[[], None] = lambda: None) -> None:
    self.library, self.calls = library(), calls()
    self.client = c_void_p()
    self.cluster = ""  # its name, once the client exists
    self.chores: set[Callable[[], None]] = set()  # the thread runs them after each poll
    self.pid = os.getpid()
    self.sleepers: dict[object, dict[Any, None]] = {}  # futures of asyncio by cause, in the order of arrival; the cause None is any poll
    self._settings, self._on_end = settings, on_end
    self._lock = threading.RLock()  # a signal handler that calls the client must not wait for it
    self._waiters: list[threading.Lock] = []  # each poll releases them; Ctrl-C could break the wait of a Condition halfway
    self._in_call = False
    self._stopping = False
    self._failure: Exception | None = None
    self._garbage: collections.deque[Handle] = collections.deque()
    self._bell, self._rope = os.pipe2(os.O_CLOEXEC | os.O_NONBLOCK)  # quorate_background_wake needs the lock, which finalizers must not take
    for end in (self._bell, self._rope):
      weakref.finalize(self, os.close, end).atexit = False  # not sooner: a finalizer may ring at any time
    _pumps.add(self)
    self._thread = threading.Thread(target=self._run, args=(settings,), name="quorate", daemon=True)
    self._thread.start()

  def call(self, handle: Handle | None, attempt: Callable[[], Any], timeout: float | None = None, unanswered: int = 0) -> None:
    """Run `attempt` under the lock while `handle` is open, and again after each poll as long as it returns AGAIN. Raise any other error.

    `unanswered` is the argument of quorate_background_notify.
    """
    deadline = math.inf if timeout is None else time.monotonic() + timeout
    while True:
      try:
        self._lock.acquire()  # In Python 3.14, Ctrl-C can end a `with` block before it begins, and leave the lock held.
        if self._failure or self._stopping or self._in_call or (handle and handle.closed):
          self._refuse(handle)
        if address := self.client.value:
          code = AGAIN
          try:
            self._in_call = True
            code = attempt()
          finally:
            self._in_call = False
            self.calls.notify(address, 0 if code else unanswered)
          if not code:
            return
          if code != AGAIN:
            check(code)
        self.check_process()
        left = deadline - time.monotonic()
        if not left > 0:
          raise timeout_error(timeout)
        waiter = threading.Lock()
        waiter.acquire()
        self._waiters.append(waiter)
      finally:
        try:
          self._lock.release()
        except RuntimeError:  # Ctrl-C has ended the wait for the lock.
          pass
      self.check_reentry()
      waiter.acquire(timeout=min(left, threading.TIMEOUT_MAX))

  async def wait(self, handle: Handle | None, attempt: Callable[[], Any], timeout: float | None = None, cause: object = None) -> None:
    """As `call`. With a `cause`, the attempt need not be repeated before wake(cause)."""
    self.call(handle, attempt, timeout)

  def wake(self, cause: object) -> None:
    """Call this under the lock. It does nothing here, because every poll wakes all blocking callers."""

  async def call_aside(self, blocking: Callable[[c_void_p], int], timeout: float | None) -> None:
    """Run a call that blocks inside the library. It gets a client and a thread of its own, so that it delays no other call, and Ctrl-C ends the wait."""
    self.call(None, lambda: None)  # this fails if the client is closed
    aside = type(self)({**self._settings, b"cluster": self.cluster.encode()}, self._ring)  # a new search might find another cluster
    codes: list[tuple[int, str]] = []

    def chore() -> None:
      aside.chores.clear()
      codes.append((blocking(aside.client), reason()))
      aside.stop(False)

    start = time.monotonic()
    try:
      await aside.wait(None, lambda: self.library.quorate_connect_wait(aside.client, 0), timeout)
      aside.add_chore(chore)
      with contextlib.suppress(Timeout):
        await self.wait(None, lambda: None if codes or aside._failure else AGAIN, time_left(timeout, start))
      if not codes:
        raise aside._failure or timeout_error(timeout)
    finally:
      aside.stop(False)
    if codes[0][0]:
      raise error_of(*codes[0])

  def release(self, handle: Handle) -> None:
    """Refuse further calls, and let the thread free the handle. This takes no lock, because the garbage collector calls it from anywhere."""
    handle.closed = True
    if self.pid == os.getpid():
      self._garbage.append(handle)
      self._ring()

  def add_chore(self, chore: Callable[[], None]) -> None:
    """Let the thread run the chore soon. Like release, this takes no lock."""
    self.chores.add(chore)
    self._ring()

  def is_open(self, handle: Handle | None = None) -> bool:
    return self.pid == os.getpid() and not self._stopping and not (handle and handle.closed)

  def stop(self, wait: bool) -> None:
    if self.pid == os.getpid():
      self._stopping = True
      self._ring()
      if wait and threading.current_thread() is not self._thread:
        self._thread.join(STOP_S)

  async def close(self) -> None:
    self.stop(True)

  def check_process(self) -> None:
    """A fork by C code, as in uWSGI, runs no hook. This system call detects that too, but is too slow for each record."""
    if self.pid != os.getpid():
      raise UsageError("this client belongs to the parent process: create a new Client after fork()")

  def check_reentry(self) -> None:
    """Call this before waiting or closing. If an interrupted call of this thread holds the lock, the pump's thread cannot poll."""
    if self._lock._is_owned():  # type: ignore[attr-defined]
      raise UsageError(REENTRY)

  def _ring(self) -> None:
    with contextlib.suppress(BlockingIOError):  # a full pipe wakes the thread too
      os.write(self._rope, b"!")

  def _wake_callers(self) -> None:
    while self._waiters:
      self._waiters.pop().release()

  def _refuse(self, handle: Handle | None) -> NoReturn:
    self.check_process()
    if self._failure:
      raise self._failure
    if self._stopping or (handle and handle.closed):
      raise UsageError("this object or its client is closed: open a new one")
    raise UsageError(REENTRY)

  def _run(self, settings: Mapping[bytes, bytes]) -> None:
    if not runs_signal_handlers():
      signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals() - {signal.SIGSEGV, signal.SIGBUS, signal.SIGABRT})  # signals must wake the main thread
    try:
      self._connect(settings)
      with getattr(selectors, "PollSelector", selectors.SelectSelector)() as sleeper:  # eventlet has no poll
        bell = sleeper.register(self._bell, selectors.EVENT_READ), selectors.EVENT_READ
        sleeper.register(self.library.quorate_fd(self.client), selectors.EVENT_READ)
        while not self._stopping:
          try:
            wait_ms = self._turn()
            # A greenlet continues in the child of a fork, and must not take the parent's wake-up.
            if bell in sleeper.select(None if wait_ms < 0 else wait_ms / 1000) and not self._stopping:
              os.read(self._bell, 4096)
          except (KeyboardInterrupt, SystemExit) as interruption:
            pass_to_program(interruption)
    except Exception as failure:  # the callers raise it
      self._failure = failure
    with self._lock:
      self.library.quorate_close(self.client)
      self.client.value = None
      self.chores.clear()
      self._wake_callers()
    self._on_end()

  def _connect(self, settings: Mapping[bytes, bytes]) -> None:
    """In the thread, because nothing can interrupt the lookup of a host name."""
    config, client = c_void_p(), c_void_p()
    check(self.library.quorate_config_create(byref(config)))
    try:
      for name, value in settings.items():
        if code := self.library.quorate_config_set(config, name, value):
          raise error_of(code, f"setting {os.fsdecode(name)!r}: {reason()}")
      check(self.library.quorate_connect_async(config, byref(client)))
    finally:
      self.library.quorate_config_destroy(config)
    self.cluster = self.library.quorate_cluster_name(client).decode()
    self.client.value = client.value

  def _turn(self) -> int:
    """Poll once. Returns how many milliseconds the thread may sleep; -1: no limit."""
    with self._lock:
      while self._garbage:
        handle = self._garbage.popleft()
        handle.free(handle.pointer)
        handle.pointer.value = None
      check(self.library.quorate_poll(self.client, 0))
      for chore in list(self.chores):
        chore()
      self._wake_callers()
      wait_ms: int = self.library.quorate_background_plan(self.client)
      return wait_ms


_pumps: weakref.WeakSet[Pump] = weakref.WeakSet()


def _stop_inherited() -> None:
  """The child of a fork has no thread for these clients, and their locks may be held for ever."""
  for pump in _pumps:
    pump._lock, pump._stopping = threading.RLock(), True


os.register_at_fork(after_in_child=_stop_inherited)
