"""A candidate or an observer of a log's election. The client's thread renews the lease."""

from __future__ import annotations

import contextlib
from collections.abc import Mapping
from ctypes import byref, c_uint64, sizeof
from typing import NamedTuple

from . import _native
from ._errors import Error, Timeout
from ._native import Setting
from ._producer import Fence
from ._pump import Pump, Resource, block

RESIGN_S = 1.0  # then the lease expires by itself


class Holder(NamedTuple):
  name: str
  epoch: int
  lease: float  # in seconds


class Election(Resource):
  """Comes from Client.election. Closing it resigns."""

  def __init__(self, client: object, pump: Pump, log: str, settings: Mapping[str, Setting]) -> None:
    self.log = log
    super().__init__(client, pump, pump.library.quorate_election_close)
    self._election = self._handle.pointer
    pump.call(None, lambda: self._library.quorate_election_open(pump.client, _native.to_text("log", log), _native.to_list(settings), byref(self._election)))

  def campaign(self, timeout: float | None = None) -> Fence:
    """Wait until this candidate holds the lease. Any exception, also Timeout, ends the campaign."""
    return block(self._campaign(timeout))

  @property
  def left(self) -> float:
    """For how many seconds this candidate still holds the lease; 0 if it does not."""
    left_ns = [0]
    with contextlib.suppress(Error):  # a closed or failed client renews nothing
      self._pump.call(self._handle, lambda: left_ns.append(self._library.quorate_election_left_ns(self._election)))
    return left_ns[-1] / 1e9

  def await_loss(self, timeout: float | None = None) -> bool:
    """Wait until this candidate does not hold the lease. Return False if it still does after the timeout."""
    return block(self._await_loss(timeout))

  def resign(self, timeout: float | None = None) -> None:
    """Give up the lease or the campaign at once, and wait until another candidate can win. Stop your work first."""
    self._pump.call(self._handle, self._try_resign, timeout)

  def observe(self, timeout: float | None = None) -> Holder | None:
    """The first call returns the present holder, or None without one. Each later call waits for a change."""
    raw, holders = _native.Holder(sizeof(_native.Holder)), []

    def attempt() -> int:
      code: int = self._library.quorate_election_observe(self._election, 0, raw)
      if not code and raw.epoch:
        holders.append(Holder(raw.name.decode(), raw.epoch, raw.lease_ms / 1000))
      return code

    self._pump.call(self._handle, attempt, timeout)
    return holders[0] if holders else None

  def close(self) -> None:
    block(self._close())

  async def _campaign(self, timeout: float | None) -> Fence:
    epoch, end = c_uint64(), c_uint64()
    try:
      await self._pump.wait(self._handle, lambda: self._library.quorate_election_campaign(self._election, 0, epoch, end), timeout)
      return Fence(epoch.value, end.value)
    except BaseException:
      with contextlib.suppress(Error):  # or the client's thread would win a lease that nobody uses
        self.resign(0)
      raise

  async def _await_loss(self, timeout: float | None) -> bool:
    try:
      await self._pump.wait(self._handle, lambda: self._library.quorate_election_await_loss(self._election, 0), timeout)
    except Timeout:
      return False
    except Error:  # as in `left`
      pass
    return True

  async def _close(self) -> None:
    try:
      with contextlib.suppress(Error):
        await self._pump.wait(self._handle, self._try_resign, RESIGN_S)
    finally:
      self._pump.release(self._handle)

  def _try_resign(self) -> object:
    return self._library.quorate_election_resign(self._election, 0)
