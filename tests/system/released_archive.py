#!/usr/bin/python3
"""What release 0.4.0 stored is served by this build: a secured cluster that crashed, its archive, and an encrypted backup.

released/data-8fe7e741.tar.zst holds three nodes, the script that filled them, and the checksums of what that release read from them.
The keys and the secret in it protect nothing else.

  events  is trimmed, and has the offsets of the groups `billing` (Quorate's protocol) and `audit` (Kafka's, stored in kafka.groups)
  cold    is offloaded to the archive, and shares 10 committed transactions and an aborted one with `events`
  lone    has 700 Kafka batches of one record each, which are packed into frames
  large   has one record of 2 MB
  wide    was written after the backup and the archive's newest restorable time, and its newest records are only in the journals
  _kafka  is a topic under an alias, with compressed batches and a Kafka transaction
"""

import contextlib
import glob
import json
import re

from kafka.protocol.admin import DescribeGroupsRequest

import tap
from archiving import Archive
from cluster import wait_for
from released_data import HAS_ARCHIVE, archive_key, check_stored, fixture, private_var_tmp, records, reset_archive, restore
from released_journal import ALIAS, check_clients, journals_are_replayed, kcat, restart, serving, values, with_gateways
from tap import Skip, check, equal

PARTITIONS = {"events": 1, "cold": 1, "lone": 1, "large": 1, "wide": 16, ALIAS: 1}
ARCHIVE = "/var/tmp/quorate-fixture4-archive"  # the URL in the release's control log
TIMELINE = "052d277e2772412d"


@contextlib.contextmanager
def make():
  with with_gateways("8fe7e741") as nodes, contextlib.ExitStack() as stack:
    if HAS_ARCHIVE:
      stack.enter_context(private_var_tmp(nodes.directory, tap.BUILD, tap.SOURCE))
    nodes.servers = stack.enter_context(contextlib.ExitStack())  # the daemons and gateways that several tests share
    nodes.gateways.flags = ("--offsets-retention", "36500d")  # by default, `audit` expires a week after the release wrote it
    reset_archive(nodes, ARCHIVE)
    yield nodes


def described(nodes, group):
  """The state and the protocol type of a Kafka group. None while its coordinator is unknown or loading."""
  if (node := nodes.gateways.coordinator(group)) not in nodes.nodes:
    return None
  with nodes.gateways.connect(node) as connection:
    error, _, state, protocol_type, *_ = connection.ask(DescribeGroupsRequest[0]([group])).groups[0]
  return None if error else (state, protocol_type)


def check_contents(nodes):
  """Check everything except `wide` and the offloaded records."""
  for log in ("events", "lone", "large"):
    check_stored(nodes, log, records(nodes, log))
  check_clients(nodes)
  equal(wait_for(lambda: described(nodes, "audit"), 60, "a coordinator of audit"), ("Empty", "consumer"), "what kafka.groups holds of audit")
  quotas = nodes.quorate("quota", "list", "-o", "json").stdout
  check_stored(nodes, "settings", b"".join(word + b"\n" for word in re.findall(b"client:shop|104857600", quotas)))
  equal(json.loads(nodes.quorate("transaction", "list", "-o", "json").stdout), [], "undecided transactions")


def state_is_kept(nodes):
  """The trim, transactions, packed entries, the large record, Kafka's batches, both groups and the quota remain"""
  folder = f"group-{nodes.group('lone')['group']:08x}"
  for node in nodes.nodes:
    check(glob.glob(f"{nodes.data(node)}/{folder}/*.pack"), f"node {node} has no frames of lone")
  nodes.servers.enter_context(serving(nodes))
  check_contents(nodes)


def the_archive_continues(nodes):
  """Clients read the offloaded records, and the cluster adds a new record to the release's timeline"""
  if not HAS_ARCHIVE:
    raise Skip("the archive's path needs a mount namespace, which needs root")
  check_stored(nodes, "cold", records(nodes, "cold"))
  archive = Archive(nodes, ARCHIVE)
  archive.key_file = archive_key(nodes)[1]
  nodes.quorate("append", "cold", input=b"new\n")
  archive.enable()
  archive.wait_restorable()
  equal(archive.status()["timeline"], TIMELINE, "the timeline")
  nodes.quorate_log("archive", "verify", ARCHIVE, *archive_key(nodes))
  listed = nodes.quorate_log("archive", "list", ARCHIVE, *archive_key(nodes))
  check(re.search(r"cold/0: .* end offset 20012,", listed), listed)


def logs_continue(nodes):
  """Writers, transactions and groups continue, and their results survive a restart"""
  expected = {log: [*values(nodes, log), b"u1\tnew"] for log in PARTITIONS if log != "cold"}
  for log in ("large", "wide"):
    nodes.quorate("append", log, "--key", "u1", input=b"new\n")
  nodes.quorate("transaction", "run", input=b"".join(b'{"log":"%s","key":"u1","data":"new"}\n' % log for log in (b"events", b"lone")))
  kcat(nodes, "-P", "-t", "_kafka", "-K", ":", "-Xtransactional.id=payments", lines=b"u1:new\n")
  equal(nodes.quorate("read", "events", "--consumer-group", "billing", "--count", "1").stdout, b"801\n", "the next record of billing")
  equal(kcat(nodes, "-G", "audit", "-c", "1", "events"), b"401\n", "the next record of audit")
  nodes.servers.close()
  restart(nodes, PARTITIONS)
  for log, wanted in expected.items():
    check(sorted(values(nodes, log)) == sorted(wanted), f"{log} does not have exactly its old records and the new one")


def check_restore(nodes, *source):
  nodes.servers.close()
  restore(nodes, *source, *archive_key(nodes))
  reset_archive(nodes, ARCHIVE)
  nodes.start()
  with serving(nodes):
    for log in PARTITIONS:
      nodes.leader(log)
    check_contents(nodes)
    equal(records(nodes, "wide"), b"", "the records of wide")
    if HAS_ARCHIVE:
      check_stored(nodes, "cold", records(nodes, "cold"))


def a_backup_is_restored(nodes):
  """The encrypted backup becomes directories that this build serves"""
  backup = str(fixture(nodes, "backup.qb"))
  check("is encrypted" in nodes.quorate_log("restore", "--check", backup, status=1), "the backup was read without its key")
  check("needs the archive" in nodes.quorate_log("restore", "--check", backup, *archive_key(nodes), status=1), "its offloaded records are not missed")
  nodes.quorate_log("restore", "--check", backup, "--archive", str(fixture(nodes, "archive")), *archive_key(nodes))
  check_restore(nodes, backup)


def the_archive_is_restored(nodes):
  """The archive is sound, and becomes directories that this build serves"""
  archive = str(fixture(nodes, "archive"))
  nodes.quorate_log("archive", "verify", archive, *archive_key(nodes))
  for selection in ("--log=nosuch", "--group=999"):
    nodes.quorate_log("archive", "verify", archive, selection, *archive_key(nodes), status=1)
  check_restore(nodes, "--archive", archive)


if __name__ == "__main__":
  tap.keep_mounts_private()
  tap.run([journals_are_replayed, state_is_kept, the_archive_continues, logs_continue, a_backup_is_restored, the_archive_is_restored], make)
