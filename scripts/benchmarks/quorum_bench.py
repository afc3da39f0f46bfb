#!/usr/bin/env python3
"""Measure what a commit quorum of 2 gains when two of four disks are slow.

Usage: scripts/bench-quorum [--engine raft|paxos] [--delay-ms MS] [--rounds N] [--build DIR]

Four quorated host two logs, one with a commit quorum of 2 and one with a majority. Node 1 leads both. A client appends one
record at a time: first with all nodes on the machine's disk, then with nodes 3 and 4 on images there whose writes nbdkit
delays. This needs root, and the packages of `scripts/install-deps peers`. The machine should be idle otherwise.
"""
import argparse
import contextlib
import os
import shutil
import statistics
import subprocess
import sys
from collections.abc import Iterator

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts"), os.path.join(ROOT, "tests", "system")]

import cluster as clusters  # noqa: E402 (found by the line above)
import tap  # noqa: E402

QUORUMS = {"majority": 3, "flexible": 2}  # in this order, because the second log leaves the slow disks a backlog
SLOW_NODES = (3, 4)
IMAGE_BYTES = 4 << 30


def run(*command: str) -> str:
  return subprocess.run(command, check=True, timeout=120, stdout=subprocess.PIPE, text=True).stdout.strip()


@contextlib.contextmanager
def slow_disk(path: str, delay_ms: int) -> Iterator[None]:
  """A file system at `path` whose device delays every write."""
  image, device = f"{path}.image", f"{path}.device"
  with open(image, "wb") as out, open(device, "wb"):
    out.truncate(IMAGE_BYTES)
  run("mkfs.ext4", "-q", "-O", "^has_journal", "-E", "lazy_itable_init=0", image)
  server = subprocess.Popen(clusters.mortal(["nbdfuse", device, "--command", "nbdkit", "-s", "--exit-with-parent", "--filter=delay", "file", image,
                                             f"delay-write={delay_ms}ms"]))
  with contextlib.ExitStack() as stack:
    stack.callback(server.wait, 60)
    stack.callback(server.kill)
    clusters.wait_for(lambda: os.path.getsize(device) == IMAGE_BYTES, 30, "the device of nbdfuse")
    stack.callback(run, "umount", "-l", device)
    os.mkdir(path)
    loop = run("losetup", "--find", "--show", "--direct-io=on", device)  # direct, so that delays overlap
    try:
      run("mount", loop, path)
    finally:
      run("losetup", "--detach", loop)  # takes effect when the mount ends
    # The kernel closes the files of a node's io_uring some time after the process has ended.
    stack.callback(clusters.wait_for, lambda: subprocess.run(["umount", path], check=False, timeout=120, stderr=subprocess.DEVNULL).returncode == 0,
                   60, f"{path} is unmounted")
    yield


def measure(arguments: argparse.Namespace, delay_ms: int) -> dict[str, float]:
  """The median over the rounds of each log's p50, in microseconds."""
  logs = ("flexible:commit_quorum=2", "majority")
  settings = {**tap.PATIENT, "storage": {"segment": "16M", "segments_ahead": "2", "ready": "32M"}}
  with clusters.Cluster(arguments.build, nodes=4, logs=logs, settings=settings, engine=arguments.engine) as nodes, contextlib.ExitStack() as stack:
    for node in SLOW_NODES if delay_ms else ():
      stack.enter_context(slow_disk(nodes.data(node), delay_ms))
      os.rmdir(os.path.join(nodes.data(node), "lost+found"))
    stack.callback(nodes.close_processes)
    nodes.start()
    medians = {}
    for log, quorum in QUORUMS.items():
      nodes.wait_rules(arguments.engine, quorum, log)
      nodes.quorate("member", "transfer", log, "1")
      results = [nodes.bench("--inflight", "1", "--seconds", "2", "--warmup", "0.5", log=log) for _ in range(arguments.rounds)]
      medians[log] = statistics.median(result["latency_us"]["p50"] for result in results)
  return medians


def main() -> None:
  parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
  parser.add_argument("--engine", choices=("raft", "paxos"), default="raft")
  parser.add_argument("--delay-ms", type=int, default=5)
  parser.add_argument("--rounds", type=int, default=3)
  parser.add_argument("--build", default=os.path.join(ROOT, "build"))
  arguments = parser.parse_args()
  if arguments.rounds < 1 or not 1 <= arguments.delay_ms <= 100:
    parser.error("--rounds: at least 1; --delay-ms: from 1 to 100")
  if os.geteuid() != 0 or not shutil.which("nbdkit") or not shutil.which("nbdfuse"):
    raise clusters.Problem("this needs root, nbdkit and nbdfuse: run scripts/install-deps peers")
  tap.keep_mounts_private()
  plain, delayed = measure(arguments, 0), measure(arguments, arguments.delay_ms)
  for log, quorum in QUORUMS.items():
    print(f"commit quorum {quorum} of 4: p50 {plain[log]:.0f} µs, and {delayed[log]:.0f} µs with two disks delayed by {arguments.delay_ms} ms: "
          f"{delayed[log] / plain[log]:.2f} times")


if __name__ == "__main__":
  try:
    main()
  except (clusters.Problem, subprocess.SubprocessError) as problem:
    sys.exit(f"bench-quorum: {problem}")
