#!/usr/bin/env python3
"""Measure what many partitions cost.

Usage: scripts/bench-partitions [--partitions N] [--logs N] [--sessions N] [--runs N] [--drain] [--build DIR] [--dir DIR]

Starts three nodes with control daemons of their own below DIR, creates logs of N partitions, and measures how
long that takes until all of them accept appends, what an idle node then needs, how quickly `quorate status` and
the page's requests are answered, and how long a node takes to start again. The machine should be idle otherwise.

With --drain, it starts a fourth node and measures only how long draining a node with all those partitions takes.
"""
import argparse
import glob
import os
import statistics
import subprocess
import sys
import time
import urllib.request
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from typing import Callable

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts")]

import cluster as clusters  # noqa: E402 (found by the line above)

MIB = 1 << 20
NODES = (1, 2, 3)
SETTLE_S = 70  # elections are over, clients have left, and the first scrub of the new logs is done
IDLE_S = 50  # two routine looks of each daemon
FILES_LEFT = 20  # in the directory of a node without the logs
ASKED = 21
PAGE = ("v1/status?brief=1", "v1/logs", "v1/nodes", "v1/operations", "v1/logs/_control/members")  # as page.js
PATIENCE_S = 120


def timed(action: Callable[[], object]) -> float:
  began = time.monotonic()
  action()
  return time.monotonic() - began


def leaderless(cluster: clusters.Cluster) -> int:
  return sum(not group["leader"] for group in cluster.status()["groups"])


def create(cluster: clusters.Cluster, logs: list[str], partitions: int) -> None:
  for log in logs:
    cluster.quorate("log", "create", log, "--partitions", str(partitions), "--nodes", "1,2,3", timeout=PATIENCE_S)
  clusters.wait_for(lambda: leaderless(cluster) == 0, PATIENCE_S, "all partitions have a leader")


def delete(cluster: clusters.Cluster, logs: list[str]) -> None:
  for log in logs:
    cluster.quorate("log", "delete", log, "--yes")
  clusters.wait_for(lambda: len(cluster.status()["groups"]) == 2, PATIENCE_S, "the logs are gone")
  clusters.wait_for(lambda: all(len(os.listdir(cluster.data(node))) < FILES_LEFT for node in NODES), PATIENCE_S,
                    "their files are gone")


def restart(cluster: clusters.Cluster, node: int) -> float:
  cluster.stop(node)
  return timed(lambda: cluster.start(node))


def resident_mib(pid: int) -> float:
  with open(f"/proc/{pid}/statm", encoding="ascii") as text:
    return int(text.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / MIB


def cpu_s(pid: int) -> float:
  total_ns = 0
  for path in glob.glob(f"/proc/{pid}/task/*/schedstat"):
    with open(path, encoding="ascii") as text:
      total_ns += int(text.read().split()[0])
  return total_ns / 1e9


def disk_mib(directory: str) -> float:
  done = subprocess.run(["du", "-sk", directory], stdout=subprocess.PIPE, check=True)
  return int(done.stdout.split()[0]) / 1024


def told(name: str, values: list[float], unit: str) -> None:
  print(f"{name}: {statistics.median(values):.2f} {unit}, of {min(values):.2f} to {max(values):.2f}", flush=True)


def idle(cluster: clusters.Cluster) -> None:
  pids = [cluster.processes[node].pid for node in NODES]
  time.sleep(SETTLE_S)
  before = [cpu_s(pid) for pid in pids]
  time.sleep(IDLE_S)
  told("idle node, CPU", [100 * (cpu_s(pid) - was) / IDLE_S for pid, was in zip(pids, before)], "% of a core")
  told("idle node, memory", [resident_mib(pid) for pid in pids], "MiB")
  told("idle node, disk", [disk_mib(cluster.data(node)) for node in NODES], "MiB")


def ask_as_the_page(address: str) -> None:
  def get(path: str) -> None:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}/{path}") as answer:
      answer.read()

  with ThreadPoolExecutor(len(PAGE)) as pool:
    list(pool.map(get, PAGE))


def answers(cluster: clusters.Cluster, address: str) -> None:
  told("quorate status", [1000 * timed(lambda: cluster.quorate("status")) for _ in range(ASKED)], "ms")
  told("the page's requests", [1000 * timed(lambda: ask_as_the_page(address)) for _ in range(ASKED)], "ms")


def drain(cluster: clusters.Cluster, logs: list[str], partitions: int) -> None:
  def hosted() -> int:
    return sum(replica["node"] == 3 for group in cluster.status()["groups"] if group["log"] in logs
               for replica in group["replicas"])

  create(cluster, logs, partitions)
  leads = Counter(group["leader"] for group in cluster.status()["groups"] if group["log"] in logs)
  print(f"partitions that each node leads: {dict(sorted(leads.items()))}", flush=True)
  began = time.monotonic()
  done = cluster.quorate("node", "drain", "3", "--yes", check=False, timeout=10 * PATIENCE_S)
  if done.returncode not in (0, 3):  # 3: the configuration file's log stays
    raise clusters.Problem(f"the drain failed: {done.stderr.decode()}")
  print(f"node 3 is drained: {time.monotonic() - began:.1f} s", flush=True)
  clusters.wait_for(lambda: hosted() == 0, PATIENCE_S, "node 3 has closed its replicas")
  print(f"and has closed its replicas: {time.monotonic() - began:.1f} s", flush=True)


def main() -> None:
  parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
  parser.add_argument("--partitions", type=int, default=1000)
  parser.add_argument("--logs", type=int, default=1)
  parser.add_argument("--sessions", default="4096", help="[storage] sessions: fewer let more partitions fit in memory")
  parser.add_argument("--runs", type=int, default=3)
  parser.add_argument("--drain", action="store_true", help="measure a drain instead")
  parser.add_argument("--build", default=os.path.join(ROOT, "build"))
  parser.add_argument("--dir", help="where the data goes (default: QUORATE_SCRATCH or /var/tmp)")
  arguments = parser.parse_args()
  directory = arguments.dir and os.path.join(arguments.dir, f"partitions-{os.getpid()}")
  settings = {"control": {"nodes": "1,2,3"}, "storage": {"sessions": arguments.sessions}}
  logs = [f"many{number}" for number in range(arguments.logs)]
  with clusters.Cluster(arguments.build, directory, nodes=4 if arguments.drain else 3, settings=settings) as cluster:
    cluster.start()
    with clusters.Daemons(cluster) as daemons:
      daemons.start()
      if arguments.drain:
        drain(cluster, logs, arguments.partitions)
        return
      created, deleted = [], []
      for run in range(arguments.runs):
        if run > 0:
          deleted.append(timed(lambda: delete(cluster, logs)))
          os.sync()
          time.sleep(SETTLE_S)  # ext4 without a journal is slow to find inodes among those that were just freed
        created.append(timed(lambda: create(cluster, logs, arguments.partitions)))
      told("created, and all partitions take appends", created, "s")
      if deleted:
        told("deleted, with all files", deleted, "s")
      idle(cluster)
      answers(cluster, daemons.address(1))
      told("a node starts again", [restart(cluster, 1 + run % 3) for run in range(arguments.runs)], "s")


if __name__ == "__main__":
  try:
    main()
  except clusters.Problem as problem:
    sys.exit(f"bench-partitions: {problem}")
