"""The clients of waits_bench.py, whose programs are in tests/system/ecosystem/waits.

A program gets the brokers, a group and topics. It sends a record to each topic every 50 ms, and reads the topics as the group's only member.
It prints lines "EVENT VALUE TIME". Times are in microseconds, and a record's value is the time of its sending. Only the first topic is measured,
so the other records have the value 0, as has the event "assigned".
"""
import collections
import contextlib
import os
import shutil
import time
from collections.abc import Iterator
from typing import Any, NamedTuple, TextIO

import jvm
import tap

from . import host

PEERS_MODULE = os.path.join(tap.SOURCE, "tests/bench/peers/go.mod")  # pins the franz-go of the published figures
NAMES = ("java", "librdkafka", "franz-go", "pipeline")  # also of their topics


class Waits(NamedTuple):
  acknowledgement_s: float
  delivery_s: float
  counts: dict[str, int]


class History:
  def __init__(self, output: TextIO) -> None:
    self.output, self.rest = output, ""
    self.times: dict[str, dict[float, list[float]]] = collections.defaultdict(dict)  # by event and value, in seconds

  def sent(self, began: float, ended: float) -> list[float]:
    *lines, self.rest = (self.rest + self.output.read()).split("\n")
    for event, value, at in map(str.split, lines):
      self.times[event].setdefault(int(value) / 1e6, []).append(int(at) / 1e6)
    return [value for value in self.times["sent"] if began <= value < ended]

  def is_complete(self, began: float, ended: float) -> bool:
    """True if records were sent in this period, and each has failed, or is acknowledged and read."""
    sent = self.sent(began, ended)
    return bool(sent) and all(value in self.times["failed"] or value in self.times["acked"] and value in self.times["read"] for value in sent)

  def waits(self, began: float, ended: float) -> Waits:
    """A record that has not arrived counts as missing, and as waiting until now."""
    sent, now = self.sent(began, ended), time.time()
    kept = [value for value in sent if value not in self.times["failed"]]
    acknowledgement_s, delivery_s = (max((self.times[event].get(value, [now])[0] - value for value in kept), default=now - began)
                                     for event in ("acked", "read"))
    reads = [len(self.times["read"].get(value, ())) for value in kept]
    repeated = sum(at >= began for value in self.times["sent"] for at in self.times["read"].get(value, [])[1:])
    return Waits(acknowledgement_s, delivery_s, {"rebalances": sum(at >= began for at in self.times["assigned"].get(0, ())),
                                                 "failed": len(sent) - len(kept), "missing": reads.count(0), "repeated": repeated})


def install() -> dict[str, list[str]]:
  """Download and compile the clients. Returns their commands."""
  import kafka_ecosystem  # needs Debian's Python, and the build directory

  tap.need("go")
  ecosystem: Any = kafka_ecosystem
  shutil.copytree(ecosystem.FOLDER, ecosystem.WORK, dirs_exist_ok=True)
  folder, jars = os.path.join(ecosystem.WORK, "waits"), jvm.class_path()
  host.output(["go", "build", "-trimpath", "-buildvcs=false", f"-modfile={PEERS_MODULE}", "-o", "waits", "main.go"], 900, cwd=folder)
  host.output(["javac", "-proc:none", "-cp", jars, "Waits.java"], cwd=folder)
  java = ["java", *jvm.QUICK_START, "-Dorg.slf4j.simpleLogger.showDateTime=true", "-cp", f"{folder}:{jars}", "Waits"]
  confluent = [*ecosystem.confluent_python(), f"{folder}/confluent.py"]
  return dict(zip(NAMES, (java, confluent, [f"{folder}/waits"], confluent)))


@contextlib.contextmanager
def running(command: list[str], path: str) -> Iterator[History]:
  with (open(f"{path}.events", "wb") as events, open(f"{path}.log", "wb") as log, open(events.name, encoding="ascii") as output,
        host.running(*command, stdout=events, stderr=log)):
    yield History(output)
