#!/usr/bin/env python3
"""A short run of `scripts/bench interfaces`, whose loads check their own records."""

import subprocess
import sys

import tap
from benchmarks import interfaces_bench
from tap import check, equal


def every_cell_runs():
  """every row runs through each interface that has a toolchain, and the ratios follow"""
  done = subprocess.run(tap.cluster.mortal([sys.executable, f"{tap.SOURCE}/scripts/bench", "interfaces", "--build", tap.BUILD,
                                            *"--shapes medium,medium-64 --scale 0.01 --runs 1 --jvm-warmup 0 --idle thrifty --max-stolen 100".split()]),
                        capture_output=True, text=True, check=False)
  equal(done.returncode, 0, f"the exit status, after {done.stderr}")
  tap.diag(done.stdout.partition("CPU microseconds")[0])
  for row, (names, _) in interfaces_bench.ROWS.items():
    for name in names:
      check(f"\n|{row}: {name}|" in done.stdout or f"Left out {name}:" in done.stdout, f"{row} through {name} is missing:\n{done.stdout}")
  check("\n|read: http-pages against cli" in done.stdout and "\n|worst in the nodes|" in done.stdout, done.stdout)


if __name__ == "__main__":
  tap.run([every_cell_runs])
