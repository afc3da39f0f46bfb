#!/usr/bin/env python3
"""A bit flips in the newest entry of a log, which recovery cannot tell from a torn write."""

import os
import shutil
import struct

import tap
import segments
import wire
from cluster import wait_for
from directory import LONG_S, append, read
from tap import equal


def rot_last_record(nodes, node):
  """The node has crashed before its slots recorded a settled prefix."""
  files = segments.Segments(nodes.data(node))
  path = os.path.join(files.folder, "state")
  for at in 0, segments.BLOCK:
    slot = bytearray(segments.pread(path, at, segments.BLOCK))
    slot[8:12], slot[80:120] = bytes(4), bytes(40)
    slot[8:12] = struct.pack("<I", wire.crc32c(bytes(slot)))
    segments.pwrite(path, at, slot)
  entries = [entry for _, entry in files.headers()]
  files.flip(max(entries, key=lambda entry: entry.end), [8 * segments.HEADER_BYTES])


def leave_one_copy_on_node_1(nodes):
  nodes.start()
  append(nodes, "one")
  nodes.wait_converged()
  nodes.kill(3)
  append(nodes, "two")
  nodes.kill_all()
  rot_last_record(nodes, 2)
  nodes.start(2, 3)
  words = b"node 2 has cut off entries that it may have acknowledged, and waits for node 1"
  wait_for(lambda: words in nodes.quorate("status", check=False).stderr, LONG_S, "status names the wait")


def the_other_copy_returns():
  """a log waits for the node that has the only sound copy, and loses nothing"""
  with tap.small_cluster() as nodes:
    leave_one_copy_on_node_1(nodes)
    nodes.start(1)
    nodes.wait_healthy()
    equal(read(nodes), ["one", "two"], "the log")


def the_other_copy_is_gone():
  """the log continues when the awaited node starts with an empty disk"""
  with tap.small_cluster() as nodes:
    leave_one_copy_on_node_1(nodes)
    shutil.rmtree(nodes.data(1))
    nodes.start(1)
    nodes.wait_healthy()
    equal(read(nodes), ["one"], "the log")


def there_is_no_other_copy():
  """a single node starts by itself"""
  with tap.small_cluster(nodes=1) as nodes:
    nodes.start()
    append(nodes, "one")
    append(nodes, "two")
    nodes.kill_all()
    rot_last_record(nodes, 1)
    nodes.start()
    append(nodes, "three")
    equal(read(nodes), ["one", "three"], "the log")


if __name__ == "__main__":
  tap.run([the_other_copy_returns, the_other_copy_is_gone, there_is_no_other_copy])
