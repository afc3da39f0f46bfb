#!/usr/bin/python3
"""A cluster keeps its formats until `quorate cluster upgrade`. upgrade.py does the same with real releases."""

import glob
import os
import shutil
import time

import tap
from cluster import Daemons, wait_for
from tap import check, equal

NEWEST = 5


def stored_level(nodes, node):
  with open(f"{nodes.data(node)}/formats", "rb") as file:
    return file.read()[12]


def log_formats(nodes):
  formats = set()
  for node in nodes.nodes:
    with open(f"{nodes.data(node)}/group-00000001/state", "rb") as file:
      formats.add(file.read()[4])
  return formats


def reminds(nodes):
  nodes.wait_healthy()
  return b"UPGRADE NOT CONFIRMED" in nodes.quorate("status").stdout


def replace_disk(nodes, node, level):
  nodes.stop(node)
  shutil.rmtree(nodes.data(node))
  nodes.start(node)
  wait_for(lambda: stored_level(nodes, node) == level, 60, f"node {node} learns level {level}")
  nodes.wait_voter(node)


def confirmation():
  """A new cluster is confirmed; an older one switches no log, not even after a replaced disk, until the operator confirms it"""
  with tap.small_cluster() as nodes:
    nodes.start()
    nodes.wait_everywhere(lambda node: stored_level(nodes, node) == NEWEST, "the new cluster is confirmed")
    check(not reminds(nodes) and b"nothing to do" in nodes.quorate("cluster", "upgrade").stdout, "a new cluster is not confirmed")
    nodes.quorate("append", "demo", input=b"first\n")
    nodes.stop()
    for path in glob.glob(f"{nodes.directory}/**/formats*", recursive=True):
      os.remove(path)  # The directories now look like those of release 0.1.0.
    nodes.start()
    nodes.quorate("append", "demo", "--window", "1", input=b"lone\n" * 300)
    replace_disk(nodes, 3, 1)
    check(b"would use" in nodes.quorate("cluster", "upgrade", "--dry-run").stdout and reminds(nodes), "no reminder after a dry run")
    time.sleep(1)  # A leader would have switched the log by now.
    equal(log_formats(nodes), {1}, "the formats before the confirmation")
    nodes.stop(3)
    refused = nodes.quorate("cluster", "upgrade", check=False)
    check(refused.returncode == 1 and b"node 3 does not answer" in refused.stderr, str(refused))
    nodes.quorate("cluster", "upgrade", "--force")
    equal([stored_level(nodes, node) for node in nodes.nodes], [NEWEST, NEWEST, 1], "the levels")
    nodes.start(3)
    wait_for(lambda: stored_level(nodes, 3) == NEWEST and log_formats(nodes) == {4}, 60, "node 3 learns the level, and the log switches")
    check(not reminds(nodes), "a reminder after the confirmation")


def trim_in_a_role():
  """A role gets the verb trim only after the confirmation, because older daemons would stop at its record"""
  with tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, security="required") as nodes, Daemons(nodes) as daemons:
    nodes.start()
    wait_for(lambda: stored_level(nodes, 1) == NEWEST, 60, "the new cluster is confirmed")
    nodes.quorate("append", "demo", input=b"first\n")
    nodes.stop()
    for path in glob.glob(f"{nodes.directory}/**/formats*", recursive=True):
      os.remove(path)
    nodes.start()
    daemons.start()
    nodes.quorate("role", "create", "app", "--read", "demo")
    refused = nodes.quorate("role", "alter", "app", "--trim", "demo", check=False)
    check(refused.returncode == 1 and b"needs a confirmed release" in refused.stderr, str(refused))
    nodes.quorate("cluster", "upgrade")
    nodes.quorate("role", "alter", "app", "--trim", "demo")


tap.run([confirmation, trim_in_a_role])
