#!/usr/bin/env python3
"""Measure what it costs to fill an empty replica.

Usage: scripts/bench-rebuild [--mib N] [--runs N] [--rate R] [--fill SIZE] [--seconds S]
                             [--build DIR] [--dir DIR] [--filled-dir DIR]

Starts two of three nodes of its own below DIR, fills a log, and measures the latency of appends: with
these two, the same beside a loop that only spins, while the third starts with nothing and is filled,
and with all three when it is. Then how long that took, and how fast it was. The third was never there
before: one that has lost what it acknowledged is not filled, as long as the same node leads. The
machine should be idle otherwise: on a few cores the nodes and the benchmark compete for those, and not
only for the disk. The loop shows what the CPU costs: it takes as much CPU as a node that is filled,
and no disk at all. With --filled-dir on another disk the shared disk is ruled out, too.
"""
import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts")]

import cluster as clusters  # noqa: E402 (found by the line above)

FILLED_S = 600
SPIN = ["sh", "-c", "while :; do :; done"]


def latency(cluster, arguments):
  """(p50, p99) in us of appends at a rate that leaves room."""
  result = cluster.bench("--size", "1024", "--rate", str(arguments.rate), "--warmup", "1",
                         "--seconds", str(arguments.seconds))
  return result["latency_us"]["p50"], result["latency_us"]["p99"]


def latency_beside_loop(cluster, arguments):
  with subprocess.Popen(SPIN) as loop:
    try:
      return latency(cluster, arguments)
    finally:
      loop.kill()


def commit_of(cluster, node):
  return cluster.replicas().get(node, {}).get("commit", 0)


def wait_filled(cluster, node, goal, ended):
  """Seconds, into `ended`, until the node has all entries up to `goal`."""
  began = time.monotonic()
  clusters.wait_for(lambda: commit_of(cluster, node) >= goal, FILLED_S, "the replica filled")
  ended.append(time.monotonic() - began)


def one_run(arguments, run):
  settings = {"storage": {"fill": arguments.fill}} if arguments.fill else {}
  directory = tempfile.mkdtemp(prefix="rebuild-", dir=arguments.dir)
  with clusters.Cluster(arguments.build, directory, settings=settings) as cluster, \
       tempfile.TemporaryDirectory(prefix="rebuild-", dir=arguments.filled_dir) as elsewhere:
    node = cluster.nodes[-1]
    if arguments.filled_dir:
      os.symlink(elsewhere, cluster.data(node))
    cluster.start(*cluster.nodes[:-1], flags=("--new-cluster",))
    cluster.leader()
    mib = cluster.fill(arguments.mib)
    two = latency(cluster, arguments)
    spin = latency_beside_loop(cluster, arguments)
    ended = []
    goal = max(commit_of(cluster, other) for other in cluster.nodes)
    cluster.start(node, wait=False)  # here: it would end with the thread
    filling = threading.Thread(target=wait_filled, args=(cluster, node, goal, ended))
    filling.start()
    during = [latency(cluster, arguments)]
    while filling.is_alive() and len(during) < 60:
      during.append(latency(cluster, arguments))
    filling.join()
    if not ended:
      raise clusters.Problem(f"the replica was not filled within {FILLED_S} s")
    during = during[:-1] or during  # the last one ends later than the filling
    meanwhile = tuple(statistics.median(values) for values in zip(*during))
    three = latency(cluster, arguments)
  print(f"run {run}: {mib:.0f} MiB filled in {ended[0]:.1f} s ({mib / ended[0]:.0f} MiB/s); appends p50/p99 "
        f"{two[0]:.0f}/{two[1]:.0f} us with two nodes, {spin[0]:.0f}/{spin[1]:.0f} beside a loop, {meanwhile[0]:.0f}/{meanwhile[1]:.0f} meanwhile "
        f"(median of {len(during)}), {three[0]:.0f}/{three[1]:.0f} with three", flush=True)
  return mib / ended[0], meanwhile[1] / two[1], meanwhile[1] / three[1], spin[1] / two[1]


def main():
  parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
  parser.add_argument("--mib", type=int, default=2048, help="of records in the log")
  parser.add_argument("--runs", type=int, default=3)
  parser.add_argument("--rate", type=int, default=1000, help="appends a second beside it")
  parser.add_argument("--fill", help="bytes a second, written as in the configuration; 0: no bound")
  parser.add_argument("--seconds", type=int, default=3, help="of each measurement")
  parser.add_argument("--build", default=os.path.join(ROOT, "build"))
  parser.add_argument("--dir", default=clusters.scratch())
  parser.add_argument("--filled-dir", help="where the third keeps its data, on another disk perhaps")
  arguments = parser.parse_args()
  results = [one_run(arguments, run) for run in range(1, arguments.runs + 1)]
  rate, to_two, to_three, loop = (statistics.median(values) for values in zip(*results))
  print(f"median: {rate:.0f} MiB/s; p99 of appends meanwhile {to_two:.1f} times that with two nodes, "
        f"{to_three:.1f} times that with three; beside a loop that only spins {loop:.1f} times")


if __name__ == "__main__":
  try:
    main()
  except clusters.Problem as problem:
    sys.exit(f"bench-rebuild: {problem}")
