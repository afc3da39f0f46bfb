#!/usr/bin/env python3
"""Measure what a long log, and many idle partitions, cost an append.

Usage: scripts/bench-scale [--records N] [--partitions N] [--runs N] [--build DIR] [--dir DIR]

Starts two clusters of three processes below DIR. One has a short log and nothing else. The other has a log of
N empty records (4 bytes each on every replica) and N idle partitions. The same loads go to each in turns, and
the script prints the medians and the ratios of the pairs. The machine should be idle otherwise.
"""
import argparse
import os
import statistics
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts")]

import cluster as clusters  # noqa: E402 (found by the line above)

LINES = 1 << 20  # in one write to the client
PARTITIONS = 1000  # of one log
SETTLE_S = 20  # until idle partitions rest
SETTINGS = {"storage": {"scrub": "0"}}  # else the scrub of the large cluster reads beside both
TIMES = ("--seconds", "0.5", "--warmup", "0.2")
LOADS = (("one in flight, p50 in us", "1", lambda report: report["latency_us"]["p50"]),
         ("1,024 in flight, records/s", "1024", lambda report: report["throughput_per_s"]))


def fill(nodes: clusters.Cluster, records: int) -> None:
    with nodes.popen("append", "demo", stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as client:
        for first in range(0, records, LINES):
            client.stdin.write(b"\n" * min(LINES, records - first))
    if client.returncode != 0 or nodes.end() != records:
        raise clusters.Problem(f"the log has {nodes.end()} of {records} records")


def compare(small: clusters.Cluster, large: clusters.Cluster, runs: int) -> None:
    for name, inflight, figure in LOADS:
        pairs = [[figure(nodes.bench("--inflight", inflight, *TIMES)) for nodes in (small, large)] for _ in range(runs)]
        ratios = [second / first for first, second in pairs]
        first, second = (statistics.median(column) for column in zip(*pairs))
        print(f"{name:28} small {first:10,.0f}  large {second:10,.0f}"
              f"  ratio {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--records", type=int, default=10**9)
    parser.add_argument("--partitions", type=int, default=2000)
    parser.add_argument("--runs", type=int, default=9, help="pairs of each load")
    parser.add_argument("--build", default=os.path.join(ROOT, "build"))
    parser.add_argument("--dir", help="for the nodes' data, removed afterwards; default: below /var/tmp")
    arguments = parser.parse_args()
    if min(arguments.records, arguments.partitions, arguments.runs) < 1:
        parser.error("--records, --partitions and --runs: at least 1")
    if arguments.dir:
        os.environ["QUORATE_SCRATCH"] = arguments.dir
    logs = ["demo", *(f"idle{first}:partitions={min(PARTITIONS, arguments.partitions - first)}"
                      for first in range(0, arguments.partitions, PARTITIONS))]
    with (clusters.Cluster(arguments.build, settings=SETTINGS) as small,
          clusters.Cluster(arguments.build, logs=logs, settings=SETTINGS) as large):
        for nodes in (small, large):
            nodes.start()
            nodes.leader()
        fill(large, arguments.records)
        time.sleep(SETTLE_S)
        compare(small, large, arguments.runs)


if __name__ == "__main__":
    try:
        main()
    except clusters.Problem as problem:
        sys.exit(f"bench-scale: {problem}")
