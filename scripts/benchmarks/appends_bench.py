"""Measure the rate and the latency of appends under the documented loads.

The cases take turns. Every run verifies what it appended, and a failed check ends the benchmark.
This subject compiles the build first. Without --dir, the cases in one process keep their data in TMPDIR or /var/tmp.
"""
import json
import os
import subprocess
from typing import Any

from cluster import Problem

from . import host, report, rounds
from .command import Arguments, Parser
from .report import medians

ONE = ["--size", "64", "--inflight", "1"]
SOME = ["--size", "64", "--inflight", "1024"]
SMALL = ["--size", "64", "--inflight", "65536", "--sessions", "4"]
LARGE = ["--size", "1024", "--inflight", "4096", "--sessions", "4"]
STEADY = ["--log-state", "steady"]
MEMORY = ["--durability", "memory", "--lcores", "1"]
PACED = ["--size", "64", "--rate", "5000"]
PROCESSES = "three processes"  # a case with this in its name runs on a cluster; the others are embedded
PACED_ONE = f"5,000/s, 1 partition, {PROCESSES}"
LARGE_ONE = "1 KiB, 16,384 in flight, 1 partition"
SATURATED = ["--size", "1024", "--inflight", "16384"]

# name, options, goals: (figure, relation, bound) or (figure, relation, factor, the case to compare with)
CASES: list[tuple[Any, ...]] = [
  ("64 B, one in flight", ONE, ("ratio.latency_p50", "<=", 1.05)),
  ("64 B, one in flight, steady", [*ONE, *STEADY], ("ratio.latency_p50", "<=", 1.05)),
  (f"64 B, one in flight, {PROCESSES}", ONE, ("ratio.latency_p50", "<=", 1.25)),
  ("64 B, 1,024 in flight", SOME, ("throughput_per_s", ">=", 1.8e6)),
  ("64 B, 1,024 in flight, steady", [*SOME, *STEADY], ("throughput_per_s", ">=", 1.8e6)),
  ("64 B, one group", SMALL, ("ratio.throughput", ">=", 0.55)),
  ("64 B, one group, steady", [*SMALL, *STEADY], ("ratio.throughput", ">=", 0.9)),
  ("1 KiB, one group", LARGE, ("ratio.throughput", ">=", 0.55)),
  ("1 KiB, one group, steady", [*LARGE, *STEADY], ("ratio.throughput", ">=", 0.9)),
  ("64 B, 100,000/s open", ["--size", "64", "--rate", "100000"]),
  ("64 B, two groups", ["--size", "64", "--inflight", "65536", "--sessions", "2", "--groups", "2"]),
  ("64 B, in memory", [*SMALL, *MEMORY], ("throughput_per_s", ">=", 10e6)),
  ("64 B, in memory, one in flight", [*ONE, *MEMORY], ("latency_us.p50", "<=", 25)),
  (PACED_ONE, PACED),
  *((f"5,000/s, {count:,} partitions, {PROCESSES}", [*PACED, "--groups", str(count)],
     ("latency_us.p50", "<=", 2, PACED_ONE), ("latency_us.p99", "<=", 3, PACED_ONE)) for count in (64, 1000)),
  (LARGE_ONE, [*SATURATED, "--sessions", "4"]),
  ("1 KiB, 16,384 in flight, 64 partitions", [*SATURATED, "--groups", "64"], ("throughput_per_s", ">=", 0.8, LARGE_ONE)),
]
TIMES = ["--seconds", "2", "--warmup", "0.5"]

COLUMNS = [
  ("records/s", "throughput_per_s", "{:,.0f}"),
  ("MiB/s", "mib_per_s", "{:,.1f}"),
  ("p50 us", "latency_us.p50", "{:,.1f}"),
  ("p99 us", "latency_us.p99", "{:,.1f}"),
  ("disk p50 us", "device.quorum_write_4k_us_p50", "{:,.1f}"),
  ("disk p99 us", "device.quorum_write_4k_us_p99", "{:,.1f}"),
  ("disk MiB/s", "device.write_256k_qd4_mib_per_s", "{:,.0f}"),
  ("latency ratio", "ratio.latency_p50", "{:.2f}"),
  ("throughput ratio", "ratio.throughput", "{:.3f}"),
  ("limit", "limit.stage", "{}"),
]


def field(result: Any, path: str) -> Any:
  for name in path.split("."):
    result = result[name]
  return result


def measure(name: str, options: list[str], arguments: Arguments) -> dict[str, Any]:
  if PROCESSES in name:
    partitions = options[options.index("--groups") + 1] if "--groups" in options else 1
    with host.cluster(arguments.build, logs=[f"demo:partitions={partitions}"], security="required" if arguments.secure else None) as nodes:
      nodes.start()
      nodes.leader()
      return dict(nodes.bench(*options))
  place = ["--dir", arguments.dir] if arguments.dir else []
  secure = ["--secure"] if arguments.secure else []
  command = [host.built(arguments.build, "dataplane/quorate-bench"), "--embedded", "-o", "json", *options, *secure, *place]
  done = subprocess.run(command, stdout=subprocess.PIPE, check=False)
  if done.returncode != 0:
    raise Problem(f"exit {done.returncode}: {' '.join(command)}\n{done.stdout.decode(errors='replace')}")
  return dict(json.loads(done.stdout))


def reached(results: dict[str, Any], name: str, goal: tuple[Any, ...]) -> str:
  """Whether the case `name` reaches the goal, as text. `results` has the medians of each case."""
  path, relation, value, *base = goal
  got = field(results[name], path)
  if base:
    got /= field(results[base[0]], path)
    path = f"{path} / that of one partition = {got:.2f}"
  holds = got >= value if relation == ">=" else got <= value
  return f"{path} {relation} {value:g}: {'yes' if holds else 'NO'}"


def choose(word: str) -> list[dict[str, Any]]:
  """The cases with `word` in their names, and the cases that their goals compare them with."""
  bases = {base for name, _, *goals in CASES if word in name for goal in goals for base in goal[3:]}
  return [{"name": name, "options": [*TIMES, *options], "goal": goals, "runs": []}
          for name, options, *goals in CASES if word in name or name in bases]


def options(parser: Parser) -> None:
  parser.set_defaults(build="build")
  parser.runs(5)
  parser.json()
  parser.option("--only WORD", str, "", "only the cases with WORD in their names")
  parser.flag("--secure", "seal every datagram, and give the clients tickets")


def run(arguments: Arguments) -> None:
  if not (cases := choose(arguments.only)):
    raise Problem(f"no case has '{arguments.only}' in its name")
  host.compile_into(arguments.build)
  print(f"{host.description()}; median of {arguments.runs} runs\n")
  for case in cases * arguments.runs:
    case["runs"].append(rounds.figures(case["name"], lambda: measure(case["name"], case["options"], arguments), before=os.sync))
  results = {case["name"]: medians(case["runs"]) for case in cases}
  for case in cases:
    case["median"] = results[case["name"]]
    case["goal"] = "; ".join(reached(results, case["name"], goal) for goal in case["goal"])
  rows = [[case["name"], *(layout.format(field(case["median"], path)) for _, path, layout in COLUMNS), case["goal"]] for case in cases]
  print(report.table([["", *(column[0] for column in COLUMNS), "goal"], *rows]))
  report.save(arguments.json, {"machine": host.machine(), "cases": cases})
