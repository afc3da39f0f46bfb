#!/usr/bin/python3
"""Kafka's transactions over more partitions than one page of a home's list, and with timeouts beyond 15 minutes."""

import contextlib
import json
import time

import gateways
import kafka_transactions
import tap
from cluster import Daemons, wait_for
from kafka_transactions import FENCED, INVALID_TIMEOUT, patiently
from kafka_uncommitted import UNCOMMITTED, Reader
from tap import check, equal
from transactional import Producer

WIDTH = 600
LOGS = ("held", f"wide:partitions={WIDTH}")
SETTINGS = {"control": {"nodes": "1,2,3", "spare": "16"}, "storage": {"sessions": "16"}}
WRITTEN = (0, 254, 255, 256, 509, 510, WIDTH - 1)  # the edges of the pages
DESCRIBE_TRANSACTIONS = 65
HOUR_MS, WEEK_MS = 3_600_000, 604_800_000


@contextlib.contextmanager
def running():
  with gateways.running(LOGS, SETTINGS) as site, Daemons(site.nodes) as site.daemons:
    site.daemons.start()
    yield site


def started(site, name, bumping=False, timeout_ms=HOUR_MS):
  return kafka_transactions.started(site, name, bumping, timeout_ms)


def fill(producer, value, written=WRITTEN):
  """Add all partitions, some of them twice, and write to a few."""
  equal(patiently(lambda: max(producer.add("wide", *range(WIDTH), *WRITTEN))), 0, "adding the partitions")
  equal({patiently(lambda partition=partition: producer.produce("wide", value, partition)[0]) for partition in written}, {0}, "the batches")


def count(site, value):
  """This waits until no transaction is undecided."""
  return site.nodes.quorate("read", "wide", "--timeout", "60").stdout.split().count(value)


def described(producer):
  """The transaction's timeout, and the number of its partitions."""
  name = producer.name.encode()
  response = producer.ask(DESCRIBE_TRANSACTIONS, 0, bytes([2, len(name) + 1]) + name)
  equal((response.take(">4xxh")[0], response.text(), response.text()), (0, producer.name, "Ongoing"), "the description")
  timeout_ms = response.take(">i18x")[0]
  return timeout_ms, len(set(response.take(f">{response.enter_topic()}i")))


def begin_holding(site):
  """A producer may ask for an hour by default, and no more"""
  equal(Producer(site, "holder").init(HOUR_MS + 1), INVALID_TIMEOUT, "more than an hour")
  site.holder = started(site, "holder")
  equal((site.holder.send("held", b"held"), described(site.holder)), (0, (HOUR_MS, 1)), "the batch, and the description")


def commit_and_abort(site):
  """A wide transaction commits or aborts in all its partitions, also when a successor aborts it"""
  producer = started(site, "wide")
  fill(producer, b"first", range(WIDTH))
  equal((described(producer), producer.end(True), count(site, b"first")), ((HOUR_MS, WIDTH), 0, WIDTH), "the description, the commit, and its records")
  fill(producer, b"withdrawn", range(WIDTH))
  equal((producer.end(False), count(site, b"withdrawn")), (0, 0), "the abort, and its records")
  fill(producer, b"fenced")
  heir = started(site, "wide", bumping=True)
  equal((producer.end(True), count(site, b"fenced")), (FENCED, 0), "the old producer's commit, and its records")
  equal({heir.produce("wide", b"joined", partition)[0] for partition in (*range(300), 0, 299)}, {0}, "batches that add their partitions")
  equal((described(heir)[1], heir.end(True), count(site, b"joined")), (300, 0, 302), "their partitions, their commit, and their records")


def status(site):
  """The status names a transaction that has held readers back for a minute"""
  warning = wait_for(lambda: next((text for text in site.nodes.status()["warnings"] if text.startswith("READERS WAIT")), None), 120, "the warning")
  listed = json.loads(site.nodes.quorate("transaction", "list", "-o", "json").stdout)
  check(f"{listed[0]['id']} of holder" in warning and "1 record;" in warning, f"{warning} for {listed}")
  equal(site.holder.end(True), 0, "the commit")
  wait_for(lambda: not any(text.startswith("READERS WAIT") for text in site.nodes.status()["warnings"]), 60, "the end of the warning")


def restarts(site):
  """An operator may allow a week. Such a transaction survives the death of all gateways and nodes, and commits afterwards"""
  def restart_gateways():
    for node in site.nodes.nodes:
      site.kill(node)
    site.start()

  site.flags = ["--transaction-max-timeout=7d"]
  restart_gateways()
  producer = started(site, "week", timeout_ms=WEEK_MS)
  fill(producer, b"survivor")
  site.nodes.kill_all()
  site.nodes.start()
  restart_gateways()
  site.nodes.wait_healthy()
  equal((described(producer), patiently(lambda: producer.end(True)), count(site, b"survivor")), ((WEEK_MS, WIDTH), 0, len(WRITTEN)),
        "the description, the commit, and its records")


def restored(site):
  """A restore keeps committed wide transactions whole, also one that left most partitions idle. It aborts an open one at once, whose producer it has fenced"""
  nodes, backup = site.nodes, f"{site.nodes.directory}/backup"
  done, undone = started(site, "done"), started(site, "undone")
  for value, written in ((b"done", range(WIDTH)), (b"sparse", WRITTEN)):
    fill(done, value, written)
    equal(done.end(True), 0, "the commit")
  fill(undone, b"undone")
  nodes.quorate_log("backup", nodes.data(1), "-o", backup)
  for node in nodes.nodes:
    site.daemons.kill(node)
  nodes.kill_all()
  for node in nodes.nodes:
    nodes.quorate("recover", backup, "--node", str(node), "--yes")
  nodes.start()
  site.daemons.start()
  nodes.wait_healthy()
  equal([count(site, value) for value in (b"done", b"sparse", b"survivor", b"undone")], [WIDTH, len(WRITTEN), len(WRITTEN), 0], "the records")
  equal(patiently(lambda: undone.end(True)), FENCED, "the late commit")


def restored_default(site):
  """The restored cluster still serves undecided records to read_uncommitted"""
  equal(started(site, "open").send("held", b"undecided"), 0, "the batch")
  for node in site.nodes.nodes:
    site.kill(node)
  site.start()
  with site.connect() as connection:
    equal(Reader(connection, "held").read(UNCOMMITTED, 2), [b"held", b"undecided"], "the records")


def retained(site):
  """Retention and trims stop at an open wide transaction's records, also on its last page"""
  nodes, last = site.nodes, f"wide/{WIDTH - 1}"
  producer = started(site, "retained")
  fill(producer, b"retained")
  refused = nodes.quorate("log", "trim", last, "--before", str(nodes.end("wide", WIDTH - 1)), "--yes", check=False)
  check(refused.returncode != 0 and b"transaction" in refused.stderr, f"the trim: {refused}")
  nodes.quorate("log", "alter", "wide", "--retention-age", "1s", "--yes")
  wait_for(lambda: not nodes.quorate("read", last, "--timeout", "1", check=False).stdout, 120, "the earlier records expire")
  time.sleep(3)  # The transaction's records are now older than the retention.
  nodes.quorate("log", "alter", "wide", "--retention-age", "0")
  equal((producer.end(True), count(site, b"retained"), count(site, b"done")), (0, len(WRITTEN), 0), "the commit, its records, and the expired ones")


if __name__ == "__main__":
  tap.run([begin_holding, commit_and_abort, status, restarts, restored, restored_default, retained], running)
