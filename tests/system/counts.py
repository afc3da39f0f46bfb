#!/usr/bin/env python3
"""Bounds on what a record costs the leader. The loads run in virtual time, so a busy machine does not matter.

If a change exceeds a bound, docs/internals/counts.md shows how to find the cause.
"""

import json
import os
import re
import shutil
from pathlib import Path

import tap
from benchmarks.counts_bench import LOADS, PROGRAM, STREAMS, count, count_stream
from tap import check, equal

# Each bound lies about 5 % above the measured figure.
TRAFFIC = {"lone": {"packets": 6.4, "bytes_sent": 950, "writes": 1.05, "bytes_written": 4300},
           "batched": {"packets": 2.2, "bytes_sent": 407, "writes": 0.019, "bytes_written": 143},
           "streams": {"packets": 1.33, "bytes_sent": 2330, "writes": 0.017, "bytes_written": 1140}}
INSTRUCTIONS = {"lone": 35100, "batched": 7850}
# These are for each MiB of records on veth. The packets are the kernel's, and each may hold many frames.
ON_VETH = {"one": {"packets_sent": 64.5, "packets_received": 38.2, "instructions": 13_900_000},
           "many": {"packets_sent": 64.2, "packets_received": 35.2},
           "reader": {"packets_sent": 25.8, "instructions": 3_980_000}}
OPTIONS = {"optimization": "3", "b_sanitize": "none", "b_coverage": False, "b_lto": False, "b_pgo": "off", "c_args": [], "march": "auto"}


def check_bound(load: str, name: str, figure: float, bound: float, unit: str = "record") -> None:
  tap.diag(f"{load}: {figure:,.3f} {name}")
  check(figure <= bound, f"{load}: {name} for each {unit} rose to {figure:,.3f}, above {bound:,}")
  check(figure > bound * 0.75, f"{load}: {name} for each {unit} fell to {figure:,.3f}: lower the bound, unless the count is broken")


def traffic() -> None:
  """a record takes no more packets, writes and bytes than before"""
  for load, bounds in TRAFFIC.items():
    figures = count(tap.BUILD, LOADS[load], with_instructions=False)
    for name, bound in bounds.items():
      check_bound(load, name, figures[name], bound)


def training() -> None:
  """the other loads that train the compiler do their work, and repeat exactly"""
  for load in (LOADS["partitions"], LOADS["reads"]):
    figures = count(tap.BUILD, load, with_instructions=False)
    equal(round(figures["records_read"], 1), load.reads_back, "reads of each record")
    equal(count(tap.BUILD, load, with_instructions=False), figures, "the second run")


def is_reference_build() -> bool:
  options = json.loads(Path(tap.BUILD, "meson-info/intro-buildoptions.json").read_text("utf-8"))
  program = Path(tap.BUILD, PROGRAM).read_bytes()
  return (all(option["value"] == OPTIONS[option["name"]] for option in options if option["name"] in OPTIONS)
          and re.search(rb"GCC: \([^)]*\) 16\.", program) is not None and b"clang version" not in program)


def need_countable_instructions() -> None:
  if not is_reference_build():
    raise tap.Skip("the bounds are those of a plain release build with GCC 16")
  # valgrind presents all CPUs with AVX2 as one model, so the libraries choose the same code.
  if not shutil.which("valgrind") or "avx2" not in Path("/proc/cpuinfo").read_text("utf-8").split():
    raise tap.Skip("needs valgrind and AVX2")


def instructions() -> None:
  """a lone round and a batched append take no more instructions than before"""
  need_countable_instructions()
  for load, bound in INSTRUCTIONS.items():
    check_bound(load, "instructions", count(tap.BUILD, LOADS[load], with_instructions=True)["instructions"], bound)


def check_on_veth(*names: str) -> None:
  if os.geteuid() != 0:
    raise tap.Skip("network namespaces need root")
  for load, bounds in ON_VETH.items():
    if bounded := [name for name in names if name in bounds]:
      figures = count_stream(tap.BUILD, STREAMS[load], with_instructions="instructions" in names)
      for name in bounded:
        check_bound(load, name, figures[name], bounds[name], "MiB")


def packets_on_veth() -> None:
  """replication and a remote read take no more of the kernel's packets than before"""
  check_on_veth("packets_sent", "packets_received")


def instructions_on_veth() -> None:
  """replication and a remote read take no more instructions than before"""
  need_countable_instructions()
  check_on_veth("instructions")


if __name__ == "__main__":
  tap.run([traffic, training, instructions, packets_on_veth, instructions_on_veth])
