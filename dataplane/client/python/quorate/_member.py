"""A consumer that is a member of a group.

The library always commits explicitly here, because only this module knows which records the application has got and finished. The iterator
takes one record at a time from the library, so a handover waits for one record, and no record of a lost partition stays in a buffer.
"""

from __future__ import annotations

import contextlib
import logging
import operator
import time
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from . import _native
from ._consumer import Consumer, Record
from ._errors import Error, Fenced, UsageError
from ._native import Setting
from ._pump import AGAIN, Pump, block, is_interruption, time_left

INTERRUPTED_LEAVE_S = 1.0


class Notice(NamedTuple):
  """A change of a member's partitions."""

  kind: str  # "gained"; "revoked": the member hands it over after the callback; "lost": it is gone without a handover
  partition: int
  offset: int  # where the member reads from if it has gained the partition, or else how far it had read


class Member(Consumer):
  """Comes from Client.consumer with `group`. With automatic commits, asking for more records marks the earlier ones as processed."""

  _read_ahead = 1

  def __init__(self, client: object, pump: Pump, log: str, settings: Mapping[str, Setting], on_notice: Callable[[Notice], object] | None) -> None:
    self._is_automatic = settings.get("commit") in (None, "auto")
    self._starts_at_end = settings.get("from") == "end"
    self._on_notice = on_notice
    commit = "explicit" if self._is_automatic else settings["commit"]
    super().__init__(client, pump, log, {**settings, "commit": commit, "notices": bool(on_notice)})

  def mark(self, record: Record) -> None:
    """Mark this record, and all before it in its partition, for the next commit. Raise Fenced if the member no longer holds the partition."""
    self._pump.call(self._handle, lambda: self._mark(record))

  def commit(self, timeout: float | None = None) -> None:
    """Wait until the marks are durable. With automatic commits, first mark every record that the application has got.

    Raise Fenced if the member has lost a partition with uncommitted records since the last call. The member remains usable.
    """
    block(self._commit(timeout))

  def close(self, timeout: float | None = None) -> None:
    """Commit the marks, and leave the group. This marks nothing, because it may follow a failure to process the last record."""
    block(self._close(timeout))

  def __exit__(self, kind: Any = None, *_: object) -> None:
    block(self._exit(kind))

  def _drop(self) -> None:
    if self._pump.is_open(self._handle):
      self._pump.add_chore(self._leave)  # this keeps the member alive until it has left

  async def _commit(self, timeout: float | None) -> None:
    self._pump.call(self._handle, self._mark_taken)
    await self._pump.wait(self._handle, lambda: self._library.quorate_consumer_commit(self._consumer, 0), timeout)

  async def _close(self, timeout: float | None = None) -> None:
    self._pump.check_reentry()
    try:
      with contextlib.suppress(Fenced):  # the next member has those records
        await self._pump.wait(self._handle, lambda: self._library.quorate_consumer_leave(self._consumer, 0), timeout)
    except UsageError:
      if self._pump.is_open(self._handle):
        raise
    finally:
      self._pump.release(self._handle)

  async def _exit(self, kind: type[BaseException] | None) -> None:
    if kind is None and self._pump.is_open(self._handle):
      self._pump.call(self._handle, self._mark_taken)
    await self._close_beside(kind)

  async def _close_beside(self, kind: type[BaseException] | None, *_: object) -> None:
    """Close without hiding an exception of this kind, which ends a `with` block."""
    try:
      await self._close(INTERRUPTED_LEAVE_S if is_interruption(kind) else None)
    except Error as error:
      if kind is None:
        raise
      logging.getLogger("quorate").warning("the group may get the last records of log %r again: %s", self.log, error)

  def _await_records(self, most: int, timeout: float | None) -> None:
    if not self._on_notice:
      return Consumer._await_records(self, most, timeout)
    start = time.monotonic()
    while True:
      while notice := self._next_notice():
        self._on_notice(notice)  # without the lock, so that it can mark and commit
      super()._await_records(most, time_left(timeout, start))
      if not self._notices:
        return

  def _next_notice(self) -> Notice | None:
    with contextlib.suppress(IndexError):
      flags, partition, offset = self._notices.pop(0)
      return Notice(_native.NOTICES[flags], partition, offset)
    return None

  # The rest runs under the pump's lock.

  def _check_ready(self) -> int:
    """A whole share may take a lease to arrive. Only a start at the end must wait for it, so that it misses no later record."""
    code = super()._check_ready()
    return 0 if code == AGAIN and not self._starts_at_end and self._library.quorate_consumer_partitions(self._consumer) else code

  def _mark(self, record: Record) -> int:
    return self._pump.calls.mark(self._consumer.value, record.partition, record.offset + (record.opaque_count or 1))

  def _mark_taken(self) -> None:
    if self._is_automatic and (count := len(self._batch) - operator.length_hint(self._ready)):
      taken = self._batch[:count]
      for record in taken if count == 1 else {record.partition: record for record in taken}.values():
        self._mark(record)  # it fails for a lost partition, which commit and a notice report
      self._batch = self._batch[count:]

  def _join(self, transactor: object) -> int:
    """Add the offsets to the transactor's transaction. An abort makes the library return records again, even after the end."""
    if self._handle.closed or self._is_automatic:
      raise UsageError('a transaction needs an open member with commit="explicit"')
    self._offer()
    if operator.length_hint(self._ready):
      raise UsageError("an interrupted call has left records in the member: take them with poll, and process them too")
    self._ended = False
    code: int = self._library.quorate_transaction_consume(transactor, self._consumer)
    return code

  def _fill(self, most: int) -> int:
    self._mark_taken()
    return 0 if self._notices else Consumer._fill(self, most)  # super() would take a tenth of the time

  def _leave(self) -> None:
    if self._handle.closed or self._library.quorate_consumer_leave(self._consumer, 0) != AGAIN:
      self._pump.chores.discard(self._leave)
      self._pump.release(self._handle)
