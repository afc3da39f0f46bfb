"""The loads through the Python binding. README.md describes the arguments and the output."""
import functools
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import IO

import quorate

row, log, path, keying = sys.argv[1:]
values = Path(path).read_bytes().splitlines()
records = [(value[6:14] if keying == "keyed" else None, value) for value in values]
sent = len(values), sum(map(len, values))
client = quorate.Client()
open_once = functools.cache(lambda opener, *arguments: opener(*arguments))


class Tally:
  count = size = 0

  def apply(self, command: bytes, _: quorate.Context) -> None:
    self.count += 1
    self.size += len(command)

  def save(self, _: IO[bytes]) -> None:
    raise NotImplementedError

  load = save

  def take(self) -> tuple[int, int]:
    taken, self.count, self.size = (self.count, self.size), 0, 0
    return taken


def open_machine() -> quorate.Machine[Tally]:
  return client.machine(log, Tally(), candidate=False)


def tally(found: Iterable[quorate.Record]) -> tuple[int, int]:
  count = size = 0
  for record in found:
    count += 1
    size += len(record.value)
  return count, size


def append(_: str) -> tuple[int, int]:
  producer = open_once(client.producer, log)
  for key, value in records:
    producer.send(value, key=key)
  producer.flush()
  return sent


def read(_: str) -> tuple[int, int]:
  with client.consumer(log) as consumer:
    return tally(consumer)


def group(name: str) -> tuple[int, int]:
  with client.consumer(log, group=name) as member:
    return tally(member)


def transaction(_: str) -> tuple[int, int]:
  for first in range(0, len(records), 10):
    with open_once(client.transactor).transaction() as current:
      for key, value in records[first:first + 10]:
        current.send(log, value, key=key)
  return sent


def search(since_ns: str) -> tuple[int, int]:
  def first() -> quorate.Record:
    with client.consumer(log, since=int(since_ns)) as consumer:
      return next(consumer)

  return tally(first() for _ in records)


def command(_: str) -> tuple[int, int]:
  machine: quorate.Machine[Tally] = open_once(open_machine)
  for value in values:
    outcome = machine.submit(value)
  outcome.result()
  return machine.read(Tally.take)


def catch_up(_: str) -> tuple[int, int]:
  with open_machine() as machine:
    return machine.read(Tally.take)


with client:
  for line in sys.stdin:
    print(*globals()[row.replace("-", "_")](line.strip()), flush=True)
