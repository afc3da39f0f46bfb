"""Writes records to a whole log, and tracks what becomes of each."""

import logging
import struct
from collections.abc import Iterable, Mapping
from ctypes import byref, c_size_t, c_uint32, c_uint64, sizeof
from datetime import datetime
from typing import NamedTuple

from . import _native
from ._errors import Code, Error, NotFound, Timeout, error_of
from ._native import Data, Setting, to_bytes
from ._pump import AGAIN, Handle, Pump

Headers = Mapping[str, Data] | Iterable[tuple[str, Data]]
INTERRUPTED_FLUSH_S = 1.0


class Stored(NamedTuple):
  """The place of a record that is durable on a quorum."""

  partition: int
  offset: int


class Delivery:
  """The future result of one record."""

  __slots__ = ("_pump", "_outcome")

  def __init__(self, pump: Pump) -> None:
    self._pump = pump
    self._outcome: tuple[int, int, int, int, str] | None = None  # partition, offset, error, in doubt, reason

  def done(self) -> bool:
    return self._outcome is not None

  def result(self, timeout: float | None = None) -> Stored:
    """Wait for the record. If it failed, raise the error, whose in_doubt says whether the record may be in the log."""
    try:
      if self._outcome is None:
        self._pump.call(None, lambda: None if self._outcome else AGAIN, timeout)
    except Error:
      if self._outcome is None:  # else the client closed just after the result
        raise
    assert self._outcome
    partition, offset, code, in_doubt, reason = self._outcome
    if code:
      raise error_of(code, reason, bool(in_doubt))
    return Stored(partition, offset)


class Producer:
  """Comes from Client.producer. Records with the same key keep their order. `partitions` is the log's number of partitions."""

  def __init__(self, client: object, pump: Pump, log: str, settings: Mapping[str, Setting]) -> None:
    self.log = log
    self._client, self._pump, self._library = client, pump, pump.library  # the reference keeps the client open
    self._handle = Handle(self._library.quorate_writer_close)
    self._writer = self._handle.pointer
    self._pending: dict[int, Delivery] = {}
    self._failed, self._reason = 0, ""  # since the last resume
    self._sequence = c_uint64()
    self._results, self._result_count = (_native.Result * 1024)(), c_size_t()
    self._results[0].size = sizeof(_native.Result)
    count = c_uint32()
    try:
      pump.call(None, lambda: self._library.quorate_writer_open(pump.client, _native.to_text("log", log), _native.to_list(settings), byref(self._writer)))
      pump.call(self._handle, lambda: self._library.quorate_writer_partitions(self._writer, 0, count))
    except BaseException:
      pump.release(self._handle)
      raise
    self.partitions = count.value

  def send(self, value: Data, *, key: Data | None = None, headers: Headers | None = None, timestamp: datetime | int | None = None,
           partition: int | None = None, timeout: float | None = None) -> Delivery:
    """Queue a record, waiting only if the buffer is full. A str becomes UTF-8. After an Error, the producer has not taken the record."""
    value = to_bytes(value)
    record = _native.Record(sizeof(_native.Record), value, len(value))
    if key is not None:
      record.key = key = to_bytes(key)
      record.key_bytes = len(key)
    if headers:
      pairs = [(name.encode("utf-8", "surrogateescape"), to_bytes(data)) for name, data in (headers.items() if isinstance(headers, Mapping) else headers)]
      record.headers = (_native.Header * len(pairs))(*(_native.Header(name, len(name), data, len(data)) for name, data in pairs))
      record.header_count = len(pairs)
    if timestamp is not None:
      record.timestamp_ns = _native.to_ns(timestamp)
    if partition is not None:
      if not 0 <= partition < 1 << 32:  # ctypes would wrap it
        raise NotFound(f"log {self.log!r} has no partition {partition}: use 0 to {self.partitions - 1}")
      record.flags, record.partition = _native.RECORD_PARTITION, partition
    delivery = Delivery(self._pump)

    def attempt() -> int:
      self._pump.chores.add(self._collect)  # this also keeps the producer alive while records are pending
      code: int = self._library.quorate_writer_send(self._writer, record, 0, self._sequence)
      if not code:
        self._pending[self._sequence.value] = delivery
      return code

    self._pump.call(self._handle, attempt, timeout)
    return delivery

  def append(self, value: Data, *, key: Data | None = None, headers: Headers | None = None, timestamp: datetime | int | None = None,
             partition: int | None = None) -> Stored:
    """Send one record, and wait until it is durable."""
    return self.send(value, key=key, headers=headers, timestamp=timestamp, partition=partition).result()

  def flush(self, timeout: float | None = None) -> None:
    """Wait until every record has its result. Raise an error if a record has failed since the last resume."""
    self._pump.call(self._handle, self._flushed, timeout)

  def resume(self) -> None:
    """Accept the failures so far, and let failed partitions take records again."""

    def attempt() -> None:
      self._collect()
      self._library.quorate_writer_resume(self._writer)
      self._failed = 0

    self._pump.call(self._handle, attempt)

  def close(self, timeout: float | None = None) -> None:
    """Flush, and close in any case. Raise an error if a record has failed, or if the timeout makes it abandon one."""
    if not self._pump.is_open(self._handle):
      return
    try:
      self._pump.call(None, self._finish, timeout)
    except Timeout:
      if count := self._abandon():
        raise error_of(Code.AGAIN, self._abandoned(count), True) from None
      self._pump.call(None, self._finish)
    except KeyboardInterrupt:
      if count := self._abandon():
        logging.getLogger("quorate").warning("%s", self._abandoned(count))
      raise

  def __enter__(self) -> "Producer":
    return self

  def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
    if kind is not KeyboardInterrupt:
      return self.close()
    try:
      self.close(INTERRUPTED_FLUSH_S)
    except Error as error:
      logging.getLogger("quorate").warning("%s", error)

  def __del__(self) -> None:
    if self._failed and self._pump.is_open() and not self._handle.closed:
      logging.getLogger("quorate").warning("%d records for log %r failed, and the producer was never closed: %s", self._failed, self.log, self._reason)
    self._pump.release(self._handle)

  def _abandoned(self, count: int) -> str:
    return f"the producer of log {self.log!r} closed before {count} records had a result: read the log to see whether it has them"

  def _abandon(self) -> int:
    """Close now, unless nothing is pending. Returns how many records that abandons."""
    abandoned: list[Delivery] = []

    def attempt() -> None:
      abandoned.extend(self._pending.values())
      if abandoned:
        self._pump.release(self._handle)
        outcome = (0, 0, AGAIN, 1, self._abandoned(len(abandoned)))
        for delivery in abandoned:
          delivery._outcome = outcome
        self._pending.clear()

    self._pump.call(None, attempt)
    return len(abandoned)

  # The rest runs under the pump's lock.

  def _flushed(self) -> int:
    self._collect()
    code: int = self._library.quorate_writer_flush(self._writer, 0)
    return code

  def _finish(self) -> int | None:
    """Flush and close in one step, so that no other thread can send between the two."""
    if self._handle.closed:
      return None
    code = self._flushed()
    if code != AGAIN:
      self._pump.release(self._handle)
    return code

  def _collect(self) -> None:
    """Pass the waiting results to their deliveries. If Ctrl-C interrupts this, the next call continues."""
    count, code = self._result_count, 0
    while not self._handle.closed:
      code = 0 if count.value else self._library.quorate_writer_results(self._writer, self._results, len(self._results), 0, count)
      if code or not count.value:
        break
      reason = ""
      for _, sequence, offset, partition, error, in_doubt, _ in struct.iter_unpack(_native.RESULT_FORMAT, memoryview(self._results)[:count.value]):
        if error:
          self._reason = reason = reason or _native.reason()
          self._failed += 1
        if sequence in self._pending:
          self._pending[sequence]._outcome = (partition, offset, error, in_doubt, reason)
          del self._pending[sequence]
      count.value = 0
    if code != AGAIN:
      self._pump.chores.discard(self._collect)
