#!/usr/bin/env python3
"""A bit flips in the newest entry of a log, which recovery cannot tell from a torn write."""

import json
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


def give_up(nodes, *log):
  """Follow the advice of status. Offset 1 is the first that may be lost."""
  wait_for(lambda: b"'quorate log continue'" in nodes.quorate("status", check=False).stderr, LONG_S, "status names the command")
  equal(nodes.quorate("log", "continue", check=False).returncode, 2, "the exit status without a confirmation")
  rows = json.loads(nodes.quorate("log", "continue", "--dry-run", "-o", "json").stdout)
  equal([(row["log"], row["lost_from"]) for row in rows], [("demo", 1)], "the dry run")
  check(b"has no leader" in nodes.quorate("status", check=False).stderr, "the dry run has ended the wait")
  nodes.quorate("log", "continue", *log, "--yes")
  append(nodes, "three")


def the_other_copy_is_given_up():
  """an operator lets a log continue without the awaited node, which reports the loss when it returns"""
  with tap.small_cluster() as nodes:
    leave_one_copy_on_node_1(nodes)
    give_up(nodes)
    nodes.start(1)
    wait_for(lambda: "discarded its records from offset 1" in nodes.output(1) or b"DIVERGED on node 1" in nodes.quorate("status", check=False).stderr,
             LONG_S, "the report of the loss")
    equal(read(nodes), ["one", "three"], "the log")


def there_is_no_other_copy():
  """a single node reports a damaged last entry, and reuses its offset only on an operator's command"""
  with tap.small_cluster(nodes=1) as nodes:
    nodes.start()
    append(nodes, "one")
    append(nodes, "two")
    nodes.kill_all()
    drop_later_entries(files := unsettle(nodes, 1))
    flip_a_bit(files)
    check(b"(record 1) on, is damaged" in nodes.quorate("verify", nodes.data(1), check=False).stdout, "verify finds no damage")
    nodes.start()
    wait_for(lambda: "DAMAGED end, which was cut off from offset 1" in nodes.output(1), LONG_S, "the node's report")
    give_up(nodes, "demo/0")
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
  tap.run([the_other_copy_returns, the_other_copy_is_gone, the_other_copy_is_given_up, there_is_no_other_copy, a_committed_entry_is_zeroed,
           a_single_node_has_committed_the_entry])
