"""Play an ordinary day through Kafka's protocol, with Quorate and with Apache Kafka.

A few topics are busy and most are quiet. Four services send small records one by one with idempotent producers, and read them in groups that
commit automatically. The three machines are network namespaces with default settings, so Kafka does not flush. Costs are for each machine.
Needs root, nftables, python3-kafka and python3-confluent-kafka; for Kafka also the JDK and Maven.
"""
import concurrent.futures
import contextlib
import importlib
import os
import random
import struct
import sys
import threading
import time
from typing import Any

import jvm
import lab
from cluster import Problem, wait_for

from . import host, report, rounds, systems
from .command import COUNT, SECONDS, Arguments, Parser
from .kafka_bench import PYTHON

SYSTEMS = {"quorate": "Quorate", "kafka": "Kafka"}
ROWS = {"create_s": ("creating the topics, s", 1), "payload_mib": ("keys and values, MiB", 1), "disk_mib": ("disk, MiB", 1),
        "written_bytes": ("bytes written for each record, with commits", 0),
        "p50_ms": ("send to consumer, p50, ms", 2), "p99_ms": ("send to consumer, p99, ms", 2),
        "cores": ("CPU, cores", 3), "gateway_cores": ("of that, the gateway", 3), "memory_mib": ("memory, MiB", 0)}
MACHINES, SERVICES = 3, 4
KEY_BYTES, VALUE_BYTES = 10, 200
QUIET_S = 10  # the groups commit their last offsets, and an idle journal writes its records back
SENT = struct.Struct("d")  # begins each value

Figures = dict[str, float]


class Day(contextlib.ExitStack):
  def __init__(self, site: Any, arguments: Arguments) -> None:
    super().__init__()
    self.site, self.arguments, self.dice = site, arguments, random.Random(1)
    self.settings = {"bootstrap.servers": site.bootstrap(), "log_level": 2}
    self.topics = [f"topic-{number}" for number in range(arguments.topics)]
    self.kafka = importlib.import_module("confluent_kafka")  # needs PYTHON
    self.producers: list[Any] = []
    self.sent_count, self.is_over = 0, threading.Event()
    self.delays: dict[bytes, float] = {}  # by value, in the order of arrival

  def create_topics(self) -> float:
    """Returns the seconds until all partitions have leaders."""
    admin = importlib.import_module("confluent_kafka.admin")
    client = admin.AdminClient(self.settings)
    client.list_topics(timeout=60)

    def are_led() -> bool:
      known = client.list_topics(timeout=60).topics
      return all(name in known and sum(part.leader > 0 for part in known[name].partitions.values()) == self.arguments.partitions for name in self.topics)

    def are_created() -> bool:
      for name, result in client.create_topics(list(missing.values()), operation_timeout=60).items():
        if (error := result.exception() and result.exception().args[0].name()) in (None, "TOPIC_ALREADY_EXISTS"):
          del missing[name]
        elif error != "REQUEST_TIMED_OUT":
          raise Problem(f"cannot create {name}: {result.exception()}")
      return not missing

    began, missing = time.monotonic(), {name: admin.NewTopic(name, self.arguments.partitions, MACHINES) for name in self.topics}
    wait_for(are_created, 300, "all topics exist")
    wait_for(are_led, 120, "all partitions have leaders")
    return time.monotonic() - began

  def consume(self, service: int) -> None:
    with contextlib.closing(self.kafka.Consumer({**self.settings, "group.id": f"service-{service}", "auto.offset.reset": "earliest"})) as consumer:
      consumer.subscribe(self.topics[service::SERVICES])
      while not self.is_over.is_set():
        if (message := consumer.poll(0.2)) is not None and not message.error():
          self.delays.setdefault(message.value(), time.monotonic() - SENT.unpack_from(message.value())[0])

  def start_clients(self) -> None:
    pool = self.enter_context(concurrent.futures.ThreadPoolExecutor(SERVICES))
    try:
      for service in range(min(SERVICES, len(self.topics))):
        self.callback(pool.submit(self.consume, service).result)
        self.producers.append(self.kafka.Producer({**self.settings, "enable.idempotence": True, "linger.ms": 0}))
    finally:
      self.callback(self.is_over.set)
      self.callback(self.producers.clear)
    for number in range(len(self.topics)):  # a producer's first record of a topic waits for metadata
      self.send(number)

  def send(self, number: int) -> None:
    producer, key, rest = self.producers[number % SERVICES], self.dice.randbytes(KEY_BYTES), self.dice.randbytes(VALUE_BYTES - SENT.size)
    producer.produce(self.topics[number], SENT.pack(time.monotonic()) + rest, key)
    producer.poll(0)
    self.sent_count += 1

  def play(self, seconds: float) -> None:
    """Records arrive independently, and the topics' shares follow Zipf's law."""
    weights, due = [1 / (number + 1) for number in range(len(self.topics))], time.monotonic()
    end = due + seconds
    while due < end:
      time.sleep(max(0, due - time.monotonic()))
      self.send(self.dice.choices(range(len(weights)), weights)[0])
      due += self.dice.expovariate(self.arguments.rate)
    wait_for(lambda: len(self.delays) == self.sent_count, 120, "the consumers have all records")

  def usage(self) -> list[float]:
    processes = self.site.processes
    return [time.monotonic(), host.cpu_seconds(processes.values()), host.cpu_seconds(processes[key] for key in processes if key[1] == "gateway")]

  def written_bytes(self) -> int:
    time.sleep(QUIET_S)
    return sum(host.counter(process, "io", "write_bytes") for process in self.site.processes.values())

  def measure(self) -> Figures:
    first, written_before, before = self.sent_count, self.written_bytes(), self.usage()
    self.play(self.arguments.seconds)
    seconds, cpu_s, gateway_s = (now - then for now, then in zip(self.usage(), before))
    written_bytes = self.written_bytes() - written_before
    delays = sorted(list(self.delays.values())[first:])
    return {"cores": cpu_s / seconds / MACHINES, "gateway_cores": gateway_s / seconds / MACHINES, "written_bytes": written_bytes / len(delays) / MACHINES,
            "memory_mib": sum(host.counter(process, "smaps_rollup", "Pss") for process in self.site.processes.values()) / 1024 / MACHINES,
            **{f"p{percent}_ms": 1e3 * delays[len(delays) * percent // 100] for percent in (50, 99)}}


def disk_bytes(directory: str) -> int:
  total = 0
  for folder, _, names in os.walk(directory):
    for name in (".", *names):
      with contextlib.suppress(FileNotFoundError):  # the servers still run
        total += 512 * os.lstat(os.path.join(folder, name)).st_blocks
  return total


def run_system(arguments: Arguments, system: str) -> Figures:
  import sites  # needs PYTHON

  with getattr(sites, SYSTEMS[system])() as site, Day(site, arguments) as day:
    create_s = day.create_topics()
    day.start_clients()
    day.play(arguments.warmup)
    report.say(f"{system}: measuring")
    figures = rounds.figures(system, day.measure, repeatable=False)
    time.sleep(arguments.settle)
    disk_mib = disk_bytes(site.directory) / MACHINES / 2**20
  return {**figures, "create_s": create_s, "payload_mib": day.sent_count * (KEY_BYTES + VALUE_BYTES) / 2**20, "disk_mib": disk_mib}


def options(parser: Parser) -> None:
  parser.runs(1)
  parser.subset("--only", SYSTEMS, "the systems")
  parser.option("--topics N", COUNT, 40, "topics")
  parser.option("--partitions N", COUNT, 6, "partitions of each topic")
  parser.option("--rate N", COUNT, 50, "records a second")
  parser.option("--warmup S", SECONDS, 60, "seconds of load before the measurement")
  parser.option("--seconds S", SECONDS, 60, "seconds of the measurement")
  parser.option("--settle S", SECONDS, 1, "seconds without records before the disk is measured")
  parser.json()


def run(arguments: Arguments) -> None:
  if sys.executable != PYTHON:
    os.execv(PYTHON, [PYTHON, *sys.argv])
  if "quorate" in arguments.only:
    host.built(arguments.build, "control/quorate-kafka")
  if "kafka" in arguments.only:
    jvm.class_path()  # the download needs the outer network
  lab.enter_network()
  results: dict[str, list[Figures]] = {system: [] for system in arguments.only}
  for _, system in rounds.turns(arguments.only, arguments.runs):
    results[system].append(run_system(arguments, system))
    report.save(arguments.json, results)
  print(f"{host.description()}, Kafka {systems.kafka_version()}, {time.strftime('%Y-%m-%d')}; rounds: {arguments.runs}\n"
        f"{arguments.topics * arguments.partitions} partitions, {arguments.rate} records a second; medians, for each machine\n")
  rows = [[title, *(f"{report.medians([one[name] for one in results[system]]):,.{digits}f}" for system in results)] for name, (title, digits) in ROWS.items()]
  print(report.table([["", *(SYSTEMS[system] for system in results)], *rows], 1))
