"""The future result of a state machine's command."""

from __future__ import annotations

import concurrent.futures
import threading
from typing import Any

from ._errors import UsageError
from ._pump import T, timeout_error


class Outcome(concurrent.futures.Future[T]):
  """The future result of a command or a read. It cannot be cancelled."""

  # Setting up a Future takes longer than a pipelined command, so that is put off until one of its methods runs.
  _ending: tuple[T, BaseException | None] | None = None
  _is_set_up = False

  def __init__(self, thread: threading.Thread, is_command: bool) -> None:
    self._thread, self._is_command = thread, is_command

  def __getattr__(self, name: str) -> Any:
    """Python calls this when a method of Future misses one of its attributes."""
    self._is_set_up = True
    plain = concurrent.futures.Future[T]()
    plain.set_running_or_notify_cancel()
    for attribute, value in vars(plain).items():
      vars(self).setdefault(attribute, value)  # Of two threads, the first one wins.
    self._publish()
    return object.__getattribute__(self, name)

  def done(self) -> bool:
    return self._ending is not None

  def result(self, timeout: float | None = None) -> T:
    """After Timeout the command still applies, so wait again rather than submit it again."""
    if self._ending is None:
      if threading.current_thread() is self._thread:
        raise UsageError("the machine's own thread cannot wait for a command or a read: use add_done_callback, or another thread")
      try:
        self.exception(timeout)
      except TimeoutError:
        timed_out = timeout_error(timeout)
        timed_out.in_doubt = self._is_command
        raise timed_out from None
    assert self._ending
    result, error = self._ending
    if error is not None:
      raise error
    return result

  def _finish(self, result: Any, error: BaseException | None) -> None:
    self._ending = result, error
    if self._is_set_up:
      self._publish()

  def _publish(self) -> None:
    """Pass the ending to the Future. Both _finish and the set-up call this after their own step, so the later one finds both done."""
    if self._ending:
      result, error = self._ending
      try:
        self.set_result(result) if error is None else self.set_exception(error)
      except concurrent.futures.InvalidStateError:
        pass  # The other thread was first.
