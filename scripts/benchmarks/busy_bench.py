"""Play a busy hour through Kafka's Java client, with Quorate and with Apache Kafka: backlogs, and many keyed producers.

The three machines are network namespaces with default settings, so Kafka does not flush. Quorate restarts after storing a backlog, and reads it from the disk;
Kafka serves it from the page cache, unless --cold is given. A number in --rows is a backlog of so many partitions. In `ten`, ten consumers read the backlog
of 64 together. In `beside`, a producer appends lone records to another topic while that backlog drains. In `keyed`, 50 producers write 300 partitions at
their retention limit. The systems take turns, and each idles during the other's. Needs root, nftables, python3-kafka, the JDK and Maven.
"""
import contextlib
import json
import os
import pathlib
import sys
import time
from typing import Any

import jvm
import lab

from . import host, report, rounds, systems
from .command import COUNT, SECONDS, Arguments, Parser
from .day_bench import SYSTEMS
from .kafka_bench import CLIENT_JVM, PYTHON, Figures, rounded, table

ROWS = ["1", "64", "1000", "ten", "beside", "keyed"]
RECORD_BYTES = 1024
KEYED_PRODUCERS, KEYED_PARTITIONS, RETENTION_BYTES = 50, 300, 1 << 20  # Kafka's smallest segment


class Hour:
  def __init__(self, site: Any, java: Any, arguments: Arguments) -> None:
    self.site, self.java, self.arguments = site, java, arguments
    self.count = (arguments.mib << 20) // RECORD_BYTES
    self.topics: set[str] = set()

  def create(self, topic: str, partitions: int, *settings: str) -> bool:
    """Returns False if the topic exists already."""
    if topic in self.topics:
      return False
    self.topics.add(topic)
    self.java.tool("topics", "--create", "--topic", topic, "--partitions", partitions, "--replication-factor", 3, *(f"--config={one}" for one in settings))
    self.java.run("prime", self.java.bootstrap, topic)
    return True

  def backlog(self, partitions: int) -> str:
    if self.create(topic := f"backlog-{partitions}", partitions):
      self.java.run("flood", topic, 1, 0, self.count, RECORD_BYTES, False)
      for node in self.site.machines if "node" in self.site.PROGRAMS else ():
        self.site.kill(node)
      self.site.heal()
      self.java.run("drain", topic, 1)  # warms up
    os.sync()
    for path in pathlib.Path(self.site.directory).glob(f"**/{topic}-*/*.log") if self.arguments.cold else ():  # Kafka's segments
      with path.open("rb") as segment:
        os.posix_fadvise(segment.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    return topic

  def usage(self) -> list[float]:
    processes = self.site.processes.values()
    return [host.cpu_seconds(processes), sum(host.counter(process, "io", "read_bytes") for process in processes)]

  def timed(self, load: str, *words: Any) -> float:
    """Run a case that prints its seconds."""
    return rounds.measure(load, lambda: float(self.java.run(*words)), repeatable=False)

  def drain(self, load: str, topic: str, readers: int) -> Figures:
    before, count = self.usage(), readers * self.count
    seconds = self.timed(load, "drain", topic, readers)
    cpu_s, read_bytes = (now - then for now, then in zip(self.usage(), before))
    figures = {(load, "records/s"): count / seconds, (load, "servers' CPU, µs a record"): 1e6 * cpu_s / count}
    if "node" in self.site.PROGRAMS or self.arguments.cold:
      figures[load, "bytes read for each byte of the backlog"] = read_bytes / self.count / RECORD_BYTES
    return figures

  def beside(self) -> Figures:
    self.create("lone", 3)
    times = json.loads(self.java.run("appendBeside", "lone", self.backlog(64), self.arguments.seconds))
    return {(load, f"p{percent}, µs"): sorted(own)[len(own) * percent // 100] / 1e3
            for load, own in zip(("appends alone", "appends beside a backlog"), times) for percent in (50, 99)}

  def keyed(self) -> Figures:
    self.create("keyed", KEYED_PARTITIONS, f"retention.bytes={RETENTION_BYTES}", f"segment.bytes={RETENTION_BYTES}")
    load, warm = f"{KEYED_PRODUCERS} keyed producers", KEYED_PARTITIONS * RETENTION_BYTES // RECORD_BYTES
    seconds = self.timed(load, "flood", "keyed", KEYED_PRODUCERS, warm, self.count, RECORD_BYTES, True)
    return {(load, "records/s"): self.count / seconds}

  def measure(self, row: str) -> Figures:
    if row == "ten":
      return self.drain("ten readers of one backlog", self.backlog(64), 10)
    if row.isdigit():
      return self.drain(f"backlog of {int(row):,}", self.backlog(int(row)), 1)
    return self.keyed() if row == "keyed" else self.beside()


def options(parser: Parser) -> None:
  parser.runs(3)
  parser.subset("--only", SYSTEMS, "the systems")
  parser.subset("--rows", ROWS, "the loads")
  parser.option("--mib N", COUNT, 400, "MiB of records in each load")
  parser.option("--seconds S", SECONDS, 5, "seconds of appends alone, and again beside a backlog")
  parser.add_argument("--cold", action="store_true", help="drop Kafka's backlog from the page cache before each round")


def run(arguments: Arguments) -> None:
  if sys.executable != PYTHON:
    os.execv(PYTHON, [PYTHON, *sys.argv])
  import sites  # needs PYTHON

  if "quorate" in arguments.only:
    host.built(arguments.build, "control/quorate-kafka")
  jars = jvm.class_path()  # the download needs the outer network
  lab.enter_network()
  host.raise_file_limit()
  runs: list[tuple[str, Figures]] = []
  with contextlib.ExitStack() as stack:
    hours = {}
    for system in arguments.only:
      site = stack.enter_context(getattr(sites, SYSTEMS[system])())
      java = stack.enter_context(jvm.running(jars, site.bootstrap(), site.directory, (*CLIENT_JVM, "-Xmx3G", jvm.QUICK_START[0])))
      hours[system] = Hour(site, java, arguments)
    for row in arguments.rows:
      for _, system in rounds.turns(arguments.only, arguments.runs):
        runs.append((system, hours[system].measure(row)))
        report.say(f"{system}, {row}: {' '.join(map(rounded, runs[-1][1].values()))}")
  print(f"{host.description()}, Kafka {systems.kafka_version()}, {time.strftime('%Y-%m-%d')}; medians of {arguments.runs}, and their ranges\n\n"
        f"{table(runs, arguments.only)}")
