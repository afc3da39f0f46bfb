#!/usr/bin/env python3
"""Measure how fast a log is backed up and restored, beside what the disk can do.

Usage: scripts/bench-backup [--mib N] [--runs N] [--build DIR] [--dir DIR]

Fills the log of one node of its own below DIR, stops it, and then, RUNS times each: reads its segments
with dd (the disk's sequential rate), writes as much with dd, does both at once, backs up to /dev/null and
to a file on the same disk, checks that file, and restores it to a new directory. Each step reads from the disk, and flushes before the clock
stops. At the end the restored node must
pass `quorate verify`. The machine should be idle otherwise.
"""
import argparse
import glob
import os
import shutil
import statistics
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts")]

import cluster as clusters  # noqa: E402 (found by the line above)

NODE = 1
MIB = 1 << 20


def forget(paths):
  """Nothing of these files is in memory."""
  for path in paths:
    file = os.open(path, os.O_RDONLY)
    os.fsync(file)
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
    os.close(file)


def seconds(*command, **options):
  began = time.monotonic()
  subprocess.run(command, check=True, stderr=subprocess.DEVNULL, **options)
  return time.monotonic() - began


class Measured:
  """One node that is stopped, its log, and a backup of it."""

  def __init__(self, cluster):
    self.quorate = cluster.binary("quorate")
    self.data = cluster.data(NODE)
    self.segments = sorted(glob.glob(os.path.join(self.data, "group-*", "*.seg")))
    self.backup = os.path.join(cluster.directory, "backup")
    self.zeros = os.path.join(cluster.directory, "zeros")
    self.restored = os.path.join(cluster.directory, "restored")

  def log_bytes(self):
    """Of the segments; those that are ready hold nothing yet."""
    return sum(os.path.getsize(path) for path in self.segments)

  def backup_bytes(self):
    return os.path.getsize(self.backup)

  def disk_read(self):
    forget(self.segments)
    return sum(seconds("dd", f"if={path}", "of=/dev/null", "bs=1M", "iflag=direct")
               for path in self.segments), self.log_bytes()

  def disk_both(self):
    """Until the later of the two is done."""
    began = time.monotonic()
    with subprocess.Popen(self.write_command(), stderr=subprocess.DEVNULL) as writer:
      _, size_bytes = self.disk_read()
      writer.wait()
    took = time.monotonic() - began
    os.unlink(self.zeros)
    return took, size_bytes

  def write_command(self):
    return ("dd", "if=/dev/zero", f"of={self.zeros}", "bs=1M", f"count={self.log_bytes() // MIB}",
            "oflag=direct", "conv=fsync")

  def backup_to_nothing(self):
    forget(self.segments)
    with open("/dev/null", "wb") as nothing:
      return seconds(self.quorate, "backup", self.data, stdout=nothing), self.backup_bytes()

  def backup_to_file(self):
    if os.path.exists(self.backup):
      os.unlink(self.backup)
    forget(self.segments)
    return seconds(self.quorate, "backup", self.data, "-o", self.backup), self.backup_bytes()

  def check(self):
    forget([self.backup])
    return seconds(self.quorate, "restore", "--check", self.backup,
                   stdout=subprocess.DEVNULL), self.backup_bytes()

  def disk_write(self):
    took = seconds(*self.write_command())
    os.unlink(self.zeros)
    return took, self.log_bytes()

  def restore(self):
    shutil.rmtree(self.restored, ignore_errors=True)
    forget([self.backup])
    return seconds(self.quorate, "restore", self.backup, self.restored, "--node", str(NODE),
                   stdout=subprocess.DEVNULL), self.backup_bytes()

  def verify(self):
    subprocess.run([self.quorate, "diff", self.data, self.restored], check=True)


def report(name, measure, runs):
  rates = []
  for _ in range(runs):
    took, size_bytes = measure()
    rates.append(size_bytes / took / MIB)
  print(f"{name}: {statistics.median(rates):.0f} MiB/s, of {min(rates):.0f} to {max(rates):.0f}", flush=True)


def main():
  parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
  parser.add_argument("--mib", type=int, default=2048, help="of records in the log")
  parser.add_argument("--runs", type=int, default=3)
  parser.add_argument("--build", default=os.path.join(ROOT, "build"))
  parser.add_argument("--dir", help="where the data goes (default: QUORATE_SCRATCH or /var/tmp)")
  arguments = parser.parse_args()
  directory = arguments.dir and os.path.join(arguments.dir, f"backup-{os.getpid()}")
  with clusters.Cluster(arguments.build, directory, nodes=1) as cluster:
    cluster.start()
    cluster.leader()
    filled = cluster.fill(arguments.mib)
    cluster.stop()
    measured = Measured(cluster)
    print(f"{filled:.0f} MiB of records, {measured.log_bytes() / MIB:.0f} MiB of segments", flush=True)
    for name, measure in (("disk, read", measured.disk_read), ("disk, write", measured.disk_write),
                          ("disk, both at once", measured.disk_both),
                          ("backup to a file", measured.backup_to_file),
                          ("backup to nothing", measured.backup_to_nothing),
                          ("check", measured.check), ("restore", measured.restore)):
      report(name, measure, arguments.runs)
    measured.verify()


if __name__ == "__main__":
  try:
    main()
  except clusters.Problem as problem:
    sys.exit(f"bench-backup: {problem}")
