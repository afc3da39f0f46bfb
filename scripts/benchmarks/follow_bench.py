#!/usr/bin/env python3
"""Measure how soon a follower of a whole log gets a new record, and what an idle follower costs.

Usage: scripts/bench-follow [--partitions N,...] [--records N] [--idle SECONDS] [--build DIR]

For each number of partitions, starts three nodes and `quorate read --follow`. It appends one record at a time, with a random key,
and times the acknowledgement and the record's arrival at the follower. The machine should be idle otherwise.
"""
import argparse
import contextlib
import glob
import os
import random
import select
import statistics
import subprocess
import sys
import time
from typing import IO

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts")]

import cluster as clusters  # noqa: E402 (found by the line above)

PATIENCE_S = 180
SETTLE_S = 10  # until the groups rest
SETTINGS = {"dataplane": {"election_timeout_ms": "1000", "heartbeat_ms": "100"},
            "storage": {"segment": "2M", "stride": "1M", "window": "4M", "entry_max": "256K", "record_max": "256K", "sessions": "16"}}


def cpu_s(pid: int) -> float:
  total_ns = 0
  for path in glob.glob(f"/proc/{pid}/task/*/schedstat"):
    with open(path, encoding="ascii") as text:
      total_ns += int(text.read().split()[0])
  return total_ns / 1e9


def cpu_percent(pids: list[int], seconds: float) -> list[float]:
  time.sleep(SETTLE_S)
  before = [cpu_s(pid) for pid in pids]
  time.sleep(seconds)
  return [100 * (cpu_s(pid) - was) / seconds for pid, was in zip(pids, before)]


def time_one(lines: IO[bytes], outputs: list[IO[bytes]]) -> list[float]:
  """Append a record. Returns the milliseconds until each output has printed its line."""
  arrived: dict[IO[bytes], float] = {}
  began = time.monotonic()
  lines.write(b"%d:x\n" % random.getrandbits(32))
  while missing := [output for output in outputs if output not in arrived]:
    ready = select.select(missing, [], [], PATIENCE_S)[0]
    arrived.update(dict.fromkeys(ready, 1000 * (time.monotonic() - began)))
    if not ready or not all(output.readline() for output in ready):
      raise clusters.Problem("a record did not arrive")
  return [arrived[output] for output in outputs]


def measure(arguments: argparse.Namespace, partitions: int) -> None:
  with clusters.Cluster(arguments.build, logs=(f"demo:partitions={partitions}",), settings=SETTINGS) as cluster, contextlib.ExitStack() as stack:
    cluster.start()
    clusters.wait_for(lambda: cluster.quorate("status", check=False).returncode == 0, PATIENCE_S, "a healthy cluster")
    nodes = [process.pid for process in cluster.processes.values()]
    alone = cpu_percent(nodes, arguments.idle)
    follower = cluster.popen("read", "demo", "--follow", stdout=subprocess.PIPE, bufsize=0)
    stack.callback(follower.kill)
    client, *followed = cpu_percent([follower.pid, *nodes], arguments.idle)
    writer = cluster.popen("append", "demo", "--acks", "--key-separator", ":", stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
    stack.callback(writer.kill)
    acks, delays = [], []
    for _ in range(arguments.records):
      time.sleep(random.uniform(0, 0.05))
      acknowledged, read = time_one(writer.stdin, [writer.stdout, follower.stdout])
      acks.append(acknowledged)
      delays.append(read - acknowledged)
    print(f"partitions {partitions}: acknowledged after {statistics.median(acks):.2f} ms; read {statistics.median(delays):.2f} ms later "
          f"(p90 {statistics.quantiles(delays, n=10)[-1]:.2f}); idle follower {client:.2f} % of a core; "
          f"three idle nodes {sum(followed):.2f} %, without it {sum(alone):.2f} %", flush=True)


def main() -> None:
  parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
  parser.add_argument("--partitions", default="1,1000")
  parser.add_argument("--records", type=int, default=100)
  parser.add_argument("--idle", type=float, default=10, help="seconds over which CPU time is measured")
  parser.add_argument("--build", default=os.path.join(ROOT, "build"))
  arguments = parser.parse_args()
  for partitions in arguments.partitions.split(","):
    measure(arguments, int(partitions))


if __name__ == "__main__":
  try:
    main()
  except clusters.Problem as problem:
    sys.exit(f"bench-follow: {problem}")
