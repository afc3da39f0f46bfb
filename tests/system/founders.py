#!/usr/bin/env python3
"""Empty nodes begin a configured log only if it is new, wherever commands have moved it."""

import contextlib
import shutil
import subprocess

import tap  # first: it makes scripts/ importable
import controld
from cluster import wait_for
from recover import append, read, recover
from tap import check, equal

PATIENCE_S = 60


@contextlib.contextmanager
def running(control, **options):
  with tap.small_cluster({"dataplane": {"link": "host"}, "control": {"nodes": control}}, **options) as nodes, controld.Daemons(nodes) as daemons:
    nodes.start()
    daemons.start()
    daemons.wait_ready()
    yield nodes, daemons


def status(nodes):
  return nodes.quorate("status", check=False, stderr=subprocess.STDOUT).stdout.decode()


def replace_disks(nodes, *numbers):
  for node in numbers:
    shutil.rmtree(nodes.data(node))
    shutil.rmtree(f"{nodes.data(node)}-control")


def wait_non_voters(nodes, log, *numbers):
  """A replica without a vote stays so until a leader has filled it."""
  def roles():
    found = [nodes.replicas(log).get(node, {}).get("role") for node in numbers]
    check("leader" not in found, f"an empty node leads {log}")
    return found
  wait_for(lambda: set(roles()) == {"non-voter"}, PATIENCE_S, f"the empty replicas of {log} have no vote")


def begin_control_log(nodes):
  """The running nodes have lost the control log. Follow the advice of the status."""
  wait_for(lambda: "quorate recover --control-log" in status(nodes), PATIENCE_S, "the status names the recovery")
  nodes.stop()
  for node in nodes.nodes:
    recover(nodes, node, "--control-log", "--yes")
  nodes.start()


def test_moved_logs():
  """Founders with new disks begin no log again that has moved, even while its holder is down, but they begin a new section"""
  with running("3", nodes=4, logs=("demo:replicas=1-2", "grown:replicas=1-2", "lone:replicas=1")) as (nodes, daemons):
    for log in ("demo", "grown", "lone"):
      append(nodes, log, "old")
    for verb, log, *numbers in (("replace", "demo", "1", "4"), ("replace", "lone", "1", "4"), ("add", "grown", "3", "4")):
      nodes.quorate("member", verb, log, *numbers, "--kept-up", "0.1")
    for log in ("demo", "grown"):
      nodes.quorate("member", "remove", log, "2", "--yes")
    daemons.close()
    nodes.stop()
    replace_disks(nodes, 1, 2)
    with open(nodes.config, "a", encoding="utf-8") as config:
      config.write("[log later]\nreplicas = 1,2\n")
    nodes.start(1, 2, 3)
    wait_for(lambda: "it has served before" in nodes.output(1) and "it has served before" in nodes.output(2), 20, "the founders notice their loss")
    nodes.start(4)
    daemons.start()
    for log in ("demo", "grown", "lone", "later"):
      append(nodes, log, "new")
      equal(read(nodes, log), ["new"] if log == "later" else ["old", "new"], f"the records of {log}")
    nodes.wait_healthy()


def test_holder_is_awaited():
  """Founders that are still members wait for the node that a command has added, and then know that they have lost the log"""
  with running("3", nodes=4, logs=("demo:replicas=1-2",)) as (nodes, daemons):
    append(nodes, "demo", "old")
    nodes.quorate("member", "add", "demo", "4", "--kept-up", "0.1")
    daemons.close()
    nodes.stop()
    replace_disks(nodes, 1, 2)
    nodes.start(1, 2, 3)
    wait_for(lambda: "whether node 4 had it before" in status(nodes), 20, "the status names the holder")
    nodes.start(4)
    wait_non_voters(nodes, "demo", 1, 2)


def test_control_log():
  """A control log that is gone everywhere waits for its recovery, after the loss of its voters' disks or of its folders"""
  with running("1,2", logs=()) as (nodes, daemons):
    nodes.quorate("log", "create", "orders", "--nodes", "3")
    append(nodes, "orders", "kept")
    for has_disks in (False, True):
      daemons.close()
      nodes.stop()
      if has_disks:
        for node in nodes.nodes:
          shutil.rmtree(f"{nodes.data(node)}/group-00000000")
      else:
        replace_disks(nodes, 1, 2)
      nodes.start()
      wait_non_voters(nodes, "_control", 1, 2)
      equal(read(nodes, "orders"), ["kept"], "a log without the control log")
      begin_control_log(nodes)
      daemons.start()
      daemons.wait_ready()
      nodes.quorate("log", "alter", "orders", "--retention-age", "30d", "--yes")


def test_control_log_diverged():
  """A control log that was founded again differently on each machine commits nothing, but does not hold up reads of other logs"""
  with running("1,2,3", logs=()) as (nodes, daemons):
    for node in nodes.nodes:  # The control log's leader shares a core with one of these.
      nodes.quorate("log", "create", f"on{node}", "--nodes", str(node))
      append(nodes, f"on{node}", "kept")
    nodes.wait_converged("_control")
    nodes.quorate("backup", nodes.data(2), "--incomplete", "-o", backup := f"{nodes.directory}/backup")
    daemons.close()
    nodes.stop()
    recover(nodes, 1, "--control-log", "--yes")
    recover(nodes, 2, "--control-log", backup, "--yes")
    nodes.start()
    wait_for(lambda: "repeat it with one backup" in status(nodes), PATIENCE_S, "the status names the divergence")
    daemons.start()
    said = nodes.quorate("read", "_control", "--timeout", "12", check=False).stderr.decode()
    check("have diverged" in said, said)
    for node in nodes.nodes:
      equal(nodes.quorate("read", f"on{node}", "--timeout", "5").stdout, b"kept\n", f"the log on node {node}")


def test_removed_founder():
  """The status names a lost control log, and does not wait for a founder that was removed"""
  with running("1-3", nodes=4, logs=()) as (nodes, daemons):
    nodes.quorate("node", "drain", "1", "--yes")
    daemons.kill(1)
    nodes.kill(1)
    nodes.quorate("node", "remove", "1")
    wait_for(lambda: "node 1" not in status(nodes), PATIENCE_S, "the nodes know of the removal")
    daemons.close()
    nodes.stop()
    for node in (2, 3, 4):
      shutil.rmtree(f"{nodes.data(node)}/group-00000000")
    nodes.start(2, 3, 4)
    wait_for(lambda: "quorate recover --control-log" in status(nodes), 20, "the status names the recovery")


if __name__ == "__main__":
  tap.run([test_moved_logs, test_holder_is_awaited, test_control_log, test_removed_founder, test_control_log_diverged])
