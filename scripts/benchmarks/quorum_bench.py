"""Measure what a commit quorum of 2 gains when two of four disks are slow.

Four quorated host two logs, one with a commit quorum of 2 and one with a majority. Node 1 leads both. A client appends one
record at a time: first with all nodes on the machine's disk, then with nodes 3 and 4 on images there whose writes nbdkit
delays. This needs root, and the packages of `scripts/install-deps peers`.
"""
import contextlib
import os
import shutil
import statistics
import subprocess
from collections.abc import Iterator

import tap
from cluster import Problem, wait_for

from . import host, rounds
from .command import Arguments, Parser, checked
from .host import output, running

QUORUMS = {"majority": 3, "flexible": 2}  # in this order, because the second log leaves the slow disks a backlog
SLOW_NODES = (3, 4)
IMAGE_BYTES = 4 << 30


def need_slow_disks() -> None:
  if os.geteuid() != 0 or not shutil.which("nbdkit") or not shutil.which("nbdfuse"):
    raise Problem("this needs root, nbdkit and nbdfuse: run scripts/install-deps peers")
  tap.keep_mounts_private()


@contextlib.contextmanager
def slow_disk(path: str, nbdkit_filter: str, *parameters: str) -> Iterator[None]:
  """An empty file system at `path`, whose device is behind that filter."""
  image, device = f"{path}.image", f"{path}.device"
  with open(image, "wb") as out, open(device, "wb"):
    out.truncate(IMAGE_BYTES)
  output(["mkfs.ext4", "-q", "-O", "^has_journal", "-E", "lazy_itable_init=0", image])
  with contextlib.ExitStack() as stack:
    stack.enter_context(running("nbdfuse", device, "--command", "nbdkit", "-s", "--exit-with-parent", f"--filter={nbdkit_filter}", "file", image,
                                *parameters))
    wait_for(lambda: os.path.getsize(device) == IMAGE_BYTES, 30, "the device of nbdfuse")
    stack.callback(output, ["umount", "-l", device])
    os.mkdir(path)
    loop = output(["losetup", "--find", "--show", "--direct-io=on", device]).strip()  # direct, so that delays overlap
    try:
      output(["mount", loop, path])
    finally:
      output(["losetup", "--detach", loop])  # takes effect when the mount ends
    # The kernel closes the files of a node's io_uring some time after the process has ended.
    stack.callback(wait_for, lambda: subprocess.run(["umount", path], check=False, timeout=120, stderr=subprocess.DEVNULL).returncode == 0,
                   60, f"{path} is unmounted")
    os.rmdir(os.path.join(path, "lost+found"))
    yield


def measure(arguments: Arguments, delay_ms: int) -> dict[str, float]:
  """The median over the rounds of each log's p50, in microseconds."""
  logs = ("flexible:commit_quorum=2", "majority")
  settings = {**tap.PATIENT, "storage": {"segment": "16M", "segments_ahead": "2", "ready": "32M"}}
  with host.cluster(arguments.build, nodes=4, logs=logs, settings=settings, engine=arguments.engine) as nodes, contextlib.ExitStack() as stack:
    for node in SLOW_NODES if delay_ms else ():
      stack.enter_context(slow_disk(nodes.data(node), "delay", f"delay-write={delay_ms}ms"))
    stack.callback(nodes.close_processes)
    nodes.start()
    medians = {}
    for log, quorum in QUORUMS.items():
      nodes.wait_rules(arguments.engine, quorum, log)
      nodes.quorate("member", "transfer", log, "1")
      results = rounds.series(f"{log}, a delay of {delay_ms} ms", arguments.runs,
                              lambda: dict(nodes.bench("--inflight", "1", "--seconds", "2", "--warmup", "0.5", log=log)))
      medians[log] = statistics.median(result["latency_us"]["p50"] for result in results)
  return medians


def options(parser: Parser) -> None:
  parser.runs(3)
  parser.choice("--engine", "the logs' engine", "raft", "paxos")
  parser.option("--delay-ms MS", checked(int, "from 1 to 100", lambda value: 1 <= value <= 100), 5, "the delay of each write to a slow disk")


def run(arguments: Arguments) -> None:
  need_slow_disks()
  plain, delayed = measure(arguments, 0), measure(arguments, arguments.delay_ms)
  for log, quorum in QUORUMS.items():
    print(f"commit quorum {quorum} of 4: p50 {plain[log]:.0f} µs, and {delayed[log]:.0f} µs with two disks delayed by {arguments.delay_ms} ms: "
          f"{delayed[log] / plain[log]:.2f} times")
