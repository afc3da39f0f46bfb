#!/usr/bin/env python3
"""A disk that has filled up gets its space back, and appends resume without an operator."""

import contextlib
import os
import random
import subprocess

import tap  # first: it makes scripts/ importable
import controld
import smalldisk
from cluster import Problem, wait_for
from tap import Skip, check, equal

MIB = 1 << 20
NOISE = random.Random(1)


@contextlib.contextmanager
def on_small_disks(count, size_mib, kind="ext4", storage=None, **options):
  """Yields the started nodes, their daemons, and their disks."""
  if reason := smalldisk.unavailable(kind):
    raise Skip(reason)
  settings = {"control": {"nodes": ",".join(str(node + 1) for node in range(count)), "spare": "8"},
              "storage": {"snapshot": "2M", "segments_ahead": "1", "window": "2M", **(storage or {})}}
  with tap.small_cluster(settings, nodes=count, **options) as nodes, contextlib.ExitStack() as stack:
    disks = []
    for node in range(1, count + 1):
      try:
        disks.append(smalldisk.SmallDisk(os.path.join(nodes.directory, f"image{node}"), nodes.data(node), size_mib * MIB, kind))
      except Problem as problem:
        raise Skip(problem) from None
      stack.callback(disks[-1].umount)
    stack.callback(nodes.close_processes)
    nodes.start()
    daemons = stack.enter_context(controld.Daemons(nodes))
    daemons.start()
    daemons.wait_ready()
    yield nodes, daemons, disks


def noise(count, size_bytes=1000):
  return b"".join(NOISE.randbytes(size_bytes // 2).hex().encode() + b"\n" for _ in range(count))


def appends(nodes, log, lines, *options, timeout_s=60):
  """True if all lines were acknowledged in time."""
  try:
    return nodes.quorate("append", log, *options, input=lines, check=False, timeout=timeout_s).returncode == 0
  except subprocess.TimeoutExpired:
    return False


def compaction(_):
  """A compacted log that has filled all disks while no daemon ran is compacted from the reserves, and keeps every key"""
  with on_small_disks(3, 512) as (nodes, daemons, disks):
    nodes.quorate("log", "create", "state", "--compaction", "on")
    daemons.close()
    # The base exceeds the log's ready space, and the part of a segment that a round may always try.
    table = b"".join(b"%d:%s\n" % pair for pair in enumerate(noise(6000).splitlines()))
    for _ in range(5):
      nodes.quorate("append", "state", "-K", ":", input=table)
    nodes.wait_converged("state")
    for disk in disks:
      check(disk.fill(MIB), "the disk is full already")
    check(not all(appends(nodes, "state", table, "-K", ":", timeout_s=5) for _ in range(4)), "the disks do not fill")
    daemons.start()
    wait_for(lambda: sum(disk.free_bytes() > 8 * MIB for disk in disks) >= 2, 120, "the disks have space again")
    nodes.quorate("append", "state", "-K", ":", input=b"last:1\n")
    values = nodes.quorate("read", "state").stdout.splitlines()
    equal(sorted(values), sorted([b"1", *(line.partition(b":")[2] for line in table.splitlines())]), "the values")
    nodes.wait_converged("state")


tap.keep_mounts_private()
tap.run([compaction])
