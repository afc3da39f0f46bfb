"""Measure what a long log, and many idle partitions, cost an append.

Starts two clusters of three processes below DIR. One has a short log and nothing else. The other has a log of
N empty records (4 bytes each on every replica) and N idle partitions. The same loads go to each in turns, and
the script prints the medians and the ratios of the pairs.
"""
import subprocess
import time

from cluster import Cluster, Problem

from . import host, rounds
from .command import COUNT, Arguments, Parser
from .report import medians

LINES = 1 << 20  # in one write to the client
PARTITIONS = 1000  # of one log
SETTLE_S = 20  # until idle partitions rest
SETTINGS = {"storage": {"scrub": "0"}}  # else the scrub of the large cluster reads beside both
TIMES = ("--seconds", "0.5", "--warmup", "0.2")
LOADS = (("one in flight, p50 in us", "1", lambda result: result["latency_us"]["p50"]),
         ("1,024 in flight, records/s", "1024", lambda result: result["throughput_per_s"]))


def fill(nodes: Cluster, records: int) -> None:
  with nodes.popen("append", "demo", stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as client:
    for first in range(0, records, LINES):
      client.stdin.write(b"\n" * min(LINES, records - first))
  if client.returncode != 0 or nodes.end() != records:
    raise Problem(f"the log has {nodes.end()} of {records} records")


def compare(small: Cluster, large: Cluster, runs: int) -> None:
  for name, inflight, figure in LOADS:
    pairs = rounds.series(name, runs, lambda: tuple(figure(nodes.bench("--inflight", inflight, *TIMES)) for nodes in (small, large)))
    ratios = [second / first for first, second in pairs]
    first, second = medians(pairs)
    print(f"{name:28} small {first:10,.0f}  large {second:10,.0f}"
          f"  ratio {medians(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")


def options(parser: Parser) -> None:
  parser.runs(9)
  parser.option("--records N", COUNT, 10**9, "records in the long log")
  parser.option("--partitions N", COUNT, 2000, "idle partitions beside it")


def run(arguments: Arguments) -> None:
  logs = ["demo", *(f"idle{first}:partitions={min(PARTITIONS, arguments.partitions - first)}"
                    for first in range(0, arguments.partitions, PARTITIONS))]
  with (host.cluster(arguments.build, settings=SETTINGS) as small,
        host.cluster(arguments.build, logs=logs, settings=SETTINGS) as large):
    for nodes in (small, large):
      nodes.start()
      nodes.leader()
    fill(large, arguments.records)
    time.sleep(SETTLE_S)
    compare(small, large, arguments.runs)
