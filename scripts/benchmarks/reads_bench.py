#!/usr/bin/env python3
"""Measure reading from the start of a log: how fast one reader is, and what readers cost appends.

Usage: scripts/bench-reads [--mib N] [--nodes N] [--runs N] [--seconds S] [--rate R] [--readers LIST]
                           [--json FILE] [--build DIR] [--against DIR] [--dir DIR]

Starts nodes of its own below DIR, fills a log, and takes it all down again. In each of the runs: the
disk's rate (dd, O_DIRECT, over the segments), the rate of one `quorate read`, and the latency of
appends alone and beside each number of readers, each of which reads from the start of the log, again and
again. These have idle priority: they take what CPU is left, as if they were elsewhere. Controls
put as many loops that only spin in their place, and as many dd: what the CPU costs, and the disk.
With several nodes, an entry is damaged on the leader and read: how much all of them read from their
disks until it is repaired.

With --against, another build takes turns with this one; the nodes of the build that is not
being measured are stopped. The machine should be idle otherwise.
"""
import argparse
import contextlib
import glob
import json
import os
import signal
import statistics
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts"), os.path.join(ROOT, "tests/system")]

import cluster as clusters  # noqa: E402 (found by the line above)
import segments as files  # noqa: E402

MIB = 1 << 20
LOG = "demo"
ALONE = "appends alone"
RECORD_BYTES = 4096
REPAIR_BYTES = 64 << 10  # of the entry, about
REPAIR_ENTRIES = range(100, 1500)  # looked at for one
SPIN = ["sh", "-c", "while :; do :; done"]


class Others:
  """Commands that run again and again, at idle priority, until they are ended."""

  def __init__(self, command, count):
    loop = ["chrt", "--idle", "0", "sh", "-c", 'while "$@" >/dev/null 2>&1; do :; done', "sh", *command]
    self.processes = [subprocess.Popen(clusters.mortal(loop), start_new_session=True)
                      for _ in range(count)]

  def __enter__(self):
    time.sleep(0.5 if self.processes else 0)
    return self

  def __exit__(self, *exception):
    for process in self.processes:
      os.killpg(process.pid, 9)
    for process in self.processes:
      process.wait(10)


def segments(cluster, node, mib):
  """Paths of the first so many MiB."""
  paths = sorted(path for path in glob.glob(os.path.join(cluster.data(node), "**", "*"), recursive=True)
                 if os.path.isfile(path) and os.path.getsize(path) >= 8 * MIB)
  return paths[:max(1, int(mib * MIB) // os.path.getsize(paths[0]))]


def dd(path):
  return ["dd", f"if={path}", "of=/dev/null", "bs=1M", "iflag=direct", "status=none"]


def disk_rate(paths):
  begin = time.monotonic()
  for path in paths:
    subprocess.run(dd(path), check=True)
  return sum(os.path.getsize(path) for path in paths) / MIB / (time.monotonic() - begin)


def use_of(processes):
  """CPU seconds and bytes read from the disk so far, of running processes."""
  ticks = read_bytes = 0
  for process in set(processes):
    with open(f"/proc/{process.pid}/stat", encoding="utf-8") as text:
      fields = text.read().rsplit(")", 1)[1].split()
    ticks += int(fields[11]) + int(fields[12])
    with open(f"/proc/{process.pid}/io", encoding="utf-8") as text:
      read_bytes += int(text.read().split("\nread_bytes: ")[1].split()[0])
  return ticks / os.sysconf("SC_CLK_TCK"), read_bytes


def read_rate(cluster, mib):
  used = use_of(cluster.processes.values())
  begin = time.monotonic()
  cluster.quorate("read", LOG, "--raw", "--count", str(mib * MIB // RECORD_BYTES), stdout=subprocess.DEVNULL,
                  timeout=300)
  took = time.monotonic() - begin
  now = use_of(cluster.processes.values())
  return {"mib_per_s": mib / took, "cpu_of_nodes": (now[0] - used[0]) / took,
          "read_of_disk": (now[1] - used[1]) / MIB / mib}


def appends(cluster, command, count, arguments):
  used, sent = use_of(cluster.processes.values()), count_of(cluster, "tx_bytes")
  begin = time.monotonic()
  with Others(command, count):
    result = cluster.bench("--size", "1024", "--rate", str(arguments.rate), "--warmup", "0.5",
                           "--seconds", str(arguments.seconds))
  took = time.monotonic() - begin
  read_bytes = use_of(cluster.processes.values())[1] - used[1]
  return {"p50_us": result["latency_us"]["p50"], "p99_us": result["latency_us"]["p99"], "unsent": result["unsent"],
          "disk_mib_per_s": read_bytes / MIB / took,
          "sent_mib_per_s": (count_of(cluster, "tx_bytes") - sent) / MIB / took}


def count_of(cluster, name):
  return sum(core[name] for member in cluster.status()["nodes"] for core in member["cores"])


def repair(cluster, run):
  """One entry that nobody has read yet, on the leader; `run` chooses another one each time."""
  leader = cluster.leader(LOG)
  log = files.Segments(cluster.data(leader))
  entries = [entry for entry in log.entries(REPAIR_ENTRIES.stop) if entry.index in REPAIR_ENTRIES]
  entry = sorted(entries, key=lambda entry: (abs(entry.size - REPAIR_BYTES), entry.index))[run]
  before, used = count_of(cluster, "repaired_entries"), use_of(cluster.processes.values())
  log.flip(entry, [8 * entry.size - 9])
  cluster.quorate("read", LOG, "--raw", "--from", str(entry.first), "--count", "1", stdout=subprocess.DEVNULL)
  clusters.wait_for(lambda: count_of(cluster, "repaired_entries") > before, 10, "the entry repaired")
  return {"entry_kib": entry.size / 1024,
          "read_kib": (use_of(cluster.processes.values())[1] - used[1]) / 1024}


def one_run(cluster, arguments, run):
  paths = segments(cluster, cluster.leader(LOG), arguments.mib)
  reading = [cluster.binary("quorate"), "--config", cluster.config, "read", LOG, "--raw"]
  result = {"disk": {"mib_per_s": disk_rate(paths)}, "one reader": read_rate(cluster, arguments.mib)}
  if arguments.nodes > 1:
    result["a repair"] = repair(cluster, run)
  result[ALONE] = appends(cluster, [], 0, arguments)
  for count in arguments.readers:
    result[f"appends, {count} readers"] = appends(cluster, reading, count, arguments)
  most = max(arguments.readers)
  result[f"appends, {most} spin"] = appends(cluster, SPIN, most, arguments)
  result[f"appends, {most} dd"] = appends(cluster, dd(paths[0]), most, arguments)
  return result


def medians_of(runs):
  return {name: {key: statistics.median(run[name][key] for run in runs) for key in runs[0][name]}
          for name in runs[0]}


def show(medians):
  for name, figures in medians.items():
    print(f"  {name:20}" + "  ".join(f"{key} {value:,.2f}" if value < 10 else f"{key} {value:,.0f}"
                                     for key, value in figures.items()))
  print(f"  one reader / disk: {medians['one reader']['mib_per_s'] / medians['disk']['mib_per_s']:.2f}")
  ratios = [f"{name[9:]} {figures['p99_us'] / medians[ALONE]['p99_us']:.1f}" for name, figures in medians.items()
            if name.startswith("appends,")]
  print(f"  p99 / alone: {', '.join(ratios)}")


def measure(builds, arguments):
  """All runs of each build."""
  runs = [[] for _ in builds]
  with contextlib.ExitStack() as stack:
    nodes = []
    for number, build in enumerate(builds):
      directory = arguments.dir and os.path.join(arguments.dir, f"reads-{os.getpid()}-{number}")
      cluster = stack.enter_context(clusters.Cluster(os.path.abspath(build), directory, nodes=arguments.nodes,
                                                     logs=(LOG,), settings={"storage": {"scrub": "0"}}))
      cluster.start()
      cluster.leader(LOG)
      print(f"{build}: {arguments.nodes} nodes, {cluster.fill(arguments.mib):,.0f} MiB", flush=True)
      nodes.append(cluster)
    for run in range(arguments.runs):
      for number, cluster in enumerate(nodes):
        for other in nodes:
          for process in set(other.processes.values()):
            process.send_signal(signal.SIGCONT if other is cluster else signal.SIGSTOP)
        time.sleep(1)  # whoever was stopped may elect
        runs[number].append(one_run(cluster, arguments, run))
  return runs


def main():
  parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
  parser.add_argument("--mib", type=int, default=1024, help="of records in the log (default 1024)")
  parser.add_argument("--nodes", type=int, default=1, help="of the cluster (default 1)")
  parser.add_argument("--runs", type=int, default=3, help="of everything but the filling (default 3)")
  parser.add_argument("--seconds", type=float, default=4, help="of appends each time (default 4)")
  parser.add_argument("--rate", type=int, default=1000, help="1 KiB records appended a second (default 1000)")
  parser.add_argument("--readers", default="1,8", help="how many at a time (default 1,8)")
  parser.add_argument("--json", metavar="FILE", help="write all results there")
  parser.add_argument("--build", metavar="DIR", default="build", help="build directory (default build)")
  parser.add_argument("--against", metavar="DIR", help="another build directory, measured in turns with it")
  parser.add_argument("--dir", metavar="DIR", help="where the data goes (default: QUORATE_SCRATCH or /var/tmp)")
  arguments = parser.parse_args()
  arguments.readers = [int(word) for word in arguments.readers.split(",")]
  builds = [arguments.build] + ([arguments.against] if arguments.against else [])
  print(f"{len(os.sched_getaffinity(0))} CPUs; medians of {arguments.runs} runs")
  runs = measure(builds, arguments)
  for build, of_build in zip(builds, runs):
    print(f"{build}:")
    show(medians_of(of_build))
  if arguments.json:
    with open(arguments.json, "w", encoding="utf-8") as file:
      json.dump({"builds": builds, "medians": [medians_of(of_build) for of_build in runs], "runs": runs}, file,
                indent=2)
      file.write("\n")


if __name__ == "__main__":
  try:
    main()
  except clusters.Problem as problem:
    sys.exit(f"bench-reads: {problem}")
