#!/usr/bin/python3
"""A restore gives whole transactions, whatever else happens to the logs while they are backed up."""

import contextlib
import glob
import os
import re
import shutil
import subprocess

import gateways
import tap
from cluster import Daemons, wait_for, wait_for_data
from restoring import BANK, LOGS, TRANSFERS_MAX, connect, pad, read, restore, run_bank, run_pipeline, transfer, wait_shortened, wipe, working
from smalldisk import SmallDisk, unavailable
from tap import Skip, check, equal

SNAPSHOTS = {"storage": {"snapshot": "2M"}}
CONTROLLED = {**SNAPSHOTS, "control": {"nodes": "1", "spare": "8"}}


def trim(nodes, log, before):
  with Daemons(nodes) as daemons:
    daemons.start()
    nodes.quorate("log", "trim", log, "--before", str(before), "--yes")


def start(nodes):
  """Start the restored nodes, and return what each log of the bank has once no transaction is undecided."""
  nodes.start()
  for log in BANK:
    nodes.leader(log)
  with connect(nodes) as client:
    wait_for_data(lambda: not client.undecided(), 60, "all transactions are decided")
  return [read(nodes, log) for log in BANK]


# ---- under load ----

def under_load(sources, settings):
  with gateways.running(LOGS, settings) as site:
    nodes = site.nodes
    paths = [f"{nodes.directory}/backup-{node}" for node in sources]
    nodes.wait_healthy()
    with working(run_bank, site) as transfers, working(run_pipeline, site) as copies:
      wait_for(lambda: copies.value >= 10, 120, "the pipeline's first commits")
      acknowledged = transfers.value
      wait_for(lambda: copies.value >= 100, 120, "more commits")
      for node, path in zip(sources, paths):
        nodes.quorate_log("backup", nodes.data(node), "-o", path, status=3 if len(sources) > 1 else 0)
    site.stop()
    nodes.kill_all()
    if len(paths) > 1:
      nodes.quorate_log("restore", "--check", paths[0], status=1)
      check("groups that no backup has" in restore(nodes, paths[0], status=1), "a missing backup is not named as the cause")
    said = [restore(nodes, *paths[::1 if node == 1 else -1], node=node) for node in nodes.nodes]
    check("the cut leaves out" in said[0], said[0])
    equal(len({re.search(r"fingerprint \w+", text)[0] for text in said}), 1, "different fingerprints")
    equal([len(mark) for mark in {open(f"{nodes.data(node)}/restored").read() for node in nodes.nodes}], [17], "the marks of the restore")
    nodes.start()
    site.start()
    with working(run_pipeline, site):
      transfer(nodes, range(TRANSFERS_MAX, TRANSFERS_MAX + 20))  # these end every partition of the input
      wait_for_data(lambda: sum(number >= TRANSFERS_MAX for number in read(nodes, "output")) >= 20, 120, "the pipeline has reached the end")
    with connect(nodes) as client:
      wait_for_data(lambda: not client.undecided(), 60, "the pipeline's last commit")
    debits, credits, output = (read(nodes, log)[:-20] for log in (*BANK, "output"))
    tap.diag(f"{acknowledged} transfers before the backup, {transfers.value} after it, {len(debits)} restored")
    check(debits == credits == list(range(len(debits))), f"torn or skipped transfers: {len(debits)} debits, {len(credits)} credits")
    check(output == credits, f"the pipeline has {len(output)} results, {len(set(output))} of them different, for {len(credits)} inputs")
    check(len(debits) >= acknowledged, "transfers from before the backup are missing")


def one_node():
  """A bank and a Kafka pipeline continue from the live backup of one node"""
  under_load([2], SNAPSHOTS)


def several_nodes():
  """They also continue from live backups of two nodes, neither of which has all logs"""
  under_load([1, 2], {**SNAPSHOTS, "log debits": {"replicas": "1,3"}, "log credits": {"replicas": "2,3"}, "log output": {"replicas": "1,3"}})


def slow_pipe():
  """During a slow backup, compaction and retention overtake it, a log gains partitions, and another is deleted"""
  logs = ("short:retention_bytes=4M", "ballast", "debits:compaction=on,compact_after=1ms")
  with tap.small_cluster(CONTROLLED, nodes=1, logs=logs) as nodes, Daemons(nodes) as daemons:
    nodes.start()
    daemons.start()
    for log in ("credits", "doomed"):
      nodes.quorate("log", "create", log)
    transfer(nodes, range(20))
    pad(nodes, "ballast", 24)
    with nodes.popen("backup", nodes.data(1), stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as backup:
      data = backup.stdout.read(4096)
      nodes.quorate("log", "alter", "credits", "--partitions", "3", "--yes")
      nodes.quorate("log", "delete", "doomed", "--yes")
      transfer(nodes, range(20, 40))
      for log in ("short", "debits"):
        pad(nodes, log)
        wait_shortened(nodes, log)
      rest, said = backup.communicate(timeout=120)
    equal(backup.returncode, 0, said.decode())
    end = nodes.end("short")
    daemons.close()
    nodes.stop()
    wipe(nodes, 1)
    nodes.quorate("restore", "-", nodes.data(1), "--node", "1", input=data + rest)
    nodes.start()
    daemons.start()
    wait_for(lambda: nodes.quorate("read", "credits", "--partition", "2", check=False).returncode == 0, 60, "the added partitions")
    equal([read(nodes, log) for log in BANK], [list(range(40))] * 2, "the bank")
    equal(nodes.end("short"), end, "the end of the log with retention")


def deleted_meanwhile():
  """The home of transactions is deleted after the backup has read it, and the other logs keep all of them"""
  def transfer_through_doomed(numbers):
    with connect(nodes) as client, client.transactor() as transactor:
      for number in numbers:
        with transactor.transaction() as transaction:
          for log in ("doomed", *BANK):
            transaction.send(log, str(number))

  with tap.small_cluster(CONTROLLED, nodes=1, logs=BANK) as nodes, Daemons(nodes) as daemons:
    nodes.start()
    daemons.start()
    for log in ("doomed", "ballast"):
      nodes.quorate("log", "create", log)
    transfer_through_doomed(range(5))
    pad(nodes, "ballast", 24)
    with nodes.popen("backup", nodes.data(1), stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as backup:
      data = backup.stdout.read(4096)
      transfer_through_doomed(range(5, 10))
      nodes.quorate("log", "delete", "doomed", "--yes")
      rest, said = backup.communicate(timeout=120)
    equal(backup.returncode, 0, said.decode())
    daemons.close()
    nodes.stop()
    wipe(nodes, 1)
    said = nodes.quorate("restore", "-", nodes.data(1), "--node", "1", input=data + rest).stdout
    check(b"was deleted during the backup" in said, said)
    equal(start(nodes), [list(range(10))] * 2, "the bank")


# ---- backups of single groups, which end far apart and have the format of earlier releases ----

def back_up(nodes, group, *options):
  path = f"{nodes.directory}/backup-{group}"
  nodes.stop()
  nodes.quorate_log("backup", nodes.data(1), "--group", str(group), "-o", path, *options)
  return path


@contextlib.contextmanager
def apart():
  """The backup of the credits has ten transfers, and then ten more follow."""
  with tap.small_cluster(CONTROLLED, nodes=1, logs=BANK) as nodes:
    nodes.start()
    transfer(nodes, range(10))
    early = back_up(nodes, 2)
    nodes.start()
    transfer(nodes, range(10, 20))
    pad(nodes, "debits")
    yield nodes, early


def deleted_between():
  """A restore names a log that was deleted between two backups"""
  with apart() as (nodes, early), Daemons(nodes) as daemons:
    daemons.start()
    nodes.quorate("log", "create", "doomed")
    nodes.quorate("log", "delete", "doomed", "--yes")
    nodes.quorate("log", "create", "later")
    daemons.close()
    said = nodes.quorate_log("restore", "--check", "--cut=partial", early, back_up(nodes, 0), back_up(nodes, 1))
    check("doomed: DELETED BETWEEN THE BACKUPS" in said, said)


def before_snapshots():
  """A cut takes back segments, snapshots, a trim and a group's offset, also under another cluster's name"""
  with apart() as (nodes, early):
    nodes.quorate("read", "debits", "--consumer-group", "readers")
    trim(nodes, "debits", 15)
    late = back_up(nodes, 1)
    restore(nodes, early, late, "--cluster", "another")
    for alone in ((late,), (early, late, "--group", "1")):
      check("may be torn" in restore(nodes, *alone, status=1), "a single group tears its transactions silently")
      check("the cut" not in restore(nodes, *alone, "--cut=none"), "a single group was cut")
    said = restore(nodes, early, late)
    check("group 2 lacks an earlier stage" in said and "transactions left out: 10" in said, said)
    equal(start(nodes), [list(range(10))] * 2, "the bank")
    equal(len(nodes.quorate("read", "debits", "--consumer-group", "readers").stdout.split()), 10, "the group's records")
    pad(nodes, "debits", 5)
    transfer(nodes, range(10, 12))
    nodes.kill_all()
    equal(start(nodes), [list(range(12))] * 2, "the bank after more work")


def beyond_a_trim():
  """Backups that no cut makes whole are refused, unless the operator accepts that"""
  with apart() as (nodes, early):
    trim(nodes, "debits", nodes.end("debits"))
    wait_shortened(nodes, "debits")
    transfer(nodes, [20])
    late = back_up(nodes, 1)
    nodes.quorate_log("restore", "--check", early, late, status=1)
    said = restore(nodes, early, late, "--cut=whole", status=1)
    check("group 1: TORN" in said and "--cut=partial" in said, said)
    check("TORN" in restore(nodes, early, late, "--cut=partial"), "the tear is not reported")
    equal(start(nodes), [[], list(range(10))], "the bank")


def lost_majority():
  """After a lost majority, the operator chooses between acknowledged records and whole transactions"""
  with apart() as (nodes, early):
    arguments = (early, back_up(nodes, 1, "--majority-lost"), "--members", "1")
    said = restore(nodes, *arguments, status=1)
    check("may have acknowledged" in said and re.search(r"leaves out .* 393 records", said), said)
    for mode, debits in (("none", 20), ("whole", 10)):
      restore(nodes, *arguments, "--cut", mode)
      equal(start(nodes), [list(range(debits)), list(range(10))], f"the bank with --cut={mode}")
      nodes.stop()


def dry_run():
  """A check, and the dry run of a recovery, refuse what the recovery refuses"""
  with tap.small_cluster(nodes=1, logs=(*BANK, "other")) as nodes:
    nodes.start()
    transfer(nodes, range(10))
    nodes.quorate("append", "other", input=b"a record\n")
    nodes.stop()
    shutil.rmtree(f"{nodes.data(1)}/group-00000002")
    path = f"{nodes.directory}/backup"
    nodes.quorate_log("backup", nodes.data(1), "--incomplete", "-o", path)
    check("groups that no backup has" in nodes.quorate_log("restore", "--check", path, status=1), "the check does not foresee the refusal")
    for mode in ("--dry-run", "--yes"):
      refused = nodes.quorate("recover", "--node", "1", path, mode, "--incomplete", check=False)
      check(refused.returncode == 1 and b"groups that no backup has" in refused.stderr, f"{refused}")
      nodes.quorate("recover", "--node", "1", path, mode, "--incomplete", "--cut=partial")


def full_disk():
  """A node whose disk is full can be backed up, and a full disk for the cut's file is reported"""
  if unavailable():
    raise Skip(unavailable())
  with tap.small_cluster(nodes=1, logs=BANK) as nodes:
    disk, path = SmallDisk(f"{nodes.directory}/image", nodes.data(1), 96 << 20), f"{nodes.directory}/backup"
    try:
      nodes.start()
      transfer(nodes, range(10))
      disk.fill_to_the_last_byte()
      check(nodes.quorate("append", "credits", "--retry", "2", input=(b"x" * 32767 + b"\n") * 512, check=False).returncode != 0, "the disk is not full")
      nodes.quorate_log("backup", nodes.data(1), "-o", path)
      nodes.kill_all()
      disk.fill_to_the_last_byte()
      refused = nodes.quorate("restore", "--check", path, env={**os.environ, "TMPDIR": disk.path}, check=False)
      check(refused.returncode == 1 and b"No space left" in refused.stderr, refused.stderr)
    finally:
      disk.umount()
    restore(nodes, path)
    equal(start(nodes), [list(range(10))] * 2, "the bank")


def inside_a_frame():
  """The cut ends a packed log inside a frame, several segments before its end"""
  with tap.small_cluster(logs=BANK, nodes=1) as nodes:
    nodes.start()
    transfer(nodes, range(150))
    early = back_up(nodes, 2)
    nodes.start()
    transfer(nodes, range(150, 1200))
    wait_for(lambda: len(glob.glob(f"{nodes.data(1)}/group-00000001/*.pack")) > 1, 120, "the log is packed")
    restore(nodes, early, back_up(nodes, 1), "--cut", "whole")
    equal(len(glob.glob(f"{nodes.data(1)}/group-00000001/*.pack")), 1, "the remaining files of frames")
    equal(start(nodes), [list(range(150))] * 2, "the bank")
    transfer(nodes, range(2000, 2200))
    nodes.stop()
    equal(start(nodes), [[*range(150), *range(2000, 2200)]] * 2, "the bank after further transfers")


tap.keep_mounts_private()
tap.run([one_node, several_nodes, slow_pipe, deleted_meanwhile, deleted_between, before_snapshots, beyond_a_trim, lost_majority, dry_run, full_disk,
         inside_a_frame])
