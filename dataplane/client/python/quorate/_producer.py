"""Writes records to a whole log, and tracks what becomes of each."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Iterable, Mapping
from ctypes import byref, c_uint32, c_uint64
from datetime import datetime
from typing import Any, NamedTuple

from . import _native
from ._errors import ConfigError, Error, NotFound, Timeout, UsageError, error_of
from ._native import Data, Headers, Setting, to_fields
from ._pump import AGAIN, Handle, Pump, Resource, block, is_interruption

Failure = tuple[int, str, bool, int]  # the arguments of error_of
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


class Delivery:
  """The future result of one record."""

  __slots__ = ("_pump", "_outcome")

  # The producer sets these, which is faster than a constructor.
  _pump: Pump
  _outcome: tuple[int, int, Failure | None] | None  # partition, offset, failure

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

  _failure: Failure | None = None  # since the last resume

  def __init__(self, client: object, pump: Pump, log: str, settings: Mapping[str, Setting]) -> None:
    self.log = log
    super().__init__(client, pump, pump.library.quorate_writer_close)
    self._writer = self._handle.pointer
    self._pending: dict[int, Delivery] = {}
    self._closing = False
    self._delivery_class, self._send_records = Delivery, pump.calls.send_records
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
    pump, delivery, rest = self._pump, self._delivery_class(), None
    delivery._pump, delivery._outcome = pump, None
    if not (type(value) is bytes and (key is None or type(key) is bytes) and headers is None and timestamp is None and partition is None):
      value, key, rest = to_fields(value, key, headers, timestamp, -1 if partition is None else self._checked(partition))
    try:  # This is a short form of Pump.call, which only the first record of a burst, a wait or an error needs.
      pump._lock.acquire()
      if self._pending and not (self._closing or pump._failure or pump._stopping or pump._in_call):
        if not self._send_records(self._writer.value, self._pending, None, delivery, value, key, rest):
          return delivery
    finally:
      try:
        pump._lock.release()
      except RuntimeError:
        pass
    return self._send(None, [delivery, value, key, rest], timeout)

  def send_at(self, offset: int, records: Iterable[Data | Mapping[str, Any]], *, partition: int | None = None, timeout: float | None = None) -> Delivery:
    """Queue records that the log stores all from `offset` on, or not at all: then the delivery raises Conflict.

    A record is a value, or a dict with `value` and any of `key`, `headers` and `timestamp`. A log with several partitions needs `partition`.
    """
    return self._send(_native.to_unsigned("offset", offset, 63), self._to_sends(records, partition), timeout)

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
    self._pump.check_reentry()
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

  def _to_sends(self, records: Iterable[Data | Mapping[str, Any]], partition: int | None) -> list[Any]:
    """A new delivery and the fields of each record, as Calls.send_records takes them."""
    if isinstance(records, (str, bytes, bytearray, memoryview, Mapping)) or not (listed := list(records)):
      raise ConfigError("records must be a list of at least one record")
    number, sends = -1 if partition is None else self._checked(partition), list[Any]()
    for given in listed:
      delivery = self._delivery_class()
      delivery._pump, delivery._outcome = self._pump, None
      sends += delivery, *(to_fields(**given, partition=number) if isinstance(given, Mapping) else to_fields(given, partition=number))
    return sends

  def _checked(self, partition: int) -> int:
    if not 0 <= (number := _native.to_int("partition", partition)) < 1 << 32:  # the library's number would wrap
      raise NotFound(f"log {self.log!r} has no partition {number}: use 0 to {self.partitions - 1}")
    return number

  def _send(self, offset: int | None, sends: list[Any], timeout: float | None) -> Delivery:
    """The library takes all these records or none. They share the first one's fate, so its delivery stands for all."""

    def attempt() -> int:
      self._pump.check_process()
      if self._closing:
        raise UsageError("the producer is closed: open a new one")
      self._pump.chores.add(self._collect)  # this also keeps the producer alive while records are pending
      return self._send_records(self._writer.value, self._pending, offset, *sends)

    self._pump.call(self._handle, attempt, timeout, len(self._pending))
    first: Delivery = sends[0]
    return first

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
      records = "1 record" if count == 1 else f"{count} records"
      self._failure = (AGAIN, f"the producer of log {self.log!r} closed before {records} had a result: read the log to see what it has stored", True, 0)
    for delivery in self._pending.values():
      delivery._outcome = (0, 0, self._failure)
      self._pump.wake(delivery)
    self._pending.clear()
    self._pump.release(self._handle)

  def _collect(self) -> None:
    """Pass the results to their deliveries. The pump's thread runs this after each poll, so Ctrl-C cannot interrupt it."""
    noted: list[Any] = []
    if self._pending:
      self._pump.calls.collect(self._writer.value, self._pending, "_outcome", self._pump.sleepers, noted)
    for delivery in noted:
      if (failure := delivery._outcome[2]) and (failure[2] or not self._failure):
        self._failure = failure
      self._pump.wake(delivery)
    if not self._pending:
      self._pump.chores.discard(self._collect)
