#!/usr/bin/python3
"""A log's settings change only for a higher revision, whoever offers them. The tests play the control daemons."""

import pathlib
import re
import shutil
import subprocess

import tap
from cluster import Daemons, wait_for
from dynamic import FIRST, ask, opening, tell
from tap import check, equal


def make(**options):
  return tap.small_cluster(settings={"control": {"nodes": "1,2,3"}}, **options)


def row(nodes, node, group=FIRST):
  """The hosts, retention in bytes and revision that the node lists."""
  line = next(line for line in ask(nodes, node, "log list").splitlines() if line.startswith(f"{group} "))
  revision = re.search(r"revision=(\d+)", line)
  return line.split()[3], line.split()[6], int(revision[1]) if revision else 0


def offer(retention, revision, hosts="1,2,3"):
  return opening(FIRST, "orders", hosts, "1,2", f"quorum {retention} 0" + (f" revision={revision}" if revision else ""))


def offers():
  """A node keeps the settings with the highest revision, follows the rest of an older offer, and remembers both"""
  with make() as nodes:
    nodes.start()
    nodes.wait_healthy()
    for offered, kept in (((100, 0), ("1,2", "100", 0)), ((200, 0), ("1,2", "200", 0)), ((200, 1), ("1,2", "200", 1)),
                          ((300, 5), ("1,2", "300", 5)), ((400, 5), ("1,2", "300", 5)), ((100, 4), ("1,2", "300", 5))):
      tell(nodes, offer(*offered, "1,2"), [1])
      equal(row(nodes, 1), kept, f"the row after the offer {offered}")
    tell(nodes, offer(100, 0), [1])
    nodes.kill(1)
    nodes.start(1)
    equal(row(nodes, 1), ("1,2,3", "300", 5), "the row after a crash")
    check(ask(nodes, 1, offer(600, 6, "1,2,3,9")).startswith("error"), "a host that does not exist is refused")
    equal(row(nodes, 1), ("1,2,3", "600", 6), "the row after a refused offer")


def peers():
  """A peer's newer layout brings newer settings, and no older ones"""
  with make() as nodes:
    nodes.start()
    nodes.wait_healthy()
    for node, revision in ((1, 5), (2, 7), (3, 3)):
      tell(nodes, offer(100 * revision, revision), [node])
    tell(nodes, "layout set 0 10", [1])
    wait_for(lambda: all(ask(nodes, node, "layout") == "ok\n10\n" for node in nodes.nodes), 60, "the layout on all nodes")
    equal(row(nodes, 2), ("1,2,3", "700", 7), "the newest row")
    check(row(nodes, 3)[2] >= 5, f"the oldest row is replaced: {row(nodes, 3)}")


def sections():
  """A section whose row has a revision still follows edits of the file"""
  with make(logs=("demo:replicas=1",)) as nodes:
    nodes.start()
    nodes.wait_healthy()
    tell(nodes, opening(1, "demo", "1", "1", "quorum 500 - revision=3"), [1])
    tell(nodes, "layout set 0 10", [1])
    wait_for(lambda: row(nodes, 2, 1) == ("1", "500", 3), 60, "the row on a peer")
    nodes.stop()
    path = pathlib.Path(nodes.config)
    path.write_text(path.read_text().replace("[log demo]\n", "[log demo]\nstandby = 2\n"))
    nodes.start()
    equal([row(nodes, node, 1) for node in (1, 2)], [("1,2", "500", 3)] * 2, "the rows")


def a_missed_change():
  """A leader that has missed a change fetches it from a follower, although no layout has a higher version"""
  with make() as nodes:
    nodes.start()
    nodes.wait_healthy()
    tell(nodes, offer(100, 1))
    leader = nodes.leader("orders")
    tell(nodes, offer(1 << 30, 2), [3 - leader])
    wait_for(lambda: row(nodes, leader)[1:] == (str(1 << 30), 2), 60, "the newer row on the leader")


def settings_out_of_reach():
  """The status names a leader that cannot get a peer's newer settings, until later ones arrive"""
  def offer_to(node, revision):  # The nodes differ in the log's durability, so each refuses the other's row.
    tell(nodes, opening(FIRST, "orders", "1,2", "1,2", f"{('quorum', 'memory')[node - 1]} 0 0 revision={revision}"), [node])

  def is_named(node):
    return f"only node {node} had the newest settings".encode() in nodes.quorate("status", check=False, stderr=subprocess.STDOUT).stdout

  with make() as nodes:
    nodes.start()
    nodes.wait_healthy()
    for node in (1, 2):
      offer_to(node, 1)
    leader = nodes.leader("orders")
    offer_to(3 - leader, 2)
    wait_for(lambda: is_named(3 - leader), 60, "the status names the follower")
    offer_to(leader, 3)
    wait_for(lambda: not is_named(3 - leader), 60, "later settings end the wait")


def an_old_backup():
  """Nodes that were restored without a roster are unhealthy and deny no log, also after a restart, until a daemon tells them"""
  with make() as nodes, Daemons(nodes) as daemons:
    nodes.start()
    daemons.start()
    nodes.wait_healthy()
    nodes.quorate("log", "create", "orders")
    nodes.quorate("append", "orders", input=b"one\n")
    nodes.wait_converged("orders")
    nodes.quorate("backup", nodes.data(1), "-o", backup := f"{nodes.directory}/backup")
    for node in nodes.nodes:
      daemons.kill(node)
    nodes.kill_all()
    for node in nodes.nodes:
      shutil.rmtree(nodes.data(node))
      nodes.quorate("recover", backup, "--node", str(node), "--yes")
      for roster in pathlib.Path(nodes.data(node)).glob("roster*"):
        roster.unlink()
    for _ in range(2):
      nodes.stop()
      nodes.start()
      nodes.leader()
      status = nodes.quorate("status", check=False)
      check(status.returncode != 0 and b"has not been told its logs" in status.stdout + status.stderr, f"{status}")
      read = nodes.quorate("read", "orders", "--timeout", "2", check=False)
      check(b"cannot tell whether log 'orders' exists" in read.stderr, f"{read}")
    reader = nodes.popen("read", "orders", "--timeout", "60", stdout=subprocess.PIPE)
    daemons.start()
    equal(reader.communicate(timeout=90)[0], b"one\n", "what a waiting reader gets")
    nodes.wait_healthy()
    check(b"no log 'other'" in nodes.quorate("read", "other", check=False).stderr, "an absent log is denied")


def lost_disks():
  """Two nodes that have lost their disks do not deny a log that only the third one knows"""
  with make() as nodes:
    nodes.start()
    nodes.wait_healthy()
    tell(nodes, offer(100, 1))
    nodes.stop()
    for node in (1, 2):
      shutil.rmtree(nodes.data(node))
    nodes.start(1, 2, flags=("--lost-data",))
    read = nodes.quorate("read", "orders", "--timeout", "2", check=False)
    check(b"cannot tell whether log 'orders' exists" in read.stderr, f"{read}")


if __name__ == "__main__":
  tap.run([offers, peers, sections, a_missed_change, settings_out_of_reach, an_old_backup, lost_disks])
