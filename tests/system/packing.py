#!/usr/bin/env python3
"""Lone records take about their own size, and readers, peers and tools still get every entry."""

import contextlib
import glob
import os
import pathlib
import shutil
import subprocess

import tap
from cluster import wait_for
from segments import BLOCK, pread, pwrite, wait_settled
from space import taken_bytes
from tap import check, equal
from traffic import stop_and_compare

RECORDS = 3000
LINES = b"".join(b"%0100d\n" % number for number in range(RECORDS))


@contextlib.contextmanager
def filled_cluster():
  with tap.small_cluster({"storage": {"pack": "off", "scrub": "0", "journal": "1"}}) as nodes:
    nodes.start()
    nodes.quorate("append", "demo", "--window", "1", input=LINES)
    for node in nodes.nodes:
      wait_settled(nodes, node)
    nodes.kill_all()  # a handover would leave an entry that may be replaced
    shutil.copytree(nodes.data(1), nodes.data(1) + ".plain")
    yield nodes


def start(nodes, *which, flags=()):
  nodes.start(*which, flags=("--set", "storage.pack=on", *flags))


def path_of(nodes, node, name):
  return os.path.join(nodes.data(node), "group-00000001", name)


def wait_packed(nodes, node):
  """The first five segments hold 2,560 entries."""
  def taken():
    return sum(os.stat(path).st_blocks * 512 for path in glob.glob(path_of(nodes, node, "0" * 15 + "[0-4].*")))

  wait_for(lambda: taken() < 2560 * 200, 90, f"node {node} has packed")


def backup(nodes):
  """a backup that began before the log was packed restores the same entries"""
  start(nodes, 1)
  saved, restored = nodes.data(1) + ".backup", nodes.data(1) + ".restored"  # Node 1 runs alone, so no leader confirms the backup's end.
  with nodes.popen("backup", nodes.data(1), "--incomplete", stdout=subprocess.PIPE) as process, open(saved, "wb") as file:
    file.write(process.stdout.read(16 * BLOCK))
    start(nodes, 2, 3)
    for node in nodes.nodes:
      wait_packed(nodes, node)
    shutil.copyfileobj(process.stdout, file)
  equal(process.returncode, 0, "the backup's exit status")
  check(os.path.getsize(saved) > 64 * BLOCK, "the backup fits the pipe, so it did not wait")
  nodes.quorate_log("restore", saved, restored, "--node", "1", "--incomplete")
  nodes.quorate_log("diff", nodes.data(1) + ".plain", restored)


def restart(nodes):
  """after kill -9, the tools and clients read the original entries, and verify names a damaged frame"""
  nodes.kill_all()
  nodes.quorate_log("verify", nodes.data(1))
  nodes.quorate_log("diff", nodes.data(1) + ".plain", nodes.data(1))
  check(len(nodes.quorate_log("dump", nodes.data(1), "--group", "1").splitlines()) > RECORDS, "dump leaves entries out")
  frames = path_of(nodes, 1, f"{1:016x}.pack")
  sound = pread(frames, 0, BLOCK)
  for at in 0, 200:  # the frame's header, and its body
    pwrite(frames, 0, sound[:at] + bytes([sound[at] ^ 1]) + sound[at + 1:])
    check("a frame in the .pack file of segment 1, byte 0" in (said := nodes.quorate_log("verify", nodes.data(1), status=1)), said)
  pwrite(frames, 0, sound)
  start(nodes)
  check(nodes.quorate("read", "demo").stdout == LINES, "the records differ")


def packed_backup(nodes):
  """the backup of a packed log and its restored copy are small, also for another cluster; damage to the backup is found"""
  saved = nodes.data(1) + ".backup"
  nodes.quorate_log("backup", nodes.data(1), "-o", saved)
  check(os.path.getsize(saved) < 200 * RECORDS, f"the backup has {os.path.getsize(saved)} bytes")
  for restored, options in ((saved + ".same", ()), (saved + ".other", ("--cluster", "other", "--members", "1"))):
    nodes.quorate_log("restore", saved, restored, "--node", "1", *options)
    nodes.quorate_log("verify", restored)
    check(taken_bytes(restored) < 200 * RECORDS + 128 * BLOCK, f"the restored log takes {taken_bytes(restored)} bytes")
  nodes.quorate_log("diff", nodes.data(1) + ".plain", saved + ".same")
  sound = pathlib.Path(saved).read_bytes()
  frame = sound.index(b"QRK1")
  for at in range(frame + 20, frame + 5 * BLOCK, 1021):
    pathlib.Path(saved).write_bytes(sound[:at] + bytes([sound[at] ^ 1]) + sound[at + 1:])
    nodes.quorate_log("restore", "--check", saved, status=1)


def damage(nodes):
  """verify finds a damaged frame; the node repairs it, and packs the same frame again"""
  path = path_of(nodes, 2, f"{1:016x}.pack")
  nodes.stop(2)
  sound = pread(path, BLOCK, BLOCK)
  pwrite(path, BLOCK, bytes(BLOCK))
  nodes.quorate_log("verify", nodes.data(2), status=1)
  start(nodes, 2)
  nodes.quorate("scrub", "--node", "2")
  wait_for(lambda: pread(path, BLOCK, BLOCK) == sound, 90, "the frame is written again")
  wait_packed(nodes, 2)


def rebuild(nodes):
  """a node that has lost its disk is filled from frames, and packs too"""
  nodes.stop(3)
  shutil.rmtree(nodes.data(3))
  start(nodes, 3, flags=("--lost-data",))
  nodes.wait_caught_up(3)
  wait_packed(nodes, 3)
  size_bytes = nodes.replicas()[3]["log_bytes"]
  check(size_bytes < 400 * RECORDS, f"the reported size is {size_bytes}")
  stop_and_compare(nodes)


if __name__ == "__main__":
  tap.run([backup, restart, packed_backup, damage, rebuild], filled_cluster)
