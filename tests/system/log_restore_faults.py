#!/usr/bin/python3
"""`quorate log restore` under crashes, a cancellation and a damaged archive."""

import glob
import json
import os
import shutil

import tap  # first: it makes scripts/ importable
import archiving
from cluster import wait_for
from control_space import add_interval, start_of
from log_restore import LINES, archived, wait_clean, wait_records
from tap import check, equal


def folders(nodes):
  return [sorted(name for name in os.listdir(nodes.data(node)) if name.startswith("group-")) for node in nodes.nodes]


def begin_without_daemon_3(site, name):
  """Returns the operation once nodes 1 and 2 have their files. Node 3 still counts its dead daemon as running for some seconds."""
  site.daemons.kill(3)
  operation = site.holder().ask("post", "/v1/logs/kept/restore", {"as": name}).json
  equal(operation["args"]["nodes"], [1, 2, 3], "the members")
  wait_for(lambda: site.holder().get(f"/v1/operations/{operation['id']}?fresh=1")["done"] == 2, 90, "two nodes have the files")
  return str(operation["id"])


def crashes(site):
  """A restore waits for a dead daemon, reserves its name, and ends after all programs were killed"""
  nodes = site.nodes
  nodes.quorate("log", "create", "kept", "--partitions", "3")
  nodes.quorate("append", "kept", input=LINES)
  site.archive.wait_restorable()
  operation = begin_without_daemon_3(site, "copy")
  check(b"being restored" in nodes.quorate("log", "create", "copy", check=False).stderr, "the name is not reserved")
  staging, = glob.glob(f"{nodes.data(1)}/restoring/*")
  os.makedirs(f"{nodes.data(3)}/restoring/{os.path.basename(staging)}/group-half-written")
  for node in (1, 2):
    site.daemons.kill(node)
  nodes.kill_all()
  nodes.start()
  site.daemons.start()
  site.wait_ready()
  nodes.quorate("operation", "wait", operation)
  wait_records(nodes, "copy", LINES)
  wait_clean(nodes)


def cancellation(site):
  """A cancelled restore leaves no files, and no log loses any"""
  nodes = site.nodes
  site.archive.wait_restorable()
  before = folders(nodes)
  operation = begin_without_daemon_3(site, "unwanted")
  check(folders(nodes) != before, "no files have arrived")
  nodes.quorate("operation", "cancel", operation)
  site.daemons.start(3)
  equal(site.holder().get(f"/v1/operations/{operation}?wait=60")["state"], "cancelled", "the operation")
  wait_clean(nodes)
  equal(folders(nodes), before, "the folders")
  wait_records(nodes, "copy", LINES)


def replicas(site):
  """A restored log has as many replicas as it had voters, whatever other nodes hosted it"""
  nodes = site.nodes

  def planned():
    site.archive.wait_restorable()
    return len(json.loads(nodes.quorate("log", "restore", "moving", "--as", "moved", "--dry-run", "-o", "json").stdout)["nodes"])

  nodes.quorate("log", "create", "moving", "--nodes", "1")
  nodes.quorate("append", "moving", input=LINES)
  nodes.quorate("member", "add", "moving", "2", "--kept-up", "0.1", "--yes")
  equal(planned(), 2, "the replicas after a voter was added")
  move = json.loads(nodes.quorate("member", "replace", "moving", "2", "3", "--kept-up", "600", "--no-wait", "--yes", "-o", "json").stdout)
  wait_for(lambda: b"learner" in nodes.quorate("member", "list", "moving").stdout, 60, "the move has begun")
  equal(planned(), 2, "the replicas in the middle of a move")
  nodes.quorate("operation", "cancel", str(move["id"]))
  nodes.quorate("log", "delete", "moving", "--yes")


def configured_log(site):
  """A log of the configuration file is restored beside itself"""
  nodes = site.nodes
  nodes.quorate("append", "demo", input=LINES)
  site.archive.wait_restorable()
  nodes.quorate("log", "restore", "demo", "--as", "demo-copy")
  wait_records(nodes, "demo-copy", LINES)


def checkpoints(_):
  """The settings come from a checkpoint if the archived control log lacks the log's creation"""
  with archiving.running({"storage": {"snapshot": "2M"}}, nodes=1) as (nodes, daemons, archive):
    def is_trimmed():
      add_interval(daemons, 1)
      return start_of(nodes) > created

    nodes.quorate("log", "create", "early", "--retention-bytes", "70M")
    nodes.quorate("append", "early", input=LINES)
    created = nodes.end("_control")
    wait_for(is_trimmed, 90, "the control log has lost its first records")
    archive.enable()
    archive.wait_restorable()
    nodes.quorate("log", "delete", "early", "--yes")
    plan = json.loads(nodes.quorate("log", "restore", "early", "--dry-run", "-o", "json").stdout)
    equal(plan["settings"]["retention_bytes"], 70 << 20, "the retention")
    nodes.quorate("log", "restore", "early")
    wait_records(nodes, "early", LINES)


def damage(site):
  """A restore from a damaged archive fails with the cause, and leaves nothing"""
  nodes = site.nodes
  group = json.loads(nodes.quorate("log", "describe", "kept", "-o", "json").stdout)["partitions"][0]["group"]
  nodes.quorate("log", "delete", "kept", "--yes")
  nodes.quorate("log", "restore", "kept", "--dry-run")  # The command waits until the archive has noticed the deletion; the API does not.
  before = folders(nodes)
  site.daemons.kill(3)
  operation = site.holder().ask("post", "/v1/logs/kept/restore", {}).json
  check("id" in operation, operation)
  for path in glob.glob(f"{site.archive.directory}/*/*/logs/{group:08x}") + glob.glob(f"{site.archive.directory}/*/*/bundles"):
    shutil.rmtree(path)
  site.daemons.start(3)
  failed = nodes.quorate("operation", "wait", str(operation["id"]), check=False)
  check(failed.returncode == 1 and b"has a gap" in failed.stderr, str(failed))
  wait_clean(nodes)
  equal(folders(nodes), before, "the folders")
  nodes.quorate("log", "create", "kept")


tap.run([crashes, cancellation, configured_log, checkpoints, damage, replicas], archived)
