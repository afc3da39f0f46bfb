"""Measure appends with threads in place of io_uring, and with io_uring, in pairs.

A seccomp filter refuses io_uring, as in a container. The order within a pair alternates.
"""
import errno
import json
import os
import statistics
import subprocess
import sys
from typing import Any

from cluster import Problem

from . import ROOT, host, report, rounds
from .appends_bench import LARGE, ONE, SOME, field
from .command import Arguments, Parser

CASES = {"64 B, one in flight": ONE, "64 B, 1,024 in flight": SOME, "1 KiB, one group": LARGE}
FIGURES = {"records/s": "throughput_per_s", "p50 us": "latency_us.p50", "p99 us": "latency_us.p99"}
PREFIXES: dict[str, list[str]] = {
  "io_uring": [], "threads": [sys.executable, os.path.join(ROOT, "tests/system/filters.py"), str(errno.EPERM), "io_uring_setup"]}


def measure(backend: str, load: list[str], arguments: Arguments) -> dict[str, Any]:
  command = [*PREFIXES[backend], host.built(arguments.build, "dataplane/quorate-bench"), "--embedded", "-o", "json", "--seconds", "1", "--warmup", "0.3",
             *load, *(["--dir", arguments.dir] if arguments.dir else [])]
  done = subprocess.run(command, capture_output=True, text=True, check=False)
  if done.returncode != 0 or ("io_uring is not available" in done.stderr) != (backend == "threads"):
    raise Problem(f"no run with {backend}: {' '.join(command)}\n{done.stderr}")
  return {name: field(json.loads(done.stdout), path) for name, path in FIGURES.items()}


def options(parser: Parser) -> None:
  parser.runs(3)
  parser.json()


def run(arguments: Arguments) -> None:
  print(f"{host.description()}; median of {arguments.runs} pairs\n")
  rows = [["", "", *PREFIXES, "threads / io_uring", "range"]]
  results = {}
  for name, load in CASES.items():
    results[name] = pairs = [{backend: rounds.figures(f"{name}, {backend}", lambda: measure(backend, load, arguments), before=os.sync)
                              for backend in sorted(PREFIXES, reverse=pair % 2 == 1)} for pair in range(arguments.runs)]
    for figure in FIGURES:
      ratios = [pair["threads"][figure] / pair["io_uring"][figure] for pair in pairs]
      rows.append([name, figure, *(f"{statistics.median(pair[backend][figure] for pair in pairs):,.0f}" for backend in PREFIXES),
                   f"{statistics.median(ratios):.2f}", f"{min(ratios):.2f} to {max(ratios):.2f}"])
  print(report.table(rows))
  report.save(arguments.json, {"machine": host.machine(), "cases": results})
