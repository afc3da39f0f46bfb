#!/usr/bin/env python3
"""`log alter` succeeds only when its settings are in force, and no older control log lowers a retention.

Nodes 1 and 2 have the logs, and node 3 has the control log.
"""

import concurrent.futures
import contextlib
import os
import pathlib
import shutil

import tap
from cluster import wait_for
from controld import Daemons
from directory import witness
from dynamic import ask
from lost_control import retention_at
from tap import check, equal

PATIENCE_S = 60
LOW, HIGH = 1 << 20, 1 << 30


@contextlib.contextmanager
def cluster(is_confirmed):
  with tap.small_cluster(logs=(), settings={"control": {"nodes": "3"}}) as nodes, Daemons(nodes) as daemons:
    nodes.start()
    nodes.wait_healthy()
    if not is_confirmed:
      nodes.stop()
      for node in nodes.nodes:
        for level in pathlib.Path(nodes.data(node)).glob("formats*"):
          level.unlink()
      nodes.start()
    daemons.start()
    nodes.quorate("log", "create", "orders", "--nodes", "1,2", "--retention-bytes", str(LOW))
    equal("revision=" in ask(nodes, 1, "log list"), is_confirmed, "whether logs have revisions")
    yield nodes, daemons


def alter(daemons, name, **settings):
  answer = daemons.api(3).ask("patch", f"/v1/logs/{name}?confirm={name}", settings)
  return "done" if answer.status == 200 else answer.json["type"].rsplit("/", 1)[1]


@contextlib.contextmanager
def rewinding(nodes, daemons):
  """Afterwards, stop everything, and take node 3's machine back to before the block."""
  nodes.stop(3)
  shutil.copytree(nodes.data(3), older := f"{nodes.directory}/older")
  nodes.start(3)
  nodes.leader("_control")
  yield
  for node in nodes.nodes:
    daemons.stop(node)
    shutil.rmtree(f"{nodes.data(node)}-control")
  nodes.stop()
  shutil.rmtree(nodes.data(3))
  shutil.move(older, nodes.data(3))
  os.unlink(witness(nodes, 3))


def raise_and_rewind(nodes, daemons):
  with rewinding(nodes, daemons):
    nodes.quorate("log", "alter", "orders", "--retention-bytes", str(HIGH))
    wait_for(lambda: [retention_at(nodes, node, "orders") for node in (1, 2)] == [HIGH] * 2, PATIENCE_S, "the nodes have it")


def check_raised(nodes, daemons):
  daemons.wait_ready(timeout_s=PATIENCE_S)
  equal([retention_at(nodes, node, "orders") for node in (1, 2)], [HIGH] * 2, "the nodes' retention")
  wait_for(lambda: daemons.api(3).get("/v1/logs/orders")["retention_bytes"] == HIGH, PATIENCE_S, "the control log has it")


def a_stale_retention_gets_no_revision():
  """A change is refused while the nodes that may have newer settings are down"""
  with cluster(True) as (nodes, daemons):
    raise_and_rewind(nodes, daemons)
    nodes.start(3)
    daemons.start(3)
    equal(alter(daemons, "orders", retention_age_ms=86400000), "settings-unknown", "the change")
    nodes.start(1, 2)
    daemons.start(1, 2)
    equal(alter(daemons, "orders", retention_age_ms=86400000), "done", "the repeated change")
    check_raised(nodes, daemons)


def a_change_says_when_it_is_not_in_force():
  """A change fails, and names the node, while that one could still lead by the old settings"""
  with cluster(True) as (nodes, daemons):
    nodes.quorate("log", "create", "spread", "--nodes", "1,2", "--replicas", "1", "--partitions", "2")
    nodes.kill(2)
    done = nodes.quorate("log", "alter", "spread", "--retention-bytes", str(HIGH), "--yes", check=False)
    check(done.returncode == 1 and b"NOT IN FORCE yet: node 2" in done.stderr, f"{done}")
    nodes.start(2)
    equal(alter(daemons, "spread", retention_bytes=HIGH), "done", "the repeated change")
    equal(retention_at(nodes, 2, "spread"), HIGH, "the retention of node 2")


def an_older_control_log_lowers_nothing():
  """Before the upgrade is confirmed, only a command lowers a retention, even if an older control log has overtaken the nodes' layout"""
  with cluster(False) as (nodes, daemons):
    raise_and_rewind(nodes, daemons)
    nodes.start(3)
    daemons.start(3)
    for number in range(6):
      nodes.quorate("log", "create", f"later{number}", "--nodes", "3")
    nodes.start(1, 2)
    wait_for(lambda: "cannot adopt" in nodes.output(1) or retention_at(nodes, 1, "orders") == LOW, PATIENCE_S, "node 1 has seen the layout")
    equal(retention_at(nodes, 1, "orders"), HIGH, "the retention after a peer's layout")
    daemons.start(1, 2)
    check_raised(nodes, daemons)
    equal(alter(daemons, "orders", retention_bytes=LOW), "done", "a command that lowers it")
    equal([retention_at(nodes, node, "orders") for node in (1, 2)], [LOW] * 2, "the nodes' retention")
    check(b'"v":8' not in nodes.quorate("read", "_control", "--from", "start").stdout, "a record has version 8")


def a_lowering_that_a_daemon_missed():
  """Before the upgrade is confirmed, a returning daemon lowers a retention only if a voter has it, and else the command fails"""
  with cluster(False) as (nodes, daemons), concurrent.futures.ThreadPoolExecutor() as pool:
    nodes.quorate("log", "create", "alone", "--nodes", "2")
    for name in ("orders", "alone"):
      equal(alter(daemons, name, retention_bytes=HIGH), "done", "raising it")
    daemons.stop(2)
    shared, alone = (pool.submit(alter, daemons, name, retention_bytes=LOW) for name in ("orders", "alone"))
    wait_for(lambda: [retention_at(nodes, 1, name) for name in ("orders", "alone")] == [LOW] * 2, PATIENCE_S, "node 1 has both")
    daemons.start(2)
    equal(alone.result(), "not-in-force", "the change that no voter had")
    shared.result()
    wait_for(lambda: retention_at(nodes, 2, "orders") == LOW, PATIENCE_S, "node 2 has the change that node 1 had")
    equal(alter(daemons, "alone", retention_bytes=LOW), "done", "the repeated change")
    equal(retention_at(nodes, 2, "alone"), LOW, "the retention of node 2")


def a_deletion_names_its_log():
  """The record of a deletion names the log's group, so that it spares a new log of that name"""
  with cluster(True) as (nodes, _):
    nodes.quorate("log", "delete", "orders", "--yes")
    records = nodes.quorate("read", "_control", "--from", "start").stdout.splitlines()
    equal([b'"group":' in record for record in records if b'"log.delete"' in record], [True], "which deletions name a group")


def a_wait_is_named():
  """The status names a daemon that waits for logs which its node cannot fetch, and its advice ends the wait"""
  with cluster(True) as (nodes, daemons):
    def is_named():
      return b"start the control daemons of the other nodes" in b" ".join(nodes.quorate("status", check=False).stderr.split())

    with rewinding(nodes, daemons):
      nodes.quorate("log", "create", "later", "--nodes", "1,2")
    nodes.start(1, 2)
    for node in (1, 2):
      nodes.link("down", node, 3)
    nodes.start(3)
    daemons.start(3)
    wait_for(is_named, PATIENCE_S, "the finding")
    daemons.start(1, 2)
    wait_for(lambda: not is_named(), PATIENCE_S, "the wait has ended")
    equal(daemons.api(3).ask("post", "/v1/logs", {"log": "later"}).status, 409, "a second log of that name")


if __name__ == "__main__":
  tap.run([a_stale_retention_gets_no_revision, a_change_says_when_it_is_not_in_force, an_older_control_log_lowers_nothing,
           a_lowering_that_a_daemon_missed, a_deletion_names_its_log, a_wait_is_named])
