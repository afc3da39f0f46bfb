#!/usr/bin/python3
"""What release 0.5.0 stored is served by this build: a secured cluster that crashed, its archive, and an encrypted backup.

released/data-7b005515.tar.zst holds three nodes, the script that filled them, and the checksums of what that release read from them.
The keys and the secret in it protect nothing else. The autopilot is on, and the role `trimmer` may trim.

  events   has the offset of the group `billing`, and has had an election
  cold     is offloaded to the archive
  counter  is a state machine with a snapshot and a sender; `totals` has its outputs
  many     has an aborted and a committed Kafka transaction over its 280 partitions
  busy     was written after the backup; the archive has its beginning, and its newest records are only in the journals
"""

import contextlib
import json
import os
import re

import machines
import tap
from released_data import HAS_ARCHIVE, archive_key, check_stored, credentials, fixture, private_var_tmp, records, reset_archive, restore
from released_journal import kcat, offset_of, restart, serving, with_gateways
from tap import check, equal

ARCHIVE = "/var/tmp/quorate-fixture5-archive"  # the URL in the release's control log


class Counter:
  """The state machine of the archive's counter.py."""
  total = 0

  def apply(self, command, context):
    self.total += int(command)
    if self.total % 100 == 0:
      context.emit("totals", str(self.total))
    return str(self.total)

  def save(self, stream):
    stream.write(b"%d" % self.total)

  def load(self, stream):
    self.total = int(stream.read())


@contextlib.contextmanager
def make():
  with with_gateways("7b005515") as nodes, contextlib.ExitStack() as stack:
    if HAS_ARCHIVE:
      stack.enter_context(private_var_tmp(nodes.directory, tap.BUILD, tap.SOURCE))
    reset_archive(nodes, ARCHIVE)
    yield nodes


@contextlib.contextmanager
def counter_of(nodes, daemons):
  os.environ["QUORATE_CREDENTIALS"] = credentials(daemons)
  try:
    with machines.quorate.Client(nodes.endpoints(), "fixture5") as client, client.machine("counter", Counter(), snapshot_bytes=20000) as counter:
      yield counter
  finally:
    del os.environ["QUORATE_CREDENTIALS"]


def check_contents(nodes, daemons):
  """Check everything except `busy`."""
  with counter_of(nodes, daemons) as counter:
    repeated = counter.submit("100", sender="once", sequence=1).result(60)
    check_stored(nodes, "machine", f"{repeated} {counter.read(lambda state: state.total, 60)}\n".encode())
  for log in ("events", "totals", "cold") if HAS_ARCHIVE else ("events", "totals"):
    check_stored(nodes, log, records(nodes, log))
  lines = kcat(nodes, "-C", "-t", "many", "-e", "-Xisolation.level=read_committed", "-f", r"%p %o %s\n").splitlines(keepends=True)
  check_stored(nodes, "many", b"".join(sorted(lines, key=lambda line: int(line.split()[0]))))
  check_stored(nodes, "groups", b'"offset":%d\n' % offset_of(nodes, "billing"))
  words = set(re.findall(b'"trim"|"trimmer"', nodes.quorate("role", "list", "-o", "json").stdout))
  check_stored(nodes, "settings", b"".join(word + b"\n" for word in sorted(words)))
  equal(json.loads(nodes.quorate("transaction", "list", "-o", "json").stdout), [], "undecided transactions")


def state_is_kept(nodes):
  """The journals' records, the state machine, Kafka's transactions, the offloaded records, the group and the role remain"""
  for node in nodes.nodes:
    nodes.quorate_log("verify", nodes.data(node))
  nodes.start()
  with serving(nodes) as daemons:
    nodes.busy = records(nodes, "busy")
    check_stored(nodes, "busy", nodes.busy)
    check_contents(nodes, daemons)


def logs_continue(nodes):
  """The state machine, the election and the group continue, and their results survive a restart"""
  with serving(nodes) as daemons, counter_of(nodes, daemons) as counter:
    equal(counter.submit("100", sender="once", sequence=2).result(60), b"3200", "the next result")
    nodes.quorate("elect", "events", "--", "true")
    equal(nodes.quorate("read", "events", "--consumer-group", "billing", "--count", "1").stdout, b"701\n", "the next record of billing")
    equal(nodes.quorate("read", "totals", "--from", "31", "--count", "1", "--follow").stdout, b"3200\n", "the next output")
  restart(nodes, {"events": 1, "counter": 3, "totals": 1, "busy": 16})
  equal(len(nodes.quorate("read", "totals").stdout.split()), 32, "the outputs")


def check_restore(nodes, *source):
  restore(nodes, *source, *archive_key(nodes))
  reset_archive(nodes, ARCHIVE)
  nodes.start()
  with serving(nodes) as daemons:
    for log in ("events", "cold", "counter", "totals", "many", "busy"):
      nodes.leader(log)
    nodes.wait_healthy()
    check_contents(nodes, daemons)
    return records(nodes, "busy")


def a_backup_is_restored(nodes):
  """The encrypted backup becomes directories that this build serves"""
  equal(check_restore(nodes, fixture(nodes, "backup.qb")), b"", "the records of busy")


def one_node_is_restored(nodes):
  """A restore with other voters adds readable entries, also to the home of the wide transaction, which has log format 5"""
  directory = f"{nodes.directory}/alone"
  nodes.quorate_log("restore", str(fixture(nodes, "backup.qb")), directory, "--node", "1", "--members", "1", *archive_key(nodes))
  nodes.quorate_log("verify", directory)


def the_archive_is_restored(nodes):
  """The archive is sound, and becomes directories that this build serves"""
  archive = str(fixture(nodes, "archive"))
  nodes.quorate_log("archive", "verify", archive, *archive_key(nodes))
  restored = check_restore(nodes, "--archive", archive).splitlines()
  check(restored and set(restored) <= set(nodes.busy.splitlines()), "busy has other records than the release stored")


if __name__ == "__main__":
  tap.keep_mounts_private()
  tap.run([state_is_kept, logs_continue, a_backup_is_restored, one_node_is_restored, the_archive_is_restored], make)
