"""A connection to a cluster, and the order in which its parts close."""

from __future__ import annotations

import atexit
import contextlib
import math
import weakref
from collections.abc import Callable, Iterable, Mapping
from ctypes import c_int
from datetime import datetime
from types import TracebackType
from typing import Any, Literal, overload

from ._caller import Caller, logger
from ._consumer import Consumer, Position
from ._election import Election
from ._errors import ConfigError, Error, UsageError, doubt_of
from ._machine import Machine, S
from ._member import Member, Notice
from ._native import UNDECIDED_FN, Setting, to_ns, to_text, to_unsigned
from ._postgres import Database
from ._producer import Producer
from ._pump import AnyResource, Pump, Resource, block
from ._states import program_of
from ._transactor import State, Transactor, Undecided


def _to_ms(name: str, seconds: float) -> int:
  if not 0 < seconds < math.inf:
    raise ConfigError(f"{name} is {seconds}: use a number of seconds above 0")
  return math.ceil(seconds * 1000)


class Client:
  """Connects at once. Without endpoints, it finds its cluster as the command `quorate` does.

  `timeout` limits how long the cluster may fail to serve any operation. `settings` are those of quorate_config_set.
  """

  def __init__(self, endpoints: str | Iterable[str] | None = None, cluster: str | None = None, *, timeout: float | None = None, **settings: Setting) -> None:
    block(self._connect(Pump, endpoints, cluster, timeout, settings))

  async def _connect(self, kind: type[Pump], endpoints: Setting, cluster: Setting, timeout: float | None, settings: dict[str, Setting]) -> None:
    if timeout is not None:
      settings["timeout_ms"] = _to_ms("timeout", timeout)
    if endpoints == "":  # as from an unset variable; the library would search, and might find another cluster
      raise ConfigError("endpoints is empty: give HOST:PORT, or omit it to find the cluster as the CLI does")
    named: dict[str, Setting] = {"endpoints": endpoints, "cluster": cluster, **settings}
    self._resources: weakref.WeakValueDictionary[int, Resource] = weakref.WeakValueDictionary()
    self._closing = False
    self._pump = pump = kind({to_text(name, name): to_text(name, value) for name, value in named.items() if value is not None})
    weakref.finalize(self, pump.stop, False).atexit = False
    try:
      await pump.wait(None, lambda: pump.library.quorate_connect_wait(pump.client, 0))
    except BaseException:
      pump.stop(False)
      raise
    _clients[id(self)] = self

  def _adopt(self, resource: AnyResource) -> AnyResource:
    """Close the resource when the client closes."""
    self._resources[id(resource)] = resource
    return resource

  def producer(self, log: str, **settings: Setting) -> Producer:
    """Open a producer for all partitions of a log. `settings` are those of quorate_writer_open, except `results`."""
    return block(self._open_producer(log, settings))

  async def _open_producer(self, log: str, settings: Mapping[str, Setting]) -> Producer:
    if "results" in settings:
      raise ConfigError("results is not a setting here: use the Delivery that send returns")
    producer = Producer(self, self._pump, log, {**settings, "results": "all"})
    await producer._open()
    self._adopt(producer)
    if self._closing:  # in another thread, which may have missed this producer
      raise UsageError("the client is closed: open a new one")
    return producer

  @overload
  def consumer(self, log: str, *, group: str, commit: Literal["auto", "explicit"] = "auto", lease: float | None = None,
               on_notice: Callable[[Notice], object] | None = None, start: Literal["start", "end"] | None = None, since: datetime | int | None = None,
               last: None = None, offsets: None = None, follow: bool = False, **settings: Setting) -> Member:
    ...

  @overload
  def consumer(self, log: str, *, start: Literal["start", "end"] | int | None = None, since: datetime | int | None = None, last: int | None = None,
               offsets: Mapping[int, int | Position] | None = None, follow: bool = False, **settings: Setting) -> Consumer:
    ...

  def consumer(self, log: str, *, start: Literal["start", "end"] | int | None = None, since: datetime | int | None = None, last: int | None = None,
               offsets: Mapping[int, int | Position] | None = None, follow: bool = False, group: Any = None, commit: Any = None, lease: Any = None,
               on_notice: Any = None, **settings: Setting) -> Consumer:
    """Open a consumer, and fix where it starts. Unless it follows, it stops at the present end. `settings` are those of quorate_consumer_open.

    With `group`, the consumer is a Member of that group, which replaces it if its process is silent for `lease` seconds.
    """
    return block(self._open_consumer(log, start=start, since=since, last=last, offsets=offsets, follow=follow, group=group, commit=commit, lease=lease,
                                     on_notice=on_notice, **settings))

  async def _open_consumer(self, log: str, *, start: Setting = None, since: datetime | int | None = None, last: int | None = None,
                           offsets: Mapping[int, int | Position] | None = None, follow: bool = False, group: Any = None, commit: Any = None,
                           lease: Any = None, on_notice: Any = None, **settings: Setting) -> Consumer:
    resume = ",".join(f"{partition}:{at.next if isinstance(at, Position) else at}" for partition, at in (offsets or {}).items())
    log_ids = {at.log_id for at in (offsets or {}).values() if isinstance(at, Position)} - {0}
    if len(log_ids) > 1:
      raise ConfigError("offsets has positions of different logs: use those of one log")
    named = {"log_id": min(log_ids, default=None), "from": start, "since_ns": None if since is None else to_ns(since), "last": last,
             "offsets": resume or None, "follow": follow or None}
    if group is None:
      if (commit, lease, on_notice) != (None, None, None):
        raise ConfigError("commit, lease and on_notice apply to a member of a group: add group")
      consumer = Consumer(self, self._pump, log, {**named, **settings})
      await consumer._open()
      return consumer
    if group == "":  # the library would read that as no group
      raise ConfigError("group is empty: give a name such as 'billing'")
    named |= {"group": group, "commit": commit, "lease_ms": None if lease is None else _to_ms("lease", lease)}
    member = Member(self, self._pump, log, {**named, **settings}, on_notice)
    await member._open()
    return self._adopt(member)

  def offsets(self, log: str) -> dict[int, range]:
    """By partition: the offsets of the records that the log has now."""
    return block(self._offsets(log))

  async def _offsets(self, log: str) -> dict[int, range]:
    with await self._open_consumer(log, start="end") as consumer:
      return {partition: range(at.start, at.end) for partition, at in consumer.positions().items()}

  def trim(self, log: str, partition: int, before: int, timeout: float | None = None) -> None:
    """Delete a partition's records before an offset, for good. After a timeout the trim may still take effect."""
    block(self._trim(log, partition, before, timeout))

  async def _trim(self, log: str, partition: int, before: int, timeout: float | None) -> None:
    arguments = to_text("log", log), to_unsigned("partition", partition, 32), to_unsigned("before", before, 64)
    await self._pump.call_aside(lambda client: int(self._pump.library.quorate_trim(client, *arguments)), timeout)

  def transactor(self, *, name: str | None = None, name_log: str | None = None, timeout: float | None = None, **settings: Setting) -> Transactor:
    """Open a transactor. `timeout` limits a transaction that streams its records. `settings` are those of quorate_transactor_open."""
    if timeout is not None:
      settings["timeout_ms"] = _to_ms("timeout", timeout)
    if name == "":  # the library would read that as no name, and fence nobody
      raise ConfigError("name is empty: give a name such as 'billing-1'")
    return self._adopt(Transactor(self, self._pump, {"name": name, "name_log": name_log, **settings}))

  def election(self, log: str, *, name: str | None = None, lease: float | None = None) -> Election:
    """Join the election of a log with one partition. A holder whose process is silent for `lease` seconds is replaced."""
    return self._adopt(Election(self, self._pump, log, {"name": name, "lease_ms": None if lease is None else _to_ms("lease", lease)}))

  def machine(self, log: str, state: S, *, name: str | None = None, lease: float | None = None, candidate: bool = True,
              snapshot_bytes: int | None = None, digests: bool = True, versions: int | tuple[int, int] = 0, program: str | None = None) -> Machine[S]:
    """Run an instance of the state machine in a log with three partitions. `state` must be a new object, and only the machine may use it from now on.

    `versions` is the version of the code, or the lowest and the highest one that it supports.
    `program` must be the same in all candidates. By default it is the name of the state's class, after those of its bases.
    """
    settings: dict[str, Setting] = {
      "name": name, "lease_ms": None if lease is None else _to_ms("lease", lease), "candidate": candidate, "snapshot_bytes": snapshot_bytes,
      "digests": digests, "versions": "-".join(map(str, versions)) if isinstance(versions, (tuple, list)) else versions, "keep_initial": True,
      "program": program or program_of(state)}
    return self._adopt(Machine(self, self._pump, log, state, settings))

  def caller(self, log: str) -> Caller:
    """Submit commands and queries to a state machine whose instances run elsewhere."""
    return self._adopt(Caller(self, self._pump, log))

  def outcome(self, id: str, timeout: float | None = None) -> State:
    """The final outcome of a transaction: COMMITTED, ABORTED or FORGOTTEN. This call decides an undecided transaction."""
    return block(self._ask("outcome", timeout, id))

  def state(self, id: str, timeout: float | None = None) -> State:
    """The present state of a transaction. ABORTED is not final here: it also stands for a transaction that has not reached the nodes yet."""
    return block(self._ask("state", timeout, id))

  def force(self, id: str, log: str, partition: int, *, commit: bool, timeout: float | None = None) -> State:
    """For an operator, when another partition of the transaction is lost for good: commit or abort this part, whatever the others do."""
    return block(self._force(id, log, partition, commit, timeout))

  async def _force(self, id: str, log: str, partition: int, commit: bool, timeout: float | None) -> State:
    return await self._ask("force", timeout, id, to_text("log", log), to_unsigned("partition", partition, 32), bool(commit))

  def undecided(self, timeout: float | None = None) -> list[Undecided]:
    """The parts of all undecided transactions, ordered by id. The call needs the right to monitor."""
    return block(self._undecided(timeout))

  async def _undecided(self, timeout: float | None) -> list[Undecided]:
    parts: list[Undecided] = []
    each = UNDECIDED_FN(lambda _, part: parts.append(Undecided._copy(part.contents)))
    await self._pump.call_aside(lambda client: int(self._pump.library.quorate_transactions_undecided(client, each, None)), timeout)
    return parts

  def sweep(self, connection: Any, older_than: float = 0) -> dict[str, State]:
    """Finish what this cluster's transactions have left prepared in PostgreSQL, and return their outcomes by id. The connection must be idle.

    A sweep may abort a live transaction that has been prepared for `older_than` seconds. If an outcome is forgotten or unavailable, that
    transaction stays prepared, and the sweep raises InDoubt after it has finished the others.
    """
    database, doubts = Database(connection, self._pump.cluster), []
    finished: dict[str, State] = {}
    for id in database.prepared(older_than):
      try:
        if (state := self.outcome(id)) != State.FORGOTTEN:
          database.finish(id, state == State.COMMITTED)
          finished[id] = state
          continue
        cause = "the cluster has forgotten its outcome: look for its records, and run COMMIT PREPARED or ROLLBACK PREPARED"
      except Error as error:
        cause = str(error)
      if database.is_prepared(id):  # else its program has finished it, and has gone on
        doubts.append(doubt_of(id, f"stays prepared in the database: {cause}"))
    if doubts:
      raise doubts[0]
    return finished

  async def _ask(self, name: str, timeout: float | None, id: str, *arguments: object) -> State:
    function, text, state = getattr(self._pump.library, f"quorate_transaction_{name}"), to_text("id", id), c_int()
    await self._pump.call_aside(lambda client: int(function(client, text, *arguments, state)), timeout)
    return State(state.value)

  def close(self) -> None:
    """Close the machines, transactors and producers, then members and elections, and then the rest. This may raise the errors of flushes and commits."""
    self.__exit__(None, None, None)

  def __enter__(self) -> "Client":
    return self

  def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
    block(self._exit(kind, error, traceback))

  async def _exit(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
    self._pump.check_reentry()
    self._closing = True
    stack = contextlib.AsyncExitStack()  # it runs every step, last first, even if one raises
    stack.push_async_callback(self._pump.close)
    resources = [reference() for reference in self._resources.valuerefs()]
    categories: tuple[type[Resource], ...] = (Election, Member, Producer, Transactor, Machine, Caller)
    for category in categories:
      for resource in resources:
        if isinstance(resource, category):
          stack.push_async_exit(resource._close_beside)
    await stack.__aexit__(kind, error, traceback)


_clients: weakref.WeakValueDictionary[int, Client] = weakref.WeakValueDictionary()


@atexit.register
def _close_all() -> None:
  try:
    with contextlib.ExitStack() as stack:
      for reference in _clients.valuerefs():
        if client := reference():
          stack.push(client)
  except Error as error:
    logger.error("a client was still open at the exit, and closing it has failed: %s", error)
