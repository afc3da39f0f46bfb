#!/usr/bin/env python3
"""Backups from before `quorate cluster upgrade` have no revisions, and must not bring back a retention that was raised between them."""

import pathlib

import tap  # first: it makes scripts/ importable
import controld
import releases
import restoring
from cluster import wait_for
from recover import append, read, recover
from tap import check, equal

RECORDS = [str(number) for number in range(100)]


def start(nodes, daemons):
  nodes.start()
  daemons.start()
  daemons.wait_ready()


def back_up(nodes, daemons, node, name):
  """Stop the cluster. Returns the node's backup by 0.5.0, and its backup with a layout."""
  for number in list(daemons.processes):
    daemons.stop(number)
  nodes.stop()
  plain, left = (f"{nodes.directory}/{name}.{kind}" for kind in ("plain", "left"))
  nodes.quorate_log("backup", nodes.data(node), "-o", plain)
  released, nodes.build = nodes.build, tap.BUILD
  nodes.quorate_log("backup", nodes.data(node), "--majority-lost", "-o", left)
  nodes.build = released
  return plain, left


def test_raised_retention():
  """A control log that is older than a log's records is refused, unless their node's layout has the settings"""
  with tap.small_cluster({"dataplane": {"link": "host"}, "control": {"nodes": "1"}}, nodes=2, logs=("demo:replicas=1",)) as nodes, \
       controld.Daemons(nodes) as daemons:
    nodes.build = releases.released_build()
    start(nodes, daemons)
    nodes.quorate("log", "create", "orders", "--nodes", "2")
    unlimited, _ = back_up(nodes, daemons, 1, "unlimited")
    start(nodes, daemons)
    nodes.quorate("log", "alter", "orders", "--retention-bytes", "300K")
    early, early_left = back_up(nodes, daemons, 1, "early")
    start(nodes, daemons)
    nodes.quorate("log", "alter", "orders", "--retention-bytes", "1G")
    wait_for(lambda: (1 << 30).to_bytes(8, "little") in pathlib.Path(nodes.data(2), "roster").read_bytes(), 60, "node 2 has the raised retention")
    append(nodes, "orders", *(record.ljust(30000) for record in RECORDS))
    late, late_left = back_up(nodes, daemons, 2, "late")
    current, _ = back_up(nodes, daemons, 1, "current")
    nodes.build = tap.BUILD

    for node in nodes.nodes:
      restoring.wipe(nodes, node)
      recover(nodes, node, early_left, late_left, "--yes")
    start(nodes, daemons)
    nodes.quorate("log", "create", "later")  # Commands wait until the daemons have read the settings back.
    wait_for(lambda: b'"retention_bytes":1073741824' in nodes.quorate("read", "_control").stdout, 20, "the raised retention is read back")
    equal(read(nodes, "orders"), RECORDS, "the records")

    for files in (early, late), (late, early), (early_left, late), (early_left, current, late):
      check("MAY LOSE RECORDS" in (said := nodes.quorate_log("restore", "--check", *files, status=1)), said)
    for files in (early, late, "--incomplete"), (early, late, current), (unlimited, late):
      nodes.quorate_log("restore", "--check", *files)


if __name__ == "__main__":
  tap.run([test_raised_retention])
