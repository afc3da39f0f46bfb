#!/usr/bin/env python3
"""Measure conditional appends, and the commits, handovers and takeovers of consumer groups.

Starts three nodes, and runs tests/system/groups_bench.c against them. The machine should be idle otherwise.
"""
import argparse
import os
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import cluster as clusters  # noqa: E402

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
SETTINGS = {"dataplane": {"election_timeout_ms": "1000", "heartbeat_ms": "100"},
            "storage": {"segment": "2M", "stride": "1M", "window": "4M", "entry_max": "256K", "record_max": "256K", "sessions": "16"}}


def main() -> int:
  parser = argparse.ArgumentParser(description=__doc__)
  parser.add_argument("build", nargs="?", default=os.path.join(ROOT, "build"), metavar="BUILDDIR")
  parser.add_argument("--transactions", action="store_true", help="measure transactions instead, with transactions_bench.c")
  arguments = parser.parse_args()
  subject, logs, settings = (("transactions", ("orders", "payments"), {}) if arguments.transactions else
                             ("groups", ("one", "two:partitions=2", "wide:partitions=1000"), SETTINGS))
  with clusters.Cluster(os.path.abspath(arguments.build), logs=logs, settings=settings) as cluster:
    cluster.start()
    clusters.wait_for(lambda: cluster.quorate("status", check=False).returncode == 0, 180, "a healthy cluster")
    return subprocess.run([os.path.join(arguments.build, f"tests/system/{subject}-bench"), cluster.endpoints(), cluster.name], check=False).returncode


if __name__ == "__main__":
  sys.exit(main())
