#!/usr/bin/python3
"""A cluster, or one deleted log, comes back from an archive in a directory."""

import contextlib
import glob
import re
import shutil
import time

import archiving
import tap
from cluster import new_key, wait_for, wait_for_data
from restoring import BANK, connect, read, rebuild, restore, source, transfer
from tap import check, equal


def wait_readable(nodes, log):
  wait_for(lambda: nodes.quorate("read", log, check=False).returncode == 0, 60, f"{log} serves")


def before_mistakes():
  """A restore to the moment before a trim and a deletion undoes both, and begins a second timeline"""
  with archiving.running(nodes=1, logs=("debits",)) as (nodes, daemons, archive):
    key = ("--archive-key", archive.key_file)
    nodes.quorate("log", "create", "credits", "--partitions", "2")
    archive.enable()
    archive.wait_restorable()
    transfer(nodes, range(10))
    moment = time.time()
    transfer(nodes, range(10, 20))
    nodes.quorate("log", "trim", "debits", "--before", "15", "--yes")
    nodes.quorate("log", "create", "later")
    archive.wait_restorable()
    nodes.quorate("log", "delete", "credits", "--yes")
    wait_for(lambda: re.search("credits/1.*deleted", nodes.quorate_log("archive", "list", archive.url, *key)), 60, "the list shows the deletion")
    nodes.quorate_log("archive", "verify", archive.url, *key)
    nodes.write_keys(new_key(), path=f"{archive.key_file}.other")
    for status, text, *options in ((1, "no timeline covers", "--at=1h"), (1, "no timeline covers", "--at", "2200-01-01"), (2, "is not a time", "--at", "noon"),
                                   (1, "wrong archive key", "--archive-key", f"{archive.key_file}.other"), (1, "no such timeline", "--timeline", "x"),
                                   (1, "no such log", "--log", "x"), (2, "needs --log", "--members", "1"), (0, "debits/0, offsets 0 to 20")):
      said = nodes.quorate_log("restore", "--dry-run", *source(archive), *options, status=status)
      check(text in said, said)
    again = re.search("every node: (.*)", rebuild(nodes, daemons, *source(archive, moment)))[1].split()
    daemons.start()
    wait_readable(nodes, "credits")
    transfer(nodes, [99])
    wait_for_data(lambda: [read(nodes, log) for log in BANK] == [[*range(10), 99]] * 2, 60, "the bank of that moment")
    check(b"later" not in nodes.quorate("log", "list").stdout, "a log from after the moment exists")
    archive.wait_restorable()
    check("several timelines" in nodes.quorate_log("restore", "--dry-run", *source(archive), status=1), "a timeline was guessed")
    check("debits/0, offsets 0 to 10" in nodes.quorate_log("restore", "--dry-run", *source(archive), *again), "the printed options differ")
    daemons.close()
    nodes.stop()
    restore(nodes, *source(archive), *again, "--cluster", "trial")


def one_log():
  """A deleted log returns to other nodes of the running cluster, with its offsets, attributes and group, and without aborted records"""
  with archiving.running(logs=("debits",)) as (nodes, _, archive):
    def records():
      with connect(nodes) as client:
        return sorted((r.partition, r.offset, r.value, r.key, r.headers, r.timestamp_ns, r.append_time_ns) for r in client.consumer("credits"))

    nodes.quorate("log", "create", "credits", "--partitions", "2", "--nodes", "1,2")
    archive.enable()
    transfer(nodes, range(10))
    with connect(nodes) as client, client.transactor() as transactor, contextlib.suppress(KeyError), transactor.transaction() as transaction:
      for _ in range(100):
        transaction.send("credits", "aborted" * 1000, key="k")
      wait_for(lambda: nodes.end("credits", 0) + nodes.end("credits", 1) > 10, 60, "the log has uncommitted records")
      raise KeyError
    nodes.quorate("read", "credits", "--consumer-group", "readers")
    nodes.quorate("append", "credits", "--key", "k", "--header", "a=b", input=b"unread\n")
    wait_for_data(lambda: len(records()) == 11, 60, "all records")
    before = records()
    archive.wait_restorable()
    nodes.quorate("log", "delete", "credits", "--yes")
    archive.wait_restorable()
    options = []
    for node in (2, 3):
      folder = f"{nodes.directory}/rescued-{node}"
      said = nodes.quorate_log("restore", *source(archive), *options, "--log", "credits", "--members", "2,3", folder, "--node", str(node))
      options = re.search("every node: (.*)", said)[1].split()
      for group in glob.glob(f"{folder}/group-*"):
        shutil.move(group, nodes.data(node))
    nodes.quorate(*re.search("quorate (log create .*)", said)[1].replace("NAME", "credits").replace("MEMBERS", "2,3").split())
    wait_readable(nodes, "credits")
    wait_for_data(lambda: records() == before, 60, "the same records")
    equal(nodes.quorate("read", "credits", "--consumer-group", "readers").stdout, b"unread\n", "the group's records")
    transfer(nodes, range(10, 14))
    wait_for_data(lambda: read(nodes, "credits") == list(range(14)), 60, "new transactions")
    archive.wait_restorable()
    nodes.quorate_log("archive", "verify", archive.url, "--archive-key", archive.key_file)


tap.run([before_mistakes, one_log])
