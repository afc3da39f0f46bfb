#!/usr/bin/env python3
"""Run the documented set of benchmarks several times and print the medians.

Usage: scripts/bench [--runs N] [--json FILE] [--build DIR] [--dir DIR] [--only WORD] [--secure]

The cases take turns. The machine should be idle otherwise. Every run verifies what it appended, and a failed check ends the script.
"""
import argparse
import json
import os
import platform
import statistics
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts")]

import cluster as clusters  # noqa: E402 (found by the line above)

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
CASES = [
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


def field(result, path):
  for name in path.split("."):
    result = result[name]
  return result


def medians(results):
  """The median of every number in objects of one shape, and the most frequent of every text."""
  first = results[0]
  if isinstance(first, dict):
    return {name: medians([result[name] for result in results]) for name in first if name not in ("histogram", "text")}
  if isinstance(first, (int, float)) and not isinstance(first, bool):
    return statistics.median(results)
  return statistics.mode(results) if isinstance(first, str) else first


def run(command):
  done = subprocess.run(command, stdout=subprocess.PIPE, check=False)
  if done.returncode != 0:
    sys.stdout.write(done.stdout.decode(errors="replace"))
    sys.exit(f"bench: exit {done.returncode}: {' '.join(command)}")
  return json.loads(done.stdout)


def measure(name: str, options: list[str], build: str, arguments: argparse.Namespace) -> dict:
  if PROCESSES in name:
    partitions = options[options.index("--groups") + 1] if "--groups" in options else 1
    with clusters.Cluster(build, logs=[f"demo:partitions={partitions}"],
                          security="required" if arguments.secure else None) as nodes:
      nodes.start()
      nodes.leader()
      return nodes.bench(*options)
  place = ["--dir", arguments.dir] if arguments.dir else []
  secure = ["--secure"] if arguments.secure else []
  return run([os.path.join(build, "dataplane/quorate-bench"), "--embedded", "-o", "json", *options, *secure, *place])


def machine():
  model = "unknown CPU"
  with open("/proc/cpuinfo", encoding="utf-8") as file:
    for line in file:
      if line.startswith("model name"):
        model = line.split(":", 1)[1].strip()
        break
  return {"cpus": len(os.sched_getaffinity(0)), "model": model, "kernel": platform.release()}


def reached(results, name, goal):
  """Whether the case `name` reaches the goal, as text. `results` has the medians of each case."""
  path, relation, value, *base = goal
  got = field(results[name], path)
  if base:
    got /= field(results[base[0]], path)
    path = f"{path} / that of one partition = {got:.2f}"
  holds = got >= value if relation == ">=" else got <= value
  return f"{path} {relation} {value:g}: {'yes' if holds else 'NO'}"


def choose(word):
  """The cases with `word` in their names, and the cases that their goals compare them with."""
  bases = {base for name, _, *goals in CASES if word in name for goal in goals for base in goal[3:]}
  return [{"name": name, "options": [*TIMES, *options], "goal": goals, "runs": []}
          for name, options, *goals in CASES if word in name or name in bases]


def table(cases):
  rows = [["", *[column[0] for column in COLUMNS], "goal"]]
  for case in cases:
    figures = [layout.format(field(case["median"], path)) for _, path, layout in COLUMNS]
    rows.append([case["name"], *figures, case["goal"]])
  widths = [max(len(row[i]) for row in rows) for i in range(len(rows[0]))]
  for number, row in enumerate(rows):
    print("| " + " | ".join(text.ljust(width) for text, width in zip(row, widths)) + " |")
    if number == 0:
      print("|" + "|".join("-" * (width + 2) for width in widths) + "|")


def main():
  parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
  parser.add_argument("--runs", type=int, default=5, help="of each case (default 5)")
  parser.add_argument("--json", metavar="FILE", help="write all results there")
  parser.add_argument("--build", metavar="DIR", default="build", help="build directory (default build)")
  parser.add_argument("--dir", metavar="DIR", help="where the data goes (default: TMPDIR or /var/tmp)")
  parser.add_argument("--only", metavar="WORD", default="", help="only cases whose name has WORD in it")
  parser.add_argument("--secure", action="store_true", help="seal every datagram, and give the clients tickets")
  arguments = parser.parse_args()
  if arguments.runs < 1:
    parser.error("--runs: at least 1")
  build = os.path.abspath(arguments.build)

  if subprocess.run([os.path.join(ROOT, "scripts/build"), build], stdout=subprocess.DEVNULL, check=False).returncode:
    sys.exit("bench: the build failed; see scripts/build")
  if arguments.dir:
    os.environ["QUORATE_SCRATCH"] = arguments.dir
  cases = choose(arguments.only)
  if not cases:
    sys.exit(f"bench: no case has '{arguments.only}' in its name")
  about = machine()
  print(f"{about['cpus']} CPUs ({about['model']}), Linux {about['kernel']}; median of {arguments.runs} runs\n")

  for case in cases * arguments.runs:
    os.sync()
    case["runs"].append(measure(case["name"], case["options"], build, arguments))
  results = {case["name"]: medians(case["runs"]) for case in cases}
  for case in cases:
    case["median"] = results[case["name"]]
    case["goal"] = "; ".join(reached(results, case["name"], goal) for goal in case["goal"])
  table(cases)
  if arguments.json:
    with open(arguments.json, "w", encoding="utf-8") as file:
      json.dump({"machine": about, "cases": cases}, file, indent=2)
      file.write("\n")


if __name__ == "__main__":
  try:
    main()
  except clusters.Problem as problem:
    sys.exit(f"bench: {problem}")
