#!/usr/bin/env python3
"""Measure how long a node takes to start over a log.

Usage: scripts/bench-start [--mib N] [--runs N] [--build DIR] [--dir DIR]

Starts one node of its own below DIR, fills a log, and starts it repeatedly: after it was closed,
after kill -9 beside appends, and after its snapshots were emptied, so that all of the log is read.
Each time from the process to "ready", which includes DPDK's own start: that of an empty node is
measured too. The machine should be idle otherwise.
"""
import argparse
import glob
import os
import statistics
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts")]

import cluster as clusters  # noqa: E402 (found by the line above)

NODE = 1
MIB = 1 << 20


def start(cluster):
  """Seconds until it is ready."""
  began = time.monotonic()
  cluster.start()
  return time.monotonic() - began


def start_after_kill(cluster):
  with cluster.popen_other(cluster.binary("quorate-bench"), "--config", cluster.config, "--log", "demo",
                           "--seconds", "60", "-o", "json", stdout=subprocess.DEVNULL,
                           stderr=subprocess.DEVNULL) as appends:
    end = cluster.end()
    clusters.wait_for(lambda: cluster.end() > end, 30, "appends go on")
    cluster.kill(NODE)
    appends.kill()
  return start(cluster)


def start_without_snapshots(cluster):
  cluster.stop()
  for path in glob.glob(os.path.join(cluster.data(NODE), "group-*", "snapshot-*")):
    os.truncate(path, 0)
  return start(cluster)


def start_after_stop(cluster):
  cluster.stop()
  return start(cluster)


def log_mib(cluster):
  return sum(os.path.getsize(path) for path in
             glob.glob(os.path.join(cluster.data(NODE), "group-*", "*.seg"))) / MIB


def main():
  parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
  parser.add_argument("--mib", type=int, default=8192, help="of records in the log")
  parser.add_argument("--runs", type=int, default=5)
  parser.add_argument("--build", default=os.path.join(ROOT, "build"))
  parser.add_argument("--dir", help="where the data goes (default: QUORATE_SCRATCH or /var/tmp)")
  arguments = parser.parse_args()
  directory = arguments.dir and os.path.join(arguments.dir, f"start-{os.getpid()}")
  with clusters.Cluster(arguments.build, directory, nodes=1) as cluster:
    empty = [start(cluster)] + [start_after_stop(cluster) for _ in range(arguments.runs - 1)]
    print(f"empty: {statistics.median(empty):.2f} s", flush=True)
    filled = cluster.fill(arguments.mib)
    print(f"{filled:.0f} MiB of records, {log_mib(cluster):.0f} MiB of segments", flush=True)
    for name, measure in (("closed", start_after_stop), ("killed", start_after_kill),
                          ("without snapshots", start_without_snapshots)):
      times = [measure(cluster) for _ in range(arguments.runs)]
      print(f"{name}: {statistics.median(times):.2f} s, of {min(times):.2f} to {max(times):.2f}", flush=True)


if __name__ == "__main__":
  try:
    main()
  except clusters.Problem as problem:
    sys.exit(f"bench-start: {problem}")
