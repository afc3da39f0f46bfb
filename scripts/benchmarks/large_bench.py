"""Measure how fast records of 32 MiB travel, and what they cost another log.

The CLI appends a file to one log and reads it back, as large records and as small ones. Meanwhile another client appends single records to
another log on the same cores.
"""
import os
import statistics
import subprocess
import time

from cluster import Cluster, Problem

from . import host, http_bench, report, rounds
from .command import Arguments, Parser
from .quotas_bench import latencies_ms

TOTAL_MIB = 512
SIZES = {"64 KiB": 64 << 10, "32 MiB": 32 * host.MIB}


def transfer(nodes: Cluster, words: tuple[str, ...], path: str, append: rounds.Step) -> list[float]:
  began = time.monotonic()
  with open(path, "rb") as lines, nodes.popen(*words, stdin=lines, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as client:
    times = latencies_ms(append, lambda age: age < 300 and client.poll() is None)
    client.kill()
  if client.returncode != 0:
    raise Problem(f"quorate {words[0]} ended with status {client.returncode}")
  return [TOTAL_MIB / (time.monotonic() - began), statistics.median(times), statistics.quantiles(times, n=100, method="inclusive")[98]]


def options(parser: Parser) -> None:
  parser.runs(3)


def run(arguments: Arguments) -> None:
  figures: dict[tuple[str, str], list[list[float]]] = {}
  for pair in range(arguments.runs):
    for name in sorted(SIZES, reverse=pair % 2 == 1):
      with host.cluster(arguments.build, logs=("demo", "bulk:record_max=32M")) as nodes:
        path = os.path.join(nodes.directory, "lines")
        with open(path, "wb") as lines:
          lines.writelines([b"x" * SIZES[name] + b"\n"] * (TOTAL_MIB * host.MIB // SIZES[name]))
        os.sync()
        host.start_healthy(nodes)
        append = host.appender(nodes, nodes.host(1), http_bench.RECORD)
        for verb in ("append", "read"):
          figures.setdefault((verb, name), []).append(transfer(nodes, (verb, "bulk"), path, append))
  print(f"{host.description()}; median of {arguments.runs} pairs\n")
  print(report.table([["", "records", "MiB/s", "other log: p50 ms", "p99 ms"],
                      *([*case, *(f"{statistics.median(column):.1f}" for column in zip(*runs))] for case, runs in sorted(figures.items()))]))
