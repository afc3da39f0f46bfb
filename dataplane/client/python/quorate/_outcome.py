"""The future result of a state machine's command."""

from __future__ import annotations

import concurrent.futures
import contextlib
import logging
import threading
from collections.abc import Callable
from typing import Any

from ._errors import UsageError
from ._pump import Pump, T, timeout_error


class Outcome(concurrent.futures.Future[T]):
  """The future result of a command or a read. It cannot be cancelled."""

  # Future's own state takes longer to set up than a pipelined command, and Ctrl-C can leave its lock held. So the usual methods do without it.

  def __init__(self, pump: Pump, thread: threading.Thread, is_command: bool) -> None:
    self._pump, self._thread, self._is_command = pump, thread, is_command
    self._ending: tuple[T, BaseException | None] | None = None
    self._callbacks: list[Callable[[Any], object]] = []

  def __getattr__(self, name: str) -> Any:
    """Set up Future's own state when something misses it, such as concurrent.futures.wait."""
    plain = concurrent.futures.Future[T]()
    if name in vars(plain):
      plain.set_running_or_notify_cancel()
      for attribute, value in vars(plain).items():
        vars(self).setdefault(attribute, value)  # Of two threads, the first one wins.
      self.add_done_callback(Outcome._publish)
    return object.__getattribute__(self, name)

  def done(self) -> bool:
    return self._ending is not None

  def result(self, timeout: float | None = None) -> T:
    """After Timeout the command still applies, so wait again rather than submit it again."""
    result, error = self._ending or self._wait(timeout)
    if error is not None:
      raise error
    return result

  def exception(self, timeout: float | None = None) -> BaseException | None:
    return (self._ending or self._wait(timeout))[1]

  def add_done_callback(self, fn: Callable[[Any], object]) -> None:
    self._callbacks.append(fn)
    if self._ending:
      self._run_callbacks()

  def _wait(self, timeout: float | None) -> tuple[T, BaseException | None]:
    if threading.current_thread() is self._thread:
      raise UsageError("the machine's own thread cannot wait for a command or a read: use add_done_callback, or another thread")
    self._pump.check_process()
    self._pump.check_reentry()
    waiter = threading.Lock()
    waiter.acquire()
    self.add_done_callback(wake := lambda _: waiter.release())
    waiter.acquire(timeout=-1 if timeout is None else min(max(timeout, 0), threading.TIMEOUT_MAX))
    if self._ending is None:
      with contextlib.suppress(ValueError):  # It has just run.
        self._callbacks.remove(wake)
      error = timeout_error(timeout)
      error.in_doubt = self._is_command
      raise error
    return self._ending

  def _finish(self, result: Any, error: BaseException | None) -> None:
    self._ending = result, error
    if self._callbacks:
      self._run_callbacks()

  def _run_callbacks(self) -> None:
    """Two threads may be here at once, and each callback runs in one of them."""
    while True:
      try:
        callback = self._callbacks.pop(0)
      except IndexError:
        return
      try:
        callback(self)
      except Exception:
        logging.getLogger("quorate").exception("a callback of an outcome has failed")

  def _publish(self) -> None:
    """Ctrl-C inside concurrent.futures.wait can leave Future's lock held, so the machine's thread never waits for that."""
    if not self._condition.acquire(blocking=False):
      threading.Thread(target=self._set_state, name="quorate outcome", daemon=True).start()
      return
    try:
      self._set_state()
    finally:
      self._condition.release()

  def _set_state(self) -> None:
    assert self._ending
    result, error = self._ending
    with contextlib.suppress(concurrent.futures.InvalidStateError):  # Two threads have set the state up.
      self.set_result(result) if error is None else self.set_exception(error)
