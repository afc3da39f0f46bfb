"""Writes records to a whole log, and tracks what becomes of each."""

from __future__ import annotations

import contextlib
import logging
import struct
from collections.abc import Iterable, Mapping
from ctypes import Array, byref, c_size_t, c_uint32, c_uint64, sizeof
from datetime import datetime
from typing import Any, NamedTuple, TypeVar

from . import _native
from ._errors import ConfigError, Error, NotFound, Timeout, UsageError, error_of
from ._native import Data, Setting, to_bytes
from ._pump import AGAIN, Handle, Pump, Resource, block, is_interruption

Headers = Mapping[str, Data] | Iterable[tuple[str, Data]]
Failure = tuple[int, str, bool, int]  # the arguments of error_of
AnyDelivery = TypeVar("AnyDelivery", bound="Delivery")
INTERRUPTED_FLUSH_S = 1.0
_warn = logging.getLogger("quorate").warning


class Stored(NamedTuple):
  """The place of a record that is durable on a quorum."""

  partition: int
  offset: int


class Fence(NamedTuple):
  """A fence that was taken. `epoch` grows with every change of it, and the records of earlier writers lie below `end`."""

  epoch: int
  end: int


def _fill(record: _native.Record, value: Data, *, key: Data | None = None, headers: Headers | None = None, timestamp: datetime | int | None = None) -> None:
  record.size = sizeof(_native.Record)
  record.value = value = to_bytes(value)
  record.value_bytes = len(value)
  if key is not None:
    record.key = key = to_bytes(key)
    record.key_bytes = len(key)
  if headers:
    pairs = [(name.encode("utf-8", "surrogateescape"), to_bytes(data)) for name, data in (headers.items() if isinstance(headers, Mapping) else headers)]
    record.headers = (_native.Header * len(pairs))(*(_native.Header(name, len(name), data, len(data)) for name, data in pairs))
    record.header_count = len(pairs)
  if timestamp is not None:
    record.timestamp_ns = _native.to_ns(timestamp)


class Delivery:
  """The future result of one record."""

  __slots__ = ("_pump", "_outcome")

  def __init__(self, pump: Pump) -> None:
    self._pump = pump
    self._outcome: tuple[int, int, Failure | None] | None = None  # partition, offset, failure

  def done(self) -> bool:
    return self._outcome is not None

  def result(self, timeout: float | None = None) -> Stored:
    """Wait for the record. The in_doubt of any error says whether the record may be in the log."""
    if self._outcome is None:
      block(self._wait(timeout))
    assert self._outcome
    partition, offset, failure = self._outcome
    if failure:
      raise error_of(*failure)
    return Stored(partition, offset)

  async def _wait(self, timeout: float | None) -> None:
    try:
      await self._pump.wait(None, lambda: None if self._outcome else AGAIN, timeout, self)
    except Error as error:
      if self._outcome is None:  # else the client closed just after the result
        error.in_doubt = True
        raise


class Producer(Resource):
  """Comes from Client.producer. Records with the same key keep their order."""

  def __init__(self, client: object, pump: Pump, log: str, settings: Mapping[str, Setting]) -> None:
    self.log = log
    super().__init__(client, pump, pump.library.quorate_writer_close)
    self._writer = self._handle.pointer
    self._pending: dict[int, Delivery] = {}
    self._sequence = 0  # of the next record
    self._failure: Failure | None = None  # since the last resume
    self._closing = False
    self._results = (_native.Result * 1024)()
    self._results[0].size = sizeof(_native.Result)
    self._partitions = c_uint32()
    pump.call(None, lambda: self._library.quorate_writer_open(pump.client, _native.to_text("log", log), _native.to_list(settings), byref(self._writer)))

  @property
  def partitions(self) -> int:
    """How many partitions the producer uses. That follows a growing log, unless the producer has used a fence or an expected offset."""
    with contextlib.suppress(Error):  # a closed or failed producer keeps its last count
      self._pump.call(self._handle, self._count_partitions)
    return self._partitions.value

  def send(self, value: Data, *, key: Data | None = None, headers: Headers | None = None, timestamp: datetime | int | None = None,
           partition: int | None = None, timeout: float | None = None) -> Delivery:
    """Queue a record, waiting only if the buffer is full. A str becomes UTF-8. After an Error, the producer has not taken the record."""
    return self._send(self._to_record(value, key, headers, timestamp, partition), 1, timeout, Delivery)

  def send_at(self, offset: int, records: Iterable[Data | Mapping[str, Any]], *, partition: int | None = None, timeout: float | None = None) -> Delivery:
    """Queue records that the log stores all from `offset` on, or not at all: then the delivery raises Conflict.

    A record is a value, or a dict with `value` and any of `key`, `headers` and `timestamp`. A log with several partitions needs `partition`.
    """
    batch = self._to_batch(offset, records, partition)
    return self._send(batch, len(batch), timeout, Delivery)

  def fence(self, partition: int = 0, timeout: float | None = None) -> Fence:
    """Take the partition's fence. All other writers then get Fenced, until one of them takes or lifts the fence."""
    epoch, end, number = c_uint64(), c_uint64(), self._checked(partition)
    self._pump.call(self._handle, lambda: self._library.quorate_writer_fence(self._writer, number, 0, epoch, end), timeout)
    return Fence(epoch.value, end.value)

  def lift_fence(self, partition: int = 0, timeout: float | None = None) -> None:
    """Lift the partition's fence, whoever holds it."""
    number = self._checked(partition)
    self._pump.call(self._handle, lambda: self._library.quorate_writer_lift_fence(self._writer, number, 0), timeout)

  def append(self, value: Data, *, key: Data | None = None, headers: Headers | None = None, timestamp: datetime | int | None = None,
             partition: int | None = None) -> Stored:
    """Send one record, and wait until it is durable."""
    return self.send(value, key=key, headers=headers, timestamp=timestamp, partition=partition).result()

  def flush(self, timeout: float | None = None) -> None:
    """Wait until every record sent so far has its result. Raise an error if a record has failed since the last resume."""
    block(self._flush(timeout))

  def resume(self) -> None:
    """Accept the failures so far, and let failed partitions take records again."""

    def attempt() -> None:
      self._library.quorate_writer_resume(self._writer)
      self._failure = None

    self._pump.call(self._handle, attempt)

  def close(self, timeout: float | None = None) -> None:
    """Refuse further records, flush, and close. Raise an error if a record has failed, or if the timeout makes it abandon one."""
    block(self._close(timeout))

  def __del__(self) -> None:
    if self._failure and self._pump.is_open(self._handle):
      _warn("records for log %r failed, and the producer was never closed: %s", self.log, self._failure[1])
    self._pump.release(self._handle)

  async def _open(self) -> None:
    try:
      await self._pump.wait(self._handle, self._count_partitions)
    except BaseException:
      self._pump.release(self._handle)
      raise

  async def _flush(self, timeout: float | None) -> None:
    await self._wait(self._handle, timeout)
    if failure := self._failure:
      raise error_of(*failure)

  async def _close(self, timeout: float | None = None) -> None:
    if not self._pump.is_open(self._handle):
      return
    self._closing = True
    try:
      with contextlib.suppress(Timeout):
        await self._wait(None, timeout)
      self._pump.call(None, self._release)
    except UsageError:
      if not self._handle.closed:  # else another thread closed the producer, and then the client
        raise
    except BaseException as error:
      if is_interruption(type(error)):
        with contextlib.suppress(UsageError):  # as above
          self._pump.call(None, self._release)
        if self._failure:
          _warn("%s", self._failure[1])
      raise
    if self._failure:
      raise error_of(*self._failure)

  async def _close_beside(self, kind: type[BaseException] | None, *_: object) -> None:
    if not is_interruption(kind):
      return await self._close(None)
    try:
      await self._close(INTERRUPTED_FLUSH_S)
    except Error as error:
      _warn("%s", error)

  def _to_record(self, value: Data, key: Data | None, headers: Headers | None, timestamp: datetime | int | None, partition: int | None) -> _native.Record:
    record = _native.Record()
    _fill(record, value, key=key, headers=headers, timestamp=timestamp)
    if partition is not None:
      record.flags, record.partition = _native.RECORD_PARTITION, self._checked(partition)
    return record

  def _to_batch(self, offset: int, records: Iterable[Data | Mapping[str, Any]], partition: int | None) -> "Array[_native.Record]":
    if isinstance(records, (str, bytes, bytearray, memoryview, Mapping)) or not (listed := list(records)):
      raise ConfigError("records must be a list of at least one record")
    batch = (_native.Record * len(listed))()
    for record, given in zip(batch, listed):
      _fill(record, **(given if isinstance(given, Mapping) else {"value": given}))
    batch[0].flags, batch[0].offset = _native.RECORD_OFFSET, _native.to_unsigned("offset", offset, 63)
    if partition is not None:
      batch[0].flags, batch[0].partition = _native.RECORD_OFFSET | _native.RECORD_PARTITION, self._checked(partition)
    return batch

  def _checked(self, partition: int) -> int:
    if not 0 <= partition < 1 << 32:  # ctypes would wrap it
      raise NotFound(f"log {self.log!r} has no partition {partition}: use 0 to {self.partitions - 1}")
    return partition

  def _send(self, records: object, count: int, timeout: float | None, kind: type[AnyDelivery]) -> AnyDelivery:
    """The library takes all these records or none. They share the first one's fate, so its delivery stands for all."""
    deliveries = [kind(self._pump) for _ in range(count)]

    def attempt() -> object:
      if self._closing:
        raise UsageError("the producer is closed: open a new one")
      self._pump.chores.add(self._collect)  # this also keeps the producer alive while records are pending
      taken, numbered = c_size_t(), dict(enumerate(deliveries, self._sequence))
      try:
        return self._library.quorate_writer_send_many(self._writer, records, count, 0, taken)
      finally:  # Ctrl-C may arrive just after the library took the records, and after any other call: so there is none here
        if taken.value:
          self._sequence += count
          self._pending |= numbered

    self._pump.call(self._handle, attempt, timeout)
    return deliveries[0]

  async def _wait(self, handle: Handle | None, timeout: float | None) -> None:
    """Not quorate_writer_flush, which never finishes while other threads send."""
    earlier: list[Delivery] = []

    def attempt() -> int:
      while earlier and earlier[-1].done():
        earlier.pop()
      return AGAIN if earlier else 0

    self._pump.call(handle, lambda: earlier.extend(self._pending.values()))
    await self._pump.wait(None, attempt, timeout)

  # The rest runs under the pump's lock.

  def _count_partitions(self) -> object:
    return self._library.quorate_writer_partitions(self._writer, 0, self._partitions)

  def _release(self) -> None:
    if count := len(self._pending):
      self._failure = (AGAIN, f"the producer of log {self.log!r} closed before {count} records had a result: read the log to see whether it has them", True, 0)
    for delivery in self._pending.values():
      delivery._outcome = (0, 0, self._failure)
      self._pump.wake(delivery)
    self._pending.clear()
    self._pump.release(self._handle)

  def _collect(self) -> None:
    """Pass the results to their deliveries. The pump's thread runs this after each poll, so Ctrl-C cannot interrupt it."""
    count = c_size_t()
    while self._pending and not self._library.quorate_writer_results(self._writer, self._results, len(self._results), 0, count) and count.value:
      reason = ""
      for _, sequence, offset, partition, error, in_doubt, _ in struct.iter_unpack(_native.RESULT_FORMAT, memoryview(self._results)[:count.value]):
        failure = None
        if error:
          reason = reason or _native.reason()
          failure = (error, reason, bool(in_doubt), offset)
          if in_doubt or not self._failure:
            self._failure = failure
        delivery = self._pending.pop(sequence)
        delivery._outcome = (partition, offset, failure)
        self._pump.wake(delivery)
    if not self._pending:
      self._pump.chores.discard(self._collect)
