#!/usr/bin/env python3
"""A short run of `scripts/bench interfaces`, whose loads check their own records."""

import subprocess
import sys

import tap
from benchmarks import interfaces_bench
from tap import check, equal


def bench(options):
  words = f"{options} --scale 0.01 --runs 1 --jvm-warmup 0 --idle thrifty --max-stolen 100".split()
  done = subprocess.run(tap.cluster.mortal([sys.executable, f"{tap.SOURCE}/scripts/bench", "interfaces", "--build", tap.BUILD, *words]),
                        capture_output=True, text=True, check=False)
  equal(done.returncode, 0, f"the exit status, after {done.stderr}")
  return done.stdout


def every_cell_runs():
  """every row runs through each interface that has a toolchain, and the ratios follow"""
  said = bench("--shapes medium,medium-64")
  tap.diag(said.partition("CPU microseconds")[0])
  for row, (names, _) in interfaces_bench.ROWS.items():
    for name in names:
      check(f"\n|{row}: {name}|" in said or f"Left out {name}:" in said, f"{row} through {name} is missing:\n{said}")
  check("\n|read: http-pages against cli" in said and "\n|worst in the nodes|" in said, said)


def cells_are_selected():
  """options select cells, and without Kafka the script stays in the current Python"""
  said = bench("--rows append --interfaces cli,http --shapes varying")
  equal([line.split("|")[1] for line in said.splitlines() if line.startswith("|")], [" ", "---", "append: cli", "append: http"], "the rows")


if __name__ == "__main__":
  tap.run([every_cell_runs, cells_are_selected])
