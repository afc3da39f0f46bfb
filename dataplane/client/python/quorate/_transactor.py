"""Transactions, which append to any partitions of any logs together or not at all.

Every commit ends its transaction. Only an answer of the library counts as a result: if anything else ends the wait, the transaction is in doubt.
"""

from __future__ import annotations

import contextlib
import enum
import logging
import weakref
from collections.abc import Callable, Mapping
from ctypes import byref, create_string_buffer, sizeof
from datetime import datetime
from typing import Any, NamedTuple

from . import _native
from ._errors import Code, Error, UsageError, doubt_of, error_of
from ._member import Member
from ._native import Data, Headers, Setting, to_text, to_unsigned
from ._postgres import Database
from ._pump import AGAIN, Pump, Resource, block

SETTLE_S = 1.0
_warn = logging.getLogger("quorate").warning


class State(enum.IntEnum):
  OPEN = 0  # the transaction may still add records
  PREPARED = 1  # its commit has begun
  COMMITTED = 2
  ABORTED = 3
  FORGOTTEN = 4  # the cluster no longer knows whether it committed


def _known(offset: int) -> int | None:
  return None if offset == 2**64 - 1 else offset


class Part(NamedTuple):
  """What a committed transaction has appended to one partition."""

  log: str
  partition: int
  offset: int | None  # of the first record, or None if its acknowledgement was lost; those of other writers may lie between the rest
  records: int  # 0: the partition only had a condition, a name or a group's offset


class Undecided(NamedTuple):
  """The part of an undecided transaction in one partition."""

  id: str
  name: str  # of its transactor, if this partition keeps the name
  log: str
  partition: int
  state: State
  offset: int | None  # readers wait here; None: the part has no records
  end: int  # of the partition
  age: float  # in seconds

  @classmethod
  def _copy(cls, raw: _native.Undecided) -> "Undecided":
    return cls(raw.id.decode(), raw.name.decode(errors="replace"), raw.log.decode(errors="replace"), raw.partition, State(raw.state),
               _known(raw.offset), raw.end, raw.age_ns / 1e9)


class Transactor(Resource):
  """Comes from Client.transactor, and runs one transaction at a time. Give each thread its own."""

  def __init__(self, client: object, pump: Pump, settings: Mapping[str, Setting]) -> None:
    super().__init__(client, pump, pump.library.quorate_transactor_close)
    self._running: weakref.WeakSet[Transaction] = weakref.WeakSet()  # at most one
    self._enlisting: Transaction | None = None  # a dropped transaction must not leave its statements to the next one
    pump.call(None, lambda: self._library.quorate_transactor_open(pump.client, _native.to_list(settings), byref(self._handle.pointer)))

  def transaction(self, timeout: float | None = None) -> "Transaction":
    """Begin a transaction. Only the first call of a named transactor waits, until it has the name."""
    transaction = Transaction(self)

    def attempt() -> object:
      if self._running:
        raise UsageError("a transaction is under way: commit or abort it first, or use another transactor")
      self._library.quorate_transaction_abort(self._handle.pointer)  # the application may have dropped its last transaction
      if not (code := self._library.quorate_transaction_begin(self._handle.pointer, 0)):
        self._running.add(transaction)
      return code

    self._pump.call(self._handle, attempt, timeout)
    return transaction

  def close(self) -> None:
    """Abort an open transaction, and wait up to a second until all partitions know the outcomes. The nodes finish the rest."""
    block(self._close())

  async def _close(self) -> None:
    try:
      for transaction in list(self._running):
        transaction.abort()
      with contextlib.suppress(Error):
        await self._pump.wait(self._handle, lambda: self._library.quorate_transactor_settle(self._handle.pointer, 0), SETTLE_S)
    finally:
      self._pump.release(self._handle)


class Transaction:
  """Comes from Transactor.transaction. A `with` block commits it, or aborts it after an exception.

  An error from the library, other than Timeout, aborts the transaction, and the commit raises that error again.
  """

  def __init__(self, transactor: Transactor) -> None:
    self.parts: list[Part] = []  # after the commit, in the order of first use
    self._transactor, self._pump, self._library, self._handle = transactor, transactor._pump, transactor._library, transactor._handle
    self._id = create_string_buffer(_native.TRANSACTION_ID_BYTES)
    self._is_open = True  # until a commit or an abort begins
    self._result: int | None = None  # the library's latest answer to the commit
    self._database: Database | None = None

  def send(self, log: str, value: Data, *, key: Data | None = None, headers: Headers | None = None, timestamp: datetime | int | None = None,
           partition: int | None = None, timeout: float | None = None) -> None:
    """Add a record. Without a key or a partition, all records of this transaction for the log share one partition."""
    record = _native.to_fields(value, key, headers, timestamp, -1 if partition is None else to_unsigned("partition", partition, 32))
    self._call(lambda pointer, name: self._pump.calls.transaction_send(pointer.value, name, *record), timeout, to_text("log", log))

  def expect(self, log: str, partition: int, offset: int, timeout: float | None = None) -> None:
    """Commit only if the partition ends at `offset`, or else raise Conflict. Call this before the partition's first record."""
    arguments = to_text("log", log), to_unsigned("partition", partition, 32), to_unsigned("offset", offset, 63)
    self._call(self._library.quorate_transaction_expect, timeout, *arguments, 0)

  def hold_fence(self, log: str, partition: int, epoch: int, timeout: float | None = None) -> None:
    """Commit only if `epoch`, from `Producer.fence().epoch`, still holds the fence, or else raise Fenced. Call this before the partition's first record."""
    arguments = to_text("log", log), to_unsigned("partition", partition, 32), to_unsigned("epoch", epoch, 64)
    self._call(self._library.quorate_transaction_hold_fence, timeout, *arguments, 0)

  def consume(self, member: Member) -> None:
    """Commit the group's offsets too, for all records that the member has returned. After an abort, the member returns them again.

    Call this first, so that it precedes any failure. The member needs commit="explicit". Take no more records until the transaction has ended.
    """
    if not isinstance(member, Member) or member._pump is not self._pump:
      raise UsageError("a transaction needs a consumer that has a group, and that belongs to the transactor's client")
    self._call(member._join, None)

  def enlist(self, connection: Any) -> None:
    """Commit the open transaction of a DB-API connection to PostgreSQL together with this one. Do not commit or roll back the connection yourself."""
    database = Database(connection, self._pump.cluster)
    if database.is_autocommit() or self._database or not self._is_open:
      raise UsageError("an open transaction can enlist one connection, whose autocommit is off")
    self._database, self._transactor._enlisting = database, self
    database.begin()

  def flush(self, timeout: float | None = None) -> None:
    """Stream the records so far, and wait until they are durable. Readers of their partitions then wait for the outcome."""
    self._call(self._library.quorate_transaction_flush, timeout, 0)

  def id(self, timeout: float | None = None) -> str:
    """The id, for Client.outcome. The transaction needs a record or a condition first."""
    if not self._id.value:
      self._call(self._library.quorate_transaction_id, timeout, 0, self._id)
    return self._id.value.decode()

  def commit(self, timeout: float | None = None) -> list[Part]:
    """End the transaction, and return its parts. After InDoubt or KeyboardInterrupt it may be committed; after any other error it is aborted."""
    return block(self._commit(timeout))

  def abort(self) -> None:
    """End the transaction without its records. This does nothing once a commit has begun."""
    if self._claim():
      self._end()

  def __enter__(self) -> "Transaction":
    return self

  def __exit__(self, kind: object, *_: object) -> None:
    block(self._exit(kind))

  async def _exit(self, kind: object) -> None:
    if kind is not None:
      self.abort()
    elif self._is_open or not self._pump.is_open(self._handle) and self._result is None:  # an abort by close must not look like a commit
      await self._commit(None)

  async def _commit(self, timeout: float | None) -> list[Part]:
    if not self._claim():
      raise UsageError("the transaction has ended, or its transactor is closed: begin a new one")
    try:
      if self._database:
        self._prepare(self._database, timeout)
      await self._decide(timeout)
    finally:
      self._end()
    return self.parts

  def _call(self, function: Callable[..., int], timeout: float | None, *arguments: object) -> None:
    def attempt() -> int:
      if not self._is_open:
        raise UsageError("the transaction has ended: begin a new one")
      return function(self._handle.pointer, *arguments)

    self._pump.call(self._handle, attempt, timeout)

  def _claim(self) -> bool:
    """True for the one call that ends the transaction."""
    was_open, self._is_open = self._is_open, False
    return was_open

  def _prepare(self, database: Database, timeout: float | None) -> None:
    self._pump.call(self._handle, lambda: self._library.quorate_transaction_id(self._handle.pointer, 0, self._id), timeout)
    if not database.prepare(self.id()):
      raise error_of(Code.ABORTED, "the database has rolled back, because a statement failed or a sweep came first: run the transaction again")

  async def _decide(self, timeout: float | None) -> None:
    try:
      await self._pump.wait(self._handle, self._try_commit, timeout)
    except BaseException as error:
      if self._result not in (Code.OK, AGAIN, Code.IN_DOUBT) and isinstance(error, Error):
        raise
      self._result = Code.IN_DOUBT
      self._stop()
      doubt = doubt_of(self._id.value.decode(), "may or may not be committed: ask for its outcome")
      if isinstance(error, Error):
        raise doubt from error
      _warn("%s", doubt)
      raise

  def _stop(self) -> None:
    def attempt() -> None:
      self._library.quorate_transaction_abort(self._handle.pointer)
      self._library.quorate_transaction_id(self._handle.pointer, 0, self._id)

    with contextlib.suppress(Error):  # closing the transactor stops the transaction too
      self._pump.call(self._handle, attempt)

  def _end(self) -> None:
    is_finished = False
    try:
      self._stop()
      is_finished = self._result not in (AGAIN, Code.IN_DOUBT) and (not self._database or self._finish(self._database))
    finally:
      if not is_finished:  # somebody will ask for the outcome
        with contextlib.suppress(Error):
          self._pump.call(self._handle, lambda: self._library.quorate_transaction_keep_outcome(self._handle.pointer))
      self._transactor._enlisting = None
      self._transactor._running.discard(self)

  def _finish(self, database: Database) -> bool:
    """Pass the known outcome to the database. Returns False if an aborted transaction may stay prepared there."""
    try:
      database.rollback()
      if database.may_be_prepared:
        database.finish(self.id(), self._result == Code.OK)
    except Exception as error:
      if self._result == Code.OK:
        raise doubt_of(self.id(), "is committed, but the database has not confirmed its half: run a sweep, and do not repeat the transaction") from error
      _warn("the database has not confirmed a rollback, so run a sweep: %s", error)
      return False
    return True

  def _try_commit(self) -> int:
    self._result = AGAIN  # first, because Ctrl-C may arrive just after the library's call
    code: int = self._library.quorate_transaction_commit(self._handle.pointer, 0)
    raw = _native.Part(sizeof(_native.Part))
    while not code and not self._library.quorate_transaction_part(self._handle.pointer, len(self.parts), raw):
      self.parts.append(Part(raw.log.decode(), raw.partition, _known(raw.offset), raw.count))
    self._result = code
    return code
