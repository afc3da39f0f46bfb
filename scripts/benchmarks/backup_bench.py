"""Measure how fast a log is backed up and restored, beside what the disk can do.

Fills the log of one node of its own below DIR, stops it, and then, RUNS times each: reads its segments
with dd (the disk's sequential rate), writes as much with dd, does both at once, backs up to /dev/null and
to a file on the same disk, checks that file, and restores it to a new directory. Each step reads from the disk, and flushes before the clock
stops. At the end `quorate diff` compares the restored node with the original.
"""
import glob
import os
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cluster import Cluster

from . import host, rounds
from .command import Arguments, Parser, at_least
from .host import MIB
from .report import spread
from .rounds import timed

NODE = 1


def forget(paths: list[str]) -> None:
  """Drop these files from the page cache."""
  for path in paths:
    file = os.open(path, os.O_RDONLY)
    os.fsync(file)
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
    os.close(file)


def seconds(*command: str, **options: Any) -> float:
  return timed(lambda: subprocess.run(command, check=True, stderr=subprocess.DEVNULL, **options))


def measure(cluster: Cluster, filled_mib: float, runs: int) -> None:
  quorate, data = cluster.binary("quorate"), cluster.data(NODE)
  backup, zeros, restored = (os.path.join(cluster.directory, name) for name in ("backup", "zeros", "restored"))
  segments = sorted(glob.glob(os.path.join(data, "group-*", "*.seg")))
  log_bytes = sum(map(os.path.getsize, segments))
  write = ("dd", "if=/dev/zero", f"of={zeros}", "bs=1M", f"count={log_bytes // MIB}", "oflag=direct", "conv=fsync")

  def read() -> float:
    forget(segments)
    return sum(seconds("dd", f"if={path}", "of=/dev/null", "bs=1M", "iflag=direct") for path in segments)

  def read_and_write() -> None:
    with subprocess.Popen(write, stderr=subprocess.DEVNULL):
      read()

  def disk(name: str, action: Callable[[], float]) -> None:
    times = rounds.series(name, runs, action, after=lambda: Path(zeros).unlink(missing_ok=True))
    spread(name, [log_bytes / MIB / took for took in times], "MiB/s", 0)

  def tool(name: str, inputs: list[str], *words: str, **how: Any) -> None:
    def rate() -> float:
      forget(inputs)
      took = seconds(quorate, *words, stdout=subprocess.DEVNULL)
      return os.path.getsize(backup) / MIB / took
    spread(name, rounds.series(name, runs, rate, **how), "MiB/s", 0)

  print(f"{filled_mib:.0f} MiB of records, {log_bytes / MIB:.0f} MiB of segments", flush=True)
  disk("disk, read", read)
  disk("disk, write", lambda: seconds(*write))
  disk("disk, both at once", lambda: timed(read_and_write))
  tool("backup to a file", segments, "backup", data, "-o", backup, before=lambda: Path(backup).unlink(missing_ok=True))
  tool("backup to nothing", segments, "backup", data)
  tool("check", [backup], "restore", "--check", backup)
  tool("restore", [backup], "restore", backup, restored, "--node", str(NODE), before=lambda: shutil.rmtree(restored, ignore_errors=True))
  subprocess.run([quorate, "diff", data, restored], check=True)


def options(parser: Parser) -> None:
  parser.runs(3)
  parser.option("--mib N", at_least(0), 2048, "MiB of records in the log")


def run(arguments: Arguments) -> None:
  with host.cluster(arguments.build, nodes=1) as cluster:
    cluster.start()
    cluster.leader()
    filled = cluster.fill(arguments.mib)
    cluster.stop()
    measure(cluster, filled, arguments.runs)
