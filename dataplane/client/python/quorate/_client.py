"""A connection to a cluster, and the order in which its parts close."""

import atexit
import contextlib
import math
import weakref
from collections.abc import Iterable, Mapping
from datetime import datetime
from types import TracebackType
from typing import Literal

from ._consumer import Consumer, Position
from ._errors import ConfigError, UsageError
from ._native import Setting, to_ns, to_text
from ._producer import Producer
from ._pump import Pump


class Client:
  """Connects at once. `timeout` limits how long the cluster may fail to serve any operation. `settings` are those of quorate_config_set."""

  def __init__(self, endpoints: str | Iterable[str], cluster: str, *, timeout: float | None = None, **settings: Setting) -> None:
    if timeout is not None:
      if not 0 < timeout < math.inf:
        raise ConfigError(f"timeout is {timeout}: use a number of seconds above 0")
      settings["timeout_ms"] = math.ceil(timeout * 1000)
    named: dict[str, Setting] = {"endpoints": endpoints, "cluster": cluster, **settings}
    self._producers: weakref.WeakValueDictionary[int, Producer] = weakref.WeakValueDictionary()
    self._closing = False
    self._pump = pump = Pump({to_text(name, name): to_text(name, value) for name, value in named.items()})
    weakref.finalize(self, pump.stop, False).atexit = False
    try:
      pump.call(None, lambda: pump.library.quorate_connect_wait(pump.client, 0))
    except BaseException:
      pump.stop(False)
      raise
    _clients[id(self)] = self

  def producer(self, log: str, **settings: Setting) -> Producer:
    """Open a producer for all partitions of a log. `settings` are those of quorate_writer_open, except `results`."""
    if "results" in settings:
      raise ConfigError("results is not a setting here: use the Delivery that send returns")
    producer = Producer(self, self._pump, log, {**settings, "results": "all"})
    self._producers[id(producer)] = producer
    if self._closing:  # in another thread, which may have missed this producer
      raise UsageError("the client is closed: open a new one")
    return producer

  def consumer(self, log: str, *, start: Literal["start", "end"] | int | None = None, since: datetime | int | None = None, last: int | None = None,
               offsets: Mapping[int, int | Position] | None = None, follow: bool = False, **settings: Setting) -> Consumer:
    """Open a consumer, and fix where it starts. Unless it follows, it stops at the present end. `settings` are those of quorate_consumer_open."""
    resume = ",".join(f"{partition}:{at.next if isinstance(at, Position) else at}" for partition, at in (offsets or {}).items())
    log_ids = {at.log_id for at in (offsets or {}).values() if isinstance(at, Position)} - {0}
    if len(log_ids) > 1:
      raise ConfigError("offsets has positions of different logs: use those of one log")
    named = {"log_id": min(log_ids, default=None), "from": start, "since_ns": None if since is None else to_ns(since), "last": last,
             "offsets": resume or None, "follow": follow or None}
    return Consumer(self, self._pump, log, {**named, **settings})

  def offsets(self, log: str) -> dict[int, range]:
    """By partition: the offsets of the records that the log has now."""
    with self.consumer(log, start="end") as consumer:
      return {partition: range(at.start, at.end) for partition, at in consumer.positions().items()}

  def close(self) -> None:
    """Close the producers, which flushes them and may raise their errors, and then everything else."""
    self.__exit__(None, None, None)

  def __enter__(self) -> "Client":
    return self

  def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None) -> None:
    self._closing = True
    stack = contextlib.ExitStack()  # it runs every step, last first, even if one raises
    stack.callback(self._pump.stop, True)
    for reference in self._producers.valuerefs():
      if producer := reference():
        stack.push(producer)
    stack.__exit__(kind, error, traceback)


_clients: weakref.WeakValueDictionary[int, Client] = weakref.WeakValueDictionary()


@atexit.register
def _close_all() -> None:
  with contextlib.ExitStack() as stack:
    for reference in _clients.valuerefs():
      if client := reference():
        stack.push(client)
