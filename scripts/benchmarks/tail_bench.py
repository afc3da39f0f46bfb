"""Measure latency against offered load, with replicas on sockets, beside the disk's own.

Three processes replicate over the kernel's UDP, and a fourth appends records of 64 B to a new log. Each run gets a new cluster, and the systems take turns.
The bare disk (tests/bench/bare_disk.c) overwrites three files, and takes part only in open loops without limits.
--max-writes and --max-cpu limit each node like a cloud volume or a container. They need root, and the controllers of cgroup v1. --svg needs gnuplot.
"""
import contextlib
import json
import os
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

from cluster import Problem, scratch

from . import host, plots, report, rounds
from .command import COUNT, SECONDS, Arguments, Parser, at_least, several

RECORD_BYTES = "64"
QUANTILES = {"p50": "p50", "p90": "p90", "p99": "p99", "p999": "p99.9"}
TITLES = {"open": "Quorate", "secured": "Quorate, secured", "disk": "the bare disk", "other": "the other build"}
COLOURS = {"open": "#2f81f7", "secured": "#a371f7", "disk": "#2a9d56", "other": "#e0711b"}

Figures = dict[str, float]
Load = tuple[str, int]  # an option of quorate-bench, and its value


def whole_disk() -> str:
  """Limits apply to disks, not to their partitions."""
  number = os.stat(scratch()).st_dev
  device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
  return ((device.parent if (device / "partition").exists() else device) / "dev").read_text("ascii").strip()


@contextlib.contextmanager
def limit(name: str, value: str) -> Iterator[list[str]]:
  """Create a cgroup with this setting, and yield the words that run a command in it."""
  root = Path("/sys/fs/cgroup", name.partition(".")[0])
  if not os.access(root / name, os.W_OK):
    raise Problem(f"limits need root and {root / name}")
  group = Path(tempfile.mkdtemp(prefix="quorate-", dir=root))
  try:
    (group / name).write_text(value, "ascii")
    yield ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs")]
  finally:
    group.rmdir()


def measure(system: str, load: Load, arguments: Arguments) -> Figures:
  if system == "disk":
    command = [host.built(arguments.build, "tests/bench/bare_disk"), scratch(), load[1], arguments.seconds, RECORD_BYTES]
    return dict(json.loads(host.output(command, 120 + arguments.seconds)))
  limits = {}
  if arguments.max_writes:
    limits["blkio.throttle.write_iops_device"] = f"{whole_disk()} {arguments.max_writes}"
  if arguments.max_cpu:
    limits["cpu.cfs_quota_us"] = str(arguments.max_cpu * 1000)  # of the default period, 100 ms
  with contextlib.ExitStack() as stack:
    prefixes = {node: [word for setting in limits.items() for word in stack.enter_context(limit(*setting))] for node in (1, 2, 3)}
    nodes = stack.enter_context(host.cluster(arguments.against if system == "other" else arguments.build, logs=[f"demo:partitions={arguments.partitions}"],
                                             settings={"dataplane": {"link": arguments.link}}, security="required" if system == "secured" else None))
    nodes.prefixes = prefixes
    host.start_healthy(nodes)
    words = [*load, "--size", RECORD_BYTES, "--groups", arguments.partitions, "--seconds", arguments.seconds, "--warmup", arguments.warmup]
    result = nodes.bench(*map(str, words))
  return {"per_s": result["throughput_per_s"], **{name: result["latency_us"][name] for name in QUANTILES}}


def label(load: Load) -> str:
  return f"{load[1]:,}/s" if load[0] == "--rate" else f"{load[1]:,} in flight"


def plot(results: dict[tuple[Load, str], Figures]) -> str:
  lines: plots.Lines = {}
  for ((option, rate), system), figures in results.items():
    for quantile, pen in (("p99", "lw 3 pt 7"), ("p50", "lw 2 pt 6 dt 2")) if option == "--rate" else ():
      lines.setdefault(f"lc '{COLOURS[system]}' {pen} title '{TITLES[system]}: {quantile}'", []).append((rate, figures[quantile]))
  return plots.latency(f"Three replicas on one disk, {RECORD_BYTES} B records", "offered records a second", "latency", lines)


def options(parser: Parser) -> None:
  parser.runs(1)
  parser.json()
  parser.subset("--only", ("open", "secured", "disk"), "the systems")
  parser.option("--against DIR", os.path.abspath, None, "also measure an open cluster of this build")
  parser.option("--rates N,...", several(at_least(0)), "1000,5000,100000,500000", "records a second of the open loops, or 0 for none")
  parser.option("--inflight N,...", several(at_least(0)), "1,1024", "records in flight of the closed loops, or 0 for none")
  parser.option("--partitions N", COUNT, 1, "partitions of the log")
  parser.choice("--link", "what carries the replicas' datagrams", "host", "memif")
  parser.option("--seconds S", SECONDS, 30, "measured time of each run")
  parser.option("--warmup S", at_least(0, float), 1, "seconds of load before that")
  parser.option("--max-writes N", COUNT, None, "limit each node to N writes a second")
  parser.option("--max-cpu PERCENT", COUNT, None, "limit each node to this share of a CPU")
  parser.option("--svg FILE", str, None, "draw the open loops there, with gnuplot")


def run(arguments: Arguments) -> None:
  if arguments.svg and not (any(arguments.rates) and shutil.which("gnuplot")):
    raise Problem("--svg needs gnuplot, and at least one rate")
  loads = [(option, count) for option, counts in (("--inflight", arguments.inflight), ("--rate", arguments.rates)) for count in counts if count]
  runs: dict[tuple[Load, str], list[Figures]] = {}
  for load in loads:
    for _, system in rounds.turns(arguments.only + ["other"] * bool(arguments.against), arguments.runs):
      if system != "disk" or (load[0] == "--rate" and not arguments.max_writes and not arguments.max_cpu):
        runs.setdefault((load, system), []).append(rounds.figures(f"{label(load)}, {system}", lambda: measure(system, load, arguments), before=os.sync))
  results = {case: report.medians(figures) for case, figures in runs.items()}
  rows = [[label(load), TITLES[system], *(f"{figures[name]:,.0f}" for name in ("per_s", *QUANTILES))] for (load, system), figures in results.items()]
  print(f"{host.description()}; medians of {arguments.runs} × {arguments.seconds:g} s\n")
  print(report.table([["load", "system", "records/s", *(f"{name} µs" for name in QUANTILES.values())], *rows], left=2))
  cases = [{"load": label(load), "system": system, "runs": figures} for (load, system), figures in runs.items()]
  report.save(arguments.json, {"machine": host.machine(), "cases": cases})
  if arguments.svg:
    Path(arguments.svg).write_text(host.output(["gnuplot"], input=plot(results)), "utf-8")
