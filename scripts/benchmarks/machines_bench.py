"""Measure one key-value service in Java on Quorate's state machines and on Aeron Cluster: rate, p99 and failover.

Both run three replicas of the service and a client in a fourth JVM, and acknowledge a command after two disks have it.
docs/benchmarks/peers.md has the method.
"""
import json
import os
import re
import select
import signal
import statistics
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import java_build
from cluster import Cluster, Problem, scratch

from . import host, report, rounds, systems
from .command import COUNT, SECONDS, Arguments, Parser, at_least, checked, several
from .host import Process
from .peers_bench import aeron_setting, require
from .report import say

HARNESS = "machines"
IN_FLIGHT_MAX = 16384
TIMEOUT_MAX_MS = 10_000  # Aeron's default
FAILOVER_S = 2  # of load around the kill
LATE_S = 30  # a load whose last result takes longer has failed
# aeron.properties stretches these to an hour, but a failover needs them to clear away a dead member.
AERON_DEFAULTS = ("aeron.image.liveness.timeout=10s", "aeron.publication.connection.timeout=5s", "aeron.archive.connect.timeout=5s")


class Service(NamedTuple):
  client: Process
  node_of_leader: Callable[[], list[Process]]  # prepares the failover, and returns what dies besides the elected member


class Unstable(Problem):
  """The service has changed its leader without a cause, or does not serve."""


def on_quorate(place: systems.Place, timeout_ms: int | None) -> Service:
  nodes = place.enter_context(Cluster(place.build, place.directory, logs=["demo", "store:partitions=3"], keep=True))
  nodes.start()
  java = ["env", f"QUORATE_LIBRARY={place.build}/dataplane/client/libquorate.so.0", *systems.aeron_java(place, HARNESS),
          "KeyValue$OnQuorate", nodes.endpoints(), nodes.name, timeout_ms or 5000]
  for member in range(3):
    place.serve(member, [*java, "member"])
  place.wait_until(lambda: all("ready" in printed(place, member) for member in range(3)), "the instances start")

  def node_of_leader() -> list[Process]:
    """The worst case: that node leads the election, the commands and the snapshots."""
    node = nodes.leader("store", partition=1)
    for partition in (0, 2):
      if nodes.leader("store", partition=partition) != node:
        nodes.quorate("member", "transfer", f"store/{partition}", str(node))
    return [nodes.processes[node]]

  return Service(place.serve(3, [*java, "client"], piped=True), node_of_leader)


def on_aeron(place: systems.Place, timeout_ms: int | None) -> Service:
  if timeout_ms:
    often = f"{timeout_ms * 100}us"
    times = {"leader.heartbeat.timeout": f"{timeout_ms}ms", "election.timeout": f"{timeout_ms}ms", "leader.heartbeat.interval": often,
             "election.status.interval": often, "appointed.leader.id": "-1"}
    place.aeron_settings = [*(f"aeron.cluster.{name}={value}" for name, value in times.items()), *AERON_DEFAULTS, *place.aeron_settings]
  return Service(systems.start_aeron(place, HARNESS, "KeyValue$AeronService", "KeyValue$OnAeron", 3 if timeout_ms else 1), list)


STARTS = {"quorate": on_quorate, "aeron": on_aeron}


def printed(place: systems.Place, member: int) -> str:
  return Path(f"{place.data(member)}.out").read_text("utf-8", "replace")


def elections(place: systems.Place) -> list[tuple[int, int]]:
  """(time, member), in order. Java's nanoTime and Python's monotonic time are the same clock."""
  return sorted((int(ns), member) for member in range(3) for ns in re.findall(r"^elected (\d+)\n", printed(place, member), re.M))


def answer(client: Process, timeout_s: float) -> str:
  if not select.select([client.stdout], [], [], timeout_s)[0]:
    raise Unstable("the client gets no answer")
  return systems.ask(client, "")


def begin_load(client: Process, in_flight: int, warmup_s: float, seconds: float) -> None:
  assert client.stdin
  os.write(client.stdin.fileno(), f"{in_flight} {warmup_s} {seconds}\n".encode())


def load(client: Process, in_flight: int, warmup_s: float, seconds: float) -> systems.Figures:
  begin_load(client, in_flight, warmup_s, seconds)
  figures: systems.Figures = json.loads(answer(client, warmup_s + seconds + LATE_S))
  return figures


def measure_rates(_: systems.Place, service: Service, arguments: Arguments) -> list[systems.Figures]:
  for in_flight in arguments.inflight:
    load(service.client, in_flight, 0, arguments.jvm_warmup / len(arguments.inflight))
  return [{"inflight": in_flight, **rounds.figures(f"{in_flight} in flight", lambda: load(service.client, in_flight, 0.3, arguments.seconds), before=os.sync)}
          for in_flight in arguments.inflight]


def measure_failover(place: systems.Place, service: Service, arguments: Arguments) -> list[systems.Figures]:
  load(service.client, 1, 0, arguments.jvm_warmup)
  victims = service.node_of_leader()
  place.wait_until(lambda: bool(elections(place)), "an election")
  before = elections(place)
  load(service.client, 1, 0, arguments.seconds)
  begin_load(service.client, 1, 0, FAILOVER_S)
  time.sleep(FAILOVER_S / 2)
  if elections(place) != before:
    raise Unstable("the leader has changed without a cause")
  victims.append(place.servers.pop(before[-1][1]))
  killed_ns = time.monotonic_ns()
  for victim in victims:
    victim.send_signal(signal.SIGKILL)
  gap_ms = json.loads(answer(service.client, FAILOVER_S + LATE_S))["gap_ms"]
  place.wait_until(lambda: elections(place) != before, "a successor")
  return [{"gap_ms": gap_ms, "elected_ms": (elections(place)[len(before)][0] - killed_ns) / 1e6}]


def take_turn(name: str, timeout_ms: int | None, arguments: Arguments) -> list[systems.Figures]:
  """On a new cluster: the failover with this timeout, or without one the rates."""
  with systems.Place(arguments.build, arguments.dir or scratch(), aeron_settings=arguments.aeron) as place:
    try:
      service = STARTS[name](place, timeout_ms)
      answer(service.client, systems.PATIENCE_S)
      figures = (measure_failover if timeout_ms else measure_rates)(place, service, arguments)
    except Problem as problem:
      raise type(problem)(f"{name}: {problem}{place.last_words()}") from None
  return figures


def stable_failover(name: str, timeouts_ms: dict[str, int], arguments: Arguments) -> list[systems.Figures]:
  """Doubles the system's timeout until a turn succeeds."""
  while True:
    try:
      return [{"timeout_ms": timeouts_ms[name], **figures} for figures in take_turn(name, timeouts_ms[name], arguments)]
    except Unstable as unstable:
      say(f"unstable with {timeouts_ms[name]} ms: {str(unstable).splitlines()[0]}")
      timeouts_ms[name] *= 2
      if timeouts_ms[name] > TIMEOUT_MAX_MS:
        raise


def tables(runs: list[systems.Figures]) -> str:
  def rows(key: str, *figures: str) -> list[list[str]]:
    groups: dict[tuple[int, str], list[systems.Figures]] = {}
    for run in (run for run in runs if key in run):
      groups.setdefault((run[key], run["system"]), []).append(run)
    return [[name, f"{value:,}", *(f"{statistics.median(run[figure] for run in group):,.0f}" for figure in figures), str(len(group))]
            for (value, name), group in sorted(groups.items())]

  return "\n\n".join([
    report.table([["system", "in flight", "commands/s", "p50 µs", "p99 µs", "rounds"], *rows("inflight", "per_s", "p50_us", "p99_us")], left=1),
    report.table([["kill -9", "lease or timeout ms", "longest wait for a result ms", "successor elected ms", "rounds"],
                  *rows("timeout_ms", "gap_ms", "elected_ms")], left=1)])


def options(parser: Parser) -> None:
  parser.runs(5)
  parser.json()
  parser.subset("--only", STARTS, "the systems")
  parser.subset("--parts", ("rates", "failover"), "the measurements")
  parser.option("--inflight N,...", several(checked(int, f"from 1 to {IN_FLIGHT_MAX}", lambda value: 1 <= value <= IN_FLIGHT_MAX)), "1,64,1024",
                "commands in flight")
  parser.option("--seconds S", SECONDS, 5, "measured time of each load, and time without an election before the kill")
  parser.option("--jvm-warmup S", SECONDS, 30, "seconds of load after each start")
  parser.option("--lease MS", at_least(50), 100, "Quorate's lease in the failover; it doubles while it is unstable")
  parser.option("--aeron-timeout MS", COUNT, 50, "Aeron's heartbeat and election timeouts in the failover; likewise")
  parser.add_argument("--aeron", metavar="NAME=VALUE", action="append", default=[], type=aeron_setting, help="as in `scripts/bench peers`")


def run(arguments: Arguments) -> None:
  require(["aeron"], False)
  host.built(arguments.build, "dataplane/client/libquorate.so.0")
  systems.build_harness(arguments.build, "aeron")
  peers = os.path.join(arguments.build, "peers")
  java_build.compile_with_binding(arguments.build, f"{peers}/{HARNESS}", f"{systems.HARNESSES}/KeyValue.java", f"{systems.HARNESSES}/AeronMember.java",
                                  class_path=f"{peers}/{systems.AERON_JAR}")
  timeouts_ms = {"quorate": arguments.lease, "aeron": arguments.aeron_timeout}
  runs: list[systems.Figures] = []
  for number, name in rounds.turns(arguments.only, arguments.runs):
    for part in arguments.parts:
      for figures in take_turn(name, None, arguments) if part == "rates" else stable_failover(name, timeouts_ms, arguments):
        runs.append({"round": number, "system": name, **figures})
        say(json.dumps(runs[-1]))
      report.save(arguments.json, {"machine": host.description(), "aeron": systems.AERON_VERSION, "runs": runs})
  print(f"{host.description()}; medians\n\n{tables(runs)}")
