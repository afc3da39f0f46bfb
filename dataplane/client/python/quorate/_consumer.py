"""Reads records from a whole log, and tracks how far the application has come."""

from __future__ import annotations

import copy
import operator
from collections.abc import Iterator, Mapping
from ctypes import byref, sizeof
from datetime import datetime, timedelta
from typing import NamedTuple

from . import _native
from ._errors import Code, Timeout
from ._native import Setting
from ._pump import Pump, Resource

BATCH_RECORDS = 512


class Record(NamedTuple):
  value: bytes
  key: bytes | None
  headers: tuple[tuple[str, bytes], ...]
  partition: int
  offset: int
  timestamp_ns: int  # 0: the producer set none
  append_time_ns: int
  opaque_count: int  # not 0: the value is a producer's verbatim batch, which takes this many offsets

  @property
  def timestamp(self) -> datetime | None:
    """The producer's time, in UTC."""
    return _to_datetime(self.timestamp_ns)

  @property
  def append_time(self) -> datetime | None:
    """The cluster's time, in UTC."""
    return _to_datetime(self.append_time_ns)


class _Offsets(NamedTuple):
  next: int  # the offset of the next record that the application will get: resume here
  start: int  # the first kept offset
  end: int  # one past the last committed record
  skipped: int  # records that retention deleted before the consumer could read them


class Position(_Offsets):
  """Where a consumer stands in one partition. `log_id` is not an item of the tuple, so programs may unpack four items."""

  log_id = 0  # of the log that the offsets belong to; 0: any


def _to_datetime(ns: int) -> datetime | None:
  return _native.EPOCH + timedelta(microseconds=ns // 1000) if ns else None


class Consumer(Resource):
  """Comes from Client.consumer, and is an iterator of records. Threads that share it each get different records."""

  _read_ahead = BATCH_RECORDS  # of the iterator

  def __init__(self, client: object, pump: Pump, log: str, settings: Mapping[str, Setting]) -> None:
    self.log = log
    self.log_id = 0  # a new log of the same name has another id
    super().__init__(client, pump, pump.library.quorate_consumer_close)
    self._consumer = self._handle.pointer
    self._ready: Iterator[Record] = iter([])  # `for` and `*` take from it without a call, after which Ctrl-C could drop what they took
    self._batch: list[Record] = []  # what _ready iterates over
    self._fetched: list[Record] = []  # They have left the library, and are not in _ready yet.
    self._notices: list[tuple[int, int, int]] = []  # of a member
    self._ended = False
    try:
      pump.call(None, lambda: self._library.quorate_consumer_open(pump.client, _native.to_text("log", log), _native.to_list(settings), byref(self._consumer)))
    except BaseException:
      pump.release(self._handle)
      raise

  def __iter__(self) -> "Consumer":
    return self

  def __next__(self) -> Record:
    while True:
      if not (self._pump._stopping or self._handle.closed):
        for record in self._ready:
          return record
        if self._ended:
          raise StopIteration
      self._await_records(self._read_ahead, None)

  def poll(self, timeout: float | None = None) -> list[Record]:
    """Wait for records, and return those that have arrived. The list is empty after the timeout, and at the end: see `done`."""
    self._await_records(BATCH_RECORDS, timeout)
    return [*self._ready]

  @property
  def done(self) -> bool:
    """The consumer has reported its end. One that follows never does."""
    return self._ended

  def positions(self) -> dict[int, Position]:
    """By partition. Pass the result as `offsets` to resume. This works even after an error has ended the consumer."""
    positions: dict[int, Position] = {}

    def attempt() -> None:
      self._offer()
      waiting = {record.partition: record.offset for record in reversed([*copy.copy(self._ready)])}
      raw = _native.Position(sizeof(_native.Position))
      for index in range(self._library.quorate_consumer_partitions(self._consumer)):
        _native.check(self._library.quorate_consumer_position(self._consumer, index, raw))
        if raw.error != Code.NOT_FOUND:  # else another member of the group holds it
          positions[raw.partition] = Position(waiting.get(raw.partition, raw.next), raw.start, raw.end, raw.skipped)
          positions[raw.partition].log_id = self.log_id

    self._pump.call(self._handle, attempt)
    return positions

  def close(self) -> None:
    """A thread that waits for a record gets a UsageError."""
    self._pump.release(self._handle)

  async def _open(self) -> None:
    try:
      await self._pump.wait(self._handle, self._check_ready)
      self._pump.call(self._handle, self._identify)
    except BaseException:
      self._drop()
      raise

  def _await_records(self, most: int, timeout: float | None) -> None:
    try:
      self._pump.call(self._handle, lambda: self._fill(most), timeout)
    except Timeout:
      pass

  # The rest runs under the pump's lock.

  def _check_ready(self) -> int:
    code: int = self._library.quorate_consumer_ready(self._consumer, 0)
    return code

  def _identify(self) -> None:
    self.log_id = self._library.quorate_consumer_log_id(self._consumer)

  def _fill(self, most: int) -> int:
    if not operator.length_hint(self._ready) and not self._fetched:
      try:
        if code := self._pump.calls.fetch(self._consumer.value, most, Record, self._fetched, self._notices):
          return code
      except (MemoryError, SystemError):
        self._pump.release(self._handle)  # Otherwise the next call would skip records.
        raise
      self._ended = not self._fetched and not self._notices
    self._offer()
    return 0

  def _offer(self) -> None:
    """Make the fetched records ready. If Ctrl-C comes first, they stay fetched until the next call."""
    if self._fetched:
      self._batch, self._ready, self._fetched = self._fetched, iter(self._fetched), []
