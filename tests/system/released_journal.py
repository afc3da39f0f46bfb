#!/usr/bin/python3
"""What release 0.3.0 stored is served by this build: a secured cluster with gateways that crashed while its journals were in use, and a backup.

released/data-b23d503a.tar.zst holds three nodes, the script that filled them, and the checksums of what that release read from them.
The key and the secret in the archive protect nothing else.

  events  is trimmed, and has the offsets of the groups `billing` (Quorate's protocol) and `audit` (Kafka's)
  ledger  runs Paxos, and shares 20 committed transactions and an aborted one with `events`
  users   is compacted, with a tombstone for u7
  wal     has a fence
  wide    was written after the backup, and its newest records are only in the journals
  _kafka  is a topic under an alias, with batches in four compressions and a Kafka transaction
"""

import contextlib
import json
import re
import subprocess

import tap
from cluster import mortal, wait_for_data
from controld import Daemons
from gateways import Gateways
from released_data import check_stored, credentials, fixture, records, restore, unpacked
from tap import check, equal
from traffic import stop_and_compare

ALIAS = "kafka._kafka.k-f352e8f3117ff7176a70908e"
PARTITIONS = {"events": 1, "ledger": 2, "users": 1, "wal": 1, "wide": 16, ALIAS: 1}


@contextlib.contextmanager
def with_gateways(commit):
  """Yield the stopped cluster of this commit's archive, with gateways that the client `shop` logs in to."""
  with unpacked(commit, tools=["kcat"]) as nodes:
    nodes.gateways = Gateways(nodes, loops=1)
    nodes.gateways.credentials = "shop", re.search(r"client_secret *= *(\S+)", fixture(nodes, "shop.credentials").read_text(encoding="ascii"))[1]
    yield nodes


@contextlib.contextmanager
def serving(nodes):
  """Run the control daemons and the gateways, and yield the daemons."""
  with Daemons(nodes) as daemons:
    daemons.start()
    nodes.wait_healthy()
    daemons.wait_ready()
    with nodes.gateways:
      yield daemons


def kcat(nodes, *arguments, lines=b""):
  """Run kcat as the client `shop`, which logs in with SCRAM."""
  _, secret = nodes.gateways.credentials
  settings = ("security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=shop", f"sasl.password={secret}", "fetch.wait.max.ms=20")
  command = ["kcat", "-q", "-m", "60", "-b", nodes.gateways.bootstrap(), *(f"-X{setting}" for setting in settings), *arguments]
  done = subprocess.run(mortal(command), input=lines, capture_output=True, check=False, timeout=90)
  equal(done.returncode, 0, f"exit status of kcat {' '.join(arguments)}, which said {done.stderr}")
  return done.stdout


def offset_of(nodes, group):
  offset, = re.findall(rb'"offset": *(\d+)', nodes.quorate("consumer-group", "describe", "events", group, "-o", "json").stdout)
  return int(offset)


def check_logs(nodes):
  for log in ("events", "ledger", "users"):
    check_stored(nodes, log, records(nodes, log))
  for partition in range(PARTITIONS["ledger"]):
    nodes.wait_rules("paxos", log="ledger", partition=partition)
  refused = nodes.quorate("append", "wal", input=b"late\n", check=False)
  check_stored(nodes, "fence", b"status %d\n" % refused.returncode + nodes.quorate("read", "wal").stdout)


def check_clients(nodes):
  check_stored(nodes, "groups", b"".join(b'"offset":%d\n' % offset_of(nodes, group) for group in ("billing", "audit")))
  check_stored(nodes, "_kafka", kcat(nodes, "-C", "-t", "_kafka", "-e", "-f", r"%o %T %k %h %s\n"))


def journals_are_replayed(nodes):
  """Nodes of this build serve the records that are only in the release's journals"""
  holders = set()
  for node in nodes.nodes:
    holders |= {name for name, content in tap.contents_below(nodes.data(node)) if b"round 12" in content}
    nodes.quorate_log("verify", nodes.data(node))
  nodes.start()
  nodes.wait_healthy()
  check_stored(nodes, "wide", records(nodes, "wide"))
  equal(holders, {"journal-0"}, "the archive's files with the newest records")


def logs_keep_their_state(nodes):
  """The trim, the outcomes of transactions, Paxos, the compacted records with their tombstone, and the fence remain"""
  check_logs(nodes)


def clients_find_their_data(nodes):
  """The client logs in with both protocols and reads Kafka's compressed batches, and the groups have their offsets"""
  with serving(nodes) as daemons:
    check_clients(nodes)
    written = [f"{compression} {number}" for compression in ("gzip", "snappy", "lz4", "zstd") for number in range(1, 501)]
    written += map(str, range(1, 51))
    read = nodes.quorate("--credentials", credentials(daemons), "read", "_kafka").stdout
    wait_for_data(lambda: b"\n_kafka " in nodes.quorate("log", "list").stdout, 60, "the topic's full name")
    check(read.decode().splitlines() == written, "the library reads other values than kcat wrote")
    equal(json.loads(nodes.quorate("transaction", "list", "-o", "json").stdout), [], "undecided transactions")


def values(nodes, log):
  return nodes.quorate("read", log, "--show", "key").stdout.splitlines()


def restart(nodes, partitions):
  """Stop the nodes, compare their files, and start them. `partitions` has each log's number of partitions."""
  stop_and_compare(nodes, [(log, partition) for log, count in partitions.items() for partition in range(count)])
  nodes.start()
  nodes.wait_healthy()


def logs_continue(nodes):
  """Writers, transactions, groups and compaction continue, and their results survive a restart"""
  expected = {log: [*values(nodes, log), b"u1\tnew"] for log in PARTITIONS}
  expected["users"].remove(b"u1\tversion 2801")
  with serving(nodes):
    for log, *options in (["users"], ["wide"], ["wal", "--fence"]):
      nodes.quorate("append", log, "--key", "u1", *options, input=b"new\n")
    nodes.quorate("transaction", "run", input=b"".join(b'{"log":"%s","key":"u1","data":"new"}\n' % log for log in (b"events", b"ledger")))
    kcat(nodes, "-P", "-t", "_kafka", "-K", ":", "-Xtransactional.id=payments", lines=b"u1:new\n")
    equal(nodes.quorate("read", "events", "--consumer-group", "billing", "--count", "1").stdout, b"801\n", "the next record of billing")
    equal(kcat(nodes, "-C", "-t", "events", "-p", "0", "-o", "stored", "-Xgroup.id=audit", "-c", "1"), b"401\n", "the next record of audit")
    wait_for_data(lambda: values(nodes, "users") == expected["users"], 60, "compaction drops the record that the release wrote for u1")
  before = {log: records(nodes, log) for log in PARTITIONS}
  restart(nodes, PARTITIONS)
  for log in PARTITIONS:
    check(sorted(values(nodes, log)) == sorted(expected[log]), f"{log} does not have exactly its old records and the new one")
    check(records(nodes, log) == before[log], f"the restart has changed {log}")
  equal(offset_of(nodes, "billing"), 801, "the offset of billing")


def a_backup_is_restored(nodes):
  """A backup becomes directories that this build serves"""
  backup = fixture(nodes, "backup.qb")
  nodes.quorate_log("restore", "--check", str(backup))
  restore(nodes, backup)
  nodes.start()
  with serving(nodes):
    for log in PARTITIONS:
      nodes.leader(log)
    check_logs(nodes)
    check_clients(nodes)
    equal(records(nodes, "wide"), b"", "the records of wide")


if __name__ == "__main__":
  tap.run([journals_are_replayed, logs_keep_their_state, clients_find_their_data, logs_continue, a_backup_is_restored], lambda: with_gateways("b23d503a"))
