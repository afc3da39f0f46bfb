#!/usr/bin/env python3
"""The clock of a single node and its daemon steps 30 days ahead and returns, while other features are in use."""

import contextlib
import json
import os
import pathlib
import shutil
import sys
import time
from unittest import mock

import tap
from clocks import DAY_S, Clocks
from cluster import Daemons, wait_for, wait_for_data
from tap import check, equal

os.environ["QUORATE_LIBRARY"] = f"{tap.BUILD}/dataplane/client/libquorate.so.0"
sys.path.insert(0, os.path.join(tap.SOURCE, "dataplane/client/python"))

import quorate  # noqa: E402

COMPACTED = ("--compaction", "with-retention", "--compact-every", "1s")


def start(nodes):
  nodes.start()
  with mock.patch.dict(os.environ, LD_PRELOAD=nodes.clocks.library, CLOCK_OFFSET=nodes.clocks.path(1)):
    nodes.daemons.start()


@contextlib.contextmanager
def running():
  with tap.small_cluster({"control": {"nodes": "1", "spare": "8"}}, nodes=1) as nodes, Daemons(nodes) as nodes.daemons:
    nodes.clocks = Clocks(nodes)
    start(nodes)
    yield nodes


def step(nodes, days):
  """Set the clock, and wait until the node stamps a cursor with the new time."""
  def stamp_days():
    nodes.quorate("append", "demo", input=b"tick\n")
    nodes.quorate("read", "demo", "--consumer-group", "clock")
    group = json.loads(nodes.quorate("consumer-group", "describe", "demo", "clock", "-o", "json").stdout)
    return round((group["partitions"][0]["commit_ms"] / 1000 - time.time()) / DAY_S)

  nodes.clocks.set(1, days * DAY_S)
  wait_for(lambda: stamp_days() == days, 30, f"the node is {days} days ahead")


def offsets(nodes, log, *options):
  return [json.loads(line)["offset"] for line in nodes.quorate("read", log, "-o", "json", *options).stdout.splitlines()]


def await_offsets(nodes, log, wanted, *options):
  wait_for_data(lambda: offsets(nodes, log, *options) == wanted, 60, f"{log} has only the offsets {wanted}")


def compaction(nodes):
  """A step expires no record and no tombstone; after its return, compaction and expiry go on"""
  nodes.quorate("log", "create", "table", *COMPACTED, "--retention-age", "7d")
  nodes.quorate("append", "table", "-K", ":", input=b"a:1\nb:1\nc:1\n")
  nodes.quorate("append", "table", "--key", "c", "--header", "quorate.tombstone=", input=b"\n")
  await_offsets(nodes, "table", [0, 1, 3])
  step(nodes, 30)
  nodes.quorate("append", "table", "-K", ":", input=b"b:2\n")
  await_offsets(nodes, "table", [0, 3, 4])
  step(nodes, 0)
  nodes.quorate("log", "alter", "table", "--compact-after", "1s", "--tombstone-age", "1s", "--yes")
  nodes.quorate("append", "table", "-K", ":", input=b"b:3\n")
  await_offsets(nodes, "table", [0, 5])
  nodes.quorate("log", "alter", "table", "--retention-age", "1s", "--yes")
  await_offsets(nodes, "table", [])


def restarts(nodes):
  """The node stores a step, still knows it after a crash, and forgets it when the clock returns"""
  def stored_days():
    path = pathlib.Path(nodes.data(1), "leap")
    return round(int.from_bytes(path.read_bytes()[24:], "little") / 1e9 / DAY_S) if path.exists() else 0

  step(nodes, 30)
  wait_for(lambda: stored_days() == 30, 30, "the step is stored")
  nodes.daemons.stop(1)
  nodes.kill(1)
  start(nodes)
  step(nodes, 20)
  wait_for(lambda: stored_days() == 20, 30, "the rest of the step is stored")
  step(nodes, 0)
  wait_for(lambda: stored_days() == 0, 30, "the step is forgotten")


def transactions(nodes):
  """A step neither aborts nor ages an open transaction, and a later one still ages and times out"""
  nodes.quorate("log", "create", "paid")
  with quorate.Client(nodes.endpoints(), nodes.name) as client:
    with client.transactor(timeout=300).transaction() as transaction:
      transaction.send("paid", b"kept")
      transaction.flush()
      step(nodes, 30)
      check(client.undecided()[0].age < 300, "the step has aged the transaction")
    step(nodes, 0)
    late = client.transactor(timeout=3).transaction()
    late.send("paid", b"late")
    late.flush()
    wait_for(lambda: any(part.age > 0 for part in client.undecided()), 30, "the transaction has an age")
    wait_for_data(lambda: not client.undecided(), 30, "the timeout")
    equal(nodes.quorate("read", "paid").stdout, b"kept\n", "the committed records")


def trims_and_groups(nodes):
  """A trim by time spares records from the future, one by offset takes them, and a group behind it fails until it is reset"""
  nodes.quorate("log", "create", "jobs")
  nodes.quorate("append", "jobs", input=b"0\n1\n")
  equal(offsets(nodes, "jobs", "--consumer-group", "g", "--count", "1"), [0], "the group's first record")
  step(nodes, 30)
  nodes.quorate("append", "jobs", input=b"2\n3\n")
  step(nodes, 0)
  nodes.quorate("log", "trim", "jobs", "--before", "now", "--yes")
  equal(offsets(nodes, "jobs"), [2, 3], "the records after a trim by time")
  nodes.quorate("log", "trim", "jobs", "--before", "3", "--yes")
  done = nodes.quorate("read", "jobs", "--consumer-group", "g", check=False)
  check(done.returncode != 0 and not done.stdout and b"reset" in done.stderr, f"a group behind the trim: {done}")
  nodes.quorate("consumer-group", "reset", "jobs", "g", "--to-start")
  equal(offsets(nodes, "jobs", "--consumer-group", "g"), [3], "the group's records after its reset")


def added_partitions(nodes):
  """A partition that is added during a step takes records, and no partition loses any"""
  nodes.quorate("log", "create", "grown", *COMPACTED, "--retention-age", "7d")
  nodes.quorate("append", "grown", "-K", ":", input=b"a:1\n")
  step(nodes, 30)
  nodes.quorate("log", "alter", "grown", "--partitions", "2", "--force", "--yes")
  nodes.quorate("append", "grown", "-p", "1", "-K", ":", input=b"a:1\n")
  for days, newest in ((30, 2), (0, 4)):
    step(nodes, days)
    for partition in "01":
      nodes.quorate("append", "grown", "-p", partition, "-K", ":", input=b"b:1\nb:2\n")
      await_offsets(nodes, "grown", [0, newest], "-p", partition)


def backups(nodes):
  """A backup from before a step is restored during it, and loses no record to retention"""
  nodes.quorate("log", "create", "saved", *COMPACTED, "--retention-age", "7d")
  nodes.quorate("append", "saved", "-K", ":", input=b"a:1\nb:1\nb:2\n")
  await_offsets(nodes, "saved", [0, 2])
  nodes.daemons.stop(1)
  nodes.stop()
  backup = os.path.join(nodes.directory, "backup")
  nodes.quorate_log("backup", nodes.data(1), "-o", backup)
  shutil.rmtree(nodes.data(1))
  nodes.clocks.set(1, 30 * DAY_S)
  nodes.quorate_log("restore", backup, nodes.data(1), "--node", "1")
  start(nodes)
  wait_for(lambda: nodes.quorate("read", "saved", check=False).returncode == 0, 60, "the node hosts the restored log")
  for days, newest in ((30, 3), (0, 4)):
    step(nodes, days)
    nodes.quorate("append", "saved", "-K", ":", input=b"b:3\n")
    await_offsets(nodes, "saved", [0, newest])


tap.run([compaction, restarts, transactions, trims_and_groups, added_partitions, backups], running)
