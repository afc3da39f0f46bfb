"""Count what a record costs the leader: instructions, packets, writes and bytes. A busy machine does not change these figures.

One thread runs three sealed nodes and their clients over memif, without a disk and in virtual time. valgrind counts the instructions of all the
leader's turns. Needs neither root nor a network.
"""
import contextlib
import json
import os
import re
import shutil
import tempfile
from pathlib import Path
from typing import NamedTuple

from cluster import Ports, Problem

from . import host, report
from .command import Arguments, Parser

PROGRAM = "tests/bench/packets/count"
COLUMNS = {"instructions": 0, "turns": 2, "packets": 2, "bytes_sent": 0, "writes": 3, "bytes_written": 0}  # with their decimal places


class Load(NamedTuple):
  records: int
  clients: int
  window: int = 1
  record_bytes: int = 64
  partitions: int = 1
  reads_back: bool = False


LOADS = {"lone": Load(4000, 1), "batched": Load(20000, 512), "streams": Load(8000, 4, window=64, record_bytes=1024),
         "partitions": Load(8000, 64, window=4, partitions=16), "reads": Load(8000, 16, reads_back=True)}


def configuration(load: Load, folder: str, port: int) -> str:
  lines = ["[cluster]", "name = counts", "profile = dev", "[security]", f"key = {folder}/key", "[storage]", "scrub = 0", "pack = off", "direct_io = off",
           "[log bench]", f"partitions = {load.partitions}", "commit_quorum = 2",  # switches the log to a format with hashes, as packing would
           "[dataplane]", "link = memif", "datagram_max = 1472", f"run_dir = {folder}/run", "election_timeout_ms = 300", "lcores = 1"]
  for node in (1, 2, 3):
    lines += [f"[node {node}]", f"data = {folder}/{node}", f"host = 127.0.0.1:{port + node}", f"priority = {100 if node == 2 else 0}"]
  return "\n".join(lines) + "\n"


def count(build: str, load: Load, with_instructions: bool, profile: str | None = None) -> dict[str, float]:
  """The leader's figures for each record."""
  with tempfile.TemporaryDirectory(prefix="counts.", dir=os.environ.get("QUORATE_SCRATCH", "/var/tmp")) as folder, contextlib.closing(Ports()) as ports:
    Path(folder, "q.ini").write_text(configuration(load, folder, ports.base), "utf-8")
    profile = profile or f"{folder}/profile"
    valgrind = ["valgrind", "--quiet", "--tool=callgrind", "--vgdb=no", "--toggle-collect=counted_turn*", f"--callgrind-out-file={profile}"]
    said = host.output([*valgrind * with_instructions, host.built(build, PROGRAM), f"{folder}/q.ini", load.records, load.clients, load.window,
                        load.record_bytes, int(load.reads_back)], 600, env={**os.environ, "RUNTIME_DIRECTORY": folder})
    before, after = map(json.loads, said.splitlines()[-2:])
    totals = {name: after[name] - before[name] for name in after}
    if with_instructions:
      totals["instructions"] = int(re.findall(r"^totals: (\d+)", Path(profile).read_text("utf-8"), re.MULTILINE)[0])
  return {name: total / totals["records"] for name, total in totals.items()}


def options(parser: Parser) -> None:
  parser.subset("--loads", LOADS, "docs/benchmarks/counts.md describes them")
  parser.flag("--no-instructions", "run without valgrind")
  parser.option("--profiles PREFIX", str, None, "keep each load's profile for callgrind_annotate, as PREFIX.LOAD")
  parser.json()


def run(arguments: Arguments) -> None:
  if not arguments.no_instructions and not shutil.which("valgrind"):
    raise Problem("counting instructions needs valgrind: run `scripts/install-deps test:valgrind`")
  results = {name: count(arguments.build, LOADS[name], not arguments.no_instructions, arguments.profiles and f"{arguments.profiles}.{name}")
             for name in arguments.loads}
  rows = [[name, *(f"{each[column]:,.{places}f}" if column in each else "" for column, places in COLUMNS.items())] for name, each in results.items()]
  print(report.table([["for each record", *(column.replace("_", " ") for column in COLUMNS)], *rows], 1))
  report.save(arguments.json, [{"load": name, **each} for name, each in results.items()])
