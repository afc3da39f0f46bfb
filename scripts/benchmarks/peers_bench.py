"""Measure Quorate, libraft, Aeron Cluster, Kafka, NATS, Redis and etcd in turns on one disk.

Every run reads back what was acknowledged; a missing record ends the script. No run tests a power cut.
In a load's name, a number counts what is in flight, `large` means 1 KiB, `wide` 64 partitions, and `rate` an open loop.

One system runs at a time, in rotating order, on empty directories. Kafka and Aeron start only once, and are paused between turns. If `jit_cpus` in the
JSON is not near 0, raise --jvm-warmup. Latency ends at the acknowledgement, or at a consumer in the producer's process, and each record has the latency
of its batch. Each partition gets an equal share of the load. In an open loop, a peer has at most 256 batches in flight, and is not charged for a late
timer. Consumers wait at the leader; Kafka's has no group, and NATS's is a pull consumer without replicas or acknowledgements. Each Kafka transactor is
an idempotent producer that retries after 1 ms. Kafka's compilers stay busy in those rows, so do not publish its figures for them.

The largest batch and the main settings of each peer (systems.py has all settings):

libraft  1,024 records in one entry, or 512 entries; TCP_NODELAY, 64 MiB segments, no snapshots.
Aeron    64 in one message; tests/bench/peers/aeron.properties. The MTU is Aeron's maximum, because the other peers' TCP also uses loopback's large
         packets. The socket buffers are those of Aeron's own benchmarks, and every load fits into the publication window. Each member is a JVM with
         four polling threads, and its service only acknowledges. A second table shows how many threads waited for a CPU.
Kafka    4,096; min.insync.replicas=2, two fetchers, and flush.messages=1 for flushes. The client is franz-go, which saves a fourth JVM. It has
         acks=all, no lingering, compression or idempotence, and up to four producers with one request in flight each.
NATS     256 asynchronous publications; `sync_interval: always`, and a stream for each partition.
Redis    128 pipelined XADD, and then WAIT 1; `appendfsync always`, and no rewriting.
etcd     512 keys in a transaction; higher size limits.

Needs `scripts/install-deps peers`, which masks the services of etcd and Redis if it installs them. The clients need Go, and Kafka and Aeron need the
JDK and Maven. The first run of Kafka, NATS or Aeron downloads it. Aeron needs 1 GiB in /dev/shm, and at least 2 MiB in net.core.rmem_max and wmem_max.
"""
import argparse
import contextlib
import json
import math
import os
import re
import signal
import statistics
import sys
import time
from collections.abc import Generator
from pathlib import Path
from typing import Any, NamedTuple

import toolchains
from cluster import Problem, scratch

from . import host, plots, report, rounds, systems
from .command import SECONDS, Arguments, Parser, at_least, checked
from .host import output
from .report import say


class Row(NamedTuple):
  """A load. The fields have these names in the JSON, too."""
  bytes: int
  inflight: int = 0
  partitions: int = 1
  rate: int = 0
  follow: bool = False
  transactions: bool = False

  @classmethod
  def of(cls, run: systems.Figures) -> "Row":
    return cls(**{field: run[field] for field in cls._fields if field in run})

  def is_basic(self) -> bool:
    """True if every system can take this load."""
    return self == Row(self.bytes, self.inflight)

  def label(self) -> str:
    return ", ".join([f"{self.bytes:,} B", f"{self.rate:,}/s" if self.rate else f"{self.inflight:,} in flight",
                      *([f"{self.partitions} partitions"] if self.partitions > 1 else []),
                      *(["to a consumer"] if self.follow else []),
                      *(["transactions"] if self.transactions else [])])


ROWS = {"1": Row(64, 1), "64": Row(64, 64), "1024": Row(64, 1024), "16384": Row(64, 16384), "large": Row(1024, 4096),
        "1-consumer": Row(64, 1, follow=True), "rate-consumer": Row(64, rate=5000, follow=True),
        "wide-rate-consumer": Row(64, partitions=64, rate=5000, follow=True),
        "wide-1024": Row(64, 1024, 64), "wide-large": Row(1024, 4096, 64),
        "1-transactions": Row(64, 1, transactions=True), "16-transactions": Row(64, 16, transactions=True),
        "rate-transactions": Row(64, 1, rate=25, transactions=True)}
DRAWN_BYTES = 64
FIGURES = ("per_s", "p50_us", "p99_us")
DEMANDS = {"busy_threads": "busy threads", "cpus": "CPUs used", "waiting_threads": "threads waiting for a CPU", "jit_cpus": "CPUs for JIT"}

PENS = {"embedded": "lc '#2f81f7' lw 3 pt 7 dt 2", "libraft-packed": "lc '#a371f7' lw 2 pt 13 dt 2",
        "libraft": "lc '#b58407' lw 2 pt 11 dt 2", "processes": "lc '#2f81f7' lw 3 pt 7",
        "kafka-flush": "lc '#db61a2' lw 2 pt 15", "kafka": "lc '#db61a2' lw 2 pt 14", "nats": "lc '#1b9aaa' lw 2 pt 3",
        "redis": "lc '#e5534b' lw 2 pt 5", "etcd": "lc '#2a9d56' lw 2 pt 9", "aeron": "lc '#e0711b' lw 2 pt 12"}

Results = dict[str, Any]
Turn = list[tuple[str, Row, systems.Load]]
Medians = dict[Row, dict[str, systems.Figures]]


# ---- measuring ----

def require(names: list[str], draws: bool) -> None:
  needs = {name: systems.SYSTEMS[name].needs for name in names}
  if draws:
    needs["--svg"] = {"gnuplot-nox": "gnuplot"}
  lacks = [f"{name} needs {' '.join(packages)}" for name in needs if (packages := systems.missing(needs[name]))]
  if lacks:
    raise Problem(f"Debian packages are missing: {'; '.join(lacks)}. Run `scripts/install-deps peers`, "
                  "or choose other systems with --only")
  if problems := toolchains.problems(*sorted({toolchain for name in names for toolchain in systems.SYSTEMS[name].toolchains})):
    raise Problem("; ".join(problems))


def describe(names: list[str], arguments: Arguments) -> Results:
  return {"machine": f"{host.description()}, {time.strftime('%Y-%m-%d')}",
          "versions": {name: re.findall(r"\d+(?:\.\d+)+", version())[0]
                       for name in names if (version := systems.SYSTEMS[name].version)},
          "seconds": arguments.seconds, "warmup_s": arguments.warmup, "jvm_warmup_s": arguments.jvm_warmup,
          "aeron_settings": arguments.aeron, "log_state": arguments.log_state, "runs": []}


def patiently(measure: systems.Measure, load: systems.Load) -> systems.Figures:
  try:
    return {**measure(load), "seconds": load.seconds}
  except systems.TooShort:
    say(f"no batch began, or none ended, in {load.seconds:g} s: once more, four times as long")
    return {**measure(load._replace(seconds=4 * load.seconds)), "seconds": 4 * load.seconds}


def plan(names: list[str], arguments: Arguments) -> dict[str, Turn]:
  """The runs of each turn. Systems that share their servers share the turn of the first of them."""
  found: dict[str, Turn] = {}
  for name in names:
    system = systems.SYSTEMS[name]
    first = next(other for other in names if systems.SYSTEMS[other].start is system.start)
    for row in (row for key, row in ROWS.items() if key in arguments.rows):
      if row.is_basic() or (system.transactional if row.transactions else system.partitioned):
        found.setdefault(first, []).append((name, row, systems.Load(
          row.bytes, row.inflight, arguments.warmup, arguments.seconds, arguments.batch or system.batch_max,
          row.partitions, row.rate, row.follow, system.flags, row.transactions)))
  return found


def take_turn(number: int, turn: Turn, measure: systems.Measure) -> list[systems.Figures]:
  runs = []
  for name, row, load in turn:
    began = time.monotonic()
    run = rounds.figures(f"{name}, {row.label()}", lambda: patiently(measure, load), before=os.sync)  # flushes the previous run's writes
    runs.append({"round": number, "system": name, **row._asdict(), **run})
    jit = f", JIT {run['jit_cpus']:.2f} CPUs" if "jit_cpus" in run else ""
    say(f"round {number}, {name}, {row.label()}: {run['per_s']:,.0f}/s, "
        f"p50 {run['p50_us']:,.0f} µs, p99 {run['p99_us']:,.0f} µs{jit} ({time.monotonic() - began:.1f} s)")
  return runs


def take_turns(planned: dict[str, Turn], arguments: Arguments) -> Generator[list[systems.Figures], None, None]:
  """Yields the runs of each turn."""
  paused: dict[str, tuple[systems.Place, systems.Measure]] = {}
  with contextlib.ExitStack() as places:
    for number, name in rounds.turns(list(planned), arguments.runs):
      system = systems.SYSTEMS[name]
      place, measure = paused.get(name) or (
        places.enter_context(systems.Place(arguments.build, arguments.dir or scratch(), arguments.jvm_warmup, arguments.aeron,
                                           arguments.log_state)), None)
      try:
        place.signal(signal.SIGCONT)
        measure = measure or system.start(place, [load for _, _, load in planned[name]])
        yield take_turn(number, planned[name], measure)
      except Problem as problem:
        raise Problem(f"{name}: {problem}{place.last_words()}") from None
      if system.lasting:
        place.signal(signal.SIGSTOP)
        paused[name] = place, measure
      else:
        place.close()


def measure_all(names: list[str], arguments: Arguments) -> Results:
  for program in ("dataplane/quorate-bench", "dataplane/quorated", "control/quorate"):
    host.built(arguments.build, program)
  planned = plan(names, arguments)
  if not planned:
    raise Problem("none of these systems takes these rows: choose others with --only or --rows")
  if any(load.transactions for _, _, load in planned.get("processes", ())):
    host.built(arguments.build, systems.TRANSACTORS)
  for harness in {systems.SYSTEMS[name].harness for name in names} - {""}:
    systems.build_harness(arguments.build, harness)
  results = describe(names, arguments)
  with contextlib.closing(take_turns(planned, arguments)) as taken:
    for runs in taken:
      results["runs"] += runs
      report.save(arguments.json, results)  # after every turn: a later failure loses nothing
  return results


# ---- showing ----

def disturbance(runs: list[systems.Figures]) -> str:
  """The mark of a row with disturbed rounds. The files of earlier releases have no stolen shares."""
  shares = [run["stolen_percent"] for run in runs if run.get("disturbed")]
  return f" ({len(shares)} disturbed, up to {max(shares):.0f} % stolen)" if shares else ""


def medians(results: Results) -> Medians:
  found: Medians = {}
  for load in sorted(set(map(Row.of, results["runs"])), key=lambda row: (row.transactions, row.follow, row.partitions, row.rate, row)):
    for name in systems.SYSTEMS:
      runs = [run for run in results["runs"] if (Row.of(run), run["system"]) == (load, name)]
      if runs:
        rates = [run["per_s"] for run in runs]
        found.setdefault(load, {})[name] = {
          **{figure: statistics.median(run[figure] for run in runs) for figure in FIGURES},
          "range": f"{min(rates):,.0f} to {max(rates):,.0f}" + disturbance(runs)}
  return found


def title(results: Results, name: str) -> str:
  first, comma, rest = systems.SYSTEMS[name].title.partition(",")
  return f"{first} {results['versions'].get(name, '')}".strip() + comma + rest


def ratio(value: float) -> str:
  return f"{value:,.{max(0, 2 - math.floor(math.log10(value)))}f}"


def table(results: Results) -> str:
  rows = [["load", "system", "records/s", "in single rounds", "p50 µs", "p99 µs", "Quorate ÷ peer: records/s",
           "p50", "p99"]]
  for load, measured in medians(results).items():
    for name, own in measured.items():
      ours = measured.get(systems.SYSTEMS[name].against)
      rate, p50, p99 = (f"{own[figure]:,.0f}" for figure in FIGURES)
      rows.append([load.label(), title(results, name), rate, own["range"], p50, p99,
                   *(ratio(ours[figure] / own[figure]) if ours else "" for figure in FIGURES)])
  count = max(run["round"] for run in results["runs"])
  return "\n".join([f"{results['machine']}; medians of {count} × {results['seconds']:g} s", "", report.table(rows, left=2), "",
                    "Ratios divide embedded Quorate by libraft, and three processes by the other peers."]) + demand_table(results)


def demand_table(results: Results) -> str:
  """The medians of what Aeron's threads asked of the CPUs; empty without such runs."""
  runs = [run for run in results["runs"] if "busy_threads" in run]
  rows = [[load.label(), *(f"{statistics.median(run[figure] for run in runs if Row.of(run) == load):.3g}" for figure in DEMANDS)]
          for load in sorted(set(map(Row.of, runs)))]
  return "\n\n" + report.table([["Aeron's members and client", *DEMANDS.values()], *rows], left=1) if rows else ""


def plot(results: Results) -> str:
  """The picture, as a program for gnuplot."""
  lines: plots.Lines = {}
  drawn = {load.inflight: measured for load, measured in medians(results).items()
           if load.is_basic() and load.bytes == DRAWN_BYTES}
  if not drawn:
    raise Problem(f"--svg draws the closed loops with {DRAWN_BYTES} B records on one partition, and none was measured")
  for measured in drawn.values():
    for name, own in measured.items():
      lines.setdefault(f"{PENS[name]} title '{title(results, name)}'", []).append((own["per_s"], own["p99_us"]))
  counts = " / ".join(f"{inflight:,}" for inflight in drawn)
  return plots.latency(f"Three replicas on one disk, {DRAWN_BYTES} B records, {counts} in flight",
                       "acknowledged records a second (right is better)", "p99 latency (down is better)", lines)


def read(path: str) -> Results:
  with open(path, encoding="utf-8") as text:
    try:
      results: Results = json.load(text)
      table(results)
      if not all(re.fullmatch(r"[\d.]+", version) for version in results["versions"].values()):
        raise ValueError  # gnuplot would take it for a command
    except (ValueError, LookupError, TypeError, AttributeError, ZeroDivisionError):
      raise Problem(f"{path} is not what --json writes") from None
  return results


def aeron_setting(text: str) -> str:
  if not re.fullmatch(r"(idle|(aeron|agrona)\.[\w.]+)=.+", text):
    raise argparse.ArgumentTypeError(f"{text!r} is neither idle=STRATEGY nor a property such as aeron.mtu.length=8k")
  return text


def options(parser: Parser) -> None:
  parser.set_defaults(build="build")
  parser.runs(5)
  parser.json()
  parser.subset("--only", systems.SYSTEMS, "the systems")
  parser.subset("--rows", ROWS, "the loads")
  parser.option("--seconds S", SECONDS, 1, "measured time of each load")
  parser.option("--warmup S", at_least(0, float), 0.3, "seconds of load before that")
  parser.option("--jvm-warmup S", at_least(0, float), 150, "seconds of load before the first turn of Kafka or Aeron")
  parser.add_argument("--log-state", choices=("new", "steady"), default="new",
                      help="steady first fills embedded Quorate's log until it reuses its files (default new)")
  parser.add_argument("--aeron", metavar="NAME=VALUE", action="append", default=[], type=aeron_setting,
                      help="set a property of Aeron, or with idle=yield|backoff|sleep-ns|spin all its idle strategies; may be repeated")
  parser.option("--batch N", checked(int, "a power of two, so that it divides every load", lambda value: value > 0 and int(value).bit_count() == 1),
                None, "the most records in a peer's batch (default: a number for each peer)")
  parser.option("--svg FILE", str, None, "draw p99 over throughput there")
  parser.option("--from FILE", str, None, "measure nothing: print and draw what --json wrote", dest="source")


def run(arguments: Arguments) -> None:
  signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
  require([] if arguments.source else arguments.only, bool(arguments.svg))
  results = read(arguments.source) if arguments.source else measure_all(arguments.only, arguments)
  print(table(results))
  if arguments.svg:
    Path(arguments.svg).write_text(output(["gnuplot"], input=plot(results)), "utf-8")
