"""A pump whose waits suspend a task of asyncio.

The task itself makes each attempt, and nothing suspends it between a successful attempt and the return to the application. A cancellation can
therefore arrive only while the attempt has had no effect. The pump's thread only wakes the tasks, with one call for each poll and event loop.
"""

from __future__ import annotations

import asyncio
import collections
import contextlib
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ._errors import Timeout
from ._pump import STOP_S, Handle, Pump, T, time_left, timeout_error


def _set_all(futures: Iterable["asyncio.Future[None]"]) -> None:
  for future in futures:
    if not future.done():
      future.set_result(None)


def _has_loop() -> bool:
  try:
    asyncio.get_running_loop()
  except RuntimeError:
    return False
  return True


class LoopPump(Pump):
  """Without a running event loop, as at the interpreter's exit, its waits block."""

  def __init__(self, settings: Mapping[bytes, bytes], on_end: Callable[[], None] = lambda: None) -> None:
    self._woken: list[asyncio.Future[None]] = []
    super().__init__(settings, on_end)

  async def wait(self, handle: Handle | None, attempt: Callable[[], Any], timeout: float | None = None, cause: object = None) -> None:
    if not _has_loop():
      return self.call(handle, attempt, timeout)
    await self.repeat(lambda: self.call(handle, attempt, 0), timeout, cause)

  async def repeat(self, attempt: Callable[[], T], timeout: float | None, cause: object = None) -> T:
    """Run `attempt`, which must not wait, and again after each poll as long as it raises Timeout."""
    start = time.monotonic()
    while True:
      with self._lock:  # so that no poll comes between the attempt and the sleep
        try:
          return attempt()
        except Timeout:
          left = time_left(timeout, start)
        if left is not None and not left > 0:
          raise timeout_error(timeout)
        future = self._enlist(cause)
      await self._sleep(future, cause, left)

  def wake(self, cause: object) -> None:
    if cause in self.sleepers:
      self._woken += self.sleepers.pop(cause)

  def wake_now(self, cause: object) -> None:
    """As `wake`, but from any thread, and without waiting for a poll."""
    with self._lock:
      self.wake(cause)
      self._notify_loops()

  async def close(self) -> None:
    self.stop(not _has_loop())

    def attempt() -> None:
      if self.client:
        raise Timeout

    if _has_loop() and self._thread.is_alive():
      with contextlib.suppress(Timeout):
        await self.repeat(attempt, STOP_S)

  def _enlist(self, cause: object) -> "asyncio.Future[None]":
    future = asyncio.get_running_loop().create_future()
    self.sleepers.setdefault(cause, {})[future] = None
    return future

  async def _sleep(self, future: "asyncio.Future[None]", cause: object, timeout: float | None) -> None:
    timer = None if timeout is None else future.get_loop().call_later(timeout, _set_all, [future])
    try:
      await future
    finally:
      if timer:
        timer.cancel()
      if timer or future.cancelled():  # an idle client may not poll for a long time
        with self._lock:
          self.sleepers.get(cause, {}).pop(future, None)

  def _wake_callers(self) -> None:
    super()._wake_callers()
    self.wake(None)
    if not self.client:
      for cause in list(self.sleepers):
        self.wake(cause)
    self._notify_loops()

  def _notify_loops(self) -> None:
    by_loop = collections.defaultdict(list)
    for future in self._woken:
      by_loop[future.get_loop()].append(future)
    self._woken.clear()
    for loop, futures in by_loop.items():
      with contextlib.suppress(RuntimeError):  # the loop is closed
        loop.call_soon_threadsafe(_set_all, futures)
