#!/usr/bin/env python3
"""Logs gain partitions and lose their oldest records, while clients use them."""

import contextlib
import glob
import itertools
import json
import os
import pathlib
import pty
import shutil
import subprocess
import time
import urllib.request

import tap
import wire
from cluster import wait_for, wait_for_data
from controld import Daemons
from directory import witness
from tap import check, equal

OUT_OF_RANGE = 16
DESCRIPTION_AGE_S = 3  # a writer that watches for partitions has refreshed its description by then
SETTINGS = {"control": {"nodes": "1", "spare": "8"}, "storage": {"snapshot": "2M"}}


def refusal(nodes, *arguments, status=1):
  done = nodes.quorate(*arguments, check=False, stdin=subprocess.DEVNULL)
  equal(done.returncode, status, f"exit status of {arguments}")
  return done.stderr.decode()


def answer(nodes, *arguments):
  return json.loads(nodes.quorate(*arguments, "-o", "json").stdout)


def groups(daemons, log):
  return [partition["group"] for partition in daemons.api(1).get(f"/v1/logs/{log}?fresh=1")["partitions"]]


def values(nodes, *arguments):
  return nodes.quorate("read", *arguments).stdout.split()


def numbers(first, end):
  return [b"%d" % number for number in range(first, end)]


def append(nodes, log, lines):
  nodes.quorate("append", log, input=b"".join(line + b"\n" for line in lines))


def read_at(nodes, node, group, offset):
  """The status and the offset of one replica's answer to a read."""
  host, port = nodes.host(node).split(":")
  with contextlib.closing(wire.Client((host, int(port)), nodes.name, timeout_s=1)) as client:
    reply = wire.records(client.ask(wire.read_request(1, offset, 100, group), wire.RECORDS))
  return reply[4], reply[1]


@contextlib.contextmanager
def running(nodes, *arguments, **options):
  with nodes.popen(*arguments, stderr=subprocess.PIPE, **options) as process:
    try:
      yield process
    finally:
      process.kill()


def growth(daemons):
  """A running writer uses added partitions, whose groups lie beyond those of another log"""
  nodes = daemons.cluster
  nodes.quorate("log", "create", "orders")
  nodes.quorate("log", "create", "between", "--nodes", "2")
  counter = itertools.count()
  with running(nodes, "append", "orders", "--key-separator", ":", stdin=subprocess.PIPE) as writer, \
       running(nodes, "append", "orders", "--acks", stdin=subprocess.PIPE, stdout=subprocess.PIPE) as pinned:

    def reaches(partition):
      writer.stdin.write(b"".join(b"key%d:%d\n" % (key, next(counter)) for key in range(8)))
      writer.stdin.flush()
      return nodes.end("orders", partition) > 0

    wait_for_data(lambda: reaches(0), 30, "the first records")
    check(b"would have 3" in nodes.quorate("log", "alter", "orders", "--partitions", "3", "--dry-run").stdout, "the dry run")
    equal(len(groups(daemons, "orders")), 1, "partitions after a dry run")
    said = nodes.quorate("log", "alter", "orders", "--partitions", "3", "--retention-age", "7d", "--yes").stdout.decode()
    check("now has 3 partitions instead of 1" in said and "keys move" in said and "at least 7" in said, said)
    said = nodes.quorate("log", "alter", "orders", "--retention-bytes", "10G", "--yes").stdout.decode()
    check("at least 10 GiB or the last 7d, whichever is less" in said, said)
    wait_for_data(lambda: reaches(1) and reaches(2), 30, "records in the added partitions")
    writer.communicate(timeout=30)
    equal(writer.returncode, 0, "exit status of the writer")
    equal(sorted(values(nodes, "orders"), key=int), numbers(0, next(counter)), "the records")
    pinned.communicate(b"a\nb\nc\n", timeout=30)
  equal(values(nodes, "orders/0", "--last", "3"), [b"a", b"b", b"c"], "records of the writer that prints offsets of one partition")
  first, second, third = groups(daemons, "orders")
  check(first < groups(daemons, "between")[0] < second == third - 1, "the groups")
  equal(sorted(nodes.replicas("orders", 2)), [1, 2, 3], "the replicas")


def following(daemons):
  """Running readers get the records of added partitions from their start: alone, in a group, and with more partitions than reads"""
  nodes = daemons.cluster
  nodes.quorate("log", "create", "feed", "--nodes", "2")
  paths = [os.path.join(nodes.directory, name) for name in ("plain", "member")]

  def have(end):
    return all(sorted(pathlib.Path(path).read_bytes().split(), key=int) == numbers(0, end) for path in paths)

  with open(paths[0], "wb") as plain, open(paths[1], "wb") as member, running(nodes, "read", "feed", "--follow", stdout=plain), \
       running(nodes, "read", "feed", "--follow", "--consumer-group", "billing", stdout=member):
    append(nodes, "feed", numbers(0, 10))
    wait_for_data(lambda: have(10), 30, "the first records")
    for partitions, first, end in [(2, 10, 20), (34, 20, 100), (35, 100, 200)]:
      nodes.quorate("log", "alter", "feed", "--partitions", str(partitions), "--nodes", "2", "--yes")
      append(nodes, "feed", numbers(first, end))
      wait_for_data(lambda end=end: have(end), 30, f"the records of {partitions} partitions")
  nodes.quorate("log", "delete", "feed", "--yes")


def stopped_group(daemons):
  """A group that began at the end reads a partition that was added while it was stopped; a new group still begins at the end"""
  def read(group, *start):
    return sorted(values(nodes, "tail", "--consumer-group", group, *start), key=int)

  def page(group):
    with urllib.request.urlopen(f"http://{daemons.address(1)}/v1/logs/tail/records?group={group}&from=end", timeout=60) as answer:
      return sorted(answer.read().split(), key=int)

  nodes = daemons.cluster
  nodes.quorate("log", "create", "tail", "--nodes", "2")
  equal([read(group, "--from", "end") for group in ("end", "time")], [[], []], "the first runs")
  nodes.quorate("log", "alter", "tail", "--partitions", "3", "--nodes", "2", "--yes")
  append(nodes, "tail", numbers(0, 9))
  equal((page("end"), page("new")), (numbers(0, 9), []), "the pages")
  equal((read("end", "--from", "end"), read("time", "--since", "2099-01-01"), read("new", "--from", "end")), (numbers(0, 9), numbers(0, 9), []), "the records")
  nodes.quorate("log", "delete", "tail", "--yes")


def offline_partition(daemons):
  """A partition without a quorum ends a reader after its timeout, with positions to resume at; patient readers get the other partition meanwhile"""
  def expect(readers, line):
    equal([reader.stdout.readline() for reader in readers], [line + b"\n"] * len(readers), "the next records")

  nodes = daemons.cluster
  nodes.quorate("log", "create", "apart", "--nodes", "2")
  nodes.quorate("log", "alter", "apart", "--partitions", "2", "--nodes", "3", "--yes")
  with contextlib.ExitStack() as stack:
    hasty, *patient = [stack.enter_context(running(nodes, "read", "apart", "--follow", "--retry", *options, stdout=subprocess.PIPE))
                       for options in (["3"], ["forever"], ["forever", "--consumer-group", "billing"])]
    append(nodes, "apart/1", [b"before"])
    expect([hasty, *patient], b"before")
    nodes.kill(3)
    try:
      said = hasty.communicate(timeout=60)[1].decode()
      check(hasty.returncode == 1 and "partition 1" in said and "--from 0:0,1:1@" in said, said)
      append(nodes, "apart/0", [b"beside"])
      expect(patient, b"beside")
    finally:
      nodes.start(3)
    append(nodes, "apart/1", [b"after"])
    expect(patient, b"after")
  nodes.wait_healthy()
  nodes.quorate("log", "delete", "apart", "--yes")


def fenced_growth(daemons):
  """A writer that holds a fence does not use the added partitions, which that fence does not guard"""
  nodes = daemons.cluster
  nodes.quorate("log", "create", "journal", "--nodes", "2")
  with running(nodes, "append", "journal", "--fence", stdin=subprocess.PIPE) as writer:
    check(b"took the fence" in writer.stderr.readline(), "the fence")
    nodes.quorate("log", "alter", "journal", "--partitions", "2", "--nodes", "2", "--yes")
    counter, until = itertools.count(), time.monotonic() + DESCRIPTION_AGE_S

    def has_outlasted_its_description():
      writer.stdin.write(b"%d\n" % next(counter))
      writer.stdin.flush()
      return time.monotonic() > until

    wait_for(has_outlasted_its_description, 30, "records for a while")
    writer.communicate(timeout=30)
  equal(values(nodes, "journal/0"), numbers(0, next(counter)), "the records of partition 0")


def refused_growth(daemons):
  """Partitions are never removed, configured logs keep theirs, and a repeated request changes nothing"""
  nodes, api = daemons.cluster, daemons.api(2)
  check("never removed" in refusal(nodes, "log", "alter", "orders", "--partitions", "2"), "fewer")
  check("configuration file" in refusal(nodes, "log", "alter", "demo", "--partitions", "2"), "a configured log")
  check(b"already" in nodes.quorate("log", "alter", "orders", "--partitions", "3").stdout, "as many")
  for log, body, status in [("orders", {"partitions": 1025}, 400), ("orders", {"partitions": 0}, 400), ("orders", {"nodes": [1]}, 400),
                            ("orders", {"partitions": 4, "nodes": [9]}, 400), ("orders", {"partitions": 4, "nodes": [1]}, 409),
                            ("none", {"partitions": 2}, 404)]:
    equal(api.ask("patch", f"/v1/logs/{log}", body).status, status, f"{log}: {body}")
  for count in (2, 3, 2):
    grown = api.ask("patch", "/v1/logs/between?confirm=between", {"partitions": count, "nodes": [3]}, {"Idempotency-Key": f"to-{count}"})
    equal(grown.status, 200, f"to {count}")
  equal([sorted(nodes.replicas("between", partition)) for partition in range(3)], [[2], [3], [3]], "the replicas")


def trim_by_offset(daemons):
  """No replica serves the records before an offset inside an entry, also alone after a crash"""
  nodes = daemons.cluster
  append(nodes, "demo", numbers(0, 100))
  check("--yes" in refusal(nodes, "log", "trim", "demo", "--before", "40", status=2), "no terminal")
  check("ends at offset 100" in refusal(nodes, "log", "trim", "demo", "--before", "101", "--yes"), "beyond the end")
  equal(answer(nodes, "log", "trim", "demo", "--before", "40", "--dry-run"),
        {"log": "demo", "trimmed": False, "records": 40, "loss": "log 'demo' would lose 40 records for good",
         "partitions": [{"partition": 0, "records": 40, "start": 40, "end": 100}]}, "the dry run")
  terminal, typed = pty.openpty()
  with open(terminal, "r+b", buffering=0) as keyboard, open(typed, "r+b", buffering=0) as screen:
    keyboard.write(b"yes\n")
    equal(nodes.quorate("log", "trim", "demo", "--before", "40", stdin=screen, stderr=screen, check=False).returncode, 1, "exit status without the name")
    check(b"would lose 40 records" in keyboard.read(4096), "the question")
  equal(values(nodes, "demo"), numbers(0, 100), "records after a dry run and a wrong name")
  check(b"was trimmed by 40 records" in nodes.quorate("log", "trim", "demo", "--before", "40", "--yes").stdout, "the message")
  equal(answer(nodes, "log", "trim", "demo", "--before", "30", "--yes")["records"], 0, "records of an earlier offset")
  equal(values(nodes, "demo"), numbers(40, 100), "the records")
  check("40" in refusal(nodes, "read", "demo", "--from", "39"), "a read before the start")
  for node in nodes.nodes:
    wait_for_data(lambda node=node: read_at(nodes, node, 1, 39) == (OUT_OF_RANGE, 40), 30, f"the start at node {node}")
  nodes.kill_all()
  nodes.start(2)
  wait_for(lambda: read_at(nodes, 2, 1, 40) == (wire.STATUS_OK, 40), 30, "node 2 serves alone")
  check(read_at(nodes, 2, 1, 39)[0] != wire.STATUS_OK, "node 2 serves a trimmed record")
  nodes.start(1, 3)
  equal(values(nodes, "demo"), numbers(40, 100), "the records after the crash")


def trim_by_time(daemons):
  """A time trims all partitions, or the one that is named"""
  nodes, api = daemons.cluster, daemons.api(3)
  moment = f"@{time.time():.6f}"
  append(nodes, "orders", numbers(0, 6))
  check("name a partition" in refusal(nodes, "log", "trim", "orders", "--before", "1", "--yes"), "an offset for all partitions")
  equal([one["partition"] for one in answer(nodes, "log", "trim", "orders", "-p", "2", "--before", moment, "--yes")["partitions"]], [2], "partitions")
  check(len(values(nodes, "orders/2")) == 2 < len(values(nodes, "orders/1")), "only one partition was trimmed")
  nodes.quorate("log", "trim", "orders", "--before", moment, "--yes")
  equal(sorted(values(nodes, "orders")), numbers(0, 6), "the records")
  for path, body, status in [("orders/trim", {"before_ns": time.time_ns()}, 400), ("orders/trim?confirm=orders", {}, 400),
                             ("orders/trim?confirm=orders", {"before_ns": 1, "before_offset": 1}, 400),
                             ("orders/trim?confirm=orders", {"before_ns": 2**63 - 1}, 400),
                             ("orders/trim?confirm=orders", {"before_ns": 1, "partition": 3}, 404), ("none/trim?confirm=none", {"before_ns": 1}, 404),
                             ("_control/trim?confirm=_control", {"before_offset": 1}, 409), ("orders/trim?confirm=orders", {"before_ns": 0}, 200)]:
    equal(api.ask("post", f"/v1/logs/{path}", body).status, status, f"{path}: {body}")
  equal(len(values(nodes, "orders")), 6, "records after the refusals")


def space(daemons):
  """Trimmed segments go, and a node that was away gets the start with its snapshot"""
  nodes = daemons.cluster
  nodes.kill(3)
  check("nothing was trimmed" in refusal(nodes, "log", "trim", "between", "--before", "now", "--yes"), "a partition without a leader")
  for _ in range(10):  # a replica skips a snapshot while it is writing the previous one
    append(nodes, "demo", [b"x" * 10000] * 100)
  before_bytes = min(replica["log_bytes"] for replica in nodes.replicas().values())
  nodes.quorate("log", "trim", "demo", "--before", "1090", "--yes")
  wait_for(lambda: all(replica["log_bytes"] < before_bytes - (1 << 20) for replica in nodes.replicas().values()), 60, "a smaller log")
  append(nodes, "demo", [b"y" * 10000] * 500)  # snapshots now cover the trim's entry
  nodes.kill_all()
  nodes.start()
  for node in nodes.nodes:
    wait_for_data(lambda node=node: read_at(nodes, node, 1, 1089) == (OUT_OF_RANGE, 1090), 60, f"the start at node {node}")
  equal(len(values(nodes, "demo")), 510, "the records")


def retention(daemons):
  """An added partition gets the log's retention, and starts where retention or a trim says, whichever is later"""
  nodes = daemons.cluster

  def start():
    return answer(nodes, "log", "trim", "bounded/1", "--before", "0", "--dry-run")["partitions"][0]["start"]

  def grows_past(offset):
    append(nodes, "bounded/1", [b"x" * 10000] * 50)
    return start() > offset

  nodes.quorate("log", "create", "bounded", "--retention-bytes", "4M")
  append(nodes, "bounded", [b"quiet"])
  nodes.quorate("log", "alter", "bounded", "--partitions", "2", "--yes")
  wait_for_data(lambda: grows_past(1), 60, "retention in the added partition")
  equal(answer(nodes, "log", "trim", "bounded/1", "--before", "1", "--yes")["records"], 0, "a trim behind retention")
  cutoff = nodes.end("bounded", partition=1) - 1
  nodes.quorate("log", "trim", "bounded/1", "--before", str(cutoff), "--yes")
  equal(start(), cutoff, "the start after a trim ahead of retention")
  wait_for_data(lambda: grows_past(cutoff), 60, "retention beyond the trim")
  equal(values(nodes, "bounded/0"), [b"quiet"], "the first partition")
  nodes.quorate("log", "delete", "bounded", "--yes")


def older_control_log(daemons):
  """A control log from before a growth adopts the added partitions, and a deletion removes all of them"""
  nodes = daemons.cluster
  nodes.quorate("log", "create", "late", "--nodes", "2")
  nodes.stop(1)
  shutil.copytree(nodes.data(1), f"{nodes.data(1)}.old")
  nodes.start(1)
  nodes.quorate("log", "alter", "late", "--partitions", "2", "--nodes", "2", "--yes")
  append(nodes, "late/1", [b"kept"])
  known = groups(daemons, "late")
  for node in nodes.nodes:
    daemons.stop(node)
    shutil.rmtree(f"{nodes.data(node)}-control")
  nodes.stop(1)
  shutil.rmtree(nodes.data(1))
  os.rename(f"{nodes.data(1)}.old", nodes.data(1))
  os.unlink(witness(nodes, 1))
  nodes.start(1)
  daemons.start()
  nodes.quorate("log", "alter", "late", "--partitions", "2", "--yes")
  equal(groups(daemons, "late"), known, "the groups")
  nodes.quorate("log", "alter", "late", "--partitions", "3", "--nodes", "3", "--yes")
  append(nodes, "late/2", [b"new"])
  equal(sorted(values(nodes, "late")), [b"kept", b"new"], "the records")
  gone = groups(daemons, "late") + groups(daemons, "orders")
  for log in ("late", "orders"):
    check(answer(nodes, "log", "delete", log, "--yes")["confirmed"], f"the deletion of {log} is not confirmed")
  wait_for(lambda: not any(glob.glob(f"{nodes.data(node)}/group-{group:08x}") for node in nodes.nodes for group in gone), 30, "the files are gone")
  append(nodes, "between", numbers(0, 3))


@contextlib.contextmanager
def make():
  with tap.small_cluster(SETTINGS) as nodes, Daemons(nodes) as daemons:
    nodes.start()
    daemons.start()
    yield daemons


if __name__ == "__main__":
  tap.run([growth, following, stopped_group, offline_partition, fenced_growth, refused_growth, trim_by_offset, trim_by_time,
           space, retention, older_control_log], make)
