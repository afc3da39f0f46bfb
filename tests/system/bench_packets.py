#!/usr/bin/env python3
"""The packet benchmark carries records on every path. Only counts are checked, so a busy machine does not matter."""

import os

import tap
from benchmarks import packets_bench
from tap import check


def paths():
  """every path replicates each record twice, and jumbo frames need fewer packets"""
  if os.geteuid() != 0:
    raise tap.Skip("network namespaces need root")
  program, cpus = os.path.join(tap.BUILD, packets_bench.PROGRAM), [min(os.sched_getaffinity(0))]
  for path, (_, mtu) in packets_bench.PATHS.items():
    result = packets_bench.one_round(program, path, "streams", 1, cpus)
    tap.diag(f"{path}: {result}")
    check(result["bytes_sent"] > 1500, f"{path} does not reach both followers")
    sent = result["packets"] - 1  # Each record arrives in a packet of its own.
    check((result["bytes_sent"] / sent > 1500) == (mtu > 1500), f"{path} has frames of the wrong size")


def library():
  """libquorate appends on the kernel and on memif"""
  if os.geteuid() != 0:
    raise tap.Skip("network namespaces need root")
  for nodes, client in packets_bench.LIBRARY_PATHS:
    result = packets_bench.library_round(os.path.join(tap.BUILD, packets_bench.LIBRARY), nodes, client, 1, [min(os.sched_getaffinity(0))])
    tap.diag(f"{nodes}, {client}: {result}")
    check(result["rate"] > 0, f"nothing was acknowledged with {nodes} and {client}")


if __name__ == "__main__":
  tap.run([paths, library])
