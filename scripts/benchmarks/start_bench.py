"""Measure how long a node takes to start over a log.

Starts one node of its own below DIR, fills a log, and starts it repeatedly: after it was closed,
after kill -9 beside appends, and after its snapshots were emptied, so that all of the log is read.
Each time from the process to "ready", which includes DPDK's own start: that of an empty node is
measured too.
"""
import glob
import os
import subprocess

from cluster import Cluster

from . import host, rounds
from .command import Arguments, Parser, at_least
from .host import MIB, running
from .report import medians, spread
from .rounds import timed

NODE = 1


def kill_beside_appends(cluster: Cluster) -> None:
  with running(cluster.binary("quorate-bench"), "--config", cluster.config, "--log", "demo", "--seconds", "60", "-o", "json",
               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
    cluster.wait_progress()
    cluster.kill(NODE)


def files(cluster: Cluster, pattern: str) -> list[str]:
  return glob.glob(os.path.join(cluster.data(NODE), "group-*", pattern))


def empty_snapshots(cluster: Cluster) -> None:
  cluster.stop()
  for path in files(cluster, "snapshot-*"):
    os.truncate(path, 0)


def options(parser: Parser) -> None:
  parser.runs(5)
  parser.option("--mib N", at_least(0), 8192, "MiB of records in the log")


def run(arguments: Arguments) -> None:
  with host.cluster(arguments.build, nodes=1) as cluster:
    empty = [rounds.measure("empty", lambda: timed(cluster.start), repeatable=number > 0, before=cluster.stop) for number in range(arguments.runs)]
    print(f"empty: {medians(empty):.2f} s", flush=True)
    filled = cluster.fill(arguments.mib)
    print(f"{filled:.0f} MiB of records, {sum(map(os.path.getsize, files(cluster, '*.seg'))) / MIB:.0f} MiB of segments", flush=True)
    for name, stop in (("closed", cluster.stop), ("killed", lambda: kill_beside_appends(cluster)), ("without snapshots", lambda: empty_snapshots(cluster))):
      spread(name, rounds.series(name, arguments.runs, lambda: timed(cluster.start), before=stop), "s")
