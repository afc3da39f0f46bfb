"""Measure Quorate's Kafka gateways and Apache Kafka in turns, with Kafka's own tools.

ProducerPerformance runs in one JVM, with acks=all and otherwise Java's defaults. On two cores, the brokers' JIT compilers distort Kafka's figures.
Needs the JDK, Maven, openssl and python3-kafka.
"""
import concurrent.futures
import contextlib
import itertools
import json
import math
import os
import re
import signal
import socket
import ssl
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import jvm
import tap
from cluster import Cluster, Daemons, Problem, scratch
from tokens import hs256

from . import host, report, rounds, systems
from .command import Arguments, Parser, at_least, checked
from .host import Process, cpu_seconds, output
from .report import say

SYSTEMS = {"quorate": "Quorate", "kafka-flush": "Kafka, flush.messages=1", "kafka": "Kafka, no flush"}
STREAMS = {"1": (100, 1), "64": (100, 64), "large-1": (1024, 1), "large-64": (1024, 64)}  # bytes of a record, and partitions
TRANSACTIONS = {f"commit-{partitions}": partitions for partitions in (2, 250, 1000)}
ROWS = [*STREAMS, "latency", "idle"]
PYTHON = "/usr/bin/python3"  # the interpreter that finds Debian's python3-kafka
LATENCY_BYTES = 100
CLIENT_JVM = ("-Xms1G", "-Xmx1G", "-XX:+UseParallelGC", "-XX:-UsePerfData")
ISSUER = {"name": "bench", "url": "https://id.example", "audience": "quorate", "secret": "s" * 40, "claim": "roles",
          "mappings": [{"value": "bench", "role": "bench"}]}

Figures = dict[tuple[str, str], float]  # by load and unit
Processes = list[Process]


class Servers(NamedTuple):
  system: str
  bootstrap: str
  all: Processes
  gateways: Processes


def found(pattern: str, text: str) -> float:
  if not (match := re.search(pattern, text, re.MULTILINE)):
    raise Problem(f"expected {pattern!r} in: {text}")
  return float(match[1])


@contextlib.contextmanager
def quorate(arguments: Arguments, security: str | None = None) -> Iterator[Any]:
  """Three nodes with their daemons. The caller starts the gateways, which are the member `kafka`."""
  import callers
  import gateways  # needs PYTHON

  settings = {**host.CONTROL, "dataplane": {"idle": arguments.idle}}
  with systems.Place(arguments.build, scratch()) as place, Daemons(
      place.enter_context(Cluster(arguments.build, place.directory, settings=settings, security=security))) as daemons:
    site: Any = callers.Site(daemons.cluster, daemons)
    site.kafka = gateways.Gateways(site.nodes, loops=arguments.loops)
    site.nodes.start()
    daemons.start()
    site.wait_ready()
    yield site


class Client:
  """One JVM runs the tools for all systems. A tool takes a number of records, which follows from the rate of its last run."""

  def __init__(self, java: Any, directory: str, settings: list[str]) -> None:
    self.java, self.directory, self.settings = java, directory, settings
    self.rates: dict[tuple[str, str], float] = {}
    self.topics = itertools.count()

  def tool(self, name: str, servers: Servers, topic: str, *words: Any) -> str:
    return str(self.java.run(f"org.apache.kafka.tools.{name}", "--bootstrap-server", servers.bootstrap, "--topic", topic, *words))

  @contextlib.contextmanager
  def topic(self, servers: Servers, partitions: int) -> Iterator[str]:
    name = f"bench-{next(self.topics)}"
    self.tool("TopicCommand", servers, name, "--create", "--partitions", partitions, "--replication-factor", 3,
              *(["--config", "flush.messages=1"] if servers.system == "kafka-flush" else []))
    self.java.run("prime", servers.bootstrap, name)
    os.sync()  # what the run before left to the kernel
    yield name
    self.tool("TopicCommand", servers, name, "--delete")

  @staticmethod
  def costed(load: str, servers: Servers, count: int, run: Callable[[], dict[str, float]]) -> Figures:
    """The figures of `run`, and the CPU time that it has cost for each record."""
    groups = {"servers' CPU, µs a record": servers.all, "of it in the gateways": servers.gateways}
    before = {unit: cpu_seconds(processes) for unit, processes in groups.items() if processes}
    figures = run() | {unit: (cpu_seconds(groups[unit]) - seconds) * 1e6 / count for unit, seconds in before.items()}
    return {(load, unit): value for unit, value in figures.items()}

  def stream(self, servers: Servers, row: str, seconds: float) -> Figures:
    size, partitions = STREAMS[row]
    count = math.ceil(self.rates.get((servers.system, row), 1e7 / size) * seconds)
    payload = os.path.join(self.directory, "payload")  # with --record-size, the tool spends its time on random letters
    with open(payload, "w", encoding="ascii") as out:
      out.write(os.urandom(size // 2).hex())

    def produce() -> dict[str, float]:
      said = self.tool("ProducerPerformance", servers, topic, "--num-records", count, "--throughput", -1, "--payload-file", payload,
                       "--command-property", "acks=all", *self.settings)
      self.rates[servers.system, row] = found(rf"^{count} records sent, ([\d.]+) records/sec.* 50th", said)
      return {"records/s": self.rates[servers.system, row]}

    def consume() -> dict[str, float]:
      said = self.tool("ConsumerPerformance", servers, topic, "--num-records", count + partitions, "--group", topic, "--hide-header")
      return {"records/s": found(rf"^(?:[^,]*, ){{4}}{count + partitions}, .*, ([\d.]+)$", said)}  # without the time to join the group

    load = f"{size:,} B, {partitions} partition{'s' * (partitions > 1)}"
    with self.topic(servers, partitions) as topic:
      return self.costed(f"produce {load}", servers, count, produce) | self.costed(f"consume {load}", servers, count, consume)

  def latency(self, servers: Servers, seconds: float) -> Figures:
    count = math.ceil(self.rates.get((servers.system, "latency"), 200) * seconds)

    def run() -> dict[str, float]:
      times = sorted(json.loads(self.java.run("latencies", servers.bootstrap, topic, count, LATENCY_BYTES)))
      said = self.tool("EndToEndLatency", servers, topic, "--num-records", count, "--producer-acks", "all", "--record-size", LATENCY_BYTES)
      self.rates[servers.system, "latency"] = 1e9 / statistics.mean(times)
      return {**{f"p{rank}, µs": times[math.ceil(count * rank / 100) - 1] / 1e3 for rank in (50, 99)},
              "EndToEndLatency's mean, µs": found(r"^Avg latency: ([\d.]+) ms", said) * 1e3}

    with self.topic(servers, 1) as topic:
      return self.costed("producer to consumer", servers, 2 * count, run)

  def transactions(self, servers: Servers, row: str, seconds: float) -> Figures:
    partitions = TRANSACTIONS[row]
    count = max(5, math.ceil(self.rates.get((servers.system, row), 0) * seconds))

    def run() -> dict[str, float]:
      whole_ns, commit_ns = report.medians(json.loads(self.java.run("commitTimes", servers.bootstrap, topic, count)))
      self.rates[servers.system, row] = 1e9 / whole_ns
      return {"p50, ms": whole_ns / 1e6, "of it the commit": commit_ns / 1e6}

    with self.topic(servers, partitions) as topic:
      return self.costed(f"a transaction over {partitions:,} partitions", servers, count * partitions, run)

  def measure(self, servers: Servers, row: str, seconds: float) -> Figures:
    began, compiled_s = time.monotonic(), systems.compiler_seconds(servers.all)
    load = self.transactions if row in TRANSACTIONS else self.stream
    figures = self.latency(servers, seconds) if row == "latency" else load(servers, row, seconds)
    spent_s = time.monotonic() - began
    say(f"{servers.system}, {row}: {' '.join(map(rounded, figures.values()))} "
        f"({spent_s:.1f} s, servers' JIT {(systems.compiler_seconds(servers.all) - compiled_s) / spent_s:.2f} CPUs)")
    return figures

  def warm_up(self, everybody: list[Servers], rows: list[str], seconds: float) -> None:
    """Run each row at least once, which also finds its rate. Small requests need the most time, because so few of them fit into a second."""
    deadline = time.monotonic() + seconds
    runs = list(itertools.product(rows, everybody))
    for number, (row, servers) in enumerate(itertools.cycle(runs)):
      if number >= len(runs) and time.monotonic() >= deadline:
        return
      self.measure(servers, row, 5 if row == "latency" and number >= len(runs) else 2)


@contextlib.contextmanager
def quorate_turn(arguments: Arguments) -> Iterator[Servers]:
  with quorate(arguments) as site, site.kafka:
    own = list(site.kafka.processes.values())
    yield Servers("quorate", site.kafka.bootstrap(), [*site.nodes.processes.values(), *site.daemons.processes.values(), *own], own)


def take_turns(arguments: Arguments, rows: list[str]) -> Iterator[tuple[str, Figures]]:
  """Quorate starts anew for each turn. Kafka starts once, and is paused during Quorate's turns."""
  jars = jvm.class_path()
  with systems.Place(arguments.build, scratch()) as place, jvm.running(jars, "", place.directory, CLIENT_JVM) as java:
    client = Client(java, place.directory, arguments.producer)
    bootstrap = ",".join(systems.start_brokers(place, jars)) if arguments.only != ["quorate"] else ""
    kafkas = {name: Servers(name, bootstrap, place.servers, []) for name in arguments.only if name != "quorate"}
    client.warm_up(list(kafkas.values()), rows, arguments.jvm_warmup)
    if "quorate" in arguments.only:
      place.signal(signal.SIGSTOP)
      with quorate_turn(arguments) as servers:
        client.warm_up([servers], rows, 0)
    for number, name in rounds.turns(arguments.only, arguments.runs):
      say(f"round {number}, {name}")
      place.signal(signal.SIGCONT if name in kafkas else signal.SIGSTOP)
      with contextlib.nullcontext(kafkas[name]) if name in kafkas else quorate_turn(arguments) as servers:
        yield from ((name, rounds.measure(f"{name}, {row}", lambda: client.measure(servers, row, arguments.seconds))) for row in rows)


def idle_mib(arguments: Arguments, has_tls: bool) -> float:
  """The resident size of one gateway. With TLS the cluster is secured, and each connection has a token of its own."""
  import gateways  # needs PYTHON

  with quorate(arguments, "required" if has_tls else None) as site, contextlib.ExitStack() as connections:
    if has_tls:
      certificate, key = (os.path.join(site.nodes.directory, name) for name in ("tls.pem", "tls.key"))
      output([*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=gateway -addext subjectAltName=IP:127.0.0.1".split(),
                    "-keyout", key, "-out", certificate])
      site.kafka.flags += ("--certificate", certificate, "--key", key)
      site.role("bench", "logs:append,read:bench*")
      site.change("post", "/v1/issuers", ISSUER)
      site.kafka.credentials = ("bench", site.client("bench", "bench"))
      context = ssl.create_default_context(cafile=certificate)

    def connect(number: int) -> None:
      connection = connections.enter_context(gateways.Connection(site.kafka.port(1)))
      connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # or the first request waits 40 ms behind the handshake
      if has_tls:
        now = int(time.time())
        token = hs256(ISSUER["secret"], {"iss": ISSUER["url"], "aud": "quorate", "sub": f"u{number}", "iat": now, "exp": now + 3600, "roles": ["bench"]})
        connection.socket = context.wrap_socket(connection.socket, server_hostname="127.0.0.1")
        tap.equal(connection.authenticate("OAUTHBEARER", f"n,,\x01auth=Bearer {token}\x01\x01".encode()).error_code, 0, "a login")
      connection.ask(gateways.MetadataRequest[1]([]))  # type: ignore[attr-defined]

    connections.enter_context(site.kafka)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
      list(pool.map(connect, range(arguments.connections)))
    resident_kib = host.counter(site.kafka.processes[1], "status", "VmRSS")
  return resident_kib / 1024


def rounded(value: float) -> str:
  """Three significant digits."""
  digits = 2 - math.floor(math.log10(value))
  return f"{round(value, digits):,.{max(0, digits)}f}"


def table(runs: list[tuple[str, Figures]], names: list[str]) -> str:
  others = names[1:] if names[0] == "quorate" else []
  rows = [["load", "figure", *(SYSTEMS[name] for name in names), *(f"Quorate ÷ {SYSTEMS[name]}" for name in others)]]
  for key in dict.fromkeys(key for _, figures in runs for key in figures):
    values = {name: own for name in names if (own := [figures[key] for system, figures in runs if system == name and key in figures])}
    medians = {name: statistics.median(own) for name, own in values.items()}
    cells = {name: rounded(medians[name]) + f" ({rounded(min(own))} to {rounded(max(own))})" * (len(own) > 1) for name, own in values.items()}
    rows.append([*key, *(cells.get(name, "") for name in names),
                 *(rounded(medians["quorate"] / medians[name]) if {name, "quorate"} <= set(medians) else "" for name in others)])
  return report.table(rows)


def options(parser: Parser) -> None:
  parser.set_defaults(build="build")
  parser.runs(3)
  parser.subset("--only", SYSTEMS, "the systems")
  parser.subset("--rows", [*ROWS, *TRANSACTIONS], f"the loads; also {', '.join(TRANSACTIONS)}", default=ROWS)
  parser.option("--seconds S", checked(float, "above 0 and at most 60", lambda value: 0 < value <= 60), 3, "roughly the time of each load")
  parser.option("--jvm-warmup S", at_least(0, float), 150, "seconds of load before Kafka's first turn")
  parser.option("--producer KEY=VALUE", str, [], "a setting of ProducerPerformance's client; may be repeated", action="append")
  parser.option("--connections N", at_least(0), 10000, "connections in the row 'idle'")
  parser.option("--loops N", at_least(0), None, "event loops of each gateway (default: the gateway's own)")
  parser.choice("--idle", "what Quorate's idle cores do", "adaptive", "poll", "thrifty")


def run(arguments: Arguments) -> None:
  if sys.executable != PYTHON:
    os.execv(PYTHON, [PYTHON, *sys.argv])
  if "quorate" in arguments.only:
    host.built(arguments.build, "control/quorate-kafka")
  signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
  host.raise_file_limit()
  runs: list[tuple[str, Figures]] = []
  try:
    if rows := [row for row in arguments.rows if row != "idle"]:
      runs.extend(take_turns(arguments, rows))
    for has_tls in (False, True) if "idle" in arguments.rows and "quorate" in arguments.only else ():
      load = f"{arguments.connections:,} idle connections{', with TLS and tokens' * has_tls}"
      runs.append(("quorate", {(load, "MiB of a gateway"): rounds.measure(load, lambda: idle_mib(arguments, has_tls), repeatable=False)}))
  finally:  # a failure or an interruption loses no figure
    if runs:
      print(f"{host.description()}, Kafka {systems.kafka_version()}, {time.strftime('%Y-%m-%d')}; "
            f"medians of {arguments.runs} × {arguments.seconds:g} s, and their ranges\n\n{table(runs, arguments.only)}")
