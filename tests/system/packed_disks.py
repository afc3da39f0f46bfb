#!/usr/bin/env python3
"""Packing and expiry on small disks with XFS, and with ext4 and its journal: full, too small for the unpacked log, and aged."""

import argparse
import contextlib
import glob
import os
import shutil
import subprocess

import tap
import smalldisk
from cluster import Cluster, wait_for
from fast_clock import FastClock
from space import MIB, taken_bytes
from tap import Skip, check, diag, equal
from traffic import stop_and_compare

SETTINGS = {"dataplane": {**tap.STEADY["dataplane"], "idle": "thrifty"}}
HOUR_S = 3600
PARTITIONS = 8


def lines(count):
  return b"".join(b"%0100d\n" % number for number in range(count))


@contextlib.contextmanager
def mounted(kind, logs, count=1):
  """The last node has the small disk."""
  if reason := smalldisk.unavailable(kind):
    raise Skip(reason)
  with Cluster(tap.BUILD, settings=SETTINGS, logs=logs, nodes=count) as nodes:
    disk = smalldisk.SmallDisk(f"{nodes.directory}/image", f"{nodes.directory}/disk", 512 * MIB, kind)
    try:
      os.mkdir(f"{disk.path}/data")
      os.symlink(f"{disk.path}/data", nodes.data(count))
      yield nodes, disk
    finally:
      nodes.close_processes()
      disk.umount()


def wait_appending(nodes, meanwhile=lambda: None):
  wait_for(lambda: meanwhile() or nodes.quorate("append", "demo", "--timeout", "2", input=lines(20000), check=False).returncode == 0, 120, "a large append")


def full_disk_is_packed(kind):
  with mounted(kind, ("demo",)) as (nodes, disk):
    nodes.start(flags=("--set", "storage.pack=off"))
    nodes.quorate("append", "demo", "--window", "1", input=lines(2000))
    equal(nodes.stop(), [0], "the exit status of a leader without a successor")
    nodes.start()
    disk.fill(MIB)
    disk.fill_to_the_last_byte()
    wait_for(lambda: any(os.path.getsize(path) > 6 * MIB for path in glob.glob(f"{nodes.data(1)}/*/*.pack")), 120, "the log is packed")
    wait_appending(nodes)
    check(nodes.quorate("read", "demo", "--count", "2000").stdout == lines(2000), "the records differ")


def full_disk_expires(kind):
  with mounted(kind, ("demo:retention_age=1h",)) as (nodes, disk):
    clock = FastClock(nodes.directory)
    with clock.applied():
      nodes.start()
    disk.fill(6 * MIB)
    check(b"no space" in nodes.quorate("append", "demo", "--timeout", "10", input=lines(100000), check=False).stderr, "the disk is not full")
    disk.fill_to_the_last_byte()
    wait_appending(nodes, lambda: clock.advance(1200))


def small_disk_is_filled(kind):
  with mounted(kind, ("demo",), 3) as (nodes, disk):
    nodes.start(flags=("--set", "storage.pack=off"))
    nodes.wait_healthy()
    nodes.stop(3)
    nodes.quorate("append", "demo", "--window", "1", input=lines(12000))
    shutil.rmtree(f"{disk.path}/data")
    os.mkdir(f"{disk.path}/data")
    disk.fill(32 * MIB)
    nodes.start(3, flags=("--lost-data",))
    nodes.wait_caught_up(3, timeout_s=180)
    stop_and_compare(nodes)


def count_extents(paths):
  said = subprocess.run([shutil.which("filefrag", path=smalldisk.PATH), *paths], check=True, capture_output=True, text=True).stdout
  return sum(int(line.split()[-3]) for line in said.splitlines())


def disk_ages(kind):
  with mounted(kind, (f"demo:partitions={PARTITIONS},retention_age=4h",)) as (nodes, disk):
    clock, free_bytes = FastClock(nodes.directory), disk.free_bytes()
    with clock.applied():
      nodes.start()
    for _ in range(HOURS):
      clock.advance(HOUR_S)
      writers = [nodes.popen("append", f"demo/{partition}", "--window", "1", stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
                 for partition in range(PARTITIONS)]
      for writer in writers:
        with writer.stdin:
          writer.stdin.write(lines(600))
      equal({writer.wait(300) for writer in writers}, {0}, "the writers' exit status")
    wait_for(lambda: sum(map(taken_bytes, glob.glob(f"{nodes.data(1)}/group-*"))) < 1.5 * MIB * PARTITIONS, 240, "the partitions shrink")
    records = len(nodes.quorate("read", "demo").stdout.split())
    equal(records, 4 * 600 * PARTITIONS, "the records of the last four hours")
    nodes.stop()
    for suffix in ("seg", "pack"):
      paths = glob.glob(f"{nodes.data(1)}/*/*.{suffix}")
      diag(f"{len(paths)} *.{suffix}: {sum(os.stat(path).st_blocks for path in paths) // 2} KiB in {count_extents(paths)} extents")
    diag(f"{records} records; the file system has lost {free_bytes - disk.free_bytes() >> 10} KiB, of which files have {taken_bytes(nodes.data(1)) >> 10}")
    disk.fill(disk.free_bytes() // 2)
    diag(f"a new file of {os.path.getsize(disk.ballast) >> 20} MiB has {count_extents([disk.ballast])} extents")


def case(function, kind):
  def test():
    function(kind)

  test.__name__ = f"{function.__name__}_on_{kind}"
  return test


if __name__ == "__main__":
  parser = argparse.ArgumentParser(description=__doc__)
  parser.add_argument("--hours", type=int, default=6, help="of ageing, at least 4; each hour writes 19 MiB of lone records")
  HOURS = parser.parse_known_args()[0].hours
  tap.keep_mounts_private()
  tap.run([case(function, kind) for function in (full_disk_is_packed, full_disk_expires, small_disk_is_filled, disk_ages) for kind in ("ext4", "xfs")])
