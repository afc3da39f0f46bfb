#!/usr/bin/env python3
"""A replica that starts later than its log, because the leader's first snapshot was damaged when it filled the replica."""

import contextlib
import os
import shutil
import struct
from pathlib import Path

import tap
from repair import headers
from retention import KEPT, LOGS, append, wait_gone
from segments import BLOCK, pread, pwrite, wait_settled
from tap import check, equal

SNAPSHOT_OFFSET_AT = 64


def snapshots(nodes, node):
  """The paths of a node's snapshots, by the first record that follows each."""
  return {struct.unpack_from("<Q", header, SNAPSHOT_OFFSET_AT)[0]: path for path, header in headers(nodes, node).items() if any(header)}


def offsets(nodes):
  return [int(line.split()[0]) for line in nodes.quorate("read", "demo", "--from", "start", "--offsets", "--timeout", "30").stdout.splitlines()]


@contextlib.contextmanager
def make():
  """Gives the cluster, the late node, its first offset, and the offsets that the log retains."""
  with tap.small_cluster({**KEPT, **tap.STEADY}, logs=LOGS) as nodes:
    nodes.start()
    leader = nodes.leader()
    late, other = set(nodes.nodes) - {leader}
    append(nodes, 24)
    wait_gone(nodes, 0)
    nodes.kill(late)
    end = nodes.end()
    append(nodes, 32)
    wait_gone(nodes, end)
    # Retention ends here, so that no later trim moves the start.
    nodes.stop()
    config = Path(nodes.config)
    config.write_text(config.read_text(encoding="utf-8").replace("retention_bytes = 8M", "retention_bytes = 0"), encoding="utf-8")
    nodes.start(leader, other)
    nodes.quorate("append", "demo", "--timeout", "60", input=b"after the last trim\n")
    if nodes.leader() != leader:
      leader, other = other, leader
    retained = range(nodes.replicas()[leader]["start"], nodes.end())
    # The leader gives its next snapshot only if the log has no quorum without that follower.
    nodes.kill(other)
    for offset, path in snapshots(nodes, leader).items():
      if offset <= retained.start:
        pwrite(path, BLOCK, bytes(byte ^ 1 for byte in pread(path, BLOCK, BLOCK)))
    nodes.start(late)
    nodes.quorate("append", "demo", "--timeout", "60", input=b"last\n")
    own_start = min(offset for offset in snapshots(nodes, late) if offset > end)
    check(own_start > retained.start, "the replica does not start later")
    nodes.start(other)
    nodes.wait_converged()
    yield nodes, late, own_start, range(retained.start, retained.stop + 1)


def no_record_is_skipped(scene):
  """While the late replica leads, also after its restart, a reader from the start gets every retained record"""
  nodes, late, _, retained = scene
  for _ in range(2):
    nodes.leader()
    nodes.quorate("member", "transfer", "demo", str(late))
    equal(nodes.replicas()[late]["start"], retained.start, "the start that it reports")
    check(offsets(nodes) == list(retained), "the reader did not get the retained records")
    nodes.kill(late)
    nodes.start(late)
    nodes.wait_converged()


def its_backup_starts_where_it_does(scene):
  """A cluster that is restored from the late replica does not promise the records that it lacks"""
  nodes, late, own_start, retained = scene
  backup = os.path.join(nodes.directory, "backup")
  wait_settled(nodes, late)
  nodes.quorate_log("backup", nodes.data(late), "-o", backup)
  nodes.stop()
  for node in nodes.nodes:
    shutil.rmtree(nodes.data(node))
    nodes.quorate_log("restore", backup, nodes.data(node), "--node", str(node))
  nodes.start()
  nodes.leader()
  check(offsets(nodes) == list(range(own_start, retained.stop)), "the reader did not get the records of the backup")


if __name__ == "__main__":
  tap.run([no_record_is_skipped, its_backup_starts_where_it_does], make)
