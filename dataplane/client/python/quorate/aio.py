"""Quorate for asyncio.

  async with quorate.aio.connect() as client:
    async with client.producer("orders") as producer:
      await producer.send("paid", key="ada")
    async with client.consumer("orders", last=10) as consumer:
      async for record in consumer:
        print(record.key, record.value)

Each class mirrors the blocking class of the same name in `quorate`, which documents the methods. A method that can wait is a coroutine here. What
opens an object can be awaited, or used in `async with`. A cancelled wait for records has taken none, and a cancelled `send` has queued none.
"""

from __future__ import annotations

import asyncio
import collections
import contextlib
import inspect
import time
import weakref
from collections.abc import Awaitable, Callable, Generator, Iterable, Mapping
from datetime import datetime
from types import TracebackType
from typing import Any, Generic, Literal, Self, TypeVar, cast, overload

from . import _caller, _client, _consumer, _election, _machine, _member, _outcome, _producer, _transactor
from ._consumer import Position, Record
from ._election import Holder
from ._errors import Timeout
from ._loop import LoopPump
from ._machine import MachineStatus, S
from ._member import Notice
from ._native import Data, Headers, Setting, to_unsigned
from ._producer import Fence, Stored
from ._pump import T, is_interruption, time_left
from ._transactor import Part, State, Undecided

__all__ = ["Caller", "Client", "Consumer", "Delivery", "Election", "Machine", "Member", "Opening", "Outcome", "Producer", "Transaction", "Transactor",
           "connect"]

TURN_CALLS = 512  # see _share_loop
Kind = type[BaseException] | None
Opened = TypeVar("Opened", bound="_Mirror[Any]", covariant=True)


class _Mirror(Generic[T]):
  """Wraps a blocking object, and uses only its coroutines and its calls that do not wait."""

  def __init__(self, inner: T) -> None:
    self._inner = inner
    self._pump: LoopPump = cast(Any, inner)._pump
    self._calls_left = TURN_CALLS
    self._caller: object = None

  async def __aenter__(self) -> Self:
    return self

  async def __aexit__(self, kind: Kind, error: BaseException | None, traceback: TracebackType | None) -> None:
    await cast(Any, self).close()

  async def _share_loop(self) -> None:
    """Let other tasks run if one task keeps calling, as it may never have to wait. Tasks that call only once keep their order."""
    earlier, task = self._caller, asyncio.current_task()
    self._caller, self._calls_left = task and weakref.ref(task), TURN_CALLS
    if earlier == self._caller:
      await asyncio.sleep(0)


class Opening(Generic[Opened]):
  """Await it to get the object, or use it in `async with`, which also closes the object."""

  def __init__(self, opening: Awaitable[T], wrap: Callable[[T], Opened]) -> None:
    self._opening, self._wrap = opening, wrap

  def __await__(self) -> Generator[Any, None, Opened]:
    return self.__aenter__().__await__()

  async def __aenter__(self) -> Opened:
    self._opened = self._wrap(await self._opening)
    return self._opened

  async def __aexit__(self, kind: Kind, error: BaseException | None, traceback: TracebackType | None) -> None:
    await self._opened.__aexit__(kind, error, traceback)


async def _at_once(function: Callable[[], T]) -> T:
  return function()


class Delivery(_producer.Delivery):
  """The future result of one record. Await it, any number of times. Cancelling that wait does not withdraw the record."""

  __slots__ = ()

  async def result(self, timeout: float | None = None) -> Stored:  # type: ignore[override]
    if self._outcome is None:
      await self._wait(timeout)
    return super().result()

  def __await__(self) -> Generator[Any, None, Stored]:
    return self.result().__await__()


class Producer(_Mirror[_producer.Producer]):
  """Tasks that wait for room in the buffer get it in the order of their calls."""

  def __init__(self, inner: _producer.Producer) -> None:
    super().__init__(inner)
    self.log, inner._delivery_class = inner.log, Delivery
    self._queue: collections.OrderedDict[object, None] = collections.OrderedDict()  # a ticket for each waiting send

  @property
  def partitions(self) -> int:
    return self._inner.partitions

  async def send(self, value: Data, *, key: Data | None = None, headers: Headers | None = None, timestamp: datetime | int | None = None,
                 partition: int | None = None, timeout: float | None = None) -> Delivery:
    """Queue a record, waiting only if the buffer is full. Await the delivery for the record's place."""
    if headers is not None and not isinstance(headers, (dict, Mapping)):
      headers = list(headers)  # an iterator would serve only the first attempt
    self._calls_left -= 1
    if self._calls_left >= 0 and not self._queue:  # the usual case avoids the cost of _send
      try:
        return self._inner.send(value, key=key, headers=headers, timestamp=timestamp, partition=partition, timeout=0)  # type: ignore[return-value]
      except Timeout:
        pass
    return await self._send(None, self._inner._to_sends([{"value": value, "key": key, "headers": headers, "timestamp": timestamp}], partition), timeout)

  async def send_at(self, offset: int, records: Iterable[Data | Mapping[str, Any]], *, partition: int | None = None,
                    timeout: float | None = None) -> Delivery:
    self._calls_left -= 1
    return await self._send(to_unsigned("offset", offset, 63), self._inner._to_sends(records, partition), timeout)

  async def append(self, value: Data, *, key: Data | None = None, headers: Headers | None = None, timestamp: datetime | int | None = None,
                   partition: int | None = None) -> Stored:
    """After a cancellation, the record may be stored. To learn whether it is, use `send`, and keep the delivery."""
    return await (await self.send(value, key=key, headers=headers, timestamp=timestamp, partition=partition)).result()

  async def fence(self, partition: int = 0, timeout: float | None = None) -> Fence:
    return await self._pump.repeat(lambda: self._inner.fence(partition, 0), timeout)

  async def lift_fence(self, partition: int = 0, timeout: float | None = None) -> None:
    await self._pump.repeat(lambda: self._inner.lift_fence(partition, 0), timeout)

  async def flush(self, timeout: float | None = None) -> None:
    await self._inner._flush(timeout)

  def resume(self) -> None:
    self._inner.resume()

  async def close(self, timeout: float | None = None) -> None:
    """After a cancellation, the pending records are still delivered, until the client closes."""
    start, self._inner._closing = time.monotonic(), True
    with contextlib.suppress(Exception):  # the next step reports it
      await self._inner._wait(None, timeout)
    await self._inner._close(time_left(timeout, start))

  async def __aexit__(self, kind: Kind, *_: object) -> None:
    self._inner._closing = True
    if not is_interruption(kind):
      await self.close()

  async def _send(self, offset: int | None, sends: list[Any], timeout: float | None) -> Delivery:
    def attempt() -> Delivery:
      if next(iter(self._queue)) is not ticket and self._pump.is_open():
        raise Timeout
      return cast(Delivery, self._inner._send(offset, sends, 0))

    if self._calls_left < 0:
      await self._share_loop()
    ticket = object()
    self._queue[ticket] = None
    try:
      return await self._pump.repeat(attempt, timeout)
    finally:
      del self._queue[ticket]
      if self._queue:
        self._pump._ring()  # the next task may already have tried since the last poll


class Consumer(_Mirror[_consumer.Consumer]):
  """An asynchronous iterator of records."""

  def __init__(self, inner: _consumer.Consumer) -> None:
    super().__init__(inner)
    self.log, self.log_id = inner.log, inner.log_id

  def __aiter__(self) -> "Consumer":
    return self

  async def __anext__(self) -> Record:
    self._calls_left -= 1
    if self._calls_left < 0:
      await self._share_loop()
    inner = self._inner
    while True:
      if not (self._pump._stopping or inner._handle.closed):
        for record in inner._ready:
          return record
        if inner._ended:
          raise StopAsyncIteration
      await self._await_records(inner._read_ahead, None)

  async def poll(self, timeout: float | None = None) -> list[Record]:
    await self._share_loop()
    await self._await_records(_consumer.BATCH_RECORDS, timeout)
    return [*self._inner._ready]

  @property
  def done(self) -> bool:
    return self._inner.done

  def positions(self) -> dict[int, Position]:
    return self._inner.positions()

  async def close(self) -> None:
    self._inner.close()

  async def _await_records(self, most: int, timeout: float | None) -> None:
    with contextlib.suppress(Timeout):
      await self._pump.wait(self._inner._handle, lambda: self._inner._fill(most), timeout)


class Member(Consumer):
  """`on_notice` may be a coroutine function. It then runs as a task, which outlives a cancelled wait, and the next wait for records awaits it."""

  _inner: _member.Member
  _callback: "asyncio.Future[object] | None" = None

  def mark(self, record: Record) -> None:
    self._inner.mark(record)

  async def commit(self, timeout: float | None = None) -> None:
    await self._inner._commit(timeout)

  async def close(self, timeout: float | None = None) -> None:
    self._cancel_callback()
    await self._inner._close(timeout)

  async def __aexit__(self, kind: Kind, *_: object) -> None:
    self._cancel_callback()
    await self._inner._exit(kind)

  def _cancel_callback(self) -> None:
    if self._callback and self._callback is not asyncio.current_task():
      self._callback.cancel()
      self._callback = None

  async def _await_records(self, most: int, timeout: float | None) -> None:
    start = time.monotonic()
    while await self._pass_notices(timeout, start):
      await super()._await_records(most, time_left(timeout, start))
      if not self._inner._notices:
        return

  async def _pass_notices(self, timeout: float | None, start: float) -> bool:
    """Returns False if the callback outlasts the timeout."""
    while on_notice := self._inner._on_notice:
      if callback := self._callback:
        await asyncio.wait([callback], timeout=time_left(timeout, start))
        if not callback.done():
          return False
        if callback is self._callback:  # else another task has gone on, or has closed the member
          self._callback = None
          callback.result()
      elif not (notice := self._inner._next_notice()):
        break
      elif inspect.isawaitable(result := on_notice(notice)):
        self._callback = asyncio.ensure_future(result)
    return True


class Transaction(_Mirror[_transactor.Transaction]):
  """A cancelled commit is in doubt: pass `await transaction.id()` to Client.outcome. A cancellation before the commit aborts an `async with` block."""

  @property
  def parts(self) -> list[Part]:
    return self._inner.parts

  async def send(self, log: str, value: Data, *, key: Data | None = None, headers: Headers | None = None, timestamp: datetime | int | None = None,
                 partition: int | None = None, timeout: float | None = None) -> None:
    pairs = headers if headers is None or isinstance(headers, Mapping) else list(headers)  # an iterator would serve only the first attempt
    await self._pump.repeat(lambda: self._inner.send(log, value, key=key, headers=pairs, timestamp=timestamp, partition=partition, timeout=0), timeout)

  async def expect(self, log: str, partition: int, offset: int, timeout: float | None = None) -> None:
    await self._pump.repeat(lambda: self._inner.expect(log, partition, offset, 0), timeout)

  async def hold_fence(self, log: str, partition: int, epoch: int, timeout: float | None = None) -> None:
    await self._pump.repeat(lambda: self._inner.hold_fence(log, partition, epoch, 0), timeout)

  def consume(self, member: Member) -> None:
    self._inner.consume(getattr(member, "_inner", cast(Any, member)))  # it refuses anything but a member of this client

  async def flush(self, timeout: float | None = None) -> None:
    await self._pump.repeat(lambda: self._inner.flush(0), timeout)

  async def id(self, timeout: float | None = None) -> str:
    return await self._pump.repeat(lambda: self._inner.id(0), timeout)

  async def commit(self, timeout: float | None = None) -> list[Part]:
    return await self._inner._commit(timeout)

  def abort(self) -> None:
    self._inner.abort()

  async def __aexit__(self, kind: Kind, *_: object) -> None:
    await self._inner._exit(kind)


class Transactor(_Mirror[_transactor.Transactor]):
  """Runs one transaction at a time. Give each task its own."""

  def transaction(self, timeout: float | None = None) -> Opening[Transaction]:
    return Opening(self._pump.repeat(lambda: self._inner.transaction(0), timeout), Transaction)

  async def close(self) -> None:
    await self._inner._close()


class Election(_Mirror[_election.Election]):
  """The client's thread renews the lease, even while the event loop is busy."""

  def __init__(self, inner: _election.Election) -> None:
    super().__init__(inner)
    self.log = inner.log

  async def campaign(self, timeout: float | None = None) -> Fence:
    """A cancellation ends the campaign."""
    return await self._inner._campaign(timeout)

  @property
  def left(self) -> float:
    return self._inner.left

  async def await_loss(self, timeout: float | None = None) -> bool:
    return await self._inner._await_loss(timeout)

  async def resign(self, timeout: float | None = None) -> None:
    await self._pump.repeat(lambda: self._inner.resign(0), timeout)

  async def observe(self, timeout: float | None = None) -> Holder | None:
    return await self._pump.repeat(lambda: self._inner.observe(0), timeout)

  async def close(self) -> None:
    await self._inner._close()


class Outcome(Generic[T]):
  """The future result of a command. Await it, any number of times. Cancelling that wait does not withdraw the command."""

  def __init__(self, inner: _outcome.Outcome[T], pump: LoopPump) -> None:
    self._inner, self._pump = inner, pump
    inner.add_done_callback(pump.wake_now)

  def done(self) -> bool:
    return self._inner.done()

  async def result(self, timeout: float | None = None) -> T:
    def attempt() -> None:
      if not self.done():
        raise Timeout

    try:
      await self._pump.repeat(attempt, timeout, self._inner)
    except Timeout as error:
      error.in_doubt = self._inner._is_command
      raise
    return self._inner.result()

  def __await__(self) -> Generator[Any, None, T]:
    return self.result().__await__()


H = TypeVar("H", bound=_caller.Submitter)


class _Submitter(_Mirror[H]):
  async def submit(self, command: Data, *, sender: str | None = None, sequence: int = 0, timeout: float | None = None) -> Outcome[Any]:
    """Queue a command, waiting only for room. Await the outcome for the command's result."""
    self._calls_left -= 1
    if self._calls_left < 0:
      await self._share_loop()
    outcome, attempt = self._inner._prepare_submit(command, sender, sequence)
    await self._pump.wait(None, attempt, timeout)
    return Outcome(outcome, self._pump)

  async def close(self) -> None:
    await self._inner._close()


class Caller(_Submitter[_caller.Caller]):
  async def query(self, request: Data, timeout: float | None = None) -> bytes:
    outcome, attempt = self._inner._prepare_query(request)
    await self._pump.wait(None, attempt, timeout)
    return await Outcome(outcome, self._pump).result(timeout)


class Machine(_Submitter[_machine.Machine[S]]):
  """The state's methods and the functions of `read` are plain functions. They run in the machine's own thread, so they never delay the event loop."""

  def __init__(self, inner: _machine.Machine[S]) -> None:
    super().__init__(inner)
    self.log = inner.log
    self._end = Outcome(inner._end, self._pump)

  async def read(self, function: Callable[[S], T], timeout: float | None = None) -> T:
    return await Outcome(self._inner._read(function), self._pump).result(timeout)

  @property
  def is_elected(self) -> bool:
    return self._inner.is_elected

  def status(self) -> MachineStatus:
    return self._inner.status()

  def request_snapshot(self) -> None:
    self._inner.request_snapshot()

  async def wait(self, timeout: float | None = None) -> None:
    await self._end.result(timeout)


class Client(_Mirror[_client.Client]):
  """Comes from `connect`. Use its objects in one event loop at a time."""

  def producer(self, log: str, **settings: Setting) -> Opening[Producer]:
    return Opening(self._inner._open_producer(log, settings), Producer)

  @overload
  def consumer(self, log: str, *, group: str, commit: Literal["auto", "explicit"] = "auto", lease: float | None = None,
               on_notice: Callable[[Notice], object] | None = None, start: Literal["start", "end"] | None = None, since: datetime | int | None = None,
               last: None = None, offsets: None = None, follow: bool = False, **settings: Setting) -> Opening[Member]:
    ...

  @overload
  def consumer(self, log: str, *, start: Literal["start", "end"] | int | None = None, since: datetime | int | None = None, last: int | None = None,
               offsets: Mapping[int, int | Position] | None = None, follow: bool = False, **settings: Setting) -> Opening[Consumer]:
    ...

  def consumer(self, log: str, **options: Any) -> Opening[Any]:
    return Opening(self._inner._open_consumer(log, **options), Consumer if options.get("group") is None else Member)

  async def offsets(self, log: str) -> dict[int, range]:
    return await self._inner._offsets(log)

  async def trim(self, log: str, partition: int, before: int, timeout: float | None = None) -> None:
    await self._inner._trim(log, partition, before, timeout)

  def transactor(self, *, name: str | None = None, name_log: str | None = None, timeout: float | None = None, **settings: Setting) -> Opening[Transactor]:
    return Opening(_at_once(lambda: self._inner.transactor(name=name, name_log=name_log, timeout=timeout, **settings)), Transactor)

  def election(self, log: str, *, name: str | None = None, lease: float | None = None) -> Opening[Election]:
    return Opening(_at_once(lambda: self._inner.election(log, name=name, lease=lease)), Election)

  def machine(self, log: str, state: S, *, name: str | None = None, lease: float | None = None, candidate: bool = True,
              snapshot_bytes: int | None = None, digests: bool = True, versions: int | tuple[int, int] = 0,
              program: str | None = None) -> Opening[Machine[S]]:
    return Opening(_at_once(lambda: self._inner.machine(log, state, name=name, lease=lease, candidate=candidate, snapshot_bytes=snapshot_bytes,
                                                        digests=digests, versions=versions, program=program)), Machine)

  def caller(self, log: str) -> Opening[Caller]:
    return Opening(_at_once(lambda: self._inner.caller(log)), Caller)

  async def outcome(self, id: str, timeout: float | None = None) -> State:
    return await self._inner._ask("outcome", timeout, id)

  async def state(self, id: str, timeout: float | None = None) -> State:
    return await self._inner._ask("state", timeout, id)

  async def force(self, id: str, log: str, partition: int, *, commit: bool, timeout: float | None = None) -> State:
    return await self._inner._force(id, log, partition, commit, timeout)

  async def undecided(self, timeout: float | None = None) -> list[Undecided]:
    return await self._inner._undecided(timeout)

  async def close(self) -> None:
    """After a cancellation, the producers abandon the records that are still pending, and the logger `quorate` reports them."""
    await self._inner._exit(None, None, None)

  async def __aexit__(self, kind: Kind, error: BaseException | None, traceback: TracebackType | None) -> None:
    await self._inner._exit(kind, error, traceback)


def connect(endpoints: str | Iterable[str] | None = None, cluster: str | None = None, *, timeout: float | None = None, **settings: Setting) -> Opening[Client]:
  """Takes the arguments of quorate.Client."""
  async def open_client() -> _client.Client:
    client = _client.Client.__new__(_client.Client)
    await client._connect(LoopPump, endpoints, cluster, timeout, settings)
    return client

  return Opening(open_client(), Client)
