"""The programs of chaos.py, and the judge of their records. Each program opens its producer or consumer once, and runs in a thread.

A record is named by its writer and its number, which determine its key and every byte of its value.
"""

import collections
import contextlib
import os
import random
import sys
import threading
import time

import tap
from tap import check
from traffic import line_of

os.environ["QUORATE_LIBRARY"] = os.path.join(tap.BUILD, "dataplane/client/libquorate.so.0")
sys.path.insert(0, os.path.join(tap.SOURCE, "dataplane/client/python"))

import quorate  # noqa: E402

KEYS = 17
ABSENT, IN_DOUBT = "absent", "in doubt"


def key_of(name, number):
  return f"{name} {number % KEYS}".encode()


def identify(record):
  """(writer, number), after checking the record's bytes."""
  name, number, _ = record.value.decode().split(" ", 2)
  check((record.key, record.value) == (key_of(name, int(number)), line_of(name, int(number))), f"a changed record: {str(record)[:300]}")
  return name, int(number)


class Program(threading.Thread):
  def __init__(self, name):
    super().__init__(name=name, daemon=True)
    self.ending, self.error = threading.Event(), None

  def run(self):
    try:
      self.work()
    except Exception as error:
      self.error = error

  def check(self):
    check(self.error is None, f"{self.name} has failed: {self.error!r}")

  def finish(self, timeout_s):
    self.ending.set()
    self.join(timeout_s)
    self.check()
    check(not self.is_alive(), f"{self.name} hangs")


class Writer(Program):
  """Sends bursts. Only a writer that `may_fail` has a timeout shorter than the faults, and even it may see no error but an outage."""

  def __init__(self, name, client, log, pause_s=0.02, may_fail=False):
    super().__init__(name)
    self.log, self.pause_s, self.may_fail = log, pause_s, may_fail
    self.producer = client.producer(log)
    self.results = []  # by number: (partition, offset), ABSENT or IN_DOUBT
    self._pending = collections.deque()

  def work(self):
    draw = random.Random(self.name)
    while not self.ending.wait(draw.uniform(0, 2 * self.pause_s)):
      for _ in range(draw.randint(1, 12)):
        self._send(len(self.results) + len(self._pending))
      self._collect(wait=False)
    self._collect(wait=True)

  def abandon(self):
    """Give up the pending records, for which the interpreter's exit would wait."""
    with contextlib.suppress(quorate.Error):
      self.producer.close(0)

  def _send(self, number):
    try:
      self._pending.append(self.producer.send(line_of(self.name, number), key=key_of(self.name, number)))
    except quorate.Unavailable:
      if not self.may_fail:
        raise
      self._collect(wait=True)
      self.results.append(ABSENT)
      self.producer.resume()

  def _collect(self, wait):
    while self._pending and (wait or self._pending[0].done()):
      try:
        self.results.append(tuple(self._pending.popleft().result()))
      except quorate.Unavailable as error:
        if not self.may_fail:
          raise
        self.results.append(IN_DOUBT if error.in_doubt else ABSENT)


class Reader(Program):
  """Reads a log from its start. It may miss only the records that it was told retention has deleted."""

  def __init__(self, name, client, log, **settings):
    super().__init__(name)
    self.log, self.consumer = log, client.consumer(log, **settings)
    self.records = {}  # (partition, offset): (writer, number)
    self.next = {partition: at.next for partition, at in self.consumer.positions().items()}
    self.first = dict(self.next)

  def work(self):
    missed, times = collections.Counter(), collections.Counter()
    while not self.ending.is_set() and not self.consumer.done:
      for record in self.consumer.poll(0.2):
        partition, gap = record.partition, record.offset - self.next[record.partition]
        missed[partition] += gap
        check(gap == 0 or gap > 0 and missed[partition] <= self.consumer.positions()[partition].skipped,
              f"offset {record.offset} of partition {partition} instead of {self.next[partition]}")
        check(record.append_time_ns >= times[partition], f"the append time goes back at offset {record.offset} of partition {partition}")
        self.records[partition, record.offset] = identify(record)
        self.next[partition], times[partition] = record.offset + 1, record.append_time_ns
      time.sleep(0.01)  # larger batches cost less


def judge(results, seen, final, first):
  """What is wrong with one log, as {kind: [record]}.

  `results` has each writer's results by its name. `seen` and `final` are the records of a reader during the faults, and of one after them.
  `first` has each partition's first offset at the end.
  """
  wrong, places = collections.defaultdict(list), {}

  def is_gone(place, record):
    return final.get(place) != record and place[1] >= first[place[0]]

  for place, record in {**seen, **final}.items():
    if places.setdefault(record, place) != place:
      wrong["duplicated"].append(record)
    if place in seen and is_gone(place, seen[place]):
      wrong["retracted"].append(seen[place])
  for name, outcomes in results.items():
    homes, newest = {}, {}
    for number, outcome in enumerate(outcomes):
      record = name, number
      place = places.pop(record, None)
      if outcome == ABSENT and place:
        wrong["stored although reported absent"].append(record)
      if outcome in (ABSENT, IN_DOUBT):
        continue
      partition, offset = outcome
      if is_gone(outcome, record) or place not in (None, outcome):
        wrong["moved" if place not in (None, outcome) else "lost"].append(record)
      if homes.setdefault(number % KEYS, partition) != partition or offset <= newest.get(partition, -1):
        wrong["out of order"].append(record)
      newest[partition] = offset
  return {**wrong, **({"invented": list(places)} if places else {})}
