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
from tap import check, equal


def unsettle(nodes, node):
  """The node has crashed before its slots recorded a settled prefix."""
  files = segments.Segments(nodes.data(node))
  path = os.path.join(files.folder, "state")
  for at in 0, segments.BLOCK:
    slot = bytearray(segments.pread(path, at, segments.BLOCK))
    slot[8:12], slot[80:120] = bytes(4), bytes(40)
    slot[8:12] = struct.pack("<I", wire.crc32c(bytes(slot)))
    segments.pwrite(path, at, slot)
  return files


def entry_of_two(files):
  return next(entry for _, entry in files.headers() if (entry.first, entry.end) == (1, 2))


def flip_a_bit(files):
  files.flip(entry_of_two(files), [8 * segments.HEADER_BYTES])


def zero_the_block(files):
  segments.pwrite(os.path.join(files.folder, f"{0:016x}.seg"), entry_of_two(files).block * segments.BLOCK, bytes(segments.BLOCK))


def drop_later_entries(files):
  """The producer's departure may have added an entry, which would prove the commit."""
  end = entry_of_two(files).block + 1
  segments.pwrite(os.path.join(files.folder, f"{0:016x}.seg"), end * segments.BLOCK, bytes(4 * segments.BLOCK))


def leave_one_copy_on_node_1(nodes, damage=flip_a_bit, records=("two",)):
  nodes.start()
  append(nodes, "one")
  nodes.wait_converged()
  nodes.kill(3)
  for record in records:
    append(nodes, record)
  nodes.kill_all()
  damage(unsettle(nodes, 2))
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
  """a single node starts by itself if its very last write may be torn"""
  with tap.small_cluster(nodes=1) as nodes:
    nodes.start()
    append(nodes, "one")
    append(nodes, "two")
    nodes.kill_all()
    drop_later_entries(files := unsettle(nodes, 1))
    flip_a_bit(files)
    nodes.start()
    append(nodes, "three")
    equal(read(nodes), ["one", "three"], "the log")


def a_committed_entry_is_zeroed():
  """a zeroed entry does not pass for an unwritten one if a later header names it as committed"""
  with tap.small_cluster() as nodes:
    leave_one_copy_on_node_1(nodes, zero_the_block, ("two", "three"))
    nodes.start(1)
    nodes.wait_healthy()
    equal(read(nodes), ["one", "two", "three"], "the log")


def a_single_node_has_committed_the_entry():
  """a single node reports damage to an entry that it has committed, and cuts nothing"""
  with tap.small_cluster(nodes=1, logs=("demo", "other")) as nodes:
    nodes.start()
    for record in "one", "two", "three":
      append(nodes, record)
    nodes.kill_all()
    flip_a_bit(files := unsettle(nodes, 1))
    check(nodes.quorate("verify", nodes.data(1), check=False).returncode != 0, "verify finds no damage")
    nodes.start()
    wait_for(lambda: b"damaged" in nodes.quorate("status", check=False).stderr, LONG_S, "status names the damage")
    nodes.kill_all()
    flip_a_bit(files)
    nodes.start()
    equal(read(nodes), ["one", "two", "three"], "the log after the bit is mended")


if __name__ == "__main__":
  tap.run([the_other_copy_returns, the_other_copy_is_gone, there_is_no_other_copy, a_committed_entry_is_zeroed, a_single_node_has_committed_the_entry])
