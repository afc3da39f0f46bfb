#!/usr/bin/env python3
"""Nodes that have run before begin no new logs on an unmounted disk."""

import contextlib
import os
import shutil
import subprocess
import tempfile

import tap
from cluster import Daemons, scratch, wait_for
from directory import LONG_S, append, read
from tap import check, equal


def quorated(nodes, *flags):
  command = [nodes.binary("quorated"), "--config", nodes.config, "--node", "1", *flags]
  return subprocess.run(command, capture_output=True, text=True, timeout=LONG_S, check=False)


def expect_refusal(nodes, cause):
  """Returns the paths that the message says to remove."""
  done = quorated(nodes)
  equal(done.returncode, 2, "the exit status")
  check("has run before" in done.stderr and cause in done.stderr, done.stderr)
  return done.stderr.partition("and remove ")[2].strip().split(" and ")


def serve(nodes, word, expected, *flags):
  nodes.start(flags=("--direct-io=off", *flags))
  append(nodes, word)
  equal(read(nodes), expected.split(), "the log")
  nodes.stop()


def the_daemon_is_a_witness():
  """the state of its control daemon shows that an empty node has run before"""
  with tap.small_cluster(nodes=1, settings={"control": {"nodes": "1"}}) as nodes:
    nodes.start()
    with Daemons(nodes) as daemons:
      daemons.start()
      nodes.wait_healthy()
      nodes.quorate("log", "create", "orders")
      daemons.stop(1)
    nodes.stop()
    shutil.rmtree(nodes.data(1))
    equal(expect_refusal(nodes, "control daemon"), [nodes.data(1) + "-control"], "the advice")
    shutil.rmtree(nodes.data(1) + "-control")
    serve(nodes, "new", "new")


@contextlib.contextmanager
def two_disks():
  """Yields a mount point, and a directory on another file system."""
  with tempfile.TemporaryDirectory(dir=scratch()) as top, tempfile.TemporaryDirectory(dir="/dev/shm") as disk:
    if os.statvfs(top).f_fsid == os.statvfs(disk).f_fsid:
      raise tap.Skip("there is no second file system")
    yield os.path.join(top, "mount"), disk


def the_whole_disk_is_missing():
  """a node notices that its empty directory is on another file system, but may be emptied in place"""
  with two_disks() as (mount, disk):
    with tap.small_cluster(nodes=1, settings={"node 1": {"data": f"{mount}/1"}}) as nodes:
      os.symlink(disk, mount)
      serve(nodes, "one", "one")
      os.unlink(mount)
      quorated(nodes, "--key-for", "root")  # as the unit does before each start
      expect_refusal(nodes, "another file system")
      os.symlink(disk, mount)
      serve(nodes, "two", "one two")
      shutil.rmtree(f"{disk}/1")
      serve(nodes, "three", "three")
      os.unlink(mount)
      equal(expect_refusal(nodes, "another file system"), [f"{mount}/1-control", f"{nodes.config}.disk-1"], "the advice")
      serve(nodes, "four", "four", "--new-cluster")
      check(not os.path.exists(f"{nodes.config}.disk-1"), "the old disk is still recorded")


def all_disks_are_missing():
  """nodes whose disks are all unmounted found no new cluster, and continue when the disks are back"""
  with two_disks() as (mount, disk), tap.small_cluster({f"node {node}": {"data": f"{mount}/{node}"} for node in (1, 2, 3)}) as nodes:
    os.symlink(disk, mount)
    serve(nodes, "one", "one")
    os.unlink(mount)
    for _ in range(2):
      nodes.start()
      wait_for(lambda: b"data is lost" in nodes.quorate("status", check=False, stderr=subprocess.STDOUT).stdout, LONG_S, "the status names the loss")
      nodes.stop()
    shutil.rmtree(mount)
    os.symlink(disk, mount)
    serve(nodes, "two", "one two")
    os.unlink(mount)
    nodes.start()
    nodes.stop()
    check("For a new cluster" in nodes.output(1), nodes.output(1))
    shutil.rmtree(mount)  # as the message says, for a new cluster
    serve(nodes, "new", "new")


if __name__ == "__main__":
  tap.run([the_daemon_is_a_witness, the_whole_disk_is_missing, all_disks_are_missing])
