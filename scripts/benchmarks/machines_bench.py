"""Measure one key-value service in Java on Quorate's state machines and on Aeron Cluster: rate, p99 and failover.

Both run three replicas of the service and a client in a fourth JVM, and acknowledge a command after two disks have it.
The service is tests/bench/peers/KeyValue.java. Each command is one message of 64 bytes, and the client checks every result. Quorate takes snapshots
as by default, and Aeron takes none. Aeron has the settings of `scripts/bench peers`. Needs `scripts/install-deps peers`.

Rates. Each system starts once, with long timeouts, and runs the loads until its JIT compilers use less than 0.02 CPUs, or for --jvm-warmup.
If the column `JIT CPUs` is not near 0, raise --jvm-warmup. Aeron runs with the idle strategies yield and backoff, in separate rows.

Failover. Each round has a new cluster and one command in flight. After 3 s of load, kill -9 ends Aeron's leader, or Quorate's elected instance and
the node that leads all three partitions. The table gives the longest wait for a result, and the time until a successor knows that its election is
committed. A round is `unstable`, and has no figures, if a member reports an election or an error in the second before the kill, or if the service
does not start or recover. Two such rounds end the rounds with that timeout.

In the failover, Aeron uses backoff, and has settings of its own:
- The heartbeat interval is a tenth of the heartbeat timeout.
- The election timeout is a fifth of the heartbeat timeout, because a ballot that lacks the dead member's vote lasts for the whole election timeout.
- Term buffers have 1 MiB and are sparse, because a follower must create them and join the new log within the heartbeat timeout.
- The first election has timeouts of 10 s for heartbeats and 500 ms for the election, because the JVMs are still loading classes.
A new leader repeats the SETUP frame of its log only every 100 ms, a constant in Aeron. A follower with a timeout that short can need several attempts
to join, so 200 ms is measured too.
"""
import collections
import functools
import json
import os
import re
import select
import signal
import statistics
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

import java_build
from cluster import Cluster, Problem, scratch, wait_for

from . import host, report, rounds, systems
from .command import COUNT, SECONDS, Arguments, Parser, at_least, checked, several
from .host import Process
from .peers_bench import aeron_setting, require
from .report import say

HARNESS = "machines"
IN_FLIGHT_MAX = 16384
LATE_S = 10  # a load whose last result takes longer has failed
START_S = 15  # for a failover's cluster, which may never serve if its timeout is too short
UNSTABLE_MAX = 2  # turns with one timeout
JIT_QUIET_CPUS = 0.02  # the warm-up ends when the JIT compilers of all JVMs use less than this
FAILOVER_WARMUP_S = 2
STABLE_S = 1  # of load before the kill, in which no member may report an election or an error
KILL_AFTER_S = 0.2
FAILOVER_S = 1  # of load around the kill; it also lasts until its last result

# With fewer cores than polling threads, no idle strategy is the best for every load, so the rates are measured with both.
AERON_IDLES = ("idle=yield", "idle=backoff")
AERON_FAILOVER = (
  "aeron.cluster.appointed.leader.id=-1",
  "idle=backoff",  # Aeron's default
  # An election creates new term buffers, and a follower must join the new log within the heartbeat timeout. Touching the 192 MiB of
  # aeron.properties takes longer, so the follower would start over forever ("failed to join live log").
  "aeron.term.buffer.sparse.file=true", "aeron.pre.touch.mapped.memory=false",
  "aeron.cluster.log.channel=aeron:udp?term-length=1m", "aeron.cluster.ingress.channel=aeron:udp?term-length=1m",
  # Aeron's defaults. aeron.properties stretches them to an hour, but here they must clear away a dead member.
  "aeron.image.liveness.timeout=10s", "aeron.publication.connection.timeout=5s", "aeron.archive.connect.timeout=5s")

Column = Callable[[list[systems.Figures]], str]


class Service(NamedTuple):
  client: Process
  node_of_leader: Callable[[], list[Process]]  # prepares the failover, and returns what dies besides the elected member


class Unstable(Problem):
  """The service has changed its leader without a cause, or does not serve."""


def on_quorate(place: systems.Place, timeout_ms: int | None) -> Service:
  nodes = place.enter_context(Cluster(place.build, place.directory, logs=["demo", "store:partitions=3"], keep=True))
  nodes.start()
  java = ["env", f"QUORATE_LIBRARY={place.build}/dataplane/client/libquorate.so.0", *systems.aeron_java(place, HARNESS), java_build.NATIVE_ACCESS,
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
    # A ballot that lacks the dead member's vote always lasts for the whole election timeout, so that timeout is short.
    divisors = {"leader.heartbeat.timeout": 1, "leader.heartbeat.interval": 10, "election.timeout": 5, "election.status.interval": 20}
    times = (f"aeron.cluster.{name}={timeout_ms * 1000 // divisor}us" for name, divisor in divisors.items())
    place.aeron_settings = [*AERON_FAILOVER, *times, *place.aeron_settings]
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


def load_with_jit(place: systems.Place, client: Process, in_flight: int, warmup_s: float, seconds: float) -> systems.Figures:
  """Adds the CPUs that the JIT compilers used meanwhile."""
  compiled_s = systems.compiler_seconds(place.servers)
  figures = load(client, in_flight, warmup_s, seconds)
  return {**figures, "jit_cpus": max(0, systems.compiler_seconds(place.servers) - compiled_s) / (warmup_s + seconds)}


def measure_rates(place: systems.Place, service: Service, arguments: Arguments) -> list[systems.Figures]:
  measure = functools.partial(load_with_jit, place, service.client)
  deadline = time.monotonic() + arguments.jvm_warmup
  while time.monotonic() < deadline:
    if max(measure(in_flight, 0, 1)["jit_cpus"] for in_flight in arguments.inflight) < JIT_QUIET_CPUS:
      break
  return [{"round": number + 1, "inflight": in_flight,
           **rounds.figures(f"{in_flight} in flight", lambda: measure(in_flight, 0.1, arguments.seconds), before=os.sync)}
          for number in range(arguments.runs) for in_flight in arguments.inflight]


def measure_failover(place: systems.Place, service: Service, arguments: Arguments) -> list[systems.Figures]:
  load(service.client, 1, 0, min(arguments.jvm_warmup, FAILOVER_WARMUP_S))
  victims = service.node_of_leader()
  place.wait_until(lambda: bool(elections(place)), "an election")
  before, outputs = elections(place), [printed(place, member) for member in range(3)]
  load(service.client, 1, 0, STABLE_S)
  began_s = time.monotonic()
  begin_load(service.client, 1, 0, FAILOVER_S)
  time.sleep(KILL_AFTER_S)
  if [printed(place, member) for member in range(3)] != outputs:
    raise Unstable("a member has reported an election or an error before the kill")
  victims.append(place.servers.pop(before[-1][1]))
  killed_ns = time.monotonic_ns()
  for victim in victims:
    victim.send_signal(signal.SIGKILL)
  if time.monotonic() - began_s > FAILOVER_S / 2:
    raise Unstable("the kill came too late for the load")
  gap_ms = json.loads(answer(service.client, LATE_S))["gap_ms"]
  wait_for(lambda: elections(place) != before, LATE_S, "a successor", Unstable)
  return [{"gap_ms": gap_ms, "elected_ms": (elections(place)[len(before)][0] - killed_ns) / 1e6}]


def take_turn(name: str, timeout_ms: int | None, arguments: Arguments, *aeron_settings: str) -> list[systems.Figures]:
  """On a new cluster: the failover with this timeout, or without one the rates."""
  with systems.Place(arguments.build, arguments.dir or scratch(), aeron_settings=[*aeron_settings, *arguments.aeron]) as place:
    try:
      service = STARTS[name](place, timeout_ms)
      answer(service.client, START_S if timeout_ms else systems.PATIENCE_S)
      figures = (measure_failover if timeout_ms else measure_rates)(place, service, arguments)
    except Problem as problem:
      raise type(problem)(f"{name}: {problem}{place.last_words()}") from None
  return figures


def rates(arguments: Arguments) -> Iterator[systems.Figures]:
  """Each system starts and warms up once, and then runs all rounds."""
  idles = [setting for setting in arguments.aeron if setting.startswith("idle=")][-1:] or AERON_IDLES
  for name in arguments.only:
    for settings in [[idle] for idle in idles] if name == "aeron" else [[]]:
      for figures in take_turn(name, None, arguments, *settings):
        yield {"system": ", ".join([name, *settings]), **figures}


def failovers(arguments: Arguments) -> Iterator[systems.Figures]:
  """Each turn has a new cluster. An unstable turn has no figures, and too many of them end the rounds with that timeout."""
  timeouts_ms = {"quorate": arguments.lease, "aeron": arguments.aeron_timeout}
  unstable_turns: collections.Counter[tuple[str, int]] = collections.Counter()
  for number, name in rounds.turns(arguments.only, arguments.runs):
    for timeout_ms in (timeout_ms for timeout_ms in timeouts_ms[name] if unstable_turns[name, timeout_ms] < UNSTABLE_MAX):
      try:
        figures, = take_turn(name, timeout_ms, arguments)
      except Unstable as unstable:
        say(f"unstable with {timeout_ms} ms: {unstable}")
        unstable_turns[name, timeout_ms] += 1
        figures = {"unstable": 1}
      yield {"system": name, "round": number, "timeout_ms": timeout_ms, **figures}


PARTS = {"rates": rates, "failover": failovers}


def tables(runs: list[systems.Figures]) -> str:
  def median(figure: str, digits: int = 0, ranged: bool = False) -> Column:
    def cell(group: list[systems.Figures]) -> str:
      if not (values := [run[figure] for run in group if figure in run]):
        return "-"
      return f"{statistics.median(values):,.{digits}f}" + f" ({min(values):,.0f} to {max(values):,.0f})" * ranged
    return cell

  def total(figure: str) -> Column:
    return lambda group: f"{sum(run.get(figure, 0) for run in group):,}"

  def table(key: str, titles: list[str], columns: dict[str, Column]) -> str:
    groups: dict[tuple[int, str], list[systems.Figures]] = {}
    for run in (run for run in runs if key in run):
      groups.setdefault((run[key], run["system"]), []).append(run)
    rows = [[name, f"{value:,}", *(column(group) for column in columns.values()), str(len(group))] for (value, name), group in sorted(groups.items())]
    return report.table([[*titles, *columns, "rounds"], *rows], left=1) if rows else ""

  return "\n\n".join(filter(None, [
    table("inflight", ["system", "in flight"], {"commands/s": median("per_s"), "p50 µs": median("p50_us"), "p99 µs": median("p99_us", ranged=True),
                                                "samples": total("samples"), "JIT CPUs": median("jit_cpus", 2)}),
    table("timeout_ms", ["kill -9", "lease or timeout ms"], {"longest wait for a result ms": median("gap_ms", ranged=True),
                                                             "successor elected ms": median("elected_ms", ranged=True), "unstable": total("unstable")})]))


def options(parser: Parser) -> None:
  parser.runs(5)
  parser.json()
  parser.subset("--only", STARTS, "the systems")
  parser.subset("--parts", PARTS, "the measurements")
  parser.option("--inflight N,...", several(checked(int, f"from 1 to {IN_FLIGHT_MAX}", lambda value: 1 <= value <= IN_FLIGHT_MAX)), "1,64,1024",
                "commands in flight")
  parser.option("--seconds S", SECONDS, 2, "measured time of each load in each round")
  parser.option("--jvm-warmup S", SECONDS, 30, f"the longest warm-up for the rates; a failover has at most {FAILOVER_WARMUP_S} s")
  parser.option("--lease MS,...", several(at_least(50)), "100", "Quorate's leases in the failover")
  # A new leader repeats its SETUP frame only every 100 ms, so a follower with that timeout may need several attempts to join the log.
  parser.option("--aeron-timeout MS,...", several(COUNT), "100,200", "Aeron's heartbeat timeouts in the failover")
  parser.add_argument("--aeron", metavar="NAME=VALUE", action="append", default=[], type=aeron_setting, help="as in `scripts/bench peers`")


def run(arguments: Arguments) -> None:
  require(["aeron"], False)
  host.built(arguments.build, "dataplane/client/libquorate.so.0")
  systems.build_harness(arguments.build, "aeron")
  peers = os.path.join(arguments.build, "peers")
  java_build.compile_with_binding(arguments.build, f"{peers}/{HARNESS}", f"{systems.HARNESSES}/KeyValue.java", f"{systems.HARNESSES}/AeronMember.java",
                                  class_path=f"{peers}/{systems.AERON_JAR}")
  runs: list[systems.Figures] = []
  for part in arguments.parts:
    for figures in PARTS[part](arguments):
      runs.append(figures)
      say(json.dumps(figures))
      report.save(arguments.json, {"machine": host.description(), "aeron": systems.AERON_VERSION, "runs": runs})
  print(f"{host.description()}; medians\n\n{tables(runs)}")
  if "failover" in arguments.parts and (failed := set(arguments.only) - {run["system"] for run in runs if "gap_ms" in run}):
    raise Problem(f"{' and '.join(sorted(failed))} had no stable failover: raise --lease or --aeron-timeout, or use an idle machine")
