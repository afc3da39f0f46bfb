"""Measure reading from the start of a log: how fast one reader is, and what readers cost appends.

Starts nodes of its own below DIR, fills a log, and takes it all down again. In each of the runs: the
disk's rate (dd, O_DIRECT, over the segments), the rate of one `quorate read`, and the latency of
appends alone and beside each number of readers, each of which reads from the start of the log, again and
again. These have idle priority: they take what CPU is left, as if they were elsewhere. Controls
put as many loops that only spin in their place, and as many dd: what the CPU costs, and the disk.
With several nodes, an entry is damaged on the leader and read: how much all of them read from their
disks until it is repaired.

With --against, another build takes turns with this one; the nodes of the build that is not
being measured are stopped.
"""
import contextlib
import glob
import os
import signal
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from cluster import Cluster, mortal, wait_for
from segments import Segments

from . import host, report, rounds
from .command import COUNT, SECONDS, Arguments, Parser, at_least, several
from .host import MIB, SPIN, cpu_seconds
from .report import medians
from .rounds import timed

LOG = "demo"
ALONE = "appends alone"
RECORD_BYTES = 4096
REPAIR_BYTES = 64 << 10  # of the entry, about
REPAIR_ENTRIES = range(100, 1500)  # looked at for one

Figures = dict[str, Any]


@contextlib.contextmanager
def others(command: list[str], count: int) -> Iterator[None]:
  """Run `count` copies of the command again and again, at idle priority."""
  loop = ["chrt", "--idle", "0", "sh", "-c", 'while "$@" >/dev/null 2>&1; do :; done', "sh", *command]
  processes = [subprocess.Popen(mortal(loop), start_new_session=True) for _ in range(count)]
  try:
    time.sleep(0.5 if processes else 0)
    yield
  finally:
    for process in processes:
      os.killpg(process.pid, signal.SIGKILL)
    for process in processes:
      process.wait(10)


def segments(cluster: Cluster, node: int, mib: int) -> list[str]:
  """Paths of the first so many MiB."""
  paths = sorted(path for path in glob.glob(os.path.join(cluster.data(node), "**", "*"), recursive=True)
                 if os.path.isfile(path) and os.path.getsize(path) >= 8 * MIB)
  return paths[:max(1, int(mib * MIB) // os.path.getsize(paths[0]))]


def dd(path: str) -> list[str]:
  return ["dd", f"if={path}", "of=/dev/null", "bs=1M", "iflag=direct", "status=none"]


def disk_rate(paths: list[str]) -> Figures:
  return {"mib_per_s": sum(map(os.path.getsize, paths)) / MIB / timed(lambda: [subprocess.run(dd(path), check=True) for path in paths])}


def use_of(cluster: Cluster) -> tuple[float, int]:
  """The nodes' CPU seconds so far, and the bytes that they have read from the disk."""
  return cpu_seconds(cluster.processes.values()), sum(host.counter(process, "io", "read_bytes") for process in cluster.processes.values())


def read_rate(cluster: Cluster, mib: int) -> Figures:
  used = use_of(cluster)
  begin = time.monotonic()
  cluster.quorate("read", LOG, "--raw", "--count", str(mib * MIB // RECORD_BYTES), stdout=subprocess.DEVNULL,
                  timeout=300)
  took = time.monotonic() - begin
  now = use_of(cluster)
  return {"mib_per_s": mib / took, "cpu_of_nodes": (now[0] - used[0]) / took,
          "read_of_disk": (now[1] - used[1]) / MIB / mib}


def appends(cluster: Cluster, command: list[str], count: int, arguments: Arguments) -> Figures:
  used, sent = use_of(cluster), count_of(cluster, "tx_bytes")
  begin = time.monotonic()
  with others(command, count):
    result = cluster.bench("--size", "1024", "--rate", str(arguments.rate), "--warmup", "0.5",
                           "--seconds", str(arguments.seconds))
  took = time.monotonic() - begin
  read_bytes = use_of(cluster)[1] - used[1]
  return {"p50_us": result["latency_us"]["p50"], "p99_us": result["latency_us"]["p99"], "unsent": result["unsent"],
          "disk_mib_per_s": read_bytes / MIB / took,
          "sent_mib_per_s": (count_of(cluster, "tx_bytes") - sent) / MIB / took}


def count_of(cluster: Cluster, name: str) -> int:
  return sum(core[name] for member in cluster.status()["nodes"] for core in member["cores"])


def repair(cluster: Cluster, run: int) -> Figures:
  """One entry that nobody has read yet, on the leader; `run` chooses another one each time."""
  leader = cluster.leader(LOG)
  log = Segments(cluster.data(leader))
  entries = [entry for entry in log.entries(REPAIR_ENTRIES.stop) if entry.index in REPAIR_ENTRIES]
  entry = sorted(entries, key=lambda entry: (abs(entry.size - REPAIR_BYTES), entry.index))[run]
  before, used = count_of(cluster, "repaired_entries"), use_of(cluster)
  log.flip(entry, [8 * entry.size - 9])
  cluster.quorate("read", LOG, "--raw", "--from", str(entry.first), "--count", "1", stdout=subprocess.DEVNULL)
  wait_for(lambda: count_of(cluster, "repaired_entries") > before, 10, "the entry repaired")
  return {"entry_kib": entry.size / 1024,
          "read_kib": (use_of(cluster)[1] - used[1]) / 1024}


def one_run(cluster: Cluster, arguments: Arguments, run: int) -> Figures:
  paths = segments(cluster, cluster.leader(LOG), arguments.mib)
  reading = [cluster.binary("quorate"), "--config", cluster.config, "read", LOG, "--raw"]
  result = {"disk": rounds.figures("disk", lambda: disk_rate(paths)), "one reader": rounds.figures("one reader", lambda: read_rate(cluster, arguments.mib))}
  if arguments.nodes > 1:
    result["a repair"] = rounds.figures("a repair", lambda: repair(cluster, run), repeatable=False)
  most = max(arguments.readers)
  for name, command, count in [(ALONE, reading, 0), *((f"appends, {count} readers", reading, count) for count in arguments.readers),
                               (f"appends, {most} spin", SPIN, most), (f"appends, {most} dd", dd(paths[0]), most)]:
    result[name] = rounds.figures(name, lambda: appends(cluster, command, count, arguments))
  return result


def show(medians: Figures) -> None:
  for name, figures in medians.items():
    print(f"  {name:20}" + "  ".join(f"{key} {value:,.2f}" if value < 10 else f"{key} {value:,.0f}"
                                     for key, value in figures.items()))
  print(f"  one reader / disk: {medians['one reader']['mib_per_s'] / medians['disk']['mib_per_s']:.2f}")
  ratios = [f"{name[9:]} {figures['p99_us'] / medians[ALONE]['p99_us']:.1f}" for name, figures in medians.items()
            if name.startswith("appends,")]
  print(f"  p99 / alone: {', '.join(ratios)}")


def measure(builds: list[str], arguments: Arguments) -> list[list[Figures]]:
  """All runs of each build."""
  runs: list[list[Figures]] = [[] for _ in builds]
  with contextlib.ExitStack() as stack:
    nodes = []
    for build in builds:
      cluster = stack.enter_context(host.cluster(os.path.abspath(build), nodes=arguments.nodes, logs=(LOG,), settings={"storage": {"scrub": "0"}}))
      cluster.start()
      cluster.leader(LOG)
      print(f"{build}: {arguments.nodes} nodes, {cluster.fill(arguments.mib):,.0f} MiB", flush=True)
      nodes.append(cluster)
    for run in range(arguments.runs):
      for number, cluster in enumerate(nodes):
        for other in nodes:
          for process in set(other.processes.values()):
            process.send_signal(signal.SIGCONT if other is cluster else signal.SIGSTOP)
        time.sleep(1)  # whoever was stopped may elect
        runs[number].append(one_run(cluster, arguments, run))
  return runs


def options(parser: Parser) -> None:
  parser.set_defaults(build="build")
  parser.runs(3)
  parser.json()
  parser.option("--mib N", COUNT, 1024, "MiB of records in the log")
  parser.option("--nodes N", COUNT, 1, "nodes of the cluster")
  parser.option("--seconds S", SECONDS, 4, "length of each round of appends")
  parser.option("--rate R", at_least(0), 1000, "1 KiB records appended a second")
  parser.option("--readers N,...", several(at_least(0)), "1,8", "readers at a time")
  parser.option("--against DIR", str, None, "another build directory, measured in turns with the first")


def run(arguments: Arguments) -> None:
  builds = [arguments.build_as_given] + ([arguments.against] if arguments.against else [])
  print(f"{host.description()}; medians of {arguments.runs} runs")
  runs = measure(builds, arguments)
  for build, of_build in zip(builds, runs):
    print(f"{build}:")
    show(medians(of_build))
  report.save(arguments.json, {"builds": builds, "medians": list(map(medians, runs)), "runs": runs})
