#!/usr/bin/env python3
"""Two cleaners compact one log at once, while they and the nodes are killed. Folding the log must always equal folding its history."""

import collections
import contextlib
import json
import os
import random
import shutil
import signal
import subprocess

import tap
from cluster import mortal, wait_for, wait_for_data
from segments import wait_settled
from producer import Producer
from tap import check, equal

ROUNDS = int(os.environ.get("QUORATE_FAULT_ROUNDS", "1"))
DRIVER = os.path.join(tap.BUILD, "tests", "system", "cleaner-driver")
SETTINGS = {"storage": {"snapshot": "2M"}}
KEYS = 4000  # the cleaners have memory for a third of them, and their records exceed the log's window
# The other cleaner can take a round over, and delete the records that it reads. A round can also time out while a node is down.
EXPECTED = {"OK", "CONFLICT", "OUT_OF_RANGE", "BUSY", "NO_QUORUM", "TIMED_OUT"}


def start_cleaner(nodes, log="demo", record_max=256 << 10):
  with open(os.path.join(nodes.directory, f"rounds-{log}"), "ab") as output:
    return subprocess.Popen(mortal([DRIVER, nodes.name, nodes.endpoints(), log, str(record_max)]), stdout=output)


def rounds(nodes, log="demo"):
  with open(os.path.join(nodes.directory, f"rounds-{log}"), encoding="utf-8") as results:
    return collections.Counter(results.read().split())


class Table:
  def __init__(self, nodes, seed):
    self.nodes, self.random = nodes, random.Random(seed)
    self.history = []  # (key, value); None deletes the key
    self.cleaners = [start_cleaner(nodes) for _ in range(2)]

  def stop_cleaner(self):
    cleaner = self.cleaners.pop(0)
    cleaner.kill()
    equal(cleaner.wait(60), -signal.SIGKILL, "a cleaner's exit status")

  def write(self, count):
    lines = []
    for _ in range(count):
      key, size = str(self.random.randrange(KEYS)), self.random.choices((None, 1, 1000, 70000), (100, 300, 300, 8))[0]
      value = size and f"{len(self.history):0{size}}"
      self.history.append((key, value))
      lines.append(json.dumps({"key": key, "data": value or "", "headers": [] if value else [{"name": "quorate.tombstone", "value": ""}]}))
    self.nodes.quorate("append", "demo", "--input", "json", "--retry", "100", input="\n".join(lines).encode())

  def read(self, start=0):
    """Check the records from `start` on against the history, and return them."""
    records = [json.loads(line) for line in self.nodes.quorate("read", "demo", "--from", str(start), "-o", "json", "--retry", "100").stdout.splitlines()]
    offsets = [record["offset"] for record in records]
    check(offsets == sorted(set(offsets)) and all(offset >= start for offset in offsets), "the offsets do not ascend")
    check(all(self.history[record["offset"]] == (record["key"], record["data"] or None) for record in records), "a record is not the history's")
    newest = {key: offset for offset, (key, _) in enumerate(self.history)}
    lost = {offset for offset in newest.values() if offset >= start and self.history[offset][1]} - set(offsets)
    equal(sorted(lost)[:5], [], "the offsets of live records that are missing")
    return records

  def is_compact(self):
    return len(self.read()) == sum(value is not None for value in dict(self.history).values())

  def work(self):
    """Write, and read while the cleaners are at work."""
    self.write(1500)
    self.read(self.random.randrange(len(self.history)))
    self.write(300)


def faults(nodes):
  """No key is lost or returns, whichever cleaner or node dies, and on a replica that lost its disk"""
  table = Table(nodes, seed=ROUNDS)
  try:
    table.write(6000)
    for node in nodes.nodes * ROUNDS:
      table.work()
      if node == 1:  # node 3 cannot vote until it has been refilled
        nodes.wait_healthy()
      nodes.kill(node)
      table.work()
      if node == 3:
        shutil.rmtree(nodes.data(node))
      nodes.start(node, flags=("--lost-data",) * (node == 3))
      table.stop_cleaner()
      table.cleaners.append(start_cleaner(nodes))
    table.stop_cleaner()
    wait_for_data(table.is_compact, 300, "only the live records are left")
  finally:
    while table.cleaners:
      table.stop_cleaner()
  tap.diag(f"{len(table.history)} records; rounds: {dict(rounds(nodes))}")
  equal(set(rounds(nodes)) - EXPECTED, set(), "results of rounds that no fault explains")
  nodes.wait_converged()
  check(not os.path.exists(os.path.join(nodes.data(3), "group-00000001", f"{0:016x}.seg")), "the log's first segment is still there")
  wait_settled(nodes, 3)  # or the backup could lack the entry that publishes the last base
  backup = os.path.join(nodes.directory, "backup")
  nodes.quorate_log("backup", nodes.data(3), "-o", backup)
  nodes.stop()
  for node in nodes.nodes:
    shutil.rmtree(nodes.data(node))
    nodes.quorate_log("restore", backup, nodes.data(node), "--node", str(node))
  nodes.start()
  check(table.is_compact(), "the log that was restored from the refilled replica differs")
  for _ in range(10):
    table.read(table.random.randrange(len(table.history)))


def obstacle(nodes):
  """The base ends before a batch that the cleaner cannot decode"""
  nodes.quorate("append", "bulky", "--key", "k", input=b"1\n" + b"2" * 2000)
  Producer(nodes, log="bulky").append_opaque()
  nodes.quorate("append", "bulky", "--key", "k", input=b"4")
  with start_cleaner(nodes, "bulky", 1000) as cleaner:
    try:
      wait_for(lambda: rounds(nodes, "bulky")["MALFORMED"], 120, "the round's result")
    finally:
      cleaner.kill()
  equal([nodes.quorate("read", "bulky", option, "1").stdout.strip() for option in ("--count", "--last")], [b"2" * 2000, b"4"], "the records")


@contextlib.contextmanager
def running():
  with tap.small_cluster(SETTINGS, logs=("demo:compaction=on", "bulky:compaction=on")) as nodes:
    nodes.start()
    nodes.leader()
    yield nodes


tap.run([obstacle, faults], running)
