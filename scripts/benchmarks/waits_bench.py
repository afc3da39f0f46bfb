"""Measure how long Kafka's clients wait during faults, with Quorate and with Apache Kafka.

Three network namespaces each hold a node, a daemon and a gateway, or a Kafka broker that is also a controller. Both systems have their default
settings, and the JVMs run without their optimizing compiler. Java's client, librdkafka and franz-go run at the same time with their defaults. Each
sends 20 records a second to its own topic of six partitions and three replicas, and reads them in a group. The pipeline is librdkafka too: a producer,
an exactly-once copy in transactions, and a consumer of the copy. Its acknowledgement is the copy's commit.

Each fault gets new clients. The victim leads a third of their partitions, and coordinates their groups and transactions. A fault lasts at least seven
seconds, and until all clients have recovered or --limit is reached. The machine's return is measured too. A record that has not arrived within half
of --limit after that is missing. After kill -9 of all machines, they start again three seconds later. For the offline partition, the clients also use
a topic whose only replica is on the killed machine, and the figures are those of the other topics.

Needs root, nftables, Go, the JDK, Maven, pip and python3-kafka.
"""
import collections
import contextlib
import functools
import os
import struct
import sys
import time
from collections.abc import Callable
from typing import Any

import lab
from cluster import Problem, Timeout, wait_for

from . import host, report, rounds, systems, waits_clients
from .command import SECONDS, Arguments, Parser
from .kafka_bench import PYTHON
from .waits_clients import NAMES, History, Waits

SYSTEMS = {"quorate": "Quorate", "kafka": "Kafka"}
FAULTS = {"restart": "rolling restart", "node": "`kill -9` of a node", "gateway": "`kill -9` of a gateway", "machine": "`kill -9` of a machine",
          "cut": "cut off from its peers", "inbound": "cut off, inbound only", "outbound": "cut off, outbound only", "silent": "a silent machine",
          "offline": "a partition goes offline", "all": "`kill -9` of all machines"}
NODES = (1, 2, 3)
PARTITIONS = 6
HOLD_S = 7  # every consumer sends a heartbeat and a commit in this time
CALM_S = 5  # before each fault; consumers commit in this time, and franz-go may ask for metadata again
SILENT_S = 60  # is added to the limit, because librdkafka gives up on a request after this time
GROUP, TRANSACTION = 0, 1

Rows = dict[str, dict[str, Waits]]  # by title and client


def create_topics(site: Any) -> None:
  from kafka.protocol.admin import CreateTopicsRequest

  topics: list[Any] = [(name, PARTITIONS, len(NODES), [], []) for name in (*NAMES, "copies")]
  with site.connect(1) as connection:
    errors = connection.ask(CreateTopicsRequest[3](topics, 60000, False)).topic_errors
  if any(row[1] for row in errors):
    raise Problem(f"cannot create the topics: {errors}")


class Trial(contextlib.ExitStack):
  """One fault, with new clients. The victim coordinates their groups and transactions, and leads partitions of each topic."""

  def __init__(self, site: Any, victim: int, limit_s: float) -> None:
    super().__init__()
    self.site, self.victim, self.limit_s = site, victim, limit_s
    self.is_kafka = "broker" in site.PROGRAMS
    self.histories: dict[str, History] = {}

  def ask(self, key: int, version: int, body: bytes) -> bytes:
    with self.site.connect(self.victim) as connection:
      connection.send_frame(struct.pack(">hhih", key, version, 0, -1) + body)
      return bytes(connection.receive_frame())

  def coordinates(self, name: str, kind: int) -> bool:
    answer = self.ask(10, 1, struct.pack(f">h{len(name)}sb", len(name), name.encode(), kind))  # FindCoordinator
    message_bytes = max(struct.unpack_from(">h", answer, 10)[0], 0)
    return bool(struct.unpack_from(">i", answer, 12 + message_bytes)[0] == self.victim)

  def try_group(self) -> str | None:
    name = os.urandom(6).hex()
    return name if all([self.coordinates(name, kind) for kind in (GROUP, TRANSACTION)]) else None

  def spread_leaders(self) -> bool:
    """Returns True if the victim then leads partitions of each topic."""
    from kafka.protocol.metadata import MetadataRequest

    if self.is_kafka:  # ElectLeaders, since Kafka returns to its preferred leaders only every five minutes
      self.ask(43, 0, struct.pack(">ii", -1, 30000))
    else:
      for group in self.site.nodes.status()["groups"]:
        if group.get("leader") != (node := NODES[group["partition"] % len(NODES)]):
          self.site.nodes.quorate("member", "transfer", f"{group['log']}/{group['partition']}", str(node), "--yes", check=False)
    with self.site.connect(self.victim) as connection:
      topics = connection.ask(MetadataRequest[5]([*NAMES, "copies"], False)).topics
    return all(any(row[2] == self.victim for row in topic[3]) for topic in topics)

  def add_lone_topic(self) -> str:
    """Create a topic whose only replica is on the victim. It is deleted with the trial."""
    from kafka.protocol.admin import CreateTopicsRequest, DeleteTopicsRequest

    def ask(request: Any) -> Any:
      with self.site.connect(self.victim % len(NODES) + 1) as connection:
        return connection.ask(request)

    name = f"lone-{os.urandom(4).hex()}"
    if (row := ask(CreateTopicsRequest[3]([(name, -1, -1, [(0, [self.victim])], [])], 60000, False)).topic_errors[0])[1]:
      raise Problem(f"cannot create a topic: {row}")
    self.callback(ask, DeleteTopicsRequest[3]([name], 60000))
    return name

  def is_complete(self, began: float, ended: float) -> bool:
    return all(history.is_complete(began, ended) for history in self.histories.values())

  def start(self, commands: dict[str, list[str]], prefix: str, *topics: str) -> None:
    wait_for(self.spread_leaders, 120, f"machine {self.victim} leads partitions of each topic")
    for name, command in commands.items():
      group = wait_for(self.try_group, 120, f"a group that machine {self.victim} coordinates")
      self.histories[name] = self.enter_context(waits_clients.running([*command, self.site.bootstrap(), group, name, *topics], f"{prefix}-{name}"))
    wait_for(lambda: self.is_complete(time.time() - CALM_S - 1, time.time() - 2), 120, "all clients work")

  def hold(self, seconds: float, limit_s: float) -> float:
    """Wait so long, and then until the records of the last two seconds have arrived. Returns the end of those seconds."""
    time.sleep(seconds)
    ended = time.time()
    with contextlib.suppress(Timeout):
      wait_for(lambda: self.is_complete(ended - 2, ended), limit_s - seconds, "the records")
    return ended

  def restart(self) -> None:
    for node in NODES:
      self.site.stop(node)
      self.site.heal()
      self.hold(CALM_S, self.limit_s)

  def kill_all(self) -> None:
    for node in NODES:
      self.site.kill(node)
    time.sleep(3)
    self.site.heal()

  def inject(self, fault: str) -> None:
    site, victim = self.site, self.victim
    actions: dict[str, Callable[[], Any]] = {
      "restart": self.restart, "node": lambda: site.kill(victim, "node"), "gateway": lambda: site.kill(victim, "gateway"),
      "machine": lambda: site.kill(victim), "cut": lambda: site.cut(victim), "inbound": lambda: site.cut(victim, outbound=False),
      "outbound": lambda: site.cut(victim, inbound=False), "silent": lambda: site.silence(victim), "offline": lambda: site.kill(victim),
      "all": self.kill_all}
    actions[fault]()

  def waits(self, began: float, ended: float) -> dict[str, Waits]:
    return {name: history.waits(began, ended) for name, history in self.histories.items()}

  def measure(self, fault: str) -> Rows:
    began, later = time.time() - 1, {}  # records are under way when the fault begins
    self.inject(fault)
    self.hold(2 if fault == "restart" else HOLD_S, self.limit_s + SILENT_S * (fault == "silent"))
    if fault == "offline":
      later["a partition stays offline"] = self.waits(time.time(), self.hold(5, self.limit_s))
    self.site.heal()
    return {FAULTS[fault]: self.waits(began, self.hold(3, self.limit_s / 2)), **later}


def cell(results: list[Waits]) -> str:
  counts = sum((collections.Counter(result.counts) for result in results), collections.Counter[str]())
  return ", ".join([f"{max(result.acknowledgement_s for result in results):.1f} / {max(result.delivery_s for result in results):.1f}",
                    *(f"{name}: {count}" for name, count in counts.items())])


def run_system(arguments: Arguments, system: str, commands: dict[str, list[str]], results: dict[tuple[str, str], list[dict[str, Waits]]]) -> None:
  import sites  # needs PYTHON

  with getattr(sites, SYSTEMS[system])() as site:
    create_topics(site)
    os.makedirs(logs := arguments.logs or site.directory, exist_ok=True)
    for number in range(arguments.runs):
      for index, fault in enumerate(arguments.faults):
        if system == "kafka" and fault in ("node", "gateway"):
          continue
        with Trial(site, NODES[(number + index) % len(NODES)], arguments.limit) as trial:
          name = f"{system}-{number + 1}-{fault}"
          trial.start(commands, os.path.join(logs, name), *([trial.add_lone_topic()] if fault == "offline" else []))
          report.say(f"{name}: machine {trial.victim} at {time.time():.3f}")
          for title, row in rounds.measure(name, functools.partial(trial.measure, fault), repeatable=False).items():
            report.say("  " + "; ".join(f"{client} {cell([waits])}" for client, waits in row.items()))
            results.setdefault((title, SYSTEMS[system]), []).append(row)


def options(parser: Parser) -> None:
  parser.runs(1)
  parser.subset("--only", SYSTEMS, "the systems")
  parser.subset("--faults", FAULTS, "the faults")
  parser.option("--limit S", SECONDS, 30, f"end a fault after this time, and a silence {SILENT_S} s later, even if clients still wait")
  parser.option("--logs DIR", os.path.abspath, None, "keep the clients' events and logs there; RDKAFKA_DEBUG sets librdkafka's `debug`")


def run(arguments: Arguments) -> None:
  if sys.executable != PYTHON:
    os.execv(PYTHON, [PYTHON, *sys.argv])
  if "quorate" in arguments.only:
    host.built(arguments.build, "control/quorate-kafka")
  commands = waits_clients.install()  # the downloads need the outer network
  lab.enter_network()
  results: dict[tuple[str, str], list[dict[str, Waits]]] = {}
  try:
    for system in arguments.only:
      run_system(arguments, system, commands, results)
  finally:  # a failure or an interruption loses no figure
    if results:
      print(f"{host.description()}, Kafka {systems.kafka_version()}, {time.strftime('%Y-%m-%d')}; rounds: {arguments.runs}\n"
            "The longest waits for the acknowledgement / for the delivery, in seconds\n")
      print(report.table([["fault", "system", *NAMES], *([*key, *(cell([row[name] for row in rows]) for name in NAMES)] for key, rows in results.items())]))
